/* sched/apply/answers.h: interface of answers.c. */
#ifndef SCHED_APPLY_ANSWERS_H
#define SCHED_APPLY_ANSWERS_H

#include "sched/record/state.h"

struct sch_answer *sch__answer_find(const struct sch_state *st, const Mu__RequestId *id);
bool sch__answer_stale(const struct sch_state *st, const Mu__RequestId *id);
void sch__answer_keep(struct sch_state *st, const Mu__RequestId *id, const struct sch_verdict *v,
		      uint64_t pos, struct sch_changes *changes);
/* STORED is the row as sch_load_stored_row got it, or empty. */
void sch__answer_load(struct sch_state *st, const Mu__AnswerRow *row, struct mu_view stored);

/* The record of an earlier submission with the user and token of E, or NULL. */
const struct sch_answer *sch__token_find(const struct sch_state *st, const Mu__Event *e);
/* 0 if E repeats that submission; MU_EINVAL if it reuses the token for another script. */
int sch__token_match(const struct sch_answer *first, const Mu__Event *e, struct mu_arena *arena,
		     struct mu_err *err);
/* Records that E created JOB. Does nothing unless E is a submission with a token. */
void sch__token_keep(struct sch_state *st, const Mu__Event *e, uint32_t job, uint64_t pos,
		     struct sch_changes *changes);

#endif
