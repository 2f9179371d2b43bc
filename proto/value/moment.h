/* proto/value/moment.h: times as --at and the other options that look at the history take them. */
#ifndef PROTO_VALUE_MOMENT_H
#define PROTO_VALUE_MOMENT_H

#include "proto/value/units.h"

/* Reads Unix seconds, ISO 8601 with a zone, or a past time as mu_date_parse does. 0 or MU_ESYNTAX. */
int mu_moment_parse(const char *text, int64_t now_usec, const struct mu_zone *zone, int64_t *ret_usec,
		    struct mu_err *err);

#endif
