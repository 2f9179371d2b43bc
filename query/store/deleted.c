/* query/store/deleted.c: see deleted.h. */
#include "query/store/deleted.h"

#include "proto/schema/level.h"
#include "query/store/batch.h"
#include "query/store/pick.h"

bool view__keeps_deleted(uint8_t kind)
{
	return kind == SCH_ROW_ACCOUNT || kind == SCH_ROW_USER || kind == SCH_ROW_ASSOC ||
	       kind == SCH_ROW_QOS;
}

static uint64_t level_after(const struct view_entry *entry)
{
	for (size_t i = entry->row_count; i-- > 0;)
		if (entry->rows[i].key.kind == SCH_ROW_CLUSTER)
			return pick_number(entry->rows[i].row, PB_ClusterRow_level);
	return 0;
}

static int keep_row(struct view_batch *b, const struct sch_key *row, uint64_t pos, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf hold = {0};
	uint8_t key[VIEW_DELETED_HEAD + SCH_KEY_MAX + VIEW_DELETED_TAIL] = {VIEW_DELETED_INDEX, row->kind};
	size_t len = VIEW_DELETED_HEAD + row->len + VIEW_DELETED_TAIL;
	struct mu_view before;
	int found = view__row(b, row->kind, row->bytes, row->len, &hold, &before, err);

	if (found <= 0)
		return found;
	memcpy(key + VIEW_DELETED_HEAD, row->bytes, row->len);
	mu_put_be64(key + len - 8, pos);
	view__batch_index(b, (struct mu_view){key, len}, &before);
	return 0;
}

int view__deleted(struct view_batch *b, const struct view_entry *entry, struct mu_err *err)
{
	int code = 0;

	/* A whole state has no header. What was deleted before it is stored when that history is filled in. */
	for (size_t i = 0; entry->header.data && i < entry->row_count && !code; i++) {
		const struct view_row *row = &entry->rows[i];

		if (row->gone && view__keeps_deleted(row->key.kind) &&
		    level_after(entry) >= SCH_LEVEL_ACCOUNTING)
			code = keep_row(b, &row->key, entry->pos, err);
	}
	return code;
}
