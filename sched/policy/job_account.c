/* sched/policy/job_account.c: see job_account.h. */
#include "sched/policy/job_account.h"

#include <string.h>

#include "sched/policy/account_rows.h"
#include "sched/state/account.h"

/* Returns false, and changes nothing, if USER has no association with ACCOUNT. */
static bool charge_to(const struct sch_state *st, const char *user, const char *account,
		      struct sch_want *want)
{
	if (!account || !user)
		return false;
	const struct sch_assoc *assoc = sch__assoc_for(st, account, user, want->part[0]->row->conf->name);

	if (!assoc)
		return false;
	want->account = account;
	want->assoc = assoc->row->id;
	return true;
}

/* Every cluster has the account root. */
static bool uses_accounts(const struct sch_state *st)
{
	return st->accounts.account.count > 1;
}

int sch__job_account(const struct sch_state *st, const char *user, const char *requested,
		     struct sch_want *want, struct mu_err *err)
{
	const struct sch_user *record = sch__user(st, user);
	const char *usual = record ? record->row->default_account : NULL;
	const char *name = requested && *requested ? sch__account_name(st, requested) : usual;

	if (charge_to(st, user, name, want))
		return 0;
	if (st->accounts.policy.associations)
		return sch__refuse(err, MU_EACCOUNT);
	want->account = name;
	want->assoc = 0;
	if (!name || !*name || !sch__since(st, SCH_LEVEL_ACCOUNT_MEMBERS))
		return 0;
	if (uses_accounts(st) && charge_to(st, user, usual, want))
		return 0;
	if (sch__account(st, name))
		want->account = NULL;
	else if (strchr("=+-@", name[0])) /* A spreadsheet would evaluate it in a report. */
		return mu_fail(err, MU_EACCOUNT, "%s: \"%.64s\" begins with %c; begin it with a letter",
			       mu_strerror(MU_EACCOUNT), name, name[0]);
	return 0;
}
