/* sched/policy/own_limits.c: see own_limits.h. */
#include "sched/policy/own_limits.h"

#include "proto/value/inherit.h"
#include "sched/policy/account_rights.h"
#include "sched/policy/catalog.h"
#include "sched/state/account.h"
#include "sched/state/mentions.h"

static int deny(struct mu_err *err, const char *what, const char *account)
{
	return mu_fail(err, MU_EPERM,
		       "%s: coordinators cannot %s their own limits in account %s; ask an operator",
		       mu_strerror(MU_EPERM), what, account);
}

static bool has_budget(const Mu__Limits *limits)
{
	return limits->n_grp_tres_mins || limits->has_grp_wall_sec;
}

/* OLD is the association as it is, on this cluster or another. */
static int check_existing(const Mu__AssocRow *old, const Mu__AssocPut *put, bool removes, struct mu_err *err)
{
	if (!old || !old->limits)
		return 0;
	if (removes && mu_limits_restrict(old->limits))
		return deny(err, "delete the association that has", old->account);
	if (put->reset_usage && has_budget(old->limits))
		return deny(err, "clear the usage under", old->account);
	if (put->limits && mu_limits_remove(put->limits, old->limits))
		return deny(err, "remove", old->account);
	if (put->limits && mu_limits_raise(put->limits, old->limits))
		return deny(err, "raise", old->account);
	return 0;
}

/* A further association, for a partition or in a new account, would have none of the limits. */
static int check_new(const struct sch_state *st, const char *user, struct mu_err *err)
{
	const struct sch_assoc *own = NULL;

	while ((own = sch__mention_next(st, SCH_MENTION_USER, user, SCH_ROW_ASSOC, own))) {
		const Mu__AssocRow *row = own->row;

		if (row->limits && mu_limits_restrict(row->limits) &&
		    sch__coordinates(st, user, row->account))
			return deny(err, "add an association for themselves beside", row->account);
	}
	return 0;
}

static int check_local(const struct sch_state *st, const char *user, const Mu__AssocPut *put, bool removes,
		       struct mu_err *err)
{
	if (!put || !sch__same(put->user, user))
		return 0;
	const struct sch_assoc *old = sch__assoc_at(st, put->account, user, put->partition);

	if (!old)
		return check_new(st, user, err);
	return check_existing(old->row, put, removes, err);
}

static int check_remote(const struct sch_state *st, const char *user, const Mu__CatalogChange *change,
			struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__AssocPut *put = change->assoc;

	if (!put || !sch__same(put->user, user))
		return 0;
	return check_existing(sch__catalog_assoc(st, change->cluster_name, put, &arena), put, change->remove,
			      err);
}

int sch__own_limits_check(const struct sch_state *st, const Mu__Author *author,
			  const Mu__AccountsChanged *request, struct mu_err *err)
{
	int code = 0;

	if (!author->user || sch__admin_level(st, author) > 0 || !sch__account_rights_are_strict(st))
		return 0;
	for (size_t i = 0; i < request->n_change && !code; i++) {
		const Mu__AccountsChange *change = request->change[i];

		if (change->kind_case == MU__ACCOUNTS_CHANGE__KIND_ASSOC)
			code = check_local(st, author->user, change->assoc, false, err);
		else if (change->kind_case == MU__ACCOUNTS_CHANGE__KIND_REMOVE)
			code = check_local(st, author->user, change->remove->assoc, true, err);
		else if (change->kind_case == MU__ACCOUNTS_CHANGE__KIND_CATALOG)
			code = check_remote(st, author->user, change->catalog, err);
	}
	return code;
}
