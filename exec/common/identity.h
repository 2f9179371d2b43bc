/* How libnss_slurm.so.2 finds the user of the job that a process belongs to, also while no agent runs.
 *
 * EXE_IDENTITY_DIR has a link to each run's AttemptOrder.identity, which is a file in the run's spool directory. The link
 * is named after the job's cgroup, with a dot for each slash. Without cgroups, it is named after the job's part of the mark
 * in exec/cgroup/marked.h, in hexadecimal.
 *
 * The file has a line of passwd(5), lines of group(5), and then "#host ADDRESS NODE [HOSTNAME]" for each cloud or dynamic
 * node of the job. The C library's readers of users and groups take those for comments. */
#ifndef EXEC_COMMON_IDENTITY_H
#define EXEC_COMMON_IDENTITY_H

#define EXE_IDENTITY_DIR "/run/muster-nss"

enum { EXE_MARK_STEP_BITS = 24 };

#endif
