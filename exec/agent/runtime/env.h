/* exec/agent/runtime/env.h: the environment of batch scripts and steps: what the user sent, and the variables of env.def
 * over it. Owns: the table env.def. Pure but for the cached look-up of a user who sent no HOME or SHELL. */
#ifndef EXEC_ENV_H
#define EXEC_ENV_H

#include <stdint.h>

#include "exec/hardware/gpu_names.h"
#include "exec/hardware/inventory.h"
#include "exec/common/shepherd.pb-c.h"
#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/schema/orders.pb-c.h"
#include "proto/schema/wire.pb-c.h"

/* What the table takes from the agent. */
struct exe_env_words {
	const char *cluster, *node, *conf_path;
	const char *mpi_params; /* MpiParams; may be NULL */
	const char *progress_file; /* NULL: the run has none */
	const char *propagate, *propagate_except; /* PropagateResourceLimits...; NULL: all, and none */
	uint32_t
	    *ret_defaults; /* NULL, or how many entries at the end only fill gaps: HOME, SHELL, PATH ... */
	struct exe_inventory *inventory; /* NULL: nothing is known of the devices */
	bool open_devices; /* jobs see every device of the node: theirs are named by the node's numbers */
	bool pack;	   /* CR_Pack_Nodes */
	bool only_memory;  /* CR_Memory: select/linear allocates whole nodes and counts their memory */
	bool oom_kill_step; /* TaskPluginParam=OOMKillStep */
	uint32_t vsize_percent; /* VSizeFactor */
	bool nvidia_variable; /* NVIDIA_VISIBLE_DEVICES is set */
	const Mu__StepAsk *ask;			   /* of a step; else NULL */
	const char *cpu_bind_type, *cpu_bind_list; /* of a step; NULL: its tasks are not bound */
	bool is_for_site; /* for a site's program, such as a Prolog, and not for the job */
	/* Filled by exe_env_build. */
	uint32_t step_cpus;
	const char *submit_dir, *umask;
	const char *gpus, *step_gpus, *step_gtids;
	struct exe_gpu_names visible;
	const char *distribution, *plane_size;
	uint32_t step_ntasks;
	const char *step_tasks_per_node;
	const char *het_node_list, *het_cpus_per_node; /* of all components that a step spans; NULL: it has one */
	uint32_t het_nodes;
	uint32_t gpu_count, shard_count, mps_percent;
	uint32_t array_count, array_min, array_max, array_step;
};

/* 0 if exe_env_build has all it needs for BASE. MU_EBUSY while the user's home and shell are being looked up: ask
 * again after EXE_ENV_RETRY_USEC. MU_ETIMEOUT when that has taken too long. Never blocks. */
enum { EXE_ENV_RETRY_USEC = 10000 };
int exe_env_ready(const Mu__AttemptOrder *o, struct mu_view base, struct mu_err *err);

/* Environment of the batch script (STEP NULL) or of a step: the user's block BASE (NAME=VALUE, each ended by
 * a NUL byte; of the limits in it those that are propagated), then the table, later ones winning. A step's
 * devices are those of STEP->gres. RET and its strings lie in ARENA. */
void exe_env_build(const Mu__AttemptOrder *o, const struct exe_env_words *words, const Mu__StepOrder *step,
		   struct mu_view base, struct mu_arena *arena, ProtobufCBinaryData **ret, size_t *ret_count);

/* The home and shell of the job's user: those that enable_nss_slurm has sent, or else as user_cache_get. */
struct user_record;
int exe_env_user(const Mu__AttemptOrder *o, struct mu_arena *arena, struct user_record *ret, struct mu_err *err);

#endif
