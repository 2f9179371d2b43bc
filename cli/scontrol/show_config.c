/* scontrol show config: the active configuration under the keys, and in the forms, that Slurm prints. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cli/client/active_config.h"
#include "cli/client/ask.h"
#include "cli/client/conf.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/format/column.h"
#include "cli/format/model.h"
#include "cli/scontrol/scontrol.h"
#include "log/client/conf_files.h"
#include "log/os/nss.h"
#include "proto/base/hash.h"
#include "proto/config/conf_cgroup.h"
#include "proto/config/conf_fields.h"
#include "proto/config/conf_fold.h"
#include "proto/config/conf_print.h"
#include "proto/config/extra_keys.h"
#include "proto/config/keys.h"
#include "proto/schema/version.h"

#define ROWS(table) (sizeof(table) / sizeof *(table))

enum { ADDED_KEYS_MAX = 128, NODES_MAX = 1 << 20 };

static const char UNSET[] = "(null)";

/* JSON lists every setting, hidden ones too. */
enum section { MAIN, CGROUP, HIDDEN };

struct setting {
	const char *key, *value;
	enum section section;
};

struct listing {
	struct cli *cli;
	struct mu_arena *arena;
	const Mu__Config *config;
	struct setting *setting;
	size_t count;
};

static struct setting *find(const struct listing *l, const char *key)
{
	for (size_t i = 0; i < l->count; i++)
		if (!strcasecmp(l->setting[i].key, key))
			return &l->setting[i];
	return NULL;
}

static struct setting *set(struct listing *l, const char *key, const char *value)
{
	struct setting *s = find(l, key);

	if (!s) {
		s = &l->setting[l->count++];
		s->key = key;
	}
	s->value = value && *value ? value : UNSET;
	return s;
}

/* Slurm shows these keys as UNSET_TEXT where we store nothing. */
static void show_unset_as(struct listing *l, enum mu_conf_key key, const char *unset_text)
{
	if (!mu_conf_stored(l->config, key))
		set(l, mu_conf_keys[key].name, unset_text);
}

static const char *date(struct listing *l, int64_t usec)
{
	char text[CLI_DATE_MAX] = "Unknown";

	if (usec)
		cli_date_print(usec, text);
	return mu_arena_strdup(l->arena, text);
}

/* Scripts test these keys before they use sacct or sacctmgr. The controllers do slurmdbd's work. */
static void add_accounting(struct listing *l)
{
	static const char *const with_gpus[] = {"gres/gpumem", "gres/gpuutil"};
	const Mu__Config *c = l->config;
	const char *tres = mu_conf_AccountingStorageTRES(NULL);
	char *added = mu_arena_strdup(l->arena, mu_conf_AccountingStorageTRES(l->config));

	for (const char *word; (word = strsep(&added, ","));)
		if (*word && !mu_list_has(tres, word))
			tres = mu_arena_printf(l->arena, "%s,%s", tres, word);
	for (size_t i = 0; i < sizeof with_gpus / sizeof *with_gpus && mu_list_has(tres, "gres/gpu"); i++)
		if (!mu_list_has(tres, with_gpus[i]))
			tres = mu_arena_printf(l->arena, "%s,%s", tres, with_gpus[i]);
	set(l, "AccountingStorageTRES", tres);
	set(l, "AccountingStorageType", "accounting_storage/slurmdbd");
	set(l, "AccountingStorageHost", c->n_controller ? c->controller[0]->addr : NULL);
	set(l, "AccountingStorageBackupHost", c->n_controller > 1 ? c->controller[1]->addr : NULL);
	set(l, "AccountingStoragePort",
	    mu_arena_printf(l->arena, "%u", c->n_controller ? c->controller[0]->port : 0));
	show_unset_as(l, MU_KEY_JobAcctGatherType, "jobacct_gather/cgroup");
}

/* Keys that Slurm prints and a stored configuration may lack, because the version that stored it did not read them. */
static void add_unused_keys(struct listing *l)
{
	static const char *const unused[][2] = {
	    {"AccountingStorageExternalHost", NULL},
	    {"AccountingStorageParameters", NULL},
	    {"AccountingStorageUser", "N/A"},
	    {"JobCompHost", "localhost"},
	    {"JobCompLoc", NULL},
	    {"JobCompParams", NULL},
	    {"JobCompPort", "0"},
	    {"JobCompType", NULL},
	    {"JobCompUser", "root"},
	    {"MaxDBDMsgs", "0"},
	    {"PluginDir", NULL},
	    {"PlugStackConfig", NULL},
	};

	for (size_t i = 0; i < ROWS(unused); i++)
		if (!find(l, unused[i][0]))
			set(l, unused[i][0], unused[i][1]);
	show_unset_as(l, MU_KEY_PrEpPlugins, "prep/script");
	show_unset_as(l, MU_KEY_TaskPluginParam, "(null type)");
}

/* Lists of flags are shown in a fixed order, with the flags that slurm.conf(5) says they imply. */
static void expand_flags(struct listing *l, enum mu_conf_key key, const char *none)
{
	static const struct {
		enum mu_conf_key key;
		const char *flag, *implied_by[6];
	} flags[] = {
	    {MU_KEY_AccountingStorageEnforce, "associations", {"all", "limits", "qos", "safe", "wckeys"}},
	    {MU_KEY_AccountingStorageEnforce, "limits", {"all", "safe"}},
	    {MU_KEY_AccountingStorageEnforce, "nojobs", {0}},
	    {MU_KEY_AccountingStorageEnforce, "nosteps", {"nojobs"}},
	    {MU_KEY_AccountingStorageEnforce, "qos", {"all"}},
	    {MU_KEY_AccountingStorageEnforce, "safe", {"all"}},
	    {MU_KEY_AccountingStorageEnforce, "wckeys", {"all"}},
	    {MU_KEY_PrologFlags, "Alloc", {"Contain", "ForceRequeueOnFail", "RunInJob", "X11"}},
	    {MU_KEY_PrologFlags, "Contain", {"RunInJob", "X11"}},
	    {MU_KEY_PrologFlags, "RunInJob", {0}},
	    {MU_KEY_PrologFlags, "DeferBatch", {0}},
	    {MU_KEY_PrologFlags, "NoHold", {0}},
	    {MU_KEY_PrologFlags, "ForceRequeueOnFail", {0}},
	    {MU_KEY_PrologFlags, "Serial", {0}},
	    {MU_KEY_PrologFlags, "X11", {0}},
	    {MU_KEY_PrivateData, "accounts", {0}},
	    {MU_KEY_PrivateData, "events", {0}},
	    {MU_KEY_PrivateData, "jobs", {0}},
	    {MU_KEY_PrivateData, "nodes", {0}},
	    {MU_KEY_PrivateData, "partitions", {0}},
	    {MU_KEY_PrivateData, "reservations", {0}},
	    {MU_KEY_PrivateData, "usage", {0}},
	    {MU_KEY_PrivateData, "users", {0}},
	};
	const char *list = NULL;

	for (size_t i = 0; i < ROWS(flags); i++) {
		if (flags[i].key != key)
			continue;
		bool on = mu_list_has(mu_conf_text(l->config, key), flags[i].flag);

		for (const char *const *by = flags[i].implied_by; *by && !on; by++)
			on = mu_list_has(mu_conf_text(l->config, key), *by);
		if (on)
			list = list ? mu_arena_printf(l->arena, "%s,%s", list, flags[i].flag) : flags[i].flag;
	}
	set(l, mu_conf_keys[key].name, list ? list : none);
}

static void add_user(struct listing *l, enum mu_conf_key key)
{
	const char *name = mu_conf_text(l->config, key);
	const struct passwd *found = nss_user(name, l->arena);

	set(l, mu_conf_keys[key].name,
	    found ? mu_arena_printf(l->arena, "%s(%u)", found->pw_name, found->pw_uid) : name);
}

/* Of a limit per CPU and one per node, only the one in force is shown. */
static void choose_memory_key(struct listing *l, enum mu_conf_key per_cpu, enum mu_conf_key per_node)
{
	const char *cpu = mu_conf_stored(l->config, per_cpu);

	set(l, mu_conf_keys[per_node].name, mu_conf_text(l->config, per_node))->section = cpu ? HIDDEN : MAIN;
	set(l, mu_conf_keys[per_cpu].name, cpu)->section = cpu ? MAIN : HIDDEN;
}

static void add_job_defaults(struct listing *l)
{
	static const enum mu_conf_key keys[] = {MU_KEY_DefCpuPerGPU, MU_KEY_DefMemPerGPU};
	const char *list = mu_conf_JobDefaults(l->config);

	for (size_t i = 0; i < ROWS(keys); i++) {
		const char *value = mu_conf_stored(l->config, keys[i]), *name = mu_conf_keys[keys[i]].name;

		if (value && isdigit((unsigned char)*value) && !strcasestr(list, name))
			list = mu_arena_printf(l->arena, "%s%s%s=%s", list, *list ? "," : "", name, value);
	}
	set(l, "JobDefaults", list);
	choose_memory_key(l, MU_KEY_DefMemPerCPU, MU_KEY_DefMemPerNode);
	choose_memory_key(l, MU_KEY_MaxMemPerCPU, MU_KEY_MaxMemPerNode);
}

static void add_hosts(struct listing *l)
{
	const Mu__Config *c = l->config;
	Mu__Config *expanded;

	for (size_t i = 0; i < c->n_controller; i++) {
		const Mu__ControllerConf *host = c->controller[i];

		set(l, mu_arena_printf(l->arena, "SlurmctldHost[%zu]", i),
		    host->addr && strcmp(host->addr, host->name) != 0
			? mu_arena_printf(l->arena, "%s(%s)", host->name, host->addr)
			: host->name);
	}
	if (!mu_conf_expand(c, NODES_MAX, l->arena, &expanded, NULL) &&
	    expanded->n_node > (size_t)mu_conf_MaxNodeCount(l->config))
		set(l, "MaxNodeCount", mu_arena_printf(l->arena, "%zu", expanded->n_node));
	set(l, "MULTIPLE_SLURMD", "yes");
}

static void add_cgroup(struct listing *l)
{
	for (int i = 0; i < MU_CONF_KEYS; i++) {
		const struct mu_conf_key_row *key = &mu_conf_keys[i];
		const char *value = mu_conf_text(l->config, i);
		bool is_shown = !*key->note || i == MU_KEY_CgroupPlugin || i == MU_KEY_CgroupMountpoint ||
				i == MU_KEY_EnableControllers;

		if (key->use != CONF_CGROUP || !is_shown)
			continue;
		if (!mu_conf_stored(l->config, i) &&
		    strncmp(key->name, "Constrain", strlen("Constrain")) == 0)
			value = mu_cgroup_conf_is_on(l->config, i) ? "yes" : "no";
		else if (key->kind == CONF_YESNO)
			value = mu_conf_flag(l->config, i) ? "yes" : "no";
		else if (i == MU_KEY_MinRAMSpace)
			value = mu_arena_printf(l->arena, "%lu MB", strtoul(value, NULL, 10));
		else if (i == MU_KEY_AllowedRAMSpace || i == MU_KEY_AllowedSwapSpace ||
			 i == MU_KEY_MaxRAMPercent || i == MU_KEY_MaxSwapPercent)
			value = mu_arena_printf(l->arena, "%.1f%%", strtod(value, NULL));
		set(l, key->name, value)->section = CGROUP;
	}
}

/* Hashes CONFIG as it would be written out, so that comments and file names do not count. */
static uint32_t content_hash(struct listing *l, const Mu__Config *config)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	struct mu_hash hash;
	uint32_t start;
	Mu__Config comparable = *config;
	ProtobufCBinaryData source = config->source_hash, active = l->config->source_hash;
	bool is_same_file =
	    source.len && source.len == active.len && memcmp(source.data, active.data, source.len) == 0;

	if (!l->config->extra ||
	    is_same_file) /* An earlier release has stored fewer of these keys, or none. */
		comparable.extra = l->config->extra;
	mu_conf_print(mu_conf_fold(&comparable, l->arena), &text, &text, &text);
	mu_hash_bytes(text.data, text.len, &hash);
	memcpy(&start, hash.b, sizeof start);
	return start;
}

/* Whether this host's files say what is active. */
static void add_hash(struct listing *l)
{
	const char *path = l->cli->conf.path;
	uint32_t active = content_hash(l, l->config), ours = active;
	Mu__Config *local;

	if (strcmp(path, CLI_CONF_FETCHED) != 0)
		ours =
		    conf_files_parse(path, NULL, NULL, l->arena, &local, NULL) ? 0 : content_hash(l, local);
	set(l, "HASH_VAL",
	    ours == active ? "Match"
			   : mu_arena_printf(l->arena, "Different Ours=0x%x Slurmctld=0x%x", ours, active));
	set(l, "SLURM_CONF", path);
}

/* The leader's election stands for slurmctld's start. The debug settings are those of the controller that answers,
 * since scontrol setdebug changes one controller. */
static void add_controller_state(struct listing *l)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__PingAsk ping = MU__PING_ASK__INIT;
	struct mu_err err = {0};
	Mu__Reply *reply;
	const Mu__ClusterRow *cluster = cli_cluster_row(l->cli, &err);

	if (cluster) {
		set(l, "BOOT_TIME", date(l, cluster->leader_since_usec));
		set(l, "NEXT_JOB_ID", mu_arena_printf(l->arena, "%u", cluster->next_job_id));
	}
	request.ask_case = MU__REQUEST__ASK_PING;
	request.ping = &ping;
	if (l->cli->at || cli_ask_done(l->cli, &request, &reply, NULL) ||
	    reply->answer_case != MU__REPLY__ANSWER_PING)
		return;
	if (reply->ping->debug_level)
		set(l, "SlurmctldDebug", reply->ping->debug_level);
	if (reply->ping->debug_flags)
		set(l, "DebugFlags", reply->ping->debug_flags);
}

static int compare_settings(const void *a, const void *b)
{
	return strcasecmp(((const struct setting *)a)->key, ((const struct setting *)b)->key);
}

/* Inside a job, enroot's PMIx hook takes this value for a path. Muster's default has %n, unlike Slurm's. */
static void expand_spool_dir(struct listing *l)
{
	const char *node = getenv("SLURMD_NODENAME");

	if (node && *node)
		set(l, "SlurmdSpoolDir", mu_conf_path(mu_conf_SlurmdSpoolDir(l->config), node, l->arena));
}

static void collect(struct listing *l)
{
	const Mu__Config *c = l->config;
	char *name = mu_arena_strdup(l->arena, c->cluster_name ? c->cluster_name : "");
	size_t stored = c->n_key + (c->extra ? c->extra->n_key : 0);

	l->setting =
	    mu_arena_alloc(l->arena, (stored + c->n_controller + ADDED_KEYS_MAX) * sizeof *l->setting);
	for (int i = 0; i < MU_CONF_KEYS; i++)
		if (mu_conf_extra(c, i))
			set(l, mu_conf_keys[i].name, mu_conf_extra(c, i));
	for (size_t i = 0; i < c->n_key; i++)
		if (c->key[i]->key)
			set(l, c->key[i]->key, c->key[i]->value)->section =
			    mu_conf_is_cgroup_key(c->key[i]->key) ? CGROUP : MAIN;
	for (char *p = name; *p; p++)
		*p = (char)tolower((unsigned char)*p);
	set(l, "ClusterName", name);
	set(l, "SLURM_VERSION", MU_SLURM_VERSION);
	if (!strcmp(mu_conf_TopologyPlugin(l->config), "topology/flat"))
		set(l, "TopologyPlugin", "topology/default");
	if (strcmp(mu_conf_text(l->config, MU_KEY_PreemptExemptTime), "UNLIMITED") == 0)
		set(l, "PreemptExemptTime", "NONE");
	expand_flags(l, MU_KEY_AccountingStorageEnforce, "none");
	expand_flags(l, MU_KEY_PrivateData, "none");
	expand_flags(l, MU_KEY_PrologFlags, NULL);
	add_user(l, MU_KEY_SlurmUser);
	add_user(l, MU_KEY_SlurmdUser);
	expand_spool_dir(l);
	add_accounting(l);
	add_unused_keys(l);
	add_job_defaults(l);
	add_hosts(l);
	add_cgroup(l);
	add_hash(l);
	add_controller_state(l);
	qsort(l->setting, l->count, sizeof *l->setting, compare_settings);
}

static const char *value_as_text(const struct setting *s)
{
	for (int i = 0; i < MU_CONF_KEYS; i++)
		if (mu_conf_keys[i].kind == CONF_YESNO && !strcmp(mu_conf_keys[i].name, s->key) &&
		    strcmp(s->value, UNSET) != 0)
			return strcasecmp(s->value, "yes") ? "no" : "yes";
	return !strcmp(s->value, UNSET) && !strcmp(s->key, "PriorityFlags") ? "" : s->value;
}

static void print_section(const struct listing *l, enum section section)
{
	for (size_t i = 0; i < l->count; i++) {
		const struct setting *s = &l->setting[i];
		/* Slurm prints these two in another letter case than its manual has. */
		const char *key = !strcmp(s->key, "UsePAM")		       ? "UsePam"
				  : !strcmp(s->key, "PriorityWeightFairshare") ? "PriorityWeightFairShare"
									       : s->key;

		if (s->section == section)
			fprintf(l->cli->out, "%-23s = %s\n", key, value_as_text(s));
	}
	fprintf(l->cli->out, "\n");
}

static int print_json(const struct listing *l)
{
	struct cli_model m = {0};

	cli_model_begin(l->cli, &m);
	json_object(&m.json, "configuration");
	for (size_t i = 0; i < l->count; i++)
		json_text(&m.json, l->setting[i].key, l->setting[i].value);
	json_object_end(&m.json);
	return cli_model_end(&m);
}

int scontrol_show_config(struct scontrol *s)
{
	struct listing l = {.cli = s->cli, .arena = &s->cli->arena};
	const Mu__ConfigRow *row = NULL;
	struct mu_err err = {0};

	if (muster_held_config(s->cli, &row, &err)) {
		cli_message(s->cli, "slurm_load_ctl_conf error: %s\n",
			    err.code == MU_ECONNECT ? mu_strerror(err.code) : err.text);
		return 1;
	}
	l.config = mu_config_without_removed_keys(row->config, l.arena);
	collect(&l);
	if (s->json)
		return print_json(&l);
	fprintf(s->cli->out, "Configuration data as of %s\n", date(&l, s->cli->now_usec));
	print_section(&l, MAIN);
	fprintf(s->cli->out, "Cgroup Support Configuration:\n");
	print_section(&l, CGROUP);
	return scontrol_ping(s, s->cli->out);
}
