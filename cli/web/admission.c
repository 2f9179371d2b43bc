/* cli/web/admission.c: see admission.h. */
#include "cli/web/admission.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include "cli/client/ask.h"
#include "proto/base/map.h"

enum {
	SLOTS = 4096, /* for addresses; those that collide share a budget of failures */
	BURST_SEC = 4
};

/* A leaky bucket: LEVEL rises by 1,000 for each request and falls by the rate each millisecond. */
struct bucket {
	int64_t level, updated_msec;
};

struct user {
	struct bucket bucket;
	unsigned open[2]; /* requests, streams */
};

struct known_token {
	TAILQ_ENTRY(known_token) link;
	struct mu_hash credential;
	bool was_refused;
	uint32_t uid;		/* if it was accepted */
	struct bucket failures; /* if it was refused */
};

TAILQ_HEAD(token_list, known_token);

static struct {
	pthread_mutex_t lock;
	struct web_limits limits;
	unsigned open[2];
	struct mu_arena arena;
	struct mu_map users; /* by uid; only those whom a controller knows */
	struct bucket failures[SLOTS];
	struct mu_map tokens; /* by credential */
	/* Accepted tokens and refused ones, each with the least recently used first. */
	struct token_list by_use[2];
	unsigned token_count[2];
} state = {.lock = PTHREAD_MUTEX_INITIALIZER};

void web_limits_init(const struct web_limits *limits)
{
	state.limits = *limits;
	TAILQ_INIT(&state.by_use[false]);
	TAILQ_INIT(&state.by_use[true]);
}

static void forget_token(struct known_token *known)
{
	TAILQ_REMOVE(&state.by_use[known->was_refused], known, link);
	state.token_count[known->was_refused]--;
	mu_map_del(&state.tokens, &known->credential, sizeof known->credential);
	free(known);
}

void web_limits_done(void)
{
	while (state.tokens.count)
		forget_token(mu_map_seek(&state.tokens, NULL, 0, false, NULL, NULL));
	mu_map_clear(&state.users);
	mu_arena_free(&state.arena);
}

static bool bucket_has_room(struct bucket *b, unsigned rate)
{
	int64_t now = cli_mono_msec();
	int64_t drained = (now - b->updated_msec) * rate;

	b->level = drained < b->level ? b->level - drained : 0;
	b->updated_msec = now;
	return b->level + 1000 <= INT64_C(1000) * BURST_SEC * rate;
}

static unsigned slot_of(const struct mu_hash *hash)
{
	return ((unsigned)hash->b[0] << 8 | hash->b[1]) % SLOTS;
}

static struct user *user_of(uint32_t uid)
{
	struct user *user = mu_map_get(&state.users, &uid, sizeof uid);

	if (!user) {
		user = mu_arena_alloc(&state.arena, sizeof *user);
		mu_map_put(&state.users, &uid, sizeof uid, user);
	}
	return user;
}

static int refuse(struct web_request *r, unsigned status, const char *what, unsigned limit)
{
	r->status = status;
	return mu_fail(&r->err, MU_EBUSY, "Too many %s: the limit is %u; try again later", what, limit);
}

static int take_user_place(struct web_request *r, struct web_ticket *t, uint32_t uid)
{
	struct user *user = user_of(uid);
	unsigned share = t->is_stream ? (state.limits.streams + 7) / 8 : (state.limits.requests + 3) / 4;

	if (!bucket_has_room(&user->bucket, state.limits.rate))
		return refuse(r, 429, "requests a second from this user", state.limits.rate);
	if (user->open[t->is_stream] >= share)
		return refuse(r, 429,
			      t->is_stream ? "streams of this user" : "concurrent requests of this user",
			      share);
	user->bucket.level += 1000;
	user->open[t->is_stream]++;
	t->uid = uid;
	t->has_user_place = true;
	return 0;
}

/* Finding a token counts as a use of it. */
static struct known_token *find_token(const struct web_ticket *t)
{
	struct known_token *known = mu_map_get(&state.tokens, &t->credential, sizeof t->credential);

	if (known) {
		TAILQ_REMOVE(&state.by_use[known->was_refused], known, link);
		TAILQ_INSERT_TAIL(&state.by_use[known->was_refused], known, link);
	}
	return known;
}

/* Returns the token's entry, which is new unless the token had the same outcome before. */
static struct known_token *remember_token(const struct web_ticket *t, bool was_refused)
{
	struct known_token *known = find_token(t);

	if (known && known->was_refused == was_refused)
		return known;
	if (known)
		forget_token(known);
	if (state.token_count[was_refused] == WEB_KNOWN_TOKENS_MAX)
		forget_token(TAILQ_FIRST(&state.by_use[was_refused]));
	known = malloc(sizeof *known);
	if (!known)
		abort();
	*known = (struct known_token){.credential = t->credential, .was_refused = was_refused};
	TAILQ_INSERT_TAIL(&state.by_use[was_refused], known, link);
	state.token_count[was_refused]++;
	mu_map_put(&state.tokens, &known->credential, sizeof known->credential, known);
	return known;
}

/* A client that keeps sending an expired token must not lock out others behind the same proxy. */
static struct bucket *failures_of(const struct web_ticket *t)
{
	struct known_token *known = find_token(t);

	return known ? &known->failures : &state.failures[t->address_slot];
}

static int enter(struct web_request *r, struct web_ticket *t)
{
	const struct known_token *known = find_token(t);
	unsigned failure_rate = (state.limits.rate + 4) / 5;
	unsigned limit = t->is_stream ? state.limits.streams : state.limits.requests;

	if (known && !known->was_refused) {
		if (take_user_place(r, t, known->uid))
			return MU_EBUSY;
	} else if (!bucket_has_room(failures_of(t), failure_rate)) {
		return refuse(r, 429, "invalid tokens a second from this address", failure_rate);
	}
	if (state.open[t->is_stream] >= limit)
		return refuse(r, 503, t->is_stream ? "open streams" : "requests in progress", limit);
	state.open[t->is_stream]++;
	t->has_place = true;
	return 0;
}

int web_limits_enter(struct web_request *r, const char *token, const char *as_user, struct mu_view address,
		     struct web_ticket *ticket)
{
	struct mu_hasher hasher;
	struct mu_hash hash;

	mu_hasher_init(&hasher);
	mu_hasher_add(&hasher, token, strlen(token) + 1);
	mu_hasher_add(&hasher, as_user ? as_user : "", as_user ? strlen(as_user) : 0);
	mu_hasher_done(&hasher, &ticket->credential);
	mu_hash_bytes(address.data, address.len, &hash);
	ticket->address_slot = slot_of(&hash);
	ticket->is_stream = r->route->flags & WEB_STREAM;
	pthread_mutex_lock(&state.lock);
	int code = enter(r, ticket);
	pthread_mutex_unlock(&state.lock);
	return code;
}

int web_limits_admit_user(struct web_request *r, struct web_ticket *ticket)
{
	pthread_mutex_lock(&state.lock);
	remember_token(ticket, false)->uid = r->caller.uid;
	int code = ticket->has_user_place ? 0 : take_user_place(r, ticket, r->caller.uid);
	pthread_mutex_unlock(&state.lock);
	return code;
}

void web_limits_count_failure(const struct web_ticket *ticket)
{
	pthread_mutex_lock(&state.lock);
	failures_of(ticket)->level += 1000;
	remember_token(ticket, true);
	pthread_mutex_unlock(&state.lock);
}

void web_limits_leave(struct web_ticket *ticket)
{
	pthread_mutex_lock(&state.lock);
	if (ticket->has_place)
		state.open[ticket->is_stream]--;
	if (ticket->has_user_place)
		user_of(ticket->uid)->open[ticket->is_stream]--;
	pthread_mutex_unlock(&state.lock);
	ticket->has_place = ticket->has_user_place = false;
}
