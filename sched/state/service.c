/* sched/state/service.c: see service.h. */
#include "sched/state/service.h"

#include "proto/value/service.h"
#include "proto/value/units.h"
#include "sched/record/intern.h"
#include "sched/record/job_rare.h"

void sch__service_set(struct sch_state *st, struct sch_job *j, const Mu__ServiceState *service,
		      const Mu__Replica *replica)
{
	if (service)
		sch__rare_own(st, j)->service = sch__copy_message(&service->base);
	else if (replica)
		sch__rare_own(st, j)->replica = sch__copy_message(&replica->base);
}

void sch__service_index(struct sch_state *st, const struct sch_job *j, int sign)
{
	const Mu__Replica *replica = sch__rare(j)->replica;

	if ((!replica && !sch__rare(j)->service) || mu_job_state_ended(j->state))
		return;
	uint64_t key = replica ? sch__service_key(replica->service, j->id) : sch__service_key(j->id, 0);

	if (sign > 0)
		mu_map_put_u64(&st->services, key, (struct sch_job *)j);
	else
		mu_map_del_u64(&st->services, key);
}

struct sch_job *sch__service(const struct sch_state *st, uint32_t id)
{
	return mu_map_get_u64(&st->services, sch__service_key(id, 0));
}

struct sch_job *sch__service_named(const struct sch_state *st, uint32_t uid, const char *word)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	uint64_t key = 0;
	int64_t id = 0;
	struct sch_job *j = NULL;

	if (!mu_number_parse("", word, 1, UINT32_MAX, &id, NULL))
		j = sch__service(st, (uint32_t)id);
	if (j && j->who->uid == uid)
		return j;
	while ((j = mu_map_next_u64(&st->services, key, &key))) {
		if (sch__rare(j)->service && j->who->uid == uid &&
		    sch__same(sch__spec_open(j->spec, &arena)->name, word))
			return j;
		key = sch__service_key((uint32_t)(key >> 32), UINT32_MAX);
		if (++key == 0)
			break;
	}
	return NULL;
}

struct sch_job *sch__replica_next(const struct sch_state *st, uint32_t service, const struct sch_job *after)
{
	uint64_t key = sch__service_key(service, after ? after->id : 0);
	struct sch_job *next = mu_map_next_u64(&st->services, key + 1, &key);

	return next && key >> 32 == service ? next : NULL;
}

const struct sch_job *sch__age_giver(const struct sch_state *st, const struct sch_job *j)
{
	const struct sch_job *service =
	    sch__rare(j)->replica ? sch__service(st, j->rare->replica->service) : NULL;

	if (!service || !service->rare->service->condition_usec)
		return j;
	Mu__ServiceCondition condition = service->rare->service->condition;

	return condition == MU_CONDITION(DEGRADED) || condition == MU_CONDITION(DOWN) ? service : j;
}

bool sch__replica_runs(const struct sch_job *j)
{
	return j->state == JOB_RUNNING && !j->run->preempt_end_usec && !j->run->stopped;
}

bool sch__replica_is_listed(const struct sch_job *j)
{
	return sch__rare(j)->replica && mu_replica_is_listed(j->rare->replica) && sch__replica_runs(j);
}

bool sch__replica_relies_on(const struct sch_job *j, const struct sch_node *n)
{
	const Mu__Replica *replica = sch__rare(j)->replica;

	if (!replica || !replica->ready_usec || replica->lapse || replica->withdrawn_usec)
		return false;
	/* An agent of 0.7.0 announces a port only once, so its replicas would never return to the list. */
	if (n->row->version && strncmp(n->row->version, "0.7.", strlen("0.7.")) == 0)
		return false;
	return sch__replica_runs(j) && sch__same(replica->node, n->row->name);
}

void sch__sibling_nodes(const struct sch_state *st, uint32_t id, struct mu_bits *nodes)
{
	const struct sch_job *j = sch__job(st, id), *other = NULL;
	const Mu__Replica *replica = j ? sch__rare(j)->replica : NULL;

	while (replica && (other = sch__replica_next(st, replica->service, other))) {
		if (!sch__replica_runs(other) || other->rare->replica->withdrawn_usec)
			continue;
		for (uint32_t i = 0; i < other->run->alloc_count; i++)
			if (other->run->alloc[i].node)
				mu_bits_set(nodes, other->run->alloc[i].node->rank);
	}
}

void sch__service_failed_nodes(const struct sch_state *st, const struct sch_job *service,
			       struct mu_bits *nodes)
{
	for (size_t i = 0; service && i < service->rare->service->n_failed_node; i++) {
		const struct sch_node *n = sch__node(st, service->rare->service->failed_node[i]);

		if (n)
			mu_bits_set(nodes, n->rank);
	}
	for (const struct sch_job *j = NULL; service && (j = sch__replica_next(st, service->id, j));) {
		const Mu__Replica *replica = j->rare->replica;
		const struct sch_node *n =
		    replica->lapse == MU_LAPSE(SILENT) ? sch__node(st, replica->node) : NULL;

		if (n)
			mu_bits_set(nodes, n->rank);
	}
}
