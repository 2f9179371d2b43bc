/* log/ctld/site/repairs.c: see repairs.h.
 *
 * A program's result is read from the notes of all controllers (program_notes.h). So it makes no difference whether this
 * leader or an earlier one has started it. */
#include "log/ctld/site/repairs.h"

#include <string.h>
#include <sys/random.h>

#include "log/ctld/commit/decide.h"
#include "log/ctld/commit/own_event.h"
#include "log/ctld/runtime/clock.h"
#include "log/ctld/runtime/health.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/site/program_notes.h"
#include "log/os/diag.h"
#include "proto/base/hash.h"
#include "proto/base/little_endian.h"
#include "proto/config/repair_settings.h"
#include "sched/repair.h"

enum { REVIEW_MSEC = 500, JOB_KEY_BYTES = 32 };

/* The site's script is read on the node, so that a file that hangs stops only its test. */
static const char SCRIPT[] = "#!/bin/sh\nexec env \"$@\"\n";
static const char ENVIRONMENT[] =
    "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin\0HOME=/root";

static struct {
	int64_t review_msec;
	uint64_t term, proposed_pos; /* of the last proposal; the next waits until that has been applied */
	const Mu__NodeRow **repairing;
	size_t repairing_count;
} repairs;

/* ---- the log ---- */

static ProtobufCBinaryData propose_blob(struct ctl *c, const char *data, size_t len, struct mu_arena *arena)
{
	struct mu_hash *hash = mu_arena_alloc(arena, sizeof *hash);

	mu_hash_bytes(data, len, hash);
	(void)ctl_propose_blob(c, (struct mu_view){(const uint8_t *)data, len}, NULL);
	return (ProtobufCBinaryData){sizeof hash->b, hash->b};
}

static void complete_tests(struct ctl *c, Mu__RepairsDecided *decided, struct mu_arena *arena)
{
	ProtobufCBinaryData script = {0}, environment = {0};

	for (size_t i = 0; i < decided->n_step; i++) {
		Mu__Submitted *test = decided->step[i]->test;

		if (!test)
			continue;
		if (!script.len) {
			script = propose_blob(c, SCRIPT, strlen(SCRIPT), arena);
			environment = propose_blob(c, ENVIRONMENT, sizeof ENVIRONMENT, arena);
		}
		test->spec->has_script_hash = test->spec->has_env_hash = test->has_job_key = true;
		test->spec->script_hash = script;
		test->spec->env_hash = environment;
		test->job_key = (ProtobufCBinaryData){JOB_KEY_BYTES, mu_arena_alloc(arena, JOB_KEY_BYTES)};
		if (getrandom(test->job_key.data, JOB_KEY_BYTES, 0) != JOB_KEY_BYTES)
			diag_fatal("Cannot get random bytes from the kernel.");
	}
}

static void propose(struct ctl *c, Mu__RepairsDecided *decided)
{
	Mu__Event event = MU__EVENT__INIT;

	event.kind_case = MU__EVENT__KIND_REPAIRS_DECIDED;
	event.repairs_decided = decided;
	ctl_propose_own(c, &event);
	repairs.term = c->term;
	repairs.proposed_pos = sch_pos(c->st) + c->in_flight + 1;
}

/* ---- MusterNodeRepair ---- */

static struct ctl_program_key key_of(const Mu__NodeRow *row)
{
	struct mu_hash name;

	mu_hash_bytes(row->name, strlen(row->name), &name);
	return (struct ctl_program_key){CTL_PROGRAM_REPAIR, row->repair->since_pos, mu_get_le64(name.b)};
}

static bool is_in_log(struct ctl *c, struct ctl_program_key key)
{
	if (key.kind != CTL_PROGRAM_REPAIR || sch_pos(c->st) < key.first)
		return false;
	for (size_t i = 0; i < repairs.repairing_count; i++) {
		struct ctl_program_key due = key_of(repairs.repairing[i]);

		if (due.first == key.first && due.last == key.last)
			return false;
	}
	return true;
}

static void start_program(struct ctl *c, const struct mu_repair_settings *settings, const Mu__NodeRow *row,
			  struct mu_arena *arena)
{
	const char *env[] = {
	    mu_arena_printf(arena, "MUSTER_REPAIR_TRY=%u", row->repair->tries),
	    mu_arena_printf(arena, "MUSTER_REPAIR_REASON=%s", row->repair->origin),
	    "SLURM_SCRIPT_CONTEXT=node_repair", /* Its scontrol does not speak for a person. */
	    NULL};
	struct ctl_program program = {.key = key_of(row),
				      .name = "MusterNodeRepair",
				      .argv = (const char *[]){settings->program, row->name, NULL},
				      .env = env,
				      .limit_sec = (unsigned)settings->timeout_sec};
	struct mu_err err = {0};

	if (ctl_program_start(c, &program, &err) == 0) /* If not, the next review tries again. */
		diag_info("Running MusterNodeRepair for %s.", row->name);
}

static const Mu__ProgramNote *find_note(const Mu__ProgramNote *notes, size_t count,
					struct ctl_program_key key)
{
	for (size_t i = 0; i < count; i++)
		if (notes[i].first == key.first && notes[i].last == key.last)
			return &notes[i];
	return NULL;
}

/* Starts the programs that are due, and proposes the results of those that have ended. */
static void follow_programs(struct ctl *c, struct mu_arena *arena)
{
	struct mu_repair_settings settings = mu_repair_settings(sch_config(c->st));
	Mu__RepairStep *steps[SCH_REPAIR_PROGRAMS_MAX];
	Mu__RepairsDecided ended = MU__REPAIRS_DECIDED__INIT;
	const Mu__ProgramNote *notes;
	size_t count = ctl_notes_list(c, CTL_PROGRAM_REPAIR, arena, &notes);

	ended.step = steps;
	for (size_t i = 0; i < repairs.repairing_count; i++) {
		const Mu__NodeRow *row = repairs.repairing[i];
		const Mu__ProgramNote *note = find_note(notes, count, key_of(row));
		bool is_inherited = row->repair->since_pos <= ctl_notes_inherited_pos();

		if (note && note->ended)
			steps[ended.n_step++] = sch_repair_ended(row, note->failure, arena);
		else if (!note && settings.program &&
			 (!is_inherited || ctl_notes_complete(c, CTL_PROGRAM_PATIENCE_SEC)))
			start_program(c, &settings, row, arena);
	}
	if (ended.n_step)
		propose(c, &ended);
}

/* ---- what needs a person ---- */

static void report_health(const struct sch_repair_status *status)
{
	if (status->given_up.count)
		ctl_health_raise(MU_HEALTH_NODE_GIVEN_UP, "nodes need a person (%u, such as %s: %s)",
				 status->given_up.count, status->given_up.node->name,
				 status->given_up.node->repair->reason);
	else
		ctl_health_clear(MU_HEALTH_NODE_GIVEN_UP);
	if (status->unrunnable.count)
		ctl_health_raise(MU_HEALTH_NODE_TEST_BROKEN,
				 "nodes are in service untested (%u, such as %s: %s)",
				 status->unrunnable.count, status->unrunnable.node->name,
				 status->unrunnable.node->repair->detail);
	else
		ctl_health_clear(MU_HEALTH_NODE_TEST_BROKEN);
	if (status->held_back.count)
		ctl_health_raise(
		    MU_HEALTH_REPAIR_LIMIT,
		    "repairs have reached their limit of %u nodes, and others wait (%u, such as %s)",
		    status->limit, status->held_back.count, status->held_back.node->name);
	else
		ctl_health_clear(MU_HEALTH_REPAIR_LIMIT);
}

static bool may_propose(const struct ctl *c)
{
	bool is_in_flight = repairs.term == c->term && c->in_flight && sch_pos(c->st) < repairs.proposed_pos;

	return c->leader_ready && sch_level(c->st) >= SCH_LEVEL_NODE_REPAIRS && !is_in_flight &&
	       !ctl_decide_obstacle(c);
}

void ctl_repairs_housekeeping(struct ctl *c)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	if (ctl_mono_msec() < repairs.review_msec || !sch_founded(c->st))
		return;
	repairs.review_msec = ctl_mono_msec() + REVIEW_MSEC;
	repairs.repairing_count = sch_repairing_nodes(c->st, &arena, &repairs.repairing);
	ctl_programs_forget(c, is_in_log);
	struct sch_repair_status status =
	    c->leader_ready ? sch_repair_status(c->st) : (struct sch_repair_status){0};

	report_health(&status);
	if (!may_propose(c))
		return;
	if (repairs.repairing_count)
		follow_programs(c, &arena);
	Mu__RepairsDecided *decided = sch_review_repairs(c->st, ctl_stamp(c), &arena);

	if (decided) {
		complete_tests(c, decided, &arena);
		propose(c, decided);
	}
}
