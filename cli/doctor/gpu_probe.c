/* cli/doctor/gpu_probe.c: see gpu_probe.h. */
#include "cli/doctor/gpu_probe.h"

#include <dlfcn.h>
#include <fcntl.h>
#include <glob.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/doctor/child.h"
#include "log/os/clock.h"
#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/value/gpu_monitor.h"

enum { WORK_USEC = 4000000, REACH_MSEC = 60000, CALLS = 10, BUS_BYTES = 32, FILES = 4 };

static const char *const gpu_variables[] = {"CUDA_VISIBLE_DEVICES", "ROCR_VISIBLE_DEVICES",
					    "HIP_VISIBLE_DEVICES", "GPU_DEVICE_ORDINAL", "ZE_AFFINITY_MASK"};

/* CUDA's driver API and HIP have these with the same arguments. HIP has deprecated contexts, so only CUDA has
 * the two calls for them, and only HIP has set_device. */
struct runtime {
	int (*init)(unsigned flags);
	int (*count)(int *ret);
	int (*device)(int *ret, int ordinal);
	int (*bus)(char *ret, int size, int device);
	int (*retain_context)(void **ret, int device);
	int (*set_context)(void *context);
	int (*allocate)(unsigned long long *ret, size_t bytes);
	int (*fill)(unsigned long long memory, unsigned char value, size_t bytes);
	int (*synchronize)(void);
	int (*set_device)(int ordinal);
};

static const struct library {
	const char *file[FILES]; /* Only development packages have a name without a version. */
	const char *call[CALLS];
} cuda = {{"libcuda.so.1"},
	  {"cuInit", "cuDeviceGetCount", "cuDeviceGet", "cuDeviceGetPCIBusId", "cuDevicePrimaryCtxRetain",
	   "cuCtxSetCurrent", "cuMemAlloc_v2", "cuMemsetD8_v2", "cuCtxSynchronize"}},
  hip = {{"libamdhip64.so", "libamdhip64.so.7", "libamdhip64.so.6", "libamdhip64.so.5"},
	 {"hipInit", "hipGetDeviceCount", "hipDeviceGet", "hipDeviceGetPCIBusId", NULL, NULL, "hipMalloc",
	  "hipMemsetD8", "hipDeviceSynchronize", "hipSetDevice"}};

static bool load(const struct library *library, struct runtime *ret)
{
	void *handle = NULL, *found[CALLS] = {0};

	for (size_t i = 0; i < FILES && library->file[i] && !handle; i++)
		handle = dlopen(library->file[i], RTLD_NOW);
	for (size_t i = 0; i < CALLS; i++) {
		if (!library->call[i])
			continue;
		found[i] = handle ? dlsym(handle, library->call[i]) : NULL;
		if (!found[i])
			return false;
	}
	memcpy(ret, (void *)found, sizeof *ret);
	return true;
}

static int open_gpu(const struct runtime *r, int ordinal, int *ret_device)
{
	void *context = NULL;
	int code = r->device(ret_device, ordinal);

	if (code)
		return code;
	if (r->set_device)
		return r->set_device(ordinal);
	code = r->retain_context(&context, *ret_device);
	return code ? code : r->set_context(context);
}

/* In a child, because a library reads the variables only once. RESULT is one more than the number of GPUs. */
static void count_reachable(void *library, size_t index, void *result)
{
	struct runtime r;
	int count = 0, opened = 0, device = 0;

	(void)index;
	for (size_t i = 0; i < sizeof gpu_variables / sizeof *gpu_variables; i++)
		(void)unsetenv(gpu_variables[i]);
	if (!load(library, &r))
		return;
	if (r.init(0) || r.count(&count))
		count = 0;
	for (int i = 0; i < count; i++)
		opened += open_gpu(&r, i, &device) == 0;
	*(int *)result = opened + 1;
}

static int count_listed(void)
{
	int most = 0;

	for (size_t i = 0; i < sizeof gpu_variables / sizeof *gpu_variables; i++) {
		const char *list = getenv(gpu_variables[i]);
		int count = list && *list;

		for (; list && *list; list++)
			count += *list == ',';
		most = MAX(most, count);
	}
	return most;
}

static int work(const struct runtime *r, int *ret_count, char bus[BUS_BYTES])
{
	const size_t bytes = (size_t)GPU_PROBE_MIB << 20;
	unsigned long long memory = 0;
	int device = 0, code = r->init(0);

	*ret_count = 0;
	if (!code)
		code = r->count(ret_count);
	if (!code)
		code = open_gpu(r, 0, &device);
	if (!code)
		code = r->bus(bus, BUS_BYTES, device);
	if (!code)
		code = r->allocate(&memory, bytes);
	for (int64_t end = clock_mono_usec() + WORK_USEC; !code && clock_mono_usec() < end;) {
		code = r->fill(memory, 1, bytes);
		if (!code)
			code = r->synchronize();
	}
	return code;
}

static bool is_amd(const char *file)
{
	return strstr(file, "/dri/") != NULL;
}

bool gpu_probe_same_card(const char *file, const char *known, const char *reported)
{
	/* The PCI domain is written with four or eight digits. */
	known += strspn(known, "0");
	reported += strspn(reported, "0");
	if (!is_amd(file))
		return strcasecmp(known, reported) == 0;
	/* For a partition of a card, HIP has the partition's number in place of the PCI function. */
	size_t len = strcspn(known, ".");

	return strcspn(reported, ".") == len && strncasecmp(known, reported, len) == 0;
}

static bool is_monitor(const char *comm_path)
{
	char name[sizeof MU_GPU_MONITOR_NAME + 1] = "";
	int fd = open(comm_path, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return false;
	bool same = read(fd, name, sizeof name - 1) > 0 && strcmp(name, MU_GPU_MONITOR_NAME "\n") == 0;

	close(fd);
	return same;
}

/* Marks in HELD those of PATHS that one of the DESCRIPTORS, a pattern below /proc, has open. False if none is visible. */
static bool mark_open_files(const char *descriptors, size_t count, char *const *paths, char *held)
{
	glob_t found = {0};
	bool visible = glob(descriptors, GLOB_NOSORT, NULL, &found) == 0;

	for (size_t k = 0; visible && k < found.gl_pathc; k++) {
		struct stat open_file, device;

		if (stat(found.gl_pathv[k], &open_file))
			continue;
		for (size_t i = 0; i < count; i++)
			if (!stat(paths[i], &device) && device.st_dev == open_file.st_dev &&
			    device.st_ino == open_file.st_ino)
				held[i] = 'y';
	}
	globfree(&found);
	return visible;
}

static const char *held_by_monitor(size_t count, char *const *paths, struct mu_arena *arena)
{
	char *held = memset(mu_arena_alloc(arena, count + 1), 'n', count);
	glob_t found = {0};
	bool listed = glob("/proc/[0-9]*/comm", GLOB_NOSORT, NULL, &found) == 0, seen = false;

	for (size_t i = 0; listed && i < found.gl_pathc; i++) {
		const char *path = found.gl_pathv[i];
		int directory_len = (int)(strrchr(path, '/') - path);

		if (is_monitor(path) &&
		    mark_open_files(mu_arena_printf(arena, "%.*s/fd/*", directory_len, path), count, paths,
				    held))
			seen = true;
	}
	globfree(&found);
	return seen && count ? held : "-";
}

int gpu_probe_run(size_t count, char **files)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *root = getenv("MUSTER_GPU_ROOT"), *job = getenv("SLURM_JOB_ID"),
		   *own = getenv("SLURM_STEP_GPUS");
	char *opened = mu_arena_alloc(&arena, count + 1), bus[BUS_BYTES] = "-";
	char **paths = (char **)mu_arena_alloc(&arena, (count + 1) * sizeof *paths);
	struct runtime runtime;
	const struct library *library = count && is_amd(files[0]) ? &hip : &cuda;
	const char *tasks = getenv("SLURM_NTASKS");
	int visible = -1, reached = -1, code = 0;

	for (size_t i = 0; i < count; i++) {
		paths[i] = mu_arena_printf(&arena, "%s%s", root ? root : "", files[i]);
		int fd = open(paths[i], O_RDWR | O_CLOEXEC | O_NOCTTY);

		opened[i] = fd < 0 ? 'n' : 'y';
		if (fd >= 0)
			close(fd);
	}
	/* The tasks of one step share their devices. */
	if (tasks && strcmp(tasks, "1") == 0)
		reached += *(int *)child_run_tasks(count_reachable, (void *)library, 1, sizeof(int),
						   REACH_MSEC, &arena);
	if (own && count && load(library, &runtime))
		code = work(&runtime, &visible, bus);
	if (!job)
		job = "0";
	if (!own)
		own = "-1";
	printf(GPU_PROBE_WORD " %s %s %s %d %s %d %s %d %d\n", job, own, opened, visible, bus, code,
	       held_by_monitor(count, paths, &arena), reached, count_listed());
	return 0;
}
