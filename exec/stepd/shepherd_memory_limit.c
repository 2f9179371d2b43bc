/* exec/stepd/shepherd_memory_limit.c: see shepherd_memory_limit.h. */
#include "exec/stepd/shepherd_memory_limit.h"

#include <inttypes.h>
#include <signal.h>

#include "exec/common/spool.h"
#include "exec/stepd/shepherd_common.h"
#include "exec/stepd/shepherd_usage.h"
#include "proto/base/map.h"
#include "proto/value/states.h"

#define EXCEEDED "Exceeded job memory limit"

void shep_memory_limit_set(struct shep_step *s, struct mu_view payload)
{
	struct shep_memory_limit *limit = &s->memory_limit;

	if (payload.len < 20)
		return;
	limit->resident_bytes = mu_get_be64(payload.data);
	limit->virtual_bytes = mu_get_be64(payload.data + 8);
	limit->interval_usec = mu_get_be32(payload.data + 16) * INT64_C(1000000);
	limit->due_boot_usec = exe_boot_usec() + limit->interval_usec;
}

int64_t shep_memory_limit_due(const struct shep_step *s)
{
	bool applies = s->memory_limit.interval_usec && !s->memory_limit.has_killed;

	return applies && step_is_active(&s->record) ? s->memory_limit.due_boot_usec : INT64_MAX;
}

static void kill_step(struct shep_step *s, const char *what, uint64_t used_bytes, uint64_t limit_bytes)
{
	bool is_script = s->order->step == MU_STEP_BATCH;
	/* As in Slurm, a step is cancelled by root, and a job whose script is killed has failed. */
	uint32_t cause = is_script ? END_NONE : END_CANCEL;

	s->memory_limit.has_killed = true;
	shep_say(s, "StepId=%u.%s exceeded %s limit (%" PRIu64 " > %" PRIu64 "), being killed", s->order->job,
		 s->word, what, used_bytes, limit_bytes);
	if (!s->srun_there) /* srun prints the detail itself. */
		shep_say(s, EXCEEDED);
	shep_say_killed(s);
	shep_fail(s, END_NONE, EXCEEDED);
	shep_signal(s, SIGKILL, false); /* First, because shep_end sends SIGTERM. */
	shep_end(s, cause, 0, true);
}

void shep_memory_limit_timer(struct shep_step *s, int64_t now_boot_usec)
{
	struct shep_memory_limit *limit = &s->memory_limit;
	uint64_t resident_bytes = 0, virtual_bytes = 0;

	if (now_boot_usec < shep_memory_limit_due(s))
		return;
	limit->due_boot_usec = now_boot_usec + limit->interval_usec;
	shep_usage_sample(s);
	for (size_t i = 0; i < s->task_count; i++) {
		resident_bytes += s->task[i].now.rss_kib * 1024;
		virtual_bytes += s->task[i].now.vm_kib * 1024;
	}
	if (resident_bytes > limit->resident_bytes)
		kill_step(s, "memory", resident_bytes, limit->resident_bytes);
	else if (limit->virtual_bytes && virtual_bytes > limit->virtual_bytes)
		kill_step(s, "virtual memory", virtual_bytes, limit->virtual_bytes);
}
