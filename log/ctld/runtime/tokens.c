/* log/ctld/runtime/tokens.c: see tokens.h. */
#include "log/ctld/runtime/tokens.h"

#include <string.h>
#include <strings.h>

#include "log/os/diag.h"
#include "proto/config/conf.h"

static struct auth_jwt keys;

const struct auth_jwt *ctl_tokens_keys(void)
{
	return &keys;
}

const char *ctl_tokens_parameter(const Mu__Config *conf, const char *name, struct mu_arena *arena)
{
	char *rest = mu_arena_strdup(arena, mu_conf_get(conf, "AuthAltParameters", ""));

	for (char *value; (value = strsep(&rest, ","));) {
		const char *word = strsep(&value, "=");

		if (strcasecmp(word + strspn(word, " "), name) == 0)
			return value ? value : "";
	}
	return NULL;
}

void ctl_tokens_review(const Mu__Config *conf, mu_conf_report report, void *arg)
{
	static const char *const known[] = {
	    "disable_token_creation", "max_token_lifespan", "jwt_key",	   "jwks",
	    "userclaimfield",	      "jwks_audience",	    "jwks_issuer", "jwks_allow_root",
	    "jwks_default_claims"};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	char *rest = mu_arena_strdup(&arena, mu_conf_get(conf, "AuthAltParameters", ""));

	/* A misspelled restriction would leave tokens open. */
	for (char *value; (value = strsep(&rest, ","));) {
		const char *word = strsep(&value, "=");
		size_t i = 0;

		word += strspn(word, " ");
		while (i < sizeof known / sizeof *known && strcasecmp(word, known[i]) != 0)
			i++;
		if (*word && i == sizeof known / sizeof *known)
			report(arg, MU_CONF_WARNING,
			       mu_arena_printf(
				   &arena,
				   "AuthAltParameters: ignoring the unknown option %s; see muster.conf(5)",
				   word));
	}
	if (!ctl_tokens_parameter(conf, "jwks", &arena))
		return;
	if (!ctl_tokens_parameter(conf, "jwks_audience", &arena))
		report(
		    arg, MU_CONF_WARNING,
		    "AuthAltParameters: the identity provider's tokens for other applications are accepted; "
		    "set jwks_audience to this cluster's client ID");
	if (!ctl_tokens_parameter(conf, "jwks_issuer", &arena))
		report(arg, MU_CONF_WARNING,
		       "AuthAltParameters: tokens of every issuer that uses the keys in jwks are accepted; "
		       "set jwks_issuer to the provider's issuer URL");
}

static void log_finding(void *arg, enum mu_conf_finding kind, const char *text)
{
	diag_error("%s.", text);
}

void ctl_tokens_load(struct ctl *c)
{
	struct mu_err err = {0};

	auth_jwt_init(&keys);
	if (!strcasestr(mu_conf_get(c->conf, "AuthAltTypes", ""), "auth/jwt"))
		return;
	ctl_tokens_review(c->conf, log_finding, NULL);
	const char *shared = ctl_tokens_parameter(c->conf, "jwt_key", &keys.arena);
	const char *jwks = ctl_tokens_parameter(c->conf, "jwks", &keys.arena);
	/* slurm.conf(5): with jwks, no shared key is loaded by default. */
	const char *path =
	    shared || jwks ? shared : mu_arena_printf(&keys.arena, "%s/jwt_hs256.key", c->state_dir);
	int code = path ? auth_jwt_load_shared_key(&keys, path, &err) : 0;

	if (code && (shared || code != MU_ENOENT))
		diag_error("AuthAltParameters: jwt_key: %s. Tokens signed with that key are refused.",
			   err.text);
	if (jwks && auth_jwt_load_jwks(&keys, jwks, &err))
		diag_error("AuthAltParameters: jwks: %s. RS256 tokens are refused.", err.text);
	keys.user_claim = ctl_tokens_parameter(c->conf, "userclaimfield", &keys.arena);
	keys.audiences = ctl_tokens_parameter(c->conf, "jwks_audience", &keys.arena);
	keys.issuers = ctl_tokens_parameter(c->conf, "jwks_issuer", &keys.arena);
	keys.allow_root = mu_conf_has_word(c->conf, "AuthAltParameters", "jwks_allow_root");
	keys.default_claims = mu_conf_has_word(c->conf, "AuthAltParameters", "jwks_default_claims");
	c->keys.tokens = &keys.checker;
}
