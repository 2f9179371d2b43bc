/* log/program/child.h: the child of muster-program, up to its exec. Whatever may hang on a file server or a user directory
 * happens here, under the time limit. */
#ifndef LOG_PROGRAM_CHILD_H
#define LOG_PROGRAM_CHILD_H

#include <limits.h>

#include "log/program/order.pb-c.h"
#include "log/program/record.h"

/* Memory that the supervisor shares with its children. */
struct child_shared {
	struct program_status status;
	size_t count;
	char path[PROGRAM_FILES_MAX][PATH_MAX];
};

/* Becomes file number INDEX. The first child also runs the hook and lists the files. OUTPUT_FD may be -1. */
_Noreturn void child_run(const Mu__ProgramOrder *order, size_t index, int output_fd,
			 struct child_shared *shared);

#endif
