/* proto/value/why_factor.c: see why_factor.h. */
#include "proto/value/why_factor.h"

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
    [FACTOR(
	FITS_SOONER)] = {"an earlier fit",
			 "the scheduler finds room for it sooner, although it is behind in the queue now"},
    [FACTOR(LATER_QUOTA)] = {"quota",
			     "it will be within its account's quota by then, whatever the priorities"},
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
