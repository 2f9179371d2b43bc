/* cli/drmaa/script.h: the batch script that runs a template's command. */
#ifndef CLI_DRMAA_SCRIPT_H
#define CLI_DRMAA_SCRIPT_H

#include "cli/drmaa/settings.h"
#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/schema/spec.pb-c.h"

/* DIR is dr_paths.dir. ENV has the job's variables, each with its NUL byte. The result is in ARENA. */
const char *dr_script_make(const char *command, const char *dir, const Mu__JobSpec *spec,
			   const struct mu_buf *env, enum dr_compatibility compatibility,
			   struct mu_arena *arena);

#endif
