/* See sync.h. A command may fail until another has run, or have side effects. So a sync works in rounds, each of which
 * reads the target again, and it reports only the difference that is left. */
#include "cli/import/sync.h"

#include <string.h>

#include "cli/import/sync_commands.h"
#include "cli/import/sync_history.h"
#include "cli/import/sync_plan.h"
#include "cli/import/sync_requests.h"
#include "proto/value/units.h"

enum { ROUNDS_MAX = 10, BRAKE_RECORDS = 10, BRAKE_PERCENT = 20 };

struct sync {
	struct move *move;
	struct sync_options options;
	enum sync_side to;
	const char *source_name, *target_name;
	struct mu_arena arena;
	struct marks marks;
	struct sync_set source, target;
	struct sync_plan plan;
	struct mu_map errors; /* by ID, why the last step for a record has failed */
};

static void sync_done(struct sync *s)
{
	mu_map_clear(&s->errors);
	sync_plan_done(&s->plan);
	sync_set_done(&s->source);
	sync_set_done(&s->target);
	marks_done(&s->marks);
	mu_arena_free(&s->arena);
}

static const char *step_id(const struct sync_step *step)
{
	return step->after ? step->after->id : step->before->id;
}

/* ---- the report ---- */

static const char *shown(struct sync *s, const struct sync_record *record, const char *key)
{
	const char *value = sync_get(record->settings, key);
	const char *reset = strrchr(sync_word(record->is.kind, key, "", &s->arena), '=') + 1;

	if (*value)
		return value;
	bool is_cleared = !*reset || strcmp(reset, "-1") == 0 || strcmp(key, "Flags") == 0;

	return is_cleared ? "(none)" : reset;
}

static void describe(struct sync *s, const struct sync_step *step, struct mu_buf *out)
{
	if (!step->after) {
		mu_buf_printf(out, "Remove %s", step_id(step));
	} else if (!step->before) {
		mu_buf_printf(out, "Add %s", step_id(step));
		for (size_t i = 0; i < step->after->settings.count; i++)
			mu_buf_printf(out, "%s %s", i ? "" : ":", step->after->settings.item[i]);
	} else {
		const char **key = sync_differences(step->before->settings, step->after->settings, &s->arena);

		mu_buf_printf(out, "Change %s", step_id(step));
		for (size_t i = 0; key[i]; i++)
			mu_buf_printf(out, "%s %s %s -> %s", i ? ";" : ":", key[i],
				      shown(s, step->before, key[i]), shown(s, step->after, key[i]));
	}
}

static void print_steps(struct sync *s, struct sync_steps steps)
{
	for (size_t i = 0; i < steps.count; i++) {
		MU_CLEANUP(mu_buf_free) struct mu_buf line = {0};

		describe(s, &steps.step[i], &line);
		move_report("%s", (char *)line.data);
	}
}

/* Returns the number of removals. */
static size_t print_difference(struct sync *s, struct sync_steps steps)
{
	size_t additions = 0, removals = 0;

	print_steps(s, steps);
	for (size_t i = 0; i < steps.count; i++) {
		additions += !steps.step[i].before;
		removals += !steps.step[i].after;
	}
	for (const struct sync_record *record = s->plan.gone.first; record; record = record->next)
		if (mu_map_get_str(&s->plan.needed, record->id))
			move_report("Keep %s: it is gone in %s, but records that only %s has need it%s",
				    record->id, s->source_name, s->target_name,
				    record->is.kind == SYNC_USER ? "; its AdminLevel is None" : "");
	if (steps.count)
		move_report("Accounts: %zu to add, %zu to change and %zu to remove in %s", additions,
			    steps.count - additions - removals, removals, s->target_name);
	else
		move_report("Accounts: %s is up to date", s->target_name);
	return removals;
}

static void print_left_out(struct sync *s)
{
	for (const struct sync_record *record = s->plan.wanted.first; record; record = record->next)
		if (sync_plan_leaves_out(&s->plan, &s->target, record))
			move_report("Left out: %s, because Slurm keeps no user without an association",
				    record->id);
}

static void print_failures(struct sync *s)
{
	struct sync_steps left = sync_plan_difference(&s->plan, &s->target);

	for (size_t i = 0; i < left.count; i++) {
		MU_CLEANUP(mu_buf_free) struct mu_buf line = {0};
		const struct sync_step *step = &left.step[i];
		const char *error = mu_map_get_str(&s->errors, step_id(step));
		bool is_closed = !step->after && step->before->is.kind == SYNC_ASSOCIATION &&
				 strcmp(sync_get(step->before->settings, "GrpSubmitJobs"), "0") == 0;

		describe(s, step, &line);
		move_report("Not done: %s: %s; %srepeat the command later", (char *)line.data,
			    error ? error : "it waits for another record",
			    is_closed ? "it now has GrpSubmitJobs=0; " : "");
		s->move->problems++;
	}
}

/* ---- reading ---- */

static int read_target(struct sync *s, struct mu_err *err)
{
	sync_set_done(&s->target);
	return sync_read(s->move, s->to, &s->arena, &s->target, err);
}

static void drop_coordinators(struct sync *s)
{
	for (struct sync_record *record = s->source.first; record; record = record->next) {
		if (record->is.kind == SYNC_COORDINATOR)
			sync_drop(&s->source, record);
		if (record->is.kind == SYNC_ACCOUNT)
			record->settings = sync_with(record->settings, "Flags", "", &s->arena);
	}
}

static int make_plan(struct sync *s, struct mu_err *err)
{
	enum sync_side from = s->to == SYNC_SLURM ? SYNC_MUSTER : SYNC_SLURM;

	if (marks_load(&s->marks, err) || sync_read(s->move, from, &s->arena, &s->source, err) ||
	    read_target(s, err))
		return err->code;
	if (s->options.without_coordinators)
		drop_coordinators(s);
	bool is_first = !marks_get(&s->marks, "account root");

	if (is_first && sync_recall_imports(s->move->cli, &s->plan.recalled, err))
		return err->code;
	sync_plan_make(&s->plan, &s->source, &s->target);
	return 0;
}

static int check_brake(const struct sync *s, size_t removals, int64_t allowed, struct mu_err *err)
{
	bool is_mass = removals > BRAKE_RECORDS && removals * 100 > s->plan.shared * BRAKE_PERCENT;
	bool is_suspect = s->options.max_removals || is_mass || s->plan.removes_all_accounts;

	if (!is_suspect || removals <= (size_t)allowed)
		return 0;
	return mu_fail(
	    err, MU_ELIMIT,
	    "that would remove %zu of %zu shared records from %s, so nothing was changed; if %s's list "
	    "is complete, add --max-removals %zu",
	    removals, s->plan.shared, s->target_name, s->source_name, removals);
}

static int check_rights(const struct sync *s, struct sync_steps steps, struct mu_err *err)
{
	bool restores = false;

	for (size_t i = 0; i < steps.count && s->to == SYNC_MUSTER; i++) {
		const char *right = sync_plan_restored_right(&s->plan, steps.step[i]);

		if (!right)
			continue;
		move_report("Taken away in Muster, but not in Slurm: %s", right);
		restores = true;
	}
	if (!restores)
		return 0;
	return mu_fail(
	    err, MU_EINVAL,
	    "that would give back the rights listed above, so nothing was changed; remove each in Slurm too "
	    "(in-slurm sacctmgr ...), or grant it again in Muster, and repeat the command");
}

/* ---- changing ---- */

/* Makes STEPS, and reads the result. */
static int run_steps(struct sync *s, struct sync_steps steps, struct mu_err *err)
{
	if (!steps.count)
		return 0;
	for (size_t i = 0; i < steps.count && s->to == SYNC_SLURM; i++)
		sync_run_commands(s->move, SYNC_SLURM, &steps.step[i], &s->arena);
	if (s->to == SYNC_MUSTER && sync_send_requests(s->move, steps.step, steps.count, &s->arena, err))
		return err->code;
	for (size_t i = 0; i < steps.count; i++)
		if (steps.step[i].error)
			mu_map_put_str(&s->errors, step_id(&steps.step[i]), (void *)steps.step[i].error);
	return read_target(s, err);
}

/* Rounds go on for as long as they change the difference. */
static int run_rounds(struct sync *s, struct mu_err *err)
{
	const char *earlier = "";

	for (unsigned round = 0; round < ROUNDS_MAX; round++) {
		MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
		struct sync_steps steps = sync_plan_next_steps(&s->plan, &s->target);

		for (size_t i = 0; i < steps.count; i++)
			describe(s, &steps.step[i], &text);
		if (!text.len || strcmp(earlier, (char *)text.data) == 0)
			break;
		earlier = mu_arena_strdup(&s->arena, (char *)text.data);
		if (run_steps(s, steps, err))
			return err->code;
	}
	return run_steps(s, sync_plan_closing_steps(&s->plan, &s->target), err);
}

/* If this sync is interrupted, the next must know that these records came from Slurm. */
static int mark_intentions(struct sync *s, struct sync_steps steps, struct mu_err *err)
{
	for (size_t i = 0; i < steps.count && s->to == SYNC_MUSTER; i++)
		marks_put_pending(&s->marks, step_id(&steps.step[i]));
	return marks_save(&s->marks, err);
}

int sync_accounts(struct move *m, struct sync_options options, struct mu_err *err)
{
	MU_CLEANUP(sync_done)
	struct sync s = {.move = m, .options = options, .marks = {.cli = m->cli}};
	int64_t allowed = 0;

	if (options.max_removals &&
	    mu_number_parse("--max-removals", options.max_removals, 0, INT32_MAX, &allowed, err))
		return err->code;
	if (!m->slurm_has_database)
		return 0;
	s.to = m->back ? SYNC_SLURM : SYNC_MUSTER;
	s.source_name = m->back ? "Muster" : "Slurm";
	s.target_name = m->back ? "Slurm" : "Muster";
	s.plan = (struct sync_plan){.arena = &s.arena, .marks = &s.marks, .is_return = m->back};
	if (make_plan(&s, err))
		return err->code;
	struct sync_steps steps = sync_plan_difference(&s.plan, &s.target);
	size_t removals = print_difference(&s, steps);

	if (check_rights(&s, steps, err) || check_brake(&s, removals, allowed, err))
		return err->code;
	if (!m->plan && (mark_intentions(&s, steps, err) || run_rounds(&s, err)))
		return err->code;
	print_left_out(&s);
	if (m->plan)
		return 0;
	print_failures(&s);
	sync_plan_mark(&s.plan, &s.source, &s.target);
	return marks_save(&s.marks, err);
}
