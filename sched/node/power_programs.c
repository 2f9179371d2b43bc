/* sched/node/power_programs.c: see power_programs.h. */
#include "sched/node/power_programs.h"

#include "proto/config/conf.h"
#include "sched/node/transition.h"

size_t sch_power_nodes(const struct sch_state *st, uint32_t program, uint64_t after_pos,
		       struct mu_arena *arena, char ***ret_names)
{
	size_t count = 0;

	*ret_names = mu_arena_alloc(arena, (st->node_count + 1) * sizeof **ret_names);
	for (uint32_t i = 0; i < st->node_count; i++) {
		const Mu__NodeRow *row = st->node[i]->row;

		if (row->power_marks & program && row->power_pos > after_pos)
			(*ret_names)[count++] = mu_arena_strdup(arena, row->name);
	}
	return count;
}

void sch__power_program_run(struct sch_ev *ev)
{
	const Mu__PowerProgramRun *run = ev->event->power_program_run;
	uint32_t program = run->program & MU_POWER_RUN_ANY;
	bool suspend_failed = program == MU_POWER_RUN_SUSPEND && run->failure;

	for (uint32_t i = 0; i < ev->st->node_count; i++) {
		struct sch_node *n = ev->st->node[i];

		if (!(n->row->power_marks & program) || n->row->power_pos <= run->after_pos ||
		    n->row->power_pos > run->until_pos)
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
