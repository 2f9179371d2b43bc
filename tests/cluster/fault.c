/* tests/cluster/fault.c: a musterd that dies when it folds an event in which the bytes of $MUSTER_FAULT
 * occur. Linked before the real sch_evolve (--wrap), so that the product knows nothing of it.
 * $MUSTER_FAULT_ERROR makes that an error instead. With $MUSTER_FAULT_PROJECT it dies while it writes such an entry, and
 * with $MUSTER_FAULT_DECIDE when it is about to start a job of that name.
 * With $MUSTER_FAULT_SLOW it computes for 0.3 s over such an event. With $MUSTER_FORGE, it alters every decision that starts a job.
 * While the file $MUSTER_FAULT_NO_SLICES exists, unfinished work gets no Ticks.
 * While the file $MUSTER_FAULT_NO_WRITES exists, a write to the query database waits, and puts a byte into that file.
 * $MUSTER_FAULT_NO_PIECES does the same to an admitted submission with a large script.
 * While the file $MUSTER_FAULT_VOID exists, decisions belong to the wrong cycle, and so are rejected when they are applied.
 * While the file $MUSTER_FAULT_HANG exists, a slice that starts a job does not return, and puts a byte into that file.
 * With $MUSTER_FAULT_GENERATION it dies as soon as it has begun a new generation. */
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "log/ctld/rpc/blobs.h"
#include "log/raft/generation.h"
#include "query/store/view.h"
#include "sched/sched.h"

static bool is_poisoned(const char *variable, const void *data, size_t len)
{
	const char *word = getenv(variable);

	return word && *word && memmem(data, len, word, strlen(word));
}

static long long thread_cpu_msec(void)
{
	struct timespec now;

	clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
	return now.tv_sec * 1000LL + now.tv_nsec / 1000000;
}

static void stall(const char *variable)
{
	const char *path = getenv(variable);

	while (path && truncate(path, 1) == 0)
		usleep(10000);
}

int __real_view_apply(struct view *v, const struct view_entry *entries, size_t count, struct mu_err *err);
int __wrap_view_apply(struct view *v, const struct view_entry *entries, size_t count, struct mu_err *err);

int __wrap_view_apply(struct view *v, const struct view_entry *entries, size_t count, struct mu_err *err)
{
	for (size_t i = 0; i < count; i++)
		for (size_t k = 0; k < entries[i].row_count; k++)
			if (is_poisoned("MUSTER_FAULT_PROJECT", entries[i].rows[k].row.data, entries[i].rows[k].row.len))
				_exit(99);
	stall("MUSTER_FAULT_NO_WRITES");
	return __real_view_apply(v, entries, count, err);
}

int __real_sch_evolve(struct sch_state *st, const struct sch_at *at, const uint8_t *event, size_t len,
		      struct sch_verdict *ret_verdict, struct sch_changes *changes, struct mu_err *err);
int __wrap_sch_evolve(struct sch_state *st, const struct sch_at *at, const uint8_t *event, size_t len,
		      struct sch_verdict *ret_verdict, struct sch_changes *changes, struct mu_err *err);

int __wrap_sch_evolve(struct sch_state *st, const struct sch_at *at, const uint8_t *event, size_t len,
		      struct sch_verdict *ret_verdict, struct sch_changes *changes, struct mu_err *err)
{
	if (is_poisoned("MUSTER_FAULT_ERROR", event, len))
		return mu_fail(err, MU_EVERSION, "injected error");
	if (is_poisoned("MUSTER_FAULT", event, len))
		_exit(99);
	if (is_poisoned("MUSTER_FAULT_SLOW", event, len))
		for (long long end = thread_cpu_msec() + 302; thread_cpu_msec() < end;)
			continue;
	return __real_sch_evolve(st, at, event, len, ret_verdict, changes, err);
}

static void tamper_with_decision(const struct sch_state *st, Mu__Event *event)
{
	for (size_t i = 0; event && i < event->decided->n_start; i++) {
		const Mu__JobRow *job = sch_job(st, event->decided->start[i]->job);

		if (job && job->spec->name && is_poisoned("MUSTER_FAULT_DECIDE", job->spec->name, strlen(job->spec->name)))
			_exit(99);
	}
	if (event && event->decided->n_start && getenv("MUSTER_FORGE"))
		event->decided->steps++;
	const char *void_path = getenv("MUSTER_FAULT_VOID");

	if (event && void_path && access(void_path, F_OK) == 0) {
		event->decided->pass++;
		usleep(50000); /* The next attempt follows at once. */
	}
	if (event && event->decided->n_start)
		stall("MUSTER_FAULT_HANG");
}

__typeof__(sch_decide) __real_sch_decide, __wrap_sch_decide;

int __wrap_sch_decide(const struct sch_state *st, uint32_t budget, struct mu_arena *arena, Mu__Event **ret)
{
	int code = __real_sch_decide(st, budget, arena, ret);

	tamper_with_decision(st, *ret);
	return code;
}

int64_t __real_sch_due_usec(const struct sch_state *st);
int64_t __wrap_sch_due_usec(const struct sch_state *st);

int64_t __wrap_sch_due_usec(const struct sch_state *st)
{
	const char *path = getenv("MUSTER_FAULT_NO_SLICES");

	return path && sch_work_count(st) && access(path, F_OK) == 0 ? 0 : __real_sch_due_usec(st);
}

bool __real_ctl_blobs_send_slice(struct ctl *c, struct ctl_req *req);
bool __wrap_ctl_blobs_send_slice(struct ctl *c, struct ctl_req *req);

bool __wrap_ctl_blobs_send_slice(struct ctl *c, struct ctl_req *req)
{
	const char *path = getenv("MUSTER_FAULT_NO_PIECES");

	if (path && truncate(path, 1) == 0)
		return false;
	return __real_ctl_blobs_send_slice(c, req);
}

void __real_log_generation_advance(struct log_replica *r);
void __wrap_log_generation_advance(struct log_replica *r);

void __wrap_log_generation_advance(struct log_replica *r)
{
	__real_log_generation_advance(r);
	if (getenv("MUSTER_FAULT_GENERATION"))
		_exit(99);
}
