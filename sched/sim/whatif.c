/* sched/sim/whatif.c: two histories side by side: see whatif.h. */
#include "proto/base/alloc.h"
#include "proto/base/credential.h"
#include "proto/schema/message_new.h"
#include "sched/apply/raise_copy.h"
#include "sched/sim/whatif_int.h"
#include "sched/sim/whatif_lockstep.h"
#include "sched/state/resv.h"

#include <stdlib.h>
/* Steps behind the archive's end: attempts still to end, and ticks of months. */
enum { FINISH_MAX = 4000000, IDLE_TICKS = 20000 };

struct sch_whatif *sch_whatif_new(const struct sch_whatif_change *change, int64_t from_usec, int64_t to_usec)
{
	struct sch_whatif *w = mu_calloc(1, sizeof(*w));
	w->change = change;
	w->from_usec = from_usec;
	w->to_usec = to_usec;
	int64_t patience =
	    to_usec - from_usec > WHATIF_PATIENCE_USEC ? to_usec - from_usec : WHATIF_PATIENCE_USEC;
	w->last_usec = to_usec < INT64_MAX - patience ? to_usec + patience : INT64_MAX;
	w->altered = change->alter || change->drop_count || change->skip_pos || change->alive || change->limit_count ||
		     change->seed || change->checkpoint_sec;
	return w;
}

struct sch_whatif *sch_whatif_free(struct sch_whatif *w)
{
	if (!w)
		return NULL;
	sch_state_free(w->a);
	sch_state_free(w->b);
	sch_changes_free(&w->changes);
	mu_arena_free(&w->keep);
	mu_arena_free(&w->entry);
	mu_arena_free(&w->event);
	mu_arena_free(&w->slice);
	mu_arena_free(&w->hear);
	mu_buf_free(&w->buf);
	mu_buf_free(&w->decided);
	mu_map_clear(&w->tales);
	mu_map_clear(&w->reals);
	mu_map_clear(&w->said);
	mu_map_clear(&w->ids);
	mu_map_clear(&w->backs);
	mu_map_clear(&w->offsets);
	mu_map_clear(&w->names);
	free(w->slices);
	free(w->heap);
	free(w);
	return NULL;
}

const struct sch_state *sch_whatif_real(const struct sch_whatif *w)
{
	return w->a;
}

const struct sch_state *sch_whatif_other(const struct sch_whatif *w)
{
	return w->b;
}

const struct sch_whatif_figures *sch_whatif_figures(const struct sch_whatif *w)
{
	return &w->f;
}

bool sch_whatif_over(const struct sch_whatif *w)
{
	return w->now_usec > w->to_usec && (!w->waiting || w->now_usec > w->last_usec);
}

const struct sch_whatif_job *sch_whatif_job(struct sch_whatif *w, size_t at)
{
	const uint8_t *key = NULL;
	size_t len = 0;
	/* Asked for in order: the walk begins anew at the first. */
	struct whatif_tale *t = at ? mu_map_seek(&w->tales, w->walk, sizeof(w->walk), 1, &key, &len)
				   : mu_map_seek(&w->tales, NULL, 0, 0, &key, &len);
	while (t && (!t->in_period || t->whole))
		t = mu_map_seek(&w->tales, key, len, 1, &key, &len);
	if (!t)
		return NULL;
	memcpy(w->walk, key, sizeof(w->walk));
	return &t->job;
}

/* ---- tales ---- */

/* ---- events ---- */

/* ---- recorded slices ---- */

/* The other history decides where the real one did; what comes of it waits for the recorded commit. */
static int decide_at(struct sch_whatif *w, uint64_t pos)
{
	while (w->slice_at < w->slice_count && w->slices[w->slice_at].basis < pos)
		w->slice_at++;
	if (w->slice_at == w->slice_count || w->slices[w->slice_at].basis != pos)
		return 0;
	const struct whatif_slice *s = &w->slices[w->slice_at];
	Mu__Event *e = NULL;
	w->budget = s->budget;
	w->decided_for = w->slice_at++;
	w->decided_ready = true;
	mu_buf_reset(&w->decided);
	mu_arena_reset(&w->slice);
	bool due = sch_wants_decide(w->b) || !whatif__different(w) || w->lockstep;
	int rc = due ? whatif__decide(w, s->budget, &e) : 0;
	w->adopt_basis = 0;
	/* What another planner did differently is no effect of the change. */
	if (!rc && w->lockstep && s->foreign && w->a->cluster->pass == w->b->cluster->pass) {
		Mu__Event *unchanged = NULL;
		rc = sch_decide(w->a, s->budget, &w->slice, &unchanged);
		w->adopt_basis = whatif__same_decision(e, unchanged, true) ? sch_pos(w->b) : 0;
	}
	if (rc || !e)
		return rc;
	if (s->bare)
		e->decided->has_budget = 0;
	e->author = NULL;
	mu_pb_pack(&e->base, &w->decided);
	return 0;
}

/* Another planner's version and step count are no difference between the histories. */
static void adopt_planner(struct sch_whatif *w, const Mu__Decided *recorded)
{
	Mu__Event *own = whatif__open(w->decided.data, w->decided.len, &w->event);
	if (!own)
		return;
	SCH_SET(own->decided, planner, recorded->planner);
	SCH_SET(own->decided, steps, recorded->steps);
	mu_buf_reset(&w->decided);
	mu_pb_pack(&own->base, &w->decided);
}

/* The recorded slice's place has come. Its author and request stand before the rest. */
static int fold_decided(struct sch_whatif *w, const Mu__Event *e, uint64_t pos, uint32_t n, uint32_t *at,
			struct mu_view recorded, struct mu_err *err)
{
	const struct whatif_slice *s = w->decided_ready ? &w->slices[w->decided_for] : NULL;
	bool mine = s && s->pos == pos && s->n == n;
	struct sch_verdict v = {0};
	if (mine)
		w->decided_ready = false;
	w->f.slices++;
	if (!whatif__different(w) && (!mine || s->foreign)) {
		w->f.foreign++;
		return whatif__fold(w, w->b, (*at)++, recorded, &v, err);
	}
	if (!mine)
		return 0;
	if (w->adopt_basis && w->lockstep) {
		e->decided->basis = w->adopt_basis;
		w->f.equal++;
		return whatif__fold(w, w->b, (*at)++, whatif__packed(w, e), &v, err);
	}
	if (w->lockstep &&
	    !whatif__same_decision(e, w->decided.len ? whatif__open(w->decided.data, w->decided.len, &w->event) : NULL, false))
		whatif__leave_lockstep(w);
	Mu__Event head = MU__EVENT__INIT;
	head.author = e->author;
	head.request = e->request;
	if (s->foreign && w->decided.len)
		adopt_planner(w, e->decided);
	mu_buf_reset(&w->buf);
	mu_pb_pack(&head.base, &w->buf);
	mu_buf_add(&w->buf, w->decided.data, w->decided.len);
	struct mu_view bytes = {w->buf.data, w->buf.len};
	if (w->lockstep ||
	    (w->decided.len && bytes.len == recorded.len && memcmp(bytes.data, recorded.data, bytes.len) == 0))
		w->f.equal++;
	else if (!w->f.different)
		w->f.different = pos;
	return w->decided.len ? whatif__fold(w, w->b, (*at)++, bytes, &v, err) : 0;
}

/* ---- entries ---- */

static int set_limits(struct sch_whatif *w, struct mu_err *err)
{
	w->limits_due = false;
	for (size_t i = 0; i < w->change->limit_count && sch_founded(w->b); i++) {
		struct sch_whatif_limit *limit = &w->change->limit[i];
		Mu__Event *e = sch_sim__event(&w->event, MU__EVENT__KIND_ACCOUNTS_CHANGED, MU_CREDENTIAL_SOCKET);
		struct sch_verdict v = {0};

		e->author->user = (char *)"root";
		e->accounts_changed = &limit->change;
		if (limit->is_quota) /* Old feature versions have no quotas, or other rules for them. */
			sch__raise_copy(w->b, &w->changes);
		int rc = whatif__fold(w, w->b, 0, whatif__packed(w, e), &v, err);

		if (rc)
			return rc;
		if (v.code)
			mu_fail(&limit->refusal, v.code, "%s", v.text);
		limit->applied = limit->applied || !v.code;
		limit->enforced = limit->enforced || w->b->accounts.policy.limits;
		whatif__close_entry(w, true);
	}
	return 0;
}

/* Of a heterogeneous job those of all COUNT components, which follow one another. */
static void know_ids(struct sch_whatif *w, uint32_t real, const struct sch_verdict *other, size_t count)
{
	uint32_t id = other->code ? 0 : other->job;
	uint64_t offset = sch__job(w->a, real) ? sch__job(w->a, real)->id_offset : 0;
	bool wrapped = w->a->cluster->id_cycle || w->b->cluster->id_cycle;
	for (size_t k = 0; k < count && (id != real || wrapped); k++) {
		mu_map_put_u64(&w->ids, real + k, (void *)((uintptr_t)(id ? id + k : 0) + 1));
		if (id)
			mu_map_put_u64(&w->backs, id + k, (void *)(uintptr_t)(offset << 32 | (real + k)));
	}
}

static int fold_other(struct sch_whatif *w, uint64_t pos, uint32_t n, struct mu_view bytes,
		      const struct sch_verdict *real, uint32_t *at, struct mu_err *err)
{
	bool changed = false;
	struct sch_verdict v = {0};
	struct mu_err why = {0};
	mu_arena_reset(&w->event);
	Mu__Event *e = whatif__open(bytes.data, bytes.len, &w->event);
	if (!e) /* It was void, and is. */
		return whatif__different(w) ? 0 : whatif__fold(w, w->b, (*at)++, bytes, &v, err);
	if (e->kind_case == MU__EVENT__KIND_DECIDED)
		return fold_decided(w, e, pos, n, at, bytes, err);
	w->limits_due = w->limits_due || e->kind_case == MU__EVENT__KIND_ACCOUNTS_CHANGED ||
			e->kind_case == MU__EVENT__KIND_FOUNDED || e->kind_case == MU__EVENT__KIND_CONFIG_SET;
	bool submission = e->kind_case == MU__EVENT__KIND_SUBMITTED && !real->code && !real->repeated;
	err->code = 0;
	bool there = whatif__translate(w, e, pos, n, real, &changed, err);
	if (err->code)
		return err->code;
	if (there && submission && w->altered)
		v.code = sch_admit(w->b, e, &why);
	int rc = 0;
	if (there && !v.code)
		rc = whatif__fold(w, w->b, (*at)++, changed ? whatif__packed(w, e) : bytes, &v, err);
	if (!rc && e->kind_case == MU__EVENT__KIND_CRON_TABLE_SET && !real->code && !real->repeated)
		know_ids(w, real->job, &v, e->cron_table_set->n_entry);
	if (rc || !submission)
		return rc;
	know_ids(w, real->job, &v, 1 + e->submitted->n_component);
	if (v.code) {
		const struct sch_job *j = sch__job(w->a, real->job);
		whatif__leave_lockstep(w);
		w->f.refused++;
		if (j && !j->tasks)
			whatif__tale(w, j, false)->job.refused = true;
	}
	return 0;
}

int sch_whatif_entry(struct sch_whatif *w, uint64_t pos, int64_t time_usec, const struct mu_view *event,
		     size_t count, struct mu_err *err)
{
	struct sch_verdict *real;
	uint32_t at = 0;
	whatif__hear(w, pos, time_usec);
	int rc = whatif__fire_until(w, time_usec, err);
	if (rc)
		return rc;
	w->now_usec = time_usec > w->now_usec ? time_usec : w->now_usec;
	mu_arena_reset(&w->entry);
	real = mu_arena_alloc(&w->entry, (count + 1) * sizeof(real[0]));
	for (size_t i = 0; i < count && !rc; i++)
		rc = whatif__fold(w, w->a, (uint32_t)i, event[i], &real[i], err);
	if (rc)
		return rc;
	whatif__close_entry(w, false);
	for (size_t i = 0; i < count && !rc; i++)
		rc = fold_other(w, pos, (uint32_t)i, event[i], &real[i], &at, err);
	if (rc)
		return rc;
	whatif__close_entry(w, true);
	whatif__note_position(w);
	whatif__after_pauses(w);
	if (w->now_usec > w->to_usec)
		whatif__count_up(w);
	if (w->config_new)
		rc = whatif__register(w, err);
	if (!rc && w->limits_due)
		rc = set_limits(w, err);
	if (!rc)
		rc = decide_at(w, pos);
	if (!rc)
		rc = whatif__own_passes(w, err);
	if (!rc && w->ahead_code) {
		*err = w->ahead_err;
		rc = w->ahead_code;
	}
	return rc;
}

/* ---- beginning and end ---- */

static int set_config(struct sch_whatif *w, struct mu_err *err)
{
	const struct sch_state *st = w->b;
	Mu__Config was = *sch__conf(st), *now = NULL;
	Mu__Event *e = sch_sim__event(&w->event, MU__EVENT__KIND_CONFIG_SET, MU_CREDENTIAL_SOCKET);
	was.n_partition = st->part_count;
	was.partition = mu_arena_alloc(&w->event, (st->part_count + 1) * sizeof(was.partition[0]));
	for (uint32_t i = 0; i < st->part_count; i++) /* What operators changed since it was read stays. */
		was.partition[i] = st->part[i]->row->conf;
	int rc = w->change->alter(w->change->arg, &was, &w->event, &now, err);
	if (rc || !now)
		return rc;
	e->config_set = mu_message_new(&mu__config_set__descriptor, &w->event);
	e->config_set->config = now;
	struct sch_verdict v = {0};
	rc = whatif__fold(w, w->b, 0, whatif__packed(w, e), &v, err);
	if (!rc && v.code)
		rc = mu_fail(err, v.code, "%s", v.text);
	whatif__close_entry(w, true);
	return rc ? rc : whatif__register(w, err);
}

static int drop_reservations(struct sch_whatif *w, struct mu_err *err)
{
	int rc = 0;
	for (size_t i = 0; i < w->change->drop_count && !rc; i++) {
		Mu__Event *e = sch_sim__event(&w->event, MU__EVENT__KIND_RESERVATION_CHANGED, MU_CREDENTIAL_SOCKET);
		if (!sch__resv(w->b, w->change->drop[i]))
			continue;
		w->f.dropped++;
		e->reservation_changed = mu_message_new(&mu__reservation_changed__descriptor, &w->event);
		e->reservation_changed->row = mu_message_new(&mu__reservation_row__descriptor, &w->event);
		e->reservation_changed->row->name = (char *)w->change->drop[i];
		SCH_SET(e->reservation_changed, remove, true);
		rc = whatif__own_entry(w, &e, 1, err);
	}
	return rc;
}

int sch_whatif_begin(struct sch_whatif *w, struct sch_state *real, struct sch_state *other, int64_t now_usec,
		     struct mu_err *err)
{
	int rc = 0;
	uint64_t id = 0;
	w->a = real;
	w->b = other;
	other->imagined = w->change->alive != NULL || w->change->seed != 0;
	w->lockstep = w->altered && !other->imagined;
	other->tries_policy = w->change->sets_policy;
	w->now_usec = w->cpus_from_usec = now_usec;
	whatif__hear(w, sch_pos(real), now_usec);
	w->budget = w->slice_count ? w->slices[0].budget : UINT32_MAX;
	/* What runs at the beginning runs in both. */
	for (const struct sch_job *j = sch__job_from(real, 0, &id); j;
	     j = sch__job_from(real, id + 1, &id))
		if (!mu_job_state_ended(j->state))
			whatif__first_sight(w, j);
	whatif__under_way(w);
	whatif__capacity(w);
	mu_arena_reset(&w->event);
	if (w->change->alter && sch_founded(other))
		rc = set_config(w, err);
	if (!rc)
		rc = drop_reservations(w, err);
	if (!rc)
		rc = set_limits(w, err);
	return rc ? rc : decide_at(w, sch_pos(real));
}

int sch_whatif_idle(struct sch_whatif *w, int64_t until_usec, struct mu_err *err)
{
	if (until_usec > w->last_usec)
		until_usec = w->last_usec;
	if (!w->waiting || until_usec <= w->now_usec)
		return 0;
	whatif__count_up(w);
	int rc = whatif__fire_until(w, until_usec, err);

	w->now_usec = until_usec;
	return rc;
}

int sch_whatif_finish(struct sch_whatif *w, struct mu_err *err)
{
	bool fired = true;
	uint32_t idle = 0;
	int rc = 0;
	w->slice_at = w->slice_count;
	w->decided_ready = false;
	whatif__count_up(w);
	if (!whatif__different(w))
		return 0;
	whatif__leave_lockstep(w);
	rc = whatif__own_passes(w, err);
	for (uint32_t i = 0; i < FINISH_MAX && fired && !rc && !sch_whatif_over(w) && idle < IDLE_TICKS;
	     i++) {
		idle = w->heap_count ? 0 : idle + 1;
		rc = whatif__fire_next(w, INT64_MAX, &fired, err);
	}
	return rc;
}
