/* log/ctld/site/power.c: see power.h.
 *
 * The event of a power program is logged when it has exited; program_notes.h says what a new leader does until then.
 * RebootProgram runs at most once: its event is logged first. */
#include "log/ctld/site/power.h"

#include <stdlib.h>
#include <sys/param.h>

#include "log/ctld/commit/own_event.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/site/program_notes.h"
#include "log/os/diag.h"
#include "proto/base/alloc.h"
#include "proto/config/conf.h"
#include "proto/config/power_program.h"
#include "proto/value/hostlist.h"
#include "proto/value/json.h"
#include "proto/value/power.h"
#include "proto/value/spec_hints.h"

enum {
	PROGRAMS = 4,
	/* A ResumeProgram often waits for its nodes to boot, so power saving gets half of all. */
	RUNNING_MAX = CTL_PROGRAMS_MAX / 2,
	LIMIT_SEC = 3600,
	LOGGED_LIST_BYTES = 4096,
	REVIEW_MSEC = 500,
};

/* By the number of the bit MU_POWER_RUN_*. */
static const enum ctl_program_kind kinds[PROGRAMS] = {CTL_PROGRAM_RESUME, CTL_PROGRAM_SUSPEND,
						      CTL_PROGRAM_RESUME_FAIL, CTL_PROGRAM_OTHER};

/* One run of a program, for the nodes that were marked in (after_pos, until_pos]. */
struct batch {
	struct mu_arena arena;
	uint32_t program;
	uint64_t after_pos, until_pos;
	char **node, *list;
	size_t count;
};

static struct {
	uint64_t term;
	uint64_t started_pos[PROGRAMS]; /* in this term, nodes marked up to there have their batch */
	bool inherits[PROGRAMS];	/* nodes that were marked before this term may be left */
	int64_t review_msec;
	unsigned running;
	struct batch *reboot; /* proposed, and not run yet */
} power;

static char *fold_names(struct mu_arena *arena, char *const *names, size_t count)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	mu_hostlist_fold((const char *const *)names, count, &text);
	return mu_arena_strdup(arena, text.len ? (const char *)text.data : "");
}

static void batch_free(struct batch *b)
{
	if (b)
		mu_arena_free(&b->arena);
	free(b);
}

static struct batch *batch_new(struct ctl *c, uint32_t program, uint64_t after_pos, uint64_t until_pos)
{
	struct batch *b = mu_calloc(1, sizeof *b);

	*b = (struct batch){.program = program, .after_pos = after_pos, .until_pos = until_pos};
	b->count = sch_power_nodes(c->st, program, after_pos, until_pos, &b->arena, &b->node);
	b->list = fold_names(&b->arena, b->node, b->count);
	return b;
}

static void log_batch(struct ctl *c, struct batch *b, const char *failure)
{
	Mu__Event event = MU__EVENT__INIT;
	Mu__PowerProgramRun run = MU__POWER_PROGRAM_RUN__INIT;

	run.has_program = run.has_after_pos = run.has_until_pos = true;
	run.program = b->program;
	run.after_pos = b->after_pos;
	run.until_pos = b->until_pos;
	run.nodes = mu_arena_printf(&b->arena, "%.*s", LOGGED_LIST_BYTES, b->list);
	run.failure = (char *)failure;
	event.kind_case = MU__EVENT__KIND_POWER_PROGRAM_RUN;
	event.power_program_run = &run;
	ctl_propose_observed(c, &event);
}

/* ---- SLURM_RESUME_FILE ---- */

static void put_optional(struct mu_json *j, const char *name, const char *text)
{
	if (text && *text)
		json_text(j, name, text);
	else
		json_null(j, name);
}

static void put_job(struct mu_json *j, const Mu__JobRow *job, const struct mu_map *resumed,
		    struct mu_arena *arena)
{
	const Mu__JobSpec *spec = job->spec;
	char **names = NULL;
	size_t count = 0, kept = 0;

	(void)mu_hostlist_expand(job->node_list, job->node_count + 1, arena, &names, &count, NULL);
	for (size_t i = 0; i < count; i++)
		if (mu_map_get_str(resumed, names[i]))
			names[kept++] = names[i];
	json_object(j, NULL);
	put_optional(j, "extra", mu_spec_hint(spec, "extra"));
	put_optional(j, "features", spec->features);
	json_number(j, "job_id", job->id);
	json_text(j, "nodes_alloc", job->node_list);
	json_text(j, "nodes_resume", fold_names(arena, names, kept));
	json_text(j, "oversubscribe",
		  spec->exclusive	 ? "NO"
		  : spec->exclusive_user ? "USER"
		  : spec->oversubscribe	 ? "YES"
					 : "OK");
	json_text(j, "partition", job->partition);
	put_optional(j, "reservation", job->reservation);
	json_object_end(j);
}

static void write_resume_file(struct ctl *c, struct batch *b, struct mu_buf *out)
{
	MU_CLEANUP(mu_map_clear) struct mu_map resumed = {0};
	MU_CLEANUP(mu_map_clear) struct mu_map jobs = {0};
	struct mu_json j = json_line(out);
	uint64_t id = 0;

	for (size_t i = 0; i < b->count; i++) {
		const Mu__NodeRow *row = sch_node(c->st, b->node[i]);

		mu_map_put_str(&resumed, b->node[i], b);
		for (size_t k = 0; k < row->n_job; k++)
			mu_map_put_u64(&jobs, row->job[k], b);
	}
	json_text(&j, "all_nodes_resume", b->list);
	json_array(&j, "jobs");
	for (; mu_map_next_u64(&jobs, id, &id); id++) {
		const Mu__JobRow *job = sch_job(c->st, (uint32_t)id);

		if (job->errands & 1u << MU__ERRAND__ERRAND_BOOT)
			put_job(&j, job, &resumed, &b->arena);
	}
	json_array_end(&j);
	json_line_end(&j);
}

/* ---- running ---- */

static void on_exit_of_program(struct ctl *c, const struct ctl_program_result *result, void *arg)
{
	struct batch *b = arg;

	power.running--;
	if (c->leader_ready && b->program != MU_POWER_RUN_REBOOT)
		log_batch(c, b, result->ok ? NULL : result->text);
	batch_free(b);
}

/* False if it must be tried again later. Otherwise it takes over B. */
static bool start_batch(struct ctl *c, struct batch *b)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf file = {0};
	enum mu_conf_key id = mu_power_program_key(b->program);
	const char *key = mu_conf_keys[id].name, *path = mu_conf_text(sch_config(c->st), id);
	struct ctl_program program = {.key = {kinds[__builtin_ctz(b->program)], b->after_pos, b->until_pos},
				      .name = key,
				      .argv = (const char *[]){path, b->list, NULL},
				      .limit_sec = LIMIT_SEC,
				      .done = on_exit_of_program,
				      .arg = b};
	/* As on a node, RebootProgram may have arguments. */
	const char *shell[] = {"/bin/sh", "-c",	   mu_arena_printf(&b->arena, "%s \"$1\"", path),
			       key,	  b->list, NULL};
	struct mu_err err = {0};

	if (b->program == MU_POWER_RUN_REBOOT && *path)
		program.argv = shell;
	if (b->program == MU_POWER_RUN_RESUME) {
		write_resume_file(c, b, &file);
		program.file_variable = "SLURM_RESUME_FILE";
		program.file = (struct mu_view){file.data, file.len};
	}
	int rc = ctl_program_start(c, &program, &err);
	if (rc == MU_ELIMIT)
		return false;
	power.running++;
	if (!rc) {
		diag_info("Running %s for %.200s.", key, b->list);
		return true;
	}
	diag_error("%s.", err.text);
	on_exit_of_program(c, &(struct ctl_program_result){.text = "is not an absolute path"}, b);
	return true;
}

/* Runs the reboot once its event is committed, for the nodes whose reboot still stands. */
static void continue_reboot(struct ctl *c)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	struct batch *b = power.reboot;

	for (size_t i = 0; i < b->count; i++) {
		const Mu__NodeRow *row = sch_node(c->st, b->node[i]);

		if (!row || !(row->power_marks & MU_POWER_REBOOTING) || row->power_pos > b->until_pos)
			continue;
		if (row->power_marks & MU_POWER_RUN_REBOOT)
			return;
		mu_buf_printf(&list, "%s%s", list.len ? "," : "", row->name);
	}
	if (list.len)
		b->list = mu_arena_strdup(&b->arena, (const char *)list.data);
	else
		batch_free(b);
	if (!list.len || start_batch(c, b))
		power.reboot = NULL;
}

static void start_due(struct ctl *c, unsigned index)
{
	uint32_t program = 1u << index;

	if (power.started_pos[index] >= sch_cluster(c->st)->power_run_pos || power.running >= RUNNING_MAX ||
	    (program == MU_POWER_RUN_REBOOT && power.reboot))
		return;
	struct batch *b = batch_new(c, program, power.started_pos[index], sch_pos(c->st));
	uint64_t until_pos = b->until_pos;

	if (!b->count) {
		batch_free(b);
	} else if (program == MU_POWER_RUN_REBOOT) {
		log_batch(c, b, NULL);
		power.reboot = b;
	} else if (!start_batch(c, b)) {
		batch_free(b);
		return;
	}
	power.started_pos[index] = until_pos;
}

/* ---- after a change of leader ---- */

static bool has_marked_nodes(struct ctl *c, unsigned index, uint64_t after_pos, uint64_t until_pos)
{
	struct batch *b = batch_new(c, 1u << index, after_pos, until_pos);
	bool found = b->count > 0;

	batch_free(b);
	return found;
}

static bool is_in_log(struct ctl *c, struct ctl_program_key key)
{
	for (unsigned i = 0; i < PROGRAMS; i++)
		if (kinds[i] == key.kind)
			return sch_pos(c->st) >= key.last && !has_marked_nodes(c, i, key.first, key.last);
	return false;
}

/* A ResumeProgram that never started must still have time to boot its nodes. */
static int64_t patience_sec(const struct ctl *c, unsigned index)
{
	if (kinds[index] != CTL_PROGRAM_RESUME)
		return CTL_PROGRAM_PATIENCE_SEC;
	return MIN(CTL_PROGRAM_PATIENCE_SEC, mu_conf_ResumeTimeout(sch_config(c->st)) / 2);
}

/* Walks the positions before this term. Each range of them has a program that some controller has started, or gets one. */
static void review_inherited(struct ctl *c, unsigned index)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__ProgramNote *notes;
	size_t count = ctl_notes_list(c, kinds[index], &arena, &notes);
	bool complete = ctl_notes_complete(c, patience_sec(c, index));

	power.inherits[index] = false;
	for (uint64_t after_pos = 0, until_pos; after_pos < ctl_notes_inherited_pos();
	     after_pos = until_pos) {
		const Mu__ProgramNote *started = NULL;

		until_pos = ctl_notes_inherited_pos();
		for (size_t i = 0; i < count; i++) {
			if (notes[i].first > after_pos)
				until_pos = MIN(until_pos, notes[i].first);
			else if (notes[i].last > after_pos)
				started = &notes[i];
		}
		if (started)
			until_pos = MIN(until_pos, started->last);
		struct batch *b = batch_new(c, 1u << index, after_pos, until_pos);
		bool is_due = b->count && !started && complete && power.running < RUNNING_MAX;

		if (b->count)
			power.inherits[index] = true;
		if (b->count && started && started->ended)
			log_batch(c, b, started->failure);
		if (!is_due || !start_batch(c, b))
			batch_free(b);
	}
}

static void begin_term(const struct ctl *c)
{
	power.term = c->term;
	batch_free(power.reboot);
	power.reboot = NULL;
	for (unsigned i = 0; i < PROGRAMS; i++) {
		power.inherits[i] = kinds[i] != CTL_PROGRAM_OTHER;
		power.started_pos[i] = power.inherits[i] ? ctl_notes_inherited_pos() : 0;
	}
}

void ctl_power_housekeeping(struct ctl *c)
{
	bool reviews = ctl_mono_msec() >= power.review_msec;

	if (reviews) {
		power.review_msec = ctl_mono_msec() + REVIEW_MSEC;
		ctl_programs_forget(c, is_in_log);
	}
	if (!c->leader_ready || c->suspect)
		return;
	if (power.term != c->term)
		begin_term(c);
	if (power.reboot)
		continue_reboot(c);
	for (unsigned i = 0; i < PROGRAMS; i++) {
		if (reviews && power.inherits[i])
			review_inherited(c, i);
		start_due(c, i);
	}
}
