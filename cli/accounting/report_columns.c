/* The text of each field of sreport. See report_columns.h. */
#include "cli/accounting/report_columns.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cli/client/people.h"
#include "log/os/nss.h"
#include "proto/value/states.h"

/* Appends AMOUNT, in TRES-seconds, in R's unit. A percentage is of R's total. */
static void put_amount(const struct cli_report *r, int64_t amount, struct mu_buf *out)
{
	double part = r->total ? 100.0 * (double)amount / (double)r->total : 0.0;
	int64_t by = r->unit == U_MINUTES || r->unit == U_MIN_PER  ? 60
		     : r->unit == U_HOURS || r->unit == U_HOUR_PER ? 3600
								   : 1;
	int64_t whole = amount / by, twice_rest = 2 * (amount % by);
	bool rounds_up = twice_rest > by ||
			 (twice_rest == by && whole % 2); /* As in Slurm, halves go to the even number. */

	if (r->unit != U_PERCENT)
		mu_buf_printf(out, "%" PRId64, rounds_up ? whole + 1 : whole);
	if (r->unit == U_PERCENT)
		mu_buf_printf(out, "%.2f%%", part);
	else if (r->unit >= U_SEC_PER)
		mu_buf_printf(out, "(%.2f%%)", part);
}

static void put_date(int64_t usec, struct mu_buf *out)
{
	char date[CLI_DATE_MAX];

	cli_date_print(usec, date);
	mu_buf_str(out, date);
}

#define GET(name) static void get_##name(const struct cli_cell *c, struct mu_buf *out)
#define AMOUNT(name)                                         \
	GET(name)                                            \
	{                                                    \
		put_amount(c->report, c->report->name, out); \
	}
AMOUNT(used)
AMOUNT(unused)
AMOUNT(allocated)
AMOUNT(down)
AMOUNT(planned_down)
AMOUNT(idle)
AMOUNT(planned)
AMOUNT(overcommitted)
AMOUNT(quota)
AMOUNT(borrowed)
AMOUNT(lent)
AMOUNT(lost)
#define KEY(name, which)                                                             \
	GET(name)                                                                    \
	{                                                                            \
		mu_buf_str(out, c->report->key[which] ? c->report->key[which] : ""); \
	}
KEY(login, BY_USER)
KEY(wckey, BY_WCKEY)
KEY(partition, BY_PARTITION)
KEY(qos, BY_QOS)
KEY(reservation, BY_RESERVATION)
GET(account)
{
	mu_buf_printf(out, "%*s%s", c->report->depth, "",
		      c->report->key[BY_ACCOUNT] ? c->report->key[BY_ACCOUNT] : "");
}
GET(node)
{
	mu_buf_str(out, c->report->node ? c->report->node : "");
}
GET(nodes)
{
	mu_buf_str(out, c->report->nodes ? c->report->nodes : "");
}
GET(start)
{
	put_date(c->report->start_usec, out);
}
GET(end)
{
	put_date(c->report->end_usec, out);
}
GET(flags)
{
	bool any = false;

	for (unsigned bit = 0; bit < 64; bit++)
		if (c->report->flags >> bit & 1 && mu_resv_flag_word(bit)) {
			mu_buf_printf(out, "%s%s", any ? "," : "", mu_resv_flag_word(bit));
			any = true;
		}
}
GET(jobs)
{
	mu_buf_printf(out, "%" PRIu64, c->report->jobs);
}
GET(cost)
{
	mu_buf_printf(out, "%" PRId64 ".%02d", c->report->cost / 100, (int)(c->report->cost % 100));
}
static void put_wait(const struct cli_report *r, int64_t sec, struct mu_buf *out)
{
	char span[32];

	if (!r->waits)
		return;
	mu_span_print(sec, false, span);
	if (r->is_model)
		mu_buf_printf(out, "%" PRId64, sec);
	else
		mu_buf_str(out, span);
}
GET(wait_median)
{
	put_wait(c->report, c->report->wait_median_sec, out);
}
GET(wait_95)
{
	put_wait(c->report, c->report->wait_95_sec, out);
}
GET(reported)
{
	put_amount(c->report, c->report->total, out);
}
GET(tres_count)
{
	if (c->report->period_sec > 0)
		mu_buf_printf(out, "%" PRId64,
			      (c->report->total + c->report->period_sec / 2) / c->report->period_sec);
}
GET(energy)
{
	const struct cli_report *r = c->report;

	if (r->cluster_joules)
		put_amount(&(struct cli_report){.unit = r->unit, .total = r->cluster_joules}, r->joules, out);
	else
		mu_buf_str(out, "0");
}
GET(cluster)
{
	mu_buf_str(out, c->cluster ? c->cluster : "");
}
GET(tres)
{
	mu_buf_str(out, c->report->tres);
}
GET(proper)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *user = c->report->key[BY_USER];
	const struct passwd *p = user && *user ? nss_user_by_name(user, &arena) : NULL;

	if (p)
		mu_buf_add(out, p->pw_gecos, strcspn(p->pw_gecos, ","));
}
int64_t report_sum_sizes(const int64_t *size, size_t count)
{
	int64_t sum = 0;

	for (size_t i = 0; i < count; i++)
		sum += size[i];
	return sum;
}

/* A percentage in a size column is a share of its own line. */
static void put_size(const struct cli_report *r, int64_t amount, struct mu_buf *out)
{
	if (r->counts_jobs)
		mu_buf_printf(out, "%" PRId64, amount);
	else
		put_amount(
		    &(struct cli_report){.unit = r->unit, .total = report_sum_sizes(r->size, r->sizes)},
		    amount, out);
}
GET(size)
{
	size_t n = strtoul(c->column->name + strlen("Size"), NULL, 10);

	put_size(c->report, n < c->report->sizes ? c->report->size[n] : 0, out);
}
GET(assocs)
{
	mu_buf_str(out, c->report->assocs ? c->report->assocs : "");
}
GET(reservation_id)
{
	if (c->report->reservation_id)
		mu_buf_printf(out, "%u", c->report->reservation_id);
}
GET(total_count)
{
	put_size(c->report, report_sum_sizes(c->report->size, c->report->sizes), out);
}
GET(share)
{
	int64_t sum = report_sum_sizes(c->report->size, c->report->sizes);

	mu_buf_printf(out, "%.2f%%", c->report->total ? 100.0 * (double)sum / (double)c->report->total : 0.0);
}

const struct cli_column report_columns[] = {
#define MU_COLUMN_REPORT(name, heading, width, getter, ...) {0, name, heading, width, 0, get_##getter},
#include "proto/value/columns.def"
};
const size_t report_column_count = sizeof report_columns / sizeof *report_columns;
