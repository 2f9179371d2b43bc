/* sched/sim/whatif_tell.c: what the other history has instead of an event of the real one: see whatif.h.
 * Ids are given out in the order of events, so that a submission refused, or tasks of arrays started in
 * another order, shift them: jobs are named by what they are, not by their numbers. */
#include "sched/outcome.h"
#include "proto/schema/message_new.h"
#include "sched/sim/whatif_int.h"
#include "proto/base/credential.h"
#include "proto/schema/event_type.h"
#include "proto/schema/fields.h"
#include "sched/node/power.h"
#include "sched/sim/whatif_lockstep.h"
#include "sched/state/array.h"
#include "sched/state/room.h"

#include <stdlib.h>

struct translation {
	struct sch_whatif *w;
	uint64_t pos;
	uint32_t n;
	const struct sch_verdict *real;
	struct mu_err *err;
	bool changed;
};

/* The job of the other history that real job REAL is. *RET_ARRAY where only a task of an array that waits
 * with others is meant: that one. False: there is none. */
static bool job_of(const struct sch_whatif *w, uint32_t real, uint32_t *ret_id, uint32_t *ret_array,
		   uint32_t *ret_task)
{
	const struct sch_job *j = sch__array(w->a, real) ? NULL : sch__job(w->a, real);
	*ret_array = 0;
	if (j && j->is_node_test) { /* The other history has only those that began before the change. */
		const struct sch_job *same = sch__job(w->b, real);
		*ret_id = real;
		return same && same->is_node_test;
	}
	if (!j || !j->array || j->tasks) {
		*ret_id = whatif__family_of(w, real);
		return *ret_id != 0;
	}
	const struct sch_array *a = sch__array(w->b, whatif__family_of(w, sch__job_family(j)));
	const struct sch_job *k = a ? sch__array_task(w->b, a, j->task) : NULL;
	if (!k)
		return false;
	*ret_id = k->id;
	if (k->tasks) {
		*ret_array = a->id;
		*ret_task = j->task;
	}
	return true;
}

/* The jobs of a request by people: those that ran are left to what moves with them. */
static bool translate_jobs(struct translation *t, Mu__Event *e)
{
	struct mu_event_jobs named = mu_event_jobs(e);
	uint32_t *job = named.job;
	struct mu_arena *arena = &t->w->event;
	size_t kept = 0, count = named.n_some;
	Mu__ArrayTasks **list = mu_arena_alloc(arena, (named.n_job + named.n_some + 1) * sizeof(list[0]));
	for (size_t i = 0; i < named.n_some; i++) {
		list[i] = named.some[i];
		uint32_t id = whatif__family_of(t->w, list[i]->job);
		t->changed = t->changed || id != list[i]->job;
		list[i]->job = id;
	}
	for (size_t i = 0; i < named.n_job; i++) {
		const struct whatif_attempt *spoken = whatif__spoken_to(t->w, t->pos, t->n, job[i]);
		uint32_t id = 0, array = 0, task = 0;
		if ((spoken && spoken->told != WHATIF_SAME) || !job_of(t->w, job[i], &id, &array, &task)) {
			t->changed = true;
			continue;
		}
		t->changed = t->changed || array || id != job[i];
		if (!array) {
			job[kept++] = id;
			continue;
		}
		list[count] = mu_message_new(&mu__array_tasks__descriptor, arena);
		SCH_SET(list[count], job, array);
		list[count++]->tasks = mu_arena_printf(arena, "%u", task);
	}
	mu_event_set_jobs(e, &(struct mu_event_jobs){job, list, kept, count});
	return kept || count;
}

/* Only whole jobs go to the top: a task among others stands for its array. */
static bool translate_top(struct translation *t, Mu__Event *e)
{
	Mu__JobTop *top = e->job_top;
	size_t kept = 0;
	for (size_t i = 0; i < top->n_job; i++) {
		uint32_t id = 0, array = 0, task = 0;
		bool there = job_of(t->w, top->job[i], &id, &array, &task);
		id = array ? array : id;
		t->changed = t->changed || !there || id != top->job[i];
		if (there)
			top->job[kept++] = id;
	}
	top->n_job = kept;
	return kept;
}

/* "afterok:12:13_4" with the ids of the other history. */
static char *depends(struct translation *t, const char *text)
{
	struct mu_buf out = {0};
	for (const char *p = text; *p;) {
		char *end = NULL;
		if (p == text || p[-1] != ':' || *p < '0' || *p > '9') {
			mu_buf_add(&out, p++, 1);
			continue;
		}
		uint32_t real = (uint32_t)strtoul(p, &end, 10), id = 0, array = 0, task = 0;
		if (!job_of(t->w, real, &id, &array, &task))
			id = real;
		if (array)
			mu_buf_printf(&out, "%u_%u", array, task);
		else
			mu_buf_printf(&out, "%u", id);
		p = end;
	}
	mu_buf_add(&out, "", 1);
	char *text_out = mu_arena_strdup(&t->w->event, (const char *)out.data);
	mu_buf_free(&out);
	return text_out;
}

static bool names_dropped(const struct sch_whatif *w, const char *list)
{
	for (size_t i = 0; list && i < w->change->drop_count; i++) {
		size_t len = strlen(w->change->drop[i]);
		for (const char *p = strstr(list, w->change->drop[i]); p;
		     p = strstr(p + 1, w->change->drop[i]))
			if ((p == list || p[-1] == ',') && (!p[len] || p[len] == ','))
				return true;
	}
	return false;
}

static void spec(struct translation *t, Mu__JobSpec *s)
{
	if (s && s->dependency && t->w->ids.root) {
		s->dependency = depends(t, s->dependency);
		t->changed = true;
	}
	if (s && names_dropped(t->w, s->reservation)) {
		s->reservation = NULL;
		t->changed = true;
	}
}

static void parents(struct translation *t, Mu__ResolvedParent **resolved, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		uint32_t id = whatif__family_of(t->w, resolved[i]->job);
		t->changed = t->changed || id != resolved[i]->job;
		resolved[i]->job = id;
	}
}

static bool translate_submission(struct translation *t, Mu__Event *e)
{
	Mu__Submitted *s = e->submitted;
	spec(t, s->spec);
	for (size_t i = 0; i < s->n_component; i++)
		spec(t, s->component[i]);
	parents(t, s->resolved, s->n_resolved);
	return true;
}

static bool translate_update(struct translation *t, Mu__Event *e)
{
	Mu__JobUpdate *u = e->job_update;
	const struct whatif_attempt *spoken = whatif__spoken_to(t->w, t->pos, t->n, u->job);
	uint32_t id = 0, array = 0, task = 0;
	if ((spoken && spoken->told != WHATIF_SAME) || !job_of(t->w, u->job, &id, &array, &task))
		return false;
	t->changed = t->changed || array || id != u->job;
	SCH_SET(u, job, array ? array : id);
	if (array)
		u->tasks = mu_arena_printf(&t->w->event, "%u", task);
	spec(t, u->spec);
	parents(t, u->resolved, u->n_resolved);
	return true;
}

/* The end of a run that has moved is left out, but the node that it has drained is out of service all the same. */
static bool keep_only_drain(struct translation *t, Mu__Event *e)
{
	const Mu__AttemptEnded *end = e->kind_case == MU__EVENT__KIND_ATTEMPT_ENDED ? e->attempt_ended : NULL;
	const struct sch_node *node = end && end->drain && !end->drain_passes ? sch__node(t->w->a, end->node) : NULL;

	if (!node || !(node->row->flags & NODE_FLAG_DRAIN))
		return false;
	Mu__NodeUpdate *update = mu_message_new(&mu__node_update__descriptor, &t->w->event);

	update->node = mu_arena_dup(&t->w->event, &end->node, sizeof(end->node));
	update->n_node = 1;
	update->state = (char *)"DRAIN";
	update->reason = end->drain;
	*e = *sch_sim__event(&t->w->event, MU__EVENT__KIND_NODE_UPDATE, MU_CREDENTIAL_SOCKET);
	e->author->user = (char *)"root";
	e->node_update = update;
	return t->changed = true;
}

/* A node's word of an attempt. */
static bool translate_run(struct translation *t, Mu__Event *e)
{
	const ProtobufCMessage *report = mu_event_body(e);
	uint32_t *job = mu_event_jobs(e).job, *number = mu_field_at(report, mu_field_named(report, "attempt"), 0);
	const struct sch_job *real = sch__job(t->w->a, *job);
	struct whatif_tale *tale = real && real->run ? whatif__tale(t->w, real, false) : mu_map_get_u64(&t->w->reals, *job);
	const struct whatif_attempt *a = tale ? whatif__attempt(tale, *number) : NULL;
	uint32_t id = 0, array = 0, task = 0;
	if ((a && a->told != WHATIF_SAME) || !job_of(t->w, *job, &id, &array, &task) || array)
		return keep_only_drain(t, e);
	t->changed = t->changed || id != *job;
	const struct sch_job *other = sch__job(t->w->b, id);
	if (real && other && real->run_base != other->run_base) {
		*number += other->run_base - real->run_base;
		t->changed = true;
	}
	*job = id;
	if (e->kind_case == MU__EVENT__KIND_ATTEMPT_ENDED && whatif__different(t->w)) {
		if (t->real->cause == MU_CAUSE_OUTDATED_BASIS) /* The log has it again. */
			return false;
		sch_add_outcome(t->w->b, e, &t->w->event);
		t->changed = true;
	}
	return true;
}

/* ---- nodes ---- */

/* What the node holds in the other history, as long as it is the same boot. */
static bool translate_registration(struct translation *t, Mu__Event *e)
{
	Mu__NodeRegistered *r = e->node_registered;
	struct sch_state *st = t->w->b;
	const struct sch_node *n = r->inventory ? sch__node(st, r->inventory->name) : NULL;
	if (!n || (sch__same(n->row->name, t->w->change->alive) && n->row->boot_id.len))
		return false;
	const ProtobufCBinaryData *boot = &r->inventory->boot_id;
	bool same = boot->len == n->row->boot_id.len && boot->len &&
		    memcmp(boot->data, n->row->boot_id.data, boot->len) == 0;
	r->held = mu_arena_alloc(&t->w->event, (n->hold_count + 1) * sizeof(r->held[0]));
	r->n_held = 0;
	for (uint32_t i = 0; i < n->hold_count && same; i++) {
		const struct sch_alloc *a = sch__alloc_on(n->hold[i].job, n->hold[i].attempt, n);
		if (!a || a->lost)
			continue;
		Mu__HeldAttempt *h = r->held[r->n_held++] = mu_message_new(&mu__held_attempt__descriptor, &t->w->event);
		SCH_SET(h, job, n->hold[i].job->id);
		SCH_SET(h, attempt, n->hold[i].attempt);
	}
	r->has_seen_pos = 1;
	r->seen_pos = sch_pos(st);
	return t->changed = true;
}

/* Heartbeats are by a node's place among those of the configuration. Nodes that are not there in reality are
 * never silent. */
static bool translate_heard(struct translation *t, Mu__Event *e)
{
	Mu__NodesHeard *h = e->nodes_heard;
	const struct sch_state *a = t->w->a, *b = t->w->b;
	if (h->has_config_pos && h->config_pos != a->config.row->since_pos)
		return false;
	size_t len = b->node_count / 8 + 1;
	uint8_t *bits = mu_arena_alloc(&t->w->event, len);
	for (uint32_t i = 0; i < b->node_count; i++) {
		const struct sch_node *n = sch__node(a, b->node[i]->row->name);
		if (!n || sch__same(n->row->name, t->w->change->alive) ||
		    (n->order / 8 < h->heard.len && h->heard.data[n->order / 8] >> (n->order % 8) & 1))
			bits[i / 8] |= (uint8_t)(1u << (i % 8));
	}
	h->has_heard = 1;
	h->heard = (ProtobufCBinaryData){.data = bits, .len = len};
	if (h->has_config_pos)
		h->config_pos = b->config.row->since_pos;
	return t->changed = true;
}

int whatif__register(struct sch_whatif *w, struct mu_err *err)
{
	struct mu_arena arena = {0};
	int rc = 0;
	w->config_new = false;
	whatif__check_programs(w);
	for (uint32_t i = 0; i < w->b->node_count && !rc; i++) {
		Mu__NodeRow *row = w->b->node[i]->row;
		if (row->base_state != NODE_UNKNOWN || sch__node(w->a, row->name))
			continue;
		Mu__Event *e = sch_sim__event(&arena, MU__EVENT__KIND_NODE_REGISTERED, MU_CREDENTIAL_NODE_KEY);
		Mu__NodeRow *said = mu_arena_alloc(&arena, sizeof(*said));
		e->node_registered = mu_message_new(&mu__node_registered__descriptor, &arena);
		*said = *row;
		said->has_boot_id = 1;
		said->boot_id = (ProtobufCBinaryData){.len = 7, .data = (uint8_t *)"what-if"};
		said->name = e->author->node = mu_arena_strdup(&arena, row->name);
		e->node_registered->inventory = said;
		rc = whatif__own_entry(w, &e, 1, err);
	}
	mu_arena_free(&arena);
	return rc;
}

/* ---- configurations ---- */

static bool translate_config(struct translation *t, Mu__Event *e)
{
	Mu__Config **config = e->kind_case == MU__EVENT__KIND_FOUNDED ? &e->founded->config : &e->config_set->config;
	struct mu_err *err = t->err;
	Mu__Config *now = NULL;
	if (!t->w->change->alter)
		return true;
	err->code = t->w->change->alter(t->w->change->arg, *config, &t->w->event, &now, err);
	if (err->code || !now)
		return false;
	*config = now;
	t->w->config_new = true;
	return t->changed = true;
}

static bool translate_tick(struct translation *t, Mu__Event *e)
{
	if (!t->w->lockstep && t->w->a->cluster->power_review_usec == t->w->a->cluster->now_usec)
		sch__power_mirror(t->w->b, t->w->a);
	return true;
}

static bool translate_reservation(struct translation *t, Mu__Event *e)
{
	bool there = !e->reservation_changed->row || !names_dropped(t->w, e->reservation_changed->row->name);
	if (e->reservation_changed->create) /* The verdict tells a name that was made up. */
		there = there && !names_dropped(t->w, t->real->text);
	t->w->f.dropped += !there;
	return there;
}

/* Tests change no decision. So the other history runs none, and its nodes leave and return as the real ones did. */
static bool translate_repairs(struct translation *t, Mu__Event *e)
{
	for (size_t i = 0; i < e->repairs_decided->n_step; i++) {
		Mu__RepairStep *step = e->repairs_decided->step[i];
		const struct sch_node *real = sch__node(t->w->a, step->node);

		step->has_serial = false;
		step->test = NULL;
		step->next = real && real->row->repair && real->row->repair->since_pos == t->pos ? real->row->repair : NULL;
	}
	return t->changed = true;
}

static bool translate_nothing(struct translation *t, Mu__Event *e)
{
	return true;
}

bool whatif__translate(struct sch_whatif *w, Mu__Event *e, uint64_t pos, uint32_t n,
		       const struct sch_verdict *real, bool *ret_changed, struct mu_err *err)
{
	struct translation t = {.w = w, .pos = pos, .n = n, .real = real, .err = err};
	bool there = true;
	if (!whatif__different(w))
		return true;
	if (w->change->skip_pos == pos && w->change->skip_n == n) {
		whatif__leave_lockstep(w);
		return false;
	}
	if (real->code)
		return false; /* What was refused then is not asked again. */
	if (w->lockstep && whatif__shift_positions(w, e))
		return *ret_changed = true;
#define MU_EVENT(NAME, field, admit, visible, whatif, ...) \
	if (e->kind_case == MU__EVENT__KIND_##NAME)        \
		there = whatif(&t, e);
#include "proto/schema/events.def"
#undef MU_EVENT
	*ret_changed = t.changed;
	return there;
}
