/* cli/history/undo_reservation.h: plans the undo of a reservation's creation, update or deletion. */
#ifndef CLI_HISTORY_UNDO_RESERVATION_H
#define CLI_HISTORY_UNDO_RESERVATION_H

#include "cli/history/undo.h"

/* Blocks. 0, or why rows could not be read. */
int undo_reservation(struct undo *u, struct mu_err *err);

#endif
