/* sched/policy/priority.c: the number that orders the queue; 0 is held. PriorityType=priority/basic: first in, first
 * out by counting down from a fixed top with the job's id, so that a job released from hold stands where it
 * stood. priority/multifactor adds up factors (factor.c). */
#include "sched/policy/factor.h"
#include "sched/policy/priority.h"
#include "sched/record/intern.h"
#include "sched/state/digest.h"
#include "sched/state/het_lookup.h"
#include "sched/state/queue.h"
#include "sched/state/service.h"
#include "sched/record/state.h"
#include "sched/state/cluster.h"
#include "sched/state/work.h"

#define PRIORITY_TOP 4294901760u
enum { RESETS_PER_EVENT = 5000 };

static int64_t computed(const struct sch_state *st, const struct sch_job *j, const Mu__JobSpec *spec)
{
	struct sch_factors f;
	const struct sch_job *aged = sch__age_giver(st, j);
	uint32_t id = aged->id_offset + sch__job_kin(aged); /* Tasks came with their array. */
	if (!st->accounts.policy.multifactor)
		return (id < PRIORITY_TOP ? (int64_t)PRIORITY_TOP - id : 1) + spec->site_factor - spec->nice;
	sch__factors(st, j, sch__first_part(st, j), spec, &f);
	return f.priority;
}

static uint32_t bounded(int64_t p)
{
	return p < 1 ? 1 : p > UINT32_MAX - 2 ? UINT32_MAX - 2 : (uint32_t)p;
}

uint32_t sch__priority_plain(const struct sch_state *st, const struct sch_job *j, const Mu__JobSpec *spec)
{
	return bounded(computed(st, j, spec));
}

uint32_t sch__priority(const struct sch_state *st, struct sch_job *j, const Mu__JobSpec *spec, bool operator)
{
	j->priority_fixed = false;
	if (spec->hold || (spec->has_priority && spec->priority == 0))
		return 0;
	if (spec->has_priority && operator&& spec->priority<UINT32_MAX - 1) {
		j->priority_fixed = true;
		return spec->priority;
	}
	int64_t p = computed(st, j, spec);
	if (spec->has_priority && spec->priority > 0 && spec->priority < p + spec->nice) {
		p = (int64_t)spec->priority - spec->nice; /* Anyone may lower his own. */
		j->priority_fixed = true;
	}
	return bounded(p);
}

static bool follows_method(const struct sch_job *j)
{
	return j->state == JOB_PENDING && j->priority && !j->priority_fixed && j->priority != SCH_PRIORITY_FIRST;
}

static void reset(struct sch_state *st, struct sch_job *j)
{
	if (!follows_method(j))
		return;
	mu_arena_reset(&st->scratch->read);
	sch__queue_out(st, j);
	j->priority = sch__priority_plain(st, j, sch__spec_open(j->spec, &st->scratch->read));
	sch__queue_in(st, j);
	sch__touch(st, &j->rec);
	sch__work_spend(st, sch__job_cost(j));
}

/* A simulation has no other work to keep up with, and does all jobs at once. */
static bool resets_at_once(const struct sch_state *st)
{
	return st->imagined || st->tries_policy;
}

/* In a simulation, and below SCH_LEVEL_SLICES. */
static void reset_after(struct sch_state *st, uint64_t id)
{
	uint32_t left = resets_at_once(st) ? UINT32_MAX : RESETS_PER_EVENT;
	if (sch__priorities_mixed(st))
		st->cluster->priority_cursor = 0;
	for (struct sch_job *j; (j = sch__job_from(st, id + 1, &id));) {
		if (!follows_method(j))
			continue;
		reset(st, j);
		if (--left == 0) {
			st->cluster->priority_cursor = j->id;
			st->cluster->priority_usec = 0;
			return;
		}
	}
}

bool sch__priorities_reset_slice(struct sch_ev *ev, Mu__WorkRow *row)
{
	sch__pass_restart(ev->st);
	return sch__work_each_job(ev->st, row, reset);
}

void sch__priorities_reset(struct sch_state *st)
{
	Mu__WorkRow row = sch__work_of_cluster(MU__WORK_KIND__WORK_RESET_PRIORITIES);
	SCH_SET(&row, left, (uint32_t)st->jobs.count);
	if (!sch__since(st, SCH_LEVEL_SLICES) || resets_at_once(st))
		reset_after(st, 0);
	else if (st->jobs.count)
		sch__work_add(st, &row);
}

void sch__priorities_reset_more(struct sch_state *st)
{
	if (sch__priorities_mixed(st))
		reset_after(st, st->cluster->priority_cursor);
}
