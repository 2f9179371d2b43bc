#include "log/ctld/metrics/workload.h"

#include <stdio.h>
#include <string.h>

#include "log/ctld/metrics/rows.h"
#include "log/ctld/metrics/samples.h"
#include "log/net/metrics.h"
#include "proto/base/map.h"
#include "proto/value/condition.h"
#include "proto/value/gpu_drain.h"
#include "proto/value/handover.h"
#include "proto/value/power.h"
#include "proto/value/quota_use.h"
#include "proto/value/repair.h"
#include "proto/value/service.h"
#include "proto/value/states.h"

enum family {
	PARTITION_JOBS,
	PARTITION_PENDING,
	PARTITION_WAIT,
	PARTITION_CPUS,
	PARTITION_GPUS,
	PARTITION_SERVICES,
	ACCOUNT_JOBS,
	ACCOUNT_CPUS,
	ACCOUNT_GPUS,
	QUOTA_SET, /* these five are in the order of enum mu_quota_figure */
	QUOTA_EFFECTIVE,
	QUOTA_USED,
	QUOTA_BORROWED,
	QUOTA_LENT,
	QUOTAS_OMITTED,
	NODE_STATE,
	NODE_POWER,
	NODE_DRAIN,
	NODE_CONDITION,
	NODE_SUSPECT,
	NODE_CPUS,
	NODE_MEMORY,
	NODE_GPUS,
	NODE_LOAD,
	GPU_FAULT,
	GPU_DRAINED,
	GPU_UTILIZATION,
	GPU_MEMORY,
	GPU_JOB,
	SERVICE_WANTED,
	SERVICE_READY,
	SERVICE_DOWN,
	SERVICE_RELEASE_FAILED,
	FAMILIES
};

static const struct {
	const char *name, *first_label, *second_label;
	enum ctl_workload_part part;
	bool in_millionths;
	const char *help;
	const char *third_label, *fourth_label;
} families[FAMILIES] = {
    [PARTITION_JOBS] = {"muster_partition_jobs", "partition", "state", CTL_BY_PARTITION, false,
			"Jobs and array tasks that have not ended."},
    [PARTITION_PENDING] = {"muster_partition_pending_jobs", "partition", "reason", CTL_BY_PARTITION, false,
			   "Pending jobs by reason."},
    [PARTITION_WAIT] = {"muster_partition_wait_max_seconds", "partition", NULL, CTL_BY_PARTITION, true,
			"Longest wait so far of an eligible pending job."},
    [PARTITION_CPUS] = {"muster_partition_cpus", "partition", "state", CTL_BY_PARTITION, false,
			"CPUs of the partition's nodes."},
    [PARTITION_GPUS] = {"muster_partition_gpus", "partition", "state", CTL_BY_PARTITION, false,
			"GPUs of the partition's nodes."},
    [PARTITION_SERVICES] = {"muster_partition_services", "partition", "condition", CTL_BY_PARTITION, false,
			    "Services by their condition."},
    [ACCOUNT_JOBS] = {"muster_account_jobs", "account", "state", CTL_BY_ACCOUNT, false,
		      "Jobs and array tasks that have not ended."},
    [ACCOUNT_CPUS] = {"muster_account_cpus", "account", NULL, CTL_BY_ACCOUNT, false,
		      "CPUs allocated to running jobs."},
    [ACCOUNT_GPUS] = {"muster_account_gpus", "account", NULL, CTL_BY_ACCOUNT, false,
		      "GPUs allocated to running jobs."},
    [QUOTA_SET] = {"muster_account_quota", "account", "tres", CTL_BY_ACCOUNT, false,
		   "QuotaTRES of the account; memory is in MiB."},
    [QUOTA_EFFECTIVE] = {"muster_account_quota_effective", "account", "tres", CTL_BY_ACCOUNT, false,
			 "The quota, cut to fit that of the parent account."},
    [QUOTA_USED] = {"muster_account_quota_used", "account", "tres", CTL_BY_ACCOUNT, false,
		    "Use by the jobs of the account and of those below it."},
    [QUOTA_BORROWED] = {"muster_account_quota_borrowed", "account", "tres", CTL_BY_ACCOUNT, false,
			"Use above the effective quota."},
    [QUOTA_LENT] = {"muster_account_quota_lent", "account", "tres", CTL_BY_ACCOUNT, false,
		    "The part of the quota that other accounts use."},
    [QUOTAS_OMITTED] = {"muster_account_quotas_omitted", "tres", NULL, CTL_BY_ACCOUNT, false,
			"Quotas that have no series, because there are too many."},
    [NODE_STATE] = {"muster_node_state", "node", "state", CTL_BY_NODE, false, "1 for the node's state."},
    [NODE_POWER] = {"muster_node_power", "node", "state", CTL_BY_NODE, false,
		    "1 for the power state of a node that is not up."},
    [NODE_DRAIN] = {"muster_node_drain", "node", "kind", CTL_BY_NODE, false,
		    "1 for a drained or draining node, with the kind of its reason."},
    [NODE_CONDITION] = {"muster_node_condition", "node", "condition", CTL_BY_NODE, false,
			"The number of the node's GPUs and links that have this condition."},
    [NODE_SUSPECT] = {"muster_node_suspect", "node", "reason", CTL_BY_NODE, false,
		      "1 for a node that is chosen last because jobs failed there."},
    [NODE_CPUS] = {"muster_node_cpus", "node", "state", CTL_BY_NODE, false, "CPUs of the node."},
    [NODE_MEMORY] = {"muster_node_memory_bytes", "node", "state", CTL_BY_NODE, false, "Memory of the node."},
    [NODE_GPUS] = {"muster_node_gpus", "node", "state", CTL_BY_NODE, false, "GPUs of the node."},
    [NODE_LOAD] = {"muster_node_load", "node", NULL, CTL_BY_NODE, true, "Load average."},
    [GPU_FAULT] = {"muster_gpu_fault", "node", "gpu", CTL_BY_NODE, false,
		   "1 while the GPU has a fault, otherwise 0."},
    [GPU_DRAINED] = {"muster_gpu_drained", "node", "gpu", CTL_BY_NODE, false,
		     "1 for each GPU that is drained."},
    [GPU_UTILIZATION] = {"muster_gpu_utilization_ratio", "node", "gpu", CTL_BY_NODE, true,
			 "Utilization of an allocated GPU, from 0 to 1."},
    [GPU_MEMORY] = {"muster_gpu_memory_used_bytes", "node", "gpu", CTL_BY_NODE, false,
		    "Memory in use on an allocated GPU."},
    [GPU_JOB] = {"muster_gpu_job", "node", "gpu", CTL_BY_JOB, false,
		 "1 for each running job that has the GPU.", "job_id", "user"},
    [SERVICE_WANTED] = {"muster_service_replicas_wanted", "job_id", NULL, CTL_BY_JOB, false,
			"Ready replicas that the service wants now."},
    [SERVICE_READY] = {"muster_service_replicas_ready", "job_id", NULL, CTL_BY_JOB, false,
		       "Replicas in the service's list of addresses."},
    [SERVICE_DOWN] = {"muster_service_down", "job_id", "user", CTL_BY_JOB, false,
		      "1 while the service is down, otherwise 0.", "name"},
    [SERVICE_RELEASE_FAILED] = {"muster_service_release_failed", "job_id", NULL, CTL_BY_JOB, false,
				"1 if the service's last release has failed, otherwise 0."},
};

/* Each has five series. */
enum { QUOTAS_MAX = 1000 };
enum { LABELS = 4 };

struct capacity {
	int64_t total, allocated;
};

struct node {
	struct capacity cpus, gpus;
	bool available;
	int64_t idle_drained_gpus;
};

struct workload {
	struct mu_arena arena;
	struct mu_map series[FAMILIES]; /* the label values, each with its NUL -> int64_t */
	struct mu_map nodes;		/* name -> struct node */
	struct mu_buf key;
	int64_t now_usec;
};

static void workload_done(struct workload *w)
{
	for (size_t i = 0; i < FAMILIES; i++)
		mu_map_clear(&w->series[i]);
	mu_map_clear(&w->nodes);
	mu_buf_free(&w->key);
	mu_arena_free(&w->arena);
}

/* The value of a series, which begins at 0. Labels that the family does not have are "". */
static int64_t *series_value(struct workload *w, enum family family, const char *const labels[LABELS])
{
	mu_buf_reset(&w->key);
	for (size_t i = 0; i < LABELS; i++)
		mu_buf_add(&w->key, labels[i], strlen(labels[i]) + 1);
	int64_t *found = mu_map_get(&w->series[family], w->key.data, w->key.len);

	if (!found)
		mu_map_put(&w->series[family], w->key.data, w->key.len,
			   found = mu_arena_alloc(&w->arena, sizeof *found));
	return found;
}

static int64_t *value(struct workload *w, enum family family, const char *first, const char *second)
{
	return series_value(w, family, (const char *const[]){first, second, "", ""});
}

static const char *state_label(uint32_t state)
{
	return state == JOB_PENDING	? "pending"
	       : state == JOB_RUNNING	? "running"
	       : state == JOB_SUSPENDED ? "suspended"
					: "completing";
}

static void add_pending(struct workload *w, const Mu__JobRow *j, const char *partition, int64_t tasks)
{
	int64_t *longest = value(w, PARTITION_WAIT, partition, "");

	*value(w, PARTITION_JOBS, partition, "pending") += tasks;
	*value(w, PARTITION_PENDING, partition, mu_job_reason_word(j->reason)) += tasks;
	if (j->priority && j->eligible_usec && w->now_usec - j->eligible_usec > *longest)
		*longest = w->now_usec - j->eligible_usec;
}

static void add_gpu_job(struct workload *w, const Mu__JobRow *j, const char *node, uint32_t index)
{
	char gpu[12], id[12];

	snprintf(gpu, sizeof gpu, "%u", index);
	snprintf(id, sizeof id, "%u", j->id);
	*series_value(w, GPU_JOB, (const char *const[]){node, gpu, id, j->user ? j->user : ""}) = 1;
}

static void add_job_gpus(struct workload *w, const Mu__JobRow *j, const Mu__AllocNode *alloc)
{
	for (size_t g = 0; alloc->node && g < alloc->n_gres; g++) {
		const Mu__GresGot *got = alloc->gres[g];

		for (size_t i = 0; ctl_gres_is_gpu(got->name) && i < got->n_index; i++)
			add_gpu_job(w, j, alloc->node, got->index[i]);
		for (size_t i = 0; i < got->n_share; i++)
			add_gpu_job(w, j, alloc->node, got->share[i]->gpu);
	}
}

static int64_t *service_value(struct workload *w, enum family family, uint32_t id)
{
	return value(w, family, mu_arena_printf(&w->arena, "%u", id), "");
}

static void add_service(struct workload *w, const Mu__JobRow *j)
{
	const Mu__ServiceState *state = j->service;
	struct mu_service_terms terms = mu_service_terms(j->spec);
	const char *labels[LABELS] = {mu_arena_printf(&w->arena, "%u", j->id), j->user ? j->user : "",
				      j->spec->name ? j->spec->name : "", ""};

	++*value(w, PARTITION_SERVICES, j->partition ? j->partition : "",
		 mu_service_condition_word(state->condition));
	*service_value(w, SERVICE_WANTED, j->id) = mu_service_wanted(&terms, state);
	(void)service_value(w, SERVICE_READY, j->id);
	*series_value(w, SERVICE_DOWN, labels) = state->condition == MU_CONDITION(DOWN);
	*service_value(w, SERVICE_RELEASE_FAILED, j->id) =
	    state->release && state->release->phase == MU_RELEASE_PHASE(FAILED);
}

static void add_job(void *arg, const ProtobufCMessage *row)
{
	struct workload *w = arg;
	const Mu__JobRow *j = (const Mu__JobRow *)row;
	const char *account = j->account ? j->account : "";
	const char *partition = j->partition ? j->partition : "";
	int64_t tasks = ctl_job_row_tasks(j);

	if (j->service && j->spec) {
		add_service(w, j);
		return;
	}
	if (mu_replica_is_ready(j))
		++*service_value(w, SERVICE_READY, j->replica->service);
	*value(w, ACCOUNT_JOBS, account, state_label(j->state)) += tasks;
	if (j->state != JOB_PENDING)
		*value(w, PARTITION_JOBS, partition, state_label(j->state)) += tasks;
	else if (!j->spec || !j->spec->n_partition)
		add_pending(w, j, partition, tasks);
	for (size_t i = 0; j->state == JOB_PENDING && j->spec && i < j->spec->n_partition; i++)
		add_pending(w, j, j->spec->partition[i], tasks);
	if (j->state != JOB_RUNNING)
		return;
	*value(w, ACCOUNT_GPUS, account, "") += ctl_job_row_gpus(j);
	*value(w, ACCOUNT_CPUS, account, "") += j->cpus_total;
	for (size_t i = 0; i < j->n_alloc; i++)
		add_job_gpus(w, j, j->alloc[i]);
}

static int64_t *gpu_value(struct workload *w, enum family family, const char *node, size_t index)
{
	char label[24];

	snprintf(label, sizeof label, "%zu", index);
	return value(w, family, node, label);
}

static struct capacity add_gpus(struct workload *w, const Mu__NodeRow *n)
{
	struct capacity gpus = {0};
	Mu__NodeBeat samples = MU__NODE_BEAT__INIT;

	for (size_t g = 0; g < n->n_gres; g++) {
		const Mu__GresHave *kind = n->gres[g];

		if (!ctl_gres_is_gpu(kind->name))
			continue;
		gpus.total += (int64_t)kind->count;
		gpus.allocated += (int64_t)kind->used;
		for (size_t i = 0; i < kind->n_unit; i++)
			*gpu_value(w, GPU_FAULT, n->name, kind->first_index + i) =
			    kind->unit[i]->fault && *kind->unit[i]->fault;
	}
	ctl_samples_get_gpus(n->name, &w->arena, &samples);
	for (size_t i = 0; i < samples.n_gpu; i++) {
		const Mu__GpuUse *use = samples.gpu[i];

		if (use->has_percent)
			*gpu_value(w, GPU_UTILIZATION, n->name, use->index) = use->percent * INT64_C(10000);
		if (use->has_mem_mib)
			*gpu_value(w, GPU_MEMORY, n->name, use->index) = (int64_t)use->mem_mib << 20;
	}
	return gpus;
}

static void add_capacity(struct workload *w, enum family family, const char *name, struct capacity c)
{
	*value(w, family, name, "total") += c.total;
	*value(w, family, name, "allocated") += c.allocated;
}

/* The same classes as in muster_nodes. */
static const char *node_state(const Mu__NodeRow *n)
{
	if (n->base_state == NODE_DOWN || n->base_state == NODE_UNKNOWN)
		return "down";
	if (n->flags & (NODE_FLAG_DRAIN | NODE_FLAG_FAIL))
		return "drain";
	return n->exclusive || n->alloc_cpus >= n->cpus ? "allocated" : n->alloc_cpus ? "mixed" : "idle";
}

static const char *power_state(const Mu__NodeRow *n)
{
	if (n->flags & NODE_FLAG_POWERED_DOWN)
		return "powered_down";
	if (n->flags & NODE_FLAG_POWERING_UP)
		return "powering_up";
	if (n->flags & NODE_FLAG_POWERING_DOWN)
		return "powering_down";
	return n->flags & NODE_FLAG_REBOOT_ISSUED ? "rebooting" : NULL;
}

static bool has_gpu_fault(const Mu__NodeRow *n)
{
	for (size_t g = 0; g < n->n_gres; g++)
		for (size_t i = 0; i < n->gres[g]->n_unit; i++)
			if (n->gres[g]->unit[i]->fault && *n->gres[g]->unit[i]->fault)
				return true;
	return n->gpu_hold_bytes > 0 && !mu_node_is_of_slurm(n);
}

static const char *drain_kind(const Mu__NodeRow *n)
{
	if (n->flags & NODE_FLAG_INVALID_REG || n->reason_kind == MU__REASON_KIND__INVALID)
		return "invalid";
	if (mu_node_has_link_fault(n))
		return "link";
	if (mu_repair_hold(n) && n->gpu_hold_bytes && !n->gpu_wait && !n->gpu_fault)
		return "repair";
	if (has_gpu_fault(n))
		return "gpu";
	if (n->resting)
		return "temporary";
	if (n->power_marks & MU_POWER_DRAINED)
		return "power";
	return n->auto_drain_usec ? "automatic" : "administrator";
}

/* Returns how many of them no job holds. */
static int64_t add_drained_gpus(struct workload *w, const Mu__NodeRow *n)
{
	int64_t idle = 0;

	for (size_t i = 0; i < n->n_gpu_drain; i++) {
		uint32_t index = n->gpu_drain[i]->index;
		const Mu__GresHave *kind = mu_gpu_entry_of(n, index);

		*gpu_value(w, GPU_DRAINED, n->name, index) = 1;
		idle += kind != NULL;
		for (size_t k = 0; kind && k < kind->n_used_index; k++)
			idle -= kind->first_index + kind->used_index[k] == index;
	}
	return idle;
}

static void add_node(void *arg, const ProtobufCMessage *row)
{
	struct workload *w = arg;
	const Mu__NodeRow *n = (const Mu__NodeRow *)row;

	if (!n->name || n->base_state == NODE_FUTURE)
		return;
	const char *state = node_state(n);
	struct node node = {{n->cpus, n->alloc_cpus},
			    add_gpus(w, n),
			    strcmp(state, "down") != 0 && strcmp(state, "drain") != 0,
			    add_drained_gpus(w, n)};

	mu_map_put_str(&w->nodes, n->name, mu_arena_dup(&w->arena, &node, sizeof node));
	*value(w, NODE_STATE, n->name, state) = 1;
	if (n->flags & (NODE_FLAG_DRAIN | NODE_FLAG_FAIL))
		*value(w, NODE_DRAIN, n->name, drain_kind(n)) = 1;
	for (size_t i = 0; i < n->n_condition; i++)
		*value(w, NODE_CONDITION, n->name, n->condition[i]->name) += 1;
	/* The reason is one of a fixed set of texts. Before feature version 6 there is none. */
	if (node.available && n->suspect_until_usec > w->now_usec)
		*value(w, NODE_SUSPECT, n->name, n->suspect_reason ? n->suspect_reason : "jobs failed") = 1;
	if (power_state(n))
		*value(w, NODE_POWER, n->name, power_state(n)) = 1;
	*value(w, NODE_LOAD, n->name, "") = n->load_centi * INT64_C(10000);
	add_capacity(w, NODE_CPUS, n->name, node.cpus);
	add_capacity(w, NODE_MEMORY, n->name,
		     (struct capacity){(int64_t)n->real_memory_mib << 20, (int64_t)n->alloc_mem_mib << 20});
	if (node.gpus.total)
		add_capacity(w, NODE_GPUS, n->name, node.gpus);
}

static void add_partition(void *arg, const ProtobufCMessage *row)
{
	struct workload *w = arg;
	const Mu__PartitionConf *p = ((const Mu__PartitionRow *)row)->conf;

	if (!p || !p->name)
		return;
	(void)value(w, PARTITION_JOBS, p->name, "pending");
	(void)value(w, PARTITION_JOBS, p->name, "running");
	(void)value(w, PARTITION_WAIT, p->name, "");
	for (size_t i = 0; i < p->n_node; i++) {
		const struct node *n = mu_map_get_str(&w->nodes, p->node[i]);

		if (!n)
			continue;
		add_capacity(w, PARTITION_CPUS, p->name, n->cpus);
		add_capacity(w, PARTITION_GPUS, p->name, n->gpus);
		*value(w, PARTITION_CPUS, p->name, "unavailable") +=
		    n->available ? 0 : n->cpus.total - n->cpus.allocated;
		*value(w, PARTITION_GPUS, p->name, "unavailable") +=
		    n->available ? n->idle_drained_gpus : n->gpus.total - n->gpus.allocated;
	}
}

static void add_quota(void *arg, const ProtobufCMessage *row)
{
	struct workload *w = arg;
	const Mu__QuotaUse *use = (const Mu__QuotaUse *)row;

	if (w->series[QUOTA_SET].count == QUOTAS_MAX) {
		++*value(w, QUOTAS_OMITTED, use->tres, "");
		return;
	}
	for (enum mu_quota_figure figure = 0; figure < MU_QUOTA_FIGURES; figure++)
		*value(w, QUOTA_SET + figure, use->account, use->tres) = mu_quota_figure(use, figure);
}

static int collect(struct workload *w, struct view *view, unsigned parts, struct mu_err *err)
{
	uint32_t states[] = {JOB_PENDING, JOB_RUNNING, JOB_SUSPENDED, JOB_COMPLETING};
	Mu__Query query = MU__QUERY__INIT;

	query.what = MU__WHAT__WHAT_NODES;
	int code = ctl_each_row(w, view, query, &mu__node_row__descriptor, add_node, err);

	query.what = MU__WHAT__WHAT_PARTITIONS;
	if (!code)
		code = ctl_each_row(w, view, query, &mu__partition_row__descriptor, add_partition, err);
	query.what = MU__WHAT__WHAT_QUOTAS;
	if (!code && parts & CTL_BY_ACCOUNT)
		code = ctl_each_row(w, view, query, &mu__quota_use__descriptor, add_quota, err);
	query.what = MU__WHAT__WHAT_JOBS;
	query.has_slim = query.slim = 1;
	query.state = states;
	query.n_state = sizeof states / sizeof *states;
	return code ? code : ctl_each_row(w, view, query, &mu__job_row__descriptor, add_job, err);
}

int ctl_workload_print(struct view *view, unsigned parts, int64_t now_usec, struct mu_buf *out,
		       struct mu_err *err)
{
	MU_CLEANUP(workload_done) struct workload w = {.now_usec = now_usec};
	int code = collect(&w, view, parts, err);

	for (size_t i = 0; !code && i < FAMILIES; i++) {
		struct mu_view key = {0};
		const int64_t *found;

		if (!(parts & families[i].part))
			continue;
		metrics_family(out, families[i].name, METRICS_GAUGE, families[i].help);
		while ((found = mu_map_seek(&w.series[i], key.data, key.len, 1, &key.data, &key.len))) {
			const char *labels[] = {families[i].first_label,
						NULL,
						families[i].second_label,
						NULL,
						families[i].third_label,
						NULL,
						families[i].fourth_label,
						NULL,
						NULL};
			const char *text = (const char *)key.data;

			for (size_t k = 0; k < LABELS; k++, text += strlen(text) + 1)
				labels[2 * k + 1] = text;
			(families[i].in_millionths ? metrics_micro : metrics_i64)(out, families[i].name,
										  labels, *found);
		}
	}
	return code;
}
