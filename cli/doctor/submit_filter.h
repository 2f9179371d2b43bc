/* cli/doctor/submit_filter.h: checks that a controller's job_submit.lua loads. */
#ifndef CLI_DOCTOR_SUBMIT_FILTER_H
#define CLI_DOCTOR_SUBMIT_FILTER_H

#include "cli/doctor/context.h"

/* Needs config and the roles. */
void doctor_check_submit_filter(struct doctor *d);

#endif
