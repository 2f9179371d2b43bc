/* Every decision that starts or preempts has a trace (sched/trace.h). It has an action for each start, names each victim,
 * and gives no node two causes. With SHOW=1, each trace is printed as a line of JSON. */
#include <time.h>

#include "proto/value/trace.h"
#include "sched/select/filter.h"
#include "sched/trace.h"
#include "tests/site/checks/check.h"

static void break_down(void *arg, int64_t sec, struct tm *ret)
{
	gmtime_r(&(time_t){sec}, ret);
}

static void print_json(Mu__DecisionTrace *trace)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf line = {0};
	struct mu_json json = json_line(&line);

	mu_trace_json(&trace, 1, &(struct mu_zone){.breakdown = break_down}, &json);
	fputs(json_line_end(&json), stdout);
}

/* Returns the number of its victims. */
static size_t check_action(struct story *s, const Mu__TracedAction *action, struct mu_arena *arena)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	size_t victims = 0;

	sch__name_bits(s->h.st, action->node_list, arena, &nodes, NULL);
	for (size_t i = 0; i < action->n_fact; i++) {
		const Mu__TraceFact *fact = action->fact[i];
		const struct mu_trace_row *row = mu_trace_row(fact->cause);
		uint32_t before = mu_bits_count(&nodes);

		if (!row) {
			check_fail(s, "a fact has no cause: job %s", action->job->id);
			break;
		}
		if (row->cause >= TRACE_PREEMPTED && row->cause <= TRACE_IDLE_GPUS)
			victims += fact->job_count;
		if (row->section != MU_TRACE_NODES || !fact->node_list)
			continue;
		sch__name_bits(s->h.st, fact->node_list, arena, &nodes, NULL);
		if (mu_bits_count(&nodes) != before + fact->node_count)
			check_fail(s, "a node has two causes: %s for job %s", fact->node_list,
				   action->job->id);
	}
	return victims;
}

static void before(struct story *s, void *self, const struct check_entry *entry)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__Decided *logged = entry->event->decided;
	Mu__DecisionTrace trace = MU__DECISION_TRACE__INIT;
	size_t starts = 0, traced_starts = 0, victims = 0;

	if (entry->event->kind_case != MU__EVENT__KIND_DECIDED || !(logged->n_start || logged->n_preempt))
		return;
	sch_trace(s->h.st, &(struct sch_trace_request){.logged = logged}, &arena, &trace);
	for (size_t i = 0; i < logged->n_start; i++)
		starts += 1 + logged->start[i]->n_with;
	for (size_t i = 0; i < trace.n_action; i++) {
		victims += check_action(s, trace.action[i], &arena);
		if (trace.action[i]->starts)
			traced_starts++;
	}
	if (trace.status != MU__TRACE_STATUS__TRACE_EQUAL)
		check_fail(s, "a decision has no trace");
	else if (!trace.omitted_actions && (traced_starts != starts || victims != logged->n_preempt))
		check_fail(s, "a trace is incomplete: %zu of %zu starts, %zu of %zu victims", traced_starts,
			   starts, victims, logged->n_preempt);
	check_count(s, "actions-traced", trace.n_action);
	if (s->show)
		print_json(&trace);
}

const struct check trace_check = {.before = before, .only_by_name = true};
