/* cli/drmaa/paths.c: see paths.h. */
#include "cli/drmaa/paths.h"

#include <string.h>
#include <unistd.h>

#include "cli/drmaa/drmaa.h"
#include "cli/submit/submitter.h"
#include "log/os/nss.h"

#define INDEX DRMAA_PLACEHOLDER_INCR

struct reader {
	const struct dr_values *values;
	bool is_bulk;
	struct mu_arena *arena;
	struct mu_err *err;
};

char *dr_replace(const char *text, const char *old_text, const char *new_text, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf head = {0};

	for (const char *found; (found = strstr(text, old_text)); text = found + strlen(old_text))
		mu_buf_printf(&head, "%.*s%s", (int)(found - text), text, new_text);
	return mu_arena_printf(arena, "%s%s", head.len ? (const char *)head.data : "", text);
}

/* What follows MARKER at the start of PATH, as a relative path. NULL if PATH does not start with it. */
static const char *below(const char *path, const char *marker)
{
	if (strncmp(path, marker, strlen(marker)) != 0)
		return NULL;
	path += strlen(marker);
	return path + strspn(path, "/");
}

static int refuse(const struct reader *r, enum dr_attribute attribute, const char *why)
{
	return mu_fail(r->err, DRMAA_ERRNO_INVALID_ATTRIBUTE_VALUE, "Invalid %s \"%.200s\": %s",
		       dr_attributes[attribute].name, dr_scalar(r->values, attribute), why);
}

/* Replaces the marker of the home directory in *PATH, and checks that of the index. */
static int resolve(const struct reader *r, enum dr_attribute attribute, const char **path)
{
	const char *rest = below(*path, DRMAA_PLACEHOLDER_HD);

	if (!r->is_bulk && strstr(*path, INDEX))
		return refuse(r, attribute, "only the jobs of drmaa_run_bulk_jobs have an index");
	if (!rest)
		return 0;
	const struct passwd *user = nss_user_by_id(geteuid(), r->arena);

	if (!user || user->pw_dir[0] != '/')
		return refuse(r, attribute,
			      "this host does not know the user's home directory; give an absolute path");
	*path = mu_arena_printf(r->arena, "%s%s%s", user->pw_dir, *rest ? "/" : "", rest);
	return 0;
}

static int read_dir(const struct reader *r, struct dr_paths *paths)
{
	const char *dir = dr_scalar(r->values, DR_WD);

	if (!dir)
		return 0;
	if (resolve(r, DR_WD, &dir))
		return r->err->code;
	paths->start_dir = paths->dir = cli_absolute_path(r->arena, dir);
	const char *index = strstr(paths->dir, INDEX);

	if (index) {
		const char *slash = memrchr(paths->dir, '/', (size_t)(index - paths->dir));
		int len = slash > paths->dir ? (int)(slash - paths->dir) : 1;

		paths->start_dir = mu_arena_printf(r->arena, "%.*s", len, paths->dir);
	}
	return 0;
}

/* A file is given as "[HOST]:PATH". Without a transfer of files, the standard ignores the host. */
static int read_file(const struct reader *r, enum dr_attribute attribute, const struct dr_paths *paths,
		     const char **ret_pattern)
{
	const char *path = dr_scalar(r->values, attribute);

	if (!path)
		return 0;
	size_t host_len = strcspn(path, ":/$");

	if (path[host_len] == ':')
		path += host_len + 1;
	const char *relative = below(path, DRMAA_PLACEHOLDER_WD);

	if (relative)
		path = relative;
	else if (!*path)
		return refuse(r, attribute, "give [HOST]:PATH");
	if (resolve(r, attribute, &path))
		return r->err->code;
	if (!*path)
		return refuse(r, attribute, "name a file in that directory");
	if (path[0] != '/' && paths->dir != paths->start_dir)
		path = mu_arena_printf(r->arena, "%s/%s", paths->dir, path);
	if (strchr(path, '\\')) /* A pattern has no way to write one. */
		return refuse(r, attribute,
			      "the path of a job's file cannot contain a backslash; choose another");
	*ret_pattern = dr_replace(dr_replace(path, "%", "%%", r->arena), INDEX, "%a", r->arena);
	return 0;
}

int dr_paths_read(const struct dr_values *values, bool is_bulk, struct mu_arena *arena, struct dr_paths *ret,
		  struct mu_err *err)
{
	const struct reader r = {values, is_bulk, arena, err};
	struct dr_paths paths = {0};

	if (read_dir(&r, &paths) || read_file(&r, DR_INPUT_PATH, &paths, &paths.input) ||
	    read_file(&r, DR_OUTPUT_PATH, &paths, &paths.output) ||
	    read_file(&r, DR_ERROR_PATH, &paths, &paths.error))
		return err->code;
	*ret = paths;
	return 0;
}
