/* cli/submit/spank.c: see spank.h. */
#include "cli/submit/spank.h"

#include <assert.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "cli/client/conf.h"
#include "cli/client/message.h"
#include "log/spank/env_list.h"
#include "log/spank/plugins.h"
#include "proto/value/spank_env.h"

static const int fatal_signals[] = {SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGABRT, SIGALRM};
enum { FATAL_SIGNALS = sizeof fatal_signals / sizeof *fatal_signals };

static struct {
	const struct cli *cli;
	unsigned timeout_sec;
	bool owes_exit, is_scrontab;
	char crash_text[256], timeout_text[256];
	struct sigaction saved[FATAL_SIGNALS];
} host;

static void on_fatal_signal(int number)
{
	const char *text = number == SIGALRM ? host.timeout_text : host.crash_text;

	(void)!write(STDERR_FILENO, text, strlen(text));
	_exit(1);
}

static void on_enter(const char *file, enum plugin_hook hook)
{
	(void)snprintf(host.crash_text, sizeof host.crash_text, "%s: error: spank: plugin %s crashed in %s\n",
		       host.cli->name, file, plugins_hook_name(hook));
	(void)snprintf(host.timeout_text, sizeof host.timeout_text,
		       "%s: error: spank: plugin %s exceeded MusterSpankTimeout=%u in %s\n", host.cli->name,
		       file, host.timeout_sec, plugins_hook_name(hook));
	(void)fflush(stdout);
	for (size_t i = 0; i < FATAL_SIGNALS; i++)
		sigaction(fatal_signals[i], &(struct sigaction){.sa_handler = on_fatal_signal},
			  &host.saved[i]);
	alarm(host.timeout_sec);
}

static void on_leave(void)
{
	alarm(0);
	for (size_t i = 0; i < FATAL_SIGNALS; i++)
		sigaction(fatal_signals[i], &host.saved[i], NULL);
}

static void on_log(enum plugin_log_level level, const char *text)
{
	const struct cli *c = host.cli;

	if (!c) /* from a destructor */
		return;
	if (level == PLUGIN_LOG_USER)
		cli_message(c, "%s\n", text);
	else if (level == PLUGIN_LOG_ERROR)
		cli_error(c, "%s", text);
	else if (!c->quiet && level <= PLUGIN_LOG_INFO + c->verbose)
		cli_say(c, "%s%s", level >= PLUGIN_LOG_DEBUG ? "debug:  " : "", text);
}

static const struct mu_option *option_rows(void)
{
	size_t count = 0;

	for (const struct plugin_option *o = plugins.options; o; o = o->next)
		count++;
	if (!count)
		return NULL;
	struct mu_option *rows = mu_arena_alloc(&plugins.arena, (count + 1) * sizeof *rows), *row = rows;

	for (const struct plugin_option *o = plugins.options; o; o = o->next, row++) {
		*row = (struct mu_option){
		    .id = OPT_COUNT + (int)(row - rows),
		    .commands = MU_SUBMITTERS,
		    .name = o->declared.name,
		    .kind = MU_KIND_OWN,
		    .field = "",
		    .env = mu_arena_printf(&plugins.arena, "SLURM_" MU_SPANK_PREFIX "%s", o->variable),
		    .metavar = o->declared.arginfo,
		    .help = o->declared.usage};
		if (o->declared.has_arg)
			row->arg = o->declared.has_arg == 1 ? MU_ARG_NEEDED : MU_ARG_MAYBE;
	}
	return rows;
}

/* Tools ask for the version on hosts that have no configuration. */
static bool asks_for_version(int argc, char **argv)
{
	return argc == 1 && (strcmp(argv[0], "--version") == 0 || strcmp(argv[0], "-V") == 0);
}

bool cli_spank_begin(struct cli *c, int argc, char **argv)
{
	const struct cli_conf *conf = &c->conf;
	struct mu_err err = {0};

	/* The command reports a bad configuration when it needs it. */
	if (!(c->command & (MU_SUBMITTERS | MU_SCRONTAB)) || asks_for_version(argc, argv) ||
	    cli_conf_load(c, &err) || !conf->spank.on)
		return true;
	struct plugstack stack = {.path = plugstack_path(conf->path, conf->spank.stack, &plugins.arena),
				  .text = conf->spank.text,
				  .plugin_dir = conf->spank.plugin_dir,
				  .admin = conf->slurm_user};

	host.cli = c;
	host.is_scrontab = c->command == MU_SCRONTAB;
	host.timeout_sec = conf->spank.timeout_sec;
	plugins.context = c->command == MU_SRUN ? S_CTX_LOCAL : S_CTX_ALLOCATOR;
	plugins.log = on_log;
	plugins.on_enter = on_enter;
	plugins.on_leave = on_leave;
	if (plugins_load(stack, &err) || plugins_call(PLUGIN_INIT, &err)) {
		cli_error(c, "%s", err.text);
		return false;
	}
	host.owes_exit = c->command != MU_SRUN;
	c->plugin_options = option_rows();
	return true;
}

void cli_spank_end(struct cli *c)
{
	struct mu_err err = {0};
	sigset_t child;

	/* salloc has blocked it. A shell that a plugin starts would hang in its wait command. */
	sigemptyset(&child);
	sigaddset(&child, SIGCHLD);
	if (host.owes_exit)
		sigprocmask(SIG_UNBLOCK, &child, NULL);
	if (host.owes_exit && plugins_call(PLUGIN_EXIT, &err))
		cli_error(c, "%s", err.text);
	host.cli = NULL;
}

static void record_option(const struct plugin_option *o)
{
	const char *entry = mu_arena_printf(&plugins.arena, MU_SPANK_PREFIX "%s", o->variable);

	if (o->given)
		entry =
		    mu_arena_printf(&plugins.arena, "%s=%s", entry, o->value ? o->value : MU_SPANK_NO_VALUE);
	plugins.control_env = env_list_put(plugins.control_env, entry, &plugins.arena);
}

static int take_option(const struct cli_given *g, struct mu_err *err)
{
	struct plugin_option *o = plugins.options;

	for (int id = OPT_COUNT; o && id < g->option->id; id++)
		o = o->next;
	assert(o);
	return plugins_set_option(
	    o, g->level == CLI_ENVIRONMENT ? plugins_option_value(&o->declared, (char *)g->value) : g->value,
	    err);
}

int cli_spank_take_options(struct cli_args *args, struct mu_err *err)
{
	if (!plugins.first)
		return 0;
	/* Later components inherit options, but the entries of a table do not. */
	for (struct plugin_option *o = plugins.options; o && host.is_scrontab; o = o->next)
		o->given = false;
	for (size_t i = 0; i < args->count; i++)
		if (args->given[i].option->id >= OPT_COUNT && take_option(&args->given[i], err))
			return err->code;
	for (const struct plugin_option *o = plugins.options; o; o = o->next)
		record_option(o);
	if (!host.is_scrontab && plugins_call(PLUGIN_INIT_POST_OPT, err))
		return err->code;
	host.owes_exit = true;
	args->plugins.env = plugins.control_env;
	return 0;
}

void cli_spank_export(const struct cli_args *args)
{
	for (char **entry = args->plugins.env; entry && *entry; entry++)
		putenv(mu_arena_printf(&plugins.arena, "SLURM_%s", *entry));
}
