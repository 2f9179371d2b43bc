/* sched/apply/resv_rights.c: see resv_rights.h. */
#include "sched/apply/resv_rights.h"

#include "proto/config/keys.h"
#include "sched/state/account.h"
#include "sched/state/resv.h"

/* The user's default account is tried, then each of the reservation's that the user is in. */
bool sch__resv_user_deletes(const struct sch_state *st, const Mu__Author *a, const Mu__ReservationChanged *c)
{
	const struct sch_resv *r = c->row && c->remove && !c->create ? sch__resv(st, c->row->name) : NULL;
	if (!r || !a->user || !sch__since(st, SCH_LEVEL_RESV_RULES))
		return false;
	bool applies_to_all = sch__since(st, SCH_LEVEL_USER_RESV_DELETE) &&
			      mu_conf_SlurmctldParameters_user_resv_delete(sch__conf(st));
	if (!applies_to_all && !sch__resv_flag(r, RESV_FLAG_USER_DELETE))
		return false;
	struct sch_resv_asker who = {
	    .user = a->user, .gid = a->gid, .group_count = (uint32_t)a->n_groups, .groups = a->groups};
	const struct sch_user *u = sch__user(st, a->user);
	who.account = u ? u->row->default_account : NULL;
	const struct sch_assoc *usual = who.account ? sch__assoc_for(st, who.account, a->user, NULL) : NULL;
	who.assoc = usual ? usual->row->id : 0;
	bool listed = sch__resv_lists(st, r, &who);
	for (size_t i = 0; i < r->row->n_account && !listed && !r->row->deny_accounts; i++) {
		who.account = r->row->account[i];
		listed = sch__assoc_for(st, who.account, a->user, NULL) && sch__resv_lists(st, r, &who);
	}
	return listed;
}
