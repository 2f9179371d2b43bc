/* log/auth/user_cache.c: see user_cache.h. */
#include "log/auth/user_cache.h"

#include <errno.h>
#include <grp.h>
#include <pthread.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "log/os/clock.h"
#include "proto/base/buf.h"
#include "proto/base/map.h"

enum {
	WORKERS_MAX = 128,     /* so many look-ups can hang before others queue behind them */
	ENTRIES_MAX = 1 << 17, /* beyond this, an idle entry makes room */
	RETRY_SEC = 1,	       /* how long a failure is remembered */
	DOUBT_SEC = 5,	       /* the same for a list of groups that may be incomplete */
	GROUPS_MAX = 8192,     /* they are part of each event, and a log entry has 256 KiB */
	SCRATCH_MIN = 4096,
	SCRATCH_MAX = 64 << 20
};

/* A uid, or else a name with the uid 0. */
struct key {
	uint32_t uid;
	char name[256];
};

struct result {
	struct mu_err err;
	uint32_t uid, gid;
	struct mu_buf texts;  /* name, home, shell and the groups' names, each with its NUL */
	struct mu_buf groups; /* gid_t */
	bool has_unnamed_group;
	bool lost_group, kept_group; /* compared with the previous result */
};

struct entry {
	struct key key;
	bool answered, running;
	struct result result;
	unsigned generation; /* of the cache when the look-up began */
	int64_t started_usec, expires_usec;
	int64_t stale_since_usec; /* since when some of the result is unconfirmed; 0: none is */
	int64_t doubt_until_usec; /* after the loss of a group */
	struct entry *next_queued;
};

struct waiter {
	struct waiter *next;
	struct key key;
	int64_t until_usec;
	void (*resume)(void *arg);
	void *arg;
};

static struct {
	pthread_mutex_t lock;
	pthread_cond_t changed;
	struct mu_map entries; /* by key */
	struct entry *queue, **queue_end;
	struct waiter *waiters;
	unsigned workers, generation, lifetime_sec;
	bool with_groups, has_resumer, stopped;
	pthread_t resumer;
} cache = {.lock = PTHREAD_MUTEX_INITIALIZER,
	   .changed = PTHREAD_COND_INITIALIZER,
	   .queue_end = &cache.queue,
	   .lifetime_sec = 600};

/* ---- the name service; these block ---- */

static void add_text(struct mu_buf *texts, const char *text)
{
	mu_buf_add(texts, text ? text : "", text ? strlen(text) + 1 : 1);
}

static bool grow_for_retry(int error, struct mu_buf *scratch)
{
	if (error != ERANGE || scratch->len >= SCRATCH_MAX)
		return false;
	mu_buf_grow(scratch, scratch->len);
	return true;
}

static char *take_text(char **cursor)
{
	char *text = *cursor;

	*cursor += strlen(text) + 1;
	return text;
}

/* In SCRATCH; NULL if the group is not found. */
static const char *read_group_name(gid_t gid, struct mu_buf *scratch)
{
	struct group group, *found = NULL;

	while (grow_for_retry(getgrgid_r(gid, &group, (char *)scratch->data, scratch->len, &found), scratch))
		;
	return found ? found->gr_name : NULL;
}

static size_t group_count(const struct result *r)
{
	return r->groups.len / sizeof(gid_t);
}

static gid_t group_at(const struct result *r, size_t index)
{
	gid_t gid;

	memcpy(&gid, r->groups.data + index * sizeof gid, sizeof gid);
	return gid;
}

/* NULL if R does not have that group. */
static const char *name_of_group(const struct result *r, gid_t gid)
{
	enum { TEXTS_BEFORE_GROUPS = 3 };
	char *cursor = (char *)r->texts.data;
	size_t index = 0;

	while (index < group_count(r) && group_at(r, index) != gid)
		index++;
	if (index == group_count(r))
		return NULL;
	for (size_t i = 0; i < TEXTS_BEFORE_GROUPS + index; i++)
		take_text(&cursor);
	return cursor;
}

static void add_group(struct result *r, gid_t gid, const char *name)
{
	mu_buf_add(&r->groups, &gid, sizeof gid);
	if (!name)
		mu_buf_printf(&r->texts, "%u", gid);
	add_text(&r->texts, name);
}

static void keep_vanished_groups(struct result *r, const struct result *known, struct mu_buf *scratch)
{
	for (size_t i = 0; i < group_count(known) && group_count(r) < GROUPS_MAX; i++) {
		gid_t gid = group_at(known, i);

		if ((i < group_count(r) && group_at(r, i) == gid) || name_of_group(r, gid))
			continue;
		const char *name = name_of_group(known, gid);

		/* A group that never had a name says nothing about its source. */
		if (!name || !name[strspn(name, "0123456789")] || read_group_name(gid, scratch)) {
			r->lost_group = true;
		} else {
			add_group(r, gid, name);
			r->kept_group = true;
		}
	}
}

static void read_groups(struct result *r, const struct result *known, struct mu_buf *scratch)
{
	gid_t *groups = calloc(GROUPS_MAX, sizeof *groups);
	const char *name = (const char *)r->texts.data;
	int count = GROUPS_MAX;

	if (!groups)
		abort();
	if (getgrouplist(name, r->gid, groups, &count) < 0) {
		mu_fail(&r->err, MU_EUSER, "user %s is in %d groups; at most %d are supported", name, count,
			GROUPS_MAX);
		count = 0;
	}
	for (int i = 0; i < count; i++) {
		const char *group = read_group_name(groups[i], scratch);

		r->has_unnamed_group |= !group;
		add_group(r, groups[i], group || !known ? group : name_of_group(known, groups[i]));
	}
	if (known && count)
		keep_vanished_groups(r, known, scratch);
	free(groups);
}

/* KNOWN is the previous record while its grace period lasts, or else NULL. */
static void read_user(uint32_t uid, bool with_groups, const struct result *known, struct result *r)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf scratch = {0};
	struct passwd user, *found = NULL;
	int error;

	mu_buf_grow(&scratch, SCRATCH_MIN);
	do
		error = getpwuid_r(uid, &user, (char *)scratch.data, scratch.len, &found);
	while (grow_for_retry(error, &scratch));
	if (!found) {
		if (error)
			mu_fail(&r->err, MU_EIO, "cannot look up uid %u: %s", uid, strerror(error));
		else
			mu_fail(&r->err, MU_EUSER, "uid %u has no name on this host", uid);
		return;
	}
	r->gid = user.pw_gid;
	add_text(&r->texts, user.pw_name);
	add_text(&r->texts, user.pw_dir);
	add_text(&r->texts, user.pw_shell);
	if (with_groups)
		read_groups(
		    r, known && strcmp((const char *)known->texts.data, user.pw_name) == 0 ? known : NULL,
		    &scratch);
}

static void read_uid(const char *name, struct result *r)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf scratch = {0};
	struct passwd user, *found = NULL;
	int error;

	mu_buf_grow(&scratch, SCRATCH_MIN);
	do
		error = getpwnam_r(name, &user, (char *)scratch.data, scratch.len, &found);
	while (grow_for_retry(error, &scratch));
	if (found)
		r->uid = user.pw_uid;
	else if (error)
		mu_fail(&r->err, MU_EIO, "cannot look up user %s: %s", name, strerror(error));
	else
		mu_fail(&r->err, MU_EUSER, "there is no user %s on this host", name);
}

static size_t key_len(const struct key *key)
{
	return sizeof key->uid + strlen(key->name);
}

/* False for a name that no user can have. */
static bool key_of_name(const char *name, struct key *ret)
{
	*ret = (struct key){0};
	return *name && snprintf(ret->name, sizeof ret->name, "%s", name) < (int)sizeof ret->name;
}

/* ---- entries; the lock is held ---- */

static void result_free(struct result *r)
{
	mu_buf_free(&r->texts);
	mu_buf_free(&r->groups);
}

static bool has_record(const struct entry *e)
{
	return e->answered && !e->result.err.code;
}

static int64_t stale_since_usec(const struct entry *e)
{
	if (e->stale_since_usec)
		return e->stale_since_usec;
	return e->expires_usec < e->started_usec ? e->expires_usec : e->started_usec;
}

static bool is_in_grace(const struct entry *e)
{
	return has_record(e) &&
	       e->started_usec - stale_since_usec(e) < USER_CACHE_GRACE_SEC * INT64_C(1000000);
}

static void store(struct entry *e, struct result *fresh)
{
	int64_t lifetime_sec = fresh->err.code ? RETRY_SEC : cache.lifetime_sec;
	int64_t now_usec = clock_mono_usec();
	bool not_found = fresh->err.code == MU_EUSER && !fresh->texts.len;
	bool keeps_record = (fresh->err.code == MU_EIO && has_record(e)) || (not_found && is_in_grace(e));

	/* A name service's own cache may still know a group whose source is down. */
	if (fresh->lost_group || (fresh->has_unnamed_group && !e->result.has_unnamed_group))
		e->doubt_until_usec = now_usec + USER_CACHE_GRACE_SEC * INT64_C(1000000);
	if ((fresh->kept_group || now_usec < e->doubt_until_usec) &&
	    (!lifetime_sec || lifetime_sec > DOUBT_SEC))
		lifetime_sec = DOUBT_SEC;
	e->stale_since_usec = keeps_record || fresh->kept_group ? stale_since_usec(e) : 0;
	e->expires_usec = lifetime_sec ? now_usec + lifetime_sec * 1000000 : INT64_MAX;
	if (keeps_record) {
		result_free(fresh);
	} else {
		result_free(&e->result);
		e->result = *fresh;
	}
	e->answered = true;
	e->running = false;
	pthread_cond_signal(&cache.changed);
}

static void *run_worker(void *unused)
{
	pthread_mutex_lock(&cache.lock);
	for (struct entry *e; (e = cache.queue);) {
		struct result fresh = {0};
		bool with_groups = cache.with_groups;
		/* Nothing else changes or evicts an entry while its look-up runs. */
		const struct result *known = is_in_grace(e) ? &e->result : NULL;

		cache.queue = e->next_queued;
		if (!cache.queue)
			cache.queue_end = &cache.queue;
		pthread_mutex_unlock(&cache.lock);
		if (e->key.name[0])
			read_uid(e->key.name, &fresh);
		else
			read_user(e->key.uid, with_groups, known, &fresh);
		pthread_mutex_lock(&cache.lock);
		store(e, &fresh);
	}
	cache.workers--;
	pthread_mutex_unlock(&cache.lock);
	return NULL;
}

/* Signals are for the program's own threads. */
static bool start_thread(void *(*run)(void *), pthread_t *ret)
{
	sigset_t all, before;

	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	int error = pthread_create(ret, NULL, run, NULL);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	return !error;
}

static void start_lookup(struct entry *e)
{
	pthread_t worker;

	e->generation = cache.generation;
	e->started_usec = clock_mono_usec();
	if (cache.workers < WORKERS_MAX && start_thread(run_worker, &worker)) {
		pthread_detach(worker);
		cache.workers++;
	}
	if (!cache.workers) {
		struct result failure = {0};

		mu_fail(&failure.err, MU_EIO, "cannot start a thread to look up a user");
		store(e, &failure);
		return;
	}
	e->running = true;
	e->next_queued = NULL;
	*cache.queue_end = e;
	cache.queue_end = &e->next_queued;
}

static void evict_one(void)
{
	const uint8_t *key = NULL;
	size_t len = 0;

	for (struct entry *e; (e = mu_map_seek(&cache.entries, key, len, key != NULL, &key, &len));) {
		if (e->running)
			continue;
		mu_map_del(&cache.entries, &e->key, key_len(&e->key));
		result_free(&e->result);
		free(e);
		return;
	}
}

/* The entry of KEY, with a look-up under way unless it is fresh. */
static struct entry *entry_of(const struct key *key)
{
	struct entry *e = mu_map_get(&cache.entries, key, key_len(key));

	if (!e) {
		if (cache.entries.count >= ENTRIES_MAX)
			evict_one();
		e = calloc(1, sizeof *e);
		if (!e)
			abort();
		e->key = *key;
		mu_map_put(&cache.entries, key, key_len(key), e);
	}
	if (!e->running && (e->generation != cache.generation || clock_mono_usec() >= e->expires_usec))
		start_lookup(e);
	return e;
}

static void copy_record(const struct result *r, struct mu_arena *arena, struct user_record *ret)
{
	char *cursor = mu_arena_dup(arena, r->texts.data, r->texts.len);

	ret->name = take_text(&cursor);
	ret->home = take_text(&cursor);
	ret->shell = take_text(&cursor);
	ret->gid = r->gid;
	ret->group_count = group_count(r);
	ret->groups = mu_arena_dup(arena, r->groups.data, r->groups.len);
	ret->group_names = mu_arena_alloc(arena, ret->group_count * sizeof *ret->group_names);
	for (size_t i = 0; i < ret->group_count; i++)
		ret->group_names[i] = take_text(&cursor);
}

/* ---- waiters; the lock is held ---- */

/* Unlinks the waiters that can go on, and gives them oldest first. *RET_NEXT_USEC: the earliest deadline left. */
static struct waiter *take_ready(int64_t *ret_next_usec)
{
	struct waiter *ready = NULL;
	int64_t now = clock_mono_usec();

	*ret_next_usec = INT64_MAX;
	for (struct waiter **at = &cache.waiters, *w; (w = *at);) {
		const struct entry *e = mu_map_get(&cache.entries, &w->key, key_len(&w->key));

		if (e && e->running && now < w->until_usec && !cache.stopped) {
			*ret_next_usec = w->until_usec < *ret_next_usec ? w->until_usec : *ret_next_usec;
			at = &w->next;
			continue;
		}
		*at = w->next;
		w->next = ready;
		ready = w;
	}
	return ready;
}

static void *run_resumer(void *unused)
{
	pthread_mutex_lock(&cache.lock);
	while (!cache.stopped || cache.waiters) {
		int64_t next_usec;
		struct waiter *ready = take_ready(&next_usec);

		if (!ready && next_usec == INT64_MAX) {
			pthread_cond_wait(&cache.changed, &cache.lock);
		} else if (!ready) {
			int64_t left_usec = next_usec - clock_mono_usec();
			struct timespec until;

			clock_gettime(CLOCK_MONOTONIC, &until);
			left_usec = until.tv_nsec / 1000 + (left_usec > 0 ? left_usec : 0);
			until.tv_sec += left_usec / 1000000;
			until.tv_nsec = left_usec % 1000000 * 1000;
			pthread_cond_clockwait(&cache.changed, &cache.lock, CLOCK_MONOTONIC, &until);
		}
		pthread_mutex_unlock(&cache.lock);
		for (struct waiter *next; ready; ready = next) {
			next = ready->next;
			ready->resume(ready->arg);
			free(ready);
		}
		pthread_mutex_lock(&cache.lock);
	}
	pthread_mutex_unlock(&cache.lock);
	return NULL;
}

/* ---- the interface ---- */

void user_cache_reset(unsigned lifetime_sec, bool with_groups)
{
	pthread_mutex_lock(&cache.lock);
	cache.lifetime_sec = lifetime_sec;
	cache.with_groups = with_groups;
	cache.generation++;
	pthread_mutex_unlock(&cache.lock);
}

int user_cache_get(uint32_t uid, struct mu_arena *arena, struct user_record *ret, struct mu_err *err)
{
	int code = 0;

	pthread_mutex_lock(&cache.lock);
	const struct entry *e = entry_of(&(struct key){.uid = uid});
	int64_t waited_sec = (clock_mono_usec() - e->started_usec) / 1000000;
	if (has_record(e))
		copy_record(&e->result, arena, ret);
	else if (e->answered)
		code = mu_fail(err, e->result.err.code, "%s", e->result.err.text);
	else
		code = mu_fail(err, waited_sec < USER_CACHE_PATIENCE_SEC ? MU_EBUSY : MU_ETIMEOUT,
			       "the user directory (LDAP, SSSD) has not answered for uid %u in %lld s", uid,
			       (long long)waited_sec);
	pthread_mutex_unlock(&cache.lock);
	return code;
}

int user_cache_get_uid(const char *name, uint32_t *ret_uid, struct mu_err *err)
{
	struct key key;
	int code = 0;

	if (!key_of_name(name, &key))
		return mu_fail(err, MU_EUSER, "invalid user name \"%.64s\"", name);
	pthread_mutex_lock(&cache.lock);
	const struct entry *e = entry_of(&key);
	if (has_record(e))
		*ret_uid = e->result.uid;
	else if (e->answered)
		code = mu_fail(err, e->result.err.code, "%s", e->result.err.text);
	else
		code =
		    mu_fail(err, MU_EBUSY, "the user directory (LDAP, SSSD) has not answered for %s", name);
	pthread_mutex_unlock(&cache.lock);
	return code;
}

static bool wait_for(const struct key *key, void (*resume)(void *arg), void *arg)
{
	pthread_mutex_lock(&cache.lock);
	const struct entry *e = entry_of(key);
	int64_t wait_msec = has_record(e) ? USER_CACHE_REFRESH_WAIT_MSEC : USER_CACHE_WAIT_MSEC;
	int64_t until_usec = e->started_usec + wait_msec * 1000;
	bool waits = e->running && !cache.stopped && clock_mono_usec() < until_usec;

	if (waits && !cache.has_resumer)
		waits = cache.has_resumer = start_thread(run_resumer, &cache.resumer);
	if (waits) {
		struct waiter *w = malloc(sizeof *w);

		if (!w)
			abort();
		*w = (struct waiter){cache.waiters, *key, until_usec, resume, arg};
		cache.waiters = w;
		pthread_cond_signal(&cache.changed);
	}
	pthread_mutex_unlock(&cache.lock);
	return waits;
}

bool user_cache_wait(uint32_t uid, void (*resume)(void *arg), void *arg)
{
	return wait_for(&(struct key){.uid = uid}, resume, arg);
}

bool user_cache_wait_name(const char *name, void (*resume)(void *arg), void *arg)
{
	struct key key;

	return key_of_name(name, &key) && wait_for(&key, resume, arg);
}

void user_cache_stop(void)
{
	pthread_mutex_lock(&cache.lock);
	bool joins = cache.has_resumer && !cache.stopped;
	cache.stopped = true;
	pthread_cond_signal(&cache.changed);
	pthread_mutex_unlock(&cache.lock);
	if (joins)
		pthread_join(cache.resumer, NULL);
}
