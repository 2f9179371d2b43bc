/* log/ctld/site/program.c: see program.h. */
#include "log/ctld/site/program.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "log/ctld/runtime/post.h"
#include "log/os/clock.h"
#include "log/os/diag.h"
#include "log/os/files.h"
#include "log/os/spawn.h"

enum { POLL_MSEC_MAX = 50, KEPT_OUTPUT_BYTES = 4096 };

struct run {
	struct ctl *ctl;
	struct mu_arena arena;
	struct ctl_program program; /* without argv and env */
	char **argv, **env;
	size_t env_count;
	char *file_path;
	int input_fd, output_fd;
	struct ctl_program_result result;
};

static struct run *runs[CTL_PROGRAMS_MAX]; /* core thread */

bool ctl_program_can_run_as(uint32_t uid)
{
	return geteuid() == 0 || geteuid() == uid;
}

/* ---- the watching thread ---- */

/* Returns 0 or an errno value, as the next functions do. */
static int write_file(struct run *r)
{
	char *path = mu_arena_printf(&r->arena, "%s/program-input.XXXXXX", r->ctl->run_dir);
	int fd = mkostemp(path, O_CLOEXEC);

	if (fd < 0)
		return errno;
	r->file_path = path;
	r->env[r->env_count++] = mu_arena_printf(&r->arena, "%s=%s", r->program.file_variable, path);
	int error = -files_write_fd(fd, r->program.file.data, r->program.file.len);
	if (!error && r->program.as_user && fchown(fd, r->program.uid, (gid_t)-1))
		error = errno;
	close(fd);
	return error;
}

static int prepare(struct run *r)
{
	char absolute[PATH_MAX];
	const char *conf = r->ctl->opt.conf_path;
	bool has_path = false, has_conf = false;

	for (size_t i = 0; i < r->env_count; i++) {
		has_path |= strncmp(r->env[i], "PATH=", 5) == 0;
		has_conf |= strncmp(r->env[i], "SLURM_CONF=", 11) == 0;
	}
	if (!has_path)
		r->env[r->env_count++] = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
	if (!has_conf && conf)
		r->env[r->env_count++] = mu_arena_printf(
		    &r->arena, "SLURM_CONF=%s", *conf != '/' && realpath(conf, absolute) ? absolute : conf);
	r->input_fd = memfd_create("program-input", MFD_CLOEXEC);
	r->output_fd = memfd_create("program-output", MFD_CLOEXEC);
	if (r->input_fd < 0 || r->output_fd < 0 || fcntl(r->output_fd, F_SETFL, O_APPEND))
		return errno;
	int error = -files_write_fd(r->input_fd, r->program.input.data, r->program.input.len);
	(void)lseek(r->input_fd, 0, SEEK_SET);
	return error || !r->program.file_variable ? error : write_file(r);
}

static int spawn(struct run *r, pid_t *ret_pid)
{
	struct spawn s = {.argv = r->argv,
			  .env = r->env,
			  .dir = "/",
			  .fd = {SPAWN_FD(r->input_fd), SPAWN_FD(r->output_fd), SPAWN_FD(r->output_fd)},
			  .isolation = SPAWN_SESSION,
			  .as_user = r->program.as_user,
			  .uid = r->program.uid,
			  .gid = r->program.gid};

	return -spawn_start(&s, ret_pid);
}

/* The output is a file and not a pipe, so that the program survives musterd. Only its start takes memory. */
static void discard_excess_output(int fd)
{
	struct stat st;

	if (fstat(fd, &st) == 0 && st.st_size > KEPT_OUTPUT_BYTES)
		(void)fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, KEPT_OUTPUT_BYTES,
				st.st_size);
}

static void wait_for_exit(struct run *r, pid_t pid)
{
	int64_t deadline_usec = clock_mono_usec() + (int64_t)r->program.limit_sec * 1000000;

	for (unsigned msec = 1; waitpid(pid, &r->result.wait_status, WNOHANG) == 0;) {
		if (!r->result.timed_out && clock_mono_usec() >= deadline_usec) {
			r->result.timed_out = true;
			kill(-pid, SIGKILL);
		}
		discard_excess_output(r->output_fd);
		clock_sleep_msec(msec);
		msec += msec < POLL_MSEC_MAX;
	}
}

static void read_output(struct run *r)
{
	char *text = r->result.output;
	ssize_t len = pread(r->output_fd, text, sizeof r->result.output - 1, 0);

	for (ssize_t i = 0; i < len; i++)
		if ((unsigned char)text[i] < ' ' || text[i] == 0x7f)
			text[i] = ' ';
	while (len > 0 && text[len - 1] == ' ')
		text[--len] = 0;
}

/* The kernel reports a fault in a script's first line as a missing file or an unknown format. NULL if there is none. */
static const char *first_line_fault(const char *path, int error)
{
	char line[256];

	if (error != ENOENT && error != ENOEXEC)
		return NULL;
	if (files_read_start(path, line, sizeof line) < 0 || strncmp(line, "\177ELF", 4) == 0)
		return NULL;
	if (strncmp(line, "\xef\xbb\xbf", 3) == 0)
		return "it starts with a byte order mark";
	if (strncmp(line, "#!", 2) != 0)
		return "it does not start with #! and an interpreter";
	if (line[strcspn(line, "\r\n")] == '\r')
		return "it has DOS line ends (CRLF)";
	return error == ENOENT ? "the interpreter in its first line does not exist" : NULL;
}

static void describe_result(struct run *r, int error)
{
	struct ctl_program_result *result = &r->result;
	int status = result->wait_status;
	const char *fault = first_line_fault(r->argv[0], error);

	errno = error;
	if (fault)
		snprintf(result->text, sizeof result->text, "could not be run: %s", fault);
	else if (error)
		snprintf(result->text, sizeof result->text, "could not be run: %m");
	else if (result->timed_out)
		snprintf(result->text, sizeof result->text, "was killed after %u s", r->program.limit_sec);
	else if (WIFSIGNALED(status))
		snprintf(result->text, sizeof result->text, "was ended by signal %d", WTERMSIG(status));
	else if (WEXITSTATUS(status))
		snprintf(result->text, sizeof result->text, "exited with code %d", WEXITSTATUS(status));
	result->ok = !result->text[0];
}

static void release_run(struct run *r)
{
	for (size_t i = 0; i < CTL_PROGRAMS_MAX; i++)
		if (runs[i] == r)
			runs[i] = NULL;
	mu_arena_free(&r->arena);
	free(r);
}

static void deliver_result(struct ctl *c, void *arg)
{
	struct run *r = arg;
	struct ctl_program_result result = r->result;
	ctl_program_fn done = r->program.done;
	void *done_arg = r->program.arg;

	if (!result.ok)
		diag_error("%s %s %s%s%s", r->program.name, r->argv[0], result.text,
			   *result.output ? ": " : ".", result.output);
	release_run(r);
	if (done && !c->closing)
		done(c, &result, done_arg);
}

static void *watch_program(void *arg)
{
	struct run *r = arg;
	pid_t pid = 0;
	int error = prepare(r);

	if (!error)
		error = spawn(r, &pid);
	if (!error) {
		r->result.started = true;
		wait_for_exit(r, pid);
		read_output(r);
	}
	describe_result(r, error);
	if (r->input_fd >= 0)
		close(r->input_fd);
	if (r->output_fd >= 0)
		close(r->output_fd);
	if (r->file_path)
		unlink(r->file_path);
	ctl_post(r->ctl, deliver_result, r);
	return NULL;
}

/* ---- the core thread ---- */

/* Leaves AFTER entries free behind the copy. */
static char **copy_words(struct mu_arena *arena, const char *const *words, size_t after, size_t *ret_count)
{
	size_t count = 0;

	while (words && words[count])
		count++;
	char **copy = mu_arena_alloc(arena, (count + after + 1) * sizeof *copy);
	memset(copy, 0, (count + after + 1) * sizeof *copy);
	for (size_t i = 0; i < count; i++)
		copy[i] = mu_arena_strdup(arena, words[i]);
	*ret_count = count;
	return copy;
}

static struct mu_view copy_bytes(struct mu_arena *arena, struct mu_view bytes)
{
	return bytes.len ? (struct mu_view){memcpy(mu_arena_alloc(arena, bytes.len), bytes.data, bytes.len),
					    bytes.len}
			 : bytes;
}

static void copy_program(struct run *r, const struct ctl_program *program)
{
	size_t count;

	r->program = *program;
	r->program.name = mu_arena_strdup(&r->arena, program->name);
	r->program.input = copy_bytes(&r->arena, program->input);
	r->program.file = copy_bytes(&r->arena, program->file);
	if (program->file_variable)
		r->program.file_variable = mu_arena_strdup(&r->arena, program->file_variable);
	r->env = copy_words(&r->arena, program->env, 3, &r->env_count);
	r->argv = copy_words(&r->arena, program->argv, 0, &count);
}

int ctl_program_start(struct ctl *c, const struct ctl_program *program, struct mu_err *err)
{
	size_t slot = 0;
	pthread_t thread;

	if (program->argv[0][0] != '/')
		return mu_fail(err, MU_EINVAL, "%s=%s must be an absolute path", program->name,
			       program->argv[0]);
	if (program->as_user && !ctl_program_can_run_as(program->uid))
		return mu_fail(err, MU_EINVAL, "%s cannot run as uid %u, because SlurmUser is not root",
			       program->name, program->uid);
	while (slot < CTL_PROGRAMS_MAX && runs[slot])
		slot++;
	struct run *r = slot < CTL_PROGRAMS_MAX ? calloc(1, sizeof *r) : NULL;
	if (!r)
		return mu_fail(err, MU_ELIMIT, "%s must wait: %d site programs are running", program->name,
			       CTL_PROGRAMS_MAX);
	r->ctl = c;
	r->input_fd = r->output_fd = -1;
	copy_program(r, program);
	runs[slot] = r;
	if (pthread_create(&thread, NULL, watch_program, r)) {
		release_run(r);
		return mu_fail(err, MU_ELIMIT, "%s must wait: no thread can be created", program->name);
	}
	pthread_detach(thread);
	return 0;
}
