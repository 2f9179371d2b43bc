/* exec/stepd/shepherd_common.h: interface of shepherd_common.c. */
#ifndef EXEC_STEPD_SHEPHERD_COMMON_H
#define EXEC_STEPD_SHEPHERD_COMMON_H

#include "exec/stepd/shepherd_step.h"

void shep_say(struct shep_step *s, const char *format, ...) __attribute__((format(printf, 2, 3)));
void shep_say_line(struct shep_step *s, const char *line); /* without a prefix */
/* "*** STEP ... CANCELLED AT", at most once, for a step whose tasks are about to get SIGTERM or SIGKILL. */
void shep_say_cancelled(struct shep_step *s);
/* The same for a step or script that its step daemon kills. */
void shep_say_killed(struct shep_step *s);
/* Tells srun and each sattach. */
void shep_notify(struct shep_step *s, enum stream_notice notice, struct mu_view payload);
/* Runs the state machine on s->facts, and does STEP_DO_TERMINATE. Returns any other action, which is the main loop's. */
enum step_action shep_advance(struct shep_step *s);
/* Gives the step its cause, unless it has one, and lets it run. */
void shep_note_cause(struct shep_step *s, uint32_t cause, uint32_t by_uid);
/* Looks at the tasks if this process has just got SIGTERM. Call it before they are reaped. */
void shep_check_shutdown(struct shep_step *s);
/* Begins the end: TERM, KillWait, KILL. The first cause stays. AT_ONCE: KILL now. */
void shep_end(struct shep_step *s, uint32_t cause, uint32_t by_uid, bool at_once);
/* A task has asked, through PMI or PMIx, for the end of the whole step with EXIT_CODE. */
void shep_abort(struct shep_step *s, int32_t exit_code);
void shep_fail(struct shep_step *s, uint32_t cause, const char *detail);
/* A signal for every process of the step, or for its tasks alone. A task that has not come to its exec yet
 * has neither the dispositions of its program nor, with v1, its control group: it gets the signal right
 * after. SIGKILL does not wait. */
void shep_signal(struct shep_step *s, int number, bool tasks_only);
/* The same for the processes that SignalChildrenProcesses chooses. */
void shep_signal_step(struct shep_step *s, int number);

/* Removes the first BYTES of BUFFER, and frees their memory. */
void shep_buffer_drop(struct mu_buf *buffer, size_t bytes);
/* Writes what waits for P; false when the peer is gone (closed then). */
bool shep_peer_flush(struct shep_peer *p);
void shep_peer_close(struct shep_peer *p);

/* A step whose last output has to wait stores when it ended, because the agent may kill its daemon. */
int64_t shep_slow_reader_due(const struct shep_step *s);
void shep_slow_reader_timer(struct shep_step *s, int64_t now_boot_usec);

#endif
