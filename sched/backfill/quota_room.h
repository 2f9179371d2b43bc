/* sched/backfill/quota_room.h: what a pending job needs of its account's quota, and when the quota will have room for it. */
#ifndef SCHED_BACKFILL_QUOTA_ROOM_H
#define SCHED_BACKFILL_QUOTA_ROOM_H

#include "sched/backfill/cycle.h"
#include "sched/policy/quota_ledger.h"

struct sch_quota_room {
	int64_t at_usec;
	uint32_t uses; /* the TRES of the quota that the job needs */
	/* What is left of the quota at that time, beside the job and the state's running jobs. */
	int64_t spare[SCH_TRES_MAX];
};

/* The least load of the pending JOB, with all its components, if the first starts in PART. */
void sch__whole_load(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part,
		     struct sch_quota_load *ret);

/* Whether LOAD would fit the quota of its leaf if nothing else ran. */
bool sch__fits_idle_quota(const struct sch_cycle *c, const struct sch_quota_load *load);

/* Finds the first time from FROM_USEC on at which LOAD, which fits the idle quota, fits beside its leaf's jobs and
 * the charges in PLANNED, which the ledger does not have. */
void sch__find_quota_room(struct sch_cycle *c, const struct sch_quota_load *load, int64_t from_usec,
			  struct sch_list planned, struct sch_quota_room *ret);

/* Whether SPARE is not negative for any TRES in USES. */
bool sch__quota_has_spare(const struct sch_cycle *c, uint32_t uses, const int64_t *spare);
/* Adds LOAD to SUM, or with a SIGN of -1 subtracts it. */
void sch__quota_add_amounts(const struct sch_cycle *c, int64_t *sum, const struct sch_quota_load *load,
			    int sign);

/* When the running jobs and the planned jobs ahead will have left JOB room in the quota of its own leaf, which is stored in
 * RET_LEAF. 0 if that never happens, or if too many jobs of the leaf are planned ahead. JOB is being visited in PART. */
int64_t sch__quota_room_at(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part,
			   const struct sch_quota_holder **ret_leaf);

/* Charges the ledger with the claims that JOB, which may be a component, now has on the timeline. */
void sch__charge_claims(struct sch_cycle *c, const struct sch_job *job);

#endif
