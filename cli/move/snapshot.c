/* See snapshot.h.
 *
 * 1. The running jobs are submitted for their own nodes. Those on one node come first, because squeue does not show how
 *    the others divide their CPUs. An array is held, and each running task is released by itself.
 * 2. With the partitions down, the reservations, drains and pending jobs follow.
 * 3. The partitions get Slurm's states, so that the scheduler sees the whole queue at once. */
#include "cli/move/snapshot.h"

#include <string.h>
#include <unistd.h>

#include "cli/client/active_config.h"
#include "cli/client/ask.h"
#include "cli/client/event_request.h"
#include "cli/move/depend.h"
#include "cli/move/licenses.h"
#include "cli/move/move.h"
#include "cli/move/nodes.h"
#include "cli/move/reservations.h"
#include "cli/move/submission.h"
#include "cli/submit/het.h"
#include "log/client/progress.h"
#include "log/os/files.h"
#include "proto/base/min_max.h"
#include "proto/config/keys.h"

enum { POLL_USEC = 50000, IDLE_POLLS = 200, REPORTED_MAX = 20 };

struct snapshot {
	struct move *m;
	struct queue q;
	struct slurm_table partitions; /* name and state */
	unsigned running, started, pending, omitted;
};

static bool is_running(char *const *field)
{
	return mu_list_has("RUNNING,CONFIGURING,STOPPED", field[FIELD_STATE]);
}

static void omit(struct snapshot *s, uint32_t id, const struct mu_err *why)
{
	if (s->omitted++ < REPORTED_MAX)
		move_report("Job %u: left out: %s", id, why->text);
}

/* Without a STATE, each gets Slurm's. A partition that is not in the file shows in the refusals of its jobs. */
static void set_partitions(struct snapshot *s, const char *state)
{
	for (char **cell = s->partitions.cell; cell < s->partitions.cell + 2 * s->partitions.rows; cell += 2)
		(void)own_scontrol(s->m,
				   WORDS("update", mu_arena_printf(&s->q.arena, "PartitionName=%s", cell[0]),
					 mu_arena_printf(&s->q.arena, "State=%s", state ? state : cell[1])),
				   &(struct mu_err){0});
}

static void pin(Mu__JobSpec *spec, char *const *field)
{
	spec->nodes_required = field[FIELD_NODE_LIST];
	SET(spec, slurm_start_usec, queue_number(field[FIELD_START]) * MOVE_USEC);
}

/* The pending and running tasks of J, with its limit. */
static char *array_of(const struct queue_job *j, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	const char *limit = strchr(j->field[FIELD_TASKS], '%');

	mu_buf_str(&list, j->tasks ? j->tasks : "");
	for (const struct queue_record *r = j->other; r; r = r->next)
		if (is_running(r->field))
			mu_buf_printf(&list, "%s%u", list.len ? "," : "",
				      queue_number(r->field[FIELD_TASKS]));
	return mu_arena_printf(arena, "%s%s", list.data, limit ? limit : "");
}

/* Submits the pending job J, or else the job or the whole array of its record RUNNING. Errors are as in move_submit. */
static int submit(struct snapshot *s, struct queue_job *j, char **running, struct mu_err *why,
		  struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__SubmitAsk ask = MU__SUBMIT_ASK__INIT;
	Mu__MovedJob owner = move_owner(j);
	Mu__JobSpec spec, *component[MU_HET_MAX];
	bool is_array = *j->field[FIELD_TASKS];
	struct mu_depends list = {0};

	if (move_spec_estimate(j, running && !is_array ? running : j->field, &arena, &spec, why) ||
	    (!running && move_depend_parse(j->field[FIELD_DEPENDENCY], &arena, &list, why)))
		return 0;
	spec.dependency = list.count ? move_depend_print(&list, &arena) : NULL;
	spec.array = is_array ? array_of(j, &arena) : NULL;
	if (running) {
		spec.reservation = NULL;
		spec.has_deadline_usec = spec.has_begin_usec = false;
		SET(&spec, hold, is_array);
	}
	if (running && !is_array) {
		owner.job = queue_number(running[FIELD_ID]);
		pin(&spec, running);
	}
	for (const struct queue_record *r = running || is_array ? NULL : j->record->next;
	     r && ask.n_component < MU_HET_MAX; r = r->next) {
		Mu__JobSpec *part = component[ask.n_component++] = mu_arena_alloc(&arena, sizeof *part);

		if (move_spec_estimate(j, r->field, &arena, part, why))
			return 0;
		part->batch = false;
	}
	ask.moved = &owner;
	ask.spec = &spec;
	ask.component = component;
	int code = move_submit(s->m, &ask, why, err);

	j->done = !why->code;
	return code;
}

static void start_task(struct snapshot *s, const struct queue_job *j, char **field, struct mu_err *why)
{
	Mu__Event event = MU__EVENT__INIT;
	Mu__JobUpdate update = MU__JOB_UPDATE__INIT;
	Mu__JobSpec spec = MU__JOB_SPEC__INIT;

	pin(&spec, field);
	spec.has_hold = true;
	SET(&update, job, j->id);
	update.tasks = field[FIELD_TASKS];
	update.spec = &spec;
	event.kind_case = MU__EVENT__KIND_JOB_UPDATE;
	event.job_update = &update;
	(void)cli_ask_done(s->m->cli, cli_event_request(s->m->cli, &event), NULL, why);
}

static int add_running(struct snapshot *s, bool on_one_node, struct mu_err *err)
{
	for (struct queue_job *j = s->q.first; j; j = j->next)
		for (const struct queue_record *r = j->other; r; r = r->next) {
			bool is_task = *r->field[FIELD_TASKS];
			struct mu_err why = {0};

			if (!is_running(r->field) ||
			    on_one_node != (queue_number(r->field[FIELD_NODES]) == 1))
				continue;
			if (!(is_task && j->done) && submit(s, j, r->field, &why, err))
				return err->code;
			if (is_task && !why.code)
				start_task(s, j, r->field, &why);
			if (why.code)
				omit(s, j->id, &why);
			else
				s->running++;
		}
	for (unsigned idle = 0; s->started < s->running && idle < IDLE_POLLS; idle++) {
		usleep(POLL_USEC);
		const Mu__ClusterRow *cluster = cli_cluster_row(s->m->cli, err);

		if (cluster && cluster->jobs_started > s->started) {
			s->started = (unsigned)cluster->jobs_started;
			idle = 0;
		}
	}
	return 0;
}

/* A job may wait for one with a higher ID, so a refusal counts only in the last of two rounds. */
static int add_pending(struct snapshot *s, bool is_last_round, struct mu_err *err)
{
	for (struct queue_job *j = s->q.first; j; j = j->next) {
		struct mu_err why = {0};

		if (!j->record)
			continue;
		if (j->done && !j->hold)
			(void)own_scontrol(s->m, WORDS("release", j->name), &why);
		if (!j->done && submit(s, j, NULL, &why, err))
			return err->code;
		if (!why.code) {
			j->record = NULL;
			progress_set(++s->pending + s->running, s->q.by_id.count);
		} else if (is_last_round) {
			omit(s, j->id, &why);
		}
	}
	return 0;
}

/* Jobs from Slurm need IDs below FirstJobId. Slurm has accepted them, perhaps under earlier limits. */
static int configure(struct snapshot *s, struct mu_err *err)
{
	uint64_t id = s->m->slurm_next_id;

	for (const struct queue_job *j = s->q.first; j; j = j->next)
		id = MU_MAX(id, j->id);
	const char *lines = mu_arena_printf(&s->q.arena, "FirstJobId=%u\nMaxJobId=%u\nEnforcePartLimits=NO\n",
					    move_first_job_id((uint32_t)id), MOVE_MAX_JOB_ID);

	if (cli_open(s->m->cli, err))
		return err->code;
	if (files_write(AT_FDCWD, s->m->cli->conf.path, O_APPEND, 0, lines, strlen(lines)))
		return mu_fail(err, MU_EIO, "cannot write %s: %s", s->m->cli->conf.path, strerror(errno));
	return own_scontrol(s->m, WORDS("reconfigure"), err);
}

static int copy_queue(struct snapshot *s, struct mu_err *err)
{
	if (queue_read(s->m, 0, &s->q, err) || configure(s, err))
		return err->code;
	move_licenses(s->m);
	if (slurm_table(s->m, WORDS("sinfo", "--all", "--local", "--noheader"),
			WORDS("PartitionName", "Available"), &s->q.arena, &s->partitions, err))
		return err->code;
	set_partitions(s, "UP");
	if (add_running(s, true, err) || add_running(s, false, err))
		return err->code;
	set_partitions(s, "DOWN");
	if (move_reservations(s->m, err) || move_nodes(s->m, err) || add_pending(s, false, err) ||
	    add_pending(s, true, err))
		return err->code;
	set_partitions(s, NULL);
	move_report("Queue:    %u running and %u pending jobs copied, %u left out", s->running, s->pending,
		    s->omitted);
	if (s->started < s->running)
		move_report(
		    "          %u jobs that run in Slurm have not started here; muster why has the cause",
		    s->running - s->started);
	return 0;
}

int move_snapshot(struct move *m, struct mu_err *err)
{
	struct snapshot s = {.m = m};

	progress_begin("Copying Slurm's queue");
	int code = copy_queue(&s, err);

	progress_end();
	queue_done(&s.q);
	return code;
}
