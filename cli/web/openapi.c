/* cli/web/openapi.c: see openapi.h. */
#include "cli/web/openapi.h"

#include <stdlib.h>
#include <string.h>

#include "cli/args/option.h"
#include "cli/format/model_schema.h"
#include "cli/web/schemas.h"
#include "proto/schema/version.h"

static json_t *enumeration(const char *words)
{
	json_t *list = json_array();

	for (size_t len; *words; words += len + (words[len] == '|')) {
		len = strcspn(words, "|");
		json_array_append_new(list, json_stringn(words, len));
	}
	return json_pack("{ss so}", "type", "string", "enum", list);
}

static json_t *named_schema(const char *name)
{
	static const char *const types[] = {"string", "integer", "number", "boolean", "object"};

	if (strcmp(name, "integer?") == 0) /* for the elements of an array */
		return json_pack("{ss ss sb}", "type", "integer", "format", "int64", "nullable", true);
	if (strchr(name, '|'))
		return enumeration(name);
	if (strcmp(name, "integer") == 0)
		return json_pack("{ss ss}", "type", name, "format", "int64");
	for (size_t i = 0; i < sizeof types / sizeof *types; i++)
		if (strcmp(name, types[i]) == 0)
			return json_pack("{ss}", "type", name);
	return json_pack("{ss+}", "$ref", "#/components/schemas/", name);
}

/* The shapes of one version. Those that differ from the default version's, with its additions, have names of their own. */
struct model {
	unsigned version;
	bool is_exact;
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

static bool has_suffix(const char *name, const char *suffix)
{
	const char *last = strrchr(name, '_');

	return last && strcmp(last, suffix) == 0;
}

static const char *schema_name(const struct model *m, const char *name)
{
	MU_CLEANUP(web_json_release) json_t *reference = json_string(name);
	bool has_other_meta = m->is_exact && has_suffix(name, "_reply");

	if (has_other_meta || differs(m, reference))
		return mu_arena_printf(m->arena, "v00%u_%s", m->version, name);
	return name;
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

/* Adds the schema of the shape NAME, and those to which it refers. */
static void add_schema(const struct model *m, json_t *schemas, const char *name);

static void add_schemas_within(const struct model *m, json_t *schemas,
			       json_t *shape) /* NOLINT(misc-no-recursion): as deep as schemas.json */
{
	if (json_is_string(shape))
		add_schema(m, schemas, json_string_value(shape));
	if (json_is_array(shape))
		add_schemas_within(m, schemas, json_array_get(shape, 0));
	for (void *at = json_object_iter(shape); at; at = json_object_iter_next(shape, at))
		add_schemas_within(m, schemas, json_object_iter_value(at));
}

static void add_schema(const struct model *m, json_t *schemas,
		       const char *name) /* NOLINT(misc-no-recursion): as deep as schemas.json */
{
	if (!name || !json_object_get(m->shapes, name) || json_object_get(schemas, schema_name(m, name)))
		return;
	MU_CLEANUP(web_json_release) json_t *shape = json_copy(json_object_get(m->shapes, name));

	if (has_suffix(name, "_reply"))
		json_object_update_new(shape, json_pack("{ss s[s] s[s]}", "meta", "meta", "errors!", "error",
							"warnings!", "warning"));
	json_object_set_new(schemas, schema_name(m, name), expand(m, shape));
	add_schemas_within(m, schemas, shape);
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
					       [WEB_NO_MATCH] = "Matches nothing: ",
					       [WEB_REFUSED] = "Refused: "};
	const char *brace = strchr(route->path, '{');
	json_t *list = json_array();

	if (brace)
		json_array_append_new(list, json_pack("{ss% ss sb so}", "name", brace + 1,
						      strcspn(brace + 1, "}"), "in", "path", "required", 1,
						      "schema", named_schema("string")));
	if (route->flags & WEB_AT)
		json_array_append_new(
		    list, query_parameter("at", prefixes[WEB_TIME],
					  "answer as of this past moment; also @POSITION in the log"));
	if (web_route_has_versions(route))
		json_array_append_new(
		    list, query_parameter("additions", prefixes[WEB_FLAG], "also send Muster's own members"));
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
	    content("Failure; errors has the cause", "application/json",
		    m->is_exact ? schema : "empty_reply"));

	if (route->body_schema)
		json_object_set_new(
		    operation, "requestBody",
		    content(route->summary, "application/json", schema_name(m, route->body_schema)));
	if (route->flags & WEB_PUBLIC)
		json_object_set_new(operation, "security", json_array());
	return operation;
}

static void add_route(const struct model *m, json_t *paths, json_t *schemas, const struct web_route *route)
{
	const char *path = web_versioned(m->arena, route->path, m->version);
	char method[16] = "";

	add_schema(m, schemas, route->reply_schema);
	add_schema(m, schemas, route->body_schema);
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

static void add_routes(const struct model *m, json_t *paths, json_t *schemas,
		       const struct web_route *const *tables, bool with_versions)
{
	for (const struct web_route *const *table = tables; *table; table++)
		for (const struct web_route *route = *table; route->path; route++)
			if (web_route_has_versions(route) == with_versions &&
			    m->version >= route->first_version)
				add_route(m, paths, schemas, route);
}

void web_openapi_write(const struct web_route *const *tables, const struct cli_conf *conf, struct mu_buf *out)
{
	json_t *paths = json_object();
	json_t *schemas = json_object();
	MU_CLEANUP(web_json_release) json_t *default_shapes = web_schemas_load(MODEL, false);
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const struct model own = {MODEL, false, default_shapes, default_shapes, &arena};

	for (const unsigned *version = cli_model_versions; *version; version++) {
		bool is_exact = cli_model_is_exact(*version, conf);
		struct model m = {*version, is_exact, web_schemas_load(*version, is_exact), default_shapes,
				  &arena};

		add_routes(&m, paths, schemas, tables, true);
		json_decref(m.shapes);
	}
	add_schema(&own, schemas, "empty_reply");
	add_routes(&own, paths, schemas, tables, false);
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
