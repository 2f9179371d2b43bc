/* sched/trace/victims.c: see victims.h. The scheduler's list says who could be preempted, and at which cost. Each spared
 * candidate is compared with the most costly victim, in the scheduler's own order. */
#include "sched/trace/victims.h"

#include <inttypes.h>

#include "proto/value/why_phrases.h"
#include "sched/job/preempt.h"
#include "sched/state/account.h"
#include "sched/state/account_quota.h"
#include "sched/state/checkpoint.h"
#include "sched/state/plan.h"

struct survey {
	struct sch_cycle *c;
	const struct sch_state *st;
	const struct sch_found_victims *found;
	enum sch_victim_order order;
	bool reclaims;
	const struct sch_victim *costliest;
};

/* "partition low" or "QOS low", as PreemptType has it. */
static const char *class_of(const struct survey *s, const struct sch_job *job)
{
	if (s->st->config.preempt_by == SCH_BY_QOS)
		return mu_arena_printf(s->c->arena, "QOS %s", job->qos ? job->qos->text : "(none)");
	return mu_arena_printf(s->c->arena, "partition %s", sch__text(job->partition));
}

static const char *work_of(const struct survey *s, const struct sch_victim *v)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	struct sch_amounts held = {0};
	char span[32];

	for (uint32_t i = 0; i < v->held_count; i++) {
		struct sch_amounts on_node = sch__alloc_amounts(v->held[i].alloc);

		sch__amounts_add(&held, &on_node, 1);
	}
	uint64_t count = (uint64_t)(held.gpus ? held.gpus : held.cpus);

	mu_span_print(v->lost_sec, 0, span);
	mu_buf_printf(&text, "%s on %" PRIu64 " %s%s", span, count, held.gpus ? "GPU" : "CPU",
		      why_plural(count));
	if (sch__work_unsaved_since(v->job) > sch__run_since(v->job))
		mu_buf_str(&text, " since the last logged checkpoint");
	if (v->work > v->size * (uint64_t)v->lost_sec)
		mu_buf_str(&text, ", with its protection after earlier reclaims on top");
	if (!held.gpus && v->held_count && v->held[0].alloc->node->gpus)
		mu_buf_str(&text, ", counted as that share of the node's GPUs");
	return mu_arena_strdup(s->c->arena, (const char *)text.data);
}

static const char *rank_name(const struct survey *s)
{
	if (s->reclaims)
		return "PriorityTier and QOS priority, and the highest nice value";
	return s->st->config.preempt_by == SCH_BY_QOS ? "QOS priority" : "PriorityTier";
}

static struct sch_fact rule_of(const struct survey *s)
{
	if (s->order == SCH_BY_START)
		return (struct sch_fact){.cause = TRACE_BY_YOUNGEST};
	return (struct sch_fact){s->order == SCH_BY_PRIORITY ? TRACE_BY_PRIORITY : TRACE_BY_LOST_WORK,
				 .name = rank_name(s)};
}

static bool gets_order(const struct sch_cycle *c, const struct sch_victim *v)
{
	for (size_t i = 0; i < c->decision.preemptions.count; i++)
		if (((const Mu__Preempt *)c->decision.preemptions.v[i])->job == v->job->id)
			return true;
	return false;
}

static struct sch_fact fate_of(const struct survey *s, const struct sch_victim *v)
{
	if (!gets_order(s->c, v))
		return (struct sch_fact){TRACE_LEFT_TO_FINISH, .time_usec = v->limit_usec};
	if (v->is_idle)
		return (struct sch_fact){.cause = TRACE_IDLE_GPUS};
	if (v->reclaims)
		return (struct sch_fact){TRACE_RECLAIMED, sch__text(v->job->account), work_of(s, v),
					 .time_usec = v->not_before_usec};
	return (struct sch_fact){v->how == SCH_PREEMPT_SUSPEND ? TRACE_SUSPENDED : TRACE_PREEMPTED,
				 class_of(s, v->job), .detail = work_of(s, v)};
}

/* ---- candidates ---- */

static struct sch_fact why_ranked_higher(const struct survey *s, const struct sch_victim *v)
{
	if (!s->reclaims) /* Such a rank is one above the tier or priority, because 0 is for idle jobs. */
		return (struct sch_fact){TRACE_HIGHER_RANK, rank_name(s), class_of(s, v->job),
					 .value = (int64_t)v->rank - 1,
					 .chosen_value = (int64_t)s->costliest->rank - 1};
	const struct sch_job *own = v->job, *other = s->costliest->job;
	const struct sch_part *part = sch__part(s->st, sch__text(own->partition)),
			      *other_part = sch__part(s->st, sch__text(other->partition));
	const struct sch_qos *qos = sch__qos(s->st, sch__text(own->qos)),
			     *other_qos = sch__qos(s->st, sch__text(other->qos));

	if (v->is_serving && !s->costliest->is_serving)
		return (struct sch_fact){TRACE_HIGHER_RANK,
					 .name = "being a replica that fits its account's quota"};
	if (part && other_part && sch__tier(part) > sch__tier(other_part))
		return (struct sch_fact){TRACE_HIGHER_RANK, .name = "PriorityTier"};
	if (qos && other_qos && qos->row->priority > other_qos->row->priority)
		return (struct sch_fact){TRACE_HIGHER_RANK, .name = "QOS priority"};
	return (struct sch_fact){TRACE_HIGHER_RANK,
				 .name = own->spec->nice < other->spec->nice ? "nice value" : NULL};
}

/* V comes after all victims in the order. */
static struct sch_fact why_later(const struct survey *s, const struct sch_victim *v)
{
	const struct sch_victim *victim = s->costliest;

	if (victim->is_idle && !v->is_idle)
		return (struct sch_fact){.cause = TRACE_NOT_IDLE};
	if (s->order != SCH_BY_START && v->rank > victim->rank)
		return why_ranked_higher(s, v);
	if (s->order == SCH_BY_WORK && v->work > victim->work)
		return (struct sch_fact){TRACE_MORE_WORK, .detail = work_of(s, v)};
	/* Under priority/basic, the priorities may only express the order of submission. */
	struct sch_rank rank = sch__rank(s->st, v->job, NULL),
			victim_rank = sch__rank(s->st, victim->job, NULL);
	bool by_priority = s->order != SCH_BY_START && v->job->priority > victim->job->priority;

	if (by_priority &&
	    (rank.weighted || rank.priority + rank.arrival != victim_rank.priority + victim_rank.arrival))
		return (struct sch_fact){.cause = TRACE_HIGHER_PRIORITY};
	if (!by_priority && v->job->start_usec < victim->job->start_usec)
		return (struct sch_fact){.cause = TRACE_STARTED_EARLIER};
	return (struct sch_fact){.cause = TRACE_SUBMITTED_EARLIER};
}

static struct sch_fact why_spared(const struct survey *s, const struct sch_victim *v, bool is_later)
{
	bool was_useful = sch__equally_useful(s->found->list, v, s->costliest);

	if (sch__read_notes(s->c, v->job->id)->is_taken)
		return (struct sch_fact){.cause = TRACE_LEAVING};
	if (!(was_useful && s->costliest->is_off_claim) && !sch__victim_holds_any(v, &s->found->allowed))
		return (struct sch_fact){.cause = TRACE_NO_ROOM_GAINED};
	if (s->found->rights.takes_held_nodes && !sch__has_passed(s->st, v, &s->found->who))
		return (struct sch_fact){.cause = TRACE_STARTED_BEFORE_HOLD};
	if (!was_useful && !sch__may_take(s->c, &s->found->rights, v))
		return (struct sch_fact){TRACE_BEYOND_BORROWED, .name = sch__text(v->job->account)};
	if (!was_useful)
		return (struct sch_fact){TRACE_NOT_LOWER, .name = class_of(s, v->job)};
	return is_later ? why_later(s, v) : (struct sch_fact){TRACE_NOT_NEEDED, .detail = work_of(s, v)};
}

/* Adds the victims and the other candidates, and enters them in DONE. */
static void add_candidates(struct survey *s, struct mu_map *done, struct sch_facts *facts)
{
	const struct sch_victim_list *list = s->found->list;
	struct sch_victim **sorted = mu_arena_reserve(s->c->arena, list->count * sizeof(void *));
	uint32_t last_victim = 0;

	for (uint32_t i = 0; i < s->found->victims.count; i++) {
		struct sch_victim *v = s->found->victims.v[i];

		mu_map_put_u64(done, v->job->id, v);
		sch__job_fact(facts, v->job, fate_of(s, v), TRACE_VICTIM_PRIVATE);
		if (v->is_off_claim)
			sch__fact(facts, (struct sch_fact){.cause = TRACE_FOR_LIMIT});
	}
	for (uint32_t i = 0; i < list->count; i++)
		sorted[i] = &list->v[i];
	sch__sort_victims(sorted, list->count, s->order);
	for (uint32_t i = 0; i < list->count; i++)
		if (mu_map_get_u64(done, sorted[i]->job->id))
			last_victim = i;
	s->costliest = sorted[last_victim];
	for (uint32_t i = 0; i < list->count; i++) {
		struct sch_victim *v = sorted[i];
		bool matters = sch__equally_useful(list, v, s->costliest) ||
			       sch__victim_holds_any(v, &s->found->requested);

		if (!mu_map_put_u64(done, v->job->id, v) && matters)
			sch__job_fact(facts, v->job, why_spared(s, v, i > last_victim), TRACE_SPARED_PRIVATE);
	}
}

/* ---- the other running jobs ---- */

static struct sch_fact why_no_candidate(const struct survey *s, const struct sch_job *job)
{
	const struct sch_preemptor *who = &s->found->who;
	const struct sch_part *part = sch__part(s->st, sch__text(job->partition));
	uint32_t exempt_priority = s->st->config.min_exempt_priority, rank = 0;

	if (!sch__may_be_preempted(job))
		return (struct sch_fact){.cause =
					     sch__rare(job)->resv ? TRACE_IN_RESERVATION : TRACE_LEAVING};
	bool is_teammate = s->found->rights.victims == SCH_BORROWING_AND_LOWER_JOBS &&
			   sch__ledger_leaf(s->c->ledger, job) == s->found->rights.standing.holder;

	if (s->reclaims && !is_teammate && sch__refuses_to_borrow(s->st, job))
		return (struct sch_fact){.cause = TRACE_NEVER_BORROWS};
	if (s->reclaims && !is_teammate)
		return (struct sch_fact){TRACE_NOT_BORROWING, .name = sch__text(job->account)};
	if (exempt_priority && job->priority >= exempt_priority)
		return (struct sch_fact){.cause = TRACE_EXEMPT_PRIORITY};
	bool gives_way =
	    sch__preempt_way(s->st, job, who->job, who->request->need.part, &rank) != SCH_PREEMPT_OFF;

	if (gives_way && sch__preempt_exempt(s->st, job))
		return (struct sch_fact){TRACE_EXEMPT, .time_usec = job->run->preempt_eligible_usec};
	if (!gives_way && part && sch__always_preempts(s->st, who->job, who->request->need.part, job, part))
		return (struct sch_fact){TRACE_PREEMPT_MODE_OFF, .name = class_of(s, job)};
	return (struct sch_fact){TRACE_NOT_LOWER, .name = class_of(s, job)};
}

/* The search has looked only at the jobs on the cheapest nodes. */
static struct sch_fact why_not_tried(const struct survey *s, struct sch_job *job)
{
	const struct sch_found_victims *found = s->found;
	struct sch_victim v;

	if (job->het_offset || !sch__find_candidate(s->c, found->who.job, found->who.request->need.part,
						    found->rights.victims, job, &v))
		return why_no_candidate(s, job);
	if (!sch__may_take(s->c, &found->rights, &v))
		return (struct sch_fact){TRACE_BEYOND_BORROWED, .name = sch__text(job->account)};
	struct sch_victim *both[] = {&v, (struct sch_victim *)s->costliest};

	sch__sort_victims(both, 2, s->order);
	return both[1] == &v ? why_later(s, &v)
			     : (struct sch_fact){TRACE_NOT_NEEDED, .detail = work_of(s, &v)};
}

static void add_other_jobs(const struct survey *s, struct mu_map *done, struct sch_facts *facts)
{
	const struct mu_bits *nodes = &s->found->requested;

	for (uint32_t r = mu_bits_next(nodes, 0); r != UINT32_MAX; r = mu_bits_next(nodes, r + 1))
		for (uint32_t i = 0; i < s->st->by_rank[r]->hold_count; i++) {
			struct sch_job *job = s->st->by_rank[r]->hold[i].job;

			if (job->state == JOB_RUNNING && !mu_map_put_u64(done, sch__plan_group(job), job))
				sch__job_fact(facts, job, why_not_tried(s, job), TRACE_SPARED_PRIVATE);
		}
}

void sch__trace_victims(struct sch_cycle *c, const struct sch_found_victims *found, struct sch_facts *facts)
{
	MU_CLEANUP(mu_map_clear) struct mu_map done = {0};
	struct survey s = {c, c->st, found, sch__victim_order(c->st, found->rights.victims),
			   .reclaims = sch__reclaims(found->rights.victims)};

	if (!found->victims.count) {
		sch__fact(facts, (struct sch_fact){.cause = TRACE_NO_NEW_VICTIM});
		return;
	}
	add_candidates(&s, &done, facts);
	add_other_jobs(&s, &done, facts);
	sch__fact(facts, s.costliest->is_idle ? (struct sch_fact){.cause = TRACE_BY_IDLE_GPUS} : rule_of(&s));
}
