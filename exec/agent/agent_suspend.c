/* exec/agent/agent_suspend.c: attempts that stand still. The freezer stops the whole group of the job, steps and
 * batch script alike; shepherds live outside of it and go on. The kernel keeps it so while no agent is there,
 * and the record says it to the next one. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "exec/agent/runtime/agent.h"
#include "exec/agent/agent_suspend.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/agent/watchdog/keeper.h"
#include "exec/cgroup/cgroup_join.h"
#include "exec/common/spool.h"
#include "log/os/diag.h"
#include "log/os/files.h"
#include "proto/config/keys.h"

static void freeze(struct agent *a, struct agent_attempt *t, bool frozen)
{
	struct mu_err err = {0};
	if (exe_cgroup_freeze(&a->host, t->cgroup, frozen, &err))
		diag_error("job %u: %s", t->order->job, err.text);
}

struct warning {
	const struct agent_attempt *run;
	bool was_sent;
};

/* STATUS is the process's file in /proc. */
static bool is_spared(const struct agent_attempt *t, const char *status)
{
	const char *parent = strstr(status, "\nPPid:");
	char path[64], name[32];
	if (!parent || !t->step || !t->step->order->spares_children)
		return false;
	snprintf(path, sizeof path, "/proc/%ld/comm", strtol(strchr(parent, ':') + 1, NULL, 10));
	return files_read_start(path, name, sizeof name) > 0 && strcmp(name, "muster-shepherd\n") != 0 &&
	       strcmp(name, "muster-spank\n") != 0;
}

/* Sends SIGTSTP to PID if it has a handler. For other processes the freezer does the same. */
static void warn_process(void *arg, pid_t pid)
{
	static const char label[] = "\nSigCgt:";
	struct warning *warning = arg;
	char path[64], status[16384];
	snprintf(path, sizeof path, "/proc/%d/status", pid);
	const char *caught = files_read_start(path, status, sizeof status) > 0 ? strstr(status, label) : NULL;
	if (caught && strtoull(caught + strlen(label), NULL, 16) >> (SIGTSTP - 1) & 1 && !is_spared(warning->run, status) &&
	    kill(pid, SIGTSTP) == 0)
		warning->was_sent = true;
}

static void suspend(struct agent *a, struct agent_attempt *t)
{
	struct warning warning = {.run = t};
	exe_cgroup_each(&a->host, t->cgroup, warn_process, &warning);
	if (warning.was_sent)
		t->freeze_boot_usec = exe_boot_usec() + mu_conf_PreemptParameters_suspend_grace_time(a->live) * 1000000;
	else
		freeze(a, t, true);
}

static void resume(struct agent *a, struct agent_attempt *t)
{
	if (keeper_is_frozen(t))
		return;
	freeze(a, t, false);
	exe_cgroup_signal(&a->host, t->cgroup, SIGCONT);
}

void agent_suspend_apply(struct agent *a, struct agent_attempt *t)
{
	t->freeze_boot_usec = 0;
	if (run_is_running(t->record) && t->record->suspended)
		freeze(a, t, true);
}

void agent_suspend_follow(struct agent *a, struct agent_attempt *t)
{
	if (t->record->suspended == t->order->suspended)
		return;
	if (t->order->suspended)
		suspend(a, t);
	else
		resume(a, t);
	t->record->has_suspended = t->record->suspended = t->order->suspended;
	agent_attempt_save(t, false);
	diag_info("job %u: %s", t->order->job, t->order->suspended ? "suspended" : "resumed");
}

void agent_suspend_over(struct agent *a, struct agent_attempt *t)
{
	bool may_be_frozen = t->record->suspended || t->order->suspended || t->order->suspended_usec;
	if (keeper_is_frozen(t)) /* It may have a successor, so it must not run a handler. */
		exe_cgroup_kill_once(&a->host, t->cgroup);
	else if (may_be_frozen && exe_cgroup_exists(&a->host, t->cgroup))
		freeze(a, t, false);
}
