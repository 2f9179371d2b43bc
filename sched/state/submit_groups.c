/* sched/state/submit_groups.c: see submit_groups.h. A key is the group's names, each ended by a NUL. A value is its
 * two numbers in the place of a pointer. */
#include "sched/state/submit_groups.h"

#include <assert.h>

#include "proto/value/array.h"

void sch__submit_group_of(const struct sch_job *j, struct sch_submit_group *ret)
{
	ret->user = sch__text(j->who->user);
	ret->account = sch__text(j->account);
	ret->qos = sch__text(j->qos);
	ret->part_count = 0;
	for (uint32_t i = 0; i < j->shape->part_count && i < SCH_PARTS_PER_JOB; i++)
		ret->part[ret->part_count++] = j->shape->part[i]->text;
	ret->submits = j->tasks ? j->tasks->total : 1;
	ret->accruing = j->accrue_usec > 0 ? 1 : 0;
	ret->leaving = false;
}

static void put_name(struct mu_buf *key, const char *name)
{
	const char *text = name ? name : "";

	mu_buf_add(key, text, strlen(text) + 1);
}

void sch__submit_groups_count(struct sch_state *st, const struct sch_submit_group *jobs, int sign)
{
	struct mu_buf *key = &st->scratch->row;
	uintptr_t amount = (uintptr_t)jobs->submits << 32 | jobs->accruing;

	mu_buf_reset(key);
	put_name(key, jobs->leaving ? "leaving" : NULL);
	put_name(key, jobs->user);
	put_name(key, jobs->account);
	put_name(key, jobs->qos);
	for (uint32_t i = 0; i < jobs->part_count; i++)
		put_name(key, jobs->part[i]);
	uintptr_t sum = (uintptr_t)mu_map_get(&st->submit_groups, key->data, key->len);

	assert(sign > 0 || sum >= amount);
	sum = sign > 0 ? sum + amount : sum - amount;
	if (sum)
		mu_map_put(&st->submit_groups, key->data, key->len, (void *)sum);
	else
		mu_map_del(&st->submit_groups, key->data, key->len);
}

static const char *take_name(const char **rest)
{
	const char *name = *rest;

	*rest += strlen(name) + 1;
	return *name ? name : NULL;
}

bool sch__submit_groups_next(const struct sch_state *st, struct sch_submit_group_walk *walk,
			     struct sch_submit_group *ret)
{
	uintptr_t sum =
	    (uintptr_t)mu_map_seek(&st->submit_groups, walk->key, walk->len, 1, &walk->key, &walk->len);

	if (!sum)
		return false;
	const char *rest = (const char *)walk->key, *end = rest + walk->len;

	ret->leaving = take_name(&rest) != NULL;
	ret->user = take_name(&rest);
	ret->account = take_name(&rest);
	ret->qos = take_name(&rest);
	for (ret->part_count = 0; rest < end; ret->part_count++)
		ret->part[ret->part_count] = take_name(&rest);
	ret->submits = (uint32_t)(sum >> 32);
	ret->accruing = (uint32_t)sum;
	return true;
}
