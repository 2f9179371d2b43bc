/* cli/doctor/user_names.h: users whom accounting knows under another name than their jobs have. */
#ifndef CLI_DOCTOR_USER_NAMES_H
#define CLI_DOCTOR_USER_NAMES_H

#include "cli/doctor/context.h"

/* Looks up as many users as the directory answers for in a few seconds. */
void doctor_check_user_names(struct doctor *d);

#endif
