/* sched/policy/account_rights.h: keeps coordinators to their own accounts, and operators away from administrators and
 * QOS. The rules are Slurm's, as tests/compat/cases/accounting-rights.txt records them. They come on top of those in
 * account_change.c, and MusterAccountRights=wide turns them off. */
#ifndef SCHED_POLICY_ACCOUNT_RIGHTS_H
#define SCHED_POLICY_ACCOUNT_RIGHTS_H

#include "sched/record/state.h"

/* The rights of one request. Set the first four members; ERR may be NULL. */
struct sch_account_rights {
	const struct sch_state *st;
	const Mu__Author *author;
	const Mu__AccountsChanged *request;
	struct mu_err *err;
	struct mu_map created; /* the associations that the request creates */
	bool created_known;
	struct mu_arena arena;
};

/* C is a change of the request that is otherwise valid. 0 or MU_EPERM. */
int sch__account_rights_check(struct sch_account_rights *r, const Mu__AccountsChange *c);
void sch__account_rights_done(struct sch_account_rights *r);

bool sch__account_rights_are_strict(const struct sch_state *st);

/* Whether USER coordinates ACCOUNT or an account above it. Either may be NULL. */
bool sch__coordinates(const struct sch_state *st, const char *user, const char *account);
bool sch__coordinates_any(const struct sch_state *st, const char *user);

#endif
