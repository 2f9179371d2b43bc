/* proto/value/repair.c: see repair.h. */
#include "proto/value/repair.h"

static const struct {
	const char *name;
	bool takes_jobs;
} phases[] = {
#define MU_REPAIR_PHASE(NAME, name, takes_jobs) [MU_PHASE(NAME)] = {name, takes_jobs},
#include "proto/value/repair_moves.def"
};

static const char *const causes[] = {
#define MU_REPAIR_CAUSE(NAME, text) [MU_CAUSE(NAME)] = (text),
#include "proto/value/repair_moves.def"
};

static const struct {
	Mu__NodeRepair__Phase from;
	Mu__NodeRepair__Cause cause;
	Mu__NodeRepair__Phase to;
} moves[] = {
#define MU_REPAIR_MOVE(from, cause, to) {MU_PHASE(from), MU_CAUSE(cause), MU_PHASE(to)},
#include "proto/value/repair_moves.def"
};

const Mu__NodeRepair *mu_repair_of(const Mu__NodeRow *row)
{
	static const Mu__NodeRepair none = MU__NODE_REPAIR__INIT;

	return row->repair ? row->repair : &none;
}

bool mu_repair_move(Mu__NodeRepair__Phase from, Mu__NodeRepair__Cause cause, Mu__NodeRepair__Phase *ret_to)
{
	for (size_t i = 0; i < sizeof moves / sizeof *moves; i++) {
		if (moves[i].from == from && moves[i].cause == cause) {
			*ret_to = moves[i].to;
			return true;
		}
	}
	return false;
}

bool mu_repair_takes_jobs(Mu__NodeRepair__Phase phase)
{
	return (size_t)phase < sizeof phases / sizeof *phases && phases[phase].takes_jobs;
}

const char *mu_repair_phase_name(Mu__NodeRepair__Phase phase)
{
	return (size_t)phase < sizeof phases / sizeof *phases ? phases[phase].name : "Unknown";
}

const char *mu_repair_cause_text(Mu__NodeRepair__Cause cause)
{
	return (size_t)cause < sizeof causes / sizeof *causes && causes[cause] ? causes[cause] : "review";
}
