/* query/read/filter.c: see filter.h. */
#include "query/read/filter.h"

#include <string.h>

#include "proto/schema/fields.h"
#include "proto/schema/pb.h"
#include "proto/value/export_mask.h"
#include "proto/value/spank_env.h"
#include "query/read/private.h"
#include "query/read/redact.h"

/* Each of these functions removes what is private from a decoded row. It returns false if that is the whole row. */

static bool show_nothing(struct answer *a, void *row)
{
	return false;
}

/* ---- jobs ---- */

static bool show_job(struct answer *a, void *row)
{
	query_redact_job(row);
	return true;
}

static bool show_step(struct answer *a, void *row)
{
	query_redact_detail(&((Mu__StepRow *)row)->detail, false);
	return true;
}

static bool show_record(struct answer *a, void *row)
{
	Mu__HistRow *record = row;

	for (size_t i = 0; i < record->n_step; i++)
		(void)show_step(a, record->step[i]);
	return show_job(a, record->job);
}

/* A step's detail can name the job that preempted it. */
static void hide_step_details(Mu__StepRow **steps, size_t count)
{
	for (size_t i = 0; i < count; i++)
		steps[i]->detail = NULL;
}

static bool show_event(struct answer *a, void *row)
{
	Mu__Event *event = ((Mu__EventRow *)row)->event;

	if (event->kind_case == MU__EVENT__KIND_ATTEMPT_ENDED)
		hide_step_details(event->attempt_ended->step, event->attempt_ended->n_step);
	if (event->kind_case == MU__EVENT__KIND_STEPS_REPORTED)
		hide_step_details(event->steps_reported->step, event->steps_reported->n_step);
	for (size_t i = 0; event->kind_case == MU__EVENT__KIND_DECIDED && i < event->decided->n_preempt; i++)
		event->decided->preempt[i]->has_by = 0;
	return true;
}

static bool show_trigger(struct answer *a, void *row)
{
	return ((Mu__TriggerRow *)row)->uid == a->caller->uid;
}

/* Those who can install a table must get it whole. */
static bool show_table(struct answer *a, void *row)
{
	Mu__CronTableRow *table = row;

	if (table->uid != a->caller->uid && !a->caller->is_superuser)
		table->text = mu_export_mask_text(table->text, MU_EXPORT_TABLE, a->arena);
	return true;
}

/* ---- nodes and reservations ---- */

static bool show_node(struct answer *a, void *row)
{
	Mu__NodeRow *node = row;

	if (answer_hides(a, VIEW_PRIVATE_JOBS)) {
		node->n_job = node->n_failed_job = node->n_failure = node->n_run_phase = 0;
		node->has_suspect_job = 0;
		node->has_auto_drain_uid = node->has_failure_uid = node->has_drain_withheld_job = 0;
	}
	return !answer_hides(a, VIEW_PRIVATE_NODES) || answer_wants_address(a);
}

static bool show_moment(struct answer *a, void *row)
{
	Mu__Moment *moment = row;

	if (answer_hides(a, VIEW_PRIVATE_JOBS))
		query_redact_job(moment->job);
	return moment->job || !(query_hidden_in_past(&a->rights) & VIEW_PRIVATE_NODES);
}

static bool show_usage(struct answer *a, void *row)
{
	return !((Mu__UsageRow *)row)->node;
}

static bool show_reservation(struct answer *a, void *row)
{
	return query_sees_reservation(&a->rights, row);
}

/* ---- accounts ---- */

static bool show_account(struct answer *a, void *row)
{
	Mu__AccountRow *account = row;
	bool sees_all = !answer_hides(a, VIEW_PRIVATE_USERS) || query_coordinates(&a->rights, account->name);
	size_t kept = 0;

	for (size_t i = 0; i < account->n_coordinator; i++)
		if (sees_all || query_is_caller(&a->rights, account->coordinator[i]))
			account->coordinator[kept++] = account->coordinator[i];
	account->n_coordinator = kept;
	return query_sees_account(&a->rights, account->name);
}

static bool show_user(struct answer *a, void *row)
{
	return query_is_caller(&a->rights, ((Mu__UserRow *)row)->name);
}

static bool show_association(struct answer *a, void *row)
{
	Mu__AssocRow *assoc = row;

	if (!query_sees_usage(&a->rights, assoc->account, assoc->user))
		assoc->n_used = assoc->has_used_usec = assoc->has_fair = 0;
	return query_sees_association(&a->rights, assoc->account, assoc->user);
}

/* Of another user's WCKeys, the default stays, as in Slurm. */
static bool show_catalog_row(struct answer *a, void *row)
{
	Mu__CatalogRow *r = row;
	bool is_other_user = r->member && !query_is_caller(&a->rights, r->member->user);

	if (r->sync_mark || a->query->sync_marks)
		return r->sync_mark && a->query->sync_marks && a->rights.caller.operator;
	if (r->job || (is_other_user && answer_hides(a, VIEW_PRIVATE_USERS)))
		return false;
	if (is_other_user && a->rights.hides_wckeys)
		r->member->n_wckey = 0;
	return !r->assoc || query_sees_association(&a->rights, r->assoc->account, r->assoc->user);
}

static bool show_quota(struct answer *a, void *row)
{
	Mu__QuotaUse *use = row;

	return query_redact_quotas(&a->rights, &use, 1) > 0;
}

/* ---- explanations ---- */

static bool show_why(struct answer *a, void *row)
{
	a->filter_code = answer_redact_why(a, row);
	return !a->filter_code;
}

static bool show_trace(struct answer *a, void *row)
{
	answer_redact_trace(a, row);
	return true;
}

static bool show_gpus(struct answer *a, void *row)
{
	answer_redact_gpus(a, row);
	return true;
}

/* The row has its event as bytes. */
static bool show_act(struct answer *a, void *row)
{
	Mu__Moment *act = row;

	if (!mu_export_may_have_values((struct mu_view){act->body.data, act->body.len}))
		return true;
	ProtobufCMessage *event =
	    mu_pb_unpack(&mu__event__descriptor, act->body.data, act->body.len, a->arena);

	act->has_body = event != NULL;
	if (event) {
		mu_export_mask_message(event, a->arena);
		act->body.data = mu_arena_alloc(a->arena, protobuf_c_message_get_packed_size(event) + 1);
		act->body.len = protobuf_c_message_pack(event, act->body.data);
	}
	return true;
}

/* ---- the variables of SPANK plugins ---- */

static bool may_have_plugin_variables(const ProtobufCBinaryData *row)
{
	return row->len && memmem(row->data, row->len, MU_SPANK_PREFIX, strlen(MU_SPANK_PREFIX));
}

/* Removes them from the jobs in MESSAGE that are not those of CALLER. IS_OWN tells that for the enclosing message. */
static void hide_plugin_variables(ProtobufCMessage *message, uint32_t caller, bool is_own)
{
	if (message->descriptor == &mu__job_row__descriptor)
		is_own = ((Mu__JobRow *)message)->uid == caller;
	if (message->descriptor == &mu__event__descriptor)
		is_own = ((Mu__Event *)message)->author && ((Mu__Event *)message)->author->uid == caller;
	if (message->descriptor == &mu__job_spec__descriptor && !is_own)
		((Mu__JobSpec *)message)->n_spank_env = 0;
	MU_FIELD_EACH (f, message) {
		for (size_t i = 0; f->type == PROTOBUF_C_TYPE_MESSAGE && i < mu_field_count(message, f); i++)
			hide_plugin_variables(mu_field_pointer(message, f, i), caller, is_own);
	}
}

/* ---- the table ---- */

enum {
	JOBS = VIEW_PRIVATE_JOBS,
	NODES = VIEW_PRIVATE_NODES,
	PEOPLE = VIEW_PRIVATE_ACCOUNTS | VIEW_PRIVATE_USERS,
	ANY = 0xffff,
	ALWAYS = 0x10000, /* even if nothing is hidden */
};

struct filter_rule {
	Mu__What what;
	unsigned hidden; /* SHOW is called if any of these is hidden from the caller */
	const ProtobufCMessageDescriptor *type;
	bool (*show)(struct answer *a, void *row);
	bool has_jobs; /* the rows may have the options of jobs or steps */
};

static const struct filter_rule rules[] = {
    {MU__WHAT__WHAT_JOBS, JOBS, &mu__job_row__descriptor, show_job, true},
    {MU__WHAT__WHAT_STEPS, JOBS, &mu__step_row__descriptor, show_step, true},
    {MU__WHAT__WHAT_ACCT, JOBS, &mu__hist_row__descriptor, show_record, true},
    {MU__WHAT__WHAT_EVENTS, JOBS, &mu__event_row__descriptor, show_event, true},
    {MU__WHAT__WHAT_WHY, ANY, &mu__why_row__descriptor, show_why, true},
    {MU__WHAT__WHAT_ACTS, ALWAYS, &mu__moment__descriptor, show_act, false},
    {MU__WHAT__WHAT_CRONTAB, ALWAYS, &mu__cron_table_row__descriptor, show_table, false},
    {MU__WHAT__WHAT_TRIGGERS, JOBS | NODES, &mu__trigger_row__descriptor, show_trigger, false},
    {MU__WHAT__WHAT_MOMENTS, JOBS | NODES | VIEW_PRIVATE_EVENTS, &mu__moment__descriptor, show_moment, false},
    {MU__WHAT__WHAT_NODES, JOBS | NODES, &mu__node_row__descriptor, show_node, false},
    {MU__WHAT__WHAT_USAGE, NODES, &mu__usage_row__descriptor, show_usage, false},
    {MU__WHAT__WHAT_PARTITIONS, VIEW_PRIVATE_PARTITIONS, &mu__partition_row__descriptor, show_nothing, false},
    {MU__WHAT__WHAT_RESERVATIONS, VIEW_PRIVATE_RESERVATIONS, &mu__reservation_row__descriptor,
     show_reservation, false},
    {MU__WHAT__WHAT_ACCOUNTS, PEOPLE, &mu__account_row__descriptor, show_account, false},
    {MU__WHAT__WHAT_USERS, VIEW_PRIVATE_USERS, &mu__user_row__descriptor, show_user, false},
    {MU__WHAT__WHAT_ASSOCS, PEOPLE | VIEW_PRIVATE_USAGE, &mu__assoc_row__descriptor, show_association, false},
    {MU__WHAT__WHAT_CATALOG, ALWAYS, &mu__catalog_row__descriptor, show_catalog_row, false},
    {MU__WHAT__WHAT_QUOTAS, PEOPLE | VIEW_PRIVATE_USAGE, &mu__quota_use__descriptor, show_quota, false},
    {MU__WHAT__WHAT_TRACE, ANY, &mu__decision_trace__descriptor, show_trace, false},
    {MU__WHAT__WHAT_GPUS, JOBS | NODES, &mu__gpus_row__descriptor, show_gpus, false},
    /* These are computed only for the associations and jobs that the caller may see. */
    {.what = MU__WHAT__WHAT_SHARES},
    {.what = MU__WHAT__WHAT_PRIORITY},
    /* These are only for operators. */
    {.what = MU__WHAT__WHAT_KEYS},
    {.what = MU__WHAT__WHAT_PLAN},
    /* These are public. */
    {.what = MU__WHAT__WHAT_CONFIG},
    {.what = MU__WHAT__WHAT_CLUSTER},
    {.what = MU__WHAT__WHAT_QOS},
};

static bool filter_row(struct answer *a, ProtobufCBinaryData *row)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};
	const struct filter_rule *rule = a->filter_rule;
	bool hides = rule->hidden & (a->rights.hidden | ALWAYS);
	bool masks = rule->has_jobs && mu_export_may_have_values((struct mu_view){row->data, row->len});
	bool is_operator = a->rights.caller.operator;
	bool hides_variables = rule->has_jobs && !is_operator && may_have_plugin_variables(row);

	if (a->filter_code)
		return false;
	if (!hides && !masks && !hides_variables)
		return true;
	ProtobufCMessage *message = mu_pb_unpack(rule->type, row->data, row->len, &scratch);

	if (!message) {
		a->filter_code =
		    mu_fail(a->err, MU_ECORRUPT, "a row of the query database cannot be decoded");
		return false;
	}
	if (hides && !rule->show(a, message))
		return false;
	if (masks)
		mu_export_mask_message(message, &scratch);
	if (hides_variables)
		hide_plugin_variables(message, a->caller->uid, false);
	size_t len = protobuf_c_message_get_packed_size(message);

	if (len > row->len)
		row->data = mu_arena_alloc(a->arena, len);
	row->len = protobuf_c_message_pack(message, row->data);
	return true;
}

int answer_filter_open(struct answer *a)
{
	for (size_t i = 0; i < sizeof rules / sizeof *rules; i++) {
		if (rules[i].what == a->query->what) {
			a->filter = filter_row;
			a->filter_rule = &rules[i];
			return 0;
		}
	}
	return mu_fail(a->err, MU_EINVAL, "this controller does not support query type %d",
		       (int)a->query->what);
}
