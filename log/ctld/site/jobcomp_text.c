/* log/ctld/site/jobcomp_text.c: see jobcomp_text.h. */
#include "log/ctld/site/jobcomp_text.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "proto/base/printable.h"
#include "proto/layout/request.h"
#include "proto/value/states.h"
#include "proto/value/submit_time.h"
#include "proto/value/units.h"

enum { VARIABLES_MAX = 48, VALUE_BYTES_MAX = 32768 };
static const uint32_t NO_TASK = UINT32_MAX - 1;

static const char *text(const char *value)
{
	return value ? value : "";
}

static const Mu__JobSpec *spec_of(const Mu__JobRow *job)
{
	static const Mu__JobSpec empty = MU__JOB_SPEC__INIT;

	return job->spec ? job->spec : &empty;
}

/* Slurm records a requeued run with the job's new state. */
static const char *state_of(const Mu__JobRow *job)
{
	return mu_job_state_long(job->state == JOB_REQUEUED ? JOB_PENDING : job->state);
}

/* The signal that a requeue sends is not the job's result. */
static int exit_signal_of(const Mu__JobRow *job)
{
	bool ended_by_cluster = job->state == JOB_REQUEUED || job->state == JOB_PREEMPTED ||
				job->state == JOB_CANCELLED || job->state == JOB_TIMEOUT;

	return ended_by_cluster ? 0 : job->exit_signal;
}

/* A job that was held when it was requeued has no eligible time, and Slurm gives it that of the requeue. */
static int64_t eligible_of(const Mu__JobRow *job)
{
	return job->eligible_usec ? job->eligible_usec : job->requeue_usec;
}

static int64_t start_of(const Mu__JobRow *job)
{
	return job->start_usec ? job->start_usec : job->end_usec;
}

static uint32_t cpus_of(const Mu__JobRow *job)
{
	return job->node_count ? job->cpus_total : 0;
}

/* ---- jobcomp/filetxt ---- */

static void put_time(struct mu_buf *out, const char *key, int64_t usec)
{
	time_t sec = (time_t)(usec / 1000000);
	char date[32] = "unknown";
	struct tm tm;

	if (usec > 0 && localtime_r(&sec, &tm))
		(void)strftime(date, sizeof date, "%Y-%m-%dT%H:%M:%S", &tm);
	mu_buf_printf(out, "%s=%s ", key, date);
}

/* What the job held, or what it requested if it did not run. */
static void put_tres(struct mu_buf *out, const Mu__JobRow *job)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	bool ran = job->node_count && job->n_alloc;
	uint64_t mib = mu_job_mem_mib(job, ran);
	struct mu_tres gres = {0};
	char memory[24];

	mu_job_gres(job, ran, &arena, &gres);
	mu_mem_display(mib, 0, memory);
	mu_buf_printf(out, "Tres=cpu=%u%s%s,node=%u,billing=%" PRIu64, job->cpus_total, mib ? ",mem=" : "",
		      mib ? memory : "", mu_job_nodes(job), mu_job_billing(job, ran));
	mu_buf_str(out, gres.count ? "," : "");
	mu_tres_print(&gres, MU_TRES_BY_NAME, false, out);
}

void jobcomp_line(const Mu__JobRow *job, const char *cluster, struct mu_buf *out)
{
	const Mu__JobSpec *spec = spec_of(job);
	size_t from = out->len;

	mu_buf_printf(out, "JobId=%u UserId=%s(%u) GroupId=%s(%u) Name=%s JobState=%s Partition=%s ", job->id,
		      text(job->user), job->uid, text(job->group), job->gid, text(spec->name), state_of(job),
		      text(job->partition));
	if (job->time_limit_sec < 0)
		mu_buf_str(out, "TimeLimit=UNLIMITED ");
	else
		mu_buf_printf(out, "TimeLimit=%" PRId64 " ", (job->time_limit_sec + 59) / 60);
	put_time(out, "StartTime", start_of(job));
	put_time(out, "EndTime", job->end_usec);
	mu_buf_printf(out, "NodeList=%s NodeCnt=%u ProcCnt=%u WorkDir=",
		      job->node_count ? text(job->node_list) : "(null)", job->node_count, cpus_of(job));
	if (spec->work_dir.len)
		mu_buf_add(out, spec->work_dir.data, spec->work_dir.len);
	mu_buf_printf(out, " ReservationName=%s ", text(job->reservation));
	put_tres(out, job);
	mu_buf_printf(out, " Account=%s QOS=%s WcKey=%s Cluster=%s ", text(job->account), text(job->qos),
		      text(spec->wckey), cluster);
	put_time(out, "SubmitTime", mu_job_submit_usec(job));
	put_time(out, "EligibleTime", eligible_of(job));
	if (job->array_job && job->has_array_task)
		mu_buf_printf(out, "ArrayJobId=%u ArrayTaskId=%u ", job->array_job, job->array_task);
	if (job->het_job)
		mu_buf_printf(out, "HetJobId=%u HetJobOffset=%u ", job->het_job, job->het_offset);
	mu_buf_printf(out, "DerivedExitCode=%d:%d ExitCode=%d:%d ", job->derived_code, job->derived_signal,
		      job->exit_code, exit_signal_of(job));
	out->len = from + mu_mask_unprintable(out->data + from, out->len - from, false);
	mu_buf_str(out, "\n");
}

/* ---- jobcomp/script ---- */

struct environment {
	const char **entry;
	size_t count;
	struct mu_arena *arena;
};

static void set_bytes(struct environment *e, const char *name, const void *value, size_t len)
{
	if (e->count == VARIABLES_MAX)
		abort();
	e->entry[e->count++] =
	    mu_arena_printf(e->arena, "%s=%.*s", name, len < VALUE_BYTES_MAX ? (int)len : VALUE_BYTES_MAX,
			    len ? (const char *)value : "");
}

static void set_text(struct environment *e, const char *name, const char *value)
{
	set_bytes(e, name, value, strlen(text(value)));
}

static void set_number(struct environment *e, const char *name, int64_t value)
{
	set_text(e, name, mu_arena_printf(e->arena, "%" PRId64, value));
}

static void set_file(struct environment *e, const char *name, const Mu__JobSpec *spec,
		     ProtobufCBinaryData pattern)
{
	if (!pattern.len)
		return;
	if (pattern.data[0] == '/' || !spec->work_dir.len)
		set_bytes(e, name, pattern.data, pattern.len);
	else
		set_text(e, name,
			 mu_arena_printf(e->arena, "%.*s/%.*s", (int)spec->work_dir.len, spec->work_dir.data,
					 (int)pattern.len, pattern.data));
}

static void set_request(struct environment *e, const Mu__JobSpec *spec, bool batch)
{
	set_text(e, "JOBNAME", spec->name);
	set_text(e, "BATCH", batch ? "yes" : "no");
	set_text(e, "CONSTRAINTS", spec->features);
	set_text(e, "DEPENDENCY", spec->dependency);
	set_bytes(e, "WORK_DIR", spec->work_dir.data, spec->work_dir.len);
	if (!batch)
		return;
	if (!spec->std_in.len)
		set_text(e, "STDIN", "/dev/null");
	set_file(e, "STDIN", spec, spec->std_in);
	set_file(e, "STDOUT", spec, spec->std_out);
	set_file(e, "STDERR", spec, spec->std_err);
}

const char *const *jobcomp_environment(const Mu__JobRow *job, const Mu__JobRow *first, const char *cluster,
				       struct mu_arena *arena)
{
	struct environment e = {mu_arena_alloc(arena, (VARIABLES_MAX + 1) * sizeof(char *)), 0, arena};
	char limit[32];

	mu_span_print(job->time_limit_sec, 0, limit);
	set_request(&e, spec_of(job), spec_of(first ? first : job)->batch);
	set_number(&e, "JOBID", job->id);
	set_text(&e, "JOBSTATE", state_of(job));
	set_text(&e, "EXITCODE", mu_arena_printf(arena, "%d:%d", job->exit_code, exit_signal_of(job)));
	set_text(&e, "DERIVED_EC", mu_arena_printf(arena, "%d:%d", job->derived_code, job->derived_signal));
	set_number(&e, "ARRAYJOBID", job->array_job);
	set_number(&e, "ARRAYTASKID", job->array_job && job->has_array_task ? job->array_task : NO_TASK);
	if (job->het_job) {
		set_number(&e, "HETJOBID", job->het_job);
		set_number(&e, "HETJOBOFFSET", job->het_offset);
		set_number(&e, "PACKJOBID", job->het_job);
		set_number(&e, "PACKJOBOFFSET", job->het_offset);
	}
	set_number(&e, "UID", job->uid);
	set_number(&e, "GID", job->gid);
	set_text(&e, "USERNAME", job->user);
	set_text(&e, "GROUPNAME", job->group);
	set_number(&e, "ELIGIBLE", eligible_of(job) / 1000000);
	set_number(&e, "SUBMIT", mu_job_submit_usec(job) / 1000000);
	set_number(&e, "START", start_of(job) / 1000000);
	set_number(&e, "END", job->end_usec / 1000000);
	set_text(&e, "LIMIT", limit);
	set_text(&e, "NODES", job->node_count ? job->node_list : "");
	set_number(&e, "NODECNT", job->node_count);
	set_number(&e, "PROCS", cpus_of(job));
	set_text(&e, "CLUSTER", cluster);
	set_text(&e, "PARTITION", job->partition);
	set_text(&e, "ACCOUNT", job->account);
	set_text(&e, "QOS", job->qos);
	set_text(&e, "RESERVATION", job->reservation);
	set_text(&e, "DB_FLAGS", !job->node_count ? "None" : job->backfilled ? "SchedBackfill" : "SchedMain");
	set_text(&e, "STATEREASONPREV", "None"); /* A record does not keep the last reason for waiting. */
	if (getenv("TZ"))
		set_text(&e, "TZ", getenv("TZ"));
	return e.entry;
}
