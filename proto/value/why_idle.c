/* proto/value/why_idle.c: see why_idle.h. */
#include "proto/value/why_idle.h"
#include "proto/value/why_obstacle.h"

#include <stdbool.h>
#include <string.h>

/* For one node and for several. The group's name follows, if it has one. */
static const char *const phrases[][2] = {
    [MU__IDLE_CAUSE__IDLE_SUITABLE] = {"suits it, but is not enough", "suit it, but are not enough"},
    [MU__IDLE_CAUSE__IDLE_OUT_OF_SERVICE] = {"is out of service", "are out of service"},
    [MU__IDLE_CAUSE__IDLE_NOT_REQUESTED] = {"is ruled out by its node list",
					    "are ruled out by its node list"},
    [MU__IDLE_CAUSE__IDLE_FEATURE] = {"lacks the feature", "lack the feature"},
    [MU__IDLE_CAUSE__IDLE_TOO_SMALL] = {"has too few CPUs or GPUs or too little memory",
					"have too few CPUs or GPUs or too little memory"},
    [MU__IDLE_CAUSE__IDLE_OUTSIDE_RESERVATION] = {"is outside its reservation",
						  "are outside its reservation"},
    [MU__IDLE_CAUSE__IDLE_RESERVED] = {"is reserved", "are reserved"},
    [MU__IDLE_CAUSE__IDLE_KEPT] = {"is planned for another job before this one would end",
				   "are planned for other jobs before this one would end"},
    [MU__IDLE_CAUSE__IDLE_AVOIDED] = {"is avoided because this job or its array has just failed there",
				      "are avoided because this job or its array has just failed there"},
    [MU__IDLE_CAUSE__IDLE_TOPOLOGY] = {"suits it, but is in the wrong place for",
				       "suit it, but are in the wrong places for"},
    [MU__IDLE_CAUSE__IDLE_GPU_TYPE] = {"has no GPUs of type", "have no GPUs of type"},
    [MU__IDLE_CAUSE__IDLE_GPU_DRAINED] = {"has too few GPUs in service", "have too few GPUs in service"},
    [MU__IDLE_CAUSE__IDLE_OVER_QUOTA] = {"has a type of GPU that the quotas do not let it have now",
					 "have a type of GPU that the quotas do not let it have now"},
    [MU__IDLE_CAUSE__IDLE_BLOCK_IN_USE] =
	{"is in a block that it cannot share with the jobs there (--exclusive=topo)",
	 "are in blocks that it cannot share with the jobs there (--exclusive=topo)"},
};

static void print_group(const Mu__IdleNodes *group, struct mu_buf *out)
{
	const char *phrase = "cannot be used"; /* A later controller may know more causes. */

	if (group->enough)
		phrase = "would suit it";
	else if ((size_t)group->cause < sizeof phrases / sizeof *phrases)
		phrase = phrases[group->cause][group->count == 1 ? 0 : 1];
	mu_buf_printf(out, "%u %s", group->count, phrase);
	if (group->name)
		mu_buf_printf(out, " %s", group->name);
	if (group->node_list && group->cause == MU__IDLE_CAUSE__IDLE_OUT_OF_SERVICE)
		mu_buf_printf(out, " (%.100s)", group->node_list);
}

static const char *partition_of(const Mu__IdleNodes *group)
{
	return group->partition ? group->partition : "?";
}

void mu_why_idle(const Mu__WaitRow *w, struct mu_buf *out)
{
	for (size_t first = 0, end = 0; first < w->n_idle; first = end) {
		const char *partition = partition_of(w->idle[first]);
		uint32_t total = 0;

		for (; end < w->n_idle && strcmp(partition_of(w->idle[end]), partition) == 0; end++)
			total += w->idle[end]->count;
		mu_buf_printf(out, "%sPartition %s has %u idle node%s: ", first ? " " : "", partition, total,
			      total == 1 ? "" : "s");
		for (size_t i = first; i < end; i++) {
			print_group(w->idle[i], out);
			mu_buf_str(out, i + 1 < end ? "; " : ".");
		}
	}
}

static bool is_obstacle(const Mu__WaitRow *w, const Mu__Obstacle *reservation)
{
	for (size_t i = 0; i < w->n_obstacle; i++)
		if (w->obstacle[i]->kind == reservation->kind && w->obstacle[i]->name &&
		    strcmp(w->obstacle[i]->name, reservation->name) == 0)
			return true;
	return false;
}

static void print_reservation(const Mu__WaitRow *w, const Mu__Obstacle *r, const struct mu_zone *zone,
			      struct mu_buf *out)
{
	if (!is_obstacle(w, r)) {
		mu_buf_str(out, " ");
		mu_why_obstacle(w, r, zone, out);
	}
	if (r->open_to_job)
		mu_buf_printf(out, " The job may use that reservation with --reservation=%s.", r->name);
}

void mu_why_idle_reservations(const Mu__WaitRow *w, const struct mu_zone *zone, struct mu_buf *out)
{
	for (size_t i = 0; i < w->n_idle; i++)
		for (size_t k = 0; k < w->idle[i]->n_reservation; k++)
			if (w->idle[i]->reservation[k]->name) /* PrivateData can hide it. */
				print_reservation(w, w->idle[i]->reservation[k], zone, out);
}

void mu_why_blocks(const Mu__WaitRow *w, struct mu_buf *out)
{
	const Mu__BlockNeed *need = w->blocks;

	if (need->has_component)
		mu_buf_printf(out, "For component %u: ", need->component);
	if (need->segment && need->segment < need->nodes)
		mu_buf_printf(out, "It needs %u segments of %u node%s, each ", need->nodes / need->segment,
			      need->segment, why_plural(need->segment));
	else
		mu_buf_printf(out, "It needs its %u node%s ", need->nodes, why_plural(need->nodes));
	if (need->base_blocks > 1)
		mu_buf_printf(out, "in one of the fixed groups of %u blocks", need->base_blocks);
	else
		mu_buf_str(out, need->base_blocks ? "in one block" : "in as few blocks as can hold them");
	if (need->exclusive)
		mu_buf_printf(out, ", where no other job may run because of %s",
			      need->exclusive_partition ? "its partition's ExclusiveTopo"
							: "its --exclusive=topo");
	for (size_t i = 0; i < need->n_block; i++) {
		const Mu__BlockNodes *block = need->block[i];

		mu_buf_str(out, i ? ", " : ". Nodes with room for it: ");
		mu_buf_printf(out, "%s has %u of %u", block->name ? block->name : "?", block->free,
			      block->suitable);
		if (block->out_of_service)
			mu_buf_printf(out, " (%u out of service)", block->out_of_service);
	}
	mu_buf_str(out, need->block_count > need->n_block ? ", and no other block has more." : ".");
}
