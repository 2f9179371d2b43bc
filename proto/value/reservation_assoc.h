/* proto/value/reservation_assoc.h: the associations that accounting lists for a reservation. */
#ifndef PROTO_VALUE_RESERVATION_ASSOC_H
#define PROTO_VALUE_RESERVATION_ASSOC_H

#include <stdbool.h>

#include "proto/schema/account.pb-c.h"
#include "proto/schema/reservation.pb-c.h"

/* Whether R's accounts, if it has any, admit the account of ASSOC itself. */
bool mu_reservation_admits_account(const Mu__ReservationRow *r, const Mu__AssocRow *assoc);
/* Whether R names ASSOC: an association of one of its users, or if it names no users, that of one of its accounts.
 * False if R is for groups, or only denies access. */
bool mu_reservation_names_assoc(const Mu__ReservationRow *r, const Mu__AssocRow *assoc);

#endif
