/* cli/format/node_refusal.c: see node_refusal.h. */
#include "cli/format/node_refusal.h"

#include <stdbool.h>
#include <string.h>

#include "proto/value/gpu_drain.h"
#include "proto/value/handover.h"

size_t cli_node_show_refusals(Mu__NodeRow *const *nodes, size_t count, struct mu_arena *arena)
{
	size_t longest = 0;

	for (size_t i = 0; i < count; i++) {
		Mu__NodeRow *node = nodes[i];

		bool has_reason = node->reason && *node->reason;

		if (node->manager != MU_MANAGER(UNSET)) /* This needs the reason as it is stored. */
			node->lasting_drain = mu_node_lasting_drain(node, arena);
		if (!node->refusal && !node->n_gpu_drain && (has_reason || !node->suspect_reason))
			continue;
		if (!node->refusal && !has_reason && node->suspect_reason) {
			node->reason = mu_arena_printf(arena, "suspect: %s", node->suspect_reason);
			node->reason_user = "slurm";
			node->has_reason_usec = true;
			node->reason_usec = node->n_failure ? node->failure[node->n_failure - 1]->usec
							    : node->suspect_since_usec;
		} else if (node->refusal && has_reason) {
			node->reason = mu_arena_printf(arena, "%s (%s)", node->refusal, node->reason);
		} else if (node->refusal) {
			node->reason = node->refusal;
			node->reason_user = "slurm";
			node->has_reason_usec = true;
			node->reason_usec = node->refusal_usec;
		}
		mu_gpu_drains_show(node, arena);
		if (strlen(node->reason) > longest)
			longest = strlen(node->reason);
	}
	return longest;
}
