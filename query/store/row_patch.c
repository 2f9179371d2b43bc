/* query/store/row_patch.c: see row_patch.h. Both rows have their fields in order of number, so one walk over the two
 * pairs them up. The patch copies what each pair has in common at its beginning and at its end. Most rows
 * have the length of their base and its fields at the same places, and are compared without that walk. */
#include "query/store/row_patch.h"

#include <assert.h>
#include <string.h>

#include "proto/base/varint.h"
#include "query/store/pick.h"

enum {
	COPY_MIN_BYTES = 4, /* A copy takes up to three bytes of the patch. */
	/* Two submissions differ in some 50 bytes: ID, times, position and key. Far more mean that fields have moved. */
	IN_PLACE_DIFFERENCES_MAX = 64,
};

struct patcher {
	const uint8_t *base_done, *row_done; /* the patch covers what is before these */
	const uint8_t *base_run, *row_run;   /* equal bytes that may still grow */
	size_t run_len;
	struct mu_buf *out;
};

static void put_run(struct patcher *p)
{
	size_t len = (size_t)(p->row_run - p->row_done), skip = (size_t)(p->base_run - p->base_done);
	uint8_t *to = mu_buf_grow(p->out, len + 3 * (size_t)MU_VARINT_MAX_BYTES);

	to += mu_varint_write(to, 2 * len + (skip != len));
	memcpy(to, p->row_done, len);
	to += len;
	if (skip != len)
		to += mu_varint_write(to, skip);
	to += mu_varint_write(to, p->run_len);
	*to = 0;
	p->out->len = (size_t)(to - p->out->data);
	p->base_done = p->base_run + p->run_len;
	p->row_done = p->row_run + p->run_len;
}

static void note_equal(struct patcher *p, const uint8_t *base, const uint8_t *row, size_t len)
{
	if (!len)
		return;
	if (base == p->base_run + p->run_len && row == p->row_run + p->run_len) {
		p->run_len += len;
		return;
	}
	if (p->run_len >= COPY_MIN_BYTES)
		put_run(p);
	p->base_run = base;
	p->row_run = row;
	p->run_len = len;
}

static void compare_ends(struct patcher *p, const struct pick *base, const struct pick *row)
{
	size_t base_len = (size_t)(base->end - base->begin), row_len = (size_t)(row->end - row->begin);
	size_t shorter = base_len < row_len ? base_len : row_len, head = 0, tail = 0;

	while (head < shorter && base->begin[head] == row->begin[head])
		head++;
	while (head + tail < shorter && *(base->end - tail - 1) == *(row->end - tail - 1))
		tail++;
	note_equal(p, base->begin, row->begin, head);
	note_equal(p, base->end - tail, row->end - tail, tail);
}

static void compare_fields(struct patcher *p, struct mu_view base, struct mu_view row, bool in_spec)
{
	struct pick b, r;
	bool more = pick_next(&base, &b);

	while (more && pick_next(&row, &r)) {
		while (more && b.number < r.number)
			more = pick_next(&base, &b);
		if (!more || b.number != r.number)
			continue;
		size_t len = (size_t)(r.end - r.begin);

		if (len == (size_t)(b.end - b.begin) && memcmp(b.begin, r.begin, len) == 0)
			note_equal(p, b.begin, r.begin, len);
		else if (!in_spec && r.number == PB_JobRow_spec)
			compare_fields(p, b.bytes, r.bytes, true);
		else
			compare_ends(p, &b, &r);
		more = pick_next(&base, &b);
	}
}

static size_t common_prefix(const uint8_t *a, const uint8_t *b, size_t len)
{
	size_t n = 0;

	while (n + 8 <= len && memcmp(a + n, b + n, 8) == 0)
		n += 8;
	while (n < len && a[n] == b[n])
		n++;
	return n;
}

/* Compares two rows of LEN bytes. Gives up with false when too many bytes differ. */
static bool compare_in_place(struct patcher *p, const uint8_t *base, const uint8_t *row, size_t len)
{
	size_t differences = 0;

	for (size_t at = 0; at < len && differences <= IN_PLACE_DIFFERENCES_MAX;) {
		size_t equal = common_prefix(base + at, row + at, len - at);

		note_equal(p, base + at, row + at, equal);
		for (at += equal; at < len && base[at] != row[at]; at++)
			differences++;
	}
	return differences <= IN_PLACE_DIFFERENCES_MAX;
}

void row_patch_make(struct mu_view base, struct mu_view row, struct mu_buf *out)
{
	const struct patcher start = {base.data, row.data, base.data, row.data, 0, out};
	struct patcher p = start;
	size_t before = out->len;

	assert(base.len && row.len);
	if (base.len != row.len || !compare_in_place(&p, base.data, row.data, row.len)) {
		p = start;
		out->len = before;
		compare_fields(&p, base, row, false);
	}
	if (p.run_len >= COPY_MIN_BYTES)
		put_run(&p);
	if (p.row_done == row.data + row.len)
		return;
	p.base_run = p.base_done;
	p.row_run = row.data + row.len;
	p.run_len = 0;
	put_run(&p);
}

static size_t take_number(const uint8_t **at, const uint8_t *end)
{
	uint64_t number = 0;

	*at = mu_varint_read(*at, end, &number);
	assert(*at);
	return number;
}

void row_patch_apply(struct mu_view base, struct mu_view patch, struct mu_buf *out)
{
	const uint8_t *at = patch.data, *end = at + patch.len, *from = base.data;
	size_t before = out->len;
	uint8_t *begin = mu_buf_grow(out, base.len + patch.len), *to = begin;

	while (at < end) {
		size_t head = take_number(&at, end), len = head / 2;

		memcpy(to, at, len);
		to += len;
		at += len;
		from += head % 2 ? take_number(&at, end) : len;
		len = take_number(&at, end);
		assert(from + len <= base.data + base.len);
		memcpy(to, from, len);
		to += len;
		from += len;
	}
	out->len = before + (size_t)(to - begin);
	out->data[out->len] = 0;
}
