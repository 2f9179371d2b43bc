/* sched/sim/whatif_lockstep.c: see whatif_lockstep.h. */
#include "sched/sim/whatif_lockstep.h"

#include "proto/config/conf.h"
#include "sched/state/power_index.h"

void whatif__leave_lockstep(struct sch_whatif *w)
{
	if (!w->lockstep)
		return;
	w->lockstep = false;
	w->b->imagined = true;
}

/* How many more entries the changed history had at the recorded position POS. */
static uint64_t offset_at(const struct sch_whatif *w, uint64_t pos)
{
	return (uintptr_t)mu_map_next_u64(&w->offsets, UINT64_MAX - pos, NULL);
}

void whatif__note_position(struct sch_whatif *w)
{
	uint64_t pos = sch_pos(w->a), offset = sch_pos(w->b) - pos;

	if (w->lockstep && offset != offset_at(w, pos))
		mu_map_put_u64(&w->offsets, UINT64_MAX - pos, (void *)(uintptr_t)offset);
}

bool whatif__shift_positions(const struct sch_whatif *w, Mu__Event *e)
{
	if (e->kind_case == MU__EVENT__KIND_NODE_REGISTERED) {
		e->node_registered->seen_pos += offset_at(w, e->node_registered->seen_pos);
		return true;
	}
	if (e->kind_case != MU__EVENT__KIND_POWER_PROGRAM_RUN)
		return false;
	e->power_program_run->after_pos += offset_at(w, e->power_program_run->after_pos);
	e->power_program_run->until_pos += offset_at(w, e->power_program_run->until_pos);
	return true;
}

static bool same_bytes(const struct mu_buf *a, const struct mu_buf *b)
{
	return a->len == b->len && (!a->len || memcmp(a->data, b->data, a->len) == 0);
}

static void describe_programs(const struct sch_state *st, struct mu_buf *out)
{
	const Mu__Config *c = sch__conf(st);

	mu_buf_printf(out, "%u %d %d %s", st->node_count, !c->prolog_slurmctld, !c->epilog_slurmctld,
		      mu_conf_RebootProgram(c));
	if (!sch__power_saves(st))
		return;
	for (size_t i = 0; i < c->n_key; i++)
		if (strstr(c->key[i]->key, "Suspend") || strstr(c->key[i]->key, "Resume"))
			mu_pb_pack(&c->key[i]->base, out);
	for (uint32_t i = 0; i < st->part_count; i++)
		mu_pb_pack(&st->part[i]->row->conf->base, out);
}

void whatif__check_programs(struct sch_whatif *w)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf real = {0}, other MU_CLEANUP(mu_buf_free) = {0};

	if (!w->lockstep || !sch_founded(w->a) || !sch_founded(w->b))
		return;
	describe_programs(w->a, &real);
	describe_programs(w->b, &other);
	if (!same_bytes(&real, &other))
		whatif__leave_lockstep(w);
}

static void pack_decision(const Mu__Event *event, bool plans, struct mu_buf *out)
{
	Mu__Decided kept = MU__DECIDED__INIT;

	if (!event)
		return;
#define KEEP(list) (kept.list = event->decided->list, kept.n_##list = event->decided->n_##list)
	KEEP(start);
	KEEP(stop);
	KEEP(lost);
	KEEP(preempt);
	KEEP(resume);
	if (plans)
		KEEP(plan);
#undef KEEP
	mu_pb_pack(&kept.base, out);
}

bool whatif__same_decision(const Mu__Event *a, const Mu__Event *b, bool plans)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf first = {0}, second MU_CLEANUP(mu_buf_free) = {0};

	pack_decision(a, plans, &first);
	pack_decision(b, plans, &second);
	return same_bytes(&first, &second);
}
