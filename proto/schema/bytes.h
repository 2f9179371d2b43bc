/* proto/schema/bytes.h: the bytes fields of protobuf messages. */
#ifndef PROTO_SCHEMA_BYTES_H
#define PROTO_SCHEMA_BYTES_H

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <string.h>

/* Borrows TEXT, without its NUL. */
static inline ProtobufCBinaryData mu_bytes_of(const char *text)
{
	return (ProtobufCBinaryData){strlen(text), (uint8_t *)text};
}

static inline bool mu_same_bytes(ProtobufCBinaryData a, ProtobufCBinaryData b)
{
	return a.len == b.len && (!a.len || memcmp(a.data, b.data, a.len) == 0);
}

#endif
