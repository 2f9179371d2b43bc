/* proto/schema/message_new.h: empty messages in an arena. */
#ifndef PROTO_SCHEMA_MESSAGE_NEW_H
#define PROTO_SCHEMA_MESSAGE_NEW_H

#include <protobuf-c/protobuf-c.h>

#include "proto/base/arena.h"

static inline void *mu_message_new(const ProtobufCMessageDescriptor *type, struct mu_arena *arena)
{
	ProtobufCMessage *message = mu_arena_alloc(arena, type->sizeof_message);

	type->message_init(message);
	return message;
}

#endif
