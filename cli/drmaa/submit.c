/* cli/drmaa/submit.c: drmaa_run_job and drmaa_run_bulk_jobs. A bulk job is a job array. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>

#include "cli/client/ask.h"
#include "cli/client/door.h"
#include "cli/drmaa/errors.h"
#include "cli/drmaa/job.h"
#include "cli/drmaa/session.h"
#include "cli/drmaa/template.h"
#include "proto/schema/reply.h"

enum { JOB_ID_BYTES = sizeof "4294967295" };

static int add_token(struct cli *c, Mu__SubmitAsk *ask, struct mu_err *err)
{
	uint64_t bits[2];

	if (ask->token)
		return 0;
	if (getrandom(bits, sizeof bits, 0) != sizeof bits)
		return mu_fail(err, DRMAA_ERRNO_INTERNAL_ERROR, "Cannot generate a submission key: %s",
			       strerror(errno));
	ask->token = mu_arena_printf(&c->arena, "drmaa-%016" PRIx64 "%016" PRIx64, bits[0], bits[1]);
	return 0;
}

static bool may_be_accepted(int code)
{
	return code == MU_ETIMEOUT || code == MU_EUNKNOWN || code == MU_EUNFINISHED;
}

/* Whether the request failed before a controller looked for its token. */
static bool is_unanswered(int code)
{
	return cli_controllers_are_away(code) || may_be_accepted(code) || code == MU_ENOQUORUM ||
	       code == MU_EAUTH || code == MU_EDISKFULL || code == MU_ESTALE || code == MU_EPROTO;
}

/* Puts the messages of the commands' code, or of a submit filter, before the text of ERR. */
static void add_messages(struct cli *c, struct mu_err *err)
{
	struct mu_buf *messages = &c->result->messages;

	if (messages->len) {
		for (size_t i = 0; i < messages->len; i++)
			if (messages->data[i] == '\n')
				messages->data[i] = ' ';
		mu_wrap(err, "%.*s", (int)messages->len - 1, (const char *)messages->data);
	}
}

/* For a submission that has certainly created no job. */
static int report_refusal(struct cli *c, int code, struct mu_err *err)
{
	add_messages(c, err);
	if (code == MU_EBUSY || code == MU_EMAXJOBS || code == MU_EDISKFULL)
		return DRMAA_ERRNO_TRY_LATER;
	return is_unanswered(code) || code == MU_EPERM ? code : DRMAA_ERRNO_DENIED_BY_DRM;
}

/* Callers repeat a submission that has failed, which could create a second job. So while the outcome is unknown, this
 * repeats it with the same token. If it has to give up, the code is one on which Galaxy does not try again. */
static int send_job(struct cli *c, Mu__SubmitAsk *ask, uint32_t *ret_job, struct mu_err *err)
{
	int64_t give_up_msec = cli_mono_msec() + CLI_OUTAGE_MSEC;
	Mu__Request request = MU__REQUEST__INIT;
	bool is_unknown = false;

	request.ask_case = MU__REQUEST__ASK_SUBMIT;
	request.submit = ask;
	for (;;) {
		Mu__Reply *reply = NULL;

		mu_buf_reset(&c->result->messages);
		int failure = cli_ask(c, &request, &reply, err);
		int code = failure ? failure : mu_reply_error(reply, err);

		if (!code) {
			*ret_job = reply->job;
			return 0;
		}
		is_unknown = is_unknown ? failure || is_unanswered(code) : may_be_accepted(code);
		if (!is_unknown)
			return report_refusal(c, code, err);
		if (cli_mono_msec() >= give_up_msec) {
			mu_wrap(err, "The job may have been accepted; check squeue and sacct before you "
				     "submit it again");
			return MU_EUNKNOWN;
		}
		nanosleep(&(struct timespec){.tv_sec = 1}, NULL);
	}
}

static int submit(const drmaa_job_template_t *jt, const char *array, uint32_t *ret_job, struct mu_err *err)
{
	Mu__SubmitAsk ask = MU__SUBMIT_ASK__INIT;
	struct cli *c = NULL;
	int code = dr_connect(&c, err);

	if (code)
		return code;
	struct dr_values values = dr_template_values(jt, &c->arena);

	code = dr_job_describe(c, &values, array, &ask, err);
	if (code)
		add_messages(c, err);
	if (!code)
		code = add_token(c, &ask, err);
	if (!code)
		code = send_job(c, &ask, ret_job, err);
	return dr_disconnect(c, code);
}

int drmaa_run_job(char *job_id, size_t job_id_len, const drmaa_job_template_t *jt, char *diagnosis,
		  size_t diagnosis_len)
{
	struct mu_err err = {0};
	char text[DR_ID_BYTES];
	uint32_t job = 0;
	int code = 0;

	if (!job_id || !jt)
		return dr_report_null("buffer and template", diagnosis, diagnosis_len);
	if (job_id_len < JOB_ID_BYTES) /* A part of the ID would be that of another job. */
		code = mu_fail(&err, DRMAA_ERRNO_INVALID_ARGUMENT,
			       "The buffer for the job ID has %zu bytes, but needs %d", job_id_len,
			       JOB_ID_BYTES);
	if (!code)
		code = submit(jt, NULL, &job, &err);
	if (code)
		return dr_report(code, &err, diagnosis, diagnosis_len);
	dr_session_add(dr_id_of_job(job));
	dr_copy_text(job_id, job_id_len, dr_id_text(dr_id_of_job(job), text));
	return 0;
}

int drmaa_run_bulk_jobs(drmaa_job_ids_t **job_ids, const drmaa_job_template_t *jt, int start, int end,
			int step, char *diagnosis, size_t diagnosis_len)
{
	struct mu_err err = {0};
	char array[3 * sizeof "-2147483648"], text[DR_ID_BYTES];
	uint32_t job = 0;
	int code = 0;

	if (!job_ids || !jt)
		return dr_report_null("place for the list and template", diagnosis, diagnosis_len);
	(void)snprintf(array, sizeof array, "%d-%d:%d", start, end, step);
	if (start < 1 || end < start || step < 1)
		code = mu_fail(
		    &err, DRMAA_ERRNO_INVALID_ARGUMENT,
		    "Invalid indexes from %d to %d in steps of %d; all must be positive, and the end not "
		    "below the start",
		    start, end, step);
	if (!code)
		code = submit(jt, array, &job, &err);
	if (code)
		return dr_report(code, &err, diagnosis, diagnosis_len);
	*job_ids = dr_allocate(sizeof **job_ids);
	for (int64_t index = start; index <= end; index += step) {
		dr_id id = dr_id_of_task(job, (uint32_t)index);

		dr_session_add(id);
		dr_list_add(&(*job_ids)->list, dr_id_text(id, text));
	}
	return 0;
}
