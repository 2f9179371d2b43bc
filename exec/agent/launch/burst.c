/* exec/agent/launch/burst.c: see burst.h. */
#include "exec/agent/launch/burst.h"

#include "exec/common/spool.h"
#include "proto/value/states.h"

enum {
	BURST_STARTS = 16,
	/* A longer job gains nothing, and a tool of the site may have changed its cgroups meanwhile. */
	SHORT_JOB_USEC = 10000000
};

static unsigned starts;
static int64_t last_start_boot_usec;

void burst_count_start(void)
{
	int64_t now = exe_boot_usec();

	if (now - last_start_boot_usec > BURST_PAUSE_USEC)
		starts = 0;
	if (starts < BURST_STARTS)
		starts++;
	last_start_boot_usec = now;
}

bool burst_allows_reuse(const struct agent *a, const struct agent_attempt *t)
{
	const char *container = t->order->spec->container;
	/* These may change a step daemon or a cgroup in ways that cannot be undone. */
	bool has_site_code = mu_conf_MusterSpank(a->live) || mu_conf_UsePAM(a->live);
	bool has_mounts = a->private.base[0] || (container && container[0]);

	return starts == BURST_STARTS && !has_site_code && !has_mounts && !exe_group_is_marked(t->cgroup);
}

bool burst_awaits_turn(struct agent_attempt *t)
{
	if (t->reuses && t->turn == TURN_NOT_ASKED)
		t->turn = TURN_AWAITED;
	return t->turn == TURN_AWAITED;
}

struct agent_attempt *burst_next_turn(const struct agent *a)
{
	struct agent_attempt *oldest = NULL;

	for (struct agent_attempt *t = a->attempt; t; t = t->next)
		if (t->turn == TURN_AWAITED)
			oldest = t;
	return oldest;
}

bool burst_was_plain_run(const struct agent_attempt *t)
{
	const struct agent_step *s = t->step;
	bool ran_only_its_script = s && !s->next && t->record->next_step == 0 && s->end && s->end->clean;

	return t->reuses && ran_only_its_script && t->record->end_cause == END_NONE &&
	       exe_boot_usec() - t->record->begin_mono_usec < SHORT_JOB_USEC;
}
