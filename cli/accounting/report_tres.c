/* cli/accounting/report_tres.c: see report_tres.h. */
#include "cli/accounting/report_tres.h"

#include <string.h>

#include "cli/accounting/report_quotas.h"
#include "cli/client/message.h"

/* The TRES that the nodes had. */
static struct report_names tres_of_nodes(const struct sreport *s)
{
	struct report_names names = {0};

	report_names_add(&names, "cpu", &s->cli->arena);
	for (size_t i = 0; i < s->rows.count; i++)
		for (size_t k = 0; k < s->rows.row[i]->n_used && s->rows.row[i]->kind != ROW_JOBS; k++)
			report_names_add(&names, s->rows.row[i]->used[k]->name, &s->cli->arena);
	return names;
}

/* The TRES, without their types, for which the report's jobs or nodes cost something. */
static struct report_names tres_with_cost(const struct sreport *s)
{
	struct report_names names = {0};

	for (size_t i = 0; i < s->rows.count; i++) {
		const Mu__UsageRow *u = s->rows.row[i];
		bool counts = s->kind == K_NODES ? u->kind == ROW_NODE : report_row_wanted(&s->filter, u);

		for (size_t k = 0; counts && k < u->n_used; k++)
			if (s->rows.cost[i][k] && !strchr(u->used[k]->name, ':'))
				report_names_add(&names, u->used[k]->name, &s->cli->arena);
	}
	return names;
}

/* The TRES of the price file without their types, by name. */
static struct report_names tres_with_price(const struct sreport *s)
{
	MU_CLEANUP(mu_map_clear) struct mu_map sorted = {0};
	struct report_names names = {0};
	const uint8_t *key = NULL;
	size_t len = 0;

	for (size_t i = 0; i < s->prices.count; i++)
		mu_map_put(&sorted, s->prices.price[i].tres, strcspn(s->prices.price[i].tres, ":"), &names);
	while (mu_map_seek(&sorted, key, len, key != NULL, &key, &len))
		report_names_add(&names, mu_arena_printf(&s->cli->arena, "%.*s", (int)len, key),
				 &s->cli->arena);
	return names;
}

static int check_given_tres(struct sreport *s, struct report_names *ret, struct mu_err *err)
{
	bool all = strcasecmp(s->sums.tres[0], "all") == 0;
	struct report_names known = {0};

	if (report_tres_names(s->cli, &s->rows, &known, err))
		return err->code;
	if (all)
		*ret = of_nodes(s) ? tres_of_nodes(s) : known;
	for (size_t t = 0; !all && t < s->sums.tress; t++) {
		char *name = report_names_find(&known, s->sums.tres[t]);

		if (!name)
			return mu_fail(err, MU_EINVAL, "Invalid TRES: %s; valid names are %s, or ALL",
				       s->sums.tres[t], report_names_text(&known, &s->cli->arena));
		report_names_add(ret, name, &s->cli->arena);
	}
	return 0;
}

int report_choose_tres(struct sreport *s, struct mu_err *err)
{
	struct report_names names = {s->sums.tres, s->sums.tress};
	bool bills = shows_cost(s) && !s->tres_given && !(s->traits & GPUS_BY_DEFAULT);

	s->sums.whole_cost = bills && s->kind == K_SIZES;
	if (s->tres_given) {
		names = (struct report_names){0};
		if (check_given_tres(s, &names, err))
			return err->code;
	} else if (s->kind == K_QUOTAS) {
		names = report_quotas_tres(&s->rows, &s->cli->arena);
	} else if (bills && !s->sums.whole_cost) {
		names = tres_with_price(s);
	}
	if (names.count > REPORT_TRES_MAX)
		return mu_fail(err, MU_ELIMIT, "Cannot report more than %d TRES: select some with -T",
			       REPORT_TRES_MAX);
	s->sums.tres = names.name;
	s->sums.tress = names.count;
	return 0;
}

void report_warn_of_missing_costs(const struct sreport *s)
{
	struct report_names costly = tres_with_cost(s);
	size_t shown = s->kind == K_SIZES ? 1 : s->sums.tress;

	for (size_t i = 0; i < costly.count; i++) {
		size_t t = 0, len = strlen(costly.name[i]);

		while (t < shown && (strcspn(s->sums.tres[t], ":") != len ||
				     strncasecmp(s->sums.tres[t], costly.name[i], len) != 0))
			t++;
		if (t == shown)
			cli_warning(s->cli, "the cost of %s is not in this report, because -T leaves it out",
				    costly.name[i]);
	}
}

void report_warn_of_missing_prices(const struct sreport *s)
{
	struct report_names names = {0};

	for (size_t i = 0; i < s->rows.count; i++) {
		const Mu__UsageRow *u = s->rows.row[i];
		bool counts = s->kind == K_NODES ? u->kind == ROW_NODE : report_row_wanted(&s->filter, u);

		for (size_t k = 0; counts && k < u->n_used; k++)
			if (report_prices_lack(&s->prices, u, k, s->rows.from_usec[i]))
				report_names_add(&names, u->used[k]->name, &s->cli->arena);
	}
	for (size_t i = 0; i < names.count; i++)
		cli_warning(s->cli,
			    "some use of %s in this period has no price in %s, and costs nothing; add a "
			    "price, or 0 if it is free",
			    names.name[i], s->prices_path);
}
