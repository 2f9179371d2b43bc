/* tests/cli/history/undo_command.c: which requests belong to one scancel, also in logs of earlier releases. */
#include <criterion/criterion.h>

#include "cli/history/undo_command.h"
#include "proto/value/signals.h"

enum { FIRST = MU_SIGNAL_FIRST_PART, LATER = MU_SIGNAL_LATER_PART };

Test(undo_command, parts_of_a_cancellation)
{
	static const struct {
		Mu__JobSignal last, next;
		bool continues;
	} rows[] = {
	    {{.n_job = 1000, .flags = FIRST}, {.n_job = 1000, .flags = LATER}, true},
	    {{.n_job = 16, .flags = LATER}, {.n_some = 1, .flags = LATER | MU_SIGNAL_FULL}, true},
	    {{.n_job = 1000, .flags = FIRST}, {.n_job = 1, .flags = FIRST}, false},
	    {{.n_job = 1000, .flags = LATER}, {.n_job = 1}, false},
	    {{.n_job = 1000}, {.n_job = 1, .flags = FIRST}, false},
	    {{.n_job = 1}, {.n_some = 1, .flags = LATER}, false},
	    {{.n_job = 1000}, {.n_job = 1}, true},
	    {{.n_job = 10000}, {.n_job = 1}, true},
	    {{.n_job = 1}, {.n_some = 1}, true},
	    {{.n_job = 999}, {.n_job = 1}, false},
	};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		bool continues = undo_continues_command(&rows[i].last, &rows[i].next);

		cr_expect_eq(continues, rows[i].continues, "row %zu", i);
	}
}
