/* exec/agent/gpu_start.c: see gpu_start.h. */
#include "exec/agent/gpu_start.h"

#include "exec/agent/agent_gpu.h"
#include "exec/common/spool.h"
#include "log/os/diag.h"
#include "proto/config/conf.h"

enum { RETRY_USEC = 50000 };

/* What is known of the GPUs of one run. */
struct survey {
	bool has_unchecked, is_hopeless;
	const char *trouble; /* of a GPU that is not healthy, or NULL */
	uint32_t index;	     /* of that GPU */
};

static struct survey survey_gpus(const struct agent *a, const struct agent_attempt *t,
				 const struct gpu_health *health)
{
	struct survey survey = {0};

	for (size_t i = 0; i < a->inventory.unit_count && !survey.is_hopeless; i++) {
		const struct exe_unit *u = &a->inventory.unit[i];
		const struct gpu_health *h = &health[i];

		if (!u->card || !gpu_job_holds(t, u))
			continue;
		if (u->card->on_fabric && !h->monitored)
			survey.has_unchecked = true;
		if (!h->fault[0] && !h->wait)
			continue;
		survey.trouble = h->fault[0] ? h->fault : mu_condition_rule(h->wait)->text;
		survey.index = u->index;
		survey.is_hopeless = h->fault[0] || gpu_health_is_overdue(a, h);
	}
	return survey;
}

static bool can_be_requeued(const struct agent *a, const Mu__JobSpec *spec)
{
	return spec->batch && (spec->has_requeue ? spec->requeue : mu_conf_JobRequeue(a->live));
}

enum gpu_start gpu_start_check(struct agent *a, struct agent_attempt *t, char **ret_reason)
{
	const struct gpu_health *health = agent_gpu_health(a);
	int64_t now_usec = exe_boot_usec();

	if (!health)
		return GPU_START_NOW;
	struct survey survey = survey_gpus(a, t, health);
	bool awaited_before = t->awaits_gpus;

	t->awaits_gpus = false;
	if (!survey.trouble && !survey.has_unchecked)
		return GPU_START_NOW;
	if (!t->gpu_start_boot_usec)
		t->gpu_start_boot_usec = now_usec;
	if (survey.is_hopeless || now_usec - t->gpu_start_boot_usec >= gpu_health_grace_usec(a)) {
		if (!survey.trouble || !can_be_requeued(a, t->order->spec))
			return GPU_START_NOW; /* It may still work, and nothing is gained by ending it. */
		*ret_reason = mu_arena_printf(&t->arena, "GPU %u of node %s cannot be used: %s", survey.index,
					      a->node, survey.trouble);
		return GPU_START_ELSEWHERE;
	}
	t->awaits_gpus = survey.trouble != NULL;
	if (t->awaits_gpus && !awaited_before) {
		diag_info("job %u waits for GPU %u: %s", t->order->job, survey.index, survey.trouble);
		a->gpu.changed = true;
	}
	t->facts.work.retry_usec = now_usec + RETRY_USEC;
	return GPU_START_LATER;
}
