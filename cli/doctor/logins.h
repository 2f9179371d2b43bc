/* cli/doctor/logins.h: checks of a compute node's PAM configuration: pam_slurm_adopt and UsePAM. */
#ifndef CLI_DOCTOR_LOGINS_H
#define CLI_DOCTOR_LOGINS_H

#include "cli/doctor/context.h"

/* Needs config and the roles. Reports nothing on a host that uses neither. */
void doctor_check_logins(struct doctor *d);

#endif
