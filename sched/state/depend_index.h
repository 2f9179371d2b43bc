/* sched/state/depend_index.h: the index of open dependencies, their progress, and the index of job names.
 *
 * sch_state.children has one edge for each open item of a pending job. Its key is
 *
 *     be32 parent | be32 slot | be32 child | be16 item        ->  the child
 *
 * The slot says what the item waits for, so that a start or an end finds only the items that it can answer.
 *
 * A job's row holds its whole list, and each changed row is hashed and written to the query database. So from
 * SCH_LEVEL_DEPENDENCY_ROWS on, a long list notes its answers in a DependencyRow of one bit for each item, and the
 * job's row changes only when the list is decided. sch_job.depend always has the current letters. */
#ifndef SCHED_STATE_DEPEND_INDEX_H
#define SCHED_STATE_DEPEND_INDEX_H

#include "sched/record/state.h"

enum sch_depend { SCH_DEPEND_MET, SCH_DEPEND_OPEN, SCH_DEPEND_NEVER };
enum sch_depend sch__depend(const struct sch_job *j);

enum sch_slot {
	SCH_SLOT_START,
	SCH_SLOT_SUCCESS,	/* the parent's end; of an array, also the first task that fails */
	SCH_SLOT_END,		/* of an array, the end of its last task */
	SCH_SLOT_CORRESPONDING, /* aftercorr of a record with several tasks: the end of any task */
	SCH_SLOT_DECIDED, /* the child no longer waits for it; only earlier feature versions look at these */
	SCH_SLOT_TASK	  /* plus the index of a task: its start or end */
};
#define SCH_SLOT_NONE UINT32_MAX

/* What a pending job with an open item has in sch_job.waits. */
struct sch_waits {
	struct sch_numbered *progress; /* its DependencyRow, or NULL */
	bool only_ends; /* a hint: each open item waits for the end of a job that is no array */
	uint32_t *slot; /* of each item; SCH_SLOT_NONE: it has no edge */
	struct mu_depend item[];
};

struct sch_edge {
	uint32_t parent, slot;
	struct sch_job *child;
	uint32_t item;
};
enum { SCH_EDGE_KEY_BYTES = 14 };
/* A key just below the edges of PARENT in SLOT. */
void sch__edge_key_before(uint8_t key[SCH_EDGE_KEY_BYTES], uint32_t parent, uint32_t slot);
/* Finds the first edge above KEY, and moves KEY to it. False at the end. The index may change between calls. */
bool sch__edge_next(const struct sch_state *st, uint8_t key[SCH_EDGE_KEY_BYTES], struct sch_edge *ret);

/* Gives J a copy of LETTERS (may be NULL), and no index entries. */
void sch__depend_load(struct sch_state *st, struct sch_job *j, const char *letters, int64_t due_usec);
/* J must be out of the index, unless the whole state is being freed. */
void sch__depend_clear(struct sch_state *st, struct sch_job *j);
/* Takes J out of the index and moves its progress into its own row; with IN, then enters it according to its spec.
 * Costs the length of the list. */
void sch__depend_index(struct sch_state *st, struct sch_job *j, bool in);
/* Open item number ITEM of J gets LETTER. Marks the row that changes. If that decides the list, the caller indexes
 * J again. */
void sch__depend_answer(struct sch_state *st, struct sch_job *j, uint32_t item, char letter);
/* Sets J's depend_due_usec likewise. J must be out of the queue. */
void sch__depend_due(struct sch_state *st, struct sch_job *j, int64_t due_usec);
/* Takes out of ROW, which is J's, what J's DependencyRow holds. */
void sch__depend_row_as_stored(const struct sch_job *j, Mu__JobRow *row, struct mu_arena *arena);

void sch__name_index_twin(struct sch_state *st, struct sch_job *j); /* in, its name known already */
/* NAME is the name in the job's spec, or NULL if it has none. Unlike sch__name_index, this does not decode the spec. */
void sch__name_index_add(struct sch_state *st, struct sch_job *j, const char *name);
void sch__name_index(struct sch_state *st, struct sch_job *j, bool in);

#endif
