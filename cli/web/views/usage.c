/* cli/web/views/usage.c: see usage.h. */
#include "cli/web/views/usage.h"

#include <stdlib.h>
#include <string.h>

#include "cli/accounting/sreport.h"
#include "cli/format/gpu_usage.h"
#include "cli/web/views/common.h"
#include "cli/web/views/usage_tree.h"
#include "proto/value/states.h"

enum { LISTED_MAX = 200 };

/* Sums by key, in the order in which the keys were met. */
struct sums {
	struct mu_map index; /* key -> struct usage_sum */
	struct mu_buf list;  /* pointers to the same */
};

static void sums_done(struct sums *s)
{
	mu_map_clear(&s->index);
	mu_buf_free(&s->list);
}

static struct usage_sum *find_sum(struct sums *s, struct mu_arena *arena, const char *account,
				  const char *user)
{
	struct usage_sum fresh = {.account = account ? account : "", .user = user ? user : ""};
	const char *key = mu_arena_printf(arena, "%s\n%s", fresh.account, fresh.user);
	struct usage_sum *sum = mu_map_get_str(&s->index, key);

	if (!sum) {
		sum = mu_arena_dup(arena, &fresh, sizeof fresh);
		mu_map_put_str(&s->index, key, sum);
		mu_buf_add(&s->list, (const void *)&sum, sizeof(void *));
	}
	return sum;
}

static int by_use(const void *left, const void *right)
{
	return usage_sum_compare(*(struct usage_sum *const *)left, *(struct usage_sum *const *)right);
}

static int by_idle_time(const void *left, const void *right)
{
	const struct usage_sum *a = *(struct usage_sum *const *)left;
	const struct usage_sum *b = *(struct usage_sum *const *)right;

	if (a->idle_gpu_sec != b->idle_gpu_sec)
		return a->idle_gpu_sec > b->idle_gpu_sec ? -1 : 1;
	return by_use(left, right);
}

static void write_members(struct mu_json *j, const struct usage_sum *sum)
{
	json_text(j, "account", sum->account);
	json_text(j, "user", sum->user);
	json_number(j, "jobs", sum->jobs);
	json_number(j, "cpu_sec", sum->cpu_sec);
	json_number(j, "gpu_sec", sum->gpu_sec);
	json_number(j, "idle_gpu_sec", sum->idle_gpu_sec);
	cli_energy_json(j, (uint64_t)sum->joules);
}

static void write_sum(struct mu_json *j, const char *name, const struct usage_sum *sum)
{
	json_object(j, name);
	write_members(j, sum);
	json_object_end(j);
}

static void write_sums(struct mu_json *j, const char *name, struct sums *s,
		       int (*compare)(const void *, const void *))
{
	struct usage_sum **list = (struct usage_sum **)s->list.data;
	size_t count = s->list.len / sizeof(void *);

	if (count)
		qsort((void *)list, count, sizeof(void *), compare);
	json_array(j, name);
	for (size_t i = 0; i < count && i < LISTED_MAX; i++)
		write_sum(j, NULL, list[i]);
	json_array_end(j);
}

struct report {
	struct usage_tree tree;
	const struct usage_branch *top; /* the account that was asked for */
	struct sums accounts, users;	/* below TOP, each without its sub-accounts */
	struct usage_sum allocated, capacity, down;
	struct usage_sum maintenance; /* idle time that is charged, but not allocated */
	bool has_capacity;	      /* for all the time in which jobs ran */
	int64_t *cpu_series, *gpu_series;
	size_t intervals; /* 0 if there is no series */
};

static void report_done(struct report *report)
{
	usage_tree_done(&report->tree);
	sums_done(&report->accounts);
	sums_done(&report->users);
}

static int read_borders(struct web_request *r, Mu__Query *query)
{
	char **words = view_list(r, "series", &query->n_series_border_sec);
	int64_t *border = mu_arena_alloc(&r->arena, (query->n_series_border_sec + 1) * sizeof *border);

	query->series_border_sec = border;
	for (size_t i = 0; i < query->n_series_border_sec; i++)
		if (mu_number_parse("series", words[i], i ? border[i - 1] + 1 : 0, UINT32_MAX, &border[i],
				    NULL))
			return mu_fail(&r->err, MU_EINVAL,
				       "Invalid series: \"%.64s\"; expected Unix seconds in ascending order",
				       words[i]);
	return 0;
}

static void add_jobs(struct report *report, struct mu_arena *arena, const Mu__UsageRow *row)
{
	if (usage_tree_depth(report->top, usage_tree_add(&report->tree, row)) < 0)
		return;
	usage_sum_add(row->flags & RESV_FLAG_MAINT ? &report->maintenance : &report->allocated, row);
	usage_sum_add(find_sum(&report->accounts, arena, row->account, NULL), row);
	if (row->user)
		usage_sum_add(find_sum(&report->users, arena, row->account, row->user), row);
	if (row->n_cpu_series != report->intervals || row->n_gpu_series != report->intervals)
		report->intervals = 0; /* The row does not have the requested series. */
	for (size_t i = 0; i < report->intervals; i++) {
		report->cpu_series[i] += row->cpu_series[i];
		report->gpu_series[i] += row->gpu_series[i];
	}
}

/* sreport(1), Allocated: the idle time of a reservation counts for the cluster even if no account pays for it. */
static void add_uncharged_time(struct report *report, const Mu__UsageRow *row)
{
	Mu__UsageRow uncharged = {.used = row->unused, .n_used = row->n_unused};

	if (!(row->flags & RESV_FLAG_MAINT) && strcmp(report->top->sum.account, "root") == 0)
		usage_sum_add(&report->allocated, &uncharged);
}

static void add_rows(struct report *report, struct mu_arena *arena, const struct report_rows *rows)
{
	for (size_t i = 0; i < rows->count; i++) {
		const Mu__UsageRow *row = rows->row[i];

		if (row->kind == VIEW_USAGE_JOBS || row->kind == ROW_IDLE_CHARGE) {
			add_jobs(report, arena, row);
		} else if (row->kind == ROW_RESERVED_IDLE) {
			add_uncharged_time(report, row);
		} else if (row->kind == VIEW_USAGE_DOWN) {
			usage_sum_add(&report->down, row);
		} else if (row->kind == VIEW_USAGE_CLUSTER) {
			bool has_older_jobs = row->start_usec < row->capacity_from_usec;

			usage_sum_add(&report->capacity, row);
			report->has_capacity =
			    !has_older_jobs || rows->scope->from_usec >= row->capacity_from_usec;
		}
	}
	report->capacity.joules = 0; /* That is what the jobs consumed. */
	usage_tree_link(&report->tree);
}

static void write_tree(struct mu_json *j, const struct usage_branch *top, int64_t offset, int64_t limit)
{
	int64_t count = 0;

	json_array(j, "ancestors");
	for (const struct usage_branch *above = top->parent; above; above = above->parent)
		json_text(j, NULL, above->sum.account);
	json_array_end(j);
	json_array(j, "tree");
	for (const struct usage_branch *branch = top; branch;
	     branch = usage_tree_next(top, branch), count++) {
		if (count < offset || count >= offset + limit)
			continue;
		json_object(j, NULL);
		write_members(j, &branch->sum);
		json_bool(j, "is_user", branch->is_user);
		json_text(j, "parent", branch->parent ? branch->parent->sum.account : NULL);
		json_number(j, "depth", usage_tree_depth(top, branch));
		json_object_end(j);
	}
	json_array_end(j);
	json_number(j, "offset", offset);
	json_number(j, "total", count);
}

static void write_series(struct mu_json *j, const char *name, const int64_t *values, size_t count)
{
	json_array(j, name);
	for (size_t i = 0; i < count; i++)
		json_number(j, NULL, values[i]);
	json_array_end(j);
}

int view_usage(struct web_request *r)
{
	MU_CLEANUP(report_done) struct report report = {0};
	const char *account = web_query(r, "account");
	struct view_period period = {0};
	struct report_rows rows;
	int64_t offset = 0;
	int64_t limit = LISTED_MAX;

	if (view_period(r, &period) || view_number(r, "offset", 0, INT32_MAX, &offset) ||
	    view_number(r, "limit", 1, INT32_MAX, &limit))
		return r->err.code;
	Mu__Query query = view_query_period(MU__WHAT__WHAT_USAGE, period);
	if (read_borders(r, &query) || report_rows_load(&r->cli, &query, NULL, 0, 0, &rows, &r->err))
		return r->err.code;
	usage_tree_init(&report.tree, &r->arena, rows.assoc, rows.assocs);
	report.top = usage_tree_account(&report.tree, account ? account : "root");
	report.intervals = query.n_series_border_sec ? query.n_series_border_sec - 1 : 0;
	report.cpu_series = mu_arena_alloc(&r->arena, (report.intervals + 1) * sizeof *report.cpu_series);
	report.gpu_series = mu_arena_alloc(&r->arena, (report.intervals + 1) * sizeof *report.gpu_series);
	add_rows(&report, &r->arena, &rows);

	struct mu_json j = view_reply(r);
	write_sum(&j, "allocated", &report.allocated);
	write_sum(&j, "charged", &report.top->sum);
	write_sum(&j, "maintenance", &report.maintenance);
	write_sum(&j, "capacity", &report.capacity);
	write_sum(&j, "down", &report.down);
	json_bool(&j, "has_capacity", report.has_capacity);
	json_unsigned(&j, "account_count", report.accounts.index.count);
	write_sums(&j, "accounts", &report.accounts, by_use);
	write_sums(&j, "users", &report.users, by_idle_time);
	write_tree(&j, report.top, offset, limit);
	write_series(&j, "cpu_series", report.cpu_series, report.intervals);
	write_series(&j, "gpu_series", report.gpu_series, report.intervals);
	return 0;
}
