/* sched/record/merge.c: updates say only what changes. Works on any message of the vocabulary, by its descriptor, so
 * that a new field needs no line here. */
#include "sched/record/merge.h"
#include "proto/schema/fields.h"
#include "sched/record/state.h"

#include <assert.h>

/* Fields present in FROM replace those of INTO (shallow: INTO then borrows from FROM). */
void sch__merge(ProtobufCMessage *into, const ProtobufCMessage *from)
{
	assert(into->descriptor == from->descriptor);
	MU_FIELD_EACH(f, from)
		if (mu_field_count(from, f))
			mu_field_copy(into, from, f);
}

/* Leaves out fields that this program does not know: every replica must make the same bytes, whatever its
 * version. A new field of a spec is therefore switched on by the level. */
void sch__strip(const struct sch_state *st, uint32_t first_unknown, ProtobufCMessage *m)
{
	bool old_spec = m->descriptor == &mu__job_spec__descriptor && !sch__since(st, SCH_LEVEL_REQUESTS);
	m->n_unknown_fields = 0;
	m->unknown_fields = NULL;
	MU_FIELD_EACH(f, m) {
		bool is_later = (old_spec && f->id >= SCH_SPEC_LEVEL_4_FIELD) || f->id >= first_unknown;
		/* The members of a oneof share their place, so clearing an absent one would clear another. */
		if (is_later && mu_field_count(m, f))
			mu_field_clear(m, f);
		for (size_t i = 0; f->type == PROTOBUF_C_TYPE_MESSAGE && i < mu_field_count(m, f); i++)
			sch__strip(st, first_unknown, mu_field_pointer(m, f, i));
	}
}
