/* See reduced_record.h. */
#include "query/store/reduced_record.h"

#include "query/store/hist.h"
#include "query/store/pick.h"
#include "query/store/rollup.h"

static bool is_detail(uint32_t field)
{
	switch (field) {
	case PB_JobRow_spec:
	case PB_JobRow_name_at_start:
	case PB_JobRow_next_run:
	case PB_JobRow_reason_detail:
	case PB_JobRow_end_detail:
	case PB_JobRow_restart_cause:
	case PB_JobRow_system_comment:
	case PB_JobRow_service:
	case PB_JobRow_replica:
		return true;
	default:
		return false;
	}
}

static void add_field(const struct pick *field, struct mu_buf *out)
{
	mu_buf_add(out, field->begin, (size_t)(field->end - field->begin));
}

static void reduce_job(struct mu_view job, struct mu_buf *out)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf spec = {0};
	struct pick field;

	for (struct mu_view rest = pick_bytes(job, PB_JobRow_spec); pick_next(&rest, &field);)
		if (field.number == PB_JobSpec_wckey || field.number == PB_JobSpec_batch)
			add_field(&field, &spec);
	while (pick_next(&job, &field))
		if (!is_detail(field.number))
			add_field(&field, out);
	pick_put_bytes(out, PB_JobRow_spec, (struct mu_view){spec.data, spec.len});
}

int view__record_reduce(struct view *v, rocksdb_writebatch_t *wb, const uint8_t key[8], struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf old = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf job = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf reduced = {0};
	int code = view__get(v, NULL, VIEW_HIST, key, 8, &old, err);

	if (code)
		return code == MU_ENOENT ? 0 : code;
	struct mu_view row = view__record_job((struct mu_view){old.data, old.len});

	if (!row.len)
		return 0;
	reduce_job(row, &job);
	mu_buf_add(&reduced, old.data, VIEW_HIST_HEAD);
	reduced.data[VIEW_HIST_HEAD - 1] |= VIEW_HIST_REDUCED;
	pick_put_bytes(&reduced, PB_HistRow_job, (struct mu_view){job.data, job.len});
	view__put(v, wb, VIEW_HIST, key, 8, reduced.data, reduced.len);
	view__rollup_invalidate(v, wb, (int64_t)pick_number(row, PB_JobRow_end_usec));
	return 0;
}
