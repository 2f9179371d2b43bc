/* cli/submit/request_part.c: see request_part.h. */
#include "cli/submit/request_part.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "cli/client/people.h"
#include "proto/value/hostlist.h"

enum { UNLIMITED_MINUTES = 366 * 24 * 60, COMPARED_MAX = 64, HOSTS_MAX = 65536 };

/* Where several parts must change, the first ones are kept if possible. */
static const struct request_rule rules[] = {
    {OPT_account, REQUEST_NO_AMOUNT, CLI_NAMES_OWN_ACCOUNTS, .may_add = true},
    {OPT_partition, REQUEST_NO_AMOUNT, CLI_NAMES_PARTITIONS, .is_list = true, .may_add = true},
    {OPT_qos, REQUEST_NO_AMOUNT, CLI_NAMES_OWN_QOS, .may_add = true},
    {OPT_reservation, REQUEST_NO_AMOUNT, CLI_NAMES_RESERVATIONS, .may_add = true},
    {OPT_nodelist, REQUEST_NO_AMOUNT, .names = CLI_NAMES_NODES},
    {OPT_constraint, REQUEST_NO_AMOUNT, .names = CLI_NAMES_FEATURES},
    {OPT_prefer, REQUEST_NO_AMOUNT, .names = CLI_NAMES_FEATURES},
    {OPT_batch, REQUEST_NO_AMOUNT, .names = CLI_NAMES_FEATURES},
    {OPT_exclude, REQUEST_NO_AMOUNT, .names = CLI_NAMES_NODES},
    {OPT_nodes, REQUEST_COUNT, .may_add = true},
    {OPT_gpus, REQUEST_COUNT, CLI_NAMES_GPU_TYPES, .is_list = true, .may_add = true},
    {OPT_gpus_per_node, REQUEST_COUNT, CLI_NAMES_GPU_TYPES, .is_list = true},
    {OPT_gres, REQUEST_COUNT, CLI_NAMES_GRES, .is_list = true},
    {OPT_ntasks, .unit = REQUEST_COUNT},
    {OPT_ntasks_per_node, .unit = REQUEST_COUNT},
    {OPT_tasks_per_node, .unit = REQUEST_COUNT},
    {OPT_gpus_per_task, REQUEST_COUNT, CLI_NAMES_GPU_TYPES, .is_list = true},
    {OPT_gpus_per_socket, REQUEST_COUNT, CLI_NAMES_GPU_TYPES, .is_list = true},
    {OPT_tres_per_task, REQUEST_COUNT, .is_list = true},
    {OPT_licenses, REQUEST_COUNT, CLI_NAMES_LICENSES, .is_list = true},
    {OPT_array, .unit = REQUEST_LAST_INDEX},
    {OPT_segment, .unit = REQUEST_COUNT},
    {OPT_ntasks_per_gpu, .unit = REQUEST_COUNT},
    {OPT_ntasks_per_socket, .unit = REQUEST_COUNT},
    {OPT_ntasks_per_core, .unit = REQUEST_COUNT},
    {OPT_cpus_per_task, .unit = REQUEST_COUNT},
    {OPT_cpus_per_gpu, .unit = REQUEST_COUNT},
    {OPT_mincpus, .unit = REQUEST_COUNT},
    {OPT_sockets_per_node, .unit = REQUEST_COUNT},
    {OPT_cores_per_socket, .unit = REQUEST_COUNT},
    {OPT_threads_per_core, .unit = REQUEST_COUNT},
    {OPT_core_spec, .unit = REQUEST_COUNT},
    {OPT_extra_node_info, .unit = REQUEST_SWITCH},
    {OPT_exclusive, .unit = REQUEST_SWITCH},
    {OPT_contiguous, .unit = REQUEST_SWITCH},
    {OPT_gres_flags, .unit = REQUEST_SWITCH},
    {OPT_deadline, .unit = REQUEST_SWITCH},
    {OPT_mem, .unit = REQUEST_MIB},
    {OPT_mem_per_cpu, .unit = REQUEST_MIB},
    {OPT_mem_per_gpu, .unit = REQUEST_MIB},
    {OPT_tmp, .unit = REQUEST_MIB},
    {OPT_time_min, .unit = REQUEST_MINUTES},
    {OPT_time, REQUEST_MINUTES, .may_add = true},
};

/* "4", "2-8", "a100:4", "cpu=4", or a name alone for one. */
static void read_count(struct request_part *part, struct mu_arena *arena)
{
	const char *text = part->text, *digits = text + strlen(text);

	while (digits > text && !strchr(":=", digits[-1]))
		digits--;
	char *end;
	long long amount = strtoll(digits, &end, 10);
	bool is_range = part->rule->option == OPT_nodes && *end == '-';

	if (isdigit((unsigned char)*digits) && (!*end || is_range)) {
		part->name =
		    mu_arena_printf(arena, "%.*s", (int)(digits > text ? digits - text - 1 : 0), text);
		part->amount = MIN(amount, INT32_MAX);
	} else if (part->rule->is_list) {
		part->name = text;
		part->amount = 1;
	}
}

/* Only a single range, such as "0-99:2%4", can be shortened. */
static void read_last_index(struct request_part *part, struct mu_arena *arena)
{
	const char *dash = strchr(part->text, '-');
	char *rest;

	if (!dash || strchr(part->text, ','))
		return;
	long long last = strtoll(dash + 1, &rest, 10);

	part->name = mu_arena_printf(arena, "%.*s", (int)(dash + 1 - part->text), part->text);
	part->amount = MIN(MAX(last, 0), INT32_MAX);
	part->rest = rest;
}

static struct request_part read_part(const struct request_rule *rule, const char *text,
				     struct mu_arena *arena)
{
	struct request_part part = {.rule = rule, .present = true, .text = text, .name = "", .rest = ""};
	uint64_t mib = 0;
	int64_t sec = 0;

	if (rule->unit == REQUEST_NO_AMOUNT)
		part.name = text;
	else if (rule->unit == REQUEST_COUNT)
		read_count(&part, arena);
	else if (rule->unit == REQUEST_LAST_INDEX)
		read_last_index(&part, arena);
	else if (rule->unit == REQUEST_MIB && mu_mem_parse(text, &mib, NULL) == 0)
		part.amount = (int64_t)MIN(mib, (uint64_t)1 << 40);
	else if (rule->unit == REQUEST_MINUTES && mu_span_parse(text, &sec, NULL) == 0)
		part.amount = sec > 0 ? sec / 60 : UNLIMITED_MINUTES;
	return part;
}

struct request request_read(const struct cli_args *args, struct mu_arena *arena)
{
	struct request r = {0};

	for (size_t i = 0; i < sizeof rules / sizeof *rules; i++) {
		const struct request_rule *rule = &rules[i];
		const struct cli_given *given = cli_args_last(args, rule->option);
		char *value = (char *)(given && given->value ? given->value : ""), **items = &value;
		size_t count = 1;

		if (given && rule->is_list)
			items = cli_split(arena, value, &count);
		if (r.count + count > REQUEST_PARTS_MAX)
			continue;
		for (size_t k = 0; given && k < count; k++)
			r.part[r.count++] = read_part(rule, items[k], arena);
		if (!given && rule->may_add)
			r.part[r.count++] = (struct request_part){
			    .rule = rule,
			    .name = "",
			    .rest = "",
			    .amount = rule->unit == REQUEST_MINUTES ? UNLIMITED_MINUTES : 0};
	}
	return r;
}

static const char *part_text(const struct request_part *part, struct mu_arena *arena)
{
	char amount[32];

	if (part->text)
		return part->text;
	switch (part->rule->unit) {
	case REQUEST_COUNT:
		return mu_arena_printf(arena, "%s%s%" PRId64, part->name, *part->name ? ":" : "",
				       part->amount);
	case REQUEST_LAST_INDEX:
		return mu_arena_printf(arena, "%s%" PRId64 "%s", part->name, part->amount, part->rest);
	case REQUEST_MIB:
		mu_mem_print((uint64_t)part->amount, false, amount);
		return mu_arena_strdup(arena, amount);
	case REQUEST_MINUTES:
		mu_span_print(part->amount * 60, false, amount);
		return mu_arena_strdup(arena, amount);
	default:
		return part->name;
	}
}

bool request_value(const struct request *r, int option, struct mu_arena *arena, const char **ret_value)
{
	const char *value = NULL;

	for (size_t i = 0; i < r->count; i++) {
		if (r->part[i].rule->option != option || !r->part[i].present)
			continue;
		const char *text = part_text(&r->part[i], arena);

		value = value ? mu_arena_printf(arena, "%s,%s", value, text) : text;
	}
	if (value)
		*ret_value = value;
	return value != NULL;
}

bool request_agrees(const struct request *a, const struct request *b, int option, struct mu_arena *arena)
{
	const char *in_a = "", *in_b = "";

	return request_value(a, option, arena, &in_a) == request_value(b, option, arena, &in_b) &&
	       strcmp(in_a, in_b) == 0;
}

struct cli_args request_apply(const struct cli_args *args, const struct request *original,
			      const struct request *changed, struct mu_arena *arena)
{
	struct cli_args result = *args;

	result.cap = args->count + changed->count;
	result.given = mu_arena_alloc(arena, result.cap * sizeof *result.given);
	result.count = 0;
	for (size_t i = 0; i < args->count; i++)
		if (request_agrees(original, changed, args->given[i].option->id, arena))
			result.given[result.count++] = args->given[i];
	/* A user who follows the advice gives these on the command line. */
	for (size_t i = 0; i < changed->count; i++) {
		int option = changed->part[i].rule->option;
		const char *value;

		if (!cli_args_has(&result, option) && request_value(changed, option, arena, &value))
			result.given[result.count++] =
			    (struct cli_given){&mu_options[option], value, CLI_LINE};
	}
	return result;
}

/* ---- other names ---- */

/* The Levenshtein distance of the beginnings of A and B, without regard to case. */
static size_t edit_distance(const char *a, const char *b)
{
	size_t a_len = strnlen(a, COMPARED_MAX), b_len = strnlen(b, COMPARED_MAX), row[COMPARED_MAX + 1];

	for (size_t k = 0; k <= b_len; k++)
		row[k] = k;
	for (size_t i = 1; i <= a_len; i++) {
		size_t diagonal = row[0];

		row[0] = i;
		for (size_t k = 1; k <= b_len; k++) {
			bool is_same = tolower((unsigned char)a[i - 1]) == tolower((unsigned char)b[k - 1]);
			size_t replaced = is_same ? diagonal : diagonal + 1;

			diagonal = row[k];
			row[k] = MIN(replaced, MIN(row[k], row[k - 1]) + 1);
		}
	}
	return row[b_len];
}

static int compare_likeness(const void *left, const void *right, void *name)
{
	const char *a = *(char *const *)left, *b = *(char *const *)right;
	size_t to_a = *(char *)name ? edit_distance(a, name) : 0,
	       to_b = *(char *)name ? edit_distance(b, name) : 0;

	if (to_a != to_b)
		return to_a < to_b ? -1 : 1;
	return strverscmp(a, b);
}

/* In an expression such as "fast&[a|b]*2": the first feature that no node has, or else all of it. */
static const char *find_unknown_feature(const char *expression, const struct cli_names *features,
					struct mu_arena *arena, size_t *ret_len)
{
	static const char operators[] = "&|,[]()*";

	for (const char *word = expression; *(word += strspn(word, operators)); word += *ret_len) {
		bool is_count = word > expression && word[-1] == '*';

		*ret_len = strcspn(word, operators);
		if (!is_count &&
		    !cli_names_have(features, mu_arena_printf(arena, "%.*s", (int)*ret_len, word)))
			return word;
	}
	*ret_len = strlen(expression);
	return expression;
}

/* The nodes of LIST that exist, or NULL if these are none or all. */
static char *keep_known_nodes(const char *list, const struct cli_names *nodes, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf folded = {0};
	char **names;
	size_t count, kept = 0;

	if (mu_hostlist_expand(list, HOSTS_MAX, arena, &names, &count, NULL))
		return NULL;
	for (size_t i = 0; i < count; i++)
		if (cli_names_have(nodes, names[i]))
			names[kept++] = names[i];
	if (!kept || kept == count)
		return NULL;
	mu_hostlist_fold((const char *const *)names, kept, &folded);
	return mu_arena_strdup(arena, (char *)folded.data);
}

struct cli_names request_other_names(struct cli *c, const struct request_part *part)
{
	enum cli_name_kind kind = part->rule->names;
	struct cli_names names = cli_names_get(c, kind);
	const char *word = part->name;
	size_t len = strlen(word), kept = 0;
	char *known_nodes = kind == CLI_NAMES_NODES ? keep_known_nodes(word, &names, &c->arena) : NULL;

	if (known_nodes)
		return (struct cli_names){mu_arena_dup(&c->arena, &known_nodes, sizeof known_nodes), 1};
	if (kind == CLI_NAMES_FEATURES)
		word = find_unknown_feature(part->name, &names, &c->arena, &len);
	/* A GPU of any type will do; excluding another node than the one meant will not. */
	if (kind == CLI_NAMES_GPU_TYPES)
		names.name[names.count++] = "";
	if (part->rule->option == OPT_exclude && cli_names_have(&names, word))
		names.count = 0;
	qsort_r(names.name, names.count, sizeof *names.name, compare_likeness,
		mu_arena_printf(&c->arena, "%.*s", (int)len, word));
	for (size_t i = 0; i < names.count; i++) {
		char *name = mu_arena_printf(&c->arena, "%.*s%s%s", (int)(word - part->name), part->name,
					     names.name[i], word + len);

		if (strcmp(name, part->name) != 0)
			names.name[kept++] = name;
	}
	names.count = kept;
	return names;
}
