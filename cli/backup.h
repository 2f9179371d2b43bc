/* cli/backup.h: muster backup. */
#ifndef CLI_BACKUP_H
#define CLI_BACKUP_H

#include "cli/client/cli.h"

/* Returns the exit code. */
int muster_backup(struct cli *c, size_t count, char **words);

#endif
