/* log/filter/channel.c: see channel.h. */
#include "log/filter/channel.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/map.h"
#include "proto/base/printable.h"
#include "proto/schema/pb.h"

enum { LENGTH_BYTES = 4, LOG_LINES_MAX = 1000, LOG_LINE_BYTES = 2048 };

static int channel = -1;
static unsigned log_level, log_lines;

/* musterd starts this process as the leader of a group, which holds the programs that the script has started. */
__attribute__((noreturn)) static void end_process(void)
{
	(void)kill(-getpid(), SIGKILL);
	_exit(1);
}

void channel_open(int fd)
{
	channel = fd;
	(void)fcntl(fd, F_SETFD, FD_CLOEXEC);
}

static void read_exactly(uint8_t *data, size_t len)
{
	while (len) {
		ssize_t n = read(channel, data, len);

		if (n < 0 && errno == EINTR)
			continue;
		if (n <= 0)
			end_process();
		data += n;
		len -= (size_t)n;
	}
}

static void *receive(const ProtobufCMessageDescriptor *type, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf body = {0};
	uint8_t head[LENGTH_BYTES];

	read_exactly(head, sizeof head);
	size_t len = mu_get_be32(head);
	read_exactly(mu_buf_grow(&body, len), len);
	void *message = mu_pb_unpack(type, body.data, len, arena);
	if (!message)
		end_process();
	return message;
}

Mu__FilterCall *channel_receive_call(struct mu_arena *arena)
{
	Mu__FilterCall *call = receive(&mu__filter_call__descriptor, arena);

	log_level = call->log_level;
	log_lines = 0;
	return call;
}

void channel_send(const Mu__FilterOutput *output)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf frame = {0};

	(void)mu_buf_grow(&frame, LENGTH_BYTES);
	size_t len = mu_pb_pack(&output->base, &frame);
	mu_put_be32(frame.data, (uint32_t)len);
	for (size_t at = 0; channel >= 0 && at < frame.len;) {
		ssize_t n = send(channel, frame.data + at, frame.len - at, MSG_NOSIGNAL);

		if (n < 0 && errno != EINTR)
			end_process();
		at += n > 0 ? (size_t)n : 0;
	}
}

const Mu__FilterAnswer *channel_ask(Mu__FilterQuestion *question, struct mu_arena *arena)
{
	static const Mu__FilterAnswer empty = MU__FILTER_ANSWER__INIT;
	Mu__FilterOutput output = MU__FILTER_OUTPUT__INIT;

	if (channel < 0)
		return &empty;
	output.question = question;
	channel_send(&output);
	return receive(&mu__filter_answer__descriptor, arena);
}

bool channel_fetch_blob(ProtobufCBinaryData hash, struct mu_buf *out)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__FilterQuestion question = MU__FILTER_QUESTION__INIT;

	mu_buf_str(out, "");
	if (!hash.len)
		return false;
	question.has_blob = true;
	question.blob = hash;
	const Mu__FilterAnswer *answer = channel_ask(&question, &arena);
	if (answer->blob.len)
		mu_buf_add(out, answer->blob.data, answer->blob.len);
	return answer->has_blob;
}

void channel_log(enum diag_level level, const char *format, ...)
{
	Mu__FilterOutput output = MU__FILTER_OUTPUT__INIT;
	char line[LOG_LINE_BYTES];
	va_list args;

	if (level > log_level || log_lines > LOG_LINES_MAX)
		return;
	va_start(args, format);
	(void)vsnprintf(line, sizeof line, format, args);
	va_end(args);
	if (log_lines++ == LOG_LINES_MAX)
		(void)snprintf(line, sizeof line,
			       "lua: more than %d lines for one request; the rest is dropped", LOG_LINES_MAX);
	for (size_t len = strlen(line); len && line[len - 1] == '\n'; len--)
		line[len - 1] = 0;
	output.log = mu_mask_string(line);
	output.has_log_level = true;
	output.log_level = level;
	channel_send(&output);
}
