/* cli/queue/scancel.c: ends jobs and steps, or sends them signals. All jobs and array tasks go out in one
 * request. A request names only one step, so steps follow it. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/active_config.h"
#include "cli/client/ask.h"
#include "cli/client/caller.h"
#include "cli/client/door.h"
#include "cli/client/event_request.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/client/safe_text.h"
#include "cli/format/array.h"
#include "cli/format/clusters.h"
#include "cli/format/column.h"
#include "cli/format/sluid.h"
#include "cli/args/filter.h"
#include "cli/args/option.h"
#include "cli/client/query.h"
#include "cli/client/query_fields.h"
#include "cli/queue/scancel.h"
#include "cli/submit/host_file.h"
#include "proto/base/map.h"
#include "proto/base/printable.h"
#include "proto/config/beside_slurm.h"
#include "proto/config/keys.h"
#include "proto/schema/pb.h"
#include "proto/value/hostlist.h"
#include "proto/value/returned.h"
#include "proto/value/signals.h"
#include "proto/value/states.h"

enum { BATCH_ONLY = 1, FULL = 2 };
enum { EXIT_ACCESS_DENIED = 210, EXIT_NO_SCRIPT = 217, EXIT_WRONG_USER = 218, EXIT_HET_COMPONENT = 60 /* as Slurm */ };
enum { EXIT_NO_STEP = 225 };

/* The IDs of the command line that have one job number. */
struct id_link {
	size_t index;
	struct id_link *next;
};

struct step {
	uint32_t job, step;
};

struct scancel {
	struct cli *cli;
	const struct cli_args *args;
	Mu__Query query;
	uint32_t signal, flags;
	uint32_t signal_given; /* 0: none. SIGNAL is 0 for one that cancels the job */
	bool ask, filtered;
	bool has_cancelled; /* a request to cancel jobs was accepted */
	struct cli_job_id *id;
	size_t ids;
	struct mu_map id_links; /* job number -> struct id_link */
	size_t *candidate;	/* see find_candidates */
	struct mu_buf steps;	/* struct step, still to be sent */
	int exit_code;
	uint32_t het_job; /* its first component was just chosen or declined, which decides for the others */
	uint32_t *retry; /* pending jobs to signal again; NULL: they are reported instead */
	size_t retries;
	const Mu__ConfigRow *active; /* NULL until it is needed */
};

/* "5", "5.0", "5.batch", and "5_[1-3]" if the command line named those tasks. */
static const char *id_text(const struct scancel *s, uint32_t job, bool has_step, uint32_t step)
{
	struct mu_arena *a = &s->cli->arena;

	if (has_step && mu_step_name(step))
		return mu_arena_printf(a, "%u.%s", job, mu_step_name(step));
	if (has_step)
		return mu_arena_printf(a, "%u.%u", job, step);
	if (s->ids == 1 && (s->id[0].has_component || s->id[0].job == job))
		return cli_job_id_text(a, s->id);
	return mu_arena_printf(a, "%u", job);
}

static void announce(const struct scancel *s, const char *name, bool has_step)
{
	const char *kind = has_step		    ? "step"
			   : s->flags == BATCH_ONLY ? "batch job"
			   : s->flags == FULL	    ? "full job"
						    : "job";

	if (!s->cli->verbose || s->cli->quiet)
		return;
	if (s->signal_given)
		cli_say(s->cli, "Signal %u to %s %s", s->signal_given, kind, name);
	else
		cli_say(s->cli, "Terminating %s %s", has_step ? "step" : "job", name);
}

/* A held job will not start soon, and the running tasks of an array must not be signalled twice. */
static bool is_worth_retrying(struct scancel *s, uint32_t job)
{
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_JOBS);
	void **rows;
	size_t count;

	query.has_slim = query.slim = 1;
	cli_filter_job(s->cli, &query, job);
	if (cli_query_all(s->cli, &query, &mu__job_row__descriptor, &rows, &count, &(struct mu_err){0}) || !count)
		return false;
	const Mu__JobRow *row = rows[0];

	return row->priority && !row->array_job;
}

/* A cluster that shares its users with a Slurm leaves the lower IDs to that. */
static bool may_have_slurm(struct scancel *s)
{
	if (!s->active && muster_held_config(s->cli, &s->active, &(struct mu_err){0}))
		return false;
	return s->active->config->first_job_id > 1;
}

/* Jobs return to Slurm when all partitions are inactive. */
static bool is_closed(struct scancel *s)
{
	Mu__PartitionRow **rows;
	size_t count;

	if (cli_query_rows(s->cli, MU__WHAT__WHAT_PARTITIONS, &mu__partition_row__descriptor, (void ***)&rows, &count,
			   &(struct mu_err){0}))
		return false;
	for (size_t i = 0; i < count; i++)
		if (!mu_list_has(rows[i]->conf->state, "INACTIVE"))
			return false;
	return count > 0;
}

/* Filters select only the jobs of this cluster. */
static void warn_of_slurm(struct scancel *s)
{
	if (cli_caller() || !may_have_slurm(s))
		return;
	if (is_closed(s))
		cli_warning(s->cli, "jobs that have returned to Slurm are not affected; log in again to cancel those");
	else if (mu_conf_is_beside_slurm(s->active->config))
		cli_warning(s->cli, "jobs in Slurm are not affected; use in-slurm scancel for those");
}

/* The ID in Slurm of a job that has returned to it, or 0. */
static uint32_t find_returned(struct scancel *s, uint32_t job)
{
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_ACCT);
	uint32_t slurm_id = 0;
	void **rows;
	size_t count;

	query.job = &job;
	query.n_job = 1;
	if (cli_query_all(s->cli, &query, &mu__hist_row__descriptor, &rows, &count, &(struct mu_err){0}))
		return 0;
	for (size_t i = 0; i < count && !slurm_id; i++) {
		const Mu__HistRow *row = rows[i];

		if (row->job)
			slurm_id = mu_job_returned_as(row->job);
	}
	return slurm_id;
}

/* For a JOB that this cluster does not have, or that has ended here. Returns whether it may be in Slurm. */
static bool complain_of_slurm(struct scancel *s, uint32_t job)
{
	if (!may_have_slurm(s))
		return false;
	uint32_t slurm_id = find_returned(s, job);

	if (slurm_id)
		cli_error(s->cli, "Kill job error on job id %u: it has returned to Slurm as job %u; log in again, and cancel that",
			  job, slurm_id);
	else if (mu_conf_is_slurm_job_id(s->active->config, job))
		cli_error(s->cli, "Kill job error on job id %u: that is the ID of a job in Slurm; use in-slurm scancel", job);
	else
		return false;
	return true;
}

static void complain(struct scancel *s, uint32_t job, bool has_step, uint32_t step, int code,
		     const char *text)
{
	bool gone = code == MU_EALREADYDONE || code == MU_EJOBID;
	bool checks_ids = s->ask || (gone && (s->filtered || s->signal_given) && !cli_caller());
	bool checks_step = has_step && !cli_caller();
	/* Slurm looks such jobs up first, and an ID of the command line that names no active one is an error. */
	bool looked_up = (checks_ids || checks_step) && s->ids;
	/* Otherwise a job that is over already is no failure, and is told only to those who watch. */
	bool over = gone && !looked_up && (code == MU_EALREADYDONE || !has_step);

	if (gone && complain_of_slurm(s, job)) {
		s->exit_code = 1;
		return;
	}
	if (code == MU_EPENDING && has_step && !s->signal) /* As in Slurm, there is nothing to cancel. */
		return;
	if (code == MU_EPERM && checks_step) {
		cli_error(s->cli, "Kill job error on job step id %u: %s", job, mu_strerror(MU_EUSER));
		s->exit_code = EXIT_WRONG_USER;
		return;
	}
	if (gone && looked_up) {
		code = MU_EJOBID;
		text = NULL;
	}
	if (code == MU_EPENDING && !has_step && s->retry && s->retries < s->ids && is_worth_retrying(s, job)) {
		s->retry[s->retries++] = job;
		return;
	}
	if (!over)
		s->exit_code = code == MU_EPERM ? EXIT_ACCESS_DENIED : code == MU_EHETPART ? EXIT_HET_COMPONENT : 1;
	if ((gone && s->cli->quiet) || (over && !s->cli->verbose))
		return;
	cli_error(s->cli, "Kill job error on job %sid %s: %s", has_step ? "step " : "",
		  id_text(s, job, has_step, step), text && *text ? text : mu_strerror(code));
}

/* Jobs, and tasks of arrays, that one request names. */
struct victims {
	uint32_t *job;
	size_t count;
	Mu__ArrayTasks **some;
	size_t n_some;
};

static int ask_kill(struct scancel *s, const struct victims *v, bool has_step, uint32_t step, Mu__Reply **ret,
		    struct mu_err *err)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__KillAsk ask = MU__KILL_ASK__INIT;
	Mu__JobSignal what = MU__JOB_SIGNAL__INIT;
	bool cancels = !s->signal && !has_step;

	what.job = v->job;
	what.n_job = v->count;
	what.some = v->some;
	what.n_some = v->n_some;
	what.has_signal = what.has_flags = 1;
	what.signal = s->signal;
	what.flags = s->flags;
	if (cancels)
		what.flags |= s->has_cancelled ? MU_SIGNAL_LATER_PART : MU_SIGNAL_FIRST_PART;
	if (cancels && s->signal_given && !cli_caller())
		what.flags |= MU_SIGNAL_KILL_NAMED;
	what.has_step = has_step;
	what.step = step;
	what.has_cron = what.cron = cli_args_has(s->args, OPT_cron);
	ask.signal = &what;
	request.ask_case = MU__REQUEST__ASK_KILL;
	request.kill = &ask;
	int rc = cli_ask(s->cli, &request, ret, err);

	if (!rc && cancels && !(*ret)->code)
		s->has_cancelled = true;
	return rc;
}

/* REPLY is NULL if the request failed with ERR. */
static void report(struct scancel *s, const struct victims *v, bool has_step, uint32_t step,
		   const Mu__Reply *reply, const struct mu_err *err)
{
	if (!reply) {
		cli_error(s->cli, "Kill job error on job id %u: %s", v->count ? v->job[0] : v->some[0]->job,
			  err->text);
		s->exit_code = 1;
		return;
	}
	if (reply->code && !reply->n_verdict) {
		for (size_t i = 0; i < v->count; i++)
			complain(s, v->job[i], has_step, step, reply->code, reply->text);
		for (size_t i = 0; i < v->n_some; i++)
			complain(s, v->some[i]->job, has_step, step, reply->code, reply->text);
	}
	for (size_t i = 0; i < reply->n_verdict; i++) {
		if (reply->verdict[i]->code)
			complain(s, reply->verdict[i]->job, has_step, step, reply->verdict[i]->code,
				 reply->verdict[i]->text);
	}
}

static void send_request(struct scancel *s, const struct victims *v, bool has_step, uint32_t step)
{
	struct mu_err err = {0};
	Mu__Reply *reply = NULL;
	int rc = ask_kill(s, v, has_step, step, &reply, &err);

	report(s, v, has_step, step, rc ? NULL : reply, &err);
}

static void send_jobs(struct scancel *s, struct victims v)
{
	if (v.count || v.n_some)
		send_request(s, &v, false, 0);
}

/* A job that has ended is left to the signal's request, which reports it. */
static bool set_admin_comment(struct scancel *s, uint32_t job, char *tasks)
{
	Mu__Event event = MU__EVENT__INIT;
	Mu__JobUpdate update = MU__JOB_UPDATE__INIT;
	Mu__JobSpec spec = MU__JOB_SPEC__INIT;
	struct mu_err err = {0};

	spec.admin_comment = (char *)cli_args_value(s->args, OPT_admin_comment);
	update.has_job = 1;
	update.job = job;
	update.tasks = tasks;
	update.spec = &spec;
	event.kind_case = MU__EVENT__KIND_JOB_UPDATE;
	event.job_update = &update;
	int rc = cli_ask_done(s->cli, cli_event_request(s->cli, &event), NULL, &err);

	if (!rc || rc == MU_EJOBID || rc == MU_EALREADYDONE)
		return true;
	cli_error(s->cli, "Cannot set --admin-comment on job %u, so no job was signalled: %s", job, err.text);
	s->exit_code = 1;
	return false;
}

static bool set_admin_comments(struct scancel *s, const struct victims *v)
{
	for (size_t i = 0; i < v->count; i++)
		if (!set_admin_comment(s, v->job[i], NULL))
			return false;
	for (size_t i = 0; i < v->n_some; i++)
		if (!set_admin_comment(s, v->some[i]->job, v->some[i]->tasks))
			return false;
	return true;
}

static bool may_be_listed_as_running(struct scancel *s, struct step step)
{
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_STEPS);
	uint32_t running = JOB_RUNNING;
	void **rows;
	size_t count;

	query.state = &running;
	query.n_state = 1;
	cli_filter_job(s->cli, &query, step.job);
	if (cli_query_all(s->cli, &query, &mu__step_row__descriptor, &rows, &count, &(struct mu_err){0}))
		return true;
	for (size_t i = 0; i < count; i++) {
		const Mu__StepRow *row = rows[i];

		if (row->job == step.job && row->step == step.step)
			return true;
	}
	return false;
}

static int ask_first_node(struct scancel *s, const struct cli_job *job, const Mu__AttachAsk *ask)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf body = {0};
	MU_CLEANUP(stream_reader_free) struct stream_reader reader = {0};
	Mu__StepGranted *answer;
	int fd = -1;

	mu_pb_pack(&ask->base, &body);
	int rc = cli_door_ask(s->cli, job, &job->first, STREAM_ATTACH, (struct mu_view){body.data, body.len}, &fd,
			      &reader, &answer, &(struct mu_err){0});

	if (!rc)
		close(fd);
	return rc;
}

/* The controllers hear of a step a moment after its start, so only the job's first node can tell that there is none.
 * False if in doubt. */
static bool is_missing(struct scancel *s, struct step step)
{
	Mu__AttachAsk look = MU__ATTACH_ASK__INIT;
	struct cli_job job = {.job = step.job};
	struct mu_err err = {0};

	if (mu_step_name(step.step) || may_be_listed_as_running(s, step) || cli_job_ask(s->cli, &job, 2, 0, &err) ||
	    cli_job_check_started(job.row, &err) || cli_job_door(s->cli, &job, &err))
		return false;
	look.has_job = look.has_step = look.has_look_only = look.look_only = 1;
	look.job = step.job;
	look.step = step.step;
	return ask_first_node(s, &job, &look) == MU_EJOBID;
}

/* As in Slurm, a missing step is an error only without --signal, and --quiet does not hide it. */
static void send_step(struct scancel *s, struct step step)
{
	if (s->signal_given || cli_caller() || !is_missing(s, step)) {
		send_request(s, &(struct victims){.job = &step.job, .count = 1}, true, step.step);
		return;
	}
	cli_error(s->cli, "Kill job error on job step id %u: %s", step.job, mu_strerror(MU_EJOBID));
	s->exit_code = EXIT_NO_STEP;
}

/* The end of a step can end its job, and so let a job start that is to be cancelled. So the steps come last. */
static void send_all(struct scancel *s, struct victims v)
{
	struct step *steps = (struct step *)s->steps.data;

	if (cli_args_has(s->args, OPT_admin_comment) && !set_admin_comments(s, &v))
		return;
	send_jobs(s, v);
	for (size_t i = 0; i < s->steps.len / sizeof *steps; i++)
		send_step(s, steps[i]);
	mu_buf_free(&s->steps);
}

static void add_step(struct scancel *s, uint32_t job, uint32_t step)
{
	mu_buf_add(&s->steps, &(struct step){job, step}, sizeof(struct step));
}

static struct victims room_for(struct scancel *s, size_t count)
{
	return (struct victims){.job = mu_arena_alloc(&s->cli->arena, (count + 1) * sizeof(uint32_t)),
				.some =
				    mu_arena_alloc(&s->cli->arena, (count + 1) * sizeof(Mu__ArrayTasks *))};
}

/* A row's own tasks only: its number may be the array's, which stands for all. */
static void add_row(struct scancel *s, struct victims *v, const Mu__JobRow *j)
{
	if (j->array_job)
		v->some[v->n_some++] = cli_array_tasks(&s->cli->arena, j);
	else
		v->job[v->count++] = j->id;
}

static const char *name_of(const struct scancel *s, const Mu__JobRow *j)
{
	struct mu_buf name MU_CLEANUP(mu_buf_free) = {0};

	if (j->het_job == j->id)
		return mu_arena_printf(&s->cli->arena, "%u", j->id);
	cli_job_name(j, &name);
	return mu_arena_strdup(&s->cli->arena, (char *)name.data);
}

static bool confirm(const struct scancel *s, const Mu__JobRow *j, bool has_step, uint32_t step)
{
	char answer[64];
	const char *name = cli_job_spec(j)->name ? cli_job_spec(j)->name : "",
		   *partition = j->partition ? j->partition : "";

	if (!s->ask)
		return true;
	do {
		if (has_step)
			fprintf(s->cli->out, "Cancel step_id=%s name=%s partition=%s [y/n]? ", id_text(s, j->id, true, step), name,
			       partition);
		else
			fprintf(s->cli->out, "Cancel job_id=%s name=%s partition=%s [y/n]? ", name_of(s, j), name, partition);
		fflush(s->cli->out);
		if (!fgets(answer, sizeof answer, stdin))
			return false;
	} while (!strchr("yYnN", answer[0]));
	return answer[0] == 'y' || answer[0] == 'Y';
}

static void say_none(const struct scancel *s)
{
	static const struct {
		int option;
		const char *name;
	} names[] = {{OPT_list_account, "account"},   {OPT_list_name, "job_name"},
		     {OPT_jobname, "job_name"},	      {OPT_list_partition, "partition"},
		     {OPT_list_qos, "qos"},	      {OPT_list_reservation, "reservation"},
		     {OPT_kill_state, "state"},	      {OPT_list_user, "user_name"},
		     {OPT_list_nodelist, "nodelist"}, {OPT_wckey, "wckey"}};
	struct mu_buf text MU_CLEANUP(mu_buf_free) = {0};

	if (!s->cli->verbose)
		return;
	for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
		const char *value = cli_args_value(s->args, names[i].option);

		if (value)
			mu_buf_printf(&text, " %s=%s", names[i].name, value);
	}
	if (cli_args_has(s->args, OPT_me))
		mu_buf_str(&text, " user_name=me");
	cli_error(s->cli, "No active jobs match ALL job filters, including:%s ",
		  text.data ? (char *)text.data : "");
}

/* A job that waits in several partitions is selected only if the filter names them all. */
static bool in_partitions(const struct scancel *s, const Mu__JobRow *j)
{
	size_t count = 0, named = 0;
	char **own = s->query.n_partition && j->partition ? cli_split(&s->cli->arena, j->partition, &count) : NULL;

	for (size_t i = 0; i < count; i++) {
		size_t k = 0;

		while (k < s->query.n_partition && strcmp(own[i], s->query.partition[k]) != 0)
			k++;
		named += k < s->query.n_partition;
	}
	return named == count;
}

static bool row_wanted(const struct scancel *s, const Mu__JobRow *j)
{
	const char *reservation = cli_args_value(s->args, OPT_list_reservation),
		   *wckey = cli_args_value(s->args, OPT_wckey);

	if (mu_job_state_ended(j->state) || !in_partitions(s, j))
		return false;
	/* Clearing one's queue must cost no service its replicas, or the places that it hands to them. */
	if (!s->ids && cli_args_has(s->args, OPT_kill_state) && j->state == JOB_PENDING && (j->service || j->replica))
		return false;
	if (reservation && !cli_in_list(reservation, cli_job_spec(j)->reservation))
		return false;
	return !wckey || cli_in_list(wckey, cli_job_spec(j)->wckey);
}

/* Indexes the IDs of the command line, and restricts the query to them. */
static void index_ids(struct scancel *s)
{
	struct mu_arena *a = &s->cli->arena;

	s->candidate = mu_arena_alloc(a, (s->ids + 1) * sizeof *s->candidate);
	for (size_t k = s->ids; k--;) {
		struct id_link link = {k, mu_map_get_u64(&s->id_links, s->id[k].job)};

		mu_map_put_u64(&s->id_links, s->id[k].job, mu_arena_dup(a, &link, sizeof link));
	}
	for (size_t k = 0; k < s->ids; k++)
		cli_filter_id(s->cli, &s->query, &s->id[k]);
}

/* Puts the indexes of the IDs that may name J into s->candidate, and returns their number. */
static size_t find_candidates(struct scancel *s, const Mu__JobRow *j)
{
	uint32_t family = j->het_job ? j->het_job : cli_job_family(j);
	size_t count = 0;

	for (struct id_link *link = mu_map_get_u64(&s->id_links, j->id); link; link = link->next)
		s->candidate[count++] = link->index;
	if (family == j->id)
		return count;
	for (struct id_link *link = mu_map_get_u64(&s->id_links, family); link; link = link->next)
		s->candidate[count++] = link->index;
	return count;
}

/* Adds what of J was named to V, or to the steps. */
static void look_at(struct scancel *s, struct victims *v, Mu__JobRow *j)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf whole = {0};
	size_t candidates = find_candidates(s, j), n = 0;

	for (size_t i = 0; i < candidates; i++) {
		const struct cli_job_id *id = &s->id[s->candidate[i]];

		if (!id->has_step) {
			mu_buf_add(&whole, id, sizeof *id);
			n++;
		} else if (cli_id_names(id, j) && confirm(s, j, true, id->step)) {
			announce(s, id_text(s, j->id, true, id->step), true);
			add_step(s, j->id, id->step);
		}
	}
	if (s->ids)
		j = n ? cli_job_named(&s->cli->arena, j, (struct cli_job_id *)whole.data, n) : NULL;
	if (!j || (j->het_offset && j->het_job == s->het_job))
		return;
	s->het_job = j->het_offset ? 0 : j->het_job;
	if (confirm(s, j, false, 0)) {
		announce(s, name_of(s, j), false);
		add_row(s, v, j);
	}
}

/* Ids that name no job, or one that is over. */
static void say_over(struct scancel *s, Mu__JobRow *const *rows, size_t count)
{
	bool *found = mu_arena_alloc(&s->cli->arena, s->ids + 1);
	bool *alive = mu_arena_alloc(&s->cli->arena, s->ids + 1);

	for (size_t i = 0; i < count; i++) {
		for (size_t n = find_candidates(s, rows[i]); n--;) {
			size_t k = s->candidate[n];

			if (alive[k] || !cli_id_names(&s->id[k], rows[i]))
				continue;
			found[k] = true;
			alive[k] = !mu_job_state_ended(rows[i]->state);
		}
	}
	for (size_t k = 0; k < s->ids; k++)
		if (!alive[k])
			complain(s, s->id[k].job, false, 0, found[k] ? MU_EALREADYDONE : MU_EJOBID, NULL);
}

/* An active job that the filters leave out is no error, so the IDs are looked up without them. */
static void say_over_unfiltered(struct scancel *s)
{
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_JOBS);
	void **rows = NULL;
	size_t count = 0;

	query.has_slim = query.slim = 1;
	query.job = s->query.job;
	query.n_job = s->query.n_job;
	cli_job_fields_add(&query, "", &s->cli->arena);
	int rc = cli_query_all(s->cli, &query, &mu__job_row__descriptor, &rows, &count, &(struct mu_err){0});

	if (!rc || rc == MU_EJOBID)
		say_over(s, (Mu__JobRow *const *)rows, rc ? 0 : count);
}

struct encoded_rows {
	struct mu_arena *arena;
	struct mu_buf views;
};

static void keep_encoded(void *arg, struct mu_view row)
{
	struct encoded_rows *rows = arg;

	row.data = mu_arena_dup(rows->arena, row.data, row.len);
	mu_buf_add(&rows->views, &row, sizeof row);
}

/* Jobs are looked at first: filters or questions. A decoded row takes 2 KiB, so rows are kept only if IDs were given. */
static void by_query(struct scancel *s)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena decoded = {0};
	struct encoded_rows encoded = {.arena = &s->cli->arena};
	struct mu_err err = {0};
	int rc = cli_query(s->cli, &s->query, keep_encoded, &encoded, &err);
	MU_CLEANUP(mu_buf_free) struct mu_buf views = encoded.views;
	size_t count = rc ? 0 : views.len / sizeof(struct mu_view);

	if (rc && err.code != MU_EJOBID) {
		cli_error(s->cli, "%s", err.text);
		s->exit_code = 1;
		return;
	}
	if (s->filtered && s->ids && !cli_caller())
		say_over_unfiltered(s);
	struct victims v = room_for(s, count);
	Mu__JobRow **rows = mu_arena_alloc(&s->cli->arena, (count + 1) * sizeof(Mu__JobRow *));

	for (size_t i = 0; i < count; i++) {
		if (!s->ids)
			mu_arena_reset(&decoded);
		rows[i] = cli_unpack(s->cli, &mu__job_row__descriptor, ((struct mu_view *)views.data)[i], &decoded);
		if (!rows[i]) {
			cli_error(s->cli, "Malformed row in the controller's reply");
			s->exit_code = 1;
			return;
		}
		if (row_wanted(s, rows[i]))
			look_at(s, &v, rows[i]);
	}
	send_all(s, v);
	if (!count && s->filtered)
		say_none(s);
	if (!s->filtered)
		say_over(s, rows, count);
}

/* A signal for a pending job is repeated for 95 seconds, as in Slurm. REST requests do not wait. */
static void send_until_started(struct scancel *s, struct victims v)
{
	enum { FIRST_PAUSE_SEC = 5, LAST_PAUSE_SEC = 14 };

	for (unsigned pause_sec = FIRST_PAUSE_SEC;; pause_sec++) {
		s->retry = pause_sec <= LAST_PAUSE_SEC && !cli_caller() ? room_for(s, s->ids).job : NULL;
		s->retries = 0;
		send_all(s, v);
		if (!s->retries)
			return;
		v = (struct victims){.job = s->retry, .count = s->retries};
		sleep(pause_sec);
	}
}

/* The controllers accept a signal for the batch shell of a job that has none. */
static void report_missing_scripts(struct scancel *s, const struct victims *v)
{
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_JOBS);
	void **rows;
	size_t count;

	query.has_slim = query.slim = 1;
	query.job = v->job;
	query.n_job = v->count;
	cli_job_fields_add(&query, "spec.batch", &s->cli->arena);
	if (cli_query_all(s->cli, &query, &mu__job_row__descriptor, &rows, &count, &(struct mu_err){0}))
		return;
	for (size_t i = 0; i < count; i++) {
		const Mu__JobRow *row = rows[i];

		if (row->state != JOB_RUNNING || row->het_offset || (row->spec && row->spec->batch))
			continue;
		cli_error(s->cli, "Kill job error on job id %u: Job script not specified", row->id);
		s->exit_code = EXIT_NO_SCRIPT;
	}
}

static void by_ids(struct scancel *s)
{
	struct victims v = room_for(s, s->ids);

	for (size_t i = 0; i < s->ids; i++) {
		const struct cli_job_id *id = &s->id[i];

		struct mu_err err = {0};
		uint32_t job;

		if (cli_component(s->cli, id, &job, &err)) {
			complain(s, id->job, false, 0, err.code, err.text);
			continue;
		}
		announce(s, id->has_step ? id_text(s, job, true, id->step) : cli_job_id_text(&s->cli->arena, id),
			 id->has_step);
		if (id->has_step)
			add_step(s, job, id->step);
		else if (id->has_task)
			v.some[v.n_some++] = cli_array_some(&s->cli->arena, id);
		else
			v.job[v.count++] = job;
	}
	send_until_started(s, v);
	if (s->flags == BATCH_ONLY && s->signal && v.count && !s->exit_code)
		report_missing_scripts(s, &v);
}

/* A step of a task is known by the task's own number. */
static bool names_task_step(const struct scancel *s)
{
	for (size_t i = 0; i < s->ids; i++)
		if (s->id[i].has_task && s->id[i].has_step)
			return true;
	return false;
}

static int read_words(struct scancel *s, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf ids = {0};

	for (size_t i = 0; i < s->args->word_count; i++) {
		size_t count;
		char **words = cli_split_ids(&s->cli->arena, s->args->words[i], &count);

		for (size_t k = 0; k < count; k++) {
			struct cli_job_id id = {0};

			if (cli_job_id_or_sluid(&s->cli->arena, words[k], &id, err))
				return err->code;
			mu_buf_add(&ids, &id, sizeof id);
		}
	}
	s->id = mu_arena_dup(&s->cli->arena, ids.data, ids.len);
	s->ids = ids.len / sizeof *s->id;
	return 0;
}

/* Drops the SLUIDs of runs that are over. Returns false if no ID is left: the filters alone would select other jobs. */
static bool resolve_sluids(struct scancel *s)
{
	size_t given = s->ids;

	s->ids = 0;
	for (size_t i = 0; i < given; i++) {
		struct mu_err err = {0};

		if (!cli_sluid_resolve(s->cli, &s->id[i], &err)) {
			s->id[s->ids++] = s->id[i];
		} else if (err.code != MU_EJOBID || !s->cli->quiet) {
			cli_error(s->cli, "%s", err.text);
			s->exit_code = 1;
		}
	}
	return s->ids || !given;
}

/* A list with a slash is the name of a file of nodes. */
static int filter_nodes(struct scancel *s, const char *list, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf folded = {0};
	char **names;
	size_t count;

	if (!strchr(list, '/'))
		return cli_filter_nodes(s->cli, list, true, &s->query, err);
	if (cli_host_file(list, &s->cli->arena, &names, &count, err))
		return err->code;
	if (!count)
		return mu_fail(err, MU_EINVAL, "%s contains no node names", list);
	mu_hostlist_fold((const char *const *)names, count, &folded);
	return cli_filter_nodes(s->cli, (char *)folded.data, true, &s->query, err);
}

static int prepare(struct scancel *s, struct mu_err *err)
{
	static const uint32_t alive[] = {JOB_PENDING,	  JOB_RUNNING,	    JOB_SUSPENDED,    JOB_COMPLETING,
					 JOB_CONFIGURING, JOB_REQUEUE_HOLD, JOB_SPECIAL_EXIT, JOB_STOPPED};
	static const int filters[] = {OPT_list_account,	 OPT_list_name,
				      OPT_jobname,	 OPT_list_partition,
				      OPT_list_qos,	 OPT_list_reservation,
				      OPT_kill_state,	 OPT_list_user,
				      OPT_list_nodelist, OPT_me,
				      OPT_wckey};
	const char *signal = cli_args_value(s->args, OPT_kill_signal),
		   *states = cli_args_value(s->args, OPT_kill_state);
	int rc = 0;

	s->query = (Mu__Query)MU__QUERY__INIT;
	s->query.has_what = s->query.has_slim = s->query.slim = 1;
	s->query.what = MU__WHAT__WHAT_JOBS;
	cli_job_fields_add(&s->query, "partition spec.name spec.reservation spec.wckey service replica", &s->cli->arena);
	for (size_t i = 0; i < sizeof filters / sizeof *filters; i++) {
		const struct cli_given *g = cli_args_last(s->args, filters[i]);

		/* An empty word is an unset variable of a script, not "all of them". */
		if (g && g->value && !g->value[strspn(g->value, ", ")])
			return mu_fail(err, MU_EINVAL, "Invalid --%s specification: \"%s\"", g->option->name,
				       g->value);
		s->filtered = s->filtered || g;
	}
	s->ask = cli_args_has(s->args, OPT_interactive);
	if (cli_args_has(s->args, OPT_kill_batch))
		s->flags = BATCH_ONLY;
	if (cli_args_has(s->args, OPT_full))
		s->flags = FULL;
	for (size_t i = 0; i < s->args->word_count; i++)
		if (!s->args->words[i][strspn(s->args->words[i], ", ")])
			return mu_fail(err, MU_EINVAL, "Invalid job id %s", s->args->words[i]);
	if (!s->args->word_count && !s->filtered)
		return mu_fail(err, MU_EINVAL, "No job identification provided");
	if (signal && cli_signal_parse(signal, &s->signal, err))
		return mu_fail(err, MU_ESYNTAX, "Unknown job signal: %s", signal);
	s->signal_given = s->signal;
	/* KILL for a job as a whole is its end, and is recorded as a cancellation. */
	if (s->signal == 9 && !(s->flags & BATCH_ONLY))
		s->signal = 0;
	if (!rc)
		rc = read_words(s, err);
	if (!rc) /* one option of --wckey is shared with submitters and has no field in a query */
		rc = cli_filter_query(s->cli, s->args, &s->query, err);
	if (!rc && states && cli_filter_states(s->cli, states, &s->query, err))
		rc = mu_fail(err, MU_ESYNTAX,
			     "Invalid job state specified: %s\nValid job states are PENDING, RUNNING, and SUSPENDED", states);
	if (!rc && s->filtered && !s->query.n_state) {
		s->query.n_state = sizeof alive / sizeof *alive;
		s->query.state = mu_arena_dup(&s->cli->arena, alive, sizeof alive);
	}
	if (!rc && cli_args_has(s->args, OPT_list_nodelist))
		rc = filter_nodes(s, cli_args_value(s->args, OPT_list_nodelist), err);
	return rc;
}

static int run(struct cli *c, const struct cli_args *args, bool first)
{
	struct scancel s = {.cli = c, .args = args};
	struct mu_err err = {0};

	if (prepare(&s, &err)) {
		char *rest = err.text, *line;

		while ((line = strsep(&rest, "\n"))) {
			if (err.code == MU_ESYNTAX) {
				line[mu_mask_unprintable(line, strlen(line), false)] = 0;
				cli_message(c, "%s\n", line);
			} else {
				cli_error(c, "%s", line);
			}
		}
		return 1;
	}
	if (!resolve_sluids(&s))
		return s.exit_code;
	if (s.filtered || s.ask || names_task_step(&s)) {
		index_ids(&s);
		by_query(&s);
	} else {
		by_ids(&s);
	}
	if (!s.ids)
		warn_of_slurm(&s);
	mu_map_clear(&s.id_links);
	mu_buf_free(&s.steps);
	return s.exit_code;
}

int cli_scancel(struct cli *c, int argc, char **argv)
{
	struct cli_args args = {0};
	int rc;

	if (cli_begin(c, argc, argv, false, &args, &rc))
		return rc;
	return cli_each_cluster(c, &args, run);
}
