/* proto/base/little_endian.h: numbers as the log and the controllers' protocol have them, lowest byte first. */
#ifndef PROTO_BASE_LITTLE_ENDIAN_H
#define PROTO_BASE_LITTLE_ENDIAN_H

#include <stdint.h>

static inline void mu_put_le32(uint8_t *p, uint32_t value)
{
	for (unsigned i = 0; i < 4; i++)
		p[i] = (uint8_t)(value >> (8 * i));
}

static inline uint32_t mu_get_le32(const uint8_t *p)
{
	return (uint32_t)p[0] | (uint32_t)p[1] << 8 | (uint32_t)p[2] << 16 | (uint32_t)p[3] << 24;
}

static inline void mu_put_le64(uint8_t *p, uint64_t value)
{
	for (unsigned i = 0; i < 8; i++)
		p[i] = (uint8_t)(value >> (8 * i));
}

static inline uint64_t mu_get_le64(const uint8_t *p)
{
	uint64_t value = 0;
	for (unsigned i = 8; i--;)
		value = value << 8 | p[i];
	return value;
}

#endif
