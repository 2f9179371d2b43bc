/* proto/config/conf_power.c: see conf_power.h. */
#include "proto/config/conf_power.h"

#include <string.h>
#include <strings.h>

#include "proto/config/line_keys.h"
#include "proto/value/hostlist.h"
#include "proto/value/power.h"
#include "proto/value/units.h"

#define NEEDS_PROGRAMS "power saving is off until SuspendProgram and ResumeProgram are both set"

static bool is_key(const char *name, enum mu_partition_extra key)
{
	return strcmp(name, mu_partition_extra_name(key)) == 0;
}

int conf__power_word(struct conf *c, const char *key, const char **value)
{
	struct mu_err inner = {0};
	bool is_suspend_time = is_key(key, MU_PARTITION_EXTRA_SuspendTime), yes;
	bool is_resume_timeout = is_key(key, MU_PARTITION_EXTRA_ResumeTimeout);
	bool is_seconds =
	    is_suspend_time || is_resume_timeout || is_key(key, MU_PARTITION_EXTRA_SuspendTimeout);
	int64_t sec;

	if (!**value)
		return 0;
	if (is_key(key, MU_PARTITION_EXTRA_PowerDownOnIdle)) {
		if (!conf__yes(*value, &yes))
			return conf__fail(c, MU_EINVAL, "%s is \"%.80s\", but must be YES or NO", key,
					  *value);
		*value = yes ? "YES" : "NO";
	} else if (is_suspend_time && (**value == '-' || conf__list_has("INFINITE,UNLIMITED,NONE", *value))) {
		*value = "INFINITE";
	} else if (is_resume_timeout && conf__list_has("INFINITE,UNLIMITED", *value)) {
		conf__note(c, key, "INFINITE is read as 65535 seconds");
		*value = "65535";
	} else if (is_seconds &&
		   mu_number_parse(key, *value, 0, is_suspend_time ? UINT32_MAX - 2 : UINT16_MAX, &sec,
				   &inner)) {
		return conf__fail(c, MU_EINVAL, "%s (seconds%s)", inner.text,
				  is_suspend_time ? ", or INFINITE" : "");
	}
	return 0;
}

static bool is_node_or_set(struct conf *c, const char *name)
{
	return conf__node_index(c, name) >= 0 || mu_map_get_str(&c->set_at, name) ||
	       strcasecmp(name, "ALL") == 0;
}

static bool is_partition(struct conf *c, const char *name)
{
	for (size_t i = 0; i < c->config->n_partition; i++)
		if (strcmp(c->config->partition[i]->name, name) == 0)
			return true;
	return false;
}

static bool is_state(struct conf *c, const char *name)
{
	(void)c;
	return conf__list_has(MU_SUSPEND_EXC_STATES, name);
}

/* A misspelt exclusion would power off the nodes that it was to protect. */
static void check_exclusion(struct conf *c, enum mu_conf_key key,
			    bool (*is_known)(struct conf *, const char *))
{
	for (char *rest = mu_arena_strdup(c->arena, mu_conf_text(c->config, key)); rest && *rest;) {
		const char *list = strsep(&rest, ":"), *count = strsep(&rest, ","), *bad = NULL;
		char **names = NULL;
		size_t n = 0;

		if (mu_hostlist_expand(list, CONF__MAX_NODES, c->arena, &names, &n, NULL))
			bad = list;
		if (count && (!*count || count[strspn(count, "0123456789")]))
			bad = count;
		for (size_t i = 0; i < n && !bad; i++)
			bad = is_known(c, names[i]) ? NULL : names[i];
		if (bad)
			conf__note(
			    c, mu_conf_keys[key].name,
			    mu_arena_printf(c->arena, "\"%.80s\" is unknown, so it excludes nothing", bad));
	}
}

static bool sets_suspend_time(const Mu__Config *config)
{
	for (size_t i = 0; i < config->n_partition; i++) {
		const char *sec = mu_partition_SuspendTime(config->partition[i]);

		if ((sec && *sec && strcmp(sec, "INFINITE") != 0) ||
		    mu_partition_PowerDownOnIdle(config->partition[i]))
			return true;
	}
	return mu_conf_SuspendTime(config) >= 0;
}

void conf__report_power(struct conf *c)
{
	static const enum mu_conf_key programs[] = {MU_KEY_SuspendProgram, MU_KEY_ResumeProgram,
						    MU_KEY_ResumeFailProgram};
	const Mu__Config *config = c->config;
	bool suspends = mu_conf_stored(config, programs[0]), resumes = mu_conf_stored(config, programs[1]);

	for (size_t i = 0; i < sizeof programs / sizeof *programs; i++)
		if (mu_conf_stored(config, programs[i]) && *mu_conf_text(config, programs[i]) != '/')
			conf__note(c, mu_conf_keys[programs[i]].name,
				   "the program is not run unless its path is absolute");
	if (suspends != resumes)
		conf__note(c, mu_conf_keys[programs[resumes]].name, NEEDS_PROGRAMS);
	else if (!suspends && sets_suspend_time(config))
		conf__note(c, "SuspendTime", NEEDS_PROGRAMS);
	for (size_t i = 0; i < config->n_node; i++) {
		const Mu__NodeConf *n = config->node[i];

		if (strcmp(n->state, "CLOUD") != 0)
			continue;
		if (!suspends || !resumes)
			conf__note(c, "State=CLOUD", NEEDS_PROGRAMS);
		else if (!(n->cpus || n->cores_per_socket) || !n->real_memory_mib)
			conf__note(c, "State=CLOUD",
				   "jobs can wake a node only if its line gives CPUs and RealMemory");
	}
	check_exclusion(c, MU_KEY_SuspendExcNodes, is_node_or_set);
	check_exclusion(c, MU_KEY_SuspendExcParts, is_partition);
	check_exclusion(c, MU_KEY_SuspendExcStates, is_state);
}
