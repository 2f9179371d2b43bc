/* cli/drmaa/settings.h: slurm_drmaa.conf, the configuration file of slurm-drmaa. drmaa(3) has its syntax. */
#ifndef CLI_DRMAA_SETTINGS_H
#define CLI_DRMAA_SETTINGS_H

#include <stdbool.h>

#include "proto/base/arena.h"
#include "proto/base/err.h"
#include "proto/base/map.h"

/* Whose meaning a template has where Muster's releases and slurm-drmaa differ. Unset is Muster's, with a warning. */
enum dr_compatibility { DR_COMPATIBILITY_UNSET, DR_AS_MUSTER, DR_AS_SLURM_DRMAA };

/* Zero-initialise. */
struct dr_settings {
	enum dr_compatibility compatibility;
	struct mu_map categories; /* name -> native specification */
	struct mu_arena arena;
};

/* Reads the site's file, the user's, and that of SLURM_DRMAA_CONF; later values replace earlier ones. Blocks.
 * 0 or DRMAA_ERRNO_DRMS_INIT_FAILED. Call dr_settings_done in either case. */
int dr_settings_read(struct dr_settings *settings, struct mu_err *err);
/* Leaves SETTINGS empty. */
void dr_settings_done(struct dr_settings *settings);

#endif
