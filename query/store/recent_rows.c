/* query/store/recent_rows.c: see recent_rows.h. Freeing a snapshot can take long, so that is done without the lock. */
#include "query/store/recent_rows.h"

#include <time.h>

enum { KEPT_MSEC = 30000 };

static int64_t monotonic_msec(void)
{
	struct timespec now;

	(void)clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
	return now.tv_sec * INT64_C(1000) + now.tv_nsec / 1000000;
}

static struct recent_snapshot *slot_of(struct recent_rows *r, uint64_t pos)
{
	for (size_t i = 0; i < RECENT_ROWS_MAX; i++)
		if (r->slot[i].rows.pos == pos)
			return &r->slot[i];
	return NULL;
}

static struct recent_snapshot *least_recently_used(struct recent_rows *r)
{
	struct recent_snapshot *oldest = r->slot;

	for (size_t i = 1; i < RECENT_ROWS_MAX; i++)
		if (r->slot[i].used_msec < oldest->used_msec)
			oldest = &r->slot[i];
	return oldest;
}

void recent_rows_keep(struct recent_rows *r, const struct live *rows)
{
	struct live replaced = {0};

	if (!rows->pos)
		return;
	pthread_mutex_lock(&r->lock);
	struct recent_snapshot *slot = slot_of(r, rows->pos);

	if (!slot) {
		slot = least_recently_used(r);
		replaced = slot->rows;
		slot->rows = live_snapshot(rows);
	}
	slot->used_msec = monotonic_msec();
	pthread_mutex_unlock(&r->lock);
	live_done(&replaced);
}

bool recent_rows_find(struct recent_rows *r, uint64_t pos, struct live *ret)
{
	pthread_mutex_lock(&r->lock);
	struct recent_snapshot *slot = pos ? slot_of(r, pos) : NULL;

	if (slot) {
		slot->used_msec = monotonic_msec();
		*ret = live_snapshot(&slot->rows);
	}
	pthread_mutex_unlock(&r->lock);
	return slot != NULL;
}

static void release_unused_since(struct recent_rows *r, int64_t since_msec)
{
	struct live released[RECENT_ROWS_MAX];
	size_t count = 0;

	pthread_mutex_lock(&r->lock);
	for (size_t i = 0; i < RECENT_ROWS_MAX; i++) {
		struct recent_snapshot *slot = &r->slot[i];

		if (slot->rows.pos && slot->used_msec < since_msec) {
			released[count++] = slot->rows;
			*slot = (struct recent_snapshot){0};
		}
	}
	pthread_mutex_unlock(&r->lock);
	while (count)
		live_done(&released[--count]);
}

void recent_rows_expire(struct recent_rows *r)
{
	release_unused_since(r, monotonic_msec() - KEPT_MSEC);
}

void recent_rows_clear(struct recent_rows *r)
{
	release_unused_since(r, INT64_MAX);
}
