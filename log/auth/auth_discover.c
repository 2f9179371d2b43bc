/* log/auth/auth_discover.c: see auth_discover.h. */
#include "log/auth/auth_discover.h"

#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "log/auth/auth_parts.h"
#include "log/auth/auth_rotation.h"
#include "log/auth/envelope.h"

enum { REASON_MAX = 200 };

static const char client_purpose[] = "muster-key-request-2", server_purpose[] = "muster-key-reply-2";

/* ---- servers ---- */

static int make_proof(const Mu__Envelope *request, const struct tls_channel *channel, struct mu_buf *out,
		      struct mu_err *err)
{
	struct mu_hash mark = auth__channel_mark(client_purpose, channel);
	uint32_t uid = 0, gid = 0;
	bool is_repeated = false;
	int code = auth__munge_decode(envelope_view(request->munge), &mark, &uid, &gid, &is_repeated, err);

	if (code)
		return code;
	mark = auth__channel_mark(server_purpose, channel);
	return auth__munge_encode_for(&mark, uid, out, err);
}

bool auth_discover_answer(const struct auth_keys *keys, bool may_tell_rotations, struct mu_view request,
			  const struct wire_peer *peer, struct mu_buf *out)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf proof = {0};
	Mu__Envelope asked, reply = MU__ENVELOPE__INIT;
	struct mu_err err = {0};

	if (!peer->has_tls || envelope_parse(request, &asked, NULL) || !asked.has_about_key)
		return false;
	reply.has_about_key = true;
	if (!asked.has_munge) {
		if (may_tell_rotations || !keys->rotations.len)
			ENVELOPE_SET(&reply, rotations, keys->rotations);
	} else if (make_proof(&asked, &peer->channel, &proof, &err) == 0) {
		ENVELOPE_SET(&reply, munge, ((struct mu_view){proof.data, proof.len}));
	} else {
		reply.has_cause = true;
		reply.cause = err.cause;
		ENVELOPE_SET(&reply, body, ((struct mu_view){(const uint8_t *)err.text, strlen(err.text)}));
	}
	envelope_pack(&reply, out);
	return true;
}

enum mu_cause auth_discover_read_note(struct mu_view request, char ret_node[AUTH_NODE_MAX + 1])
{
	Mu__Envelope note;

	if (envelope_parse(request, &note, NULL) || !note.has_node ||
	    (note.cause != MU_CAUSE_MUNGE_KEY && note.cause != MU_CAUSE_MUNGE_TIME))
		return MU_CAUSE_NONE;
	memcpy(ret_node, note.node.data, note.node.len);
	ret_node[note.node.len] = '\0';
	return note.cause;
}

/* ---- clients ---- */

/* RET_REPLY points into RECEIVED. */
static int ask(struct dialog_link *link, Mu__Envelope *request, struct mu_buf *received,
	       Mu__Envelope *ret_reply, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};

	envelope_pack(request, &bytes);
	int code =
	    link->exchange(link, (struct mu_view){bytes.data, bytes.len}, DIALOG_NO_EFFECT, received, err);

	return code ? code : envelope_parse((struct mu_view){received->data, received->len}, ret_reply, err);
}

static bool has_current_key(const struct dialog_link *link, const uint8_t trusted[32])
{
	uint8_t current[TLS_KEY_BYTES];

	auth_rotation_current(trusted, current);
	return memcmp(link->channel.peer_key, current, sizeof current) == 0;
}

int auth_discover_check_server(struct dialog_link *link, const uint8_t trusted[32], struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf received = {0};
	Mu__Envelope request = MU__ENVELOPE__INIT, reply;

	if (has_current_key(link, trusted))
		return 0;
	request.has_about_key = true;
	int code = ask(link, &request, &received, &reply, err);

	if (code)
		return code;
	if (!reply.has_rotations)
		return mu_fail(err, MU_EBUSY,
			       "%s has another key than cluster.pub, and is overloaded or has no leader yet",
			       link->address);
	auth_rotation_learn(trusted, envelope_view(reply.rotations));
	if (has_current_key(link, trusted))
		return 0;
	return mu_fail_cause(
	    err, MU_EAUTH, MU_CAUSE_CLUSTER_KEY,
	    "%s does not have this cluster's key; check its address, and that cluster.pub in "
	    "MusterKeyDir is the controllers'",
	    link->address);
}

/* The text of a refusal is not authenticated, so only printable characters of it are shown. */
int auth__report_key_refusal(const char *server, enum mu_cause cause, struct mu_view text, struct mu_err *err)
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

int auth__report_no_key(const char *server, struct mu_err *err)
{
	return mu_fail(
	    err, MU_EVERSION,
	    "%s did not send the cluster key: it may be overloaded; try again, or copy cluster.pub from a "
	    "controller to MusterKeyDir on this host",
	    server);
}

int auth_discover_server(struct dialog_link *link, uint8_t ret_public[32], uint32_t *ret_uid,
			 struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf credential = {0}, received = {0};
	Mu__Envelope request = MU__ENVELOPE__INIT, reply;
	struct mu_hash mark = auth__channel_mark(client_purpose, &link->channel);
	uint32_t gid = 0;
	bool is_repeated = false;
	int code = auth__munge_encode(&mark, &credential, err);

	if (code)
		return code;
	request.has_about_key = true;
	ENVELOPE_SET(&request, munge, ((struct mu_view){credential.data, credential.len}));
	code = ask(link, &request, &received, &reply, err);
	if (code)
		return code;
	if (!reply.has_about_key)
		return auth__report_no_key(link->address, err);
	if (!reply.has_munge)
		return auth__report_key_refusal(link->address, reply.cause, envelope_view(reply.body), err);
	mark = auth__channel_mark(server_purpose, &link->channel);
	code = auth__munge_decode(envelope_view(reply.munge), &mark, ret_uid, &gid, &is_repeated, err);
	if (code) {
		(void)mu_wrap(err, "checking the cluster key from %s", link->address);
		return code;
	}
	memcpy(ret_public, link->channel.peer_key, TLS_KEY_BYTES);
	return 0;
}

int auth_discover_send_note(struct dialog_link *link, const char *node, enum mu_cause cause,
			    struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf received = {0};
	Mu__Envelope note = MU__ENVELOPE__INIT, reply;

	ENVELOPE_SET(&note, node, ((struct mu_view){(const uint8_t *)node, strlen(node)}));
	note.has_cause = true;
	note.cause = cause;
	return ask(link, &note, &received, &reply, err);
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
