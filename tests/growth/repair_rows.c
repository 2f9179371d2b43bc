/* tests/growth/repair_rows.c: the rows of the events about node tests and repairs. */
#include "proto/value/repair.h"
#include "tests/growth/growth.h"

static void start_test(struct site *s)
{
	Mu__Event *event = request_new(s, MU__EVENT__KIND_REPAIRS_DECIDED, by_leader(s));
	Mu__RepairStep *step = NEW(s, Mu__RepairStep, mu__repair_step__init);
	Mu__JobSpec *spec = NEW(s, Mu__JobSpec, mu__job_spec__init);

	step->node = TEXT(s, "n%d", NODE_FREE);
	step->has_serial = true;
	step->next = NEW(s, Mu__NodeRepair, mu__node_repair__init);
	SET(step->next, phase, MU_PHASE(CHECKING));
	SET(step->next, cause, MU_CAUSE(TEST));
	step->test = NEW(s, Mu__Submitted, mu__submitted__init);
	step->test->spec = spec;
	APPEND(s, spec, partition, TEXT(s, "%s", "main"));
	SET(spec, batch, true);
	SET(spec, nodes_min, 1);
	SET(spec, time_limit_sec, 600);
	APPEND(s, event->repairs_decided, step, step);
	site_measure(s, event);
}

const struct growth_row growth_repairs_decided[] = {
    {"a regular test", start_test, SCH_ROW_JOB, FLAT, FLAT},
    {0},
};
