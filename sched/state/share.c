/* sched/state/share.c: CPUs that several jobs have at once. See share.h. */
#include "sched/state/room.h"
#include "sched/state/share.h"

#include <assert.h>
#include <stdlib.h>

/* ---- who shares ---- */

/* The N of FORCE:N or YES:N; 1: neither. */
static uint32_t share_count(const struct sch_part *p, bool *ret_forced)
{
	const char *text = p->row->conf->oversubscribe, *colon = text ? strchr(text, ':') : NULL;
	uint32_t n = 0;
	*ret_forced = colon && strncasecmp(text, "FORCE:", 6) == 0;
	if (!colon || (!*ret_forced && strncasecmp(text, "YES:", 4) != 0))
		return 1;
	for (const char *c = colon + 1; *c >= '0' && *c <= '9' && n < SCH_CPUS_PER_NODE; c++)
		n = 10 * n + (uint32_t)(*c - '0');
	return n < 1 ? 1 : n < UINT16_MAX ? n : UINT16_MAX;
}

uint32_t sch__share_most(const struct sch_part *p, const struct sch_shape *shape)
{
	bool forced;
	uint32_t n = share_count(p, &forced);
	return !shape->own_spec && (forced || (shape->shares && !shape->exclusive)) ? n : 1;
}

uint32_t sch__share_most_in(const struct sch_state *st, const char *part)
{
	bool forced;
	const struct sch_part *p = sch__part(st, part);
	return p ? share_count(p, &forced) : 1;
}

/* ---- stacks ---- */

const struct sch_stack *sch__stack_of(const struct sch_room *r, const char *part)
{
	const struct sch_stack *s = r->stack;
	while (s && strcmp(s->part, part) != 0)
		s = s->next;
	return s;
}

static struct sch_stack *stack_new(const char *part)
{
	struct sch_stack *s = calloc(1, sizeof(*s));
	if (!s)
		abort();
	s->part = part;
	return s;
}

static void add_level(struct sch_stack *s, const struct mu_bits *cpu)
{
	struct mu_bits *level = realloc(s->level, (s->levels + 1) * sizeof(level[0]));
	if (!level)
		abort();
	s->level = level;
	s->level[s->levels] = (struct mu_bits){0};
	mu_bits_copy(&s->level[s->levels++], cpu);
}

void sch__stack_take(struct sch_room *r, const char *part, const struct mu_bits *cpu)
{
	struct sch_stack *s = (struct sch_stack *)sch__stack_of(r, part);
	struct mu_bits up = {0}, both = {0};
	if (!s) {
		s = stack_new(part);
		s->next = r->stack;
		r->stack = s;
	}
	mu_bits_or(&r->cpu, cpu);
	mu_bits_copy(&up, cpu);
	for (uint32_t k = 0; k < s->levels; k++) {
		mu_bits_copy(&both, &up);
		mu_bits_and(&both, &s->level[k]);
		mu_bits_or(&s->level[k], &up);
		mu_bits_copy(&up, &both);
	}
	if (mu_bits_next(&up, 0) != UINT32_MAX)
		add_level(s, &up);
	mu_bits_free(&up);
	mu_bits_free(&both);
}

static void drop_stack(struct sch_room *r, struct sch_stack *s)
{
	struct sch_stack **at = &r->stack;
	while (*at != s)
		at = &(*at)->next;
	*at = s->next;
	free(s->level);
	free(s);
}

void sch__stack_give(struct sch_room *r, const char *part, const struct mu_bits *cpu)
{
	struct sch_stack *s = (struct sch_stack *)sch__stack_of(r, part);
	struct mu_bits left = {0}, here = {0};
	assert(s);
	mu_bits_copy(&left, cpu);
	for (uint32_t k = s->levels; k-- > 0;) {
		mu_bits_copy(&here, &left);
		mu_bits_and(&here, &s->level[k]);
		mu_bits_andnot(&s->level[k], &here);
		mu_bits_andnot(&left, &here);
	}
	assert(mu_bits_next(&left, 0) == UINT32_MAX); /* It had them. */
	mu_bits_andnot(&r->cpu, &here);		      /* Of the lowest level: nobody has those any more. */
	while (s->levels && mu_bits_next(&s->level[s->levels - 1], 0) == UINT32_MAX)
		mu_bits_free(&s->level[--s->levels]);
	if (!s->levels)
		drop_stack(r, s);
	mu_bits_free(&left);
	mu_bits_free(&here);
}

void sch__stacks_copy(struct sch_room *dst, const struct sch_room *src)
{
	struct sch_stack **at = &dst->stack;
	for (const struct sch_stack *s = src->stack; s; s = s->next) {
		*at = stack_new(s->part);
		for (uint32_t k = 0; k < s->levels; k++)
			add_level(*at, &s->level[k]);
		at = &(*at)->next;
	}
}

void sch__stacks_free(struct sch_room *r)
{
	while (r->stack) {
		struct sch_stack *s = r->stack;
		for (uint32_t k = 0; k < s->levels; k++)
			mu_bits_free(&s->level[k]);
		drop_stack(r, s);
	}
}

/* The CPUs of R that are taken for a job of PART of whose kind MOST may have one. */
static void taken_for(const struct sch_room *r, const char *part, uint32_t most, struct mu_bits *ret)
{
	const struct sch_stack *s = part ? sch__stack_of(r, part) : NULL;
	mu_bits_copy(ret, &r->cpu);
	if (!s)
		return;
	mu_bits_andnot(ret, &s->level[0]);
	if (most <= s->levels)
		mu_bits_or(ret, &s->level[most - 1]);
	mu_bits_or(ret, &r->veil);
}

void sch__share_free_cpus(const struct sch_state *st, const struct sch_room *r, const struct sch_alloc *a,
			  struct mu_bits *ret)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits taken = {0};

	if (a->share)
		taken_for(r, a->share, sch__share_most_in(st, a->share), &taken);
	mu_bits_copy(ret, &a->cpu);
	mu_bits_andnot(ret, a->share ? &taken : &r->cpu);
}

bool sch__share_clash(const struct sch_room *r, const struct sch_alloc *a, uint32_t most)
{
	struct mu_bits taken = {0};
	if (!a->share)
		return mu_bits_intersects(&r->cpu, &a->cpu);
	taken_for(r, a->share, most, &taken);
	bool clash = mu_bits_intersects(&taken, &a->cpu);
	mu_bits_free(&taken);
	return clash;
}

/* ---- a room, seen by a job that shares ---- */

bool sch__share_see(const struct sch_need *need, const struct sch_node *n, const struct sch_room *r,
		    struct sch_room *ret)
{
	if (need->share <= 1 || !r->stack)
		return false;
	*ret = *r;
	ret->cpu = ret->veil = (struct mu_bits){0};
	taken_for(r, need->part->row->conf->name, need->share, &ret->cpu);
	sch__room_recount(ret, n);
	return true;
}

void sch__share_unsee(struct sch_room *r)
{
	mu_bits_free(&r->cpu);
}

uint32_t sch__share_load(const struct sch_need *need, const struct sch_room *r, uint32_t b, uint32_t step)
{
	const struct sch_stack *s = r->stack ? sch__stack_of(r, need->part->row->conf->name) : NULL;
	for (uint32_t k = s ? s->levels : 0; k > 0; k--)
		for (uint32_t t = 0; t < step; t++)
			if (mu_bits_test(&s->level[k - 1], b + t))
				return k;
	return 0;
}

/* ---- on the line ---- */
