/* log/previous/sealed_box.h: what both sides of sealed.h compute. */
#ifndef LOG_PREVIOUS_SEALED_BOX_H
#define LOG_PREVIOUS_SEALED_BOX_H

#include "log/auth/auth.h"
#include "log/auth/envelope.h"

/* The credential of a probe. Release 0.7.0 signs its refusal, and this release does not. */
#define PREVIOUS_PROBE "token:release-probe"
/* What precedes a binding key in a sealed body: protobuf's tag of field 1040, and the length. */
#define PREVIOUS_BINDING_TAG "\x82\x41\x20"

struct mu_hash previous_mark(const Mu__Envelope *request);
struct mu_hash previous_answer(const struct mu_hash *request, const Mu__Envelope *reply);
struct mu_hash previous_request_prefix(const Mu__Envelope *request);

/* Append the box of PREFIX and BODY to OUT, for an X25519 key or for the cluster's key. False if that is no valid key. */
bool previous_box_seal(const uint8_t to[32], const struct mu_hash *prefix, struct mu_view body,
		       struct mu_buf *out);
bool previous_box_seal_to_cluster(const uint8_t cluster_public[32], const struct mu_hash *prefix,
				  struct mu_view body, struct mu_buf *out);
/* Open such a box into ARENA. Three zeros follow RET_BODY. KEYS may be NULL. */
bool previous_box_open(const uint8_t secret[32], const struct mu_hash *prefix, struct mu_view box,
		       struct mu_arena *arena, struct mu_view *ret_body);
bool previous_box_open_as_cluster(const struct auth_keys *keys, const struct mu_hash *prefix,
				  struct mu_view box, struct mu_arena *arena, struct mu_view *ret_body);

bool previous_is_signed(ProtobufCBinaryData signature, const struct mu_hash *hash, const uint8_t key[32]);
/* Whether a credential of that time is still valid. */
bool previous_is_recent(int64_t made_usec, int64_t now_usec);

#endif
