/* query/store/ckpt.c: checkpoints, so that any past moment is near one.
 *
 * Now and then a delta is written: the rows changed since the checkpoint before. When the deltas since the
 * last full set have replaced more rows than State has, or are many for its size, a full set follows; so reading
 * costs at most about twice State, and writing is paid for by changes. A queue that only grows replaces nothing,
 * so it is not copied again. A full set is copied out of a RocksDB snapshot, a bounded piece behind each batch,
 * and counts only when it is complete: meanwhile the older sets and the delta written at the same position serve. */
#include "proto/base/alloc.h"
#include "query/store/archive.h"
#include "query/store/begin.h"
#include "query/store/ckpt.h"
#include "query/store/cut.h"
#include "query/store/pick.h"
#include "query/store/store.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/param.h>

enum { CKPT_FULL = 0, CKPT_DELTA = 1 };
enum {
	/* Reading and folding an event and packing the rows that it changed costs some 10 to 20 us: 8,192
	 * units stay near 0.1 s on a quiet core, and below 0.3 s on a busy one. */
	WEIGHT_EVENT = 2,
	WEIGHT_ROW = 1,
	WEIGHT_DUE = 8192,
	/* A reader opens one iterator for each delta. A full set may be followed by one delta for every
	 * ROWS_FOR_DELTA rows of State, within these bounds. */
	DELTAS_MIN = 64,
	DELTAS_MAX = 1024,
	ROWS_FOR_DELTA = 1024,
	/* Releases without this feature version read only short chains of deltas, and records without the growth. */
	LEVEL_LONG_CHAINS = 5,
	RECORD_BYTES = 16,
	RECORD_WITH_GROWTH_BYTES = 24,
	FULL_ROWS_MIN = 4096,	      /* below this many rows in deltas a full set is not worth it */
	COPY_BYTES = 1024 * 1024      /* of a full set behind one batch: some 10 ms */
};

static const char *copy_key(const struct view_line *line)
{
	return line->shadow ? "copy_fill" : "copy";
}

static size_t index_key(uint8_t out[10], uint64_t pos, uint8_t type)
{
	out[0] = VIEW_CHECKPOINT_META;
	mu_put_be64(out + 1, pos);
	out[9] = type;
	return 10;
}

/* Where the rows of one set lie: [be64 pos, type, ...). */
static size_t set_key(uint8_t *out, uint64_t pos, uint8_t type)
{
	mu_put_be64(out, pos);
	out[8] = type;
	return 9;
}

static void put_index(struct view *v, rocksdb_writebatch_t *wb, uint64_t pos, uint8_t type, uint64_t before,
		      uint64_t rows, uint64_t growth)
{
	uint8_t key[10], value[RECORD_WITH_GROWTH_BYTES];

	mu_put_be64(value, before);
	mu_put_be64(value + 8, rows);
	mu_put_be64(value + 16, growth);
	view__put(v, wb, VIEW_META, key, index_key(key, pos, type), value,
		  growth ? RECORD_WITH_GROWTH_BYTES : RECORD_BYTES);
}

static void put_set_row(struct view *v, rocksdb_writebatch_t *wb, uint64_t pos, uint8_t type,
			struct mu_view row_key, bool gone, struct mu_view row)
{
	uint8_t key[9 + VIEW_KEY_MAX];
	const char *keys[1] = {(const char *)key}, *values[2] = {gone ? "\1" : "\0", (const char *)row.data};
	size_t key_len[1], value_len[2] = {1, gone ? 0 : row.len};

	assert(row_key.len >= 1 && row_key.len <= VIEW_KEY_MAX);
	size_t n = set_key(key, pos, type);
	memcpy(key + n, row_key.data, row_key.len);
	key[n] &= (uint8_t)~VIEW_SHADOW;
	key_len[0] = n + row_key.len;
	rocksdb_writebatch_putv_cf(wb, v->cf[VIEW_CKPT], 1, keys, key_len, 2, values, value_len);
}

/* Counts only the rows that show by themselves that they are new, so the sum is never too high. */
static int row_growth(const struct view_row *row, uint64_t pos)
{
	if (row->key.kind != SCH_ROW_JOB && row->key.kind != SCH_ROW_ANSWER)
		return 0;
	if (row->gone)
		return -1;
	return row->key.kind == SCH_ROW_ANSWER || pick_number(row->row, PB_JobRow_submit_pos) == pos;
}

void view__ckpt_weigh(struct view_line *line, const struct view_entry *entry)
{
	line->weight += WEIGHT_EVENT * (entry->part_count + 1) + WEIGHT_ROW * entry->row_count;
	for (size_t i = 0; i < entry->row_count; i++)
		line->growth += row_growth(&entry->rows[i], entry->pos);
}

static bool allows_long_chains(const struct view *v)
{
	struct mu_view cluster;

	return live_get(&v->live, SCH_ROW_CLUSTER, (struct mu_view){0}, &cluster) &&
	       pick_number(cluster, PB_ClusterRow_level) >= LEVEL_LONG_CHAINS;
}

/* The growth that may be recorded, and that may put off a full set. */
static uint64_t usable_growth(const struct view *v, const struct view_line *line)
{
	return line->growth > 0 && allows_long_chains(v) ? (uint64_t)line->growth : 0;
}

void view__ckpt_touch(struct view_line *line, const struct view_entry *entry)
{
	for (size_t i = 0; line->dirty_known && i < entry->row_count; i++)
		dirty_rows_add(&line->dirty, &entry->rows[i]);
}

/* The rows changed since the checkpoint before, as they are now. */
static int write_delta(struct view *v, struct view_line *line, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf row = {0};
	rocksdb_writebatch_t *wb = rocksdb_writebatch_create();
	uint8_t full[VIEW_KEY_MAX];
	size_t rows = dirty_rows_sort(&line->dirty);
	int code = 0;

	for (size_t i = 0; i < rows; i++) {
		const struct dirty_row *d = dirty_rows_at(&line->dirty, i);
		struct mu_view bytes = d->row;
		bool gone = d->gone;
		if (!d->kept) {
			memcpy(full, d->key.data, d->key.len);
			full[0] |= line->shadow;
			mu_buf_reset(&row);
			code = view__get(v, NULL, VIEW_ROWS, full, d->key.len, &row, err);
			if (code && code != MU_ENOENT)
				break;
			gone = code == MU_ENOENT;
			bytes = (struct mu_view){row.data, row.len};
			code = 0;
		}
		put_set_row(v, wb, line->tip.pos, CKPT_DELTA, d->key, gone, bytes);
	}
	put_index(v, wb, line->tip.pos, CKPT_DELTA, line->last_pos, rows, usable_growth(v, line));
	if (code == 0)
		code = view__write(v, wb, "writing a checkpoint", err);
	rocksdb_writebatch_destroy(wb);
	if (code)
		return code;
	/* RocksDB rewrites each table once after it has come to rest, but looks for such tables only when a snapshot is
	 * released. Without this, a long time without queries would end with rewriting all that it has added. */
	rocksdb_release_snapshot(v->db, rocksdb_create_snapshot(v->db));
	dirty_rows_clear(&line->dirty);
	line->last_pos = line->tip.pos;
	line->weight = 0;
	line->delta_rows += rows;
	line->deltas++;
	view__count(v, &v->stats.checkpoint_deltas, 1);
	view__count(v, &v->stats.checkpoint_rows, rows);
	return 0;
}

static void copy_done(struct view *v, struct view_line *line)
{
	if (line->copy)
		view__scan_done(line->copy);
	free(line->copy);
	if (line->copy_snapshot)
		rocksdb_release_snapshot(v->db, line->copy_snapshot);
	line->copy = NULL;
	line->copy_snapshot = NULL;
}

/* A bounded piece of the full set in the making; the last one makes it count. */
static int copy_step(struct view *v, struct view_line *line, struct mu_err *err)
{
	rocksdb_writebatch_t *wb = rocksdb_writebatch_create();
	size_t bytes = 0;
	int code = 0;

	for (; view__scan_valid(line->copy) && bytes < COPY_BYTES; view__scan_next(line->copy)) {
		struct mu_view key = view__scan_key(line->copy), row = view__scan_value(line->copy);
		put_set_row(v, wb, line->copy_pos, CKPT_FULL, key, false, row);
		bytes += key.len + row.len;
		line->copy_rows++;
	}
	bool end = bytes < COPY_BYTES;
	code = view__scan_end(line->copy, "reading rows for a checkpoint", err);
	if (end) {
		put_index(v, wb, line->copy_pos, CKPT_FULL, 0, line->copy_rows, 0);
		view__del(v, wb, VIEW_META, copy_key(line), strlen(copy_key(line)));
	}
	if (code == 0)
		code = view__write(v, wb, "writing a checkpoint", err);
	rocksdb_writebatch_destroy(wb);
	if (code || end)
		copy_done(v, line);
	if (code) { /* Deltas cannot rest on a set that was given up: the next checkpoint is a full one. */
		line->dirty_known = false;
		line->weight++;
	}
	if (code == 0 && end) {
		line->full_rows = line->copy_rows;
		view__count(v, &v->stats.checkpoint_fulls, 1);
		view__count(v, &v->stats.checkpoint_rows, line->copy_rows);
	}
	return code;
}

struct state_set {
	struct view *v;
	rocksdb_writebatch_t *wb;
	struct mu_err *err;
	uint64_t pos, rows;
	size_t bytes;
};

static int put_state_row(void *arg, const struct sch_key *key, const uint8_t *row, size_t len)
{
	struct state_set *s = arg;
	uint8_t full[VIEW_KEY_MAX];

	full[0] = key->kind;
	memcpy(full + 1, key->bytes, key->len);
	put_set_row(s->v, s->wb, s->pos, CKPT_FULL, (struct mu_view){full, key->len + 1u}, false,
		    (struct mu_view){row, len});
	s->rows++;
	s->bytes += len;
	if (s->bytes < COPY_BYTES)
		return 0;
	s->bytes = 0;
	int code = view__write(s->v, s->wb, "writing a checkpoint", s->err);
	rocksdb_writebatch_clear(s->wb);
	return code;
}

int view__ckpt_state(struct view *v, const struct sch_state *st, struct mu_err *err)
{
	struct state_set s = {.v = v, .wb = rocksdb_writebatch_create(), .err = err, .pos = sch_pos(st)};
	int code = sch_rows(st, 0, put_state_row, &s);

	put_index(v, s.wb, s.pos, CKPT_FULL, 0, s.rows, 0);
	if (code == 0)
		code = view__write(v, s.wb, "writing a checkpoint", err);
	rocksdb_writebatch_destroy(s.wb);
	return code;
}

/* Rows of a full set that was never completed. */
static void forget_copy(struct view *v, rocksdb_writebatch_t *wb, const struct view_line *line, uint64_t pos)
{
	uint8_t from[9], to[9];

	set_key(from, pos, CKPT_FULL);
	set_key(to, pos, CKPT_DELTA);
	view__del_range(v, wb, VIEW_CKPT, (struct mu_view){from, sizeof from},
			(struct mu_view){to, sizeof to});
	view__del(v, wb, VIEW_META, copy_key(line), strlen(copy_key(line)));
}

void view__ckpt_stop(struct view *v, struct view_line *line)
{
	copy_done(v, line);
	dirty_rows_clear(&line->dirty);
	line->dirty_known = false;
	line->weight = 0;
}

int view__ckpt_full(struct view *v, struct view_line *line, struct mu_err *err)
{
	uint8_t first = line->shadow | 1, end = line->shadow | SCH_ROW_KINDS, pos[8];
	int code = 0;

	if (line->copy)
		return 0;
	/* The older chain goes on to this very position, so that it serves until the new set is complete. */
	if (line->dirty_known && line->last_pos && line->last_pos < line->tip.pos)
		code = write_delta(v, line, err);
	if (code)
		return code;
	rocksdb_writebatch_t *wb = rocksdb_writebatch_create();
	mu_put_be64(pos, line->tip.pos);
	view__put(v, wb, VIEW_META, copy_key(line), strlen(copy_key(line)), pos, sizeof pos);
	code = view__write(v, wb, "beginning a checkpoint", err);
	rocksdb_writebatch_destroy(wb);
	if (code)
		return code;
	line->copy_snapshot = rocksdb_create_snapshot(v->db);
	line->copy = mu_calloc(1, sizeof *line->copy);
	line->copy->bulk = true;
	view__scan(v, line->copy_snapshot, VIEW_ROWS, (struct mu_view){&first, 1}, (struct mu_view){&end, 1}, line->copy);
	line->copy_pos = line->tip.pos;
	line->copy_rows = 0;
	dirty_rows_clear(&line->dirty);
	line->dirty_known = true;
	line->last_pos = line->tip.pos;
	line->weight = 0;
	line->delta_rows = 0;
	line->growth = 0;
	line->deltas = 0;
	return copy_step(v, line, err);
}

/* The kind that is due: a delta, or a full set where deltas have become many. */
static int write_due(struct view *v, struct view_line *line, struct mu_err *err)
{
	uint64_t growth = usable_growth(v, line);
	uint64_t state_rows = MAX(line->full_rows + growth, FULL_ROWS_MIN);
	uint64_t deltas_due = allows_long_chains(v) ? MIN(state_rows / ROWS_FOR_DELTA, DELTAS_MAX) : 0;
	bool full = !line->dirty_known || line->deltas >= MAX(deltas_due, DELTAS_MIN) ||
		    line->delta_rows + dirty_rows_sort(&line->dirty) > growth + state_rows;
	/* While one is being copied the deltas go on; the next full set has to wait for it. */
	if (full && !line->copy)
		return view__ckpt_full(v, line, err);
	return line->dirty_known ? write_delta(v, line, err) : 0;
}

int view__ckpt_step(struct view *v, struct view_line *line, struct mu_err *err)
{
	if (line->copy) {
		int code = copy_step(v, line, err);
		if (code)
			return code;
	}
	if (line->weight < WEIGHT_DUE)
		return 0;
	return write_due(v, line, err);
}

int view__ckpt_now(struct view *v, struct view_line *line, struct mu_err *err)
{
	return line->weight ? write_due(v, line, err) : 0;
}
void view__ckpt_close(struct view *v, struct view_line *line)
{
	/* A delta at the end makes the next start's first checkpoint a delta too. When it cannot be written,
	 * that one is full. */
	if (!v->read_only && line->dirty_known && line->last_pos && line->last_pos < line->tip.pos &&
	    !line->copy)
		write_delta(v, line, NULL);
	copy_done(v, line);
	dirty_rows_clear(&line->dirty);
	mu_map_clear(&line->node_faces);
}

/* The index record of a checkpoint. */
struct ckpt_ref {
	uint64_t pos, before, rows, growth;
	uint8_t type;
};

static bool ref_parse(uint64_t pos, uint8_t type, struct mu_view value, struct ckpt_ref *ret)
{
	if (value.len != RECORD_BYTES && value.len != RECORD_WITH_GROWTH_BYTES)
		return false;
	uint64_t growth = value.len == RECORD_WITH_GROWTH_BYTES ? mu_get_be64(value.data + 16) : 0;
	*ret = (struct ckpt_ref){pos, mu_get_be64(value.data), mu_get_be64(value.data + 8), growth, type};
	return true;
}

/* Returns false at the end of the index records. */
static bool ref_read(const struct view_scan *scan, struct ckpt_ref *ret)
{
	if (!view__scan_valid(scan))
		return false;
	struct mu_view key = view__scan_key(scan), value = view__scan_value(scan);
	return key.len == 10 && key.data[0] == VIEW_CHECKPOINT_META &&
	       ref_parse(mu_get_be64(key.data + 1), key.data[9], value, ret);
}

/* The checkpoint at POS, a full one before a delta: 0, MU_ENOENT or an error. */
static int ref_at(struct view *v, uint64_t pos, struct ckpt_ref *ret, struct mu_err *err)
{
	static const uint8_t types[] = {CKPT_FULL, CKPT_DELTA};

	for (size_t i = 0; pos && i < sizeof types; i++) {
		MU_CLEANUP(mu_buf_free) struct mu_buf hold = {0};
		uint8_t key[10];
		int code = view__get(v, NULL, VIEW_META, key, index_key(key, pos, types[i]), &hold, err);

		if (code && code != MU_ENOENT)
			return code;
		if (ref_parse(pos, types[i], (struct mu_view){hold.data, hold.len}, ret))
			return 0;
	}
	return MU_ENOENT;
}

enum { CHAIN_MAX = 2 * DELTAS_MAX + 2 };

/* The sets to read for the newest checkpoint at or before POS: deltas from the newest down, a full one last.
 * *RET is in ARENA. *RET_COUNT 0: none. */
static int chain_find(struct view *v, uint64_t pos, struct mu_arena *arena, struct ckpt_ref **ret,
		      size_t *ret_count, struct mu_err *err)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	struct ckpt_ref *chain = *ret = mu_arena_reserve(arena, CHAIN_MAX * sizeof *chain);
	uint64_t broken = 0; /* a delta that rests on no full set */
	uint8_t key[10];
	int code = 0;

	*ret_count = 0;
	index_key(key, pos, 0xff);
	view__scan_back(v, VIEW_META, (struct mu_view){key, sizeof key}, &scan);
	for (; ref_read(&scan, &chain[0]); view__scan_prev(&scan)) {
		size_t n = 1;

		if (chain[0].type == CKPT_DELTA && chain[0].pos == broken) {
			broken = chain[0].before;
			continue;
		}
		for (code = 0; code == 0 && chain[n - 1].type != CKPT_FULL; n++)
			code = n == CHAIN_MAX ? MU_ENOENT : ref_at(v, chain[n - 1].before, &chain[n], err);
		if (code == 0)
			*ret_count = n;
		if (code != MU_ENOENT)
			break;
		broken = n > CHAIN_MAX ? 0 : chain[0].before;
	}
	int end = view__scan_end(&scan, "searching for a checkpoint", err);
	return code && code != MU_ENOENT ? code : end;
}

int view__ckpt_before(struct view *v, uint64_t pos, uint64_t *ret_pos, uint64_t *ret_base, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct ckpt_ref *chain;
	size_t n;
	int code = chain_find(v, pos, &arena, &chain, &n, err);

	*ret_pos = n ? chain[0].pos : 0;
	*ret_base = n ? chain[n - 1].pos : 0;
	return code;
}

uint64_t view__ckpt_after(struct view *v, uint64_t pos)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	struct ckpt_ref ref;
	uint8_t key[10];

	view__scan(v, NULL, VIEW_META, (struct mu_view){key, index_key(key, pos, CKPT_FULL)}, (struct mu_view){0}, &scan);
	return ref_read(&scan, &ref) ? ref.pos : 0;
}

int view__ckpt_distance(struct view *v, uint64_t pos, uint64_t *ret_rows, uint64_t *ret_entries,
			struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct ckpt_ref *chain;
	size_t n;
	int code = chain_find(v, pos, &arena, &chain, &n, err);

	*ret_entries = pos - (n ? chain[0].pos : 0);
	*ret_rows = 0;
	for (size_t i = 0; i < n; i++)
		*ret_rows += chain[i].rows;
	return code;
}

void view__ckpt_cut(struct view *v, rocksdb_writebatch_t *wb, uint64_t base)
{
	uint8_t from[10] = {0}, to[10];

	size_t first = index_key(from, 0, CKPT_FULL), n = index_key(to, base, CKPT_FULL);
	view__del_range(v, wb, VIEW_META, (struct mu_view){from, first}, (struct mu_view){to, n});
}

/* The newest complete full set at or before POS; 0: none. */
static int full_before(struct view *v, uint64_t pos, uint64_t *ret, struct mu_err *err)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	struct ckpt_ref ref;
	uint8_t key[10];
	uint64_t found = 0;

	index_key(key, pos, CKPT_FULL);
	view__scan_back(v, VIEW_META, (struct mu_view){key, sizeof key}, &scan);
	for (; !found && ref_read(&scan, &ref); view__scan_prev(&scan))
		found = ref.type == CKPT_FULL ? ref.pos : 0;
	*ret = found;
	return view__scan_end(&scan, "searching for a checkpoint", err);
}

int view__ckpt_thin(struct view *v, uint64_t after, uint64_t upto, unsigned max, uint64_t *ret_count,
		    struct mu_err *err)
{
	struct ckpt_ref ref;
	uint8_t key[10], from[9], to[9];
	uint64_t end;
	int code = full_before(v, upto, &end, err);

	*ret_count = 0;
	if (code)
		return code;
	rocksdb_writebatch_t *wb = rocksdb_writebatch_create();
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	index_key(key, after + 1, CKPT_FULL);
	view__scan(v, NULL, VIEW_META, (struct mu_view){key, sizeof key}, (struct mu_view){0}, &scan);
	for (; *ret_count < max && ref_read(&scan, &ref) && ref.pos < end; view__scan_next(&scan)) {
		if (ref.type != CKPT_DELTA)
			continue;
		set_key(from, ref.pos, CKPT_DELTA);
		set_key(to, ref.pos, CKPT_DELTA + 1);
		view__del_range(v, wb, VIEW_CKPT, (struct mu_view){from, sizeof from},
				(struct mu_view){to, sizeof to});
		view__del(v, wb, VIEW_META, key, index_key(key, ref.pos, CKPT_DELTA));
		++*ret_count;
	}
	code = view__scan_end(&scan, "searching for old checkpoints", err);
	if (code)
		*ret_count = 0;
	if (*ret_count)
		code = view__write(v, wb, "purging checkpoints", err);
	rocksdb_writebatch_destroy(wb);
	return code;
}

int view__ckpt_open(struct view *v, struct view_line *line, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf hold = {0};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct ckpt_ref *chain;
	size_t n;
	int code = view__get(v, NULL, VIEW_META, copy_key(line), strlen(copy_key(line)), &hold, err);

	if (code == 0 && !v->read_only) {
		rocksdb_writebatch_t *wb = rocksdb_writebatch_create();
		if (hold.len == 8)
			forget_copy(v, wb, line, mu_get_be64(hold.data));
		code = view__write(v, wb, "removing an unfinished checkpoint", err);
		rocksdb_writebatch_destroy(wb);
	}
	if (code == 0 || code == MU_ENOENT)
		code = chain_find(v, line->tip.pos, &arena, &chain, &n, err);
	if (code)
		return code;
	line->dirty_known = line->tip.pos == 0 || (n > 0 && chain[0].pos == line->tip.pos);
	line->last_pos = n ? chain[0].pos : 0;
	line->weight = (line->tip.pos - line->last_pos) * (2 * WEIGHT_EVENT + WEIGHT_ROW);
	line->full_rows = n ? chain[n - 1].rows : 0;
	line->deltas = n ? (unsigned)(n - 1) : 0;
	line->growth = n ? (int64_t)chain[0].growth : 0;
	line->delta_rows = 0;
	for (size_t i = 0; i + 1 < n; i++)
		line->delta_rows += chain[i].rows;
	/* Without a first full set deltas have nothing to stand on. */
	if (n == 0)
		line->dirty_known = false;
	return 0;
}

static void scan_set(struct view *v, const struct ckpt_ref *ref, struct view_scan *scan)
{
	uint8_t from[9], to[9];

	set_key(from, ref->pos, ref->type);
	set_key(to, ref->pos, ref->type + 1);
	view__scan(v, NULL, VIEW_CKPT, (struct mu_view){from, sizeof from}, (struct mu_view){to, sizeof to},
		   scan);
}

/* The key of the scan's row, without the set's position and type. RET is empty after the last row. */
static int set_row_key(const struct view_scan *scan, struct mu_view *ret, struct mu_err *err)
{
	*ret = (struct mu_view){0};
	if (!view__scan_valid(scan))
		return view__scan_end(scan, "reading a checkpoint", err);
	struct mu_view key = view__scan_key(scan);
	if (key.len < 10 || !view__scan_value(scan).len)
		return mu_fail(err, MU_ECORRUPT, "a checkpoint contains a row without a key or a value");
	*ret = (struct mu_view){key.data + 9, key.len - 9};
	return 0;
}

static int compare_keys(struct mu_view a, struct mu_view b)
{
	int order = memcmp(a.data, b.data, a.len < b.len ? a.len : b.len);

	return order ? order : (a.len > b.len) - (a.len < b.len);
}

/* Puts SCAN into HEADS under its key. The scans are one array, newest set first. Of two at the same key, the older
 * one moves on, because its row was replaced. */
static int add_head(struct mu_map *heads, struct view_scan *scan, struct mu_err *err)
{
	for (;; view__scan_next(scan)) {
		struct mu_view key;
		int code = set_row_key(scan, &key, err);
		if (code || !key.len)
			return code;
		struct view_scan *other = mu_map_get(heads, key.data, key.len);
		if (other && other < scan)
			continue;
		mu_map_put(heads, key.data, key.len, scan);
		if (!other)
			return 0;
		scan = other;
	}
}

/* Gives SINK the rows of the first scan in HEADS, up to the key of the second. */
static int read_run(struct mu_map *heads, live_sink sink, void *arg, struct mu_err *err)
{
	struct mu_view key, bound = {0};
	struct view_scan *scan = mu_map_seek(heads, NULL, 0, 0, &key.data, &key.len);
	int code = set_row_key(scan, &key, err);

	if (code)
		return code;
	mu_map_del(heads, key.data, key.len);
	(void)mu_map_seek(heads, NULL, 0, 0, &bound.data, &bound.len);
	while (code == 0 && key.len && (!bound.len || compare_keys(key, bound) < 0)) {
		struct mu_view value = view__scan_value(scan);
		bool gone = value.data[0];
		code = gone ? 0 : sink(arg, key, (struct mu_view){value.data + 1, value.len - 1}, err);
		view__scan_next(scan);
		if (code == 0)
			code = set_row_key(scan, &key, err);
	}
	return code ? code : add_head(heads, scan, err);
}

/* Merges the sets as it reads them, so its memory does not grow with their rows. */
int view__ckpt_rows(struct view *v, uint64_t pos, live_sink sink, void *arg, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_map_clear) struct mu_map heads = {0};
	struct ckpt_ref *chain;
	size_t n;
	int code = chain_find(v, pos, &arena, &chain, &n, err);

	if (code || n == 0)
		return code;
	struct view_scan *scans = mu_arena_alloc(&arena, n * sizeof *scans);
	for (size_t i = 0; i < n && code == 0; i++) {
		scan_set(v, &chain[i], &scans[i]);
		code = add_head(&heads, &scans[i], err);
	}
	while (code == 0 && heads.count)
		code = read_run(&heads, sink, arg, err);
	for (size_t i = 0; i < n; i++)
		view__scan_done(&scans[i]);
	return code;
}

static int add_set_keys(struct view *v, const struct ckpt_ref *ref, struct mu_map *keys, struct mu_err *err)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};

	for (scan_set(v, ref, &scan);; view__scan_next(&scan)) {
		struct mu_view key;
		int code = set_row_key(&scan, &key, err);
		if (code || !key.len)
			return code;
		mu_map_put(keys, key.data, key.len, keys);
	}
}

int view__ckpt_next_delta(struct view *v, uint64_t pos, struct mu_map *keys, struct mu_err *err)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	struct ckpt_ref ref;
	uint8_t key[10];

	view__scan(v, NULL, VIEW_META, (struct mu_view){key, index_key(key, pos + 1, CKPT_FULL)}, (struct mu_view){0}, &scan);
	if (ref_read(&scan, &ref) && ref.type == CKPT_FULL)
		view__scan_next(&scan);
	bool found = ref_read(&scan, &ref) && ref.type == CKPT_DELTA && ref.before == pos;
	int code = view__scan_end(&scan, "searching for a checkpoint", err);
	if (code)
		return code;
	return found ? add_set_keys(v, &ref, keys, err) : MU_ENOENT;
}

static int load_row(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	return sch_load_row(arg, key.data[0], row.data, row.len, err);
}

/* The State of the newest checkpoint at or before POS; an empty one where history begins before the first
 * checkpoint. */
static int load_checkpoint(struct view *v, uint64_t pos, struct sch_state *st, struct mu_err *err)
{
	uint64_t found, base;
	int code = view__ckpt_before(v, pos, &found, &base, err);

	if (code || !found)
		return code;
	code = view__ckpt_rows(v, found, load_row, st, err);
	return code ? code : sch_load_done(st, err);
}

/* One archived entry folded into ST. */
static int fold_entry(struct view *v, struct sch_state *st, const struct view_archived *a,
		      struct mu_buf *part, struct sch_changes *changes, struct mu_err *err)
{
	struct sch_at at = {.pos = a->pos, .time_usec = a->time_usec};

	for (uint32_t n = 0; n < a->parts; n++) {
		struct sch_verdict verdict;
		uint8_t kind;
		if (a->leaf[(size_t)n * VIEW_LEAF_BYTES] != VIEW_PART_EVENT)
			continue;
		mu_buf_reset(part);
		int code = view__archived_part(v, a, n, &kind, part, err);
		if (code == 0)
			code = sch_evolve(st, &at, part->data, part->len, &verdict, changes, err);
		if (code)
			return code;
		at.n++;
	}
	sch_entry_done(st, a->pos, a->time_usec, changes);
	return 0;
}

static int check_digest(const struct sch_state *st, const struct mu_hash *recorded, uint64_t pos,
			struct mu_err *err)
{
	struct mu_hash digest;

	sch_digest(st, &digest);
	if (memcmp(digest.b, recorded->b, MU_HASH_BYTES) != 0)
		return mu_fail(
		    err, MU_ECORRUPT,
		    "the cluster state replayed up to position %llu differs from the recorded state",
		    (unsigned long long)pos);
	return 0;
}

static void add_keys(struct mu_map *keys, const struct sch_changes *changes)
{
	uint8_t key[VIEW_KEY_MAX];

	for (size_t i = 0; i < changes->count; i++) {
		const struct sch_key *k = &changes->v[i].key;
		key[0] = k->kind;
		memcpy(key + 1, k->bytes, k->len);
		mu_map_put(keys, key, k->len + 1u, keys);
	}
}

int view__fold_unchecked(struct view *v, struct sch_state *st, uint64_t to, struct mu_map *changed,
			 struct mu_err *err)
{
	MU_CLEANUP(view__archived_done) struct view_archived a = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf part = {0};
	struct sch_changes changes = {0};
	int code = 0;

	for (uint64_t pos = sch_pos(st) + 1; pos <= to && code == 0; pos++) {
		code = view__archived(v, pos, &a, err);
		if (code == 0)
			code = fold_entry(v, st, &a, &part, &changes, err);
		if (changed)
			add_keys(changed, &changes);
		sch_changes_reset(&changes);
	}
	sch_changes_free(&changes);
	return code;
}

static int check_recorded(struct view *v, const struct sch_state *st, uint64_t pos, struct mu_err *err)
{
	MU_CLEANUP(view__archived_done) struct view_archived a = {0};
	int code = view__archived(v, pos, &a, err);

	return code || !a.digest_known ? code : check_digest(st, &a.digest, pos, err);
}

int view_state_at(struct view *v, uint64_t pos, struct sch_state **ret, struct mu_err *err)
{
	if (pos > view_pos(v))
		return mu_fail(err, MU_ENOENT, "position %llu is in the future: the log is at %llu",
			       (unsigned long long)pos, (unsigned long long)view_pos(v));
	return view__state_at(v, pos, ret, err);
}

int view__state_at(struct view *v, uint64_t pos, struct sch_state **ret, struct mu_err *err)
{
	struct sch_state *st;
	int code;

	if (pos < view__cut_pos(v))
		return view__too_old(v, err);
	st = sch_state_new();
	code = load_checkpoint(v, pos, st, err);
	if (code == 0)
		code = view__fold_unchecked(v, st, pos, NULL, err);
	if (code == 0 && pos)
		code = check_recorded(v, st, pos, err);
	if (code == 0) {
		*ret = st;
		return 0;
	}
	sch_state_free(st);
	return code;
}
