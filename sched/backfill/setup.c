/* sched/backfill/setup.c: see setup.h. */
#include "sched/backfill/setup.h"

#include "proto/config/keys.h"
#include "sched/backfill/free_nodes.h"
#include "sched/backfill/idle_gpus.h"
#include "sched/backfill/limit_guard.h"
#include "sched/backfill/memo.h"
#include "sched/backfill/plan_bounds.h"
#include "sched/policy/homes_open.h"
#include "sched/state/plan.h"

static void open_queues(struct sch_cycle *c)
{
	const Mu__ClusterRow *cluster = c->st->cluster;

	c->queue_count = c->st->part_count;
	c->queue = mu_arena_alloc(c->arena, (c->queue_count + 1) * sizeof(c->queue[0]));
	for (uint32_t i = 0; i < c->queue_count; i++) {
		c->queue[i].part = c->st->part[i];
		c->queue[i].tier = sch__tier(c->st->part[i]);
		c->queue[i].seen_key = i < cluster->n_seen ? cluster->seen[i] : 0;
	}
}

void sch__cycle_open(struct sch_cycle *c, const struct sch_state *st, uint32_t budget, struct mu_arena *arena)
{
	*c = (struct sch_cycle){.st = st,
				.arena = arena,
				.now_usec = st->cluster->now_usec,
				.min_age_usec =
				    mu_conf_SchedulerParameters_bf_min_age_reserve(sch__conf(st)) * SCH_USEC,
				.budget = budget ? budget : 1,
				.at.tier = UINT32_MAX,
				.extra.arena = arena};
	sch__overlay_init(&c->overlay, st, arena);
	mu_bits_copy(&c->available, &st->open);
	c->memo = mu_arena_alloc(arena, sizeof(*c->memo));
	c->pick = mu_arena_reserve(arena, (st->node_count + 1) * sizeof(c->pick[0]));
	c->choices = mu_arena_reserve(arena, (st->resvs.count + 1) * sizeof(void *));
	c->ledger = sch__ledger_open(st, arena);
	if (c->ledger)
		sch__homes_take(c->ledger);
	c->has_idle_victims = sch__has_idle_victims(st, false);
	sch__limit_guard_open(c);
	open_queues(c);
}

void sch__cycle_close(struct sch_cycle *c)
{
	sch__journal_done(&c->journal);
	if (c->ledger)
		sch__homes_give_back(c->ledger->homes);
	for (uint32_t i = 0; i < c->queue_count; i++)
		sch__walk_done(&c->queue[i].walk);
	sch__free_nodes_done(c);
	sch__memo_done(c);
	sch__plan_bounds_done(c);
	sch__limit_guard_done(c);
	mu_bits_free(&c->available);
	mu_bits_free(&c->held_for_suspended);
	mu_bits_free(&c->home_nodes);
	mu_bits_free(&c->vacated);
	mu_bits_free(&c->awaited);
	mu_bits_free(&c->named);
	mu_map_clear(&c->suspended.jobs);
	mu_map_clear(&c->extra.tally);
	sch__overlay_free(&c->overlay);
}
