/* sched/job/node_test.c: see node_test.h. */
#include "sched/job/node_test.h"

#include "proto/base/min_max.h"
#include "sched/fault/end_record.h"
#include "sched/job/errand.h"
#include "sched/job/evolve_attempt.h"
#include "sched/job/evolve_job.h"
#include "sched/needs/resolved.h"
#include "sched/record/intern.h"
#include "sched/state/digest.h"
#include "sched/state/job_ids.h"
#include "sched/state/power_index.h"
#include "sched/state/queue.h"

bool sch__test_has_room(const struct sch_state *st)
{
	struct mu_err ignored = {0};

	return !sch__job_ids_check(st, 1, &ignored) && !sch__jobs_full(st, 1);
}

static struct sch_alloc whole_node(struct sch_state *st, struct sch_node *n)
{
	uint64_t system_mib = MU_MIN(n->row->conf->mem_spec_limit_mib, n->row->real_memory_mib);
	struct sch_alloc a = {.name = sch__str(st, n->row->name),
			      .node = n,
			      .tasks = 1,
			      .mem_mib = n->row->real_memory_mib - system_mib};

	for (uint32_t cpu = 0; cpu < n->row->cpus; cpu++)
		if (!mu_bits_test(&n->spec, cpu))
			mu_bits_set(&a.cpu, cpu);
	a.cpus = mu_bits_count(&a.cpu);
	return a;
}

uint32_t sch__test_start(struct sch_ev *ev, Mu__Submitted *submitted, struct sch_part *part,
			 struct sch_node *const *nodes, uint32_t count)
{
	struct sch_state *st = ev->st;
	Mu__Author root = MU__AUTHOR__INIT;
	/* No limit of a partition, QOS or account applies, so the request is not resolved. */
	struct sch_want want = {.part = {part},
				.part_count = 1,
				.time_limit_sec = submitted->spec->time_limit_sec,
				.nodes_min = count,
				.nodes_max = count,
				.ntasks = count,
				.cpus_total = count,
				.cpus_per_task = 1,
				.row_cpus_per_task = 1,
				.exclusive = submitted->spec->exclusive,
				.by_partition = true,
				.qos = "normal",
				.tasks = 1,
				.is_node_test = true};
	struct sch_alloc *alloc = sch__alloc(st, count * sizeof *alloc);

	root.user = root.group = (char *)"root";
	sch__mem_asked(submitted->spec, &want.mem_kind, &want.mem_mib);
	(void)sch__job_ids_seek(st, 1);
	struct sch_job *test = sch__job_create_for(ev, &root, submitted, &want);
	uint32_t id = test->id;

	for (uint32_t i = 0; i < count; i++)
		alloc[i] = whole_node(st, nodes[i]);
	sch__job_start(ev, test, part, NULL, alloc, count, false, want.time_limit_sec, ev->now);
	sch__jobs_make_room(ev);
	return id;
}

static void end(struct sch_ev *ev, struct sch_job *test, enum sch_end_cause cause, const char *why)
{
	if (!test || !test->is_node_test || !sch__lives(test))
		return;
	sch__str_set(ev->st, &test->run->note, why);
	sch__job_ending(ev, test, cause);
	sch__job_settle(ev, test);
}

void sch__test_cancel(struct sch_ev *ev, struct sch_job *test, const char *why)
{
	end(ev, test, SCH_END_CANCELLED, why);
}

void sch__tests_yield(struct sch_ev *ev, const struct sch_job *job, const struct sch_alloc *alloc,
		      uint32_t count)
{
	for (uint32_t i = 0; i < count; i++)
		if (alloc[i].node->test.job)
			end(ev, alloc[i].node->test.job, SCH_END_PREEMPT_CANCEL,
			    mu_arena_printf(ev->arena, "yielded to job %u", job->id));
}

/* A copy, because the holds of N change while they are dealt with. */
static struct sch_hold *copy_holds(struct sch_ev *ev, const struct sch_node *n)
{
	return mu_arena_dup(ev->arena, n->hold, n->hold_count * sizeof *n->hold);
}

void sch__test_released(struct sch_ev *ev, struct sch_node *n)
{
	if (n->row->flags & NODE_FLAG_DRAIN && n->row->auto_drain_cause == MU__DRAIN_CAUSE__DRAIN_EPILOG) {
		sch__test_stuck(ev, n);
		return;
	}
	uint32_t count = n->hold_count;
	const struct sch_hold *hold = copy_holds(ev, n);

	for (uint32_t i = 0; i < count; i++)
		if (sch__hold_is_booting(&hold[i]))
			sch__errand_booted(ev, hold[i].job);
}

void sch__test_stuck(struct sch_ev *ev, struct sch_node *n)
{
	uint32_t count = n->hold_count;
	const struct sch_hold *hold = copy_holds(ev, n);

	for (uint32_t i = 0; i < count; i++) {
		struct sch_job *job = hold[i].job;

		if (!sch__hold_is_booting(&hold[i]) || !sch__lives(job))
			continue;
		sch__job_ending(ev, job,
				sch__job_is_batch(ev->st, job) ? SCH_END_NOT_RECEIVED : SCH_END_NODE_LOST);
		sch__job_settle_all(ev, job);
	}
}
