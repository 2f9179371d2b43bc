/* exec/run/released_record.c: see released_record.h. */
#include "exec/run/released_record.h"

#include "exec/run/machine.h"
#include "proto/value/failure.h"
#include "proto/value/states.h"

static bool has_final_report(const Mu__AttemptRecord *record)
{
	return record->ended && record->ended->has_released;
}

static bool has_usable_phase(const Mu__AttemptRecord *record)
{
	return record->has_phase && record->phase >= RUN_PHASE(ACCEPTED) &&
	       (record->phase < RUN_PHASE(ENDED) || (run_has_ended(record) && has_final_report(record)));
}

/* The phase that the run has reached at least. */
static Mu__RunPhase phase_by_flags(const Mu__AttemptRecord *record, bool has_steps, bool has_cgroup)
{
	bool awaits_prolog = record->has_phase && record->phase == RUN_PHASE(PROLOG) && !record->prologed;
	/* No flag says that an allocation without a script is in use. */
	bool is_in_use = !run_has_script(record->order) && (has_steps || (has_cgroup && !record->has_phase));

	if (has_final_report(record))
		return RUN_PHASE(ENDED);
	if (record->health_checked)
		return RUN_PHASE(REMOVING);
	if (record->ending && !awaits_prolog)
		return record->epiloged ? RUN_PHASE(CHECKING) : RUN_PHASE(STOPPING);
	if (record->ending)
		return RUN_PHASE(PROLOG);
	if (record->launched || is_in_use || (has_steps && !record->has_phase))
		return RUN_PHASE(RUNNING);
	return record->prologed ? RUN_PHASE(WAITING) : RUN_PHASE(ACCEPTED);
}

/* The phase now says all that they did, and they would not follow it. */
static void drop_flags(Mu__AttemptRecord *record)
{
	record->has_prologed = record->prologed = false;
	record->has_launched = record->launched = false;
	record->has_epiloged = record->epiloged = false;
	record->has_health_checked = record->health_checked = false;
	record->has_check_health = record->check_health = false;
}

void run_record_upgrade(Mu__AttemptRecord *record, bool has_steps, bool has_cgroup)
{
	record->has_phase = has_usable_phase(record);
	/* After a reboot, those agents store a cause without the flag. */
	if (record->end_cause != END_NONE || record->epiloged)
		record->has_ending = record->ending = true;
	/* They store the drain for a failed Prolog before its end. */
	if (record->drain && !record->ending) {
		record->has_ending = record->ending = record->has_end_cause = record->has_failure = true;
		record->end_cause = END_LAUNCH_FAILED;
		record->failure = MU_FAILURE_PROLOG;
	}
	if (record->check_health)
		record->order->has_check_health = record->order->check_health = true;
	if (!record->has_start_boot_usec) {
		record->has_start_boot_usec = true;
		record->start_boot_usec = record->begin_mono_usec;
		record->has_suspended = record->suspended = record->order->suspended;
	}
	Mu__RunPhase least = phase_by_flags(record, has_steps, has_cgroup);

	if (!record->has_phase || record->phase < least) {
		record->has_phase = record->has_phase_since_boot_usec = true;
		record->phase = least;
		record->phase_since_boot_usec = record->begin_mono_usec;
	}
	if (record->phase >= RUN_PHASE(STOPPING))
		record->has_ending = record->ending = true;
	drop_flags(record);
}
