/* cli/doctor/services.h: reports the services that are down or short of replicas, as far as the caller may see them. */
#ifndef CLI_DOCTOR_SERVICES_H
#define CLI_DOCTOR_SERVICES_H

#include "cli/doctor/context.h"

void doctor_check_services(struct doctor *d);

#endif
