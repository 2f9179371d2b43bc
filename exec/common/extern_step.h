/* exec/common/extern_step.h: what the agent shares with the programs that join a job from outside.
 *
 * With PrologFlags=Contain, a job has the cgroup step_extern on each node. It has no step daemon; its processes
 * are killed with the job's cgroup. These files describe it, and stay valid while no agent runs:
 *
 *   MusterRunDir/spool.NODE   symbolic link to the node's spool directory
 *   SPOOL/job_ID_RUN/extern   Mu__StepOrder: user, cgroup and private directories
 *   SPOOL/job_ID_RUN/x11      Mu__X11Tunnel, locked for as long as muster-x11 runs */
#ifndef EXEC_COMMON_EXTERN_STEP_H
#define EXEC_COMMON_EXTERN_STEP_H

#include "exec/common/shepherd.pb-c.h"
#include "proto/base/arena.h"

#define EXE_SPOOL_LINK_PREFIX "spool."
#define EXE_EXTERN_FILE "extern"
#define EXE_X11_FILE "x11"

/* The descriptors with which muster-x11 is started. EXE_X11_FD_IPV6 is closed on a host without ::1. */
enum { EXE_X11_FD_FILE = 3, EXE_X11_FD_LINK, EXE_X11_FD_IPV4, EXE_X11_FD_IPV6, EXE_X11_FD_END };

/* Reads the file NAME in the spool directory JOB_DIR into ARENA. NULL if it is missing or invalid. */
void *exe_job_file_read(const char *job_dir, const char *name, const ProtobufCMessageDescriptor *type,
			struct mu_arena *arena);

/* The tunnel of the job in JOB_DIR, or NULL if none runs. */
const Mu__X11Tunnel *exe_x11_find(const char *job_dir, struct mu_arena *arena);

#endif
