/* exec/spank/job_items.h: what plugins on a node learn of a job. */
#ifndef EXEC_SPANK_JOB_ITEMS_H
#define EXEC_SPANK_JOB_ITEMS_H

#include "exec/common/shepherd.pb-c.h"
#include "proto/base/err.h"

/* Fills plugins.job and plugins.control_env. ORDER is borrowed. */
void job_items_set(const Mu__StepOrder *order);

/* Passes a step's options to the plugins that have registered them. */
int job_items_apply_options(struct mu_err *err);

#endif
