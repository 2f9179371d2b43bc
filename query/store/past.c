/* query/store/past.c: a few past States kept between queries, so that pages of one answer and loops over one moment
 * cost one fold. */
#include "query/store/past.h"
#include "query/store/store.h"

static struct view_past *find(struct view *v, uint64_t pos)
{
	for (int i = 0; i < VIEW_PAST_STATES; i++)
		if (v->past[i].pos == pos)
			return &v->past[i];
	return NULL;
}

/* The least recently used one that nobody reads; NULL when all are being read. */
static struct view_past *victim(struct view *v)
{
	struct view_past *best = NULL;

	for (int i = 0; i < VIEW_PAST_STATES; i++) {
		struct view_past *p = &v->past[i];
		if (p->readers == 0 && (!best || p->used < best->used))
			best = p;
	}
	return best;
}

int view__past_get(struct view *v, uint64_t pos, struct view_past **ret, struct mu_err *err)
{
	struct sch_state *st = NULL;
	struct view_past *p;

	pthread_mutex_lock(&v->past_lock);
	p = find(v, pos);
	if (!p) {
		pthread_mutex_unlock(&v->past_lock);
		int code = view_state_at(v, pos, &st, err);
		if (code)
			return code;
		pthread_mutex_lock(&v->past_lock);
		p = find(v, pos);
	}
	if (!p) {
		p = victim(v);
		if (!p) {
			pthread_mutex_unlock(&v->past_lock);
			sch_state_free(st);
			return mu_fail(err, MU_EBUSY,
				       "%d queries of other past times are in progress; try again",
				       VIEW_PAST_STATES);
		}
		sch_state_free(p->state);
		p->state = st;
		p->pos = pos;
		st = NULL;
	}
	p->readers++;
	p->used = ++v->past_clock;
	pthread_mutex_unlock(&v->past_lock);
	sch_state_free(st);
	pthread_mutex_lock(&p->reading);
	*ret = p;
	return 0;
}

void view__past_put(struct view *v, struct view_past *past)
{
	pthread_mutex_unlock(&past->reading);
	pthread_mutex_lock(&v->past_lock);
	past->readers--;
	pthread_mutex_unlock(&v->past_lock);
}

bool view__past_has(struct view *v, uint64_t pos)
{
	pthread_mutex_lock(&v->past_lock);
	bool found = find(v, pos) != NULL;
	pthread_mutex_unlock(&v->past_lock);
	return found;
}

static void move_to_front(struct live *list, size_t index)
{
	struct live moved = list[index];

	memmove(list + 1, list, index * sizeof *list);
	list[0] = moved;
}

bool view__past_rows_find(struct view *v, uint64_t pos, struct live *ret)
{
	size_t i = 0;

	pthread_mutex_lock(&v->past_lock);
	while (i < VIEW_PAST_STATES && v->past_rows[i].pos != pos)
		i++;
	if (i < VIEW_PAST_STATES) {
		move_to_front(v->past_rows, i);
		*ret = live_snapshot(&v->past_rows[0]);
	}
	pthread_mutex_unlock(&v->past_lock);
	return i < VIEW_PAST_STATES;
}

void view__past_rows_add(struct view *v, const struct live *rows)
{
	pthread_mutex_lock(&v->past_lock);
	move_to_front(v->past_rows, VIEW_PAST_STATES - 1);
	struct live oldest = v->past_rows[0];
	v->past_rows[0] = live_snapshot(rows);
	pthread_mutex_unlock(&v->past_lock);
	live_done(&oldest);
}

void view__past_free(struct view *v)
{
	for (int i = 0; i < VIEW_PAST_STATES; i++) {
		v->past[i].state = sch_state_free(v->past[i].state);
		v->past[i].pos = 0;
		live_done(&v->past_rows[i]);
		v->past_rows[i].pos = 0;
	}
}
