/* cli/step/srun.c: runs a program as a step: of the job that this process belongs to, of another one (--jobid), or
 * of an allocation of its own. Asks the step manager, which is the agent of the job's first node. A step on
 * that node alone goes on over the same connection; one on several nodes is started by asking each node's
 * agent for its part. cli/step/srun_io.c moves the bytes. */
#include "cli/format/job_request.h"
#include "cli/step/srun.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "cli/client/ask.h"
#include "cli/client/conf.h"
#include "cli/client/message.h"
#include "cli/format/column.h"
#include "cli/step/job_cluster.h"
#include "cli/format/step_files.h"
#include "cli/step/srun_binding.h"
#include "cli/step/srun_exclude.h"
#include "cli/step/srun_inherit.h"
#include "cli/step/srun_result.h"
#include "cli/step/srun_site.h"
#include "cli/submit/cluster_choice.h"
#include "cli/submit/environment.h"
#include "cli/submit/filter.h"
#include "cli/submit/nearest_request.h"
#include "cli/submit/option_check.h"
#include "cli/submit/option_values.h"
#include "cli/submit/refusal.h"
#include "cli/step/sbcast.h"
#include "cli/submit/host_file.h"
#include "cli/submit/spec.h"
#include "cli/submit/step_request.h"
#include "cli/submit/submitter.h"
#include "cli/submit/x11.h"
#include "cli/submit/srun_image.h"
#include "proto/base/map.h"
#include "proto/base/text_file.h"
#include "proto/layout/layout.h"
#include "proto/layout/request.h"
#include "proto/schema/bytes.h"
#include "proto/value/export_mask.h"
#include "proto/value/het.h"
#include "proto/value/hostlist.h"
#include "proto/value/multiprog.h"
#include "proto/schema/pb.h"
#include "proto/value/spec_hints.h"
#include "proto/value/states.h"

enum {
	ENVIRONMENT_MAX = 3 << 20,
	RETRY_FIRST_MSEC = 100,
	RETRY_LAST_MSEC = 2000,
	HOSTS_MAX = 65536
};

extern char **environ;

/* Such a step starts programs of its own, as a batch script does. */
static bool is_launcher(const struct cli_args *args)
{
	return cli_args_has(args, OPT_external_launcher) || cli_args_has(args, OPT_interactive_step);
}

/* Such a step has all that the job holds on its nodes. */
static bool has_whole_job(const struct cli_args *args)
{
	return is_launcher(args) || cli_args_has(args, OPT_whole);
}

static int add_gres_option(struct cli_args *args, const char *gres, struct mu_arena *arena, struct mu_err *err)
{
	char *word = mu_arena_printf(arena, "--gres=%s", gres);
	struct cli_args option = {0};
	int rc = cli_args_words(&option, MU_SRUN, CLI_LINE, &word, 1, false, arena, err);

	if (!rc)
		cli_args_append(args, &option, CLI_LINE, NULL, 0, arena);
	return rc;
}

/* No job sets SLURM_STEP_GRES or SLURM_GRES, so they are the user's default for the --gres of a step. */
static int default_step_gres(struct cli_args *args, struct mu_arena *arena, struct mu_err *err)
{
	const char *gres = getenv("SLURM_STEP_GRES");

	if (!gres || !*gres)
		gres = cli_args_value(args, OPT_gres);
	if (!gres || !*gres || srun_asks_for_devices(args) || is_launcher(args))
		return 0;
	return add_gres_option(args, gres, arena, err);
}

/* SLURM_STEP_GRES also applies to the step of srun's own job, and replaces the devices in its SPEC. */
static int own_step_gres(struct cli_args *args, struct mu_arena *arena, Mu__JobSpec *spec, struct mu_err *err)
{
	const char *gres = getenv("SLURM_STEP_GRES");

	if (!gres || !*gres || cli_args_has(args, OPT_gres))
		return 0;
	spec->n_gres_task = 0;
	if (mu_gres_parse(gres, arena, &spec->gres, &spec->n_gres, err))
		return mu_wrap(err, "SLURM_STEP_GRES");
	return add_gres_option(args, gres, arena, err);
}

/* SLURM_NTASKS is for all nodes of a job, and for as many tasks on each as that job said. */
static bool recounts_tasks(const struct cli_args *args)
{
	return cli_args_on_line(args, OPT_ntasks_per_node) || cli_args_on_line(args, OPT_ntasks_per_gpu) ||
	       (cli_args_on_line(args, OPT_nodes) && cli_args_has(args, OPT_ntasks_per_node));
}

/* A job that puts CPUs or GPUs into SLURM_TRES_PER_TASK also sets a variable for each. Without those, it is the user's. */
static bool has_own_tres_variable(const struct cli_args *args)
{
	const char *list = cli_args_value(args, OPT_tres_per_task);

	if (!list || cli_args_has(args, OPT_cpus_per_task) || cli_args_has(args, OPT_gpus_per_task))
		return false;
	return strncmp(list, "cpu", strlen("cpu")) == 0 || strstr(list, "gres/gpu");
}

/* Whether a step takes OPTION from the environment. The nodes apply what else it inherits. */
static bool takes_variable(const struct cli_args *args, const struct mu_option *option)
{
	bool has_tasks_of_job =
	    !srun_asks_for_devices(args) && !cli_args_on_line(args, OPT_ntasks_per_gpu) && !has_whole_job(args);

	switch (option->id) {
	case OPT_ntasks:
		return !recounts_tasks(args);
	case OPT_gpus_per_task:
		return has_tasks_of_job;
	case OPT_tres_per_task:
		return has_tasks_of_job && has_own_tres_variable(args);
	default:
		return option->from_job || option->id == OPT_cpu_freq || cli_image_option(option);
	}
}

/* Copies of ARGS keep the variables. */
static void drop_job_variables(struct cli_args *args, struct mu_arena *arena)
{
	const struct cli_args all = *args;

	args->given = mu_arena_dup(arena, all.given, all.count * sizeof *all.given);
	args->cap = all.count;
	args->count = 0;
	for (size_t i = 0; i < all.count; i++) {
		const struct cli_given *given = &all.given[i];
		/* As in Slurm, -c overrides the job's --cpus-per-gpu, also if a filter has set that again. */
		bool yields_to_cpus = given->option->id == OPT_cpus_per_gpu && getenv("SLURM_CPUS_PER_GPU") &&
				      cli_args_on_line(&all, OPT_cpus_per_task);

		if (!yields_to_cpus && (given->level == CLI_LINE || takes_variable(&all, given->option)))
			args->given[args->count++] = *given;
	}
}

static const char *base_name(const char *path)
{
	const char *slash = strrchr(path, '/');

	return slash ? slash + 1 : path;
}

static bool mpi_known(const char *kind)
{
	static const char *const known[] = {"none",    "pmi2",	  "pmix",    "pmix_v2",
					    "pmix_v3", "pmix_v4", "pmix_v5", "list"};

	for (size_t i = 0; i < sizeof known / sizeof *known; i++)
		if (strcasecmp(kind, known[i]) == 0)
			return true;
	return false;
}

/* ---- what is asked ---- */

/* --multi-prog: reads the file into s->programs, unless it is there already. */
static int load_programs(struct srun *s, struct mu_arena *scratch, struct mu_multiprog *ret, struct mu_err *err)
{
	const char *path = s->args->words[0];
	char *data, *text;
	size_t len;

	if (!s->programs.data) {
		if (cli_read_file(path, MU_MULTIPROG_BYTES, &s->cli->arena, &data, &len, err) ||
		    mu_text_clean_bytes(path, data, len, &s->cli->arena, &text, err))
			return err->code;
		s->programs = (ProtobufCBinaryData){strlen(text), (uint8_t *)text};
	}
	if (mu_multiprog_parse((char *)s->programs.data, s->programs.len, scratch, ret, err))
		return mu_wrap(err, "Configuration file %s invalid", path);
	return 0;
}

/* Without another count, there are as many tasks as the file numbers. */
static int count_programs(struct srun *s, Mu__JobSpec *spec, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};
	struct mu_multiprog prog = {0};

	if (!cli_args_has(s->args, OPT_multi_prog) || mu_spec_counts_tasks(spec))
		return 0;
	if (load_programs(s, &scratch, &prog, err))
		return err->code;
	spec->ntasks = mu_multiprog_tasks(&prog);
	spec->has_ntasks = spec->ntasks > 0;
	return 0;
}

/* Every task must have its line before a node is asked. */
static int check_programs(struct srun *s, uint32_t tasks, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};
	struct mu_multiprog prog = {0};
	char **words;
	size_t count;

	if (!cli_args_has(s->args, OPT_multi_prog))
		return 0;
	if (load_programs(s, &scratch, &prog, err))
		return err->code;
	if (mu_multiprog_check(&prog, tasks, err))
		return mu_wrap(err, "Configuration file %s invalid", s->args->words[0]);
	for (uint32_t t = 0; t < tasks; t++)
		if (mu_multiprog_words(&prog, t, &scratch, &words, &count, err))
			return mu_wrap(err, "Configuration file %s invalid", s->args->words[0]);
	return 0;
}

/* The SLURM_DISTRIBUTION of a step that has none. As in Slurm, srun's own job has one only with a memory option. */
static const char *default_distribution(const struct srun *s, const Mu__StepAsk *ask)
{
	const struct cli_args *args = s->args;
	const Mu__JobSpec *job = s->own_job;

	if (ask->distribution || has_whole_job(args) || (job && !job->has_mem_node_mib && !job->has_mem_cpu_mib))
		return NULL;
	bool counts_tasks = cli_args_has(args, OPT_ntasks) || cli_args_has(args, OPT_ntasks_per_node);
	bool tasks_follow_cpus = cli_args_has(args, OPT_cpus_per_task) && !counts_tasks;

	return ask->ntasks > ask->nodes || tasks_follow_cpus ? "block" : "cyclic";
}

static int fill_words(struct srun *s, Mu__StepAsk *ask, const Mu__JobSpec *spec, struct mu_err *err)
{
	struct mu_arena *a = &s->cli->arena;
	struct mu_buf *env = &s->environment;
	char *cwd = getcwd(NULL, 0);

	srun_site_export_levels(s->cli);
	int rc = srun_inherit_environment(s->cli, s->args, env, err);

	const char *distribution = default_distribution(s, ask);

	if (srun_site_has_prolog(s)) /* As in Slurm, the tasks inherit it from the prolog. */
		mu_buf_printf(env, "SLURM_SCRIPT_CONTEXT=prolog_srun%c", 0);
	if (distribution)
		mu_buf_printf(env, "SLURM_DISTRIBUTION=%s%c", distribution, 0);
	cli_environment_limits(cli_propagate(s->args), env);
	if (!rc && env->len > ENVIRONMENT_MAX)
		rc = mu_fail(
		    err, MU_ELIMIT,
		    "The environment is %zu bytes, but the maximum for a step is %d; reduce it with --export",
		    env->len, ENVIRONMENT_MAX);
	if (rc) {
		free(cwd);
		return rc;
	}
	ask->env = mu_arena_alloc(a, (env->len / 2 + 1) * sizeof *ask->env);
	for (size_t at = 0; at < env->len; at += ask->env[ask->n_env - 1].len + 1)
		ask->env[ask->n_env++] = mu_bytes_of((char *)env->data + at);
	ask->argv = mu_arena_alloc(a, s->args->word_count * sizeof *ask->argv);
	for (size_t i = 0; i < s->args->word_count; i++)
		ask->argv[ask->n_argv++] = mu_bytes_of(s->args->words[i]);
	ask->has_multi_prog = ask->multi_prog = s->programs.len > 0;
	if (ask->multi_prog)
		ask->argv[0] = s->programs;
	ask->has_work_dir = 1;
	ask->work_dir = spec->work_dir;
	if (!spec->work_dir.len)
		ask->work_dir = mu_bytes_of(mu_arena_strdup(a, cwd ? cwd : "/"));
	else if (spec->work_dir.data[0] != '/')
		ask->work_dir = mu_bytes_of(mu_arena_printf(a, "%s/%s", cwd ? cwd : "", (char *)spec->work_dir.data));
	free(cwd);
	return 0;
}

static int expand(struct srun *s, const char *list, char ***ret, size_t *ret_count, struct mu_err *err)
{
	return list ? mu_hostlist_expand(list, HOSTS_MAX, &s->cli->arena, ret, ret_count, err) : 0;
}

/* A host for each task, in order. */
static int fill_hosts(struct srun *s, Mu__StepAsk *ask, struct mu_err *err)
{
	const char *path = cli_spec_by_file(s->args, true), *list = cli_args_value(s->args, OPT_nodelist);

	if (!path && list && !strchr(list, '/'))
		return expand(s, list, &ask->host, &ask->n_host, err);
	path = path ? path : list;
	if (!path)
		return mu_fail(
		    err, MU_EINVAL,
		    "--distribution=arbitrary needs SLURM_HOSTFILE or --nodelist with a host for each task");
	return cli_host_file(path, &s->cli->arena, &ask->host, &ask->n_host, err);
}

/* --distribution=arbitrary with a list of nodes: a task for each name, unless -n says otherwise. */
static int count_hosts(struct srun *s, Mu__JobSpec *spec, struct mu_err *err)
{
	const char *how = cli_args_value(s->args, OPT_distribution);
	Mu__StepAsk ask = MU__STEP_ASK__INIT;

	if (!how || strncasecmp(how, "arbitrary", 9) != 0 || !cli_args_on_line(s->args, OPT_nodelist) ||
	    cli_args_on_line(s->args, OPT_ntasks))
		return 0;
	int rc = fill_hosts(s, &ask, err);

	spec->has_ntasks = 1;
	spec->ntasks = (uint32_t)ask.n_host;
	return rc;
}

static enum mu_step_source source_of(const struct cli_args *args, int option)
{
	if (!cli_args_has(args, option))
		return MU_STEP_UNSET;
	return cli_args_on_line(args, option) ? MU_STEP_OWN : MU_STEP_FROM_JOB;
}

static int fill_nodes(struct srun *s, Mu__StepAsk *ask, const Mu__JobSpec *spec, struct mu_err *err)
{
	const char *relative = cli_args_value(s->args, OPT_relative);
	int64_t first = 0;
	int rc = expand(s, spec->nodes_required, &ask->nodes_required, &ask->n_nodes_required, err);

	if (!rc)
		rc = expand(s, spec->nodes_excluded, &ask->nodes_excluded, &ask->n_nodes_excluded, err);
	if (!rc)
		rc = srun_check_excluded(s, ask, err);
	if (!rc)
		rc = srun_apply_constraint(s, ask, err);
	if (!rc && relative && mu_number_parse("--relative", relative, 0, HOSTS_MAX, &first, NULL))
		rc = mu_fail(err, MU_EINVAL, "Invalid numeric value \"%s\" for --relative.", relative);
	if (!rc && ask->distribution && strncasecmp(ask->distribution, "arbitrary", 9) == 0)
		rc = fill_hosts(s, ask, err);
	if (rc)
		return rc;
	ask->has_relative = relative || cli_args_has(s->args, OPT_interactive_step); /* Else the nodes take turns. */
	ask->relative = (uint32_t)first;
	ask->has_overcommit = spec->has_overcommit;
	ask->overcommit = spec->overcommit;
	rc = mu_step_counts(spec, source_of(s->args, OPT_ntasks), source_of(s->args, OPT_nodes), ask, err);
	if (!rc && !s->own_job && cli_step_is_packed(s->cli, s->args))
		ask->nodes = 1;
	return rc;
}

static void put_path(struct srun *s, const struct cli_args *args, int option, protobuf_c_boolean *ret_has,
		     ProtobufCBinaryData *ret)
{
	const char *value = cli_args_value(args, option);
	char cwd[4096];

	if (!value || !*value)
		return;
	if (value[0] != '/' && getcwd(cwd, sizeof cwd))
		value = mu_arena_printf(&s->cli->arena, "%s/%s", cwd, value);
	*ret_has = 1;
	*ret = mu_bytes_of(value);
}

/* The step of srun's own allocation shows the job's request as its own. */
static Mu__StepRequest *describe_request(struct srun *s, const Mu__StepAsk *ask, const Mu__JobSpec *spec)
{
	Mu__JobSpec shown = s->own_job ? *s->own_job : *spec;
	char host[256] = "";

	gethostname(host, sizeof host - 1);
	shown.ntasks = ask->ntasks;
	mu_spec_hint_set(&shown, "tres-bind", ask->gpu_bind, &s->cli->arena);
	return cli_step_request_make(&shown, host, (uint32_t)getpid(), &s->cli->arena);
}

static uint32_t ports_requested(const struct cli_args *args)
{
	const char *count = cli_args_value(args, OPT_resv_ports);

	return count ? (uint32_t)strtoul(count, NULL, 10) : 0;
}

static bool is_exclusive_allocation(const struct cli_args *args)
{
	const char *value = cli_args_value(args, OPT_exclusive);

	return value && strcasecmp(value, "allocation") == 0;
}

/* A launcher divides all that the job has on its nodes among the programs that it starts, beside other steps. What
 * sizes or binds one task must not confine it. */
static void make_launcher(const struct cli_args *args, Mu__StepAsk *ask)
{
	ask->overlap = true;
	ask->exact = ask->exclusive = false;
	ask->has_cpus_per_task = ask->has_cpus_per_gpu = false;
	ask->cpus_per_task = ask->cpus_per_gpu = 0;
	ask->has_mem_mib = ask->has_mem_cpu_mib = ask->has_mem_gpu_mib = false;
	ask->mem_mib = ask->mem_cpu_mib = ask->mem_gpu_mib = 0;
	ask->n_gres = ask->n_gres_per = 0;
	ask->gpu_bind = NULL;
	if (!cli_args_on_line(args, OPT_cpu_bind) && !cli_args_on_line(args, OPT_cpu_bind_old))
		ask->cpu_bind = cli_args_has(args, OPT_interactive_step) ? (char *)"none" : NULL;
	ask->has_threads_per_core = false;
	ask->threads_per_core = 0;
	if (!cli_args_on_line(args, OPT_mem_bind))
		ask->mem_bind = NULL;
	ask->request->tres_per_task = NULL;
}

int srun_fill_ask(struct srun *s, Mu__StepAsk *ask, const Mu__JobSpec *spec, int argc, char **argv,
		  struct mu_err *err)
{
	const struct cli_args *args = s->args;
	const char *kill = cli_args_value(args, OPT_kill_on_bad_exit);
	struct mu_buf text MU_CLEANUP(mu_buf_free) = {0};
	mode_t mask = umask(0);
	int rc;

	ask->distribution = (char *)cli_args_value(args, OPT_distribution);
	if (cli_spec_by_file(args, true))
		ask->distribution = (char *)"arbitrary";
	rc = fill_nodes(s, ask, spec, err);
	umask(mask);
	ask->has_inherit_request = ask->inherit_request = !has_whole_job(args);
	if (!rc)
		rc = srun_fill_binding(s, ask, spec, err);
	if (!rc)
		rc = check_programs(s, ask->ntasks, err);
	if (!rc)
		rc = fill_words(s, ask, spec, err);
	if (!rc)
		rc = srun_files_ask(s, ask, spec, err);
	if (rc)
		return rc;
	if (cli_args_has(args, OPT_pty)) {
		struct winsize size = {0};

		ioctl(STDIN_FILENO, TIOCGWINSZ, &size);
		ask->has_pty = ask->has_rows = ask->has_columns = 1;
		ask->pty = 1;
		ask->rows = size.ws_row;
		ask->columns = size.ws_col;
	}
	ask->has_job = 1;
	ask->job = s->job.job;
	ask->has_cpus_per_task = spec->has_cpus_per_task;
	ask->cpus_per_task = spec->cpus_per_task;
	ask->has_ntasks_per_node = spec->has_ntasks_per_node;
	ask->ntasks_per_node = spec->ntasks_per_node;
	ask->has_mem_mib = spec->has_mem_node_mib;
	ask->mem_mib = spec->mem_node_mib;
	ask->has_mem_cpu_mib = spec->has_mem_cpu_mib;
	ask->mem_cpu_mib = spec->mem_cpu_mib;
	cli_step_gres(args, spec, &s->cli->arena, ask);
	ask->has_preserve_env = ask->preserve_env = cli_args_has(args, OPT_preserve_env);
	ask->has_wait_for_children = ask->wait_for_children = cli_args_has(args, OPT_wait_for_children);
	ask->has_no_kill = ask->no_kill = s->no_kill = spec->no_kill;
	ask->has_task_sharing = ask->task_sharing = spec->task_sharing;
	const char *launcher = cli_args_value(args, OPT_external_launcher);

	s->is_dispensable = launcher && strcmp(launcher, SRUN_SESSION_LAUNCHER) == 0;
	ask->has_outlives_srun = ask->outlives_srun = s->is_dispensable;
	ask->has_from_outside = ask->from_outside = !srun_runs_in_job(s->job.job);
	ask->has_oom_kill_step = spec->has_oom_kill_step;
	ask->oom_kill_step = spec->oom_kill_step;
	ask->resv_ports = ports_requested(args);
	ask->has_resv_ports = ask->resv_ports > 0;
	ask->has_default_ports = ask->default_ports = !cli_args_has(args, OPT_resv_ports);
	ask->has_overlap = ask->has_exact = ask->has_exclusive = ask->has_label = ask->has_unbuffered = 1;
	ask->has_kill_on_bad_exit = cli_args_has(args, OPT_kill_on_bad_exit);
	ask->overlap = cli_args_has(args, OPT_overlap);
	ask->exact = cli_args_has(args, OPT_exact);
	ask->exclusive = spec->exclusive && !is_exclusive_allocation(args);
	ask->label = cli_args_has(args, OPT_label);
	ask->unbuffered = cli_args_has(args, OPT_unbuffered);
	ask->kill_on_bad_exit = cli_args_has(args, OPT_kill_on_bad_exit) && (!kill || strtoul(kill, NULL, 10));
	put_path(s, args, OPT_task_prolog, &ask->has_task_prolog, &ask->task_prolog);
	put_path(s, args, OPT_task_epilog, &ask->has_task_epilog, &ask->task_epilog);
	const char *mpi = cli_args_value(args, OPT_mpi);

	ask->has_pmi_routing = ask->pmi_routing = 1;
	ask->mpi = (char *)(mpi && !mpi_known(mpi) ? "none" : mpi);
	s->port = s->port ? s->port : srun_reserve_port();
	ask->srun_port = s->port;
	ask->has_srun_port = ask->has_umask = ask->has_immediate = 1;
	ask->umask = s->own_job ? cli_submitter_umask(mask) : mask;
	ask->immediate = cli_args_has(args, OPT_immediate);
	ask->container = spec->container;
	ask->acctg_freq = (char *)cli_args_value(args, OPT_acctg_freq);
	ask->has_time_limit_sec = spec->has_time_limit_sec;
	ask->time_limit_sec = spec->time_limit_sec;
	/* The name in the environment is the job's, not this step's. */
	ask->name = cli_args_has(args, OPT_job_name) ? spec->name : NULL;
	if (!ask->name && ask->multi_prog)
		ask->name = (char *)base_name(s->args->words[0]);
	rc = cli_image_ask(s->cli, args, &ask->image, &ask->container, err);
	if (rc)
		return rc;
	char **masked = mu_export_mask_words("srun", (size_t)argc, argv, &s->cli->arena);

	mu_buf_str(&text, "srun");
	for (int i = 0; i < argc && text.len < 8192; i++)
		mu_buf_printf(&text, " %s", masked[i]);
	for (size_t i = 0; i < text.len; i++)
		text.data[i] = text.data[i] < 0x20 || text.data[i] > 0x7e ? '?' : text.data[i];
	ask->request = describe_request(s, ask, spec);
	cli_step_files_record(ask, ask->request);
	if (is_launcher(args))
		make_launcher(args, ask);
	ask->submit_line = mu_arena_strdup(&s->cli->arena, (char *)text.data);
	return cli_spec_check(spec, err);
}

/* ---- asking ---- */

void srun_hang_up(struct srun *s)
{
	for (size_t i = 0; i < s->conns; i++) {
		close(s->conn[i].fd);
		stream_reader_free(&s->conn[i].reader);
		mu_buf_free(&s->conn[i].to_send);
	}
	s->conns = 0;
	cli_session_free(s->manager);
	s->manager = NULL;
}

void srun_keep_manager(struct srun *s, int fd, struct stream_reader reader)
{
	Mu__AttachAsk resume = MU__ATTACH_ASK__INIT;

	resume.has_job = resume.has_step = 1;
	resume.job = s->job.job;
	resume.step = s->granted->step;
	s->granted_msec = cli_mono_msec();
	s->manager = cli_session_new(s->cli, &s->job, STREAM_LEAD, &resume.base, fd, reader);
}

static void add_conn(struct srun *s, struct srun *of, int fd, struct stream_reader reader, const char *node)
{
	s->conn[s->conns++] = (struct srun_conn){.fd = fd, .of = of, .node = node, .reader = reader};
}

/* Has the step placed, on nodes that answer if the job has enough of them. */
static int place_step(struct srun *s, const Mu__StepAsk *ask, int *ret_fd, struct stream_reader *ret_reader,
		      struct mu_err *err)
{
	Mu__StepAsk narrowed = *ask;
	struct stream_frame end;
	int rc;

	while (!(rc = srun_ask_first_node(s, &narrowed, ret_fd, ret_reader, &s->granted, err)) &&
	       srun_exclude_silent(s, &narrowed)) {
		/* The step manager hangs up when it has freed the step's resources. */
		shutdown(*ret_fd, SHUT_WR);
		stream_read_frame(*ret_fd, ret_reader, RETRY_LAST_MSEC, &end, NULL);
		close(*ret_fd);
		stream_reader_free(ret_reader);
	}
	if (rc < 0 && narrowed.n_nodes_excluded > ask->n_nodes_excluded)
		rc = srun_ask_first_node(s, ask, ret_fd, ret_reader, &s->granted, err);
	return rc;
}

/* 0: granted; 1: busy, ask again; negative: refused. */
static int ask_once(struct srun *s, Mu__StepAsk *ask, struct mu_err *err)
{
	struct stream_reader reader = {0};
	int fd = -1, rc = place_step(s, ask, &fd, &reader, err);

	if (rc)
		return rc;
	s->conn = mu_arena_alloc(&s->cli->arena, (s->granted->n_part + 1) * sizeof *s->conn);
	if (!s->granted->n_part || !s->granted->whole) {
		add_conn(s, s, fd, reader, s->granted->n_node ? s->granted->node[0] : s->job.first.node);
		return 0;
	}
	srun_keep_manager(s, fd, reader);
	bool has_ports = ask->resv_ports || s->granted->part[0]->port_count;

	for (size_t i = has_ports ? 0 : 1; i < s->granted->n_part && rc == 0; i++)
		rc = srun_await_part(s, s, ask, s->granted->part[i], s->granted->whole, err);
	if (rc == MU_EBUSY && has_ports) /* The next try gets other ports. */
		rc = 1;
	if (!rc && (srun_site_prolog(s, err) || srun_site_plugins(s, s, ask, err)))
		rc = err->code;
	for (size_t i = 0; i < s->granted->n_part && rc == 0; i++)
		rc = srun_start_part(s, s, ask, s->granted->part[i], s->granted->whole, (uint32_t)i, err);
	if (rc)
		srun_hang_up(s);
	return rc;
}

bool srun_wait(struct srun *s, const Mu__StepAsk *ask, struct srun_patience *p)
{
	const char *seconds = cli_args_value(s->args, OPT_immediate);

	if (ask->immediate && p->waited_msec / 1000 >= (seconds ? strtoul(seconds, NULL, 10) : 0))
		return false;
	if (!p->told && !s->cli->quiet)
		cli_say(s->cli, "Job %u step creation temporarily disabled, retrying (%s)", s->job.job,
			mu_strerror(MU_ENODEBUSY));
	p->told = true;
	p->msec = p->msec ? p->msec : RETRY_FIRST_MSEC;
	nanosleep(&(struct timespec){.tv_sec = p->msec / 1000, .tv_nsec = p->msec % 1000 * 1000000L}, NULL);
	p->waited_msec += p->msec;
	p->msec = p->msec * 2 < RETRY_LAST_MSEC ? p->msec * 2 : RETRY_LAST_MSEC;
	return true;
}

static int ask_until_granted(struct srun *s, Mu__StepAsk *ask, struct mu_err *err)
{
	struct srun_patience patience = {0};

	for (;;) {
		int rc = ask_once(s, ask, err);

		if (rc < 0)
			return rc;
		if (rc == 0) {
			if (patience.told && !s->cli->quiet)
				cli_say(s->cli, "Step created for StepId=%u.%u", s->job.job,
					s->granted->step);
			return 0;
		}
		if (!srun_wait(s, ask, &patience))
			return mu_fail(err, MU_ENODEBUSY, "%s", mu_strerror(MU_ENODEBUSY));
	}
}

static void say_launch(const struct srun *s)
{
	const Mu__StepGranted *g = s->granted;
	struct mu_buf nodes MU_CLEANUP(mu_buf_free) = {0};

	if (!s->cli->verbose)
		return;
	mu_buf_add(&nodes, "", 0);
	mu_hostlist_fold((const char *const *)g->node, g->n_node, &nodes);
	cli_say(s->cli, "jobid %u: nodes(%zu):`%s', cpu counts: %u(x%zu)", s->job.job, g->n_node,
		nodes.data ? (char *)nodes.data : "", g->n_cpus ? g->cpus[0] : 1, g->n_node);
	for (size_t i = 0, first = 0; i < g->n_node && i < g->n_tasks; first += g->tasks[i++]) {
		if (g->tasks[i] == 1)
			cli_say(s->cli, "launching StepId=%u.%u on host %s, 1 tasks: %zu", s->job.job,
				g->step, g->node[i], first);
		else
			cli_say(s->cli, "launching StepId=%u.%u on host %s, %u tasks: [%zu-%zu]", s->job.job,
				g->step, g->node[i], g->tasks[i], first, first + g->tasks[i] - 1);
	}
}

/* ---- options ---- */

static int check(struct srun *s, struct mu_err *err)
{
	const struct cli_given *mpi = cli_args_last(s->args, OPT_mpi);

	if (mpi && !mpi_known(mpi->value) && mpi->level == CLI_LINE)
		return mu_fail(err, MU_EDISABLED, "--mpi=%s is not supported: use none, pmi2 or pmix",
			       mpi->value);
	if (mpi && !mpi_known(mpi->value))
		cli_say(s->cli,
			"SLURM_MPI_TYPE=%s is not supported: the tasks start without a process manager",
			mpi->value);
	if (cli_args_has(s->args, OPT_pty) && cli_args_value(s->args, OPT_pty))
		return mu_fail(
		    err, MU_EDISABLED,
		    "--pty=%s is not supported: use --pty without a value for the terminal on standard input",
		    cli_args_value(s->args, OPT_pty));
	if (!s->args->word_count)
		return mu_fail_cause(err, MU_EINVAL, MU_CAUSE_NO_PROGRAM, "No command given to execute.");
	return 0;
}

/* The job whose step it is to be; s->job.job stays 0 where srun is to allocate for itself. */
static int find_job(struct srun *s, struct mu_err *err)
{
	const char *job = cli_args_value(s->args, OPT_jobid), *inside = getenv("SLURM_JOB_ID"),
		   *list = getenv("SLURM_JOB_NODELIST");
	char **names;
	size_t count = 0;
	int64_t n = 0;

	if (!inside || !*inside)
		inside = getenv("SLURM_JOBID");
	if (!job || !*job)
		job = inside;
	if ((!job || !*job) && cli_args_has(s->args, OPT_relative))
		return mu_fail(err, MU_EINVAL, "--relative counts the nodes of an existing job; omit it, or give --jobid");
	if (!job || !*job)
		return 0;
	if (strpbrk(job, "_+") || *job == 's') /* a task, a component or a SLUID */
		return cli_named_job(s->cli, job, &s->job.job, err);
	if (mu_number_parse("--jobid", job, 1, UINT32_MAX, &n, NULL))
		return mu_fail(err, MU_EINVAL, "Invalid job id: %s", job);
	s->job.job = (uint32_t)n;
	if (inside && strcmp(job, inside) == 0 && list && *list &&
	    mu_hostlist_expand(list, HOSTS_MAX, &s->cli->arena, &names, &count, NULL) == 0 && count)
		s->job.first.node = names[0];
	else if (inside && strcmp(job, inside) == 0)
		s->job.first.node = getenv("SLURMD_NODENAME");
	if (cli_args_has(s->args, OPT_test_only))
		return mu_fail(err, MU_EDISABLED,
			       "--test-only cannot be used inside an existing allocation (job %u); "
			       "squeue --start shows when a pending job will start",
			       s->job.job);
	return 0;
}

/* Appends srun's OPTION, if it is set, to sbcast's WORDS as NAME. */
static void pass_to_sbcast(struct srun *s, int option, const char *name, char **words, int *count)
{
	const struct cli_given *given = cli_args_last(&s->all_args, option);

	if (given && given->value)
		words[(*count)++] = mu_arena_printf(&s->cli->arena, "%s=%s", name, given->value);
	else if (given)
		words[(*count)++] = (char *)name;
}

/* --bcast: sbcast copies the program to every node, and it runs from there. */
static int broadcast(struct srun *s)
{
	struct mu_arena *a = &s->cli->arena;
	const char *where = cli_args_value(s->args, OPT_bcast), *path = getenv("LD_LIBRARY_PATH");
	bool libraries = cli_sends_libraries(cli_args_last(s->args, OPT_send_libs));
	char *program = cli_find_program(a, s->args->words[0]), cwd[4096] = ".";
	int status = -1;

	if (!cli_args_has(s->args, OPT_bcast))
		return 0;
	if (!program || cli_args_has(s->args, OPT_multi_prog)) {
		cli_error(s->cli, "--bcast: %s is not an executable file that can be copied",
			  s->args->words[0]);
		return 1;
	}
	if (!getcwd(cwd, sizeof cwd))
		cwd[0] = 0;
	if (!where || !*where)
		where = "";
	if (where[0] != '/' && cli_args_value(s->args, OPT_chdir))
		where = mu_arena_printf(a, "%s/%s", cli_args_value(s->args, OPT_chdir), where);
	if (where[0] != '/')
		where = mu_arena_printf(a, "%s/%s", cwd, where);
	if (where[strlen(where) - 1] == '/')
		where = mu_arena_printf(a, "%sslurm_bcast_%u_%d_%s", where, s->job.job, getpid(),
					base_name(program));
	pid_t pid = fork();

	if (pid == 0) {
		char *words[8] = {"-f", mu_arena_printf(a, "--jobid=%u", s->job.job), libraries ? "--send-libs" : "--send-libs=no"};
		int count = 3;
		struct cli sbcast = cli_child(s->cli, "sbcast", MU_SBCAST);

		pass_to_sbcast(s, OPT_bcast_exclude, "--exclude", words, &count);
		pass_to_sbcast(s, OPT_treewidth, "--treewidth", words, &count);
		pass_to_sbcast(s, OPT_compress, "--compress", words, &count);
		words[count++] = program;
		words[count++] = (char *)where;
		unsetenv("SLURM_STEP_ID");
		_exit(cli_sbcast(&sbcast, count, words));
	}
	while (pid > 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR)
		;
	if (pid < 0 || status != 0) {
		cli_error(s->cli, "--bcast: %s could not be copied to %s", program, where);
		return 1;
	}
	s->args->words[0] = (char *)where;
	if (libraries)
		setenv("LD_LIBRARY_PATH", mu_arena_printf(a, "%s_libs%s%s", where, path && *path ? ":" : "", path ? path : ""), 1);
	return 0;
}

struct rlimit srun_raise_file_limit(void)
{
	struct rlimit before = {RLIM_INFINITY, RLIM_INFINITY};

	if (getrlimit(RLIMIT_NOFILE, &before) == 0)
		(void)setrlimit(RLIMIT_NOFILE, &(struct rlimit){before.rlim_max, before.rlim_max});
	return before;
}

/* A step would start frozen in a suspended job, where no signal reaches it. */
static int await_resume(struct srun *s, struct mu_err *err)
{
	const char *seconds = cli_args_value(s->args, OPT_immediate);
	unsigned long patience_sec = seconds ? strtoul(seconds, NULL, 10) : 0;
	int rc = 0;

	for (unsigned long waited_sec = 0; !rc && s->job.row && s->job.row->state == JOB_SUSPENDED; waited_sec++) {
		if (cli_args_has(s->args, OPT_immediate) && waited_sec >= patience_sec)
			return mu_fail(err, MU_EDISABLED, "%s", mu_strerror(MU_EDISABLED));
		if (!waited_sec && patience_sec != 1)
			cli_say(s->cli, "Job %u step creation temporarily disabled, retrying (%s)", s->job.job,
				mu_strerror(MU_EDISABLED));
		sleep(1);
		rc = cli_job_fetch(s->cli, &s->job, err);
	}
	return rc;
}

/* Finds the job's first node. Returns false after reporting why the job cannot take a step. */
static bool confirm_job(struct srun *s)
{
	struct mu_err err = {0};
	int rc = cli_job_door(s->cli, &s->job, &err);

	if (!rc && !s->own_job)
		rc = await_resume(s, &err);
	const Mu__JobRow *row = s->job.row;
	bool inactive = row && row->state != JOB_RUNNING && row->state != JOB_SUSPENDED;

	if (!inactive && rc != MU_EJOBID && rc != MU_EPENDING && rc != MU_EALREADYDONE) {
		if (rc)
			cli_error(s->cli, "Unable to create step for job %u: %s", s->job.job, err.text);
		return rc == 0;
	}
	if (inactive && row->state != JOB_PENDING)
		cli_error(s->cli, "Slurm job %u has expired", s->job.job);
	else
		cli_error(s->cli, "Unable to confirm allocation for job %u: %s", s->job.job,
			  mu_strerror(inactive ? MU_EPENDING : rc));
	cli_say(s->cli, "Check SLURM_JOB_ID environment variable. Expired or invalid job %u", s->job.job);
	return false;
}

int srun_run(struct srun *s, int (*start)(void *arg, struct mu_err *err), void *arg)
{
	struct mu_err err = {0};
	int rc = 0;

	if (!confirm_job(s)) {
		mu_buf_free(&s->environment);
		return cli_error_exit_code();
	}
	for (size_t k = 0; !rc && k < (s->parts ? s->parts : 1); k++) {
		const struct srun *part = s->parts ? &s->part[k] : s;

		rc = cli_x11_forward(s->cli, part->args, part->job.job, &err);
	}
	struct rlimit files = srun_raise_file_limit();

	if (!rc)
		rc = start(arg, &err);
	mu_buf_free(&s->environment);
	if (rc == MU_ECONNECT && s->job.first.node)
		cli_error(s->cli, "Unable to create step for job %u: the agent on %s is not responding (%s)",
			  s->job.job, s->failed_node ? s->failed_node : s->job.first.node, err.text);
	else if (s->site_failed || (rc == MU_ENODECOUNT && s->one_job))
		cli_error(s->cli, "%s", err.text);
	else if (rc)
		cli_error(s->cli, "Unable to create step for job %u: %s", s->job.job, err.text);
	if (rc)
		return cli_error_exit_code();
	cli_filter_submitted(s->cli, s->job.job, s->granted->step);
	say_launch(s);
	for (size_t k = 0; k <= s->parts && !rc; k++)
		rc = srun_files_open(k ? &s->part[k - 1] : s, &err);
	if (rc)
		cli_error(s->cli, "%s", err.text);
	rc = rc ? 1 : srun_stream(s);
	srun_hang_up(s);
	(void)setrlimit(RLIMIT_NOFILE, &files);
	srun_site_epilog(s);
	return rc;
}

struct step {
	struct srun *s;
	Mu__StepAsk ask;
};

/* Whatever the job's size, the interactive step is one task on its first node. */
static void make_interactive(Mu__StepAsk *ask)
{
	ask->has_interactive = ask->interactive = true;
	ask->name = (char *)mu_step_name(MU_STEP_INTERACTIVE);
	ask->has_ntasks = ask->has_nodes = ask->has_nodes_max = true;
	ask->ntasks = ask->nodes = ask->nodes_max = 1;
	ask->has_ntasks_per_node = false;
	ask->ntasks_per_node = 0;
}

static int start_step(void *arg, struct mu_err *err)
{
	struct step *step = arg;

	if (cli_args_has(step->s->args, OPT_interactive_step))
		make_interactive(&step->ask);
	if (srun_site_precedes_launch(step->s))
		step->ask.has_as_parts = step->ask.as_parts = step->ask.has_one_component = step->ask.one_component = 1;
	return ask_until_granted(step->s, &step->ask, err);
}

/* Runs the step in s->job and gives srun's exit code. */
static int run_step(struct srun *s, const Mu__JobSpec *spec, int argc, char **argv)
{
	struct step step = {.s = s, .ask = MU__STEP_ASK__INIT};
	struct mu_err err = {0};

	if (broadcast(s))
		return 1;
	if (srun_fill_ask(s, &step.ask, spec, argc, argv, &err)) {
		mu_buf_free(&s->environment);
		cli_error(s->cli, "%s", err.text);
		return 1;
	}
	return srun_run(s, start_step, &step);
}

/* The job's nodes that --exclude leaves, and at least 1. An invalid list is reported with the step's request. */
static uint32_t count_usable_nodes(struct srun *s, const Mu__JobSpec *spec)
{
	MU_CLEANUP(mu_map_clear) struct mu_map excluded = {0};
	char **names = NULL;
	size_t count = 0;
	uint32_t usable = 0;

	if (expand(s, spec->nodes_excluded, &names, &count, NULL))
		return 1;
	for (size_t i = 0; i < count; i++)
		mu_map_put_str(&excluded, names[i], s);
	for (size_t i = 0; i < s->job.row->n_alloc; i++)
		usable += !mu_map_get_str(&excluded, s->job.row->alloc[i]->node);
	return usable ? usable : 1;
}

/* Outside the job, no variable gives its number of nodes, which is the step's default. */
static int run_in_job(struct srun *s, Mu__JobSpec *spec, int argc, char **argv)
{
	if (!s->job.first.node && !spec->has_nodes_min && !spec->ntasks_per_node &&
	    !cli_args_has(s->args, OPT_relative)) {
		if (!confirm_job(s))
			return cli_error_exit_code();
		spec->has_nodes_min = 1;
		spec->nodes_min = count_usable_nodes(s, spec);
	}
	return run_step(s, spec, argc, argv);
}

/* Its own allocation, of which its step is all that there is. */
static int run_alone(struct srun *s, Mu__JobSpec *spec, int argc, char **argv)
{
	struct cli_allocation a;
	Mu__JobSpec job = *spec;
	struct mu_err err = {0};
	int rc;

	job.has_std_in = job.has_std_out = job.has_std_err = 0;
	if (!job.name)
		job.name = (char *)base_name(s->args->words[0]);
	if (cli_spec_surroundings(s->cli, "srun", argc, argv, &job, &err))
		return cli_report_refusal(s->cli, &job, err.code, err.text, false);
	struct cli_part request = {*s->args, job};
	struct cli_args step_args = *s->args;

	if (!cli_choose_cluster(s->cli, &(Mu__SubmitAsk){.spec = &job}))
		return cli_error_exit_code();
	if (cli_args_has(s->args, OPT_test_only)) {
		rc = cli_allocate_test(s->cli, &job, 0);
		if (rc)
			cli_print_nearest_request(s->cli, &request, 1, NULL);
		return rc;
	}
	if (cli_allocate(s->cli, s->args, &job, NULL, 0, true, &a, &rc) == 0) {
		s->job = a.job;
		s->own_job = mu_arena_dup(&s->cli->arena, spec, sizeof *spec);
		cli_allocation_threads(s->cli, spec, a.job.row);
		cli_step_of_allocation(spec, a.job.row);
		s->args = &step_args;
		if (own_step_gres(&step_args, &s->cli->arena, spec, &err))
			rc = cli_report_bad_options(s->cli, &err);
		else
			rc = run_step(s, spec, argc, argv);
		srun_result_end_job(s, &a, rc);
	}
	if (!a.job.job)
		cli_print_nearest_request(s->cli, &request, 1, NULL);
	cli_allocation_done(s->cli, &a);
	return rc;
}

/* Of variables that tell of components one by one, that of the group. */
static uint32_t group_asked;

static const char *component_variable(const char *name, uint32_t group)
{
	char text[128];

	snprintf(text, sizeof text, "%s_HET_GROUP_%u", name, group);
	return getenv(text);
}

/* The plain variable repeats the first component's option, unless the user has changed it. */
static bool is_of_first_component(const char *name)
{
	const char *plain = getenv(name), *first = component_variable(name, 0);

	return !plain || (first && strcmp(plain, first) == 0);
}

static const char *of_group(const char *name)
{
	/* The components of a step in an ordinary job divide its nodes. */
	if (group_asked == SRUN_NO_GROUP)
		return strcmp(name, "SLURM_NNODES") == 0 || strcmp(name, "SLURM_JOB_NUM_NODES") == 0 ? NULL : getenv(name);
	if (group_asked && mu_het_option_variable(name) && is_of_first_component(name))
		return component_variable(name, group_asked);
	if (!getenv("SLURM_HET_SIZE") || !mu_het_variable(name))
		return group_asked && strcmp(name, "SLURM_NTASKS_PER_NODE") == 0 ? NULL : getenv(name);
	return component_variable(name, group_asked);
}

int srun_read_group(struct cli *c, const struct cli_args *args, uint32_t group, struct cli_args *ret_all,
		    struct cli_args *ret_args, Mu__JobSpec *spec, struct mu_err *err)
{
	*ret_args = (struct cli_args){.words = args->words, .word_count = args->word_count, .plugins = args->plugins};
	group_asked = group;
	cli_args_environment(ret_args, MU_SRUN, of_group, &c->arena);
	cli_args_append(ret_args, args, CLI_LINE, NULL, 0, &c->arena);
	*ret_all = *ret_args;
	drop_job_variables(ret_args, &c->arena);
	cli_join_plane(ret_args, &c->arena);
	int rc = cli_spec_make(ret_args, &c->arena, spec, err);

	return rc ? rc : cli_step_counts(c, ret_args, false, &c->arena, spec, err);
}

int cli_srun(struct cli *c, int argc, char **argv)
{
	struct cli_args args = {0};
	struct srun s = {.cli = c, .args = &args, .usage = MU__USAGE__INIT};
	Mu__JobSpec spec = MU__JOB_SPEC__INIT;
	struct mu_err err = {0};
	int rc;

	if (cli_begin(c, argc, argv, true, &args, &rc))
		return rc;
	if (cli_args_value(&args, OPT_mpi) && strcasecmp(cli_args_value(&args, OPT_mpi), "list") == 0) {
		printf("MPI plugin types are...\n\tnone\n\tpmi2\n\tpmix\n");
		return 0;
	}
	rc = cli_filter_options(c, &args, NULL, &err);
	if (!rc)
		rc = check(&s, &err);
	if (!rc)
		srun_inherit_terminal(c, &args);
	if (!rc)
		rc = srun_select_cluster(c, &args, &err);
	if (!rc)
		rc = cli_prepare_job_options(c, &args, &err);
	if (!rc)
		rc = find_job(&s, &err);
	if (!rc && s.job.job)
		rc = default_step_gres(&args, &c->arena, &err);
	s.all_args = args;
	if (!rc && srun_het(&s, &args, argc, argv, &rc))
		return rc;
	if (!rc && s.job.job)
		drop_job_variables(&args, &c->arena);
	if (!rc && c->verbose)
		cli_spec_dump(c, &args);
	if (!rc)
		rc = cli_spec_make(&args, &c->arena, &spec, &err);
	if (!rc && !s.job.job)
		cli_export_submit_dir();
	if (!rc && !s.job.job)
		rc = cli_spec_hosts(&args, true, &c->arena, &spec, &err);
	if (!rc && !cli_args_on_line(&args, OPT_ntasks) && cli_args_has(&args, OPT_ntasks) && recounts_tasks(&args))
		spec.has_ntasks = spec.ntasks = 0;
	if (!rc)
		rc = count_hosts(&s, &spec, &err);
	if (!rc)
		rc = count_programs(&s, &spec, &err);
	if (!rc && s.job.job)
		rc = cli_conf_load(c, &err);
	if (!rc)
		rc = s.job.job ? cli_step_counts(c, &args, s.job.first.node != NULL, &c->arena, &spec, &err)
			       : cli_spec_job(c, &args, &spec, &err);
	if (!rc)
		rc = cli_conf_load(c, &err);
	if (rc)
		return cli_report_bad_options(c, &err);
	return s.job.job ? run_in_job(&s, &spec, argc, argv) : run_alone(&s, &spec, argc, argv);
}
