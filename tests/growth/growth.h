/* tests/growth/growth.h: the rows of the growth table. deploy/docs/internals/checkers.md describes the test.
 *
 * Each event type FIELD of events.def needs an array growth_FIELD of at least one row, or the test does not link. */
#ifndef TESTS_GROWTH_GROWTH_H
#define TESTS_GROWTH_GROWTH_H

#include "tests/growth/measure.h"
#include "tests/growth/requests.h"

/* Sets of sizes. */
enum {
	FLAT = 0,
	JOBS = 1 << SIZE_JOBS,
	DEPENDENCIES = 1 << SIZE_DEPENDENCIES,
	ASSOCIATIONS = 1 << SIZE_ASSOCIATIONS,
	RESERVATIONS = 1 << SIZE_RESERVATIONS,
	NODES = 1 << SIZE_NODES,
	STEPS = 1 << SIZE_STEPS,
	HISTORY = 1 << SIZE_HISTORY,
	TRIGGERS = 1 << SIZE_TRIGGERS,
	QUEUE = JOBS | DEPENDENCIES, /* More dependencies are also more jobs. */
	EVERY_SIZE = (1 << SIZES) - 1
};

/* An array of rows ends with one whose WHAT is NULL. */
struct growth_row {
	const char *what;
	/* Prepares with site_apply, and then calls site_measure or site_measure_query, or site_begin and site_end.
	 * Except for a query, it has a copy of the site to itself. */
	void (*run)(struct site *s);
	/* The kind of row that the measured events must change; 0 if there are none. */
	uint8_t changes;
	/* The sizes with which its total cost may grow in proportion. It must be flat in the others. */
	unsigned grows;
	/* Those of them in which the work goes on in slices, so that its longest event must still be flat. */
	unsigned sliced;
};

#define MU_EVENT(NAME, field, ...) extern const struct growth_row growth_##field[];
#include "proto/schema/events.def"
#undef MU_EVENT

/* What the core thread computes without an event. */
extern const struct growth_row growth_calls[];

const struct growth_row *growth_query_rows(Mu__What what);

#endif
