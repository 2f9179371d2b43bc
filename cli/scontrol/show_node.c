/* cli/scontrol/show_node.c: scontrol show node and partition. */
#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <strings.h>

#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/format/column.h"
#include "cli/args/filter.h"
#include "cli/client/query.h"
#include "cli/history/life.h"
#include "cli/format/model.h"
#include "cli/format/node_tres.h"
#include "cli/format/node_refusal.h"
#include "cli/history/suspects.h"
#include "cli/scontrol/show.h"
#include "cli/format/derived.h"
#include "cli/format/visible.h"
#include "proto/base/compare.h"
#include "proto/base/map.h"
#include "proto/config/conf.h"
#include "proto/config/cpu_bind.h"
#include "proto/config/line_keys.h"
#include "proto/config/node_features.h"
#include "proto/value/condition.h"
#include "proto/value/handover.h"
#include "proto/value/hostlist.h"
#include "proto/value/repair.h"
#include "proto/value/states.h"

/* ---- nodes ---- */

static void node_devices(struct record *r, const Mu__NodeRow *n)
{
	line(r);
	mu_buf_str(&r->out, "GresDrain=");
	cli_node_gres_drain(n, &r->out);
	line(r);
	mu_buf_str(&r->out, n->n_gres ? "GresUsed=" : "GresUsed=(null)");
	cli_node_gres_used(n, &r->out);
	for (size_t i = 0; i < n->n_gres; i++) {
		for (size_t k = 0; k < n->gres[i]->n_unit; k++) {
			line(r);
			cli_node_device(n->gres[i], k, &r->out);
		}
	}
}

static void node_head(struct scontrol *sc, struct record *r, const Mu__NodeRow *n)
{
	struct mu_buf *o = &r->out;
	bool registered = n->boot_usec || n->version;

	mu_buf_printf(o, "NodeName=%s ", n->name);
	if (n->arch && *n->arch)
		mu_buf_printf(o, "Arch=%s ", n->arch);
	if (mu_node_cpu_bind(n->conf).name)
		mu_buf_printf(o, "CpuBind=%s ", mu_node_cpu_bind(n->conf).name);
	mu_buf_printf(o, "CoresPerSocket=%u ", cli_node_cores(n));
	line(r);
	mu_buf_printf(o, "CPUAlloc=%u CPUEfctv=%u CPUTot=%u CPULoad=", n->alloc_cpus,
		      cli_node_cpus(n) - cli_node_specialized_cpus(n, NULL), cli_node_cpus(n));
	if (registered)
		mu_buf_printf(o, "%u.%02u", n->load_centi / 100, n->load_centi % 100);
	else
		mu_buf_str(o, "N/A");
	for (int k = 0; k < 2; k++) {
		line(r);
		mu_buf_str(o, k ? "ActiveFeatures=" : "AvailableFeatures=");
		for (size_t i = 0, shown = 0; n->conf && i < n->conf->n_feature; i++)
			if (!k || !mu_feature_is_inactive(n->conf, n->conf->feature[i], strlen(n->conf->feature[i])))
				mu_buf_printf(o, "%s%s", shown++ ? "," : "", n->conf->feature[i]);
		if (!n->conf || !n->conf->n_feature)
			mu_buf_str(o, "(null)");
	}
	line(r);
	mu_buf_str(o, "Gres=");
	cli_node_gres(n, o);
	if (!n->n_gres && (!n->conf || !n->conf->n_gres || n->conf->gres_updated))
		mu_buf_str(o, "(null)");
	if (sc->details)
		node_devices(r, n);
	line(r);
	mu_buf_printf(o, "NodeAddr=%s NodeHostName=%s ", cli_node_address(n), cli_node_hostname(n));
	if (n->port)
		mu_buf_printf(o, "Port=%u ", n->port);
	if (n->version && *n->version)
		mu_buf_printf(o, "Version=%s", n->version);
	if (n->os && *n->os) {
		line(r);
		mu_buf_printf(o, "OS=%s ", n->os);
	}
}

static bool holds(const Mu__PartitionRow *p, const char *node)
{
	return p->conf && mu_is_among(p->conf->node, p->conf->n_node, node);
}

static void node_tres(struct record *r, const Mu__NodeRow *n)
{
	struct mu_buf *o = &r->out;

	line(r);
	mu_buf_printf(o, "CfgTRES=%s", n->tres);
	line(r);
	mu_buf_printf(o, "AllocTRES=%s", n->tres_used);
}

static void node_specialization(struct record *r, const Mu__NodeRow *n)
{
	bool cpus = cli_node_specialized_cpus(n, NULL) > 0;

	if (!n->conf || (!cpus && !n->conf->mem_spec_limit_mib))
		return;
	line(r);
	if (n->conf->core_spec_count)
		mu_buf_printf(&r->out, "CoreSpecCount=%u ", n->conf->core_spec_count);
	if (cpus) {
		mu_buf_str(&r->out, "CPUSpecList=");
		cli_node_specialized_cpus(n, &r->out);
		mu_buf_str(&r->out, " ");
	}
	if (n->conf->mem_spec_limit_mib)
		mu_buf_printf(&r->out, "MemSpecLimit=%" PRIu64, n->conf->mem_spec_limit_mib);
}

static void node_repair(struct record *r, const Mu__NodeRow *n, struct mu_arena *a)
{
	const Mu__NodeRepair *repair = n->repair;

	if (!repair)
		return;
	line(r);
	mu_buf_printf(&r->out, "RepairPhase=%s RepairTries=%u LastTestTime=%s", mu_repair_phase_name(repair->phase),
		      repair->tries, date_of(a, repair->tested_usec, "None"));
	if (repair->job)
		mu_buf_printf(&r->out, " TestJobId=%u", repair->job);
	if (repair->detail) {
		line(r);
		mu_buf_printf(&r->out, "RepairDetail=%s", repair->detail);
	}
}

/* What operators noted about it. */
static void node_notes(struct record *r, const Mu__NodeRow *n)
{
	const struct {
		const char *key, *value;
	} notes[] = {{"Comment", n->comment},
		     {"Extra", n->extra	     ? n->extra
			       : n->emulated ? "emulated"
					     : NULL},
		     {"InstanceId", n->instance_id},
		     {"InstanceType", n->instance_type},
		     {"Topology", n->topology},
		     {"CommonSwitch", n->common_switch},
		     {"ReservationName", n->reservation},
		     {"ManagedBy", mu_node_manager_name(n->manager)},
		     {"LastingDrain", n->lasting_drain}};

	for (size_t i = 0; i < sizeof notes / sizeof *notes; i++) {
		if (!notes[i].value)
			continue;
		line(r);
		mu_buf_printf(&r->out, "%s=%s", notes[i].key, notes[i].value);
	}
}

static void show_one_node(struct scontrol *sc, const Mu__NodeRow *n, Mu__PartitionRow *const *parts,
			  size_t n_parts, const struct gpu_suspicion *suspicions)
{
	struct record r = {.oneline = sc->oneline};
	struct mu_arena *a = &sc->cli->arena;
	struct mu_buf *o = &r.out;
	char state[128];
	bool some = false;

	node_head(sc, &r, n);
	line(&r);
	mu_buf_printf(o, "RealMemory=%" PRIu64 " AllocMem=%" PRIu64 " FreeMem=", cli_node_memory(n),
		      n->alloc_mem_mib);
	if (n->free_mem_mib)
		mu_buf_printf(o, "%" PRIu64, n->free_mem_mib);
	else
		mu_buf_str(o, "N/A");
	mu_buf_printf(o, " Sockets=%u Boards=%u", cli_node_sockets(n), cli_node_boards(n));
	node_specialization(&r, n);
	line(&r);
	cli_node_state_flags(n, state);
	mu_buf_printf(o, "State=%s ThreadsPerCore=%u TmpDisk=%" PRIu64 " Weight=%u Owner=%s MCS_label=N/A", state,
		      cli_node_threads(n), cli_node_disk(n), n->conf && n->conf->has_weight ? n->conf->weight : 1,
		      n->owner ? mu_arena_printf(a, "%s(%u)", n->owner, n->owner_uid) : "N/A");
	if (cli_node_next_state(n)) {
		line(&r);
		mu_buf_printf(o, "NextState=%s", cli_node_next_state(n));
	}
	line(&r);
	mu_buf_str(o, "Partitions=");
	for (size_t i = 0; i < n_parts; i++) {
		if (holds(parts[i], n->name)) {
			mu_buf_printf(o, "%s%s", some ? "," : "", parts[i]->conf->name);
			some = true;
		}
	}
	mu_buf_str(o, " ");
	line(&r);
	mu_buf_printf(o, "BootTime=%s SlurmdStartTime=%s", date_of(a, n->boot_usec, "None"),
		      date_of(a, n->agent_start_usec, "None"));
	line(&r);
	mu_buf_printf(o, "LastBusyTime=%s ResumeAfterTime=%s",
		      n->alloc_cpus ? date_of(a, sc->cli->now_usec, "Unknown")
				    : date_of(a, n->last_busy_usec ? n->last_busy_usec : n->agent_start_usec, "Unknown"),
		      date_of(a, n->resume_usec, "None"));
	node_tres(&r, n);
	line(&r);
	if (n->gathers_energy && !n->watts) /* scontrol(1): not supported */
		mu_buf_str(o, "CurrentWatts=n/s AveWatts=n/s");
	else
		mu_buf_printf(o, "CurrentWatts=%u AveWatts=%u", n->watts, n->average_watts);
	line(&r);
	if (n->reason && *n->reason) {
		line(&r);
		mu_buf_printf(o, "Reason=%s [%s@%s]", n->reason,
			      n->reason_user ? n->reason_user : cli_user_name(a, n->reason_uid),
			      date_of(a, n->reason_usec, "Unknown"));
	}
	for (size_t i = 0; i < n->n_condition; i++) {
		const Mu__NodeCondition *c = n->condition[i];

		line(&r);
		mu_buf_printf(o, "Condition=%s Effect=%s Since=%s Detail=%s", c->name, mu_condition_effect(n, c),
			      date_of(a, c->since_usec, "Unknown"), mu_condition_text(c, a));
	}
	node_repair(&r, n, a);
	for (const struct gpu_suspicion *x = suspicions; x; x = x->next) {
		if (!suspicion_is_open(x, n))
			continue;
		line(&r);
		mu_buf_printf(o, "Suspicion=%s To drain it: %s", x->text, x->command);
	}
	node_notes(&r, n);
	end_record(&r);
	print_record(sc->cli, &r);
}

static int load_partitions(struct scontrol *s, Mu__PartitionRow ***ret, size_t *ret_count, struct mu_err *err)
{
	void **rows;
	int rc;

	rc = cli_query_rows(s->cli, MU__WHAT__WHAT_PARTITIONS, &mu__partition_row__descriptor, &rows, ret_count, err);
	*ret = (Mu__PartitionRow **)rows;
	for (size_t i = 1; !rc && i < *ret_count; i++) { /* a handful: into the configuration's order */
		Mu__PartitionRow *p = (*ret)[i];
		size_t k = i;

		for (; k > 0 && (*ret)[k - 1]->order > p->order; k--)
			(*ret)[k] = (*ret)[k - 1];
		(*ret)[k] = p;
	}
	return rc;
}

static int compare_nodes(const void *a, const void *b)
{
	const Mu__NodeRow *x = *(Mu__NodeRow *const *)a, *y = *(Mu__NodeRow *const *)b;

	return x->order < y->order ? -1 : x->order > y->order;
}

static void find_invisible(struct scontrol *s, Mu__PartitionRow *const *parts, size_t count, struct mu_map *ret)
{
	for (int visible = 0; visible < 2 && !s->all && (!visible || ret->count); visible++) {
		for (size_t i = 0; i < count; i++) {
			Mu__PartitionConf *p = parts[i]->conf;

			if (!p || cli_partition_visible(s->cli, p) != visible)
				continue;
			for (size_t k = 0; k < p->n_node; k++) {
				if (visible)
					mu_map_del_str(ret, p->node[k]);
				else
					mu_map_put_str(ret, p->node[k], p);
			}
		}
	}
}

static void print_nodes_json(struct cli *c, Mu__NodeRow *const *nodes, size_t count, Mu__PartitionRow *const *parts,
			     size_t n_parts)
{
	const char **in = mu_arena_alloc(&c->arena, (n_parts + 1) * sizeof *in);
	struct cli_model m = {0};

	cli_model_begin_as(c, &m, "nodes_reply");
	json_array(&m.json, "nodes");
	for (size_t i = 0; i < count; i++) {
		size_t in_count = 0;

		for (size_t p = 0; p < n_parts; p++) {
			if (holds(parts[p], nodes[i]->name))
				in[in_count++] = parts[p]->conf->name;
		}
		cli_model_node(&m.json, c, nodes[i], in, in_count);
	}
	cli_model_records_end(&m);
	cli_model_last_update(&m);
	cli_model_end(&m);
}

int scontrol_show_nodes(struct scontrol *s, char **words, size_t count)
{
	struct mu_map by_name MU_CLEANUP(mu_map_clear) = {0}, invisible MU_CLEANUP(mu_map_clear) = {0};
	Mu__PartitionRow **parts;
	struct mu_err err = {0};
	char **names = NULL;
	size_t n_parts, n, wanted = 0, shown = 0;
	void **rows;
	int rc = 0;

	if (count && (rc = mu_hostlist_expand(words[0], 65536, &s->cli->arena, &names, &wanted, &err)))
		return show_load_error(s, "node", &err);
	if (s->history && !wanted) {
		cli_error(s->cli, "--history requires a node name");
		return 1;
	}
	for (size_t i = 0; s->history && i < wanted; i++)
		rc |= life_node(s->cli, names[i], s->json, s->cli->out);
	if (s->history)
		return rc;
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_NODES);

	query.has_with_job_effects = query.with_job_effects = true;
	if (load_partitions(s, &parts, &n_parts, &err) ||
	    cli_query_all(s->cli, &query, &mu__node_row__descriptor, &rows, &n, &err))
		return show_load_error(s, "node", &err);
	scontrol_say_loaded(s, n);
	cli_node_show_refusals((Mu__NodeRow **)rows, n, &s->cli->arena);
	if (n)
		qsort(rows, n, sizeof *rows, compare_nodes);
	find_invisible(s, parts, n_parts, &invisible);
	Mu__NodeRow **nodes = mu_arena_alloc(&s->cli->arena, (n + wanted + 1) * sizeof *nodes);
	for (size_t i = 0; i < n; i++) {
		if (((Mu__NodeRow *)rows[i])->base_state == NODE_FUTURE && !cli_args_has(s->args, OPT_future))
			continue;
		if (count)
			mu_map_put_str(&by_name, ((Mu__NodeRow *)rows[i])->name, rows[i]);
		else if (!mu_map_get_str(&invisible, ((Mu__NodeRow *)rows[i])->name))
			nodes[shown++] = rows[i];
	}
	for (size_t i = 0; i < wanted; i++) {
		nodes[shown] = mu_map_get_str(&by_name, names[i]);
		shown += nodes[shown] != NULL;
	}
	cli_nodes_derive(s->cli, nodes, shown, true);
	if (s->json)
		print_nodes_json(s->cli, nodes, shown, parts, n_parts);
	/* The search reads job records, which a script that polls all nodes must not cause. */
	bool seeks_suspects = s->details && wanted == 1 && shown && nodes[0]->n_gres;
	for (size_t i = 0; i < shown && !s->json; i++)
		show_one_node(s, nodes[i], parts, n_parts, seeks_suspects ? suspects_find_gpus(s->cli, names[0]) : NULL);
	for (size_t i = 0; i < wanted && !s->json && !s->cli->quiet; i++) {
		if (!mu_map_get_str(&by_name, names[i]))
			fprintf(s->cli->out, "Node %s not found\n", names[i]);
	}
	return shown < wanted;
}

int scontrol_show_aliases(struct scontrol *s, char **words, size_t count)
{
	struct mu_err err = {0};
	char here[256] = "";
	size_t n, shown = 0;
	void **rows;

	gethostname(here, sizeof here - 1);
	here[strcspn(here, ".")] = 0;
	if (cli_query_rows(s->cli, MU__WHAT__WHAT_NODES, &mu__node_row__descriptor, &rows, &n, &err))
		return show_load_error(s, "node", &err);
	for (size_t i = 0; i < n; i++)
		if (strcmp(cli_node_hostname(rows[i]), count ? words[0] : here) == 0)
			fprintf(s->cli->out, "%s%s", shown++ ? " " : "", ((Mu__NodeRow *)rows[i])->name);
	if (shown)
		fputc('\n', s->cli->out);
	return 0;
}

/* ---- partitions ---- */

static void put_list(struct mu_buf *o, const char *allow, char *const *allowed, size_t n_allowed,
		     const char *deny, char *const *denied, size_t n_denied)
{
	bool denies = n_denied && !n_allowed;
	char *const *list = denies ? denied : allowed;
	size_t n = denies ? n_denied : n_allowed;

	mu_buf_printf(o, "%s=", denies ? deny : allow);
	for (size_t i = 0; i < n; i++)
		mu_buf_printf(o, "%s%s", i ? "," : "", list[i]);
	if (!n)
		mu_buf_str(o, "ALL");
}

static const char *yes_no(bool yes)
{
	return yes ? "YES" : "NO";
}

static const char *limit_of(struct mu_arena *a, uint64_t n)
{
	return n ? mu_arena_printf(a, "%" PRIu64, n) : "UNLIMITED";
}

static const char *over_time_of(struct mu_arena *a, const Mu__PartitionConf *p)
{
	if (!p->has_over_time_limit_sec)
		return "NONE";
	return p->over_time_limit_sec == UINT32_MAX ? "UNLIMITED"
						    : mu_arena_printf(a, "%u", p->over_time_limit_sec / 60);
}

static const char *word_or(const Mu__PartitionConf *p, enum mu_partition_extra key, const char *none)
{
	const char *value = mu_partition_extra(p, key);

	return value && *value ? value : none;
}

static const char *upper(struct mu_arena *a, const char *text)
{
	char *copy = mu_arena_strdup(a, text);

	for (char *c = copy; *c; c++)
		*c = (char)toupper((unsigned char)*c);
	return copy;
}

static void put_job_defaults(const Mu__PartitionConf *p, struct mu_buf *o)
{
	mu_buf_str(o, "JobDefaults=");
	size_t from = o->len;
	cli_partition_job_defaults(p, o);
	if (o->len == from)
		mu_buf_str(o, "(null)");
}

static void put_power_settings(struct record *r, const Mu__PartitionConf *p)
{
	static const enum mu_partition_extra keys[] = {MU_PARTITION_EXTRA_ResumeTimeout, MU_PARTITION_EXTRA_SuspendTimeout,
						       MU_PARTITION_EXTRA_SuspendTime, MU_PARTITION_EXTRA_PowerDownOnIdle};
	bool any = false;

	for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
		any = any || mu_partition_extra(p, keys[i]);
	if (!any)
		return;
	line(r);
	for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
		mu_buf_printf(&r->out, "%s%s=%s", i ? " " : "", mu_partition_extra_name(keys[i]),
			      word_or(p, keys[i], i < 3 ? "GLOBAL" : "NO"));
}

static void put_node_sets(struct record *r, const Mu__PartitionConf *p)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf sets = {0};

	cli_partition_node_sets(p, &sets);
	if (!sets.len)
		return;
	mu_buf_printf(&r->out, "NodeSets=%s", (char *)sets.data);
	line(r);
}

static void show_one_partition(struct scontrol *sc, const Mu__PartitionRow *row, const char *tres)
{
	struct record r = {.oneline = sc->oneline};
	struct mu_arena *a = &sc->cli->arena;
	struct mu_buf *o = &r.out;
	const Mu__PartitionConf *p = row->conf;
	uint32_t cpus = row->total_cpus;

	mu_buf_printf(o, "PartitionName=%s", p->name);
	line(&r);
	put_list(o, "AllowGroups", p->allow_groups, p->n_allow_groups, "", NULL, 0);
	put_list(o, " AllowAccounts", p->allow_accounts, p->n_allow_accounts, " DenyAccounts",
		 p->deny_accounts, p->n_deny_accounts);
	put_list(o, " AllowQos", p->allow_qos, p->n_allow_qos, " DenyQos", p->deny_qos, p->n_deny_qos);
	line(&r);
	mu_buf_printf(o, "AllocNodes=%s Default=%s", p->alloc_nodes ? p->alloc_nodes : "ALL", yes_no(p->is_default));
	if (mu_partition_cpu_bind(p).name)
		mu_buf_printf(o, " CpuBind=%s ", mu_partition_cpu_bind(p).name);
	mu_buf_printf(o, " QoS=%s", p->qos && *p->qos ? p->qos : "N/A");
	line(&r);
	if (p->alternate && *p->alternate) {
		mu_buf_printf(o, "Alternate=%s", p->alternate);
		line(&r);
	}
	mu_buf_printf(o, "DefaultTime=%s DisableRootJobs=%s ExclusiveUser=%s",
		      span_of(a, p->has_default_time_sec, p->default_time_sec, "NONE"),
		      yes_no(p->disable_root_jobs), yes_no(p->exclusive_user));
	mu_buf_printf(o, " ExclusiveTopo=%s", upper(a, word_or(p, MU_PARTITION_EXTRA_ExclusiveTopo, "NO")));
	if (mu_partition_extra(p, MU_PARTITION_EXTRA_ExpeditedRequeue))
		mu_buf_printf(o, " ExpeditedRequeue=%s", mu_partition_extra(p, MU_PARTITION_EXTRA_ExpeditedRequeue));
	mu_buf_printf(o, " GraceTime=%u Hidden=%s", p->grace_time_sec, yes_no(p->hidden));
	if (mu_partition_IdleGpuTime(p))
		mu_buf_printf(o, " IdleGpuTime=%s", mu_partition_IdleGpuTime(p));
	if (mu_partition_AllowServices(p))
		mu_buf_str(o, " AllowServices=YES");
	line(&r);
	mu_buf_printf(o, "MaxNodes=%s MaxTime=%s MinNodes=%u LLN=%s MaxCPUsPerNode=%s MaxCPUsPerSocket=%s",
		      p->has_max_nodes ? mu_arena_printf(a, "%u", p->max_nodes) : "UNLIMITED",
		      span_of(a, p->has_max_time_sec, p->max_time_sec, "UNLIMITED"), p->min_nodes,
		      yes_no(p->lln), p->has_max_cpus_node ? mu_arena_printf(a, "%u", p->max_cpus_node) : "UNLIMITED",
		      p->has_max_cpus_socket ? mu_arena_printf(a, "%u", p->max_cpus_socket) : "UNLIMITED");
	line(&r);
	put_node_sets(&r, p);
	mu_buf_str(o, p->n_node ? "Nodes=" : "Nodes=(null)");
	mu_hostlist_fold_sorted((const char *const *)p->node, p->n_node, o);
	line(&r);
	mu_buf_printf(o, "PriorityJobFactor=%u PriorityTier=%u RootOnly=%s ReqResv=%s OverSubscribe=%s",
		      p->has_priority_job_factor ? p->priority_job_factor : 1,
		      p->has_priority_tier ? p->priority_tier : 1, yes_no(p->root_only), yes_no(p->req_resv),
		      p->oversubscribe && *p->oversubscribe ? p->oversubscribe : "NO");
	line(&r);
	mu_buf_printf(o, "OverTimeLimit=%s PreemptMode=%s", over_time_of(a, p),
		      p->preempt_mode && *p->preempt_mode ? upper(a, p->preempt_mode) : "OFF");
	line(&r);
	mu_buf_printf(o, "State=%s TotalCPUs=%u TotalNodes=%u SelectTypeParameters=%s",
		      p->state && *p->state ? p->state : "UP", cpus, row->total_nodes,
		      word_or(p, MU_PARTITION_EXTRA_SelectTypeParameters, "NONE"));
	line(&r);
	put_job_defaults(p, o);
	line(&r);
	mu_buf_printf(o, "%s=%s %s=%s", p->def_mem_cpu_mib ? "DefMemPerCPU" : "DefMemPerNode",
		      limit_of(a, p->def_mem_cpu_mib ? p->def_mem_cpu_mib : p->def_mem_node_mib),
		      p->max_mem_cpu_mib ? "MaxMemPerCPU" : "MaxMemPerNode",
		      limit_of(a, p->max_mem_cpu_mib ? p->max_mem_cpu_mib : p->max_mem_node_mib));
	line(&r);
	mu_buf_printf(o, "TRES=%s", or_null(tres));
	if (mu_partition_Topology(p)) {
		line(&r);
		mu_buf_printf(o, "Topology=%s", mu_partition_Topology(p));
	}
	if (mu_partition_TRESBillingWeights(p)) {
		line(&r);
		mu_buf_printf(o, "TRESBillingWeights=%s", mu_partition_TRESBillingWeights(p));
	}
	put_power_settings(&r, p);
	end_record(&r);
	print_record(sc->cli, &r);
}

int scontrol_show_partitions(struct scontrol *s, char **words, size_t count)
{
	Mu__PartitionRow **rows;
	struct cli_model m = {0};
	struct mu_err err = {0};
	size_t n, n_nodes, shown = 0;
	void **nodes = NULL;

	if (load_partitions(s, &rows, &n, &err))
		return show_load_error(s, "partitions", &err);
	scontrol_say_loaded(s, n);
	/* PrivateData may hide the nodes, and with them their memory and devices. */
	if (cli_query_rows(s->cli, MU__WHAT__WHAT_NODES, &mu__node_row__descriptor, &nodes, &n_nodes, &err))
		n_nodes = 0;
	struct cli_tres_settings settings = cli_tres_settings(s->cli);

	if (s->json) {
		cli_model_begin_as(s->cli, &m, "partitions_reply");
		json_array(&m.json, "partitions");
	}
	for (size_t i = 0; i < n; i++) {
		if (!rows[i]->conf || (count && !cli_in_list(words[0], rows[i]->conf->name)))
			continue;
		if (!s->all && !cli_partition_visible(s->cli, rows[i]->conf))
			continue;
		shown++;
		const char *tres =
		    cli_partition_tres(s->cli, settings, rows[i], (Mu__NodeRow **)nodes, n_nodes);
		if (s->json)
			cli_model_partition(&m.json, s->cli, rows[i], tres);
		else
			show_one_partition(s, rows[i], tres);
	}
	if (s->json) {
		cli_model_records_end(&m);
		cli_model_last_update(&m);
		cli_model_end(&m);
	}
	if (count && !shown) {
		if (!s->json && !s->cli->quiet)
			fprintf(s->cli->out, "Partition %s not found\n", words[0]);
		return 1;
	}
	if (!shown && !s->json)
		fprintf(s->cli->out, "No partitions in the system\n");
	return 0;
}
