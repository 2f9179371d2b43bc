/* Slurm's queue, and what this cluster has of each job in it.
 *
 * A job that has moved leaves a held copy in Slurm, so that it can go back. The copy's AdminComment begins with
 * "muster:STAGE:HOLD;". That mark and the cluster's own record of the ID are all the state of a move.
 * A job that was submitted here gets such a copy when it returns. That has another ID, so "muster_job=ID;" follows its mark. */
#ifndef CLI_MOVE_QUEUE_H
#define CLI_MOVE_QUEUE_H

#include "cli/move/commands.h"
#include "cli/move/queue_table.h"
#include "proto/base/map.h"

enum move_stage { STAGE_NONE, STAGE_MOVING, STAGE_MOVED, STAGE_RETURNING, STAGES };
enum move_hold { HOLD_NONE, HOLD_USER, HOLD_ADMIN, HOLDS };

/* A line of squeue: a job, a heterogeneous component, or tasks of an array. */
struct queue_record {
	char **field;
	struct queue_record *next;
};

/* A whole job, array or heterogeneous job. */
struct queue_job {
	uint32_t id, own_id; /* in Slurm, and in this cluster */
	uint32_t run_base;   /* for MovedJob, if it has returned before */
	struct queue_record
	    *record; /* by ID: the marked ones if there are any, else the pending ones; may be NULL */
	struct queue_record *other; /* the rest */
	char **field;		    /* of the first record, or else of the first other one */
	bool started;		    /* a marked record is not pending */
	const char *tasks;	    /* of the records, as "1-3,7"; NULL if it is no array */
	const char *name;	    /* of the records in Slurm's commands: "12" or "12_[1-3,7]" */
	enum move_stage stage;
	enum move_hold hold;	   /* apart from the move's own */
	const char *admin_comment; /* without the mark */

	Mu__JobRow **own; /* this cluster's records of the ID */
	size_t own_count;
	size_t ended_count; /* during a return: records of ended tasks, which follow the OWN_COUNT others */

	/* Jobs that are linked by dependencies return together, or not at all. */
	struct queue_job *group;   /* towards the group's representative, which has NULL */
	struct queue_job *blocker; /* of a representative: a member with an obstacle */
	const char *obstacle;
	Mu__SubmitAsk *submission;
	bool done;
	struct queue_job *next;
};

/* Zero-initialize. */
struct queue {
	struct mu_arena arena;
	struct mu_map by_id;	 /* also by the IDs of tasks and components */
	struct queue_job *first; /* in order of ID */
};

/* Replaces the content of Q with the unfinished jobs of Slurm. If ONLY is not 0, other jobs may be left out. */
int queue_read(const struct move *m, uint32_t only, struct queue *q, struct mu_err *err);
void queue_done(struct queue *q);
/* Replaces J->own. */
int queue_read_own(const struct move *m, struct queue *q, struct queue_job *j, struct mu_err *err);
struct queue_job *queue_find(const struct queue *q, uint32_t id);
uint32_t queue_number(const char *text); /* 0 if it is none */
/* TASKS, as squeue prints them, in the form that Slurm's commands accept. */
const char *queue_tasks_name(uint32_t array, const char *tasks, struct mu_arena *arena);

/* Whether J is the copy of a job that this cluster has taken. */
bool queue_is_copy(const struct queue_job *j);
/* Whether the records of A and B are the same, but for the fields of kind STATUS. */
bool queue_same_request(const struct queue_job *a, const struct queue_job *b);
/* Whether the records of the array J ask for the same, and have the same hold. */
bool queue_tasks_agree(const struct queue_job *j);
/* Whether all of J's records are pending under a hold that only an administrator can release. */
bool queue_is_locked(const struct queue_job *j);
/* Whether J is held with a text in place of the kind of hold, as after scontrol requeuehold. */
bool queue_hold_is_hidden(const struct queue_job *j);
bool queue_has_mark(const char *admin_comment);

/* Holds and marks J in Slurm, with one request. SETTING is another word for scontrol update, or NULL. */
int queue_mark(const struct move *m, struct queue_job *j, enum move_stage stage, const char *setting,
	       struct mu_err *err);
/* Notes in the copy J, or in its tasks NAME, what has become of ROW. Those then send no mail, and wait for no job. */
int queue_note_end(const struct move *m, const struct queue_job *j, const char *name, const Mu__JobRow *row,
		   struct mu_err *err);
/* Gives J its own hold and comment back. */
int queue_unmark(const struct move *m, struct queue_job *j, struct mu_err *err);

void queue_link(struct queue_job *a, struct queue_job *b);
/* Keeps J and its group where they are. The first OBSTACLE is kept, as a copy. */
void queue_block(struct queue *q, struct queue_job *j, const char *obstacle);
/* Why J stays, or NULL. */
const char *queue_obstacle(struct queue *q, struct queue_job *j);

#endif
