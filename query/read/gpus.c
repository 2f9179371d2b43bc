/* query/read/gpus.c: see gpus.h. */
#include "query/read/gpus.h"

#include "proto/base/credential.h"
#include "query/read/private.h"
#include "query/read/queue_excerpt.h"
#include "sched/why.h"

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
	return answer_add_message(a, &row.base, "", 1);
}
