/* sched/record/signals.c: see signals.h. */
#include "sched/record/signals.h"

#include "sched/record/intern.h"

#define SLOT_BYTES sizeof(Mu__RunSignal *)

void sch__signal_keep(struct sch_state *st, struct sch_run *run, const Mu__RunSignal *sent)
{
	size_t count = run->earlier_signal_count;

	if (count == SCH_EARLIER_SIGNALS_MAX) {
		mu__run_signal__free_unpacked(run->earlier_signal[0], NULL);
		for (size_t i = 1; i < count; i++)
			run->earlier_signal[i - 1] = run->earlier_signal[i];
	} else {
		run->earlier_signal = (Mu__RunSignal **)sch__grow(
		    st, (void *)run->earlier_signal, count * SLOT_BYTES, (count + 1) * SLOT_BYTES);
		run->earlier_signal_count++;
	}
	run->earlier_signal[run->earlier_signal_count - 1] = sch__copy_message(&sent->base);
}

void sch__signal_send(struct sch_ev *ev, struct sch_run *run, uint32_t number, uint32_t flags,
		      const uint32_t *step)
{
	if (run->signal_pos && sch__since(ev->st, SCH_LEVEL_SIGNAL_QUEUE)) {
		Mu__RunSignal last = MU__RUN_SIGNAL__INIT;

		SCH_SET(&last, number, run->pending_signal);
		SCH_SET(&last, flags, run->signal_flags);
		last.has_step = run->signal_has_step;
		last.step = run->signal_step;
		SCH_SET(&last, uid, run->signal_uid);
		sch__signal_keep(ev->st, run, &last);
	}
	run->pending_signal = number;
	run->signal_flags = flags;
	run->signal_has_step = step != NULL;
	run->signal_step = step ? *step : 0;
	run->signal_uid = step && !number && sch__since(ev->st, SCH_LEVEL_STEP_ENDS) ? ev->author->uid : 0;
	run->signal_seq++;
	run->signal_pos = ev->at->pos;
}

void sch__signals_free(struct sch_state *st, struct sch_run *run)
{
	for (uint32_t i = 0; i < run->earlier_signal_count; i++)
		mu__run_signal__free_unpacked(run->earlier_signal[i], NULL);
	sch__free(st, (void *)run->earlier_signal, run->earlier_signal_count * SLOT_BYTES);
	run->earlier_signal = NULL;
	run->earlier_signal_count = 0;
}
