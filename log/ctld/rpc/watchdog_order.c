/* log/ctld/rpc/watchdog_order.c: see watchdog_order.h. */
#include "log/ctld/rpc/watchdog_order.h"

#include <string.h>

#include "log/ctld/runtime/health.h"
#include "log/ctld/runtime/post.h"
#include "proto/schema/pb.h"
#include "proto/value/freeze_rule.h"
#include "sched/watchdog_status.h"

enum { LARGE_CLUSTER_MSEC = 1000 };

static struct {
	struct mu_arena arena;
	Mu__Witnesses *list; /* NULL before the first refresh */
	uint64_t pos;
	int64_t listed_msec;
} witnesses;

static void set_hash(Mu__Witnesses *list)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	struct mu_hash hash;

	mu_pb_pack(&list->base, &bytes);
	mu_hash_bytes(bytes.data, bytes.len, &hash);
	memcpy(&list->hash, &hash, sizeof list->hash);
	list->has_hash = true;
}

bool ctl_watchdog_refresh(struct ctl *c)
{
	bool must_wait = sch_node_count(c->st) > MU_WITNESSES_MAX &&
			 ctl_mono_msec() - witnesses.listed_msec < LARGE_CLUSTER_MSEC;

	if (!sch_founded(c->st) || witnesses.pos == sch_pos(c->st) || must_wait)
		return false;
	uint64_t former_hash = witnesses.list ? witnesses.list->hash : 0;

	mu_arena_reset(&witnesses.arena);
	witnesses.list = sch_witnesses(c->st, &witnesses.arena);
	witnesses.pos = sch_pos(c->st);
	witnesses.listed_msec = ctl_mono_msec();
	set_hash(witnesses.list);
	return !witnesses.list->is_sample && witnesses.list->hash != former_hash;
}

static const Mu__NodeRow *row_with_watchdog(const struct ctl *c, const struct ctl_poll *p)
{
	const Mu__NodeRow *row = sch_node(c->st, p->node);

	return row && row->freezes_runs && witnesses.list ? row : NULL;
}

/* One node more or less changes the majority only in a small cluster. */
bool ctl_watchdog_has_news(const struct ctl *c, const struct ctl_poll *p)
{
	return row_with_watchdog(c, p) && !witnesses.list->is_sample &&
	       p->witnesses_hash != witnesses.list->hash;
}

bool ctl_watchdog_order(const struct ctl *c, const struct ctl_poll *p, Mu__WatchdogOrder *ret)
{
	const Mu__NodeRow *row = row_with_watchdog(c, p);

	if (!row)
		return false;
	mu__watchdog_order__init(ret);
	ret->has_timeout_sec = ret->has_renews_lease = true;
	ret->timeout_sec = sch_watchdog_sec(c->st, row);
	ret->renews_lease = c->leader && ctl_health_available();
	if (p->witnesses_hash != witnesses.list->hash)
		ret->witnesses = witnesses.list;
	return true;
}
