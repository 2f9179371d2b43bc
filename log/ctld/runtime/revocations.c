/* log/ctld/runtime/revocations.c: see revocations.h. */
#include "log/ctld/runtime/revocations.h"

#include <pthread.h>
#include <stdlib.h>
#include <time.h>

#include "proto/base/alloc.h"
#include "proto/base/map.h"
#include "sched/access.h"

static pthread_rwlock_t lock = PTHREAD_RWLOCK_WRITER_NONRECURSIVE_INITIALIZER_NP;
static struct mu_map rows; /* Mu__AccessRow, by uid */

static void put(const Mu__AccessRow *row)
{
	Mu__AccessRow *copy = mu_malloc(sizeof *copy);

	*copy = *row;
	free(mu_map_put_u64(&rows, row->uid, copy));
}

static void replace_all(const struct sch_state *st)
{
	pthread_rwlock_wrlock(&lock);
	for (uint64_t uid = 0; mu_map_next_u64(&rows, 0, &uid);)
		free(mu_map_del_u64(&rows, uid));
	for (const Mu__AccessRow *row = sch_next_access(st, 0); row;
	     row = sch_next_access(st, (uint64_t)row->uid + 1))
		put(row);
	pthread_rwlock_unlock(&lock);
}

void ctl_revocations_follow(const struct sch_state *st, const struct sch_changes *changes)
{
	if (!changes) {
		replace_all(st);
		return;
	}
	for (size_t i = 0; i < changes->count; i++) {
		if (changes->v[i].key.kind != SCH_ROW_ACCESS)
			continue;
		pthread_rwlock_wrlock(&lock);
		put(sch_access(st, mu_get_be32(changes->v[i].key.bytes)));
		pthread_rwlock_unlock(&lock);
	}
}

Mu__AccessRow ctl_revocations_of(uint32_t uid)
{
	pthread_rwlock_rdlock(&lock);
	const Mu__AccessRow *stored = mu_map_get_u64(&rows, uid);
	Mu__AccessRow row = stored ? *stored : (Mu__AccessRow){0};

	pthread_rwlock_unlock(&lock);
	return row;
}

static int refuse_dated(int64_t until_sec, struct mu_err *err)
{
	time_t until = (time_t)until_sec;
	struct tm fields = {0};
	char text[32] = "";

	(void)strftime(text, sizeof text, "%F %T", gmtime_r(&until, &fields) ? &fields : &(struct tm){0});
	return mu_fail(err, MU_EAUTH, "the token has been revoked; get one that is issued after %s UTC",
		       text);
}

int ctl_revocations_check(const struct auth_who *who, struct mu_err *err)
{
	const struct auth_token_stamp *stamp = &who->stamp;
	Mu__AccessRow owner = ctl_revocations_of(stamp->uid);

	if (owner.removed || ctl_revocations_of(who->uid).removed)
		return mu_fail(err, MU_EAUTH, "uid %u has been removed from the user directory",
			       owner.removed ? stamp->uid : who->uid);
	if (!owner.revoked_usec)
		return 0;
	if (!stamp->has_revoked_usec)
		return stamp->issued_sec > owner.void_until_sec ? 0 : refuse_dated(owner.void_until_sec, err);
	if (stamp->revoked_usec < owner.revoked_usec)
		return mu_fail(
		    err, MU_EAUTH,
		    "the token has been revoked; create a new one with scontrol token or muster web");
	return 0;
}
