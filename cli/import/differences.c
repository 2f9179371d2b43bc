/* See differences.h. */
#include "cli/import/differences.h"

#include <stdio.h>

#include "cli/client/read_text.h"
#include "log/client/unread_files.h"
#include "proto/base/printable.h"

struct listing {
	const char *path;
	struct mu_arena *arena;
	bool has_heading;
	size_t errors;
};

static void print_finding(void *arg, enum mu_conf_finding kind, const char *text)
{
	struct listing *listing = arg;
	bool is_error = kind == MU_CONF_ERROR || kind == MU_CONF_UNSUPPORTED;

	if (kind != MU_CONF_DIFFERENCE && !is_error)
		return;
	if (!listing->has_heading)
		printf("Settings: users will notice these differences from Slurm\n");
	listing->has_heading = true;
	listing->errors += is_error;
	printf("          %s%s\n", is_error ? "error: " : "",
	       mu_mask_string(mu_arena_strdup(listing->arena, text)));
}

static int read_beside(void *arg, const char *name, struct mu_arena *arena, const char **ret_text,
		       struct mu_err *err)
{
	const struct listing *listing = arg;

	return cli_read_conf_beside((void *)listing->path, name, arena, ret_text, err);
}

struct import_differences import_print_differences(const char *path, const char *added_lines,
						   struct mu_arena *arena)
{
	struct listing listing = {.path = path, .arena = arena};
	struct mu_err err = {0};
	const char *text;

	if (cli_read_conf(path, arena, &text, &err)) {
		print_finding(&listing, MU_CONF_ERROR, err.text);
		return (struct import_differences){NULL, listing.errors};
	}
	text = mu_arena_printf(arena, "%s\n%s", text, added_lines);
	const Mu__Config *config = mu_conf_check(path, text, read_beside, print_finding, &listing, arena);

	if (config)
		unread_files_report(path, config, print_finding, &listing);
	return (struct import_differences){config, listing.errors};
}
