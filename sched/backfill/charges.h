/* sched/backfill/charges.h: the jobs that count under limits and quotas although the state does not have them running.
 *
 * These are the starts of this slice, and the jobs that have a *promise*: those with a claim, and those that keep their
 * nodes in order to resume after a fault (sched/fault/resume.h). All changes are recorded in the journal. */
#ifndef SCHED_BACKFILL_CHARGES_H
#define SCHED_BACKFILL_CHARGES_H

#include "sched/backfill/placement.h"

enum sch_charge_kind { SCH_CHARGE_START, SCH_CHARGE_CLAIM, SCH_CHARGE_RESUME };

struct sch_charge {
	struct sch_charge *next; /* of the same job */
	enum sch_charge_kind kind;
	bool is_cancelled;
	const struct sch_job *job;
	const struct sch_part *part;
	struct sch_plan *claim; /* for which it stands; may be NULL */
	int64_t end_usec;
	struct sch_demand demand;
	struct sch_quota_load load; /* has no leaf if it holds nothing with a quota */
	struct sch_tenant tenant;
};

/* Whether JOB runs, and its time limit will have ended it by AT_USEC, so that a claim from then on does not count beside it. */
bool sch__ends_by(const struct sch_state *st, const struct sch_job *job, int64_t at_usec);
/* P starts, and runs until END_USEC. */
void sch__charge_start(struct sch_cycle *c, const struct sch_placement *p, int64_t end_usec);
/* The lowest level (sched/policy/homes.h) among the claims of JOB, also in a trial in place of one; UINT32_MAX if none is safe. */
uint32_t sch__claimed_level(const struct sch_cycle *c, const struct sch_job *job);
/* For a trial: counts under the limits what the component JOB asks of PART, except for its nodes, which may count already. */
void sch__charge_component(struct sch_cycle *c, const struct sch_job *job, const struct sch_part *part);
/* Call each of these once for a slice, apart from trials. The first also takes the nodes that such jobs keep from the available ones. */
void sch__charge_resuming_jobs(struct sch_cycle *c);
void sch__charge_all_claims(struct sch_cycle *c);
/* Call this when the claims of JOB, which may be a component, may have changed. */
void sch__charge_claims(struct sch_cycle *c, const struct sch_job *job);
/* Cancels one charge of that KIND for each component of JOB. */
void sch__cancel_charge(struct sch_cycle *c, const struct sch_job *job, enum sch_charge_kind kind);
/* Begins a trial in which JOB is not charged for resuming, nor with IN_PLACE_OF_CLAIM for one of its claims. */
size_t sch__begin_trial_for(struct sch_cycle *c, const struct sch_job *job, bool in_place_of_claim);
/* For a trial: the running JOB, which may be a component, gives back what it holds under limits and quotas. A SIGN
 * of -1 undoes that. */
void sch__credit_running(struct sch_cycle *c, const struct sch_job *job, int sign);
/* The same for the limits alone, in EXTRA. */
void sch__credit_limits(const struct sch_cycle *c, const struct sch_job *job, int sign,
			struct sch_extra *extra);

/* The nodes on which JOB may start: the available ones, or a copy in BUFFER with those that it keeps. */
const struct mu_bits *sch__nodes_open_to(const struct sch_cycle *c, const struct sch_job *job,
					 struct mu_bits *buffer);

#endif
