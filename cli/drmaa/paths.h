/* cli/drmaa/paths.h: the paths of a template, with the standard's markers for the home directory, the working
 * directory and the index of a bulk job. drmaa(3) says when a percent sign begins a pattern of sbatch. */
#ifndef CLI_DRMAA_PATHS_H
#define CLI_DRMAA_PATHS_H

#include "cli/drmaa/attributes.h"
#include "cli/drmaa/settings.h"
#include "proto/base/arena.h"

/* NULL stands for an attribute that is not set. */
struct dr_paths {
	const char *dir;		    /* absolute; it may still have the marker of the index */
	const char *start_dir;		    /* its part that is the same for all indexes */
	const char *input, *output, *error; /* patterns for --input, --output and --error */
};

int dr_paths_read(const struct dr_values *values, bool is_bulk, enum dr_compatibility compatibility,
		  struct mu_arena *arena, struct dr_paths *ret, struct mu_err *err);

/* TEXT with NEW_TEXT in the place of each OLD_TEXT, in ARENA. */
char *dr_replace(const char *text, const char *old_text, const char *new_text, struct mu_arena *arena);

#endif
