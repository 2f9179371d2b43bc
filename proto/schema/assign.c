/* proto/schema/assign.c: see assign.h. */
#include "proto/schema/assign.h"

#include <assert.h>

#include "proto/schema/fields.h"

static bool assign_text(char **to, const char *from, struct mu_arena *arena)
{
	if (*to && strcmp(*to, from) == 0)
		return false;
	*to = mu_arena_strdup(arena, from);
	return true;
}

/* As the decoder does, it leaves a zero byte after the data. */
static bool assign_bytes(ProtobufCBinaryData *to, const ProtobufCBinaryData *from, struct mu_arena *arena)
{
	if (to->data && to->len == from->len && (!from->len || memcmp(to->data, from->data, from->len) == 0))
		return false;
	uint8_t *copy = mu_arena_alloc(arena, from->len + 1);

	if (from->len)
		memcpy(copy, from->data, from->len);
	*to = (ProtobufCBinaryData){from->len, copy};
	return true;
}

static bool assign_message(ProtobufCMessage **to, const ProtobufCMessage *from, struct mu_arena *arena)
{
	if (!*to) {
		*to = mu_arena_reserve(arena, from->descriptor->sizeof_message);
		protobuf_c_message_init(from->descriptor, *to);
	}
	return mu_pb_assign(*to, from, arena);
}

static bool assign_value(const ProtobufCFieldDescriptor *f, void *to, const void *from,
			 struct mu_arena *arena)
{
	if (f->type == PROTOBUF_C_TYPE_STRING)
		return assign_text(to, *(char *const *)from, arena);
	if (f->type == PROTOBUF_C_TYPE_BYTES)
		return assign_bytes(to, from, arena);
	if (f->type == PROTOBUF_C_TYPE_MESSAGE)
		return assign_message(to, *(ProtobufCMessage *const *)from, arena);
	if (memcmp(to, from, mu_pb_value_size(f)) == 0)
		return false;
	memcpy(to, from, mu_pb_value_size(f));
	return true;
}

/* Gives F that many zeroed values. */
static void resize(ProtobufCMessage *m, const ProtobufCFieldDescriptor *f, size_t count,
		   struct mu_arena *arena)
{
	static const ProtobufCBinaryData largest_value;

	if (f->label == PROTOBUF_C_LABEL_REPEATED)
		mu_field_set(m, f, mu_arena_alloc(arena, count * mu_pb_value_size(f)), count);
	else
		mu_field_set(m, f, &largest_value, count);
}

bool mu_pb_assign(ProtobufCMessage *to, const ProtobufCMessage *from, struct mu_arena *arena)
{
	bool has_changed = false;

	assert(to->descriptor == from->descriptor);
	if (to == from)
		return false;
	MU_FIELD_EACH (f, from) {
		size_t count = mu_field_count(from, f);

		assert(!(f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF));
		if (count != mu_field_count(to, f)) {
			resize(to, f, count, arena);
			has_changed = true;
		}
		for (size_t i = 0; i < count; i++)
			if (assign_value(f, mu_field_at(to, f, i), mu_field_at(from, f, i), arena))
				has_changed = true;
	}
	return has_changed;
}
