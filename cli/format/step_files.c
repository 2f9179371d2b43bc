/* cli/format/step_files.c: see step_files.h. */
#include "cli/format/step_files.h"

#include <string.h>
#include <unistd.h>

#include "cli/format/column.h"
#include "proto/value/job_path.h"

enum { NAMES_BYTES_MAX = 3000 }; /* A node discards a description of more than 4 KiB. */

/* A task's number, "all" and "none" select tasks. */
static bool is_file(ProtobufCBinaryData name)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf copy = {0};

	if (!name.len)
		return false;
	mu_buf_add(&copy, name.data, name.len);
	const char *text = (char *)copy.data;

	return text[strspn(text, "0123456789")] && strcmp(text, "all") != 0 && strcmp(text, "none") != 0;
}

void cli_step_files_record(const Mu__StepAsk *ask, Mu__StepRequest *request)
{
	if (ask->work_dir.len + ask->std_in.len + ask->std_out.len + ask->std_err.len > NAMES_BYTES_MAX)
		return;
	request->std_in = ask->std_in;
	request->std_out = ask->std_out;
	request->std_err = ask->std_err;
	request->work_dir = ask->work_dir;
	request->has_std_in = is_file(ask->std_in);
	request->has_std_out = is_file(ask->std_out);
	request->has_std_err = is_file(ask->std_err);
	request->has_work_dir = request->has_std_in || request->has_std_out || request->has_std_err;
}

static ProtobufCBinaryData pattern_of(const Mu__StepRow *step, int fd)
{
	const Mu__StepRequest *request = step->request;

	if (!request)
		return (ProtobufCBinaryData){0};
	const ProtobufCBinaryData patterns[] = {request->std_in, request->std_out, request->std_err};

	return patterns[fd];
}

void cli_step_file_pattern(const Mu__StepRow *step, int fd, struct mu_buf *out)
{
	ProtobufCBinaryData pattern = pattern_of(step, fd);

	if (pattern.len && pattern.data[0] != '/') {
		cli_put_bytes(out, step->request->work_dir, "");
		mu_buf_str(out, "/");
	}
	cli_put_bytes(out, pattern, "");
}

void cli_step_file_path(const Mu__JobRow *job, const Mu__StepRow *step, int fd, struct mu_buf *out)
{
	if (fd == STDERR_FILENO && !pattern_of(step, fd).len)
		fd = STDOUT_FILENO;
	if (pattern_of(step, fd).len)
		mu_step_path(job, step, pattern_of(step, fd), out);
}
