/* cli/scontrol/scontrol_job.c: the verbs of scontrol that act on jobs, wait for one, or write its script. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>
#include <unistd.h>

#include "cli/client/active_config.h"
#include "cli/client/ask.h"
#include "cli/client/blob.h"
#include "cli/client/caller.h"
#include "cli/client/door.h"
#include "cli/client/event_request.h"
#include "cli/client/host.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/format/array.h"
#include "cli/format/column.h"
#include "cli/args/filter.h"
#include "cli/client/safe_text.h"
#include "cli/format/sluid.h"
#include "cli/scontrol/job_outcome.h"
#include "cli/scontrol/release_restored.h"
#include "cli/scontrol/scontrol.h"
#include "proto/schema/event_type.h"
#include "proto/schema/pb.h"
#include "proto/value/errand.h"
#include "proto/value/restore_hold.h"
#include "proto/value/states.h"

int scontrol_ids(struct scontrol *s, char **words, size_t count, struct cli_job_id **ret, size_t *ret_count,
		 struct mu_err *err)
{
	struct mu_arena *a = &s->cli->arena;
	size_t cap = 1, n = 0;
	struct cli_job_id *id;

	for (size_t i = 0; i < count; i++) {
		cap++;
		for (const char *p = words[i]; *p; p++)
			cap += *p == ',';
	}
	id = mu_arena_alloc(a, cap * sizeof *id);
	for (size_t i = 0; i < count; i++) {
		size_t pieces;
		const char *text = strncasecmp(words[i], "jobid=", 6) == 0 ? words[i] + 6 : words[i];
		char **list = cli_split(a, text, &pieces);

		for (size_t k = 0; k < pieces; k++) {
			char *word = list[k];

			while (strchr(word, '[') && !strchr(word, ']') && k + 1 < pieces)
				word = mu_arena_printf(a, "%s,%s", word, list[++k]);
			if (cli_job_id_or_sluid(a, word, &id[n], NULL))
				return mu_fail(err, MU_EJOBID, "Invalid job id specified for job %s", word);
			if (cli_sluid_resolve(s->cli, &id[n++], err))
				return err->code;
		}
	}
	if (count && !n)
		return mu_fail(err, MU_EJOBID, "Invalid job id specified");
	*ret = id;
	*ret_count = n;
	return 0;
}

static Mu__Event *new_event(struct mu_arena *a)
{
	Mu__Event *e = mu_arena_alloc(a, sizeof *e);

	mu__event__init(e);
	return e;
}

static int send_event(struct scontrol *s, Mu__Event *event, Mu__Reply **ret, struct mu_err *err)
{
	return cli_ask(s->cli, cli_event_request(s->cli, event), ret, err);
}

static enum job_action action_of(const char *verb)
{
	if (strcmp(verb, "top") == 0)
		return JOB_ACTION_TOP;
	if (strcmp(verb, "suspend") == 0)
		return JOB_ACTION_SUSPEND;
	if (strcmp(verb, "resume") == 0)
		return JOB_ACTION_RESUME;
	return strncmp(verb, "requeue", strlen("requeue")) == 0 ? JOB_ACTION_REQUEUE : JOB_ACTION_HOLD;
}

static void fill_event(struct scontrol *s, const char *verb, uint32_t *jobs, size_t count,
		       Mu__ArrayTasks **some, size_t n_some, Mu__Event *e)
{
	struct mu_arena *a = &s->cli->arena;

	if (strcmp(verb, "top") == 0) {
		Mu__JobTop *t = mu_arena_alloc(a, sizeof *t);

		mu__job_top__init(t);
		t->job = jobs;
		t->n_job = count;
		e->kind_case = MU__EVENT__KIND_JOB_TOP;
		e->job_top = t;
	} else if (strcmp(verb, "suspend") == 0 || strcmp(verb, "resume") == 0) {
		Mu__JobSuspend *p = mu_arena_alloc(a, sizeof *p);

		mu__job_suspend__init(p);
		p->job = jobs;
		p->n_job = count;
		p->some = some;
		p->n_some = n_some;
		p->has_resume = 1;
		p->resume = strcmp(verb, "resume") == 0;
		e->kind_case = MU__EVENT__KIND_JOB_SUSPEND;
		e->job_suspend = p;
	} else if (strcmp(verb, "requeue") == 0 || strcmp(verb, "requeuehold") == 0) {
		Mu__JobRequeue *q = mu_arena_alloc(a, sizeof *q);

		mu__job_requeue__init(q);
		q->job = jobs;
		q->n_job = count;
		q->some = some;
		q->n_some = n_some;
		q->has_hold = 1;
		q->hold = strcmp(verb, "requeuehold") == 0;
		e->kind_case = MU__EVENT__KIND_JOB_REQUEUE;
		e->job_requeue = q;
	} else {
		Mu__JobHold *h = mu_arena_alloc(a, sizeof *h);

		mu__job_hold__init(h);
		h->job = jobs;
		h->n_job = count;
		h->some = some;
		h->n_some = n_some;
		h->has_release = 1;
		h->release = strcmp(verb, "release") == 0;
		/* "hold" by an operator is the operator's hold, "uhold" the user's: the controller looks at
		 * who asks. */
		h->has_by_admin = 1;
		h->by_admin = strcmp(verb, "hold") == 0;
		e->kind_case = MU__EVENT__KIND_JOB_HOLD;
		e->job_hold = h;
	}
}

/* The jobs called NAME that the caller may act on: one's own, and for root everybody's. */
static int ids_by_name(struct scontrol *s, const char *name, struct cli_job_id **ret, size_t *ret_count,
		       struct mu_err *err)
{
	Mu__Query ask = MU__QUERY__INIT;
	char *names[] = {(char *)name};
	uint32_t uid = cli_uid(), living[] = {JOB_PENDING, JOB_RUNNING, JOB_SUSPENDED};
	void **rows;
	size_t n;
	int rc;

	ask.has_what = ask.has_slim = ask.slim = 1;
	ask.what = MU__WHAT__WHAT_JOBS;
	ask.name = names;
	ask.n_name = 1;
	ask.state = living;
	ask.n_state = sizeof living / sizeof *living;
	ask.uid = &uid;
	ask.n_uid = uid != 0;
	rc = cli_query_all(s->cli, &ask, &mu__job_row__descriptor, &rows, &n, err);
	if (rc)
		return rc;
	*ret = mu_arena_alloc(&s->cli->arena, (n + 1) * sizeof **ret);
	for (size_t i = 0; i < n; i++)
		(*ret)[i] = (struct cli_job_id){.job = ((Mu__JobRow *)rows[i])->id};
	*ret_count = n;
	return 0;
}

/* "1,2_3 4", or "jobname=NAME". */
static int named_ids(struct scontrol *s, char **words, size_t count, struct cli_job_id **ret,
		     size_t *ret_count, struct mu_err *err)
{
	const char *equals = strchr(words[0], '=');

	if (equals && (strncasecmp(words[0], "name=", 5) == 0 || strncasecmp(words[0], "jobname=", 8) == 0))
		return ids_by_name(s, equals + 1, ret, ret_count, err);
	return scontrol_ids(s, words, count, ret, ret_count, err);
}

/* A reply has one result, which need not be that of the tasks that ID names. Repeats EVENT for those of them whose
 * result is unknown, and returns that reply. NULL if REPLY is all there is to know. */
static const Mu__Reply *ask_for_reason(const struct job_outcome *outcome, const struct cli_job_id *id,
				       Mu__Event *event, const Mu__Reply *reply)
{
	struct mu_event_jobs tasks = {0};
	Mu__Reply *again = NULL;

	tasks.n_some = job_outcome_unexplained(outcome, id, reply->code, &tasks.some);
	if (!tasks.n_some)
		return NULL;
	mu_event_set_jobs(event, &tasks);
	return send_event(outcome->scontrol, event, &again, &(struct mu_err){0}) ? NULL : again;
}

int scontrol_jobs(struct scontrol *s, char **words, size_t count)
{
	const char *verb = s->verb;
	struct cli_job_id *id;
	size_t ids, kept = 0;
	struct mu_err err = {0};
	Mu__Reply *reply;
	Mu__Event *e = new_event(&s->cli->arena);
	uint32_t *jobs;
	Mu__ArrayTasks **some;
	size_t n_some = 0;
	int rc = 0;

	if (count == 1 && strcmp(verb, "release") == 0 && strcasecmp(words[0], MU_RESTORE_RELEASE_WORD) == 0)
		return scontrol_release_restored(s->cli);
	bool special = count && strncmp(verb, "requeue", 7) == 0 && strncasecmp(words[0], "State=", 6) == 0;
	if (special && strcasecmp(words[0] + 6, "SpecialExit") != 0 &&
	    strcasecmp(words[0] + 6, "SPECIAL_EXIT") != 0) {
		cli_error(s->cli, "Invalid job state \"%s\": only State=SpecialExit is valid for a requeue",
			  words[0] + 6);
		return 1;
	}
	words += special;
	count -= special;
	bool incomplete =
	    count && strncmp(verb, "requeue", 7) == 0 && strcasecmp(words[0], "incomplete") == 0;
	words += incomplete;
	count -= incomplete;
	if (!count) {
		cli_error(s->cli, "too few arguments for keyword:%s", verb);
		return 1;
	}
	if (named_ids(s, words, count, &id, &ids, &err)) {
		scontrol_complain(s, "%s\n", err.text);
		if (err.code == MU_EJOBID && action_of(verb) == JOB_ACTION_HOLD && !strchr(words[0], '='))
			scontrol_complain(s, "slurm_suspend error: %s\n", mu_strerror(err.code));
		return 1;
	}
	if (!ids) { /* As in Slurm, a name that no job has is no failure. */
		scontrol_complain(s, "No job matches %s\n", words[0]);
		return 0;
	}
	jobs = mu_arena_alloc(&s->cli->arena, (ids + 1) * sizeof *jobs);
	some = mu_arena_alloc(&s->cli->arena, (ids + 1) * sizeof *some);
	size_t *of_job = mu_arena_alloc(&s->cli->arena, ids * sizeof *of_job);
	size_t *of_some = mu_arena_alloc(&s->cli->arena, ids * sizeof *of_some);
	struct job_outcome outcome = job_outcome_prepare(s, action_of(verb), id, ids);

	for (size_t i = 0; i < ids; i++) {
		/* The tasks that wait in one record have one priority, so top moves them together. */
		if (id[i].has_task && outcome.action != JOB_ACTION_TOP) {
			of_some[n_some] = i;
			some[n_some++] = cli_array_some(&s->cli->arena, &id[i]);
		} else if (cli_one_job(s->cli, &id[i], &jobs[kept], &err)) {
			rc |= job_outcome_report(&outcome, &id[i], err.code, NULL);
		} else {
			of_job[kept++] = i;
		}
	}
	if (!kept && !n_some)
		return rc;
	fill_event(s, verb, jobs, kept, some, n_some, e);
	if (special)
		e->job_requeue->has_special = e->job_requeue->special = 1;
	if (incomplete)
		e->job_requeue->has_incomplete = e->job_requeue->incomplete = 1;
	if (send_event(s, e, &reply, &err)) {
		cli_message(s->cli, "slurm_%s error: %s\n", verb, err.text);
		return 1;
	}
	struct job_outcome after = outcome;
	if (outcome.action == JOB_ACTION_RESUME && !reply->code)
		after = job_outcome_prepare(s, outcome.action, id, ids);
	for (size_t i = 0; i < kept + n_some; i++) {
		const struct cli_job_id *named = &id[i < kept ? of_job[i] : of_some[i - kept]];
		const Mu__Reply *own = ask_for_reason(&after, named, e, reply);

		if (own)
			rc |= job_outcome_report(&outcome, named, own->code, own->text);
		else
			rc |= job_outcome_report_next(&outcome, named, i < kept ? jobs[i] : some[i - kept]->job, reply);
	}
	return rc;
}

/* ---- write batch_script ---- */

/* The script of a heterogeneous job is with its first component. */
static int load_script_owner(struct scontrol *s, const struct cli_job_id *id, const Mu__JobRow **ret,
			     struct mu_err *err)
{
	Mu__JobRow **rows;
	size_t count;
	int rc = scontrol_load_jobs(s, id, 1, false, &rows, &count, err);

	if (!rc && rows[0]->het_offset)
		rc = scontrol_load_jobs(s, &(struct cli_job_id){.job = rows[0]->het_job}, 1, false, &rows, &count, err);
	if (!rc)
		*ret = rows[0];
	return rc;
}

int scontrol_write(struct scontrol *s, char **words, size_t count)
{
	struct mu_buf script MU_CLEANUP(mu_buf_free) = {0};
	struct cli_job_id *id;
	struct mu_err err = {0};
	const Mu__JobRow *job = NULL;
	const char *file;
	size_t ids;

	if (count < 3 && strcasecmp(words[0], "config") == 0)
		return muster_config_write(s->cli, count > 1 ? words[1] : getenv("SLURM_CONF_OUT"));
	if (count < 2 || strcasecmp(words[0], "batch_script") != 0) {
		cli_error(
		    s->cli,
		    "invalid write command: use write batch_script JOB [FILE|-] or write config [FILE]");
		return 1;
	}
	if (scontrol_ids(s, words + 1, 1, &id, &ids, &err) || ids != 1 || load_script_owner(s, id, &job, &err)) {
		cli_message(s->cli, "job script retrieval failed: %s\n",
			err.code && err.code != MU_EJOBID ? err.text : mu_strerror(MU_EJOBID));
		return err.code && err.code != MU_EJOBID;
	}
	if (!cli_job_spec(job)->batch || cli_blob_fetch(s->cli, job->id, cli_job_spec(job)->script_hash, &script, &err)) {
		cli_message(s->cli, "job script retrieval failed: %s\n",
			err.code ? scontrol_refusal(&err) : "The job has no batch script");
		return err.code && err.code != MU_EPERM; /* as Slurm: prologs call this for every job */
	}
	file = count > 2 ? words[2] : mu_arena_printf(&s->cli->arena, "slurm-%u.sh", id->job);
	if (strcmp(file, "-") == 0) {
		cli_print_verbatim(s->cli, script.data, script.len);
		return 0;
	}
	int rc = cli_write_file(s->cli, file, &script);
	if (rc) {
		cli_message(s->cli, "failed to open file `%s`: %s\n", file, strerror(-rc));
		return 1;
	}
	if (!s->cli->quiet)
		fprintf(s->cli->out, "batch script for job %u written to %s\n", id->job, file);
	return 0;
}

/* ---- notify ---- */

/* An srun or salloc that waits reads its job's row every second, so the text is stored there. */
static int notify_waiting(struct scontrol *s, struct cli_job *job, const char *text, struct mu_err *err)
{
	enum { NOTICES_KEPT = 8, NOTICE_BYTES_MAX = 900 };
	const Mu__JobSpec *old = cli_job_spec(job->row);
	size_t kept = MIN(old->n_notice, NOTICES_KEPT - 1);
	Mu__JobSpec spec = MU__JOB_SPEC__INIT;
	Mu__JobUpdate update = MU__JOB_UPDATE__INIT;
	Mu__Event event = MU__EVENT__INIT;
	char *notices[NOTICES_KEPT];
	Mu__Reply *reply;

	if (old->batch || job->row->het_offset)
		return mu_fail(err, MU_EDISABLED, "%s", mu_strerror(MU_EDISABLED));
	if (strlen(text) > NOTICE_BYTES_MAX)
		return mu_fail(err, MU_ELIMIT, "A message to a pending job has at most %d bytes", NOTICE_BYTES_MAX);
	for (size_t i = 0; i < kept; i++)
		notices[i] = old->notice[old->n_notice - kept + i];
	notices[kept] = (char *)text;
	spec.notice = notices;
	spec.n_notice = kept + 1;
	spec.has_notice_count = true;
	spec.notice_count = old->notice_count + 1;
	update.has_job = true;
	update.job = job->job;
	update.spec = &spec;
	event.kind_case = MU__EVENT__KIND_JOB_UPDATE;
	event.job_update = &update;
	if (send_event(s, &event, &reply, err))
		return err->code;
	if (reply->code)
		return mu_fail(err, reply->code, "%s", reply->text ? reply->text : mu_strerror(reply->code));
	return 0;
}

static int notify(struct scontrol *s, const struct cli_job_id *id, char *text, struct mu_err *err)
{
	enum { UNTIL_STARTED = 2 };
	MU_CLEANUP(mu_buf_free) struct mu_buf body = {0};
	MU_CLEANUP(stream_reader_free) struct stream_reader reader = {0};
	Mu__NotifyAsk ask = MU__NOTIFY_ASK__INIT;
	struct cli_job job = {0};
	Mu__StepGranted *granted;
	int fd, rc = cli_one_job(s->cli, id, &job.job, err);

	if (!rc)
		rc = cli_job_ask(s->cli, &job, UNTIL_STARTED, 0, err);
	if (job.row && job.row->state == JOB_PENDING)
		return notify_waiting(s, &job, text, err);
	if (job.row && cli_job_check_started(job.row, err))
		return err->code;
	if (!rc && job.row && job.row->errands & 1u << MU__ERRAND__ERRAND_BOOT) /* A script has no output yet. */
		return cli_job_spec(job.row)->batch ? 0 : notify_waiting(s, &job, text, err);
	if (rc || (rc = cli_job_door(s->cli, &job, err)))
		return rc;
	ask.has_job = 1;
	ask.job = job.job;
	ask.text = text;
	mu_pb_pack(&ask.base, &body);
	rc = cli_door_ask(s->cli, &job, &job.first, STREAM_NOTIFY, (struct mu_view){body.data, body.len}, &fd,
			  &reader, &granted, err);
	if (!rc)
		close(fd);
	return rc;
}

int scontrol_notify(struct scontrol *s, char **words, size_t count)
{
	struct mu_err err = {0};
	struct cli_job_id id;
	char *text = words[1];

	for (size_t i = 2; i < count; i++)
		text = mu_arena_printf(&s->cli->arena, "%s %s", text, words[i]);
	if (!cli_job_id_resolve(s->cli, words[0], &id, &err) && !notify(s, &id, text, &err))
		return 0;
	cli_message(s->cli, "job notify failure: %s\n", err.code == MU_EJOBID ? mu_strerror(err.code) : scontrol_refusal(&err));
	return 1;
}

/* ---- waiting ---- */

int scontrol_wait_job(struct scontrol *s, char **words, size_t count)
{
	struct cli_job_id id;
	struct mu_err err = {0};

	if (!count || cli_job_id_resolve(s->cli, words[0], &id, &err) ||
	    cli_component(s->cli, &id, &id.job, &err)) {
		cli_error(s->cli, "%s", count ? err.text : "too few arguments for keyword:wait_job");
		return 1;
	}
	/* The first request does not wait, so that only an outage that begins later is waited out. */
	for (int64_t answered_msec = 0;;) {
		Mu__Request request = MU__REQUEST__INIT;
		Mu__WaitAsk ask = MU__WAIT_ASK__INIT;
		Mu__Reply *reply;

		ask.has_job = ask.has_wait_msec = ask.has_until = 1;
		ask.job = id.job;
		ask.wait_msec = answered_msec ? 30000 : 1;
		ask.until = MU_WAIT_READY;
		request.ask_case = MU__REQUEST__ASK_WAIT;
		request.wait = &ask;
		int rc = cli_ask_within(s->cli, &request, 45000, &reply, &err);

		if (cli_controllers_are_away(rc) && answered_msec && cli_mono_msec() - answered_msec < CLI_OUTAGE_MSEC) {
			sleep(1);
			continue;
		}
		answered_msec = cli_mono_msec();
		if (rc || reply->code) {
			if (rc && err.code != MU_EJOBID)
				cli_error(s->cli, "%s", err.text);
			break;
		}
		if (reply->answer_case == MU__REPLY__ANSWER_JOB_ROW && reply->job_row->state != JOB_PENDING &&
		    !mu_job_configures(reply->job_row->state, reply->job_row->errands)) {
			if (cli_job_check_started(reply->job_row, &err)) {
				cli_say(s->cli, "Job %u no longer running", id.job);
				return 1;
			}
			cli_say(s->cli, "Nodes are ready for job %u", id.job);
			return 0;
		}
	}
	cli_say(s->cli, "Problem running job %u", id.job);
	return 1;
}
