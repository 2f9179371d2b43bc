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
#include "cli/history/job_group.h"
#include "cli/history/services.h"
#include "cli/web/views/chart.h"
#include "cli/web/views/common.h"
#include "cli/web/views/gpu_use.h"
#include "cli/web/views/job_json.h"
#include "cli/web/views/search.h"
#include "proto/base/map.h"
#include "proto/schema/pb.h"
#include "proto/value/hostlist.h"
#include "proto/value/service.h"
#include "proto/value/states.h"

enum { LIMIT_DEFAULT = 100, LIMIT_MAX = 1000, JOB_NODES_MAX = 1000000, NAMED_NODES_MAX = 1000 };
enum order { BY_STATE, BY_ID, BY_PRIORITY, BY_SUBMIT, BY_CPUS, BY_GPUS, BY_IDLE, BY_IDLE_TIME, ORDERS };

static const char *const order_names[ORDERS] = {"state", "id",	 "priority", "submit",
						"cpus",	 "gpus", "idle",     "idle_time"};

/* The tasks of an array, or the replicas of a service. */
struct group {
	struct job_group counts;
	uint64_t gpus;	     /* of its running jobs */
	struct mu_buf nodes; /* their host lists, joined */
	size_t entry;
	bool is_recounted; /* from the accounting records, because the listing has only a part of it */
};

/* A group is shown by the row of the highest rank. A pending job has the reason and the next start. */
enum rank { RANK_NONE, RANK_STARTED, RANK_HELD, RANK_PENDING, RANK_PLANNED, RANK_SERVICE };

struct entry {
	int64_t key;
	uint32_t id;
	struct mu_view row;
	struct group *group; /* if the entry stands for an array or a service */
	enum rank rank;
	int64_t tie_key; /* of two rows of one rank, that with the lower key shows the group */
};

/* A running job, for the orders by idle GPUs. */
struct holder {
	uint32_t id;
	size_t entry;
};

struct queue {
	struct web_request *request;
	struct view_search search;
	const char *reason;
	uint32_t family; /* only the jobs of this array or service; 0: all */
	enum order order;
	bool descending;
	bool ended; /* list ended jobs, from accounting records */
	bool groups, only_failed, failures_first;
	struct mu_arena scratch; /* of one row */
	struct mu_buf entries, holders;
	struct mu_map group_of; /* ID of an array or service -> struct group */
	struct mu_map reasons;	/* reason -> uint64_t count of pending jobs */
	size_t unfinished;	/* with ended: so many entries came from the queue */
	uint64_t running, pending;
	struct mu_map silent;	 /* the names of nodes that do not respond */
	struct mu_map borrowing; /* ID of a listed job -> bool, if quotas count it */
	struct mu_buf troubled;	 /* the packed rows of services in trouble, as struct mu_view */
	bool malformed;
};

static void queue_done(struct queue *q)
{
	uint64_t id = 0;

	for (struct group *group = mu_map_next_u64(&q->group_of, 0, &id); group;
	     group = mu_map_next_u64(&q->group_of, id + 1, &id)) {
		job_group_done(&group->counts);
		mu_buf_free(&group->nodes);
	}
	view_search_done(&q->search);
	mu_arena_free(&q->scratch);
	mu_buf_free(&q->entries);
	mu_buf_free(&q->holders);
	mu_buf_free(&q->troubled);
	mu_map_clear(&q->group_of);
	mu_map_clear(&q->reasons);
	mu_map_clear(&q->silent);
	mu_map_clear(&q->borrowing);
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
	return mu_fail(
	    &q->request->err, MU_EINVAL,
	    "Invalid sort: \"%.64s\"; expected state, id, priority, submit, cpus, gpus, idle or idle_time",
	    text);
}

static bool is_by_idle_gpus(const struct queue *q)
{
	return q->order == BY_IDLE || q->order == BY_IDLE_TIME;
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
	case BY_GPUS:
		return (int64_t)view_job_gpus(job);
	case BY_IDLE: /* see add_idle_gpus */
	case BY_IDLE_TIME:
		return 0;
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

static void count_job(struct queue *q, const Mu__JobRow *job)
{
	q->running += job->state == JOB_RUNNING;
	if (job->state != JOB_PENDING || job->service)
		return;
	uint64_t *count = mu_map_get_u64(&q->reasons, job->reason);
	if (!count) {
		count = mu_arena_alloc(&q->request->arena, sizeof *count);
		mu_map_put_u64(&q->reasons, job->reason, count);
	}
	uint64_t jobs = view_job_tasks(job);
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

static uint32_t family_of(const Mu__JobRow *job)
{
	return job->replica ? job->replica->service : cli_job_family(job);
}

/* The index of the entry for JOB, which is new unless its group has one. */
static size_t entry_of(struct queue *q, const Mu__JobRow *job)
{
	const struct group *known = mu_map_get_u64(&q->group_of, family_of(job));
	size_t index = q->entries.len / sizeof(struct entry);
	struct entry entry = {0};

	if (known)
		return known->entry;
	if (q->groups && (job->array_job || job->replica || job->service)) {
		entry.group =
		    mu_arena_dup(&q->request->arena, &(struct group){.entry = index}, sizeof *entry.group);
		mu_map_put_u64(&q->group_of, family_of(job), entry.group);
	}
	mu_buf_add(&q->entries, &entry, sizeof entry);
	return index;
}

static enum rank rank_of(const Mu__JobRow *job)
{
	if (job->service)
		return RANK_SERVICE;
	if (job->state != JOB_PENDING)
		return RANK_STARTED;
	if (!job->priority)
		return RANK_HELD;
	return job->plan_start_usec ? RANK_PLANNED : RANK_PENDING;
}

/* The latest comes first. */
static int64_t ended_key(const struct queue *q, const Mu__JobRow *job)
{
	return q->failures_first && job_has_failed(job) ? INT64_MIN / 2 - job->end_usec : -job->end_usec;
}

static bool is_selected(const struct queue *q, const Mu__JobRow *job)
{
	if (q->family && (family_of(job) != q->family || job->service))
		return false;
	if ((q->ended && !mu_job_state_ended(job->state)) || (q->only_failed && !job_has_failed(job)))
		return false;
	return view_search_matches(&q->search, job);
}

static void note_troubled_service(struct queue *q, const Mu__JobRow *job, struct mu_view row)
{
	bool has_condition = job->service && job->service->condition_usec && job->state == JOB_PENDING;

	if (!has_condition || q->ended || q->troubled.len / sizeof row >= LIMIT_MAX ||
	    !cli_service_is_in_trouble(job, job->service->condition, q->request->cli.now_usec))
		return;
	row.data = mu_arena_dup(&q->request->arena, row.data, row.len);
	mu_buf_add(&q->troubled, &row, sizeof row);
}

static bool holds_nodes(const Mu__JobRow *job)
{
	return job->state != JOB_PENDING && !mu_job_state_ended(job->state) && job->node_list;
}

static void take_job(void *arg, struct mu_view row)
{
	struct queue *q = arg;
	const Mu__JobRow *job = unpack_job(q, row);

	q->malformed = q->malformed || !job;
	if (!job || !is_selected(q, job))
		return;
	count_job(q, job);
	note_troubled_service(q, job, row);
	if (q->reason &&
	    (job->state != JOB_PENDING || strcasecmp(q->reason, mu_job_reason_word(job->reason)) != 0))
		return;
	int64_t key = q->ended ? ended_key(q, job) : sort_key(q->order, job);
	struct holder holder = {job->id, entry_of(q, job)};
	struct entry *entry = (struct entry *)q->entries.data + holder.entry;
	struct group *group = entry->group;
	enum rank rank = rank_of(job);
	int64_t tie_key = rank == RANK_PLANNED ? job->plan_start_usec : key;

	if (is_by_idle_gpus(q) && job->state == JOB_RUNNING)
		mu_buf_add(&q->holders, &holder, sizeof holder);
	if (group && !job->service)
		job_group_add(&group->counts, job);
	if (group && holds_nodes(job)) {
		group->gpus += view_job_gpus(job);
		mu_buf_printf(&group->nodes, "%s%s", group->nodes.len ? "," : "", job->node_list);
	}
	if (holder.entry < q->unfinished)
		return;
	if (rank > entry->rank || (rank == entry->rank && tie_key < entry->tie_key)) {
		row.data = mu_arena_dup(&q->request->arena, row.data, row.len);
		*entry = (struct entry){key, job->id, row, group, rank, tie_key};
	}
	if (group && group->gpus && q->order == BY_GPUS)
		entry->key = (int64_t)group->gpus;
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
	query->skip_hidden = !query->n_partition && !query->n_user && !web_query(r, "job");
	query->has_with_starts = query->with_starts = true;
	cli_job_fields_add(query, view_job_label_fields, &r->arena);
	cli_job_fields_add(query, view_job_summary_fields, &r->arena);
	query->has_without_services = query->without_services = states != NULL;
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

static void take_borrowing(void *arg, struct mu_view row)
{
	struct queue *q = arg;
	const Mu__JobRow *job = unpack_job(q, row);

	if (job && job->has_borrowing)
		mu_map_put_u64(&q->borrowing, job->id,
			       mu_arena_dup(&q->request->arena, &(bool){job->borrowing}, sizeof(bool)));
}

/* A controller works out the quotas anew for each part of a long listing, so only the jobs of ENTRIES are asked about. */
static int find_borrowing(struct queue *q, const struct entry *entries, size_t count)
{
	Mu__Query query = view_query(MU__WHAT__WHAT_JOBS);
	uint32_t ids[LIMIT_MAX] = {0};

	if (web_query_flag(q->request, "without_borrowing"))
		return 0;
	query.job = ids;
	for (size_t i = 0; i < count && !q->ended; i++)
		if (!entries[i].group && entries[i].rank == RANK_STARTED)
			ids[query.n_job++] = entries[i].id;
	query.has_slim = query.slim = query.has_with_quotas = query.with_quotas = true;
	cli_job_fields_add(&query, "account", &q->request->arena);
	struct mu_err err = {0};
	int code = query.n_job ? cli_query(&q->request->cli, &query, take_borrowing, q, &err) : 0;

	return code && code != MU_EJOBID ? mu_fail(&q->request->err, code, "%s", err.text) : 0;
}

/* Adds the idle GPUs of its jobs, or their idle seconds, to the key of each entry. Returns how many jobs have any. */
static size_t add_idle_gpus(struct queue *q)
{
	const struct holder *holders = (const struct holder *)q->holders.data;
	struct entry *entries = (struct entry *)q->entries.data;
	size_t count = q->holders.len / sizeof *holders, idle_jobs = 0;
	uint32_t *ids = mu_arena_alloc(&q->request->arena, (count + 1) * sizeof *ids);

	for (size_t i = 0; i < count; i++)
		ids[i] = holders[i].id;
	struct view_gpu_use use = view_gpu_use_of_jobs(q->request, ids, count);

	for (size_t i = 0, next = 0; entries && i < count && next < use.count; i++) {
		if (use.item[next]->job != ids[i])
			continue;
		int64_t gpus = use.item[next]->idle, sec = use.item[next]->idle_sec;

		entries[holders[i].entry].key += q->order == BY_IDLE_TIME ? gpus * sec : gpus;
		idle_jobs += gpus > 0;
		next++;
	}
	return idle_jobs;
}

static void recount_task(void *arg, const Mu__JobRow *task)
{
	struct group *group = mu_map_get_u64(&((struct queue *)arg)->group_of, task->array_job);

	if (group && group->is_recounted)
		job_group_add(&group->counts, task);
}

/* An array's row counts all its tasks, also those that have left the queue or lie outside the period. */
static int complete_arrays(struct queue *q, const struct entry *entries, size_t count)
{
	uint32_t ids[LIMIT_MAX] = {0};
	size_t asked = 0;

	for (size_t i = 0; i < count; i++) {
		struct group *group = entries[i].group;
		const Mu__JobRow *job = group ? unpack_job(q, entries[i].row) : NULL;

		if (!job || !job->array_job || job_group_size(&group->counts) == view_array_size(job))
			continue;
		job_group_done(&group->counts);
		group->counts = (struct job_group){0};
		group->is_recounted = true;
		ids[asked++] = job->array_job;
	}
	return job_group_read_tasks(&q->request->cli, ids, asked, recount_task, q, &q->request->err);
}

/* The nodes that the jobs of ENTRY hold, in ARENA. JOB is its row. A group can have a node several times. */
static size_t held_nodes(const struct entry *entry, const Mu__JobRow *job, struct mu_arena *arena,
			 char ***ret_names)
{
	const char *list = holds_nodes(job) ? job->node_list : NULL;
	size_t count = 0;

	if (entry->group)
		list = (const char *)entry->group->nodes.data;
	if (!list || mu_hostlist_expand(list, JOB_NODES_MAX, arena, ret_names, &count, NULL))
		return 0;
	return count;
}

/* Fills q->silent for the jobs of ENTRIES. It stays empty if the caller may not see the nodes. */
static void find_silent_nodes(struct queue *q, const struct entry *entries, size_t count)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf asked = {0};
	Mu__Query query = view_query(MU__WHAT__WHAT_NODES);
	Mu__NodeRow **nodes = NULL;
	size_t total = 0;

	for (size_t i = 0; i < count && !q->ended && total <= NAMED_NODES_MAX; i++) {
		char **names = NULL;
		size_t held =
		    held_nodes(&entries[i], unpack_job(q, entries[i].row), &q->request->arena, &names);

		if (held)
			mu_buf_add(&asked, (const void *)names, held * sizeof *names);
		total += held;
	}
	if (total <= NAMED_NODES_MAX) {
		query.node = (char **)asked.data;
		query.n_node = total;
	}
	if (!total || cli_query_all(&q->request->cli, &query, &mu__node_row__descriptor, (void ***)&nodes,
				    &total, &(struct mu_err){0}))
		return;
	for (size_t i = 0; i < total; i++)
		if (nodes[i]->flags & NODE_FLAG_NO_RESPOND && chart_outage_kind(nodes[i]) == CHART_DOWN)
			mu_map_put_str(&q->silent, nodes[i]->name, nodes[i]);
}

static void write_silent_nodes(struct mu_json *j, struct queue *q, const struct entry *entry,
			       const Mu__JobRow *job)
{
	MU_CLEANUP(mu_map_clear) struct mu_map silent = {0};
	char **names = NULL;
	size_t count = q->silent.count ? held_nodes(entry, job, &q->scratch, &names) : 0;

	for (size_t i = 0; i < count; i++)
		if (mu_map_get_str(&q->silent, names[i]))
			mu_map_put_str(&silent, names[i], names[i]);
	if (silent.count)
		json_unsigned(j, "nodes_not_responding", silent.count);
}

static void write_job(struct mu_json *j, struct queue *q, const struct entry *entry,
		      const struct view_gpu_use *use)
{
	const Mu__JobRow *job = unpack_job(q, entry->row);
	const bool *borrowing = mu_map_get_u64(&q->borrowing, entry->id);

	json_object(j, NULL);
	view_job_summary(j, job, q->request->cli.now_usec);
	if (borrowing)
		json_bool(j, "borrowing", *borrowing);
	if (job->state == JOB_RUNNING)
		view_job_deadline(j, job, q->request->cli.now_usec);
	write_silent_nodes(j, q, entry, job);
	if (q->order == BY_IDLE)
		json_number(j, "gpus_idle", llabs(entry->key));
	if (entry->group)
		view_job_group(j, &entry->group->counts, entry->group->gpus, job);
	else
		view_gpu_use_json(j, use, entry->id, NULL);
	json_object_end(j);
}

static void write_troubled_services(struct mu_json *j, struct queue *q)
{
	const struct mu_view *rows = (const struct mu_view *)q->troubled.data;

	json_array(j, "troubled_services");
	for (size_t i = 0; i < q->troubled.len / sizeof *rows; i++) {
		json_object(j, NULL);
		view_job_summary(j, unpack_job(q, rows[i]), q->request->cli.now_usec);
		json_object_end(j);
	}
	json_array_end(j);
}

static int write_page(struct queue *q, size_t offset, size_t limit)
{
	struct entry *all = (struct entry *)q->entries.data, *entries = all ? all + q->unfinished : NULL;
	size_t count = entries ? q->entries.len / sizeof *entries - q->unfinished : 0;
	size_t idle_jobs = add_idle_gpus(q);

	for (size_t i = 0; i < count && q->descending; i++)
		entries[i].key = -entries[i].key;
	if (count)
		qsort(entries, count, sizeof *entries, compare_entries);
	if (offset >= count) /* the queue has shrunk: show its last page */
		offset = count ? (count - 1) / limit * limit : 0;
	struct view_gpu_use use = {0};

	if (count) {
		size_t listed = MIN(count - offset, limit);

		if (complete_arrays(q, entries + offset, listed) ||
		    find_borrowing(q, entries + offset, listed))
			return q->request->err.code;
		use = find_gpu_use(q, entries + offset, listed);
		find_silent_nodes(q, entries + offset, listed);
	}
	struct mu_json j = view_reply(q->request);
	json_unsigned(&j, "total", count);
	json_unsigned(&j, "offset", offset);
	json_unsigned(&j, "running", q->running);
	json_unsigned(&j, "pending", q->pending);
	if (is_by_idle_gpus(q))
		json_unsigned(&j, "idle_jobs", idle_jobs);
	write_reasons(&j, &q->reasons);
	json_array(&j, "jobs");
	for (size_t i = offset; i < count && i < offset + limit; i++)
		write_job(&j, q, &entries[i], &use);
	json_array_end(&j);
	q->ended = false; /* The other rows are from the queue. */
	json_array(&j, "unfinished");
	for (size_t i = 0; all && i < q->unfinished; i++)
		if (all[i].group)
			write_job(&j, q, &all[i], &use);
	json_array_end(&j);
	write_troubled_services(&j, q);
	return 0;
}

/* Lists the jobs of ENDED, or else of QUEUED. With both, the groups that have queued jobs are listed apart. */
static int list_jobs(struct web_request *r, Mu__Query *queued, Mu__Query *ended)
{
	MU_CLEANUP(queue_done) struct queue q = {.request = r, .groups = web_query_flag(r, "group")};
	int64_t offset = 0;
	int64_t limit = LIMIT_DEFAULT;
	int64_t family = 0;

	q.reason = web_query(r, "reason");
	if (view_number(r, "offset", 0, INT32_MAX, &offset) ||
	    view_number(r, "limit", 1, LIMIT_MAX, &limit) || view_number(r, "job", 1, UINT32_MAX, &family) ||
	    read_order(&q) || view_search_init(&q.search, r))
		return r->err.code;
	q.family = (uint32_t)family;
	if (queued && cli_query(&r->cli, queued, take_job, &q, &r->err))
		return r->err.code;
	q.ended = ended != NULL;
	q.only_failed = web_query_flag(r, "failed");
	q.failures_first = web_query_flag(r, "failures_first");
	q.unfinished = ended ? q.entries.len / sizeof(struct entry) : 0;
	if (ended && cli_query(&r->cli, ended, take_job, &q, &r->err))
		return r->err.code;
	if (q.malformed)
		return mu_fail(&r->err, MU_EPROTO, "Malformed row in the controller's reply");
	return write_page(&q, (size_t)offset, (size_t)limit);
}

int view_queue(struct web_request *r)
{
	Mu__Query query;

	return make_query(r, &query) ? r->err.code : list_jobs(r, &query, NULL);
}

int view_holders(struct web_request *r)
{
	Mu__Query query = view_query(MU__WHAT__WHAT_JOBS);
	Mu__JobRow **jobs = NULL;
	size_t count = 0;

	query.state = (uint32_t[]){JOB_RUNNING, JOB_SUSPENDED};
	query.n_state = 2;
	cli_job_fields_add(&query, "user account alloc special_exit stopped resume_phase spec.name",
			   &r->arena);
	if (cli_query_all(&r->cli, &query, &mu__job_row__descriptor, (void ***)&jobs, &count, &r->err))
		return r->err.code;
	uint32_t *ids = mu_arena_alloc(&r->arena, (count + 1) * sizeof *ids);
	bool needs_use = !web_query_flag(r, "without_use");
	struct mu_json j = view_reply(r);
	size_t asked = 0;

	json_array(&j, "jobs");
	for (size_t i = 0; i < count; i++) {
		if (jobs[i]->state == JOB_RUNNING && needs_use)
			ids[asked++] = jobs[i]->id;
		json_object(&j, NULL);
		view_job_label(&j, jobs[i]);
		view_json_messages(&j, "allocations", (void **)jobs[i]->alloc, jobs[i]->n_alloc);
		json_object_end(&j);
	}
	json_array_end(&j);
	struct view_gpu_use use = view_gpu_use_of_jobs(r, ids, asked);

	view_json_messages(&j, "gpu_use", (void **)use.item, use.count);
	return 0;
}

int view_ended_jobs(struct web_request *r)
{
	struct view_period period = {0};
	Mu__Query queued;
	int64_t job = 0;

	if (view_period(r, &period) || make_query(r, &queued) || view_number(r, "job", 1, UINT32_MAX, &job))
		return r->err.code;
	Mu__Query query = view_query_period(MU__WHAT__WHAT_ACCT, period);

	if (job && !web_query(r, "from") && !web_query(r, "to")) { /* An array's ID selects its tasks. */
		query = view_query(MU__WHAT__WHAT_ACCT);
		query.has_slim = query.slim = true;
		cli_filter_job(&r->cli, &query, (uint32_t)job);
	}
	uint32_t uid = r->caller.uid;
	query.uid = queued.uid = &uid;
	query.n_uid = queued.n_uid = !web_query_flag(r, "all_users");
	queued.with_starts = false;
	return list_jobs(r, web_query_flag(r, "group") ? &queued : NULL, &query);
}
