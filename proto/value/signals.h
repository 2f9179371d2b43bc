/* proto/value/signals.h: flags of a request to signal a job. */
#ifndef PROTO_SIGNALS_H
#define PROTO_SIGNALS_H

/* To whom of a job a signal goes: with neither of the first two to its steps alone. */
enum { MU_SIGNAL_BATCH_ONLY = 1, MU_SIGNAL_FULL = 2, MU_SIGNAL_CONTINUE = 4 /* SIGCONT goes before it */ };
/* scancel marks each request that cancels jobs, so that muster undo can tell its commands apart. The first part is the
 * first request that was accepted. Controllers ignore both flags, and releases up to 0.3.0 set neither. */
enum { MU_SIGNAL_FIRST_PART = 8, MU_SIGNAL_LATER_PART = 16 };
/* The cancellation is scancel --signal=KILL, which like other signals needs an active job. */
enum { MU_SIGNAL_KILL_NAMED = 32 };
/* An event has up to the first number of IDs. In logs up to 0.4.0, a longer scancel has parts of the second.
 * muster undo sends holds in parts of that size. */
enum { MU_SIGNAL_IDS_MAX = 10000, MU_SIGNAL_IDS_PER_PART = 1000 };
/* --signal waits this long after the start, so that the script can set its trap first. */
enum { MU_SIGNAL_EARLIEST_SEC = 15 };

#endif
