/* query/read/redact.c: see redact.h. */
#include "query/read/redact.h"

#include <string.h>

#include "proto/schema/released_text.h"
#include "proto/value/states.h"
#include "proto/value/trace.h"
#include "query/read/private.h"

/* The detail of a PREEMPTED run has the ID of the other job (sched/job/preempt.c). */
void query_redact_detail(char **detail, bool preempted)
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
	query_redact_detail(&job->end_detail, job->preempt_end_usec && !job->failed_node);
	query_redact_detail(&job->reason_detail,
			    job->preempt_end_usec && !job->failed_node && mu_job_state_ended(job->state));
}

static void redact_job(const struct query_rights *r, void *row)
{
	if (r->hidden & VIEW_PRIVATE_JOBS)
		query_redact_job(row);
}

static void redact_moment(const struct query_rights *r, void *row)
{
	if (row)
		redact_job(r, ((Mu__Moment *)row)->job);
}

size_t query_redact_quotas(const struct query_rights *r, Mu__QuotaUse **list, size_t count)
{
	size_t kept = 0;

	for (size_t i = 0; i < count; i++) {
		Mu__QuotaUse *use = list[i];
		const char *account = use->account ? use->account : "root";

		if (!query_sees_usage(r, account, NULL))
			use->has_used = use->has_borrowed = use->has_lent = use->has_safe = use->has_kept = 0;
		if (!use->has_safe || r->hidden & VIEW_PRIVATE_NODES)
			use->homes = NULL;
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
		wait->has_would_borrow = wait->has_lacks_homes = 0;
	if (r->hidden & (VIEW_PRIVATE_USAGE | VIEW_PRIVATE_JOBS)) /* They tell what others have borrowed. */
		wait->has_reclaim_bars = 0;
	if (wait->within_quota_of && (hides_room || !query_sees_association(r, wait->within_quota_of, NULL)))
		wait->within_quota_of = NULL;
	if (!wait->within_quota_of)
		wait->has_in_place_of_lower = 0;
	for (size_t i = 0; i < wait->n_obstacle; i++)
		redact_obstacle(r, job, wait->obstacle[i]);
	for (size_t i = 0; i < wait->n_idle; i++)
		for (size_t k = 0; k < wait->idle[i]->n_reservation; k++)
			redact_obstacle(r, job, wait->idle[i]->reservation[k]);
	if (r->hidden & VIEW_PRIVATE_JOBS) {
		wait->n_victim = keep_visible(r, wait->victim, wait->n_victim);
		wait->has_preempted_by = 0;
		if (wait->reclaimed_for)
			wait->reclaimed_for = "";
		query_redact_detail(&wait->detail, false);
		query_redact_detail(&wait->last_failure, wait->preempted_by);
	}
	if (r->hidden & VIEW_PRIVATE_NODES)
		wait->n_away = wait->has_away_count = 0;
	if (r->hidden & (VIEW_PRIVATE_NODES | VIEW_PRIVATE_PARTITIONS)) {
		wait->n_idle = 0;
		if (wait->blocks)
			wait->blocks->n_block = wait->blocks->has_block_count = 0;
	}
	for (size_t i = 0; i < wait->n_idle && r->hidden & (VIEW_PRIVATE_RESERVATIONS | VIEW_PRIVATE_JOBS);
	     i++) {
		wait->idle[i]->node_list = NULL;
		for (size_t k = 0; k < wait->idle[i]->n_reservation; k++)
			wait->idle[i]->reservation[k]->node_list = NULL;
	}
}

static void redact_why(const struct query_rights *r, Mu__WhyRow *why)
{
	struct query_rights past = *r;

	past.hidden = query_hidden_in_past(r);
	for (size_t i = 0; why->story && i < why->story->n_share; i++)
		for (size_t k = 0; k < why->story->share[i]->n_detail; k++)
			redact_obstacle(&past, why->job, why->story->share[i]->detail[k]->obstacle);

	redact_job(r, why->job);
	redact_moment(r, why->start);
	redact_wait(r, why->job, why->wait);
	for (size_t i = 0; i < why->n_span; i++) {
		if (r->hidden & VIEW_PRIVATE_JOBS)
			query_redact_detail(&why->span[i]->detail, false);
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

static int may_see_job(struct answer *a, uint32_t id, bool *ret)
{
	Mu__JobRow *job = NULL;
	int code = answer_find_job(a, id, &job);

	*ret = job && answer_may_see(a, job->uid, job->account);
	return code;
}

/* A job may depend on one that its owner cannot see. */
static int hide_dependency(struct answer *a, Mu__Obstacle *o)
{
	bool parent = false, root = false, failed = false;
	int code = may_see_job(a, o->item->job, &parent);

	if (code == 0 && o->root)
		code = may_see_job(a, o->root->job, &root);
	if (code == 0 && o->failed)
		code = may_see_job(a, o->failed->job, &failed);
	if (!parent)
		o->item->has_state = 0;
	if (!parent || !root)
		o->root = NULL;
	if (!parent)
		o->has_lifted_usec = o->has_until_usec = o->has_whole_array = 0;
	if (!o->root) {
		o->root_wait = NULL;
		o->has_root_never = 0;
	}
	if (!o->root || !failed)
		o->failed = NULL;
	return code;
}

static int hide_dependencies(struct answer *a, const Mu__WaitRow *wait)
{
	int code = 0;

	for (size_t i = 0; wait && i < wait->n_obstacle && code == 0; i++) {
		if (wait->obstacle[i]->item)
			code = hide_dependency(a, wait->obstacle[i]);
		if (code == 0)
			code = hide_dependencies(a, wait->obstacle[i]->root_wait);
	}
	return code;
}

static int hide_all_dependencies(struct answer *a, const Mu__WhyRow *why)
{
	int code = hide_dependencies(a, why->wait);

	for (size_t i = 0; code == 0 && i < why->n_span; i++)
		code = hide_dependencies(a, why->span[i]->wait);
	if (code == 0 && why->before)
		code = hide_dependencies(a, why->before->wait);
	for (size_t i = 0; why->story && i < why->story->n_share; i++) {
		const Mu__WaitPart *share = why->story->share[i];

		for (size_t k = 0; code == 0 && k < share->n_detail; k++)
			if (share->detail[k]->obstacle->item)
				code = hide_dependency(a, share->detail[k]->obstacle);
	}
	return code;
}

int answer_redact_why(struct answer *a, Mu__WhyRow *why)
{
	int code = answer_hides(a, VIEW_PRIVATE_JOBS) ? hide_all_dependencies(a, why) : 0;

	redact_why(&a->rights, why);
	return code;
}

/* ---- decisions ---- */

static void hide_details(Mu__TraceFact *fact)
{
	fact->name = fact->detail = fact->node_list = NULL;
	fact->has_time_usec = false;
}

/* ACCOUNT is NULL for a group of several. */
static bool may_see_usage(const struct answer *a, const char *account)
{
	return query_sees_usage(&a->rights, account, NULL) &&
	       query_sees_association(&a->rights, account, NULL);
}

/* What an account has borrowed is part of its usage. */
static void hide_usage(Mu__TraceFact *fact)
{
	hide_details(fact);
	if (fact->cause == TRACE_BEYOND_BORROWED || fact->cause == TRACE_NOT_BORROWING)
		fact->cause = TRACE_SPARED_PRIVATE;
}

/* False if nothing of FACT may be shown. The tracer has left out the private jobs. */
static bool redact_fact(const struct answer *a, Mu__TraceFact *fact)
{
	const struct mu_trace_row *row = mu_trace_row(fact->cause);
	enum mu_trace_private kind = row ? row->private_data : MU_TRACE_PRIVATE_NONE;

	if (fact->node_count &&
	    query_hidden_in_past(&a->rights) & (VIEW_PRIVATE_NODES | VIEW_PRIVATE_PARTITIONS))
		return false;
	if (fact->cause == TRACE_HIGHER_RANK && answer_hides(a, VIEW_PRIVATE_PARTITIONS))
		fact->has_value = fact->has_chosen_value = false;
	if (kind == MU_TRACE_PRIVATE_RESERVATIONS && answer_hides(a, VIEW_PRIVATE_RESERVATIONS))
		hide_details(fact);
	if (kind == MU_TRACE_PRIVATE_JOBS && !fact->n_job && answer_hides(a, VIEW_PRIVATE_JOBS))
		hide_details(fact);
	if (kind == MU_TRACE_PRIVATE_USAGE && !may_see_usage(a, fact->name))
		hide_usage(fact);
	return true;
}

static void redact_action(const struct answer *a, Mu__TracedAction *action)
{
	size_t kept = 0;

	for (size_t i = 0; i < action->n_fact; i++)
		if (redact_fact(a, action->fact[i]))
			action->fact[kept++] = action->fact[i];
	action->n_fact = kept;
}

void answer_redact_trace(const struct answer *a, Mu__DecisionTrace *trace)
{
	for (size_t i = 0; i < trace->n_action; i++)
		redact_action(a, trace->action[i]);
}

/* ---- free GPUs ---- */

/* The jobs that the caller may not see become one holder without a name. */
static void hide_holders(struct answer *a, Mu__GpuType *type)
{
	Mu__GpuHolder others = MU__GPU_HOLDER__INIT;
	size_t kept = 0;

	for (size_t i = 0; i < type->n_holder; i++)
		if (answer_may_see(a, type->holder[i]->uid, type->holder[i]->account))
			type->holder[kept++] = type->holder[i];
		else
			others.gpus += type->holder[i]->gpus;
	others.has_gpus = true;
	if (kept < type->n_holder && !answer_hides(a, VIEW_PRIVATE_NODES))
		type->holder[kept++] = mu_arena_dup(a->arena, &others, sizeof others);
	type->n_holder = kept;
}

/* The offers stay, because sbatch --test-only tells anybody as much. So does the count of reserved GPUs, which sinfo shows. */
static void hide_gpu_type(struct answer *a, Mu__GpuType *type)
{
	hide_holders(a, type);
	if (answer_hides(a, VIEW_PRIVATE_NODES))
		type->has_total = type->has_free = type->has_reserved = type->has_out_of_service =
		    type->has_used = false;
}

void answer_redact_gpus(struct answer *a, Mu__GpusRow *row)
{
	for (size_t i = 0; i < row->n_type; i++)
		hide_gpu_type(a, row->type[i]);
}
