/* sched/state/node_test.c: see node_test.h. */
#include "sched/state/node_test.h"

#include "proto/schema/message_new.h"
#include "proto/value/repair.h"
#include "sched/gres/gpu_index.h"
#include "sched/record/intern.h"
#include "sched/state/cluster.h"
#include "sched/state/digest.h"

enum { EXIT_NOT_EXECUTABLE = 126, EXIT_NOT_FOUND = 127 }; /* env(1) */

static Mu__NodeRepair__Cause result_of(const struct sch_job *test)
{
	int32_t code = test->run->exit_code;

	if (test->run->recovery.unlaunched || test->launch_failures ||
	    test->reason == REASON_JobLaunchFailure)
		return MU_CAUSE(UNRUNNABLE);
	switch (test->end_state) {
	case JOB_COMPLETED:
		return MU_CAUSE(PASSED);
	case JOB_FAILED:
		return code == EXIT_NOT_EXECUTABLE || code == EXIT_NOT_FOUND ? MU_CAUSE(UNRUNNABLE)
									     : MU_CAUSE(FAILED);
	case JOB_TIMEOUT:
	case JOB_OUT_OF_MEMORY:
		return MU_CAUSE(FAILED);
	default:
		return MU_CAUSE(INTERRUPTED);
	}
}

static const char *describe_end(const struct sch_job *test, Mu__NodeRepair__Cause result,
				struct mu_arena *arena)
{
	const struct sch_run *run = test->run;

	if (result == MU_CAUSE(PASSED))
		return "passed";
	if (result == MU_CAUSE(INTERRUPTED))
		return "was interrupted";
	if (result == MU_CAUSE(UNRUNNABLE) && run->end_detail)
		return mu_arena_printf(arena, "could not run: %s", run->end_detail->text);
	if (result == MU_CAUSE(UNRUNNABLE))
		return "could not run: MusterNodeTest or a command in it is missing or not executable";
	if (test->end_state == JOB_TIMEOUT)
		return "did not end within MusterNodeTimeout";
	if (test->end_state == JOB_OUT_OF_MEMORY)
		return "ran out of memory";
	if (run->exit_signal)
		return mu_arena_printf(arena, "was ended by signal %d", run->exit_signal);
	return mu_arena_printf(arena, "failed with exit code %d", run->exit_code);
}

void sch__test_store_result(struct sch_ev *ev, const struct sch_job *test)
{
	struct sch_node *n = test->run->alloc[0].node;
	Mu__NodeRepair *record = n ? n->row->repair : NULL;

	if (!record || record->job != test->id || record->result)
		return;
	Mu__NodeRepair__Cause result = result_of(test);
	const char *comment = sch__spec_open(test->spec, ev->arena)->admin_comment;
	char *text =
	    mu_arena_printf(ev->arena, "test job %u %s", test->id, describe_end(test, result, ev->arena));

	if (comment && *comment)
		text = mu_arena_printf(ev->arena, "%s (%s)", text, comment);
	SCH_SET(record, result, result);
	SCH_SET(record, serial, record->serial + 1);
	sch__replace(&record->detail, text);
	if (result == MU_CAUSE(FAILED) &&
	    !record->reason) /* No job may start before the leader's next review. */
		sch__replace(&record->reason, text);
	sch__touch(ev->st, &n->rec);
	sch__node_index(ev->st, n);
}

uint32_t sch__test_gpu_count(const struct sch_node *n)
{
	uint32_t count = n->gpus;

	for (uint64_t entries = n->gpu_entries; entries; entries &= entries - 1)
		count -= sch__drained_of_entry(n, (size_t)__builtin_ctzll(entries));
	return count;
}

void sch__test_add_gpus(const struct sch_node *n, Mu__AllocNode *row, struct mu_arena *arena)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits drained = {0};

	sch__add_drained_gpus(n, &drained);
	row->gres = mu_arena_alloc(arena, (n->row->n_gres + 1) * sizeof(Mu__GresGot *));
	row->n_gres = 0;
	for (uint64_t entries = n->gpu_entries; entries; entries &= entries - 1) {
		const Mu__GresHave *have = n->row->gres[__builtin_ctzll(entries)];
		Mu__GresGot *got = mu_message_new(&mu__gres_got__descriptor, arena);

		got->name = have->name;
		got->type = have->type;
		got->index = mu_arena_alloc(arena, (have->count + 1) * sizeof *got->index);
		for (uint32_t gpu = have->first_index; gpu < have->first_index + have->count; gpu++)
			if (!mu_bits_test(&drained, gpu))
				got->index[got->n_index++] = gpu;
		SCH_SET(got, count, got->n_index);
		if (got->n_index)
			row->gres[row->n_gres++] = got;
	}
}
