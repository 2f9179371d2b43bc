/* exec/stepd/shepherd_children.c: see shepherd_children.h. */
#include "exec/stepd/shepherd_children.h"

#include <unistd.h>

static void set_all(struct shep_step *s, bool has_processes)
{
	for (size_t i = 0; i < s->task_count; i++)
		s->task[i].has_processes = has_processes;
}

static void note_process(void *arg, pid_t pid)
{
	struct shep_step *s = arg;
	pid_t session = getsid(pid);

	/* A process that is gone had a parent in the step, because our own children stay until we reap them. */
	if (session < 0 || pid == s->pmix_pid)
		return;
	for (size_t i = 0; i < s->task_count; i++) {
		struct shep_task *t = &s->task[i];

		if (t->pid == session || t->pid == pid || t->epilog_pid == session || t->epilog_pid == pid) {
			t->has_processes = true;
			return;
		}
	}
	set_all(s, true);
}

void shep_children_find(struct shep_step *s)
{
	set_all(s, false);
	exe_cgroup_each(&s->host, s->order->cgroup, note_process, s);
}
