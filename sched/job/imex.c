/* sched/job/imex.c: see imex.h. */
#include "sched/job/imex.h"

#include "proto/config/imex.h"
#include "sched/record/gpu_record.h"
#include "sched/record/intern.h"
#include "sched/state/het_lookup.h"
#include "sched/state/room.h"

static uint32_t find_channel(const struct sch_state *st, const struct sch_job *j)
{
	const uint32_t *holds = (const void *)st->imex_holds.data;
	uint32_t channel = 1;

	for (uint32_t k = 0; k < j->het_count; k++) {
		const struct sch_job *part = sch__het_part(st, j, k);

		if (part && sch__lives(part) && part->run->imex_channel)
			return part->run->imex_channel;
	}
	while (channel < st->imex_holds.len / sizeof *holds && holds[channel])
		channel++;
	return channel;
}

void sch__imex_assign(struct sch_state *st, struct sch_job *j)
{
	uint32_t count = mu_imex_channel_count(sch__conf(st));
	bool has_gpus = false;

	for (uint32_t i = 0; count && i < j->run->alloc_count; i++)
		has_gpus = has_gpus || sch__alloc_has_gpus(&j->run->alloc[i]);
	if (!has_gpus)
		return;
	uint32_t channel = find_channel(st, j);

	if (channel >= count) {
		sch__str_set(st, &j->run->note, "no IMEX channel was free; raise imex_channel_count");
		return;
	}
	j->run->imex_channel = channel;
	sch__imex_count(st, channel, (int32_t)j->run->left_count); /* what earlier runs still hold */
}
