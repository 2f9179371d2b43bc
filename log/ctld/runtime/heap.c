/* free() shrinks the heap only from its top. Without trimming, a controller keeps the memory of its largest burst,
 * such as catching up with the leader, for as long as it runs.
 *
 * A trim locks the heaps of the threads one after another. It runs on a thread of its own, so that the event loop
 * waits at most for its own heap. */
#include "log/ctld/runtime/heap.h"

#include <malloc.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <time.h>

#include "log/os/clock.h"
#include "log/os/diag.h"
#include "log/os/thread.h"

enum {
	MIN_PAUSE_USEC = 10 * 1000 * 1000,
	MAX_PAUSE_USEC = 600 * 1000 * 1000,
	/* A trim takes longer on a large heap. This keeps it to 0.1 % of the time. */
	PAUSE_PER_TRIM_TIME = 1000,
	/* Beside more jobs, a trim would delay requests for too long, so it waits until the log is quiet. */
	BUSY_JOBS_MAX = 100000,
	QUIET_USEC = 1000 * 1000,
	/* When the queue has grown or shrunk by so many jobs, a few trims follow with only QUIET_USEC between them.
	 * One is not enough, because the database frees its buffers some time after the last entry. */
	BURST_JOBS = 10000,
	TRIMS_AFTER_BURST = 3,
};

static struct {
	bool has_thread;
	sem_t asked;
	atomic_bool running;
	int64_t took_usec; /* of the last trim; the thread owns this while RUNNING */
	int64_t began_usec;
	uint64_t pos;
	int64_t pos_usec;   /* when the log was first seen at POS */
	int64_t burst_jobs; /* in the queue when the last burst was noticed */
	unsigned burst_trims_left;
} self;

/* Wall time would count a wait for the CPU, and put the next trim off for minutes on a busy host. */
static int64_t thread_cpu_usec(void)
{
	struct timespec now;

	(void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
	return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static void *trim_when_asked(void *unused)
{
	for (;;) {
		if (sem_wait(&self.asked))
			continue;
		int64_t began_cpu_usec = thread_cpu_usec();

		(void)malloc_trim(0);
		self.took_usec = thread_cpu_usec() - began_cpu_usec;
		atomic_store(&self.running, false);
	}
	return NULL;
}

static void start_trim(int64_t now_usec)
{
	self.began_usec = now_usec;
	if (!self.has_thread)
		self.has_thread =
		    !sem_init(&self.asked, 0, 0) && !thread_start_detached(trim_when_asked, NULL);
	if (!self.has_thread)
		return;
	diag_debug("Trimming the heap. The last trim took %lld us.", (long long)self.took_usec);
	atomic_store(&self.running, true);
	(void)sem_post(&self.asked);
}

static int64_t pause_usec(void)
{
	int64_t usec = self.took_usec * PAUSE_PER_TRIM_TIME;

	if (usec > MAX_PAUSE_USEC)
		return MAX_PAUSE_USEC;
	return usec > MIN_PAUSE_USEC ? usec : MIN_PAUSE_USEC;
}

void ctl_heap_housekeeping(const struct sch_state *st)
{
	int64_t now_usec = clock_mono_usec();
	struct sch_counts counts;

	sch_job_counts(st, &counts);
	if (sch_pos(st) != self.pos) {
		self.pos = sch_pos(st);
		self.pos_usec = now_usec;
	}
	if (llabs((int64_t)counts.jobs_total - self.burst_jobs) >= BURST_JOBS) {
		self.burst_jobs = (int64_t)counts.jobs_total;
		self.burst_trims_left = TRIMS_AFTER_BURST;
	}
	if (atomic_load(&self.running))
		return;
	bool quiet = now_usec - self.pos_usec >= QUIET_USEC;
	int64_t since_trim_usec = now_usec - self.began_usec;

	if (quiet && self.burst_trims_left && since_trim_usec >= QUIET_USEC) {
		self.burst_trims_left--;
		start_trim(now_usec);
	} else if ((quiet || counts.jobs_total <= BUSY_JOBS_MAX) && since_trim_usec >= pause_usec()) {
		start_trim(now_usec);
	}
}
