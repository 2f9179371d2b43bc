/* The series and sums of a GPU's use, against arithmetic. */
#include <criterion/criterion.h>

#include "exec/hardware/gpu_meter.h"
#include "proto/base/buf.h"
#include "proto/value/gpu_usage.h"

static void feed(Mu__GpuMeter *m, uint32_t from, uint32_t to, uint32_t percent)
{
	for (uint32_t sec = from + 1; sec <= to; sec++)
		gpu_meter_add(m, sec, &(struct gpu_reading){.has_percent = true, .percent = percent});
}

Test(gpu_meter, a_month_of_work_silence_and_idleness)
{
	const uint32_t third = 1 << 20, index = 0;
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__GpuMeter *m = gpu_meter_new(&index, 1, 1, 0, &arena);

	feed(m, 0, third, 90);
	feed(m, 2 * third, 3 * third, 0);
	const Mu__NodeGpuUsage *node = gpu_meter_read(m, 3 * third, &arena);
	const Mu__GpuUsage *gpu = node->gpu[0];
	const uint8_t expected[] = {90, MU_GPU_NOT_MEASURED, 0};

	cr_assert_eq(gpu->series.len, 24);
	for (size_t i = 0; i < gpu->series.len; i++)
		cr_assert_eq(gpu->series.data[i], expected[i / 8]);
	cr_assert_eq(gpu->percent_sec / gpu->measured_sec, 45);
	cr_assert_eq(m->idle_for_sec, third);
	cr_assert_eq(mu_gpu_idle_until(node, gpu, INT64_C(2) * third), 0);
	cr_assert_eq(mu_gpu_idle_until(node, gpu, INT64_C(3) * third), third);
	cr_assert(gpu->has_percent);
	cr_assert_not(gpu_meter_read(m, 4 * third, &arena)->gpu[0]->has_percent,
		      "an old sample is not current");
}

Test(gpu_meter, short_pauses_of_a_wide_job)
{
	const uint32_t index = 0;
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__GpuMeter *m = gpu_meter_new(&index, 1, 10000, 0, &arena);

	for (uint32_t sec = 0; sec < 1000; sec++)
		feed(m, sec, sec + 1, sec % 4 == 3);
	const Mu__NodeGpuUsage *node = gpu_meter_read(m, 1000, &arena);

	cr_assert_eq(node->gpu[0]->series.len, 8);
	cr_assert_eq(mu_gpu_idle_until(node, node->gpu[0], 400), 300);
	cr_assert_eq(mu_gpu_idle_until(node, node->gpu[0], 1000), 750);
}
