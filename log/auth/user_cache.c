/* log/auth/user_cache.c: see user_cache.h. */
#include "log/auth/user_cache.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "log/os/clock.h"
#include "log/os/nss.h"
#include "proto/base/alloc.h"
#include "proto/base/buf.h"
#include "proto/base/compare.h"
#include "proto/base/map.h"

enum {
	WORKERS_MAX = 128,     /* so many look-ups can hang before others queue behind them */
	ENTRIES_MAX = 1 << 17, /* beyond this, an idle entry makes room */
	RETRY_SEC = 1,	       /* how long a failure is remembered */
	DOUBT_SEC = 5,	       /* the same for a list of groups that may be incomplete */
	GROUPS_MAX = 8192,     /* they are part of each event, and a log entry has 256 KiB */
	FEW_GROUPS = 16,       /* so many of a user's groups can be fetched one by one */
};

enum kind { USER_BY_ID, USER_BY_NAME, GROUP_BY_ID, GROUP_BY_NAME };

struct key {
	enum kind kind;
	uint32_t id;
	char name[256];
};

struct result {
	struct mu_err err;
	uint32_t id;		     /* of a name; for USER_BY_ID the primary group */
	struct mu_buf texts;	     /* the name, and a user's home, shell and GECOS, each with its NUL */
	struct mu_buf groups;	     /* uint32_t, ascending */
	bool lost_group, kept_group; /* compared with the previous result */
};

struct entry {
	struct key key;
	bool answered, running;
	struct result result;
	unsigned generation; /* of the cache when the look-up began */
	bool has_left_group, has_unnamed_group;
	int64_t created_usec, started_usec, answered_usec, expires_usec;
	int64_t result_usec;	  /* start of the look-up that gave the result */
	int64_t stale_since_usec; /* since when some of the result is unconfirmed; 0: none is */
	int64_t doubt_until_usec; /* after the loss of a group */
	struct entry *next_queued;
};

struct waiter {
	struct waiter *next;
	struct key key;
	bool with_names; /* also waits for the watched groups and GID */
	uint32_t gid;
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
	struct mu_buf watched; /* struct key */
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

static char *take_text(char **cursor)
{
	char *text = *cursor;

	*cursor += strlen(text) + 1;
	return text;
}

static size_t group_count(const struct result *r)
{
	return r->groups.len / sizeof(uint32_t);
}

static const uint32_t *groups_of(const struct result *r)
{
	return (const void *)r->groups.data;
}

static const uint32_t *find_id(const uint32_t *sorted, size_t count, uint32_t id)
{
	return count ? bsearch(&id, sorted, count, sizeof id, mu_compare_u32) : NULL;
}

static bool has_group(const struct result *r, uint32_t gid)
{
	return find_id(groups_of(r), group_count(r), gid) != NULL;
}

static void read_groups(const struct passwd *user, const struct result *known, struct result *r)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	size_t count = 0;
	uint32_t *groups = nss_group_list(user->pw_name, user->pw_gid, &arena, &count);

	if (count > GROUPS_MAX) {
		mu_fail(&r->err, MU_EUSER, "user %s is in %zu groups; at most %d are supported",
			user->pw_name, count, GROUPS_MAX);
		return;
	}
	qsort(groups, count, sizeof *groups, mu_compare_u32);
	mu_buf_add(&r->groups, groups, count * sizeof *groups);
	for (size_t i = 0; known && i < group_count(known) && group_count(r) < GROUPS_MAX; i++) {
		uint32_t gid = groups_of(known)[i];

		if (find_id(groups, count, gid))
			continue;
		if (gid == known->id || nss_group_name(gid, &arena)) {
			r->lost_group = true;
		} else {
			mu_buf_add(&r->groups, &gid, sizeof gid);
			r->kept_group = true;
		}
	}
	qsort(r->groups.data, group_count(r), sizeof *groups, mu_compare_u32);
}

/* KNOWN is the previous record while its grace period lasts, or else NULL. */
static void read_user(uint32_t uid, bool with_groups, const struct result *known, struct result *r)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const struct passwd *user = nss_user_by_id(uid, &arena);

	if (!user) {
		if (errno)
			mu_fail(&r->err, MU_EIO, "cannot look up uid %u: %s", uid, strerror(errno));
		else
			mu_fail(&r->err, MU_EUSER, "uid %u has no name on this host", uid);
		return;
	}
	r->id = user->pw_gid;
	add_text(&r->texts, user->pw_name);
	add_text(&r->texts, user->pw_dir);
	add_text(&r->texts, user->pw_shell);
	add_text(&r->texts, user->pw_gecos);
	if (known && strcmp((const char *)known->texts.data, user->pw_name) != 0)
		known = NULL;
	if (with_groups)
		read_groups(user, known, r);
}

static void read_uid(const char *name, struct result *r)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const struct passwd *user = nss_user_by_name(name, &arena);

	if (user)
		r->id = user->pw_uid;
	else if (errno)
		mu_fail(&r->err, MU_EIO, "cannot look up user %s: %s", name, strerror(errno));
	else
		mu_fail(&r->err, MU_EUSER, "there is no user %s on this host", name);
}

static void read_group(const struct key *key, struct result *r)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *name = NULL;

	if (key->kind == GROUP_BY_ID)
		name = nss_group_name(key->id, &arena);
	else if (nss_group_id(key->name, &r->id))
		name = key->name;
	if (name)
		add_text(&r->texts, name);
	else if (errno)
		mu_fail(&r->err, MU_EIO, "cannot look up group %s: %s", key->name, strerror(errno));
	else
		mu_fail(&r->err, MU_EUSER, "there is no group %s on this host", key->name);
}

static size_t key_len(const struct key *key)
{
	return offsetof(struct key, name) + strlen(key->name);
}

/* False for a name that no user or group can have. */
static bool key_of_name(enum kind kind, const char *name, struct key *ret)
{
	*ret = (struct key){.kind = kind};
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
	if (fresh->lost_group)
		e->doubt_until_usec = now_usec + USER_CACHE_GRACE_SEC * INT64_C(1000000);
	if ((fresh->kept_group || now_usec < e->doubt_until_usec) &&
	    (!lifetime_sec || lifetime_sec > DOUBT_SEC))
		lifetime_sec = DOUBT_SEC;
	e->stale_since_usec = keeps_record || fresh->kept_group ? stale_since_usec(e) : 0;
	e->expires_usec = lifetime_sec ? now_usec + lifetime_sec * 1000000 : INT64_MAX;
	e->has_left_group |= fresh->lost_group;
	e->answered_usec = now_usec;
	if (keeps_record) {
		result_free(fresh);
	} else {
		result_free(&e->result);
		e->result = *fresh;
		e->result_usec = e->started_usec;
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
		if (e->key.kind == USER_BY_ID)
			read_user(e->key.id, with_groups, known, &fresh);
		else if (e->key.kind == USER_BY_NAME)
			read_uid(e->key.name, &fresh);
		else
			read_group(&e->key, &fresh);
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

/* Only user entries are held while another entry is made, and only while that is a group's. */
static void evict_one(bool spare_users)
{
	const uint8_t *key = NULL;
	size_t len = 0;

	for (struct entry *e; (e = mu_map_seek(&cache.entries, key, len, key != NULL, &key, &len));) {
		if (e->running || (spare_users && e->key.kind == USER_BY_ID))
			continue;
		mu_map_del(&cache.entries, &e->key, key_len(&e->key));
		result_free(&e->result);
		free(e);
		return;
	}
}

static struct entry *find_entry(const struct key *key)
{
	return mu_map_get(&cache.entries, key, key_len(key));
}

/* The entry of KEY, with a look-up under way unless it is fresh. */
static struct entry *entry_of(const struct key *key)
{
	struct entry *e = find_entry(key);

	if (!e) {
		if (cache.entries.count >= ENTRIES_MAX)
			evict_one(key->kind == GROUP_BY_ID || key->kind == GROUP_BY_NAME);
		e = mu_calloc(1, sizeof *e);
		e->key = *key;
		e->created_usec = clock_mono_usec();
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
	ret->gecos = take_text(&cursor);
	ret->gid = r->id;
	ret->group_count = group_count(r);
	ret->groups = mu_arena_dup(arena, r->groups.data, r->groups.len);
}

/* ---- names of groups; the lock is held ---- */

static size_t watched_count(void)
{
	return cache.watched.len / sizeof(struct key);
}

static const struct entry *watched_entry(size_t index)
{
	return entry_of((const struct key *)(const void *)cache.watched.data + index);
}

static const struct entry *group_entry(uint32_t gid)
{
	return entry_of(&(struct key){.kind = GROUP_BY_ID, .id = gid});
}

static bool is_awaited(const struct entry *e)
{
	return !e->answered &&
	       clock_mono_usec() - e->started_usec < USER_CACHE_PATIENCE_SEC * INT64_C(1000000);
}

/* A group without a name suggests that a source is down, so the user's list is soon read again. */
static void doubt_groups(struct entry *user)
{
	if (!user || user->has_unnamed_group)
		return;
	int64_t soon_usec = user->answered_usec + DOUBT_SEC * INT64_C(1000000);

	user->has_unnamed_group = true;
	user->doubt_until_usec = clock_mono_usec() + USER_CACHE_GRACE_SEC * INT64_C(1000000);
	user->expires_usec = soon_usec < user->expires_usec ? soon_usec : user->expires_usec;
}

static void add_name(struct user_groups *groups, size_t index, const struct entry *group,
		     struct mu_arena *arena)
{
	groups->names[*groups->names[index] ? groups->name_count++ : index] =
	    mu_arena_strdup(arena, (const char *)group->result.texts.data);
}

/* Returns a watched name that has no answer yet, or NULL. */
static const char *name_watched_groups(const struct user_record *user, struct mu_arena *arena,
				       struct user_groups *groups)
{
	const char *missing = NULL;

	for (size_t i = 0; i < watched_count(); i++) {
		const struct entry *e = watched_entry(i);
		const uint32_t *at =
		    has_record(e) ? find_id(user->groups, user->group_count, e->result.id) : NULL;

		if (at)
			add_name(groups, (size_t)(at - user->groups), e, arena);
		if (!missing && is_awaited(e))
			missing = mu_arena_strdup(arena, e->key.name);
	}
	return missing;
}

/* With all their own groups named, users such as local accounts need not wait for a watched one. */
static bool name_own_groups(const struct user_record *user, struct mu_arena *arena,
			    struct user_groups *groups)
{
	bool complete = true;

	if (user->group_count > FEW_GROUPS)
		return false;
	for (size_t i = 0; i < user->group_count; i++) {
		const struct entry *e = group_entry(user->groups[i]);

		if (has_record(e) && !*groups->names[i])
			add_name(groups, i, e, arena);
		complete = complete && !is_awaited(e);
	}
	return complete;
}

/* ---- jobs; the lock is held ---- */

/* An answer since the job's start is final for that job, so a wait always ends. */
static struct entry *answer_since(const struct key *key, int64_t start_usec)
{
	struct entry *e = find_entry(key);

	return e && e->answered && e->answered_usec >= start_usec ? e : NULL;
}

static bool holds_jobs(const struct entry *e)
{
	return e->running && clock_mono_usec() - e->started_usec < USER_CACHE_JOB_WAIT_SEC * INT64_C(1000000);
}

static bool has_same_groups(const struct result *r, const struct user_job *job)
{
	for (size_t i = 0; i < job->group_count; i++)
		if (!has_group(r, job->groups[i]))
			return false;
	return group_count(r) == job->group_count;
}

/* A new entry has no earlier list that would reveal a source that is down. The job's list stands in for it. */
static int keep_vanished_groups(struct entry *user, const struct user_job *job, int64_t start_usec,
				struct mu_arena *arena, struct user_record *record)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf kept = {0};
	int code = 0;

	for (size_t i = 0; i < job->group_count; i++) {
		if (has_group(&user->result, job->groups[i]))
			continue;
		struct key key = {.kind = GROUP_BY_ID, .id = job->groups[i]};
		const struct entry *final = answer_since(&key, start_usec);
		const struct entry *group = final ? final : entry_of(&key);

		if (has_record(group))
			continue;
		if (!final && holds_jobs(group))
			code = MU_EBUSY;
		else if (group->answered)
			mu_buf_add(&kept, &key.id, sizeof key.id);
	}
	if (kept.len) {
		doubt_groups(user);
		mu_buf_add(&kept, record->groups, record->group_count * sizeof(uint32_t));
		record->groups = mu_arena_dup(arena, kept.data, kept.len);
		record->group_count = kept.len / sizeof(uint32_t);
		qsort(record->groups, record->group_count, sizeof(uint32_t), mu_compare_u32);
	}
	return code;
}

static int record_for_job(const struct user_job *job, struct mu_arena *arena, struct user_record *ret)
{
	const struct key key = {.id = job->uid};
	int64_t now_usec = clock_mono_usec();
	int64_t recorded_usec = now_usec - job->groups_age_usec, start_usec = now_usec - job->start_age_usec;
	struct entry *e = answer_since(&key, start_usec);

	if (!e) {
		e = entry_of(&key);
		/* Another controller took the submission, and had a newer list. */
		bool is_behind = e->answered_usec < recorded_usec - RETRY_SEC * INT64_C(1000000) &&
				 !has_same_groups(&e->result, job);

		if (!e->running && (job->is_node || is_behind))
			start_lookup(e);
		/* The submission has already waited for an earlier look-up. */
		if (holds_jobs(e) && (job->is_node || e->started_usec >= recorded_usec))
			return MU_EBUSY;
	}
	if (!has_record(e) || !group_count(&e->result) ||
	    (!job->is_node && e->result_usec < recorded_usec && (e->running || e->stale_since_usec)))
		return MU_ENOENT;
	copy_record(&e->result, arena, ret);
	if (job->is_node || e->has_left_group ||
	    now_usec - e->created_usec > USER_CACHE_GRACE_SEC * INT64_C(1000000))
		return 0;
	return keep_vanished_groups(e, job, start_usec, arena, ret);
}

/* ---- waiters; the lock is held ---- */

/* The later of UNTIL_USEC and the end of a request's wait for E. */
static int64_t extend_wait(int64_t until_usec, const struct entry *e, bool is_usable)
{
	int64_t end_usec = e->started_usec +
			   INT64_C(1000) * (is_usable ? USER_CACHE_REFRESH_WAIT_MSEC : USER_CACHE_WAIT_MSEC);

	return e->running && end_usec > until_usec ? end_usec : until_usec;
}

/* Starts the look-ups of names that W needs. The result is in the past if W can go on. */
static int64_t wait_end_usec(const struct waiter *w)
{
	const struct entry *e = find_entry(&w->key);

	if (!e || cache.stopped)
		return 0;
	int64_t until_usec = extend_wait(0, e, has_record(e));

	if (w->with_names && has_record(e)) {
		const struct entry *group =
		    group_entry(has_group(&e->result, w->gid) ? w->gid : e->result.id);

		until_usec = extend_wait(until_usec, group, group->answered);
		for (size_t i = 0; i < watched_count(); i++) {
			group = watched_entry(i);
			until_usec = extend_wait(until_usec, group, group->answered);
		}
	}
	return until_usec < w->until_usec ? until_usec : w->until_usec;
}

/* Unlinks the waiters that can go on, and gives them oldest first. *RET_NEXT_USEC: the earliest deadline left. */
static struct waiter *take_ready(int64_t *ret_next_usec)
{
	struct waiter *ready = NULL;
	int64_t now = clock_mono_usec();

	*ret_next_usec = INT64_MAX;
	for (struct waiter **at = &cache.waiters, *w; (w = *at);) {
		int64_t until_usec = wait_end_usec(w);

		if (now < until_usec) {
			*ret_next_usec = until_usec < *ret_next_usec ? until_usec : *ret_next_usec;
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
	const struct entry *e = entry_of(&(struct key){.id = uid});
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

static int get_id(enum kind kind, const char *name, uint32_t *ret_id, struct mu_err *err)
{
	struct key key;
	int code = 0;

	if (!key_of_name(kind, name, &key))
		return mu_fail(err, MU_EUSER, "invalid %s name \"%.64s\"",
			       kind == USER_BY_NAME ? "user" : "group", name);
	pthread_mutex_lock(&cache.lock);
	const struct entry *e = entry_of(&key);
	if (has_record(e))
		*ret_id = e->result.id;
	else if (e->answered)
		code = mu_fail(err, e->result.err.code, "%s", e->result.err.text);
	else
		code =
		    mu_fail(err, MU_EBUSY, "the user directory (LDAP, SSSD) has not answered for %s", name);
	pthread_mutex_unlock(&cache.lock);
	return code;
}

int user_cache_get_uid(const char *name, uint32_t *ret_uid, struct mu_err *err)
{
	return get_id(USER_BY_NAME, name, ret_uid, err);
}

int user_cache_get_gid(const char *name, uint32_t *ret_gid, struct mu_err *err)
{
	return get_id(GROUP_BY_NAME, name, ret_gid, err);
}

void user_cache_watch_groups(struct mu_view names)
{
	const char *text = (const char *)names.data;
	struct mu_map seen = {0};
	struct key key;

	pthread_mutex_lock(&cache.lock);
	cache.watched.len = 0;
	for (size_t at = 0; at < names.len; at += strlen(text + at) + 1) {
		if (!key_of_name(GROUP_BY_NAME, text + at, &key) || mu_map_get_str(&seen, key.name))
			continue;
		mu_map_put_str(&seen, key.name, entry_of(&key));
		mu_buf_add(&cache.watched, &key, sizeof key);
	}
	pthread_mutex_unlock(&cache.lock);
	mu_map_clear(&seen);
}

int user_cache_get_groups(uint32_t uid, const struct user_record *user, uint32_t gid, struct mu_arena *arena,
			  struct user_groups *ret, struct mu_err *err)
{
	pthread_mutex_lock(&cache.lock);
	ret->gid = find_id(user->groups, user->group_count, gid) ? gid : user->gid;
	ret->names = (char **)mu_arena_alloc(arena, (user->group_count + watched_count()) * sizeof(char *));
	for (ret->name_count = 0; ret->name_count < user->group_count; ret->name_count++)
		ret->names[ret->name_count] = "";
	const char *missing = name_watched_groups(user, arena, ret);

	if (missing && name_own_groups(user, arena, ret))
		missing = NULL;
	const struct entry *own = group_entry(ret->gid);

	ret->group = has_record(own) ? mu_arena_strdup(arena, (const char *)own->result.texts.data)
				     : mu_arena_printf(arena, "%u", ret->gid);
	if (is_awaited(own))
		missing = ret->group;
	else if (!has_record(own))
		doubt_groups(find_entry(&(struct key){.id = uid}));
	pthread_mutex_unlock(&cache.lock);
	if (missing)
		return mu_fail(err, MU_EBUSY, "the user directory (LDAP, SSSD) has not answered for group %s",
			       missing);
	return 0;
}

const char *user_cache_group_name(uint32_t gid, struct mu_arena *arena, bool *ret_pending)
{
	pthread_mutex_lock(&cache.lock);
	const struct entry *e = group_entry(gid);
	const char *name = has_record(e) ? mu_arena_strdup(arena, (const char *)e->result.texts.data) : NULL;

	*ret_pending = *ret_pending || is_awaited(e);
	pthread_mutex_unlock(&cache.lock);
	return name;
}

int user_cache_get_for_job(const struct user_job *job, struct mu_arena *arena, struct user_record *ret)
{
	pthread_mutex_lock(&cache.lock);
	int code = record_for_job(job, arena, ret);
	pthread_mutex_unlock(&cache.lock);
	return code;
}

static bool wait_for(struct waiter *wanted)
{
	pthread_mutex_lock(&cache.lock);
	entry_of(&wanted->key);
	wanted->until_usec = clock_mono_usec() + USER_CACHE_WAIT_MSEC * INT64_C(1000);
	bool waits = clock_mono_usec() < wait_end_usec(wanted);

	if (waits && !cache.has_resumer)
		waits = cache.has_resumer = start_thread(run_resumer, &cache.resumer);
	if (waits) {
		struct waiter *w = mu_malloc(sizeof *w);

		*w = *wanted;
		w->next = cache.waiters;
		cache.waiters = w;
		pthread_cond_signal(&cache.changed);
	}
	pthread_mutex_unlock(&cache.lock);
	return waits;
}

bool user_cache_wait(uint32_t uid, void (*resume)(void *arg), void *arg)
{
	return wait_for(&(struct waiter){.key.id = uid, .resume = resume, .arg = arg});
}

bool user_cache_wait_groups(uint32_t uid, uint32_t gid, void (*resume)(void *arg), void *arg)
{
	return wait_for(
	    &(struct waiter){.key.id = uid, .with_names = true, .gid = gid, .resume = resume, .arg = arg});
}

bool user_cache_wait_name(const char *name, void (*resume)(void *arg), void *arg)
{
	struct waiter w = {.resume = resume, .arg = arg};

	return key_of_name(USER_BY_NAME, name, &w.key) && wait_for(&w);
}

bool user_cache_wait_group(const char *name, void (*resume)(void *arg), void *arg)
{
	struct waiter w = {.resume = resume, .arg = arg};

	return key_of_name(GROUP_BY_NAME, name, &w.key) && wait_for(&w);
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
