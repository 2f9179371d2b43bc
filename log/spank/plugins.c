/* log/spank/plugins.c: see plugins.h. */
#include "log/spank/plugins.h"

#include <ctype.h>
#include <dlfcn.h>
#include <gnu/lib-names.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "log/client/plugin_file.h"
#include "proto/value/spank_env.h"

struct plugins plugins;

const char *plugins_hook_name(enum plugin_hook hook)
{
	static const char *const names[PLUGIN_HOOKS] = {
	    [PLUGIN_LOAD] = "its constructor",
	    [PLUGIN_OPTION] = "an option's callback",
	    [PLUGIN_INIT] = "init",
	    [PLUGIN_INIT_POST_OPT] = "init_post_opt",
	    [PLUGIN_JOB_PROLOG] = "job_prolog",
	    [PLUGIN_LOCAL_USER_INIT] = "local_user_init",
	    [PLUGIN_USER_INIT] = "user_init",
	    [PLUGIN_TASK_INIT_PRIVILEGED] = "task_init_privileged",
	    [PLUGIN_TASK_POST_FORK] = "task_post_fork",
	    [PLUGIN_TASK_INIT] = "task_init",
	    [PLUGIN_TASK_EXIT] = "task_exit",
	    [PLUGIN_EXIT] = "exit",
	    [PLUGIN_JOB_EPILOG] = "job_epilog",
	    [PLUGIN_SLURMD_EXIT] = "slurmd_exit",
	};

	return hook < PLUGIN_HOOKS ? names[hook] : "a callback";
}

static void enter(const struct spank_handle *plugin, enum plugin_hook hook)
{
	plugins.hook = hook;
	plugins.on_enter(plugin->file, hook);
}

static void log_error(void *arg, const char *message)
{
	plugins.log(PLUGIN_LOG_ERROR, mu_arena_printf(&plugins.arena, "spank: %s", message));
}

const char *plugins_option_variable(const struct spank_handle *plugin, const char *option)
{
	char *name = mu_arena_printf(&plugins.arena, MU_SPANK_OPTION "%s_%s", plugin->name, option);

	for (char *p = name; *p; p++)
		if (!isalnum((unsigned char)*p))
			*p = '_';
	return name;
}

char *plugins_option_value(const struct spank_option *option, char *text)
{
	return !option->has_arg || (option->has_arg == 2 && strcmp(text, MU_SPANK_NO_VALUE) == 0) ? NULL
												  : text;
}

spank_err_t plugins_add_option(struct spank_handle *plugin, const struct spank_option *option)
{
	struct plugin_option **at = &plugins.options;

	if (strlen(option->name) > SPANK_OPTION_MAXLEN)
		return ESPANK_NOSPACE;
	for (; *at; at = &(*at)->next) {
		if (strcmp((*at)->declared.name, option->name) != 0)
			continue;
		if ((*at)->plugin != plugin)
			log_error(NULL,
				  mu_arena_printf(&plugins.arena,
						  "--%s of %s is ignored, because %s has that option too",
						  option->name, plugin->file, (*at)->plugin->file));
		return ESPANK_SUCCESS;
	}
	struct plugin_option added = {
	    .plugin = plugin, .declared = *option, .variable = plugins_option_variable(plugin, option->name)};

	added.declared.name = mu_arena_strdup(&plugins.arena, option->name);
	added.declared.arginfo = mu_arena_strdup(&plugins.arena, option->arginfo ? option->arginfo : "");
	added.declared.usage = mu_arena_strdup(&plugins.arena, option->usage ? option->usage : "");
	*at = mu_arena_dup(&plugins.arena, &added, sizeof added);
	return ESPANK_SUCCESS;
}

int plugins_set_option(struct plugin_option *option, const char *value, struct mu_err *err)
{
	option->given = true;
	option->value = mu_arena_strdup(&plugins.arena, value);
	if (!option->declared.cb)
		return 0;
	enter(option->plugin, PLUGIN_OPTION);
	/* Another copy, because plugins keep the pointer, and some split the text in place. */
	int rc = option->declared.cb(option->declared.val, mu_arena_strdup(&plugins.arena, value),
				     plugins.context == S_CTX_REMOTE);

	plugins.on_leave();
	return rc ? mu_fail(err, MU_ESYNTAX, "Invalid --%s argument: %s", option->declared.name,
			    value ? value : MU_SPANK_NO_VALUE)
		  : 0;
}

/* plugin_version is not compared, so that plugins built for other Slurm releases load too. */
static int load(const struct plugstack *stack, const struct plugstack_entry *entry, struct mu_err *err)
{
	struct spank_handle plugin = {.entry = entry}, **at = &plugins.first;
	struct plugin_file file = {0};
	int rc = plugin_file_find(stack, entry, &file, err);

	if (rc)
		return rc;
	plugin.file = strrchr(file.path, '/') + 1;
	enter(&plugin, PLUGIN_LOAD);
	plugin.library = dlopen(file.path, file.obsolete ? RTLD_LAZY : RTLD_NOW);
	plugins.on_leave();
	plugin.name = plugin.library ? dlsym(plugin.library, "plugin_name") : NULL;
	if (!plugin.name)
		return mu_fail(err, MU_EINVAL, "%s: %s", plugin.file, dlerror());
	while (*at)
		at = &(*at)->next;
	*at = mu_arena_dup(&plugins.arena, &plugin, sizeof plugin);
	if (plugins.context != S_CTX_ALLOCATOR)
		for (const struct spank_option *o = dlsym(plugin.library, "spank_options"); o && o->name; o++)
			plugins_add_option(*at, o);
	return 0;
}

int plugins_load(struct plugstack stack, struct mu_err *err)
{
	stack.arena = &plugins.arena;
	stack.on_bad_line = log_error;
	if (geteuid() != 0)
		stack.admin = NULL;
	if (plugstack_read(&stack, err))
		return mu_wrap(err, "spank");
	if (stack.first) /* Slurm's programs link it, so plugins may omit -lm. */
		(void)dlopen(LIBM_SO, RTLD_NOW | RTLD_GLOBAL);
	for (const struct plugstack_entry *entry = stack.first; entry; entry = entry->next) {
		struct mu_err cause = {0};

		if (load(&stack, entry, &cause) == 0)
			continue;
		if (entry->required)
			return mu_fail(err, cause.code, "spank: %s (required at %s)", cause.text,
				       entry->where);
		log_error(NULL,
			  mu_arena_printf(&plugins.arena, "%s (optional at %s)", cause.text, entry->where));
	}
	return 0;
}

int plugins_call(enum plugin_hook hook, struct mu_err *err)
{
	char symbol[64];

	(void)snprintf(symbol, sizeof symbol, "slurm_spank_%s", plugins_hook_name(hook));
	for (struct spank_handle *plugin = plugins.first; plugin; plugin = plugin->next) {
		spank_f *callback = (spank_f *)dlsym(plugin->library, symbol);

		if (!callback)
			continue;
		enter(plugin, hook);
		int rc = callback(plugin, plugin->entry->argc, plugin->entry->argv);

		plugins.on_leave();
		if (!rc)
			continue;
		bool required = plugin->entry->required;
		const char *text = mu_arena_printf(
		    &plugins.arena, "spank: %s plugin %s: %s() failed with rc=%d",
		    required ? "required" : "optional", plugin->file, plugins_hook_name(hook), rc);

		/* Slurm 24.11 only reports a positive result, although spank(8) says "non-zero". */
		if (required && rc < 0)
			return mu_fail(err, MU_EINVAL, "%s", text);
		plugins.log(required ? PLUGIN_LOG_ERROR : PLUGIN_LOG_VERBOSE, text);
	}
	return 0;
}
