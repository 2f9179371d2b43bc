/* sched/sim/whatif_common.c: job records and event helpers of a what-if run. */
#include "proto/base/credential.h"
#include "proto/base/map_walk.h"
#include "sched/apply/raise_copy.h"
#include "sched/sim/whatif_int.h"
#include "sched/sim/whatif_lockstep.h"
#include "sched/state/array.h"
#include "sched/state/checkpoint.h"
#include "sched/outcome.h"

/* Slices at one moment of the other history's own; a pass over all that wait ends long before. */
enum { OWN_SLICES_MAX = 4096, EVENTS_MAX = 4096 };

static const char *name_of(struct sch_whatif *w, const char *text)
{
	char *own = mu_map_get_str(&w->names, text ? text : "");
	if (!own) {
		own = mu_arena_strdup(&w->keep, text ? text : "");
		mu_map_put_str(&w->names, own, own);
	}
	return own;
}

static struct whatif_tale *tale(struct sch_whatif *w, const struct sch_job *j, bool other, uint32_t place)
{
	uint8_t key[8];
	uint32_t family = sch__job_family(j);
	const void *back = other ? mu_map_get_u64(&w->backs, family) : NULL;
	family = back ? (uint32_t)(uintptr_t)back : family;
	mu_put_be32(key, family + (back ? (uint32_t)((uintptr_t)back >> 32) : j->id_offset));
	mu_put_be32(key + 4, place);
	struct whatif_tale *t = mu_map_get(&w->tales, key, sizeof(key));
	if (t)
		return t;
	t = mu_arena_alloc(&w->keep, sizeof(*t));
	t->job = (struct sch_whatif_job){.id = j->array ? j->id : family,
					 .array = j->array ? family : 0,
					 .task = j->task,
					 .user = name_of(w, sch__text(j->who->user)),
					 .account = name_of(w, sch__text(j->account)),
					 .submit_usec = j->submit_usec};
	t->in_period = j->submit_usec >= w->from_usec && j->submit_usec <= w->to_usec;
	t->whole = place == UINT32_MAX;
	mu_map_put(&w->tales, key, sizeof(key), t);
	return t;
}

struct whatif_tale *whatif__tale(struct sch_whatif *w, const struct sch_job *j, bool other)
{
	if (sch__rare(j)->replica) /* Its ID may be that of a submitted job in the other history. */
		return tale(w, j, other, UINT32_MAX - 1);
	return tale(w, j, other, j->array ? j->task + 1 : 0);
}

uint32_t whatif__family_of(const struct sch_whatif *w, uint32_t real)
{
	const void *v = mu_map_get_u64(&w->ids, real);
	if (v)
		return (uint32_t)((uintptr_t)v - 1);
	/* Each history gives its replicas IDs of its own. */
	return mu_map_get_u64(&w->backs, real) ? 0 : real;
}

struct whatif_tale *whatif__whole(struct sch_whatif *w, const struct sch_job *j, bool other)
{
	return tale(w, j, other, UINT32_MAX);
}

struct whatif_attempt *whatif__attempt(struct whatif_tale *t, uint32_t number)
{
	struct whatif_attempt *a = t->attempt;
	while (a && a->number != number)
		a = a->next;
	return a;
}

Mu__Event *whatif__open(const void *bytes, size_t len, struct mu_arena *arena)
{
	return (Mu__Event *)mu_pb_unpack(&mu__event__descriptor, bytes, len, arena);
}

int whatif__fold(struct sch_whatif *w, struct sch_state *st, uint32_t n, struct mu_view bytes,
		 struct sch_verdict *ret, struct mu_err *err)
{
	struct sch_at at = {.pos = sch_pos(st) + 1, .n = n, .time_usec = w->now_usec};
	return sch_evolve(st, &at, bytes.data, bytes.len, ret, &w->changes, err);
}

void whatif__close_entry(struct sch_whatif *w, bool other)
{
	struct sch_state *st = other ? w->b : w->a;
	sch_entry_done(st, sch_pos(st) + 1, w->now_usec, &w->changes);
	if (other)
		w->f.other.entries++;
	else
		w->f.real.entries++;
	whatif__observe(w, other);
	sch_changes_reset(&w->changes);
}

struct mu_view whatif__packed(struct sch_whatif *w, const Mu__Event *e)
{
	mu_buf_reset(&w->buf);
	mu_pb_pack(&e->base, &w->buf);
	return (struct mu_view){w->buf.data, w->buf.len};
}

uint32_t whatif__checkpoint_sec(const struct sch_whatif *w, const struct sch_job *j, int64_t until_usec)
{
	int64_t ran_sec = (until_usec - sch__run_since(j)) / SCH_USEC;
	uint32_t interval_sec = w->change->checkpoint_sec;

	return interval_sec && ran_sec > 0 ? (uint32_t)(ran_sec - ran_sec % interval_sec) : 0;
}

/* The checkpoints are no events, because a history may be from a feature version that cannot record them. */
int whatif__decide(struct sch_whatif *w, uint32_t budget, Mu__Event **ret)
{
	struct mu_map_walk walk;
	uint64_t id = 0;

	/* While the history follows the record, it needs the recorded feature version for the recorded events. */
	if (whatif__different(w) && !w->lockstep)
		sch__raise_copy(w->b, &w->changes);
	mu_map_walk_from_u64(&walk, &w->b->living, 0);
	for (const struct sch_job *j; w->change->checkpoint_sec && (j = mu_map_walk_next_u64(&walk, &id));)
		if (j->state == JOB_RUNNING)
			sch__checkpoint_record(w->b, j, whatif__checkpoint_sec(w, j, w->now_usec),
					       w->now_usec);
	return sch_decide(w->b, budget, &w->slice, ret);
}

int whatif__own_passes(struct sch_whatif *w, struct mu_err *err)
{
	for (uint32_t i = 0; i < OWN_SLICES_MAX && whatif__different(w) && !w->decided_ready &&
			     sch_founded(w->b) && sch_wants_decide(w->b);
	     i++) {
		const struct whatif_slice *next =
		    w->slice_at < w->slice_count ? &w->slices[w->slice_at] : NULL;
		struct sch_verdict v = {0};
		Mu__Event *e = NULL;
		Mu__Author leader = MU__AUTHOR__INIT;
		if (next && next->basis_usec <= w->now_usec + WHATIF_NEAR_USEC)
			return 0;
		mu_arena_reset(&w->slice);
		int rc = whatif__decide(w, w->budget, &e);
		if (rc || !e)
			return rc;
		if (w->lockstep) {
			Mu__Event *unchanged = NULL;
			rc = sch_decide(w->a, w->budget, &w->slice, &unchanged);
			if (rc || (unchanged && whatif__same_decision(e, unchanged, false)))
				return rc; /* The real controller was late with it. */
			if (!whatif__same_decision(e, NULL, false))
				whatif__leave_lockstep(w);
		}
		leader.verifier = mu_credential_name(MU_CREDENTIAL_CONTROLLER);
		SCH_SET(&leader, operator_, true);
		e->author = &leader;
		rc = whatif__fold(w, w->b, 0, whatif__packed(w, e), &v, err);
		if (rc)
			return rc;
		w->f.own++;
		whatif__close_entry(w, true);
		whatif__after_pauses(w);
	}
	return 0;
}

int whatif__own_entry(struct sch_whatif *w, Mu__Event *const *e, size_t count, struct mu_err *err)
{
	int rc = 0;
	for (size_t i = 0; i < count && !rc; i++) {
		struct sch_verdict v = {0};
		sch_add_outcome(w->b, e[i], &w->event);
		rc = whatif__fold(w, w->b, (uint32_t)i, whatif__packed(w, e[i]), &v, err);
	}
	if (rc)
		return rc;
	whatif__close_entry(w, true);
	w->firing = NULL;
	whatif__after_pauses(w);
	return whatif__own_passes(w, err);
}
