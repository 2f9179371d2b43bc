/* Ruling out jobs by totals (sched/backfill/capacity.h) changes no start, plan or preemption.
 *
 * This file is linked into the random tests with --wrap=sch_decide. Before each of their slices it decides the
 * rest of the cycle twice, with the shortcut applied to every job and to none, and compares the results. */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

static uint32_t full_visits = UINT32_MAX;
static unsigned long ruled_out;

#define SCH_FULL_VISITS full_visits
#define sch__capacity_rules_out uncounted_rules_out
#define sch__may_fit_now real_may_fit_now
#include "sched/backfill/capacity.c" // NOLINT(bugprone-suspicious-include): compiled with a variable threshold
#undef sch__capacity_rules_out
#undef sch__may_fit_now

// NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names
__typeof__(sch_decide) __real_sch_decide, __wrap_sch_decide;
__typeof__(uncounted_rules_out) sch__capacity_rules_out;
__typeof__(real_may_fit_now) sch__may_fit_now;

bool sch__capacity_rules_out(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job)
{
	bool yes = uncounted_rules_out(c, q, job);
	ruled_out += yes;
	return yes;
}

bool sch__may_fit_now(struct sch_cycle *c, struct sch_queue *q, const struct sch_job *job,
		      const struct sch_minimum *least, int64_t length_usec)
{
	bool may_fit = full_visits == UINT32_MAX || real_may_fit_now(c, q, job, least, length_usec);
	ruled_out += !may_fit;
	return may_fit;
}

static void pack_decision(const struct sch_state *st, uint32_t visits, struct mu_buf *out)
{
	struct mu_arena arena = {0};
	Mu__Decided effects = MU__DECIDED__INIT;
	Mu__Event *event = NULL;
	full_visits = visits;
	__real_sch_decide(st, UINT32_MAX, &arena, &event);
	full_visits = UINT32_MAX - 1;
	if (event) {
		const Mu__Decided *d = event->decided;
		effects.start = d->start;
		effects.n_start = d->n_start;
		effects.plan = d->plan;
		effects.n_plan = d->n_plan;
		effects.preempt = d->preempt;
		effects.n_preempt = d->n_preempt;
		effects.resume = d->resume;
		effects.n_resume = d->n_resume;
	}
	mu_buf_str(out, "decision");
	mu_pb_pack(&effects.base, out);
	mu_arena_free(&arena);
}

int __wrap_sch_decide(const struct sch_state *st, uint32_t budget_steps, struct mu_arena *arena,
		      Mu__Event **ret_event)
{
	struct sch_config_rec *config = (struct sch_config_rec *)&st->config;
	uint32_t plans = config->bf_max_job;
	uint64_t quiet_pos = st->scratch->quiet_pos;
	struct mu_buf with = {0}, without = {0};
	if (sch_pos(st) % 2) /* The shortcut mostly applies once all plans are given out. */
		config->bf_max_job = 1;
	pack_decision(st, 0, &with);
	pack_decision(st, UINT32_MAX, &without);
	config->bf_max_job = plans;
	st->scratch->quiet_pos = quiet_pos;
	if (with.len != without.len || memcmp(with.data, without.data, with.len) != 0) {
		fprintf(stderr, "position %llu: ruling out jobs changed the decision\n",
			(unsigned long long)sch_pos(st));
		abort();
	}
	mu_buf_free(&with);
	mu_buf_free(&without);
	return __real_sch_decide(st, budget_steps, arena, ret_event);
}
// NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp)

__attribute__((destructor)) static void check_coverage(void)
{
	fprintf(stderr, "%lu visits were ruled out\n", ruled_out);
	if (!ruled_out)
		_Exit(1);
}
