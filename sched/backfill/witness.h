/* sched/backfill/witness.h: imaginary jobs that stand for a class (sched/state/job_class.h).
 *
 * The cycle tries them with the code that tries real jobs. What the least of a class cannot get, none of its jobs can. What keeps
 * both the least and the greatest waiting keeps them all. The same holds for the *family* of a class: all classes of its partition
 * whose requests differ only in size. */
#ifndef SCHED_BACKFILL_WITNESS_H
#define SCHED_BACKFILL_WITNESS_H

#include "sched/backfill/visit.h"

enum sch_witness { SCH_LEAST_OF_CLASS, SCH_MOST_OF_CLASS, SCH_LEAST_OF_FAMILY, SCH_MOST_OF_FAMILY };

/* A copy of the next job of TURN, with another size. */
struct sch_job sch__witness(struct sch_cycle *c, const struct sch_queue *q, const struct sch_class_turn *turn,
			    enum sch_witness which);
/* Whether the PROSPECT of the least job of the class of TURN rules out the others. */
bool sch__rules_out_class(const struct sch_class_turn *turn, enum sch_prospect prospect);
/* Notes in TURN that the PROSPECT has ruled them out. */
void sch__note_refusal(const struct sch_cycle *c, struct sch_class_turn *turn, enum sch_prospect prospect);
/* Whether that was on nodes which the next job might no longer choose. */
static inline bool sch__refusal_has_lapsed(const struct sch_cycle *c, const struct sch_class_turn *turn)
{
	return turn->depends_on_nodes && turn->load_version != c->load_version;
}
/* Whether to try the witnesses of TURN now. A class that they have not ruled out is tried again after twice as many visits. */
bool sch__is_time_to_judge(const struct sch_class_turn *turn);

/* A positive number that changes with each addition to the decision of C. */
static inline uint64_t sch__decision_version(const struct sch_cycle *c)
{
	return 1 + c->decision.bytes;
}

/* What is known of the least job of a family, for all classes that have the same rights. */
struct sch_family_room {
	bool is_lacking;
	uint32_t reason;	/* for which they all wait then */
	uint64_t tried_version; /* of the decision when it was found to have room; 0: not tried */
};
/* For WITNESS, which is such a job, with that KIND of standing. It holds until something is freed, as of VERSION. */
struct sch_family_room *sch__family_room(struct sch_cycle *c, const struct sch_queue *q,
					 const struct sch_job *witness, enum sch_standing_kind kind,
					 uint64_t version);

#endif
