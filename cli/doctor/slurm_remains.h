/* Finds the ways in which a node's site programs, login shells and PAM would still reach Slurm, or any other cluster. */
#ifndef CLI_DOCTOR_SLURM_REMAINS_H
#define CLI_DOCTOR_SLURM_REMAINS_H

#include "cli/doctor/context.h"

/* Checks the environment of site programs, and the login shell of an ordinary user. */
void doctor_check_slurm_commands(struct doctor *d);
/* Checks the commands that the file PATH names by their path, and the SLURM_CONF that it sets. KEY says what the file is. */
void doctor_check_slurm_calls(struct doctor *d, const char *key, const char *path);
/* Checks MODULE with its ARGUMENTS, which the PAM file FILE names. */
void doctor_check_slurm_module(struct doctor *d, const char *file, const char *module, const char *arguments);

#endif
