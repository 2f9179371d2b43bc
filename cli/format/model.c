/* cli/format/model.c: rows as JSON or YAML: arrays for states, triples for numbers that may be missing. */
#include "cli/format/model.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "cli/client/caller.h"
#include "cli/client/people.h"
#include "cli/format/column.h"
#include "cli/format/dump.h"
#include "cli/args/filter.h"
#include "cli/format/model_parts.h"
#include "cli/format/model_schema.h"
#include "cli/args/option.h"
#include "proto/value/states.h"
#include "proto/schema/version.h"

static void put_meta(struct mu_json *j, struct cli *c)
{
	char parser[48];

	snprintf(parser, sizeof parser, "data_parser/v0.0.%u%s", c->model ? c->model : MODEL,
		 c->bare_values ? "+complex" : "");
	json_object(j, "plugin");
	json_text(j, "type", "");
	json_text(j, "name", "");
	json_text(j, "data_parser", parser);
	json_text(j, "accounting_storage", "");
	json_object_end(j);
	json_object(j, "client");
	json_text(j, "source", isatty(STDIN_FILENO) ? ttyname(STDIN_FILENO) : c->name);
	json_text(j, "user", cli_user_name(&c->arena, cli_uid()));
	json_text(j, "group", cli_group_name(&c->arena, cli_gid()));
	json_object_end(j);
	/* The moment is told by as_of: asked for again by that, an answer is the same to the byte. */
	json_array(j, "command");
	for (int i = 0; i < c->argc; i++)
		if (strcmp(c->argv[i], "--at") == 0)
			i++;
		else if (strncmp(c->argv[i], "--at=", 5) != 0)
			json_text(j, NULL, c->argv[i]);
	json_array_end(j);
	/* Both spellings are read by programs in use. */
	for (int k = 0; k < 2; k++) {
		json_object(j, k ? "Slurm" : "slurm");
		json_object(j, "version");
		json_text(j, "major", "24");
		json_text(j, "micro", "0");
		json_text(j, "minor", "05");
		json_object_end(j);
		json_text(j, "release", MU_SLURM_VERSION);
		json_text(j, "cluster", c->conf.cluster);
		json_object_end(j);
	}
}

/* Which moment the rows are of, as --at takes it, into the meta part. */
static void put_as_of(struct cli_model *m)
{
	struct mu_buf rest MU_CLEANUP(mu_buf_free) = {0};
	struct mu_json j = m->meta;

	if (!m->cli->pos)
		return;
	mu_buf_add(&rest, m->out.data + m->meta_end, m->out.len - m->meta_end);
	m->out.len = m->meta_end;
	json_object(&j, "as_of");
	json_number(&j, "position", (int64_t)m->cli->pos);
	json_number(&j, "now_usec", m->cli->now_usec);
	json_object_end(&j);
	mu_buf_add(&m->out, rest.data, rest.len);
}

/* Moves what has been written to c->out or c->result. */
static void deliver(struct cli_model *m)
{
	struct cli_result *result = m->cli->result;

	if (!m->has_delivered) {
		put_as_of(m);
		if (result)
			mu_buf_reset(&result->json);
	}
	m->has_delivered = true;
	if (!result) {
		fwrite(m->out.data, 1, m->out.len, m->cli->out);
	} else if (result->json.len) {
		mu_buf_add(&result->json, m->out.data, m->out.len);
	} else {
		struct mu_buf empty = result->json;

		result->json = m->out;
		m->out = empty;
	}
	mu_buf_reset(&m->out);
}

static void drain(void *model)
{
	const struct cli_caller *caller = cli_caller();

	deliver(model);
	if (caller && caller->offer_part)
		caller->offer_part(caller->arg);
}

void cli_model_begin_as(struct cli *c, struct cli_model *m, const char *schema)
{
	struct mu_json *j = &m->json;
	const char *style = getenv("SLURM_JSON");

	if (c->result && c->result->schema)
		schema = c->result->schema;
	if (schema) {
		j->omissions[0] = cli_model_omissions(schema);
		j->variant = cli_model_variant_of(c);
	}
	j->out = &m->out;
	j->yaml = c->yaml;
	j->bare_values = c->bare_values;
	j->compact = c->result != NULL || (!c->yaml && style && cli_in_list(style, "compact"));
	m->cli = c;
	json_object(j, NULL);
	json_object(j, "meta");
	put_meta(j, c);
	m->meta_end = m->out.len;
	m->meta = *j;
	json_object_end(j);
	j->drain = drain;
	j->drain_arg = m;
}

void cli_model_begin(struct cli *c, struct cli_model *m)
{
	cli_model_begin_as(c, m, NULL);
}

static void put_error(struct mu_json *j, const struct mu_err *err)
{
	json_object(j, NULL);
	json_text(j, "description", err->text);
	json_number(j, "error_number", mu_error_slurm_number(err->code));
	json_text(j, "error", mu_strerror(err->code));
	json_object_end(j);
}

int cli_model_end(struct cli_model *m)
{
	if (!m->cli->result) {
		json_array(&m->json, "errors");
		if (m->failure)
			put_error(&m->json, m->failure);
		json_array_end(&m->json);
		json_array(&m->json, "warnings");
		json_array_end(&m->json);
		json_object_end(&m->json);
		mu_buf_str(&m->out, "\n");
	}
	deliver(m);
	mu_buf_free(&m->out);
	return 0;
}

struct mu_json *cli_model_list_as(struct cli *c, const char *name, const char *schema)
{
	if (!c->list) {
		c->list = mu_arena_alloc(&c->arena, sizeof *c->list);
		cli_model_begin_as(c, c->list, schema);
		json_array(&c->list->json, name);
	}
	return &c->list->json;
}

struct mu_json *cli_model_list(struct cli *c, const char *name)
{
	return cli_model_list_as(c, name, NULL);
}

int cli_model_list_end(struct cli *c, int code)
{
	struct cli_model *m = c->list;

	c->list = NULL;
	if (m && code && !m->json.some) {
		mu_buf_free(&m->out);
	} else if (m) {
		json_array_end(&m->json);
		cli_model_end(m);
	}
	return code;
}

int cli_model_messages(struct cli *c, const char *name, void *const *message, size_t count)
{
	struct mu_json *j = cli_model_list(c, name);

	for (size_t i = 0; i < count; i++)
		cli_dump_json(j, NULL, message[i]);
	return cli_model_list_end(c, 0);
}

void cli_model_columns(struct mu_json *j, const struct cli_format *format, const struct cli_cell *cell,
		       const char *numbers)
{
	struct cli_cell own = *cell;

	for (size_t i = 0; i < format->count; i++) {
		struct mu_buf value MU_CLEANUP(mu_buf_free) = {0};
		char name[64];

		snprintf(name, sizeof name, "%s", format->item[i].column->name);
		for (char *p = name; *p; p++)
			*p = (char)tolower((unsigned char)*p);
		mu_buf_str(&value, "");
		own.column = format->item[i].column;
		own.column->get(&own, &value);
		const char *text = (char *)value.data;
		if (!cli_in_list(numbers, name))
			json_text(j, name, text);
		else if (!value.len)
			json_null(j, name);
		else if (strchr(text, '.'))
			json_real(j, name, strtod(text, NULL));
		else
			json_number(j, name, strtoll(text, NULL, 10));
	}
}

void cli_model_words(struct mu_json *j, const char *name, const char *list)
{
	json_array(j, name);
	for (const char *p = list; *p;) {
		size_t len = strcspn(p, ",");

		json_bytes(j, NULL, p, len);
		p += len + (p[len] == ',');
	}
	json_array_end(j);
}

void cli_model_enum(struct mu_json *j, const struct cli *c, const char *name, const char *list)
{
	static const struct {
		const char *word, *name;
		unsigned first;
	} words[] = {
#define MODEL_WORD(word, name, first) {word, name, first},
#include "cli/args/model_versions.def"
	    {0}};

	json_array(j, name);
	for (size_t len; list && *list; list += len + (list[len] == ',')) {
		size_t i = 0;

		len = strcspn(list, ",");
		while (words[i].word && (strncasecmp(words[i].word, list, len) != 0 || words[i].word[len]))
			i++;
		if (!words[i].word)
			json_bytes(j, NULL, list, strcspn(list, ",=")); /* without a value, as in PURGE_COMP=TIME */
		else if ((c->model ? c->model : MODEL) >= words[i].first)
			json_text(j, NULL, words[i].name);
	}
	json_array_end(j);
}

const char *cli_model_path(struct model_path *p, const char *path)
{
	const char *old = p->open ? p->open : "";
	char name[64];

	p->open = path;
	for (size_t len; path[len = strcspn(path, ".")] && strncmp(old, path, len + 1) == 0; path += len + 1)
		old += len + 1;
	for (; (old = strchr(old, '.')); old++)
		json_object_end(p->json);
	for (size_t len; path[len = strcspn(path, ".")]; path += len + 1) {
		snprintf(name, sizeof name, "%.*s", (int)len, path);
		json_object(p->json, name);
	}
	return path;
}

static const char *const built_in_tres[] = {"cpu", "mem", "energy", "node", "billing", "fs/disk", "vmem", "pages"};
enum { BUILT_IN_TRES = sizeof built_in_tres / sizeof *built_in_tres, FIRST_SITE_TRES_ID = 1001 };

/* COUNT if NAME is not there. */
static size_t index_of(char *const *names, size_t count, const char *name)
{
	size_t i = 0;

	while (i < count && strcmp(names[i], name) != 0)
		i++;
	return i;
}

static void note_tres(struct cli *c, const char *name)
{
	if (index_of(c->tres_names, c->tres_count, name) == c->tres_count)
		c->tres_names[c->tres_count++] = (char *)name;
}

static void load_tres(struct cli *c)
{
	size_t count = 0;

	c->tracked_tres = cli_tracked_tres(c);
	char **site = cli_split(&c->arena, c->tracked_tres ? c->tracked_tres : "", &count);

	c->tres_count = 0;
	c->tres_names = (char **)mu_arena_alloc(&c->arena, (BUILT_IN_TRES + count + 2) * sizeof *site);
	for (size_t i = 0; i < BUILT_IN_TRES; i++)
		note_tres(c, built_in_tres[i]);
	for (size_t i = 0; i < count; i++) {
		note_tres(c, site[i]);
		if (strcmp(site[i], "gres/gpu") == 0) {
			note_tres(c, "gres/gpumem");
			note_tres(c, "gres/gpuutil");
		}
	}
}

char **cli_model_tres_names(struct cli *c, size_t *ret_count)
{
	if (!c->tres_names)
		load_tres(c);
	*ret_count = c->tres_count;
	return c->tres_names;
}

const char *cli_model_tracked_tres(struct cli *c)
{
	(void)cli_model_tres_names(c, &(size_t){0});
	return c->tracked_tres;
}

int64_t cli_model_tres_id(size_t index)
{
	return (int64_t)index + (index < BUILT_IN_TRES ? 1 : FIRST_SITE_TRES_ID - BUILT_IN_TRES);
}

void cli_model_tres(struct mu_json *j, struct cli *c, const char *name, int64_t count)
{
	const char *slash = strchrnul(name, '/');
	size_t known = BUILT_IN_TRES;
	char *const *names = c && *slash ? cli_model_tres_names(c, &known) : (char *const *)built_in_tres;
	size_t index = index_of(names, known, name);

	json_bytes(j, "type", name, (size_t)(slash - name));
	json_text(j, "name", *slash ? slash + 1 : "");
	if (index < known)
		json_number(j, "id", cli_model_tres_id(index));
	json_number(j, "count", count);
}

void cli_model_select_type(struct mu_json *j, const struct cli *c, const char *parameters)
{
	/* Each name, and the words of SelectTypeParameters that imply it. */
	static const char *const types[][2] = {
	    {"CPU", "CR_CPU,CR_CPU_MEMORY"},
	    {"SOCKET", "CR_SOCKET,CR_SOCKET_MEMORY"},
	    {"CORE", "CR_CORE,CR_CORE_MEMORY"},
	    {"MEMORY", "CR_MEMORY,CR_CPU_MEMORY,CR_SOCKET_MEMORY,CR_CORE_MEMORY"},
	    {"ONE_TASK_PER_CORE", "CR_ONE_TASK_PER_CORE"},
	    {"PACK_NODES", "CR_PACK_NODES"},
	    {"CORE_DEFAULT_DIST_BLOCK", "CR_CORE_DEFAULT_DIST_BLOCK"},
	    {"LLN", "CR_LLN"},
	};
	struct mu_arena arena MU_CLEANUP(mu_arena_free) = {0};
	size_t count;
	char **words = cli_split(&arena, parameters, &count);

	for (size_t k = 0; k < count; k++)
		for (char *p = words[k]; *p; p++)
			*p = (char)toupper((unsigned char)*p);
	if (cli_model_has(c->model, FORM_SELECT_TYPE_AS_CONFIGURED)) {
		texts(j, "select_type", words, count);
		return;
	}
	json_array(j, "select_type");
	for (size_t i = 0; i < sizeof types / sizeof *types; i++) {
		bool implied = false;

		for (size_t k = 0; k < count; k++)
			implied = implied || cli_in_list(types[i][1], words[k]);
		if (implied)
			json_text(j, NULL, types[i][0]);
	}
	json_array_end(j);
}

void cli_model_records_end(struct cli_model *m)
{
	if (m->cli->result)
		m->cli->result->no_records = !m->json.some;
	json_array_end(&m->json);
}

void cli_model_last_update(struct cli_model *m)
{
	when(&m->json, "last_update", m->cli->now_usec);
}
