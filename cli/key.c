/* cli/key.c: see key.h. */
#include "cli/key.h"

#include <stdio.h>
#include <unistd.h>

#include "cli/client/ask.h"
#include "cli/client/failure.h"
#include "log/auth/auth_rotation.h"

static int rotate(struct cli *c, struct mu_err *err)
{
	int rc = cli_open(c, err);

	if (rc)
		return rc;
	if (access(mu_arena_printf(&c->arena, "%s/cluster.secret", c->conf.key_dir), R_OK))
		return mu_fail(err, MU_EPERM,
			       "cannot read %s/cluster.secret: %m; run this as root on a controller",
			       c->conf.key_dir);
	return auth_rotation_rotate(c->conf.key_dir, err);
}

int muster_key_rotate(struct cli *c)
{
	struct mu_err err = {0};

	if (rotate(c, &err))
		return cli_failed(c, &err);
	printf("Created a new cluster key in %s. Running daemons still use the old one. Next:\n"
	       "1. Copy it to every other controller, tie-breaker and history server:\n"
	       "       scp -p %s/cluster.* HOST:%s/\n"
	       "2. Restart musterd on all controllers, then the history server.\n"
	       "3. Run scontrol ping as root on each login host that has cluster.pub.\n"
	       "4. Replace your saved copy of the keys.\n",
	       c->conf.key_dir, c->conf.key_dir, c->conf.key_dir);
	return 0;
}
