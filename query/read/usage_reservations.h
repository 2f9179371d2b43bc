/* query/read/usage_reservations.h: what reservations kept in the window of a usage query. */
#ifndef QUERY_READ_USAGE_RESERVATIONS_H
#define QUERY_READ_USAGE_RESERVATIONS_H

#include "query/read/usage_sums.h"

/* Adds the reservations to U, after its nodes and before its jobs. 0 or an error. */
int usage_take_reservations(struct usage *u);

#endif
