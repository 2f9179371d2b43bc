/* exec/agent/launch/mail_text.c: see mail_text.h. tests/compat/cases/mail.txt compares it with Slurm. */
#include "exec/agent/launch/mail_text.h"

#include "proto/config/conf.h"
#include "proto/value/states.h"
#include "proto/value/units.h"

static const struct {
	const char *option, *text;
	bool in_all;
} kinds[] = {[MAIL_BEGIN] = {"BEGIN", "Began", true},
	     [MAIL_END] = {"END", "Ended", true},
	     [MAIL_FAIL] = {"FAIL", "Failed", true},
	     [MAIL_REQUEUE] = {"REQUEUE", "Requeued", true},
	     [MAIL_PERCENT_50] = {"TIME_LIMIT_50", "Reached 50% of time limit", false},
	     [MAIL_PERCENT_80] = {"TIME_LIMIT_80", "Reached 80% of time limit", false},
	     [MAIL_PERCENT_90] = {"TIME_LIMIT_90", "Reached 90% of time limit", false},
	     [MAIL_PERCENT_100] = {"TIME_LIMIT", "Reached time limit", false},
	     [MAIL_INVALID_DEPEND] = {"INVALID_DEPEND", "Invalid dependency", true},
	     [MAIL_IDLE_GPUS] = {NULL, "GPUs idle", true},
	     [MAIL_SERVICE_DOWN] = {NULL, "Service down", true}};

bool mail_is_requested(const Mu__AttemptOrder *job, enum mail_kind kind)
{
	const char *types = job->spec->mail_type;

	if (!kinds[kind].option) /* It goes to whoever wants any mail. */
		return types && *types && !mu_list_has(types, "NONE");
	return types &&
	       (mu_list_has(types, kinds[kind].option) || (kinds[kind].in_all && mu_list_has(types, "ALL")));
}

static void add_time(const struct mail *mail, struct program_env *env, struct mu_buf *subject)
{
	bool begins = mail->kind == MAIL_BEGIN;
	int64_t usec = begins ? mail->job->start_usec - mail->job->submit_usec : mail->run_usec;
	char text[32];

	if (mail->kind == MAIL_INVALID_DEPEND || mail->kind == MAIL_SERVICE_DOWN || (begins && mail->array))
		return;
	mu_span_print(usec > 0 ? usec / 1000000 : 0, 0, text);
	program_env_text(env, begins ? "SLURM_JOB_QUEUED_TIME" : "SLURM_JOB_RUN_TIME", text);
	if (!mail->array)
		mu_buf_printf(subject, ", %s time %s", begins ? "Queued" : "Run", text);
}

static void add_array_result(const Mu__ArrayRow *array, struct program_env *env, struct mu_buf *subject)
{
	uint32_t low = array->done ? 0 : array->min_status >> 8, high = array->max_status >> 8;
	const char *state = low ? "FAILED" : "Mixed";

	if (array->max_status && !high) {
		program_env_number(env, "SLURM_JOB_TERM_SIGNAL_MAX", array->max_status);
		mu_buf_printf(subject, ", Mixed, MaxSignal [%u]", array->max_status);
	} else if (high && !low && !array->done) { /* The lowest status is a signal. */
		program_env_number(env, "SLURM_JOB_EXIT_CODE_MAX", high);
		mu_buf_printf(subject, ", Mixed, MaxExitCode [%u]", high);
	} else {
		program_env_number(env, "SLURM_JOB_EXIT_CODE_MIN", low);
		program_env_number(env, "SLURM_JOB_EXIT_CODE_MAX", high);
		mu_buf_printf(subject, ", %s, ExitCode [%u-%u]", high || array->failed ? state : "COMPLETED",
			      low, high);
	}
	if (array->task_requeued)
		mu_buf_str(subject, ", with requeued tasks");
}

static void add_result(const struct mail *mail, struct program_env *env, struct mu_buf *subject)
{
	struct agent_codes codes = program_exit_codes(mail->codes, mail->state);

	if (mail->ended_waiting)
		codes.exit_code = mail->codes.exit_code;
	program_env_end(env, mail->job, codes);
	if (mail->array) {
		add_array_result(mail->array, env, subject);
		return;
	}
	program_env_number(env, "SLURM_JOB_EXIT_CODE_MAX", codes.exit_code);
	mu_buf_printf(subject, ", %s", mu_job_state_long(mail->state));
	if (!codes.exit_signal)
		mu_buf_printf(subject, ", ExitCode %d", codes.exit_code);
}

char *mail_compose(const struct mail *mail, struct program_env *env)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf subject = {0};
	const Mu__AttemptOrder *job = mail->job;

	if (mail->array)
		mu_buf_printf(&subject, "Slurm Array Summary Job_id=%u_* (%u)", job->array_job,
			      job->array_job);
	else if (job->has_array_task)
		mu_buf_printf(&subject, "Slurm Array Task Job_id=%u_%u (%u)", job->array_job, job->array_task,
			      job->job);
	else
		mu_buf_printf(&subject, "Slurm Job_id=%u", job->job);
	mu_buf_printf(&subject, " Name=%s %s", job->spec->name ? job->spec->name : "",
		      kinds[mail->kind].text);
	program_env_text(env, "SLURM_JOB_MAIL_TYPE", kinds[mail->kind].text);
	program_env_text(env, "SLURM_JOB_STATE",
			 mu_job_state_long(mail->state == JOB_REQUEUED ? JOB_PENDING : mail->state));
	add_time(mail, env, &subject);
	if (mail->kind == MAIL_END || mail->kind == MAIL_FAIL)
		add_result(mail, env, &subject);
	return mu_arena_strdup(env->arena, (char *)subject.data);
}

static void add_runs(const struct mail *mail, struct mu_buf *body)
{
	const Mu__AttemptOrder *job = mail->job;
	char total[32];

	if (job->earlier_run_usec <= 0)
		return;
	mu_span_print((job->earlier_run_usec + mail->run_usec) / 1000000, 0, total);
	mu_buf_printf(body, "The job has run %u times, for %s in all.\n",
		      mail->ended_waiting ? job->restarts : job->restarts + 1, total);
}

/* SPEC is that of an order, which has the retries that were left before this failure. */
static void add_retries(const Mu__JobSpec *spec, struct mu_buf *body)
{
	if (spec->retries)
		mu_buf_printf(body, "The job will be retried. Retries left after that: %u.\n",
			      spec->retries - 1);
	else if (spec->has_retries)
		mu_buf_str(body, "The job has no retries left.\n");
}

char *mail_body(const struct mail *mail, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf body = {0};
	bool is_about_end = mail->kind == MAIL_END || mail->kind == MAIL_FAIL || mail->kind == MAIL_REQUEUE;

	if (mail->warning)
		return mu_arena_printf(arena, "%s\n", mail->warning);
	if (mail->kind == MAIL_SERVICE_DOWN)
		return mu_arena_printf(
		    arena, "The service has no ready replica. For the cause, see: muster why %u\n",
		    mail->job->job);
	if (mail->array || !is_about_end)
		return NULL;
	if (mail->requeued && mail->kind != MAIL_REQUEUE)
		mu_buf_str(&body, "Only this run has ended. The job was requeued, and will run again.\n");
	if (!mail->requeued && mail->state == JOB_FAILED && !mail->omits_retries)
		add_retries(mail->job->spec, &body);
	if (!mail->requeued)
		add_runs(mail, &body);
	if (mail->failed_task && mail->state != JOB_COMPLETED)
		mu_buf_printf(&body, "%s\n", mail->failed_task);
	if (mail->failed_later && mail->state != JOB_COMPLETED)
		mu_buf_printf(&body, "%s\n", mail->failed_later);
	if (!body.len)
		return NULL;
	return mu_arena_printf(arena, "%sFor each run and its cause, see: muster why %u\n", (char *)body.data,
			       mail->job->job);
}
