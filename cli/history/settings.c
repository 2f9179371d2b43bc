/* cli/history/settings.c: see settings.h. A field's name and notation follow from its protobuf name, so a new field
 * needs a row here only if Slurm calls it something else. */
#include "cli/history/settings.h"

#include <ctype.h>
#include <inttypes.h>
#include <string.h>

#include "cli/client/people.h"
#include "proto/base/map.h"
#include "proto/config/conf_fields.h"
#include "proto/config/conf_fold.h"
#include "proto/config/extra_keys.h"
#include "proto/schema/event.pb-c.h"
#include "proto/schema/fields.h"
#include "proto/schema/pb.h"
#include "proto/value/service.h"
#include "proto/value/states.h"

/* TYPE NULL: in any message. */
static const struct {
	const ProtobufCMessageDescriptor *type;
	const char *field, *name;
} names[] = {
#define MU_LIMIT_PLAIN(id, field, owners, names, ...) {&mu__limits__descriptor, #field, names},
#define MU_LIMIT_TRES(id, field, owners, names, ...) {&mu__limits__descriptor, #field, names},
#include "proto/value/limits.def"
    {&mu__job_spec__descriptor, "name", "JobName"},
    {&mu__job_spec__descriptor, "nodes_min", "MinNodes"},
    {&mu__job_spec__descriptor, "nodes_max", "MaxNodes"},
    {&mu__job_spec__descriptor, "ntasks", "NumTasks"},
    {&mu__job_spec__descriptor, "cpus_per_task", "CPUs/Task"},
    {&mu__job_spec__descriptor, "mem_node_mib", "MinMemoryNode"},
    {&mu__job_spec__descriptor, "mem_cpu_mib", "MinMemoryCPU"},
    {&mu__job_spec__descriptor, "nodes_required", "ReqNodeList"},
    {&mu__job_spec__descriptor, "nodes_excluded", "ExcNodeList"},
    {&mu__job_spec__descriptor, "deadline_usec", "Deadline"},
    {&mu__job_spec__descriptor, "gres_job", "TresPerJob"},
    {&mu__job_spec__descriptor, "gres_total", "TresPerJob"},
    {&mu__job_spec__descriptor, "gres_task", "TresPerTask"},
    {&mu__job_spec__descriptor, "argv", "Arguments"},
    {&mu__partition_conf__descriptor, "is_default", "Default"},
    {&mu__partition_conf__descriptor, "def_mem_cpu_mib", "DefMemPerCPU"},
    {&mu__partition_conf__descriptor, "def_mem_node_mib", "DefMemPerNode"},
    {&mu__partition_conf__descriptor, "max_mem_cpu_mib", "MaxMemPerCPU"},
    {&mu__partition_conf__descriptor, "max_mem_node_mib", "MaxMemPerNode"},
    {&mu__partition_conf__descriptor, "max_cpus_node", "MaxCPUsPerNode"},
    {&mu__partition_conf__descriptor, "max_cpus_socket", "MaxCPUsPerSocket"},
    {&mu__partition_conf__descriptor, "oversubscribe", "OverSubscribe"},
    {&mu__reservation_row__descriptor, "user", "Users"},
    {&mu__reservation_row__descriptor, "account", "Accounts"},
    {&mu__reservation_row__descriptor, "group", "Groups"},
#define MU_SETTING(owner, id, name, aliases, least, kind, member, ...) {NULL, #member, name},
#include "proto/value/account_settings.def"
    {NULL, "admin", "AdminLevel"},
    {NULL, "feature", "Features"},
    {NULL, "active_feature", "ActiveFeatures"},
    {NULL, "span_usec", "Elapsed"},
    {NULL, "nodes_more", "Nodes+"},
    {NULL, "nodes_less", "Nodes-"},
};
static const char *const acronyms[] = {"QOS",  "CPUs", "CPU", "GPUs", "GPU",
				       "TRES", "LLN",  "OOM", "OS",   "WCKey"};

static bool ends_with(const char *text, const char *end)
{
	return strlen(text) >= strlen(end) && strcmp(text + strlen(text) - strlen(end), end) == 0;
}

static bool has_word(const char *list, const char *word)
{
	size_t len = strlen(word);

	for (const char *at = strstr(list, word); at; at = strstr(at + 1, word))
		if ((at == list || at[-1] == ' ') && (!at[len] || at[len] == ' '))
			return true;
	return false;
}

const char *settings_name(const ProtobufCMessageDescriptor *type, const ProtobufCFieldDescriptor *field,
			  struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf name = {0};
	char *rest = mu_arena_strdup(arena, field->name);

	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		if ((!names[i].type || names[i].type == type) && strcmp(names[i].field, field->name) == 0)
			return mu_arena_printf(arena, "%.*s", (int)strcspn(names[i].name, " "),
					       names[i].name);
	for (char *word; (word = strsep(&rest, "_"));) {
		if (!rest && name.len && has_word("sec mib milli", word))
			break;
		const char *shown = strcmp(word, "usec") == 0 ? "Time" : word;
		for (size_t i = 0; i < sizeof acronyms / sizeof *acronyms; i++)
			shown = strcasecmp(word, acronyms[i]) == 0 ? acronyms[i] : shown;
		word[0] = (char)toupper((unsigned char)word[0]);
		mu_buf_str(&name, shown);
	}
	return mu_arena_strdup(arena, (char *)name.data);
}

static void append(struct settings *s, struct setting one)
{
	if (s->count == s->cap) {
		struct setting *more = mu_arena_alloc(s->arena, (s->cap = 2 * s->cap + 8) * sizeof *more);

		s->item = s->count ? memcpy(more, s->item, s->count * sizeof *more) : more;
	}
	s->item[s->count++] = one;
}

void settings_add(struct settings *s, const char *name, const char *value)
{
	if (value)
		append(s, (struct setting){.name = name, .value = mu_arena_strdup(s->arena, value)});
}

/* ---- values ---- */

/* The name of value N of the enum FIELD. */
static const char *enum_word(const ProtobufCMessageDescriptor *type, const char *field, int64_t n)
{
	const ProtobufCFieldDescriptor *f = protobuf_c_message_descriptor_get_field_by_name(type, field);
	const ProtobufCEnumValue *value = protobuf_c_enum_descriptor_get_value(f->descriptor, (int)n);

	return value ? value->name : NULL;
}

/* The word for a number that stands for one; NULL for a quantity. */
static const char *number_word(const ProtobufCMessageDescriptor *type, const char *field, int64_t n)
{
	static const char *const levels[] = {"None", "Operator", "Administrator"};

	if (type == &mu__limits__descriptor && n < 0)
		return "none";
	if (type == &mu__service_action__descriptor && strcmp(field, "condition") == 0)
		return mu_service_condition_word((Mu__ServiceCondition)n);
	if ((type == &mu__service_action__descriptor && has_word("exit failure", field)) ||
	    (type == &mu__steps_reported__descriptor && strcmp(field, "lapse") == 0))
		return enum_word(type, field, n);
	if (strcmp(field, "state") == 0)
		return mu_job_state_long((uint32_t)n);
	if (strcmp(field, "reason") == 0)
		return mu_job_reason_word((uint32_t)n);
	if (strcmp(field, "cause") == 0)
		return mu_end_cause_word((uint32_t)n);
	if (strcmp(field, "admin") == 0 && n >= 0 && n <= 2)
		return levels[n];
	if (strcmp(field, "shares") == 0 && n == INT32_MAX)
		return "parent";
	if (strcmp(field, "step") == 0)
		return mu_step_name((uint32_t)n);
	return ends_with(field, "signal") && n > 0 ? cli_signal_name((int)n) : NULL;
}

static bool is_time_field(const char *field)
{
	return ends_with(field, "_usec") && !has_word("span_usec float_usec", field);
}

static void print_number(const ProtobufCMessageDescriptor *type, const char *field, int64_t n,
			 struct mu_buf *out)
{
	const char *word = number_word(type, field, n);
	char text[32];

	snprintf(text, sizeof text, strcmp(field, "umask") == 0 ? "%04" PRIo64 : "%" PRId64, n);
	if (is_time_field(field))
		mu_date_print(n, &cli_zone, text);
	else if (ends_with(field, "_usec"))
		mu_span_print(n / 1000000, 0, text);
	else if (ends_with(field, "_sec") && n >= -1)
		mu_span_print(n == UINT32_MAX ? -1 : n, 0, text);
	else if (ends_with(field, "_mib"))
		mu_mem_print((uint64_t)n, 0, text);
	else if (ends_with(field, "_milli"))
		snprintf(text, sizeof text, "%g", (double)n / 1000);
	if (!has_word("flags flags_clear", field) || !strstr(type->short_name, "Reservation")) {
		mu_buf_str(out, word ? word : text);
		return;
	}
	for (unsigned bit = 0, some = 0; bit < 64; bit++)
		if ((uint64_t)n >> bit & 1 && mu_resv_flag_word(bit))
			mu_buf_printf(out, "%s%s", some++ ? "," : "", mu_resv_flag_word(bit));
}

static const char *text_field(const ProtobufCMessage *m, const char *name)
{
	const ProtobufCFieldDescriptor *f = mu_field_named(m, name);

	return f && f->type == PROTOBUF_C_TYPE_STRING && mu_field_count(m, f) ? mu_field_pointer(m, f, 0)
									      : NULL;
}

/* One element of a list of resources, such as "cpu=4" or "gpu:a100:2", or of any other list its name. */
static void print_element(const ProtobufCMessage *m, struct mu_buf *out)
{
	const ProtobufCFieldDescriptor *f = mu_field_named(m, "count");
	const char *name = text_field(m, "name"), *type = text_field(m, "type");

	name = name ? name : text_field(m, "node");
	mu_buf_printf(out, "%s%s%s", name ? name : "", type ? ":" : "", type ? type : "");
	if (f && mu_pb_value_size(f) == 8 && mu_field_count(m, f))
		mu_buf_printf(out, "%c%" PRId64, m->descriptor == &mu__tres_count__descriptor ? '=' : ':',
			      *(int64_t *)mu_field_at(m, f, 0));
	else if (text_field(m, "cpu_list") || text_field(m, "value"))
		mu_buf_printf(out, ":%s", text_field(m, text_field(m, "value") ? "value" : "cpu_list"));
}

static void print_value(const ProtobufCMessageDescriptor *type, const ProtobufCFieldDescriptor *f,
			const char *at, struct mu_buf *out)
{
	const ProtobufCBinaryData *bytes = (const ProtobufCBinaryData *)at;
	bool is_signed = f->type == PROTOBUF_C_TYPE_INT32 || f->type == PROTOBUF_C_TYPE_SINT32;

	if (f->type == PROTOBUF_C_TYPE_STRING)
		mu_buf_str(out, *(char *const *)at);
	else if (f->type == PROTOBUF_C_TYPE_BYTES)
		mu_buf_printf(out, "%.*s", (int)bytes->len, bytes->len ? (const char *)bytes->data : "");
	else if (f->type == PROTOBUF_C_TYPE_BOOL)
		mu_buf_str(out, *(const protobuf_c_boolean *)at ? "YES" : "NO");
	else if (f->type == PROTOBUF_C_TYPE_MESSAGE)
		print_element(*(ProtobufCMessage *const *)at, out);
	else if (mu_pb_value_size(f) == 8)
		print_number(type, f->name, *(const int64_t *)at, out);
	else
		print_number(type, f->name,
			     is_signed ? *(const int32_t *)at : (int64_t)(*(const uint32_t *)at), out);
}

/* ---- records ---- */

static void add_prefixed(struct settings *s, const char *prefix, const char *name, const char *value)
{
	settings_add(s, *prefix ? mu_arena_printf(s->arena, "%s %s", prefix, name) : name, value);
}

static void add_fields(struct settings *s, const ProtobufCMessage *m, const char *prefix, const char *skip)
{
	const ProtobufCMessageDescriptor *type = m->descriptor;

	MU_FIELD_EACH (f, m) {
		MU_CLEANUP(mu_buf_free) struct mu_buf value = {0};
		const char *at = mu_field_at(m, f, 0);
		size_t count = mu_field_count(m, f);
		/* Only the bytes of a job's paths and arguments are text. */
		bool binary = f->type == PROTOBUF_C_TYPE_BYTES &&
			      (type != &mu__job_spec__descriptor || strstr(f->name, "hash"));

		if (!count || binary || has_word(skip, f->name))
			continue;
		if (f->descriptor == &mu__key_value__descriptor) {
			for (Mu__KeyValue *const *k = (void *)at; count--; k++)
				add_prefixed(s, prefix, (*k)->key ? (*k)->key : "", (*k)->value);
		} else if (f->type == PROTOBUF_C_TYPE_MESSAGE && f->label != PROTOBUF_C_LABEL_REPEATED) {
			add_fields(s, *(ProtobufCMessage *const *)at, prefix, skip);
		} else {
			for (size_t i = 0; i < count; i++) {
				mu_buf_str(&value, !i ? "" : f->type == PROTOBUF_C_TYPE_BYTES ? " " : ",");
				print_value(type, f, mu_field_at(m, f, i), &value);
			}
			add_prefixed(s, prefix, settings_name(type, f, s->arena), (char *)value.data);
			if (is_time_field(f->name))
				s->item[s->count - 1].is_time = true;
		}
	}
}

void settings_add_message(struct settings *s, const void *message, const char *skip)
{
	if (message)
		add_fields(s, message, "", skip);
}

static void add_lines(struct settings *s, const char *what, void *list, size_t count, const char *skip)
{
	for (ProtobufCMessage **line = list; count--; line++) {
		const char *name = text_field(*line, "name");

		add_fields(s, *line, mu_arena_printf(s->arena, "%s %s", what, name ? name : ""), skip);
	}
}

void settings_add_config(struct settings *s, const Mu__Config *config)
{
	if (!config)
		return;
	const Mu__Config *c = mu_conf_fold(mu_config_without_removed_keys(config, s->arena), s->arena);

	for (size_t i = 0; i < c->n_key; i++)
		settings_add(s, c->key[i]->key ? c->key[i]->key : "", c->key[i]->value);
	for (int key = 0; key < MU_CONF_KEYS; key++)
		if (mu_conf_extra(c, key))
			settings_add(s, mu_conf_keys[key].name, mu_conf_extra(c, key));
	add_lines(s, "Controller", c->controller, c->n_controller, "name");
	add_lines(s, "Node", c->node, c->n_node, "name");
	add_lines(s, "Partition", c->partition, c->n_partition, "name node");
	add_lines(s, "Switch", c->topology, c->n_topology, "name");
	for (size_t i = 0; i < c->n_other_topology; i++) {
		const Mu__TopologyConf *t = c->other_topology[i];

		add_lines(s, mu_arena_printf(s->arena, "Topology %s Switch", t->name ? t->name : ""), t->unit,
			  t->n_unit, "name");
	}
}

/* ---- changes ---- */

const struct setting *settings_find(const struct settings *s, const char *name)
{
	for (size_t i = 0; i < s->count; i++)
		if (strcmp(s->item[i].name, name) == 0)
			return &s->item[i];
	return NULL;
}

struct settings settings_changes(const struct settings *before, const struct settings *after)
{
	struct settings ret = {.arena = after->arena, .changes = true};
	struct mu_map gone = {0};

	for (size_t i = 0; i < before->count; i++)
		mu_map_put_str(&gone, before->item[i].name, &before->item[i]);
	for (size_t i = 0; i < after->count; i++) {
		const struct setting *is = &after->item[i], *was = mu_map_get_str(&gone, is->name);

		mu_map_del_str(&gone, is->name);
		if (!was || strcmp(was->value, is->value) != 0)
			append(&ret,
			       (struct setting){is->name, is->value, was ? was->value : NULL, is->is_time});
	}
	for (size_t i = 0; i < before->count; i++)
		if (mu_map_get_str(&gone, before->item[i].name))
			append(&ret, (struct setting){.name = before->item[i].name,
						      .old = before->item[i].value,
						      .is_time = before->item[i].is_time});
	mu_map_clear(&gone);
	return ret;
}

/* ---- output ---- */

static void print_quoted(const char *value, struct mu_buf *out)
{
	if (!value)
		mu_buf_str(out, "(not set)");
	else
		mu_buf_printf(out, !*value || strpbrk(value, " ;") ? "\"%s\"" : "%s", value);
}

void setting_print(const struct settings *s, const struct setting *one, struct mu_buf *out)
{
	mu_buf_printf(out, s->changes ? "%s: " : "%s=", one->name);
	if (s->changes) {
		print_quoted(one->old, out);
		mu_buf_str(out, " -> ");
	}
	print_quoted(one->value, out);
}

void settings_json(struct mu_json *j, const char *name, const struct settings *s)
{
	json_array(j, name);
	for (size_t i = 0; i < s->count; i++) {
		const char *keys[] = {"value", "old"}, *values[] = {s->item[i].value, s->item[i].old};

		json_object(j, NULL);
		json_text(j, "name", s->item[i].name);
		for (int k = 0; k <= s->changes; k++)
			if (values[k])
				json_text(j, keys[k], values[k]);
			else
				json_null(j, keys[k]);
		if (s->item[i].is_time)
			json_bool(j, "is_time", true);
		json_object_end(j);
	}
	json_array_end(j);
}
