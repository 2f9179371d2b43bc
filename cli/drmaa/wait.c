/* cli/drmaa/wait.c: drmaa_wait and drmaa_synchronize.
 *
 * A controller answers a wait for one job when that job ends. There is no such request for any of several jobs, so
 * that wait blocks until the log grows, and then looks at the session's jobs. */
#include <errno.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "cli/client/ask.h"
#include "cli/client/door.h"
#include "cli/drmaa/errors.h"
#include "cli/drmaa/queue.h"

enum {
	PAUSE_FIRST_MSEC = 50,
	PAUSE_LAST_MSEC = 2000,
	PAUSE_PER_WORK =
	    10, /* a session with many jobs keeps a controller busy for a tenth of the time at most */
};

/* The times of one call, on the monotonic clock. */
struct timer {
	int64_t deadline_msec;
	int64_t outage_since_msec; /* 0: the last request was answered */
	int64_t round_msec;	   /* when the current round began */
	int64_t pause_msec;	   /* the least time from then to the next round */
};

static int timer_start(long timeout_sec, struct timer *ret, struct mu_err *err)
{
	int64_t now_msec = cli_mono_msec();
	int64_t sec = timeout_sec == DRMAA_TIMEOUT_WAIT_FOREVER ? INT32_MAX : MIN(timeout_sec, INT32_MAX);

	*ret = (struct timer){
	    .deadline_msec = now_msec + sec * 1000, .round_msec = now_msec, .pause_msec = PAUSE_FIRST_MSEC};
	if (sec < 0)
		return mu_fail(err, DRMAA_ERRNO_INVALID_ARGUMENT,
			       "Invalid timeout %ld; give seconds, or DRMAA_TIMEOUT_WAIT_FOREVER",
			       timeout_sec);
	return dr_session_check(err);
}

/* How long the next request may wait. */
static unsigned timer_slice_msec(const struct timer *timer)
{
	return (unsigned)MAX(MIN(timer->deadline_msec - cli_mono_msec(), DR_WAIT_MSEC_MAX), 0);
}

static void sleep_until(int64_t msec)
{
	struct timespec until = {msec / 1000, msec % 1000 * 1000000};

	while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &until, NULL) == EINTR)
		continue;
}

/* Ends a round that has brought no result, and whose requests gave CODE. Returns 0 when it is time for the next
 * round, or else the error of the call. Rounds that do not block follow each other ever more slowly. */
static int timer_next_round(struct timer *timer, int code, struct mu_err *err)
{
	int64_t now_msec = cli_mono_msec();
	bool is_outage = cli_controllers_are_away(code) || code == MU_EAUTH || code == MU_ESTALE;

	if (code && code != DRMAA_ERRNO_EXIT_TIMEOUT && !is_outage)
		return code;
	if (!is_outage)
		timer->outage_since_msec = 0;
	else if (!timer->outage_since_msec)
		timer->outage_since_msec = now_msec;
	else if (now_msec - timer->outage_since_msec > CLI_OUTAGE_MSEC)
		return code;
	if (now_msec >= timer->deadline_msec && is_outage) {
		mu_wrap(err, "The time to wait is over, and the job's state is unknown");
		return DRMAA_ERRNO_EXIT_TIMEOUT;
	}
	if (now_msec >= timer->deadline_msec)
		return mu_fail(err, DRMAA_ERRNO_EXIT_TIMEOUT,
			       "The time to wait is over, and the job has not ended");
	sleep_until(MIN(timer->round_msec + timer->pause_msec, timer->deadline_msec));
	timer->round_msec = cli_mono_msec();
	timer->pause_msec = MIN(2 * timer->pause_msec, PAUSE_LAST_MSEC);
	return 0;
}

/* Returns 0 also for a job that is reaped, and then leaves RET as it is. */
static int await_job(dr_id id, struct timer *timer, struct dr_result *ret, struct mu_err *err)
{
	timer->pause_msec = PAUSE_FIRST_MSEC;
	for (;;) {
		enum dr_stage stage = dr_session_stage(id, ret);
		struct cli *c = NULL;

		if (stage == DR_FINISHED || stage == DR_REAPED)
			return 0;
		int code = dr_connect(&c, err);

		if (!code)
			code = dr_disconnect(c, dr_job_await(c, id, timer_slice_msec(timer), ret, err));
		if (!code)
			return 0;
		code = timer_next_round(timer, code, err);
		if (code)
			return code;
	}
}

/* First waits up to WAIT_MSEC for an entry behind *POS, unless that is 0. Advances *POS. */
static int collect_session(uint64_t *pos, unsigned wait_msec, int64_t *ret_work_msec, struct mu_err *err)
{
	MU_CLEANUP(mu_map_clear) struct mu_map ids = {0};
	struct cli *c = NULL;
	int code = dr_connect(&c, err);

	if (code)
		return code;
	if (*pos && wait_msec)
		code = dr_log_await(c, *pos, wait_msec, err);
	int64_t start_msec = cli_mono_msec();

	dr_session_list(DR_UNFINISHED, &ids);
	if (!code)
		code = dr_jobs_collect(c, &ids, pos, err);
	*ret_work_msec = code ? 0 : cli_mono_msec() - start_msec;
	return dr_disconnect(c, code);
}

static int await_any(struct timer *timer, dr_id *ret_id, struct dr_result *ret_result, struct mu_err *err)
{
	enum dr_stage stage = dr_session_reap_any(ret_id, ret_result);
	uint64_t pos = 0;

	while (stage == DR_UNFINISHED) {
		int64_t work_msec = 0;
		int code = collect_session(&pos, timer_slice_msec(timer), &work_msec, err);

		stage = dr_session_reap_any(ret_id, ret_result);
		if (stage != DR_UNFINISHED)
			break;
		if (code)
			pos = 0;
		timer->pause_msec = MAX(timer->pause_msec, MIN(PAUSE_PER_WORK * work_msec, DR_WAIT_MSEC_MAX));
		code = timer_next_round(timer, code, err);
		if (code)
			return code;
	}
	if (stage == DR_FINISHED)
		return 0;
	if (dr_session_check(err))
		return err->code;
	return mu_fail(err, DRMAA_ERRNO_INVALID_JOB, "The session has no job left to wait for");
}

static int await_named(const char *job_id, struct timer *timer, dr_id *ret_id, struct dr_result *ret_result,
		       struct mu_err *err)
{
	int code = dr_id_parse(job_id, ret_id, err);

	if (!code)
		code = await_job(*ret_id, timer, ret_result, err);
	if (!code && !dr_session_reap(*ret_id))
		code = mu_fail(err, DRMAA_ERRNO_INVALID_JOB, "The end of job %s has been reported already",
			       job_id);
	return code;
}

int drmaa_wait(const char *job_id, char *ended_id, size_t ended_id_len, int *status, signed long timeout_sec,
	       drmaa_attr_values_t **usage, char *diagnosis, size_t diagnosis_len)
{
	struct mu_err err = {0};
	struct dr_result result = {0};
	struct timer timer;
	char text[DR_ID_BYTES];
	dr_id id = 0;

	if (!job_id)
		return dr_report_null("job ID", diagnosis, diagnosis_len);
	int code = timer_start(timeout_sec, &timer, &err);

	if (!code && strcmp(job_id, DRMAA_JOB_IDS_SESSION_ANY) == 0)
		code = await_any(&timer, &id, &result, &err);
	else if (!code)
		code = await_named(job_id, &timer, &id, &result, &err);
	if (code)
		return dr_report(code, &err, diagnosis, diagnosis_len);
	dr_copy_text(ended_id, ended_id_len, dr_id_text(id, text));
	if (status)
		*status = result.status;
	if (usage)
		*usage = dr_result_usage(&result);
	return 0;
}

static int read_ids(const char *const *job_ids, struct mu_map *ids, struct mu_err *err)
{
	for (; *job_ids; job_ids++) {
		dr_id id = 0;

		if (strcmp(*job_ids, DRMAA_JOB_IDS_SESSION_ALL) == 0) {
			/* In this order, a job that finishes meanwhile is not missed. */
			dr_session_list(DR_UNFINISHED, ids);
			dr_session_list(DR_FINISHED, ids);
		} else if (dr_id_parse(*job_ids, &id, err)) {
			return err->code;
		} else {
			dr_set_add(ids, id);
		}
	}
	return 0;
}

/* Fetches the results that exist already in two requests, instead of in two for each job. A failure only costs that
 * saving. */
static void collect_ended(const struct mu_map *ids)
{
	MU_CLEANUP(mu_map_clear) struct mu_map unfinished = {0};
	struct mu_err ignored = {0};
	struct dr_result result;
	struct cli *c = NULL;
	uint64_t pos = 0;

	for (dr_id id = dr_set_next(ids, 0); id; id = dr_set_next(ids, id))
		if (dr_session_stage(id, &result) == DR_UNFINISHED)
			dr_set_add(&unfinished, id);
	if (unfinished.count > 1 && !dr_connect(&c, &ignored))
		(void)dr_disconnect(c, dr_jobs_collect(c, &unfinished, &pos, &ignored));
}

int drmaa_synchronize(const char *job_ids[], signed long timeout_sec, int dispose, char *diagnosis,
		      size_t diagnosis_len)
{
	MU_CLEANUP(mu_map_clear) struct mu_map ids = {0};
	struct mu_err err = {0};
	struct dr_result result;
	struct timer timer;

	if (!job_ids)
		return dr_report_null("list of job IDs", diagnosis, diagnosis_len);
	int code = timer_start(timeout_sec, &timer, &err);

	if (!code)
		code = read_ids(job_ids, &ids, &err);
	if (!code)
		collect_ended(&ids);
	for (dr_id id = 0; !code && (id = dr_set_next(&ids, id));)
		code = await_job(id, &timer, &result, &err);
	for (dr_id id = 0; !code && dispose && (id = dr_set_next(&ids, id));)
		(void)dr_session_reap(id);
	return dr_report(code, &err, diagnosis, diagnosis_len);
}
