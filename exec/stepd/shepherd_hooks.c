/* exec/stepd/shepherd_hooks.c: see shepherd_hooks.h. */
#include "exec/stepd/shepherd_hooks.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "exec/common/shepherd.h"

const struct shep_hooks *shep_hooks;

int shep_hooks_hand_over(struct shep_step *s, struct mu_err *err)
{
	const Mu__SpankOrder *spank = s->order->spank;

	if (!spank || shep_hooks || (access(spank->stack, F_OK) && errno == ENOENT))
		return 0;
	if (access(spank->program, X_OK))
		return mu_fail(err, MU_EIO, "MusterSpank needs %s: %s", spank->program, strerror(errno));
	/* After an earlier step, the descriptors are no longer where a new step daemon expects them. */
	int fd[] = {
	    [EXE_FD_CONTROL] = s->control[0].fd, [EXE_FD_LOCK] = s->lock, [EXE_FD_STREAM] = s->srun.fd};

	for (int i = EXE_FD_CONTROL; i <= EXE_FD_STREAM; i++)
		fd[i] = fcntl(fd[i], F_DUPFD_CLOEXEC, EXE_FD_STREAM + 1);
	for (int i = EXE_FD_CONTROL; i <= EXE_FD_STREAM; i++)
		if (fd[i] >= 0)
			dup2(fd[i], i);
	execl(spank->program, "slurmstepd/muster-spank", spank->job_dir, s->word, (char *)NULL);
	dprintf(STDERR_FILENO, "muster-shepherd: error: %s: %s\n", spank->program, strerror(errno));
	_exit(127);
}
