/* exec/stepd/shepherd_image.h: interface of shepherd_image.c. */
#ifndef EXEC_STEPD_SHEPHERD_IMAGE_H
#define EXEC_STEPD_SHEPHERD_IMAGE_H

#include "exec/stepd/shepherd_step.h"

/* --container-save: true on the step's first node when all tasks have ended by themselves. */
bool shep_image_save_due(const struct shep_step *s);

/* With ImageDir: creates the job's directory there, and makes images in the spool a link into it. 0 or MU_EIO. */
int shep_image_make_dir(const struct shep_step *s, struct mu_err *err);

/* In a child that is the user */
/* Packs the image into its file. Programs write their errors to standard error. 0, or a code with a sentence. */
int shep_image_save(struct shep_step *s, const struct shep_plan *p, struct mu_err *err);
/* Unpacks the step's image unless another task has, which it waits for, and sets the image fields of R.
 * ENV loses what the image overrides, and P gets its entry point if that was asked for. 0, or a code with a sentence. */
int shep_image_prepare(struct shep_step *s, struct shep_plan *p, char **env, Mu__BundleRequest *r,
		       struct mu_err *err);

#endif
