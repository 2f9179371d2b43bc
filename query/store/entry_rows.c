/* query/store/entry_rows.c: see entry_rows.h. */
#include "query/store/entry_rows.h"

#include <assert.h>

static struct mu_view copy_of(const struct mu_buf *bytes, struct mu_arena *arena)
{
	if (!bytes->len)
		return (struct mu_view){0};
	return (struct mu_view){mu_arena_dup(arena, bytes->data, bytes->len), bytes->len};
}

int view_entry_set_rows(struct view_entry *entry, const struct sch_state *st,
			const struct sch_changes *changes, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf row = {0};
	struct view_row *rows = mu_arena_reserve(arena, (changes->count + 1) * sizeof *rows);

	assert(changes->keep_rows);
	for (size_t i = 0; i < changes->count; i++) {
		const struct sch_change *change = &changes->v[i];

		mu_buf_reset(&row);
		if (!change->gone && sch_changes_row(st, changes, i, &row))
			return MU_ENOENT;
		rows[i] = (struct view_row){change->key, change->gone, copy_of(&row, arena)};
	}
	entry->rows = rows;
	entry->row_count = changes->count;
	entry->interim = copy_of(&changes->interim, arena);
	entry->job_states = copy_of(&changes->job_states, arena);
	return 0;
}
