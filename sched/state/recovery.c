/* sched/state/recovery.c: see recovery.h. */
#include "sched/state/recovery.h"

#include "sched/record/intern.h"
#include "sched/state/digest.h"
#include "sched/state/het_lookup.h"

static void note(struct sch_state *st, struct sch_job *j, const Mu__RunFault *fault)
{
	for (uint32_t k = 0; k < sch__het_size(j) && sch__since(st, SCH_LEVEL_RESUME); k++) {
		struct sch_job *part = sch__het_part(st, j, k);

		if (!part || !(sch__lives(part) || part->state == JOB_COMPLETING))
			continue;
		if (part->run->recovery.fault && !sch__fault_is(part, MU__FAULT_KIND__FAULT_HANG))
			continue;
		sch__fault_forget(&part->run->recovery);
		part->run->recovery.fault = sch__copy_message(&fault->base);
		sch__touch(st, &part->rec);
	}
}

static Mu__RunFault fault_of(Mu__FaultKind kind, const char *node, const char *detail)
{
	Mu__RunFault fault = MU__RUN_FAULT__INIT;

	SCH_SET(&fault, kind, kind);
	fault.node = (char *)node;
	fault.detail = (char *)detail;
	return fault;
}

void sch__fault_note(struct sch_state *st, struct sch_job *j, Mu__FaultKind kind, const char *node,
		     const char *detail)
{
	Mu__RunFault fault = fault_of(kind, node, detail);

	note(st, j, &fault);
}

void sch__fault_note_gpu(struct sch_state *st, struct sch_job *j, const char *node, uint32_t gpu,
			 const char *detail)
{
	Mu__RunFault fault = fault_of(MU__FAULT_KIND__FAULT_GPU, node, detail);

	fault.has_gpu = true;
	fault.gpu = gpu;
	note(st, j, &fault);
}

void sch__resume_set_phase(struct sch_state *st, struct sch_job *j, Mu__ResumePhase phase,
			   int64_t keep_until_usec)
{
	if (j->run->recovery.phase == phase && j->run->recovery.keep_until_usec == keep_until_usec)
		return;
	j->run->recovery.phase = phase;
	sch__recovery_keep_until(st, j, keep_until_usec);
	sch__touch(st, &j->rec);
	sch__wake(st);
}

struct sch_job *sch__keeper_next(const struct sch_state *st, const struct sch_job *after)
{
	uint8_t key[12];

	if (!after)
		return mu_map_seek(&st->keepers, NULL, 0, 0, NULL, NULL);
	sch__pair_key(key, after->run->recovery.keep_until_usec, after->id);
	return mu_map_seek(&st->keepers, key, sizeof key, 1, NULL, NULL);
}

bool sch__alloc_has_failed(const struct sch_job *j, const struct sch_alloc *a)
{
	return a->lost || a->killed_tasks || sch__same(a->name->text, sch__text(j->run->failed_node));
}

void sch__kept_nodes(const struct sch_state *st, const struct sch_job *j, struct mu_bits *nodes)
{
	/* A job on a single node resumes only if that node is bad. */
	if (!j->run || !j->run->recovery.keep_until_usec || (j->run->alloc_count == 1 && !j->het_count))
		return;
	for (uint32_t i = 0; i < j->run->alloc_count; i++) {
		const struct sch_alloc *a = &j->run->alloc[i];
		const struct sch_node *n = sch__node(st, a->name->text);

		if (n && n->usable && !sch__alloc_has_failed(j, a))
			mu_bits_set(nodes, n->rank);
	}
}
