/* log/tools/whatif/replays.h: the perturbed replays from which `muster whatif` takes its ranges (see chance.h). */
#ifndef LOG_TOOLS_WHATIF_REPLAYS_H
#define LOG_TOOLS_WHATIF_REPLAYS_H

#include "log/tools/whatif/whatif.h"

enum { REPLAYS_DEFAULT = 5, REPLAYS_MAX = 100 };

/* Reads the value of --replays, which may be NULL. 0 or MU_EINVAL. */
int replays_parse(const char *text, unsigned *ret, struct mu_err *err);

/* Replays the period of EXACT another COUNT times with its change and COUNT times without, and sets the ranges of the
 * mean waits in GROUPS, which whatif_sum has made of EXACT. It sets none if no start moved in EXACT. For imported
 * jobs and no change, the record stands for the replays without it. It also checks the unchanged replays against the
 * record, which can take more of them. 0, or the error of a replay. */
int replays_compare(struct whatif_run *exact, unsigned count, struct whatif_groups *groups,
		    struct mu_err *err);

#endif
