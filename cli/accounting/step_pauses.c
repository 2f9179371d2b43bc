/* cli/accounting/step_pauses.c: see step_pauses.h. */
#include "cli/accounting/step_pauses.h"

#include <sys/param.h>

#include "cli/client/ask.h"
#include "cli/client/query.h"
#include "proto/schema/why.pb-c.h"
#include "proto/value/states.h"

static void add_pause(const Mu__HistRow *row, int64_t from_usec, int64_t to_usec)
{
	for (size_t i = 0; i < row->n_step; i++) {
		Mu__StepRow *step = row->step[i];
		int64_t first_usec = MAX(from_usec, step->start_usec);
		int64_t last_usec = step->end_usec ? MIN(to_usec, step->end_usec) : to_usec;

		if (step->start_usec && last_usec > first_usec)
			step->suspended_sec += last_usec / 1000000 - first_usec / 1000000;
	}
}

int step_pauses_fill(struct cli *c, const Mu__HistRow *row, struct mu_err *err)
{
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_MOMENTS);
	uint32_t id = row->job->id;
	void **rows;
	size_t count;

	if (!row->job->suspend_usec || !row->n_step || row->job->imported)
		return 0;
	query.job = &id;
	query.n_job = 1;
	int rc = cli_query_all(c, &query, &mu__moment__descriptor, &rows, &count, err);

	for (size_t i = 0; !rc && i < count; i++) {
		const Mu__Moment *moment = rows[i];
		int64_t until_usec =
		    i + 1 < count ? ((const Mu__Moment *)rows[i + 1])->time_usec : c->now_usec;

		if (moment->job && moment->job->state == JOB_SUSPENDED)
			add_pause(row, moment->time_usec, until_usec);
	}
	return rc;
}
