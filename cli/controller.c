/* cli/controller.c: see controller.h. */
#include "cli/controller.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/ask.h"
#include "cli/client/failure.h"
#include "cli/client/message.h"
#include "cli/client/quorum.h"
#include "cli/controller_host.h"
#include "log/client/client.h"
#include "log/net/stream.h"
#include "log/os/clock.h"
#include "proto/config/conf_net.h"
#include "proto/schema/pb.h"
#include "proto/schema/reply.h"
#include "proto/schema/request.h"
#include "proto/schema/version.h"

enum {
	SEC_PER_MINUTE = 60,
	SEC_PER_HOUR = 3600,
	TTL_DEFAULT_SEC = 30 * SEC_PER_MINUTE,
	TTL_MAX_SEC = 24 * SEC_PER_HOUR,
	TOKEN_TEXT_MAX = 4096,
	NAME_MAX_BYTES = 63,
	CONNECT_MSEC = 3000,
	REQUEST_MSEC = 15000,
	POLL_MSEC = 200,
	REFUSED_MSEC = 20000, /* how long a refusal that may pass is retried */
	WAIT_MSEC = 600000
};

/* Takes "NAME VALUE" or "NAME=VALUE" at *AT, and leaves *AT at its last word. */
static bool take_option(const char *name, size_t count, char **words, size_t *at, const char **ret)
{
	const char *word = words[*at];
	size_t len = strlen(name);

	if (strncmp(word, name, len) != 0 || (word[len] ? word[len] != '=' : *at + 1 == count))
		return false;
	*ret = word[len] ? word + len + 1 : words[++*at];
	return true;
}

/* ---- token ---- */

static int parse_ttl(struct cli *c, const char *text, int64_t *ret_sec, struct mu_err *err)
{
	size_t digits = strspn(text, "0123456789");
	const char *unit = text + digits;
	int64_t scale = !*unit || strcasecmp(unit, "s") == 0 ? 1
			: strcasecmp(unit, "m") == 0	     ? SEC_PER_MINUTE
			: strcasecmp(unit, "h") == 0	     ? SEC_PER_HOUR
							     : 0;

	if (!scale || mu_number_parse("--ttl", mu_arena_printf(&c->arena, "%.*s", (int)digits, text), 1,
				      TTL_MAX_SEC / scale, ret_sec, NULL))
		return mu_fail(err, MU_EINVAL,
			       "invalid --ttl \"%s\"; give a time from 1s to 24h, such as 90s, 15m or 2h",
			       text);
	*ret_sec *= scale;
	return 0;
}

static int revoke_tokens_of(struct cli *c, unsigned index, struct mu_err *err)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__ControlAsk ask = MU__CONTROL_ASK__INIT;
	Mu__Reply *reply = NULL;
	struct cli one;
	int rc = cli_open_one(c, index, &one, err);

	if (rc)
		return rc;
	ask.verb = (char *)"revoke-join-tokens";
	request.ask_case = MU__REQUEST__ASK_CONTROL;
	request.control = &ask;
	rc = cli_ask_done(&one, &request, &reply, err);
	if (!rc)
		printf("%s\n", reply->text);
	cli_done(&one);
	return rc;
}

/* Only its issuer knows a token, so every controller is asked. */
static int revoke_tokens(struct cli *c)
{
	struct mu_err err = {0};
	int status = 0;

	if (cli_open(c, &err))
		return cli_failed(c, &err);
	for (unsigned i = 0; i < c->conf.controllers; i++) {
		int rc = revoke_tokens_of(c, i, &err);

		if (!rc)
			continue;
		cli_error(c, "the join tokens of %s are not revoked: %s%s", c->conf.controller[i].name,
			  err.text, client_is_unreachable(rc) ? "; they are void if it has stopped" : "");
		status = 1;
	}
	return status;
}

int muster_controller_token(struct cli *c, size_t count, char **words)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__ControlAsk ask = MU__CONTROL_ASK__INIT;
	int64_t sec = TTL_DEFAULT_SEC;
	struct mu_err err = {0};
	const char *ttl = NULL;
	Mu__Reply *reply;

	if (count == 1 && strcmp(words[0], "--revoke") == 0)
		return revoke_tokens(c);
	for (size_t i = 0; i < count; i++) {
		if (!take_option("--ttl", count, words, &i, &ttl)) {
			cli_error(c, "usage: muster controller token [--ttl TIME | --revoke]");
			return 1;
		}
	}
	(void)unsetenv("SLURM_JWT"); /* it would send the request over TCP */
	if ((ttl && parse_ttl(c, ttl, &sec, &err)) || cli_open(c, &err))
		return cli_failed(c, &err);
	if (!c->local) {
		cli_error(c, "no controller runs on this host; join tokens are issued only on a controller's "
			     "own host");
		return 1;
	}
	c->all_local = true;
	ask.verb = (char *)"join-token";
	ask.arg = mu_arena_printf(&c->arena, "%lld", (long long)sec);
	request.ask_case = MU__REQUEST__ASK_CONTROL;
	request.control = &ask;
	if (cli_ask_done(c, &request, &reply, &err))
		return cli_failed(c, &err);
	printf("%s\n", reply->text);
	if (c->conf.controllers == 1 && mu_host_is_loopback(c->conf.controller[0].addr))
		cli_say(c, "no other host can join while SlurmctldHost in %s has the loopback address %s",
			c->conf.path, c->conf.controller[0].addr);
	return 0;
}

/* ---- join ---- */

static int read_token(struct join *j, char *word, struct mu_err *err)
{
	char text[TOKEN_TEXT_MAX] = "";

	if (strcmp(word, "-") == 0) {
		if (!fgets(text, sizeof text, stdin))
			return mu_fail(err, MU_EINVAL, "no join token on standard input");
	} else {
		(void)snprintf(text, sizeof text, "%s", word);
		memset(word, 'x', strlen(word));
	}
	return auth_join_token_parse(text, &j->token, err);
}

static int parse_join(struct join *j, size_t count, char **words, struct mu_err *err)
{
	char host[HOST_NAME_MAX + 1] = "", *token = NULL;
	Mu__ControllerConf parsed;
	bool bad = false;

	for (size_t i = 0; i < count; i++) {
		if (strcmp(words[i], "--tie-breaker") == 0)
			j->tie_breaker = true;
		else if (!token && (words[i][0] != '-' || !words[i][1]))
			token = words[i];
		else if (!take_option("--name", count, words, &i, &j->name) &&
			 !take_option("--address", count, words, &i, &j->address))
			bad = true;
	}
	if (bad || !token)
		return mu_fail(err, MU_EINVAL,
			       "usage: muster controller join [--tie-breaker] [--name NAME] [--address "
			       "ADDRESS[:PORT[:PEERPORT]]] TOKEN");
	(void)gethostname(host, sizeof host - 1);
	j->name_is_default = !j->name;
	if (!j->name)
		j->name = mu_arena_printf(&j->cli->arena, "%.*s", (int)strcspn(host, "."), host);
	if (strlen(j->name) > NAME_MAX_BYTES || strchr(j->name, ':') ||
	    !mu_controller_address_parse(j->name, strlen(j->name), &j->cli->arena, &parsed))
		return mu_fail(err, MU_EINVAL, "invalid controller name \"%s\"; give a host name with --name",
			       j->name);
	return read_token(j, token, err);
}

/* One request to the controller that issued the token. A refusal is an error. */
static int ask_issuer(struct join *j, Mu__JoinAsk *ask, Mu__Reply **ret, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf body = {0};
	struct mu_arena *arena = &j->cli->arena;
	const char *address = mu_arena_printf(arena, "tcp://%s", j->token.address);
	Mu__Request request = MU__REQUEST__INIT;
	struct auth_keys keys = {.has_public = true};
	struct client_route route = {.keys = &keys,
				     .sender.join = &j->token,
				     .wire = wire_client_new(&address, 1),
				     .timeout_msec = REQUEST_MSEC};
	Mu__Reply *reply = NULL;

	memcpy(keys.cluster_public, j->token.cluster_public, sizeof keys.cluster_public);
	request.client = (char *)"muster " MU_VERSION;
	request.ask_case = MU__REQUEST__ASK_JOIN;
	request.join = ask;
	mu_request_pack(&request, &body);
	wire_client_single_round(route.wire, true);
	int rc = client_exchange(&route, (struct mu_view){body.data, body.len}, arena, &reply, err);

	wire_client_free(route.wire);
	if (client_is_unreachable(rc))
		return mu_wrap(err, "cannot reach the controller that issued the token");
	if (rc == MU_EAUTH)
		return mu_fail(err, rc,
			       "the join token belongs to another cluster than the controller at %s, or its "
			       "key has been rotated",
			       j->token.address);
	if (rc)
		return rc;
	if (reply->code)
		return mu_reply_error(reply, err);
	if (reply->answer_case != MU__REPLY__ANSWER_JOIN || !reply->join->members)
		return mu_fail(err, MU_EPROTO, "malformed reply from the controller at %s", j->token.address);
	*ret = reply;
	return 0;
}

/* A voter that cannot reach the others would lower the cluster's availability. */
static int check_members(struct join *j, struct mu_err *err)
{
	const Mu__PingReply *members = j->fetched->members;

	if (members->quorum && members->quorum->lost)
		return mu_fail(err, MU_ENOQUORUM, "%s; start the other controllers first",
			       cli_quorum_text(j->cli, members->quorum));
	for (size_t i = 0; i < members->n_controller && !cli_member(members, j->name); i++) {
		const Mu__ControllerState *m = members->controller[i];
		int fd;

		if (strcmp(m->role, "down") == 0)
			continue;
		if (stream_connect(mu_arena_printf(&j->cli->arena, "tcp://%s", m->address), CONNECT_MSEC, &fd,
				   err))
			return mu_wrap(err, "this host must be able to reach the peer port of controller %s",
				       m->name);
		close(fd);
	}
	return 0;
}

static int fetch(struct join *j, struct mu_err *err)
{
	Mu__JoinAsk ask = MU__JOIN_ASK__INIT;
	Mu__Reply *reply = NULL;
	int rc = ask_issuer(j, &ask, &reply, err);

	if (!reply)
		return rc;
	j->fetched = reply->join;
	if (!j->fetched->n_file || !j->fetched->client_address)
		return mu_fail(err, MU_EPROTO, "the controller at %s sent no configuration",
			       j->token.address);
	return 0;
}

static bool may_pass(int code)
{
	return code == MU_ENOTREADY || code == MU_EBUSY || code == MU_ENOTLEADER || code == MU_EUNKNOWN ||
	       code == MU_ETIMEOUT || code == MU_ECONNECT;
}

static int wait_until_added(struct join *j, uint64_t replica, const Mu__PingReply **ret, struct mu_err *err)
{
	Mu__JoinAsk ask = MU__JOIN_ASK__INIT;
	int64_t start = cli_mono_msec(), answered = start;
	const char *status = "";

	ask.self = &j->self;
	ask.has_replica = ask.has_tie_breaker = 1;
	ask.replica = replica;
	ask.tie_breaker = j->tie_breaker;
	while (cli_mono_msec() - start < WAIT_MSEC) {
		Mu__Reply *reply = NULL;
		int rc = ask_issuer(j, &ask, &reply, err);

		if (rc && (!may_pass(rc) || cli_mono_msec() - answered >= REFUSED_MSEC))
			return rc;
		if (reply && reply->join->done) {
			*ret = reply->join->members;
			return 0;
		}
		if (reply)
			answered = cli_mono_msec();
		if (reply && reply->text && strcmp(reply->text, status) != 0) {
			status = reply->text;
			cli_say(j->cli, "%s is %s", j->name, status);
		}
		clock_sleep_msec(POLL_MSEC);
	}
	return mu_fail(err, MU_ETIMEOUT, "%s is still %s; repeat the command to keep waiting", j->name,
		       status);
}

static void report(struct join *j, const Mu__PingReply *members)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf line = {0};
	const Mu__ControllerState *self = cli_member(members, j->name);
	const char *warning;

	printf("%s has joined cluster %s as %s (controllers: %zu, voters: %u)\n", j->name,
	       j->config->cluster_name,
	       !self || !self->voter ? "a spare"
	       : j->tie_breaker	     ? "a tie-breaker"
				     : "a voter",
	       members->n_controller, members->quorum ? members->quorum->voters : 0);
	(void)fflush(stdout);
	if (!j->tie_breaker && !mu_conf_controller(j->config, j->name)) {
		mu_controller_line(&j->self, &line);
		cli_say(j->cli,
			"add this line to the configuration file of every other host that has its own, and "
			"restart "
			"the agents there: %.*s",
			(int)line.len - 1, (char *)line.data);
	}
	for (size_t i = 0; i < j->config->n_node; i++) {
		const Mu__NodeConf *node = j->config->node[i];

		if (strcmp(node->hostname ? node->hostname : node->name, j->name) == 0) {
			cli_warning(j->cli, "this host is also a node, so whoever can run a job as root "
					    "can read the "
					    "cluster's secret key");
			break;
		}
	}
	if (cli_open(j->cli, NULL) == 0 && (warning = cli_takeover_warning(j->cli, members)))
		cli_warning(j->cli, "%s", warning);
}

int muster_controller_join(struct cli *c, size_t count, char **words)
{
	struct join j = {.cli = c};
	const Mu__PingReply *members = NULL;
	struct mu_err err = {0};
	uint64_t replica = 0;
	int rc = parse_join(&j, count, words, &err);

	rc = rc ? rc : fetch(&j, &err);
	rc = rc ? rc : join_plan(&j, &err);
	rc = rc ? rc : check_members(&j, &err);
	rc = rc ? rc : join_write(&j, &err);
	rc = rc ? rc : join_start(&j, &replica, &err);
	rc = rc ? rc : wait_until_added(&j, replica, &members, &err);
	if (members)
		report(&j, members);
	mu_buf_free(&j.new_lines);
	return rc ? cli_failed(c, &err) : 0;
}
