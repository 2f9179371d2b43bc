/* exec/stepd/shepherd_overrun.c: see shepherd_overrun.h. */
#include "exec/stepd/shepherd_overrun.h"

#include "exec/common/memory_budget.h"
#include "exec/stepd/shepherd_budget.h"
#include "exec/stepd/shepherd_common.h"
#include "exec/stepd/shepherd_pmi.h"
#include "exec/stepd/shepherd_pmix.h"
#include "proto/value/states.h"

static void say_exceeded(struct shep_step *s, const char *consequence)
{
	size_t limit_mib = shep_budget_limit_bytes(s) >> 20;
	const char *remedy = "make the tasks exchange less data";

	if (limit_mib < EXE_BUDGET_MAX_MIB)
		remedy = "the budget grows with the step's --mem";
	shep_say(
	    s, "%s: PMI data and unread messages exceed the step daemon's memory budget of %zu MiB on %s; %s",
	    consequence, limit_mib, s->order->node, remedy);
}

static size_t peer_bytes(const struct shep_peer *p)
{
	return p->out.len + p->reader.in.len;
}

static size_t buffered_bytes(const struct shep_step *s)
{
	size_t bytes = peer_bytes(&s->srun) + peer_bytes(&s->pmix) + shep_pmi_buffered_bytes(s);

	for (size_t i = 0; i < SHEP_WATCHERS; i++)
		bytes += peer_bytes(&s->watch[i].peer);
	for (size_t i = 0; i < PMI_CHANNELS; i++)
		bytes += s->pmix_whole[i].len + s->pmix_fresh[i].len;
	for (size_t i = 0; i < s->task_count; i++)
		bytes += s->task[i].in.len + s->task[i].out.held.len + s->task[i].err.held.len;
	return bytes;
}

void shep_overrun_check(struct shep_step *s)
{
	size_t limit = shep_budget_limit_bytes(s), buffered = buffered_bytes(s);

	if (s->budget.has_refused && !s->budget.has_told_refusal) {
		s->budget.has_told_refusal = true;
		say_exceeded(s, "a PMI value was refused");
	}
	if (shep_budget_recount(s, buffered))
		return;
	if (!s->budget.has_killed) {
		s->budget.has_killed = true;
		say_exceeded(s, "the step is killed");
		shep_fail(s, END_NONE, "the step daemon's memory budget was exceeded");
		shep_end(s, END_NONE, 0, true);
		shep_pmi_close(s);
		shep_pmix_close(s);
	} else if (buffered >
		   limit + limit / 4) { /* With the margin, an srun that is only behind learns the cause. */
		shep_peer_close(&s->srun);
		for (size_t i = 0; i < SHEP_WATCHERS; i++)
			shep_peer_close(&s->watch[i].peer);
	}
}
