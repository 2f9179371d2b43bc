/* log/auth/auth_box.c: see auth_box.h. */
#include "log/auth/auth_box.h"

#include <sodium.h>
#include <stdlib.h>

#include "log/auth/auth_parts.h"

enum { NONCE_BYTES = crypto_secretbox_NONCEBYTES, OVERHEAD_BYTES = NONCE_BYTES + crypto_secretbox_MACBYTES };

void auth_box_new_key(uint8_t ret[AUTH_BOX_KEY_BYTES])
{
	auth__sodium();
	randombytes_buf(ret, AUTH_BOX_KEY_BYTES);
}

bool auth_box_shared_key(const uint8_t own_secret[64], const uint8_t other_public[32],
			 uint8_t ret[AUTH_BOX_KEY_BYTES])
{
	uint8_t secret[crypto_box_SECRETKEYBYTES], other[crypto_box_PUBLICKEYBYTES];

	auth__sodium();
	bool ok = crypto_sign_ed25519_sk_to_curve25519(secret, own_secret) == 0 &&
		  crypto_sign_ed25519_pk_to_curve25519(other, other_public) == 0 &&
		  crypto_box_beforenm(ret, other, secret) == 0;

	sodium_memzero(secret, sizeof secret);
	return ok;
}

void auth_box_seal(const uint8_t key[AUTH_BOX_KEY_BYTES], const struct mu_buf *clear, struct mu_buf *out)
{
	size_t start = out->len;

	auth__sodium();
	mu_buf_grow(out, OVERHEAD_BYTES + clear->len);
	uint8_t *nonce = out->data + start;

	randombytes_buf(nonce, NONCE_BYTES);
	if (crypto_secretbox_easy(nonce + NONCE_BYTES, clear->data, clear->len, nonce, key))
		abort();
}

bool auth_box_open(const uint8_t key[AUTH_BOX_KEY_BYTES], struct mu_view sealed, struct mu_arena *arena,
		   struct mu_view *ret)
{
	if (sealed.len < OVERHEAD_BYTES)
		return false;
	uint8_t *clear = mu_arena_alloc(arena, sealed.len);

	auth__sodium();
	if (crypto_secretbox_open_easy(clear, sealed.data + NONCE_BYTES, sealed.len - NONCE_BYTES,
				       sealed.data, key))
		return false;
	*ret = (struct mu_view){clear, sealed.len - OVERHEAD_BYTES};
	return true;
}
