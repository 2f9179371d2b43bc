/* log/ctld/runtime/repeat_limit.c: see repeat_limit.h. */
#include "log/ctld/runtime/repeat_limit.h"

#include <stdatomic.h>
#include <string.h>

#include "log/ctld/runtime/post.h"
#include "proto/base/hash.h"

bool ctl_repeat_limit_allows(struct ctl_repeat_limit *limit, const char *key, int64_t every_msec)
{
	struct mu_hash hash;
	int64_t now = ctl_mono_msec();

	mu_hash_bytes(key, strlen(key), &hash);
	_Atomic int64_t *slot = &limit->next_msec[mu_get_be32(hash.b) % CTL_REPEAT_SLOTS];
	int64_t next = atomic_load(slot);

	return now >= next && atomic_compare_exchange_strong(slot, &next, now + every_msec);
}
