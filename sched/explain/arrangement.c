/* sched/explain/arrangement.c: see arrangement.h. The rules are dropped one by one, the narrowest first. */
#include "sched/explain/arrangement.h"

const char *sch__unmet_arrangement(const struct sch_need *need,
				   bool (*are_enough)(const void *arg, const struct sch_need *need),
				   const void *arg)
{
	struct sch_need relaxed = *need;
	struct sch_shape shape = *need->shape;
	struct sch_topology topology = *need->topology;
	const struct {
		bool *applies;
		const char *name;
	} rules[] = {{&shape.contiguous, "--contiguous"},
		     {&shape.consolidate_segments, "--consolidate-segments"},
		     {&shape.spread_segments, "--spread-segments"}};
	const char *name = need->by_blocks ? "the block topology" : "--switches";

	if (are_enough(arg, need))
		return NULL;
	relaxed.shape = &shape;
	for (size_t i = 0; i < sizeof rules / sizeof *rules; i++) {
		if (!*rules[i].applies)
			continue;
		*rules[i].applies = false;
		if (are_enough(arg, &relaxed))
			return rules[i].name;
	}
	if (need->segment)
		name = "--segment";
	else if (need->shape->contiguous) /* It takes the place of the rule of the blocks. */
		name = "--contiguous";
	relaxed.by_blocks = false;
	relaxed.segment = relaxed.switches = 0;
	if (are_enough(arg, &relaxed))
		return name;
	if (!topology.islands)
		return NULL;
	topology.islands = false;
	relaxed.topology = &topology;
	return are_enough(arg, &relaxed) ? "the tree of switches" : NULL;
}
