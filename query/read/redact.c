/* query/read/redact.c: see redact.h. */
#include "query/read/redact.h"

#include <string.h>

#include "proto/schema/pb.h"
#include "proto/schema/released_text.h"
#include "proto/value/states.h"

/* The detail of a PREEMPTED run has the ID of the other job (sched/job/preempt.c). */
static void redact_detail(char **detail, bool preempted)
{
	if (*detail && (preempted || mu_released_names_preemptor(*detail)))
		*detail = "preempted by another job";
}

void query_redact_job(Mu__JobRow *job)
{
	if (!job)
		return;
	job->has_preempted_by = 0;
	job->has_reclaim_by = 0;
	if (job->reclaimed_for)
		job->reclaimed_for = "";
	redact_detail(&job->end_detail, job->preempt_end_usec && !job->failed_node);
	redact_detail(&job->reason_detail,
		      job->preempt_end_usec && !job->failed_node && mu_job_state_ended(job->state));
}

static void redact_job(const struct query_rights *r, void *row)
{
	if (r->hidden & VIEW_PRIVATE_JOBS)
		query_redact_job(row);
}

static void redact_history(const struct query_rights *r, void *row)
{
	Mu__HistRow *record = row;

	redact_job(r, record->job);
	for (size_t i = 0; i < record->n_step; i++)
		redact_detail(&record->step[i]->detail, false);
}

static void redact_moment(const struct query_rights *r, void *row)
{
	if (row)
		redact_job(r, ((Mu__Moment *)row)->job);
}

static void redact_node(const struct query_rights *r, void *row)
{
	Mu__NodeRow *node = row;

	node->n_job = node->n_failed_job = node->n_failure = node->n_run_phase = 0;
	node->has_suspect_job = 0;
	node->has_auto_drain_uid = node->has_failure_uid = node->has_drain_withheld_job = 0;
}

static void redact_account(const struct query_rights *r, void *row)
{
	Mu__AccountRow *account = row;
	size_t kept = 0;

	for (size_t i = 0; i < account->n_coordinator; i++)
		if (query_coordinates(r, account->name) || query_is_caller(r, account->coordinator[i]))
			account->coordinator[kept++] = account->coordinator[i];
	account->n_coordinator = kept;
}

static void redact_association(const struct query_rights *r, void *row)
{
	Mu__AssocRow *assoc = row;

	if (!query_sees_usage(r, assoc->account, assoc->user))
		assoc->n_used = assoc->has_used_usec = assoc->has_fair = 0;
}

size_t query_redact_quotas(const struct query_rights *r, Mu__QuotaUse **list, size_t count)
{
	size_t kept = 0;

	for (size_t i = 0; i < count; i++) {
		Mu__QuotaUse *use = list[i];
		const char *account = use->account ? use->account : "root";

		if (!query_sees_usage(r, account, NULL))
			use->has_used = use->has_borrowed = use->has_lent = use->has_pinned = use->has_kept =
			    use->has_too_large = 0;
		if (query_sees_association(r, account, NULL))
			list[kept++] = use;
	}
	return kept;
}

/* Keeps the visible jobs of LIST and returns their number. The row's totals still count the others. */
static size_t keep_visible(const struct query_rights *r, Mu__WaitJob **list, size_t count)
{
	size_t kept = 0;

	for (size_t i = 0; i < count; i++)
		if (query_is_caller(r, list[i]->user) || query_coordinates(r, list[i]->account))
			list[kept++] = list[i];
	return kept;
}

static bool acts_for_owner(const struct query_rights *r, const Mu__JobRow *job)
{
	return job->uid == r->caller.uid || query_coordinates(r, job->account);
}

static void redact_limit(const struct query_rights *r, const Mu__JobRow *job, Mu__WaitLimit **limit)
{
	Mu__WaitLimit *l = *limit;

	if (!l)
		return;
	if (r->hidden & VIEW_PRIVATE_PARTITIONS)
		l->partition = l->overridden_qos = NULL;
	bool of_qos = l->owner_kind && strcmp(l->owner_kind, "QOS") == 0;
	if (!acts_for_owner(r, job) &&
	    r->hidden & (VIEW_PRIVATE_ACCOUNTS | VIEW_PRIVATE_USERS | VIEW_PRIVATE_USAGE))
		*limit = NULL;
	else if (!query_sees_usage(r, of_qos ? NULL : l->owner, l->whose))
		l->has_used = l->has_set_aside = 0;
}

static void redact_wait(const struct query_rights *r, const Mu__JobRow *job, Mu__WaitRow *wait);

/* The caller learns as much as from a question about the root itself. */
static void redact_root_wait(const struct query_rights *r, Mu__Obstacle *o)
{
	Mu__JobRow root = MU__JOB_ROW__INIT;

	root.uid = query_is_caller(r, o->root->user) ? r->caller.uid : UINT32_MAX;
	root.account = o->root->account;
	redact_wait(r, &root, o->root_wait);
}

static void redact_obstacle(const struct query_rights *r, const Mu__JobRow *job, Mu__Obstacle *o)
{
	bool reservation = o->kind == MU__OBSTACLE_KIND__OBSTACLE_RESERVATION ||
			   o->kind == MU__OBSTACLE_KIND__OBSTACLE_OWN_RESERVATION;
	size_t named = o->n_job;

	redact_limit(r, job, &o->limit);
	redact_limit(r, job, &o->other_limit);
	if (o->root_wait)
		redact_root_wait(r, o);
	if (o->other_gpus)
		redact_obstacle(r, job, o->other_gpus);
	if (r->hidden & (VIEW_PRIVATE_USAGE | VIEW_PRIVATE_ACCOUNTS))
		o->has_to_borrow = o->has_borrowable = 0;
	o->n_quota = query_redact_quotas(r, o->quota, o->n_quota);
	if (r->hidden & VIEW_PRIVATE_JOBS) {
		o->n_job = keep_visible(r, o->job, o->n_job);
		o->n_queued = keep_visible(r, o->queued, o->n_queued);
	}
	if (o->order && !(o->n_job && o->job[0]->job == o->order->first))
		o->order->has_first = o->order->has_first_priority = 0;
	if (o->n_job < named) { /* These tell where and how long the hidden jobs run. */
		o->held_nodes = NULL;
		o->has_until_usec = o->has_lifted_usec = 0;
		if (o->kind == MU__OBSTACLE_KIND__OBSTACLE_KEPT_NODES)
			o->node_list = NULL;
	}
	if (r->hidden & VIEW_PRIVATE_RESERVATIONS && reservation &&
	    !(o->open_to_job && job->uid == r->caller.uid)) {
		if (o->kind ==
		    MU__OBSTACLE_KIND__OBSTACLE_RESERVATION) /* The job's own record names the other. */
			o->name = NULL;
		o->node_list = NULL;
		o->has_from_usec = o->has_until_usec = o->has_maintenance = o->has_open_to_job = 0;
	}
	if (r->hidden & VIEW_PRIVATE_NODES) {
		o->node_list = o->held_nodes = NULL;
		o->n_node = o->has_node_count = o->has_nodes_free = 0;
		o->has_allowed = o->has_allowed && o->kind != MU__OBSTACLE_KIND__OBSTACLE_NODES_DOWN;
	}
	if (r->hidden & VIEW_PRIVATE_PARTITIONS && (o->kind == MU__OBSTACLE_KIND__OBSTACLE_PARTITION_TIME ||
						    o->kind == MU__OBSTACLE_KIND__OBSTACLE_PARTITION_NODES))
		o->has_allowed = 0;
}

static void redact_wait(const struct query_rights *r, const Mu__JobRow *job, Mu__WaitRow *wait)
{
	if (!wait)
		return;
	wait->n_quota = query_redact_quotas(r, wait->quota, wait->n_quota);
	bool hides_room = r->hidden & VIEW_PRIVATE_USAGE && !acts_for_owner(r, job);

	if (hides_room)
		wait->has_would_borrow = 0;
	if (r->hidden & (VIEW_PRIVATE_USAGE | VIEW_PRIVATE_JOBS)) /* They tell what others have borrowed. */
		wait->has_reclaim_bars = 0;
	if (wait->within_quota_of && (hides_room || !query_sees_association(r, wait->within_quota_of, NULL)))
		wait->within_quota_of = NULL;
	if (!wait->within_quota_of)
		wait->has_in_place_of_own = wait->has_in_place_of_lower = 0;
	for (size_t i = 0; i < wait->n_obstacle; i++)
		redact_obstacle(r, job, wait->obstacle[i]);
	if (wait->later_obstacle)
		redact_obstacle(r, job, wait->later_obstacle);
	for (size_t i = 0; i < wait->n_idle; i++)
		for (size_t k = 0; k < wait->idle[i]->n_reservation; k++)
			redact_obstacle(r, job, wait->idle[i]->reservation[k]);
	if (r->hidden & VIEW_PRIVATE_JOBS) {
		wait->n_victim = keep_visible(r, wait->victim, wait->n_victim);
		wait->has_preempted_by = 0;
		if (wait->reclaimed_for)
			wait->reclaimed_for = "";
		redact_detail(&wait->detail, false);
		redact_detail(&wait->last_failure, wait->preempted_by);
	}
	if (r->hidden & VIEW_PRIVATE_NODES) {
		wait->n_away = wait->n_idle = wait->has_away_count = 0;
		if (wait->blocks)
			wait->blocks->n_block = wait->blocks->has_block_count = 0;
	}
}

static void redact_why(const struct query_rights *r, void *row)
{
	Mu__WhyRow *why = row;
	struct query_rights past = *r;

	if (r->hidden & VIEW_PRIVATE_EVENTS) /* That is the history of nodes. */
		past.hidden |= VIEW_PRIVATE_NODES;
	for (size_t i = 0; why->story && i < why->story->n_share; i++)
		for (size_t k = 0; k < why->story->share[i]->n_detail; k++)
			redact_obstacle(&past, why->job, why->story->share[i]->detail[k]->obstacle);

	redact_job(r, why->job);
	redact_moment(r, why->start);
	redact_wait(r, why->job, why->wait);
	for (size_t i = 0; i < why->n_span; i++) {
		if (r->hidden & VIEW_PRIVATE_JOBS)
			redact_detail(&why->span[i]->detail, false);
		redact_moment(r, why->span[i]->by);
		redact_wait(&past, why->job, why->span[i]->wait);
	}
	for (size_t i = 0; i < why->n_help && r->hidden & VIEW_PRIVATE_JOBS; i++)
		why->help[i]->has_own_account_victims = 0;
	if (why->before) {
		redact_job(r, why->before->other);
		redact_moment(r, why->before->start);
		redact_wait(&past, why->job, why->before->wait);
	}
}

static const struct rule {
	Mu__What what;
	unsigned hidden; /* the rule applies if any of these is hidden */
	const ProtobufCMessageDescriptor *type;
	void (*redact)(const struct query_rights *r, void *row);
} rules[] = {
    {MU__WHAT__WHAT_JOBS, VIEW_PRIVATE_JOBS, &mu__job_row__descriptor, redact_job},
    {MU__WHAT__WHAT_ACCT, VIEW_PRIVATE_JOBS, &mu__hist_row__descriptor, redact_history},
    {MU__WHAT__WHAT_MOMENTS, VIEW_PRIVATE_JOBS, &mu__moment__descriptor, redact_moment},
    {MU__WHAT__WHAT_NODES, VIEW_PRIVATE_JOBS, &mu__node_row__descriptor, redact_node},
    {MU__WHAT__WHAT_ACCOUNTS, VIEW_PRIVATE_USERS, &mu__account_row__descriptor, redact_account},
    {MU__WHAT__WHAT_ASSOCS, VIEW_PRIVATE_USAGE, &mu__assoc_row__descriptor, redact_association},
    {MU__WHAT__WHAT_WHY, ~0u, &mu__why_row__descriptor, redact_why},
};

static int apply_rule(struct answer *a, const struct rule *rule)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};

	for (size_t i = 0; i < a->count; i++) {
		ProtobufCBinaryData *bytes = &a->row[i];
		ProtobufCMessage *row = mu_pb_unpack(rule->type, bytes->data, bytes->len, &scratch);

		if (!row)
			return mu_fail(a->err, MU_ECORRUPT, "a row of the query database cannot be decoded");
		rule->redact(&a->rights, row);
		size_t len = protobuf_c_message_get_packed_size(row);
		if (len > bytes->len)
			bytes->data = mu_arena_alloc(a->arena, len);
		bytes->len = protobuf_c_message_pack(row, bytes->data);
		mu_arena_reset(&scratch);
	}
	return 0;
}

int answer_redact(struct answer *a)
{
	for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++)
		if (rules[i].what == a->query->what && rules[i].hidden & a->rights.hidden)
			return apply_rule(a, &rules[i]);
	return 0;
}
