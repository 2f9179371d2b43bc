/* cli/history/event_states.c: see event_states.h. */
#include "cli/history/event_states.h"

#include <string.h>

#include "cli/format/column.h"
#include "proto/value/states.h"

void event_states_print(const struct event_states *states, struct mu_buf *out)
{
	for (size_t i = 0; i < states->count; i++) {
		const char *name = states->item[i].name;
		const Mu__JobStateChange *change = states->item[i].change;

		if (i == 0 || strcmp(name, states->item[i - 1].name) != 0)
			mu_buf_printf(out, "%s%s %s", i ? ", " : "", name,
				      change->has_old_state ? mu_job_state_long(change->old_state) : "new");
		mu_buf_printf(out, " -> %s", mu_job_state_long(change->new_state));
		if (mu_job_state_ended(change->new_state))
			mu_buf_str(out, " (final)");
		else if (change->run_state)
			mu_buf_printf(out, " (last run: %s)", mu_job_state_long(change->run_state));
	}
}

static void put_run(struct mu_json *j, const Mu__JobStateChange *change)
{
	Mu__JobRow record = MU__JOB_ROW__INIT;

	record.state = change->run_state;
	record.exit_code = change->exit_code;
	record.exit_signal = change->exit_signal;
	json_object(j, "run");
	json_text(j, "state", mu_job_state_long(record.state));
	json_number(j, "exit_code", cli_job_exit_code(&record));
	json_number(j, "signal", cli_job_exit_signal(&record));
	json_object_end(j);
}

static void put_state(struct mu_json *j, const struct event_state *state)
{
	const Mu__JobStateChange *change = state->change;
	const Mu__JobRow *job = state->job;

	json_object(j, NULL);
	json_text(j, "name", state->name);
	json_number(j, "job_id", change->job);
	json_text(j, "job_user", job ? job->user : NULL);
	json_text(j, "job_name", job && job->spec ? job->spec->name : NULL);
	if (job && change->array_tasks) {
		json_number(j, "array_job_id", job->array_job);
		json_text(j, "array_tasks", change->array_tasks);
	}
	if (change->has_old_state)
		json_text(j, "old_state", mu_job_state_long(change->old_state));
	else
		json_null(j, "old_state");
	json_text(j, "new_state", mu_job_state_long(change->new_state));
	json_bool(j, "final", mu_job_state_ended(change->new_state));
	if (change->run_state)
		put_run(j, change);
	json_object_end(j);
}

void event_states_json(const struct event_states *states, struct mu_json *j)
{
	json_array(j, "job_states");
	for (size_t i = 0; i < states->count; i++)
		put_state(j, &states->item[i]);
	json_array_end(j);
}
