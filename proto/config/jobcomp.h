/* proto/config/jobcomp.h: what JobCompType and JobCompLoc ask for. Pure. */
#ifndef PROTO_CONFIG_JOBCOMP_H
#define PROTO_CONFIG_JOBCOMP_H

#include "proto/config/conf.h"

enum mu_jobcomp { MU_JOBCOMP_NONE, MU_JOBCOMP_FILE, MU_JOBCOMP_SCRIPT };

/* MU_JOBCOMP_NONE also for the types that Muster does not have, and for a script that is not named. */
enum mu_jobcomp mu_jobcomp_type(const Mu__Config *config);

/* The file or script on CONTROLLER, whose name replaces %n. */
char *mu_jobcomp_path(const Mu__Config *config, const char *controller, struct mu_arena *arena);

#endif
