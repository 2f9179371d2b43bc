/* log/client/filter_program.h: where muster-filter and job_submit.lua are, and the check that the script loads. */
#ifndef LOG_CLIENT_FILTER_PROGRAM_H
#define LOG_CLIENT_FILTER_PROGRAM_H

#include <stdint.h>

#include "proto/base/arena.h"
#include "proto/base/err.h"
#include "proto/schema/conf.pb-c.h"

/* The muster-filter for CONFIG's MusterLuaVersion; static. */
const char *filter_program_name(const Mu__Config *config);
/* The path of NAME in the running program's installation or build tree. 0 or MU_ENOENT. */
int filter_program_find(const char *name, struct mu_arena *arena, char **ret_path, struct mu_err *err);
/* job_submit.lua in the directory of the configuration file. */
char *filter_script_path(const char *conf_path, struct mu_arena *arena);
/* If CONFIG names the plugin lua, has muster-filter load the script, as SLURM_UID if the caller is root. That runs its
 * top level, and blocks for up to 5 seconds. 0, MU_ENOENT without the program, or MU_EFILTER. */
int filter_script_check(const Mu__Config *config, const char *conf_path, uint32_t slurm_uid,
			struct mu_err *err);
/* The same for cli_filter.lua. */
int filter_cli_script_check(const Mu__Config *config, const char *conf_path, uint32_t slurm_uid,
			    struct mu_err *err);

#endif
