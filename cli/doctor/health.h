/* cli/doctor/health.h: reports the conditions that the controllers have raised. */
#ifndef CLI_DOCTOR_HEALTH_H
#define CLI_DOCTOR_HEALTH_H

#include "cli/doctor/context.h"

void doctor_check_health(struct doctor *d);

#endif
