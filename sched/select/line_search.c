/* sched/select/line_search.c: see line_search.h. */
#include "sched/select/line_search.h"

#include "sched/select/choose.h"
#include "sched/select/place.h"

uint32_t sch__line_choose(struct sch_line *line, const struct sch_need *need, const struct mu_bits *nodes,
			  const struct mu_bits *required, int64_t from_usec, int64_t until_usec,
			  struct sch_pick *pick)
{
	struct sch_overlay view = {
	    .st = line->st, .line = line, .from_usec = from_usec, .until_usec = until_usec};
	if (!sch__line_licences(line, from_usec, until_usec))
		return 0;
	return sch__choose(need, &view, nodes, required, NULL, line->steps, pick);
}

/* ---- the earliest start ---- */

static bool fits_without_plans(struct sch_line *line, const struct sch_need *need,
			       const struct mu_bits *nodes, const struct mu_bits *required, int64_t at_usec,
			       struct sch_pick *pick)
{
	line->no_spans = true;
	uint32_t count = sch__line_choose(line, need, nodes, required, at_usec, at_usec + 1, pick);
	line->no_spans = false;
	return count > 0;
}

/* The first moment from LOW on at which running jobs leave enough, whoever is planned: from there on they always do.
 * time_count when never. */
static uint32_t first_time(struct sch_line *line, const struct sch_need *need, const struct mu_bits *nodes,
			   const struct mu_bits *required, uint32_t low, struct sch_pick *pick)
{
	uint32_t high = line->time_count - 1;
	int64_t first = line->times[low], last = line->times[high];
	if (low && fits_without_plans(line, need, nodes, required, first, pick))
		high = low;
	else if (!fits_without_plans(line, need, nodes, required, last, pick))
		low = high = line->time_count;
	while (low < high) { /* HIGH is late enough; before LOW it is too early. */
		uint32_t middle = low + (high - low) / 2;
		int64_t at = line->times[middle];
		if (fits_without_plans(line, need, nodes, required, at, pick))
			high = middle;
		else
			low = middle + 1;
	}
	return low;
}

int64_t sch__line_earliest(struct sch_line *line, const struct sch_need *need, const struct mu_bits *nodes,
			   const struct mu_bits *required, int64_t length_usec, int64_t before_usec,
			   struct sch_pick *pick, uint32_t *ret_count)
{
	*ret_count = 0;
	/* The total of free CPUs rarely rules out a single task, but one search can show that its plan is the best. */
	if (before_usec != INT64_MAX && sch__least_cpus(need->shape) == need->shape->cpus_per_task &&
	    !line->licenses && !fits_without_plans(line, need, nodes, required, before_usec - 1, pick))
		return 0;
	/* Nodes are looked at only for moments at which the total of free CPUs is enough. */
	struct sch_cpu_profile profile = sch__line_profile(line, nodes);
	uint64_t cpus = need->share_full > 1 ? 0 : sch__least_cpus(need->shape);
	uint32_t fits = sch__profile_fit(&profile, 0, cpus, length_usec);
	if (fits == profile.count || profile.at_usec[fits] >= before_usec)
		return 0;
	uint32_t from = line->st->node_count > SCH_MANY_NODES ? fits : 0;
	uint32_t i = first_time(line, need, nodes, required, from, pick), count = line->time_count;
	uint64_t until_steps = *line->steps + SCH_PLAN_STEPS;
	for (uint32_t tries = 0; i < count && (tries < SCH_PLAN_TRIES || *line->steps < until_steps);
	     tries++) {
		int64_t at = line->times[i], near = at + line->st->config.bf_resolution_usec;
		if (at >= before_usec)
			return 0;
		fits = fits < i ? sch__profile_fit(&profile, i, cpus, length_usec) : fits;
		if (fits == i)
			*ret_count =
			    sch__line_choose(line, need, nodes, required, at, at + length_usec, pick);
		if (*ret_count)
			return at;
		for (i++; i + 1 < count && line->times[i + 1] <= near && line->times[i + 1] < before_usec;
		     i++)
			;
	}
	return 0;
}
