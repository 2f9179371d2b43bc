/* proto/config/adopt_options.c: see adopt_options.h. */
#include "proto/config/adopt_options.h"

#include <string.h>
#include <strings.h>

enum { SYSLOG_NONE = -1, SYSLOG_CRIT = 2, SYSLOG_ERR = 3, SYSLOG_INFO = 6, SYSLOG_DEBUG = 7 };

struct mu_adopt_options mu_adopt_options_default(void)
{
	return (struct mu_adopt_options){.no_jobs = MU_ADOPT_DENY,
					 .unknown = MU_ADOPT_NEWEST,
					 .adopt_failure = MU_ADOPT_DENY,
					 .generic_failure = MU_ADOPT_DENY,
					 .join_container = true,
					 .log_level = SYSLOG_INFO,
					 .service = "sshd",
					 .run_dir = "/run/muster"};
}

static bool has_name(const char *word, const char *name)
{
	return strncasecmp(word, name, strlen(name)) == 0 && word[strlen(name)] == '=';
}

/* The position of WORD's value among CHOICES, which are separated by "|"; or -1 and an error. */
static int choose(const char *word, const char *choices, struct mu_err *err)
{
	const char *value = strchr(word, '=') + 1;
	int position = 0;

	for (const char *p = choices; *p; position++) {
		size_t len = strcspn(p, "|");

		if (len == strlen(value) && strncasecmp(p, value, len) == 0)
			return position;
		p += len + (p[len] == '|');
	}
	mu_fail(err, MU_EINVAL, "option %.100s has an invalid value; use %s", word, choices);
	return -1;
}

/* CHOICES begins with "deny". */
static int set_action(const char *word, const char *choices, enum mu_adopt_action second,
		      enum mu_adopt_action third, enum mu_adopt_action *ret, struct mu_err *err)
{
	int position = choose(word, choices, err);

	*ret = position == 1 ? second : position == 2 ? third : MU_ADOPT_DENY;
	return position < 0 ? MU_EINVAL : 0;
}

static int set_flag(const char *word, bool *ret, struct mu_err *err)
{
	int position = choose(word, "0|1|false|true", err);

	if (position < 0)
		return MU_EINVAL;
	*ret = position % 2;
	return 0;
}

static int set_log_level(const char *word, int *ret, struct mu_err *err)
{
	enum { NAMES = 10 };
	static const int levels[] = {SYSLOG_NONE, SYSLOG_CRIT, SYSLOG_ERR, SYSLOG_INFO};
	int position = choose(
	    word, "quiet|fatal|error|info|verbose|debug|debug2|debug3|debug4|debug5|0|1|2|3|4|5|6|7|8|9",
	    err);

	if (position < 0)
		return MU_EINVAL;
	position %= NAMES;
	*ret = position < (int)(sizeof levels / sizeof *levels) ? levels[position] : SYSLOG_DEBUG;
	return 0;
}

static int set_text(const char *word, const char **ret, struct mu_err *err)
{
	const char *value = strchr(word, '=') + 1;

	if (!*value)
		return mu_fail(err, MU_EINVAL, "option %s needs a value", word);
	*ret = value;
	return 0;
}

int mu_adopt_options_set(struct mu_adopt_options *o, const char *word, struct mu_err *err)
{
	if (has_name(word, "action_no_jobs"))
		return set_action(word, "deny|ignore", MU_ADOPT_IGNORE, MU_ADOPT_DENY, &o->no_jobs, err);
	if (has_name(word, "action_unknown"))
		return set_action(word, "deny|allow|newest", MU_ADOPT_ALLOW, MU_ADOPT_NEWEST, &o->unknown,
				  err);
	if (has_name(word, "action_adopt_failure"))
		return set_action(word, "deny|allow", MU_ADOPT_ALLOW, MU_ADOPT_DENY, &o->adopt_failure, err);
	if (has_name(word, "action_generic_failure"))
		return set_action(word, "deny|allow|ignore", MU_ADOPT_ALLOW, MU_ADOPT_IGNORE,
				  &o->generic_failure, err);
	if (has_name(word, "disable_x11"))
		return set_flag(word, &o->disable_x11, err);
	if (has_name(word, "join_container"))
		return set_flag(word, &o->join_container, err);
	if (has_name(word, "log_level"))
		return set_log_level(word, &o->log_level, err);
	if (has_name(word, "nodename"))
		return set_text(word, &o->node, err);
	if (has_name(word, "service"))
		return set_text(word, &o->service, err);
	if (has_name(word, "run_dir"))
		return set_text(word, &o->run_dir, err);
	return mu_fail(err, MU_EINVAL, "option %.100s is unknown and has no effect; see pam_slurm_adopt(8)",
		       word);
}
