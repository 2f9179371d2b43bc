/* Edits of the rows of associations and QOS, shared by this cluster's tree and the catalog. */
#include "sched/policy/account_rows.h"

#include <stdlib.h>

#include "proto/value/inherit.h"
#include "sched/state/account.h"
#include "sched/state/account_tree.h"
#include "sched/state/digest.h"

static void free_list(char **list, size_t n)
{
	for (size_t i = 0; i < n; i++)
		free(list[i]);
	free(list);
}

static char **copy_list(char *const *from, size_t n)
{
	char **list = calloc(n + 1, sizeof(*list));
	if (!list)
		abort();
	for (size_t i = 0; i < n; i++)
		list[i] = sch__copy_text(from[i]);
	return list;
}

void sch__names_set(char ***list, size_t *count, char *const *from, size_t n)
{
	free_list(*list, *count);
	*list = copy_list(from, n);
	*count = n;
}

void sch__names_add(char ***list, size_t *count, const char *name)
{
	size_t i = 0;
	while (i < *count && strcmp((*list)[i], name) < 0)
		i++;
	if (i < *count && strcmp((*list)[i], name) == 0)
		return;
	*list = realloc(*list, (*count + 1) * sizeof(**list));
	if (!*list)
		abort();
	memmove(*list + i + 1, *list + i, (*count - i) * sizeof(**list));
	(*list)[i] = sch__copy_text(name);
	(*count)++;
}

bool sch__names_drop(char **list, size_t *count, const char *name)
{
	for (size_t i = 0; i < *count; i++) {
		if (strcmp(list[i], name) != 0)
			continue;
		free(list[i]);
		memmove(list + i, list + i + 1, (*count - i - 1) * sizeof(*list));
		(*count)--;
		return true;
	}
	return false;
}

/* Counts of FROM replace those of the same resource in the list; -1 takes them out. */
static void merge_tres(Mu__TresCount ***list, size_t *count, Mu__TresCount *const *from, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		size_t k = 0;
		while (k < *count && strcmp((*list)[k]->name, from[i]->name) < 0)
			k++;
		bool there = k < *count && strcmp((*list)[k]->name, from[i]->name) == 0;
		if (there && from[i]->count < 0) {
			mu__tres_count__free_unpacked((*list)[k], NULL);
			memmove(*list + k, *list + k + 1, (*count - k - 1) * sizeof(**list));
			(*count)--;
		} else if (there) {
			(*list)[k]->has_count = 1;
			(*list)[k]->count = from[i]->count;
		} else if (from[i]->count >= 0 && *count < SCH_TRES_MAX) {
			*list = realloc(*list, (*count + 1) * sizeof(**list));
			if (!*list)
				abort();
			memmove(*list + k + 1, *list + k, (*count - k) * sizeof(**list));
			Mu__TresCount one = *from[i];
			one.has_count = 1;
			(*list)[k] = sch__copy_message(&one.base);
			(*count)++;
		}
	}
}

void sch__limits_merge(const struct sch_state *st, Mu__Limits **to, const Mu__Limits *from)
{
	if (!from)
		return;
	if (!*to) {
		static const Mu__Limits none = MU__LIMITS__INIT;
		*to = sch__copy_message(&none.base);
	}
	Mu__Limits *l = *to;
#define MU_LIMIT_PLAIN(id, name, owners, names, heading, width, kind, assoc_reason, qos_reason, ...) \
	if (from->has_##name) {                                                                      \
		l->has_##name = from->name >= 0;                                                     \
		l->name = from->name >= 0 ? from->name : 0;                                          \
	}
#define MU_LIMIT_TRES(id, name, owners, names, heading, width, assoc_reason, qos_reason, ...) \
	merge_tres(&l->name, &l->n_##name, from->name, from->n_##name);
#include "proto/value/limits.def"
	if (!sch__since(st, SCH_LEVEL_CATALOG)) {
		l->has_min_priority = 0;
		l->min_priority = 0;
	}
	if (mu__limits__get_packed_size(l) == 0) {
		mu__limits__free_unpacked(l, NULL);
		*to = NULL;
	}
}

void sch__assoc_row_put(const struct sch_state *st, Mu__AssocRow *r, const Mu__AssocPut *p)
{
	bool catalog = sch__since(st, SCH_LEVEL_CATALOG);

	if (p->parent && *p->parent)
		sch__replace(&r->parent, strcmp(p->parent, "root") == 0 ? NULL : p->parent);
	if (p->has_shares) {
		r->has_shares = p->shares != 1;
		r->shares = p->shares;
	}
	if (p->has_priority) {
		SCH_SET(r, priority, p->priority);
		SCH_SET(r, zero_priority, catalog && !p->priority && p->zero_priority);
	}
	if (p->set_qos) {
		sch__names_set(&r->qos, &r->n_qos, p->qos, p->n_qos);
		sch__names_set(&r->qos_delta, &r->n_qos_delta, p->qos_delta, catalog ? p->n_qos_delta : 0);
	}
	if (p->default_qos)
		sch__replace(&r->default_qos, p->default_qos);
	if (p->comment)
		sch__replace(&r->comment, p->comment);
	sch__limits_merge(st, &r->limits, p->limits);
}

bool sch__assoc_row_drop_qos(Mu__AssocRow *r, const char *name)
{
	bool had = sch__names_drop(r->qos, &r->n_qos, name);

	for (size_t i = r->n_qos_delta; i-- > 0;) {
		if (strcmp(r->qos_delta[i] + 1, name) != 0)
			continue;
		had = sch__names_drop(r->qos_delta, &r->n_qos_delta, r->qos_delta[i]);
		if (!r->n_qos_delta)
			sch__names_set(&r->qos, &r->n_qos, NULL, 0);
	}
	if (r->default_qos && strcmp(r->default_qos, name) == 0) {
		sch__replace(&r->default_qos, NULL);
		had = true;
	}
	return had;
}

const struct sch_assoc *sch__qos_list_owner(const struct sch_state *st, const struct sch_assoc *a)
{
	while (a && !a->row->n_qos && !(a->row->n_qos_delta && sch__since(st, SCH_LEVEL_ACCOUNTING)))
		a = a->parent;
	return a;
}

void sch__qos_lists_follow(struct sch_state *st, struct sch_assoc *top, struct mu_arena *arena)
{
	for (struct sch_assoc *a = top; a; a = sch__assoc_next(a, top)) {
		Mu__AssocRow *r = a->row;
		size_t count;

		if (!r->n_qos_delta)
			continue;
		const struct sch_assoc *above = sch__qos_list_owner(st, a->parent);
		char **list = mu_qos_list_apply(above ? above->row->qos : NULL, above ? above->row->n_qos : 0,
						r->qos_delta, r->n_qos_delta, arena, &count);
		bool same = count == r->n_qos;

		for (size_t k = 0; same && k < count; k++)
			same = strcmp(list[k], r->qos[k]) == 0;
		/* Where an empty list would mean the whole list above, the old one stays. */
		if (same || (!count && !sch__since(st, SCH_LEVEL_ACCOUNTING)))
			continue;
		sch__assoc_index(st, a, false);
		sch__names_set(&r->qos, &r->n_qos, list, count);
		sch__assoc_index(st, a, true);
		sch__touch(st, &a->rec);
	}
}
