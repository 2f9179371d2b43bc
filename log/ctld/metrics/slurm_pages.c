#include "log/ctld/metrics/slurm_pages.h"

#include <string.h>
#include <sys/param.h>

#include "log/ctld/metrics/rows.h"
#include "log/net/metrics.h"
#include "proto/base/map.h"
#include "proto/config/node_figures.h"
#include "proto/value/errand.h"

/* Each list ends with an entry without a name. */
struct metric {
	const char *name, *help;
};

static const struct metric job_metrics[] = {
#define SLURM_JOBS(name, value, help) {name, help},
#include "log/ctld/metrics/slurm_names.def"
    {0}};

static const struct metric largest_metrics[] = {
#define SLURM_LARGEST(name, value, help) {name, help},
#include "log/ctld/metrics/slurm_names.def"
    {0}};

static const struct metric state_metrics[] = {
#define SLURM_NODES(name, in_partition, test, help) {name, help},
#include "log/ctld/metrics/slurm_names.def"
    {0}};

static const struct metric partition_state_metrics[] = {
#define SLURM_NODES(name, in_partition, test, help) {in_partition, help},
#include "log/ctld/metrics/slurm_names.def"
    {0}};

static const struct metric node_metrics[] = {
#define SLURM_NODE(name, value, help) {name, help},
#include "log/ctld/metrics/slurm_names.def"
    {0}};

static const struct metric cluster_metrics[] = {
#define SLURM_CLUSTER(name, value, help) {name, help},
#include "log/ctld/metrics/slurm_names.def"
    {0}};

static const struct metric partition_metrics[] = {
#define SLURM_PARTITION(name, value, help) {name, help},
#include "log/ctld/metrics/slurm_names.def"
    {0}};

static const struct metric scheduler_metrics[] = {
#define SLURM_SCHEDULER(name, value, member) {name, "The value of " member " in sdiag --json."},
#include "log/ctld/metrics/slurm_names.def"
    {0}};

static const struct metric active_metrics[] = {
    {"_node_active", "1 for each node with a running or suspended job."}, {0}};
static const struct metric partition_count_metrics[] = {{"slurm_partitions", "Partitions."}, {0}};

/* Metrics that have the same labels. */
enum metric_group {
	JOBS,
	USER_JOBS,
	ACCOUNT_JOBS,
	USER_NODES,
	ACCOUNT_NODES,
	STATES,
	CLUSTER,
	NODES,
	PARTITION_COUNT,
	PARTITION_JOBS,
	PARTITION_LARGEST,
	PARTITION_STATES,
	PARTITION_NODES,
	SCHEDULER,
	GROUPS
};

static const struct {
	enum ctl_slurm_page page;
	const char *prefix;
	const struct metric *metrics;
	const char *label, *second_label;
} groups[GROUPS] = {
    [JOBS] = {CTL_PAGE_JOBS, "slurm_jobs", job_metrics, NULL, NULL},
    [USER_JOBS] = {CTL_PAGE_USERS, "slurm_user_jobs", job_metrics, "username", NULL},
    [ACCOUNT_JOBS] = {CTL_PAGE_USERS, "slurm_account_jobs", job_metrics, "account", NULL},
    [USER_NODES] = {CTL_PAGE_USERS, "slurm_user", active_metrics, "username", "node"},
    [ACCOUNT_NODES] = {CTL_PAGE_USERS, "slurm_account", active_metrics, "account", "node"},
    [STATES] = {CTL_PAGE_NODES, "slurm_nodes", state_metrics, NULL, NULL},
    [CLUSTER] = {CTL_PAGE_NODES, "", cluster_metrics, NULL, NULL},
    [NODES] = {CTL_PAGE_NODES, "", node_metrics, "node", NULL},
    [PARTITION_COUNT] = {CTL_PAGE_PARTITIONS, "", partition_count_metrics, NULL, NULL},
    [PARTITION_JOBS] = {CTL_PAGE_PARTITIONS, "slurm_partition_jobs", job_metrics, "partition", NULL},
    [PARTITION_LARGEST] = {CTL_PAGE_PARTITIONS, "", largest_metrics, "partition", NULL},
    [PARTITION_STATES] = {CTL_PAGE_PARTITIONS, "slurm_partition_nodes", partition_state_metrics, "partition",
			  NULL},
    [PARTITION_NODES] = {CTL_PAGE_PARTITIONS, "", partition_metrics, "partition", NULL},
    [SCHEDULER] = {CTL_PAGE_SCHEDULER, "", scheduler_metrics, NULL, NULL},
};

struct page {
	struct view *view;
	struct mu_arena arena;
	struct mu_map
	    values[GROUPS];  /* the two label values, each with its NUL -> an int64_t for each metric */
	struct mu_map nodes; /* name -> struct node */
	struct mu_buf key;
};

static void page_done(struct page *p)
{
	for (size_t i = 0; i < GROUPS; i++)
		mu_map_clear(&p->values[i]);
	mu_map_clear(&p->nodes);
	mu_buf_free(&p->key);
	mu_arena_free(&p->arena);
}

/* The values of GROUP for these labels, which begin at 0. A label that it does not have is "". */
static int64_t *values_of(struct page *p, enum metric_group group, const char *first, const char *second)
{
	size_t count = 0;

	mu_buf_reset(&p->key);
	mu_buf_add(&p->key, first, strlen(first) + 1);
	mu_buf_add(&p->key, second, strlen(second) + 1);
	int64_t *values = mu_map_get(&p->values[group], p->key.data, p->key.len);

	if (values)
		return values;
	while (groups[group].metrics[count].name)
		count++;
	values = mu_arena_alloc(&p->arena, count * sizeof *values);
	mu_map_put(&p->values[group], p->key.data, p->key.len, values);
	return values;
}

/* ---- jobs ---- */

struct job {
	const Mu__JobRow *row;
	uint32_t state; /* COMPLETING is a flag in Slurm, so this is the state that follows it */
	bool is_held, is_requeued, has_started;
	int64_t tasks, nodes_min, nodes_max;
	int64_t cpus, gpus, memory_mib, nodes; /* that it holds */
};

static struct job describe_job(const ProtobufCMessage *message)
{
	const Mu__JobRow *row = (const Mu__JobRow *)message;
	struct job job = {.row = row, .state = row->state, .tasks = ctl_job_row_tasks(row)};

	if (row->state == JOB_COMPLETING) {
		job.is_requeued = row->requeue_after;
		job.state = row->requeue_after ? JOB_PENDING : row->end_state;
	}
	job.is_held = job.state == JOB_PENDING && (!row->priority || (job.is_requeued && row->hold_after));
	job.has_started = job.state != JOB_PENDING && row->attempt > row->run_base;
	job.nodes_min = MAX(row->nodes_min, row->nodes_estimate);
	job.nodes_max = MAX(job.nodes_min, row->spec ? row->spec->nodes_max : 0);
	if (job.state != JOB_RUNNING && job.state != JOB_SUSPENDED)
		return job;
	job.cpus = job.state == JOB_RUNNING ? row->cpus_total : 0;
	job.gpus = ctl_job_row_gpus(row);
	job.nodes = (int64_t)row->n_alloc;
	for (size_t i = 0; i < row->n_alloc; i++)
		job.memory_mib += (int64_t)row->alloc[i]->mem_mib;
	return job;
}

static void count_job(const struct job *j, int64_t *sums)
{
#define SLURM_JOBS(name, value, help) *sums++ += j->tasks * (value);
#include "log/ctld/metrics/slurm_names.def"
}

static void add_job(void *page, const ProtobufCMessage *row)
{
	struct job job = describe_job(row);

	count_job(&job, values_of(page, JOBS, "", ""));
}

static void add_to_owner(struct page *p, const struct job *j, const char *name, enum metric_group jobs,
			 enum metric_group nodes)
{
	if (!name || !*name)
		return;
	count_job(j, values_of(p, jobs, name, ""));
	for (int64_t i = 0; i < j->nodes; i++)
		if (j->row->alloc[i]->node)
			*values_of(p, nodes, name, j->row->alloc[i]->node) = 1;
}

static void add_job_by_owner(void *page, const ProtobufCMessage *row)
{
	struct job job = describe_job(row);

	add_to_owner(page, &job, job.row->user, USER_JOBS, USER_NODES);
	add_to_owner(page, &job, job.row->account, ACCOUNT_JOBS, ACCOUNT_NODES);
}

static void raise_to(int64_t *largest, int64_t value)
{
	*largest = MAX(*largest, value);
}

static void add_to_partition(struct page *p, const struct job *j, const char *partition)
{
	count_job(j, values_of(p, PARTITION_JOBS, partition, ""));
	if (j->state != JOB_PENDING)
		return;
	int64_t *largest = values_of(p, PARTITION_LARGEST, partition, "");

#define SLURM_LARGEST(name, value, help) raise_to(largest++, value);
#include "log/ctld/metrics/slurm_names.def"
}

static void add_job_by_partition(void *page, const ProtobufCMessage *row)
{
	struct job job = describe_job(row);
	const Mu__JobSpec *spec = job.row->spec;

	if (job.state == JOB_PENDING && spec && spec->n_partition > 1) {
		for (size_t i = 0; i < spec->n_partition; i++)
			add_to_partition(page, &job, spec->partition[i]);
	} else if (job.row->partition) {
		add_to_partition(page, &job, job.row->partition);
	}
}

/* ---- nodes and partitions ---- */

struct node {
	uint32_t base, flags;
	bool is_drained, is_draining;
	int64_t cpus, cpus_effective, cpus_allocated, cpus_idle, gpus, gpus_allocated;
	int64_t memory_mib, effective_mib, allocated_mib, free_mib;
};

static struct node describe_node(const Mu__NodeRow *row)
{
	struct node n = {.base = mu_node_has_only_suspended_jobs(row) ? NODE_MIXED : mu_node_shown_base(row),
			 .flags = row->flags,
			 .cpus = mu_node_cpus(row),
			 .cpus_allocated = row->alloc_cpus,
			 .memory_mib = (int64_t)mu_node_memory_mib(row),
			 .allocated_mib = (int64_t)row->alloc_mem_mib,
			 .free_mib = (int64_t)row->free_mem_mib};

	if (n.flags & NODE_FLAG_MAINT) /* as scontrol shows it */
		n.flags |= NODE_FLAG_RES;
	if (n.flags & NODE_FLAG_DRAIN) {
		n.is_draining =
		    n.base == NODE_ALLOCATED || n.base == NODE_MIXED || n.flags & NODE_FLAG_COMPLETING;
		n.is_drained = !n.is_draining;
	}
	n.cpus_effective = n.cpus - mu_node_specialized_cpus(row, NULL);
	n.cpus_idle = MAX(n.cpus_effective - n.cpus_allocated, 0);
	n.effective_mib = n.memory_mib;
	if (row->conf)
		n.effective_mib -= MIN((int64_t)row->conf->mem_spec_limit_mib, n.memory_mib);
	for (size_t i = 0; i < row->n_gres; i++) {
		if (!ctl_gres_is_gpu(row->gres[i]->name))
			continue;
		n.gpus += (int64_t)row->gres[i]->count;
		n.gpus_allocated += (int64_t)row->gres[i]->used;
	}
	return n;
}

static int64_t bytes_of(int64_t mib)
{
	return (int64_t)((uint64_t)mib << 20);
}

static void count_states(const struct node *n, int64_t *counts)
{
#define SLURM_NODES(name, in_partition, test, help) *counts++ += (bool)(test);
#include "log/ctld/metrics/slurm_names.def"
}

static void add_node(void *page, const ProtobufCMessage *message)
{
	const Mu__NodeRow *row = (const Mu__NodeRow *)message;

	if (!row->name)
		return;
	const struct node node = describe_node(row), *n = &node;
	int64_t *own = values_of(page, NODES, row->name, "");
	int64_t *sums = values_of(page, CLUSTER, "", "");

	count_states(n, values_of(page, STATES, "", ""));
#define SLURM_NODE(name, value, help) *own++ = (value);
#define SLURM_CLUSTER(name, value, help) *sums++ += (value);
#include "log/ctld/metrics/slurm_names.def"
}

static void remember_node(void *page, const ProtobufCMessage *message)
{
	const Mu__NodeRow *row = (const Mu__NodeRow *)message;
	struct node node = describe_node(row);
	struct page *p = page;

	if (row->name)
		mu_map_put_str(&p->nodes, row->name, mu_arena_dup(&p->arena, &node, sizeof node));
}

static void count_capacity(const struct node *n, int64_t *sums)
{
#define SLURM_PARTITION(name, value, help) *sums++ += (value);
#include "log/ctld/metrics/slurm_names.def"
}

static void add_partition(void *page, const ProtobufCMessage *row)
{
	const Mu__PartitionConf *conf = ((const Mu__PartitionRow *)row)->conf;
	struct page *p = page;

	if (!conf || !conf->name)
		return;
	int64_t *states = values_of(p, PARTITION_STATES, conf->name, "");
	int64_t *capacity = values_of(p, PARTITION_NODES, conf->name, "");

	++*values_of(p, PARTITION_COUNT, "", "");
	(void)values_of(p, PARTITION_JOBS, conf->name, "");
	(void)values_of(p, PARTITION_LARGEST, conf->name, "");
	for (size_t i = 0; i < conf->n_node; i++) {
		const struct node *node = mu_map_get_str(&p->nodes, conf->node[i]);

		if (node) {
			count_states(node, states);
			count_capacity(node, capacity);
		}
	}
}

/* ---- pages ---- */

static Mu__Query query_for(Mu__What what)
{
	Mu__Query query = MU__QUERY__INIT;

	query.what = what;
	query.has_slim = query.slim = what == MU__WHAT__WHAT_JOBS;
	return query;
}

static void find_oldest(void *arg, const ProtobufCMessage *row)
{
	int64_t *oldest_sec = arg;

	*oldest_sec = MIN(*oldest_sec, ((const Mu__QosRow *)row)->created_usec / 1000000);
}

static int collect_scheduler(struct page *p, struct ctl_scheduler_figures figures, struct mu_err *err)
{
	const struct ctl_scheduler_figures *f = &figures;
	int64_t *values = values_of(p, SCHEDULER, "", "");
	int64_t divisor = MAX(f->cycles, 1);

	if (!figures.since_sec) { /* The counters are as old as the cluster, and so is its first QOS. */
		figures.since_sec = figures.now_sec;
		if (ctl_each_row(&figures.since_sec, p->view, query_for(MU__WHAT__WHAT_QOS),
				 &mu__qos_row__descriptor, find_oldest, err))
			return err->code;
	}
#define SLURM_SCHEDULER(name, value, member) *values++ = (value);
#include "log/ctld/metrics/slurm_names.def"
	return 0;
}

static int collect_rows(struct page *p, enum ctl_slurm_page page, struct mu_err *err)
{
	static const struct {
		enum ctl_slurm_page page;
		Mu__What what;
		const ProtobufCMessageDescriptor *type;
		void (*add)(void *page, const ProtobufCMessage *row);
	} passes[] = {
	    {CTL_PAGE_JOBS, MU__WHAT__WHAT_JOBS, &mu__job_row__descriptor, add_job},
	    {CTL_PAGE_USERS, MU__WHAT__WHAT_JOBS, &mu__job_row__descriptor, add_job_by_owner},
	    {CTL_PAGE_NODES, MU__WHAT__WHAT_NODES, &mu__node_row__descriptor, add_node},
	    {CTL_PAGE_PARTITIONS, MU__WHAT__WHAT_NODES, &mu__node_row__descriptor, remember_node},
	    {CTL_PAGE_PARTITIONS, MU__WHAT__WHAT_PARTITIONS, &mu__partition_row__descriptor, add_partition},
	    {CTL_PAGE_PARTITIONS, MU__WHAT__WHAT_JOBS, &mu__job_row__descriptor, add_job_by_partition},
	};
	int code = 0;

	for (size_t i = 0; !code && i < sizeof passes / sizeof *passes; i++)
		if (passes[i].page == page)
			code = ctl_each_row(p, p->view, query_for(passes[i].what), passes[i].type,
					    passes[i].add, err);
	return code;
}

static void print_group(struct page *p, enum metric_group group, struct mu_buf *out)
{
	if (!groups[group].label) /* An empty cluster has zeros. */
		(void)values_of(p, group, "", "");
	for (size_t i = 0; groups[group].metrics[i].name; i++) {
		const struct metric *metric = &groups[group].metrics[i];
		const char *name = mu_arena_printf(&p->arena, "%s%s", groups[group].prefix, metric->name);
		struct mu_view key = {0};
		const int64_t *values;

		metrics_family(out, name, METRICS_GAUGE, metric->help);
		while ((values = mu_map_seek(&p->values[group], key.data, key.len, 1, &key.data, &key.len))) {
			const char *first = (const char *)key.data, *second = first + strlen(first) + 1;
			const char *labels[] = {groups[group].label, first, groups[group].second_label,
						second, NULL};

			metrics_i64(out, name, labels, values[i]);
		}
	}
}

int ctl_slurm_page_print(enum ctl_slurm_page page, struct view *view,
			 const struct ctl_scheduler_figures *figures, struct mu_buf *out, struct mu_err *err)
{
	MU_CLEANUP(page_done) struct page p = {.view = view};
	int code =
	    page == CTL_PAGE_SCHEDULER ? collect_scheduler(&p, *figures, err) : collect_rows(&p, page, err);

	if (code)
		return code;
	for (enum metric_group group = 0; group < GROUPS; group++)
		if (groups[group].page == page)
			print_group(&p, group, out);
	mu_buf_str(out, "# EOF\n"); /* OpenMetrics needs it, and to Prometheus' own format it is a comment. */
	return 0;
}
