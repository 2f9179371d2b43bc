/* See job_owner.h. */
#include "log/ctld/rpc/job_owner.h"

#include "log/auth/user_cache.h"
#include "log/ctld/rpc/resolve.h"
#include "log/ctld/runtime/groups.h"
#include "log/ctld/runtime/post.h"
#include "proto/config/sandbox.h"

struct lookup {
	struct ctl *ctl;
	struct ctl_req *req;
	ctl_fn again;
};

static void on_looked_up(void *arg)
{
	const struct lookup *l = arg;

	ctl_post(l->ctl, l->again, l->req);
}

static int describe_owner(Mu__Author *owner, uint32_t gid, struct mu_arena *arena, struct mu_err *err)
{
	struct user_record user;
	int code = user_cache_get(owner->uid, arena, &user, err);

	return code ? code : ctl_groups_set_author(owner, &user, gid, arena, err);
}

int ctl_job_owner_find(struct ctl *c, struct ctl_req *req, ctl_fn again, Mu__Author *owner,
		       struct mu_err *err)
{
	struct lookup lookup = {c, req, again};
	uint32_t gid = owner->has_gid ? owner->gid : CTL_PRIMARY_GROUP;
	int code = describe_owner(owner, gid, &req->arena, err);

	if (code == MU_EBUSY && user_cache_wait_groups(owner->uid, gid, on_looked_up,
						       mu_arena_dup(&req->arena, &lookup, sizeof lookup)))
		return CTL_LATER;
	if (code == MU_EBUSY)
		code = describe_owner(owner, gid, &req->arena, err);
	if (code)
		return code;
	owner->has_gid = 1;
	owner->has_operator_ = owner->operator_ = owner->uid == 0 || owner->uid == c->slurm_uid;
	return 0;
}

int ctl_job_owner_of_moved(struct ctl *c, struct ctl_req *req, ctl_fn again, Mu__Event *event,
			   struct mu_err *err)
{
	const Mu__MovedJob *moved = req->request->submit->moved;
	bool is_sandbox = sch_founded(c->st) && mu_conf_is_sandbox(sch_config(c->st));

	if ((req->author->uid && !(is_sandbox && req->author->uid == c->slurm_uid)) ||
	    !req->author->operator_)
		return mu_fail(err, MU_EPERM, "%s: only root can move jobs from Slurm",
			       mu_strerror(MU_EPERM));
	Mu__Author *owner = mu_arena_dup(&req->arena, req->author, sizeof *owner);

	owner->has_uid = owner->has_gid = 1;
	owner->uid = moved->uid;
	owner->gid = moved->gid;
	event->author = owner;
	int code = ctl_job_owner_find(c, req, again, owner, err);
	if (!code && owner->gid != moved->gid && !is_sandbox)
		return mu_fail(err, MU_EINVAL, "%s is not a member of the job's group, %u", owner->user,
			       moved->gid);
	return code;
}
