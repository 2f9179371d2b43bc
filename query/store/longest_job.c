/* query/store/longest_job.c: see longest_job.h. */
#include "query/store/longest_job.h"

#include "query/store/pick.h"

static const char value_key[] = "life", checked_key[] = "life_checked";

void view__longest_job_put(struct view *v, rocksdb_writebatch_t *wb, int64_t usec)
{
	uint8_t value[8];

	if (usec <= v->life_usec)
		return;
	mu_put_be64(value, (uint64_t)usec);
	view__put(v, wb, VIEW_META, value_key, sizeof value_key - 1, value, sizeof value);
}

static int check_records(struct view *v, struct mu_err *err)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	const struct mu_view none = {0};
	int64_t longest = v->life_usec;

	for (view__scan(v, NULL, VIEW_HIST, none, none, &scan); view__scan_valid(&scan);
	     view__scan_next(&scan)) {
		struct mu_view value = view__scan_value(&scan);
		struct pick_job job;

		if (view__scan_key(&scan).len != 8 || value.len <= VIEW_HIST_HEAD)
			continue;
		struct mu_view row = {value.data + VIEW_HIST_HEAD, value.len - VIEW_HIST_HEAD};
		pick_job(pick_bytes(row, PB_HistRow_job), &job);
		if (job.submit_usec && job.end_usec - job.submit_usec > longest)
			longest = job.end_usec - job.submit_usec;
	}
	int code = view__scan_end(&scan, "reading history", err);
	if (code)
		return code;
	rocksdb_writebatch_t *wb = rocksdb_writebatch_create();
	view__longest_job_put(v, wb, longest);
	view__put(v, wb, VIEW_META, checked_key, sizeof checked_key - 1, "", 0);
	code = view__write(v, wb, "storing the longest job duration", err);
	rocksdb_writebatch_destroy(wb);
	v->life_usec = longest;
	return code;
}

int view__longest_job_open(struct view *v, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf value = {0};
	int code = view__get(v, NULL, VIEW_META, value_key, sizeof value_key - 1, &value, err);

	if (code && code != MU_ENOENT)
		return code;
	if (value.len == 8)
		v->life_usec = (int64_t)mu_get_be64(value.data);
	if (v->read_only)
		return 0;
	code = view__get(v, NULL, VIEW_META, checked_key, sizeof checked_key - 1, &value, err);
	return code == MU_ENOENT ? check_records(v, err) : code;
}
