/* proto/layout/request.h: the size of a job or a step in tasks, CPUs, memory and GPUs. Commands, controllers and
 * agents all compute it here. Pure. Controllers store these results and error texts, so a change needs a feature
 * version. */
#ifndef PROTO_LAYOUT_REQUEST_H
#define PROTO_LAYOUT_REQUEST_H

#include <stdbool.h>

#include "proto/schema/orders.pb-c.h"
#include "proto/schema/wire.pb-c.h"
#include "proto/value/tres.h"

/* The GPUs among COUNT requests for generic resources. */
uint64_t mu_gpu_count(Mu__GresAsk *const *gres, size_t count);
/* --ntasks, or else the tasks that NODES nodes bring. */
uint64_t mu_spec_tasks(const Mu__JobSpec *spec, uint32_t nodes);
/* The number of names in --nodelist; 0 if that is absent or malformed. */
uint32_t mu_spec_named_nodes(const Mu__JobSpec *spec);

enum { MU_LISTED_NODES_MAX = 65536, MU_NODE_COUNTS_BYTES_MAX = 1024 }; /* of JobSpec.node_counts */
enum { MU_GPU_TYPES_MAX = 4 };					       /* in the total of a job, --gpus */
enum { MU_GRES_TOTALS_MAX = 2 }; /* other resources of which a job requests a total */

struct mu_job_counts {
	uint32_t nodes_min, nodes_max; /* nodes_max 0: no maximum */
	uint32_t ntasks;
	uint32_t job_gpus;  /* 0 if the GPUs follow from the nodes or tasks */
	bool tasks_by_gpus; /* NTASKS follows from the GPUs */
};

/* Derives the counts that S omits from those that it gives. On a contradiction, RET has those derived so far. */
int mu_job_counts(const Mu__JobSpec *s, uint32_t node_cpus_max, struct mu_job_counts *ret,
		  struct mu_err *err);
/* Only the part of it that concerns GPUs, for W that has its nodes and tasks. */
int mu_job_counts_by_gpus(const Mu__JobSpec *s, struct mu_job_counts *w, struct mu_err *err);
/* The job has at least NODES, which is more than W says. Tasks that S does not count follow. */
void mu_job_counts_raise(const Mu__JobSpec *s, uint32_t nodes, struct mu_job_counts *w);
/* The job's --nodelist has NAMED nodes. If that is more than it may have, it gets some of them. */
void mu_job_counts_name_nodes(const Mu__JobSpec *s, uint32_t named, struct mu_job_counts *w);

/* Of the three counts of GPUs, and of the three amounts of memory, the first that is not 0 applies. */
struct mu_request {
	uint64_t nodes, tasks;
	uint64_t node_gpus, task_gpus, job_gpus;
	uint64_t cpus_per_task, cpus_per_gpu, total_cpus;
	uint64_t mem_cpu_mib, mem_node_mib, mem_gpu_mib;
	bool overcommit;
};

/* Totals over all nodes. They saturate at INT64_MAX. CPUS are those that count for --mem-per-cpu. */
uint64_t mu_request_gpus(const struct mu_request *r);
uint64_t mu_request_cpus(const struct mu_request *r);
uint64_t mu_request_mem_mib(const struct mu_request *r, uint64_t cpus);

/* The request of SPEC on so many nodes and tasks, without the cluster's defaults. */
struct mu_request mu_spec_request(const Mu__JobSpec *spec, uint32_t nodes, uint32_t tasks);

/* The nodes that JOB has, or else the fewest that it needs. */
uint32_t mu_job_nodes(const Mu__JobRow *job);
/* The billing units that JOB requests or, with ALLOCATED, holds. */
uint64_t mu_job_billing(const Mu__JobRow *job, bool allocated);
/* Its memory per GPU, by option or by default; 0 if its memory does not follow its GPUs. */
uint64_t mu_job_mem_gpu_mib(const Mu__JobRow *job);
/* The memory that JOB requests or, with ALLOCATED, holds. */
uint64_t mu_job_mem_mib(const Mu__JobRow *job, bool allocated);
/* Likewise adds its generic resources to SUM, as gres/NAME and gres/NAME:TYPE. */
void mu_job_gres(const Mu__JobRow *job, bool allocated, struct mu_arena *arena, struct mu_tres *sum);

/* Where a step's option comes from. */
enum mu_step_source { MU_STEP_UNSET, MU_STEP_FROM_JOB, MU_STEP_OWN };

/* Sets the numbers of tasks and nodes in ASK, which has its lists of nodes. TASKS and NODES are the sources of --ntasks
 * and --nodes in SPEC. 0, or MU_ENODECOUNT for fewer tasks than nodes. */
int mu_step_counts(const Mu__JobSpec *spec, enum mu_step_source tasks, enum mu_step_source nodes,
		   Mu__StepAsk *ask, struct mu_err *err);

/* A step's request on one node where it has TASKS and GPUS, with what it inherits from JOB. EXACT: it takes only the
 * CPUs that it requests. Memory of 0 means all that the job has. */
struct mu_request mu_step_request(const Mu__StepAsk *ask, const Mu__AttemptOrder *job, bool exact,
				  uint32_t tasks, uint64_t gpus);
bool mu_step_has_own_memory(const Mu__StepAsk *ask);

#endif
