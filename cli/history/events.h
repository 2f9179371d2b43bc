/* cli/history/events.h: interface of events.c. */
#ifndef CLI_HISTORY_EVENTS_H
#define CLI_HISTORY_EVENTS_H

#include "cli/client/cli.h"

int muster_events(struct cli *c, size_t count, char **words);
/* The position that TEXT of OPTION means: "@N", "N", or a time: FIRST the first entry that is not before it, else the last
 * that is not behind it (0: none is). Asks a controller where it is a time. 0, MU_EINVAL, or why nobody answered. */
int muster_place(struct cli *c, const char *option, const char *text, bool first, uint64_t *ret,
		 struct mu_err *err);
int muster_wait(struct cli *c, size_t count, char **words);
/* A position that includes every acknowledged change, also if the controller that answers lags behind. */
int muster_current_position(struct cli *c, uint64_t *ret, struct mu_err *err);
/* The first log position at or after a time. */
int muster_place_at(struct cli *c, int64_t usec, uint64_t *ret, struct mu_err *err);

#endif
