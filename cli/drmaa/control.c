/* cli/drmaa/control.c: drmaa_job_ps and drmaa_control.
 *
 * Only operators may suspend a job as scontrol does. So the actions SUSPEND and RESUME send SIGSTOP and SIGCONT to the
 * whole job, which its owner may do. */
#include <signal.h>
#include <string.h>

#include "cli/client/ask.h"
#include "cli/drmaa/errors.h"
#include "cli/drmaa/queue.h"
#include "proto/schema/event_type.h"
#include "proto/schema/reply.h"
#include "proto/value/signals.h"

static int read_state(struct cli *c, dr_id id, int *ret_state, struct mu_err *err)
{
	struct dr_result result;

	if (dr_session_stage(id, &result) != DR_FINISHED)
		return dr_job_state(c, id, ret_state, err);
	*ret_state = dr_result_state(&result);
	return 0;
}

int drmaa_job_ps(const char *job_id, int *state, char *diagnosis, size_t diagnosis_len)
{
	struct mu_err err = {0};
	struct cli *c = NULL;
	dr_id id = 0;

	if (!job_id || !state)
		return dr_report_null("job ID and place for the state", diagnosis, diagnosis_len);
	int code = dr_connect(&c, &err);

	if (!code)
		code = dr_disconnect(c, dr_id_parse(job_id, &id, &err) ? err.code
								       : read_state(c, id, state, &err));
	return dr_report(code, &err, diagnosis, diagnosis_len);
}

/* ---- actions ---- */

static const struct action {
	const char *verb, *needs;
	int wrong_state_code; /* 0: a job that has ended needs no action */
} actions[] = {
    [DRMAA_CONTROL_SUSPEND] = {"suspend", "running", DRMAA_ERRNO_SUSPEND_INCONSISTENT_STATE},
    [DRMAA_CONTROL_RESUME] = {"resume", "suspended by its user", DRMAA_ERRNO_RESUME_INCONSISTENT_STATE},
    [DRMAA_CONTROL_HOLD] = {"hold", "pending", DRMAA_ERRNO_HOLD_INCONSISTENT_STATE},
    [DRMAA_CONTROL_RELEASE] = {"release", "held", DRMAA_ERRNO_RELEASE_INCONSISTENT_STATE},
    [DRMAA_CONTROL_TERMINATE] = {"terminate", "active", 0},
};

static bool allows(int state, int action)
{
	bool is_held = state == DRMAA_PS_USER_ON_HOLD || state == DRMAA_PS_SYSTEM_ON_HOLD;

	switch (action) {
	case DRMAA_CONTROL_SUSPEND:
		return state == DRMAA_PS_RUNNING;
	case DRMAA_CONTROL_RESUME:
		return state == DRMAA_PS_USER_SUSPENDED;
	case DRMAA_CONTROL_HOLD:
		return state == DRMAA_PS_QUEUED_ACTIVE || is_held;
	case DRMAA_CONTROL_RELEASE:
		return is_held;
	default:
		return state != DRMAA_PS_DONE && state != DRMAA_PS_FAILED && state != DRMAA_PS_UNDETERMINED;
	}
}

/* Lists the tasks of one array from *ID on, as "1-4,7", and advances *ID to the last of them. */
static Mu__ArrayTasks *list_tasks(const struct mu_map *ids, dr_id *id, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	Mu__ArrayTasks tasks = MU__ARRAY_TASKS__INIT;

	tasks.has_job = 1;
	tasks.job = dr_id_job(*id);
	for (dr_id first = *id; dr_id_job(first) == tasks.job; first = dr_set_next(ids, *id)) {
		*id = first;
		while (mu_map_get_u64(ids, *id + 1))
			++*id;
		mu_buf_printf(&text, "%s%u", text.len ? "," : "", dr_id_task(first));
		if (*id != first)
			mu_buf_printf(&text, "-%u", dr_id_task(*id));
	}
	tasks.tasks = mu_arena_strdup(arena, (const char *)text.data);
	return mu_arena_dup(arena, &tasks, sizeof tasks);
}

static struct mu_event_jobs name_jobs(const struct mu_map *ids, struct mu_arena *arena)
{
	struct mu_event_jobs jobs = {.job = mu_arena_alloc(arena, ids->count * sizeof *jobs.job),
				     .some = mu_arena_alloc(arena, ids->count * sizeof *jobs.some)};

	for (dr_id id = dr_set_next(ids, 0); id; id = dr_set_next(ids, id)) {
		if (dr_id_has_task(id))
			jobs.some[jobs.n_some++] = list_tasks(ids, &id, arena);
		else
			jobs.job[jobs.n_job++] = dr_id_job(id);
	}
	return jobs;
}

/* Whether a job has moved on since its state was read. */
static bool is_too_late(int code)
{
	return code == MU_EALREADYDONE || code == MU_EJOBID || code == MU_EPENDING;
}

/* The first refusal that is not too late, or else any. */
static int find_refusal(const Mu__Reply *reply, struct mu_err *err)
{
	for (size_t i = 0; i < reply->n_verdict; i++) {
		const Mu__JobVerdict *verdict = reply->verdict[i];

		if (verdict->code && !is_too_late(verdict->code))
			return mu_fail(err, verdict->code, "Job %u: %s", verdict->job,
				       verdict->text ? verdict->text : mu_strerror(verdict->code));
	}
	return reply->code == MU_EUNFINISHED ? 0 : mu_reply_error(reply, err);
}

static int send_action(struct cli *c, const struct mu_map *ids, int action, struct mu_err *err)
{
	struct mu_event_jobs jobs = name_jobs(ids, &c->arena);
	Mu__Request request = MU__REQUEST__INIT;
	Mu__EventAsk event_ask = MU__EVENT_ASK__INIT;
	Mu__KillAsk kill_ask = MU__KILL_ASK__INIT;
	Mu__Event event = MU__EVENT__INIT;
	Mu__JobHold hold = MU__JOB_HOLD__INIT;
	Mu__JobSignal job_signal = MU__JOB_SIGNAL__INIT;
	Mu__Reply *reply = NULL;

	if (action == DRMAA_CONTROL_HOLD || action == DRMAA_CONTROL_RELEASE) {
		hold.has_release = 1;
		hold.release = action == DRMAA_CONTROL_RELEASE;
		event.kind_case = MU__EVENT__KIND_JOB_HOLD;
		event.job_hold = &hold;
		event_ask.event = &event;
		request.ask_case = MU__REQUEST__ASK_EVENT;
		request.event = &event_ask;
	} else {
		job_signal.has_signal = job_signal.has_flags = 1;
		if (action != DRMAA_CONTROL_TERMINATE)
			job_signal.signal = action == DRMAA_CONTROL_SUSPEND ? SIGSTOP : SIGCONT;
		job_signal.flags = job_signal.signal ? MU_SIGNAL_FULL : MU_SIGNAL_FIRST_PART;
		event.kind_case = MU__EVENT__KIND_JOB_SIGNAL;
		event.job_signal = kill_ask.signal = &job_signal;
		request.ask_case = MU__REQUEST__ASK_KILL;
		request.kill = &kill_ask;
	}
	mu_event_set_jobs(&event, &jobs);
	int code = cli_ask(c, &request, &reply, err);

	return code ? code : find_refusal(reply, err);
}

static int control_one(struct cli *c, const char *job_id, int action, struct mu_err *err)
{
	MU_CLEANUP(mu_map_clear) struct mu_map ids = {0};
	const struct action *row = &actions[action];
	int state = DRMAA_PS_UNDETERMINED;
	dr_id id = 0;
	int code = dr_id_parse(job_id, &id, err);

	if (!code)
		code = read_state(c, id, &state, err);
	if (code)
		return code;
	dr_set_add(&ids, id);
	code = allows(state, action) ? send_action(c, &ids, action, err) : MU_EALREADYDONE;
	if (is_too_late(code))
		return mu_fail(err, row->wrong_state_code, "Cannot %s job %s, because it is not %s",
			       row->verb, job_id, row->needs);
	if (code)
		mu_wrap(err, "Cannot %s job %s", row->verb, job_id);
	return code;
}

struct selection {
	int action;
	struct mu_map *ids;
};

static void select_job(void *arg, const Mu__JobRow *row)
{
	const struct selection *selection = arg;

	if (allows(dr_state_of_row(row), selection->action))
		dr_set_add(selection->ids, dr_id_of_row(row));
}

static int control_session(struct cli *c, int action, struct mu_err *err)
{
	MU_CLEANUP(mu_map_clear) struct mu_map all = {0}, selected = {0};

	dr_session_list(DR_UNFINISHED, &all);
	int code = dr_queue_each(c, &all, select_job, &(struct selection){action, &selected}, err);

	if (!code && selected.count)
		code = send_action(c, &selected, action, err);
	return is_too_late(code) ? 0 : code;
}

static int control(struct cli *c, const char *job_id, int action, struct mu_err *err)
{
	if (action < 0 || (size_t)action >= sizeof actions / sizeof *actions)
		return mu_fail(err, DRMAA_ERRNO_INVALID_ARGUMENT,
			       "Invalid action %d; give a DRMAA_CONTROL_ value", action);
	if (strcmp(job_id, DRMAA_JOB_IDS_SESSION_ALL) == 0)
		return control_session(c, action, err);
	return control_one(c, job_id, action, err);
}

int drmaa_control(const char *job_id, int action, char *diagnosis, size_t diagnosis_len)
{
	struct mu_err err = {0};
	struct cli *c = NULL;

	if (!job_id)
		return dr_report_null("job ID", diagnosis, diagnosis_len);
	int code = dr_connect(&c, &err);

	if (!code)
		code = dr_disconnect(c, control(c, job_id, action, &err));
	return dr_report(code, &err, diagnosis, diagnosis_len);
}
