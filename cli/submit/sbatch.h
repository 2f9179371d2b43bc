/* cli/submit/sbatch.h: interface of sbatch.c. */
#ifndef CLI_SUBMIT_SBATCH_H
#define CLI_SUBMIT_SBATCH_H

#include "cli/client/cli.h"

int cli_sbatch(struct cli *c, int argc, char **argv);

/* A script that qsub or bsub has read. Everything is borrowed. */
struct cli_wrapped_script {
	const char *text;
	const char *path; /* NULL if it came from no file */
	const char *name; /* of the job, unless an option names it */
	char **variables; /* NAME=VALUE, terminated by NULL; the job gets them whatever --export says */
	bool has_umask;
	unsigned umask;
	void (*accepted)(void *arg, uint32_t job); /* prints in the place of "Submitted batch job" */
	void *arg;
};

/* Like cli_sbatch, but submits WRAPPED instead of reading the file that ARGV names. */
int cli_sbatch_wrapped(struct cli *c, int argc, char **argv, const struct cli_wrapped_script *wrapped);

#endif
