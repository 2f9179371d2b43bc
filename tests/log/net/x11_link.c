/* log/net/x11_link.c on the submit host, against a node that keeps the protocol and one that breaks it. */
#include "log/net/x11_link.h"

#include <criterion/criterion.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

struct frame {
	uint8_t kind;
	uint16_t channel;
	uint32_t len;
	int repeat;
};

struct host {
	struct x11_link *link;
	int node, display; /* the test's ends */
};

static int connect_display(void *arg, const uint8_t start[X11_SETUP_KEPT])
{
	struct host *h = arg;
	int pair[2];

	cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair), 0);
	if (h->display >= 0)
		close(h->display);
	h->display = pair[0];
	return pair[1];
}

static void host_open(struct host *h)
{
	struct stream_reader reader = {0};
	int pair[2];

	cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair), 0);
	*h = (struct host){x11_link_new(pair[1], &reader, NULL, connect_display, h), pair[0], -1};
}

static void host_close(struct host *h)
{
	x11_link_free(h->link);
	close(h->node);
	if (h->display >= 0)
		close(h->display);
}

/* Sends the frame, whose payload is all ones, and serves the link until it is idle. False if it has ended. */
static bool deliver(struct host *h, const struct frame *f)
{
	static uint8_t ones[STREAM_MAX];
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};
	struct pollfd watched[X11_LINK_WATCHED];

	memset(ones, 1, sizeof ones);
	stream_put(&out, f->kind, f->channel, ones, f->len);
	for (int i = 0; i <= f->repeat; i++) {
		cr_assert_eq(stream_write_all(h->node, out.data, out.len, NULL), 0);
		while (poll(watched, x11_link_watch(h->link, watched), 0) > 0)
			if (!x11_link_serve(h->link, watched))
				return false;
	}
	return true;
}

Test(x11_link, violations_end_the_link)
{
	static const struct frame open = {STREAM_X11_OPEN, 1, X11_SETUP_KEPT, 0};
	static const struct frame rows[] = {
	    {STREAM_X11_OPEN, 1, X11_SETUP_KEPT, 0},		/* in use */
	    {STREAM_X11_OPEN, X11_CHANNELS, X11_SETUP_KEPT, 0}, /* out of range */
	    {STREAM_X11_OPEN, 2, X11_SETUP_KEPT - 1, 0},
	    {STREAM_X11_DATA, 2, 1, 0}, /* not open */
	    {STREAM_X11_DATA, STREAM_ALL, 1, 0},
	    {STREAM_X11_DATA, 1, STREAM_MAX, 1000}, /* beyond its credit: the display reads nothing */
	    {STREAM_CREDIT_GRANT, 1, 3, 0},
	    {STREAM_CREDIT_GRANT, 1, 4, 0}, /* more than was spent */
	    {STREAM_X11_CLOSE, 1, 0, 1},    /* twice */
	    {STREAM_STDOUT, 1, 1, 0},
	};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		struct host h;

		host_open(&h);
		cr_assert(deliver(&h, &open));
		cr_expect_not(deliver(&h, &rows[i]), "row %zu was accepted", i);
		host_close(&h);
	}
}

Test(x11_link, data_arrives_before_the_close_and_the_channel_is_reused)
{
	struct host h;
	uint8_t got[8];

	host_open(&h);
	for (int round = 0; round < 2; round++) {
		cr_assert(deliver(&h, &(struct frame){STREAM_X11_OPEN, 0, X11_SETUP_KEPT, 0}));
		cr_assert(deliver(&h, &(struct frame){STREAM_X11_DATA, 0, 3, 0}));
		cr_assert(deliver(&h, &(struct frame){STREAM_X11_CLOSE, 0, 0, 0}));
		cr_assert_eq(read(h.display, got, sizeof got), 3);
		cr_assert_eq(read(h.display, got, sizeof got), 0);
	}
	host_close(&h);
}
