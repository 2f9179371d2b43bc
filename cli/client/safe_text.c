/* cli/client/safe_text.c: see safe_text.h. */
#include "cli/client/safe_text.h"

#include <unistd.h>

#include "proto/base/printable.h"
#include "proto/schema/fields.h"
#include "proto/schema/pb.h"

/* Paths and arguments are bytes because they need not be UTF-8. All other bytes are hashes, keys or messages. */
static bool holds_text(const ProtobufCMessage *message, const ProtobufCFieldDescriptor *field)
{
	if (message->descriptor == &mu__step_request__descriptor)
		return true;
	return message->descriptor == &mu__job_spec__descriptor && !strstr(field->name, "hash");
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
			else if (bytes->len && holds_text(message, f))
				mask_bytes(bytes);
		}
	}
}

void *cli_unpack(const struct cli *c, const ProtobufCMessageDescriptor *type, struct mu_view bytes,
		 struct mu_arena *arena)
{
	ProtobufCMessage *message = mu_pb_unpack(type, bytes.data, bytes.len, arena);

	if (message && !c->exact_text)
		mask_message(message);
	return message;
}

void cli_print_verbatim(const struct cli *c, void *data, size_t len)
{
	if (len)
		fwrite(data, 1, isatty(fileno(c->out)) ? mu_mask_unprintable(data, len, true) : len, c->out);
}
