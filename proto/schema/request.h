/* proto/schema/request.h: encodes a request to a controller. */
#ifndef PROTO_SCHEMA_REQUEST_H
#define PROTO_SCHEMA_REQUEST_H

#include "proto/schema/pb.h"
#include "proto/schema/version.h"
#include "proto/schema/wire.pb-c.h"

/* Appends REQUEST to OUT, with the release of this program. A controller decides by that whether it serves the sender. */
static inline void mu_request_pack(const Mu__Request *request, struct mu_buf *out)
{
	Mu__Request sent = *request;

	sent.has_release = true;
	sent.release = MU_LEVEL;
	mu_pb_pack(&sent.base, out);
}

#endif
