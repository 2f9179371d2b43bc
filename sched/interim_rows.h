/* sched/interim_rows.h: versions of job and step rows that existed only within an entry.
 *
 * A change list has each row as the entry left it. But one entry can end a job and purge it, or start a run and requeue
 * the job. So a row that the entry has changed is saved before such a transition, for the job's records. The saved rows
 * are no part of the state or its digest. They follow each other, oldest first:
 *
 *   u8 kind, u8 key length, be32 row length, key, row */
#ifndef SCHED_INTERIM_ROWS_H
#define SCHED_INTERIM_ROWS_H

#include <string.h>

#include "sched/sched.h"

enum { SCH_INTERIM_HEAD_BYTES = 6 };

/* Takes the first row from REST, whose bytes RET_ROW borrows. False at the end. */
static inline bool sch_interim_next(struct mu_view *rest, struct sch_key *ret_key, struct mu_view *ret_row)
{
	if (!rest->len)
		return false;
	const uint8_t *key = rest->data + SCH_INTERIM_HEAD_BYTES;

	ret_key->kind = rest->data[0];
	ret_key->len = rest->data[1];
	memcpy(ret_key->bytes, key, ret_key->len);
	*ret_row = (struct mu_view){key + ret_key->len, mu_get_be32(rest->data + 2)};
	rest->data = ret_row->data + ret_row->len;
	rest->len -= SCH_INTERIM_HEAD_BYTES + ret_key->len + ret_row->len;
	return true;
}

#endif
