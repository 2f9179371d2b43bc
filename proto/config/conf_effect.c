/* Settings that are accepted but have no effect, or another one than under Slurm. See conf_effect.h. */
#include "proto/config/conf_effect.h"
#include "proto/config/conf_cgroup.h"
#include "proto/config/conf_conditions.h"
#include "proto/config/conf_net.h"
#include "proto/config/energy.h"
#include "proto/config/extra_keys.h"
#include "proto/config/jobcomp.h"

#include <string.h>
#include <strings.h>

#include "proto/config/rate_limit.h"
#include "proto/config/submit_plugins.h"
#include "proto/value/units.h"

#define ROWS(table) (sizeof(table) / sizeof *(table))

static const struct ignored_row {
	const char *keys, *words;
	enum mu_conf_finding kind;
	const char *text; /* NULL if the setting only tunes Slurm */
	bool (*has_effect)(const Mu__Config *config, const char *value); /* NULL: always */
} ignored_rows[] = {
#define MU_IGNORED_REFUSED(keys, words, remedy) {keys, words, MU_CONF_UNSUPPORTED, remedy, NULL},
#define MU_IGNORED_REFUSED_IF(keys, words, function, condition, remedy) \
	{keys, words, MU_CONF_UNSUPPORTED, remedy, conf__##function},
#define MU_IGNORED_CHANGES(keys, words, effect) {keys, words, MU_CONF_DIFFERENCE, effect, NULL},
#define MU_IGNORED_TUNES(keys, words) {keys, words, MU_CONF_IGNORED, NULL, NULL},
#include "proto/config/ignored.def"
#undef MU_IGNORED_REFUSED
#undef MU_IGNORED_REFUSED_IF
#undef MU_IGNORED_CHANGES
#undef MU_IGNORED_TUNES
};

static bool matters(const struct conf *c, const struct ignored_row *row, const char *value)
{
	return row->text && (!row->has_effect || row->has_effect(c->config, value));
}

static const struct ignored_row *find_ignored(const char *key, const char *word)
{
	for (size_t i = 0; i < ROWS(ignored_rows); i++) {
		const struct ignored_row *row = &ignored_rows[i];

		if (conf__list_has(row->keys, key) && (!row->words || conf__list_has(row->words, word)))
			return row;
	}
	return NULL;
}

static bool has_rows_for_words(const char *key)
{
	for (size_t i = 0; i < ROWS(ignored_rows); i++)
		if (ignored_rows[i].words && conf__list_has(ignored_rows[i].keys, key))
			return true;
	return false;
}

/* A value that selects the plugin which does nothing. */
static bool selects_nothing(const char *value)
{
	const char *slash = strrchr(value, '/');

	return !*value || !strcasecmp(slash ? slash + 1 : value, "none") || !strcmp(value, "(null)");
}

#define NOT_CLASSIFIED                                                                                \
	"accepted, but without effect; Muster does not know this setting, so check its spelling and " \
	"whether jobs depend on it"

static void report_ignored_word(struct conf *c, const char *key, const char *word)
{
	const struct ignored_row *row = find_ignored(key, word + strspn(word, " "));
	const char *setting = mu_arena_printf(c->arena, "%s=%.80s", key, word);

	if (!row)
		conf__note(c, setting, NOT_CLASSIFIED);
	else if (matters(c, row, word))
		conf__tell(c, row->kind, setting, row->text);
	else
		conf__ignored(c, setting);
}

bool conf__report_difference(struct conf *c, const char *key, const char *value)
{
	const struct ignored_row *row = find_ignored(key, value);

	if (!row || !matters(c, row, value) || selects_nothing(value))
		return false;
	conf__tell(c, row->kind, mu_arena_printf(c->arena, "%s=%.80s", key, value), row->text);
	return true;
}

void conf__report_ignored(struct conf *c, const char *key, const char *value, const char *reason)
{
	if (selects_nothing(value))
		return;
	if (!*reason && has_rows_for_words(key)) {
		for (char *rest = mu_arena_strdup(c->arena, value); rest && *rest;)
			report_ignored_word(c, key, strsep(&rest, ","));
		return;
	}
	if (conf__report_difference(c, key, value))
		return;
	/* Other values are not repeated, since they may be passwords. */
	if (*reason)
		conf__note(c, key, reason);
	else if (find_ignored(key, value))
		conf__ignored(c, key);
	else
		conf__note(c, key, NOT_CLASSIFIED);
}

/* Why the known option WORD, written as TEXT, does not act as written; NULL if it does. */
static const char *word_problem(struct conf *c, enum mu_conf_word word, const char *text)
{
	const struct mu_conf_word_row *row = &mu_conf_words[word];
	const char *value = strchr(text, '=') ? strchr(text, '=') + 1 : "";
	int64_t n;

	if (word == MU_WORD_AuthInfo_ttl && mu_number_parse("", value, 1, 3600, &n, NULL))
		return mu_arena_printf(c->arena,
				       "%.40s is not used as given: write ttl=SECONDS, from 1 to 3600", text);
	if (word == MU_WORD_AuthInfo_cred_expire && mu_number_parse("", value, 0, row->fallback, &n, NULL))
		return mu_arena_printf(
		    c->arena,
		    "cred_expire is not used as given: it sets the requeue delay, from 0 to %lld seconds",
		    (long long)row->fallback);
	if (word == MU_WORD_AuthAltParameters_max_token_lifespan &&
	    mu_number_parse("", value, 1, INT32_MAX, &n, NULL))
		return mu_arena_printf(
		    c->arena, "with %.60s, users cannot create tokens; write a number of seconds", text);
	if (word == MU_WORD_SchedulerParameters_max_script_size &&
	    mu_conf_word_number(c->config, word) > row->fallback)
		return mu_arena_printf(c->arena, "%.80s is read as the maximum, %lld", text,
				       (long long)row->fallback);
	if (mu_rate_limit_has_number(word)) /* mu_rate_limit_parse reports it. */
		return NULL;
	if (!mu_conf_word_given(c->config, word) && row->kind == CONF_STRICT_NUMBER)
		return mu_arena_printf(c->arena,
				       "\"%.80s\" has no effect; write %s=N with a whole number and no unit",
				       text, row->name);
	if (!mu_conf_word_given(c->config, word))
		return row->kind == CONF_NUMBER && (*value < '0' || *value > '9')
			   ? mu_arena_printf(c->arena, "%s needs a number; the default is used", row->name)
			   : mu_arena_printf(c->arena, "\"%.80s\" has no effect; write %s%s", text, row->name,
					     row->kind == CONF_NUMBER ? "=N" : "");
	if (row->kind == CONF_STRICT_NUMBER && mu_number_parse("", value, 0, INT32_MAX, &n, NULL))
		return mu_arena_printf(c->arena, "%.80s is read as the maximum, %d; write 0 for no limit",
				       text, INT32_MAX);
	if (word == MU_WORD_SlurmctldParameters_user_write_percent &&
	    mu_number_parse("", value, 0, 100, &n, NULL))
		return mu_arena_printf(c->arena, "%.80s sets no limit; write a percentage up to 100", text);
	if (row->kind == CONF_NUMBER && mu_number_parse("", value, 0, INT32_MAX, &n, NULL))
		return mu_arena_printf(c->arena, "%.80s is read as %lld; write a whole number", text,
				       (long long)mu_conf_word_number(c->config, word));
	if (strcasecmp(text, row->name) != 0 && (row->kind == CONF_SUBSTRING || row->kind == CONF_EXACT))
		return mu_arena_printf(c->arena, "%.80s is read as %s; remove it to turn that off", text,
				       row->name);
	return NULL;
}

static bool is_own_plugin(enum mu_conf_key key, const char *name)
{
	if (key == MU_KEY_CliFilterPlugins)
		return mu_cli_plugin_named(name) != MU_CLI_OTHER;
	return key == MU_KEY_JobSubmitPlugins && mu_submit_plugins_active(name);
}

static void report_words(struct conf *c, enum mu_conf_key key)
{
	char *rest = mu_arena_strdup(c->arena, mu_conf_text(c->config, key));

	for (const char *text; (text = strsep(&rest, ","));) {
		int word = mu_conf_find_word(key, text + strspn(text, " "));
		const char *problem = word < 0 ? NULL : word_problem(c, word, text);

		if (selects_nothing(text) || is_own_plugin(key, text))
			continue;
		if (problem)
			conf__note(c, mu_conf_keys[key].name, problem);
		else if (word < 0)
			report_ignored_word(c, mu_conf_keys[key].name, text);
	}
}

static void report_jobcomp(struct conf *c)
{
	const char *type = mu_conf_stored(c->config, MU_KEY_JobCompType);
	const char *setting = mu_arena_printf(c->arena, "JobCompType=%s", type ? type : "");
	enum mu_jobcomp kind = mu_jobcomp_type(c->config);

	if (type && !kind)
		conf__differs(c, setting,
			      "no completion records are written or sent; use jobcomp/filetxt, or "
			      "jobcomp/script with JobCompLoc");
	else if (kind && *mu_jobcomp_path(c->config, "name", c->arena) != '/')
		conf__differs(c, "JobCompLoc", "records are held back until this is an absolute path");
	else if (kind == MU_JOBCOMP_SCRIPT)
		conf__differs(
		    c, setting,
		    "a script that is killed or exits with 75 is run again, and later records wait");
	else if (kind && c->config->n_controller > 1)
		conf__differs(c, setting,
			      "the leading controller writes the records; for one file, put JobCompLoc on "
			      "shared storage");
}

static void report_single_threads(struct conf *c)
{
	const char *parameters = c->config->select_type_parameters;

	if (!conf__list_has(parameters, "CR_CPU") && !conf__list_has(parameters, "CR_CPU_MEMORY"))
		return;
	for (size_t i = 0; i < c->config->n_node; i++)
		if (c->config->node[i]->threads_per_core > 1)
			conf__differs(
			    c, "SelectTypeParameters=CR_CPU",
			    "jobs get single threads and can share a core; use CR_Core for whole cores");
}

/* Slurm stores these only on request, because they can hold secrets. */
static void report_stored_text(struct conf *c)
{
	static const struct {
		const char *flag, *what;
		enum mu_conf_key period;
	} rows[] = {
	    {"job_env", "environments", MU_KEY_MusterKeepEnvironments},
	    {"job_script", "scripts", MU_KEY_MusterKeepScripts},
	    {"job_comment", "comments", MU_KEY_MusterKeepJobs},
	    {"job_extra", "Extra fields", MU_KEY_MusterKeepJobs},
	};
	const char *flags = mu_conf_AccountingStoreFlags(c->config);

	if (!mu_conf_is_given(c->config, MU_KEY_AccountingStoreFlags))
		return;
	for (size_t i = 0; i < ROWS(rows); i++) {
		bool is_purged =
		    rows[i].period == MU_KEY_MusterKeepEnvironments && mu_conf_purges_environments(c->config);

		if (!is_purged && !conf__list_has(flags, rows[i].flag))
			conf__differs(
			    c, mu_arena_printf(c->arena, "AccountingStoreFlags without %s", rows[i].flag),
			    mu_arena_printf(
				c->arena,
				"the %s of finished jobs are stored all the same; %s sets for how long",
				rows[i].what, mu_conf_keys[rows[i].period].name));
	}
	if (conf__list_has(flags, "no_stdio"))
		report_ignored_word(c, "AccountingStoreFlags", "no_stdio");
}

int conf__check_confinement(struct conf *c)
{
	static const enum mu_conf_key keys[] = {MU_KEY_ConstrainCores, MU_KEY_ConstrainRAMSpace};

	if (!conf__list_has(mu_conf_SlurmdParameters(c->config), "compat_confinement"))
		return 0;
	for (size_t i = 0; i < ROWS(keys); i++)
		if (mu_conf_flag(c->config, keys[i]) && !mu_cgroup_conf_is_on(c->config, keys[i]))
			return conf__fail(
			    c, MU_EINVAL,
			    "SlurmdParameters=compat_confinement no longer confines jobs; add task/cgroup to "
			    "TaskPlugin, and write ConstrainCores=yes and ConstrainRAMSpace=yes in "
			    "cgroup.conf");
	return 0;
}

/* Without oversubscription, GANG only resumes suspended jobs. */
static void report_time_slicing(struct conf *c)
{
	for (size_t i = 0; c->has_gang && i < c->config->n_partition; i++) {
		const char *count = strchr(c->config->partition[i]->oversubscribe, ':');

		if (count && strcmp(count, ":1") != 0)
			conf__tell(c, MU_CONF_UNSUPPORTED, "PreemptMode=GANG",
				   "there is no time slicing, so jobs that share CPUs would run at the same "
				   "time; remove "
				   "GANG to accept that, or write OverSubscribe=FORCE:1 in the partitions");
	}
}

void conf__report_effects(struct conf *c)
{
	const Mu__Config *config = c->config;

	for (int i = 0; i < MU_CONF_WORDS; i++)
		if (i == 0 || mu_conf_words[i].key != mu_conf_words[i - 1].key)
			report_words(c, mu_conf_words[i].key);
	report_words(c, MU_KEY_CliFilterPlugins);
	report_words(c, MU_KEY_JobSubmitPlugins);
	report_jobcomp(c);
	report_time_slicing(c);
	report_single_threads(c);
	report_stored_text(c);
	if (!mu_conf_gathers_energy(config))
		conf__report_ignored(c, "AcctGatherEnergyType", mu_conf_AcctGatherEnergyType(config), "");
	if (!mu_list_has(mu_conf_SwitchType(config), "switch/nvidia_imex"))
		conf__report_ignored(c, "SwitchType", mu_conf_SwitchType(config), "");
	if (!mu_list_has(mu_conf_JobContainerType(config), "job_container/tmpfs"))
		conf__report_ignored(c, "JobContainerType", mu_conf_JobContainerType(config), "");
	if (conf__list_has(mu_conf_CommunicationParameters(config), "disable_http") &&
	    mu_conf_extra(config, MU_KEY_MetricsType))
		conf__tell(c, MU_CONF_UNSUPPORTED, "CommunicationParameters=disable_http",
			   "MetricsType makes Muster serve HTTP all the same; remove one of the two");
	const char *ports = mu_conf_SrunPortRange(config);
	unsigned first, last;
	if (*ports && strcmp(ports, mu_conf_SrunPortRange(NULL)) != 0 &&
	    !mu_port_range_parse(ports, &first, &last))
		conf__differs(c, mu_arena_printf(c->arena, "SrunPortRange=%.40s", ports),
			      "has no effect; write FIRST-LAST, from 1024 to 65535");
	if (config->prolog_slurmctld || config->epilog_slurmctld)
		conf__differs(c, config->prolog_slurmctld ? "PrologSlurmctld" : "EpilogSlurmctld",
			      "PrologSlurmctld and EpilogSlurmctld run on compute nodes; install them there");
}

struct gpu_nodes {
	size_t with_devices, without_devices;
	const char *first_without;
};

static struct gpu_nodes count_gpu_nodes(const Mu__Config *config)
{
	struct gpu_nodes nodes = {0};

	for (size_t i = 0; i < config->n_node; i++) {
		const Mu__NodeConf *node = config->node[i];
		bool has_devices = false, lacks_devices = false;

		for (size_t k = 0; k < node->n_gres; k++) {
			if (strcmp(node->gres[k]->name, "gpu") != 0 || !node->gres[k]->count)
				continue;
			if (node->gres[k]->n_file || node->gpu_detect)
				has_devices = true;
			else
				lacks_devices = true;
		}
		nodes.with_devices += has_devices;
		if (lacks_devices && !nodes.without_devices++)
			nodes.first_without = node->name;
	}
	return nodes;
}

static void report_open_gpus(struct conf *c, const struct gpu_nodes *nodes)
{
	const char *others = nodes->without_devices > 1
				 ? mu_arena_printf(c->arena, " and %zu more", nodes->without_devices - 1)
				 : "";

	conf__differs(c, "Gres=gpu",
		      mu_arena_printf(c->arena,
				      "every job can open the GPUs of node %s%s, because they have no device "
				      "files; add File or AutoDetect to gres.conf",
				      nodes->first_without, others));
}

void conf__report_confinement(struct conf *c)
{
	static const struct {
		enum mu_conf_key key;
		const char *effect;
	} rows[] = {
	    {MU_KEY_ConstrainCores, "jobs can use only their own CPUs"},
	    {MU_KEY_ConstrainRAMSpace, "jobs that exceed their memory are killed"},
	    {MU_KEY_ConstrainSwapSpace, "jobs cannot swap beyond AllowedSwapSpace"},
	    {MU_KEY_ConstrainDevices, "jobs can open only the GPUs of gres.conf that they requested"},
	};
	const Mu__Config *config = c->config;
	bool has_plugin = mu_list_has(mu_conf_TaskPlugin(config), "task/cgroup");
	struct gpu_nodes gpus = count_gpu_nodes(config);

	c->file = NULL;
	for (size_t i = 0; i < ROWS(rows); i++) {
		const char *key = mu_conf_keys[rows[i].key].name;
		bool written = mu_conf_stored(config, rows[i].key);
		bool is_on = mu_cgroup_conf_is_on(config, rows[i].key);

		if (written && mu_conf_flag(config, rows[i].key) && !is_on)
			conf__note(c, key,
				   mu_cgroup_conf_is_disabled(config)
				       ? "has no effect with CgroupPlugin=disabled"
				       : "has no effect unless TaskPlugin has task/cgroup");
		if (is_on && !(written && has_plugin))
			conf__differs(c, key,
				      mu_arena_printf(c->arena,
						      "%s, so %s; write %s=no in cgroup.conf to turn it off",
						      written ? "applies without TaskPlugin=task/cgroup"
							      : "on by default",
						      rows[i].effect, key));
	}
	if (!mu_cgroup_conf_is_on(config, MU_KEY_ConstrainDevices))
		return;
	if (gpus.without_devices)
		report_open_gpus(c, &gpus);
	if (has_plugin && mu_conf_stored(config, MU_KEY_ConstrainDevices) && gpus.with_devices)
		conf__differs(c, "ConstrainDevices",
			      "confines each step and not each task, so a task that is bound to one GPU can "
			      "also open the other GPUs of its step");
}
