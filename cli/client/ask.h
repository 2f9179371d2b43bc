/* cli/client/ask.h: interface of ask.c. */
#ifndef CLI_CLIENT_ASK_H
#define CLI_CLIENT_ASK_H

#include "cli/client/cli.h"

/* Sends REQUEST, whose id is filled in here, to any controller and gives its reply, allocated in C's arena.
 * Local sockets first. 0 when there is a reply (whose code may be an error), MU_ECONNECT, MU_ETIMEOUT,
 * MU_EAUTH, MU_ENOENT, MU_EPROTO. */
int cli_ask(struct cli *c, Mu__Request *request, Mu__Reply **ret, struct mu_err *err);
/* The same with a time-out of its own. */
int cli_ask_within(struct cli *c, Mu__Request *request, unsigned timeout_msec, Mu__Reply **ret,
		   struct mu_err *err);
/* The same, and a reply's error becomes the result. */
int cli_ask_done(struct cli *c, Mu__Request *request, Mu__Reply **ret, struct mu_err *err);
/* Asks for all pages of QUERY and calls ROW for each row (borrowed for the call). Fills C->now_usec before
 * the first row of a page. */
typedef void (*cli_row_fn)(void *arg, struct mu_view row);
int cli_query(struct cli *c, Mu__Query *query, cli_row_fn row, void *arg, struct mu_err *err);
/* All rows of QUERY, unpacked as TYPE into an array in C's arena. */
int cli_query_all(struct cli *c, Mu__Query *query, const ProtobufCMessageDescriptor *type, void ***ret,
		  size_t *ret_count, struct mu_err *err);
/* The same for a query that selects one row. *RET is NULL if there is none. */
int cli_query_one(struct cli *c, Mu__Query *query, const ProtobufCMessageDescriptor *type, void **ret,
		  struct mu_err *err);
/* Reads the configuration and names the controllers; every question does it where it was not done. Connects
 * to nobody. */
int cli_open(struct cli *c, struct mu_err *err);
/* A context whose only controller is number INDEX of the configuration; end it with cli_done. */
int cli_open_one(struct cli *c, unsigned index, struct cli *ret, struct mu_err *err);
void cli_disconnect(struct cli *c); /* the next request connects again */
void cli_done(struct cli *c);	    /* closes connections, frees the arena */
/* Says which moment was shown where --as-of asks for it; the next answer may be of another. */
void cli_as_of(struct cli *c);
/* Reads --at TEXT into C->at. */
int cli_set_at(struct cli *c, const char *text, struct mu_err *err);
int64_t cli_mono_msec(void); /* CLOCK_MONOTONIC */

#endif
