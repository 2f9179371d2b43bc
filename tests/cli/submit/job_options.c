/* The values of --output, --export and --signal. */
#include <criterion/criterion.h>

#include "cli/client/people.h"
#include "cli/submit/spec.h"
#include "proto/value/pattern.h"
#include "proto/value/states.h"

#define ROWS(table) (sizeof(table) / sizeof((table)[0]))

Test(job_options, patterns)
{
	static const struct mu_pattern_words job = {.job = 42,
						    .step = MU_STEP_BATCH,
						    .task = 3,
						    .node_index = 1,
						    .user = "ann",
						    .job_name = "a/b",
						    .node = "n7"};
	static const struct mu_pattern_words step = {.job = 42,
						     .step = 5,
						     .task = 3,
						     .node_index = 1,
						     .user = "ann",
						     .job_name = "x",
						     .node = "n7",
						     .has_array = true,
						     .array_job = 40,
						     .array_task = 9};
	static const struct {
		const char *text, *batch, *task;
	} row[] = {
	    {"slurm-%j.out", "/w/slurm-42.out", "/w/slurm-42.out"},
	    {"%J", "/w/42", "/w/42.5"},
	    {"/o/%x_%u_%N", "/o/a/b_ann_n7", "/o/x_ann_n7"},
	    {"%5j-%05t%3n", "/w/00042-00003001", "/w/00042-00003001"},
	    {"%A_%a", "/w/42_4294967294", "/w/40_9"},
	    {"%4a", "/w/4294967294", "/w/0009"},
	    {"%s", "/w/batch", "/w/5"},
	    {"%%j%", "/w/%j%", "/w/%j%"},
	    {"%q%5q", "/w/%q%5q", "/w/%q%5q"},
	    {"\\%j", "/w/%j", "/w/%j"},
	    {"a\\b%j", "/w/ab%j", "/w/ab%j"},
	    {"\\/x%j", "/w//x%j", "/w//x%j"},
	    {"%999999999999j", "/w/0000000042", "/w/0000000042"},
	    {"%5%", "/w/%", "/w/%"},
	    {"", "/w/", "/w/"},
	};
	for (size_t i = 0; i < ROWS(row); i++) {
		struct mu_buf out = {0};
		mu_pattern_expand(row[i].text, "/w", &job, &out);
		cr_expect_str_eq((char *)out.data, row[i].batch);
		mu_buf_reset(&out);
		mu_pattern_expand(row[i].text, "/w", &step, &out);
		cr_expect_str_eq((char *)out.data, row[i].task);
		mu_buf_free(&out);
	}
	cr_expect(!mu_pattern_shared("a%03t") && mu_pattern_shared("a%%t") && mu_pattern_shared("\\%t") &&
		  mu_pattern_shared("%"));
	cr_expect(!mu_pattern_shared("%N") && !mu_pattern_shared("%2n") && mu_pattern_shared("%j"));
}

Test(job_options, exports)
{
	static char *const env[] = {"PATH=/bin", "A=1", "B=2", "HOME=/h", "SLURM_X=y", "A_B=3", NULL};
	static const struct {
		const char *text, *shown; /* NULL: refused */
	} row[] = {
	    {"ALL", "PATH=/bin A=1 B=2 HOME=/h SLURM_X=y A_B=3 "},
	    {"all", "PATH=/bin A=1 B=2 HOME=/h SLURM_X=y A_B=3 "},
	    {"", "PATH=/bin A=1 B=2 HOME=/h SLURM_X=y A_B=3 "},
	    {"NONE", "SLURM_X=y "},
	    {"NIL", "SLURM_X=y "},
	    {"A", "SLURM_X=y A=1 "},
	    {"A=7", "SLURM_X=y A=7 "},
	    {"ALL,A=7", "PATH=/bin B=2 HOME=/h SLURM_X=y A_B=3 A=7 "},
	    {"A=7,ALL", "PATH=/bin B=2 HOME=/h SLURM_X=y A_B=3 A=7 "},
	    {"A=x y", "SLURM_X=y A=x y "},
	    {"A='x,y',B", "SLURM_X=y A='x,y' B=2 "},
	    {"A=\"x'y\"", "SLURM_X=y A=\"x'y\" "},
	    {"A=1,A=2", "SLURM_X=y A=1 A=2 "},
	    {"A=", "SLURM_X=y A= "},
	    {"A==b", "SLURM_X=y A==b "},
	    {"NOTSET", "SLURM_X=y "},
	    {"IN_SLURM=1", "SLURM_X=y IN_SLURM=1 "},
	    {"SLURM_X=z", "SLURM_X=z "},
	    {"A=\"x", "SLURM_X=y A=\"x "},
	    {"=1", NULL},
	    {"A,,B", "SLURM_X=y A=1 B=2 "},
	    {"1A", "SLURM_X=y "},
	    {"$A", "SLURM_X=y "},
	    {"A B", "SLURM_X=y "},
	    {"NONE,A", "SLURM_X=y A=1 "},
	    {"A,NIL", "SLURM_X=y A=1 "},
	};
	for (size_t i = 0; i < ROWS(row); i++) {
		struct mu_buf out = {0};
		struct mu_err err = {0};
		int rc = cli_environment_make(row[i].text, env, &out, &err);
		cr_expect_eq(rc, row[i].shown ? 0 : MU_EINVAL, "%s gives %d", row[i].text, rc);
		if (!rc) {
			for (size_t k = 0; k < out.len; k++)
				out.data[k] = out.data[k] ? out.data[k] : ' ';
			cr_expect_str_eq((char *)out.data, row[i].shown);
		} else {
			cr_expect(*err.text);
		}
		mu_buf_free(&out);
	}
}

Test(job_options, signals)
{
	static const struct {
		const char *text;
		uint32_t signal; /* 0: refused */
	} row[] = {
	    {"USR1", 10}, {"SIGUSR1", 10}, {"sigterm", 15}, {"9", 9},  {"64", 64},
	    {"IOT", 0},	  {"hup", 1},	   {"0", 0},	    {"65", 0}, {"", 0},
	    {"SIG", 0},	  {"USR3", 0},	   {"-9", 0},	    {"9x", 0}, {"SIG9", 0},
	};
	for (size_t i = 0; i < ROWS(row); i++) {
		uint32_t signal = 77;
		struct mu_err err = {0};
		int rc = cli_signal_parse(row[i].text, &signal, &err);
		cr_expect_eq(rc, row[i].signal ? 0 : MU_EINVAL, "%s", row[i].text);
		cr_expect_eq(signal, rc ? 77 : row[i].signal);
	}
	cr_expect_str_eq(cli_signal_name(10), "USR1");
	cr_expect_str_eq(cli_signal_name(6), "ABRT");
	cr_expect_str_eq(cli_signal_name(40), "40");
	static const struct {
		const char *text;
		uint32_t signal, before;
		int batch;
	} option[] = {
	    {"B:USR1@60", 10, 60, 1},
	    {"USR1", 10, 60, 0},
	    {"10@0", 10, 0, 0},
	    {"R:TERM@120", 15, 120, 0},
	    {"RB:TERM@120", 15, 120, 1},
	    {"BUS@5", 7, 5, 0},
	    {"@5", 0, 0, 0},
	    {"USR1@", 0, 0, 0},
	    {"USR1@x", 0, 0, 0},
	    {"USR1@65536", 0, 0, 0},
	    {"C:USR1", 0, 0, 0},
	    {"", 0, 0, 0},
	    {"B:", 0, 0, 0},
	};
	for (size_t i = 0; i < ROWS(option); i++) {
		Mu__JobSpec spec = MU__JOB_SPEC__INIT;
		struct mu_err err = {0};
		int rc = cli_spec_signal(option[i].text, &spec, &err);
		cr_expect_eq(rc, option[i].signal ? 0 : MU_EINVAL, "%s", option[i].text);
		cr_expect(spec.signal_number == option[i].signal &&
			      spec.signal_before_sec == option[i].before &&
			      spec.signal_batch == option[i].batch,
			  "%s", option[i].text);
	}
}
