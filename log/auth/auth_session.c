#include "log/auth/auth_session.h"

#include <sodium.h>
#include <string.h>

#include "log/auth/auth_parts.h"
#include "log/auth/auth_rotation.h"
#include "proto/base/map.h"

static const uint8_t magic[8] = {0, 'M', 'U', 'S', 'E', 'S', 'S', '1'};
static const int64_t usec_per_sec = 1000000;

enum {
	NONCE_BYTES = crypto_aead_xchacha20poly1305_ietf_NPUBBYTES,
	TAG_BYTES = crypto_aead_xchacha20poly1305_ietf_ABYTES,
	TICKET_AT = sizeof magic,
	TIME_AT = TICKET_AT + sizeof((struct auth_session *)0)->ticket,
	LENGTH_AT = TIME_AT + 8,
	NAME_AT = LENGTH_AT + 1
};
_Static_assert(NONCE_BYTES == sizeof((struct auth_node_link *)0)->nonce &&
		   NONCE_BYTES <= sizeof(struct mu_hash),
	       "a nonce fits");

static int64_t expiry_usec(const struct auth_session *session)
{
	return (int64_t)mu_get_be64(session->ticket);
}

/* Writes a new nonce and the box of BODY to TO. */
static void encrypt_to(uint8_t *to, const struct auth_session *session, struct mu_view context,
		       struct mu_view body)
{
	randombytes_buf(to, NONCE_BYTES);
	(void)crypto_aead_xchacha20poly1305_ietf_encrypt(to + NONCE_BYTES, NULL, body.data, body.len,
							 context.data, context.len, NULL, to, session->key);
}

/* Opens the nonce and box at offset AT of BYTES. */
static bool decrypt_at(struct mu_view bytes, size_t at, const struct auth_session *session,
		       struct mu_view context, struct mu_arena *arena, struct mu_view *ret_body)
{
	if (bytes.len < at + NONCE_BYTES + TAG_BYTES)
		return false;
	size_t len = bytes.len - at - NONCE_BYTES - TAG_BYTES;
	uint8_t *body = mu_arena_alloc(arena, len);

	if (crypto_aead_xchacha20poly1305_ietf_decrypt(body, NULL, NULL, bytes.data + at + NONCE_BYTES,
						       len + TAG_BYTES, context.data, context.len,
						       bytes.data + at, session->key) != 0)
		return false;
	*ret_body = (struct mu_view){body, len};
	return true;
}

static bool has_magic(struct mu_view bytes)
{
	return bytes.len >= sizeof magic && memcmp(bytes.data, magic, sizeof magic) == 0;
}

int auth_session_seal_request(struct auth_node_link *link, const struct auth_keys *keys, const char *node,
			      int64_t now_usec, struct mu_view body, struct mu_buf *out, struct mu_err *err)
{
	uint8_t current[32];

	/* Whoever has a retired key can derive its sessions. */
	auth_rotation_current(link->sent.cluster_public, current);
	if (memcmp(current, link->sent.cluster_public, sizeof current) != 0)
		link->has_session = false;
	/* The controllers' clocks may be a window ahead. */
	link->in_session =
	    link->has_session && now_usec + AUTH_WINDOW_SEC * usec_per_sec < expiry_usec(&link->session);
	if (!link->in_session)
		return auth_seal_node(keys, node, now_usec, body, out, &link->sent, err);
	size_t name_len = strnlen(node, AUTH_NODE_MAX);
	size_t head_len = NAME_AT + name_len;
	uint8_t *head = mu_buf_grow(out, head_len + NONCE_BYTES + body.len + TAG_BYTES);

	memcpy(head, magic, sizeof magic);
	memcpy(head + TICKET_AT, link->session.ticket, sizeof link->session.ticket);
	mu_put_be64(head + TIME_AT, (uint64_t)now_usec);
	head[LENGTH_AT] = (uint8_t)name_len;
	memcpy(head + NAME_AT, node, name_len);
	encrypt_to(head + head_len, &link->session, (struct mu_view){head, head_len}, body);
	memcpy(link->nonce, head + head_len, NONCE_BYTES);
	return 0;
}

int auth_session_open_reply(struct auth_node_link *link, const struct auth_keys *keys, struct mu_view bytes,
			    struct mu_arena *arena, struct mu_view *ret_body, struct mu_err *err)
{
	if (!link->in_session)
		return auth_open_reply(keys, &link->sent, bytes, arena, ret_body, err);
	if (has_magic(bytes) && decrypt_at(bytes, sizeof magic, &link->session,
					   (struct mu_view){link->nonce, NONCE_BYTES}, arena, ret_body))
		return 0;
	link->has_session = false;
	return mu_fail(err, MU_EAUTH, "the controller did not accept the node's session");
}

void auth_session_adopt(struct auth_node_link *link, struct mu_view grant)
{
	if (grant.len != sizeof link->session)
		return;
	memcpy(&link->session, grant.data, grant.len);
	link->has_session = true;
}

bool auth_session_is_request(struct mu_view bytes)
{
	return has_magic(bytes);
}

static void derive_key(const struct auth_keys *keys, const uint8_t node_public[32], struct auth_who *who)
{
	static const char label[] = "muster-node-session-1";
	crypto_generichash_state hash;

	crypto_generichash_init(&hash, keys->cluster_secret, crypto_sign_SEEDBYTES, sizeof who->session.key);
	crypto_generichash_update(&hash, (const uint8_t *)label, sizeof label);
	crypto_generichash_update(&hash, who->session.ticket, sizeof who->session.ticket);
	crypto_generichash_update(&hash, node_public, 32);
	crypto_generichash_update(&hash, (const uint8_t *)who->node, strlen(who->node) + 1);
	crypto_generichash_update(&hash, (const uint8_t *)who->host, strlen(who->host) + 1);
	crypto_generichash_final(&hash, who->session.key, sizeof who->session.key);
	sodium_memzero(&hash, sizeof hash);
}

/* Keeps the key that a look-up gave. A second look-up could give a new key, and so its session to the holder of the old one. */
struct key_lookup {
	auth_node_key lookup;
	void *arg;
	uint8_t key[32];
};

static int look_up_key(void *arg, const char *node, uint8_t ret_public[32])
{
	struct key_lookup *l = arg;
	int code = l->lookup ? l->lookup(l->arg, node, l->key) : MU_ENOENT;

	memcpy(ret_public, l->key, sizeof l->key);
	return code;
}

static bool open_request(const struct auth_keys *keys, struct mu_view bytes, int64_t now_usec,
			 struct key_lookup *lookup, struct mu_arena *arena, struct auth_who *who,
			 struct mu_view *ret_body)
{
	if (!keys->has_secret || bytes.len < NAME_AT || bytes.len < (size_t)NAME_AT + bytes.data[LENGTH_AT])
		return false;
	size_t head_len = (size_t)NAME_AT + bytes.data[LENGTH_AT];
	int64_t sent_usec = (int64_t)mu_get_be64(bytes.data + TIME_AT);
	int64_t window_usec = AUTH_WINDOW_SEC * usec_per_sec;
	uint8_t node_public[32];

	memcpy(who->session.ticket, bytes.data + TICKET_AT, sizeof who->session.ticket);
	memcpy(who->node, bytes.data + NAME_AT, head_len - NAME_AT);
	if (now_usec > expiry_usec(&who->session) || sent_usec < now_usec - window_usec ||
	    sent_usec > now_usec + window_usec || look_up_key(lookup, who->node, node_public))
		return false;
	derive_key(keys, node_public, who);
	if (!decrypt_at(bytes, head_len, &who->session, (struct mu_view){bytes.data, head_len}, arena,
			ret_body))
		return false;
	memcpy(who->request.b, bytes.data + head_len, NONCE_BYTES);
	return true;
}

int auth_session_verify(const struct auth_keys *keys, struct mu_view bytes, const struct wire_peer *peer,
			int64_t now_usec, auth_node_key lookup, void *arg, struct mu_arena *arena,
			struct auth_who *ret_who, struct mu_view *ret_body, struct mu_err *err)
{
	struct key_lookup used = {.lookup = lookup, .arg = arg};
	/* For a request in a session this fails, and gives the anonymous sender and its address. */
	int code = auth_verify(keys, bytes, peer, now_usec, look_up_key, &used, arena, ret_who, ret_body,
			       has_magic(bytes) ? NULL : err);

	if (has_magic(bytes)) {
		struct auth_who who = *ret_who;

		if (!open_request(keys, bytes, now_usec, &used, arena, &who, ret_body))
			return mu_fail(err, MU_EAUTH, "the node's session is not valid");
		who.is_node = who.encrypted = true;
		who.uid = who.gid = 0;
		who.session_use = AUTH_SESSION_USED;
		who.credential = MU_CREDENTIAL_NODE_KEY;
		*ret_who = who;
		return 0;
	}
	if (code == 0 && ret_who->is_node && ret_who->encrypted) {
		mu_put_be64(ret_who->session.ticket, (uint64_t)(now_usec + AUTH_SESSION_SEC * usec_per_sec));
		randombytes_buf(ret_who->session.ticket + 8, sizeof ret_who->session.ticket - 8);
		derive_key(keys, used.key, ret_who);
		ret_who->session_use = AUTH_SESSION_GRANTED;
	}
	return code;
}

void auth_session_seal_reply(const struct auth_who *who, struct mu_view body, struct mu_buf *out)
{
	mu_buf_add(out, magic, sizeof magic);
	encrypt_to(mu_buf_grow(out, NONCE_BYTES + body.len + TAG_BYTES), &who->session,
		   (struct mu_view){who->request.b, NONCE_BYTES}, body);
}
