/* bench_gpu_reports NODES GPUS_PER_JOB JOB_SEC: a day of full 8-GPU nodes, through the agent's meter and pacing.
 * Prints the number of jobs, the number of periodic reports, and the bytes of those and of the final ones. */
#include <stdio.h>
#include <stdlib.h>

#include "exec/hardware/gpu_meter.h"
#include "proto/base/buf.h"

enum { GPUS = 8, DAY_SEC = 86400, SAMPLE_SEC = 10, FIELD_BYTES = 4 };

struct totals {
	size_t jobs, reports, bytes;
};

static void run_jobs(size_t gpus, uint32_t start_sec, uint32_t job_sec, struct gpu_budget *budget,
		     struct totals *sum)
{
	static const uint32_t index[GPUS] = {0, 1, 2, 3, 4, 5, 6, 7};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct gpu_reading reading[GPUS];
	Mu__GpuMeter *meter[GPUS];
	size_t jobs = GPUS / gpus;

	for (size_t i = 0; i < jobs; i++)
		meter[i] = gpu_meter_new(index + i * gpus, gpus, 1, INT64_C(1800000000000000), &arena);
	for (uint32_t sec = SAMPLE_SEC; sec <= job_sec; sec += SAMPLE_SEC) {
		for (uint32_t i = 0; i < GPUS; i++)
			reading[i] = (struct gpu_reading){(sec + i) % 101, 70000, true, true, false};
		for (size_t i = 0; i < jobs; i++) {
			gpu_meter_add(meter[i], sec, reading);
			if (!gpu_meter_is_due(meter[i], budget, start_sec + sec))
				continue;
			sum->reports++;
			sum->bytes += FIELD_BYTES + mu__node_gpu_usage__get_packed_size(gpu_meter_report(
							meter[i], budget, start_sec + sec, &arena));
		}
	}
	for (size_t i = 0; i < jobs; i++)
		sum->bytes += FIELD_BYTES +
			      mu__node_gpu_usage__get_packed_size(gpu_meter_read(meter[i], job_sec, &arena));
	sum->jobs += jobs;
}

int main(int argc, char **argv)
{
	struct totals sum = {0};

	if (argc != 4)
		return 2;
	size_t nodes = strtoul(argv[1], NULL, 10), gpus = strtoul(argv[2], NULL, 10);
	uint32_t job_sec = (uint32_t)strtoul(argv[3], NULL, 10);

	if (!gpus || gpus > GPUS || !job_sec)
		return 2;
	for (size_t i = 0; i < nodes; i++) {
		struct gpu_budget budget = {0};

		for (uint32_t sec = 0; sec < DAY_SEC; sec += job_sec)
			run_jobs(gpus, sec, job_sec, &budget, &sum);
	}
	printf("%zu %zu %zu\n", sum.jobs, sum.reports, sum.bytes);
	return 0;
}
