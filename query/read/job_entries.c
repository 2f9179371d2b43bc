/* query/read/job_entries.c: see job_entries.h. */
#include "query/read/job_entries.h"

#include <stdlib.h>

#include "proto/base/compare.h"
#include "query/read/members.h"
#include "query/store/job_states.h"
#include "query/store/moment_index.h"

/* Each job costs a search of the index for each page. */
enum { JOBS_MAX = 2000 };

static int add_positions(struct job_entries *entries, uint32_t id, uint64_t first, uint64_t last)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	struct answer *a = entries->a;
	uint8_t from[JOB_KEY_BYTES] = {VIEW_JOB_MOMENT_INDEX}, to[JOB_KEY_BYTES] = {VIEW_JOB_MOMENT_INDEX};

	mu_put_be32(from + 1, id);
	mu_put_be64(from + 5, first);
	mu_put_be32(to + 1, id);
	mu_put_be64(to + 5, last + 1);
	view__scan(a->source.v, a->source.snapshot, VIEW_INDEX, (struct mu_view){from, sizeof from},
		   (struct mu_view){to, sizeof to}, &scan);
	for (; view__scan_valid(&scan); view__scan_next(&scan))
		if (view__scan_key(&scan).len == JOB_KEY_BYTES)
			mu_map_put_u64(&entries->positions, mu_get_be64(view__scan_key(&scan).data + 5),
				       entries);
	return view__scan_end(&scan, "reading the index of jobs", a->err);
}

int job_entries_init(struct answer *a, const struct mu_map *jobs, uint64_t first, uint64_t last,
		     struct job_entries *ret)
{
	Mu__Query query = *a->query;
	struct answer of_families = *a;
	uint64_t id = 0;
	uint32_t cut;

	query.job = mu_arena_alloc(a->arena, jobs->count * sizeof *query.job);
	for (query.n_job = 0; mu_map_next_u64(jobs, id + 1, &id);)
		query.job[query.n_job++] = (uint32_t)id;
	of_families.query = &query;
	int code = answer_ids(&of_families, 0, true, &ret->id, &ret->id_count, &cut);

	if (code || cut || ret->id_count > JOBS_MAX)
		return code;
	ret->a = a;
	for (size_t i = 0; i < ret->id_count && code == 0; i++)
		code = add_positions(ret, ret->id[i], first, last);
	return code;
}

static bool is_job(const struct job_entries *entries, uint64_t number)
{
	uint32_t id = (uint32_t)number;

	return number >= entries->id[0] && number <= entries->id[entries->id_count - 1] &&
	       bsearch(&id, entries->id, entries->id_count, sizeof id, mu_compare_u32);
}

/* A number in a message follows a key, a length or another number, each of which ends with a byte below 0x80. So reading
 * all bytes as varints finds every number, and some that are none. */
static bool mentions_job(const struct job_entries *entries, const struct mu_buf *message)
{
	uint64_t number = 0;
	unsigned shift = 0;

	for (size_t i = 0; i < message->len; i++) {
		if (shift < 64)
			number |= (uint64_t)(message->data[i] & 0x7f) << shift;
		shift += 7;
		if (message->data[i] & 0x80)
			continue;
		if (is_job(entries, number))
			return true;
		number = shift = 0;
	}
	return false;
}

/* Tasks that have no row of their own leave nothing in the index when they change. */
static int changes_state(const struct job_entries *entries, uint64_t pos, bool *ret)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	int code = view_job_states_read(entries->a->source.v, pos, &arena, &list, entries->a->err);
	Mu__JobStateChange **change = (Mu__JobStateChange **)list.data;
	bool changes = false;

	if (code)
		return code;
	for (size_t i = 0; i < list.len / sizeof(void *) && !changes; i++)
		changes = is_job(entries, change[i]->job);
	*ret = changes;
	return 0;
}

int job_entries_has(struct job_entries *entries, const struct view_archived *entry, bool *ret)
{
	struct answer *a = entries->a;
	bool has = !a || mu_map_get_u64(&entries->positions, entry->pos);

	for (uint32_t n = 0; n < entry->parts && !has; n++) {
		uint8_t kind;

		if (entry->leaf[(size_t)n * VIEW_LEAF_BYTES] != VIEW_PART_EVENT)
			continue;
		mu_buf_reset(&entries->part);
		int code = view__archived_part(a->source.v, entry, n, &kind, &entries->part, a->err);

		if (code && code != MU_ENOENT)
			return code;
		has = mentions_job(entries, &entries->part);
	}
	if (!has)
		return changes_state(entries, entry->pos, ret);
	*ret = true;
	return 0;
}

void job_entries_done(struct job_entries *entries)
{
	mu_map_clear(&entries->positions);
	mu_buf_free(&entries->part);
}
