/* sched/recurring/trigger_watch.c: see trigger_watch.h. Between events, and while there is a trigger,
 * st->node_conditions holds conditions_of for every node where that is not 0. */
#include "sched/recurring/trigger_watch.h"

#include <strings.h>

#include "proto/value/hostlist.h"
#include "proto/value/trigger.h"
#include "sched/record/numbered.h"
#include "sched/recurring/shared_row.h"
#include "sched/state/digest.h"

enum { LIST_NODES_MAX = 1 << 20, CONTROLLERS_MAX = 64 };

static uint32_t types_in(const struct mu_map *nodes, const char *name)
{
	return (uint32_t)(uintptr_t)mu_map_get_str(nodes, name);
}

static void set_types(struct mu_map *nodes, const char *name, uint32_t types)
{
	if (types)
		mu_map_put_str(nodes, name, (void *)(uintptr_t)types);
	else
		mu_map_del_str(nodes, name);
}

static uint32_t conditions_of(const struct sch_node *n)
{
	bool down = n->row->base_state == NODE_DOWN, busy = n->hold_count && !down;
	uint32_t drain = busy ? MU_TRIGGER_DRAINING : MU_TRIGGER_DRAINED;

	return (down ? MU_TRIGGER_DOWN : 0) | (n->row->flags & NODE_FLAG_DRAIN ? drain : 0) |
	       (n->row->flags & NODE_FLAG_FAIL ? MU_TRIGGER_FAIL : 0);
}

static void index_nodes(struct sch_state *st)
{
	mu_map_clear(&st->node_conditions);
	for (uint32_t i = 0; i < st->node_count; i++)
		set_types(&st->node_conditions, st->node[i]->row->name, conditions_of(st->node[i]));
}

static uint64_t job_key(uint32_t job, uint32_t id)
{
	return (uint64_t)job << 32 | id;
}

const Mu__TriggerRow *sch_next_trigger(const struct sch_state *st, uint64_t from)
{
	const struct sch_numbered *n = mu_map_next_u64(sch__numbered_map(st, SCH_ROW_TRIGGER), from, &from);

	return n ? (const Mu__TriggerRow *)n->row : NULL;
}

const Mu__TriggerRow *sch__next_job_trigger(const struct sch_state *st, uint32_t job, uint64_t from)
{
	uint64_t key = 0;

	if (!mu_map_next_u64(&st->job_triggers, job_key(job, 0) + from, &key) || key >> 32 != job)
		return NULL;
	return sch__numbered_row(st, SCH_ROW_TRIGGER, (uint32_t)key);
}

static uint64_t count_key(uint32_t uid, bool of_job)
{
	return (uint64_t)uid << 1 | (of_job ? 1 : 0);
}

size_t sch__trigger_count(const struct sch_state *st, uint32_t uid, bool of_job)
{
	return (uintptr_t)mu_map_get_u64(&st->trigger_counts, count_key(uid, of_job));
}

static void count_trigger(struct sch_state *st, const Mu__TriggerRow *t, int change)
{
	uintptr_t count = sch__trigger_count(st, t->uid, t->job != 0) + (uintptr_t)change;

	if (count)
		mu_map_put_u64(&st->trigger_counts, count_key(t->uid, t->job != 0), (void *)count);
	else
		mu_map_del_u64(&st->trigger_counts, count_key(t->uid, t->job != 0));
}

/* A trigger's owner, job and types never change. */
static void index_trigger(struct sch_state *st, const Mu__TriggerRow *t)
{
	mu_map_put_u64(&st->job_triggers, job_key(t->job, t->id), st);
	if (t->types & ~(uint32_t)MU_TRIGGERS_OF_JOBS)
		mu_map_put_u64(&st->cluster_triggers, t->id, st);
	count_trigger(st, t, 1);
}

void sch__trigger_store(struct sch_state *st, const Mu__TriggerRow *trigger)
{
	sch__touch(st, sch__numbered_store(st, SCH_ROW_TRIGGER, trigger->id, &trigger->base));
}

void sch__trigger_remove(struct sch_state *st, const Mu__TriggerRow *trigger)
{
	mu_map_del_u64(&st->job_triggers, job_key(trigger->job, trigger->id));
	mu_map_del_u64(&st->cluster_triggers, trigger->id);
	count_trigger(st, trigger, -1);
	sch__gone(st, sch__numbered_take(st, SCH_ROW_TRIGGER, trigger->id));
}

void sch__triggers_load_done(struct sch_state *st)
{
	for (const Mu__TriggerRow *t = sch_next_trigger(st, 0); t;
	     t = sch_next_trigger(st, t->id + UINT64_C(1)))
		index_trigger(st, t);
	if (sch_next_trigger(st, 0))
		index_nodes(st);
}

/* The first event sets the time. Later ones join it until the program runs. */
static void fire(struct sch_ev *ev, const Mu__TriggerRow *old, uint32_t types, const char *nodes)
{
	Mu__TriggerRow t = *old;

	if (!t.due_usec)
		SCH_SET(&t, due_usec, ev->now + (t.offset_sec > 0 ? t.offset_sec : 0) * SCH_USEC);
	SCH_SET(&t, due_types, t.due_types | types);
	if (nodes)
		t.due_nodes = (char *)nodes;
	sch__trigger_store(ev->st, &t);
}

/* ---- jobs ---- */

/* As in Slurm, --time also fires when the job ends before its limit. */
static void watch_job(struct sch_ev *ev, const struct sch_job *j)
{
	uint64_t key = job_key(j->id, 0);

	for (; mu_map_next_u64(&ev->st->job_triggers, key, &key) && key >> 32 == j->id; key++) {
		const Mu__TriggerRow *t = sch__numbered_row(ev->st, SCH_ROW_TRIGGER, (uint32_t)key);
		bool timed = t->run_attempt && t->run_attempt == j->attempt;
		uint32_t types = t->types & (timed ? MU_TRIGGER_FINI : MU_TRIGGERS_OF_JOBS);

		if (t->due_usec || t->spent)
			continue;
		if (types && mu_job_state_ended(j->state))
			fire(ev, t, types, NULL);
		else if (j->rec.gone)
			sch__trigger_remove(ev->st, t);
	}
}

void sch__trigger_add(struct sch_ev *ev, const Mu__TriggerRow *trigger)
{
	if (!sch_next_trigger(ev->st, 0))
		index_nodes(ev->st);
	sch__trigger_store(ev->st, trigger);
	index_trigger(ev->st, trigger);
	if (trigger->job)
		watch_job(ev, sch__job(ev->st, trigger->job));
}

/* ---- nodes ---- */

static char **expand(const char *list, struct mu_arena *arena, size_t *ret_count)
{
	char **names = NULL;

	if (!list || mu_hostlist_expand(list, LIST_NODES_MAX, arena, &names, ret_count, NULL))
		*ret_count = 0;
	return names;
}

static const char *fold(const struct mu_map *set, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	const char **names = (const char **)mu_arena_alloc(arena, set->count * sizeof(char *));
	const uint8_t *key = NULL;
	size_t len = 0;

	for (size_t i = 0; i < set->count; i++)
		names[i] = mu_map_seek(set, key, len, i > 0, &key, &len);
	mu_hostlist_fold_sorted(names, set->count, &list);
	return mu_arena_strdup(arena, (const char *)list.data);
}

static char **keys_of(const struct mu_map *nodes, struct mu_arena *arena)
{
	char **names = (char **)mu_arena_alloc(arena, (nodes->count + 1) * sizeof(char *));
	const uint8_t *key = NULL;
	size_t len = 0;

	for (size_t i = 0; i < nodes->count; i++) {
		(void)mu_map_seek(nodes, key, len, i > 0, &key, &len);
		names[i] = mu_arena_printf(arena, "%.*s", (int)len, (const char *)key);
	}
	return names;
}

const char *sch__trigger_nodes(const struct sch_state *st, const Mu__TriggerRow *trigger,
			       const struct mu_map *nodes, const char *earlier, struct mu_arena *arena)
{
	MU_CLEANUP(mu_map_clear) struct mu_map found = {0};
	const struct sch_job *j = sch__job(st, trigger->job);
	const char *own = !trigger->job ? trigger->nodes : j && j->run ? sch__text(j->run->node_list) : NULL;
	size_t count = nodes->count;
	char **names = own || trigger->job ? expand(own, arena, &count) : keys_of(nodes, arena);

	for (size_t i = 0; i < count; i++)
		if (types_in(nodes, names[i]) & trigger->types)
			mu_map_put_str(&found, names[i], names[i]);
	if (!found.count)
		return NULL;
	names = expand(earlier, arena, &count);
	for (size_t i = 0; i < count; i++)
		mu_map_put_str(&found, names[i], names[i]);
	return fold(&found, arena);
}

/* What one event has done. */
struct changes {
	uint32_t types;
	struct mu_map nodes; /* name -> types */
};

static void note_node(struct changes *changes, const char *name, uint32_t types)
{
	set_types(&changes->nodes, name, types_in(&changes->nodes, name) | types);
	changes->types |= types;
}

static void watch_node(struct sch_state *st, const struct sch_node *n, struct changes *changes)
{
	uint32_t before = types_in(&st->node_conditions, n->row->name);
	const struct sch_node *present = sch__node(st, n->row->name);
	uint32_t now = present ? conditions_of(present) : 0;

	if (now == before)
		return;
	set_types(&st->node_conditions, n->row->name, now);
	changes->types |= MU_TRIGGER_RECONFIG; /* strigger(1): "or when a node state changes" */
	if (present)
		note_node(changes, n->row->name,
			  (now & ~before) | (before & ~now & MU_TRIGGER_DOWN ? MU_TRIGGER_UP : 0));
}

static void watch_request(const Mu__Event *event, struct changes *changes)
{
	const Mu__NodeUpdate *u = event->kind_case == MU__EVENT__KIND_NODE_UPDATE ? event->node_update : NULL;

	if (event->kind_case == MU__EVENT__KIND_CONFIG_SET)
		changes->types |= MU_TRIGGER_RECONFIG;
	for (size_t i = 0; u && u->state && strcasecmp(u->state, "RESUME") == 0 && i < u->n_node; i++)
		note_node(changes, u->node[i], MU_TRIGGER_RESUME);
}

static void fire_all(struct sch_ev *ev, const struct changes *changes)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	for (uint64_t id = 0; changes->types && mu_map_next_u64(&ev->st->cluster_triggers, id, &id); id++) {
		const Mu__TriggerRow *t = sch__numbered_row(ev->st, SCH_ROW_TRIGGER, (uint32_t)id);
		uint32_t types = t->types & changes->types;
		const char *nodes = types & MU_TRIGGERS_OF_NODES
					? sch__trigger_nodes(ev->st, t, &changes->nodes, t->due_nodes, &arena)
					: NULL;

		if (!nodes)
			types &= ~(uint32_t)MU_TRIGGERS_OF_NODES;
		if (types)
			fire(ev, t, types, nodes);
		mu_arena_reset(&arena);
	}
}

void sch__triggers_watch(struct sch_ev *ev, bool accepted)
{
	struct sch_state *st = ev->st;
	struct changes changes = {0};
	size_t count = st->touched_count;

	if (!sch__numbered_map(st, SCH_ROW_TRIGGER)->count)
		return;
	for (size_t i = 0; i < count; i++) {
		const struct sch_rec *rec = st->touched[i];

		if (rec->kind == SCH_ROW_NODE)
			watch_node(st, (const struct sch_node *)rec, &changes);
		else if (rec->kind == SCH_ROW_JOB)
			watch_job(ev, (const struct sch_job *)rec);
	}
	if (accepted)
		watch_request(ev->event, &changes);
	fire_all(ev, &changes);
	mu_map_clear(&changes.nodes);
}

/* ---- controllers ---- */

/* The types for the controllers that are down in STATUS but not in OTHER. */
static uint32_t only_down_in(const Mu__ControllerStatus *status, const Mu__ControllerStatus *other,
			     const char *primary, uint32_t of_primary, uint32_t of_backup)
{
	uint32_t types = 0;

	for (size_t i = 0; i < status->n_down; i++) {
		size_t k = 0;

		while (k < other->n_down && strcmp(other->down[k], status->down[i]) != 0)
			k++;
		if (k == other->n_down)
			types |= sch__same(status->down[i], primary) ? of_primary : of_backup;
	}
	return types;
}

/* The primary is the first SlurmctldHost; every other controller is a backup. */
int sch__evolve_controllers_seen(struct sch_ev *ev)
{
	const Mu__Config *conf = sch__conf(ev->st);
	const char *primary = conf->n_controller ? conf->controller[0]->name : NULL;
	Mu__RecurringRow row = *sch_recurring(ev->st);
	Mu__ControllerStatus *before = row.controllers, *now = ev->event->controllers_seen;
	struct changes changes = {0};

	if (now->n_down > CONTROLLERS_MAX)
		return mu_fail(&ev->err, MU_EINVAL, "The event names too many controllers");
	if (before) {
		changes.types =
		    only_down_in(now, before, primary, MU_TRIGGER_PRIMARY_FAILURE,
				 MU_TRIGGER_BACKUP_FAILURE) |
		    only_down_in(before, now, primary, MU_TRIGGER_PRIMARY_RESUMED, MU_TRIGGER_BACKUP_RESUMED);
		if (!sch__same(before->leader, now->leader))
			changes.types |= sch__same(now->leader, primary) ? MU_TRIGGER_PRIMARY_CONTROL
									 : MU_TRIGGER_BACKUP_CONTROL;
	}
	row.controllers = now;
	sch__recurring_store(ev->st, &row);
	fire_all(ev, &changes);
	return 0;
}
