/* log/filter/script.h: loads and calls job_submit.lua. The process has one interpreter, whose globals last until
 * the script is loaded again. */
#ifndef LOG_FILTER_SCRIPT_H
#define LOG_FILTER_SCRIPT_H

#include "log/filter/desc.h"

/* Loads the script at PATH, which runs its top level. On failure the previous version stays. */
int script_load(const char *path, const char *cluster, struct mu_err *err);
/* Loads the script if the file or the configuration has changed. Fails only if no version has ever loaded. */
int script_refresh(const char *path, const Mu__FilterCall *call, struct mu_err *err);
/* Calls slurm_job_submit or slurm_job_modify, and appends its lines for the user to MESSAGES. Returns 0 with the
 * script's return code, MU_EFILTER after a Lua error, or MU_ENOMEM. */
int script_call(struct desc *desc, struct mu_buf *messages, int *ret_code, struct mu_err *err);

#endif
