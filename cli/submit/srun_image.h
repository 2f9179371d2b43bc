/* Pyxis's options, --container-image and those around it, for srun, sbatch and salloc. Only nodes look at an image. */
#ifndef CLI_SUBMIT_SRUN_IMAGE_H
#define CLI_SUBMIT_SRUN_IMAGE_H

#include "cli/args/option.h"
#include "cli/client/cli.h"
#include "cli/submit/environment.h"
#include "proto/schema/spec.pb-c.h"

/* Sets *RET_IMAGE, in C's arena, and *RET_NAME, its name for listings, if ARGS name an image or a container.
 * 0, or MU_EINVAL if the options do not go together. */
int cli_image_ask(struct cli *c, const struct cli_args *args, Mu__ImageAsk **ret_image, char **ret_name,
		  struct mu_err *err);
/* Calls SET for the variables through which the steps of a new job inherit these options. */
void cli_image_export(struct cli *c, const struct cli_args *args, cli_variable_fn set, void *arg);
/* Is OPTION one of them? */
bool cli_image_option(const struct mu_option *option);

#endif
