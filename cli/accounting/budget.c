/* cli/accounting/budget.c: see budget.h. */
#include "cli/accounting/budget.h"

#include <sys/param.h>

#include "cli/args/words.h"
#include "cli/client/ask.h"
#include "cli/client/caller.h"
#include "cli/client/login_name.h"
#include "cli/client/message.h"
#include "cli/format/model.h"
#include "cli/scontrol/show.h"

/* Writes to J, or else prints a line. */
static void put_budget(struct cli *c, struct mu_json *j, const Mu__ShareRow *row, const Mu__TresCount *limit)
{
	int64_t used_min = 0;

	for (size_t i = 0; i < row->n_used_mins; i++)
		if (strcmp(row->used_mins[i]->name, limit->name) == 0)
			used_min = row->used_mins[i]->count;
	if (!j) {
		fprintf(c->out, "%-16s %-12s %-16s %12.1f %12.1f %12.1f\n", row->account,
			row->user && *row->user ? row->user : "-", limit->name, (double)limit->count / 60,
			(double)used_min / 60, (double)MAX(limit->count - used_min, 0) / 60);
		return;
	}
	json_object(j, NULL);
	json_text(j, "account", row->account);
	json_text(j, "user", row->user);
	json_text(j, "tres", limit->name);
	json_number(j, "limit_minutes", limit->count);
	json_number(j, "used_minutes", used_min);
	json_object_end(j);
}

static void put_budgets(struct cli *c, struct mu_json *j, Mu__ShareRow **rows, size_t count)
{
	size_t listed = 0;

	for (size_t i = 0; i < count; i++)
		for (size_t k = 0; rows[i]->limits && k < rows[i]->limits->n_grp_tres_mins; k++) {
			if (!j && !listed++)
				fprintf(c->out, "%-16s %-12s %-16s %12s %12s %12s\n", "ACCOUNT", "USER",
					"TRES", "HOURS", "USED", "LEFT");
			put_budget(c, j, rows[i], rows[i]->limits->grp_tres_mins[k]);
		}
	if (!j && !listed)
		fprintf(c->out, "No budget of an account or user applies, or PrivateData hides it.\n");
	if (listed && rows[0]->half_life_usec)
		fprintf(c->out, "Usage halves in %s.\n",
			span_of(&c->arena, true, rows[0]->half_life_usec / 1000000, NULL));
	if (listed && rows[0]->next_reset_usec)
		fprintf(c->out, "Usage is next cleared at %s.\n",
			date_of(&c->arena, rows[0]->next_reset_usec, NULL));
}

int muster_budget(struct cli *c, size_t count, char **words)
{
	const char *user = NULL, *at = NULL, *json = NULL;
	const struct muster_word options[] = {
	    {"user", MUSTER_VALUE, &user}, {"at", MUSTER_VALUE, &at}, {"json", MUSTER_MAYBE, &json}};
	int left = muster_words(c, count, words, options, sizeof options / sizeof *options);
	Mu__Query query = MU__QUERY__INIT;
	Mu__ShareRow **rows = NULL;
	struct cli_model m = {0};
	struct mu_err err = {0};

	if (left > 0)
		cli_error(c, "usage: muster budget [--user NAME] [--at TIME] [--json]");
	if (left || muster_check_json(c, json))
		return 1;
	c->exact_text = json != NULL;
	user = user ? cli_with_login_names(&c->arena, user) : cli_user_name(&c->arena, cli_uid());
	query.user = cli_split(&c->arena, user, &query.n_user);
	/* Only the accounts above the user come with it. */
	query.has_what = query.has_slim = query.slim = true;
	query.what = MU__WHAT__WHAT_SHARES;
	if ((at && cli_set_at(c, at, &err)) ||
	    cli_query_all(c, &query, &mu__share_row__descriptor, (void ***)&rows, &count, &err)) {
		cli_error(c, "%s", err.text);
		return 1;
	}
	if (!json) {
		put_budgets(c, NULL, rows, count);
		return 0;
	}
	cli_model_begin(c, &m);
	json_array(&m.json, "budgets");
	put_budgets(c, &m.json, rows, count);
	json_array_end(&m.json);
	return cli_model_end(&m);
}
