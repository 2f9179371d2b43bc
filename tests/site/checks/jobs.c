/* What users are promised. An acknowledged job stays in the state until it has ended, and while it is
 * pending it has a reason or an expected start. It is COMPLETING only as long as a node has an outage.
 * An acknowledged cancellation takes effect. */
#include "proto/value/states.h"
#include "sched/apply/evolve_resv.h"
#include "tests/sched/runner/agents.h"
#include "tests/site/checks/check.h"

struct jobs {
	struct mu_map unfinished;  /* IDs of jobs that have not ended; the values mean nothing */
	struct mu_map unexplained; /* likewise, of pending jobs without a reason or an expected start */
	struct mu_map completing;  /* likewise, of jobs that only wait for reports */
	struct mu_map cancelled;   /* likewise, of jobs and arrays that were cancelled since the last rest */
};

static void set_member(struct mu_map *set, uint32_t id, bool member)
{
	if (member)
		mu_map_put_u64(set, id, set);
	else
		mu_map_del_u64(set, id);
}

/* A request that names several jobs is acknowledged if it fits one. It is binding for those that its author
 * may cancel. A component of a heterogeneous job has rules of its own. */
static void note_cancellation(struct story *s, struct jobs *jobs, const Mu__Event *event)
{
	const Mu__JobSignal *request = event->job_signal;

	if (request->signal || request->has_step || request->flags)
		return;
	for (size_t i = 0; i < request->n_job; i++) {
		const Mu__JobRow *job = sch_array_job(s->h.st, request->job[i]);

		if (!job)
			job = sch_job(s->h.st, request->job[i]);
		if (!job || job->het_offset || job->spec->cron)
			continue;
		if (event->author->operator_ || event->author->uid == job->uid)
			set_member(&jobs->cancelled, request->job[i], true);
	}
}

static void note_job_row(struct story *s, struct jobs *jobs, uint32_t id)
{
	const Mu__JobRow *job = sch_job(s->h.st, id);
	bool was_unfinished = mu_map_get_u64(&jobs->unfinished, id) != NULL;
	char name[64];

	if (!job) {
		if (was_unfinished)
			check_fail(s, "job %u has left the state before it ended", id);
		return;
	}
	bool ended = mu_job_state_ended(job->state);
	bool explained = job->reason || job->plan_start_usec || job->het_offset;
	bool lacks_node = job->errands && !job->errand_node; /* No node is up to run its EpilogSlurmctld. */

	set_member(&jobs->completing, id, job->state == JOB_COMPLETING && !lacks_node && !job->verdict_usec);
	set_member(&jobs->unfinished, id, !ended);
	set_member(&jobs->unexplained, id, job->state == JOB_PENDING && !explained);
	if (ended && was_unfinished) {
		snprintf(name, sizeof name, "ended %s", mu_job_state_long(job->state));
		check_count(s, name, 1);
	}
}

static void after(struct story *s, void *self, const struct check_entry *entry)
{
	const Mu__Event *event = entry->event;
	bool acknowledged = !s->h.verdict.code && !s->h.verdict.repeated;
	struct jobs *jobs = self;

	for (size_t i = 0; i < s->h.changes.count; i++)
		if (s->h.changes.v[i].key.kind == SCH_ROW_JOB)
			note_job_row(s, jobs, mu_get_be32(s->h.changes.v[i].key.bytes));
	if (!acknowledged)
		return;
	if (event->kind_case == MU__EVENT__KIND_SUBMITTED && !sch_job(s->h.st, s->h.verdict.job))
		check_fail(s, "job %u is acknowledged but not in the state", s->h.verdict.job);
	if (event->kind_case == MU__EVENT__KIND_JOB_SIGNAL)
		note_cancellation(s, jobs, event);
	if (event->kind_case == MU__EVENT__KIND_JOB_REQUEUE) /* It may bring back a cancelled job. */
		mu_map_clear(&jobs->cancelled);
}

static void check_cancelled(struct story *s, uint32_t id)
{
	const Mu__JobRow *job = sch_job(s->h.st, id);
	struct sch_array_counts array;

	if (sch_array_counts(s->h.st, id, &array) && array.waiting)
		check_fail(s, "array %u was cancelled, but %u tasks are pending", id, array.waiting);
	if (!job)
		return;
	bool ending =
	    job->state == JOB_COMPLETING && !job->requeue_after; /* A silent node may delay its end. */

	if (!ending && !mu_job_state_ended(job->state))
		check_fail(s, "job %u was cancelled, but is %s", id, mu_job_state_long(job->state));
	check_count(s, "cancellations-verified", 1);
}

/* A requeued heterogeneous job joins the queue, and gets a reason, only when all its components have left their nodes. */
static bool awaits_component(struct story *s, uint32_t id)
{
	const Mu__JobRow *other;

	for (uint32_t next = id + 1; (other = sch_job(s->h.st, next)) && other->het_job == id; next++)
		if (other->state == JOB_COMPLETING)
			return true;
	return false;
}

static void at_rest(struct story *s, void *self)
{
	struct jobs *jobs = self;
	uint64_t id;

	if (mu_map_next_u64(&jobs->completing, 0, &id) && !agents_have_outage(s))
		check_fail(s, "job %u stays COMPLETING although every node follows its orders", (uint32_t)id);
	for (id = 0; mu_map_next_u64(&jobs->cancelled, id, &id); id++)
		check_cancelled(s, (uint32_t)id);
	mu_map_clear(&jobs->cancelled);
	/* The scheduler waits for a reservation that is about to move, and the tick for that is due at once. */
	if (sch__resv_replace_due(s->h.st))
		return;
	for (id = 0; mu_map_next_u64(&jobs->unexplained, id, &id); id++)
		if (!awaits_component(s, (uint32_t)id))
			check_fail(s, "job %u is pending without a reason or an expected start",
				   (uint32_t)id);
}

static void close_jobs(void *self)
{
	struct jobs *jobs = self;

	mu_map_clear(&jobs->unfinished);
	mu_map_clear(&jobs->unexplained);
	mu_map_clear(&jobs->completing);
	mu_map_clear(&jobs->cancelled);
}

const struct check jobs_check = {
    .state_bytes = sizeof(struct jobs), .after = after, .at_rest = at_rest, .close = close_jobs};
