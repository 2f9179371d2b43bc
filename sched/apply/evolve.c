/* sched/apply/evolve.c: the fold's frame: decode, recognise, answer repeated requests, dispatch through events.def,
 * count what was void, keep the answer, flush the digest. What each event does is in evolve_cluster.c,
 * evolve_level.c, evolve_node.c, evolve_job.c, evolve_attempt.c and evolve_decided.c; each makes all its checks
 * before its first write. */

#include <assert.h>

#include "proto/schema/require_level.h"
#include "proto/schema/version.h"
#include "sched/apply/admit.h"
#include "sched/record/handlers.h"
#include "sched/node/outage.h"
#include "sched/policy/limit.h"
#include "sched/apply/answers.h"
#include "sched/apply/work_slices.h"
#include "sched/state/work.h"
#include "sched/recurring/trigger_watch.h"
#include "sched/state/digest.h"
#include "sched/record/merge.h"
#include "sched/state/plan.h"
#include "sched/state/precedence.h"

struct event_kind {
	uint32_t tag, level;
	int (*fold)(struct sch_ev *ev);
};

static const struct event_kind kinds[] = {
#define MU_EVENT(NAME, field, admit, visible, whatif, level, ...) {MU__EVENT__KIND_##NAME, level, sch__evolve_##field},
#include "proto/schema/events.def"
#undef MU_EVENT
};

static const struct event_kind *kind_of(uint32_t tag)
{
	for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++)
		if (kinds[i].tag == tag)
			return &kinds[i];
	return NULL;
}

static void verdict_text(struct sch_verdict *v, const char *text)
{
	size_t len = text ? strlen(text) : 0;
	if (len >= sizeof(v->text))
		len = sizeof(v->text) - 1;
	memcpy(v->text, text ? text : "", len);
	v->text[len] = 0;
}

/* The only result that stops a replica. It is decided before any handler runs, and from the event alone. */
static int check_version(const Mu__Event *event, const struct event_kind *kind, struct mu_err *err)
{
	if (!kind && event->kind_case != MU__EVENT__KIND__NOT_SET)
		return mu_fail(err, MU_EVERSION, "event type %u needs a newer version than %s",
			       event->kind_case, MU_VERSION);
	if (!kind && event->base.n_unknown_fields)
		return mu_fail(err, MU_EVERSION, "an event of a type that %s (level %u) does not know", MU_VERSION,
			       MU_LEVEL);
	if (event->kind_case == MU__EVENT__KIND_FOUNDED && event->founded->level > MU_LEVEL)
		return mu_fail(err, MU_EVERSION, "the cluster was created with feature version %u, but this program supports only %u",
			       event->founded->level, MU_LEVEL);
	if (event->kind_case == MU__EVENT__KIND_FOUNDED)
		return mu_refuse_unreleased_level(event->founded->level, err);
	if (event->kind_case == MU__EVENT__KIND_LEVEL_RAISED && event->level_raised->level > MU_LEVEL)
		return mu_fail(err, MU_EVERSION, "the feature version rises to %u, but this program supports only %u",
			       event->level_raised->level, MU_LEVEL);
	return 0;
}

/* A founding event has the fields of its own feature version. Releases up to 0.5.0 took none of theirs out of it. */
static void strip_event(const struct sch_state *st, Mu__Event *e, bool has_unknown_fields)
{
	uint32_t level = st->cluster->level;
	if (!level) {
		level = SCH_LEVEL_EXTRA_KEYS - 1;
		if (e->kind_case == MU__EVENT__KIND_FOUNDED && e->founded->level > level)
			level = e->founded->level;
	}
	uint32_t first_unknown = mu_first_unknown_field(level);
	if (has_unknown_fields || first_unknown != UINT32_MAX)
		sch__strip(st, first_unknown, &e->base);
}

static void answer_again(const struct sch_answer *a, struct sch_verdict *ret)
{
	ret->code = a->code;
	ret->job = a->job;
	ret->repeated = true;
	verdict_text(ret, sch__text(a->text));
}

bool sch_request_answer(const struct sch_state *st, const Mu__RequestId *id, struct sch_verdict *ret)
{
	const struct sch_answer *answer = sch__answer_find(st, id);
	if (!answer)
		return false;
	memset(ret, 0, sizeof(*ret));
	answer_again(answer, ret);
	return true;
}

/* Checks that hold for every event. */
static int frame_check(const struct sch_ev *ev, const struct event_kind *kind, struct mu_err *err)
{
	const Mu__RequestId *id = ev->event->request;
	if (kind->level > ev->st->cluster->level)
		return mu_fail(err, MU_EVOID, "event type %u is switched on at level %u; the State is at %u",
			       kind->tag, kind->level, ev->st->cluster->level);
	if (sch__answer_stale(ev->st, id))
		return sch__refuse(err, MU_ESTALE);
	if (id && id->birth_usec > ev->now + SCH_BIRTH_AHEAD_USEC)
		return mu_fail(err, MU_EINVAL,
			       "The asking machine's clock is more than an hour ahead of the cluster's");
	return 0;
}

/* The handler, and the slices of work that belong to its event. */
static int handle(struct sch_ev *ev, const struct event_kind *kind, struct sch_changes *changes)
{
	uint32_t id_cycle = ev->st->cluster->id_cycle, last_work_id = ev->st->cluster->last_work_id;
	sch__work_open_event(ev->st, ev->event);
	int code = kind->fold(ev);
	if (kind->tag == MU__EVENT__KIND_TICK)
		sch__work_continue(ev, changes);
	else if (!code)
		code = sch__work_begin(ev, last_work_id);
	if (ev->st->cluster->id_cycle != id_cycle) /* The request does not wait for this. */
		sch__queues_rebuild(ev->st);
	return code;
}

static void fold(struct sch_ev *ev, const struct event_kind *kind, struct sch_verdict *ret,
		 struct sch_changes *changes)
{
	ret->code = frame_check(ev, kind, &ev->err);
	const struct sch_answer *first = ret->code ? NULL : sch__token_find(ev->st, ev->event);
	if (first) {
		ev->job = first->job;
		ret->code = sch__token_match(first, ev->event, ev->arena, &ev->err);
		ret->repeated = !ret->code;
	} else if (!ret->code) {
		ret->code = handle(ev, kind, changes);
		ret->unfinished = !ret->code && sch__work_of_request(ev->st, ev->event->request);
	}
	sch__triggers_watch(ev, !ret->code);
	ret->job = ev->job;
	ret->cause = ev->err.cause;
	verdict_text(ret, ev->err.text);
}

int sch_evolve(struct sch_state *st, const struct sch_at *at, const uint8_t *event, size_t len,
	       struct sch_verdict *ret_verdict, struct sch_changes *changes, struct mu_err *err)
{
	static const Mu__Author nobody = MU__AUTHOR__INIT;
	assert(at->pos == st->cluster->entries + 1);
	memset(ret_verdict, 0, sizeof(*ret_verdict));
	mu_arena_reset(&st->scratch->event);
	bool unknown = false;
	Mu__Event *e = (Mu__Event *)mu_pb_unpack_known(&mu__event__descriptor, event, len,
						       &st->scratch->event, &unknown);
	const struct event_kind *kind = e ? kind_of(e->kind_case) : NULL;
	if (e && check_version(e, kind, err))
		return MU_EVERSION;
	if (e)
		strip_event(st, e, unknown);
	int64_t before = st->cluster->now_usec;
	mu_arena_reset(&st->scratch->read);
	if (at->time_usec > before)
		st->cluster->now_usec = at->time_usec;
	sch__limits_time(st, before);
	sch__plans_time(st, before);
	sch__outage_note_gap(st, before);
	struct sch_ev ev = {
	    .st = st, .at = at, .now = st->cluster->now_usec, .event = e, .arena = &st->scratch->event};
	ev.changes = changes;
	ev.author = e && e->author ? e->author : &nobody;
	if (e && e->author)
		e->author->operator_ = sch__operates(st, e); /* Operators are rows, too. */
	const struct sch_answer *known = e ? sch__answer_find(st, e->request) : NULL;
	if (known) {
		answer_again(known, ret_verdict);
		return 0;
	}
	const Mu__WorkRow *unfinished = e ? sch__work_of_request(st, e->request) : NULL;
	if (unfinished) {
		*ret_verdict = (struct sch_verdict){.job = unfinished->job, .repeated = true, .unfinished = true};
		return 0;
	}
	if (!kind) {
		ret_verdict->code = MU_EPROTO;
		verdict_text(ret_verdict, mu_strerror(MU_EPROTO));
	} else {
		fold(&ev, kind, ret_verdict, changes);
	}
	if (ret_verdict->code)
		st->cluster->voided++;
	if (e && !ret_verdict->unfinished)
		sch__answer_keep(st, e->request, ret_verdict, at->pos, changes);
	if (e && !ret_verdict->code && !ret_verdict->repeated)
		sch__token_keep(st, e, ret_verdict->job, at->pos, changes);
	sch__flush(st, false, changes);
	return 0;
}

void sch_entry_done(struct sch_state *st, uint64_t pos, int64_t time_usec, struct sch_changes *changes)
{
	struct sch_key key = {.kind = SCH_ROW_CLUSTER};
	assert(pos == st->cluster->entries + 1);
	int64_t before = st->cluster->now_usec;
	if (time_usec > before)
		st->cluster->now_usec = time_usec;
	sch__limits_time(st, before);
	sch__plans_time(st, before);
	sch__outage_note_gap(st, before);
	st->cluster->entries = pos;
	st->work_spent = 0;
	sch__flush(st, true, changes);
	mu_arena_reset(&st->scratch->read);
	sch__note(changes, &st->cluster_change, &key, false, NULL);
}
