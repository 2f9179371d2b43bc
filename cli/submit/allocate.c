/* cli/submit/allocate.c: allocations without a script. */
#include "cli/submit/allocate.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/signalfd.h>
#include <time.h>
#include <unistd.h>

#include "cli/args/filter.h"
#include "cli/client/ask.h"
#include "cli/client/clusters.h"
#include "cli/client/conf.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/format/array.h"
#include "cli/format/sluid.h"
#include "cli/submit/refusal.h"
#include "cli/submit/spec.h"
#include "cli/submit/wait_cause.h"
#include "proto/base/compare.h"
#include "proto/base/map.h"
#include "proto/layout/job_env.h"
#include "proto/layout/layout.h"
#include "proto/schema/pb.h"
#include "proto/value/errand.h"
#include "proto/value/hostlist.h"
#include "proto/value/prolog_status.h"
#include "proto/value/states.h"

enum {
	AT_ONCE_MSEC = 1000, /* what starts within this time has not waited */
	ROUND_MSEC = 1000,   /* one question while waiting; an interrupt is seen between two */
	LOST_MSEC = 300000, /* only --immediate gives up on the controllers */
	REPORT_MSEC = 10000,
	REPORT_POLL_MSEC = 100,
	READY_TRIES = 600,
	READY_FIRST_MSEC = 20,
	READY_LAST_MSEC = 500,
	GAVE_UP = 2
};

static void pause_msec(unsigned msec)
{
	nanosleep(&(struct timespec){.tv_sec = msec / 1000, .tv_nsec = msec % 1000 * 1000000L}, NULL);
}

static bool is_salloc(const struct cli *c)
{
	return c->command == MU_SALLOC;
}

static void refuse(const struct cli *c, const char *text)
{
	cli_error(c, "%s: %s", is_salloc(c) ? "Job submit/allocate failed" : "Unable to allocate resources",
		  text);
}

/* ---- signals while waiting ---- */

/* Reads these signals from FD, or from a new descriptor if FD is -1. While the job is PENDING, the two signals for
 * users end the wait as well; otherwise they would kill the command and leave the job in the queue. */
static int watch_signals(int fd, bool pending)
{
	static const int numbers[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM};
	sigset_t set;

	sigemptyset(&set);
	sigaddset(&set, SIGUSR1);
	sigaddset(&set, SIGUSR2);
	if (!pending) {
		sigprocmask(SIG_UNBLOCK, &set, NULL);
		sigemptyset(&set);
	}
	for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
		sigaddset(&set, numbers[i]);
	sigprocmask(SIG_BLOCK, &set, NULL);
	return signalfd(fd, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

static bool interrupted(const struct cli_allocation *a)
{
	struct pollfd p = {a->signals, POLLIN, 0};

	return poll(&p, 1, 0) > 0;
}

/* ---- giving back ---- */

static void cancel(struct cli *c, uint32_t job)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__KillAsk ask = MU__KILL_ASK__INIT;
	Mu__JobSignal signal = MU__JOB_SIGNAL__INIT;
	Mu__Reply *reply;
	struct mu_err err = {0};

	signal.job = &job;
	signal.n_job = 1;
	ask.signal = &signal;
	request.ask_case = MU__REQUEST__ASK_KILL;
	request.kill = &ask;
	if (cli_ask(c, &request, &reply, &err))
		cli_error(c, "Unable to release the allocation of job %u: %s", job, err.text);
}

/* As in Slurm, a job that has its nodes fails with the signal that ends the wait for its Prolog. */
static void fail_by_signal(struct cli *c, struct cli_allocation *a)
{
	struct signalfd_siginfo signal = {0};
	bool has_signal = read(a->signals, &signal, sizeof signal) == sizeof signal;
	Mu__ResultReported result =
	    cli_session_result(a->job.job, a->job.row->attempt, 0, (int)signal.ssi_signo, END_NONE);

	if (!has_signal || !cli_session_report(c, &result))
		cancel(c, a->job.job);
}

void cli_allocation_release(struct cli *c, struct cli_allocation *a, int code)
{
	Mu__ResultReported result = cli_session_result(a->job.job, a->session ? a->granted->attempt : 0, code & 0xff, code >> 8, END_NONE);
	uint8_t message[4];

	mu_put_be32(message, (uint32_t)code);
	if (a->session && (cli_session_finish(a->session, STREAM_RELEASE, (struct mu_view){message, sizeof message}) ||
			   cli_session_await(c, a->session, &result, a->signals)))
		return;
	cancel(c, a->job.job);
}

void cli_allocation_cancel(struct cli *c, struct cli_allocation *a)
{
	cancel(c, a->job.job);
}

void cli_allocation_done(struct cli *c, struct cli_allocation *a)
{
	cli_session_free(a->session);
	c->stop = NULL;
	if (a->signals >= 0)
		close(a->signals);
}

/* ---- waiting ---- */

static void say_revoked(const struct cli *c, uint32_t job)
{
	cli_say(c, "Job allocation %u has been revoked%s", job, is_salloc(c) ? "." : "");
}

static void say_queued(const struct cli *c, uint32_t job)
{
	if (is_salloc(c))
		cli_say(c, "Pending job allocation %u", job);
	cli_say(c, "job %u queued and waiting for resources", job);
}

/* When --immediate gives up: milliseconds from now, -1 never. */
static int64_t patience(const struct cli_args *args)
{
	const struct cli_given *g = cli_args_last(args, OPT_immediate);

	long seconds = g && g->value ? strtol(g->value, NULL, 10) : 0;

	if (!g)
		return -1;
	return seconds > 0 ? (int64_t)seconds * 1000 : AT_ONCE_MSEC;
}

static void say_not_ready(const struct cli *c, const Mu__JobRow *job)
{
	cli_error(c, "Nodes %s are still not ready", job->node_list);
	cli_error(c, "Something is wrong with the boot of the nodes.");
}

static void say_prolog_failed(const struct cli *c, const Mu__JobRow *job)
{
	cli_say(c, "Prolog failure on %s %s", job->node_count > 1 ? "one of the nodes" : "node", job->node_list);
	if (!is_salloc(c)) {
		say_not_ready(c, job);
		return;
	}
	say_revoked(c, job->id);
	cli_error(c, "Job allocation %u has been revoked", job->id);
}

/* Returns 1. */
static int say_ended(const struct cli *c, const Mu__JobRow *job, bool booting)
{
	if (booting && job->state == JOB_NODE_FAIL) {
		say_not_ready(c, job);
		return 1;
	}
	if (mu_job_failed_in_prolog(job)) {
		if (is_salloc(c))
			cli_say(c, "Granted job allocation %u", job->id);
		say_prolog_failed(c, job);
		return 1;
	}
	cli_say(c, "Job has been cancelled");
	if (is_salloc(c))
		say_revoked(c, job->id);
	refuse(c, mu_strerror(MU_EALREADYDONE));
	return 1;
}

static bool waits_for_boot(const struct cli *c, const Mu__JobRow *job, bool told)
{
	bool waits = job->errands & 1u << MU__ERRAND__ERRAND_BOOT;

	if (waits && !told && is_salloc(c) && !c->quiet)
		cli_say(c, "Waiting for resource configuration");
	return waits;
}

void cli_say_notices(const struct cli *c, const Mu__JobRow *job, uint32_t *seen)
{
	const Mu__JobSpec *spec = job->spec;

	if (!spec || spec->notice_count <= *seen)
		return;
	for (size_t left = MIN(spec->notice_count - *seen, spec->n_notice); left; left--)
		cli_say(c, "%s", spec->notice[spec->n_notice - left]);
	*seen = spec->notice_count;
}

/* Why a job with --immediate did not start at once. NULL if its nodes are busy. */
static const char *why_not_at_once(const Mu__JobRow *job)
{
	if (job->het_job)
		return "Job can not start immediately";
	switch (job->reason) {
	case REASON_JobHeldUser:
	case REASON_JobHeldAdmin:
	case REASON_BeginTime:
	case REASON_Dependency:
	case REASON_DependencyNeverSatisfied:
		return mu_strerror(MU_EDEPENDENCY);
	default:
		return cli_wait_reason_text(job->reason);
	}
}

static void say_gave_up(const struct cli *c, const Mu__JobRow *job, bool waited)
{
	const char *why = waited ? NULL : why_not_at_once(job);

	if (why)
		refuse(c, why);
	else if (!waited && job->reason == REASON_Priority)
		cli_error(c, "Unable to allocate resources: Immediate execution impossible, insufficient priority");
	else
		cli_error(c, "Unable to allocate resources: %s",
			  is_salloc(c) && waited ? strerror(ETIMEDOUT) : mu_strerror(MU_ENODEBUSY));
	if (is_salloc(c))
		say_revoked(c, job->id);
}

/* 0 when it runs, GAVE_UP for --immediate, or else 1. Failures are printed. */
static int wait_start(struct cli *c, const struct cli_args *args, struct cli_allocation *a, bool told)
{
	int64_t began = cli_mono_msec(), give_up = patience(args);
	uint32_t notices = 0, told_reason = REASON_None;
	bool booting = false;

	for (;;) {
		struct mu_err err = {0};
		int rc = cli_job_ask(c, &a->job, booting ? MU_WAIT_READY : 2, told ? ROUND_MSEC : AT_ONCE_MSEC, &err);

		if (interrupted(a)) {
			cancel(c, a->job.job);
			say_revoked(c, a->job.job);
			if (is_salloc(c))
				cli_say(c, "Job aborted due to signal");
			return 1;
		}
		if (cli_controllers_are_away(rc) && (give_up < 0 || cli_mono_msec() - began < give_up + LOST_MSEC)) {
			pause_msec(ROUND_MSEC);
			continue;
		}
		if (rc) {
			refuse(c, err.text);
			return 1;
		}
		cli_say_notices(c, a->job.row, &notices);
		if (mu_job_state_ended(a->job.row->state) || a->job.row->state == JOB_COMPLETING)
			return say_ended(c, a->job.row, booting);
		booting = waits_for_boot(c, a->job.row, booting);
		if (booting)
			continue;
		if (a->job.row->state == JOB_RUNNING && a->job.row->n_alloc)
			break;
		if (give_up >= 0 && cli_mono_msec() - began >= give_up) {
			cancel(c, a->job.job);
			say_gave_up(c, a->job.row, told);
			return GAVE_UP;
		}
		if (!told && cli_wait_reason_text(a->job.row->reason))
			cli_say(c, "%s", cli_wait_reason_text(a->job.row->reason));
		if (!told)
			say_queued(c, a->job.job);
		told = true;
		cli_say_wait_cause(c, a->job.row, &told_reason);
	}
	if (told && !c->quiet)
		cli_say(c, "job %u has been allocated resources", a->job.job);
	return 0;
}

static int ask_hold(struct cli *c, struct cli_allocation *a, bool hold, struct mu_err *err)
{
	Mu__HoldAsk ask = MU__HOLD_ASK__INIT;
	struct mu_buf body MU_CLEANUP(mu_buf_free) = {0};
	struct stream_reader reader = {0};
	Mu__StepGranted *granted;
	int fd = -1, rc;

	ask.has_job = ask.has_look_only = 1;
	ask.job = a->job.job;
	ask.look_only = !hold;
	mu_pb_pack(&ask.base, &body);
	rc = cli_door_ask(c, &a->job, &a->job.first, STREAM_HOLD, (struct mu_view){body.data, body.len}, &fd,
			  &reader, &granted, err);
	if (rc)
		return rc;
	a->granted = granted;
	if (hold) {
		a->session = cli_session_new(c, &a->job, STREAM_HOLD, &ask.base, fd, reader);
	} else {
		close(fd);
		stream_reader_free(&reader);
	}
	return 0;
}

/* Asks the controllers whether the job has left its first node. CAUSE gets their error, if any. */
static bool is_over(struct cli *c, struct cli_allocation *a, struct mu_err *cause)
{
	int rc = cli_job_ask(c, &a->job, 2, 0, cause);

	return cli_job_is_gone(&a->job, rc, a->job.first.node);
}

static int fail_job_over(int agent_code, const struct mu_err *cause, struct mu_err *err)
{
	if (cause->code == MU_ESTALE)
		return mu_fail(err, MU_ESTALE, "%s", cause->text);
	if (agent_code == MU_ECONNECT)
		return mu_fail(err, MU_ECONNECT, "the job ended while its agent did not respond");
	return mu_fail(err, MU_EALREADYDONE, "%s", mu_strerror(MU_EALREADYDONE));
}

/* The first node's agent has the order and holds the allocation. Its prolog may take as long as it likes. */
static int wait_ready(struct cli *c, struct cli_allocation *a, bool hold, struct mu_err *err)
{
	unsigned msec = READY_FIRST_MSEC;
	bool told = false, was_silent = false;
	int rc;

	for (int tries = 0;; tries++) {
		rc = ask_hold(c, a, hold, err);
		if (rc == 0)
			return 0;
		struct mu_err cause = {0};

		if ((rc == MU_ECONNECT || (rc == MU_EJOBID && told)) && is_over(c, a, &cause))
			return fail_job_over(rc, &cause, err);
		tries -= rc > 0 && tries > 5;
		if (rc == MU_ECONNECT && !was_silent && !c->quiet)
			cli_say(c, "The agent on %s is not responding; waiting for it", a->job.first.node);
		was_silent = was_silent || rc == MU_ECONNECT;
		if ((rc < 0 && rc != MU_EJOBID && rc != MU_ECONNECT) || tries == READY_TRIES ||
		    interrupted(a))
			return rc < 0 ? rc : mu_fail(err, MU_ENODEBUSY, "%s", mu_strerror(MU_ENODEBUSY));
		if (tries > 4 && !told && is_salloc(c) && !c->quiet && !is_over(c, a, &cause))
			cli_say(c, "Waiting for resource configuration");
		told = told || tries > 4;
		pause_msec(msec);
		msec = msec * 2 < READY_LAST_MSEC ? msec * 2 : READY_LAST_MSEC;
	}
}

/* The agent has found that the job is over. The controllers learn why a moment later. */
static void await_end(struct cli *c, struct cli_allocation *a)
{
	int64_t until_msec = cli_mono_msec() + REPORT_MSEC;
	struct mu_err ignored = {0};

	while (!cli_job_ask(c, &a->job, 2, 0, &ignored) && a->job.row->state == JOB_RUNNING &&
	       cli_mono_msec() < until_msec && !interrupted(a))
		pause_msec(REPORT_POLL_MSEC);
}

static int submit(struct cli *c, Mu__JobSpec *spec, Mu__JobSpec **others, size_t count, uint32_t *ret_job)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__SubmitAsk ask = MU__SUBMIT_ASK__INIT;
	Mu__Reply *reply = NULL;
	struct mu_err err = {0};

	ask.spec = spec;
	ask.component = others;
	ask.n_component = count;
	request.ask_case = MU__REQUEST__ASK_SUBMIT;
	request.submit = &ask;
	if (cli_ask(c, &request, &reply, &err)) {
		refuse(c, err.text);
		return 1;
	}
	if (reply->code)
		return cli_report_refusal(c, spec, reply->code, reply->text, false);
	*ret_job = reply->job;
	return 0;
}

void cli_say_test(const struct cli *c, const Mu__Reply *reply)
{
	char when[32];

	mu_date_print(reply->start_usec, &cli_zone, when);
	cli_say(c, "Job %u to start at %s using %u processors on nodes %s in partition %s", reply->job, when,
		reply->cpus, reply->nodes ? reply->nodes : "", reply->partition ? reply->partition : "");
	if (!isatty(STDERR_FILENO)) /* Scripts expect one line. */
		return;
	if (reply->start_is_unknown)
		cli_say(c, "Its start is unknown, and a year from now only stands in for it.");
	else if (reply->start_is_rough)
		cli_say(c, "That is a rough estimate, beyond the part of the queue that was simulated.");
}

/* Prints the refusal and returns NULL if the job could never start. */
static Mu__Reply *ask_test(struct cli *c, Mu__JobSpec *spec)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__SubmitAsk ask = MU__SUBMIT_ASK__INIT;
	Mu__Reply *reply = NULL;
	struct mu_err err = {0};

	ask.spec = spec;
	ask.has_test_only = ask.test_only = 1;
	request.ask_case = MU__REQUEST__ASK_SUBMIT;
	request.submit = &ask;
	if (cli_ask(c, &request, &reply, &err) || reply->code) {
		cli_report_refusal(c, spec, reply ? reply->code : err.code, reply ? reply->text : err.text, true);
		return NULL;
	}
	return reply;
}

int cli_allocate_test(struct cli *c, Mu__JobSpec *spec, uint32_t component)
{
	Mu__Reply *reply = ask_test(c, spec);

	if (!reply)
		return 1;
	reply->job += component;
	cli_say_test(c, reply);
	return 0;
}

int cli_allocate_test_het(struct cli *c, struct cli_part *parts, size_t count)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf nodes = {0};
	Mu__Reply all = MU__REPLY__INIT;
	char **names, when[32];
	size_t name_count = 0, kept = 0;

	for (size_t k = 0; k < count; k++) {
		Mu__JobSpec spec = parts[k].spec;

		spec.batch = false; /* No script is sent. */
		const Mu__Reply *reply = ask_test(c, &spec);

		if (!reply)
			return 1;
		all.job = k ? all.job : reply->job;
		all.start_usec = reply->start_usec > all.start_usec ? reply->start_usec : all.start_usec;
		all.cpus += reply->cpus;
		mu_buf_printf(&nodes, "%s%s", k ? "," : "", reply->nodes ? reply->nodes : "");
	}
	if (mu_hostlist_expand((char *)nodes.data, 1 << 20, &c->arena, &names, &name_count, NULL) == 0) {
		qsort(names, name_count, sizeof *names, mu_compare_texts);
		for (size_t i = 0; i < name_count; i++)
			if (!kept || strcmp(names[kept - 1], names[i]) != 0)
				names[kept++] = names[i];
		mu_buf_reset(&nodes);
		mu_hostlist_fold_sorted((const char *const *)names, kept, &nodes);
	}
	mu_date_print(all.start_usec, &cli_zone, when);
	cli_say(c, "Job %u to start at %s using %u processors on %s", all.job, when, all.cpus, (char *)nodes.data);
	return 0;
}

/* The submit filter can read the command. Words beyond a few KiB are left out, since a job's options are limited. */
static void add_command(struct cli *c, const struct cli_args *args, Mu__JobSpec *spec)
{
	size_t room = 2048;

	spec->argv = mu_arena_alloc(&c->arena, (args->word_count + 1) * sizeof *spec->argv);
	spec->n_argv = 0;
	for (size_t len; spec->n_argv < args->word_count && (len = strlen(args->words[spec->n_argv])) < room; room -= len + 1) {
		spec->argv[spec->n_argv] = (ProtobufCBinaryData){len, (uint8_t *)args->words[spec->n_argv]};
		spec->n_argv++;
	}
}

int cli_allocate(struct cli *c, const struct cli_args *args, Mu__JobSpec *spec, Mu__JobSpec **others,
		 size_t count, bool hold, struct cli_allocation *a, int *ret_exit)
{
	struct mu_err err = {0};
	int rc;

	*a = (struct cli_allocation){.signals = -1};
	*ret_exit = cli_error_exit_code();
	a->signals = watch_signals(-1, true);
	c->stop = a->signals >= 0 ? &a->signals : NULL;
	add_command(c, args, spec);
	if (submit(c, spec, others, count, &a->job.job))
		return 1;
	/* Slurm never starts a heterogeneous job at once, and tools expect its messages. */
	bool queued = count && patience(args) != AT_ONCE_MSEC;

	if (queued)
		say_queued(c, a->job.job);
	rc = wait_start(c, args, a, queued);
	if (rc == GAVE_UP)
		*ret_exit = cli_immediate_exit_code();
	if (rc)
		return 1;
	if (a->signals >= 0)
		(void)watch_signals(a->signals, false);
	if (is_salloc(c))
		cli_say(c, "Granted job allocation %u", a->job.job);
	rc = cli_job_door(c, &a->job, &err);
	if (!rc)
		rc = wait_ready(c, a, hold, &err);
	if (rc && interrupted(a)) {
		fail_by_signal(c, a);
		return 1;
	}
	if (rc == MU_EALREADYDONE) {
		await_end(c, a);
		if (mu_job_failed_in_prolog(a->job.row))
			say_prolog_failed(c, a->job.row);
		else
			say_revoked(c, a->job.job);
		cancel(c, a->job.job);
		return 1;
	}
	if (rc) {
		cli_error(c, "Job %u: its first node %s cannot be used: %s", a->job.job,
			  a->job.first.node ? a->job.first.node : "", err.text);
		cancel(c, a->job.job);
		return 1;
	}
	*ret_exit = 0;
	return 0;
}

int cli_named_job(struct cli *c, const char *name, uint32_t *ret_job, struct mu_err *err)
{
	Mu__Query query = MU__QUERY__INIT;
	struct cli_job_id id = {0};
	const Mu__JobRow *found = NULL;
	void **rows;
	size_t count;
	int rc = cli_job_id_resolve(c, name, &id, err);

	if (rc)
		return rc;
	query.has_what = query.has_slim = query.slim = 1;
	query.what = MU__WHAT__WHAT_JOBS;
	cli_filter_id(c, &query, &id);
	rc = cli_query_all(c, &query, &mu__job_row__descriptor, &rows, &count, err);
	for (size_t i = 0; !rc && i < count; i++) {
		if (!cli_id_names(&id, rows[i]))
			continue;
		if (found)
			return mu_fail(err, MU_EJOBID, "Invalid job id: %s names more than one array task", name);
		found = rows[i];
	}
	if (rc || !found)
		return rc ? rc : mu_fail(err, MU_EJOBID, "Invalid job id: %s", name);
	if (found->state == JOB_PENDING)
		return mu_fail(err, MU_EPENDING, "Unable to confirm allocation for job %u: %s", id.job,
			       mu_strerror(MU_EPENDING));
	*ret_job = found->id;
	return 0;
}

void cli_export_variable(void *arg, const char *name, const char *value)
{
	if (value && *value)
		setenv(name, value, 1);
}

void cli_allocation_export(struct cli *c, const Mu__JobSpec *spec, const Mu__JobRow *row)
{
	const struct cli_conf *conf = &c->conf;
	const char *conf_path = cli_home_conf(c)->path;
	char cwd[4096];
	Mu__JobSpec admitted = *spec;

	if (row->spec) { /* A submit filter or the partition may have set these. */
		admitted.exclusive = row->spec->exclusive;
		admitted.requested = row->spec->requested;
		admitted.has_mem_cpu_mib = row->spec->has_mem_cpu_mib;
		admitted.has_mem_node_mib = row->spec->has_mem_node_mib;
	}
	Mu__AttemptOrder job = {.job = row->id,
				.spec = &admitted,
				.run_base = row->run_base,
				.whole_nodes = row->run_whole_nodes,
				.restarts = row->restarts,
				.uid = row->uid,
				.gid = row->gid,
				.user = row->user,
				.partition = row->partition,
				.account = row->account,
				.qos = row->qos,
				.reservation = row->reservation,
				.node_list = row->node_list,
				.alloc = row->alloc,
				.n_alloc = row->n_alloc,
				.ntasks = row->ntasks,
				.cpus_per_task = row->cpus_per_task,
				.mem_cpu_mib = row->mem_cpu_mib,
				.mem_node_mib = row->mem_node_mib,
				.start_usec = row->start_usec,
				.time_limit_sec = row->time_limit_sec};
	struct mu_job_env env = {.of = MU_ENV_SALLOC,
				 .cluster = conf->cluster,
				 .conf_path = strcmp(conf_path, CLI_CONF_FETCHED) != 0 ? conf_path : NULL,
				 .submit_dir = getcwd(cwd, sizeof cwd),
				 .pack = mu_layout_packs(conf->select),
				 .put = cli_export_variable};

	for (const char *const *name = mu_job_size_variables; *name; name++)
		unsetenv(*name);
	mu_job_variables(&job, &env, &c->arena);
	if (conf->home)
		setenv("SLURM_WORKING_CLUSTER",
		       mu_arena_printf(&c->arena, "%s:%s:%u", conf->cluster, conf->controller[0].addr, conf->controller[0].port), 1);
}
