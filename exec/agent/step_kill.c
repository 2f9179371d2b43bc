/* exec/agent/step_kill.c: see step_kill.h. */
#include "exec/agent/step_kill.h"

#include <signal.h>
#include <sys/socket.h>

#include "log/os/diag.h"

/* 0 if it is not known. The kernel names a socket's listener even if that never accepts the connection. */
static pid_t daemon_pid(const struct agent_step *s)
{
	struct ucred peer;
	socklen_t len = sizeof peer;

	if (s->pid >= 0)
		return s->pid;
	return s->control >= 0 && getsockopt(s->control, SOL_SOCKET, SO_PEERCRED, &peer, &len) == 0 ? peer.pid
												    : 0;
}

bool step_kill_daemons(struct agent_attempt *t)
{
	bool first = false;

	for (struct agent_step *s = t->step; s; s = s->next) {
		if (s->ended || s->lead || s->killed)
			continue;
		pid_t pid = daemon_pid(s);

		diag_error(
		    "job %u: step daemon %d did not end within UnkillableStepTimeout and is killed; a file "
		    "server may hang",
		    t->order->job, pid);
		if (pid > 0)
			kill(pid, SIGKILL);
		first = s->killed = true;
	}
	return first;
}

unsigned step_kill_survivors(const struct agent_attempt *t, exe_cgroup_visit visit, void *arg)
{
	unsigned count = 0;

	for (const struct agent_step *s = t->step; s; s = s->next)
		if (s->killed && !s->ended) {
			visit(arg, daemon_pid(s));
			count++;
		}
	return count;
}
