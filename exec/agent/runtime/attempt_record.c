/* exec/agent/runtime/attempt_record.c: finds a run of a job and saves its record in the spool. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "exec/agent/runtime/agent.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/agent/runtime/checked_file.h"
#include "log/os/diag.h"
#include "log/os/fds.h"
#include "proto/value/states.h"

enum { IN_PLACE_USEC = 1000000 };

struct agent_attempt *agent_attempt_find(struct agent *a, uint32_t job, uint32_t attempt)
{
	for (struct agent_attempt *t = a->attempt; t; t = t->next)
		if (t->order->job == job && (attempt == 0 || t->order->attempt == attempt))
			return t;
	return NULL;
}

void agent_attempt_continue(struct agent_attempt *t, Mu__RunPhase phase)
{
	if (t->record->phase == phase)
		t->facts.work.retry_usec = exe_boot_usec();
}

void agent_attempt_defer_time_out(struct agent_attempt *t)
{
	t->facts.limit_report_usec = t->limit_sent_usec = exe_boot_usec();
}

static bool overwrite(struct agent_attempt *t, int parent, const char *dir)
{
	char path[sizeof t->dir + sizeof "/attempt"];
	snprintf(path, sizeof path, "%s/attempt", dir);
	if (!checked_file_overwrite(parent, path, &t->record->base))
		return false;
	t->saved_step = t->record->next_step;
	return true;
}

void agent_attempt_save(struct agent_attempt *t, bool sync)
{
	struct mu_err err = {0};
	if (sync)
		t->replace_boot_usec = 0;
	if (t->replace_boot_usec && overwrite(t, AT_FDCWD, t->dir))
		return;
	MU_CLEANUP(fds_close) int dir = open(t->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (dir < 0 || checked_file_write(dir, "attempt", &t->record->base, sync, &err))
		diag_error("%s: cannot write the job record: %s", t->name,
			   dir < 0 ? strerror(errno) : err.text);
	else
		t->saved_step = t->record->next_step;
}

void agent_attempt_save_new(struct agent_attempt *t)
{
	t->replace_boot_usec = exe_boot_usec() + IN_PLACE_USEC;
	agent_attempt_save(t, false);
}

bool agent_attempt_save_new_in(struct agent_attempt *t, int spool, const char *dir)
{
	t->replace_boot_usec = exe_boot_usec() + IN_PLACE_USEC;
	return overwrite(t, spool, dir);
}

void agent_attempt_save_timer(struct agent_attempt *t, int64_t now_boot_usec)
{
	if (!t->replace_boot_usec || now_boot_usec < t->replace_boot_usec)
		return;
	t->replace_boot_usec = 0;
	if (!run_has_ended(t->record)) /* An end that no controller takes is synced. */
		agent_attempt_save(t, false);
}

void agent_attempt_save_step(struct agent_attempt *t, uint32_t step)
{
	if (!mu_step_name(step) && step >= t->saved_step)
		agent_attempt_save(t, false);
}
