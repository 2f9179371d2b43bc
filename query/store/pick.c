/* query/store/pick.c: a walk over protobuf's encoding. */
#include "query/store/pick.h"

#include <assert.h>
#include <string.h>

#include "proto/schema/rows.pb-c.h"
#include "proto/value/states.h"
#include "proto/base/varint.h"

/* Inlined into the walks that every listed job takes. */
static inline __attribute__((always_inline)) bool next_field(struct mu_view *rest, struct pick *ret)
{
	const uint8_t *p = rest->data, *end = p + rest->len;
	uint64_t tag, n = 0;

	if (rest->len == 0 || !(p = mu_varint_read(p, end, &tag)))
		return false;
	ret->number = (uint32_t)(tag >> 3);
	ret->type = tag & 7;
	ret->bytes = (struct mu_view){0};
	ret->value = 0;
	switch (ret->type) {
	case 0:
		if (!(p = mu_varint_read(p, end, &ret->value)))
			return false;
		break;
	case 2:
		if (!(p = mu_varint_read(p, end, &n)) || n > (size_t)(end - p))
			return false;
		ret->bytes = (struct mu_view){p, n};
		p += n;
		break;
	case 1:
	case 5:
		n = ret->type == 1 ? 8 : 4;
		if ((size_t)(end - p) < n)
			return false;
		for (size_t i = n; i-- > 0;)
			ret->value = ret->value << 8 | p[i];
		p += n;
		break;
	default:
		return false;
	}
	ret->begin = rest->data;
	ret->end = p;
	rest->len = (size_t)(end - p);
	rest->data = p;
	return true;
}

bool pick_next(struct mu_view *rest, struct pick *ret)
{
	return next_field(rest, ret);
}

void pick_job(struct mu_view row, struct pick_job *ret)
{
	pick_job_head(row, PICK_JOB_ALL, ret);
}

void pick_job_head(struct mu_view row, uint32_t last, struct pick_job *ret)
{
	struct pick f;

	memset(ret, 0, sizeof *ret);
	while (next_field(&row, &f) && f.number <= last) {
		switch (f.number) {
		case PB_JobRow_id:
			ret->id = (uint32_t)f.value;
			break;
		case PB_JobRow_spec:
			ret->spec = f.bytes;
			break;
		case PB_JobRow_uid:
			ret->uid = (uint32_t)f.value;
			break;
		case PB_JobRow_user:
			ret->user = f.bytes;
			break;
		case PB_JobRow_state:
			ret->state = (uint32_t)f.value;
			break;
		case PB_JobRow_reason:
			ret->reason = (uint32_t)f.value;
			break;
		case PB_JobRow_priority:
			ret->priority = (uint32_t)f.value;
			break;
		case PB_JobRow_plan_start_usec:
			ret->is_planned = f.value != 0;
			break;
		case PB_JobRow_attempt:
			ret->attempt = (uint32_t)f.value;
			break;
		case PB_JobRow_restarts:
			ret->restarts = (uint32_t)f.value;
			break;
		case PB_JobRow_partition:
			ret->partition = f.bytes;
			break;
		case PB_JobRow_account:
			ret->account = f.bytes;
			break;
		case PB_JobRow_qos:
			ret->qos = f.bytes;
			break;
		case PB_JobRow_submit_usec:
			ret->submit_usec = (int64_t)f.value;
			break;
		case PB_JobRow_eligible_usec:
			ret->eligible_usec = (int64_t)f.value;
			break;
		case PB_JobRow_start_usec:
			ret->start_usec = (int64_t)f.value;
			break;
		case PB_JobRow_end_usec:
			ret->end_usec = (int64_t)f.value;
			break;
		case PB_JobRow_node_list:
			ret->node_list = f.bytes;
			break;
		case PB_JobRow_end_state:
			ret->end_state = (uint32_t)f.value;
			break;
		case PB_JobRow_run_base:
			ret->run_base = (uint32_t)f.value;
			break;
		case PB_JobRow_submit_pos:
			ret->submit_pos = f.value;
			break;
		case PB_JobRow_end_pos:
			ret->end_pos = f.value;
			break;
		case PB_JobRow_resume_phase:
			ret->expediting = f.value == MU__RESUME_PHASE__RESUME_EXPEDITING;
			break;
		case PB_JobRow_special_exit:
			ret->special_exit = f.value != 0;
			break;
		case PB_JobRow_resizes:
			ret->resizes = (uint32_t)f.value;
			break;
		case PB_JobRow_suspend_usec:
			ret->suspend_usec = (int64_t)f.value;
			break;
		case PB_JobRow_resize_usec:
			ret->resize_usec = (int64_t)f.value;
			break;
		case PB_JobRow_errands:
			ret->errands = (uint32_t)f.value;
			break;
		case PB_JobRow_array_job:
			ret->array_job = (uint32_t)f.value;
			break;
		case PB_JobRow_het_job:
			ret->het_job = (uint32_t)f.value;
			break;
		case PB_JobRow_het_count:
			ret->het_count = (uint32_t)f.value;
			break;
		default:
			break;
		}
	}
	if (pick_job_ran(ret))
		return;
	ret->node_list = (struct mu_view){0};
	if (!mu_job_state_ended(ret->state))
		ret->end_usec = 0;
}

bool pick_job_ran(const struct pick_job *job)
{
	return job->attempt > 0 && job->start_usec > 0;
}

struct mu_view pick_bytes(struct mu_view message, uint32_t number)
{
	struct pick f;

	while (next_field(&message, &f))
		if (f.number == number && f.type == 2)
			return f.bytes;
	return (struct mu_view){0};
}

uint64_t pick_number(struct mu_view message, uint32_t number)
{
	struct pick f;
	uint64_t value = 0;

	while (next_field(&message, &f))
		if (f.number == number)
			value = f.value;
	return value;
}

static bool slim_drops(uint32_t number)
{
	return number == PB_JobSpec_env_hash || number == PB_JobSpec_argv || number == PB_JobSpec_export ||
	       number == PB_JobSpec_submit_line;
}

/* The spec without what SLIM leaves out; never longer than it was. */
static size_t slim_spec(const struct pick *spec, uint8_t *out)
{
	enum { RUNS = 16 }; /* four kinds of fields are dropped, each in one run as a rule */
	struct mu_view run[RUNS], rest = spec->bytes;
	struct pick f;
	size_t runs = 0, dropped = 0, n;
	const uint8_t *from = rest.data;

	while (pick_next(&rest, &f)) {
		if (!slim_drops(f.number))
			continue;
		bool joins = runs && run[runs - 1].data + run[runs - 1].len == f.begin;
		if (!joins && runs == RUNS)
			continue;
		if (!joins)
			run[runs++] = (struct mu_view){f.begin, 0};
		run[runs - 1].len += (size_t)(f.end - f.begin);
		dropped += (size_t)(f.end - f.begin);
	}
	n = mu_varint_write(out, (uint64_t)PB_JobRow_spec << 3 | 2);
	n += mu_varint_write(out + n, (uint64_t)(rest.data - from) - dropped);
	for (size_t i = 0; i <= runs; i++) {
		const uint8_t *to = i < runs ? run[i].data : rest.data;
		if (to > from)
			memcpy(out + n, from, (size_t)(to - from));
		n += (size_t)(to - from);
		from = i < runs ? to + run[i].len : to;
	}
	return n;
}

size_t pick_job_public(struct mu_view row, bool slim, uint8_t *out)
{
	const uint8_t *from = row.data;
	struct pick f;
	size_t n = 0;

	/* Runs of kept fields are copied whole. */
	while (next_field(&row, &f)) {
		if (f.number != PB_JobRow_job_key && !(slim && f.number == PB_JobRow_spec && f.type == 2))
			continue;
		memcpy(out + n, from, (size_t)(f.begin - from));
		n += (size_t)(f.begin - from);
		if (f.number == PB_JobRow_spec)
			n += slim_spec(&f, out + n);
		from = f.end;
	}
	/* What follows the last well-formed field is left out: it could hide the secret. */
	if (row.data > from) {
		memcpy(out + n, from, (size_t)(row.data - from));
		n += (size_t)(row.data - from);
	}
	return n;
}

bool pick_fields_init(struct pick_fields *f, const uint32_t *job, size_t job_count, const uint32_t *spec,
		      size_t spec_count)
{
	memset(f, 0, sizeof *f);
	f->job_last = PB_JobRow_spec;
	for (size_t i = 0; i < job_count; i++) {
		if (job[i] >= PICK_FIELDS_MAX)
			return false;
		f->job[job[i]] = job[i] != PB_JobRow_job_key && job[i] != PB_JobRow_spec;
		f->job_last = job[i] > f->job_last ? job[i] : f->job_last;
	}
	if (f->job[PB_JobRow_reason_detail] || f->job[PB_JobRow_end_detail]) { /* Their redaction needs these. */
		f->job[PB_JobRow_state] = f->job[PB_JobRow_preempt_end_usec] = true;
		f->job_last = f->job_last > PB_JobRow_preempt_end_usec ? f->job_last : PB_JobRow_preempt_end_usec;
	}
	for (size_t i = 0; i < spec_count; i++) {
		if (spec[i] >= PICK_FIELDS_MAX)
			return false;
		f->spec[spec[i]] = true;
		f->spec_last = spec[i] > f->spec_last ? spec[i] : f->spec_last;
	}
	return true;
}

/* The fields are copied behind room for the old tag and length, and moved up if the new length is shorter. */
static size_t spec_fields(const struct pick *spec, const struct pick_fields *fields, uint8_t *out)
{
	uint8_t *body = out + (spec->bytes.data - spec->begin);
	struct mu_view rest = spec->bytes;
	struct pick f;
	size_t len = 0, head;

	while (next_field(&rest, &f) && f.number <= fields->spec_last) {
		if (!fields->spec[f.number])
			continue;
		memcpy(body + len, f.begin, (size_t)(f.end - f.begin));
		len += (size_t)(f.end - f.begin);
	}
	head = mu_varint_write(out, (uint64_t)PB_JobRow_spec << 3 | 2);
	head += mu_varint_write(out + head, len);
	memmove(out + head, body, len);
	return head + len;
}

size_t pick_job_fields(struct mu_view row, const struct pick_fields *fields, uint8_t *out)
{
	struct pick f;
	size_t n = 0;
	bool is_completing = false; /* Then squeue needs the nodes that the job still holds, and its next run. */

	while (next_field(&row, &f) && (f.number <= fields->job_last || is_completing)) {
		bool is_picked = f.number <= fields->job_last && fields->job[f.number];

		if (f.number == PB_JobRow_state)
			is_completing = f.value == JOB_COMPLETING;
		if (f.number == PB_JobRow_spec && f.type == 2) {
			n += spec_fields(&f, fields, out + n);
		} else if (is_picked || (is_completing && (f.number == PB_JobRow_alloc || f.number == PB_JobRow_next_run))) {
			memcpy(out + n, f.begin, (size_t)(f.end - f.begin));
			n += (size_t)(f.end - f.begin);
		}
	}
	return n;
}

void pick_put_bytes(struct mu_buf *out, uint32_t number, struct mu_view bytes)
{
	uint8_t head[20];
	size_t n = mu_varint_write(head, (uint64_t)number << 3 | 2);

	n += mu_varint_write(head + n, bytes.len);
	mu_buf_add(out, head, n);
	mu_buf_add(out, bytes.data, bytes.len);
}

void pick_put_number(struct mu_buf *out, uint32_t number, uint64_t value)
{
	uint8_t head[20];
	size_t n = mu_varint_write(head, (uint64_t)number << 3);

	n += mu_varint_write(head + n, value);
	mu_buf_add(out, head, n);
}

bool pick_equals(struct mu_view bytes, const char *text)
{
	return strlen(text) == bytes.len && (bytes.len == 0 || memcmp(bytes.data, text, bytes.len) == 0);
}
