/* exec/common/private_mounts.c: see private_mounts.h. */
#include "exec/common/private_mounts.h"

#include <errno.h>
#include <sched.h>
#include <string.h>
#include <sys/mount.h>

int exe_private_mounts_enter(const Mu__StepOrder *order, struct mu_err *err)
{
	if (order->n_private_from == 0)
		return 0;
	/* As a slave, the namespace receives the host's later mounts, such as automounts, and sends none back. */
	unsigned long propagation = order->private_mounts ? MS_PRIVATE : MS_SLAVE;

	if (unshare(CLONE_NEWNS) || mount(NULL, "/", NULL, MS_REC | propagation, NULL))
		return mu_fail(err, MU_EIO, "cannot create the job's mount namespace: %s", strerror(errno));
	for (size_t i = 0; i < order->n_private_from && i < order->n_private_to; i++)
		if (mount(order->private_from[i], order->private_to[i], NULL, MS_BIND, NULL))
			return mu_fail(err, MU_EIO, "cannot mount the job's private %s: %s",
				       order->private_to[i], strerror(errno));
	return 0;
}
