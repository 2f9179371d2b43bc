/* query/read/starts.c: see starts.h. */
#include "query/read/starts.h"

#include "proto/base/min_max.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"
#include "query/read/queue_excerpt.h"
#include "query/store/hist.h"
#include "query/store/prefixes.h"
#include "sched/why.h"

enum {
	RECORDS_MAX = 4000,
	STEPS_PER_RECORD = 50,
	END_KEY_BYTES = 17,
	SECOND_USEC = 1000000,
	DAY_SEC = 86400,
	DAYS_MAX = 3660
};

/* Loading counts twice: the state has to be freed too, and its first cycle finds no caches. Even the largest site keeps
 * some steps for the scheduler. */
enum { LOAD_FACTOR = 2, SIMULATION_STEPS_MIN = SCH_FORECAST_STEPS / 6 };

struct request {
	struct forecast_request base; /* first */
	struct answer *a;
	struct queue_excerpt *queue; /* has a state if an earlier request has left that as it was */
	enum forecast_kind kind;
};

/* A run that was cut short by another job or by a fault says little about its job. */
static void learn_from(struct mu_view row, struct sch_run_times *times)
{
	struct pick_job job;

	pick_job(row, &job);
	bool is_whole =
	    mu_job_state_ended(job.state) && job.state != JOB_PREEMPTED && job.state != JOB_NODE_FAIL;
	int64_t run_usec =
	    job.end_usec - job.start_usec - (int64_t)pick_number(row, PB_JobRow_suspended_usec);

	if (is_whole && job.start_usec && run_usec > 0)
		sch_run_times_add(times,
				  &(struct sch_past_run){job.user, job.account, run_usec / SECOND_USEC + 1,
							 (int64_t)pick_number(row, PB_JobRow_time_limit_sec),
							 (uint32_t)pick_number(row, PB_JobRow_cpus_total)});
}

static int read_run_times(struct answer *a, uint32_t days, struct sch_run_times *times, int64_t *steps)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf record = {0};
	int64_t from_usec = a->source.now_usec - (int64_t)MU_MIN(days, DAYS_MAX) * DAY_SEC * SECOND_USEC;
	uint8_t last[9] = {VIEW_END_INDEX};

	mu_put_be64(last + 1, (uint64_t)a->source.now_usec + 1);
	view__scan_back(a->source.v, VIEW_INDEX, (struct mu_view){last, sizeof last}, &scan);
	for (size_t count = 0; count < RECORDS_MAX && view__scan_valid(&scan);
	     count++, view__scan_prev(&scan)) {
		struct mu_view key = view__scan_key(&scan);

		if (key.len != END_KEY_BYTES || key.data[0] != VIEW_END_INDEX ||
		    (int64_t)mu_get_be64(key.data + 1) < from_usec)
			break;
		mu_buf_reset(&record);
		int code = view__get(a->source.v, NULL, VIEW_HIST, key.data + sizeof last,
				     key.len - sizeof last, &record, a->err);

		if (code && code != MU_ENOENT)
			return code;
		if (record.len > VIEW_HIST_HEAD)
			learn_from(view__record_job((struct mu_view){record.data, record.len}), times);
		*steps += STEPS_PER_RECORD;
	}
	return view__scan_end(&scan, "reading history", a->err);
}

static int load_queue(const struct request *request)
{
	struct source *source = &request->a->source;

	if (request->queue->state)
		return 0;
	if (request->base.is_past)
		return view_state_at(source->v, request->base.pos, &request->queue->state, request->a->err);
	return queue_excerpt_load_for_forecast(&source->live, NULL, request->queue, request->a->err);
}

static int simulate(const struct forecast_request *base, struct sch_forecast **ret, int64_t *ret_steps)
{
	const struct request *request = (const struct request *)base;
	struct queue_excerpt *queue = request->queue;
	struct sch_run_times *times = base->days ? sch_run_times_new() : NULL;
	int64_t history_steps = 0;
	int code = load_queue(request);

	if (code == 0 && times)
		code = read_run_times(request->a, base->days, times, &history_steps);
	if (code) {
		sch_run_times_free(times);
		return code;
	}
	struct sch_forecast_options options = {
	    times, request->kind == FORECAST_EARLY ? SCH_EARLY_PERCENTILE : SCH_LIKELY_PERCENTILE,
	    .lacks_jobs = queue->left_out > 0, .job = base->job};
	int64_t allowed = MU_MAX(SCH_FORECAST_STEPS - LOAD_FACTOR * queue->steps, SIMULATION_STEPS_MIN);
	int64_t steps_left = allowed;

	/* So short a simulation is not worth loading the state again for the expected starts. */
	if (times && allowed < queue->steps) {
		*ret = sch_forecast_extrapolate(queue->state, &options);
		steps_left = 0;
	} else {
		*ret = sch_forecast_run(queue->state, &options, &steps_left);
		queue_excerpt_done(queue);
	}
	*ret_steps = LOAD_FACTOR * queue->steps + history_steps + allowed - steps_left;
	sch_run_times_free(times);
	return 0;
}

int starts_open(struct answer *a, struct starts *ret)
{
	MU_CLEANUP(queue_excerpt_done) struct queue_excerpt queue = {0};
	const Mu__Query *query = a->query;
	const bool is_wanted[FORECAST_KINDS] = {true, query->likely_days,
						query->likely_days && query->with_early_start};
	bool is_past = a->source.v->read_only || a->source.has_past_rows || !a->source.live.rows.root;
	uint32_t only_job = is_past && query->n_job == 1 && !query->has_task ? query->job[0] : 0;
	/* Monitors poll these, whereas a person who asks about some jobs may just have changed them. */
	bool lists_all =
	    query->what == MU__WHAT__WHAT_JOBS && !query->n_job && !query->n_user && !query->n_uid;
	int code = 0;

	/* The expected starts come last, because their simulation always uses up the state. */
	for (enum forecast_kind kind = FORECAST_KINDS; kind-- > 0 && code == 0;) {
		struct request request = {.base = {.pos = is_past ? a->source.pos : a->source.live.pos,
						   .is_past = is_past,
						   .accepts_recent = lists_all,
						   .simulate = simulate},
					  .a = a,
					  .queue = &queue,
					  .kind = kind};

		if (kind != FORECAST_EXPECTED) {
			request.base.days = query->likely_days;
			request.base.job = only_job;
			request.base.accepts_recent = lists_all || query->what == MU__WHAT__WHAT_WHY;
		}
		if (is_wanted[kind] && !ret->of[kind])
			code = forecast_get(&a->source.v->forecasts[is_past ? FORECAST_KINDS + kind : kind],
					    &request.base, &ret->of[kind]);
	}
	ret->is_old = code == 0 && !is_past && ret->of[FORECAST_EXPECTED]->pos < a->source.live.pos;
	return code;
}

void starts_close(struct starts *starts)
{
	for (int kind = 0; kind < FORECAST_KINDS; kind++)
		forecast_release(starts->of[kind]);
	*starts = (struct starts){0};
}

Mu__StartForecast *starts_describe(const struct starts *starts, uint32_t id, const uint32_t *task,
				   struct mu_arena *arena)
{
	struct sch_expected_start start[FORECAST_KINDS] = {0};
	Mu__StartForecast row = MU__START_FORECAST__INIT;

	for (int kind = 0; kind < FORECAST_KINDS && starts->of[kind]; kind++) {
		start[kind] = sch_forecast_start(starts->of[kind]->forecast, id, task);
		/* Shorter runs can change the order, but a spread that is out of order would only confuse. */
		if (kind && start[kind - 1].usec)
			start[kind].usec = MU_MIN(start[kind].usec, start[kind - 1].usec);
	}
	row.has_rough = row.rough = start[FORECAST_EXPECTED].is_rough || starts->is_old;
	row.likely_usec = start[FORECAST_LIKELY].usec;
	row.has_likely_usec = row.likely_usec != 0;
	row.early_usec = start[FORECAST_EARLY].usec;
	row.has_early_usec = row.early_usec != 0;
	row.basis = (char *)start[FORECAST_LIKELY].basis;
	return mu_arena_dup(arena, &row, sizeof row);
}

static bool is_plan_field(uint32_t number)
{
	return number == PB_JobRow_plan_start_usec || number == PB_JobRow_plan_nodes ||
	       number == PB_JobRow_plan_tasks || number == PB_JobRow_plan_gpus ||
	       number == PB_JobRow_plan_gpu_set || number == PB_JobRow_plan_detail;
}

void starts_rewrite_row(const struct starts *starts, uint32_t id, bool with_tasks, struct mu_buf *row)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct mu_view rest = {row->data, row->len};
	Mu__JobRow added = MU__JOB_ROW__INIT;

	const struct sch_forecast *forecast = starts->of[FORECAST_EXPECTED]->forecast;
	/* A job that is newer than the forecast, or may have been released since, keeps its plan as a rough start. */
	bool keeps_plan = starts->is_old && !sch_forecast_start(forecast, id, NULL).usec;

	if (!keeps_plan && sch_forecast_fill_plan(forecast, id, with_tasks, &arena, &added)) {
		row->len = 0;
		for (struct pick field; pick_next(&rest, &field);) {
			size_t len = is_plan_field(field.number) ? 0 : (size_t)(field.end - field.begin);

			memmove(row->data + row->len, field.begin, len);
			row->len += len;
		}
	}
	added.forecast = starts_describe(starts, id, NULL, &arena);
	mu_pb_pack(&added.base, row);
}

int query_test_only(struct view *v, const struct live *preview, const Mu__Event *event,
		    struct mu_arena *arena, Mu__Reply *ret, struct mu_err *err)
{
	MU_CLEANUP(queue_excerpt_done) struct queue_excerpt queue = {0};
	MU_CLEANUP(source_close) struct source source = {0};
	int code = source_open_preview(v, preview, &source, err);

	if (code == 0)
		code = queue_excerpt_load_for_forecast(&source.live, event->submitted->spec->dependency,
						       &queue, err);
	return code ? code : sch_forecast_submission(queue.state, event, queue.left_out > 0, arena, ret, err);
}
