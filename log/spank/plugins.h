/* log/spank/plugins.h: loads SPANK plugins into this process and calls them. The plugin interface has functions
 * without a handle, so a process has one stack, which it never unloads. One thread. */
#ifndef LOG_SPANK_PLUGINS_H
#define LOG_SPANK_PLUGINS_H

#include <slurm/spank.h>
#include <stdint.h>
#include <sys/types.h>

#include "log/client/plugstack.h"

enum plugin_hook {
	PLUGIN_LOAD, /* its constructors */
	PLUGIN_OPTION,
	PLUGIN_INIT,
	PLUGIN_INIT_POST_OPT,
	PLUGIN_JOB_PROLOG,
	PLUGIN_LOCAL_USER_INIT,
	PLUGIN_USER_INIT,
	PLUGIN_TASK_INIT_PRIVILEGED,
	PLUGIN_TASK_POST_FORK,
	PLUGIN_TASK_INIT,
	PLUGIN_TASK_EXIT,
	PLUGIN_EXIT,
	PLUGIN_JOB_EPILOG,
	PLUGIN_SLURMD_EXIT,
	PLUGIN_HOOKS
};

enum plugin_log_level {
	PLUGIN_LOG_USER,
	PLUGIN_LOG_ERROR,
	PLUGIN_LOG_INFO,
	PLUGIN_LOG_VERBOSE,
	PLUGIN_LOG_DEBUG
};

/* One plugin. */
struct spank_handle {
	struct spank_handle *next;
	const struct plugstack_entry *entry;
	const char *name, *file; /* from SPANK_PLUGIN; without its directory */
	void *library;
};

struct plugin_option {
	struct plugin_option *next;
	struct spank_handle *plugin;
	struct spank_option declared;
	const char *variable; /* see proto/value/spank_env.h */
	bool given;
	char *value; /* may be NULL */
};

struct plugin_task {
	uint32_t rank;
	pid_t pid;
	int status;
};

/* The values of spank_get_item. */
struct plugin_job {
	uint32_t uid, gid, id, step, nodes, node_index, total_tasks, cpus, cpus_per_task, restarts, array_id,
	    array_task;
	uint64_t job_mem_mib, step_mem_mib;
	char *job_cores, *step_cores;
	gid_t *groups;
	size_t group_count, task_count;
	struct plugin_task *task; /* on this node */
	char **argv, **env;	  /* plugins may replace these two */
};

struct plugins {
	/* The program sets these. */
	spank_context_t context;
	void (*log)(enum plugin_log_level level, const char *text);
	void (*on_enter)(const char *file, enum plugin_hook hook); /* these two: around all plugin code */
	void (*on_leave)(void);
	struct plugin_job job;
	struct plugin_task *task; /* that the next call is about, or NULL */

	struct mu_arena arena;
	struct spank_handle *first;
	struct plugin_option *options; /* in the order of registration */
	char **control_env;	       /* as in JobSpec.spank_env */
	enum plugin_hook hook;	       /* the latest */
};

extern struct plugins plugins;

/* Such as "task_init". */
const char *plugins_hook_name(enum plugin_hook hook);

/* STACK needs its path, plugin_dir and admin. Fails if a required plugin cannot be loaded. */
int plugins_load(struct plugstack stack, struct mu_err *err);

/* Calls HOOK of each plugin, until a required one fails. */
int plugins_call(enum plugin_hook hook, struct mu_err *err);

spank_err_t plugins_add_option(struct spank_handle *plugin, const struct spank_option *option);
const char *plugins_option_variable(const struct spank_handle *plugin, const char *option);
/* The value that the TEXT of OPTION's variable stands for. */
char *plugins_option_value(const struct spank_option *option, char *text);
/* Records VALUE (may be NULL) and passes it to the plugin. MU_ESYNTAX if that refuses it. */
int plugins_set_option(struct plugin_option *option, const char *value, struct mu_err *err);

#endif
