/* The resource lists of qsub -l, in the forms of Torque (nodes=2:ppn=4) and of PBS Pro (select=2:ncpus=4). */
#ifndef CLI_WRAPPERS_PBS_RESOURCES_H
#define CLI_WRAPPERS_PBS_RESOURCES_H

#include "cli/wrappers/submission.h"

/* What nodes= or select= asks for. Counts are for each node; 0 and NULL mean that nothing was asked. */
struct pbs_nodes {
	int64_t count, tasks, cpus, gpus, threads, mem_mib;
	const char *hosts, *features;
};

/* Zero-initialise. */
struct pbs_resources {
	struct pbs_nodes nodes;
	int64_t tasks, cpus, gpus;
	int64_t wall_sec, cpu_sec;
	int64_t mem_mib, virtual_mib, process_mib;
};

/* Adds LIST, which is changed, to R. A resource replaces an earlier one of its name. */
int pbs_resources_read(struct wrapper_job *job, struct pbs_resources *r, char *list, struct mu_err *err);
/* Gives JOB the sbatch options for R. */
void pbs_resources_finish(struct wrapper_job *job, const struct pbs_resources *r);

#endif
