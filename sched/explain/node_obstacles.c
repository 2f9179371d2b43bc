/* sched/explain/node_obstacles.c: see node_obstacles.h.
 *
 * The nodes that the job may use go through three tests: in service, not reserved, not busy. If enough nodes pass a
 * test, the others are irrelevant and are dropped. If too few pass, the others are an obstacle, and stay for the
 * next test as if that obstacle had been removed. So removing everything that is named lets the job start. */
#include "sched/explain/node_obstacles.h"

#include "sched/policy/limit.h"
#include "sched/policy/priority.h"
#include "sched/record/intern.h"
#include "sched/select/choose.h"
#include "sched/select/filter.h"
#include "sched/select/line_search.h"
#include "sched/select/timeline.h"
#include "sched/select/veil.h"
#include "sched/state/demand.h"
#include "sched/state/fairshare.h"
#include "sched/state/het_lookup.h"
#include "sched/state/licence.h"
#include "sched/state/plan.h"
#include "sched/state/precedence.h"
#include "sched/state/queue.h"
#include "sched/state/recovery.h"
#include "sched/state/topology.h"

Mu__Obstacle *sch__obstacle_add(struct sch_obstacles *o, Mu__ObstacleKind kind, uint32_t reason, bool never)
{
	Mu__Obstacle *row = mu_arena_alloc(o->arena, sizeof(*row));

	mu__obstacle__init(row);
	SCH_SET(row, kind, kind);
	SCH_SET(row, reason, reason);
	SCH_SET(row, never, never);
	row->partition = o->part ? sch__describe_text(o->part->row->conf->name, o->arena) : NULL;
	row->has_component = o->job->het_count > 0;
	row->component = o->job->het_offset;
	mu_buf_add(&o->list, &row, sizeof(void *));
	return row;
}

void sch__obstacle_set_jobs(Mu__Obstacle *obstacle, struct sch_job_list jobs)
{
	obstacle->job = jobs.job;
	obstacle->n_job = jobs.named;
	SCH_SET(obstacle, job_count, jobs.count);
}

/* ---- the nodes that the job may use ---- */

/* How long J needs its nodes, at the least. */
static int64_t least_length(const struct sch_job *j, const struct sch_part *part)
{
	return sch__length(sch__job_limit_may(j, part, j->time_min_sec) ? j->time_min_sec
									: sch__job_limit_in(j, part));
}

/* Of the reservations that J asked for, one that is open to it now, else the first. */
static const struct sch_resv *requested_reservation(const struct sch_state *st, const struct sch_job *j,
						    const struct sch_part *part, struct mu_arena *arena)
{
	const struct sch_resv **choice = mu_arena_alloc(arena, (st->resvs.count + 1) * sizeof(void *));
	uint32_t count = j->resv_want ? sch__resv_choices(st, j, choice) : 0;

	for (uint32_t i = 0; i < count; i++)
		if (!sch__resv_reason(st, j, choice[i], st->cluster->now_usec, least_length(j, part)))
			return choice[i];
	return count ? choice[0] : NULL;
}

void sch__candidates_init(const struct sch_state *st, const struct sch_job *j, const struct sch_part *part,
			  struct mu_arena *arena, struct sch_candidates *ret)
{
	const Mu__PartitionConf *conf = part->row->conf;
	struct sch_need *need = &ret->need;

	*ret = (struct sch_candidates){.resv = requested_reservation(st, j, part, arena)};
	sch__need(st, j->shape, part, j->who->uid, need);
	need->node_limit = sch__limit_per_node(st, j, part);
	need->switches = sch__switch_moment(st, j) > st->cluster->now_usec ? j->shape->switches : 0;
	need->max_nodes =
	    conf->has_max_nodes && !sch__job_flag(st, j, QOS_PartitionMaxNodes) ? conf->max_nodes : 0;
	bool has_least = j->who->uid && conf->min_nodes > 1 && !sch__job_flag(st, j, QOS_PartitionMinNodes);
	need->min_nodes = has_least ? conf->min_nodes : 0;
	/* A node count outside the partition's bounds is an obstacle of its own. */
	if (j->who->uid && need->max_nodes < j->nodes_min)
		need->max_nodes = 0;
	if (j->nodes_max && j->nodes_max < need->min_nodes)
		need->min_nodes = 0;
	ret->code = sch__filter(st, need, part, arena, &ret->nodes, &ret->required, NULL);
	if (!ret->code)
		ret->code = sch__feasible(st, need, part, &ret->nodes, &ret->required);
	if (!ret->code && sch__resv_confines(st, ret->resv)) {
		mu_bits_and(&ret->nodes, &ret->resv->nodes);
		ret->confined = true;
		ret->code = sch__feasible(st, need, part, &ret->nodes, &ret->required);
	}
	uint32_t named = mu_bits_count(&ret->required);
	bool others_useless =
	    named && (j->shape->ntasks <= named || (j->shape->nodes_max && j->shape->nodes_max <= named));
	if (!ret->code && others_useless && !sch__feasible(st, need, part, &ret->required, &ret->required))
		mu_bits_and(&ret->nodes, &ret->required);
}

void sch__candidates_done(struct sch_candidates *c)
{
	mu_bits_free(&c->nodes);
	mu_bits_free(&c->required);
}

void sch__count_shortage(const struct sch_need *need, struct sch_node *n, Mu__Obstacle *ret)
{
	struct sch_need no_memory = *need, no_gpu_cpus = *need, no_devices = *need;
	struct sch_shape plain = *need->shape;

	no_memory.mem_kind = no_gpu_cpus.mem_kind = SCH_MEM_NONE;
	no_gpu_cpus.cpus_per_gpu = 0;
	plain.ask_count = plain.task_ask_count = plain.job_gpus = 0;
	no_devices.shape = &plain;
	no_devices.node_gpus = no_devices.task_gpus = no_devices.cpus_per_gpu = 0;
	if (sch__fit(need, n, &n->room).tasks)
		ret->nodes_free++;
	else if (sch__fit(&no_memory, n, &n->room).tasks)
		SCH_SET(ret, short_mem, ret->short_mem + 1);
	else if (!sch__fit(&no_gpu_cpus, n, &n->room).tasks && sch__fit(&no_devices, n, &n->room).tasks)
		SCH_SET(ret, short_devices, ret->short_devices + 1);
	else
		SCH_SET(ret, short_cpus, ret->short_cpus + 1);
}

/* ---- the tests ---- */

struct search {
	struct sch_obstacles *o;
	const struct sch_state *st;
	const struct sch_job *job;
	struct sch_candidates c;
	int64_t from_usec, until_usec; /* when it would run */
	struct sch_overlay rooms;
	struct sch_line line;
	struct sch_pick *pick;
	uint64_t steps;
};

static bool suffice(const struct search *s, const struct mu_bits *nodes)
{
	return !sch__feasible(s->st, &s->c.need, s->o->part, nodes, &s->c.required);
}

/* PASSED is a subset of the candidates. Drops the failed nodes that the job can do without, and leaves the others in
 * RET_MISSING. */
static void apply_test(struct search *s, const struct mu_bits *passed, struct mu_bits *ret_missing)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits with_required = {0};

	mu_bits_copy(&with_required, passed);
	mu_bits_or(&with_required, &s->c.required);
	if (suffice(s, &with_required))
		mu_bits_and(&s->c.nodes, &with_required);
	mu_bits_copy(ret_missing, &s->c.nodes);
	mu_bits_andnot(ret_missing, passed);
}

static void test_in_service(struct search *s)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits up = {0}, missing MU_CLEANUP(mu_bits_free) = {0};

	mu_bits_copy(&up, &s->c.nodes);
	mu_bits_and(&up, &s->st->usable);
	apply_test(s, &up, &missing);
	if (!mu_bits_count(&missing))
		return;
	Mu__Obstacle *row =
	    sch__obstacle_add(s->o, MU__OBSTACLE_KIND__OBSTACLE_NODES_DOWN, REASON_ReqNodeNotAvail, false);
	SCH_SET(row, node_count, mu_bits_count(&missing));
	SCH_SET(row, allowed, mu_bits_count(&s->c.nodes));
	row->node_list = sch__describe_nodes(s->st, &missing, s->o->arena);
	row->node = mu_arena_alloc(s->o->arena, SCH_DESCRIBE_NODES_MAX * sizeof(void *));
	for (uint32_t r = mu_bits_next(&missing, 0); r != UINT32_MAX && row->n_node < SCH_DESCRIBE_NODES_MAX;
	     r = mu_bits_next(&missing, r + 1))
		row->node[row->n_node++] = sch__describe_node(s->st->by_rank[r], s->o->arena);
}

/* Adds R with its first period that ends after the job's start. */
static Mu__Obstacle *add_reservation(struct search *s, const struct sch_resv *r, Mu__ObstacleKind kind,
				     bool never)
{
	struct sch_resv_asker who;
	Mu__Obstacle *row = sch__obstacle_add(
	    s->o, kind, s->job->resv_want ? REASON_Reservation : REASON_ReqNodeNotAvail, never);
	int64_t from, until;

	sch__resv_asker(s->job, &who);
	row->name = sch__describe_text(r->row->name, s->o->arena);
	SCH_SET(row, maintenance, sch__resv_flag(r, RESV_FLAG_MAINT));
	SCH_SET(row, open_to_job, sch__resv_open_to(s->st, r, &who));
	for (uint32_t k = 0; k < SCH_RESV_TIMES_MAX && row->until_usec <= s->from_usec &&
			     sch__resv_time(r, s->st->cluster->now_usec, k, &from, &until);
	     k++) {
		SCH_SET(row, from_usec, from);
		SCH_SET(row, until_usec, until);
	}
	return row;
}

/* True if R repeats or floats so that the job's time limit fits into none of its gaps. */
static bool leaves_no_gap(const struct search *s, const struct sch_resv *r)
{
	int64_t now = s->st->cluster->now_usec, free_from = now, from, until;

	if (sch__resv_flag(r, RESV_FLAG_TIME_FLOAT))
		return true;
	for (uint32_t k = 0; k <= SCH_RESV_LINE_TIMES; k++) {
		if (!sch__resv_time(r, now, k, &from, &until) ||
		    from - free_from >= s->until_usec - s->from_usec)
			return false;
		free_from = until;
	}
	return true;
}

/* Names each reservation that keeps some of NODES from the job: whole nodes, or with CORES some of their cores. */
static void add_reservations_on(struct search *s, const struct mu_bits *nodes, bool cores)
{
	for (const struct sch_resv *r = sch__resv_next(s->st, NULL); r; r = sch__resv_next(s->st, r)) {
		MU_CLEANUP(mu_bits_free) struct mu_bits some = {0};

		if ((r->part_count > 0) != cores || !mu_bits_intersects(&r->nodes, nodes) ||
		    !sch__resv_bars(r, s->c.resv, s->st->cluster->now_usec, s->from_usec, s->until_usec))
			continue;
		mu_bits_copy(&some, &s->c.nodes);
		mu_bits_andnot(&some, &r->nodes);
		bool never = !cores && !suffice(s, &some) && leaves_no_gap(s, r);
		Mu__Obstacle *row = add_reservation(s, r, MU__OBSTACLE_KIND__OBSTACLE_RESERVATION, never);
		mu_bits_copy(&some, nodes);
		mu_bits_and(&some, &r->nodes);
		row->node_list = sch__describe_nodes(s->st, &some, s->o->arena);
	}
}

static void test_not_reserved(struct search *s)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits open = {0}, missing MU_CLEANUP(mu_bits_free) = {0};

	mu_bits_copy(&open, &s->c.nodes);
	(void)sch__resv_mask(s->st, s->c.resv, s->from_usec, s->until_usec, &open);
	apply_test(s, &open, &missing);
	add_reservations_on(s, &missing, false);
}

/* Moves the job's run to the start of its reservation, if that is still to come. */
static void test_own_reservation(struct search *s)
{
	const struct sch_resv *r = s->c.resv;
	int64_t now = s->from_usec, length = s->until_usec - now, from, until;

	if (s->job->resv_want && !r) {
		sch__obstacle_add(s->o, MU__OBSTACLE_KIND__OBSTACLE_OWN_RESERVATION, REASON_Reservation, true)
		    ->name = sch__describe_text(sch__text(s->job->resv_want), s->o->arena);
	} else if (sch__resv_reason(s->st, s->job, r, now, length)) {
		bool repeats = sch__resv_time(r, now, 1, &from, &until);
		int64_t start = r->row->start_usec, end = sch__resv_job_end(s->st, r);
		bool too_long =
		    s->job->limit_given && end && (repeats || start > now ? start : now) + length > end;
		Mu__Obstacle *row =
		    add_reservation(s, r, MU__OBSTACLE_KIND__OBSTACLE_OWN_RESERVATION, too_long);

		SCH_SET(row, requested, length / SCH_USEC);
		s->from_usec = row->from_usec > now ? row->from_usec : now;
	}
	s->until_usec = s->from_usec + sch__resv_length(s->st, r, s->from_usec, length);
}

/* ---- competing jobs ---- */

/* The job's key in the queue. A held job is placed where it would be after its release. */
static uint64_t queue_position(const struct search *s)
{
	const struct sch_job *leader = sch__het_leader(s->st, s->job);
	struct sch_job j = leader ? *leader : *s->job;

	if (!j.priority)
		j.priority = sch__priority_plain(s->st, &j, sch__spec_open(j.spec, s->o->arena));
	return j.queued ? j.queue_key : sch__queue_key(s->st, &j);
}

static void append_pending(struct search *s, struct sch_job_list *list, const struct sch_job *j)
{
	if (!list->job)
		list->job = mu_arena_alloc(s->o->arena, SCH_DESCRIBE_JOBS_MAX * sizeof(void *));
	list->count++;
	if (list->named < SCH_DESCRIBE_JOBS_MAX)
		list->job[list->named++] = sch__describe_job(j, s->o->arena);
}

/* Adds to RET the pending jobs whose planned run overlaps the job's on one of its nodes. */
static void find_planned(const struct search *s, struct mu_map *ret)
{
	for (uint32_t r = mu_bits_next(&s->c.nodes, 0); r != UINT32_MAX; r = mu_bits_next(&s->c.nodes, r + 1))
		for (const struct sch_line_span *span = s->line.spans[r]; span; span = span->next) {
			bool earlier = span->from_usec < s->until_usec;
			const struct sch_job *j = span->job ? sch__het_leader(s->st, span->job) : NULL;

			if (j && earlier && !sch__het_same(j, s->job))
				mu_map_put_u64(ret, j->id, (void *)j);
		}
}

/* Adds to RET the jobs that keep some of the job's nodes in order to resume. True if there are any. */
static bool find_keepers(const struct search *s, struct mu_map *ret)
{
	bool found = false;

	for (struct sch_job *j = sch__keeper_next(s->st, NULL); j; j = sch__keeper_next(s->st, j)) {
		MU_CLEANUP(mu_bits_free) struct mu_bits kept = {0};

		sch__kept_nodes(s->st, j, &kept);
		if (sch__het_same(j, s->job) || !mu_bits_intersects(&kept, &s->c.nodes))
			continue;
		mu_map_put_u64(ret, j->id, j);
		found = true;
	}
	return found;
}

/* True if the job has a temporary obstacle with that reason in this partition. */
static bool shares_obstacle(const struct search *s, uint32_t reason)
{
	Mu__Obstacle *const *found = (Mu__Obstacle *const *)s->o->list.data;

	for (size_t i = 0; i < s->o->list.len / sizeof(void *); i++)
		if (found[i]->reason == reason && !found[i]->never &&
		    sch__same(found[i]->partition, s->o->part->row->conf->name))
			return true;
	return false;
}

/* Whether J, which waits in PART, may use one of the job's nodes. KNOWN remembers the answer for each shape. */
static bool wants_same_nodes(struct search *s, const struct sch_job *j, const struct sch_part *part,
			     struct mu_map *known)
{
	struct sch_candidates theirs;
	void *answer = mu_map_get_u64(known, j->shape->id);

	if (j->het_count || j->resv_want)
		return true;
	if (answer)
		return answer == s;
	sch__candidates_init(s->st, j, part, s->o->arena, &theirs);
	bool same = mu_bits_intersects(&theirs.nodes, &s->c.nodes);
	sch__candidates_done(&theirs);
	mu_map_put_u64(known, j->shape->id, same ? (void *)s : known);
	return same;
}

/* The pending jobs that go first: those ahead in the queue that wait for the same nodes or behind the same obstacle,
 * and those planned on its nodes. Sets *RET_SHARED if one of them waits behind the same obstacle, or keeps nodes. */
static struct sch_job_list jobs_ahead(struct search *s, bool *ret_shared)
{
	struct sch_job_list list = {0};
	struct mu_map planned = {0}, shapes = {0};
	uint64_t position = queue_position(s), key = 0;
	uint32_t tier = sch__tier(s->o->part);

	find_planned(s, &planned);
	*ret_shared = find_keepers(s, &planned) || *ret_shared;
	for (uint32_t i = 0; i < s->st->part_count; i++) {
		const struct sch_part *p = s->st->part[i];

		if (sch__tier(p) < tier || !mu_bits_intersects(&p->nodes, &s->c.nodes))
			continue;
		for (const struct sch_job *j = mu_map_next_u64(&p->queue, 0, &key);
		     j && (sch__tier(p) > tier || key < position);
		     j = mu_map_next_u64(&p->queue, key + 1, &key)) {
			bool shared = shares_obstacle(s, j->reason);
			bool competes = shared || j->plan_start_usec || j->reason == REASON_Resources ||
					j->reason == REASON_Priority || j->reason == REASON_None;

			if (!competes || sch__first_part(s->st, j) != p || sch__het_same(j, s->job))
				continue;
			/* Without backfill, a job that waits for its turn stops its whole partition. */
			bool stops_all = !s->st->config.backfill && j->reason != REASON_ReqNodeNotAvail;
			if (!stops_all && !wants_same_nodes(s, j, p, &shapes))
				continue;
			*ret_shared = *ret_shared || shared;
			append_pending(s, &list, j);
			mu_map_del_u64(&planned, j->id);
		}
	}
	for (struct sch_job *j = mu_map_next_u64(&planned, 0, &key); j;
	     j = mu_map_next_u64(&planned, key + 1, &key))
		append_pending(s, &list, j);
	mu_map_clear(&planned);
	mu_map_clear(&shapes);
	return list;
}

/* How many nodes of s->pick the job would get beside the running jobs; 0: it does not fit. */
static uint32_t choose_now(struct search *s)
{
	return sch__choose(&s->c.need, &s->rooms, &s->c.nodes, &s->c.required, NULL, &s->steps, s->pick);
}

static void add_busy_nodes(struct search *s)
{
	struct sch_job_list holders = sch__holders_on(s->st, s->job, &s->c.nodes, 0, s->o->arena);

	if (!holders.count)
		return;
	Mu__Obstacle *row =
	    sch__obstacle_add(s->o, MU__OBSTACLE_KIND__OBSTACLE_RESOURCES, REASON_Resources, false);
	sch__obstacle_set_jobs(row, holders);
	SCH_SET(row, node_count, mu_bits_count(&s->c.nodes));
	row->node_list = sch__describe_nodes(s->st, &s->c.nodes, s->o->arena);
	row->has_nodes_free = 1;
	if ((s->c.need.by_blocks && s->job->nodes_max != 1 && s->job->ntasks > 1) || s->c.need.blocks_guarded)
		row->name = mu_arena_strdup(s->o->arena, "topology/block");
	for (uint32_t r = mu_bits_next(&s->c.nodes, 0); r != UINT32_MAX; r = mu_bits_next(&s->c.nodes, r + 1))
		sch__count_shortage(&s->c.need, s->st->by_rank[r], row);
}

/* Reservations have had their own test. */
static void drop_reservation_spans(struct sch_line *line)
{
	for (uint32_t r = 0; r < line->st->node_count; r++) {
		line->order[r] = (struct sch_line_order){0};
		for (struct sch_line_span **at = &line->spans[r]; *at;)
			if ((*at)->resv && !(*at)->resv->part_count)
				*at = (*at)->next;
			else
				at = &(*at)->next;
	}
}

static void demand_of_picks(struct search *s, uint32_t count, struct sch_demand *ret)
{
	Mu__AllocNode **rows = mu_arena_alloc(s->o->arena, count * sizeof(void *));

	for (uint32_t i = 0; i < count; i++)
		rows[i] = sch__cut(&s->c.need, &s->pick[i], &s->pick[i].node->room, s->o->arena);
	sch__demand_rows(s->st, s->job, s->o->part, rows, count, ret);
}

static bool test_not_busy(struct search *s, struct sch_demand *ret_demand)
{
	struct sch_veil veil;
	uint32_t count = choose_now(s);

	if (count)
		demand_of_picks(s, count, ret_demand);
	sch__veil_on(&veil, &s->rooms, s->o->arena, s->c.resv, s->from_usec, s->until_usec);
	bool fits = choose_now(s) > 0;
	sch__veil_off(&veil);
	if (!fits) {
		add_reservations_on(s, &s->c.nodes, true);
		add_busy_nodes(s);
	}
	drop_reservation_spans(&s->line);
	bool backfills = fits && s->st->config.backfill && s->job->reason != REASON_Priority &&
			 sch__line_choose(&s->line, &s->c.need, &s->c.nodes, &s->c.required, s->from_usec,
					  s->until_usec, s->pick);
	/* Nodes or licenses that come back change the plans of all who wait. */
	bool replanned = shares_obstacle(s, REASON_ReqNodeNotAvail) || shares_obstacle(s, REASON_Licenses);
	struct sch_job_list ahead = jobs_ahead(s, &replanned);
	if (ahead.count && (replanned || !backfills))
		sch__obstacle_set_jobs(
		    sch__obstacle_add(s->o, MU__OBSTACLE_KIND__OBSTACLE_PRIORITY, REASON_Priority, false),
		    ahead);
	return count > 0;
}

/* ---- licenses ---- */

/* The jobs that hold the license, then those that are planned to get it. */
static struct sch_job_list license_users(struct search *s, const struct sch_lic_ask *ask)
{
	struct mu_map holders = {0};
	uint64_t id = 0;

	for (struct sch_job *j = mu_map_next_u64(&s->st->jobs, 0, &id); j;
	     j = mu_map_next_u64(&s->st->jobs, id + 1, &id))
		if (sch__lives(j) && sch__lic_of(j, ask))
			mu_map_put_u64(&holders, j->id, j);
	struct sch_job_list list = sch__describe_holders(s->st, &holders, NULL, s->o->arena);
	for (const struct sch_line_lic *l = s->line.lic; l; l = l->next)
		if (l->plan && !sch__het_same(l->job, s->job) && sch__lic_of(l->job, ask))
			append_pending(s, &list, l->job);
	return list;
}

static void test_license(struct search *s, const struct sch_lic_ask *ask)
{
	const struct sch_lic *lic = mu_map_get(&s->st->lics, ask->name, ask->len);
	char *name = mu_arena_printf(s->o->arena, "%.*s", (int)ask->len, ask->name);

	s->line.licenses = mu_arena_printf(s->o->arena, "%s:%u", name, ask->count);
	bool available = sch__line_licences(&s->line, s->from_usec, s->until_usec);
	s->line.licenses = NULL;
	if (available)
		return;
	Mu__Obstacle *row = sch__obstacle_add(s->o, MU__OBSTACLE_KIND__OBSTACLE_LICENSES, REASON_Licenses,
					      !lic || ask->count > lic->total);
	row->name = name;
	SCH_SET(row, allowed, lic ? lic->total : 0);
	SCH_SET(row, used, lic ? lic->used : 0);
	SCH_SET(row, requested, ask->count);
	sch__obstacle_set_jobs(row, license_users(s, ask));
	for (const struct sch_resv *r = sch__resv_next(s->st, NULL); r; r = sch__resv_next(s->st, r))
		if (sch__lic_asked(r->row->licenses, ask) &&
		    sch__resv_bars(r, s->c.resv, s->st->cluster->now_usec, s->from_usec, s->until_usec))
			add_reservation(s, r, MU__OBSTACLE_KIND__OBSTACLE_RESERVATION, false)->reason =
			    REASON_Licenses;
}

static void add_constraints(struct search *s)
{
	bool too_many = s->job->shape->nodes_min > mu_bits_count(&s->o->part->nodes);
	uint32_t reason = s->c.confined		       ? REASON_Reservation
			  : s->c.code != MU_ENODECOUNT ? REASON_BadConstraints
			  : too_many		       ? REASON_PartitionConfig
						       : REASON_PartitionNodeLimit;
	Mu__Obstacle *row = sch__obstacle_add(s->o, MU__OBSTACLE_KIND__OBSTACLE_CONSTRAINTS, reason, true);

	row->has_node_count = 1;
	row->node_count = mu_bits_count(&s->c.nodes);
	row->name = s->c.confined ? sch__describe_text(s->c.resv->row->name, s->o->arena) : NULL;
}

bool sch__node_obstacles(struct sch_obstacles *o, struct sch_demand *ret_demand)
{
	const struct sch_state *st = o->st;
	int64_t now = st->cluster->now_usec;
	struct search s = {.o = o,
			   .st = st,
			   .job = o->job,
			   .from_usec = now,
			   .until_usec = now + least_length(o->job, o->part)};
	struct sch_lic_ask *licenses;
	uint32_t license_count = sch__lic_parse(sch__text(o->job->licenses), o->arena, &licenses);
	bool fits = false;

	s.pick = mu_arena_alloc(o->arena, (st->node_count + 1) * sizeof(s.pick[0]));
	sch__candidates_init(st, o->job, o->part, o->arena, &s.c);
	sch__overlay_init(&s.rooms, st, o->arena);
	sch__line_init(&s.line, &s.rooms, o->arena, &s.steps);
	s.line.me = o->job;
	s.line.in = s.c.resv;
	test_own_reservation(&s);
	for (uint32_t i = 0; i < license_count; i++)
		test_license(&s, &licenses[i]);
	if (s.c.code) {
		add_constraints(&s);
	} else {
		test_in_service(&s);
		test_not_reserved(&s);
		/* What runs now says nothing about a reservation that is still to come. */
		fits = s.from_usec == now && test_not_busy(&s, ret_demand);
	}
	sch__overlay_free(&s.rooms);
	sch__candidates_done(&s.c);
	return fits;
}
