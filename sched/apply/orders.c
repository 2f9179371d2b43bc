/* sched/apply/orders.c: what should exist on a node, from State alone: applying it twice changes nothing. */
#include "proto/layout/released_request.h"
#include "proto/layout/job_env.h"
#include "proto/config/cpu_bind.h"
#include "proto/config/keys.h"
#include "proto/layout/layout.h"
#include "proto/layout/near.h"
#include "proto/value/handover.h"
#include "proto/value/power.h"
#include "proto/value/repair.h"
#include "sched/job/shrink.h"
#include "sched/needs/resolved.h"
#include "sched/fault/requeue.h"
#include "sched/fault/resume.h"
#include "sched/fault/verdict.h"
#include "sched/job/errand.h"
#include "sched/apply/fence.h"
#include "sched/needs/gpus.h"
#include "sched/node/contact.h"
#include "sched/node/power_programs.h"
#include "sched/node/reason.h"
#include "sched/state/array.h"
#include "sched/state/cluster.h"
#include "sched/state/het_lookup.h"
#include "sched/record/intern.h"
#include "sched/state/idle_rule.h"
#include "sched/state/node_test.h"
#include "sched/state/queue.h"
#include "sched/state/room.h"
#include "sched/state/rows_job.h"
#include "sched/state/topology_address.h"

static uint32_t end_cause(const struct sch_job *j, bool current)
{
	if (!current)
		return END_NODE_FAIL;
	switch (j->end_state) {
	case JOB_CANCELLED:
		return END_CANCEL;
	case JOB_TIMEOUT:
		return END_TIME_LIMIT;
	case JOB_NODE_FAIL:
		return END_NODE_FAIL;
	case JOB_PREEMPTED:
		return END_PREEMPT;
	case JOB_DEADLINE:
		return END_DEADLINE;
	case JOB_REQUEUED:
		return END_REQUEUE;
	default:
		return END_JOB_OVER;
	}
}

static Mu__NodeAddr *peer(const struct sch_state *st, const struct sch_alloc *a, struct mu_arena *arena)
{
	const struct sch_node *n = sch__node(st, a->name->text);
	Mu__NodeAddr *p = mu_arena_alloc(arena, sizeof(*p));
	mu__node_addr__init(p);
	p->node = a->name->text;
	if (n)
		*p = sch__node_contact(n->row);
	return p;
}

static bool has_whole_cores(const struct sch_state *st, const struct sch_job *j)
{
	return st->config.by_core || (j->shape && sch__charges_threads(st, j->shape));
}

/* The step manager divides the CPUs of all nodes by socket and core. A CPU counts as a core unless jobs are
 * allocated whole cores. */
static void add_cpu_layout(const struct sch_state *st, const struct sch_job *j, const struct sch_node *n, Mu__AllocNode *row)
{
	if (!n)
		return;
	bool by_core = has_whole_cores(st, j);
	SCH_SET(row, cores_per_socket, n->row->cores_per_socket * (by_core ? 1 : n->tpc));
	SCH_SET(row, threads_per_core, by_core ? n->tpc : 1);
	SCH_SET(row, charges_threads, by_core && !st->config.by_core);
}

/* The step manager gives a step the cores near its GPUs. */
static void add_gpu_cores(const struct sch_node *n, Mu__AllocNode *row, struct mu_arena *arena)
{
	char *cores[MU_NEAR_GPUS];
	size_t count = 0;
	for (size_t g = 0; n && row->n_gres && g < n->row->n_gres; g++) {
		const Mu__GresHave *have = n->row->gres[g];
		if (!sch__same(have->name, "gpu"))
			continue;
		for (uint32_t u = 0; u < have->count && have->first_index + u < MU_NEAR_GPUS; u++) {
			const char *near = sch__unit_cores(have, u);
			if (!near || !*near)
				continue;
			while (count <= have->first_index + u)
				cores[count++] = (char *)"";
			cores[have->first_index + u] = (char *)near;
		}
	}
	if (!count)
		return;
	row->gpu_cores = mu_arena_dup(arena, cores, count * sizeof(cores[0]));
	row->n_gpu_cores = count;
	SCH_SET(row, gpu_core_cpus, n->tpc);
}

/* A node lists a resource once for each line of gres.conf; steps count it once for each name and type. */
static void merge_gres(Mu__AllocNode *row, struct mu_arena *arena)
{
	size_t kept = 0;
	for (size_t g = 0; g < row->n_gres; g++) {
		Mu__GresGot *got = row->gres[g], *last = kept ? row->gres[kept - 1] : NULL;
		if (!last || !sch__same(last->name, got->name) || !sch__same(last->type, got->type) ||
		    got->n_share || last->n_share) {
			row->gres[kept++] = got;
			continue;
		}
		uint32_t *index = mu_arena_alloc(arena, (last->n_index + got->n_index + 1) * sizeof(index[0]));
		for (size_t i = 0; i < last->n_index + got->n_index; i++)
			index[i] = i < last->n_index ? last->index[i] : got->index[i - last->n_index];
		last->index = index;
		last->n_index += got->n_index;
		last->count += got->count;
	}
	row->n_gres = kept;
}

static Mu__AllocNode *order_alloc(const struct sch_state *st, const struct sch_job *j, const struct sch_alloc *a,
				  struct mu_arena *arena)
{
	Mu__AllocNode *row = sch__alloc_row(a, arena);
	SCH_SET(row, attempt, 0);
	/* What others have released is no matter of this node: its orders must not change with it. */
	SCH_SET(row, released, 0);
	SCH_SET(row, lost, 0);
	SCH_SET(row, parked, 0);
	SCH_SET(row, ready, 0);
	SCH_SET(row, confirmed, 0);
	SCH_SET(row, killed_tasks, 0);
	SCH_SET(row, waived, 0);
	SCH_SET(row, overlaps, 0);
	SCH_SET(row, progress_usec, 0);
	SCH_SET(row, pause_end_usec, 0);
	SCH_SET(row, idle_gpu_sec, 0);
	add_cpu_layout(st, j, sch__node(st, row->node), row);
	if (j->is_node_test && sch__node(st, row->node))
		sch__test_add_gpus(sch__node(st, row->node), row, arena);
	merge_gres(row, arena);
	return row;
}

static void whole_allocation(const struct sch_state *st, const struct sch_job *j, Mu__AttemptOrder *o,
			     struct mu_arena *arena)
{
	uint32_t count = j->run->alloc_count;
	o->alloc = mu_arena_alloc(arena, (count + 1) * sizeof(o->alloc[0]));
	o->peer = mu_arena_alloc(arena, (count + 1) * sizeof(o->peer[0]));
	for (uint32_t i = 0; i < count; i++) {
		o->alloc[i] = order_alloc(st, j, &j->run->alloc[i], arena);
		o->peer[i] = peer(st, &j->run->alloc[i], arena);
	}
	o->n_alloc = o->n_peer = count;
	o->node_list = (char *)sch__text(j->run->node_list);
}

/* Only the first node places steps. The others need their own share, and the counts for the job's environment. */
static void folded_allocation(const struct sch_state *st, const struct sch_job *j, Mu__AttemptOrder *o,
			      struct mu_arena *arena)
{
	struct mu_buf rows MU_CLEANUP(mu_buf_free) = {0}, repeats MU_CLEANUP(mu_buf_free) = {0};
	Mu__AllocNode *last = NULL;
	uint32_t *repeat = NULL;
	bool by_core = has_whole_cores(st, j);
	for (uint32_t i = 0; i < j->run->alloc_count; i++) {
		const struct sch_alloc *a = &j->run->alloc[i];
		/* A node that has released its share is not looked up, which would cost most of the time. */
		uint32_t threads = 1;
		if (by_core && a->node)
			threads = a->node->tpc;
		else if (by_core && last)
			threads = last->threads_per_core;
		if (!last || last->cpus != a->cpus || last->tasks != a->tasks || last->threads_per_core != threads) {
			last = mu_arena_alloc(arena, sizeof(*last));
			mu__alloc_node__init(last);
			SCH_SET(last, cpus, a->cpus);
			SCH_SET(last, tasks, a->tasks);
			SCH_SET(last, threads_per_core, threads);
			mu_buf_add(&rows, &last, sizeof(Mu__AllocNode *));
			repeat = (uint32_t *)mu_buf_grow(&repeats, sizeof(*repeat));
			*repeat = 0;
		}
		++*repeat;
	}
	o->n_alloc = o->n_alloc_repeat = repeats.len / sizeof(*repeat);
	o->alloc = mu_arena_dup(arena, rows.data, rows.len);
	o->alloc_repeat = mu_arena_dup(arena, repeats.data, repeats.len);
	o->node_list = (char *)sch__text(j->run->node_list);
}

static char *counts(const struct sch_job *j, bool tasks, struct mu_arena *arena)
{
	uint32_t count = j->run->alloc_count, *v = mu_arena_alloc(arena, (count + 1) * sizeof(v[0]));
	struct mu_buf text MU_CLEANUP(mu_buf_free) = {0};
	for (uint32_t i = 0; i < count; i++)
		v[i] = tasks ? j->run->alloc[i].tasks : j->run->alloc[i].cpus;
	mu_counts_print(v, count, &text);
	return mu_arena_strdup(arena, (const char *)text.data);
}

static void drop_unused_default(const struct sch_job *j, const Mu__JobSpec *spec, uint64_t *mem_cpu_mib,
				uint64_t *mem_node_mib)
{
	if (j->run && j->run->alloc_count)
		mu_released_drop_unused_default(spec, j->run->alloc[0].cpus, j->run->alloc[0].mem_mib, mem_cpu_mib,
						mem_node_mib);
}

/* What the processes of one component of a heterogeneous job are told of the others: it stays the same for as
 * long as the attempt lasts. */
static void components(const struct sch_state *st, const struct sch_job *j, Mu__AttemptOrder *o,
		       struct mu_arena *arena)
{
	SCH_SET(o, het_offset, j->het_offset);
	o->het = mu_arena_alloc(arena, (j->het_count + 1) * sizeof(o->het[0]));
	for (uint32_t k = 0; k < j->het_count; k++) {
		const struct sch_job *m = sch__het_part(st, j, k);
		Mu__HetComponent *c = mu_arena_alloc(arena, sizeof(*c));
		mu__het_component__init(c);
		o->het[o->n_het++] = c;
		SCH_SET(c, job, j->het_first + k);
		if (!m || !m->run || !m->run->alloc_count)
			continue;
		c->node_list = (char *)sch__text(m->run->node_list);
		c->partition = (char *)sch__text(m->partition);
		const Mu__JobSpec *spec = sch__spec_open(m->spec, arena);
		c->name = spec->name;
		c->n_variable = mu_component_variables(spec, arena, &c->variable);
		c->account = (char *)sch__text(m->account);
		c->qos = (char *)sch__text(m->qos);
		SCH_SET(c, ntasks, mu_spec_counts_tasks(spec) ? m->ntasks : 0);
		SCH_SET(c, cpus_per_task, m->shape->cpus_given ? m->cpus_per_task : 0);
		SCH_SET(c, mem_cpu_mib, m->mem_cpu_mib);
		SCH_SET(c, mem_node_mib, m->mem_node_mib);
		drop_unused_default(m, spec, &c->mem_cpu_mib, &c->mem_node_mib);
		SCH_SET(c, nodes, m->run->alloc_count);
		c->cpus_per_node = counts(m, false, arena);
		c->tasks_per_node = counts(m, true, arena);
		c->first = peer(st, &m->run->alloc[0], arena);
	}
}

/* Agents of 0.7.0 read the flags of RunRules, and need each of them to be true. */
static Mu__RunRules *all_run_rules(struct mu_arena *arena)
{
	const ProtobufCMessageDescriptor *type = &mu__run_rules__descriptor;
	Mu__RunRules *rules = mu_arena_alloc(arena, sizeof(*rules));
	mu__run_rules__init(rules);
	for (unsigned i = 0; i < type->n_fields; i++) {
		*(protobuf_c_boolean *)((char *)rules + type->fields[i].quantifier_offset) = true;
		*(protobuf_c_boolean *)((char *)rules + type->fields[i].offset) = true;
	}
	return rules;
}

/* Whether the output files may hold what another run has written. The replicas of a service are its runs. */
static bool may_have_output(const struct sch_job *j, const Mu__JobSpec *spec)
{
	return j->attempt > j->run_base + 1 || spec->slurm_restarts || j->was_restored || sch__rare(j)->replica;
}

static void job_part(const struct sch_state *st, const struct sch_job *j, Mu__AttemptOrder *o,
		     struct mu_arena *arena)
{
	o->spec = sch__spec_open(j->spec, arena);
	if (!o->spec->has_open_append && may_have_output(j, o->spec)) {
		SCH_SET(o->spec, open_append, true);
		SCH_SET(o, continues_output, true);
	}
	o->rules = all_run_rules(arena);
	SCH_SET(o, uid, j->who->uid);
	SCH_SET(o, gid, j->who->gid);
	o->user = (char *)sch__text(j->who->user);
	o->group = (char *)sch__text(j->who->group);
	o->groups = j->who->groups;
	o->n_groups = j->who->group_count;
	o->partition = (char *)sch__text(j->partition);
	o->account = (char *)sch__text(j->account);
	o->qos = (char *)sch__text(j->qos);
	o->reservation = (char *)sch__text(sch__rare(j)->resv);
	SCH_SET(o, time_limit_sec, j->time_limit_sec);
	SCH_SET(o, over_time_sec, sch__over_time_sec(st, j));
	SCH_SET(o, start_usec, j->start_usec - (j->start_usec && j->run ? j->run->start_moved_usec : 0));
	SCH_SET(o, submit_usec, j->submit_usec);
	SCH_SET(o, suspended, j->state == JOB_SUSPENDED);
	SCH_SET(o, restarts, j->restarts);
	SCH_SET(o, run_base, j->run_base);
	SCH_SET(o, whole_nodes, j->run && j->run->whole_nodes);
	SCH_SET(o, never_frozen, j->run && j->run->never_frozen);
	SCH_SET(o, earlier_run_usec, j->run ? j->run->recovery.earlier_run_usec : 0);
	o->name_at_start = j->run ? (char *)sch__text(j->run->recovery.name_at_start) : NULL;
	o->has_requeued = j->state == JOB_COMPLETING;
	o->requeued = o->has_requeued && j->requeue_after;
	SCH_SET(o, ntasks, j->ntasks);
	SCH_SET(o, cpus_per_task, j->cpus_per_task);
	SCH_SET(o, mem_cpu_mib, j->mem_cpu_mib);
	SCH_SET(o, mem_node_mib, j->mem_node_mib);
	drop_unused_default(j, o->spec, &o->mem_cpu_mib, &o->mem_node_mib);
	if (j->array) {
		SCH_SET(o, array_job, j->array->id);
		o->has_array_task = true;
		o->array_task = j->task;
	}
}

/* What only nodes of its allocation are told. */
static void run_part(const struct sch_job *j, Mu__AttemptOrder *o)
{
	SCH_SET(o, suspended_usec, j->run->suspended_usec);
	o->has_job_key = j->job_key_len > 0;
	o->job_key.data = (uint8_t *)j->job_key;
	o->job_key.len = j->job_key_len;
	SCH_SET(o, signal_seq, j->run->signal_seq);
	SCH_SET(o, signal_number, j->run->pending_signal);
	SCH_SET(o, signal_flags, j->run->signal_flags);
	SCH_SET(o, signal_step, j->run->signal_step);
	SCH_SET(o, signal_has_step, j->run->signal_has_step);
	SCH_SET(o, signal_uid, j->run->signal_uid);
	o->earlier_signal = j->run->earlier_signal;
	o->n_earlier_signal = j->run->earlier_signal_count;
}

/* slurm.conf(5), CpuBind: that of J's nodes, among them N, if all have the same; otherwise that of its partition. */
static const char *default_cpu_bind(const struct sch_state *st, const struct sch_job *j, const struct sch_node *n)
{
	struct mu_cpu_bind own = mu_node_cpu_bind(n->row->conf);
	for (uint32_t i = 0; own.name && i < j->run->alloc_count; i++) {
		const struct sch_node *other = j->run->alloc[i].node;
		if (other && mu_node_cpu_bind(other->row->conf).number != own.number)
			own.name = NULL;
	}
	const struct sch_part *p = j->partition && !own.name ? sch__part(st, j->partition->text) : NULL;
	return p ? mu_partition_cpu_bind(p->row->conf).name : own.name;
}

/* The parts of J's order that take a walk over its nodes, and are the same on all but the first. N is one of those.
 * They are made once for each position, and borrowed until the next. */
static const Mu__AttemptOrder *wide_part(const struct sch_state *st, const struct sch_job *j, const struct sch_node *n)
{
	struct sch_wide_orders *cache = &st->scratch->wide_orders;

	if (cache->pos != st->cluster->entries) {
		cache->pos = st->cluster->entries;
		mu_map_clear(&cache->by_job);
		mu_arena_reset(&cache->arena);
	}
	Mu__AttemptOrder *o = mu_map_get_u64(&cache->by_job, j->id);

	if (o)
		return o;
	o = mu_arena_alloc(&cache->arena, sizeof(*o));
	mu__attempt_order__init(o);
	if (j->het_count)
		components(st, j, o, &cache->arena);
	folded_allocation(st, j, o, &cache->arena);
	if (sch__lives(j))
		o->cpu_bind = (char *)default_cpu_bind(st, j, n);
	mu_map_put_u64(&cache->by_job, j->id, o);
	return o;
}

/* What N is told of all nodes of J. */
static void allocation_part(const struct sch_state *st, const struct sch_job *j, const struct sch_node *n,
			    Mu__AttemptOrder *o, struct mu_arena *arena)
{
	if (j->het_count)
		components(st, j, o, arena);
	whole_allocation(st, j, o, arena);
	for (size_t i = 0; o->batch_host && i < o->n_alloc; i++)
		add_gpu_cores(sch__node(st, o->alloc[i]->node), o->alloc[i], arena);
	if (sch__lives(j))
		o->cpu_bind = (char *)default_cpu_bind(st, j, n);
}

/* The node reports whatever differs from this. REPLICA may be NULL. */
static void replica_part(const Mu__Replica *replica, const struct sch_node *n, Mu__AttemptOrder *o)
{
	SCH_SET(o, is_replica, replica != NULL);
	o->has_ready_port = replica && sch__same(replica->node, n->row->name);
	o->ready_port = o->has_ready_port && !replica->lapse ? replica->port : 0;
	SCH_SET(o, is_withdrawn, o->has_ready_port && replica->withdrawn_usec);
}

static Mu__AttemptOrder *order(const struct sch_state *st, const struct sch_node *n, const struct sch_hold *h,
			       struct mu_arena *arena)
{
	struct sch_job *j = h->job;
	bool current = h->attempt == j->attempt && (sch__lives(j) || j->state == JOB_COMPLETING);
	const struct sch_alloc *a = sch__alloc_on(j, h->attempt, n);
	current = current && !h->leaving && !(a && sch__is_left(j, a));
	bool is_first = a == j->run->alloc;
	bool folded = current && !is_first && j->run->alloc_count > SCH_WIDE_JOB_NODES;
	Mu__AttemptOrder *o = mu_arena_alloc(arena, sizeof(*o));
	if (folded)
		*o = *wide_part(st, j, n);
	else
		mu__attempt_order__init(o);
	SCH_SET(o, job, j->id);
	SCH_SET(o, attempt, h->attempt);
	o->has_phase = true;
	o->phase = current && sch__lives(j) ? MU__PHASE__PHASE_RUN : MU__PHASE__PHASE_END;
	if (o->phase == MU__PHASE__PHASE_END) {
		SCH_SET(o, end_cause, h->leaving ? END_GIVEN_BACK : end_cause(j, h->attempt == j->attempt));
		SCH_SET(o, ends_at_once, j->is_node_test && j->end_state == JOB_PREEMPTED);
		if (j->has_canceller)
			SCH_SET(o, end_by_uid, j->cancelled_by);
		if (o->end_cause == END_NODE_FAIL && h->attempt == j->attempt)
			o->failed_node = (char *)sch__text(j->run->failed_node);
	} else if (j->run->resizes) {
		o->failed_node = (char *)sch__text(j->run->failed_node);
	}
	SCH_SET(o, waived, a && a->waived);
	if (!current) /* Lost with the node, or given back: only its end is ordered. */
		return o;
	if (o->phase == MU__PHASE__PHASE_END) {
		SCH_SET(o, exit_code, j->run->exit_code);
		SCH_SET(o, exit_signal, j->run->exit_signal);
		SCH_SET(o, derived_code, j->run->derived_code);
	}
	SCH_SET(o, batch_host, is_first);
	SCH_SET(o, next_step, is_first ? sch__shrink_next_step(st, j) : 0);
	job_part(st, j, o, arena);
	run_part(j, o);
	sch__resume_order(st, j, o);
	/* The batch host has cleaned up before it hears of a retry. */
	if (is_first && o->spec->retries)
		SCH_SET(o, check_after_failure, true);
	SCH_SET(o, check_health, sch__restarts_because_of(j, n));
	sch__topology_order(st, j, n, o, arena);
	replica_part(sch__rare(j)->replica, n, o);
	o->idle_gpus = sch__idle_gpu_order(st, j, a, arena);
	o->has_imex_channel = st->config.imex_channels;
	o->imex_channel = a->imex_channel ? a->imex_channel : j->run->imex_channel;
	SCH_SET(o, preempted, j->run->preempt_end_usec != 0);
	if (o->preempted)
		o->reclaimed_for = (char *)sch__reclaimed_for(st, j);
	if (o->preempted && sch__lives(j)) { /* It may end by itself during its grace time. */
		o->has_requeued = true;
		o->requeued = j->run->preempt_how == SCH_PREEMPT_REQUEUE;
	}
	/* Agents of 0.7.0 read these three. */
	SCH_SET(o, report_phase, true);
	SCH_SET(o, report_gpu_usage, true);
	SCH_SET(o, node_fail_mailed, true);
	if (!folded)
		allocation_part(st, j, n, o, arena);
	SCH_SET(o, asks_receipt, o->batch_host && (j->errands & SCH_ERRAND(RECEIPT)));
	SCH_SET(o, wait_nodes, o->asks_receipt || (o->batch_host && (j->errands & SCH_ERRAND(READY))));
	SCH_SET(o, node_index, (uint32_t)(a - j->run->alloc));
	o->here = o->n_alloc_repeat ? order_alloc(st, j, a, arena) : o->alloc[a - j->run->alloc];
	return o;
}

/* What a program is told of J, which may never have had a node. */
static Mu__AttemptOrder *errand_job(const struct sch_state *st, const struct sch_job *j, struct mu_arena *arena)
{
	Mu__AttemptOrder *o = mu_arena_alloc(arena, sizeof(*o));
	mu__attempt_order__init(o);
	SCH_SET(o, job, j->id);
	SCH_SET(o, attempt, j->attempt);
	job_part(st, j, o, arena);
	SCH_SET(o, suspended, 0);
	o->has_array_task = o->has_array_task && !j->tasks;
	if (j->run && j->run->alloc_count && j->start_usec) {
		whole_allocation(st, j, o, arena);
		o->n_peer = 0;
		o->here = o->alloc[0];
	}
	return o;
}

/* Identifies an errand, and stays the same when its job starts. */
static Mu__AttemptOrder *errand_identity(uint32_t job, uint32_t restarts, struct mu_arena *arena)
{
	Mu__AttemptOrder o = MU__ATTEMPT_ORDER__INIT;
	Mu__JobSpec spec = MU__JOB_SPEC__INIT;
	spec.mail_type = "NONE";
	o.spec = mu_arena_dup(arena, &spec, sizeof(spec));
	SCH_SET(&o, job, job);
	SCH_SET(&o, restarts, restarts);
	return mu_arena_dup(arena, &o, sizeof(o));
}

static void describe_errand_job(const struct sch_state *st, const struct sch_job *j, Mu__ErrandOrder *o,
				struct mu_arena *arena)
{
	o->job = errand_job(st, j, arena);
	SCH_SET(o, state, j->state == JOB_COMPLETING ? j->end_state : j->state);
	if (j->run) {
		SCH_SET(o, exit_code, j->run->exit_code);
		SCH_SET(o, exit_signal, j->run->exit_signal);
		SCH_SET(o, derived_code, j->run->derived_code);
	}
	if (j->het_count) {
		components(st, j, o->job, arena);
		o->het = o->job->het;
		o->n_het = o->job->n_het;
		o->job->n_het = 0;
	}
}

static Mu__ErrandOrder *errand_order(const struct sch_state *st, const struct sch_job *j, Mu__Errand errand,
				     struct mu_arena *arena)
{
	bool of_array = errand >= MU__ERRAND__ERRAND_MAIL_ARRAY_BEGIN && j->array;
	/* As in Slurm, the job that has the array's ID stands for the array. */
	const struct sch_job *first = of_array ? sch__job(st, j->array->id) : NULL;
	const struct sch_job *shown = first && first->array == j->array ? first : j;
	Mu__ErrandOrder *o = mu_arena_alloc(arena, sizeof(*o));
	mu__errand_order__init(o);
	SCH_SET(o, errand, errand);
	describe_errand_job(st, shown, o, arena);
	if (errand < MU__ERRAND__ERRAND_MAIL_NODE_FAIL)
		return o;
	o->mail_job = o->job;
	/* An array begins once, even if that task is requeued before the mail is reported. */
	uint32_t serial = errand == MU__ERRAND__ERRAND_MAIL_ARRAY_BEGIN ? 0 : j->restarts;

	if (errand == MU__ERRAND__ERRAND_MAIL_SERVICE_DOWN && sch__rare(j)->service)
		serial = j->rare->service->mails;
	o->job = errand_identity(j->id, serial, arena);
	if (of_array) {
		Mu__ArrayRow row = sch__array_row(j->array);
		o->array = mu_arena_dup(arena, &row, sizeof(row));
		SCH_SET(o, run_usec, shown->start_usec && shown->end_usec ? shown->end_usec - shown->start_usec : 0);
	} else if (j->run) {
		SCH_SET(o, run_usec, j->run->lost_run_usec);
	}
	return o;
}

/* A node asks for its orders: should it first say who it is? One that nobody knows yet; and one that was
 * given up for its silence where ReturnToService lets it come back, or a cut network would cost the node for
 * good. After it has registered the reason is another, so that it is not asked again and again. */
static bool wants_registration(const struct sch_state *st, const struct sch_node *n)
{
	if (n->row->base_state == NODE_UNKNOWN)
		return true;
	if (n->row->flags & NODE_FLAG_INVALID_REG && n->row->registered_pos < st->config.row->since_pos)
		return true; /* The new configuration may fit its hardware. */
	bool may_return = sch__conf(st)->return_to_service > 0 || mu_repair_hold(n->row);
	return n->row->base_state == NODE_DOWN && may_return && sch__reason_is_silence(n->row);
}

/* Any other node gets no jobs and has none to lose, so its agent registers after its first health check. */
static bool may_register_early(const struct sch_node *n)
{
	return n->row->base_state == NODE_IDLE && !(n->row->flags & (MU_NODE_OFF | NODE_FLAG_REBOOT_ISSUED));
}

/* Keeps the orders sorted by job. */
static void insert_order(Mu__OrderSet *set, Mu__AttemptOrder *o)
{
	size_t at = set->n_attempt++;
	for (; at > 0 && set->attempt[at - 1]->job > o->job; at--)
		set->attempt[at] = set->attempt[at - 1];
	set->attempt[at] = o;
}

int sch_orders(const struct sch_state *st, const char *node, struct mu_arena *arena, Mu__OrderSet **ret)
{
	const struct sch_node *n = sch__node(st, node);
	if (!n)
		return MU_ENOENT;
	Mu__OrderSet *set = mu_arena_alloc(arena, sizeof(*set));
	struct mu_buf packed = {0};
	struct mu_hash hash;
	mu__order_set__init(set);
	set->has_register_early = set->register_early = may_register_early(n);
	SCH_SET(set, gpu_resume_pos, n->row->gpu_resume_pos);
	if (n->row->manager != MU_MANAGER(UNSET)) {
		char *drain = mu_node_lasting_drain(n->row, arena);

		set->lasting_drain = drain ? drain : mu_arena_strdup(arena, "");
	}
	set->node = n->row->name;
	set->attempt = mu_arena_alloc(arena, (n->hold_count + 1) * sizeof(set->attempt[0]));
	for (uint32_t i = 0; i < n->hold_count; i++) {
		const struct sch_hold *h = &n->hold[i];
		if (h->attempt != h->job->attempt || !sch__lives(h->job) || !sch__errand_hides(st, h->job))
			set->attempt[set->n_attempt++] = order(st, n, h, arena);
	}
	if (n->test.job && (!sch__lives(n->test.job) || !sch__errand_hides(st, n->test.job)))
		insert_order(set, order(st, n, &n->test, arena));
	sch__errand_orders(st, n, errand_order, arena, set);
	sch__fence_orders(st, n, arena, set);
	sch__reboot_order(st, n, set);
	SCH_SET(set, suspect_since_usec, n->row->suspect_since_usec);
	const Mu__Config *c = sch__conf(st);
	set->has_config_hash = c->has_source_hash;
	set->config_hash = st->config.row->has_file_hash ? st->config.row->file_hash : c->source_hash;
	SCH_SET(set, config_pos, st->config.row->since_pos);
	SCH_SET(set, register_, wants_registration(st, n));
	mu_pb_pack(&set->base, &packed);
	mu_hash_bytes(packed.data, packed.len, &hash);
	mu_buf_free(&packed);
	set->has_digest = true;
	set->digest.len = sizeof(hash.b);
	set->digest.data = mu_arena_dup(arena, hash.b, sizeof(hash.b));
	SCH_SET(set, pos, st->cluster->entries);
	*ret = set;
	return 0;
}

bool sch_wide_job_hash(const struct sch_state *st, uint32_t id, struct mu_hash *ret)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf row = {0};
	const struct sch_job *j = sch__job(st, id);

	if (!j || !j->run || j->run->alloc_count + j->run->left_count <= SCH_WIDE_JOB_NODES)
		return false;
	mu_pb_pack(&sch_job_summary(st, id)->base, &row);
	mu_hash_bytes(row.data, row.len, ret);
	return true;
}
