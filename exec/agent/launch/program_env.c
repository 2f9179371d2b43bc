/* exec/agent/launch/program_env.c: see program_env.h. tests/compat/cases/programs.py compares it with Slurm. */
#include "exec/agent/launch/program_env.h"

#include <string.h>

#include "exec/agent/launch/plugin_host.h"
#include "exec/common/spool.h"
#include "exec/common/shepherd.h"
#include "proto/layout/layout.h"
#include "proto/value/hostlist.h"
#include "proto/value/spec_hints.h"
#include "proto/value/states.h"

enum {
	ENTRY_BYTES_MAX = 128 * 1024 - 1, /* execve(2) */
	UNLIMITED_SEC = 365 * 24 * 3600,  /* as in the EndTime of scontrol */
	HET_NODES_MAX = 1 << 20
};

static void put_entry(struct program_env *env, char *entry)
{
	size_t name_len = strcspn(entry, "=") + 1, at = 0;

	if (strlen(entry) > ENTRY_BYTES_MAX)
		return;
	while (at < env->count && strncmp(env->entry[at], entry, name_len) != 0)
		at++;
	if (at + 1 >= env->capacity) {
		env->capacity = 2 * env->capacity + 128;
		char **grown = (char **)mu_arena_alloc(env->arena, env->capacity * sizeof(char *));

		for (size_t i = 0; i < env->count; i++)
			grown[i] = env->entry[i];
		env->entry = grown;
	}
	env->entry[at] = entry;
	env->count += at == env->count;
	env->entry[env->count] = NULL;
}

void program_env_text(struct program_env *env, const char *name, const char *value)
{
	if (value && *value)
		put_entry(env, mu_arena_printf(env->arena, "%s=%s", name, value));
}

void program_env_number(struct program_env *env, const char *name, int64_t value)
{
	put_entry(env, mu_arena_printf(env->arena, "%s=%lld", name, (long long)value));
}

void program_env_node(struct program_env *env, const struct agent *a, const char *context)
{
	program_env_text(env, "PATH", "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin");
	program_env_text(env, "SLURM_SCRIPT_CONTEXT", context);
	program_env_text(env, "SLURMD_NODENAME", a->node);
	if (context)
		program_env_text(env, "SLURM_CLUSTER_NAME", a->cluster);
	program_env_text(env, "SLURM_CONF", a->conf_path);
}

void program_env_plugins(struct program_env *env, const Mu__JobSpec *spec)
{
	size_t count = 0;
	char **entry = plugin_host_job_env(spec, env->arena, &count);

	for (size_t i = 0; i < count; i++)
		put_entry(env, entry[i]);
}

static void put_script_variables(struct program_env *env, const struct exe_env_words *node,
				 const Mu__AttemptOrder *job)
{
	static const char *const prefixes[] = {"SLURM", "CUDA_", "NVIDIA_", "ROCR_", "GPU_", "ZE_"};
	struct exe_env_words words = *node;
	ProtobufCBinaryData *entry = NULL;
	size_t count = 0;

	words.open_devices = true; /* The program runs outside the job's cgroup. */
	words.is_for_site = true;
	exe_env_build(job, &words, NULL, (struct mu_view){NULL, 0}, env->arena, &entry, &count);
	for (size_t i = 0; i < count; i++) {
		if (strncmp((char *)entry[i].data, EXE_RLIMIT_PREFIX, strlen(EXE_RLIMIT_PREFIX)) == 0)
			continue;
		for (size_t k = 0; k < sizeof prefixes / sizeof *prefixes; k++)
			if (strncmp((char *)entry[i].data, prefixes[k], strlen(prefixes[k])) == 0)
				put_entry(env, (char *)entry[i].data);
	}
}

static const char *text_of(struct program_env *env, ProtobufCBinaryData bytes)
{
	return bytes.len ? mu_arena_printf(env->arena, "%.*s", (int)bytes.len, (const char *)bytes.data) : "";
}

/* Patterns such as %j are not expanded. */
static void put_file(struct program_env *env, const char *name, const char *dir, ProtobufCBinaryData file)
{
	const char *path = text_of(env, file);

	if (*path && *path != '/')
		path = mu_arena_printf(env->arena, "%s/%s", dir, path);
	program_env_text(env, name, path);
}

static void put_paths(struct program_env *env, const Mu__AttemptOrder *job)
{
	const Mu__JobSpec *spec = job->spec;
	const char *dir = text_of(env, spec->work_dir);

	program_env_text(env, "SLURM_JOB_WORK_DIR", dir);
	if (!spec->batch && !job->het_offset)
		return;
	program_env_text(env, "SLURM_JOB_STDIN", "/dev/null");
	put_file(env, "SLURM_JOB_STDIN", dir, spec->std_in);
	put_file(env, "SLURM_JOB_STDOUT", dir, spec->std_out);
	put_file(env, "SLURM_JOB_STDERR", dir, spec->std_err);
}

static const char *nodes_of_components(const Mu__AttemptOrder *job, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf lists = {0}, folded = {0};
	char **names = NULL;
	size_t count = 0;

	for (size_t i = 0; i < job->n_het; i++)
		if (job->het[i]->node_list)
			mu_buf_printf(&lists, "%s%s", lists.len ? "," : "", job->het[i]->node_list);
	if (!lists.len || mu_hostlist_expand((char *)lists.data, HET_NODES_MAX, arena, &names, &count, NULL))
		return NULL;
	mu_hostlist_fold_sorted((const char *const *)names, count, &folded);
	return mu_arena_strdup(arena, (char *)folded.data);
}

static void put_component(struct program_env *env, const Mu__AttemptOrder *job)
{
	const char *nodes = job->het_offset ? NULL : nodes_of_components(job, env->arena);

	program_env_number(env, "SLURM_HET_JOB_ID", job->het[0]->job);
	program_env_number(env, "SLURM_PACK_JOB_ID", job->het[0]->job);
	program_env_number(env, "SLURM_HET_JOB_OFFSET", job->het_offset);
	program_env_number(env, "SLURM_PACK_JOB_OFFSET", job->het_offset);
	program_env_text(env, "SLURM_HET_JOB_NODELIST", nodes);
	program_env_text(env, "SLURM_PACK_JOB_NODELIST", nodes);
}

void program_env_job(struct program_env *env, const struct exe_env_words *node, const Mu__AttemptOrder *job)
{
	const Mu__JobSpec *spec = job->spec;
	int64_t limit_sec = job->time_limit_sec > 0 ? job->time_limit_sec : UNLIMITED_SEC;

	put_script_variables(env, node, job);
	/* Unlike its tasks, the programs of a component get its own ID. */
	program_env_number(env, "SLURM_JOB_ID", job->job);
	program_env_number(env, "SLURM_JOBID", job->job);
	program_env_number(env, "SLURM_UID", job->uid);
	program_env_number(env, "SLURM_JOB_RESTART_COUNT", job->restarts + spec->slurm_restarts);
	program_env_number(env, "SLURM_JOB_CORE_SPEC_COUNT",
			   spec->thread_spec ? spec->thread_spec : spec->core_spec);
	program_env_text(env, "SLURM_JOB_CORE_SPEC_TYPE", spec->thread_spec ? "threads" : "cores");
	program_env_text(env, "SLURM_JOB_CONSTRAINTS", spec->features);
	program_env_text(env, "SLURM_JOB_LICENSES", spec->licenses);
	program_env_text(env, "SLURM_JOB_EXTRA", mu_spec_hint(spec, "extra"));
	program_env_text(env, "SLURM_JOB_COMMENT", spec->comment);
	program_env_text(env, "SLURM_JOB_GROUP", job->group);
	program_env_text(env, "SLURM_WCKEY", spec->wckey);
	if (mu_spec_counts_tasks(spec))
		program_env_number(env, "SLURM_JOB_NTASKS", job->ntasks);
	if (job->start_usec)
		program_env_number(env, "SLURM_JOB_END_TIME", job->start_usec / 1000000 + limit_sec);
	put_paths(env, job);
	if (job->n_het)
		put_component(env, job);
}

uint32_t program_end_state(const Mu__AttemptOrder *job, uint32_t cause, struct agent_codes codes)
{
	static const struct {
		uint32_t cause, state;
	} rows[] = {{END_CANCEL, JOB_CANCELLED},  {END_TIME_LIMIT, JOB_TIMEOUT},
		    {END_OOM, JOB_OUT_OF_MEMORY}, {END_NODE_FAIL, JOB_NODE_FAIL},
		    {END_PREEMPT, JOB_PREEMPTED}, {END_REQUEUE, JOB_REQUEUED},
		    {END_DEADLINE, JOB_DEADLINE}, {END_SHEPHERD_LOST, JOB_FAILED}};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
		if (rows[i].cause == cause)
			return rows[i].state;
	if (job->preempted)
		return JOB_PREEMPTED;
	if (codes.exit_code || codes.exit_signal)
		return JOB_FAILED;
	return cause == END_LAUNCH_FAILED ? JOB_REQUEUED : JOB_COMPLETED;
}

struct agent_codes program_exit_codes(struct agent_codes codes, uint32_t state)
{
	if (state == JOB_FAILED || state == JOB_OUT_OF_MEMORY)
		return codes;
	return (struct agent_codes){.exit_signal = state == JOB_NODE_FAIL, .derived = codes.derived};
}

void program_env_end(struct program_env *env, const Mu__AttemptOrder *job, struct agent_codes codes)
{
	program_env_number(env, "SLURM_JOB_EXIT_CODE", (int64_t)codes.exit_code * 256 + codes.exit_signal);
	program_env_text(env, "SLURM_JOB_EXIT_CODE2",
			 mu_arena_printf(env->arena, "%d:%d", codes.exit_code, codes.exit_signal));
	program_env_number(env, "SLURM_JOB_DERIVED_EC", (int64_t)codes.derived * 256);
	program_env_number(env, "SLURM_JOB_END_TIME", exe_wall_usec() / 1000000);
	if (job->requeued)
		program_env_number(env, "SLURM_JOB_RESTART_COUNT",
				   job->restarts + job->spec->slurm_restarts + 1);
}
