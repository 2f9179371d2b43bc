/* The JSON writer: its output is valid, whatever bytes a user's text holds. */
#include <criterion/criterion.h>
#include <math.h>
#include <string.h>

#include "proto/value/json.h"

Test(json, escapes)
{
	static const struct {
		const char *text, *expected;
	} rows[] = {
	    {"a\"b\\c", "a\\\"b\\\\c"},
	    {"\n\t\r\x01\x7f", "\\n\\t\\u000d\\u0001\\u007f"},
	    {"\xc3\xb6\xf0\x9f\x98\x80", "\xc3\xb6\xf0\x9f\x98\x80"},
	    {"\xff\"", "\\ufffd\\\""},
	    {"\xe2\x82", "\\ufffd\\ufffd"},			  /* truncated */
	    {"\xe0\x80\xa2", "\\ufffd\\ufffd\\ufffd"},		  /* overlong */
	    {"\xed\xa0\x80", "\\ufffd\\ufffd\\ufffd"},		  /* surrogate */
	    {"\xf4\x90\x80\x80", "\\ufffd\\ufffd\\ufffd\\ufffd"}, /* above U+10FFFF */
	};
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		MU_CLEANUP(mu_buf_free) struct mu_buf out = {0}, expected = {0};
		struct mu_json j = json_line(&out);
		json_text(&j, rows[i].text, rows[i].text);
		json_line_end(&j);
		mu_buf_printf(&expected, "{\"%s\":\"%s\"}\n", rows[i].expected, rows[i].expected);
		cr_expect_str_eq((char *)out.data, (char *)expected.data);
	}
}

Test(json, numbers)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};
	struct mu_json j = json_line(&out);
	json_array(&j, "n");
	json_unsigned(&j, NULL, UINT64_MAX);
	json_fixed(&j, NULL, 2.0 / 3, 3);
	json_fixed(&j, NULL, NAN, 3);
	json_array_end(&j);
	json_line_end(&j);
	cr_expect_str_eq((char *)out.data, "{\"n\":[18446744073709551615,0.667,null]}\n");
}

static void empty_buffer(void *out)
{
	mu_buf_reset(out);
}

/* muster-web takes an empty buffer for a command without output. */
Test(json, the_end_of_the_last_member_is_never_drained)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};
	struct mu_json j = {.out = &out, .compact = true, .drain = empty_buffer, .drain_arg = &out};
	static char text[MU_JSON_DRAIN_BYTES + 1];

	memset(text, 'x', MU_JSON_DRAIN_BYTES);
	json_object(&j, NULL);
	json_array(&j, "jobs");
	json_object(&j, NULL);
	json_text(&j, "name", text);
	json_object_end(&j);
	cr_assert_eq(out.len, 0, "an element of a list is drained");
	json_array_end(&j);
	json_object(&j, "last_update");
	json_text(&j, "name", text);
	json_object_end(&j);
	cr_assert_gt(out.len, 0);
}
