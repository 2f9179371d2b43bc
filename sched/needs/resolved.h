/* sched/needs/resolved.h: what a partition's defaults and bounds make of a job's request.
 *
 * This is the only code that uses DefMemPer*, MaxMemPer*, DefCpuPerGPU and JobDefaults. Admission, limits, billing and
 * node selection read its result. The start of a job copies the result into the job's row, from which steps, the
 * environment and the commands take it. */
#ifndef SCHED_NEEDS_RESOLVED_H
#define SCHED_NEEDS_RESOLVED_H

#include "proto/layout/request.h"
#include "sched/record/state.h"

struct sch_resolved {
	/* The options with the default memory per CPU or node. As in Slurm, this is ReqTRES, and what priorities and
	 * DenyOnLimit count. */
	struct mu_request requested;
	/* The least that a run gets: REQUESTED with the defaults for GPUs, and the CPUs that MaxMemPerCPU adds. */
	struct mu_request granted;
	enum sch_mem_kind mem_kind;	    /* of GRANTED */
	uint64_t mem_mib;		    /* SCH_MEM_NODE with 0: all memory */
	uint64_t max_mem_cpu, max_mem_node; /* MiB, for node selection; 0: no bound */
	uint32_t node_cpus;	  /* the fewest on a node, if MaxMemPerCPU has enlarged its tasks; else 0 */
	uint32_t shown_node_cpus; /* MinCPUsNode, if MaxMemPerCPU has a say in it; else 0 */
	bool exceeds_memory;	  /* no node can make up for these bounds */
};

void sch__resolve_in(const struct sch_state *st, const struct sch_shape *shape, const struct sch_part *part,
		     struct sch_resolved *ret);

/* The same in two steps, for many jobs of one partition. 0 is no default. */
struct sch_gpu_defaults {
	uint32_t cpus;
	uint64_t mem_mib;
};
struct sch_gpu_defaults sch__gpu_defaults(const struct sch_state *st, const struct sch_part *part);
void sch__resolve_with(const struct sch_state *st, const struct sch_shape *shape, const struct sch_part *part,
		       struct sch_gpu_defaults gpu_defaults, struct sch_resolved *ret);

/* The least that a request for all memory of a node comes to in PART; UINT64_MAX if that has no nodes. */
uint64_t sch__smallest_node_mib(const struct sch_state *st, const struct sch_part *part);

/* Whether the job gets whole cores although CPUs are allocated singly (CR_CPU), because it limits its threads per core. */
bool sch__charges_threads(const struct sch_state *st, const struct sch_shape *shape);

/* OverSubscribe=EXCLUSIVE */
bool sch__part_is_exclusive(const struct sch_part *part);

/* The memory that SPEC names; SCH_MEM_NONE if it names none. */
void sch__mem_asked(const Mu__JobSpec *spec, enum sch_mem_kind *ret_kind, uint64_t *ret_mib);

#endif
