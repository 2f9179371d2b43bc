/* Finds the ways in which a node's site programs, login shells and PAM would still reach Slurm. */
#ifndef CLI_DOCTOR_SLURM_REMAINS_H
#define CLI_DOCTOR_SLURM_REMAINS_H

#include "cli/doctor/context.h"

/* Checks the commands in the PATH of site programs and of a login shell. */
void doctor_check_slurm_commands(struct doctor *d);
/* Checks the commands that the site program PATH, the value of KEY, names by their path. */
void doctor_check_slurm_calls(struct doctor *d, const char *key, const char *path);
/* Checks MODULE, which the PAM file FILE names. */
void doctor_check_slurm_module(struct doctor *d, const char *file, const char *module);

#endif
