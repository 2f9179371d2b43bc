/* cli/drmaa/queue.c: see queue.h. */
#include "cli/drmaa/queue.h"

#include "cli/client/ask.h"
#include "cli/client/query_fields.h"
#include "cli/format/array.h"
#include "proto/schema/pb.h"
#include "proto/schema/reply.h"
#include "proto/value/states.h"

/* With less time than that, cli_ask_within leaves a controller for the next before a wait is over. */
enum { LONG_POLL_TIMEOUT_MSEC = DR_WAIT_MSEC_MAX + 5000, WAIT_UNTIL_ENDED = 1 };

/* Calls TAKE for each row of QUERY about the jobs and arrays in the set JOBS. */
static int read_rows(struct cli *c, Mu__Query *query, const struct mu_map *jobs,
		     const ProtobufCMessageDescriptor *type, void (*take)(void *arg, const void *row),
		     void *arg, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__Request request = MU__REQUEST__INIT;
	Mu__Reply *reply = NULL;
	uint64_t first_pos = 0;

	if (!jobs->count) /* That would be a query for all. */
		return 0;
	query->has_what = query->has_slim = query->slim = 1;
	query->job = mu_arena_alloc(&c->arena, jobs->count * sizeof *query->job);
	for (dr_id id = dr_set_next(jobs, 0); id; id = dr_set_next(jobs, id))
		if (!query->n_job || query->job[query->n_job - 1] != dr_id_job(id))
			query->job[query->n_job++] = dr_id_job(id);
	request.ask_case = MU__REQUEST__ASK_QUERY;
	request.query = query;
	do {
		int code = cli_ask_done(c, &request, &reply, err);

		if (code)
			return code == MU_EJOBID ? 0 : code;
		if (reply->answer_case != MU__REPLY__ANSWER_ROWS)
			return mu_fail(err, MU_EPROTO, "The controller's reply has no query result");
		if (reply->rows->age_usec) /* A job that it does not know may still exist. */
			return mu_fail(err, MU_ENOTREADY, "The controllers have no leader");
		first_pos = first_pos ? first_pos : reply->rows->pos;
		for (size_t i = 0; i < reply->rows->n_row; i++) {
			const ProtobufCBinaryData *bytes = &reply->rows->row[i];
			const void *row = mu_pb_unpack(type, bytes->data, bytes->len, &arena);

			if (!row)
				return mu_fail(err, MU_EPROTO, "Malformed row in the controller's reply");
			take(arg, row);
			mu_arena_reset(&arena);
		}
		query->has_after_key = 1;
		query->after_key = reply->rows->next_key;
	} while (query->after_key.len);
	c->pos = first_pos;
	return 0;
}

/* ---- the queue ---- */

struct search {
	const struct mu_map *ids;
	void (*found)(void *arg, const Mu__JobRow *row);
	void *arg;
};

static void match_task(void *arg, const Mu__JobRow *row)
{
	const struct search *search = arg;

	if (mu_map_get_u64(search->ids, dr_id_of_row(row)))
		search->found(search->arg, row);
}

static void match_row(void *arg, const void *row)
{
	cli_job_each(row, match_task, arg);
}

int dr_queue_each(struct cli *c, const struct mu_map *ids, void (*found)(void *arg, const Mu__JobRow *row),
		  void *arg, struct mu_err *err)
{
	Mu__Query query = MU__QUERY__INIT;

	query.what = MU__WHAT__WHAT_JOBS;
	cli_job_fields_add(&query, "priority held_by_admin stopped", &c->arena);
	return read_rows(c, &query, ids, &mu__job_row__descriptor, match_row,
			 &(struct search){ids, found, arg}, err);
}

/* ---- the accounting records ---- */

struct record {
	int state; /* DRMAA_PS_ */
	struct dr_result result;
};

struct records {
	struct mu_arena arena;
	struct mu_map by_id; /* to struct record */
	struct dr_result current;
};

static void records_done(struct records *records)
{
	mu_map_clear(&records->by_id);
	mu_arena_free(&records->arena);
}

static bool has_ended(int state)
{
	return state == DRMAA_PS_DONE || state == DRMAA_PS_FAILED;
}

/* The runs of a job come in order, so the last row counts. */
static void keep_task(void *arg, const Mu__JobRow *row)
{
	struct records *records = arg;
	struct record record = {dr_state_of_row(row), records->current};

	if (row->state == JOB_REQUEUED)
		record.state = DRMAA_PS_QUEUED_ACTIVE;
	mu_map_put_u64(&records->by_id, dr_id_of_row(row),
		       mu_arena_dup(&records->arena, &record, sizeof record));
}

static void keep_record(void *arg, const void *row)
{
	struct records *records = arg;
	const Mu__HistRow *record = row;

	if (!record->job)
		return;
	records->current = dr_result_of_record(record);
	cli_job_each(record->job, keep_task, records);
}

static int read_records(struct cli *c, const struct mu_map *jobs, struct records *records, struct mu_err *err)
{
	Mu__Query query = MU__QUERY__INIT;

	query.what = MU__WHAT__WHAT_ACCT;
	int code = read_rows(c, &query, jobs, &mu__hist_row__descriptor, keep_record, records, err);

	for (dr_id id = 0; !code && (id = dr_set_next(&records->by_id, id));) {
		const struct record *record = mu_map_get_u64(&records->by_id, id);

		if (has_ended(record->state))
			dr_session_finish(id, &record->result);
	}
	return code;
}

/* JOB is the number that the record is asked by: a task's own, or else that of its whole array. */
static int read_record(struct cli *c, dr_id id, uint32_t job, struct record *ret, struct mu_err *err)
{
	MU_CLEANUP(records_done) struct records records = {0};
	MU_CLEANUP(mu_map_clear) struct mu_map jobs = {0};
	char text[DR_ID_BYTES];

	dr_set_add(&jobs, dr_id_of_job(job));
	int code = read_records(c, &jobs, &records, err);
	const struct record *record = mu_map_get_u64(&records.by_id, id);

	if (code)
		return code;
	if (!record)
		return mu_fail(err, DRMAA_ERRNO_INVALID_JOB, "The cluster has no job %s%s",
			       dr_id_text(id, text),
			       records.by_id.count ? "; name one task of an array, as in 12_3" : "");
	*ret = *record;
	return 0;
}

/* ---- one job ---- */

static int ask_and_wait(struct cli *c, Mu__Request *request, unsigned wait_msec, Mu__Reply **ret,
			struct mu_err *err)
{
	int code = wait_msec ? cli_ask_within(c, request, LONG_POLL_TIMEOUT_MSEC, ret, err)
			     : cli_ask(c, request, ret, err);

	return code ? code : mu_reply_error(*ret, err);
}

/* The job's row when it has ended, or after WAIT_MSEC. NULL if it is not in the queue. MU_EPERM for another user's job.
 * Unlike a query, this costs the same for a task of any array. */
static int await_row(struct cli *c, dr_id id, unsigned wait_msec, const Mu__JobRow **ret, struct mu_err *err)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__WaitAsk ask = MU__WAIT_ASK__INIT;
	Mu__Reply *reply = NULL;

	ask.has_job = ask.has_wait_msec = ask.has_until = 1;
	ask.job = dr_id_job(id);
	ask.has_task = dr_id_has_task(id);
	ask.task = ask.has_task ? dr_id_task(id) : 0;
	ask.wait_msec = wait_msec;
	ask.until = WAIT_UNTIL_ENDED;
	request.ask_case = MU__REQUEST__ASK_WAIT;
	request.wait = &ask;
	int code = ask_and_wait(c, &request, wait_msec, &reply, err);

	if (code && code != MU_EJOBID)
		return code;
	*ret = NULL;
	if (!code && reply->answer_case == MU__REPLY__ANSWER_JOB_ROW &&
	    (reply->job_row->array_job != 0) == ask.has_task)
		*ret = reply->job_row;
	return 0;
}

int dr_job_state(struct cli *c, dr_id id, int *ret_state, struct mu_err *err)
{
	const Mu__JobRow *row = NULL;
	struct record record = {0};
	int code = await_row(c, id, 0, &row, err);

	if (row)
		record.state = dr_state_of_row(row);
	else if (!code || code == MU_EPERM)
		code = read_record(c, id, dr_id_job(id), &record, err);
	if (!code)
		*ret_state = record.state;
	return code;
}

int dr_job_await(struct cli *c, dr_id id, unsigned wait_msec, struct dr_result *ret, struct mu_err *err)
{
	const Mu__JobRow *row = NULL;
	struct record record = {0};
	int code = await_row(c, id, wait_msec, &row, err);

	if (code)
		return code;
	if (row && !mu_job_state_ended(row->state))
		return DRMAA_ERRNO_EXIT_TIMEOUT;
	code = read_record(c, id, row ? row->id : dr_id_job(id), &record, err);
	if (code == DRMAA_ERRNO_INVALID_JOB && dr_session_stage(id, ret) == DR_UNFINISHED) {
		*ret = (struct dr_result){0};
		dr_session_finish(id, ret);
		return 0;
	}
	if (code)
		return code;
	*ret = record.result;
	return has_ended(record.state) ? 0 : DRMAA_ERRNO_EXIT_TIMEOUT;
}

/* ---- many jobs ---- */

struct survey {
	struct mu_map queued; /* a set */
	struct mu_map ended;  /* a set: the numbers by which to ask for records */
};

static void survey_done(struct survey *survey)
{
	mu_map_clear(&survey->queued);
	mu_map_clear(&survey->ended);
}

static void note_row(void *arg, const Mu__JobRow *row)
{
	struct survey *survey = arg;

	dr_set_add(&survey->queued, dr_id_of_row(row));
	if (mu_job_state_ended(row->state))
		dr_set_add(&survey->ended, dr_id_of_job(row->id));
}

int dr_jobs_collect(struct cli *c, const struct mu_map *ids, uint64_t *ret_pos, struct mu_err *err)
{
	MU_CLEANUP(survey_done) struct survey survey = {0};
	MU_CLEANUP(records_done) struct records records = {0};
	int code = dr_queue_each(c, ids, note_row, &survey, err);

	if (code)
		return code;
	*ret_pos = c->pos;
	for (dr_id id = dr_set_next(ids, 0); id; id = dr_set_next(ids, id))
		if (!mu_map_get_u64(&survey.queued, id))
			dr_set_add(&survey.ended, dr_id_of_job(dr_id_job(id)));
	code = read_records(c, &survey.ended, &records, err);
	for (dr_id id = dr_set_next(ids, 0); id && !code; id = dr_set_next(ids, id))
		if (!mu_map_get_u64(&survey.queued, id) && !mu_map_get_u64(&records.by_id, id))
			dr_session_finish(id, &(struct dr_result){0});
	return code;
}

int dr_log_await(struct cli *c, uint64_t pos, unsigned wait_msec, struct mu_err *err)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__LogAsk ask = MU__LOG_ASK__INIT;
	Mu__Reply *reply = NULL;

	ask.has_from = ask.has_wait_msec = ask.has_wait_only = ask.wait_only = 1;
	ask.from = pos + 1;
	ask.wait_msec = wait_msec;
	request.ask_case = MU__REQUEST__ASK_LOG;
	request.log = &ask;
	return ask_and_wait(c, &request, wait_msec, &reply, err);
}
