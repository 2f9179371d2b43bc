/* proto/schema/assign.h: deep assignment of decoded messages. Pure. */
#ifndef PROTO_SCHEMA_ASSIGN_H
#define PROTO_SCHEMA_ASSIGN_H

#include "proto/schema/pb.h"

/* Makes the known fields of TO equal to those of FROM, which has the same type and no oneof. Only what differs is
 * copied, into ARENA, and nested messages are changed in place. FROM may share parts with TO. Returns whether anything
 * has changed. */
bool mu_pb_assign(ProtobufCMessage *to, const ProtobufCMessage *from, struct mu_arena *arena);

#endif
