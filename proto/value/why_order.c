/* proto/value/why_order.c: see why_order.h. */
#include "proto/value/why_order.h"

#define FACTOR(name) MU__ORDER_FACTOR__ORDER_##name

static const struct factor {
	const char *name, *because;
} factors[] = {
    [FACTOR(PRIORITY)] = {"priority", "it has a higher priority"},
    [FACTOR(SUBMISSION)] = {"earlier submission", "it was submitted earlier"},
    [FACTOR(TIER)] = {"PriorityTier", "its partition has a higher PriorityTier, whatever the priorities"},
    [FACTOR(PREEMPTING_QOS)] = {"preempting QOS", "its QOS may preempt others, whatever the priorities"},
    [FACTOR(QUOTA)] = {"quota", "it is within a quota, whatever the priorities"},
    [FACTOR(EARLIER_PLAN)] = {"earlier plan", "it already has a planned start, which this job may not delay"},
    [FACTOR(PREEMPTION)] = {"preemption", "it has already preempted jobs to get these resources"},
    [FACTOR(RESTART)] = {"restart", "it is restarting after a failure"},
    [FACTOR(FIXED_PRIORITY)] = {"a priority set by hand", "one of the two priorities was set by hand"},
    [FACTOR(AGE)] = {"age", "it has waited longer"},
    [FACTOR(FAIR_SHARE)] = {"fair share",
			    "of fair share: its user or account has lately used less of its share"},
    [FACTOR(QOS)] = {"QOS", "its QOS has a higher priority"},
    [FACTOR(SIZE)] = {"job size", "its size earns it more priority"},
    [FACTOR(PARTITION)] = {"partition", "its partition adds more priority"},
    [FACTOR(ASSOCIATION)] = {"account priority", "its user or account has been given a higher priority"},
    [FACTOR(TRES)] = {"requested resources", "the resources that it requests earn it more priority"},
    [FACTOR(NICE)] = {"nice value", "it has a lower --nice value"},
    [FACTOR(SITE)] = {"site factor", "an operator has given it a higher SiteFactor"},
    [FACTOR(RESPONSIVE)] = {"responsive policy", "the responsive policy favors short jobs and long waits"},
};

/* A later controller may know more factors. */
static const struct factor *factor_of(Mu__OrderFactor factor)
{
	return &factors[(size_t)factor < sizeof factors / sizeof *factors ? factor : FACTOR(PRIORITY)];
}

const char *why_factor_name(Mu__OrderFactor factor)
{
	return factor_of(factor)->name;
}

void why_print_because(const Mu__QueueOrder *order, struct mu_buf *out)
{
	mu_buf_printf(out, "because %s", factor_of(order->factor)->because);
	if (order->has_first_priority)
		mu_buf_printf(out, " (priority %u against %u)", order->first_priority,
			      order->second_priority);
}

void why_print_order(const Mu__Obstacle *o, struct mu_buf *out)
{
	if (!o->order) { /* Controllers up to release 0.4.0 tell only this much. */
		if (why_is_behind_higher_tier(o))
			mu_buf_str(
			    out,
			    " A partition with a higher PriorityTier goes first, whatever the priorities.");
		return;
	}
	if (o->n_job && o->job[0]->job == o->order->first) {
		mu_buf_str(out, " Job ");
		why_print_id(o->job[0], out);
		mu_buf_str(out, " goes first ");
	} else {
		mu_buf_str(out, o->job_count == 1 ? " That job goes first " : " The first of them is ahead ");
	}
	why_print_because(o->order, out);
	mu_buf_str(out, ".");
}

void why_print_queued(const Mu__Obstacle *o, struct mu_buf *out)
{
	enum { NAMED_MAX = 2 };
	size_t named = o->n_queued < NAMED_MAX ? o->n_queued : NAMED_MAX;

	if (!o->queued_count)
		return;
	mu_buf_printf(out, " %s%u pending job%s ahead of it under the same %s",
		      o->may_have_more ? "At least " : "", o->queued_count,
		      o->queued_count == 1 ? " is" : "s are", o->limit ? "limit" : "quota");
	for (size_t i = 0; i < named; i++) {
		mu_buf_str(out, i ? ", " : ": ");
		why_print_id(o->queued[i], out);
	}
	mu_buf_str(out, o->n_queued > named ? " and more." : ".");
}
