/* cli/web_link.c: see web_link.h. The token is in the link's fragment, which a browser sends to no server. */
#include "cli/web_link.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "cli/args/words.h"
#include "cli/client/active_config.h"
#include "cli/client/ask.h"
#include "cli/client/failure.h"
#include "cli/format/job_lookup.h"
#include "cli/client/message.h"
#include "proto/config/keys.h"
#include "proto/value/units.h"

static int check_url(const char *name, const char *url, struct mu_err *err)
{
	bool has_scheme = strncasecmp(url, "https://", 8) == 0 || strncasecmp(url, "http://", 7) == 0;
	bool is_plain = true;

	for (const unsigned char *p = (const unsigned char *)url; *p; p++)
		is_plain = is_plain && *p > ' ' && *p < 0x7f && *p != '#' && *p != '?';
	if (has_scheme && is_plain && strstr(url, "://")[3])
		return 0;
	return mu_fail(err, MU_EINVAL,
		       "Invalid %s: \"%s\"; expected an address such as https://muster.example.org", name,
		       url);
}

static int find_url(struct cli *c, const char **url, struct mu_err *err)
{
	const Mu__ConfigRow *active = NULL;

	if (*url)
		return check_url("--url", *url, err);
	*url = getenv("MUSTER_WEB_URL");
	if (*url && **url)
		return check_url("MUSTER_WEB_URL", *url, err);
	int rc = muster_held_config(c, &active, err);

	if (rc)
		return rc;
	/* There is no default, because any user of this host could listen on it and take the link. */
	*url = mu_conf_stored(active->config, MU_KEY_MusterWebURL);
	if (!*url)
		return mu_fail(err, MU_ENOENT,
			       "The page's address is not configured (MusterWebURL); give it with --url");
	return check_url("MusterWebURL", *url, err);
}

static int ask_for_link(struct cli *c, const char *lifespan, const char **ret_token, struct mu_err *err)
{
	Mu__LoginAsk ask = MU__LOGIN_ASK__INIT;
	Mu__Request request = MU__REQUEST__INIT;
	Mu__Reply *reply = NULL;

	ask.has_lifespan_sec = true;
	if (lifespan && mu_number_parse("--lifespan", lifespan, 1, INT32_MAX, &ask.lifespan_sec, err))
		return MU_EINVAL;
	request.ask_case = MU__REQUEST__ASK_LOGIN;
	request.login = &ask;
	int rc = cli_ask_done(c, &request, &reply, err);

	if (!rc)
		*ret_token = reply->text;
	return rc;
}

int muster_web(struct cli *c, size_t count, char **words)
{
	const char *url = NULL, *lifespan = NULL, *token = NULL, *job = NULL;
	const struct muster_word list[] = {{"url", MUSTER_VALUE, &url},
					   {"lifespan", MUSTER_VALUE, &lifespan}};
	int left = muster_words(c, count, words, list, sizeof list / sizeof *list);
	struct mu_err err = {0};

	if (left < 0)
		return 1;
	if (left > 1) {
		cli_error(c, "usage: muster web [JOB] [--url URL] [--lifespan SECONDS]");
		return 1;
	}
	if (left && cli_job_lookup(c, words[0], &job, &err))
		return cli_failed(c, &err);
	if (job && job[strspn(job, "0123456789_+")]) {
		cli_error(c, "Invalid job id specified: %s", job);
		return 1;
	}
	if (find_url(c, &url, &err) || ask_for_link(c, lifespan, &token, &err))
		return cli_failed(c, &err);
	const char *view = job ? mu_arena_printf(&c->arena, "/job/%s?", job) : "";

	(void)fprintf(c->out, "%s%s#%slogin=%s\n", url, url[strlen(url) - 1] == '/' ? "" : "/", view, token);
	if (isatty(STDOUT_FILENO))
		cli_say(c, "This link logs in as you. It works once, within two minutes.");
	return 0;
}
