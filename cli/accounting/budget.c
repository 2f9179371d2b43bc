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
#include "proto/base/compare.h"

struct budgets {
	Mu__Budget **item;
	size_t count;
};

/* ---- the list ---- */

static bool is_same(const Mu__Budget *a, const Mu__Budget *b)
{
	return a->assoc == b->assoc && mu_same_text(a->qos, b->qos) && mu_same_text(a->tres, b->tres);
}

static void join_overrides(Mu__Budget *kept, const Mu__Budget *other, struct mu_arena *arena)
{
	char **names =
	    mu_arena_alloc(arena, (kept->n_overridden_by + other->n_overridden_by) * sizeof *names);
	size_t count = kept->n_overridden_by;

	for (size_t i = 0; i < count; i++)
		names[i] = kept->overridden_by[i];
	for (size_t i = 0; i < other->n_overridden_by; i++)
		if (!mu_is_among(names, count, other->overridden_by[i]))
			names[count++] = other->overridden_by[i];
	kept->overridden_by = names;
	kept->n_overridden_by = count;
}

/* Several associations can share a budget. */
static void add_once(struct budgets *list, Mu__Budget *budget, struct mu_arena *arena)
{
	for (size_t i = 0; i < list->count; i++) {
		if (is_same(list->item[i], budget)) {
			join_overrides(list->item[i], budget, arena);
			return;
		}
	}
	list->item[list->count++] = budget;
}

/* Those of accounts and users, and then those of QOS. */
static struct budgets list_budgets(Mu__ShareRow **rows, size_t count, struct mu_arena *arena)
{
	struct budgets list = {0};
	size_t most = 0;

	for (size_t i = 0; i < count; i++)
		most += rows[i]->n_budget;
	list.item = mu_arena_alloc(arena, most * sizeof(Mu__Budget *));
	for (int of_qos = 0; of_qos <= 1; of_qos++)
		for (size_t i = 0; i < count; i++)
			for (size_t k = 0; k < rows[i]->n_budget; k++)
				if ((rows[i]->budget[k]->qos != NULL) == of_qos)
					add_once(&list, rows[i]->budget[k], arena);
	return list;
}

static int64_t left_minutes(const Mu__Budget *budget)
{
	return MAX(budget->limit_minutes - budget->used_minutes - budget->set_aside_minutes, 0);
}

/* ---- text ---- */

static const char *or_dash(const char *text)
{
	return text && *text ? text : "-";
}

static double hours(int64_t minutes)
{
	return (double)minutes / 60;
}

static const char *owner_of(const Mu__Budget *budget, struct mu_arena *arena)
{
	if (budget->qos)
		return mu_arena_printf(arena, "QOS %s", budget->qos);
	if (budget->user)
		return mu_arena_printf(arena, "%s in account %s", budget->user, budget->account);
	return mu_arena_printf(arena, "account %s", budget->account);
}

static void print_row(struct cli *c, const Mu__Budget *budget)
{
	fprintf(c->out, "%-16s %-12s %-16s %12.1f %12.1f %12.1f %-12s %s\n", or_dash(budget->account),
		or_dash(budget->user), budget->tres, hours(budget->limit_minutes),
		hours(budget->used_minutes), hours(left_minutes(budget)), or_dash(budget->qos),
		or_dash(budget->partition));
}

static void print_notes(struct cli *c, const Mu__Budget *budget, const Mu__ShareRow *settings)
{
	const char *owner = owner_of(budget, &c->arena);

	for (size_t i = 0; i < budget->n_overridden_by; i++)
		fprintf(c->out, "Where QOS %s applies, its %s budget replaces that of %s.\n",
			budget->overridden_by[i], budget->tres, owner);
	if (budget->set_aside_minutes)
		fprintf(c->out, "%.1f %s hours of %s are set aside for running jobs.\n",
			hours(budget->set_aside_minutes), budget->tres, owner);
	if (budget->never_decays && (settings->half_life_usec || settings->next_reset_usec))
		fprintf(c->out, "The %s usage of %s neither decays nor is cleared.\n", budget->tres, owner);
}

/* SETTINGS is the first row of the answer. */
static void print_table(struct cli *c, const struct budgets *list, const Mu__ShareRow *settings)
{
	fprintf(c->out, "%-16s %-12s %-16s %12s %12s %12s %-12s %s\n", "ACCOUNT", "USER", "TRES", "HOURS",
		"USED", "LEFT", "QOS", "PARTITION");
	for (size_t i = 0; i < list->count; i++)
		print_row(c, list->item[i]);
	if (settings->half_life_usec)
		fprintf(c->out, "Usage halves in %s.\n",
			span_of(&c->arena, true, settings->half_life_usec / 1000000, NULL));
	if (settings->next_reset_usec)
		fprintf(c->out, "Usage is next cleared at %s.\n",
			date_of(&c->arena, settings->next_reset_usec, NULL));
	for (size_t i = 0; i < list->count; i++)
		print_notes(c, list->item[i], settings);
	if (!list->item[0]->is_enforced)
		fprintf(c->out, "No budget is enforced, because AccountingStorageEnforce lacks limits.\n");
}

/* ---- JSON ---- */

static void put_budget(struct mu_json *j, const Mu__Budget *budget)
{
	json_object(j, NULL);
	json_text(j, "account", budget->account);
	json_text(j, "user", budget->user);
	json_text(j, "tres", budget->tres);
	json_number(j, "limit_minutes", budget->limit_minutes);
	json_number(j, "used_minutes", budget->used_minutes);
	json_text(j, "qos", budget->qos);
	json_text(j, "partition", budget->partition);
	json_number(j, "set_aside_minutes", budget->set_aside_minutes);
	json_number(j, "left_minutes", left_minutes(budget));
	json_bool(j, "enforced", budget->is_enforced);
	json_array(j, "overridden_by");
	for (size_t i = 0; i < budget->n_overridden_by; i++)
		json_text(j, NULL, budget->overridden_by[i]);
	json_array_end(j);
	json_object_end(j);
}

static int print_json(struct cli *c, const struct budgets *list)
{
	struct cli_model m = {0};

	cli_model_begin(c, &m);
	json_array(&m.json, "budgets");
	for (size_t i = 0; i < list->count; i++)
		put_budget(&m.json, list->item[i]);
	json_array_end(&m.json);
	return cli_model_end(&m);
}

/* A user can have associations although this host does not know the name. */
static bool is_known(struct cli *c, const char *user, Mu__ShareRow **rows, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (mu_same_text(rows[i]->user, user))
			return true;
	return cli_login_name(&c->arena, user) != NULL;
}

/* NAMES is the value of --user. Reports the first name that is unknown. */
static bool are_known(struct cli *c, const char *names, Mu__ShareRow **rows, size_t count)
{
	size_t user_count = 0;
	char **user = cli_split(&c->arena, names, &user_count);

	for (size_t i = 0; i < user_count; i++) {
		if (is_known(c, user[i], rows, count))
			continue;
		cli_error(c,
			  "unknown user \"%s\"; give a login name, or one that \"sacctmgr show user\" lists",
			  user[i]);
		return false;
	}
	return true;
}

int muster_budget(struct cli *c, size_t count, char **words)
{
	const char *user = NULL, *at = NULL, *json = NULL;
	const struct muster_word options[] = {
	    {"user", MUSTER_VALUE, &user}, {"at", MUSTER_VALUE, &at}, {"json", MUSTER_MAYBE, &json}};
	int left = muster_words(c, count, words, options, sizeof options / sizeof *options);
	Mu__Query query = MU__QUERY__INIT;
	Mu__ShareRow **rows = NULL;
	struct mu_err err = {0};

	if (left > 0)
		cli_error(c, "usage: muster budget [--user NAME] [--at TIME] [--json]");
	if (left || muster_check_json(c, json))
		return 1;
	c->exact_text = json != NULL;
	const char *names =
	    user ? cli_with_login_names(&c->arena, user) : cli_user_name(&c->arena, cli_uid());

	query.user = cli_split(&c->arena, names, &query.n_user);
	/* Only the accounts above the user come with it. */
	query.has_what = query.has_slim = query.slim = query.has_with_budgets = query.with_budgets = true;
	query.what = MU__WHAT__WHAT_SHARES;
	if ((at && cli_set_at(c, at, &err)) ||
	    cli_query_all(c, &query, &mu__share_row__descriptor, (void ***)&rows, &count, &err)) {
		cli_error(c, "%s", err.text);
		return 1;
	}
	if (count && !rows[0]->with_budgets) {
		cli_error(c,
			  "the controller is too old to list budgets; upgrade it to release 0.8.0 or later");
		return 1;
	}
	if (user && !are_known(c, user, rows, count))
		return 1;
	struct budgets list = list_budgets(rows, count, &c->arena);

	if (json)
		return print_json(c, &list);
	if (list.count)
		print_table(c, &list, rows[0]);
	else
		fprintf(c->out, "No budget of an account, user or QOS applies, or PrivateData hides it.\n");
	return 0;
}
