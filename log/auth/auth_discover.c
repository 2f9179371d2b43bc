/* log/auth/auth_discover.c: see auth_discover.h. */
#include "log/auth/auth_discover.h"

#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "log/auth/auth_parts.h"
#include "log/auth/auth_rotation.h"
#include "log/os/clock.h"
#include "log/os/nss.h"

#define MAGIC "MUSTKEY1"

enum {
	MAGIC_BYTES = sizeof MAGIC - 1,
	KEY_BYTES = 32,
	CREDENTIAL_MAX = 4096,
	REASON_MAX = 200,
	SERVERS_MAX = 16,
	STATUS_KEY = 0,
	STATUS_REFUSED = 1 /* plus the enum mu_cause */
};

struct exchange {
	uint8_t nonce[KEY_BYTES], secret[KEY_BYTES];
};

/* What a credential proves. KEY is NULL in a request. */
static void make_mark(const uint8_t *nonce, const uint8_t *key, struct mu_hash *ret)
{
	const char *label = key ? "muster-key-reply-1" : "muster-key-request-1";
	struct mu_hasher hasher;

	mu_hasher_init(&hasher);
	mu_hasher_add(&hasher, label, strlen(label));
	mu_hasher_add(&hasher, nonce, KEY_BYTES);
	if (key)
		mu_hasher_add(&hasher, key, KEY_BYTES);
	mu_hasher_done(&hasher, ret);
}

static bool has_magic(struct mu_view message)
{
	return message.len > MAGIC_BYTES && memcmp(message.data, MAGIC, MAGIC_BYTES) == 0;
}

static struct mu_view skip(struct mu_view view, size_t bytes)
{
	assert(bytes <= view.len);
	return (struct mu_view){view.data + bytes, view.len - bytes};
}

/* ---- server ---- */

/* A replayed request is answered too: only the owner of the nonce can open the reply. */
static int seal_key(const struct auth_keys *keys, struct mu_view request, struct mu_buf *out,
		    struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf plain = {0};
	struct mu_hash mark;
	uint32_t uid = 0, gid = 0;
	bool replayed = false;

	if (request.len <= KEY_BYTES || request.len > KEY_BYTES + CREDENTIAL_MAX)
		return mu_fail(err, MU_EPROTO, "malformed key request");
	if (!keys->has_secret)
		return mu_fail_cause(err, MU_EAUTH, MU_CAUSE_CLUSTER_KEY, "the server has no cluster key");
	make_mark(request.data, NULL, &mark);
	int code = auth__munge_decode(skip(request, KEY_BYTES), &mark, &uid, &gid, &replayed, err);
	if (code)
		return code;
	mu_buf_add(&plain, keys->cluster_public, KEY_BYTES);
	make_mark(request.data, keys->cluster_public, &mark);
	code = auth__munge_encode_for(&mark, uid, &plain, err);
	if (code)
		return code;
	auth__sodium();
	if (crypto_box_seal(mu_buf_grow(out, plain.len + crypto_box_SEALBYTES), plain.data, plain.len,
			    request.data))
		return mu_fail(err, MU_EPROTO, "malformed key request");
	return 0;
}

bool auth_discover_answer(const struct auth_keys *keys, struct mu_view request, struct mu_buf *out)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf sealed = {0};
	struct mu_err err = {0};

	if (!has_magic(request))
		return false;
	uint8_t status = seal_key(keys, skip(request, MAGIC_BYTES), &sealed, &err)
			     ? STATUS_REFUSED + err.cause
			     : STATUS_KEY;
	mu_buf_add(out, MAGIC, MAGIC_BYTES);
	mu_buf_add(out, &status, 1);
	if (status == STATUS_KEY)
		mu_buf_add(out, sealed.data, sealed.len);
	else
		mu_buf_str(out, err.text);
	return true;
}

/* ---- client ---- */

static bool is_user(const char *name, uint32_t uid)
{
	uint32_t found = 0;

	return nss_user_id(name, &found) && found == uid;
}

static int check_sender(const char *server, uint32_t uid, const char *slurm_user, struct mu_err *err)
{
	if (uid == 0 || is_user(slurm_user ? slurm_user : "slurm", uid))
		return 0;
	return mu_fail_cause(
	    err, MU_EAUTH, MU_CAUSE_SENDER_UID,
	    "the cluster key from %s was sent by uid %u, not by root or %s%s; give SlurmUser the "
	    "same uid on all hosts, or copy cluster.pub from a controller to MusterKeyDir",
	    server, uid, slurm_user ? "SlurmUser " : "the local account ", slurm_user ? slurm_user : "slurm");
}

/* The text of a refusal is not authenticated, so only printable characters of it are shown. */
static int report_refusal(const char *server, enum mu_cause cause, struct mu_view text, struct mu_err *err)
{
	char reason[REASON_MAX + 1];
	size_t len = text.len < REASON_MAX ? text.len : REASON_MAX;

	for (size_t i = 0; i < len; i++)
		reason[i] = (char)(isascii(text.data[i]) && isprint(text.data[i]) ? text.data[i] : '?');
	reason[len] = '\0';
	return mu_fail_cause(
	    err, MU_EAUTH, cause,
	    "%s refused to send the cluster key: %s; check that both hosts run munged with the same "
	    "key and that their clocks agree",
	    server, reason);
}

static int open_reply(const char *server, const struct exchange *x, struct mu_view reply,
		      const char *slurm_user, uint8_t ret_public[32], struct mu_err *err)
{
	uint8_t plain[KEY_BYTES + CREDENTIAL_MAX];
	struct mu_hash mark;
	uint32_t uid = UINT32_MAX, gid = UINT32_MAX;
	bool replayed = false;

	if (!has_magic(reply))
		return mu_fail(
		    err, MU_EVERSION,
		    "%s did not send the cluster key: it may be overloaded; "
		    "try again, or copy cluster.pub from a controller to MusterKeyDir on this host",
		    server);
	struct mu_view rest = skip(reply, MAGIC_BYTES + 1);
	if (reply.data[MAGIC_BYTES] != STATUS_KEY)
		return report_refusal(server, reply.data[MAGIC_BYTES] - STATUS_REFUSED, rest, err);
	if (rest.len <= crypto_box_SEALBYTES + KEY_BYTES || rest.len > crypto_box_SEALBYTES + sizeof plain ||
	    crypto_box_seal_open(plain, rest.data, rest.len, x->nonce, x->secret))
		return mu_fail_cause(err, MU_EAUTH, MU_CAUSE_CLUSTER_KEY,
				     "the cluster key from %s does not answer this request", server);
	make_mark(x->nonce, plain, &mark);
	struct mu_view credential = {plain + KEY_BYTES, rest.len - crypto_box_SEALBYTES - KEY_BYTES};
	int code = auth__munge_decode(credential, &mark, &uid, &gid, &replayed, err);
	if (code) {
		mu_wrap(err, "checking the cluster key from %s", server);
		return code;
	}
	code = check_sender(server, uid, slurm_user, err);
	if (!code)
		memcpy(ret_public, plain, KEY_BYTES);
	return code;
}

static int make_request(struct exchange *x, struct mu_buf *out, struct mu_err *err)
{
	struct mu_hash mark;

	auth__sodium();
	crypto_box_keypair(x->nonce, x->secret);
	make_mark(x->nonce, NULL, &mark);
	mu_buf_add(out, MAGIC, MAGIC_BYTES);
	mu_buf_add(out, x->nonce, KEY_BYTES);
	return auth__munge_encode(&mark, out, err);
}

/* One bad server must not lock a host out, so each is asked until one that was asked before answers again. */
int auth_discover(struct wire_client *wire, const char *slurm_user, unsigned timeout_msec,
		  uint8_t ret_public[32], struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf request = {0}, reply = {0};
	int64_t deadline_usec = clock_mono_usec() + (int64_t)timeout_msec * 1000;
	char first[320] = "";
	struct exchange x;
	int code = make_request(&x, &request, err);

	if (code)
		return code;
	for (unsigned asked = 0; asked < SERVERS_MAX; asked++) {
		mu_buf_reset(&reply);
		int sent = wire_request(wire, (struct mu_view){request.data, request.len},
					(unsigned)clock_left_msec(deadline_usec), &reply, code ? NULL : err);
		const char *server = wire_client_address(wire);

		if (sent || strcmp(server, first) == 0)
			return code ? code : sent;
		if (!asked)
			(void)snprintf(first, sizeof first, "%s", server);
		code = open_reply(server, &x, (struct mu_view){reply.data, reply.len}, slurm_user, ret_public,
				  err);
		if (!code)
			break;
		wire_client_rotate(wire);
	}
	return code;
}

static const struct {
	const char *magic; /* of MAGIC_BYTES */
	enum mu_cause cause;
} notes[] = {{"MUSTNOTE", MU_CAUSE_MUNGE_KEY}, {"MUSTTIME", MU_CAUSE_MUNGE_TIME}};

void auth_discover_send_note(struct wire_client *wire, const char *node, enum mu_cause cause,
			     unsigned timeout_msec)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf note = {0}, reply = {0};

	for (size_t i = 0; i < sizeof notes / sizeof *notes; i++)
		if (notes[i].cause == cause)
			mu_buf_printf(&note, "%s%s", notes[i].magic, node);
	if (note.len)
		(void)wire_request(wire, (struct mu_view){note.data, note.len}, timeout_msec, &reply, NULL);
}

enum mu_cause auth_discover_read_note(struct mu_view request, char ret_node[AUTH_NODE_MAX + 1])
{
	if (request.len <= MAGIC_BYTES || request.len > MAGIC_BYTES + AUTH_NODE_MAX)
		return MU_CAUSE_NONE;
	struct mu_view name = skip(request, MAGIC_BYTES);

	for (size_t i = 0; i < sizeof notes / sizeof *notes; i++) {
		if (memcmp(request.data, notes[i].magic, MAGIC_BYTES) != 0)
			continue;
		memcpy(ret_node, name.data, name.len);
		ret_node[name.len] = '\0';
		return notes[i].cause;
	}
	return MU_CAUSE_NONE;
}

int auth_discover_local(const char *key_dir, struct auth_keys *keys, struct mu_err *err)
{
	char path[PATH_MAX];

	(void)snprintf(path, sizeof path, "%s/cluster.pub", key_dir);
	auth_rotation_keep_in(key_dir);
	keys->has_public = false;
	if (access(path, R_OK)) {
		if (errno == ENOENT)
			return 0;
		return mu_fail_cause(
		    err, MU_EPERM, MU_CAUSE_CLUSTER_KEY,
		    "cannot read the cluster key %s: %s; let all users read it (chmod 755 '%s'; "
		    "chmod 644 '%s')",
		    path, strerror(errno), key_dir, path);
	}
	int code = auth_load_public(path, keys->cluster_public, err);
	keys->has_public = code == 0;
	if (code && err)
		err->cause = MU_CAUSE_CLUSTER_KEY;
	return code;
}

int auth_discover_key(const char *key_dir, struct wire_client *wire, const char *slurm_user,
		      unsigned timeout_msec, struct auth_keys *keys, struct mu_err *err)
{
	int code = keys->has_public ? 0 : auth_discover_local(key_dir, keys, err);

	if (code || keys->has_public)
		return code;
	code = auth_discover(wire, slurm_user, timeout_msec, keys->cluster_public, err);
	keys->has_public = code == 0;
	return code;
}
