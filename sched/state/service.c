/* sched/state/service.c: see service.h. */
#include "sched/state/service.h"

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
