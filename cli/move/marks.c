/* See marks.h. */
#include "cli/move/marks.h"

#include <string.h>

#include "cli/client/account_request.h"
#include "cli/client/query.h"

int marks_load(struct marks *marks, struct mu_err *err)
{
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_CATALOG);
	void **rows;
	size_t count;

	query.has_sync_marks = query.sync_marks = true;
	if (cli_query_all(marks->cli, &query, &mu__catalog_row__descriptor, &rows, &count, err))
		return err->code;
	for (size_t i = 0; i < count; i++) {
		Mu__SyncMark *mark = ((Mu__CatalogRow *)rows[i])->sync_mark;

		if (mark)
			mu_map_put_str(&marks->stored, mark->name, mark);
	}
	return 0;
}

const Mu__SyncMark *marks_get(const struct marks *marks, const char *name)
{
	return mu_map_get_str(&marks->stored, name);
}

const Mu__SyncMark *marks_next(const struct marks *marks, const Mu__SyncMark *mark)
{
	if (!mark)
		return mu_map_seek(&marks->stored, NULL, 0, false, NULL, NULL);
	return mu_map_seek(&marks->stored, mark->name, strlen(mark->name), true, NULL, NULL);
}

static Mu__SyncMark *add_change(struct marks *marks, const char *name)
{
	struct mu_arena *arena = &marks->cli->arena;
	Mu__AccountsChange *change = mu_arena_alloc(arena, sizeof *change);
	Mu__SyncMark *mark = mu_arena_alloc(arena, sizeof *mark);

	mu__accounts_change__init(change);
	mu__sync_mark__init(mark);
	mark->name = (char *)name;
	change->kind_case = MU__ACCOUNTS_CHANGE__KIND_SYNC_MARK;
	change->sync_mark = mark;
	mu_buf_add(&marks->changes, (const void *)&change, sizeof(void *));
	mu_map_put_str(&marks->stored, name, mark);
	return mark;
}

void marks_put(struct marks *marks, const char *name, char **settings, size_t count)
{
	const Mu__SyncMark *old = marks_get(marks, name);
	bool is_same = old && !old->is_pending && old->n_setting == count;

	for (size_t i = 0; is_same && i < count; i++)
		is_same = strcmp(old->setting[i], settings[i]) == 0;
	if (is_same)
		return;
	Mu__SyncMark *mark = add_change(marks, name);

	mark->setting = settings;
	mark->n_setting = count;
}

void marks_put_pending(struct marks *marks, const char *name)
{
	if (marks_get(marks, name))
		return;
	Mu__SyncMark *mark = add_change(marks, name);

	mark->has_is_pending = mark->is_pending = true;
}

void marks_remove(struct marks *marks, const char *name)
{
	if (!marks_get(marks, name))
		return;
	Mu__SyncMark *mark = add_change(marks, name);

	mark->has_remove = mark->remove = true;
	mu_map_del_str(&marks->stored, name);
}

int marks_save(struct marks *marks, struct mu_err *err)
{
	Mu__AccountsChange **next = (Mu__AccountsChange **)marks->changes.data;

	for (size_t left = marks->changes.len / sizeof(void *); left;) {
		Mu__AccountsChanged request = MU__ACCOUNTS_CHANGED__INIT;
		size_t bytes = 0;

		request.line = (char *)MARKS_LINE;
		request.change = next;
		while (request.n_change < left && request.n_change < MGR_CHANGES_PER_REQUEST) {
			bytes += mu__accounts_change__get_packed_size(next[request.n_change]);
			if (request.n_change && bytes > MGR_REQUEST_BYTES_MAX)
				break;
			request.n_change++;
		}
		if (account_request_send(marks->cli, &request, err)) {
			if (err->cause == MU_CAUSE_UNKNOWN_CHANGE)
				return mu_wrap(err, "finish the upgrade of Muster's controllers first");
			return mu_wrap(err, "cannot store which records are shared with Slurm");
		}
		next += request.n_change;
		left -= request.n_change;
	}
	mu_buf_reset(&marks->changes);
	return 0;
}

void marks_done(struct marks *marks)
{
	mu_map_clear(&marks->stored);
	mu_buf_free(&marks->changes);
}
