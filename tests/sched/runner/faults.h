/* How simulated nodes and users fail launches, and a record of what really happened, for the check "faults". */
#ifndef TESTS_SCHED_RUNNER_FAULTS_H
#define TESTS_SCHED_RUNNER_FAULTS_H

#include "tests/sched/runner/failure_words.h"

struct job_history {
	uint32_t started_attempt; /* the last run whose script started */
	uint32_t repeats;	  /* starts of a script that had started before, both with --no-requeue */
	uint32_t faulted_attempt; /* the last run that a faulty node made fail */
	bool before_script;	  /* its batch host did, so the script did not start */
	bool in_step;		  /* or it kept a task of a step from starting */
	bool forbade_requeue;	  /* at the last start */
	uint32_t reported_attempt;
	uint32_t failed_hosts; /* launches that failed on another batch host than the one before */
	const char *failed_host;
	uint32_t struck_attempt;     /* the last run that any fault made fail */
	const char *failure;	     /* that fault */
	uint32_t unlaunched_attempt; /* the last run that some node could not launch */
	bool may_be_held;	     /* a Prolog has failed for it */
};

struct faults {
	struct mu_map nodes, users; /* name -> its last fault */
	struct mu_map jobs;	    /* ID -> struct job_history */
	struct mu_map refusals;	    /* node -> when its Prolog or Epilog last failed */
	bool launches_fail;
};

/* NODE fails with FAILURE until UNTIL_USEC. That is a name of failures.def, PORT, EPILOG, SCRIPT, or NULL for none. */
void faults_break_node(struct story *s, const char *node, const char *failure, int64_t until_usec);
/* The same for the jobs of USER on every node, or with NULL for all jobs. TASK_FILE: their last task cannot start. */
void faults_break_user(struct story *s, const char *user, const char *failure, int64_t until_usec);

/* NODE takes up ORDER. True if the run fails at once, and then REPORT has the cause and the status. */
bool faults_launch(struct story *s, const char *node, const Mu__AttemptOrder *order,
		   Mu__AttemptEnded *report);
/* NODE ends ORDER. Adds a failed Epilog to REPORT. */
void faults_epilog(struct story *s, const char *node, const Mu__AttemptOrder *order,
		   Mu__AttemptEnded *report);
/* True once for each running script, from the first failure of the story on: its start is evidence. */
bool faults_want_start_report(struct story *s, const Mu__AttemptOrder *order);

const struct job_history *faults_job_history(struct story *s, uint32_t job); /* may be NULL */
/* When the last fault of NODE ends or ended, or 0. */
int64_t faults_node_until_usec(struct story *s, const char *node);
int64_t faults_node_refused_usec(struct story *s, const char *node); /* 0: never */
bool faults_any_user_is_faulty(struct story *s);		     /* or the whole site */
void faults_close(struct faults *all);

#endif
