/* What bsub's -n, -m, -M, -R and -gpu ask for. The functions change the texts that they read. */
#ifndef CLI_WRAPPERS_LSF_RESOURCES_H
#define CLI_WRAPPERS_LSF_RESOURCES_H

#include "cli/wrappers/submission.h"

/* Zero-initialise; 0 and NULL mean that nothing was asked. */
struct lsf_resources {
	int64_t slots, slots_per_host, cores_per_slot;
	bool one_host;
	int64_t limit_mib, host_mib, slot_mib, tmp_mib;
	bool limit_in_default_unit;
	int64_t gpus;
	bool gpus_per_slot;
	const char *gpu_model;
	struct wrapper_list features;
	const char *hosts; /* separated by commas */
	int64_t host_count;
};

int lsf_read_memory_limit(struct wrapper_job *job, struct lsf_resources *r, const char *text,
			  struct mu_err *err);
/* The sections select[], rusage[], span[] and affinity[]. */
int lsf_read_requirement(struct wrapper_job *job, struct lsf_resources *r, char *text, struct mu_err *err);
int lsf_read_gpus(struct lsf_resources *r, char *text, struct mu_err *err);
/* Gives JOB the sbatch options for R. */
void lsf_resources_finish(struct wrapper_job *job, const struct lsf_resources *r);

#endif
