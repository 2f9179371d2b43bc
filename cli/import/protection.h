/* The rules by which Slurm protects its data, in slurm.conf and slurmdbd.conf, as settings of Muster. */
#ifndef CLI_IMPORT_PROTECTION_H
#define CLI_IMPORT_PROTECTION_H

#include "cli/move/commands.h"

/* The texts are in the command's arena. */
struct protection {
	const char *private_data; /* what either of Slurm's files keeps private; may be "" */
	const char *retention;	  /* MusterKeep settings, each followed by a newline; may be "" */
	bool keeps_archived_jobs; /* Slurm purges job records, but keeps an archive of them */
	bool disables_coordinators;
};

/* After move_read_config. Asks slurmdbd, if there is one. ALSO_PRIVATE is a value of PrivateData, or NULL. */
int protection_read(const struct move *m, const char *also_private, struct protection *ret,
		    struct mu_err *err);
/* The lines for muster.conf. Prints what they do. */
const char *protection_lines(const struct move *m, const struct protection *p);
/* Fails if this cluster shows what Slurm keeps private. */
int protection_check(const struct move *m, const struct protection *p, struct mu_err *err);

#endif
