/* query/store/completions.c: see completions.h. */
#include "query/store/completions.h"

#include "proto/schema/pb.h"
#include "query/store/pick.h"
#include "query/store/store.h"

/* MU_ENOENT if retention has just removed the record. */
static int read_job(struct view *v, const uint8_t key[8], struct mu_arena *arena, const Mu__JobRow **ret_job,
		    struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf value = {0};
	struct mu_view job = {0};
	int rc = view__get(v, NULL, VIEW_HIST, key, 8, &value, err);

	if (rc)
		return rc;
	if (value.len > VIEW_HIST_HEAD)
		job = pick_bytes((struct mu_view){value.data + VIEW_HIST_HEAD, value.len - VIEW_HIST_HEAD},
				 PB_HistRow_job);
	if (job.len)
		job.data = mu_arena_dup(arena, job.data, job.len);
	*ret_job =
	    job.len ? (Mu__JobRow *)mu_pb_unpack(&mu__job_row__descriptor, job.data, job.len, arena) : NULL;
	return *ret_job ? 0 : mu_fail(err, MU_ECORRUPT, "the record of job %u is damaged", mu_get_be32(key));
}

int view_completions(struct view *v, struct view_cursor from, size_t max, struct mu_arena *arena,
		     struct view_completion *ret, size_t *ret_count, struct mu_err *err)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	uint8_t first[VIEW_COMPLETION_KEY_BYTES] = {VIEW_COMPLETION_INDEX}, end = VIEW_COMPLETION_INDEX + 1;
	size_t count = 0;

	mu_put_be64(first + 1, from.pos);
	mu_put_be64(first + 9, from.key);
	view__scan(v, NULL, VIEW_INDEX, (struct mu_view){first, sizeof first}, (struct mu_view){&end, 1},
		   &scan);
	for (; count < max && view__scan_valid(&scan); view__scan_next(&scan)) {
		struct mu_view key = view__scan_key(&scan);
		int rc = key.len == sizeof first ? read_job(v, key.data + 9, arena, &ret[count].job, err)
						 : MU_ENOENT;

		if (rc && rc != MU_ENOENT)
			return rc;
		if (!rc)
			ret[count++].at =
			    (struct view_cursor){mu_get_be64(key.data + 1), mu_get_be64(key.data + 9)};
	}
	*ret_count = count;
	return view__scan_end(&scan, "reading job records", err);
}
