/* cli/format/column_job.c: values of a job that the listings of several commands share. */
#include <inttypes.h>
#include <string.h>

#include "cli/format/array.h"
#include "cli/format/column.h"
#include "proto/value/states.h"

void cli_put_bytes(struct mu_buf *out, ProtobufCBinaryData bytes, const char *none)
{
	if (bytes.len)
		mu_buf_add(out, bytes.data, bytes.len);
	else
		mu_buf_str(out, none);
}

const char *cli_job_nodes(const Mu__JobRow *j)
{
	return j->state == JOB_PENDING || !j->start_usec || !j->node_list ? "" : j->node_list;
}

int64_t cli_job_end(const Mu__JobRow *j)
{
	return j->state == JOB_PENDING ? 0 : j->end_usec;
}

int64_t cli_between_sec(int64_t from_usec, int64_t to_usec)
{
	return to_usec > from_usec ? to_usec / 1000000 - from_usec / 1000000 : 0;
}

int64_t cli_job_elapsed_sec(const Mu__JobRow *j, int64_t now_usec)
{
	int64_t end = j->end_usec ? j->end_usec : j->state == JOB_SUSPENDED ? j->suspend_usec : now_usec;

	if (!j->start_usec || j->state == JOB_PENDING || end < j->start_usec + j->suspended_usec)
		return 0;
	/* The time that it stood still is taken off the end: taken off the start, a part of a second more
	 * there would let the whole go back by one. */
	return cli_between_sec(j->start_usec, end - j->suspended_usec);
}

int64_t cli_job_suspended_sec(const Mu__JobRow *j, int64_t now_usec)
{
	int64_t still =
	    j->state == JOB_SUSPENDED && now_usec > j->suspend_usec ? now_usec - j->suspend_usec : 0;

	return (j->suspended_usec + still) / 1000000;
}

int64_t cli_job_end_planned(const Mu__JobRow *j, int64_t now_usec)
{
	int64_t still =
	    j->state == JOB_SUSPENDED && now_usec > j->suspend_usec ? now_usec - j->suspend_usec : 0;

	return j->start_usec + j->suspended_usec + still + j->time_limit_sec * 1000000;
}

void cli_job_reason(const Mu__JobRow *j, bool full, struct mu_buf *out)
{
	mu_buf_str(out, mu_job_reason_word(j->reason));
	if (j->reason == REASON_RaisedSignal && j->exit_signal) {
		const char *name = sigdescr_np(j->exit_signal);

		mu_buf_printf(out, ":%d(", j->exit_signal);
		for (; name && *name; name++) /* no blank: the reason is one word */
			mu_buf_printf(out, "%c", *name == ' ' ? '_' : *name);
		mu_buf_str(out, ")");
	}
	if (full && j->reason == REASON_ReqNodeNotAvail && j->reason_detail && *j->reason_detail)
		mu_buf_printf(out, ", %s", j->reason_detail);
}

const char *cli_job_reservation(const Mu__JobRow *j)
{
	const char *asked = cli_job_spec(j)->reservation;

	return asked && *asked ? asked : j->reservation;
}

/* A pattern's letter for the batch step of JOB; NULL when only the node knows. */
static bool put_pattern(const Mu__JobRow *j, char letter, struct mu_buf *out)
{
	const Mu__JobSpec *s = cli_job_spec(j);

	switch (letter) {
	case 'j':
	case 'J':
		cli_put_number(out, j->id);
		return true;
	case 'A':
		cli_put_number(out, cli_job_family(j));
		return true;
	case 'a':
		cli_put_number(out, j->has_array_task ? j->array_task : 4294967294u);
		return true;
	case 'b':
		cli_put_number(out, (j->has_array_task ? j->array_task : 4294967294u) % 10);
		return true;
	case 'x':
		mu_buf_str(out, s->name ? s->name : "");
		return true;
	case 'u':
		mu_buf_str(out, j->user ? j->user : "");
		return true;
	case 'N':
		if (!j->batch_host)
			return false;
		mu_buf_str(out, j->batch_host);
		return true;
	case 'n':
	case 't':
		mu_buf_str(out, "0");
		return true;
	case '%':
		mu_buf_str(out, "%");
		return true;
	default:
		return false;
	}
}

void cli_job_path(const Mu__JobRow *j, ProtobufCBinaryData pattern, const char *none, struct mu_buf *out)
{
	const Mu__JobSpec *s = cli_job_spec(j);
	const char *p = pattern.len ? (const char *)pattern.data : none;
	size_t len = pattern.len ? pattern.len : strlen(none);
	bool literal = memchr(p, '\\', len) != NULL;

	if (len && p[0] != '/' && s->work_dir.len) {
		cli_put_bytes(out, s->work_dir, "");
		mu_buf_str(out, "/");
	}
	for (size_t i = 0; i < len; i++) {
		size_t k = i + 1, width = 0;
		struct mu_buf value MU_CLEANUP(mu_buf_free) = {0};

		if (literal && p[i] == '\\')
			continue;
		while (p[i] == '%' && k < len && p[k] >= '0' && p[k] <= '9' && width < 10)
			width = width * 10 + (size_t)(p[k++] - '0');
		if (literal || p[i] != '%' || k >= len || !put_pattern(j, p[k], &value)) {
			mu_buf_add(out, p + i, 1);
			continue;
		}
		for (size_t n = value.len; n < width && n < 10; n++)
			mu_buf_str(out, "0");
		mu_buf_add(out, value.data, value.len);
		i = k;
	}
}
