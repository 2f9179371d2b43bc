/* sched/policy/qos_choice.h: jobs that name several QOS, as in --qos=high,low.
 *
 * The spec keeps the list. At any time the job belongs to one of them, at first to that with the highest priority, so
 * limits, priorities and preemption need to know no lists. sched/backfill/pass_qos.h moves it while it is pending. */
#ifndef SCHED_POLICY_QOS_CHOICE_H
#define SCHED_POLICY_QOS_CHOICE_H

#include "sched/record/state.h"

enum { SCH_QOS_PER_JOB = 16 };

struct sch_qos_choice {
	const struct sch_qos *qos[SCH_QOS_PER_JOB]; /* highest priority first, then as written */
	uint32_t count;
	bool invalid; /* names were left out: they are unknown, repeated or too many */
};

bool sch__names_several_qos(const struct sch_state *st, const Mu__JobSpec *spec);
struct sch_qos_choice sch__qos_choice(const struct sch_state *st, const Mu__JobSpec *spec);

#endif
