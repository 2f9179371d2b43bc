/* See agent_waiting.h. */
#include "exec/agent/agent_waiting.h"

#include <signal.h>

struct agent_waiting {
	struct agent_waiting *next;
	uint32_t step;
	bool cancelled;
};

bool agent_waiting_may_start(struct agent_attempt *t, uint32_t step)
{
	size_t count = 0;
	for (const struct agent_waiting *w = t->waiting; w; w = w->next, count++)
		if (w->step == step)
			return !w->cancelled;
	if (run_is_starting(t->record) && count < AGENT_STEPS_MAX) {
		struct agent_waiting *w = mu_arena_alloc(&t->arena, sizeof(*w));
		*w = (struct agent_waiting){.next = t->waiting, .step = step};
		t->waiting = w;
	}
	return true;
}

void agent_waiting_follow(struct agent_attempt *t, const Mu__AttemptOrder *order)
{
	Mu__RunSignal sent;
	for (uint64_t seq = t->record->signal_seq; exe_orders_next_signal(order, &seq, &sent);) {
		if (!sent.has_step || (sent.number && sent.number != SIGKILL))
			continue;
		for (struct agent_waiting *w = t->waiting; w; w = w->next)
			if (w->step == sent.step)
				w->cancelled = true;
	}
}
