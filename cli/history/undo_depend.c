/* cli/history/undo_depend.c: see undo_depend.h. */
#include "cli/history/undo_depend.h"

#include <string.h>

#include "proto/value/states.h"

/* A dependency lists this many single tasks at most, which leaves room for its other items. */
enum { LISTED_TASKS_MAX = MU_DEPENDS_MAX / 2 };

struct undo_array *undo_depend_array(struct undo *u, uint32_t id)
{
	struct undo_array *array = mu_map_get_u64(&u->arrays, id);

	if (!array) {
		array = mu_arena_alloc(&u->c->arena, sizeof *array);
		mu_map_put_u64(&u->arrays, id, array);
	}
	return array;
}

void undo_depend_done(struct undo *u)
{
	uint64_t id = 0;

	for (struct undo_array *array = mu_map_next_u64(&u->arrays, 0, &id); array;
	     array = mu_map_next_u64(&u->arrays, id + 1, &id)) {
		mu_bits_free(&array->restored);
		mu_bits_free(&array->remaining);
	}
	mu_map_clear(&u->arrays);
}

static void print_item(const struct mu_depends *list, struct mu_depend item, struct mu_buf *text)
{
	if (text->len)
		mu_buf_str(text, list->any ? "?" : ",");
	mu_depend_print(&item, text);
}

char *undo_depend_open(struct undo *u, const Mu__JobRow *j)
{
	struct mu_depends d;
	struct mu_buf text = {0};

	if (!j->spec->dependency || j->state != JOB_PENDING ||
	    mu_depends_parse(j->spec->dependency, &u->c->arena, &d, NULL))
		return NULL;
	bool known = j->depend_state && strlen(j->depend_state) == d.count;
	if (known && d.any && strchr(j->depend_state, 'f'))
		return NULL;
	for (size_t i = 0; i < d.count; i++) {
		if (known && j->depend_state[i] == 'f' && d.item[i].kind != MU_DEPEND_SINGLETON)
			continue;
		print_item(&d, d.item[i], &text);
	}
	char *ret = undo_taken(u, &text);
	return *ret ? ret : NULL;
}

struct mu_depends undo_depend_items(struct undo *u, const char *dependency)
{
	struct mu_depends d = {0};

	if (dependency && mu_depends_parse(dependency, &u->c->arena, &d, NULL))
		d.count = 0;
	return d;
}

bool undo_depend_stays(const struct undo *u, const struct mu_depend *item)
{
	const struct undo_array *array = mu_map_get_u64(&u->arrays, item->job);

	return array && item->has_task && !mu_bits_test(&array->restored, item->task);
}

/* Whether ITEM of LIST, which names a whole array, can be split into the restored tasks and the remaining ones. */
static bool can_split(const struct mu_depends *list, const struct mu_depend *item,
		      const struct undo_array *array)
{
	if (list->any || item->kind == MU_DEPEND_AFTERNOTOK || item->kind == MU_DEPEND_AFTERCORR)
		return false;
	return item->kind != MU_DEPEND_AFTEROK || mu_bits_count(&array->remaining) <= LISTED_TASKS_MAX;
}

uint32_t undo_depend_inexact(struct undo *u, const Mu__JobRow *j)
{
	struct mu_depends d = undo_depend_items(u, undo_depend_open(u, j) ? j->spec->dependency : NULL);
	bool has_states = j->depend_state && strlen(j->depend_state) == d.count;

	for (size_t i = 0; i < d.count; i++) {
		const struct undo_array *array = mu_map_get_u64(&u->arrays, d.item[i].job);

		if (!array || d.item[i].has_task || (has_states && j->depend_state[i] == 'f'))
			continue;
		bool had_failed = has_states && j->depend_state[i] == 'x';

		if (had_failed || (mu_bits_count(&array->remaining) && !can_split(&d, &d.item[i], array)))
			return d.item[i].job;
	}
	return 0;
}

/* Appends the part of ITEM that concerns the tasks which stay in the old array. That array has cancelled tasks, so
 * afterok of the whole could never be fulfilled. */
static void print_remaining(const struct undo *u, const struct mu_depends *list, struct mu_depend item,
			    struct mu_buf *text)
{
	const struct undo_array *array = mu_map_get_u64(&u->arrays, item.job);

	if (!array || item.has_task || list->any || !mu_bits_count(&array->remaining))
		return;
	if (!can_split(list, &item, array))
		item.kind = MU_DEPEND_AFTERANY;
	if (item.kind != MU_DEPEND_AFTEROK) {
		print_item(list, item, text);
		return;
	}
	item.has_task = true;
	item.all_tasks = false;
	for (item.task = mu_bits_next(&array->remaining, 0); item.task != UINT32_MAX;
	     item.task = mu_bits_next(&array->remaining, item.task + 1))
		print_item(list, item, text);
}

static bool has_named_task(const struct undo_restored *restored, const struct mu_depend *item)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits tasks = {0};

	if (!item->has_task || !restored->tasks)
		return true;
	undo_add_tasks(&tasks, restored->tasks);
	return mu_bits_test(&tasks, item->task);
}

bool undo_depend_redirect(struct undo *u, struct undo_step *step)
{
	struct mu_depends d = undo_depend_items(u, step->dependency ? *step->dependency : NULL);
	struct mu_buf text = {0};
	bool possible = true;

	if (!d.count)
		return true;
	for (size_t i = 0; i < d.count; i++) {
		struct mu_depend item = d.item[i];
		const struct undo_restored *restored = mu_map_get_u64(&u->restored, item.job);

		if (!restored || undo_depend_stays(u, &item)) {
			print_item(&d, item, &text);
			continue;
		}
		print_remaining(u, &d, item, &text);
		for (; restored; restored = restored->next) {
			if (!has_named_task(restored, &item))
				continue;
			item.job = restored->job;
			possible = possible && restored->job;
			print_item(&d, item, &text);
		}
	}
	*step->dependency = undo_taken(u, &text);
	return possible;
}
