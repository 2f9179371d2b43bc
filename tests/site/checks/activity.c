/* Counts what really happened, so that tests/site/run can tell when a kind of activity never took effect. */
#include "proto/schema/event_type.h"
#include "tests/site/checks/check.h"

static void count_decision(struct story *s, const Mu__Decided *decided)
{
	check_count(s, "starts", decided->n_start);
	check_count(s, "preemptions", decided->n_preempt);
	check_count(s, "nodes-lost", decided->n_lost);
	for (size_t i = 0; i < decided->n_start; i++) {
		const Mu__Start *start = decided->start[i];

		check_count(s, "starts-backfilled", start->backfilled ? 1 : 0);
		check_count(s, "starts-of-array-tasks", start->has_task_index ? 1 : 0);
		check_count(s, "starts-in-reservations", start->reservation ? 1 : 0);
		check_count(s, "starts-heterogeneous", start->n_with ? 1 : 0);
	}
}

static void after(struct story *s, void *self, const struct check_entry *entry)
{
	char name[64];

	snprintf(name, sizeof name, "%s %s", s->h.verdict.code ? "rejected" : "event",
		 mu_event_type(entry->event->kind_case).name);
	check_count(s, name, 1);
	check_peak(s, "rows-of-one-event", s->h.changes.count);
	if (entry->event->kind_case == MU__EVENT__KIND_DECIDED)
		count_decision(s, entry->event->decided);
}

static void at_rest(struct story *s, void *self)
{
	struct sch_counts counts;

	sch_job_counts(s->h.st, &counts);
	check_peak(s, "pending-jobs", counts.jobs_pending);
	check_peak(s, "running-jobs", counts.jobs_running);
	check_peak(s, "associations", sch_cluster(s->h.st)->next_assoc_id);
}

const struct check activity_check = {.after = after, .at_rest = at_rest};
