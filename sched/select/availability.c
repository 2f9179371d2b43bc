/* sched/select/availability.c: see availability.h. */
#include "sched/select/availability.h"

#include "proto/base/map_walk.h"
#include "sched/select/place.h"
#include "sched/state/room.h"

enum { GPU_CLASSES = SCH_GPU_CLASSES, IDLE_CLASS = GPU_CLASSES, FIRST_CPU_CLASS = IDLE_CLASS + 1 };
enum { DELTAS_PER_STEP = 32 };

/* A span of time in which nothing changes on a node. It lasts until the next one begins. */
struct segment {
	int64_t from_usec;
	struct sch_amounts free;
	bool enough;
};

struct sch_availability {
	struct segment *segment;
	struct sch_offer *offer;
	uint32_t cap;
};

static int64_t larger(int64_t a, int64_t b)
{
	return a > b ? a : b;
}

static int64_t smaller(int64_t a, int64_t b)
{
	return a < b ? a : b;
}

static int64_t product(uint64_t a, uint64_t b)
{
	uint64_t result;

	return __builtin_mul_overflow(a, b, &result) || result > SCH_PLENTY ? SCH_PLENTY : (int64_t)result;
}

/* ---- what a job needs ---- */

struct sch_amounts sch__largest_node(const struct sch_state *st, const struct mu_bits *nodes)
{
	struct sch_amounts most = {0};
	struct mu_map_walk walk;
	uint64_t key = 0;

	mu_map_walk_from_u64(&walk, &st->classes, 0);
	for (const struct sch_class *c; (c = mu_map_walk_next_u64(&walk, &key));) {
		if (!mu_bits_intersects(&c->nodes, nodes))
			continue;
		most.cpus = larger(most.cpus, c->sample->row->cpus);
		most.gpus = larger(most.gpus, c->sample->gpus);
	}
	return most;
}

static int64_t gpus_asked(const struct sch_ask *ask, uint32_t count)
{
	int64_t most = 0;

	for (uint32_t i = 0; i < count; i++)
		if (sch__same(sch__text(ask[i].name), "gpu"))
			most = larger(most, product(ask[i].count, 1));
	return most;
}

/* MPS is left out, because its requests are percentages of a GPU. */
static void add_other_device(const struct sch_shape *s, struct sch_minimum *least)
{
	for (uint32_t i = 0; i < s->ask_count && !least->device; i++) {
		const char *name = sch__text(s->ask[i].name);

		if (sch__same(name, "gpu") || sch__same(name, "mps"))
			continue;
		least->device = name;
		least->node.devices = product(s->ask[i].count, 1);
	}
}

/* What each node has to give of TOTAL, if all other nodes give MOST_EACH. */
static int64_t least_share(int64_t total, uint32_t nodes_max, int64_t most_each)
{
	return larger(1, total - product(nodes_max - 1, most_each));
}

/* The least that TASKS and GPUS need together, on NODES nodes. */
static struct sch_amounts amounts_for(const struct sch_need *need, int64_t nodes, int64_t tasks, int64_t gpus)
{
	const struct sch_shape *s = need->shape;
	int64_t task_cpus = product(s->overcommit ? nodes : tasks, need->cpus_per_task);
	struct sch_amounts sum = {.cpus = larger(task_cpus, product(nodes, s->mincpus)), .gpus = gpus};

	if (!s->overcommit)
		sum.cpus = larger(sum.cpus, product(gpus, need->cpus_per_gpu));
	if (!need->memory || need->exclusive)
		return sum;
	if (need->mem_kind == SCH_MEM_NODE)
		sum.mem_mib = product(nodes, need->mem_mib);
	else if (need->mem_kind == SCH_MEM_CPU)
		sum.mem_mib = product(task_cpus, need->mem_mib);
	else if (need->mem_kind == SCH_MEM_GPU)
		sum.mem_mib = product(gpus, need->mem_mib);
	return sum;
}

static uint32_t most_nodes(const struct sch_shape *s)
{
	uint32_t most = s->nodes_max ? s->nodes_max : UINT32_MAX;

	if (s->job_gpus && s->job_gpus < most)
		most = s->job_gpus;
	return most;
}

struct sch_minimum sch__minimum(const struct sch_need *need, const struct sch_amounts *largest)
{
	const struct sch_shape *s = need->shape;
	struct sch_minimum least = {.nodes = (uint32_t)larger(s->nodes_min, 1),
				    .nodes_max = most_nodes(s),
				    .idle = need->exclusive,
				    .system_cpus = s->own_spec};
	int64_t node_gpus = gpus_asked(s->ask, s->ask_count);
	int64_t task_gpus = node_gpus ? 0 : gpus_asked(s->task_ask, s->task_ask_count);
	int64_t tasks = larger(s->ntasks, least.nodes);
	int64_t most_tasks = s->overcommit ? tasks : largest->cpus / larger(need->cpus_per_task, 1);

	if (s->tasks_per_node)
		most_tasks = smaller(most_tasks, s->tasks_per_node);
	if (task_gpus)
		most_tasks = smaller(most_tasks, largest->gpus / task_gpus);
	int64_t node_tasks = least_share(tasks, least.nodes_max, most_tasks);

	if (s->grows)
		node_tasks = larger(s->tasks_per_node, 1);
	int64_t gpus = larger(node_gpus, product(node_tasks, task_gpus));

	if (s->job_gpus)
		gpus = larger(gpus, least_share(s->job_gpus, least.nodes_max, largest->gpus));
	least.node = amounts_for(need, 1, node_tasks, gpus);
	gpus = larger(s->job_gpus, larger(product(node_gpus, least.nodes), product(task_gpus, tasks)));
	least.total = amounts_for(need, least.nodes, tasks, gpus);
	least.flexible = least.total.cpus > product(least.nodes, least.node.cpus) ||
			 least.total.gpus > product(least.nodes, least.node.gpus);
	add_other_device(s, &least);
	return least;
}

uint32_t sch__size_class(const struct sch_minimum *least)
{
	uint32_t size_class = FIRST_CPU_CLASS;

	if (least->idle)
		return IDLE_CLASS;
	if (least->node.gpus)
		return (uint32_t)smaller(least->node.gpus, GPU_CLASSES) - 1;
	for (int64_t cpus = least->node.cpus; cpus > 1 && size_class + 1 < SCH_SIZE_CLASSES; cpus /= 2)
		size_class++;
	return size_class;
}

struct sch_minimum sch__class_minimum(uint32_t size_class)
{
	struct sch_minimum least = {.node.cpus = 1, .system_cpus = true, .idle = size_class == IDLE_CLASS};

	if (size_class < GPU_CLASSES)
		least.node.gpus = size_class + 1;
	else if (size_class >= FIRST_CPU_CLASS)
		least.node.cpus = INT64_C(1) << (size_class - FIRST_CPU_CLASS);
	return least;
}

/* ---- what a node has ---- */

/* A bit for each GRES entry of N that has the name. */
static uint64_t entries_named(const struct sch_node *n, const char *name)
{
	uint64_t entries = 0;

	for (size_t g = 0; name && g < n->row->n_gres && g < SCH_GRES_PER_NODE; g++)
		if (sch__same(n->row->gres[g]->name, name))
			entries |= UINT64_C(1) << g;
	return entries;
}

bool sch__free_in_room(const struct sch_state *st, const struct sch_minimum *least, const struct sch_node *n,
		       const struct sch_room *room, struct sch_amounts *ret)
{
	const Mu__NodeRow *row = n->row;
	/* Jobs may hold more memory than a node has if it declares none, or if memory is not consumable. */
	int64_t mem_mib =
	    st->config.memory && row->real_memory_mib ? product(row->real_memory_mib, 1) : SCH_PLENTY;

	*ret = (struct sch_amounts){.cpus = (int64_t)(least->system_cpus ? row->cpus : n->cpu_end) -
					    (room->stack ? 0 : room->cpus),
				    .gpus = (int64_t)n->gpus - (int64_t)sch__room_whole_gpus(room, n),
				    .mem_mib = mem_mib - (int64_t)room->mem_mib};
	for (uint64_t entries = entries_named(n, least->device); entries; entries &= entries - 1) {
		int g = __builtin_ctzll(entries);

		ret->devices += product(row->gres[g]->count, 1) - product(room->gres[g].count, 1);
	}
	return !room->exclusive && !(least->idle && room->jobs) && sch__amounts_cover(ret, &least->node);
}

static struct sch_availability *memory_of(struct sch_line *line)
{
	if (!line->availability)
		line->availability = mu_arena_alloc(line->arena, sizeof(*line->availability));
	return line->availability;
}

static int64_t devices_of(const struct sch_line_delta *d, uint64_t entries)
{
	int64_t sum = 0;

	for (; entries && d->use->gres; entries &= entries - 1)
		sum += product(d->use->gres[__builtin_ctzll(entries)], 1);
	return d->take ? -sum : sum;
}

/* Divides the time from now until UNTIL_USEC at each change that VIEW respects. Returns the number of segments. */
static uint32_t make_segments(struct sch_line *line, const struct sch_view *view,
			      const struct sch_minimum *least, const struct sch_node *n, int64_t until_usec)
{
	struct sch_availability *memory = memory_of(line);
	const struct sch_line_order *order = sch__line_order(line, n);
	const struct sch_room *room = line->rooms->room[n->rank] ? line->rooms->room[n->rank] : &n->room;
	uint64_t device_entries = entries_named(n, least->device);
	int32_t jobs = (int32_t)room->jobs, exclusive = room->exclusive;
	uint32_t i = 0;

	if (order->count >= memory->cap) {
		memory->cap = 2 * order->count + 16;
		memory->segment = mu_arena_reserve(line->arena, memory->cap * sizeof(*memory->segment));
		memory->offer = mu_arena_reserve(line->arena, memory->cap * sizeof(*memory->offer));
	}
	struct segment *s = memory->segment;

	s->from_usec = line->now_usec;
	s->enough = sch__free_in_room(line->st, least, n, room, &s->free);
	struct sch_amounts free = s->free;

	for (; i < order->count && order->v[i].at_usec < until_usec; i++) {
		const struct sch_line_delta *d = &order->v[i];

		if (!sch__delta_counts(view, d, n))
			continue;
		free.cpus += d->cpus;
		free.gpus += d->gpus;
		free.mem_mib += d->mem_mib;
		if (device_entries)
			free.devices += devices_of(d, device_entries);
		jobs += d->jobs;
		exclusive = (int32_t)larger(exclusive + d->exclusive, 0);
		if (d->at_usec > s->from_usec)
			(++s)->from_usec = d->at_usec;
		/* A plan overlaps the jobs that it will preempt. A deficit of GPUs must not stop a job that needs none. */
		s->free = free;
		s->free.gpus = larger(free.gpus, 0);
		s->free.mem_mib = larger(free.mem_mib, 0);
		s->enough =
		    !exclusive && !(least->idle && jobs > 0) && sch__amounts_cover(&s->free, &least->node);
	}
	*line->steps += 1 + i / DELTAS_PER_STEP;
	return (uint32_t)(s - memory->segment) + 1;
}

/* The least that is free in the segments from S to before END that begin before UNTIL_USEC. */
static struct sch_amounts least_free(const struct segment *s, const struct segment *end, int64_t until_usec)
{
	struct sch_amounts free = s->free;

	for (s++; s < end && s->from_usec < until_usec; s++) {
		free.cpus = smaller(free.cpus, s->free.cpus);
		free.gpus = smaller(free.gpus, s->free.gpus);
		free.mem_mib = smaller(free.mem_mib, s->free.mem_mib);
	}
	return free;
}

const struct sch_offer *sch__node_offers(struct sch_line *line, const struct sch_view *view,
					 const struct sch_minimum *least, const struct sch_node *n,
					 const struct sch_start_range *range, uint32_t *ret_count)
{
	int64_t length = range->length_usec;
	int64_t until = range->before_usec == INT64_MAX ? INT64_MAX : range->before_usec - 1 + length;

	sch__line_load_resvs(line, until);
	uint32_t segments = make_segments(line, view, least, n, until), count = 0;
	struct sch_offer *offer = line->availability->offer;
	const struct segment *s = line->availability->segment, *end = s + segments, *gap_end = s;

	for (; s < end && s->from_usec < range->before_usec; s++) {
		if (!s->enough)
			continue;
		while (gap_end < end && (gap_end <= s || gap_end->enough))
			gap_end++;
		int64_t from = larger(s->from_usec, range->from_usec);
		int64_t before = s + 1 < end ? s[1].from_usec : INT64_MAX;

		if (gap_end < end)
			before = smaller(before, gap_end->from_usec - length + 1);
		if (from >= before)
			continue;
		offer[count++] = (struct sch_offer){
		    from, before, least->flexible ? least_free(s, gap_end, from + length) : s->free};
	}
	*ret_count = count;
	return offer;
}

struct sch_gaps sch__node_gaps(struct sch_line *line, const struct sch_view *view,
			       const struct sch_minimum *least, const struct sch_node *n)
{
	uint32_t count = make_segments(line, view, least, n, INT64_MAX);
	const struct segment *s = line->availability->segment;
	struct sch_gaps gaps = {.first_usec = INT64_MAX, .last_usec = INT64_MAX};

	for (uint32_t i = 0; i < count; i++) {
		bool in_gap = gaps.last_usec != INT64_MAX;

		if (s[i].enough && !in_gap) {
			gaps.last_usec = s[i].from_usec;
			gaps.first_usec = smaller(gaps.first_usec, s[i].from_usec);
		} else if (!s[i].enough && in_gap) {
			gaps.longest_usec = larger(gaps.longest_usec, s[i].from_usec - gaps.last_usec);
			gaps.last_usec = INT64_MAX;
		}
	}
	return gaps;
}
