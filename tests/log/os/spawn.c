/* tests/log/os/spawn.c: what a helper program gets from log/os/spawn.c, as a shell sees it. */
#include "log/os/spawn.h"

#include <criterion/criterion.h>
#include <pthread.h>
#include <signal.h>
#include <sys/mman.h>
#include <unistd.h>

#include "log/os/files.h"

#define SHELL(script)                    \
	.argv = (char *[])               \
	{                                \
		"sh", "-c", script, NULL \
	}

TestSuite(spawn, .timeout = 60);

static void expect(struct spawn s, int exit_code, const char *text)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf output = {0};
	int status = -1;

	s.fd[1] = SPAWN_OUTPUT;
	cr_assert_eq(spawn_run(&s, &output, &status), 0);
	cr_assert_eq(status, W_EXITCODE(exit_code, 0), "%s", s.argv[2]);
	cr_assert_str_eq((char *)output.data, text);
}

static void open_text(int number, const char *text)
{
	int fd = memfd_create("text", 0);

	cr_assert_gt(pwrite(fd, text, strlen(text), 0), 0);
	cr_assert_eq(dup2(fd, number), number);
}

Test(spawn, output_environment_and_directory)
{
	expect((struct spawn){SHELL("echo a; echo b >&2; exit 3"), .fd[2] = SPAWN_OUTPUT}, 3, "a\nb\n");
	expect((struct spawn){SHELL("cat; echo b >&2"), .fd = {SPAWN_NULL, [2] = SPAWN_NULL}}, 0, "");
	expect((struct spawn){SHELL("echo $A$HOME; pwd"), .env = (char *[]){"A=1", NULL}, .dir = "/usr"}, 0,
	       "1\n/usr\n");
}

Test(spawn, failure_to_start)
{
	cr_assert_eq(spawn_run(&(struct spawn){SHELL(""), .program = "/none"}, NULL, NULL), -ENOENT);
	cr_assert_eq(spawn_run(&(struct spawn){SHELL(""), .program = "/dev/null"}, NULL, NULL), -EACCES);
	cr_assert_eq(spawn_run(&(struct spawn){SHELL(""), .fd[0] = SPAWN_FD(999)}, NULL, NULL), -EBADF);
}

Test(spawn, a_source_may_be_another_target)
{
	open_text(0, "first ");
	open_text(99, "second");
	expect((struct spawn){SHELL("cat <&3; cat"), .fd = {SPAWN_FD(99), [3] = SPAWN_FD(0)}}, 0,
	       "first second");
}

Test(spawn, isolation)
{
	char *leads = "set -- $(cat /proc/$$/stat); echo $(($5 == $$)) $(($6 == $$)); test -e /dev/fd/99";
	char *traps = "trap 'exit 5' USR1; kill -USR1 $$";

	open_text(99, "secret");
	expect((struct spawn){SHELL(leads)}, 0, "0 0\n");
	expect((struct spawn){SHELL(leads), .isolation = SPAWN_GROUP}, 1, "1 0\n");
	expect((struct spawn){SHELL(leads), .isolation = SPAWN_SESSION}, 1, "1 1\n");
	sigaction(SIGUSR1, &(struct sigaction){.sa_handler = SIG_IGN}, NULL);
	expect((struct spawn){SHELL(traps)}, 0, "");
	expect((struct spawn){SHELL(traps), .isolation = SPAWN_SESSION}, 5, "");
}

Test(spawn, another_user)
{
	if (geteuid())
		cr_skip_test("needs root");
	expect((struct spawn){SHELL("id -u; id -G"), .as_user = true, .uid = 65534, .gid = 65534}, 0,
	       "65534\n65534\n");
}

Test(spawn, time_limit_kills_the_group)
{
	int ends[2], status;

	cr_assert_eq(pipe2(ends, O_CLOEXEC), 0);
	struct spawn s = {SHELL("sleep 100 & yes"), .fd = {[1] = SPAWN_OUTPUT, SPAWN_FD(ends[1])},
			  .isolation = SPAWN_GROUP, .limit_msec = 200};

	cr_assert_eq(spawn_run(&s, NULL, &status), -ETIMEDOUT);
	close(ends[1]);
	cr_assert_eq(read(ends[0], &status, 1), 0);
}

Test(spawn, leftover_process_is_not_awaited)
{
	int ends[2];

	cr_assert_eq(pipe2(ends, O_CLOEXEC), 0);
	expect((struct spawn){SHELL("cat <&3 & echo done"), .fd[3] = SPAWN_FD(ends[0])}, 0, "done\n");
}

Test(spawn, excess_output_is_dropped)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf output = {0};
	struct spawn s = {SHELL("head -c 5000000 /dev/zero"), .fd[1] = SPAWN_OUTPUT};
	int status = -1;

	cr_assert_eq(spawn_run(&s, &output, &status), 0);
	cr_assert_eq(status, 0);
	cr_assert_eq(output.len, SPAWN_OUTPUT_MAX);
}

static void *print_often(void *word)
{
	for (int i = 0; i < 20; i++)
		expect((struct spawn){.argv = (char *[]){"printf", "%s", word, NULL}}, 0, word);
	return NULL;
}

Test(spawn, threads_get_their_own_output)
{
	char *words[] = {"a", "b", "c", "d"};
	pthread_t threads[4];

	for (int i = 0; i < 4; i++)
		cr_assert_eq(pthread_create(&threads[i], NULL, print_often, words[i]), 0);
	for (int i = 0; i < 4; i++)
		pthread_join(threads[i], NULL);
}
