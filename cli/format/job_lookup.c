/* cli/format/job_lookup.c: see job_lookup.h. */
#include "cli/format/job_lookup.h"

#include <string.h>

#include "cli/client/ask.h"
#include "cli/client/caller.h"
#include "cli/client/people.h"
#include "cli/format/array.h"
#include "proto/value/states.h"

enum { LISTED_MAX = 10, HISTORY_DAYS = 30 };

struct search {
	const char *word;
	const struct cli_job_id *id; /* NULL: WORD is a name */
	bool whole_arrays;
	const Mu__JobRow *found[LISTED_MAX + 1];
	size_t count;
};

static uint32_t id_of(const struct search *s, const Mu__JobRow *job)
{
	return s->whole_arrays ? cli_job_family(job) : job->id;
}

static bool matches(const struct search *s, const Mu__JobRow *job)
{
	/* The ID of a heterogeneous job stands for its first component, and so does its name. Replicas have the
	 * name of their service. */
	if (!s->id)
		return !job->het_offset && !job->replica && job->spec && job->spec->name &&
		       strcmp(job->spec->name, s->word) == 0;
	return (!job->het_offset || s->id->has_component || s->id->job == job->id) &&
	       cli_id_names(s->id, job);
}

static void consider(struct search *s, const Mu__JobRow *job)
{
	for (size_t i = 0; i < s->count; i++)
		if (id_of(s, s->found[i]) == id_of(s, job))
			return;
	if (s->count <= LISTED_MAX && matches(s, job))
		s->found[s->count++] = job;
}

/* The caller's JobRows, or with FROM_USEC the HistRows since then. */
static int fetch(struct cli *c, const struct search *s, int64_t from_usec, void ***ret, size_t *ret_count,
		 struct mu_err *err)
{
	const ProtobufCMessageDescriptor *type = &mu__job_row__descriptor;
	Mu__Query query = MU__QUERY__INIT;
	uint32_t uid = cli_uid(), states[] = {JOB_PENDING, JOB_RUNNING, JOB_SUSPENDED, JOB_COMPLETING};
	char *name = (char *)s->word;

	query.has_what = query.has_slim = query.slim = true;
	query.what = MU__WHAT__WHAT_JOBS;
	query.uid = &uid;
	query.n_uid = 1;
	query.name = &name;
	query.n_name = s->id ? 0 : 1;
	if (from_usec) {
		type = &mu__hist_row__descriptor;
		query.what = MU__WHAT__WHAT_ACCT;
		query.has_from_usec = true;
		query.from_usec = from_usec;
	} else {
		query.state = states;
		query.n_state = sizeof states / sizeof *states;
	}
	return cli_query_all(c, &query, type, ret, ret_count, err);
}

static int fail_ambiguous(const struct search *s, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};

	for (size_t i = 0; i < s->count && i < LISTED_MAX; i++) {
		mu_buf_str(&list, i ? ", " : "");
		if (s->whole_arrays)
			mu_buf_printf(&list, "%u", id_of(s, s->found[i]));
		else
			cli_job_name(s->found[i], &list);
	}
	return mu_fail(err, MU_EINVAL, "\"%.80s\" names several of your jobs; give one ID: %s%s", s->word,
		       (char *)list.data, s->count > LISTED_MAX ? ", ..." : "");
}

static int search_queue(struct cli *c, struct search *s, struct mu_err *err)
{
	Mu__JobRow **jobs;
	size_t count;
	int code = fetch(c, s, 0, (void ***)&jobs, &count, err);

	if (code)
		return code;
	for (size_t i = 0; i < count; i++)
		if (jobs[i]->state == JOB_RUNNING || jobs[i]->state == JOB_SUSPENDED)
			consider(s, jobs[i]);
	bool one_has_started = s->count > 0;

	for (size_t i = 0; !one_has_started && i < count; i++)
		if (jobs[i]->state == JOB_PENDING ||
		    (jobs[i]->state == JOB_COMPLETING && jobs[i]->requeue_after))
			consider(s, jobs[i]);
	return s->count > 1 ? fail_ambiguous(s, err) : 0;
}

static int search_history(struct cli *c, struct search *s, int64_t days, struct mu_err *err)
{
	Mu__HistRow **records;
	size_t count;
	int code = fetch(c, s, c->now_usec - days * 86400 * 1000000, (void ***)&records, &count, err);

	for (size_t i = 0; !code && i < count; i++) {
		const Mu__JobRow *job = records[i]->job;

		if (job && matches(s, job) && (!s->count || job->submit_usec >= s->found[0]->submit_usec)) {
			s->found[0] = job;
			s->count = 1;
		}
	}
	return code;
}

int cli_job_lookup(struct cli *c, const char *word, const char **ret_id, struct mu_err *err)
{
	struct search s = {.word = word, .whole_arrays = true};
	struct cli_job_id id;

	if (cli_job_id_parse(&c->arena, word, &id, NULL) == 0) {
		*ret_id = word;
		return 0;
	}
	int code = search_queue(c, &s, err);

	/* The last day usually has it, and costs much less to read. */
	if (!code && !s.count)
		code = search_history(c, &s, 1, err);
	if (!code && !s.count)
		code = search_history(c, &s, HISTORY_DAYS, err);
	if (code)
		return code;
	if (!s.count)
		return mu_fail(
		    err, MU_EJOBID,
		    "Invalid job id specified: %.80s; nor have you had a job of that name in the last "
		    "%d days. squeue and sacct list the IDs",
		    word, HISTORY_DAYS);
	*ret_id = mu_arena_printf(&c->arena, "%u", id_of(&s, s.found[0]));
	return 0;
}

int cli_job_lookup_active(struct cli *c, const char *word, uint32_t *ret_job, struct mu_err *err)
{
	struct search s = {.word = word};
	struct cli_job_id id;

	if (strspn(word, "0123456789_+") == strlen(word) && cli_job_id_parse(&c->arena, word, &id, NULL) == 0)
		s.id = &id;
	int code = search_queue(c, &s, err);

	if (code)
		return code;
	if (!s.count)
		return mu_fail(err, s.id ? MU_ENOENT : MU_EJOBID,
			       "you have no running or pending job %s \"%s\"; squeue --me lists your jobs",
			       s.id ? "with the ID" : "named", word);
	if (s.found[0]->n_array_run)
		return mu_fail(err, MU_EPENDING, "array task \"%s\" has not started; connect when it runs",
			       word);
	*ret_job = s.found[0]->id;
	return 0;
}
