/* query/read/queue_excerpt.c: see queue_excerpt.h. */
#include "query/read/queue_excerpt.h"

#include <string.h>

#include "proto/base/map.h"
#include "proto/base/min_max.h"
#include "proto/value/depend.h"
#include "proto/value/states.h"
#include "query/store/pick.h"
#include "sched/bounds.h"
#include "sched/why.h"

/* How many jobs each group may add. */
enum {
	WHOLE_QUEUE_MAX = 1200,
	FORECAST_QUEUE_MAX = 20000,
	RELATED_MAX = 300,
	PLANNED_MAX = 1500,
	FRONT_MAX = 300,
	OTHER_FRONT_MAX = 100
};
/* To estimate how many jobs are ahead, the first of so many blocks of IDs is read, and then that of fewer and fewer. */
enum { SAMPLES_PER_STRIDE = 256 };
enum { STEPS_PER_ROW = 8, STEPS_PER_BLOCK = 4, GROUP_IS_FULL = 1 };

struct selection {
	const struct live *live;
	struct mu_arena arena;
	struct mu_map jobs, arrays; /* sets of IDs */
	uint32_t pending;	    /* of JOBS */
	uint32_t room;		    /* left for the present group */
	struct pick_job own;	    /* all zeros if there is no job in question */
	struct live_filter partitions;
	uint32_t whole_max, front_max; /* how many jobs it takes of a queue that fits, and of a longer one */
	int64_t steps;
};

static void selection_done(struct selection *s)
{
	mu_map_clear(&s->jobs);
	mu_map_clear(&s->arrays);
	mu_arena_free(&s->arena);
}

static bool get_row(const struct selection *s, uint8_t kind, uint32_t id, struct mu_view *ret)
{
	uint8_t key[4];

	mu_put_be32(key, id);
	return live_get(s->live, kind, (struct mu_view){key, sizeof key}, ret);
}

static bool get_job(struct selection *s, uint32_t id, struct pick_job *ret)
{
	struct mu_view row;

	s->steps += STEPS_PER_ROW;
	if (!get_row(s, SCH_ROW_JOB, id, &row))
		return false;
	pick_job(row, ret);
	return true;
}

/* ---- adding jobs ---- */

static void add_component(struct selection *s, const struct pick_job *job)
{
	if (mu_map_put_u64(&s->jobs, job->id, s))
		return;
	if (job->array_job)
		mu_map_put_u64(&s->arrays, job->array_job, s);
	if (job->state == JOB_PENDING)
		s->pending++;
	if (s->room)
		s->room--;
}

static void add_job(struct selection *s, const struct pick_job *job)
{
	struct pick_job component;

	if (mu_map_get_u64(&s->jobs, job->id))
		return;
	add_component(s, job);
	for (uint32_t i = 0; job->het_job && i < job->het_count; i++)
		if (get_job(s, job->het_job + i, &component) && component.het_job == job->het_job)
			add_component(s, &component);
}

static int add_row(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	struct selection *s = arg;
	struct pick_job job;

	if (!s->room)
		return GROUP_IS_FULL;
	s->steps += STEPS_PER_ROW;
	pick_job(row, &job);
	add_job(s, &job);
	return 0;
}

/* Adds the jobs that have TERM and match FILTER, which may be NULL, while there is room. False if some are left. */
static bool add_matching(struct selection *s, struct live_term term, const struct live_filter *filter)
{
	const struct live_filter filters[] = {{&term, 1}, filter ? *filter : (struct live_filter){0}};

	s->steps += STEPS_PER_BLOCK;
	return live_each_job(s->live, filters, filter ? 2 : 1, 0, add_row, s, NULL) == 0;
}

/* Adds the first MOST jobs of FILTER that wait in that way, by priority. False if some are left. */
static bool add_front(struct selection *s, enum live_wait wait, const struct live_filter *filter,
		      uint32_t most)
{
	struct live_term term = live_queue_term(wait, UINT32_MAX);

	s->room = most;
	for (; live_next_term(s->live, &term) && term.value <= live_queue_term(wait, 0).value; term.value++)
		if (!add_matching(s, term, filter))
			return false;
	return true;
}

/* ---- the job in question ---- */

/* Appends the IDs that JOB depends on to QUEUE. The jobs of a singleton are added at once. */
static void list_parents(struct selection *s, const struct pick_job *job, struct mu_buf *queue)
{
	struct mu_view text = pick_bytes(job->spec, PB_JobSpec_dependency);
	struct live_term owner = live_number(LIVE_UID, job->uid);
	struct mu_depends list;

	if (!text.len ||
	    mu_depends_parse(mu_arena_printf(&s->arena, "%.*s", (int)text.len, (const char *)text.data),
			     &s->arena, &list, NULL))
		return;
	for (size_t i = 0; i < list.count && queue->len / sizeof(uint32_t) < RELATED_MAX; i++)
		if (list.item[i].kind == MU_DEPEND_SINGLETON)
			add_matching(s, live_text(LIVE_NAME, pick_bytes(job->spec, PB_JobSpec_name)),
				     &(struct live_filter){&owner, 1});
		else
			mu_buf_add(queue, &list.item[i].job, sizeof(uint32_t));
}

/* Adds the job, those that it depends on, directly or not, and the other tasks of their arrays. */
static void add_related(struct selection *s)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf queue = {0};

	s->room = RELATED_MAX;
	mu_buf_add(&queue, &s->own.id, sizeof(uint32_t));
	for (uint32_t i = 0; s->own.het_job && i < s->own.het_count; i++)
		mu_buf_add(&queue, &(uint32_t){s->own.het_job + i}, sizeof(uint32_t));
	for (size_t at = 0; at < queue.len; at += sizeof(uint32_t)) {
		struct pick_job job;
		uint32_t id;

		memcpy(&id, queue.data + at, sizeof id);
		add_matching(s, live_number(LIVE_ARRAY, id), NULL);
		if (!get_job(s, id, &job))
			continue;
		add_job(s, &job);
		if (job.state == JOB_PENDING)
			list_parents(s, &job, &queue);
	}
}

static void list_partitions(struct selection *s)
{
	struct live_term *terms = mu_arena_alloc(&s->arena, (SCH_PARTS_PER_JOB + 1) * sizeof *terms);
	struct mu_view rest = s->own.spec;
	struct pick field;
	size_t count = 0;

	terms[count++] = live_text(LIVE_PARTITION, s->own.partition);
	while (pick_next(&rest, &field) && count <= SCH_PARTS_PER_JOB)
		if (field.number == PB_JobSpec_partition)
			terms[count++] = live_text(LIVE_PARTITION, field.bytes);
	s->partitions = (struct live_filter){terms, count};
}

/* ---- counting ---- */

struct count {
	struct selection *s;
	enum live_wait wait;
	uint32_t jobs, unsampled; /* the latter: since the last sample */
	uint32_t blocks, samples;
	uint32_t ahead;
};

static int count_block(void *arg, uint32_t first_id, uint64_t jobs)
{
	struct count *count = arg;

	count->s->steps += STEPS_PER_BLOCK;
	count->jobs += (uint32_t)__builtin_popcountll(jobs);
	return 0;
}

static uint32_t count_pending(struct selection *s)
{
	struct live_term pending = live_number(LIVE_STATE, JOB_PENDING);
	struct count count = {.s = s};

	(void)live_each_block(s->live, &(struct live_filter){&pending, 1}, 1, 0, count_block, &count);
	return count.jobs;
}

/* The first job of a block stands for all jobs since the last sample. */
static int sample_block(void *arg, uint32_t first_id, uint64_t jobs)
{
	struct count *count = arg;
	struct selection *s = count->s;
	const struct pick_job *own = &s->own;
	struct pick_job job;

	s->steps += STEPS_PER_BLOCK;
	count->unsampled += (uint32_t)__builtin_popcountll(jobs);
	if (!jobs || count->blocks++ % (1u << count->samples / SAMPLES_PER_STRIDE) ||
	    !get_job(s, first_id + (uint32_t)__builtin_ctzll(jobs), &job))
		return 0;
	bool is_ahead = !own->priority || job.priority > own->priority ||
			(job.priority == own->priority && job.id < own->id);

	if (is_ahead && live_wait_of(&job) == count->wait && !mu_map_get_u64(&s->jobs, job.id))
		count->ahead += count->unsampled;
	count->unsampled = 0;
	count->samples++;
	return 0;
}

/* About how many jobs of FILTER that wait in that way are ahead of the job in question, and not selected. */
static uint32_t estimate_ahead(struct selection *s, enum live_wait wait, const struct live_filter *filter)
{
	struct live_term pending = live_number(LIVE_STATE, JOB_PENDING);
	const struct live_filter filters[] = {{&pending, 1}, *filter};
	struct count count = {.s = s, .wait = wait};

	(void)live_each_block(s->live, filters, 2, 0, sample_block, &count);
	return count.ahead;
}

/* ---- the excerpt ---- */

/* Returns the estimate of the jobs ahead that it leaves out. */
static uint32_t add_own_queues(struct selection *s)
{
	struct live_term user = live_number(LIVE_UID, s->own.uid),
			 account = live_text(LIVE_ACCOUNT, s->own.account);
	const struct live_filter of_user = {&user, 1}, of_account = {&account, 1};

	list_partitions(s);
	bool has_all_for_nodes = add_front(s, LIVE_WAITS_FOR_NODES, &s->partitions, FRONT_MAX);
	bool has_all_of_user = add_front(s, LIVE_WAITS_OTHERWISE, &of_user, FRONT_MAX);

	add_front(s, LIVE_WAITS_OTHERWISE, &of_account, OTHER_FRONT_MAX);
	if (live_wait_of(&s->own) == LIVE_WAITS_OTHERWISE)
		return has_all_of_user ? 0 : estimate_ahead(s, LIVE_WAITS_OTHERWISE, &of_user);
	return has_all_for_nodes ? 0 : estimate_ahead(s, LIVE_WAITS_FOR_NODES, &s->partitions);
}

/* A job can have ended while its run on a node has not. The node lists it once a phase has lasted for some seconds. */
static int add_runs_of_node(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	struct selection *s = arg;
	struct pick_job job;
	struct pick field;

	while (pick_next(&row, &field))
		if (field.number == PB_NodeRow_run_phase &&
		    get_job(s, (uint32_t)pick_number(field.bytes, PB_NodeRunPhase_job), &job))
			add_job(s, &job);
	return 0;
}

static void select_jobs(struct selection *s, uint32_t job_id, struct queue_excerpt *ret)
{
	static const uint32_t with_nodes[] = {JOB_RUNNING, JOB_SUSPENDED, JOB_COMPLETING, JOB_EXPEDITING};
	uint32_t pending = count_pending(s);

	s->room = UINT32_MAX;
	for (size_t i = 0; i < sizeof with_nodes / sizeof *with_nodes; i++)
		add_matching(s, live_number(LIVE_STATE, with_nodes[i]), NULL);
	(void)live_each(s->live, SCH_ROW_NODE, (struct mu_view){0}, (struct mu_view){0}, add_runs_of_node, s,
			NULL);
	if (pending <= s->whole_max)
		add_matching(s, live_number(LIVE_STATE, JOB_PENDING), NULL);
	if (job_id && get_job(s, job_id, &s->own))
		add_related(s);
	if (pending <= s->whole_max)
		return;
	s->room = PLANNED_MAX;
	add_matching(s, live_number(LIVE_PLANNED, 1), NULL);
	add_front(s, LIVE_WAITS_FOR_NODES, NULL, s->front_max);
	add_front(s, LIVE_WAITS_OTHERWISE, NULL, s->front_max);
	if (s->own.id)
		ret->ahead_left_out = add_own_queues(s);
	ret->left_out = pending - s->pending;
	ret->ahead_left_out = MU_MIN(ret->ahead_left_out, ret->left_out);
}

struct loader {
	struct sch_state *state;
	uint8_t kind;
};

static int load_row(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	const struct loader *loader = arg;

	return sch_load_row(loader->state, loader->kind, row.data, row.len, err);
}

static int load_selected(const struct selection *s, struct loader *loader, const struct mu_map *ids,
			 struct mu_err *err)
{
	struct mu_view row;
	int code = 0;

	for (uint64_t id = 0; !code && mu_map_next_u64(ids, id, &id); id++)
		if (get_row(s, loader->kind, (uint32_t)id, &row))
			code = load_row(loader, (struct mu_view){0}, row, err);
	return code;
}

static int load_kind(const struct selection *s, struct loader *loader, struct mu_err *err)
{
	switch (loader->kind) {
	case SCH_ROW_STEP:
	case SCH_ROW_ANSWER:
	case SCH_ROW_TRIGGER:
		return 0; /* Decisions do not depend on them. */
	case SCH_ROW_JOB:
	case SCH_ROW_DEPENDENCY:
		return load_selected(s, loader, &s->jobs, err);
	case SCH_ROW_ARRAY:
		return load_selected(s, loader, &s->arrays, err);
	default:
		return live_each(s->live, loader->kind, (struct mu_view){0}, (struct mu_view){0}, load_row,
				 loader, err);
	}
}

static int load(struct selection *s, uint32_t job_id, struct queue_excerpt *ret, struct mu_err *err)
{
	struct loader loader = {.state = sch_state_new()};
	int code = 0;

	*ret = (struct queue_excerpt){.state = loader.state};
	select_jobs(s, job_id, ret);
	sch_begin_excerpt(ret->state);
	for (loader.kind = SCH_ROW_CLUSTER; loader.kind < SCH_ROW_KINDS && !code; loader.kind++)
		code = load_kind(s, &loader, err);
	if (!code)
		code = sch_load_done(ret->state, err);
	if (!code)
		ret->steps = s->steps + sch_load_steps(ret->state);
	return code;
}

int queue_excerpt_load(const struct live *live, uint32_t job_id, uint32_t other_id, struct queue_excerpt *ret,
		       struct mu_err *err)
{
	MU_CLEANUP(selection_done)
	struct selection s = {.live = live, .whole_max = WHOLE_QUEUE_MAX, .front_max = OTHER_FRONT_MAX};
	struct pick_job other;

	if (other_id && get_job(&s, other_id, &other))
		add_job(&s, &other);
	return load(&s, job_id, ret, err);
}

int queue_excerpt_load_for_forecast(const struct live *live, const char *dependency,
				    struct queue_excerpt *ret, struct mu_err *err)
{
	MU_CLEANUP(selection_done)
	struct selection s = {.live = live,
			      .whole_max = FORECAST_QUEUE_MAX,
			      .front_max = FORECAST_QUEUE_MAX / 2,
			      .room = FORECAST_QUEUE_MAX};
	struct mu_depends list = {0};
	struct pick_job parent;

	if (dependency && mu_depends_parse(dependency, &s.arena, &list, NULL))
		list.count = 0;
	for (size_t i = 0; i < list.count; i++) {
		if (get_job(&s, list.item[i].job, &parent))
			add_job(&s, &parent);
		add_matching(&s, live_number(LIVE_ARRAY, list.item[i].job), NULL);
	}
	return load(&s, 0, ret, err);
}

void queue_excerpt_done(struct queue_excerpt *excerpt)
{
	excerpt->state = sch_state_free(excerpt->state);
}
