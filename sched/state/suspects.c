/* sched/state/suspects.c: see suspects.h. */
#include "sched/state/suspects.h"

#include <stdlib.h>
#include <string.h>

#include "sched/state/array.h"
#include "sched/state/cluster.h"
#include "sched/state/digest.h"
#include "sched/state/service.h"

enum { FAILED_JOBS_MAX = 1024 };

/* The index of the first failed job whose ID is at least ID. */
static size_t position_of(const Mu__NodeRow *row, uint32_t id)
{
	size_t low = 0, high = row->n_failed_job;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (row->failed_job[middle] < id)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static bool is_listed(const Mu__NodeRow *row, uint32_t id)
{
	size_t at = position_of(row, id);

	return at < row->n_failed_job && row->failed_job[at] == id;
}

static void remove_at(Mu__NodeRow *row, size_t at)
{
	row->n_failed_job--;
	memmove(row->failed_job + at, row->failed_job + at + 1, (row->n_failed_job - at) * sizeof(uint32_t));
}

static void insert(Mu__NodeRow *row, uint32_t id)
{
	if (row->n_failed_job >= FAILED_JOBS_MAX)
		remove_at(row, 0);
	size_t at = position_of(row, id);
	uint32_t *list = realloc(row->failed_job, (row->n_failed_job + 1) * sizeof *list);

	if (!list)
		abort();
	memmove(list + at + 1, list + at, (row->n_failed_job - at) * sizeof *list);
	list[at] = id;
	row->failed_job = list;
	row->n_failed_job++;
}

static void changed(struct sch_state *st, struct sch_node *n)
{
	sch__node_index_drain(st, n);
	sch__touch(st, &n->rec);
	sch__wake(st);
}

void sch__suspect_until(struct sch_state *st, struct sch_node *n, int64_t until_usec)
{
	if (until_usec > n->row->suspect_until_usec)
		SCH_SET(n->row, suspect_until_usec, until_usec);
	changed(st, n);
}

void sch__suspect_avoid(struct sch_node *n, uint32_t id)
{
	if (!is_listed(n->row, id))
		insert(n->row, id);
}

void sch__suspect_add(struct sch_state *st, struct sch_node *n, const struct sch_job *j, int64_t until_usec)
{
	sch__suspect_avoid(n, sch__job_family(j));
	sch__suspect_until(st, n, until_usec);
}

void sch__suspect_withdraw(struct sch_state *st, struct sch_node *n, const struct sch_job *j)
{
	if (!sch__failed_on(n, j))
		return;
	remove_at(n->row, position_of(n->row, sch__job_family(j)));
	if (n->row->n_failed_job)
		changed(st, n);
	else
		sch__suspect_clear(st, n);
}

void sch__suspect_clear(struct sch_state *st, struct sch_node *n)
{
	if (!n->row->suspect_until_usec)
		return;
	free(n->row->failed_job);
	n->row->failed_job = NULL;
	n->row->n_failed_job = 0;
	SCH_SET(n->row, suspect_until_usec, 0);
	changed(st, n);
}

bool sch__failed_on(const struct sch_node *n, const struct sch_job *j)
{
	return is_listed(n->row, sch__job_family(j));
}

void sch__tried_nodes(const struct sch_state *st, uint32_t id, struct mu_bits *nodes)
{
	const struct sch_job *j = sch__job(st, id);
	const Mu__NodeTrials *trials = j && j->run ? j->run->recovery.trials : NULL;

	if (j && sch__rare(j)->replica)
		sch__service_failed_nodes(st, sch__service(st, j->rare->replica->service), nodes);
	for (size_t i = 0; trials && i < trials->n_trial; i++) {
		const struct sch_node *n =
		    trials->trial[i]->node ? sch__node(st, trials->trial[i]->node) : NULL;

		if (n)
			mu_bits_set(nodes, n->rank);
	}
}

void sch__alternative_nodes(const struct sch_state *st, struct mu_bits *ret)
{
	mu_bits_copy(ret, &st->usable);
	if (!sch__since(st, SCH_LEVEL_NODE_RULES))
		return;
	for (uint32_t rank = mu_bits_next(&st->auto_drained, 0); rank != UINT32_MAX;
	     rank = mu_bits_next(&st->auto_drained, rank + 1))
		if (st->by_rank[rank]->row->resting && st->by_rank[rank]->row->resume_usec)
			mu_bits_set(ret, rank);
}
