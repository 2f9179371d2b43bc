/* proto/schema/fields.h: the fields of any decoded message, through its descriptor. Apart from the decoder, only this
 * file knows how protobuf-c lays out optional, repeated and oneof fields. Pure; nothing is allocated or freed. */
#ifndef PROTO_SCHEMA_FIELDS_H
#define PROTO_SCHEMA_FIELDS_H

#include <string.h>

#include "proto/schema/pb.h"

/* Declares F as each field of message M in turn, set or not, in the order of their numbers. */
#define MU_FIELD_EACH(f, m)                                                 \
	for (const ProtobufCFieldDescriptor *(f) = (m)->descriptor->fields; \
	     (f) < (m)->descriptor->fields + (m)->descriptor->n_fields; (f)++)

/* NULL if M has no such field. */
static inline const ProtobufCFieldDescriptor *mu_field_named(const ProtobufCMessage *m, const char *name)
{
	return protobuf_c_message_descriptor_get_field_by_name(m->descriptor, name);
}

/* The number of values that F has in M: 0 or 1, unless it is repeated. */
static inline size_t mu_field_count(const ProtobufCMessage *m, const ProtobufCFieldDescriptor *f)
{
	const void *quantifier = (const char *)m + f->quantifier_offset;

	if (f->label == PROTOBUF_C_LABEL_REPEATED)
		return *(const size_t *)quantifier;
	if (f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF && *(const uint32_t *)quantifier != f->id)
		return 0;
	if (f->type == PROTOBUF_C_TYPE_STRING || f->type == PROTOBUF_C_TYPE_MESSAGE)
		return *(void *const *)((const char *)m + f->offset) != NULL;
	return *(const protobuf_c_boolean *)quantifier != 0;
}

/* The address of value I. If F is not repeated, I is 0, and the address is valid even while F is not set. */
static inline void *mu_field_at(const ProtobufCMessage *m, const ProtobufCFieldDescriptor *f, size_t i)
{
	char *member = (char *)m + f->offset;

	return f->label == PROTOBUF_C_LABEL_REPEATED ? *(char **)member + i * mu_pb_value_size(f) : member;
}

/* Value I of a string or message field. */
static inline void *mu_field_pointer(const ProtobufCMessage *m, const ProtobufCFieldDescriptor *f, size_t i)
{
	return *(void **)mu_field_at(m, f, i);
}

/* Gives F, which is in no oneof, the COUNT values at VALUES. M borrows a repeated field's array. */
static inline void mu_field_set(ProtobufCMessage *m, const ProtobufCFieldDescriptor *f, const void *values,
				size_t count)
{
	void *member = (char *)m + f->offset, *quantifier = (char *)m + f->quantifier_offset;

	if (f->label == PROTOBUF_C_LABEL_REPEATED) {
		*(const void **)member = values;
		*(size_t *)quantifier = count;
		return;
	}
	if (f->quantifier_offset)
		*(protobuf_c_boolean *)quantifier = count != 0;
	if (count)
		memmove(member, values, mu_pb_value_size(f));
	else
		memset(member, 0, mu_pb_value_size(f));
}

static inline void mu_field_clear(ProtobufCMessage *m, const ProtobufCFieldDescriptor *f)
{
	mu_field_set(m, f, NULL, 0);
}

/* Makes F of TO what it is in FROM. The copy is shallow. */
static inline void mu_field_copy(ProtobufCMessage *to, const ProtobufCMessage *from,
				 const ProtobufCFieldDescriptor *f)
{
	size_t count = mu_field_count(from, f);

	mu_field_set(to, f, count ? mu_field_at(from, f, 0) : NULL, count);
}

#endif
