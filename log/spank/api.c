/* log/spank/api.c: the functions that plugins call, except spank_get_item. See slurm/spank.h. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "log/spank/env_list.h"
#include "log/spank/plugins.h"
#include "proto/value/spank_env.h"

spank_context_t spank_context(void)
{
	return plugins.context;
}

int spank_remote(spank_t handle)
{
	return handle ? plugins.context == S_CTX_REMOTE : -1;
}

int spank_symbol_supported(const char *name)
{
	static const char prefix[] = "slurm_spank_";

	if (!name)
		return -1;
	for (enum plugin_hook hook = PLUGIN_INIT; hook < PLUGIN_HOOKS; hook++)
		if (strncmp(name, prefix, strlen(prefix)) == 0 &&
		    strcmp(name + strlen(prefix), plugins_hook_name(hook)) == 0)
			return 1;
	return 0;
}

spank_err_t spank_option_register(spank_t handle, struct spank_option *option)
{
	if (!handle || !option || !option->name || plugins.hook != PLUGIN_INIT)
		return ESPANK_BAD_ARG;
	return plugins_add_option(handle, option);
}

spank_err_t spank_option_getopt(spank_t handle, struct spank_option *option, char **ret_value)
{
	enum plugin_hook hook = plugins.hook;

	if (!handle || !option || !option->name || (option->has_arg && !ret_value))
		return ESPANK_BAD_ARG;
	if (hook <= PLUGIN_INIT_POST_OPT || hook == PLUGIN_TASK_POST_FORK || hook == PLUGIN_EXIT ||
	    hook == PLUGIN_SLURMD_EXIT)
		return ESPANK_NOT_AVAIL;
	const char *variable = plugins_option_variable(handle, option->name);
	char *text = env_list_get(plugins.control_env,
				  mu_arena_printf(&plugins.arena, MU_SPANK_PREFIX "%s", variable));

	if (ret_value)
		*ret_value =
		    text ? plugins_option_value(option, mu_arena_strdup(&plugins.arena, text)) : NULL;
	return text ? ESPANK_SUCCESS : ESPANK_ERROR;
}

static spank_err_t get_variable(char *const *list, const char *name, char *out, int size)
{
	const char *value = env_list_get(list, name);

	if (size < 0 || (size && !out))
		return ESPANK_BAD_ARG;
	if (!value)
		return ESPANK_ENV_NOEXIST;
	return snprintf(out, (size_t)size, "%s", value) < size ? ESPANK_SUCCESS : ESPANK_NOSPACE;
}

static spank_err_t check_job_variable(spank_t handle, const char *name)
{
	if (!handle || !name || strchr(name, '='))
		return ESPANK_BAD_ARG;
	return plugins.context == S_CTX_REMOTE ? ESPANK_SUCCESS : ESPANK_NOT_REMOTE;
}

spank_err_t spank_getenv(spank_t handle, const char *name, char *out, int size)
{
	spank_err_t rc = check_job_variable(handle, name);

	return rc ? rc : get_variable(plugins.job.env, name, out, size);
}

spank_err_t spank_setenv(spank_t handle, const char *name, const char *value, int overwrite)
{
	spank_err_t rc = value ? check_job_variable(handle, name) : ESPANK_BAD_ARG;

	if (rc)
		return rc;
	if (!overwrite && env_list_get(plugins.job.env, name))
		return ESPANK_ENV_EXISTS;
	plugins.job.env = env_list_put(plugins.job.env, mu_arena_printf(&plugins.arena, "%s=%s", name, value),
				       &plugins.arena);
	return ESPANK_SUCCESS;
}

spank_err_t spank_unsetenv(spank_t handle, const char *name)
{
	spank_err_t rc = check_job_variable(handle, name);

	if (!rc)
		plugins.job.env = env_list_put(plugins.job.env, name, &plugins.arena);
	return rc;
}

static spank_err_t check_control_variable(spank_t handle, const char *name)
{
	if (!handle || !name || strchr(name, '='))
		return ESPANK_BAD_ARG;
	if (plugins.context == S_CTX_REMOTE)
		return ESPANK_NOT_LOCAL;
	return plugins.context == S_CTX_SLURMD ? ESPANK_NOT_AVAIL : ESPANK_SUCCESS;
}

static const char *control_name(const char *name)
{
	return mu_arena_printf(&plugins.arena, MU_SPANK_PREFIX "%s", name);
}

spank_err_t spank_job_control_getenv(spank_t handle, const char *name, char *out, int size)
{
	spank_err_t rc = size > 0 ? check_control_variable(handle, name) : ESPANK_BAD_ARG;

	return rc ? rc : get_variable(plugins.control_env, control_name(name), out, size);
}

spank_err_t spank_job_control_setenv(spank_t handle, const char *name, const char *value, int overwrite)
{
	spank_err_t rc = value ? check_control_variable(handle, name) : ESPANK_BAD_ARG;

	if (rc)
		return rc;
	const char *entry = mu_arena_printf(&plugins.arena, "%s=%s", control_name(name), value);

	if (!mu_spank_entry_valid(entry))
		return ESPANK_BAD_ARG;
	/* Slurm 24.11 reports success when it keeps the old value. */
	if (overwrite || !env_list_get(plugins.control_env, entry))
		plugins.control_env = env_list_put(plugins.control_env, entry, &plugins.arena);
	return ESPANK_SUCCESS;
}

spank_err_t spank_job_control_unsetenv(spank_t handle, const char *name)
{
	spank_err_t rc = check_control_variable(handle, name);

	if (!rc)
		plugins.control_env = env_list_put(plugins.control_env, control_name(name), &plugins.arena);
	return rc;
}

spank_err_t spank_prepend_task_argv(spank_t handle, int argc, const char *argv[])
{
	if (!handle || !argv || argc < 0)
		return ESPANK_BAD_ARG;
	if (plugins.hook != PLUGIN_TASK_INIT && plugins.hook != PLUGIN_TASK_INIT_PRIVILEGED)
		return ESPANK_NOT_TASK;
	size_t old = env_list_count(plugins.job.argv), count = 0;
	char **words = (char **)mu_arena_alloc(&plugins.arena, ((size_t)argc + old + 1) * sizeof *words);

	for (int i = 0; i < argc && argv[i]; i++)
		words[count++] = mu_arena_strdup(&plugins.arena, argv[i]);
	for (size_t i = 0; i < old; i++)
		words[count++] = plugins.job.argv[i];
	plugins.job.argv = words;
	return ESPANK_SUCCESS;
}

char *slurm_strerror(int code)
{
	static char *const texts[] = {
	    "Generic error",
	    "Bad argument",
	    "Not in task context",
	    "Environment variable exists",
	    "No such environment variable",
	    "Buffer too small",
	    "Valid only in remote context",
	    "Id/PID does not exist on this node",
	    "Lookup by PID requested, but no tasks running",
	    "Item not available from this callback",
	    "Valid only in local or allocator context",
	};

	if (code >= ESPANK_ERROR && code <= ESPANK_NOT_LOCAL)
		return texts[code - ESPANK_ERROR];
	return code ? strerror(code) : "No error";
}

const char *spank_strerror(spank_err_t code)
{
	return slurm_strerror((int)code);
}

__attribute__((format(printf, 2, 0))) static void log_message(enum plugin_log_level level, const char *format,
							      va_list args)
{
	int saved = errno;
	char *text = NULL;

	if (vasprintf(&text, format, args) >= 0) {
		plugins.log(level, text);
		free(text);
	}
	errno = saved;
}

#define LOG_FUNCTION(name, level)                 \
	void name(const char *format, ...)        \
	{                                         \
		va_list args;                     \
		va_start(args, format);           \
		log_message(level, format, args); \
		va_end(args);                     \
	}
LOG_FUNCTION(slurm_spank_log, PLUGIN_LOG_USER)
LOG_FUNCTION(slurm_error, PLUGIN_LOG_ERROR)
LOG_FUNCTION(slurm_info, PLUGIN_LOG_INFO)
LOG_FUNCTION(slurm_verbose, PLUGIN_LOG_VERBOSE)
LOG_FUNCTION(slurm_debug, PLUGIN_LOG_DEBUG)
LOG_FUNCTION(slurm_debug2, PLUGIN_LOG_DEBUG + 1)
LOG_FUNCTION(slurm_debug3, PLUGIN_LOG_DEBUG + 2)

/* Plugins also call it by this name. As in Slurm, it hides glibc's function, which takes other arguments. */
void error(const char *format, ...) __attribute__((alias("slurm_error"), format(printf, 1, 2)));
