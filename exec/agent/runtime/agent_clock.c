/* exec/agent/runtime/agent_clock.c: see agent_clock.h. */
#include "exec/agent/runtime/agent_clock.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "log/auth/auth.h"
#include "log/os/clock.h"

static int64_t base_usec; /* this clock minus clock_boot_usec() */
static int64_t birth_offset_usec;
/* The cluster's time minus clock_boot_usec(), by the last two replies; 0: unknown. A delay makes it too small. */
static int64_t cluster_offset_usec[2];
static bool started, checked;
static char fault[128];

int64_t agent_clock_usec(void)
{
	int64_t wall_usec = clock_wall_usec(), boot_usec = clock_boot_usec();

	if (!started || llabs(wall_usec - boot_usec - base_usec) <= CLOCK_STEP_USEC)
		base_usec = wall_usec - boot_usec;
	started = true;
	return boot_usec + base_usec;
}

bool agent_clock_is_checked(void)
{
	return checked;
}

int64_t agent_clock_birth_usec(void)
{
	return agent_clock_usec() + birth_offset_usec;
}

int64_t agent_clock_age_usec(int64_t cluster_usec)
{
	int64_t offset_usec = MAX(cluster_offset_usec[0], cluster_offset_usec[1]);

	return offset_usec ? clock_boot_usec() + offset_usec - cluster_usec : 0;
}

void agent_clock_learn(const Mu__Reply *reply, int64_t sent_usec)
{
	const int64_t window_usec = AUTH_WINDOW_SEC * INT64_C(1000000);
	int64_t wall_usec = clock_wall_usec(), boot_usec = clock_boot_usec();

	if (reply->has_log_usec)
		birth_offset_usec = reply->log_usec - agent_clock_usec();
	if (reply->has_cluster_usec) {
		cluster_offset_usec[1] = cluster_offset_usec[0];
		cluster_offset_usec[0] = reply->cluster_usec - boot_usec;
	}
	/* After a pause of either side, the reply's times are old. */
	if (!reply->has_cluster_usec || boot_usec - sent_usec > window_usec / 4)
		return;
	int64_t ahead_usec = wall_usec - reply->cluster_usec;

	if (llabs(ahead_usec) <= CLOCK_STEP_USEC) {
		base_usec = wall_usec - boot_usec;
		checked = true;
	}
	fault[0] = '\0';
	if (llabs(ahead_usec) > window_usec && llabs(wall_usec - reply->wall_usec) > window_usec)
		(void)snprintf(
		    fault, sizeof fault,
		    "Wrong clock: it is more than %d s %s the controllers'; synchronize the node's clock",
		    AUTH_WINDOW_SEC, ahead_usec > 0 ? "ahead of" : "behind");
}

const char *agent_clock_fault(void)
{
	return fault[0] ? fault : NULL;
}
