/* log/net/tls.c: see tls.h. */
#include "log/net/tls.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "log/net/tls_library.h"
#include "proto/base/alloc.h"

enum {
	RECORD_OVERHEAD_BYTES = 22,
	/* GnuTLS would collect a handshake message of up to 16 MiB, also after the handshake. Ours take under 1 KiB. */
	BYTES_WITHOUT_TEXT_MAX = TLS_RECORD_BYTES + 8192
};

static const char algorithms[] = "NONE:+VERS-TLS1.3:+AES-256-GCM:+CHACHA20-POLY1305:+AEAD:+GROUP-X25519:"
				 "+SIGN-EDDSA-ED25519:+CTYPE-SRV-RAWPK:+CTYPE-CLI-RAWPK";
static const char binding_label[] = "EXPORTER-Channel-Binding";

/* What precedes the 32 bytes of an Ed25519 key in DER: RFC 8410, sections 4 and 7. */
static const uint8_t public_prefix[] = {0x30, 0x2a, 0x30, 0x05, 0x06, 0x03,
					0x2b, 0x65, 0x70, 0x03, 0x21, 0x00};
static const uint8_t secret_prefix[] = {0x30, 0x2e, 0x02, 0x01, 0x00, 0x30, 0x05, 0x06,
					0x03, 0x2b, 0x65, 0x70, 0x04, 0x22, 0x04, 0x20};

/* One side's key and algorithms. */
struct settings {
	const struct tls_library *gnutls;
	gnutls_certificate_credentials_t credentials;
	gnutls_priority_t priority;
};

struct tls_server {
	struct settings settings;
	bool needs_client_key;
};

struct tls {
	const struct tls_library *gnutls;
	gnutls_session_t session;
	struct settings own; /* of a client; a server's connections share theirs */
	bool needs_peer_key, is_established, has_failed;
	struct tls_channel channel;
	size_t
	    bytes_without_text; /* that GnuTLS has read: of handshake messages, and of an incomplete record */
	/* During a call: what GnuTLS has yet to read, and where it writes. */
	struct mu_view input;
	struct mu_buf *output;
};

/* ---- settings ---- */

static int set_key(const struct settings *s, const uint8_t secret[64])
{
	uint8_t public_der[sizeof public_prefix + TLS_KEY_BYTES],
	    secret_der[sizeof secret_prefix + TLS_KEY_BYTES];

	memcpy(mempcpy(public_der, public_prefix, sizeof public_prefix), secret + TLS_KEY_BYTES,
	       TLS_KEY_BYTES);
	memcpy(mempcpy(secret_der, secret_prefix, sizeof secret_prefix), secret, TLS_KEY_BYTES);
	int rc = s->gnutls->certificate_set_rawpk_key_mem(
	    s->credentials, &(gnutls_datum_t){public_der, sizeof public_der},
	    &(gnutls_datum_t){secret_der, sizeof secret_der}, GNUTLS_X509_FMT_DER, NULL,
	    GNUTLS_KEY_DIGITAL_SIGNATURE, NULL, 0, 0);

	explicit_bzero(secret_der, sizeof secret_der);
	return rc;
}

static void settings_done(const struct settings *s)
{
	if (s->credentials)
		s->gnutls->certificate_free_credentials(s->credentials);
	if (s->priority)
		s->gnutls->priority_deinit(s->priority);
}

static int settings_init(const uint8_t *secret, struct settings *ret, struct mu_err *err)
{
	struct settings s = {.gnutls = tls_library_load(err)};

	if (!s.gnutls)
		return MU_EDISABLED;
	int rc = s.gnutls->certificate_allocate_credentials(&s.credentials);

	if (rc >= 0)
		rc = s.gnutls->priority_init(&s.priority, algorithms, NULL);
	if (rc >= 0 && secret)
		rc = set_key(&s, secret);
	if (rc < 0) {
		settings_done(&s);
		return mu_fail(
		    err, MU_EDISABLED,
		    "GnuTLS cannot use TLS 1.3 with X25519 and Ed25519 (%s); allow them in this host's "
		    "cryptographic policy",
		    s.gnutls->strerror(rc));
	}
	*ret = s;
	return 0;
}

int tls_server_new(const uint8_t secret[64], bool needs_client_key, struct tls_server **ret,
		   struct mu_err *err)
{
	struct tls_server server = {.needs_client_key = needs_client_key};
	int code = settings_init(secret, &server.settings, err);

	if (code)
		return code;
	*ret = mu_malloc(sizeof server);
	**ret = server;
	return 0;
}

struct tls_server *tls_server_free(struct tls_server *server)
{
	if (server)
		settings_done(&server->settings);
	free(server);
	return NULL;
}

/* ---- connections ---- */

static ssize_t pull(gnutls_transport_ptr_t arg, void *data, size_t size)
{
	struct tls *t = arg;
	size_t len = MIN(size, t->input.len);

	if (len == 0) {
		t->gnutls->transport_set_errno(t->session, EAGAIN);
		return -1;
	}
	if (t->bytes_without_text + len > BYTES_WITHOUT_TEXT_MAX) {
		t->gnutls->transport_set_errno(t->session, EMSGSIZE);
		return -1;
	}
	t->bytes_without_text += len;
	memcpy(data, t->input.data, len);
	t->input.data += len;
	t->input.len -= len;
	return (ssize_t)len;
}

static ssize_t push(gnutls_transport_ptr_t arg, const void *data, size_t size)
{
	const struct tls *t = arg;

	mu_buf_add(t->output, data, size);
	return (ssize_t)size;
}

static struct tls *connection_new(const struct settings *s, unsigned side)
{
	const struct tls_library *gnutls = s->gnutls;
	struct tls *t = mu_calloc(1, sizeof *t);

	t->gnutls = gnutls;
	/* With valid settings, these fail only for want of memory. */
	if (gnutls->init(&t->session, side | GNUTLS_NONBLOCK | GNUTLS_ENABLE_RAWPK | GNUTLS_NO_TICKETS) ||
	    gnutls->priority_set(t->session, s->priority) ||
	    gnutls->credentials_set(t->session, GNUTLS_CRD_CERTIFICATE, s->credentials))
		abort();
	gnutls->handshake_set_timeout(t->session, 0); /* The callers have deadlines. */
	gnutls->transport_set_ptr(t->session, t);
	gnutls->transport_set_pull_function(t->session, pull);
	gnutls->transport_set_push_function(t->session, push);
	return t;
}

struct tls *tls_accept(const struct tls_server *server)
{
	struct tls *t = connection_new(&server->settings, GNUTLS_SERVER);

	t->needs_peer_key = server->needs_client_key;
	t->gnutls->certificate_server_set_request(t->session, t->needs_peer_key ? GNUTLS_CERT_REQUIRE
										: GNUTLS_CERT_REQUEST);
	return t;
}

int tls_client_new(const uint8_t *secret, struct tls **ret, struct mu_err *err)
{
	struct settings settings;
	int code = settings_init(secret, &settings, err);

	if (code)
		return code;
	struct tls *t = connection_new(&settings, GNUTLS_CLIENT);

	t->own = settings;
	t->needs_peer_key = true;
	*ret = t;
	return 0;
}

struct tls *tls_free(struct tls *t)
{
	if (!t)
		return NULL;
	t->gnutls->deinit(t->session);
	settings_done(&t->own);
	free(t);
	return NULL;
}

/* Tells the peer of the GnuTLS error RC, unless it came from the peer. */
static int fail(struct tls *t, int rc, struct mu_err *err)
{
	const char *what = t->is_established ? "the TLS connection" : "the TLS 1.3 handshake";

	if (rc == GNUTLS_E_FATAL_ALERT_RECEIVED || rc == GNUTLS_E_WARNING_ALERT_RECEIVED) {
		const char *alert = t->gnutls->alert_get_name(t->gnutls->alert_get(t->session));

		return mu_fail(err, MU_EPROTO, "the peer ended %s: %s", what,
			       alert ? alert : "unknown alert");
	}
	(void)t->gnutls->alert_send_appropriate(t->session, rc);
	return mu_fail(err, MU_EPROTO, "%s failed: %s", what, t->gnutls->strerror(rc));
}

/* Anything but a raw Ed25519 key counts as no key. */
static void read_peer_key(struct tls *t)
{
	unsigned count = 0;
	const gnutls_datum_t *der = t->gnutls->certificate_get_peers(t->session, &count);
	bool is_raw = t->gnutls->certificate_type_get2(t->session, GNUTLS_CTYPE_PEERS) == GNUTLS_CRT_RAWPK;

	if (!is_raw || !der || count != 1 || der->size != sizeof public_prefix + TLS_KEY_BYTES ||
	    memcmp(der->data, public_prefix, sizeof public_prefix) != 0)
		return;
	t->channel.has_peer_key = true;
	memcpy(t->channel.peer_key, der->data + sizeof public_prefix, TLS_KEY_BYTES);
}

/* GNUTLS_E_AGAIN can also follow a record that needs no action, while more input waits. */
static bool has_more_to_read(const struct tls *t, ssize_t rc)
{
	return rc == GNUTLS_E_AGAIN && t->input.len > 0;
}

static int continue_handshake(struct tls *t, struct mu_err *err)
{
	int rc;

	do
		rc = t->gnutls->handshake(t->session);
	while (has_more_to_read(t, rc));
	if (rc == GNUTLS_E_AGAIN)
		return 0;
	if (rc < 0)
		return fail(t, rc, err);
	read_peer_key(t);
	if (t->needs_peer_key && !t->channel.has_peer_key)
		return fail(t, GNUTLS_E_UNSUPPORTED_CERTIFICATE_TYPE, err);
	rc = t->gnutls->prf_rfc5705(t->session, strlen(binding_label), binding_label, 0, NULL,
				    TLS_BINDING_BYTES, (char *)t->channel.binding);
	if (rc < 0)
		return fail(t, rc, err);
	t->is_established = true;
	return 0;
}

static int read_records(struct tls *t, struct mu_buf *text, struct mu_err *err)
{
	uint8_t record[TLS_RECORD_BYTES];

	/* Each call takes one whole record, so GnuTLS keeps no text back. */
	while (t->input.len > 0) {
		ssize_t rc = t->gnutls->record_recv(t->session, record, sizeof record);

		if (rc == GNUTLS_E_AGAIN)
			continue;
		if (rc == 0)
			return mu_fail(err, MU_EIO, "the peer closed the TLS connection");
		if (rc < 0)
			return fail(t, (int)rc, err);
		mu_buf_add(text, record, (size_t)rc);
		t->bytes_without_text -= MIN(t->bytes_without_text, (size_t)rc + RECORD_OVERHEAD_BYTES);
	}
	return 0;
}

int tls_receive(struct tls *t, struct mu_view received, struct mu_buf *text, struct mu_buf *out,
		struct mu_err *err)
{
	if (t->has_failed)
		return mu_fail(err, MU_EPROTO, "the TLS connection has failed");
	t->input = received;
	t->output = out;
	int code = t->is_established ? 0 : continue_handshake(t, err);

	if (!code && t->is_established)
		code = read_records(t, text, err);
	t->has_failed = code != 0;
	t->input = (struct mu_view){0};
	t->output = NULL;
	return code;
}

const struct tls_channel *tls_channel(const struct tls *t)
{
	return t->is_established ? &t->channel : NULL;
}

int tls_send(struct tls *t, struct mu_view text, struct mu_buf *out, struct mu_err *err)
{
	int code = 0;

	assert(t->is_established);
	t->output = out;
	for (size_t at = 0; at < text.len && !code;) {
		ssize_t rc = t->gnutls->record_send(t->session, text.data + at, text.len - at);

		if (rc < 0)
			code = fail(t, (int)rc, err);
		else
			at += (size_t)rc;
	}
	t->output = NULL;
	return code;
}
