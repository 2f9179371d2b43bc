/* base/err.c: error sentences. See err.h. */
#include "proto/base/err.h"

#include <stdio.h>
#include <string.h>

int mu_vfail(struct mu_err *err, int code, const char *format, va_list args)
{
	if (!err)
		return code;
	char text[MU_ERR_TEXT]; /* The arguments may point into err->text. */
	vsnprintf(text, sizeof(text), format, args);
	memcpy(err->text, text, sizeof(text));
	err->code = code;
	err->cause = MU_CAUSE_NONE;
	return code;
}

int mu_fail(struct mu_err *err, int code, const char *format, ...)
{
	va_list args;
	va_start(args, format);
	mu_vfail(err, code, format, args);
	va_end(args);
	return code;
}

int mu_fail_cause(struct mu_err *err, int code, enum mu_cause cause, const char *format, ...)
{
	va_list args;
	va_start(args, format);
	mu_vfail(err, code, format, args);
	va_end(args);
	if (err)
		err->cause = cause;
	return code;
}

int mu_wrap(struct mu_err *err, const char *format, ...)
{
	if (!err)
		return MU_EINTERNAL;
	char head[MU_ERR_TEXT];
	va_list args;
	va_start(args, format);
	vsnprintf(head, sizeof(head), format, args);
	va_end(args);
	char text[MU_ERR_TEXT * 2 + 4];
	snprintf(text, sizeof(text), "%s: %s", head, err->text);
	text[MU_ERR_TEXT - 1] = 0;
	memcpy(err->text, text, strlen(text) + 1);
	return err->code;
}

struct error_row {
	const char *name, *text;
	unsigned status;
	int slurm;
};

static struct error_row row_of(int code)
{
	switch (code) {
#define MU_ERROR(name, number, status, slurm, lua, text) \
	case number:                                     \
		return (struct error_row){#name, text, status, slurm};
#include "proto/base/errors.def"
#undef MU_ERROR
	}
	/* From MU_EJOBID down, the codes of a newer controller are refusals by the scheduler. */
	return (struct error_row){"?", "Unspecified error", code <= MU_EJOBID ? 422 : 500, -1};
}

const char *mu_strerror(int code)
{
	return row_of(code).text;
}

const char *mu_errname(int code)
{
	return row_of(code).name;
}

unsigned mu_error_http_status(int code)
{
	return row_of(code).status;
}

int mu_error_slurm_number(int code)
{
	return row_of(code).slurm;
}

const char *mu_error_detail(int code, const char *text)
{
	size_t len = strlen(mu_strerror(code));
	if (!text || !*text || strcmp(text, mu_strerror(code)) == 0)
		return NULL;
	return strncmp(text, mu_strerror(code), len) == 0 && strncmp(text + len, ": ", 2) == 0 ? text + len + 2 : text;
}
