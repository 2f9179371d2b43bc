/* cli/scontrol/licenses.h: scontrol show licenses. */
#ifndef CLI_SCONTROL_LICENSES_H
#define CLI_SCONTROL_LICENSES_H

#include "cli/scontrol/scontrol.h"

/* Returns the exit code. WORDS may name one license. */
int scontrol_show_licenses(struct scontrol *s, char **words, size_t count);

#endif
