/* tests/growth/call_rows.c: the rows of what the core thread computes without an event. */
#include "sched/drain_status.h"
#include "sched/service_status.h"
#include "tests/growth/growth.h"

enum { SLICE_STEPS = 30000 }; /* as the controllers have it */

static void test_only(struct site *s, Mu__Event *event)
{
	struct mu_err err = {0};

	site_begin(s);
	if (sch_admit(s->log.st, event, &err) || sch_test_only(s->log.st, event, &s->arena, &err))
		site_fail("--test-only was refused: %s", err.text);
	site_end(s);
}

static void test_small_job(struct site *s)
{
	test_only(s, request_submit(s, USER_CALLER, "main"));
}

static void test_wide_job(struct site *s)
{
	Mu__Event *event = request_submit(s, USER_CALLER, "main");

	SET(event->submitted->spec, nodes_min, s->size[SIZE_NODES]);
	SET(event->submitted->spec, exclusive, true);
	test_only(s, event);
}

static void test_long_wide_job(struct site *s)
{
	Mu__Event *event = request_submit(s, USER_CALLER, "main");

	SET(event->submitted->spec, nodes_min, s->size[SIZE_NODES] * 3 / 4);
	SET(event->submitted->spec, exclusive, true);
	event->submitted->spec->time_limit_sec = INT64_C(30) * 86400;
	test_only(s, event);
}

static void make_orders(struct site *s, uint32_t first_node, uint32_t count)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	for (uint32_t node = first_node; node < first_node + count; node++) {
		const char *name = TEXT(s, "n%u", node);
		Mu__OrderSet *set = NULL;

		site_begin(s);
		if (sch_orders(s->log.st, name, &arena, &set) || !set->n_attempt)
			site_fail("%s has no orders", name);
		site_end(s);
		mu_arena_reset(&arena);
	}
}

static void order_small_job(struct site *s)
{
	make_orders(s, NODE_OF_STEPS, 1);
}

static void order_wide_job(struct site *s)
{
	make_orders(s, s->size[SIZE_NODES] / 2 + 1, s->size[SIZE_NODES] / 2);
}

static void find_due_time(struct site *s)
{
	site_begin(s);
	(void)sch_wants_decide(s->log.st);
	if (!sch_due_usec(s->log.st))
		site_fail("nothing is ever due");
	site_end(s);
}

static void count_nodes(struct site *s)
{
	struct sch_counts counts;
	struct sch_silence silence;

	site_begin(s);
	sch_counts(s->log.st, &counts);
	sch_node_silence(s->log.st, &silence);
	(void)sch_drain_status(s->log.st);
	(void)sch_has_usable_node(s->log.st, (uint32_t[SCH_UNUSABLE_CAUSES]){0});
	site_end(s);
}

static void decide_slice(struct site *s)
{
	Mu__Event *event = NULL;

	site_begin(s);
	if (sch_decide(s->log.st, SLICE_STEPS, &s->arena, &event) || !event)
		site_fail("the scheduler decides nothing");
	site_end(s);
}

const struct growth_row growth_calls[] = {
    {"--test-only", test_small_job, 0, NODES | JOBS | RESERVATIONS, FLAT},
    {"--test-only for all nodes", test_wide_job, 0, NODES | JOBS | RESERVATIONS, FLAT},
    {"--test-only for most nodes and a month", test_long_wide_job, 0, NODES | JOBS | RESERVATIONS, FLAT},
    {"orders for a node", order_small_job, 0, FLAT, FLAT},
    {"orders for all nodes of the wide job", order_wide_job, 0, NODES, FLAT},
    {"the next due time", find_due_time, 0, FLAT, FLAT},
    {"counts of nodes for metrics and health", count_nodes, 0, NODES, FLAT},
    {"a slice of a scheduling cycle", decide_slice, 0, NODES | JOBS | RESERVATIONS, FLAT},
    {0},
};
