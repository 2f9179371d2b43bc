/* proto/config/submit_plugins.c: see submit_plugins.h. */
#include "proto/config/submit_plugins.h"

#include <string.h>
#include <strings.h>

#include "proto/config/keys.h"

#define PREFIX "job_submit/"

bool mu_submit_plugin_next(const char **list, enum mu_submit_plugin *ret)
{
	static const char *const names[MU_SUBMIT_OTHER] = {"lua", "require_timelimit", "all_partitions"};
	const char *word = *list + strspn(*list, ", ");
	unsigned i = 0;

	if (!*word)
		return false;
	if (strncasecmp(word, PREFIX, strlen(PREFIX)) == 0)
		word += strlen(PREFIX);
	size_t len = strcspn(word, ", ");
	while (i < MU_SUBMIT_OTHER && (strlen(names[i]) != len || strncasecmp(word, names[i], len) != 0))
		i++;
	*list = word + len;
	*ret = (enum mu_submit_plugin)i;
	return true;
}

bool mu_submit_plugin_listed(const char *list, enum mu_submit_plugin plugin)
{
	for (enum mu_submit_plugin next; mu_submit_plugin_next(&list, &next);)
		if (next == plugin)
			return true;
	return false;
}

bool mu_submit_plugins_active(const char *list)
{
	for (enum mu_submit_plugin next; mu_submit_plugin_next(&list, &next);)
		if (next != MU_SUBMIT_OTHER)
			return true;
	return false;
}

bool mu_cli_lua_listed(const char *list)
{
	return mu_list_has(list, "lua") || mu_list_has(list, "cli_filter/lua");
}

enum mu_cli_plugin mu_cli_plugin_named(const char *name)
{
	if (mu_cli_lua_listed(name))
		return MU_CLI_LUA;
	if (mu_list_has("user_defaults,cli_filter/user_defaults", name))
		return MU_CLI_USER_DEFAULTS;
	return MU_CLI_OTHER;
}
