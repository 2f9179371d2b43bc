/* sched/select/license_line.c: see license_line.h. */
#include "sched/select/license_line.h"

#include <stdlib.h>

#include "proto/base/map_walk.h"
#include "proto/base/min_max.h"
#include "sched/state/licence.h"
#include "sched/state/recovery.h"

enum { CHANGES_PER_STEP = 16 };

struct change {
	int64_t at_usec;
	int64_t count; /* negative if licenses are given back */
	const struct sch_line_lic *holder;
};

/* How the use of one license will differ from that in the state, in order of time. What is given back comes first. */
struct sch_license_profile {
	struct sch_license_profile *next;
	const struct sch_lic *license;
	struct sch_lic_ask ask; /* has its name */
	struct change *v;
	size_t count, cap;
	int64_t lifted; /* by the holders that are out */
};

/* ---- the holders ---- */

static int by_time(const void *a, const void *b)
{
	const struct change *x = a, *y = b;

	if (x->at_usec != y->at_usec)
		return x->at_usec < y->at_usec ? -1 : 1;
	return (x->count > 0) - (y->count > 0);
}

static void add_change(struct sch_line *line, struct sch_license_profile *profile, struct change change,
		       bool keeps_order)
{
	size_t i = profile->count;

	if (profile->count == profile->cap) {
		const struct change *old = profile->v;

		profile->cap = 2 * profile->cap + 16;
		profile->v = mu_arena_reserve(line->arena, profile->cap * sizeof change);
		if (profile->count)
			memcpy(profile->v, old, profile->count * sizeof change);
	}
	for (; keeps_order && i > 0 && by_time(&profile->v[i - 1], &change) > 0; i--)
		profile->v[i] = profile->v[i - 1];
	profile->v[i] = change;
	profile->count++;
}

static void add_holder(struct sch_line *line, struct sch_license_profile *profile,
		       const struct sch_line_lic *holder, int64_t count, bool keeps_order)
{
	if (!count)
		return;
	if (holder->from_usec) /* Otherwise it is part of the use in the state. */
		add_change(line, profile, (struct change){holder->from_usec, count, holder}, keeps_order);
	add_change(line, profile, (struct change){holder->until_usec, -count, holder}, keeps_order);
	if (holder->is_out && !holder->from_usec)
		profile->lifted += count;
}

struct sch_line_lic *sch__line_lic(struct sch_line *line, const struct sch_job *job, int64_t from_usec,
				   int64_t until_usec, const struct sch_plan *plan)
{
	if (!sch__rare(job)->licenses)
		return NULL;
	struct sch_line_lic holder = {line->lic, job, plan, from_usec, .until_usec = until_usec};

	line->lic = mu_arena_dup(line->arena, &holder, sizeof holder);
	for (struct sch_license_profile *profile = line->licenses; profile; profile = profile->next)
		add_holder(line, profile, line->lic, sch__lic_of(job, &profile->ask), true);
	return line->lic;
}

/* A job that is completing or past its limit has its licenses until it is gone. */
void sch__line_load_licenses(struct sch_line *line)
{
	const struct sch_state *st = line->st;
	struct mu_map_walk walk;
	uint64_t key = 0;

	if (!st->lics.count)
		return;
	mu_map_walk_from_u64(&walk, &st->licensed, 0);
	for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &key));)
		sch__line_lic(line, job, 0, MU_MAX((int64_t)key, line->now_usec + 1), NULL);
	mu_map_walk_from_u64(&walk, &st->ending, 0);
	for (const struct sch_job *job; (job = mu_map_walk_next_u64(&walk, &key));)
		if (sch__holds_licenses(st, job))
			sch__line_lic(line, job, 0, line->now_usec + 1, NULL);
}

void sch__line_lift_licenses(struct sch_line *line, const struct sch_job *job, bool out)
{
	struct sch_line_lic *holder = sch__rare(job)->licenses ? line->lic : NULL;

	while (holder && (holder->job != job || holder->from_usec))
		holder = holder->next;
	if (!holder || holder->is_out == out)
		return;
	holder->is_out = out;
	for (struct sch_license_profile *profile = line->licenses; profile; profile = profile->next) {
		int64_t count = sch__lic_of(job, &profile->ask);

		profile->lifted += out ? count : -count;
	}
}

/* NULL if the cluster has no such license. */
static const struct sch_license_profile *profile_of(struct sch_line *line, const struct sch_lic_ask *ask)
{
	const struct sch_lic *license = mu_map_get(&line->st->lics, ask->name, ask->len);
	struct sch_license_profile *profile = line->licenses;
	struct sch_lic_reader reader = {.ask = ask};

	while (profile && profile->license != license)
		profile = profile->next;
	if (profile || !license)
		return profile;
	profile = mu_arena_alloc(line->arena, sizeof(*profile));
	*profile = (struct sch_license_profile){line->licenses, license, .ask = *ask};
	profile->ask.name = mu_arena_dup(line->arena, ask->name, ask->len);
	line->licenses = profile;
	for (const struct sch_line_lic *holder = line->lic; holder; holder = holder->next)
		add_holder(line, profile, holder, sch__lic_read(&reader, holder->job), false);
	if (profile->count)
		qsort(profile->v, profile->count, sizeof(*profile->v), by_time);
	return profile;
}

/* ---- questions ---- */

static bool counts(const struct sch_view *view, const struct sch_line_lic *holder)
{
	return !holder->is_out && (!holder->plan || sch__respects(view, holder->plan));
}

/* Whether JOB resumes after a fault, and keeps its licenses from a job with VIEW that starts at FROM_USEC. */
static bool keeps_licenses(const struct sch_job *job, const struct sch_view *view, int64_t from_usec)
{
	return job->run && job->run->recovery.keep_until_usec > from_usec &&
	       sch__plan_group(job) != view->group;
}

struct span {
	struct sch_line *line;
	const struct sch_view *view;
	int64_t from_usec, until_usec;
};

/* What such jobs keep of the license of PROFILE, beyond its use in the state without the holders that are out. */
static int64_t kept_for_resuming(const struct span *span, const struct sch_license_profile *profile)
{
	const struct sch_state *st = span->line->st;
	int64_t kept = 0;

	for (const struct sch_job *job = sch__keeper_next(st, NULL); job; job = sch__keeper_next(st, job))
		if (keeps_licenses(job, span->view, span->from_usec) && !sch__holds_licenses(st, job))
			kept += sch__lic_of(job, &profile->ask);
	for (const struct sch_line_lic *holder = span->line->lic; holder; holder = holder->next)
		if (holder->is_out && !holder->from_usec &&
		    keeps_licenses(holder->job, span->view, span->from_usec))
			kept += sch__lic_of(holder->job, &profile->ask);
	return kept;
}

/* The most that is taken at any moment of the span, or the first use in it that leaves too little for ASK. What suspended jobs have
 * is never given back. */
static uint64_t peak_use(void *arg, const struct sch_lic_ask *ask)
{
	const struct span *span = arg;
	const struct sch_license_profile *profile = profile_of(span->line, ask);
	bool has_keepers = span->line->st->keepers.count > 0;
	size_t i = 0;

	if (!profile)
		return 0;
	int64_t used = profile->license->used - profile->lifted;

	if (has_keepers)
		used += kept_for_resuming(span, profile);
	int64_t peak = used;

	for (; i < profile->count && profile->v[i].at_usec < span->until_usec; i++) {
		const struct change *change = &profile->v[i];

		if (change->at_usec > span->from_usec && peak + ask->count > profile->license->total)
			break;
		if (!counts(span->view, change->holder) ||
		    (has_keepers && keeps_licenses(change->holder->job, span->view, span->from_usec)))
			continue;
		used += change->count;
		peak = change->at_usec <= span->from_usec ? used : MU_MAX(peak, used);
	}
	*span->line->steps += 1 + i / CHANGES_PER_STEP;
	return (uint64_t)MU_MAX(peak, INT64_C(0));
}

bool sch__line_licences(struct sch_line *line, const struct sch_view *view, int64_t from_usec,
			int64_t until_usec)
{
	if (!view->licenses)
		return true;
	struct sch_view own = *view;
	struct span span = {line, &own, from_usec, MU_MAX(until_usec, from_usec + 1)};

	/* A late claim moves the plans on its nodes, but preemption has freed no licenses for it. A reclaim has. */
	if (own.plans == SCH_SEE_CLAIMS && !line->st->accounts.quotas)
		own.plans = SCH_SEE_UNLESS_OUTRANKED;
	return sch__lic_fits(line->st, view->licenses, view->resv, from_usec, until_usec, peak_use, &span);
}

/* The first start in RANGE at which ASK is free for the whole length; the end of RANGE or later if there is none. */
static int64_t first_gap(struct sch_line *line, const struct sch_view *view, const struct sch_lic_ask *ask,
			 struct sch_start_range range)
{
	const struct sch_license_profile *profile = profile_of(line, ask);
	size_t i = 0;

	if (!profile)
		return INT64_MAX;
	const struct sch_lic *license = profile->license;
	int64_t spare =
	    (int64_t)license->total - license->deficit - license->used + profile->lifted - ask->count;
	int64_t start = range.from_usec;

	for (; i < profile->count && start < range.before_usec; i++) {
		const struct change *change = &profile->v[i];

		if (spare < 0 && change->at_usec > start)
			start = change->at_usec;
		else if (spare >= 0 && change->at_usec - start >= range.length_usec)
			break;
		if (counts(view, change->holder))
			spare -= change->count;
	}
	*line->steps += 1 + i / CHANGES_PER_STEP;
	return spare < 0 ? INT64_MAX : start;
}

int64_t sch__license_gap(struct sch_line *line, const struct sch_view *view,
			 const struct sch_start_range *range)
{
	struct sch_lic_ask ask[SCH_LICS_PER_JOB];
	struct sch_start_range rest = *range;
	uint32_t count = view->licenses ? sch__lic_list(view->licenses, ask) : 0;

	for (uint32_t i = 0; i < count && rest.from_usec < rest.before_usec; i++)
		rest.from_usec = first_gap(line, view, &ask[i], rest);
	return rest.from_usec;
}
