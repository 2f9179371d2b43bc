/* exec/agent/launch/run_gpus.c: see run_gpus.h. */
#include "exec/agent/launch/run_gpus.h"

#include <string.h>

#include "exec/agent/launch/hang_watch.h"
#include "exec/agent/launch/idle_watch.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/common/spool.h"
#include "proto/value/gpu_usage.h"

enum { SAVE_EVERY_SEC = 60, USEC = 1000000 };

static uint32_t age_sec(const struct agent_attempt *t)
{
	return (uint32_t)((exe_boot_usec() - t->record->begin_mono_usec + USEC / 2) / USEC);
}

static Mu__GpuMeter *new_meter(struct agent_attempt *t)
{
	const Mu__AllocNode *here = t->order->here;
	uint32_t index[EXE_GRES_UNITS_MAX];
	size_t count = 0;

	for (size_t i = 0; here && i < here->n_gres; i++)
		for (size_t k = 0; k < here->gres[i]->n_index && count < EXE_GRES_UNITS_MAX; k++)
			if (strcmp(here->gres[i]->name, "gpu") == 0)
				index[count++] = here->gres[i]->index[k];
	return count ? gpu_meter_new(index, count, t->order->n_alloc, t->order->start_usec, &t->arena) : NULL;
}

Mu__GpuMeter *run_gpus_meter(struct agent_attempt *t)
{
	if (!t->record->gpu_meter)
		t->record->gpu_meter = new_meter(t);
	return t->record->gpu_meter;
}

static bool has_been_busy(const Mu__GpuMeter *m)
{
	for (size_t i = 0; i < m->usage->n_gpu; i++)
		if (m->usage->gpu[i]->percent_sec)
			return true;
	return false;
}

static void sample_run(struct agent *a, struct agent_attempt *t, const struct gpu_reading *by_unit)
{
	struct gpu_reading reading[EXE_GRES_UNITS_MAX] = {0};
	Mu__GpuMeter *m = t->record->gpu_meter;
	uint32_t before_sec = m->usage->elapsed_sec, limit_sec = t->order->spec->gpu_idle_sec;
	bool measured = false, was_busy = has_been_busy(m);

	for (size_t i = 0; i < m->usage->n_gpu && !t->order->suspended; i++) {
		const struct exe_unit *u = exe_inventory_unit(&a->inventory, "gpu", m->usage->gpu[i]->index);

		if (u)
			reading[i] = by_unit[u - a->inventory.unit];
		reading[i].failed = u && u->row && u->row->fault;
		measured = measured || reading[i].has_percent || reading[i].has_memory;
	}
	idle_watch_sample(t, reading, m->usage->n_gpu);
	if (!measured && !before_sec) /* The monitor has yet to open its GPUs, or cannot measure them. */
		return;
	gpu_meter_add(m, age_sec(t), reading);
	bool too_long = limit_sec && m->idle_for_sec >= limit_sec;
	bool changed = too_long != (bool)m->usage->idle_too_long;

	if (changed) {
		m->usage->has_idle_too_long = m->usage->idle_too_long = too_long;
		m->unconfirmed = true;
		t->gpu_usage_sent = false;
	}
	/* --gpu-idle needs to know that they were busy, also after a crash of the agent. */
	if (changed || was_busy != has_been_busy(m) ||
	    before_sec / SAVE_EVERY_SEC != m->usage->elapsed_sec / SAVE_EVERY_SEC)
		agent_attempt_save(t, false);
}

void run_gpus_sample(struct agent *a, const struct gpu_reading *by_unit)
{
	for (struct agent_attempt *t = a->attempt; t; t = t->next)
		if (run_is_running(t->record) && run_gpus_meter(t))
			sample_run(a, t, by_unit);
}

static void describe_run(const struct agent_attempt *t, Mu__NodeBeat *beat)
{
	const Mu__GpuMeter *m = t->record->gpu_meter;

	for (size_t i = 0; i < m->usage->n_gpu; i++) {
		for (size_t k = 0; k < beat->n_gpu; k++) {
			Mu__GpuUse *use = beat->gpu[k];

			if (use->index != m->usage->gpu[i]->index)
				continue;
			use->has_job = use->has_idle_sec = true;
			use->job = t->order->job;
			use->idle_sec = i < m->n_gpu_idle_for_sec ? m->gpu_idle_for_sec[i] : 0;
		}
	}
}

void run_gpus_describe(const struct agent *a, Mu__NodeBeat *beat)
{
	for (const struct agent_attempt *t = a->attempt; t; t = t->next)
		if (run_is_running(t->record) && !t->order->suspended && t->record->gpu_meter)
			describe_run(t, beat);
}

/* USAGE may be NULL: a node without GPUs also reports the signs of a hang. */
static Mu__NodeGpuUsage *with_signs(const struct agent_attempt *t, Mu__NodeGpuUsage *usage,
				    struct mu_arena *arena)
{
	static const Mu__NodeGpuUsage blank = MU__NODE_GPU_USAGE__INIT;
	const Mu__HangWatch *watch = t->record->hang_watch;

	if (!watch)
		return usage;
	if (!usage)
		usage = mu_arena_dup(arena, &blank, sizeof blank);
	usage->has_signs = usage->has_idle_gpu = true;
	usage->signs = watch->signs;
	usage->idle_gpu = watch->idle_gpu;
	return usage;
}

Mu__NodeGpuUsage *run_gpus_usage(const struct agent_attempt *t, struct mu_arena *arena)
{
	const Mu__GpuMeter *m = t->record->gpu_meter;
	bool has_figures = m && (m->usage->elapsed_sec || mu_node_joules(m->usage));

	return with_signs(t, has_figures ? gpu_meter_read(m, age_sec(t), arena) : NULL, arena);
}

static bool has_room(const Mu__ReportAsk *report)
{
	return report->n_ended + report->n_steps < AGENT_REPORT_BATCH;
}

static void add_report(const struct agent_attempt *t, Mu__NodeGpuUsage *usage, Mu__ReportAsk *report,
		       struct mu_arena *arena)
{
	Mu__StepsReported *r = report->steps[report->n_steps++] = mu_arena_alloc(arena, sizeof *r);

	mu__steps_reported__init(r);
	r->has_job = r->has_attempt = true;
	r->job = t->order->job;
	r->attempt = t->order->attempt;
	r->gpu_usage = usage;
}

void run_gpus_report(struct agent *a, Mu__ReportAsk *report, struct mu_arena *arena)
{
	static struct gpu_budget budget;
	int64_t now_sec = exe_boot_usec() / USEC;
	struct agent_attempt *stalest = NULL;
	uint32_t stalest_sec = 0;

	for (struct agent_attempt *t = a->attempt; t && has_room(report); t = t->next) {
		const Mu__GpuMeter *m = t->record->gpu_meter;
		const Mu__HangWatch *watch = t->record->hang_watch;

		if (!run_is_running(t->record) || t->discarded || hang_watch_delays_report(a, t))
			continue;
		if ((m && m->unconfirmed) || (watch && watch->unconfirmed)) {
			add_report(t, run_gpus_usage(t, arena), report, arena);
			t->gpu_usage_sent = true;
			agent_attempt_save(
			    t, false); /* The controllers ignore a later report with older figures. */
		} else if (m && gpu_meter_is_due(m, &budget, now_sec) &&
			   m->usage->elapsed_sec - m->reported_sec > stalest_sec) {
			stalest = t;
			stalest_sec = m->usage->elapsed_sec - m->reported_sec;
		}
	}
	if (!stalest || !has_room(report))
		return;
	Mu__NodeGpuUsage *usage = gpu_meter_report(stalest->record->gpu_meter, &budget, now_sec, arena);

	add_report(stalest, with_signs(stalest, usage, arena), report, arena);
	agent_attempt_save(stalest, false); /* A restarted agent must not report less than this. */
}

void run_gpus_reported(struct agent_attempt *t, bool done)
{
	bool confirmed = t->gpu_usage_sent && done;

	if (confirmed && t->record->gpu_meter)
		t->record->gpu_meter->unconfirmed = false;
	if (confirmed && t->record->hang_watch)
		t->record->hang_watch->unconfirmed = false;
	t->gpu_usage_sent = false;
}
