/* sched/fault/released/trials.c: see trials.h. */
#include "sched/fault/released/trials.h"

#include "sched/record/recovery_row.h"
#include "sched/select/filter.h"
#include "sched/select/need.h"
#include "sched/state/digest.h"
#include "sched/state/suspects.h"

/* Keeps the trials that are not in MASK, and then ADDED, which may be NULL. */
static void rewrite(struct sch_ev *ev, struct sch_job *j, uint32_t mask, Mu__NodeTrial *added)
{
	const Mu__NodeTrials *old = j->run->recovery.trials;
	Mu__NodeTrial *list[SCH_TRIALS_MAX + 1];
	Mu__NodeTrials trials = MU__NODE_TRIALS__INIT;

	trials.trial = list;
	for (size_t i = 0; old && i < old->n_trial && i < SCH_TRIALS_MAX; i++)
		if (!(mask & 1u << i))
			list[trials.n_trial++] = old->trial[i];
	if (added)
		list[trials.n_trial++] = added;
	sch__recovery_set_trials(&j->run->recovery, &trials);
	sch__touch(ev->st, &j->rec);
}

bool sch__trial_add(struct sch_ev *ev, struct sch_job *j, const struct sch_node *n,
		    enum sch_evidence evidence)
{
	const Mu__NodeTrials *old = j->run->recovery.trials;
	Mu__NodeTrial trial = MU__NODE_TRIAL__INIT;

	for (size_t i = 0; old && i < old->n_trial; i++)
		if (old->trial[i]->evidence == evidence && sch__same(old->trial[i]->node, n->row->name))
			return false;
	trial.node = n->row->name;
	SCH_SET(&trial, evidence, evidence);
	rewrite(ev, j, old && old->n_trial >= SCH_TRIALS_MAX ? 1 : 0, &trial);
	return true;
}

void sch__trials_remove(struct sch_ev *ev, struct sch_job *j, uint32_t mask)
{
	if (mask && j->run->recovery.trials)
		rewrite(ev, j, mask, NULL);
}

void sch__trial_nodes(const struct sch_state *st, const struct sch_job *j, enum sch_evidence evidence,
		      struct mu_bits *nodes)
{
	const Mu__NodeTrials *trials = j->run->recovery.trials;

	for (size_t i = 0; trials && i < trials->n_trial; i++) {
		const struct sch_node *n = sch__node(st, trials->trial[i]->node);

		if (n && trials->trial[i]->evidence == evidence)
			mu_bits_set(nodes, n->rank);
	}
}

bool sch__runs_without(struct sch_ev *ev, const struct sch_job *j, const struct mu_bits *excluded)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits required = {0};
	MU_CLEANUP(mu_bits_free) struct mu_bits in_service = {0};
	const struct sch_state *st = ev->st;
	const struct sch_part *part = sch__part(st, sch__text(j->partition));
	const struct sch_resv *resv = sch__rare(j)->resv ? sch__resv(st, sch__rare(j)->resv->text) : NULL;
	struct sch_need need;

	if (!part)
		return false;
	sch__need(st, j->shape, part, j->who->uid, &need);
	if (sch__filter(st, &need, part, ev->arena, &nodes, &required, NULL))
		return false;
	sch__alternative_nodes(st, &in_service);
	mu_bits_and(&nodes, &in_service);
	mu_bits_andnot(&nodes, excluded);
	if (sch__resv_confines(st, resv))
		mu_bits_and(&nodes, &resv->nodes);
	for (uint32_t r = mu_bits_next(&required, 0); r != UINT32_MAX; r = mu_bits_next(&required, r + 1))
		if (mu_bits_test(excluded, r))
			return false;
	return sch__feasible(st, &need, part, &nodes, &required) == 0;
}
