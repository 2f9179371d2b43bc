/* sched/job/resolve.c: from what a user wrote to what the job needs, with every reason to refuse it. Used by
 * admit, by evolve (the configuration may have changed in between) and by updates: one set of rules. Pure;
 * the cost does not depend on the queue. */
#include "sched/record/state.h"

#include <assert.h>

#include "proto/base/min_max.h"
#include "proto/config/keys.h"
#include "proto/layout/request.h"
#include "proto/value/hostlist.h"
#include "proto/value/spec_hints.h"
#include "sched/job/resolve.h"
#include "sched/gres/gpu_shares.h"
#include "sched/job/released_array.h"
#include "sched/job/total_check.h"
#include "sched/policy/catalog.h"
#include "sched/policy/limit.h"
#include "sched/policy/qos_choice.h"
#include "sched/record/released_options.h"
#include "sched/select/blocks.h"
#include "sched/select/filter.h"
#include "sched/select/place.h"
#include "sched/state/account.h"
#include "sched/state/array.h"
#include "sched/needs/features.h"
#include "sched/needs/gpus.h"
#include "sched/needs/released_resolved.h"
#include "sched/state/licence.h"
#include "sched/state/partition.h"
#include "sched/state/resv.h"
#include "sched/needs/shape.h"

#define LIMIT_SEC_MAX (INT64_C(60) * UINT32_MAX)

/* ---- partitions ---- */

static bool checks(const struct sch_scope *scope, unsigned any)
{
	return (scope->checks & any) != 0;
}

void sch__keep_allowed_groups(const struct sch_state *st, Mu__Author *a)
{
	size_t kept = 0;
	for (size_t i = 0; i < a->n_group_name; i++) {
		bool named = false;
		for (uint32_t k = 0; k < st->part_count && !named; k++) {
			const Mu__PartitionConf *c = st->part[k]->row->conf;
			named = sch__listed(c->allow_groups, c->n_allow_groups, a->group_name[i]);
		}
		if (named)
			a->group_name[kept++] = a->group_name[i];
	}
	a->n_group_name = kept;
}

/* AllocNodes: hosts from which the partition takes jobs. Who does not say where he is comes from anywhere. */
static bool host_allowed(const Mu__PartitionConf *c, const char *host, struct mu_arena *arena)
{
	char **names;
	size_t count;
	if (!host || !*host || !c->alloc_nodes || !*c->alloc_nodes || strcasecmp(c->alloc_nodes, "ALL") == 0)
		return true;
	if (mu_hostlist_expand(c->alloc_nodes, SCH_NODES_MAX, arena, &names, &count, NULL))
		return false;
	for (size_t i = 0; i < count; i++)
		if (strcmp(names[i], host) == 0)
			return true;
	return false;
}

static int part_takes_jobs(const struct sch_state *st, const struct sch_part *p, const Mu__JobSpec *spec,
			   const Mu__Author *owner, const struct sch_scope *scope, struct mu_arena *arena)
{
	const Mu__PartitionConf *c = p->row->conf;
	if (!host_allowed(c, spec->submit_host, arena))
		return MU_EPERM;
	if (p->state == SCH_PART_DRAIN || p->state == SCH_PART_INACTIVE)
		return MU_EPARTDOWN;
	if (c->root_only && owner->uid != 0 && !scope->by_root)
		return MU_EPERM;
	if (c->disable_root_jobs && owner->uid == 0)
		return sch__since(st, SCH_LEVEL_NEVER_RUNS) ? MU_EUSER : MU_EPERM;
	return sch__part_allows_groups(c, owner) ? 0 : MU_EGROUPPART;
}

static int part_open(const struct sch_state *st, const struct sch_part *p, const Mu__JobSpec *spec,
		     const Mu__Author *owner, const struct sch_scope *scope, const struct sch_want *w,
		     struct mu_arena *arena)
{
	bool enters = checks(scope, SCH_CHECK_PARTITION);
	if (p->row->conf->req_resv && !(spec->reservation && *spec->reservation) &&
	    checks(scope, SCH_CHECK_PARTITION | SCH_CHECK_RESERVATION))
		return MU_EPERM;
	int rc = enters ? part_takes_jobs(st, p, spec, owner, scope, arena) : 0;
	if (rc || scope->may_be_barred)
		return rc;
	if ((enters || !sch__same(w->account, sch__text(scope->job->account))) &&
	    !sch__part_admits_account(st, p, w->account))
		return MU_EACCOUNT;
	if ((enters || !sch__same(w->qos, sch__text(scope->job->qos))) && !sch__part_admits_qos(p, w->qos))
		return MU_EQOS;
	return 0;
}

/* Alternate= stands in for a partition that takes no jobs. */
static struct sch_part *stand_in(const struct sch_state *st, struct sch_part *p)
{
	for (uint32_t i = 0;
	     i < st->part_count && (p->state == SCH_PART_DRAIN || p->state == SCH_PART_INACTIVE); i++) {
		struct sch_part *other =
		    p->row->conf->alternate ? sch__part(st, p->row->conf->alternate) : NULL;
		if (!other)
			break;
		p = other;
	}
	return p;
}

static struct sch_part *reservation_part(const struct sch_state *st, const Mu__JobSpec *spec)
{
	if (!spec->reservation || !sch__since(st, SCH_LEVEL_RESERVATION_PARTITION))
		return NULL;
	const struct sch_resv *r = sch__resv(st, spec->reservation);

	return r && r->row->partition ? sch__part(st, r->row->partition) : NULL;
}

static int find_parts(const struct sch_state *st, const Mu__JobSpec *spec, const struct sch_scope *scope,
		      struct sch_want *ret, struct mu_err *err)
{
	if (spec->n_partition > SCH_PARTS_PER_JOB)
		return mu_fail(err, MU_EPARTITION, "A job may name at most %u partitions", SCH_PARTS_PER_JOB);
	for (size_t i = 0; i < spec->n_partition; i++) {
		struct sch_part *p = sch__part(st, spec->partition[i]);
		if (!p)
			return sch__refuse(err, MU_EPARTITION);
		bool twice = false;
		if (checks(scope, SCH_CHECK_PARTITION))
			p = stand_in(st, p);
		for (uint32_t k = 0; k < ret->part_count; k++)
			twice = twice || ret->part[k] == p;
		if (!twice)
			ret->part[ret->part_count++] = p;
	}
	struct sch_part *reserved = spec->n_partition ? NULL : reservation_part(st, spec);

	if (reserved)
		ret->part[ret->part_count++] = stand_in(st, reserved);
	for (uint32_t i = 0; i < st->part_count && !spec->n_partition; i++)
		if (st->part[i]->row->conf->is_default && !ret->part_count)
			ret->part[ret->part_count++] = stand_in(st, st->part[i]);
	return ret->part_count ? 0 : sch__refuse(err, MU_EPARTITION);
}

int64_t sch__part_limit(const struct sch_part *p, const Mu__JobSpec *spec)
{
	const Mu__PartitionConf *c = p->row->conf;
	if (spec->has_time_limit_sec)
		return spec->time_limit_sec;
	if (c->has_default_time_sec)
		return c->default_time_sec;
	return c->has_max_time_sec ? c->max_time_sec : -1;
}

int64_t sch__allowed_limit(const struct sch_state *st, const struct sch_part *p, const Mu__JobSpec *spec,
			   bool may_exceed)
{
	const Mu__PartitionConf *c = p->row->conf;
	int64_t limit = sch__part_limit(p, spec), max = c->has_max_time_sec ? c->max_time_sec : -1;
	bool may_drop = spec->time_min_sec > 0 && spec->time_min_sec <= max && spec->n_partition <= 1 &&
			sch__since(st, SCH_LEVEL_NEVER_RUNS);
	return may_drop && !may_exceed && (limit < 0 || limit > max) ? max : limit;
}

/* ---- memory ---- */

/* One partition whose bounds allow the memory is enough. */
static int want_mem(const struct sch_state *st, const Mu__JobSpec *spec, struct mu_arena *arena, struct sch_want *w,
		    struct mu_err *err)
{
	struct sch_shape shape;
	struct sch_resolved resolved = {.exceeds_memory = true};
	sch__mem_asked(spec, &w->mem_kind, &w->mem_mib);
	if (w->mem_mib > UINT64_C(1) << 40)
		return sch__refuse(err, MU_EMEMORY);
	if (!w->by_partition)
		return sch__released_resolve_first(st, w) ? sch__refuse(err, MU_EMEMORY) : 0;
	sch__shape_in(arena, spec, w, &shape);
	for (uint32_t i = 0; i < w->part_count && resolved.exceeds_memory; i++)
		sch__resolve_in(st, &shape, w->part[i], &resolved);
	if (resolved.exceeds_memory)
		return sch__refuse(err, MU_EMEMORY);
	/* As in Slurm, the row of a pending job does not show the defaults for GPUs. */
	sch__resolve_with(st, &shape, w->part[0], (struct sch_gpu_defaults){0}, &resolved);
	w->row_cpus_per_task = (uint32_t)resolved.granted.cpus_per_task;
	w->node_cpus = resolved.shown_node_cpus;
	w->mem_cpu_mib = resolved.granted.mem_cpu_mib;
	w->mem_node_mib = resolved.granted.mem_node_mib;
	return 0;
}

/* ---- counts ---- */

static void set_counts(struct sch_want *w, const struct mu_job_counts *counts)
{
	w->nodes_min = counts->nodes_min;
	w->nodes_max = counts->nodes_max;
	w->ntasks = counts->ntasks;
	w->job_gpus = counts->job_gpus;
	w->tasks_by_gpus = counts->tasks_by_gpus;
}

static int want_counts(const struct sch_state *st, const Mu__JobSpec *spec, struct mu_job_counts *ret,
		       struct mu_err *err)
{
	if (spec->n_gres_job > 1 && !sch__since(st, SCH_LEVEL_GPU_TYPES))
		return mu_fail(err, MU_EGRES, "%s: --gpus takes one type and a count", mu_strerror(MU_EGRES));
	int rc = mu_job_counts(spec, SCH_CPUS_PER_NODE, ret, err);
	if (rc == MU_ENODECOUNT && spec->ntasks_per_node && ret->ntasks && sch__since(st, SCH_LEVEL_ALLOCATIONS))
		return sch__refuse(err, MU_ENODECONFIG); /* The node count is valid, but too low for the tasks. */
	return rc;
}

static int want_times(const struct sch_state *st, const Mu__JobSpec *s, struct mu_err *err)
{
	int64_t now = st->cluster->now_usec;
	if (s->has_time_limit_sec &&
	    (s->time_limit_sec < -1 || s->time_limit_sec == 0 || s->time_limit_sec > LIMIT_SEC_MAX))
		return sch__refuse(err, MU_ETIMELIMIT);
	if (s->begin_usec < 0 || s->deadline_usec < 0 || s->begin_usec > INT64_MAX / 2 ||
	    s->deadline_usec > INT64_MAX / 2)
		return mu_fail(err, MU_EINVAL, "Begin time or deadline lies outside the calendar");
	if (!s->deadline_usec)
		return 0;
	int64_t from = s->begin_usec > now ? s->begin_usec : now;
	int64_t least = s->time_min_sec > 0 ? s->time_min_sec : s->time_limit_sec > 0 ? s->time_limit_sec : 1;
	return s->deadline_usec < from + least * SCH_USEC ? sch__refuse(err, MU_ETIMELIMIT) : 0;
}

static int want_gres(const struct sch_state *st, Mu__GresAsk *const *list, size_t count, struct mu_err *err)
{
	/* Times the most nodes, it still fits in 64 bits. */
	uint64_t large = sch__since(st, SCH_LEVEL_LARGE_COUNTS) ? UINT64_C(1) << 42 : UINT32_MAX;
	if (count > SCH_GRES_PER_NODE)
		return sch__refuse(err, MU_EGRES);
	for (size_t i = 0; i < count; i++)
		if (!list[i]->name || !*list[i]->name ||
		    list[i]->count > (sch__same(list[i]->name, "gpu") ? UINT32_MAX : large))
			return sch__refuse(err, MU_EGRES);
	return 0;
}

/* Some node must have each gres asked for, by name and type. A type that none has is a matter of nodes. */
static int gres_known(const struct sch_state *st, Mu__GresAsk *const *list, size_t count, struct mu_err *err)
{
	for (size_t i = 0; i < count; i++) {
		bool found = false, named = false;
		const uint8_t *key = NULL;
		size_t len = 0;
		for (const struct sch_class *c = mu_map_seek(&st->classes, NULL, 0, 0, &key, &len);
		     c && !found; c = mu_map_seek(&st->classes, key, len, 1, &key, &len))
			for (size_t g = 0; g < c->sample->row->n_gres; g++) {
				const Mu__GresHave *have = c->sample->row->gres[g];
				if (!sch__same(have->name, list[i]->name))
					continue;
				named = true;
				found = found || !list[i]->type || !*list[i]->type || sch__same(have->type, list[i]->type);
			}
		if (!found)
			return sch__refuse(err, named && sch__since(st, SCH_LEVEL_NEVER_RUNS) ? MU_ENODECONFIG : MU_EGRES);
	}
	return 0;
}

static int all_gres(const struct sch_state *st, const Mu__JobSpec *s, struct mu_err *err)
{
	const struct {
		Mu__GresAsk *const *list;
		size_t count;
	} v[] = {{s->gres, s->n_gres}, {s->gres_task, s->n_gres_task}, {s->gres_job, s->n_gres_job},
		 {s->gres_total, s->n_gres_total}};
	int rc = 0;
	for (size_t i = 0; i < sizeof(v) / sizeof(v[0]) && !rc; i++) {
		rc = want_gres(st, v[i].list, v[i].count, err);
		rc = rc ? rc : gres_known(st, v[i].list, v[i].count, err);
	}
	return rc ? rc : sch__shares_check(st, s, err);
}

/* Features that are asked of single nodes. If ST is NULL, no node needs to have them. */
static int plain_features(const struct sch_state *st, const char *option, const char *expr,
			  struct mu_err *err)
{
	struct sch_features kind;
	if (!expr || !*expr)
		return 0;
	int rc = sch__features_check(st, expr, err);
	if (rc)
		return rc;
	sch__features_kind(expr, &kind);
	return kind.groups || kind.choices
		   ? mu_fail(err, MU_EFEATURE, "%s: --%s takes neither counts nor brackets",
			     mu_strerror(MU_EFEATURE), option)
		   : 0;
}

/* Nodes that --constraint counts are nodes of the job. */
static int want_features(const struct sch_state *st, const Mu__JobSpec *spec, struct mu_job_counts *ret,
			 struct mu_err *err)
{
	struct sch_features kind;
	bool may_prefer_any = sch__since(st, SCH_LEVEL_PREFER_ANY) &&
			      mu_conf_SchedulerParameters_ignore_prefer_validation(sch__conf(st));
	int rc = plain_features(may_prefer_any ? NULL : st, "prefer", spec->prefer, err);
	if (!rc)
		rc = plain_features(st, "batch", spec->batch_features, err);
	if (!rc && spec->features && *spec->features)
		rc = sch__features_check(st, spec->features, err);
	if (rc || !spec->features || !*spec->features)
		return rc;
	sch__features_kind(spec->features, &kind);
	if (kind.groups && spec->contiguous)
		return mu_fail(err, MU_EFEATURE, "%s: --contiguous does not go with counts of features",
			       mu_strerror(MU_EFEATURE));
	if (kind.nodes <= ret->nodes_min)
		return 0;
	if (ret->nodes_max && ret->nodes_max < kind.nodes)
		return sch__refuse(err, sch__since(st, SCH_LEVEL_NEVER_RUNS) ? MU_ENODECONFIG : MU_ENODECOUNT);
	mu_job_counts_raise(spec, kind.nodes, ret);
	return 0;
}

/* How many jobs it will be. */
static int want_tasks(const struct sch_state *st, const Mu__JobSpec *s, struct sch_want *ret,
		      struct mu_err *err)
{
	struct mu_tasks tasks;
	ret->tasks = 1;
	if (!s->array || !*s->array)
		return 0;
	if (!s->batch)
		return mu_fail(err, MU_EARRAY, "%s: only a batch job can be an array",
			       mu_strerror(MU_EARRAY));
	if (mu_tasks_parse(s->array, sch__max_array_size(st), &tasks, err))
		return sch__released_array_refusal(st, s->array, err);
	ret->tasks = tasks.total;
	mu_tasks_free(&tasks);
	return 0;
}

int sch__rights(const Mu__JobSpec *spec, const Mu__Author *author, struct mu_err *err)
{
	return spec->nice < 0 && !author->operator_ ? sch__refuse(err, MU_EPERM) : 0;
}

/* Nodes that are named with --nodelist. Of more names than it may have nodes, a job gets some. */
static int want_named_nodes(const struct sch_state *st, const Mu__JobSpec *spec, uint32_t named,
			    struct mu_job_counts *w, struct mu_err *err)
{
	bool refined = sch__since(st, SCH_LEVEL_ALLOCATIONS);
	if (!refined && named > w->nodes_min && w->nodes_max && named > w->nodes_max)
		return sch__refuse(err, MU_ENODECOUNT);
	mu_job_counts_name_nodes(spec, named, w);
	if (refined && named && spec->ntasks_per_node && !spec->has_ntasks && !spec->has_nodes_min &&
	    !w->tasks_by_gpus && !w->nodes_max)
		w->nodes_max = w->nodes_min;
	return 0;
}

/* Sets *RET_REQUIRED to the number of nodes in --nodelist. */
static int check_node_lists(const struct sch_state *st, const Mu__JobSpec *spec, struct mu_arena *arena,
			    uint32_t *ret_required, struct mu_err *err)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits required = {0}, excluded = {0};
	int rc = 0;
	if (spec->nodes_required && *spec->nodes_required)
		rc = sch__name_bits(st, spec->nodes_required, arena, &required, err);
	if (!rc && spec->nodes_excluded && *spec->nodes_excluded)
		rc = sch__name_bits(st, spec->nodes_excluded, arena, &excluded, err);
	if (rc)
		return rc;
	uint32_t count = mu_bits_count(&required);
	bool needs_all = !spec->nodes_max || count <= spec->nodes_max;
	if (needs_all && mu_bits_intersects(&required, &excluded) && sch__since(st, SCH_LEVEL_NEVER_RUNS))
		return sch__refuse(err, MU_ENODENAME);
	*ret_required = count;
	return 0;
}

/* ---- size against limits and nodes ---- */

static int part_limits(const struct sch_state *st, const struct sch_part *p, const Mu__JobSpec *spec,
		       const struct sch_want *w, const Mu__Author *author, const struct sch_scope *scope)
{
	const Mu__PartitionConf *c = p->row->conf;
	int64_t max = c->has_max_time_sec ? c->max_time_sec : -1;
	int64_t limit = sch__allowed_limit(st, p, spec, false);
	bool checks_time = checks(scope, SCH_CHECK_TIME | SCH_CHECK_ACCOUNT) && !scope->limit_granted;
	if (author->operator_ && author->uid == 0 && !sch__since(st, SCH_LEVEL_COMMANDS))
		return 0;
	if (checks_time && max >= 0 && (limit < 0 || limit > max) && !sch__want_flag(st, w, QOS_PartitionTimeLimit))
		return MU_ETIMELIMIT;
	if (!checks(scope, SCH_CHECK_SIZE | SCH_CHECK_ACCOUNT))
		return 0;
	if ((c->has_max_nodes && w->nodes_min > c->max_nodes &&
	     !sch__want_flag(st, w, QOS_PartitionMaxNodes)) ||
	    (w->nodes_max && w->nodes_max < c->min_nodes && !sch__want_flag(st, w, QOS_PartitionMinNodes)))
		return MU_ENODECOUNT;
	return 0;
}

int sch__part_limits(const struct sch_state *st, const struct sch_part *p, const Mu__JobSpec *spec,
		     const struct sch_want *w, const Mu__Author *author)
{
	return part_limits(st, p, spec, w, author, &(struct sch_scope){.checks = SCH_CHECK_ALL});
}

/* Also sets *RET_NODES, unless that is NULL, to the nodes that the job needs where it fits. */
static int part_size(const struct sch_state *st, const struct sch_part *p, const struct sch_shape *shape,
		     const struct sch_want *w, struct mu_arena *arena, uint32_t *ret_nodes, struct mu_err *err)
{
	struct sch_need need;
	struct mu_bits nodes = {0}, required = {0};
	sch__need(st, shape, p, 0, &need);
	if (sch__want_flag(st, w, QOS_PartitionMaxNodes))
		need.max_nodes = 0;
	int rc = sch__filter(st, &need, p, arena, &nodes, &required, err);
	if (!rc)
		rc = sch__feasible(st, &need, p, &nodes, &required);
	if (!rc && ret_nodes && sch__need_since(&need, SCH_LEVEL_ALLOCATIONS))
		*ret_nodes = sch__nodes_estimate(st, &need, &nodes);
	mu_bits_free(&nodes);
	mu_bits_free(&required);
	return rc;
}

int sch__part_size(const struct sch_state *st, const struct sch_part *p, const struct sch_shape *shape,
		   const struct sch_want *w, struct mu_arena *arena, struct mu_err *err)
{
	return part_size(st, p, shape, w, arena, NULL, err);
}

/* No set of nodes serves the job. The text names CPUs or memory if no single node has enough. */
static int refuse_nodes(const struct sch_state *st, const struct sch_shape *s, const struct sch_want *w,
			bool for_memory, struct mu_err *err)
{
	uint32_t tasks = s->tasks_per_node < s->ntasks ? s->tasks_per_node : s->ntasks;
	uint64_t cpus = (uint64_t)(s->overcommit || !tasks ? 1 : tasks) * w->row_cpus_per_task;
	uint64_t mib = s->mem_kind == SCH_MEM_NODE ? s->mem_mib : 0;
	cpus = w->row_cpus_per_task > w->cpus_per_task ? MU_MAX(cpus, w->node_cpus) : cpus;
	if (s->mem_kind == SCH_MEM_CPU)
		mib = w->mem_cpu_mib;
	bool has_cpus = false, has_memory = false;
	for (uint32_t i = 0; i < w->part_count; i++) {
		const struct mu_bits *nodes = &w->part[i]->nodes;
		for (uint32_t r = mu_bits_next(nodes, 0); r != UINT32_MAX; r = mu_bits_next(nodes, r + 1)) {
			const Mu__NodeRow *row = st->by_rank[r]->row;
			has_cpus = has_cpus || (row->cpus >= cpus && row->cpus >= s->mincpus);
			has_memory = has_memory || row->real_memory_mib >= mib || !row->real_memory_mib;
		}
	}
	bool has_nodes = false;
	for (uint32_t i = 0; i < w->part_count; i++)
		has_nodes = has_nodes || mu_bits_next(&w->part[i]->nodes, 0) != UINT32_MAX;
	if ((has_cpus && has_memory && !for_memory) || (!has_nodes && sch__since(st, SCH_LEVEL_NEVER_RUNS)))
		return sch__refuse(err, MU_ENODECONFIG);
	return mu_fail(err, MU_ENODECONFIG, "%s",
		       has_cpus ? mu_strerror(MU_EMEMORY) : "CPU count per node can not be satisfied");
}

/* Whether the partition has nodes that suit the job, but too few of them. */
static bool lacks_only_nodes(const struct sch_state *st, const struct sch_part *p, const struct sch_shape *shape,
			     struct mu_arena *arena)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0}, required = {0};
	struct sch_need need;
	sch__need(st, shape, p, 0, &need);
	if (sch__filter(st, &need, p, arena, &nodes, &required, NULL))
		return false;
	uint32_t count = mu_bits_count(&nodes);
	return count && (shape->nodes_min > count || !shape->nodes_max);
}

/* A held job that fits no nodes now may wait for a feature to become active, or for the partition to grow. */
static bool may_wait_for_nodes(const struct sch_state *st, const struct sch_part *p, const Mu__JobSpec *spec,
			       const struct sch_shape *shape, const struct sch_want *w, struct mu_arena *arena)
{
	struct sch_shape any_features = *shape;
	if (!spec->hold || !sch__since(st, SCH_LEVEL_COMMANDS))
		return false;
	any_features.features = NULL;
	for (uint32_t r = mu_bits_next(&p->nodes, 0); spec->features && r != UINT32_MAX; r = mu_bits_next(&p->nodes, r + 1))
		if (sch__features_name_inactive(spec->features, st->by_rank[r]))
			return !sch__part_size(st, p, &any_features, w, arena, NULL);
	return st->config.enforce == SCH_ENFORCE_NO && lacks_only_nodes(st, p, shape, arena);
}

/* As in Slurm, a held job may exceed MaxCPUsPerNode, or need too many CPUs for its memory per node or for all GPUs of
 * a whole node. An update can still make it fit. */
static bool may_wait_for_update(const struct sch_state *st, const struct sch_part *p, const Mu__JobSpec *spec,
				const struct sch_shape *shape, struct mu_arena *arena)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0}, required = {0};
	struct sch_need need;
	if (!spec->hold || !shape->by_partition)
		return false;
	sch__need(st, shape, p, 0, &need);
	need.cpu_cap = UINT32_MAX;
	need.needs_all_cpus = false;
	if (need.mem_kind == SCH_MEM_NODE) {
		need.cpus_per_task = shape->cpus_per_task;
		need.max_mem_cpu = 0;
	}
	return !sch__filter(st, &need, p, arena, &nodes, &required, NULL) && !sch__feasible(st, &need, p, &nodes, &required);
}

/* A job above MaxNodes waits for that limit, even if the partition does not have so many nodes. */
static bool may_wait_for_max_nodes(const struct sch_state *st, const struct sch_part *p,
				   const struct sch_shape *shape, const struct sch_want *w, struct mu_arena *arena)
{
	const Mu__PartitionConf *c = p->row->conf;
	bool exceeds = c->has_max_nodes && w->nodes_min > c->max_nodes && !sch__want_flag(st, w, QOS_PartitionMaxNodes);

	return exceeds && st->config.enforce == SCH_ENFORCE_NO && sch__since(st, SCH_LEVEL_NEVER_RUNS) &&
	       lacks_only_nodes(st, p, shape, arena);
}

/* Whether the nodes of reservation R in one of its partitions could hold the job. */
static bool fits_reservation(const struct sch_state *st, const struct sch_resv *r, const struct sch_shape *shape,
			     const struct sch_want *w, struct mu_arena *arena)
{
	for (uint32_t i = 0; i < w->part_count; i++) {
		MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0}, required = {0};
		struct sch_need need;
		sch__need(st, shape, w->part[i], 0, &need);
		if (sch__filter(st, &need, w->part[i], arena, &nodes, &required, NULL))
			continue;
		mu_bits_and(&nodes, &r->nodes);
		need.min_nodes = need.max_nodes = 0; /* For the partition's limits a job may wait. */
		if (!sch__feasible(st, &need, w->part[i], &nodes, &required))
			return true;
	}
	return false;
}

/* A job may wait for a reservation to grow only if it is held, or the reservation has not begun. */
static int check_reservation_size(const struct sch_state *st, const Mu__JobSpec *spec, const struct sch_want *w,
				  struct mu_arena *arena, struct mu_err *err)
{
	struct sch_shape shape;
	if (!spec->reservation || !*spec->reservation || spec->hold || !sch__since(st, SCH_LEVEL_NEVER_RUNS))
		return 0;
	sch__shape_in(arena, spec, w, &shape);
	for (const char *name = spec->reservation; *name;) {
		size_t len = strcspn(name, ",");
		const struct sch_resv *r = sch__resv(st, mu_arena_printf(arena, "%.*s", (int)len, name));
		if (!r || !sch__resv_confines(st, r) || !r->row->active || fits_reservation(st, r, &shape, w, arena))
			return 0;
		name += len;
		name += strspn(name, ",");
	}
	return sch__refuse(err, MU_ENODECONFIG);
}

/* EnforcePartLimits: NO takes a job beyond a partition's limits and lets it wait with the reason; ANY needs
 * one partition that takes it; ALL needs every one. What no node could ever give is refused in any case. */
static int judge(const struct sch_state *st, const Mu__JobSpec *spec, const Mu__Author *author,
		 const struct sch_scope *scope, struct mu_arena *arena, struct sch_want *w, struct mu_err *err)
{
	int first = 0;
	uint32_t bad = 0;
	struct sch_shape shape;
	sch__shape_in(arena, spec, w, &shape);
	for (uint32_t i = 0; i < w->part_count; i++) {
		struct mu_err why = {0};
		const struct sch_part *p = w->part[i];
		int rc = part_open(st, p, spec, author, scope, w, arena);
		if (!rc && st->config.enforce != SCH_ENFORCE_NO)
			rc = part_limits(st, p, spec, w, author, scope);
		if (!rc && checks(scope, SCH_CHECK_SIZE))
			rc = part_size(st, p, &shape, w, arena, i == bad ? &w->nodes_estimate : NULL, &why);
		if (rc == MU_ENODECOUNT && shape.nodes_min > mu_bits_count(&p->nodes) &&
		    (st->config.enforce == SCH_ENFORCE_NO || !sch__since(st, SCH_LEVEL_COMMANDS)))
			rc = MU_ENODECONFIG; /* No limit that could be raised: there are not so many. */
		if (rc == MU_ENODECOUNT && st->config.enforce == SCH_ENFORCE_NO)
			rc = 0;
		if (rc == MU_ENODECONFIG && may_wait_for_nodes(st, p, spec, &shape, w, arena))
			rc = 0;
		if (rc == MU_ENODECONFIG && may_wait_for_max_nodes(st, p, &shape, w, arena))
			rc = 0;
		if ((rc == MU_ENODECONFIG || rc == MU_EMEMORY) && may_wait_for_update(st, p, spec, &shape, arena))
			rc = 0;
		if (rc && !first)
			first = rc;
		bad += rc != 0;
	}
	bool refused = st->config.enforce == SCH_ENFORCE_ALL ? bad > 0 : bad == w->part_count;
	if (refused && (first == MU_ENODECONFIG || first == MU_EMEMORY) && sch__since(st, SCH_LEVEL_ALLOCATIONS))
		return refuse_nodes(st, &shape, w, first == MU_EMEMORY, err);
	return refused ? sch__refuse(err, first) : 0;
}

/* The order of the refusals is part of what a log folds to. */
static int want_size(const struct sch_state *st, const Mu__JobSpec *spec, const struct sch_scope *scope,
		     struct mu_arena *arena, struct sch_want *w, struct mu_err *err)
{
	struct mu_job_counts counts = {0};
	uint32_t required = 0;
	w->by_partition = sch__since(st, SCH_LEVEL_RESOLVED_REQUESTS);
	w->own_spec = st->config.spec_usage && (spec->has_core_spec || spec->has_thread_spec);
	w->exclusive = spec->exclusive || w->own_spec;
	w->cpus_per_task = spec->has_cpus_per_task ? spec->cpus_per_task : 1;
	int rc = want_counts(st, spec, &counts, err);
	set_counts(w, &counts);
	if (!rc && checks(scope, SCH_CHECK_DEADLINE))
		rc = want_times(st, spec, err);
	if (!rc)
		rc = want_mem(st, spec, arena, w, err);
	if (!rc)
		rc = all_gres(st, spec, err);
	if (!rc)
		rc = want_features(st, spec, &counts, err);
	if (!rc)
		rc = check_node_lists(st, spec, arena, &required, err);
	if (!rc)
		rc = want_named_nodes(st, spec, required, &counts, err);
	if (!rc)
		rc = sch__totals_check(st, spec, &counts, err);
	if (rc)
		return rc;
	bool has_more_nodes = counts.nodes_min > w->nodes_min;
	set_counts(w, &counts);
	/* The CPUs that memory adds to a task depend on the tasks of a node. */
	rc = w->by_partition && has_more_nodes ? want_mem(st, spec, arena, w, err) : 0;
	if (rc)
		return rc;
	w->tasks_follow_nodes = sch__since(st, SCH_LEVEL_ALLOCATIONS) && w->job_gpus && !spec->has_ntasks &&
				!w->tasks_by_gpus && !w->nodes_max;
	struct mu_request request = mu_spec_request(spec, w->nodes_min, w->ntasks);
	request.cpus_per_task = w->row_cpus_per_task;
	request.job_gpus = w->job_gpus;
	w->cpus_total = (uint32_t)MU_MIN(mu_request_cpus(&request), UINT32_MAX);
	return sch__segment_check(st, spec, w, err);
}

void sch__want_size_of(const struct sch_state *st, const struct sch_job *j, const Mu__JobSpec *spec,
		       struct sch_want *w)
{
	struct mu_job_counts counts = {.nodes_min = j->nodes_min};
	if (sch__since(st, SCH_LEVEL_KEPT_JOB_GPUS)) /* Admission has counted the GPUs before it added nodes. */
		counts.nodes_min = MU_MIN(j->nodes_min, spec->has_nodes_min ? spec->nodes_min : 1);
	mu_job_counts_by_gpus(spec, &counts, NULL); /* Only what follows from the spec alone: it was admitted. */
	w->job_gpus = counts.job_gpus;
	w->tasks_by_gpus = counts.tasks_by_gpus;
	w->tasks_follow_nodes = spec->tasks_follow_nodes;
	w->nodes_min = j->nodes_min;
	w->nodes_max = j->nodes_max;
	w->nodes_estimate = j->nodes_estimate;
	/* The row has the tasks that the last attempt came to. */
	w->ntasks = sch__grows(spec, w) ? (uint32_t)mu_spec_tasks(spec, j->nodes_min) : j->ntasks;
	w->by_partition = spec->requested != NULL;
	w->own_spec = spec->has_core_spec || spec->has_thread_spec;
	w->exclusive = spec->exclusive || w->own_spec;
	w->cpus_total = j->cpus_total;
	w->node_cpus = spec->requested ? spec->requested->node_cpus : 0;
	w->cpus_per_task = w->row_cpus_per_task = j->cpus_per_task;
	w->mem_cpu_mib = j->mem_cpu_mib;
	w->mem_node_mib = j->mem_node_mib;
	sch__mem_asked(spec, &w->mem_kind, &w->mem_mib);
	if (w->by_partition)
		w->cpus_per_task = spec->has_cpus_per_task ? spec->cpus_per_task : 1;
	else if (w->mem_kind == SCH_MEM_CPU)
		w->mem_mib = j->mem_cpu_mib;
}

static const char *copy_of(const struct sch_str *text, struct mu_arena *arena)
{
	return text ? mu_arena_strdup(arena, text->text) : NULL;
}

static int want_account(const struct sch_state *st, const Mu__JobSpec *spec, const Mu__Author *author,
			const struct sch_scope *scope, struct mu_arena *arena, struct sch_want *w, struct mu_err *err)
{
	if (checks(scope, SCH_CHECK_ACCOUNT))
		return sch__account_resolve(st, spec, author, w, err);
	w->account = copy_of(scope->job->account, arena);
	w->qos = copy_of(scope->job->qos, arena);
	w->assoc = scope->job->assoc;
	return 0;
}

static int check_reservation(const struct sch_state *st, const Mu__JobSpec *spec, const Mu__Author *author,
			     const struct sch_want *w, struct mu_err *err)
{
	struct sch_resv_asker who = {.user = author->user,
				     .account = w->account,
				     .assoc = w->assoc,
				     .gid = author->gid,
				     .group_count = (uint32_t)author->n_groups,
				     .groups = author->groups};
	return spec->reservation && *spec->reservation ? sch__resv_check(st, spec->reservation, &who, err) : 0;
}

static int resolve(const struct sch_state *st, const Mu__JobSpec *spec, const Mu__Author *author,
		   const struct sch_scope *scope, struct mu_arena *arena, struct sch_want *ret, struct mu_err *err)
{
	struct sch_want w = {.qos = spec->qos && *spec->qos ? spec->qos : "normal", .qos_granted = scope->qos_granted};
	int rc = find_parts(st, spec, scope, &w, err);
	if (!rc && !scope->job)
		rc = want_tasks(st, spec, &w, err);
	if (rc)
		return rc;
	if (checks(scope, SCH_CHECK_SIZE)) {
		rc = want_size(st, spec, scope, arena, &w, err);
	} else {
		sch__want_size_of(st, scope->job, spec, &w);
		rc = checks(scope, SCH_CHECK_DEADLINE) ? want_times(st, spec, err) : 0;
	}
	if (!rc)
		rc = want_account(st, spec, author, scope, arena, &w, err);
	if (!rc && !scope->job)
		rc = sch__wckey_resolve(st, author->user, spec->wckey, arena, &w.wckey, err);
	if (!rc && checks(scope, SCH_CHECK_LICENSES) && spec->licenses && *spec->licenses)
		rc = sch__lic_check(st, spec->licenses, err);
	if (!rc && checks(scope, SCH_CHECK_RESERVATION))
		rc = check_reservation(st, spec, author, &w, err);
	if (!rc)
		rc = judge(st, spec, author, scope, arena, &w, err);
	if (!rc && checks(scope, SCH_CHECK_SIZE))
		rc = check_reservation_size(st, spec, &w, arena, err);
	if (rc)
		return rc;
	w.time_limit_sec = sch__allowed_limit(st, w.part[0], spec, sch__want_flag(st, &w, QOS_PartitionTimeLimit));
	sch__limit_time(st, spec, &w);
	*ret = w;
	return 0;
}

static void add_partitions(struct sch_want *to, const struct sch_want *from)
{
	for (uint32_t i = 0; i < from->part_count; i++) {
		uint32_t at = 0;
		while (at < to->part_count && to->part[at] != from->part[i])
			at++;
		if (at == to->part_count && at < SCH_PARTS_PER_JOB)
			to->part[to->part_count++] = from->part[i];
	}
}

/* The association must have each QOS of the list. The job begins in the first that a partition admits, which also
 * gives it its default time limit. */
static int resolve_qos_list(const struct sch_state *st, const Mu__JobSpec *spec, const Mu__Author *author,
			    const struct sch_scope *scope, struct mu_arena *arena, struct sch_want *ret,
			    struct mu_err *err)
{
	struct sch_qos_choice choice = sch__qos_choice(st, spec);
	struct sch_want first = {0}, other;
	struct mu_err why = {0};
	Mu__JobSpec one = *spec;
	if (choice.invalid)
		return sch__refuse(err, MU_EQOS);
	for (uint32_t i = 0; i < choice.count; i++) {
		one.qos = choice.qos[i]->row->name;
		if (sch__resolve_within(st, &one, author, scope, arena, &other, &why))
			continue;
		if (first.part_count)
			add_partitions(&first, &other);
		else
			first = other;
	}
	if (!first.part_count) /* For the error. */
		return sch__resolve_within(st, &one, author, scope, arena, ret, err);
	for (uint32_t i = 0; i < choice.count; i++) {
		one.qos = choice.qos[i]->row->name;
		other = first;
		int rc = sch__account_resolve(st, &one, author, &other, err);
		if (rc)
			return rc;
	}
	*ret = first;
	return 0;
}

/* A job has one association, so in another of its partitions it would escape the limits that are set for that one. */
static bool mixes_associations(const struct sch_state *st, const struct sch_want *want, const char *user)
{
	if (!st->accounts.policy.associations || !sch__since(st, SCH_LEVEL_PARTITION_LISTS) ||
	    sch__released_option_acts(st, SCH_COMPAT_PARTITION_LISTS))
		return false;
	for (uint32_t i = 0; i < want->part_count; i++)
		if (sch__assoc_at(st, want->account, user, want->part[i]->row->conf->name))
			return true;
	return false;
}

/* One partition that takes the job is enough. It must not wait in the others: a pass knows no groups or
 * hosts. */
int sch__resolve_within(const struct sch_state *st, const Mu__JobSpec *spec, const Mu__Author *author,
			const struct sch_scope *scope, struct mu_arena *arena, struct sch_want *ret, struct mu_err *err)
{
	if (checks(scope, SCH_CHECK_ACCOUNT) && sch__names_several_qos(st, spec))
		return resolve_qos_list(st, spec, author, scope, arena, ret, err);
	char *open[SCH_PARTS_PER_JOB];
	Mu__JobSpec typed = mu_spec_from_hints(spec);
	int rc = resolve(st, &typed, author, scope, arena, ret, err);
	if (rc || ret->part_count == 1 || !checks(scope, SCH_CHECK_ACCOUNT))
		return rc;
	if (mixes_associations(st, ret, author->user))
		return mu_fail(err, MU_EPARTITIONLIST, "%s", mu_strerror(MU_EPARTITIONLIST));
	Mu__JobSpec fewer = *spec;
	fewer.partition = open;
	fewer.n_partition = 0;
	for (uint32_t i = 0; i < ret->part_count; i++) {
		char *name = ret->part[i]->row->conf->name;
		if (!part_open(st, ret->part[i], spec, author, scope, ret, arena) &&
		    (!st->accounts.policy.associations ||
		     sch__assoc_for(st, ret->account, author->user, name)))
			open[fewer.n_partition++] = name;
	}
	if (!fewer.n_partition)
		return sch__refuse(err, MU_EACCOUNT);
	/* Defaults are those of the first, which may be another now. Each round has fewer, so this ends. */
	return fewer.n_partition < ret->part_count ? sch__resolve_within(st, &fewer, author, scope, arena, ret, err) : 0;
}

int sch__resolve(const struct sch_state *st, const Mu__JobSpec *spec, const Mu__Author *author,
		 struct mu_arena *arena, struct sch_want *ret, struct mu_err *err)
{
	return sch__resolve_within(st, spec, author, &(struct sch_scope){.checks = SCH_CHECK_ALL}, arena, ret, err);
}

int sch__resolve_submitted(const struct sch_state *st, const Mu__JobSpec *spec, const Mu__Author *author,
			   struct mu_arena *arena, struct sch_want *ret, struct mu_err *err)
{
	struct sch_scope barred = {.checks = SCH_CHECK_ALL, .may_be_barred = true};
	int rc = sch__resolve(st, spec, author, arena, ret, err);
	bool may_wait = st->config.enforce == SCH_ENFORCE_NO && sch__since(st, SCH_LEVEL_PARTITION_LISTS);
	if (!may_wait || (rc != MU_EACCOUNT && rc != MU_EQOS))
		return rc;
	struct sch_want want;
	if (sch__resolve_within(st, spec, author, &barred, arena, &want, &(struct mu_err){0}))
		return rc;
	for (uint32_t i = 0; i < want.part_count; i++) /* As in Slurm, an open partition that does not fit decides. */
		if (!sch__part_admits(st, want.part[i], want.account, want.qos))
			return rc;
	if (err)
		*err = (struct mu_err){0};
	*ret = want;
	return 0;
}
