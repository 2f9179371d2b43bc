/* exec/agent/launch/health_probe.c: see health_probe.h. The steps of a probe run on the threads of nng. */
#include "exec/agent/launch/health_probe.h"

#include <nng/nng.h>
#include <nng/supplemental/http/http.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#include "exec/common/spool.h"
#include "proto/base/alloc.h"

enum { STATUS_BYTES = sizeof "HTTP/1.1 2" - 1, READS_MAX = 16 };

struct health_probe {
	nng_url *url;
	nng_http_client *client;
	nng_http_req *request;
	nng_http_conn *connection;
	nng_aio *aio;
	enum { CONNECTING, WRITING, READING_STATUS, READING_REST } step;
	unsigned reads;
	int64_t end_boot_usec;
	char status[STATUS_BYTES], rest[4096];
	_Atomic enum health_verdict verdict;
};

/* The parser of nng would store all headers that a server sends. */
static bool is_success(const char status[STATUS_BYTES])
{
	return memcmp(status, "HTTP/1.1 2", STATUS_BYTES) == 0 ||
	       memcmp(status, "HTTP/1.0 2", STATUS_BYTES) == 0;
}

static void set_buffer(struct health_probe *p, void *buffer, size_t size)
{
	(void)nng_aio_set_iov(p->aio, 1, &(nng_iov){buffer, size});
}

/* The rest is read only so that the server can send it without an error. */
static void take_next_step(void *arg)
{
	struct health_probe *p = arg;
	int64_t left_msec = (p->end_boot_usec - exe_boot_usec()) / 1000;
	bool has_failed = nng_aio_result(p->aio) != 0;

	if (p->step == CONNECTING && !has_failed)
		p->connection = nng_aio_get_output(p->aio, 0);
	if (has_failed || left_msec <= 0 || p->reads == READS_MAX) {
		atomic_store(&p->verdict, is_success(p->status) ? HEALTH_GOOD : HEALTH_BAD);
		return;
	}
	nng_aio_set_timeout(p->aio, (nng_duration)left_msec);
	if (p->step == CONNECTING) {
		p->step = WRITING;
		nng_http_conn_write_req(p->connection, p->request, p->aio);
	} else if (p->step == WRITING) {
		p->step = READING_STATUS;
		set_buffer(p, p->status, sizeof p->status);
		nng_http_conn_read_all(p->connection, p->aio);
	} else {
		p->step = READING_REST;
		p->reads++;
		set_buffer(p, p->rest, sizeof p->rest);
		nng_http_conn_read(p->connection, p->aio);
	}
}

struct health_probe *health_probe_start(uint32_t port, const char *path)
{
	struct health_probe *p = mu_calloc(1, sizeof *p);
	char address[32];

	(void)snprintf(address, sizeof address, "http://127.0.0.1:%u/", port);
	if (nng_url_parse(&p->url, address) || nng_http_client_alloc(&p->client, p->url) ||
	    nng_http_req_alloc(&p->request, p->url) || nng_http_req_set_uri(p->request, path) ||
	    nng_http_req_set_header(p->request, "Connection", "close") ||
	    nng_aio_alloc(&p->aio, take_next_step, p)) {
		health_probe_free(p);
		return NULL;
	}
	p->end_boot_usec = exe_boot_usec() + HEALTH_PROBE_MSEC * INT64_C(1000);
	nng_aio_set_timeout(p->aio, HEALTH_PROBE_MSEC);
	nng_http_client_connect(p->client, p->aio);
	return p;
}

enum health_verdict health_probe_verdict(const struct health_probe *probe)
{
	return atomic_load(&probe->verdict);
}

void health_probe_free(struct health_probe *probe)
{
	if (!probe)
		return;
	if (probe->aio)
		nng_aio_free(probe->aio);
	if (probe->connection)
		nng_http_conn_close(probe->connection);
	if (probe->request)
		nng_http_req_free(probe->request);
	if (probe->client)
		nng_http_client_free(probe->client);
	if (probe->url)
		nng_url_free(probe->url);
	free(probe);
}
