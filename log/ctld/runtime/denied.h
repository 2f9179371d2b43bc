/* log/ctld/runtime/denied.h: acts that somebody had no right to are history too. Admission keeps them out of the log,
 * so the leader lets some through: evolve refuses them again, and muster audit acts shows them as denied.
 *
 * Owns: which of them, and how many. Leaves to others: proposing and answering (request.c). */
#ifndef CTLD_DENIED_H
#define CTLD_DENIED_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/schema/event.pb-c.h"

/* Is EVENT (borrowed), which admission refused with CODE, to go into the log? Counts it. What is too large, or
 * beyond its author's quota, is said in the diagnostics instead. NOW_MSEC is monotonic. */
bool ctl_denied_keep(const Mu__Event *event, int code, int64_t now_msec);

#endif
