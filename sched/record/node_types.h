/* sched/record/node_types.h: nodes, partitions and licenses. */
#ifndef SCHED_RECORD_NODE_TYPES_H
#define SCHED_RECORD_NODE_TYPES_H

#include "proto/base/bits.h"
#include "proto/base/map.h"
#include "proto/schema/rows.pb-c.h"
#include "sched/record/job_types.h"

struct sch_stack;

struct sch_gres_room {
	struct mu_bits used; /* units of the entry */
	uint64_t count;
};

/* GPUs that are also offered as shards or MPS units: see sched/gres/gpu_shares.h. */
enum sch_share_kind { SCH_SHARE_SHARD, SCH_SHARE_MPS, SCH_SHARE_KINDS, SCH_SHARE_NONE = SCH_SHARE_KINDS };
enum { SCH_SHARED_GPUS_MAX = 256 };
struct sch_shared_gpu {
	uint8_t entry, unit; /* of the GPU itself */
	uint8_t share_entry[SCH_SHARE_KINDS];
	uint32_t total[SCH_SHARE_KINDS];
};
struct sch_sharing {
	uint64_t entries; /* a bit for each gres entry that is shares */
	bool offered[SCH_SHARE_KINDS];
	bool one_gpu[SCH_SHARE_KINDS]; /* one_sharing: only one GPU at a time is used in this way */
	uint32_t gpu_count;
	struct sch_shared_gpu gpu[]; /* by index */
};
struct sch_gpu_load {
	uint32_t whole; /* jobs; more than one only where plans overlap */
	uint32_t shares[SCH_SHARE_KINDS];
};

/* What is taken of one node: State has one each, a pass overlays copies. */
struct sch_room {
	struct mu_bits cpu;
	uint32_t cpus, cores; /* taken CPUs; cores with any CPU taken */
	uint32_t jobs;
	uint64_t mem_mib;
	bool exclusive;
	struct sch_gres_room *gres;
	struct sch_gpu_load *load; /* by GPU, on a node with sharing; NULL: none */
	struct sch_stack *stack;   /* of CPU, what jobs share */
	struct mu_bits veil;	   /* CPUs that are kept from who looks, though jobs share them */
};
struct sch_hold {
	struct sch_job *job;
	uint32_t attempt;
	uint32_t alloc_index; /* where the job's allocation had this node when that was last noted */
	bool leaving;	      /* the job goes on without it, and the node is ending what it had here */
};
/* Nodes that are alike in everything that a shape can ask. */
struct sch_class {
	struct mu_hash key;
	struct mu_bits nodes; /* by rank */
	uint32_t count;
	struct sch_node *sample; /* any member */
};
/* A switch of the topology, or a block: the leaves below it. */
struct sch_switch {
	struct mu_bits leaves; /* by number, from 1 */
	struct mu_bits nodes;  /* of a block, by rank */
	uint32_t level;	       /* 0: a leaf */
	bool below;	       /* another switch names it */
};
/* A tree or a list of blocks; flat if it has no switches. Derived. */
struct sch_topology {
	struct sch_switch *switches;
	uint32_t switch_count;
	uint32_t
	    *leaf; /* of each node, by rank: its number from 1, or SWITCH_COUNT + 1 if no switch names it */
	uint32_t *configured_leaf;  /* the same, without what nodes have named for themselves */
	uint32_t *nodes_of_leaf;    /* how many, by the leaf's number */
	struct mu_bits used_leaves; /* those that have nodes */
	struct mu_map by_name;	    /* to the entries of SWITCHES */
	uint32_t node_count;
	const uint32_t *block_size; /* borrowed from the configuration */
	uint32_t block_size_count;  /* 0 unless BLOCKS */
	int64_t switch_wait_sec;    /* max_switch_wait when it was derived */
	bool blocks;		    /* the switches are blocks */
	bool islands;		    /* no switch of the tree has all nodes below it */
};
struct sch_node {
	struct sch_rec rec;
	Mu__NodeRow *row; /* own copy; allocated fields are filled when it is packed */
	uint32_t order, rank;
	struct mu_bits spec; /* CPUs that are the system's: CoreSpecCount, CPUSpecList */
	uint32_t spec_cpus;
	uint32_t tpc, cpu_end; /* what its class says: threads of a core, CPUs beside those of the system */
	uint32_t gpus;
	uint64_t gpu_entries;	     /* a bit for each gres entry that is GPUs */
	struct sch_sharing *sharing; /* NULL: it has no shares of GPUs */
	struct sch_room room;
	struct sch_hold *hold; /* by job, attempt */
	uint32_t hold_count, hold_cap;
	struct sch_hold test; /* its job may be NULL; see sched/state/node_test.h */
	struct sch_class *class;
	struct mu_hash offer_key; /* of all that a job can ask of it; from level 9 that of its class */
	uint32_t
	    inventory_level; /* at which its inventory was last made from its configuration; 0: unknown */
	int64_t silent_key;  /* where it lies in the silence map; 0: nowhere */
	int64_t resume_key;  /* likewise among the nodes that will resume */
	bool usable;
	bool has_overlaps; /* see sched/state/room.h */
};

enum sch_part_state { SCH_PART_UP, SCH_PART_DOWN, SCH_PART_DRAIN, SCH_PART_INACTIVE };
enum { SCH_REASONS = 240 };
struct sch_part {
	struct sch_rec rec;
	Mu__PartitionRow *row;
	uint32_t order;
	enum sch_part_state state;
	struct mu_bits nodes;	/* by rank */
	struct mu_map queue;	/* waiting jobs by sch__queue_key */
	struct mu_map own_keys; /* by job id: its key in queue, where that is not its queue_key */
	/* See sched/state/job_class.h. CLASSES goes by the keys of their first jobs, and CLASS_OF_JOB by job ID. */
	struct mu_map classes, class_by_key, class_of_job;
	uint32_t job_refs;  /* jobs that have not ended and name it */
	uint32_t points;    /* of priority, that the queue's keys count for being in this partition */
	uint64_t total[32]; /* of its nodes, by TRES number; only if priorities weigh TRES */
};

/* How many licences of a name there are, and how many running jobs hold. Derived. */
struct sch_lic {
	uint32_t total, used;
	uint32_t deficit; /* in use outside the cluster */
};
struct sch_lic_ask {
	const char *name; /* LEN bytes of the text it was read from */
	uint32_t len, count;
};

#endif
