/* sched/apply/evolve_level.c: raising the feature version, and converting the state to the new version's rules. */
#include "proto/config/conf_fields.h"
#include "sched/apply/evolve_cluster.h"
#include "sched/apply/gpu_identity.h"
#include "sched/apply/load.h"
#include "sched/fault/released/adopt.h"
#include "sched/job/evolve_attempt.h"
#include "sched/job/resolve.h"
#include "sched/needs/shape.h"
#include "sched/node/power.h"
#include "sched/policy/jobcomp.h"
#include "sched/policy/priority.h"
#include "sched/record/handlers.h"
#include "sched/record/homes_cache.h"
#include "sched/record/intern.h"
#include "sched/record/released_options.h"
#include "sched/record/state.h"
#include "sched/record/timeline_cache.h"
#include "sched/state/cluster.h"
#include "sched/state/digest.h"
#include "sched/state/fairshare.h"
#include "sched/state/inventory.h"
#include "sched/state/precedence.h"
#include "sched/state/queue.h"
#include "sched/state/tally.h"

/* Unlike a reconfiguration, this keeps what scontrol has changed in nodes and partitions. */
static void enable_ignored_settings(struct sch_state *st)
{
	bool was_responsive = st->accounts.policy.responsive;

	if (!mu_config_enable_all_settings(st->config.row->config))
		return;
	sch__touch(st, &st->config.rec);
	sch__config_derive(st);
	for (uint32_t i = 0; i < st->part_count && sch__conf(st)->disable_root_jobs; i++) {
		Mu__PartitionConf *conf = st->part[i]->row->conf;

		if (!conf->has_disable_root_jobs) {
			SCH_SET(conf, disable_root_jobs, true);
			sch__touch(st, &st->part[i]->rec);
		}
	}
	sch__rank_all(st);
	sch__policy(st);
	sch__order_again(st);
	if (was_responsive != st->accounts.policy.responsive)
		sch__priorities_reset(st);
}

static void add_extra_keys(struct sch_state *st, const Mu__KeyList *keys)
{
	Mu__Config *config = st->config.row->config;

	if (!keys)
		return;
	mu__key_list__free_unpacked(config->extra, NULL); /* Below feature version 7 there are none. */
	config->extra = sch__copy_message(&keys->base);
	sch__touch(st, &st->config.rec);
	sch__config_derive(st);
}

/* Nodes without jobs choose their specialized cores again, because compat_core_spec has ended. */
static void end_compat_core_spec(struct sch_state *st)
{
	for (uint32_t i = 0; i < st->node_count; i++)
		if (st->node[i]->row->spreads_core_spec != sch__inventory_spreads_spec(st, st->node[i]))
			sch__node_refresh_inventory(st, st->node[i]);
	sch__rank_all(st);
	sch__policy(st);
	sch__order_again(st);
}

static void split_classes(struct sch_state *st)
{
	for (uint32_t i = 0; i < st->node_count; i++) {
		sch__node_unclass(st, st->node[i]);
		sch__node_class(st, st->node[i]);
	}
	sch__homes_cache_drop(st);
	sch__timeline_cache_drop(st);
}

/* Below SCH_LEVEL_KEPT_JOB_GPUS, the shape of such a job may or may not have its GPUs. */
static bool has_fewer_gpus_than_nodes(const struct sch_state *st, const struct sch_job *j)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct sch_want w = {0};

	if (j->nodes_min < 2)
		return false;
	sch__want_size_of(st, j, sch__spec_open(j->spec, &arena), &w);
	return w.job_gpus && w.job_gpus < j->nodes_min;
}

static void restore_job_gpus(struct sch_state *st)
{
	uint64_t id = 0;

	for (struct sch_job *j = sch__job_from(st, 0, &id); j; j = sch__job_from(st, id + 1, &id)) {
		struct sch_shape *old = j->shape;

		if (j->state != JOB_PENDING || !has_fewer_gpus_than_nodes(st, j))
			continue;
		sch__queue_out(st, j);
		sch__load_shape(st, j);
		sch__shape_drop(st, &old);
		sch__queue_in(st, j);
		sch__touch(st, &j->rec);
	}
}

static void recount_limits(struct sch_state *st, int sign)
{
	sch__recount_partition_qos(st, sign);
	sch__recount_running(st, sign);
}

int sch__evolve_level_raised(struct sch_ev *ev)
{
	const Mu__LevelRaised *l = ev->event->level_raised;
	Mu__ClusterRow *c = ev->st->cluster;
	uint32_t old_level = c->level;
	if (l->level <= c->level || !sch_founded(ev->st))
		return mu_fail(&ev->err, MU_EVOID, "The State is at level %u already", c->level);
	for (size_t i = 0; i < c->n_voter; i++)
		if (c->voter[i]->level < l->level)
			return mu_fail(&ev->err, MU_EVOID, "A controller has not reported level %u yet",
				       l->level);
	sch__usage_settle_all(ev->st); /* By the rules up to now. */
	/* Jobs are counted, and their deadlines are due, by the same rules from this level on. */
	bool other_rules = !sch__since(ev->st, SCH_LEVEL_ACCOUNTING);
	bool had_compat_core_spec = sch__released_option_acts(ev->st, SCH_COMPAT_CORE_SPEC);
	sch__recount_started(ev->st, -1);
	if (other_rules)
		recount_limits(ev->st, -1);
	c->level = l->level;
	sch__policy(ev->st);
	if (other_rules)
		recount_limits(ev->st, 1);
	sch__recount_started(ev->st, 1);
	sch__order_again(ev->st);
	if (sch__since(ev->st, SCH_LEVEL_ALL_SETTINGS))
		enable_ignored_settings(ev->st);
	if (sch__since(ev->st, SCH_LEVEL_EXTRA_KEYS))
		add_extra_keys(ev->st, l->extra_keys);
	if (had_compat_core_spec && sch__since(ev->st, SCH_LEVEL_NO_COMPAT_OPTIONS))
		end_compat_core_spec(ev->st);
	if (sch__since(ev->st, SCH_LEVEL_CLASS_CORES))
		split_classes(ev->st);
	if (sch__since(ev->st, SCH_LEVEL_KEPT_JOB_GPUS))
		restore_job_gpus(ev->st);
	sch__gpu_drains_follow_all(ev);
	sch__released_faults_end(ev, old_level, sch__job_settle);
	sch__pass_restart(ev->st);
	if (other_rules)
		sch__due_follow_level(ev->st);
	sch__power_configure(ev);
	sch__jobcomp_configure(ev);
	return 0;
}
