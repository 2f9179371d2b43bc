/* sched/job/update_scope.c: see update_scope.h. */
#include "sched/job/update_scope.h"

#include "proto/schema/field_numbers.h"
#include "sched/job/resolve.h"

static bool sets(const struct sch_update *update, uint32_t field)
{
	for (size_t i = 0; i < update->field_count; i++)
		if (update->field[i] == field)
			return true;
	return false;
}

static bool changes_partitions(const struct sch_update *update)
{
	const struct sch_shape *shape = update->job->shape;

	if (update->merged->n_partition != shape->part_count)
		return true;
	for (uint32_t i = 0; i < shape->part_count; i++)
		if (!sch__same(update->merged->partition[i], shape->part[i]->text))
			return true;
	return false;
}

static bool changes_account(const struct sch_update *update)
{
	return sets(update, PB_JobSpec_account) &&
	       !sch__same(update->merged->account, sch__text(update->job->account));
}

static unsigned checks_for(const struct sch_update *update, uint32_t field)
{
	switch (field) {
	case PB_JobSpec_partition:
		return changes_partitions(update) ? SCH_CHECK_PARTITION | SCH_CHECK_ACCOUNT | SCH_CHECK_SIZE
						  : 0;
	case PB_JobSpec_account:
		return changes_account(update) ? SCH_CHECK_ACCOUNT | SCH_CHECK_RESERVATION : 0;
	case PB_JobSpec_qos:
		return SCH_CHECK_ACCOUNT;
	case PB_JobSpec_reservation: /* A QOS can require one. */
		return SCH_CHECK_RESERVATION | SCH_CHECK_ACCOUNT | SCH_CHECK_SIZE;
	case PB_JobSpec_time_limit_sec:
	case PB_JobSpec_time_min_sec:
		return SCH_CHECK_TIME | SCH_CHECK_DEADLINE;
	case PB_JobSpec_deadline_usec:
		return SCH_CHECK_DEADLINE;
	case PB_JobSpec_licenses:
		return SCH_CHECK_LICENSES;
	case PB_JobSpec_dependency:
		return 0;
	default:
		return SCH_CHECK_SIZE;
	}
}

Mu__Author sch__update_owner(const struct sch_ev *ev, const struct sch_job *job)
{
	Mu__Author owner = *ev->author;

	owner.user = (char *)sch__text(job->who->user);
	if (!sch__since(ev->st, SCH_LEVEL_UPDATE_CHECKS))
		return owner;
	if (owner.uid != job->who->uid) { /* The owner's own request has the groups of today. */
		owner.gid = job->who->gid;
		owner.groups = job->who->groups;
		owner.n_groups = job->who->group_count;
	}
	owner.uid = job->who->uid;
	return owner;
}

/* An operator may choose a time limit above MaxTime, and a QOS that the association lacks. Such a choice lasts until the
 * owner changes it, or what it was made for. */
static struct sch_scope scope_of(const Mu__Author *author, const struct sch_update *update)
{
	const struct sch_job *job = update->job;
	struct sch_scope scope = {.job = job,
				  .by_root = author->uid == 0,
				  .limit_granted = job->limit_granted,
				  .qos_granted = job->qos_granted};
	const char *qos = update->merged->qos;

	for (size_t i = 0; i < update->field_count; i++)
		scope.checks |= checks_for(update, update->field[i]);
	if (author->operator_ && sets(update, PB_JobSpec_time_limit_sec))
		scope.limit_granted = true;
	if (!author->operator_ && scope.checks & SCH_CHECK_PARTITION)
		scope.limit_granted = false;
	if (!author->operator_ && changes_account(update))
		scope.qos_granted = false;
	if (sets(update, PB_JobSpec_qos))
		scope.qos_granted = author->operator_ && qos && *qos && !strchr(qos, ',');
	return scope;
}

int sch__resolve_update(const struct sch_ev *ev, const struct sch_update *update, struct sch_want *ret,
			struct mu_err *err)
{
	const struct sch_job *job = update->job;
	Mu__Author owner = sch__update_owner(ev, job);
	Mu__JobSpec spec = *update->merged;

	if (!sch__since(ev->st, SCH_LEVEL_UPDATE_CHECKS))
		return sch__resolve(ev->st, &spec, &owner, ev->arena, ret, err);
	struct sch_scope scope = scope_of(ev->author, update);

	/* The user's default account and QOS may have changed since the submission. The job's do not follow them. */
	if (!sets(update, PB_JobSpec_account) && job->account)
		spec.account = mu_arena_strdup(ev->arena, job->account->text);
	bool keeps_qos = !sets(update, PB_JobSpec_qos) && !changes_account(update) &&
			 !(scope.checks & SCH_CHECK_PARTITION);

	if (keeps_qos && job->qos && !job->several_qos && job->assoc)
		spec.qos = mu_arena_strdup(ev->arena, job->qos->text);
	return sch__resolve_within(ev->st, &spec, &owner, &scope, ev->arena, ret, err);
}
