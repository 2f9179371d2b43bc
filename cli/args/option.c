/* cli/args/option.c: see option.h. */
#include "cli/args/option.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "cli/args/help.h"
#include "cli/args/list_value.h"
#include "cli/args/settings.h"
#include "cli/client/active_config.h"
#include "cli/client/ask.h"
#include "cli/client/caller.h"
#include "cli/client/cli.h"
#include "cli/client/clusters.h"
#include "cli/client/conf.h"
#include "cli/client/host.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "proto/config/keys.h"
#include "proto/schema/fields.h"
#include "proto/value/array.h"
#include "proto/value/depend.h"
#include "proto/value/hostlist.h"
#include "proto/schema/pb.h"

static void add(struct cli_args *args, const struct mu_option *option, const char *value,
		enum cli_level level, struct mu_arena *arena)
{
	if (args->count == CLI_GIVEN_MAX)
		return;
	if (option->id == OPT_list_job_name) /* It must override the variables of --name too. */
		option = &mu_options[OPT_list_name];
	if (args->count == args->cap) {
		size_t cap = args->cap ? args->cap * 2 : 32;
		struct cli_given *more = mu_arena_alloc(arena, cap * sizeof *more);

		if (args->count)
			memcpy(more, args->given, args->count * sizeof *more);
		args->given = more;
		args->cap = cap;
	}
	args->given[args->count++] = (struct cli_given){option, cli_list_value(option, value, arena), level};
}

static const struct mu_option *by_letter(unsigned command, char letter)
{
	for (int i = 0; i < OPT_COUNT; i++) {
		if ((mu_options[i].commands & command) && mu_options[i].letter == letter)
			return &mu_options[i];
	}
	return NULL;
}

static const struct mu_option *by_alias(unsigned command, const char *name, size_t len, bool whole)
{
	for (const struct mu_option_alias *a = mu_option_aliases; a->name; a++) {
		if ((a->commands & command) && strncmp(a->name, name, len) == 0 && !(whole && a->name[len]))
			return &mu_options[a->id];
	}
	return NULL;
}

/* NAME of length LEN, whole or a unique beginning. Aliases, refused options and those that Slurm lacks make no
 * beginning of another option ambiguous. */
static int by_name(const struct mu_option *of_plugins, unsigned command, const char *name, size_t len,
		   const struct mu_option **ret, struct mu_err *err)
{
	const struct mu_option *found = by_alias(command, name, len, true),
			       *fallback = by_alias(command, name, len, false);
	struct mu_buf list MU_CLEANUP(mu_buf_free) = {0};
	const struct mu_option *not_added = NULL;
	int matches = 0, matches_not_added = 0;

	if (found) {
		*ret = found;
		return 0;
	}
	for (int i = 0; i < OPT_COUNT || (of_plugins && of_plugins[i - OPT_COUNT].name); i++) {
		const struct mu_option *o = i < OPT_COUNT ? &mu_options[i] : &of_plugins[i - OPT_COUNT];

		if (!(o->commands & command) || strncmp(o->name, name, len) != 0 || cli_option_replaced(o, of_plugins))
			continue;
		if (!o->name[len]) {
			*ret = o;
			return 0;
		}
		if (o->kind == MU_KIND_REFUSED) {
			fallback = fallback ? fallback : o;
			continue;
		}
		/* Two spellings of one field are no ambiguity. */
		if (found && o->kind == found->kind && *o->field && strcmp(o->field, found->field) == 0)
			continue;
		mu_buf_printf(&list, " '--%s'", o->name);
		found = o;
		matches++;
		if (!(o->added_to & command)) {
			not_added = o;
			matches_not_added++;
		}
	}
	if (matches_not_added == 1) {
		*ret = not_added;
		return 0;
	}
	if (matches == 0 && !fallback)
		return mu_fail_cause(err, MU_ESYNTAX, MU_CAUSE_UNKNOWN_OPTION, "unrecognized option '--%s'", name);
	if (matches > 1)
		return mu_fail(err, MU_ESYNTAX, "option '--%.*s' is ambiguous; possibilities:%s", (int)len,
			       name, (char *)list.data);
	*ret = found ? found : fallback;
	return 0;
}

static int refuse(const struct mu_option *o, struct mu_err *err)
{
	if (o->kind == MU_KIND_REFUSED)
		return mu_fail(err, MU_EDISABLED, "--%s is not supported: %s", o->name, o->help);
	return 0;
}

static bool begins_with_digit(const char *word)
{
	return word && word[0] >= '0' && word[0] <= '9';
}

static bool looks_like_ids(const char *word)
{
	return begins_with_digit(word) || word[0] == 's'; /* s begins a SLUID */
}

/* One "--name" or "--name=value"; *I is its place in WORDS and moves on when the next word is the value. */
static int read_long(struct cli_args *args, unsigned command, enum cli_level level, char *const *words,
		     size_t count, size_t *i, struct mu_arena *arena, struct mu_err *err)
{
	const char *name = words[*i] + 2, *equals = strchr(name, '=');
	size_t len = equals ? (size_t)(equals - name) : strlen(name);
	const char *value = equals ? equals + 1 : NULL;
	const struct mu_option *o = NULL;
	int rc = by_name(args->plugins.options, command, name, len, &o, err);

	if (rc || (rc = refuse(o, err)))
		return rc;
	if (o->arg == MU_ARG_NONE && value)
		return mu_fail(err, MU_ESYNTAX, "option '--%s' doesn't allow an argument", o->name);
	if (o->arg == MU_ARG_NEEDED && !value) {
		if (*i + 1 >= count)
			return mu_fail(err, MU_ESYNTAX, "option '--%s' requires an argument", o->name);
		value = words[++*i];
	}
	if (o->arg == MU_ARG_IDS && !value && *i + 1 < count && looks_like_ids(words[*i + 1]))
		value = words[++*i];
	add(args, o, value, level, arena);
	return 0;
}

/* One "-abcVALUE". */
static int read_letters(struct cli_args *args, unsigned command, enum cli_level level, char *const *words,
			size_t count, size_t *i, struct mu_arena *arena, struct mu_err *err)
{
	for (const char *p = words[*i] + 1; *p; p++) {
		const struct mu_option *o = by_letter(command, *p);
		const char *value = NULL;
		int rc;

		if (!o)
			return mu_fail(err, MU_ESYNTAX, "invalid option -- '%c'", *p);
		if ((rc = refuse(o, err)))
			return rc;
		if (o->arg != MU_ARG_NONE && p[1])
			value = p + 1;
		else if (o->arg == MU_ARG_NEEDED && *i + 1 >= count)
			return mu_fail(err, MU_ESYNTAX, "option requires an argument -- '%c'", *p);
		else if (o->arg == MU_ARG_NEEDED ||
			 (o->arg == MU_ARG_IDS && *i + 1 < count && looks_like_ids(words[*i + 1])))
			value = words[++*i];
		/* "-j=5" is what people write for "--jobs=5". */
		if (value && o->arg == MU_ARG_IDS && *value == '=')
			value++;
		add(args, o, value, level, arena);
		if (o->arg != MU_ARG_NONE && p[1])
			break;
	}
	return 0;
}

int cli_args_words(struct cli_args *args, unsigned command, enum cli_level level, char *const *words,
		   size_t count, bool stop_at_word, struct mu_arena *arena, struct mu_err *err)
{
	char **rest = mu_arena_alloc(arena, (args->word_count + count + 1) * sizeof *rest);
	size_t rests = args->word_count;
	int rc;

	if (rests)
		memcpy(rest, args->words, rests * sizeof *rest);
	for (size_t i = 0; i < count; i++) {
		const char *w = words[i];

		if (w[0] != '-' || !w[1]) {
			if (stop_at_word) {
				while (i < count)
					rest[rests++] = words[i++];
				break;
			}
			rest[rests++] = words[i];
		} else if (strcmp(w, "--") == 0) {
			while (++i < count)
				rest[rests++] = words[i];
			break;
		} else {
			rc = w[1] == '-' ? read_long(args, command, level, words, count, &i, arena, err)
					 : read_letters(args, command, level, words, count, &i, arena, err);
			if (rc)
				return rc;
		}
	}
	args->words = rest;
	args->word_count = rests;
	return 0;
}

static bool says_no(const char *value)
{
	return strcmp(value, "0") == 0 || strcasecmp(value, "no") == 0 || strcasecmp(value, "false") == 0 ||
	       strcasecmp(value, "f") == 0;
}

/* Slurm's job options are switched on only by these values of a variable: none, yes, or a number other than 0. */
static bool says_yes(unsigned command, const struct mu_option *option, const char *value)
{
	bool is_job_option = (command & MU_SUBMITTERS) && !strstr(option->env, "PYXIS_");
	char *end = NULL;

	if (!is_job_option)
		return !says_no(value);
	return !*value || strcasecmp(value, "yes") == 0 || (strtol(value, &end, 10) != 0 && !*end);
}

/* PREFIX_WAIT4SWITCH has the time that belongs to the count in PREFIX_REQ_SWITCH. */
static const char *with_switch_wait(const char *name, const char *count, const char *(*get)(const char *name),
				    struct mu_arena *arena)
{
	const char *wait = get(mu_arena_printf(arena, "%.*s_WAIT4SWITCH", (int)strcspn(name, "_"), name));

	return wait && *wait && *count && !strchr(count, '@') ? mu_arena_printf(arena, "%s@%s", count, wait) : count;
}

/* Variables whose names follow no pattern of the option table. They override those of the table. */
static const struct {
	unsigned command;
	int option;
	const char *name;
} irregular_variables[] = {
    {MU_SALLOC, OPT_cpu_freq, "SALLOC_CPU_FREQ_REQ"},
    {MU_SBATCH, OPT_cpu_freq, "SBATCH_CPU_FREQ_REQ"},
    {MU_SRUN, OPT_container, "SRUN_CONTAINER"},
    {MU_SRUN, OPT_container_id, "SRUN_CONTAINER_ID"},
};

void cli_args_environment(struct cli_args *args, unsigned command, const char *(*get)(const char *name),
			  struct mu_arena *arena)
{
	for (const struct mu_option *o = args->plugins.options; o && o->name; o++)
		if (get(o->env))
			add(args, o, get(o->env), CLI_ENVIRONMENT, arena);
	for (int i = 0; i < OPT_COUNT; i++) {
		const struct mu_option *o = &mu_options[i];
		char name[MU_VARIABLE_SIZE];

		if (o->kind == MU_KIND_REFUSED || cli_option_replaced(o, args->plugins.options))
			continue;
		for (const char *at = o->env; mu_option_variable(o, command, &at, name);) {
			const char *value = get(name);

			if (!value)
				continue;
			if (o->id == OPT_switches)
				value = with_switch_wait(name, value, get, arena);
			if (o->arg == MU_ARG_NONE || (o->id == OPT_requeue && strcasecmp(value, "expedite") != 0)) {
				if (says_yes(command, o, value))
					add(args, o, o->id == OPT_verbose ? value : NULL, CLI_ENVIRONMENT,
					    arena);
			} else if (*value || o->arg == MU_ARG_MAYBE) {
				add(args, o, *value ? value : NULL, CLI_ENVIRONMENT, arena);
			}
			break;
		}
	}
	for (size_t i = 0; i < sizeof irregular_variables / sizeof *irregular_variables; i++) {
		const char *value = irregular_variables[i].command == command ? get(irregular_variables[i].name) : NULL;

		if (value && *value)
			add(args, &mu_options[irregular_variables[i].option], value, CLI_ENVIRONMENT, arena);
	}
}

void cli_args_append(struct cli_args *args, const struct cli_args *from, enum cli_level level,
		     const int *only, size_t count, struct mu_arena *arena)
{
	for (size_t i = 0; i < from->count; i++) {
		const struct cli_given *g = &from->given[i];
		bool wanted = count == 0;

		for (size_t k = 0; k < count && !wanted; k++)
			wanted = g->option->id == only[k];
		if (wanted && g->level == level)
			add(args, g->option, g->value, level, arena);
	}
}

void cli_args_order(struct cli_args *args)
{
	/* Insertion keeps equal levels in order; the list is short and nearly sorted. */
	for (size_t i = 1; i < args->count; i++) {
		struct cli_given g = args->given[i];
		size_t j = i;

		for (; j > 0 && args->given[j - 1].level > g.level; j--)
			args->given[j] = args->given[j - 1];
		args->given[j] = g;
	}
}

const struct cli_given *cli_args_last(const struct cli_args *args, int id)
{
	const struct cli_given *found = NULL;

	for (size_t i = 0; i < args->count; i++) {
		const struct cli_given *g = &args->given[i];

		if (g->option->id == id && (!found || g->level >= found->level))
			found = g;
	}
	return found;
}

bool cli_args_has(const struct cli_args *args, int id)
{
	return cli_args_last(args, id) != NULL;
}

bool cli_args_on_line(const struct cli_args *args, int id)
{
	const struct cli_given *g = cli_args_last(args, id);

	return g && g->level == CLI_LINE;
}

bool cli_args_written(const struct cli_args *args, int id)
{
	const struct cli_given *g = cli_args_last(args, id);

	return g && g->level != CLI_ENVIRONMENT;
}

const char *cli_args_value(const struct cli_args *args, int id)
{
	const struct cli_given *g = cli_args_last(args, id);

	return g ? g->value : NULL;
}

/* ---- fields ---- */

void cli_field_set_number(ProtobufCMessage *m, const ProtobufCFieldDescriptor *f, int64_t value)
{
	if (mu_pb_value_size(f) == sizeof value)
		mu_field_set(m, f, &value, 1);
	else
		mu_field_set(m, f, &(uint32_t){(uint32_t)value}, 1);
}

static void put_text(ProtobufCMessage *m, const ProtobufCFieldDescriptor *f, const char *value,
		     struct mu_arena *arena)
{
	char *copy = mu_arena_strdup(arena, value);

	if (f->type == PROTOBUF_C_TYPE_BYTES)
		mu_field_set(m, f, &(ProtobufCBinaryData){strlen(copy), (uint8_t *)copy}, 1);
	else
		mu_field_set(m, f, &copy, 1);
}

static int put_words(ProtobufCMessage *m, const ProtobufCFieldDescriptor *f, const char *value,
		     struct mu_arena *arena)
{
	size_t count;
	char **list = cli_split(arena, value, &count);
	size_t have = mu_field_count(m, f);

	/* A listing's filters add up; a job's list is replaced as a whole. */
	if (m->descriptor == &mu__query__descriptor && have) {
		char **more = mu_arena_alloc(arena, (have + count) * sizeof *more);

		memcpy(more, mu_field_at(m, f, 0), have * sizeof *more);
		memcpy(more + have, list, count * sizeof *more);
		list = more;
		count += have;
	}
	mu_field_set(m, f, list, count);
	return 0;
}

static int put_hosts(ProtobufCMessage *m, const ProtobufCFieldDescriptor *f, const char *what,
		     const char *value, struct mu_arena *arena, struct mu_err *err)
{
	struct mu_buf folded MU_CLEANUP(mu_buf_free) = {0};
	char **names;
	size_t count;
	int rc = mu_hostlist_expand(value, 65536, arena, &names, &count, err);

	if (rc)
		return mu_fail_cause(err, rc, MU_CAUSE_OPTION_VALUE, "Invalid %s specification \"%s\": %s", what, value,
				     err ? err->text : "");
	mu_hostlist_fold((const char *const *)names, count, &folded);
	put_text(m, f, folded.data ? (char *)folded.data : "", arena);
	return 0;
}

int cli_field_set(ProtobufCMessage *message, const struct mu_option *o, const char *value,
		  struct mu_arena *arena, struct mu_err *err)
{
	const ProtobufCFieldDescriptor *f =
	    protobuf_c_message_descriptor_get_field_by_name(message->descriptor, o->field);
	const char *what = mu_arena_printf(arena, "--%s", o->name);
	int64_t number = 0;
	uint64_t size = 0;
	int rc = 0;

	if (!f)
		return mu_fail(err, MU_EINTERNAL, "%s has no field %s", what, o->field);
	switch (o->kind) {
	case MU_KIND_WORD:
	case MU_KIND_PATH:
		if (o->id == OPT_array)
			value = mu_array_tidy(value, arena);
		put_text(message, f, o->id == OPT_dependency ? mu_depends_modernize(value, arena) : value, arena);
		return 0;
	case MU_KIND_WORDS:
		return put_words(message, f, value, arena);
	case MU_KIND_HOSTS:
		return put_hosts(message, f, what, value, arena, err);
	case MU_KIND_NUMBER:
	case MU_KIND_COUNT:
		if (mu_number_parse(what, cli_skip_blanks(value), o->kind == MU_KIND_NUMBER, INT32_MAX, &number, NULL))
			return mu_fail_cause(err, MU_EINVAL, MU_CAUSE_OPTION_NUMBER, "Invalid numeric value \"%s\" for %s.", value, what);
		break;
	case MU_KIND_SPAN:
		rc = mu_span_parse(value, &number, err);
		break;
	case MU_KIND_DATE:
		rc = mu_date_parse(value, cli_now_usec(), 1, &cli_zone, &number, err);
		break;
	case MU_KIND_MEMORY:
		rc = mu_mem_parse(cli_skip_blanks(value), &size, err);
		number = (int64_t)size;
		break;
	case MU_KIND_ON:
	case MU_KIND_OFF:
		number = o->kind == MU_KIND_ON;
		break;
	default:
		return mu_fail(err, MU_EINTERNAL, "%s is not a scalar field", what);
	}
	if (rc)
		return mu_fail_cause(err, rc, MU_CAUSE_OPTION_VALUE, "Invalid %s specification: \"%s\" (%s)", what, value, o->help);
	cli_field_set_number(message, f, number);
	return 0;
}

/* ---- what all commands do first ---- */

static const char *from_environment(const char *name)
{
	return getenv(name);
}

static unsigned count_verbose(const struct cli_args *args)
{
	unsigned n = 0;

	for (size_t i = 0; i < args->count; i++) {
		const struct cli_given *g = &args->given[i];

		if (g->option->id == OPT_verbose)
			n += begins_with_digit(g->value) ? (unsigned)strtoul(g->value, NULL, 10) : 1;
	}
	return n;
}

/* The cluster's GresTypes. False if it does not answer. */
static bool list_gres_types(struct cli *c)
{
	const Mu__Config *config = NULL;
	struct mu_err ignored = {0};

	if (cli_conf_load(c, &ignored) || cli_config_in_force(c, &config, &ignored))
		return false;
	(void)fputs("Valid gres options are:\n", c->out);
	for (char *rest = mu_arena_strdup(&c->arena, mu_conf_GresTypes(config)); rest && *rest;)
		(void)fprintf(c->out, "%s[[:type]:count]\n", strsep(&rest, ","));
	return true;
}

/* Answers --gres=help and its like. */
static bool explain_value(struct cli *c, const struct cli_args *args)
{
	static const int options[] = {OPT_cpu_bind, OPT_gres, OPT_hint, OPT_mem_bind};

	for (size_t i = 0; i < sizeof options / sizeof *options; i++) {
		const char *value = cli_args_value(args, options[i]);

		if (value && strcasecmp(value, "help") == 0) {
			if (options[i] != OPT_gres || !list_gres_types(c))
				cli_help_option(&mu_options[options[i]], c->out);
			return true;
		}
	}
	return false;
}

int cli_begin(struct cli *c, int argc, char **argv, bool stop_at_word, struct cli_args *ret, int *ret_exit)
{
	struct mu_err err = {0};
	int rc;

	ret->plugins.options = c->command & MU_SUBMITTERS ? c->plugin_options : NULL;
	cli_args_environment(ret, c->command, from_environment, &c->arena);
	rc = cli_args_words(ret, c->command, CLI_LINE, argv, (size_t)argc, stop_at_word, &c->arena, &err);
	if (rc == MU_ESYNTAX) {
		cli_say(c, "%s", err.text);
		if (!(c->command & (MU_SACCT | MU_SSTAT)))
			cli_message(c, "Try \"%s --help\" for more information\n", c->name);
		*ret_exit = c->command & MU_SUBMITTERS ? CLI_EXIT_USAGE_SUBMIT : 1;
		return 1;
	}
	if (rc) {
		cli_error(c, "%s", err.text);
		*ret_exit = 1;
		return 1;
	}
	cli_args_order(ret);
	c->verbose = count_verbose(ret);
	c->quiet = cli_args_has(ret, OPT_quiet);
	*ret_exit = 0;
	if (cli_args_has(ret, OPT_help) || cli_args_has(ret, OPT_help_h)) {
		cli_help(c, c->out);
		return 1;
	}
	if (cli_args_has(ret, OPT_usage) || cli_args_has(ret, OPT_usage_u)) {
		cli_usage(c, c->out);
		return 1;
	}
	if (cli_args_has(ret, OPT_version)) {
		(c->command == MU_MUSTER ? cli_muster_version : cli_version)(c->out);
		return 1;
	}
	if (explain_value(c, ret))
		return 1;
	c->argc = argc;
	c->argv = argv;
	c->as_of = cli_args_has(ret, OPT_as_of) && !cli_model_wanted(ret);
	c->pin = c->as_of || cli_model_wanted(ret);
	c->exact_text = cli_model_wanted(ret);
	rc = cli_model_read(c, ret, &err);
	if (!rc && c->command == MU_SINFO && cli_args_on_line(ret, OPT_all) && cli_args_on_line(ret, OPT_list_partition))
		rc = mu_fail(&err, MU_EINVAL, "Conflicting options, -a and -p, specified. Please choose one or the other.");
	if (!rc && c->command == MU_SCONTROL && cli_args_has(ret, OPT_scontrol_uid))
		rc = c->host ? c->host->take_identity(cli_args_value(ret, OPT_scontrol_uid), NULL, &err)
			     : mu_fail(&err, MU_ESYNTAX, "--uid only permitted by root user");
	if (!rc && c->verbose && !cli_model_wanted(ret))
		cli_print_settings(c, ret);
	if (rc < 0) {
		cli_error(c, "%s", err.text);
		*ret_exit = 1;
	}
	return rc != 0;
}

int cli_check_clusters(struct cli *c, const struct cli_args *args, struct mu_err *err)
{
	const char *asked = cli_args_value(args, OPT_clusters);
	struct cli_conf conf;
	int rc;

	if (!asked || strcasecmp(asked, "all") == 0)
		return 0;
	rc = cli_conf_read(&c->arena, &conf, err);
	if (rc)
		return rc;
	if (strcasecmp(asked, conf.cluster) != 0)
		return mu_fail(
		    err, MU_EINVAL,
		    "--clusters=%.100s is not supported here: this cluster is %s; to use another, %s",
		    asked, conf.cluster, cli_caller() ? "ask its own server" : "set SLURM_CONF to its configuration file");
	return 0;
}

int cli_one_cluster(struct cli *c, const struct cli_args *args, struct mu_err *err)
{
	/* Slurm has no --clusters for these, so its users do not expect SLURM_CLUSTERS to redirect them. */
	enum { IGNORE_VARIABLE = MU_SACCTMGR | MU_SATTACH | MU_SCRONTAB | MU_SEFF | MU_SSTAT };
	const struct cli_given *given = cli_args_last(args, OPT_clusters);

	if (!given || (given->level == CLI_ENVIRONMENT && c->command & IGNORE_VARIABLE))
		return 0;
	bool means_several = strchr(given->value, ',') || strcasecmp(given->value, "all") == 0;

	/* A job, and the shell of salloc, inherit the list from which their own cluster was chosen. */
	if (given->level == CLI_ENVIRONMENT && means_several && getenv("SLURM_JOB_ID"))
		return 0;
	return cli_reach_one(c, given->value, err);
}

int cli_take_at(struct cli *c, const struct cli_args *args, struct mu_err *err)
{
	return cli_args_has(args, OPT_at) ? cli_set_at(c, cli_args_value(args, OPT_at), err) : 0;
}

bool cli_model_wanted(const struct cli_args *args)
{
	return cli_args_has(args, OPT_json) || cli_args_has(args, OPT_yaml);
}

const unsigned cli_model_versions[] = {
#define MODEL_VERSION(number) number,
#include "cli/args/model_versions.def"
    0};

unsigned cli_model_version(const char *text, size_t len)
{
	const unsigned *version = cli_model_versions;
	char name[24];

	for (; *version; version++)
		if ((size_t)snprintf(name, sizeof name, "v0.0.%u", *version) == len && strncmp(name, text, len) == 0)
			break;
	return *version;
}

bool cli_model_has(unsigned version, enum cli_model_form form)
{
	static const unsigned ranges[][2] = {
#define MODEL_FORM(first, last, name) {first, last},
#include "cli/args/model_versions.def"
	};

	version = version ? version : MODEL;
	return version >= ranges[form][0] && version <= ranges[form][1];
}

int cli_model_read(struct cli *c, const struct cli_args *args, struct mu_err *err)
{
	bool yaml = cli_args_has(args, OPT_yaml);
	const char *model = cli_args_value(args, yaml ? OPT_yaml : OPT_json);
	size_t skip = model && strncmp(model, "data_parser/", 12) == 0 ? 12 : 0;

	c->model = MODEL;
	c->yaml = yaml;
	c->bare_values = model && strcasestr(model, "+complex");
	c->model_additions = model && strcasestr(model, "+additions");
	if (!cli_model_wanted(args))
		return 0;
	if (yaml && cli_args_has(args, OPT_json))
		return mu_fail(err, MU_EINVAL, "--json and --yaml cannot be used together");
	if (!model || !*model)
		return 0;
	if (strcmp(model, "list") == 0) {
		fprintf(c->out, "Possible data_parser plugins:\n");
		for (const unsigned *version = cli_model_versions; *version; version++)
			fprintf(c->out, "data_parser/v0.0.%u\n", *version);
		return 1;
	}
	model += skip;
	c->model = cli_model_version(model, strcspn(model, "+"));
	if (!c->model)
		return mu_fail(err, MU_EINVAL,
			       "Invalid --%s specification: \"%s\" (--%s=list shows the supported versions)",
			       yaml ? "yaml" : "json", model, yaml ? "yaml" : "json");
	return 0;
}

int cli_bad_value(const struct cli_given *given, struct mu_err *err)
{
	static const int exit_1[] = {OPT_cpu_bind,	OPT_exclude,   OPT_extra_node_info,
				     OPT_gpus_per_node, OPT_gres,      OPT_nodelist,
				     OPT_hint,		OPT_propagate, OPT_switches};
	int code = MU_ESYNTAX;

	if (!err)
		return code;
	if (err->cause == MU_CAUSE_OPTION_NUMBER || err->code == MU_EPATH)
		return err->code;
	for (size_t i = 0; i < sizeof exit_1 / sizeof *exit_1; i++)
		code = given->option->id == exit_1[i] ? MU_EINVAL : code;
	if (err->cause != MU_CAUSE_OPTION_VALUE)
		mu_wrap(err, "Invalid --%s specification", given->option->name);
	return err->code = code;
}
