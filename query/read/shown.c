/* query/read/shown.c: see shown.h. */
#include "query/read/shown.h"

#include "proto/value/depend.h"
#include "proto/value/hostlist.h"
#include "proto/value/power.h"
#include "proto/value/states.h"

static char *copy_text(struct mu_arena *arena, struct mu_view text)
{
	return mu_arena_printf(arena, "%.*s", (int)text.len, (const char *)text.data);
}

/* ---- jobs ---- */

static bool runs_prolog(struct mu_view node, struct mu_view job)
{
	struct pick f;

	while (pick_next(&node, &f)) {
		if (f.number != PB_NodeRow_run_phase ||
		    pick_number(f.bytes, PB_NodeRunPhase_phase) != MU__RUN_PHASE__RUN_PROLOG)
			continue;
		if (pick_number(f.bytes, PB_NodeRunPhase_job) == pick_number(job, PB_JobRow_id) &&
		    pick_number(f.bytes, PB_NodeRunPhase_attempt) == pick_number(job, PB_JobRow_attempt))
			return true;
	}
	return false;
}

int shown_running_reason(struct answer *a, struct mu_view job, struct mu_buf *out)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf node = {0};

	if (!pick_number(job, PB_JobRow_priority)) {
		bool by_admin = pick_number(job, PB_JobRow_held_by_admin);

		pick_put_number(out, PB_JobRow_reason, by_admin ? REASON_JobHeldAdmin : REASON_JobHeldUser);
		return 0;
	}
	int code = source_get(&a->source, SCH_ROW_NODE, pick_bytes(job, PB_JobRow_batch_host), &node, a->err);

	if (!code && runs_prolog((struct mu_view){node.data, node.len}, job))
		pick_put_number(out, PB_JobRow_reason, REASON_Prolog);
	return code == MU_ENOENT ? 0 : code;
}

int shown_depend_arrays(struct answer *a, struct mu_view job, struct mu_buf *out)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf array = {0};
	struct mu_view text = pick_bytes(pick_bytes(job, PB_JobRow_spec), PB_JobSpec_dependency);
	struct mu_depends list;

	if (!text.len || mu_depends_parse(copy_text(&arena, text), &arena, &list, &(struct mu_err){0}))
		return 0;
	for (size_t i = 0; i < list.count; i++) {
		uint8_t key[4];

		if (!list.item[i].job || list.item[i].has_task)
			continue;
		mu_put_be32(key, list.item[i].job);
		mu_buf_reset(&array);
		int code =
		    source_get(&a->source, SCH_ROW_ARRAY, (struct mu_view){key, sizeof key}, &array, a->err);

		if (!code)
			pick_put_number(out, PB_JobRow_depend_array, list.item[i].job);
		else if (code != MU_ENOENT)
			return code;
	}
	return 0;
}

/* ---- nodes ---- */

struct job_walk {
	struct shown_nodes *nodes;
	struct mu_arena *arena;
};

static void note_plan(struct shown_nodes *s, struct mu_view list)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	char **names;
	size_t count;

	if (!list.len ||
	    mu_hostlist_expand(copy_text(&arena, list), ANSWER_HOSTS_MAX, &arena, &names, &count, NULL))
		return;
	for (size_t i = 0; i < count; i++)
		mu_map_put_str(&s->planned, names[i], s);
}

static void note_completing(struct job_walk *w, struct mu_view job)
{
	struct pick f;

	while (pick_next(&job, &f)) {
		if (f.number != PB_JobRow_alloc || pick_number(f.bytes, PB_AllocNode_released) ||
		    pick_number(f.bytes, PB_AllocNode_parked))
			continue;
		struct mu_view name = pick_bytes(f.bytes, PB_AllocNode_node);
		uint32_t *cpus = mu_map_get(&w->nodes->completing, name.data, name.len);

		if (!cpus) {
			cpus = mu_arena_alloc(w->arena, sizeof *cpus);
			mu_map_put(&w->nodes->completing, name.data, name.len, cpus);
		}
		*cpus += (uint32_t)pick_number(f.bytes, PB_AllocNode_cpus);
	}
}

static int note_job(void *arg, struct mu_view key, struct mu_view job, struct mu_err *err)
{
	struct job_walk *w = arg;
	uint64_t state = pick_number(job, PB_JobRow_state);

	if (state == JOB_PENDING)
		note_plan(w->nodes, pick_bytes(job, PB_JobRow_plan_nodes));
	else if (state == JOB_COMPLETING && !pick_number(job, PB_JobRow_is_node_test))
		note_completing(w, job);
	return 0;
}

static int note_jobs(struct source *source, struct job_walk *w, struct mu_err *err)
{
	const struct live_term terms[] = {live_number(LIVE_PLANNED, 1),
					  live_number(LIVE_STATE, JOB_COMPLETING)};
	const struct live_filter filter = {terms, sizeof terms / sizeof *terms};

	if (source->has_live)
		return live_each_job(&source->live, &filter, 1, 0, note_job, w, err);
	return source_each(source, SCH_ROW_JOB, (struct mu_view){0}, (struct mu_view){0}, note_job, w, err);
}

int shown_nodes_open(struct answer *a, struct shown_nodes *ret)
{
	struct job_walk w = {ret, a->arena};
	struct source now;

	if (a->source.has_live || a->query->needs_past)
		return note_jobs(&a->source, &w, a->err);
	/* The position only keeps a listing together, which is not worth a walk over all jobs without an index. */
	int code = source_open_rows(a->source.v, NULL, &now, a->err);

	if (code)
		return code;
	code = note_jobs(&now, &w, a->err);
	source_close(&now);
	return code;
}

void shown_nodes_close(struct shown_nodes *s)
{
	mu_map_clear(&s->planned);
	mu_map_clear(&s->completing);
}

/* As in Slurm, only a node that could take another job is shown as planned. */
static bool has_room(struct mu_view node)
{
	const uint32_t closed =
	    MU_NODE_OFF | NODE_FLAG_DRAIN | NODE_FLAG_FAIL | NODE_FLAG_NO_RESPOND | NODE_FLAG_COMPLETING;
	uint64_t allocated = pick_number(node, PB_NodeRow_alloc_cpus);

	if (pick_number(node, PB_NodeRow_base_state) != NODE_IDLE ||
	    pick_number(node, PB_NodeRow_flags) & closed)
		return false;
	return !allocated ||
	       (allocated < pick_number(node, PB_NodeRow_cpus) && !pick_number(node, PB_NodeRow_exclusive));
}

void shown_node_fields(const struct shown_nodes *s, struct mu_view name, struct mu_view node,
		       struct mu_buf *out)
{
	const uint32_t *cpus = mu_map_get(&s->completing, name.data, name.len);

	if (cpus)
		pick_put_number(out, PB_NodeRow_completing_cpus, *cpus);
	if (mu_map_get(&s->planned, name.data, name.len) && has_room(node))
		pick_put_number(out, PB_NodeRow_flags,
				pick_number(node, PB_NodeRow_flags) | NODE_FLAG_PLANNED);
}
