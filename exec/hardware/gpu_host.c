/* exec/hardware/gpu_host.c: see gpu_host.h. */
#include "exec/hardware/gpu_host.h"

#include <glob.h>
#include <string.h>
#include <unistd.h>

enum { WARNINGS_MAX = 2 };

static bool fabric_manager_runs(const char *root, struct mu_arena *arena)
{
	char name[32];
	glob_t processes;
	bool runs = false;

	if (glob(mu_arena_printf(arena, "%s/proc/[0-9]*/comm", root), GLOB_NOSORT, NULL, &processes))
		return false;
	/* The kernel keeps 15 characters of the name nv-fabricmanager. */
	for (size_t i = 0; !runs && i < processes.gl_pathc; i++)
		runs = exe_gpu_read("", processes.gl_pathv[i], name, sizeof name) &&
		       strcmp(name, "nv-fabricmanage") == 0;
	globfree(&processes);
	return runs;
}

void exe_gpu_check_host(const char *root, struct mu_arena *arena, Mu__GpuReport *found)
{
	bool is_persistent = true, shows_fabric = false;

	for (size_t i = 0; i < found->n_card; i++) {
		is_persistent = is_persistent && !found->card[i]->not_persistent;
		shows_fabric = shows_fabric || found->card[i]->on_fabric;
	}
	found->warning = mu_arena_alloc(arena, WARNINGS_MAX * sizeof *found->warning);
	if (!is_persistent)
		found->warning[found->n_warning++] = MU_GPU_NOT_PERSISTENT;
	/* Before Hopper, NVML does not tell whether the fabric is ready. */
	if (!shows_fabric && access(mu_arena_printf(arena, "%s/dev/nvidia-nvswitch0", root), F_OK) == 0 &&
	    !fabric_manager_runs(root, arena))
		found->warning[found->n_warning++] = MU_GPU_NO_FABRIC_MANAGER;
}
