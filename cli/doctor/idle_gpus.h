/* cli/doctor/idle_gpus.h: checks that users cannot choose their own IdleGpuTime. */
#ifndef CLI_DOCTOR_IDLE_GPUS_H
#define CLI_DOCTOR_IDLE_GPUS_H

#include "cli/doctor/context.h"

void doctor_check_idle_gpus(struct doctor *d);

#endif
