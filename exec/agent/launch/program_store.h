/* exec/agent/launch/program_store.h: where the agent keeps the records of site programs (log/program/record.h).
 *
 * A run's records are in its spool directory, and go with it. The others are in SlurmdSpoolDir/programs. If the spool is
 * full, a record goes to MusterRunDir/programs.NODE. If that fails too, the program runs with a record in memory, because
 * an Epilog or a health check may be what frees the space. Main thread only. */
#ifndef EXEC_AGENT_LAUNCH_PROGRAM_STORE_H
#define EXEC_AGENT_LAUNCH_PROGRAM_STORE_H

#include "exec/agent/runtime/agent.h"
#include "log/program/program.h"

struct program_place {
	char in_spool[320]; /* relative to SlurmdSpoolDir */
	char in_run_dir[320];
};

/* Programs that take the same turn run one at a time. */
enum program_turn { PROGRAM_TURN_NONE, PROGRAM_TURN_SERIAL, PROGRAM_TURN_HEALTH, PROGRAM_TURN_COUNT };

void program_store_init(const struct agent *a);

/* Of the record NAME of the run T, or of the node if T is NULL. */
struct program_place program_store_place(const struct agent_attempt *t, const char *name);

/* Opens the record of a program that was started. 0, -ENOENT if none was, or another negated errno value. */
int program_store_find(const struct agent *a, const struct program_place *place, struct program *ret);

/* Stores ORDER and starts it. 0 or a negated errno value. */
int program_store_start(const struct agent *a, const struct program_place *place,
			const Mu__ProgramOrder *order, enum program_turn turn, int hook_fd,
			struct program *ret);

/* Makes the record at FROM that of TO as well, and opens it. 0 or a negated errno value. */
int program_store_share(const struct agent *a, const struct program_place *from,
			const struct program_place *to, struct program *ret);

void program_store_remove(const struct agent *a, const struct program_place *place);
void program_store_remove_of_node(const struct agent *a, const char *name);

/* Now and then removes records that have not changed for a day: their orders ended while no agent ran. */
void program_store_sweep(const struct agent *a);

#endif
