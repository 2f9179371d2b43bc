/* sched/state/partition.c: access lists and reference counts of partitions. */
#include "sched/record/state.h"

#include "sched/state/account.h"
#include "sched/state/partition.h"
#include "sched/state/resv.h"
#include "sched/state/tally.h"

bool sch__listed(char *const *list, size_t count, const char *word)
{
	for (size_t i = 0; word && i < count; i++)
		if (strcasecmp(list[i], word) == 0 || strcasecmp(list[i], "ALL") == 0)
			return true;
	return false;
}

/* An account stands for those below it. */
static bool names_account(const struct sch_state *st, char *const *list, size_t count, const char *account)
{
	const struct sch_assoc *a = count && account ? sch__assoc_at(st, account, NULL, NULL) : NULL;
	while (a && !sch__listed(list, count, a->row->account))
		a = a->parent;
	return a || sch__listed(list, count, account);
}

bool sch__part_admits_account(const struct sch_state *st, const struct sch_part *p, const char *account)
{
	const Mu__PartitionConf *c = p->row->conf;
	return c->n_allow_accounts ? names_account(st, c->allow_accounts, c->n_allow_accounts, account)
				   : !names_account(st, c->deny_accounts, c->n_deny_accounts, account);
}

bool sch__part_admits_qos(const struct sch_part *p, const char *qos)
{
	const Mu__PartitionConf *c = p->row->conf;
	return c->n_allow_qos ? sch__listed(c->allow_qos, c->n_allow_qos, qos)
			      : !sch__listed(c->deny_qos, c->n_deny_qos, qos);
}

int sch__part_admits(const struct sch_state *st, const struct sch_part *p, const char *account,
		     const char *qos)
{
	if (!sch__part_admits_account(st, p, account))
		return MU_EACCOUNT;
	return sch__part_admits_qos(p, qos) ? 0 : MU_EQOS;
}

void sch__named_part_refs(struct sch_state *st, const struct sch_job *j, int sign)
{
	for (uint32_t i = 0; i < j->shape->part_count; i++) {
		struct sch_part *p = sch__part(st, j->shape->part[i]->text);
		if (p)
			p->job_refs += (uint32_t)sign;
	}
}

void sch__part_refs(struct sch_state *st, const struct sch_job *j, int sign)
{
	sch__count_submit(st, j, sign);
	sch__resv_ref(st, j, sign);
	sch__named_part_refs(st, j, sign);
}

void sch__job_split_refs(struct sch_state *st, const struct sch_job *j)
{
	sch__resv_ref(st, j, 1);
	sch__named_part_refs(st, j, 1);
}

void sch__job_part_refs(struct sch_state *st, const struct sch_job *j, int sign)
{
	sch__part_refs(st, j, sign);
}

bool sch__part_allows_groups(const Mu__PartitionConf *conf, const Mu__Author *user)
{
	if (!conf->n_allow_groups || user->operator_ || user->uid == 0 ||
	    sch__listed(conf->allow_groups, conf->n_allow_groups, user->group))
		return true;
	for (size_t i = 0; i < user->n_group_name; i++)
		if (sch__listed(conf->allow_groups, conf->n_allow_groups, user->group_name[i]))
			return true;
	return false;
}
