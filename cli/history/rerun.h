/* cli/history/rerun.h: muster rerun, which runs the failed tasks of an array again.
 *
 * A requeue reaches a task only for MinJobAge after its end. So the tasks are submitted as a new array, from the
 * accounting records, and the dependencies of pending jobs are moved to that array. */
#ifndef CLI_HISTORY_RERUN_H
#define CLI_HISTORY_RERUN_H

#include "cli/client/cli.h"
#include "cli/history/job_group.h"

/* An array, as its accounting records have it. */
struct array_result {
	uint32_t id, uid;
	struct job_group group;
	uint32_t last_failed; /* the job ID of the task that failed last */
	int64_t first_failure_usec, last_failure_usec;
	uint32_t throttle;
	uint32_t rerun; /* the array that has its failed tasks and was not cancelled; 0: none */
};

void array_result_done(struct array_result *array);
/* RET is zero-initialized, and needs array_result_done in any case. MU_EJOBID if the caller sees no array ID. */
int array_result_read(struct cli *c, uint32_t id, struct array_result *ret, struct mu_err *err);

struct rerun {
	uint32_t array;	  /* the new one */
	bool is_complete; /* false: a job still has the dependency that has failed, or was cancelled for it */
	struct mu_buf report; /* lines for the user; the caller frees it */
};

/* A second call submits nothing, and only moves the dependencies that are left. RET is zero-initialized. */
int rerun_failed_tasks(struct cli *c, uint32_t id, struct rerun *ret, struct mu_err *err);

int muster_rerun(struct cli *c, size_t count, char **words);

#endif
