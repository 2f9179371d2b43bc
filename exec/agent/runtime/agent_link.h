/* exec/agent/runtime/agent_link.h: interface of agent_link.c. */
#ifndef EXEC_AGENT_RUNTIME_AGENT_LINK_H
#define EXEC_AGENT_RUNTIME_AGENT_LINK_H

#include "exec/agent/runtime/agent.h"

/* A link lasts as long as the process, because closing its socket can block in nng. */
struct agent_link *agent_link_new(const char *const *addresses, size_t count, const struct auth_keys *keys,
				  const char *node, int wake_fd);
bool agent_link_idle(struct agent_link *l);
/* Hands REQUEST over (only when idle). Its answer comes by agent_link_take after WAKE_FD was written. A controller
 * that has not answered within PATIENCE_MSEC is left for the next. */
void agent_link_ask(struct agent_link *l, const Mu__Request *request, unsigned patience_msec,
		    unsigned timeout_msec);
/* True once for every answer: RET_CODE 0 and the reply in ARENA, or why there is none. */
bool agent_link_take(struct agent_link *l, struct mu_arena *arena, int *ret_code, Mu__Reply **ret,
		     struct mu_err *err);
/* Sends the next request to another controller. Only when idle. */
void agent_link_turn_away(struct agent_link *l);

#endif
