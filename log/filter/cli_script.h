/* log/filter/cli_script.h: between a command and the module that runs cli_filter.lua in its process.
 *
 * The command loads the module only if the site has such a script, so it does not link Lua. There is one module for
 * each version of Lua. A process runs one script, on one thread. */
#ifndef LOG_FILTER_CLI_SCRIPT_H
#define LOG_FILTER_CLI_SCRIPT_H

#include <stdbool.h>
#include <stdint.h>

#include "log/os/diag.h"
#include "proto/base/buf.h"
#include "proto/base/err.h"

#define CLI_SCRIPT_SYMBOL "muster_cli_script"

struct cli_script_plugin_option {
	const char *plugin, *name, *value;
};

/* What the command provides. Results are borrowed. */
struct cli_script_host {
	const char *(*get)(const char *name); /* NULL stands for nil */
	void (*set)(const char *name, const char *value);
	const char *const *(*argv)(void);				/* terminated by NULL */
	const struct cli_script_plugin_option *(*plugin_options)(void); /* up to one without a name */
	const char *(*options_json)(void);
	const char *(*environment_json)(void);
	void (*log)(enum diag_level level, const char *text);
};

enum cli_script_hook { CLI_SETUP_DEFAULTS, CLI_PRE_SUBMIT, CLI_POST_SUBMIT };

struct cli_script_call {
	enum cli_script_hook hook;
	uint32_t component, job, step;
};

struct cli_script {
	/* Runs the top level of the file at PATH, or of TEXT if that has data. HOST must outlive the script. */
	int (*load)(const struct cli_script_host *host, const char *path, const char *cluster,
		    struct mu_view text, struct mu_err *err);
	/* False if the function has returned an error code. As in Slurm, a Lua error is only logged. */
	bool (*call)(const struct cli_script_call *call);
};

extern const struct cli_script muster_cli_script __attribute__((visibility("default")));

#endif
