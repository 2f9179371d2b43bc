/* proto/layout/released_request.h: reads the rows of jobs that were submitted below SCH_LEVEL_RESOLVED_REQUESTS. Such a
 * row lacks JobSpec.requested, and has the default memory of the job's first partition even if the run got another. Pure. */
#ifndef PROTO_LAYOUT_RELEASED_REQUEST_H
#define PROTO_LAYOUT_RELEASED_REQUEST_H

#include "proto/schema/rows.pb-c.h"

/* Derives from the options again the size that a start has overwritten in ROW, which has a spec. */
void mu_released_restore_request(Mu__JobRow *row);

/* Sets the memory per CPU or per node of a job to 0 if it is a default that its run did not get. The run holds CPUS and
 * MEM_MIB on its first node. */
void mu_released_drop_unused_default(const Mu__JobSpec *spec, uint32_t cpus, uint64_t mem_mib,
				     uint64_t *mem_cpu_mib, uint64_t *mem_node_mib);

#endif
