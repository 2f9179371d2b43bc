/* log/net/nng_engine.c: see nng_engine.h. nng/supplemental/tls/engine.h describes the callbacks. nng calls those of a
 * connection under one lock, and keeps the configuration for as long as the connection. */
#include "log/net/nng_engine.h"

#include <assert.h>
#include <nng/supplemental/tls/engine.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "proto/base/map.h"

struct nng_engine_config {
	nng_tls_config *option; /* which contains this structure */
	struct tls *tls;	/* NULL in the default configuration that nng gives to each dialer */
	atomic_bool is_used, is_established, has_failed;
	struct mu_err failure; /* written once, before has_failed is set */
	atomic_int fd;	       /* -1 until it is known */
	nng_msg *_Atomic announced;
};

struct nng_tls_engine_config {
	struct nng_engine_config config;
};

struct nng_tls_engine_conn {
	void *socket;
	struct nng_engine_config *config;
	bool has_begun;
	struct mu_buf text, out; /* that nng has not taken yet, from these offsets on */
	size_t text_at, out_at;
	size_t sending_len; /* of the text whose records are in OUT */
};

/* nng has no call that gives the engine's part of a configuration, so config_init leaves it here. */
static _Thread_local struct nng_engine_config *newest_config;

/* ---- connections ---- */

static int flush(nng_tls_engine_conn *c)
{
	while (c->out_at < c->out.len) {
		size_t len = c->out.len - c->out_at;
		int rv = nng_tls_engine_send(c->socket, c->out.data + c->out_at, &len);

		if (rv)
			return rv;
		c->out_at += len;
	}
	mu_buf_reset(&c->out);
	c->out_at = 0;
	return 0;
}

static int take(nng_tls_engine_conn *c, struct mu_view received)
{
	if (atomic_load(&c->config->has_failed))
		return NNG_ECRYPTO;
	if (tls_receive(c->config->tls, received, &c->text, &c->out, &c->config->failure)) {
		atomic_store(&c->config->has_failed, true);
		return NNG_ECRYPTO;
	}
	int rv = flush(c);

	return rv == NNG_EAGAIN ? 0 : rv;
}

static int read_socket(nng_tls_engine_conn *c)
{
	uint8_t bytes[TLS_RECORD_BYTES];
	size_t len = sizeof bytes;
	int rv = nng_tls_engine_recv(c->socket, bytes, &len);
	struct pollfd hang_up = {.fd = atomic_load(&c->config->fd)};

	if (rv == NNG_EAGAIN && poll(&hang_up, 1, 0) > 0)
		return NNG_ECONNSHUT;
	return rv ? rv : take(c, (struct mu_view){bytes, len});
}

/* nng begins with a send, and never waits for this to succeed first. */
static int conn_handshake(nng_tls_engine_conn *c)
{
	int rv = 0;

	if (!c->has_begun) {
		c->has_begun = true;
		rv = take(c, (struct mu_view){0});
	}
	while (!rv && !tls_channel(c->config->tls))
		rv = read_socket(c);
	if (!rv)
		atomic_store(&c->config->is_established, true);
	return rv;
}

static int conn_recv(nng_tls_engine_conn *c, uint8_t *data, size_t *len)
{
	int rv = conn_handshake(c);

	while (!rv && c->text.len == 0)
		rv = read_socket(c);
	if (rv)
		return rv;
	*len = MIN(*len, c->text.len - c->text_at);
	memcpy(data, c->text.data + c->text_at, *len);
	c->text_at += *len;
	if (c->text_at == c->text.len) {
		mu_buf_reset(&c->text);
		c->text_at = 0;
	}
	return 0;
}

/* DATA is the hello, or the length that precedes the announced message. */
static int encrypt_message(nng_tls_engine_conn *c, struct mu_view data)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	nng_msg *message = atomic_exchange(&c->config->announced, NULL);

	mu_buf_add(&text, data.data, data.len);
	if (message) {
		mu_buf_add(&text, nng_msg_header(message), nng_msg_header_len(message));
		mu_buf_add(&text, nng_msg_body(message), nng_msg_len(message));
		assert(data.len == sizeof(uint64_t) && mu_get_be64(data.data) == text.len - data.len);
	}
	c->sending_len = text.len;
	return tls_send(c->config->tls, (struct mu_view){text.data, text.len}, &c->out, NULL) ? NNG_ECRYPTO
											      : 0;
}

/* After NNG_EAGAIN, nng calls again with the same bytes. */
static int conn_send(nng_tls_engine_conn *c, const uint8_t *data, size_t *len)
{
	int rv = conn_handshake(c);

	if (!rv && c->sending_len == 0)
		rv = encrypt_message(c, (struct mu_view){data, *len});
	if (rv)
		return rv;
	rv = flush(c);
	if (rv)
		return rv;
	*len = c->sending_len;
	c->sending_len = 0;
	return 0;
}

static int conn_init(nng_tls_engine_conn *c, void *socket, nng_tls_engine_config *config)
{
	if (!config->config.tls || atomic_exchange(&config->config.is_used, true))
		return NNG_ECLOSED;
	c->socket = socket;
	c->config = &config->config;
	return 0;
}

static void conn_fini(nng_tls_engine_conn *c)
{
	mu_buf_free(&c->text);
	mu_buf_free(&c->out);
}

/* Messages carry their length, so the end needs no alert. */
static void conn_close(nng_tls_engine_conn *c)
{
}

static bool conn_verified(nng_tls_engine_conn *c)
{
	return false;
}

/* ---- configurations ---- */

static int config_init(nng_tls_engine_config *config, nng_tls_mode mode)
{
	newest_config = &config->config;
	return mode == NNG_TLS_MODE_CLIENT ? 0 : NNG_ENOTSUP;
}

static void config_fini(nng_tls_engine_config *config)
{
	tls_free(config->config.tls);
}

/* nng sets the name and the mode of each dialer. A raw key has neither. */
static int config_server(nng_tls_engine_config *config, const char *name)
{
	return 0;
}

static int config_auth(nng_tls_engine_config *config, nng_tls_auth_mode mode)
{
	return 0;
}

int nng_engine_register(void)
{
	static nng_tls_engine_config_ops config_ops = {.size = sizeof(nng_tls_engine_config),
						       .init = config_init,
						       .fini = config_fini,
						       .server = config_server,
						       .auth = config_auth};
	static nng_tls_engine_conn_ops conn_ops = {.size = sizeof(nng_tls_engine_conn),
						   .init = conn_init,
						   .fini = conn_fini,
						   .close = conn_close,
						   .handshake = conn_handshake,
						   .recv = conn_recv,
						   .send = conn_send,
						   .verified = conn_verified};
	static const nng_tls_engine engine = {.version = NNG_TLS_ENGINE_VERSION,
					      .config_ops = &config_ops,
					      .conn_ops = &conn_ops,
					      .name = "GnuTLS",
					      .description = "TLS 1.3 with raw public keys"};

	return nng_tls_engine_register(&engine);
}

int nng_engine_config_new(const uint8_t *secret, struct nng_engine_config **ret, struct mu_err *err)
{
	struct tls *tls = NULL;
	nng_tls_config *option = NULL;
	int code = tls_client_new(secret, &tls, err);

	if (code)
		return code;
	int rv = nng_tls_config_alloc(&option, NNG_TLS_MODE_CLIENT);

	if (rv) {
		tls_free(tls);
		return mu_fail(err, MU_EDISABLED, "nng cannot use TLS: %s", nng_strerror(rv));
	}
	newest_config->option = option;
	newest_config->tls = tls;
	atomic_store(&newest_config->fd, -1);
	*ret = newest_config;
	return 0;
}

nng_tls_config *nng_engine_config_option(const struct nng_engine_config *config)
{
	return config->option;
}

const struct tls_channel *nng_engine_config_channel(const struct nng_engine_config *config)
{
	return atomic_load(&config->is_established) ? tls_channel(config->tls) : NULL;
}

const char *nng_engine_config_failure(const struct nng_engine_config *config)
{
	return atomic_load(&config->has_failed) ? config->failure.text : NULL;
}

void nng_engine_config_watch(struct nng_engine_config *config, int fd)
{
	atomic_store(&config->fd, fd);
}

void nng_engine_config_announce(struct nng_engine_config *config, nng_msg *message)
{
	atomic_store(&config->announced, message);
}

struct nng_engine_config *nng_engine_config_free(struct nng_engine_config *config)
{
	if (config)
		nng_tls_config_free(config->option);
	return NULL;
}
