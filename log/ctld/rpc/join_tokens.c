/* log/ctld/rpc/join_tokens.c: see join_tokens.h. */
#include "log/ctld/rpc/join_tokens.h"

#include <string.h>

#include "log/ctld/runtime/post.h"

enum { TOKENS_MAX = 256, ROUNDING_SEC = 1 /* a token's own expiry is rounded up */ };

/* A free entry has expired. */
static struct entry {
	struct mu_hash token;
	int64_t expires_msec;
	char host[sizeof((struct auth_who){0}).host]; /* empty: not used yet */
} entries[TOKENS_MAX];

static bool is_open(const struct entry *e)
{
	return e->expires_msec > ctl_mono_msec();
}

int ctl_join_tokens_add(const struct mu_hash *token, int64_t lifetime_sec, struct mu_err *err)
{
	for (struct entry *e = entries; e < entries + TOKENS_MAX; e++) {
		if (is_open(e))
			continue;
		*e = (struct entry){.token = *token,
				    .expires_msec = ctl_mono_msec() + (lifetime_sec + ROUNDING_SEC) * 1000};
		return 0;
	}
	return mu_fail(err, MU_ELIMIT,
		       "%d join tokens are open; run `muster controller token --revoke` first", TOKENS_MAX);
}

int ctl_join_tokens_use(const struct auth_who *who, struct mu_err *err)
{
	for (struct entry *e = entries; e < entries + TOKENS_MAX; e++) {
		if (!is_open(e) || memcmp(&e->token, &who->join_token, sizeof e->token) != 0)
			continue;
		if (*e->host && strcmp(e->host, who->host) != 0)
			return mu_fail(
			    err, MU_EAUTH,
			    "the join token has been used by the host at %s; create one for each host "
			    "with `muster controller token`",
			    e->host);
		memcpy(e->host, who->host, sizeof e->host);
		return 0;
	}
	return mu_fail(
	    err, MU_EAUTH,
	    "the join token has been revoked, or its controller has restarted since; create a new one "
	    "with `muster controller token`");
}

unsigned ctl_join_tokens_revoke(void)
{
	unsigned count = 0;

	for (const struct entry *e = entries; e < entries + TOKENS_MAX; e++)
		if (is_open(e))
			count++;
	memset(entries, 0, sizeof entries);
	return count;
}
