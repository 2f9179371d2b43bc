/* exec/agent/launch/agent_place.c: where a step's tasks go inside its job's allocation, and what they hold on each node.
 * The first node's agent places for all nodes; each node looks again at its own part, so that one manager
 * that forgot (it was restarted) gives nothing away twice. */
#include <string.h>

#include "exec/agent/runtime/agent.h"
#include "exec/agent/launch/agent_place.h"
#include "exec/agent/launch/step_variables.h"
#include "proto/base/bits.h"
#include "proto/base/compare.h"
#include "proto/layout/request.h"
#include "proto/value/hostlist.h"
#include "proto/layout/layout.h"
#include "proto/layout/near.h"
#include "proto/layout/step_cpus.h"
#include "proto/layout/step_gres.h"
#include "proto/value/states.h"
#include "proto/value/units.h"

enum { TASKS_MAX = 4096, ALL_TASKS_MAX = 65535 /* channels of a stream */ };

static int busy(struct agent_placing *p, struct mu_err *err)
{
	p->busy = true;
	return mu_fail(err, MU_ENODEBUSY, "%s", mu_strerror(MU_ENODEBUSY));
}

/* ---- what is held on a node ---- */

struct held {
	const char *cpu_list;
	uint64_t mem_mib;
	Mu__GresGot *const *gres;
	size_t n_gres;
};

/* One after another: *AT and *PART begin at the first step and 0. False at the end. */
static bool next_held(const struct agent_placing *p, uint32_t node, const struct agent_step **at,
		      size_t *part, struct held *ret)
{
	const Mu__AttemptOrder *o = p->t->order;
	uint32_t own_step = p->ask->part && p->ask->whole ? p->ask->whole->step : UINT32_MAX;
	for (; *at; *at = (*at)->next, *part = 0) {
		const struct agent_step *s = *at;
		if (step_has_ended(&s->record) || s->order->step == MU_STEP_BATCH || s->order->overlap ||
		    s->order->step == own_step)
			continue;
		if (!agent_step_is_lead(s) && node == o->node_index) {
			*ret = (struct held){s->order->cpu_list, s->order->mem_mib, s->order->gres,
					     s->order->gres_counted ? s->order->n_gres : 0};
			*at = s->next;
			*part = 0;
			return true;
		}
		while (agent_step_is_lead(s) && *part < s->n_part) {
			const Mu__StepPart *g = s->part[(*part)++];
			if (strcmp(g->node, o->alloc[node]->node) != 0 ||
			    (node == o->node_index && s->lead_here))
				continue;
			*ret = (struct held){g->cpu_list, g->mem_mib, g->gres,
					     s->order->gres_counted ? g->n_gres : 0};
			return true;
		}
	}
	return false;
}

static bool unit_is_taken(const struct agent_placing *p, uint32_t node, const char *name, uint32_t index)
{
	const struct agent_step *at = p->t->step;
	size_t part = 0;
	for (struct held h; next_held(p, node, &at, &part, &h);)
		for (size_t g = 0; g < h.n_gres; g++)
			for (size_t i = 0; i < h.gres[g]->n_index; i++)
				if (h.gres[g]->index[i] == index && strcmp(h.gres[g]->name, name) == 0)
					return true;
	return false;
}

/* CPUs of NODE that no other step holds, and the memory that others hold. */
static void look(const struct agent_placing *p, uint32_t node, struct mu_bits *ret_free,
		 uint64_t *ret_mem_used)
{
	const Mu__AllocNode *n = p->t->order->alloc[node];
	const struct agent_step *at = p->t->step;
	size_t part = 0;
	*ret_mem_used = 0;
	mu_bits_parse(ret_free, n->cpu_list ? n->cpu_list : "", EXE_CPUS_MAX);
	for (struct held h; !p->overlap && next_held(p, node, &at, &part, &h);) {
		struct mu_bits taken = {0};
		mu_bits_parse(&taken, h.cpu_list ? h.cpu_list : "", EXE_CPUS_MAX);
		mu_bits_andnot(ret_free, &taken);
		mu_bits_free(&taken);
		if (p->counts_memory)
			*ret_mem_used += h.mem_mib;
	}
}

/* Any other step has tasks on NODE, even one that overlaps. */
static bool has_step(const struct agent_placing *p, uint32_t node)
{
	const Mu__AttemptOrder *o = p->t->order;
	for (const struct agent_step *s = p->t->step; s; s = s->next) {
		if (step_has_ended(&s->record) || s->order->step >= MU_STEP_BATCH)
			continue;
		if (!agent_step_is_lead(s) && node == o->node_index)
			return true;
		for (size_t i = 0; agent_step_is_lead(s) && i < s->n_part; i++)
			if (strcmp(s->part[i]->node, o->alloc[node]->node) == 0)
				return true;
	}
	return false;
}

/* ---- devices ---- */

static Mu__GresPer per_of(const struct agent_placing *p, size_t i)
{
	return i < p->ask->n_gres_per ? p->ask->gres_per[i] : MU__GRES_PER__GRES_PER_NODE;
}

static uint32_t count_of(const Mu__GresAsk *ask)
{
	return !ask->has_count ? 1 : ask->count < UINT32_MAX ? (uint32_t)ask->count : UINT32_MAX;
}

/* The count that is for the step as a whole; 0: there is none. */
static uint32_t units_in_all(const struct agent_placing *p)
{
	uint64_t sum = 0;
	for (size_t i = 0; i < p->ask->n_gres; i++)
		if (per_of(p, i) == MU__GRES_PER__GRES_PER_STEP)
			sum += count_of(p->ask->gres[i]);
	return sum < UINT32_MAX ? (uint32_t)sum : UINT32_MAX;
}

/* Whether that count is the sum of several types. */
static bool has_several_types(const struct agent_placing *p)
{
	size_t count = 0;
	for (size_t i = 0; i < p->ask->n_gres; i++)
		if (per_of(p, i) == MU__GRES_PER__GRES_PER_STEP)
			count++;
	return count > 1;
}

/* Lists in INDEX the units of NODE that suit ASK, NOW only the free ones, and gives their number. */
static uint32_t find_units(const struct agent_placing *p, uint32_t node, const Mu__GresAsk *ask, bool now,
			   uint32_t index[EXE_GRES_UNITS_MAX])
{
	const Mu__AllocNode *n = p->t->order->alloc[node];
	uint32_t count = 0;
	for (size_t g = 0; g < n->n_gres; g++) {
		const Mu__GresGot *have = n->gres[g];
		if (!have->name || !ask->name || strcmp(have->name, ask->name) != 0 ||
		    (ask->type && ask->type[0] && (!have->type || strcmp(have->type, ask->type) != 0)))
			continue;
		for (size_t i = 0; i < have->n_index && count < EXE_GRES_UNITS_MAX; i++)
			if (!now || p->overlap || !unit_is_taken(p, node, have->name, have->index[i]))
				index[count++] = have->index[i];
	}
	return count;
}

static bool asks_for(const struct agent_placing *p, const char *name)
{
	for (size_t i = 0; i < p->ask->n_gres; i++)
		if (name && p->ask->gres[i]->name && strcmp(p->ask->gres[i]->name, name) == 0)
			return true;
	return false;
}

/* Whether the job was granted ASK without numbered units: a no_consume resource, or a large count. Steps share it. */
static bool is_uncounted(const struct agent_placing *p, uint32_t node, const Mu__GresAsk *ask)
{
	const Mu__JobSpec *spec = p->t->order->spec;
	uint32_t index[EXE_GRES_UNITS_MAX];
	if (!ask->name || find_units(p, node, &(Mu__GresAsk){.name = ask->name}, false, index))
		return false;
	for (size_t i = 0; i < spec->n_gres; i++)
		if (spec->gres[i]->name && !strcmp(spec->gres[i]->name, ask->name) && spec->gres[i]->count >= ask->count)
			return true;
	return false;
}

static bool inherits_gres(const struct agent_placing *p)
{
	bool inherits = p->ask->inherit_request;
	for (size_t i = 0; i < p->ask->n_gres; i++) /* Counts for each task may be the job's own. */
		inherits = inherits && per_of(p, i) == MU__GRES_PER__GRES_PER_TASK;
	return inherits;
}

/* Gives PART as many free devices as the job requested for NODE. False if other steps hold too many. */
static bool inherit_free_gres(const struct agent_placing *p, uint32_t node, uint32_t share, Mu__StepPart *part)
{
	const Mu__AllocNode *n = p->t->order->alloc[node];
	mu_step_gres_inherit(p->t->order, node, share, p->arena, part);
	for (size_t g = 0, entry = 0; g < part->n_gres && !p->overlap; g++) {
		Mu__GresGot *got = part->gres[g];
		if (!got->n_index || asks_for(p, got->name))
			continue;
		while (n->gres[entry]->index != got->index) /* GOT is the beginning of one of the job's entries. */
			entry++;
		const Mu__GresGot *have = n->gres[entry];
		size_t found = 0;
		got->index = mu_arena_alloc(p->arena, got->n_index * sizeof *got->index);
		for (size_t i = 0; i < have->n_index && found < got->n_index; i++)
			if (!unit_is_taken(p, node, have->name, have->index[i]))
				got->index[found++] = have->index[i];
		if (found < got->n_index)
			return false;
	}
	return true;
}

/* Replaces the last entry of PART, which names no type, by one for each type of the job's devices that it has. */
static void name_types(const struct agent_placing *p, const Mu__AllocNode *n, Mu__StepPart *part)
{
	const Mu__GresGot *any = part->gres[--part->n_gres];
	size_t next = 0;

	/* find_units lists the units in the order of the job's entries. */
	for (size_t g = 0; g < n->n_gres; g++) {
		const Mu__GresGot *have = n->gres[g];
		size_t first = next;

		for (size_t i = 0; i < have->n_index && next < any->n_index && strcmp(have->name, any->name) == 0; i++)
			if (have->index[i] == any->index[next])
				next++;
		if (next == first)
			continue;
		Mu__GresGot *got = part->gres[part->n_gres++] = mu_arena_dup(p->arena, any, sizeof *got);

		got->type = have->type;
		got->index += first;
		got->count = got->n_index = next - first;
	}
}

/* The devices of PART, whose tasks are known; SHARE of those that are counted for the step as a whole. */
static int place_gres(struct agent_placing *p, uint32_t node, uint32_t share, Mu__StepPart *part,
		      struct mu_err *err)
{
	const Mu__AllocNode *n = p->t->order->alloc[node];
	uint32_t index[EXE_GRES_UNITS_MAX];
	part->gres = n->gres;
	part->n_gres = n->n_gres;
	bool inherits = inherits_gres(p);
	if (inherits && !inherit_free_gres(p, node, share, part))
		return busy(p, err);
	if (p->ask->n_gres == 0)
		return 0;
	Mu__GresGot **inherited = part->gres;
	size_t count = inherits ? part->n_gres : 0;
	part->gres = mu_arena_alloc(p->arena, (p->ask->n_gres * (n->n_gres + 1) + count) * sizeof *part->gres);
	part->n_gres = 0;
	for (size_t g = 0; g < count; g++)
		if (!asks_for(p, inherited[g]->name))
			part->gres[part->n_gres++] = inherited[g];
	for (size_t i = 0; i < p->ask->n_gres; i++) {
		const Mu__GresAsk *ask = p->ask->gres[i];
		uint64_t want = count_of(ask);
		if (per_of(p, i) == MU__GRES_PER__GRES_PER_STEP)
			want = p->type_share ? p->type_share[i][node] : share;
		if (per_of(p, i) == MU__GRES_PER__GRES_PER_TASK)
			want *= part->n_task;
		if (want == 0 || is_uncounted(p, node, ask))
			continue;
		if (want > find_units(p, node, ask, false, index))
			return mu_fail(err, MU_EGRES, "%s", mu_strerror(MU_EGRES));
		if (want > find_units(p, node, ask, true, index))
			return busy(p, err);
		Mu__GresGot *got = part->gres[part->n_gres++] = mu_arena_alloc(p->arena, sizeof *got);
		mu__gres_got__init(got);
		got->name = ask->name;
		got->type = ask->type;
		got->has_count = 1;
		got->count = got->n_index = want;
		got->index = mu_arena_dup(p->arena, index, want * sizeof *index);
		if (!ask->type && strcmp(ask->name, "gpu") == 0)
			name_types(p, n, part);
	}
	return 0;
}

/* ---- which nodes ---- */

/* What a node could take: in all, and now. */
struct room {
	uint32_t all, now;		      /* CPUs; now: 0 when another step is in the way */
	uint32_t units_all, units_now; /* of the devices that are counted for the step as a whole */
	int lack; /* the code for what it has less of than its CPUs would need; 0: nothing */
	bool wanted, chosen, in_use;
};

static uint32_t cpus_each(const struct agent_placing *p)
{
	return p->ask->has_cpus_per_task && p->ask->cpus_per_task ? p->ask->cpus_per_task : 1;
}

/* Of CPUS on NODE, those for whose tasks there are devices. */
static uint32_t with_devices(const struct agent_placing *p, uint32_t node, bool now, uint32_t cpus,
			     uint32_t *ret_units)
{
	uint32_t index[EXE_GRES_UNITS_MAX];
	for (size_t i = 0; i < p->ask->n_gres; i++) {
		if (is_uncounted(p, node, p->ask->gres[i]))
			continue;
		uint32_t want = count_of(p->ask->gres[i]),
			 have = find_units(p, node, p->ask->gres[i], now, index);
		if (per_of(p, i) == MU__GRES_PER__GRES_PER_STEP)
			*ret_units += have;
		else if (have < want)
			cpus = 0;
		else if (per_of(p, i) == MU__GRES_PER__GRES_PER_TASK && want &&
			 have / want < cpus / cpus_each(p))
			cpus = have / want * cpus_each(p);
	}
	return cpus;
}

static void look_at(const struct agent_placing *p, uint32_t node, struct room *r)
{
	const Mu__AllocNode *n = p->t->order->alloc[node];
	struct mu_bits all = {0}, free = {0};
	struct mu_request one_task = mu_step_request(p->ask, p->t->order, p->exact, 1, 0);
	uint64_t used, mem = mu_request_mem_mib(&one_task, cpus_each(p));
	if (!mu_step_has_own_memory(p->ask) && mem > n->mem_mib)
		mem = n->mem_mib;
	mu_bits_parse(&all, n->cpu_list ? n->cpu_list : "", EXE_CPUS_MAX);
	look(p, node, &free, &used);
	r->all = mu_step_cpus_usable(n, &all, p->threads);
	r->now = mu_step_cpus_usable(n, &free, p->threads);
	r->in_use = has_step(p, node);
	if (!p->exact && !p->overlap && r->now < r->all)
		r->now = 0;
	mu_bits_free(&all);
	mu_bits_free(&free);
	if (n->mem_mib && mem > n->mem_mib) {
		r->all = r->now = 0;
		r->lack = MU_ESTEPMEMORY;
		return;
	}
	if (!p->overlap && mem && n->mem_mib && used + mem > n->mem_mib)
		r->now = 0;
	uint32_t usable = with_devices(p, node, false, r->all, &r->units_all);
	if (usable < r->all || r->units_all < units_in_all(p))
		r->lack = MU_EGRES;
	r->all = usable;
	r->now = with_devices(p, node, true, r->now, &r->units_now);
	if (r->now && r->in_use && inherits_gres(p) && !inherit_free_gres(p, node, 1, &(Mu__StepPart){0}))
		r->now = 0;
}

static int check_names(const struct agent_placing *p, struct mu_err *err)
{
	const Mu__AttemptOrder *o = p->t->order;
	for (size_t i = 0; i < p->ask->n_nodes_required; i++) {
		bool here = false;
		for (size_t k = 0; k < o->n_alloc; k++)
			here = here || strcmp(o->alloc[k]->node, p->ask->nodes_required[i]) == 0;
		if (!here)
			return mu_fail(
			    err, MU_ENODECONFIG,
			    "Requested node configuration is not available: %s is not allocated to job %u",
			    p->ask->nodes_required[i], o->job);
		if (mu_is_among(p->ask->nodes_excluded, p->ask->n_nodes_excluded, p->ask->nodes_required[i]))
			return mu_fail(err, MU_ENODECONFIG,
				       "Requested node configuration is not available: %s is both required "
				       "and excluded",
				       p->ask->nodes_required[i]);
	}
	return 0;
}

static uint32_t tasks_in(const struct agent_placing *p, uint32_t cpus)
{
	uint32_t n = cpus / cpus_each(p);
	if (p->ask->overcommit && cpus)
		n = p->tasks;
	return p->ask->ntasks_per_node && n > p->ask->ntasks_per_node ? p->ask->ntasks_per_node : n;
}

enum among {
	AMONG_ALL,  /* as if there were no other step */
	AMONG_FREE, /* what the other steps leave */
	AMONG_IDLE  /* nodes without another step */
};

/* How many of the step's units NODE adds. TAKEN has, for each type, those that other nodes gave. */
static uint32_t add_units(const struct agent_placing *p, const struct room *room, uint32_t node, bool now,
			  uint32_t *taken)
{
	uint32_t index[EXE_GRES_UNITS_MAX], sum = 0;
	if (!has_several_types(p))
		return now ? room[node].units_now : room[node].units_all;
	for (size_t i = 0; i < p->ask->n_gres; i++) {
		if (per_of(p, i) != MU__GRES_PER__GRES_PER_STEP)
			continue;
		uint32_t have = find_units(p, node, p->ask->gres[i], now, index);
		uint32_t missing = count_of(p->ask->gres[i]) - taken[i], more = have < missing ? have : missing;
		taken[i] += more;
		sum += more;
	}
	return sum;
}

/* Marks the nodes, those required first, of the others only such as have EACH of the devices that are counted
 * for the whole step; true when they hold the step. */
static bool choose_with(const struct agent_placing *p, struct room *room, uint32_t least, uint32_t most,
			uint32_t each, enum among among)
{
	bool now = among != AMONG_ALL;
	const Mu__AttemptOrder *o = p->t->order;
	uint32_t chosen = 0, want = units_in_all(p);
	uint32_t *taken = mu_arena_alloc(p->arena, (p->ask->n_gres + 1) * sizeof *taken);
	uint64_t fit = 0, units = 0;
	for (uint32_t i = 0; i < o->n_alloc; i++) {
		room[i].chosen = mu_is_among(p->ask->nodes_required, p->ask->n_nodes_required, o->alloc[i]->node);
		if (!room[i].chosen)
			continue;
		uint32_t n = tasks_in(p, now ? room[i].now : room[i].all);
		if (n == 0)
			return false;
		fit += n;
		units += add_units(p, room, i, now, taken);
		chosen++;
	}
	for (uint32_t turn = 0; turn < o->n_alloc; turn++) {
		uint32_t i = (p->first_node + turn) % (uint32_t)o->n_alloc;
		uint32_t n = tasks_in(p, now ? room[i].now : room[i].all),
			 have = now ? room[i].units_now : room[i].units_all;
		bool needed = fit < p->tasks || (units < want && chosen < p->tasks);
		if (chosen >= least && (!needed || chosen >= most))
			break;
		if (!room[i].wanted || room[i].chosen || n == 0 || have < each ||
		    (among == AMONG_IDLE && room[i].in_use))
			continue;
		uint32_t added = add_units(p, room, i, now, taken);
		if (!added && units < want) /* It has only types of which the step has enough. */
			continue;
		room[i].chosen = true;
		fit += n;
		units += added;
		chosen++;
	}
	return chosen >= least && fit >= p->tasks && units >= want;
}

/* Nodes with an even share of the devices are tried first: else one with few could take the place of one that
 * has enough. */
static bool choose(const struct agent_placing *p, struct room *room, uint32_t least, uint32_t most,
		   enum among among)
{
	uint32_t want = units_in_all(p), even = want / least + (want % least != 0);
	return choose_with(p, room, least, most, even, among) ||
	       (even > 1 && choose_with(p, room, least, most, 1, among));
}

/* Begins after the last node of the previous step. If the nodes from there are too small, it begins at the first. */
static bool choose_in_turn(const struct agent_placing *p, struct room *room, uint32_t least, uint32_t most,
			   enum among among)
{
	struct agent_placing rotated = *p;
	if (!p->ask->has_relative)
		rotated.first_node = p->t->record->next_step_node;
	return (rotated.first_node && choose(&rotated, room, least, most, among)) || choose(p, room, least, most, among);
}

/* Divides each type of the step's --gpus among the COUNT nodes, of which those with TASKS take part. */
static int divide_types(struct agent_placing *p, const uint32_t *tasks, uint32_t count, struct mu_err *err)
{
	uint32_t index[EXE_GRES_UNITS_MAX], *most = mu_arena_alloc(p->arena, (count + 1) * sizeof *most);
	uint32_t *given = mu_arena_alloc(p->arena, (count + 1) * sizeof *given), nodes = 0;
	for (uint32_t i = 0; i < count; i++)
		if (tasks[i])
			nodes++;
	p->type_share = (uint32_t **)mu_arena_alloc(p->arena, p->ask->n_gres * sizeof *p->type_share);
	for (size_t g = 0; g < p->ask->n_gres; g++) {
		if (per_of(p, g) != MU__GRES_PER__GRES_PER_STEP)
			continue;
		uint32_t *share = p->type_share[g] = mu_arena_alloc(p->arena, (count + 1) * sizeof *share);
		for (uint32_t i = 0; i < count; i++) {
			most[i] = tasks[i] ? find_units(p, i, p->ask->gres[g], true, index) : 0;
			/* A type that does not reach every node goes to those without a GPU first. */
			share[i] = !given[i] || count_of(p->ask->gres[g]) >= nodes ? 1 : 0;
		}
		if (mu_step_gres_divide(count_of(p->ask->gres[g]), most, count, share))
			return mu_fail(err, MU_EGRES, "%s", mu_strerror(MU_EGRES));
		for (uint32_t i = 0; i < count; i++)
			given[i] += share[i];
	}
	return 0;
}

/* Divides the step's --gpus, or else the job's, among the nodes with tasks. */
static int divide_gpus(struct agent_placing *p, const struct room *room, uint32_t count,
		       const struct mu_layout *layout, uint32_t *ret_share, struct mu_err *err)
{
	uint32_t *tasks = mu_arena_alloc(p->arena, (count + 1) * sizeof *tasks);
	uint32_t *most = mu_arena_alloc(p->arena, (count + 1) * sizeof *most);
	for (uint32_t i = 0, index = 0; i < count; i++) {
		tasks[i] = room[i].chosen ? layout->tasks_on[index++] : 0;
		most[i] = tasks[i] ? room[i].units_now : 0;
		ret_share[i] = 1;
	}
	if (has_several_types(p))
		return divide_types(p, tasks, count, err);
	if (mu_step_gres_divide(units_in_all(p), most, count, ret_share))
		return mu_fail(err, MU_EGRES, "%s", mu_strerror(MU_EGRES));
	if (inherits_gres(p))
		mu_step_gres_divide_inherited(p->t->order, tasks, p->arena, ret_share);
	return 0;
}

/* ---- the tasks ---- */

static int host_list(struct agent_placing *p, const struct room *room, uint32_t count, uint32_t **ret,
		     struct mu_err *err)
{
	const Mu__AttemptOrder *o = p->t->order;
	*ret = mu_arena_alloc(p->arena, (p->tasks + 1) * sizeof **ret);
	if (p->ask->n_host < p->tasks)
		return mu_fail(err, MU_EINVAL,
			       "the host list has only %zu entries for %u tasks; list one host per task",
			       p->ask->n_host, p->tasks);
	for (uint32_t t = 0; t < p->tasks; t++) {
		uint32_t index = 0, found = UINT32_MAX;
		for (uint32_t i = 0; i < count; i++) {
			if (room[i].chosen && strcmp(o->alloc[i]->node, p->ask->host[t]) == 0)
				found = index;
			index += room[i].chosen;
		}
		if (found == UINT32_MAX)
			return mu_fail(err, MU_ENODECONFIG, "node %s is not allocated to the step",
				       p->ask->host[t]);
		(*ret)[t] = found;
	}
	return 0;
}

/* Tasks that are bound to GPUs of their own go where those are: of CPUS, by chosen node, those stay whose
 * tasks would find some. All stay where the GPUs are too few for the step, whose tasks then share. */
static void keep_to_gpus(const struct agent_placing *p, const struct room *room, uint32_t count,
			 uint32_t *cpus)
{
	uint32_t *kept = mu_arena_alloc(p->arena, (count + 1) * sizeof *kept), index[EXE_GRES_UNITS_MAX],
		 nodes = 0;
	const Mu__GresAsk any = {.name = (char *)"gpu"};
	struct mu_near near = {0};
	uint64_t fit = 0;
	if (!p->ask->gpu_bind || mu_gpu_bind_parse(p->ask->gpu_bind, p->arena, &near, NULL))
		return;
	mu_bind_free(&near.list);
	if (!near.each || (near.kind != MU_NEAR_SINGLE && near.kind != MU_NEAR_PER_TASK))
		return;
	for (uint32_t i = 0; i < count; i++) {
		if (!room[i].chosen)
			continue;
		uint64_t gpus = find_units(p, i, &any, false, index);
		uint64_t tasks = near.kind == MU_NEAR_SINGLE ? gpus * near.each : gpus / near.each;
		if (!tasks)
			return;
		kept[nodes] =
		    tasks < cpus[nodes] / cpus_each(p) ? (uint32_t)tasks * cpus_each(p) : cpus[nodes];
		fit += tasks_in(p, kept[nodes++]);
	}
	if (fit >= p->tasks)
		memcpy(cpus, kept, nodes * sizeof *cpus);
}

/* Likewise for the job's --ntasks-per-core. */
static void keep_to_cores(const struct agent_placing *p, const struct room *room, uint32_t count, uint32_t *cpus)
{
	const Mu__AttemptOrder *o = p->t->order;
	uint32_t *kept = mu_arena_alloc(p->arena, (count + 1) * sizeof *kept), nodes = 0;
	uint64_t fit = 0;
	for (uint32_t i = 0; i < count; i++) {
		if (!room[i].chosen)
			continue;
		kept[nodes] = mu_cpus_within_core_limit(o->alloc[i], o->spec, cpus_each(p), cpus[nodes]);
		fit += tasks_in(p, kept[nodes++]);
	}
	if (fit >= p->tasks)
		memcpy(cpus, kept, nodes * sizeof *cpus);
}

static int lay_out(struct agent_placing *p, const struct room *room, uint32_t count, struct mu_layout *ret,
		   struct mu_err *err)
{
	struct mu_distribution how = {0};
	uint32_t *cpus = mu_arena_alloc(p->arena, (count + 1) * sizeof *cpus), *host = NULL, nodes = 0;
	int code = 0;
	if (p->ask->distribution && p->ask->distribution[0])
		code = mu_distribution_parse(p->ask->distribution, &how, err);
	for (uint32_t i = 0; i < count; i++)
		if (room[i].chosen)
			cpus[nodes++] = room[i].now;
	keep_to_gpus(p, room, count, cpus);
	keep_to_cores(p, room, count, cpus);
	p->spread = how.nodes;
	if (code == 0 && how.nodes == MU_SPREAD_ARBITRARY)
		code = host_list(p, room, count, &host, err);
	struct mu_layout_ask ask = {.nodes = nodes,
				    .cpus = cpus,
				    .tasks = p->tasks,
				    .cpus_per_task = cpus_each(p),
				    .tasks_per_node = p->ask->ntasks_per_node,
				    .overcommit = p->ask->overcommit,
				    .spread = how.nodes,
				    .even = how.nopack || !(how.pack || p->pack),
				    .plane = how.plane,
				    .host = host};
	return code ? code : mu_layout_make(&ask, p->arena, ret, err);
}

static bool fills_sockets(const struct agent_placing *p)
{
	struct mu_distribution how = {0};
	return p->ask->distribution && mu_distribution_parse(p->ask->distribution, &how, NULL) == 0 &&
	       how.sockets == MU_SPREAD_BLOCK;
}

/* The fewest cores for TASKS on N. An exclusive job that has a task for each core gives each its own. */
static uint32_t least_cores(const struct agent_placing *p, const Mu__AllocNode *n, uint32_t tasks)
{
	const Mu__JobSpec *job = p->t->order->spec;
	if (!p->exact)
		return UINT32_MAX;
	if (job->ntasks_per_core)
		return (tasks + job->ntasks_per_core - 1) / job->ntasks_per_core;
	return job->exclusive && tasks == mu_usable_cpus(n, 1) && p->tasks == p->t->order->ntasks ? tasks : 0;
}

/* The CPUs and memory of PART, whose tasks and devices are known. */
static int place_cpus(struct agent_placing *p, uint32_t node, struct mu_bits *free, Mu__StepPart *part,
		      struct mu_err *err)
{
	const Mu__AllocNode *n = p->t->order->alloc[node];
	uint32_t tasks = (uint32_t)part->n_task, per_core = p->t->order->spec->ntasks_per_core;
	uint32_t usable = mu_step_cpus_usable(n, free, p->threads), all = mu_usable_cpus(n, p->threads);
	uint64_t gpus = mu_step_gres_gpus(part->gres, part->n_gres), by_gpus = gpus * p->cpus_per_gpu;
	struct mu_request size = mu_step_request(p->ask, p->t->order, p->exact, tasks, gpus);
	uint64_t want = mu_request_cpus(&size);
	struct mu_bits got = {0};
	char text[8192];
	if ((p->ask->cpus_per_gpu || p->ask->has_mem_gpu_mib) && !units_in_all(p) &&
	    !(p->ask->n_gres ? gpus : mu_step_gres_gpus(n->gres, n->n_gres)))
		return mu_fail(err, MU_EGRES, "%s", mu_strerror(MU_EGRES));
	if (by_gpus > all && p->ask->cpus_per_gpu && !p->ask->overcommit)
		return mu_fail(err, MU_ECPUCOUNT, "%s", mu_strerror(MU_ECPUCOUNT));
	by_gpus = by_gpus < all ? by_gpus : all;
	if (by_gpus > usable)
		return busy(p, err);
	want = p->exact && want < usable ? want : usable;
	uint32_t gpu[MU_NEAR_GPUS];
	struct mu_step_cpus_request request = {
	    .cpus = (uint32_t)want,
	    .cpus_per_task = cpus_each(p),
	    .threads = p->threads,
	    .cores = least_cores(p, n, tasks),
	    .gpu = gpu,
	    .gpu_count = mu_step_gres_gpu_indexes(part->gres, part->n_gres, gpu, MU_NEAR_GPUS),
	    .fill_sockets = !p->exact || fills_sockets(p)};
	mu_step_cpus_take(n, &request, free, &got);
	if (per_core) /* Tasks that have cores to themselves are charged for all their threads. */
		want = mu_step_cpus_usable(n, &got, p->threads);
	mu_bits_print(&got, text, sizeof text);
	part->cpu_list = mu_arena_strdup(p->arena, text);
	part->has_cpus = 1;
	/* Threads that it leaves idle count for the step, but not the rest of a core that it does not fill. */
	part->cpus = all < n->cpus && !n->charges_threads ? mu_bits_count(&got) : (uint32_t)want;
	part->has_mem_mib = 1;
	part->mem_mib = mu_request_mem_mib(&size, want);
	/* CPUs that the step gets without asking bring only as much memory as the job has. */
	bool request_fits = mu_request_mem_mib(&size, mu_request_cpus(&size)) <= n->mem_mib;
	if ((!mu_step_has_own_memory(p->ask) || request_fits) && part->mem_mib > n->mem_mib)
		part->mem_mib = n->mem_mib;
	mu_bits_free(&got);
	return 0;
}

static int fill_part(struct agent_placing *p, uint32_t node, const struct mu_layout *layout, uint32_t index,
		     uint32_t share, Mu__StepPart *ret, struct mu_err *err)
{
	const Mu__AttemptOrder *o = p->t->order;
	struct mu_bits have = {0};
	uint32_t tasks = layout->tasks_on[index];
	uint64_t used;
	mu__step_part__init(ret);
	ret->node = o->alloc[node]->node;
	for (size_t i = 0; i < o->n_peer; i++)
		if (o->peer[i]->node && strcmp(o->peer[i]->node, ret->node) == 0) {
			ret->addr = o->peer[i]->addr;
			ret->has_port = 1;
			ret->port = o->peer[i]->port;
		}
	ret->task = mu_arena_alloc(p->arena, (tasks + 1) * sizeof *ret->task);
	for (uint32_t t = 0; t < layout->tasks; t++)
		if (layout->node_of[t] == index)
			ret->task[ret->n_task++] = t;
	look(p, node, &have, &used);
	int code = place_gres(p, node, share, ret, err);
	mu_step_gres_locate(o->alloc[node], p->arena, ret);
	if (code == 0)
		code = place_cpus(p, node, &have, ret, err);
	mu_bits_free(&have);
	if (code)
		return code;
	uint64_t most = o->alloc[node]->mem_mib;
	p->job_mem_mib += most;
	if (most && ret->mem_mib > most)
		return mu_fail(err, MU_ESTEPMEMORY, "%s", mu_strerror(MU_ESTEPMEMORY));
	if (!p->overlap && ret->mem_mib && most && used + ret->mem_mib > most)
		return busy(p, err);
	if (tasks > p->node_tasks_max)
		return mu_fail(err, MU_ELIMIT,
			       "Task count specification invalid: %u tasks on %s, and MaxTasksPerNode is %u",
			       tasks, ret->node, p->node_tasks_max);
	if (tasks > TASKS_MAX)
		return mu_fail(err, MU_ELIMIT, "%u tasks exceed the limit of %d per node in a step", tasks,
			       TASKS_MAX);
	return 0;
}

/* "(vector,(0,2,4))": from node 0 on, two nodes with four tasks each, and so on in the order of the tasks.
 * PLACE gives a node of the layout its number among those that have tasks. NULL where it would be too long.
 */
static char *print_mapping(struct agent_placing *p, const struct mu_layout *layout, const uint32_t *place)
{
	enum { MAPPING_MAX = 1000 };
	MU_CLEANUP(mu_buf_free) struct mu_buf b = {0};
	mu_buf_str(&b, "(vector");
	for (uint32_t t = 0; t < layout->tasks && b.len < MAPPING_MAX;) {
		uint32_t first = place[layout->node_of[t]], nodes = 0, each = 0;
		while (t < layout->tasks && place[layout->node_of[t]] == first + nodes) {
			uint32_t run = 0;
			while (t + run < layout->tasks && layout->node_of[t + run] == layout->node_of[t])
				run++;
			if (nodes && run != each)
				break;
			each = run;
			nodes++;
			t += run;
		}
		mu_buf_printf(&b, ",(%u,%u,%u)", first, nodes, each);
	}
	mu_buf_str(&b, ")");
	return b.len < MAPPING_MAX ? mu_arena_strdup(p->arena, (char *)b.data) : NULL;
}

static int fill_parts(struct agent_placing *p, struct room *room, uint32_t count, struct mu_err *err)
{
	struct mu_layout layout;
	MU_CLEANUP(mu_buf_free) struct mu_buf folded = {0}, counts = {0};
	const char **names = mu_arena_alloc(p->arena, (count + 1) * sizeof *names);
	uint32_t *tasks = mu_arena_alloc(p->arena, (count + 1) * sizeof *tasks), index = 0;
	uint32_t *place = mu_arena_alloc(p->arena, (count + 1) * sizeof *place);
	int code = lay_out(p, room, count, &layout, err);
	uint32_t *share = mu_arena_alloc(p->arena, (count + 1) * sizeof *share);
	if (code == 0)
		code = divide_gpus(p, room, count, &layout, share, err);
	p->part = mu_arena_alloc(p->arena, (count + 1) * sizeof *p->part);
	for (uint32_t i = 0; code == 0 && i < count; i++) {
		if (!room[i].chosen)
			continue;
		if (layout.tasks_on[index]) { /* a node without a task is no node of the step */
			Mu__StepPart *part = mu_arena_alloc(p->arena, sizeof *part);
			code = fill_part(p, i, &layout, index, share[i], part, err);
			place[index] = (uint32_t)p->n_part;
			names[p->n_part] = part->node;
			tasks[p->n_part] = layout.tasks_on[index];
			p->part[p->n_part++] = part;
			p->next_node = (i + 1) % count;
		}
		index++;
	}
	if (code)
		return code;
	mu_hostlist_fold(names, p->n_part, &folded);
	mu_counts_print(tasks, p->n_part, &counts);
	p->whole = mu_arena_alloc(p->arena, sizeof *p->whole);
	mu__step_whole__init(p->whole);
	p->whole->has_nodes = p->whole->has_ntasks = 1;
	p->whole->nodes = (uint32_t)p->n_part;
	p->whole->ntasks = p->tasks;
	p->whole->node_list = mu_arena_strdup(p->arena, (char *)folded.data);
	p->whole->tasks_per_node = mu_arena_strdup(p->arena, (char *)counts.data);
	p->whole->mapping = print_mapping(p, &layout, place);
	return 0;
}

/* If MaxMemPerCPU has turned the job's memory per CPU into more CPUs per task, tasks of the job's size get them too. */
static void inherit_added_cpus(struct agent_placing *p)
{
	const Mu__AttemptOrder *job = p->t->order;
	bool has_added_cpus = job->spec->has_cpus_per_task && job->cpus_per_task > job->spec->cpus_per_task;
	bool has_job_memory = !mu_step_has_own_memory(p->ask) || p->ask->mem_cpu_mib == job->mem_cpu_mib;

	if (!has_added_cpus || !job->mem_cpu_mib || !has_job_memory || p->ask->cpus_per_task != job->spec->cpus_per_task)
		return;
	if (p->ask->ntasks > job->ntasks) /* Then the script divides the CPUs itself. */
		return;
	Mu__StepAsk *ask = mu_arena_dup(p->arena, p->ask, sizeof *ask);

	ask->cpus_per_task = job->cpus_per_task;
	p->ask = ask;
}

/* What the step leaves open of threads and of CPUs for each GPU is as in its job. */
static void inherit(struct agent_placing *p)
{
	p->ask = step_variables_apply(p->ask, p->t->order, p->arena);
	const Mu__StepAsk *ask = p->ask;
	const Mu__JobSpec *job = p->t->order->spec;
	bool whole_cores = p->t->order->alloc[p->t->order->node_index]->threads_per_core > 1;
	inherit_added_cpus(p);
	p->threads = ask->threads_per_core;
	if (!p->threads && ask->inherit_request && whole_cores)
		p->threads = job->threads_per_core;
	p->cpus_per_gpu = (uint32_t)mu_step_request(ask, p->t->order, p->exact, 1, 0).cpus_per_gpu;
	p->exact = p->exact || p->cpus_per_gpu;
}

int agent_place(struct agent_placing *p, struct mu_err *err)
{
	const Mu__StepAsk *ask = p->ask;
	const Mu__AttemptOrder *o = p->t->order;
	uint32_t count = (uint32_t)o->n_alloc, least = ask->nodes ? ask->nodes : 1, candidates = 0;
	p->tasks = ask->has_ntasks && ask->ntasks ? ask->ntasks : 1;
	if (!o->batch_host)
		return mu_fail(err, MU_EDISABLED, "steps of job %u must be requested on its first node",
			       o->job);
	if (ask->n_argv == 0)
		return mu_fail(err, MU_EINVAL, "no command was given");
	if (p->steps_max && p->t->record->next_step >= p->steps_max)
		return mu_fail(err, MU_ELIMIT, "Step limit reached for this job (MaxStepCount=%u)", p->steps_max);
	if (p->tasks > ALL_TASKS_MAX)
		return mu_fail(err, MU_ELIMIT, "%u tasks exceed the limit of %d per step", p->tasks,
			       ALL_TASKS_MAX);
	inherit(p);
	struct room *room = mu_arena_alloc(p->arena, (count + 1) * sizeof *room);
	int code = check_names(p, err), lack = MU_ECPUCOUNT;
	for (uint32_t i = 0; code == 0 && i < count; i++) {
		room[i].wanted = i >= ask->relative &&
				 !mu_is_among(ask->nodes_excluded, ask->n_nodes_excluded, o->alloc[i]->node);
		if (!room[i].wanted)
			continue;
		candidates++;
		look_at(p, i, &room[i]);
		lack = room[i].lack ? room[i].lack : lack;
	}
	if (code)
		return code;
	/* The job's number of nodes is no wish for those that the step leaves out, or has no device for. */
	if (!ask->nodes_asked && candidates && least > candidates)
		least = candidates;
	if (!ask->nodes_asked && units_in_all(p) && least > units_in_all(p))
		least = units_in_all(p);
	uint32_t most = ask->has_nodes_max && ask->nodes_max >= least ? ask->nodes_max
			: ask->nodes_asked			      ? least
								      : count;
	if (least > candidates)
		return mu_fail(err, MU_ENODECOUNT,
			       "Requested node configuration is not available: %u nodes requested, but job "
			       "%u has %u available",
			       least, o->job, candidates);
	if (!choose(p, room, least, most, AMONG_ALL))
		return mu_fail(err, lack, "%s", mu_strerror(lack));
	if (!choose_in_turn(p, room, least, most, AMONG_IDLE) && !choose_in_turn(p, room, least, most, AMONG_FREE))
		return busy(p, err);
	return fill_parts(p, room, count, err);
}

/* ---- a part ---- */

static bool has_unit(const Mu__AllocNode *n, const char *name, uint32_t index)
{
	for (size_t g = 0; g < n->n_gres; g++)
		for (size_t i = 0; i < n->gres[g]->n_index; i++)
			if (n->gres[g]->index[i] == index && n->gres[g]->name &&
			    strcmp(n->gres[g]->name, name) == 0)
				return true;
	return false;
}

static int check_cpus(struct agent_placing *p, const Mu__StepPart *part, uint32_t node, struct mu_err *err)
{
	struct mu_bits all = {0}, want = {0}, free = {0};
	uint64_t used;
	const Mu__AllocNode *n = p->t->order->alloc[node];
	int code = 0;
	mu_bits_parse(&all, n->cpu_list ? n->cpu_list : "", EXE_CPUS_MAX);
	mu_bits_parse(&want, part->cpu_list ? part->cpu_list : "", EXE_CPUS_MAX);
	look(p, node, &free, &used);
	uint32_t count = mu_bits_count(&want);
	for (uint32_t k = mu_bits_next(&want, 0); code == 0 && k != UINT32_MAX;
	     k = mu_bits_next(&want, k + 1)) {
		if (!mu_bits_test(&all, k))
			code = mu_fail(err, MU_EPERM, "CPU %u of %s is not allocated to job %u", k, n->node,
				       p->t->order->job);
		else if (!mu_bits_test(&free, k))
			code = busy(p, err);
	}
	if (code == 0 && (count == 0 || (part->mem_mib && n->mem_mib && part->mem_mib > n->mem_mib)))
		code = mu_fail(err, MU_EINVAL, "the step's resources on %s do not match the job's allocation",
			       n->node);
	if (code == 0 && !p->overlap && part->mem_mib && n->mem_mib && used + part->mem_mib > n->mem_mib)
		code = busy(p, err);
	mu_bits_free(&all);
	mu_bits_free(&want);
	mu_bits_free(&free);
	return code;
}

int agent_place_part(struct agent_placing *p, struct mu_err *err)
{
	Mu__StepPart *part = p->ask->part;
	const Mu__AttemptOrder *o = p->t->order;
	uint32_t node = o->node_index;
	if (!p->ask->whole || !part->node || node >= o->n_alloc ||
	    strcmp(part->node, o->alloc[node]->node) != 0 || part->n_task == 0 || part->n_task > TASKS_MAX ||
	    part->n_task > p->node_tasks_max || p->ask->whole->step >= MU_STEP_BATCH || p->ask->n_argv == 0)
		return mu_fail(err, MU_EINVAL, "malformed step launch request");
	for (size_t i = 0; i < part->n_task; i++)
		if (part->task[i] >= ALL_TASKS_MAX || (i && part->task[i] <= part->task[i - 1]))
			return mu_fail(err, MU_EINVAL, "task %u is out of order in the step launch request",
				       part->task[i]);
	for (size_t g = 0; g < part->n_gres; g++)
		for (size_t i = 0; i < part->gres[g]->n_index; i++) {
			const char *name = part->gres[g]->name;
			if (!name || !has_unit(o->alloc[node], name, part->gres[g]->index[i]))
				return mu_fail(err, MU_EPERM,
					       "the step requests a device that is not allocated to job %u",
					       o->job);
			if ((p->ask->inherit_request || asks_for(p, name)) && !p->overlap &&
			    unit_is_taken(p, node, name, part->gres[g]->index[i]))
				return busy(p, err);
		}
	mu_step_gres_locate(o->alloc[node], p->arena, part);
	inherit(p);
	p->tasks = (uint32_t)part->n_task;
	p->whole = p->ask->whole;
	p->part = mu_arena_alloc(p->arena, sizeof *p->part);
	p->part[0] = part;
	p->n_part = 1;
	return check_cpus(p, part, node, err);
}
