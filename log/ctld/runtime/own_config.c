/* log/ctld/runtime/own_config.c: see own_config.h. */
#include "log/ctld/runtime/own_config.h"

#include <sys/random.h>

#include "log/client/client.h"
#include "log/client/conf_files.h"
#include "log/ctld/runtime/startup.h"
#include "log/os/clock.h"
#include "log/os/diag.h"
#include "log/os/thread.h"
#include "proto/config/conf.h"
#include "proto/schema/version.h"

enum { REQUEST_MSEC = 15000, RETRY_MSEC = 500, WAIT_USEC = 20000000, NONCE_BYTES = 16 };

/* The thread only reads this, and sets is_answered. */
static struct {
	struct mu_arena arena;
	Mu__ReconfigureAsk ask;
	const char *socket_path;
	int64_t started_usec;
	atomic_bool is_answered;
} offer;

/* Each attempt is a new request. Repeating one is harmless, since an active file is not applied again. */
static int send_once(const char *socket_path, Mu__ReconfigureAsk *ask, struct mu_arena *arena,
		     Mu__Reply **ret_reply, struct mu_err *err)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__RequestId id = MU__REQUEST_ID__INIT;
	uint8_t nonce[NONCE_BYTES];

	if (getrandom(nonce, sizeof nonce, 0) != sizeof nonce)
		diag_fatal("Cannot get random bytes from the kernel.");
	id.has_birth_usec = id.has_nonce = true;
	id.birth_usec = clock_wall_usec();
	id.nonce = (ProtobufCBinaryData){sizeof nonce, nonce};
	request.id = &id;
	request.client = "musterd " MU_VERSION;
	request.ask_case = MU__REQUEST__ASK_RECONFIGURE;
	request.reconfigure = ask;
	return client_request_socket(socket_path, &request, REQUEST_MSEC, arena, ret_reply, err);
}

/* Sends ASK until the cluster answers or the deadline passes, and logs a success. */
static int apply(const char *socket_path, Mu__ReconfigureAsk *ask, int64_t deadline_usec, struct mu_err *err)
{
	for (;;) {
		MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
		Mu__Reply *reply = NULL;
		int rc = send_once(socket_path, ask, &arena, &reply, err);

		if (!rc) {
			diag_info("Configuration file %s: %s", ask->source,
				  reply->text ? reply->text : "It has been applied.");
			for (size_t i = 0; i < reply->n_user_message; i++)
				diag_info("%s", reply->user_message[i]);
			return 0;
		}
		bool may_pass = client_is_unreachable(rc) || (reply && reply->retry_msec);

		if (!may_pass || clock_mono_usec() >= deadline_usec)
			return rc;
		clock_sleep_msec(RETRY_MSEC);
	}
}

static void log_refusal(const char *path, const struct mu_err *err)
{
	diag_error("Configuration file %s is not applied: %s", path, err->text);
}

int ctl_own_config_reload(struct ctl *c)
{
	Mu__ReconfigureAsk ask = MU__RECONFIGURE_ASK__INIT;
	struct mu_err err = {0};
	int rc = ctl_setup_paths(c, &err);

	if (!rc)
		rc = conf_files_read(c->opt.conf_path, NULL, NULL, &c->conf_arena, &ask, &err);
	ask.has_occasion = true;
	ask.occasion = MU__CONFIG_OCCASION__OCCASION_RELOAD;
	if (!rc)
		rc = apply(c->socket_path, &ask, clock_mono_usec() + WAIT_USEC, &err);
	if (rc)
		log_refusal(c->opt.conf_path, &err);
	return rc ? 1 : 0;
}

void ctl_own_config_read(const struct ctl *c)
{
	struct mu_err err = {0};

	if (!mu_conf_SlurmctldParameters_reconfig_on_restart(c->conf))
		return;
	if (conf_files_read(c->opt.conf_path, NULL, NULL, &offer.arena, &offer.ask, &err)) {
		log_refusal(c->opt.conf_path, &err);
		return;
	}
	offer.ask.has_occasion = true;
	offer.ask.occasion = MU__CONFIG_OCCASION__OCCASION_RESTART;
	offer.socket_path = c->socket_path;
}

static void *run_offer(void *arg)
{
	struct mu_err err = {0};

	if (apply(offer.socket_path, &offer.ask, INT64_MAX, &err))
		log_refusal(offer.ask.source, &err);
	mu_arena_free(&offer.arena);
	atomic_store(&offer.is_answered, true);
	return arg;
}

bool ctl_own_config_offer(const struct ctl *c)
{
	/* With older data, the leader has yet to raise the feature version, and takes no requests. */
	bool is_possible = sch_founded(c->st) && c->leader && sch_level(c->st) >= MU_PREVIOUS_LEVEL;

	if (offer.socket_path && !offer.started_usec && is_possible &&
	    !thread_start_detached(run_offer, NULL))
		offer.started_usec = clock_mono_usec();
	return offer.started_usec != 0;
}

bool ctl_own_config_is_pending(void)
{
	return offer.started_usec && !atomic_load(&offer.is_answered) &&
	       clock_mono_usec() - offer.started_usec < WAIT_USEC;
}
