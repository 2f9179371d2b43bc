/* cli/drmaa/native.h: the native specification, which has options of sbatch. */
#ifndef CLI_DRMAA_NATIVE_H
#define CLI_DRMAA_NATIVE_H

#include "cli/args/option.h"
#include "cli/drmaa/lists.h"
#include "cli/drmaa/settings.h"

/* Splits TEXT as a shell does, but expands nothing. Adds the words to WORDS, and the options to ARGS at LEVEL. */
int dr_native_read(const char *text, enum dr_compatibility compatibility, enum cli_level level,
		   struct mu_arena *arena, struct dr_list *words, struct cli_args *args, struct mu_err *err);

#endif
