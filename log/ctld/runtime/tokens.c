/* log/ctld/runtime/tokens.c: see tokens.h. */
#include "log/ctld/runtime/tokens.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "log/client/key_archive.h"
#include "log/ctld/runtime/health.h"
#include "log/os/diag.h"
#include "log/os/thread.h"
#include "proto/config/conf.h"

/* Polling also sees changes on NFS and behind symbolic links, which inotify does not. */
enum { POLL_USEC = 200000 };
enum { DEFAULT_UID_MIN = 1000 }; /* login.defs(5) */

struct key_file {
	const char *option, *path;
	bool is_optional, has_keys;
	struct stat loaded,
	    seen; /* at the last attempt to load it, and at the last poll; zero if it is missing */
	struct mu_err problem;
};

static struct auth_jwt keys;
static struct key_file shared_file = {.option = "jwt_key"}, jwks_file = {.option = "jwks"};

static struct {
	uint32_t below_uid;
	const char *allowed; /* names, separated by '|'; may be NULL */
} system_accounts;

const struct auth_jwt *ctl_tokens_keys(void)
{
	return &keys;
}

int ctl_tokens_check_provider_user(const struct ctl *c, const char *name, uint32_t uid, struct mu_err *err)
{
	if (uid == 0 || uid == c->slurm_uid)
		return mu_fail(
		    err, MU_EAUTH,
		    "the identity provider's tokens are not accepted for %s; the administrator can "
		    "allow root and SlurmUser with AuthAltParameters=jwks_allow_root",
		    name);
	if (uid >= system_accounts.below_uid)
		return 0;
	if (system_accounts.allowed && auth_jwt_list_has(system_accounts.allowed, name, strlen(name)))
		return 0;
	return mu_fail(
	    err, MU_EAUTH,
	    "the identity provider's tokens are not accepted for the system account %s (uid %u is below "
	    "%u); the administrator can list it in AuthAltParameters=jwks_system_users",
	    name, uid, system_accounts.below_uid);
}

/* The lowest ID that this host gives to people. */
static uint32_t read_uid_min(void)
{
	static const char key[] = "UID_MIN";
	FILE *file = fopen("/etc/login.defs", "re");
	uint32_t uid_min = DEFAULT_UID_MIN;
	char line[1024];

	if (!file)
		return uid_min;
	while (fgets(line, sizeof line, file)) {
		const char *word = line + strspn(line, " \t");
		size_t len = strcspn(word, " \t");

		if (len != strlen(key) || strncmp(word, key, len) != 0)
			continue;
		unsigned long value = strtoul(word + len, NULL, 0);
		if (value > 0 && value <= INT32_MAX)
			uid_min = (uint32_t)value;
	}
	(void)fclose(file);
	return uid_min;
}

static bool are_enabled(const Mu__Config *conf)
{
	return strcasestr(mu_conf_AuthAltTypes(conf), "auth/jwt") != NULL;
}

static bool has_item(const Mu__Config *conf, enum mu_conf_word list)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *text = mu_conf_word_text(conf, list, &arena);

	return text && text[strspn(text, "|")];
}

int ctl_tokens_check_config(const Mu__Config *conf, struct mu_err *err)
{
	if (!are_enabled(conf) || !has_item(conf, MU_WORD_AuthAltParameters_jwks))
		return 0;
	bool has_audience = has_item(conf, MU_WORD_AuthAltParameters_jwks_audience);
	bool has_issuer = has_item(conf, MU_WORD_AuthAltParameters_jwks_issuer);

	if (has_audience && has_issuer)
		return 0;
	return mu_fail(err, MU_EINVAL,
		       "AuthAltParameters: jwks would accept the identity provider's tokens for other "
		       "applications or issuers; add %s%s%s",
		       has_audience ? "" : "jwks_audience=ID (the claim aud of this cluster's tokens)",
		       has_audience || has_issuer ? "" : " and ",
		       has_issuer ? "" : "jwks_issuer=URL (the claim iss)");
}

/* A cluster that exists must start all the same, because nothing else is wrong with it. */
static void report_open_provider(struct ctl *c)
{
	struct mu_err err = {0};

	if (!ctl_tokens_check_config(c->conf, &err))
		return;
	if (!c->conf->local_error)
		c->conf->local_error = mu_arena_strdup(&c->conf_arena, err.text);
	ctl_health_raise(
	    MU_HEALTH_PROVIDER_REFUSED,
	    "the identity provider's tokens are refused, because jwks_audience or jwks_issuer is not set");
}

static struct stat version_of(const char *path)
{
	struct stat st;

	return stat(path, &st) ? (struct stat){0} : st;
}

static bool is_same_version(const struct stat *a, const struct stat *b)
{
	return a->st_dev == b->st_dev && a->st_ino == b->st_ino && a->st_size == b->st_size &&
	       a->st_ctim.tv_sec == b->st_ctim.tv_sec && a->st_ctim.tv_nsec == b->st_ctim.tv_nsec;
}

static const char *consequence(const struct key_file *file)
{
	return file->has_keys ? "its previous keys stay in use" : "tokens signed with its keys are refused";
}

static void load_file(struct key_file *file, bool is_reload)
{
	struct mu_err err = {0};

	if (!file->path)
		return;
	file->seen = version_of(file->path);
	bool is_retry = is_reload && is_same_version(&file->seen, &file->loaded);
	int code = file == &jwks_file ? auth_jwt_load_jwks(&keys, file->path, &err)
				      : auth_jwt_load_shared_key(&keys, file->path, is_reload, &err);

	file->loaded = file->seen;
	file->has_keys |= !code;
	file->problem = code == MU_ENOENT && file->is_optional && !file->has_keys ? (struct mu_err){0} : err;
	if (file->problem.code && !is_retry)
		diag_error("AuthAltParameters: %s: %s; %s.", file->option, err.text, consequence(file));
	else if (!code && is_reload)
		diag_info("AuthAltParameters: %s: reloaded %s.", file->option, file->path);
}

/* A file is read once it has stopped changing. An unchanged one is not, because it may be readable only by root. */
static void poll_file(struct key_file *file)
{
	if (!file->path)
		return;
	struct stat before = file->seen;

	file->seen = version_of(file->path);
	if (is_same_version(&file->seen, &before) &&
	    (!is_same_version(&file->seen, &file->loaded) || file->problem.code == MU_EIO))
		load_file(file, true);
}

__attribute__((noreturn)) static void *watch_files(void *unused)
{
	for (;;) {
		const struct key_file *file = shared_file.problem.code ? &shared_file : &jwks_file;

		if (file->problem.code)
			ctl_health_raise(MU_HEALTH_TOKEN_KEYS, "%s: %s; %s", file->option, file->problem.text,
					 consequence(file));
		else
			ctl_health_clear(MU_HEALTH_TOKEN_KEYS);
		usleep(POLL_USEC);
		poll_file(&shared_file);
		poll_file(&jwks_file);
	}
}

void ctl_tokens_watch(const struct ctl *c)
{
	int error = c->keys.tokens ? thread_start_detached(watch_files, NULL) : 0;

	if (error)
		diag_fatal("Cannot start the thread that watches the token keys: %s.", strerror(error));
}

void ctl_tokens_load(struct ctl *c)
{
	auth_jwt_init(&keys);
	if (!are_enabled(c->conf))
		return;
	report_open_provider(c);
	shared_file.path = mu_conf_word_text(c->conf, MU_WORD_AuthAltParameters_jwt_key, &keys.arena);
	jwks_file.path = mu_conf_word_text(c->conf, MU_WORD_AuthAltParameters_jwks, &keys.arena);
	/* slurm.conf(5): with jwks, no shared key is loaded by default. */
	shared_file.is_optional = !shared_file.path && !jwks_file.path;
	if (shared_file.is_optional)
		shared_file.path = mu_arena_printf(&keys.arena, "%s/" KEY_ARCHIVE_JWT_KEY, c->state_dir);
	load_file(&shared_file, false);
	load_file(&jwks_file, false);
	keys.user_claim = mu_conf_word_text(c->conf, MU_WORD_AuthAltParameters_userclaimfield, &keys.arena);
	keys.audiences = mu_conf_word_text(c->conf, MU_WORD_AuthAltParameters_jwks_audience, &keys.arena);
	keys.issuers = mu_conf_word_text(c->conf, MU_WORD_AuthAltParameters_jwks_issuer, &keys.arena);
	keys.domains = mu_conf_word_text(c->conf, MU_WORD_AuthAltParameters_jwks_domains, &keys.arena);
	keys.allow_root = mu_conf_AuthAltParameters_jwks_allow_root(c->conf);
	keys.default_claims = mu_conf_AuthAltParameters_jwks_default_claims(c->conf);
	system_accounts.allowed =
	    mu_conf_word_text(c->conf, MU_WORD_AuthAltParameters_jwks_system_users, &keys.arena);
	system_accounts.below_uid = mu_conf_word_given(c->conf, MU_WORD_AuthAltParameters_jwks_min_uid)
					? (uint32_t)mu_conf_AuthAltParameters_jwks_min_uid(c->conf)
					: read_uid_min();
	c->keys.tokens = &keys.checker;
}
