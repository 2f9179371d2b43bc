/* query/read/dependency.c: see dependency.h. */
#include "query/read/dependency.h"

#include "query/store/pick.h"

static int stop(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	return 1;
}

bool dependency_rows_exist(struct source *s)
{
	return source_each(s, SCH_ROW_DEPENDENCY, (struct mu_view){0}, (struct mu_view){0}, stop, NULL,
			   NULL) != 0;
}

int dependency_complete(struct source *s, struct mu_view key, struct mu_view *row, struct mu_buf *copy,
			struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	struct mu_view stored = pick_bytes(*row, PB_JobRow_depend_state);

	if (!stored.len)
		return 0;
	int code = source_get(s, SCH_ROW_DEPENDENCY, key, &bytes, err);

	if (code)
		return code == MU_ENOENT ? 0 : code;
	struct mu_view progress = {bytes.data, bytes.len};
	struct mu_view answered = pick_bytes(progress, PB_DependencyRow_answered);
	uint8_t letter = pick_number(progress, PB_DependencyRow_failed) ? 'x' : 'f';

	mu_buf_reset(copy);
	mu_buf_add(copy, row->data, row->len);
	uint8_t *letters = copy->data + (stored.data - row->data);

	for (size_t i = 0; i < stored.len && i / 8 < answered.len; i++)
		if (answered.data[i / 8] >> i % 8 & 1)
			letters[i] = letter;
	*row = (struct mu_view){copy->data, copy->len};
	return 0;
}
