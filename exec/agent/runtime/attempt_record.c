/* exec/agent/runtime/attempt_record.c: finds a run of a job and saves its record in the spool. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "exec/agent/runtime/agent.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/agent/runtime/checked_file.h"
#include "log/os/diag.h"
#include "proto/value/states.h"

static void close_fd(int *fd)
{
	if (*fd >= 0)
		close(*fd);
}

struct agent_attempt *agent_attempt_find(struct agent *a, uint32_t job, uint32_t attempt)
{
	for (struct agent_attempt *t = a->attempt; t; t = t->next)
		if (t->order->job == job && (attempt == 0 || t->order->attempt == attempt))
			return t;
	return NULL;
}

void agent_attempt_save(struct agent_attempt *t, bool sync)
{
	struct mu_err err = {0};
	MU_CLEANUP(close_fd) int dir = open(t->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (dir < 0 || checked_file_write(dir, "attempt", &t->record->base, sync, &err))
		diag_error("%s: cannot write the job record: %s", t->name,
			   dir < 0 ? strerror(errno) : err.text);
	else
		t->saved_step = t->record->next_step;
}

void agent_attempt_save_step(struct agent_attempt *t, uint32_t step)
{
	if (step < MU_STEP_BATCH && step >= t->saved_step)
		agent_attempt_save(t, false);
}
