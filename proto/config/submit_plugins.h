/* proto/config/submit_plugins.h: the lists in JobSubmitPlugins and CliFilterPlugins. Pure. */
#ifndef PROTO_CONFIG_SUBMIT_PLUGINS_H
#define PROTO_CONFIG_SUBMIT_PLUGINS_H

#include <stdbool.h>

enum mu_submit_plugin {
	MU_SUBMIT_LUA,
	MU_SUBMIT_REQUIRE_TIMELIMIT,
	MU_SUBMIT_ALL_PARTITIONS,
	MU_SUBMIT_OTHER
};

#define MU_SUBMIT_SCRIPT "job_submit.lua"

/* Takes the next name, such as "lua" or "job_submit/lua", from the front of *LIST. False at its end. */
bool mu_submit_plugin_next(const char **list, enum mu_submit_plugin *ret);
bool mu_submit_plugin_listed(const char *list, enum mu_submit_plugin plugin);
/* Whether LIST names any plugin that Muster has. */
bool mu_submit_plugins_active(const char *list);

enum mu_cli_plugin { MU_CLI_LUA, MU_CLI_USER_DEFAULTS, MU_CLI_OTHER };

#define MU_CLI_SCRIPT "cli_filter.lua"

/* NAME is one item of CliFilterPlugins, such as "lua" or "cli_filter/lua". */
enum mu_cli_plugin mu_cli_plugin_named(const char *name);
bool mu_cli_lua_listed(const char *list);

#endif
