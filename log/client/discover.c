/* log/client/discover.c: see discover.h. */
#include "log/client/discover.h"

#include <string.h>

#include "log/auth/auth_discover.h"
#include "log/os/clock.h"
#include "log/os/nss.h"
#include "log/previous/key_request.h"

enum { SERVERS_MAX = 16 };

struct discovery {
	const char *slurm_user;
	uint8_t key[TLS_KEY_BYTES];
};

struct note {
	const char *node;
	enum mu_cause cause;
};

static bool is_user(const char *name, uint32_t uid)
{
	uint32_t found = 0;

	return nss_user_id(name, &found) && found == uid;
}

static int check_sender(const char *server, uint32_t uid, const char *slurm_user, struct mu_err *err)
{
	const char *user = slurm_user ? slurm_user : "slurm";

	if (uid == 0 || is_user(user, uid))
		return 0;
	return mu_fail_cause(
	    err, MU_EAUTH, MU_CAUSE_SENDER_UID,
	    "the cluster key from %s was sent by uid %u, not by root or %s%s; give SlurmUser the "
	    "same uid on all hosts, or copy cluster.pub from a controller to MusterKeyDir",
	    server, uid, slurm_user ? "SlurmUser " : "the local account ", user);
}

static int ask_for_key(void *arg, struct dialog_link *link, struct mu_err *err)
{
	struct discovery *d = arg;
	uint32_t uid = UINT32_MAX;
	int code = link->transport == DIALOG_TLS ? auth_discover_server(link, d->key, &uid, err)
						 : previous_discover_server(link, d->key, &uid, err);

	return code ? code : check_sender(link->address, uid, d->slurm_user, err);
}

/* One bad server must not lock a host out, so each is asked until the first one has its turn again. */
int client_discover(struct wire_client *wire, const char *slurm_user, unsigned timeout_msec,
		    uint8_t ret_public[32], struct mu_err *err)
{
	int64_t deadline_usec = clock_mono_usec() + (int64_t)timeout_msec * 1000;
	struct discovery d = {.slurm_user = slurm_user};
	const struct dialog dialog = {.run = ask_for_key, .arg = &d};
	const char *first = NULL;
	int code = 0;

	for (unsigned asked = 0; asked < SERVERS_MAX; asked++) {
		struct mu_err cause = {0};
		int rc = wire_request(wire, &dialog, (unsigned)clock_left_msec(deadline_usec), &cause);
		bool is_unreachable = rc == MU_ECONNECT || rc == MU_ETIMEOUT;

		if (!rc) {
			memcpy(ret_public, d.key, sizeof d.key);
			return 0;
		}
		if (!code || !is_unreachable)
			code = mu_fail_cause(err, rc, cause.cause, "%s", cause.text);
		if (is_unreachable || wire_client_address(wire) == first)
			break;
		if (!first)
			first = wire_client_address(wire);
		wire_client_rotate(wire);
	}
	return code;
}

static int send_note(void *arg, struct dialog_link *link, struct mu_err *err)
{
	const struct note *note = arg;

	return link->transport == DIALOG_TLS ? auth_discover_send_note(link, note->node, note->cause, err)
					     : 0;
}

void client_discover_send_note(struct wire_client *wire, const char *node, enum mu_cause cause,
			       unsigned timeout_msec)
{
	const struct dialog dialog = {.run = send_note, .arg = &(struct note){node, cause}};

	if (cause == MU_CAUSE_MUNGE_KEY || cause == MU_CAUSE_MUNGE_TIME)
		(void)wire_request(wire, &dialog, timeout_msec, NULL);
}
