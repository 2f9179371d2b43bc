/* sched/needs/shape.c: what a job needs of nodes, shared by all jobs that need the same. A pass tries each shape
 * once. */
#include "proto/base/min_max.h"
#include "proto/layout/layout.h"
#include "proto/layout/gres_totals.h"
#include "proto/value/spec_hints.h"
#include "sched/needs/features.h"
#include "sched/needs/gpus.h"
#include "sched/record/intern.h"
#include "sched/needs/shape.h"
#include "sched/record/state.h"

/* The commands send --gpus-per-socket as a count for --sockets-per-node sockets. */
static uint32_t socket_gpus(const Mu__JobSpec *spec)
{
	if (!spec->sockets_per_node || !spec->has_gpus_per_socket)
		return 0;
	for (size_t i = 0; i < spec->n_gres; i++)
		if (sch__same(spec->gres[i]->name, "gpu") && spec->gres[i]->count % spec->sockets_per_node == 0)
			return (uint32_t)(spec->gres[i]->count / spec->sockets_per_node);
	return 0;
}

static struct mu_distribution distribution_of(const Mu__JobSpec *spec)
{
	const char *text = spec->distribution;
	struct mu_distribution how;
	return text && mu_distribution_parse(text, &how, NULL) == 0 ? how : (struct mu_distribution){0};
}

/* All of a shape but its lists and texts. The bytes of RET, padding included, are part of the shape's key. */
static void set_numbers(const Mu__JobSpec *given, const struct sch_want *w, struct sch_shape *ret)
{
	const Mu__JobSpec typed = mu_spec_from_hints(given), *spec = &typed;
	memset(ret, 0, sizeof(*ret));
	ret->nodes_min = w->nodes_min;
	ret->nodes_max = w->nodes_max;
	ret->ntasks = w->ntasks;
	ret->cpus_per_task = w->cpus_per_task;
	ret->tasks_per_node = spec->ntasks_per_node;
	ret->tasks_per_socket = spec->ntasks_per_socket;
	ret->tasks_per_core = spec->ntasks_per_core;
	ret->tasks_per_gpu = spec->ntasks_per_gpu;
	ret->mincpus = spec->mincpus;
	ret->mincpus_selects = spec->mincpus && spec->has_ntasks && !spec->total_cpus;
	ret->sockets = spec->sockets_per_node;
	ret->cores = spec->cores_per_socket;
	ret->threads = spec->threads_per_core;
	ret->mem_kind = w->mem_kind;
	ret->mem_mib = w->mem_kind == SCH_MEM_NONE ? 0 : w->mem_mib;
	ret->tmp_mib = spec->tmp_mib;
	ret->by_partition = w->by_partition;
	ret->exclusive = w->exclusive;
	ret->overcommit = spec->overcommit;
	ret->contiguous = spec->contiguous;
	ret->spread = spec->spread_job;
	ret->fewest = spec->use_min_nodes;
	ret->user_only = spec->exclusive_user;
	ret->shares = spec->oversubscribe;
	ret->switches = spec->switches;
	ret->switches_wait_sec = spec->switches_wait_sec;
	ret->grows = sch__grows(spec, w);
	ret->cpus_given = spec->has_cpus_per_task;
	ret->node_gpus = mu_gpu_count(spec->gres, spec->n_gres);
	ret->task_gpus = mu_gpu_count(spec->gres_task, spec->n_gres_task);
	ret->job_gpus = w->job_gpus;
	ret->gpus_without_tasks = w->job_gpus && !mu_spec_counts_tasks(spec) && !spec->threads_per_core;
	ret->cpus_per_gpu = spec->cpus_per_gpu;
	ret->near = spec->near_gpus;
	ret->anywhere = spec->any_cpus;
	ret->own_spec = w->own_spec;
	ret->spec_cores = w->own_spec ? spec->core_spec : 0;
	ret->spec_threads = w->own_spec ? spec->thread_spec : 0;
	ret->socket_gpus = socket_gpus(spec);
	struct mu_distribution how = distribution_of(spec);
	ret->socket_spread = (uint8_t)how.sockets;
	ret->arbitrary = how.nodes == MU_SPREAD_ARBITRARY && spec->nodes_required && *spec->nodes_required;
	ret->segment = spec->segment;
	ret->spread_segments = spec->spread_segments;
	ret->consolidate_segments = spec->consolidate_segments;
	ret->own_blocks = spec->exclusive_topo;
	ret->one_task_per_gpu = spec->one_task_per_sharing;
	ret->many_tasks_per_gpu = spec->multiple_tasks_per_sharing;
}

/* Copies lie in ARENA or, if that is NULL, in the state. */
static struct sch_str *copy_text(struct sch_state *st, struct mu_arena *arena, const char *text)
{
	if (!arena)
		return sch__str(st, text);
	if (!text || !*text)
		return NULL;
	size_t len = strlen(text);
	struct sch_str *s = mu_arena_alloc(arena, sizeof(*s) + len + 1);
	s->len = (uint32_t)len;
	memcpy(s->text, text, len + 1);
	return s;
}

static struct sch_ask *copy_gres(struct sch_state *st, struct mu_arena *arena, Mu__GresAsk *const *list, size_t count)
{
	size_t size = count * sizeof(struct sch_ask);
	struct sch_ask *v = arena ? mu_arena_alloc(arena, size) : sch__alloc(st, size);
	for (size_t i = 0; i < count; i++) {
		v[i].name = copy_text(st, arena, list[i]->name);
		v[i].type = copy_text(st, arena, list[i]->type);
		v[i].count = list[i]->count;
	}
	return v;
}

static void set_totals(struct sch_state *st, struct mu_arena *arena, const Mu__JobSpec *spec, struct sch_shape *s)
{
	Mu__GresAsk *open[MU_GRES_TOTALS_MAX];
	uint32_t count = 0;
	for (size_t i = 0; i < spec->n_gres_total && count < MU_GRES_TOTALS_MAX; i++)
		if (mu_gres_total_is_open(spec, spec->gres_total[i]))
			open[count++] = spec->gres_total[i];
	s->total_count = count;
	s->total = count ? copy_gres(st, arena, open, count) : NULL;
}

static void set_texts(struct sch_state *st, struct mu_arena *arena, const Mu__JobSpec *spec, struct sch_shape *s)
{
	s->ask_count = (uint32_t)spec->n_gres;
	s->ask = copy_gres(st, arena, spec->gres, spec->n_gres);
	s->task_ask_count = (uint32_t)spec->n_gres_task;
	s->task_ask = copy_gres(st, arena, spec->gres_task, spec->n_gres_task);
	s->gpu_name = s->job_gpus ? copy_text(st, arena, "gpu") : NULL;
	if (s->job_gpus && spec->n_gres_job == 1)
		s->job_gpu_type = copy_text(st, arena, spec->gres_job[0]->type);
	if (s->job_gpus && spec->n_gres_job > 1) {
		s->gpu_type_count = (uint32_t)spec->n_gres_job;
		s->gpu_type = copy_gres(st, arena, spec->gres_job, spec->n_gres_job);
	}
	set_totals(st, arena, spec, s);
	s->features = copy_text(st, arena, spec->features);
	s->prefer = copy_text(st, arena, spec->prefer);
	s->batch = copy_text(st, arena, spec->batch_features);
	s->node_counts = copy_text(st, arena, spec->node_counts);
	s->required = copy_text(st, arena, spec->nodes_required);
	s->excluded = copy_text(st, arena, spec->nodes_excluded);
	if (s->features)
		sch__features_kind(spec->features, &s->feature_kind);
}

/* An absent text and an empty one give different keys. Old logs rely on that, because an update compares keys. */
static void add_text(struct mu_buf *buf, const char *text)
{
	uint8_t is_present = text != NULL;
	mu_buf_add(buf, &is_present, sizeof(is_present));
	if (text)
		mu_buf_add(buf, text, strlen(text) + 1);
}

static void add_number(struct mu_buf *buf, uint32_t number)
{
	mu_buf_add(buf, &number, sizeof(number));
}

static void add_gres(struct mu_buf *buf, Mu__GresAsk *const *list, size_t count)
{
	add_number(buf, (uint32_t)count);
	for (size_t i = 0; i < count; i++) {
		add_number(buf, (uint32_t)mu__gres_ask__get_packed_size(list[i]));
		mu_pb_pack(&list[i]->base, buf);
	}
}

/* Hashes NUMBERS, the partitions and what set_texts reads. The key is never stored. */
static void make_key(const Mu__JobSpec *spec, const struct sch_shape *numbers, struct mu_hash *ret)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf buf = {0};
	mu_buf_add(&buf, numbers, sizeof(*numbers));
	add_number(&buf, (uint32_t)spec->n_partition);
	for (size_t i = 0; i < spec->n_partition; i++)
		add_text(&buf, spec->partition[i]);
	add_gres(&buf, spec->gres, spec->n_gres);
	add_gres(&buf, spec->gres_task, spec->n_gres_task);
	add_gres(&buf, spec->gres_job, numbers->job_gpus ? spec->n_gres_job : 0);
	add_text(&buf, spec->features);
	add_text(&buf, spec->prefer);
	add_text(&buf, spec->batch_features);
	add_text(&buf, spec->nodes_required);
	add_text(&buf, spec->nodes_excluded);
	add_text(&buf, spec->node_counts);
	if (spec->n_gres_total)
		add_gres(&buf, spec->gres_total, spec->n_gres_total);
	mu_hash_bytes(buf.data, buf.len, ret);
}

void sch__shape_in(struct mu_arena *arena, const Mu__JobSpec *spec, const struct sch_want *w, struct sch_shape *ret)
{
	set_numbers(spec, w, ret);
	set_texts(NULL, arena, spec, ret);
}

void sch__shape_key(const Mu__JobSpec *spec, const struct sch_want *w, struct mu_hash *ret)
{
	struct sch_shape numbers;
	set_numbers(spec, w, &numbers);
	make_key(spec, &numbers, ret);
}

struct mu_request sch__shape_request(const struct sch_shape *s)
{
	return (struct mu_request){.nodes = s->nodes_min,
				   .tasks = s->ntasks,
				   .node_gpus = s->node_gpus,
				   .task_gpus = s->task_gpus,
				   .job_gpus = s->job_gpus,
				   .cpus_per_task = s->cpus_per_task,
				   .cpus_per_gpu = s->cpus_per_gpu,
				   .mem_gpu_mib = s->mem_kind == SCH_MEM_GPU ? s->mem_mib : 0,
				   .overcommit = s->overcommit};
}

static void asks_drop(struct sch_state *st, struct sch_ask *v, uint32_t count)
{
	for (uint32_t i = 0; i < count; i++) {
		sch__str_drop(st, &v[i].name);
		sch__str_drop(st, &v[i].type);
	}
	sch__free(st, v, count * sizeof(v[0]));
}

static void find_first(const struct sch_state *st, struct sch_shape *s)
{
	s->first = NULL;
	for (uint32_t i = 0; i < s->part_count && !s->first; i++)
		s->first = sch__part(st, s->part[i]->text);
}

void sch__shapes_parts(struct sch_state *st)
{
	const uint8_t *key = NULL;
	size_t len = 0;
	for (struct sch_shape *s = mu_map_seek(&st->shapes, NULL, 0, 0, &key, &len); s;
	     s = mu_map_seek(&st->shapes, key, len, 1, &key, &len))
		find_first(st, s);
}

/* A request for all memory of a node is not the least one. */
static void set_family(const Mu__JobSpec *spec, const struct sch_shape *given, struct sch_shape *s)
{
	struct sch_shape numbers;
	struct mu_hash key;

	memcpy(&numbers, given, sizeof numbers); /* with its padding */
	numbers.cpus_per_task = 0;
	numbers.mem_mib = MU_MIN(numbers.mem_mib, UINT64_C(1));
	make_key(spec, &numbers, &key);
	memcpy(s->family, key.b, sizeof(s->family));
}

static struct sch_shape *build(struct sch_state *st, const Mu__JobSpec *spec, const struct sch_shape *numbers)
{
	struct sch_shape *s = sch__alloc(st, sizeof(*s));
	*s = *numbers;
	s->id = mu_bits_next_clear(&st->shape_ids, 0);
	mu_bits_set(&st->shape_ids, s->id);
	if (s->id >= st->shape_id_cap)
		st->shape_id_cap = s->id + 1;
	st->user_shapes += s->user_only;
	st->block_shapes += s->own_blocks;
	s->part_count = (uint32_t)spec->n_partition;
	s->part = sch__alloc(st, spec->n_partition * sizeof(s->part[0]));
	for (size_t i = 0; i < spec->n_partition; i++)
		s->part[i] = sch__str(st, spec->partition[i]);
	find_first(st, s);
	set_family(spec, numbers, s);
	set_texts(st, NULL, spec, s);
	return s;
}

struct sch_shape *sch__shape(struct sch_state *st, const Mu__JobSpec *spec, const struct sch_want *want)
{
	struct sch_shape numbers;
	struct mu_hash key;
	set_numbers(spec, want, &numbers);
	if (want->mem_kind == SCH_MEM_GPU && !want->mem_mib && !sch__since(st, SCH_LEVEL_REQUESTS))
		numbers.mem_kind = SCH_MEM_NONE; /* These versions have one key for both. */
	make_key(spec, &numbers, &key);
	numbers.mem_kind = want->mem_kind;
	struct sch_shape *s = mu_map_get(&st->shapes, key.b, sizeof(key.b));
	if (!s) {
		s = build(st, spec, &numbers);
		s->key = key;
		mu_map_put(&st->shapes, key.b, sizeof(key.b), s);
	}
	s->refs++;
	return s;
}

void sch__shape_drop(struct sch_state *st, struct sch_shape **s)
{
	struct sch_shape *old = *s;
	*s = NULL;
	if (!old || --old->refs)
		return;
	mu_map_del(&st->shapes, old->key.b, sizeof(old->key.b));
	mu_bits_clear(&st->shape_ids, old->id);
	st->user_shapes -= old->user_only;
	st->block_shapes -= old->own_blocks;
	for (uint32_t i = 0; i < old->part_count; i++)
		sch__str_drop(st, &old->part[i]);
	sch__free(st, old->part, old->part_count * sizeof(old->part[0]));
	asks_drop(st, old->ask, old->ask_count);
	asks_drop(st, old->task_ask, old->task_ask_count);
	if (old->gpu_type_count)
		asks_drop(st, old->gpu_type, old->gpu_type_count);
	if (old->total_count)
		asks_drop(st, old->total, old->total_count);
	sch__str_drop(st, &old->gpu_name);
	sch__str_drop(st, &old->job_gpu_type);
	sch__str_drop(st, &old->features);
	sch__str_drop(st, &old->prefer);
	sch__str_drop(st, &old->batch);
	sch__str_drop(st, &old->node_counts);
	sch__str_drop(st, &old->required);
	sch__str_drop(st, &old->excluded);
	sch__free(st, old, sizeof(*old));
}
