/* cli/accounting/report_quotas.c: see report_quotas.h. */
#include "cli/accounting/report_quotas.h"

#include <stdlib.h>

#include "proto/base/compare.h"

struct account_sums {
	bool is_visible, is_active;
	struct cli_report *line; /* by TRES */
	struct mu_buf waits;	 /* uint32_t seconds */
};

struct listing {
	const struct report_quotas *report;
	struct mu_map accounts; /* of struct account_sums, by name */
	struct mu_arena *arena;
};

static bool is_of_account(const Mu__UsageRow *row)
{
	return row->kind == ROW_QUOTA && row->account;
}

struct report_names report_quotas_tres(const struct report_rows *rows, struct mu_arena *arena)
{
	struct report_names names = {0};

	for (size_t i = 0; i < rows->count; i++)
		for (size_t k = 0; k < rows->row[i]->n_quota; k++)
			report_names_add(&names, rows->row[i]->quota[k]->name, arena);
	if (!names.count)
		report_names_add(&names, report_total(rows, ROW_QUOTA, "gres/gpu") ? "gres/gpu" : "cpu",
				 arena);
	return names;
}

static struct account_sums *sums_of(struct listing *l, const struct report_account *account)
{
	struct account_sums *sums = mu_map_get_str(&l->accounts, account->name);

	if (!sums) {
		sums = mu_arena_alloc(l->arena, sizeof *sums);
		sums->line = mu_arena_alloc(l->arena, l->report->sums->tress * sizeof *sums->line);
		mu_map_put_str(&l->accounts, account->name, sums);
	}
	return sums;
}

/* The account's own quota already covers the accounts below it. */
static void add_quota(const struct listing *l, struct account_sums *sums, const Mu__UsageRow *row)
{
	for (size_t t = 0; t < l->report->sums->tress; t++) {
		const char *tres = l->report->sums->tres[t];
		struct cli_report *line = &sums->line[t];

		if (__builtin_add_overflow(line->quota, report_amount(row->quota, row->n_quota, tres),
					   &line->quota))
			line->quota = INT64_MAX;
		line->borrowed += report_amount(row->borrowed, row->n_borrowed, tres);
		line->lent += report_amount(row->lent, row->n_lent, tres);
	}
}

static void add_jobs(const struct listing *l, struct account_sums *sums, const Mu__UsageRow *row)
{
	for (size_t t = 0; t < l->report->sums->tress; t++) {
		const char *tres = l->report->sums->tres[t];

		sums->line[t].used += report_used(row, tres);
		sums->line[t].borrowed += report_amount(row->uncovered, row->n_uncovered, tres);
		sums->line[t].lost += report_amount(row->lost, row->n_lost, tres);
	}
	if (row->n_wait_sec)
		mu_buf_add(&sums->waits, row->wait_sec, row->n_wait_sec * sizeof *row->wait_sec);
	if (row->n_used || row->n_lost || row->n_wait_sec || row->n_quota)
		sums->is_active = true;
}

/* By nearest rank: the least value that PERCENT of them do not exceed. */
static int64_t percentile(const uint32_t *sorted, size_t count, size_t percent)
{
	return count ? sorted[(count * percent + 99) / 100 - 1] : 0;
}

static void print_account(void *arg, const struct report_account *account, int depth)
{
	struct listing *l = arg;
	struct account_sums *sums = sums_of(l, account);
	uint32_t *waits = (uint32_t *)sums->waits.data;
	size_t count = sums->waits.len / sizeof *waits;

	if (!sums->is_visible || !sums->is_active)
		return;
	if (count)
		qsort(waits, count, sizeof *waits, mu_compare_u32);
	for (size_t t = 0; t < l->report->sums->tress; t++) {
		struct cli_report *line = &sums->line[t];

		line->key[BY_ACCOUNT] = account->name;
		line->tres = l->report->sums->tres[t];
		line->depth = depth;
		line->jobs = line->waits = count;
		line->wait_median_sec = percentile(waits, count, 50);
		line->wait_95_sec = percentile(waits, count, 95);
		l->report->print(l->report->arg, line);
	}
}

void report_print_quotas(const struct report_quotas *report, struct mu_arena *arena)
{
	const struct report_rows *rows = report->sums->rows;
	struct listing l = {.report = report, .arena = arena};
	const uint8_t *key = NULL;
	size_t len = 0;

	for (size_t i = 0; i < rows->count; i++) {
		if (!is_of_account(rows->row[i]))
			continue;
		const struct report_account *account = report_tree_find(report->tree, rows->row[i]->account);

		sums_of(&l, account)->is_visible = true;
		add_quota(&l, sums_of(&l, account), rows->row[i]);
		for (; account; account = account->parent)
			add_jobs(&l, sums_of(&l, account), rows->row[i]);
	}
	report_tree_walk(report->tree, report->accounts, print_account, &l);
	for (struct account_sums *sums; (sums = mu_map_seek(&l.accounts, key, len, key != NULL, &key, &len));)
		mu_buf_free(&sums->waits);
	mu_map_clear(&l.accounts);
}
