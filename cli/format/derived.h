/* cli/format/derived.h: fills in the fields of job and node rows that follow from other rows and are not stored.
 *
 * These functions ask the controllers only if a row needs it. If that fails, for example because of PrivateData, the
 * fields stay unset. Strings are allocated in C's arena. */
#ifndef CLI_FORMAT_DERIVED_H
#define CLI_FORMAT_DERIVED_H

#include "cli/client/cli.h"
#include "proto/base/map.h"

/* JobRow.whole_node_mib and, with LAYOUT, the sockets, cores and threads of each AllocNode. LAYOUT also drops the
 * indexes of generic resources that are only counted. */
void cli_jobs_derive(struct cli *c, Mu__JobRow **jobs, size_t count, bool layout);

/* A job that is being requeued shows its request as updates have changed it. cli_jobs_derive does this too. */
void cli_job_derive_next_run(Mu__JobRow *job, struct mu_arena *arena);

/* cli_jobs_derive in two steps, without the layout, for rows that arrive one by one. RET maps the name of each partition to
 * the row of its smallest node; the caller clears it. */
void cli_smallest_nodes(struct cli *c, struct mu_map *ret);
void cli_job_derive_memory(Mu__JobRow *job, const struct mu_map *smallest);

/* Under select/linear with CR_Memory, a job that has started with all memory shows that of its smallest node. It reads the
 * job's alloc. cli_jobs_derive does this too. */
bool cli_shows_node_memory(const struct cli *c);
void cli_job_derive_node_memory(Mu__JobRow *job);

/* What DefCpuPerGPU and DefMemPerGPU, as they are now, give a job that holds GPUs or waits for them. cli_jobs_derive does this too. */
struct cli_gpu_defaults {
	const Mu__ConfigRow *active; /* NULL: unknown */
	void **partitions;
	size_t partition_count;
};
struct cli_gpu_defaults cli_gpu_defaults(struct cli *c);
void cli_job_derive_gpu_defaults(Mu__JobRow *job, const struct cli_gpu_defaults *defaults);

/* cli_jobs_derive for a listing that comes in batches. The sources keep the other rows, so that each kind is asked for
 * once; zero-initialize them. What the jobs get is allocated in ARENA. */
struct cli_job_sources {
	struct mu_map nodes, smallest;
	struct cli_gpu_defaults gpu_defaults;
	const Mu__ConfigRow *config;
	bool has_nodes, has_smallest, has_gpu_defaults;
};
void cli_jobs_derive_from(struct cli *c, struct cli_job_sources *s, Mu__JobRow **jobs, size_t count,
			  bool layout, struct mu_arena *arena);
void cli_job_sources_done(struct cli_job_sources *s);

/* A completing job shows only the nodes that it has not yet returned. */
void cli_job_omit_released_nodes(Mu__JobRow *job, struct mu_arena *arena);

/* NodeRow.reservation and, with DETAILS, NodeRow.owner and the lists of TRES. */
void cli_nodes_derive(struct cli *c, Mu__NodeRow **nodes, size_t count, bool details);

#endif
