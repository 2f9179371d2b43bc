/* Configurations with leftovers. The expected values are those with which Slurm 22.05's controller started, or those of
 * slurm.conf(5). */
#include <criterion/criterion.h>
#include <string.h>

#include "proto/config/conf.h"
#include "proto/config/conf_print.h"

#define ROWS(table) (sizeof(table) / sizeof *(table))

static const char BASE[] = "ClusterName=Lab\nSlurmctldHost=a\nGresTypes=gpu,lic\nNodeName=n[1-2] CPUs=4\n";

struct run {
	const char *gres;
	struct mu_arena arena;
	struct mu_buf found[MU_CONF_IGNORED + 1];
};

static int read_file(void *arg, const char *name, struct mu_arena *arena, const char **ret_text,
		     struct mu_err *err)
{
	const struct run *r = arg;

	*ret_text = !strcmp(name, "gres.conf")	 ? r->gres
		    : !strcmp(name, "lab.conf")	 ? "KillWait=5"
		    : !strcmp(name, "more.conf") ? "Name=gpu File=/dev/g0"
						 : NULL;
	return *ret_text ? 0 : MU_ENOENT;
}

static void record(void *arg, enum mu_conf_finding kind, const char *text)
{
	mu_buf_printf(&((struct run *)arg)->found[kind], "%s\n", text);
}

static Mu__Config *check(struct run *r, const char *lines)
{
	for (size_t i = 0; i < ROWS(r->found); i++)
		mu_buf_str(&r->found[i], "");
	Mu__Config *config = mu_conf_check("c", mu_arena_printf(&r->arena, "%s%s\n", BASE, lines), read_file,
					   record, r, &r->arena);

	return r->found[MU_CONF_ERROR].len ? NULL : config;
}

static const char *found(const struct run *r, enum mu_conf_finding kind)
{
	return (const char *)r->found[kind].data;
}

static void run_done(struct run *r)
{
	for (size_t i = 0; i < ROWS(r->found); i++)
		mu_buf_free(&r->found[i]);
	mu_arena_free(&r->arena);
}

Test(conf_check, accepted)
{
	/* WRITTEN is part of the configuration as it is written out again; with ! it must be absent. */
	static const struct {
		const char *lines, *written, *warning, *gres;
	} rows[] = {
	    {"NamespaceType=namespace/tmpfs", "JobContainerType=job_container/tmpfs", NULL, NULL},
	    {"PartitionName=p Exclusive=node OverSubscribe=NO", "OverSubscribe=EXCLUSIVE", NULL, NULL},
	    {"PartitionName=p Exclusive=USER", "ExclusiveUser=YES", NULL, NULL},
	    {"PartitionName=DEFAULT Exclusive=TOPO\nPartitionName=p Exclusive=NO", "!ExclusiveTopo=YES", NULL,
	     NULL},
	    {"MinJobAge=172800", "MinJobAge=172800\n", NULL, NULL},
	    {"KillWait=0 SlurmctldTimeout=0", "KillWait=0\n", NULL, NULL},
	    {"KillWait=65535", "KillWait=65533\n", "above the maximum", NULL},
	    {"MaxJobId=4294901760", "MaxJobId=67108863\n", "above the maximum", NULL},
	    {"TreeWidth=0", "!TreeWidth", "default is used", NULL},
	    {"ReturnToService=3", "!ReturnToService", "default is used", NULL},
	    {"SlurmctldPort=7100-7103", "SlurmctldPort=7100\n", "first port", NULL},
	    {"PrivateData=cloud,job,user", "PrivateData=jobs,users\n", NULL, NULL},
	    {"PrivateData=all", "accounts,events,jobs,nodes,partitions,reservations,usage,users", NULL, NULL},
	    {"SuspendTime=NONE CredType=cred/slurm", "!SuspendTime", NULL, NULL},
	    {"MpiDefault=openmpi", "!MpiDefault", "openmpi", NULL},
	    {"BurstBufferParameters=x", "!Burst", "removed from Slurm", NULL},
	    {"EnforcePartLimits=1", "EnforcePartLimits=ANY", NULL, NULL},
	    {"DefMemPerCPU=100\nDefMemPerNode=200", "!DefMemPerCPU", "DefMemPerNode is set", NULL},
	    {"RequeueExit=300,5", "RequeueExit=5\n", "300 is ignored", NULL},
	    {"DebugFlags=DB_JOB,Gres,TimeCray", "DebugFlags=Gres\n", NULL, NULL},
	    {"SlurmdLogFile=x.log", "!SlurmdLogFile", "absolute", NULL},
	    {"MessageTimeout=30", "UnkillableStepTimeout=150\n", NULL, NULL},
	    {"MessageTimeout=30 UnkillableStepTimeout=60", "UnkillableStepTimeout=60\n", NULL, NULL},
	    {"SchedulerParameters=kill_invalid_depend", "DependencyParameters=kill_invalid_depend\n", NULL,
	     NULL},
	    {"SchedulerParameters=preempt_reorder_count=3", "PreemptParameters=reorder_count=3\n", NULL,
	     NULL},
	    {"PreemptType=preempt/qos PreemptMode=REQUEUE,GANG", "PreemptMode=REQUEUE\n", NULL, NULL},
	    {"Prolog=/x/a\nProlog=/x/b\nProlog=c", "Prolog=\"/x/a\"\nProlog=\"/x/b\"\nProlog=c\n", NULL,
	     NULL},
	    {"InteractiveStepOptions=\"--pty ${SHELL}\"", "${SHELL}", NULL, NULL},
	    {"Include %c.conf", "KillWait=5\n", NULL, NULL},
	    {"NodeName=g State=DRAINED", "State=DRAIN ", NULL, NULL},
	    {"NodeName=g CPUs=6 Sockets=2 CoresPerSocket=4", "CPUs=8", "multiply to 8", NULL},
	    {"NodeName=g RealMemory=10 MemSpecLimit=20", "!MemSpecLimit", "not below", NULL},
	    {"NodeName=DEFAULT Port=7000\nNodeName=g", "NodeName=g Port=7000", NULL, NULL},
	    {"NodeName=g Gres=other:1,lic:1", "Gres=lic:1\n", "other", NULL},
	    {"NodeName=g Gres=lic:a:no_consume:4G", "Gres=lic:a:no_consume:4294967296\n", NULL, NULL},
	    {"NodeName=g Gres=gpu:2", "Gres=gpu:2\n", "defines only 1", "Include more.conf"},
	    {"NodeName=g Gres=gpu:1", "!/dev/x", "such as h", "NodeName=h Name=gpu File=/dev/x\nName=fpga"},
	    {"DownNodes=n9,n1 State=DRAINED", "State=DRAIN ", "n9", NULL},
	    {"PartitionName=q Nodes=n1 State=DOWN State=UP", "!DOWN", "given twice", NULL},
	    {"PartitionName=q \\ # why\n Nodes=n1 \\ \n MaxNodes=3", "MaxNodes=3", NULL, NULL},
	    {"PartitionName=q Nodes=\" \"", "PartitionName=q", NULL, NULL},
	    {"PartitionName=q Nodes=\"n1 n2\"", "Nodes=n", NULL, NULL},
	    {"PartitionName=q Nodes=n1 MaxTime=5 DefaultTime=6", "!DefaultTime", "above MaxTime", NULL},
	    {"TopologyPlugin=topology/tree\nSwitchName=s Nodes=n[1-9]", "SwitchName=s", "such as n3", NULL},
	    {"KillWait=7\xc2\xa0WaitTime=8\r\nMinJobAge=9\r", "WaitTime=8\n", NULL, NULL},
	    {"NodeName=g Reason=caf\xe9", "caf\xc3\xa9", "Latin-1", NULL},
	    {"NodeName=g Features=\xe2\x80\x9cx\xe2\x80\x9d", "Feature=", "typographic quotation mark", NULL},
	};

	for (size_t i = 0; i < ROWS(rows); i++) {
		MU_CLEANUP(run_done) struct run r = {.gres = rows[i].gres};
		MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
		MU_CLEANUP(mu_buf_free) struct mu_buf gres = {0};
		MU_CLEANUP(mu_buf_free) struct mu_buf cgroup = {0};
		struct mu_err err = {0};
		const Mu__Config *config = check(&r, rows[i].lines);
		bool absent = *rows[i].written == '!';

		cr_expect(config, "%s: %s", rows[i].lines, found(&r, MU_CONF_ERROR));
		if (!config)
			continue;
		cr_expect_eq(mu_conf_write(config, &text, &gres, &cgroup, &err), 0, "%s: %s", rows[i].lines,
			     err.text);
		mu_buf_str(&text, (const char *)gres.data);
		cr_expect_eq(!strstr((const char *)text.data, rows[i].written + absent), absent,
			     "%s gives %s", rows[i].lines, text.data);
		cr_expect(rows[i].warning ? strstr(found(&r, MU_CONF_WARNING), rows[i].warning) != NULL
					  : !*found(&r, MU_CONF_WARNING),
			  "%s warns: %s", rows[i].lines, found(&r, MU_CONF_WARNING));
	}
}

Test(conf_check, classified)
{
	static const struct {
		const char *lines;
		enum mu_conf_finding kind;
		const char *text;
	} rows[] = {
	    {"", MU_CONF_DIFFERENCE, "ConstrainRAMSpace: on by default"},
	    {"MCSPlugin=mcs/group", MU_CONF_UNSUPPORTED, "line 5: MCSPlugin=mcs/group"},
	    {"MCSParameters=enforced,select,privatedata", MU_CONF_UNSUPPORTED, "ExclusiveUser=YES"},
	    {"JobSubmitPlugins=lua,pbs", MU_CONF_UNSUPPORTED, "JobSubmitPlugins=pbs"},
	    {"CliFilterPlugins=lua,site", MU_CONF_UNSUPPORTED, "CliFilterPlugins=site"},
	    {"CliFilterPlugins=user_defaults,cli_filter/lua,syslog", MU_CONF_DIFFERENCE,
	     "CliFilterPlugins=syslog"},
	    {"PriorityFlags=NO_FAIR_TREE PriorityWeightFairshare=1", MU_CONF_UNSUPPORTED, "=NO_FAIR_TREE"},
	    {"PriorityFlags=NO_FAIR_TREE PriorityWeightAge=1", MU_CONF_IGNORED, "=NO_FAIR_TREE"},
	    {"FairShareDampeningFactor=5 PriorityWeightFairshare=1", MU_CONF_IGNORED,
	     "FairShareDampeningFactor"},
	    {"SchedulerTimeSlice=60", MU_CONF_IGNORED, "SchedulerTimeSlice"},
	    {"BurstBufferType=burst_buffer/lua", MU_CONF_UNSUPPORTED, "without their data"},
	    {"SchedulerParameters=extra_constraints", MU_CONF_UNSUPPORTED, "--constraint"},
	    {"SchedulerParameters=bf_interval=-1", MU_CONF_UNSUPPORTED, "sched/builtin"},
	    {"SchedulerParameters=bf_interval=60", MU_CONF_IGNORED, "bf_interval"},
	    {"SchedulerParameters=max_script_size=9000000", MU_CONF_WARNING, "4194304"},
	    {"NodeName=n3 RestrictedCoresPerGPU=2", MU_CONF_UNSUPPORTED, "RestrictedCoresPerGPU=2"},
	    {"NodeName=n3 RestrictedCoresPerGPU=0", MU_CONF_IGNORED, "RestrictedCoresPerGPU"},
	    {"PartitionName=p SelectTypeParameters=CR_Socket", MU_CONF_UNSUPPORTED, "=CR_Socket"},
	    {"PartitionName=p SelectTypeParameters=CR_Core_Memory", MU_CONF_IGNORED, "SelectTypeParameters"},
	    {"SelectTypeParameters=CR_CPU\nPartitionName=p SelectTypeParameters=CR_Core", MU_CONF_IGNORED,
	     "SelectTypeParameters"},
	    {"CpuFreqDef=Performance", MU_CONF_DIFFERENCE, "own governor"},
	    {"CpuFreqDef=PowerSave", MU_CONF_UNSUPPORTED, "=PowerSave"},
	    {"GpuFreqDef=high,memory=high", MU_CONF_IGNORED, "GpuFreqDef"},
	    {"GpuFreqDef=high,memory=low", MU_CONF_UNSUPPORTED, "memory=low"},
	    {"PrEpPlugins=prep/script,prep/site", MU_CONF_UNSUPPORTED, "PrEpPlugins=prep/site"},
	    {"PrEpPlugins=prep/script", MU_CONF_IGNORED, "PrEpPlugins=prep/script"},
	    {"PrivateData=jobs,usgae", MU_CONF_UNSUPPORTED, "PrivateData=usgae"},
	    {"AuthAltParameters=jwks=/k,jwks_audiance=a", MU_CONF_UNSUPPORTED, "=jwks_audiance"},
	    {"AccountingStorageEnforce=limits,nojobs", MU_CONF_UNSUPPORTED, "=nojobs"},
	    {"SlurmctldParameters=disable_triggers", MU_CONF_UNSUPPORTED, "=disable_triggers"},
	    {"SlurmdParameters=compat_confinement", MU_CONF_WARNING, "compat_confinement"},
	    {"SlurmdParameters=compat_confinement TaskPlugin=task/cgroup", MU_CONF_ERROR,
	     "ConstrainRAMSpace=yes"},
	    {"SlurmdUser=slurm", MU_CONF_UNSUPPORTED, "SlurmdUser=slurm"},
	    {"SwitchType=switch/hpe_slingshot", MU_CONF_UNSUPPORTED, "=switch/hpe_slingshot"},
	    {"SwitchType=switch/cray_aries", MU_CONF_UNSUPPORTED, "=switch/cray_aries"},
	    {"JobContainerType=job_container/cncu", MU_CONF_UNSUPPORTED, "use job_container/tmpfs"},
	    {"CommunicationParameters=disable_http", MU_CONF_IGNORED, "=disable_http"},
	    {"CommunicationParameters=disable_http MetricsType=metrics/openmetrics", MU_CONF_UNSUPPORTED,
	     "=disable_http"},
	    {"JobCompType=jobcomp/kafka", MU_CONF_DIFFERENCE, "JobCompType=jobcomp/kafka"},
	    {"JobCompType=jobcomp/filetxt JobCompLoc=jobs.log", MU_CONF_DIFFERENCE, "absolute path"},
	    {"JobCompType=jobcomp/script JobCompLoc=/bin/true", MU_CONF_DIFFERENCE, "exits with 75"},
	    {"SchedulerParameters=bf_continue,allow_zero_lic", MU_CONF_DIFFERENCE, "=allow_zero_lic"},
	    {"SchedulerParameters=bf_continue,allow_zero_lic", MU_CONF_IGNORED, "=bf_continue"},
	    {"PrologFlags=Contain,RunInJob", MU_CONF_IGNORED, "PrologFlags=RunInJob"},
	    {"PrologFlags=Contain,RunInJob Epilog=/e", MU_CONF_UNSUPPORTED, "PrologFlags=RunInJob"},
	    {"PreemptMode=GANG\nPartitionName=p OverSubscribe=FORCE:1", MU_CONF_IGNORED, "PreemptMode=GANG"},
	    {"PreemptMode=GANG\nPartitionName=p OverSubscribe=FORCE", MU_CONF_UNSUPPORTED, "no time slicing"},
	    {"SchedulerParameters=bf_contineu", MU_CONF_WARNING, "check its spelling"},
	    {"CompleteWait=32", MU_CONF_DIFFERENCE, "completing jobs"},
	    {"ProctrackType=proctrack/linuxproc", MU_CONF_DIFFERENCE, "daemons that a job leaves"},
	    {"AccountingStoreFlags=job_comment,no_stdio", MU_CONF_UNSUPPORTED,
	     "AccountingStoreFlags=no_stdio"},
	    {"SelectTypeParameters=CR_CPU\nNodeName=n3 CPUs=2 ThreadsPerCore=2", MU_CONF_DIFFERENCE,
	     "share a core"},
	    {"AccountingStoreFlags=(null)", MU_CONF_DIFFERENCE, "without job_script"},
	    {"AccountingStoreFlags=job_script", MU_CONF_DIFFERENCE, "without job_comment"},
	    {"AccountingStoreFlags=job_script MusterKeepEnvironments=30days", MU_CONF_DIFFERENCE,
	     "MusterKeepEnvironments sets"},
	    {"AccountingStoreFlags=job_script PurgeJobEnvAfter=30days", MU_CONF_DIFFERENCE,
	     "MusterKeepEnvironments sets"},
	    {"AccountingStoreFlags=job_env", MU_CONF_DIFFERENCE, "MusterKeepScripts"},
	    {"TLSType=tls/s2n", MU_CONF_WARNING, "always uses TLS"},
	    {"TCPTimeout=50", MU_CONF_IGNORED, "TCPTimeout"},
	    {"FastSchedule=1\nCacheGroups=0", MU_CONF_WARNING, "CacheGroups"},
	    {"AuthType=auth/none", MU_CONF_ERROR, "run munged"},
	    {"AuthType=auth/slurm", MU_CONF_WARNING, "run munged"},
	    {"NamespaceType=namespace/linux", MU_CONF_UNSUPPORTED, "share /tmp"},
	    {"HealthCheckTimeout=soon", MU_CONF_WARNING, "HealthCheckTimeout"},
	    {"MetricsType=metrics/statsd", MU_CONF_WARNING, "metrics/openmetrics"},
	    {"SlurmdHttpAuthParameters=jwks=/k", MU_CONF_WARNING, "without effect"},
	    {"PowerAction=off Location=slurmd Program=/sbin/halt", MU_CONF_UNSUPPORTED, "RebootProgram"},
	    {"TopologyPlugin=topology/ring", MU_CONF_DIFFERENCE, "no effect"},
	    {"SuspendProgram=/s ResumeProgram=/r\nNodeName=n3 SuspendTime=600", MU_CONF_UNSUPPORTED,
	     "SuspendTime=600"},
	    {"SrunPortRange=9000-80", MU_CONF_DIFFERENCE, "FIRST-LAST"},
	    {"PartitionName=p Exclusive=rack", MU_CONF_ERROR, "NO, NODE, USER or TOPO"},
	    {"KillWait\xe2\x80\x93=3", MU_CONF_ERROR, "en dash"},
	};

	for (size_t i = 0; i < ROWS(rows); i++) {
		MU_CLEANUP(run_done) struct run r = {0};

		cr_expect_eq(!check(&r, rows[i].lines), rows[i].kind == MU_CONF_ERROR, "%s", rows[i].lines);
		cr_expect_eq(r.found[MU_CONF_UNSUPPORTED].len != 0, rows[i].kind == MU_CONF_UNSUPPORTED, "%s",
			     rows[i].lines);
		cr_expect(strstr(found(&r, rows[i].kind), rows[i].text), "%s gives %s", rows[i].lines,
			  found(&r, rows[i].kind));
	}
}

/* A node with a faulty line stays defined, so the partition that names it gives no further error. */
Test(conf_check, all_errors_at_once)
{
	MU_CLEANUP(run_done) struct run r = {.gres = "Name=gpu Fille=/dev/x"};
	static const char *const wanted[] = {
	    "line 5: unknown key KilWait", "line 5: WaitTime", "line 6: CPUs",
	    "line 7: invalid parameter",   "line 8: MaxTime",  "gres.conf line 1"};
	size_t lines = 0;

	cr_assert_null(check(&r, "KilWait=3 WaitTime=x\nNodeName=g CPUs=x\nNodeName=h stray\nPartitionName=p "
				 "Nodes=g,h MaxTime=x"));
	for (const char *p = found(&r, MU_CONF_ERROR); (p = strchr(p, '\n')); p++)
		lines++;
	cr_expect_eq(lines, ROWS(wanted), "%s", found(&r, MU_CONF_ERROR));
	for (size_t i = 0; i < ROWS(wanted); i++)
		cr_expect(strstr(found(&r, MU_CONF_ERROR), wanted[i]), "%s", found(&r, MU_CONF_ERROR));
}

Test(conf_check, default_priority_type)
{
	MU_CLEANUP(run_done) struct run r = {0};

	cr_expect_str_eq(check(&r, "PriorityWeightPartition=1000")->priority_type, "priority/multifactor");
}

Test(conf_check, getters)
{
	struct run r = {0};
	const Mu__Config *c = check(
	    &r,
	    "killwait=7 OverTimeLimit=UNLIMITED PriorityMaxAge=1-2:03:04 UsePAM=on PrivateData=job "
	    "SchedulerParameters=bf_window=x,BF_RESOLUTION=5 AuthAltParameters=\"jwks_issuer=a=b, jwks=/k\"");

	cr_assert(c, "%s", found(&r, MU_CONF_ERROR));
	cr_expect_eq(mu_conf_KillWait(c), 7);
	cr_expect_eq(mu_conf_KillWait(NULL), 30);
	cr_expect_eq(mu_conf_OverTimeLimit(c), -1);
	cr_expect_eq(mu_conf_PriorityMaxAge(c), 86400 + 7200 + 180 + 4);
	cr_expect(mu_conf_UsePAM(c) && mu_conf_ConstrainSwapSpace(c) && !mu_conf_TrackWCKey(c));
	cr_expect(mu_conf_PrivateData_jobs(c) && !mu_conf_PrivateData_users(c));
	cr_expect_eq(mu_conf_SchedulerParameters_bf_window(c), 1440);
	cr_expect_eq(mu_conf_SchedulerParameters_bf_resolution(c), 5);
	cr_expect_str_eq(mu_conf_Prolog(c), "");
	cr_expect_str_eq(mu_conf_word_text(c, MU_WORD_AuthAltParameters_jwks, &r.arena), "/k");
	cr_expect_str_eq(mu_conf_word_text(c, MU_WORD_AuthAltParameters_jwks_issuer, &r.arena), "a=b");
	run_done(&r);
}

Test(conf_check, every_ignored_key_is_classified)
{
	static const char classified[] =
#define MU_IGNORED_REFUSED(keys, options, remedy) keys ","
#define MU_IGNORED_REFUSED_IF(keys, ...) keys ","
#define MU_IGNORED_CHANGES(keys, options, effect) keys ","
#define MU_IGNORED_TUNES(keys, options) keys ","
#include "proto/config/ignored.def"
	    ;

	for (size_t i = 0; i < MU_CONF_KEYS; i++)
		if (mu_conf_keys[i].use == CONF_KEPT)
			cr_expect(mu_list_has(classified, mu_conf_keys[i].name),
				  "%s needs a row in ignored.def", mu_conf_keys[i].name);
}

/* However an option is written, it either acts or the checker names it. */
Test(conf_check, agrees_with_the_getters)
{
	static const char *const endings[] = {"", "=1", "=yes", "x"};

	for (size_t i = 0; i < MU_CONF_WORDS * ROWS(endings); i++) {
		enum mu_conf_word word = i / ROWS(endings);
		const struct mu_conf_word_row *row = &mu_conf_words[word];
		const char *ending = endings[i % ROWS(endings)];
		struct run r = {0};
		const char *line =
		    mu_arena_printf(&r.arena, "%s=%s%s", mu_conf_keys[row->key].name, row->name, ending);
		const Mu__Config *c = check(&r, line);
		bool ignored = strstr(found(&r, MU_CONF_IGNORED), row->name);
		bool differs = strstr(found(&r, MU_CONF_DIFFERENCE), row->name) ||
			       strstr(found(&r, MU_CONF_UNSUPPORTED), row->name);

		if (c && mu_conf_word_given(c, word))
			cr_expect(!ignored, "%s acts, but is reported as ignored", line);
		else if (c)
			cr_expect(ignored || differs || strstr(found(&r, MU_CONF_WARNING), row->name),
				  "%s is silently ignored", line);
		if (row->kind != CONF_TEXT && !strcmp(ending, mu_conf_word_takes_number(row) ? "=1" : ""))
			cr_expect(c && mu_conf_word_given(c, word), "%s does not act", line);
		run_done(&r);
	}
}
