/* sched/apply/raise_copy.c: see raise_copy.h. */
#include "sched/apply/raise_copy.h"

#include <assert.h>

#include "proto/base/credential.h"
#include "proto/schema/pb.h"
#include "proto/schema/version.h"

void sch__raise_copy(struct sch_state *st, struct sch_changes *changes)
{
	if (!sch_founded(st) || sch_level(st) >= MU_PREVIOUS_LEVEL)
		return;
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	Mu__Author leader = MU__AUTHOR__INIT;
	Mu__LevelRaised raised = MU__LEVEL_RAISED__INIT;
	Mu__Event event = MU__EVENT__INIT;
	struct sch_at at = {.pos = sch_pos(st) + 1, .time_usec = sch_now_usec(st)};
	struct sch_verdict verdict;

	for (size_t i = 0; i < st->cluster->n_voter; i++)
		SCH_SET(st->cluster->voter[i], level, MU_LEVEL);
	leader.verifier = mu_credential_name(MU_CREDENTIAL_CONTROLLER);
	SCH_SET(&raised, level, MU_LEVEL);
	event.author = &leader;
	event.kind_case = MU__EVENT__KIND_LEVEL_RAISED;
	event.level_raised = &raised;
	mu_pb_pack(&event.base, &bytes);
	int code = sch_evolve(st, &at, bytes.data, bytes.len, &verdict, changes, &(struct mu_err){0});

	assert(!code && !verdict.code);
}
