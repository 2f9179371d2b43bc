/* sched/explain/test_only.c: sbatch --test-only: when and where a job would start, seen from the present State,
 * without submitting it: as running jobs reach their limits, beside the planned starts of jobs that wait. */
#include "sched/select/timeline.h"

#include "proto/value/hostlist.h"
#include "sched/backfill/gap_fill.h"
#include "sched/backfill/idle_gpus.h"
#include "sched/backfill/limit_line.h"
#include "sched/backfill/request.h"
#include "sched/backfill/responsive_plans.h"
#include "sched/explain/imagined.h"
#include "sched/explain/quota_start.h"
#include "sched/fault/end_record.h"
#include "sched/job/depend.h"
#include "sched/job/resolve.h"
#include "sched/policy/limit.h"
#include "sched/select/filter.h"
#include "sched/select/line_search.h"
#include "sched/select/place.h"
#include "sched/state/account_quota.h"
#include "sched/state/job_ids.h"
#include "sched/state/plan.h"
#include "sched/state/resv.h"
#include "sched/state/topology.h"

struct answer {
	int64_t start_usec;
	uint32_t count, cpus;
	const struct sch_part *part;
};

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

/* The limits beside the plans that would be ahead of JOB in P. */
static void load_limits(const struct sch_job *job, const struct sch_part *p, struct sch_limit_line *limits)
{
	const struct sch_state *st = limits->st;
	struct sch_rank rank = sch__rank(st, job, p);
	uint64_t id = 0;
	for (const struct sch_job *j = mu_map_next_u64(&st->plans, 0, &id); j; j = mu_map_next_u64(&st->plans, id + 1, &id))
		sch__limit_line_add_if_ahead(limits, j, &rank);
}

/* Whether the job would start now on nodes that are planned for jobs which will preempt it. */
static bool fills_gap(const struct sch_start_search *usual, const struct sch_start_range *range, struct sch_pick *pick,
		      struct answer *ret)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	struct sch_start_range now = {range->from_usec, usual->line->now_usec + 1, range->length_usec};
	struct sch_request request = *usual->request;
	struct sch_start_search search = *usual;
	struct sch_view view = *usual->view;
	mu_bits_copy(&nodes, &request.nodes);
	if (view.resv || request.need.blocks_guarded ||
	    !sch__gap_nodes(usual->line, usual->needs->job, request.need.part, range->length_usec, SCH_SEE_AHEAD, &nodes))
		return false;
	request.nodes = nodes;
	view.plans = SCH_SEE_CLAIMS;
	search.request = &request;
	search.view = &view;
	ret->start_usec = sch__earliest_start(&search, &now, pick, &ret->count);
	return ret->start_usec != 0;
}

static void ask_part(struct sch_line *line, bool requeues, struct sch_limit_line *limits, const struct sch_limit_needs *needs, const struct sch_part *p,
		     const struct sch_resv *in, const struct sch_start_range *range, struct sch_pick *pick,
		     struct answer *ret)
{
	const struct sch_state *st = line->st;
	const struct sch_job *job = needs->job;
	struct mu_arena *arena = line->arena;
	struct sch_request_terms terms = sch__request_terms(st, job, p);
	struct sch_view view = sch__view(st, job, p, in);
	struct sch_request request;
	/* A job that waits for a later time or another job enters the queue among jobs that nobody knows yet. */
	if (range->from_usec == line->now_usec && job->priority)
		view.plans = SCH_SEE_AHEAD;
	sch__request_init(st, job->shape, p, &terms, arena, &request);
	ret->part = p;
	if (p->state == SCH_PART_UP && !request.code) {
		bool preempts = st->config.preempt_by != SCH_BY_NOTHING && !in;
		struct sch_start_search search = {line, &request, &view, sch__switch_moment(st, job), limits, needs, false};
		MU_CLEANUP(sch__journal_done) struct sch_journal journal = {0};
		size_t trial = sch__journal_begin(&journal);
		if (preempts)
			sch__assume_preemption(line, &journal, job, &request);
		ret->start_usec = sch__earliest_start(&search, range, pick, &ret->count);
		sch__journal_rollback(&journal, trial);
		struct sch_pick *other = mu_arena_alloc(arena, (st->node_count + 1) * sizeof(*other));
		struct answer in_gap = *ret;
		if (ret->start_usec > line->now_usec + 1 && requeues && fills_gap(&search, range, other, &in_gap)) {
			*ret = in_gap;
			memcpy(pick, other, ret->count * sizeof(*pick));
		}
		struct answer as_owner = {.part = p};
		if ((st->accounts.quotas || sch__has_idle_victims(st, false)) && !in && view.plans == SCH_SEE_AHEAD)
			as_owner.start_usec = sch__start_with_victims(st, job, p, arena, other, &as_owner.count);
		if (as_owner.start_usec && (!ret->count || as_owner.start_usec < ret->start_usec)) {
			*ret = as_owner;
			memcpy(pick, other, ret->count * sizeof(*pick));
		}
	}
	struct sch_gres_room none[SCH_GRES_PER_NODE] = {0};
	for (uint32_t i = 0; i < ret->count; i++) {
		struct sch_room empty = {.gres = none};
		ret->cpus += sch__cut(&request.need, &pick[i], &empty, arena)->cpus;
	}
	sch__request_done(&request);
}

/* The answer for a start in IN (NULL: in no reservation), not before READY. */
static int ask_in(const struct sch_state *st, const Mu__Event *event, const struct sch_resv *in,
		  int64_t ready, struct mu_arena *arena, Mu__Reply *ret, struct mu_err *err)
{
	const Mu__JobSpec *spec = event->submitted->spec;
	struct sch_want want;
	struct sch_imagined imagined;
	struct answer best = {0};
	int rc = sch__resolve(st, spec, event->author, arena, &want, err);
	if (rc)
		return rc;
	sch__imagine(st, spec, event->author, &want, arena, &imagined);
	struct sch_pick *pick = mu_arena_alloc(arena, (st->node_count + 1) * sizeof(*pick));
	const char **names = mu_arena_alloc(arena, (st->node_count + 1) * sizeof(*names));
	struct sch_overlay rooms;
	struct sch_line line;
	uint64_t steps = 0;
	sch__overlay_init(&rooms, st, arena);
	sch__line_init(&line, &rooms, arena, &steps);
	sch__mark_firm_plans(&line);
	int64_t least_sec = spec->time_min_sec > 0 ? spec->time_min_sec : spec->time_limit_sec;
	bool must_fit = spec->has_time_limit_sec && !sch__resv_cuts_short(st, spec->reservation, spec->time_min_sec);
	int64_t least_usec = must_fit ? sch__length(least_sec) : 0;
	int64_t from = opens(st, in, spec->begin_usec > ready ? spec->begin_usec : ready, least_usec);
	if (!from)
		return mu_fail(err, MU_ERESERVATION, "%s: the reservation ends before the job would finish",
			       mu_strerror(MU_ERESERVATION));
	bool exceeds_quota = false;
	int why = 0; /* what keeps the job out of a partition for good, where it waits for nothing else */
	for (uint32_t i = 0; i < want.part_count; i++) {
		struct answer a = {0};
		rc = sch__part_limits(st, want.part[i], spec, &want, event->author);
		if (!rc)
			rc = sch__part_size(st, want.part[i], &imagined.shape, &want, arena, NULL);
		if (rc) {
			if (!why) /* Slurm does not tell a partition's node limits from its nodes here. */
				why = rc == MU_ENODECOUNT ? MU_ENODECONFIG : rc;
			continue;
		}
		int64_t length = sch__length(sch__part_limit(want.part[i], spec));
		MU_CLEANUP(sch__limit_line_done) struct sch_limit_line limits = {.st = st, .arena = arena, .steps = &steps};
		struct sch_limit_needs needs;
		sch__limit_needs(st, &imagined.job, want.part[i], NULL, &needs);
		if (needs.count && st->config.backfill)
			load_limits(&imagined.job, want.part[i], &limits);
		int64_t limits_open = sch__limits_first(&limits, &needs, SCH_LIMITS_WITH_ALL_PLANS, from, length);
		if (limits_open == INT64_MAX) { /* The end of running jobs does not help, so it says when nodes are free. */
			needs.count = 0;
			limits_open = from;
		}
		if (st->accounts.quotas && !in)
			limits_open = sch__quota_allows_at(st, &imagined.job, want.part[i], limits_open, arena);
		if (limits_open == INT64_MAX) {
			exceeds_quota = true;
			continue;
		}
		int64_t first = limits_open > from ? opens(st, in, limits_open, least_usec) : from;
		if (!first)
			continue;
		if (!ret)
			return 0;
		struct sch_start_range range = {first, INT64_MAX, sch__resv_length(st, in, first, length)};
		ask_part(&line, sch__spec_requeues(st, spec, false), &limits, &needs, want.part[i], in, &range, pick, &a);
		if (!a.count || (best.count && a.start_usec >= best.start_usec))
			continue;
		best = a;
		for (uint32_t k = 0; k < a.count; k++)
			names[k] = pick[k].node->row->name;
	}
	if (!best.count && exceeds_quota)
		return mu_fail(err, MU_EPOLICY, "%s: the job needs more than account %s may use under the quotas; "
			       "check --borrow, QuotaTRES, BorrowTRES and LendTRES", mu_strerror(MU_EPOLICY), want.account);
	if (!best.count)
		return sch__refuse(err, why ? why : MU_ENODEUNAVAIL);
	struct mu_buf buf = {0};
	mu_hostlist_fold_sorted(names, best.count, &buf);
	ret->nodes = mu_arena_strdup(arena, (const char *)buf.data);
	mu_buf_free(&buf);
	SCH_SET(ret, start_usec, best.start_usec);
	SCH_SET(ret, cpus, best.cpus);
	SCH_SET(ret, job, sch__job_ids_find(st, 1));
	ret->partition = best.part->row->conf->name;
	return 0;
}

int sch_test_only(const struct sch_state *st, const Mu__Event *event, struct mu_arena *arena, Mu__Reply *ret,
		  struct mu_err *err)
{
	if (event->kind_case != MU__EVENT__KIND_SUBMITTED || !event->submitted->spec || !event->author)
		return mu_fail(err, MU_EINVAL, "The submission has no job specification");
	const char *names = event->submitted->spec->reservation;
	int64_t ready = sch__depends_moment(st, event->submitted, event->author->uid, arena);
	if (!ready)
		return mu_fail(err, MU_EDEPENDENCY, "%s: the dependency can never be satisfied",
			       mu_strerror(MU_EDEPENDENCY));
	if (!names || !*names)
		return ask_in(st, event, NULL, ready, arena, ret, err);
	const char *list = mu_arena_printf(arena, ",%s,", names);
	struct mu_err why = {0};
	bool found = false;
	sch__refuse(&why, MU_ERESERVATION);
	for (const struct sch_resv *r = sch__resv_next(st, NULL); r; r = sch__resv_next(st, r)) {
		Mu__Reply one = ret ? *ret : (Mu__Reply)MU__REPLY__INIT;
		if (!strstr(list, mu_arena_printf(arena, ",%s,", r->row->name)) ||
		    ask_in(st, event, r, ready, arena, ret ? &one : NULL, &why))
			continue;
		if (!ret)
			return 0;
		if (!found || one.start_usec < ret->start_usec)
			*ret = one;
		found = true;
	}
	return found ? 0 : mu_fail(err, why.code, "%s", why.text);
}
