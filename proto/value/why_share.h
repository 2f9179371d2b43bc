/* proto/value/why_share.h: the parts of a past wait, in words. Pure. */
#ifndef PROTO_VALUE_WHY_SHARE_H
#define PROTO_VALUE_WHY_SHARE_H

#include "proto/value/why_phrases.h"

/* "other teams' jobs". Never NULL. */
const char *mu_why_share_name(Mu__WaitCause cause);
/* Appends what O, the obstacle of one part, was: "job 3 (ann) on n1". */
void mu_why_share_subject(const Mu__Obstacle *o, struct mu_buf *out);

#endif
