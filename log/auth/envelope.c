/* log/auth/envelope.c: see envelope.h. */
#include "log/auth/envelope.h"

#include <ctype.h>
#include <string.h>

#include "log/auth/auth.h"
#include "proto/base/varint.h"

enum { FIELDS_MAX = 24, CREDENTIAL_BYTES_MAX = AUTH_TOKEN_MAX + 1024 };

static bool take_varint(struct mu_view *in, uint64_t *ret)
{
	const uint8_t *after = in->len ? mu_varint_read(in->data, in->data + in->len, ret) : NULL;

	if (!after)
		return false;
	in->len -= (size_t)(after - in->data);
	in->data = after;
	return true;
}

static bool take_bytes(struct mu_view *in, uint64_t len, struct mu_view *ret)
{
	if (len > in->len)
		return false;
	*ret = (struct mu_view){in->data, (size_t)len};
	in->data += len;
	in->len -= (size_t)len;
	return true;
}

static bool take_value(struct mu_view *in, unsigned wire_type, uint64_t *ret_number,
		       struct mu_view *ret_bytes)
{
	switch (wire_type) {
	case PROTOBUF_C_WIRE_TYPE_VARINT:
		return take_varint(in, ret_number);
	case PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED:
		return take_varint(in, ret_number) && take_bytes(in, *ret_number, ret_bytes);
	case PROTOBUF_C_WIRE_TYPE_64BIT:
		return take_bytes(in, sizeof(uint64_t), ret_bytes);
	case PROTOBUF_C_WIRE_TYPE_32BIT:
		return take_bytes(in, sizeof(uint32_t), ret_bytes);
	default:
		return false;
	}
}

/* Fields that a later version adds are skipped. A known one must come once, and with its type. */
static bool take_field(struct mu_view *in, Mu__Envelope *envelope)
{
	uint64_t tag = 0, number = 0;
	struct mu_view bytes = {0};

	if (!take_varint(in, &tag) || tag >> 3 == 0 || tag > UINT32_MAX ||
	    !take_value(in, tag & 7, &number, &bytes))
		return false;
	const ProtobufCFieldDescriptor *field =
	    protobuf_c_message_descriptor_get_field(&mu__envelope__descriptor, (unsigned)(tag >> 3));

	if (!field)
		return true;
	protobuf_c_boolean *is_present = (protobuf_c_boolean *)((char *)envelope + field->quantifier_offset);
	void *member = (char *)envelope + field->offset;
	bool is_bytes = field->type == PROTOBUF_C_TYPE_BYTES;

	if (*is_present ||
	    (tag & 7) != (is_bytes ? PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED : PROTOBUF_C_WIRE_TYPE_VARINT))
		return false;
	*is_present = true;
	if (is_bytes)
		*(ProtobufCBinaryData *)member = envelope_bytes(bytes);
	else if (field->type == PROTOBUF_C_TYPE_INT64)
		*(int64_t *)member = (int64_t)number;
	else if (number <= UINT32_MAX)
		*(uint32_t *)member = (uint32_t)number;
	else
		return false;
	return true;
}

static bool is_node_name(ProtobufCBinaryData name)
{
	for (size_t i = 0; i < name.len; i++) {
		uint8_t c = name.data[i];

		if (!(isascii(c) && isalnum(c)) && c != '.' && c != '_' && c != '-')
			return false;
	}
	return name.len > 0 && name.len <= AUTH_NODE_MAX;
}

int envelope_parse(struct mu_view bytes, Mu__Envelope *ret, struct mu_err *err)
{
	Mu__Envelope envelope = MU__ENVELOPE__INIT;

	for (int fields = 1; bytes.len > 0; fields++)
		if (fields > FIELDS_MAX || !take_field(&bytes, &envelope))
			return mu_fail(err, MU_EPROTO, "malformed message envelope");
	if (envelope.version != ENVELOPE_VERSION)
		return mu_fail(err, MU_EVERSION,
			       "unsupported protocol version %u; this program uses version %d",
			       envelope.version, ENVELOPE_VERSION);
	if (envelope.munge.len > CREDENTIAL_BYTES_MAX)
		return mu_fail(err, MU_EPROTO, "malformed envelope: credential of %zu bytes",
			       envelope.munge.len);
	if (envelope.has_node && !is_node_name(envelope.node))
		return mu_fail(err, MU_EPROTO, "the envelope's node name is malformed");
	*ret = envelope;
	return 0;
}

void envelope_pack(Mu__Envelope *envelope, struct mu_buf *out)
{
	envelope->has_version = true;
	envelope->version = ENVELOPE_VERSION;
	mu__envelope__pack(envelope, mu_buf_grow(out, mu__envelope__get_packed_size(envelope)));
}
