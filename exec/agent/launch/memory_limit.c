/* exec/agent/launch/memory_limit.c: see memory_limit.h. */
#include "exec/agent/launch/memory_limit.h"

#include "exec/common/shepherd.h"
#include "proto/base/map.h"
#include "proto/config/conf.h"
#include "proto/config/extra_keys.h"

/* A job can ask for more samples than the site, but not for fewer. 0 means none. */
static uint32_t interval_sec(uint32_t site_sec, const Mu__StepOrder *step)
{
	if (!site_sec || (step->sample_sec && step->sample_sec < site_sec))
		return step->sample_sec;
	return site_sec;
}

/* MemLimitEnforce is the name that old releases of Slurm had for it. */
static bool kills_over_memory(const Mu__Config *config)
{
	const char *enforces = mu_conf_extra(config, MU_KEY_MemLimitEnforce);

	return mu_conf_JobAcctGatherParams_OverMemoryKill(config) || mu_list_has(enforces, "Yes");
}

bool memory_limit_queue(const struct agent *a, const struct agent_attempt *t, struct agent_step *s,
			uint32_t site_sample_sec)
{
	uint64_t mib = s->order->mem_mib;
	uint8_t payload[20];

	if (!mib && t->order->here)
		mib = t->order->here->mem_mib;
	if (!mib || !kills_over_memory(a->live))
		return false;
	mu_put_be64(payload, mib << 20);
	mu_put_be64(payload + 8, (mib << 20) * (uint64_t)mu_conf_VSizeFactor(a->live) / 100);
	mu_put_be32(payload + 16, interval_sec(site_sample_sec, s->order));
	stream_put(&s->out, EXE_SHEPHERD_MEMORY_LIMIT, 0, payload, sizeof payload);
	return true;
}
