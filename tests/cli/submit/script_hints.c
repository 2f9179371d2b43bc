/* Hints about directives that are lost, and the text that files are reduced to. */
#include <criterion/criterion.h>
#include <string.h>

#include "cli/submit/script_hints.h"
#include "proto/base/text_file.h"

#define ROWS(table) (sizeof(table) / sizeof *(table))
#define NBSP "\xc2\xa0"

Test(script_hints, lost_directives)
{
	static const struct {
		const char *script, *hint;
	} rows[] = {
	    {"#!/bin/sh\n\n# note\n#SBATCH -t 7 # a" NBSP "b\ntrue\n", NULL},
	    {"#!/bin/sh\nsbatch <<E\n#!/bin/sh\n#SBATCH -t 7\nE\n", NULL},
	    {"#!/bin/sh\n" NBSP "\n#SBATCH -t 7\n",
	     "line 3 is ignored because it follows a no-break space (U+00A0) on line 2"},
	    {"#!/bin/sh\n#SBATCH -J a" NBSP "--time=7\n", "line 2 contains a no-break space"},
	    {"#!/bin/sh\n  #SBATCH -t 7\n", "line 2 is ignored because it is preceded by white space"},
	    {"#!/bin/sh\nset -e\n#SBATCH -t 7", "line 3 is ignored because it follows a command on line 2"},
	    {"#!/bin/sh\r#SBATCH -t 7\rtrue\r", "CR alone"},
	};

	for (size_t i = 0; i < ROWS(rows); i++) {
		struct mu_arena arena = {0};
		bool invisible;
		const char *hint =
		    cli_script_lost_directive(rows[i].script, strlen(rows[i].script), &arena, &invisible);

		cr_expect(rows[i].hint ? hint && strstr(hint, rows[i].hint) : !hint, "row %zu: %s", i,
			  hint ? hint : "no hint");
		mu_arena_free(&arena);
	}
}

Test(script_hints, clean_text)
{
	static const struct {
		const char *data;
		size_t len; /* 0: up to the NUL */
		const char *text, *error;
	} rows[] = {
	    {"\xef\xbb\xbfx\r\ny\rz\r\r\n", 0, "x\ny\nz\n", NULL},
	    {"x" NBSP "y\xa0z\xe2\x80\x8b", 0, "x y z", NULL},
	    {"caf\xe9 caf\xc3\xa9", 0, "caf\xc3\xa9 caf\xc3\xa9", NULL},
	    {"\xff\xfex\0", 4, NULL, "save it as UTF-8, not as UTF-16"},
	    {"x\ny\0", 4, NULL, "NUL byte on line 2"},
	};

	for (size_t i = 0; i < ROWS(rows); i++) {
		struct mu_arena arena = {0};
		struct mu_err err = {0};
		char *text = NULL;
		int rc = mu_text_clean("f", rows[i].data, rows[i].len ? rows[i].len : strlen(rows[i].data),
				       &arena, &text, &err);

		if (rows[i].text)
			cr_expect(!rc && !strcmp(text, rows[i].text), "row %zu", i);
		else
			cr_expect(rc && strstr(err.text, rows[i].error), "row %zu: %s", i, err.text);
		mu_arena_free(&arena);
	}
}
