/* tests/cli/fuzz.c: random scripts, formats, lists and configuration texts. Nothing may crash or read beyond;
 * what is accepted must print. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/client/cli.h"
#include "cli/client/conf.h"
#include "cli/client/people.h"
#include "cli/format/column.h"
#include "cli/args/option.h"
#include "cli/submit/spec.h"
#include "cli/format/table.h"
#include "proto/base/seed.h"
#include "tests/size.h"
#include "proto/value/pattern.h"

static const char *const pieces[] = {"#!/bin/sh\n",
				     "#SBATCH",
				     " -t",
				     " 5",
				     "\n",
				     "\"",
				     "'",
				     "\\",
				     "#",
				     " --mem=1G",
				     "--",
				     "-",
				     "=",
				     "%",
				     ".",
				     "18",
				     "i",
				     ":",
				     ",",
				     "[",
				     "]",
				     "n1",
				     "_",
				     "+",
				     "\t",
				     "\xc3\xb6",
				     "\xff",
				     "JobID",
				     "State",
				     "%.8j",
				     "SlurmctldHost=",
				     "(",
				     ")",
				     "include ",
				     "\r",
				     "ALL",
				     "A=1",
				     " --gres=gpu",
				     " -N 1-2",
				     "B:USR1@9",
				     "99999999999",
				     "0"};

static size_t draw(struct mu_seed *g, char *out, size_t cap)
{
	size_t len = 0, want = mu_seed_below(g, 24);

	for (size_t i = 0; i < want; i++) {
		const char *p = pieces[mu_seed_below(g, sizeof pieces / sizeof *pieces)];
		size_t n = strlen(p);

		if (mu_seed_below(g, 12) == 0) {
			out[len++] = (char)(1 + mu_seed_below(g, 255));
		} else if (len + n + 2 < cap) {
			memcpy(out + len, p, n);
			len += n;
		}
	}
	out[len] = 0;
	return len;
}

static void formats(const char *text, struct mu_arena *arena)
{
	static const Mu__JobRow row = MU__JOB_ROW__INIT;
	struct cli_cell cell = {.job = &row, .arena = arena};
	struct cli_acct_style style = {.delimiter = "|"};
	struct mu_buf out = {0};
	struct cli_format f;

	if (cli_format_letters(&cli_job_columns, text, arena, &f, NULL) == 0) {
		cli_table_heading(&f, &out);
		cli_table_row(&f, &cell, &out);
		assert(out.data[out.len - 1] == '\n');
	}
	if (cli_format_names(&cli_job_columns, text, arena, &f, NULL) == 0)
		cli_table_row(&f, &cell, &out);
	if (cli_format_acct(&cli_acct_columns, text, arena, &f, NULL) == 0)
		cli_acct_row(&f, &style, &cell, &out);
	mu_buf_free(&out);
}

static void scripts(const char *text, size_t len, struct mu_arena *arena)
{
	struct cli_args args = {0};
	Mu__JobSpec spec = MU__JOB_SPEC__INIT;
	struct mu_err err = {0};
	int rc;

	cli_script_check(text, len, &err);
	size_t components;

	rc = cli_script_options(text, len, &args, 0, &components, arena, &err);
	assert(rc == 0 || *err.text);
	cli_args_order(&args);
	if (rc == 0 && cli_spec_make(&args, arena, &spec, &err) == 0)
		cli_spec_check(&spec, &err);
}

static void signals_and_patterns(const char *text)
{
	static const struct mu_pattern_words words = {.job = 1, .user = "u", .job_name = "j", .node = "n"};
	Mu__JobSpec spec = MU__JOB_SPEC__INIT;
	struct mu_buf path = {0};

	if (cli_spec_signal(text, &spec, NULL) == 0)
		assert(spec.signal_number >= 1 && spec.signal_number <= 64);
	mu_pattern_expand(text, "/w", &words, &path);
	assert(path.data[0] == '/');
	mu_pattern_shared(text);
	mu_buf_free(&path);
}

int main(int argc, char **argv)
{
	unsigned rounds = size_row("MUSTER_SIZE_FUZZ_LINES", 8000);
	uint64_t seed = argc > 1 ? strtoull(argv[1], NULL, 10) : 1;
	struct mu_arena arena = {0};
	char text[1024];

	for (unsigned i = 0; i < rounds; i++, seed++) {
		struct mu_seed g;
		struct mu_buf env = {0};
		struct cli_job_id id;
		struct cli_conf conf;
		char *list[] = {(char *)"A=1", NULL};
		size_t len;

		mu_seed_init(&g, seed);
		len = draw(&g, text, sizeof text);
		formats(text, &arena);
		signals_and_patterns(text);
		scripts(text, len, &arena);
		cli_job_id_parse(&arena, text, &id, NULL);
		cli_conf_text("/nonexistent/fuzz.conf", text, &arena, &conf, NULL);
		cli_environment_make(text, list, &env, NULL);
		mu_buf_free(&env);
		mu_arena_reset(&arena);
	}
	mu_arena_free(&arena);
	printf("%u rounds\n", rounds);
	return 0;
}
