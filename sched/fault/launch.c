/* sched/fault/launch.c: see launch.h. */
#include "sched/fault/launch.h"

#include "proto/schema/pb.h"
#include "proto/value/failure.h"
#include "sched/fault/drain.h"
#include "sched/fault/requeue.h"
#include "sched/record/intern.h"
#include "sched/state/array.h"
#include "sched/state/cluster.h"
#include "sched/state/digest.h"
#include "sched/state/queue.h"
#include "sched/state/suspects.h"

enum {
	SERIES_GAP_SEC = 300,
	FAILURES_TO_REST = 3,
	RECENT_END_SEC = 10,
	/* Bounds of the search for a similar launch. */
	JOBS_VISITED = 16384,
	JOBS_COMPARED = 64,
};

struct search {
	struct sch_ev *ev;
	const struct sch_job *job;
	const struct sch_node *node;
	const Mu__AttemptEnded *report;
	uint32_t compared;
};

static bool in_series(const struct sch_ev *ev, const Mu__NodeRow *row)
{
	return row->failure_usec && ev->now - row->failure_usec < SERIES_GAP_SEC * SCH_USEC;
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
		/* Other patterns differ from job to job. */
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

static bool script_started(struct sch_ev *ev, const struct sch_job *j)
{
	uint8_t key[12];

	if (j->state != JOB_RUNNING)
		return j->state == JOB_COMPLETED && sch__spec_open(j->spec, ev->arena)->batch;
	sch__step_key(key, j->id, j->attempt, MU_STEP_BATCH);
	const struct sch_step *step = mu_map_get(&ev->st->steps, key, sizeof key);
	const Mu__StepRow *row =
	    step ? (Mu__StepRow *)mu_pb_unpack(&mu__step_row__descriptor, step->bytes, step->len, ev->arena)
		 : NULL;

	return row && row->state == JOB_RUNNING;
}

static bool launched_elsewhere(struct search *s, const struct sch_job *other)
{
	if (other == s->job || other->who->uid != s->job->who->uid || !other->run)
		return false;
	const struct sch_node *host = sch__node(s->ev->st, sch__text(other->run->batch_host));

	/* A host on which the user's launches have failed since proves nothing. */
	if (!host || host == s->node ||
	    (host->row->failure_usec > other->start_usec && host->row->failure_uid == other->who->uid))
		return false;
	s->compared++;
	return script_started(s->ev, other) && is_similar(s, other);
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

static bool succeeds_elsewhere(struct sch_ev *ev, const struct sch_job *j, const struct sch_node *n,
			       const Mu__AttemptEnded *report)
{
	struct search s = {.ev = ev, .job = j, .node = n, .report = report};
	int64_t recent_usec = ev->now - RECENT_END_SEC * SCH_USEC;
	const struct sch_job *kept = sch__job(ev->st, sch__job_family(j)); /* is in neither index */

	if (kept && kept->outlives_tasks && kept->end_usec >= recent_usec && launched_elsewhere(&s, kept))
		return true;
	return search_jobs(&s, &ev->st->running, 0) ||
	       search_jobs(&s, &ev->st->tombs, recent_usec > 0 ? recent_usec : 0);
}

static void extend_series(struct sch_ev *ev, struct sch_node *n, uint32_t uid)
{
	if (!in_series(ev, n->row)) {
		SCH_SET(n->row, failures, 0);
		SCH_SET(n->row, rests, 0);
	}
	SCH_SET(n->row, failure_uid, uid);
	SCH_SET(n->row, failure_usec, ev->now);
	sch__touch(ev->st, &n->rec);
}

static const char *drain_reason(struct sch_ev *ev, const struct sch_job *j, const Mu__AttemptEnded *report)
{
	return mu_arena_printf(ev->arena, "launch of job %u failed: %s", j->id,
			       report->detail ? report->detail : mu_failure_text(report->failure));
}

/* Counts the failure of J against N, and drains N temporarily if failures repeat. CONFIRMED: the same works elsewhere.
 * Without that, the tasks of an array count once. */
static void count_failure(struct sch_ev *ev, const struct sch_job *j, struct sch_node *n, bool confirmed,
			  const char *what)
{
	extend_series(ev, n, j->who->uid);
	if (confirmed)
		SCH_SET(n->row, failures, n->row->failures + 1);
	sch__suspect_node(ev, n, j);
	if (n->row->failures < FAILURES_TO_REST && n->row->n_failed_job < FAILURES_TO_REST)
		return;
	sch__drain_for_job(ev, n, j, SCH_DRAIN_REST,
			   mu_arena_printf(ev->arena, "launches fail: %s (job %u)", what, j->id));
	sch__suspect_node(ev, n, j);
}

/* A job returns to a node on which it failed only if it has no other, and then MaxBatchRequeue must end the loop. */
static uint32_t requeue_for_node(struct sch_job *j, const struct sch_node *n)
{
	if (j->launch_failures && sch__failed_on(n, j))
		j->run->system_requeues++;
	j->run->requeue_cause = SCH_REQUEUE_LAUNCH;
	return JOB_NODE_FAIL;
}

static bool is_site_code(uint32_t failure)
{
	return failure == MU_FAILURE_PLUGIN || failure == MU_FAILURE_TASK_START;
}

/* Whether to find out by a second launch, on another node, whose fault the failure was. */
static bool deserves_trial(struct sch_ev *ev, const struct sch_job *j, const Mu__AttemptEnded *report)
{
	const struct sch_part *part = sch__part(ev->st, sch__text(j->partition));
	bool has_other_nodes = part && part->row->total_nodes > j->run->alloc_count && !j->shape->required;

	return is_site_code(report->failure) && report->batch && !j->launch_failures && !j->het_count &&
	       has_other_nodes && sch__spec_open(j->spec, ev->arena)->batch;
}

/* J has failed its trial, so its first failure says nothing about that node. */
static void withdraw_failures(struct sch_state *st, const struct sch_job *j)
{
	for (uint32_t rank = mu_bits_next(&st->suspect, 0); rank != UINT32_MAX;
	     rank = mu_bits_next(&st->suspect, rank + 1)) {
		struct sch_node *n = st->by_rank[rank];

		if (!n->row->failures && !n->row->drain_withheld_usec)
			sch__suspect_withdraw(st, n, j);
	}
}

static uint32_t judge_by_evidence(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
				  const Mu__AttemptEnded *report)
{
	bool confirmed = succeeds_elsewhere(ev, j, n, report);

	if (!confirmed && !deserves_trial(ev, j, report)) {
		extend_series(ev, n, j->who->uid);
		if (is_site_code(report->failure))
			withdraw_failures(ev->st, j);
		return JOB_FAILED;
	}
	/* With --nodelist it would come back to this node. */
	uint32_t state = j->shape->required ? JOB_FAILED : requeue_for_node(j, n);

	count_failure(ev, j, n, confirmed, mu_failure_text(report->failure));
	return state;
}

/* Below SCH_LEVEL_EVIDENCE. */
static uint32_t charge_job_or_node(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
				   const Mu__AttemptEnded *report)
{
	/* The reason leaves out the path, which other users may not see. */
	const char *reason =
	    mu_arena_printf(ev->arena, "launches fail: %s (job %u)", mu_failure_text(report->failure), j->id);

	extend_series(ev, n, j->who->uid);
	if (!succeeds_elsewhere(ev, j, n, report))
		return JOB_FAILED;
	SCH_SET(n->row, failures, n->row->failures + 1);
	if (n->row->failures >= FAILURES_TO_REST &&
	    sch__drain_for_job(ev, n, j, SCH_DRAIN_REST, reason) != SCH_DRAINED)
		j->run->system_requeues++;
	if (j->shape->required) /* With --nodelist it would come back to this node. */
		return JOB_FAILED;
	j->run->requeue_cause = SCH_REQUEUE_LAUNCH;
	return JOB_NODE_FAIL;
}

static uint32_t charge_node(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
			    const Mu__AttemptEnded *report, bool prolog)
{
	enum sch_drain_kind kind = succeeds_elsewhere(ev, j, n, report) ? SCH_DRAIN_PROVEN : SCH_DRAIN_PLAIN;
	const char *reason = prolog && report->drain ? report->drain : drain_reason(ev, j, report);

	if (kind == SCH_DRAIN_PROVEN && sch__since(ev->st, SCH_LEVEL_EVIDENCE)) {
		uint32_t state = requeue_for_node(j, n);

		extend_series(ev, n, j->who->uid);
		sch__drain_for_job(ev, n, j, kind, reason);
		return state;
	}
	extend_series(ev, n, j->who->uid);
	j->run->requeue_cause = SCH_REQUEUE_LAUNCH;
	enum sch_drain_result result = sch__drain_for_job(ev, n, j, kind, reason);

	/* At the cluster's limit so many nodes fail that the site is at fault. */
	if (result != SCH_DRAIN_LIMIT)
		j->run->system_requeues++;
	/* A node that stays in service would get the whole queue held, one job after another. */
	if (prolog && result == SCH_DRAINED)
		j->run->requeue_cause = SCH_REQUEUE_PROLOG;
	return prolog ? JOB_FAILED : JOB_NODE_FAIL;
}

/* Agents up to 0.2.0 send no code. */
static uint32_t failure_of(const Mu__AttemptEnded *report)
{
	if (report->failure)
		return report->failure;
	if (report->exit_code || report->exit_signal)
		return MU_FAILURE_FILE;
	return report->drain && *report->drain ? MU_FAILURE_PROLOG : MU_FAILURE_SYSTEM;
}

uint32_t sch__launch_failed(struct sch_ev *ev, struct sch_job *j, struct sch_node *n,
			    const Mu__AttemptEnded *report)
{
	uint32_t failure = failure_of(report), state = JOB_FAILED;
	bool by_evidence = sch__since(ev->st, SCH_LEVEL_EVIDENCE);

	sch__reason(ev->st, j, failure == MU_FAILURE_PROLOG ? REASON_Prolog : REASON_JobLaunchFailure, NULL);
	switch (mu_failure_blame(failure)) {
	case MU_BLAME_JOB:
		/* A plugin can also fail after the script, which must not run twice. */
		if (by_evidence && failure == MU_FAILURE_PLUGIN && report->unstarted)
			state = judge_by_evidence(ev, j, n, report);
		break;
	case MU_BLAME_JOB_OR_NODE:
		state =
		    by_evidence ? judge_by_evidence(ev, j, n, report) : charge_job_or_node(ev, j, n, report);
		break;
	case MU_BLAME_NODE:
		state = charge_node(ev, j, n, report, failure == MU_FAILURE_PROLOG);
		break;
	case MU_BLAME_NOBODY:
		j->run->requeue_cause = SCH_REQUEUE_LAUNCH;
		state = JOB_REQUEUED;
		if (by_evidence && succeeds_elsewhere(ev, j, n, report))
			count_failure(ev, j, n, true, mu_failure_text(failure));
		break;
	}
	if (state == JOB_NODE_FAIL)
		sch__str_set(ev->st, &j->run->failed_node, n->row->name);
	if (j->run->requeue_cause && j->launch_failures < UINT8_MAX)
		j->launch_failures++;
	return state;
}

const Mu__AttemptEnded *sch__launch_report(struct sch_ev *ev, const struct sch_job *j,
					   const struct sch_node *n, const Mu__AttemptEnded *report)
{
	bool is_current = j->state == JOB_RUNNING && report->attempt == j->attempt;

	if (!sch__since(ev->st, SCH_LEVEL_EVIDENCE) || !is_current || !report->batch ||
	    report->failure != MU_FAILURE_TASK_START || report->cause != END_NONE)
		return report;
	if (!succeeds_elsewhere(ev, j, n, report) && !deserves_trial(ev, j, report)) {
		withdraw_failures(ev->st, j);
		return report;
	}
	Mu__AttemptEnded *copy = mu_arena_dup(ev->arena, report, sizeof *report);

	SCH_SET(copy, cause, END_LAUNCH_FAILED);
	if (!copy->detail)
		copy->detail = mu_arena_strdup(ev->arena, mu_failure_text(report->failure));
	return copy;
}

void sch__launch_unreachable(struct sch_ev *ev, const struct sch_job *j, struct sch_node *n)
{
	count_failure(ev, j, n, true, "srun cannot reach the agent's port");
}

void sch__launch_succeeded(struct sch_ev *ev, const struct sch_job *j, struct sch_node *n)
{
	if (!n->row->failure_usec || j->start_usec < n->row->failure_usec)
		return;
	/* Another user's job may not need what the node lacks. */
	if (n->row->failures && !n->row->rests && j->who->uid != n->row->failure_uid)
		return;
	SCH_SET(n->row, failure_usec, 0);
	sch__touch(ev->st, &n->rec);
}
