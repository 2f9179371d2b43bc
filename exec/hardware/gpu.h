/* exec/hardware/gpu.h: the GPUs of this host: which there are, whether they are well, who uses them.
 * Owns: NVML (opened when first needed: nothing here is linked with it), the driver's files below /proc and
 * /sys, and the watcher: a process of its own beside the agent, because a driver in trouble may block for
 * minutes or take its caller along. Leaves to others: which device is whose (exec/hardware/inventory.h), and what a
 * fault means for the node and its jobs (exec/agent/agent_gpu.c).
 *
 * The watcher is muster-agent itself, started with --watch-gpus HOW and one end of a socket pair as
 * descriptor 3. Both sides send Mu__GpuReport in frames of log/net/stream.h with kind EXE_GPU_REPORT. The
 * agent sends one, which decides the mode:
 *   no cards    scan: the watcher answers with all cards of the host and their state, and exits
 *   some cards  monitor: it opens only these, and reports their faults and, once a second, their use, until
 *               the agent shuts down its sending side
 * A card is released by the exit of the process, so nothing keeps an idle card from being reset. */
#ifndef EXEC_GPU_H
#define EXEC_GPU_H

#include <stdbool.h>
#include <stdint.h>

#include "exec/common/gpu.pb-c.h"
#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/base/err.h"
#include "proto/config/conf_gres.h"
#include "proto/value/condition.h"

#define EXE_GPU_ANY "full" /* as a value of AutoDetect */

enum {
	EXE_GPU_REPORT = 74, /* a kind beside those of exec/common/shepherd.h */
	EXE_GPU_FD = 3,
	EXE_GPUS_MAX = 256,   /* cards and parts of cards: eight cards of seven parts are 56 */
	EXE_GPU_FILES = MU_GRES_UNIT_FILES, /* device files of one; a MIG instance has three */
	EXE_GPU_USERS = 1024, /* processes in one sample */
	EXE_GPU_FAULTS = 1024 /* observations in one report */
};

/* What one way of looking at GPUs can do. Every function runs in the watcher and may block. */
struct exe_gpu_source {
	const char *word; /* as AutoDetect= names it */
	/* Fills REPORT->card from ARENA, which lives as long as the watcher. 0 also where there is none, or a
	 * code with the reason, and then perhaps REPORT->driver_condition. ROOT is put before /dev, /proc and /sys: "" but in tests. */
	int (*open)(const char *root, struct mu_arena *arena, Mu__GpuReport *report, struct mu_err *err);
	/* Instead of open: prepares to watch CARDS, which an earlier open found, and touches no other card. 0, or
	 * a code with the reason. */
	int (*attach)(const char *root, const Mu__GpuReport *cards, struct mu_err *err);
	/* Waits up to MSEC for events and appends them to REPORT, from ARENA. */
	void (*wait)(unsigned msec, const Mu__GpuReport *cards, struct mu_arena *arena,
		     Mu__GpuReport *report);
	/* Appends the conditions of each card that is not healthy, and its ECC count. */
	void (*check)(const Mu__GpuReport *cards, struct mu_arena *arena, Mu__GpuReport *report);
	/* Fills REPORT->process, at most EXE_GPU_USERS, and REPORT->total, from ARENA. */
	void (*sample)(const Mu__GpuReport *cards, struct mu_arena *arena, Mu__GpuReport *report);
	/* Reads the energy counter of the whole card that CARDS->card[AT] is, or is a part of. False: it cannot be
	 * read. NULL if the source has no such counters. */
	bool (*energy)(const Mu__GpuReport *cards, uint32_t at, uint64_t *ret_mj);
};
extern const struct exe_gpu_source exe_gpu_nvml, exe_gpu_proc, exe_gpu_kfd;

/* The source that AutoDetect=WORD means, or NULL. */
const struct exe_gpu_source *exe_gpu_source_find(const char *word);
/* Opens each source in turn, and returns the first that knows of cards. NULL: none does, and ERR says so. */
const struct exe_gpu_source *exe_gpu_detect(const char *root, struct mu_arena *arena, Mu__GpuReport *report,
					    struct mu_err *err);
/* Adds an empty observation about CARD to REPORT, from ARENA. If REPORT is full, the result is not in it. */
Mu__GpuFault *exe_gpu_fault(Mu__GpuReport *report, struct mu_arena *arena, uint32_t card);
/* Likewise, the observation that CARD is in CONDITION. */
void exe_gpu_condition(Mu__GpuReport *report, struct mu_arena *arena, uint32_t card, enum mu_condition condition);
/* Adds a use of CARD to REPORT, if there is room. */
void exe_gpu_use(Mu__GpuReport *report, struct mu_arena *arena, uint32_t card, uint32_t pid,
		 uint64_t mem_bytes, uint32_t util_percent);
/* Adds the total of CARD to REPORT: the sums of its uses so far. The caller marks what was measured. */
Mu__GpuProcess *exe_gpu_total(Mu__GpuReport *report, struct mu_arena *arena, uint32_t card);
/* Reads a small file below ROOT into OUT, NUL-terminated, without the last newline. False: there is none. */
bool exe_gpu_read(const char *root, const char *path, char *out, size_t cap);

/* Sends REPORT on the watcher's socket FD; blocks. False: the other side is gone. */
bool exe_gpu_send(int fd, const Mu__GpuReport *report);
/* The watcher's life; returns its exit code. */
int exe_gpu_watch(const char *word, int fd);
/* Is the test-only prefix of device and driver files: MUSTER_GPU_ROOT, or "". */
const char *exe_gpu_root(void);

#endif
