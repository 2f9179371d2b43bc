/* cli/doctor/provider_keys.h: whether a controller has the current keys of the site's identity provider. */
#ifndef CLI_DOCTOR_PROVIDER_KEYS_H
#define CLI_DOCTOR_PROVIDER_KEYS_H

#include "cli/doctor/context.h"

void doctor_check_provider_keys(struct doctor *d);

#endif
