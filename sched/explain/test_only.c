/* sched/explain/test_only.c: sbatch --test-only: its refusals (sched/sched.h) and its start (sched/forecast.h). */
#include "proto/base/map_walk.h"
#include "proto/base/min_max.h"
#include "sched/backfill/request.h"
#include "sched/explain/copy.h"
#include "sched/explain/describe.h"
#include "sched/explain/forecast.h"
#include "sched/explain/imagined.h"
#include "sched/job/depend.h"
#include "sched/job/resolve.h"
#include "sched/policy/quota_ledger.h"
#include "sched/select/choose.h"
#include "sched/select/place.h"
#include "sched/state/plan.h"
#include "sched/state/resv.h"

/* The first moment from FROM on at which a job of LENGTH (0: it ends with the reservation) may start in IN;
 * 0: none. */
static int64_t opens(const struct sch_state *st, const struct sch_resv *in, int64_t from, int64_t length)
{
	int64_t begin, end, last = sch__resv_job_end(st, in);
	if (!in || sch__resv_flag(in, RESV_FLAG_FLEX))
		return from;
	for (uint32_t k = 0;
	     k < SCH_RESV_TIMES_MAX && sch__resv_time(in, st->cluster->now_usec, k, &begin, &end); k++) {
		int64_t at = begin > from ? begin : from;
		if (at < end && (!last || at + length <= end + last - in->row->end_usec))
			return at;
	}
	return 0;
}

/* Whether the quotas would refuse JOB in PART on an idle cluster. */
static bool exceeds_quotas(const struct sch_state *st, const struct sch_job *job, const struct sch_part *part,
			   struct mu_arena *arena)
{
	struct sch_ledger *ledger = sch__ledger_open(st, arena);
	struct sch_quota_option option[SCH_QUOTA_OPTIONS_MAX];
	size_t count = sch__ledger_options(ledger, job, part, option);
	struct mu_map_walk walk;
	uint64_t start;

	mu_map_walk_from_u64(&walk, &ledger->tree->by_start, 0);
	for (;;) {
		for (size_t i = 0; i < count; i++)
			if (!sch__ledger_refusal(ledger, &option[i].load, true))
				return false;
		const struct sch_holding *running = mu_map_walk_next_u64(&walk, &start);

		if (!running)
			return true;
		sch__ledger_add(ledger, &running->load, -1);
	}
}

static int check_reservations(const struct sch_state *st, const struct sch_job *job, const Mu__JobSpec *spec,
			      struct mu_err *err)
{
	int64_t least_sec = spec->time_min_sec > 0 ? spec->time_min_sec : spec->time_limit_sec;
	bool must_fit =
	    spec->has_time_limit_sec && !sch__resv_cuts_short(st, spec->reservation, spec->time_min_sec);

	for (const struct sch_resv *r = sch__resv_next(st, NULL); r; r = sch__resv_next(st, r))
		if (sch__resv_wanted_by(r, job) &&
		    opens(st, r, MU_MAX(spec->begin_usec, st->cluster->now_usec),
			  must_fit ? sch__length(least_sec) : 0))
			return 0;
	return mu_fail(err, MU_ERESERVATION, "%s: the reservation ends before the job would finish",
		       mu_strerror(MU_ERESERVATION));
}

/* 0, or why PART can never run the job of EVENT. MU_EPOLICY stands for the quotas. */
static int partition_refusal(const struct sch_state *st, const Mu__Event *event, struct sch_want *want,
			     struct sch_imagined *imagined, const struct sch_part *part,
			     struct mu_arena *arena)
{
	int rc = sch__part_limits(st, part, event->submitted->spec, want, event->author);

	if (!rc)
		rc = sch__part_size(st, part, &imagined->shape, want, arena, NULL);
	if (rc) /* Slurm does not tell a partition's node limits from its nodes here. */
		return rc == MU_ENODECOUNT ? MU_ENODECONFIG : rc;
	if (st->accounts.quotas && !imagined->rare.resv_want &&
	    exceeds_quotas(st, &imagined->job, part, arena))
		return MU_EPOLICY;
	return 0;
}

int sch_test_only(const struct sch_state *st, const Mu__Event *event, struct mu_arena *arena,
		  struct mu_err *err)
{
	if (event->kind_case != MU__EVENT__KIND_SUBMITTED || !event->submitted->spec || !event->author)
		return mu_fail(err, MU_EINVAL, "The submission has no job specification");
	const Mu__JobSpec *spec = event->submitted->spec;
	struct sch_imagined imagined;
	struct sch_want want;

	if (sch__depends_have_failed(st, event->submitted, arena))
		return mu_fail(err, MU_EDEPENDENCY, "%s: the dependency can never be satisfied",
			       mu_strerror(MU_EDEPENDENCY));
	int refusal = sch__resolve(st, spec, event->author, arena, &want, err);

	if (refusal)
		return refusal;
	sch__imagine(st, spec, event->author, &want, arena, &imagined);
	if (imagined.rare.resv_want && check_reservations(st, &imagined.job, spec, err))
		return MU_ERESERVATION;
	for (uint32_t i = 0; i < want.part_count; i++) {
		int rc = partition_refusal(st, event, &want, &imagined, want.part[i], arena);

		if (!rc)
			return 0;
		if (!refusal || rc == MU_EPOLICY)
			refusal = rc;
	}
	if (refusal == MU_EPOLICY)
		return mu_fail(err, MU_EPOLICY,
			       "%s: the job needs more than account %s may use under the quotas; "
			       "check --borrow, QuotaTRES, BorrowTRES and LendTRES",
			       mu_strerror(MU_EPOLICY), want.account);
	return sch__refuse(err, refusal);
}

/* ---- the start ---- */

/* Gives RET the place that JOB would have in PART and RESV (may be NULL) if the nodes in service were idle. False if there is none. */
static bool place_on_idle_nodes(const struct sch_state *st, const struct sch_job *job,
				const struct sch_part *part, const struct sch_resv *resv,
				struct mu_arena *arena, Mu__Reply *ret)
{
	MU_CLEANUP(sch__request_done) struct sch_request request = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	struct sch_request_terms terms = sch__request_terms(st, job, part);
	struct sch_pick *pick = mu_arena_alloc(arena, (st->node_count + 1) * sizeof *pick);

	terms.switches = 0;
	sch__request_init(st, job->shape, part, &terms, arena, &request);
	if (request.code || part->state != SCH_PART_UP)
		return false;
	mu_bits_and(&request.nodes, &st->usable);
	if (sch__resv_confines(st, resv))
		mu_bits_and(&request.nodes, &resv->nodes);
	uint32_t count =
	    sch__choose_when_idle(st, &request.need, &request.nodes, &request.required, &(uint64_t){0}, pick);

	for (uint32_t i = 0; i < count; i++) {
		mu_bits_set(&nodes, pick[i].node->rank);
		SCH_SET(ret, cpus, ret->cpus + sch__use_cpus(&request.need, &pick[i]));
	}
	ret->nodes = sch__describe_nodes(st, &nodes, arena);
	ret->partition = sch__describe_text(part->row->conf->name, arena);
	return count > 0;
}

/* The same in any partition and reservation that accepts JOB, which EVENT has submitted. 0 or a refusal. */
static int find_place(const struct sch_state *st, const Mu__Event *event, const struct sch_job *job,
		      struct mu_arena *arena, Mu__Reply *ret, struct mu_err *err)
{
	struct sch_imagined imagined;
	struct sch_want want;
	int refusal = sch__resolve(st, event->submitted->spec, event->author, arena, &want, err);

	if (refusal)
		return refusal;
	sch__imagine(st, event->submitted->spec, event->author, &want, arena, &imagined);
	for (uint32_t i = 0; i < want.part_count && job->state == JOB_PENDING; i++) {
		int rc = partition_refusal(st, event, &want, &imagined, want.part[i], arena);

		if (!refusal)
			refusal = rc;
		if (rc)
			continue;
		if (!sch__rare(job)->resv_want &&
		    place_on_idle_nodes(st, job, want.part[i], NULL, arena, ret))
			return 0;
		for (const struct sch_resv *r = sch__resv_next(st, NULL); r; r = sch__resv_next(st, r))
			if (sch__resv_wanted_by(r, job) &&
			    place_on_idle_nodes(st, job, want.part[i], r, arena, ret))
				return 0;
	}
	return sch__refuse(err, refusal ? refusal : MU_ENODEUNAVAIL);
}

/* No job fails in the simulation, so DEPENDENCY (may be NULL) gets afterany in place of afternotok. */
static char *without_failures(char *dependency, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	struct mu_depends list;

	if (!dependency || mu_depends_parse(dependency, arena, &list, NULL) || !list.count)
		return dependency;
	for (size_t i = 0; i < list.count; i++) {
		if (list.item[i].kind == MU_DEPEND_AFTERNOTOK)
			list.item[i].kind = MU_DEPEND_AFTERANY;
		if (i)
			mu_buf_str(&text, list.any ? "?" : ",");
		mu_depend_print(&list.item[i], &text);
	}
	return mu_arena_strdup(arena, (const char *)text.data);
}

int sch_forecast_submission(struct sch_state *st, const Mu__Event *event, bool lacks_jobs,
			    struct mu_arena *arena, Mu__Reply *ret, struct mu_err *err)
{
	MU_CLEANUP(sch_changes_free) struct sch_changes changes = {0};
	Mu__Event released = *event;
	Mu__Submitted submitted = *event->submitted;
	Mu__JobSpec spec = *submitted.spec;
	struct sch_verdict verdict = {0};
	int64_t now_usec = st->cluster->now_usec;

	SCH_SET(&spec, hold, false);
	SCH_SET(&spec, deadline_usec, 0);
	SCH_SET(&spec, replicas, 0); /* The start of a service is that of its first replica. */
	spec.dependency = without_failures(spec.dependency, arena);
	submitted.spec = &spec;
	released.submitted = &submitted;
	released.request = NULL;
	int rc = sch__copy_apply(st, &released, now_usec, &changes, &verdict, err);

	if (rc || verdict.code)
		return rc ? rc : mu_fail(err, verdict.code, "%s", verdict.text);
	rc = find_place(st, &released, sch__job(st, verdict.job), arena, ret, err);
	if (rc || submitted.moved) /* A move only asks whether the job would be accepted. */
		return rc;
	struct sch_forecast *forecast =
	    sch_forecast_run(st, &(struct sch_forecast_options){.job = verdict.job, .lacks_jobs = lacks_jobs},
			     &(int64_t){SCH_FORECAST_STEPS});
	const struct sch_forecast_run *run = sch__forecast_task(forecast, verdict.job, 0);

	SCH_SET(ret, job, verdict.job);
	SCH_SET(ret, start_is_rough, run->is_rough);
	SCH_SET(ret, start_is_unknown, !run->plan.start_usec);
	SCH_SET(ret, start_usec, ret->start_is_unknown ? now_usec + sch__span(-1) : run->plan.start_usec);
	if (run->order) {
		SCH_SET(ret, cpus, run->cpus);
		ret->nodes = sch__describe_text(run->plan.nodes, arena);
		ret->partition = sch__describe_text(run->partition, arena);
	}
	sch_forecast_free(forecast);
	return 0;
}
