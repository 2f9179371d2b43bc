/* sched/stored_row.h: loading rows exactly as sch_row_pack made them. */
#ifndef SCHED_STORED_ROW_H
#define SCHED_STORED_ROW_H

#include "sched/sched.h"

/* Like sch_load_row, but answers and jobs that have not run count in the digest as given, and are not packed
 * again. The caller must compare the digest with the one that was recorded for these rows. */
int sch_load_stored_row(struct sch_state *st, uint8_t kind, struct mu_view row, struct mu_err *err);

#endif
