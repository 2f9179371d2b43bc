/* sched/apply/due.c: when there is something to decide, and when time alone will make it so. */
#include "sched/apply/due.h"
#include "proto/config/conf_fields.h"
#include "sched/apply/evolve_resv.h"
#include "sched/cycle_pause.h"
#include "sched/node/timeouts.h"
#include "sched/policy/factor.h"
#include "sched/policy/limit.h"
#include "sched/state/account_quota.h"
#include "sched/state/cluster.h"
#include "sched/state/plan.h"
#include "sched/state/resv_summary.h"
#include "sched/state/work.h"

/* When the first silent node is to be given up; 0: never. */
static int64_t silence_due(const struct sch_state *st)
{
	const Mu__Config *c = sch__conf(st);
	int64_t timeout = mu_config_slurmd_timeout_sec(c) * SCH_USEC,
		first = INT64_MAX;
	const struct sch_node *n = mu_map_seek(&st->silent, NULL, 0, 0, NULL, NULL);
	if (!timeout)
		return 0;
	if (n)
		first = n->silent_key;
	if (st->heard_count && st->cluster->heard_usec < first)
		first = st->cluster->heard_usec;
	if (first == INT64_MAX)
		return 0;
	if (first < sch__silence_start(st))
		first = sch__silence_start(st);
	return first + timeout;
}

bool sch_node_loss_is_due(const struct sch_state *st)
{
	int64_t due = silence_due(st);
	return due && due <= st->cluster->now_usec;
}

static int64_t first_moment(const struct mu_map *map)
{
	const uint8_t *key = NULL;
	size_t len = 0;
	return mu_map_seek(map, NULL, 0, 0, &key, &len) ? (int64_t)mu_get_be64(key) : 0;
}

bool sch_cycles_are_paused(const struct sch_state *st)
{
	return sch__priorities_mixed(st) || sch__work_pauses_starts(st);
}

bool sch_wants_decide(const struct sch_state *st)
{
	int64_t now = st->cluster->now_usec, due = first_moment(&st->due);
	if (!sch_founded(st))
		return false;
	if (st->cluster->cursor || (due && due <= now) || sch_node_loss_is_due(st))
		return true;
	uint64_t seen = st->pass_basis > st->scratch->quiet_pos ? st->pass_basis : st->scratch->quiet_pos;
	return st->wake_pos > seen && !sch_cycles_are_paused(st);
}

/* While jobs are completing, the places that are kept for their successors are reviewed at each full minute. So is a queue
 * that the clock may open. */
static int64_t review_due(const struct sch_state *st)
{
	int64_t minute = 60 * SCH_USEC;
	bool is_reviewed = (sch__keeps_places(st) && st->ending.count) || sch__clock_may_open_queue(st);
	return is_reviewed ? (st->cluster->now_usec / minute + 1) * minute : 0;
}

int64_t sch_due_usec(const struct sch_state *st)
{
	int64_t first = 0, last_tick = st->cluster->last_tick_usec;
	int64_t v[] = {silence_due(st),
		       first_moment(&st->due),
		       first_moment(&st->begins),
		       first_moment(&st->tombs),
		       sch__priorities_due(st),
		       sch__limits_due(st),
		       sch__resv_due(st),
		       sch__resv_replace_due(st) ? last_tick + 1 : 0,
		       first_moment(&st->switch_waits),
		       first_moment(&st->resumes),
		       st->cluster->power_due_usec,
		       st->cluster->gpu_review_usec,
		       st->cluster->idle_period_end_usec,
		       st->cluster->fair_due_usec,
		       sch__plans_due(st, last_tick),
		       first_moment(&st->keepers),
		       review_due(st),
		       first_moment(&st->verdicts),
		       sch_work_count(st) ? st->cluster->now_usec : 0,
		       first_moment(&st->exempts)};
	if (v[3])
		v[3] += sch__min_job_age(st);
	for (size_t i = 0; i < sizeof(v) / sizeof(v[0]); i++) {
		if (v[i] && v[i] <= last_tick) /* Due already: a decision sees to the first two, the next tick
						  to the rest. */
			v[i] = i < 2 ? 0 : last_tick + 1;
		if (v[i] && (!first || v[i] < first))
			first = v[i];
	}
	return first;
}
