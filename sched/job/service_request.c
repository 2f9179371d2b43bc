/* sched/job/service_request.c: see service_request.h. */
#include "sched/job/service_request.h"

#include "proto/config/line_keys.h"
#include "proto/value/service.h"
#include "sched/policy/limit.h"
#include "sched/record/intern.h"
#include "sched/record/require_level.h"
#include "sched/state/account.h"
#include "sched/state/fairshare.h"
#include "sched/state/service.h"

/* The first option of SPEC that a service cannot have, or NULL. */
static const char *conflicting_option(const Mu__JobSpec *spec)
{
	const struct {
		bool is_set;
		const char *name;
	} options[] = {{spec->array != NULL, "--array"},       {spec->deadline_usec != 0, "--deadline"},
		       {spec->retries != 0, "--retries"},      {spec->time_left, "--time-left"},
		       {spec->expedite, "--requeue=expedite"}, {spec->reboot, "--reboot"}};

	for (size_t i = 0; i < sizeof options / sizeof *options; i++)
		if (options[i].is_set)
			return options[i].name;
	return NULL;
}

static int check_options(const Mu__JobSpec *spec, struct mu_err *err)
{
	const char *option = conflicting_option(spec);

	if (spec->has_replicas && (spec->replicas < 1 || spec->replicas > MU_REPLICAS_MAX))
		return mu_fail(err, MU_EINVAL,
			       "A service cannot have %u replicas; give 1 to %d, or end it with scancel",
			       spec->replicas, MU_REPLICAS_MAX);
	if (option)
		return mu_fail(err, MU_EINVAL, "A service cannot have %s; omit that option", option);
	return 0;
}

/* SELF may be NULL. */
static int check_name(const struct sch_state *st, const struct sch_job *self, uint32_t uid, const char *name,
		      struct mu_err *err)
{
	const struct sch_job *other = sch__service_named(st, uid, name ? name : "");

	if (!other || other == self)
		return 0;
	return mu_fail(err, MU_EINVAL,
		       "\"%.80s\" already names service %u; choose another job name, or give that service a "
		       "new script with sbatch --replace=%u",
		       name ? name : "", other->id, other->id);
}

int sch__service_check_allowed(const struct sch_state *st, const struct sch_want *want, struct mu_err *err)
{
	for (uint32_t i = 0; i < want->part_count && !sch__want_flag(st, want, QOS_AllowServices); i++) {
		const Mu__PartitionConf *conf = want->part[i]->row->conf;

		if (!mu_partition_AllowServices(conf) &&
		    !sch__qos_flag(sch__qos(st, conf->qos), QOS_AllowServices))
			return mu_fail(err, MU_EDISABLED,
				       "Partition %s does not allow services; use a partition that has "
				       "AllowServices=YES, or a QOS that has the flag AllowServices",
				       conf->name);
	}
	return 0;
}

int sch__service_check_submission(const struct sch_state *st, const Mu__JobSpec *spec, uint32_t uid,
				  bool is_heterogeneous, const struct sch_want *want, struct mu_err *err)
{
	if (!spec->has_replicas && !spec->replaces)
		return 0;
	if (sch__require_level(st, SCH_LEVEL_SERVICES, "A service", err) || check_options(spec, err))
		return MU_EINVAL;
	if (!spec->batch || is_heterogeneous || spec->cron)
		return mu_fail(err, MU_EINVAL,
			       "A service must be one batch script, and not a heterogeneous or scrontab job");
	if (spec->replaces && !sch__service_named(st, uid, spec->replaces))
		return mu_fail(err, MU_EINVAL,
			       "--replace: you have no service \"%.80s\"; muster services lists them",
			       spec->replaces);
	if (!spec->replaces && check_name(st, NULL, uid, spec->name, err))
		return MU_EINVAL;
	return sch__service_check_allowed(st, want, err);
}

int sch__service_check_update(const struct sch_state *st, const struct sch_job *j, const Mu__JobSpec *changed,
			      const Mu__JobSpec *merged, struct mu_err *err)
{
	const Mu__Replica *replica = sch__rare(j)->replica;

	if (changed->has_replicas && replica)
		return mu_fail(err, MU_EINVAL, "Job %u is a replica; change Replicas with JobId=%u", j->id,
			       replica->service);
	if (changed->has_replicas && !sch__rare(j)->service)
		return mu_fail(err, MU_EINVAL, "Job %u is not a service; submit one with sbatch --replicas",
			       j->id);
	if (!sch__rare(j)->service)
		return 0;
	if (!merged->has_replicas)
		return mu_fail(err, MU_EINVAL, "Replicas needs a number from 1 to %d", MU_REPLICAS_MAX);
	if (changed->name && check_name(st, j, j->who->uid, merged->name, err))
		return MU_EINVAL;
	return check_options(merged, err);
}

void sch__service_create(struct sch_ev *ev, struct sch_job *j, Mu__JobSpec *spec)
{
	Mu__ServiceState state = MU__SERVICE_STATE__INIT;
	Mu__Replica replica = MU__REPLICA__INIT;

	if (!spec->replaces) {
		SCH_SET(&state, version, 1);
		sch__service_set(ev->st, j, spec->replicas ? &state : NULL, NULL);
		return;
	}
	const struct sch_job *service = sch__service_named(ev->st, j->who->uid, spec->replaces);

	SCH_SET(&replica, service, service->id);
	sch__service_set(ev->st, j, NULL, &replica);
	spec->name = sch__spec_open(service->spec, ev->arena)->name;
	/* It is replaced instead of requeued, and so it can borrow all the same. */
	spec->has_requeue = true;
	spec->requeue = false;
	if (!spec->has_borrow)
		SCH_SET(spec, borrow, true);
}
