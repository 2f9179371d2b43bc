/* cli/accounting/report_idle.c: see report_idle.h. */
#include "cli/accounting/report_idle.h"

#include "cli/accounting/report_names.h"
#include "cli/client/message.h"

enum report_payers report_idle_payers(const struct sreport *s)
{
	bool by_association = s->kind == K_GROUPS || s->kind == K_TOP;

	if (s->kind == K_TREE)
		return PAYERS_ALL;
	if (!by_association || (s->keys & BIT(BY_WCKEY)) || (s->traits & GPUS_BY_DEFAULT))
		return PAYERS_NONE;
	return s->keys & BIT(BY_USER) ? PAYERS_USERS : PAYERS_ALL;
}

static bool has_cost(const struct report_rows *rows, size_t index)
{
	for (size_t i = 0; i < rows->row[index]->n_used; i++)
		if (rows->cost[index][i])
			return true;
	return false;
}

static bool omits_costs(const struct sreport *s)
{
	struct report_filter everyone = s->filter;

	everyone.payers = PAYERS_ALL;
	for (size_t i = 0; i < s->rows.count; i++) {
		const Mu__UsageRow *row = s->rows.row[i];

		if (report_row_wanted(&everyone, row) && !report_row_wanted(&s->filter, row) &&
		    has_cost(&s->rows, i))
			return true;
	}
	return false;
}

void report_warn_of_idle_time(const struct sreport *s)
{
	struct report_names uncharged = {0};

	for (size_t i = 0; s->filter.payers != PAYERS_NONE && i < s->rows.count; i++)
		if (s->rows.row[i]->kind == ROW_RESERVED_IDLE && s->rows.row[i]->n_unused)
			report_names_add(&uncharged, s->rows.row[i]->reservation, &s->cli->arena);
	if (uncharged.count)
		cli_warning(
		    s->cli,
		    "nobody is charged for the idle time of reservations that name no account, and no user "
		    "with an association: %s; see sreport reservation Utilization",
		    report_names_text(&uncharged, &s->cli->arena));
	if (shows_cost(s) && omits_costs(s))
		cli_warning(s->cli, "this report leaves out costs of idle reservations; cluster "
				    "AccountUtilizationByUser has them all");
}
