/* log/auth/auth_box.h: single messages that are encrypted and authenticated: nonce 24 | crypto_secretbox. Any thread. */
#ifndef LOG_AUTH_BOX_H
#define LOG_AUTH_BOX_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"

enum { AUTH_BOX_KEY_BYTES = 32 };

void auth_box_new_key(uint8_t ret[AUTH_BOX_KEY_BYTES]);

/* The key that the holders of two Ed25519 keys share, as in crypto_box. False if OTHER_PUBLIC is no key. */
bool auth_box_shared_key(const uint8_t own_secret[64], const uint8_t other_public[32],
			 uint8_t ret[AUTH_BOX_KEY_BYTES]);

/* Appends the message to OUT. */
void auth_box_seal(const uint8_t key[AUTH_BOX_KEY_BYTES], const struct mu_buf *clear, struct mu_buf *out);

/* *RET is in ARENA. False if SEALED was altered, or is for another key. */
bool auth_box_open(const uint8_t key[AUTH_BOX_KEY_BYTES], struct mu_view sealed, struct mu_arena *arena,
		   struct mu_view *ret);

#endif
