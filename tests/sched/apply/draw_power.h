/* tests/sched/apply/draw_power.h: random settings and events of power saving and reboots. */
#ifndef TESTS_SCHED_APPLY_DRAW_POWER_H
#define TESTS_SCHED_APPLY_DRAW_POWER_H

#include "proto/base/seed.h"
#include "sched/sched.h"

static inline void draw_power_config(struct mu_seed *seed, struct mu_arena *arena, Mu__Config *c)
{
	static const char *const choices[][4] = {
	    {"SuspendProgram", "/s", "/s", "/s"},
	    {"ResumeProgram", "/r", "/r", "/r"},
	    {"ResumeFailProgram", "/f", "(null)", "(null)"},
	    {"RebootProgram", "/b", "/b", "(null)"},
	    {"SuspendTime", "0", "30", "INFINITE"},
	    {"SuspendTimeout", "0", "5", "30"},
	    {"ResumeTimeout", "20", "200", "2000"},
	    {"ResumeRate", "0", "1", "300"},
	    {"SuspendExcNodes", "(null)", "n[0-2]:1", "n0"},
	    {"SlurmctldParameters", "idle_on_node_suspend", "max_powered_nodes=3", "reboot_from_controller"},
	};
	size_t count = sizeof choices / sizeof *choices;
	Mu__KeyValue **keys = mu_arena_alloc(arena, (c->n_key + count) * sizeof *keys);

	for (size_t i = 0; i < c->n_key; i++)
		keys[i] = c->key[i];
	c->key = keys;
	for (size_t i = mu_seed_next(seed) % 10 == 0; i < count; i++) { /* Sometimes power saving is off. */
		Mu__KeyValue *pair = c->key[c->n_key++] = mu_arena_alloc(arena, sizeof *pair);

		mu__key_value__init(pair);
		pair->key = (char *)choices[i][0];
		pair->value = (char *)choices[i][1 + mu_seed_next(seed) % 3];
	}
	for (size_t i = 0; i < c->n_node; i++)
		if (mu_seed_next(seed) % 2)
			c->node[i]->state = "CLOUD";
}

static inline void draw_power_event(struct mu_seed *seed, struct mu_arena *arena, char *node, Mu__Event *e)
{
	static char *const states[] = {"POWER_UP",	   "POWER_DOWN", "POWER_DOWN_ASAP",
				       "POWER_DOWN_FORCE", "REBOOT",	 "CANCEL_REBOOT"};
	static char *const next[] = {NULL, "RESUME", "DOWN"};

	if (mu_seed_next(seed) % 3) {
		e->kind_case = MU__EVENT__KIND_POWER_PROGRAM_RUN;
		e->power_program_run = mu_arena_alloc(arena, sizeof *e->power_program_run);
		mu__power_program_run__init(e->power_program_run);
		e->power_program_run->has_program = e->power_program_run->has_until_pos = true;
		e->power_program_run->program = 1u << mu_seed_next(seed) % 4;
		e->power_program_run->until_pos = UINT64_MAX;
		return;
	}
	Mu__NodeUpdate *u = e->node_update = mu_arena_alloc(arena, sizeof *u);

	e->kind_case = MU__EVENT__KIND_NODE_UPDATE;
	mu__node_update__init(u);
	u->node = mu_arena_dup(arena, &node, sizeof node);
	u->n_node = 1;
	u->state = states[mu_seed_next(seed) % 6];
	u->has_asap = u->asap = mu_seed_next(seed) % 2;
	u->next_state = next[mu_seed_next(seed) % 3];
}

#endif
