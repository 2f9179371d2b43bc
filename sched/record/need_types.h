/* sched/record/need_types.h: a resource request in one partition, and its share of a node. */
#ifndef SCHED_RECORD_NEED_TYPES_H
#define SCHED_RECORD_NEED_TYPES_H

#include "proto/layout/request.h"
#include "sched/record/job_types.h"
#include "sched/record/node_types.h"

struct sch_share_need { /* shards or MPS units */
	bool enforced;	/* SCH_LEVEL_GPU_SHARES holds */
	bool wanted, invalid;
	enum sch_share_kind kind; /* if wanted */
	bool several_gpus, least_loaded, fullest, one_task;
};
struct sch_node_limit { /* MaxTRESPerNode; 0: none */
	uint64_t cpus, mem_mib, gpus;
};
struct sch_need { /* a shape in one partition */
	const struct sch_shape *shape;
	enum sch_mem_kind mem_kind;
	uint64_t mem_mib; /* SCH_MEM_NODE with 0: all memory */
	bool exclusive, by_core, by_socket, memory;
	bool takes_all; /* it gets all CPUs and devices of a node, and without EXCLUSIVE shares the CPUs */
	bool charges_threads; /* BY_CORE only because of --threads-per-core: idle threads are not charged */
	bool emptiest;	      /* the nodes with the most idle CPUs come first */
	uint32_t node_cpus;   /* as in struct sch_resolved */
	uint32_t max_nodes;   /* of the partition; 0: no bound */
	uint32_t min_nodes;   /* likewise, where it binds the job */
	uint32_t tasks_per_core; /* 0: as its threads allow */
	uint32_t cpus_per_task, node_gpus, task_gpus, cpus_per_gpu;
	uint32_t switches;		    /* leaf switches at most; 0: any */
	bool near;			    /* only CPUs near its devices */
	bool careful;			    /* company matters: see sch__fit_in */
	bool cyclic;			    /* its tasks get CPUs of one socket after another */
	uint32_t level;			    /* the feature version whose rules apply */
	uint32_t socket_gpus;		    /* for each socket that it uses; 0: NODE_GPUS is all */
	uint32_t tasks_per_gpu;		    /* on each node; 0: any */
	uint64_t max_mem_cpu, max_mem_node; /* MiB, where the job names its memory; 0: no bound */
	struct sch_node_limit node_limit;   /* tasks and GPUs are divided within it, if they can be */
	struct sch_share_need gpu_shares;
	uint32_t segment;    /* nodes that must be in one block; 0: no segments */
	bool by_blocks;	     /* BlockSizes or SEGMENT restrict its nodes */
	bool own_blocks;     /* it shares its blocks with no other job */
	bool blocks_guarded; /* some job or partition may have blocks to itself */
	bool packing;	     /* it is about to start, and sch__pack may choose its nodes */
	uint32_t
	    packing_assoc; /* with PACKING: its association, if nodes of other quotas come last; else 0 */
	uint32_t tried_by; /* the job whose tried nodes come last (sched/state/suspects.h), or 0 */
	bool totals_follow_tasks; /* in the first search of sched/select/gres_totals.h */
	bool user_only;
	uint32_t uid;
	const struct sch_part *part;
	const struct sch_topology *topology; /* of PART */
	uint32_t cpu_cap;    /* CPUs of one node that jobs of its partition may have at most */
	uint32_t socket_cap; /* and of one socket; UINT32_MAX: any, as above */
	bool needs_all_cpus; /* it can use a node only if CPU_CAP allows all its CPUs */
	uint32_t share_full; /* so many like it may have a CPU; 1: it does not share */
	uint32_t share;	     /* and so many are put up with by this look */
};

static inline bool sch__need_since(const struct sch_need *need, uint32_t level)
{
	return need->level >= level;
}

struct sch_pick {
	struct sch_node *node;
	uint32_t tasks;
	uint32_t gpus;		/* of a job that asks for GPUs as a whole */
	uint32_t idle;		/* CPUs free before it comes */
	uint32_t optional_cpus; /* a start gives it at least so many; plans do not count on them */
	/* Which GPUs; 0: any. For a total of several types, the count of each (sched/select/gpu_types.h). Otherwise, in
	 * a plan where GPUs are shared, a bit for each of its GPUs, by index modulo 32. */
	uint32_t gpu_set;
	uint64_t total[MU_GRES_TOTALS_MAX]; /* its part of each of the shape's totals */
};

/* What one job takes of one node, in numbers. */
struct sch_use {
	uint32_t cpus, cores;
	uint64_t mem_mib;
	bool exclusive;
	bool parked;	   /* of a suspended job: no CPUs, and it does not count as being there */
	const char *share; /* the partition with whose jobs it shares its CPUs; NULL: none */
	const struct mu_bits *share_cpu; /* which those are, where it runs */
	uint64_t *gres;			 /* by entry of the node; NULL: none */
	struct sch_gpu_load *load;	 /* by GPU of a node with sharing; NULL: none */
};

#endif
