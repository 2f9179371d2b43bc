/* sched/record/merge.h: interface of merge.c. */
#ifndef SCHED_RECORD_MERGE_H
#define SCHED_RECORD_MERGE_H

#include "sched/record/state.h"

void sch__merge(ProtobufCMessage *into, const ProtobufCMessage *from);
void sch__strip(const struct sch_state *st, uint32_t first_unknown, ProtobufCMessage *m);

#endif
