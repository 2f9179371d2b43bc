/* cli/client/reservation_assocs.h: the associations that accounting lists for a reservation. */
#ifndef CLI_CLIENT_RESERVATION_ASSOCS_H
#define CLI_CLIENT_RESERVATION_ASSOCS_H

#include "proto/base/arena.h"
#include "proto/schema/account.pb-c.h"
#include "proto/schema/reservation.pb-c.h"

/* The IDs of those ASSOCS that R admits by name or by group, as "5,6" in ARENA. An account stands for all below it.
 * Empty if R is NULL or only denies access. */
const char *cli_reservation_assocs(const Mu__ReservationRow *r, Mu__AssocRow *const *assocs, size_t count,
				   struct mu_arena *arena);

#endif
