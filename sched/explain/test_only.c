/* sched/explain/test_only.c: sbatch --test-only: when and where a job would start, seen from the present State,
 * without submitting it: as running jobs reach their limits, beside the planned starts of jobs that wait. */
#include "sched/select/timeline.h"

#include "proto/value/hostlist.h"
#include "sched/job/depend.h"
#include "sched/job/resolve.h"
#include "sched/policy/limit.h"
#include "sched/select/filter.h"
#include "sched/select/line_search.h"
#include "sched/select/place.h"
#include "sched/state/job_ids.h"
#include "sched/state/plan.h"
#include "sched/state/resv.h"
#include "sched/needs/shape.h"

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

static void ask_part(struct sch_line *line, const struct sch_shape *shape, const struct sch_part *p,
		     const struct sch_want *want, uint32_t uid, int64_t from, int64_t length,
		     struct mu_arena *arena, struct sch_pick *pick, struct answer *ret)
{
	const struct sch_state *st = line->st;
	struct sch_need need;
	struct mu_bits nodes = {0}, required = {0};
	int64_t now = line->now_usec;
	sch__need(st, shape, p, uid, &need);
	if (uid && !sch__want_flag(st, want, QOS_PartitionMinNodes))
		need.min_nodes = p->row->conf->min_nodes;
	if (sch__want_flag(st, want, QOS_PartitionMaxNodes))
		need.max_nodes = 0;
	ret->part = p;
	if (p->state == SCH_PART_UP && sch__filter(st, &need, p, arena, &nodes, &required, NULL) == 0) {
		const struct sch_resv *in = line->in;
		for (uint32_t i = 0; sch__resv_confines(st, in) && i < nodes.words; i++)
			nodes.word[i] &= i < in->nodes.words ? in->nodes.word[i] : 0;
		for (uint32_t i = 0; i < nodes.words; i++)
			nodes.word[i] &= i < st->usable.words ? st->usable.word[i] : 0;
		/* The last try is behind all that is known, so that there is an answer. */
		for (uint32_t i = 0; from && !ret->count; i++) {
			while (i >= SCH_PLAN_TRIES && sch__line_after(line, from))
				from = sch__line_after(line, from);
			ret->start_usec = from;
			ret->count =
			    sch__line_choose(line, &need, &nodes, &required, from, from + length, pick);
			from = from > now ? sch__line_after(line, from) : 0;
		}
		if (!ret->count && ret->start_usec == now)
			ret->start_usec = sch__line_earliest(line, &need, &nodes, &required, length,
							     INT64_MAX, pick, &ret->count);
	}
	struct sch_gres_room none[SCH_GRES_PER_NODE] = {0};
	for (uint32_t i = 0; i < ret->count; i++) {
		struct sch_room empty = {.gres = none};
		ret->cpus += sch__cut(&need, &pick[i], &empty, arena)->cpus;
	}
	mu_bits_free(&nodes);
	mu_bits_free(&required);
}

/* The answer for a start in IN (NULL: in no reservation), not before READY. */
static int ask_in(const struct sch_state *st, const Mu__Event *event, const struct sch_resv *in,
		  int64_t ready, struct mu_arena *arena, Mu__Reply *ret, struct mu_err *err)
{
	const Mu__JobSpec *spec = event->submitted->spec;
	struct sch_want want;
	struct sch_shape shape;
	struct answer best = {0};
	int rc = sch__resolve(st, spec, event->author, arena, &want, err);
	if (rc)
		return rc;
	sch__shape_in(arena, spec, &want, &shape);
	struct sch_pick *pick = mu_arena_alloc(arena, (st->node_count + 1) * sizeof(*pick));
	const char **names = mu_arena_alloc(arena, (st->node_count + 1) * sizeof(*names));
	struct sch_overlay rooms;
	struct sch_line line;
	uint64_t steps = 0;
	sch__overlay_init(&rooms, st, arena);
	sch__line_init(&line, &rooms, arena, &steps);
	line.in = in;
	line.licenses = spec->licenses && *spec->licenses ? spec->licenses : NULL;
	int64_t least_sec = spec->time_min_sec > 0 ? spec->time_min_sec : spec->time_limit_sec;
	int64_t from = opens(st, line.in, spec->begin_usec > ready ? spec->begin_usec : ready,
			     spec->has_time_limit_sec && !sch__resv_cuts_short(st, spec->reservation, spec->time_min_sec)
				 ? sch__length(least_sec) : 0);
	if (!from)
		return mu_fail(err, MU_ERESERVATION, "%s: the reservation ends before the job would finish",
			       mu_strerror(MU_ERESERVATION));
	int why = 0; /* what keeps the job out of a partition for good, where it waits for nothing else */
	for (uint32_t i = 0; i < want.part_count; i++) {
		struct answer a = {0};
		rc = sch__part_limits(st, want.part[i], spec, &want, event->author);
		if (!rc)
			rc = sch__part_size(st, want.part[i], &shape, &want, arena, NULL);
		if (rc) {
			why = why ? why : rc;
			continue;
		}
		int64_t length = sch__length(sch__part_limit(want.part[i], spec));
		ask_part(&line, &shape, want.part[i], &want, event->author->uid, from,
			 sch__resv_length(st, line.in, from, length), arena, pick, &a);
		if (!a.count || (best.count && a.start_usec >= best.start_usec))
			continue;
		best = a;
		for (uint32_t k = 0; k < a.count; k++)
			names[k] = pick[k].node->row->name;
	}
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
		Mu__Reply one = *ret;
		if (!strstr(list, mu_arena_printf(arena, ",%s,", r->row->name)) ||
		    ask_in(st, event, r, ready, arena, &one, &why))
			continue;
		if (!found || one.start_usec < ret->start_usec)
			*ret = one;
		found = true;
	}
	return found ? 0 : mu_fail(err, why.code, "%s", why.text);
}
