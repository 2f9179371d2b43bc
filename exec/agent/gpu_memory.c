/* exec/agent/gpu_memory.c: see gpu_memory.h. */
#include "exec/agent/gpu_memory.h"

#include <sys/epoll.h>
#include <unistd.h>

#include "exec/agent/gpu_process.h"
#include "exec/common/spool.h"
#include "exec/hardware/gpu_numa.h"
#include "log/os/diag.h"
#include "proto/config/conf.h"

enum { POLL_MSEC = 100 };

/* NULL if the driver does not answer. The agent reaps the child later, like any that it does not know. */
static const Mu__GpuReport *scan_all(const struct agent *a, struct mu_arena *arena)
{
	const Mu__GpuReport request = MU__GPU_REPORT__INIT, *found = NULL;
	int64_t until_usec = exe_boot_usec() + mu_conf_MusterGpuTimeout(a->live) * INT64_C(1000000);
	struct gpu_process scan = {0};
	struct epoll_event event;
	int fd = epoll_create1(EPOLL_CLOEXEC);

	if (fd < 0)
		return NULL;
	if (gpu_process_start(&scan, EXE_GPU_ANY, &request, fd, NULL) == 0)
		while (!(found = gpu_process_read(&scan, arena)) && exe_boot_usec() < until_usec)
			(void)epoll_wait(fd, &event, 1, POLL_MSEC);
	gpu_process_stop(&scan, true);
	gpu_process_close(&scan);
	close(fd);
	return found;
}

void gpu_memory_subtract(struct agent *a)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	if (a->conf->real_memory_mib || !exe_gpu_numa_is_possible())
		return;
	const Mu__GpuReport *found = a->inventory.gpus;

	if (!found || !found->n_card || !found->card[0]->by_nvml)
		found = scan_all(a, &arena);
	uint64_t mib = found ? exe_gpu_numa_mib(found) : 0;

	if (!mib || mib >= a->inventory.real_memory_mib)
		return;
	a->inventory.real_memory_mib -= mib;
	diag_info("%llu MiB of the host's memory are on GPUs, and are left out of RealMemory",
		  (unsigned long long)mib);
}
