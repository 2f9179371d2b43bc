/* sched/backfill/preemption.h: puts the victims that a search has chosen (victims.h) into the decision. */
#ifndef SCHED_BACKFILL_PREEMPTION_H
#define SCHED_BACKFILL_PREEMPTION_H

#include "sched/backfill/victim_list.h"

struct sch_victims {
	struct sch_victim **v;
	uint32_t count;	   /* may be 0, as when other jobs' victims make room; see leaving.h */
	int64_t gone_usec; /* when the last has left; 0: all are suspended at once */
};

enum sch_preemption { SCH_NO_PREEMPTION, SCH_STARTED, SCH_CLAIMED, SCH_VICTIMS_LEFT };

/* V, which is taken for BY, no longer counts against its account's share. This is recorded in the journal. */
void sch__repay_victim(struct sch_cycle *c, const struct sch_victim *v, const struct sch_job *by);
/* Call this after the trial, and then start the job BY or give it a claim. False if one log entry cannot hold all VICTIMS.
 * The slice is then full, and the next one must search for the rest. */
bool sch__victims_preempt(struct sch_cycle *c, const struct sch_victims *victims, const struct sch_job *by);

#endif
