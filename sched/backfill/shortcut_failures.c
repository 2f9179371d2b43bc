/* sched/backfill/shortcut_failures.c: see shortcut_failures.h. */
#include "sched/backfill/shortcut_failures.h"

#include "sched/backfill/memo.h"
#include "sched/backfill/victim_list.h"
#include "sched/state/launch_retry.h"
#include "sched/state/recovery.h"

struct sch_known_room *sch__known_room(struct sch_cycle *c, const struct sch_request *request)
{
	return SCH_MEMO(c, struct sch_known_room, SCH_ASK_ROOM, (uintptr_t)request,
			c->decision.preemptions.count);
}

struct sch_failure *sch__plan_failure(struct sch_cycle *c, const struct sch_request *request,
				      const struct sch_view *view)
{
	return SCH_MEMO(c, struct sch_failure, SCH_ASK_PLAN, (uintptr_t)request, view->stays, c->line->epoch);
}

/* ---- preemption ---- */

static struct sch_failure *preemption_failure(struct sch_cycle *c, const struct sch_job *job,
					      const struct sch_rights *rights,
					      const struct sch_request *request)
{
	const struct sch_victim_list *list = sch__victim_list(c, job, request->need.part, rights->victims);

	return SCH_MEMO(c, struct sch_failure, SCH_ASK_VICTIMS, (uintptr_t)request, (uintptr_t)list,
			rights->goes_first, rights->standing.kind, (uintptr_t)rights->standing.holder,
			sch__cycle_line(c)->epoch);
}

bool sch__preemption_has_failed(struct sch_cycle *c, const struct sch_job *job,
				const struct sch_rights *rights, const struct sch_request *request,
				int64_t length_usec)
{
	const struct sch_part *planned_in = sch__cycle_plans(c, job).part;

	/* Its own plan in another partition may be among those ahead. */
	if (planned_in && planned_in != request->need.part)
		return false;
	return sch__has_failed(preemption_failure(c, job, rights, request), length_usec);
}

void sch__note_failed_preemption(struct sch_cycle *c, const struct sch_job *job,
				 const struct sch_rights *rights, const struct sch_request *request,
				 const struct mu_bits *with_room, int64_t length_usec)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	struct sch_view of_all = {.rank = c->at,
				  .plans = rights->goes_first ? SCH_SEE_CLAIMS : SCH_SEE_ONLY_AHEAD,
				  .cores_masked = true};
	struct sch_search search = {&request->need, &request->least, &nodes, &request->required, &of_all};

	mu_bits_copy(&nodes, &request->nodes);
	mu_bits_and(&nodes, with_room ? with_room : &c->st->usable);
	if (!sch__line_choose(sch__cycle_line(c), &search, c->now_usec, c->now_usec + length_usec, c->pick))
		preemption_failure(c, job, rights, request)->length_usec = length_usec;
}

/* ---- jobs behind a full limit ---- */

enum { SLEEPERS = 256 };

struct sch_sleeper {
	const struct sch_job *job;
	const struct sch_queue *q;
	uint32_t obstacle;
	uint64_t load_version;
};

/* Collisions change the counted steps, so the slot must not depend on the shape's ID, which a reload can change. */
static size_t slot_of(const struct sch_job *job)
{
	return (job->assoc * 37 + job->shape->key.b[0]) % SLEEPERS;
}

/* Whether limits and quotas judge both jobs alike. */
static bool is_same_kind(const struct sch_job *a, const struct sch_job *b)
{
	bool same_owner =
	    a->assoc == b->assoc && a->who == b->who && a->account == b->account && a->qos == b->qos;
	bool same_size = a->shape == b->shape && a->nodes_estimate == b->nodes_estimate &&
			 a->mem_cpu_mib == b->mem_cpu_mib && a->mem_node_mib == b->mem_node_mib &&
			 sch__rare(a)->licenses == sch__rare(b)->licenses;
	bool same_time = a->time_limit_sec == b->time_limit_sec && a->limit_given == b->limit_given &&
			 a->limit_granted == b->limit_granted;

	return same_owner && same_size && same_time && a->borrow_choice == b->borrow_choice;
}

static bool is_plain(const struct sch_job *job)
{
	return !job->plan_start_usec && !job->het_count && !job->several_qos && !sch__rare(job)->resv_want &&
	       !sch__resume_is_expediting(job) && !sch__awaits_launch_retry(job);
}

bool sch__sleeps(const struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job)
{
	const struct sch_sleeper *known = c->memo->sleepers ? &c->memo->sleepers[slot_of(job)] : NULL;

	if (!known || known->q != q || known->obstacle != job->reason ||
	    known->load_version != c->load_version)
		return false;
	return is_same_kind(known->job, job) && is_plain(job) && !sch__read_notes(c, job->id)->is_replanned;
}

void sch__note_obstacle(struct sch_cycle *c, const struct sch_queue *q, const struct sch_job *job,
			uint32_t obstacle)
{
	bool is_its_own = obstacle == REASON_Cleaning || obstacle == REASON_JobArrayTaskLimit;

	if (!sch__takes_shortcuts(c->st) || is_its_own || !is_plain(job))
		return;
	if (!c->memo->sleepers)
		c->memo->sleepers = mu_arena_alloc(c->arena, SLEEPERS * sizeof(struct sch_sleeper));
	c->memo->sleepers[slot_of(job)] = (struct sch_sleeper){job, q, obstacle, c->load_version};
}
