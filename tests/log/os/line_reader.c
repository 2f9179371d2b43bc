/* tests/log/os/line_reader.c: the lines that log/os/line_reader.c finds in files as people save them. */
#include "log/os/line_reader.h"

#include <criterion/criterion.h>
#include <string.h>

#include "proto/base/buf.h"

#define MARK "\xef\xbb\xbf"
#define BYTES(text) text, sizeof(text) - 1

/* Appends each line in brackets, and then the message of an error. */
static void read_lines(FILE *file, bool allows_nul, struct mu_buf *out)
{
	MU_CLEANUP(line_reader_done)
	struct line_reader reader = {.file = file, .name = "f", .allows_nul = allows_nul};
	struct mu_err err = {0};

	cr_assert_not_null(file);
	while (line_reader_next(&reader, &err) > 0)
		mu_buf_printf(out, "[%s]", reader.line);
	mu_buf_str(out, err.text);
	(void)fclose(file);
}

Test(line_reader, forms)
{
	static const struct {
		const char *data;
		size_t len;
		bool allows_nul;
		const char *wanted;
	} rows[] = {
	    {BYTES("a\n\nb"), false, "[a][][b]"},
	    {BYTES(MARK "a\r\n" MARK "b" MARK "\r\n"), false, "[a\r][b" MARK "\r]"},
	    {BYTES(MARK), false, "[]"},
	    {BYTES("one line\r"), false, "[one line\r]"},
	    {BYTES("a\rb\n"), false, "[a\rb]"},
	    {BYTES("a\rb\r"), true, "f: the lines end with CR alone; save the file with LF line ends"},
	    {BYTES("\xff\xfex\0\n\0"), false,
	     "f is not a text file: it contains a NUL byte on line 1; save it as UTF-8, not as UTF-16"},
	    {BYTES("\0\0\nb\n"), true, "[][b]"},
	};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};

		read_lines(fmemopen((void *)rows[i].data, rows[i].len, "r"), rows[i].allows_nul, &out);
		cr_expect_str_eq((char *)out.data, rows[i].wanted, "row %zu: %s", i, (char *)out.data);
	}
}

Test(line_reader, directory)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};

	read_lines(fopen("/", "re"), false, &out);
	cr_expect_str_eq((char *)out.data, "cannot read f: Is a directory");
}
