/* cli/history/undo_command.h: finds the events that belong to one command of a user. The functions that take a
 * struct undo block, and return 0 or the controller's error. */
#ifndef CLI_HISTORY_UNDO_COMMAND_H
#define CLI_HISTORY_UNDO_COMMAND_H

#include "cli/history/event_stream.h"
#include "cli/history/undo.h"

/* Requests that follow each other within this time may be those of one command, or of one loop in a shell. */
enum { UNDO_BURST_USEC = 2000000 };

/* True if EVENT cancels jobs, rather than signalling them or a step. */
bool undo_is_cancellation(const Mu__Event *event);
/* How long after the request LAST the same scancel may send another. Its lists of jobs are not read. */
int64_t undo_command_gap_usec(const Mu__JobSignal *last);
/* Whether one scancel sent NEXT after LAST. For requests that scancel did not mark, this is a guess. */
bool undo_continues_command(const Mu__JobSignal *last, const Mu__JobSignal *next);

/* Limits STREAM to the requests that signal or cancel jobs, without the names of the jobs. */
void undo_select_signals(struct event_stream *stream);
/* Finds out whether muster undo has submitted a job again since the position POS, as far as the caller may see. */
int undo_has_restored_since(struct undo *u, uint64_t pos, bool *ret, struct mu_err *err);

/* Takes the event in u->pos, u->n, u->time_usec and u->event, moves these to the first event of its command, and fills
 * u->events and u->last_pos. For a cancellation, the caller must then read u->event again. */
int undo_find_command(struct undo *u, struct mu_err *err);
/* Sets u->pos and u->n to the caller's latest action that has not been undone and is no undo itself. With
 * u->running, a cancellation counts even if some of its jobs were restored. Else MU_ENOENT. */
int undo_find_last(struct undo *u, struct mu_err *err);

#endif
