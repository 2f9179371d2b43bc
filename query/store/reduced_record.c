/* See reduced_record.h. */
#include "query/store/reduced_record.h"

#include "query/store/pick.h"

static bool is_job_detail(uint32_t field)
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

static bool is_step_detail(uint32_t field)
{
	return field == PB_StepRow_name || field == PB_StepRow_detail || field == PB_StepRow_submit_line ||
	       field == PB_StepRow_container || field == PB_StepRow_request;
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
		if (!is_job_detail(field.number))
			add_field(&field, out);
	pick_put_bytes(out, PB_JobRow_spec, (struct mu_view){spec.data, spec.len});
}

/* The time for which devices were unused follows from the steps. */
static void reduce_step(struct mu_view step, struct mu_buf *out)
{
	struct pick field;

	while (pick_next(&step, &field))
		if (!is_step_detail(field.number))
			add_field(&field, out);
}

void view__record_reduced(struct mu_view record, struct mu_buf *out)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf part = {0};
	struct mu_view rest = {record.data + VIEW_HIST_HEAD, record.len - VIEW_HIST_HEAD};
	struct pick field;

	mu_buf_add(out, record.data, VIEW_HIST_HEAD);
	out->data[out->len - 1] |= VIEW_HIST_REDUCED;
	while (pick_next(&rest, &field)) {
		mu_buf_reset(&part);
		if (field.number == PB_HistRow_job)
			reduce_job(field.bytes, &part);
		else
			reduce_step(field.bytes, &part);
		pick_put_bytes(out, field.number, (struct mu_view){part.data, part.len});
	}
}

int view__record_reduce(struct view *v, rocksdb_writebatch_t *wb, const uint8_t key[8], struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf old = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf reduced = {0};
	int code = view__get(v, NULL, VIEW_HIST, key, 8, &old, err);

	if (code || old.len <= VIEW_HIST_HEAD)
		return code == MU_ENOENT ? 0 : code;
	view__record_reduced((struct mu_view){old.data, old.len}, &reduced);
	view__put(v, wb, VIEW_HIST, key, 8, reduced.data, reduced.len);
	return 0;
}
