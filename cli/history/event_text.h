/* cli/history/event_text.h: an event as a list of changes, each an action on a named thing, and that list as text or
 * as JSON, version 2 (see muster-events(1)). Prints nothing and keeps no state. */
#ifndef CLI_HISTORY_EVENT_TEXT_H
#define CLI_HISTORY_EVENT_TEXT_H

#include "cli/client/cli.h"
#include "cli/history/event_states.h"
#include "cli/history/settings.h"

/* The kind of an event of which the caller may see only the consequences. */
#define EVENT_KIND_HIDDEN "hidden"

struct event_change {
	const char *action; /* "cancel" */
	const char *object; /* "job" */
	const char *name;   /* "12_3"; "" if there is only one such object */
	uint32_t job_id;
	const Mu__JobRow *job; /* its user, name and array; NULL if it is no job, or unknown */
	const char *tasks;     /* of that array, as in --array; NULL: the whole record */
	struct settings settings;
};
struct event_changes {
	struct event_change *item;
	size_t count;
	struct event_states states;
};

/* The changes of ROW, in C's arena. For a new configuration it asks the controllers for the previous one. */
struct event_changes event_changes(struct cli *c, const Mu__EventRow *row);
/* The same for a row of a stream with_job_states. */
struct event_changes event_changes_with_states(struct cli *c, const Mu__EventRow *row);
/* Appends them on one line, masked for a terminal. A long list ends with "and N more", but no state is left out. */
void event_changes_print(const struct event_changes *changes, struct mu_buf *out);
/* Writes ROW with CHANGES as members of an object that is open. */
void event_json(struct mu_json *j, const Mu__EventRow *row, const struct event_changes *changes);
/* Appends ROW with CHANGES as one line of JSON, with its line end. */
void event_json_line(const Mu__EventRow *row, const struct event_changes *changes, struct mu_buf *out);
const char *event_kind_name(const Mu__Event *event);

#endif
