/* query/read/usage_reservations.c: see usage_reservations.h. */
#include "query/read/usage_reservations.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "proto/schema/pb.h"
#include "proto/value/hostlist.h"
#include "proto/value/states.h"
#include "query/read/moment.h"
#include "query/read/private.h"
#include "query/read/reserved_cpus.h"
#include "query/store/keep.h"

enum { RESV_LIFE_MAX = 100000, IDLE_NODES_MAX = 1000000 };

/* A span whose idle time is counted once all times of maintenance are known. */
struct idle_span {
	const Mu__ReservationRow *reservation;
	struct reserved_change change;
	struct down time;
	char **nodes;
	size_t node_count;
};

/* What a reservation keeps of one node of it: all, or the CPUs that are named. */
static void keep_node(struct usage *u, Mu__UsageRow *r, const struct node *n, uint64_t cpus, int64_t sec)
{
	if (!cpus) {
		add_whole(u, r, n, n->row, sec);
		return;
	}
	add(u, r, "cpu", sec * (int64_t)cpus);
	add(u, r, "node", sec);
}

/* Takes out of FREE what TAKEN has of its beginning, or else what lies from TAKEN on. */
static void clip(struct down *free, struct down taken)
{
	if (taken.from <= free->from && taken.to > free->from)
		free->from = taken.to;
	else if (taken.from > free->from && taken.from < free->to)
		free->to = taken.from;
}

/* The first part of TIME in which N is neither down nor powered down, nor in one of the times of TAKEN. It is empty if
 * there is none. */
static struct down first_free(const struct node *n, struct down time, const struct maint *taken)
{
	while (time.from < time.to) {
		struct down free = time;
		for (size_t i = 0; i < n->downs; i++)
			clip(&free, n->down[i]);
		for (const struct maint *m = taken; m; m = m->next)
			clip(&free, m->span);
		for (const struct maint *m = n->off; m; m = m->next)
			clip(&free, m->span);
		if (free.from == time.from)
			return free;
		time.from = free.from;
	}
	return time;
}

/* N is kept for maintenance at TIME. What is down, or kept by another, counts there. */
static void keep_for_maint(struct usage *u, struct node *n, struct down time)
{
	for (struct down free; (free = first_free(n, time, n->maint)).from < time.to; time.from = free.to) {
		n->maint = mu_arena_dup(u->a->arena, &(struct maint){n->maint, free}, sizeof *n->maint);
		keep_node(u, u->maint, n, 0, free.to - free.from);
		for (const struct gpu_down *d = n->gpu_down; d; d = d->next)
			usage_add_gres(u->a->arena, &u->maint->used, &u->maint->n_used, "gpu", d->type,
				       -MAX(MIN(free.to, d->span.to) - MAX(free.from, d->span.from), 0));
	}
}

/* A reserved node can be idle only while it is up, and outside the times of TAKEN. */
static void keep_while_up(struct usage *u, const struct node *n, struct down time, const struct maint *taken)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf up = {0};

	for (struct down free; (free = first_free(n, time, taken)).from < time.to; time.from = free.to)
		mu_buf_add(&up, &(struct reserved_time){free.from, free.to}, sizeof(struct reserved_time));
	reserved_idle_add_node(&u->idle, n->name, n->row, (const struct reserved_time *)up.data,
			       up.len / sizeof(struct reserved_time));
}

/* Nobody pays for a reserved node that another reservation has taken for maintenance. Purged jobs would look like idle
 * time, so the count begins where job records and node states are complete. */
static int count_idle(struct usage *u, const struct idle_span *spans, size_t count)
{
	struct view *view = u->a->source.v;
	int64_t kept_usec = MAX(view__kept_usec(view, MU_KEEP_JOBS), view__kept_usec(view, MU_KEEP_NODES));
	size_t total = 0;

	for (size_t i = 0; i < count; i++) {
		const struct idle_span *span = &spans[i];
		struct down time = {MAX(span->time.from, floor_sec(kept_usec)), span->time.to};
		bool is_maintenance = span->reservation->flags & RESV_FLAG_MAINT;

		total += span->node_count;
		if (total > IDLE_NODES_MAX)
			return mu_fail(u->a->err, MU_ELIMIT,
				       "the reservations of this period name more than %d nodes in all; "
				       "specify a shorter period",
				       IDLE_NODES_MAX);
		reserved_idle_add_span(&u->idle, span->reservation, span->change);
		for (size_t k = 0; k < span->node_count; k++) {
			const struct node *n = mu_map_get_str(&u->node, span->nodes[k]);

			if (n && n->row)
				keep_while_up(u, n, time, is_maintenance ? NULL : n->maint);
		}
	}
	return 0;
}

/* V as it stood from CHANGE to END (0: still), as one row for each of its times within the window. Appends a struct
 * idle_span to IDLE_SPANS if it can be idle. */
static int keep_span(struct usage *u, const Mu__ReservationRow *v, struct reserved_change change,
		     int64_t end_usec, struct mu_buf *idle_spans)
{
	int64_t from = MAX(v->start_usec, change.usec);
	int64_t to = end_usec && end_usec < v->end_usec ? end_usec : v->end_usec;
	int64_t sec = to > from ? overlap(from, to, u->from, u->to) : 0;
	char **names, key[300];
	size_t count = 0;

	if (!sec || !v->nodes ||
	    mu_hostlist_expand(v->nodes, ANSWER_HOSTS_MAX, u->a->arena, &names, &count, NULL))
		return 0;
	int len = snprintf(key, sizeof key, "%.200s%c%lld", v->name, 1, (long long)v->start_usec);
	Mu__UsageRow *r = mu_map_get(&u->resv, key, (size_t)len);
	if (!r) {
		r = row_new(u, 6);
		mu_map_put(&u->resv, key, (size_t)len, r);
		r->reservation = copy(u, v->name);
		r->has_start_usec = r->has_end_usec = r->has_flags = 1;
		r->start_usec = v->start_usec;
	}
	r->end_usec = to;
	r->flags = v->flags;
	r->definition = (Mu__ReservationRow *)v;
	r->nodes = copy(u, v->nodes);
	r->has_cpus = 1;
	r->cpus = 0;
	struct down time = {MAX(floor_sec(from), u->from), MIN(floor_sec(to), u->to)};
	struct idle_span span = {v, change, time, names, count};

	if (!change.pos)
		span.change = (struct reserved_change){u->a->source.pos, from};
	if (u->counts_idle && !(v->flags & RESV_FLAG_TIME_FLOAT))
		mu_buf_add(idle_spans, &span, sizeof span);
	for (size_t i = 0; i < count; i++) {
		struct node *n = mu_map_get_str(&u->node, names[i]);
		uint64_t cpus = reserved_cpu_count(v, names[i]);
		if (n) {
			keep_node(u, r, n, cpus, sec);
			if (cpus)
				r->cpus += (uint32_t)cpus;
			else if (n->row)
				r->cpus += n->row->cpus;
		}
		if (n && (v->flags & RESV_FLAG_MAINT) && !v->n_cores)
			keep_for_maint(u, n, time);
	}
	return 0;
}

struct resv_life {
	struct usage *u;
	const Mu__ReservationRow *is; /* since */
	struct reserved_change since;
	struct mu_map seen;
	struct mu_buf idle_spans;
};

static void life_ends(struct resv_life *l, int64_t usec)
{
	if (l->is)
		keep_span(l->u, l->is, l->since, usec, &l->idle_spans);
	l->is = NULL;
}

static int resv_moment(void *arg, const char *name, uint64_t pos, int64_t usec, struct mu_view row)
{
	struct resv_life *l = arg;

	if (l->is && strcmp(l->is->name, name) != 0)
		life_ends(l, 0);
	life_ends(l, usec);
	mu_map_put_str(&l->seen, name, l);
	l->is = row.len ? (Mu__ReservationRow *)mu_pb_unpack(&mu__reservation_row__descriptor, row.data,
							     row.len, l->u->a->arena)
			: NULL;
	if (l->is && !l->is->name)
		l->is = NULL;
	l->since = (struct reserved_change){pos, usec};
	return 0;
}

/* One that was there before lives were kept is taken as it is now. */
static int resv_now(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	struct resv_life *l = arg;
	const Mu__ReservationRow *v;

	(void)err;
	if (mu_map_get(&l->seen, key.data, key.len))
		return 0;
	v = (Mu__ReservationRow *)mu_pb_unpack(&mu__reservation_row__descriptor, row.data, row.len,
					       l->u->a->arena);
	return v && v->name ? keep_span(l->u, v, (struct reserved_change){0}, 0, &l->idle_spans) : 0;
}

int usage_take_reservations(struct usage *u)
{
	struct resv_life l = {.u = u};
	struct mu_view none = {0};
	int code;

	if (answer_hides(u->a, VIEW_PRIVATE_RESERVATIONS))
		return 0;
	code = answer_resv_lives(u->a, RESV_LIFE_MAX, resv_moment, &l);
	life_ends(&l, 0);
	if (!code)
		code = source_each(&u->a->source, SCH_ROW_RESERVATION, none, none, resv_now, &l, u->a->err);
	if (!code)
		code = count_idle(u, (const struct idle_span *)l.idle_spans.data,
				  l.idle_spans.len / sizeof(struct idle_span));
	mu_buf_free(&l.idle_spans);
	mu_map_clear(&l.seen);
	return code;
}
