/* cli/scontrol/scontrol_ping.c: scontrol ping. */
#include "cli/scontrol/scontrol.h"

#include <string.h>

#include "cli/client/ask.h"
#include "cli/client/conf.h"
#include "cli/client/failure.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/client/quorum.h"
#include "cli/format/model.h"
#include "proto/schema/pb.h"

/* "primary", "backup", or where there are several "backup2". */
static const char *place_of(struct scontrol *s, const struct cli_conf *conf, unsigned i)
{
	return i == 0			? "primary"
	       : conf->controllers == 2 ? "backup"
					: mu_arena_printf(&s->cli->arena, "backup%u", i);
}

static bool is_up(const Mu__PingReply *reply, const char *name)
{
	for (size_t k = 0; reply && k < reply->n_controller; k++) {
		const Mu__ControllerState *c = reply->controller[k];

		if (c->name && strcmp(c->name, name) == 0)
			return c->role && strcmp(c->role, "down") != 0;
	}
	return false;
}

static void ping_json(struct scontrol *s, const struct cli_conf *conf, const Mu__PingReply *reply,
		      int64_t latency_usec)
{
	struct cli_model m = {0};
	struct mu_json *j = &m.json;

	cli_model_begin_as(s->cli, &m, "pings_reply");
	json_array(j, "pings");
	for (unsigned i = 0; i < conf->controllers; i++) {
		bool up = is_up(reply, conf->controller[i].name);

		json_object(j, NULL);
		json_text(j, "hostname", conf->controller[i].name);
		json_text(j, "pinged", up ? "UP" : "DOWN");
		json_bool(j, "responding", up);
		json_number(j, "latency", up ? latency_usec : 0);
		json_text(j, "mode", place_of(s, conf, i));
		json_bool(j, "primary", i == 0);
		json_text(j, "status", mu_strerror(up ? 0 : MU_ECONNECT));
		json_object_end(j);
	}
	json_array_end(j);
	cli_model_end(&m);
}

static bool lacks_quorum(const Mu__PingReply *reply)
{
	return reply && reply->quorum && reply->quorum->lost;
}

/* The controller that answered may be the one that is cut off: the view of one with a quorum counts. */
static const Mu__PingReply *ask_others(struct cli *c, Mu__Request *request, const Mu__PingReply *said)
{
	enum { ASK_MSEC = 1000 };

	for (unsigned i = 0; i < c->conf.controllers && lacks_quorum(said); i++) {
		Mu__Reply *reply;
		struct mu_err err = {0};
		struct cli one;

		if (is_up(said, c->conf.controller[i].name) || cli_open_one(c, i, &one, &err))
			continue;
		if (cli_ask_within(&one, request, ASK_MSEC, &reply, &err) == 0 && !reply->code &&
		    reply->answer_case == MU__REPLY__ANSWER_PING && reply->ping->quorum &&
		    !lacks_quorum(reply->ping)) {
			MU_CLEANUP(mu_buf_free) struct mu_buf copy = {0};

			mu_pb_pack(&reply->ping->base, &copy);
			said = (Mu__PingReply *)mu_pb_unpack(&mu__ping_reply__descriptor,
							     mu_arena_dup(&c->arena, copy.data, copy.len),
							     copy.len, &c->arena);
		}
		cli_done(&one);
	}
	return said;
}

static void print_pings(struct scontrol *s, const struct cli_conf *conf, const Mu__PingReply *said, FILE *out)
{
	for (unsigned i = 0; i < conf->controllers; i++)
		fprintf(out, "Slurmctld(%s) at %s is %s\n", place_of(s, conf, i), conf->controller[i].name,
			is_up(said, conf->controller[i].name) ? "UP" : "DOWN");
	for (size_t k = 0; said && k < said->n_controller; k++) {
		const Mu__ControllerState *m = said->controller[k];
		bool listed = !m->name;

		for (unsigned i = 0; i < conf->controllers && !listed; i++)
			listed = strcmp(conf->controller[i].name, m->name) == 0;
		if (!listed && m->tie_breaker)
			fprintf(out, "Slurmctld(tie-breaker) at %s is %s\n", m->name,
				is_up(said, m->name) ? "UP" : "DOWN");
		else if (!listed)
			cli_warning(s->cli,
				    "controller %s has no SlurmctldHost line in %s, so this host cannot "
				    "fail over to it",
				    m->name, conf->path);
	}
	(void)fflush(out);
}

int scontrol_ping(struct scontrol *s, FILE *out)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__PingAsk ask = MU__PING_ASK__INIT;
	const Mu__PingReply *said = NULL;
	const struct cli_conf *conf = &s->cli->conf;
	struct mu_err err = {0};
	Mu__Reply *reply = NULL;
	int64_t began = cli_now_usec();

	if (cli_conf_load(s->cli, &err))
		return cli_failed(s->cli, &err);
	request.ask_case = MU__REQUEST__ASK_PING;
	request.ping = &ask;
	if (cli_ask_done(s->cli, &request, &reply, &err) == 0 && reply->answer_case == MU__REPLY__ANSWER_PING)
		said = reply->ping;
	int64_t latency_usec = cli_now_usec() - began;
	said = ask_others(s->cli, &request, said);
	if (s->json)
		ping_json(s, conf, said, latency_usec);
	else
		print_pings(s, conf, said, out);
	const char *warning = said ? cli_takeover_warning(s->cli, said) : NULL;
	if (warning)
		cli_warning(s->cli, "%s", warning);
	const char *faults = said && !lacks_quorum(said) ? cli_faults_text(s->cli, said) : NULL;
	if (faults)
		cli_warning(s->cli, "%s; see muster doctor", faults);
	if (lacks_quorum(said))
		cli_error(s->cli, "%s", cli_quorum_text(s->cli, said->quorum));
	return said && !lacks_quorum(said) ? 0 : 1;
}
