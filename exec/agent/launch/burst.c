/* exec/agent/launch/burst.c: see burst.h. */
#include "exec/agent/launch/burst.h"

#include "exec/common/spool.h"
#include "proto/config/conf.h"

enum { BURST_STARTS = 16 };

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
	bool has_mounts = a->private_base[0] || (container && container[0]);

	return starts == BURST_STARTS && !has_site_code && !has_mounts && !exe_group_is_marked(t->cgroup);
}
