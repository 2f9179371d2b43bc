/* query/read/assoc_subset.c: see assoc_subset.h. */
#include "query/read/assoc_subset.h"

#include <string.h>

#include "query/store/pick.h"

enum { SHARES_OF_PARENT = 2147483647, DEPTH_MAX = 100 /* more than the controllers allow */ };

struct account {
	uint32_t id;
	struct account *parent;
	bool shares_with_parent; /* Fairshare=parent: its children stand beside its siblings */
	bool on_path;		 /* it is wanted, or lies above an association that is */
	bool has_wanted_child;
};

struct fields {
	struct assoc_names names;
	struct mu_view parent;
	uint64_t shares, priority;
};

static struct fields fields_of(struct mu_view row)
{
	struct fields ret = {.parent = {(const uint8_t *)"root", 4}};
	struct pick f;

	while (pick_next(&row, &f)) {
		if (f.number == PB_AssocRow_id)
			ret.names.id = (uint32_t)f.value;
		else if (f.number == PB_AssocRow_account)
			ret.names.account = f.bytes;
		else if (f.number == PB_AssocRow_user)
			ret.names.user = f.bytes;
		else if (f.number == PB_AssocRow_parent)
			ret.parent = f.bytes;
		else if (f.number == PB_AssocRow_shares)
			ret.shares = f.value;
		else if (f.number == PB_AssocRow_priority)
			ret.priority = f.value;
	}
	return ret;
}

static struct account *account_named(struct assoc_subset *s, struct mu_view name)
{
	struct account *a = mu_map_get(&s->accounts, name.data, name.len);

	if (!a) {
		a = mu_arena_alloc(&s->arena, sizeof *a);
		mu_map_put(&s->accounts, name.data, name.len, a);
	}
	return a;
}

static int note_row(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	struct assoc_subset *s = arg;
	struct fields f = fields_of(row);
	bool is_top = f.priority > s->top_priority && !s->with_siblings;
	bool wanted = is_top || s->wants(s->arg, &f.names);

	if (is_top) {
		s->top_priority = f.priority;
		s->top_id = f.names.id;
	}
	if (f.names.user.len && !wanted)
		return 0;
	struct account *a = account_named(s, f.names.account);

	a->on_path = a->on_path || wanted;
	if (f.names.user.len) {
		a->has_wanted_child = true;
		return 0;
	}
	a->id = f.names.id;
	a->shares_with_parent = f.shares == SHARES_OF_PARENT;
	if (pick_equals(f.names.account, "root"))
		a->on_path = true;
	else
		a->parent = account_named(s, f.parent);
	return 0;
}

int assoc_subset_choose(struct assoc_subset *s, struct source *source, struct mu_err *err)
{
	int code =
	    source_each(source, SCH_ROW_ASSOC, (struct mu_view){0}, (struct mu_view){0}, note_row, s, err);
	struct mu_view key = {0};
	struct account *a;

	while ((a = mu_map_seek(&s->accounts, key.data, key.len, key.data != NULL, &key.data, &key.len)))
		for (int depth = 0; a->on_path && a->parent && depth < DEPTH_MAX; depth++) {
			a = a->parent;
			a->on_path = a->has_wanted_child = true;
		}
	return code;
}

/* Whether the children of A, which may be NULL, share with an association on a path. */
static bool needs_children(const struct account *a)
{
	for (int depth = 0; a && depth < DEPTH_MAX; depth++) {
		if (a->has_wanted_child)
			return true;
		a = a->shares_with_parent ? a->parent : NULL;
	}
	return false;
}

static bool is_needed(const struct assoc_subset *s, const struct assoc_names *names)
{
	if (names->id == s->top_id || s->wants(s->arg, names))
		return true;
	if (names->user.len && !s->with_siblings)
		return false;
	const struct account *a = mu_map_get(&s->accounts, names->account.data, names->account.len);

	if (!a)
		return false;
	if (names->user.len)
		return needs_children(a);
	return a->on_path || (s->with_siblings && needs_children(a->parent));
}

struct loader {
	struct assoc_subset *subset;
	struct sch_state *st;
};

static int load_row(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	struct loader *l = arg;
	struct fields f = fields_of(row);

	if (!is_needed(l->subset, &f.names))
		return 0;
	mu_map_put_u64(&l->subset->loaded, f.names.id, l->subset);
	return sch_load_row(l->st, SCH_ROW_ASSOC, row.data, row.len, err);
}

int assoc_subset_load(struct assoc_subset *s, struct source *source, struct sch_state *st, struct mu_err *err)
{
	struct loader l = {s, st};

	return source_each(source, SCH_ROW_ASSOC, (struct mu_view){0}, (struct mu_view){0}, load_row, &l,
			   err);
}

void assoc_subset_done(struct assoc_subset *s)
{
	mu_map_clear(&s->accounts);
	mu_map_clear(&s->loaded);
	mu_arena_free(&s->arena);
}

bool assoc_subset_leads_to(const struct assoc_subset *s, const char *account)
{
	const struct account *a = mu_map_get(&s->accounts, account, strlen(account));

	return a && a->on_path;
}

uint32_t assoc_subset_nearest(const struct assoc_subset *s, uint32_t id, struct mu_view account)
{
	if (!id || mu_map_get_u64(&s->loaded, id))
		return id;
	const struct account *a = account.len ? mu_map_get(&s->accounts, account.data, account.len) : NULL;

	for (int depth = 0; a && depth < DEPTH_MAX; depth++, a = a->parent)
		if (mu_map_get_u64(&s->loaded, a->id))
			return a->id;
	return 0;
}
