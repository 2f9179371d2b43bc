/* cli/web/admission.h: admission of requests. A refusal is immediate: nothing waits in a queue. Thread-safe.
 *
 * A request's user is known only after a controller has checked the token. So that refusals need no controller,
 * the hashes of tokens are remembered with their user or refusal. That memory is never used to authenticate. */
#ifndef CLI_WEB_LIMITS_H
#define CLI_WEB_LIMITS_H

#include "cli/web/core/request.h"
#include "proto/base/hash.h"

/* So many accepted tokens are remembered, and as many refused ones. The least recently used of its kind makes room. */
enum { WEB_KNOWN_TOKENS_MAX = 4096 };

struct web_limits {
	unsigned requests; /* in progress; one user gets a quarter */
	unsigned streams;  /* open; one user gets an eighth */
	unsigned rate;	   /* requests a second for each user, in bursts of four times as many; an address
			      gets a fifth of that for tokens that are refused */
};
void web_limits_init(const struct web_limits *limits);
void web_limits_done(void);

/* What a request holds. Zero-initialise it. */
struct web_ticket {
	struct mu_hash credential;
	uint32_t uid;
	unsigned address_slot;
	bool is_stream, has_place, has_user_place;
};

/* Before authentication. ADDRESS is the client's, without the port. 0, or MU_EBUSY with r->status set. */
int web_limits_enter(struct web_request *r, const char *token, const char *as_user, struct mu_view address,
		     struct web_ticket *ticket);
/* After authentication. Returns as above. */
int web_limits_admit_user(struct web_request *r, struct web_ticket *ticket);
/* After a token was refused. */
void web_limits_count_failure(const struct web_ticket *ticket);
/* Gives back whatever the ticket holds. */
void web_limits_leave(struct web_ticket *ticket);

#endif
