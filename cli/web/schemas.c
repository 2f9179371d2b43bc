/* cli/web/schemas.c: see schemas.h. */
#include "cli/web/schemas.h"

#include <assert.h>
#include <string.h>

#include "cli/args/option.h"
#include "cli/format/job_field.h"
#include "cli/format/model_schema.h"
#include "cli/web/change_routes.h"
#include "cli/web/job_description.h"

extern const char web_schemas_json[]; /* generated from schemas.json */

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

/* With the members of all versions, in the types of VERSION. */
static json_t *load_shapes(unsigned version, bool is_exact)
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
			if (strcmp(forms[i], name + len + 1) == 0 &&
			    (cli_model_has(version, i) || (i == FORM_EXACT && is_exact)))
				json_object_update(json_object_getn(shapes, name, len),
						   json_object_iter_value(at));
	}
	json_object_set_new(shapes, "job_description", shape_of_members(web_job_members));
	json_object_set_new(shapes, "cancel_request", shape_of_members(web_cancel_members));
	json_object_set_new(shapes, "node_request", shape_of_members(web_node_members));
	return shapes;
}

json_t *web_schemas_load(unsigned version, bool is_exact)
{
	json_t *shapes = load_shapes(version, is_exact);

	for (void *at = json_object_iter(shapes); at; at = json_object_iter_next(shapes, at))
		web_json_omit(json_object_iter_value(at), cli_model_omissions(json_object_iter_key(at)),
			      cli_model_variant(version, is_exact));
	return shapes;
}

json_t *web_schemas_of_reply(const struct web_request *r)
{
	return web_schemas_load(r->cli.model, cli_model_wants_exact(&r->cli));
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

int web_schemas_check_body(struct web_request *r, json_t *body)
{
	MU_CLEANUP(web_json_release) json_t *shapes = load_shapes(r->cli.model, false);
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
