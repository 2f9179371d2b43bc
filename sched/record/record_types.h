/* sched/record/record_types.h: the header of every state record, and the values that records share. */
#ifndef SCHED_RECORD_RECORD_TYPES_H
#define SCHED_RECORD_RECORD_TYPES_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/hash.h"

struct sch_rec {
	struct mu_hash hash; /* of the row as the sum has it */
	uint32_t change;     /* where the caller's change list noted it last */
	uint8_t kind;	     /* enum sch_row_kind */
	bool counted;	     /* hash is in the sum */
	bool touched : 1;
	bool deferred : 1; /* changed by an earlier event of this entry, and not yet packed */
	bool gone;	   /* leaves State at the end of the event */
};

/* Shared texts, specs, people: one copy each, counted references. */
struct sch_str {
	uint32_t refs, len;
	char text[];
};
struct sch_spec {
	uint32_t refs, len;
	int32_t nice;	     /* asked of every job that may be reclaimed */
	bool allows_requeue; /* a batch job without --no-requeue; asked of every job that may be preempted */
	bool has_mail_type, expedite; /* asked at every job's end, which is too often to decode the bytes */
	uint8_t bytes[];	      /* packed Mu__JobSpec; State's map has it by their hash */
};
struct sch_person {
	uint32_t refs;
	uint32_t uid, gid;
	struct sch_str *user, *group;
	uint32_t key_len, group_count;
	uint8_t *key; /* packed identity, the key in State's map */
	uint32_t groups[];
};

#endif
