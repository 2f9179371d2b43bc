/* tests/growth/meter.c: see meter.h. */
#include "tests/growth/meter.h"

#include <linux/perf_event.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { NOISE_NSEC = 100000, FAULT_NSEC = 10000, NOISE_INSTRUCTIONS = 100000 };

static int counter = -1;

/* Some virtual machines offer a counter that stands still. */
static bool counter_advances(void)
{
	uint64_t first = 0;
	uint64_t second = 0;

	return read(counter, &first, sizeof first) == sizeof first &&
	       read(counter, &second, sizeof second) == sizeof second && second > first;
}

void meter_open(void)
{
	struct perf_event_attr attr = {.size = sizeof attr,
				       .type = PERF_TYPE_HARDWARE,
				       .config = PERF_COUNT_HW_INSTRUCTIONS,
				       .pinned = 1,
				       .exclude_kernel = 1,
				       .exclude_hv = 1};

	if (counter >= 0)
		close(counter);
	counter = (int)syscall(SYS_perf_event_open, &attr, 0, -1, -1, PERF_FLAG_FD_CLOEXEC);
	if (counter >= 0 && !counter_advances()) {
		close(counter);
		counter = -1;
	}
}

uint64_t meter_read(void)
{
	struct timespec now;
	uint64_t instructions = 0;

	if (counter < 0) {
		clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
		return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
	}
	if (read(counter, &instructions, sizeof instructions) != sizeof instructions)
		abort();
	return instructions;
}

bool meter_counts_time(void)
{
	return counter < 0;
}

const char *meter_unit(void)
{
	return counter < 0 ? "microseconds of thread CPU time" : "thousands of instructions";
}

uint64_t meter_faults(void)
{
	struct rusage usage = {0};

	(void)getrusage(RUSAGE_THREAD, &usage);
	return (uint64_t)usage.ru_minflt;
}

uint64_t meter_noise(uint64_t faults)
{
	return counter < 0 ? NOISE_NSEC + faults * FAULT_NSEC : NOISE_INSTRUCTIONS;
}
