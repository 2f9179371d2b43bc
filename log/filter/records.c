/* log/filter/records.c: see records.h. */
#include "log/filter/records.h"

#include <stdlib.h>
#include <strings.h>

#include "log/filter/channel.h"
#include "log/filter/constants.h"
#include "log/filter/desc.h"
#include "proto/config/line_keys.h"
#include "proto/layout/request.h"
#include "proto/value/array.h"
#include "proto/value/hostlist.h"
#include "proto/value/states.h"
#include "proto/value/tres.h"

#define ROWS(table) (sizeof(table) / sizeof *(table))
/* Returns VALUE if the field FIELD is wanted. */
#define FIELD(field, value)           \
	if (strcmp(name, field) == 0) \
	return value

enum { NODES_MAX = 1 << 20, JOB_STATE_COMPLETING = 1 << 15 };

static struct value list_value(char *const *item, size_t count, const char *prefix, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	for (size_t i = 0; i < count; i++)
		mu_buf_printf(&text, "%s%s%s", i ? "," : "", prefix, item[i]);
	return value_text(mu_arena_strdup(arena, (char *)text.data));
}

static struct value limit_value(bool present, uint32_t limit)
{
	return value_number(present ? limit : INFINITE);
}

/* ---- partitions ---- */

static unsigned partition_flags(const Mu__PartitionConf *c)
{
	const bool bits[] = {c->is_default, c->hidden, c->disable_root_jobs, c->root_only,
			     c->req_resv,   c->lln,    c->exclusive_user};
	unsigned flags = 0;

	for (size_t i = 0; i < ROWS(bits); i++)
		flags |= (unsigned)bits[i] << i;
	return flags;
}

/* Bit 0: takes submissions. Bit 1: starts jobs. */
static unsigned partition_state(const char *state)
{
	static const char *const words[] = {"INACTIVE", "DOWN", "DRAIN"};
	unsigned i = 0;

	while (i < ROWS(words) && (!state || strcasecmp(state, words[i]) != 0))
		i++;
	return i;
}

static double partition_sharing(const char *word)
{
	const char *colon = word ? strchr(word, ':') : NULL;

	if (!colon)
		return !word || strcasecmp(word, "EXCLUSIVE") != 0;
	return (double)strtoul(colon + 1, NULL, 10) + (strncasecmp(word, "FORCE", 5) == 0 ? SHARED_FORCE : 0);
}

/* The configuration may say ALL or name a NodeSet, and the list is too long to send with every request. */
static struct value partition_nodes(const Mu__PartitionConf *c, struct mu_arena *arena)
{
	Mu__FilterQuestion question = MU__FILTER_QUESTION__INIT;

	question.nodes_of = c->name;
	ProtobufCBinaryData list = channel_ask(&question, arena)->blob;
	return value_text(list.len ? mu_arena_printf(arena, "%.*s", (int)list.len, (char *)list.data) : NULL);
}

struct value record_partition_field(const Mu__PartitionRow *row, const char *name, struct mu_arena *arena)
{
	const Mu__PartitionConf *c = row->conf;

	FIELD("name", value_text(c->name));
	FIELD("allow_accounts", list_value(c->allow_accounts, c->n_allow_accounts, "", arena));
	FIELD("allow_alloc_nodes", value_text(c->alloc_nodes));
	FIELD("allow_groups", list_value(c->allow_groups, c->n_allow_groups, "", arena));
	FIELD("allow_qos", list_value(c->allow_qos, c->n_allow_qos, "", arena));
	FIELD("alternate", value_text(c->alternate));
	FIELD("billing_weights_str", value_text(mu_partition_TRESBillingWeights(c)));
	FIELD("default_time",
	      c->has_default_time_sec ? value_minutes(c->default_time_sec) : value_number(NO_VAL));
	FIELD("def_mem_per_cpu", value_optional(c->def_mem_cpu_mib, (double)c->def_mem_cpu_mib));
	FIELD("def_mem_per_node", value_optional(!c->def_mem_cpu_mib, (double)c->def_mem_node_mib));
	FIELD("deny_accounts", list_value(c->deny_accounts, c->n_deny_accounts, "", arena));
	FIELD("deny_qos", list_value(c->deny_qos, c->n_deny_qos, "", arena));
	FIELD("flag_default", value_number(c->is_default));
	FIELD("flags", value_number(partition_flags(c)));
	FIELD("max_cpus_per_node", limit_value(c->has_max_cpus_node, c->max_cpus_node));
	FIELD("max_cpus_per_socket", limit_value(c->has_max_cpus_socket, c->max_cpus_socket));
	FIELD("max_mem_per_cpu", value_optional(c->max_mem_cpu_mib, (double)c->max_mem_cpu_mib));
	FIELD("max_mem_per_node", value_optional(!c->max_mem_cpu_mib, (double)c->max_mem_node_mib));
	FIELD("max_nodes", limit_value(c->has_max_nodes, c->max_nodes));
	FIELD("max_nodes_orig", limit_value(c->has_max_nodes, c->max_nodes));
	FIELD("max_oversubscribe", value_number(partition_sharing(c->oversubscribe)));
	FIELD("max_share", value_number(partition_sharing(c->oversubscribe)));
	FIELD("max_time", value_minutes(c->has_max_time_sec ? c->max_time_sec : -1));
	FIELD("min_nodes", value_number(c->min_nodes));
	FIELD("min_nodes_orig", value_number(c->min_nodes));
	FIELD("nodes", partition_nodes(c, arena));
	FIELD("priority_job_factor", value_number(c->priority_job_factor));
	FIELD("priority_tier", value_number(c->priority_tier));
	FIELD("qos", value_text(c->qos));
	FIELD("state_up", value_number(partition_state(c->state)));
	FIELD("total_cpus", value_number(row->total_cpus));
	FIELD("total_nodes", value_number(row->total_nodes));
	return (struct value){0};
}

/* ---- reservations ---- */

static double reservation_flags(uint64_t flags)
{
	static const struct {
		uint64_t own;
		unsigned slurm_bit;
	} bits[] = {
	    {RESV_FLAG_MAINT, 0},	  {RESV_FLAG_DAILY, 2},
	    {RESV_FLAG_WEEKLY, 4},	  {RESV_FLAG_IGNORE_JOBS, 6},
	    {RESV_FLAG_STATIC, 10},	  {RESV_FLAG_OVERLAP, 14},
	    {RESV_FLAG_SPEC_NODES, 15},	  {RESV_FLAG_FIRST_CORES, 16},
	    {RESV_FLAG_TIME_FLOAT, 17},	  {RESV_FLAG_REPLACE, 18},
	    {RESV_FLAG_PURGE_COMP, 20},	  {RESV_FLAG_WEEKDAY, 21},
	    {RESV_FLAG_WEEKEND, 23},	  {RESV_FLAG_FLEX, 25},
	    {RESV_FLAG_REPLACE_DOWN, 30}, {RESV_FLAG_NO_HOLD_JOBS_AFTER, 29},
	    {RESV_FLAG_MAGNETIC, 32},	  {RESV_FLAG_HOURLY, 35},
	};
	uint64_t result = 0;

	for (size_t i = 0; i < ROWS(bits); i++)
		result |= flags & bits[i].own ? UINT64_C(1) << bits[i].slurm_bit : 0;
	return (double)result;
}

static double node_count(const char *list, struct mu_arena *arena)
{
	size_t count = 0;
	char **names;

	return list && !mu_hostlist_expand(list, NODES_MAX, arena, &names, &count, NULL) ? (double)count : 0;
}

struct value record_reservation_field(const Mu__ReservationRow *row, const char *name, struct mu_arena *arena)
{
	FIELD("name", value_text(row->name));
	FIELD("accounts", list_value(row->account, row->n_account, row->deny_accounts ? "-" : "", arena));
	FIELD("comment", value_text(row->comment));
	FIELD("duration", value_minutes((row->end_usec - row->start_usec) / 1000000));
	FIELD("end_time", value_date(row->end_usec));
	FIELD("features", value_text(row->features));
	FIELD("flags", value_number(reservation_flags(row->flags)));
	FIELD("flags_set_node", value_boolean(row->active && row->flags & RESV_FLAG_MAINT));
	FIELD("full_nodes", value_boolean(!row->n_cores));
	FIELD("groups", list_value(row->group, row->n_group, "", arena));
	FIELD("licenses", value_text(row->licenses));
	FIELD("node_cnt", value_number(node_count(row->nodes, arena)));
	FIELD("node_list", value_text(row->nodes));
	FIELD("partition", value_text(row->partition));
	FIELD("start_time", value_date(row->start_usec));
	FIELD("users", list_value(row->user, row->n_user, row->deny_users ? "-" : "", arena));
	return (struct value){0};
}

/* ---- jobs ---- */

static struct value job_tres(const Mu__JobRow *j, bool allocated, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	struct mu_tres sum = {0};

	mu_tres_add(&sum, arena, "cpu", j->cpus_total);
	mu_tres_add(&sum, arena, "mem", mu_job_mem_mib(j, allocated));
	mu_tres_add(&sum, arena, "node", mu_job_nodes(j));
	mu_tres_add(&sum, arena, "billing", mu_job_billing(j, allocated));
	mu_job_gres(j, allocated, arena, &sum);
	mu_tres_print(&sum, MU_TRES_BY_ID, false, &text);
	return value_text(mu_arena_strdup(arena, (char *)text.data));
}

static struct value pending_tasks(const Mu__JobRow *j)
{
	struct mu_runs runs = {0};
	struct mu_tasks tasks;

	if (!j->array_job || j->has_array_task || !j->spec->array ||
	    mu_tasks_parse(j->spec->array, UINT32_MAX, &tasks, NULL))
		return (struct value){0};
	mu_runs_unpack(j->array_run, j->n_array_run, tasks.total, &runs);
	struct value count = value_number(runs.total);
	mu_runs_free(&runs);
	mu_tasks_free(&tasks);
	return count;
}

/* What the job asked for, as in job_desc. */
static struct value requested_field(const Mu__JobRow *j, const char *name, struct mu_arena *arena)
{
	Mu__FilterCall call = MU__FILTER_CALL__INIT;
	Mu__Author owner = MU__AUTHOR__INIT;
	struct desc d = {.call = &call, .arena = arena, .spec = j->spec};

	owner.uid = j->uid;
	owner.gid = j->gid;
	owner.user = j->user;
	call.author = &owner;
	struct value v = desc_get(&d, name);
	if (v.type == VALUE_TEXT)
		v.text = mu_arena_dup(arena, v.text, v.len + 1);
	desc_done(&d);
	return v;
}

static struct value run_field(const Mu__JobRow *j, const char *name, struct mu_arena *arena)
{
	bool started = j->state != JOB_PENDING && j->start_usec;
	bool running = j->state == JOB_RUNNING || j->state == JOB_SUSPENDED;
	int64_t limit_usec =
	    j->time_limit_sec < 0 ? INT64_C(365) * 86400 * 1000000 : j->time_limit_sec * 1000000;

	FIELD("batch_host", value_text(started ? j->batch_host : NULL));
	FIELD("derived_ec", value_number(j->derived_code * 256.0 + j->derived_signal));
	FIELD("end_time", value_date(running		       ? j->start_usec + limit_usec
				     : j->state == JOB_PENDING ? 0
							       : j->end_usec));
	FIELD("exit_code", value_number(j->exit_code * 256.0 + j->exit_signal));
	FIELD("nodes", value_text(started ? j->node_list : NULL));
	FIELD("restart_cnt", value_number(j->restarts));
	FIELD("start_time", value_date(j->state == JOB_PENDING ? j->plan_start_usec : j->start_usec));
	FIELD("total_cpus", value_number(started ? j->cpus_total : 0));
	FIELD("total_nodes", value_number(started ? j->node_count : 0));
	FIELD("tres_fmt_alloc_str", started ? job_tres(j, true, arena) : (struct value){0});
	return requested_field(j, name, arena);
}

struct value record_job_field(const Mu__JobRow *j, const char *name, struct mu_arena *arena)
{
	const Mu__JobSpec *s = j->spec;

	FIELD("job_id", value_number(j->id));
	FIELD("job_state",
	      value_number(j->state == JOB_COMPLETING ? j->end_state | JOB_STATE_COMPLETING : j->state));
	FIELD("account", value_text(j->account));
	FIELD("array_job_id", value_number(j->array_job));
	FIELD("array_task_cnt", pending_tasks(j));
	FIELD("array_task_id", value_number(j->has_array_task ? j->array_task : NO_VAL));
	FIELD("direct_set_prio", value_number(j->priority_fixed));
	FIELD("gres_req", job_tres(j, false, arena));
	FIELD("het_job_id", value_number(j->het_job));
	FIELD("het_job_offset", value_number(j->het_offset));
	FIELD("max_nodes", value_number(s->nodes_max));
	FIELD("min_mem_per_cpu", value_optional(j->mem_cpu_mib, (double)j->mem_cpu_mib));
	FIELD("min_mem_per_node", value_optional(!j->mem_cpu_mib, (double)j->mem_node_mib));
	FIELD("min_nodes", value_number(j->nodes_min));
	FIELD("nice", value_number(s->nice + NICE_OFFSET));
	FIELD("pack_job_id", value_number(j->het_job));
	FIELD("pack_job_offset", value_number(j->het_offset));
	FIELD("partition", j->state == JOB_PENDING && s->n_partition > 1
			       ? list_value(s->partition, s->n_partition, "", arena)
			       : value_text(j->partition));
	FIELD("pn_min_cpus", value_number(s->mincpus > j->cpus_per_task ? s->mincpus : j->cpus_per_task));
	FIELD("pn_min_memory",
	      value_number(j->mem_cpu_mib ? MEM_PER_CPU + (double)j->mem_cpu_mib : (double)j->mem_node_mib));
	FIELD("priority", value_number(j->priority));
	FIELD("qos", value_text(j->qos));
	FIELD("reboot", value_number(s->reboot));
	FIELD("req_switch", value_number(s->switches));
	FIELD("resv_name", value_text(j->reservation ? j->reservation : s->reservation));
	FIELD("site_factor", value_number(s->has_site_factor ? s->site_factor + NICE_OFFSET : 0));
	FIELD("submit_time", value_date(j->submit_usec));
	FIELD("time_limit", s->has_time_limit_sec || j->state != JOB_PENDING
				? value_minutes(j->time_limit_sec)
				: value_number(NO_VAL));
	FIELD("time_min", value_minutes(s->time_min_sec));
	FIELD("tres_fmt_req_str", job_tres(j, false, arena));
	FIELD("wait4switch", value_number((double)s->switches_wait_sec));
	return run_field(j, name, arena);
}
