/* query/store/live.c: keeps the rows in memory and their indexes, and intersects the indexes. */
#include "query/store/live.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/alloc.h"
#include "proto/base/map.h"
#include "proto/value/errand.h"
#include "proto/value/hostlist.h"
#include "proto/value/states.h"
#include "query/store/pick.h"

enum {
	BLOCK_JOBS = 64,
	TERM_BYTES = 1 + 8,
	INDEX_KEY_BYTES = TERM_BYTES + 4,
	NODES_MAX = 1 << 20,
	MARKS_MAX = 32,
};
#define NO_BLOCK UINT32_MAX

/* Changes of one index entry that are not in the tree yet. */
struct mark {
	struct live_term term;
	uint64_t set, clear;
};

struct live_writer {
	uint32_t block;	     /* of MARKS. Neighboring jobs share most of their terms. */
	uint32_t highest_id; /* no job has a higher one */
	size_t mark_count;
	size_t next_mark; /* after the one that changed last */
	struct mark marks[MARKS_MAX];
	struct mu_buf old_terms, new_terms;
};

static bool same_term(struct live_term a, struct live_term b)
{
	return a.value == b.value && a.attribute == b.attribute;
}

struct live_term live_text(enum live_attribute attribute, struct mu_view value)
{
	uint64_t hash = 0xcbf29ce484222325u;		       /* FNV-1a */
	uint8_t fold = attribute == LIVE_NAME ? 'a' - 'A' : 0; /* Names can be searched in any letter case. */

	for (size_t i = 0; i < value.len; i++)
		hash = (hash ^ (value.data[i] | fold)) * 0x100000001b3u;
	return (struct live_term){hash, attribute};
}

struct live_term live_number(enum live_attribute attribute, uint32_t value)
{
	return (struct live_term){value, attribute};
}

enum live_wait live_wait_of(const struct pick_job *job)
{
	if (job->state != JOB_PENDING || !job->priority)
		return LIVE_NOT_QUEUED;
	switch (job->reason) {
	case REASON_BeginTime:
	case REASON_Dependency:
	case REASON_DependencyNeverSatisfied:
	case REASON_Service:
		return LIVE_NOT_QUEUED;
	case REASON_None:
	case REASON_Priority:
	case REASON_Resources:
		return LIVE_WAITS_FOR_NODES;
	default:
		return LIVE_WAITS_OTHERWISE;
	}
}

struct live_term live_queue_term(enum live_wait wait, uint32_t priority)
{
	enum { SIGNIFICANT_BITS = 8 };
	int bits = 32 - __builtin_clz(priority | 1);
	int dropped = bits > SIGNIFICANT_BITS ? bits - SIGNIFICANT_BITS : 0;

	return (struct live_term){(uint64_t)wait << 32 | (UINT32_MAX - (priority >> dropped << dropped)),
				  LIVE_QUEUE};
}

static struct mu_view index_key(uint8_t out[INDEX_KEY_BYTES], struct live_term t, uint32_t block)
{
	out[0] = (uint8_t)t.attribute;
	mu_put_be64(out + 1, t.value);
	mu_put_be32(out + TERM_BYTES, block);
	return (struct mu_view){out, INDEX_KEY_BYTES};
}

static struct mu_view row_key(uint8_t out[1 + SCH_KEY_MAX], uint8_t kind, struct mu_view key)
{
	assert(key.len <= SCH_KEY_MAX);
	out[0] = kind;
	if (key.len)
		memcpy(out + 1, key.data, key.len);
	return (struct mu_view){out, 1 + key.len};
}

/* ---- changes ---- */

static void write_mark(struct live *l, const struct mark *m, uint32_t block)
{
	uint8_t key[INDEX_KEY_BYTES];

	tree_change_bits(&l->jobs, index_key(key, m->term, block), m->set, m->clear);
}

void live_commit(struct live *l)
{
	struct live_writer *w = l->writer;

	while (w && w->mark_count)
		write_mark(l, &w->marks[--w->mark_count], w->block);
}

static bool is_committed(const struct live *l)
{
	return !l->writer || !l->writer->mark_count;
}

static void change_mark(struct mark *m, uint32_t job, bool member)
{
	uint64_t bit = UINT64_C(1) << job % BLOCK_JOBS;

	m->set = member ? m->set | bit : m->set & ~bit;
	m->clear = member ? m->clear & ~bit : m->clear | bit;
}

/* The index of T's mark, or the number of marks. A job mostly has the terms of the one before, in the same order. */
static size_t find_mark(const struct live_writer *w, struct live_term t)
{
	size_t i = 0;

	if (w->next_mark < w->mark_count && same_term(w->marks[w->next_mark].term, t))
		return w->next_mark;
	while (i < w->mark_count && !same_term(w->marks[i].term, t))
		i++;
	return i;
}

static void mark(struct live *l, struct live_term t, uint32_t job, bool member)
{
	struct live_writer *w = l->writer;

	if (w->block != job / BLOCK_JOBS || w->mark_count == MARKS_MAX)
		live_commit(l);
	w->block = job / BLOCK_JOBS;
	size_t i = find_mark(w, t);

	if (i == w->mark_count)
		w->marks[w->mark_count++] = (struct mark){.term = t};
	change_mark(&w->marks[i], job, member);
	w->next_mark = i + 1;
}

static void add_term(struct mu_buf *terms, struct live_term t)
{
	*(struct live_term *)mu_buf_grow(terms, sizeof t) = t;
}

/* All terms of a job but those of its nodes. They cover what answer_wants_job accepts. */
static void job_terms(const struct pick_job *job, struct mu_buf *out)
{
	struct mu_view rest = job->spec, name = {0};
	struct pick field;

	add_term(out, live_number(LIVE_UID, job->uid));
	add_term(out, live_text(LIVE_USER, job->user));
	add_term(out, live_text(LIVE_ACCOUNT, job->account));
	add_term(out, live_text(LIVE_QOS, job->qos));
	add_term(out, live_text(LIVE_PARTITION, job->partition));
	_Static_assert(PB_JobSpec_name < PB_JobSpec_partition, "the walk ends after the partitions");
	while (pick_next(&rest, &field) && field.number <= PB_JobSpec_partition)
		if (field.number == PB_JobSpec_name && !name.data)
			name = field.bytes;
		else if (field.number == PB_JobSpec_partition && field.type == 2 && job->state == JOB_PENDING)
			add_term(out, live_text(LIVE_PARTITION, field.bytes));
	add_term(out, live_text(LIVE_NAME, name));
	add_term(out, live_number(LIVE_STATE, job->state));
	if (job->special_exit && job->state == JOB_PENDING)
		add_term(out, live_number(LIVE_STATE, JOB_SPECIAL_EXIT));
	if (job->expediting)
		add_term(out, live_number(LIVE_STATE, JOB_EXPEDITING));
	if (mu_job_configures(job->state, job->errands))
		add_term(out, live_number(LIVE_STATE, JOB_CONFIGURING));
	if (job->array_job)
		add_term(out, live_number(LIVE_ARRAY, job->array_job));
	if (job->state == JOB_PENDING && job->is_planned)
		add_term(out, live_number(LIVE_PLANNED, 1));
	if (live_wait_of(job) != LIVE_NOT_QUEUED)
		add_term(out, live_queue_term(live_wait_of(job), job->priority));
}

/* Marks the terms of TERMS that OTHERS lacks. */
static void mark_missing(struct live *l, const struct mu_buf *terms, const struct mu_buf *others,
			 uint32_t job, bool member)
{
	const struct live_term *term = (const struct live_term *)terms->data;
	const struct live_term *other = (const struct live_term *)others->data;
	size_t count = terms->len / sizeof *term, other_count = others->len / sizeof *other;

	for (size_t i = 0; i < count; i++) {
		size_t k = 0;
		while (k < other_count && !same_term(term[i], other[k]))
			k++;
		if (k == other_count)
			mark(l, term[i], job, member);
	}
}

static void mark_nodes(struct live *l, struct mu_view list, uint32_t job, bool member)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	char **names;
	size_t count;

	if (!list.len)
		return;
	const char *text = mu_arena_printf(&arena, "%.*s", (int)list.len, (const char *)list.data);
	if (mu_hostlist_expand(text, NODES_MAX, &arena, &names, &count, NULL))
		return;
	for (size_t i = 0; i < count; i++) {
		struct mu_view name = {(uint8_t *)names[i], strlen(names[i])};
		struct mark m = {.term = live_text(LIVE_NODE, name)};

		change_mark(&m, job, member);
		write_mark(l, &m, job / BLOCK_JOBS);
	}
}

/* WAS is NULL for a new job, and IS for one that is purged. */
static void reindex(struct live *l, uint32_t id, const struct pick_job *was, const struct pick_job *is)
{
	struct live_writer *w = l->writer;
	struct mu_view old_nodes = {0}, new_nodes = {0};

	mu_buf_reset(&w->old_terms);
	mu_buf_reset(&w->new_terms);
	if (was) {
		job_terms(was, &w->old_terms);
		old_nodes = was->node_list;
	}
	if (is) {
		job_terms(is, &w->new_terms);
		new_nodes = is->node_list;
	}
	mark_missing(l, &w->old_terms, &w->new_terms, id, false);
	mark_missing(l, &w->new_terms, &w->old_terms, id, true);
	if (old_nodes.len == new_nodes.len &&
	    (!new_nodes.len || memcmp(old_nodes.data, new_nodes.data, new_nodes.len) == 0))
		return;
	mark_nodes(l, old_nodes, id, false);
	mark_nodes(l, new_nodes, id, true);
}

static struct live_writer *writer_new(const struct live *l)
{
	const uint8_t kind = SCH_ROW_JOB;
	struct live_writer *w = mu_calloc(1, sizeof *w);
	struct tree_item first;

	if (tree_first(&l->rows, (struct mu_view){&kind, 1}, &first) && first.key.data[0] == kind)
		w->highest_id = UINT32_MAX;
	return w;
}

/* ROW is empty for a job that is purged. */
static void put_job(struct live *l, struct mu_view key, struct mu_view row)
{
	uint8_t full[1 + SCH_KEY_MAX];
	uint32_t id = mu_get_be32(key.data);
	struct pick_job was, is;
	struct mu_view before = {0};

	if (!l->writer)
		l->writer = writer_new(l);
	if (id > l->writer->highest_id)
		l->writer->highest_id = id;
	else if (live_get(l, SCH_ROW_JOB, key, &before))
		pick_job(before, &was);
	pick_job(row, &is);
	const struct pick_job *old_entry = before.len ? &was : NULL;
	const struct pick_job *new_entry = row.len ? &is : NULL;

	reindex(l, id, old_entry, new_entry);
	if (!row.len)
		tree_remove(&l->rows, row_key(full, SCH_ROW_JOB, key));
	else
		tree_put_bytes(&l->rows, row_key(full, SCH_ROW_JOB, key), row);
}

bool live_holds(uint8_t kind)
{
	return kind != SCH_ROW_ANSWER;
}

void live_put(struct live *l, uint8_t kind, struct mu_view key, struct mu_view row, bool gone)
{
	uint8_t full[1 + SCH_KEY_MAX];

	if (!live_holds(kind))
		return;
	if (kind == SCH_ROW_JOB && key.len == 4)
		put_job(l, key, gone ? (struct mu_view){0} : row);
	else if (gone)
		tree_remove(&l->rows, row_key(full, kind, key));
	else
		tree_put_bytes(&l->rows, row_key(full, kind, key), row);
}

struct live live_snapshot(const struct live *l)
{
	assert(is_committed(l));
	return (struct live){tree_snapshot(&l->rows), tree_snapshot(&l->jobs), l->pos, l->time_usec, NULL};
}

static void writer_free(struct live_writer *w)
{
	if (!w)
		return;
	mu_buf_free(&w->old_terms);
	mu_buf_free(&w->new_terms);
	free(w);
}

void live_done(struct live *l)
{
	tree_done(&l->rows);
	tree_done(&l->jobs);
	writer_free(l->writer);
	l->writer = NULL;
}

/* ---- reading ---- */

bool live_get(const struct live *l, uint8_t kind, struct mu_view key, struct mu_view *ret)
{
	uint8_t full[1 + SCH_KEY_MAX];
	struct tree_item item;

	if (!tree_get(&l->rows, row_key(full, kind, key), &item))
		return false;
	*ret = item.bytes;
	return true;
}

struct row_walk {
	struct mu_view prefix, after; /* with the kind in front */
	live_sink sink;
	void *arg;
	struct mu_err *err;
	int code;
};

static bool starts_with(struct mu_view key, struct mu_view prefix)
{
	return key.len >= prefix.len && memcmp(key.data, prefix.data, prefix.len) == 0;
}

static int visit_row(void *arg, const struct tree_item *item)
{
	struct row_walk *w = arg;

	if (!starts_with(item->key, w->prefix))
		return 1;
	if (w->after.len > 1 && item->key.len == w->after.len && starts_with(item->key, w->after))
		return 0;
	w->code =
	    w->sink(w->arg, (struct mu_view){item->key.data + 1, item->key.len - 1}, item->bytes, w->err);
	return w->code;
}

int live_each(const struct live *l, uint8_t kind, struct mu_view prefix, struct mu_view after, live_sink sink,
	      void *arg, struct mu_err *err)
{
	uint8_t prefix_key[1 + SCH_KEY_MAX], after_key[1 + SCH_KEY_MAX];
	struct row_walk w = {
	    row_key(prefix_key, kind, prefix), row_key(after_key, kind, after), sink, arg, err, 0};

	(void)tree_walk(&l->rows, after.len ? w.after : w.prefix, visit_row, &w);
	return w.code;
}

/* A term's next block, and the jobs in it. */
struct cursor {
	uint32_t block;
	uint64_t jobs;
	bool valid;
};

/* The first block from FROM on in which FILTER has jobs. Each term is searched only once it is passed. */
static uint32_t seek(const struct live *l, const struct live_filter *filter, struct cursor *cursors,
		     uint32_t from, uint64_t *ret_jobs)
{
	uint32_t first = NO_BLOCK;
	uint64_t jobs = 0;

	for (size_t i = 0; i < filter->count; i++) {
		struct cursor *c = &cursors[i];
		if (!c->valid || c->block < from) {
			uint8_t key[INDEX_KEY_BYTES];
			struct tree_item item;
			*c = (struct cursor){NO_BLOCK, 0, true};
			if (tree_first(&l->jobs, index_key(key, filter->terms[i], from), &item) &&
			    memcmp(item.key.data, key, TERM_BYTES) == 0)
				*c = (struct cursor){mu_get_be32(item.key.data + TERM_BYTES), item.number,
						     true};
		}
		if (c->block <= first)
			jobs = c->block == first ? jobs | c->jobs : c->jobs;
		first = c->block < first ? c->block : first;
	}
	*ret_jobs = jobs;
	return first;
}

bool live_next_term(const struct live *l, struct live_term *term)
{
	uint8_t key[INDEX_KEY_BYTES];
	struct tree_item item;

	if (!tree_first(&l->jobs, index_key(key, *term, 0), &item) || item.key.data[0] != term->attribute)
		return false;
	term->value = mu_get_be64(item.key.data + 1);
	return true;
}

struct block_walk {
	const struct live *live;
	uint32_t after;
	uint32_t block;
	uint64_t jobs; /* not visited yet */
	live_sink sink;
	void *arg;
	struct mu_err *err;
	int code;
};

static int visit_block_row(void *arg, const struct tree_item *item)
{
	struct block_walk *w = arg;
	struct mu_view key = {item->key.data + 1, item->key.len - 1};

	if (item->key.data[0] != SCH_ROW_JOB || key.len != 4 ||
	    mu_get_be32(key.data) / BLOCK_JOBS != w->block)
		return 1;
	uint64_t bit = UINT64_C(1) << mu_get_be32(key.data) % BLOCK_JOBS;
	if (w->jobs & bit)
		w->code = w->sink(w->arg, key, item->bytes, w->err);
	w->jobs &= ~bit;
	return w->code || !w->jobs;
}

/* One walk from the first job to the last passes at most a block's rows, and is cheaper than a search for each. */
static int visit_jobs(void *arg, uint32_t first_id, uint64_t jobs)
{
	struct block_walk *w = arg;
	uint8_t first[5] = {SCH_ROW_JOB};

	w->block = first_id / BLOCK_JOBS;
	w->jobs = jobs;
	if (w->block == w->after / BLOCK_JOBS)
		w->jobs &= ~UINT64_C(1) << w->after % BLOCK_JOBS;
	if (!w->jobs)
		return 0;
	mu_put_be32(first + 1, first_id + (uint32_t)__builtin_ctzll(w->jobs));
	(void)tree_walk(&w->live->rows, (struct mu_view){first, sizeof first}, visit_block_row, w);
	return w->code;
}

int live_each_job(const struct live *l, const struct live_filter *filters, size_t count, uint32_t after,
		  live_sink sink, void *arg, struct mu_err *err)
{
	struct block_walk w = {.live = l, .after = after, .sink = sink, .arg = arg, .err = err};

	return live_each_block(l, filters, count, after, visit_jobs, &w);
}

/* A leapfrog join: each filter in turn moves on to its next block, until all have the same one. The cost
 * follows the filter with the fewest blocks. */
int live_each_block(const struct live *l, const struct live_filter *filters, size_t count, uint32_t from_id,
		    live_block_sink sink, void *arg)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct cursor **cursors = (struct cursor **)mu_arena_alloc(&arena, count * sizeof(struct cursor *));
	uint32_t block = from_id / BLOCK_JOBS;
	uint64_t common = UINT64_MAX;
	size_t agreed = 0;

	assert(count > 0 && is_committed(l));
	for (size_t i = 0; i < count; i++)
		cursors[i] = mu_arena_alloc(&arena, (filters[i].count + 1) * sizeof(struct cursor));
	for (size_t i = 0;; i = (i + 1) % count) {
		uint64_t jobs;
		uint32_t next = seek(l, &filters[i], cursors[i], block, &jobs);
		if (next == NO_BLOCK)
			return 0;
		common = next == block ? common & jobs : jobs;
		agreed = next == block ? agreed + 1 : 1;
		block = next;
		if (agreed < count)
			continue;
		int code = sink(arg, block++ * BLOCK_JOBS, common);
		if (code)
			return code;
		common = UINT64_MAX;
		agreed = 0;
	}
}
