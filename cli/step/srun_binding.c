/* cli/step/srun_binding.c: see srun_binding.h. */
#include "cli/step/srun_binding.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cli/client/message.h"
#include "proto/config/keys.h"
#include "proto/layout/near.h"
#include "proto/layout/request.h"

bool srun_asks_for_devices(const struct cli_args *args)
{
	return cli_args_on_line(args, OPT_gpus) || cli_args_on_line(args, OPT_gpus_per_node) ||
	       cli_args_on_line(args, OPT_gres) || cli_args_on_line(args, OPT_gpus_per_task) ||
	       (cli_args_on_line(args, OPT_tres_per_task) &&
		strstr(cli_args_value(args, OPT_tres_per_task), "gres"));
}

static const char *value_in_effect(const struct cli_args *args, int option)
{
	return cli_args_on_line(args, option) || !srun_asks_for_devices(args) ? cli_args_value(args, option)
									      : NULL;
}

/* The job's --gpu-bind also applies to a step with its own GPUs, unless it lists GPUs, which that step may lack. */
static const char *gpu_bind_in_effect(const struct cli_args *args)
{
	const char *value = cli_args_value(args, OPT_gpu_bind);

	if (cli_args_on_line(args, OPT_tres_bind) && !cli_args_on_line(args, OPT_gpu_bind))
		return NULL;
	if (value && (strcasestr(value, "map") || strcasestr(value, "mask")))
		return value_in_effect(args, OPT_gpu_bind);
	return value;
}

static const char *inherited_value(const struct cli_args *args, int option)
{
	for (size_t i = 0; i < args->count; i++)
		if (args->given[i].level == CLI_ENVIRONMENT && (int)args->given[i].option->id == option)
			return args->given[i].value;
	return NULL;
}

/* --tres-bind, unless it is only a SLURM_TRES_BIND that repeats the job's other options. */
static const char *explicit_tres_bind(const struct cli_args *args, struct mu_arena *arena)
{
	struct mu_gpu_options job = {.gpu_bind = inherited_value(args, OPT_gpu_bind),
				     .ntasks_per_gpu = inherited_value(args, OPT_ntasks_per_gpu),
				     .gpus_per_task = inherited_value(args, OPT_gpus_per_task)};
	const char *value = cli_args_value(args, OPT_tres_bind), *implied = mu_tres_bind_of(&job, arena);

	return value && implied && !cli_args_on_line(args, OPT_tres_bind) && strcmp(value, implied) == 0
		   ? NULL
		   : value;
}

static void export_variable(const char *name, const char *value)
{
	if (value)
		setenv(name, value, 1);
	else
		unsetenv(name);
}

/* LIST has bindings joined by "+". Gives the first for GPUs or their shares, or NULL, and warns about the others. */
static int choose_binding(struct cli *c, const char *list, const char **ret, struct mu_err *err)
{
	const char *chosen = NULL;

	for (char *rest = mu_arena_strdup(&c->arena, list); rest;) {
		const char *item = strsep(&rest, "+");
		bool is_for_gpus = strncasecmp(item, "gres/gpu:", 9) == 0 || mu_gpu_bind_is_for_shares(item);

		if (strncasecmp(item, "gres/", 5) != 0 || !strchr(item, ':'))
			return mu_fail(err, MU_EINVAL,
				       "--tres-bind=%s: use gres/NAME:TYPE, and join several with +", list);
		if (is_for_gpus && !chosen)
			chosen = item;
		else
			cli_warning(
			    c,
			    "--tres-bind=%s is ignored: tasks are bound to only one of gpu, shard and mps; "
			    "for GPUs, write gres/gpu:TYPE",
			    item);
	}
	*ret = chosen;
	return 0;
}

static int fill_gpu_binding(struct srun *s, Mu__StepAsk *ask, const Mu__JobSpec *spec, struct mu_err *err)
{
	const struct cli_args *args = &s->all_args;
	struct mu_arena *arena = &s->cli->arena;
	struct mu_gpu_options o = {.gpu_bind = gpu_bind_in_effect(args),
				   .tres_bind = explicit_tres_bind(args, arena),
				   .ntasks_per_gpu = value_in_effect(args, OPT_ntasks_per_gpu),
				   .gpus_per_task = value_in_effect(args, OPT_gpus_per_task)};
	struct mu_near near = {0};

	if (o.tres_bind && *o.tres_bind && choose_binding(s->cli, o.tres_bind, &o.tres_bind, err))
		return err->code;
	uint64_t task_gpus = mu_gpu_count(spec->gres_task, spec->n_gres_task);

	if (cli_args_has(s->args, OPT_tres_per_task) && task_gpus)
		o.gpus_per_task = mu_arena_printf(arena, "%llu", (unsigned long long)task_gpus);
	export_variable("SLURM_GPUS_PER_TASK", o.gpus_per_task);
	export_variable("SLURM_NTASKS_PER_GPU", o.ntasks_per_gpu);
	export_variable("SLURM_NTASKS_PER_TRES", o.ntasks_per_gpu);
	export_variable("SLURM_GPU_BIND", o.gpu_bind);
	export_variable("SLURM_TRES_BIND", mu_tres_bind_of(&o, arena));
	/* The nodes add the job's values of these. */
	export_variable("SLURM_GPUS_PER_NODE", value_in_effect(args, OPT_gpus_per_node));
	unsetenv("SLURM_TRES_PER_TASK");
	o.accel_bind = cli_args_value(args, OPT_accel_bind);
	ask->gpu_bind = (char *)mu_tres_bind_of(&o, arena);
	int rc = ask->gpu_bind ? mu_gpu_bind_parse(ask->gpu_bind, arena, &near, err) : 0;

	mu_bind_free(&near.list);
	return rc;
}

static const char *implied_cpu_binding(const struct srun *s, const Mu__StepAsk *ask)
{
	const char *per_core =
	    cli_args_value(ask->inherit_request ? &s->all_args : s->args, OPT_ntasks_per_core);
	unsigned long tasks = per_core ? strtoul(per_core, NULL, 10) : 0;

	if (ask->threads_per_core || cli_args_has(&s->all_args, OPT_threads_per_core))
		return NULL; /* The nodes then bind to threads. */
	if (tasks)
		return tasks == 1 ? "cores" : "threads";
	return cli_args_on_line(s->args, OPT_ntasks_per_socket) ? "sockets" : NULL;
}

static const char *cpu_binding(const struct srun *s, const Mu__StepAsk *ask)
{
	const char *given = cli_args_value(s->args, OPT_cpu_bind), *implied = implied_cpu_binding(s, ask);

	if (!given)
		given = cli_args_value(s->args, OPT_cpu_bind_old);
	if (given && implied && (strcasecmp(given, "verbose") == 0 || strcasecmp(given, "v") == 0))
		return mu_arena_printf(&s->cli->arena, "verbose,%s", implied);
	return given ? given : implied;
}

/* Describes --mem-bind=TEXT, parsed as NEAR, to the tasks. Without TEXT, removes the variables. */
static void export_memory_binding(const char *text, const struct mu_near *near, struct mu_arena *arena)
{
	static const char *const types[] = {[MU_NEAR_NONE] = "",
					    [MU_NEAR_LOCAL] = "local",
					    [MU_NEAR_RANK] = "rank",
					    [MU_NEAR_MAP] = "map_mem:",
					    [MU_NEAR_MASK] = "mask_mem:"};
	bool none = text && (mu_list_has(text, "none") || mu_list_has(text, "no"));
	const char *type = none ? "none" : types[near->kind], *list = mu_bind_list_text(&near->list, arena);
	const char *verbose = near->verbose ? "verbose" : "quiet";
	const char *all = mu_arena_printf(arena, "%s%s%s%s%s", verbose, near->prefer ? ",prefer" : "",
					  *type ? "," : "", type, list);

	export_variable("SLURM_MEM_BIND", text ? all : NULL);
	export_variable("SLURM_MEM_BIND_TYPE", text ? type : NULL);
	export_variable("SLURM_MEM_BIND_LIST", text ? list : NULL);
	export_variable("SLURM_MEM_BIND_VERBOSE", text ? verbose : NULL);
	export_variable("SLURM_MEM_BIND_PREFER", near->prefer ? "prefer" : NULL);
	export_variable("SLURM_MEM_BIND_SORT", near->sort ? "sort" : NULL);
}

/* Of several --mem-bind, the last one with a type holds, after those that have only words such as "verbose". */
static const char *joined_memory_binding(const struct cli_args *args, struct mu_arena *arena)
{
	const char *words = "", *typed = NULL;

	for (size_t i = 0; i < args->count; i++) {
		const struct cli_given *g = &args->given[i];
		struct mu_near near = {0};

		if (g->level != CLI_LINE || g->option->id != OPT_mem_bind)
			continue;
		if (mu_mem_bind_parse(g->value, arena, &near, NULL) || near.kind != MU_NEAR_NONE ||
		    mu_list_has(g->value, "none") || mu_list_has(g->value, "no"))
			typed = g->value;
		else
			words = mu_arena_printf(arena, "%s%s,", words, g->value);
		mu_bind_free(&near.list);
	}
	return typed ? mu_arena_printf(arena, "%s%s", words, typed) : cli_args_value(args, OPT_mem_bind);
}

static int fill_memory_binding(struct srun *s, Mu__StepAsk *ask, struct mu_err *err)
{
	struct mu_arena *arena = &s->cli->arena;
	const char *text = joined_memory_binding(s->args, arena),
		   *inherited = inherited_value(s->args, OPT_mem_bind);
	struct mu_near near = {0};

	if (text && !*text)
		text = NULL;
	if (text && inherited && mu_list_has(inherited, "verbose"))
		text = mu_arena_printf(arena, "verbose,%s", text);
	int rc = text ? mu_mem_bind_parse(text, arena, &near, err) : 0;

	ask->mem_bind = (char *)text;
	if (!rc)
		export_memory_binding(text, &near, arena);
	mu_bind_free(&near.list);
	return rc;
}

int srun_fill_binding(struct srun *s, Mu__StepAsk *ask, const Mu__JobSpec *spec, struct mu_err *err)
{
	int rc = fill_gpu_binding(s, ask, spec, err);

	ask->has_threads_per_core = spec->has_threads_per_core;
	ask->threads_per_core = spec->threads_per_core;
	ask->cpu_bind = (char *)cpu_binding(s, ask);
	return rc ? rc : fill_memory_binding(s, ask, err);
}
