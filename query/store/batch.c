/* query/store/batch.c: a write batch whose rows can be read before it is written. */
#include "query/store/store.h"

#include <stdlib.h>

#include <sys/param.h>

#include "proto/config/extra_keys.h"
#include "proto/config/keys.h"
#include "proto/schema/pb.h"
#include "query/store/batch.h"
#include "query/store/longest_job.h"

void view__batch_begin(struct view_batch *b, struct view *v, struct view_line *line)
{
	*b = (struct view_batch){
	    .v = v, .line = line, .wb = rocksdb_writebatch_create(), .life_usec = v->life_usec};
}

void view__batch_done(struct view_batch *b)
{
	if (b->wb)
		rocksdb_writebatch_destroy(b->wb);
	b->wb = NULL;
	mu_map_clear(&b->pending.map);
	mu_map_clear(&b->pending.stamps);
	mu_buf_free(&b->pending.index);
	mu_arena_free(&b->pending.arena);
}

struct view_pending_row *view__pending_put(struct view_batch *b, uint8_t kind, const void *key, size_t len,
					   struct mu_view bytes, bool gone)
{
	uint8_t full[VIEW_KEY_MAX];
	struct view_pending_row *row = mu_arena_alloc(&b->pending.arena, sizeof *row);

	assert(len < sizeof full);
	full[0] = kind;
	memcpy(full + 1, key, len);
	row->gone = gone;
	row->bytes = bytes;
	mu_map_put(&b->pending.map, full, len + 1, row);
	return row;
}

int view__row(struct view_batch *b, uint8_t kind, const void *key, size_t len, struct mu_buf *hold,
	      struct mu_view *ret, struct mu_err *err)
{
	uint8_t full[VIEW_KEY_MAX];

	assert(len < sizeof full);
	full[0] = kind;
	memcpy(full + 1, key, len);
	struct view_pending_row *row = mu_map_get(&b->pending.map, full, len + 1);
	if (row) {
		*ret = row->bytes;
		return row->gone ? 0 : 1;
	}
	if (kind != VIEW_PENDING_HIST && b->replay) /* The stored rows are of a later time. */
		return 0;
	if (kind != VIEW_PENDING_HIST && !b->line->shadow && live_holds(kind))
		return live_get(&b->v->live, kind, (struct mu_view){key, len}, ret);
	mu_buf_reset(hold);
	enum view_cf cf = kind == VIEW_PENDING_HIST ? VIEW_HIST : VIEW_ROWS;
	full[0] = kind | b->line->shadow;
	int code = cf == VIEW_HIST ? view__get(b->v, NULL, cf, key, len, hold, err)
				   : view__get(b->v, NULL, cf, full, len + 1, hold, err);
	if (code == MU_ENOENT)
		return 0;
	if (code)
		return code;
	*ret = (struct mu_view){hold->data, hold->len};
	return 1;
}

void view__config_changed(struct view *v, struct mu_view config_row)
{
	struct mu_arena arena = {0};
	static const struct {
		enum mu_conf_word word;
		unsigned bit;
	} kinds[] = {{MU_WORD_PrivateData_jobs, VIEW_PRIVATE_JOBS},
		     {MU_WORD_PrivateData_nodes, VIEW_PRIVATE_NODES},
		     {MU_WORD_PrivateData_partitions, VIEW_PRIVATE_PARTITIONS},
		     {MU_WORD_PrivateData_accounts, VIEW_PRIVATE_ACCOUNTS},
		     {MU_WORD_PrivateData_users, VIEW_PRIVATE_USERS},
		     {MU_WORD_PrivateData_usage, VIEW_PRIVATE_USAGE},
		     {MU_WORD_PrivateData_reservations, VIEW_PRIVATE_RESERVATIONS},
		     {MU_WORD_PrivateData_events, VIEW_PRIVATE_EVENTS}};
	unsigned private_data = 0;
	Mu__ConfigRow *row = (Mu__ConfigRow *)mu_pb_unpack(&mu__config_row__descriptor, config_row.data,
							   config_row.len, &arena);

	for (size_t k = 0; row && k < sizeof kinds / sizeof *kinds; k++)
		if (mu_conf_word_given(row->config, kinds[k].word))
			private_data |= kinds[k].bit;
	const Mu__Config *config = row ? row->config : NULL;
	/* With wide rights, coordinators change the WCKeys of users, for which they must see them. */
	bool public_wckeys = mu_list_has(mu_conf_MusterAccountRights(config), "wide");
	int64_t keep[MU_KEEP_TIERS];
	for (int i = 0; i < MU_KEEP_TIERS; i++)
		keep[i] = mu_keep_sec(config, (enum mu_keep_tier)i);
	enum { BRIEF_MIN_SEC = 30, BRIEF_MAX_SEC = 3600 };
	int64_t brief_sec = 0;
	if (config && mu_conf_purges_environments(config))
		brief_sec = MIN(MAX(mu_conf_MinJobAge(config), BRIEF_MIN_SEC), BRIEF_MAX_SEC);
	bool has_store_flags = mu_conf_is_given(config, MU_KEY_AccountingStoreFlags);
	mu_arena_free(&arena);
	pthread_mutex_lock(&v->lock);
	v->private_data = private_data;
	v->public_wckeys = public_wckeys;
	memcpy(v->keep_sec, keep, sizeof keep);
	v->brief_sec = brief_sec;
	v->has_store_flags = has_store_flags;
	pthread_mutex_unlock(&v->lock);
}

void view__seen(struct view *v)
{
	pthread_mutex_lock(&v->lock);
	v->seen = v->now.tip;
	pthread_cond_broadcast(&v->moved);
	pthread_mutex_unlock(&v->lock);
}

/* The value follows the key. */
struct index_change {
	size_t order, key_len, value_len;
	bool put;
	uint8_t bytes[];
};

void view__batch_index(struct view_batch *b, struct mu_view key, const struct mu_view *value)
{
	size_t value_len = value ? value->len : 0;
	struct index_change *c = mu_arena_reserve(&b->pending.arena, sizeof *c + key.len + value_len);

	*c = (struct index_change){b->pending.index.len, key.len, value_len, value != NULL};
	memcpy(c->bytes, key.data, key.len);
	if (value_len)
		memcpy(c->bytes + key.len, value->data, value_len);
	mu_buf_add(&b->pending.index, &c, sizeof(struct index_change *));
}

static int compare_changes(const void *left, const void *right)
{
	const struct index_change *a = *(struct index_change *const *)left,
				  *b = *(struct index_change *const *)right;
	int order = memcmp(a->bytes, b->bytes, a->key_len < b->key_len ? a->key_len : b->key_len);

	if (!order && a->key_len != b->key_len)
		order = a->key_len < b->key_len ? -1 : 1;
	return order ? order : (a->order > b->order) - (a->order < b->order);
}

static void write_index(struct view_batch *b)
{
	struct index_change **change = (struct index_change **)b->pending.index.data;
	size_t count = b->pending.index.len / sizeof(struct index_change *);

	if (count)
		qsort(change, count, sizeof(struct index_change *), compare_changes);
	for (size_t i = 0; i < count; i++) {
		const struct index_change *c = change[i];
		if (c->put)
			view__put(b->v, b->wb, VIEW_INDEX, c->bytes, c->key_len, c->bytes + c->key_len,
				  c->value_len);
		else
			view__del(b->v, b->wb, VIEW_INDEX, c->bytes, c->key_len);
	}
	mu_buf_reset(&b->pending.index);
}

int view__batch_write(struct view_batch *b, const struct view_tip *tip, struct mu_err *err)
{
	uint8_t record[VIEW_TIP_BYTES];

	if (b->read_error.code)
		return mu_fail(err, b->read_error.code, "%s", b->read_error.text);
	write_index(b);
	view__tip_pack(tip, record);
	view__put(b->v, b->wb, VIEW_META, b->line->tip_key, strlen(b->line->tip_key), record, sizeof record);
	view__longest_job_put(b->v, b->wb, b->life_usec);
	int code = view__write(b->v, b->wb, "writing changed rows", err);
	if (code)
		return code;
	pthread_mutex_lock(&b->v->lock);
	b->line->tip = *tip;
	b->v->life_usec = b->life_usec;
	pthread_mutex_unlock(&b->v->lock);
	return 0;
}
