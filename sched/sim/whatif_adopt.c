/* Fills a what-if with results that were computed elsewhere: see sch_whatif_adopt in whatif.h. */
#include "sched/sim/whatif_int.h"

void sch_whatif_adopt(struct sch_whatif *w, const struct sch_whatif_job *jobs, size_t count,
		      const struct sch_whatif_figures *figures)
{
	for (size_t i = 0; i < count; i++) {
		struct whatif_tale *t = mu_arena_alloc(&w->keep, sizeof(*t));
		uint8_t key[sizeof(w->walk)];

		t->job = jobs[i];
		t->job.user = mu_arena_strdup(&w->keep, jobs[i].user);
		t->job.account = mu_arena_strdup(&w->keep, jobs[i].account);
		t->in_period = true;
		mu_put_be64(key, i);
		mu_map_put(&w->tales, key, sizeof(key), t);
	}
	w->f = *figures;
	w->a = sch_state_new();
	w->b = sch_state_new();
}
