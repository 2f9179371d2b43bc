/* sched/job/shrink.c: a job that runs gives nodes back. What it had there stays held until the node says that
 * nothing of it is left; the job goes on with the others. Its first node stays: the batch script and the step
 * manager are there. Only if that node fails under a job without a script does the next one take over.
 * What it asked for does not change: a run that begins anew has its first size again. */

#include <assert.h>

#include "proto/base/min_max.h"
#include "proto/schema/pb.h"
#include "proto/value/hostlist.h"
#include "sched/fault/end_record.h"
#include "sched/job/evolve_attempt.h"
#include "sched/job/evolve_job.h"
#include "sched/job/hang.h"
#include "sched/job/shrink.h"
#include "sched/state/digest.h"
#include "sched/record/intern.h"
#include "sched/state/queue.h"
#include "sched/state/recovery.h"
#include "sched/state/room.h"
#include "sched/state/rows_job.h"

static int place_of(const struct sch_job *j, const char *name)
{
	for (uint32_t i = 0; i < j->run->alloc_count; i++)
		if (strcmp(j->run->alloc[i].name->text, name) == 0)
			return (int)i;
	return -1;
}

static int keep_named(struct sch_ev *ev, const struct sch_job *j, const char *nodes, bool *keep,
		      struct mu_err *err)
{
	char **names;
	size_t count;
	if (mu_hostlist_expand(nodes, SCH_NODES_MAX, ev->arena, &names, &count, NULL))
		return sch__refuse(err, MU_ENODENAME);
	MU_CLEANUP(mu_map_clear) struct mu_map by_name = {0};
	for (uint32_t i = 0; i < j->run->alloc_count; i++)
		mu_map_put_str(&by_name, j->run->alloc[i].name->text, &j->run->alloc[i]);
	for (size_t i = 0; i < count; i++) {
		const struct sch_alloc *a = mu_map_get_str(&by_name, names[i]);
		if (!a)
			return mu_fail(
			    err, MU_ENODECONFIG,
			    "Requested node configuration is not available: %s is no node of job %u, "
			    "and a job that runs gets no more nodes",
			    names[i], j->id);
		keep[a - j->run->alloc] = true;
	}
	return keep[0]
		   ? 0
		   : mu_fail(err, MU_ENODECONFIG,
			     "Requested node configuration is not available: job %u keeps its first node, %s",
			     j->id, j->run->alloc[0].name->text);
}

int sch__shrink_check(struct sch_ev *ev, const struct sch_job *j, uint32_t count, const char *nodes,
		      bool **ret_keep, struct mu_err *err)
{
	bool names_only_count = !nodes && j->state != JOB_COMPLETING && sch__since(ev->st, SCH_LEVEL_UPDATE_CHECKS);
	if (names_only_count && count > j->run->alloc_count)
		return sch__refuse(err, MU_ENOTSUPPORTED);
	bool is_configuring = j->errands & SCH_ERRANDS_BEFORE && sch__since(ev->st, SCH_LEVEL_RUNNING_UPDATES);
	if (names_only_count && count == j->run->alloc_count && (j->state == JOB_SUSPENDED || is_configuring))
		return 0; /* Nothing changes. */
	if (j->state != JOB_RUNNING)
		return sch__refuse(err, j->state == JOB_SUSPENDED ? MU_ESUSPENDED : MU_EALREADYDONE);
	if (j->errands & SCH_ERRANDS_BEFORE)
		return mu_fail(err, MU_EDISABLED, "%s: job %u is still being configured",
			       mu_strerror(MU_EDISABLED), j->id);
	if (j->het_first)
		return mu_fail(err, MU_EDISABLED,
			       "Requested operation is presently disabled: components of a heterogeneous job "
			       "keep their nodes");
	bool *keep = mu_arena_alloc(ev->arena, (j->run->alloc_count + 1) * sizeof(keep[0]));
	int rc = nodes ? keep_named(ev, j, nodes, keep, err) : 0;
	uint32_t kept = 0;
	for (uint32_t i = 0; i < j->run->alloc_count && !rc; i++) {
		keep[i] = nodes ? keep[i] : i < count;
		kept += keep[i];
	}
	if (!rc && count && kept != count)
		rc = mu_fail(err, MU_ENODECOUNT, "%s: job %u has %u nodes, and a job that runs gets no more",
			     mu_strerror(MU_ENODECOUNT), j->id, kept);
	if (!rc)
		*ret_keep = keep;
	return rc;
}

static void leave(struct sch_state *st, struct sch_job *j, struct sch_alloc *a)
{
	struct sch_run *run = j->run;
	if (a->released) {
		sch__alloc_clear(st, a);
		return;
	}
	assert(!a->lost); /* It would have ended. */
	run->open--;
	sch__hold_leave(st, j, a, true);
	run->left = sch__grow(st, run->left, run->left_count * sizeof(run->left[0]),
			      (run->left_count + 1) * sizeof(run->left[0]));
	run->left[run->left_count++] = *a;
}

void sch__shrink(struct sch_ev *ev, struct sch_job *j, const bool *keep)
{
	struct sch_state *st = ev->st;
	struct sch_run *run = j->run;
	uint32_t kept = 0, old = run->alloc_count;
	for (uint32_t i = 0; i < old; i++)
		kept += keep[i];
	if (kept == old)
		return;
	sch__interim_save(ev, &j->rec);
	unsigned known_hangs = sch__hang_kinds(st, j);
	sch__due_clear(st, j); /* It was counted with all that it had. */
	sch__job_count(st, j, -1);
	struct sch_alloc *alloc = sch__alloc(st, kept * sizeof(alloc[0]));
	j->cpus_total = kept = 0;
	uint32_t tasks = 0;
	for (uint32_t i = 0; i < old; i++) {
		if (!keep[i]) {
			leave(st, j, &run->alloc[i]);
			continue;
		}
		alloc[kept++] = run->alloc[i];
		j->cpus_total += run->alloc[i].cpus - run->alloc[i].idle_cpus;
		tasks += run->alloc[i].tasks;
	}
	sch__free(st, run->alloc, old * sizeof(run->alloc[0]));
	run->alloc = alloc;
	run->alloc_count = kept;
	sch__holds_renumber(j);
	j->ntasks = j->shape->grows ? tasks : j->ntasks;
	/* A job that chooses to go on without a bad node has got over that fault. */
	if (ev->event->kind_case == MU__EVENT__KIND_JOB_UPDATE && run->recovery.fault && run->recovery.fault->node &&
	    place_of(j, run->recovery.fault->node) < 0)
		sch__fault_forget(&run->recovery);
	run->resizes++;
	run->resize_usec = ev->now;
	if (sch__since(st, SCH_LEVEL_RESIZE_SUSPENDED))
		run->resize_suspended_usec = run->suspended_usec;
	sch__run_name_nodes(ev, run);
	sch__job_count(st, j, 1);
	sch__due_set(st, j);
	sch__touch(st, &j->rec);
	sch__wake(st);
	/* The nodes that it gave back may have been the last busy ones. */
	struct sch_job *hanging = sch__hang_respond(ev, j, known_hangs);

	if (hanging)
		sch__job_ending(ev, hanging, SCH_END_HANG);
}

/* The first numbered step of J's run from the ID FROM on, or NULL. */
static const struct sch_step *step_from(const struct sch_state *st, const struct sch_job *j, uint32_t from)
{
	uint8_t key[12];

	sch__step_key(key, j->id, j->attempt, from);
	const struct sch_step *s = mu_map_seek(&st->steps, key, sizeof key, 0, NULL, NULL);

	return s && s->job == j->id && s->attempt == j->attempt && !mu_step_name(s->step) ? s : NULL;
}

uint32_t sch__shrink_next_step(const struct sch_state *st, const struct sch_job *j)
{
	uint32_t next = 0;

	if (!j->run->resizes || sch__job_is_batch(st, j))
		return 0;
	for (uint32_t stride = UINT32_C(1) << 31; stride; stride /= 2)
		if (step_from(st, j, next + stride - 1))
			next += stride;
	return next;
}

/* The failed first node cannot report the steps that ran on it. srun reports the others. */
static void close_steps_on(struct sch_ev *ev, struct sch_job *j, const char *node)
{
	uint32_t next = 0;

	for (const struct sch_step *s; (s = step_from(ev->st, j, next));) {
		MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
		Mu__StepRow *row = s->ended ? NULL : (Mu__StepRow *)mu_pb_unpack(&mu__step_row__descriptor, s->bytes, s->len, &arena);
		char **names;
		size_t count = 0, i = 0;

		next = s->step + 1;
		if (!row || !row->node_list || mu_hostlist_expand(row->node_list, SCH_NODES_MAX, &arena, &names, &count, NULL))
			continue;
		while (i < count && strcmp(names[i], node) != 0)
			i++;
		if (i == count)
			continue;
		SCH_SET(row, state, JOB_NODE_FAIL);
		SCH_SET(row, end_usec, MU_MAX(ev->now, row->start_usec));
		sch__step_put(ev->st, j, j->attempt, row);
	}
}

static bool survives_first_node(const struct sch_state *st, const struct sch_job *j)
{
	return !sch__job_is_batch(st, j) && j->run->alloc_count > 1 && !j->run->alloc[1].released &&
	       sch__since(st, SCH_LEVEL_ALLOCATION_SURVIVES);
}

bool sch__shrink_failed(struct sch_ev *ev, struct sch_job *j, const struct sch_alloc *a)
{
	struct mu_err why = {0};
	bool *keep;
	if (j->errands & SCH_ERRANDS_BEFORE) /* A job that is still being configured cannot shrink. */
		return false;
	if (sch__is_left(j, a) || (a == j->run->alloc && !survives_first_node(ev->st, j)) ||
	    !sch__spec_open(j->spec, ev->arena)->no_kill || j->state != JOB_RUNNING ||
	    sch__shrink_check(ev, j, j->run->alloc_count, NULL, &keep, &why))
		return false;
	keep[a - j->run->alloc] = false;
	if (a == j->run->alloc)
		close_steps_on(ev, j, a->name->text);
	sch__str_set(ev->st, &j->run->note,
		     mu_arena_printf(ev->arena, "goes on without node %s, which failed", a->name->text));
	if (sch__since(ev->st, SCH_LEVEL_STEP_ENDS)) /* The other nodes tell the job's commands. */
		sch__str_set(ev->st, &j->run->failed_node, a->name->text);
	sch__shrink(ev, j, keep);
	return true;
}

void sch__shrink_forget_failure(struct sch_state *st, struct sch_job *j)
{
	const char *node = sch__text(j->run->failed_node);

	if (node && j->run->resizes && sch__since(st, SCH_LEVEL_STEP_ENDS) && place_of(j, node) < 0)
		sch__str_drop(st, &j->run->failed_node);
}
