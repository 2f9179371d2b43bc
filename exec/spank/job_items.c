/* exec/spank/job_items.c: see job_items.h. */
#include "exec/spank/job_items.h"

#include <slurm/slurm.h>

#include "log/spank/env_list.h"
#include "log/spank/plugins.h"
#include "proto/value/spank_env.h"
#include "proto/value/states.h"

static char **strings(const ProtobufCBinaryData *word, size_t count)
{
	char **list = (char **)mu_arena_alloc(&plugins.arena, (count + 1) * sizeof *list);

	for (size_t i = 0; i < count; i++)
		list[i] = mu_arena_printf(&plugins.arena, "%.*s", (int)word[i].len,
					  word[i].len ? (const char *)word[i].data : "");
	return list;
}

/* A step's options come in its environment. Those of a batch script are the job's, and are passed on to its sruns.
 * The user decides how many variables there are, so this takes one pass. */
static void set_variables(const Mu__StepOrder *o)
{
	struct mu_arena *arena = &plugins.arena;
	size_t of_job = o->step >= MU_STEP_BATCH ? o->spank->n_job_env : 0,
	       size = (of_job + o->n_env + 1) * sizeof(char *);
	char **env = plugins.job.env = (char **)mu_arena_alloc(arena, size);
	char **control = plugins.control_env = (char **)mu_arena_alloc(arena, size);

	for (size_t i = 0; i < of_job; i++) {
		*control++ = o->spank->job_env[i];
		*env++ = mu_arena_printf(arena, "SLURM_%s", o->spank->job_env[i]);
	}
	for (char **entry = strings(o->env, o->n_env); *entry; entry++) {
		bool inherited = of_job && strncmp(*entry, "SLURM_" MU_SPANK_PREFIX,
						   strlen("SLURM_" MU_SPANK_PREFIX)) == 0;

		if (strncmp(*entry, MU_SPANK_OPTION, strlen(MU_SPANK_OPTION)) == 0)
			*control++ = mu_arena_printf(arena, MU_SPANK_PREFIX "%s", *entry);
		else if (!inherited || !env_list_get(plugins.control_env, *entry + strlen("SLURM_")))
			*env++ = *entry;
	}
}

/* As in Slurm, the items describe one component of a heterogeneous step, while the variables describe all of it.
 * RANGE comes from the user, so it must lie within the step and contain this node and its tasks. */
static void narrow_to_component(struct plugin_job *job, const Mu__ComponentRange *range)
{
	if (!range || range->nodes > job->nodes || range->tasks > job->total_tasks ||
	    job->node_index - range->first_node >= range->nodes)
		return;
	for (size_t i = 0; i < job->task_count; i++)
		if (job->task[i].rank - range->first_task >= range->tasks)
			return;
	job->nodes = range->nodes;
	job->node_index -= range->first_node;
	job->total_tasks = range->tasks;
	for (size_t i = 0; i < job->task_count; i++)
		job->task[i].rank -= range->first_task;
}

void job_items_set(const Mu__StepOrder *o)
{
	const Mu__SpankOrder *spank = o->spank;
	struct plugin_job *job = &plugins.job;

	*job = (struct plugin_job){
	    .uid = o->uid,
	    .gid = o->gid,
	    .groups = o->groups,
	    .group_count = o->n_groups,
	    .id = o->job,
	    .step = o->step,
	    .nodes = o->step_nodes,
	    .node_index = o->step_node_index,
	    .total_tasks = o->step_ntasks,
	    .cpus = o->cpus_count,
	    .cpus_per_task = o->cpus_per_task ? o->cpus_per_task : 1,
	    .restarts = spank->restarts,
	    .array_id = o->has_array ? o->array_job : o->job,
	    .array_task = o->has_array ? o->array_task : NO_VAL,
	    .job_mem_mib = spank->job_mem_mib,
	    .step_mem_mib = o->mem_mib ? o->mem_mib : spank->job_mem_mib,
	    .job_cores = spank->job_cores,
	    .step_cores = spank->step_cores,
	    .argv = strings(o->argv, o->n_argv),
	    .task_count = o->n_task ? o->n_task : 1,
	};
	job->task = mu_arena_alloc(&plugins.arena, job->task_count * sizeof *job->task);
	for (size_t i = 0; i < o->n_task; i++)
		job->task[i].rank = o->task[i];
	if (o->step == MU_STEP_BATCH) {
		job->total_tasks = spank->job_tasks;
		job->cpus_per_task = o->cpus_count;
	} else if (o->step == MU_STEP_EXTERN) {
		job->nodes = job->total_tasks = spank->job_nodes;
		job->node_index = job->task[0].rank = o->node_index;
	}
	set_variables(o);
	narrow_to_component(job, o->component_range);
}

int job_items_apply_options(struct mu_err *err)
{
	for (struct plugin_option *option = plugins.options; option; option = option->next) {
		char *text =
		    env_list_get(plugins.control_env,
				 mu_arena_printf(&plugins.arena, MU_SPANK_PREFIX "%s", option->variable));

		if (!text)
			continue;
		const char *value = plugins_option_value(&option->declared, text);

		if (!value && plugins.job.step == MU_STEP_BATCH) /* as in Slurm */
			value = "";
		if (plugins_set_option(option, value, err) == 0)
			continue;
		mu_wrap(err, "spank: plugin %s", option->plugin->file);
		if (option->plugin->entry->required)
			return err->code;
		plugins.log(PLUGIN_LOG_ERROR, err->text);
	}
	return 0;
}
