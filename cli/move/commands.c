/* See commands.h. */
#include "cli/move/commands.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <unistd.h>

#include "cli/client/ask.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/sacctmgr/sacctmgr.h"
#include "cli/scontrol/scontrol.h"
#include "log/client/progress.h"
#include "log/os/files.h"
#include "log/os/spawn.h"
#include "proto/base/compare.h"
#include "proto/base/printable.h"

enum { COMMAND_MSEC = 300000, OUTPUT_BYTES_MAX = 1 << 30, SCRIPT_WORDS_MAX = 16 };

/* A copy with room for one more word. */
static char **copy_words(const char *const *words, struct mu_arena *arena, size_t *ret_count)
{
	size_t count = 0;

	while (words[count])
		count++;
	char **copy = (char **)mu_arena_alloc(arena, (count + 2) * sizeof *copy);
	for (size_t i = 0; i < count; i++)
		copy[i] = mu_arena_strdup(arena, words[i]);
	*ret_count = count;
	return copy;
}

static const char *first_line(struct mu_buf *messages)
{
	char *rest = (char *)messages->data;

	return messages->len ? mu_mask_string(strsep(&rest, "\n")) : "no message";
}

/* Adds to RET_LINES the lines of MESSAGES that are not among the notices, without the name of COMMAND. Changes MESSAGES. */
static void add_complaints(const struct move *m, const char *command, char *messages,
			   struct mu_buf *ret_lines)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *prefix = mu_arena_printf(&arena, "%s: ", command);
	const char *notices = mu_arena_printf(&arena, "\n%s", m->slurm_notices ? m->slurm_notices : "");

	for (const char *line; (line = strsep(&messages, "\n"));) {
		if (mu_starts_with(line, prefix))
			line += strlen(prefix);
		bool is_empty =
		    !*line || strcmp(line, "error: ") == 0; /* sacctmgr goes on in the next line */

		if (!is_empty && !strstr(notices, mu_arena_printf(&arena, "\n%s\n", line)))
			mu_buf_printf(ret_lines, "%s\n", line);
	}
}

static void print_complaints(const struct move *m, const char *command, struct mu_buf *complaints)
{
	for (char *rest = (char *)complaints->data, *line; (line = strsep(&rest, "\n"));)
		if (*line)
			cli_warning(m->cli, "import: Slurm's %s says: %s", command, mu_mask_string(line));
}

static int spawn_command(const struct move *m, struct spawn command, int fd, struct mu_buf *ret_complaints,
			 struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf messages = {0};
	const char *libraries = getenv("LD_LIBRARY_PATH");
	int status = 0;

	/* Variables such as SQUEUE_USERS would hide jobs, so the caller's are not passed on. */
	command.env =
	    (char *const *)WORDS("PATH=/usr/bin:/bin", "TZ=UTC", "SLURM_TIME_FORMAT=%s", "SLURM_BITSTR_LEN=0",
				 mu_arena_printf(&arena, "SLURM_CONF=%s", m->slurm_conf),
				 libraries ? mu_arena_printf(&arena, "LD_LIBRARY_PATH=%s", libraries) : NULL);
	if (!command.program)
		command.program = mu_arena_printf(&arena, "%s/%s", m->slurm_bin, command.argv[0]);
	command.limit_msec = COMMAND_MSEC;
	command.fd[1] = SPAWN_FD(fd);
	command.fd[2] = SPAWN_OUTPUT;
	int code = fd < 0 ? -EBADF : spawn_run(&command, &messages, &status);

	if (!code && lseek(fd, 0, SEEK_SET))
		code = -errno;
	if (code)
		return mu_fail(err, MU_EIO, "cannot run %s: %s%s", command.program, strerror(-code),
			       code == -ENOENT ? "; name the directory of Slurm's commands with --slurm-bin"
					       : "");
	add_complaints(m, command.argv[0], (char *)messages.data, ret_complaints);
	if (!status)
		return 0;
	if (!ret_complaints->len)
		(void)files_read_fd(fd, SPAWN_OUTPUT_MAX, ret_complaints);
	return mu_fail(err, MU_EIO, "Slurm's %s failed: %s", command.argv[0], first_line(ret_complaints));
}

int slurm_spawn(const struct move *m, struct spawn command, int fd, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf complaints = {0};

	if (spawn_command(m, command, fd, &complaints, err))
		return err->code;
	print_complaints(m, command.argv[0], &complaints);
	return 0;
}

int move_memory_file(const void *data, size_t len)
{
	int fd = memfd_create("move", MFD_CLOEXEC);

	if (fd < 0 || !len || pwrite(fd, data, len, 0) == (ssize_t)len)
		return fd;
	close(fd);
	return -1;
}

static int read_output(const struct move *m, const char *const *words, struct mu_arena *arena, char **ret,
		       struct mu_buf *ret_complaints, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf output = {0};
	struct spawn command = {.argv = (char *const *)words, .fd = {SPAWN_NULL}};
	int fd = move_memory_file("", 0);
	int code = spawn_command(m, command, fd, ret_complaints, err);

	if (!code && files_read_fd(fd, OUTPUT_BYTES_MAX, &output))
		code = mu_fail(err, MU_EIO, "the output of Slurm's %s is larger than 1 GiB", words[0]);
	close(fd);
	*ret = mu_arena_strdup(arena, output.len ? (char *)output.data : "");
	return code;
}

int slurm_run(const struct move *m, const char *const *words, struct mu_arena *arena, char **ret,
	      struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf complaints = {0};

	if (read_output(m, words, arena, ret, &complaints, err))
		return err->code;
	if (complaints.len)
		return mu_fail(err, MU_EIO, "the answer of Slurm's %s may be incomplete, because it says: %s",
			       words[0], first_line(&complaints));
	return 0;
}

int slurm_run_first(struct move *m, const char *const *words, char **ret, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf notices = {0};

	if (read_output(m, words, &m->cli->arena, ret, &notices, err))
		return err->code;
	if (notices.len)
		m->slurm_notices = mu_arena_strdup(&m->cli->arena, (char *)notices.data);
	print_complaints(m, words[0], &notices);
	return 0;
}

/* INPUT is a descriptor as struct spawn takes it. */
static int change_with_input(const struct move *m, const char *const *words, int input, struct mu_err *err)
{
	int fd = move_memory_file("", 0);
	int code = slurm_spawn(m, (struct spawn){.argv = (char *const *)words, .fd = {input}}, fd, err);

	close(fd);
	return code;
}

int slurm_feed(const struct move *m, const char *const *words, const char *input, struct mu_err *err)
{
	int fd = move_memory_file(input, strlen(input));

	if (fd < 0)
		return mu_fail(err, MU_EIO, "cannot pass the input to %s: %s", words[0], strerror(errno));
	int code = change_with_input(m, words, SPAWN_FD(fd), err);

	close(fd);
	return code;
}

int slurm_change(const struct move *m, const char *const *words, struct mu_err *err)
{
	return m->plan ? 0 : change_with_input(m, words, SPAWN_NULL, err);
}

static char *empty_if_unset(char *value)
{
	if (strcmp(value, "(null)") == 0 || strcmp(value, "N/A") == 0)
		*value = 0;
	return value;
}

/* Slurm does not quote. Each cell ends with a random delimiter, so that no job's name can pass for other fields. */
int slurm_table(const struct move *m, const char *const *words, const char *const *columns,
		struct mu_arena *arena, struct slurm_table *ret, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf format = {0};
	size_t count, width = 0, cells = 0;
	char **line = copy_words(words, arena, &count), *text;
	uint64_t nonce;

	if (getrandom(&nonce, sizeof nonce, 0) != sizeof nonce)
		return mu_fail(err, MU_EIO, "cannot get random bytes: %s", strerror(errno));
	const char *delimiter = mu_arena_printf(arena, "<%016" PRIx64 ">", nonce);
	do
		mu_buf_printf(&format, "%s%s:%s", width ? "," : "--Format=", columns[width], delimiter);
	while (columns[++width]);
	line[count] = (char *)format.data;
	if (slurm_run(m, (const char *const *)line, arena, &text, err))
		return err->code;
	for (const char *p = text; (p = strstr(p, delimiter)); p++)
		cells++;
	char **cell = (char **)mu_arena_alloc(arena, (cells + 1) * sizeof *cell);
	for (size_t i = 0; i < cells; i++) {
		char *end = strstr(text, delimiter);

		*end = 0;
		cell[i] = empty_if_unset(text + (i % width == 0 && *text == '\n'));
		text = end + strlen(delimiter);
	}
	if (cells % width || text[strspn(text, "\n")])
		return mu_fail(err, MU_EIO,
			       "the output of Slurm's %s is cut off, or not in the requested format",
			       words[0]);
	*ret = (struct slurm_table){cell, cells / width};
	return 0;
}

char *slurm_value(const char *text, const char *key, struct mu_arena *arena)
{
	const char *at = strstr(text, key), *value = at ? at + strlen(key) : "";

	return empty_if_unset(mu_arena_printf(arena, "%.*s", (int)strcspn(value, " \n"), value));
}

/* Runs COMMAND in the context C, which it ends. RET_OUTPUT may be NULL. */
static int run_own(struct cli *c, int (*command)(struct cli *, int, char **), const char *const *words,
		   struct mu_buf *ret_output, struct mu_err *err)
{
	struct cli_result result = {0};
	char *output = NULL;
	size_t count, len = 0;
	int code = 0;

	c->result = &result;
	c->out = open_memstream(&output, &len);
	if (!c->out)
		abort();
	char **line = copy_words(words, &c->arena, &count);
	if (command(c, (int)count, line))
		code = mu_fail(err, MU_EINVAL, "%s %s failed: %s", c->name, words[0],
			       first_line(&result.messages));
	(void)fclose(c->out);
	if (ret_output)
		mu_buf_add(ret_output, output, len);
	free(output);
	cli_done(c);
	mu_buf_free(&result.json);
	mu_buf_free(&result.messages);
	return code;
}

int own_scontrol(const struct move *m, const char *const *words, struct mu_err *err)
{
	if (m->plan)
		return 0;
	struct cli c = cli_child(m->cli, "scontrol", MU_SCONTROL);

	return run_own(&c, cli_scontrol, words, NULL, err);
}

int own_sacctmgr(const struct move *m, const char *const *words, struct mu_buf *ret_output,
		 struct mu_err *err)
{
	struct cli c = cli_child(m->cli, "sacctmgr", MU_SACCTMGR);

	return run_own(&c, cli_sacctmgr, words, ret_output, err);
}

int move_script(const struct move *m, const char *const *words, struct mu_err *err)
{
	const char *argv[SCRIPT_WORDS_MAX] = {spawn_find(words[0], SPAWN_LIBEXEC, &m->cli->arena),
					      m->slurm_bin, m->slurm_conf, m->slurm_cluster};
	int status = 0;

	for (size_t i = 1; words[i]; i++)
		argv[i + 3] = words[i];
	(void)fflush(stdout);
	if (!argv[0] || spawn_run(&(struct spawn){.argv = (char *const *)argv}, NULL, &status))
		return mu_fail(err, MU_EIO, "cannot run libexec/muster/%s; install Muster again", words[0]);
	return status ? mu_fail(err, MU_EIO, "stopped; correct the above, and repeat the command") : 0;
}

void move_report(const char *format, ...)
{
	char line[2048];
	va_list args;

	va_start(args, format);
	(void)vsnprintf(line, sizeof line, format, args);
	va_end(args);
	progress_pause();
	puts(mu_mask_string(line));
	(void)fflush(stdout);
	progress_resume();
}
