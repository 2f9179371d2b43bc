/* slurm/spank.h: Muster's interface for SPANK plugins. It is source and binary compatible with Slurm 24.11.
 * Build a plugin with: cc -shared -fPIC -o name.so name.c */
#ifndef MUSTER_SPANK_H
#define MUSTER_SPANK_H

#include <slurm/slurm_errno.h>
#include <slurm/slurm_version.h>

/* Write this once in each plugin. NAME is a bare word. */
#define SPANK_PLUGIN(name, version)                        \
	const char plugin_type[] = "spank";                \
	const char plugin_name[] = #name;                  \
	const unsigned int spank_plugin_version = version; \
	const unsigned int plugin_version = SLURM_VERSION_NUMBER;

#ifdef __cplusplus
extern "C" {
#endif

typedef struct spank_handle *spank_t;
typedef slurm_err_t spank_err_t;

typedef enum spank_context {
	S_CTX_ERROR = 0,
	S_CTX_LOCAL = 1,     /* srun */
	S_CTX_REMOTE = 2,    /* the step daemon and its tasks */
	S_CTX_ALLOCATOR = 3, /* sbatch, salloc and scrontab */
	S_CTX_SLURMD = 4,    /* a child of the node's agent */
	S_CTX_JOB_SCRIPT = 5 /* a new process before each Prolog and Epilog */
} spank_context_t;
#define HAVE_S_CTX_JOB_SCRIPT 1
#define HAVE_S_CTX_SLURMD 1

spank_context_t spank_context(void);
/* 1 in the remote context, 0 in others, and -1 for an invalid handle. */
int spank_remote(spank_t handle);

/* Callbacks, in the order of a job's life. Define those that you need. ARGV has the plugin's arguments from
 * plugstack.conf. Return 0, or -1 to fail. On nodes they run as root unless noted. */
typedef int spank_f(spank_t handle, int argc, char *argv[]);
extern spank_f slurm_spank_init;		 /* every context but job_script */
extern spank_f slurm_spank_init_post_opt;	 /* local, allocator, remote: the options are known */
extern spank_f slurm_spank_job_prolog;		 /* job_script */
extern spank_f slurm_spank_local_user_init;	 /* local: the step has its ID */
extern spank_f slurm_spank_user_init;		 /* step daemon, with the user's effective IDs */
extern spank_f slurm_spank_task_init_privileged; /* each task's process */
extern spank_f slurm_spank_task_post_fork;	 /* step daemon, for each task */
extern spank_f slurm_spank_task_init;		 /* each task's process, as the user */
extern spank_f slurm_spank_task_exit;		 /* step daemon, for each task */
extern spank_f slurm_spank_exit;		 /* local, allocator, remote */
extern spank_f slurm_spank_job_epilog;		 /* job_script */
extern spank_f slurm_spank_slurmd_exit;		 /* slurmd */

/* 1 if NAME is one of the callbacks above, 0 if not, and -1 for NULL. */
int spank_symbol_supported(const char *name);

/* Each comment gives the further arguments of spank_get_item. Strings and arrays are borrowed. */
typedef enum spank_item {
	S_JOB_UID = 0,		       /* uid_t * */
	S_JOB_GID = 1,		       /* gid_t * */
	S_JOB_ID = 2,		       /* uint32_t * */
	S_JOB_STEPID = 3,	       /* uint32_t * */
	S_JOB_NNODES = 4,	       /* uint32_t *: of the step; 0 for a batch script */
	S_JOB_NODEID = 5,	       /* uint32_t * */
	S_JOB_LOCAL_TASK_COUNT = 6,    /* uint32_t * */
	S_JOB_TOTAL_TASK_COUNT = 7,    /* uint32_t * */
	S_JOB_NCPUS = 8,	       /* uint16_t *: on this node */
	S_JOB_ARGV = 9,		       /* int *, char *** */
	S_JOB_ENV = 10,		       /* char *** */
	S_TASK_ID = 11,		       /* int *: on this node */
	S_TASK_GLOBAL_ID = 12,	       /* uint32_t * */
	S_TASK_EXIT_STATUS = 13,       /* int *: as from wait(2) */
	S_TASK_PID = 14,	       /* pid_t * */
	S_JOB_PID_TO_GLOBAL_ID = 15,   /* pid_t, uint32_t * */
	S_JOB_PID_TO_LOCAL_ID = 16,    /* pid_t, uint32_t * */
	S_JOB_LOCAL_TO_GLOBAL_ID = 17, /* uint32_t, uint32_t * */
	S_JOB_GLOBAL_TO_LOCAL_ID = 18, /* uint32_t, uint32_t * */
	S_JOB_SUPPLEMENTARY_GIDS = 19, /* gid_t **, int * */
	S_SLURM_VERSION = 20,	       /* char ** */
	S_SLURM_VERSION_MAJOR = 21,    /* char ** */
	S_SLURM_VERSION_MINOR = 22,    /* char ** */
	S_SLURM_VERSION_MICRO = 23,    /* char ** */
	S_STEP_CPUS_PER_TASK = 24,     /* uint32_t * */
	S_JOB_ALLOC_CORES = 25,	       /* char **: such as "0-3,8" */
	S_JOB_ALLOC_MEM = 26,	       /* uint64_t *: MiB */
	S_STEP_ALLOC_CORES = 27,       /* char ** */
	S_STEP_ALLOC_MEM = 28,	       /* uint64_t *: MiB */
	S_SLURM_RESTART_COUNT = 29,    /* uint32_t * */
	S_JOB_ARRAY_ID = 30,	       /* uint32_t * */
	S_JOB_ARRAY_TASK_ID = 31       /* uint32_t * */
} spank_item_t;

/* The remote context has all items. job_script has the first three. local_user_init also has the step's ID, node
 * count, total task count, arguments and environment. The version is available everywhere. */
spank_err_t spank_get_item(spank_t handle, spank_item_t item, ...);

/* Called for each use of an option in a command, and for the last one on each node. Return 0 to accept VALUE. */
typedef int (*spank_opt_cb_f)(int val, const char *value, int remote);

struct spank_option {
	char *name;	   /* without the dashes */
	char *arginfo;	   /* for --help: a name for the value */
	char *usage;	   /* for --help */
	int has_arg;	   /* 0: no value; 1: required; 2: optional */
	int val;	   /* passed to CB */
	spank_opt_cb_f cb; /* may be NULL */
};
#define SPANK_OPTION_MAXLEN 75

/* A plugin may define this table for srun. sbatch and salloc know only registered options. */
extern struct spank_option spank_options[];
/* clang-format off */
#define SPANK_OPTIONS_TABLE_END {0, 0, 0, 0, 0, 0}
/* clang-format on */

/* Only in slurm_spank_init. OPTION is copied. */
spank_err_t spank_option_register(spank_t handle, struct spank_option *option);
/* ESPANK_ERROR if the user did not give OPTION. Not available in init, init_post_opt, task_post_fork or exit. */
spank_err_t spank_option_getopt(spank_t handle, struct spank_option *option, char **ret_value);

/* The tasks' environment, in the remote context. In a command, use getenv(3) and setenv(3). */
spank_err_t spank_getenv(spank_t handle, const char *name, char *out, int size);
spank_err_t spank_setenv(spank_t handle, const char *name, const char *value, int overwrite);
spank_err_t spank_unsetenv(spank_t handle, const char *name);

/* Variables that prologs and epilogs get as SPANK_NAME. Set them in a command, before the job is submitted. */
spank_err_t spank_job_control_getenv(spank_t handle, const char *name, char *out, int size);
spank_err_t spank_job_control_setenv(spank_t handle, const char *name, const char *value, int overwrite);
spank_err_t spank_job_control_unsetenv(spank_t handle, const char *name);

/* Puts words in front of the task's command. Only in task_init and task_init_privileged. */
spank_err_t spank_prepend_task_argv(spank_t handle, int argc, const char *argv[]);

const char *spank_strerror(spank_err_t code);

/* The user sees the first two, the second without a prefix. The others go to SlurmdLogFile, or to a command's
 * standard error, depending on the log level. */
void slurm_error(const char *format, ...) __attribute__((format(printf, 1, 2)));
void slurm_spank_log(const char *format, ...) __attribute__((format(printf, 1, 2)));
void slurm_info(const char *format, ...) __attribute__((format(printf, 1, 2)));
void slurm_verbose(const char *format, ...) __attribute__((format(printf, 1, 2)));
void slurm_debug(const char *format, ...) __attribute__((format(printf, 1, 2)));
void slurm_debug2(const char *format, ...) __attribute__((format(printf, 1, 2)));
void slurm_debug3(const char *format, ...) __attribute__((format(printf, 1, 2)));

#ifdef __cplusplus
}
#endif

#endif
