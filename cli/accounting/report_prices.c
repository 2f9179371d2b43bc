/* cli/accounting/report_prices.c: see report_prices.h. */
#include "cli/accounting/report_prices.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>

#include "cli/accounting/report_names.h"
#include "cli/client/people.h"
#include "cli/client/read_text.h"
#include "proto/base/map.h"

enum { PRICES_MAX = 10000, FILE_BYTES_MAX = 1 << 20, WORDS_MAX = 4, NO_PRICE = -1 };
#define EXAMPLE "2026-01-01 gres/gpu 0.90"

typedef __int128 exact_cost; /* millionths of the currency times 3,600 */

/* ---- the file ---- */

/* "0.0125" as millionths. */
static bool parse_amount(const char *text, int64_t *ret)
{
	int64_t whole = 0, part = 0, unit = 1000000;
	const char *p = text;

	for (; isdigit((unsigned char)*p) && whole < 1000000000; p++)
		whole = whole * 10 + (*p - '0');
	if (*p == '.')
		for (p++; isdigit((unsigned char)*p) && unit > 1; p++) {
			unit /= 10;
			part += (*p - '0') * unit;
		}
	*ret = whole * 1000000 + part;
	return strpbrk(text, "0123456789") && !*p;
}

static const char *lower_case(char *text)
{
	for (char *p = text; *p; p++)
		*p = (char)tolower((unsigned char)*p);
	return text;
}

/* The commands read 01.07.2025, 01/07/25 and 010725 with the month first, but much of the world means the day. */
static bool is_ambiguous_date(const char *text, int64_t usec)
{
	bool begins_with_year = strspn(text, "0123456789") == 4 && text[4] == '-';
	struct tm date;

	cli_zone.breakdown(cli_zone.arg, usec / 1000000, &date);
	return isdigit((unsigned char)*text) && !begins_with_year && date.tm_mday <= 12 &&
	       date.tm_mday != date.tm_mon + 1;
}

static int parse_line(char *line, struct report_price *ret, struct mu_err *err)
{
	char *word[WORDS_MAX + 1] = {NULL}, *rest = NULL;

	word[0] = strtok_r(line, " \t", &rest);
	for (size_t i = 1; i <= WORDS_MAX && word[i - 1]; i++)
		word[i] = strtok_r(NULL, " \t", &rest);
	if (word[0] && strpbrk(word[0], ",;"))
		return mu_fail(
		    err, MU_ESYNTAX,
		    "\"%.60s\" has a comma or semicolon; separate the fields by spaces, as in " EXAMPLE,
		    word[0]);
	if (!word[2] || word[WORDS_MAX])
		return mu_fail(err, MU_ESYNTAX,
			       "too %s fields; expected \"DATE TRES PRICE [QOS]\", such as " EXAMPLE,
			       word[2] ? "many" : "few");
	if (mu_date_parse(word[0], cli_now_usec(), 0, &cli_zone, &ret->from_usec, NULL))
		return mu_fail(err, MU_ESYNTAX, "invalid date \"%.60s\"; write YYYY-MM-DD", word[0]);
	if (is_ambiguous_date(word[0], ret->from_usec))
		return mu_fail(err, MU_ESYNTAX,
			       "the date \"%.60s\" could begin with the day or the month; write YYYY-MM-DD",
			       word[0]);
	if (!parse_amount(word[2], &ret->micro))
		return mu_fail(err, MU_ESYNTAX,
			       "invalid price \"%.60s\"; write only digits and a decimal point, with up to "
			       "six decimals, as in 0.90",
			       word[2]);
	ret->tres = lower_case(word[1]);
	ret->qos = word[3] ? lower_case(word[3]) : "";
	if (strncmp(ret->qos, "qos=", 4) == 0 && ret->qos[4])
		ret->qos += 4;
	return 0;
}

static int by_time_and_names(const void *a, const void *b)
{
	const struct report_price *x = a, *y = b;
	int order = strcmp(x->tres, y->tres);

	if (x->from_usec != y->from_usec)
		return x->from_usec < y->from_usec ? -1 : 1;
	return order ? order : strcmp(x->qos, y->qos);
}

static int sort_prices(struct report_prices *prices, struct mu_arena *arena, struct mu_err *err)
{
	qsort(prices->price, prices->count, sizeof *prices->price, by_time_and_names);
	prices->from_usec = mu_arena_alloc(arena, (prices->count + 1) * sizeof *prices->from_usec);
	for (size_t i = 0; i < prices->count; i++) {
		const struct report_price *price = &prices->price[i];

		prices->from_usec[i] = price->from_usec;
		if (i && by_time_and_names(price - 1, price) == 0 && price[-1].micro != price->micro)
			return mu_fail(
			    err, MU_EINVAL,
			    "%s, lines %zu and %zu: %s has two prices from the same date; remove one",
			    prices->path, MIN(price[-1].line, price->line), MAX(price[-1].line, price->line),
			    price->tres);
	}
	return 0;
}

int report_prices_read(struct cli *c, const char *path, struct report_prices *ret, struct mu_err *err)
{
	struct report_prices prices = {.path = path,
				       .price = mu_arena_alloc(&c->arena, PRICES_MAX * sizeof *prices.price)};
	size_t number = 0;
	char *text;
	int rc = cli_read_text(path, FILE_BYTES_MAX, &c->arena, &text, err);

	if (rc)
		return rc;
	for (char *line; (line = strsep(&text, "\n"));) {
		struct report_price *price = &prices.price[prices.count];

		number++;
		line[strcspn(line, "#")] = 0;
		if (!line[strspn(line, " \t")])
			continue;
		if (prices.count == PRICES_MAX)
			return mu_fail(err, MU_ELIMIT, "%s has more than the maximum of %d prices", path,
				       PRICES_MAX);
		if (parse_line(line, price, err))
			return mu_wrap(err, "%s, line %zu", path, number);
		price->line = number;
		prices.count++;
	}
	if (!prices.count)
		return mu_fail(err, MU_EINVAL, "%s has no prices; write lines such as " EXAMPLE, path);
	rc = sort_prices(&prices, &c->arena, err);
	if (!rc)
		*ret = prices;
	return rc;
}

int report_prices_check(struct cli *c, const struct report_prices *prices, const struct report_rows *rows,
			struct mu_err *err)
{
	struct report_names tres = {0}, qos = {0};
	int rc = report_tres_names(c, rows, &tres, err);

	for (size_t i = 0; !rc && i < prices->count; i++) {
		const struct report_price *price = &prices->price[i];

		if (*price->qos && !qos.count && report_qos_names(c, rows, &qos, err))
			return err->code;
		if (!report_names_find(&tres, price->tres))
			return mu_fail(err, MU_EINVAL, "%s, line %zu: unknown TRES %s; valid names are %s",
				       prices->path, price->line, price->tres,
				       report_names_text(&tres, &c->arena));
		if (*price->qos && !report_names_find(&qos, price->qos))
			return mu_fail(err, MU_EINVAL, "%s, line %zu: unknown QOS %s; valid names are %s",
				       prices->path, price->line, price->qos,
				       report_names_text(&qos, &c->arena));
	}
	return rc;
}

/* ---- costs ---- */

/* Whether TRES is a type of GENERAL, as gres/gpu:a100 is of gres/gpu. */
static bool is_type_of(const char *tres, const char *general)
{
	size_t len = strlen(general);

	return strncasecmp(tres, general, len) == 0 && tres[len] == ':';
}

/* A price for the QOS goes before one for all, and then one for the type before the general one. NO_PRICE if there is none. */
static int64_t price_at(const struct report_prices *prices, const char *tres, const char *qos, int64_t usec)
{
	int64_t micro = NO_PRICE;
	int best_rank = 0;

	for (size_t i = 0; i < prices->count && prices->price[i].from_usec <= usec; i++) {
		const struct report_price *price = &prices->price[i];
		bool is_exact = strcasecmp(price->tres, tres) == 0;
		int rank = (*price->qos ? 2 : 0) + (is_exact ? 1 : 0);

		if (!is_exact && !is_type_of(tres, price->tres))
			continue;
		if ((*price->qos && strcasecmp(price->qos, qos) != 0) || rank < best_rank)
			continue;
		best_rank = rank;
		micro = price->micro;
	}
	return micro;
}

static int64_t hundredths(exact_cost cost)
{
	return (int64_t)((cost / 3600 + 5000) / 10000);
}

struct pricing {
	const struct report_prices *prices;
	struct mu_map sums; /* of exact_cost, by account, user, QOS and TRES */
	struct mu_buf key;
	struct mu_arena *arena;
};

/* Returns by how much AMOUNT raises the rounded sum to which ROW belongs. */
static int64_t charge(struct pricing *p, const Mu__UsageRow *row, const char *tres, int64_t amount,
		      int64_t usec)
{
	const char *names[] = {row->account, row->user, row->qos, row->node, tres};
	int64_t micro = price_at(p->prices, tres, row->qos ? row->qos : "", usec);
	exact_cost before, after;

	if (micro <= 0 || amount <= 0)
		return 0;
	mu_buf_reset(&p->key);
	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		mu_buf_printf(&p->key, "%s\n", names[i] ? names[i] : "");
	void *sum = mu_map_get(&p->sums, p->key.data, p->key.len);

	if (!sum) {
		sum = mu_arena_alloc(p->arena, sizeof before);
		mu_map_put(&p->sums, p->key.data, p->key.len, sum);
	}
	memcpy(&before, sum, sizeof before); /* The arena does not align for 128 bits. */
	after = before + (exact_cost)amount * micro;
	memcpy(sum, &after, sizeof after);
	return hundredths(after) - hundredths(before);
}

static int64_t *price_row(struct pricing *p, const Mu__UsageRow *row, int64_t usec)
{
	int64_t *cost = mu_arena_alloc(p->arena, (row->n_used + 1) * sizeof *cost);

	for (size_t k = 0; k < row->n_used; k++) {
		const char *general = row->used[k]->name;
		int64_t untyped = row->used[k]->count;

		if (strchr(general, ':'))
			continue;
		for (size_t t = 0; t < row->n_used; t++) {
			if (!is_type_of(row->used[t]->name, general))
				continue;
			cost[t] = charge(p, row, row->used[t]->name, row->used[t]->count, usec);
			cost[k] += cost[t];
			untyped -= row->used[t]->count;
		}
		cost[k] += charge(p, row, general, untyped, usec);
	}
	return cost;
}

/* Whether the file has a price for the TRES or any of its types, at any time. */
static bool is_priced(const struct report_prices *prices, const char *tres)
{
	size_t len = strcspn(tres, ":");

	for (size_t i = 0; i < prices->count; i++)
		if (strcspn(prices->price[i].tres, ":") == len &&
		    strncasecmp(prices->price[i].tres, tres, len) == 0)
			return true;
	return false;
}

bool report_prices_lack(const struct report_prices *prices, const Mu__UsageRow *row, size_t index,
			int64_t usec)
{
	const char *tres = row->used[index]->name;
	int64_t own = row->used[index]->count;

	for (size_t t = 0; t < row->n_used; t++)
		if (is_type_of(row->used[t]->name, tres))
			own -= row->used[t]->count;
	return own > 0 && is_priced(prices, tres) &&
	       price_at(prices, tres, row->qos ? row->qos : "", usec) == NO_PRICE;
}

void report_prices_apply(const struct report_prices *prices, struct report_rows *rows, struct mu_arena *arena)
{
	struct pricing pricing = {.prices = prices, .arena = arena};

	rows->cost = mu_arena_alloc(arena, (rows->count + 1) * sizeof *rows->cost);
	for (size_t i = 0; i < rows->count; i++)
		rows->cost[i] = price_row(&pricing, rows->row[i], rows->from_usec[i]);
	mu_map_clear(&pricing.sums);
	mu_buf_free(&pricing.key);
}
