/* sched/state/rows.h: interface of rows.c. */
#ifndef SCHED_STATE_ROWS_H
#define SCHED_STATE_ROWS_H

#include "sched/record/state.h"

void sch__rec_key(const struct sch_rec *rec, struct sch_key *ret);
struct sch_rec *sch__rec_find(struct sch_state *st, const struct sch_key *key);
void sch__rec_pack(const struct sch_state *st, const struct sch_rec *rec, struct mu_buf *out);
void sch__rec_free(struct sch_state *st, struct sch_rec *rec);
void sch__answer_key(const struct sch_answer *a, struct sch_key *ret);
void sch__answer_pack(const struct sch_answer *a, struct mu_buf *out);
void sch__cluster_pack(const struct sch_state *st, struct mu_buf *out);

#endif
