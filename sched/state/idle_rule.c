/* sched/state/idle_rule.c: see idle_rule.h. */
#include "sched/state/idle_rule.h"

#include "proto/base/min_max.h"
#include "proto/config/extra_keys.h"
#include "proto/config/line_keys.h"
#include "proto/value/units.h"
#include "sched/record/gpu_record.h"
#include "sched/state/account.h"
#include "sched/state/het_lookup.h"

/* UINT32_MAX for UNLIMITED, and if TEXT is NULL or not a time. */
static uint32_t parse_sec(const char *text)
{
	struct mu_err ignored = {0};
	int64_t sec = 0;

	if (!text || mu_pause_parse(text, &sec, &ignored) || sec < 0)
		return UINT32_MAX;
	return (uint32_t)MU_MIN(sec, UINT32_MAX);
}

static const char *setting(const struct sch_state *st, enum mu_conf_key key)
{
	const char *value = mu_conf_extra(sch__conf(st), key);

	return value ? value : mu_conf_text(NULL, key);
}

static uint32_t component_time_sec(const struct sch_state *st, const struct sch_job *j)
{
	const struct sch_part *part = sch__part(st, sch__text(j->partition));
	const char *names[] = {sch__text(j->qos), part ? part->row->conf->qos : NULL};

	if (sch__rare(j)->replica &&
	    sch__rare(j)->replica->ready_usec) /* To wait for requests is its work. */
		return 0;
	for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
		const struct sch_qos *qos = sch__qos(st, names[i]);

		if (qos && qos->row->has_idle_gpu_time_sec)
			return (uint32_t)MU_MIN(qos->row->idle_gpu_time_sec, UINT32_MAX);
	}
	uint32_t sec = parse_sec(part ? mu_partition_IdleGpuTime(part->row->conf) : NULL);

	return sec == UINT32_MAX ? 0 : sec;
}

static bool has_gpus(const struct sch_job *j)
{
	bool nodes_may_differ = j->exclusive || j->shape->job_gpus;

	for (uint32_t i = 0; i < j->run->alloc_count && (!i || nodes_may_differ); i++)
		if (sch__alloc_has_gpus(&j->run->alloc[i]))
			return true;
	return false;
}

static const struct sch_job *component_of(const struct sch_state *st, const struct sch_job *j, uint32_t index)
{
	const struct sch_job *part = sch__het_part(st, j, index);

	return part && sch__lives(part) ? part : NULL;
}

uint32_t sch__idle_gpu_time_sec(const struct sch_state *st, const struct sch_job *j)
{
	uint32_t longest_sec = 0;

	for (uint32_t k = 0; k < sch__het_size(j); k++) {
		const struct sch_job *part = component_of(st, j, k);
		uint32_t sec = part ? component_time_sec(st, part) : 0;

		if (sec > longest_sec && has_gpus(part))
			longest_sec = sec;
	}
	for (uint32_t k = 0; longest_sec && k < sch__het_size(j); k++) {
		const struct sch_job *part = component_of(st, j, k);

		if (part && (sch__rare(part)->resv || (!component_time_sec(st, part) && has_gpus(part))))
			return 0;
	}
	return longest_sec;
}

static bool are_all_gpus_idle(const struct sch_state *st, const struct sch_job *j)
{
	for (uint32_t k = 0; k < sch__het_size(j); k++) {
		const struct sch_job *part = component_of(st, j, k);
		uint32_t count = part && has_gpus(part) ? part->run->alloc_count : 0;

		for (uint32_t i = 0; i < count; i++)
			if (!part->run->alloc[i].idle_gpu_sec && sch__alloc_has_gpus(&part->run->alloc[i]))
				return false;
	}
	return true;
}

bool sch__idle_gpus_report_only(const struct sch_state *st)
{
	return sch__same(setting(st, MU_KEY_MusterIdleGpuMode), "report");
}

Mu__IdleGpuOrder *sch__idle_gpu_order(const struct sch_state *st, const struct sch_job *j,
				      const struct sch_alloc *a, struct mu_arena *arena)
{
	Mu__IdleGpuOrder order = MU__IDLE_GPU_ORDER__INIT;

	SCH_SET(&order, idle_sec, sch__idle_gpu_time_sec(st, j));
	SCH_SET(&order, reported_sec, a->idle_gpu_sec);
	if ((!order.idle_sec && !order.reported_sec) || j->is_node_test)
		return NULL;
	uint32_t warning_sec = parse_sec(setting(st, MU_KEY_MusterIdleGpuWarning));

	SCH_SET(&order, warning_sec, MU_MIN(warning_sec, order.idle_sec));
	SCH_SET(&order, max_pause_sec, parse_sec(setting(st, MU_KEY_MusterIdleGpuPause)));
	/* A node without GPUs sees no work. Its pauses are bounded from when the other nodes are idle. */
	if (!sch__alloc_has_gpus(a) && !are_all_gpus_idle(st, j))
		SCH_SET(&order, max_pause_sec, UINT32_MAX);
	if (a == j->run->alloc && !j->het_offset && j->run->idle_gpus.mark_usec)
		order.state = &j->run->idle_gpus;
	return mu_arena_dup(arena, &order, sizeof order);
}
