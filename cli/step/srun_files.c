/* cli/step/srun_files.c: --input, --output and --error as far as they are srun's: files that all tasks share, and
 * the output of one task alone. The step manager, who knows the letters of their names, says which files
 * these are; those of single tasks or nodes are opened by shepherds. */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/step/srun.h"
#include "log/client/output_path.h"
#include "proto/schema/bytes.h"
#include "proto/value/pattern.h"

static char *text_of(struct srun *s, ProtobufCBinaryData name)
{
	return mu_arena_printf(&s->cli->arena, "%.*s", (int)name.len, name.len ? (char *)name.data : "");
}

static bool is_number(const char *text)
{
	return *text && !text[strspn(text, "0123456789")];
}

static int cannot_open(int fd, const char *path, struct mu_err *err)
{
	static const char *const word[] = {"stdin", "stdout", "stderr"};

	return mu_fail(err, MU_EIO, "Could not open %s file %s: %s", word[fd], path, strerror(errno));
}

/* Tasks run by the time that a file is opened: what can be seen before keeps them from starting. */
static int check_file(struct srun *s, const Mu__StepAsk *ask, int fd, char *path, struct mu_err *err)
{
	if (!*path || is_number(path) || strpbrk(path, "%\\") || strcmp(path, "all") == 0 ||
	    strcmp(path, "none") == 0)
		return 0;
	if (*path != '/')
		path = mu_arena_printf(&s->cli->arena, "%s/%s", text_of(s, ask->work_dir), path);
	if (fd && (errno = -output_path_prepare(path)))
		return cannot_open(fd, path, err);
	if (access(path, fd ? W_OK : R_OK) == 0 ||
	    (fd && errno == ENOENT && access(dirname(mu_arena_strdup(&s->cli->arena, path)), W_OK) == 0))
		return 0;
	return cannot_open(fd, path, err);
}

/* A file that srun opens itself is relative to its own directory, not to the tasks' --chdir. */
static ProtobufCBinaryData resolve(struct srun *s, ProtobufCBinaryData name)
{
	char *text = text_of(s, name), cwd[PATH_MAX];
	bool selects_tasks = is_number(text) || strcmp(text, "all") == 0 || strcmp(text, "none") == 0;

	if (!*text || *text == '/' || selects_tasks || !mu_pattern_shared(text) || !cli_args_has(s->args, OPT_chdir))
		return name;
	/* The directory becomes a part of the pattern. */
	if (!getcwd(cwd, sizeof cwd) || strpbrk(cwd, "%\\"))
		return name;
	return mu_bytes_of(mu_arena_printf(&s->cli->arena, "%s/%s", cwd, text));
}

int srun_files_ask(struct srun *s, Mu__StepAsk *ask, const Mu__JobSpec *spec, struct mu_err *err)
{
	static uint8_t all[] = "all";
	ProtobufCBinaryData *name[] = {&ask->std_out, &ask->std_err};

	ask->has_std_in = spec->std_in.len > 0;
	ask->has_std_out = spec->std_out.len > 0;
	ask->has_std_err = spec->std_err.len > 0;
	ask->std_in = resolve(s, spec->std_in);
	ask->std_out = resolve(s, spec->std_out);
	ask->std_err = resolve(s, spec->std_err);
	int rc = check_file(s, ask, STDIN_FILENO, text_of(s, ask->std_in), err);

	ask->has_open_append = spec->has_open_append;
	ask->open_append = spec->open_append;
	s->append = spec->open_append;
	ask->has_srun_files = ask->srun_files =
	    !cli_args_has(s->args, OPT_pty) && (ask->has_std_in || ask->has_std_out || ask->has_std_err);
	for (int k = 0; k < 2 && !rc; k++) {
		char *text = text_of(s, *name[k]);

		rc = check_file(s, ask, k + 1, text, err);
		if (is_number(text) && strtoul(text, NULL, 10) < ask->ntasks) {
			s->sink[k].one_task = true;
			s->sink[k].task = (uint32_t)strtoul(text, NULL, 10);
			*name[k] = (ProtobufCBinaryData){sizeof all - 1, all};
		}
	}
	if (!ask->has_std_err)
		s->sink[1] = s->sink[0];
	return rc;
}

int srun_files_open(struct srun *s, struct mu_err *err)
{
	const Mu__StepGranted *g = s->granted;
	const ProtobufCBinaryData name[] = {g->std_in, g->std_out,
					    cli_args_has(s->args, OPT_error) ? g->std_err : g->std_out};
	int *const to[] = {&s->input, &s->sink[0].file, &s->sink[1].file};
	const int writing = O_WRONLY | O_CREAT | O_APPEND | (s->append || g->open_append ? 0 : O_TRUNC);

	for (int k = 0; k < 3; k++) {
		if (!name[k].len)
			continue;
		char *path = text_of(s, name[k]);
		if (k && (errno = -output_path_prepare(path)))
			return cannot_open(k, path, err);
		int fd = open(path, (k ? writing : O_RDONLY) | O_CLOEXEC | O_NOCTTY, 0666);

		if (fd < 0 || (*to[k] = fcntl(fd, F_DUPFD_CLOEXEC, 3)) < 0)
			return cannot_open(k, path, err);
		close(fd);
	}
	return 0;
}
