/* cli/web/upstream.c: see upstream.h. */
#include "cli/web/upstream.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "cli/client/ask.h"
#include "cli/client/conf.h"
#include "cli/web/memory.h"
#include "log/auth/auth_discover.h"
#include "log/client/client.h"
#include "log/client/discover.h"
#include "log/net/req_client.h"
#include "log/os/clock.h"
#include "log/os/diag.h"
#include "proto/base/printable.h"
#include "proto/schema/reply.h"

enum { IDLE_MAX = 32, DISCOVER_MSEC = 3000, RETRY_MSEC = 500 };

static struct {
	struct mu_arena arena;
	struct cli_conf conf;
	struct auth_keys keys;
	const char *address[CLI_CONTROLLERS_MAX];
	pthread_mutex_t lock; /* guards the members below */
	struct req_client *idle[IDLE_MAX];
	unsigned idle_count, created;
} pool = {.lock = PTHREAD_MUTEX_INITIALIZER};

/* Fetches the cluster's public key if no controller answered at the start. Until has_key is set, the thread owns
 * pool.keys. */
static struct {
	struct wire_client *wire;
	pthread_t thread;
	bool is_running;
	atomic_bool has_key, must_stop;
} discovery;

/* A host without a file fetches the configuration, and nothing can be served without it. */
static int read_conf(struct mu_err *err)
{
	for (bool first = true;; first = false) {
		int code = cli_conf_read(&pool.arena, &pool.conf, err);

		if (!client_is_unreachable(code))
			return code;
		if (first)
			diag_error("Waiting for the configuration: %s", err->text);
		mu_arena_free(&pool.arena);
		clock_sleep_msec(RETRY_MSEC);
	}
}

static int discover_key(struct mu_err *err)
{
	int code = auth_discover_local(pool.conf.key_dir, &pool.keys, err);

	if (!code && !pool.keys.has_public)
		code = client_discover(discovery.wire, pool.conf.slurm_user, DISCOVER_MSEC,
				       pool.keys.cluster_public, err);
	if (code)
		return mu_wrap(err, "Cannot get the cluster's public key (%s/cluster.pub)",
			       pool.conf.key_dir);
	atomic_store(&discovery.has_key, true);
	return 0;
}

int web_upstream_open(struct mu_err *err)
{
	int code = read_conf(err);

	if (code)
		return code;
	if (!pool.conf.controllers)
		return mu_fail(err, MU_EINVAL, "No controller is configured in %s: add a SlurmctldHost line",
			       pool.conf.path);
	for (unsigned i = 0; i < pool.conf.controllers; i++)
		pool.address[i] = mu_arena_printf(&pool.arena, "tcp://%s:%u", pool.conf.controller[i].addr,
						  pool.conf.controller[i].port);
	discovery.wire = wire_client_new(pool.address, pool.conf.controllers);
	code = discover_key(err);
	if (client_is_unreachable(code)) {
		diag_error("%s; requests get status 503 until a controller answers.", err->text);
		return 0;
	}
	wire_client_free(discovery.wire);
	discovery.wire = NULL;
	return code;
}

static void *run_discovery(void *arg)
{
	int last_code = 0;

	while (!atomic_load(&discovery.must_stop)) {
		struct mu_err err = {0};
		int code = discover_key(&err);

		if (!code) {
			diag_info("A controller has sent the cluster's public key.");
			break;
		}
		if (code != last_code && !client_is_unreachable(code))
			diag_error("%s", err.text);
		last_code = code;
		wire_client_rotate(discovery.wire);
		clock_sleep_msec(RETRY_MSEC);
	}
	wire_client_free(discovery.wire);
	discovery.wire = NULL;
	return arg;
}

int web_upstream_start(struct mu_err *err)
{
	if (atomic_load(&discovery.has_key))
		return 0;
	int error = pthread_create(&discovery.thread, NULL, run_discovery, NULL);

	discovery.is_running = !error;
	return error ? mu_fail(err, MU_EIO, "Cannot create a thread: %s", strerror(error)) : 0;
}

void web_upstream_stop(void)
{
	atomic_store(&discovery.must_stop, true);
	if (discovery.is_running)
		(void)pthread_join(discovery.thread, NULL);
}

void web_upstream_close(void)
{
	if (discovery.wire)
		wire_client_free(discovery.wire);
	while (pool.idle_count)
		req_client_free(pool.idle[--pool.idle_count]);
	mu_arena_free(&pool.arena);
}

const struct cli_conf *web_upstream_conf(void)
{
	return &pool.conf;
}

/* New sockets start at different controllers, which spreads the reads. */
static struct req_client *take_client(void)
{
	pthread_mutex_lock(&pool.lock);
	struct req_client *client = pool.idle_count ? pool.idle[--pool.idle_count] : NULL;
	unsigned turns = client ? 0 : pool.created++ % pool.conf.controllers;
	pthread_mutex_unlock(&pool.lock);

	if (!client)
		client = req_client_new(pool.address, pool.conf.controllers);
	while (turns--)
		req_client_rotate(client);
	return client;
}

void web_upstream_release(struct web_request *r)
{
	pthread_mutex_lock(&pool.lock);
	if (r->upstream && pool.idle_count < IDLE_MAX) {
		pool.idle[pool.idle_count++] = r->upstream;
		r->upstream = NULL;
	}
	pthread_mutex_unlock(&pool.lock);
	r->upstream = req_client_free(r->upstream);
}

int web_upstream_with_first(struct web_request *r, int (*handle)(struct web_request *r))
{
	web_upstream_release(r);
	r->upstream = req_client_new(pool.address, 1);
	int code = handle(r);

	r->upstream = req_client_free(r->upstream);
	return code;
}

static int send_request(void *arg, const struct dialog *dialog, unsigned timeout_msec, struct mu_err *err)
{
	struct web_request *r = arg;

	if (web_memory_check(
		r, 0)) /* The server replaces this error, which no command repeats, by the refusal. */
		return mu_fail(err, MU_ELIMIT, "%s", r->memory.refusal.text);
	if (!r->upstream)
		r->upstream = take_client();
	unsigned before = req_client_unanswered(r->upstream);
	int code = req_client_request(r->upstream, dialog, timeout_msec, err);
	r->caller.unanswered += req_client_unanswered(r->upstream) - before;
	return code;
}

static void keep_verdict(struct web_request *r, const Mu__JobVerdict *verdict)
{
	const char *text = verdict->text && *verdict->text ? verdict->text : mu_strerror(verdict->code);
	struct web_verdict *copy = mu_arena_alloc(&r->arena, sizeof *copy + strlen(text) + 1);

	copy->job = verdict->job;
	copy->code = verdict->code;
	memcpy(copy->text, text, strlen(text) + 1);
	mu_buf_add(&r->verdicts, (const void *)&copy, sizeof(void *));
}

static void rotate(void *arg)
{
	req_client_rotate(((struct web_request *)arg)->upstream);
}

static void observe(void *arg, const Mu__Request *request, const Mu__Reply *reply, int code)
{
	struct web_request *r = arg;

	if (!reply) {
		mu_fail(&r->upstream_err, code, "%s", mu_strerror(code));
		return;
	}
	for (size_t i = 0; i < reply->n_user_message; i++)
		r->filter_messages =
		    mu_arena_printf(&r->arena, "%s%s%s", r->filter_messages ? r->filter_messages : "",
				    r->filter_messages ? "\n" : "", reply->user_message[i]);
	/* After a refusal, a command may look up details for its message. */
	if (reply->code)
		mu_reply_error(reply, &r->upstream_err);
	for (size_t i = 0; i < reply->n_verdict; i++)
		if (reply->verdict[i]->code)
			keep_verdict(r, reply->verdict[i]);
	/* The reply to a signal for one job has no list. */
	if (request->ask_case != MU__REQUEST__ASK_KILL || reply->n_verdict || !web_is_about_job(reply->code))
		return;
	const Mu__JobSignal *what = request->kill->signal;
	for (size_t i = 0; i < what->n_job + what->n_some; i++)
		keep_verdict(r, &(Mu__JobVerdict){.job = i < what->n_job ? what->job[i]
									 : what->some[i - what->n_job]->job,
						  .code = reply->code,
						  .text = reply->text});
}

static bool is_printable(struct web_request *r, const char *text)
{
	char *masked = mu_arena_strdup(&r->arena, text);

	masked[mu_mask_unprintable(masked, strlen(masked), false)] = 0;
	return strcmp(masked, text) == 0;
}

/* TEXT is "UID GID SUPERUSER NAME". */
static int read_identity(struct web_request *r, const char *text)
{
	char *rest = mu_arena_strdup(&r->arena, text);
	uint32_t number[3];

	for (size_t i = 0; i < 3 && rest; i++)
		number[i] = (uint32_t)strtoul(strsep(&rest, " "), NULL, 10);
	if (!rest)
		return mu_fail(&r->err, MU_EPROTO, "The controller's reply does not name the user");
	r->caller.uid = number[0];
	r->caller.gid = number[1];
	r->is_superuser = number[2];
	r->user = r->caller.user = rest;
	return 0;
}

int web_upstream_authenticate(struct web_request *r, const char *token, const char *as_user)
{
	Mu__ControlAsk ask = MU__CONTROL_ASK__INIT;
	Mu__Request request = MU__REQUEST__INIT;
	Mu__Reply *reply = NULL;

	r->caller.conf = &pool.conf;
	r->caller.cluster_key = pool.keys.cluster_public;
	r->caller.token = mu_arena_strdup(&r->arena, token);
	r->caller.as_user = mu_arena_strdup(&r->arena, as_user);
	r->caller.send = send_request;
	r->caller.rotate = rotate;
	r->caller.observe = observe;
	r->caller.arg = r;
	if (auth_token_check_size(token, &r->err))
		return MU_EAUTH;
	if (!auth_token_is_well_formed(token))
		return mu_fail(&r->err, MU_EAUTH,
			       "The token is not a signed JSON Web Token; create one with "
			       "scontrol token, and send the part after SLURM_JWT=");
	if (as_user && !is_printable(r, as_user))
		return mu_fail(&r->err, MU_EAUTH,
			       "The user name in X-SLURM-USER-NAME is not printable UTF-8");
	if (!atomic_load(&discovery.has_key))
		return mu_fail(&r->err, MU_ECONNECT,
			       "No controller has answered since muster-web started; its log has the cause");
	ask.verb = (char *)"whoami";
	request.ask_case = MU__REQUEST__ASK_CONTROL;
	request.control = &ask;
	int code = cli_ask_done(&r->cli, &request, &reply, &r->err);
	mu_buf_reset(&r->result.messages); /* the route's own requests repeat them */
	r->err.code = code == MU_EUSER ? MU_EAUTH : code;
	if (!code)
		r->caller.groups = reply->caller;
	if (!code && reply->token_dates) {
		r->token_issued_sec = reply->token_dates->issued_sec;
		r->void_until_sec = reply->token_dates->void_until_sec;
	}
	return code ? r->err.code : read_identity(r, reply->text);
}
