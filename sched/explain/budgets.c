/* sched/explain/budgets.c: see sched/budgets.h. It asks admission which jobs the association could have, and the limits
 * which budgets would hold for each of them. */
#include "sched/budgets.h"

#include "proto/base/compare.h"
#include "proto/schema/message_new.h"
#include "sched/policy/limit.h"
#include "sched/state/account.h"
#include "sched/state/fairshare.h"
#include "sched/state/partition.h"
#include "sched/state/tally.h"

struct entry {
	struct entry *next;
	Mu__Budget *budget;
	const struct sch_usage *owner; /* identifies the association or QOS */
	uint32_t tres;
	bool holds; /* for some job */
};

struct listing {
	const struct sch_state *st;
	const struct sch_assoc *assoc;
	struct mu_arena *arena;
	struct entry *first;
	size_t count;
};

static Mu__Budget *describe(const struct listing *l, const struct sch_spot *spot, uint32_t tres,
			    int64_t minutes)
{
	const struct sch_state *st = l->st;
	Mu__Budget *budget = mu_message_new(&mu__budget__descriptor, l->arena);
	int64_t now_usec = st->cluster->now_usec;

	if (spot->qos) {
		budget->qos = spot->qos->row->name;
	} else {
		const Mu__AssocRow *owner = sch__assoc(st, spot->id)->row;

		SCH_SET(budget, assoc, owner->id);
		budget->account = owner->account;
		budget->user = owner->user;
		budget->partition = owner->partition;
	}
	budget->tres = st->accounts.tres_name[tres];
	budget->overridden_by = mu_arena_alloc(l->arena, st->accounts.qos.count * sizeof(char *));
	SCH_SET(budget, limit_minutes, minutes);
	SCH_SET(budget, used_minutes, (int64_t)(sch__spot_used_sec(st, spot, tres, now_usec) / 60));
	if (st->accounts.policy.safe)
		SCH_SET(budget, set_aside_minutes, sch__tally_ahead(spot->tally, tres, now_usec) / 60);
	SCH_SET(budget, is_enforced, st->accounts.policy.limits);
	SCH_SET(budget, never_decays, sch__qos_flag(spot->qos, QOS_NoDecay));
	return budget;
}

static struct entry *entry_for(struct listing *l, const struct sch_spot *spot, uint32_t tres, int64_t minutes)
{
	struct entry **link = &l->first;

	for (; *link; link = &(*link)->next)
		if ((*link)->owner == spot->usage && (*link)->tres == tres)
			return *link;
	*link = mu_arena_alloc(l->arena, sizeof **link);
	**link =
	    (struct entry){.budget = describe(l, spot, tres, minutes), .owner = spot->usage, .tres = tres};
	l->count++;
	return *link;
}

/* OVERRULING is the QOS whose own budget takes its place for this job, or NULL. */
static void note_use(struct entry *entry, const struct sch_qos *overruling)
{
	Mu__Budget *budget = entry->budget;

	if (!overruling)
		entry->holds = true;
	else if (!mu_is_among(budget->overridden_by, budget->n_overridden_by, overruling->row->name))
		budget->overridden_by[budget->n_overridden_by++] = overruling->row->name;
}

/* SPOT is one of a job's SPOTS. */
static void add_budgets_at(struct listing *l, const struct sch_spot *spots, const struct sch_spot *spot)
{
	int64_t wall_sec = spot->caps->plain[SCH_LIMIT_GRP_WALL];

	for (uint32_t i = 0; i < spot->caps->count; i++) {
		const struct sch_cap *cap = &spot->caps->v[i];

		if (cap->limit == SCH_LIMIT_GRP_TRES_MINS)
			note_use(entry_for(l, spot, cap->tres, cap->count),
				 sch__overruling_qos(spots, spot, cap->limit, cap->tres));
	}
	if (wall_sec >= 0)
		note_use(entry_for(l, spot, SCH_TRES_WALL, wall_sec / 60),
			 sch__overruling_qos(spots, spot, SCH_LIMIT_GRP_WALL, SCH_TRES_MAX));
}

static bool could_submit(const struct listing *l, struct sch_part *part, const struct sch_qos *qos)
{
	Mu__JobSpec spec = MU__JOB_SPEC__INIT;
	Mu__Author owner = MU__AUTHOR__INIT;
	struct sch_want want = {.part = {part}, .part_count = 1};
	struct mu_err ignored = {0};

	spec.account = l->assoc->row->account;
	spec.qos = qos->row->name;
	spec.reservation = "any"; /* The QOS may require one. */
	owner.user = l->assoc->row->user;
	if (sch__account_resolve(l->st, &spec, &owner, &want, &ignored) || want.assoc != l->assoc->row->id)
		return false;
	return sch__part_admits(l->st, part, want.account, want.qos) == 0;
}

static void add_budgets_of_job(struct listing *l, const struct sch_part *part, const struct sch_qos *qos)
{
	struct sch_spot spots[SCH_SPOTS];
	uint32_t count =
	    sch__spots(l->st, l->assoc->row->id, qos->row->name, part->row->conf->qos, NULL, NULL, spots);

	for (uint32_t i = count; i-- > 0;)
		add_budgets_at(l, spots, &spots[i]);
}

void sch_explain_budgets(const struct sch_state *st, Mu__ShareRow *row, struct mu_arena *arena)
{
	struct listing l = {.st = st, .assoc = sch__assoc(st, row->id), .arena = arena};
	const uint8_t *key = NULL;
	size_t len = 0;

	for (const struct sch_qos *qos = mu_map_seek(&st->accounts.qos, NULL, 0, 0, &key, &len); qos;
	     qos = mu_map_seek(&st->accounts.qos, key, len, 1, &key, &len))
		for (uint32_t i = 0; i < st->part_count; i++)
			if (could_submit(&l, st->part[i], qos))
				add_budgets_of_job(&l, st->part[i], qos);
	row->budget = mu_arena_alloc(arena, l.count * sizeof(Mu__Budget *));
	for (const struct entry *entry = l.first; entry; entry = entry->next)
		if (entry->holds)
			row->budget[row->n_budget++] = entry->budget;
}
