/* cli/history/event_stream.h: reads the events that the caller may see (query/read/events.h), page by page. Prints
 * nothing. */
#ifndef CLI_HISTORY_EVENT_STREAM_H
#define CLI_HISTORY_EVENT_STREAM_H

#include "cli/client/cli.h"

enum { EVENT_STREAM_STOP = 1 };

struct event_stream {
	struct cli *cli;
	uint64_t from;	/* the next position; advanced by each page, so a stream can be resumed from it */
	uint64_t to;	/* the last position; 0: no bound */
	uint32_t *jobs; /* whose events the caller wants although they may be other users' */
	size_t job_count;
	/* What the caller needs: only these kinds (NULL: all), and no names of jobs. A controller may send more. */
	const uint32_t *kinds;
	size_t kind_count;
	bool without_names;
	bool only_jobs;	      /* no entries that have nothing to do with JOBS */
	bool with_job_states; /* Rows may then have an empty event. */
	bool at_end;	      /* the last page reached the end of the log, or TO */
	uint64_t end;	      /* the last position of the log at that time; 0: unknown */
	/* Gets each event, which is valid during the call. Anything it allocates in the context's arena is freed with
	 * the page. A non-zero result ends the page and is returned. */
	int (*event)(void *arg, const Mu__EventRow *row, struct mu_err *err);
	void *arg;
};

/* Reads one page, which may be empty. 0, what EVENT returned, or the controller's error. */
int event_stream_page(struct event_stream *s, struct mu_err *err);
/* Blocks until the log has position s->from, or for MSEC at most. */
int event_stream_wait(struct event_stream *s, unsigned msec, struct mu_err *err);
/* Reads pages up to TO or the end of the log; with FOLLOW it waits there for more. EVENT_STREAM_STOP ends it with 0. */
int event_stream_read(struct event_stream *s, bool follow, struct mu_err *err);

#endif
