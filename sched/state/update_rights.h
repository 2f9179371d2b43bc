/* sched/state/update_rights.h: who may change the fields of a job that Slurm keeps for operators. */
#ifndef SCHED_STATE_UPDATE_RIGHTS_H
#define SCHED_STATE_UPDATE_RIGHTS_H

#include "proto/config/keys.h"
#include "sched/record/state.h"

static inline bool sch__owner_may_update_all(const struct sch_state *st)
{
	return !sch__since(st, SCH_LEVEL_UPDATE_RIGHTS) ||
	       mu_conf_SlurmctldParameters_compat_job_updates(sch__conf(st));
}

#endif
