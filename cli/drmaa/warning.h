/* cli/drmaa/warning.h: warnings. They go to standard error, because a DRMAA call that succeeds returns no text.
 * Any thread. */
#ifndef CLI_DRMAA_WARNING_H
#define CLI_DRMAA_WARNING_H

#include "cli/drmaa/settings.h"

void dr_warn(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Call it where a template means something else to slurm-drmaa. True if that meaning applies. If the site has not chosen,
 * it warns with the DIFFERENCE, once in a session for each text. So that the texts are few, they must quote no value. */
bool dr_follows_slurm_drmaa(enum dr_compatibility compatibility, const char *difference, ...)
    __attribute__((format(printf, 2, 3)));

/* Forgets which warnings were given. */
void dr_warnings_reset(void);

#endif
