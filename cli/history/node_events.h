/* cli/history/node_events.h: which events concern the nodes of muster events --node. */
#ifndef CLI_HISTORY_NODE_EVENTS_H
#define CLI_HISTORY_NODE_EVENTS_H

#include "cli/history/event_text.h"
#include "proto/base/map.h"
#include "proto/schema/why.pb-c.h"

/* Starts zeroed. */
struct node_events {
	struct mu_map names;
	Mu__Moment **moment; /* the changes of their states so far, in the log's order */
	size_t moment_count;
};

/* Selects the nodes of the host list LIST, and asks the controllers for their history. */
int node_events_open(struct node_events *n, struct cli *c, const char *list, struct mu_err *err);
void node_events_done(struct node_events *n);
/* True if ROW names one of the nodes, alone or in a host list, or changed the state of one. */
bool node_events_match(const struct node_events *n, const Mu__EventRow *row);
/* A clock tick says nothing by itself: replaces its CHANGES with the states that the nodes entered at it. */
void node_events_describe(const struct node_events *n, const Mu__EventRow *row, struct mu_arena *arena,
			  struct event_changes *changes);

#endif
