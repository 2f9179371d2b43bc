/* sched/fault/released/blame.h: weighs the failures and successes on nodes by node_rules.def, from feature version 6.
 *
 *     failure --> OPEN (suspect) -- the job then works elsewhere, and the node failed while others worked --> NODE
 *                   |-- it follows the job to other nodes --> JOB
 *                   |-- it meets most nodes --> SITE
 *                   '-- a similar success on the node, or ten minutes --> no record
 *
 * A passing fault of a user or of the site also lets a job fail here and then work there. So NODE needs more: a
 * similar job that started at the same moment on another node, or three such rounds in a row. */
#ifndef SCHED_FAULT_RELEASED_BLAME_H
#define SCHED_FAULT_RELEASED_BLAME_H

#include "sched/fault/released/node_record.h"

struct sch_failure {
	enum sch_evidence evidence;
	uint32_t code;		  /* of proto/value/failures.def, or 0 */
	const char *drain_reason; /* NULL: a general one */
	bool is_own;		  /* nothing points to the node, so it is the job's fault */
	bool is_own_if_stuck;	  /* the same, if the job has no other node to try */
	bool works_elsewhere;	  /* a similar job that is not older works on another node */
	bool witnessed;		  /* and started at the same moment */
	bool ends_with_job;	  /* a lasting drain ends when the node has released its ended jobs */
};

struct sch_blame {
	bool is_acquitted; /* the failure is the job's or the site's */
	bool is_own;	   /* the job's */
	bool has_evidence; /* against the node */
	bool can_move;	   /* the job could run on nodes that it has not tried */
	bool is_return;	   /* it had failed here before */
	bool others_start; /* another user's job has started here since then */
	bool has_drained;  /* the node was in service until now */
};

/* The present run of J has failed on N. Makes N suspect, drains it, or acquits it and others. */
struct sch_blame sch__blame_failure(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
				    const struct sch_failure *failure);

/* The failures of J and its array with EVIDENCE are their own, except on nodes against which there is evidence. */
void sch__blame_job(struct sch_ev *ev, const struct sch_job *j, enum sch_evidence evidence);

/* RECORD shows that N is at fault. Drains N by its rule. */
void sch__blame_node(struct sch_ev *ev, const struct sch_job *j, struct sch_node *n, Mu__NodeFailure *record);

/* What failed for RECORD on N has now worked for J on another node. */
void sch__blame_confirm(struct sch_ev *ev, const struct sch_job *j, struct sch_node *n,
			Mu__NodeFailure *record);

/* The present run of J has had SUCCESS on N, which clears N of similar failures. */
void sch__blame_clear(struct sch_ev *ev, const struct sch_job *j, struct sch_node *n,
		      enum sch_success success);

/* The same for its batch host, or with COMPLETION for all its nodes. That confirms its failures on other nodes. */
void sch__blame_success(struct sch_ev *ev, struct sch_job *j, struct sch_node *host,
			enum sch_success success);

#endif
