/* log/entry/entry.c: see entry.h for the byte format. */
#include <assert.h>
#include <stdbool.h>
#include <string.h>

#include "log/entry/entry.h"

#include "proto/base/little_endian.h"

enum { ENTRY_MAGIC = 0x3145554d }; /* "MUE1" */

int log_entry_pack(int64_t time_usec, uint64_t term, const struct log_part *parts, size_t count,
		   struct mu_buf *out)
{
	size_t len = LOG_ENTRY_HEADER;
	if (count > LOG_PARTS_MAX)
		return MU_ELIMIT;
	for (size_t i = 0; i < count; i++) {
		if (parts[i].bytes.len > LOG_ENTRY_MAX)
			return MU_ELIMIT;
		len += LOG_PART_HEADER + parts[i].bytes.len;
		if (len > LOG_ENTRY_MAX)
			return MU_ELIMIT;
	}
	size_t padded = (len + 7) & ~(size_t)7;
	uint8_t *p = mu_buf_grow(out, padded);
	mu_put_le32(p, ENTRY_MAGIC);
	mu_put_le32(p + 4, (uint32_t)len);
	mu_put_le64(p + 8, (uint64_t)time_usec);
	mu_put_le64(p + 16, term);
	mu_put_le32(p + 24, (uint32_t)count);
	mu_put_le32(p + 28, 0);
	uint8_t *q = p + LOG_ENTRY_HEADER;
	for (size_t i = 0; i < count; i++) {
		mu_put_le32(q, (uint32_t)parts[i].bytes.len);
		mu_put_le32(q + 4, parts[i].kind); /* the kind and three zero bytes */
		if (parts[i].bytes.len)
			memcpy(q + LOG_PART_HEADER, parts[i].bytes.data, parts[i].bytes.len);
		q += LOG_PART_HEADER + parts[i].bytes.len;
	}
	assert((size_t)(q - p) == len);
	memset(q, 0, padded - len);
	return 0;
}

static uint8_t plain_kind(uint8_t kind)
{
	return kind & (uint8_t) ~(LOG_PART_GONE | LOG_PART_PASSED);
}

/* The length of the parts in bytes, where they are COUNT whole ones; *RET_TOLD is what the header says of
 * them. 0: they are not. */
static size_t walk_parts(const uint8_t *data, size_t len, uint32_t count, bool kept, size_t *ret_told)
{
	const uint8_t *p = data, *end = data + len;
	size_t told = 0;
	for (uint32_t i = 0; i < count; i++) {
		if ((size_t)(end - p) < LOG_PART_HEADER)
			return 0;
		uint32_t n = mu_get_le32(p);
		bool gone = kept && (p[4] & LOG_PART_GONE);
		uint8_t kind = kept ? plain_kind(p[4]) : p[4];
		if (p[5] || p[6] || p[7] || (kind != LOG_PART_EVENT && kind != LOG_PART_BLOB))
			return 0;
		if ((size_t)(end - p) - LOG_PART_HEADER < n || (gone && n != LOG_GONE_BYTES))
			return 0;
		told += LOG_PART_HEADER + (gone ? mu_get_le32(p + LOG_PART_HEADER + MU_HASH_BYTES) : n);
		p += LOG_PART_HEADER + n;
	}
	*ret_told = told;
	return LOG_ENTRY_HEADER + (size_t)(p - data);
}

static int parse(const uint8_t *data, size_t len, bool kept, struct log_entry *ret)
{
	if (len < LOG_ENTRY_HEADER || mu_get_le32(data) != ENTRY_MAGIC)
		return MU_EPROTO;
	size_t own = mu_get_le32(data + 4), told = 0;
	struct log_entry e = {.time_usec = (int64_t)mu_get_le64(data + 8),
			      .term = mu_get_le64(data + 16),
			      .part_count = mu_get_le32(data + 24),
			      .raw = data};
	if (own < LOG_ENTRY_HEADER || own > LOG_ENTRY_MAX || e.part_count > LOG_PARTS_MAX ||
	    mu_get_le32(data + 28) != 0)
		return MU_EPROTO;
	e.raw_len = walk_parts(data + LOG_ENTRY_HEADER, len - LOG_ENTRY_HEADER, e.part_count, kept, &told);
	if (!e.raw_len || LOG_ENTRY_HEADER + told != own || len - e.raw_len >= 8)
		return MU_EPROTO;
	for (size_t i = e.raw_len; i < len; i++)
		if (data[i])
			return MU_EPROTO;
	*ret = e;
	return 0;
}

int log_entry_parse(const uint8_t *data, size_t len, struct log_entry *ret)
{
	return parse(data, len, false, ret);
}

int log_entry_parse_kept(const uint8_t *data, size_t len, struct log_entry *ret)
{
	return parse(data, len, true, ret);
}

int log_entry_next(const struct log_entry *e, size_t *cursor, struct log_part *ret)
{
	size_t at = *cursor ? *cursor : LOG_ENTRY_HEADER;
	if (at >= e->raw_len)
		return 0;
	const uint8_t *p = e->raw + at;
	ret->kind = p[4];
	ret->bytes.len = mu_get_le32(p);
	ret->bytes.data = p + LOG_PART_HEADER;
	*cursor = at + LOG_PART_HEADER + ret->bytes.len;
	return 1;
}

void log_leaf(const struct log_part *part, struct mu_hash *ret)
{
	struct mu_hasher h;
	if (part->kind & LOG_PART_GONE) {
		memcpy(ret->b, part->bytes.data, MU_HASH_BYTES);
		return;
	}
	uint8_t kind = plain_kind(part->kind);
	mu_hasher_init(&h);
	mu_hasher_add(&h, &kind, 1);
	mu_hasher_add(&h, part->bytes.data, part->bytes.len);
	mu_hasher_done(&h, ret);
}

void log_chain_next(struct mu_hash *chain, const struct log_entry *e)
{
	struct mu_hasher h;
	struct mu_hash leaf;
	struct log_part part;
	size_t cursor = 0;
	mu_hasher_init(&h);
	mu_hasher_add(&h, chain->b, MU_HASH_BYTES);
	mu_hasher_add(&h, e->raw, LOG_ENTRY_HEADER);
	while (log_entry_next(e, &cursor, &part)) {
		log_leaf(&part, &leaf);
		mu_hasher_add(&h, leaf.b, MU_HASH_BYTES);
	}
	mu_hasher_done(&h, chain);
}
