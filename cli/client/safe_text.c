/* cli/client/safe_text.c: see safe_text.h. */
#include "cli/client/safe_text.h"

#include <unistd.h>

#include "proto/base/printable.h"
#include "proto/schema/fields.h"
#include "proto/schema/pb.h"

/* Paths and arguments are bytes because they need not be UTF-8. All other bytes are hashes, keys or messages. */
static bool holds_text(const ProtobufCMessageDescriptor *type, const ProtobufCFieldDescriptor *field)
{
	if (field->type != PROTOBUF_C_TYPE_BYTES)
		return field->type == PROTOBUF_C_TYPE_STRING;
	if (type == &mu__step_request__descriptor)
		return true;
	return type == &mu__job_spec__descriptor && !strstr(field->name, "hash");
}

static void mask_bytes(ProtobufCBinaryData *bytes)
{
	size_t len = mu_mask_unprintable(bytes->data, bytes->len, false);

	if (len < bytes->len)
		bytes->data[len] = 0;
	bytes->len = len;
}

static void mask_message(ProtobufCMessage *message)
{
	if (message->descriptor == &mu__config__descriptor)
		return;
	MU_FIELD_EACH (f, message) {
		if (f->type != PROTOBUF_C_TYPE_STRING && f->type != PROTOBUF_C_TYPE_BYTES &&
		    f->type != PROTOBUF_C_TYPE_MESSAGE)
			continue;
		for (size_t i = 0; i < mu_field_count(message, f); i++) {
			ProtobufCBinaryData *bytes = mu_field_at(message, f, i);

			if (f->type == PROTOBUF_C_TYPE_MESSAGE)
				mask_message(mu_field_pointer(message, f, i));
			else if (f->type == PROTOBUF_C_TYPE_STRING)
				mu_mask_string(mu_field_pointer(message, f, i));
			else if (bytes->len && holds_text(message->descriptor, f))
				mask_bytes(bytes);
		}
	}
}

static bool is_plain_ascii(struct mu_view text)
{
	for (size_t i = 0; i < text.len; i++)
		if (text.data[i] < ' ' || text.data[i] > '~')
			return false;
	return true;
}

/* A row has few of its possible fields, so looking at its BYTES costs less than mask_message. They must be well-formed. */
static bool may_need_mask(const ProtobufCMessageDescriptor *type, struct mu_view bytes)
{
	struct mu_pb_field f;

	while (mu_pb_next(&bytes, &f)) {
		const ProtobufCFieldDescriptor *field =
		    is_plain_ascii(f.bytes) ? NULL : protobuf_c_message_descriptor_get_field(type, f.number);

		if (!field)
			continue;
		if (field->type == PROTOBUF_C_TYPE_MESSAGE && may_need_mask(field->descriptor, f.bytes))
			return true;
		if (holds_text(type, field))
			return true;
	}
	return false;
}

void *cli_unpack(const struct cli *c, const ProtobufCMessageDescriptor *type, struct mu_view bytes,
		 struct mu_arena *arena)
{
	ProtobufCMessage *message = mu_pb_unpack(type, bytes.data, bytes.len, arena);

	if (message && !c->exact_text && may_need_mask(type, bytes))
		mask_message(message);
	return message;
}

void cli_print_verbatim(const struct cli *c, void *data, size_t len)
{
	if (len)
		fwrite(data, 1, isatty(fileno(c->out)) ? mu_mask_unprintable(data, len, true) : len, c->out);
}
