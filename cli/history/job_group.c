/* cli/history/job_group.c: see job_group.h. */
#include "cli/history/job_group.h"

#include "cli/client/query.h"
#include "cli/format/array.h"
#include "proto/schema/pb.h"
#include "proto/value/service.h"
#include "proto/value/states.h"

void job_group_done(struct job_group *group)
{
	mu_bits_free(&group->failed_tasks);
}

bool job_has_failed(const Mu__JobRow *job)
{
	return mu_job_state_ended(job->state) && job->state != JOB_COMPLETED && job->state != JOB_CANCELLED;
}

static void add_one(void *arg, const Mu__JobRow *job)
{
	struct job_group *group = arg;

	if (job->state == JOB_PENDING) {
		group->pending++;
		if (!job->priority)
			group->held++;
	} else if (job->state == JOB_COMPLETED) {
		group->completed++;
	} else if (job->state == JOB_CANCELLED) {
		group->cancelled++;
	} else if (job_has_failed(job)) {
		group->failed++;
		if (job->array_job)
			mu_bits_set(&group->failed_tasks, job->array_task);
	} else {
		group->running++;
		if (mu_replica_is_ready(job))
			group->ready++;
	}
}

void job_group_add(struct job_group *group, const Mu__JobRow *job)
{
	cli_job_each(job, add_one, group);
}

uint64_t job_group_size(const struct job_group *group)
{
	return group->pending + group->running + group->completed + group->failed + group->cancelled;
}

struct reader {
	void (*take)(void *arg, const Mu__JobRow *task);
	void *arg;
	bool is_malformed;
};

static void take_record(void *arg, struct mu_view row)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct reader *reader = arg;
	const Mu__HistRow *record =
	    (const Mu__HistRow *)mu_pb_unpack(&mu__hist_row__descriptor, row.data, row.len, &arena);

	if (!record)
		reader->is_malformed = true;
	else if (record->job && record->job->array_job)
		reader->take(reader->arg, record->job);
}

int job_group_read_tasks(struct cli *c, const uint32_t *arrays, size_t count,
			 void (*take)(void *arg, const Mu__JobRow *task), void *arg, struct mu_err *err)
{
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_ACCT);
	struct reader reader = {.take = take, .arg = arg};

	if (!count)
		return 0;
	query.job = (uint32_t *)arrays;
	query.n_job = count;
	query.has_slim = query.slim = true;
	int code = cli_query(c, &query, take_record, &reader, err);

	if (!code && reader.is_malformed)
		return mu_fail(err, MU_EPROTO, "Malformed row in the controller's reply");
	return code;
}
