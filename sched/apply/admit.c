/* sched/apply/admit.c: refusing early, over the present State, what evolve would void anyway: the client gets its
 * sentence before anything is written anywhere. Who may ask for which event is a column of events.def; the
 * rest are the rules of resolve.c. */
#include "sched/job/service_request.h"
#include "sched/job/service_revision.h"
#include "sched/policy/account_change.h"
#include "proto/base/credential.h"
#include "proto/config/conf.h"
#include "proto/config/keys.h"
#include "proto/schema/event_type.h"
#include "proto/schema/field_numbers.h"
#include "proto/schema/fields.h"
#include "proto/value/spank_env.h"
#include "sched/apply/admit.h"
#include "sched/apply/admit_request.h"
#include "sched/fault/abandoned.h"
#include "sched/node/transition.h"
#include "sched/policy/account_rights.h"
#include "sched/policy/enroll.h"
#include "sched/policy/qos_choice.h"
#include "sched/record/handlers.h"
#include "sched/record/require_level.h"
#include "sched/repair/record.h"
#include "sched/job/gpu_faults.h"
#include "sched/job/evolve_job.h"
#include "sched/apply/evolve_node.h"
#include "sched/apply/resv_rights.h"
#include "sched/apply/fence.h"
#include "sched/job/het.h"
#include "sched/job/resolve.h"
#include "sched/import/import.h"
#include "sched/policy/input_check.h"
#include "sched/recurring/crontab.h"
#include "sched/recurring/trigger.h"
#include "sched/state/access.h"
#include "sched/state/account.h"
#include "sched/apply/answers.h"
#include "sched/apply/work_slices.h"
#include "sched/state/work.h"
#include "sched/policy/dynamic_nodes.h"
#include "sched/state/array.h"
#include "sched/state/cluster.h"
#include "sched/record/state.h"

enum { REASON_BYTES_MAX = 1024, TOKEN_BYTES_MAX = 256 };

/* An event above the cluster's feature version must not reach the log: an older controller would stop at it. */
static int check_event_level(const struct sch_state *st, const Mu__Event *e, struct mu_err *err)
{
	struct mu_event_type type = mu_event_type(e->kind_case);
	if (e->kind_case == MU__EVENT__KIND__NOT_SET || type.level > MU_LEVEL)
		return mu_fail(err, MU_EVERSION, "This controller knows no event of type %u", e->kind_case);
	if (type.sender != MU_SENDER_CLIENT)
		return 0;
	return sch__require_level(st, type.level, type.name, err);
}

static int check_author(const struct sch_state *st, const Mu__Event *e, struct mu_err *err)
{
	const Mu__Author *a = e->author;
	struct mu_event_type type = mu_event_type(e->kind_case);
	if (!a)
		return mu_fail(err, MU_EAUTH, "%s", mu_strerror(MU_EAUTH));
	int rc = check_event_level(st, e, err);
	if (rc)
		return rc;
	bool controller = mu_credential_named(a->verifier) == MU_CREDENTIAL_CONTROLLER;
	if (type.author == MU_AUTHOR_CONTROLLER && !controller)
		return sch__refuse(err, MU_EPERM);
	if (e->kind_case == MU__EVENT__KIND_RESERVATION_CHANGED && !a->operator_)
		return sch__resv_user_deletes(st, a, e->reservation_changed) ? 0 : sch__refuse(err, MU_EUSER);
	if (e->kind_case == MU__EVENT__KIND_JOB_SUSPEND && a->user && sch__coordinates_any(st, a->user))
		return 0;
	if (type.author == MU_AUTHOR_OPERATOR && !a->operator_)
		return sch__refuse(err, type.denial ? (int)type.denial : MU_EPERM);
	if (type.author == MU_AUTHOR_NODE && (!a->node || !*a->node))
		return sch__refuse(err, MU_EPERM);
	return 0;
}

/* Slurm keeps these names in small letters, and scripts write them as they like. */
static void fold_name(const struct mu_map *known, char *name)
{
	char small[SCH_KEY_MAX];
	size_t len = name ? strlen(name) : 0;
	if (!len || len > sizeof(small) || mu_map_get(known, name, len))
		return;
	for (size_t i = 0; i < len; i++)
		small[i] = (char)(name[i] >= 'A' && name[i] <= 'Z' ? name[i] - 'A' + 'a' : name[i]);
	if (mu_map_get(known, small, len))
		memcpy(name, small, len);
}

static void fold_names(const struct sch_state *st, Mu__JobSpec *spec)
{
	fold_name(&st->accounts.account, spec->account);
	fold_name(&st->accounts.qos, spec->qos);
}

/* A node cannot reboot under other jobs, so the job takes whole nodes. */
static int admit_reboot(const struct sch_state *st, const Mu__Author *author, Mu__JobSpec *spec, struct mu_err *err)
{
	if (!spec->reboot)
		return 0;
	const struct sch_user *user = sch__user(st, author->user);
	if (!author->operator_ || (author->uid && user && user->row->admin == 1))
		return mu_fail(err, MU_EPERM, "rebooting of nodes is only allowed for admins");
	if (*mu_conf_RebootProgram(sch__conf(st)))
		SCH_SET(spec, exclusive, true);
	return 0;
}

/* Agents check these variables again, because root's programs get them. */
static int admit_spank_env(const Mu__JobSpec *spec, struct mu_err *err)
{
	size_t bytes = 0;
	for (size_t i = 0; i < spec->n_spank_env; i++) {
		if (!mu_spank_entry_valid(spec->spank_env[i]))
			return mu_fail(err, MU_EINVAL, "Invalid SPANK variable: expected SPANK_NAME=VALUE");
		bytes += strlen(spec->spank_env[i]);
	}
	if (bytes > MU_SPANK_ENV_BYTES)
		return mu_fail(err, MU_ELIMIT, "The options of SPANK plugins have %zu bytes, but the maximum is %d", bytes,
			       MU_SPANK_ENV_BYTES);
	return 0;
}

static const Mu__JobSpec *component_of(const Mu__Submitted *s, size_t index)
{
	return index ? s->component[index - 1] : s->spec;
}

static int admit_submitted(const struct sch_state *st, Mu__Event *e, struct mu_err *err)
{
	struct sch_want *want;
	struct mu_arena arena = {0};
	if (!e->submitted->spec)
		return mu_fail(err, MU_EINVAL, "A submission without a job");
	const char *token = e->submitted->token;
	if (token && (!*token || strlen(token) > TOKEN_BYTES_MAX))
		return mu_fail(err, MU_EINVAL, "--token has %zu bytes; give a key of 1 to %d", strlen(token),
			       TOKEN_BYTES_MAX);
	if (sch__token_find(st, e))
		return 0; /* It creates no job, so no limit applies. */
	fold_names(st, e->submitted->spec);
	for (size_t i = 0; i < e->submitted->n_component; i++)
		fold_names(st, e->submitted->component[i]);
	int denied = admit_reboot(st, e->author, e->submitted->spec, err);
	for (size_t i = 0; i < e->submitted->n_component && !denied; i++)
		denied = admit_reboot(st, e->author, e->submitted->component[i], err);
	for (size_t i = 0; i <= e->submitted->n_component && !denied; i++) {
		const Mu__JobSpec *spec = component_of(e->submitted, i);
		denied = admit_spank_env(spec, err);
		if (!denied)
			denied = sch__admit_node_counts(st, spec, err);
		if (!denied)
			denied = sch__service_check_level(st, spec, err);
	}
	if (denied)
		return denied;
	const char *qos = e->submitted->spec->qos;
	for (size_t i = 0; e->submitted->n_component && i <= e->submitted->n_component; i++)
		if (sch__names_several_qos(st, component_of(e->submitted, i)))
			return mu_fail(err, MU_EQOS, "%s: give each component of a heterogeneous job one QOS",
				       mu_strerror(MU_EQOS));
	if (qos && *qos && !sch__qos(st, qos) && !sch__names_several_qos(st, e->submitted->spec))
		return sch__refuse(err, MU_EQOS);
	int rc = sch__submission_check(st, e->submitted, e->author, &arena, &want, err);
	for (size_t i = 0; i <= e->submitted->n_component && !rc && !e->submitted->moved; i++)
		rc = sch__admit_request(st, component_of(e->submitted, i), &want[i], &arena, err);
	mu_arena_free(&arena);
	return rc;
}

static int admit_cron_table(const struct sch_state *st, Mu__Event *e, struct mu_err *err)
{
	Mu__CronTableSet *set = e->cron_table_set;
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct sch_want *want;
	int rc = sch__crontab_check(st, set, err);
	if (rc)
		return rc;
	sch__keep_allowed_groups(st, set->owner);
	for (size_t i = 0; i < set->n_entry; i++)
		fold_names(st, set->entry[i]->job->spec);
	return sch__cron_jobs_check(st, set, &arena, &want, err);
}

/* Lists of partitions are written with commas, lines with blanks. */
static int admit_partition(const struct sch_state *st, Mu__Event *e, struct mu_err *err)
{
	const Mu__PartitionUpdate *u = e->partition_update;
	const char *name = u->conf ? u->conf->name : NULL;
	for (const unsigned char *p = (const unsigned char *)name; u->create && p && *p; p++)
		if (*p <= ' ' || *p == 0x7f || strchr(",=|:;[]\"'`\\", *p))
			return mu_fail(err, MU_EPARTITION,
				       "%s: a name has no blank and none of , = | : ; [ ] \\ and quotes",
				       mu_strerror(MU_EPARTITION));
	return 0;
}

/* A node in service gives out all of its devices. */
static int check_faults(const struct sch_node *n, struct mu_err *err)
{
	for (size_t g = 0; n && g < n->row->n_gres; g++) {
		const Mu__GresHave *have = n->row->gres[g];
		for (uint32_t u = 0; u < have->n_unit; u++)
			if (have->unit[u]->fault && *have->unit[u]->fault)
				return mu_fail(err, MU_EINVAL,
					       "%s %u of node %s is at fault (%s): reset or replace it once its jobs "
					       "have ended, then run scontrol update NodeName=%s State=RESUME by hand",
					       have->name, have->first_index + u, n->row->name,
					       have->unit[u]->fault, n->row->name);
	}
	return 0;
}

static bool is_only_completing(const struct sch_node *n)
{
	if (!n || n->row->base_state != NODE_IDLE || n->row->flags != NODE_FLAG_COMPLETING)
		return false;
	return !n->row->suspect_until_usec && !n->row->gpu_wait && !n->row->gpu_fault && !sch__abandoned_by(n);
}

/* Resuming nodes in service succeeds, so that it can be repeated, unless it is evidently meant to end a job's cleanup. */
static int check_completing(const struct sch_state *st, const Mu__NodeUpdate *u, struct mu_err *err)
{
	if (!u->n_node || strcasecmp(u->state, "RESUME") != 0)
		return 0;
	for (size_t i = 0; i < u->n_node; i++)
		if (!is_only_completing(sch__node(st, u->node[i])))
			return 0;
	return mu_fail(err, MU_EINVAL,
		       "Invalid node state specified: %s is in service, and a job is completing there. To stop waiting for it, "
		       "set the node DOWN first, which ends all its jobs",
		       u->node[0]);
}

/* As in Slurm, State=IDLE does not return a node to service while it has jobs. */
static int check_draining(const struct sch_state *st, const Mu__NodeUpdate *u, struct mu_err *err)
{
	for (size_t i = 0; strcasecmp(u->state, "IDLE") == 0 && i < u->n_node; i++) {
		const struct sch_node *n = sch__node(st, u->node[i]);
		if (n && n->row->flags & (NODE_FLAG_DRAIN | NODE_FLAG_FAIL) && sch__node_runs_jobs(n))
			return mu_fail(err, MU_EINVAL, "Invalid node state specified: %s has jobs; use State=RESUME",
				       u->node[i]);
	}
	return 0;
}

/* The event would lose the field, and the node would pass for handed over. */
static int check_manager_level(const struct sch_state *st, const Mu__NodeUpdate *u, struct mu_err *err)
{
	return u->has_manager ? sch__require_level(st, SCH_LEVEL_NODE_MANAGER, "ManagedBy", err) : 0;
}

static int admit_node(const struct sch_state *st, Mu__Event *e, struct mu_err *err)
{
	const Mu__NodeUpdate *u = e->node_update;
	bool returns = u->state && *u->state && mu_list_has("RESUME,UNDRAIN,IDLE", u->state);
	for (size_t i = 0; returns && !sch__gpus_are_overruled(st, u) && i < u->n_node; i++)
		if (check_faults(sch__node(st, u->node[i]), err))
			return MU_EINVAL;
	for (size_t i = 0; returns && i < u->n_node; i++)
		if (sch__abandoned_check_resume(sch__node(st, u->node[i]), err))
			return MU_EINVAL;
	for (size_t i = 0; sch__gpus_are_overruled(st, u) && i < u->n_node; i++)
		if (sch__repair_check_resume(sch__node(st, u->node[i]), err))
			return MU_EINVAL;
	if (returns && (check_completing(st, u, err) || check_draining(st, u, err)))
		return MU_EINVAL;
	if (check_manager_level(st, u, err))
		return err->code;
	if (sch__node_cpu_bind_check(st, u, err))
		return MU_EINVAL;
	if (u->reason && strlen(u->reason) > REASON_BYTES_MAX)
		return mu_fail(err, MU_EPATH, "A reason takes at most %d bytes", REASON_BYTES_MAX);
	return 0;
}

/* A request about jobs is refused when it fits none of them. */
static int admit_jobs(const struct sch_state *st, Mu__Event *e, struct mu_err *err)
{
	struct mu_event_jobs jobs = mu_event_jobs(e);
	size_t count = jobs.n_job, some_count = jobs.n_some;
	int first = count || some_count ? 0 : MU_EJOBID;
	if (count + some_count > SCH_JOBS_PER_EVENT)
		return mu_fail(err, MU_ELIMIT, "One request may name at most %u jobs", SCH_JOBS_PER_EVENT);
	bool may_be_large = count > 1 || some_count || (count && sch__array(st, jobs.job[0]));
	bool cancels = e->kind_case == MU__EVENT__KIND_JOB_SIGNAL && !e->job_signal->signal;
	if ((may_be_large || e->kind_case == MU__EVENT__KIND_JOB_TOP) &&
	    sch__work_check_share(st, e->author->uid, cancels, err))
		return MU_EBUSY;
	for (size_t i = 0; i < count + some_count; i++) {
		uint32_t named = i < count ? jobs.job[i] : jobs.some[i - count]->job;
		const struct sch_array *a = sch__array(st, named);
		struct sch_array_at at = {0};
		const struct sch_job *j = a	      ? sch__array_each(st, a, &at)
					  : i < count ? sch__job(st, named)
						      : NULL;
		int rc = !j ? MU_EJOBID : sch__may_stop(st, e->author, j) ? 0 : MU_EPERM;
		if (!rc)
			return 0;
		first = first ? first : rc;
	}
	return sch__refuse(err, first);
}

/* A pending heterogeneous job is cancelled only as a whole, so a request for one later component is a mistake. */
static int admit_signal(const struct sch_state *st, Mu__Event *e, struct mu_err *err)
{
	const Mu__JobSignal *s = e->job_signal;
	const struct sch_job *j = s->n_job == 1 && !s->n_some ? sch__job(st, s->job[0]) : NULL;
	if (j && j->het_offset && j->state == JOB_PENDING)
		return sch__refuse(err, MU_EHETPART);
	bool is_foreign = j && !j->array && !sch__may_stop(st, e->author, j);
	int by_state = is_foreign ? sch__signal_refusal_by_state(st, s, j) : 0;
	return by_state ? sch__refuse(err, by_state) : admit_jobs(st, e, err);
}

/* Slurm refuses these changes to all but operators, so a site's submit filter may rely on that. */
static bool is_update_for_operators(const Mu__JobUpdate *u)
{
	static const uint32_t fields[] = {PB_JobSpec_core_spec,	    PB_JobSpec_deadline_usec, PB_JobSpec_ntasks_per_node,
					  PB_JobSpec_oversubscribe, PB_JobSpec_reboot,	      PB_JobSpec_thread_spec};

	for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) {
		const ProtobufCFieldDescriptor *f =
		    protobuf_c_message_descriptor_get_field(&mu__job_spec__descriptor, fields[i]);

		if (u->spec && mu_field_count(&u->spec->base, f))
			return true;
		for (size_t k = 0; k < u->n_clear; k++)
			if (u->clear[k] == fields[i])
				return true;
	}
	return u->spec && u->spec->contiguous;
}

/* With --distribution=arbitrary, the list of nodes is also the layout of the tasks. */
static int check_arbitrary_size(const struct sch_state *st, const Mu__JobUpdate *u, struct mu_err *err)
{
	const struct sch_job *j = sch__job(st, u->job);

	if (!j || !j->shape->arbitrary || !u->spec)
		return 0;
	bool shrinks = j->state != JOB_PENDING && u->spec->nodes_required;

	if (!shrinks && !u->spec->has_nodes_min)
		return 0;
	return mu_fail(err, MU_ENOTSUPPORTED, "%s: --distribution=arbitrary fixes the nodes of job %u; submit it again",
		       mu_strerror(MU_ENOTSUPPORTED), j->id);
}

/* A number of nodes, or their names, also mean a job that runs by now: it gives the others back. */
static int admit_update(const struct sch_state *st, Mu__Event *e, struct mu_err *err)
{
	Mu__JobUpdate *u = e->job_update;
	if (!e->author->operator_ && is_update_for_operators(u))
		return sch__refuse(err, MU_EPERM);
	if (u->spec && u->spec->reboot)
		return mu_fail(err, MU_EINVAL, "A reboot can be requested only when the job is submitted");
	if (u->spec && (sch__admit_node_counts(st, u->spec, err) || sch__service_check_level(st, u->spec, err)))
		return err->code;
	if (check_arbitrary_size(st, u, err))
		return err->code;
	if (u->spec)
		fold_names(st, u->spec);
	if (u->spec && (u->spec->has_nodes_min || (u->spec->nodes_required && *u->spec->nodes_required)))
		SCH_SET(u, shrink, true);
	return admit_jobs(st, e, err);
}

static int admit_config(const struct sch_state *st, Mu__Event *e, struct mu_err *err)
{
	return sch__enroll_check_config(st, e, err);
}

static int admit_fence(const struct sch_state *st, Mu__Event *e, struct mu_err *err)
{
	return sch__fence_check(st, e->author->node, e->node_fenced, err);
}

static int admit_accounts(const struct sch_state *st, Mu__Event *e, struct mu_err *err)
{
	return sch__accounts_check(st, e->author, e->accounts_changed, err);
}

static int admit_reservation(const struct sch_state *st, Mu__Event *e, struct mu_err *err)
{
	for (size_t i = 0; e->reservation_changed->row && i < e->reservation_changed->row->n_account; i++)
		fold_name(&st->accounts.account, e->reservation_changed->row->account[i]);
	return 0;
}

static int admit_any(const struct sch_state *st, Mu__Event *e, struct mu_err *err)
{
	return 0;
}

static bool may_resize_run(const struct sch_state *st, const Mu__JobUpdate *u)
{
	const struct sch_array *array = sch__array(st, u->job);
	const struct sch_job *j = sch__job(st, u->job);

	if (!u->spec || (!u->spec->nodes_min && sch__same(u->spec->nodes_required, NULL)))
		return false;
	return array ? array->active > 0 : j && sch__lives(j);
}

/* slurm.conf(5), SchedulerParameters. Jobs that exist already are not checked again. */
static int check_site_refusals(const struct sch_state *st, const Mu__Event *e, struct mu_err *err)
{
	if (e->kind_case == MU__EVENT__KIND_JOB_UPDATE && mu_conf_SchedulerParameters_disable_job_shrink(sch__conf(st)))
		return may_resize_run(st, e->job_update) ? sch__refuse(err, MU_ENOTSUPPORTED) : 0;
	const Mu__JobSpec *spec = e->kind_case == MU__EVENT__KIND_SUBMITTED ? e->submitted->spec : NULL;
	int64_t most = spec && spec->array ? mu_conf_SchedulerParameters_max_array_tasks(sch__conf(st)) : 0;
	struct mu_err ignored = {0};
	struct mu_tasks tasks;

	if (most <= 0 || mu_tasks_parse(spec->array, sch__max_array_size(st), &tasks, &ignored))
		return 0;
	uint32_t count = tasks.total;

	mu_tasks_free(&tasks);
	if (count <= most)
		return 0;
	return mu_fail(err, MU_EARRAY, "The array has %u tasks, but max_array_tasks is %lld; divide it into smaller arrays", count,
		       (long long)most);
}

static int admit(const struct sch_state *st, Mu__Event *event, struct mu_err *err)
{
	if (event->author) /* also from refused requests, which may be logged */
		sch__keep_allowed_groups(st, event->author);
	int rc = check_author(st, event, err);
	if (rc)
		return rc;
	if (sch__answer_find(st, event->request) || sch__work_of_request(st, event->request))
		return 0; /* Evolve gives the first answer again. */
	if (sch__answer_stale(st, event->request))
		return sch__refuse(err, MU_ESTALE);
	int64_t tasks_max = mu_conf_word_number(sch_config(st), MU_WORD_SlurmctldParameters_max_listed_tasks);
	if (sch__input_check(event, tasks_max, err))
		return MU_EINVAL;
	rc = sch__cron_check_request(st, event, err);
	if (!rc)
		rc = check_site_refusals(st, event, err);
	if (rc)
		return rc;
	switch (event->kind_case) {
#define MU_EVENT(NAME, field, admit, ...) \
	case MU__EVENT__KIND_##NAME:      \
		return admit(st, event, err);
#include "proto/schema/events.def"
#undef MU_EVENT
	default:
		return 0;
	}
}

bool sch__operates(const struct sch_state *st, const Mu__Event *e)
{
	struct mu_event_type type = mu_event_type(e->kind_case);
	if (type.role == MU_ROLE_OWN_RULES)
		return e->author->operator_;
	return sch__admin_level(st, e->author) >= (type.role == MU_ROLE_ADMIN ? 2 : 1);
}

static bool sets_admin_comment(const Mu__Event *e)
{
	if (e->kind_case != MU__EVENT__KIND_JOB_UPDATE)
		return false;
	for (size_t i = 0; i < e->job_update->n_clear; i++)
		if (e->job_update->clear[i] == PB_JobSpec_admin_comment)
			return true;
	return e->job_update->spec && e->job_update->spec->admin_comment;
}

/* Who is an operator by his row is so for the length of the question: evolve looks again. */
int sch_admit(const struct sch_state *st, Mu__Event *event, struct mu_err *err)
{
	bool vouched = event->author && event->author->operator_;
	if (event->author && sets_admin_comment(event) && sch__admin_level(st, event->author) < 2)
		return sch__refuse(err, MU_EPERM);
	if (event->author)
		event->author->operator_ = sch__operates(st, event);
	int rc = admit(st, event, err);
	if (event->author)
		event->author->operator_ = vouched;
	return rc;
}
