/* sched/node/reason.c: see reason.h. */
#include "sched/node/reason.h"

#include <assert.h>

#include "proto/schema/released_text.h"

static bool has_kind(const Mu__NodeRow *row, Mu__ReasonKind kind)
{
	return row->has_reason_kind ? row->reason_kind == kind : mu_released_reason_is(row, kind);
}

static Mu__ReasonKind kind_of(const Mu__NodeRow *row)
{
	if (has_kind(row, MU__REASON_KIND__NOT_RESPONDING))
		return MU__REASON_KIND__NOT_RESPONDING;
	return has_kind(row, MU__REASON_KIND__INVALID) ? MU__REASON_KIND__INVALID : MU__REASON_KIND__OTHER;
}

static uint32_t own_bytes_of(const Mu__NodeRow *row)
{
	return row->has_reason_kind ? row->reason_own_bytes : mu_released_reason_own_bytes(row);
}

/* Call this after every change of the text or its author. */
static void store(const struct sch_state *st, Mu__NodeRow *row, Mu__ReasonKind kind, uint32_t own_bytes)
{
	SCH_SET(row, reason_kind, 0);
	SCH_SET(row, reason_own_bytes, 0);
	if (!sch__since(st, SCH_LEVEL_REASON_KINDS) ||
	    (kind_of(row) == kind && own_bytes_of(row) == own_bytes))
		return;
	row->has_reason_kind = true;
	row->reason_kind = kind;
	SCH_SET(row, reason_own_bytes, own_bytes);
}

void sch__reason_set(const struct sch_state *st, Mu__NodeRow *row, Mu__ReasonKind kind, const char *text,
		     const char *user)
{
	assert(text || kind == MU__REASON_KIND__OTHER);
	sch__replace(&row->reason, text);
	sch__replace(&row->reason_user, text ? user : NULL);
	SCH_SET(row, reason_usec, text ? st->cluster->now_usec : 0);
	store(st, row, kind, 0);
}

void sch__reason_set_author(const struct sch_state *st, Mu__NodeRow *row, const char *user, bool takes_over)
{
	Mu__ReasonKind kind = kind_of(row);

	sch__replace(&row->reason_user, user);
	store(st, row, takes_over && kind == MU__REASON_KIND__INVALID ? MU__REASON_KIND__OTHER : kind,
	      own_bytes_of(row));
}

bool sch__reason_is_silence(const Mu__NodeRow *row)
{
	return has_kind(row, MU__REASON_KIND__NOT_RESPONDING) && !own_bytes_of(row);
}

bool sch__reason_is_invalid(const Mu__NodeRow *row)
{
	return has_kind(row, MU__REASON_KIND__INVALID);
}

void sch__reason_add_note(struct sch_ev *ev, Mu__NodeRow *row, const char *note, bool temporary)
{
	Mu__ReasonKind kind = kind_of(row);
	uint32_t own_bytes = own_bytes_of(row);

	assert(row->reason);
	if (temporary && !own_bytes)
		own_bytes = (uint32_t)strlen(row->reason);
	else if (sch__reason_is_silence(row)) /* It is now down for what the note says. */
		kind = MU__REASON_KIND__OTHER;
	sch__replace(&row->reason, mu_arena_printf(ev->arena, "%s : %s", row->reason, note));
	store(ev->st, row, kind, own_bytes);
}

void sch__reason_drop_notes(const struct sch_state *st, Mu__NodeRow *row)
{
	Mu__ReasonKind kind = kind_of(row);
	uint32_t len = own_bytes_of(row);

	if (len && row->reason && len < strlen(row->reason))
		row->reason[len] = 0;
	store(st, row, kind, 0);
}
