/* sched/job/evolve_update.c: scontrol update JobId=: which fields of a job may change when, and by whom. The
 * rules are a table by field; a field without a row may change while the job waits, and
 * update_scope.c decides what is then checked. */
#include "sched/job/changed.h"
#include "sched/job/depend.h"
#include "sched/job/depend_cycle.h"
#include "proto/base/min_max.h"
#include "proto/layout/request.h"
#include "proto/schema/field_numbers.h"
#include "proto/schema/fields.h"
#include "sched/fault/end_record.h"
#include "sched/fault/resume.h"
#include "sched/job/service_request.h"
#include "sched/policy/qos_choice.h"
#include "sched/record/handlers.h"
#include "sched/job/evolve_job.h"
#include "sched/job/evolve_update.h"
#include "sched/job/next_run.h"
#include "sched/job/shrink.h"
#include "sched/job/update_scope.h"
#include "sched/policy/catalog.h"
#include "sched/policy/gpu_idle_check.h"
#include "sched/policy/limit.h"
#include "sched/policy/priority.h"
#include "sched/state/account.h"
#include "sched/state/account_quota.h"
#include "sched/state/array.h"
#include "sched/state/depend_index.h"
#include "sched/state/digest.h"
#include "sched/state/het_lookup.h"
#include "sched/record/intern.h"
#include "sched/record/job_rare.h"
#include "sched/record/merge.h"
#include "sched/state/licence.h"
#include "sched/state/partition.h"
#include "sched/state/plan.h"
#include "sched/state/queue.h"
#include "sched/state/resv.h"
#include "sched/state/rows_job.h"
#include "sched/state/tally.h"
#include "sched/job/targets.h"
#include "sched/state/work.h"

enum {
	RUNS = 1,     /* may change while the job runs, too */
	PLAIN = 2,    /* does not bear on placement: nothing is resolved anew */
	OPERATOR = 4, /* for operators only */
	NEVER = 8,
	RUNS_TOO = 16, /* as RUNS, from SCH_LEVEL_UPDATES on */
	SHARED = 32,   /* changes in all components of a heterogeneous job */
	HANG_LIMIT = 64, /* from SCH_LEVEL_PROGRESS on, RUNS | PLAIN | SHARED replace the other bits */
	RUN_HOLDS = 128 /* a running job holds it, and from SCH_LEVEL_RUNNING_UPDATES on can exchange it */
};

enum { UPDATE_BYTES_PER_UNIT = 64 };

static const uint8_t rules[] = {
    [PB_JobSpec_name] = RUNS | PLAIN | SHARED,
    [PB_JobSpec_account] = SHARED,
    [PB_JobSpec_qos] = RUNS_TOO | SHARED,
    [PB_JobSpec_comment] = RUNS | PLAIN | SHARED,
    [PB_JobSpec_wckey] = PLAIN | SHARED,
    [PB_JobSpec_time_limit_sec] = RUNS | SHARED,
    [PB_JobSpec_begin_usec] = PLAIN | SHARED,
    [PB_JobSpec_deadline_usec] = SHARED,
    [PB_JobSpec_dependency] = SHARED,
    [PB_JobSpec_licenses] = RUN_HOLDS,
    [PB_JobSpec_reservation] = RUN_HOLDS,
    [PB_JobSpec_array] = NEVER,
    [PB_JobSpec_hold] = PLAIN | SHARED,
    [PB_JobSpec_priority] = RUNS_TOO | PLAIN | SHARED,
    [PB_JobSpec_nice] = RUNS_TOO | PLAIN | SHARED,
    [PB_JobSpec_requeue] = RUNS | PLAIN | SHARED,
    [PB_JobSpec_no_kill] = PLAIN | SHARED,
    [PB_JobSpec_kill_on_invalid_dep] = PLAIN | SHARED,
    [PB_JobSpec_signal_number] = PLAIN,
    [PB_JobSpec_signal_before_sec] = PLAIN,
    [PB_JobSpec_signal_batch] = PLAIN,
    [PB_JobSpec_batch] = NEVER,
    [PB_JobSpec_script_hash] = NEVER,
    [PB_JobSpec_env_hash] = NEVER,
    [PB_JobSpec_brief_env] = NEVER,
    [PB_JobSpec_kept_script_hash] = NEVER,
    [PB_JobSpec_argv] = NEVER,
    [PB_JobSpec_command] = NEVER,
    [PB_JobSpec_work_dir] = PLAIN,
    [PB_JobSpec_std_in] = PLAIN,
    [PB_JobSpec_std_out] = PLAIN,
    [PB_JobSpec_std_err] = PLAIN,
    [PB_JobSpec_open_append] = PLAIN,
    [PB_JobSpec_mail_user] = RUNS | PLAIN | SHARED,
    [PB_JobSpec_mail_type] = RUNS | PLAIN | SHARED,
    [PB_JobSpec_hint] = PLAIN,
    [PB_JobSpec_submit_line] = PLAIN,
    [PB_JobSpec_admin_comment] = RUNS | PLAIN | OPERATOR | SHARED,
    [PB_JobSpec_site_factor] = RUNS | PLAIN | OPERATOR,
    [PB_JobSpec_retries] = NEVER,
    [PB_JobSpec_time_left] = NEVER,
    [PB_JobSpec_gpu_idle_sec] = HANG_LIMIT,
    [PB_JobSpec_gpu_idle_signal] = HANG_LIMIT,
    [PB_JobSpec_gpu_idle_batch] = HANG_LIMIT,
    [PB_JobSpec_any_gpu_idle] = HANG_LIMIT | NEVER,
    [PB_JobSpec_output_idle] = HANG_LIMIT | NEVER,
    [PB_JobSpec_start_timeout] = HANG_LIMIT | NEVER,
    [PB_JobSpec_progress_idle] = HANG_LIMIT,
    [PB_JobSpec_requested] = NEVER,
    [PB_JobSpec_qos_granted] = NEVER,
    [PB_JobSpec_borrow] = PLAIN | SHARED,
    [PB_JobSpec_replicas] = RUNS | PLAIN,
    [PB_JobSpec_replaces] = NEVER,
    [PB_JobSpec_replicas_max] = RUNS | PLAIN,
    [PB_JobSpec_target_load] = RUNS | PLAIN,
    [PB_JobSpec_scale_down_sec] = RUNS | PLAIN,
    [PB_JobSpec_health_path] = NEVER,
    [PB_JobSpec_ready_timeout_sec] = NEVER,
    [PB_JobSpec_trial_sec] = NEVER,
    [PB_JobSpec_drain_sec] = NEVER,
    [PB_JobSpec_allows_gap] = NEVER,
    [PB_JobSpec_notice] = RUNS | PLAIN,
    [PB_JobSpec_notice_count] = RUNS | PLAIN,
};

static unsigned rule_of(const struct sch_state *st, uint32_t field)
{
	unsigned rule = field < sizeof(rules) ? rules[field] : 0;

	if (rule & HANG_LIMIT && sch__since(st, SCH_LEVEL_PROGRESS))
		return HANG_LIMIT | RUNS | PLAIN | SHARED;
	return rule & ~HANG_LIMIT;
}

/* What one job's update comes to. */
struct change {
	const Mu__JobUpdate *asked;
	Mu__JobSpec spec;    /* fields that change, with what follows from the job itself */
	Mu__JobSpec *merged; /* the job's spec afterwards */
	struct sch_want want;
	uint32_t *placing; /* the fields among them that are not PLAIN */
	size_t placing_count;
	uint32_t tasks; /* how many jobs it is about */
	bool is_trial;	/* outside of an event, where nothing may be charged or counted */
	bool resolved; /* WANT is filled */
	bool *keep;    /* of a job that runs: the nodes that it does not give back; NULL: all */
};

static bool cleared(const Mu__JobUpdate *u, uint32_t field)
{
	for (size_t i = 0; i < u->n_clear; i++)
		if (u->clear[i] == field)
			return true;
	return false;
}

static bool changes(const struct change *c, const ProtobufCFieldDescriptor *f)
{
	return mu_field_count(&c->spec.base, f) || cleared(c->asked, f->id);
}

static bool changes_field(const struct change *c, uint32_t field)
{
	return changes(c, protobuf_c_message_descriptor_get_field(c->spec.base.descriptor, field));
}

/* Words for the site's own use may change at any time, the other hints before the start. */
static unsigned hint_rule(const Mu__JobSpec *spec)
{
	for (size_t i = 0; i < spec->n_hint; i++)
		if (!sch__same(spec->hint[i]->name, "extra"))
			return rules[PB_JobSpec_hint];
	return rules[PB_JobSpec_hint] | RUNS;
}

/* An update can clear a field by its number, also one that the release of the cluster's feature version lacks. */
static bool is_known_field(const struct sch_state *st, uint32_t field)
{
	if (field >= mu_first_unknown_field(st->cluster->level))
		return false;
	return field < SCH_SPEC_LEVEL_4_FIELD || sch__since(st, SCH_LEVEL_REQUESTS);
}

/* Who changes the first component of a heterogeneous job changes all of it, unless it is about what each asks
 * of nodes. */
static enum sch_targets_of whose(struct sch_ev *ev, const Mu__JobUpdate *u)
{
	const struct sch_job *j = sch__job(ev->st, u->job);
	const ProtobufCMessageDescriptor *d = u->spec->base.descriptor;
	bool all = j && !j->het_offset && !(u->component && sch__since(ev->st, SCH_LEVEL_UPDATES));
	for (unsigned i = 0; i < d->n_fields && all; i++)
		all = !mu_field_count(&u->spec->base, &d->fields[i]) || rule_of(ev->st, d->fields[i].id) & SHARED;
	return all && !u->has_cpus ? SCH_TARGETS_WHOLE : SCH_TARGETS_ALONE;
}

/* The nodes of all components must time the same limits. */
static int check_hang_limits(struct sch_ev *ev, const struct sch_job *j, const struct change *c, struct mu_err *err)
{
	if (j->het_count && whose(ev, c->asked) != SCH_TARGETS_WHOLE)
		return mu_fail(err, MU_EINVAL, "Hang limits apply to all components: change them with JobId=%u, apart from other fields",
			       j->het_first);
	const struct sch_job *first = sch__het_part(ev->st, j, 0);
	Mu__JobSpec spec = *c->merged;

	if (first && first != j) { /* Every component must come to the same verdict. */
		const Mu__JobSpec *of_first = sch__spec_open(first->spec, ev->arena);

		spec.batch = of_first->batch;
		spec.std_out = of_first->std_out;
		spec.std_err = of_first->std_err;
	}
	return sch__gpu_idle_check(ev->st, &spec, err);
}

static int check_fields(struct sch_ev *ev, const struct sch_job *j, struct change *c, struct mu_err *err)
{
	const ProtobufCMessageDescriptor *d = c->spec.base.descriptor;
	bool has_hang_limit = false;
	c->placing = mu_arena_alloc(ev->arena, d->n_fields * sizeof(c->placing[0]));
	for (unsigned i = 0; i < d->n_fields; i++) {
		const ProtobufCFieldDescriptor *f = &d->fields[i];
		if (!changes(c, f) || !is_known_field(ev->st, f->id))
			continue;
		unsigned rule = f->id == PB_JobSpec_hint ? hint_rule(&c->spec) : rule_of(ev->st, f->id);
		if (rule & NEVER)
			return f->id == PB_JobSpec_array
				   ? mu_fail(err, MU_EARRAY, "The tasks of an array cannot be changed")
				   : mu_fail(err, MU_EINVAL, "A job's %s cannot be changed", f->name);
		if (rule & OPERATOR && !ev->author->operator_)
			return sch__refuse(err, MU_EPERM);
		if (rule & RUNS_TOO && sch__since(ev->st, SCH_LEVEL_UPDATES))
			rule |= RUNS;
		if (rule & RUN_HOLDS && j->state == JOB_RUNNING && sch__since(ev->st, SCH_LEVEL_RUNNING_UPDATES))
			rule |= RUNS;
		if (j->state != JOB_PENDING && !(rule & RUNS))
			return sch__refuse(err, MU_ENOTPENDING);
		if (!(rule & PLAIN))
			c->placing[c->placing_count++] = f->id;
		has_hang_limit = has_hang_limit || rule & HANG_LIMIT;
	}
	return has_hang_limit ? check_hang_limits(ev, j, c, err) : 0;
}

/* Whether J is pending and could have been submitted with LIMIT_SEC to one of its partitions. */
static bool could_have_asked(const struct sch_state *st, const struct sch_job *j, int64_t limit_sec)
{
	if (j->state != JOB_PENDING || !sch__since(st, SCH_LEVEL_UPDATES))
		return false;
	for (uint32_t i = 0; i < j->shape->part_count; i++) {
		const struct sch_part *p = sch__part(st, j->shape->part[i]->text);
		const Mu__PartitionConf *c = p ? p->row->conf : NULL;

		if (c && (!c->has_max_time_sec || c->max_time_sec < 0 ||
			  (limit_sec >= 0 && limit_sec <= c->max_time_sec)))
			return true;
	}
	return false;
}

/* Users who are not operators may ask for less than they have, not for more. */
static int check_rights(const struct sch_ev *ev, const struct sch_job *j, const Mu__JobSpec *u,
			struct mu_err *err)
{
	if (ev->author->operator_)
		return 0;
	bool longer = u->has_time_limit_sec && j->time_limit_sec >= 0 &&
		      (u->time_limit_sec < 0 || u->time_limit_sec > j->time_limit_sec) &&
		      !could_have_asked(ev->st, j, u->time_limit_sec);
	if (longer || (u->has_nice && u->nice < 0))
		return sch__refuse(err, MU_EPERM);
	if (u->has_hold && j->held_by_admin)
		return sch__refuse(err, MU_EPERM);
	if (u->has_priority && (u->priority > j->priority || j->held_by_admin))
		return sch__refuse(err, MU_EPERM);
	return 0;
}

static int check_depends(struct sch_ev *ev, const struct sch_job *j, const Mu__JobSpec *u, struct mu_err *err)
{
	const Mu__JobUpdate *update = ev->event->job_update;
	if (sch__depends_ring(ev, j, u->dependency))
		return mu_fail(err, MU_EDEPENDENCY, "%s: job %u would wait for itself",
			       mu_strerror(MU_EDEPENDENCY), j->id);
	return sch__depends_check(ev->st, u, update->resolved, update->n_resolved, ev->arena, err);
}

static int check_values(struct sch_ev *ev, const struct sch_job *j, const struct change *c,
			struct mu_err *err)
{
	const Mu__JobSpec *u = &c->spec;
	if (u->has_time_limit_sec && (u->time_limit_sec < -1 || u->time_limit_sec == 0 ||
				      u->time_limit_sec > INT64_C(60) * UINT32_MAX))
		return sch__refuse(err, MU_ETIMELIMIT);
	int64_t limit_sec = u->has_time_limit_sec ? u->time_limit_sec : j->time_limit_sec;
	if (limit_sec >= 0 && u->time_min_sec > limit_sec && sch__since(ev->st, SCH_LEVEL_UPDATES))
		return sch__refuse(err, MU_ETIMELIMIT);
	if (u->has_begin_usec && (u->begin_usec < 0 || u->begin_usec > INT64_MAX / 2))
		return mu_fail(err, MU_EINVAL, "Begin time lies outside the calendar");
	if ((c->asked->begin_now || c->asked->accrue_again) && j->state != JOB_PENDING)
		return sch__refuse(err, MU_ENOTPENDING);
	if (u->qos && *u->qos && !sch__qos(ev->st, u->qos) && !sch__names_several_qos(ev->st, u))
		return sch__refuse(err, MU_EQOS);
	if (mu__job_spec__get_packed_size(c->merged) > SCH_SPEC_BYTES_MAX)
		return mu_fail(err, MU_ELIMIT, "The job's options take more than %u bytes",
			       SCH_SPEC_BYTES_MAX);
	return u->dependency && *u->dependency && !c->is_trial ? check_depends(ev, j, u, err) : 0;
}

/* The moment from which J's limit counts, if it runs from now on. */
static int64_t counts_from(const struct sch_ev *ev, const struct sch_job *j)
{
	return sch__run_since(j) + (j->state == JOB_SUSPENDED ? ev->now - j->run->suspend_usec : 0);
}

/* What is said relative to the job itself becomes fields like the others. */
static int relative(const struct sch_ev *ev, const struct sch_job *j, struct change *c,
		    const Mu__JobSpec *now, struct mu_err *err)
{
	const Mu__JobUpdate *u = c->asked;
	Mu__JobSpec *s = &c->spec;
	if (u->has_limit_by_sec) {
		if (j->time_limit_sec < 0 || u->limit_by_sec > INT64_C(60) * UINT32_MAX ||
		    u->limit_by_sec <= -j->time_limit_sec)
			return sch__refuse(err, MU_ETIMELIMIT);
		s->has_time_limit_sec = 1;
		s->time_limit_sec = j->time_limit_sec + u->limit_by_sec;
	}
	if (u->has_end_usec) {
		if (j->state == JOB_PENDING)
			return sch__refuse(err, MU_EPENDING);
		if (u->end_usec <= counts_from(ev, j))
			return sch__refuse(err, MU_ETIMELIMIT);
		s->has_time_limit_sec = 1;
		s->time_limit_sec = (u->end_usec - counts_from(ev, j) + SCH_USEC - 1) / SCH_USEC;
	}
	/* As in Slurm, the job gets the CPUs of its tasks if both are counted. */
	if (u->has_cpus && !(s->has_ntasks && sch__since(ev->st, SCH_LEVEL_SIZE_UPDATES))) {
		uint32_t each = s->has_cpus_per_task ? s->cpus_per_task : now->cpus_per_task;
		each = each ? each : 1;
		if (!u->cpus || u->cpus % each || s->has_ntasks)
			return mu_fail(err, MU_ECPUCOUNT,
				       "%u CPUs are no whole number of tasks of %u CPUs each", u->cpus, each);
		s->has_ntasks = 1;
		s->ntasks = u->cpus / each;
	}
	return 0;
}

/* Hints are a list by name: those that are given replace their like. */
static void merge_hints(struct sch_ev *ev, Mu__JobSpec *s, const Mu__JobSpec *old)
{
	Mu__Hint **list = mu_arena_alloc(ev->arena, (s->n_hint + old->n_hint + 1) * sizeof(list[0]));
	size_t n = 0;
	for (size_t i = 0; i < old->n_hint; i++) {
		bool again = false;
		for (size_t k = 0; k < s->n_hint; k++)
			again = again || sch__same(old->hint[i]->name, s->hint[k]->name);
		if (!again)
			list[n++] = old->hint[i];
	}
	for (size_t i = 0; i < s->n_hint; i++)
		list[n++] = s->hint[i];
	s->hint = list;
	s->n_hint = n;
}

/* Makes C->merged. */
static void merge(struct sch_ev *ev, struct change *c, const Mu__JobSpec *old)
{
	const ProtobufCMessageDescriptor *d = old->base.descriptor;
	c->merged = mu_arena_dup(ev->arena, old, sizeof(*old));
	for (size_t i = 0; i < c->asked->n_clear; i++) {
		const ProtobufCFieldDescriptor *f =
		    protobuf_c_message_descriptor_get_field(d, c->asked->clear[i]);
		if (f)
			mu_field_clear(&c->merged->base, f);
	}
	if (cleared(c->asked, PB_JobSpec_gres_job)) /* To a submit filter, both are tres_per_job. */
		c->merged->n_gres_total = 0;
	Mu__JobSpec given = c->spec;
	if (given.n_hint)
		merge_hints(ev, &given, old);
	if (given.has_mem_node_mib || given.has_mem_cpu_mib) /* One kind of memory takes the other's place. */
		c->merged->has_mem_node_mib = c->merged->has_mem_cpu_mib = c->merged->has_mem_gpu_mib = 0;
	if (given.has_nodes_min) /* A range replaces a list of counts. */
		c->merged->node_counts = NULL;
	sch__merge(&c->merged->base, &given.base);
}

/* Of a job that runs, nodes that are asked for are those that it keeps: its spec stays as it is. */
static int check_shrink(struct sch_ev *ev, const struct sch_job *j, struct change *c, struct mu_err *err)
{
	uint32_t count = c->spec.has_nodes_min ? c->spec.nodes_min : 0;
	const char *nodes = c->spec.nodes_required && *c->spec.nodes_required ? c->spec.nodes_required : NULL;
	if (!c->asked->shrink || !sch__lives(j) || (!count && !nodes))
		return 0;
	if (j->is_node_test)
		return mu_fail(err, MU_EDISABLED, "A node test keeps its nodes; cancel it instead");
	c->spec.has_nodes_min = c->spec.has_nodes_max = false;
	c->spec.nodes_min = c->spec.nodes_max = 0;
	c->spec.nodes_required = NULL;
	return sch__shrink_check(ev, j, count, nodes, &c->keep, err);
}

/* Into another account, QOS or partition a job gets only as a new one would. */
static int check_move(struct sch_ev *ev, const struct sch_job *j, const struct change *c, struct mu_err *err)
{
	Mu__Author owner = sch__update_owner(ev, j);
	struct sch_want w = c->want;
	bool moves = w.assoc != j->assoc || !sch__same(w.qos, sch__text(j->qos)) ||
		     w.part_count != j->shape->part_count;
	for (uint32_t i = 0; i < w.part_count && !moves; i++)
		moves = !sch__same(w.part[i]->row->conf->name, j->shape->part[i]->text);
	if (!moves || ev->author->operator_)
		return 0;
	w.tasks = c->tasks;
	sch__count_submit(ev->st, j, -1); /* It is not in its own way. */
	int rc = sch__limit_submit(ev->st, c->merged, &w, &owner, err);
	sch__count_submit(ev->st, j, 1);
	return rc;
}

/* An operator may give a running job any QOS that its association and its partition allow. */
static int check_running_qos(struct sch_ev *ev, const struct sch_job *j, const struct change *c,
			     struct mu_err *err)
{
	struct sch_want want = {.qos = c->spec.qos, .part = {sch__part(ev->st, sch__text(j->partition))}};
	Mu__Author owner = *ev->author;
	Mu__JobSpec spec = *c->merged;

	if (!ev->author->operator_)
		return sch__refuse(err, MU_ENOTPENDING);
	if (!want.qos || !*want.qos || !want.part[0] ||
	    sch__part_admits(ev->st, want.part[0], sch__text(j->account), want.qos))
		return sch__refuse(err, MU_EQOS);
	owner.user = (char *)sch__text(j->who->user);
	spec.account = (char *)sch__text(j->account);
	return sch__account_resolve(ev->st, &spec, &owner, &want, err);
}

/* The owner can only give up all licenses. An operator can also take more than are free. */
static int check_running_licenses(const struct sch_ev *ev, const struct sch_job *j, const char *licenses, struct mu_err *err)
{
	if (!licenses || !*licenses || sch__same(licenses, sch__text(sch__rare(j)->licenses)))
		return 0;
	if (sch__lic_check(ev->st, licenses, err))
		return MU_ELICENSE;
	return ev->author->operator_ ? 0 : sch__refuse(err, MU_EPERM);
}

static bool lies_within(const struct sch_job *j, const struct sch_resv *r)
{
	for (uint32_t i = 0; i < j->run->alloc_count; i++)
		if (!j->run->alloc[i].node || !mu_bits_test(&r->nodes, j->run->alloc[i].node->rank))
			return false;
	return r->row->active && !r->part_count;
}

/* A job in a reservation is not preempted and counts under no quota, so its owner cannot claim one elsewhere. */
static int check_running_reservation(const struct sch_ev *ev, const struct sch_job *j, const char *name, struct mu_err *err)
{
	struct sch_resv_asker who;

	if (!name || !*name)
		return 0;
	if (!sch__resv(ev->st, name))
		return sch__refuse(err, MU_ERESERVATION);
	sch__resv_asker(j, &who);
	int rc = sch__resv_check(ev->st, name, &who, err);
	bool is_in_it = sch__same(name, sch__text(sch__rare(j)->resv));

	if (rc || is_in_it || ev->author->operator_ || lies_within(j, sch__resv(ev->st, name)))
		return rc;
	return mu_fail(err, MU_EPERM, "%s: reservation %s does not hold the nodes of job %u now; ask an operator", mu_strerror(MU_EPERM), name, j->id);
}

static int check_running(struct sch_ev *ev, const struct sch_job *j, const struct change *c, struct mu_err *err)
{
	int rc = 0;

	if (changes_field(c, PB_JobSpec_licenses))
		rc = check_running_licenses(ev, j, c->merged->licenses, err);
	if (!rc && changes_field(c, PB_JobSpec_reservation))
		rc = check_running_reservation(ev, j, c->merged->reservation, err);
	if (!rc && changes_field(c, PB_JobSpec_qos))
		rc = check_running_qos(ev, j, c, err);
	return rc;
}

static bool is_same_path(ProtobufCBinaryData a, ProtobufCBinaryData b)
{
	return a.len && a.len == b.len && memcmp(a.data, b.data, a.len) == 0;
}

/* A script that changes its own time limit may name the partition, QOS and files that it has. */
static void drop_repeated_values(const struct sch_state *st, const struct sch_job *j, const Mu__JobSpec *old, Mu__JobSpec *spec)
{
	if (j->state == JOB_PENDING || !sch__since(st, SCH_LEVEL_RUNNING_UPDATES))
		return;
	if (spec->n_partition == 1 && j->shape->part_count == 1 && sch__same(spec->partition[0], sch__text(j->partition)))
		spec->n_partition = 0;
	if (spec->qos && sch__same(spec->qos, sch__text(j->qos)))
		spec->qos = NULL;
	if (is_same_path(spec->std_in, old->std_in))
		spec->has_std_in = false;
	if (is_same_path(spec->std_out, old->std_out))
		spec->has_std_out = false;
	if (is_same_path(spec->std_err, old->std_err))
		spec->has_std_err = false;
}

/* A time limit that only stood for a limit of the QOS or account is derived again, unless the update sets one. */
static void forget_cut_limit(const struct sch_job *j, struct change *c)
{
	Mu__AdmittedRequest *requested = c->merged->requested;
	bool sets_limit = changes_field(c, PB_JobSpec_time_limit_sec);

	if (!requested || !requested->limit_cut || !(sets_limit || (j->state == JOB_PENDING && c->placing_count)))
		return;
	SCH_SET(requested, limit_cut, false);
	if (!sets_limit)
		SCH_SET(c->merged, time_limit_sec, 0);
}

static bool has_max_wall_as_limit(const struct sch_state *st, const struct sch_job *j)
{
	const struct sch_part *part = sch__first_part(st, j);

	return part && j->time_limit_sec >= 0 &&
	       j->time_limit_sec == sch__limit_wall(st, j->assoc, sch__text(j->qos), part);
}

/* As in Slurm, a job takes the DefaultTime or MaxWall with which it was submitted to another partition. */
static void keep_default_time(const struct sch_state *st, const struct sch_job *j, struct change *c)
{
	const Mu__AdmittedRequest *requested = c->merged->requested;

	if (!requested || c->merged->has_time_limit_sec || !changes_field(c, PB_JobSpec_partition))
		return;
	if (requested->default_time || (!changes_field(c, PB_JobSpec_qos) && has_max_wall_as_limit(st, j)))
		SCH_SET(c->merged, time_limit_sec, j->time_limit_sec);
}

/* New GPUs for each node, beside the job's other counts of GPUs. As in Slurm, they cannot join --gpus. With
 * --gpus-per-task they decide the tasks of a node, which only an operator may change in this way. */
static int check_node_gpus(const struct sch_ev *ev, const struct sch_job *j, struct change *c, struct mu_err *err)
{
	Mu__JobSpec *spec = c->merged;
	uint64_t node = mu_gpu_count(c->spec.gres, c->spec.n_gres), task = mu_gpu_count(spec->gres_task, spec->n_gres_task);

	if (!node || !sch__since(ev->st, SCH_LEVEL_UPDATE_CHECKS))
		return 0;
	if (spec->n_gres_job && !c->spec.n_gres_job && j->shape->job_gpus)
		return sch__refuse(err, MU_EGRES);
	if (!task || node % task || node > UINT32_MAX || spec->ntasks_per_node || j->shape->node_gpus)
		return 0;
	if (!ev->author->operator_)
		return sch__refuse(err, MU_EPERM);
	SCH_SET(spec, ntasks_per_node, (uint32_t)(node / task));
	if (spec->has_nodes_min && spec->ntasks == spec->nodes_min)
		SCH_SET(spec, ntasks, (uint32_t)MU_MIN(node / task * spec->nodes_min, UINT32_MAX));
	return 0;
}

/* A coordinator changes nothing that decides what the job does with its owner's rights, such as the names of its files. */
static bool is_for_coordinators(const struct change *c)
{
	const ProtobufCMessageDescriptor *d = c->spec.base.descriptor;

	for (unsigned i = 0; i < d->n_fields; i++) {
		switch (d->fields[i].id) {
		case PB_JobSpec_begin_usec:
		case PB_JobSpec_comment:
		case PB_JobSpec_nice:
		case PB_JobSpec_priority:
		case PB_JobSpec_qos:
		case PB_JobSpec_replicas:
		case PB_JobSpec_replicas_max:
		case PB_JobSpec_scale_down_sec:
		case PB_JobSpec_target_load:
		case PB_JobSpec_time_limit_sec:
		case PB_JobSpec_time_min_sec:
			break;
		default:
			if (changes(c, &d->fields[i]))
				return false;
		}
	}
	return !c->asked->has_cpus && !c->asked->has_array_throttle;
}

static bool sets_priority(const struct sch_state *st, const struct change *c)
{
	return c->spec.priority && sch__since(st, SCH_LEVEL_SET_PRIORITY);
}

/* A nice value does not apply to a priority that was set by hand. One that the author may not give is left to be refused. */
static bool ignores_nice(const struct sch_ev *ev, const struct sch_job *j, const struct change *c, const Mu__JobSpec *old)
{
	bool has_set_priority = j->priority_fixed && old->priority;
	bool replaces_priority = c->spec.has_priority || c->spec.has_hold;
	bool is_allowed = c->spec.nice >= 0 || ev->author->operator_;

	return has_set_priority && !replaces_priority && is_allowed && sch__since(ev->st, SCH_LEVEL_SET_PRIORITY);
}

static int check(struct sch_ev *ev, struct sch_job *j, struct change *c, struct mu_err *err)
{
	struct sch_job requeued;

	if (sch__awaits_next_run(ev->st, j)) {
		requeued = sch__next_run_view(j);
		j = &requeued;
	}
	if (!sch__may_act(ev, j) && !(sch__may_manage(ev, j) && is_for_coordinators(c)))
		return sch__refuse(err, MU_EPERM);
	if (mu_job_state_ended(j->state) || j->state == JOB_COMPLETING)
		return sch__refuse(err, MU_EALREADYDONE);
	const Mu__JobSpec *old = sch__spec_open(j->spec, ev->arena);
	int rc = check_shrink(ev, j, c, err);
	rc = rc ? rc : relative(ev, j, c, old, err);
	if (rc)
		return rc;
	if (j->state != JOB_PENDING && c->spec.ntasks == j->ntasks && sch__since(ev->st, SCH_LEVEL_UPDATE_CHECKS))
		SCH_SET(&c->spec, ntasks, 0); /* It has that many already. */
	drop_repeated_values(ev->st, j, old, &c->spec);
	if (ignores_nice(ev, j, c, old)) {
		c->spec.has_nice = false;
		c->spec.nice = 0;
	}
	if (sets_priority(ev->st, c) && old->nice)
		c->spec.has_nice = true; /* 0, unless the update has one */
	merge(ev, c, old);
	if (cleared(c->asked, PB_JobSpec_time_limit_sec) && !ev->author->operator_)
		return sch__refuse(err, MU_EPERM); /* No limit is a longer one. */
	rc = check_rights(ev, j, &c->spec, err);
	rc = rc ? rc : check_fields(ev, j, c, err);
	rc = rc ? rc : check_values(ev, j, c, err);
	rc = rc ? rc : sch__service_check_update(ev->st, j, &c->spec, c->merged, err);
	if (!rc)
		forget_cut_limit(j, c);
	if (!rc && changes_field(c, PB_JobSpec_wckey))
		rc = sch__wckey_resolve(ev->st, sch__text(j->who->user), c->merged->wckey, ev->arena, (const char **)&c->merged->wckey, err);
	if (!rc && j->state != JOB_PENDING)
		return check_running(ev, j, c, err);
	if (rc || !c->placing_count)
		return rc;
	if (j->het_count && sch__names_several_qos(ev->st, &c->spec))
		return sch__refuse(err, MU_EQOS);
	rc = check_node_gpus(ev, j, c, err);
	if (rc)
		return rc;
	if (c->merged->requested && c->spec.has_cpus_per_task && !old->has_cpus_per_task)
		SCH_SET(c->merged->requested, cpus_per_task_added, true);
	keep_default_time(ev->st, j, c);
	struct sch_update update = {.job = j, .merged = c->merged, .field = c->placing, .field_count = c->placing_count};
	c->resolved = true;
	rc = sch__resolve_update(ev, &update, &c->want, err);
	if (!rc && sch__rare(j)->service)
		rc = sch__service_check_allowed(ev->st, &c->want, err);
	return rc || c->is_trial ? rc : check_move(ev, j, c, err);
}

static void set_limit(struct sch_ev *ev, struct sch_job *j, int64_t limit_sec)
{
	sch__due_clear(ev->st, j);
	j->time_limit_sec = limit_sec;
	sch__due_set(ev->st, j);
	sch__wake(ev->st); /* Plans stand on the ends of running jobs. */
}

/* What J has used so far stays with the old QOS; limits and further usage count under the new one. */
static void set_running_qos(struct sch_state *st, struct sch_job *j, const char *qos)
{
	sch__due_clear(st, j);
	sch__count_submit(st, j, -1);
	sch__str_set(st, &j->qos, qos);
	sch__count_submit(st, j, 1);
	sch__due_set(st, j);
	sch__wake(st);
}

void sch__job_swap_spec(struct sch_state *st, struct sch_job *j, const Mu__JobSpec *merged)
{
	struct sch_spec *packed = sch__spec(st, merged);
	sch__spec_drop(st, &j->spec);
	j->spec = packed;
	j->limit_given = merged->has_time_limit_sec;
	j->borrow_choice = sch__borrow_choice(merged);
	j->several_qos = merged->qos && strchr(merged->qos, ',');
	sch__job_set_wishes(st, j, merged);
}

static void rename_job(struct sch_state *st, struct sch_job *j, const struct change *c)
{
	if (!changes_field(c, PB_JobSpec_name))
		return;
	sch__name_index(st, j, false);
	sch__name_index(st, j, true);
}

static uint32_t new_priority(struct sch_ev *ev, struct sch_job *j, const struct change *c)
{
	Mu__JobSpec spec = *c->merged;
	if (!c->spec.has_priority && !c->spec.has_hold)
		return sch__job_priority_again(ev->st, j, &spec);
	spec.hold = c->spec.hold;
	spec.has_priority = c->spec.has_priority;
	/* check_rights has bounded an owner's. */
	return sch__priority(ev->st, j, &spec, ev->author->operator_ || sets_priority(ev->st, c));
}

/* Whose hold it is, should J be held after the change. */
static bool admin_holds(const struct sch_ev *ev, const struct sch_job *j, const Mu__JobSpec *s)
{
	if (!s->has_priority && !s->has_hold)
		return j->held_by_admin;
	return ev->author->operator_ && (ev->author->uid != j->who->uid || sch__since(ev->st, SCH_LEVEL_UPDATES));
}

/* The planner checks only that a plan's nodes stay free, so a plan for another request must go. */
static void change_request(struct sch_state *st, struct sch_job *j, struct change *c)
{
	struct mu_hash shape = j->shape->key;

	sch__job_part_refs(st, j, -1);
	sch__job_apply(st, j, c->merged, &c->want);
	sch__job_part_refs(st, j, 1);
	bool same = memcmp(&shape, &j->shape->key, sizeof(shape)) == 0 && !changes_field(c, PB_JobSpec_reservation);

	if (same || !sch__since(st, SCH_LEVEL_REQUESTS))
		return;
	sch__plan_clear(st, j);
	sch__het_unplan(st, j);
}

static void update_waiting(struct sch_ev *ev, struct sch_job *j, struct change *c)
{
	struct sch_state *st = ev->st;
	const Mu__JobSpec *s = &c->spec;
	bool rank = s->has_priority || s->has_nice || s->has_hold || s->has_site_factor;
	bool depends = changes_field(c, PB_JobSpec_dependency);
	uint32_t priority = j->priority, reason = j->reason;
	bool stays_held = !priority && !s->has_priority && !s->has_hold && sch__since(st, SCH_LEVEL_PASSING_STATES);
	const char *detail = j->reason_detail ? mu_arena_strdup(ev->arena, j->reason_detail->text) : NULL;
	if (c->asked->accrue_again && j->eligible_usec && j->eligible_usec < ev->now)
		rank = true;
	sch__queue_out(st, j);
	if (s->has_priority || s->has_hold)
		j->held_after_restore = false;
	if (s->has_begin_usec || c->asked->begin_now)
		sch__set_eligible(st, j, !c->asked->begin_now && s->begin_usec > ev->now ? s->begin_usec : ev->now);
	sch__due_clear(st, j);
	if (depends) /* While the spec still says under which jobs it stands. */
		sch__depend_index(st, j, false);
	if (c->asked->accrue_again && j->eligible_usec && j->eligible_usec < ev->now)
		j->eligible_usec = ev->now;
	if (c->resolved) {
		change_request(st, j, c);
	} else {
		sch__job_swap_spec(st, j, c->merged);
	}
	if (rank && (j->priority || s->has_priority || s->has_hold))
		priority = new_priority(ev, j, c);
	else if (c->resolved && j->priority && !j->priority_fixed)
		priority = sch__priority_plain(st, j, c->merged); /* QOS, partition and size are factors. */
	rename_job(st, j, c);
	if (depends)
		sch__depend_new(ev, j, c->merged, c->asked->resolved, c->asked->n_resolved);
	sch__waiting_reason(ev, j);
	sch__queue_in(st, j);
	sch__due_set(st, j);
	sch__job_rank(ev, j, priority, admin_holds(ev, j, s));
	if (stays_held && detail && reason != REASON_PartitionConfig) /* It still says why the job is held. */
		sch__reason(st, j, reason, detail);
	if (depends) {
		sch__depend_apart(ev, j, c->asked->resolved, c->asked->n_resolved);
		sch__depend_kill(ev, j);
	}
}

/* The place at the head of the queue is for the request that a node interrupted, not for a new one. */
static void leave_head_of_queue(struct sch_ev *ev, const struct sch_job *j)
{
	sch__resume_give_up(ev->st, j);
	for (uint32_t k = 0; k < sch__het_size(j) && sch__since(ev->st, SCH_LEVEL_RESUME); k++) {
		struct sch_job *part = sch__het_part(ev->st, j, k);
		if (!part || part->priority != SCH_PRIORITY_FIRST)
			continue;
		part->priority_fixed = false;
		sch__job_rank(ev, part, sch__priority_plain(ev->st, part, sch__spec_open(part->spec, ev->arena)), false);
	}
}

/* The output files of a run have the name that the job had at its start. */
static void keep_name_at_start(struct sch_ev *ev, struct sch_job *j, const struct change *c)
{
	if (!sch__since(ev->st, SCH_LEVEL_RUN_TOTALS) || !changes_field(c, PB_JobSpec_name) || !j->run ||
	    j->run->recovery.name_at_start)
		return;
	sch__str_set(ev->st, &j->run->recovery.name_at_start, sch__spec_open(j->spec, ev->arena)->name);
}

/* A run keeps the terms on which it started. Otherwise Requeue=0 would make borrowed resources its own. */
static void keep_borrow_choice(const struct sch_state *st, const struct sch_job *j, Mu__JobSpec *merged)
{
	if (!st->accounts.quotas || sch__borrow_choice(merged) == j->borrow_choice)
		return;
	merged->has_borrow = true;
	merged->borrow = !sch__refuses_to_borrow(st, j);
}

static bool changes_terms_of_limit(const struct sch_ev *ev, const struct sch_job *j, const struct change *c)
{
	int64_t limit_sec = c->spec.time_limit_sec;
	bool is_longer = c->spec.has_time_limit_sec && j->time_limit_sec >= 0 && (limit_sec < 0 || limit_sec > j->time_limit_sec);

	if (changes_field(c, PB_JobSpec_partition))
		return true;
	return sch__since(ev->st, SCH_LEVEL_UPDATE_CHECKS) &&
	       (is_longer || changes_field(c, PB_JobSpec_qos) || changes_field(c, PB_JobSpec_account));
}

/* A time limit that an operator sets may exceed MaxTime and MaxWall. The owner cannot extend it, nor take it to another
 * partition, QOS or account. */
static void note_granted_limit(const struct sch_ev *ev, struct sch_job *j, const struct change *c)
{
	if (!sch__since(ev->st, SCH_LEVEL_NEVER_RUNS))
		return;
	if (ev->author->operator_ && changes_field(c, PB_JobSpec_time_limit_sec))
		j->limit_granted = c->spec.has_time_limit_sec;
	else if (!ev->author->operator_ && changes_terms_of_limit(ev, j, c))
		j->limit_granted = false;
}

static void update_next_run(struct sch_ev *ev, struct sch_job *j, struct change *c)
{
	const Mu__JobSpec *s = &c->spec;
	struct sch_job *next = sch__next_run_open(ev->st, j);

	note_granted_limit(ev, next, c);
	sch__spec_set_secrets(c->merged, sch__spec_open(j->spec, ev->arena));
	if (c->resolved)
		sch__job_apply(ev->st, next, c->merged, &c->want);
	else
		sch__job_swap_spec(ev->st, next, c->merged);
	if (s->has_begin_usec || c->asked->begin_now)
		next->eligible_usec = c->asked->begin_now ? ev->now : MU_MAX(s->begin_usec, ev->now);
	if (changes_field(c, PB_JobSpec_dependency))
		sch__depend_prepare(ev, j, c->merged, c->asked->resolved, c->asked->n_resolved);
	sch__next_run_close(ev->st, j);
	if (!s->has_priority && !s->has_hold)
		return;
	j->hold_after = j->held_after_restore = false;
	sch__job_rank(ev, j, new_priority(ev, j, c), admin_holds(ev, j, s));
	j->special_exit = j->special_exit && !j->priority;
}

/* A reservation that only the next run names does not know of it, and may have been deleted. */
static void hold_if_reservation_is_gone(struct sch_state *st, struct sch_job *j, Mu__JobSpec *spec)
{
	struct sch_resv_asker who;
	struct mu_err err = {0};

	sch__resv_asker(j, &who);
	if (sch__resv_check(st, spec->reservation, &who, &err) != MU_ERESERVATION)
		return;
	spec->reservation = NULL;
	sch__job_swap_spec(st, j, spec);
	sch__job_hold(st, j, true, REASON_ReservationDeleted, NULL);
}

static void take_request(struct sch_ev *ev, struct sch_job *j, const struct sch_job *next,
			 int64_t last_limit_sec)
{
	struct sch_state *st = ev->st;
	const Mu__JobSpec *old = sch__spec_open(j->spec, ev->arena);
	Mu__JobSpec *spec = sch__spec_open(next->spec, ev->arena);
	/* The requeue may have changed the limit, as for --time-left. That stands unless an update has done so too. */
	int64_t requeue_limit_sec = j->time_limit_sec;
	bool has_new_limit =
	    next->time_limit_sec != last_limit_sec || spec->time_limit_sec != old->time_limit_sec;
	bool has_new_dependency = sch__rare(next)->depend || !sch__same(spec->dependency, old->dependency);

	sch__queue_out(st, j);
	sch__due_clear(st, j);
	sch__depend_index(st, j, false);
	sch__name_index(st, j, false);
	sch__job_part_refs(st, j, -1);
	sch__job_copy_request(st, j, next);
	if (!has_new_limit)
		j->time_limit_sec = requeue_limit_sec;
	sch__job_set_time_bounds(st, j, spec);
	sch__job_set_wishes(st, j, spec);
	hold_if_reservation_is_gone(st, j, spec);
	sch__job_part_refs(st, j, 1);
	sch__name_index(st, j, true);
	if (has_new_dependency)
		sch__depend_adopt(ev, j, spec, sch__rare(next)->depend);
	j->priority = sch__job_priority_again(st, j, spec);
	if (next->eligible_usec > ev->now)
		sch__set_eligible(st, j, next->eligible_usec);
	else if (next->eligible_usec && j->priority)
		sch__set_eligible(st, j, ev->now);
	if (j->priority && (next->eligible_usec || has_new_dependency))
		sch__waiting_reason(ev, j);
	sch__queue_in(st, j);
	sch__due_set(st, j);
}

void sch__job_settle_next_run(struct sch_ev *ev, struct sch_job *j, int64_t last_limit_sec)
{
	struct sch_job *next = j->run->next;
	uint64_t name_key = j->name_key;

	if (!next)
		return;
	j->run->next = NULL;
	sch__named_part_refs(ev->st, next, -1);
	if (j->state == JOB_PENDING) {
		if (next->shape != j->shape || next->time_limit_sec > last_limit_sec ||
		    next->eligible_usec > ev->now)
			leave_head_of_queue(ev, j);
		take_request(ev, j, next, last_limit_sec);
		if (j->name_key != name_key)
			sch__depend_renamed(ev, j, name_key);
		sch__depend_kill(ev, j);
	}
	sch__job_free(ev->st, next);
}

/* Gives running J the spec of C, with its licenses and its reservation. */
static void exchange_holdings(struct sch_state *st, struct sch_job *j, const struct change *c)
{
	struct sch_run *run = j->run;

	sch__due_clear(st, j);
	sch__lic_count(st, j, -1);
	sch__resv_count(st, j, -1);
	sch__resv_ref(st, j, -1);
	if (changes_field(c, PB_JobSpec_licenses) && !run->licenses_changed) {
		run->licenses_changed = true;
		sch__str_set(st, &run->licenses_at_start, sch__text(sch__rare(j)->licenses));
	}
	sch__job_swap_spec(st, j, c->merged);
	if (changes_field(c, PB_JobSpec_reservation)) {
		const struct sch_str *name = sch__rare(j)->resv_want;

		sch__job_set_resv(st, j, sch__text(name));
		run->resv_end_usec = name ? sch__resv_job_end(st, sch__resv(st, name->text)) : 0;
	}
	sch__resv_ref(st, j, 1);
	sch__resv_count(st, j, 1);
	sch__lic_count(st, j, 1);
	sch__due_set(st, j);
	sch__wake(st);
}

static void act(struct sch_ev *ev, struct sch_job *j, struct change *c)
{
	sch__touch(ev->st, &j->rec);
	sch__job_note_change(ev, j);
	if (j->state == JOB_COMPLETING) {
		update_next_run(ev, j, c);
		return;
	}
	note_granted_limit(ev, j, c);
	if (j->state == JOB_PENDING) {
		if ((c->resolved || c->spec.has_begin_usec) && !ev->author->operator_)
			leave_head_of_queue(ev, j);
		update_waiting(ev, j, c);
		return;
	}
	keep_name_at_start(ev, j, c);
	keep_borrow_choice(ev->st, j, c->merged);
	if (changes_field(c, PB_JobSpec_licenses) || changes_field(c, PB_JobSpec_reservation))
		exchange_holdings(ev->st, j, c);
	else
		sch__job_swap_spec(ev->st, j, c->merged);
	rename_job(ev->st, j, c);
	if (c->spec.has_time_limit_sec)
		set_limit(ev, j, c->spec.time_limit_sec);
	if (c->spec.qos)
		set_running_qos(ev->st, j, c->spec.qos);
	if (c->spec.has_priority) /* check_rights has bounded an owner's */
		sch__job_rank(ev, j, sch__priority(ev->st, j, &c->spec, true), admin_holds(ev, j, &c->spec));
	if (c->keep)
		sch__shrink(ev, j, c->keep);
}

static struct change change_of(const struct sch_ev *ev, const struct sch_target *t)
{
	const Mu__JobUpdate *u = ev->event->job_update;
	return (struct change){
	    .asked = u, .spec = *u->spec, .tasks = t->part.total ? t->part.total : sch__job_size(t->job)};
}

static int try_one(struct sch_ev *ev, struct sch_target *t, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena own = {0};
	struct sch_ev trial = *ev;
	struct change c = change_of(ev, t);
	c.is_trial = true;
	trial.arena = &own;
	return check(&trial, t->job, &c, err);
}

static int update_one(struct sch_ev *ev, struct sch_target *t, struct mu_err *err)
{
	struct change c = change_of(ev, t);
	struct mu_arena own = {0}, *was = ev->arena;
	ev->arena = &own; /* There may be very many. */
	int rc = check(ev, t->job, &c, err);
	struct sch_job *j = rc ? NULL : sch__target_narrow(ev, t, err);
	uint64_t name_key = t->job->name_key;
	if (j)
		act(ev, j, &c);
	if (j && j->name_key != name_key)
		sch__depend_renamed(ev, j, name_key);
	ev->parent = NULL; /* It may lie in OWN. */
	ev->parent_cap = 0;
	ev->arena = was;
	mu_arena_free(&own);
	return j ? 0 : err->code;
}

static int set_throttle(struct sch_ev *ev, const Mu__JobUpdate *u)
{
	const struct sch_job *j = sch__job(ev->st, u->job);
	struct sch_array *a = sch__array(ev->st, u->job);
	struct sch_array_at at = {0};
	if (!a && j)
		a = j->array;
	if (!a)
		return sch__refuse(&ev->err, MU_EARRAY);
	if (!sch__may_act(ev, sch__array_each(ev->st, a, &at)))
		return sch__refuse(&ev->err, MU_EPERM);
	sch__array_throttle(ev, a, u->array_throttle);
	return 0;
}

static bool asks_nothing(const Mu__JobUpdate *u)
{
	const ProtobufCMessageDescriptor *d = u->spec->base.descriptor;
	for (unsigned i = 0; i < d->n_fields; i++)
		if (mu_field_count(&u->spec->base, &d->fields[i]))
			return false;
	return !u->n_clear && !u->begin_now && !u->has_limit_by_sec && !u->has_end_usec && !u->has_cpus &&
	       !u->accrue_again;
}

static struct sch_job_request request_of(struct sch_ev *ev)
{
	Mu__JobUpdate *u = ev->event->job_update;
	/* Each job's options are merged, checked and resolved anew. */
	struct sch_job_request request = {.of = whose(ev, u), .apply = update_one, .extra_cost = 2 * SCH_COST_CHANGE};
	request.extra_cost += (uint32_t)(mu__job_spec__get_packed_size(u->spec) / UPDATE_BYTES_PER_UNIT);
	if (!u->tasks) {
		request.names = (struct mu_event_jobs){.job = &u->job, .n_job = 1};
		return request;
	}
	Mu__ArrayTasks **some = mu_arena_alloc(ev->arena, sizeof(Mu__ArrayTasks *));
	some[0] = mu_arena_alloc(ev->arena, sizeof(Mu__ArrayTasks));
	mu__array_tasks__init(some[0]);
	some[0]->job = u->job;
	some[0]->tasks = u->tasks;
	request.names = (struct mu_event_jobs){.some = some, .n_some = 1};
	return request;
}

size_t sch__job_update_refusals(struct sch_ev *ev, Mu__JobVerdict ***ret)
{
	const Mu__JobUpdate *u = ev->event->job_update;
	if (!u->spec || asks_nothing(u) || !sch__array(ev->st, u->job))
		return 0;
	struct sch_job_request request = request_of(ev);
	request.apply = try_one;
	request.extra_cost = 0;
	return sch__request_refusals(ev, &request, ret);
}

bool sch__job_update_slice(struct sch_ev *ev, Mu__WorkRow *row)
{
	struct sch_job_request request = request_of(ev);
	if (!sch__request_slice(ev, &request, row))
		return false;
	if (row->accepted && ev->event->job_update->has_array_throttle)
		(void)set_throttle(ev, ev->event->job_update);
	return true;
}

/* As with other requests about several jobs: one that fits makes it good. */
int sch__evolve_job_update(struct sch_ev *ev)
{
	static const Mu__JobSpec nothing = MU__JOB_SPEC__INIT;
	Mu__JobUpdate *u = ev->event->job_update;
	bool deferred;
	ev->job = u->job;
	if (!u->spec)
		u->spec = mu_arena_dup(ev->arena, &nothing, sizeof(nothing));
	struct sch_job_request request = request_of(ev);
	if (u->has_array_throttle && asks_nothing(u))
		return sch__request_names_a_job(ev, &request) ? set_throttle(ev, u) : sch__refuse(&ev->err, MU_EJOBID);
	int rc = sch__request_apply(ev, &request, &deferred);
	if (!rc && !deferred && u->has_array_throttle)
		(void)set_throttle(ev, u);
	return rc;
}
