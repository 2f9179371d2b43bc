/* See faults.h. */
#include "tests/sched/runner/faults.h"

#include <string.h>

#include "proto/value/failure.h"
#include "proto/value/states.h"
#include "tests/sched/runner/agents.h"

#define EVERYBODY "*"

struct fault {
	const char *failure;
	int64_t until_usec;
};

static void put_fault(struct story *s, struct mu_map *map, const char *name, const char *failure,
		      int64_t until_usec)
{
	struct fault fault = {failure ? mu_arena_strdup(&s->arena, failure) : NULL, until_usec};

	mu_map_put_str(map, name, mu_arena_dup(&s->arena, &fault, sizeof fault));
	if (failure)
		agents_faults(s)->launches_fail = true;
}

void faults_break_node(struct story *s, const char *node, const char *failure, int64_t until_usec)
{
	put_fault(s, &agents_faults(s)->nodes, node, failure, until_usec);
}

void faults_break_user(struct story *s, const char *user, const char *failure, int64_t until_usec)
{
	put_fault(s, &agents_faults(s)->users, user ? user : EVERYBODY, failure, until_usec);
}

static const char *present_failure(const struct story *s, const struct mu_map *map, const char *name)
{
	const struct fault *fault = name ? mu_map_get_str(map, name) : NULL;

	return fault && fault->until_usec > s->h.now_usec ? fault->failure : NULL;
}

/* On other nodes than the batch host, these show only when srun starts a step. */
static bool needs_step(const char *failure)
{
	static const char *const names[] = {"PORT", "PLUGIN", "PLUGIN_LOAD", "TASK_START", "PAM", "FETCH"};

	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		if (strcmp(failure, names[i]) == 0)
			return true;
	return false;
}

static struct job_history *history_of(struct story *s, uint32_t job)
{
	struct job_history *history = mu_map_get_u64(&agents_faults(s)->jobs, job);

	if (!history) {
		history = mu_arena_alloc(&s->arena, sizeof *history);
		mu_map_put_u64(&agents_faults(s)->jobs, job, history);
	}
	return history;
}

static bool runs_script(const Mu__AttemptOrder *order)
{
	return order->batch_host && order->spec && order->spec->batch && !order->het_offset;
}

static void note_failed_host(struct job_history *history, const char *node)
{
	if (!history->failed_host || strcmp(history->failed_host, node) != 0)
		history->failed_hosts++;
	history->failed_host = node;
}

static bool is(const char *failure, const char *name)
{
	return failure && strcmp(failure, name) == 0;
}

/* The fault of the user of ORDER, or else of the whole site. */
static const char *users_failure(struct story *s, const Mu__AttemptOrder *order)
{
	const char *failure = present_failure(s, &agents_faults(s)->users, order->user);

	return failure ? failure : present_failure(s, &agents_faults(s)->users, EVERYBODY);
}

/* The site's programs and the node's own parts fail on any node of a job. */
static bool is_refusal(const char *failure)
{
	return is(failure, "PROLOG") || is(failure, "SPOOL") || is(failure, "CONFINEMENT") ||
	       is(failure, "SYSTEM");
}

static bool stops_launch(const char *failure, const Mu__AttemptOrder *order)
{
	if (!failure || is(failure, "PORT") || is(failure, "EPILOG") || is(failure, "TASK_FILE"))
		return false;
	return runs_script(order) || is_refusal(failure) || is(failure, "USER_LOOKUP") ||
	       is(failure, "SITE_TIMEOUT");
}

static void note_refusal(struct story *s, const char *node)
{
	mu_map_put_str(&agents_faults(s)->refusals, node,
		       mu_arena_dup(&s->arena, &s->h.now_usec, sizeof(int64_t)));
}

static void strike(struct story *s, const Mu__AttemptOrder *order, const char *failure)
{
	struct job_history *history = history_of(s, order->job);

	history->struck_attempt = order->attempt;
	history->failure = failure;
	history->may_be_held = history->may_be_held || is(failure, "PROLOG");
}

static void describe_failure(struct story *s, const char *failure, Mu__AttemptEnded *report)
{
	if (is(failure, "SCRIPT")) {
		SET(report, exit_code, 127);
		return;
	}
	story_failure(
	    (char *[]){mu_arena_printf(&s->arena, "failure=%s", failure), (char *)"path=/out", NULL}, report);
	enum mu_blame blame = mu_failure_blame(report->failure);

	report->has_cause = report->has_exit_code = true;
	report->cause = report->failure == MU_FAILURE_TASK_START ? END_NONE : END_LAUNCH_FAILED;
	if (blame == MU_BLAME_JOB || blame == MU_BLAME_JOB_OR_NODE)
		report->exit_code = 1;
	if (report->failure == MU_FAILURE_PROLOG)
		report->drain = (char *)"Prolog error";
}

/* A node of the job other than HOST on which srun cannot start tasks, or NULL. With LACKS_FILE, that is its last one. */
static const char *find_bad_peer(struct story *s, const char *host, uint32_t job, bool lacks_file)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char **names = mu_arena_alloc(&arena, 2 * (size_t)s->nodes * sizeof *names);
	size_t count = sch_job_nodes(s->h.st, job, names, 2 * (size_t)s->nodes);

	for (size_t i = 0; i < count; i++) {
		const char *failure = present_failure(s, &agents_faults(s)->nodes, names[i]);
		bool fails = lacks_file ? i + 1 == count : failure && needs_step(failure);

		if (fails && strcmp(names[i], host) != 0)
			return mu_arena_strdup(&s->arena, names[i]);
	}
	return NULL;
}

static bool start_script(struct story *s, const char *host, const Mu__AttemptOrder *order,
			 Mu__AttemptEnded *report)
{
	struct job_history *history = history_of(s, order->job);
	bool forbids = order->spec->has_requeue && !order->spec->requeue;

	if (forbids && history->forbade_requeue && history->started_attempt != order->attempt)
		history->repeats++;
	history->started_attempt = order->attempt;
	history->forbade_requeue = forbids;
	bool lacks_file = is(users_failure(s, order), "TASK_FILE");
	const char *peer =
	    agents_faults(s)->launches_fail ? find_bad_peer(s, host, order->job, lacks_file) : NULL;

	if (!peer)
		return false;
	strike(s, order, lacks_file ? "TASK_FILE" : present_failure(s, &agents_faults(s)->nodes, peer));
	if (!lacks_file)
		history->faulted_attempt = order->attempt;
	history->before_script = false;
	history->in_step = !is(history->failure, "PORT");
	SET(report, exit_code, 1);
	SET(report, port_unreachable, !history->in_step);
	report->unreachable_node = (char *)peer;
	return true;
}

bool faults_launch(struct story *s, const char *node, const Mu__AttemptOrder *order, Mu__AttemptEnded *report)
{
	bool by_user = stops_launch(users_failure(s, order), order);
	const char *failure =
	    by_user ? users_failure(s, order) : present_failure(s, &agents_faults(s)->nodes, node);

	if (!stops_launch(failure, order))
		return runs_script(order) && start_script(s, node, order, report);
	struct job_history *history = history_of(s, order->job);

	if (!by_user) {
		history->faulted_attempt = order->attempt;
		history->before_script = runs_script(order);
		history->in_step = false;
	}
	if (runs_script(order))
		note_failed_host(history, node);
	if (is(failure, "PROLOG"))
		note_refusal(s, node);
	if (!is(failure, "SCRIPT"))
		history->unlaunched_attempt = order->attempt;
	strike(s, order, failure);
	describe_failure(s, failure, report);
	return true;
}

void faults_epilog(struct story *s, const char *node, const Mu__AttemptOrder *order, Mu__AttemptEnded *report)
{
	if (!is(users_failure(s, order), "EPILOG") &&
	    !is(present_failure(s, &agents_faults(s)->nodes, node), "EPILOG"))
		return;
	note_refusal(s, node);
	report->drain = (char *)"Epilog error";
	SET(report, epilog_failed, true);
}

bool faults_want_start_report(struct story *s, const Mu__AttemptOrder *order)
{
	if (!agents_faults(s)->launches_fail || !runs_script(order))
		return false;
	struct job_history *history = history_of(s, order->job);
	bool is_new = history->reported_attempt != order->attempt;

	history->reported_attempt = order->attempt;
	return is_new;
}

const struct job_history *faults_job_history(struct story *s, uint32_t job)
{
	return mu_map_get_u64(&agents_faults(s)->jobs, job);
}

int64_t faults_node_until_usec(struct story *s, const char *node)
{
	const struct fault *fault = mu_map_get_str(&agents_faults(s)->nodes, node);

	return fault ? fault->until_usec : 0;
}

int64_t faults_node_refused_usec(struct story *s, const char *node)
{
	const int64_t *usec = mu_map_get_str(&agents_faults(s)->refusals, node);

	return usec ? *usec : 0;
}

bool faults_any_user_is_faulty(struct story *s)
{
	const struct mu_map *users = &agents_faults(s)->users;
	const uint8_t *key = NULL;
	size_t len = 0;

	for (const struct fault *fault = mu_map_seek(users, NULL, 0, 0, &key, &len); fault;
	     fault = mu_map_seek(users, key, len, 1, &key, &len))
		if (fault->until_usec > s->h.now_usec)
			return true;
	return false;
}

void faults_close(struct faults *all)
{
	mu_map_clear(&all->refusals);
	mu_map_clear(&all->nodes);
	mu_map_clear(&all->users);
	mu_map_clear(&all->jobs);
}
