/* See job_edit.h. */
#include "cli/sacctmgr/job_edit.h"

#include <stdlib.h>
#include <string.h>

#include "cli/client/ask.h"
#include "cli/client/people.h"
#include "cli/format/array.h"
#include "cli/sacctmgr/change.h"

/* A wait status as a number, or CODE:SIGNAL as sacct prints it. */
static int read_status(struct mgr *m, const char *text, uint32_t *ret, struct mu_err *err)
{
	char *code = mu_arena_strdup(&m->cli->arena, text), *signal = strchr(code, ':');
	int64_t high = 0, low = 0;

	if (signal)
		*signal++ = 0;
	int rc = signal ? mu_number_parse("DerivedExitCode", code, 0, 255, &high, err) : 0;

	rc = rc ? rc
		: mu_number_parse("DerivedExitCode", signal ? signal : code, 0, signal ? 255 : 65535, &low,
				  err);
	*ret = (uint32_t)(high << 8 | low);
	return rc;
}

/* The jobs, array tasks and components that JobID= names. */
struct job_ids {
	struct cli_job_id *id;
	size_t count;
};

static int read_job_ids(struct mgr *m, struct job_ids *ret, struct mu_err *err)
{
	char **text = mgr_names(m, F_ID, &ret->count);

	ret->id = mu_arena_alloc(&m->cli->arena, (ret->count + 1) * sizeof *ret->id);
	for (size_t i = 0; i < ret->count; i++)
		if (cli_job_id_parse(&m->cli->arena, text[i], &ret->id[i], NULL) || ret->id[i].has_step)
			return mu_fail(err, MU_EINVAL,
				       "JobID is \"%.80s\", but must be JOB, JOB_TASK or JOB+COMPONENT",
				       text[i]);
	return 0;
}

static int find_jobs(struct mgr *m, const struct job_ids *ids, void ***ret, size_t *ret_count,
		     struct mu_err *err)
{
	Mu__Query ask = MU__QUERY__INIT;
	int rc = mgr_time(m, F_START, &ask.from_usec, err);

	rc = rc ? rc : mgr_time(m, F_END, &ask.to_usec, err);
	ask.has_what = ask.has_slim = ask.slim = ask.has_from_usec = ask.has_to_usec = 1;
	ask.what = MU__WHAT__WHAT_ACCT;
	ask.user = mgr_names(m, F_USER, &ask.n_user);
	ask.job = mu_arena_alloc(&m->cli->arena, (ids->count + 1) * sizeof *ask.job);
	for (size_t i = 0; i < ids->count; i++)
		ask.job[ask.n_job++] = ids->id[i].job;
	if (!rc && !ask.n_job && !ask.n_user && !mgr_has(m, F_WCKEY))
		rc = mu_fail_cause(err, MU_EINVAL, MU_CAUSE_SACCTMGR_USAGE,
				   " Name the jobs to modify with JobID=, User= or WCKey=");
	return rc ? rc : cli_query_all(m->cli, &ask, &mu__hist_row__descriptor, ret, ret_count, err);
}

static bool job_wanted(struct mgr *m, const struct job_ids *ids, Mu__JobRow *j)
{
	const char *wckey = j->spec && j->spec->wckey ? j->spec->wckey : "";

	/* The query also returns the other tasks of an array. One record can stand for many tasks that never started,
	 * and is changed only if all of them are named. */
	return cli_job_named(&m->cli->arena, j, ids->id, ids->count) == j && mgr_listed(m, F_WCKEY, wckey) &&
	       mgr_listed(m, F_CLUSTER, m->local->name);
}

int mgr_modify_jobs(struct mgr *m)
{
	Mu__JobEdit edit = MU__JOB_EDIT__INIT;
	const char *status = mgr_value(m, F_EXIT_CODE, true);
	struct mu_err err = {0};
	struct job_ids ids = {0};
	void **rows = NULL;
	size_t count = 0;

	edit.comment = (char *)mgr_value(m, F_COMMENT, true);
	edit.admin_comment = (char *)mgr_value(m, F_ADMIN_COMMENT, true);
	edit.system_comment = (char *)mgr_value(m, F_SYSTEM_COMMENT, true);
	edit.extra = (char *)mgr_value(m, F_EXTRA, true);
	edit.wckey = (char *)mgr_value(m, F_WCKEY, true);
	edit.has_derived_status = status != NULL;
	edit.has_job = edit.has_uid = edit.has_attempt = edit.has_restarts = 1;
	if ((status && read_status(m, status, &edit.derived_status, &err)) || read_job_ids(m, &ids, &err) ||
	    find_jobs(m, &ids, &rows, &count, &err))
		return mgr_fail(m, &err);
	for (size_t i = 0; i < count; i++) {
		Mu__JobRow *j = ((const Mu__HistRow *)rows[i])->job;
		char date[CLI_DATE_MAX];

		if (!j || !job_wanted(m, &ids, j))
			continue;
		cli_date_print(j->submit_usec, date);
		mgr_say(m, "%s  %u submitted at %s\n", m->changes ? "" : " Modified jobs...\n", j->id, date);
		edit.job = j->id;
		edit.uid = j->uid;
		edit.attempt = j->start_usec || j->imported ? j->attempt : 0;
		edit.restarts = j->run_base + j->restarts;
		mgr_put_catalog(m)->job = mu_arena_dup(&m->cli->arena, &edit, sizeof edit);
	}
	return m->changes ? mgr_commit(m, NULL) : mgr_nothing(m, "Nothing modified");
}
