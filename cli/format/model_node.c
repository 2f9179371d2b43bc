/* cli/format/model_node.c: nodes, partitions and sinfo's groups of nodes as JSON or YAML. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cli/args/option.h"
#include "cli/format/column.h"
#include "cli/format/model.h"
#include "cli/format/model_parts.h"
#include "proto/base/map.h"
#include "proto/config/cpu_bind.h"
#include "proto/config/keys.h"
#include "proto/config/line_keys.h"
#include "proto/config/node_features.h"
#include "proto/value/condition.h"
#include "proto/value/hostlist.h"
#include "proto/value/power.h"
#include "proto/value/repair.h"
#include "proto/value/states.h"

static void node_devices(struct mu_json *j, const Mu__NodeRow *n)
{
	json_array(j, "gres_devices");
	for (size_t i = 0; i < n->n_gres; i++)
		for (size_t k = 0; k < n->gres[i]->n_unit; k++) {
			const Mu__GresHave *g = n->gres[i];
			const Mu__GresUnit *u = g->unit[k];

			json_object(j, NULL);
			json_text(j, "name", g->name);
			json_text(j, "type", g->type);
			json_number(j, "index", (int64_t)(g->first_index + k));
			json_text(j, "uuid", u->uuid);
			json_text(j, "pci", u->pci);
			json_text(j, "product", u->product);
			json_number(j, "memory", (int64_t)u->mem_mib);
			json_text(j, "cores", u->cores);
			json_text(j, "fault", u->fault);
			json_array(j, "files");
			json_text(j, NULL, k < g->n_file ? g->file[k] : "");
			for (size_t m = 0; m < u->n_file; m++)
				json_text(j, NULL, u->file[m]);
			json_array_end(j);
			json_array(j, "links");
			for (size_t m = 0; m < u->n_link; m++)
				json_number(j, NULL, u->link[m]);
			json_array_end(j);
			json_object_end(j);
		}
	json_array_end(j);
}

static void put_state(struct mu_json *j, const Mu__NodeRow *n)
{
	/* These come first, in another order than in scontrol's text. */
	static const char order[] = "RESERVED,CLOUD,DRAIN,COMPLETING,NOT_RESPONDING,POWERED_DOWN,FAIL";
	char words[128] = "", first[sizeof order], *flags = words;

	if (n)
		cli_node_state_flags(n, words);
	for (char *plus; (plus = strchr(words, '+'));)
		*plus = ',';
	memcpy(first, order, sizeof order);
	json_array(j, "state");
	if (n)
		json_text(j, NULL, strsep(&flags, ","));
	for (char *rest = first, *word; n && flags && (word = strsep(&rest, ","));)
		if (mu_list_has(flags, word))
			json_text(j, NULL, word);
	for (const char *word; n && (word = strsep(&flags, ","));)
		if (!mu_list_has(order, word))
			json_text(j, NULL, word);
	json_array_end(j);
}

static const char *next_state_words(const Mu__NodeRow *n)
{
	const char *next = cli_node_next_state(n);

	if (!next)
		return "INVALID";
	if (strcmp(next, "RESUME") == 0)
		return "UNKNOWN,RESUME";
	return strcmp(next, "DOWN") == 0 && n->power_marks & MU_POWER_DRAINED ? "DOWN,UNDRAIN" : next;
}

static void put_specialization(struct mu_json *j, const Mu__NodeRow *n)
{
	struct mu_buf list MU_CLEANUP(mu_buf_free) = {0};

	json_number(j, "cpu_binding", mu_node_cpu_bind(n->conf).number);
	json_number(j, "effective_cpus", cli_node_cpus(n) - cli_node_specialized_cpus(n, &list));
	json_number(j, "specialized_cores", n->conf ? n->conf->core_spec_count : 0);
	with(j, "specialized_cpus", &list);
	json_number(j, "specialized_memory", n->conf ? (int64_t)n->conf->mem_spec_limit_mib : 0);
}

/* Muster has none of these features, but clients expect the members. */
static void put_unused(struct mu_json *j)
{
	json_text(j, "burstbuffer_network_address", "");
	json_text(j, "gpu_spec", "");
	json_number(j, "res_cores_per_gpu", 0);
	some(j, "tls_cert_last_renewal", 0);
	cli_model_words(j, "cert_flags", "");
	some(j, "suspend_time", 0);
	json_object(j, "external_sensors");
	json_object_end(j);
	json_object(j, "power");
	json_object_end(j);
}

static void put_energy(struct mu_json *j, const Mu__NodeRow *n)
{
	json_object(j, "energy");
	json_number(j, "average_watts", n->average_watts);
	json_number(j, "base_consumed_energy", 0);
	json_number(j, "consumed_energy", 0);
	json_triple(j, "current_watts", n->watts || !n->gathers_energy, false, n->watts);
	json_number(j, "previous_consumed_energy", 0);
	json_number(j, "last_collected", 0);
	json_object_end(j);
}

void cli_model_node(struct mu_json *j, const struct cli *c, const Mu__NodeRow *n,
		    const char *const *partitions, size_t count)
{
	struct mu_buf gres MU_CLEANUP(mu_buf_free) = {0}, used MU_CLEANUP(mu_buf_free) = {0};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	char **active = NULL;
	size_t active_count = mu_active_features(n->conf, &arena, &active);
	uint32_t cpus = cli_node_cpus(n);
	bool usable = n->base_state == NODE_IDLE &&
		      !(n->flags & (NODE_FLAG_DRAIN | NODE_FLAG_NO_RESPOND | NODE_FLAG_FAIL));

	cli_node_gres(n, &gres);
	cli_node_gres_used(n, &used);
	json_object(j, NULL);
	json_text(j, "name", n->name);
	json_text(j, "hostname", cli_node_hostname(n));
	json_text(j, "address", cli_node_address(n));
	json_number(j, "port", n->port);
	json_text(j, "cluster_name", c->conf.cluster);
	json_text(j, "architecture", n->arch);
	json_text(j, "operating_system", n->os);
	json_text(j, "version", n->version);
	put_state(j, n);
	texts(j, "partitions", (char *const *)partitions, count);
	texts(j, "features", n->conf ? n->conf->feature : NULL, n->conf ? n->conf->n_feature : 0);
	texts(j, "active_features", active, active_count);
	json_number(j, "boards", cli_node_boards(n));
	json_number(j, "sockets", cli_node_sockets(n));
	json_number(j, "cores", cli_node_cores(n));
	json_number(j, "threads", cli_node_threads(n));
	json_number(j, "cpus", cpus);
	put_specialization(j, n);
	put_unused(j);
	put_energy(j, n);
	json_text(j, "owner", n->owner);
	json_text(j, "mcs_label", "");
	json_text(j, "reservation", n->reservation);
	json_number(j, "alloc_cpus", n->alloc_cpus);
	json_number(j, "alloc_idle_cpus", n->alloc_cpus < cpus ? cpus - n->alloc_cpus : 0);
	json_number(j, "idle_cpus", usable && n->alloc_cpus < cpus ? cpus - n->alloc_cpus : 0);
	json_number(j, "real_memory", (int64_t)cli_node_memory(n));
	json_number(j, "alloc_memory", (int64_t)n->alloc_mem_mib);
	json_triple(j, "free_mem", n->free_mem_mib != 0, false, (int64_t)n->free_mem_mib);
	json_number(j, "free_memory", (int64_t)n->free_mem_mib);
	json_number(j, "cpu_load", n->load_centi);
	json_number(j, "temporary_disk", (int64_t)cli_node_disk(n));
	json_number(j, "weight", n->conf && n->conf->has_weight ? n->conf->weight : 1);
	with(j, "gres", &gres);
	with(j, "gres_used", &used);
	mu_buf_reset(&gres);
	cli_node_gres_drain(n, &gres);
	with(j, "gres_drained", &gres);
	node_devices(j, n);
	json_array(j, "drained_gpus");
	for (size_t i = 0; i < n->n_gpu_drain; i++) {
		json_object(j, NULL);
		json_number(j, "index", n->gpu_drain[i]->index);
		json_text(j, "reason", n->gpu_drain[i]->reason);
		json_text(j, "user", n->gpu_drain[i]->user);
		json_number(j, "time", n->gpu_drain[i]->usec / 1000000);
		json_object_end(j);
	}
	json_array_end(j);
	json_array(j, "conditions");
	for (size_t i = 0; i < n->n_condition; i++) {
		json_object(j, NULL);
		json_text(j, "name", n->condition[i]->name);
		json_text(j, "device", n->condition[i]->device);
		json_text(j, "detail", n->condition[i]->detail);
		json_text(j, "effect", mu_condition_effect(n, n->condition[i]));
		json_number(j, "time", n->condition[i]->since_usec / 1000000);
		json_object_end(j);
	}
	json_array_end(j);
	json_text(j, "common_switch", n->common_switch);
	json_text(j, "repair_phase", mu_repair_phase_name(mu_repair_of(n)->phase));
	json_text(j, "reason", n->reason);
	when(j, "reason_changed_at", n->reason_usec);
	json_text(j, "reason_set_by_user", n->reason_user);
	when(j, "boot_time", n->boot_usec);
	when(j, "slurmd_start_time", n->agent_start_usec);
	when(j, "last_busy", n->last_busy_usec);
	when(j, "resume_after", n->resume_usec);
	cli_model_words(j, "next_state_after_reboot", next_state_words(n));
	json_text(j, "comment", n->comment);
	json_text(j, "extra", n->extra);
	json_text(j, "instance_id", n->instance_id);
	json_text(j, "instance_type", n->instance_type);
	json_text(j, "topology", n->topology);
	json_text(j, "tres", n->tres);
	json_text(j, "tres_used", n->tres_used);
	json_real(j, "tres_weighted", n->alloc_cpus);
	json_object_end(j);
}

/* ---- partitions ---- */

static void joined(struct mu_json *j, const char *name, char *const *list, size_t count)
{
	struct mu_buf text MU_CLEANUP(mu_buf_free) = {0};

	for (size_t i = 0; i < count; i++)
		mu_buf_printf(&text, "%s%s", i ? "," : "", list[i]);
	with(j, name, &text);
}

static const char *word_of(const Mu__PartitionConf *p, enum mu_partition_extra key)
{
	const char *value = mu_partition_extra(p, key);

	return value ? value : "";
}

static void partition_access(struct mu_json *j, const Mu__PartitionConf *p)
{
	json_object(j, "groups");
	joined(j, "allowed", p->allow_groups, p->n_allow_groups);
	json_object_end(j);
	json_object(j, "accounts");
	joined(j, "allowed", p->allow_accounts, p->n_allow_accounts);
	joined(j, "deny", p->deny_accounts, p->n_deny_accounts);
	json_object_end(j);
	json_object(j, "qos");
	joined(j, "allowed", p->allow_qos, p->n_allow_qos);
	joined(j, "deny", p->deny_qos, p->n_deny_qos);
	json_text(j, "assigned", p->qos);
	json_object_end(j);
}

/* OverSubscribe is NO, EXCLUSIVE, YES[:JOBS] or FORCE[:JOBS]. */
static void partition_sharing(struct mu_json *j, const Mu__PartitionConf *p)
{
	enum { DEFAULT_JOBS = 4, FORCE_BIT = 0x8000 };
	const char *mode = p->oversubscribe && *p->oversubscribe ? p->oversubscribe : "NO", *colon = strchr(mode, ':');
	bool force = strncmp(mode, "FORCE", 5) == 0;
	long jobs = strcmp(mode, "EXCLUSIVE") != 0;

	if (force || strncmp(mode, "YES", 3) == 0)
		jobs = colon ? strtol(colon + 1, NULL, 10) : DEFAULT_JOBS;
	json_number(j, "shares", jobs | (force ? FORCE_BIT : 0));
	json_object(j, "oversubscribe");
	json_number(j, "jobs", jobs);
	cli_model_words(j, "flags", force ? "force" : "");
	json_object_end(j);
}

static void partition_limits(struct mu_json *j, const Mu__PartitionConf *p)
{
	struct mu_buf defaults MU_CLEANUP(mu_buf_free) = {0};
	bool endless = p->over_time_limit_sec == UINT32_MAX;

	json_object(j, "defaults");
	json_number(j, "memory_per_cpu", (int64_t)p->def_mem_cpu_mib);
	some(j, "partition_memory_per_cpu", (int64_t)p->def_mem_cpu_mib);
	json_triple(j, "partition_memory_per_node", !p->def_mem_cpu_mib, false, (int64_t)p->def_mem_node_mib);
	json_triple(j, "time", p->has_default_time_sec && p->default_time_sec >= 0,
		    p->has_default_time_sec && p->default_time_sec<0, p->default_time_sec> 0
			? p->default_time_sec / 60
			: 0);
	cli_partition_job_defaults(p, &defaults);
	with(j, "job", &defaults);
	json_object_end(j);
	json_object(j, "maximums");
	json_triple(j, "cpus_per_node", p->has_max_cpus_node, !p->has_max_cpus_node, p->max_cpus_node);
	json_triple(j, "cpus_per_socket", p->has_max_cpus_socket, !p->has_max_cpus_socket, p->max_cpus_socket);
	json_number(j, "memory_per_cpu", (int64_t)p->max_mem_cpu_mib);
	some(j, "partition_memory_per_cpu", (int64_t)p->max_mem_cpu_mib);
	json_triple(j, "partition_memory_per_node", !p->max_mem_cpu_mib, false, (int64_t)p->max_mem_node_mib);
	json_triple(j, "nodes", p->has_max_nodes, !p->has_max_nodes, p->max_nodes);
	json_triple(j, "time", p->max_time_sec > 0, p->max_time_sec < 0 || !p->has_max_time_sec,
		    p->max_time_sec > 0 ? p->max_time_sec / 60 : 0);
	json_triple(j, "over_time_limit", p->has_over_time_limit_sec && !endless, endless,
		    endless ? 0 : p->over_time_limit_sec / 60);
	partition_sharing(j, p);
	json_object_end(j);
	json_object(j, "minimums");
	json_number(j, "nodes", p->min_nodes);
	json_object_end(j);
}

static void partition_seconds(struct mu_json *j, const char *name, const char *text)
{
	int64_t sec = 0;
	bool finite = *text && !mu_number_parse(name, text, 0, INT64_MAX, &sec, NULL);

	json_triple(j, name, finite, *text && !finite, sec);
}

static void partition_binding(struct mu_json *j, const struct cli *c, const Mu__PartitionConf *p)
{
	struct mu_cpu_bind bind = mu_partition_cpu_bind(p);

	if (cli_model_has(c->model, FORM_TASK_BINDING_LIST))
		cli_model_words(j, "task_binding", bind.flag ? bind.flag : "");
	else
		json_number(j, "task_binding", bind.number);
}

static void partition_sharing_modes(struct mu_json *j, const Mu__PartitionConf *p)
{
	const char *mode = p->oversubscribe && *p->oversubscribe ? p->oversubscribe : "NO";
	bool whole_nodes = strcmp(mode, "EXCLUSIVE") == 0;

	json_text(j, "exclusive", cli_partition_exclusive(p));
	json_text(j, "oversubscribe", whole_nodes ? "NO" : mode);
}

static void partition_flags(struct mu_json *j, const Mu__PartitionConf *p)
{
	json_array(j, "flags");
#define MODEL_PARTITION_FLAG(name, key, is_set) \
	if (is_set) \
		json_text(j, NULL, name);
#include "cli/args/model_versions.def"
	json_array_end(j);
}

static void partition_additions(struct mu_json *j, const Mu__PartitionConf *p)
{
	const char *idle_time = mu_partition_IdleGpuTime(p);
	int64_t idle_sec = 0;

	json_bool(j, "default", p->is_default);
	if (idle_time && !mu_pause_parse(idle_time, &idle_sec, NULL))
		json_triple(j, "idle_gpu_time", idle_sec > 0, idle_sec <= 0, idle_sec > 0 ? idle_sec : 0);
	if (*word_of(p, MU_PARTITION_EXTRA_ExpeditedRequeue))
		json_bool(j, "expedited_requeue", mu_partition_ExpeditedRequeue(p));
	if (*word_of(p, MU_PARTITION_EXTRA_AllowServices))
		json_bool(j, "allow_services", mu_partition_AllowServices(p));
}

static void put_partition(struct mu_json *j, const char *name, const struct cli *c,
			  const Mu__PartitionRow *row, const char *tres)
{
	static const Mu__PartitionConf none = MU__PARTITION_CONF__INIT;
	const Mu__PartitionConf *p = row->conf ? row->conf : &none;
	MU_CLEANUP(mu_buf_free) struct mu_buf nodes = {0};

	json_object(j, name);
	json_text(j, "name", p->name);
	json_text(j, "alternate", p->alternate);
	json_text(j, "cluster", c->conf.cluster);
	json_object(j, "nodes");
	mu_hostlist_fold((const char *const *)p->node, p->n_node, &nodes);
	with(j, "configured", &nodes);
	json_text(j, "allowed_allocation", p->alloc_nodes);
	json_number(j, "total", row->total_nodes);
	json_object_end(j);
	bool lists_nodes = p->nodes && nodes.len && strcmp(p->nodes, (char *)nodes.data) == 0;

	mu_buf_reset(&nodes);
	if (!lists_nodes) /* sinfo repeats the partition for each group of nodes. */
		cli_partition_node_sets(p, &nodes);
	with(j, "node_sets", &nodes);
	partition_seconds(j, "suspend_time", word_of(p, MU_PARTITION_EXTRA_SuspendTime));
	json_object(j, "timeouts");
	partition_seconds(j, "resume", word_of(p, MU_PARTITION_EXTRA_ResumeTimeout));
	partition_seconds(j, "suspend", word_of(p, MU_PARTITION_EXTRA_SuspendTimeout));
	json_object_end(j);
	json_object(j, "cpus");
	partition_binding(j, c, p);
	json_number(j, "total", row->total_cpus);
	json_object_end(j);
	json_object(j, "tres");
	json_text(j, "billing_weights", word_of(p, MU_PARTITION_EXTRA_TRESBillingWeights));
	json_text(j, "configured", tres);
	json_object_end(j);
	partition_access(j, p);
	partition_limits(j, p);
	json_number(j, "grace_time", p->grace_time_sec);
	json_object(j, "priority");
	json_number(j, "job_factor", p->has_priority_job_factor ? p->priority_job_factor : 1);
	json_number(j, "tier", p->has_priority_tier ? p->priority_tier : 1);
	json_object_end(j);
	json_object(j, "partition");
	json_array(j, "state");
	json_text(j, NULL, p->state ? p->state : "UP");
	json_array_end(j);
	partition_sharing_modes(j, p);
	json_object_end(j);
	cli_model_select_type(j, c, word_of(p, MU_PARTITION_EXTRA_SelectTypeParameters));
	json_text(j, "topology", mu_partition_Topology(p));
	partition_flags(j, p);
	if (p->preempt_mode && *p->preempt_mode)
		cli_model_enum(j, c, "preempt_mode", p->preempt_mode);
	else
		cli_model_words(j, "preempt_mode", "CLUSTER_GLOBAL");
	partition_additions(j, p);
	json_object_end(j);
}

void cli_model_partition(struct mu_json *j, const struct cli *c, const Mu__PartitionRow *row,
			 const char *tres)
{
	put_partition(j, NULL, c, row, tres);
}

/* ---- groups of nodes ---- */

static void four(struct mu_json *j, const size_t n[4])
{
	json_number(j, "allocated", (int64_t)n[0]);
	json_number(j, "idle", (int64_t)n[1]);
	json_number(j, "other", (int64_t)n[2]);
	json_number(j, "total", (int64_t)n[3]);
}

typedef uint64_t (*value_fn)(const Mu__NodeRow *n);

static void least_and_most(const struct cli_group *g, value_fn fn, int64_t ret[2])
{
	ret[0] = ret[1] = 0;
	for (size_t i = 0; i < g->count; i++) {
		int64_t v = (int64_t)fn(g->node[i]);

		ret[0] = i == 0 || v < ret[0] ? v : ret[0];
		ret[1] = v > ret[1] ? v : ret[1];
	}
}

static void bounds(struct mu_json *j, const char *name, const struct cli_group *g, value_fn fn)
{
	int64_t v[2];

	least_and_most(g, fn, v);
	json_object(j, name);
	json_number(j, "minimum", v[0]);
	json_number(j, "maximum", v[1]);
	json_object_end(j);
}

static uint64_t cpu_count(const Mu__NodeRow *n)
{
	return cli_node_cpus(n);
}
static uint64_t sockets(const Mu__NodeRow *n)
{
	return cli_node_sockets(n);
}
static uint64_t cores(const Mu__NodeRow *n)
{
	return cli_node_cores(n);
}
static uint64_t threads(const Mu__NodeRow *n)
{
	return cli_node_threads(n);
}
static uint64_t weight(const Mu__NodeRow *n)
{
	return n->conf && n->conf->has_weight ? n->conf->weight : 1;
}
static uint64_t load(const Mu__NodeRow *n)
{
	return n->load_centi;
}
static uint64_t free_memory(const Mu__NodeRow *n)
{
	return n->free_mem_mib;
}

static void group_memory(struct mu_json *j, const struct cli_group *g)
{
	int64_t v[2];

	least_and_most(g, cli_node_memory, v);
	json_object(j, "memory");
	json_number(j, "minimum", v[0]);
	json_number(j, "maximum", v[1]);
	least_and_most(g, free_memory, v);
	json_object(j, "free");
	json_triple(j, "minimum", v[0] != 0, false, v[0]);
	json_triple(j, "maximum", v[1] != 0, false, v[1]);
	json_object_end(j);
	json_number(j, "allocated", g->count ? (int64_t)g->node[0]->alloc_mem_mib : 0);
	json_object_end(j);
}

static void group_nodes(struct mu_json *j, const struct cli_group *g)
{
	size_t n[4] = {0}, cpus[4] = {0};

	cli_group_nodes(g, n);
	cli_group_cpus(g, cpus);
	json_object(j, "nodes");
	four(j, n);
	for (int k = 0; k < 3; k++) {
		json_array(j, k == 0 ? "hostnames" : k == 1 ? "addresses" : "nodes");
		for (size_t i = 0; i < g->count; i++) {
			const Mu__NodeRow *row = g->node[i];
			const char *const names[] = {cli_node_hostname(row), cli_node_address(row), row->name};

			json_text(j, NULL, names[k]);
		}
		json_array_end(j);
	}
	json_object_end(j);
	json_object(j, "cpus");
	four(j, cpus);
	int64_t v[2];
	bool has_limit = g->partition && g->partition->conf && g->partition->conf->has_max_cpus_node;
	uint32_t limit = has_limit ? g->partition->conf->max_cpus_node : 0;

	least_and_most(g, cpu_count, v);
	json_number(j, "minimum", v[0]);
	json_number(j, "maximum", v[1]);
	bounds(j, "load", g, load);
	json_object(j, "per_node");
	json_triple(j, "max", has_limit, !has_limit, limit);
	json_object_end(j);
	json_object_end(j);
}

/* What the nodes of a group have in common is that of the first. */
static void group_words(struct mu_json *j, const Mu__NodeRow *n)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	char **active = NULL;
	size_t active_count = mu_active_features(n ? n->conf : NULL, &arena, &active);
	struct mu_buf features MU_CLEANUP(mu_buf_free) = {0}, gres MU_CLEANUP(mu_buf_free) = {0},
			       used MU_CLEANUP(mu_buf_free) = {0};

	for (size_t i = 0; n && n->conf && i < n->conf->n_feature; i++)
		mu_buf_printf(&features, "%s%s", i ? "," : "", n->conf->feature[i]);
	if (n) {
		cli_node_gres(n, &gres);
		cli_node_gres_used(n, &used);
	}
	json_object(j, "features");
	with(j, "total", &features);
	joined(j, "active", active, active_count);
	json_object_end(j);
	json_object(j, "gres");
	with(j, "total", &gres);
	with(j, "used", &used);
	json_object_end(j);
	mu_buf_reset(&used);
	if (n)
		(void)cli_node_specialized_cpus(n, &used);
	json_object(j, "resource_spec");
	with(j, "cpus", &used);
	json_number(j, "memory", n && n->conf ? (int64_t)n->conf->mem_spec_limit_mib : 0);
	json_object_end(j);
	json_text(j, "comment", n ? n->comment : "");
	json_text(j, "extra", n ? n->extra : "");
	json_object(j, "reason");
	json_text(j, "description", n ? n->reason : "");
	json_number(j, "time", n ? n->reason_usec / 1000000 : 0);
	json_text(j, "user", n ? n->reason_user : "");
	json_object_end(j);
}

static void put_group(struct mu_json *j, const struct cli *c, const struct cli_group *g,
		     const char *partition_tres)
{
	static const Mu__PartitionRow none = MU__PARTITION_ROW__INIT;
	const Mu__NodeRow *n = g->count ? g->node[0] : NULL;

	json_object(j, NULL);
	json_number(j, "port", n ? n->port : 0);
	json_object(j, "node");
	put_state(j, n);
	json_object_end(j);
	group_nodes(j, g);
	bounds(j, "sockets", g, sockets);
	bounds(j, "cores", g, cores);
	bounds(j, "threads", g, threads);
	bounds(j, "disk", g, cli_node_disk);
	group_memory(j, g);
	bounds(j, "weight", g, weight);
	group_words(j, n);
	json_text(j, "cluster", c->conf.cluster);
	json_text(j, "reservation", n ? n->reservation : "");
	put_partition(j, "partition", c, g->partition ? g->partition : &none, partition_tres);
	json_object_end(j);
}

/* A record has the GRES, memory in use and texts of its first node, so nodes that differ in those get their own. */
void cli_model_group(struct mu_json *j, const struct cli *c, const struct cli_group *g,
		     const char *partition_tres)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_map_clear) struct mu_map by_key = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf key = {0};
	struct mu_buf *nodes = mu_arena_alloc(&arena, (g->count + 1) * sizeof *nodes);
	size_t count = 0;

	if (!g->count)
		put_group(j, c, g, partition_tres);
	for (size_t i = 0; i < g->count; i++) {
		mu_buf_reset(&key);
		cli_put_number(&key, g->node[i]->alloc_mem_mib);
		group_words(&(struct mu_json){.out = &key, .compact = true}, g->node[i]);
		if (!mu_map_get_str(&by_key, (char *)key.data))
			mu_map_put_str(&by_key, (char *)key.data, &nodes[count++]);
		mu_buf_add(mu_map_get_str(&by_key, (char *)key.data), &g->node[i], sizeof(void *));
	}
	for (size_t i = 0; i < count; i++) {
		struct cli_group part = *g;

		part.node = (void *)nodes[i].data;
		part.count = nodes[i].len / sizeof(void *);
		put_group(j, c, &part, partition_tres);
		mu_buf_free(&nodes[i]);
	}
}
