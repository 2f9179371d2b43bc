/* exec/stepd/shepherd_flow.c: srun's connection: output in whole lines against credit, input to the tasks, signals.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "exec/stepd/shepherd_budget.h"
#include "exec/stepd/shepherd_common.h"
#include "exec/stepd/shepherd_flow.h"
#include "exec/stepd/shepherd_pmi.h"
#include "exec/stepd/shepherd_pmix.h"
#include "exec/stepd/shepherd_step.h"
#include "exec/common/spool.h"
#include "exec/stepd/shepherd_user.h"
#include "exec/stepd/shepherd_watch.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"
#include "proto/schema/wire.pb-c.h"

enum { READ_BYTES = 64 * 1024 };

/* ---- a peer's bytes ---- */

static size_t waiting(const struct shep_peer *p)
{
	return p->out.len - p->out_used;
}

/* ---- output ---- */

static bool listened(const struct shep_step *s)
{
	return s->srun.fd >= 0 || shep_watched(s);
}

/* Output that srun and every sattach can take now. */
static uint32_t room(const struct shep_step *s)
{
	uint32_t here = UINT32_MAX, there = shep_watch_room(s);
	if (s->srun.fd >= 0)
		here = waiting(&s->srun) < SHEP_OUT_MAX ? stream_may_send(&s->out_credit) : 0;
	return here < there ? here : there;
}

bool shep_flow_wants(const struct shep_step *s, const struct shep_flow *f)
{
	if (f->fd < 0)
		return false;
	/* Where nobody listens the bytes are read and dropped: srun's end has begun the step's. */
	return f->to_file || !listened(s) || (f->due == 0 && room(s) > 0);
}

static void emit_to_file(struct shep_step *s, const struct shep_task *t, struct shep_flow *f)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};
	int width = snprintf(NULL, 0, "%u", s->order->step_ntasks ? s->order->step_ntasks - 1 : 0);
	for (size_t at = 0, len; at < f->due; at += len) {
		const uint8_t *line = f->held.data + at, *end = memchr(line, '\n', f->due - at);
		len = end ? (size_t)(end - line) + 1 : f->due - at;
		if (!f->mid_line)
			mu_buf_printf(&out, "%*u: ", width, t->number);
		mu_buf_add(&out, line, len);
		f->mid_line = !end;
	}
	if (!shep_write_as_user(s, f->file, &out))
		shep_fail(s, END_NONE, "output was lost: cannot write the output file");
	shep_buffer_drop(&f->held, f->due);
	f->due = 0;
}

/* Sends what is due and what credit allows. A line that is cut keeps the others back, so that lines stay
 * whole. */
static void emit(struct shep_step *s, struct shep_task *t, struct shep_flow *f)
{
	if (f->due && f->to_file)
		emit_to_file(s, t, f);
	if (f->due == 0 || (s->cut && s->cut != f && listened(s)))
		return;
	size_t len = f->due;
	if (listened(s)) {
		uint8_t kind = f == &t->out ? STREAM_STDOUT : STREAM_STDERR;
		uint32_t may = room(s);
		len = len < may ? len : may;
		if (len && s->srun.fd >= 0) {
			stream_put(&s->srun.out, kind, (uint16_t)t->number, f->held.data, len);
			stream_sent(&s->out_credit, (uint32_t)len);
		}
		if (len) {
			shep_watch_put(s, kind, (uint16_t)t->number, f->held.data, len, true);
			shep_watch_remember(s, kind, (uint16_t)t->number, (struct mu_view){f->held.data, len});
		}
	}
	f->due -= len;
	s->cut = f->due ? f : NULL;
	shep_buffer_drop(&f->held, len);
	f->held_since_usec = exe_boot_usec();
}

/* Finds what may go: whole lines; everything at the end, without buffering, or when the line has grown too
 * long to hold. */
static void find_due(struct shep_step *s, struct shep_flow *f, bool all)
{
	const uint8_t *end = f->held.len ? memrchr(f->held.data, '\n', f->held.len) : NULL;
	if (all || s->order->unbuffered || f->held.len >= SHEP_LINE_MAX || shep_budget_is_tight(s))
		f->due = f->held.len;
	else if (end)
		f->due = (size_t)(end - f->held.data) + 1;
}

void shep_flow_read(struct shep_step *s, struct shep_task *t, struct shep_flow *f)
{
	uint8_t chunk[READ_BYTES];
	ssize_t n = read(f->fd, chunk, sizeof chunk);
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n <= 0) {
		close(f->fd);
		f->fd = -1;
		find_due(s, f, true);
		emit(s, t, f);
		return;
	}
	if (f->held.len == 0)
		f->held_since_usec = exe_boot_usec();
	mu_buf_add(&f->held, chunk, (size_t)n);
	find_due(s, f, false);
	emit(s, t, f);
}

void shep_flow_add_error(struct shep_step *s, struct shep_task *t, struct mu_view bytes)
{
	if (shep_flow_wants(s, &t->err))
		shep_flow_read(s, t, &t->err);
	mu_buf_add(&t->err.held, bytes.data, bytes.len);
	find_due(s, &t->err, true);
	emit(s, t, &t->err);
}

void shep_flow_timer(struct shep_step *s, int64_t now_boot_usec)
{
	for (size_t i = 0; i < s->task_count; i++) {
		struct shep_flow *both[] = {&s->task[i].out, &s->task[i].err};
		for (size_t k = 0; k < 2; k++) {
			if (!s->order->label && both[k]->held.len &&
			    now_boot_usec - both[k]->held_since_usec >= SHEP_PARTIAL_USEC)
				find_due(s, both[k], true);
			emit(s, &s->task[i], both[k]);
		}
	}
}

void shep_flow_free(struct shep_step *s)
{
	for (size_t i = 0; i < s->task_count; i++) {
		mu_buf_free(&s->task[i].in);
		mu_buf_free(&s->task[i].out.held);
		mu_buf_free(&s->task[i].err.held);
	}
	stream_linger(s->srun.fd, -1);
	shep_peer_close(&s->srun);
}

bool shep_flow_drained(const struct shep_step *s)
{
	for (size_t i = 0; i < s->task_count; i++)
		if (s->task[i].out.fd >= 0 || s->task[i].err.fd >= 0 ||
		    (listened(s) && (s->task[i].out.held.len || s->task[i].err.held.len)))
			return false;
	return true;
}

void shep_flow_put_end(const struct shep_step *s, const struct shep_task *t, struct mu_buf *out)
{
	Mu__TaskEnded m = MU__TASK_ENDED__INIT;
	m.has_task = m.has_exit_code = m.has_exit_signal = m.has_oom = 1;
	m.task = t->number;
	m.exit_code = WIFEXITED(t->status) ? WEXITSTATUS(t->status) : 0;
	m.exit_signal = WIFSIGNALED(t->status) ? WTERMSIG(t->status) : 0;
	m.node = s->order->node;
	m.oom = t->oom;
	MU_CLEANUP(mu_buf_free) struct mu_buf b = {0};
	mu_pb_pack(&m.base, &b);
	stream_put(out, STREAM_TASK_ENDED, (uint16_t)t->number, b.data, b.len);
}

void shep_flow_task_ended(struct shep_step *s, struct shep_task *t)
{
	if (s->srun.fd >= 0)
		shep_flow_put_end(s, t, &s->srun.out);
	for (size_t i = 0; i < SHEP_WATCHERS; i++)
		if (s->watch[i].peer.fd >= 0)
			shep_flow_put_end(s, t, &s->watch[i].peer.out);
}

/* ---- input ---- */

static bool takes_input(const struct shep_task *t, uint16_t channel)
{
	return t->in_fd >= 0 && !t->in_eof && (channel == STREAM_ALL || channel == (t->number & 0xffff));
}

void shep_flow_stdin(struct shep_step *s, struct shep_task *t)
{
	while (t->in_fd >= 0 && t->in.len) {
		ssize_t n = write(t->in_fd, t->in.data, t->in.len);
		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0 && errno == EAGAIN)
			return;
		if (n < 0) { /* the task closed its input: what follows for it is dropped */
			close(t->in_fd);
			t->in_fd = -1;
			break;
		}
		shep_buffer_drop(&t->in, (size_t)n);
	}
	mu_buf_free(&t->in);
	if (t->in_fd >= 0 && t->in_eof) {
		/* A terminal has no end of file but the character for it; one that is full has a reader. */
		if (s->order->pty && write(t->in_fd, "\4", 1) < 0 && errno == EAGAIN)
			return;
		close(t->in_fd);
		t->in_fd = -1;
	}
}

size_t shep_flow_backlog(const struct shep_step *s)
{
	size_t held = 0;
	for (size_t i = 0; i < s->task_count; i++) {
		size_t here = s->task[i].in.len;
		if (s->task[i].in_fd >= 0 && here > held)
			held = here;
	}
	return held;
}

/* Lets srun send as much again as the slowest task has taken. What sattachs have sent counts with it: the
 * grant comes a little later. */
static void grant(struct shep_step *s)
{
	uint64_t held = shep_flow_backlog(s);
	if (s->srun.fd < 0 || held > s->in_received || s->in_received - held <= s->in_consumed)
		return;
	uint32_t more = stream_consumed(&s->in_credit, (uint32_t)(s->in_received - held - s->in_consumed));
	s->in_consumed = s->in_received - held;
	if (more)
		stream_put_u32(&s->srun.out, STREAM_CREDIT_GRANT, 0, more);
}

void shep_flow_input(struct shep_step *s, const struct stream_frame *f)
{
	for (size_t i = 0; i < s->task_count; i++) {
		struct shep_task *t = &s->task[i];
		if (!takes_input(t, f->channel))
			continue;
		if (f->payload.len == 0)
			t->in_eof = true;
		else
			mu_buf_add(&t->in, f->payload.data, f->payload.len);
		shep_flow_stdin(s, t);
	}
}

static bool take_stdin(struct shep_step *s, const struct stream_frame *f)
{
	if (stream_received(&s->in_credit, (uint32_t)f->payload.len))
		return false;
	s->in_received += f->payload.len;
	shep_flow_input(s, f);
	return true;
}

/* ---- srun's frames ---- */

/* Without a terminal it changes nothing. */
static bool take_size(struct shep_step *s, const struct stream_frame *f)
{
	const uint8_t *p = f->payload.data;
	if (f->payload.len != 4)
		return false;
	struct winsize size = {.ws_row = (unsigned short)(p[0] << 8 | p[1]),
			       .ws_col = (unsigned short)(p[2] << 8 | p[3])};
	if (s->order->pty && s->task[0].out.fd >= 0)
		ioctl(s->task[0].out.fd, TIOCSWINSZ, &size);
	return true;
}

static void take_signal(struct shep_step *s, const struct stream_frame *f)
{
	uint32_t number = 0;

	if (stream_get_u32(f, &number) || number == 0 || number > (uint32_t)SIGRTMAX || s->record.phase > STEP_PHASE(STOPPING))
		return;
	if (f->channel == STREAM_SIGNAL_STOPS) {
		if (step_is_active(&s->record))
			s->stop_signal = (int)number;
		shep_end(s, END_CANCEL, s->order->uid, false);
		return;
	}
	if (f->channel == STREAM_SIGNAL_CANCELS && step_is_active(&s->record))
		shep_note_cause(s, END_CANCEL, s->order->uid);
	if (f->channel == STREAM_SIGNAL_TERMINATES)
		shep_say_cancelled(s);
	shep_signal_step(s, (int)number);
	if (f->channel == STREAM_SIGNAL_CANCELS)
		shep_end(s, END_CANCEL, s->order->uid, true);
}

static bool take_frame(struct shep_step *s, const struct stream_frame *f)
{
	uint32_t word = 0;
	switch (f->kind) {
	case STREAM_STDIN:
		return take_stdin(s, f);
	case STREAM_CREDIT_GRANT:
		return stream_get_u32(f, &word) == 0 && stream_granted(&s->out_credit, word) == 0;
	case STREAM_SIGNAL:
		take_signal(s, f);
		return true;
	case STREAM_PING:
		stream_put(&s->srun.out, STREAM_PING, 0, NULL, 0);
		return true;
	case STREAM_PMI:
		if (s->order->pmix && !shep_pmi_is_used(s))
			shep_pmix_frame(s, f);
		else
			shep_pmi_frame(s, f);
		return true;
	case STREAM_WINSIZE:
		return take_size(s, f);
	default:
		return false;
	}
}

static void srun_gone(struct shep_step *s, bool altered)
{
	shep_peer_close(&s->srun);
	s->has_lost_srun = s->record.phase < STEP_PHASE(KILLING);
	if (s->order->outlives_srun) {
		shep_flow_input(s, &(struct stream_frame){.kind = STREAM_STDIN, .channel = STREAM_ALL});
	} else if (s->record.phase < STEP_PHASE(KILLING)) {
		/* The agent may have seen the death of an srun with its own job first, or the end of its script. */
		bool follows_script = s->record.cause == END_JOB_OVER && faccessat(s->dir, "step_batch.end", F_OK, 0) == 0;
		bool is_first_cause = step_is_active(&s->record) || s->record.cause == END_CANCEL || follows_script;
		if (!s->order->is_part && is_first_cause && !exe_spool_script_is_over(s->dir))
			s->stop_signal = SIGTERM;
		shep_fail(s, END_CANCEL, altered ? "data from srun was altered in transit" : "srun disconnected");
		shep_end(s, END_CANCEL, s->order->uid, false);
	}
}

static void srun_frames(struct shep_step *s)
{
	struct stream_frame f;
	int code;
	while (s->srun.fd >= 0 && (code = stream_next(&s->srun.reader, &f)) != 0)
		if (code < 0 || !take_frame(s, &f)) {
			srun_gone(s, code == MU_EAUTH);
			return;
		}
}

void shep_flow_srun(struct shep_step *s)
{
	uint8_t chunk[READ_BYTES];
	ssize_t n = recv(s->srun.fd, chunk, sizeof chunk, MSG_DONTWAIT);
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n <= 0) {
		srun_gone(s, false);
		return;
	}
	stream_feed(&s->srun.reader, chunk, (size_t)n);
	srun_frames(s);
	grant(s);
}

void shep_flow_open(struct shep_step *s, int fd)
{
	s->srun.fd = fd;
	s->srun_there = true;
	stream_credit_init(&s->out_credit, STREAM_CREDIT);
	stream_credit_init(&s->in_credit, STREAM_CREDIT);
	fcntl(fd, F_SETFD, FD_CLOEXEC);
	if (s->order->leftover.len)
		stream_feed(&s->srun.reader, s->order->leftover.data, s->order->leftover.len);
	struct mu_view link = {s->order->link.data, s->order->link.len};
	/* The order comes from the agent. Going on without the keys would send clear text. */
	if (s->order->has_link && stream_import(&s->srun.reader, &s->srun.out, link))
		abort();
}

void shep_flow_send_grant(struct shep_step *s)
{
	/* The next flush notices a broken connection. */
	if (s->srun.fd >= 0)
		(void)stream_flush(s->srun.fd, &s->srun.reader, &s->srun.out, &s->srun.out_used);
}

void shep_flow_flush(struct shep_step *s)
{
	bool was_connected = s->srun.fd >= 0;
	if (!shep_peer_flush(&s->srun) && was_connected)
		srun_gone(s, false);
}

void shep_flow_turn(struct shep_step *s)
{
	srun_frames(s);
	grant(s);
}
