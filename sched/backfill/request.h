/* sched/backfill/request.h: what a job may use in one partition, whatever is free. The scheduling cycle, muster why and
 * --test-only all start from this description. */
#ifndef SCHED_BACKFILL_REQUEST_H
#define SCHED_BACKFILL_REQUEST_H

#include "sched/backfill/journal.h"
#include "sched/select/line_search.h"

struct sch_request {
	struct sch_need need; /* has the partition */
	struct sch_minimum least;
	struct mu_bits nodes, required; /* by rank */
	int code;	 /* of sch__feasible: not 0 if the nodes could not run it even when idle */
	uint32_t reason; /* these two: see sch__request_find_reason */
	const char *detail;
};

/* What, beside its shape, makes the requests of two jobs in one partition differ. Has no padding. */
struct sch_request_terms {
	struct sch_node_limit node_limit;
	uint32_t min_nodes, max_nodes; /* of the partition, where they bind the job */
	uint32_t switches;	       /* while it still waits for them */
	uint32_t uid;
	uint64_t tried_by; /* as in struct sch_need */
};

struct sch_request_terms sch__request_terms(const struct sch_state *st, const struct sch_job *job,
					    const struct sch_part *part);
void sch__request_init(const struct sch_state *st, const struct sch_shape *shape, const struct sch_part *part,
		       const struct sch_request_terms *terms, struct mu_arena *arena,
		       struct sch_request *ret);
void sch__request_done(struct sch_request *request);
/* Sets the pending reason for which REQUEST cannot run as things are, whatever is free. It stays REASON_None if it can. */
void sch__request_find_reason(const struct sch_state *st, struct sch_request *request,
			      struct mu_arena *arena);

/* The earliest start of a job with REQUEST and VIEW within RANGE, on nodes that are in service and that its reservation
 * allows. From SWITCHES_UNTIL_USEC on, --switches no longer binds it. Returns 0 if there is none. */
int64_t sch__request_earliest(struct sch_line *line, const struct sch_request *request,
			      const struct sch_view *view, const struct sch_start_range *range,
			      int64_t switches_until_usec, struct sch_pick *pick, uint32_t *ret_count);

/* For a trial: lets the running jobs that JOB may cancel or requeue on the nodes of REQUEST end as soon as their
 * PreemptExemptTime allows. Costs a look at each job on those nodes. */
void sch__assume_preemption(struct sch_line *line, struct sch_journal *journal, const struct sch_job *job,
			    const struct sch_request *request);
/* As sch__line_holds for the time of PLAN, with that assumption for its nodes. */
bool sch__holds_after_preemption(struct sch_line *line, struct sch_journal *journal,
				 const struct sch_search *search, const struct sch_plan *plan);

#endif
