/* log/ctld/runtime/quota.c: see quota.h. */
#include "log/ctld/runtime/quota.h"

#include <assert.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/param.h>

#include "log/os/diag.h"
#include "proto/base/alloc.h"
#include "proto/base/map.h"
#include "proto/config/keys.h"

enum {
	HELD_RETRY_MSEC = 100,
	LOG_EVERY_MSEC = 60000,
	CANCELLATION_ROOM_PART = 8,
	ROOM_MIN = 2,
};

static const struct rule {
	enum mu_conf_word word;
	int code;
	int64_t unit, period_msec;
	const char *excess, *remedy, *lowered_when;
} rules[CTL_QUOTA_COUNT] = {
#define MU_QUOTA(NAME, word, unit, period_msec, code, excess, remedy, lowered_when) \
	{word, MU_##code, unit, period_msec, excess, remedy, lowered_when},
#include "log/ctld/runtime/quota.def"
#undef MU_QUOTA
};

struct usage {
	int64_t held;
	double spent; /* as of updated_msec */
	int64_t updated_msec;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct counts {
	int64_t setting; /* 0: no limit */
	int64_t room;
	int64_t held[2];      /* by all owners; by is_cancellation */
	struct mu_map usages; /* by owner */
	uint64_t refusals;
	int64_t next_log_msec;
} counts[CTL_QUOTA_COUNT] = {
#define MU_QUOTA(...) {.room = CTL_QUOTA_AMPLE},
#include "log/ctld/runtime/quota.def"
#undef MU_QUOTA
};

/* ---- under the lock ---- */

static bool is_cancellation(uint64_t owner)
{
	return owner > UINT32_MAX;
}

static int64_t configured_limit(enum ctl_quota quota)
{
	return counts[quota].setting ? counts[quota].setting * rules[quota].unit : CTL_QUOTA_AMPLE;
}

static int64_t limit_of(enum ctl_quota quota, uint64_t owner)
{
	const struct counts *c = &counts[quota];

	if (rules[quota].period_msec && !c->setting)
		return CTL_QUOTA_AMPLE;
	if (rules[quota].period_msec)
		return MIN(configured_limit(quota), c->room);
	int64_t room = is_cancellation(owner) ? MAX(c->room / CANCELLATION_ROOM_PART, ROOM_MIN) : c->room;

	return MIN(configured_limit(quota), room - c->held[is_cancellation(owner)]);
}

static struct usage *usage_of(enum ctl_quota quota, uint64_t owner)
{
	struct usage *u = mu_map_get_u64(&counts[quota].usages, owner);

	if (u)
		return u;
	u = mu_calloc(1, sizeof *u);
	mu_map_put_u64(&counts[quota].usages, owner, u);
	return u;
}

static void drop_if_unused(enum ctl_quota quota, uint64_t owner, struct usage *u)
{
	if (u->held || u->spent > 0)
		return;
	mu_map_del_u64(&counts[quota].usages, owner);
	free(u);
}

static double returned_per_msec(enum ctl_quota quota, uint64_t owner)
{
	return (double)limit_of(quota, owner) / (double)rules[quota].period_msec;
}

/* Threads read the clock before they get the lock, so NOW_MSEC can be a little behind. */
static void update(enum ctl_quota quota, uint64_t owner, struct usage *u, int64_t now_msec)
{
	if (now_msec <= u->updated_msec)
		return;
	if (u->spent > 0) {
		double returned = returned_per_msec(quota, owner) * (double)(now_msec - u->updated_msec);

		u->spent = MAX(u->spent - returned, 0);
	}
	u->updated_msec = now_msec;
}

static unsigned wait_msec(enum ctl_quota quota, uint64_t owner, int64_t now_msec)
{
	struct usage none = {0}, *u = mu_map_get_u64(&counts[quota].usages, owner);
	int64_t limit = limit_of(quota, owner);

	if (!u)
		u = &none;
	update(quota, owner, u, now_msec);
	if (u->held >= limit)
		return HELD_RETRY_MSEC;
	double excess = u->spent - (double)(limit - u->held - 1);
	if (excess <= 0)
		return 0;
	double msec = excess / returned_per_msec(quota, owner) + 1;
	return (unsigned)MIN(msec, INT32_MAX);
}

static void add_held(enum ctl_quota quota, uint64_t owner, int64_t amount)
{
	struct usage *u = usage_of(quota, owner);

	u->held += amount;
	assert(u->held >= 0);
	counts[quota].held[is_cancellation(owner)] += amount;
	drop_if_unused(quota, owner, u);
}

/* ---- the interface ---- */

void ctl_quota_configure(const Mu__Config *config)
{
	for (enum ctl_quota quota = 0; quota < CTL_QUOTA_COUNT; quota++) {
		int64_t setting = mu_conf_word_number(config, rules[quota].word);

		pthread_mutex_lock(&lock);
		counts[quota].setting = setting;
		pthread_mutex_unlock(&lock);
	}
}

void ctl_quota_set_room(enum ctl_quota quota, int64_t room)
{
	pthread_mutex_lock(&lock);
	counts[quota].room = MAX(room, ROOM_MIN);
	pthread_mutex_unlock(&lock);
}

unsigned ctl_quota_wait_msec(enum ctl_quota quota, uint64_t owner, int64_t now_msec)
{
	pthread_mutex_lock(&lock);
	unsigned msec = wait_msec(quota, owner, now_msec);
	pthread_mutex_unlock(&lock);
	return msec;
}

bool ctl_quota_try_hold(enum ctl_quota quota, uint64_t owner, int64_t amount, int64_t now_msec)
{
	pthread_mutex_lock(&lock);
	bool is_below = wait_msec(quota, owner, now_msec) == 0;
	if (is_below)
		add_held(quota, owner, amount);
	pthread_mutex_unlock(&lock);
	return is_below;
}

void ctl_quota_hold(enum ctl_quota quota, uint64_t owner, int64_t amount)
{
	pthread_mutex_lock(&lock);
	add_held(quota, owner, amount);
	pthread_mutex_unlock(&lock);
}

void ctl_quota_release(enum ctl_quota quota, uint64_t owner, int64_t amount)
{
	ctl_quota_hold(quota, owner, -amount);
}

void ctl_quota_spend(enum ctl_quota quota, uint64_t owner, int64_t amount, int64_t now_msec)
{
	assert(rules[quota].period_msec && amount >= 0);
	pthread_mutex_lock(&lock);
	struct usage *u = usage_of(quota, owner);
	update(quota, owner, u, now_msec);
	u->spent += (double)amount;
	pthread_mutex_unlock(&lock);
}

int ctl_quota_refuse(enum ctl_quota quota, uint64_t owner, int64_t now_msec, struct mu_err *err)
{
	const struct rule *rule = &rules[quota];
	struct counts *c = &counts[quota];
	struct mu_err refusal = {0};

	pthread_mutex_lock(&lock);
	long long setting = c->setting;
	bool is_lowered = limit_of(quota, owner) < configured_limit(quota);
	bool is_logged = now_msec >= c->next_log_msec;
	if (is_logged)
		c->next_log_msec = now_msec + LOG_EVERY_MSEC;
	c->refusals++;
	pthread_mutex_unlock(&lock);
	mu_fail(&refusal, rule->code, "%s (SlurmctldParameters=%s=%lld%s%s); %s", rule->excess,
		ctl_quota_name(quota), setting, is_lowered ? ", lowered because " : "",
		is_lowered ? rule->lowered_when : "", rule->remedy);
	if (is_logged)
		diag_info("The user with uid %u has reached a quota: %s.", (uint32_t)owner, refusal.text);
	return mu_fail(err, rule->code, "You have reached a quota: %s", refusal.text);
}

uint64_t ctl_quota_refusals(enum ctl_quota quota)
{
	pthread_mutex_lock(&lock);
	uint64_t refusals = counts[quota].refusals;
	pthread_mutex_unlock(&lock);
	return refusals;
}

const char *ctl_quota_name(enum ctl_quota quota)
{
	return mu_conf_words[rules[quota].word].name;
}
