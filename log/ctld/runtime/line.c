/* log/ctld/runtime/line.c: start-time fair queueing by user. Choosing costs O(users with queries). */
#include "log/ctld/runtime/line.h"

#include <stdlib.h>

#include "proto/base/alloc.h"

/* Charged when a query starts, so that one user does not take every free reader before the first is done. */
enum { ADVANCE_USEC = 1000 };

struct queue {
	struct ctl_turn *first, *last;
};

struct ctl_line_user {
	struct ctl_line_user *next, **link;
	struct queue queues[2]; /* by takes_long */
	uint32_t uid;
	unsigned waiting, running;
	uint64_t used_usec;
};

bool ctl_query_long(const Mu__Query *query)
{
	if (query->at && *query->at)
		return true;
	return query->what == MU__WHAT__WHAT_USAGE || query->what == MU__WHAT__WHAT_WHY ||
	       query->what == MU__WHAT__WHAT_GPUS || query->what == MU__WHAT__WHAT_SHARES ||
	       query->what == MU__WHAT__WHAT_PRIORITY || query->what == MU__WHAT__WHAT_QUOTAS ||
	       query->what == MU__WHAT__WHAT_TRACE || (query->what == MU__WHAT__WHAT_ACCT && !query->n_job);
}

static struct ctl_line_user *add_user(struct ctl_line *line, uint32_t uid)
{
	struct ctl_line_user *u = mu_malloc(sizeof *u);

	*u = (struct ctl_line_user){
	    .next = line->active, .link = &line->active, .uid = uid, .used_usec = line->floor_usec};
	if (u->next)
		u->next->link = &u->next;
	line->active = u;
	mu_map_put_u64(&line->users, uid, u);
	return u;
}

static void drop_if_idle(struct ctl_line *line, struct ctl_line_user *u)
{
	if (u->waiting || u->running)
		return;
	*u->link = u->next;
	if (u->next)
		u->next->link = u->link;
	mu_map_del_u64(&line->users, u->uid);
	free(u);
	if (!line->active)
		mu_map_clear(&line->users);
}

bool ctl_line_add(struct ctl_line *line, struct ctl_turn *t)
{
	struct ctl_line_user *u = mu_map_get_u64(&line->users, t->uid);

	if (u && line->waiting >= CTL_LINE_MAX && u->waiting >= CTL_LINE_MAX / line->users.count)
		return false;
	u = u ? u : add_user(line, t->uid);
	struct queue *q = &u->queues[t->takes_long];
	t->next = NULL;
	*(q->first ? &q->last->next : &q->first) = t;
	q->last = t;
	u->waiting++;
	line->waiting++;
	return true;
}

static struct ctl_turn *take(struct ctl_line *line, struct ctl_line_user *u, struct ctl_turn *t)
{
	u->queues[t->takes_long].first = t->next;
	u->waiting--;
	line->waiting--;
	return t;
}

/* The user's oldest query that may run now. */
static struct ctl_turn *candidate(const struct ctl_line *line, const struct ctl_line_user *u)
{
	struct ctl_turn *quick = u->queues[false].first;
	struct ctl_turn *slow = line->long_running < CTL_LONG_MAX ? u->queues[true].first : NULL;

	return quick && (!slow || quick->added_msec <= slow->added_msec) ? quick : slow;
}

struct ctl_turn *ctl_line_next(struct ctl_line *line)
{
	struct ctl_line_user *best = NULL;
	struct ctl_turn *next = NULL;

	for (struct ctl_line_user *u = line->active; u; u = u->next) {
		struct ctl_turn *t = candidate(line, u);
		if (t && (!best || u->used_usec < best->used_usec ||
			  (u->used_usec == best->used_usec && t->added_msec <= next->added_msec))) {
			best = u;
			next = t;
		}
	}
	if (!best)
		return NULL;
	if (line->floor_usec < best->used_usec)
		line->floor_usec = best->used_usec;
	best->used_usec += ADVANCE_USEC;
	best->running++;
	line->long_running += next->takes_long;
	return take(line, best, next);
}

void ctl_line_done(struct ctl_line *line, const struct ctl_turn *t, uint64_t used_usec)
{
	struct ctl_line_user *u = mu_map_get_u64(&line->users, t->uid);

	u->used_usec = u->used_usec - ADVANCE_USEC + used_usec;
	u->running--;
	line->long_running -= t->takes_long;
	drop_if_idle(line, u);
}

struct ctl_turn *ctl_line_expire(struct ctl_line *line, int64_t now_msec)
{
	static const int64_t wait_msec[] = {CTL_QUICK_WAIT_MSEC, CTL_LONG_WAIT_MSEC};
	struct ctl_turn *expired = NULL, *t;

	for (struct ctl_line_user *u = line->active, *next; u; u = next) {
		next = u->next;
		for (int kind = 0; kind < 2; kind++)
			while ((t = u->queues[kind].first) && now_msec - t->added_msec >= wait_msec[kind]) {
				take(line, u, t)->next = expired;
				expired = t;
			}
		drop_if_idle(line, u);
	}
	return expired;
}
