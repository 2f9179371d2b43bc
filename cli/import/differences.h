/* What a site's users would notice if Muster ran with the site's slurm.conf. musterd -t prints the same list. */
#ifndef CLI_IMPORT_DIFFERENCES_H
#define CLI_IMPORT_DIFFERENCES_H

#include "proto/config/conf.h"

/* Prints the list for the file PATH. Returns its configuration in ARENA, or prints the errors and returns NULL. */
const Mu__Config *import_print_differences(const char *path, struct mu_arena *arena);

#endif
