/* See imported.h. */
#include "query/store/imported.h"

#include "proto/schema/import_limits.h"
#include "proto/schema/pb.h"
#include "proto/value/hostlist.h"
#include "proto/value/states.h"
#include "proto/value/tres.h"
#include "query/store/batch.h"
#include "query/store/hist.h"
#include "query/store/keep.h"
#include "query/store/pick.h"
#include "query/store/reduced_record.h"

enum { FLAGS_AT = 16 };

/* ---- the allocation: Slurm records only totals, so the nodes get equal parts ---- */

/* Node INDEX's part of TOTAL. The remainder goes to the nodes from FIRST on. */
static uint64_t part_of(uint64_t total, size_t index, size_t nodes, size_t first)
{
	return total / nodes + ((index + nodes - first) % nodes < total % nodes);
}

/* "gres/gpu" includes each "gres/gpu:TYPE". */
static uint64_t without_typed(const struct mu_tres *held, const struct mu_tres_item *item)
{
	size_t len = strlen(item->name);
	uint64_t count = item->count;

	for (const struct mu_tres_item *t = held->item; t < held->item + held->count; t++)
		if (strncmp(t->name, item->name, len) == 0 && t->name[len] == ':')
			count -= t->count < count ? t->count : count;
	return count;
}

static void divide_gres(Mu__JobRow *j, const struct mu_tres *held, struct mu_arena *arena)
{
	size_t first = 0;

	for (const struct mu_tres_item *t = held->item; t < held->item + held->count; t++) {
		if (strncmp(t->name, "gres/", strlen("gres/")) != 0)
			continue;
		Mu__GresGot got = MU__GRES_GOT__INIT;
		uint64_t total = without_typed(held, t);

		got.type = mu_arena_strdup(arena, t->name + strlen("gres/"));
		got.name = strsep(&got.type, ":");
		got.has_count = 1;
		for (size_t i = 0; i < j->n_alloc; i++) {
			Mu__AllocNode *node = j->alloc[i];

			got.count = part_of(total, i, j->n_alloc, first);
			if (!got.count)
				continue;
			if (!node->gres)
				node->gres = mu_arena_alloc(arena, held->count * sizeof *node->gres);
			node->gres[node->n_gres++] = mu_arena_dup(arena, &got, sizeof got);
		}
		first = (first + total) % j->n_alloc;
	}
}

static void divide_allocation(Mu__JobRow *j, struct mu_arena *arena)
{
	struct mu_tres held;
	char **names;
	size_t count;

	if (!j->start_usec || !j->node_list || !j->node_count || !j->imported->alloc_tres ||
	    mu_tres_parse(j->imported->alloc_tres, arena, &held, NULL) ||
	    mu_hostlist_expand(j->node_list, j->node_count, arena, &names, &count, NULL) || !count)
		return;
	j->alloc = mu_arena_alloc(arena, count * sizeof *j->alloc);
	j->n_alloc = count;
	for (size_t i = 0; i < count; i++) {
		Mu__AllocNode node = MU__ALLOC_NODE__INIT;

		node.node = names[i];
		node.has_cpus = node.has_mem_mib = 1;
		node.cpus = (uint32_t)part_of(mu_tres_get(&held, "cpu"), i, count, 0);
		node.mem_mib = part_of(mu_tres_get(&held, "mem"), i, count, 0);
		j->alloc[i] = mu_arena_dup(arena, &node, sizeof node);
	}
	divide_gres(j, &held, arena);
}

/* ---- records ---- */

struct record {
	uint8_t key[8];
	struct mu_buf value; /* empty: there is none */
};

static void record_done(struct record *r)
{
	mu_buf_free(&r->value);
}

static struct mu_view record_row(const struct record *r)
{
	return (struct mu_view){r->value.data + VIEW_HIST_HEAD, r->value.len - VIEW_HIST_HEAD};
}

static int record_read(struct view_batch *b, uint32_t job, uint32_t number, struct record *r,
		       struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf hold = {0};
	struct mu_view value;

	mu_put_be32(r->key, job);
	mu_put_be32(r->key + 4, number);
	mu_buf_reset(&r->value);
	int found = view__row(b, VIEW_PENDING_HIST, r->key, sizeof r->key, &hold, &value, err);
	if (found > 0 && value.len > VIEW_HIST_HEAD)
		mu_buf_add(&r->value, value.data, value.len);
	return found < 0 ? found : 0;
}

static void record_write(struct view_batch *b, const struct record *r)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf reduced = {0};
	const struct mu_buf *value = &r->value;
	struct pick_job job;

	pick_job(pick_bytes(record_row(r), PB_HistRow_job), &job);
	if (view__purge_has_passed(b->v, MU_KEEP_JOB_DETAILS, job.end_usec)) {
		view__record_reduced((struct mu_view){r->value.data, r->value.len}, &reduced);
		value = &reduced;
	}
	struct mu_view kept = {mu_arena_dup(&b->pending.arena, value->data, value->len), value->len};

	view__index_record(b, &job, job.id, mu_get_be32(r->key + 4), mu_get_be64(r->value.data), true);
	view__put(b->v, b->wb, VIEW_HIST, r->key, sizeof r->key, kept.data, kept.len);
	view__pending_put(b, VIEW_PENDING_HIST, r->key, sizeof r->key, kept, false);
	if (job.end_usec - job.submit_usec > b->life_usec)
		b->life_usec = job.end_usec - job.submit_usec;
}

static int add_steps(struct view_batch *b, struct record *r, const Mu__ImportedRun *run,
		     struct mu_arena *arena, struct mu_err *err)
{
	MU_CLEANUP(mu_map_clear) struct mu_map known = {0};
	Mu__HistRow added = MU__HIST_ROW__INIT;
	struct mu_view row = record_row(r);
	const Mu__HistRow *old =
	    (Mu__HistRow *)mu_pb_unpack(&mu__hist_row__descriptor, row.data, row.len, arena);

	if (!old)
		return mu_fail(err, MU_ECORRUPT, "cannot read the imported record of job %u", run->job->id);
	if (view__purge_has_passed(b->v, MU_KEEP_STEPS, run->job->end_usec))
		return 0;
	for (size_t i = 0; i < old->n_step; i++)
		mu_map_put_u64(&known, old->step[i]->step, old->step[i]);
	added.step = mu_arena_alloc(arena, (run->n_step + 1) * sizeof *added.step);
	for (size_t i = 0; i < run->n_step; i++)
		if (!mu_map_get_u64(&known, run->step[i]->step))
			added.step[added.n_step++] = run->step[i];
	mu_pb_pack(&added.base, &r->value); /* Appending to an encoded message extends its lists. */
	record_write(b, r);
	return 0;
}

static void add_record(struct view_batch *b, struct record *r, const Mu__ImportedRun *run, uint64_t pos,
		       bool superseded, struct mu_arena *arena)
{
	Mu__HistRow row = MU__HIST_ROW__INIT;
	Mu__JobRow *j = row.job = run->job;
	uint8_t *head = mu_buf_grow(&r->value, VIEW_HIST_HEAD);

	mu_put_be64(head, pos);
	mu_put_be64(head + 8, pos);
	head[FLAGS_AT] = superseded ? VIEW_HIST_SUPERSEDED : 0;
	j->has_attempt = j->has_end_pos = 1;
	j->attempt = mu_get_be32(r->key + 4);
	j->end_pos = pos;
	divide_allocation(j, arena);
	row.step = run->step;
	row.n_step = view__purge_has_passed(b->v, MU_KEEP_STEPS, j->end_usec) ? 0 : run->n_step;
	mu_pb_pack(&row.base, &r->value);
	record_write(b, r);
}

static int import_run(struct view_batch *b, const Mu__ImportedRun *run, uint64_t pos, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(record_done) struct record r = {0};
	const Mu__JobRow *j = run->job;
	bool superseded = j->state == JOB_RESIZING;

	for (uint32_t number = VIEW_RECORD_IMPORTED;; number++) {
		struct pick_job old;
		int code = record_read(b, j->id, number, &r, err);

		if (code)
			return code;
		if (!r.value.len)
			break;
		pick_job(pick_bytes(record_row(&r), PB_HistRow_job), &old);
		bool same_start = mu_import_run_start_usec(old.submit_usec, old.start_usec) ==
				  mu_import_run_start_usec(j->submit_usec, j->start_usec);

		if (old.submit_usec == j->submit_usec && same_start)
			return add_steps(b, &r, run, &arena, err);
		if (old.submit_usec != j->submit_usec ? old.submit_usec > j->submit_usec
						      : old.end_usec > j->end_usec) {
			superseded = true;
		} else if (!(r.value.data[FLAGS_AT] & VIEW_HIST_SUPERSEDED)) {
			r.value.data[FLAGS_AT] |= VIEW_HIST_SUPERSEDED;
			record_write(b, &r);
		}
	}
	add_record(b, &r, run, pos, superseded, &arena);
	return 0;
}

/* The event that the cluster's row names as applied in this entry; empty if there is none. */
static struct mu_view applied_import(const struct view_entry *entry)
{
	const struct view_row *row = entry->rows + entry->row_count;

	while (row > entry->rows && row[-1].key.kind != SCH_ROW_CLUSTER)
		row--;
	if (row == entry->rows || pick_number(row[-1].row, PB_ClusterRow_import_pos) != entry->pos)
		return (struct mu_view){0};
	uint64_t index = pick_number(row[-1].row, PB_ClusterRow_import_event);
	for (size_t i = 0; i < entry->part_count; i++)
		if ((entry->parts[i].kind & ~VIEW_PART_PASSED) == VIEW_PART_EVENT && index-- == 0)
			return entry->parts[i].bytes;
	return (struct mu_view){0};
}

int view__imported(struct view_batch *b, const struct view_entry *entry, struct mu_err *err)
{
	struct mu_view bytes = applied_import(entry);
	int code = 0;

	if (!bytes.len)
		return 0;
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__Event *event =
	    (Mu__Event *)mu_pb_unpack(&mu__event__descriptor, bytes.data, bytes.len, &arena);
	if (!event || event->kind_case != MU__EVENT__KIND_JOBS_IMPORTED)
		return mu_fail(err, MU_ECORRUPT, "entry %llu lacks the import that it applied",
			       (unsigned long long)entry->pos);
	for (size_t i = 0; i < event->jobs_imported->n_run && !code; i++)
		code = import_run(b, event->jobs_imported->run[i], entry->pos, err);
	return code;
}
