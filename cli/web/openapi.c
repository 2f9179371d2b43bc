/* cli/web/openapi.c: see openapi.h. */
#include "cli/web/openapi.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "cli/args/option.h"
#include "cli/format/job_field.h"
#include "cli/web/change_routes.h"
#include "cli/web/job_description.h"
#include "proto/schema/version.h"

extern const char web_schemas_json[]; /* generated from schemas.json */

static json_t *named_schema(const char *name)
{
	static const char *const types[] = {"string", "integer", "number", "boolean", "object"};

	if (strcmp(name, "integer?") == 0) /* for the elements of an array */
		return json_pack("{ss ss sb}", "type", "integer", "format", "int64", "nullable", true);
	if (strcmp(name, "integer") == 0)
		return json_pack("{ss ss}", "type", name, "format", "int64");
	for (size_t i = 0; i < sizeof types / sizeof *types; i++)
		if (strcmp(name, types[i]) == 0)
			return json_pack("{ss}", "type", name);
	return json_pack("{ss+}", "$ref", "#/components/schemas/", name);
}

/* Members that are always refused are left out. */
static json_t *shape_of_members(const struct web_member *members)
{
	static const char *const shapes[] = {
	    [WEB_STRING] = "string",   [WEB_INTEGER] = "integer", [WEB_NUMBER] = "optional_integer",
	    [WEB_BOOLEAN] = "boolean", [WEB_OBJECT] = "object",	  [WEB_TIMESTAMP] = "optional_integer",
	};
	json_t *shape = json_object();

	for (const struct web_member *m = members; m->name; m++)
		if (m->word || m->update_word)
			json_object_set_new(shape, m->name,
					    m->type == WEB_LIST ? json_pack("[s]", "string")
								: json_string(shapes[m->type]));
	return shape;
}

/* What each writer of cli/format/model_job.c writes. */
#define LIST_OF_WORDS "[string]"
#define SHAPE_as_batch_file "string"
#define SHAPE_as_boolean "boolean"
#define SHAPE_as_exit "exit_code"
#define SHAPE_as_flags LIST_OF_WORDS
#define SHAPE_as_gres_detail LIST_OF_WORDS
#define SHAPE_as_integer "integer"
#define SHAPE_as_limit "optional_integer"
#define SHAPE_as_mail_types LIST_OF_WORDS
#define SHAPE_as_minutes "optional_integer"
#define SHAPE_as_optional "optional_integer"
#define SHAPE_as_profile LIST_OF_WORDS
#define SHAPE_as_real "optional_number"
#define SHAPE_as_reason "string"
#define SHAPE_as_set "optional_integer"
#define SHAPE_as_set_minutes "optional_integer"
#define SHAPE_as_sharing LIST_OF_WORDS
#define SHAPE_as_state LIST_OF_WORDS
#define SHAPE_as_string "string"
#define SHAPE_as_task_string "string"
#define SHAPE_as_time "optional_integer"
#define SHAPE_as_resources NULL /* in schemas.json */

static void add_job_member(json_t *job, const char *name, const char *shape)
{
	if (!shape)
		return;
	json_object_set_new(
	    job, name, strcmp(shape, LIST_OF_WORDS) == 0 ? json_pack("[s]", "string") : json_string(shape));
}

/* Adds the members that job_fields.def declares to the shapes of jobs and of their records. */
static void add_job_fields(json_t *shapes)
{
	static const struct {
		const char *name, *shape;
	} fields[] = {
#define JSON(name, writer) name, SHAPE_##writer
#define NONE NULL, NULL
#define MU_JOB_FIELD(id, type, value, reads, show, update, column, json, ...) {json},
#include "proto/value/job_fields.def"
	};
	json_t *job = json_object_get(shapes, "job"), *record = json_object_get(shapes, "job_record");

	for (size_t i = 0; i < JOB_FIELD_COUNT; i++)
		add_job_member(job, fields[i].name, fields[i].shape);
#define MU_JOB_RECORD(id, name) add_job_member(record, name, fields[JOB_FIELD_##id].shape);
#include "proto/value/job_outputs.def"
}

static json_t *load_shapes(unsigned version)
{
	static const char *const forms[] = {
#define MODEL_FORM(first, last, name) #name,
#include "cli/args/model_versions.def"
	};
	MU_CLEANUP(web_json_release) json_t *all = json_loads(web_schemas_json, JSON_REJECT_DUPLICATES, NULL);
	json_t *shapes = json_object();

	assert(all);
	add_job_fields(all);
	for (void *at = json_object_iter(all); at; at = json_object_iter_next(all, at)) {
		const char *name = json_object_iter_key(at);
		size_t len = strcspn(name, "@");

		if (!name[len])
			json_object_set(shapes, name, json_object_iter_value(at));
		for (size_t i = 0; name[len] && i < sizeof forms / sizeof *forms; i++)
			if (strcmp(forms[i], name + len + 1) == 0 && cli_model_has(version, i))
				json_object_update(json_object_getn(shapes, name, len),
						   json_object_iter_value(at));
	}
	json_object_set_new(shapes, "job_description", shape_of_members(web_job_members));
	json_object_set_new(shapes, "cancel_request", shape_of_members(web_cancel_members));
	json_object_set_new(shapes, "node_request", shape_of_members(web_node_members));
	return shapes;
}

/* The shapes of one version. Those that differ from the default version's have names of their own. */
struct model {
	unsigned version;
	json_t *shapes;
	const json_t *default_shapes;
	struct mu_arena *arena;
};

static bool differs(const struct model *m,
		    json_t *shape) /* NOLINT(misc-no-recursion): as deep as schemas.json */
{
	const char *name = json_string_value(shape);
	json_t *named = name ? json_object_get(m->shapes, name) : NULL;

	if (named)
		return !json_equal(named, json_object_get(m->default_shapes, name)) || differs(m, named);
	for (void *at = json_object_iter(shape); at; at = json_object_iter_next(shape, at))
		if (differs(m, json_object_iter_value(at)))
			return true;
	return json_is_array(shape) && differs(m, json_array_get(shape, 0));
}

static const char *schema_name(const struct model *m, const char *name)
{
	MU_CLEANUP(web_json_release) json_t *reference = json_string(name);

	return m->version != MODEL && differs(m, reference)
		   ? mu_arena_printf(m->arena, "v00%u_%s", m->version, name)
		   : name;
}

static json_t *expand(const struct model *m,
		      json_t *shape) /* NOLINT(misc-no-recursion): as deep as schemas.json */
{
	if (json_is_string(shape))
		return named_schema(schema_name(m, json_string_value(shape)));
	if (json_is_array(shape))
		return json_pack("{ss so}", "type", "array", "items", expand(m, json_array_get(shape, 0)));
	json_t *properties = json_object();
	json_t *required = json_array();
	json_t *schema = json_pack("{ss so}", "type", "object", "properties", properties);

	for (void *at = json_object_iter(shape); at; at = json_object_iter_next(shape, at)) {
		const char *name = json_object_iter_key(at);
		size_t len = strcspn(name, "!?");
		json_t *member = json_object_iter_value(at);
		json_t *named =
		    json_is_string(member) ? json_object_get(m->shapes, json_string_value(member)) : NULL;
		/* OpenAPI 3.0 ignores "nullable" beside a reference. */
		json_t *property = expand(m, name[len] == '?' && named ? named : member);

		json_object_setn_new(properties, name, len, property);
		if (name[len] == '?')
			json_object_set_new(property, "nullable", json_true());
		if (name[len] == '!')
			json_array_append_new(required, json_stringn(name, len));
	}
	if (json_array_size(required))
		json_object_set(schema, "required", required);
	json_decref(required);
	return schema;
}

static void add_schemas(const struct model *m, json_t *schemas)
{
	json_t *shapes = m->shapes;

	for (void *at = json_object_iter(shapes); at; at = json_object_iter_next(shapes, at)) {
		const char *name = json_object_iter_key(at);
		const char *suffix = strrchr(name, '_');
		MU_CLEANUP(web_json_release) json_t *shape = json_copy(json_object_iter_value(at));

		if (suffix && strcmp(suffix, "_reply") == 0)
			json_object_update_new(shape, json_pack("{ss s[s] s[s]}", "meta", "meta", "errors!",
								"error", "warnings!", "warning"));
		json_object_set_new(schemas, schema_name(m, name), expand(m, shape));
	}
}

static json_t *query_parameter(const char *name, const char *prefix, const char *help)
{
	return json_pack("{ss ss ss+ so}", "name", name, "in", "query", "description", prefix, help, "schema",
			 named_schema("string"));
}

static json_t *make_parameters(const struct web_route *route)
{
	static const char *const prefixes[] = {[WEB_TEXT] = "",
					       [WEB_FLAG] = "true or false: ",
					       [WEB_TIME] = "Unix seconds or a date: ",
					       [WEB_HINT] = "Ignored: ",
					       [WEB_ENUM] = "",
					       [WEB_NO_MATCH] = "Matches nothing: "};
	const char *brace = strchr(route->path, '{');
	json_t *list = json_array();

	if (brace)
		json_array_append_new(list,
				      json_pack("{ss% ss sb so}", "name", brace + 1, strlen(brace) - 2, "in",
						"path", "required", 1, "schema", named_schema("string")));
	if (route->flags & WEB_AT)
		json_array_append_new(
		    list, query_parameter("at", prefixes[WEB_TIME],
					  "answer as of this past moment; also @POSITION in the log"));
	for (const struct web_param *p = route->params; p && p->name; p++)
		json_array_append_new(list, query_parameter(p->name, prefixes[p->kind], p->help));
	return list;
}

static json_t *content(const char *description, const char *type, const char *schema)
{
	return json_pack("{ss s{s{so}}}", "description", description, "content", type, "schema",
			 named_schema(schema));
}

static json_t *make_operation(const struct model *m, const struct web_route *route)
{
	const char *schema = route->reply_schema ? schema_name(m, route->reply_schema) : "object";
	json_t *success = route->flags & WEB_STREAM
			      ? content("Server-sent events; the schema is that of each event's data",
					"text/event-stream", schema)
			      : content("Success", "application/json", schema);
	json_t *operation = json_pack(
	    "{s[s%] ss ss so s{so so}}", "tags", route->operation, strcspn(route->operation, "_"), "summary",
	    route->summary, "operationId", web_versioned(m->arena, route->operation, m->version),
	    "parameters", make_parameters(route), "responses", "200", success, "default",
	    content("Failure; errors has the cause", "application/json", "empty_reply"));

	if (route->body_schema)
		json_object_set_new(
		    operation, "requestBody",
		    content(route->summary, "application/json", schema_name(m, route->body_schema)));
	if (route->flags & WEB_PUBLIC)
		json_object_set_new(operation, "security", json_array());
	return operation;
}

static void add_route(const struct model *m, json_t *paths, const struct web_route *route)
{
	const char *path = web_versioned(m->arena, route->path, m->version);
	char method[16] = "";

	if (path == route->path && m->version != MODEL)
		return;
	for (size_t i = 0; route->method[i] && i + 1 < sizeof method; i++)
		method[i] = (char)(route->method[i] - 'A' + 'a');
	if (!json_object_get(paths, path))
		json_object_set_new(paths, path, json_object());
	json_object_set_new(json_object_get(paths, path), method, make_operation(m, route));
}

static json_t *header_scheme(const char *name)
{
	return json_pack("{ss ss ss}", "type", "apiKey", "in", "header", "name", name);
}

void web_openapi_write(const struct web_route *const *tables, struct mu_buf *out)
{
	json_t *paths = json_object();
	json_t *schemas = json_object();
	MU_CLEANUP(web_json_release) json_t *default_shapes = load_shapes(MODEL);
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	for (const unsigned *version = cli_model_versions; *version; version++) {
		struct model m = {*version, load_shapes(*version), default_shapes, &arena};

		add_schemas(&m, schemas);
		for (const struct web_route *const *table = tables; *table; table++)
			for (const struct web_route *route = *table; route->path; route++)
				add_route(&m, paths, route);
		json_decref(m.shapes);
	}
	json_t *info =
	    json_pack("{ss ss ss}", "title", "Muster REST API", "version", MU_VERSION, "description",
		      "The paths and data models of slurmrestd, and Muster's additions");
	json_t *schemes = json_pack("{so so s{ss ss ss}}", "token", header_scheme("X-SLURM-USER-TOKEN"),
				    "user", header_scheme("X-SLURM-USER-NAME"), "bearerAuth", "type", "http",
				    "scheme", "bearer", "bearerFormat", "JWT");
	MU_CLEANUP(web_json_release)
	json_t *document =
	    json_pack("{ss so s[{ss}] s[{s[]} {s[] s[]} {s[]}] so s{so so}}", "openapi", "3.0.3", "info",
		      info, "servers", "url", "/", "security", "token", "user", "token", "bearerAuth",
		      "paths", paths, "components", "securitySchemes", schemes, "schemas", schemas);
	char *text = json_dumps(document, JSON_INDENT(1));
	if (!text)
		abort();
	mu_buf_printf(out, "%s\n", text);
	free(text);
}

/* ---- request bodies ---- */

static json_t *member_shape(json_t *shape, const char *name)
{
	for (void *at = json_object_iter(shape); at; at = json_object_iter_next(shape, at)) {
		const char *key = json_object_iter_key(at);

		if (strcspn(key, "!?") == strlen(name) && strncmp(key, name, strlen(name)) == 0)
			return json_object_iter_value(at);
	}
	return NULL;
}

/* A string stands for a list of one, and a number for an optional one. */
/* NOLINTNEXTLINE(misc-no-recursion): as deep as schemas.json */
static void check_value(struct web_request *r, const json_t *shapes, json_t *shape, const char *name,
			json_t *value)
{
	const char *type = json_is_string(shape) ? json_string_value(shape) : "";

	if (r->err.code || json_is_null(value) ||
	    (strncmp(type, "optional_", 9) == 0 && !json_is_object(value)))
		return;
	if (json_object_get(shapes, type))
		shape = json_object_get(shapes, type);
	if (strcmp(type, "boolean") == 0 && !json_is_boolean(value))
		web_body_invalid(r, name, value, "true or false");
	if (strcmp(type, "string") == 0 && (json_is_array(value) || json_is_object(value)))
		web_body_invalid(r, name, value, "a string");
	if (json_is_object(shape) && !json_is_object(value))
		web_body_invalid(r, name, value, "an object");
	if (json_is_array(shape) && json_is_string(value))
		check_value(r, shapes, json_array_get(shape, 0), name, value);
	else if (json_is_array(shape) && !json_is_array(value))
		web_body_invalid(r, name, value, "an array");
	for (size_t i = 0; json_is_array(shape) && i < json_array_size(value); i++)
		check_value(r, shapes, json_array_get(shape, 0), name, json_array_get(value, i));
	for (void *at = json_object_iter(value), *next; at && json_is_object(shape); at = next) {
		const char *key = json_object_iter_key(at);
		json_t *member = member_shape(shape, key);

		next = json_object_iter_next(value, at);
		if (member) {
			check_value(r, shapes, member, key, json_object_iter_value(at));
			continue;
		}
		web_warn(r, "Ignoring the unknown field \"%.64s\" of %s; /openapi.json lists the fields", key,
			 name);
		json_object_del(value, key);
	}
}

int web_openapi_check_body(struct web_request *r, json_t *body)
{
	MU_CLEANUP(web_json_release) json_t *shapes = load_shapes(r->cli.model);
	const char *name = r->route->body_schema;

	/* The body may be a reply. */
	json_object_del(body, "meta");
	json_object_del(body, "errors");
	json_object_del(body, "warnings");
	check_value(r, shapes, json_object_get(shapes, name), name, body);
	if (!r->err.code && !json_object_size(body))
		mu_fail(&r->err, MU_EINVAL, "The body has no field of %s; see /openapi.json", name);
	return r->err.code;
}
