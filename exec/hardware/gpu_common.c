/* exec/hardware/gpu_common.c: helpers for all GPU detection back ends. */
#include "exec/hardware/gpu.h"
#include "log/os/files.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

const char *exe_gpu_root(void)
{
	const char *root = getenv("MUSTER_GPU_ROOT");
	return root ? root : "";
}

bool exe_gpu_read(const char *root, const char *path, char *out, size_t cap)
{
	char whole[4096];
	snprintf(whole, sizeof whole, "%s%s", root, path);
	ssize_t n = files_read_start(whole, out, cap);
	if (n > 0 && out[n - 1] == '\n')
		out[n - 1] = 0;
	return n >= 0;
}

Mu__GpuFault *exe_gpu_fault(Mu__GpuReport *report, struct mu_arena *arena, uint32_t card)
{
	if (!report->fault)
		report->fault = mu_arena_alloc(arena, EXE_GPU_FAULTS * sizeof *report->fault);
	Mu__GpuFault *f = mu_arena_alloc(arena, sizeof *f);
	mu__gpu_fault__init(f);
	f->has_card = 1;
	f->card = card;
	if (report->n_fault < EXE_GPU_FAULTS)
		report->fault[report->n_fault++] = f;
	return f;
}

void exe_gpu_condition(Mu__GpuReport *report, struct mu_arena *arena, uint32_t card,
		       enum mu_condition condition)
{
	Mu__GpuFault *f = exe_gpu_fault(report, arena, card);
	f->has_condition = 1;
	f->condition = condition;
}

void exe_gpu_use(Mu__GpuReport *report, struct mu_arena *arena, uint32_t card, uint32_t pid,
		 uint64_t mem_bytes, uint32_t util_percent)
{
	if (report->n_process >= EXE_GPU_USERS)
		return;
	if (!report->process)
		report->process = mu_arena_alloc(arena, EXE_GPU_USERS * sizeof *report->process);
	Mu__GpuProcess *p = mu_arena_alloc(arena, sizeof *p);
	mu__gpu_process__init(p);
	p->has_card = p->has_pid = p->has_mem_bytes = p->has_util_percent = 1;
	p->card = card;
	p->pid = pid;
	p->mem_bytes = mem_bytes;
	p->util_percent = util_percent;
	report->process[report->n_process++] = p;
}

Mu__GpuProcess *exe_gpu_total(Mu__GpuReport *report, struct mu_arena *arena, uint32_t card)
{
	if (!report->total)
		report->total =
		    (Mu__GpuProcess **)mu_arena_alloc(arena, EXE_GPUS_MAX * sizeof(Mu__GpuProcess *));
	Mu__GpuProcess *total = report->total[report->n_total++] = mu_arena_alloc(arena, sizeof *total);
	mu__gpu_process__init(total);
	total->has_card = 1;
	total->card = card;
	for (size_t i = 0; i < report->n_process; i++) {
		if (report->process[i]->card != card)
			continue;
		total->mem_bytes += report->process[i]->mem_bytes;
		total->util_percent += report->process[i]->util_percent;
	}
	return total;
}
