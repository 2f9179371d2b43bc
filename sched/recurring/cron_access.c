/* sched/recurring/cron_access.c: whether the owner of a scrontab job or a service may still use its partitions and reservations.
 * sched/recurring.h declares the functions. */
#include "proto/value/cron.h"
#include "sched/record/job_rare.h"
#include "sched/record/numbered.h"
#include "sched/recurring.h"
#include "sched/recurring/crontab.h"
#include "sched/state/account.h"
#include "sched/state/partition.h"
#include "sched/state/resv.h"

bool sch_next_crontab(const struct sch_state *st, uint64_t from, uint32_t *ret_uid)
{
	uint64_t uid = 0, key = 0;

	if (!mu_map_next_u64(sch__numbered_map(st, SCH_ROW_CRONTAB), from, &uid))
		uid = UINT64_MAX;
	for (const struct sch_job *j; (j = mu_map_next_u64(&st->services, key + 1, &key));)
		if (j->who->uid >= from && j->who->uid < uid)
			uid = j->who->uid;
	*ret_uid = (uint32_t)uid;
	return uid != UINT64_MAX;
}

static bool has_access(const struct sch_state *st, const struct sch_job *j, const Mu__Author *owner)
{
	struct sch_resv_asker asker;

	for (uint32_t i = 0; i < j->shape->part_count; i++) {
		const struct sch_part *part = sch__part(st, j->shape->part[i]->text);

		if (part && !sch__part_allows_groups(part->row->conf, owner))
			return false;
	}
	if (!sch__rare(j)->resv_want)
		return true;
	sch__resv_asker(j, &asker);
	asker.gid = owner->gid;
	asker.groups = owner->groups;
	asker.group_count = (uint32_t)owner->n_groups;
	for (const struct sch_resv *r = sch__resv_next(st, NULL); r; r = sch__resv_next(st, r))
		if (sch__resv_wanted_by(r, j) && !sch__resv_open_to(st, r, &asker))
			return false;
	return true;
}

size_t sch_cron_access_changes(const struct sch_state *st, const Mu__Author *owner, bool release,
			       uint32_t *ret)
{
	struct sch_job *pending[MU_CRON_ENTRIES_MAX];
	size_t count = 0;
	Mu__Author user = *owner;

	user.operator_ = sch__admin_level(st, owner) > 0; /* as at the installation */
	size_t pending_count = sch__crontab_pending(st, owner->uid, pending);
	uint64_t key = 0;

	for (struct sch_job *j;
	     pending_count < MU_CRON_ENTRIES_MAX && (j = mu_map_next_u64(&st->services, key + 1, &key));)
		if (sch__rare(j)->service && j->who->uid == owner->uid)
			pending[pending_count++] = j;
	for (size_t i = 0; i < pending_count; i++) {
		const struct sch_job *j = pending[i];
		bool is_held_for_access = !j->priority && j->reason == REASON_PartitionConfig;
		bool may_change = release ? is_held_for_access : j->priority != 0;

		if (may_change && has_access(st, j, &user) == release)
			ret[count++] = j->id;
	}
	return count;
}
