/* exec/agent/launch/agent_spare.h: interface of agent_spare.c. */
#ifndef EXEC_AGENT_LAUNCH_AGENT_SPARE_H
#define EXEC_AGENT_LAUNCH_AGENT_SPARE_H

#include "exec/agent/runtime/agent.h"
#include "exec/common/shepherd.h"

struct agent_daemon {
	pid_t pid;
	int control;
	int64_t boot_usec; /* when it was started */
	size_t name_max;   /* the longest name of a run that its command line has room for */
};

/* What the step daemon of S can wait for. */
enum exe_next agent_spare_next(const struct agent_step *s);
/* Asks the shepherd of S, just started, to stay when its step is over. */
void agent_spare_wish(struct agent_step *s);
/* Keeps the shepherd of S, whose step is over, where it was asked to stay and another step may come. */
void agent_spare_keep(struct agent_attempt *t, struct agent_step *s);
/* Gives STEP, whose order is in the spool, to a shepherd that waits. FD is srun's connection or, for the batch
 * script, the run's directory. False: none waits. */
bool agent_spare_take(struct agent_attempt *t, uint32_t step, int fd, struct agent_daemon *ret);
/* Whether a step daemon of an earlier job waits that can take the batch script of T. */
bool agent_spare_waits_for(const struct agent_attempt *t);
void agent_spare_timer(struct agent_attempt *t, int64_t now_boot_usec);
int64_t agent_spare_due(const struct agent_attempt *t);
void agent_spare_free(struct agent_attempt *t); /* lets all of them go */
/* The same for the step daemons that wait for another job. */
void agent_spare_jobs_timer(int64_t now_boot_usec);
int64_t agent_spare_jobs_due(void);

#endif
