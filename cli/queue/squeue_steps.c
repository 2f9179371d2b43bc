/* cli/queue/squeue_steps.c: see squeue_steps.h. */
#include "cli/queue/squeue_steps.h"

#include <stdlib.h>
#include <string.h>

#include "cli/format/column.h"

struct sorting {
	struct cli *cli;
	const char *order;
	struct mu_buf left, right;
};

static struct cli_cell cell_of(struct cli *c, const struct cli_step *entry)
{
	return (struct cli_cell){.job = entry->job,
				 .step = entry->step,
				 .cluster = c->conf.cluster,
				 .now_usec = c->now_usec,
				 .arena = &c->arena};
}

static int compare_numbers(int64_t a, int64_t b)
{
	return (a > b) - (a < b);
}

static int compare_field(struct sorting *s, char letter, const struct cli_step *a, const struct cli_step *b)
{
	switch (letter) {
	case 'i':
		return a->job != b->job ? compare_numbers(a->job->id, b->job->id)
					: compare_numbers(a->step->step, b->step->step);
	case 'S':
		return compare_numbers(a->step->start_usec, b->step->start_usec);
	case 'M':
		return compare_numbers(b->step->start_usec, a->step->start_usec);
	case 'l': /* 0, for no limit, comes last */
		return compare_numbers((a->step->time_limit_sec - 1) & INT64_MAX,
				       (b->step->time_limit_sec - 1) & INT64_MAX);
	default:
		break;
	}
	for (size_t i = 0; i < cli_step_columns.count; i++) {
		const struct cli_column *column = &cli_step_columns.column[i];
		struct cli_cell left = cell_of(s->cli, a), right = cell_of(s->cli, b);

		if (column->letter != letter)
			continue;
		mu_buf_reset(&s->left);
		mu_buf_reset(&s->right);
		column->get(&left, &s->left);
		column->get(&right, &s->right);
		return strverscmp((char *)s->left.data, (char *)s->right.data);
	}
	return 0;
}

static int compare_steps(const void *a, const void *b, void *arg)
{
	struct sorting *s = arg;

	for (const char *p = s->order; *p; p++) {
		int result = compare_field(s, *p, a, b);

		if (result)
			return p > s->order && p[-1] == '-' ? -result : result;
	}
	return compare_field(s, 'i', a, b);
}

void squeue_print_steps(struct cli *c, const struct cli_format *format, bool heading, const char *order,
			struct cli_step *steps, size_t count)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};
	struct sorting sorting = {.cli = c, .order = order};

	mu_buf_str(&sorting.left, "");
	mu_buf_str(&sorting.right, "");
	if (count)
		qsort_r(steps, count, sizeof *steps, compare_steps, &sorting);
	mu_buf_free(&sorting.left);
	mu_buf_free(&sorting.right);
	if (heading)
		cli_table_heading(format, &out);
	for (size_t i = 0; i < count; i++) {
		struct cli_cell cell = cell_of(c, &steps[i]);

		cli_table_row(format, &cell, &out);
	}
	if (out.len)
		fwrite(out.data, 1, out.len, c->out);
}
