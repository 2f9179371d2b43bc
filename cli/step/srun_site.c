/* cli/step/srun_site.c: see srun_site.h. */
#include "cli/step/srun_site.h"

#include <stdlib.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/format/column.h"
#include "cli/format/job_request.h"
#include "cli/submit/spec.h"
#include "log/os/spawn.h"
#include "log/spank/env_list.h"
#include "log/spank/plugins.h"
#include "proto/value/mpi_launchers.h"
#include "proto/value/spank_env.h"

enum { LOG_LEVEL_ERROR = 2, LOG_LEVEL_INFO = 3 };

/* An option takes the place of the configured program. NULL: none. */
static const char *program_of(const struct srun *s, int option, const char *configured)
{
	const char *given = cli_args_value(s->args, option), *program = given ? given : configured;

	return program && *program && strcasecmp(program, "none") != 0 ? program : NULL;
}

bool srun_site_has_prolog(const struct srun *s)
{
	return program_of(s, OPT_prolog, s->cli->conf.srun_prolog) != NULL;
}

bool srun_site_precedes_launch(const struct srun *s)
{
	return plugins.first || srun_site_has_prolog(s);
}

static void export_number(const char *name, int64_t value)
{
	char text[24];

	(void)snprintf(text, sizeof text, "%lld", (long long)value);
	setenv(name, text, 1);
}

static const char *get_variable(void *arg, const char *name)
{
	return getenv(name);
}

static uint32_t count_tasks(const Mu__StepGranted *granted)
{
	uint32_t count = 0;

	for (size_t i = 0; i < granted->n_tasks; i++)
		count += granted->tasks[i];
	return count;
}

void srun_site_export_levels(const struct cli *c)
{
	export_number("SLURMD_DEBUG", LOG_LEVEL_ERROR);
	export_number("SRUN_DEBUG", LOG_LEVEL_INFO + c->verbose - c->quiet);
}

/* The tasks' environment has been taken by now, so these do not reach them. */
static void export_step(struct srun *s)
{
	struct cli *c = s->cli;
	const char *mpi = cli_args_value(s->args, OPT_mpi);
	mode_t mask = umask(0);

	umask(mask);
	if ((s->parts ? s->part[0].own_job : s->own_job) && s->job.row)
		cli_allocation_export(c, cli_job_spec(s->job.row), s->job.row);
	export_number("SLURM_NTASKS", count_tasks(s->granted));
	export_number("SLURM_NPROCS", count_tasks(s->granted));
	export_number("SLURM_JOB_ID", s->job.job);
	export_number("SLURM_JOBID", s->job.job);
	export_number("SLURM_STEP_ID", s->granted->step);
	export_number("SLURM_STEPID", s->granted->step);
	export_number("SLURM_PRIO_PROCESS", getpriority(PRIO_PROCESS, 0));
	setenv("SLURM_UMASK", mu_arena_printf(&c->arena, "%04o", mask), 1);
	setenv("SLURM_JOB_GROUP", cli_group_name(&c->arena, s->job.row ? s->job.row->gid : getgid()), 1);
	setenv("SLURM_MPI_TYPE", mpi ? mpi : c->conf.mpi_default, 1);
	mu_mpi_launcher_variables(c->conf.mpi_params, get_variable, cli_export_variable, NULL);
}

/* PROGRAM gets the step's command line as its arguments. Returns its exit code, or as in Slurm 0 if it is missing or not executable. */
static int run_program(struct srun *s, const char *program, const char *context)
{
	struct mu_arena *arena = &s->cli->arena;
	char **argv = (char **)mu_arena_alloc(arena, (s->args->word_count + 3) * sizeof *argv);
	int status = 0;
	pid_t pid = 0;

	if (!program)
		return 0;
	argv[0] = "/bin/sh";
	argv[1] = (char *)program;
	for (size_t i = 0; i < s->args->word_count; i++)
		argv[i + 2] = s->args->words[i];
	export_step(s);
	char **env = env_list_put(environ, mu_arena_printf(arena, "SLURM_SCRIPT_CONTEXT=%s", context), arena);
	int rc = spawn_start(&(struct spawn){.argv = argv + 1, .env = env}, &pid);

	if (rc == -ENOEXEC) /* a script without #! */
		rc = spawn_start(&(struct spawn){.argv = argv, .env = env}, &pid);
	if (rc) {
		cli_error(s->cli, "%s: %s", program, strerror(-rc));
		return access(program, X_OK) != 0 ? 0 : 127;
	}
	(void)TEMP_FAILURE_RETRY(waitpid(pid, &status, 0));
	return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

int srun_site_prolog(struct srun *s, struct mu_err *err)
{
	int code = run_program(s, program_of(s, OPT_prolog, s->cli->conf.srun_prolog), "prolog_srun");

	s->site_failed = code != 0;
	return code ? mu_fail(err, MU_EINVAL, "srun prolog failed rc = %d. Aborting step.", code) : 0;
}

void srun_site_epilog(struct srun *s)
{
	int code = run_program(s, program_of(s, OPT_epilog, s->cli->conf.srun_epilog), "epilog_srun");

	if (code)
		cli_error(s->cli, "srun epilog failed status=%d", code);
}

static bool is_exported(const struct cli_args *args, char *entry)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf kept = {0};
	struct mu_err err = {0};

	(void)cli_environment_make(cli_args_value(args, OPT_export), (char *[]){entry, NULL}, &kept, &err);
	for (size_t at = 0; at < kept.len; at += strlen((char *)kept.data + at) + 1)
		if (strcmp((char *)kept.data + at, entry) == 0)
			return true;
	return strncmp(entry, "SLURM_", strlen("SLURM_")) == 0;
}

/* Makes in ENV the changes by which the process's environment differs from BEFORE. */
static char **repeat_changes(char **env, char *const *before, const struct cli_args *args,
			     struct mu_arena *arena)
{
	for (char **entry = environ; entry && *entry; entry++)
		if (env_list_get(before, *entry) != env_list_get(environ, *entry) &&
		    is_exported(args, *entry))
			env = env_list_put(env, *entry, arena);
	for (; *before; before++)
		if (!env_list_get(environ, *before))
			env = env_list_put(
			    env, mu_arena_printf(arena, "%.*s", (int)strcspn(*before, "="), *before), arena);
	return env;
}

static Mu__ComponentRange *component_range(const struct srun *s, const struct srun *part)
{
	Mu__ComponentRange range = MU__COMPONENT_RANGE__INIT;

	for (const struct srun *earlier = s->part; earlier < part; earlier++) {
		range.first_node += earlier->granted->whole->nodes;
		range.first_task += earlier->granted->whole->ntasks;
	}
	range.nodes = part->granted->whole->nodes;
	range.tasks = part->granted->whole->ntasks;
	return mu_arena_dup(&s->cli->arena, &range, sizeof range);
}

static void update_request(Mu__StepAsk *ask, char *const *before, const struct cli_args *args,
			   struct mu_arena *arena)
{
	static const char option[] = MU_SPANK_PREFIX MU_SPANK_OPTION;
	const char *node_debug = cli_args_value(args, OPT_slurmd_debug);
	char **env = (char **)mu_arena_alloc(arena, (ask->n_env + 1) * sizeof *env);

	for (size_t i = 0; i < ask->n_env; i++)
		env[i] = (char *)ask->env[i].data;
	env = repeat_changes(env, before, args, arena);
	if (node_debug)
		env = env_list_put(env, mu_arena_printf(arena, "SLURMD_DEBUG=%s", node_debug), arena);
	/* As in Slurm, an option of one component holds for all. But each keeps its own value. */
	for (const struct plugin_option *o = plugins.options; o; o = o->next)
		if (o->given)
			env = env_list_put(env,
					   mu_arena_printf(arena, "%s=%s", o->variable,
							   o->value ? o->value : MU_SPANK_NO_VALUE),
					   arena);
	for (char *const *job_env = args->plugins.env; job_env && *job_env; job_env++)
		if (strncmp(*job_env, option, strlen(option)) == 0)
			env = env_list_put(env, *job_env + strlen(MU_SPANK_PREFIX), arena);
	ask->n_env = env_list_count(env);
	ask->env = mu_arena_alloc(arena, (ask->n_env + 1) * sizeof *ask->env);
	for (size_t i = 0; i < ask->n_env; i++)
		ask->env[i] = (ProtobufCBinaryData){strlen(env[i]), (uint8_t *)env[i]};
}

int srun_site_plugins(struct srun *s, const struct srun *part, Mu__StepAsk *ask, struct mu_err *err)
{
	static char *
	    *before; /* the environment before the first call: one component's changes hold for later ones */

	if (!plugins.first)
		return 0;
	if (!before) {
		export_step(s);
		before = (char **)mu_arena_dup(&plugins.arena, (void *)environ,
					       (env_list_count(environ) + 1) * sizeof *environ);
	}
	plugins.job = (struct plugin_job){.uid = getuid(),
					  .gid = getgid(),
					  .id = part->job.job,
					  .step = s->granted->step,
					  .nodes = (uint32_t)part->granted->n_node,
					  .total_tasks = count_tasks(part->granted)};
	plugins.job.argv =
	    (char **)mu_arena_alloc(&plugins.arena, (part->args->word_count + 1) * sizeof(char *));
	for (size_t i = 0; i < part->args->word_count; i++)
		plugins.job.argv[i] = part->args->words[i];
	plugins.control_env = part->args->plugins.env;
	int rc = plugins_call(PLUGIN_LOCAL_USER_INIT, err);

	s->site_failed = rc != 0;
	ask->component_range = part == s ? NULL : component_range(s, part);
	update_request(ask, before, part->args, &s->cli->arena);
	return rc;
}
