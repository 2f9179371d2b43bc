/* cli/history/event_states.h: the changes of jobs' states that an event caused, as text and as JSON. */
#ifndef CLI_HISTORY_EVENT_STATES_H
#define CLI_HISTORY_EVENT_STATES_H

#include "cli/client/cli.h"
#include "proto/value/json.h"

struct event_state {
	const Mu__JobStateChange *change;
	const Mu__JobRow *job; /* its user, name and array; NULL if its record is purged */
	const char *name;      /* "12_3" */
};
struct event_states {
	struct event_state *item; /* NULL: they were not asked for */
	size_t count;
};

/* Appends all of them: "4 RUNNING -> COMPLETING -> FAILED (final), 5 PENDING -> CANCELLED (final)". */
void event_states_print(const struct event_states *states, struct mu_buf *out);
/* Adds the member "job_states"; see muster-events(1). */
void event_states_json(const struct event_states *states, struct mu_json *j);

#endif
