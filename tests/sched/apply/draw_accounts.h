/* tests/sched/apply/draw_accounts.h: accounts, QOS and limits at random, for the users u1000 to u1002. */
#ifndef TESTS_SCHED_DRAW_ACCOUNTS_H
#define TESTS_SCHED_DRAW_ACCOUNTS_H

#include <stdbool.h>

#include "proto/schema/event.pb-c.h"
#include "tests/sched/make.h"

char *draw_qos(struct mu_seed *seed); /* a name, which may be nobody's */
/* Adds to C what is enforced, counted and weighed. */
void draw_policy(struct mu_seed *seed, struct mu_arena *arena, Mu__Config *c);
/* Makes E, which has an author, some changes; with FIRST those that give every user an account. */
void draw_accounts(struct mu_seed *seed, struct mu_arena *arena, bool first, Mu__Event *e);
/* Likewise, changes to the quotas of the users' accounts. */
void draw_quotas(struct mu_seed *seed, struct mu_arena *arena, Mu__Event *e);

#endif
