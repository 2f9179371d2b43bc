/* sched/needs/gpus.h: interface of gpus.c. */
#ifndef SCHED_NEEDS_GPUS_H
#define SCHED_NEEDS_GPUS_H

#include "proto/value/trace_cause.h"
#include "sched/record/state.h"
#include "proto/config/line_keys.h"

bool sch__grows(const Mu__JobSpec *spec, const struct sch_want *want);
/* Cores near unit UNIT of HAVE, as text; NULL where nobody said. */
const char *sch__unit_cores(const Mu__GresHave *have, uint32_t unit);
/* Adds the CPUs of CORES ("0-3", may be NULL) to RET. */
void sch__near_cpus(const struct sch_node *n, const char *cores, struct mu_bits *ret);
/* Which COUNT free units of an entry go best together, for a job with CPUS CPUs on the node: most links among
 * them, then most free CPUs near them, then fewest places, then fewest links to what stays free, then the
 * lowest. Their indexes into RET, ascending. False: nothing is known of the units, or they are too many to
 * choose. */
bool sch__units_choose(const struct sch_node *n, const struct sch_room *r, uint32_t entry, uint64_t count,
		       uint64_t cpus, uint32_t *ret);
/* For a trace: in what the result of sch__units_choose is better than the free units with the lowest indexes. */
enum mu_trace_cause sch__units_advantage(const struct sch_node *n, const struct sch_room *r, uint32_t entry,
					 uint64_t count, uint64_t cpus);

#endif
