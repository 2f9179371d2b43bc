/* sched/explain/job_options.h: how users name the fields of a job, from the tables of options and job fields. */
#ifndef SCHED_EXPLAIN_JOB_OPTIONS_H
#define SCHED_EXPLAIN_JOB_OPTIONS_H

#include <stdbool.h>

#include "proto/base/arena.h"
#include "proto/schema/spec.pb-c.h"
#include "proto/value/options.h"

struct sch_job_option {
	const ProtobufCFieldDescriptor *field; /* of JobSpec */
	const struct mu_option *option;	       /* of sbatch; NULL if there is none */
	const char *key;		       /* of scontrol update; NULL if there is none */
	bool key_can_clear;
};

/* False if users cannot set FIELD. Texts are static or in ARENA. */
bool sch__job_option(const ProtobufCFieldDescriptor *field, struct mu_arena *arena,
		     struct sch_job_option *ret);

#endif
