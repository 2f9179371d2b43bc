/* cli/accounting/completion_log.c: see completion_log.h. */
#include "cli/accounting/completion_log.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cli/client/active_config.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "log/os/line_reader.h"
#include "proto/base/printable.h"
#include "proto/config/jobcomp.h"
#include "proto/value/states.h"

enum { WARNINGS_MAX = 10 };

/* In the order of a line. Values can contain spaces, so each ends at the next key that is present. */
enum key {
	KEY_JobId,
	KEY_UserId,
	KEY_GroupId,
	KEY_Name,
	KEY_JobState,
	KEY_Partition,
	KEY_TimeLimit,
	KEY_StartTime,
	KEY_EndTime,
	KEY_NodeList,
	KEY_NodeCnt,
	KEY_ProcCnt,
	KEY_WorkDir,
	KEY_ReservationName,
	KEY_Tres,
	KEY_Account,
	KEY_QOS,
	KEY_WcKey,
	KEY_Cluster,
	KEY_SubmitTime,
	KEY_EligibleTime,
	KEY_ArrayJobId,
	KEY_ArrayTaskId,
	KEY_HetJobId,
	KEY_HetJobOffset,
	KEY_DerivedExitCode,
	KEY_ExitCode,
	KEY_COUNT
};
static const char *const keys[KEY_COUNT] = {
    " JobId=",	      " UserId=",	   " GroupId=",	     " Name=",	     " JobState=",    " Partition=",
    " TimeLimit=",    " StartTime=",	   " EndTime=",	     " NodeList=",   " NodeCnt=",     " ProcCnt=",
    " WorkDir=",      " ReservationName=", " Tres=",	     " Account=",    " QOS=",	      " WcKey=",
    " Cluster=",      " SubmitTime=",	   " EligibleTime=", " ArrayJobId=", " ArrayTaskId=", " HetJobId=",
    " HetJobOffset=", " DerivedExitCode=", " ExitCode="};

/* Keys are taken from the right, so that a job's name cannot pose as its state. The owner comes before any text. */
static void split(char *line, char *value[KEY_COUNT])
{
	for (int k = KEY_COUNT - 1; k > KEY_JobId; k--) {
		char *found = strstr(line, keys[k]);
		const char *floor = k > KEY_EligibleTime ? strstr(line, keys[KEY_SubmitTime]) : NULL;

		for (char *next; found && k > KEY_Name && (next = strstr(found + 1, keys[k]));)
			found = next;
		for (const char *next; floor && (next = strstr(floor + 1, keys[KEY_SubmitTime]));)
			floor = next;
		value[k] = found && (!floor || found > floor) ? found + strlen(keys[k]) : NULL;
		if (value[k])
			*found = 0;
	}
	value[KEY_JobId] = strncmp(line, "JobId=", 6) == 0 ? line + 6 : NULL;
}

static uint32_t number(const char *text)
{
	return text ? (uint32_t)strtoul(text, NULL, 10) : 0;
}

static int64_t time_usec(const char *text)
{
	int64_t usec = 0;

	return text && mu_date_parse(text, 0, 0, &cli_zone, &usec, NULL) == 0 ? usec : 0;
}

/* The number after MARK, which is cut off: "alice(1000)" or "3:0". */
static uint32_t second_number(char *text, char mark)
{
	char *at = text ? strrchr(text, mark) : NULL;

	if (at)
		*at++ = 0;
	return number(at);
}

static void set_request(char *const *value, Mu__JobRow *job, struct mu_arena *arena)
{
	mu__job_spec__init(job->spec = mu_arena_alloc(arena, sizeof *job->spec));
	job->spec->name = value[KEY_Name];
	job->spec->wckey = value[KEY_WcKey];
	job->spec->has_work_dir = value[KEY_WorkDir] != NULL;
	if (value[KEY_WorkDir])
		job->spec->work_dir =
		    (ProtobufCBinaryData){strlen(value[KEY_WorkDir]), (uint8_t *)value[KEY_WorkDir]};
	job->partition = value[KEY_Partition];
	job->account = value[KEY_Account];
	job->qos = value[KEY_QOS];
	job->reservation = value[KEY_ReservationName];
	job->time_limit_sec =
	    number(value[KEY_TimeLimit]) ? number(value[KEY_TimeLimit]) * INT64_C(60) : MU_UNLIMITED_SEC;
}

/* Parses LINE, which it changes and the job borrows from. NULL if it is no record. */
static Mu__JobRow *parse_record(char *line, struct mu_arena *arena)
{
	char *value[KEY_COUNT];
	Mu__JobRow *job = mu_arena_alloc(arena, sizeof *job);

	mu__job_row__init(job);
	split(line, value);
	job->id = number(value[KEY_JobId]);
	job->end_usec = time_usec(value[KEY_EndTime]);
	if (!job->id || !job->end_usec || !value[KEY_UserId] || !value[KEY_ProcCnt] || !value[KEY_JobState] ||
	    mu_job_state_parse(value[KEY_JobState], &job->state))
		return NULL;
	set_request(value, job, arena);
	job->user = value[KEY_UserId];
	job->uid = second_number(job->user, '(');
	job->group = value[KEY_GroupId];
	job->gid = second_number(job->group, '(');
	job->submit_usec = time_usec(value[KEY_SubmitTime]);
	job->eligible_usec = time_usec(value[KEY_EligibleTime]);
	job->start_usec = time_usec(value[KEY_StartTime]);
	job->node_count = number(value[KEY_NodeCnt]);
	job->node_list = job->node_count ? value[KEY_NodeList] : NULL;
	job->cpus_total = number(value[KEY_ProcCnt]);
	job->exit_signal = (int32_t)(second_number(value[KEY_ExitCode], ':') & 0xff);
	job->exit_code = (int32_t)(number(value[KEY_ExitCode]) & 0xff);
	job->derived_signal = (int32_t)(second_number(value[KEY_DerivedExitCode], ':') & 0xff);
	job->derived_code = (int32_t)(number(value[KEY_DerivedExitCode]) & 0xff);
	return job;
}

static bool has_text(char *const *list, size_t count, const char *text)
{
	for (size_t i = 0; i < count && text; i++)
		if (strcasecmp(list[i], text) == 0)
			return true;
	return !count;
}

static bool has_number(const uint32_t *list, size_t count, uint32_t value)
{
	for (size_t i = 0; i < count; i++)
		if (list[i] == value)
			return true;
	return !count;
}

static bool passes(const Mu__Query *q, const Mu__JobRow *job)
{
	return has_number(q->uid, q->n_uid, job->uid) && has_number(q->state, q->n_state, job->state) &&
	       has_text(q->partition, q->n_partition, job->partition) &&
	       has_text(q->account, q->n_account, job->account) && has_text(q->qos, q->n_qos, job->qos) &&
	       has_text(q->name, q->n_name, job->spec->name) && job->end_usec >= q->from_usec &&
	       (!q->to_usec || job->start_usec <= q->to_usec);
}

static int active_path(struct cli *c, const char **ret_path, struct mu_err *err)
{
	const Mu__ConfigRow *row;
	int rc = muster_held_config(c, &row, err);

	if (rc)
		return rc;
	if (mu_jobcomp_type(row->config) != MU_JOBCOMP_FILE)
		return mu_fail(err, MU_EDISABLED,
			       "--completion needs JobCompType=jobcomp/filetxt, or a file given with --file");
	*ret_path = mu_jobcomp_path(row->config, "%n", &c->arena);
	if (strstr(*ret_path, "%n"))
		return mu_fail(err, MU_EINVAL,
			       "JobCompLoc=%s is a file for each controller; choose one with --file",
			       *ret_path);
	return 0;
}

int completion_log_read(struct cli *c, const char *path, const Mu__Query *filter, completion_log_fn fn,
			void *arg, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	int rc = path ? 0 : active_path(c, &path, err);
	FILE *file = rc ? NULL : fopen(path, "re");
	MU_CLEANUP(line_reader_done)
	struct line_reader lines = {.file = file, .name = path, .allows_nul = true};
	size_t bad = 0, good = 0;

	if (!file)
		return rc ? rc : mu_fail(err, MU_EIO, "cannot read %s: %s", path, strerror(errno));
	while ((rc = line_reader_next(&lines, err)) > 0) {
		char *text = lines.line;

		text[strcspn(text, "\r")] = 0;
		mu_arena_reset(&arena);
		bool empty = !*text;
		Mu__JobRow *job = parse_record(mu_mask_string(text), &arena);

		good += job != NULL;
		if (job && passes(filter, job))
			fn(arg, job);
		else if (!job && !empty && bad++ < WARNINGS_MAX)
			cli_warning(c, "%s line %" PRIu64 " is not a job completion record", path,
				    lines.number);
	}
	if (!rc && bad && !good)
		rc = mu_fail(err, MU_ESYNTAX,
			     "%s has no job completion records; it must be uncompressed UTF-8 text", path);
	(void)fclose(file);
	return rc;
}
