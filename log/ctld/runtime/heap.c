/* free() shrinks the heap only from its top. Without trimming, a controller keeps the memory of its largest burst,
 * such as catching up with the leader, for as long as it runs. */
#include "log/ctld/runtime/heap.h"

#include <malloc.h>
#include <stdint.h>
#include <time.h>

#include "log/os/clock.h"
#include "log/os/diag.h"

enum {
	MIN_PAUSE_USEC = 10 * 1000 * 1000,
	MAX_PAUSE_USEC = 600 * 1000 * 1000,
	/* A trim blocks the event loop, and takes longer on a large heap. This keeps it to 0.1 % of the time. */
	PAUSE_PER_TRIM_TIME = 1000,
	/* Beside more jobs, one trim would block it for too long, and what is free is a small part of the heap. */
	JOBS_MAX = 100000,
};

/* Wall time would count a wait for the CPU, and put the next trim off for minutes on a busy host. */
static int64_t thread_cpu_usec(void)
{
	struct timespec now;

	(void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
	return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

void ctl_heap_housekeeping(const struct sch_state *st)
{
	static int64_t next_usec;
	int64_t began_usec = clock_mono_usec();
	struct sch_counts counts;

	sch_job_counts(st, &counts);
	if (began_usec < next_usec || counts.jobs_total > JOBS_MAX)
		return;
	int64_t began_cpu_usec = thread_cpu_usec();
	(void)malloc_trim(0);
	int64_t took_usec = thread_cpu_usec() - began_cpu_usec;
	int64_t pause_usec = took_usec * PAUSE_PER_TRIM_TIME;

	if (pause_usec > MAX_PAUSE_USEC)
		pause_usec = MAX_PAUSE_USEC;
	next_usec = began_usec + (pause_usec > MIN_PAUSE_USEC ? pause_usec : MIN_PAUSE_USEC);
	diag_debug("Trimming the heap took %lld us.", (long long)took_usec);
}
