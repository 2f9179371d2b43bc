/* sched/record/numbered.h: records that are just their row, found by a number: scrontab tables, access and run
 * times by uid, triggers and unfinished work by ID, the progress of dependencies by job, and the one RecurringRow and
 * FairShareRow by 0. The caller touches a record that it stores, and marks one that it takes as gone. */
#ifndef SCHED_RECORD_NUMBERED_H
#define SCHED_RECORD_NUMBERED_H

#include "sched/record/state.h"

struct sch_numbered {
	struct sch_rec rec;
	uint32_t number;
	ProtobufCMessage *row;
};

static inline bool sch__is_numbered(uint8_t kind)
{
	return kind >= SCH_ROW_CRONTAB && kind <= SCH_ROW_ACCESS;
}

const struct mu_map *sch__numbered_map(const struct sch_state *st, uint8_t kind);
/* The row, borrowed until it is stored again, or NULL. */
const void *sch__numbered_row(const struct sch_state *st, uint8_t kind, uint32_t number);
/* Stores a copy of ROW, which may point into the row that it replaces. */
struct sch_rec *sch__numbered_store(struct sch_state *st, uint8_t kind, uint32_t number,
				    const ProtobufCMessage *row);
/* Takes a record that exists out of its map. */
struct sch_rec *sch__numbered_take(struct sch_state *st, uint8_t kind, uint32_t number);
/* 0 or MU_EPROTO. */
int sch__numbered_load(struct sch_state *st, uint8_t kind, const uint8_t *row, size_t len,
		       struct mu_err *err);
void sch__numbered_free(struct sch_state *st, struct sch_rec *rec);
/* Frees all records, and the indexes of triggers and work. */
void sch__numbered_free_all(struct sch_state *st);

#endif
