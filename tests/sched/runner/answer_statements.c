/* Checks the statements of muster why against the rows that squeue and sinfo show. See answers.h. */
#include <string.h>

#include "proto/value/hostlist.h"
#include "proto/value/states.h"
#include "tests/sched/runner/answers.h"

#define KIND(name) MU__OBSTACLE_KIND__OBSTACLE_##name
#define CAUSE(name) MU__IDLE_CAUSE__IDLE_##name

static size_t expand(struct story *s, const char *list, char ***ret_names)
{
	size_t count = 0;

	if (!list || mu_hostlist_expand(list, 1000, &s->arena, ret_names, &count, NULL))
		return 0;
	return count;
}

static bool has_name(char *const *names, size_t count, const char *name)
{
	for (size_t i = 0; i < count; i++)
		if (strcmp(names[i], name) == 0)
			return true;
	return false;
}

static bool is_listed(struct story *s, const char *list, const char *node)
{
	char **names = NULL;
	size_t count = expand(s, list, &names);

	return has_name(names, count, node);
}

static bool holds_node(const Mu__JobRow *job, const char *node)
{
	for (size_t i = 0; i < job->n_alloc + job->n_left; i++) {
		const Mu__AllocNode *a = i < job->n_alloc ? job->alloc[i] : job->left[i - job->n_alloc];

		if (!a->released && strcmp(a->node, node) == 0)
			return true;
	}
	return false;
}

static bool is_in_use(const struct story *s, const char *node)
{
	uint64_t id = 0;

	while (sch__job_from(s->h.st, id + 1, &id))
		if (!sch_job(s->h.st, (uint32_t)id)->is_node_test &&
		    holds_node(sch_job(s->h.st, (uint32_t)id), node))
			return true;
	return false;
}

static bool is_in_service(const Mu__NodeRow *node)
{
	uint32_t bad_flags = NODE_FLAG_DRAIN | NODE_FLAG_FAIL | NODE_FLAG_NO_RESPOND;

	return node->base_state != NODE_DOWN && !(node->flags & bad_flags);
}

/* ---- obstacles ---- */

static const char *check_job(struct story *s, const Mu__WaitJob *named)
{
	const Mu__JobRow *job = sch_job(s->h.st, named->job);
	char **nodes = NULL;

	if (!job)
		return NULL; /* It is known only from the history. */
	if (job->state != named->state || (named->user && strcmp(job->user, named->user) != 0))
		return "a job has another state or user";
	if (job->state != JOB_RUNNING)
		return NULL;
	int64_t end_usec = job->start_usec + job->suspended_usec + job->time_limit_sec * 1000000;
	bool ends_early = named->in_grace || named->reclaim_usec || job->resv_end_usec;

	if (named->until_usec && named->until_usec != end_usec && !ends_early)
		return "a job ends at another time";
	for (size_t i = expand(s, named->node_list, &nodes); i > 0; i--)
		if (!holds_node(job, nodes[i - 1]))
			return "a job does not hold a node";
	return NULL;
}

static const char *check_kind(struct story *s, const Mu__WaitRow *wait, const Mu__Obstacle *o)
{
	char **nodes = NULL;

	switch (o->kind) {
	case KIND(HOLD):
		return sch_job(s->h.st, wait->job)->priority && !o->has_component ? "it is not held" : NULL;
	case KIND(BEGIN_TIME):
		return o->until_usec <= wait->now_usec ? "its begin time has passed" : NULL;
	case KIND(LIMIT):
		if (o->has_component) /* The other components count too. */
			return NULL;
		if (o->limit->of_job) /* It may be a minimum. */
			return o->limit->wanted == o->limit->limit ? "a limit is met" : NULL;
		return o->limit->used + o->limit->wanted <= o->limit->limit ? "a limit is not reached" : NULL;
	case KIND(LICENSES):
		return o->used + o->requested <= o->allowed && !o->n_job ? "the licenses are free" : NULL;
	case KIND(ARRAY_THROTTLE):
		return o->job_count < o->allowed ? "the array's limit is not reached" : NULL;
	case KIND(NODES_DOWN):
		for (size_t i = expand(s, o->node_list, &nodes); i > 0; i--)
			if (o->resource ? !sch_node(s->h.st, nodes[i - 1])->n_gpu_drain
					: is_in_service(sch_node(s->h.st, nodes[i - 1])))
				return "a node is in service";
		return NULL;
	case KIND(RESOURCES):
		for (size_t i = expand(s, o->held_nodes, &nodes); i > 0; i--)
			if (!is_in_use(s, nodes[i - 1]))
				return "a node is not held";
		return o->job_count ? NULL : "no job holds the resources";
	case KIND(PRIORITY):
		for (size_t i = 0; i < o->n_job; i++)
			if (o->job[i]->state != JOB_PENDING || !o->job[i]->priority)
				return "a job ahead is not in the queue";
		return NULL;
	case KIND(OTHER):
		return o->queued_count || o->job_count ? NULL : "no cause is named";
	default:
		return NULL;
	}
}

const char *answer_false_obstacle(struct story *s, const Mu__WaitRow *wait, const Mu__Obstacle *o)
{
	const char *statement = check_kind(s, wait, o);

	for (size_t i = 0; i < o->n_job && !statement; i++)
		statement = check_job(s, o->job[i]);
	if (o->root && !statement)
		statement = check_job(s, o->root);
	return statement;
}

/* ---- idle nodes ---- */

static const char *check_idle_node(struct story *s, const Mu__WaitRow *wait, const Mu__IdleNodes *group,
				   const char *name)
{
	const Mu__NodeRow *node = sch_node(s->h.st, name);
	const Mu__JobRow *job = sch_job(s->h.st, wait->job);

	if (is_in_use(s, name))
		return "a node is not idle";
	switch (group->cause) {
	case CAUSE(OUT_OF_SERVICE):
		return is_in_service(node) ? "an idle node is in service" : NULL;
	case CAUSE(FEATURE):
		return has_name(node->conf->feature, node->conf->n_feature, group->name)
			   ? "an idle node has the feature"
			   : NULL;
	case CAUSE(NOT_REQUESTED):
		if (job->spec->nodes_required || is_listed(s, job->spec->nodes_excluded, name))
			return NULL;
		return "an idle node is not ruled out";
	case CAUSE(SUITABLE):
		if (!is_in_service(node))
			return "a suitable node is out of service";
		if (job->nodes_max == 1 && strstr(answer_text(s, wait), "not enough"))
			return "a suitable node is enough";
		return NULL;
	default:
		return NULL;
	}
}

/* The groups of a partition together have all of its idle nodes. */
static const char *check_idle_total(struct story *s, const Mu__WaitRow *wait, const char *partition)
{
	const Mu__PartitionConf *conf = sch__part(s->h.st, partition)->row->conf;
	uint32_t idle = 0, counted = 0;

	for (size_t i = 0; i < conf->n_node; i++) {
		const Mu__NodeRow *node = sch_node(s->h.st, conf->node[i]);

		if (node && node->base_state != NODE_FUTURE && !is_in_use(s, node->name))
			idle++;
	}
	for (size_t i = 0; i < wait->n_idle; i++)
		if (strcmp(wait->idle[i]->partition, partition) == 0)
			counted += wait->idle[i]->count;
	return idle == counted ? NULL : "the partition has another number of idle nodes";
}

const char *answer_false_statement(struct story *s, const Mu__WaitRow *wait)
{
	const char *statement = NULL;

	for (size_t i = 0; i < wait->n_obstacle && !statement; i++) {
		const Mu__Obstacle *o = wait->obstacle[i];

		statement = answer_false_obstacle(s, wait, o);
		if (!statement && o->kind == KIND(RESOURCES) && !o->has_component)
			statement = check_idle_total(s, wait, o->partition);
	}
	for (size_t i = 0; i < wait->n_idle && !statement; i++) {
		char **nodes = NULL;

		for (size_t k = expand(s, wait->idle[i]->node_list, &nodes); k > 0 && !statement; k--)
			statement = check_idle_node(s, wait, wait->idle[i], nodes[k - 1]);
	}
	return statement;
}
