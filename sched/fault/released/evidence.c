/* sched/fault/released/evidence.c: see evidence.h. */
#include "sched/fault/released/evidence.h"

#include "proto/schema/pb.h"
#include "proto/value/failure.h"
#include "sched/fault/released/node_record.h"
#include "sched/record/intern.h"
#include "sched/state/array.h"
#include "sched/state/cluster.h"
#include "sched/state/digest.h"
#include "sched/state/queue.h"

enum {
	SERIES_GAP_SEC = 300,
	RECENT_END_SEC = 10,
	OUTLIVED_SEC = 600,
	/* Bounds of the searches. */
	JOBS_VISITED = 16384,
	JOBS_COMPARED = 64,
	STEPS_VISITED = 64,
};

struct search {
	struct sch_ev *ev;
	const struct sch_job *job;
	const struct sch_node *node;
	const Mu__AttemptEnded *report;
	const Mu__StepRow *failed_step; /* NULL: the launch of the job has failed */
	int64_t since_usec;		/* jobs that started earlier prove nothing */
	bool same_start;		/* and so do those that started later */
	uint32_t compared;
};

bool sch__in_failure_series(const struct sch_ev *ev, const struct sch_node *n)
{
	return n->row->failure_usec && ev->now - n->row->failure_usec < SERIES_GAP_SEC * SCH_USEC;
}

void sch__extend_failure_series(struct sch_ev *ev, struct sch_node *n, uint32_t uid)
{
	if (!sch__in_failure_series(ev, n)) {
		SCH_SET(n->row, failures, 0);
		SCH_SET(n->row, rests, 0);
	}
	SCH_SET(n->row, failure_uid, uid);
	SCH_SET(n->row, failure_usec, ev->now);
	sch__touch(ev->st, &n->rec);
}

/* The times of a step come from a node's clock, and can be anything. */
static int64_t elapsed_usec(int64_t from_usec, int64_t to_usec)
{
	return from_usec >= 0 && to_usec > from_usec ? to_usec - from_usec : 0;
}

/* Whether the file NAME of SPEC needs the path that the node could not use. */
static bool needs_path(const struct search *s, const Mu__JobSpec *spec, ProtobufCBinaryData name)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf path = {0};
	ProtobufCBinaryData bad = s->report->failure_path;

	if (!name.len || name.data[0] != '/') {
		mu_buf_add(&path, spec->work_dir.data, spec->work_dir.len);
		mu_buf_str(&path, "/");
	}
	for (size_t i = 0; i < name.len; i++) {
		/* Other patterns differ from job to job. Released logs depend on this comparison. */
		if (name.data[i] == '%' && i + 1 < name.len && name.data[i + 1] == 'u' && s->job->who->user) {
			mu_buf_str(&path, s->job->who->user->text);
			i++;
		} else {
			mu_buf_add(&path, name.data + i, 1);
		}
	}
	if (!bad.len || path.len < bad.len || memcmp(path.data, bad.data, bad.len) != 0)
		return false;
	const char *rest = (const char *)path.data + bad.len;

	if (s->report->failure == MU_FAILURE_PATH_MISSING)
		return !*rest || *rest == '/';
	return *rest == '/' && !strchr(rest + 1, '/');
}

static bool is_similar(const struct search *s, const struct sch_job *other)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__JobSpec *spec = sch__spec_open(other->spec, &arena);

	switch (s->report->failure) {
	case MU_FAILURE_PATH_MISSING:
	case MU_FAILURE_DIRECTORY_UNWRITABLE:
		return needs_path(s, spec, spec->std_out) ||
		       (spec->std_err.len && needs_path(s, spec, spec->std_err)) ||
		       (spec->std_in.len && s->report->failure == MU_FAILURE_PATH_MISSING &&
			needs_path(s, spec, spec->std_in));
	case MU_FAILURE_CONTAINER:
		return spec->container && *spec->container;
	case MU_FAILURE_PAM:
	case MU_FAILURE_FETCH:
	case MU_FAILURE_USER_LOOKUP:
		return true;
	default: /* Anything in a job can upset a Prolog or a plugin. */
		return other->spec == s->job->spec;
	}
}

static const Mu__StepRow *step_row(struct sch_ev *ev, const struct sch_step *step)
{
	return step
		   ? (Mu__StepRow *)mu_pb_unpack(&mu__step_row__descriptor, step->bytes, step->len, ev->arena)
		   : NULL;
}

static const Mu__StepRow *find_step(struct sch_ev *ev, const struct sch_job *j, uint32_t number)
{
	uint8_t key[12];

	sch__step_key(key, j->id, j->attempt, number);
	return step_row(ev, mu_map_get(&ev->st->steps, key, sizeof key));
}

bool sch__step_runs_program(const struct sch_state *st, const Mu__StepRow *row)
{
	return row->state == JOB_RUNNING && (row->tasks_started || !sch__since(st, SCH_LEVEL_EVIDENCE));
}

bool sch__script_started(struct sch_ev *ev, const struct sch_job *j)
{
	if (j->state != JOB_RUNNING)
		return j->state == JOB_COMPLETED && sch__spec_open(j->spec, ev->arena)->batch;
	const Mu__StepRow *row = find_step(ev, j, MU_STEP_BATCH);

	return row && sch__step_runs_program(ev->st, row);
}

static bool happens_in_preparation(uint32_t failure)
{
	return failure == MU_FAILURE_PAM || failure == MU_FAILURE_PLUGIN ||
	       failure == MU_FAILURE_TASK_START || failure == MU_FAILURE_SITE_TIMEOUT;
}

/* A script that is still being prepared has got past whatever fails earlier, such as a Prolog or a missing mount. */
static bool script_got_further(const struct search *s, const struct sch_job *other)
{
	if (other->state != JOB_RUNNING || happens_in_preparation(s->report->failure))
		return sch__script_started(s->ev, other);
	const Mu__StepRow *row = find_step(s->ev, other, MU_STEP_BATCH);

	return row && row->state == JOB_RUNNING;
}

static bool step_started(const struct search *s, const struct sch_job *other)
{
	if (other->state != JOB_RUNNING)
		return other->state == JOB_COMPLETED && !other->run->derived_code &&
		       !other->run->derived_signal;
	const Mu__StepRow *row = find_step(s->ev, other, s->failed_step->step);

	return row && (row->state == JOB_COMPLETED || sch__step_runs_program(s->ev->st, row));
}

static bool launched_elsewhere(struct search *s, const struct sch_job *other)
{
	if (other == s->job || other->who->uid != s->job->who->uid || !other->run ||
	    other->start_usec < s->since_usec || (s->same_start && other->start_usec > s->since_usec))
		return false;
	const struct sch_node *host = sch__node(s->ev->st, sch__text(other->run->batch_host));

	/* A host on which the user's launches have failed since proves nothing. */
	if (!host || host == s->node || sch__user_failed_after(host, other->who->uid, other->start_usec) ||
	    (host->row->failure_usec > other->start_usec && host->row->failure_uid == other->who->uid))
		return false;
	s->compared++;
	bool started = s->failed_step ? step_started(s, other) : script_got_further(s, other);

	return started && is_similar(s, other);
}

/* JOBS is keyed by a time and the job's ID. */
static bool search_jobs(struct search *s, const struct mu_map *jobs, int64_t from_usec)
{
	uint8_t first[12];
	const uint8_t *key = first;
	size_t len = sizeof first;

	sch__pair_key(first, from_usec, 0);
	s->compared = 0;
	for (uint32_t i = 0; i < JOBS_VISITED && s->compared < JOBS_COMPARED; i++) {
		const struct sch_job *other = mu_map_seek(jobs, key, len, 1, &key, &len);

		if (!other)
			break;
		if (launched_elsewhere(s, other))
			return true;
	}
	return false;
}

static bool search_all(struct search *s)
{
	const struct sch_state *st = s->ev->st;
	int64_t recent_usec = s->ev->now - RECENT_END_SEC * SCH_USEC;
	const struct sch_job *kept = sch__job(st, sch__job_family(s->job)); /* is in neither index */

	if (kept && kept->outlives_tasks && kept->end_usec >= recent_usec && launched_elsewhere(s, kept))
		return true;
	return search_jobs(s, &st->running, 0) ||
	       search_jobs(s, &st->tombs, recent_usec > 0 ? recent_usec : 0);
}

bool sch__launches_elsewhere(struct sch_ev *ev, const struct sch_job *j, const struct sch_node *n,
			     const Mu__AttemptEnded *report, int64_t since_usec)
{
	return search_all(
	    &(struct search){.ev = ev, .job = j, .node = n, .report = report, .since_usec = since_usec});
}

/* Agents up to 0.2.0 send no code. */
uint32_t sch__launch_failure_code(const Mu__AttemptEnded *report)
{
	if (report->failure)
		return report->failure;
	if (report->exit_code || report->exit_signal)
		return MU_FAILURE_FILE;
	return report->drain && *report->drain ? MU_FAILURE_PROLOG : MU_FAILURE_SYSTEM;
}

bool sch__launches_with(struct sch_ev *ev, const struct sch_job *j, const struct sch_node *n,
			const Mu__AttemptEnded *report)
{
	return search_all(&(struct search){.ev = ev,
					   .job = j,
					   .node = n,
					   .report = report,
					   .since_usec = j->start_usec,
					   .same_start = true});
}

/* The latest failed step among the first ones of J, or NULL. */
static const Mu__StepRow *failed_step_of(struct sch_ev *ev, const struct sch_job *j)
{
	const Mu__StepRow *failed = NULL;

	for (uint32_t number = 0; number < STEPS_VISITED; number++) {
		const Mu__StepRow *row = find_step(ev, j, number);

		if (!row)
			return failed;
		if (row->state == JOB_FAILED)
			failed = row;
	}
	return NULL;
}

const char *sch__first_failed_node(struct sch_ev *ev, const struct sch_job *j)
{
	const Mu__StepRow *step = failed_step_of(ev, j);

	return step && step->first_failure ? step->first_failure->node : NULL;
}

bool sch__step_starts_elsewhere(struct sch_ev *ev, const struct sch_job *j, const struct sch_node *n,
				const Mu__AttemptEnded *report)
{
	struct search s = {
	    .ev = ev, .job = j, .node = n, .report = report, .failed_step = failed_step_of(ev, j)};

	return s.failed_step && search_all(&s);
}

bool sch__outlived_failed_steps(const struct sch_state *st, const struct sch_job *j)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	uint8_t key[12];
	bool has_failed_step = false;

	sch__step_key(key, j->id, j->attempt, 0);
	const struct sch_step *step = mu_map_seek(&st->steps, key, sizeof key, 0, NULL, NULL);

	for (uint32_t visited = 0; visited < STEPS_VISITED; visited++) {
		if (!step || step->job != j->id || step->attempt != j->attempt || step->step >= MU_STEP_BATCH)
			return has_failed_step;
		const Mu__StepRow *row =
		    (Mu__StepRow *)mu_pb_unpack(&mu__step_row__descriptor, step->bytes, step->len, &arena);

		if (row && row->state != JOB_COMPLETED) {
			if (!row->end_usec ||
			    elapsed_usec(row->end_usec, j->end_usec) < OUTLIVED_SEC * SCH_USEC)
				return false;
			has_failed_step = true;
		}
		sch__step_key(key, j->id, j->attempt, step->step);
		step = mu_map_seek(&st->steps, key, sizeof key, 1, NULL, NULL);
	}
	return false;
}

bool sch__failed_job_runs_elsewhere(struct sch_ev *ev, const struct sch_node *n, const uint32_t *ignored_uid)
{
	size_t count = n->row->n_failed_job;

	for (size_t i = count > JOBS_COMPARED ? count - JOBS_COMPARED : 0; i < count; i++) {
		const struct sch_job *other = sch__job(ev->st, n->row->failed_job[i]);

		if (!other || !other->run || !other->restarts ||
		    (ignored_uid && other->who->uid == *ignored_uid))
			continue;
		if (!sch__same(sch__text(other->run->batch_host), n->row->name) &&
		    sch__script_started(ev, other))
			return true;
	}
	return false;
}
