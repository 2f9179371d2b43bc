/* sched/apply/evolve_cluster.c: founding, configuration, partitions, leaders. */
#include "proto/config/conf_fields.h"
#include "proto/config/line_keys.h"
#include "sched/apply/vacate.h"
#include "sched/job/gpu_faults.h"
#include "sched/job/errand.h"
#include "proto/config/topology.h"
#include "proto/schema/fields.h"
#include "sched/apply/fence.h"
#include "sched/apply/gpu_identity.h"
#include "sched/apply/keep_partitions.h"
#include "sched/apply/node_labels.h"
#include "sched/apply/removed.h"
#include "sched/job/preempt.h"
#include "sched/node/power.h"
#include "sched/node/power_programs.h"
#include "sched/node/power_settings.h"
#include "sched/node/timeouts.h"
#include "sched/policy/priority.h"
#include "sched/policy/quota_setup.h"
#include "sched/record/state.h"

#include <assert.h>
#include <stddef.h>
#include <stdlib.h>

#include "proto/config/conf.h"
#include "proto/config/conf_fold.h"
#include "proto/config/conf_net.h"
#include "proto/config/partition_nodes.h"
#include "proto/value/hostlist.h"
#include "proto/schema/pb.h"
#include "proto/schema/version.h"
#include "sched/job/depend.h"
#include "sched/policy/config_history.h"
#include "sched/policy/enroll.h"
#include "sched/record/handlers.h"
#include "sched/apply/evolve_cluster.h"
#include "sched/apply/evolve_node.h"
#include "sched/apply/evolve_resv.h"
#include "sched/policy/dynamic_nodes.h"
#include "sched/policy/factor.h"
#include "sched/policy/jobcomp.h"
#include "sched/state/account.h"
#include "sched/state/cluster.h"
#include "sched/state/digest.h"
#include "sched/state/fairshare.h"
#include "sched/state/inventory.h"
#include "sched/record/merge.h"
#include "sched/state/plan.h"
#include "sched/state/precedence.h"
#include "sched/state/queue.h"
#include "sched/state/resv.h"
#include "sched/state/tally.h"
#include "sched/state/topology.h"
#include "sched/state/work.h"

/* ---- configuration ---- */

static bool name_fits(const char *name)
{
	return name && *name && strlen(name) <= SCH_KEY_MAX;
}

int sch__node_check_hardware(uint32_t level, const Mu__NodeConf *c, struct mu_err *err)
{
	if (c->cpus > SCH_CPUS_PER_NODE || c->sockets > SCH_CPUS_PER_NODE || c->threads_per_core > 64 ||
	    c->cores_per_socket > SCH_CPUS_PER_NODE || c->n_gres > SCH_GRES_PER_NODE ||
	    c->core_spec_count > SCH_CPUS_PER_NODE)
		return mu_fail(err, MU_ELIMIT, "Node %s has more CPUs or gres entries than a node can have",
			       c->name);
	for (size_t i = 0; i < c->n_gres; i++)
		if (!c->gres[i]->name ||
		    (c->gres[i]->count > SCH_CPUS_PER_NODE &&
		     !(level >= SCH_LEVEL_LARGE_COUNTS && !c->gres[i]->n_file && strcmp(c->gres[i]->name, "gpu"))))
			return mu_fail(err, MU_EGRES,
				       "Node %s: a gres entry without a name, or with more than %u units",
				       c->name, SCH_CPUS_PER_NODE);
	return 0;
}

/* SEEN is NULL if the names are known to differ. */
static int check_node(const struct sch_state *st, uint32_t level, const Mu__NodeConf *c, size_t order,
		      struct mu_map *seen, struct mu_err *err)
{
	const struct sch_node *old = sch__node_near(st, c->name, order);
	if (!name_fits(c->name) || (seen && mu_map_put_str(seen, c->name, (void *)c)))
		return mu_fail(err, MU_EINVAL, "Node name \"%s\" is empty, too long, or given twice",
			       c->name ? c->name : "");
	int rc = sch__node_check_hardware(level, c, err);
	if (rc)
		return rc;
	if (old && old->hold_count && !sch__inventory_same(st, old, c))
		return mu_fail(err, MU_EBUSY, "Node %s has jobs; drain it before changing its CPUs or gres",
			       c->name);
	return 0;
}

static int check_parts(const struct sch_state *st, const Mu__Config *c, struct mu_err *err)
{
	struct mu_map seen = {0};
	int rc = 0;
	for (size_t i = 0; i < c->n_partition && !rc; i++)
		if (!name_fits(c->partition[i]->name) ||
		    mu_map_put_str(&seen, c->partition[i]->name, c->partition[i]))
			rc = mu_fail(err, MU_EINVAL, "A partition's name is empty, too long, or given twice");
	for (uint32_t i = 0; i < st->part_count && !rc; i++)
		if (st->part[i]->job_refs && !mu_map_get_str(&seen, st->part[i]->row->conf->name))
			rc = mu_fail(err, MU_EBUSY, "Partition %s has jobs; it cannot be removed",
				     st->part[i]->row->conf->name);
	mu_map_clear(&seen);
	return rc;
}

static bool has_same_node_names(const struct sch_state *st, const Mu__Config *c)
{
	if (c->n_node != st->node_count)
		return false;
	for (size_t i = 0; i < c->n_node; i++)
		if (!sch__same(st->node[i]->row->name, c->node[i]->name))
			return false;
	return true;
}

static int check_config(const struct sch_state *st, uint32_t level, const Mu__Config *c, struct mu_err *err)
{
	struct mu_map seen = {0};
	int rc = 0;
	if (c->n_node > SCH_NODES_MAX || c->n_partition > SCH_NODES_MAX)
		return mu_fail(err, MU_ELIMIT, "More than %u nodes or partitions", SCH_NODES_MAX);
	bool same_names = has_same_node_names(st, c);
	for (size_t i = 0; i < c->n_node && !rc; i++)
		rc = check_node(st, level, c->node[i], i, same_names ? NULL : &seen, err);
	for (uint32_t i = 0; i < st->node_count && !rc && !same_names; i++)
		if ((st->node[i]->hold_count || st->node[i]->test.job) && !mu_map_get_str(&seen, st->node[i]->row->name))
			rc = mu_fail(err, MU_EBUSY, "Node %s has jobs; it cannot be removed",
				     st->node[i]->row->name);
	mu_map_clear(&seen);
	return rc ? rc : check_parts(st, c, err);
}

/* A node that had jobs when its configuration came has not got its new inventory yet. For any other this changes no
 * row, and inventory_level only saves the time. That field is in no row, so no charge or deferral may depend on it. */
void sch__node_refresh_inventory(struct sch_state *st, struct sch_node *n)
{
	bool has_same_spread = n->row->spreads_core_spec == sch__inventory_spreads_spec(st, n);
	if (n->hold_count || (n->inventory_level == st->cluster->level && has_same_spread))
		return;
	sch__node_unclass(st, n);
	sch__inventory_set(st, n, NULL);
	sch__touch(st, &n->rec);
}

static void set_order(struct sch_state *st, struct sch_node *n, uint32_t order)
{
	if (n->order != order)
		sch__touch(st, &n->rec);
	n->order = order;
	SCH_SET(n->row, order, order);
}

/* N must be in no class. */
static void set_definition(struct sch_state *st, struct sch_node *n, const Mu__NodeConf *c)
{
	Mu__NodeConf *conf = sch__copy_message(&c->base);
	if (n->row->conf)
		mu__node_conf__free_unpacked(n->row->conf, NULL);
	n->row->conf = conf;
	n->inventory_level = 0;
	sch__inventory_set(st, n, NULL);
	sch__touch(st, &n->rec);
}

/* Sets *DEFERRED if the node's labels are left to a later slice. */
static struct sch_node *set_node(struct sch_state *st, const Mu__NodeConf *c, uint32_t order, bool *deferred)
{
	struct sch_node *n = sch__node_near(st, c->name, order);
	bool same_hardware = n && n->row->conf && sch__same_but_labels(n->row->conf, c, &st->scratch->row);
	bool same_labels = same_hardware && sch__same_labels(n->row->conf, c);
	if (same_labels || (same_hardware && !sch__work_left(st))) {
		if (!same_labels)
			*deferred = true;
		set_order(st, n, order);
		sch__node_refresh_inventory(st, n);
		return n;
	}
	sch__work_spend(st, SCH_COST_CHANGE);
	if (n)
		sch__node_unclass(st, n);
	if (!n) {
		Mu__NodeRow *row = calloc(1, sizeof(*row));
		if (!row)
			abort();
		mu__node_row__init(row);
		row->name = sch__strdup(c->name);
		sch__node_initial_state(st, row, c);
		sch__node_build(st, row, &n);
	}
	if (n->row->base_state == NODE_FUTURE && n->row->conf && sch__same(n->row->conf->state, "FUTURE") &&
	    !sch__same(c->state, "FUTURE") && sch__since(st, SCH_LEVEL_DYNAMIC_NODES))
		n->row->base_state = NODE_UNKNOWN;
	set_order(st, n, order);
	set_definition(st, n, c);
	return n;
}

/* The first OWN nodes of C are the configuration's, and the rest are dynamic. True if labels are left to do. */
static bool set_nodes(struct sch_state *st, const Mu__Config *c, size_t own)
{
	bool deferred = false;
	struct sch_node **list = sch__alloc(st, c->n_node * sizeof(list[0]));
	/* Comparing and ranking all nodes cannot wait, so on a large cluster it leaves no budget for labels. */
	sch__work_spend(st, c->n_node * SCH_COST_VISIT);
	for (uint32_t i = 0; i < st->node_count; i++)
		sch__node_moments_drop(st, st->node[i]);
	for (size_t i = 0; i < c->n_node; i++) {
		list[i] = set_node(st, c->node[i], (uint32_t)i, &deferred);
		if (i < own && list[i]->row->flags & NODE_FLAG_DYNAMIC_NORM) {
			list[i]->row->flags &= ~(uint32_t)NODE_FLAG_DYNAMIC_NORM;
			sch__touch(st, &list[i]->rec);
		}
	}
	for (uint32_t i = 0; i < st->node_count; i++) {
		struct sch_node *n = st->node[i];
		if (n->order < c->n_node && list[n->order] == n)
			continue;
		sch__node_unclass(st, n);
		mu_map_del_str(&st->node_by_name, n->row->name);
		sch__gone(st, &n->rec);
	}
	sch__free(st, st->node, st->node_count * sizeof(st->node[0]));
	sch__free(st, st->by_rank, st->node_count * sizeof(st->node[0]));
	st->node = list;
	st->node_count = (uint32_t)c->n_node;
	st->by_rank = sch__alloc(st, c->n_node * sizeof(list[0]));
	for (uint32_t i = 0; i < st->node_count; i++)
		sch__node_moments_index(st, st->node[i]);
	return deferred;
}

/* A partition's nodes as names: given expanded, or as text ("ALL", a host list). */
static int expand(const struct sch_state *st, Mu__PartitionConf *conf, struct mu_arena *arena,
		  struct mu_err *err)
{
	char **names = NULL;
	size_t count = 0;
	if (conf->n_node || !conf->nodes || !*conf->nodes)
		return 0;
	if (strcasecmp(conf->nodes, "ALL") == 0) {
		names = mu_arena_alloc(arena, (st->node_count + 1) * sizeof(names[0]));
		for (; count < st->node_count; count++)
			names[count] = st->node[count]->row->name;
	} else {
		int rc = mu_hostlist_expand(conf->nodes, SCH_NODES_MAX, arena, &names, &count, err);
		if (rc)
			return rc;
	}
	conf->node = names;
	conf->n_node = count;
	return 0;
}

static void set_part(struct sch_state *st, const Mu__PartitionConf *conf, uint32_t order)
{
	struct sch_part *p = sch__part(st, conf->name);
	Mu__PartitionConf *copy = sch__copy_message(&conf->base);
	if (!copy->has_disable_root_jobs && sch__conf(st)->disable_root_jobs)
		SCH_SET(copy, disable_root_jobs, true);
	if (!p) {
		Mu__PartitionRow *row = calloc(1, sizeof(*row));
		if (!row)
			abort();
		mu__partition_row__init(row);
		row->conf = copy;
		p = sch__part_build(st, row);
	} else {
		mu__partition_conf__free_unpacked(p->row->conf, NULL);
		p->row->conf = copy;
	}
	p->order = order;
	SCH_SET(p->row, order, order);
	sch__touch(st, &p->rec);
}

static void drop_part(struct sch_state *st, struct sch_part *p)
{
	mu_map_del_str(&st->part_by_name, p->row->conf->name);
	sch__gone(st, &p->rec);
}

/* What a change of the configuration means for the jobs that are there. Each costs a walk, so most changes have none. */
struct consequences {
	bool partition_qos, tres, backstops, requeue;
};

static void compare_partition(const struct sch_state *st, const Mu__PartitionConf *conf, struct consequences *ret)
{
	const struct sch_part *p = sch__part(st, conf->name);
	const Mu__PartitionConf *old = p ? p->row->conf : NULL;
	if (!sch__same(old ? old->qos : NULL, conf->qos))
		ret->partition_qos = true;
	if (old && (old->has_over_time_limit_sec != conf->has_over_time_limit_sec ||
		    old->over_time_limit_sec != conf->over_time_limit_sec))
		ret->backstops = true;
}

static struct consequences compare_config(const struct sch_state *st, const Mu__Config *c)
{
	const Mu__Config *old = sch__conf(st);
	enum mu_conf_key key = MU_KEY_AccountingStorageTRES;
	struct consequences changed = {.tres = !sch__same(mu_conf_text(old, key), mu_conf_text(c, key)),
				       .backstops = old->kill_wait_sec != c->kill_wait_sec ||
						    old->over_time_limit_sec != c->over_time_limit_sec};
	changed.requeue = old->has_job_requeue != c->has_job_requeue || old->job_requeue != c->job_requeue;
	for (size_t i = 0; i < c->n_partition; i++)
		compare_partition(st, c->partition[i], &changed);
	return changed;
}

/* Usage must be settled by the old rules before others apply. That rewrites every association. */
static bool must_settle_usage(const struct sch_state *st, const Mu__Config *c)
{
	static const enum mu_conf_key keys[] = {MU_KEY_PriorityDecayHalfLife, MU_KEY_PriorityUsageResetPeriod,
						MU_KEY_AccountingStorageTRES};
	if (!sch__since(st, SCH_LEVEL_SLICES))
		return true;
	for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++)
		if (!sch__same(mu_conf_text(sch__conf(st), keys[i]), mu_conf_text(c, keys[i])))
			return true;
	return false;
}

static void recount(struct sch_state *st, struct consequences changed, int sign)
{
	if (changed.partition_qos)
		sch__recount_partition_qos(st, sign);
	if (changed.tres)
		sch__recount_running(st, sign);
}

/* The stored slurm.conf lacks the new controller, so hosts generate one instead. */
static void keep_files_but_main(const struct sch_ev *ev, Mu__ConfigRow *row)
{
	const Mu__ConfigRow *old = ev->st->config.row;
	row->file = mu_arena_alloc(ev->arena, (old->n_file + 1) * sizeof(row->file[0]));
	row->n_file = 0;
	for (size_t i = 0; i < old->n_file; i++)
		if (!sch__same(old->file[i]->name, "slurm.conf"))
			row->file[row->n_file++] = old->file[i];
}

/* ROW borrows the files and HASH. */
static void keep_files(const struct sch_ev *ev, Mu__ConfigRow *row, struct mu_hash *hash)
{
	bool founding = ev->event->kind_case == MU__EVENT__KIND_FOUNDED;
	if (!sch__since(ev->st, SCH_LEVEL_CONF_FILES))
		return;
	row->file = founding ? ev->event->founded->file : ev->event->config_set->file;
	row->n_file = founding ? ev->event->founded->n_file : ev->event->config_set->n_file;
	if (!founding && ev->event->config_set->add_controllers)
		keep_files_but_main(ev, row);
	if (!row->n_file)
		return;
	sch__config_hash_files(row->config, row->file, row->n_file, hash);
	row->has_file_hash = true;
	row->file_hash = (ProtobufCBinaryData){sizeof(hash->b), hash->b};
}

/* KEPT is what came, which the row keeps; C is the same with every node spelt out. */
static void apply_config(struct sch_ev *ev, Mu__Config *kept_config, Mu__Config *c, size_t own_nodes)
{
	sch__nodes_follow_config(ev, c);
	struct sch_state *st = ev->st;
	struct mu_map kept = {0};
	const struct sch_policy *policy = &st->accounts.policy, before = *policy;
	struct consequences changed = st->jobs.count ? compare_config(st, c) : (struct consequences){0};
	bool settles_usage = must_settle_usage(st, c);
	Mu__ConfigRow *old = st->config.row;
	Mu__ConfigRow row = MU__CONFIG_ROW__INIT;
	struct mu_hash file_hash;
	struct sch_timeouts timeouts = sch__timeouts_running(ev);
	struct sch_returning returning = sch__removed_update(ev, c, &row);
	SCH_SET(st->cluster, purge_from_usec, 0);
	sch__power_keep_exclusions(st, kept_config);
	row.config = kept_config;
	keep_files(ev, &row, &file_hash);
	sch__config_history_extend(ev, &row);
	SCH_SET(&row, since_pos, ev->at->pos);
	SCH_SET(&row, since_usec, ev->now);
	row.author = ev->author->user;
	st->config.row = sch__copy_message(&row.base);
	mu__config_row__free_unpacked(old, NULL);
	sch__touch(st, &st->config.rec);
	if (settles_usage)
		sch__usage_settle_all(st);
	sch__config_derive(st);
	if (set_nodes(st, c, own_nodes))
		sch__labels_defer(ev);
	sch__removed_restore(ev, returning);
	recount(st, changed, -1);
	for (size_t i = 0; i < c->n_partition; i++)
		mu_map_put_str(&kept, c->partition[i]->name, c);
	for (uint32_t i = 0; i < st->part_count; i++)
		if (!mu_map_get_str(&kept, st->part[i]->row->conf->name))
			drop_part(st, st->part[i]);
	mu_map_clear(&kept);
	for (size_t i = 0; i < c->n_partition; i++)
		set_part(st, c->partition[i], (uint32_t)i);
	sch__parts_order(st);
	sch__rank_all(st);
	sch__gpu_drains_follow_all(ev);
	sch__policy(st);
	recount(st, changed, 1);
	if (st->accounts.quotas && (changed.requeue || changed.tres)) /* These decide how jobs count. */
		sch__quota_setup(st);
	if (changed.backstops)
		sch__due_again(st);
	if (st->cluster->next_job_id < c->first_job_id)
		st->cluster->next_job_id = c->first_job_id;
	sch__order_again(st);
	if (sch__since(st, SCH_LEVEL_RESPONSIVE) &&
	    (before.multifactor != policy->multifactor || before.responsive != policy->responsive))
		sch__priorities_reset(st);
	sch__timeouts_restart_lowered(ev, &timeouts);
	sch__errands_config(ev);
	sch__power_configure(ev);
	sch__jobcomp_configure(ev);
	sch__pass_restart(st);
}

/* Below these levels the configuration is kept as by a program that does not know the fields. */
static void drop_later_fields(Mu__Config *c, uint32_t level)
{
	if (level < SCH_LEVEL_BLOCKS)
		c->n_block_size = 0;
	if (level < SCH_LEVEL_PLANS)
		c->has_plan_options = c->plan_options = false;
	if (level < SCH_LEVEL_SEGMENTS)
		c->has_ranks_by_topology = c->ranks_by_topology = false;
	if (level < SCH_LEVEL_NEW_FIELDS)
		c->has_disable_root_jobs = c->disable_root_jobs = false;
	if (level < SCH_LEVEL_NODE_TOPOLOGY)
		c->has_node_topology = c->node_topology = false;
	if (level < SCH_LEVEL_CONFIG_ORIGIN)
		c->has_reconfig_on_restart = c->reconfig_on_restart = false;
	if (level < SCH_LEVEL_CURRENT_CONFIG) {
		c->has_is_current = c->is_current = false;
		c->topology_name = NULL;
		c->n_other_topology = 0;
	}
	for (size_t i = 0; level < SCH_LEVEL_GPU_SHARES && i < c->n_node; i++)
		for (size_t g = 0; g < c->node[i]->n_gres; g++) {
			c->node[i]->gres[g]->n_gpu_shares = 0;
			c->node[i]->gres[g]->has_all_sharing = c->node[i]->gres[g]->all_sharing = false;
		}
}

int sch__evolve_founded(struct sch_ev *ev)
{
	const Mu__Founded *f = ev->event->founded;
	Mu__ClusterRow *c = ev->st->cluster;
	if (sch_founded(ev->st))
		return mu_fail(&ev->err, MU_EEXIST, "The cluster has been founded already");
	if (!f->config || !f->cluster_id.len || f->cluster_id.len > 64 || !f->level)
		return mu_fail(&ev->err, MU_EINVAL,
			       "A founding needs an identity, a level and a configuration");
	Mu__Config *full = NULL;
	drop_later_fields(f->config, f->level);
	if (f->level < SCH_LEVEL_DYNAMIC_NODES)
		f->config->n_node_set = 0;
	int rc = mu_conf_expand(f->config, SCH_NODES_MAX, ev->arena, &full, &ev->err);
	if (!rc)
		rc = check_config(ev->st, f->level, full, &ev->err);
	if (rc)
		return rc;
	sch__replace(&c->name, f->name ? f->name : f->config->cluster_name);
	sch__set_bytes(&c->cluster_id, &c->has_cluster_id, &f->cluster_id);
	sch__set_bytes(&c->public_key, &c->has_public_key, &f->public_key);
	c->level = f->level;
	if (f->always_encrypted && sch__since(ev->st, SCH_LEVEL_NETWORK))
		c->has_always_encrypted = c->always_encrypted = 1;
	SCH_SET(c, founded_on_request, f->on_request && sch__since(ev->st, SCH_LEVEL_NEW_FIELDS));
	c->next_job_id = f->config->first_job_id ? f->config->first_job_id : 1;
	apply_config(ev, f->config, full, sch__dynamic_keep(ev, full));
	sch__accounts_found(ev);
	return 0;
}

/* Unlike a whole configuration, this leaves what scontrol has changed in partitions and nodes. */
static void add_controllers(struct sch_ev *ev, const Mu__Config *from)
{
	struct sch_state *st = ev->st;
	Mu__ConfigRow *old = st->config.row, row = MU__CONFIG_ROW__INIT;
	Mu__Config config = *old->config;
	struct mu_hash file_hash;
	config.controller =
	    mu_arena_alloc(ev->arena, (config.n_controller + from->n_controller + 1) * sizeof(config.controller[0]));
	for (size_t i = 0; i < config.n_controller; i++)
		config.controller[i] = old->config->controller[i];
	for (size_t i = 0; i < from->n_controller; i++)
		if (from->controller[i]->name && !mu_conf_controller(&config, from->controller[i]->name))
			config.controller[config.n_controller++] = from->controller[i];
	if (config.n_controller == old->config->n_controller)
		return;
	row.config = &config;
	row.removed = old->removed;
	row.n_removed = old->n_removed;
	keep_files(ev, &row, &file_hash);
	sch__config_history_extend(ev, &row);
	SCH_SET(&row, since_pos, ev->at->pos);
	SCH_SET(&row, since_usec, ev->now);
	row.author = ev->author->user;
	st->config.row = sch__copy_message(&row.base);
	/* The new row takes over the old Config, from which derived state may borrow, with the new list. */
	Mu__Config *kept = old->config, *copy = st->config.row->config;
	config = *kept;
	kept->controller = copy->controller;
	kept->n_controller = copy->n_controller;
	copy->controller = config.controller;
	copy->n_controller = config.n_controller;
	st->config.row->config = kept;
	old->config = copy;
	mu__config_row__free_unpacked(old, NULL);
	sch__touch(st, &st->config.rec);
}

int sch__evolve_config_set(struct sch_ev *ev)
{
	Mu__Config *c = ev->event->config_set->config;
	if (!ev->author->operator_)
		return sch__refuse(&ev->err, MU_EPERM);
	if (!c)
		return mu_fail(&ev->err, MU_EINVAL, "No configuration was sent");
	if (ev->event->config_set->add_controllers && sch__since(ev->st, SCH_LEVEL_ADD_CONTROLLERS)) {
		add_controllers(ev, c);
		return 0;
	}
	Mu__Config *full = NULL;
	drop_later_fields(c, sch_level(ev->st));
	if (!sch__since(ev->st, SCH_LEVEL_DYNAMIC_NODES))
		c->n_node_set = 0; /* Older controllers drop the field. */
	int rc = mu_conf_expand(c, SCH_NODES_MAX, ev->arena, &full, &ev->err);
	size_t own_nodes = rc ? 0 : sch__dynamic_keep(ev, full);
	if (!rc)
		sch__keep_partitions(ev, full);
	if (!rc)
		rc = check_config(ev->st, sch_level(ev->st), full, &ev->err);
	if (!rc && sch__since(ev->st, SCH_LEVEL_ENROLL))
		rc = sch__enroll_check_config(ev->st, ev->event, &ev->err);
	if (rc)
		return rc;
	apply_config(ev, c, full, own_nodes);
	return 0;
}

/* ---- partitions by hand ---- */

/* Words that have no field of their own are a list by name; "" takes one away. */
static void merge_extra(struct sch_ev *ev, const Mu__PartitionConf *from, Mu__PartitionConf *into)
{
	size_t n = 0;
	Mu__KeyValue **list =
	    mu_arena_alloc(ev->arena, (into->n_extra + from->n_extra + 1) * sizeof(list[0]));
	for (size_t i = 0; i < into->n_extra; i++) {
		bool again = false;
		for (size_t k = 0; k < from->n_extra; k++)
			again = again || sch__same(into->extra[i]->key, from->extra[k]->key);
		if (!again)
			list[n++] = into->extra[i];
	}
	for (size_t k = 0; k < from->n_extra; k++)
		if (from->extra[k]->value && *from->extra[k]->value)
			list[n++] = from->extra[k];
	into->extra = list;
	into->n_extra = n;
}

/* Nodes that join come behind those that are there. */
static int change_nodes(struct sch_ev *ev, const Mu__PartitionUpdate *u, Mu__PartitionConf *c)
{
	struct mu_map less = {0};
	char **more = NULL, **out = NULL;
	size_t more_count = 0, out_count = 0, n = 0;
	int rc = u->nodes_more ? mu_hostlist_expand(u->nodes_more, SCH_NODES_MAX, ev->arena, &more,
						    &more_count, &ev->err)
			       : 0;
	if (!rc && u->nodes_less)
		rc = mu_hostlist_expand(u->nodes_less, SCH_NODES_MAX, ev->arena, &out, &out_count, &ev->err);
	if (rc)
		return sch__refuse(&ev->err, MU_ENODENAME);
	char **list = mu_arena_alloc(ev->arena, (c->n_node + more_count + 1) * sizeof(list[0]));
	for (size_t i = 0; i < out_count; i++)
		mu_map_put_str(&less, out[i], ev);
	for (size_t i = 0; i < c->n_node + more_count; i++) {
		char *name = i < c->n_node ? c->node[i] : more[i - c->n_node];
		if (!mu_map_put_str(&less, name, ev)) /* Once is enough. */
			list[n++] = name;
	}
	mu_map_clear(&less);
	struct mu_buf folded = {0};
	mu_hostlist_fold((const char *const *)list, n, &folded);
	c->node = list;
	c->n_node = n;
	c->nodes = mu_arena_strdup(ev->arena, folded.len ? (const char *)folded.data : "");
	mu_buf_free(&folded);
	return 0;
}

static void resolve_sets(struct sch_ev *ev, Mu__PartitionConf *conf)
{
	const struct sch_state *st = ev->st;
	Mu__NodeConf **all = mu_arena_alloc(ev->arena, (st->node_count + 1) * sizeof(all[0]));
	for (uint32_t i = 0; i < st->node_count; i++)
		all[i] = st->node[i]->row->conf;
	mu_partition_extend(sch__conf(st), conf, all, st->node_count, ev->arena);
}

/* As in Slurm, a new DefaultTime above MaxTime is ignored. With it, no job without --time could start. */
static bool ignores_default_time(const struct sch_state *st, const Mu__PartitionConf *given, const Mu__PartitionConf *old)
{
	const Mu__PartitionConf *max = given->has_max_time_sec ? given : old;
	return given->has_default_time_sec && max->has_max_time_sec && max->max_time_sec >= 0 &&
	       given->default_time_sec > max->max_time_sec && sch__since(st, SCH_LEVEL_SITE_REFUSALS);
}

/* The partition's configuration as U makes it; nothing is written. */
static int merge_part(struct sch_ev *ev, const Mu__PartitionUpdate *u, Mu__PartitionConf *merged)
{
	struct sch_state *st = ev->st;
	for (size_t i = 0; i < u->n_clear; i++) {
		const ProtobufCFieldDescriptor *f =
		    protobuf_c_message_descriptor_get_field(merged->base.descriptor, u->clear[i]);
		if (f && f->offset != offsetof(Mu__PartitionConf, name))
			mu_field_clear(&merged->base, f);
	}
	if (u->conf->nodes || u->conf->n_node) { /* A new list replaces the old one whole. */
		merged->node = NULL;
		merged->n_node = 0;
	}
	Mu__PartitionConf given = *u->conf;
	merge_extra(ev, &given, merged);
	given.n_extra = 0;
	if (ignores_default_time(st, &given, merged)) {
		SCH_SET(&given, default_time_sec, 0);
		(void)mu_fail(&ev->err, 0, "DefaultTime is above MaxTime, and is ignored");
	}
	sch__merge(&merged->base, &given.base);
	merged->has_max_nodes =
	    merged->has_max_nodes && merged->max_nodes != UINT32_MAX; /* unlimited again */
	bool has_sets = sch__since(st, SCH_LEVEL_DYNAMIC_NODES), listed = u->conf->nodes || u->conf->n_node;
	int rc = listed || !has_sets ? expand(st, merged, ev->arena, &ev->err) : 0;
	if (!rc && listed && has_sets)
		resolve_sets(ev, merged);
	if (!rc && (u->nodes_more || u->nodes_less))
		rc = change_nodes(ev, u, merged);
	for (size_t i = 0; i < merged->n_node && !rc; i++)
		if (!sch__node(st, merged->node[i]))
			rc = mu_fail(&ev->err, MU_ENODENAME, "%s: %s", mu_strerror(MU_ENODENAME),
				     merged->node[i]);
	if (!rc && u->conf->qos && *u->conf->qos && !sch__qos(st, sch__qos_name(st, u->conf->qos)))
		rc = sch__refuse(&ev->err, MU_EQOS);
	if (!rc && u->conf->alternate && *u->conf->alternate && !sch__part(st, u->conf->alternate))
		rc = sch__refuse(&ev->err, MU_EPARTITION);
	const char *topology = mu_partition_Topology(u->conf);
	if (!rc && sch__since(st, SCH_LEVEL_CURRENT_CONFIG) && mu_topology_find(sch__conf(st), topology) < 0)
		rc = mu_fail(&ev->err, MU_EINVAL, "Topology %.60s is not defined; add it to topology.yaml and run "
			     "scontrol reconfigure", topology);
	if (!rc && merged->has_max_nodes && merged->min_nodes > merged->max_nodes)
		rc = mu_fail(&ev->err, MU_EINVAL, "MinNodes (%u) is above MaxNodes (%u)", merged->min_nodes,
			     merged->max_nodes);
	return rc;
}

/* Which other one was it is so no more. */
static void one_default(struct sch_state *st, const struct sch_part *p)
{
	for (uint32_t i = 0; i < st->part_count; i++)
		if (st->part[i] != p && st->part[i]->row->conf->is_default) {
			st->part[i]->row->conf->is_default = 0;
			sch__touch(st, &st->part[i]->rec);
		}
}

int sch__evolve_partition_update(struct sch_ev *ev)
{
	struct sch_state *st = ev->st;
	const Mu__PartitionUpdate *u = ev->event->partition_update;
	struct sch_part *p = u->conf ? sch__part(st, u->conf->name) : NULL;
	if (!ev->author->operator_)
		return sch__refuse(&ev->err, MU_EPERM);
	if (!u->conf || !name_fits(u->conf->name))
		return sch__refuse(&ev->err, MU_EPARTITION);
	if (u->create && u->remove)
		return mu_fail(&ev->err, MU_EINVAL, "A partition cannot be created and removed at once");
	if (u->create ? p != NULL : p == NULL)
		return sch__refuse(&ev->err, u->create ? MU_EEXIST : MU_EPARTITION);
	if (u->remove && sch__partition_vacate(ev, p))
		return ev->err.code;
	Mu__PartitionConf merged = MU__PARTITION_CONF__INIT;
	if (p)
		merged = *p->row->conf;
	int rc = u->remove ? 0 : merge_part(ev, u, &merged);
	if (rc)
		return rc;
	if (merged.is_default && u->conf->is_default)
		one_default(st, p);
	struct consequences changed = {0};
	compare_partition(st, &merged, &changed);
	recount(st, changed, -1);
	if (u->remove)
		drop_part(st, p);
	else
		set_part(st, &merged,
			 p		  ? p->order
			 : st->part_count ? st->part[st->part_count - 1]->order + 1
					  : 0);
	sch__parts_order(st);
	for (uint32_t i = 0; i < st->part_count; i++)
		sch__part_derive(st, st->part[i]);
	if (changed.backstops)
		sch__due_again(st);
	sch__power_configure(ev);
	sch__resvs_derive(st);
	sch__policy(st);
	sch__order_again(st);
	recount(st, changed, 1);
	sch__pass_restart(st);
	return 0;
}

/* ---- dynamic nodes ---- */

/* The nodes that are not gone keep their sequence, and the COUNT nodes of ADDED follow. */
static void renumber_nodes(struct sch_state *st, Mu__NodeConf *const *added, size_t count)
{
	uint32_t total = (uint32_t)(st->node_by_name.count + count), order = 0;
	struct sch_node **list = sch__alloc(st, total * sizeof(list[0]));
	for (uint32_t i = 0; i < st->node_count; i++) {
		struct sch_node *n = st->node[i];
		sch__node_moments_drop(st, n);
		if (n->rec.gone) {
			sch__node_unclass(st, n);
			continue;
		}
		set_order(st, n, order);
		list[order++] = n;
	}
	for (size_t i = 0; i < count; i++, order++) {
		list[order] = set_node(st, added[i], order, &(bool){false});
		list[order]->row->flags |= NODE_FLAG_DYNAMIC_NORM;
	}
	sch__free(st, st->node, st->node_count * sizeof(st->node[0]));
	sch__free(st, st->by_rank, st->node_count * sizeof(st->node[0]));
	st->node = list;
	st->node_count = total;
	st->by_rank = sch__alloc(st, total * sizeof(list[0]));
	for (uint32_t i = 0; i < total; i++)
		sch__node_moments_index(st, list[i]);
}

static void update_members(struct sch_ev *ev, const struct sch_part *p, const struct sch_node_change *change)
{
	Mu__PartitionConf conf = *p->row->conf;
	size_t kept = 0;
	mu_partition_extend(sch__conf(ev->st), &conf, change->create, change->create_count, ev->arena);
	for (size_t i = 0; i < conf.n_node; i++)
		if (sch__node(ev->st, conf.node[i]))
			conf.node[kept++] = conf.node[i];
	conf.n_node = kept;
	if (conf.n_node != p->row->conf->n_node)
		set_part(ev->st, &conf, p->order);
}

static void derive_from_nodes(struct sch_ev *ev)
{
	sch__rank_all(ev->st);
	sch__policy(ev->st);
	sch__order_again(ev->st);
	sch__errands_config(ev);
	sch__power_configure(ev);
	sch__pass_restart(ev->st);
}

int sch__evolve_nodes_changed(struct sch_ev *ev)
{
	struct sch_state *st = ev->st;
	const Mu__NodesChanged *event = ev->event->nodes_changed;
	struct sch_node_change change;
	struct mu_map seen = {0};
	int rc = sch__dynamic_check(st, ev->event, ev->arena, &change, &ev->err);
	for (size_t i = 0; i < change.create_count && !rc; i++)
		rc = check_node(st, sch_level(st), change.create[i], st->node_count + i, &seen, &ev->err);
	mu_map_clear(&seen);
	if (rc)
		return rc;
	if (change.future) {
		sch__future_assign(ev, change.future, event->future->hostname);
		return mu_fail(&ev->err, 0, "%s", change.future->row->name); /* The verdict's text is the reply. */
	}
	sch__power_nodes_deleted(ev, change.remove, change.remove_count);
	sch__dynamic_remove(st, &change);
	renumber_nodes(st, change.create, change.create_count);
	if (change.create_count && event->has_public_key && !sch_node_key(st, change.create[0]->name))
		sch__node_key_set(ev, change.create[0]->name, event->public_key);
	for (uint32_t i = 0; i < st->part_count; i++)
		update_members(ev, st->part[i], &change);
	derive_from_nodes(ev);
	return 0;
}

/* Whether the partition gets a node with this definition through ALL or a NodeSet. */
static bool selects_node(struct sch_ev *ev, const struct sch_part *p, Mu__NodeConf *node)
{
	Mu__PartitionConf empty = *p->row->conf;
	empty.n_node = 0;
	mu_partition_extend(sch__conf(ev->st), &empty, &node, 1, ev->arena);
	return empty.n_node > 0;
}

static void update_membership(struct sch_ev *ev, const struct sch_part *p, Mu__NodeConf *old, Mu__NodeConf *new)
{
	Mu__PartitionConf conf = *p->row->conf;
	bool is_member = selects_node(ev, p, new);
	size_t kept = 0;
	if (is_member == selects_node(ev, p, old))
		return;
	mu_partition_extend(sch__conf(ev->st), &conf, &new, 1, ev->arena);
	for (size_t i = 0; i < conf.n_node; i++)
		if (is_member || !sch__same(conf.node[i], new->name))
			conf.node[kept++] = conf.node[i];
	conf.n_node = kept;
	set_part(ev->st, &conf, p->order);
}

void sch__node_redefine(struct sch_ev *ev, struct sch_node *n, Mu__NodeConf *conf)
{
	struct sch_state *st = ev->st;
	Mu__NodeConf moved = *n->row->conf;
	/* Most nodes return with only a new address, which their registration records at no cost for the other nodes. */
	moved.addr = conf->addr;
	if (sch__same_but_labels(&moved, conf, &st->scratch->row) && sch__same_labels(&moved, conf))
		return;
	for (uint32_t i = 0; i < st->part_count; i++)
		update_membership(ev, st->part[i], n->row->conf, conf);
	sch__node_unclass(st, n);
	set_definition(st, n, conf);
	derive_from_nodes(ev);
}

int sch__evolve_completions_logged(struct sch_ev *ev)
{
	return sch__jobcomp_advance(ev);
}

/* ---- controllers ---- */

int sch__evolve_leader_elected(struct sch_ev *ev)
{
	sch__timeouts_elected(ev);
	ev->st->cluster->leader = ev->event->leader_elected->replica;
	ev->st->cluster->leader_since_usec = ev->now;
	sch__wake(ev->st);
	return 0;
}

int sch__evolve_replica_level(struct sch_ev *ev)
{
	const Mu__ReplicaLevel *r = ev->event->replica_level;
	Mu__ClusterRow *c = ev->st->cluster;
	if (!r->replica || c->n_voter >= 64)
		return mu_fail(&ev->err, MU_EINVAL, "A replica without an id, or too many of them");
	size_t i = 0;
	while (i < c->n_voter && c->voter[i]->replica < r->replica)
		i++;
	if (i == c->n_voter || c->voter[i]->replica != r->replica) {
		c->voter = realloc(c->voter, (c->n_voter + 1) * sizeof(c->voter[0]));
		Mu__Voter *v = calloc(1, sizeof(*v));
		if (!c->voter || !v)
			abort();
		mu__voter__init(v);
		memmove(&c->voter[i + 1], &c->voter[i], (c->n_voter - i) * sizeof(c->voter[0]));
		c->voter[i] = v;
		c->n_voter++;
	}
	SCH_SET(c->voter[i], replica, r->replica);
	SCH_SET(c->voter[i], level, r->level);
	return 0;
}

int sch__evolve_previous_protocol_set(struct sch_ev *ev)
{
	Mu__ClusterRow *cluster = ev->st->cluster;

	cluster->has_previous_protocol_until_usec = true;
	cluster->previous_protocol_until_usec = ev->event->previous_protocol_set->until_usec;
	return 0;
}

int sch__evolve_digest_announced(struct sch_ev *ev)
{
	return 0; /* Compared by the controller; the State has no memory of past digests. */
}

int sch__evolve_asked(struct sch_ev *ev)
{
	return ev->event->asked->denied ? sch__refuse(&ev->err, MU_EPERM) : 0;
}

int sch__evolve_voided(struct sch_ev *ev)
{
	return 0; /* Says which position replay and audit pass over; the position itself never reached evolve.
		   */
}

#if MU_LEVEL >= MU_LEVEL_PROBE
int sch__evolve_level_probe(struct sch_ev *ev)
{
	if (!ev->author->operator_)
		return sch__refuse(&ev->err, MU_EPERM);
	ev->st->cluster->probe += ev->event->level_probe->value;
	return 0;
}
#endif
