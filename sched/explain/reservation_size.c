/* sched/explain/reservation_size.c: see reservation_size.h. */
#include "sched/explain/reservation_size.h"

const char *sch__reservation_lacks(const struct sch_resv *resv, const struct sch_minimum *least)
{
	struct sch_amounts total = {0};
	uint32_t nodes_with_gpus = 0, nodes_with_both = 0;

	for (uint32_t i = 0; i < resv->part_count; i++) {
		struct sch_amounts here = {.cpus = mu_bits_count(&resv->part[i].units.cpu),
					   .gpus = mu_bits_count(&resv->part[i].units.gpu)};

		if (here.gpus < least->node.gpus)
			continue;
		sch__amounts_add(&total, &here, 1);
		nodes_with_gpus++;
		if (here.cpus >= least->node.cpus)
			nodes_with_both++;
	}
	if (least->total.gpus && (nodes_with_gpus < least->nodes || total.gpus < least->total.gpus))
		return "gpu";
	return nodes_with_both < least->nodes || total.cpus < least->total.cpus ? "cpu" : NULL;
}
