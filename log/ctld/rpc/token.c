/* log/ctld/rpc/token.c: see token.h. */
#include "log/ctld/rpc/token.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "log/auth/user_cache.h"
#include "log/ctld/runtime/clock.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/runtime/req.h"
#include "log/ctld/runtime/revocations.h"
#include "log/ctld/runtime/tokens.h"
#include "log/os/diag.h"
#include "proto/base/credential.h"
#include "proto/value/units.h"

enum { DEFAULT_SEC = 1800, LOGIN_DEFAULT_SEC = 12 * 3600, LINK_SEC = 120, MAX_SEC = 365 * 86400 };

/* ---- issuing ---- */

static const char *parameter(struct ctl *c, struct ctl_req *req, enum mu_conf_word word)
{
	return mu_conf_word_text(sch_founded(c->st) ? sch_config(c->st) : c->conf, word, &req->arena);
}

static int check_right(struct ctl *c, struct ctl_req *req, uint32_t uid, struct mu_err *err)
{
	const Mu__Author *author = req->author;

	if (!c->keys.tokens)
		return mu_fail(err, MU_EDISABLED,
			       "Token authentication is disabled; set AuthAltTypes=auth/jwt in the "
			       "controllers' muster.conf to enable it");
	if (!author->has_uid || mu_credential_named(author->verifier) == MU_CREDENTIAL_TOKEN)
		return mu_fail(
		    err, MU_EPERM,
		    "Tokens are issued only to users who authenticate without a token; unset SLURM_JWT");
	if (uid != author->uid && !author->operator_)
		return mu_fail(err, MU_EPERM, "Only root and SlurmUser can create tokens for other users");
	if (ctl_revocations_of(uid).removed)
		return mu_fail(err, MU_EUSER, "uid %u has been removed from the user directory", uid);
	if (parameter(c, req, MU_WORD_AuthAltParameters_jwks) &&
	    !parameter(c, req, MU_WORD_AuthAltParameters_jwt_key))
		return mu_fail(err, MU_EDISABLED,
			       "Tokens come from this site's identity provider: AuthAltParameters "
			       "has jwks but no jwt_key");
	if (parameter(c, req, MU_WORD_AuthAltParameters_disable_token_creation) && !author->operator_)
		return mu_fail(err, MU_EPERM,
			       "Users cannot create tokens (AuthAltParameters=disable_token_creation); "
			       "ask an administrator for one");
	return 0;
}

/* slurm.conf(5): max_token_lifespan does not apply to SlurmUser. It also shortens the default. */
static int choose_lifespan(struct ctl *c, struct ctl_req *req, int64_t asked_sec, int64_t default_sec,
			   int64_t *ret_sec, struct mu_err *err)
{
	const char *text =
	    req->author->operator_ ? NULL : parameter(c, req, MU_WORD_AuthAltParameters_max_token_lifespan);
	int64_t max_sec = MAX_SEC;

	if (asked_sec < 0 || asked_sec > MAX_SEC)
		return mu_fail(err, MU_EINVAL, "The token lifespan must be between 1 second and 365 days");
	if (text &&
	    mu_number_parse("AuthAltParameters=max_token_lifespan", text, 1, INT32_MAX, &max_sec, err))
		return MU_EINVAL;
	if (asked_sec > max_sec)
		return mu_fail(err, MU_EINVAL,
			       "A lifespan of %lld s exceeds this cluster's max_token_lifespan; use "
			       "lifespan=%lld or less",
			       (long long)asked_sec, (long long)max_sec);
	*ret_sec = asked_sec ? asked_sec : MIN(default_sec, max_sec);
	return 0;
}

static int find_name(struct ctl_req *req, uint32_t uid, const char **ret, struct mu_err *err)
{
	struct user_record user;
	int code = user_cache_get(uid, &req->arena, &user, err);

	if (!code)
		*ret = user.name;
	/* With this code a command tries again. */
	return code && code != MU_EUSER ? MU_ENOTREADY : code;
}

/* If it returns false, it has refused and freed REQ. */
static bool spend_quota(struct ctl *c, struct ctl_req *req)
{
	if (req->author->operator_)
		return true;
	uint64_t owner = ctl_quota_owner(req->author->uid, false);

	if (ctl_quota_wait_msec(CTL_QUOTA_TOKENS, owner, ctl_mono_msec())) {
		ctl_req_over_quota(c, req, CTL_QUOTA_TOKENS, owner);
		return false;
	}
	ctl_quota_spend(CTL_QUOTA_TOKENS, owner, 1, ctl_mono_msec());
	return true;
}

static void issue(struct ctl *c, struct ctl_req *req, const char *arg, ctl_audit_fn *audit)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf token = {0};
	struct auth_jwt_claims claims = {.issued_sec = ctl_now_usec(c) / 1000000};
	struct mu_err err = {0};
	char *end = NULL;
	int64_t sec = strtoll(arg, &end, 10);

	claims.uid = *end == ' ' ? (uint32_t)strtoul(end + 1, &end, 10) : req->author->uid;
	int code = check_right(c, req, claims.uid, &err);
	if (!code)
		code = choose_lifespan(c, req, *end ? -1 : sec, DEFAULT_SEC, &sec, &err);
	if (!code)
		code = find_name(req, claims.uid, &claims.user, &err);
	if (c->keys.tokens && claims.uid != req->author->uid && code != MU_ENOTREADY)
		audit(c, req, !req->author->operator_);
	if (code) {
		ctl_req_fail(c, req, code, err.text);
		return;
	}
	if (!spend_quota(c, req))
		return;
	claims.expires_sec = claims.issued_sec + sec;
	claims.revoked_usec = ctl_revocations_of(claims.uid).revoked_usec;
	auth_jwt_issue(ctl_tokens_keys(), c->keys.cluster_secret, &claims, &token);
	diag_info("Issued a token for uid %u with a lifespan of %lld s, requested by %s.", claims.uid,
		  (long long)sec, req->author->user);
	ctl_req_fail(c, req, 0, (const char *)token.data);
}

bool ctl_token_is_verb(const Mu__Request *request, const char *verb)
{
	return request->ask_case == MU__REQUEST__ASK_CONTROL && request->control->verb &&
	       strcmp(request->control->verb, verb) == 0;
}

uint32_t ctl_token_recipient(const struct ctl_req *req)
{
	const char *arg = req->request->control->arg;
	const char *space = arg ? strchr(arg, ' ') : NULL;

	return space && req->author->operator_ ? (uint32_t)strtoul(space + 1, NULL, 10) : req->author->uid;
}

bool ctl_token_is_request(const struct ctl_req *req)
{
	return ctl_token_is_verb(req->request, "token") || ctl_token_is_verb(req->request, "whoami");
}

void ctl_token_answer(struct ctl *c, struct ctl_req *req, ctl_audit_fn *audit)
{
	const Mu__ControlAsk *ask = req->request->control;
	const Mu__Author *author = req->author;
	Mu__TokenDates dates = MU__TOKEN_DATES__INIT;
	Mu__Reply reply = MU__REPLY__INIT;

	if (strcmp(ask->verb, "token") == 0) {
		issue(c, req, ask->arg ? ask->arg : "", audit);
		return;
	}
	reply.text = mu_arena_printf(&req->arena, "%u %u %d %s", author->uid, author->gid,
				     !!author->operator_, author->user);
	reply.caller = req->author;
	dates.has_issued_sec = dates.has_void_until_sec = true;
	dates.issued_sec = req->who.stamp.issued_sec;
	dates.void_until_sec = ctl_revocations_of(author->uid).void_until_sec;
	reply.token_dates = req->who.credential == MU_CREDENTIAL_TOKEN ? &dates : NULL;
	ctl_req_answer(c, req, &reply);
}

/* ---- login links ---- */

enum { LINKS_MAX = 4096, USER_LINKS_MAX = 8 };

/* Those that have not been used. A free entry has expired. */
static struct link {
	struct mu_hash token;
	uint32_t uid;
	int64_t expires_msec, lifespan_sec;
	int64_t revoked_usec; /* a revocation after the link was made also voids the token that it gives */
} links[LINKS_MAX];
static int64_t last_link_serial;

/* A free entry, unless UID has its share or all are taken: then the one that expires first. */
static struct link *place_for_link(uint32_t uid)
{
	struct link *oldest = &links[0], *oldest_own = NULL;
	int64_t now_msec = ctl_mono_msec();
	unsigned own = 0;

	for (struct link *link = links; link < links + LINKS_MAX; link++) {
		if (link->expires_msec < oldest->expires_msec)
			oldest = link;
		if (link->uid != uid || link->expires_msec <= now_msec)
			continue;
		own++;
		if (!oldest_own || link->expires_msec < oldest_own->expires_msec)
			oldest_own = link;
	}
	return own < USER_LINKS_MAX ? oldest : oldest_own;
}

static void issue_link(struct ctl *c, struct ctl_req *req, struct auth_jwt_claims claims)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf token = {0};
	struct link link = {.uid = claims.uid, .expires_msec = ctl_mono_msec() + (int64_t)LINK_SEC * 1000};
	struct mu_err err = {0};

	if (check_right(c, req, claims.uid, &err) ||
	    choose_lifespan(c, req, req->request->login->lifespan_sec, LOGIN_DEFAULT_SEC, &link.lifespan_sec,
			    &err)) {
		ctl_req_fail(c, req, err.code, err.text);
		return;
	}
	if (!spend_quota(c, req))
		return;
	claims.link_serial = last_link_serial = MAX(last_link_serial + 1, ctl_now_usec(c));
	claims.expires_sec = claims.issued_sec + LINK_SEC;
	claims.revoked_usec = link.revoked_usec = ctl_revocations_of(claims.uid).revoked_usec;
	auth_jwt_issue(ctl_tokens_keys(), c->keys.cluster_secret, &claims, &token);
	mu_hash_bytes(token.data, token.len, &link.token);
	*place_for_link(link.uid) = link;
	ctl_req_fail(c, req, 0, (const char *)token.data);
}

static void redeem_link(struct ctl *c, struct ctl_req *req, struct auth_jwt_claims claims)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf token = {0};
	const char *text = req->request->login->link_token;
	struct link *link = links;
	struct mu_hash hash;

	mu_hash_bytes(text, strlen(text), &hash);
	while (link < links + LINKS_MAX && memcmp(&link->token, &hash, sizeof hash) != 0)
		link++;
	if (link == links + LINKS_MAX || link->expires_msec <= ctl_mono_msec() || link->uid != claims.uid) {
		ctl_req_fail(c, req, MU_EAUTH,
			     "This login link has been used or has expired; run muster web for a new one");
		return;
	}
	claims.expires_sec = claims.issued_sec + link->lifespan_sec;
	claims.revoked_usec = link->revoked_usec;
	auth_jwt_issue(ctl_tokens_keys(), c->keys.cluster_secret, &claims, &token);
	diag_info("Issued a token for uid %u with a lifespan of %lld s, for a login link.", claims.uid,
		  (long long)link->lifespan_sec);
	*link = (struct link){0};
	ctl_req_fail(c, req, 0, (const char *)token.data);
}

void ctl_token_login(struct ctl *c, struct ctl_req *req)
{
	struct auth_jwt_claims claims = {
	    .uid = req->author->uid, .user = req->author->user, .issued_sec = ctl_now_usec(c) / 1000000};

	if (req->request->login->link_token)
		redeem_link(c, req, claims);
	else
		issue_link(c, req, claims);
}

bool ctl_token_link_allows(const Mu__Request *request)
{
	return ctl_token_is_verb(request, "whoami") || request->ask_case == MU__REQUEST__ASK_LOGIN;
}

/* ---- the user of a request ---- */

struct identification {
	struct ctl *ctl;
	struct ctl_req *req;
	void (*next)(void *arg);
	void *arg;
};

static int find_uid(struct ctl *c, const char *name, uint32_t *ret, struct mu_err *err)
{
	int code = user_cache_get_uid(name, ret, err);

	if (code == MU_EUSER)
		return mu_fail(err, MU_EAUTH, "user %s is not known on controller %s", name, c->opt.name);
	if (code)
		mu_wrap(err, "Controller %s cannot identify you; try again later", c->opt.name);
	return code ? MU_ENOTREADY : 0;
}

/* Root and SlurmUser may act for another user, as an authenticating proxy does. */
static int switch_user(struct ctl *c, struct auth_who *who, struct mu_err *err)
{
	uint32_t uid = 0;
	int code = find_uid(c, who->as_user, &uid, err);

	if (code)
		return code;
	if (uid != who->uid && who->uid != 0 && who->uid != c->slurm_uid)
		return mu_fail(err, MU_EAUTH,
			       "the token does not belong to %s; only a token of root or SlurmUser can "
			       "act for another user",
			       who->as_user);
	who->uid = uid;
	who->as_user = NULL;
	return 0;
}

static void finish(void *arg)
{
	const struct identification *id = arg;
	struct auth_who *who = &id->req->who;
	struct mu_err err = {0};
	int code = who->token_user ? find_uid(id->ctl, who->token_user, &who->uid, &err) : 0;

	who->stamp.uid = who->uid;
	if (!code && who->unprivileged)
		code = ctl_tokens_check_provider_user(id->ctl, who->token_user, who->uid, &err);
	if (!code && who->as_user)
		code = switch_user(id->ctl, who, &err);
	if (code)
		ctl_req_fail(id->ctl, id->req, code, err.text);
	else
		id->next(id->arg);
}

static void wait_for_as_user(void *arg)
{
	const char *name = ((struct identification *)arg)->req->who.as_user;

	if (!name || !user_cache_wait_name(name, finish, arg))
		finish(arg);
}

void ctl_token_identify(struct ctl *c, struct ctl_req *req, void (*next)(void *arg), void *arg)
{
	struct identification *id = mu_arena_alloc(&req->arena, sizeof *id);

	*id = (struct identification){c, req, next, arg};
	if (!req->who.token_user || !user_cache_wait_name(req->who.token_user, wait_for_as_user, id))
		wait_for_as_user(id);
}
