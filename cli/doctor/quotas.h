/* cli/doctor/quotas.h: checks that the accounts' quotas can be met. */
#ifndef CLI_DOCTOR_QUOTAS_H
#define CLI_DOCTOR_QUOTAS_H

#include "cli/doctor/context.h"

/* Reports nothing if no account has a quota. Contacts nobody. */
void doctor_check_quotas(struct doctor *d);

#endif
