/* exec/agent/end_reporter.c: see end_reporter.h. */
#include "exec/agent/end_reporter.h"

#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "exec/agent/run_report.h"
#include "exec/agent/runtime/checked_file.h"
#include "exec/agent/runtime/herd.h"
#include "exec/agent/runtime/ledger.h"
#include "exec/common/shepherd.h"
#include "exec/common/spool.h"
#include "log/auth/auth_discover.h"
#include "log/client/client.h"
#include "log/os/clock.h"
#include "log/os/diag.h"

enum { SPOOL, RUN, NODE, KEY_DIR, CONTROLLERS, WORDS };
enum {
	PAUSE_MSEC = 3000, /* An agent that is only restarted is back by then. */
	REQUEST_MSEC = 10000,
	TRIES = 200,
	STEPS_MAX = 12, /* The report must fit into one entry of the log. The agent adds the other rows. */
};

/* NULL if the step has no order. Its END is NULL if it has no status. */
static struct agent_step *read_step(struct agent_attempt *t, int dir, const char *word)
{
	struct agent_step *s = mu_arena_alloc(&t->arena, sizeof *s);
	const char *order_name = mu_arena_printf(&t->arena, "step_%s.order", word);
	const char *end_name = mu_arena_printf(&t->arena, "step_%s.end", word);
	ProtobufCMessage *message = NULL;

	if (exe_spool_read_pb(dir, order_name, &mu__step_order__descriptor, &t->arena, &message, NULL))
		return NULL;
	s->order = (Mu__StepOrder *)message;
	if (exe_spool_read_pb(dir, end_name, &mu__step_end__descriptor, &t->arena, &message, NULL))
		return s;
	Mu__StepEnd *end = (Mu__StepEnd *)message;

	if (end->job == t->order->job && end->attempt == t->order->attempt) {
		s->end = end;
		s->record.phase = STEP_PHASE(ENDED);
	}
	return s;
}

/* A step daemon that lives has locked its order. */
static bool has_fault(const struct agent_step *s)
{
	int control = -1;

	if (s->order->is_side_step)
		return false;
	if (s->end)
		return s->end->failure != MU_FAILURE_NONE;
	bool has_daemon = exe_herd_find(".", s->order->step, &control);

	if (control >= 0)
		close(control);
	return !has_daemon;
}

/* Returns false if the node may have made one of them fail. */
static bool read_numbered_steps(struct agent_attempt *t, int dir)
{
	bool is_sound = fchdir(dir) == 0;
	size_t rows = 0;
	glob_t found;
	char word[16];

	if (!is_sound || glob("step_[0-9]*.order", 0, NULL, &found))
		return is_sound;
	for (size_t i = 0; i < found.gl_pathc && is_sound; i++) {
		struct agent_step *s =
		    sscanf(found.gl_pathv[i], "step_%15[0-9]", word) == 1 ? read_step(t, dir, word) : NULL;

		is_sound = !s || !has_fault(s);
		if (!s || !s->end || s->order->is_part || rows == STEPS_MAX)
			continue;
		s->next = t->step;
		t->step = s;
		rows++;
	}
	globfree(&found);
	return is_sound;
}

/* Returns false if an agent has taken up the end, or if only an agent can judge it. */
static bool read_run(struct agent_attempt *t, int dir)
{
	struct run_plan plan;

	t->record = checked_file_read(dir, "attempt", &mu__attempt_record__descriptor, false, &t->arena);
	if (!t->record || !t->record->has_phase || t->record->ending || t->record->failure)
		return false;
	t->order = t->record->order;
	if (!t->order || !t->order->spec || t->record->phase > RUN_PHASE(RUNNING))
		return false;
	t->step = read_step(t, dir, "batch");
	if (!t->step || !t->step->end || t->step->end->failure)
		return false;
	bool has_failed = t->step->end->exit_code || t->step->end->exit_signal;

	if (has_failed && (t->record->gpu_error || t->record->link_error || t->record->xids))
		return false;
	t->facts.script = RUN_SCRIPT_ENDED;
	t->facts.script_end = t->step->end;
	if (!read_numbered_steps(t, dir))
		return false;
	run_next(t->record, &t->facts, exe_boot_usec(), &plan);
	*t->record = plan.record;
	return t->record->end_cause == END_NONE || t->record->end_cause == END_OOM;
}

static int send_report(struct client *client, struct agent *a, struct agent_attempt *t)
{
	Mu__AttemptEnded *ended = run_report_describe_result(a, t);
	Mu__Request request = MU__REQUEST__INIT;
	Mu__ReportAsk report = MU__REPORT_ASK__INIT;
	Mu__Reply *reply = NULL;
	struct mu_err err = {0};

	report.ended = &ended;
	report.n_ended = 1;
	report.has_boot_id = true;
	report.boot_id = t->record->boot_id;
	request.ask_case = MU__REQUEST__ASK_REPORT;
	request.report = &report;
	request.seen = (Mu__LogPosition *)ledger_position();
	int code = client_request(client, &request, REQUEST_MSEC, &t->arena, &reply, &err);

	return code ? code : mu_reply_error(reply, &err);
}

static int try_once(struct client *client, struct agent *a, const char *run_name)
{
	struct agent_attempt t = {0};
	int dir = openat(a->spool_dir, run_name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (dir < 0)
		return 0;
	int code = read_run(&t, dir) ? send_report(client, a, &t) : 0;

	close(dir);
	mu_arena_free(&t.arena);
	return code;
}

int end_reporter_run(char **words, int count)
{
	static struct agent a;
	MU_CLEANUP(client_close) struct client client = {.node = a.node};
	struct mu_err err = {0};
	int code = MU_ECONNECT;

	if (count != WORDS)
		diag_fatal("--" EXE_END_REPORTER_OPTION " is only for muster-shepherd");
	(void)prctl(PR_SET_NAME, "muster-report"); /* It is not to be taken for the agent. */
	(void)snprintf(a.node, sizeof a.node, "%s", words[NODE]);
	a.spool_dir = open(words[SPOOL], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	const char *key = mu_arena_printf(&a.conf_arena, "%s/node.%s.secret", words[KEY_DIR], a.node);

	if (auth_load_secret(key, a.keys.node_secret, a.keys.node_public, &err) ||
	    auth_discover_local(words[KEY_DIR], &a.keys, &err) ||
	    client_open_servers(&client, words[CONTROLLERS], &err))
		diag_fatal("cannot report the end of %s: %s", words[RUN], err.text);
	a.keys.has_node = true;
	client.keys = a.keys;
	ledger_load(&a);
	for (int i = 0; i < TRIES && client_is_unreachable(code) && !ledger_is_resyncing(); i++) {
		clock_sleep_msec(PAUSE_MSEC);
		code = try_once(&client, &a, words[RUN]);
	}
	return code != 0;
}
