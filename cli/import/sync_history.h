/* Finds the records that were imported without marks: from files, or by a release up to 0.7.0. */
#ifndef CLI_IMPORT_SYNC_HISTORY_H
#define CLI_IMPORT_SYNC_HISTORY_H

#include "cli/client/cli.h"
#include "proto/base/map.h"

/* Adds to the set RET the ID of each record whose last creation in the list of transactions was an import's. */
int sync_recall_imports(struct cli *c, struct mu_map *ret, struct mu_err *err);

#endif
