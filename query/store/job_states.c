/* query/store/job_states.c: see job_states.h. */
#include "query/store/job_states.h"

#include "proto/schema/pb.h"
#include "query/store/batch.h"

enum { KEY_BYTES = 1 + 8 + 1, LENGTH_BYTES = 4 };

static void make_key(uint8_t key[KEY_BYTES], uint64_t pos)
{
	key[0] = VIEW_OUTCOME_INDEX;
	mu_put_be64(key + 1, pos);
	key[9] = 's';
}

void view__job_states_put(struct view_batch *b, const struct view_entry *entry)
{
	uint8_t key[KEY_BYTES];

	make_key(key, entry->pos);
	if (entry->job_states.len)
		view__batch_index(b, (struct mu_view){key, sizeof key}, &entry->job_states);
}

void view_job_states_restore(struct view *v, rocksdb_writebatch_t *wb, uint64_t pos,
			     const struct mu_buf *list)
{
	uint8_t key[KEY_BYTES];

	make_key(key, pos);
	if (list->len)
		view__put(v, wb, VIEW_INDEX, key, sizeof key, list->data, list->len);
}

/* NULL if REST does not begin with a whole change. */
static void *take_change(struct mu_view *rest, struct mu_arena *arena)
{
	if (rest->len < LENGTH_BYTES || mu_get_be32(rest->data) > rest->len - LENGTH_BYTES)
		return NULL;
	struct mu_view packed = {rest->data + LENGTH_BYTES, mu_get_be32(rest->data)};

	rest->data = packed.data + packed.len;
	rest->len -= LENGTH_BYTES + packed.len;
	return mu_pb_unpack(&mu__job_state_change__descriptor, packed.data, packed.len, arena);
}

int view_job_states_read(struct view *v, uint64_t pos, struct mu_arena *arena, struct mu_buf *out,
			 struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	uint8_t key[KEY_BYTES];

	make_key(key, pos);
	int code = view__get(v, NULL, VIEW_INDEX, key, sizeof key, &list, err);

	if (code)
		return code == MU_ENOENT ? 0 : code;
	for (struct mu_view rest = {list.data, list.len}; rest.len;) {
		void *change = take_change(&rest, arena);

		if (!change)
			return mu_fail(err, MU_ECORRUPT,
				       "the changes of job states at @%llu cannot be decoded",
				       (unsigned long long)pos);
		mu_buf_add(out, &change, sizeof change);
	}
	return 0;
}
