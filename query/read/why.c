/* query/read/why.c: why a job waits or waited: the spans of its wait out of the index of lives, each of the longer
 * ones explained by the State of its moment; why another one started first; what would have helped.
 *
 * A slim answer has the spans alone: neither what began them nor what they were for.
 *
 * The present is an excerpt (queue_excerpt.h). A past State has to be read whole, so periods that are over are explained
 * only if the query asks for all. Otherwise the division of the wait (wait_shares.h) stands for them.
 *
 * Past States belong to one reader at a time, so no two are held at once. */
#include "proto/base/compare.h"
#include "query/read/answer.h"

#include "proto/schema/message_new.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"
#include "proto/schema/why.pb-c.h"
#include "query/read/moment.h"
#include "query/read/phase_nodes.h"
#include "query/read/private.h"
#include "query/read/starts.h"
#include "query/read/why.h"
#include "query/read/quotas.h"
#include "query/read/queue_excerpt.h"
#include "query/read/wait_event.h"
#include "query/read/wait_story.h"
#include "query/store/past.h"
#include "proto/value/depend.h"
#include "sched/trace.h"
#include "sched/why.h"

enum { LIFE_MAX = 20000, SPANS_EXPLAINED = 6, RUN_ENDS_MAX = 32 };

struct why {
	struct answer *a;
	uint32_t id;
	Mu__WhyRow row;
	Mu__Moment **life;
	size_t count;
	bool waits;	/* at the answer's moment */
	uint32_t array; /* the row in which a task of an array waited with others; 0: none */
	uint64_t own_pos; /* where that task got its own row */
	bool has_present; /* the answer's moment is now, and its rows are in memory */
	struct queue_excerpt present;
	struct starts starts;
	int64_t steps_left;
};

static void why_done(struct why *w)
{
	queue_excerpt_done(&w->present);
	starts_close(&w->starts);
}

/* ---- the State of a moment ---- */

typedef int (*with_state)(struct why *w, const struct sch_state *st, void *arg);

static int at_present(struct why *w, with_state fn, void *arg)
{
	if (!w->present.state) {
		int code = queue_excerpt_load(&w->a->source.live, w->id, w->a->query->before, &w->present, w->a->err);

		if (code)
			return code;
		w->steps_left -= w->present.steps;
	}
	return fn(w, w->present.state, arg);
}

static int at_state(struct why *w, uint64_t pos, with_state fn, void *arg)
{
	struct view_past *past;

	if (w->has_present && pos == w->a->source.pos)
		return at_present(w, fn, arg);
	int code = view__past_get(w->a->source.v, pos, &past, w->a->err);

	if (code)
		return code;
	code = fn(w, past->state, arg);
	view__past_put(w->a->source.v, past);
	return code;
}

/* A past moment gets a simulation of its own, which ends at the job's start. */
static int explain(struct why *w, const struct sch_state *st, void *arg)
{
	struct sch_wait_question question = story_question(w->a, w->row.job, sch_pos(st) < w->own_pos);
	struct sch_forecast_options options = {.job = question.job, .task = question.task};
	struct sch_forecast *forecast = sch_forecast_new(st, &options, &(int64_t){SCH_FORECAST_STEPS});

	question.forecast = forecast;
	(void)sch_explain_wait(st, &question, &(int64_t){SCH_WHY_STEPS}, w->a->arena, arg);
	sch_forecast_free(forecast);
	return 0;
}

/* NULL if the job has changed since that was made, and its plan says more. */
static const struct sch_forecast *present_forecast(const struct why *w)
{
	const struct shared_forecast *shared = w->starts.of[FORECAST_EXPECTED];
	bool has_changed = w->starts.is_old && w->count && w->life[w->count - 1]->pos > shared->pos;

	if (has_changed && (w->row.job->plan_start_usec || !sch_forecast_start(shared->forecast, w->id, NULL).usec))
		return NULL;
	return shared->forecast;
}

static int explain_present(struct why *w, const struct sch_state *st, void *arg)
{
	struct sch_wait_question question = story_question(w->a, w->row.job, false);
	const Mu__Query *query = w->a->query;

	question.forecast = query->slim ? NULL : present_forecast(w);
	question.jobs_left_out = w->present.left_out;
	if (sch_explain_wait(st, &question, &w->steps_left, w->a->arena, &w->row.wait) || query->slim)
		return 0;
	w->row.wait->ahead_left_out = w->present.ahead_left_out;
	w->row.wait->has_ahead_left_out = w->present.ahead_left_out > 0;
	w->row.wait->has_task = query->has_task && w->row.job->n_array_run;
	w->row.wait->task = query->task;
	if (w->row.job->priority)
		w->row.wait->forecast = starts_describe(&w->starts, w->id, question.task, w->a->arena);
	if (query->all_periods && !w->a->rights.hidden)
		sch_trace_refusal(st, w->a->arena, w->row.wait);
	return answer_wait_stalls(w->a, st, w->row.wait);
}

/* ---- the job ---- */

static int need_job(struct answer *a, uint32_t id, Mu__JobRow **ret)
{
	int code = answer_find_job(a, id, ret);

	if (code)
		return code;
	if (!*ret || !answer_may_see(a, (*ret)->uid, (*ret)->account))
		return mu_fail(a->err, MU_EJOBID, "%s", mu_strerror(MU_EJOBID));
	if ((*ret)->imported)
		return mu_fail(a->err, MU_EINVAL, "Job %u was imported from Slurm, which does not record why jobs wait", id);
	return 0;
}

/* A job that has ended may have left the state. */
static int find_parent_state(struct answer *a, Mu__WaitItem *item)
{
	Mu__JobRow *parent = NULL;
	int code = item->job ? answer_find_job(a, item->job, &parent) : 0;

	item->has_state = parent && mu_job_state_ended(parent->state) && !parent->array_job &&
			  answer_may_see(a, parent->uid, parent->account);
	item->state = item->has_state ? parent->state : 0;
	return code;
}

static int complete_dependencies(struct answer *a, const Mu__WaitRow *wait)
{
	int code = 0;

	for (size_t i = 0; wait && i < wait->n_obstacle && code == 0; i++) {
		Mu__WaitItem *item = wait->obstacle[i]->item;

		if (item && item->never && !item->has_state)
			code = find_parent_state(a, item);
	}
	return code;
}

/* ---- spans ---- */

static int64_t span_length(const struct why *w, const Mu__WaitSpan *s)
{
	return (s->has_to_usec ? s->to_usec : w->a->source.now_usec) - s->from_usec;
}

/* Moments of waiting become spans; neighbours that say the same are one. */
static void make_spans(struct why *w)
{
	Mu__WaitSpan *last = NULL;

	w->row.span = mu_arena_alloc(w->a->arena, (w->count + 1) * sizeof *w->row.span);
	for (size_t i = 0; i < w->count; i++) {
		const Mu__Moment *m = w->life[i];
		bool waits = m->job && m->job->state == JOB_PENDING;
		if (last) {
			last->has_to_usec = 1;
			last->to_usec = m->time_usec;
		}
		if (!waits) {
			last = NULL;
			continue;
		}
		if (last && last->reason == m->job->reason &&
		    mu_same_text(last->detail, m->job->reason_detail)) {
			last->has_to_usec = 0;
			continue;
		}
		last = mu_message_new(&mu__wait_span__descriptor, w->a->arena);
		last->has_from_usec = last->has_reason = 1;
		last->from_usec = m->time_usec;
		last->reason = m->job->reason;
		last->detail = m->job->reason_detail;
		last->by = w->life[i];
		w->row.span[w->row.n_span++] = last;
	}
	w->waits = last != NULL;
	w->row.has_waited_usec = 1;
	for (size_t i = 0; i < w->row.n_span; i++)
		w->row.waited_usec += span_length(w, w->row.span[i]);
}

/* The moment at which the latest run began; NULL if there was none. */
static Mu__Moment *last_start(Mu__Moment **life, size_t count)
{
	Mu__Moment *start = NULL;

	for (size_t i = 0; i < count; i++)
		if (life[i]->job && life[i]->job->state == JOB_RUNNING &&
		    (!start || start->job->attempt != life[i]->job->attempt))
			start = life[i];
	return start;
}

static int causes(struct why *w)
{
	Mu__Moment *start = w->row.start = w->waits ? NULL : last_start(w->life, w->count);
	int code = start ? answer_cause(w->a, start, w->id, NULL, w->array != 0) : 0;

	for (size_t i = 0; i < w->row.n_span && code == 0; i++) {
		Mu__Moment *by = w->row.span[i]->by;
		code = answer_cause(w->a, by, w->array && by->pos < w->row.job->start_pos ? w->array : w->id,
				    NULL, by == w->life[0]);
	}
	return code;
}

/* The longest spans that are over, each by the State that the decision left. What lasts is explained by the
 * answer's own moment. */
static int explain_spans(struct why *w)
{
	int code = 0;

	for (int n = 0; n < SPANS_EXPLAINED && code == 0; n++) {
		Mu__WaitSpan *best = NULL;
		for (size_t i = 0; i < w->row.n_span; i++) {
			Mu__WaitSpan *s = w->row.span[i];
			if (!s->wait && s->reason && s->has_to_usec && s->to_usec > s->from_usec &&
			    (!best || span_length(w, s) > span_length(w, best)))
				best = s;
		}
		if (!best)
			break;
		if (!w->a->query->all_periods) {
			w->row.has_periods_left_out = w->row.periods_left_out = true;
			break;
		}
		code = at_state(w, best->by->pos, explain, &best->wait);
		if (code == MU_ENOENT || (code == 0 && !best->wait)) {
			/* The archive no longer goes back so far: the span stands without its explanation. */
			code = 0;
			break;
		}
	}
	return code;
}

/* ---- who held, suspended or cancelled it ---- */

static bool is_hold(uint32_t reason)
{
	return reason == REASON_JobHeldUser || reason == REASON_JobHeldAdmin;
}

/* MOMENT without the job's row, whose texts may name jobs that are private. */
static Mu__Moment *without_job(struct why *w, const Mu__Moment *moment)
{
	Mu__Moment *copy = mu_arena_dup(w->a->arena, moment, sizeof *moment);

	copy->job = NULL;
	return copy;
}

static void forget_author(Mu__Moment *moment)
{
	moment->user = moment->host = moment->verifier = NULL;
	moment->has_uid = 0;
}

/* After scontrol requeuehold, SPAN begins with a node's report. Sets *RET to the request, if there was one. */
static int find_requeue(struct why *w, const Mu__WaitSpan *span, const Mu__Moment **ret)
{
	size_t first = 0;

	while (w->life[first] != span->by)
		first++;
	size_t end = first;

	while (first && w->life[first - 1]->job && w->life[first - 1]->job->state == JOB_COMPLETING)
		first--;
	int code = first < end ? answer_cause(w->a, w->life[first], w->id, NULL, false) : 0;

	if (first < end && w->life[first]->event == MU__EVENT__KIND_JOB_REQUEUE)
		*ret = w->life[first];
	return code;
}

static int name_holders(struct why *w)
{
	int code = 0;

	for (size_t i = 0; i < w->row.n_span && code == 0; i++) {
		const Mu__WaitSpan *s = w->row.span[i];
		Mu__WaitRow *wait = s->has_to_usec ? s->wait : w->row.wait;
		const Mu__Moment *by = s->by;

		if (!wait || !is_hold(s->reason) || !by->event)
			continue;
		if (!s->detail || s->reason == REASON_JobHeldUser) /* Automatic holds are JobHeldAdmin with a detail. */
			code = find_requeue(w, s, &by);
		wait->held_by = without_job(w, by);
		if (by->event == MU__EVENT__KIND_NODE_UPDATE) /* The job had failed too often. */
			forget_author(wait->held_by);
	}
	return code;
}

static bool is_stopped(const Mu__JobRow *job)
{
	return job && (job->state == JOB_SUSPENDED || job->state == JOB_CANCELLED ||
		       (job->state == JOB_COMPLETING && job->end_state == JOB_CANCELLED));
}

static int find_resume_time(struct why *w)
{
	Mu__JobRow *other = NULL;
	int code = answer_find_job(w->a, w->row.job->preempted_by, &other);

	if (code == 0 && other && other->state == JOB_RUNNING && other->time_limit_sec > 0 &&
	    answer_may_see(w->a, other->uid, other->account)) {
		w->row.has_resume_usec = 1;
		w->row.resume_usec = other->start_usec + other->suspended_usec + other->time_limit_sec * 1000000;
	}
	return code;
}

/* The request that ended JOB may have been about another job, such as the one that it depended on. */
static void forget_bystander(const Mu__JobRow *job, Mu__Moment *by)
{
	if (!job->has_canceller || job->cancelled_by != by->uid)
		forget_author(by);
}

static int find_stop(struct why *w)
{
	bool suspended = w->row.job->state == JOB_SUSPENDED;
	size_t first = w->count;

	while (first && is_stopped(w->life[first - 1]->job) &&
	       suspended == (w->life[first - 1]->job->state == JOB_SUSPENDED))
		first--;
	if (first == w->count || !is_stopped(w->row.job))
		return 0;
	int code = answer_cause(w->a, w->life[first], w->id, NULL, false);

	w->row.stopped_by = without_job(w, w->life[first]);
	if (!suspended)
		forget_bystander(w->row.job, w->row.stopped_by);
	return code == 0 && suspended && w->row.job->preempted_by ? find_resume_time(w) : code;
}

/* With --kill-on-invalid-dep, the job is cancelled for the first item that can never be satisfied. */
static int find_failed_dependency(struct why *w)
{
	const Mu__JobRow *job = w->row.job;
	const char *failed = job->depend_state ? strchr(job->depend_state, 'x') : NULL;
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	struct mu_depends list;

	if (!failed || job->state != JOB_CANCELLED || job->has_canceller || !job->spec || !job->spec->dependency ||
	    mu_depends_parse(job->spec->dependency, w->a->arena, &list, NULL) || list.count != strlen(job->depend_state))
		return 0;
	const struct mu_depend *depend = &list.item[failed - job->depend_state];
	Mu__WaitItem *item = w->row.failed_dependency = mu_message_new(&mu__wait_item__descriptor, w->a->arena);

	mu_depend_print(depend, &text);
	item->item = mu_arena_strdup(w->a->arena, (const char *)text.data);
	item->has_job = true;
	item->job = depend->job;
	return find_parent_state(w->a, item);
}

/* ---- who ended its runs ---- */

static bool has_allocation(const Mu__Moment *moment)
{
	return moment->job && (moment->job->state == JOB_RUNNING || moment->job->state == JOB_SUSPENDED);
}

static int find_run_ends(struct why *w)
{
	size_t looked_at = 0;
	int code = 0;

	w->row.run_end = mu_arena_alloc(w->a->arena, RUN_ENDS_MAX * sizeof(void *));
	for (size_t i = w->count; i-- > 1 && looked_at < RUN_ENDS_MAX && code == 0;) {
		if (!has_allocation(w->life[i - 1]) || has_allocation(w->life[i]))
			continue;
		Mu__Moment *end = mu_arena_dup(w->a->arena, w->life[i], sizeof *end);
		Mu__JobRow run = MU__JOB_ROW__INIT;

		looked_at++;
		code = answer_cause(w->a, end, w->id, NULL, false);
		run.has_restarts = true;
		run.restarts = w->life[i - 1]->job->restarts;
		end->job = mu_arena_dup(w->a->arena, &run, sizeof run);
		if (end->event == MU__EVENT__KIND_NODE_UPDATE || end->event == MU__EVENT__KIND_JOB_REQUEUE)
			w->row.run_end[w->row.n_run_end++] = end;
	}
	return code;
}

/* ---- before ---- */

struct before {
	uint32_t other;
	Mu__Before *row;
	Mu__WaitRow *theirs;
};

static int both(struct why *w, const struct sch_state *st, void *arg)
{
	struct before *b = arg;

	(void)sch_explain_wait(st, &(struct sch_wait_question){.job = w->id}, &(int64_t){SCH_WHY_STEPS / 2}, w->a->arena, &b->row->wait);
	(void)sch_explain_wait(st, &(struct sch_wait_question){.job = b->other}, &(int64_t){0}, w->a->arena, &b->theirs);
	b->row->order = sch_explain_order(st, w->id, b->other, w->a->arena);
	(void)sch_explain_priority(st, w->id, 0, w->a->arena, &b->row->mine);
	(void)sch_explain_priority(st, b->other, 0, w->a->arena, &b->row->theirs);
	return 0;
}

static bool can_run(uint32_t reason)
{
	return reason == REASON_None || reason == REASON_Priority || reason == REASON_Resources;
}

/* Whether a limit binds the job in its first partition. */
static bool is_at_limit(const Mu__WaitRow *wait)
{
	for (size_t i = 0; i < wait->n_obstacle; i++)
		if (wait->obstacle[i]->limit && mu_same_text(wait->obstacle[i]->partition, wait->partition))
			return true;
	return false;
}

static uint32_t rule_of(const struct before *b)
{
	const Mu__WaitRow *mine = b->row->wait, *theirs = b->theirs;

	if (!mine)
		return MU__BEFORE_RULE__BEFORE_ABSENT;
	if (!can_run(mine->reason) || is_at_limit(mine))
		return MU__BEFORE_RULE__BEFORE_NOT_ELIGIBLE;
	if (theirs && theirs->precedence != mine->precedence)
		return theirs->precedence > mine->precedence ? MU__BEFORE_RULE__BEFORE_PRECEDENCE
							     : MU__BEFORE_RULE__BEFORE_GAP;
	if (!theirs || theirs->priority > mine->priority ||
	    (theirs->priority == mine->priority && theirs->job < mine->job))
		return MU__BEFORE_RULE__BEFORE_ORDER;
	return MU__BEFORE_RULE__BEFORE_GAP;
}

static int compare_pending(struct why *w, const struct sch_state *st, void *arg)
{
	uint32_t other = *(uint32_t *)arg;

	w->row.order = sch_explain_order(st, w->id, other, w->a->arena);
	if (w->row.order)
		return 0;
	if (other == w->id)
		return mu_fail(w->a->err, MU_EINVAL, "--before names job %u itself; give another job", other);
	return mu_fail(w->a->err, MU_EPENDING, "job %u has not started, and one of the two jobs is not eligible to start", other);
}

static int say_before(struct why *w, uint32_t other)
{
	struct before b = {.other = other};
	Mu__JobRow *job;
	Mu__Moment **life, *start;
	size_t count;
	int code = need_job(w->a, other, &job);

	if (code == 0)
		code = answer_life(w->a, other, NULL, 0, LIFE_MAX, &life, &count);
	if (code)
		return code;
	start = last_start(life, count);
	if (job->state == JOB_PENDING && (w->waits || !start))
		return at_state(w, w->a->source.pos, compare_pending, &other);
	if (!start)
		return mu_fail(w->a->err, MU_EPENDING, "job %u has not started", other);
	code = answer_cause(w->a, start, other, NULL, false);
	if (code)
		return code;
	b.row = w->row.before = mu_message_new(&mu__before__descriptor, w->a->arena);
	b.row->other = job;
	b.row->start = start;
	code = at_state(w, start->pos - 1, both, &b);
	b.row->has_rule = 1;
	b.row->rule = rule_of(&b);
	if (job->time_limit_sec > 0) {
		b.row->has_ends_usec = 1;
		b.row->ends_usec = start->time_usec + job->time_limit_sec * 1000000;
	}
	return code;
}

/* ---- help ---- */

/* The start that advice has to beat. INT64_MAX: time alone does not start the job; 0: unknown. */
static int64_t start_to_beat(const struct why *w)
{
	if (!w->row.wait)
		return 0;
	int64_t start_usec = w->row.wait->start_usec;

	return !start_usec && w->row.wait->simulated ? INT64_MAX : start_usec;
}

static int find_help(struct why *w, const struct sch_state *st, void *arg)
{
	struct sch_wait_question question = story_question(w->a, w->row.job, sch_pos(st) < w->own_pos);
	int64_t by = w->a->query->help_by_usec;

	w->steps_left = SCH_FORECAST_STEPS;
	int code = sch_explain_help(st, &question, by ? by : sch_now_usec(st), &w->steps_left, w->a->arena, &w->row);

	if (code == 0 && !by && start_to_beat(w))
		sch_explain_sooner(st, &question, start_to_beat(w), &w->steps_left, w->a->arena, &w->row);
	return code;
}

/* The State to decide over again: at the moment asked for, where that has passed; as it is, where the job waits; as it
 * was last, where it ended and never started; else as the first decision left it that let the job wait. */
static int help_pos(struct why *w, uint64_t *ret)
{
	int64_t by = w->a->query->help_by_usec;

	*ret = 0;
	if (by && by <= w->a->source.now_usec)
		return view_pos_at(w->a->source.v, by, ret, w->a->err);
	if (w->waits)
		*ret = w->a->source.pos;
	else if (!w->row.job->start_usec && w->row.job->end_pos > 1)
		*ret = w->row.job->end_pos - 1;
	for (size_t i = 0; i < w->row.n_span && !*ret; i++)
		if (w->row.span[i]->reason)
			*ret = w->row.span[i]->by->pos;
	return 0;
}

/* A task of an array waits in one row with the others until it starts: that row's life comes before its own.
 */
static int array_life(struct why *w)
{
	Mu__Moment **others, **all;
	size_t count = 0, n = 0;
	uint32_t array = w->row.job->array_job;

	if (!array || array == w->id || !w->count)
		return 0;
	int code = answer_life(w->a, array, NULL, 0, LIFE_MAX, &others, &count);
	if (code || !count)
		return code;
	all = mu_arena_alloc(w->a->arena, (count + w->count) * sizeof *all);
	while (n < count && others[n]->pos < w->life[0]->pos) {
		all[n] = others[n];
		n++;
	}
	memcpy(all + n, w->life, w->count * sizeof *all);
	w->own_pos = w->life[0]->pos;
	w->life = all;
	w->count += n;
	w->array = array;
	return 0;
}

static int say_help(struct why *w)
{
	uint64_t pos = 0;
	int code = help_pos(w, &pos);

	if (code == 0 && pos)
		code = at_state(w, pos, find_help, NULL);
	if ((code == 0 && !pos) || code == MU_ENOENT)
		return mu_fail(w->a->err, MU_ENOTPENDING, "job %u was not pending at that time", w->id);
	return code;
}

/* ---- the answer ---- */

static void past_put(struct answer *a)
{
	if (a->source.past)
		view__past_put(a->source.v, a->source.past);
	a->source.past = NULL;
}

static int describe_quota(struct why *w)
{
	MU_CLEANUP(quotas_close) struct quotas quotas = {0};
	int code = quotas_open(w->a, &quotas);

	if (code == 0)
		quotas_describe_job(&quotas, w->row.job);
	return code;
}

int answer_why(struct answer *a)
{
	MU_CLEANUP(why_done) struct why w = {.a = a, .steps_left = SCH_WHY_STEPS};
	uint8_t key[4] = {0};
	int code;

	if (a->query->n_job != 1)
		return mu_fail(a->err, MU_EINVAL, "exactly one job ID is required");
	w.id = a->query->job[0];
	/* While a batch is being stored, the rows in memory may be a moment away from the answer's position. */
	w.has_present = !a->source.past && !a->source.v->read_only && a->source.live.pos;
	mu__why_row__init(&w.row);
	code = need_job(a, w.id, &w.row.job);
	if (code == 0)
		code = answer_life(a, w.id, NULL, 0, LIFE_MAX, &w.life, &w.count);
	if (code == 0)
		code = array_life(&w);
	if (code == 0)
		make_spans(&w);
	if (code == 0 && w.row.job->state == JOB_RUNNING && !a->query->slim)
		code = describe_quota(&w);
	if (code == 0 && !a->query->slim)
		code = answer_phase_nodes(a, &w.row);
	past_put(a); /* what the answer's own moment tells is read */
	if (code == 0 && !a->query->slim)
		code = causes(&w);
	if (code == 0 && w.waits && !a->query->slim)
		code = starts_open(a, &w.starts);
	if (code == 0 && w.waits)
		code = at_state(&w, a->source.pos, explain_present, NULL);
	if (code == 0)
		code = complete_dependencies(a, w.row.wait);
	if (code == 0 && a->query->has_help_by_usec)
		code = say_help(&w);
	if (code == 0 && !a->query->slim)
		code = explain_spans(&w);
	if (code == 0 && !a->query->slim)
		code = name_holders(&w);
	if (code == 0 && !a->query->slim)
		code = find_stop(&w);
	if (code == 0 && !a->query->slim)
		code = find_failed_dependency(&w);
	if (code == 0 && !a->query->slim)
		code = find_run_ends(&w);
	if (code == 0 && a->query->before)
		code = say_before(&w, a->query->before);
	if (code == 0 && a->query->with_story)
		code = answer_wait_story(a, w.life, w.count, w.own_pos, &w.row);
	if (code)
		return code;
	return answer_add_message(a, &w.row.base, key, sizeof key);
}
