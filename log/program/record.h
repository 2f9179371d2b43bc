/* log/program/record.h: the file that a daemon shares with muster-program, the supervisor of one site program.
 *
 *     | struct program_header | struct program_status | ProgramOrder |
 *
 * The daemon writes the file, locks it with flock(2), and passes the locked descriptor to the supervisor. The supervisor
 * stores PROGRAM_STAGE_OPENING before it starts anything, and holds the lock until it has stored the result. So whenever
 * the daemon dies, the next one can tell what to do:
 *
 *     locked                               wait
 *     unlocked, incomplete or STAGE_NEW    nothing has run: start it
 *     unlocked, STAGE_ENDED                take the result
 *     unlocked, any other stage            the supervisor was killed, or the host has rebooted
 *
 * The status is overwritten in place, so it needs no free space. It is in the host's byte order. Later releases read these
 * files under running programs: do not change the layout or the numbers. */
#ifndef LOG_PROGRAM_RECORD_H
#define LOG_PROGRAM_RECORD_H

#include <stdint.h>

/* The supervisor's descriptors. */
enum { PROGRAM_FD_RECORD = 3, PROGRAM_FD_TURN, PROGRAM_FD_HOOK, PROGRAM_FD_SELF };

enum {
	PROGRAM_MAGIC = 0x3150554d,
	PROGRAM_BOOT_ID_BYTES = 16,
	PROGRAM_TEXT_BYTES = 320,
	PROGRAM_OUTPUT_BYTES = 1024,
	PROGRAM_FILES_MAX = 64
};

enum program_stage {
	PROGRAM_STAGE_NEW, /* also while it waits for its turn */
	PROGRAM_STAGE_OPENING,
	PROGRAM_STAGE_HOOK,
	PROGRAM_STAGE_RUNNING,
	PROGRAM_STAGE_ENDED
};

/* Why a file did not run. */
enum program_fault {
	PROGRAM_FAULT_NONE,
	PROGRAM_FAULT_MISSING,
	PROGRAM_FAULT_USER,
	PROGRAM_FAULT_SYSTEM,
	PROGRAM_FAULT_EXEC
};

/* Only the daemon writes this. */
struct program_header {
	uint32_t magic, order_bytes;
	uint8_t boot_id[PROGRAM_BOOT_ID_BYTES];
	uint64_t interrupt_hook; /* not 0: a hook that is still running counts as timed out */
};

/* Only the supervisor writes this. */
struct program_status {
	int64_t start_boot_usec; /* of the current file, plus the time for which the host stood still */
	int64_t fork_boot_usec;	 /* just after PID was created */
	int32_t pid, wait_status;
	uint32_t limit_sec;
	int32_t hook_error; /* an errno value, if the hook could not be run */
	uint32_t output_bytes;
	uint8_t stage, fault;
	uint8_t timed_out_in;  /* a stage; 0: it has not timed out */
	uint8_t has_survivors; /* of SIGKILL. The supervisor stays until they are gone */
	uint8_t got_sigterm;   /* as every process does at a shutdown */
	uint8_t hook_ran;
	uint8_t unused[6];
	char file[PROGRAM_TEXT_BYTES], fault_text[PROGRAM_TEXT_BYTES];
	char
	    output[PROGRAM_OUTPUT_BYTES]; /* the hook's report, or with keep_output the start of the output */
};

struct program_record {
	struct program_header header;
	struct program_status status;
};

#endif
