/* sched/backfill/memo.h: the general store for answers that a slice may need again.
 *
 * The key of an answer is its whole question: everything that it depends on, other than the state. With
 * sch_wake_everything, each look-up finds a new, empty record. */
#ifndef SCHED_BACKFILL_MEMO_H
#define SCHED_BACKFILL_MEMO_H

#include "sched/backfill/cycle.h"

/* The first word of a key. */
enum sch_question {
	SCH_ASK_REQUEST,
	SCH_ASK_REQUEST_WITHIN,
	SCH_ASK_UNRESERVED_NODES,
	SCH_ASK_RESERVED_TEXT,
	SCH_ASK_CREDITS,
	SCH_ASK_IDLE_USER,
	SCH_ASK_LOWER_LOADS,
	SCH_ASK_LICENSE_HOLDERS,
	SCH_ASK_QUOTA_WAITER,
	SCH_ASK_AWAITED_HOMES,
	SCH_ASK_SERVING_REPLICAS,
	SCH_ASK_MISSING_REPLICAS,
	SCH_ASK_ROOM,
	SCH_ASK_PLAN,
	SCH_ASK_OFFERS,
	SCH_ASK_SIZED_OFFERS,
	SCH_ASK_FAMILY,
	SCH_ASK_FAMILY_ROOM,
	SCH_ASK_SHAPE,
	SCH_ASK_CLASSES_OF_LEAF
};

struct sch_memo {
	struct sch_table answers;
	struct sch_list requests; /* to be freed */
	struct sch_list credits;  /* of held_limits.c, to be freed */
};

/* The record of TYPE for the question that the other arguments make up. It is zeroed at first. */
#define SCH_MEMO(c, type, ...)                                                                          \
	((type *)sch__memo(c, (const uint64_t[]){__VA_ARGS__}, sizeof((const uint64_t[]){__VA_ARGS__}), \
			   sizeof(type)))
void *sch__memo(struct sch_cycle *c, const uint64_t *key, size_t key_bytes, size_t size);
void sch__memo_done(struct sch_cycle *c);

/* The request of JOB in PART, with its reason. Jobs of the same shape and terms share it. */
const struct sch_request *sch__cycle_request(struct sch_cycle *c, const struct sch_job *job,
					     const struct sch_part *part);
/* The same within the nodes of the job's rights, and with those that it keeps if SCOPE requires them. */
const struct sch_request *sch__scope_request(struct sch_cycle *c, const struct sch_scope *scope,
					     const struct sch_job *job, const struct sch_part *part);
/* A copy of REQUEST that the caller may change. */
struct sch_request *sch__copy_request(struct sch_cycle *c, const struct sch_request *request);

/* Takes from NODES those that reservations keep from a job in RESV from now until UNTIL_USEC. True if it may have. */
bool sch__mask_reserved(struct sch_cycle *c, const struct sch_resv *resv, int64_t until_usec,
			struct mu_bits *nodes);
/* How to say that reservations keep the nodes that a job in RESV needs; NULL if they do not. */
const char *sch__reserved_text(struct sch_cycle *c, const struct sch_request *request,
			       const struct sch_resv *resv, int64_t length_usec);

#endif
