/* log/ctld/site/filter_process.c: see filter_process.h. */
#include "log/ctld/site/filter_process.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "log/client/filter_program.h"
#include "log/os/diag.h"
#include "log/os/offload.h"
#include "log/os/spawn.h"
#include "proto/base/alloc.h"

enum { CHANNEL_FD = 3, LENGTH_BYTES = 4, MESSAGE_BYTES_MAX = 3 * CTL_BLOB_MAX, READ_BYTES = 64 << 10 };

/* musterd's own, so that a script finds its modules, with the configuration for the commands that it runs. */
static char **environment(const struct ctl *c, struct mu_arena *arena)
{
	size_t count = 0, kept = 0;

	while (environ[count])
		count++;
	char **list = mu_arena_alloc(arena, (count + 2) * sizeof *list);
	list[kept++] = mu_arena_printf(arena, "SLURM_CONF=%s", c->opt.conf_path);
	for (size_t i = 0; i < count; i++)
		if (strncmp(environ[i], "SLURM_CONF=", 11) != 0 &&
		    strncmp(environ[i], "NOTIFY_SOCKET=", 14) != 0)
			list[kept++] = environ[i];
	return list;
}

static void on_room_wanted(uv_handle_t *handle, size_t suggested, uv_buf_t *ret)
{
	static char block[READ_BYTES];

	*ret = uv_buf_init(block, sizeof block);
}

static void on_read(uv_stream_t *stream, ssize_t count, const uv_buf_t *block)
{
	struct filter_process *p = stream->data;
	bool broken = count < 0;
	size_t at = 0;

	if (count > 0)
		mu_buf_add(&p->input, block->base, (size_t)count);
	while (p->running && !broken && p->input.len - at >= LENGTH_BYTES) {
		size_t len = mu_get_be32(p->input.data + at);

		broken = len > MESSAGE_BYTES_MAX;
		if (broken || p->input.len - at - LENGTH_BYTES < len)
			break;
		p->received(p, (struct mu_view){p->input.data + at + LENGTH_BYTES, len});
		at += LENGTH_BYTES + len;
	}
	if (at) {
		p->input.len -= at;
		memmove(p->input.data, p->input.data + at, p->input.len);
	}
	if (broken && p->running) {
		filter_process_stop(p);
		p->lost(p);
	}
}

int filter_process_start(struct ctl *c, struct filter_process *p, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	char *argv[] = {NULL, filter_script_path(c->opt.conf_path, &arena), NULL};
	int ends[2];

	if (offload_probe("/proc/self/exe", err)) /* muster-filter is installed with musterd. */
		return MU_EBUSY;
	p->program = filter_program_name(sch_config(c->st));
	if (filter_program_find(p->program, &arena, &argv[0], err))
		return MU_ENOENT;
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends))
		return mu_fail(err, MU_EIO, "cannot create a socket: %s", strerror(errno));
	struct spawn s = {.argv = argv,
			  .env = environment(c, &arena),
			  .fd = {SPAWN_NULL, [CHANNEL_FD] = SPAWN_FD(ends[1])},
			  .isolation = SPAWN_SESSION};
	int error = -spawn_start(&s, &p->pid);
	close(ends[1]);
	if (error) {
		close(ends[0]);
		p->pid = 0;
		return mu_fail(err, MU_EIO, "cannot run %s: %s", argv[0], strerror(error));
	}
	p->running = p->pipe_open = true;
	(void)uv_pipe_init(&c->loop, &p->pipe, 0);
	p->pipe.data = p;
	if (uv_pipe_open(&p->pipe, ends[0]) == 0 &&
	    uv_read_start((uv_stream_t *)&p->pipe, on_room_wanted, on_read) == 0)
		return 0;
	filter_process_stop(p);
	return mu_fail(err, MU_EIO, "cannot watch the connection to %s", argv[0]);
}

static void on_written(uv_write_t *write, int status)
{
	free(write);
}

void filter_process_send(struct filter_process *p, struct mu_view message)
{
	uv_write_t *write = mu_malloc(sizeof *write + LENGTH_BYTES + message.len);

	uint8_t *frame = (uint8_t *)(write + 1);
	uv_buf_t whole = uv_buf_init((char *)frame, (unsigned)(LENGTH_BYTES + message.len));

	mu_put_be32(frame, (uint32_t)message.len);
	if (message.len)
		memcpy(frame + LENGTH_BYTES, message.data, message.len);
	if (uv_write(write, (uv_stream_t *)&p->pipe, &whole, 1, on_written))
		free(write);
}

static void on_closed(uv_handle_t *handle)
{
	struct filter_process *p = handle->data;

	mu_buf_free(&p->input);
	p->pipe_open = false;
}

void filter_process_stop(struct filter_process *p)
{
	if (!p->running)
		return;
	p->running = false;
	(void)kill(-p->pid, SIGKILL);
	uv_close((uv_handle_t *)&p->pipe, on_closed);
}

bool filter_process_is_free(struct filter_process *p)
{
	int status = 0;

	if (!p->running && p->pid && waitpid(p->pid, &status, WNOHANG) != 0) {
		if (WIFEXITED(status))
			diag_info("muster-filter exited with code %d.", WEXITSTATUS(status));
		else if (WTERMSIG(status) != SIGKILL)
			diag_info("muster-filter was ended by signal %d.", WTERMSIG(status));
		p->pid = 0;
	}
	return !p->pid && !p->pipe_open;
}
