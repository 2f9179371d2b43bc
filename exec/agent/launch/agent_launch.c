/* exec/agent/launch/agent_launch.c: what a job or a step may use becomes limits, a script in the spool, an order, and a
 * shepherd. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "exec/agent/runtime/agent.h"
#include "exec/agent/launch/agent_bind.h"
#include "exec/agent/launch/agent_container.h"
#include "exec/agent/launch/agent_launch.h"
#include "exec/agent/launch/agent_private.h"
#include "exec/agent/launch/agent_spare.h"
#include "exec/agent/launch/agent_x11.h"
#include "exec/agent/launch/foreign_env.h"
#include "exec/agent/launch/job_cgroup.h"
#include "exec/agent/launch/memory_limit.h"
#include "exec/agent/launch/plugin_host.h"
#include "exec/agent/launch/run_energy.h"
#include "exec/hardware/gpu_meter.h"
#include "exec/agent/launch/progress_file.h"
#include "exec/agent/launch/spool_pool.h"
#include "exec/agent/runtime/agent_clock.h"
#include "exec/agent/runtime/herd.h"
#include "exec/agent/runtime/run_failure.h"
#include "exec/common/shepherd.h"
#include "exec/common/spool.h"
#include "exec/hardware/gpu_numa.h"
#include "exec/hardware/nvidia_files.h"
#include "log/os/clock.h"
#include "log/os/diag.h"
#include "log/os/fds.h"
#include "proto/base/bits.h"
#include "proto/config/energy.h"
#include "proto/config/conf.h"
#include "proto/config/conf_cgroup.h"
#include "proto/config/imex.h"
#include "proto/config/prolog_flags.h"
#include "proto/layout/layout.h"
#include "proto/schema/pb.h"
#include "proto/value/export_list.h"
#include "proto/value/pattern.h"
#include "proto/value/step_state.h"
#include "proto/value/units.h"

static int open_dir(const struct agent_attempt *t, struct mu_err *err)
{
	int fd = open(t->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		mu_fail(err, MU_EIO, "spool directory %s: %s", t->dir, strerror(errno));
	return fd;
}

/* ---- limits ---- */

bool agent_confines_devices(const struct agent *a, const struct agent_attempt *t)
{
	if (t->record && t->record->has_confines_devices)
		return t->record->confines_devices;
	return a->confines_devices;
}

/* A later agent may have other settings, or be of the previous release, which has another default. */
static void record_device_confinement(const struct agent *a, struct agent_attempt *t)
{
	t->record->confines_devices = agent_confines_devices(a, t);
	t->record->has_confines_devices = true;
}

static void limit_memory(const struct agent *a, uint64_t allocated_mib, struct exe_cgroup_limits *ret)
{
	struct mu_memory_limits m;
	uint64_t node_mib = a->conf->real_memory_mib ? a->conf->real_memory_mib : a->inventory.real_memory_mib;
	mu_cgroup_conf_limits(a->config, node_mib, allocated_mib, &m);
	ret->memory_bytes = m.ram_bytes;
	ret->memory_soft_bytes = m.soft_bytes;
	ret->swap_bytes = m.swap_bytes;
	ret->swap_unlimited = m.swap_unlimited;
	ret->has_swappiness = m.has_swappiness;
	ret->swappiness = m.swappiness;
}

int agent_limits(struct agent *a, const struct agent_attempt *t, uint64_t memory_mib, const char *cpu_list,
		 Mu__GresGot *const *gres, size_t gres_count, struct mu_arena *arena,
		 struct exe_cgroup_limits *ret, struct mu_err *err)
{
	memset(ret, 0, sizeof *ret);
	if (mu_cgroup_conf_is_on(a->config, MU_KEY_ConstrainCores) && cpu_list && cpu_list[0]) {
		MU_CLEANUP(mu_buf_free) struct mu_buf cpus = {0};
		int code = exe_inventory_cpus(&a->inventory, cpu_list, &cpus, err);
		if (code)
			return code;
		ret->cpus = mu_arena_strdup(arena, (char *)cpus.data);
	}
	limit_memory(a, memory_mib, ret);
	if (agent_confines_devices(a, t))
		ret->denied_count = exe_inventory_denied(&a->inventory, gres, gres_count, arena, &ret->denied);
	return 0;
}

void agent_fence_node(struct agent *a)
{
	struct mu_err err = {0};
	char path[EXE_CGROUP_PATH];
	snprintf(path, sizeof path, "muster_%s/%s", a->cluster, a->node);
	if (exe_cgroup_clear_allow_list(&a->host, path, &err))
		diag_error("%s", err.text);
}

void agent_group_adopt(struct agent *a, struct agent_attempt *t)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf cpus = {0};
	struct mu_err err = {0};
	const char *list = t->order->here ? t->order->here->cpu_list : NULL;
	record_device_confinement(a, t);
	/* Release 0.1.0 took each CPU for a thread. A step's CPUs must be among those of its job's cgroup. */
	if (!mu_cgroup_conf_is_on(a->config, MU_KEY_ConstrainCores) || !a->inventory.host_threads || !list || !list[0])
		return;
	if (exe_inventory_cpus(&a->inventory, list, &cpus, &err) ||
	    exe_cgroup_add_cpus(&a->host, t->cgroup, (char *)cpus.data, &err))
		diag_error("job %u: %s", t->order->job, err.text);
}

static void set_up_imex(const struct agent *a, const struct agent_attempt *t, struct exe_cgroup_limits *limits)
{
	const Mu__AttemptOrder *order = t->order;
	uint32_t major = order->has_imex_channel ? exe_imex_major() : 0;
	if (!major)
		return;
	if (agent_confines_devices(a, t)) {
		limits->channels.major = major;
		limits->channels.count = mu_imex_channel_count(a->live);
		limits->channels.own = order->imex_channel ? order->imex_channel : INT32_MAX;
	}
	if (order->imex_channel) /* A job of release 0.6.0 or earlier may have left its file. */
		exe_imex_remove(order->imex_channel);
}

static void put_imex_channel(const Mu__AttemptOrder *job, Mu__StepOrder *o, struct mu_arena *arena)
{
	Mu__DeviceRule device = MU__DEVICE_RULE__INIT;
	if (!job->has_imex_channel)
		return;
	device.has_major = device.has_minor = true;
	device.major = exe_imex_major();
	device.minor = job->imex_channel;
	if (!device.major)
		return;
	o->imex_dir = exe_imex_dir(arena);
	if (job->imex_channel)
		o->imex_channel = mu_arena_dup(arena, &device, sizeof device);
}

int agent_group_make(struct agent *a, struct agent_attempt *t, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct exe_cgroup_limits limits;
	const Mu__AllocNode *here = t->order->here;
	if (!here)
		return mu_fail(err, MU_EINVAL, "the launch request has no resource allocation for this node");
	record_device_confinement(a, t);
	int code = agent_limits(a, t, here->mem_mib, here->cpu_list, here->gres, here->n_gres, &arena,
				&limits, err);
	limits.pids_max = a->pids_max;
	if (agent_confines_devices(a, t) && a->host.mount[EXE_CPUSET][0])
		limits.mems = exe_gpu_numa_mems(&a->inventory, here->gres, here->n_gres, &arena);
	if (code)
		return code;
	set_up_imex(a, t, &limits);
	return job_cgroup_make(a, t, &limits, err);
}

int64_t agent_step_age_usec(const Mu__StepOrder *o)
{
	int64_t age_usec = o->has_start_boot_usec ? exe_boot_usec() - o->start_boot_usec : exe_wall_usec() - o->start_usec;
	return age_usec > 0 ? age_usec : 0;
}

void agent_end_with_job(const struct agent_attempt *t, const Mu__StepOrder *step, Mu__StepEnd *end)
{
	const Mu__AttemptRecord *record = t->record;
	bool is_script = step->step == MU_STEP_BATCH;
	bool has_failed = end->exit_code || end->exit_signal;
	bool may_be_effect = end->cause == END_CANCEL || (end->cause == END_NONE && (has_failed || is_script));

	if (!may_be_effect || !exe_cause_is_everywhere(record->end_cause))
		return;
	if (end->cause == END_NONE)
		end->has_interrupted = end->interrupted = true;
	end->cause = record->end_cause;
	end->by_uid = record->end_by_uid;
}

void agent_env_words(const struct agent *a, const struct agent_attempt *t, struct exe_env_words *ret)
{
	*ret = (struct exe_env_words){
	    .inventory = (struct exe_inventory *)&a->inventory,
	    .open_devices = !agent_confines_devices(a, t),
	    .cluster = a->cluster,
	    .node = a->node,
	    .conf_path = a->conf_path,
	    .oom_kill_step = mu_conf_TaskPluginParam_OOMKillStep(a->live),
	    .vsize_percent = (uint32_t)mu_conf_VSizeFactor(a->live),
	    .nvidia_variable = mu_conf_SlurmctldParameters_export_nvidia_visible_devices(a->live),
	    .pack = mu_layout_packs(mu_conf_SelectTypeParameters(a->live)),
	    .only_memory = mu_list_has(mu_conf_SelectTypeParameters(a->live), "CR_Memory"),
	    .mpi_params = mu_conf_stored(a->live, MU_KEY_MpiParams),
	    .propagate = mu_conf_stored(a->live, MU_KEY_PropagateResourceLimits),
	    .propagate_except = mu_conf_stored(a->live, MU_KEY_PropagateResourceLimitsExcept)};
}

/* ---- orders ---- */

void agent_order_limits(Mu__StepOrder *o, const struct exe_cgroup_limits *limits, struct mu_arena *arena)
{
	o->has_memory_bytes = 1;
	o->memory_bytes = limits->memory_bytes;
	o->has_memory_soft_bytes = o->has_swap_bytes = o->has_swap_unlimited = 1;
	o->memory_soft_bytes = limits->memory_soft_bytes;
	o->swap_bytes = limits->swap_bytes;
	o->swap_unlimited = limits->swap_unlimited;
	o->has_swappiness = limits->has_swappiness;
	o->swappiness = limits->swappiness;
	o->cpus = (char *)limits->cpus;
	o->denied_device = agent_device_rules(limits->denied, limits->denied_count, arena);
	o->n_denied_device = limits->denied_count;
}

Mu__DeviceRule **agent_device_rules(const struct exe_device *device, size_t count, struct mu_arena *arena)
{
	Mu__DeviceRule **rule = mu_arena_alloc(arena, (count + 1) * sizeof *rule);
	for (size_t i = 0; i < count; i++) {
		Mu__DeviceRule *r = rule[i] = mu_arena_alloc(arena, sizeof *r);
		mu__device_rule__init(r);
		r->has_block = r->has_major = r->has_minor = 1;
		r->block = device[i].kind == 'b';
		r->major = device[i].major;
		r->minor = device[i].minor;
	}
	return rule;
}

void agent_order_sampling(Mu__StepOrder *o, const char *list)
{
	const char *task = list ? strcasestr(list, "task=") : NULL, *number = task ? task + 5 : list;
	if (!number || *number < '0' || *number > '9')
		return;
	o->has_sample_sec = 1;
	o->sample_sec = (uint32_t)strtoul(number, NULL, 10);
}

static uint32_t site_sample_sec(const struct agent *a)
{
	Mu__StepOrder site = MU__STEP_ORDER__INIT;

	agent_order_sampling(&site, mu_conf_stored(a->live, MU_KEY_JobAcctGatherFrequency));
	return site.sample_sec;
}

static void order_nice(const struct agent *a, Mu__StepOrder *o)
{
	static const char name[] = "SLURM_PRIO_PROCESS=";
	long how = mu_conf_PropagatePrioProcess(a->live);
	if (how == 0)
		return;
	o->has_nice = 1;
	o->nice = getpriority(PRIO_PROCESS, 0) + (how == 2);
	for (size_t i = 0; i < o->n_env; i++)
		if (o->env[i].len >= sizeof name && memcmp(o->env[i].data, name, sizeof name - 1) == 0) {
			long asked = strtol((char *)o->env[i].data + sizeof name - 1, NULL, 10);
			o->nice = asked > o->nice && asked <= PRIO_MAX ? (int32_t)asked : o->nice;
		}
}

static Mu__MemoryMeasure memory_measure(const struct agent *a, const struct agent_attempt *t)
{
	bool has_memory_cgroup = !exe_group_is_marked(t->cgroup) && a->host.mount[EXE_MEMORY][0];

	if (strcmp(mu_conf_JobAcctGatherType(a->live), "jobacct_gather/cgroup") == 0)
		return has_memory_cgroup ? MU__MEMORY_MEASURE__MEMORY_CGROUP : MU__MEMORY_MEASURE__MEMORY_PSS;
	if (mu_conf_JobAcctGatherParams_UsePss(a->live))
		return MU__MEMORY_MEASURE__MEMORY_PSS;
	if (mu_conf_JobAcctGatherParams_NoShared(a->live) || mu_conf_JobAcctGatherParams_NoShare(a->live))
		return MU__MEMORY_MEASURE__MEMORY_UNSHARED;
	return MU__MEMORY_MEASURE__MEMORY_RSS;
}

/* As in Slurm, the key concerns only proctrack/cgroup. The other types signal every process. */
static bool spares_children(const struct agent *a)
{
	return !mu_conf_SignalChildrenProcesses(a->config) &&
	       strcmp(mu_conf_text(a->live, MU_KEY_ProctrackType), "proctrack/cgroup") == 0;
}

/* What every step of the attempt shares. */
Mu__StepOrder *agent_order_new(const struct agent *a, const struct agent_attempt *t, uint32_t step,
			       struct mu_arena *arena)
{
	Mu__StepOrder *o = mu_arena_alloc(arena, sizeof *o);
	const Mu__AttemptOrder *job = t->order;
	char word[16];
	mu__step_order__init(o);
	exe_step_word(step, word);
	o->has_job = o->has_attempt = o->has_step = o->has_uid = o->has_gid = o->has_node_index = 1;
	o->has_kill_wait_sec = o->has_time_limit_sec = o->has_start_usec = 1;
	o->job = job->job;
	o->attempt = job->attempt;
	o->has_restart_count = o->has_sluid_run = 1;
	o->restart_count = job->restarts + job->spec->slurm_restarts;
	o->sluid_run = job->run_base + job->restarts;
	o->step = step;
	o->node = (char *)a->node;
	o->host_name = a->host_name;
	o->node_index = job->node_index;
	o->cgroup = mu_arena_printf(arena, "%s/step_%s", t->cgroup, word);
	if (a->scope.daemon_path[0] && !job_scope_is_stopped(&a->scope))
		o->daemon_cgroup = mu_arena_strdup(arena, a->scope.daemon_path);
	o->has_oom_kill_step = 1;
	o->oom_kill_step = mu_conf_TaskPluginParam_OOMKillStep(a->live);
	if (job->spec->has_oom_kill_step && step != MU_STEP_EXTERN)
		o->oom_kill_step = job->spec->oom_kill_step;
	o->uid = job->uid;
	o->gid = job->gid;
	o->groups = job->groups;
	o->n_groups = job->n_groups;
	o->user = job->user;
	if (job->has_array_task) {
		o->has_has_array = o->has_array = o->has_array_job = o->has_array_task = 1;
		o->array_job = job->array_job;
		o->array_task = job->array_task;
	}
	o->job_name = job->spec ? job->spec->name : NULL;
	if (job->name_at_start) /* Commands show the files with that name. */
		o->job_name = job->name_at_start;
	o->kill_wait_sec = a->kill_wait_sec;
	o->has_spares_children = o->spares_children = spares_children(a);
	o->has_shutdown_outranks_exit = o->shutdown_outranks_exit = true; /* Step daemons of 0.7.0 read it. */
	o->has_suspended_before_usec = 1;
	o->suspended_before_usec = t->order->suspended_usec;
	o->start_usec = agent_clock_usec();
	o->has_start_boot_usec = 1;
	o->start_boot_usec = exe_boot_usec();
	o->has_pids_max = 1;
	o->pids_max = a->pids_max;
	o->has_memory_measure = 1;
	o->memory_measure = memory_measure(a, t);
	agent_order_sampling(o, mu_conf_stored(a->live, MU_KEY_JobAcctGatherFrequency));
	agent_order_sampling(o, job->spec ? job->spec->acctg_freq : NULL);
	agent_private_order(a, t, o, arena);
	put_imex_channel(job, o, arena);
	return o;
}

/* A file in the spool that belongs to the job's user. */
static int write_user_file(struct agent_attempt *t, const char *name, const struct mu_buf *text, mode_t mode,
			   struct mu_err *err)
{
	MU_CLEANUP(fds_close) int dir = open_dir(t, err);
	if (dir < 0)
		return MU_EIO;
	int code = exe_spool_write(dir, name, text->data, text->len, mode, false, err);
	if (code == 0 && getuid() == 0 &&
	    fchownat(dir, name, t->order->uid, t->order->gid, AT_SYMLINK_NOFOLLOW))
		code = mu_fail(err, MU_EIO, "%s in %s: %s", name, t->dir, strerror(errno));
	return code;
}

static ProtobufCBinaryData text_bytes(struct mu_arena *arena, const char *text)
{
	char *copy = mu_arena_strdup(arena, text);
	return (ProtobufCBinaryData){strlen(copy), (uint8_t *)copy};
}

static void add_program(ProtobufCBinaryData **list, size_t *count, ProtobufCBinaryData word,
			struct mu_arena *arena)
{
	if (word.len == 0)
		return;
	if (!*list)
		*list = mu_arena_alloc(arena, 2 * sizeof **list);
	(*list)[(*count)++] = word;
}

void agent_task_programs(const struct agent *a, Mu__StepOrder *o, ProtobufCBinaryData prolog,
			 ProtobufCBinaryData epilog, struct mu_arena *arena)
{
	add_program(&o->task_prolog, &o->n_task_prolog,
		    text_bytes(arena, mu_conf_TaskProlog(a->live)), arena);
	add_program(&o->task_prolog, &o->n_task_prolog, prolog, arena);
	o->has_user_prolog = o->user_prolog = prolog.len > 0;
	add_program(&o->task_epilog, &o->n_task_epilog, epilog, arena);
	o->has_user_epilog = o->user_epilog = epilog.len > 0;
	add_program(&o->task_epilog, &o->n_task_epilog,
		    text_bytes(arena, mu_conf_TaskEpilog(a->live)), arena);
}

static void batch_files(struct agent *a, Mu__StepOrder *o, const Mu__JobSpec *spec, struct mu_arena *arena)
{
	const char *name = mu_pattern_default(o->has_array);

	o->has_std_in = o->has_std_out = o->has_std_err = o->has_work_dir = o->has_open_append =
	    o->has_umask = 1;
	o->work_dir = spec->work_dir;
	o->std_in = spec->std_in.len ? spec->std_in : text_bytes(arena, "/dev/null");
	o->std_out = spec->std_out.len ? spec->std_out : text_bytes(arena, name);
	o->std_err = spec->std_err;
	o->open_append = spec->has_open_append ? spec->open_append : a->config->job_file_append;
	o->umask = spec->has_umask ? spec->umask : 022;
}

/* sbatch(1), --export: a job that leaves its submitter's environment behind gets that of a login. */
static bool implies_login(const char *export)
{
	if (!export || !*export)
		return false;
	return !mu_export_has(export, "ALL") && !mu_export_has(export, "NIL");
}

/* Slurm waits for two minutes, whatever GetEnvTimeout says. */
static uint32_t default_login_sec(const Mu__Config *config)
{
	const uint32_t least_sec = 120;
	uint32_t sec = (uint32_t)mu_conf_GetEnvTimeout(config);

	return MAX(sec, least_sec);
}

/* --get-user-env */
static void login_order(const struct agent *a, Mu__StepOrder *o, const Mu__AttemptOrder *job)
{
	const Mu__JobSpec *spec = job->spec;
	const char *text = implies_login(spec->export) ? "" : NULL;
	struct mu_login login;
	if (spec->get_user_env)
		text = spec->get_user_env;
	if (!text || mu_login_parse(text, &login, NULL))
		return;
	o->has_login_sec = o->has_login_plain = o->has_login_defaults = 1;
	o->login_sec = login.sec;
	if (*text < '0' || *text > '9')
		o->login_sec = default_login_sec(a->live);
	o->login_plain = login.plain;
}

static void order_end_reporter(struct agent *a, struct agent_attempt *t, Mu__StepOrder *o, struct mu_arena *arena)
{
	const char *words[] = {a->program, "--" EXE_END_REPORTER_OPTION, a->spool, t->name, a->node,
			       mu_conf_MusterKeyDir(a->config), a->controllers};

	o->end_reporter = mu_arena_dup(arena, words, sizeof words);
	o->n_end_reporter = sizeof words / sizeof *words;
}

int agent_launch_write_script(const struct agent *a, struct agent_attempt *t, struct mu_err *err)
{
	if (!t->script_is_written && !spool_pool_has_script(a, t)) {
		int code = write_user_file(t, "slurm_script", &t->script, 0500, err);
		if (code)
			return code;
		spool_pool_note_script(a, t);
	}
	t->script_is_written = true;
	return 0;
}

int agent_launch_batch(struct agent *a, struct agent_attempt *t, enum mu_failure *ret_failure, struct mu_err *err)
{
	struct mu_arena arena = {0};
	const Mu__AttemptOrder *job = t->order;
	const Mu__JobSpec *spec = job->spec;
	struct exe_env_words words;
	agent_env_words(a, t, &words);
	words.progress_file = progress_file_make(a, t, &arena);
	struct exe_cgroup_limits limits;
	MU_CLEANUP(mu_buf_free) struct mu_buf foreign_env = {0}, hosts = {0};
	struct mu_view env = {t->env.data, t->env.len};
	int code = agent_launch_write_script(a, t, err);
	if (code == 0 &&
	    foreign_env_build(job, env, words.pack, mu_arena_printf(&arena, "%s/hosts", t->dir), &foreign_env, &hosts)) {
		env = (struct mu_view){foreign_env.data, foreign_env.len};
		code = write_user_file(t, "hosts", &hosts, 0400, err);
	}
	*ret_failure = code ? MU_FAILURE_SPOOL : MU_FAILURE_CONFINEMENT;
	if (code == 0)
		code = agent_limits(a, t, job->here->mem_mib, job->here->cpu_list, job->here->gres,
				    job->here->n_gres, &arena, &limits, err);
	if (code) {
		mu_arena_free(&arena);
		return code;
	}
	Mu__StepOrder *o = agent_order_new(a, t, MU_STEP_BATCH, &arena);
	agent_order_limits(o, &limits, &arena);
	o->has_keeps_cgroups = o->keeps_cgroups = t->keeps_cgroups;
	o->has_in_burst = o->in_burst = t->reuses;
	o->gres = job->here->gres;
	o->n_gres = job->here->n_gres;
	if (job->restart_cause)
		o->notice = mu_arena_printf(&arena, "*** JOB %u RESTARTED ON %s, RUN %u; PREVIOUS RUN: %s ***", job->job,
					    job->node_list, job->restarts + 1, job->restart_cause);
	code = agent_container_order(a, t, o, spec->container, spec->image, spec->work_dir, &arena, err);
	*ret_failure = code ? MU_FAILURE_CONTAINER : MU_FAILURE_SYSTEM;
	o->task = mu_arena_alloc(&arena, sizeof *o->task);
	o->n_task = 1;
	if (code == 0)
		code = agent_bind_batch(a, t, o, &arena, err);
	if (code) {
		mu_arena_free(&arena);
		return code;
	}
	o->argv = mu_arena_alloc(&arena, (spec->n_argv + 1) * sizeof *o->argv);
	o->argv[0] = text_bytes(&arena, mu_arena_printf(&arena, "%s/slurm_script", t->dir));
	for (size_t i = 0; i < spec->n_argv; i++)
		o->argv[i + 1] = spec->argv[i];
	o->n_argv = spec->n_argv + 1;
	login_order(a, o, job);
	words.ret_defaults = &o->login_defaults;
	exe_env_build(job, &words, NULL, env, &arena, &o->env, &o->n_env);
	batch_files(a, o, spec, &arena);
	agent_task_programs(a, o, (ProtobufCBinaryData){0}, (ProtobufCBinaryData){0}, &arena);
	o->name = mu_arena_strdup(&arena, "batch");
	o->has_cpus_count = o->has_mem_mib = 1;
	o->cpus_count = job->here->charges_threads ? mu_usable_cpus(job->here, spec->threads_per_core) : job->here->cpus;
	o->mem_mib = job->here->mem_mib;
	order_end_reporter(a, t, o, &arena);
	spool_pool_before_launch(t);
	struct agent_step *step;
	return agent_launch_step(a, t, o, arena, -1, &step, err);
}

/* ---- steps ---- */

struct agent_step *agent_step_add(struct agent_attempt *t, Mu__StepOrder *order, struct mu_arena arena)
{
	struct agent_step *s = calloc(1, sizeof *s), **at = &t->step;
	if (!s)
		abort();
	s->arena = arena;
	s->order = order;
	mu__step_record__init(&s->record);
	s->logged = order->is_part ? STEP_ROW_ENDED : STEP_ROW_NONE; /* The row is that of its lead. */
	s->pid = -1;
	s->control = -1;
	while (*at)
		at = &(*at)->next;
	*at = s;
	t->steps_live++;
	t->steps_changed = true;
	if (order->cpu_list && !order->overlap) {
		s->cpus = mu_arena_alloc(&s->arena, sizeof *s->cpus);
		mu_bits_parse(s->cpus, order->cpu_list, EXE_CPUS_MAX);
	}
	return s;
}

void agent_step_set_ended(struct agent_attempt *t, struct agent_step *s)
{
	s->record.phase = STEP_PHASE(ENDED);
	t->steps_live--;
	t->steps_changed = true;
}

int agent_launch_step(struct agent *a, struct agent_attempt *t, Mu__StepOrder *order, struct mu_arena arena,
		      int stream_fd, struct agent_step **ret, struct mu_err *err)
{
	char word[16], name[40];
	/* A step daemon that may serve later jobs needs room in its command line for longer job IDs. */
	const char *room = t->reuses && order->step == MU_STEP_BATCH ? "//" : "";
	struct agent_daemon daemon = {.boot_usec = exe_boot_usec(), .name_max = strlen(room) + strlen(t->name)};
	int code = MU_EIO;
	MU_CLEANUP(fds_close) int dir = open_dir(t, err);
	order_nice(a, order);
	order->has_energy_base_mj = mu_conf_gathers_energy(a->live);
	order->energy_base_mj = gpu_meter_step_energy(t->record->gpu_meter, order);
	plugin_host_order(a, t, order, &arena);
	if (mu_conf_PrologFlags_X11(a->live))
		agent_x11_environment(t, order, &arena);
	if (mu_conf_UsePAM(a->live))
		order->pam_helper =
		    mu_arena_printf(&arena, "%.*s/muster-pam", (int)(strrchr(a->shepherd, '/') - a->shepherd), a->shepherd);
	exe_step_word(order->step, word);
	snprintf(name, sizeof name, "step_%s.order", word);
	if (dir >= 0)
		code = exe_spool_create_pb(dir, name, &order->base, err);
	if (code && !order->is_side_step)
		run_failure_set(t, MU_FAILURE_SPOOL);
	bool again = code == 0 && agent_spare_take(t, order->step, stream_fd >= 0 ? stream_fd : dir, &daemon);
	if (code == 0 && !again)
		code = exe_herd_start(a->shepherd, mu_arena_printf(&arena, "%s/%s%s", a->spool, room, t->name),
				      order->step, stream_fd, &daemon.pid, &daemon.control, err);
	if (code) {
		mu_arena_free(&arena);
		return code;
	}
	struct agent_step *s = agent_step_add(t, order, arena);
	if (!order->is_side_step) /* The job has survived an earlier failure. */
		run_failure_set(t, MU_FAILURE_NONE);
	s->pid = daemon.pid;
	s->control = daemon.control;
	s->daemon_boot_usec = daemon.boot_usec;
	s->daemon_name_max = daemon.name_max;
	s->daemon = stream_fd >= 0 || t->reuses ? DAEMON_STAYS : DAEMON_EXITS;
	if (s->daemon == DAEMON_STAYS && !again)
		agent_spare_wish(s);
	if (memory_limit_queue(a, t, s, site_sample_sec(a)))
		agent_step_flush(s);
	*ret = s;
	diag_debug("job %u step %s: muster-shepherd pid %d", order->job, word, s->pid);
	return 0;
}

void agent_step_flush(struct agent_step *s)
{
	while (s->control >= 0 && s->out.len) {
		ssize_t n = send(s->control, s->out.data, s->out.len, MSG_NOSIGNAL | MSG_DONTWAIT);
		if (n < 0)
			return;
		memmove(s->out.data, s->out.data + n, s->out.len - (size_t)n);
		s->out.len -= (size_t)n;
	}
}

/* A step daemon creates its socket before the first task. Without the order, the spool proves nothing. */
static bool never_started(int dir, const char *word)
{
	char order[40], control[40];
	snprintf(order, sizeof order, "step_%s.order", word);
	snprintf(control, sizeof control, "step_%s.sock", word);
	return faccessat(dir, order, F_OK, 0) == 0 && faccessat(dir, control, F_OK, 0) != 0 && errno == ENOENT;
}

/* A power cut may leave the file empty. Step daemons of release 0.3.0 and earlier do not name the run. */
static bool is_status_of(const Mu__StepEnd *end, const Mu__StepOrder *order)
{
	return end->has_exit_code && (!end->has_job || (end->job == order->job && end->attempt == order->attempt));
}

/* A step that was being ended when its daemon died keeps that cause, and is no loss to its job. One that only had output
 * left keeps its end time. */
static void restore_record(struct agent_step *s, int dir, const char *word, Mu__StepEnd *end)
{
	const char *name = mu_arena_printf(&s->arena, "step_%s.state", word);
	ProtobufCMessage *message = NULL;

	if (exe_spool_read_pb(dir, name, &mu__step_record__descriptor, &s->arena, &message, NULL))
		return;
	const Mu__StepRecord *record = (Mu__StepRecord *)message;

	if (record->has_empty_boot_usec) {
		end->span_usec = record->empty_boot_usec - s->order->start_boot_usec;
		end->end_usec = end->start_usec + end->span_usec;
	}
	if (s->order->step == MU_STEP_BATCH || !exe_cause_is_everywhere(record->cause))
		return;
	end->cause = record->cause;
	end->by_uid = record->by_uid;
	end->failure = MU_FAILURE_NONE;
}

void agent_step_read_end(struct agent *a, struct agent_attempt *t, struct agent_step *s)
{
	char word[16], name[40];
	ProtobufCMessage *m = NULL;
	struct mu_err err = {0};
	MU_CLEANUP(fds_close) int dir = open_dir(t, &err);
	exe_step_word(s->order->step, word);
	snprintf(name, sizeof name, "step_%s.end", word);
	int code =
	    dir < 0 ? MU_EIO : exe_spool_read_pb(dir, name, &mu__step_end__descriptor, &s->arena, &m, &err);
	if (code == 0 && !is_status_of((Mu__StepEnd *)m, s->order))
		code = MU_ECORRUPT;
	if (code && s->end) {
		diag_error("job %u step %s: its status cannot be saved in %s and is reported from memory; free some "
			   "space there", t->order->job, word, a->spool);
		s->daemon = DAEMON_EXITS;
		code = 0;
	} else {
		s->end = (Mu__StepEnd *)m;
	}
	if (code) {
		Mu__StepEnd *lost = mu_arena_alloc(&s->arena, sizeof *lost);
		mu__step_end__init(lost);
		lost->cause = s->record.phase == STEP_PHASE(KILLING) && t->record->end_cause ? t->record->end_cause : END_SHEPHERD_LOST;
		lost->by_uid = t->record->end_by_uid;
		lost->failure = MU_FAILURE_STEP_DAEMON_KILLED;
		lost->exit_signal = 9;
		lost->start_usec = s->order->start_usec;
		lost->has_end_usec = true;
		lost->end_usec = exe_wall_usec();
		lost->span_usec = t->facts.has_rebooted ? 0 : agent_step_age_usec(s->order);
		lost->detail = mu_arena_printf(&s->arena, "muster-shepherd for step %s was killed", word);
		if (s->order->step == MU_STEP_BATCH && s->pid >= 0 && s->record.phase != STEP_PHASE(KILLING) && !s->logged &&
		    never_started(dir, word)) {
			lost->cause = END_LAUNCH_FAILED;
			lost->failure = MU_FAILURE_SYSTEM;
			lost->exit_signal = 0;
			lost->detail = "muster-shepherd exited at start-up";
		}
		restore_record(s, dir, word, lost);
		s->end = lost;
		diag_error("job %u step %s: muster-shepherd exited without reporting a status", t->order->job,
			   word);
		/* What it left behind is ours to end. After a reboot, the path in its order may be a stranger's. */
		const char *cgroup = mu_arena_printf(&s->arena, "%s/step_%s", t->cgroup, word);
		if (exe_cgroup_kill(&a->host, cgroup, 50, &err) || exe_cgroup_remove(&a->host, cgroup, &err))
			diag_error("job %u step %s: %s", t->order->job, word, err.text);
		agent_container_clear(a, t, s);
	}
	run_failure_step_ended(a, t, s);
	if (s->order->is_part)
		run_failure_part_ended(t, s->order->step, s->end);
	/* The status that a new agent finds in the spool may be older than the job's end. */
	if (code == 0 && a->has_recovered)
		agent_end_with_job(t, s->order, s->end);
	if (code == 0)
		agent_spare_keep(t, s);
	if (s->control >= 0)
		close(s->control);
	s->control = -1;
	diag_debug("job %u step %u ended: %d:%d", t->order->job, s->order->step, s->end->exit_code, s->end->exit_signal);
	agent_step_set_ended(t, s);
}

static uint32_t step_state(const Mu__StepEnd *e)
{
	/* As in Slurm, a step that outlives its script has completed if its tasks exit with 0. */
	if ((e->srun_lost || e->cause == END_JOB_OVER) && !e->exit_code && !e->exit_signal)
		return JOB_COMPLETED;
	return mu_step_end_state(e->cause, e->exit_code || e->exit_signal);
}

/* WALL_END_USEC, unless the measured SPAN_USEC (0: unknown) shows that the wall clock was stepped. */
static int64_t steady_end_usec(int64_t start_usec, int64_t span_usec, int64_t wall_end_usec)
{
	bool stepped = wall_end_usec < start_usec || llabs(wall_end_usec - start_usec - span_usec) > CLOCK_STEP_USEC;
	return span_usec && stepped ? start_usec + span_usec : wall_end_usec;
}

bool agent_extern_row(const struct agent *a, struct agent_attempt *t, bool over, Mu__StepRow *ret)
{
	const Mu__AttemptOrder *o = t->order;
	if (!o->batch_host || !mu_conf_has_extern_step(a->live))
		return false;
	mu__step_row__init(ret);
	ret->has_job = ret->has_attempt = ret->has_step = ret->has_state = ret->has_start_usec =
	    ret->has_tasks = ret->has_cpus = ret->has_node_count = 1;
	ret->job = o->job;
	ret->attempt = o->attempt;
	ret->step = MU_STEP_EXTERN;
	ret->name = "extern";
	ret->state = JOB_RUNNING;
	ret->start_usec = t->record->begin_usec;
	ret->tasks = ret->node_count = (uint32_t)o->n_alloc;
	ret->node_list = o->node_list;
	for (size_t i = 0; i < o->n_alloc; i++)
		ret->cpus += o->alloc[i]->cpus - o->alloc[i]->idle_cpus;
	if (!over)
		return true;
	ret->has_end_usec = ret->has_exit_code = ret->has_exit_signal = 1;
	ret->end_usec = steady_end_usec(ret->start_usec, t->facts.has_rebooted ? 0 : exe_boot_usec() - t->record->begin_mono_usec,
					exe_wall_usec());
	ret->usage = t->record->extern_usage;
	ret->state = JOB_COMPLETED;
	return true;
}

void agent_step_row(const struct agent *a, const struct agent_step *s, Mu__StepRow *ret)
{
	const Mu__StepOrder *o = s->order;
	mu__step_row__init(ret);
	ret->has_job = ret->has_attempt = ret->has_step = ret->has_state = ret->has_start_usec =
	    ret->has_tasks = 1;
	ret->has_cpus = ret->has_node_count = ret->has_mem_mib = 1;
	ret->job = o->job;
	ret->attempt = o->attempt;
	ret->step = o->step;
	ret->name = o->name;
	ret->state = JOB_RUNNING;
	ret->start_usec = o->start_usec;
	ret->tasks = (uint32_t)o->n_task;
	ret->cpus = o->cpus_count;
	ret->node_list = agent_step_is_lead(s) ? o->step_node_list : (char *)a->node;
	ret->node_count = agent_step_is_lead(s) ? o->step_nodes : 1;
	ret->mem_mib = o->mem_mib ? o->mem_mib : o->job_mem_mib;
	ret->has_spread = o->spread != MU_SPREAD_DEFAULT;
	ret->spread = o->spread;
	ret->gres = o->gres;
	ret->n_gres = o->n_gres;
	ret->submit_line = o->submit_line;
	ret->request = o->request;
	ret->has_is_side_step = ret->is_side_step = o->is_side_step;
	ret->has_first_port = ret->has_port_count = o->resv_ports > 0;
	ret->first_port = o->first_port;
	ret->port_count = o->resv_ports;
	ret->has_time_limit_sec = o->has_own_limit_sec;
	ret->time_limit_sec = o->own_limit_sec;
	ret->container = o->container ? o->container->bundle : NULL;
	ret->has_tasks_started = ret->tasks_started = s->record.phase == STEP_PHASE(RUNNING);
	if (!step_has_ended(&s->record))
		return;
	const Mu__StepEnd *e = s->end;
	ret->state = step_state(e);
	ret->has_end_usec = ret->has_exit_code = ret->has_exit_signal = 1;
	ret->end_usec = steady_end_usec(o->start_usec, e->span_usec, e->end_usec);
	ret->exit_code = e->exit_code;
	ret->exit_signal = e->exit_signal;
	ret->usage = e->usage;
	ret->detail = e->detail;
	ret->first_failure = e->first_failure;
	ret->has_node_shut_down = ret->node_shut_down = e->node_shut_down;
	/* Tasks often exit with an error when the signal has killed their peers. */
	ret->has_interrupted = ret->interrupted = e->interrupted || (exe_cause_is_everywhere(e->cause) && e->exit_signal);
	ret->has_srun_lost = ret->srun_lost = agent_step_is_lead(s) && e->srun_lost;
	if (e->cause == END_CANCEL) {
		ret->has_has_canceller = ret->has_cancelled_by = 1;
		ret->has_canceller = true;
		ret->cancelled_by = e->by_uid;
	}
}

void agent_tell_job(struct agent_attempt *t, const char *text)
{
	agent_send_line(t, text, false);
}

void agent_send_line(struct agent_attempt *t, const char *text, bool only_on_failure)
{
	bool batch = false;
	for (const struct agent_step *s = t->step; s; s = s->next)
		batch = batch || (s->order->step == MU_STEP_BATCH && !step_has_ended(&s->record));
	for (struct agent_step *s = t->step; s; s = s->next)
		/* A job can block its step daemon, which then takes no messages. */
		if (!step_has_ended(&s->record) && s->control >= 0 && s->out.len <= STREAM_MAX && (!batch || s->order->step == MU_STEP_BATCH)) {
			stream_put(&s->out, EXE_SHEPHERD_SAY, only_on_failure, text, strlen(text));
			agent_step_flush(s);
		}
}
