/* exec/agent/gpu_process.h: the agent's handle on one GPU watcher process (exec/hardware/gpu.h). Does not
 * block, and does not wait for the child: the owner reaps it and calls gpu_process_close. */
#ifndef EXEC_AGENT_GPU_PROCESS_H
#define EXEC_AGENT_GPU_PROCESS_H

#include <sys/types.h>

#include "exec/hardware/gpu.h"
#include "log/net/stream.h"

/* All zero: none runs. */
struct gpu_process {
	pid_t pid;
	int fd; /* valid while PID is set */
	struct stream_reader reader;
	struct mu_buf message;
	int64_t stop_boot_usec;	 /* when it was told to stop; 0: it was not */
	int64_t heard_boot_usec; /* its start, or its last report */
	bool killed;
	bool hung; /* its silence has been acted on */
};

/* Starts a watcher of source HOW for CARDS (none: a scan) and adds its socket to EPOLL_FD, edge-triggered. It
 * dies with the agent. 0 or MU_EIO. */
int gpu_process_start(struct gpu_process *p, const char *how, const Mu__GpuReport *cards, int epoll_fd,
		      struct mu_err *err);
/* The next report in ARENA, or NULL if none is complete. Call it until it returns NULL. */
Mu__GpuReport *gpu_process_read(struct gpu_process *p, struct mu_arena *arena);
/* Asks it to report once more and exit, or kills it if AT_ONCE. Nothing happens if none runs. */
void gpu_process_stop(struct gpu_process *p, bool at_once);
void gpu_process_close(struct gpu_process *p);

#endif
