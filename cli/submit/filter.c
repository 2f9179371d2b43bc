/* cli/submit/filter.c: see filter.h. */
#include "cli/submit/filter.h"

#include <dlfcn.h>
#include <stdlib.h>
#include <string.h>

#include "cli/client/conf.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/submit/filter_options.h"
#include "cli/submit/user_defaults.h"
#include "log/filter/cli_script.h"
#include "log/os/spawn.h"
#include "log/spank/plugins.h"
#include "proto/config/submit_plugins.h"
#include "proto/value/json.h"

extern char **environ;

static struct {
	const char *plugins, *cluster; /* of this host, also once --clusters has selected another */
	const struct cli_script *script;
	uint32_t components;
	/* Of the current call: */
	struct cli *cli;
	struct cli_args *args;
	const char *script_path;
} filter;

/* ---- what the script sees ---- */

/* qsub and bsub count as sbatch. */
static const char *command_name(const struct cli *c)
{
	return mu_command_parse(c->name) == MU_SCRONTAB ? c->name : mu_command_name(c->command);
}

static const char *get_option(const char *name)
{
	const struct mu_option *option = cli_filter_option_named(filter.cli->command, name);

	if (strcmp(name, "type") == 0)
		return command_name(filter.cli);
	return option ? cli_filter_option_get(filter.cli, filter.args, option) : NULL;
}

static void set_option(const char *name, const char *value)
{
	cli_filter_option_set(filter.cli, filter.args, name, value);
}

/* srun's words go on with its further components. */
static const char *const *list_argv(void)
{
	const struct cli_args *args = filter.args;
	const char **argv =
	    (const char **)mu_arena_alloc(&filter.cli->arena, (args->word_count + 1) * sizeof *argv);

	for (size_t i = 0; i < args->word_count; i++) {
		if (filter.cli->command == MU_SRUN && strcmp(args->words[i], ":") == 0)
			break;
		argv[i] = args->words[i];
	}
	if (argv[0] && filter.script_path && *filter.script_path)
		argv[0] = filter.script_path;
	return argv;
}

static const struct cli_script_plugin_option *list_plugin_options(void)
{
	struct cli_script_plugin_option *list =
	    mu_arena_alloc(&filter.cli->arena, (filter.args->count + 1) * sizeof *list);
	size_t count = 0;
	int id = OPT_COUNT;

	for (const struct plugin_option *o = plugins.options; o; o = o->next, id++) {
		const struct cli_given *g = cli_args_last(filter.args, id);

		if (g)
			list[count++] = (struct cli_script_plugin_option){o->plugin->name, o->declared.name,
									  g->value ? g->value : "set"};
	}
	return list;
}

static const char *end_json(struct mu_json *json)
{
	const char *line = json_line_end(json);

	return mu_arena_printf(&filter.cli->arena, "%.*s", (int)strcspn(line, "\n"), line);
}

static const char *options_json(void)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};
	struct mu_json json = json_line(&out);
	struct cli *c = filter.cli;

	for (const struct mu_option *o = mu_options; o < mu_options + OPT_COUNT; o++)
		if (cli_args_has(filter.args, o->id))
			json_text(&json, o->name, cli_filter_option_get(c, filter.args, o));
	for (const struct cli_script_plugin_option *o = list_plugin_options(); o->name; o++)
		json_text(&json, mu_arena_printf(&c->arena, "spank:%s:%s", o->plugin, o->name), o->value);
	json_array(&json, "argv");
	for (const char *const *word = list_argv(); *word; word++)
		json_text(&json, NULL, *word);
	json_array_end(&json);
	return end_json(&json);
}

/* As in Slurm, the variables that describe a job are left out. */
static const char *environment_json(void)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};
	struct mu_json json = json_line(&out);
	struct mu_arena *arena = &filter.cli->arena;

	for (char **entry = environ; *entry; entry++) {
		const char *equals = strchr(*entry, '=');

		if (equals && strncmp(*entry, "SLURM_", strlen("SLURM_")) != 0)
			json_text(&json, mu_arena_printf(arena, "%.*s", (int)(equals - *entry), *entry),
				  equals + 1);
	}
	return end_json(&json);
}

static void write_log(enum diag_level level, const char *text)
{
	const struct cli *c = filter.cli;

	if (level == DIAG_ERROR)
		cli_error(c, "%s", text);
	else if (level <= DIAG_INFO + c->verbose)
		cli_say(c, "%s%s", level >= DIAG_DEBUG ? "debug:  " : "", text);
}

/* ---- loading ---- */

/* NULL if the script is beside slurm.conf. */
static const char *configured_path(struct cli *c)
{
	Mu__KeyValue pair = {.key = (char *)mu_conf_keys[MU_KEY_CliFilterParameters].name,
			     .value = (char *)c->conf.filter.parameters};
	Mu__Config config = {.key = &(Mu__KeyValue *){&pair}, .n_key = 1};

	return mu_conf_word_text(&config, MU_WORD_CliFilterParameters_cli_filter_lua_path, &c->arena);
}

static int load_script(struct cli *c, struct mu_err *err)
{
	static const struct cli_script_host host = {
	    get_option,	  set_option,	    list_argv, list_plugin_options,
	    options_json, environment_json, write_log};
	const char *name = mu_arena_printf(&c->arena, "cli-filter-lua%s.module", c->conf.filter.lua_version);
	const char *module = spawn_find(name, "../libexec/muster/:../log/filter/", &c->arena);
	const char *path = configured_path(c);
	struct mu_view text = {0};

	if (!module)
		return mu_fail(err, MU_ENOENT, "%s, which comes with the commands, is not installed", name);
	/* The script's own C modules need Lua's symbols. */
	void *library = dlopen(module, RTLD_NOW | RTLD_GLOBAL);
	const struct cli_script *script = library ? dlsym(library, CLI_SCRIPT_SYMBOL) : NULL;

	if (!script)
		return mu_fail(err, MU_EIO, "%s", dlerror());
	if (!path && strcmp(c->conf.path, CLI_CONF_FETCHED) == 0) {
		text = (struct mu_view){c->conf.filter.script.data, c->conf.filter.script.len};
		if (!text.len)
			return mu_fail(err, MU_ENOENT,
				       "the controllers have no " MU_CLI_SCRIPT
				       "; put it beside their slurm.conf, and run scontrol reconfigure");
	}
	if (!path)
		path = mu_arena_printf(&c->arena, "%.*s" MU_CLI_SCRIPT,
				       (int)(basename(c->conf.path) - c->conf.path), c->conf.path);
	if (script->load(&host, path, c->conf.cluster, text, err))
		return err->code;
	filter.script = script;
	return 0;
}

static int load(struct cli *c, struct mu_err *err)
{
	/* The command reports a bad configuration when it needs it. */
	if (filter.plugins || cli_conf_load(c, NULL) || !c->conf.filter.plugins)
		return 0;
	filter.cli = c;
	filter.args = mu_arena_alloc(&c->arena, sizeof *filter.args);
	if (mu_cli_lua_listed(c->conf.filter.plugins) && load_script(c, err)) {
		(void)mu_wrap(err, "CliFilterPlugins=lua");
		return err->code = MU_EFILTER;
	}
	filter.plugins = c->conf.filter.plugins;
	filter.cluster = c->conf.cluster;
	return 0;
}

/* ---- the calls ---- */

static int call_script(struct cli *c, enum cli_script_hook hook, struct cli_args *args, struct mu_err *err)
{
	filter.cli = c;
	filter.args = args;
	if (filter.script &&
	    !filter.script->call(&(struct cli_script_call){.hook = hook, .component = filter.components}))
		return mu_fail(err, MU_EFILTER, "cli_filter plugin terminated with error");
	return 0;
}

static bool is_step(const struct cli *c)
{
	const char *job = getenv("SLURM_JOB_ID");

	return c->command == MU_SRUN && job && *job;
}

/* The defaults of sbatch count as directives, so that they do not override the script's rival options. */
static void add_missing(struct cli *c, const struct cli_args *defaults, struct cli_args *args)
{
	struct cli_args missing = *defaults;
	enum cli_level level = c->command == MU_SBATCH ? CLI_SCRIPT : CLI_LINE;

	missing.count = 0;
	for (size_t i = 0; i < defaults->count; i++) {
		struct cli_given g = defaults->given[i];

		g.level = level;
		if (!cli_filter_option_given(args, g.option))
			missing.given[missing.count++] = g;
	}
	cli_args_append(args, &missing, level, NULL, 0, &c->arena);
	cli_args_order(args);
}

static int add_defaults(struct cli *c, struct cli_args *args, struct mu_err *err)
{
	struct cli_args defaults = {0};
	size_t count;
	char **names = cli_split(&c->arena, filter.plugins, &count);

	for (size_t i = 0; i < count; i++) {
		enum mu_cli_plugin plugin = mu_cli_plugin_named(names[i]);

		if (plugin == MU_CLI_LUA && call_script(c, CLI_SETUP_DEFAULTS, &defaults, err))
			return err->code;
		if (plugin == MU_CLI_USER_DEFAULTS &&
		    cli_user_defaults_read(c, command_name(c), filter.cluster, &defaults, err))
			return err->code;
	}
	add_missing(c, &defaults, args);
	return 0;
}

/* A step has its defaults from its job. */
static int filter_component(struct cli *c, struct cli_args *args, struct mu_err *err)
{
	if ((!is_step(c) && add_defaults(c, args, err)) || call_script(c, CLI_PRE_SUBMIT, args, err))
		return err->code;
	filter.components++;
	return 0;
}

int cli_filter_options(struct cli *c, struct cli_args *args, const char *script, struct mu_err *err)
{
	if (load(c, err))
		return err->code;
	filter.components = 0;
	filter.script_path = script;
	return filter.plugins ? filter_component(c, args, err) : 0;
}

int cli_filter_later_parts(struct cli *c, struct cli_part *parts, size_t count, struct mu_err *err)
{
	for (size_t i = 1; filter.plugins && i < count; i++) {
		if (!is_step(c))
			cli_parts_inherit(c, &parts[i - 1], 2);
		if (filter_component(c, &parts[i].args, err))
			return err->code;
	}
	return 0;
}

int cli_filter_parts(struct cli *c, struct cli_part *parts, size_t count, const char *script,
		     struct mu_err *err)
{
	if (cli_filter_options(c, &parts[0].args, script, err))
		return err->code;
	return cli_filter_later_parts(c, parts, count, err);
}

void cli_filter_submitted(struct cli *c, uint32_t job, uint32_t step)
{
	struct cli_args none = {0};

	filter.cli = c;
	filter.args = &none;
	for (uint32_t i = 0; filter.script && i < filter.components; i++)
		(void)filter.script->call(&(struct cli_script_call){CLI_POST_SUBMIT, i, job, step});
	filter.args = NULL;
}
