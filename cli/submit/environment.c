/* cli/submit/environment.c: which variables a job takes along. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <strings.h>
#include <sys/resource.h>

#include "cli/submit/environment.h"
#include "cli/submit/spec.h"
#include "proto/value/export_list.h"

static void put(struct mu_buf *out, const char *text, size_t len)
{
	mu_buf_add(out, text, len);
	mu_buf_add(out, "", 1);
}

static const char *find(char *const *list, const char *name, size_t len)
{
	for (; *list; list++) {
		if (strncmp(*list, name, len) == 0 && (*list)[len] == '=')
			return *list;
	}
	return NULL;
}

static bool is_ours(const char *entry)
{
	return strncmp(entry, "SLURM", 5) == 0;
}

/* Speaks for the user as long as it lives: a job gets it only where --export names it. */
static bool is_token(const char *entry)
{
	return strncmp(entry, "SLURM_JWT=", 10) == 0;
}

int cli_environment_make(const char *export_text, char *const *list, struct mu_buf *out, struct mu_err *err)
{
	struct mu_buf word MU_CLEANUP(mu_buf_free) = {0}, set MU_CLEANUP(mu_buf_free) = {0};
	bool all = !export_text || !*export_text, nil = false;

	/* First what is named or set, so that it wins over what ALL brings. */
	for (const char *p = export_text ? export_text : ""; *p;) {
		const char *text, *equals;
		size_t len;

		p = mu_export_next(p, &word);
		text = (char *)word.data;
		equals = strchr(text, '=');
		len = equals ? (size_t)(equals - text) : strlen(text);
		if (!*text || strcasecmp(text, "NONE") == 0)
			continue;
		if (strcasecmp(text, "ALL") == 0) {
			all = true;
		} else if (strcasecmp(text, "NIL") == 0) {
			nil = true;
		} else if (!len) {
			return mu_fail(err, MU_EINVAL,
				       "Invalid --export specification: \"%s\" is not a valid variable name",
				       text);
		} else if (equals) {
			put(&set, text, strlen(text));
		} else {
			/* As in Slurm, any other word is the name of a variable, which need not exist. */
			const char *entry = find(list, text, len);

			if (entry)
				put(&set, entry, strlen(entry));
		}
	}
	for (char *const *e = list; *e; e++) {
		size_t name = strcspn(*e, "=");
		bool replaced = false;

		if (((!all || nil) && !is_ours(*e)) || is_token(*e) || strncmp(*e, "SLURM_PRIO_PROCESS=", 19) == 0)
			continue;
		for (size_t at = 0; at < set.len; at += strlen((char *)set.data + at) + 1) {
			if (strncmp((char *)set.data + at, *e, name + 1) == 0)
				replaced = true;
		}
		if (!replaced)
			put(out, *e, strlen(*e));
	}
	mu_buf_add(out, set.data, set.len);
	return 0;
}

/* Is NAME one of the words of --propagate (ALL for every one, RLIMIT_ may stand before it)? */
static bool is_named(const char *list, const char *name)
{
	for (const char *p = list; *p; p += strcspn(p, ",") + (p[strcspn(p, ",")] == ',')) {
		const char *word = strncasecmp(p, "RLIMIT_", 7) == 0 ? p + 7 : p;
		size_t len = strcspn(word, ",");

		if ((len == 3 && strncasecmp(word, "ALL", 3) == 0) ||
		    (len == strlen(name) && strncasecmp(word, name, len) == 0))
			return true;
	}
	return false;
}

int cli_environment_check_limits(const char *propagate, struct mu_err *err)
{
	static const char *const known[] = {
#define MU_RLIMIT(name) #name,
#include "proto/value/rlimits.def"
#undef MU_RLIMIT
	    "ALL", "NONE"};

	for (const char *p = propagate; *p; p += strcspn(p, ",") + (p[strcspn(p, ",")] == ',')) {
		bool found = false;

		for (size_t i = 0; i < sizeof known / sizeof *known; i++) {
			const char *word = strncasecmp(p, "RLIMIT_", 7) == 0 ? p + 7 : p;

			found = found || (strcspn(word, ",") == strlen(known[i]) &&
					  strncasecmp(word, known[i], strlen(known[i])) == 0);
		}
		if (!found)
			return mu_fail(err, MU_EINVAL,
				       "--propagate=%s: %.*s is not a resource limit; use ALL, NONE, AS, "
				       "CORE, CPU, DATA, FSIZE, MEMLOCK, NOFILE, NPROC, RSS or STACK",
				       propagate, (int)strcspn(p, ","), p);
	}
	return 0;
}

void cli_environment_limits(const char *propagate, struct mu_buf *out)
{
	static const struct {
		const char *name;
		int resource;
	} row[] = {
#define MU_RLIMIT(name) {#name, RLIMIT_##name},
#include "proto/value/rlimits.def"
#undef MU_RLIMIT
	};

	for (size_t i = 0; i < sizeof row / sizeof *row; i++) {
		struct rlimit limit;

		if (propagate && *propagate && !is_named(propagate, row[i].name))
			continue;
		if (getrlimit((__rlimit_resource_t)row[i].resource, &limit) == 0)
			mu_buf_printf(out, "SLURM_RLIMIT_%s=%s%llu%c", row[i].name, propagate ? "U" : "",
				      (unsigned long long)limit.rlim_cur, 0);
	}
	mu_buf_printf(out, "SLURM_PRIO_PROCESS=%d%c", getpriority(PRIO_PROCESS, 0), 0);
}

char *cli_find_program(struct mu_arena *arena, const char *name)
{
	return cli_find_file(arena, name, X_OK);
}

char *cli_find_file(struct mu_arena *arena, const char *name, int mode)
{
	const char *path = getenv("PATH");

	if (strchr(name, '/'))
		return access(name, mode) ? NULL : mu_arena_strdup(arena, name);
	for (path = path ? path : "/usr/local/bin:/usr/bin:/bin"; *path;) {
		int len = (int)strcspn(path, ":");
		char *full = mu_arena_printf(arena, "%.*s/%s", len ? len : 1, len ? path : ".", name);

		if (access(full, mode) == 0)
			return full;
		path += len + (path[len] == ':');
	}
	return NULL;
}
