/* cli/submit/option_values.c: see option_values.h. */
#include "cli/submit/option_values.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cli/client/active_config.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/format/column.h"
#include "proto/config/conf.h"
#include "proto/layout/near.h"

static const char *const cpu_freq_words[] = {"Low",	     "Medium",	  "High",	 "Highm1",
					     "Conservative", "OnDemand",  "Performance", "PowerSave",
					     "SchedUtil",    "UserSpace", NULL};
static const char *const profile_words[] = {"Energy", "Lustre", "Network", "Task", NULL};

static bool is_number(const char *text, size_t len)
{
	return len && len < 10 && strspn(text, "0123456789") >= len;
}

/* The entry of WORDS that equals the LEN bytes of TEXT in any letter case, or NULL. */
static const char *find_word(const char *const *words, const char *text, size_t len)
{
	while (*words && (strlen(*words) != len || strncasecmp(*words, text, len) != 0))
		words++;
	return *words;
}

static int expected(const char *value, const char *what, struct mu_err *err)
{
	return mu_fail(err, MU_EINVAL, "\"%s\" (%s)", value, what);
}

/* "FREQUENCY[-FREQUENCY[:GOVERNOR]]" */
static int check_cpu_freq(struct cli_given *g, struct mu_arena *arena, struct mu_err *err)
{
	char *text = mu_arena_strdup(arena, g->value), *part = text;

	for (int parts = 0; parts < 3; parts++) {
		size_t len = strcspn(part, "-:");
		const char *word = find_word(cpu_freq_words, part, len);

		if (!word && !is_number(part, len))
			break;
		if (word)
			memcpy(part, word, len);
		if (!part[len]) {
			g->value = text;
			return 0;
		}
		part += len + 1;
	}
	return expected(g->value, "kilohertz, low, medium, high, highm1 or a governor, as P1[-P2[:P3]]", err);
}

static int check_profile(struct cli_given *g, struct mu_arena *arena, struct mu_err *err)
{
	const char *list = NULL;

	for (const char *const *word = profile_words; *word; word++) {
		if (strcasestr(g->value, *word) || strcasestr(g->value, "all"))
			list = list ? mu_arena_printf(arena, "%s,%s", list, *word) : *word;
	}
	if (strcasestr(g->value, "none"))
		list = "None";
	if (!list)
		return expected(g->value, "all, none, or a list of energy, lustre, network and task", err);
	g->value = list;
	return 0;
}

/* A list of "[TYPE=]VALUE", in which a value is a number or one of VALUES. */
static int check_pairs(const char *list, const char *const *types, const char *const *values,
		       const char *what, struct mu_err *err)
{
	for (const char *item = list; *item;) {
		size_t len = strcspn(item, ","), type_len = strcspn(item, ",=");
		size_t skip = type_len < len ? type_len + 1 : 0;

		if ((skip && !find_word(types, item, type_len)) ||
		    (!is_number(item + skip, len - skip) && !find_word(values, item + skip, len - skip)))
			return expected(list, what, err);
		item += len + (item[len] == ',');
	}
	return 0;
}

/* Turns "cores,verbose" into "verbose,cores": the nodes take a binding's flags only before its type. */
static const char *flags_first(const char *value, struct mu_arena *arena)
{
	static const char *const flags[] = {"verbose", "v",    "quiet",	 "q", "prefer",
					    "p",       "sort", "nosort", NULL};
	MU_CLEANUP(mu_buf_free) struct mu_buf front = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf back = {0};

	for (char *rest = mu_arena_strdup(arena, value); rest;) {
		const char *word = strsep(&rest, ",");

		mu_buf_printf(find_word(flags, word, strlen(word)) ? &front : &back, ",%s", word);
	}
	return front.len && back.len
		   ? mu_arena_printf(arena, "%s%s", (char *)front.data + 1, (char *)back.data)
		   : value;
}

static int check_binding(const struct cli_given *g, struct mu_arena *arena, struct mu_err *err)
{
	struct mu_near near = {0};
	int rc = (g->option->id == OPT_mem_bind ? mu_mem_bind_parse : mu_gpu_bind_parse)(g->value, arena,
											 &near, err);

	mu_bind_free(&near.list);
	return rc;
}

static int check_cpu_binding(const struct cli_given *g, struct mu_arena *arena, struct mu_err *err)
{
	struct mu_bind bind = {0};
	int rc = mu_bind_parse(g->value, arena, &bind, err);

	mu_bind_free(&bind);
	return rc;
}

int cli_ignored_signals(const char *list, struct mu_arena *arena, sigset_t *ret, struct mu_err *err)
{
	size_t count = 0;
	char **names = cli_split(arena, list, &count);
	sigset_t set;

	sigemptyset(&set);
	for (size_t i = 0; i < count; i++) {
		uint32_t number = 0;

		if (cli_signal_parse(names[i], &number, NULL) || number == SIGKILL || number == SIGSTOP)
			return expected(names[i], "names or numbers of signals other than KILL and STOP",
					err);
		sigaddset(&set, (int)number);
	}
	*ret = set;
	return 0;
}

static int check_value(unsigned command, struct cli_given *g, struct mu_arena *arena, struct mu_err *err)
{
	static const char *const none[] = {NULL},
				 *const sampled[] = {"task", "energy", "network", "filesystem", NULL},
				 *const clocks[] = {"memory", "graphics", NULL},
				 *const levels[] = {"low", "medium", "high", "highm1", "verbose", NULL};
	const char *batch_flag = strpbrk(g->value, "bB:");
	uint32_t signal = 0;
	int64_t sec = 0;

	switch (g->option->id) {
	case OPT_accel_bind:
		return strpbrk(g->value, "gnvGNV") ? 0 : expected(g->value, "g, n or v", err);
	case OPT_acctg_freq:
		return check_pairs(g->value, sampled, none, "task, energy, network or filesystem=SECONDS",
				   err);
	case OPT_cpu_bind_old:
		g->value = flags_first(g->value, arena);
		return 0;
	case OPT_cpu_bind:
		g->value = flags_first(g->value, arena);
		return g->level == CLI_LINE ? check_cpu_binding(g, arena, err) : 0;
	case OPT_cpu_freq:
		return check_cpu_freq(g, arena, err);
	case OPT_delay_boot:
		return mu_pause_parse(g->value, &sec, NULL) ? expected(g->value, "minutes", err) : 0;
	case OPT_gpu_bind:
		return check_binding(g, arena, err);
	case OPT_mem_bind:
		g->value = flags_first(g->value, arena);
		return check_binding(g, arena, err);
	case OPT_gpu_freq:
		return check_pairs(g->value, clocks, levels,
				   "[memory=]megahertz, low, medium, high or highm1", err);
	case OPT_ignore_signals:
		return cli_ignored_signals(g->value, arena, &(sigset_t){0}, err);
	case OPT_immediate:
	case OPT_kill_on_bad_exit:
	case OPT_msg_timeout:
	case OPT_relative:
	case OPT_resv_ports:
	case OPT_threads:
	case OPT_wait_step:
		return is_number(g->value, strlen(g->value))
			   ? 0
			   : mu_fail_cause(err, MU_EINVAL, MU_CAUSE_OPTION_NUMBER,
					   "Invalid numeric value \"%s\" for --%s.", g->value,
					   g->option->name);
	case OPT_kill_command:
		return cli_signal_parse(g->value, &signal, NULL)
			   ? expected(g->value, "a signal's name or number", err)
			   : 0;
	case OPT_profile:
		return check_profile(g, arena, err);
	case OPT_signal:
		return command != MU_SBATCH && batch_flag && *batch_flag != ':' && strchr(batch_flag, ':')
			   ? expected(g->value, "B: is for batch jobs only", err)
			   : 0;
	default:
		return 0;
	}
}

static bool both_given(const struct cli_args *args, int first, int second)
{
	const struct cli_given *a = cli_args_last(args, first), *b = cli_args_last(args, second);

	return a && b && a->level == b->level && a->level != CLI_ENVIRONMENT;
}

static bool tests_program(const struct cli *c)
{
	return getenv("SLURM_TEST_EXEC") ||
	       mu_list_has(c->conf.launch, mu_conf_words[MU_WORD_LaunchParameters_test_exec].name);
}

static int check_combinations(struct cli *c, const struct cli_args *args, struct mu_err *err)
{
	if (both_given(args, OPT_quiet, OPT_verbose))
		return mu_fail(err, MU_EINVAL, "don't specify both --verbose (-v) and --quiet (-Q)");
	if (both_given(args, OPT_relative, OPT_nodelist) || both_given(args, OPT_relative, OPT_exclude))
		return mu_fail(err, MU_EINVAL,
			       "-r,--relative not allowed with -w,--nodelist or -x,--exclude.");
	if (cli_args_written(args, OPT_exclusive) && cli_args_written(args, OPT_oversubscribe))
		return mu_fail_cause(err, MU_EINVAL, MU_CAUSE_OPTION_CONFLICT,
				     "--exclusive and --oversubscribe options are mutually exclusive");
	if (c->command == MU_SRUN && cli_args_on_line(args, OPT_exact) && cli_args_on_line(args, OPT_whole))
		return mu_fail(err, MU_EINVAL, "--exact and --whole are mutually exclusive.");
	if (c->command == MU_SRUN && tests_program(c) && args->word_count &&
	    !cli_args_has(args, OPT_multi_prog) && !cli_find_program(&c->arena, args->words[0]))
		return mu_fail_cause(err, MU_ENOENT, MU_CAUSE_NO_PROGRAM, "Can not execute %s",
				     args->words[0]);
	return 0;
}

void cli_join_plane(struct cli_args *args, struct mu_arena *arena)
{
	const char *size = getenv("SLURM_DIST_PLANESIZE");

	for (size_t i = 0; size && i < args->count; i++)
		if (args->given[i].option->id == OPT_distribution &&
		    strcasecmp(args->given[i].value, "plane") == 0)
			args->given[i].value = mu_arena_printf(arena, "plane=%s", size);
}

int cli_check_option_values(struct cli *c, struct cli_args *args, struct mu_err *err)
{
	cli_join_plane(args, &c->arena);
	for (size_t i = 0; i < args->count; i++) {
		struct cli_given *g = &args->given[i];

		if (g->value && *g->value && check_value(c->command, g, &c->arena, err))
			return cli_bad_value(g, err);
	}
	return check_combinations(c, args, err);
}

/* The nodes set the variables of the other options. */
void cli_export_options(unsigned command, const struct cli_args *args, cli_variable_fn set, void *arg)
{
	static const struct {
		unsigned commands;
		int option;
		const char *variable;
	} rows[] = {
	    {MU_SUBMITTERS, OPT_cpu_freq, "SLURM_CPU_FREQ_REQ"},
	    {MU_SBATCH, OPT_acctg_freq, "SLURM_ACCTG_FREQ"},
	    {MU_SBATCH | MU_SALLOC, OPT_profile, "SLURM_PROFILE"},
	    {MU_SALLOC, OPT_gpu_freq, "SLURM_GPU_FREQ"},
	    {MU_SALLOC, OPT_gpus_per_socket, "SLURM_GPUS_PER_SOCKET"},
	    {MU_SALLOC, OPT_ntasks_per_core, "SLURM_NTASKS_PER_CORE"},
	    {MU_SALLOC, OPT_ntasks_per_socket, "SLURM_NTASKS_PER_SOCKET"},
	    {MU_SALLOC, OPT_threads_per_core, "SLURM_THREADS_PER_CORE"},
	};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		const char *value = cli_args_value(args, rows[i].option);

		if (value && (rows[i].commands & command))
			set(arg, rows[i].variable, value);
	}
}

/* The seconds in "30" or "task=30,energy=10"; -1 if the list has none for tasks. */
static long task_interval(const char *list)
{
	const char *task = list ? strcasestr(list, "task=") : NULL;

	if (task)
		return strtol(task + strlen("task="), NULL, 10);
	return list && is_number(list, strcspn(list, ",")) ? strtol(list, NULL, 10) : -1;
}

int cli_check_against_config(struct cli *c, const Mu__JobSpec *spec, struct mu_err *err)
{
	long asked_sec = task_interval(spec->acctg_freq);
	bool specialized = spec->has_core_spec || spec->has_thread_spec;
	const Mu__ConfigRow *row = NULL;
	struct mu_err ignored = {0}; /* The submission reports a cluster that does not answer. */

	if ((asked_sec < 0 && !specialized) || muster_held_config(c, &row, &ignored))
		return 0;
	long site_sec = task_interval(mu_conf_JobAcctGatherFrequency(row->config));
	bool limited = spec->has_mem_node_mib || spec->has_mem_cpu_mib || spec->has_mem_gpu_mib ||
		       strcasestr(mu_conf_SelectTypeParameters(row->config), "memory");

	if (specialized && !mu_conf_AllowSpecResourcesUsage(row->config))
		cli_error(
		    c, "Ignoring %s since it's not allowed by configuration (AllowSpecResourcesUsage = No)",
		    spec->has_core_spec ? "-S" : "--thread-spec");
	if (limited && site_sec > 0 && (asked_sec == 0 || asked_sec > site_sec))
		return mu_fail(
		    err, MU_EINVAL,
		    "Invalid accounting frequency requested: a job with a memory limit must be sampled at "
		    "least every %ld s (JobAcctGatherFrequency)",
		    site_sec);
	return 0;
}
