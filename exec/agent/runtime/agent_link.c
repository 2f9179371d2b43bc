/* exec/agent/runtime/agent_link.c: a thread that carries one request at a time to whichever controller answers. */
#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "exec/agent/runtime/agent.h"
#include "exec/agent/runtime/agent_clock.h"
#include "exec/agent/runtime/agent_link.h"
#include "log/client/client.h"
#include "log/os/clock.h"
#include "log/os/diag.h"
#include "log/net/req_client.h"
#include "proto/schema/pb.h"
#include "proto/schema/request.h"

struct agent_link {
	pthread_t thread;
	pthread_mutex_t lock;
	pthread_cond_t work;
	struct req_client *client;
	const struct auth_keys *keys;
	char node[256];
	int wake_fd;
	enum { LINK_IDLE, LINK_ASKED, LINK_ANSWERED } state;
	unsigned timeout_msec;
	bool polls;
	size_t followed; /* the last polled_address that it has turned to */
	int64_t sent_usec; /* clock_boot_usec() */
	struct mu_buf body, reply;
	int code;
	struct mu_err err;
};

/* Where the last poll was served. The other links follow, instead of each waiting for a failed controller. */
static size_t polled_address;

static int send_dialog(void *client, const struct dialog *dialog, unsigned timeout_msec, struct mu_err *err)
{
	return req_client_request(client, dialog, timeout_msec, err);
}

static int exchange(struct agent_link *l, struct mu_buf *reply, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf answer = {0};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const struct client_route route = {
	    .keys = l->keys, .sender.node = l->node, .send = send_dialog, .arg = l->client, .timeout_msec = l->timeout_msec};
	struct mu_view body = {l->body.data, l->body.len};
	int code = client_exchange_bytes(&route, body, &answer, &arena, &body, err);
	if (code == 0)
		mu_buf_add(reply, body.data, body.len);
	return code;
}

static void *run(void *arg)
{
	struct agent_link *l = arg;
	pthread_mutex_lock(&l->lock);
	for (;;) {
		if (l->state != LINK_ASKED) {
			pthread_cond_wait(&l->work, &l->lock);
			continue;
		}
		pthread_mutex_unlock(&l->lock);
		struct mu_err err = {0};
		mu_buf_reset(&l->reply);
		int code = exchange(l, &l->reply, &err);
		if (code)
			req_client_rotate(l->client);
		pthread_mutex_lock(&l->lock);
		l->code = code;
		l->err = err;
		l->state = LINK_ANSWERED;
		uint64_t one = 1;
		if (write(l->wake_fd, &one, sizeof one) < 0 && errno != EAGAIN)
			diag_error("cannot wake the event loop: %s", strerror(errno));
	}
	return NULL;
}

struct agent_link *agent_link_new(const char *const *addresses, size_t count, const struct auth_keys *keys,
				  const char *node, int wake_fd)
{
	struct agent_link *l = calloc(1, sizeof *l);
	if (!l)
		abort();
	pthread_mutex_init(&l->lock, NULL);
	pthread_cond_init(&l->work, NULL);
	l->client = req_client_new(addresses, count);
	l->keys = keys;
	l->wake_fd = wake_fd;
	memccpy(l->node, node, 0, sizeof l->node - 1);
	if (pthread_create(&l->thread, NULL, run, l))
		abort();
	return l;
}

bool agent_link_idle(struct agent_link *l)
{
	pthread_mutex_lock(&l->lock);
	bool idle = l->state == LINK_IDLE;
	pthread_mutex_unlock(&l->lock);
	return idle;
}

void agent_link_ask(struct agent_link *l, const Mu__Request *request, unsigned patience_msec, unsigned timeout_msec)
{
	pthread_mutex_lock(&l->lock);
	mu_buf_reset(&l->body);
	mu_request_pack(request, &l->body);
	l->timeout_msec = timeout_msec;
	l->polls = request->ask_case == MU__REQUEST__ASK_POLL;
	l->sent_usec = clock_boot_usec();
	req_client_set_patience(l->client, patience_msec);
	if (l->followed != polled_address)
		req_client_select(l->client, polled_address);
	l->followed = polled_address;
	l->state = LINK_ASKED;
	pthread_cond_signal(&l->work);
	pthread_mutex_unlock(&l->lock);
}

bool agent_link_take(struct agent_link *l, struct mu_arena *arena, int *ret_code, Mu__Reply **ret,
		     struct mu_err *err)
{
	pthread_mutex_lock(&l->lock);
	bool there = l->state == LINK_ANSWERED;
	if (there) {
		l->state = LINK_IDLE;
		*ret_code = l->code;
		*err = l->err;
		*ret = NULL;
		if (l->code == 0) {
			*ret = (Mu__Reply *)mu_pb_unpack(&mu__reply__descriptor, l->reply.data, l->reply.len,
							 arena);
			if (!*ret)
				*ret_code = mu_fail(err, MU_EPROTO, "the controller's reply is malformed");
		}
	}
	pthread_mutex_unlock(&l->lock);
	if (!there || !*ret)
		return there;
	agent_clock_learn(*ret, l->sent_usec);
	if (l->polls && !(*ret)->code)
		polled_address = l->followed = req_client_current(l->client);
	/* MU_EAUTH may be that controller's fault. */
	if ((*ret)->code == MU_ENOTLEADER || (*ret)->code == MU_ENOTREADY || (*ret)->code == MU_EAUTH)
		req_client_rotate(l->client);
	return there;
}

void agent_link_turn_away(struct agent_link *l)
{
	req_client_rotate(l->client);
}
