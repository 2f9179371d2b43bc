/* cli/history/event_text.c: see event_text.h. */
#include "cli/history/event_text.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cli/client/people.h"
#include "cli/client/query.h"
#include "log/client/conf_files.h"
#include "proto/base/printable.h"
#include "proto/config/power_program.h"
#include "proto/schema/event_type.h"
#include "proto/schema/orders.pb-c.h"
#include "proto/value/condition.h"
#include "proto/value/failure.h"
#include "proto/value/hostlist.h"
#include "proto/value/repair.h"
#include "proto/value/run_cause.h"
#include "proto/value/states.h"
#include "cli/history/filter_changes.h"
#include "proto/value/trigger.h"

enum { PRINTED_CHANGES_MAX = 12, PRINTED_SETTINGS_MAX = 40 };

struct builder {
	struct cli *cli;
	struct mu_arena *arena;
	const Mu__EventRow *row;
	struct mu_buf list; /* of struct event_change */
};

/* The result is valid until the next change is added. */
static struct event_change *add(struct builder *b, const char *action, const char *object, const char *name)
{
	struct event_change *change = (void *)mu_buf_grow(&b->list, sizeof *change);

	*change = (struct event_change){
	    .action = action, .object = object, .name = name ? name : "", .settings.arena = b->arena};
	return change;
}

static struct settings *add_with(struct builder *b, const char *action, const char *object, const char *name,
				 const void *message, const char *skip)
{
	struct settings *s = &add(b, action, object, name)->settings;

	settings_add_message(s, message, skip);
	return s;
}

/* NUMBERS are the fields of TYPE that an update removes. */
static void add_cleared(struct settings *s, const ProtobufCMessageDescriptor *type, const uint32_t *numbers,
			size_t count)
{
	for (size_t i = 0; i < count; i++) {
		const ProtobufCFieldDescriptor *f = protobuf_c_message_descriptor_get_field(type, numbers[i]);

		if (f)
			settings_add(s, settings_name(type, f, s->arena), "");
	}
}

/* ---- jobs ---- */

static int by_id(const void *id, const void *row)
{
	uint32_t a = *(const uint32_t *)id, b = (*(Mu__JobRow *const *)row)->id;

	return a < b ? -1 : a > b;
}

static const Mu__JobRow *find_job(const Mu__EventRow *row, uint32_t id)
{
	Mu__JobRow **found = row->n_job ? bsearch(&id, row->job, row->n_job, sizeof(void *), by_id) : NULL;

	return found ? *found : NULL;
}

static const char *id_text(struct mu_arena *arena, uint32_t id, const Mu__JobRow *j, const char *tasks,
			   bool one_run)
{
	uint32_t array = j && j->array_job ? j->array_job : id;

	if (tasks)
		return mu_arena_printf(arena, strpbrk(tasks, ",-") ? "%u_[%s]" : "%u_%s", array, tasks);
	if (j && j->het_job && (one_run || j->het_offset))
		return mu_arena_printf(arena, "%u+%u", j->het_job, j->het_offset);
	return mu_arena_printf(arena, "%u", id);
}

/* The last task of an array keeps the array's ID. With ONE_RUN the ID means that task, else the whole array. */
static struct settings *add_job(struct builder *b, const char *action, uint32_t id, const char *tasks,
				bool one_run)
{
	const Mu__JobRow *j = find_job(b->row, id);

	if (!tasks && j && j->has_array_task && (one_run || id != j->array_job))
		tasks = mu_arena_printf(b->arena, "%u", j->array_task);
	struct event_change *change = add(b, action, "job", id_text(b->arena, id, j, tasks, one_run));

	change->job_id = id;
	change->job = j;
	change->tasks = tasks;
	return &change->settings;
}

static void add_targets(struct builder *b, const char *action, const struct settings *settings)
{
	struct mu_event_jobs t = mu_event_jobs(b->row->event);

	for (size_t i = 0; i < t.n_job + t.n_some; i++) {
		struct settings *s = i < t.n_job ? add_job(b, action, t.job[i], NULL, false)
						 : add_job(b, action, t.some[i - t.n_job]->job,
							   t.some[i - t.n_job]->tasks, false);

		*s = settings ? *settings : *s;
	}
}

static void add_signal(struct builder *b, const Mu__JobSignal *m)
{
	struct settings s = {.arena = b->arena};

	settings_add_message(&s, m, m->signal ? "job some flags" : "job some flags signal");
	settings_add(&s, "To", m->flags & 2 ? "all" : m->flags & 1 ? "batch" : NULL);
	add_targets(b, m->signal ? "signal" : "cancel", &s);
}

static void add_filter_changes(struct settings *s, const Mu__Filtered *filtered, uint32_t component)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	for (size_t i = 0; filtered && i < filtered->n_change; i++)
		if (filtered->change[i]->component == component)
			mu_buf_printf(&text, "%s%s", text.len ? "; " : "",
				      filter_change_text(filtered->change[i], s->arena));
	settings_add(s, "SubmitFilter", (char *)text.data);
}

static void add_submission(struct builder *b, const Mu__Submitted *m)
{
	for (uint32_t k = 0; k <= m->n_component; k++) {
		const Mu__JobSpec *spec = k ? m->component[k - 1] : m->spec;
		uint32_t id = b->row->submitted;
		struct settings *s =
		    id ? add_job(b, "submit", id + k, NULL, false) : &add(b, "submit", "job", "")->settings;

		settings_add_message(s, spec,
				     spec && spec->batch ? "batch umask submit_host submit_sid hint"
							 : "batch umask submit_host submit_sid hint argv");
		add_filter_changes(s, m->filtered, k);
	}
}

static void add_update(struct builder *b, const Mu__JobUpdate *m)
{
	struct settings *s = add_job(b, "update", m->job, m->tasks, false);

	settings_add_message(s, m, "job tasks clear resolved filtered shrink");
	add_filter_changes(s, m->filtered, 0);
	add_cleared(s, &mu__job_spec__descriptor, m->clear, m->n_clear);
}

static const char *fold_names(struct builder *b, const char **names, size_t count)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};

	mu_buf_str(&list, "");
	if (count)
		mu_hostlist_fold(names, count, &list);
	return mu_arena_strdup(b->arena, (char *)list.data);
}

static void add_start(struct builder *b, const Mu__Start *m)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf nodes = {0};
	struct settings *s =
	    add_job(b, "start", m->job,
		    m->has_task_index ? mu_arena_printf(b->arena, "%u", m->task_index) : NULL, true);

	for (size_t i = 0; i < m->n_alloc; i++)
		mu_buf_printf(&nodes, "%s%s", i ? "," : "", m->alloc[i]->node ? m->alloc[i]->node : "");
	settings_add(s, "NodeList", (char *)nodes.data);
	settings_add_message(
	    s, m, m->attempt > 1 ? "job alloc with task_index" : "job alloc with task_index attempt");
	for (size_t i = 0; i < m->n_with; i++)
		add_start(b, m->with[i]);
}

static const char *idle_verb(const Mu__IdleGpuDecision *decision)
{
	switch (decision->action) {
	case MU__IDLE_GPU_DECISION__ACTION__MARK:
		return "mark the idle GPUs of";
	case MU__IDLE_GPU_DECISION__ACTION__LIFT:
		return "lift the idle mark of";
	case MU__IDLE_GPU_DECISION__ACTION__WANTED:
		return "would preempt idle";
	default:
		return "would no longer preempt idle";
	}
}

/* NULL for an action that users need not see. */
static const char *service_verb(const Mu__ServiceAction *action)
{
	static const char *const verbs[] = {
	    [MU__SERVICE_ACTION__KIND__ADD] = "add a replica to",
	    [MU__SERVICE_ACTION__KIND__HOLD] = "hold",
	    [MU__SERVICE_ACTION__KIND__ADOPT] = "adopt the script of",
	    [MU__SERVICE_ACTION__KIND__WITHDRAW] = "withdraw",
	    [MU__SERVICE_ACTION__KIND__SIGNAL] = "signal",
	    [MU__SERVICE_ACTION__KIND__STOP] = "stop",
	    [MU__SERVICE_ACTION__KIND__LIST] = "list the address of",
	    [MU__SERVICE_ACTION__KIND__FINISH_RELEASE] = "finish the release of",
	    [MU__SERVICE_ACTION__KIND__ROLL_BACK] = "roll back",
	    [MU__SERVICE_ACTION__KIND__SCALE] = "scale",
	    [MU__SERVICE_ACTION__KIND__SET_CONDITION] = "set the condition of",
	    [MU__SERVICE_ACTION__KIND__SHORTEN] = "allow a shorter run of"};

	return (size_t)action->kind < sizeof verbs / sizeof *verbs ? verbs[action->kind] : NULL;
}

static void add_repair_step(struct builder *b, const Mu__RepairStep *step)
{
	Mu__NodeRepair shown = MU__NODE_REPAIR__INIT;

	if (!step->next)
		return;
	shown.detail = step->next->detail;
	(void)add_with(b, mu_repair_cause_text(step->next->cause), "node", step->node, &shown, "");
}

static void add_service_request(struct builder *b, const Mu__ServiceRequest *request)
{
	const char *action = request->kind == MU__SERVICE_REQUEST__KIND__WAKE ? "wake" : "roll back";

	settings_add_message(add_job(b, action, request->job, NULL, true), request, "job kind");
}

static void add_replica_report(struct builder *b, const Mu__StepsReported *report)
{
	if (report->ready_port || report->lapse || report->has_load_milli || report->is_drained)
		settings_add_message(add_job(b, "record the readiness of", report->job, NULL, true), report,
				     "job attempt pause_left_sec progress_age_sec checkpoint_sec");
}

static void add_decisions(struct builder *b, const Mu__Decided *d)
{
	for (size_t i = 0; i < d->n_lost; i++)
		add_with(b, "lose", "node", d->lost[i]->node, d->lost[i], "node");
	for (size_t i = 0; i < d->n_stop; i++)
		settings_add_message(add_job(b, "stop", d->stop[i]->job, NULL, true), d->stop[i], "job");
	for (size_t i = 0; i < d->n_preempt; i++)
		settings_add_message(add_job(b, "preempt", d->preempt[i]->job, NULL, true), d->preempt[i],
				     "job attempt how");
	for (size_t i = 0; i < d->n_idle_gpus; i++)
		settings_add_message(add_job(b, idle_verb(d->idle_gpus[i]), d->idle_gpus[i]->job, NULL, true),
				     d->idle_gpus[i], "job attempt action");
	for (size_t i = 0; i < d->n_service; i++)
		if (service_verb(d->service[i]))
			settings_add_message(
			    add_job(b, service_verb(d->service[i]), d->service[i]->job, NULL, true),
			    d->service[i], "job kind");
	for (size_t i = 0; i < d->n_resume; i++)
		add_job(b, "resume", d->resume[i], NULL, true);
	for (size_t i = 0; i < d->n_start; i++)
		add_start(b, d->start[i]);
	for (size_t i = 0; i < d->n_reason; i++)
		settings_add_message(add_job(b, "defer", d->reason[i]->job, NULL, false), d->reason[i],
				     "job");
	for (size_t i = 0; i < d->n_plan; i++)
		settings_add_message(
		    add_job(b, d->plan[i]->start_usec ? "plan" : "unplan", d->plan[i]->job, NULL, false),
		    d->plan[i], "job tasks gpus claim");
}

static void add_steps(struct builder *b, uint32_t job, Mu__StepRow *const *steps, size_t count)
{
	for (size_t i = 0; i < count; i++)
		settings_add_message(
		    add_job(b, steps[i]->end_usec ? "end step of" : "start step of", job, NULL, true),
		    steps[i],
		    "job attempt start_usec end_usec usage spread node_count has_canceller submit_line");
}

static void add_end(struct builder *b, const Mu__AttemptEnded *m)
{
	add_steps(b, m->job, m->step, m->n_step);
	struct settings *s = add_job(b, m->batch ? "end" : "clean up", m->job, NULL, true);

	settings_add_message(s, m, "job attempt batch step released failure launch_usec gpu_fault outcome");
	if (m->gpu_fault)
		settings_add(s, "Fault", mu_run_fault_text(m->gpu_fault, s->arena));
	if (m->failure)
		settings_add(s, "Failure", mu_failure_text(m->failure));
	if (m->has_released && !m->released) /* A second report follows, after the Epilog for example. */
		settings_add(s, "Cleanup", "pending");
}

static void add_registration(struct builder *b, const Mu__NodeRegistered *m)
{
	struct settings *s = add_with(b, "register", "node", m->inventory ? m->inventory->name : NULL, m,
				      "name held seen_pos load_centi condition");

	for (size_t i = 0; i < m->n_condition; i++)
		settings_add(s, "Condition",
			     mu_arena_printf(s->arena, "%s %s",
					     m->condition[i]->name ? m->condition[i]->name : "?",
					     mu_condition_text(m->condition[i], s->arena)));
}

static void add_node_task(struct builder *b, const Mu__ErrandDone *m)
{
	const ProtobufCEnumValue *task =
	    protobuf_c_enum_descriptor_get_value(&mu__errand__descriptor, (int)m->errand);
	struct settings *s = add_job(b, "finish task for", m->job, NULL, true);

	settings_add(s, "Task", task ? strchr(task->name, '_') + 1 : NULL);
	settings_add_message(s, m, "job attempt restarts errand");
}

/* ---- the cluster ---- */

static const char *verb(bool create, bool remove)
{
	return create ? "create" : remove ? "delete" : "update";
}

static void add_reservation(struct builder *b, const Mu__ReservationChanged *m)
{
	bool clears_flags = !m->create && m->flags_clear;
	bool denies_users = m->row && m->row->deny_users;
	const char *skipped_flags = clears_flags ? "" : " flags_clear";
	const char *skipped_users = denies_users ? "" : " deny_users";
	const char *skip =
	    mu_arena_printf(b->arena, "name create remove gid set_users set_accounts set_groups%s%s",
			    skipped_flags, skipped_users);

	add_with(b, verb(m->create, m->remove), "reservation", m->row ? m->row->name : NULL, m, skip);
}

static void add_configuration(struct builder *b, const Mu__ConfigSet *m)
{
	struct settings before = {.arena = b->arena}, after = before;
	struct mu_err err = {0};
	struct cli *c = b->cli;
	const char *at = c->at;
	void **rows;
	size_t count = 0;

	c->at = mu_arena_printf(b->arena, "@%" PRIu64, b->row->pos - 1);
	bool known =
	    !cli_query_rows(c, MU__WHAT__WHAT_CONFIG, &mu__config_row__descriptor, &rows, &count, &err) &&
	    count;
	c->at = at;
	if (!known) {
		settings_add(&add(b, "update", "configuration", "")->settings, "Previous", "no longer kept");
		return;
	}
	const Mu__ConfigRow *old = rows[0];
	settings_add_config(&before, old->config);
	settings_add_config(&after, m->config);
	for (size_t i = 0; i < old->n_file; i++)
		settings_add(&before, old->file[i]->name,
			     conf_files_summary(old->config, old->file[i], before.arena));
	for (size_t i = 0; i < m->n_file; i++)
		settings_add(&after, m->file[i]->name,
			     conf_files_summary(m->config, m->file[i], after.arena));
	struct settings all = settings_changes(&before, &after),
			*shown = &add(b, "update", "configuration", "")->settings;
	*shown = all;
	shown->count = 0;
	for (size_t i = 0; i < all.count; i++)
		if (!m->add_controllers ||
		    (!all.item[i].old && strncmp(all.item[i].name, "Controller ", 11) == 0))
			shown->item[shown->count++] = all.item[i];
}

static const char *association_name(struct builder *b, const Mu__AssocPut *a)
{
	bool user = a->user && *a->user, partition = a->partition && *a->partition;

	return mu_arena_printf(b->arena, "%s%s%s%s%s", a->account ? a->account : "", user ? "/" : "",
			       user ? a->user : "", partition ? "/" : "", partition ? a->partition : "");
}

static void add_account_change(struct builder *b, const Mu__AccountsChange *c)
{
	const char *skip =
	    "name create account user partition set_qos set_qos_delta qos_delta set_flags set_preempt";
	const Mu__AccountsRemove *r = c->remove;

	if (c->kind_case == MU__ACCOUNTS_CHANGE__KIND_ACCOUNT)
		add_with(b, verb(c->account->create, false), "account", c->account->name, c->account, skip);
	else if (c->kind_case == MU__ACCOUNTS_CHANGE__KIND_USER)
		add_with(b, verb(c->user->create, false), "user", c->user->name, c->user, skip);
	else if (c->kind_case == MU__ACCOUNTS_CHANGE__KIND_QOS)
		add_with(b, verb(c->qos->create, false), "QOS", c->qos->name, c->qos, skip);
	else if (c->kind_case == MU__ACCOUNTS_CHANGE__KIND_ASSOC)
		add_with(b, verb(c->assoc->create, false), "association", association_name(b, c->assoc),
			 c->assoc, skip);
	else if (c->kind_case == MU__ACCOUNTS_CHANGE__KIND_REMOVE && r->assoc)
		add(b, "delete", "association", association_name(b, r->assoc));
	else if (c->kind_case == MU__ACCOUNTS_CHANGE__KIND_REMOVE)
		add(b, "delete",
		    r->account ? "account"
		    : r->user  ? "user"
			       : "QOS",
		    r->account ? r->account
		    : r->user  ? r->user
			       : r->qos);
}

static void add_partition(struct builder *b, const Mu__PartitionUpdate *m)
{
	struct settings *s = add_with(b, verb(m->create, m->remove), "partition",
				      m->conf ? m->conf->name : NULL, m, "name node create remove clear");

	add_cleared(s, &mu__partition_conf__descriptor, m->clear, m->n_clear);
}

static void add_cron_table(struct builder *b, const Mu__CronTableSet *m)
{
	uint32_t first = b->row->submitted;

	if (m->owner)
		add(b, m->text ? "install" : "remove", "crontab of",
		    m->owner->user ? m->owner->user : cli_user_name(b->arena, m->owner->uid));
	for (uint32_t i = 0; first && i < m->n_entry; i++) {
		struct settings *s = add_job(b, "submit", first + i, NULL, false);

		settings_add_message(s, m->entry[i]->job->spec, "batch umask submit_host submit_sid hint");
		add_filter_changes(s, m->entry[i]->job->filtered, 0);
	}
}

static void add_trigger_event(struct builder *b, const Mu__Event *e)
{
	if (e->kind_case == MU__EVENT__KIND_TRIGGER_SET) {
		const Mu__TriggerRow *t = e->trigger_set->trigger;

		add_with(b, "set", "trigger", t ? mu_trigger_name(t->types) : NULL, t, "types");
	} else if (e->kind_case == MU__EVENT__KIND_TRIGGER_CLEAR) {
		add_with(b, "clear", "triggers", "", e->trigger_clear, "privileged");
	} else {
		for (size_t i = 0; i < e->triggers_run->n_run; i++)
			add(b, "run", "trigger", mu_arena_printf(b->arena, "%u", e->triggers_run->run[i]));
		for (size_t i = 0; i < e->triggers_run->n_forget; i++)
			add(b, "forget", "trigger",
			    mu_arena_printf(b->arena, "%u", e->triggers_run->forget[i]));
	}
}

static bool add_job_event(struct builder *b, const Mu__Event *e)
{
	switch (e->kind_case) {
	case MU__EVENT__KIND_SUBMITTED:
		add_submission(b, e->submitted);
		break;
	case MU__EVENT__KIND_CRON_TABLE_SET:
		add_cron_table(b, e->cron_table_set);
		break;
	case MU__EVENT__KIND_TRIGGER_SET:
	case MU__EVENT__KIND_TRIGGER_CLEAR:
	case MU__EVENT__KIND_TRIGGERS_RUN:
		add_trigger_event(b, e);
		break;
	case MU__EVENT__KIND_TIME_ZONE_SET:
		add(b, "record", "time zone", "");
		break;
	case MU__EVENT__KIND_TIMEOUTS_EXTENDED:
		add(b, "extend time-outs of", "nodes",
		    mu_arena_printf(b->arena, "by %lld s",
				    (long long)e->timeouts_extended->unheard_usec / 1000000 +
					e->timeouts_extended->held_usec / 1000000));
		break;
	case MU__EVENT__KIND_PREVIOUS_PROTOCOL_SET:
		add_with(b, "set the end of", "connections without TLS", "", e->previous_protocol_set, "");
		break;
	case MU__EVENT__KIND_CONTROLLERS_SEEN:
		add_with(b, "record state of", "controllers", "", e->controllers_seen, "");
		break;
	case MU__EVENT__KIND_JOB_SIGNAL:
		add_signal(b, e->job_signal);
		break;
	case MU__EVENT__KIND_JOB_HOLD:
		add_targets(b, e->job_hold->release ? "release" : "hold", NULL);
		break;
	case MU__EVENT__KIND_JOB_REQUEUE:
		add_targets(b, e->job_requeue->hold ? "requeue and hold" : "requeue", NULL);
		break;
	case MU__EVENT__KIND_JOB_SUSPEND:
		add_targets(b, e->job_suspend->resume ? "resume" : "suspend", NULL);
		break;
	case MU__EVENT__KIND_JOB_TOP:
		add_targets(b, "move to top", NULL);
		break;
	case MU__EVENT__KIND_JOB_UPDATE:
		add_update(b, e->job_update);
		break;
	case MU__EVENT__KIND_DECIDED:
		add_decisions(b, e->decided);
		break;
	case MU__EVENT__KIND_ATTEMPT_ENDED:
		add_end(b, e->attempt_ended);
		break;
	case MU__EVENT__KIND_STEPS_REPORTED:
		if (e->steps_reported->gpu_usage)
			add_job(b, "record GPU use of", e->steps_reported->job, NULL, true);
		if (e->steps_reported->idle_gpus)
			settings_add_message(
			    add_job(b, "record the idle time of", e->steps_reported->job, NULL, true),
			    e->steps_reported->idle_gpus, "");
		if (e->steps_reported->run_phase)
			add_job(b, "record the phase of", e->steps_reported->job, NULL, true);
		add_replica_report(b, e->steps_reported);
		if (e->steps_reported->checkpoint_sec)
			add_job(b, "record a checkpoint of", e->steps_reported->job, NULL, true);
		else if (e->steps_reported->has_pause_left_sec)
			add_job(b, "record the progress of", e->steps_reported->job, NULL, true);
		add_steps(b, e->steps_reported->job, e->steps_reported->step, e->steps_reported->n_step);
		break;
	case MU__EVENT__KIND_SERVICE_REQUEST:
		add_service_request(b, e->service_request);
		break;
	case MU__EVENT__KIND_REPLICAS_SILENT:
		for (size_t i = 0; i < e->replicas_silent->n_node; i++)
			add(b, "withdraw the addresses of silent", "node", e->replicas_silent->node[i]);
		break;
	case MU__EVENT__KIND_REPAIRS_DECIDED:
		for (size_t i = 0; i < e->repairs_decided->n_step; i++)
			add_repair_step(b, e->repairs_decided->step[i]);
		break;
	case MU__EVENT__KIND_RESULT_REPORTED:
		settings_add_message(add_job(b, "report a result of", e->result_reported->job, NULL, true),
				     e->result_reported, "job attempt usage first_failure");
		break;
	case MU__EVENT__KIND_TIME_LIMIT_REACHED:
		settings_add_message(
		    add_job(b, "report the time limit of", e->time_limit_reached->job, NULL, true),
		    e->time_limit_reached, "job attempt");
		break;
	case MU__EVENT__KIND_ERRAND_DONE:
		add_node_task(b, e->errand_done);
		break;
	default:
		return false;
	}
	return true;
}

static void add_dynamic_nodes(struct builder *b, const Mu__NodesChanged *change)
{
	for (size_t i = 0; i < change->n_create; i++)
		add_with(b, "create", "node", change->create[i]->name, change->create[i], "name");
	if (change->remove)
		add(b, "delete", "node", change->remove);
	if (change->future)
		add_with(b, "assign a future node to", "host", change->future->hostname, change->future,
			 "hostname");
}

static void add_revocation(struct builder *b, const Mu__Event *e)
{
	const Mu__TokensRevoked *revoked = e->tokens_revoked;
	const char *user = e->author ? e->author->user : NULL;

	if (revoked->has_uid)
		user = cli_user_name(b->arena, revoked->uid);
	add(b, revoked->has_logout_token_sec ? "log out" : "revoke tokens of", "user", user);
}

static void add_cluster_event(struct builder *b, const Mu__Event *e)
{
	switch (e->kind_case) {
	case MU__EVENT__KIND_FOUNDED:
		add_with(b, "create", "cluster", e->founded->name, e->founded, "name config file");
		break;
	case MU__EVENT__KIND_CONFIG_SET:
		add_configuration(b, e->config_set);
		break;
	case MU__EVENT__KIND_NODE_ENROLLED:
		add(b, e->node_enrolled->remove ? "remove key of" : "enroll", "node", e->node_enrolled->node);
		break;
	case MU__EVENT__KIND_NODE_REGISTERED:
		add_registration(b, e->node_registered);
		break;
	case MU__EVENT__KIND_NODE_UPDATE:
		add_with(b, "update", "node",
			 fold_names(b, (const char **)e->node_update->node, e->node_update->n_node),
			 e->node_update, "node set_feature set_active set_gres by_hand");
		break;
	case MU__EVENT__KIND_NODES_CHANGED:
		add_dynamic_nodes(b, e->nodes_changed);
		break;
	case MU__EVENT__KIND_COMPLETIONS_LOGGED:
		add_with(b, "deliver", "job completion records", "", e->completions_logged, "key");
		break;
	case MU__EVENT__KIND_POWER_PROGRAM_RUN:
		add_with(b, mu_conf_keys[mu_power_program_key(e->power_program_run->program)].name, "node",
			 e->power_program_run->nodes, e->power_program_run,
			 "program nodes after_pos until_pos");
		break;
	case MU__EVENT__KIND_POWER_EXCLUSIONS:
		add_with(b, "update", "configuration", e->power_exclusions->key, e->power_exclusions, "key");
		break;
	case MU__EVENT__KIND_NODE_FENCED:
		add_with(b, "fence", "node", e->node_fenced->node, e->node_fenced, "node");
		break;
	case MU__EVENT__KIND_NODE_REFUSED:
		add_with(b, "refuse", "node", e->node_refused->node, e->node_refused, "node last_start_usec");
		break;
	case MU__EVENT__KIND_JOBS_IMPORTED:
		if (!e->jobs_imported->n_run) {
			add(b, "skip", "job IDs",
			    mu_arena_printf(b->arena, "below %u", e->jobs_imported->next_job_id));
			break;
		}
		add(b, "import", "history",
		    mu_arena_printf(b->arena, "%zu records from Slurm", e->jobs_imported->n_run));
		break;
	case MU__EVENT__KIND_NODES_HEARD:
		add(b, "record heartbeats of", "nodes", "");
		break;
	case MU__EVENT__KIND_PARTITION_UPDATE:
		add_partition(b, e->partition_update);
		break;
	case MU__EVENT__KIND_ACCOUNTS_CHANGED:
		for (size_t i = 0; i < e->accounts_changed->n_change; i++)
			add_account_change(b, e->accounts_changed->change[i]);
		break;
	case MU__EVENT__KIND_RESERVATION_CHANGED:
		add_reservation(b, e->reservation_changed);
		break;
	case MU__EVENT__KIND_TOKENS_REVOKED:
		add_revocation(b, e);
		break;
	case MU__EVENT__KIND_USER_OBSERVED:
		add_with(b, "observe", "user", cli_user_name(b->arena, e->user_observed->uid),
			 e->user_observed, "uid");
		break;
	case MU__EVENT__KIND_ASKED:
		add(b, "request", "command", e->asked->what);
		break;
	case MU__EVENT__KIND_TICK:
		add(b, "advance", "clock", "");
		break;
	default:
		add_with(b, "update", "cluster", "", e, "author request");
	}
}

static bool is_hidden(const Mu__Event *event)
{
	return event->kind_case == MU__EVENT__KIND__NOT_SET && !event->author;
}

const char *event_kind_name(const Mu__Event *event)
{
	return is_hidden(event) ? EVENT_KIND_HIDDEN : mu_event_type(event->kind_case).name;
}

struct event_changes event_changes(struct cli *c, const Mu__EventRow *row)
{
	struct builder b = {.cli = c, .arena = &c->arena, .row = row};

	if (!is_hidden(row->event) && !add_job_event(&b, row->event))
		add_cluster_event(&b, row->event);
	struct event_changes ret = {.item =
					b.list.len ? mu_arena_dup(b.arena, b.list.data, b.list.len) : NULL,
				    .count = b.list.len / sizeof *ret.item};
	mu_buf_free(&b.list);
	return ret;
}

struct event_changes event_changes_with_states(struct cli *c, const Mu__EventRow *row)
{
	struct event_changes changes = event_changes(c, row);
	struct event_state *states = mu_arena_alloc(&c->arena, (row->n_job_state + 1) * sizeof *states);

	for (size_t i = 0; i < row->n_job_state; i++) {
		const Mu__JobStateChange *change = row->job_state[i];
		const Mu__JobRow *job = find_job(row, change->job);
		const char *tasks = job ? change->array_tasks : NULL;

		states[i] =
		    (struct event_state){change, job, id_text(&c->arena, change->job, job, tasks, true)};
	}
	changes.states = (struct event_states){states, row->n_job_state};
	return changes;
}

/* ---- output ---- */

static const char *job_name(const struct event_change *c)
{
	return c->job && c->job->spec ? c->job->spec->name : NULL;
}

static void print_change(const struct event_change *c, const struct event_change *previous,
			 struct mu_buf *out)
{
	if (previous && !previous->settings.count && !c->settings.count &&
	    strcmp(previous->action, c->action) == 0)
		mu_buf_str(out, ", ");
	else
		mu_buf_printf(out, "%s%s ", previous ? "; " : "", c->action);
	mu_buf_printf(out, "%s%s%s", c->object, *c->name ? " " : "", c->name);
	if (c->job && c->job->user)
		mu_buf_printf(out, " (%s%s%s)", c->job->user, job_name(c) ? ", " : "",
			      job_name(c) ? job_name(c) : "");
	for (size_t i = 0; i < c->settings.count && i < PRINTED_SETTINGS_MAX; i++) {
		mu_buf_str(out, !c->settings.changes ? " " : i ? ", " : ": ");
		setting_print(&c->settings, &c->settings.item[i], out);
	}
	if (c->settings.count > PRINTED_SETTINGS_MAX)
		mu_buf_printf(out, " and %zu more", c->settings.count - PRINTED_SETTINGS_MAX);
	if (c->settings.changes && !c->settings.count)
		mu_buf_str(out, ": no setting differs");
}

void event_changes_print(const struct event_changes *changes, struct mu_buf *out)
{
	size_t start = out->len;

	mu_buf_str(out, changes->count || changes->states.count ? "" : "no change");
	for (size_t i = 0; i < changes->count && i < PRINTED_CHANGES_MAX; i++)
		print_change(&changes->item[i], i ? &changes->item[i - 1] : NULL, out);
	if (changes->count > PRINTED_CHANGES_MAX)
		mu_buf_printf(out, "; and %zu more", changes->count - PRINTED_CHANGES_MAX);
	if (changes->states.count)
		mu_buf_str(out, changes->count ? "; job states: " : "job states: ");
	event_states_print(&changes->states, out);
	out->len = start + mu_mask_unprintable(out->data + start, out->len - start, false);
	out->data[out->len] = 0;
}

static void put_change(struct mu_json *j, const struct event_change *c)
{
	json_object(j, NULL);
	json_text(j, "action", c->action);
	json_text(j, "object", c->object);
	json_text(j, "name", c->name);
	if (c->job_id) {
		json_number(j, "job_id", c->job_id);
		json_text(j, "job_user", c->job ? c->job->user : NULL);
		json_text(j, "job_name", job_name(c));
	}
	settings_json(j, "settings", &c->settings);
	json_object_end(j);
}

void event_json(struct mu_json *j, const Mu__EventRow *row, const struct event_changes *changes)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	const Mu__Author *author = row->event->author;

	event_changes_print(changes, &text);
	json_number(j, "v", 2);
	json_unsigned(j, "pos", row->pos);
	json_number(j, "part", row->part);
	json_number(j, "time_usec", row->time_usec);
	json_text(j, "kind", event_kind_name(row->event));
	json_text(j, "user", author ? author->user : NULL);
	json_text(j, "host", author ? author->host : NULL);
	json_text(j, "by_node", author ? author->node : NULL);
	if (row->event->kind_case == MU__EVENT__KIND_DECIDED)
		json_unsigned(j, "cycle", row->event->decided->pass);
	if (row->event->undoes)
		json_unsigned(j, "undoes", row->event->undoes);
	if (row->code) {
		json_object(j, "refused");
		json_number(j, "code", row->code);
		json_text(j, "text", row->text && *row->text ? row->text : mu_strerror(row->code));
		json_object_end(j);
	}
	json_text(j, "text", (char *)text.data);
	json_array(j, "changes");
	for (size_t i = 0; i < changes->count; i++)
		put_change(j, &changes->item[i]);
	json_array_end(j);
	if (changes->states.item)
		event_states_json(&changes->states, j);
}

void event_json_line(const Mu__EventRow *row, const struct event_changes *changes, struct mu_buf *out)
{
	struct mu_json j = json_line(out);

	event_json(&j, row, changes);
	json_line_end(&j);
}
