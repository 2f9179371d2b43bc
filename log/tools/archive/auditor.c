/* log/tools/archive/auditor.c: finds and runs the muster-history programs of other versions. */
#include "log/tools/archive/auditor.h"
#include "log/os/spawn.h"
#include "proto/schema/level.h"

#include <dirent.h>
#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

/* Release 0.1.0 has no `audit version`. */
enum { RELEASE_PLANNER = 10 };

static const char *text_of(const struct mu_buf *buf)
{
	return buf->len ? (const char *)buf->data : "";
}

/* Runs ARGV and collects both of its output streams. Returns its exit status, or -1 with the cause in OUTPUT. */
static int run(const char *const *argv, struct mu_buf *output)
{
	struct spawn s = {.argv = (char *const *)argv, .fd = {SPAWN_NULL, SPAWN_OUTPUT, SPAWN_OUTPUT}};
	int status = 0;

	mu_buf_reset(output);
	int failure = -spawn_run(&s, output, &status);

	if (!failure && WIFEXITED(status))
		return WEXITSTATUS(status);
	mu_buf_reset(output);
	mu_buf_str(output, failure ? strerror(failure) : strsignal(WTERMSIG(status)));
	return -1;
}

static const char *first_line(const struct mu_buf *output, struct mu_arena *arena)
{
	const char *text = text_of(output);

	return *text ? mu_arena_printf(arena, "%.*s", (int)strcspn(text, "\n"), text) : "no output";
}

/* Reads the number that follows LABEL. */
static bool find_number(const struct mu_buf *output, const char *label, uint64_t *ret)
{
	const char *at = strstr(text_of(output), label);

	if (!at || !strspn(at + strlen(label), "0123456789"))
		return false;
	*ret = strtoull(at + strlen(label), NULL, 10);
	return true;
}

static struct auditor identify(const char *path, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf output = {0};
	struct auditor auditor = {.path = mu_arena_strdup(arena, path)};
	uint64_t planner = 0, level = 0;
	int status = run((const char *const[]){path, "--help", NULL}, &output);

	if (status)
		auditor.failure = first_line(&output, arena);
	else if (!strstr(text_of(&output), "Usage: muster-history"))
		auditor.failure = "it is not a muster-history program";
	else if (!strstr(text_of(&output), "audit version"))
		planner = RELEASE_PLANNER, level = SCH_LEVEL_OF_FIRST_RELEASE;
	else if (run((const char *const[]){path, "audit", "version", NULL}, &output) ||
		 !find_number(&output, "planner ", &planner) || !find_number(&output, "level ", &level))
		auditor.failure = first_line(&output, arena);
	auditor.planner = (uint32_t)planner;
	auditor.level = (uint32_t)level;
	return auditor;
}

static int is_visible(const struct dirent *entry)
{
	return entry->d_name[0] != '.';
}

int auditor_find(const char *const *named, size_t named_count, struct mu_arena *arena,
		 struct auditor_list *ret, struct mu_err *err)
{
	char self[PATH_MAX] = "";
	struct dirent **entries = NULL;
	const char *folder = readlink("/proc/self/exe", self, sizeof self - 1) > 0
				 ? mu_arena_printf(arena, "%s/auditors", dirname(self))
				 : "";
	int found = scandir(folder, &entries, is_visible, alphasort);
	size_t kept_count = found > 0 ? (size_t)found : 0;
	struct auditor *items = mu_arena_alloc(arena, (named_count + kept_count + 1) * sizeof *items);

	for (size_t i = 0; i < kept_count; i++) {
		items[named_count + i] =
		    identify(mu_arena_printf(arena, "%s/%s", folder, entries[i]->d_name), arena);
		free(entries[i]);
	}
	free((void *)entries);
	for (size_t i = 0; i < named_count; i++) {
		items[i] = identify(named[i], arena);
		if (items[i].failure)
			return mu_fail(
			    err, MU_EINVAL,
			    "cannot use --auditor %s: %s; give the path of another version's muster-history",
			    named[i], items[i].failure);
	}
	*ret = (struct auditor_list){items, named_count + kept_count};
	return 0;
}

static bool can_check(const struct auditor *auditor, uint32_t planner, uint32_t level)
{
	return !auditor->failure && auditor->planner == planner && auditor->level >= level;
}

/* True if OUTPUT is the summary of RANGE's planner, and counts no more decisions than RANGE has. */
static bool parse_summary(const struct mu_buf *output, const struct hist_range *range,
			  struct auditor_result *ret)
{
	uint64_t planner = 0, decided = 0, equal = 0, starts = 0;

	if (!find_number(output, "\"planner\":", &planner) ||
	    !find_number(output, "\"decided\":", &decided) || !find_number(output, "\"equal\":", &equal) ||
	    !find_number(output, "\"starts\":", &starts))
		return false;
	if (planner != range->planner || equal != decided || equal == 0 || equal > range->decisions)
		return false;
	ret->equal = equal;
	ret->starts = starts;
	return true;
}

static const char *explain_missing(const struct auditor_list *list, const struct hist_range *range,
				   struct mu_arena *arena)
{
	const char *reason = mu_arena_printf(arena,
					     "no muster-history of planner version %u and feature version %u "
					     "or later; name one with --auditor PATH",
					     range->planner, range->level);

	for (size_t i = 0; i < list->count; i++)
		if (list->items[i].failure)
			reason = mu_arena_printf(arena, "%s (%s cannot be used: %s)", reason,
						 list->items[i].path, list->items[i].failure);
	return reason;
}

int auditor_check_range(const struct auditor_list *list, const char *dir, const struct hist_range *range,
			struct mu_arena *arena, struct auditor_result *ret, struct mu_buf *difference)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf output = {0};
	const char *from = mu_arena_printf(arena, "--from=@%llu", (unsigned long long)range->from);
	const char *to = mu_arena_printf(arena, "--to=@%llu", (unsigned long long)range->to);
	struct auditor_result result = {.reason = explain_missing(list, range, arena)};

	for (size_t i = 0; i < list->count && !result.path; i++) {
		const struct auditor *auditor = &list->items[i];

		if (!can_check(auditor, range->planner, range->level))
			continue;
		const char *const argv[] = {auditor->path, "audit", "replay", "--json", from, to,
					    "--",	   dir,	    NULL};
		int status = run(argv, &output);
		/* Only a difference prints the recorded decision. Other errors are no verdict. */
		if (status == 1 && strstr(text_of(&output), "\nrecorded: ")) {
			mu_buf_printf(difference, "%s(reported by %s)\n", text_of(&output), auditor->path);
			return MU_ECORRUPT;
		}
		if (status == 0 && parse_summary(&output, range, &result)) {
			result.path = auditor->path;
			result.reason = result.equal < range->decisions ? "the auditor skipped them" : NULL;
		} else {
			result.reason = mu_arena_printf(arena, "%s failed: %s", auditor->path,
							first_line(&output, arena));
		}
	}
	*ret = result;
	return 0;
}

bool auditor_check_capture(const struct auditor_list *list, const char *file, uint32_t planner,
			   uint32_t level, bool *ret_equal, struct mu_buf *report)
{
	for (size_t i = 0; i < list->count; i++) {
		const struct auditor *auditor = &list->items[i];

		if (!can_check(auditor, planner, level))
			continue;
		int status =
		    run((const char *const[]){auditor->path, "audit", "replay", "--", file, NULL}, report);
		if ((status == 0 && strstr(text_of(report), ": equal\n")) ||
		    (status == 1 && strstr(text_of(report), ": different\n"))) {
			*ret_equal = status == 0;
			return true;
		}
	}
	return false;
}
