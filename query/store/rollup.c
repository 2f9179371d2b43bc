/* query/store/rollup.c: keys and stamps of the daily roll-ups. */
#include "query/store/rollup.h"

enum {
	VERSION = 1, /* of the content; roll-ups of another version are rebuilt */
	STAMP_KEY_BYTES = 1 + 4,
	KEY_BYTES = 1 + 1 + 4,
	HEAD_BYTES = 1 + 8 + 8,
};
static const char applied_key[] = "rollup_pos";

static void stamp_key(uint8_t key[STAMP_KEY_BYTES], uint32_t day)
{
	key[0] = VIEW_ROLLUP_STAMP_INDEX;
	mu_put_be32(key + 1, day);
}

static void rollup_key(uint8_t key[KEY_BYTES], unsigned part, uint32_t day)
{
	key[0] = VIEW_ROLLUP_INDEX;
	key[1] = (uint8_t)part;
	mu_put_be32(key + 2, day);
}

static uint32_t days_begun(int64_t usec)
{
	return (uint32_t)((usec + ROLLUP_DAY_USEC - 1) / ROLLUP_DAY_USEC);
}

/* An absent key reads as 0. */
static int get_number(struct view *v, const rocksdb_readoptions_t *read, enum view_cf cf, const void *key,
		      size_t len, uint64_t *ret, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf value = {0};
	int code = view__get(v, read, cf, key, len, &value, err);

	if (code && code != MU_ENOENT)
		return code;
	*ret = value.len == 8 ? mu_get_be64(value.data) : 0;
	return 0;
}

/* ---- the writer ---- */

void view__rollup_invalidate(struct view *v, rocksdb_writebatch_t *wb, int64_t end_usec)
{
	uint8_t key[STAMP_KEY_BYTES], stamp[8];

	/* The sequence number grows with every batch and survives restarts, so no stamp is used twice. */
	mu_put_be64(stamp, rocksdb_get_latest_sequence_number(v->db) + 1);
	stamp_key(key, (uint32_t)(end_usec / ROLLUP_DAY_USEC));
	view__put(v, wb, VIEW_INDEX, key, sizeof key, stamp, sizeof stamp);
}

void view__rollup_applied(struct view *v, rocksdb_writebatch_t *wb, uint64_t pos)
{
	uint8_t value[8];

	/* An older version could go on filling in history without moving the applied position. */
	mu_put_be64(value, v->fill_to.pos ? 0 : pos);
	view__put(v, wb, VIEW_META, applied_key, sizeof applied_key - 1, value, sizeof value);
}

static void delete_before(struct view *v, rocksdb_writebatch_t *wb, uint32_t day)
{
	for (unsigned part = 0; part < ROLLUP_PARTS; part++) {
		uint8_t from[KEY_BYTES], to[KEY_BYTES];

		rollup_key(from, part, 0);
		rollup_key(to, part, day);
		view__del_range(v, wb, VIEW_INDEX, (struct mu_view){from, sizeof from},
				(struct mu_view){to, sizeof to});
	}
}

void view__rollup_purge(struct view *v, rocksdb_writebatch_t *wb, int64_t usec)
{
	delete_before(v, wb, days_begun(usec));
}

int view__rollup_open(struct view *v, struct mu_err *err)
{
	uint64_t pos;

	if (v->read_only)
		return 0;
	int code = get_number(v, NULL, VIEW_META, applied_key, sizeof applied_key - 1, &pos, err);
	if (code || pos == v->now.tip.pos)
		return code;
	rocksdb_writebatch_t *wb = rocksdb_writebatch_create();
	delete_before(v, wb, UINT32_MAX);
	view__rollup_applied(v, wb, v->now.tip.pos);
	code = view__write(v, wb, "resetting the usage roll-ups", err);
	rocksdb_writebatch_destroy(wb);
	return code;
}

/* ---- readers ---- */

int rollup_store_open(struct view *v, const rocksdb_readoptions_t *read, uint64_t pos,
		      struct rollup_store *ret, struct mu_err *err)
{
	uint8_t jobs_key[] = {VIEW_KEPT_META, MU_KEEP_JOBS}, steps_key[] = {VIEW_KEPT_META, MU_KEEP_STEPS};
	uint64_t jobs_usec = 0, steps_usec = 0, stamped_pos = pos;
	int code = get_number(v, read, VIEW_META, jobs_key, sizeof jobs_key, &jobs_usec, err);

	if (!code)
		code = get_number(v, read, VIEW_META, steps_key, sizeof steps_key, &steps_usec, err);
	if (!code && v->read_only)
		code = get_number(v, read, VIEW_META, applied_key, sizeof applied_key - 1, &stamped_pos, err);
	if (code)
		return code;
	*ret = (struct rollup_store){.v = v,
				     .read = read,
				     .first_day =
					 stamped_pos == pos ? days_begun((int64_t)jobs_usec) : UINT32_MAX,
				     .steps_kept_usec = (int64_t)steps_usec};
	return 0;
}

/* What a valid roll-up of DAY begins with. The step horizon reveals a purge by an older version, which can run
 * without moving the applied position. */
static int valid_head(const struct rollup_store *s, uint32_t day, uint8_t ret[HEAD_BYTES], struct mu_err *err)
{
	int64_t horizon = s->steps_kept_usec - day * ROLLUP_DAY_USEC;
	uint8_t key[STAMP_KEY_BYTES];
	uint64_t stamp;

	stamp_key(key, day);
	int code = get_number(s->v, s->read, VIEW_INDEX, key, sizeof key, &stamp, err);
	if (code)
		return code;
	ret[0] = VERSION;
	mu_put_be64(ret + 1, stamp);
	mu_put_be64(ret + 9, (uint64_t)(horizon < 0		    ? -1
					: horizon < ROLLUP_DAY_USEC ? horizon
								    : ROLLUP_DAY_USEC));
	return 0;
}

int rollup_store_get(const struct rollup_store *s, uint32_t day, enum rollup_part part, struct mu_buf *hold,
		     struct mu_view *ret, struct mu_err *err)
{
	uint8_t key[KEY_BYTES], head[HEAD_BYTES];

	if (day < s->first_day)
		return MU_ENOENT;
	rollup_key(key, part, day);
	mu_buf_reset(hold);
	int code = view__get(s->v, s->read, VIEW_INDEX, key, sizeof key, hold, err);
	if (!code)
		code = valid_head(s, day, head, err);
	if (code)
		return code;
	if (hold->len < HEAD_BYTES || memcmp(hold->data, head, HEAD_BYTES) != 0)
		return MU_ENOENT;
	*ret = (struct mu_view){hold->data + HEAD_BYTES, hold->len - HEAD_BYTES};
	return 0;
}

int rollup_store_put(const struct rollup_store *s, uint32_t day, const struct mu_buf content[ROLLUP_PARTS],
		     struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf value = {0};
	int code = valid_head(s, day, mu_buf_grow(&value, HEAD_BYTES), err);

	if (code)
		return code;
	rocksdb_writebatch_t *wb = rocksdb_writebatch_create();
	for (unsigned part = 0; part < ROLLUP_PARTS; part++) {
		uint8_t key[KEY_BYTES];

		rollup_key(key, part, day);
		value.len = HEAD_BYTES;
		mu_buf_add(&value, content[part].data, content[part].len);
		view__put(s->v, wb, VIEW_INDEX, key, sizeof key, value.data, value.len);
	}
	code = view__write(s->v, wb, "storing a usage roll-up", err);
	rocksdb_writebatch_destroy(wb);
	return code;
}
