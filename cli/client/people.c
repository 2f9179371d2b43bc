/* cli/client/people.c: users, groups, signals, times and lists as people write them. The only place of the commands
 * that asks the name service. */
#include <ctype.h>
#include <errno.h>
#include <semaphore.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "cli/client/caller.h"
#include "cli/client/cli.h"
#include "cli/client/people.h"
#include "log/auth/user_cache.h"
#include "log/os/clock.h"
#include "log/os/nss.h"
#include "proto/value/array.h"
#include "proto/value/states.h"

static int64_t zone_local(void *arg, struct tm *tm)
{
	return (int64_t)mktime(tm);
}

static void zone_breakdown(void *arg, int64_t sec, struct tm *ret_tm)
{
	time_t t = (time_t)sec;

	localtime_r(&t, ret_tm);
}

const struct mu_zone cli_zone = {zone_local, zone_breakdown, NULL};

int64_t cli_now_usec(void)
{
	return clock_wall_usec();
}

void cli_date_line(char *out, size_t cap)
{
	time_t t = (time_t)(cli_now_usec() / 1000000);
	struct tm tm;

	localtime_r(&t, &tm);
	strftime(out, cap, "%a %b %d %H:%M:%S %Y", &tm);
}

/* The less of TM's time, the farther its day is from that of NOW: "12:00:00", "Ystday 12:00", "Mon 12:00",
 * "25 Apr 12:00", "6 Jun 2012". */
static const char *relative_format(const struct tm *tm, const struct tm *now)
{
	struct tm then = {.tm_year = tm->tm_year, .tm_mon = tm->tm_mon, .tm_mday = tm->tm_mday};
	struct tm today = {.tm_year = now->tm_year, .tm_mon = now->tm_mon, .tm_mday = now->tm_mday};
	/* Read as UTC, where every day is as long. */
	int64_t days = ((int64_t)timegm(&then) - (int64_t)timegm(&today)) / 86400;

	if (days == 0)
		return "%H:%M:%S";
	if (days == 1)
		return "Tomorr %H:%M";
	if (days == -1)
		return "Ystday %H:%M";
	if (days > 1 && days < 7)
		return "%a %H:%M";
	return tm->tm_year == now->tm_year ? "%-d %b %H:%M" : "%-d %b %Y";
}

void cli_date_print(int64_t usec, char out[CLI_DATE_MAX])
{
	const char *format = getenv("SLURM_TIME_FORMAT");
	time_t then = (time_t)(usec / 1000000), now = (time_t)(cli_now_usec() / 1000000);
	struct tm tm, today;

	if (!usec || !format || !*format || strcmp(format, "standard") == 0) {
		mu_date_print(usec, &cli_zone, out);
		return;
	}
	localtime_r(&then, &tm);
	localtime_r(&now, &today);
	if (strcmp(format, "relative") == 0)
		format = relative_format(&tm, &today);
	if (strftime(out, CLI_DATE_MAX, format, &tm) == 0)
		snprintf(out, CLI_DATE_MAX, "#");
}

static void post(void *semaphore)
{
	(void)sem_post(semaphore);
}

/* Gives the user cache its bounded time to look up NAME, or UID if that is NULL. */
static void await_user(const char *name, uint32_t uid)
{
	sem_t done;

	(void)sem_init(&done, 0, 0);
	if (name ? user_cache_wait_name(name, post, &done) : user_cache_wait(uid, post, &done))
		while (sem_wait(&done))
			continue;
	(void)sem_destroy(&done);
}

static const char *cached_user_name(struct mu_arena *arena, uint32_t uid)
{
	const struct cli_caller *caller = cli_caller();
	struct user_record user;

	if (uid == caller->uid)
		return caller->user ? mu_arena_strdup(arena, caller->user) : mu_arena_printf(arena, "%u", uid);
	await_user(NULL, uid);
	return user_cache_get(uid, arena, &user, NULL) ? mu_arena_printf(arena, "%u", uid) : user.name;
}

static int cached_user_id(const char *name, uint32_t *ret_uid, struct mu_err *err)
{
	const struct cli_caller *caller = cli_caller();

	if (caller->user && strcmp(name, caller->user) == 0) {
		*ret_uid = caller->uid;
		return 0;
	}
	await_user(name, 0);
	return user_cache_get_uid(name, ret_uid, err);
}

const char *cli_user_name(struct mu_arena *arena, uint32_t uid)
{
	if (cli_caller())
		return cached_user_name(arena, uid);
	const struct passwd *user = nss_user_by_id(uid, arena);

	return user ? user->pw_name : mu_arena_printf(arena, "%u", uid);
}

const char *cli_group_name(struct mu_arena *arena, uint32_t gid)
{
	const struct cli_caller *caller = cli_caller();

	if (caller && !caller->user) /* not authenticated */
		return mu_arena_printf(arena, "%u", gid);
	if (caller && caller->groups && gid == caller->gid)
		return caller->groups->group ? mu_arena_strdup(arena, caller->groups->group) : mu_arena_printf(arena, "%u", gid);
	const char *name = nss_group_name(gid, arena);

	return name ? name : mu_arena_printf(arena, "%u", gid);
}

int cli_user_id(const char *text, uint32_t *ret_uid, struct mu_err *err)
{
	char *end;
	unsigned long n;

	if (cli_caller()) {
		struct mu_err cause = {0};
		int code = cached_user_id(text, ret_uid, &cause);

		if (!code)
			return 0;
		if (code != MU_EUSER && !isdigit((unsigned char)*text))
			return mu_fail(err, MU_EBUSY, "%s", cause.text);
	} else if (nss_user_id(text, ret_uid)) {
		return 0;
	}
	errno = 0;
	n = strtoul(text, &end, 10);
	if (!isdigit((unsigned char)*text) || *end || errno || n >= UINT32_MAX)
		return mu_fail(err, MU_EUSER, "Invalid user: %s", text);
	*ret_uid = (uint32_t)n;
	return 0;
}

static int cached_group_id(const char *name, uint32_t *ret_gid, struct mu_err *err)
{
	sem_t done;

	(void)sem_init(&done, 0, 0);
	if (user_cache_wait_group(name, post, &done))
		while (sem_wait(&done))
			continue;
	(void)sem_destroy(&done);
	return user_cache_get_gid(name, ret_gid, err);
}

int cli_group_id(const char *text, uint32_t *ret_gid, struct mu_err *err)
{
	char *end;
	unsigned long n;
	const Mu__Author *own = cli_caller() ? cli_caller()->groups : NULL;

	for (size_t i = 0; own && i < own->n_groups && i < own->n_group_name; i++)
		if (*text && strcmp(own->group_name[i], text) == 0) {
			*ret_gid = own->groups[i];
			return 0;
		}
	if (!cli_caller() && nss_group_id(text, ret_gid))
		return 0;
	if (cli_caller() && text[strspn(text, "0123456789")]) {
		struct mu_err cause = {0};
		int code = cached_group_id(text, ret_gid, &cause);

		if (code != MU_EUSER)
			return code ? mu_fail(err, MU_EBUSY, "%s", cause.text) : 0;
	}
	errno = 0;
	n = strtoul(text, &end, 10);
	if (!isdigit((unsigned char)*text) || *end || errno || n >= UINT32_MAX)
		return mu_fail(err, MU_EINVAL, "Invalid group: %s", text);
	*ret_gid = (uint32_t)n;
	return 0;
}

int cli_signal_parse(const char *text, uint32_t *ret, struct mu_err *err)
{
	const char *name = strncasecmp(text, "SIG", 3) == 0 ? text + 3 : text;
	char *end;
	unsigned long n = strtoul(text, &end, 10);

	if (isdigit((unsigned char)*text) && !*end && n >= 1 && n <= 64) {
		*ret = (uint32_t)n;
		return 0;
	}
	for (int i = 1; i < 32; i++) {
		const char *abbrev = sigabbrev_np(i);

		if (abbrev && strcasecmp(abbrev, name) == 0) {
			*ret = (uint32_t)i;
			return 0;
		}
	}
	return mu_fail(err, MU_EINVAL, "Unknown job signal: %s", text);
}

const char *cli_signal_name(int number)
{
	static _Thread_local char text[12];
	const char *abbrev = number > 0 && number < 32 ? sigabbrev_np(number) : NULL;

	if (abbrev)
		return abbrev;
	snprintf(text, sizeof text, "%d", number);
	return text;
}

const char *cli_unquote(struct mu_arena *arena, const char *text)
{
	if (!text || (*text != '"' && *text != '\''))
		return text;
	const char *end = strrchr(text + 1, *text);

	if (!end)
		return text + 1;
	if (end[1] || strstr(text, (char[]){*text, ',', *text, 0}))
		return text;
	return mu_arena_printf(arena, "%.*s", (int)(end - text - 1), text + 1);
}

char **cli_split(struct mu_arena *arena, const char *text, size_t *ret_count)
{
	size_t cap = 1, count = 0;
	char **list;

	for (const char *p = text; *p; p++)
		cap += *p == ',';
	list = mu_arena_alloc(arena, (cap + 1) * sizeof *list);
	for (const char *p = text; *p;) {
		size_t len = strcspn(p, ",");

		if (len)
			list[count++] = mu_arena_printf(arena, "%.*s", (int)len, p);
		p += len + (p[len] == ',');
	}
	*ret_count = count;
	return list;
}

static const char *read_u32(const char *p, uint32_t *ret)
{
	uint64_t n = 0;
	const char *start = p;

	while (isdigit((unsigned char)*p) && n <= UINT32_MAX)
		n = n * 10 + (uint64_t)(*p++ - '0');
	if (p == start || n > UINT32_MAX)
		return NULL;
	*ret = (uint32_t)n;
	return p;
}

static const char *read_step(const char *p, uint32_t *ret)
{
	for (uint32_t step = MU_STEP_INTERACTIVE; mu_step_name(step); step++)
		if (strcmp(p, mu_step_name(step)) == 0) {
			*ret = step;
			return p + strlen(p);
		}
	return read_u32(p, ret);
}

int cli_job_id_parse(struct mu_arena *arena, const char *text, struct cli_job_id *ret, struct mu_err *err)
{
	struct cli_job_id id = {0};
	const char *p = read_u32(text + strspn(text, " \t\n"), &id.job);

	if (!p || id.job == 0)
		goto bad;
	if (*p == '_') {
		const char *end = *++p == '[' ? strchr(p, ']') : p + strspn(p, "0123456789");

		if (!end || end == p)
			goto bad;
		id.has_task = true;
		p += *p == '[';
		id.tasks = mu_arena_printf(arena, "%.*s", (int)(end - p), p);
		p = end + (*end == ']');
	} else if (*p == '+') {
		id.has_component = true;
		p = read_u32(p + 1, &id.component);
		if (!p)
			goto bad;
	}
	if (*p == '.') {
		id.has_step = true;
		p = read_step(p + 1, &id.step);
		if (!p)
			goto bad;
	}
	if (p[strspn(p, " \t\n\r")])
		goto bad;
	/* To a controller, an invalid list names an unknown job, which scancel does not report. */
	if (id.has_task && !mu_array_listed(id.tasks))
		return mu_fail(err, MU_EJOBID,
			       "Invalid job id %.80s: list array tasks as in %u_[1,3-5], with indexes up to %d",
			       text, id.job, MU_ARRAY_TASKS_MAX - 1);
	*ret = id;
	return 0;
bad:
	return mu_fail(err, MU_EJOBID, "Invalid job id %s", text);
}
