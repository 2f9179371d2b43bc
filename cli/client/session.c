/* cli/client/session.c: see session.h. */
#include "cli/client/session.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cli/client/ask.h"
#include "cli/client/event_request.h"
#include "cli/client/message.h"
#include "proto/schema/event_type.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"

enum {
	RETRY_MSEC = 200,
	ABSENT_MSEC = 1000, /* cli_session_finish waits this long for an agent that is away */
	SILENT_MSEC = 5000, /* and this long for one that is connected */
	JOB_CHECK_MSEC = 2000,
	FOLLOW_MSEC =
	    10000, /* a host that fails closes no connection, so the controllers are asked this often */
	LONGEST_MSEC = 900000,
	STACK_BYTES = 1 << 20,
};

struct cli_session {
	/* Only serve() uses these. */
	struct cli cli;
	struct stream_reader reader;
	int fd;
	bool last_sent; /* on this connection */
	struct cli_job job;
	struct mu_arena door_arena;
	bool can_move; /* to another first node */

	const char *_Atomic node; /* that of JOB.first */
	uint8_t resume_kind, last_kind;
	struct mu_buf resume, last;
	uint32_t cause;
	atomic_bool has_last; /* set after LAST */
	atomic_bool is_over;  /* set after CAUSE */
	atomic_bool is_connected;
	int quit_event, last_event, over_event; /* eventfds, which are never reset */
	pthread_t thread;
	sem_t started;
	bool has_thread;
};

/* When this process first had a result. srun waits with its step's result before it reports its job's. */
static int64_t first_result_msec;

static bool is_readable(int fd, int wait_msec)
{
	struct pollfd p = {fd, POLLIN, 0};

	return poll(&p, 1, wait_msec) > 0;
}

static void set_over(struct cli_session *s, uint32_t cause)
{
	s->cause = cause;
	s->is_over = true;
	(void)eventfd_write(s->over_event, 1);
}

static void disconnect(struct cli_session *s)
{
	if (s->fd >= 0)
		close(s->fd);
	s->fd = -1;
	stream_reader_free(&s->reader);
	s->reader = (struct stream_reader){0};
	s->is_connected = false;
	s->last_sent = false;
}

static bool job_has_ended(struct cli *c, uint32_t id)
{
	struct cli_job job = {.job = id};
	struct mu_err err = {0};
	int code = cli_job_ask(c, &job, 2, 0, &err);

	return cli_job_is_gone(&job, code, NULL);
}

/* Turns to the node that has replaced the first one, if any. If the job has ended, so does a session without an agent. */
static void follow_job(struct cli_session *s)
{
	MU_CLEANUP(cli_done) struct cli c = cli_child(&s->cli, s->cli.name, s->cli.command);
	struct cli_job job = s->job;

	c.stop = &s->quit_event;
	if (cli_job_follow(&c, &job)) {
		if (c.command == MU_SALLOC)
			cli_error(&c, "Node failure on %s", s->job.first.node);
		disconnect(s);
		s->node = mu_arena_strdup(&s->door_arena, job.first.node);
		s->job.first = (struct cli_door){.node = s->node, .port = job.first.port};
		if (job.first.addr)
			s->job.first.addr = mu_arena_strdup(&s->door_arena, job.first.addr);
	} else if (s->fd < 0 && job_has_ended(&c, job.job)) {
		set_over(s, s->cause ? s->cause : END_CANCEL);
	}
}

static void reconnect(struct cli_session *s)
{
	Mu__StepGranted *granted = NULL;
	struct mu_err err = {0};
	int code =
	    cli_door_ask(&s->cli, &s->job, &s->job.first, s->resume_kind,
			 (struct mu_view){s->resume.data, s->resume.len}, &s->fd, &s->reader, &granted, &err);

	mu_arena_free(&s->cli.arena);
	s->cli.arena = (struct mu_arena){0};
	if (code == 0)
		s->is_connected = true;
	else if (!s->can_move && (code == MU_EJOBID || code == MU_EALREADYDONE || code == MU_EPERM))
		set_over(s, END_CANCEL);
	else
		(void)is_readable(s->quit_event, RETRY_MSEC);
}

/* The causes with which a node ends its part of a job that goes on without it. */
static bool may_end_only_here(uint32_t cause)
{
	return cause == END_NODE_FAIL || cause == END_JOB_OVER || cause == END_NO_SUCH_ATTEMPT ||
	       cause == END_GIVEN_BACK;
}

static void take_frames(struct cli_session *s)
{
	struct stream_frame f;
	uint32_t cause;
	int code = 0;

	while (!s->is_over && (code = stream_next(&s->reader, &f)) > 0) {
		if (f.kind == STREAM_OVER && stream_get_u32(&f, &cause) == 0) {
			if (s->can_move && may_end_only_here(cause)) {
				s->cause = cause;
				disconnect(s);
				return;
			}
			set_over(s, cause);
		}
		bool is_salloc = s->cli.command == MU_SALLOC;

		if (f.kind == STREAM_TEXT && (is_salloc || f.channel == STREAM_TEXT_FOR_SRUN))
			(void)fprintf(stderr, "%s: %.*s\n", is_salloc ? "salloc" : "srun", (int)f.payload.len,
				      (const char *)f.payload.data);
	}
	if (code < 0)
		disconnect(s);
}

static void receive(struct cli_session *s)
{
	uint8_t chunk[1024];
	ssize_t n = recv(s->fd, chunk, sizeof chunk, MSG_DONTWAIT);

	if (n > 0)
		stream_feed(&s->reader, chunk, (size_t)n);
	else if (n == 0 || (errno != EAGAIN && errno != EINTR))
		disconnect(s);
}

/* A failure shows when the connection is read, after what the agent has still sent. */
static void send_last(struct cli_session *s)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};

	stream_put(&out, s->last_kind, 0, s->last.data, s->last.len);
	(void)stream_send(s->fd, &s->reader, &out, NULL);
	s->last_sent = true;
}

/* Makes one attempt to connect, or waits up to WAIT_MSEC for the agent or the command. */
static void serve(struct cli_session *s, int wait_msec)
{
	if (s->fd < 0) {
		if (s->can_move)
			follow_job(s);
		if (!s->is_over)
			reconnect(s);
	} else {
		if (s->has_last && !s->last_sent)
			send_last(s);
		struct pollfd p[] = {{s->fd, POLLIN, 0},
				     {s->quit_event, POLLIN, 0},
				     {s->last_sent ? -1 : s->last_event, POLLIN, 0}};

		int ready = poll(p, sizeof p / sizeof *p, wait_msec);

		if (ready > 0 && p[0].revents)
			receive(s);
		else if (ready == 0 && s->can_move)
			follow_job(s);
	}
	take_frames(s);
}

static void *run(void *arg)
{
	struct cli_session *s = arg;

	take_frames(s); /* Some may have come with the grant. */
	sem_post(&s->started);
	while (!s->is_over && !is_readable(s->quit_event, 0))
		serve(s, s->can_move ? FOLLOW_MSEC : -1);
	return NULL;
}

/* Returns when the thread is idle, so that it holds no lock of the allocator if the command forks next. */
static bool start_thread(struct cli_session *s)
{
	pthread_attr_t attributes;
	sigset_t all, before;

	if (s->quit_event < 0 || s->last_event < 0 || s->over_event < 0 || pthread_attr_init(&attributes))
		return false;
	(void)pthread_attr_setstacksize(&attributes, STACK_BYTES);
	sem_init(&s->started, 0, 0);
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	int error = pthread_create(&s->thread, &attributes, run, s);

	while (!error && sem_wait(&s->started) && errno == EINTR)
		;
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	pthread_attr_destroy(&attributes);
	return error == 0;
}

struct cli_session *cli_session_new(const struct cli *c, const struct cli_job *job, uint8_t kind,
				    const ProtobufCMessage *resume, int fd, struct stream_reader reader)
{
	struct cli_session *s = calloc(1, sizeof *s);

	if (!s)
		abort();
	s->cli = cli_child(c, c->name, c->command);
	s->cli.conf = c->conf;
	s->cli.stop = &s->quit_event;
	s->job = *job;
	s->node = job->first.node;
	s->can_move = kind == STREAM_HOLD && cli_job_can_move(job) && job->row->n_alloc > 1;
	s->job.waits_for_answer = true;
	s->fd = fd;
	s->reader = reader;
	s->is_connected = true;
	s->resume_kind = kind;
	mu_pb_pack(resume, &s->resume);
	s->quit_event = eventfd(0, EFD_CLOEXEC);
	s->last_event = eventfd(0, EFD_CLOEXEC);
	s->over_event = eventfd(0, EFD_CLOEXEC);
	s->has_thread = start_thread(s);
	return s;
}

void cli_session_free(struct cli_session *s)
{
	if (!s)
		return;
	if (s->has_thread) {
		(void)eventfd_write(s->quit_event, 1);
		pthread_join(s->thread, NULL);
	}
	disconnect(s);
	close(s->quit_event);
	close(s->last_event);
	close(s->over_event);
	mu_buf_free(&s->resume);
	mu_buf_free(&s->last);
	mu_arena_free(&s->door_arena);
	free(s);
}

int cli_session_fd(const struct cli_session *s)
{
	return s->over_event;
}

bool cli_session_is_over(const struct cli_session *s, uint32_t *ret_cause)
{
	bool is_over = s->is_over;

	if (is_over && ret_cause)
		*ret_cause = s->cause;
	return is_over;
}

/* Waits up to WAIT_MSEC for the end, or for STOP_FD. At a limit of processes there is no thread, so the session is
 * served only here. */
static bool wait_until_over(struct cli_session *s, int stop_fd, int wait_msec)
{
	struct pollfd p[] = {{s->over_event, POLLIN, 0}, {stop_fd, POLLIN, 0}};

	if (s->has_thread)
		(void)poll(p, sizeof p / sizeof *p, wait_msec);
	else if (!s->is_over)
		serve(s, wait_msec);
	return s->is_over;
}

bool cli_session_finish(struct cli_session *s, uint8_t kind, struct mu_view message)
{
	int64_t began_msec = cli_mono_msec();

	if (!first_result_msec)
		first_result_msec = began_msec;
	s->last_kind = kind;
	mu_buf_add(&s->last, message.data, message.len);
	s->has_last = true;
	(void)eventfd_write(s->last_event, 1);
	while (!wait_until_over(s, -1, RETRY_MSEC))
		if (cli_mono_msec() - began_msec >= (s->is_connected ? SILENT_MSEC : ABSENT_MSEC))
			return false;
	return true;
}

bool cli_session_report(struct cli *c, Mu__ResultReported *result)
{
	Mu__Event event = MU__EVENT__INIT;
	struct mu_err err = {0};

	result->has_waited_usec = true;
	result->waited_usec = first_result_msec ? (cli_mono_msec() - first_result_msec) * 1000 : 0;
	event.kind_case = MU__EVENT__KIND_RESULT_REPORTED;
	event.result_reported = result;
	return cli_ask_done(c, cli_event_request(c, &event), NULL, &err) == 0;
}

Mu__ResultReported cli_session_result(uint32_t job, uint32_t attempt, int exit_code, int exit_signal,
				      uint32_t cause)
{
	Mu__ResultReported result = MU__RESULT_REPORTED__INIT;

	result.has_job = result.has_attempt = result.has_cause = true;
	result.has_exit_code = result.has_exit_signal = true;
	result.job = job;
	result.attempt = attempt;
	result.exit_code = exit_code;
	result.exit_signal = exit_signal;
	result.cause = cause;
	return result;
}

bool cli_session_await(struct cli *c, struct cli_session *s, Mu__ResultReported *result, int stop_fd)
{
	int64_t until_msec = cli_mono_msec() + LONGEST_MSEC;

	for (bool told = c->quiet; !is_readable(stop_fd, 0) && cli_mono_msec() < until_msec; told = true) {
		if (wait_until_over(s, stop_fd, JOB_CHECK_MSEC) || job_has_ended(c, s->job.job) || s->is_over)
			return true;
		if (result->attempt && cli_session_report(c, result))
			return true;
		if (!told)
			cli_say(c, "Waiting for the agent on %s to record the result", s->node);
	}
	return s->is_over;
}
