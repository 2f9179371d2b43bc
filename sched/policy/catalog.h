/* The catalog: accounting records outside this cluster's association tree (CatalogRow in proto/schema/account.proto).
 * It holds other clusters with their associations, which are stored but not enforced, users' WCKeys, shared
 * licenses, the marks of a sync with Slurm, and edits of job records on their way to the query database. It exists from SCH_LEVEL_CATALOG. */
#ifndef SCHED_POLICY_CATALOG_H
#define SCHED_POLICY_CATALOG_H

#include "sched/record/state.h"

enum { SCH_CATALOG_NAME_MAX = 64, SCH_CATALOG_ROWS_MAX = 1000000 };

/* Checks the form of C and the author's rights, but not that the accounts, users and clusters that it names exist.
 * COORDINATOR: the author coordinates the account of an association, or for other changes any account. */
int sch__catalog_check(const struct sch_state *st, const Mu__Author *author, bool coordinator,
		       const Mu__CatalogChange *c, struct mu_arena *arena, struct mu_err *err);
/* True for this cluster too. */
bool sch__catalog_has_cluster(const struct sch_state *st, const char *name, struct mu_arena *arena);
/* The association on CLUSTER that P names, and USER's settings there. NULL if there is no such record. */
const Mu__AssocRow *sch__catalog_assoc(const struct sch_state *st, const char *cluster, const Mu__AssocPut *p,
				       struct mu_arena *arena);
const Mu__MemberRecord *sch__catalog_member(const struct sch_state *st, const char *cluster, const char *user,
					    struct mu_arena *arena);

int sch__sync_mark_check(const struct sch_state *st, const Mu__Author *author, const Mu__SyncMark *mark,
			 struct mu_err *err);
/* MARK has passed sch__sync_mark_check. */
void sch__sync_mark_apply(struct sch_ev *ev, const Mu__SyncMark *mark);

/* C has passed sch__catalog_check. */
void sch__catalog_apply(struct sch_ev *ev, const Mu__CatalogChange *c);
void sch__catalog_rename_user(struct sch_ev *ev, const Mu__UserRename *r);
/* Removes what names the account, user or QOS that R removes. */
void sch__catalog_forget(struct sch_state *st, const Mu__AccountsRemove *r);
/* Removes the job edits of earlier log entries, which the query database has seen. */
void sch__catalog_drop_old_edits(struct sch_ev *ev);

/* The WCKey to record for USER's job that asks for ASKED (may be NULL): ASKED, or "*" and the user's default if
 * WCKeys are tracked. Returns 0, or MU_EINVAL if they are enforced and the user lacks it. The result is borrowed
 * from ASKED or ARENA. */
int sch__wckey_resolve(const struct sch_state *st, const char *user, const char *asked,
		       struct mu_arena *arena, const char **ret, struct mu_err *err);

#endif
