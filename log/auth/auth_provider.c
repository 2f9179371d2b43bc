/* log/auth/auth_provider.c: see auth_provider.h. */
#include "log/auth/auth_provider.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "log/os/spawn.h"
#include "proto/base/alloc.h"
#include "proto/base/text_file.h"

static bool is_local_http(const char *url)
{
	static const char *const origins[] = {"http://127.0.0.1", "http://localhost"};

	for (size_t i = 0; i < sizeof origins / sizeof *origins; i++) {
		if (strncmp(url, origins[i], strlen(origins[i])) != 0)
			continue;
		const char *rest = url + strlen(origins[i]);

		if (*rest == ':')
			rest += 1 + strspn(rest + 1, "0123456789");
		return *rest == '/';
	}
	return false;
}

/* Whoever can change the answer can log in as anybody, so clear text never leaves this host. */
static int download(const char *url, struct mu_buf *out, struct mu_err *err)
{
	static char *const without_proxy[] = {NULL};
	char *const argv[] = {
	    "curl",	     "--disable", "--silent",	"--show-error", "--fail", "--globoff", "--location",
	    "--proto-redir", "=https",	  "--max-time", "10",		"--url",  (char *)url, NULL};
	struct spawn curl = {.argv = argv, .fd = {SPAWN_NULL, SPAWN_OUTPUT, SPAWN_OUTPUT}};
	int status = 0;

	if (is_local_http(url))
		curl.env = without_proxy;
	else if (strncmp(url, "https://", strlen("https://")) != 0)
		return mu_fail(err, MU_EINVAL,
			       "%.200s does not use HTTPS; give the keys' https:// address in jwks_uri", url);
	int rc = spawn_run(&curl, out, &status);

	if (rc)
		return mu_fail(err, MU_EIO, "cannot run curl: %s; install it", strerror(-rc));
	if (status)
		return mu_fail(err, MU_ECONNECT, "cannot fetch %.200s: %.*s", url,
			       (int)strcspn((char *)out->data, "\n"), (char *)out->data);
	return 0;
}

/* The address of ISSUER's keys, or NULL with ERR. */
static const char *discover(const char *issuer, struct mu_arena *arena, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	const char *slash = issuer[strlen(issuer) - 1] == '/' ? "" : "/";
	const char *url = mu_arena_printf(arena, "%s%s.well-known/openid-configuration", issuer, slash);

	if (download(url, &text, err))
		return NULL;
	MU_CLEANUP(json_decrefp) json_t *metadata = json_loadb((char *)text.data, text.len, 0, NULL);
	const char *named = json_string_value(json_object_get(metadata, "issuer"));
	const char *uri = json_string_value(json_object_get(metadata, "jwks_uri"));

	if (!named || !uri)
		(void)mu_fail(err, MU_ESYNTAX,
			      "%s is not JSON with issuer and jwks_uri; correct jwks_issuer, or set jwks_uri",
			      url);
	else if (strcmp(named, issuer) != 0) /* section 4.3 */
		(void)mu_fail(err, MU_EINVAL,
			      "the provider's issuer is \"%.200s\", but jwks_issuer has \"%s\"; correct that",
			      named, issuer);
	else if (is_local_http(uri) && !is_local_http(url))
		(void)mu_fail(err, MU_EINVAL, "%s has its keys at %.200s, without HTTPS; set jwks_uri",
			      issuer, uri);
	else
		return mu_arena_strdup(arena, uri);
	return NULL;
}

/* Issuers may share their keys, as the tenants of one provider do. */
static void add_once(json_t *keys, json_t *key)
{
	for (size_t i = 0; i < json_array_size(keys); i++)
		if (json_equal(json_array_get(keys, i), key))
			return;
	json_array_append(keys, key);
}

static int add_keys(const char *uri, json_t *keys, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	struct auth_jwt trial = {0};
	struct mu_view json;
	int code = download(uri, &text, err);

	if (!code)
		code = mu_text_verbatim(uri, (struct mu_view){text.data, text.len}, &json, err);
	if (!code)
		code = auth_jwt_add_jwks(&trial, uri, json, err);
	mu_arena_free(&trial.arena);
	if (code)
		return code;
	MU_CLEANUP(json_decrefp) json_t *set = json_loadb((const char *)json.data, json.len, 0, NULL);
	const json_t *list = json_object_get(set, "keys");

	for (size_t i = 0; i < json_array_size(list); i++)
		add_once(keys, json_array_get(list, i));
	return 0;
}

int auth_provider_fetch_keys(const char *issuers, const char *uris, struct mu_buf *out, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(json_decrefp) json_t *set = json_pack("{s[]}", "keys");
	char *rest = mu_arena_strdup(&arena, uris ? uris : issuers);

	for (const char *item; (item = strsep(&rest, "|"));) {
		if (!*item)
			continue;
		const char *uri = uris ? item : discover(item, &arena, err);

		if (!uri || add_keys(uri, json_object_get(set, "keys"), err))
			return err->code;
	}
	char *text = mu_allocated(json_dumps(set, JSON_INDENT(1)));

	mu_buf_printf(out, "%s\n", text);
	free(text);
	return 0;
}
