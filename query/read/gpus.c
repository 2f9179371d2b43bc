/* query/read/gpus.c: see gpus.h. */
#include "query/read/gpus.h"

#include "proto/base/credential.h"
#include "query/read/private.h"
#include "query/read/queue_excerpt.h"
#include "sched/why.h"

/* The jobs that the caller may not see become one holder without a name. */
static void hide_holders(struct answer *a, Mu__GpuType *type)
{
	Mu__GpuHolder others = MU__GPU_HOLDER__INIT;
	size_t kept = 0;

	for (size_t i = 0; i < type->n_holder; i++)
		if (answer_may_see(a, type->holder[i]->uid, type->holder[i]->account))
			type->holder[kept++] = type->holder[i];
		else
			others.gpus += type->holder[i]->gpus;
	others.has_gpus = true;
	if (kept < type->n_holder && !answer_hides(a, VIEW_PRIVATE_NODES))
		type->holder[kept++] = mu_arena_dup(a->arena, &others, sizeof others);
	type->n_holder = kept;
}

/* The offers stay, because sbatch --test-only tells anybody as much. So does the count of reserved GPUs, which sinfo shows. */
static void hide_private(struct answer *a, Mu__GpuType *type)
{
	hide_holders(a, type);
	if (answer_hides(a, VIEW_PRIVATE_NODES))
		type->has_total = type->has_free = type->has_reserved = type->has_out_of_service =
		    type->has_used = false;
}

int answer_gpus(struct answer *a)
{
	MU_CLEANUP(queue_excerpt_done) struct queue_excerpt excerpt = {0};
	Mu__GpusRow row = MU__GPUS_ROW__INIT;
	Mu__Author user = MU__AUTHOR__INIT;

	if (!a->source.has_live || (a->query->at && *a->query->at))
		return mu_fail(a->err, MU_EINVAL,
			       "Free GPUs are known only for the present, and only to a controller");
	if (a->query->time_limit_sec < 0 || a->query->time_limit_sec > INT32_MAX)
		return mu_fail(a->err, MU_ETIMELIMIT, "%s", mu_strerror(MU_ETIMELIMIT));
	user.has_uid = user.has_gid = true;
	user.uid = a->caller->uid;
	user.gid = a->caller->gid;
	user.user = (char *)a->caller->user;
	user.groups = (uint32_t *)a->caller->groups;
	user.n_groups = a->caller->group_count;
	user.verifier = mu_credential_name(MU_CREDENTIAL_SOCKET);
	int code = queue_excerpt_load(&a->source.live, 0, 0, &excerpt, a->err);
	int64_t steps_left = SCH_WHY_STEPS; /* On a large cluster, loading alone would leave nothing. */

	if (!code)
		code =
		    sch_explain_gpus(excerpt.state, &user, a->query, answer_hides(a, VIEW_PRIVATE_PARTITIONS),
				     &steps_left, a->arena, &row, a->err);
	if (code)
		return code;
	for (size_t i = 0; i < row.n_type; i++)
		hide_private(a, row.type[i]);
	return answer_add_message(a, &row.base, "", 1);
}
