/* cli/client/event_request.h: the request by which a command proposes an event. */
#ifndef CLI_CLIENT_EVENT_REQUEST_H
#define CLI_CLIENT_EVENT_REQUEST_H

#include "cli/client/cli.h"

/* For the functions of ask.h. It is allocated in C's arena, and borrows EVENT. */
static inline Mu__Request *cli_event_request(struct cli *c, Mu__Event *event)
{
	Mu__Request *request = mu_arena_alloc(&c->arena, sizeof *request);

	mu__request__init(request);
	request->ask_case = MU__REQUEST__ASK_EVENT;
	request->event = mu_arena_alloc(&c->arena, sizeof *request->event);
	mu__event_ask__init(request->event);
	request->event->event = event;
	return request;
}

#endif
