/* The marks in Muster's log that say which records are shared with Slurm: see SyncMark in account.proto. */
#ifndef CLI_MOVE_MARKS_H
#define CLI_MOVE_MARKS_H

#include "cli/client/cli.h"
#include "proto/base/map.h"
#include "proto/schema/account.pb-c.h"

#define MARKS_LINE "muster import slurm (sync)" /* names a sync's changes in the list of transactions */
#define MARKS_OF_RESERVATIONS "reservation "	/* begins their names */

/* Starts as zeros with CLI set. The marks are in its arena. */
struct marks {
	struct cli *cli;
	struct mu_map stored;  /* Mu__SyncMark by name */
	struct mu_buf changes; /* Mu__AccountsChange *, not sent yet */
};

int marks_load(struct marks *marks, struct mu_err *err);
/* NULL if there is none. */
const Mu__SyncMark *marks_get(const struct marks *marks, const char *name);
/* The mark after MARK by name, or the first for NULL. */
const Mu__SyncMark *marks_next(const struct marks *marks, const Mu__SyncMark *mark);
/* These three borrow their arguments, and act at marks_save. They do nothing if the mark is already so. */
void marks_put(struct marks *marks, const char *name, char **settings, size_t count);
/* Does not replace a mark. */
void marks_put_pending(struct marks *marks, const char *name);
void marks_remove(struct marks *marks, const char *name);
int marks_save(struct marks *marks, struct mu_err *err);
void marks_done(struct marks *marks);

#endif
