/* sched/backfill/account_queue.c: see account_queue.h. */
#include "sched/backfill/account_queue.h"

#include "sched/state/account.h"

enum { ACCOUNT_BYTES = 4, ASSOC_BYTES = 8 }; /* of a key */

/* The first job after all keys that begin with the PREFIX bytes of KEY. Stores its key there. */
static const struct sch_job *seek_past(const struct mu_map *jobs, uint8_t *key, size_t prefix)
{
	const uint8_t *found = NULL;
	size_t len = 0;

	memset(key + prefix, UINT8_MAX, SCH_QUOTA_QUEUE_KEY - prefix);
	const struct sch_job *job = mu_map_seek(jobs, key, SCH_QUOTA_QUEUE_KEY, 1, &found, &len);

	if (job)
		memcpy(key, found, SCH_QUOTA_QUEUE_KEY);
	return job;
}

struct sch_list *sch__accounts_by_home(struct sch_cycle *c, const struct mu_map *jobs)
{
	const struct sch_quota_tree *tree = c->st->accounts.quotas;
	struct sch_list *lists = mu_arena_alloc(c->arena, tree->holder_count * sizeof(*lists));
	uint8_t key[SCH_QUOTA_QUEUE_KEY] = {0}; /* No association has the ID 0. */

	for (; seek_past(jobs, key, ACCOUNT_BYTES); c->steps++) {
		struct sch_assoc *account = sch__assoc(c->st, mu_get_be32(key));

		sch__list_add(c, &lists[sch__quota_home(tree, account)->index], account);
	}
	return lists;
}

static bool goes_first(const struct sch_account_cursor *a, const struct sch_account_cursor *b)
{
	return memcmp(a->key + ASSOC_BYTES, b->key + ASSOC_BYTES, SCH_QUOTA_QUEUE_KEY - ASSOC_BYTES) < 0;
}

static void push(struct sch_cycle *c, struct sch_list *heap, struct sch_account_cursor *cursor)
{
	size_t at = heap->count;

	sch__list_add(c, heap, cursor);
	for (; at > 0 && goes_first(cursor, heap->v[(at - 1) / 2]); at = (at - 1) / 2)
		heap->v[at] = heap->v[(at - 1) / 2];
	heap->v[at] = cursor;
}

/* Puts CURSOR into the heap in place of its head. */
static void replace_head(struct sch_list *heap, struct sch_account_cursor *cursor)
{
	size_t at = 0;

	for (size_t child = 1; child < heap->count; at = child, child = 2 * at + 1) {
		if (child + 1 < heap->count && goes_first(heap->v[child + 1], heap->v[child]))
			child++;
		if (!goes_first(heap->v[child], cursor))
			break;
		heap->v[at] = heap->v[child];
	}
	heap->v[at] = cursor;
}

void sch__account_queue_add(struct sch_cycle *c, struct sch_account_queue *queue,
			    const struct sch_quota_holder *home, const struct sch_list *accounts)
{
	for (size_t i = 0; i < accounts->count; i++) {
		uint32_t account = ((const struct sch_assoc *)accounts->v[i])->row->id;
		struct sch_account_cursor next = {.home = home};

		mu_put_be32(next.key, account);
		for (; (next.job = seek_past(queue->jobs, next.key, ASSOC_BYTES)) &&
		       mu_get_be32(next.key) == account;
		     c->steps++)
			push(c, &queue->heap, mu_arena_dup(c->arena, &next, sizeof next));
	}
}

struct sch_account_cursor *sch__account_queue_head(const struct sch_account_queue *queue)
{
	return queue->heap.count ? queue->heap.v[0] : NULL;
}

void sch__account_queue_skip(struct sch_account_queue *queue)
{
	queue->heap.count--;
	replace_head(&queue->heap, queue->heap.v[queue->heap.count]);
}

void sch__account_queue_advance(struct sch_account_queue *queue)
{
	struct sch_account_cursor *head = queue->heap.v[0];
	uint64_t assoc = mu_get_be64(head->key);

	head->job = seek_past(queue->jobs, head->key, SCH_QUOTA_QUEUE_KEY);
	if (head->job && mu_get_be64(head->key) == assoc)
		replace_head(&queue->heap, head);
	else
		sch__account_queue_skip(queue);
}
