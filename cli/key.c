/* cli/key.c: see key.h. */
#include "cli/key.h"

#include <stdio.h>
#include <unistd.h>

#include "cli/client/ask.h"
#include "cli/client/failure.h"
#include "log/auth/auth_rotation.h"
#include "proto/schema/level.h"
#include "proto/schema/require_level.h"

/* A controller of 0.2.0 would not announce the new key, and so lock out every node. */
static int check_controllers(struct cli *c, struct mu_err *err)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__DigestAsk ask = MU__DIGEST_ASK__INIT;

	request.ask_case = MU__REQUEST__ASK_DIGEST;
	request.digest = &ask;
	for (unsigned i = 0; i < c->conf.controllers; i++) {
		enum { ASK_MSEC = 2000 };
		struct mu_err ignored = {0};
		Mu__Reply *reply = NULL;
		struct cli one;

		if (cli_open_one(c, i, &one, err))
			return err->code;
		bool is_old = !cli_ask_within(&one, &request, ASK_MSEC, &reply, &ignored) &&
			      reply->answer_case == MU__REPLY__ANSWER_DIGEST && reply->digest->level &&
			      !reply->origin;
		bool is_held = reply && reply->answer_case == MU__REPLY__ANSWER_DIGEST &&
			       reply->digest->level && reply->digest->level < SCH_LEVEL_KEY_ROTATION;

		cli_done(&one);
		if (is_old)
			return mu_fail(err, MU_EVERSION,
				       "controller %s is too old for a rotation; upgrade all hosts first",
				       c->conf.controller[i].name);
		if (is_held)
			return mu_fail(err, MU_EVERSION,
				       "the upgrade is not finished, and version 0.2.0 cannot follow a "
				       "rotation; " MU_ADOPT_REMEDY);
	}
	return 0;
}

static int rotate(struct cli *c, struct mu_err *err)
{
	int rc = cli_open(c, err);

	if (rc)
		return rc;
	if (access(mu_arena_printf(&c->arena, "%s/cluster.secret", c->conf.key_dir), R_OK))
		return mu_fail(err, MU_EPERM,
			       "cannot read %s/cluster.secret: %m; run this as root on a controller",
			       c->conf.key_dir);
	rc = check_controllers(c, err);
	return rc ? rc : auth_rotation_rotate(c->conf.key_dir, err);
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
