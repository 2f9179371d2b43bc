/* Energy from counters, power from energy, and a job's energy in a period, against arithmetic. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "exec/hardware/amd_energy.h"
#include "exec/hardware/gpu_energy.h"
#include "proto/base/little_endian.h"
#include "proto/value/gpu_usage.h"
#include "proto/value/states.h"

#define SEC INT64_C(1000000)

Test(gpu_energy, counters)
{
	static const struct {
		const char *name;
		uint64_t readings[5], consumed_mj;
	} cases[] = {
	    {"steady", {1000, 1300, 1300, 1700, 2000}, 1000},
	    {"from zero", {0, 10, 20, 30, 40}, 40},
	    {"reset", {9000, 9100, 5, 105, 205}, 300},
	    {"wrap at 32 bits", {UINT32_MAX - 150, UINT32_MAX - 50, 49, 149, 249}, 300},
	    {"wrap at 64 bits", {UINT64_MAX - 150, UINT64_MAX - 50, 49, 149, 249}, 300},
	    {"false zeros", {9000000, 9000100, 0, 0, 9000400}, 400},
	    {"a step back", {1000, 1100, 1090, 1200, 1300}, 300},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		Mu__GpuCounter counter = MU__GPU_COUNTER__INIT;
		uint64_t sum = 0;

		for (int k = 0; k < 5; k++)
			sum +=
			    gpu_counter_advance(&counter, &(Mu__GpuEnergy){.counter_mj = cases[i].readings[k],
									   .boot_usec = (k + 1) * SEC});
		cr_expect_eq(sum, cases[i].consumed_mj, "%s: %llu", cases[i].name, (unsigned long long)sum);
	}
}

Test(gpu_energy, a_late_reading_is_no_reset)
{
	Mu__GpuCounter counter = MU__GPU_COUNTER__INIT;

	gpu_counter_advance(&counter, &(Mu__GpuEnergy){.counter_mj = 500, .boot_usec = 5 * SEC});
	cr_assert_eq(gpu_counter_advance(&counter, &(Mu__GpuEnergy){.counter_mj = 100, .boot_usec = SEC}), 0);
	cr_assert_eq(gpu_counter_advance(&counter, &(Mu__GpuEnergy){.counter_mj = 200, .boot_usec = 2 * SEC}),
		     0);
	cr_assert_eq(gpu_counter_advance(&counter, &(Mu__GpuEnergy){.counter_mj = 600, .boot_usec = 6 * SEC}),
		     100);
}

/* One card draws 100 W for 30 s and then 700 W for 10 s. Another draws 50 W, and the counter of a third is stuck. */
Test(gpu_energy, power)
{
	struct gpu_power power = {0};
	uint64_t counter_mj = 123456;

	for (int sec = 0; sec <= 40; sec++) {
		int64_t usec = (1000 + sec) * SEC;

		counter_mj += sec <= 30 ? 100000 : 700000;
		gpu_power_add(&power, "a", &(Mu__GpuEnergy){.counter_mj = counter_mj, .boot_usec = usec});
		gpu_power_add(&power, "b",
			      &(Mu__GpuEnergy){.counter_mj = sec * UINT64_C(50000), .boot_usec = usec});
		gpu_power_add(&power, "c", &(Mu__GpuEnergy){.counter_mj = 7, .boot_usec = usec});
	}
	struct gpu_watts watts = gpu_power_sum(&power, 1040 * SEC);

	cr_assert_eq(watts.current, 700 + 50);
	cr_assert_eq(watts.average, (100 * 30 + 700 * 10) / 40 + 50);
	cr_assert_eq(gpu_power_sum(&power, 2000 * SEC).current, 0, "old readings still count");
	mu_buf_free(&power.cards);
}

static void write_file(const char *path, const void *data, size_t size)
{
	FILE *file = fopen(path, "we");

	cr_assert(file && fwrite(data, 1, size, file) == size && fclose(file) == 0, "%s", path);
}

/* The offsets are the sizes of the members before energy_accumulator in the kernel's structures. */
Test(gpu_energy, amd)
{
	static const struct {
		uint8_t format, content;
		size_t at, size;
		uint64_t units, mj; /* 0: unreadable */
	} cases[] = {
	    {1, 3, 4 + 10 * 2, 120, 3 << 15, 1500},
	    {1, 4, 4 + (6 + 4) * 2, 288, UINT64_C(1) << 60, (UINT64_C(1) << 44) * 1000},
	    {1, 5, 4 + (6 + 4 + 32) * 2, 360, 1 << 16, 1000},
	    {1, 6, 4 + 6 * 2, 512, 1 << 16, 1000},
	    {1, 7, 4 + 6 * 2 + 8, 512, 1 << 16, 1000},
	    {1, 8, 4 + 6 * 2 + 8, 512, 1 << 16, 1000},
	    {1, 3, 24, 120, UINT64_MAX, 0},
	    {1, 5, 88, 90, 1 << 16, 0},
	    {1, 0, 24, 120, 1 << 16, 0},
	    {1, 9, 24, 120, 1 << 16, 0},
	    {2, 3, 24, 120, 1 << 16, 0},
	};
	char device[] = "/tmp/muster-amd-XXXXXX";
	uint64_t mj = 0;

	cr_assert(mkdtemp(device) && chdir(device) == 0);
	cr_assert_not(exe_amd_energy("", device, &mj), "a card without files has a counter");
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		uint8_t table[512] = {0, 0, cases[i].format, cases[i].content};

		mu_put_le64(table + cases[i].at, cases[i].units);
		write_file("gpu_metrics", table, cases[i].size);
		mj = 0;
		cr_expect_eq(exe_amd_energy("", device, &mj), cases[i].mj != 0, "case %zu", i);
		cr_expect_eq(mj, cases[i].mj, "case %zu", i);
	}
	/* Version 1.9: three 16-bit temperatures (ID 0, type 2), and then the energy (ID 7, type 6). */
	uint8_t attributes[38] = {38, 0, 1, 9, 2};

	mu_put_le64(attributes + 8, 2 << 24 | 2 << 20 | 3);
	mu_put_le64(attributes + 22, 6 << 20 | 7 << 10 | 1);
	mu_put_le64(attributes + 30, 5 << 16);
	for (size_t size = 0; size <= sizeof attributes; size++) {
		write_file("gpu_metrics", attributes, size);
		cr_expect_eq(exe_amd_energy("", device, &mj) && mj == 5000, size == sizeof attributes,
			     "%zu bytes", size);
	}
	cr_assert(mkdir("hwmon", 0700) == 0 && mkdir("hwmon/hwmon3", 0700) == 0);
	write_file("hwmon/hwmon3/energy1_input", "2500000\n", 8);
	cr_assert(exe_amd_energy("", device, &mj) && mj == 2500);
	const char *made[] = {"hwmon/hwmon3/energy1_input", "hwmon/hwmon3", "hwmon", "gpu_metrics", device};

	for (size_t i = 0; i < sizeof made / sizeof *made; i++)
		cr_expect_eq(remove(made[i]), 0);
}

Test(gpu_energy, periods)
{
	Mu__GpuUsage gpu = {.energy_mj = 1000000};
	Mu__NodeGpuUsage node = {.node = "n1",
				 .start_usec = 100 * SEC,
				 .elapsed_sec = 10,
				 .n_gpu = 1,
				 .gpu = (Mu__GpuUsage *[]){&gpu}};
	Mu__JobRow job = {
	    .start_usec = 100 * SEC, .n_gpu_usage = 1, .gpu_usage = (Mu__NodeGpuUsage *[]){&node}};
	int64_t sum = 0;

	cr_assert_eq(mu_job_joules_between(&job, "n1", 107, 500), 300,
		     "a running job is counted up to its last report");
	job.end_usec = 130 * SEC;
	cr_assert_eq(mu_job_joules_between(&job, "n1", 0, 115), 500);
	for (int64_t sec = 90; sec < 140; sec += 7)
		sum += mu_job_joules_between(&job, "n1", sec, sec + 7);
	cr_assert_eq(sum, 1000, "adjacent periods do not add up");
	job.end_usec = job.start_usec + 1;
	cr_assert_eq(mu_job_joules_between(&job, "n1", 99, 100), 0);
	cr_assert_eq(mu_job_joules_between(&job, "n1", 100, 101), 1000);
	job.state = JOB_RESIZING;
	cr_assert_eq(mu_job_joules(&job), 0);
}
