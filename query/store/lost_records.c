/* query/store/lost_records.c: see lost_records.h. */
#include "query/store/lost_records.h"

#include "query/store/batch.h"
#include "query/store/blob.h"
#include "query/store/hist.h"
#include "query/store/moment_index.h"

static const char POSITION_KEY[] = "records_pos";

static int check_locked(struct view *v, const struct view_entry *entry, bool restore,
			struct view_record_count *count, struct mu_err *err)
{
	MU_CLEANUP(view__batch_done) struct view_batch b = {0};
	struct view_tip tip = v->now.tip;
	uint64_t lost_before = count->missing + count->late_steps;

	view__batch_begin(&b, v, &v->now);
	b.replay = count;
	view__moments_of_purged(&b, entry);
	int code = view__hist(&b, entry, UINT32_MAX, err);

	if (code || !restore || count->missing + count->late_steps == lost_before)
		return code;
	view__blob_write_stamps(&b);
	return view__batch_write(&b, &tip, err);
}

int view_records_check(struct view *v, const struct view_entry *entry, bool restore,
		       struct view_record_count *count, struct mu_err *err)
{
	pthread_mutex_lock(&v->writer);
	int code = check_locked(v, entry, restore, count, err);

	pthread_mutex_unlock(&v->writer);
	return code;
}

bool view_records_unchecked(struct view *v, uint64_t *ret_from, uint64_t *ret_to)
{
	pthread_mutex_lock(&v->writer);
	*ret_from = v->records_pos + 1;
	*ret_to = v->records_unchecked_pos;
	pthread_mutex_unlock(&v->writer);
	return *ret_from <= *ret_to;
}

static void put_position(struct view *v, rocksdb_writebatch_t *wb, uint64_t pos)
{
	uint8_t value[8];

	mu_put_be64(value, pos);
	view__put(v, wb, VIEW_META, POSITION_KEY, sizeof POSITION_KEY - 1, value, sizeof value);
}

int view_records_checked(struct view *v, rocksdb_writebatch_t *wb, uint64_t pos, struct mu_err *err)
{
	pthread_mutex_lock(&v->writer);
	if (pos) {
		v->records_pos = pos;
		put_position(v, wb, pos);
		view__records_applied(v, wb, v->now.tip.pos);
	}
	int code = view__write(v, wb, "restoring job records", err);

	pthread_mutex_unlock(&v->writer);
	rocksdb_writebatch_clear(wb);
	return code;
}

int view__records_open(struct view *v, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf value = {0};
	int code = view__get(v, NULL, VIEW_META, POSITION_KEY, sizeof POSITION_KEY - 1, &value, err);

	v->records_pos = value.len == 8 ? mu_get_be64(value.data) : 0;
	v->records_unchecked_pos = v->now.tip.pos;
	return code == MU_ENOENT ? 0 : code;
}

void view__records_applied(struct view *v, rocksdb_writebatch_t *wb, uint64_t pos)
{
	/* An earlier release could yet fetch the history that is missing. */
	if (v->records_pos >= v->records_unchecked_pos && !v->fill_to.pos)
		put_position(v, wb, pos);
}
