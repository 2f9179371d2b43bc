/* proto/layout/request.c: see request.h. */
#include "proto/layout/request.h"

#include <string.h>

#include "proto/layout/gres_totals.h"
#include "proto/layout/step_memory.h"
#include "proto/value/hostlist.h"

enum { NAMED_NODES_MAX = 1 << 20 };

#define MAX(a, b) ((a) > (b) ? (a) : (b))

static uint64_t product(uint64_t a, uint64_t b)
{
	int64_t result;
	return __builtin_mul_overflow(a, b, &result) ? INT64_MAX : (uint64_t)result;
}

uint64_t mu_gpu_count(Mu__GresAsk *const *gres, size_t count)
{
	uint64_t sum = 0;
	for (size_t i = 0; i < count; i++)
		sum += gres[i]->name && strcmp(gres[i]->name, "gpu") == 0 ? gres[i]->count : 0;
	return sum;
}

uint64_t mu_spec_tasks(const Mu__JobSpec *spec, uint32_t nodes)
{
	return spec->has_ntasks ? spec->ntasks : (uint64_t)MAX(nodes, 1) * MAX(spec->ntasks_per_node, 1);
}

uint32_t mu_spec_named_nodes(const Mu__JobSpec *spec)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	char **names;
	size_t count;

	if (!spec->nodes_required ||
	    mu_hostlist_expand(spec->nodes_required, NAMED_NODES_MAX, &arena, &names, &count, NULL))
		return 0;
	return (uint32_t)count;
}

/* ---- nodes and tasks of a job ---- */

static int disagree(struct mu_err *err, const char *what)
{
	return mu_fail(err, MU_ENODECONFIG, "%s: %s", mu_strerror(MU_ENODECONFIG), what);
}

static int by_ntasks_per_gpu(const Mu__JobSpec *s, struct mu_job_counts *w, uint64_t node, uint64_t task,
			     uint64_t *job, struct mu_err *err)
{
	uint64_t per = s->ntasks_per_gpu, tasks = 0;
	if (!per)
		return 0;
	if (task)
		return disagree(err, "--ntasks-per-gpu and --gpus-per-task exclude each other");
	if (s->has_ntasks && !*job && !node) {
		if (s->ntasks % per)
			return disagree(err, "--ntasks is no multiple of --ntasks-per-gpu");
		*job = s->ntasks / per;
		return 0;
	}
	if (*job)
		tasks = *job * per;
	else
		tasks = node * per * w->nodes_min;
	if (s->has_ntasks ? s->ntasks > tasks : tasks > UINT32_MAX || !tasks)
		return disagree(err, "--ntasks-per-gpu does not go with the number of GPUs");
	if (!s->has_ntasks) {
		w->ntasks = (uint32_t)tasks;
		w->tasks_by_gpus = true;
	}
	return 0;
}

static int job_and_task(const Mu__JobSpec *s, struct mu_job_counts *w, uint64_t job, uint64_t task,
			struct mu_err *err)
{
	if (job % task || (s->has_ntasks && job / task != s->ntasks))
		return disagree(err, "--gpus is not the number of tasks times --gpus-per-task");
	w->ntasks = (uint32_t)(job / task);
	w->tasks_by_gpus = !s->has_ntasks;
	return 0;
}

static int job_and_node(const Mu__JobSpec *s, struct mu_job_counts *w, uint64_t job, uint64_t node,
			struct mu_err *err)
{
	uint64_t nodes = job / node;
	if (job % node ||
	    (s->has_nodes_min && (nodes < s->nodes_min || (s->nodes_max && nodes > s->nodes_max))))
		return disagree(err, "--gpus is not the number of nodes times --gpus-per-node");
	w->nodes_min = w->nodes_max = (uint32_t)nodes;
	if (!s->has_ntasks && !w->tasks_by_gpus)
		w->ntasks = (uint32_t)mu_spec_tasks(s, (uint32_t)nodes);
	return 0;
}

/* The GPUs of TYPE among COUNT requests. */
static uint64_t gpus_of_type(Mu__GresAsk *const *gres, size_t count, const char *type)
{
	uint64_t sum = 0;
	for (size_t i = 0; i < count; i++)
		if (gres[i]->type && strcmp(gres[i]->type, type) == 0)
			sum += mu_gpu_count(&gres[i], 1);
	return sum;
}

/* Whether the total of S has TYPE in the same proportion as COUNT requests for each node or task, if they have GPUs. */
static bool is_proportional(const Mu__JobSpec *s, const char *type, Mu__GresAsk *const *gres, size_t count)
{
	return product(gpus_of_type(s->gres_job, s->n_gres_job, type), mu_gpu_count(gres, count)) ==
	       product(gpus_of_type(gres, count, type), mu_gpu_count(s->gres_job, s->n_gres_job));
}

static int check_gpu_types(const Mu__JobSpec *s, struct mu_err *err)
{
	if (s->n_gres_job > MU_GPU_TYPES_MAX)
		return mu_fail(err, MU_EGRES,
			       "%s: --gpus takes at most %d types on several nodes; use --gpus-per-node",
			       mu_strerror(MU_EGRES), MU_GPU_TYPES_MAX);
	for (size_t i = 0; i < s->n_gres_job; i++) {
		const Mu__GresAsk *ask = s->gres_job[i];
		if (!ask->type || !*ask->type || !ask->count || !mu_gpu_count(&s->gres_job[i], 1) ||
		    gpus_of_type(s->gres_job, s->n_gres_job, ask->type) != ask->count)
			return mu_fail(err, MU_EGRES, "%s: each count of --gpus needs a type of its own",
				       mu_strerror(MU_EGRES));
		if (!is_proportional(s, ask->type, s->gres, s->n_gres) ||
		    !is_proportional(s, ask->type, s->gres_task, s->n_gres_task))
			return mu_fail(
			    err, MU_EGRES,
			    "%s: the GPUs of type %.64s for each node or task do not add up to --gpus",
			    mu_strerror(MU_EGRES), ask->type);
	}
	return 0;
}

int mu_job_counts_by_gpus(const Mu__JobSpec *s, struct mu_job_counts *w, struct mu_err *err)
{
	uint64_t job = mu_gpu_count(s->gres_job, s->n_gres_job), node = mu_gpu_count(s->gres, s->n_gres);
	uint64_t task = mu_gpu_count(s->gres_task, s->n_gres_task);
	w->job_gpus = 0;
	w->tasks_by_gpus = false;
	if ((s->n_gres_job && (!job || job > UINT32_MAX)) || node > UINT32_MAX || task > UINT32_MAX)
		return mu_fail(err, MU_EGRES, "%s: --gpus takes one type and a count", mu_strerror(MU_EGRES));
	int rc = s->n_gres_job > 1 ? check_gpu_types(s, err) : 0;
	if (!rc)
		rc = by_ntasks_per_gpu(s, w, node, task, &job, err);
	if (!rc && job && task) {
		rc = job_and_task(s, w, job, task, err);
		job = 0;
	} else if (!rc && job && node) {
		rc = job_and_node(s, w, job, node, err);
		job = 0;
	} else if (!rc && node && task && !s->has_ntasks && !s->ntasks_per_node) {
		if (node % task)
			return disagree(err, "--gpus-per-node is no multiple of --gpus-per-task");
		w->ntasks = (uint32_t)(node / task) * w->nodes_min;
		w->tasks_by_gpus = true;
	}
	if (!rc && job && job < w->nodes_min)
		return disagree(err, "each node of a job with --gpus has at least one");
	if ((s->cpus_per_gpu || s->mem_gpu_mib) && !job && !node && !task)
		return disagree(err, "--cpus-per-gpu and --mem-per-gpu need a number of GPUs");
	w->job_gpus = (uint32_t)job;
	return rc;
}

int mu_job_counts(const Mu__JobSpec *s, uint32_t node_cpus_max, struct mu_job_counts *ret, struct mu_err *err)
{
	uint32_t per_node = s->ntasks_per_node;
	if ((s->has_nodes_min && !s->nodes_min) ||
	    (s->has_nodes_max && s->nodes_max && s->nodes_max < s->nodes_min))
		return mu_fail(err, MU_ENODECOUNT, "%s", mu_strerror(MU_ENODECOUNT));
	if ((s->has_ntasks && !s->ntasks) || (s->has_cpus_per_task && !s->cpus_per_task))
		return mu_fail(err, MU_EINVAL, "A job needs at least one task of at least one CPU");
	ret->nodes_min = s->has_nodes_min ? s->nodes_min : 1;
	ret->nodes_max = s->nodes_max;
	if (per_node && !s->has_ntasks && !s->has_nodes_min && !s->n_gres_job &&
	    !s->nodes_required) /* That many on one node, not over several. */
		ret->nodes_max = ret->nodes_max ? ret->nodes_max : 1;
	uint64_t ntasks = mu_spec_tasks(s, ret->nodes_min);
	if (ntasks > UINT32_MAX || s->cpus_per_task > node_cpus_max)
		return mu_fail(err, MU_ENODECONFIG, "%s", mu_strerror(MU_ENODECONFIG));
	ret->ntasks = (uint32_t)ntasks;
	int rc = mu_job_counts_by_gpus(s, ret, err);
	if (rc)
		return rc;
	if (per_node && (ret->ntasks + (uint64_t)per_node - 1) / per_node > ret->nodes_min)
		ret->nodes_min = (uint32_t)((ret->ntasks + (uint64_t)per_node - 1) / per_node);
	if (ret->nodes_max && ret->nodes_max < ret->nodes_min)
		return mu_fail(err, MU_ENODECOUNT, "%s", mu_strerror(MU_ENODECOUNT));
	return 0;
}

void mu_job_counts_raise(const Mu__JobSpec *s, uint32_t nodes, struct mu_job_counts *w)
{
	if (w->tasks_by_gpus)
		w->ntasks = s->n_gres_job ? w->ntasks : w->ntasks / w->nodes_min * nodes;
	else if (!s->has_ntasks)
		w->ntasks = (uint32_t)mu_spec_tasks(s, nodes);
	w->nodes_min = nodes;
}

void mu_job_counts_name_nodes(const Mu__JobSpec *s, uint32_t named, struct mu_job_counts *w)
{
	if (named <= w->nodes_min || (w->nodes_max && named > w->nodes_max))
		return;
	mu_job_counts_raise(s, named, w);
	w->ntasks = MAX(w->ntasks, named);
}

/* ---- totals ---- */

uint64_t mu_request_gpus(const struct mu_request *r)
{
	if (r->node_gpus)
		return product(r->node_gpus, r->nodes);
	return r->task_gpus ? product(r->task_gpus, r->tasks) : r->job_gpus;
}

uint64_t mu_request_cpus(const struct mu_request *r)
{
	uint64_t by_tasks = product(r->overcommit ? r->nodes : MAX(r->tasks, r->nodes), r->cpus_per_task);
	uint64_t by_gpus = product(mu_request_gpus(r), r->cpus_per_gpu);
	return MAX(MAX(by_tasks, by_gpus), r->total_cpus);
}

uint64_t mu_request_mem_mib(const struct mu_request *r, uint64_t cpus)
{
	if (r->mem_cpu_mib)
		return product(r->mem_cpu_mib, cpus);
	if (r->mem_node_mib)
		return product(r->mem_node_mib, r->nodes);
	return product(r->mem_gpu_mib, mu_request_gpus(r));
}

struct mu_request mu_spec_request(const Mu__JobSpec *spec, uint32_t nodes, uint32_t tasks)
{
	struct mu_request r = {.nodes = MAX(nodes, 1),
			       .tasks = MAX(tasks, 1),
			       .node_gpus = mu_gpu_count(spec->gres, spec->n_gres),
			       .task_gpus = mu_gpu_count(spec->gres_task, spec->n_gres_task),
			       .job_gpus = mu_gpu_count(spec->gres_job, spec->n_gres_job),
			       .cpus_per_task = MAX(spec->cpus_per_task, 1),
			       .cpus_per_gpu = spec->cpus_per_gpu,
			       .total_cpus = spec->total_cpus,
			       .mem_cpu_mib = spec->mem_cpu_mib,
			       .mem_node_mib = spec->mem_node_mib,
			       .mem_gpu_mib = spec->mem_gpu_mib,
			       .overcommit = spec->overcommit};
	if (!r.job_gpus && spec->ntasks_per_gpu)
		r.job_gpus = tasks / spec->ntasks_per_gpu;
	return r;
}

/* ---- job rows ---- */

uint32_t mu_job_nodes(const Mu__JobRow *job)
{
	if (job->node_count)
		return job->node_count;
	return job->nodes_estimate ? job->nodes_estimate : MAX(job->nodes_min, 1);
}

/* The row has the memory per CPU or node after defaults and limits. */
static struct mu_request job_request(const Mu__JobRow *job)
{
	static const Mu__JobSpec empty = MU__JOB_SPEC__INIT;
	struct mu_request r = mu_spec_request(job->spec ? job->spec : &empty, mu_job_nodes(job), job->ntasks);
	r.mem_cpu_mib = job->mem_cpu_mib;
	r.mem_node_mib = job->whole_node_mib ? job->whole_node_mib : job->mem_node_mib;
	return r;
}

uint64_t mu_job_billing(const Mu__JobRow *job, bool allocated)
{
	if (!allocated && job->spec && job->spec->requested)
		return job->spec->requested->billing;
	return job->billing || job->start_pos ? job->billing : job->cpus_total;
}

uint64_t mu_job_mem_gpu_mib(const Mu__JobRow *job)
{
	if (job->spec && job->spec->mem_gpu_mib)
		return job->spec->mem_gpu_mib;
	return job->mem_cpu_mib || job->mem_node_mib ? 0 : job->run_mem_gpu_mib;
}

uint64_t mu_job_mem_mib(const Mu__JobRow *job, bool allocated)
{
	struct mu_request r = job_request(job);
	uint64_t mib = 0;
	bool has_all_memory = job->n_alloc && job->spec && !job->mem_cpu_mib && !job->mem_node_mib &&
			      (job->spec->has_mem_node_mib || job->spec->has_mem_cpu_mib);
	if (!allocated && !has_all_memory && job->spec && job->spec->requested &&
	    job->spec->requested->mem_mib)
		return job->spec->requested->mem_mib;
	/* A request without an amount of its own, such as --mem=0, is what the nodes gave. */
	if (!job->n_alloc || (!allocated && (job->mem_cpu_mib || job->mem_node_mib)))
		return mu_request_mem_mib(&r, job->cpus_total);
	if (!allocated && job->spec && job->spec->has_mem_node_mib && r.nodes < job->n_alloc)
		return product(job->alloc[0]->mem_mib, r.nodes);
	for (size_t i = 0; i < job->n_alloc; i++)
		mib += job->alloc[i]->mem_mib;
	return mib;
}

static void add_gres(const char *name, const char *type, uint64_t count, struct mu_arena *arena,
		     struct mu_tres *sum)
{
	const char *tres = mu_arena_printf(arena, "gres/%s", name ? name : "");
	mu_tres_add(sum, arena, tres, count);
	if (type && *type)
		mu_tres_add(sum, arena, mu_arena_printf(arena, "%s:%s", tres, type), count);
}

void mu_job_gres(const Mu__JobRow *job, bool allocated, struct mu_arena *arena, struct mu_tres *sum)
{
	const Mu__JobSpec *s = job->spec;
	for (size_t i = 0; allocated && i < job->n_alloc; i++)
		for (size_t k = 0; k < job->alloc[i]->n_gres; k++) {
			const Mu__GresGot *got = job->alloc[i]->gres[k];
			add_gres(got->name, got->type, got->count, arena, sum);
		}
	if (!s || (allocated && job->n_alloc))
		return;
	struct mu_request r = job_request(job);
	for (size_t i = 0; i < s->n_gres; i++)
		add_gres(s->gres[i]->name, s->gres[i]->type, s->gres[i]->count * r.nodes, arena, sum);
	for (size_t i = 0; i < s->n_gres_task; i++)
		if (!r.node_gpus || !mu_gpu_count(&s->gres_task[i], 1))
			add_gres(s->gres_task[i]->name, s->gres_task[i]->type,
				 s->gres_task[i]->count * r.tasks, arena, sum);
	bool has_gpu_total = r.job_gpus && !r.node_gpus && !r.task_gpus;
	for (size_t i = 0; has_gpu_total && i < s->n_gres_job; i++)
		add_gres("gpu", s->gres_job[i]->type, s->gres_job[i]->count, arena, sum);
	if (has_gpu_total && !s->n_gres_job)
		add_gres("gpu", NULL, r.job_gpus, arena, sum);
	for (size_t i = 0; i < s->n_gres_total; i++)
		if (mu_gres_total_is_open(s, s->gres_total[i]))
			add_gres(s->gres_total[i]->name, s->gres_total[i]->type, s->gres_total[i]->count,
				 arena, sum);
}

/* ---- steps ---- */

int mu_step_counts(const Mu__JobSpec *spec, enum mu_step_source tasks, enum mu_step_source nodes,
		   Mu__StepAsk *ask, struct mu_err *err)
{
	bool own_nodes = nodes == MU_STEP_OWN;
	/* --nodelist does not lower the job's number of nodes, unless it places each task. */
	bool keeps_job_nodes =
	    nodes == MU_STEP_FROM_JOB && !ask->n_host && spec->nodes_min > ask->n_nodes_required;
	bool named = !own_nodes && ask->n_nodes_required && !keeps_job_nodes;
	uint32_t count = named ? (uint32_t)ask->n_nodes_required : MAX(spec->nodes_min, 1);

	if (ask->n_host && ask->n_nodes_required && spec->has_ntasks)
		ask->ntasks = spec->ntasks;
	else if (named && tasks == MU_STEP_UNSET)
		ask->ntasks = count * MAX(spec->ntasks_per_node, 1);
	else if (own_nodes && tasks == MU_STEP_FROM_JOB)
		ask->ntasks = MAX(spec->ntasks, count);
	else
		ask->ntasks = (uint32_t)mu_spec_tasks(spec, count);
	if (own_nodes && count > ask->ntasks)
		return mu_fail(err, MU_ENODECOUNT, "%u tasks cannot run on %u nodes", ask->ntasks, count);
	ask->has_ntasks = ask->has_nodes = ask->has_nodes_asked = 1;
	/* A step need not use all nodes of its job. */
	ask->nodes = count < ask->ntasks ? count : ask->ntasks;
	ask->nodes_asked = own_nodes;
	ask->has_nodes_max = own_nodes && spec->has_nodes_max && spec->nodes_max >= count;
	ask->nodes_max = ask->has_nodes_max ? spec->nodes_max : 0;
	return 0;
}

bool mu_step_has_own_memory(const Mu__StepAsk *ask)
{
	return ask->has_mem_mib || ask->has_mem_cpu_mib || ask->has_mem_gpu_mib;
}

struct mu_request mu_step_request(const Mu__StepAsk *ask, const Mu__AttemptOrder *job, bool exact,
				  uint32_t tasks, uint64_t gpus)
{
	const Mu__JobSpec *spec = job->spec;
	struct mu_request r = {.nodes = 1,
			       .tasks = tasks,
			       .node_gpus = gpus,
			       .cpus_per_task = MAX(ask->cpus_per_task, 1),
			       .cpus_per_gpu = ask->cpus_per_gpu,
			       .mem_cpu_mib = ask->mem_cpu_mib,
			       .mem_node_mib = ask->mem_mib,
			       .mem_gpu_mib = ask->mem_gpu_mib};

	if (ask->inherit_request && !r.cpus_per_gpu && !ask->has_cpus_per_task && !spec->cpus_per_gpu_added)
		r.cpus_per_gpu = spec->cpus_per_gpu;
	if (!ask->inherit_request || mu_step_has_own_memory(ask))
		return r;
	struct mu_step_memory inherited = mu_step_memory_inherited(ask, job);

	r.mem_node_mib = inherited.node_mib;
	r.mem_gpu_mib = inherited.gpu_mib;
	if (exact)
		r.mem_cpu_mib = inherited.cpu_mib;
	return r;
}
