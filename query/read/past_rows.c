/* query/read/past_rows.c: see past_rows.h.
 *
 * Few jobs of a long queue change between two checkpoints. So the events since a checkpoint are applied to a
 * state that has only those jobs, and the rows that they change replace the checkpoint's, which stay packed.
 * An event may depend on a job that was left out. The digest is a sum over all rows, so it shows whether the
 * result is right, at the cost of hashing the changed rows. */
#include "query/read/past_rows.h"

#include "proto/schema/pb.h"
#include "proto/value/states.h"
#include "query/store/archive.h"
#include "query/store/ckpt.h"
#include "query/store/live_view.h"
#include "query/store/past.h"
#include "query/store/pick.h"
#include "sched/bounds.h"
#include "sched/row_hash.h"

/* Events only add answers and remove the oldest ones, so the others are not kept. */
enum { OLDEST_ANSWERS = 16384 };
enum { RECENT_JOBS = 4096 };

/* Keys in this file begin with the kind of row, as in checkpoints. */
static void to_state_key(struct mu_view key, struct sch_key *ret)
{
	ret->kind = key.data[0];
	ret->len = (uint8_t)(key.len - 1);
	memcpy(ret->bytes, key.data + 1, ret->len);
}

static void change_sum(struct mu_hash *sum, void (*change)(struct mu_hash *, const struct mu_hash *),
		       struct mu_view key, struct mu_view row)
{
	struct sch_key state_key;
	struct mu_hash hash;

	to_state_key(key, &state_key);
	sch_row_hash(&state_key, row.data, row.len, &hash);
	change(sum, &hash);
}

/* Caches ROWS as those of ENTRY and moves them to RET if SUM is its digest. Releases them otherwise. */
static int accept_rows(struct view *v, const struct view_archived *entry, const struct mu_hash *sum,
		       struct live *rows, struct live *ret)
{
	struct mu_view cluster;

	if (memcmp(sum, &entry->digest, sizeof *sum) != 0 ||
	    !live_get(rows, SCH_ROW_CLUSTER, (struct mu_view){0}, &cluster)) {
		live_done(rows);
		return MU_ENOENT;
	}
	rows->pos = entry->pos;
	rows->time_usec = (int64_t)pick_number(cluster, PB_ClusterRow_now_usec);
	view__past_rows_add(v, rows);
	*ret = *rows;
	return 0;
}

struct checkpoint {
	struct live rows;
	struct mu_hash sum;
	size_t answers;
};

static int add_checkpoint_row(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	struct checkpoint *c = arg;

	change_sum(&c->sum, mu_hash_sum_add, key, row);
	if (key.data[0] != SCH_ROW_ANSWER || c->answers++ < OLDEST_ANSWERS)
		tree_put_bytes(&c->rows.rows, key, row);
	return 0;
}

static int read_checkpoint(struct view *v, const struct view_archived *entry, struct live *ret,
			   struct mu_err *err)
{
	struct checkpoint c = {0};

	if (view__past_rows_find(v, entry->pos, ret))
		return 0;
	int code = view__ckpt_rows(v, entry->pos, add_checkpoint_row, &c, err);
	if (code) {
		live_done(&c.rows);
		return code;
	}
	return accept_rows(v, entry, &c.sum, &c.rows, ret);
}

struct replay {
	struct view_archived from, to;
	struct live base;	/* the rows at FROM */
	struct mu_map changing; /* keys of the next delta */
	struct live present;	/* without a next delta, the rows that differ from these count as changing */
	struct mu_map jobs;	/* IDs of the jobs to load */
	bool second_try;
	uint32_t next_job_id;
	struct sch_state *state;
	struct mu_arena arena;
	struct mu_err err;
};

static void replay_done(struct replay *r)
{
	view__archived_done(&r->from);
	view__archived_done(&r->to);
	live_done(&r->base);
	live_done(&r->present);
	mu_map_clear(&r->changing);
	mu_map_clear(&r->jobs);
	mu_arena_free(&r->arena);
}

static bool is_changing(const struct replay *r, const struct tree_item *item)
{
	struct mu_view key = {item->key.data + 1, item->key.len - 1}, now;

	if (!r->present.pos)
		return mu_map_get(&r->changing, item->key.data, item->key.len);
	return !live_get(&r->present, item->key.data[0], key, &now) || now.len != item->bytes.len ||
	       memcmp(now.data, item->bytes.data, now.len) != 0;
}

/* A node's row is derived from its jobs. */
static void select_jobs_of_node(struct replay *r, struct mu_view row)
{
	const Mu__NodeRow *node =
	    (const Mu__NodeRow *)mu_pb_unpack(&mu__node_row__descriptor, row.data, row.len, &r->arena);

	for (size_t i = 0; node && i < node->n_job; i++)
		mu_map_put_u64(&r->jobs, node->job[i], r);
}

/* The state requires arrays and heterogeneous jobs to be complete. The second try adds the jobs that events
 * most often read without changing them: usage is charged from running jobs, and dependencies name recent ones. */
static bool select_job(struct replay *r, const struct tree_item *item)
{
	struct pick_job job;

	pick_job(item->bytes, &job);
	if (job.array_job || job.het_job || is_changing(r, item) ||
	    (r->second_try && (job.state != JOB_PENDING || r->next_job_id - job.id <= RECENT_JOBS)))
		mu_map_put_u64(&r->jobs, job.id, r);
	return mu_map_get_u64(&r->jobs, job.id);
}

/* Nodes come before jobs, and jobs before steps. */
static int load_if_needed(void *arg, const struct tree_item *item)
{
	struct replay *r = arg;
	uint8_t kind = item->key.data[0];
	const uint8_t *key = item->key.data + 1;

	if (kind == SCH_ROW_CLUSTER)
		r->next_job_id = (uint32_t)pick_number(item->bytes, PB_ClusterRow_next_job_id);
	if (kind == SCH_ROW_NODE && is_changing(r, item))
		select_jobs_of_node(r, item->bytes);
	if ((kind == SCH_ROW_JOB && !select_job(r, item)) ||
	    (kind == SCH_ROW_STEP && !mu_map_get_u64(&r->jobs, mu_get_be32(key))) ||
	    (kind == SCH_ROW_ANSWER && (int64_t)mu_get_be64(key) >= r->to.time_usec - SCH_ANSWER_AGE_USEC))
		return 0;
	return sch_load_row(r->state, kind, item->bytes.data, item->bytes.len, &r->err);
}

/* Replaces the rows with the keys in CHANGED by those of ST, and updates their SUM. */
static void replace_rows(const struct sch_state *st, const struct mu_map *changed, struct tree *rows,
			 struct mu_hash *sum)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf row = {0};
	struct mu_view key = {0};

	while (mu_map_seek(changed, key.data, key.len, key.data != NULL, &key.data, &key.len)) {
		struct sch_key state_key;
		struct tree_item old;

		if (tree_get(rows, key, &old))
			change_sum(sum, mu_hash_sum_sub, key, old.bytes);
		to_state_key(key, &state_key);
		mu_buf_reset(&row);
		if (sch_row_pack(st, &state_key, &row)) {
			tree_remove(rows, key);
			continue;
		}
		change_sum(sum, mu_hash_sum_add, key, (struct mu_view){row.data, row.len});
		tree_put_bytes(rows, key, (struct mu_view){row.data, row.len});
	}
}

static int try_replay(struct view *v, struct replay *r, struct live *ret, struct mu_err *err)
{
	MU_CLEANUP(mu_map_clear) struct mu_map changed = {0};
	const uint8_t first = SCH_ROW_CLUSTER;
	int code = MU_ENOENT;

	r->state = sch_state_new();
	sch_digest_on_demand(r->state);
	if (!tree_walk(&r->base.rows, (struct mu_view){&first, 1}, load_if_needed, r) &&
	    !sch_load_done(r->state, &r->err))
		code = view__fold_unchecked(v, r->state, r->to.pos, &changed, err);
	if (!code) {
		struct live rows = live_snapshot(&r->base);
		struct mu_hash sum = r->from.digest;

		replace_rows(r->state, &changed, &rows.rows, &sum);
		code = accept_rows(v, &r->to, &sum, &rows, ret);
	}
	r->state = sch_state_free(r->state);
	return code;
}

static int read_entry(struct view *v, uint64_t pos, struct view_archived *ret, struct mu_err *err)
{
	int code = pos ? view__archived(v, pos, ret, err) : MU_ENOENT;

	return !code && !ret->digest_known ? MU_ENOENT : code;
}

int past_rows_get(struct view *v, uint64_t pos, struct live *ret, struct mu_err *err)
{
	MU_CLEANUP(replay_done) struct replay r = {0};
	uint64_t checkpoint = 0;
	uint64_t full = 0;

	if (view__past_rows_find(v, pos, ret))
		return 0;
	int code = view__past_has(v, pos) ? MU_ENOENT : view__ckpt_before(v, pos, &checkpoint, &full, err);
	if (!code)
		code = read_entry(v, checkpoint, &r.from, err);
	if (!code)
		code = read_entry(v, pos, &r.to, err);
	if (!code)
		code = read_checkpoint(v, &r.from, checkpoint == pos ? ret : &r.base, err);
	if (code || checkpoint == pos)
		return code;
	code = view__ckpt_next_delta(v, checkpoint, &r.changing, err);
	if (code == MU_ENOENT)
		r.present = view__live_snapshot(v);
	else if (code)
		return code;
	code = try_replay(v, &r, ret, err);
	r.second_try = true;
	return code == MU_ENOENT ? try_replay(v, &r, ret, err) : code;
}
