/* log/previous/ctld/window.c: see window.h. */
#include "log/previous/ctld/window.h"

#include <stdio.h>

#include "log/ctld/commit/own_event.h"
#include "log/ctld/runtime/clock.h"
#include "log/ctld/runtime/post.h"
#include "log/os/diag.h"
#include "proto/schema/pb.h"
#include "proto/schema/version.h"

enum { ROUND_MSEC = 2000, WEEK_SEC = 7 * 24 * 3600 };

static _Atomic int64_t until_usec[PREVIOUS_CLUSTERS_MAX];
/* The node that was last found to keep the window open. It spares a walk over all nodes in most rounds. */
static char awaited[AUTH_NODE_MAX + 1];

void previous_window_follow(unsigned cluster, const struct sch_state *st)
{
	bool is_before_tls = sch_founded(st) && sch_level(st) <= MU_PREVIOUS_LEVEL;

	atomic_store(&until_usec[cluster],
		     is_before_tls ? INT64_MAX : sch_cluster(st)->previous_protocol_until_usec);
}

bool previous_window_is_open(int64_t now_usec)
{
	for (unsigned i = 0; i < PREVIOUS_CLUSTERS_MAX; i++)
		if (now_usec < atomic_load(&until_usec[i]))
			return true;
	return false;
}

/* An empty controller has feature version 0: it may be joining a cluster that is being upgraded. */
bool previous_window_allows_peers(void *ctl)
{
	const struct ctl *c = ctl;

	return sch_level(c->st) <= MU_PREVIOUS_LEVEL;
}

static void propose_end(struct ctl *c, int64_t end_usec)
{
	Mu__Event event = MU__EVENT__INIT;
	Mu__PreviousProtocolSet set = MU__PREVIOUS_PROTOCOL_SET__INIT;

	set.has_until_usec = true;
	set.until_usec = end_usec;
	event.kind_case = MU__EVENT__KIND_PREVIOUS_PROTOCOL_SET;
	event.previous_protocol_set = &set;
	ctl_propose_own(c, &event);
}

void previous_window_open(struct ctl *c)
{
	propose_end(c, INT64_MAX);
}

/* An agent of this release registers again when the feature version has risen, and then reports its watchdog. */
static bool has_previous_agent(const Mu__NodeRow *node)
{
	return node && node->boot_id.len && !node->freezes_runs;
}

static int find_previous_agent(void *ret_name, const struct sch_key *key, const uint8_t *row, size_t len)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__NodeRow *node = (Mu__NodeRow *)mu_pb_unpack(&mu__node_row__descriptor, row, len, &arena);

	if (!has_previous_agent(node))
		return 0;
	(void)snprintf(ret_name, AUTH_NODE_MAX + 1, "%s", node->name);
	return 1;
}

const char *previous_window_awaited(const struct ctl *c)
{
	return c->role == LOG_LEADER && *awaited ? awaited : NULL;
}

void previous_window_housekeeping(struct ctl *c)
{
	static int64_t last_msec;

	if (c->role != LOG_LEADER || !c->leader_ready || c->suspect || c->in_flight >= CTL_IN_FLIGHT ||
	    sch_cluster(c->st)->previous_protocol_until_usec != INT64_MAX ||
	    ctl_mono_msec() - last_msec < ROUND_MSEC)
		return;
	last_msec = ctl_mono_msec();
	if (has_previous_agent(sch_node(c->st, awaited)) ||
	    sch_rows(c->st, SCH_ROW_NODE, find_previous_agent, awaited))
		return;
	*awaited = '\0';
	diag_info("All nodes use TLS. In a week, the commands of Muster " MU_PREVIOUS_VERSION
		  " stop working on other hosts than controllers.");
	propose_end(c, sch_now_usec(c->st) + WEEK_SEC * INT64_C(1000000));
	ctl_propose_flush(c, true);
}
