/* The controller's mailbox: calls posted by any thread run on the loop's thread, in each sender's order. */
#include <criterion/criterion.h>

#include "log/ctld/runtime/ctld.h"
#include "log/ctld/runtime/post.h"
#include "tests/log/ctld/busy_replica.h"

enum { SENDERS = 4, ITEMS = 20000 };

static struct ctl controller;
static char items[SENDERS * ITEMS];
static size_t next_item[SENDERS], received;
static pthread_t loop_thread;

static void receive(struct ctl *c, void *arg)
{
	size_t index = (size_t)((char *)arg - items);
	cr_assert(pthread_equal(pthread_self(), loop_thread));
	cr_assert_eq(index % ITEMS, next_item[index / ITEMS]);
	next_item[index / ITEMS]++;
	if (++received == sizeof items)
		uv_stop(&c->loop);
}

static void *send_all(void *first)
{
	for (size_t i = 0; i < ITEMS; i++)
		ctl_post(&controller, receive, (char *)first + i);
	return NULL;
}

Test(post, keeps_order)
{
	pthread_t threads[SENDERS];
	cr_assert_eq(uv_loop_init(&controller.loop), 0);
	ctl_post_init(&controller);
	controller.replica =
	    (struct log_replica *)&controller; /* see busy_replica.c: each batch is interrupted */
	loop_thread = pthread_self();
	send_all(items); /* before the loop runs */
	for (size_t i = 1; i < SENDERS; i++)
		cr_assert_eq(pthread_create(&threads[i], NULL, send_all, items + i * ITEMS), 0);
	uv_run(&controller.loop, UV_RUN_DEFAULT);
	for (size_t i = 1; i < SENDERS; i++)
		pthread_join(threads[i], NULL);
	cr_assert_eq(received, sizeof items);
}

Test(post, large_work_waits_for_exactly_one_long_iteration)
{
	uint64_t put_off_in = 0;
	cr_assert_eq(uv_loop_init(&controller.loop), 0);
	ctl_post_init(&controller);
	controller.replica = (struct log_replica *)&controller;
	for (int round = 0; round < 3; round++) {
		cr_assert(ctl_should_put_off(&controller, &put_off_in));
		cr_assert(ctl_should_put_off(&controller, &put_off_in));
		busy_replica_next_iteration();
		cr_assert_not(ctl_should_put_off(&controller, &put_off_in));
	}
}
