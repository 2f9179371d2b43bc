/* query/read/starts.h: the expected and likely starts of pending jobs, for all answers that have them. */
#ifndef QUERY_READ_STARTS_H
#define QUERY_READ_STARTS_H

#include "query/read/answer.h"

/* Zero-initialize. */
struct starts {
	struct shared_forecast *of[FORECAST_KINDS]; /* NULL: the query does not ask for it */
	bool is_old;				    /* the expected starts are from before the last events */
};

/* Gets the forecasts of the answer's moment, and may wait for their simulation. 0 or a database error. */
int starts_open(struct answer *a, struct starts *ret);
void starts_close(struct starts *starts);
/* Of job ID, or its task with the index *TASK; in ARENA. */
Mu__StartForecast *starts_describe(const struct starts *starts, uint32_t id, const uint32_t *task,
				   struct mu_arena *arena);
/* Replaces the plan in ROW, an encoded JobRow of the pending job ID, by its expected start. */
void starts_rewrite_row(const struct starts *starts, uint32_t id, bool with_tasks, struct mu_buf *row);

/* sch_forecast_submission on the present state, or on PREVIEW unless that is NULL. */
int query_test_only(struct view *v, const struct live *preview, const Mu__Event *event,
		    struct mu_arena *arena, Mu__Reply *ret, struct mu_err *err);

#endif
