/* cli/web/login.c: see login.h. */
#include "cli/web/login.h"

#include <stdio.h>
#include <string.h>

#include "cli/client/ask.h"
#include "cli/client/event_request.h"
#include "cli/web/views/common.h"

enum { ORIGIN_MAX = 255 };

static struct web_provider provider;
static char origins[2 * (ORIGIN_MAX + 1) + 1];

static bool has_host(const char *authority, const char *host)
{
	size_t len = strlen(host);

	return strncmp(authority, host, len) == 0 && strchr(":/", authority[len]);
}

/* Adds the origin of URL. Tokens go there, so clear text is allowed only on the browser's own host. */
static int add_origin(const char *option, const char *url, struct mu_err *err)
{
	static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-:";
	bool is_https = strncmp(url, "https://", 8) == 0;
	bool is_local = strncmp(url, "http://", 7) == 0 &&
			(has_host(url + 7, "127.0.0.1") || has_host(url + 7, "localhost"));
	const char *authority = is_https || is_local ? strstr(url, "://") + 3 : url;
	const char *end = authority + strspn(authority, allowed);
	size_t used = strlen(origins);

	if (!(is_https || is_local) || end == authority || (*end && *end != '/') || end - url > ORIGIN_MAX ||
	    strpbrk(end, "?# \t\r\n"))
		return mu_fail(
		    err, MU_EINVAL,
		    "Invalid %s: \"%.200s\"; expected an address such as https://login.example.org", option,
		    url);
	(void)snprintf(origins + used, sizeof origins - used, " %.*s", (int)(end - url), url);
	return 0;
}

int web_login_set_provider(const struct web_provider *given, struct mu_err *err)
{
	if (!given->issuer && !given->client_id && !given->scope && !given->origin)
		return 0;
	if (!given->issuer || !given->client_id || !*given->client_id)
		return mu_fail(err, MU_EINVAL,
			       "A login with OpenID Connect needs both --oidc-issuer and --oidc-client");
	if (add_origin("--oidc-issuer", given->issuer, err) ||
	    (given->origin && add_origin("--oidc-origin", given->origin, err)))
		return MU_EINVAL;
	provider = *given;
	return 0;
}

const char *web_login_origins(void)
{
	return origins;
}

int web_login_describe_provider(struct web_request *r)
{
	struct mu_json j = {.out = &r->out, .compact = true};

	json_object(&j, NULL);
	if (provider.issuer) {
		json_text(&j, "issuer", provider.issuer);
		json_text(&j, "client_id", provider.client_id);
		json_text(&j, "scope", provider.scope ? provider.scope : "openid profile");
	}
	json_object_end(&j);
	return 0;
}

int web_login_with_link(struct web_request *r)
{
	Mu__LoginAsk ask = MU__LOGIN_ASK__INIT;
	Mu__Request request = MU__REQUEST__INIT;
	Mu__Reply *reply = NULL;

	ask.link_token = (char *)r->caller.token;
	request.ask_case = MU__REQUEST__ASK_LOGIN;
	request.login = &ask;
	if (cli_ask_done(&r->cli, &request, &reply, &r->err))
		return r->err.code;
	struct mu_json j = view_reply(r);
	json_text(&j, "token", reply->text);
	return 0;
}

int web_login_end(struct web_request *r)
{
	Mu__TokensRevoked revoked = MU__TOKENS_REVOKED__INIT;
	Mu__Event event = MU__EVENT__INIT;

	revoked.has_logout_token_sec = true;
	revoked.logout_token_sec = r->token_issued_sec;
	event.kind_case = MU__EVENT__KIND_TOKENS_REVOKED;
	event.tokens_revoked = &revoked;
	if (cli_ask_done(&r->cli, cli_event_request(&r->cli, &event), NULL, &r->err))
		return r->err.code;
	struct mu_json j = view_reply(r);
	json_text(&j, "user", r->user);
	return 0;
}
