/* cli/format/step_files.h: the files that srun's --input, --output and --error have given a step. */
#ifndef CLI_FORMAT_STEP_FILES_H
#define CLI_FORMAT_STEP_FILES_H

#include "proto/base/buf.h"
#include "proto/schema/rows.pb-c.h"
#include "proto/schema/wire.pb-c.h"

/* Records the files of ASK in REQUEST, which borrows them. */
void cli_step_files_record(const Mu__StepAsk *ask, Mu__StepRequest *request);

/* These append nothing if STEP has no file for FD, which is 0 to 2. The files of a batch step are its job's. */
void cli_step_file_pattern(const Mu__StepRow *step, int fd, struct mu_buf *out);
/* The file of the first task. Errors go to the output file unless they have their own. */
void cli_step_file_path(const Mu__JobRow *job, const Mu__StepRow *step, int fd, struct mu_buf *out);

#endif
