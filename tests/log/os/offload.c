/* Calls and logs that hang: the caller goes on, and threads and memory stay bounded. */
#include "log/os/offload.h"

#include <criterion/criterion.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "log/os/clock.h"
#include "log/os/log_queue.h"

static atomic_int started;
static atomic_bool released;

static int echo(const char *name, const void *data, struct mu_buf *out, struct mu_err *err)
{
	mu_buf_add(out, name, strlen(name) + 1);
	return 0;
}

static int hang(const char *name, const void *data, struct mu_buf *out, struct mu_err *err)
{
	atomic_fetch_add(&started, 1);
	while (!atomic_load(&released))
		clock_sleep_msec(1);
	return echo(name, data, out, err);
}

Test(offload, hung_calls_are_shared_and_bounded)
{
	enum { NAMES = 2 * OFFLOAD_THREADS_MAX, LONG_MSEC = 60000 };
	char name[16];

	for (int i = 0; i < 3 * NAMES; i++) {
		(void)snprintf(name, sizeof name, "%d", i / 3);
		cr_assert_eq(offload_call(&(struct offload){.work = hang, .name = name}, NULL, NULL),
			     MU_EBUSY);
	}
	cr_assert_leq(atomic_load(&started), OFFLOAD_THREADS_MAX);
	cr_assert_eq(
	    offload_call(&(struct offload){.work = echo, .name = "0", .wait_msec = LONG_MSEC}, NULL, NULL),
	    0);
	atomic_store(&released, true);
	for (int i = 0; i < NAMES; i++) {
		MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};
		const struct offload request = {.work = hang, .name = name, .wait_msec = LONG_MSEC};

		(void)snprintf(name, sizeof name, "%d", i);
		cr_assert_eq(offload_call(&request, &out, NULL), 0);
		cr_assert_str_eq((char *)out.data, name);
	}
	cr_assert_eq(atomic_load(&started), NAMES);
}

Test(log_queue, each_line_arrives_or_is_counted)
{
	enum { LINES = 4000, LINE_BYTES = 1000 };
	char line[LINE_BYTES + 1];
	long arrived = 0, dropped = 0;
	int ends[2];

	cr_assert_eq(pipe2(ends, O_CLOEXEC), 0);
	struct log_queue *queue = log_queue_new(ends[1], NULL);
	FILE *log = fdopen(ends[0], "r");

	(void)snprintf(line, sizeof line, "%0*d\n", LINE_BYTES - 1, 0);
	for (int i = 0; i < LINES; i++)
		log_queue_add(queue, line, LINE_BYTES);
	while (arrived + dropped < LINES && fgets(line, sizeof line, log)) {
		if (strlen(line) == LINE_BYTES)
			arrived++;
		else
			dropped += strtol(line + strlen("<3>error: "), NULL, 10);
	}
	cr_assert(arrived > 0 && dropped > 0 && arrived + dropped == LINES);
	(void)fclose(log);
}
