/* cli/history/filter_changes.c: see filter_changes.h. */
#include "cli/history/filter_changes.h"

#include "cli/client/ask.h"

const char *filter_change_text(const Mu__FilterChange *change, struct mu_arena *arena)
{
	const char *field = change->field ? change->field : "";

	if (!change->before && !change->after)
		return mu_arena_printf(arena, "%s changed", field);
	return mu_arena_printf(arena, "%s: %s -> %s", field, change->before ? change->before : "(unset)",
			       change->after ? change->after : "(unset)");
}

/* Drops the changes to other components. Those of a heterogeneous job have consecutive IDs. */
static Mu__Filtered *changes_of(const Mu__EventRow *row, uint32_t job)
{
	const Mu__Event *e = row->event;

	if (!e || row->code)
		return NULL;
	if (e->kind_case == MU__EVENT__KIND_JOB_UPDATE)
		return e->job_update->filtered;
	if (e->kind_case == MU__EVENT__KIND_CRON_TABLE_SET) {
		uint32_t index = job - row->submitted;

		return index < e->cron_table_set->n_entry && e->cron_table_set->entry[index]->job
			   ? e->cron_table_set->entry[index]->job->filtered
			   : NULL;
	}
	if (e->kind_case != MU__EVENT__KIND_SUBMITTED || !e->submitted->filtered)
		return NULL;
	Mu__Filtered *all = e->submitted->filtered;
	size_t kept = 0;

	for (size_t i = 0; i < all->n_change; i++)
		if (!e->submitted->n_component || row->submitted + all->change[i]->component == job)
			all->change[kept++] = all->change[i];
	all->n_change = kept;
	all->has_script_hash = false;
	return kept ? all : NULL;
}

void filter_changes_load(struct cli *c, uint32_t job, void *const *moments, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		Mu__Moment *m = moments[i];
		Mu__Query query = MU__QUERY__INIT;
		struct mu_err err = {0};
		size_t events = 0;
		void **rows;

		if (m->event != MU__EVENT__KIND_SUBMITTED && m->event != MU__EVENT__KIND_JOB_UPDATE &&
		    m->event != MU__EVENT__KIND_CRON_TABLE_SET)
			continue;
		query.has_what = query.has_from_pos = query.has_to_pos = true;
		query.what = MU__WHAT__WHAT_EVENTS;
		query.from_pos = query.to_pos = m->pos;
		query.job = &job;
		query.n_job = 1;
		if (cli_query_all(c, &query, &mu__event_row__descriptor, &rows, &events, &err))
			return;
		/* Several submissions can share an entry. The job's is the last one that began at or below its ID. */
		for (size_t k = 0; k < events; k++) {
			const Mu__EventRow *row = rows[k];

			if (row->submitted ? row->submitted <= job : !m->filtered)
				m->filtered = changes_of(row, job);
		}
	}
}
