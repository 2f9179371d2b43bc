/* muster whatif over a period with imported jobs. There are no events to replay, so the job records are simulated, and
 * the result is compared with what Slurm did. */
#ifndef LOG_TOOLS_WHATIF_WHATIF_IMPORTED_H
#define LOG_TOOLS_WHATIF_WHATIF_IMPORTED_H

#include "log/tools/whatif/whatif.h"

/* If an imported job was submitted in R's period, sets R->imported.is_set and fills R->w. Otherwise changes nothing. */
int whatif_imported(struct whatif_run *r, struct mu_err *err);

#endif
