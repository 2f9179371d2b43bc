/* sched/trace/facts.c: see facts.h. */
#include "sched/trace/facts.h"

#include "sched/explain/describe.h"
#include "sched/state/plan.h"

/* For each cause: so many groups have all details, and up to so many have a name. */
enum { DETAILED_GROUPS = 5, NAMED_GROUPS = 16 };
enum { JOBS_NAMED = 6 };

struct sch_fact_group {
	struct sch_fact_group *next;
	struct sch_fact key;
	struct mu_bits nodes;
	Mu__TraceJob *job[JOBS_NAMED];
	uint32_t jobs_named, job_count;
};

bool sch__facts_may_name(const struct sch_facts *facts, const struct sch_job *job)
{
	const struct sch_trace_request *request = facts->request;

	return !request->may_see || request->may_see(request->arg, job->who->uid, sch__text(job->account));
}

Mu__TraceJob *sch__trace_job(const struct sch_job *job, struct mu_arena *arena)
{
	const Mu__WaitJob *described = sch__describe_job(job, arena);
	Mu__TraceJob row = MU__TRACE_JOB__INIT;

	SCH_SET(&row, job, job->id);
	row.id = described->id ? described->id : mu_arena_printf(arena, "%u", job->id);
	row.user = described->user;
	return mu_arena_dup(arena, &row, sizeof row);
}

static bool same_details(const struct sch_fact *a, const struct sch_fact *b)
{
	return a->value == b->value && a->time_usec == b->time_usec && a->for_job == b->for_job &&
	       sch__same(a->name, b->name) && sch__same(a->detail, b->detail);
}

/* NULL if the group would be new, and the cause has MOST already. */
static struct sch_fact_group *find_or_add(struct sch_facts *facts, struct sch_fact fact, uint32_t most)
{
	struct sch_fact_group **link = &facts->groups;
	uint32_t count = 0;

	for (; *link; link = &(*link)->next) {
		if ((*link)->key.cause != fact.cause)
			continue;
		if (same_details(&(*link)->key, &fact))
			return *link;
		count++;
	}
	if (count >= most)
		return NULL;
	fact.name = fact.name ? mu_arena_strdup(facts->arena, fact.name) : NULL;
	fact.detail = fact.detail ? mu_arena_strdup(facts->arena, fact.detail) : NULL;
	*link = mu_arena_dup(facts->arena, &(struct sch_fact_group){.key = fact}, sizeof(**link));
	facts->count++;
	return *link;
}

static struct sch_fact_group *group_of(struct sch_facts *facts, struct sch_fact fact)
{
	struct sch_fact_group *group = find_or_add(facts, fact, DETAILED_GROUPS);

	if (!group)
		group = find_or_add(facts, (struct sch_fact){.cause = fact.cause, .name = fact.name},
				    NAMED_GROUPS);
	return group ? group : find_or_add(facts, (struct sch_fact){.cause = fact.cause}, UINT32_MAX);
}

static void add_job(struct sch_facts *facts, struct sch_fact_group *group, const struct sch_job *job)
{
	group->job_count++;
	if (group->jobs_named < JOBS_NAMED)
		group->job[group->jobs_named++] = sch__trace_job(job, facts->arena);
}

void sch__fact(struct sch_facts *facts, struct sch_fact fact)
{
	group_of(facts, fact);
}

void sch__node_fact(struct sch_facts *facts, const struct sch_node *node, struct sch_fact fact)
{
	if (fact.for_job && !sch__facts_may_name(facts, fact.for_job))
		fact = (struct sch_fact){.cause = fact.cause};
	struct sch_fact_group *group = group_of(facts, fact);
	uint32_t words = facts->st->node_count / 64 + 1;

	if (!group->nodes.word)
		group->nodes =
		    (struct mu_bits){mu_arena_alloc(facts->arena, words * sizeof(uint64_t)), words};
	mu_bits_set(&group->nodes, node->rank);
	if (group->key.for_job && !group->job_count)
		add_job(facts, group, group->key.for_job);
}

void sch__job_fact(struct sch_facts *facts, const struct sch_job *job, struct sch_fact fact,
		   enum mu_trace_cause if_private)
{
	const Mu__JobRow *asked = facts->request->job;

	if (!sch__facts_may_name(facts, job)) {
		group_of(facts, (struct sch_fact){.cause = if_private})->job_count++;
	} else if (asked && asked->id == job->id) { /* It gets a group of its own. */
		fact.for_job = job;
		add_job(facts, find_or_add(facts, fact, UINT32_MAX), job);
	} else {
		add_job(facts, group_of(facts, fact), job);
	}
}

void sch__facts_write(const struct sch_facts *facts, Mu__TracedAction *action)
{
	action->fact = mu_arena_alloc(facts->arena, (facts->count + 1) * sizeof(void *));
	for (struct sch_fact_group *group = facts->groups; group; group = group->next) {
		Mu__TraceFact row = MU__TRACE_FACT__INIT;

		SCH_SET(&row, cause, group->key.cause);
		row.job = group->job;
		row.n_job = group->jobs_named;
		SCH_SET(&row, job_count, group->job_count);
		row.node_list = sch__describe_nodes(facts->st, &group->nodes, facts->arena);
		SCH_SET(&row, node_count, mu_bits_count(&group->nodes));
		row.name = (char *)group->key.name;
		row.detail = (char *)group->key.detail;
		row.value = group->key.value;
		row.chosen_value = group->key.chosen_value;
		row.has_value = row.has_chosen_value = row.value || row.chosen_value;
		if (!sch__is_open_ended(facts->st, group->key.time_usec))
			SCH_SET(&row, time_usec, group->key.time_usec);
		action->fact[action->n_fact++] = mu_arena_dup(facts->arena, &row, sizeof row);
	}
}
