/* sched/apply/resv_rights.h: what a user who is no operator may do to a reservation. */
#ifndef SCHED_APPLY_RESV_RIGHTS_H
#define SCHED_APPLY_RESV_RIGHTS_H

#include "sched/record/state.h"

/* Is C a deletion that the flag USER_DELETE or user_resv_delete allows to A? */
bool sch__resv_user_deletes(const struct sch_state *st, const Mu__Author *a, const Mu__ReservationChanged *c);

#endif
