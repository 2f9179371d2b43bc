/* Settings that are accepted but have no effect, or another one than under Slurm. See conf_effect.h. */
#include "proto/config/conf_effect.h"
#include "proto/config/jobcomp.h"

#include <string.h>
#include <strings.h>

#include "proto/config/rate_limit.h"

#define ROWS(table) (sizeof(table) / sizeof *(table))

/* What users lose where a key, or one of the WORDS of its list, is ignored. A row is consulted only then, so it has no
 * effect once the setting is implemented. KEYS and WORDS are separated by commas. */
static const struct {
	const char *keys, *words, *effect;
} consequences[] = {
    {"AccountingStorageEnforce", "nojobs,nosteps", "jobs and steps are recorded all the same"},
    {"AcctGatherEnergyType", NULL, "energy use is not recorded"},
    {"AcctGatherFilesystemType,AcctGatherInterconnectType", NULL, "this traffic is not recorded"},
    {"AcctGatherProfileType", NULL, "--profile writes no profiles"},
    {"BcastParameters,SbcastParameters", NULL, "sbcast and srun --bcast use their built-in defaults"},
    {"BurstBufferType", NULL, "burst buffer directives are not carried out"},
    {"CliFilterPlugins", NULL, "the site's filters do not run, so their defaults and checks are lost"},
    {"CpuBind", NULL, "tasks get the cluster's default binding"},
    {"CpuFreqDef,GpuFreqDef", NULL, "clock frequencies are left as they are"},
    {"FairShareDampeningFactor", NULL, "fair share always uses the Fair Tree algorithm"},
    {"FederationParameters", NULL, "there are no federations"},
    {"JobAcctGatherParams", "OverMemoryKill", "only ConstrainRAMSpace stops a job that exceeds its memory"},
    {"JobAcctGatherParams", "NoShared,NoShare,UsePss", "memory use includes shared pages"},
    {"JobSubmitPlugins", NULL,
     "Muster does not have this plugin, so its rules do not run; write them in job_submit.lua"},
    {"LaunchParameters", "enable_nss_slurm", "nodes must look up users and groups themselves"},
    {"MCSPlugin", NULL, "jobs with different security labels share nodes"},
    {"NodeFeaturesPlugins", NULL, "nodes do not change their features for a job"},
    {"PlugStackConfig", NULL, "SPANK plugins are not loaded; Pyxis's options are built in"},
    {"PreemptParameters", "reclaim_licenses", "jobs are not preempted for their licenses"},
    {"PreemptParameters", "suspend_grace_time", "the time between SIGTSTP and SIGSTOP is fixed"},
    {"PriorityFlags", "DEPTH_OBLIVIOUS,NO_FAIR_TREE", "fair share always uses the Fair Tree algorithm"},
    {"PriorityFlags", "INCR_ONLY", "priorities can also fall"},
    {"PrioritySiteFactorPlugin", NULL, "the site factor is not computed"},
    {"PrologFlags", "Serial", "the prologs and epilogs of different jobs can run at the same time"},
    {"PrologFlags", "RunInJob", "prologs and epilogs run outside the job's cgroup"},
    {"PrologTimeout,EpilogTimeout", NULL, "PrologEpilogTimeout applies instead"},
    {"ReconfigFlags", "KeepPartInfo,KeepPartState",
     "scontrol reconfigure resets partitions to what the file says"},
    {"RestrictedCoresPerGPU", NULL, "jobs without GPUs can use all cores"},
    {"ResvEpilog,ResvProlog,SlurmctldPrimaryOffProg,SlurmctldPrimaryOnProg", NULL, "the program is not run"},
    {"SallocDefaultCommand", NULL, "salloc starts a local shell; see LaunchParameters=use_interactive_step"},
    {"SchedulerParameters", "assoc_limit_stop", "jobs that wait for a limit do not hold up others"},
    {"SchedulerParameters", "allow_zero_lic", "jobs that ask for more licenses than exist are refused"},
    {"SchedulerParameters", "bf_min_age_reserve,bf_min_prio_reserve,bf_job_part_count_reserve",
     "every pending job can reserve resources"},
    {"SchedulerParameters", "disable_job_shrink", "users can shrink running jobs"},
    {"SchedulerParameters", "extra_constraints", "--extra does not select nodes"},
    {"SchedulerParameters", "ignore_prefer_validation,ignore_constraint_validation",
     "unknown features are refused"},
    {"SchedulerParameters", "max_array_tasks", "only MaxArraySize limits an array"},
    {"SchedulerParameters", "max_script_size", "scripts can have up to 4 MiB"},
    {"SchedulerParameters", "salloc_wait_nodes,sbatch_wait_nodes",
     "jobs must give --wait-all-nodes=1 themselves"},
    {"SchedulerParameters", "spec_cores_first", "the last cores are reserved for the system"},
    {"SchedulerParameters", "time_min_as_soft_limit", "--time-min is not a soft limit"},
    {"SchedulerParameters", "whole_hetjob,whole_pack", "a request for one component applies only to it"},
    {"SelectTypeParameters", NULL, "resources are allocated without regard to this setting"},
    {"SlurmctldParameters", "user_resv_delete", "only operators can delete reservations"},
    {"SlurmdParameters", "l3cache_as_socket,numa_node_as_socket", "nodes report their physical sockets"},
    {"SrunPortRange", NULL, "firewalls must allow the ports in the manual instead"},
    {"SwitchType", NULL, "the interconnect is not set up for jobs"},
    {"VSizeFactor", NULL, "virtual memory is not limited"},
};

/* The words that have an effect, of the keys that take any word. */
static const struct {
	const char *key, *words;
} used_words[] = {
    {"AccountingStorageEnforce", "none,all,associations,limits,qos,safe,wckeys"},
    {"CommunicationParameters", "DisableIPv4,EnableIPv6,NoCtldInAddrAny,NoInAddrAny"},
    {"DependencyParameters", "kill_invalid_depend"},
    {"JobSubmitPlugins",
     "none,lua,require_timelimit,all_partitions,job_submit/lua,job_submit/require_timelimit,"
     "job_submit/all_partitions"},
    {"LaunchParameters", "ulimit_pam_adopt,use_interactive_step"},
    {"MpiParams", "disable_slurm_hydra_bootstrap"},
    {"PreemptParameters", "youngest_first,strict_order,send_user_signal,reorder_count,min_exempt_priority"},
    {"PriorityFlags",
     "ACCRUE_ALWAYS,FAIR_TREE,MAX_TRES,MAX_TRES_GRES,NO_NORMAL_ALL,NO_NORMAL_ASSOC,NO_NORMAL_PART,"
     "NO_NORMAL_QOS,NO_NORMAL_TRES,SMALL_RELATIVE_TO_TIME"},
    {"PrologFlags", "X11,Alloc,Contain"},
    {"ReconfigFlags", "KeepPowerSaveSettings"},
    {"SchedulerParameters",
#define MU_SCHED_PARAM(name, member, fallback, scale) #name ","
#define MU_SCHED_FLAG(name, member) #name ","
#include "proto/config/schedparams.def"
#undef MU_SCHED_FLAG
#undef MU_SCHED_PARAM
     "nohold_on_prolog_fail,kill_invalid_depend,preempt_youngest_first,preempt_strict_order,preempt_reorder_"
     "count"},
    {"SelectTypeParameters",
     "CR_CPU,CR_CPU_MEMORY,CR_CORE,CR_CORE_MEMORY,CR_SOCKET,CR_SOCKET_MEMORY,CR_MEMORY,CR_LLN,"
     "CR_ONE_TASK_PER_CORE,CR_CORE_DEFAULT_DIST_BLOCK,CR_PACK_NODES,ENFORCE_BINDING_GRES,LL_SHARED_GRES,"
     "MULTIPLE_SHARING_GRES_PJ,ONE_TASK_PER_SHARING_GRES"},
    {"SlurmctldParameters",
     "cloud_dns,cloud_reg_addrs,idle_on_node_suspend,max_powered_nodes,node_reg_mem_percent,"
     "allow_user_triggers,hold_feature_version,trust_remote_admins,"
     "reboot_from_controller,enable_configless,preempt_send_user_signal"},
    {"SlurmdParameters", "config_overrides"},
    {"TaskPluginParam", "none,sockets,cores,threads,verbose,autobind,OOMKillStep"},
    {"X11Parameters", "home_xauthority"},
};

static const char *consequence(const char *key, const char *value)
{
	for (size_t i = 0; i < ROWS(consequences); i++) {
		if (!conf__list_has(consequences[i].keys, key))
			continue;
		if (!consequences[i].words)
			return consequences[i].effect;
		for (const char *p = value; *p; p += strcspn(p, ","), p += *p == ',')
			if (conf__list_has(consequences[i].words, p))
				return consequences[i].effect;
	}
	return NULL;
}

/* A value that selects the plugin which does nothing. */
static bool selects_nothing(const char *value)
{
	const char *slash = strrchr(value, '/');

	return !*value || !strcasecmp(slash ? slash + 1 : value, "none") || !strcmp(value, "(null)");
}

void conf__report_ignored(struct conf *c, const char *key, const char *value, const char *reason)
{
	const char *effect = consequence(key, value);

	if (selects_nothing(value))
		return;
	/* Other values are not repeated, since they may be passwords. */
	if (effect)
		conf__differs(c, mu_arena_printf(c->arena, "%s=%.80s", key, value), effect);
	else if (*reason)
		conf__note(c, key, reason);
	else
		conf__ignored(c, key);
}

static void report_words(struct conf *c, const char *key, const char *used)
{
	char *rest = mu_arena_strdup(c->arena, mu_conf_get(c->config, key, ""));

	for (const char *word; (word = strsep(&rest, ","));) {
		if (!*word || conf__list_has(used, word) ||
		    (!strcmp(key, "SlurmctldParameters") && mu_rate_limit_word(word)))
			continue;
		const char *setting = mu_arena_printf(c->arena, "%s=%.80s", key, word),
			   *effect = consequence(key, word);

		if (effect)
			conf__differs(c, setting, effect);
		else
			conf__ignored(c, setting);
	}
}

static void report_jobcomp(struct conf *c)
{
	const char *type = mu_conf_get(c->config, "JobCompType", NULL);
	const char *setting = mu_arena_printf(c->arena, "JobCompType=%s", type ? type : "");
	enum mu_jobcomp kind = mu_jobcomp_type(c->config);

	if (type && !kind)
		conf__differs(c, setting,
			      "no completion records are written or sent; use jobcomp/filetxt, or "
			      "jobcomp/script with JobCompLoc");
	else if (kind && mu_conf_get(c->config, "JobCompLoc", "/")[0] != '/')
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

void conf__report_effects(struct conf *c)
{
	const Mu__Config *config = c->config;

	for (size_t i = 0; i < ROWS(used_words); i++)
		report_words(c, used_words[i].key, used_words[i].words);
	report_jobcomp(c);
	if (config->prolog_slurmctld || config->epilog_slurmctld)
		conf__differs(c, config->prolog_slurmctld ? "PrologSlurmctld" : "EpilogSlurmctld",
			      "PrologSlurmctld and EpilogSlurmctld run on compute nodes; install them there");
	for (size_t i = 0; i < config->n_partition && mu_conf_has_word(config, "PreemptMode", "GANG"); i++) {
		const char *count = strchr(config->partition[i]->oversubscribe, ':');

		if (count && strcmp(count, ":1") != 0)
			conf__differs(c, "PreemptMode=GANG", CONF__NO_TIME_SLICES);
	}
}

void conf__report_confinement(struct conf *c)
{
	static const struct {
		const char *key, *effect;
	} rows[] = {
	    {"ConstrainCores", "jobs can use only their own CPUs"},
	    {"ConstrainRAMSpace", "jobs that exceed their memory are killed"},
	    {"ConstrainSwapSpace", "jobs cannot swap beyond AllowedSwapSpace"},
	    {"ConstrainDevices", "jobs can open only the GPUs that they requested"},
	};
	const Mu__Config *config = c->config;
	bool has_plugin = mu_conf_has_word(config, "TaskPlugin", "task/cgroup");

	c->file = NULL;
	for (size_t i = 0; i < ROWS(rows); i++) {
		const char *key = rows[i].key;
		bool fallback =
		    strcmp(key, "ConstrainSwapSpace") != 0 || mu_conf_on(config, "ConstrainRAMSpace", true);
		bool written = mu_conf_get(config, key, NULL);

		if (mu_conf_on(config, key, fallback) && !(written && has_plugin))
			conf__differs(c, key,
				      mu_arena_printf(c->arena,
						      "%s, so %s; write %s=no in cgroup.conf to turn it off",
						      written ? "applies without TaskPlugin=task/cgroup"
							      : "on by default",
						      rows[i].effect, key));
	}
}
