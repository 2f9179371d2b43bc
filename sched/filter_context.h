/* sched/filter_context.h: what the submit filter may know of the state. Pure. Results borrow from the state until the
 * next event, and from ARENA. */
#ifndef SCHED_FILTER_CONTEXT_H
#define SCHED_FILTER_CONTEXT_H

#include "sched/sched.h"

struct sch_filter_context {
	uint64_t config_pos;
	const char *default_account;  /* of the owner; NULL: none is set */
	Mu__PartitionRow **partition; /* that the author may use, without their expanded node lists */
	size_t partition_count;
};

/* OWNER is the name of the user whose job it is; it may be NULL. */
void sch_filter_context(const struct sch_state *st, const Mu__Author *author, const char *owner,
			struct mu_arena *arena, struct sch_filter_context *ret);
/* Appends the host list of the partition NAME, if there is one. */
void sch_filter_partition_nodes(const struct sch_state *st, const char *name, struct mu_buf *out);
/* Appends the QOS that USER may use with ACCOUNT, by name and with commas. ACCOUNT and PARTITION may be NULL. */
void sch_filter_assoc_qos(const struct sch_state *st, const char *user, const char *account,
			  const char *partition, struct mu_buf *out);
/* Appends the default QOS of the same association, if one is set. */
void sch_filter_default_qos(const struct sch_state *st, const char *user, const char *account,
			    const char *partition, struct mu_buf *out);
/* Returns false if there is no such QOS. */
bool sch_filter_qos_priority(const struct sch_state *st, const char *name, uint32_t *ret);
/* Whether the request with ID has been answered. */
bool sch_filter_is_repeat(const struct sch_state *st, const Mu__RequestId *id);
/* Whether AUTHOR's submission has the token of an earlier one. */
bool sch_filter_has_token(const struct sch_state *st, const Mu__Author *author, const Mu__SubmitAsk *ask);
/* Refuses values that only an operator or the filter may set: 0 or MU_EPERM. */
int sch_filter_check_rights(const struct sch_state *st, const Mu__Author *author, const Mu__JobSpec *spec);
/* The ID of the record that stands for JOB, or for TASKS (may be NULL) of that array. 0 if there is none. */
uint32_t sch_filter_job_record(const struct sch_state *st, uint32_t job, const char *tasks);
/* The lowest ID of a job from FROM on; 0 if there is none. */
uint32_t sch_filter_next_job(const struct sch_state *st, uint32_t from);

#endif
