/* Runs the commands of Slurm and of this cluster for a move. Every function blocks. Results are in the arena that is passed. */
#ifndef CLI_MOVE_COMMANDS_H
#define CLI_MOVE_COMMANDS_H

#include "cli/client/cli.h"
#include "log/os/spawn.h"
#include "proto/base/map.h"

#define WORDS(...) ((const char *const[]){__VA_ARGS__, NULL})
#define SET(message, name, value) ((message)->name = (value), (message)->has_##name = (message)->name != 0)
#define MOVE_USEC INT64_C(1000000)

struct move {
	struct cli *cli;
	const char *slurm_bin, *slurm_conf;
	bool plan;	       /* change nothing */
	bool back;	       /* return jobs to Slurm */
	bool accept_ambiguous; /* read unquoted arguments and variables in the most likely way */
	unsigned problems;     /* reported, and left for the administrator */
	const char *accounts;  /* those that --pilot admits; NULL: all */
	bool without_muster;   /* return what Slurm has kept, and ask this cluster nothing */
	bool without_jobs;     /* a sync, which moves no job */
	bool is_snapshot;      /* the cluster is a sandbox, and Slurm is only read */
	/* From move_read_config: */
	const char *slurm_cluster, *slurm_tres, *slurm_private_data;
	unsigned slurm_version; /* of its commands: 2405 is 24.05 */
	const char
	    *slurm_notices; /* lines that every command prints about slurm.conf, without the command's name */
	uint32_t slurm_next_id, slurm_max_id;
	bool slurm_has_database;
	struct mu_map
	    refusals; /* by ID, why a job has no copy in Slurm, or "" if somebody has cancelled that */
	struct mu_map
	    cron_jobs; /* by ID, the jobs of scrontab tables: why each stays, or "" if it goes with its table */
};

/* The output of Slurm's command WORDS, with times in seconds since 1970. 0, or MU_EIO with Slurm's message.
 * A message is a failure whatever the exit status is, unless it is in m->slurm_notices: squeue and sinfo exit with 0
 * after an unknown field, and sacct did so after other errors. */
int slurm_run(const struct move *m, const char *const *words, struct mu_arena *arena, char **ret,
	      struct mu_err *err);
/* The same for the first command, which must not need the controller. Its messages become m->slurm_notices, and warnings. */
int slurm_run_first(struct move *m, const char *const *words, char **ret, struct mu_err *err);
/* Runs a command that changes something. If it succeeds, its messages are warnings. With m->plan it does nothing. */
int slurm_change(const struct move *m, const char *const *words, struct mu_err *err);
/* The same with INPUT as its standard input, whatever m->plan is. */
int slurm_feed(const struct move *m, const char *const *words, const char *input, struct mu_err *err);
/* Runs COMMAND, by default Slurm's program of that name, and writes its output to FD. Messages are as above. */
int slurm_spawn(const struct move *m, struct spawn command, int fd, struct mu_err *err);
/* A descriptor from which these bytes can be read, or -1. */
int move_memory_file(const void *data, size_t len);

/* Row R has the cells from R * columns on. A value that is not set is "". */
struct slurm_table {
	char **cell;
	size_t rows;
};
/* Runs squeue or sinfo with --Format for the COLUMNS, a list that ends with NULL. */
int slurm_table(const struct move *m, const char *const *words, const char *const *columns,
		struct mu_arena *arena, struct slurm_table *ret, struct mu_err *err);
/* The word after KEY, such as " Nodes=", in the output of scontrol show; "" if it is not set. */
char *slurm_value(const char *text, const char *key, struct mu_arena *arena);

/* Runs this cluster's scontrol within the process, without output. With m->plan it does nothing. */
int own_scontrol(const struct move *m, const char *const *words, struct mu_err *err);
/* The same for sacctmgr, whatever m->plan is. Its output is added to RET_OUTPUT, which may be NULL. */
int own_sacctmgr(const struct move *m, const char *const *words, struct mu_buf *ret_output,
		 struct mu_err *err);

/* Runs WORDS[0] of cli/import/scripts. Slurm's directory, configuration and name precede the other words. */
int move_script(const struct move *m, const char *const *words, struct mu_err *err);

/* Prints a line of the report, with control characters masked. */
void move_report(const char *format, ...) __attribute__((format(printf, 1, 2)));

#endif
