/* cli/submit/filter.h: the CliFilterPlugins, which give defaults to a command's job options, and change or refuse them.
 * They run in the command's process, and are loaded by the first call. Without any, the calls cost nothing. */
#ifndef CLI_SUBMIT_FILTER_H
#define CLI_SUBMIT_FILTER_H

#include "cli/submit/het.h"

#define CLI_FILTER_NO_STEP (UINT32_MAX - 1)

/* Filters the options of a job's first or only component. SCRIPT, unless NULL or empty, is the path of its first word. */
int cli_filter_options(struct cli *c, struct cli_args *args, const char *script, struct mu_err *err);
/* Then the same for its further components. */
int cli_filter_later_parts(struct cli *c, struct cli_part *parts, size_t count, struct mu_err *err);
/* Both. */
int cli_filter_parts(struct cli *c, struct cli_part *parts, size_t count, const char *script,
		     struct mu_err *err);
/* Tells the filters what has become of the components that they have seen. */
void cli_filter_submitted(struct cli *c, uint32_t job, uint32_t step);

#endif
