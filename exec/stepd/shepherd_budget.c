/* exec/stepd/shepherd_budget.c: see shepherd_budget.h. */
#include "exec/stepd/shepherd_budget.h"

#include "exec/common/memory_budget.h"
#include "exec/stepd/shepherd_common.h"
#include "proto/value/states.h"

enum { MIB = 1 << 20 };

static size_t limit_bytes(const struct shep_step *s)
{
	uint64_t allocated_mib = s->order->mem_mib;

	if (!allocated_mib)
		allocated_mib = s->order->memory_bytes / MIB;
	return exe_budget_mib(allocated_mib) * MIB;
}

static void say_exceeded(struct shep_step *s, const char *consequence)
{
	size_t limit_mib = limit_bytes(s) / MIB;
	const char *remedy = "make the tasks exchange less data";

	if (limit_mib < EXE_BUDGET_MAX_MIB)
		remedy = "the budget grows with the step's --mem";
	shep_say(
	    s, "%s: PMI data and unread messages exceed the step daemon's memory budget of %zu MiB on %s; %s",
	    consequence, limit_mib, s->order->node, remedy);
}

bool shep_budget_allows(struct shep_step *s, size_t bytes)
{
	size_t limit = limit_bytes(s);

	if (s->budget.used_bytes + bytes <= limit - limit / 8)
		return true;
	if (!s->budget.has_refused)
		say_exceeded(s, "a PMI value was refused");
	s->budget.has_refused = true;
	return false;
}

bool shep_budget_charge(struct shep_step *s, size_t bytes)
{
	s->budget.used_bytes += bytes;
	if (s->budget.used_bytes > limit_bytes(s) && !s->budget.is_exceeded) {
		s->budget.is_exceeded = true;
		say_exceeded(s, "the step is killed");
		shep_fail(s, END_NONE, "the step daemon's memory budget was exceeded");
		shep_end(s, END_NONE, 0, true);
	}
	return !s->budget.is_exceeded;
}

bool shep_budget_store(struct shep_step *s, size_t bytes, size_t old_bytes)
{
	s->budget.stored_bytes += bytes - old_bytes;
	s->budget.used_bytes -= old_bytes;
	return shep_budget_charge(s, bytes);
}

bool shep_budget_is_tight(const struct shep_step *s)
{
	return s->budget.used_bytes > limit_bytes(s) / 2;
}

static size_t peer_bytes(const struct shep_peer *p)
{
	return p->out.len + p->reader.in.len;
}

static size_t buffered_bytes(const struct shep_step *s)
{
	size_t bytes = peer_bytes(&s->srun) + peer_bytes(&s->pmix);

	for (size_t i = 0; i < SHEP_WATCHERS; i++)
		bytes += peer_bytes(&s->watch[i].peer);
	for (size_t i = 0; i < PMI_CHANNELS; i++)
		bytes += s->pmix_whole[i].len + s->pmix_fresh[i].len;
	for (size_t i = 0; i < s->task_count; i++)
		bytes += s->task[i].in.len + s->task[i].out.held.len + s->task[i].err.held.len;
	return bytes;
}

bool shep_budget_check(struct shep_step *s, size_t pmi_bytes)
{
	size_t limit = limit_bytes(s), buffered = buffered_bytes(s) + pmi_bytes;

	/* The margin lets an srun that is merely behind read why the step was killed. */
	if (s->budget.is_exceeded && buffered > limit + limit / 4) {
		shep_peer_close(&s->srun);
		for (size_t i = 0; i < SHEP_WATCHERS; i++)
			shep_peer_close(&s->watch[i].peer);
	}
	s->budget.used_bytes = s->budget.stored_bytes;
	return shep_budget_charge(s, buffered);
}
