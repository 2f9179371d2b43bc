/* log/ctld/jwks_file.c: see jwks_file.h. */
#include "log/ctld/jwks_file.h"

#include <stdio.h>
#include <string.h>

#include "log/auth/auth_provider.h"
#include "log/os/diag.h"
#include "log/os/files.h"
#include "log/os/safe_open.h"
#include "log/shared/setup.h"

static void keys_done(struct auth_jwt *keys)
{
	mu_arena_free(&keys->arena);
	mu_arena_free(&keys->public_key_arena);
}

static bool has_key(const struct auth_jwt *keys, const char *id, const char *pem)
{
	for (unsigned i = 0; i < keys->public_key_count; i++) {
		const char *own_id = keys->public_key[i].id;

		if ((!id || !own_id || strcmp(id, own_id) == 0) && strcmp(keys->public_key[i].pem, pem) == 0)
			return true;
	}
	return false;
}

static unsigned count_missing(const struct auth_jwt *wanted, const struct auth_jwt *present)
{
	unsigned count = 0;

	for (unsigned i = 0; i < wanted->public_key_count; i++)
		if (!has_key(present, wanted->public_key[i].id, wanted->public_key[i].pem))
			count++;
	return count;
}

static int fetch(const char *conf_path, struct mu_arena *arena, struct mu_buf *out, const char **ret_path,
		 struct mu_err *err)
{
	Mu__Config *conf = NULL;

	if (ctl_load_conf(conf_path, arena, &conf, err))
		return err->code;
	const char *path = mu_conf_word_text(conf, MU_WORD_AuthAltParameters_jwks, arena);
	const char *issuers = mu_conf_word_text(conf, MU_WORD_AuthAltParameters_jwks_issuer, arena);
	const char *uris = mu_conf_word_text(conf, MU_WORD_AuthAltParameters_jwks_uri, arena);

	if (!path || *path != '/' || (!issuers && !uris))
		return mu_fail(
		    err, MU_EINVAL,
		    "AuthAltParameters in %s needs jwks with an absolute path, and jwks_issuer or jwks_uri",
		    conf_path);
	*ret_path = path;
	return auth_provider_fetch_keys(issuers, uris, out, err);
}

enum jwks_status ctl_jwks_file_sync(const char *conf_path, bool replace)
{
	MU_CLEANUP(keys_done) struct auth_jwt current = {0};
	MU_CLEANUP(keys_done) struct auth_jwt stored = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	struct mu_err err = {0};
	const char *path = "";

	diag_set_level(DIAG_FATAL); /* A timer would repeat the remarks on the configuration every minute. */
	if (fetch(conf_path, &current.arena, &text, &path, &err) ||
	    auth_jwt_add_jwks(&current, "the identity provider", (struct mu_view){text.data, text.len},
			      &err)) {
		fprintf(stderr, "musterd: error: %s\n", err.text);
		return JWKS_FAILED;
	}
	/* A file that cannot be used has no keys. */
	(void)auth_jwt_load_jwks(&stored, path, &err);
	unsigned added = count_missing(&current, &stored), withdrawn = count_missing(&stored, &current);

	if (!added && !withdrawn)
		return JWKS_CURRENT;
	if (!replace) {
		printf("%s differs from the identity provider's keys: %u new, %u withdrawn\n", path, added,
		       withdrawn);
		return JWKS_OUTDATED;
	}
	int rc = files_make_parents(path);

	if (!rc)
		rc = files_replace(path, 0644, (struct mu_view){text.data, text.len});
	if (rc) {
		fprintf(stderr,
			"musterd: error: cannot write %s: %s; run this as root, with jwks in a writable "
			"directory\n",
			path, safe_open_error(-rc));
		return JWKS_FAILED;
	}
	printf("%s now has the identity provider's keys: %u new, %u withdrawn\n", path, added, withdrawn);
	return JWKS_CURRENT;
}
