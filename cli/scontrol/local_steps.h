/* cli/scontrol/local_steps.h: scontrol listjobs, liststeps and getent. They ask the agents of this host, and no controller. */
#ifndef CLI_SCONTROL_LOCAL_STEPS_H
#define CLI_SCONTROL_LOCAL_STEPS_H

#include "cli/scontrol/scontrol.h"

/* WORDS may name one node. All return the exit code, which is 1 if an agent does not answer. */
int scontrol_listjobs(struct scontrol *s, char **words, size_t count);
int scontrol_liststeps(struct scontrol *s, char **words, size_t count);
int scontrol_getent(struct scontrol *s, char **words, size_t count);

#endif
