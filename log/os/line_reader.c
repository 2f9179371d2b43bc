/* log/os/line_reader.c: see line_reader.h. */
#include "log/os/line_reader.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/text_file.h"

/* LEN includes the LF, if there is one. */
static int check_first_line(const struct line_reader *r, size_t len, struct mu_err *err)
{
	struct mu_view line = {(uint8_t *)r->buffer, len};

	if (r->allows_nul && memchr(line.data, 0, len))
		return 0;
	int rc = mu_text_verbatim(r->name, line, NULL, err);

	if (rc)
		return rc;
	const char *cr = r->buffer + strcspn(r->buffer, "\r");
	bool text_follows_cr = cr[strspn(cr, "\r")] != '\0';

	if (text_follows_cr && r->buffer[len - 1] != '\n')
		return mu_fail(err, MU_ESYNTAX,
			       "%s: the lines end with CR alone; save the file with LF line ends", r->name);
	return 0;
}

int line_reader_next(struct line_reader *r, struct mu_err *err)
{
	ssize_t count = getline(&r->buffer, &r->buffer_size, r->file);

	if (ferror(r->file) || (count < 0 && !feof(r->file)))
		return mu_fail(err, MU_EIO, "cannot read %s: %s", r->name, strerror(errno));
	if (count < 0)
		return 0;
	size_t len = (size_t)count;
	int rc = r->number == 0 ? check_first_line(r, len, err) : 0;

	if (rc)
		return rc;
	r->number++;
	r->bytes_read += len;
	if (r->buffer[len - 1] == '\n')
		r->buffer[--len] = '\0';
	size_t mark = mu_text_mark_length(r->buffer, len);

	r->line = r->buffer + mark;
	r->len = len - mark;
	return 1;
}

void line_reader_done(struct line_reader *r)
{
	free(r->buffer);
	*r = (struct line_reader){0};
}
