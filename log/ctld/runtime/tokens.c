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

void ctl_tokens_review(const Mu__Config *conf, mu_conf_report report, void *arg)
{
	if (!mu_conf_AuthAltParameters_jwks(conf))
		return;
	if (!mu_conf_AuthAltParameters_jwks_audience(conf))
		report(
		    arg, MU_CONF_WARNING,
		    "AuthAltParameters: the identity provider's tokens for other applications are accepted; "
		    "set jwks_audience to this cluster's client ID");
	if (!mu_conf_AuthAltParameters_jwks_issuer(conf))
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
	if (!strcasestr(mu_conf_AuthAltTypes(c->conf), "auth/jwt"))
		return;
	ctl_tokens_review(c->conf, log_finding, NULL);
	/* The parser has said this before the log file was open. */
	char *rest = mu_arena_strdup(&keys.arena, mu_conf_AuthAltParameters(c->conf));
	for (char *word; (word = strsep(&rest, ","));)
		if (*word && mu_conf_find_word(MU_KEY_AuthAltParameters, word + strspn(word, " ")) < 0)
			diag_error("AuthAltParameters: ignoring the unknown option %s.", strsep(&word, "="));
	const char *shared = mu_conf_word_text(c->conf, MU_WORD_AuthAltParameters_jwt_key, &keys.arena);
	const char *jwks = mu_conf_word_text(c->conf, MU_WORD_AuthAltParameters_jwks, &keys.arena);
	/* slurm.conf(5): with jwks, no shared key is loaded by default. */
	const char *path =
	    shared || jwks ? shared : mu_arena_printf(&keys.arena, "%s/jwt_hs256.key", c->state_dir);
	int code = path ? auth_jwt_load_shared_key(&keys, path, &err) : 0;

	if (code && (shared || code != MU_ENOENT))
		diag_error("AuthAltParameters: jwt_key: %s. Tokens signed with that key are refused.",
			   err.text);
	if (jwks && auth_jwt_load_jwks(&keys, jwks, &err))
		diag_error("AuthAltParameters: jwks: %s. RS256 tokens are refused.", err.text);
	keys.user_claim = mu_conf_word_text(c->conf, MU_WORD_AuthAltParameters_userclaimfield, &keys.arena);
	keys.audiences = mu_conf_word_text(c->conf, MU_WORD_AuthAltParameters_jwks_audience, &keys.arena);
	keys.issuers = mu_conf_word_text(c->conf, MU_WORD_AuthAltParameters_jwks_issuer, &keys.arena);
	keys.allow_root = mu_conf_AuthAltParameters_jwks_allow_root(c->conf);
	keys.default_claims = mu_conf_AuthAltParameters_jwks_default_claims(c->conf);
	c->keys.tokens = &keys.checker;
}
