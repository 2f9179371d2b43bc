/* exec/stepd/shepherd_output.h: notices whether the output files of a batch script grow. */
#ifndef EXEC_STEPD_SHEPHERD_OUTPUT_H
#define EXEC_STEPD_SHEPHERD_OUTPUT_H

#include "exec/stepd/shepherd_step.h"

/* Call just before a task starts. Keeps copies of the descriptors of a batch script's regular files. */
void shep_output_keep(struct shep_step *s, int out_fd, int err_fd);
/* Appends the answer to EXE_SHEPHERD_OUTPUT to OUT. Uses the sizes that this node knows, and asks no file server. */
void shep_output_answer(struct shep_step *s, struct mu_buf *out);
void shep_output_close(struct shep_step *s);

#endif
