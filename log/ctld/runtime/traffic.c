/* log/ctld/runtime/traffic.c: see traffic.h. */
#include "log/ctld/runtime/traffic.h"

#include <ctype.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "log/os/clock.h"
#include "log/os/diag.h"
#include "proto/base/map.h"
#include "proto/config/rate_limit.h"

enum {
	QUERY_TYPES_FROM =
	    1000, /* the type of a query is this plus its What; of other requests, their field number */
	USERS_COUNTED = 65536,
};

struct counter {
	uint64_t count, usec;
};

struct bucket {
	int64_t tokens, refilled_msec, logged_msec;
	bool used;
};

static struct {
	pthread_mutex_t lock;
	struct mu_rate_limit limit;
	struct mu_map buckets, by_user, by_type;
	int64_t since_usec;	/* monotonic: the last reset, or else the first request */
	struct bucket overflow; /* shared by the users beyond rl_table_size */
} traffic = {.lock = PTHREAD_MUTEX_INITIALIZER};

/* The entry of KEY, created as zeros. NULL if the map has MAX others. */
static void *entry(struct mu_map *map, uint64_t key, size_t size, size_t max)
{
	void *found = mu_map_get_u64(map, key);

	if (!found && map->count < max && (found = calloc(1, size)))
		mu_map_put_u64(map, key, found);
	return found;
}

void ctl_traffic_configure(const Mu__Config *config)
{
	struct mu_rate_limit limit;

	(void)mu_rate_limit_parse(config, &limit, NULL);
	pthread_mutex_lock(&traffic.lock);
	traffic.limit = limit;
	pthread_mutex_unlock(&traffic.lock);
}

static int64_t take_token(struct bucket *b, const struct mu_rate_limit *limit, int64_t now_msec)
{
	int64_t period_msec = limit->refill_period_sec * 1000;

	if (!b->used)
		*b = (struct bucket){limit->bucket_size, now_msec, INT64_MIN, true};
	int64_t periods = now_msec > b->refilled_msec ? (now_msec - b->refilled_msec) / period_msec : 0;
	b->refilled_msec += periods * period_msec;
	b->tokens += periods * limit->refill_rate;
	if (b->tokens > limit->bucket_size)
		b->tokens = limit->bucket_size;
	if (!b->tokens)
		return b->refilled_msec + period_msec - now_msec;
	b->tokens--;
	return 0;
}

unsigned ctl_traffic_take_token(uint32_t uid, int64_t now_msec)
{
	const struct mu_rate_limit *limit = &traffic.limit;
	int64_t wait_msec = 0;
	bool log = false;

	pthread_mutex_lock(&traffic.lock);
	if (limit->enabled) {
		struct bucket *b = entry(&traffic.buckets, uid, sizeof *b, (size_t)limit->table_size);

		b = b ? b : &traffic.overflow;
		wait_msec = take_token(b, limit, now_msec);
		log = wait_msec && limit->log_freq_sec >= 0 &&
		      b->logged_msec <= now_msec - limit->log_freq_sec * 1000;
		b->logged_msec = log ? now_msec : b->logged_msec;
	}
	pthread_mutex_unlock(&traffic.lock);
	if (log)
		diag_info("RPC rate limit exceeded by uid %u", uid);
	return wait_msec < INT32_MAX ? (unsigned)wait_msec : INT32_MAX;
}

static void add(struct mu_map *map, uint64_t key, uint64_t usec)
{
	struct counter *c = entry(map, key, sizeof *c, USERS_COUNTED);

	if (c)
		*c = (struct counter){c->count + 1, c->usec + usec};
}

static const ProtobufCEnumValue *query_kind(uint64_t what)
{
	return protobuf_c_enum_descriptor_get_value(&mu__what__descriptor, (int)what);
}

void ctl_traffic_count(const Mu__Request *request, uint32_t uid, uint64_t took_usec)
{
	uint64_t type = request->ask_case;

	if (type == MU__REQUEST__ASK_POLL || type == MU__REQUEST__ASK_WAIT || type == MU__REQUEST__ASK_LOG)
		took_usec = 0;
	if (type == MU__REQUEST__ASK_QUERY && query_kind(request->query->what))
		type = QUERY_TYPES_FROM + request->query->what;
	pthread_mutex_lock(&traffic.lock);
	if (!traffic.since_usec)
		traffic.since_usec = clock_mono_usec();
	add(&traffic.by_type, type, took_usec);
	add(&traffic.by_user, uid, took_usec);
	pthread_mutex_unlock(&traffic.lock);
}

static void clear(struct mu_map *map)
{
	uint64_t id = 0;

	for (void *counter; (counter = mu_map_next_u64(map, id, &id)); id++)
		free(counter);
	mu_map_clear(map);
}

void ctl_traffic_reset(void)
{
	pthread_mutex_lock(&traffic.lock);
	traffic.since_usec = clock_mono_usec();
	clear(&traffic.by_type);
	clear(&traffic.by_user);
	pthread_mutex_unlock(&traffic.lock);
}

int64_t ctl_traffic_age_usec(void)
{
	pthread_mutex_lock(&traffic.lock);
	int64_t age = traffic.since_usec ? clock_mono_usec() - traffic.since_usec : 0;
	pthread_mutex_unlock(&traffic.lock);
	return age;
}

static char *type_name(uint64_t type, struct mu_arena *arena)
{
	const ProtobufCFieldDescriptor *field =
	    protobuf_c_message_descriptor_get_field(&mu__request__descriptor, (unsigned)type);
	char *name = !field && type >= QUERY_TYPES_FROM
			 ? mu_arena_printf(arena, "REQUEST_%s_INFO",
					   query_kind(type - QUERY_TYPES_FROM)->name + strlen("WHAT_"))
			 : mu_arena_printf(arena, "REQUEST_%s", field ? field->name : "unknown");

	for (char *p = name; *p; p++)
		*p = (char)toupper((unsigned char)*p);
	return name;
}

static Mu__RpcCount **list(const struct mu_map *map, const uint32_t *only, struct mu_arena *arena,
			   size_t *ret_count)
{
	Mu__RpcCount **rows =
	    (Mu__RpcCount **)mu_arena_alloc(arena, (map->count + 1) * sizeof(Mu__RpcCount *));
	uint64_t id = 0;

	*ret_count = 0;
	for (const struct counter *c; (c = mu_map_next_u64(map, id, &id)); id++) {
		if (only && *only != id)
			continue;
		Mu__RpcCount *row = rows[(*ret_count)++] = mu_arena_alloc(arena, sizeof *row);
		mu__rpc_count__init(row);
		row->has_id = row->has_count = row->has_total_usec = 1;
		row->id = (uint32_t)id;
		row->count = c->count;
		row->total_usec = c->usec;
	}
	return rows;
}

void ctl_traffic_report(const uint32_t *only_uid, struct mu_arena *arena, Mu__DiagReply *ret)
{
	pthread_mutex_lock(&traffic.lock);
	ret->by_type = list(&traffic.by_type, NULL, arena, &ret->n_by_type);
	ret->by_user = list(&traffic.by_user, only_uid, arena, &ret->n_by_user);
	pthread_mutex_unlock(&traffic.lock);
	for (size_t i = 0; i < ret->n_by_type; i++)
		ret->by_type[i]->name = type_name(ret->by_type[i]->id, arena);
}
