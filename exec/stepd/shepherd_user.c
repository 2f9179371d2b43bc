/* exec/stepd/shepherd_user.c: acts with the rights of the job's user. */
#include <errno.h>
#include <grp.h>
#include <signal.h>
#include <unistd.h>

#include "exec/common/oom_score.h"
#include "exec/stepd/shepherd_step.h"
#include "exec/stepd/shepherd_user.h"

int shep_become(const Mu__StepOrder *o, bool user)
{
	if (getuid() != 0)
		return 0;
	if (!user)
		return seteuid(0) || setegid(0) || setgroups(0, NULL) ? -errno : 0;
	if (setgroups(o->n_groups, o->groups) || setegid(o->gid) || seteuid(o->uid))
		return -errno;
	return 0;
}

bool shep_write_as_user(const struct shep_step *s, int fd, const struct mu_buf *bytes)
{
	bool good =
	    shep_become(s->order, true) == 0 && write(fd, bytes->data, bytes->len) == (ssize_t)bytes->len;
	return shep_become(s->order, false) == 0 && good;
}

int shep_become_for_good(const Mu__StepOrder *o, const struct shep_plan *p)
{
	if (!p->oom_score_set)
		exe_oom_score_reset();
	if (p->root && setgroups(o->n_groups, o->groups))
		return STAGE_GROUPS;
	if (p->root && setresgid(o->gid, o->gid, o->gid))
		return STAGE_GID;
	if (p->root && setresuid(o->uid, o->uid, o->uid))
		return STAGE_UID;
	return -1;
}

void shep_plain_signals(void)
{
	sigset_t none;
	struct sigaction normal = {.sa_handler = SIG_DFL};
	for (int n = 1; n < NSIG; n++)
		sigaction(n, &normal, NULL);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
}

int shep_as_user(const struct shep_step *s)
{
	struct shep_plan p = {.root = getuid() == 0};
	shep_plain_signals();
	setsid();
	return shep_become_for_good(s->order, &p) >= 0;
}
