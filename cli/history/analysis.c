/* cli/history/analysis.c: see analysis.h. */
#include "cli/history/analysis.h"

#include <inttypes.h>
#include <limits.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "cli/client/ask.h"
#include "cli/client/conf.h"
#include "cli/client/host.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/client/read_text.h"
#include "cli/client/safe_text.h"
#include "log/client/progress.h"
#include "proto/base/printable.h"
#include "proto/config/conf.h"
#include "proto/value/moment.h"

enum { POLL_FIRST_MSEC = 20, POLL_MAX_MSEC = 500, CATCH_UP_MSEC = 300 };

void analysis_result_free(struct analysis_result *r)
{
	mu_buf_free(&r->output);
	mu_buf_free(&r->errors);
	mu_buf_free(&r->picture);
}

/* ---- through a controller ---- */

static int exchange(struct cli *one, Mu__AnalysisAsk ask, const Mu__AnalysisReply **ret, struct mu_err *err)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__Reply *reply;

	request.ask_case = MU__REQUEST__ASK_ANALYSIS;
	request.analysis = &ask;
	int rc = cli_ask_done(one, &request, &reply, err);
	if (!rc && reply->answer_case != MU__REPLY__ANSWER_ANALYSIS)
		return mu_fail(err, MU_EPROTO, "The controller's reply has no analysis");
	*ret = rc ? NULL : reply->analysis;
	return rc;
}

/* Polls until the analysis has ended and all of its output is there. */
static int collect(struct cli *one, const Mu__AnalysisReply *reply, struct analysis_result *ret,
		   struct mu_err *err)
{
	Mu__AnalysisAsk ask = MU__ANALYSIS_ASK__INIT;
	long msec = POLL_FIRST_MSEC;
	int rc = 0;

	ask.has_id = ask.has_offset = 1;
	ask.id = reply->id;
	while (!rc) {
		progress_set(reply->done, reply->total);
		if (reply->output.len)
			mu_buf_add(ask.offset < reply->stdout_bytes ? &ret->output : &ret->picture,
				   reply->output.data, reply->output.len);
		ask.offset += reply->output.len;
		if (reply->has_exit_code &&
		    (!reply->output.len || ask.offset >= reply->stdout_bytes + reply->picture_bytes))
			break;
		if (!reply->has_exit_code)
			nanosleep(&(struct timespec){.tv_nsec = msec * 1000000}, NULL);
		msec = 2 * msec < POLL_MAX_MSEC ? 2 * msec : POLL_MAX_MSEC;
		rc = exchange(one, ask, &reply, err);
	}
	if (rc)
		return rc;
	ret->exit_code = reply->exit_code;
	if (reply->errors.len)
		mu_buf_add(&ret->errors, reply->errors.data, reply->errors.len);
	ask.has_cancel = ask.cancel = 1; /* Frees the slot; if this fails, a timeout does. */
	(void)exchange(one, ask, &reply, &(struct mu_err){0});
	return 0;
}

/* 0: it follows, 1: it leads, 2: it does not answer. */
static int rank_of(const Mu__PingReply *ping, const char *name)
{
	for (size_t i = 0; i < ping->n_controller; i++) {
		const Mu__ControllerState *s = ping->controller[i];

		if (s->name && s->role && strcmp(s->name, name) == 0)
			return strcmp(s->role, "down") == 0 ? 2 : s->replica == ping->leader;
	}
	return 2;
}

int analysis_run(struct cli *c, const Mu__AnalysisAsk *ask, struct analysis_result *ret, struct mu_err *err)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__PingAsk ping = MU__PING_ASK__INIT;
	Mu__Reply *members;
	bool try_next = true;

	*ret = (struct analysis_result){0};
	request.ask_case = MU__REQUEST__ASK_PING;
	request.ping = &ping;
	int rc = cli_ask_done(c, &request, &members, err);
	if (rc || members->answer_case != MU__REPLY__ANSWER_PING)
		return rc ? rc : mu_fail(err, MU_EPROTO, "The controller's reply lists no controllers");
	progress_begin(ask->verb);
	for (unsigned n = 0; try_next && n < 3 * c->conf.controllers; n++) {
		unsigned index = n % c->conf.controllers;
		int rank = rank_of(members->ping, c->conf.controller[index].name);
		const Mu__AnalysisReply *reply;
		struct cli one;

		if (rank != (int)(n / c->conf.controllers) || (rank == 2 && rc == MU_ELIMIT))
			continue;
		rc = cli_open_one(c, index, &one, err);
		if (rc)
			break;
		rc = exchange(&one, *ask, &reply, err);
		try_next = rc == MU_ELIMIT || rc == MU_ECONNECT || rc == MU_ETIMEOUT;
		if (!rc)
			rc = collect(&one, reply, ret, err);
		cli_done(&one);
	}
	progress_end();
	return rc;
}

/* ---- the command ---- */

static void print_warning(void *arg, const char *sentence)
{
	(void)arg;
	fprintf(stderr, "muster: warning: %s\n", sentence);
}

static int read_config(struct cli *c, const char *path, mu_conf_note note, Mu__Config **ret,
		       struct mu_err *err)
{
	const char *text;
	int rc = cli_read_conf(path, &c->arena, &text, err);

	if (rc)
		return rc;
	return mu_conf_parse(path, text, cli_read_conf_beside, note, (void *)path, &c->arena, ret, err);
}

static bool can_read_database(struct cli *c)
{
	char host[HOST_NAME_MAX + 1] = "";
	struct mu_err err = {0};
	const char *path;
	Mu__Config *conf;

	if (cli_conf_find(&c->arena, &path, &err) || read_config(c, path, NULL, &conf, &err))
		return false;
	(void)gethostname(host, sizeof host - 1);
	host[strcspn(host, ".")] = 0;
	for (size_t i = 0; i <= conf->n_controller; i++) {
		const char *dir = mu_conf_path(mu_conf_StateSaveLocation(conf),
					       i ? conf->controller[i - 1]->name : host, &c->arena);

		if (access(mu_arena_printf(&c->arena, "%s/view/CURRENT", dir), R_OK) == 0)
			return true;
	}
	return false;
}

/* A controller's database trails its log until somebody reads from it. A stopped one is read as it is. */
static void bring_databases_up_to_date(struct cli *c)
{
	struct mu_err ignored = {0};
	struct cli one;

	for (unsigned i = 0; cli_open_one(c, i, &one, &ignored) == 0; i++) {
		Mu__Request request = MU__REQUEST__INIT;
		Mu__LogAsk past_the_end = MU__LOG_ASK__INIT;
		Mu__Reply *reply;

		past_the_end.has_from = 1;
		past_the_end.from = INT64_MAX;
		request.ask_case = MU__REQUEST__ASK_LOG;
		request.log = &past_the_end;
		(void)cli_ask_within(&one, &request, CATCH_UP_MSEC, &reply, &ignored);
		cli_done(&one);
	}
}

static bool is_one_of(const char *list, const char *name)
{
	const char *at = *name ? strstr(list, name) : NULL;

	for (; at; at = strstr(at + 1, name))
		if ((at == list || at[-1] == ' ') && (!at[strlen(name)] || at[strlen(name)] == ' '))
			return true;
	return false;
}

struct command {
	struct cli *cli;
	Mu__AnalysisAsk ask;
	const char *picture_path;
	bool local; /* a word concerns this host's files */
};

static int add_option(struct command *m, const char *name, const char *value, struct mu_err *err)
{
	struct mu_arena *arena = &m->cli->arena;
	bool position = value && (*value == '@' || !value[strspn(value, "0123456789")]);
	int64_t usec;

	/* The controller may be in another time zone. */
	if (value && is_one_of("from to good bad", name) && !position && strcmp(value, "now") != 0) {
		if (mu_moment_parse(value, cli_now_usec(), &cli_zone, &usec, NULL))
			return mu_fail(err, MU_EINVAL, "Invalid time specification: \"%s\" for --%s", value,
				       name);
		value = mu_arena_printf(arena, "=%" PRId64, usec);
	}
	if (strcmp(name, "svg") == 0) {
		m->picture_path = value;
		value = NULL;
	}
	m->ask.option[m->ask.n_option++] =
	    mu_arena_printf(arena, "%s%s%s", name, value ? "=" : "", value ? value : "");
	return strcmp(name, "conf") == 0 ? read_config(m->cli, value, print_warning, &m->ask.config, err) : 0;
}

static int read_words(struct command *m, size_t count, char **words, struct mu_err *err)
{
	const char *last = "";
	int rc = 0;

	m->ask.option = mu_arena_alloc(&m->cli->arena, (count + 1) * sizeof *m->ask.option);
	for (size_t i = 0; i < count && !rc && !m->local; i++) {
		bool is_option = strncmp(words[i], "--", 2) == 0;
		const char *equals = strchr(words[i], '=');

		if (!is_option && equals && strcmp(last, "set") == 0) {
			rc = add_option(m, "set", words[i], err);
			continue;
		}
		last = is_option ? mu_arena_printf(&m->cli->arena, "%.*s", (int)strcspn(words[i] + 2, "="),
						   words[i] + 2)
				 : "";
		if (!is_option || is_one_of("help name auditor", last))
			m->local = true;
		else if (is_one_of("json jobs", last) && !equals)
			rc = add_option(m, last, NULL, err);
		else if (!is_one_of(
			     "from to good bad set conf add-nodes drop-reservation svg metric account window "
			     "replays checkpoint-interval",
			     last))
			rc = mu_fail(err, MU_EINVAL, "unrecognized option '%s'", words[i]);
		else if (!equals && i + 1 == count)
			rc = mu_fail(err, MU_EINVAL, "option '--%s' requires an argument", last);
		else
			rc = add_option(m, last, equals ? equals + 1 : words[++i], err);
	}
	return rc;
}

static int write_picture(const struct cli *c, const char *path, const struct mu_buf *picture,
			 struct mu_err *err)
{
	int rc = cli_write_file(c, path, picture);

	return rc ? mu_fail(err, MU_EIO, "%s: %s", path, strerror(-rc)) : 0;
}

int muster_analysis(struct cli *c, const char *verb, size_t count, char **words)
{
	MU_CLEANUP(analysis_result_free) struct analysis_result result = {0};
	struct command m = {.cli = c, .ask = MU__ANALYSIS_ASK__INIT};
	struct mu_err err = {0};
	size_t skip = strcmp(verb, "audit") == 0;

	if (skip && (!count || strcmp(words[0], "replay") != 0))
		return muster_history(c, verb, count, words);
	if (can_read_database(c)) {
		if (count == skip || words[skip][0] == '-') /* Otherwise it names a directory. */
			bring_databases_up_to_date(c);
		return muster_history(c, verb, count, words);
	}
	m.ask.verb = (char *)verb;
	int rc = read_words(&m, count - skip, words + skip, &err);
	if (m.local)
		return muster_history(c, verb, count, words);
	if (!rc)
		rc = analysis_run(c, &m.ask, &result, &err);
	cli_print_verbatim(c, result.output.data, result.output.len);
	if (result.errors.len)
		cli_message(c, "%.*s", (int)mu_mask_unprintable(result.errors.data, result.errors.len, true),
			    (char *)result.errors.data);
	if (!rc && m.picture_path && result.picture.len)
		rc = write_picture(c, m.picture_path, &result.picture, &err);
	if (rc)
		cli_error(c, "%s: %s", verb, err.text);
	return rc ? 1 : result.exit_code;
}
