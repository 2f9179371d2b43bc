/* query/read/phase_nodes.c: see phase_nodes.h. */
#include "query/read/phase_nodes.h"

#include <string.h>

#include "proto/value/hostlist.h"

struct node_phase {
	uint64_t phase; /* 0: none is known */
	int64_t since_usec;
};

static int read_phase(struct answer *a, const Mu__JobRow *job, const char *node, struct node_phase *ret)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	struct mu_view key = {(const uint8_t *)node, strlen(node)};
	int code = source_get(&a->source, SCH_ROW_NODE, key, &bytes, a->err);

	if (code)
		return code == MU_ENOENT ? 0 : code;
	struct mu_view row = {bytes.data, bytes.len};

	for (struct pick field; pick_next(&row, &field);) {
		if (field.number != PB_NodeRow_run_phase ||
		    pick_number(field.bytes, PB_NodeRunPhase_job) != job->id ||
		    pick_number(field.bytes, PB_NodeRunPhase_attempt) != job->attempt)
			continue;
		ret->phase = pick_number(field.bytes, PB_NodeRunPhase_phase);
		ret->since_usec = (int64_t)pick_number(field.bytes, PB_NodeRunPhase_since_usec);
	}
	return 0;
}

/* NODES has an element for each of JOB->alloc. NULL if none is in PHASE. */
static Mu__PhaseNodes *group_nodes(const Mu__JobRow *job, const struct node_phase *nodes, uint32_t phase,
				   struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf names = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	Mu__PhaseNodes group = MU__PHASE_NODES__INIT;

	for (size_t i = 0; i < job->n_alloc; i++) {
		if (nodes[i].phase != phase)
			continue;
		if (!group.node_count || nodes[i].since_usec < group.since_usec) {
			group.since_usec = nodes[i].since_usec;
			group.longest_node = job->alloc[i]->node;
		}
		mu_buf_add(&names, (const void *)&job->alloc[i]->node, sizeof(char *));
		group.node_count++;
	}
	if (!group.node_count)
		return NULL;
	mu_hostlist_fold_sorted((const char *const *)(void *)names.data, group.node_count, &list);
	group.has_phase = group.has_node_count = group.has_since_usec = true;
	group.phase = phase;
	group.node_list = mu_arena_strdup(arena, (char *)list.data);
	return mu_arena_dup(arena, &group, sizeof group);
}

int answer_phase_nodes(struct answer *a, Mu__WhyRow *why)
{
	const Mu__JobRow *job = why->job;
	struct node_phase *nodes = mu_arena_alloc(a->arena, (job->n_alloc + 1) * sizeof *nodes);

	for (size_t i = 0; i < job->n_alloc; i++) {
		const Mu__AllocNode *alloc = job->alloc[i];

		if (!alloc->node || alloc->released || alloc->lost)
			continue;
		int code = read_phase(a, job, alloc->node, &nodes[i]);

		if (code)
			return code;
	}
	why->run_phase =
	    (Mu__PhaseNodes **)mu_arena_alloc(a->arena, MU__RUN_PHASE__RUN_ENDED * sizeof(void *));
	for (uint32_t phase = MU__RUN_PHASE__RUN_ACCEPTED; phase < MU__RUN_PHASE__RUN_ENDED; phase++) {
		Mu__PhaseNodes *group = group_nodes(job, nodes, phase, a->arena);

		if (group)
			why->run_phase[why->n_run_phase++] = group;
	}
	return 0;
}
