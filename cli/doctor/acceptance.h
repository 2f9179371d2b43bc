/* cli/doctor/acceptance.h: muster doctor --acceptance: checks nodes with real jobs. */
#ifndef CLI_DOCTOR_ACCEPTANCE_H
#define CLI_DOCTOR_ACCEPTANCE_H

#include "cli/doctor/context.h"

#define ACCEPTANCE_USAGE "--acceptance [NODES] [--user NAME] [--wait SECONDS] [--json] [SRUN_OPTION...]"

/* WORDS are all arguments of muster doctor. Prints the report, and returns the exit code. */
int doctor_acceptance(struct doctor *d, size_t count, char **words);

#endif
