/* cli/scontrol/job_outcome.h: reports the outcome of a request about jobs, in Slurm's words.
 *
 * The controllers answer once for each ID, and one task that accepts a request makes it good for its array. Slurm
 * reports the tasks that did not. Those follow from the tasks' states, so the rows are read before the request. */
#ifndef CLI_SCONTROL_JOB_OUTCOME_H
#define CLI_SCONTROL_JOB_OUTCOME_H

#include "cli/scontrol/scontrol.h"
#include "proto/base/map.h"

/* JOB_ACTION_HOLD also stands for uhold and release. */
enum job_action {
	JOB_ACTION_UPDATE,
	JOB_ACTION_HOLD,
	JOB_ACTION_SUSPEND,
	JOB_ACTION_RESUME,
	JOB_ACTION_REQUEUE,
	JOB_ACTION_TOP,
};

struct job_outcome {
	struct scontrol *scontrol;
	enum job_action action;
	void **rows; /* Mu__JobRow, in the command's arena */
	size_t count;
	bool has_rows; /* ROWS are all the jobs that the IDs name */
	size_t verdicts_used;
	const struct mu_map *task_verdicts; /* Mu__JobVerdict by the ID of a record; may be NULL */
};

/* Reads the jobs that IDS name. If that fails, or they are very many, reports have only the controllers' answers. */
struct job_outcome job_outcome_prepare(struct scontrol *s, enum job_action action,
				       const struct cli_job_id *ids, size_t count);

/* The array tasks that ID names whose states allow the action, although it has not been done: the result CODE was
 * the refusal of another task's state, or is 0 and they are still suspended in rows that were read after a resume.
 * Returns their number; *RET_TASKS is in the command's arena. */
size_t job_outcome_unexplained(const struct job_outcome *outcome, const struct cli_job_id *id, int code,
			       Mu__ArrayTasks ***ret_tasks);

/* The nodes that the job had before the request; 0 if that is not known. */
uint32_t job_outcome_nodes_before(const struct job_outcome *outcome, const struct cli_job_id *id);

/* Prints what went wrong for ID, for which the controllers answered CODE and TEXT (may be NULL). Returns the exit
 * code. */
int job_outcome_report(const struct job_outcome *outcome, const struct cli_job_id *id, int code,
		       const char *text);

/* The same for an update of an array, if REPLY has verdicts on its records. */
int job_outcome_report_tasks(const struct job_outcome *outcome, const struct cli_job_id *id,
			     const Mu__Reply *reply);

/* The same for a request with several names, of which REPLY lists those that were refused. Call it for each name in
 * the request's order. NUMBER is the job that stood for ID there. */
int job_outcome_report_next(struct job_outcome *outcome, const struct cli_job_id *id, uint32_t number,
			    const Mu__Reply *reply);

#endif
