/* cli/accounting/report_format.c: see report_format.h. */
#include "cli/accounting/report_format.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "cli/accounting/report_columns.h"
#include "cli/args/filter.h"

/* As in Slurm: wide enough for the sum of all lines in seconds, and for a percentage if that is shown too. */
static int amount_width(const struct sreport *s, int64_t sum)
{
	int digits = snprintf(NULL, 0, "%" PRId64, sum);

	return MAX(digits, 8) + (s->unit >= U_SEC_PER ? (int)strlen("(100.00%)") : 0);
}

static int used_width(const struct sreport *s)
{
	int64_t most = 0;

	for (size_t t = 0; t < s->sums.tress; t++) {
		int64_t sum =
		    report_total(&s->rows, s->kind == K_QUOTAS ? ROW_QUOTA : ROW_JOBS, s->sums.tres[t]);

		if (s->filter.payers != PAYERS_NONE)
			sum += report_total(&s->rows, ROW_IDLE_CHARGE, s->sums.tres[t]);
		most = MAX(most, sum);
	}
	for (size_t i = 0; i < s->rows.count; i++) /* Each row has a piece of the period. */
		for (size_t k = 0; k < s->rows.row[i]->n_quota; k++)
			most = MAX(most,
				   MIN(s->rows.row[i]->quota[k]->count, INT64_MAX / (int64_t)s->rows.count) *
				       (int64_t)s->rows.clusters);
	return amount_width(s, most);
}

#define NUMBERS                                                                                              \
	"used,energy,jobs,unused,cost,allocated,down,planneddown,idle,planned,reported,trescount,totaltime," \
	"overcommitted,trestime,totalcount,quota,borrowed,lent,lost,waitmedian,wait95,"                      \
	"reservationid,share,size0,size1,size2,size3,size4,size5,size6,size7,size8,size9"

static const char *size_heading(const struct sreport *s, size_t n)
{
	const char *of = strcasecmp(s->sums.tres[0], "cpu") == 0 ? "CPUs" : "TRES";
	uint32_t from = n ? s->border[n - 1] : 0;

	if (s->individual)
		return mu_arena_printf(&s->cli->arena, "%u %s", s->job_size[n], of);
	if (n + 1 == s->sizes)
		return mu_arena_printf(&s->cli->arena, ">= %u %s", from, of);
	return mu_arena_printf(&s->cli->arena, "%u-%u %s", from, s->border[n] - 1, of);
}

/* The table of columns, with one for each size. */
static struct cli_columns make_columns(struct sreport *s)
{
	struct mu_arena *arena = &s->cli->arena;
	size_t count = report_column_count, first = 0;

	s->column = mu_arena_alloc(arena, (count + s->sizes) * sizeof *s->column);
	memcpy(s->column, report_columns, count * sizeof *s->column);
	s->numbers = NUMBERS;
	while (strcmp(s->column[first].name, "Size0") != 0)
		first++;
	for (size_t n = 0; n < s->sizes && n <= CLI_ITEMS_MAX; n++) {
		struct cli_column *column = &s->column[n < REPORT_SIZES ? first + n : count++];

		*column = report_columns[first];
		column->name = mu_arena_printf(arena, "Size%zu", n);
		column->heading = size_heading(s, n);
		s->numbers = mu_arena_printf(arena, "%s,size%zu", s->numbers, n);
	}
	return (struct cli_columns){s->column, count};
}

/* Slurm's fields of a job report say only whom a line is about, and the sizes follow them. */
static bool only_names_lines(const struct cli_format *format)
{
	for (size_t i = 0; i < format->count; i++)
		if (!cli_in_list("Cluster,Accounts,WCKey", format->item[i].column->name))
			return false;
	return true;
}

static void put_default_format(const struct sreport *s, struct mu_buf *text)
{
	const char *rest = s->default_format, *accounts = strstr(rest, "accounts,");

	if (s->kind == K_SIZES) {
		mu_buf_printf(text, "cluster,%s", rest);
		if (s->keys == (BIT(BY_ACCOUNT) | BIT(BY_WCKEY)) && cli_model_wanted(s->args))
			mu_buf_str(text, ",wckey");
		return;
	}
	if (s->tree && (s->kind == K_TREE || s->kind == K_QUOTAS)) { /* Only on the left does a depth show. */
		mu_buf_printf(text, "%.*saccounts%%-20", (int)(accounts - rest), rest);
		rest = accounts + strlen("accounts");
	}
	if (!names_tres(s) || strstr(rest, "tresname")) {
		mu_buf_str(text, rest);
		return;
	}
	const char *amounts = strstr(rest, s->kind == K_CLUSTER ? ",allocated" : ",used");
	const char *energy = strstr(amounts, ",energy");

	mu_buf_printf(text, "%.*s,tresname%.*s", (int)(amounts - rest), rest,
		      (int)(energy ? (size_t)(energy - amounts) : strlen(amounts)), amounts);
}

int report_read_format(struct sreport *s, struct mu_err *err)
{
	struct cli_columns set = make_columns(s);
	struct mu_buf text MU_CLEANUP(mu_buf_free) = {0};
	int width = used_width(s);

	for (size_t i = 0; i < report_column_count; i++) {
		if (cli_in_list("Used,Quota,Borrowed,Lent,Lost", s->column[i].name))
			s->column[i].width = width;
		if (strcasecmp(s->column[i].name, "Energy") == 0)
			s->column[i].width = amount_width(s, s->cluster_joules);
		if (strcasecmp(s->column[i].name, "WCKey") == 0 && s->kind == K_SIZES)
			s->column[i].heading = "Wckey";
	}
	if (s->format_text) {
		int rc = cli_format_acct(&set, s->format_text, &s->cli->arena, &s->format, err);

		if (rc || s->kind != K_SIZES || !only_names_lines(&s->format))
			return rc;
		mu_buf_str(&text, s->format_text);
	} else {
		put_default_format(s, &text);
	}
	for (size_t i = 0; s->kind == K_SIZES && i < s->sizes; i++)
		mu_buf_printf(&text, ",size%zu", i);
	if (s->kind == K_SIZES)
		mu_buf_str(&text, ",totalcount,share");
	if (shows_cost(s))
		mu_buf_str(&text, ",cost");
	return cli_format_acct(&set, mu_arena_strdup(&s->cli->arena, (char *)text.data), &s->cli->arena,
			       &s->format, err);
}
