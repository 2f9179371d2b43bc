/* sched/repair.h: the leader's policy for testing and repairing nodes. muster-repair(7) has the rules.
 *
 * Each node follows the state machine of proto/value/repair_moves.def. The leader reviews all nodes and logs their next
 * records as a RepairsDecided, so the policy can change without a branch in replay. Only what must not wait for a review
 * moves a node while another event is applied: see sched/repair/record.h.
 *
 * All functions are pure, and visit each node once. Results are in ARENA, and may borrow from the state. */
#ifndef SCHED_REPAIR_H
#define SCHED_REPAIR_H

#include "sched/sched.h"

enum { SCH_REPAIR_STEPS_MAX = 64, SCH_REPAIR_PROGRAMS_MAX = 16, SCH_REPAIR_TRIES = 3 };

/* The steps that are due at NOW_USEC, or NULL. The caller gives each test its job_key, script_hash and env_hash. The
 * script must pass its arguments to env(1). */
Mu__RepairsDecided *sch_review_repairs(const struct sch_state *st, int64_t now_usec, struct mu_arena *arena);

/* The nodes for which MusterNodeRepair is to run, or is running. */
size_t sch_repairing_nodes(const struct sch_state *st, struct mu_arena *arena, const Mu__NodeRow ***ret_rows);
/* The step for one of those when the program has ended. FAILURE is NULL if it has succeeded. */
Mu__RepairStep *sch_repair_ended(const Mu__NodeRow *row, const char *failure, struct mu_arena *arena);

/* What needs a person. Each kind has a count and an example. */
struct sch_repair_status {
	struct {
		uint32_t count;
		const Mu__NodeRow *node;
	} given_up, unrunnable, held_back;
	uint32_t limit; /* MusterNodeRepairPercent, in nodes */
};
struct sch_repair_status sch_repair_status(const struct sch_state *st);

#endif
