/* exec/stepd/shepherd_quick.h: starts a batch script of a burst without copying the step daemon's address space.
 *
 * The child shares the daemon's memory until it executes the script, and the daemon waits meanwhile. So the child only
 * makes system calls. If one fails or would wait for a directory, nothing of the script has run. The caller then starts
 * it in the usual way, which reports any failure. */
#ifndef EXEC_STEPD_SHEPHERD_QUICK_H
#define EXEC_STEPD_SHEPHERD_QUICK_H

#include "exec/stepd/shepherd_step.h"

enum { SHEP_PID_DIGITS = 10 };

struct shep_quick {
	const struct shep_step *step;
	const struct shep_plan *plan;
	void (*set_limits)(const struct shep_plan *plan);
	int files[3];	    /* standard input, output and error */
	char **env;	    /* complete but for PID_TEXT */
	char *pid_text;	    /* in ENV, with room for SHEP_PID_DIGITS and a NUL */
	const char *tmpdir; /* must exist; may be NULL */
};

/* Whether the script of S needs nothing that only the usual way does. */
bool shep_quick_is_possible(const struct shep_step *s);
/* The process ID of the script, or -1. */
pid_t shep_quick_start(const struct shep_quick *q);

#endif
