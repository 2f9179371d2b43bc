/* log/net/dialog.h: what a client says on a connection to a controller.
 *
 * A credential is valid only on the connection that it was made for, so a client cannot send the same bytes to one
 * controller after another. It gives a dialog to log/net/wire.h or log/net/req_client.h instead, which run it on each
 * connection that they try. */
#ifndef LOG_NET_DIALOG_H
#define LOG_NET_DIALOG_H

#include <stdbool.h>
#include <stdint.h>

#include "log/net/tls.h"

enum dialog_transport {
	DIALOG_UNIX,
	DIALOG_TLS,
	DIALOG_PLAIN /* TCP to a server that has answered as release 0.7.0 does: see log/previous/ */
};

/* Whether a message would change anything, so that a lost reply leaves its outcome unknown. */
enum dialog_effect { DIALOG_NO_EFFECT, DIALOG_MAY_ACT };

/* An open connection. Nothing is known yet about who is at its other end. */
struct dialog_link {
	const char *address;
	enum dialog_transport transport;
	struct tls_channel channel; /* with DIALOG_TLS */
	bool is_checked;	    /* for the dialog to set; false on a new connection */
	/* Sends MESSAGE and appends the reply to OUT, which is untouched on failure. The dialog must return a failure as
	 * it is. */
	int (*exchange)(struct dialog_link *link, struct mu_view message, enum dialog_effect effect,
			struct mu_buf *out, struct mu_err *err);
	void *owner; /* for EXCHANGE */
};

struct dialog {
	const uint8_t *secret; /* the Ed25519 key that the client shows in a handshake, or NULL */
	/* If an exchange has failed, the dialog may be run again on another connection. Any other error is final. */
	int (*run)(void *arg, struct dialog_link *link, struct mu_err *err);
	void *arg;
};

#endif
