#include <munge.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "log/auth/auth.h"
#include "log/auth/auth_parts.h"
#include "proto/base/alloc.h"

enum { TTL_MAX_SEC = 3600 }; /* munged allows no more */

/* libdrmaa reads the configuration while other threads make credentials. */
static pthread_mutex_t socket_lock = PTHREAD_MUTEX_INITIALIZER;
static char *socket_path;
static _Atomic int ttl_sec = AUTH_WINDOW_SEC;

void auth_munge_socket(const char *path)
{
	pthread_mutex_lock(&socket_lock);
	free(socket_path);
	socket_path = path ? strdup(path) : NULL;
	pthread_mutex_unlock(&socket_lock);
}

void auth_munge_info(const char *info)
{
	ttl_sec = AUTH_WINDOW_SEC;
	for (const char *p = info; p && *p; p += strcspn(p, ",") + (p[strcspn(p, ",")] == ',')) {
		char path[256];
		long ttl = strncasecmp(p, "ttl=", 4) == 0 ? strtol(p + 4, NULL, 10) : 0;
		if (ttl > 0)
			ttl_sec = ttl < TTL_MAX_SEC ? (int)ttl : TTL_MAX_SEC;
		if (strncasecmp(p, "socket=", 7) != 0)
			continue;
		snprintf(path, sizeof path, "%.*s", (int)strcspn(p + 7, ","), p + 7);
		auth_munge_socket(path);
	}
}

struct mu_hash auth__channel_mark(const char *purpose, const struct tls_channel *channel)
{
	struct mu_hasher hasher;
	struct mu_hash mark;

	mu_hasher_init(&hasher);
	mu_hasher_add(&hasher, purpose, strlen(purpose));
	mu_hasher_add(&hasher, channel->binding, sizeof channel->binding);
	mu_hasher_done(&hasher, &mark);
	return mark;
}

static munge_ctx_t new_context(void)
{
	munge_ctx_t m = mu_allocated(munge_ctx_create());
	pthread_mutex_lock(&socket_lock);
	if (socket_path)
		munge_ctx_set(m, MUNGE_OPT_SOCKET, socket_path);
	pthread_mutex_unlock(&socket_lock);
	return m;
}

int auth__munge_encode(const struct mu_hash *mark, struct mu_buf *out, struct mu_err *err)
{
	return auth__munge_encode_for(mark, (uint32_t)MUNGE_UID_ANY, out, err);
}

int auth__munge_encode_for(const struct mu_hash *mark, uint32_t uid, struct mu_buf *out, struct mu_err *err)
{
	char *text = NULL;
	munge_ctx_t m = new_context();
	/* The mark is no secret: the credential need not be encrypted, only authenticated. */
	munge_ctx_set(m, MUNGE_OPT_CIPHER_TYPE, MUNGE_CIPHER_NONE);
	munge_ctx_set(m, MUNGE_OPT_TTL, (int)ttl_sec);
	munge_ctx_set(m, MUNGE_OPT_UID_RESTRICTION, (uid_t)uid);
	munge_err_t r = munge_encode(&text, m, mark->b, sizeof mark->b);
	int code = 0;
	if (r != EMUNGE_SUCCESS) {
		const char *why = munge_ctx_strerror(m);
		code = mu_fail(err, MU_EAUTH,
			       "cannot create a MUNGE credential: %s (is munged running on this host?)",
			       why ? why : munge_strerror(r));
	} else {
		mu_buf_str(out, text);
	}
	free(text);
	munge_ctx_destroy(m);
	return code;
}

static enum mu_cause cause_of(munge_err_t r)
{
	if (r == EMUNGE_CRED_EXPIRED || r == EMUNGE_CRED_REWOUND)
		return MU_CAUSE_MUNGE_TIME;
	if (r == EMUNGE_CRED_INVALID)
		return MU_CAUSE_MUNGE_KEY;
	return r == EMUNGE_SOCKET ? MU_CAUSE_MUNGE_DOWN : MU_CAUSE_NONE;
}

int auth__munge_decode(struct mu_view credential, const struct mu_hash *mark, uint32_t *ret_uid,
		       uint32_t *ret_gid, bool *ret_again, struct mu_err *err)
{
	uid_t uid = (uid_t)-1;
	gid_t gid = (gid_t)-1;
	void *payload = NULL;
	int len = 0, code = 0;
	struct mu_buf text = {0};
	mu_buf_add(&text, credential.data, credential.len);
	munge_ctx_t m = new_context();
	munge_err_t r = munge_decode((char *)text.data, m, &payload, &len, &uid, &gid);
	if (r != EMUNGE_SUCCESS && r != EMUNGE_CRED_REPLAYED) {
		const char *why = munge_ctx_strerror(m);
		code = mu_fail_cause(err, MU_EAUTH, cause_of(r), "MUNGE rejected the credential: %s",
			       why ? why : munge_strerror(r));
	} else if (len != (int)sizeof mark->b || memcmp(payload, mark->b, sizeof mark->b) != 0) {
		code = mu_fail(err, MU_EAUTH, "the MUNGE credential was made for another connection");
	} else {
		*ret_uid = uid;
		*ret_gid = gid;
		*ret_again = r == EMUNGE_CRED_REPLAYED;
	}
	free(payload);
	mu_buf_free(&text);
	munge_ctx_destroy(m);
	return code;
}

int auth_munge_check(struct mu_err *err)
{
	struct mu_buf credential MU_CLEANUP(mu_buf_free) = {0};
	const struct mu_hash mark = {0};
	uint32_t uid, gid;
	bool replayed;
	int code = auth__munge_encode(&mark, &credential, err);

	if (code)
		return code;
	return auth__munge_decode((struct mu_view){credential.data, credential.len}, &mark, &uid, &gid,
				  &replayed, err);
}
