/* cli/client/ask.c: one question to any controller. Local sockets first, where the kernel vouches for the user and
 * no credential is needed; else TLS with a MUNGE credential. The request's id lets it be sent
 * again, to any controller, without doing anything twice. */
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

#include "cli/client/ask.h"
#include "cli/client/caller.h"
#include "cli/client/cli.h"
#include "cli/client/conf.h"
#include "cli/client/filter_messages.h"
#include "cli/client/generation.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/client/quorum.h"
#include "cli/client/safe_text.h"
#include "log/auth/auth.h"
#include "log/auth/auth_discover.h"
#include "log/client/client.h"
#include "log/client/discover.h"
#include "log/client/progress.h"
#include "log/net/wire.h"
#include "log/os/clock.h"
#include "proto/schema/field_numbers.h"
#include "proto/schema/pb.h"
#include "proto/schema/reply.h"
#include "proto/schema/request.h"
#include "proto/schema/version.h"
#include "proto/value/moment.h"

enum {
	RETRY_MSEC = 100,
	EXPLAIN_AFTER_TRIES = 20,
	BACK_OFF_MSEC = 50,
	BACK_OFF_DOUBLINGS = 5,
	AGE_TOLD_USEC = 1000000,
	TTL_MIN_MSEC = 1000,	  /* the shortest lifetime of a MUNGE credential */
	LAST_RETRY_MSEC = 400,
	NO_QUORUM_RETRY_MSEC = 400,
	LAST_ROUND_MSEC = 1500,	  /* without a quorum no round starts later: cut short, its outcome would be unknown */
	PATIENCE_MSEC = 2500,	  /* for one controller before the next is asked the same */
	PATIENT_FROM_MSEC = 20000 /* requests with a time-out from here on wait by themselves */
};


/* A page of rows as it came: thousands of rows are looked at one by one, not unpacked into one reply. */
struct cli_page {
	struct mu_buf received; /* the rows lie here, or in the command's arena */
	struct mu_view rows;	/* the encoded message Rows */
};

int64_t cli_mono_msec(void)
{
	return clock_mono_usec() / 1000;
}

/* Speaks for its user instead of who runs the command; NULL: there is none. */
static const char *token_of(void)
{
	const char *token = cli_caller() ? cli_caller()->token : getenv("SLURM_JWT");

	return token && *token ? token : NULL;
}

/* Connections to the controllers of C->conf. */
static void open_to(struct cli *c)
{
	const char *ipc[CLI_CONTROLLERS_MAX], *tcp[CLI_CONTROLLERS_MAX];
	unsigned ipcs = 0;

	for (unsigned i = 0; i < c->conf.controllers; i++) {
		const char *path = mu_arena_printf(&c->arena, "%s/musterd.%s.sock", c->conf.run_dir,
						   c->conf.controller[i].name);

		if (!token_of() && access(path, F_OK) == 0) /* a socket would say who really asks */
			ipc[ipcs++] = mu_arena_printf(&c->arena, "ipc://%s", path);
		tcp[i] = mu_arena_printf(&c->arena, "tcp://%s:%u", c->conf.controller[i].addr,
					 c->conf.controller[i].port);
	}
	if (ipcs)
		c->local = wire_client_new(ipc, ipcs);
	c->all_local = ipcs == c->conf.controllers;
	c->remote = wire_client_new(tcp, c->conf.controllers);
	c->has_conf = true;
}

/* The follower's socket where it is on this host, else its address. */
static int open_follower(struct cli *c, struct mu_err *err)
{
	const char *ipc[1], *tcp[CLI_CONTROLLERS_MAX];
	unsigned ipcs = 0, tcps = 0;
	size_t count;
	char **words = cli_split(&c->arena, c->conf.follower, &count);

	for (size_t i = 0; i < count; i++) {
		const char *word = words[i] + strspn(words[i], " ");
		if (*word == '/' && !ipcs && access(word, F_OK) == 0)
			ipc[ipcs++] = mu_arena_printf(&c->arena, "ipc://%s", word);
		else if (*word != '/' && tcps < CLI_CONTROLLERS_MAX)
			tcp[tcps++] = mu_arena_printf(&c->arena, "tcp://%s", word);
	}
	c->local = ipcs ? wire_client_new(ipc, ipcs) : NULL;
	c->all_local = ipcs > 0;
	c->remote = tcps ? wire_client_new(tcp, tcps) : NULL;
	c->has_conf = c->local || c->remote;
	return c->has_conf ? 0 : mu_fail(err, MU_ECONNECT, "Unable to contact the history server %s", c->conf.follower);
}

int cli_open(struct cli *c, struct mu_err *err)
{
	int rc;

	if (c->has_conf && !c->local && !c->remote) /* The caller has supplied the configuration. */
		open_to(c);
	if (c->has_conf)
		return 0;
	if (c->followed)
		return open_follower(c, err);
	rc = c->conf_result ? cli_conf_load(c, err) : cli_conf_read(&c->arena, &c->conf, err);
	if (rc)
		return rc;
	if (!c->conf.controllers)
		return mu_fail(err, MU_EINVAL, "No controller is configured in %s: add a SlurmctldHost line",
			       c->conf.path);
	open_to(c);
	return 0;
}

int cli_open_one(struct cli *c, unsigned index, struct cli *ret, struct mu_err *err)
{
	int rc = cli_open(c, err);

	if (rc)
		return rc;
	if (index >= c->conf.controllers)
		return mu_fail(err, MU_ENOENT, "Invalid controller index: %u controllers are configured",
			       c->conf.controllers);
	*ret = cli_child(c, c->name, c->command);
	ret->conf = c->conf;
	ret->at = c->at;
	ret->conf.controllers = 1;
	ret->conf.controller[0] = c->conf.controller[index];
	open_to(ret);
	return 0;
}

/* Everything of MESSAGE but its fields NUMBER, of which the last is *RET_TAKEN. */
static struct mu_view without(struct mu_view message, uint32_t number, struct mu_arena *arena,
			      struct mu_view *ret_taken)
{
	struct mu_buf kept MU_CLEANUP(mu_buf_free) = {0};
	struct mu_pb_field f;

	while (mu_pb_next(&message, &f)) {
		if (f.number == number)
			*ret_taken = f.bytes;
		else
			mu_buf_add(&kept, f.whole.data, f.whole.len);
	}
	mu_buf_add(&kept, message.data, message.len); /* malformed: whoever unpacks it says so */
	return (struct mu_view){mu_arena_dup(arena, kept.data, kept.len), kept.len};
}

/* A reply whose rows stay where they are. */
static Mu__Reply *read_page(struct cli *c, struct mu_view body, struct mu_buf *in)
{
	struct cli_page *page = c->page;
	struct mu_view last, head;
	Mu__Reply *reply;

	page->rows = (struct mu_view){0};
	head = without(body, PB_Reply_rows, &c->arena, &page->rows);
	reply = (Mu__Reply *)mu_pb_unpack(&mu__reply__descriptor, head.data, head.len, &c->arena);
	if (!reply || !page->rows.data)
		return reply;
	head = without(page->rows, PB_Rows_row, &c->arena, &last);
	reply->rows = (Mu__Rows *)mu_pb_unpack(&mu__rows__descriptor, head.data, head.len, &c->arena);
	if (!reply->rows)
		return NULL;
	reply->answer_case = MU__REPLY__ANSWER_ROWS;
	mu_buf_free(&page->received);
	page->received = *in;
	*in = (struct mu_buf){0};
	return reply;
}

static int exchange(struct cli *c, const struct client_route *route, struct mu_view body, Mu__Reply **ret, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf in = {0};
	int rc = client_exchange_bytes(route, body, &in, &c->arena, &body, err);

	if (rc)
		return rc;
	*ret = c->page ? read_page(c, body, &in)
		       : (Mu__Reply *)mu_pb_unpack(&mu__reply__descriptor, body.data, body.len, &c->arena);
	return *ret ? 0 : mu_fail(err, MU_EPROTO, "Malformed reply from the controller");
}

static int ask_local(struct cli *c, struct mu_view body, unsigned timeout_msec, Mu__Reply **ret,
		     struct mu_err *err)
{
	assert(!cli_caller());
	return exchange(c, &(struct client_route){.wire = c->local, .timeout_msec = timeout_msec}, body, ret, err);
}

/* The key that servers must prove: from cluster.pub, or else from a server, through MUNGE. */
static int find_cluster_key(struct cli *c, unsigned timeout_msec, struct mu_err *err)
{
	struct auth_keys keys = {0};

	if (cli_caller()) {
		memcpy(c->cluster_key, cli_caller()->cluster_key, sizeof c->cluster_key);
		c->has_cluster_key = true;
		return 0;
	}
	int rc = auth_discover_local(c->conf.key_dir, &keys, err);

	if (!rc && !keys.has_public && token_of())
		return mu_fail(err, MU_ENOENT,
			       "SLURM_JWT needs the cluster's public key: copy cluster.pub from a controller to "
			       "%s, or unset SLURM_JWT to use MUNGE",
			       c->conf.key_dir);
	if (!rc && !keys.has_public)
		rc = client_discover(c->remote, c->conf.slurm_user, timeout_msec, keys.cluster_public, err);
	if (rc == MU_ETIMEOUT && err)
		err->code = MU_ECONNECT;
	if (rc)
		return rc == MU_ETIMEOUT ? MU_ECONNECT : rc; /* the request itself was never sent */
	memcpy(c->cluster_key, keys.cluster_public, sizeof c->cluster_key);
	c->has_cluster_key = true;
	return 0;
}

static int ask_with_key(struct cli *c, struct mu_view body, int64_t until_msec, Mu__Reply **ret,
		      struct mu_err *err)
{
	struct auth_keys keys = {.has_public = true};
	const struct cli_caller *caller = cli_caller();
	const struct auth_bearer bearer = {token_of(), caller ? caller->as_user : NULL};
	int64_t left = until_msec - cli_mono_msec();
	struct client_route route = {.keys = &keys, .wire = c->remote, .timeout_msec = left < 1 ? 1 : (unsigned)left};

	memcpy(keys.cluster_public, c->cluster_key, sizeof c->cluster_key);
	if (caller || bearer.token)
		route.sender.bearer = &bearer;
	if (caller) {
		route.send = caller->send;
		route.arg = caller->arg;
	}
	return exchange(c, &route, body, ret, err);
}

static int ask_remote(struct cli *c, struct mu_view body, unsigned timeout_msec, Mu__Reply **ret,
		      struct mu_err *err)
{
	int64_t start = cli_mono_msec(), until = start + timeout_msec;
	int rc = c->has_cluster_key ? 0 : find_cluster_key(c, timeout_msec, err);

	if (!rc)
		rc = ask_with_key(c, body, until, ret, err);
	/* During a key rotation, another controller may have our key. */
	for (unsigned i = 1; i < c->conf.controllers && c->has_cluster_key && (rc == MU_EAUTH || rc == MU_EBUSY); i++) {
		if (cli_caller())
			cli_caller()->rotate(cli_caller()->arg);
		wire_client_rotate(c->remote);
		rc = ask_with_key(c, body, until, ret, err);
	}
	/* A request that was resent after a long wait may have outlived its credential. */
	if (!rc && (*ret)->code == MU_EAUTH && cli_mono_msec() - start >= TTL_MIN_MSEC && cli_mono_msec() < until)
		rc = ask_with_key(c, body, until, ret, err);
	return rc;
}

/* An answer that another controller, or the same one a moment later, may better. A controller that has stopped waiting
 * sends maybe_accepted, whether true or false. */
static bool worth_another(const Mu__Reply *reply)
{
	return reply->code == MU_ENOTLEADER || reply->code == MU_ENOTREADY || reply->has_maybe_accepted;
}

static unsigned msec_until(int64_t until_msec)
{
	int64_t left = until_msec - cli_mono_msec();

	return left < 1 ? 1 : (unsigned)left;
}

/* Local sockets, then the network where that may help. */
static int ask_routes(struct cli *c, struct mu_view body, unsigned left_msec, Mu__Reply **ret,
		      struct mu_err *err)
{
	/* A request that may wait long itself is given its time; else a silent controller is left for the
	 * next one. */
	unsigned patience = left_msec > PATIENT_FROM_MSEC ? left_msec : PATIENCE_MSEC;
	int64_t until = cli_mono_msec() + left_msec;
	bool local_alive = c->skip_local;
	int rc;

	if (c->local && !c->skip_local) {
		wire_client_patience(c->local, patience);
		wire_client_single_round(c->local, !c->all_local);
		rc = ask_local(c, body, c->all_local || left_msec < patience ? left_msec : patience, ret, err);
		if ((rc != MU_ECONNECT && rc != MU_ETIMEOUT) || c->all_local || cli_mono_msec() >= until)
			return rc;
		local_alive = rc == MU_ETIMEOUT;
		if (patience != left_msec) /* a long poll starts again, and needs all of its time again */
			left_msec = msec_until(until);
	}
	wire_client_patience(c->remote, patience);
	rc = ask_remote(c, body, left_msec, ret, err);
	c->skip_local |= c->local && !rc && (*ret)->has_work_left; /* The next round goes where the work is. */
	if (rc == MU_EAUTH && c->local && local_alive) /* without MUNGE, only the socket is of use */
		return ask_local(c, body, msec_until(until), ret, err);
	return rc;
}

/* One round of a request that was first sent at BEGAN_MSEC. */
static int ask_round(struct cli *c, struct mu_view body, int64_t began_msec, int64_t until_msec, Mu__Reply **ret,
		     struct mu_err *err)
{
	int rc = ask_routes(c, body, msec_until(until_msec), ret, err);

	if (rc == MU_ECONNECT || rc == MU_ETIMEOUT) {
		if (cli_caller()) /* Its text has the wait of this round only. */
			mu_fail(err, rc, "%s", mu_strerror(rc));
		client_name_wait(cli_mono_msec() - began_msec, err);
	}
	return rc;
}

/* Would the request change anything, did it reach a controller? */
static bool changes(const Mu__Request *request)
{
	switch (request->ask_case) {
	case MU__REQUEST__ASK_SUBMIT:
	case MU__REQUEST__ASK_CRON_TABLE:
	case MU__REQUEST__ASK_KILL:
	case MU__REQUEST__ASK_EVENT:
	case MU__REQUEST__ASK_RECONFIGURE:
	case MU__REQUEST__ASK_CONTROL:
	case MU__REQUEST__ASK_MEMBER:
		return true;
	default:
		return false;
	}
}

/* What the attempts at one request have shown. */
struct attempts {
	Mu__Reply *no_quorum; /* the last refusal for that reason */
	Mu__Reply *unfinished; /* the last report that the request is accepted, and goes on in slices */
	int64_t began_msec;
	bool is_query;
	bool maybe_accepted;
	bool explain_wait; /* print the reason, once, if the controllers keep saying that they are not ready */
};

/* A controller at its limit of requests refuses without a text. */
static bool is_overloaded(const Mu__Reply *reply)
{
	return reply->code == MU_EBUSY && (reply->has_retry_msec || !reply->text);
}

/* Waits before a request that was refused as busy is repeated: at least as long as the controller asks, twice
 * as long each time, and with a random part, so that refused clients do not return together. False if the
 * wait would pass UNTIL. */
static bool back_off(unsigned least_msec, unsigned refusals, int64_t until)
{
	int64_t msec = (int64_t)BACK_OFF_MSEC << (refusals < BACK_OFF_DOUBLINGS ? refusals : BACK_OFF_DOUBLINGS);

	msec = least_msec + msec / 2 + cli_now_usec() % (msec / 2);
	if (cli_mono_msec() + msec + RETRY_MSEC >= until)
		return false;
	nanosleep(&(struct timespec){msec / 1000, msec % 1000 * 1000000L}, NULL);
	return true;
}

static unsigned count_unanswered(const struct cli *c)
{
	return cli_caller() ? cli_caller()->unanswered : wire_client_unanswered(c->local) + wire_client_unanswered(c->remote);
}

static void turn_to_next(struct cli *c)
{
	if (cli_caller())
		cli_caller()->rotate(cli_caller()->arg);
	wire_client_rotate(c->local && !c->skip_local ? c->local : c->remote);
}

static int ask_until(struct cli *c, struct mu_view body, int64_t until, struct attempts *seen, Mu__Reply **ret,
		     struct mu_err *err)
{
	int64_t quorum_until = cli_mono_msec() + c->conf.message_timeout_sec * INT64_C(1000);

	for (unsigned tries = 0, refusals = 0;; tries++) {
		unsigned unanswered = count_unanswered(c);
		int rc = ask_round(c, body, seen->began_msec, until, ret, err);

		seen->maybe_accepted |= unanswered != count_unanswered(c) || (!rc && (*ret)->maybe_accepted);
		if (!rc && seen->unfinished && !(*ret)->n_verdict && (!(*ret)->code || (*ret)->has_work_left)) {
			(*ret)->verdict = seen->unfinished->verdict; /* They come only with the first reply. */
			(*ret)->n_verdict = seen->unfinished->n_verdict;
		}
		if (!rc && (*ret)->has_work_left) { /* The time-out is for a controller that does not answer. */
			until = quorum_until = cli_mono_msec() + c->conf.message_timeout_sec * INT64_C(1000);
			if (!(*ret)->has_maybe_accepted) { /* Else the request only waits for its turn. */
				seen->unfinished = seen->is_query ? NULL : *ret;
				seen->maybe_accepted = true;
			}
			if (c->verbose && !c->quiet)
				cli_say(c, "waiting: %s", (*ret)->text);
			continue;
		}
		if (!rc && (*ret)->code == MU_ENOTREADY && (*ret)->no_quorum) {
			seen->no_quorum = *ret;
			if (cli_mono_msec() + LAST_ROUND_MSEC >= (until < quorum_until ? until : quorum_until))
				return 0;
		}
		bool busy = rc ? rc == MU_EBUSY : is_overloaded(*ret);
		if (busy && back_off(rc ? 0 : (*ret)->retry_msec, refusals++, until))
			continue;
		/* A local controller that is being restarted has no socket for a moment, and this host may have no MUNGE. */
		if (rc == MU_EAUTH && !c->local && !c->followed && !cli_caller()) {
			c->remote = wire_client_free(c->remote);
			open_to(c);
			if (c->local)
				continue;
		}
		if (rc == MU_ECONNECT && !c->local && !c->followed && cli_mono_msec() + RETRY_MSEC < until) {
			nanosleep(&(struct timespec){.tv_nsec = RETRY_MSEC * 1000000L}, NULL);
			c->remote = wire_client_free(c->remote);
			open_to(c);
			continue;
		}
		/* Once all have refused, a last round with too little time would replace their reason with a time-out. */
		int64_t needed_msec = tries > 2 * c->conf.controllers ? LAST_RETRY_MSEC : RETRY_MSEC;
		if (rc || !worth_another(*ret) || cli_mono_msec() + needed_msec >= until)
			return rc;
		/* After a few rounds the one that can help may be on another host. */
		c->skip_local = c->local && !c->all_local && tries >= c->conf.controllers && !c->skip_local;
		turn_to_next(c);
		if (seen->explain_wait && tries == EXPLAIN_AFTER_TRIES && (*ret)->text && !seen->no_quorum)
			cli_say(c, "waiting: %s", (*ret)->text);
		if (tries + 1 < c->conf.controllers && !seen->no_quorum) /* Another controller has not been asked yet. */
			continue;
		long pause_msec = seen->no_quorum && tries > 2 * c->conf.controllers ? NO_QUORUM_RETRY_MSEC : RETRY_MSEC;
		nanosleep(&(struct timespec){.tv_nsec = pause_msec * 1000000L}, NULL);
	}
}

/* A query's refusal can be stale too: the job that it does not know may have been submitted since. */
static bool is_stale(const Mu__Request *request, const Mu__Reply *reply)
{
	if (reply->answer_case == MU__REPLY__ANSWER_ROWS)
		return reply->rows->age_usec != 0;
	return reply->no_quorum && (request->ask_case == MU__REQUEST__ASK_QUERY || reply->answer_case == MU__REPLY__ANSWER_JOB_ROW);
}

/* A controller that is cut off from the others cannot know that they work. Turns to one that reaches a leader, if
 * there is one. */
static bool find_current_controller(struct cli *c)
{
	struct mu_buf body MU_CLEANUP(mu_buf_free) = {0};
	Mu__Request request = MU__REQUEST__INIT;
	Mu__PingAsk ask = MU__PING_ASK__INIT;
	struct cli_page *page = c->page;
	int64_t until = cli_mono_msec() + PATIENCE_MSEC;
	bool found = false;

	request.ask_case = MU__REQUEST__ASK_PING;
	request.ping = &ask;
	mu_request_pack(&request, &body);
	c->page = NULL;
	c->skip_local = c->local && !c->all_local;
	for (unsigned i = 0; i < c->conf.controllers && !found && cli_mono_msec() < until; i++) {
		struct mu_err err = {0};
		Mu__Reply *reply;

		turn_to_next(c);
		found = !ask_round(c, (struct mu_view){body.data, body.len}, until - PATIENCE_MSEC, until, &reply, &err) && !reply->code &&
			!reply->no_quorum && reply->answer_case == MU__REPLY__ANSWER_PING && reply->ping->leader;
	}
	c->page = page;
	c->skip_local &= found;
	return found;
}

/* The refusal for lack of a quorum, completed with what is known of the request's fate. */
static Mu__Reply *quorum_verdict(struct cli *c, const struct attempts *seen)
{
	Mu__Reply *reply = seen->no_quorum;

	reply->code = seen->maybe_accepted ? MU_EUNKNOWN : MU_ENOQUORUM;
	reply->text = mu_arena_printf(&c->arena, "%s; %s", cli_quorum_text(c, reply->no_quorum),
				      seen->maybe_accepted ? "outcome unknown: the request may take effect when the quorum returns"
							   : "the request was not accepted");
	return reply;
}

/* A request that needs no quorum was answered without one. */
static void warn_no_quorum(struct cli *c, const Mu__Reply *reply)
{
	const char *text = cli_quorum_text(c, reply->no_quorum);

	if (reply->answer_case == MU__REPLY__ANSWER_ROWS && reply->rows->age_usec)
		cli_say(c, "%s; this data is %" PRId64 " seconds old", text, reply->rows->age_usec / 1000000);
	else
		cli_say(c, "%s", text);
	c->age_told = true;
}

/* A refusal that comes before the controller looks up the request's ID says nothing about an earlier try. */
static bool refused_unseen(const Mu__Reply *reply)
{
	return is_overloaded(reply) || worth_another(reply) || reply->code == MU_ECONNECT ||
	       reply->code == MU_EAUTH || reply->code == MU_EDISKFULL;
}

/* For -vv and -vvv. REPLY is NULL if the request failed with CODE. */
static void say_exchange(const struct cli *c, const Mu__Request *request, size_t bytes, int64_t took_msec,
			 const Mu__Reply *reply, int code)
{
	const ProtobufCFieldDescriptor *kind =
	    protobuf_c_message_descriptor_get_field(&mu__request__descriptor, request->ask_case);

	cli_say(c, "debug:  %s request, %lld ms: %s", kind ? kind->name : "empty", (long long)took_msec,
		mu_strerror(reply ? reply->code : code));
	if (c->verbose > 2)
		cli_say(c, "debug2: %zu bytes to cluster %s of %s, answered at log position %llu", bytes, c->conf.cluster,
			c->conf.path, reply ? (unsigned long long)reply->pos : 0);
}

static int ask_within(struct cli *c, Mu__Request *request, int64_t birth_usec, unsigned timeout_msec, Mu__Reply **ret,
		      struct mu_err *err)
{
	char client[64];
	uint8_t nonce[16];
	Mu__RequestId id = MU__REQUEST_ID__INIT;
	struct mu_buf body MU_CLEANUP(mu_buf_free) = {0};
	int64_t until = cli_mono_msec() + timeout_msec;
	int rc = cli_open(c, err);

	if (rc)
		return rc;
	if (c->at && *c->at && changes(request))
		return mu_fail(err, MU_EINVAL,
			       "--at is read-only: it cannot be used with a command that makes changes");
	const char *invalid = mu_pb_invalid_text(&request->base);
	if (invalid)
		return mu_fail(err, MU_EINVAL, "The %s is not valid UTF-8", invalid);
	if (getrandom(nonce, sizeof nonce, 0) != sizeof nonce)
		return mu_fail(err, MU_EIO, "Cannot generate a random request id: %s", strerror(errno));
	id.has_birth_usec = id.has_nonce = 1;
	id.birth_usec = birth_usec;
	id.nonce = (ProtobufCBinaryData){sizeof nonce, nonce};
	request->id = &id;
	snprintf(client, sizeof client, "%s " MU_VERSION, c->name);
	request->client = client;
	request->cluster = (char *)c->followed;
	request->seen = cli_generation_seen(c, request);
	mu_request_pack(request, &body);
	request->id = NULL;
	request->client = request->cluster = NULL;
	if (request->ask_case == MU__REQUEST__ASK_QUERY) {
		wire_client_spread(c->local, nonce[0]);
		wire_client_spread(c->remote, nonce[0]);
	}
	struct attempts seen = {.began_msec = until - timeout_msec,
				.is_query = request->ask_case == MU__REQUEST__ASK_QUERY,
				.explain_wait = request->ask_case == MU__REQUEST__ASK_MEMBER};
	rc = ask_until(c, (struct mu_view){body.data, body.len}, until, &seen, ret, err);
	if (!rc && is_stale(request, *ret) && !c->followed && c->conf.controllers > 1 && find_current_controller(c))
		rc = ask_until(c, (struct mu_view){body.data, body.len}, cli_mono_msec() + timeout_msec, &seen, ret, err);
	if (!rc && seen.maybe_accepted) /* Under a new ID it could be executed twice. */
		(*ret)->has_log_usec = 0;
	if (c->verbose > 1)
		say_exchange(c, request, body.len, cli_mono_msec() - seen.began_msec, rc ? NULL : *ret, rc);
	if (!rc && request->ask_case == MU__REQUEST__ASK_WAIT && worth_another(*ret)) /* As if none were up. */
		return mu_fail(err, MU_ETIMEOUT, "%s", (*ret)->text ? (*ret)->text : mu_strerror((*ret)->code));
	if (seen.unfinished && (rc || refused_unseen(*ret) || (*ret)->code == MU_EUNKNOWN)) {
		*ret = seen.unfinished;
		(*ret)->code = MU_EUNFINISHED;
		(*ret)->n_verdict = 0;
		(*ret)->text = mu_arena_printf(&c->arena,
					       "The request was accepted, but contact was lost with about %u jobs or nodes "
					       "left; the controllers finish it by themselves",
					       (*ret)->work_left);
		return 0;
	}
	if (seen.no_quorum && changes(request) && (rc || worth_another(*ret))) {
		*ret = quorum_verdict(c, &seen);
		return 0;
	}
	if (rc && seen.maybe_accepted && changes(request)) {
		if (err)
			err->code = MU_ETIMEOUT;
		return MU_ETIMEOUT;
	}
	if (!rc && seen.maybe_accepted && changes(request) && refused_unseen(*ret) && (*ret)->code != MU_EUNKNOWN) {
		(*ret)->text = mu_arena_printf(&c->arena, "%s; outcome unknown: an earlier try may have been accepted",
					       (*ret)->text ? (*ret)->text : mu_strerror((*ret)->code));
		(*ret)->code = MU_EUNKNOWN;
	}
	if (!rc && (*ret)->no_quorum && !c->age_told && request->ask_case != MU__REQUEST__ASK_PING)
		warn_no_quorum(c, *ret);
	return rc;
}

/* The leader admitted this submission, but a job that it depends on was purged before it was applied. The refusal is in the
 * log under the request's ID. For a new ID, the leader finds that job in the history. */
static bool missed_its_parent(const Mu__Request *request, const Mu__Reply *reply)
{
	return request->ask_case == MU__REQUEST__ASK_SUBMIT && reply->code == MU_EDEPENDENCY && reply->pos;
}

int cli_ask_within(struct cli *c, Mu__Request *request, unsigned timeout_msec, Mu__Reply **ret,
		   struct mu_err *err)
{
	enum { TRIES = 5 };
	int rc, tries = 0;

	do {
		rc = ask_within(c, request, cli_now_usec(), timeout_msec, ret, err);
		if (!rc && (*ret)->has_log_usec) /* This host's clock is far from log time. */
			rc = ask_within(c, request, (*ret)->log_usec, timeout_msec, ret, err);
	} while (!rc && missed_its_parent(request, *ret) && ++tries < TRIES);
	if (!rc)
		cli_generation_check(c, request, *ret);
	if (cli_caller())
		cli_caller()->observe(cli_caller()->arg, request, rc ? NULL : *ret, rc);
	else if (!rc)
		cli_print_filter_messages(c, *ret);
	return rc;
}

int cli_ask(struct cli *c, Mu__Request *request, Mu__Reply **ret, struct mu_err *err)
{
	int rc = cli_open(c, err);

	return rc ? rc : cli_ask_within(c, request, c->conf.message_timeout_sec * 1000, ret, err);
}

int cli_ask_done(struct cli *c, Mu__Request *request, Mu__Reply **ret, struct mu_err *err)
{
	Mu__Reply *reply;
	int rc = cli_ask(c, request, &reply, err);

	if (rc)
		return rc;
	if (reply->code)
		return mu_reply_error(reply, err);
	if (ret)
		*ret = reply;
	return 0;
}

static int ask_page(struct cli *c, Mu__Query *query, struct cli_page *page, Mu__Rows **ret,
		    struct mu_err *err)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__Reply *reply;
	int rc;

	if (c->at && *c->at) {
		query->at = (char *)c->at;
		query->has_needs_past = query->needs_past = true;
	} else if (c->pinned) {
		query->at = (char *)c->pinned;
	}
	request.ask_case = MU__REQUEST__ASK_QUERY;
	request.query = query;
	c->page = page;
	rc = cli_ask_done(c, &request, &reply, err);
	c->page = NULL;
	if (rc)
		return rc;
	if (reply->answer_case != MU__REPLY__ANSWER_ROWS)
		return mu_fail(err, MU_EPROTO, "The controller's reply has no query result");
	*ret = reply->rows;
	return 0;
}

/* The moment that ROWS are of: spans go on between two entries of the log, but not within one showing. */
static void take_moment(struct cli *c, const Mu__Rows *rows)
{
	bool past = c->at && *c->at;

	c->pos = rows->pos;
	c->now_usec = rows->now_usec;
	if (!past)
		c->now_usec = cli_now_usec() > c->now_usec ? cli_now_usec() : c->now_usec;
	else if (*c->at == '=')
		c->now_usec = strtoll(c->at + 1, NULL, 10);
	if (c->pinned_now_usec)
		c->now_usec = c->pinned_now_usec;
	if (!c->pin)
		return;
	c->pinned_now_usec = c->now_usec;
	if (!past && !c->pinned)
		c->pinned = mu_arena_printf(&c->arena, "@%" PRIu64, c->pos);
}

void cli_as_of(struct cli *c)
{
	if (c->as_of && c->pos)
		fprintf(c->out, "As of @%" PRIu64 ",%" PRId64 "\n", c->pos, c->now_usec);
	c->pinned = NULL;
	if (!c->at)
		c->pinned_now_usec = 0;
}

static void page_free(struct cli_page *page)
{
	mu_buf_free(&page->received);
}

/* Progress is paused, except while a page is awaited. */
static int read_pages(struct cli *c, Mu__Query *query, cli_row_fn row, void *arg, struct mu_err *err)
{
	MU_CLEANUP(page_free) struct cli_page page = {0};

	for (;;) {
		struct mu_pb_field f;
		Mu__Rows *rows = NULL;

		progress_resume();
		int rc = ask_page(c, query, &page, &rows, err);
		progress_pause();
		if (rc)
			return rc;
		if (rows->age_usec >= AGE_TOLD_USEC && !c->age_told) {
			cli_say(c, "%s%s; this data is %" PRId64 " seconds old",
				c->followed ? c->followed : "the controllers have no leader",
				c->followed ? " is unreachable" : "", rows->age_usec / 1000000);
			c->age_told = true;
		}
		if (rows->kept_from_usec && !c->kept_told) {
			char from[32];

			mu_date_print(rows->kept_from_usec, &cli_zone, from);
			cli_say(c, "records that ended before %s have been purged (%s)", from,
				rows->kept_rule ? rows->kept_rule : "retention");
			c->kept_told = true;
		}
		take_moment(c, rows);
		while (mu_pb_next(&page.rows, &f))
			if (f.number == PB_Rows_row)
				row(arg, f.bytes);
		if (page.rows.len)
			return mu_fail(err, MU_EPROTO, "Malformed rows in the controller's reply");
		if (!rows->next_key.len)
			return 0;
		query->has_after_key = 1;
		query->after_key = rows->next_key;
	}
}

int cli_query(struct cli *c, Mu__Query *query, cli_row_fn row, void *arg, struct mu_err *err)
{
	if (c->result) /* Standard error is not ours. */
		return read_pages(c, query, row, arg, err);
	progress_begin("Waiting for the controller");
	progress_pause();
	int rc = read_pages(c, query, row, arg, err);
	progress_resume();
	progress_end();
	return rc;
}

struct collect {
	struct cli *cli;
	const ProtobufCMessageDescriptor *type;
	void **rows;
	size_t count, cap;
	bool broken;
};

static void collect_row(void *arg, struct mu_view row)
{
	struct collect *k = arg;
	void *m = cli_unpack(k->cli, k->type, row, &k->cli->arena);

	if (!m) {
		k->broken = true;
		return;
	}
	if (k->count == k->cap) {
		size_t cap = k->cap ? 2 * k->cap : 64;
		void **more = mu_arena_alloc(&k->cli->arena, cap * sizeof *more);

		if (k->count)
			memcpy(more, k->rows, k->count * sizeof *more);
		k->rows = more;
		k->cap = cap;
	}
	k->rows[k->count++] = m;
}

int cli_query_all(struct cli *c, Mu__Query *query, const ProtobufCMessageDescriptor *type, void ***ret,
		  size_t *ret_count, struct mu_err *err)
{
	struct collect k = {.cli = c, .type = type};
	int rc = cli_query(c, query, collect_row, &k, err);

	if (rc)
		return rc;
	if (k.broken)
		return mu_fail(err, MU_EPROTO, "Malformed row in the controller's reply");
	*ret = k.rows;
	*ret_count = k.count;
	return 0;
}

int cli_query_one(struct cli *c, Mu__Query *query, const ProtobufCMessageDescriptor *type, void **ret,
		  struct mu_err *err)
{
	void **rows = NULL;
	size_t count = 0;
	int rc = cli_query_all(c, query, type, &rows, &count, err);

	if (!rc)
		*ret = count ? rows[0] : NULL;
	return rc;
}

int cli_set_at(struct cli *c, const char *text, struct mu_err *err)
{
	int64_t usec;
	int rc;

	if (text[0] == '@') {
		size_t digits = strspn(text + 1, "0123456789");
		const char *now = text + 1 + digits;

		if (!digits ||
		    (*now && (*now != ',' || !now[1] || strspn(now + 1, "0123456789") != strlen(now + 1))))
			return mu_fail(
			    err, MU_ESYNTAX,
			    "Invalid --at specification: \"%s\" (a time, or a log position as @POSITION)",
			    text);
		c->at = mu_arena_printf(&c->arena, "@%.*s", (int)digits, text + 1);
		if (*now)
			return mu_number_parse("the timestamp in --at", now + 1, 1, INT64_MAX,
					       &c->pinned_now_usec, err);
		return 0;
	}
	rc = mu_moment_parse(text, cli_now_usec(), &cli_zone, &usec, NULL);
	if (rc)
		return mu_fail(err, rc,
			       "Invalid --at specification: \"%s\" (a time, or a log position as @POSITION)",
			       text);
	if (usec > cli_now_usec())
		return mu_fail(err, MU_EINVAL, "Invalid --at specification: \"%s\" is not in the past", text);
	c->at = mu_arena_printf(&c->arena, "=%" PRId64, usec);
	return 0;
}

void cli_disconnect(struct cli *c)
{
	c->local = c->local ? wire_client_free(c->local) : NULL;
	c->remote = c->remote ? wire_client_free(c->remote) : NULL;
	c->has_conf = c->skip_local = false;
}

void cli_done(struct cli *c)
{
	cli_disconnect(c);
	mu_arena_free(&c->arena);
}
