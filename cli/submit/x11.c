/* cli/submit/x11.c: see x11.h. */
#include "cli/submit/x11.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/client/active_config.h"
#include "cli/client/conf.h"
#include "cli/client/door.h"
#include "cli/client/x11_display.h"
#include "log/os/fds.h"
#include "proto/base/map.h"
#include "proto/config/conf.h"
#include "proto/value/states.h"

enum { RETRY_FIRST_MSEC = 20, RETRY_MAX_MSEC = 500, UNKNOWN_JOB_TRIES = 600 };
enum node_choice { ALL_NODES, FIRST_NODE, LAST_NODE, INVALID_CHOICE };

struct relay {
	struct x11_display display;
	struct x11_link **link;
	int *fd; /* of each link */
	size_t count;
};

static enum node_choice parse_choice(const char *value)
{
	if (!value || !*value || strcasecmp(value, "all") == 0)
		return ALL_NODES;
	if (strcasecmp(value, "first") == 0 || strcasecmp(value, "batch") == 0)
		return FIRST_NODE;
	return strcasecmp(value, "last") == 0 ? LAST_NODE : INVALID_CHOICE;
}

/* If the cluster does not answer, the submission reports that. */
static bool is_disabled(struct cli *c)
{
	const Mu__ConfigRow *row = NULL;
	struct mu_err ignored = {0};

	return cli_conf_load(c, &ignored) == 0 && muster_held_config(c, &row, &ignored) == 0 &&
	       !mu_conf_PrologFlags_X11(row->config);
}

static int read_request(struct cli *c, const char *value, struct x11_display *ret, struct mu_err *err)
{
	if (parse_choice(value) == INVALID_CHOICE)
		return mu_fail(err, MU_ESYNTAX,
			       "Invalid --x11 specification: \"%s\" (all, batch, first or last)", value);
	return x11_display_find(&c->arena, ret, err);
}

int cli_x11_check(struct cli *c, const struct cli_args *args, struct mu_err *err)
{
	struct x11_display display;

	if (!cli_args_has(args, OPT_x11))
		return 0;
	int code = read_request(c, cli_args_value(args, OPT_x11), &display, err);

	if (code || !is_disabled(c))
		return code;
	return mu_fail(
	    err, MU_EDISABLED, "--x11 needs PrologFlags=X11 in slurm.conf\n%s: X11 forwarding not available",
	    c->command == MU_SALLOC ? "Job submit/allocate failed" : "Unable to allocate resources");
}

/* ---- the background process ---- */

static int compare_descriptors(const void *a, const void *b)
{
	return *(const int *)a - *(const int *)b;
}

/* Whoever reads the command's output, and the node that watches its connection, must see them end. */
static void detach(struct relay *r)
{
	int null_fd = open("/dev/null", O_RDWR | O_CLOEXEC), next = STDERR_FILENO + 1;
	sigset_t none;

	for (int fd = 0; fd <= STDERR_FILENO; fd++)
		dup2(null_fd, fd);
	qsort(r->fd, r->count, sizeof *r->fd, compare_descriptors);
	for (size_t i = 0; i < r->count; next = r->fd[i++] + 1)
		if (r->fd[i] > next)
			fds_close_range((unsigned)next, (unsigned)r->fd[i] - 1, 0);
	fds_close_range((unsigned)next, ~0U, 0);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	if (chdir("/"))
		_exit(1);
}

static _Noreturn void run_relay(struct relay *r)
{
	struct pollfd *watched = calloc(r->count * X11_LINK_WATCHED + 1, sizeof *watched);
	size_t *first = calloc(r->count + 1, sizeof *first);

	if (!watched || !first)
		_exit(1);
	/* The first round does not wait: frames may have arrived behind a node's reply. */
	for (int timeout = 0; r->count; timeout = -1) {
		size_t used = 0, kept = 0;

		for (size_t i = 0; i < r->count; i++) {
			first[i] = used;
			used += x11_link_watch(r->link[i], watched + used);
		}
		if (poll(watched, used, timeout) < 0 && errno != EINTR)
			_exit(1);
		for (size_t i = 0; i < r->count; i++)
			if (x11_link_serve(r->link[i], watched + first[i]))
				r->link[kept++] = r->link[i];
			else
				x11_link_free(r->link[i]);
		r->count = kept;
	}
	_exit(0);
}

/* The relay is a grandchild in a session of its own: Ctrl-C and Ctrl-Z pass it by, and it outlives
 * salloc --no-shell. */
static int start_relay(struct relay *r, struct mu_err *err)
{
	int status = 0;
	pid_t pid = fork();

	if (pid == 0) {
		setsid();
		detach(r);
		pid = fork();
		if (pid == 0)
			run_relay(r);
		_exit(pid < 0 ? errno : 0);
	}
	while (pid > 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR)
		;
	if (pid < 0 || status)
		return mu_fail(err, MU_EIO, "cannot start the X11 relay: %s",
			       strerror(pid < 0 ? errno : WEXITSTATUS(status)));
	return 0;
}

/* ---- the nodes ---- */

static int check_running(struct cli *c, struct cli_job *job, struct mu_err *err)
{
	int code = cli_job_fetch(c, job, err);

	if (!code && (job->row->state != JOB_RUNNING || !job->row->n_alloc))
		return mu_fail(err, MU_EALREADYDONE, "job %u is not running", job->job);
	return code;
}

/* The node may not know the job yet, and its prolog may take any time. */
static int connect_node(struct cli *c, struct cli_job *job, const char *node, struct relay *r,
			struct mu_err *err)
{
	struct cli_door door = {.node = node};
	struct pollfd stop = {c->stop ? *c->stop : -1, POLLIN, 0};
	int code = cli_door_find(c, &door, err), unknown = 0;
	uint8_t request[4];

	mu_put_be32(request, job->job);
	for (int msec = RETRY_FIRST_MSEC; !code;
	     msec = msec * 2 < RETRY_MAX_MSEC ? msec * 2 : RETRY_MAX_MSEC) {
		struct stream_reader reader = {0};
		Mu__StepGranted *granted = NULL;
		int *fd = &r->fd[r->count];

		code = cli_door_ask(c, job, &door, STREAM_X11, (struct mu_view){request, sizeof request}, fd,
				    &reader, &granted, err);
		if (code == 0) {
			r->link[r->count++] =
			    x11_link_new(*fd, &reader, NULL, x11_display_connect, &r->display);
			return 0;
		}
		bool may_pass = code == MU_EJOBID || code == MU_ECONNECT;

		if (code < 0 && (!may_pass || ++unknown == UNKNOWN_JOB_TRIES))
			break;
		code = poll(&stop, 1, msec) > 0 ? mu_fail(err, MU_EIO, "interrupted by a signal")
						: check_running(c, job, err);
	}
	mu_wrap(err, "X11 forwarding to %s failed%s", node,
		code == MU_ECONNECT ? " (its agent is down)" : "");
	return err->code = MU_EIO;
}

int cli_x11_forward(struct cli *c, const struct cli_args *args, uint32_t job_id, struct mu_err *err)
{
	enum node_choice choice = parse_choice(cli_args_value(args, OPT_x11));
	struct cli_job job = {.job = job_id};
	struct rlimit files = {0};
	struct relay r = {0};

	if (!cli_args_has(args, OPT_x11))
		return 0;
	if (read_request(c, cli_args_value(args, OPT_x11), &r.display, err) || check_running(c, &job, err))
		return err->code;
	const Mu__JobRow *row = job.row;
	size_t first = choice == LAST_NODE ? row->n_alloc - 1 : 0,
	       end = choice == FIRST_NODE ? 1 : row->n_alloc;
	bool raised = getrlimit(RLIMIT_NOFILE, &files) == 0 &&
		      setrlimit(RLIMIT_NOFILE, &(struct rlimit){files.rlim_max, files.rlim_max}) == 0;
	int code = 0;

	r.link = (struct x11_link **)mu_arena_alloc(&c->arena, row->n_alloc * sizeof(struct x11_link *));
	r.fd = mu_arena_alloc(&c->arena, row->n_alloc * sizeof *r.fd);
	for (size_t i = first; i < end && !code; i++)
		code = connect_node(c, &job, row->alloc[i]->node, &r, err);
	if (!code)
		code = start_relay(&r, err);
	for (size_t i = 0; i < r.count; i++)
		x11_link_free(r.link[i]);
	if (raised)
		(void)setrlimit(RLIMIT_NOFILE, &files);
	return code;
}
