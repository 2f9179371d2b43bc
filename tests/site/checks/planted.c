/* What planted faults (tests/sched/runner/faults.h) may cost. It knows none of Muster's rules, and reads only the states
 * of jobs and nodes. It is for the sites of tests/site/run_faults, whose nodes are alike and whose only faults these are.
 * 1. A run fails or is repeated only if a fault struck it, or its script is meant to fail.
 * 2. A healthy node is drained only if the site's Prolog or Epilog, or a part of the node, has just failed there.
 * 3. Five minutes after the faults have passed, every node is in service, unless its own Epilog was broken.
 * 4. No healthy job waits for more than five minutes beside idle, healthy nodes that are enough for it.
 * 5. A node on which scripts fail at once costs an array at most ten tasks, if another task soon gets a healthy node.
 * 6. A user's missing file for one task runs the script at most three times. */
#include <string.h>
#include <sys/param.h>

#include "proto/value/states.h"
#include "tests/sched/runner/faults.h"
#include "tests/sched/runner/labels.h"
#include "tests/site/checks/check.h"

#define SECOND INT64_C(1000000)

enum {
	NODES_MAX = 64,
	PATIENCE_SEC = 300,
	MEMORY_SEC = 600, /* for so long, a repaired node may be mistaken for a broken one */
	SOON_SEC = 540,
	TASKS_LOST_MAX = 10,
	SMALL_ARRAY = 32, /* all its tasks can start on one node at once */
	SCRIPT_RUNS_MAX = 3,
};

struct job {
	int64_t waits_since_usec; /* beside idle nodes */
	uint32_t nodes, state, judged_attempt;
	bool is_held;
	struct array *array; /* may be NULL */
};

struct array {
	int64_t first_loss_usec, healthy_start_usec, last_start_usec;
	uint32_t lost[NODES_MAX];
	bool has_other_fault;
};

struct planted {
	struct mu_map jobs, pending, arrays; /* by ID */
	bool was_drained[NODES_MAX];
};

static void *entry_of(struct story *s, struct mu_map *map, uint32_t id, size_t size)
{
	if (!mu_map_get_u64(map, id))
		mu_map_put_u64(map, id, mu_arena_alloc(&s->arena, size));
	return mu_map_get_u64(map, id);
}

static const Mu__NodeRow *node_number(const struct story *s, uint32_t number)
{
	char name[16];

	(void)snprintf(name, sizeof name, "n%u", number);
	return sch_node(s->h.st, name);
}

static void count_loss(struct story *s, struct array *array, const Mu__JobRow *row)
{
	uint32_t *lost = &array->lost[sch_node(s->h.st, row->batch_host)->order % NODES_MAX];
	bool had_no_choice = !array->healthy_start_usec ||
			     array->healthy_start_usec > array->first_loss_usec + SOON_SEC * SECOND;
	struct sch_array_counts counts = {0};

	sch_array_counts(s->h.st, row->array_job, &counts);
	++*lost;
	if (array->has_other_fault)
		return;
	if (had_no_choice &&
	    (counts.tasks <= SMALL_ARRAY || s->h.now_usec > array->first_loss_usec + SOON_SEC * SECOND)) {
		check_count(s, "tasks-lost-without-another-node", 1);
		return;
	}
	check_peak(s, "tasks-lost", *lost);
	if (*lost > TASKS_LOST_MAX)
		check_fail(s, "a node on which scripts fail costs too many tasks: %u of array %u", *lost,
			   row->array_job);
}

static void note_task(struct story *s, struct planted *p, const Mu__JobRow *row,
		      const struct job_history *history)
{
	struct array *array = entry_of(s, &p->arrays, row->array_job, sizeof *array);
	const struct job_script *script = labels_script(s, row->array_job);
	bool is_struck = history && history->struck_attempt == row->attempt;
	bool by_script =
	    is_struck && history->faulted_attempt == row->attempt && strcmp(history->failure, "SCRIPT") == 0;

	if ((is_struck && !by_script) || (script && script->exit_code))
		array->has_other_fault = true;
	if (by_script && !array->first_loss_usec)
		array->first_loss_usec = s->h.now_usec;
	if (row->state == JOB_RUNNING && !array->healthy_start_usec &&
	    faults_node_until_usec(s, row->batch_host) <= s->h.now_usec)
		array->healthy_start_usec = s->h.now_usec;
	if (row->state == JOB_FAILED && by_script)
		count_loss(s, array, row);
}

static void note_job(struct story *s, struct planted *p, const Mu__JobRow *row)
{
	struct job *job = entry_of(s, &p->jobs, row->id, sizeof *job);
	const struct job_history *history = faults_job_history(s, row->id);
	const struct job_script *script = labels_script(s, row->array_job ? row->array_job : row->id);
	bool is_struck = history && history->struck_attempt == row->attempt;
	bool is_over = row->attempt && row->state != JOB_RUNNING && row->state != JOB_COMPLETING;
	uint32_t result = script && script->exit_code ? JOB_FAILED : JOB_COMPLETED;

	if (is_over && job->judged_attempt != row->attempt) {
		job->judged_attempt = row->attempt;
		if (!is_struck && row->state != result)
			check_fail(s, "a healthy run is ended or repeated: job %u is %s", row->id,
				   mu_job_state_long(row->state));
		if (is_struck && strcmp(history->failure, "TASK_FILE") == 0 &&
		    history->file_failures > SCRIPT_RUNS_MAX)
			check_fail(s, "a missing file runs a script too often: job %u", row->id);
		check_count(s, is_struck ? "runs-struck" : "runs-healthy", 1);
	}
	if (row->array_job)
		job->array = entry_of(s, &p->arrays, row->array_job, sizeof *job->array);
	if (job->array && row->state == JOB_RUNNING && job->state != JOB_RUNNING)
		job->array->last_start_usec = s->h.now_usec;
	if (row->array_job && row->attempt && row->state != job->state)
		note_task(s, p, row, history);
	job->state = row->state;
	job->nodes = row->nodes_min;
	job->is_held = !row->priority;
	/* Slurm holds a job after a failed Prolog, and after MaxBatchRequeue tries. */
	if (row->state == JOB_PENDING && job->is_held && !(history && history->may_be_held))
		check_fail(s, "a job is held without cause: job %u", row->id);
	if (row->state == JOB_PENDING) {
		mu_map_put_u64(&p->pending, row->id, job);
	} else {
		mu_map_del_u64(&p->pending, row->id);
		job->waits_since_usec = 0;
	}
}

static void note_node(struct story *s, struct planted *p, const Mu__NodeRow *node)
{
	bool is_drained = node->flags & NODE_FLAG_DRAIN,
	     *was_drained = &p->was_drained[node->order % NODES_MAX];
	int64_t until_usec = faults_node_until_usec(s, node->name);
	bool is_faulty = until_usec && s->h.now_usec - until_usec < MEMORY_SEC * SECOND;
	int64_t refused_usec = faults_node_refused_usec(s, node->name);

	if (is_drained && !*was_drained) {
		check_count(s, is_faulty ? "drains-of-faulty-nodes" : "drains-by-site-programs", 1);
		if (!is_faulty && !(refused_usec && s->h.now_usec - refused_usec < PATIENCE_SEC * SECOND))
			check_fail(s, "a healthy node is drained: %s", node->name);
	}
	*was_drained = is_drained;
}

static void after(struct story *s, void *self, const struct check_entry *entry)
{
	for (size_t i = 0; s->agents && i < s->h.changes.count; i++) {
		const struct sch_key *key = &s->h.changes.v[i].key;
		const Mu__JobRow *job =
		    key->kind == SCH_ROW_JOB ? sch_job(s->h.st, mu_get_be32(key->bytes)) : NULL;
		char name[SCH_KEY_MAX + 1];

		if (job)
			note_job(s, self, job);
		if (key->kind != SCH_ROW_NODE)
			continue;
		(void)snprintf(name, sizeof name, "%.*s", key->len, key->bytes);
		if (sch_node(s->h.st, name))
			note_node(s, self, sch_node(s->h.st, name));
	}
}

/* A node counts as idle even if Muster has drained it. Only one whose Epilog was broken may wait for an operator. */
static uint32_t count_idle_nodes(struct story *s)
{
	uint32_t idle = 0;

	for (uint32_t number = 1; number <= s->nodes; number++) {
		const Mu__NodeRow *node = node_number(s, number);
		int64_t failed_usec =
		    MAX(faults_node_until_usec(s, node->name), faults_node_refused_usec(s, node->name));
		bool is_drained = node->flags & NODE_FLAG_DRAIN;

		if (is_drained && faults_node_has_had(s, node->name, "EPILOG"))
			continue;
		if (is_drained && s->h.now_usec - failed_usec > PATIENCE_SEC * SECOND)
			check_fail(s, "a node stays out after the fault has passed: %s", node->name);
		if (!node->alloc_cpus && faults_node_until_usec(s, node->name) <= s->h.now_usec)
			idle++;
	}
	return idle;
}

static void at_rest(struct story *s, void *self)
{
	struct planted *p = self;
	uint32_t idle = count_idle_nodes(s);
	bool keeps_nodes =
	    faults_any_user_is_faulty(s); /* Its jobs may have the first turn, or drain nodes. */
	uint64_t id = 0;

	for (const struct job *job = mu_map_next_u64(&p->pending, 0, &id); job;
	     job = mu_map_next_u64(&p->pending, id + 1, &id))
		if (!job->is_held && job->nodes > idle)
			keeps_nodes = true; /* The idle nodes may be planned for it. */
	for (struct job *job = mu_map_next_u64(&p->pending, 0, &id); job;
	     job = mu_map_next_u64(&p->pending, id + 1, &id)) {
		/* The tasks of an array wait for each other too, so each start among them begins a new wait. */
		if (job->waits_since_usec && job->array && job->array->last_start_usec < s->h.now_usec)
			job->waits_since_usec = MAX(job->waits_since_usec, job->array->last_start_usec);
		int64_t sec = job->waits_since_usec ? (s->h.now_usec - job->waits_since_usec) / SECOND : 0;

		check_peak(s, "wait-beside-idle-nodes-sec", (uint64_t)sec);
		if (sec > PATIENCE_SEC)
			check_fail(s, "a job waits beside idle nodes: job %u", (uint32_t)id);
		if (keeps_nodes || job->is_held)
			job->waits_since_usec = 0;
		else if (!job->waits_since_usec)
			job->waits_since_usec = s->h.now_usec;
	}
}

static void close_planted(void *self)
{
	struct planted *p = self;

	mu_map_clear(&p->jobs);
	mu_map_clear(&p->pending);
	mu_map_clear(&p->arrays);
}

const struct check planted_check = {.state_bytes = sizeof(struct planted),
				    .after = after,
				    .at_rest = at_rest,
				    .close = close_planted,
				    .only_by_name = true};
