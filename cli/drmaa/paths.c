/* cli/drmaa/paths.c: see paths.h. */
#include "cli/drmaa/paths.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/drmaa/drmaa.h"
#include "cli/drmaa/warning.h"
#include "cli/submit/submitter.h"
#include "log/os/nss.h"

#define INDEX DRMAA_PLACEHOLDER_INCR

enum { PATTERN_WIDTH_MAX = 10 }; /* sbatch(1). "%20a" is more likely a part of a URL. */

struct reader {
	const struct dr_values *values;
	bool is_bulk;
	enum dr_compatibility compatibility;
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

/* Whether TEXT has a pattern whose value differs between jobs. As plain text, it would make them share one file. */
static bool has_job_pattern(const char *text)
{
	while ((text = strchr(text, '%'))) {
		const char *letter = text + 1 + strspn(text + 1, "0123456789");

		if (!*letter)
			return false;
		if (strchr("AabJjNrSux", *letter) && strtoul(text + 1, NULL, 10) <= PATTERN_WIDTH_MAX)
			return true;
		text = letter + 1;
	}
	return false;
}

/* How much of PATH names a directory that exists, or an input file. An output file may be left from an earlier job. */
static size_t existing_length(const struct reader *r, enum dr_attribute attribute, const char *dir,
			      const char *path)
{
	const char *base = path[0] != '/' && dir ? mu_arena_printf(r->arena, "%s/", dir) : "";
	char *full = mu_arena_printf(r->arena, "%s%s", base, path);
	char *own = full + strlen(base);

	if (attribute == DR_INPUT_PATH && access(full, F_OK) == 0)
		return strlen(own);
	for (char *slash; (slash = strrchr(own, '/'));) {
		*slash = '\0';
		if (access(full, F_OK) == 0)
			return strlen(own);
	}
	return 0;
}

/* Escapes the percent signs of PATH that are plain text. For slurm-drmaa, none is. */
static const char *escape_plain_text(const struct reader *r, enum dr_attribute attribute, const char *dir,
				     const char *path)
{
	if (!strchr(path, '%') || strchr(path, '\\'))
		return path;
	size_t len = existing_length(r, attribute, dir, path);

	if (!has_job_pattern(path + len))
		len = strlen(path);
	const char *plain = mu_arena_printf(r->arena, "%.*s", (int)len, path);

	if (!strchr(plain, '%') ||
	    dr_follows_slurm_drmaa(
		r->compatibility,
		"a %% in %s is read as plain text, but by slurm-drmaa as a pattern of sbatch",
		dr_attributes[attribute].name))
		return path;
	return mu_arena_printf(r->arena, "%s%s", dr_replace(plain, "%", "%%", r->arena), path + len);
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
	path = escape_plain_text(r, attribute, paths->dir, path);
	if (path[0] != '/' && paths->dir != paths->start_dir)
		path = mu_arena_printf(r->arena, "%s/%s", dr_replace(paths->dir, "%", "%%", r->arena), path);
	if (strchr(path, '\\') && strstr(path, INDEX))
		return refuse(
		    r, attribute,
		    "a backslash turns patterns off, so all indexes would share one file; remove it");
	*ret_pattern = dr_replace(path, INDEX, "%a", r->arena);
	return 0;
}

int dr_paths_read(const struct dr_values *values, bool is_bulk, enum dr_compatibility compatibility,
		  struct mu_arena *arena, struct dr_paths *ret, struct mu_err *err)
{
	const struct reader r = {values, is_bulk, compatibility, arena, err};
	struct dr_paths paths = {0};

	if (read_dir(&r, &paths) || read_file(&r, DR_INPUT_PATH, &paths, &paths.input) ||
	    read_file(&r, DR_OUTPUT_PATH, &paths, &paths.output) ||
	    read_file(&r, DR_ERROR_PATH, &paths, &paths.error))
		return err->code;
	*ret = paths;
	return 0;
}
