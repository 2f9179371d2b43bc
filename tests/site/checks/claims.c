/* Preemption has a purpose. A job is preempted only for one of a higher tier or QOS, or is reclaimed for a quota. The
 * job for which others have been preempted keeps its claim, and starts when they are gone. It is meant for sites on
 * which nothing but a node's drain or an operator's request takes such a job's place away. */
#include "proto/value/states.h"
#include "sched/state/account.h"
#include "tests/site/checks/check.h"

enum { PREEMPTIONS_OF_PAIR_MAX = 8 };

/* How often one job has been preempted for another. */
struct pair {
	uint32_t count;
	uint32_t in_vain, attempt; /* since the preemptor last started, which was that run */
};

struct claims {
	struct mu_map pairs; /* struct pair, by the IDs of the victim and the preemptor */
	struct mu_arena counts;
	struct mu_map
	    claimants; /* the IDs of the jobs that had a claim at the last rest; the values mean nothing */
	bool is_disturbed; /* since then */
};

static uint32_t highest_tier(const struct sch_state *st, const Mu__JobSpec *spec)
{
	uint32_t highest = 0;

	for (size_t i = 0; i < spec->n_partition; i++) {
		uint32_t tier = sch__part(st, spec->partition[i])->row->conf->priority_tier;

		highest = tier > highest ? tier : highest;
	}
	return highest;
}

static bool outranks(const struct sch_state *st, const Mu__JobRow *by, const Mu__JobRow *victim)
{
	if (st->config.preempt_by == SCH_BY_QOS)
		return sch__qos(st, by->qos)->row->priority > sch__qos(st, victim->qos)->row->priority;
	return st->config.preempt_by == SCH_BY_PARTITION &&
	       highest_tier(st, by->spec) > sch__part(st, victim->partition)->row->conf->priority_tier;
}

static struct pair *pair_of(struct claims *claims, const Mu__JobRow *victim, const Mu__JobRow *by)
{
	uint64_t key = (uint64_t)victim->id << 32 | by->id;
	struct pair *pair = mu_map_get_u64(&claims->pairs, key);

	if (!pair) {
		pair = mu_arena_alloc(&claims->counts, sizeof *pair);
		mu_map_put_u64(&claims->pairs, key, pair);
	}
	return pair;
}

/* Such jobs would never finish. The tasks of an array share an ID. */
static void count_pair(struct story *s, struct claims *claims, const Mu__JobRow *victim, const Mu__JobRow *by)
{
	struct pair *pair = pair_of(claims, victim, by);

	if (pair->attempt != by->attempt)
		pair->in_vain = 0;
	pair->attempt = by->attempt;
	if (++pair->in_vain > PREEMPTIONS_OF_PAIR_MAX && !by->array_job)
		check_fail(s, "job %u is preempted again and again for job %u, which does not start",
			   victim->id, by->id);
	if (++pair->count > PREEMPTIONS_OF_PAIR_MAX &&
	    pair_of(claims, by, victim)->count > PREEMPTIONS_OF_PAIR_MAX)
		check_fail(s, "jobs %u and %u keep preempting each other", victim->id, by->id);
}

static void before(struct story *s, void *self, const struct check_entry *entry)
{
	const Mu__Event *event = entry->event;
	struct claims *claims = self;

	if (event->kind_case != MU__EVENT__KIND_DECIDED) {
		claims->is_disturbed = claims->is_disturbed ||
				       event->kind_case == MU__EVENT__KIND_NODE_UPDATE ||
				       event->kind_case == MU__EVENT__KIND_JOB_SUSPEND ||
				       event->kind_case == MU__EVENT__KIND_JOB_UPDATE;
		return;
	}
	for (size_t i = 0; i < event->decided->n_preempt; i++) {
		const Mu__Preempt *order = event->decided->preempt[i];
		const Mu__JobRow *victim = sch_job(s->h.st, order->job), *by = sch_job(s->h.st, order->by);

		check_count(s, order->reclaims ? "reclaims" : "victims", 1);
		count_pair(s, claims, victim, by);
		if (!order->reclaims && !by->het_job && !victim->het_job && !outranks(s->h.st, by, victim))
			check_fail(s, "job %u is preempted for job %u, which does not outrank it", victim->id,
				   by->id);
	}
}

static void at_rest(struct story *s, void *self)
{
	struct claims *claims = self;
	uint64_t id = 0;

	for (const struct sch_job *job; (job = sch__job_from(s->h.st, id + 1, &id));) {
		bool had_claim = mu_map_del_u64(&claims->claimants, id) != NULL;
		const struct sch_job *by =
		    job->state == JOB_SUSPENDED ? sch__job(s->h.st, job->run->preempted_by) : NULL;

		if (by && by->state == JOB_PENDING && !by->attempt && !by->plan_claim && !by->array &&
		    !claims->is_disturbed && job->run->preempt_usec == s->h.now_usec)
			check_fail(s, "job %u is suspended for job %u, which does not start", job->id,
				   by->id);
		if (job->state != JOB_PENDING || job->array)
			continue;
		/* With quotas, a claim that has lost its homes is dropped. */
		if (had_claim && !job->plan_claim && !job->attempt && !claims->is_disturbed &&
		    !s->h.st->accounts.quotas)
			check_fail(s, "job %u has lost the place for which others were preempted", job->id);
		if (job->plan_claim && job->plan_start_usec < s->h.now_usec - SCH_USEC)
			check_fail(s, "the victims of job %u are gone, but it does not start", job->id);
		if (job->plan_claim)
			mu_map_put_u64(&claims->claimants, id, claims);
	}
	claims->is_disturbed = false;
}

static void close_claims(void *self)
{
	struct claims *claims = self;

	mu_map_clear(&claims->claimants);
	mu_map_clear(&claims->pairs);
	mu_arena_free(&claims->counts);
}

const struct check claims_check = {.state_bytes = sizeof(struct claims),
				   .before = before,
				   .at_rest = at_rest,
				   .close = close_claims,
				   .only_by_name = true};
