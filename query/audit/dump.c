/* query/audit/dump.c: a printer over protobuf-c's descriptors. */
#include "query/audit/dump.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "proto/schema/event.pb-c.h"
#include "proto/schema/fields.h"
#include "proto/schema/pb.h"
#include "proto/value/export_mask.h"
#include "query/store/archive.h"
#include "query/store/store.h"
#include "proto/base/printable.h"
#include "proto/value/json.h"

enum { DUMP_DEPTH_MAX = 16 };

/* Length of the UTF-8 sequence at P if it is well formed and printable; 0 otherwise. */
static size_t printable(const uint8_t *p, size_t len)
{
	return mu_printable_length(p, p + len);
}

/* A quoted text; control characters and what is no UTF-8 as \u escapes, so that a line stays a line. */
static void put_text(const uint8_t *p, size_t len, struct mu_buf *out)
{
	mu_buf_str(out, "\"");
	while (len) {
		size_t n = printable(p, len);
		if (n == 0) {
			n = mu_utf8_length(p, p + len);
			mu_buf_printf(out, "\\u%04x", n ? mu_code_point(p, n) : p[0]);
			n += !n;
		} else if (p[0] == '"' || p[0] == '\\') {
			mu_buf_printf(out, "\\%c", p[0]);
		} else {
			mu_buf_add(out, p, n);
		}
		p += n;
		len -= n;
	}
	mu_buf_str(out, "\"");
}

static void put_hex(const uint8_t *p, size_t len, struct mu_buf *out)
{
	mu_buf_str(out, "\"");
	for (size_t i = 0; i < len; i++)
		mu_buf_printf(out, "%02x", p[i]);
	mu_buf_str(out, "\"");
}

static bool is_text(const ProtobufCBinaryData *b)
{
	size_t at = 0, n = 1;

	while (at < b->len && n) {
		/* Line feeds and tabs occur in paths and words, too. */
		n = b->data[at] == '\n' || b->data[at] == '\t' ? 1 : printable(b->data + at, b->len - at);
		at += n;
	}
	return n != 0;
}

static void put_bytes(const ProtobufCBinaryData *b, struct mu_buf *out)
{
	if (is_text(b))
		put_text(b->data, b->len, out);
	else
		put_hex(b->data, b->len, out);
}

static void put_message(const ProtobufCMessage *message, unsigned depth, struct mu_buf *out);

static void put_enum(const ProtobufCEnumDescriptor *type, int value, struct mu_buf *out)
{
	const ProtobufCEnumValue *named = protobuf_c_enum_descriptor_get_value(type, value);

	if (named)
		mu_buf_printf(out, "%s", named->name);
	else
		mu_buf_printf(out, "%d", value);
}

static void put_value(const ProtobufCFieldDescriptor *f, const void *at, unsigned depth,
		      struct mu_buf *out)
{
	switch (f->type) {
	case PROTOBUF_C_TYPE_INT32:
	case PROTOBUF_C_TYPE_SINT32:
	case PROTOBUF_C_TYPE_SFIXED32:
		mu_buf_printf(out, "%d", *(const int32_t *)at);
		break;
	case PROTOBUF_C_TYPE_UINT32:
	case PROTOBUF_C_TYPE_FIXED32:
		mu_buf_printf(out, "%u", *(const uint32_t *)at);
		break;
	case PROTOBUF_C_TYPE_INT64:
	case PROTOBUF_C_TYPE_SINT64:
	case PROTOBUF_C_TYPE_SFIXED64:
		mu_buf_printf(out, "%lld", (long long)*(const int64_t *)at);
		break;
	case PROTOBUF_C_TYPE_UINT64:
	case PROTOBUF_C_TYPE_FIXED64:
		mu_buf_printf(out, "%llu", (unsigned long long)*(const uint64_t *)at);
		break;
	case PROTOBUF_C_TYPE_FLOAT:
		mu_buf_printf(out, "%.9g", (double)*(const float *)at);
		break;
	case PROTOBUF_C_TYPE_DOUBLE:
		mu_buf_printf(out, "%.17g", *(const double *)at);
		break;
	case PROTOBUF_C_TYPE_BOOL:
		mu_buf_str(out, *(const protobuf_c_boolean *)at ? "true" : "false");
		break;
	case PROTOBUF_C_TYPE_ENUM:
		put_enum(f->descriptor, *(const int *)at, out);
		break;
	case PROTOBUF_C_TYPE_STRING: {
		const char *text = *(char *const *)at;
		put_text((const uint8_t *)text, strlen(text), out);
		break;
	}
	case PROTOBUF_C_TYPE_BYTES:
		put_bytes(at, out);
		break;
	case PROTOBUF_C_TYPE_MESSAGE:
		put_message(*(const ProtobufCMessage *const *)at, depth + 1, out);
		break;
	}
}

static bool is_secret(const ProtobufCFieldDescriptor *f)
{
	return strcmp(f->name, "job_key") == 0;
}

static void put_message(const ProtobufCMessage *message, unsigned depth, struct mu_buf *out)
{
	const char *between = "";

	mu_buf_str(out, "{");
	MU_FIELD_EACH(f, message) {
		bool repeated = f->label == PROTOBUF_C_LABEL_REPEATED;
		if (!mu_field_count(message, f) || depth >= DUMP_DEPTH_MAX)
			continue;
		mu_buf_printf(out, "%s%s=%s", between, f->name, repeated ? "[" : "");
		between = " ";
		for (size_t i = 0; i < mu_field_count(message, f); i++) {
			mu_buf_str(out, i ? "," : "");
			if (is_secret(f))
				mu_buf_str(out, "\"(hidden)\"");
			else
				put_value(f, mu_field_at(message, f, i), depth, out);
		}
		mu_buf_str(out, repeated ? "]" : "");
	}
	mu_buf_str(out, "}");
}

void dump_message(const ProtobufCMessage *message, struct mu_buf *out)
{
	put_message(message, 0, out);
}

/* The name of the kind that is set. */
static const char *event_kind(const Mu__Event *event)
{
	const ProtobufCFieldDescriptor *f =
	    protobuf_c_message_descriptor_get_field(&mu__event__descriptor, (unsigned)event->kind_case);

	return event->kind_case && f ? f->name : "unknown";
}

static void hex_to_json(struct mu_json *j, const char *name, const uint8_t *p, size_t len)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf digits = {0};

	for (size_t i = 0; i < len; i++)
		mu_buf_printf(&digits, "%02x", p[i]);
	json_bytes(j, name, digits.data, digits.len);
}

static void message_to_json(struct mu_json *j, const char *name, const ProtobufCMessage *message, unsigned depth);

static void value_to_json(struct mu_json *j, const char *name, const ProtobufCFieldDescriptor *f, const void *at,
			  unsigned depth)
{
	const ProtobufCEnumValue *named;

	switch (f->type) {
	case PROTOBUF_C_TYPE_INT32:
	case PROTOBUF_C_TYPE_SINT32:
	case PROTOBUF_C_TYPE_SFIXED32:
		json_number(j, name, *(const int32_t *)at);
		break;
	case PROTOBUF_C_TYPE_UINT32:
	case PROTOBUF_C_TYPE_FIXED32:
		json_unsigned(j, name, *(const uint32_t *)at);
		break;
	case PROTOBUF_C_TYPE_INT64:
	case PROTOBUF_C_TYPE_SINT64:
	case PROTOBUF_C_TYPE_SFIXED64:
		json_number(j, name, *(const int64_t *)at);
		break;
	case PROTOBUF_C_TYPE_UINT64:
	case PROTOBUF_C_TYPE_FIXED64:
		json_unsigned(j, name, *(const uint64_t *)at);
		break;
	case PROTOBUF_C_TYPE_FLOAT:
		json_real(j, name, (double)*(const float *)at);
		break;
	case PROTOBUF_C_TYPE_DOUBLE:
		json_real(j, name, *(const double *)at);
		break;
	case PROTOBUF_C_TYPE_BOOL:
		json_bool(j, name, *(const protobuf_c_boolean *)at);
		break;
	case PROTOBUF_C_TYPE_ENUM:
		named = protobuf_c_enum_descriptor_get_value(f->descriptor, *(const int *)at);
		if (named)
			json_text(j, name, named->name);
		else
			json_number(j, name, *(const int *)at);
		break;
	case PROTOBUF_C_TYPE_STRING:
		json_text(j, name, *(char *const *)at);
		break;
	case PROTOBUF_C_TYPE_BYTES: {
		const ProtobufCBinaryData *bytes = at;
		if (is_text(bytes))
			json_bytes(j, name, bytes->data, bytes->len);
		else
			hex_to_json(j, name, bytes->data, bytes->len);
		break;
	}
	case PROTOBUF_C_TYPE_MESSAGE:
		message_to_json(j, name, *(const ProtobufCMessage *const *)at, depth + 1);
		break;
	}
}

static void message_to_json(struct mu_json *j, const char *name, const ProtobufCMessage *message, unsigned depth)
{
	json_object(j, name);
	MU_FIELD_EACH(f, message) {
		if (!mu_field_count(message, f) || depth >= DUMP_DEPTH_MAX)
			continue;
		if (is_secret(f)) {
			json_text(j, f->name, "(hidden)");
		} else if (f->label == PROTOBUF_C_LABEL_REPEATED) {
			json_array(j, f->name);
			for (size_t k = 0; k < mu_field_count(message, f); k++)
				value_to_json(j, NULL, f, mu_field_at(message, f, k), depth);
			json_array_end(j);
		} else {
			value_to_json(j, f->name, f, mu_field_at(message, f, 0), depth);
		}
	}
	json_object_end(j);
}

/* What one line shows, in either format. */
struct part_info {
	uint64_t pos;
	size_t n;
	int64_t time_usec;
	const char *kind;
	char hash[2 * MU_HASH_BYTES + 1]; /* of a blob, else empty */
	size_t size_bytes;
	const Mu__Event *event;
	const uint8_t *unreadable; /* an event that does not decode */
};

static void describe_part(const struct view_part *part, struct mu_arena *arena, struct part_info *info)
{
	info->size_bytes = part->bytes.len;
	if (part->kind & VIEW_PART_GONE) {
		const uint8_t *n = part->bytes.data + MU_HASH_BYTES;
		info->kind = "forgotten";
		info->size_bytes = (uint32_t)n[0] | (uint32_t)n[1] << 8 | (uint32_t)n[2] << 16 | (uint32_t)n[3] << 24;
	} else if (part->kind == VIEW_PART_BLOB) {
		struct mu_hash hash;
		info->kind = "blob";
		mu_hash_bytes(part->bytes.data, part->bytes.len, &hash);
		mu_hash_print(&hash, info->hash);
	} else {
		ProtobufCMessage *event = mu_pb_unpack(&mu__event__descriptor, part->bytes.data, part->bytes.len, arena);

		if (event)
			mu_export_mask_message(event, arena);
		info->event = (Mu__Event *)event;
		info->unreadable = info->event ? NULL : part->bytes.data;
		info->kind = !info->event		     ? "unreadable"
			     : part->kind & VIEW_PART_PASSED ? "passed_over"
							     : event_kind(info->event);
	}
}

static void part_to_json(const struct part_info *p, struct mu_buf *out)
{
	struct mu_json j = json_line(out);

	json_unsigned(&j, "pos", p->pos);
	json_unsigned(&j, "n", p->n);
	json_number(&j, "time_usec", p->time_usec);
	json_text(&j, "kind", p->kind);
	if (p->hash[0])
		json_text(&j, "hash", p->hash);
	if (p->event)
		message_to_json(&j, "event", &p->event->base, 0);
	else if (p->unreadable)
		hex_to_json(&j, "event", p->unreadable, p->size_bytes);
	else
		json_unsigned(&j, "bytes", p->size_bytes);
	json_line_end(&j);
}

static void put_part(const struct part_info *p, struct mu_buf *out)
{
	time_t sec = (time_t)(p->time_usec / 1000000);
	char date[64] = "";
	struct tm tm;

	if (gmtime_r(&sec, &tm))
		strftime(date, sizeof date, "%Y-%m-%dT%H:%M:%S", &tm);
	mu_buf_printf(out, "@%llu.%zu %s.%06dZ %s ", (unsigned long long)p->pos, p->n, date,
		      (int)(p->time_usec % 1000000), p->kind);
	if (p->hash[0])
		mu_buf_printf(out, "hash=%s ", p->hash);
	if (p->event)
		dump_message(&p->event->base, out);
	else if (p->unreadable)
		put_hex(p->unreadable, p->size_bytes, out);
	else
		mu_buf_printf(out, "bytes=%zu", p->size_bytes);
	mu_buf_str(out, "\n");
}

int dump_entry(uint64_t pos, struct mu_view raw, bool json, dump_sink sink, void *arg, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf line = {0};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct view_entry entry = {0};
	int code = view__entry_split(raw, &arena, &entry, err);

	for (size_t n = 0; n < entry.part_count && code == 0; n++) {
		mu_buf_reset(&line);
		struct part_info info = {.pos = pos, .n = n, .time_usec = entry.time_usec};
		describe_part(&entry.parts[n], &arena, &info);
		if (json)
			part_to_json(&info, &line);
		else
			put_part(&info, &line);
		code = sink(arg, (const char *)line.data, line.len);
	}
	return code;
}
