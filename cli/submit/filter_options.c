/* cli/submit/filter_options.c: see filter_options.h. The forms are those that scripts get from Slurm 24.11. */
#include "cli/submit/filter_options.h"

#include <ctype.h>
#include <inttypes.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/host.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/submit/submitter.h"
#include "proto/config/keys.h"
#include "proto/schema/spec.pb-c.h"

#define ROWS(table) (sizeof(table) / sizeof *(table))

/* Without a row, a flag is "unset", another option is nil, and one of another command is "invalid-context". */
static const struct unset_text {
	unsigned commands;
	const char *value, *names;
} unset_texts[] = {
    {MU_SUBMITTERS, "-2",
     "cores-per-socket,nice,ntasks-per-core,ntasks-per-gpu,ntasks-per-node,ntasks-per-socket,sockets-per-"
     "node,"
     "tasks-per-node,threads-per-core"},
    {MU_SUBMITTERS, "0", "cpus-per-gpu,cpus-per-task,immediate,priority,quiet,verbose"},
    {MU_SUBMITTERS, "unset",
     "core-spec,exclusive,extra-node-info,gres-flags,kill-on-invalid-dep,mem-bind,no-kill,oom-kill-step,resv-"
     "ports,"
     "segment,switches,thread-spec,x11"},
    {MU_SUBMITTERS, "Unknown", "begin,deadline"},
    {MU_SUBMITTERS, "99", "gid,uid"},
    {MU_SUBMITTERS, "NONE", "mail-type"},
    {MU_SUBMITTERS, "-1", "mincpus"},
    {MU_SUBMITTERS, "1-0", "nodes"},
    {MU_SUBMITTERS, "1", "ntasks"},
    {MU_SUBMITTERS, "NotSet", "profile"},
    {MU_SUBMITTERS, "0@0", "signal"},
    {MU_SBATCH | MU_SALLOC, "65534", "wait-all-nodes"},
    {MU_SBATCH, "unset", "requeue"},
    {MU_SALLOC, "bell-after-delay", "bell,no-bell"},
    {MU_SALLOC, "0", "kill-command"},
    {MU_SRUN, "unset", "external-launcher,jobid"},
    {MU_SRUN, "invalid-context", "parsable,wait"},
    {MU_SRUN, "-2", "kill-on-bad-exit,relative"},
    {MU_SRUN, "/lib,/usr/lib,/lib64,/usr/lib64", "bcast-exclude"},
    {MU_SRUN, "none", "compress"},
    {MU_SRUN, "10", "msg-timeout"},
    {MU_SRUN, "error", "slurmd-debug"},
    {MU_SRUN, "60", "threads"},
    {MU_SRUN, "0", "treewidth"},
    {MU_SUBMITTERS, NULL, "error,get-user-env,input,jobid,kill-command,kill-on-bad-exit,open-mode,output"},
};

/* Of an option that is given without a value. The others are "set". */
static const char *const bare_values[OPT_COUNT] = {
    [OPT_bell] = "bell-always",
    [OPT_exclusive] = "exclusive",
    [OPT_get_user_env] = "0",
    [OPT_immediate] = "1",
    [OPT_kill_command] = "TERM",
    [OPT_kill_on_bad_exit] = "1",
    [OPT_nice] = "100",
    [OPT_no_bell] = "bell-never",
    [OPT_no_requeue] = "no-requeue",
    [OPT_oom_kill_step] = "1",
    [OPT_oversubscribe] = "oversubscribe",
    [OPT_propagate] = "ALL",
    [OPT_pty] = "",
    [OPT_quiet] = "1",
    [OPT_requeue] = "requeue",
    [OPT_resv_ports] = "0",
    [OPT_x11] = "all",
};

const struct mu_option *cli_filter_option_named(unsigned command, const char *name)
{
	const struct mu_option *of_other = NULL;

	for (const struct mu_option *o = mu_options; o < mu_options + OPT_COUNT; o++) {
		if (!(o->commands & MU_SUBMITTERS) || strcmp(o->name, name) != 0)
			continue;
		if (o->commands & command)
			return o;
		of_other = o;
	}
	return of_other;
}

static int twin_of(int id)
{
	static const int pairs[][2] = {{OPT_bell, OPT_no_bell},
				       {OPT_cpu_bind, OPT_cpu_bind_old},
				       {OPT_exclusive, OPT_oversubscribe},
				       {OPT_ntasks_per_node, OPT_tasks_per_node},
				       {OPT_requeue, OPT_no_requeue}};

	for (size_t i = 0; i < ROWS(pairs); i++) {
		if (pairs[i][0] == id)
			return pairs[i][1];
		if (pairs[i][1] == id)
			return pairs[i][0];
	}
	return id;
}

const struct cli_given *cli_filter_option_given(const struct cli_args *args, const struct mu_option *option)
{
	const struct cli_given *found = NULL;
	int twin = twin_of(option->id);

	for (const struct cli_given *g = args->given; g < args->given + args->count; g++)
		if ((g->option->id == option->id || g->option->id == twin) &&
		    (!found || g->level >= found->level))
			found = g;
	return found;
}

/* ---- reading ---- */

static const char *span_text(const char *value, struct mu_arena *arena)
{
	char text[32];
	int64_t sec;

	if (mu_span_parse(value, &sec, NULL))
		return value;
	if (sec <= 0)
		return "UNLIMITED";
	mu_span_print((sec + 59) / 60 * 60, 0, text);
	return mu_arena_strdup(arena, text);
}

static const char *memory_text(const char *value, struct mu_arena *arena)
{
	const char *unit = "MGTP";
	uint64_t size;

	if (mu_mem_parse(value, &size, NULL))
		return value;
	if (!size)
		return "0?";
	if (size % 1024)
		return mu_arena_printf(arena, "%" PRIu64, size);
	for (; size % 1024 == 0 && unit[1]; unit++)
		size /= 1024;
	return mu_arena_printf(arena, "%" PRIu64 "%c", size, *unit);
}

static const char *date_text(const char *value, struct mu_arena *arena)
{
	char text[32];
	int64_t usec;

	if (mu_date_parse(value, cli_now_usec(), 1, &cli_zone, &usec, NULL))
		return value;
	mu_date_print(usec, &cli_zone, text);
	return mu_arena_strdup(arena, text);
}

static const char *gres_text(const char *value, struct mu_arena *arena)
{
	const char *text = "";
	size_t count;
	char **items = cli_split(arena, value, &count);

	if (mu_list_has(value, "none"))
		return value;
	for (size_t i = 0; i < count; i++) {
		bool has_prefix = strncmp(items[i], "gres/", strlen("gres/")) == 0;

		text = mu_arena_printf(arena, "%s,%s%s", text, has_prefix ? "" : "gres/", items[i]);
	}
	return *text ? text + 1 : text;
}

static const char *nodes_text(const char *value)
{
	const char *dash = strchr(value, '-');
	size_t len = dash ? (size_t)(dash - value) : 0;

	return len && strlen(dash + 1) == len && strncmp(value, dash + 1, len) == 0 ? dash + 1 : value;
}

/* Repeated options add up. */
static const char *mail_text(const struct cli_args *args, struct mu_arena *arena)
{
	static const struct {
		const char *name;
		bool is_in_all;
	} types[] = {{"ARRAY_TASKS", false},   {"INVALID_DEPEND", true},
		     {"BEGIN", true},	       {"END", true},
		     {"FAIL", true},	       {"REQUEUE", true},
		     {"STAGE_OUT", true},      {"TIME_LIMIT_50", false},
		     {"TIME_LIMIT_80", false}, {"TIME_LIMIT_90", false},
		     {"TIME_LIMIT", false}};
	const char *given = "", *text = "";

	for (size_t i = 0; i < args->count; i++)
		if (args->given[i].option->id == OPT_mail_type)
			given = mu_arena_printf(arena, "%s,%s", given, args->given[i].value);
	for (size_t i = 0; i < ROWS(types); i++)
		if (mu_list_has(given, types[i].name) || (types[i].is_in_all && mu_list_has(given, "ALL")))
			text = mu_arena_printf(arena, "%s,%s", text, types[i].name);
	return *text && !mu_list_has(given, "NONE") ? text + 1 : "NONE";
}

static const char *given_text(struct cli *c, const struct cli_args *args, const struct cli_given *g)
{
	int id = g->option->id;

	if (id == OPT_verbose)
		return mu_arena_printf(&c->arena, "%u", c->verbose);
	if (!g->value)
		return bare_values[id] ? bare_values[id] : "set";
	if (g->option->kind == MU_KIND_SPAN || id == OPT_delay_boot)
		return span_text(g->value, &c->arena);
	if (g->option->kind == MU_KIND_MEMORY)
		return memory_text(g->value, &c->arena);
	if (g->option->kind == MU_KIND_DATE)
		return date_text(g->value, &c->arena);
	switch (id) {
	case OPT_chdir:
		return cli_absolute_path(&c->arena, g->value);
	case OPT_gres:
		return gres_text(g->value, &c->arena);
	case OPT_mail_type:
		return mail_text(args, &c->arena);
	case OPT_no_kill:
		return mu_list_has("off,no", g->value) ? "unset" : "set";
	case OPT_nodes:
		return nodes_text(g->value);
	case OPT_open_mode:
		return mu_arena_printf(&c->arena, "%c", tolower((unsigned char)*g->value));
	default:
		return g->value;
	}
}

/* -B SOCKETS:CORES:THREADS gives three other options their values. */
static const char *part_of_node_info(const struct cli_args *args, int id, struct mu_arena *arena)
{
	static const int parts[] = {OPT_sockets_per_node, OPT_cores_per_socket, OPT_threads_per_core};
	const char *value = cli_args_value(args, OPT_extra_node_info);
	char *rest = value ? mu_arena_strdup(arena, value) : NULL;

	for (size_t i = 0; rest && i < ROWS(parts); i++) {
		const char *part = strsep(&rest, ":");

		if (parts[i] == id && isdigit((unsigned char)*part))
			return part;
	}
	return NULL;
}

static const char *unset_text_of(unsigned command, const struct mu_option *option)
{
	for (const struct unset_text *p = unset_texts; p < unset_texts + ROWS(unset_texts); p++)
		if (p->commands & command && mu_list_has(p->names, option->name))
			return p->value;
	if (!(option->commands & command))
		return "invalid-context";
	return option->arg == MU_ARG_NONE ? "unset" : NULL;
}

const char *cli_filter_option_get(struct cli *c, const struct cli_args *args, const struct mu_option *option)
{
	const struct cli_given *given = cli_filter_option_given(args, option);
	const char *part = part_of_node_info(args, option->id, &c->arena);
	char here[PATH_MAX];

	if (given)
		return given_text(c, args, given);
	if (part)
		return part;
	if (option->id == OPT_chdir && c->command != MU_SALLOC && getcwd(here, sizeof here))
		return mu_arena_strdup(&c->arena, here);
	return unset_text_of(c->command, option);
}

/* ---- writing ---- */

static int check_time_or_size(struct cli *c, const struct mu_option *option, const char *value,
			      struct mu_err *err)
{
	Mu__JobSpec spec = MU__JOB_SPEC__INIT;

	if (option->kind != MU_KIND_SPAN && option->kind != MU_KIND_MEMORY && option->kind != MU_KIND_DATE)
		return 0;
	return cli_field_set(&spec.base, option, value, &c->arena, err);
}

/* A flag is set by any value. */
static bool takes_value(const struct mu_option *option, const char *value)
{
	if (option->arg != MU_ARG_MAYBE)
		return option->arg == MU_ARG_NEEDED;
	if (option->id == OPT_pty || !*value || strcmp(value, "set") == 0 || strcmp(value, option->name) == 0)
		return false;
	return option->id != OPT_requeue || strcmp(value, "expedite") == 0;
}

void cli_filter_option_set(struct cli *c, struct cli_args *args, const char *name, const char *value)
{
	const struct mu_option *option = cli_filter_option_named(c->command, name);
	struct mu_err err = {0};

	if (!option || !(option->commands & c->command))
		return;
	if (option->id == OPT_exclusive && strcmp(value, mu_options[OPT_oversubscribe].name) == 0)
		option = &mu_options[OPT_oversubscribe];
	char *word = mu_arena_printf(&c->arena, "--%s", option->name);

	if (takes_value(option, value))
		word = mu_arena_printf(&c->arena, "%s=%s", word, value);
	if (check_time_or_size(c, option, value, &err) ||
	    cli_args_words(args, c->command, CLI_LINE, &word, 1, false, &c->arena, &err))
		cli_error(c, "%s", err.text);
}
