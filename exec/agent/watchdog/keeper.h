/* exec/agent/watchdog/keeper.h: the agent's side of the watchdog (watchdog.h). It keeps that process running, renews its
 * lease, thaws the runs that are still current when the node is back, and answers the watchdogs of other nodes. */
#ifndef EXEC_AGENT_WATCHDOG_KEEPER_H
#define EXEC_AGENT_WATCHDOG_KEEPER_H

#include "exec/agent/runtime/agent.h"

/* If this fails, it logs why, and the node has no watchdog. */
void keeper_open(const struct agent *a);
/* Stops the watchdog of a node without runs. */
void keeper_close(const struct agent *a);
bool keeper_is_open(void);

/* Whether T is frozen. It must then be neither thawed nor given new processes. */
bool keeper_is_frozen(const struct agent_attempt *t);

/* Call one of these as the request goes out on the poll link. The first also bounds the wait of POLL. */
void keeper_ask_poll(Mu__PollAsk *poll);
void keeper_ask_register(void);
/* Call one of these after REPLY has been applied. */
void keeper_polled(struct agent *a, const Mu__Reply *reply);
void keeper_registered(void);

/* Starts the watchdog if it is needed and does not run, and finishes a thaw. */
void keeper_turn(struct agent *a);

/* Answers STREAM_CONTACT. It needs no key, because it tells only whether this node reaches the controllers. */
void keeper_answer_contact(const struct agent *a, struct agent_client *c, struct mu_view node);

#endif
