/* sched/explain/gpu_offers.h: the largest requests for one type of GPU that a user could start now. Each request is
 * admitted as a submission is, and tried with the search of a scheduling cycle. */
#ifndef SCHED_EXPLAIN_GPU_OFFERS_H
#define SCHED_EXPLAIN_GPU_OFFERS_H

#include "sched/record/state.h"

struct sch_offer_search {
	const struct sch_state *st;
	const Mu__Author *user;
	const Mu__Query *query; /* as for sch_explain_gpus */
	int64_t time_limit_sec;
	const uint32_t *unused; /* by rank: how many GPUs of the type no job holds; UINT32_MAX: it has none */
	int64_t *steps_left;
	struct mu_arena *arena;
	bool only_default_partition; /* and the offers do not name it */
};

/* Fills in the offers of TYPE, which has its counts, or says why there is none. False if the steps ran out first. */
bool sch__find_gpu_offers(const struct sch_offer_search *search, Mu__GpuType *type);

#endif
