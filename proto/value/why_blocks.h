/* proto/value/why_blocks.h: what topology/block asks of a pending job's nodes, in words. Pure. */
#ifndef PROTO_VALUE_WHY_BLOCKS_H
#define PROTO_VALUE_WHY_BLOCKS_H

#include "proto/value/why_phrases.h"

/* Appends the rule and the free nodes of each block, on one line without its end. WAIT must have blocks. */
void mu_why_blocks(const Mu__WaitRow *wait, struct mu_buf *out);

#endif
