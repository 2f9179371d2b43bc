/* sched/row_hash.h: what one row adds to sch_digest. */
#ifndef SCHED_ROW_HASH_H
#define SCHED_ROW_HASH_H

#include "sched/sched.h"

static inline void sch_row_hash(const struct sch_key *key, const uint8_t *row, size_t len,
				struct mu_hash *ret)
{
	struct mu_hasher h;
	mu_hasher_init(&h);
	mu_hasher_add(&h, &key->kind, 1);
	mu_hasher_add(&h, &key->len, 1);
	mu_hasher_add(&h, key->bytes, key->len);
	mu_hasher_add(&h, row, len);
	mu_hasher_done(&h, ret);
}

#endif
