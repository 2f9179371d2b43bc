/* log/auth/envelope.h: reads and writes the Envelope of envelope.proto. Any thread. */
#ifndef LOG_AUTH_ENVELOPE_H
#define LOG_AUTH_ENVELOPE_H

#include "log/auth/envelope.pb-c.h"
#include "proto/base/buf.h"
#include "proto/base/err.h"

enum { ENVELOPE_VERSION = 1 };

/* Sets a field of bytes to a struct mu_view, which is borrowed. */
#define ENVELOPE_SET(envelope, field, view) \
	((envelope)->has_##field = true, (envelope)->field = envelope_bytes(view))

static inline ProtobufCBinaryData envelope_bytes(struct mu_view view)
{
	return (ProtobufCBinaryData){view.len, (uint8_t *)view.data};
}

static inline struct mu_view envelope_view(ProtobufCBinaryData bytes)
{
	return (struct mu_view){bytes.data, bytes.len};
}

/* The fields of RET point into BYTES. Unlike protobuf-c's decoder, this allocates nothing, so that it is safe before the
 * sender is known. A node's name has been checked. 0, MU_EPROTO or MU_EVERSION. */
int envelope_parse(struct mu_view bytes, Mu__Envelope *ret, struct mu_err *err);

/* Sets the version of ENVELOPE, and appends it to OUT. */
void envelope_pack(Mu__Envelope *envelope, struct mu_buf *out);

#endif
