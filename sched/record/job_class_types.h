/* sched/record/job_class_types.h: the classes of pending jobs; see sched/state/job_class.h. */
#ifndef SCHED_RECORD_JOB_CLASS_TYPES_H
#define SCHED_RECORD_JOB_CLASS_TYPES_H

#include "proto/base/map.h"

/* In what the jobs of one class may differ. A job that has less of each fits wherever the other does. */
struct sch_job_size {
	uint64_t cpus_per_task, mem_mib;
	uint64_t limit_sec; /* UINT64_MAX: none */
};

/* What they have in common. Has no padding. */
struct sch_class_key {
	uint64_t family[2]; /* of the shape */
	const struct sch_person *who;
	const struct sch_str *account, *qos, *licenses, *reservations, *reason_detail;
	int64_t time_min_sec;
	uint32_t assoc, nodes_estimate;
	uint32_t only_job; /* its ID, if the job is like no other */
	uint8_t reason, borrow_choice, flags, unused;
};

struct sch_job_class {
	struct sch_class_key key;
	struct mu_map jobs; /* by their keys in the partition's queue */
	struct sch_job *first;
	uint64_t first_key;
	struct sch_job_size least, most; /* read them after sch__class_tighten */
	bool has_loose_bounds;
};

#endif
