/* log/ctld/site/jobcomp.h: the leader delivers job records to the file or script of JobCompType.
 *
 * The cluster state has a cursor into the records (query/store/completions.h). The leader reads a batch from there,
 * delivers it, and logs the new cursor. It starts no batch until that is committed, so a change of leader can
 * repeat at most one batch, and never skips a record. A script is repeated only if its host is lost (program_notes.h).
 * A failed delivery is tried again until it succeeds. */
#ifndef LOG_CTLD_SITE_JOBCOMP_H
#define LOG_CTLD_SITE_JOBCOMP_H

#include "log/ctld/runtime/ctld.h"

/* Core thread. */
void ctl_jobcomp_housekeeping(struct ctl *c);

#endif
