/* exec/agent/runtime/env.c: building environments from the table. */
#include "exec/agent/runtime/env.h"

#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <strings.h>

#include "exec/common/shepherd.h"
#include "log/auth/user_cache.h"
#include "proto/base/bits.h"
#include "proto/layout/job_env.h"
#include "proto/layout/request.h"
#include "proto/value/array.h"
#include "proto/config/conf.h"
#include "proto/value/het.h"
#include "proto/value/mpi_launchers.h"
#include "proto/value/original_array.h"
#include "proto/layout/distribution_name.h"
#include "proto/layout/step_gres.h"
#include "proto/layout/layout.h"

struct env_list {
	struct mu_arena *arena;
	ProtobufCBinaryData *word;
	size_t count, cap;
};

static bool same_name(const ProtobufCBinaryData *w, const char *name, size_t len)
{
	return w->len > len && w->data[len] == '=' && memcmp(w->data, name, len) == 0;
}

static const char *lookup(const struct env_list *l, const char *name)
{
	for (size_t i = 0; i < l->count; i++)
		if (same_name(&l->word[i], name, strlen(name)))
			return (const char *)l->word[i].data + strlen(name) + 1;
	return NULL;
}

static void put_text(struct env_list *l, const char *name, const char *value)
{
	if (!value)
		return;
	size_t name_len = strlen(name), len = name_len + 1 + strlen(value);
	char *text = mu_arena_alloc(l->arena, len + 1);
	ProtobufCBinaryData word = {len, (uint8_t *)text};
	memcpy(text, name, name_len);
	text[name_len] = '=';
	memcpy(text + name_len + 1, value, len - name_len);
	for (size_t i = 0; i < l->count; i++)
		if (same_name(&l->word[i], name, name_len)) {
			l->word[i] = word;
			return;
		}
	if (l->count < l->cap)
		l->word[l->count++] = word;
}
static void put_U(struct env_list *l, const char *name, uint32_t value)
{
	char text[16];
	snprintf(text, sizeof text, "%u", value);
	put_text(l, name, text);
}
static void put_D(struct env_list *l, const char *name, int64_t value)
{
	char text[24];
	snprintf(text, sizeof text, "%lld", (long long)value);
	put_text(l, name, text);
}
static void put_S(struct env_list *l, const char *name, const char *value)
{
	put_text(l, name, value && value[0] ? value : NULL);
}

/* The node's indexes of what was given. */
static const char *gpu_list(struct mu_arena *arena, Mu__GresGot *const *got, size_t count,
			    uint32_t *ret_count)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf b = {0};
	uint32_t index[EXE_GRES_UNITS_MAX], n = mu_step_gres_gpu_indexes(got, count, index, EXE_GRES_UNITS_MAX);
	for (uint32_t i = 0; i < n; i++)
		mu_buf_printf(&b, "%s%u", i ? "," : "", index[i]);
	*ret_count = n;
	return n ? mu_arena_strdup(arena, (char *)b.data) : NULL;
}

/* The GPUs that a step requests with this unit, as "[TYPE:]COUNT"; NULL without. */
static const char *requested_gpus(const Mu__StepAsk *ask, Mu__GresPer per, struct mu_arena *arena)
{
	const char *list = NULL;
	for (size_t i = 0; ask && i < ask->n_gres && i < ask->n_gres_per; i++) {
		const Mu__GresAsk *g = ask->gres[i];
		if (ask->gres_per[i] != per || !mu_gpu_count(&ask->gres[i], 1))
			continue;
		const char *item = mu_arena_printf(arena, "%s%s%llu", g->type ? g->type : "",
						   g->type && *g->type ? ":" : "", (unsigned long long)g->count);
		list = list ? mu_arena_printf(arena, "%s,%s", list, item) : item;
	}
	return list;
}

static const char *port_range(const Mu__StepOrder *step, struct mu_arena *arena)
{
	if (step->resv_ports == 1)
		return mu_arena_printf(arena, "%u", step->first_port);
	return mu_arena_printf(arena, "%u-%u", step->first_port, step->first_port + step->resv_ports - 1);
}

/* A step over several components sees their allocations as one. */
static void fill_het(struct exe_env_words *w, const Mu__AttemptOrder *o, const Mu__StepOrder *step,
		     struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf nodes = {0}, cpus = {0};
	for (size_t i = 0; i < step->n_het_group && i < o->n_het; i++) {
		const Mu__HetComponent *c = step->het_group[i] < o->n_het ? o->het[step->het_group[i]] : NULL;
		if (!c || !c->node_list || !c->cpus_per_node)
			continue;
		mu_buf_printf(&nodes, "%s%s", nodes.len ? "," : "", c->node_list);
		mu_buf_printf(&cpus, "%s%s", cpus.len ? "," : "", c->cpus_per_node);
		w->het_nodes += c->nodes;
	}
	if (!nodes.len)
		return;
	w->het_node_list = mu_het_fold_nodes((char *)nodes.data, arena);
	w->het_cpus_per_node = mu_het_fold_counts((char *)cpus.data, arena);
}

static const char *task_list(struct mu_arena *arena, const Mu__StepOrder *step)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf b = {0};
	for (size_t i = 0; i < step->n_task; i++)
		mu_buf_printf(&b, "%s%u", i ? "," : "", step->task[i]);
	return b.len ? mu_arena_strdup(arena, (char *)b.data) : NULL;
}

static void fill_array(struct exe_env_words *w, const Mu__AttemptOrder *o)
{
	struct mu_tasks tasks;
	const char *array = o->spec->whole_array ? o->spec->whole_array : o->spec->array;
	if (!array || mu_tasks_parse(array, UINT32_MAX, &tasks, NULL))
		return;
	w->array_count = tasks.total;
	w->array_min = mu_tasks_index(&tasks, 0);
	w->array_max = mu_tasks_index(&tasks, tasks.total - 1);
	/* As in Slurm, it is the first step that is written, whatever the indexes are. */
	const char *colon = strchr(array, ':');
	w->array_step = colon ? (uint32_t)strtoul(colon + 1, NULL, 10) : 1;
	mu_tasks_free(&tasks);
}

static void fill_step(struct exe_env_words *w, const Mu__StepOrder *step, struct mu_arena *arena)
{
	struct mu_bits cpus = {0};
	w->step_gtids = task_list(arena, step);
	mu_bits_parse(&cpus, step->cpu_list ? step->cpu_list : "", EXE_CPUS_MAX);
	w->step_cpus = step->cpu_list ? mu_bits_count(&cpus) : step->cpus_count;
	mu_bits_free(&cpus);
	if (w->ask && w->ask->distribution && *w->ask->distribution)
		w->distribution = mu_distribution_name(w->ask->distribution, arena, &w->plane_size);
}

static void fill_shares(struct exe_env_words *w, Mu__GresGot *const *got, size_t count)
{
	uint32_t unused;
	w->shard_count = mu_step_gres_shares(got, count, "shard", &unused);
	if (mu_step_gres_shares(got, count, "mps", &w->mps_percent)) /* MPS is CUDA's alone. */
		w->visible.rocr = w->visible.ordinal = w->visible.ze = NULL;
}

static void fill_words(struct exe_env_words *w, const Mu__AttemptOrder *o, const Mu__StepOrder *step,
		       struct mu_arena *arena)
{
	w->distribution = mu_distribution_name(o->spec->distribution, arena, &w->plane_size);
	if (step)
		fill_het(w, o, step, arena);
	if (o->spec->work_dir.len)
		w->submit_dir = mu_arena_printf(arena, "%.*s", (int)o->spec->work_dir.len,
						(char *)o->spec->work_dir.data);
	if (step)
		w->umask = mu_arena_printf(arena, "%04o", step->umask);
	if (o->has_array_task)
		fill_array(w, o);
	if (o->here) {
		w->gpus = gpu_list(arena, o->here->gres, o->here->n_gres, &w->gpu_count);
		w->visible = exe_gpu_names(w->inventory, o->here->gres, o->here->n_gres, !w->open_devices, arena);
		fill_shares(w, o->here->gres, o->here->n_gres);
	}
	if (step) {
		w->step_gpus = gpu_list(arena, step->gres, step->n_gres, &w->gpu_count);
		w->visible = exe_gpu_names(w->inventory, step->gres, step->n_gres, !w->open_devices, arena);
		fill_shares(w, step->gres, step->n_gres);
	}
	if (step) {
		w->step_ntasks = step->step_ntasks ? step->step_ntasks : (uint32_t)step->n_task;
		w->step_tasks_per_node = step->step_tasks_per_node
					     ? step->step_tasks_per_node
					     : mu_arena_printf(arena, "%u", w->step_ntasks);
	}
	if (step)
		fill_step(w, step, arena);
}

/* PATH, which ends with a period or is NULL, followed by NAME. */
static const char *below(const char *path, const char *name, struct mu_arena *arena)
{
	return path && name ? mu_arena_printf(arena, "%s%s", path, name) : name;
}

/* PERCENT of MIB in bytes, marked as a hard limit. */
static const char *hard_limit(struct env_list *l, uint64_t mib, uint32_t percent)
{
	return mu_arena_printf(l->arena, "H%llu", (unsigned long long)((mib << 20) * percent / 100));
}

/* A job with all memory is told the amount if it gave --mem=0. Under select/linear, every batch job is. */
static bool reports_node_memory(const Mu__AttemptOrder *o, const struct exe_env_words *w)
{
	const Mu__JobSpec *spec = o->spec;

	if (spec->has_mem_node_mib)
		return !spec->mem_node_mib;
	return w->only_memory && spec->batch && !o->mem_node_mib && !o->mem_cpu_mib && !spec->mem_gpu_mib;
}

static void put_table(struct env_list *l, const Mu__AttemptOrder *o, const struct exe_env_words *w,
		      const Mu__StepOrder *step)
{
	const Mu__JobSpec *spec = o->spec;
	const Mu__AllocNode *here = o->here;
	enum { JOB, STEP, BATCH };
#define EXE_ENV(scope, name, kind, condition, expression)                       \
	if ((scope == JOB || (scope == STEP) == (step != NULL)) && (condition)) \
		put_##kind(l, #name, expression);
#include "exec/agent/runtime/env.def"
#undef EXE_ENV
}

static void drop(struct env_list *l, const char *name)
{
	for (size_t i = l->count; i-- > 0;)
		if (same_name(&l->word[i], name, strlen(name)))
			l->word[i] = l->word[--l->count];
}

static void drop_shares(struct env_list *l)
{
	drop(l, "SLURM_SHARDS_ON_NODE");
	drop(l, "CUDA_MPS_ACTIVE_THREAD_PERCENTAGE");
}

/* What srun saw of GPUs says nothing of a step that has none. */
static void drop_gpus(struct env_list *l, const struct exe_env_words *w)
{
	static const char *const name[] = {
	    "CUDA_VISIBLE_DEVICES", "ROCR_VISIBLE_DEVICES", "GPU_DEVICE_ORDINAL", "ZE_AFFINITY_MASK",
	    "SLURM_STEP_GPUS",	    "SLURM_GPUS_ON_NODE"};
	for (size_t k = 0; k < sizeof name / sizeof *name; k++)
		drop(l, name[k]);
	if (!w->gpus)
		drop(l, "SLURM_JOB_GPUS");
	if (w->nvidia_variable)
		drop(l, "NVIDIA_VISIBLE_DEVICES");
	drop_shares(l);
}

/* Drops the variables by which this node names its GPUs. Their values come from another host or job. */
static void drop_stale_gpus(struct env_list *l, const struct exe_inventory *inventory)
{
	uint32_t used = 0;

	for (size_t i = 0; inventory && i < inventory->unit_count; i++)
		if (strcmp(inventory->unit[i].name, "gpu") == 0)
			used |= inventory->unit[i].env;
	if (used & MU_GPU_ENV_NVIDIA)
		drop(l, "CUDA_VISIBLE_DEVICES");
	if (used & MU_GPU_ENV_AMD)
		drop(l, "ROCR_VISIBLE_DEVICES");
	if (used & MU_GPU_ENV_INTEL)
		drop(l, "ZE_AFFINITY_MASK");
	if (used & MU_GPU_ENV_OPENCL)
		drop(l, "GPU_DEVICE_ORDINAL");
}

static const char *get_variable(void *arg, const char *name)
{
	return lookup(arg, name);
}

static void put_variable(void *arg, const char *name, const char *value)
{
	put_S(arg, name, value);
}

/* An installation beside Slurm has its commands outside the usual PATH. */
static const char *default_path(struct env_list *l)
{
	static const char usual[] = "/usr/local/bin:/usr/bin:/bin:/usr/local/sbin:/usr/sbin:/sbin";
	char self[PATH_MAX] = "";

	if (!lookup(l, "PATH") && !lookup(l, MU_COMMAND_DIR) && readlink("/proc/self/exe", self, sizeof self - 1) > 0) {
		char *end = strstr(self, "/sbin/muster-agent");

		if (end)
			*end = 0;
		if (end && strcmp(self, "/usr") != 0 && strcmp(self, "/usr/local") != 0)
			put_text(l, MU_COMMAND_DIR, mu_arena_printf(l->arena, "%s/bin", self));
	}
	const char *commands = lookup(l, MU_COMMAND_DIR);
	return commands ? mu_arena_printf(l->arena, "%s:%s", commands, usual) : usual;
}

int exe_env_user(const Mu__AttemptOrder *o, struct mu_arena *arena, struct user_record *ret, struct mu_err *err)
{
	enum { FIELDS_BEFORE_HOME = 5 };
	char *rest = o->identity.len ? mu_arena_printf(arena, "%.*s", (int)o->identity.len, o->identity.data) : NULL;

	for (int i = 0; i < FIELDS_BEFORE_HOME; i++)
		(void)strsep(&rest, ":");
	ret->home = strsep(&rest, ":");
	ret->shell = strsep(&rest, "\n");
	return ret->shell ? 0 : user_cache_get(o->uid, arena, ret, err);
}

/* A user who sent no environment (--export=NONE) has a home and a shell all the same. */
static void put_login(struct env_list *l, const Mu__AttemptOrder *o)
{
	struct user_record user;
	bool found = !(lookup(l, "HOME") && lookup(l, "SHELL")) && exe_env_user(o, l->arena, &user, NULL) == 0;
	const struct {
		const char *name, *value;
	} row[] = {{"HOME", found ? user.home : "/"},
		   {"SHELL", found && user.shell[0] ? user.shell : "/bin/sh"},
		   {"USER", o->user},
		   {"LOGNAME", o->user},
		   {"PATH", default_path(l)},
		   {"TMPDIR", "/tmp"}};
	for (size_t i = 0; i < sizeof row / sizeof *row; i++)
		if (!lookup(l, row[i].name))
			put_text(l, row[i].name, row[i].value);
}

static bool sets(struct mu_view base, const char *prefix)
{
	size_t len = strlen(prefix);
	for (size_t at = 0; at + len <= base.len; at += strnlen((const char *)base.data + at, base.len - at) + 1)
		if (memcmp(base.data + at, prefix, len) == 0)
			return true;
	return false;
}

int exe_env_ready(const Mu__AttemptOrder *o, struct mu_view base, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct user_record user;
	int code = sets(base, "HOME=") && sets(base, "SHELL=") ? 0 : exe_env_user(o, &arena, &user, err);
	return code == MU_EBUSY || code == MU_ETIMEOUT ? code : 0;
}

static bool is_in(const char *list, const char *name, size_t len)
{
	for (const char *p = list; *p; p += strcspn(p, ",") + (p[strcspn(p, ",")] == ',')) {
		const char *word = p + strspn(p, " ");
		size_t n = strcspn(word, ", ");
		if (n > 7 && strncasecmp(word, "RLIMIT_", 7) == 0) {
			word += 7;
			n -= 7;
		}
		if (n == len && strncasecmp(word, name, len) == 0)
			return true;
	}
	return false;
}

/* A limit of the submitting process that jobs here do not take along. */
static bool is_kept_back(const struct exe_env_words *w, const char *entry)
{
	if (strncmp(entry, EXE_RLIMIT_PREFIX, sizeof EXE_RLIMIT_PREFIX - 1) != 0)
		return false;
	const char *name = entry + sizeof EXE_RLIMIT_PREFIX - 1;
	size_t len = strcspn(name, "=");
	if (name[len] && name[len + 1] == 'U') /* asked for by name */
		return false;
	if (w->propagate_except)
		return is_in(w->propagate_except, "ALL", 3) || is_in(w->propagate_except, name, len);
	return w->propagate && !is_in(w->propagate, "ALL", 3) && !is_in(w->propagate, name, len);
}

/* The SLURM_JOB_NAME of a step that has another than its job, or NULL. */
static const char *name_for_step(const struct env_list *l, const Mu__JobSpec *job, const Mu__StepAsk *ask,
				 const Mu__StepOrder *step)
{
	if (!ask || ask->interactive || ask->multi_prog || !ask->inherit_request)
		return NULL;
	bool is_made_by_srun = !job->batch && !job->by_salloc;
	if (ask->name || !ask->from_outside || is_made_by_srun)
		return ask->name;
	const char *given = lookup(l, "SLURM_JOB_NAME");
	return given ? given : step->name;
}

void exe_env_build(const Mu__AttemptOrder *o, const struct exe_env_words *words, const Mu__StepOrder *step,
		   struct mu_view base, struct mu_arena *arena, ProtobufCBinaryData **ret, size_t *ret_count)
{
	const size_t table_max = 160 + MU_MPI_LAUNCHER_VARIABLES + o->n_het * MU_HET_ALL_VARIABLES;
	struct exe_env_words w = *words;
	size_t sent = 0;
	for (size_t i = 0; i < base.len; i++)
		sent += base.data[i] == 0;
	struct env_list l = {arena, mu_arena_alloc(arena, (sent + table_max) * sizeof *l.word), 0,
			     sent + table_max};
	for (size_t at = 0; at < base.len;) {
		size_t len = strnlen((const char *)base.data + at, base.len - at);
		if (at + len < base.len && memchr(base.data + at, '=', len) &&
		    !is_kept_back(words, (const char *)base.data + at))
			l.word[l.count++] =
			    (ProtobufCBinaryData){len, mu_arena_dup(arena, base.data + at, len + 1)};
		at += len + 1;
	}
	/* sbatch says where it was called, which --chdir does not change. */
	const char *from = lookup(&l, "SLURM_SUBMIT_DIR");
	fill_words(&w, o, step, arena);
	if (from)
		w.submit_dir = mu_arena_strdup(arena, from);
	bool inherited = !w.gpus && (lookup(&l, "SLURM_JOB_GPUS") || lookup(&l, "SLURM_STEP_GPUS"));
	if (inherited || (step && !w.step_gpus && (w.gpus || (w.ask && w.ask->n_gres))))
		drop_gpus(&l, &w);
	if (!w.gpus)
		drop_stale_gpus(&l, w.inventory);
	if (!step && lookup(&l, "SLURM_JOB_GPUS")) /* It was submitted from another job. */
		drop_shares(&l);
	drop(&l, "SLURM_JOB_SEGMENT_SIZE");
	for (const char *const *name = mu_job_size_variables; !step && *name; name++)
		drop(&l, *name);
	if (!step)
		drop(&l, "SLURM_UMASK"); /* It would override the script's umask in the jobs that it submits. */
	const char *name = step ? name_for_step(&l, o->spec, w.ask, step) : NULL;
	if (!step && lookup(&l, "SLURM_CPUS_PER_TASK"))
		put_U(&l, "SLURM_CPUS_PER_TASK", o->cpus_per_task ? o->cpus_per_task : 1);
	struct mu_job_env job = {.of = step ? MU_ENV_STEP : MU_ENV_BATCH,
				 .cluster = w.cluster,
				 .conf_path = w.conf_path,
				 .submit_dir = w.submit_dir,
				 .pack = w.pack,
				 .put = put_variable,
				 .arg = &l};
	mu_job_variables(o, &job, arena);
	put_S(&l, "SLURM_JOB_NAME", name);
	put_table(&l, o, &w, step);
	if (o->has_array_task && !w.is_for_site)
		put_U(&l, "SLURM_ARRAY_JOB_ID", mu_original_array(o->spec, o->array_job));
	for (uint32_t k = 0; k < o->n_het; k++)
		mu_het_variables(o->het[k], k, arena, put_variable, &l);
	mu_mpi_launcher_variables(w.mpi_params, get_variable, put_variable, &l);
	sent = l.count;
	put_login(&l, o);
	if (words->ret_defaults)
		*words->ret_defaults = (uint32_t)(l.count - sent);
	*ret = l.word;
	*ret_count = l.count;
}
