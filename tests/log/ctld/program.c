/* The runner of site programs, with /bin/sh as the program. */
#include <criterion/criterion.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "log/ctld/site/program.h"

static char run_dir[] = "/tmp/muster-programs.XXXXXX";
static struct ctl ctl;
static struct ctl_program_result last;
static unsigned finished;

static void set_up(void)
{
	ctl.run_dir = mkdtemp(run_dir);
	ctl.opt.conf_path = "/etc/example.conf";
	uv_loop_init(&ctl.loop);
	ctl_programs_open(&ctl, 1);
}

static void tear_down(void)
{
	char path[sizeof run_dir + sizeof "/musterd..programs"];

	(void)snprintf(path, sizeof path, "%s/musterd..programs", run_dir);
	rmdir(path);
	rmdir(run_dir);
}

TestSuite(program, .init = set_up, .fini = tear_down, .timeout = 60);

static void on_done(struct ctl *c, const struct ctl_program_result *result, void *arg)
{
	(void)c;
	(void)arg;
	last = *result;
	finished++;
}

static int start(struct ctl_program program, const char *script)
{
	const char *argv[] = {"/bin/sh", "-c", script, NULL};

	program.name = "TestProgram";
	program.argv = program.argv ? program.argv : argv;
	program.limit_sec = program.limit_sec ? program.limit_sec : 50;
	program.done = on_done;
	return ctl_program_start(&ctl, &program, NULL);
}

static void wait_for(unsigned count)
{
	while (finished < count)
		uv_run(&ctl.loop, UV_RUN_ONCE);
}

static void run(struct ctl_program program, const char *script)
{
	cr_assert_eq(start(program, script), 0);
	wait_for(finished + 1);
}

Test(program, inherits_nothing)
{
	setenv("SECRET", "x", 1);
	cr_assert_eq(dup2(STDERR_FILENO, 77), 77);
	run((struct ctl_program){.env = (const char *[]){"A=b c", NULL}},
	    "test -e /proc/self/fd/77 || echo \"$A,$SECRET,$SLURM_CONF,$(pwd)\"");
	cr_assert(last.ok);
	cr_assert_str_eq(last.output, "b c,,/etc/example.conf,/");
}

Test(program, gets_input_and_a_file_that_is_then_removed)
{
	run((struct ctl_program){.input = {(const void *)"in\n", 3},
				 .file_variable = "F",
				 .file = {(const void *)"file\n", 5}},
	    "cat - $F; echo $F");
	cr_assert_eq(strncmp(last.output, "in file /tmp/", 13), 0, "%s", last.output);
	cr_assert_neq(access(last.output + 8, F_OK), 0);
}

Test(program, failures_are_described)
{
	run((struct ctl_program){0}, "echo no >&2; head -c 3000000 /dev/zero; exit 3");
	cr_assert_str_eq(last.text, "exited with code 3");
	cr_assert_str_eq(last.output, "no");
	run((struct ctl_program){.argv = (const char *[]){"/nonexistent", NULL}}, NULL);
	cr_assert(!last.started && !last.ok);
	cr_assert_str_eq(last.text, "could not be run: No such file or directory");
	cr_assert_eq(start((struct ctl_program){.argv = (const char *[]){"sh", NULL}}, NULL), MU_EINVAL);
}

Test(program, a_faulty_first_line_is_named)
{
	static const char *const cases[][2] = {{"#!/bin/sh\r\ntrue\r\n", "DOS line ends"},
					       {"\xef\xbb\xbf#!/bin/sh\n", "byte order mark"},
					       {"true\n", "does not start with #!"},
					       {"#!/nonexistent\n", "interpreter in its first line"}};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		char path[] = "/tmp/muster-program.XXXXXX";
		int fd = mkstemp(path);

		cr_assert_gt(write(fd, cases[i][0], strlen(cases[i][0])), 0);
		cr_assert_eq(fchmod(fd, 0700), 0);
		close(fd);
		run((struct ctl_program){.argv = (const char *[]){path, NULL}}, NULL);
		unlink(path);
		cr_assert_not_null(strstr(last.text, cases[i][1]), "%s", last.text);
	}
}

Test(program, number_and_time_are_limited)
{
	for (int i = 0; i < CTL_PROGRAMS_MAX; i++)
		cr_assert_eq(start((struct ctl_program){.limit_sec = 1}, "sleep 100; true"), 0);
	cr_assert_eq(start((struct ctl_program){0}, "true"), MU_ELIMIT);
	wait_for(CTL_PROGRAMS_MAX);
	cr_assert(last.timed_out && WTERMSIG(last.wait_status) == SIGKILL);
	run((struct ctl_program){0}, "true");
	cr_assert(last.ok);
}

Test(program, another_user_needs_root)
{
	struct ctl_program program = {.as_user = true, .uid = 65534, .gid = 65534};

	if (geteuid() != 0) {
		cr_assert_eq(start(program, "true"), MU_EINVAL);
		return;
	}
	run(program, "id -u; id -G");
	cr_assert_str_eq(last.output, "65534 65534");
}
