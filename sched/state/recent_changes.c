/* sched/state/recent_changes.c: see recent_changes.h. The list is sorted. */
#include "sched/state/recent_changes.h"

#include <stdlib.h>

#include "proto/base/min_max.h"
#include "sched/record/job_rare.h"

static uint64_t this_entry(const struct sch_state *st)
{
	return st->cluster->entries + 1;
}

bool sch__rows_list_changes(const struct sch_state *st)
{
	return sch__since(st, SCH_LEVEL_RECENT_CHANGES);
}

static bool lists_changes(const struct sch_state *st)
{
	return !st->loading && sch__rows_list_changes(st) && st->cluster->wide_change_pos != this_entry(st);
}

static size_t place_of(const Mu__ClusterRow *cluster, uint64_t change)
{
	size_t low = 0;

	for (size_t high = cluster->n_change; low < high;) {
		size_t middle = low + (high - low) / 2;

		if (cluster->change[middle] < change)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

bool sch__changes_are_valid(const Mu__ClusterRow *cluster)
{
	for (size_t i = 1; i < cluster->n_change; i++)
		if (cluster->change[i - 1] >= cluster->change[i])
			return false;
	return cluster->n_change == cluster->n_change_entry && cluster->n_change <= SCH_RECENT_CHANGES_MAX;
}

bool sch__change_is_listed(const struct sch_state *st, uint64_t change)
{
	size_t at = place_of(st->cluster, change);

	return at < st->cluster->n_change && st->cluster->change[at] == change;
}

static void insert(uint64_t **list, size_t *count, size_t at, uint64_t value)
{
	uint64_t *grown = reallocarray(*list, *count + 1, sizeof value);

	if (!grown)
		abort();
	memmove(grown + at + 1, grown + at, (*count - at) * sizeof value);
	grown[at] = value;
	*list = grown;
	++*count;
}

static void note(struct sch_state *st, uint64_t change)
{
	Mu__ClusterRow *cluster = st->cluster;

	if (!lists_changes(st))
		return;
	size_t at = place_of(cluster, change);

	if (at < cluster->n_change && cluster->change[at] == change) {
		cluster->change_entry[at] = this_entry(st);
	} else if (cluster->n_change == SCH_RECENT_CHANGES_MAX) {
		sch__note_wide_change(st);
	} else {
		insert(&cluster->change, &cluster->n_change, at, change);
		insert(&cluster->change_entry, &cluster->n_change_entry, at, this_entry(st));
	}
}

void sch__note_node_change(struct sch_state *st, enum sch_change_kind kind, const struct sch_node *n)
{
	note(st, sch__change(kind, n->rank));
}

/* ---- jobs ---- */

/* False if the change has become a wide one. Licenses, reservations and components tie a job to more than its nodes. Without plans
 * and quotas, a list would spare the cycle nothing. */
static bool note_account(struct sch_state *st, const struct sch_job *job)
{
	const struct sch_job_rare *rare = sch__rare(job);
	bool has_ties = rare->licenses || rare->resv || rare->resv_want || job->het_count;

	if (has_ties || !(st->plans.count || st->accounts.quotas))
		sch__note_wide_change(st);
	note(st, sch__change(SCH_CHANGED_ACCOUNT, job->assoc));
	return lists_changes(st);
}

void sch__note_job_change(struct sch_state *st, const struct sch_job *job)
{
	if (!note_account(st, job))
		return;
	for (uint32_t i = 0; job->run && i < job->run->alloc_count && lists_changes(st); i++)
		if (job->run->alloc[i].node)
			sch__note_node_change(st, SCH_CHANGED_RUNS, job->run->alloc[i].node);
}

void sch__wake_for_job(struct sch_state *st, const struct sch_job *job)
{
	sch__note_job_change(st, job);
	sch__wake_for_changes(st);
}

void sch__wake_for_release(struct sch_state *st, const struct sch_job *job, const struct sch_node *n)
{
	if (note_account(st, job))
		sch__note_node_change(st, SCH_CHANGED_RUNS, n);
	sch__wake_for_changes(st);
}

void sch__wake_for_node(struct sch_state *st, const struct sch_node *n)
{
	sch__note_node_change(st, SCH_CHANGED_RUNS, n);
	sch__wake_for_changes(st);
}

/* ---- cycles ---- */

bool sch__review_is_due(const struct sch_state *st, int64_t now_usec)
{
	int64_t resolution = MU_MAX(st->config.bf_resolution_usec, SCH_USEC);

	return now_usec / resolution != st->cluster->examined_usec / resolution;
}

static void forget_until(Mu__ClusterRow *cluster, uint64_t pos)
{
	size_t kept = 0;

	for (size_t i = 0; i < cluster->n_change; i++) {
		if (cluster->change_entry[i] <= pos)
			continue;
		cluster->change[kept] = cluster->change[i];
		cluster->change_entry[kept++] = cluster->change_entry[i];
	}
	cluster->n_change = cluster->n_change_entry = kept;
	if (cluster->wide_change_pos <= pos)
		cluster->wide_change_pos = 0;
}

void sch__changes_decided(struct sch_state *st, const Mu__Decided *decision)
{
	Mu__ClusterRow *cluster = st->cluster;

	if (!sch__rows_list_changes(st))
		return;
	/* The further slices of a whole cycle can tell that only from the row. */
	if (!cluster->cursor && sch__review_is_due(st, decision->now_usec))
		SCH_SET(cluster, wide_change_pos, MU_MAX(cluster->wide_change_pos, decision->basis));
	if (!decision->cursor_out)
		forget_until(cluster, cluster->cursor ? cluster->examined_pos : decision->basis);
	if (!decision->lists_changes)
		sch__note_wide_change(st);
	for (size_t i = 0; i < decision->n_change; i++)
		note(st, decision->change[i]);
}
