/* proto/value/why_quota.h: what muster why says about the quotas of accounts. Pure; all append to OUT. */
#ifndef PROTO_VALUE_WHY_QUOTA_H
#define PROTO_VALUE_WHY_QUOTA_H

#include "proto/value/why_phrases.h"

/* The sentence for an OBSTACLE_QUOTA that has at least one quota. */
void why_print_quota_obstacle(const Mu__Obstacle *o, struct mu_buf *out);
/* What helps if no job's end does; else NULL. */
const char *why_quota_remedy(const Mu__Obstacle *o);

/* Whole lines: whether the pending job is within its quota, and whom it reclaims. */
void why_print_quota_standing(const Mu__WaitRow *w, const struct mu_zone *zone, struct mu_buf *out);
/* Whole lines: whether the job is borrowing or being reclaimed. Nothing unless it runs under quotas. */
void mu_why_borrowing(const Mu__JobRow *job, const struct mu_zone *zone, struct mu_buf *out);
/* "account vision", or "another account" if ACCOUNT is empty. */
void why_print_owner(const char *account, struct mu_buf *out);

#endif
