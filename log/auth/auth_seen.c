/* The memory of accepted credentials: a hash table, and a queue in the order of time, since all live equally long. */
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <sys/random.h>

#include "log/auth/auth.h"
#include "log/auth/auth_parts.h"
#include "proto/base/alloc.h"

enum { BUCKETS_LOG2 = 18 };

struct entry {
	struct auth__seen seen;
	struct entry *next; /* in its bucket */
	TAILQ_ENTRY(entry) by_age;
	void (*release)(uint64_t owner); /* NULL: it has no owner */
	uint64_t owner;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static TAILQ_HEAD(, entry) queue = TAILQ_HEAD_INITIALIZER(queue); /* oldest first */
static struct entry *buckets[1 << BUCKETS_LOG2];
static unsigned count;
static uint64_t factor;

/* Multiplication by a secret odd number: whoever can choose marks cannot choose buckets. */
static struct entry **bucket(const struct mu_hash *mark)
{
	uint64_t x;

	if (!factor && getrandom(&factor, sizeof factor, 0) != sizeof factor)
		abort();
	factor |= 1;
	memcpy(&x, mark->b, sizeof x);
	return &buckets[(x * factor) >> (64 - BUCKETS_LOG2)];
}

/* The link that points to the entry of MARK, or the one at the end of its bucket. */
static struct entry **link_to(const struct mu_hash *mark)
{
	struct entry **link = bucket(mark);

	while (*link && memcmp((*link)->seen.mark.b, mark->b, sizeof mark->b) != 0)
		link = &(*link)->next;
	return link;
}

static void forget(const struct mu_hash *mark)
{
	struct entry **link = link_to(mark), *e = *link;

	if (!e)
		return;
	*link = e->next;
	TAILQ_REMOVE(&queue, e, by_age);
	count--;
	if (e->release)
		e->release(e->owner);
	free(e);
}

static void expire(int64_t now_usec)
{
	for (const struct entry *e; (e = TAILQ_FIRST(&queue));) {
		int64_t left_usec = e->seen.until_usec - now_usec;

		/* An entry from a clock that was far ahead must not keep all later ones. */
		if (left_usec > 0 && left_usec < 3 * INT64_C(1000000) * AUTH_WINDOW_SEC)
			return;
		forget(&e->seen.mark);
	}
}

bool auth__seen_find(const struct mu_hash *mark, int64_t now_usec, struct auth__seen *ret)
{
	pthread_mutex_lock(&lock);
	expire(now_usec);
	struct entry *e = *link_to(mark);
	if (e) {
		e->seen.times++;
		*ret = e->seen;
	}
	pthread_mutex_unlock(&lock);
	return e != NULL;
}

int auth__seen_add(const struct auth__seen *new_one, int64_t now_usec)
{
	pthread_mutex_lock(&lock);
	expire(now_usec);
	forget(&new_one->mark);
	bool fits = count < AUTH_SEEN_MAX;
	if (fits) {
		struct entry **head = bucket(&new_one->mark), *e = mu_malloc(sizeof *e);

		*e = (struct entry){.seen = *new_one, .next = *head};
		*head = e;
		TAILQ_INSERT_TAIL(&queue, e, by_age);
		count++;
	}
	pthread_mutex_unlock(&lock);
	return fits ? 0 : MU_EBUSY;
}

void auth_seen_forget(const struct mu_hash *mark)
{
	pthread_mutex_lock(&lock);
	forget(mark);
	pthread_mutex_unlock(&lock);
}

bool auth_seen_set_owner(const struct mu_hash *mark, void (*release)(uint64_t owner), uint64_t owner)
{
	pthread_mutex_lock(&lock);
	struct entry *e = *link_to(mark);
	bool is_unowned = e && !e->release;
	if (is_unowned) {
		e->release = release;
		e->owner = owner;
	}
	pthread_mutex_unlock(&lock);
	return is_unowned;
}

void auth_seen_clear(void)
{
	pthread_mutex_lock(&lock);
	while (!TAILQ_EMPTY(&queue))
		forget(&TAILQ_FIRST(&queue)->seen.mark);
	pthread_mutex_unlock(&lock);
}

unsigned auth_seen_count(void)
{
	pthread_mutex_lock(&lock);
	unsigned n = count;
	pthread_mutex_unlock(&lock);
	return n;
}
