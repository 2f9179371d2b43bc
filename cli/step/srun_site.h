/* cli/step/srun_site.h: the site's code in srun: SrunProlog, SrunEpilog, and local_user_init of SPANK plugins. */
#ifndef CLI_STEP_SRUN_SITE_H
#define CLI_STEP_SRUN_SITE_H

#include "cli/step/srun.h"

bool srun_site_has_prolog(const struct srun *s);
/* Whether any of it needs the step's ID before the tasks start. */
bool srun_site_precedes_launch(const struct srun *s);

/* Call these between the grant and the launch: the first once, the second for each component PART, whose ASK gets
 * the plugins' options and variables. They set s->site_failed if they fail. */
int srun_site_prolog(struct srun *s, struct mu_err *err);
int srun_site_plugins(struct srun *s, const struct srun *part, Mu__StepAsk *ask, struct mu_err *err);

void srun_site_epilog(struct srun *s);

/* Sets SRUN_DEBUG and SLURMD_DEBUG in srun's environment, for the tasks and for the site's programs. */
void srun_site_export_levels(const struct cli *c);

#endif
