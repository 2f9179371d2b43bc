/* exec/agent/launch/agent_bind.c: what each task of a step uses of what the node gives the step: CPUs, memory nodes, GPUs.
 * The words are parsed and the shares are counted in proto/layout; here they meet what this node has. */
#include <string.h>
#include <strings.h>
#include <linux/mempolicy.h>

#include "exec/agent/runtime/agent.h"
#include "exec/agent/launch/agent_bind.h"
#include "proto/base/bits.h"
#include "proto/config/conf.h"
#include "proto/config/extra_keys.h"
#include "proto/layout/near.h"
#include "proto/layout/step_gres.h"

static uint32_t units_of(const struct mu_bits *cpus, uint32_t width)
{
	uint32_t n = 0;
	for (uint32_t cpu = mu_bits_next(cpus, 0); cpu != UINT32_MAX;
	     cpu = mu_bits_next(cpus, (cpu / width + 1) * width))
		n++;
	return n;
}

static bool has_affinity(const struct agent *a)
{
	const char *plugins = mu_conf_TaskPlugin(a->live);
	return mu_list_has(plugins, "task/affinity") || mu_list_has(plugins, "affinity");
}

/* Whether the file has TaskPlugin=task/none. */
static bool has_task_none(const struct agent *a)
{
	return mu_conf_is_given(a->live, MU_KEY_TaskPlugin) && !*mu_conf_TaskPlugin(a->live);
}

/* Whether only the affinity of O's tasks can keep them on CPUS, because no cgroup does. */
static bool needs_affinity(const struct agent *a, const Mu__StepOrder *o, const struct mu_bits *cpus)
{
	uint32_t count = mu_bits_count(cpus);
	return has_affinity(a) && count > 0 && count < a->inventory.cpus && !o->cpus;
}

/* With TaskPlugin=task/affinity a step is bound without asking where its tasks just fill sockets, cores or
 * CPUs; TaskPluginParam says what holds for the others. */
static void bind_by_itself(const struct agent *a, const struct mu_bits *allowed, uint32_t wanted,
			   struct mu_bind *ret)
{
	static const struct {
		enum mu_conf_word word;
		const char *autobind;
		enum mu_bind_kind kind;
	} row[] = {{MU_WORD_TaskPluginParam_sockets, "autobind=sockets", MU_BIND_SOCKETS},
		   {MU_WORD_TaskPluginParam_cores, "autobind=cores", MU_BIND_CORES},
		   {MU_WORD_TaskPluginParam_threads, "autobind=threads", MU_BIND_THREADS}};
	const char *param = mu_conf_TaskPluginParam(a->live);
	const uint32_t threads = a->inventory.threads_per_core ? a->inventory.threads_per_core : 1;
	const uint32_t width[] = {threads * a->inventory.cores_per_socket, threads, 1};
	ret->kind = MU_BIND_NONE;
	if (!has_affinity(a) || wanted == 0)
		return;
	ret->verbose = mu_conf_TaskPluginParam_verbose(a->live);
	if (mu_conf_TaskPluginParam_none(a->live))
		return;
	for (size_t i = 0; i < 3; i++)
		if (mu_conf_word_given(a->live, row[i].word))
			ret->kind = row[i].kind;
	for (size_t i = 0; ret->kind == MU_BIND_NONE && i < 3; i++)
		if (width[i] && units_of(allowed, width[i]) == wanted &&
		    (i > 0 || units_of(allowed, threads) * threads == wanted * width[i]))
			ret->kind = row[i].kind;
	for (size_t i = 0; ret->kind == MU_BIND_NONE && i < 3; i++)
		if (mu_list_has(param, row[i].autobind))
			ret->kind = row[i].kind;
}

/* The CpuBind of the job's nodes or partition. Launchers and salloc's shell keep all CPUs for what they start. */
static void apply_default_binding(const struct agent *a, const struct agent_placing *p, struct mu_bind *bind)
{
	const char *name = p->t->order->cpu_bind;
	struct mu_bind site = {0};
	bool launcher = p->overlap && !p->ask->inherit_request;
	if (name && !launcher && has_affinity(a) && mu_bind_parse(name, p->arena, &site, NULL) == 0 && !site.count)
		bind->kind = site.kind;
	mu_bind_free(&site);
}

/* --threads-per-core: of each core only its first threads. */
static void keep_threads(const struct agent *a, uint32_t keep, struct mu_bits *allowed)
{
	const uint32_t threads = a->inventory.threads_per_core ? a->inventory.threads_per_core : 1;
	for (uint32_t cpu = mu_bits_next(allowed, 0); cpu != UINT32_MAX; cpu = mu_bits_next(allowed, cpu + 1))
		if (keep && cpu % threads >= keep)
			mu_bits_clear(allowed, cpu);
}

static int put_cpus(const struct agent *a, Mu__StepOrder *o, struct mu_bits *const task, uint32_t threads,
		    struct mu_arena *arena, struct mu_err *err)
{
	char text[8192];
	int code = 0;
	o->task_cpus = mu_arena_alloc(arena, o->n_task * sizeof *o->task_cpus);
	for (size_t i = 0; code == 0 && i < o->n_task; i++) {
		MU_CLEANUP(mu_buf_free) struct mu_buf host = {0};
		mu_bits_print(&task[i], text, sizeof text);
		code = exe_inventory_threads(&a->inventory, text, threads, &host, err);
		o->task_cpus[o->n_task_cpus++] = mu_arena_strdup(arena, host.len ? (char *)host.data : "");
	}
	return code;
}

/* Appends the mask of CPUS in the host's numbering; an emulated node has only its own. */
static void print_mask(const struct agent *a, const struct mu_bits *cpus, uint32_t threads, struct mu_buf *out)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	struct mu_bits host = {0};
	char text[8192];
	mu_bits_print(cpus, text, sizeof text);
	if (!a->inventory.emulated && !exe_inventory_threads(&a->inventory, text, threads, &list, NULL) && list.len)
		mu_bits_parse(&host, (char *)list.data, EXE_CPUS_MAX);
	MU_CLEANUP(mu_buf_free) struct mu_buf mask = {0};
	mu_mask_print(a->inventory.emulated ? cpus : &host, &mask);
	mu_buf_str(out, out->len ? ",0x" : "0x");
	for (size_t digits = mask.len - 2; digits * 4 < a->inventory.cpus; digits++)
		mu_buf_str(out, "0");
	mu_buf_str(out, (char *)mask.data + 2);
	mu_bits_free(&host);
}

/* SLURM_CPU_BIND_TYPE and SLURM_CPU_BIND_LIST: a mask for each of COUNT tasks. */
static void describe_binding(const struct agent *a, struct agent_placing *p, const struct mu_bits *task,
			     size_t count)
{
	enum { LIST_MAX = 64 * 1024 }; /* well below the kernel's limit for one variable */
	MU_CLEANUP(mu_buf_free) struct mu_buf masks = {0};
	for (size_t i = 0; i < count && masks.len < LIST_MAX; i++)
		print_mask(a, &task[i], p->threads, &masks);
	p->cpu_bind_type = "mask_cpu:";
	p->cpu_bind_list = masks.len && masks.len < LIST_MAX ? mu_arena_strdup(p->arena, (char *)masks.data) : NULL;
}

/* SLURM_CPU_BIND_TYPE of a binding that is reported as the user gave it; NULL: as the resulting masks. */
static const char *explicit_type(enum mu_bind_kind kind)
{
	static const char *const type[] = {[MU_BIND_NONE] = "none",
					   [MU_BIND_MAP] = "map_cpu:",
					   [MU_BIND_MASK] = "mask_cpu:",
					   [MU_BIND_RANK_LDOM] = "rank_ldom",
					   [MU_BIND_MAP_LDOM] = "map_ldom:",
					   [MU_BIND_MASK_LDOM] = "mask_ldom:"};
	return type[kind];
}

/* Which of the step's CPUs each task here may use, in TASK: as --cpu-bind says, else as the cluster does.
 * Without either, each task may use them all. */
static int bind_cpus(const struct agent *a, Mu__StepOrder *o, struct agent_placing *p,
		     struct mu_bits *task, struct mu_err *err)
{
	const Mu__StepAsk *ask = p->ask;
	struct mu_bind bind = {0};
	struct mu_distribution how = {0};
	struct mu_bits allowed = {0};
	const struct mu_cpu_shape shape = {a->inventory.sockets, a->inventory.cores_per_socket,
					   a->inventory.threads_per_core};
	uint32_t cpus_each = ask->has_cpus_per_task && ask->cpus_per_task ? ask->cpus_per_task : 1;
	int code = 0;
	mu_bits_parse(&allowed, o->cpu_list, EXE_CPUS_MAX);
	keep_threads(a, p->threads, &allowed);
	if (p->cpus_per_gpu && mu_bits_count(&allowed) / o->n_task > cpus_each)
		cpus_each = mu_bits_count(&allowed) / (uint32_t)o->n_task;
	if (ask->cpu_bind && ask->cpu_bind[0])
		code = mu_bind_parse(ask->cpu_bind, p->arena, &bind, err);
	p->cpu_bind_type = explicit_type(bind.kind);
	p->cpu_bind_list = p->cpu_bind_type ? mu_bind_list_text(&bind, p->arena) : NULL;
	/* "verbose" alone reports the default binding. */
	bool verbose = bind.verbose, named = bind.kind != MU_BIND_DEFAULT;
	if (!named && (!verbose || has_affinity(a))) {
		bind_by_itself(a, &allowed, (uint32_t)o->n_task * cpus_each, &bind);
		apply_default_binding(a, p, &bind);
		bind.verbose = ask->cpu_bind && ask->cpu_bind[0] ? verbose : bind.verbose;
	}
	bool by_threads = p->threads || (ask->inherit_request && p->t->order->spec->threads_per_core && shape.threads == 1);
	if (!named && by_threads && has_affinity(a) && !p->cpus_per_gpu)
		bind.kind = MU_BIND_THREADS; /* srun(1), --threads-per-core */
	bool by_unit = bind.kind == MU_BIND_THREADS || bind.kind == MU_BIND_CORES || bind.kind == MU_BIND_SOCKETS;
	if (by_unit && o->n_task > mu_bits_count(&allowed)) /* Overcommitted tasks share all CPUs. */
		bind.kind = MU_BIND_NONE;
	else if (by_unit && o->n_task * cpus_each > mu_bits_count(&allowed))
		cpus_each = mu_bits_count(&allowed) / (uint32_t)o->n_task;
	bool whole_cores = bind.kind == MU_BIND_CORES || (bind.kind == MU_BIND_SOCKETS && named);
	if (whole_cores && p->threads && p->threads < shape.threads)
		cpus_each = (cpus_each + p->threads - 1) / p->threads * shape.threads;
	/* These bindings include the threads that the job leaves idle. */
	if ((whole_cores || bind.kind == MU_BIND_NONE) && named && p->threads) {
		p->threads = 0;
		mu_bits_free(&allowed);
		mu_bits_parse(&allowed, o->cpu_list, EXE_CPUS_MAX);
	}
	if (code == 0 && ask->distribution && ask->distribution[0])
		code = mu_distribution_parse(ask->distribution, &how, err);
	o->has_bind_verbose = 1;
	o->bind_verbose = bind.verbose;
	bool bound = bind.kind != MU_BIND_NONE && (bind.kind != MU_BIND_DEFAULT || bind.verbose);
	if (code == 0 && bound)
		code = mu_bind_masks(&shape, &allowed, (uint32_t)o->n_task, cpus_each, &bind, how.sockets,
				     task, err);
	for (size_t i = 0; !bound && i < o->n_task; i++)
		mu_bits_copy(&task[i], &allowed);
	bool has_masks = bound || p->threads || (verbose && !named) || needs_affinity(a, o, &allowed);
	if (code == 0 && has_masks && !has_task_none(a))
		code = put_cpus(a, o, task, p->threads, p->arena, err);
	/* "none" on a part of the node is reported as the mask of that part. */
	bool as_masks = !p->cpu_bind_type || (!bound && mu_bits_count(&allowed) < a->inventory.cpus);
	if (code == 0 && as_masks && (bound || has_affinity(a)))
		describe_binding(a, p, task, bound ? o->n_task : 1);
	mu_bits_free(&allowed);
	mu_bind_free(&bind);
	return code;
}

static int bind_memory(Mu__StepOrder *o, const struct agent_placing *p, struct mu_err *err)
{
	struct mu_near near = {0};
	if (!p->ask->mem_bind || !p->ask->mem_bind[0])
		return 0;
	int code = mu_mem_bind_parse(p->ask->mem_bind, p->arena, &near, err);
	o->has_mem_verbose = 1;
	o->mem_verbose = near.verbose;
	o->has_mem_mode = code == 0 && near.kind != MU_NEAR_NONE;
	o->mem_mode = near.prefer ? MPOL_PREFERRED : near.kind == MU_NEAR_LOCAL ? MPOL_LOCAL : MPOL_BIND;
	o->task_mems = mu_arena_alloc(p->arena, o->n_task * sizeof *o->task_mems);
	for (size_t i = 0; o->has_mem_mode && i < o->n_task; i++)
		o->task_mems[o->n_task_mems++] = mu_near_mems(&near, (uint32_t)i);
	mu_bind_free(&near.list);
	return code;
}

/* The cores near the GPU of this INDEX, as it was found or as the configuration has them; NULL: not said. */
static const char *cores_of(const struct agent *a, uint32_t index)
{
	const struct exe_unit *u = exe_inventory_unit((struct exe_inventory *)&a->inventory, "gpu", index);
	if (u && u->row && u->row->cores && u->row->cores[0])
		return u->row->cores;
	for (size_t g = 0; g < a->inventory.gres_count; g++) {
		const Mu__GresHave *have = a->inventory.gres[g];
		if (have->name && strcmp(have->name, "gpu") == 0 && index >= have->first_index &&
		    index - have->first_index < have->count)
			return have->cores && have->cores[0] ? have->cores : NULL;
	}
	return NULL;
}

static bool is_near(const char *cores, uint32_t threads, const struct mu_bits *task)
{
	struct mu_bits near = {0};
	bool some = false;
	mu_bits_parse(&near, cores ? cores : "", EXE_CPUS_MAX);
	for (uint32_t core = mu_bits_next(&near, 0); core != UINT32_MAX && !some;
	     core = mu_bits_next(&near, core + 1))
		for (uint32_t t = 0; t < threads && !some; t++)
			some = mu_bits_test(task, core * threads + t);
	mu_bits_free(&near);
	return some;
}

/* A task sees the GPUs that its EACH shards or MPS units are on. With EACH 0, it has those that it asked for. */
static void bind_shares(Mu__StepOrder *o, const struct agent_placing *p, uint64_t each)
{
	const Mu__GresGot *got = NULL;
	char text[2048];
	for (size_t g = 0; g < o->n_gres; g++) {
		if (got && o->gres[g]->n_share)
			return; /* Each task has shares of several types. */
		got = o->gres[g]->n_share ? o->gres[g] : got;
	}
	for (size_t i = 0; got && !each && i < p->ask->n_gres && i < p->ask->n_gres_per; i++)
		if (p->ask->gres_per[i] == MU__GRES_PER__GRES_PER_TASK && p->ask->gres[i]->name &&
		    strcmp(p->ask->gres[i]->name, got->name) == 0)
			each = p->ask->gres[i]->count;
	if (!got || !each || got->n_share < 2 || each > got->n_index / o->n_task)
		return;
	o->task_gpus = mu_arena_alloc(p->arena, o->n_task * sizeof *o->task_gpus);
	for (size_t t = 0; t < o->n_task; t++) {
		MU_CLEANUP(mu_bits_free) struct mu_bits own = {0};
		for (uint32_t i = 0, first = 0; i < got->n_share; first += got->share[i++]->count)
			if (first < (t + 1) * each && first + got->share[i]->count > t * each)
				mu_bits_set(&own, i);
		mu_bits_print(&own, text, sizeof text);
		o->task_gpus[o->n_task_gpus++] = mu_arena_strdup(p->arena, text);
	}
}

/* Sets in RET the positions among the step's GPUs of those whose INDEX on the node the list gives task T. */
static void gpus_by_index(const struct mu_near *near, uint32_t t, const uint32_t *index, uint32_t count,
			  struct mu_bits *ret)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits named = {0};
	mu_near_gpus(near, t, MU_NEAR_GPUS, NULL, NULL, &named);
	for (uint32_t i = 0; i < count; i++)
		if (mu_bits_test(&named, index[i]))
			mu_bits_set(ret, i);
}

/* A map or mask counts within the step's GPUs, unless only the node's indices give every task a GPU. */
static bool lists_node_indices(const struct mu_near *near, size_t tasks, const uint32_t *index, uint32_t count)
{
	bool needed = false;
	for (uint32_t t = 0; t < tasks && t < near->list.count; t++) {
		MU_CLEANUP(mu_bits_free) struct mu_bits by_position = {0};
		MU_CLEANUP(mu_bits_free) struct mu_bits by_index = {0};
		gpus_by_index(near, t, index, count, &by_index);
		if (!mu_bits_count(&by_index))
			return false;
		mu_near_gpus(near, t, count, NULL, NULL, &by_position);
		needed = needed || !mu_bits_count(&by_position);
	}
	return needed;
}

static int bind_gpus(const struct agent *a, Mu__StepOrder *o, const struct agent_placing *p,
		     const struct mu_bits *task, struct mu_err *err)
{
	struct mu_near near = {0};
	const char *cores[MU_NEAR_GPUS];
	bool close[MU_NEAR_GPUS];
	uint32_t given[MU_NEAR_GPUS] = {0};
	uint32_t index[MU_NEAR_GPUS], count = mu_step_gres_gpu_indexes(o->gres, o->n_gres, index, MU_NEAR_GPUS);
	char text[2048];
	if (!p->ask->gpu_bind || !p->ask->gpu_bind[0]) {
		bind_shares(o, p, 0);
		return 0;
	}
	int code = mu_gpu_bind_parse(p->ask->gpu_bind, p->arena, &near, err);
	if (mu_gpu_bind_is_for_shares(p->ask->gpu_bind)) {
		if (code == 0 && near.kind == MU_NEAR_PER_TASK)
			bind_shares(o, p, near.each);
		return code;
	}
	/* A node's only task is usually a launcher. */
	if ((near.kind == MU_NEAR_SINGLE || near.kind == MU_NEAR_CLOSEST) && o->n_task == 1)
		near.kind = MU_NEAR_NONE;
	for (uint32_t i = 0; i < count; i++)
		cores[i] = cores_of(a, index[i]);
	o->has_gpu_verbose = 1;
	o->gpu_verbose = near.verbose;
	o->task_gpus = mu_arena_alloc(p->arena, o->n_task * sizeof *o->task_gpus);
	bool by_index = lists_node_indices(&near, o->n_task, index, count);
	for (size_t t = 0; code == 0 && (near.kind != MU_NEAR_NONE || near.verbose) && count && t < o->n_task; t++) {
		struct mu_bits got = {0};
		for (uint32_t i = 0; i < count; i++)
			close[i] = is_near(cores[i], a->inventory.threads_per_core, &task[t]);
		if (by_index)
			gpus_by_index(&near, (uint32_t)t, index, count, &got);
		else
			mu_near_gpus(&near, (uint32_t)t, count, close, given, &got);
		mu_bits_print(&got, text, sizeof text);
		o->task_gpus[o->n_task_gpus++] = mu_arena_strdup(p->arena, text);
		mu_bits_free(&got);
	}
	mu_bind_free(&near.list);
	return code;
}

int agent_bind(const struct agent *a, Mu__StepOrder *o, struct agent_placing *p, struct mu_err *err)
{
	struct mu_bits *task = mu_arena_alloc(p->arena, (o->n_task + 1) * sizeof *task);
	int code = bind_cpus(a, o, p, task, err);
	if (code == 0)
		code = bind_memory(o, p, err);
	if (code == 0)
		code = bind_gpus(a, o, p, task, err);
	for (size_t i = 0; i < o->n_task; i++)
		mu_bits_free(&task[i]);
	return code;
}

int agent_bind_batch(const struct agent *a, const struct agent_attempt *t, Mu__StepOrder *o, struct mu_arena *arena,
		     struct mu_err *err)
{
	struct mu_bits cpus = {0};
	const char *list = t->order->here->cpu_list;
	mu_bits_parse(&cpus, list ? list : "", EXE_CPUS_MAX);
	int code = needs_affinity(a, o, &cpus) ? put_cpus(a, o, &cpus, 0, arena, err) : 0;
	mu_bits_free(&cpus);
	return code;
}

void agent_bind_copy(Mu__StepOrder *to, const Mu__StepOrder *from)
{
	to->task_cpus = from->task_cpus;
	to->n_task_cpus = from->n_task_cpus;
	to->has_bind_verbose = from->has_bind_verbose;
	to->bind_verbose = from->bind_verbose;
	to->task_mems = from->task_mems;
	to->n_task_mems = from->n_task_mems;
	to->has_mem_mode = from->has_mem_mode;
	to->mem_mode = from->mem_mode;
	to->has_mem_verbose = from->has_mem_verbose;
	to->mem_verbose = from->mem_verbose;
	to->task_gpus = from->task_gpus;
	to->n_task_gpus = from->n_task_gpus;
	to->has_gpu_verbose = from->has_gpu_verbose;
	to->gpu_verbose = from->gpu_verbose;
}
