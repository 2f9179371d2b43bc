/* #PBS and #BSUB directives. See foreign.h. sbatch(1) does not describe the translation; tests/compat/cases/scripts.txt
 * records what Slurm makes of each directive. */
#include "cli/submit/foreign.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cli/submit/spec.h"

#define ROWS(table) (sizeof(table) / sizeof *(table))

enum { COMMAND_LINES_MAX = 100, COUNT_MAX = 1 << 24 };

struct translation {
	struct cli_foreign *out;
	struct mu_arena *arena;
	const char *keyword;
	size_t line;
	bool overflow;
};

struct directive {
	const char *flag;
	bool has_value;
	const char *option; /* the sbatch option that gets the value; NULL without TRANSLATE: ignored */
	void (*translate)(struct translation *t, char *value);
};

/* VALUE is NULL for an option that has none. */
static void add(struct translation *t, const char *option, const char *value)
{
	t->overflow |= t->out->options == CLI_FOREIGN_MAX;
	if (!t->overflow)
		t->out->option[t->out->options++] =
		    mu_arena_printf(t->arena, "--%s%s%s", option, value ? "=" : "", value ? value : "");
}

static void add_count(struct translation *t, const char *option, long long count)
{
	add(t, option, mu_arena_printf(t->arena, "%lld", count));
}

static void skip_resource(struct translation *t, const char *resource)
{
	if (*resource && t->out->untranslateds < CLI_FOREIGN_MAX)
		t->out->untranslated[t->out->untranslateds++] =
		    mu_arena_printf(t->arena, "script line %zu: %.80s in a %s directive has no effect",
				    t->line, resource, t->keyword);
}

/* The value of ITEM if it reads NAME=VALUE, else NULL. */
static char *value_of(char *item, const char *name)
{
	size_t len = strlen(name);

	return !strncmp(item, name, len) && item[len] == '=' ? item + len + 1 : NULL;
}

static long long count_of(const char *text)
{
	long long count = strtoll(text, NULL, 10);

	return count < 0 ? 0 : count > COUNT_MAX ? COUNT_MAX : count;
}

/* PBS writes 2gb where sbatch takes 2g. */
static char *size_of(char *text)
{
	size_t len = strlen(text);

	if (len > 1 && tolower((unsigned char)text[len - 1]) == 'b' && isalpha((unsigned char)text[len - 2]))
		text[len - 1] = 0;
	return text;
}

static void add_gpus(struct translation *t, const char *count)
{
	if (count_of(count))
		add(t, "gres", mu_arena_printf(t->arena, "gpu:%lld", count_of(count)));
}

/* nodes=2:ppn=4+host:ppn=1. A number counts nodes and any other word names one. */
static void translate_nodes(struct translation *t, char *list)
{
	long long nodes = 0, per_node = 0;
	const char *hosts = NULL, *value;

	for (char *part; (part = strsep(&list, ":+"));) {
		if ((value = value_of(part, "ppn")))
			per_node += count_of(value);
		else if ((value = value_of(part, "gpus")))
			add_gpus(t, value);
		else if (isdigit((unsigned char)*part))
			nodes += count_of(part);
		else if (*part)
			hosts = hosts ? mu_arena_printf(t->arena, "%s,%s", hosts, part) : part;
		nodes = nodes > COUNT_MAX ? COUNT_MAX : nodes;
		per_node = per_node > COUNT_MAX ? COUNT_MAX : per_node;
	}
	if (nodes)
		add_count(t, "nodes", nodes);
	if (per_node)
		add_count(t, "ntasks", per_node * (nodes ? nodes : 1));
	if (hosts)
		add(t, "nodelist", hosts);
}

/* What select=2:ncpus=4:mpiprocs=2 asks of each node. */
struct chunk {
	long long cpus, tasks;
};

static void translate_resource(struct translation *t, char *item, struct chunk *chunk)
{
	static const struct {
		const char *name, *option;
		bool is_size;
	} direct[] = {
	    {"walltime", "time", false},   {"cput", "time", false},	    {"pcput", "time", false},
	    {"mem", "mem", true},	   {"file", "tmp", true},	    {"nice", "nice", false},
	    {"proc", "constraint", false}, {"mppnodes", "nodelist", false}, {"select", "nodes", false},
	};
	char *value;

	for (size_t i = 0; i < ROWS(direct); i++)
		if ((value = value_of(item, direct[i].name))) {
			add(t, direct[i].option, direct[i].is_size ? size_of(value) : value);
			return;
		}
	if ((value = value_of(item, "nodes")))
		translate_nodes(t, value);
	else if ((value = value_of(item, "ncpus")))
		chunk->cpus = count_of(value);
	else if ((value = value_of(item, "mpiprocs")))
		chunk->tasks = count_of(value);
	else if ((value = value_of(item, "naccelerators")) || (value = value_of(item, "ngpus")))
		add_gpus(t, value);
	else if ((value = value_of(item, "accelerator")))
		add_gpus(t, strcasecmp(value, "true") ? "0" : "1");
	else
		skip_resource(t, item);
}

static void translate_resources(struct translation *t, char *list)
{
	struct chunk chunk = {0};

	for (char *item; (item = strsep(&list, ","));) {
		if (!value_of(item, "select")) {
			translate_resource(t, item, &chunk);
			continue;
		}
		for (char *part; (part = strsep(&item, ":"));)
			translate_resource(t, part, &chunk);
	}
	if (chunk.cpus)
		add_count(t, "mincpus", chunk.cpus);
	if (chunk.tasks)
		add_count(t, "ntasks-per-node", chunk.tasks);
	if (chunk.tasks && chunk.cpus > chunk.tasks && chunk.cpus % chunk.tasks == 0)
		add_count(t, "cpus-per-task", chunk.cpus / chunk.tasks);
}

static void translate_mail(struct translation *t, char *letters)
{
	if (strchr(letters, 'n'))
		return;
	char *types =
	    mu_arena_printf(t->arena, "%s%s%s", strchr(letters, 'b') ? ",BEGIN" : "",
			    strchr(letters, 'e') ? ",END" : "", strchr(letters, 'a') ? ",FAIL" : "");

	add(t, "mail-type", *types ? types + 1 : letters);
}

static void translate_attribute(struct translation *t, char *attribute)
{
	char *value, *end;

	if ((value = value_of(attribute, "depend"))) {
		add(t, "dependency", value);
		return;
	}
	value = value_of(attribute, "umask");
	unsigned long mask = value ? strtoul(value, &end, 0) : 0;

	if (value && end > value && !*end && mask <= 0777) {
		t->out->has_umask = true;
		t->out->umask = (unsigned)mask;
	} else {
		skip_resource(t, attribute);
	}
}

/* -n MIN,MAX asks for MAX tasks. */
static void translate_slots(struct translation *t, char *range)
{
	const char *comma = strchr(range, ',');

	add(t, "ntasks", comma ? comma + 1 : range);
}

static void translate_hosts(struct translation *t, char *hosts)
{
	for (char *p = hosts; (p = strchr(p, ' '));)
		*p = ',';
	add(t, "nodelist", hosts);
}

/* LSF counts memory in kilobytes. */
static void translate_memory_limit(struct translation *t, char *size)
{
	bool has_unit = size[strspn(size, "0123456789")];

	add(t, "mem-per-cpu", has_unit ? size_of(size) : mu_arena_printf(t->arena, "%sK", size));
}

#define FOREIGN_BOTH(flag, values, option, in_sbatch, in_wrapper) {flag, values, option, in_sbatch},
#define FOREIGN_SBATCH(flag, values, option) {flag, values, option, NULL},
#define FOREIGN_WRAPPER(flag, values, option, in_wrapper)
#define FOREIGN_REFUSED(flag, remedy)

static const struct directive pbs_directives[] = {
#include "cli/submit/pbs_options.def"
    {0},
};

static const struct directive bsub_directives[] = {
#include "cli/submit/lsf_options.def"
    {0},
};

/* A flag of one letter may have its value attached. */
static const struct directive *find_directive(const struct directive *table, const char *word)
{
	for (const struct directive *d = table; *word == '-' && d->flag; d++)
		if (!strcmp(word + 1, d->flag) || (d->has_value && !d->flag[1] && word[1] == d->flag[0]))
			return d;
	return NULL;
}

static void translate_words(struct translation *t, const struct directive *table, char **words)
{
	while (*words) {
		char *word = *words++, *value = NULL;
		const struct directive *d = find_directive(table, word);

		if (d && d->has_value)
			value = word[1 + strlen(d->flag)] ? word + 2 : *words ? *words++ : NULL;
		if (d && (value || !d->has_value)) {
			if (d->translate)
				d->translate(t, value);
			else if (d->option)
				add(t, d->option, value);
			continue;
		}
		if (t->out->unknowns < CLI_FOREIGN_MAX)
			t->out->unknown[t->out->unknowns++] =
			    mu_arena_printf(t->arena, "script line %zu: %s %.80s is %s and was ignored",
					    t->line, t->keyword, word, d ? "incomplete" : "not supported");
		while (*words && **words != '-')
			words++;
	}
}

/* Returns the number of lines that begin with KEYWORD, or a negative error. */
static int translate_script(struct translation *t, const struct directive *table, const char *text,
			    size_t len, struct mu_err *err)
{
	size_t commands = 0, keyword_len = strlen(t->keyword);
	int found = 0;

	t->line = 0;
	for (size_t at = 0, n; at < len && commands <= COMMAND_LINES_MAX; at += n + 1) {
		const char *p = text + at, *newline = memchr(p, '\n', len - at);
		char **words;
		size_t count;

		n = newline ? (size_t)(newline - p) : len - at;
		t->line++;
		commands += *p != '#';
		if (n < keyword_len || memcmp(p, t->keyword, keyword_len) != 0)
			continue;
		if (cli_script_words(p + keyword_len, n - keyword_len, t->arena, &words, &count, err))
			return mu_wrap(err, "script line %zu", t->line);
		translate_words(t, table, words);
		if (t->overflow)
			return mu_fail(err, MU_ELIMIT, "The script has more than %d %s directives",
				       CLI_FOREIGN_MAX, t->keyword);
		found++;
	}
	return found;
}

int cli_foreign_read(const char *text, size_t len, struct mu_arena *arena, struct cli_foreign *ret,
		     struct mu_err *err)
{
	struct cli_foreign out = {0};
	struct translation t = {.out = &out, .arena = arena, .keyword = "#BSUB"};
	int found = translate_script(&t, bsub_directives, text, len, err);

	t.keyword = "#PBS";
	if (!found)
		found = translate_script(&t, pbs_directives, text, len, err);
	if (found < 0)
		return found;
	*ret = out;
	return 0;
}
