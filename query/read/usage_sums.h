/* query/read/usage_sums.h: the sums of a usage query while it is answered. Only for usage.c and usage_reservations.c. */
#ifndef QUERY_READ_USAGE_SUMS_H
#define QUERY_READ_USAGE_SUMS_H

#include "query/read/node_billing.h"
#include "query/read/reserved_idle.h"
#include "query/read/usage_row.h"

#define SEC INT64_C(1000000)

struct down {
	int64_t from, to; /* seconds */
};
struct maint { /* a time in which it is kept for maintenance, and not down */
	struct maint *next;
	struct down span;
};
struct gpu_down { /* a time within the window in which one GPU is drained, and its node is up */
	struct gpu_down *next;
	struct down span;
	uint32_t index;
	const char *type;
};
struct node {
	struct gpu_down *gpu_down;
	char *name;
	int64_t known; /* seconds of the window in which it was there */
	struct down *down;
	size_t downs;
	struct maint *maint, *off; /* off: powered down */
	bool went;
	Mu__NodeRow *row;
	Mu__UsageRow *use;  /* what jobs held of it */
	Mu__UsageRow *away; /* what was down of it, and no job held */
};
struct still {
	int64_t from, to; /* microseconds; to 0: it lasts */
};
struct usage {
	struct answer *a;
	int64_t from, to;		 /* seconds */
	struct mu_map device;		 /* node/index */
	struct mu_map group, node, resv; /* resv: name and start */
	Mu__UsageRow *total;		 /* what the cluster reports */
	Mu__UsageRow *others;		 /* what is not shown to the caller */
	Mu__UsageRow *waited;		 /* what eligible jobs asked for while they waited */
	Mu__UsageRow *maint;		 /* what was kept for maintenance, and no job held */
	struct still *still;		 /* when the job that is looked at was suspended */
	size_t stills;
	size_t groups;
	struct mu_map owner; /* group text of a roll-up -> struct owner */
	bool by_device;	     /* the answer has a row for each device */
	bool counts_idle;    /* of reservations */
	struct reserved_idle idle;
	struct node_billing billing;
};

static inline int64_t floor_sec(int64_t usec)
{
	return usec / SEC;
}

/* Seconds of [BEGIN, END) microseconds within [FROM, TO) seconds; END 0: it lasts. */
static inline int64_t overlap(int64_t begin, int64_t end, int64_t from, int64_t to)
{
	int64_t x = floor_sec(begin), y = end ? floor_sec(end) : to;

	x = x > from ? x : from;
	y = y < to ? y : to;
	return y > x ? y - x : 0;
}

static inline Mu__UsageRow *row_new(struct usage *u, uint32_t kind)
{
	Mu__UsageRow *r = mu_arena_alloc(u->a->arena, sizeof *r);

	mu__usage_row__init(r);
	r->has_kind = 1;
	r->kind = kind;
	return r;
}

static inline void add(struct usage *u, Mu__UsageRow *r, const char *tres, int64_t amount)
{
	usage_add(u->a->arena, &r->used, &r->n_used, tres, amount);
}

static inline char *copy(struct usage *u, const char *text)
{
	return mu_arena_strdup(u->a->arena, text ? text : "");
}

/* All that N has with this SIZE, for SEC seconds. */
static inline void add_whole(struct usage *u, Mu__UsageRow *r, const struct node *n, const Mu__NodeRow *size,
			     int64_t sec)
{
	if (!size || !size->cpus || !sec)
		return;
	add(u, r, "cpu", sec * size->cpus);
	add(u, r, "mem", sec * (int64_t)size->real_memory_mib);
	add(u, r, "node", sec);
	add(u, r, "billing", sec * node_billing_of(&u->billing, n->name, size));
	for (size_t i = 0; i < size->n_gres; i++)
		usage_add_gres(u->a->arena, &r->used, &r->n_used, size->gres[i]->name, size->gres[i]->type,
			       sec * (int64_t)size->gres[i]->count);
}

#endif
