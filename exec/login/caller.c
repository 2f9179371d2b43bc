/* exec/login/caller.c: see caller.h. */
#include "exec/login/caller.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "log/net/stream_secure.h"
#include "log/os/clock.h"
#include "proto/base/map.h"

enum { SEARCH_USEC = 3000000, PORTS_MAX = 16 };

struct search {
	char host[64]; /* numeric */
	uint32_t client_port, server_port;
	int64_t deadline_usec;
};

struct call {
	int fd;
	struct stream_reader reader;
	struct stream_handshake *handshake;
	struct mu_buf out;
};

static void call_done(struct call *call)
{
	if (call->fd >= 0)
		close(call->fd);
	stream_reader_free(&call->reader);
	stream_handshake_free(&call->handshake);
	mu_buf_free(&call->out);
}

static unsigned msec_left(const struct search *s)
{
	return (unsigned)clock_left_msec(s->deadline_usec);
}

/* Sends what is queued. True if the answer is of KIND. */
static bool exchange(const struct search *s, struct call *call, uint8_t kind, struct stream_frame *ret)
{
	return stream_send(call->fd, &call->reader, &call->out, NULL) == 0 &&
	       stream_read_frame(call->fd, &call->reader, msec_left(s), ret, NULL) == 0 && ret->kind == kind;
}

static bool agent_confirms(const struct search *s, const Mu__AttemptOrder *job, uint32_t port)
{
	MU_CLEANUP(call_done) struct call call = {.fd = -1};
	char address[sizeof s->host + 32];
	struct stream_frame f;
	uint8_t request[12];

	(void)snprintf(address, sizeof address, strchr(s->host, ':') ? "tcp://[%s]:%u" : "tcp://%s:%u",
		       s->host, port);
	if (!msec_left(s) || stream_connect(address, msec_left(s), &call.fd, NULL) ||
	    !exchange(s, &call, STREAM_HELLO, &f))
		return false;
	call.handshake = stream_secure_hello(job->job_key.data, job->job, &call.out);
	/* The client may have used any of its addresses, so any node that has the job's key is accepted. */
	if (!exchange(s, &call, STREAM_SECURE, &f) ||
	    stream_secure_take_reply(call.handshake, NULL, f.payload, &call.reader, &call.out, NULL))
		return false;
	mu_put_be32(request, job->job);
	mu_put_be32(request + 4, s->client_port);
	mu_put_be32(request + 8, s->server_port);
	stream_put(&call.out, STREAM_CALLER, 0, request, sizeof request);
	return exchange(s, &call, STREAM_GRANTED, &f);
}

/* Tries each port that the job's nodes use. At most sites that is one. */
static bool comes_from(const struct search *s, const Mu__AttemptOrder *job)
{
	uint32_t tried[PORTS_MAX];
	size_t count = 0;

	for (size_t i = 0; i < job->n_peer && count < PORTS_MAX && job->job_key.len == STREAM_KEY; i++) {
		uint32_t port = job->peer[i]->port;
		size_t k = 0;

		while (k < count && tried[k] != port)
			k++;
		if (k < count)
			continue;
		tried[count++] = port;
		if (agent_confirms(s, job, port))
			return true;
	}
	return false;
}

const struct node_job *caller_find(const struct node_job *jobs, const char *connection)
{
	struct search s = {.deadline_usec = clock_mono_usec() + SEARCH_USEC};
	char client_port[8], server_port[8];

	if (!connection || sscanf(connection, "%63s %7s %*s %7s", s.host, client_port, server_port) != 3)
		return NULL;
	s.client_port = (uint32_t)strtoul(client_port, NULL, 10);
	s.server_port = (uint32_t)strtoul(server_port, NULL, 10);
	/* Under inetd, sshd gives UNKNOWN for the address. */
	if (!strpbrk(s.host, ".:"))
		return NULL;
	for (const struct node_job *job = jobs; job; job = job->next)
		if (comes_from(&s, job->record->order))
			return job;
	return NULL;
}
