/* exec/agent/launch/spool_pool.h: the spool directories of finished batch jobs that wait for other jobs during a burst.
 *
 * Creating and removing a file costs several times as much as overwriting it. So such a directory keeps the record, the
 * script and an unused progress file, under the name idle_job_N, and goes to a job of the same user with the same script. A power cut may leave old
 * content in a file that was overwritten. An agent rejects a record that names another run. A step's order and status
 * are always new files.
 * Main thread only. */
#ifndef EXEC_AGENT_LAUNCH_SPOOL_POOL_H
#define EXEC_AGENT_LAUNCH_SPOOL_POOL_H

#include "exec/agent/runtime/agent.h"

/* Gives the new run T an idle directory, with T's record in it. False if T's directory is still to be made. */
bool spool_pool_take(const struct agent *a, struct agent_attempt *t);
/* Whether the directory of T has T's script already, just as the agent would write it. Removes any other. */
bool spool_pool_has_script(const struct agent *a, const struct agent_attempt *t);
/* Call this when the script of T has been written. It records the file's ctime. */
void spool_pool_note_script(const struct agent *a, struct agent_attempt *t);
/* Call this before T can run. If the clock has not ticked since the script was written, T could change the file without
 * changing its ctime. The next job then gets a new file. */
void spool_pool_before_launch(struct agent_attempt *t);
/* Call this when T is forgotten. False if its directory is still to be removed. */
bool spool_pool_keep(const struct agent *a, const struct agent_attempt *t);

/* Removes the entry NAME of the spool if it is an idle directory, which an earlier agent has left. */
void spool_pool_remove_stray(const struct agent *a, const char *name);
/* Removes those whose time is over. */
void spool_pool_timer(const struct agent *a, int64_t now_boot_usec);
int64_t spool_pool_due(void);

#endif
