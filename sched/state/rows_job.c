/* sched/state/rows_job.c: one job's record to its row and back. The record keeps shared parts as references; the
 * row is complete. A packed row is id, then the spec's own bytes, then the rest: field order, without
 * unpacking the spec. */

#include <assert.h>
#include <stdlib.h>

#include "sched/gres/gpu_index.h"
#include "sched/state/account_quota.h"
#include "sched/state/array.h"
#include "sched/record/gpu_record.h"
#include "sched/record/signals.h"
#include "sched/state/depend_index.h"
#include "sched/record/intern.h"
#include "sched/record/job_rare.h"
#include "sched/state/plan.h"
#include "sched/gres/gpu_shares.h"
#include "sched/record/recovery_row.h"
#include "sched/state/room.h"
#include "sched/state/rows_job.h"
#include "sched/needs/shape.h"
#include "proto/base/varint.h"
#include "sched/state/service.h"

/* The keys of a row's first two fields: a varint, and bytes with a length. */
enum { ID_KEY = 1 << 3, SPEC_KEY = 2 << 3 | 2 };

static Mu__GresGot *got_row(const struct sch_got *g, struct mu_arena *arena)
{
	Mu__GresGot *row = mu_arena_alloc(arena, sizeof(*row));
	mu__gres_got__init(row);
	row->name = (char *)sch__text(g->name);
	row->type = (char *)sch__text(g->type);
	SCH_SET(row, count, g->count);
	row->n_index = mu_bits_count(&g->index);
	row->index = mu_arena_alloc(arena, (row->n_index + 1) * sizeof(row->index[0]));
	size_t n = 0;
	for (uint32_t u = mu_bits_next(&g->index, 0); u != UINT32_MAX; u = mu_bits_next(&g->index, u + 1))
		row->index[n++] = u;
	if (g->share_count)
		row->share = mu_arena_alloc(arena, g->share_count * sizeof(row->share[0]));
	for (uint32_t i = 0; i < g->share_count; i++)
		sch__share_append(row->share, &row->n_share, g->share[i], arena);
	return row;
}

Mu__AllocNode *sch__alloc_row(const struct sch_alloc *a, struct mu_arena *arena)
{
	Mu__AllocNode *row = mu_arena_alloc(arena, sizeof(*row));
	mu__alloc_node__init(row);
	row->node = a->name->text;
	row->cpu_list = sch__index_list(&a->cpu, arena);
	SCH_SET(row, cpus, a->cpus);
	SCH_SET(row, idle_cpus, a->idle_cpus);
	SCH_SET(row, mem_mib, a->mem_mib);
	SCH_SET(row, tasks, a->tasks);
	SCH_SET(row, released, a->released);
	SCH_SET(row, lost, a->lost);
	SCH_SET(row, ready, a->ready);
	SCH_SET(row, confirmed, a->confirmed);
	SCH_SET(row, killed_tasks, a->killed_tasks);
	SCH_SET(row, waived, a->waived);
	SCH_SET(row, overlaps, a->overlaps);
	SCH_SET(row, progress_usec, a->progress_usec);
	SCH_SET(row, pause_end_usec, a->pause_end_usec);
	SCH_SET(row, idle_gpu_sec, a->idle_gpu_sec);
	SCH_SET(row, imex_channel, a->imex_channel);
	SCH_SET(row, parked, a->parked);
	SCH_SET(row, attempt, a->attempt);
	row->share = (char *)a->share;
	row->n_gres = a->got_count;
	row->gres = mu_arena_alloc(arena, (a->got_count + 1) * sizeof(row->gres[0]));
	for (uint32_t i = 0; i < a->got_count; i++)
		row->gres[i] = got_row(&a->got[i], arena);
	return row;
}

static void run_row(const struct sch_run *run, Mu__JobRow *row, struct mu_arena *arena)
{
	row->n_alloc = run->alloc_count;
	row->alloc = mu_arena_alloc(arena, (run->alloc_count + 1) * sizeof(row->alloc[0]));
	for (uint32_t i = 0; i < run->alloc_count; i++) {
		row->alloc[i] = sch__alloc_row(&run->alloc[i], arena);
		SCH_SET(row->alloc[i], attempt, 0);
	}
	row->n_left = run->left_count;
	row->left = mu_arena_alloc(arena, (run->left_count + 1) * sizeof(row->left[0]));
	for (uint32_t i = 0; i < run->left_count; i++)
		row->left[i] = sch__alloc_row(&run->left[i], arena);
	row->node_list = (char *)sch__text(run->node_list);
	row->batch_host = (char *)sch__text(run->batch_host);
	row->end_detail = (char *)sch__text(run->end_detail);
	row->system_comment = (char *)sch__text(run->note);
	SCH_SET(row, node_count, run->alloc_count);
	SCH_SET(row, exit_code, run->exit_code);
	SCH_SET(row, exit_signal, run->exit_signal);
	SCH_SET(row, derived_code, run->derived_code);
	SCH_SET(row, derived_signal, run->derived_signal);
	SCH_SET(row, backfilled, run->backfilled);
	SCH_SET(row, preferred, run->preferred);
	SCH_SET(row, above_quota, run->above_quota);
	row->homes = run->homes;
	SCH_SET(row, pending_signal, run->pending_signal);
	SCH_SET(row, signal_seq, run->signal_seq);
	SCH_SET(row, signal_flags, run->signal_flags);
	SCH_SET(row, signal_pos, run->signal_pos);
	SCH_SET(row, signal_step, run->signal_step);
	SCH_SET(row, signal_has_step, run->signal_has_step);
	SCH_SET(row, signal_uid, run->signal_uid);
	row->earlier_signal = run->earlier_signal;
	row->n_earlier_signal = run->earlier_signal_count;
	SCH_SET(row, stopped, run->stopped);
	SCH_SET(row, span_usec, run->span_usec);
	SCH_SET(row, kill_usec, run->kill_usec);
	SCH_SET(row, preempt_usec, run->preempt_usec);
	SCH_SET(row, suspend_usec, run->suspend_usec);
	SCH_SET(row, suspended_usec, run->suspended_usec);
	SCH_SET(row, preempt_eligible_usec, run->preempt_eligible_usec);
	SCH_SET(row, preempt_end_usec, run->preempt_end_usec);
	SCH_SET(row, preempted_by, run->preempted_by);
	SCH_SET(row, preempt_how, run->preempt_how);
	row->reclaimed_for = (char *)sch__text(run->reclaim.account);
	SCH_SET(row, reclaim_by, run->reclaim.by);
	SCH_SET(row, reclaim_usec, run->reclaim.due_usec);
	SCH_SET(row, reclaim_grace_sec, run->reclaim.grace_sec);
	SCH_SET(row, reclaim_for_amount, run->reclaim.for_amount);
	SCH_SET(row, reclaim_beyond_borrowed, run->reclaim.beyond_borrowed);
	SCH_SET(row, resizes, run->resizes);
	SCH_SET(row, system_requeues, run->system_requeues);
	SCH_SET(row, quick_requeues, run->quick_requeues);
	SCH_SET(row, lost_run_usec, run->lost_run_usec);
	SCH_SET(row, requeue_cause, run->requeue_cause);
	SCH_SET(row, end_cause, run->end_cause);
	row->failed_node = (char *)sch__text(run->failed_node);
	sch__recovery_row(&run->recovery, row);
	row->gpu_usage = run->gpu_usage;
	row->n_gpu_usage = run->gpu_usage_count;
	SCH_SET(row, imex_channel, run->imex_channel);
	SCH_SET(row, checkpoint_sec, run->checkpoint_sec);
	row->idle_gpus = run->idle_gpus.base.descriptor ? (Mu__IdleGpus *)&run->idle_gpus : NULL;
	SCH_SET(row, resize_usec, run->resize_usec);
	SCH_SET(row, resize_suspended_usec, run->resize_suspended_usec);
	SCH_SET(row, start_late_usec, run->start_late_usec);
	SCH_SET(row, start_moved_usec, run->start_moved_usec);
	SCH_SET(row, start_pos, run->start_pos);
	SCH_SET(row, resv_end_usec, run->resv_end_usec);
	SCH_SET(row, billing, run->billing);
	SCH_SET(row, run_whole_nodes, run->whole_nodes);
	SCH_SET(row, run_never_frozen, run->never_frozen);
	SCH_SET(row, run_mem_gpu_mib, run->mem_gpu_mib);
	SCH_SET(row, usage_factor_milli, run->usage_factor_milli);
	row->part_qos = (char *)sch__text(run->part_qos);
	SCH_SET(row, licenses_changed, run->licenses_changed);
	row->licenses_at_start = (char *)sch__text(run->licenses_at_start);
	SCH_SET(row, finished_late, run->finished_late);
	if (run->interrupted.start_usec) {
		Mu__InterruptedRun *was = row->interrupted = mu_arena_alloc(arena, sizeof(*was));
		mu__interrupted_run__init(was);
		SCH_SET(was, start_usec, run->interrupted.start_usec);
		SCH_SET(was, eligible_usec, run->interrupted.eligible_usec);
		SCH_SET(was, time_limit_sec, run->interrupted.time_limit_sec);
		was->partition = (char *)sch__text(run->interrupted.partition);
		was->reservation = (char *)sch__text(run->interrupted.reservation);
	}
}

static void plain_row(const struct sch_job *j, Mu__JobRow *row)
{
	SCH_SET(row, uid, j->who->uid);
	SCH_SET(row, gid, j->who->gid);
	row->user = (char *)sch__text(j->who->user);
	row->group = (char *)sch__text(j->who->group);
	row->n_groups = j->who->group_count;
	row->groups = j->who->groups;
	SCH_SET(row, state, j->state);
	SCH_SET(row, reason, j->reason);
	SCH_SET(row, reason_of, j->reason_of);
	row->reason_detail = (char *)sch__text(j->reason_detail);
	SCH_SET(row, priority, j->priority);
	SCH_SET(row, held_by_admin, j->held_by_admin);
	SCH_SET(row, attempt, j->attempt);
	SCH_SET(row, restarts, j->restarts);
	row->partition = (char *)sch__text(j->partition);
	row->account = (char *)sch__text(j->account);
	row->qos = (char *)sch__text(j->qos);
	SCH_SET(row, time_limit_sec, j->time_limit_sec);
	SCH_SET(row, nodes_min, j->nodes_min);
	SCH_SET(row, nodes_max, j->nodes_max);
	SCH_SET(row, nodes_estimate, j->nodes_estimate);
	SCH_SET(row, ntasks, j->ntasks);
	SCH_SET(row, cpus_per_task, j->cpus_per_task);
	SCH_SET(row, cpus_total, j->cpus_total);
	SCH_SET(row, mem_node_mib, j->mem_node_mib);
	SCH_SET(row, mem_cpu_mib, j->mem_cpu_mib);
	SCH_SET(row, submit_usec, j->submit_usec);
	SCH_SET(row, eligible_usec, j->eligible_usec);
	SCH_SET(row, accrue_usec, j->accrue_usec);
	SCH_SET(row, start_usec, j->start_usec);
	SCH_SET(row, end_usec, j->end_usec);
	SCH_SET(row, last_sched_usec, j->last_sched_usec);
	SCH_SET(row, plan_start_usec, j->plan_start_usec);
	SCH_SET(row, plan_claim, j->plan_claim);
	SCH_SET(row, special_exit, j->special_exit);
	row->has_is_node_test = row->is_node_test = j->is_node_test;
	SCH_SET(row, errands, j->errands);
	row->errand_node = (char *)sch__text(sch__rare(j)->errand_node);
	row->depend_state = sch__rare(j)->depend;
	SCH_SET(row, depend_due_usec, sch__rare(j)->depend_due_usec);
	row->plan_nodes = (char *)sch__text(sch__rare(j)->plan_nodes);
	row->plan_detail = sch__rare(j)->plan_detail;
	row->service = sch__rare(j)->service;
	row->replica = sch__rare(j)->replica;
	row->plan_tasks = sch__rare(j)->plan_tasks;
	row->n_plan_tasks = sch__rare(j)->plan_task_count;
	row->plan_gpus = sch__rare(j)->plan_gpus;
	row->n_plan_gpus = sch__rare(j)->plan_gpu_count;
	row->plan_gpu_set = sch__rare(j)->plan_gpu_set;
	row->n_plan_gpu_set = sch__rare(j)->plan_gpu_set_count;
	SCH_SET(row, cancelled_by, j->cancelled_by);
	SCH_SET(row, has_canceller, j->has_canceller);
	SCH_SET(row, end_state, j->end_state);
	SCH_SET(row, submit_pos, j->submit_pos);
	SCH_SET(row, changed_pos, sch__rare(j)->changed_pos);
	SCH_SET(row, id_cycle, j->id_cycle);
	SCH_SET(row, id_offset, j->id_offset);
	SCH_SET(row, run_base, j->run_base);
	SCH_SET(row, id_pos, j->id_pos);
	SCH_SET(row, end_pos, j->end_pos);
	SCH_SET(row, requeue_after, j->requeue_after);
	SCH_SET(row, hold_after, j->hold_after);
	row->has_held_after_restore = row->held_after_restore = j->held_after_restore;
	row->has_was_restored = row->was_restored = j->was_restored;
	SCH_SET(row, launch_failures, j->launch_failures);
	SCH_SET(row, het_job, j->het_first);
	SCH_SET(row, het_offset, j->het_offset);
	SCH_SET(row, het_count, j->het_count);
	SCH_SET(row, assoc, j->assoc);
	row->reservation = (char *)sch__text(sch__rare(j)->resv);
	SCH_SET(row, priority_fixed, j->priority_fixed);
	SCH_SET(row, limit_granted, j->limit_granted);
	row->has_job_key = j->job_key_len > 0;
	row->job_key.data = (uint8_t *)j->job_key;
	row->job_key.len = j->job_key_len;
}

void sch__spec_set_secrets(Mu__JobSpec *spec, const Mu__JobSpec *from)
{
	spec->has_env_hash = from->has_env_hash;
	spec->env_hash = from->env_hash;
	spec->n_argv = from->n_argv;
	spec->argv = from->argv;
	spec->export = from->export;
	spec->submit_line = from->submit_line;
}

/* Readers do not mask what is packed, so it has no secrets. Those of the job's own spec apply. */
static void next_run_row(const struct sch_job *next, Mu__JobRow *row, struct mu_arena *arena)
{
	static const Mu__JobSpec none = MU__JOB_SPEC__INIT;
	Mu__JobRow own = MU__JOB_ROW__INIT;

	plain_row(next, &own);
	own.spec = sch__spec_open(next->spec, arena);
	sch__spec_set_secrets(own.spec, &none);
	row->has_next_run = true;
	row->next_run.data = mu_arena_alloc(arena, mu__job_row__get_packed_size(&own));
	row->next_run.len = mu__job_row__pack(&own, row->next_run.data);
}

static void fill(const struct sch_job *j, Mu__JobRow *row, struct mu_arena *arena)
{
	mu__job_row__init(row);
	plain_row(j, row);
	sch__job_array_row(j, row, arena);
	if (j->run)
		run_row(j->run, row, arena);
	if (j->run && j->run->next)
		next_run_row(j->run->next, row, arena);
}

static void put_varint(struct mu_buf *out, uint64_t v)
{
	uint8_t bytes[MU_VARINT_MAX_BYTES];
	mu_buf_add(out, bytes, mu_varint_write(bytes, v));
}

void sch__job_pack(const struct sch_job *j, struct mu_buf *out)
{
	struct mu_arena arena = {0};
	Mu__JobRow row;
	fill(j, &row, &arena);
	sch__depend_row_as_stored(j, &row, &arena);
	put_varint(out, ID_KEY);
	put_varint(out, j->id);
	put_varint(out, SPEC_KEY);
	put_varint(out, j->spec->len);
	mu_buf_add(out, j->spec->bytes, j->spec->len);
	mu_pb_pack(&row.base, out);
	mu_arena_free(&arena);
}

Mu__JobRow *sch__job_row(const struct sch_job *j, struct mu_arena *arena)
{
	Mu__JobRow *row = mu_arena_alloc(arena, sizeof(*row));
	fill(j, row, arena);
	SCH_SET(row, id, j->id);
	row->spec = sch__spec_open(j->spec, arena);
	return row;
}

void sch__alloc_clear(struct sch_state *st, struct sch_alloc *a)
{
	for (uint32_t i = 0; i < a->got_count; i++) {
		sch__str_drop(st, &a->got[i].name);
		sch__str_drop(st, &a->got[i].type);
		mu_bits_free(&a->got[i].index);
		sch__free(st, a->got[i].share, a->got[i].share_count * sizeof(a->got[i].share[0]));
	}
	sch__free(st, a->got, a->got_count * sizeof(a->got[0]));
	mu_bits_free(&a->cpu);
	sch__str_drop(st, &a->name);
	sch__str_drop(st, &a->share_name);
	memset(a, 0, sizeof(*a));
}

void sch__run_left_drop(struct sch_state *st, struct sch_run *run, uint32_t index)
{
	sch__alloc_clear(st, &run->left[index]);
	memmove(&run->left[index], &run->left[index + 1],
		(run->left_count - index - 1) * sizeof(run->left[0]));
	run->left_count--;
	st->bytes -= sizeof(run->left[0]);
}

static void run_free(struct sch_state *st, struct sch_run *run)
{
	for (uint32_t i = 0; i < run->alloc_count; i++)
		sch__alloc_clear(st, &run->alloc[i]);
	for (uint32_t i = 0; i < run->left_count; i++)
		sch__alloc_clear(st, &run->left[i]);
	sch__free(st, run->alloc, run->alloc_count * sizeof(run->alloc[0]));
	sch__free(st, run->left, run->left_count * sizeof(run->left[0]));
	sch__str_drop(st, &run->node_list);
	sch__str_drop(st, &run->batch_host);
	sch__str_drop(st, &run->end_detail);
	sch__str_drop(st, &run->failed_node);
	sch__recovery_done(st, &run->recovery);
	sch__gpu_records_free(st, run);
	sch__signals_free(st, run);
	sch__str_drop(st, &run->note);
	sch__str_drop(st, &run->part_qos);
	sch__str_drop(st, &run->licenses_at_start);
	if (run->next)
		sch__job_free(st, run->next);
	sch__str_drop(st, &run->reclaim.account);
	sch__run_set_homes(run, NULL);
	sch__str_drop(st, &run->interrupted.partition);
	sch__str_drop(st, &run->interrupted.reservation);
	mu_pool_put(&st->run_pool, run);
}

void sch__job_free(struct sch_state *st, struct sch_job *j)
{
	if (j->run)
		run_free(st, j->run);
	sch__spec_drop(st, &j->spec);
	sch__person_drop(st, &j->who);
	sch__shape_drop(st, &j->shape);
	sch__str_drop(st, &j->partition);
	sch__str_drop(st, &j->account);
	sch__str_drop(st, &j->qos);
	sch__str_drop(st, &j->reason_detail);
	sch__plan_set(st, j, 0, NULL, NULL, 0, NULL, 0);
	sch__depend_clear(st, j);
	sch__rare_free(st, j);
	sch__job_tasks_free(st, j);
	mu_pool_put(&st->job_pool, j);
}

/* ---- the way back ---- */

static int load_allocs(struct sch_state *st, Mu__AllocNode *const *rows, size_t count, struct sch_alloc **ret,
		       uint32_t attempt)
{
	struct sch_alloc *v = sch__alloc(st, count * sizeof(*v));
	*ret = v;
	for (size_t i = 0; i < count; i++) {
		int rc = sch__alloc_from_row(st, rows[i], rows[i]->node, &v[i]);
		if (rc)
			return rc;
		v[i].attempt = rows[i]->attempt ? rows[i]->attempt : attempt;
	}
	return 0;
}

static int load_run(struct sch_state *st, struct sch_job *j, const Mu__JobRow *row)
{
	struct sch_run *run = j->run = mu_pool_get(&st->run_pool);
	run->alloc_count = (uint32_t)row->n_alloc;
	int rc = load_allocs(st, row->alloc, row->n_alloc, &run->alloc, j->attempt);
	run->left_count = (uint32_t)row->n_left;
	int rc2 = load_allocs(st, row->left, row->n_left, &run->left, 0);
	run->node_list = sch__str(st, row->node_list);
	run->batch_host = sch__str(st, row->batch_host);
	run->end_detail = sch__str(st, row->end_detail);
	run->note = sch__str(st, row->system_comment);
	run->exit_code = row->exit_code;
	run->exit_signal = row->exit_signal;
	run->derived_code = row->derived_code;
	run->derived_signal = row->derived_signal;
	run->backfilled = row->backfilled;
	run->preferred = row->preferred;
	run->above_quota = row->above_quota;
	sch__run_set_homes(run, row->homes);
	run->pending_signal = row->pending_signal;
	run->signal_seq = row->signal_seq;
	run->signal_flags = row->signal_flags;
	run->signal_pos = row->signal_pos;
	run->signal_step = row->signal_step;
	run->signal_has_step = row->signal_has_step;
	run->signal_uid = row->signal_uid;
	for (size_t i = 0; i < row->n_earlier_signal; i++)
		sch__signal_keep(st, run, row->earlier_signal[i]);
	run->stopped = row->stopped;
	run->span_usec = row->span_usec;
	run->kill_usec = row->kill_usec;
	run->preempt_usec = row->preempt_usec;
	run->suspend_usec = row->suspend_usec;
	run->suspended_usec = row->suspended_usec;
	run->preempt_eligible_usec = row->preempt_eligible_usec;
	run->preempt_end_usec = row->preempt_end_usec;
	run->preempted_by = row->preempted_by;
	run->preempt_how = row->preempt_how;
	run->reclaim = (struct sch_reclaim){.account = sch__str(st, row->reclaimed_for),
					    .due_usec = row->reclaim_usec,
					    .by = row->reclaim_by,
					    .grace_sec = row->reclaim_grace_sec,
					    .for_amount = row->reclaim_for_amount,
					    .beyond_borrowed = row->reclaim_beyond_borrowed};
	run->resizes = row->resizes;
	run->system_requeues = row->system_requeues;
	run->quick_requeues = row->quick_requeues;
	run->lost_run_usec = row->lost_run_usec;
	run->requeue_cause = row->requeue_cause;
	run->end_cause = row->end_cause;
	run->failed_node = sch__str(st, row->failed_node);
	sch__recovery_load(st, j, row);
	for (size_t i = 0; i < row->n_gpu_usage; i++)
		sch__gpu_record_put(st, run, row->gpu_usage[i]);
	run->imex_channel = row->imex_channel;
	run->checkpoint_sec = row->checkpoint_sec;
	if (row->idle_gpus) {
		run->idle_gpus = *row->idle_gpus;
		run->idle_gpus.base = (ProtobufCMessage)PROTOBUF_C_MESSAGE_INIT(&mu__idle_gpus__descriptor);
	}
	run->resize_usec = row->resize_usec;
	run->resize_suspended_usec = row->resize_suspended_usec;
	run->start_late_usec = row->start_late_usec;
	run->start_moved_usec = row->start_moved_usec;
	run->start_pos = row->start_pos;
	run->resv_end_usec = row->resv_end_usec;
	run->billing = row->billing;
	run->whole_nodes = row->run_whole_nodes;
	run->never_frozen = row->run_never_frozen;
	run->mem_gpu_mib = row->run_mem_gpu_mib;
	run->usage_factor_milli = row->usage_factor_milli;
	run->part_qos = sch__str(st, row->part_qos);
	run->licenses_changed = row->licenses_changed;
	run->licenses_at_start = sch__str(st, row->licenses_at_start);
	run->finished_late = row->finished_late;
	const Mu__InterruptedRun *was = row->interrupted;
	if (was)
		run->interrupted =
		    (struct sch_interrupted){was->start_usec, was->eligible_usec, was->time_limit_sec,
					     sch__str(st, was->partition), sch__str(st, was->reservation)};
	return rc ? rc : rc2;
}

/* Like sch__str. LIKELY, which may be NULL, is compared first. */
static struct sch_str *load_text(struct sch_state *st, const char *text, struct sch_str *likely)
{
	if (text && likely && strcmp(text, likely->text) == 0)
		return sch__str_ref(likely);
	return sch__str(st, text);
}

static bool is_owner(const struct sch_person *who, const Mu__JobRow *row)
{
	bool same_names = sch__same(row->user, sch__text(who->user)) && sch__same(row->group, sch__text(who->group));

	if (!same_names || who->uid != row->uid || who->gid != row->gid || who->group_count != row->n_groups)
		return false;
	return !row->n_groups || memcmp(who->groups, row->groups, row->n_groups * sizeof row->groups[0]) == 0;
}

static struct sch_person *load_owner(struct sch_state *st, const Mu__JobRow *row, struct sch_person *likely)
{
	if (!likely || !is_owner(likely, row))
		return sch__person(st, row->uid, row->gid, row->user, row->group, row->groups, row->n_groups);
	likely->refs++;
	return likely;
}

static void load_plain(struct sch_state *st, struct sch_job *j, const Mu__JobRow *row,
		       const struct sch_job *before)
{
	j->state = (uint8_t)row->state;
	j->reason = (uint8_t)row->reason;
	j->reason_of = row->reason_of;
	j->reason_detail = sch__str(st, row->reason_detail);
	j->priority = row->priority;
	j->held_by_admin = row->held_by_admin;
	j->attempt = row->attempt;
	j->restarts = row->restarts;
	j->partition = load_text(st, row->partition, before->partition);
	j->account = load_text(st, row->account, before->account);
	j->qos = load_text(st, row->qos, before->qos);
	j->time_limit_sec = row->time_limit_sec;
	j->nodes_min = row->nodes_min;
	j->nodes_estimate = row->nodes_estimate;
	j->nodes_max = row->nodes_max;
	j->ntasks = row->ntasks;
	j->cpus_per_task = row->cpus_per_task;
	j->cpus_total = row->cpus_total;
	j->mem_node_mib = row->mem_node_mib;
	j->mem_cpu_mib = row->mem_cpu_mib;
	j->submit_usec = row->submit_usec;
	j->eligible_usec = row->eligible_usec;
	j->accrue_usec = row->accrue_usec;
	j->start_usec = row->start_usec;
	j->end_usec = row->end_usec;
	j->last_sched_usec = row->last_sched_usec;
	sch__depend_load(st, j, row->depend_state, row->depend_due_usec);
	sch__plan_set(st, j, row->plan_start_usec, row->plan_nodes, row->plan_tasks, row->n_plan_tasks,
		      row->plan_gpus, row->n_plan_gpus);
	sch__plan_set_gpus(st, j, row->plan_gpu_set, row->n_plan_gpu_set);
	sch__plan_set_detail(st, j, row->plan_detail);
	j->plan_claim = row->plan_claim;
	j->special_exit = row->special_exit;
	j->is_node_test = row->is_node_test;
	j->errands = row->errands;
	sch__job_set_errand_node(st, j, row->errand_node);
	j->cancelled_by = row->cancelled_by;
	j->has_canceller = row->has_canceller;
	j->end_state = (uint8_t)row->end_state;
	j->submit_pos = row->submit_pos;
	if (row->changed_pos)
		sch__rare_own(st, j)->changed_pos = row->changed_pos;
	j->id_cycle = row->id_cycle;
	j->id_offset = row->id_offset;
	j->run_base = row->run_base;
	j->id_pos = row->id_pos;
	j->end_pos = row->end_pos;
	j->requeue_after = row->requeue_after;
	j->hold_after = row->hold_after;
	j->held_after_restore = row->held_after_restore;
	j->was_restored = row->was_restored;
	j->launch_failures = (uint8_t)row->launch_failures;
	j->het_first = row->het_job;
	j->het_offset = row->het_offset;
	j->het_count = row->het_count;
	j->assoc = row->assoc;
	sch__job_set_resv(st, j, row->reservation);
	j->priority_fixed = row->priority_fixed;
	j->limit_granted = row->limit_granted;
	j->job_key_len = (uint8_t)(row->job_key.len <= sizeof(j->job_key) ? row->job_key.len : 0);
	if (j->job_key_len)
		memcpy(j->job_key, row->job_key.data, j->job_key_len);
}

/* Consecutive jobs often have one spec. A comparison finds that sooner than a hash does. */
static struct sch_spec *load_spec(struct sch_state *st, const Mu__JobRow *row, struct sch_spec *likely)
{
	struct mu_view packed = st->scratch->loaded_spec.packed;

	if (row->spec != st->scratch->loaded_spec.decoded || !likely || likely->len != packed.len ||
	    memcmp(likely->bytes, packed.data, packed.len) != 0)
		return sch__spec(st, row->spec);
	likely->refs++;
	return likely;
}

static void load_job(struct sch_state *st, struct sch_job *j, const Mu__JobRow *row, const struct sch_job *before)
{
	j->spec = load_spec(st, row, before->spec);
	j->limit_given = row->spec->has_time_limit_sec;
	j->borrow_choice = sch__borrow_choice(row->spec);
	j->qos_granted = row->spec->qos_granted;
	j->several_qos = row->spec->qos && strchr(row->spec->qos, ',');
	j->wait_nodes = row->spec->wait_all_nodes;
	sch__job_set_time_bounds(st, j, row->spec);
	sch__service_set(st, j, row->service, row->replica);
	sch__job_set_wishes(st, j, row->spec);
	j->who = load_owner(st, row, before->who);
	load_plain(st, j, row, before);
}

static int load_next_run(struct sch_state *st, struct sch_job *j, const Mu__JobRow *row, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__JobRow *next = (Mu__JobRow *)mu_pb_unpack(&mu__job_row__descriptor, row->next_run.data, row->next_run.len, &arena);

	if (!next || !next->spec || !next->spec->n_partition || !j->run || j->state != JOB_COMPLETING)
		return mu_fail(err, MU_ECORRUPT, "job row %u: a malformed next run, or one of a job that is not completing", j->id);
	sch__spec_set_secrets(next->spec, row->spec);
	j->run->next = mu_pool_get(&st->job_pool);
	load_job(st, j->run->next, next, j);
	return 0;
}

/* The result may be NULL. It lasts until another spec is decoded. */
static Mu__JobSpec *decode_spec(struct sch_scratch *scratch, struct mu_view packed)
{
	struct sch_loaded_spec *last = &scratch->loaded_spec;

	if (last->packed.len == packed.len && memcmp(last->packed.data, packed.data, packed.len) == 0)
		return last->decoded;
	mu_arena_reset(&last->arena);
	last->packed = (struct mu_view){mu_arena_dup(&last->arena, packed.data, packed.len), packed.len};
	last->decoded = (Mu__JobSpec *)mu_pb_unpack(&mu__job_spec__descriptor, packed.data, packed.len, &last->arena);
	return last->decoded;
}

/* NULL unless ROW is laid out as sch__job_pack does it. */
static Mu__JobRow *decode_in_parts(struct sch_scratch *scratch, struct mu_view row)
{
	struct mu_pb_field id, spec;
	uint64_t number;

	if (!mu_pb_next(&row, &id) || id.whole.data[0] != ID_KEY || !mu_pb_next(&row, &spec) ||
	    spec.whole.data[0] != SPEC_KEY || !spec.bytes.len ||
	    !mu_varint_read(id.whole.data + 1, id.whole.data + id.whole.len, &number))
		return NULL;
	Mu__JobRow *job = (Mu__JobRow *)mu_pb_unpack(&mu__job_row__descriptor, row.data, row.len, &scratch->event);
	if (!job || job->has_id || job->spec)
		return NULL;
	SCH_SET(job, id, (uint32_t)number);
	job->spec = decode_spec(scratch, spec.bytes);
	return job->spec ? job : NULL;
}

Mu__JobRow *sch__job_decode(struct sch_state *st, struct mu_view row)
{
	Mu__JobRow *job = decode_in_parts(st->scratch, row);

	if (job)
		return job;
	return (Mu__JobRow *)mu_pb_unpack(&mu__job_row__descriptor, row.data, row.len, &st->scratch->event);
}

int sch__job_load(struct sch_state *st, const Mu__JobRow *row, struct mu_err *err)
{
	if (!row->id || !row->spec || row->state > JOB_STAGE_OUT || row->reason >= SCH_REASONS ||
	    sch__job(st, row->id))
		return mu_fail(err, MU_ECORRUPT, "job row %u: no spec, an unknown state, or twice", row->id);
	if (row->state == JOB_COMPLETING && !mu_job_state_ended(row->end_state))
		return mu_fail(err, MU_ECORRUPT, "job row %u: completing, but without a final state", row->id);
	bool het = row->het_job || row->het_offset || row->het_count;
	if (het && (row->het_count < 2 || row->het_count > SCH_HET_MAX || row->het_offset >= row->het_count ||
		    row->id < row->het_offset || row->id - row->het_offset != row->het_job || !row->het_job))
		return mu_fail(err, MU_ECORRUPT, "job row %u: no component %u of %u", row->id,
			       row->het_offset, row->het_count);
	/* A job mostly shares its spec, owner and names with the one before it. */
	static const struct sch_job none;
	const struct sch_job *before = sch__job(st, row->id - 1);
	if (!before)
		before = &none;
	struct sch_job *j = mu_pool_get(&st->job_pool);
	j->rec.kind = SCH_ROW_JOB;
	j->rec.change = UINT32_MAX;
	j->id = row->id;
	load_job(st, j, row, before);
	sch__jobs_add(st, j);
	int rc = sch__array_join(st, j, row, err);
	if (rc)
		return rc;
	if (row->attempt || row->n_alloc || row->n_left || row->node_list) {
		rc = load_run(st, j, row);
		if (rc)
			return mu_fail(err, MU_ECORRUPT,
				       "job row %u: an allocation on a node or device that State lacks",
				       j->id);
	}
	return row->has_next_run ? load_next_run(st, j, row, err) : 0;
}
