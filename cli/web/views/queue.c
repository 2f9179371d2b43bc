/* cli/web/views/queue.c: see queue.h. Of each job only its sort key and its packed row are kept. */
#include "cli/web/views/queue.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>

#include "cli/args/filter.h"
#include "cli/client/ask.h"
#include "cli/client/query_fields.h"
#include "cli/format/array.h"
#include "cli/format/column.h"
#include "cli/web/views/common.h"
#include "cli/web/views/gpu_use.h"
#include "cli/web/views/job_json.h"
#include "proto/base/map.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"

enum { LIMIT_DEFAULT = 100, LIMIT_MAX = 1000 };
enum order { BY_STATE, BY_ID, BY_PRIORITY, BY_SUBMIT, BY_CPUS, ORDERS };

static const char *const order_names[ORDERS] = {"state", "id", "priority", "submit", "cpus"};

struct entry {
	int64_t key;
	uint32_t id;
	struct mu_view row;
};

struct queue {
	struct web_request *request;
	const char *search, *reason;
	struct cli_job_id search_id;
	bool search_is_id;
	enum order order;
	bool descending;
	bool ended;		 /* list ended jobs, from accounting records */
	struct mu_arena scratch; /* of one row */
	struct mu_buf entries;
	struct mu_map reasons; /* reason -> uint64_t count of pending jobs */
	uint64_t running, pending;
	bool malformed;
};

static void queue_done(struct queue *q)
{
	mu_arena_free(&q->scratch);
	mu_buf_free(&q->entries);
	mu_map_clear(&q->reasons);
}

static int read_order(struct queue *q)
{
	const char *text = web_query(q->request, "sort");

	if (!text)
		return 0;
	q->descending = *text == '-';
	for (q->order = 0; q->order < ORDERS; q->order++)
		if (strcasecmp(text + q->descending, order_names[q->order]) == 0)
			return 0;
	return mu_fail(&q->request->err, MU_EINVAL,
		       "Invalid sort: \"%.64s\"; expected state, id, priority, submit or cpus", text);
}

static int64_t sort_key(enum order order, const Mu__JobRow *job)
{
	switch (order) {
	case BY_ID:
		return cli_job_family(job);
	case BY_PRIORITY:
		return job->priority;
	case BY_SUBMIT:
		return job->submit_usec;
	case BY_CPUS:
		return job->cpus_total;
	default: /* pending jobs by priority, then the others by latest start */
		return job->state == JOB_PENDING ? INT64_MIN / 2 - job->priority : -job->start_usec;
	}
}

static int compare_entries(const void *left, const void *right)
{
	const struct entry *a = left;
	const struct entry *b = right;

	if (a->key != b->key)
		return a->key < b->key ? -1 : 1;
	return (a->id > b->id) - (a->id < b->id);
}

static bool matches_search(const struct queue *q, const Mu__JobRow *job)
{
	const char *name = cli_job_spec(job)->name;

	return !q->search || (name && strcasestr(name, q->search)) ||
	       (q->search_is_id && cli_id_names(&q->search_id, job));
}

static void count_job(struct queue *q, const Mu__JobRow *job)
{
	q->running += job->state == JOB_RUNNING;
	if (job->state != JOB_PENDING)
		return;
	uint64_t *count = mu_map_get_u64(&q->reasons, job->reason);
	if (!count) {
		count = mu_arena_alloc(&q->request->arena, sizeof *count);
		mu_map_put_u64(&q->reasons, job->reason, count);
	}
	uint64_t jobs = view_job_count(&q->request->cli, job);
	*count += jobs;
	q->pending += jobs;
}

static const Mu__JobRow *unpack_job(struct queue *q, struct mu_view row)
{
	mu_arena_reset(&q->scratch);
	if (q->ended) {
		const Mu__HistRow *record = (const Mu__HistRow *)mu_pb_unpack(&mu__hist_row__descriptor,
									      row.data, row.len, &q->scratch);

		return record ? record->job : NULL;
	}
	return (const Mu__JobRow *)mu_pb_unpack(&mu__job_row__descriptor, row.data, row.len, &q->scratch);
}

static void take_job(void *arg, struct mu_view row)
{
	struct queue *q = arg;
	const Mu__JobRow *job = unpack_job(q, row);

	q->malformed = q->malformed || !job;
	if (!job || !matches_search(q, job))
		return;
	if (q->ended && !mu_job_state_ended(job->state))
		return;
	count_job(q, job);
	if (q->reason &&
	    (job->state != JOB_PENDING || strcasecmp(q->reason, mu_job_reason_word(job->reason)) != 0))
		return;
	int64_t key = q->ended ? -job->end_usec : sort_key(q->order, job);
	struct entry entry = {q->descending ? -key : key,
			      job->id,
			      {mu_arena_dup(&q->request->arena, row.data, row.len), row.len}};
	mu_buf_add(&q->entries, &entry, sizeof entry);
}

static int make_query(struct web_request *r, Mu__Query *query)
{
	const char *states = web_query(r, "state");

	*query = view_query(MU__WHAT__WHAT_JOBS);
	view_filter_users(r, query);
	query->account = view_list(r, "account", &query->n_account);
	query->partition = view_list(r, "partition", &query->n_partition);
	query->node = view_list(r, "node", &query->n_node);
	query->has_slim = query->slim = query->has_skip_hidden = 1;
	query->skip_hidden = !query->n_partition;
	query->has_with_quotas = query->with_quotas = 1;
	query->has_with_starts = query->with_starts = true;
	cli_job_fields_add(query, view_job_label_fields, &r->arena);
	cli_job_fields_add(query, view_job_summary_fields, &r->arena);
	if (!states)
		view_query_active_jobs(r, query);
	else if (cli_filter_states(&r->cli, states, query, &r->err))
		return r->err.code = MU_EINVAL;
	return 0;
}

static void write_reasons(struct mu_json *j, const struct mu_map *reasons)
{
	uint64_t reason = 0;

	json_array(j, "reasons");
	for (const uint64_t *count = mu_map_next_u64(reasons, 0, &reason); count;
	     count = mu_map_next_u64(reasons, reason + 1, &reason)) {
		json_object(j, NULL);
		json_text(j, "reason", mu_job_reason_word((uint32_t)reason));
		json_unsigned(j, "count", *count);
		json_object_end(j);
	}
	json_array_end(j);
}

static struct view_gpu_use find_gpu_use(struct queue *q, const struct entry *entries, size_t count)
{
	uint32_t ids[LIMIT_MAX] = {0};
	size_t asked = 0;

	for (size_t i = 0; i < count && !q->ended; i++) {
		const Mu__JobRow *job = unpack_job(q, entries[i].row);

		if (job->state == JOB_RUNNING && view_job_gpus(job))
			ids[asked++] = job->id;
	}
	return view_gpu_use_of_jobs(q->request, ids, asked);
}

static void write_page(struct queue *q, size_t offset, size_t limit)
{
	struct entry *entries = (struct entry *)q->entries.data;
	size_t count = q->entries.len / sizeof *entries;

	if (count)
		qsort(entries, count, sizeof *entries, compare_entries);
	if (offset >= count) /* the queue has shrunk: show its last page */
		offset = count ? (count - 1) / limit * limit : 0;
	struct view_gpu_use use = {0};

	if (count)
		use = find_gpu_use(q, entries + offset, MIN(count - offset, limit));
	struct mu_json j = view_reply(q->request);
	json_unsigned(&j, "total", count);
	json_unsigned(&j, "offset", offset);
	json_unsigned(&j, "running", q->running);
	json_unsigned(&j, "pending", q->pending);
	write_reasons(&j, &q->reasons);
	json_array(&j, "jobs");
	for (size_t i = offset; i < count && i < offset + limit; i++) {
		json_object(&j, NULL);
		view_job_summary(&j, unpack_job(q, entries[i].row), q->request->cli.now_usec);
		view_gpu_use_json(&j, &use, entries[i].id, NULL);
		json_object_end(&j);
	}
	json_array_end(&j);
}

static int list_jobs(struct web_request *r, Mu__Query *query)
{
	MU_CLEANUP(queue_done) struct queue q = {.request = r, .ended = query->what == MU__WHAT__WHAT_ACCT};
	int64_t offset = 0;
	int64_t limit = LIMIT_DEFAULT;

	q.search = web_query(r, "search");
	q.search_is_id = q.search && !cli_job_id_parse(&r->arena, q.search, &q.search_id, NULL);
	q.reason = web_query(r, "reason");
	if (view_number(r, "offset", 0, INT32_MAX, &offset) ||
	    view_number(r, "limit", 1, LIMIT_MAX, &limit) || read_order(&q) ||
	    cli_query(&r->cli, query, take_job, &q, &r->err))
		return r->err.code;
	if (q.malformed)
		return mu_fail(&r->err, MU_EPROTO, "Malformed row in the controller's reply");
	write_page(&q, (size_t)offset, (size_t)limit);
	return 0;
}

int view_queue(struct web_request *r)
{
	Mu__Query query;

	return make_query(r, &query) ? r->err.code : list_jobs(r, &query);
}

int view_ended_jobs(struct web_request *r)
{
	struct view_period period = {0};

	if (view_period(r, &period))
		return r->err.code;
	Mu__Query query = view_query_period(MU__WHAT__WHAT_ACCT, period);
	uint32_t uid = r->caller.uid;
	query.uid = &uid;
	query.n_uid = 1;
	return list_jobs(r, &query);
}
