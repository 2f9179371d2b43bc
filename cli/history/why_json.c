/* cli/history/why_json.c: see why_json.h. */
#include "cli/history/why_json.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "cli/args/filter.h"
#include "cli/client/ask.h"
#include "cli/format/array.h"
#include "cli/format/dump.h"
#include "proto/base/credential.h"
#include "proto/base/map.h"
#include "proto/schema/event_type.h"
#include "proto/value/quota_use.h"
#include "proto/value/states.h"
#include "proto/value/why.h"
#include "proto/value/why_idle.h"

int why_fetch(struct cli *c, uint32_t job, Mu__Query *ask, const Mu__WhyRow **ret, struct mu_err *err)
{
	Mu__Query plain = MU__QUERY__INIT;
	void **rows;
	size_t count;

	ask = ask ? ask : &plain;
	ask->has_what = 1;
	ask->what = MU__WHAT__WHAT_WHY;
	cli_filter_job(c, ask, job);
	int rc = cli_query_all(c, ask, &mu__why_row__descriptor, &rows, &count, err);
	if (rc)
		return rc;
	if (count != 1 || !((Mu__WhyRow *)rows[0])->job)
		return mu_fail(err, MU_EPROTO, "The controller's reply has no explanation for the job");
	*ret = rows[0];
	return 0;
}

struct why_cause {
	uint32_t reason;
	int64_t usec;
};

static int longest_first(const void *a, const void *b)
{
	const struct why_cause *x = a, *y = b;

	if (x->usec != y->usec)
		return x->usec > y->usec ? -1 : 1;
	return (int)x->reason - (int)y->reason;
}

/* The wait divided by reason, longest first. RET has why->n_span places; returns how many are used. */
static size_t why_causes(const Mu__WhyRow *why, int64_t now_usec, struct why_cause *ret)
{
	size_t count = 0;

	for (size_t i = 0; i < why->n_span; i++) {
		const Mu__WaitSpan *s = why->span[i];
		size_t k = 0;

		while (k < count && ret[k].reason != s->reason)
			k++;
		if (k == count)
			ret[count++] = (struct why_cause){.reason = s->reason};
		ret[k].usec += (s->has_to_usec ? s->to_usec : now_usec) - s->from_usec;
	}
	if (count)
		qsort(ret, count, sizeof *ret, longest_first);
	return count;
}

void why_summary(const Mu__JobRow *job, const Mu__WaitRow *wait, struct mu_buf *out)
{
	if (wait->has_task) {
		mu_buf_printf(out, "Job %u_%u", job->array_job, wait->task);
	} else {
		mu_buf_str(out, job->n_array_run ? "The next task of job " : "Job ");
		cli_job_name(job, out);
	}
	mu_buf_str(out, " ");
	mu_why_summary(wait, &cli_zone, out);
}

static void print_suspension(const Mu__WhyRow *why, bool by_person, struct mu_buf *out)
{
	char until[32];

	if (by_person) {
		mu_buf_str(out, ", and goes on after scontrol resume ");
		cli_job_name(why->job, out);
		return;
	}
	if (!why->job->preempted_by) {
		mu_buf_str(out, " by the scheduler, and goes on when its CPUs are free again");
		return;
	}
	mu_buf_printf(out, " by preemption for job %u, and goes on when its CPUs are free again",
		      why->job->preempted_by);
	mu_date_print(why->resume_usec, &cli_zone, until);
	if (why->resume_usec)
		mu_buf_printf(out, "; that job may run until %s", until);
}

static void print_failed_dependency(const Mu__WaitItem *item, struct mu_buf *out)
{
	mu_buf_printf(out, " because its dependency %s can never be satisfied",
		      item->item ? item->item : "?");
	if (item->has_state)
		mu_buf_printf(out, ": job %u ended as %s", item->job, mu_job_state_long(item->state));
}

void why_stop(const Mu__WhyRow *why, struct mu_buf *out)
{
	const Mu__Moment *by = why->stopped_by;
	bool suspended = why->job->state == JOB_SUSPENDED;
	char when[32];

	if (!by || !by->event)
		return;
	bool by_person = mu_why_is_request(by) &&
			 by->event == (suspended ? MU__EVENT__KIND_JOB_SUSPEND : MU__EVENT__KIND_JOB_SIGNAL);

	mu_date_print(by->time_usec, &cli_zone, when);
	mu_buf_printf(out, "It was %s at %s", suspended ? "suspended" : "cancelled", when);
	if (by_person)
		mu_buf_printf(out, " by %s", by->user ? by->user : "another user");
	if (suspended)
		print_suspension(why, by_person, out);
	else if (!by_person && why->failed_dependency)
		print_failed_dependency(why->failed_dependency, out);
	else if (!by_person && why->job->reason)
		mu_buf_printf(out, " with the reason %s", mu_job_reason_word(why->job->reason));
	mu_buf_str(out, ".");
}

/* Every member is always there; what is unknown or does not apply is null. */
void why_put_text(struct mu_json *j, const char *name, const char *text)
{
	if (text)
		json_text(j, name, text);
	else
		json_null(j, name);
}

void why_put_number(struct mu_json *j, const char *name, bool known, int64_t value)
{
	if (known)
		json_number(j, name, value);
	else
		json_null(j, name);
}

static void put_time(struct mu_json *j, const char *name, int64_t usec)
{
	why_put_number(j, name, usec != 0, usec);
}

/* "OBSTACLE_BEGIN_TIME" becomes "begin_time". */
void why_put_enum(struct mu_json *j, const char *name, const ProtobufCEnumDescriptor *type, int number)
{
	const ProtobufCEnumValue *value = protobuf_c_enum_descriptor_get_value(type, number);
	char word[64];

	snprintf(word, sizeof word, "%s", value ? strchr(value->name, '_') + 1 : "other");
	for (char *p = word; *p; p++)
		*p = (char)tolower((unsigned char)*p);
	json_text(j, name, word);
}

static void put_factor(struct mu_json *j, const Mu__QueueOrder *order)
{
	if (order)
		why_put_enum(j, "factor", &mu__order_factor__descriptor, (int)order->factor);
	else
		json_null(j, "factor");
}

static void put_blocker(struct mu_json *j, const Mu__WaitJob *job)
{
	char number[16];

	snprintf(number, sizeof number, "%u", job->job);
	json_object(j, NULL);
	json_number(j, "job_id", job->job);
	json_text(j, "id", job->id ? job->id : number);
	why_put_text(j, "user", job->user);
	json_text(j, "state", mu_job_state_long(job->state));
	why_put_text(j, "nodes", job->node_list);
	json_number(j, "cpus", job->cpus);
	json_number(j, "priority", job->priority);
	put_time(j, "until_usec", job->until_usec);
	put_time(j, "expected_start_usec", job->plan_usec);
	json_object_end(j);
}

static void put_limit(struct mu_json *j, const Mu__WaitLimit *l)
{
	if (!l) {
		json_null(j, "limit");
		return;
	}
	json_object(j, "limit");
	json_text(j, "name", l->name);
	why_put_text(j, "tres", l->tres);
	json_text(j, "owner_kind", l->owner_kind);
	why_put_text(j, "owner", l->owner);
	why_put_text(j, "for", l->whose);
	json_number(j, "value", l->limit);
	why_put_number(j, "used", l->has_used, l->used);
	json_number(j, "requested", l->wanted);
	json_object_end(j);
}

static void put_obstacle(struct mu_json *j, const Mu__WaitRow *wait, const Mu__Obstacle *o)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf remedy = {0};

	mu_why_obstacle(wait, o, &cli_zone, &text);
	json_object(j, NULL);
	why_put_enum(j, "kind", &mu__obstacle_kind__descriptor, (int)o->kind);
	json_text(j, "reason", mu_job_reason_word(o->reason));
	json_bool(j, "never", o->never);
	json_text(j, "text", (char *)text.data);
	why_put_text(j, "remedy", mu_why_remedy(wait, o, &remedy) ? (const char *)remedy.data : NULL);
	json_bool(j, "remedy_is_certain", mu_why_has_certain_remedy(wait, o));
	why_put_text(j, "partition", o->partition);
	why_put_number(j, "component", o->has_component, o->component);
	why_put_text(j, "name", o->item ? o->item->item : o->name);
	why_put_text(j, "nodes", o->node_list);
	put_time(j, "from_usec", o->from_usec);
	put_time(j, "until_usec", o->until_usec);
	put_limit(j, o->limit);
	mu_quota_json(j, "quotas", o->quota, o->n_quota);
	json_array(j, "jobs");
	for (size_t i = 0; i < o->n_job; i++)
		put_blocker(j, o->job[i]);
	json_array_end(j);
	json_number(j, "job_count", o->job_count);
	put_factor(j, o->order);
	why_put_number(j, "depends_on", o->item && o->item->job, o->item ? o->item->job : 0);
	why_put_number(j, "root_job", o->root, o->root ? o->root->job : 0);
	json_object_end(j);
}

static void put_obstacles(struct mu_json *j, const Mu__WaitRow *wait)
{
	json_array(j, "obstacles");
	for (size_t i = 0; wait && i < wait->n_obstacle; i++)
		put_obstacle(j, wait, wait->obstacle[i]);
	json_array_end(j);
}

void why_put_event(struct mu_json *j, const char *name, const Mu__Moment *m)
{
	if (!m) {
		json_null(j, name);
		return;
	}
	json_object(j, name);
	json_unsigned(j, "pos", m->pos);
	json_number(j, "part", m->part);
	json_number(j, "time_usec", m->time_usec);
	why_put_text(j, "kind", m->event ? mu_event_type(m->event).name : NULL);
	why_put_number(j, "cycle", m->has_pass, (int64_t)m->pass);
	why_put_text(j, "user",
		     m->verifier && mu_credential_named(m->verifier) != MU_CREDENTIAL_CONTROLLER ? m->user
												 : NULL);
	json_object_end(j);
}

static const Mu__WaitRow *explanation_of(const Mu__WhyRow *why, const Mu__WaitSpan *s)
{
	return s->has_to_usec ? s->wait : why->wait;
}

/* Adds the IDs of the jobs behind REASON to IDS. */
static void collect_blockers(const Mu__WaitRow *wait, uint32_t reason, struct mu_map *ids)
{
	for (size_t i = 0; wait && i < wait->n_obstacle; i++) {
		Mu__Obstacle *o = wait->obstacle[i];

		if (!mu_why_same_wait(o->reason, reason))
			continue;
		for (size_t k = 0; k < o->n_job; k++)
			mu_map_put_u64(ids, o->job[k]->job, o);
		if (o->item && o->item->job)
			mu_map_put_u64(ids, o->item->job, o);
	}
}

static void put_cause(struct mu_json *j, const Mu__WhyRow *why, const struct why_cause *cause)
{
	struct mu_map ids = {0};
	uint64_t id = 0;

	for (size_t i = 0; i < why->n_span; i++)
		if (why->span[i]->reason == cause->reason)
			collect_blockers(explanation_of(why, why->span[i]), cause->reason, &ids);
	json_object(j, NULL);
	json_text(j, "reason", mu_job_reason_word(cause->reason));
	why_put_text(j, "meaning", mu_why_meaning(cause->reason));
	json_number(j, "usec", cause->usec);
	json_array(j, "blocking_jobs");
	for (void *found = mu_map_next_u64(&ids, 0, &id); found; found = mu_map_next_u64(&ids, id + 1, &id))
		json_unsigned(j, NULL, id);
	json_array_end(j);
	json_object_end(j);
	mu_map_clear(&ids);
}

static void put_wait(struct mu_json *j, const Mu__WhyRow *why, int64_t now_usec)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct why_cause *causes = mu_arena_alloc(&arena, (why->n_span + 1) * sizeof *causes);
	size_t count = why_causes(why, now_usec, causes);
	int64_t total = 0;

	json_array(j, "causes");
	for (size_t i = 0; i < count; i++) {
		put_cause(j, why, &causes[i]);
		total += causes[i].usec;
	}
	json_array_end(j);
	json_number(j, "waited_usec", total);
	json_array(j, "periods");
	for (size_t i = 0; i < why->n_span; i++) {
		const Mu__WaitSpan *s = why->span[i];

		json_object(j, NULL);
		json_number(j, "from_usec", s->from_usec);
		why_put_number(j, "to_usec", s->has_to_usec, s->to_usec);
		json_text(j, "reason", mu_job_reason_word(s->reason));
		why_put_text(j, "detail", s->detail);
		why_put_event(j, "event", s->by);
		put_obstacles(j, explanation_of(why, s));
		json_object_end(j);
	}
	json_array_end(j);
}

static void put_quota(struct mu_json *j, const Mu__WhyRow *why)
{
	const Mu__JobRow *job = why->job;
	const Mu__WaitRow *wait = why->wait;
	bool applies = wait ? wait->would_borrow || wait->within_quota_of : job->has_borrowing;

	if (applies)
		json_bool(j, "borrowing", wait ? wait->would_borrow : job->borrowing);
	else
		json_null(j, "borrowing");
	why_put_text(j, "reclaimed_for", job->reclaimed_for);
	if (wait)
		mu_quota_json(j, "quotas", wait->quota, wait->n_quota);
	else
		mu_quota_json(j, "quotas", job->quota, job->n_quota);
}

static void put_job(struct mu_json *j, const Mu__WhyRow *why)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf id = {0};
	const Mu__JobRow *job = why->job;

	cli_job_name(job, &id);
	json_object(j, "job");
	json_number(j, "job_id", job->id);
	json_text(j, "id", (char *)id.data);
	why_put_text(j, "name", job->spec ? job->spec->name : NULL);
	why_put_text(j, "user", job->user);
	why_put_text(j, "account", job->account);
	why_put_text(j, "partition", job->partition);
	json_text(j, "state", mu_job_state_long(job->state));
	json_text(j, "reason", mu_job_reason_word(job->reason));
	why_put_text(j, "end_detail", job->end_detail);
	put_time(j, "submit_usec", job->submit_usec);
	put_time(j, "start_usec", job->start_usec);
	why_put_text(j, "nodes", job->start_usec ? job->node_list : NULL);
	json_bool(j, "backfilled", job->backfilled);
	put_quota(j, why);
	json_object_end(j);
}

static void put_before(struct mu_json *j, const Mu__Before *b)
{
	json_object(j, "before");
	json_number(j, "job_id", b->other->id);
	why_put_enum(j, "rule", &mu__before_rule__descriptor, (int)b->rule);
	why_put_event(j, "started_by", b->start);
	why_put_number(j, "priority", b->mine, b->mine ? b->mine->priority : 0);
	why_put_number(j, "other_priority", b->theirs, b->theirs ? b->theirs->priority : 0);
	put_factor(j, b->order);
	put_obstacles(j, b->wait);
	json_object_end(j);
}

static void put_idle(struct mu_json *j, const Mu__WaitRow *wait)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	if (wait && wait->blocks) {
		mu_why_blocks(wait, &text);
		mu_buf_str(&text, wait->n_idle ? " " : "");
	}
	if (wait)
		mu_why_idle(wait, &text);
	why_put_text(j, "idle_text", (char *)text.data);
	json_array(j, "idle_nodes");
	for (size_t i = 0; wait && i < wait->n_idle; i++) {
		const Mu__IdleNodes *group = wait->idle[i];

		json_object(j, NULL);
		why_put_text(j, "partition", group->partition);
		why_put_enum(j, "cause", &mu__idle_cause__descriptor, (int)group->cause);
		json_number(j, "count", group->count);
		why_put_text(j, "nodes", group->node_list);
		json_object_end(j);
	}
	json_array_end(j);
}

/* Of the zone in which the sentences give their times. */
static long utc_offset_sec(int64_t usec)
{
	struct tm local;

	localtime_r(&(time_t){usec / 1000000}, &local);
	return local.tm_gmtoff;
}

void why_json(struct mu_json *j, const Mu__WhyRow *why, const char *service_text, int64_t now_usec)
{
	const Mu__WaitRow *wait = why->wait;
	int64_t start_usec = wait ? wait->start_usec : 0;
	MU_CLEANUP(mu_buf_free) struct mu_buf stop = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf summary = {0}, policy MU_CLEANUP(mu_buf_free) = {0};

	if (wait) {
		why_summary(why->job, wait, &summary);
		mu_why_responsive(wait->factors, &policy);
	}
	json_number(j, "v", 2);
	why_put_text(j, "summary", service_text ? service_text : (char *)summary.data);
	json_number(j, "utc_offset_sec", utc_offset_sec(now_usec));
	why_put_text(j, "policy", (char *)policy.data);
	put_job(j, why);
	json_bool(j, "never", wait && wait->never);
	put_obstacles(j, wait);
	why_put_text(j, "last_failure", wait ? wait->last_failure : NULL);
	put_time(j, "expected_start_usec", start_usec);
	why_put_text(j, "expected_nodes", start_usec ? wait->start_nodes : NULL);
	put_time(j, "likely_start_usec", wait && wait->forecast ? wait->forecast->likely_usec : 0);
	json_bool(j, "estimated", wait && mu_why_is_estimate(wait));
	json_bool(j, "incomplete", why->periods_left_out || why->help_cut);
	json_bool(j, "search_cut", wait && wait->search_cut);
	put_idle(j, wait);
	why_stop(why, &stop);
	why_put_text(j, "stopped", (char *)stop.data);
	put_wait(j, why, now_usec);
	why_put_event(j, "started_by", why->start);
	if (why->before)
		put_before(j, why->before);
	if (why->order) {
		json_object(j, "order");
		json_number(j, "first_job_id", why->order->first);
		put_factor(j, why->order);
		json_object_end(j);
	}
	if (!why->has_help_tried)
		return;
	size_t i = 0;

	json_array(j, "what_would_help");
	for (; i < why->n_help && (!why->help_any_sooner || why->help[i]->start_usec <= why->help_by_usec);
	     i++)
		cli_dump_json(j, NULL, &why->help[i]->base);
	json_array_end(j);
	json_array(j, "what_would_help_later");
	for (; i < why->n_help; i++)
		cli_dump_json(j, NULL, &why->help[i]->base);
	json_array_end(j);
}
