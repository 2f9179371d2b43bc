/* log/ctld/site/jobcomp_text.h: a job record in the forms of jobcomp/filetxt and jobcomp/script. Any thread. */
#ifndef LOG_CTLD_SITE_JOBCOMP_TEXT_H
#define LOG_CTLD_SITE_JOBCOMP_TEXT_H

#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/schema/rows.pb-c.h"

/* Appends one line. Times are local, and unprintable characters become '?'. */
void jobcomp_line(const Mu__JobRow *job, const char *cluster, struct mu_buf *out);

/* "NAME=value" strings in ARENA, NULL-terminated. Values are exact, but cut at 32 KiB so that exec
 * accepts them. FIRST is the first component of a heterogeneous job, which alone has the script; it may
 * be NULL. */
const char *const *jobcomp_environment(const Mu__JobRow *job, const Mu__JobRow *first, const char *cluster,
				       struct mu_arena *arena);

#endif
