/* Recovers the sbatch options of a job in Slurm.
 *
 * squeue does not show options such as --signal and --open-mode, so the command line, the script and the SBATCH_
 * variables are read again. Whatever squeue does show takes precedence, as it includes updates and the work of
 * submit plugins. The texts are a user's, so no option that opens a file or changes the process is acted on. */
#ifndef CLI_MOVE_OPTIONS_H
#define CLI_MOVE_OPTIONS_H

#include "cli/move/queue.h"
#include "cli/submit/het.h"

struct move_source {
	char *line, *script;
	struct mu_buf environment;
};

/* The options of each component, in C's arena. The first has the script and its arguments as words.
 * 0, or an error with the reason why J cannot move. Not thread-safe. */
int move_options_read(const struct move *m, struct cli *c, const struct queue_job *j,
		      const struct move_source *source, struct cli_part **ret, size_t *ret_count,
		      struct mu_err *err);
/* Replaces those of ARGS whose current value squeue shows in FIELD. */
int move_options_apply_shown(char *const *field, struct cli_args *args, struct mu_arena *arena,
			     struct mu_err *err);

#endif
