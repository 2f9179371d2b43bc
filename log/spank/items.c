/* log/spank/items.c: spank_get_item. Its error codes are those that Slurm 24.11 gives. */
#include <stdarg.h>
#include <unistd.h>

#include "log/spank/env_list.h"
#include "log/spank/plugins.h"

static spank_err_t check_context(spank_item_t item)
{
	bool of_user = item == S_JOB_UID || item == S_JOB_GID;
	bool of_step = item == S_JOB_ID || item == S_JOB_STEPID || item == S_JOB_NNODES ||
		       item == S_JOB_TOTAL_TASK_COUNT || item == S_JOB_ARGV || item == S_JOB_ENV;

	if (plugins.context == S_CTX_REMOTE || (item >= S_SLURM_VERSION && item <= S_SLURM_VERSION_MICRO))
		return ESPANK_SUCCESS;
	if (plugins.context == S_CTX_SLURMD)
		return ESPANK_NOT_AVAIL;
	if (plugins.context == S_CTX_JOB_SCRIPT)
		return of_user || item == S_JOB_ID ? ESPANK_SUCCESS : ESPANK_NOT_AVAIL;
	if (!of_user && !of_step)
		return ESPANK_NOT_REMOTE;
	if (plugins.context == S_CTX_ALLOCATOR && of_step)
		return ESPANK_BAD_ARG;
	return plugins.hook == PLUGIN_LOCAL_USER_INIT ? ESPANK_SUCCESS : ESPANK_NOT_AVAIL;
}

static spank_err_t translate_task(spank_item_t item, uint32_t key, uint32_t *ret)
{
	bool by_pid = item == S_JOB_PID_TO_GLOBAL_ID || item == S_JOB_PID_TO_LOCAL_ID;
	bool to_rank = item == S_JOB_PID_TO_GLOBAL_ID || item == S_JOB_LOCAL_TO_GLOBAL_ID;

	if (!ret || (item == S_JOB_GLOBAL_TO_LOCAL_ID && key >= plugins.job.total_tasks))
		return ESPANK_BAD_ARG;
	if (by_pid && plugins.hook != PLUGIN_TASK_POST_FORK && plugins.hook < PLUGIN_TASK_EXIT)
		return ESPANK_NOT_EXECD;
	for (uint32_t i = 0; i < plugins.job.task_count; i++) {
		const struct plugin_task *task = &plugins.job.task[i];
		uint32_t number = to_rank ? i : task->rank;

		if (key == (by_pid ? (uint32_t)task->pid : number)) {
			*ret = to_rank ? task->rank : i;
			return ESPANK_SUCCESS;
		}
	}
	return ESPANK_NOEXIST;
}

#define ITEM(name, type, value)               \
	case name:                            \
		*(type *)ret = (type)(value); \
		return ESPANK_SUCCESS

static spank_err_t get_value(spank_item_t item, void *ret)
{
	const struct plugin_job *job = &plugins.job;
	const struct plugin_task *task = plugins.task;

	if (!ret)
		return ESPANK_BAD_ARG;
	if ((item >= S_TASK_ID && item <= S_TASK_PID && !task) ||
	    (item == S_TASK_EXIT_STATUS && plugins.hook != PLUGIN_TASK_EXIT))
		return ESPANK_NOT_TASK;
	switch (item) {
		ITEM(S_JOB_UID, uid_t, job->uid);
		ITEM(S_JOB_GID, gid_t, job->gid);
		ITEM(S_JOB_ID, uint32_t, job->id);
		ITEM(S_JOB_STEPID, uint32_t, job->step);
		ITEM(S_JOB_NNODES, uint32_t, job->nodes);
		ITEM(S_JOB_NODEID, uint32_t, job->node_index);
		ITEM(S_JOB_LOCAL_TASK_COUNT, uint32_t, job->task_count);
		ITEM(S_JOB_TOTAL_TASK_COUNT, uint32_t, job->total_tasks);
		ITEM(S_JOB_NCPUS, uint16_t, job->cpus);
		ITEM(S_JOB_ENV, char **, plugins.context == S_CTX_LOCAL ? environ : job->env);
		ITEM(S_TASK_ID, int, task - job->task);
		ITEM(S_TASK_GLOBAL_ID, uint32_t, task->rank);
		ITEM(S_TASK_EXIT_STATUS, int, task->status);
		ITEM(S_TASK_PID, pid_t, task->pid);
		ITEM(S_SLURM_VERSION, char *, "24.11.0");
		ITEM(S_SLURM_VERSION_MAJOR, char *, "24");
		ITEM(S_SLURM_VERSION_MINOR, char *, "11");
		ITEM(S_SLURM_VERSION_MICRO, char *, "0");
		ITEM(S_STEP_CPUS_PER_TASK, uint32_t, job->cpus_per_task);
		ITEM(S_JOB_ALLOC_CORES, char *, job->job_cores);
		ITEM(S_JOB_ALLOC_MEM, uint64_t, job->job_mem_mib);
		ITEM(S_STEP_ALLOC_CORES, char *, job->step_cores);
		ITEM(S_STEP_ALLOC_MEM, uint64_t, job->step_mem_mib);
		ITEM(S_SLURM_RESTART_COUNT, uint32_t, job->restarts);
		ITEM(S_JOB_ARRAY_ID, uint32_t, job->array_id);
		ITEM(S_JOB_ARRAY_TASK_ID, uint32_t, job->array_task);
	default:
		return ESPANK_BAD_ARG;
	}
}
_Static_assert(SLURM_VERSION_NUMBER == SLURM_VERSION_NUM(24, 11, 0), "the items give the header's version");

spank_err_t spank_get_item(spank_t handle, spank_item_t item, ...)
{
	spank_err_t rc = handle ? check_context(item) : ESPANK_BAD_ARG;
	va_list args;

	if (rc)
		return rc;
	va_start(args, item);
	if (item == S_JOB_ARGV) {
		*va_arg(args, int *) = (int)env_list_count(plugins.job.argv);
		*va_arg(args, char ***) = plugins.job.argv;
	} else if (item == S_JOB_SUPPLEMENTARY_GIDS) {
		*va_arg(args, gid_t **) = plugins.job.groups;
		*va_arg(args, int *) = (int)plugins.job.group_count;
	} else if (item >= S_JOB_PID_TO_GLOBAL_ID && item <= S_JOB_GLOBAL_TO_LOCAL_ID) {
		uint32_t key = va_arg(args, uint32_t);

		rc = translate_task(item, key, va_arg(args, uint32_t *));
	} else {
		rc = get_value(item, va_arg(args, void *));
	}
	va_end(args);
	return rc;
}
