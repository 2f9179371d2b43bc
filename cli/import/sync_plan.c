/* See sync_plan.h. */
#include "cli/import/sync_plan.h"

#include <string.h>

#include "proto/base/compare.h"

/* Slurm makes a user with the first association, and a default needs what it names. */
static const enum sync_kind addition_order[SYNC_KINDS] = {
    SYNC_QOS, SYNC_ACCOUNT, SYNC_ASSOCIATION, SYNC_WCKEY, SYNC_USER, SYNC_COORDINATOR, SYNC_LICENSE};
/* Slurm removes a user's default association only together with the user. */
static const enum sync_kind removal_order[SYNC_KINDS] = {
    SYNC_COORDINATOR, SYNC_WCKEY, SYNC_USER, SYNC_ASSOCIATION, SYNC_ACCOUNT, SYNC_QOS, SYNC_LICENSE};

/* ---- the plan ---- */

static struct sync_settings agreed(const Mu__SyncMark *mark)
{
	return (struct sync_settings){mark->setting, mark->n_setting};
}

static bool is_shared(const struct sync_plan *p, const char *id)
{
	const Mu__SyncMark *mark = marks_get(p->marks, id);

	/* That Muster lacks a record which it was about to get does not mean that somebody has removed it. */
	if (mark && mark->is_pending && p->is_return)
		mark = NULL;
	return mark || mu_map_get_str(&p->recalled, id);
}

static struct sync_record *copy_to(struct sync_plan *p, struct sync_set *set,
				   const struct sync_record *record)
{
	struct sync_record *copy = sync_add(set, record->is, p->arena);

	copy->settings = record->settings;
	return copy;
}

/* The settings of THEIRS, with those that OURS has changed since MARK. */
static struct sync_settings merge(const struct sync_plan *p, const Mu__SyncMark *mark,
				  struct sync_settings ours, struct sync_settings theirs)
{
	for (const char **key = sync_differences(agreed(mark), ours, p->arena); *key; key++)
		theirs = sync_with(theirs, *key, sync_get(ours, *key), p->arena);
	return theirs;
}

/* Then the marks do not describe it: Slurm has got a new database. */
static bool has_lost_all_accounts(const struct sync_set *set)
{
	for (const struct sync_record *record = set->first; record; record = record->next)
		if (record->is.kind == SYNC_ACCOUNT && strcmp(record->is.name, "root") != 0)
			return false;
	return true;
}

static void plan_copies(struct sync_plan *p, const struct sync_set *source, const struct sync_set *target)
{
	bool keeps_changes = p->is_return && !has_lost_all_accounts(target);

	for (const struct sync_record *record = source->first; record; record = record->next) {
		const struct sync_record *old = sync_find(target, record->id);
		const Mu__SyncMark *mark = marks_get(p->marks, record->id);
		bool was_removed_there = !old && (mark || is_shared(p, record->id));

		if (record->is_implied || (keeps_changes && was_removed_there))
			continue;
		struct sync_record *copy = copy_to(p, &p->wanted, record);

		if (keeps_changes && old && mark && !mark->is_pending)
			copy->settings = merge(p, mark, record->settings, old->settings);
	}
}

/* Adds to IDS the user of RECORD and the accounts above it in SET. */
static void add_holders(const struct sync_plan *p, const struct sync_set *set,
			const struct sync_record *record, struct mu_map *ids)
{
	if (record->is.kind == SYNC_ASSOCIATION) {
		const char *id =
		    sync_id((struct sync_name){.kind = SYNC_USER, .user = record->is.user}, p->arena);

		mu_map_put_str(ids, id, (void *)id);
	}
	for (const struct sync_record *above = sync_parent(set, record, p->arena);
	     above && !mu_map_put_str(ids, above->id, (void *)above->id);)
		above = sync_parent(set, above, p->arena);
}

static void plan_removals(struct sync_plan *p, const struct sync_set *source, const struct sync_set *target)
{
	for (const struct sync_record *record = target->first; record; record = record->next) {
		if (!is_shared(p, record->id))
			continue;
		p->shared += !record->is_implied;
		bool is_permanent = record->is.kind == SYNC_QOS && strcmp(record->is.name, "normal") == 0;

		if (!sync_find(source, record->id) && !is_permanent)
			copy_to(p, &p->gone, record);
	}
	for (const struct sync_record *record = target->first; record; record = record->next) {
		if (!sync_find(&p->gone, record->id) && !sync_find(&p->wanted, record->id))
			add_holders(p, target, record, &p->needed);
		if (record->is.kind == SYNC_ACCOUNT && sync_find(&p->gone, record->id))
			p->removes_all_accounts = has_lost_all_accounts(source);
	}
}

static void find_members(struct sync_plan *p)
{
	for (const struct sync_record *record = p->wanted.first; record; record = record->next)
		if (record->is.kind == SYNC_ASSOCIATION)
			add_holders(p, &p->wanted, record, &p->members);
}

bool sync_plan_leaves_out(const struct sync_plan *p, const struct sync_set *target,
			  const struct sync_record *record)
{
	if (!p->is_return || !record->is.user || !*record->is.user)
		return false;
	const char *user = sync_id((struct sync_name){.kind = SYNC_USER, .user = record->is.user}, p->arena);

	return !sync_find(target, user) && !mu_map_get_str(&p->members, user);
}

void sync_plan_make(struct sync_plan *p, const struct sync_set *source, const struct sync_set *target)
{
	plan_copies(p, source, target);
	find_members(p);
	plan_removals(p, source, target);
}

/* ---- steps ---- */

static struct sync_steps new_steps(const struct sync_plan *p)
{
	size_t most = p->wanted.by_id.count + p->gone.by_id.count;

	return (struct sync_steps){mu_arena_alloc(p->arena, (most + 1) * sizeof(struct sync_step)), 0};
}

static void add_step(struct sync_steps *steps, const struct sync_record *before,
		     const struct sync_record *after)
{
	steps->step[steps->count++] = (struct sync_step){.before = before, .after = after};
}

static struct sync_record *changed(const struct sync_plan *p, const struct sync_record *record,
				   const char *key, const char *value)
{
	struct sync_record *copy = mu_arena_dup(p->arena, record, sizeof *record);

	copy->settings = sync_with(copy->settings, key, value, p->arena);
	return copy;
}

struct sync_steps sync_plan_difference(const struct sync_plan *p, const struct sync_set *target)
{
	struct sync_steps steps = new_steps(p);

	for (size_t i = 0; i < SYNC_KINDS; i++) {
		for (const struct sync_record *record = p->wanted.first; record; record = record->next) {
			if (record->is.kind != addition_order[i] || sync_plan_leaves_out(p, target, record))
				continue;
			const struct sync_record *old = sync_find(target, record->id);

			if (!old || *sync_differences(old->settings, record->settings, p->arena))
				add_step(&steps, old, record);
		}
	}
	for (size_t i = 0; i < SYNC_KINDS; i++) {
		for (const struct sync_record *old = target->last; old; old = old->previous) {
			bool goes = old->is.kind == removal_order[i] && sync_find(&p->gone, old->id);

			if (goes && !old->is_implied && !mu_map_get_str(&p->needed, old->id))
				add_step(&steps, old, NULL);
		}
	}
	return steps;
}

/* Whether STEP moves an account below one that TARGET still has below it. Slurm can hang on that. */
static bool makes_loop(const struct sync_plan *p, const struct sync_set *target, struct sync_step step)
{
	struct mu_map above = {0};

	if (!step.before || !step.after || step.after->is.kind != SYNC_ACCOUNT)
		return false;
	add_holders(p, target, step.after, &above);
	bool is_loop = mu_map_get_str(&above, step.after->id);

	mu_map_clear(&above);
	return is_loop;
}

struct sync_steps sync_plan_next_steps(const struct sync_plan *p, const struct sync_set *target)
{
	struct sync_steps all = sync_plan_difference(p, target), next = {all.step, 0};
	struct mu_map in_use = {0};

	/* Slurm would remove whatever is still below an account. */
	for (const struct sync_record *record = target->first; record; record = record->next)
		if (!sync_find(&p->gone, record->id))
			add_holders(p, target, record, &in_use);
	for (size_t i = 0; i < all.count; i++) {
		struct sync_step step = all.step[i];

		/* A new QOS may preempt one that comes later. */
		if (!step.before && step.after->is.kind == SYNC_QOS)
			step.after = changed(p, step.after, "Preempt", "");
		if (makes_loop(p, target, step))
			step.after =
			    changed(p, step.after, "Parent", sync_get(step.before->settings, "Parent"));
		if (step.after || !mu_map_get_str(&in_use, step.before->id))
			add_step(&next, step.before, step.after);
	}
	mu_map_clear(&in_use);
	return next;
}

struct sync_steps sync_plan_closing_steps(const struct sync_plan *p, const struct sync_set *target)
{
	struct sync_steps steps = new_steps(p);

	for (const struct sync_record *old = target->first; old; old = old->next) {
		const struct sync_record *closed = old;

		if (!sync_find(&p->gone, old->id))
			continue;
		if (old->is.kind == SYNC_USER)
			closed = changed(p, old, "AdminLevel", "");
		if (old->is.kind == SYNC_ASSOCIATION)
			closed = changed(p, old, "GrpSubmitJobs", "0");
		if (old->is.kind == SYNC_ACCOUNT)
			closed = changed(p, old, "Flags", "");
		if (*sync_differences(old->settings, closed->settings, p->arena))
			add_step(&steps, old, closed);
	}
	return steps;
}

/* ---- rights ---- */

static int admin_rank(struct sync_settings settings)
{
	const char *level = sync_get(settings, "AdminLevel");

	if (!*level)
		return 0;
	return sync_same_value(level, "Operator") ? 1 : 2;
}

const char *sync_plan_restored_right(const struct sync_plan *p, struct sync_step step)
{
	if (!step.after)
		return NULL;
	const char *id = step.after->id;
	enum sync_kind kind = step.after->is.kind;
	const Mu__SyncMark *mark = marks_get(p->marks, id);
	bool was_agreed = mark && !mark->is_pending;

	if (!step.before) {
		bool is_right = kind == SYNC_USER || kind == SYNC_ASSOCIATION || kind == SYNC_COORDINATOR;
		bool was_here = was_agreed || mu_map_get_str(&p->recalled, id);

		return is_right && was_here ? id : NULL;
	}
	if (!was_agreed)
		return NULL;
	struct sync_settings earlier = agreed(mark), here = step.before->settings,
			     there = step.after->settings;

	if (admin_rank(here) < admin_rank(earlier) && admin_rank(here) < admin_rank(there))
		return mu_arena_printf(p->arena, "AdminLevel of %s", id);
	bool has_lost_flag = *sync_get(earlier, "Flags") && !*sync_get(here, "Flags");

	if (kind == SYNC_ACCOUNT && has_lost_flag && *sync_get(there, "Flags"))
		return mu_arena_printf(p->arena, "UsersAreCoords of %s", id);
	return NULL;
}

/* ---- marks ---- */

/* A setting on which the two differ keeps its earlier mark, so that the next return still knows who has changed it. */
static void mark_pair(struct sync_plan *p, const struct sync_record *source, const struct sync_record *target)
{
	const Mu__SyncMark *mark = marks_get(p->marks, source->id);
	struct sync_settings settings = target->settings;

	for (const char **key = sync_differences(source->settings, settings, p->arena);
	     *key && mark && !mark->is_pending; key++)
		settings = sync_with(settings, *key, sync_get(agreed(mark), *key), p->arena);
	marks_put(p->marks, source->id, settings.item, settings.count);
}

void sync_plan_mark(struct sync_plan *p, const struct sync_set *source, const struct sync_set *target)
{
	const Mu__SyncMark *mark = NULL;

	while ((mark = marks_next(p->marks, mark))) {
		/* What Muster lacks after a sync has failed, and must not count as taken away there. */
		bool is_kept =
		    sync_find(target, mark->name) || (p->is_return && sync_find(source, mark->name));

		if (!is_kept && !mu_starts_with(mark->name, MARKS_OF_RESERVATIONS))
			marks_remove(p->marks, mark->name);
	}
	/* Nobody has removed these in Slurm, so they return once their user has an association again. */
	for (const struct sync_record *record = p->wanted.first; record; record = record->next)
		if (sync_plan_leaves_out(p, target, record))
			marks_remove(p->marks, record->id);
	for (const struct sync_record *record = target->first; record; record = record->next) {
		const struct sync_record *original = sync_find(source, record->id);
		bool is_adopted =
		    mu_map_get_str(&p->needed, record->id) && !*sync_get(record->settings, "AdminLevel");

		if (original)
			mark_pair(p, original, record);
		else if (is_adopted)
			marks_remove(p->marks, record->id);
		else if (sync_find(&p->gone, record->id) && !record->is_implied)
			marks_put(p->marks, record->id, record->settings.item, record->settings.count);
	}
}

void sync_plan_done(struct sync_plan *p)
{
	mu_map_clear(&p->recalled);
	mu_map_clear(&p->needed);
	mu_map_clear(&p->members);
	sync_set_done(&p->wanted);
	sync_set_done(&p->gone);
}
