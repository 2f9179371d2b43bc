/* proto/value/gpu_drain.c: see gpu_drain.h. */
#include "proto/value/gpu_drain.h"

#include <string.h>

#include "proto/base/buf.h"

const Mu__GpuDrain *mu_gpu_drain_of(const Mu__NodeRow *node, uint32_t index)
{
	for (size_t i = 0; i < node->n_gpu_drain; i++)
		if (node->gpu_drain[i]->index == index)
			return node->gpu_drain[i];
	return NULL;
}

/* The rows of a node's history have no first_index. */
const Mu__GresHave *mu_gpu_entry_of(const Mu__NodeRow *node, uint32_t index)
{
	uint64_t end = 0;

	for (size_t i = 0; i < node->n_gres; i++) {
		if (node->gres[i]->name && strcmp(node->gres[i]->name, "gpu") == 0)
			end += node->gres[i]->count;
		if (index < end)
			return node->gres[i];
	}
	return NULL;
}

void mu_gpu_drains_show(Mu__NodeRow *copy, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	Mu__GpuDrain *const *drain = copy->gpu_drain;

	if (!copy->n_gpu_drain)
		return;
	if (copy->reason && *copy->reason) {
		mu_buf_str(&text, copy->reason);
	} else {
		copy->reason_user = drain[0]->user;
		copy->reason_uid = drain[0]->uid;
		copy->has_reason_usec = 1;
		copy->reason_usec = drain[0]->usec;
	}
	for (size_t i = 0; i < copy->n_gpu_drain; i++) {
		mu_buf_printf(&text, "%sGPU %u", text.len ? "; " : "", drain[i]->index);
		while (i + 1 < copy->n_gpu_drain && drain[i]->reason && drain[i + 1]->reason &&
		       strcmp(drain[i + 1]->reason, drain[i]->reason) == 0)
			mu_buf_printf(&text, ",%u", drain[++i]->index);
		mu_buf_printf(&text, " drained: %s", drain[i]->reason);
	}
	copy->reason = mu_arena_strdup(arena, (const char *)text.data);
}
