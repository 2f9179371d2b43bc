/* cli/format/derived.c: see derived.h. */
#include "cli/format/derived.h"

#include <string.h>

#include "cli/client/active_config.h"
#include "cli/client/ask.h"
#include "cli/client/query_fields.h"
#include "cli/format/column.h"
#include "cli/format/node_tres.h"
#include "proto/base/min_max.h"
#include "proto/config/job_defaults.h"
#include "proto/config/keys.h"
#include "proto/config/node_figures.h"
#include "proto/layout/request.h"
#include "proto/schema/reservation.pb-c.h"
#include "proto/schema/pb.h"
#include "proto/value/hostlist.h"
#include "proto/value/states.h"

enum { HOSTS_MAX = 1 << 20 };

/* Returns the number of rows; 0 on failure. The time of the caller's own answer is kept. */
static size_t load(struct cli *c, Mu__Query query, Mu__What what, const ProtobufCMessageDescriptor *type,
		   void ***ret)
{
	struct mu_err err = {0};
	int64_t now_usec = c->now_usec;
	size_t count = 0;

	query.has_what = 1;
	query.what = what;
	if (cli_query_all(c, &query, type, ret, &count, &err))
		count = 0;
	c->now_usec = now_usec;
	return count;
}

static size_t load_partitions(struct cli *c, void ***ret)
{
	return load(c, (Mu__Query)MU__QUERY__INIT, MU__WHAT__WHAT_PARTITIONS, &mu__partition_row__descriptor,
		    ret);
}

static void load_nodes(struct cli *c, struct mu_map *ret_by_name)
{
	void **rows;
	size_t count =
	    load(c, (Mu__Query)MU__QUERY__INIT, MU__WHAT__WHAT_NODES, &mu__node_row__descriptor, &rows);

	for (size_t i = 0; i < count; i++)
		mu_map_put_str(ret_by_name, ((Mu__NodeRow *)rows[i])->name, rows[i]);
}

/* ---- jobs ---- */

static void find_smallest(struct cli *c, const struct mu_map *nodes, struct mu_map *ret)
{
	void **rows;
	size_t count = load_partitions(c, &rows);

	for (size_t i = 0; i < count; i++) {
		const Mu__PartitionConf *partition = ((Mu__PartitionRow *)rows[i])->conf;
		Mu__NodeRow *smallest = NULL;

		for (size_t k = 0; partition && k < partition->n_node; k++) {
			Mu__NodeRow *node = mu_map_get_str(nodes, partition->node[k]);

			if (node && (!smallest || cli_node_memory(node) < cli_node_memory(smallest)))
				smallest = node;
		}
		if (smallest)
			mu_map_put_str(ret, partition->name, smallest);
	}
}

void cli_smallest_nodes(struct cli *c, struct mu_map *ret)
{
	MU_CLEANUP(mu_map_clear) struct mu_map nodes = {0};

	load_nodes(c, &nodes);
	find_smallest(c, &nodes, ret);
}

static bool wants_whole_memory(const Mu__JobRow *job)
{
	const Mu__JobSpec *spec = cli_job_spec(job);

	return !job->n_alloc && job->partition && spec->has_mem_node_mib && !spec->mem_node_mib;
}

void cli_job_derive_memory(Mu__JobRow *job, const struct mu_map *smallest)
{
	const Mu__NodeRow *node = wants_whole_memory(job) ? mu_map_get_str(smallest, job->partition) : NULL;

	job->whole_node_mib = node ? cli_node_memory(node) : 0;
}

bool cli_shows_node_memory(const struct cli *c)
{
	return mu_list_has(c->conf.select, "CR_Memory");
}

void cli_job_derive_node_memory(Mu__JobRow *job)
{
	if (!job->n_alloc || job->mem_node_mib || job->mem_cpu_mib || mu_job_mem_gpu_mib(job))
		return;
	job->mem_node_mib = job->alloc[0]->mem_mib;
	for (size_t i = 1; i < job->n_alloc; i++)
		job->mem_node_mib = MU_MIN(job->mem_node_mib, job->alloc[i]->mem_mib);
}

/* The node's shards or MPS units on one GPU, and how many of them ALLOC has. */
static Mu__GpuShare share_on_gpu(const Mu__AllocNode *alloc, const Mu__NodeRow *node, const char *name,
				 uint32_t gpu)
{
	Mu__GpuShare sum = MU__GPU_SHARE__INIT;

	sum.gpu = gpu;
	for (size_t i = 0; i < node->n_gres; i++)
		if (strcmp(node->gres[i]->name, name) == 0 && gpu < node->gres[i]->n_gpu_shares)
			sum.total += node->gres[i]->gpu_shares[gpu];
	for (size_t i = 0; i < alloc->n_gres; i++)
		for (size_t k = 0; strcmp(alloc->gres[i]->name, name) == 0 && k < alloc->gres[i]->n_share;
		     k++)
			if (alloc->gres[i]->share[k]->gpu == gpu)
				sum.count += alloc->gres[i]->share[k]->count;
	return sum;
}

/* Shares are shown without a type, and for every GPU that is shared. A job has shares of only one name. */
static void derive_shares(Mu__AllocNode *alloc, const Mu__NodeRow *node, struct mu_arena *arena)
{
	Mu__GresGot *first = NULL;
	size_t gpus = 0, count = 0;

	for (size_t i = 0; node && i < node->n_gres; i++)
		if (node->gres[i]->n_gpu_shares > gpus)
			gpus = node->gres[i]->n_gpu_shares;
	for (size_t i = alloc->n_gres; gpus && i-- > 0;) {
		if (alloc->gres[i]->n_share) {
			first = alloc->gres[i];
			first->type = NULL;
		}
	}
	if (!first)
		return;
	Mu__GpuShare **all = mu_arena_alloc(arena, gpus * sizeof(Mu__GpuShare *));

	for (uint32_t gpu = 0; gpu < gpus; gpu++) {
		Mu__GpuShare share = share_on_gpu(alloc, node, first->name, gpu);

		if (share.total)
			all[count++] = mu_arena_dup(arena, &share, sizeof share);
	}
	first->share = all;
	first->n_share = count;
}

/* max_switch_wait is both the default and the limit of the time in --switches. */
static void derive_switch_waits(struct cli *c, struct cli_job_sources *s, Mu__JobRow **jobs, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		Mu__JobSpec *spec = jobs[i]->spec;

		if (!spec || !spec->switches)
			continue;
		if (!s->config && muster_held_config(c, &s->config, &(struct mu_err){0}))
			return;
		int64_t limit_sec = mu_conf_SchedulerParameters_max_switch_wait(s->config->config);

		if (!spec->switches_wait_sec || spec->switches_wait_sec > limit_sec)
			spec->switches_wait_sec = (uint32_t)limit_sec;
	}
}

/* As in Slurm, a held job shows no defaults yet. */
static bool waits_for_gpus(const Mu__JobRow *job)
{
	const Mu__JobSpec *spec = cli_job_spec(job);
	struct mu_request request = mu_spec_request(spec, job->nodes_min, job->ntasks);

	bool never_ran = job->state == JOB_PENDING || (!job->n_alloc && !job->start_pos);

	return never_ran && job->priority && spec->requested && mu_request_gpus(&request);
}

static bool holds_gpus(const Mu__JobRow *job)
{
	for (size_t i = 0; i < job->n_alloc && job->state != JOB_PENDING; i++)
		for (size_t k = 0; k < job->alloc[i]->n_gres; k++)
			if (strcmp(job->alloc[i]->gres[k]->name, "gpu") == 0)
				return true;
	return false;
}

struct cli_gpu_defaults cli_gpu_defaults(struct cli *c)
{
	struct cli_gpu_defaults defaults = {0};
	void **rows;

	if (load(c, (Mu__Query)MU__QUERY__INIT, MU__WHAT__WHAT_CONFIG, &mu__config_row__descriptor, &rows)) {
		defaults.active = rows[0];
		defaults.partition_count = load_partitions(c, &defaults.partitions);
	}
	return defaults;
}

void cli_job_derive_gpu_defaults(Mu__JobRow *job, const struct cli_gpu_defaults *defaults)
{
	const Mu__JobSpec *spec = cli_job_spec(job);

	if (!defaults->active || !defaults->active->config || !job->partition ||
	    !(holds_gpus(job) || waits_for_gpus(job)))
		return;
	const Mu__Config *config = defaults->active->config;
	uint64_t cpus = mu_cluster_job_default(config, MU_PARTITION_EXTRA_DefCpuPerGPU);
	uint64_t mem_mib = mu_cluster_job_default(config, MU_PARTITION_EXTRA_DefMemPerGPU);

	for (size_t i = 0; i < defaults->partition_count; i++) {
		const Mu__PartitionConf *partition = ((Mu__PartitionRow *)defaults->partitions[i])->conf;

		if (!partition || strcmp(partition->name, job->partition) != 0)
			continue;
		if (!spec->has_cpus_per_task)
			job->default_cpus_per_gpu =
			    (uint32_t)mu_job_default(partition, MU_PARTITION_EXTRA_DefCpuPerGPU, cpus);
		job->default_mem_gpu_mib =
		    mu_job_default(partition, MU_PARTITION_EXTRA_DefMemPerGPU, mem_mib);
	}
}

/* A waiting job's row has the default per CPU or node, which DefMemPerGPU replaces at its start. */
static void show_default_gpu_memory(Mu__JobRow *job)
{
	const Mu__JobSpec *spec = cli_job_spec(job);

	if (!job->default_mem_gpu_mib || !waits_for_gpus(job) || spec->has_mem_cpu_mib ||
	    spec->has_mem_node_mib)
		return;
	job->mem_cpu_mib = job->mem_node_mib = 0;
	job->run_mem_gpu_mib = job->default_mem_gpu_mib;
}

static void derive_layout(Mu__AllocNode *share, const Mu__NodeRow *node)
{
	if (!node)
		return;
	share->sockets = cli_node_sockets(node);
	share->cores_per_socket = cli_node_cores(node);
	/* CPU IDs follow the row's own count, which is 1 on a node whose CPUs are cores. */
	share->threads_per_core = node->threads_per_core ? node->threads_per_core : 1;
	for (size_t i = 0; i < node->n_gres; i++)
		for (size_t k = 0; !cli_gres_has_devices(node->gres[i]) && k < share->n_gres; k++)
			if (strcmp(share->gres[k]->name, node->gres[i]->name) == 0)
				share->gres[k]->n_index = 0;
}

void cli_job_derive_next_run(Mu__JobRow *job, struct mu_arena *arena)
{
	if (!job->has_next_run)
		return;
	const Mu__JobRow *next = (Mu__JobRow *)mu_pb_unpack(&mu__job_row__descriptor, job->next_run.data,
							    job->next_run.len, arena);

	if (!next || !next->spec || !job->spec)
		return;
	next->spec->submit_line = job->spec->submit_line;
	next->spec->argv = job->spec->argv;
	next->spec->n_argv = job->spec->n_argv;
	job->spec = next->spec;
	job->partition = next->partition;
	job->account = next->account;
	job->qos = next->qos;
	job->time_limit_sec = next->time_limit_sec;
	job->cpus_per_task = next->cpus_per_task;
	job->mem_node_mib = next->mem_node_mib;
	job->mem_cpu_mib = next->mem_cpu_mib;
	if (next->eligible_usec)
		job->eligible_usec = next->eligible_usec;
	if (next->depend_state)
		job->depend_state = next->depend_state;
}

void cli_job_sources_done(struct cli_job_sources *s)
{
	mu_map_clear(&s->nodes);
	mu_map_clear(&s->smallest);
}

void cli_jobs_derive_from(struct cli *c, struct cli_job_sources *s, Mu__JobRow **jobs, size_t count,
			  bool layout, struct mu_arena *arena)
{
	bool memory = false, allocations = false, gpus = false;

	for (size_t i = 0; i < count; i++) {
		cli_job_derive_next_run(jobs[i], arena);
		memory = memory || wants_whole_memory(jobs[i]);
		allocations = allocations || (layout && jobs[i]->n_alloc);
		gpus = gpus || holds_gpus(jobs[i]) || waits_for_gpus(jobs[i]);
	}
	if (gpus && !s->has_gpu_defaults) {
		s->gpu_defaults = cli_gpu_defaults(c);
		s->has_gpu_defaults = true;
	}
	if ((memory || allocations) && !s->has_nodes) {
		load_nodes(c, &s->nodes);
		s->has_nodes = true;
	}
	if (memory && !s->has_smallest) {
		find_smallest(c, &s->nodes, &s->smallest);
		s->has_smallest = true;
	}
	for (size_t i = 0; i < count; i++) {
		cli_job_derive_memory(jobs[i], &s->smallest);
		if (cli_shows_node_memory(c))
			cli_job_derive_node_memory(jobs[i]);
		cli_job_derive_gpu_defaults(jobs[i], &s->gpu_defaults);
		show_default_gpu_memory(jobs[i]);
		for (size_t k = 0; allocations && k < jobs[i]->n_alloc; k++) {
			const Mu__NodeRow *node = mu_map_get_str(&s->nodes, jobs[i]->alloc[k]->node);

			derive_layout(jobs[i]->alloc[k], node);
			derive_shares(jobs[i]->alloc[k], node, arena);
		}
	}
	derive_switch_waits(c, s, jobs, count);
}

void cli_jobs_derive(struct cli *c, Mu__JobRow **jobs, size_t count, bool layout)
{
	MU_CLEANUP(cli_job_sources_done) struct cli_job_sources sources = {0};

	cli_jobs_derive_from(c, &sources, jobs, count, layout, &c->arena);
}

/* ---- nodes ---- */

static void derive_reservations(struct cli *c, const struct mu_map *nodes)
{
	void **rows;
	size_t count = load(c, (Mu__Query)MU__QUERY__INIT, MU__WHAT__WHAT_RESERVATIONS,
			    &mu__reservation_row__descriptor, &rows);

	for (size_t i = 0; i < count; i++) {
		const Mu__ReservationRow *reservation = rows[i];
		char **names;
		size_t n;

		if (reservation->start_usec > c->now_usec || reservation->end_usec <= c->now_usec ||
		    !reservation->nodes ||
		    mu_hostlist_expand(reservation->nodes, HOSTS_MAX, &c->arena, &names, &n, NULL))
			continue;
		for (size_t k = 0; k < n; k++) {
			Mu__NodeRow *node = mu_map_get_str(nodes, names[k]);

			if (node && !node->reservation)
				node->reservation = reservation->name;
		}
	}
}

static bool dedicates_nodes(const Mu__JobRow *job, void *const *partitions, size_t count)
{
	for (size_t i = 0; i < count && job->partition; i++) {
		const Mu__PartitionConf *partition = ((Mu__PartitionRow *)partitions[i])->conf;

		if (partition && partition->exclusive_user && strcmp(partition->name, job->partition) == 0)
			return true;
	}
	return cli_job_spec(job)->exclusive_user;
}

/* Each row of the answer names its nodes, so the cost is that of the running jobs' short rows. */
static void derive_owners(struct cli *c, const struct mu_map *nodes, Mu__NodeRow *only)
{
	uint32_t states[] = {JOB_RUNNING, JOB_SUSPENDED, JOB_COMPLETING};
	Mu__Query query = MU__QUERY__INIT;
	void **jobs, **partitions = NULL;

	query.state = states;
	query.n_state = sizeof states / sizeof *states;
	query.node = only ? &only->name : NULL;
	query.n_node = only != NULL;
	cli_job_fields_add(&query, "user partition node_list spec.exclusive_user", &c->arena);
	size_t count = load(c, query, MU__WHAT__WHAT_JOBS, &mu__job_row__descriptor, &jobs);
	size_t partition_count = count ? load_partitions(c, &partitions) : 0;

	for (size_t i = 0; i < count; i++) {
		const Mu__JobRow *job = jobs[i];
		char **names;
		size_t n;

		if (!dedicates_nodes(job, partitions, partition_count) || !job->node_list ||
		    mu_hostlist_expand(job->node_list, HOSTS_MAX, &c->arena, &names, &n, NULL))
			continue;
		for (size_t k = 0; k < n; k++) {
			Mu__NodeRow *node = mu_map_get_str(nodes, names[k]);

			if (node) {
				node->owner = job->user;
				node->owner_uid = job->uid;
			}
		}
	}
}

static void derive_suspended(Mu__NodeRow **nodes, size_t count)
{
	for (size_t i = 0; i < count; i++)
		nodes[i]->only_suspended = mu_node_has_only_suspended_jobs(nodes[i]);
}

void cli_nodes_derive(struct cli *c, Mu__NodeRow **nodes, size_t count, bool details)
{
	MU_CLEANUP(mu_map_clear) struct mu_map by_name = {0};
	bool reserved = false, busy = false;

	for (size_t i = 0; i < count; i++) {
		reserved = reserved || nodes[i]->flags & (NODE_FLAG_RES | NODE_FLAG_MAINT);
		busy = busy || (details && nodes[i]->n_job);
	}
	for (size_t i = 0; (reserved || busy) && i < count; i++)
		mu_map_put_str(&by_name, nodes[i]->name, nodes[i]);
	derive_suspended(nodes, count);
	if (details) {
		void **partitions = NULL;
		size_t partition_count = load_partitions(c, &partitions);

		cli_nodes_set_tres(c, nodes, count, (Mu__PartitionRow **)partitions, partition_count);
	}
	if (reserved)
		derive_reservations(c, &by_name);
	if (busy)
		derive_owners(c, &by_name, count == 1 ? nodes[0] : NULL);
}

void cli_job_omit_released_nodes(Mu__JobRow *j, struct mu_arena *arena)
{
	if (j->state != JOB_COMPLETING)
		return;
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	const char **names = mu_arena_alloc(arena, (j->n_alloc + 1) * sizeof *names);
	uint32_t count = 0;

	for (size_t i = 0; i < j->n_alloc; i++) {
		if (j->alloc[i]->released || !j->alloc[i]->node)
			continue;
		names[count++] = j->alloc[i]->node;
	}
	if (!count || count == j->n_alloc)
		return;
	mu_hostlist_fold(names, count, &list);
	j->node_list = mu_arena_strdup(arena, (char *)list.data);
	j->node_count = count;
}
