/* exec/agent/launch/progress_file.h: the file to which a job appends its reports, one on each line:
 *
 *   progress                   it is working
 *   pause MINUTES[:SECONDS]    it may show no sign of work for so long
 *   checkpoint                 it has saved its work
 *   ready PORT                 as a replica of a service, it takes requests on that port of this node
 *   unready                    it does not, until the next such line
 *   load NUMBER                it has so much to do
 *
 * This is a regular file, so a write waits for no reader. It is in the job's /dev/shm, the one writable directory that
 * both enroot and Apptainer mount. Epilogs and systemd-logind delete a user's files there, so it belongs to root, and an
 * ACL lets the user write. It belongs to the user where ACLs are not supported, and if it is in the run's spool directory.
 *
 * The agent overwrites what it has read with NUL bytes. That loses no line that is
 * appended meanwhile, and tells a restarted agent where to go on. A file that has grown large is truncated.
 * Lines that change the run's record stay in the file until the agent has stored them, so a crash loses none.
 *
 * The owner of a file can keep it locked, so only a helper thread opens it. Call these functions on the main thread. */
#ifndef EXEC_AGENT_LAUNCH_PROGRESS_FILE_H
#define EXEC_AGENT_LAUNCH_PROGRESS_FILE_H

#include <sys/stat.h>

#include "exec/agent/runtime/agent.h"
#include "proto/base/hash.h"

enum { PROGRESS_PAUSE_MAX_MINUTES = 10080, PROGRESS_BAD_LINES_MAX = 3 };

/* Part of the file. The hash shows whether the job has overwritten it since. */
struct progress_lines {
	off_t offset;
	size_t len; /* 0: none */
	struct mu_hash hash;
};

/* What the new lines say. */
struct progress_news {
	bool has_report; /* of any kind but the three of a replica */
	bool has_checkpoint;
	bool has_pause;
	bool has_open_line;  /* it has no newline yet, and was left in the file */
	uint32_t pause_sec;  /* of the last pause */
	uint32_t ready_port; /* of the last such line; 0: none */
	bool is_unready;     /* by a later line */
	bool has_load;
	uint64_t load_milli; /* the highest */
	unsigned bad_lines;
	char bad_line[PROGRESS_BAD_LINES_MAX][48]; /* the printable beginnings of the first ones */
	struct progress_lines kept; /* left in the file until the caller has stored this news */
};

#define PROGRESS_SHM_DIR "/dev/shm"

/* Puts the location of the file into the new record of T. PRIVATE_DIR is the job's own PROGRESS_SHM_DIR, or NULL. */
void progress_file_choose(const struct agent *a, struct agent_attempt *t, const char *private_dir);

/* Removes the file unless it goes with one of the run's directories. */
void progress_file_remove(const struct agent_attempt *t);

/* Creates the file of T unless it exists. Returns the job's path to it. */
const char *progress_file_make(const struct agent *a, const struct agent_attempt *t, struct mu_arena *arena);

/* Whether NAME in DIR is a progress file that is still as good as new. */
bool progress_file_is_unused(int dir, const char *name);

/* False if T has no file, nothing is in it, or BasePath takes longer than WAIT_MSEC. A repeated call then gets the result. */
bool progress_file_stat(const struct agent_attempt *t, unsigned wait_msec, struct stat *ret);

/* Erases STORED, the lines that the previous call kept, and takes the new ones. With TAKES_OPEN_LINE, a line that is
 * alone needs no newline. Returns 0, MU_EIO, or MU_EBUSY if that takes longer than WAIT_MSEC. A repeated call then
 * gets the result. */
int progress_file_take(const struct agent_attempt *t, const struct progress_lines *stored,
		       bool takes_open_line, unsigned wait_msec, struct progress_news *ret);

#endif
