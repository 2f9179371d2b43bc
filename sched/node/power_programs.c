/* sched/node/power_programs.c: see power_programs.h. */
#include "sched/node/power_programs.h"

#include <stdlib.h>

#include "proto/config/conf.h"
#include "sched/node/transition.h"

static bool is_due(const Mu__NodeRow *row, uint32_t program, uint64_t after_pos, uint64_t until_pos)
{
	return row->power_marks & program && row->power_pos > after_pos && row->power_pos <= until_pos;
}

size_t sch_power_nodes(const struct sch_state *st, uint32_t program, uint64_t after_pos, uint64_t until_pos,
		       struct mu_arena *arena, char ***ret_names)
{
	const Mu__ClusterRow *cluster = st->cluster;
	char **names = mu_arena_alloc(arena, (st->node_count + cluster->n_deleted_node + 1) * sizeof *names);
	size_t count = 0;

	for (uint32_t i = 0; i < st->node_count; i++)
		if (is_due(st->node[i]->row, program, after_pos, until_pos))
			names[count++] = mu_arena_strdup(arena, st->node[i]->row->name);
	for (size_t i = 0; i < cluster->n_deleted_node; i++)
		if (is_due(cluster->deleted_node[i], program, after_pos, until_pos))
			names[count++] = mu_arena_strdup(arena, cluster->deleted_node[i]->name);
	*ret_names = names;
	return count;
}

void sch__power_nodes_deleted(struct sch_ev *ev, struct sch_node *const *nodes, size_t count)
{
	struct sch_state *st = ev->st;
	Mu__ClusterRow *cluster = st->cluster;

	if (!count || !sch__since(st, SCH_LEVEL_SUSPEND_DELETED) || !sch__power_saves(st) || st->imagined)
		return;
	Mu__NodeRow **rows =
	    realloc(cluster->deleted_node, (cluster->n_deleted_node + count) * sizeof(Mu__NodeRow *));

	if (!rows)
		abort();
	cluster->deleted_node = rows;
	for (size_t i = 0; i < count; i++) {
		const Mu__NodeRow *row = nodes[i]->row;
		bool is_on = !(row->flags & (NODE_FLAG_POWERED_DOWN | NODE_FLAG_POWERING_DOWN));
		Mu__NodeRow kept = MU__NODE_ROW__INIT;

		if (is_on && row->flags & NODE_FLAG_CLOUD && !(row->power_marks & MU_POWER_RUN_SUSPEND))
			sch__power_run(ev, nodes[i], MU_POWER_RUN_SUSPEND);
		if (!(row->power_marks & MU_POWER_RUN_SUSPEND))
			continue;
		kept.name = row->name;
		SCH_SET(&kept, power_marks, MU_POWER_RUN_SUSPEND);
		SCH_SET(&kept, power_pos, row->power_pos);
		rows[cluster->n_deleted_node++] = sch__copy_message(&kept.base);
	}
}

void sch__power_inherit_suspends(struct sch_ev *ev)
{
	struct sch_state *st = ev->st;
	Mu__ClusterRow *cluster = st->cluster;
	size_t kept = 0;

	for (size_t i = 0; i < cluster->n_deleted_node; i++) {
		Mu__NodeRow *deleted = cluster->deleted_node[i];
		struct sch_node *n = sch__node(st, deleted->name);

		if (!n || n->row->base_state == NODE_FUTURE || n->hold_count || !sch__power_saves(st)) {
			cluster->deleted_node[kept++] = deleted;
			continue;
		}
		if (n->row->base_state == NODE_UNKNOWN)
			n->row->base_state = NODE_IDLE;
		sch__power_enter(ev, n, NODE_FLAG_POWERING_DOWN);
		sch__power_mark(n, MU_POWER_RUN_SUSPEND, 0);
		SCH_SET(n->row, power_pos, deleted->power_pos);
		sch__node_changed(st, n);
		mu__node_row__free_unpacked(deleted, NULL);
	}
	cluster->n_deleted_node = kept;
}

static void forget_deleted_nodes(Mu__ClusterRow *cluster, const Mu__PowerProgramRun *run)
{
	size_t kept = 0;

	for (size_t i = 0; i < cluster->n_deleted_node; i++) {
		Mu__NodeRow *deleted = cluster->deleted_node[i];

		if (is_due(deleted, run->program, run->after_pos, run->until_pos))
			mu__node_row__free_unpacked(deleted, NULL);
		else
			cluster->deleted_node[kept++] = deleted;
	}
	cluster->n_deleted_node = kept;
}

void sch__power_program_run(struct sch_ev *ev)
{
	const Mu__PowerProgramRun *run = ev->event->power_program_run;
	uint32_t program = run->program & MU_POWER_RUN_ANY;
	bool suspend_failed = program == MU_POWER_RUN_SUSPEND && run->failure;

	forget_deleted_nodes(ev->st->cluster, run);
	for (uint32_t i = 0; i < ev->st->node_count; i++) {
		struct sch_node *n = ev->st->node[i];

		if (!is_due(n->row, program, run->after_pos, run->until_pos))
			continue;
		sch__power_mark(n, suspend_failed ? MU_POWER_SUSPEND_FAILED : 0, program);
		/* The leader that began the suspend may have failed before it ran the program. */
		if (program == MU_POWER_RUN_SUSPEND &&
		    n->row->power_usec < ev->st->cluster->leader_since_usec)
			SCH_SET(n->row, power_usec, ev->st->cluster->leader_since_usec);
		sch__node_changed(ev->st, n);
		sch__power_review_soon(ev->st);
	}
}

void sch__reboot_order(const struct sch_state *st, const struct sch_node *n, Mu__OrderSet *set)
{
	if (!(n->row->power_marks & MU_POWER_AGENT_REBOOTS))
		return;
	SCH_SET(set, reboot_pos, n->row->power_pos);
	set->has_reboot_boot_id = n->row->has_boot_id;
	set->reboot_boot_id = n->row->boot_id;
	set->reboot_program = (char *)mu_conf_stored(sch__conf(st), MU_KEY_RebootProgram);
}
