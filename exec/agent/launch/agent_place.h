/* exec/agent/launch/agent_place.h: interface of agent_place.c. */
#ifndef EXEC_AGENT_LAUNCH_AGENT_PLACE_H
#define EXEC_AGENT_LAUNCH_AGENT_PLACE_H

#include "exec/agent/runtime/agent.h"

struct agent_placing {
	const Mu__StepAsk *ask;
	const struct agent_attempt *t;
	struct mu_arena *arena;
	bool exact, overlap, busy; /* busy: waiting may help */
	bool pack;		   /* CR_Pack_Nodes */
	bool counts_memory;	   /* memory is a consumable resource, so steps hold theirs */
	uint32_t tasks, node_tasks_max, steps_max;
	uint32_t first_node,
	    next_node;	       /* where the search for nodes begins: this step's, and the next one's */
	uint32_t threads;      /* of each core that its tasks use; 0: all */
	uint32_t cpus_per_gpu; /* 0: its CPUs do not follow its GPUs */
	const char *cpu_bind_type, *cpu_bind_list; /* from agent_bind, for the environment; NULL: none */
	uint32_t spread;			   /* enum mu_spread */
	uint64_t job_mem_mib;			   /* the job's, on the nodes of the parts */
	uint32_t **type_share;			   /* of several --gpus types: by request, then by node */
	Mu__StepPart **part;			   /* in the order of the allocation */
	size_t n_part;
	Mu__StepWhole *whole;		 /* without a step's number */
	struct agent_placing *component; /* one for each of ask->component; NULL: none */
};
/* Places a step over the allocation. 0, or a code with a sentence. */
int agent_place(struct agent_placing *p, struct mu_err *err);
/* Is the part that ASK brings this node's to give, and free? */
int agent_place_part(struct agent_placing *p, struct mu_err *err);

#endif
