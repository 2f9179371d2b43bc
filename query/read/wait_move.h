/* query/read/wait_move.h: finds the event behind one move of a planned start. */
#ifndef QUERY_READ_WAIT_MOVE_H
#define QUERY_READ_WAIT_MOVE_H

#include "query/read/wait_event.h"

/* Whether the plan of FROM had come due, and TO only follows the clock. */
bool story_is_overdue(const Mu__PlanStep *from, const Mu__PlanStep *to);
/* Sets TO->cause, unless the move is only from one task of an array to the next. 0 or a database error. */
int story_explain_move(struct story *s, const Mu__PlanStep *from, Mu__PlanStep *to);

#endif
