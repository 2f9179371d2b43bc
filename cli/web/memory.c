/* cli/web/memory.c: see memory.h. */
#include "cli/web/memory.h"

#include <malloc.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/map.h"

enum {
	MIB = 1 << 20,
	FREE_BYTES = MIB,
	USER_FRACTION = 4,
	BODY_FRACTION = 32,
	ROWS_FACTOR = 3 /* the rows that a command has fetched become JSON of about twice their size */
};

static struct {
	size_t limit_bytes;
	pthread_mutex_t lock; /* guards the members below */
	size_t held_bytes;
	struct mu_map users; /* by UID: the bytes held, in place of a pointer */
} pool = {.lock = PTHREAD_MUTEX_INITIALIZER};

static _Thread_local struct web_request *parsing;

static size_t held_by(uint32_t uid)
{
	return (uintptr_t)mu_map_get_u64(&pool.users, uid);
}

/* Called with the lock held. */
static void hold(struct web_request *r, size_t bytes)
{
	size_t of_user = held_by(r->caller.uid) - r->memory.held_bytes + bytes;

	if (of_user)
		mu_map_put_u64(&pool.users, r->caller.uid, (void *)(uintptr_t)of_user);
	else
		mu_map_del_u64(&pool.users, r->caller.uid);
	pool.held_bytes = pool.held_bytes - r->memory.held_bytes + bytes;
	r->memory.held_bytes = bytes;
}

/* In whole MiB, so that the lock is rarely needed. */
static size_t charged(size_t bytes)
{
	return bytes <= FREE_BYTES ? 0 : bytes / MIB * MIB;
}

static size_t body_work_bytes(const struct web_request *r)
{
	return r->memory.json_bytes + r->arena.used_bytes + r->cli.arena.used_bytes;
}

static size_t buffer_bytes(const struct web_request *r)
{
	return r->body.len + r->result.json.len + r->result.messages.len + r->members.len + r->out.len;
}

static int too_large(struct web_request *r, const char *what, size_t limit_bytes, const char *remedy)
{
	r->memory.status = 413;
	return mu_fail(&r->memory.refusal, MU_ELIMIT,
		       "%s more than %zu MiB of the server's memory (--max-memory); %s", what,
		       limit_bytes / MIB, remedy);
}

static int busy(struct web_request *r, unsigned status, const char *whose, size_t limit_bytes)
{
	r->memory.status = status;
	return mu_fail(
	    &r->memory.refusal, MU_EBUSY,
	    "%s requests in progress need more than %zu MiB of the server's memory (--max-memory); "
	    "try again later",
	    whose, limit_bytes / MIB);
}

static int grow(struct web_request *r, size_t bytes)
{
	size_t share = pool.limit_bytes / USER_FRACTION, more = bytes - r->memory.held_bytes;
	int code = 0;

	if (bytes > share)
		return too_large(r, "The request needs", share, "narrow it with filters");
	pthread_mutex_lock(&pool.lock);
	if (held_by(r->caller.uid) + more > share)
		code = busy(r, 429, "This user's", share);
	else if (pool.held_bytes + more > pool.limit_bytes && !r->is_superuser)
		code = busy(r, 503, "The", pool.limit_bytes);
	else
		hold(r, bytes);
	pthread_mutex_unlock(&pool.lock);
	return code;
}

int web_memory_check(struct web_request *r, size_t extra_bytes)
{
	if (r->memory.refusal.code || !pool.limit_bytes || !r->user)
		return r->memory.refusal.code;
	bool has_body = r->route->body_schema || r->memory.json_bytes;

	if (has_body && body_work_bytes(r) > pool.limit_bytes / BODY_FRACTION)
		return too_large(r, "Processing the body needs", pool.limit_bytes / BODY_FRACTION,
				 "send it in parts");
	size_t rows_bytes = r->memory.command ? r->memory.command->arena.used_bytes : 0;
	size_t bytes = charged(body_work_bytes(r) + buffer_bytes(r) + ROWS_FACTOR * rows_bytes + extra_bytes);

	return bytes > r->memory.held_bytes ? grow(r, bytes) : 0;
}

int web_memory_refusal(struct web_request *r)
{
	if (!r->memory.refusal.code)
		return 0;
	r->err = r->memory.refusal;
	r->status = r->memory.status;
	return r->err.code;
}

void web_memory_settle(struct web_request *r)
{
	size_t bytes = charged(r->arena.used_bytes + r->cli.arena.used_bytes + buffer_bytes(r));

	if (!pool.limit_bytes || !r->user || bytes == r->memory.held_bytes)
		return;
	pthread_mutex_lock(&pool.lock);
	hold(r, bytes);
	pthread_mutex_unlock(&pool.lock);
}

void web_memory_release(struct web_request *r)
{
	if (!r->memory.held_bytes)
		return;
	pthread_mutex_lock(&pool.lock);
	hold(r, 0);
	pthread_mutex_unlock(&pool.lock);
}

/* ---- JSON ---- */

static void *json_allocate(size_t size)
{
	void *p = malloc(size);

	if (parsing)
		parsing->memory.json_bytes += malloc_usable_size(p);
	return p;
}

static void json_deallocate(void *p)
{
	if (parsing)
		parsing->memory.json_bytes -= malloc_usable_size(p);
	free(p);
}

/* The parser is stopped through its input, since it does not handle every failed allocation. */
static size_t feed(void *out, size_t capacity, void *arg)
{
	struct mu_view *rest = arg;
	size_t len = rest->len < capacity ? rest->len : capacity;

	if (web_memory_check(parsing, 0))
		return (size_t)-1;
	memcpy(out, rest->data, len);
	*rest = (struct mu_view){rest->data + len, rest->len - len};
	return len;
}

json_t *web_memory_parse(struct web_request *r, const char *text, size_t len, size_t flags,
			 json_error_t *error)
{
	struct mu_view rest = {(const uint8_t *)text, len};

	parsing = r;
	json_t *json = json_load_callback(feed, &rest, flags, error);

	parsing = NULL;
	return json;
}

void web_memory_init(unsigned total_mib)
{
	pool.limit_bytes = (size_t)total_mib * MIB;
	json_set_alloc_funcs(json_allocate, json_deallocate);
}
