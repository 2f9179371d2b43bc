/* cli/history/job_group.h: counts the tasks of an array, or the replicas of a service, by what has become of them. */
#ifndef CLI_HISTORY_JOB_GROUP_H
#define CLI_HISTORY_JOB_GROUP_H

#include "cli/client/cli.h"
#include "proto/base/bits.h"
#include "proto/schema/rows.pb-c.h"

/* Zero-initialized. Each job is in one of the first five counts. */
struct job_group {
	uint64_t pending, running, completed, failed, cancelled;
	uint64_t held;		     /* of the pending ones */
	uint64_t ready;		     /* of the running ones: replicas that serve */
	struct mu_bits failed_tasks; /* their indexes */
};

void job_group_done(struct job_group *group);

/* Whether JOB has ended, and was neither completed nor cancelled. */
bool job_has_failed(const Mu__JobRow *job);
/* JOB may stand for several tasks. A suspended or completing job counts as running. */
void job_group_add(struct job_group *group, const Mu__JobRow *job);
uint64_t job_group_size(const struct job_group *group);

/* Calls TAKE with the latest record of every task of the COUNT arrays. A record lasts only for that call. */
int job_group_read_tasks(struct cli *c, const uint32_t *arrays, size_t count,
			 void (*take)(void *arg, const Mu__JobRow *task), void *arg, struct mu_err *err);

#endif
