/* What a node's fault may cost, judged by what the simulated nodes really did (tests/sched/runner/faults.h):
 * 1. A batch job does not fail for good through it, if it may run again and healthy nodes could run it.
 *    A job that fails on several nodes in a row cannot be told from a faulty job, and is only counted.
 *    So is one whose script has started and failed, since that is its result.
 * 2. No script runs twice against --no-requeue.
 * 3. A healthy node is drained for good only by its Prolog or Epilog, and every temporary drain and suspicion ends. */
#include "tests/sched/runner/faults.h"

#include <string.h>

#include "proto/value/states.h"
#include "sched/fault/run_end.h"
#include "sched/select/company.h"
#include "sched/select/need.h"
#include "sched/state/cluster.h"
#include "sched/state/topology.h"
#include "tests/site/checks/check.h"

#define SECOND INT64_C(1000000)

enum { LONGEST_REST_SEC = 32 * 60, LONGEST_SUSPICION_SEC = 26 * 3600, SLACK_SEC = 2 };

static const Mu__NodeRow *node_number(const struct story *s, uint32_t number)
{
	char name[16];

	(void)snprintf(name, sizeof name, "n%u", number);
	return sch_node(s->h.st, name);
}

static bool may_be_requeued(const struct story *s, const Mu__JobRow *job)
{
	const Mu__Config *config = sch_config(s->h.st);

	if (job->spec->has_requeue)
		return job->spec->requeue;
	return !config->has_job_requeue || config->job_requeue;
}

/* An administrator can take away the GRES of a node. */
static bool can_replace(const Mu__NodeRow *node, const Mu__NodeRow *host)
{
	return node->n_gres >= host->n_gres && node->conf->n_feature && host->conf->n_feature &&
	       strcmp(node->conf->feature[0], host->conf->feature[0]) == 0;
}

static bool is_in_partition(const struct story *s, const Mu__JobRow *job, const Mu__NodeRow *node)
{
	const struct sch_part *partition = sch__part(s->h.st, job->partition);

	return partition && mu_bits_test(&partition->nodes, sch__node(s->h.st, node->name)->rank);
}

/* Another job can keep it out of a block that has free nodes. */
static bool is_barred(const struct story *s, const Mu__JobRow *row, const struct sch_node *n)
{
	const struct sch_job *job = sch__job(s->h.st, row->id);
	const struct sch_part *partition = sch__part(s->h.st, row->partition);
	struct sch_overlay now = {.st = s->h.st, .absent = job};
	struct sch_company company;
	struct sch_need need;

	if (!job || !job->shape || !partition)
		return false;
	sch__need(s->h.st, job->shape, partition, job->who->uid, &need);
	sch__company(&need, &now, n, &company);
	return company.block_barred;
}

/* The block of N if the job must stay within one, and otherwise 0. */
static uint32_t confining_block(const struct story *s, const Mu__JobRow *job, const struct sch_node *n)
{
	const struct sch_topology *topology = sch__topology(s->h.st, sch__part(s->h.st, job->partition));
	bool fits_in_block = topology->block_size_count && job->n_alloc <= topology->block_size[0];

	return fits_in_block ? topology->leaf[n->rank] : 0;
}

/* Whether enough healthy nodes of the same kind as its batch host are in service. From feature version 7,
 * they must also be free and not reserved. */
static bool could_run_elsewhere(struct story *s, const Mu__JobRow *job)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__NodeRow *host = job->batch_host ? sch_node(s->h.st, job->batch_host) : NULL;
	size_t *by_block = mu_arena_alloc(&arena, (s->nodes + 2) * sizeof(*by_block));

	if (!host || job->spec->nodes_required || job->spec->nodes_excluded || job->spec->contiguous ||
	    job->reservation)
		return false;
	for (uint32_t number = 1; number <= s->nodes; number++) {
		const Mu__NodeRow *node = node_number(s, number);
		const struct sch_node *n = node ? sch__node(s->h.st, node->name) : NULL;
		bool is_free = n && !n->hold_count && !(node->flags & (NODE_FLAG_RES | NODE_FLAG_MAINT)) &&
			       !is_barred(s, job, n);

		if (is_free && n->usable && can_replace(node, host) && is_in_partition(s, job, node) &&
		    faults_node_until_usec(s, node->name) < job->start_usec - SLACK_SEC * SECOND &&
		    ++by_block[confining_block(s, job, n)] >= job->n_alloc)
			return true;
	}
	return false;
}

/* A job gets three launches. */
static bool has_used_its_trials(const Mu__JobRow *job, const struct job_history *history)
{
	return job->attempt >= 3 || history->failed_hosts >= 3;
}

/* The tasks of an array fail on all these nodes at once, which is the same as one job's failures in a row. */
static bool array_meets_three_faulty_nodes(struct story *s, const Mu__JobRow *job)
{
	size_t count = 0;

	for (uint32_t number = 1; job->array_job && number <= s->nodes; number++) {
		const Mu__NodeRow *node = node_number(s, number);

		if (node && is_in_partition(s, job, node) &&
		    faults_node_until_usec(s, node->name) >= job->start_usec)
			count++;
	}
	return count >= 3;
}

static void check_job(struct story *s, const Mu__JobRow *job)
{
	const struct job_history *history = s->agents ? faults_job_history(s, job->id) : NULL;
	bool launch_failed = history && history->faulted_attempt && history->faulted_attempt == job->attempt;

	/* A scrontab job always runs again, and the first component speaks for a heterogeneous one. */
	if (!job->spec->batch || job->spec->cron || job->het_offset)
		return;
	if (history && history->repeats)
		check_fail(s, "job %u has --no-requeue, but its script has run twice", job->id);
	if (job->state == JOB_COMPLETED && history && history->faulted_attempt)
		check_count(s, "jobs-completed-after-failed-launches", 1);
	/* Runs without a cause ended below feature version 5. */
	if (!job->end_cause || !(job->state == JOB_NODE_FAIL || (job->state == JOB_FAILED && launch_failed)))
		return;
	if (!may_be_requeued(s, job) && !(launch_failed && history->before_script))
		check_count(s, "faults-without-requeue", 1);
	else if (job->state == JOB_FAILED && history->before_script && !could_run_elsewhere(s, job))
		check_count(s, "faults-without-another-node", 1);
	else if (job->state == JOB_FAILED && history->before_script &&
		 (has_used_its_trials(job, history) || array_meets_three_faulty_nodes(s, job)))
		check_count(s, "faults-on-several-nodes-in-a-row", 1);
	else if (job->state == JOB_FAILED && history->in_step)
		check_count(s, "faults-that-look-like-a-missing-file", 1);
	else if (job->state == JOB_FAILED && !history->before_script)
		check_count(s, "faults-that-fail-a-script", 1);
	else
		check_fail(s, "job %u may run again, but fails for good through a node's fault", job->id);
}

static void check_drain(struct story *s, const Mu__NodeRow *node)
{
	bool is_new = node->flags & NODE_FLAG_DRAIN && node->auto_drain_usec == sch_now_usec(s->h.st);
	bool is_healthy = faults_node_until_usec(s, node->name) < node->auto_drain_usec - SLACK_SEC * SECOND;

	if (!is_new || !node->has_auto_drain_uid)
		return;
	if (is_healthy && !node->resting && !faults_node_refused_usec(s, node->name))
		check_fail(s, "node %s is healthy, but is drained for good", node->name);
	if (node->resting)
		check_count(s, is_healthy ? "temporary-drains-of-healthy-nodes" : "temporary-drains", 1);
}

static void after(struct story *s, void *self, const struct check_entry *entry)
{
	const Mu__Event *event = entry->event;
	const Mu__NodeRow *node = event->kind_case == MU__EVENT__KIND_ATTEMPT_ENDED
				      ? sch_node(s->h.st, event->attempt_ended->node)
				      : NULL;

	if (node && s->agents)
		check_drain(s, node);
	for (size_t i = 0; i < s->h.changes.count; i++) {
		const struct sch_key *key = &s->h.changes.v[i].key;
		const Mu__JobRow *job =
		    key->kind == SCH_ROW_JOB ? sch_job(s->h.st, mu_get_be32(key->bytes)) : NULL;

		if (job)
			check_job(s, job);
	}
}

static void at_rest(struct story *s, void *self)
{
	int64_t *due_usec = self;

	if (s->h.now_usec < *due_usec)
		return;
	*due_usec = s->h.now_usec + 600 * SECOND;
	for (uint32_t number = 1; number <= s->nodes; number++) {
		const Mu__NodeRow *node = node_number(s, number);

		if (!node)
			continue;
		if (node->resting &&
		    s->h.now_usec - node->auto_drain_usec > (LONGEST_REST_SEC + SLACK_SEC) * SECOND)
			check_fail(s, "node %s stays drained after its rest", node->name);
		int64_t healthy_since_usec = faults_node_until_usec(s, node->name);

		if (node->suspect_until_usec && node->failure_usec <= healthy_since_usec &&
		    healthy_since_usec && node->failure_usec &&
		    s->h.now_usec - healthy_since_usec > LONGEST_SUSPICION_SEC * SECOND)
			check_fail(s, "node %s stays suspect", node->name);
	}
}

const struct check faults_check = {.state_bytes = sizeof(int64_t), .after = after, .at_rest = at_rest};
