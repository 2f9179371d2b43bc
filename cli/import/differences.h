/* What a site's users would notice if Muster ran with the site's slurm.conf. musterd -t prints the same list. */
#ifndef CLI_IMPORT_DIFFERENCES_H
#define CLI_IMPORT_DIFFERENCES_H

#include "proto/config/conf.h"

struct import_differences {
	const Mu__Config *config; /* without the faulty parts; NULL if an error ended the check */
	size_t errors;
};

/* Prints the list for the file PATH, with its errors. The configuration is in ARENA. */
/* ADDED_LINES are what the import appends to its copy of the file. */
struct import_differences import_print_differences(const char *path, const char *added_lines,
						   struct mu_arena *arena);

#endif
