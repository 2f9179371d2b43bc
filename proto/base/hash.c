/* base/hash.c: unkeyed BLAKE2b with a 32-byte result, by libsodium. See hash.h.
 *
 * libsodium uses its portable code until sodium_init() selects a SIMD version, with the same results. That call
 * reads the kernel's random source and costs more than a short command gains, so it is left to the programs. */
#include "proto/base/hash.h"

#include <endian.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/err.h"

_Static_assert(sizeof(struct mu_hasher) >= sizeof(crypto_generichash_blake2b_state), "size of the state");
_Static_assert(_Alignof(struct mu_hasher) >= _Alignof(crypto_generichash_blake2b_state), "its alignment");

void mu_hasher_init(struct mu_hasher *s)
{
	if (crypto_generichash_blake2b_init((void *)s->state, NULL, 0, MU_HASH_BYTES))
		abort();
}

void mu_hasher_add(struct mu_hasher *s, const void *data, size_t len)
{
	if (len && crypto_generichash_blake2b_update((void *)s->state, data, len))
		abort();
}

void mu_hasher_done(struct mu_hasher *s, struct mu_hash *ret)
{
	if (crypto_generichash_blake2b_final((void *)s->state, ret->b, MU_HASH_BYTES))
		abort();
}

void mu_hash_bytes(const void *data, size_t len, struct mu_hash *ret)
{
	struct mu_hasher s;
	mu_hasher_init(&s);
	mu_hasher_add(&s, data, len);
	mu_hasher_done(&s, ret);
}

/* A sum is one number, with its lowest byte first. */
static uint32_t get_word(const uint8_t *p)
{
	uint32_t word;
	memcpy(&word, p, sizeof word);
	return le32toh(word);
}

static void put_word(uint8_t *p, uint32_t word)
{
	word = htole32(word);
	memcpy(p, &word, sizeof word);
}

void mu_hash_sum_add(struct mu_hash *dst, const struct mu_hash *src)
{
	uint64_t carry = 0;
	for (int i = 0; i < MU_HASH_BYTES; i += 4) {
		carry += (uint64_t)get_word(dst->b + i) + get_word(src->b + i);
		put_word(dst->b + i, (uint32_t)carry);
		carry >>= 32;
	}
}

void mu_hash_sum_sub(struct mu_hash *dst, const struct mu_hash *src)
{
	uint64_t borrow = 0;
	for (int i = 0; i < MU_HASH_BYTES; i += 4) {
		uint64_t have = get_word(dst->b + i), take = get_word(src->b + i) + borrow;
		borrow = have < take;
		put_word(dst->b + i, (uint32_t)(have - take));
	}
}

void mu_hash_print(const struct mu_hash *h, char out[2 * MU_HASH_BYTES + 1])
{
	static const char digit[] = "0123456789abcdef";
	for (int i = 0; i < MU_HASH_BYTES; i++) {
		out[2 * i] = digit[h->b[i] >> 4];
		out[2 * i + 1] = digit[h->b[i] & 15];
	}
	out[2 * MU_HASH_BYTES] = 0;
}

static int digit_value(char c)
{
	if (c >= '0' && c <= '9')
		return c - '0';
	if (c >= 'a' && c <= 'f')
		return c - 'a' + 10;
	if (c >= 'A' && c <= 'F')
		return c - 'A' + 10;
	return -1;
}

int mu_hash_parse(const char *text, struct mu_hash *ret)
{
	struct mu_hash h;
	for (int i = 0; i < MU_HASH_BYTES; i++) {
		int hi = digit_value(text[2 * i]);
		int lo = hi < 0 ? -1 : digit_value(text[2 * i + 1]);
		if (lo < 0)
			return MU_ESYNTAX;
		h.b[i] = (uint8_t)(hi << 4 | lo);
	}
	if (text[2 * MU_HASH_BYTES])
		return MU_ESYNTAX;
	*ret = h;
	return 0;
}
