/* cli/client/caller.h: for whom a command runs.
 *
 * Normally that is the user of the process. muster-web runs commands on its threads for remote users, and sets a
 * caller for the thread. The command then authenticates only with the caller's token, never as the process.
 * It reads no file, and waits only briefly for the user directory. */
#ifndef CLI_CLIENT_CALLER_H
#define CLI_CLIENT_CALLER_H

#include "cli/client/cli.h"
#include "log/net/dialog.h"

/* All pointers are borrowed. */
struct cli_caller {
	const struct cli_conf *conf;
	const uint8_t *cluster_key; /* 32 bytes */
	const char *token;
	const char *as_user; /* the user for whom the token's owner acts, or NULL */
	uint32_t uid, gid;   /* as a controller has confirmed them */
	const char *user;
	const Mu__Author
	    *groups; /* the groups, as a controller knows them; NULL until the caller is authenticated */
	unsigned unanswered; /* requests that were sent and got no reply; SEND counts them */
	/* Replaces wire_request. */
	int (*send)(void *arg, const struct dialog *dialog, unsigned timeout_msec, struct mu_err *err);
	/* Replaces wire_client_rotate. */
	void (*rotate)(void *arg);
	/* Gets the outcome of each request: REPLY, or if that is NULL the error CODE. */
	void (*observe)(void *arg, const Mu__Request *request, const Mu__Reply *reply, int code);
	/* If set, it is called whenever cli_result.json has grown by a part of a long answer, and may empty that. */
	void (*offer_part)(void *arg);
	void *arg;
};

/* The caller of this thread, or NULL. */
const struct cli_caller *cli_caller(void);
void cli_caller_set(const struct cli_caller *caller);

/* The caller's IDs, or else those of the process. Commands use these instead of getuid and getgid. */
uint32_t cli_uid(void);
uint32_t cli_gid(void);

#endif
