/* tests/cli/recurring/crontab_file.c: tables as people write and save them. */
#include <criterion/criterion.h>

#include "cli/recurring/crontab_file.h"
#include "proto/base/buf.h"

static struct crontab table;

static int parse(const char *text, struct mu_arena *arena, struct mu_err *err)
{
	return crontab_parse("table", text, strlen(text), arena, &table, err);
}

Test(crontab_file, commands)
{
	static const char *const rows[][2] = {
	    {"DIR=/a\n@daily $DIR/x $DIRS ${DIR}y $HOME \\$DIR", "/a/x $DIRS /ay $HOME \\$DIR"},
	    {"A = \"x y\" # remark\n@daily echo $A", "echo x y"},
	    {"A=1\nA=2\nB=$A\n@daily echo $A $B", "echo 2 $A"},
	    {"@daily echo $A\nA=1", "echo $A"},
	    {"\xef\xbb\xbf  0\t0 * * *  date +%F # 100%  \r\n", "date +%F # 100%"},
	    {"#SCRONTAB is fun\n#scron jobs follow\n#DISABLED: @daily a\n0\xc2\xa0"
	     "0 * * * b",
	     "b"},
	};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
		struct mu_err err = {0};

		cr_assert_eq(parse(rows[i][0], &arena, &err), 0, "%s: %s", rows[i][0], err.text);
		cr_assert_eq(table.count, 1, "%s", rows[i][0]);
		cr_expect_str_eq(table.entry[0].command, rows[i][1]);
	}
}

Test(crontab_file, options_are_for_one_entry)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	cr_assert_eq(parse("\n#SCRON -t 5\n# remark\n#scron -J 'a b'\n@daily a\n@hourly b\n", &arena, NULL),
		     0);
	cr_expect_str_eq(cli_args_value(&table.entry[0].options, OPT_job_name), "a b");
	cr_expect_str_eq(cli_args_value(&table.entry[0].options, OPT_time), "5");
	cr_expect(table.entry[0].first_line == 2 && table.entry[0].last_line == 5);
	cr_expect(table.entry[1].options.count == 0 && table.entry[1].first_line == 6);
}

Test(crontab_file, errors_name_their_line)
{
	static const char *const rows[][2] = {
	    {"\n\n@daily", "line 3: the command is missing"},
	    {"#SCRON --nonsense\n@daily a", "line 1: unrecognized option"},
	    {"#SCRON -J 'a\n@daily a", "line 1: Unmatched"},
	    {"\r\n#SCRON --array=1-2\r\n", "line 2: --array cannot"},
	    {"#SCRON hetjob", "line 1: \"hetjob\""},
	    {"A=\"x", "line 1: Unmatched"},
	    {"A=1\n@daily ${A:-2}", "line 2: the variable A"},
	    {"1\xe2\x80\x93"
	     "5 * * * * a",
	     "line 1, which contains"},
	};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
		struct mu_err err = {0};

		cr_expect_neq(parse(rows[i][0], &arena, &err), 0, "%s", rows[i][0]);
		cr_expect(strstr(err.text, rows[i][1]), "%s: %s", rows[i][0], err.text);
	}
}

Test(crontab_file, utf16)
{
	static const char text[] = "\xff\xfe@\0d\0a\0i\0l\0y\0 \0a\0";
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct mu_err err = {0};

	cr_expect_neq(crontab_parse("table", text, sizeof text - 1, &arena, &table, &err), 0);
	cr_expect(strstr(err.text, "UTF-16"), "%s", err.text);
}

/* Every truncation of a table, with every byte in place of its last, is accepted or refused with a message. */
Test(crontab_file, damaged)
{
	static const char whole[] = "A='x'\n#SCRON -t 1\n1-5,30 */2 1 jan mon-fri ${A}\\$A\n@daily $A";

	for (size_t len = 1; len < sizeof whole; len++)
		for (int byte = 0; byte < 256; byte++) {
			MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
			char *text = mu_arena_dup(&arena, whole, len);
			struct mu_err err = {0};

			text[len - 1] = (char)byte;
			if (crontab_parse("table", text, len, &arena, &table, &err))
				cr_assert(err.text[0], "length %zu, byte %d", len, byte);
		}
}
