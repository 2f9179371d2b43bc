/* query/check/rescue.c: see rescue.h. */
#include "query/check/rescue.h"

#include "proto/base/little_endian.h"
#include "query/store/archive.h"
#include "query/store/begin.h"
#include "query/store/ckpt.h"
#include "query/store/cut.h"
#include "query/store/hist.h"
#include "query/store/keep.h"

enum { PROBE_BYTES = 48 };

struct copy {
	struct view *from, *to;
	enum view_cf family;
	struct mu_buf last; /* the highest key read */
};

static int put_record(struct view *to, enum view_cf family, const struct view_scan *scan, struct mu_err *err)
{
	struct mu_view key = view__scan_key(scan), value = view__scan_value(scan);
	rocksdb_writebatch_t *wb = rocksdb_writebatch_create();

	view__put(to, wb, family, key.data, key.len, value.data, value.len);
	int code = view__write(to, wb, "copying records", err);
	rocksdb_writebatch_destroy(wb);
	return code;
}

static void set_key(struct mu_buf *to, struct mu_view key)
{
	mu_buf_reset(to);
	mu_buf_add(to, key.data, key.len);
}

static int copy_range(const struct copy *c, const rocksdb_snapshot_t *snapshot, struct mu_view from,
		      struct mu_view to, struct mu_err *err)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	int code = 0;

	view__scan(c->from, snapshot, c->family, from, to, &scan);
	for (; !code && view__scan_valid(&scan); view__scan_next(&scan))
		code = put_record(c->to, c->family, &scan, err);
	return code ? code : view__scan_end(&scan, "copying records", err);
}

/* The PURGED ranges are not read, because damage there does no harm. */
static int copy_unpurged(const struct copy *c, const rocksdb_snapshot_t *snapshot,
			 const struct view_range purged[VIEW_CUT_RANGES], struct mu_err *err)
{
	struct mu_view from = {0};

	for (size_t i = 0; i < VIEW_CUT_RANGES; i++) {
		const struct view_range *range = &purged[i];

		if (range->cf != c->family || !range->end_len)
			continue;
		int code =
		    range->first ? copy_range(c, snapshot, from, (struct mu_view){&range->first, 1}, err) : 0;
		if (code)
			return code;
		from = (struct mu_view){range->end, range->end_len};
	}
	return copy_range(c, snapshot, from, (struct mu_view){0}, err);
}

/* Leaves RET untouched if nothing was purged. */
static int find_purged(struct view *v, struct view_range ret[VIEW_CUT_RANGES], struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(view__archived_done) struct view_archived entry = {0};
	Mu__Cut *cut = NULL;
	uint64_t checkpoint = 0, base = 0;
	int code = view__cut_read(v, NULL, &arena, &cut, err);

	if (!code)
		code = view__archived(v, cut->pos, &entry, err);
	if (!code)
		code = view__ckpt_before(v, cut->pos, &checkpoint, &base, err);
	if (!code)
		view__cut_ranges(&entry, base, ret);
	return code == MU_ENOENT ? 0 : code;
}

int view_copy(struct view *v, const char *dir, struct mu_err *err)
{
	struct view_range purged[VIEW_CUT_RANGES] = {0};
	struct view *to = NULL;
	int code = find_purged(v, purged, err);
	const rocksdb_snapshot_t *snapshot = rocksdb_create_snapshot(v->db);

	if (!code)
		code = view_open(dir, false, &to, err);
	for (unsigned family = 0; !code && family < VIEW_CFS; family++)
		code = copy_unpurged(&(struct copy){v, to, family, {0}}, snapshot, purged, err);
	if (!code)
		code = view_sync(to, err);
	view_close(to);
	rocksdb_release_snapshot(v->db, snapshot);
	return code;
}

/* Only a row of prefixes.def drops a key of the index. The named keys of meta describe the discarded history. */
static bool is_kept(enum view_cf family, struct mu_view key)
{
	enum { DROP, KEEP };

	/* A letter that two rows use fails the build here. */
	switch (key.len ? family << 8 | key.data[0] : 0) {
#define VIEW_PREFIX(name, cf, letter, base, recovery) \
	case VIEW_##cf << 8 | (letter):               \
		return (recovery) == KEEP;
#include "query/store/prefixes.def"
	default:
		return family != VIEW_META;
	}
}

static int copy_record(const struct copy *c, const struct view_scan *scan, struct mu_err *err)
{
	struct mu_view key = view__scan_key(scan), value = view__scan_value(scan);

	if (!is_kept(c->family, key))
		return 0;
	/* The scan is strict. A record is kept if damage hides whether it was deleted. */
	if (view__has_range_deletions(c->family) &&
	    view__has(c->from, c->family, key.data, key.len, NULL) == 0)
		return 0;
	if (c->family == VIEW_HIST)
		return view__hist_take(c->to, key, value, err);
	return put_record(c->to, c->family, scan, err);
}

static void seek(const struct copy *c, struct view_scan *scan, const uint8_t *key, size_t len)
{
	view__scan_done(scan);
	view__scan(c->from, NULL, c->family, (struct mu_view){key, len}, (struct mu_view){0}, scan);
}

static bool can_seek(const struct copy *c, struct view_scan *scan, const uint8_t *probe, const uint8_t *after)
{
	if (memcmp(probe, after, PROBE_BYTES) <= 0)
		return false;
	seek(c, scan, probe, PROBE_BYTES);
	return view__scan_end(scan, "reading", NULL) == 0;
}

/* An iterator cannot step over a bad block. This takes the last key as a number, sets ever more of its low bits until
 * a seek succeeds, and bisects back to the lowest key for which one does. Returns false if there is none. */
static bool seek_past_damage(const struct copy *c, struct view_scan *scan)
{
	uint8_t last[PROBE_BYTES] = {0}, probe[PROBE_BYTES];
	unsigned bit = 0;

	if (c->last.len)
		memcpy(last, c->last.data, c->last.len < PROBE_BYTES ? c->last.len : PROBE_BYTES);
	memcpy(probe, last, PROBE_BYTES);
	for (; bit < 8 * PROBE_BYTES && !can_seek(c, scan, probe, last); bit++)
		probe[PROBE_BYTES - 1 - bit / 8] |= (uint8_t)(1U << bit % 8);
	while (bit--) {
		uint8_t *byte = &probe[PROBE_BYTES - 1 - bit / 8], mask = (uint8_t)(1U << bit % 8);

		*byte ^= mask;
		if (!can_seek(c, scan, probe, last))
			*byte ^= mask;
	}
	return can_seek(c, scan, probe, last);
}

static int copy_family(struct copy *c, unsigned *skipped, struct mu_err *err)
{
	MU_CLEANUP(view__scan_done)
	struct view_scan scan = {.strict = true}; /* so that c->last is next to the damage */
	int code = 0;

	seek(c, &scan, NULL, 0);
	while (!code) {
		for (; !code && view__scan_valid(&scan); view__scan_next(&scan)) {
			code = copy_record(c, &scan, err);
			set_key(&c->last, view__scan_key(&scan));
		}
		if (code || !view__scan_end(&scan, "reading", NULL))
			break;
		++*skipped;
		if (!seek_past_damage(c, &scan))
			break;
	}
	mu_buf_free(&c->last);
	return code;
}

static int begin_archive(struct view *to, const struct sch_state *st, struct view_tip tip, keep_sign sign,
			 void *arg, struct mu_err *err)
{
	uint8_t signature[KEEP_SIGN_BYTES], header[VIEW_HEADER] = {'M', 'U', 'E', '1', VIEW_HEADER};
	Mu__Cut cut = MU__CUT__INIT;
	struct mu_hash statement;

	mu_put_le64(header + 8, (uint64_t)tip.time_usec);
	cut.has_pos = cut.has_time_usec = cut.has_chain = cut.has_digest = cut.has_conf_pos =
	    cut.has_signature = 1;
	cut.pos = cut.conf_pos = tip.pos;
	cut.time_usec = tip.time_usec;
	cut.chain = (ProtobufCBinaryData){MU_HASH_BYTES, tip.chain.b};
	cut.digest = (ProtobufCBinaryData){MU_HASH_BYTES, tip.digest.b};
	cut.author = "muster controller recover";
	cut.rule = "--discard-damaged-history";
	mu_cut_hash(&cut, &statement);
	sign(arg, cut.pos, &statement, signature);
	cut.signature = (ProtobufCBinaryData){sizeof signature, signature};
	return view_begin_at(to, st, &cut, (struct mu_view){header, sizeof header}, err);
}

int view_rescue(struct view *from, struct view *to, keep_sign sign, void *arg, unsigned *skipped,
		struct mu_err *err)
{
	static const enum view_cf families[] = {VIEW_META, VIEW_HIST, VIEW_INDEX, VIEW_BLOB};
	struct sch_state *st = NULL;
	int code = view_load_state(from, &st, err);

	for (size_t i = 0; !code && i < sizeof families / sizeof *families; i++)
		code = copy_family(&(struct copy){from, to, families[i], {0}}, skipped, err);
	if (!code)
		code = begin_archive(to, st, from->now.tip, sign, arg, err);
	sch_state_free(st);
	return code ? code : view_sync(to, err);
}
