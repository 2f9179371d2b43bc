/* sched/state/cluster.c: nodes and partitions as scheduling sees them: order of preference, bit sets, classes of
 * like nodes, silence. Ranks number the nodes by weight, then configuration order; every bit set over nodes
 * is by rank. */
#include "proto/base/min_max.h"
#include "proto/config/conf_fields.h"
#include "proto/value/handover.h"
#include "proto/value/repair.h"
#include "sched/gres/gpu_index.h"
#include "sched/record/state.h"

#include "proto/config/conf.h"
#include "proto/config/imex.h"
#include "proto/config/job_defaults.h"
#include "sched/gres/gpu_shares.h"
#include "sched/state/gpu_drain.h"
#include "sched/state/gpu_hold.h"
#include "sched/state/cluster.h"
#include "sched/state/digest.h"
#include "sched/state/fairshare.h"
#include "sched/state/inventory.h"
#include "sched/state/licence.h"
#include "sched/state/power_index.h"
#include "sched/state/recent_changes.h"
#include "sched/state/resv.h"
#include "sched/state/room.h"
#include "sched/record/timeline_cache.h"
#include "sched/needs/shape.h"
#include "sched/state/topology.h"

#include <assert.h>
#include <stddef.h>
#include <stdlib.h>

static int by_weight(const void *a, const void *b)
{
	const struct sch_node *x = *(struct sch_node *const *)a, *y = *(struct sch_node *const *)b;
	uint32_t wx = x->row->conf && x->row->conf->has_weight ? x->row->conf->weight : 1;
	uint32_t wy = y->row->conf && y->row->conf->has_weight ? y->row->conf->weight : 1;
	if (wx != wy)
		return wx < wy ? -1 : 1;
	return x->order < y->order ? -1 : x->order > y->order;
}

/* A node whose class may have changed must have left it. */
void sch__rank_all(struct sch_state *st)
{
	for (uint32_t i = 0; i < st->node_count; i++)
		if (st->node[i]->class)
			mu_bits_free(&st->node[i]->class->nodes);
	if (st->node_count)
		memcpy(st->by_rank, st->node, st->node_count * sizeof(st->node[0]));
	if (st->node_count > 1)
		qsort(st->by_rank, st->node_count, sizeof(st->by_rank[0]), by_weight);
	mu_bits_free(&st->in_use);
	mu_bits_free(&st->open);
	mu_bits_free(&st->usable);
	mu_bits_free(&st->off);
	mu_bits_free(&st->asleep);
	mu_bits_free(&st->auto_drained);
	mu_bits_free(&st->drain_withheld);
	mu_bits_free(&st->suspect);
	mu_bits_free(&st->recorded);
	mu_bits_free(&st->gpu_drained);
	for (uint32_t i = 0; i < st->node_count; i++)
		st->by_rank[i]->rank = i;
	for (uint32_t i = 0; i < st->node_count; i++) {
		struct sch_node *n = st->node[i];
		if (n->class) { /* Finding the class again would take most of the time. */
			n->class->sample = n;
			mu_bits_set(&n->class->nodes, n->rank);
		} else {
			sch__node_class(st, n);
		}
		sch__node_index(st, n);
	}
	for (uint32_t i = 0; i < st->part_count; i++)
		sch__part_derive(st, st->part[i]);
	sch__topology_derive(st);
	sch__resvs_derive(st);
	sch__wake(st);
}

void sch__node_index_drain(struct sch_state *st, const struct sch_node *n)
{
	if (n->row->auto_drain_usec)
		mu_bits_set(&st->auto_drained, n->rank);
	else
		mu_bits_clear(&st->auto_drained, n->rank);
	if (n->row->drain_withheld_usec)
		mu_bits_set(&st->drain_withheld, n->rank);
	else
		mu_bits_clear(&st->drain_withheld, n->rank);
	if (n->row->suspect_until_usec)
		mu_bits_set(&st->suspect, n->rank);
	else
		mu_bits_clear(&st->suspect, n->rank);
	if (n->row->n_failure)
		mu_bits_set(&st->recorded, n->rank);
	else
		mu_bits_clear(&st->recorded, n->rank);
	if (n->row->n_gpu_drain)
		mu_bits_set(&st->gpu_drained, n->rank);
	else
		mu_bits_clear(&st->gpu_drained, n->rank);
}

void sch__node_index(struct sch_state *st, struct sch_node *n)
{
	uint32_t bad = NODE_FLAG_DRAIN | NODE_FLAG_FAIL | NODE_FLAG_POWERING_DOWN | NODE_FLAG_INVALID_REG;
	bool was = n->usable;
	if (!(n->row->flags & MU_NODE_OFF))
		bad |= NODE_FLAG_NO_RESPOND;
	if (!n->hold_count) /* The moment for which these have waited. */
		bad |= NODE_FLAG_REBOOT | NODE_FLAG_POWER_DOWN;
	sch__power_index(st, n);
	sch__node_index_drain(st, n);
	if (n->class)
		sch__hide_drained_gpus(&n->room, n);
	n->usable = n->row->base_state == NODE_IDLE && !(n->row->flags & bad) && n->row->cpus > 0 &&
		    !n->row->health_checking && !sch__gpu_hold(n->row) && !mu_repair_hold(n->row) &&
		    !mu_node_is_of_slurm(n->row);
	if (n->usable)
		mu_bits_set(&st->usable, n->rank);
	else
		mu_bits_clear(&st->usable, n->rank);
	if (n->usable && !sch__room_full(&n->room, n))
		mu_bits_set(&st->open, n->rank);
	else
		mu_bits_clear(&st->open, n->rank);
	if (n->room.jobs)
		mu_bits_set(&st->in_use, n->rank);
	else
		mu_bits_clear(&st->in_use, n->rank);
	if (was && !n->usable)
		sch__wake_for_node(st, n);
	else if (was != n->usable)
		sch__wake(st);
}

/* No two nodes have the same device, and no job asks for one. Only the cores near it matter. */
static void reduce_units(Mu__GresHave *have, bool keeps_cores, struct mu_arena *arena)
{
	Mu__GresUnit **units = mu_arena_alloc(arena, (have->n_unit + 1) * sizeof(Mu__GresUnit *));
	size_t count = 0;

	for (size_t i = 0; keeps_cores && i < have->n_unit; i++) {
		Mu__GresUnit unit = MU__GRES_UNIT__INIT;

		unit.cores = have->unit[i]->cores;
		units[i] = mu_arena_dup(arena, &unit, sizeof unit);
		if (unit.cores && *unit.cores)
			count = i + 1;
	}
	have->unit = units;
	have->n_unit = count;
}

/* Everything that a shape can ask of an empty node, packed as a row of its own. */
static void class_key(const struct sch_node *n, bool has_cores, struct mu_hash *ret)
{
	Mu__NodeRow row = MU__NODE_ROW__INIT;
	Mu__NodeConf conf = MU__NODE_CONF__INIT;
	struct mu_buf buf = {0};
	struct mu_arena arena = {0};
	SCH_SET(&row, cpus, n->row->cpus);
	SCH_SET(&row, sockets, n->row->sockets);
	SCH_SET(&row, cores_per_socket, n->row->cores_per_socket);
	SCH_SET(&row, threads_per_core, n->row->threads_per_core);
	SCH_SET(&row, real_memory_mib, n->row->real_memory_mib);
	SCH_SET(&row, spreads_core_spec, n->row->spreads_core_spec);
	SCH_SET(&row, tmp_disk_mib, n->row->tmp_disk_mib);
	if (n->row->conf) {
		conf.n_extra = n->row->conf->n_extra;
		conf.extra = n->row->conf->extra;
		conf.n_feature = n->row->conf->n_feature;
		conf.feature = n->row->conf->feature;
		conf.n_inactive_feature = n->row->conf->n_inactive_feature;
		conf.inactive_feature = n->row->conf->inactive_feature;
		SCH_SET(&conf, core_spec_count, n->row->conf->core_spec_count);
		SCH_SET(&conf, mem_spec_limit_mib, n->row->conf->mem_spec_limit_mib);
	}
	row.conf = &conf;
	row.n_gres = n->row->n_gres;
	row.gres = mu_arena_alloc(&arena, (row.n_gres + 1) * sizeof(row.gres[0]));
	for (size_t i = 0; i < row.n_gres; i++) {
		row.gres[i] = mu_arena_dup(&arena, n->row->gres[i], sizeof(*row.gres[i]));
		reduce_units(row.gres[i], has_cores, &arena);
	}
	mu_pb_pack(&row.base, &buf);
	mu_arena_free(&arena);
	mu_hash_bytes(buf.data, buf.len, ret);
	mu_buf_free(&buf);
}

void sch__node_class(struct sch_state *st, struct sch_node *n)
{
	assert(!n->class);
	class_key(n, true, &n->offer_key);
	struct mu_hash key = n->offer_key;
	if (!sch__since(st, SCH_LEVEL_CLASS_CORES))
		class_key(n, false, &key);
	n->tpc = sch__tpc(n);
	n->cpu_end = n->row->cpus - n->spec_cpus;
	n->gpu_entries = n->gpus = 0;
	for (size_t g = 0; g < n->row->n_gres; g++)
		if (sch__same(n->row->gres[g]->name, "gpu")) {
			n->gpu_entries |= UINT64_C(1) << g;
			n->gpus += (uint32_t)n->row->gres[g]->count;
		}
	struct sch_class *c = mu_map_get(&st->classes, key.b, sizeof(key.b));
	if (!c) {
		c = sch__alloc(st, sizeof(*c));
		c->key = key;
		mu_map_put(&st->classes, key.b, sizeof(key.b), c);
	}
	c->sample = n;
	c->count++;
	mu_bits_set(&c->nodes, n->rank);
	n->class = c;
	sch__hide_drained_gpus(&n->room, n);
}

void sch__node_unclass(struct sch_state *st, struct sch_node *n)
{
	struct sch_class *c = n->class;
	n->class = NULL;
	mu_bits_clear(&c->nodes, n->rank);
	if (--c->count) {
		uint32_t other = mu_bits_next(&c->nodes, 0);
		if (c->sample == n && other != UINT32_MAX)
			c->sample = st->by_rank[other];
		return;
	}
	mu_map_del(&st->classes, c->key.b, sizeof(c->key.b));
	mu_bits_free(&c->nodes);
	sch__free(st, c, sizeof(*c));
}

/* A node whose silence counts: it once answered and is not already down. */
static bool silence_counts(const struct sch_node *n)
{
	return n->row->base_state == NODE_IDLE && !(n->row->flags & MU_NODE_OFF);
}

void sch__node_moments_drop(struct sch_state *st, struct sch_node *n)
{
	uint8_t key[12];
	if (n->silent_key > 0) {
		sch__pair_key(key, n->silent_key, n->order);
		mu_map_del(&st->silent, key, sizeof(key));
	} else if (n->silent_key < 0) {
		st->heard_count--;
	}
	n->silent_key = 0;
	if (n->resume_key) {
		sch__pair_key(key, n->resume_key, n->order);
		mu_map_del(&st->resumes, key, sizeof(key));
	}
	n->resume_key = 0;
}

void sch__node_moments_index(struct sch_state *st, struct sch_node *n)
{
	uint8_t key[12];
	sch__node_moments_drop(st, n);
	n->resume_key = n->row->resume_usec;
	if (n->row->review_usec > 0 && (!n->resume_key || n->row->review_usec < n->resume_key))
		n->resume_key = n->row->review_usec;
	if (n->resume_key) {
		sch__pair_key(key, n->resume_key, n->order);
		mu_map_put(&st->resumes, key, sizeof(key), n);
	}
	if (!silence_counts(n))
		return;
	if (n->row->heard_usec == 0) {
		n->silent_key = -1; /* Named by the last summary, with all the others. */
		st->heard_count++;
		return;
	}
	n->silent_key = n->row->heard_usec;
	sch__pair_key(key, n->silent_key, n->order);
	mu_map_put(&st->silent, key, sizeof(key), n);
}

void sch__node_heard(struct sch_state *st, struct sch_node *n, int64_t usec)
{
	if (n->row->heard_usec != usec) {
		n->row->heard_usec = usec;
		sch__touch(st, &n->rec);
	}
	if (n->row->flags & NODE_FLAG_NO_RESPOND && n->row->base_state != NODE_UNKNOWN) {
		n->row->flags &= ~(uint32_t)NODE_FLAG_NO_RESPOND;
		sch__touch(st, &n->rec);
		sch__node_index(st, n);
	}
	sch__node_moments_index(st, n);
}

static enum sch_part_state part_state(const char *word)
{
	static const char *const words[] = {"UP", "DOWN", "DRAIN", "INACTIVE"};
	for (size_t i = 0; word && i < sizeof(words) / sizeof(words[0]); i++)
		if (strcasecmp(word, words[i]) == 0)
			return (enum sch_part_state)i;
	return SCH_PART_UP;
}

struct sch_node *sch__node_near(const struct sch_state *st, const char *name, size_t order)
{
	if (order < st->node_count && sch__same(st->node[order]->row->name, name))
		return st->node[order];
	return sch__node(st, name);
}

void sch__part_derive(struct sch_state *st, struct sch_part *p)
{
	uint32_t cpus = 0, nodes = 0;
	sch__timeline_cache_drop_answers(st);
	mu_bits_free(&p->nodes);
	uint32_t next = 0; /* Partitions mostly list their nodes in the order of the configuration. */
	for (size_t i = 0; i < p->row->conf->n_node; i++) {
		const struct sch_node *n = sch__node_near(st, p->row->conf->node[i], next);
		next = n ? n->order + 1 : 0;
		if (!n || mu_bits_test(&p->nodes, n->rank))
			continue;
		mu_bits_set(&p->nodes, n->rank);
		cpus += n->row->cpus;
		nodes++;
	}
	p->state = part_state(p->row->conf->state);
	if (st->loading || (p->row->total_cpus == cpus && p->row->total_nodes == nodes))
		return;
	SCH_SET(p->row, total_cpus, cpus);
	SCH_SET(p->row, total_nodes, nodes);
	sch__touch(st, &p->rec);
}

static bool contains(const char *text, const char *word)
{
	size_t n = strlen(word);
	for (; text && *text; text++)
		if (strncasecmp(text, word, n) == 0)
			return true;
	return false;
}

static void scheduler_derive(struct sch_config_rec *r, const Mu__Config *c)
{
	r->backfill = strcasecmp(mu_conf_SchedulerType(c), "sched/builtin") != 0;
	r->first_fit = mu_conf_SchedulerParameters_first_fit(c) || mu_conf_SchedulerParameters_pack_serial_at_end(c);
	r->bf_max_job = (uint32_t)mu_conf_SchedulerParameters_bf_max_job_test(c);
	r->bf_max_user = (uint32_t)mu_conf_SchedulerParameters_bf_max_job_user(c);
	r->bf_max_part = (uint32_t)mu_conf_SchedulerParameters_bf_max_job_part(c);
	r->bf_max_array = (uint32_t)mu_conf_SchedulerParameters_bf_max_job_array_resv(c);
	r->bf_min_priority = (uint32_t)MU_MIN(mu_conf_SchedulerParameters_bf_min_prio_reserve(c), (int64_t)UINT32_MAX);
	r->bf_part_reserve = (uint32_t)mu_conf_SchedulerParameters_bf_job_part_count_reserve(c);
	r->assoc_limit_stop = mu_conf_SchedulerParameters_assoc_limit_stop(c);
	r->bf_window_usec = mu_conf_SchedulerParameters_bf_window(c) * 60 * SCH_USEC;
	r->bf_resolution_usec = mu_conf_SchedulerParameters_bf_resolution(c) * SCH_USEC;
	r->switch_wait_sec = mu_conf_SchedulerParameters_max_switch_wait(c);
	r->serial_at_end = mu_conf_SchedulerParameters_pack_serial_at_end(c);
	r->user_top = mu_conf_SchedulerParameters_enable_user_top(c);
}

static void preempt_derive(struct sch_config_rec *r, const Mu__Config *c)
{
	const char *type = mu_conf_PreemptType(c), *mode = mu_conf_PreemptMode(c);
	r->preempt_by = strcasecmp(type, "preempt/partition_prio") == 0 ? SCH_BY_PARTITION
			: strcasecmp(type, "preempt/qos") == 0		? SCH_BY_QOS
									: SCH_BY_NOTHING;
	r->preempt_mode = sch__preempt_mode(mode, SCH_PREEMPT_OFF);
	r->preempt_within = mu_list_has(mode, "WITHIN");
	r->youngest_first = mu_conf_PreemptParameters_youngest_first(c);
	r->strict_order = mu_conf_PreemptParameters_strict_order(c);
	r->send_user_signal = mu_conf_PreemptParameters_send_user_signal(c);
	r->min_exempt_priority = (uint32_t)mu_conf_PreemptParameters_min_exempt_priority(c);
	r->preempt_tries = (uint32_t)mu_conf_PreemptParameters_reorder_count(c);
	r->preempt_exempt_sec = mu_conf_PreemptExemptTime(c);
}

void sch__config_derive(struct sch_state *st)
{
	const Mu__Config *c = sch__conf(st);
	scheduler_derive(&st->config, c);
	preempt_derive(&st->config, c);
	sch__lic_config(st);
	st->config.power_programs = *mu_conf_SuspendProgram(c) && *mu_conf_ResumeProgram(c);
	st->config.max_powered_nodes = (uint32_t)mu_conf_SlurmctldParameters_max_powered_nodes(c);
	st->config.reg_mem_percent = (uint32_t)mu_conf_SlurmctldParameters_node_reg_mem_percent(c);
	st->config.def_cpus_per_gpu = mu_cluster_job_default(c, MU_PARTITION_EXTRA_DefCpuPerGPU);
	st->config.def_mem_gpu_mib = mu_cluster_job_default(c, MU_PARTITION_EXTRA_DefMemPerGPU);
	st->config.imex_channels = mu_imex_channel_count(c) != 0;
	st->config.linear = contains(mu_conf_SelectType(c), "linear");
	st->config.by_socket = contains(c->select_type_parameters, "CR_SOCKET");
	st->config.by_core = !st->config.by_socket && !contains(c->select_type_parameters, "CR_CPU");
	st->config.fill_sockets = contains(c->select_type_parameters, "CR_CORE_DEFAULT_DIST_BLOCK");
	st->config.lln = contains(c->select_type_parameters, "CR_LLN");
	st->config.one_task_per_core = contains(c->select_type_parameters, "CR_ONE_TASK_PER_CORE");
	st->config.near = contains(c->select_type_parameters, "ENFORCE_BINDING_GRES");
	st->config.shares_span_gpus = contains(c->select_type_parameters, "MULTIPLE_SHARING_GRES_PJ");
	st->config.shares_least_loaded = contains(c->select_type_parameters, "LL_SHARED_GRES");
	st->config.one_task_per_gpu = contains(c->select_type_parameters, "ONE_TASK_PER_SHARING_GRES");
	st->config.spec_usage = mu_conf_AllowSpecResourcesUsage(c);
	st->config.memory = contains(c->select_type_parameters, "MEMORY");
	st->config.enforce = c->enforce_part_limits && (strcasecmp(c->enforce_part_limits, "ALL") == 0 ||
							strcasecmp(c->enforce_part_limits, "YES") == 0)
				 ? SCH_ENFORCE_ALL
			     : c->enforce_part_limits && strcasecmp(c->enforce_part_limits, "ANY") == 0
				 ? SCH_ENFORCE_ANY
				 : SCH_ENFORCE_NO;
}

int64_t sch__min_job_age(const struct sch_state *st)
{
	return mu_config_min_job_age_sec(sch__conf(st)) * SCH_USEC;
}

/* Takes ROW, which was made by malloc. The caller ranks and puts the node into its arrays. */
int sch__node_build(struct sch_state *st, Mu__NodeRow *row, struct sch_node **ret)
{
	struct sch_node *n = sch__alloc(st, sizeof(*n));
	n->rec.kind = SCH_ROW_NODE;
	n->rec.change = UINT32_MAX;
	n->row = row;
	n->order = row->order;
	sch__inventory_spec(n);
	n->sharing = sch__sharing_new(row);
	sch__room_init(&n->room, n);
	mu_map_put_str(&st->node_by_name, row->name, n);
	*ret = n;
	return 0;
}

void sch__node_free(struct sch_state *st, struct sch_node *n)
{
	if (n->class)
		sch__node_unclass(st, n);
	sch__room_free(&n->room, n);
	free(n->sharing);
	mu_bits_free(&n->spec);
	sch__free(st, n->hold, n->hold_cap * sizeof(n->hold[0]));
	mu__node_row__free_unpacked(n->row, NULL);
	sch__free(st, n, sizeof(*n));
}

struct sch_part *sch__part_build(struct sch_state *st, Mu__PartitionRow *row)
{
	struct sch_part *p = sch__alloc(st, sizeof(*p));
	p->rec.kind = SCH_ROW_PARTITION;
	p->rec.change = UINT32_MAX;
	p->row = row;
	p->order = row->order;
	mu_map_put_str(&st->part_by_name, row->conf->name, p);
	return p;
}

static int by_order(const void *a, const void *b)
{
	const struct sch_part *x = *(struct sch_part *const *)a, *y = *(struct sch_part *const *)b;
	return x->order < y->order ? -1 : x->order > y->order;
}

/* Rebuilds the array of partitions from the map. */
void sch__parts_order(struct sch_state *st)
{
	struct sch_part **old = st->part;
	uint32_t old_count = st->part_count;
	st->part_count = (uint32_t)st->part_by_name.count;
	st->part = sch__alloc(st, st->part_count * sizeof(st->part[0]));
	const uint8_t *key = NULL;
	size_t len = 0;
	uint32_t i = 0;
	for (void *v = mu_map_seek(&st->part_by_name, NULL, 0, 0, &key, &len); v;
	     v = mu_map_seek(&st->part_by_name, key, len, 1, &key, &len))
		st->part[i++] = v;
	if (i > 1)
		qsort(st->part, i, sizeof(st->part[0]), by_order);
	if (i != old_count || (i && memcmp(old, st->part, i * sizeof(st->part[0])) != 0))
		sch__shapes_parts(st);
	sch__free(st, old, old_count * sizeof(st->part[0]));
}

/* COMPLETING shows on a node as long as a job there is ending. */
void sch__node_completing(struct sch_state *st, struct sch_node *n)
{
	bool yes = false;
	for (uint32_t i = 0; i < n->hold_count; i++)
		yes = yes || n->hold[i].job->state == JOB_COMPLETING || n->hold[i].leaving;
	uint32_t flags =
	    yes ? n->row->flags | NODE_FLAG_COMPLETING : n->row->flags & ~(uint32_t)NODE_FLAG_COMPLETING;
	if (flags == n->row->flags)
		return;
	n->row->flags = flags;
	sch__touch(st, &n->rec);
}

void sch__pass_clear(struct sch_state *st)
{
	Mu__ClusterRow *c = st->cluster;
	c->cursor = c->cursor_tier = c->cursor_priority = c->cursor_part = c->cursor_rank = 0;
	for (size_t i = 0; i < c->n_taken; i++)
		free(c->taken[i]);
	free(c->taken);
	free(c->blocked);
	free(c->seen);
	c->taken = NULL;
	c->blocked = NULL;
	c->seen = NULL;
	c->n_taken = c->n_blocked = c->n_seen = 0;
}

/* An unfinished pass cannot go on over other partitions or nodes. */
void sch__pass_restart(struct sch_state *st)
{
	sch__pass_clear(st);
	sch__wake(st);
}

enum sch_preempt_how sch__preempt_mode(const char *words, enum sch_preempt_how otherwise)
{
	if (!words || !*words)
		return otherwise;
	return mu_list_has(words, "SUSPEND")	 ? SCH_PREEMPT_SUSPEND
	       : mu_list_has(words, "REQUEUE") ? SCH_PREEMPT_REQUEUE
	       : mu_list_has(words, "CANCEL")	 ? SCH_PREEMPT_CANCEL
	       : mu_list_has(words, "OFF")	 ? SCH_PREEMPT_OFF
						 : otherwise; /* WITHIN alone, GANG alone */
}

/* GPUs are the gres entries of that name; other names are counted nowhere here. */
static void count_gpus(const struct sch_node *n, struct sch_counts *ret)
{
	for (uint32_t i = 0; i < n->row->n_gres; i++) {
		if (strcmp(n->row->gres[i]->name ? n->row->gres[i]->name : "", "gpu") != 0)
			continue;
		ret->gpus_total += n->row->gres[i]->count;
		ret->gpus_allocated += sch__held_units(n, i, NULL);
	}
}

void sch_counts(const struct sch_state *st, struct sch_counts *ret)
{
	sch_job_counts(st, ret);
	ret->nodes_total = st->node_count;
	for (uint32_t i = 0; i < st->node_count; i++) {
		const struct sch_node *n = st->node[i];
		ret->cpus_total += n->row->cpus;
		ret->cpus_allocated += n->room.cpus;
		if (n->row->base_state == NODE_DOWN || n->row->base_state == NODE_UNKNOWN)
			ret->nodes_down++;
		else if (n->row->flags & (NODE_FLAG_DRAIN | NODE_FLAG_FAIL) || mu_node_is_of_slurm(n->row))
			ret->nodes_drain++;
		else if (n->room.cpus == 0 && !n->room.exclusive)
			ret->nodes_idle++;
		else if (n->room.cpus < n->row->cpus && !n->room.exclusive)
			ret->nodes_mixed++;
		else
			ret->nodes_allocated++;
		count_gpus(n, ret);
	}
	/* A map's entry takes some 64 bytes beside its value. */
	size_t entries = st->jobs.blocks.count + st->named.blocks.count + st->tasks.count + st->arrays.count +
			 st->steps.count + st->answers.blocks.count + st->strs.count + st->specs.count;
	size_t packed = st->jobs.count * (st->jobs.key_bytes + sizeof(void *)) +
			st->named.count * (st->named.key_bytes + sizeof(void *));
	size_t pools = st->job_pool.total * st->job_pool.item_bytes +
		       st->rare_pool.total * st->rare_pool.item_bytes +
		       st->run_pool.total * st->run_pool.item_bytes;
	ret->state_bytes = sizeof(*st) + 64 * entries + packed + pools + st->bytes +
			   st->answers.count * sizeof(struct sch_answer);
}
