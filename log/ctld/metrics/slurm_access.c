#include "log/ctld/metrics/slurm_access.h"

#include <semaphore.h>
#include <string.h>

#include "log/auth/user_cache.h"
#include "log/ctld/runtime/clock.h"
#include "log/ctld/runtime/revocations.h"
#include "log/ctld/runtime/tokens.h"

static void wake(void *semaphore)
{
	sem_post(semaphore);
}

/* Waits, as briefly as the cache allows, for the look-up of NAME or, if that is NULL, of UID. */
static void wait_for_user(const char *name, uint32_t uid)
{
	sem_t done;

	sem_init(&done, 0, 0);
	bool is_pending = name ? user_cache_wait_name(name, wake, &done) : user_cache_wait(uid, wake, &done);

	while (is_pending)
		is_pending = sem_wait(&done) != 0;
	sem_destroy(&done);
}

static int identify(struct ctl *c, const char *token, struct mu_arena *arena, uint32_t *ret_uid,
		    struct mu_err *err)
{
	struct auth_who who = {.uid = UINT32_MAX};

	if (!c->keys.tokens)
		return mu_fail(err, MU_EAUTH, "tokens are disabled; set AuthAltTypes=auth/jwt");
	if (!token)
		return mu_fail(err, MU_EAUTH,
			       "send one from scontrol token as a bearer token or in X-SLURM-USER-TOKEN");
	if (auth_jwt_verify(&c->keys, token, ctl_now_usec(c), arena, &who, err))
		return MU_EAUTH;
	if (who.is_login_link)
		return mu_fail(err, MU_EAUTH, "this one is that of a login link; use scontrol token");
	if (who.token_user) {
		wait_for_user(who.token_user, 0);
		int code = user_cache_get_uid(who.token_user, &who.uid, err);

		if (code)
			return code == MU_EUSER ? MU_EAUTH : code;
	}
	if (who.unprivileged && ctl_tokens_check_provider_user(c, who.token_user, who.uid, err))
		return MU_EAUTH;
	who.stamp.uid = who.uid;
	if (ctl_revocations_check(&who, err))
		return MU_EAUTH;
	*ret_uid = who.uid;
	return 0;
}

static bool is_listed(const char *users, const char *name, struct mu_arena *arena)
{
	char *rest = mu_arena_strdup(arena, users);

	for (const char *item; (item = strsep(&rest, ", "));)
		if (*item && strcmp(item, name) == 0)
			return true;
	return false;
}

int ctl_slurm_access_check(struct ctl *c, const char *token, const char *users, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct user_record user;
	uint32_t uid = UINT32_MAX;
	int code = identify(c, token, &arena, &uid, err);

	if (code) {
		mu_wrap(err, "With %s, the metrics need a valid token",
			*users ? "MetricsAuthUsers" : "PrivateData");
		return code;
	}
	if (uid == 0 || uid == c->slurm_uid || is_listed(users, mu_arena_printf(&arena, "%u", uid), &arena))
		return 0;
	wait_for_user(NULL, uid);
	code = user_cache_get(uid, &arena, &user, err);
	if (code)
		return code == MU_EUSER ? MU_EAUTH : code;
	if (!is_listed(users, user.name, &arena))
		return mu_fail(err, MU_EPERM,
			       "User %s may not read the metrics; add the name to MetricsAuthUsers",
			       user.name);
	return 0;
}
