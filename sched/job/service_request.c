/* sched/job/service_request.c: see service_request.h. */
#include "sched/job/service_request.h"

#include "proto/base/min_max.h"
#include "proto/config/line_keys.h"
#include "proto/value/service.h"
#include "proto/value/units.h"
#include "sched/policy/account_rights.h"
#include "sched/policy/limit.h"
#include "sched/record/intern.h"
#include "sched/record/require_level.h"
#include "sched/state/account.h"
#include "sched/state/digest.h"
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

/* The first option of SPEC that only a service can have, or NULL. */
static const char *service_option(const Mu__JobSpec *spec)
{
	const struct {
		bool is_set;
		const char *name;
	} options[] = {{spec->replicas_max != 0, "--replicas=MIN-MAX"},
		       {spec->has_target_load, "--target-load"},
		       {spec->has_scale_down_sec, "--scale-down-delay"},
		       {spec->health_path != NULL, "--health-path"},
		       {spec->has_ready_timeout_sec, "--ready-timeout"},
		       {spec->has_trial_sec, "--trial-time"},
		       {spec->has_drain_sec, "--drain-time"},
		       {spec->allows_gap, "--allow-gap"}};

	for (size_t i = 0; i < sizeof options / sizeof *options; i++)
		if (options[i].is_set)
			return options[i].name;
	return NULL;
}

int sch__service_check_level(const struct sch_state *st, const Mu__JobSpec *spec, struct mu_err *err)
{
	const char *option = service_option(spec);

	return option ? sch__require_level(st, SCH_LEVEL_SERVICE_OBJECTS, option, err) : 0;
}

static int check_count(const struct sch_state *st, const Mu__JobSpec *spec, struct mu_err *err)
{
	if (!spec->has_replicas)
		return 0;
	if (!sch__since(st, SCH_LEVEL_SERVICE_OBJECTS) &&
	    (spec->replicas < 1 || spec->replicas > MU_REPLICAS_MAX))
		return mu_fail(err, MU_EINVAL,
			       "A service cannot have %u replicas; give 1 to %d, or end it with scancel",
			       spec->replicas, MU_REPLICAS_MAX);
	if (MU_MAX(spec->replicas, spec->replicas_max) > MU_REPLICAS_MAX)
		return mu_fail(err, MU_EINVAL, "A service cannot have %u replicas; give 0 to %d",
			       MU_MAX(spec->replicas, spec->replicas_max), MU_REPLICAS_MAX);
	if (spec->replicas_max && spec->replicas_max < spec->replicas)
		return mu_fail(err, MU_EINVAL,
			       "A service cannot have %u to %u replicas; give the lower number first",
			       spec->replicas, spec->replicas_max);
	return 0;
}

/* It goes into the first line of a request. */
static bool is_http_path(const char *path)
{
	for (const unsigned char *p = (const unsigned char *)path; *p; p++)
		if (*p <= ' ' || *p > '~')
			return false;
	return path[0] == '/' && strlen(path) <= MU_HEALTH_PATH_MAX;
}

static int check_options(const struct sch_state *st, const Mu__JobSpec *spec, struct mu_err *err)
{
	const char *option = conflicting_option(spec);

	if (check_count(st, spec, err))
		return MU_EINVAL;
	if (option)
		return mu_fail(err, MU_EINVAL, "A service cannot have %s; omit that option", option);
	if (spec->health_path && !is_http_path(spec->health_path))
		return mu_fail(
		    err, MU_EINVAL,
		    "--health-path: \"%.80s\" is not a path such as /health, of at most %d ASCII characters "
		    "without blanks",
		    spec->health_path, MU_HEALTH_PATH_MAX);
	return 0;
}

static bool coordinates(const struct sch_state *st, const Mu__Author *author, const struct sch_job *service)
{
	return service->assoc && sch__coordinates(st, author->user, sch__text(service->account));
}

/* The service that --replace=WORD names: one of the author's, or else by its ID one that the author coordinates. */
static struct sch_job *service_to_replace(const struct sch_state *st, const Mu__Author *author,
					  const char *word)
{
	struct sch_job *service = sch__service_named(st, author->uid, word);
	int64_t id = 0;

	if (service || !sch__since(st, SCH_LEVEL_SERVICE_OBJECTS) ||
	    mu_number_parse("", word, 1, UINT32_MAX, &id, NULL))
		return service;
	service = sch__service(st, (uint32_t)id);
	return service && coordinates(st, author, service) ? service : NULL;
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

/* The script of a coordinator runs as the coordinator, who gets the service with it. */
static int check_takeover(const struct sch_state *st, const struct sch_job *service, uint32_t uid,
			  const struct sch_want *want, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	if (service->who->uid == uid)
		return 0;
	if (!sch__same(want->account, sch__text(service->account)))
		return mu_fail(err, MU_EACCOUNT,
			       "Service %u is another user's, and stays in its account; add --account=%s",
			       service->id, sch__text(service->account));
	return check_name(st, service, uid, sch__spec_open(service->spec, &arena)->name, err);
}

int sch__service_check_submission(const struct sch_state *st, const Mu__JobSpec *spec,
				  const Mu__Author *author, bool is_heterogeneous,
				  const struct sch_want *want, struct mu_err *err)
{
	if (!spec->has_replicas && !spec->replaces) {
		const char *option = service_option(spec);

		return option ? mu_fail(err, MU_EINVAL, "%s is for a service; add --replicas or --replace",
					option)
			      : 0;
	}
	if (sch__require_level(st, SCH_LEVEL_SERVICES, "A service", err) || check_options(st, spec, err))
		return MU_EINVAL;
	if (!spec->batch || is_heterogeneous || spec->cron)
		return mu_fail(err, MU_EINVAL,
			       "A service must be one batch script, and not a heterogeneous or scrontab job");
	const struct sch_job *service =
	    spec->replaces ? service_to_replace(st, author, spec->replaces) : NULL;

	if (spec->replaces && !service)
		return mu_fail(err, MU_EINVAL,
			       "--replace: you have no service \"%.80s\"; muster services lists them",
			       spec->replaces);
	if (service ? check_takeover(st, service, author->uid, want, err)
		    : check_name(st, NULL, author->uid, spec->name, err))
		return err->code;
	return sch__service_check_allowed(st, want, err);
}

int sch__service_check_update(const struct sch_state *st, const struct sch_job *j, const Mu__JobSpec *changed,
			      Mu__JobSpec *merged, struct mu_err *err)
{
	const Mu__Replica *replica = sch__rare(j)->replica;

	if (!changed->has_replicas && service_option(changed) && !sch__rare(j)->service)
		return mu_fail(err, MU_EINVAL, "Job %u is not a service, so it has no %s", j->id,
			       service_option(changed));
	if (changed->has_replicas && replica)
		return mu_fail(err, MU_EINVAL, "Job %u is a replica; change Replicas with JobId=%u", j->id,
			       replica->service);
	if (changed->has_replicas && !sch__rare(j)->service)
		return mu_fail(err, MU_EINVAL, "Job %u is not a service; submit one with sbatch --replicas",
			       j->id);
	if (!sch__rare(j)->service)
		return 0;
	if (!merged->has_replicas)
		return mu_fail(err, MU_EINVAL, "Replicas needs a number from 0 to %d, or a range such as 1-8",
			       MU_REPLICAS_MAX);
	if (changed->name && check_name(st, j, j->who->uid, merged->name, err))
		return MU_EINVAL;
	if (changed->has_replicas && !changed->replicas_max) /* A count replaces a range. */
		SCH_SET(merged, replicas_max, 0);
	return check_options(st, merged, err);
}

void sch__service_create(struct sch_ev *ev, struct sch_job *j, Mu__JobSpec *spec)
{
	Mu__ServiceState state = MU__SERVICE_STATE__INIT;
	Mu__Replica replica = MU__REPLICA__INIT;

	if (!spec->replaces) {
		SCH_SET(&state, version, 1);
		sch__service_set(ev->st, j, spec->has_replicas ? &state : NULL, NULL);
		return;
	}
	const struct sch_job *service = service_to_replace(ev->st, ev->author, spec->replaces);

	SCH_SET(&replica, service, service->id);
	sch__service_set(ev->st, j, NULL, &replica);
	spec->name = sch__spec_open(service->spec, ev->arena)->name;
	/* It is replaced instead of requeued, and so it can borrow all the same. */
	spec->has_requeue = true;
	spec->requeue = false;
	if (!spec->has_borrow)
		SCH_SET(spec, borrow, true);
}

void sch__release_begin(struct sch_ev *ev, struct sch_job *service, uint32_t trial, uint32_t uid)
{
	Mu__ServiceState *state = service->rare->service;
	Mu__Release release = MU__RELEASE__INIT;

	SCH_SET(&release, number, state->release ? state->release->number + 1 : 1);
	SCH_SET(&release, phase, trial ? MU_RELEASE_PHASE(TRIAL) : MU_RELEASE_PHASE(ROLLING));
	SCH_SET(&release, job, trial);
	SCH_SET(&release, uid, uid);
	SCH_SET(&release, since_usec, ev->now);
	if (state->release)
		mu__release__free_unpacked(state->release, NULL);
	else if (state->start_sec) /* This may be a service of 0.7.0. */
		SCH_SET(state, has_served, true);
	state->release = sch__copy_message(&release.base);
	SCH_SET(state, rejected_job, 0);
	sch__touch(ev->st, &service->rec);
	sch__wake(ev->st);
}

void sch__service_submitted(struct sch_ev *ev, struct sch_job *j)
{
	Mu__Replica *replica = sch__rare(j)->replica;

	if (!replica || !sch__since(ev->st, SCH_LEVEL_SERVICE_OBJECTS))
		return;
	SCH_SET(replica, is_held_back, true);
	sch__release_begin(ev, sch__service(ev->st, replica->service), j->id, j->who->uid);
}
