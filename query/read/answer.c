/* query/read/answer.c: builds one page of a reply and applies the job filters. */
#include "query/read/answer.h"
#include "query/read/dependency.h"

#include <string.h>
#include <strings.h>
#include <time.h>

#include "proto/schema/pb.h"
#include "proto/value/errand.h"
#include "proto/value/hostlist.h"
#include "query/store/hist.h"
#include "query/store/imported.h"

static int64_t monotonic_msec(void)
{
	struct timespec now;

	(void)clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
	return now.tv_sec * INT64_C(1000) + now.tv_nsec / 1000000;
}

/* Time counts from the first row, because every page repeats the work before that. */
bool answer_is_full(const struct answer *a, size_t len)
{
	if (!a->count || a->limit == SIZE_MAX)
		return false;
	if (a->bytes + len > a->limit)
		return true;
	return a->caller->page_msec && monotonic_msec() - a->first_row_msec >= a->caller->page_msec;
}

uint8_t *answer_room(struct answer *a, size_t len)
{
	if (answer_is_full(a, len)) {
		a->more = true;
		return NULL;
	}
	return mu_arena_alloc(a->arena, len ? len : 1);
}

void answer_add(struct answer *a, uint8_t *row, size_t len, const void *key, size_t key_len)
{
	ProtobufCBinaryData shown = {.len = len, .data = row};

	if (a->filter && !a->filter(a, &shown))
		return;
	if (!a->count)
		a->first_row_msec = monotonic_msec();
	if (a->count == a->cap) {
		size_t cap = a->cap ? 2 * a->cap : 256;
		ProtobufCBinaryData *rows = mu_arena_alloc(a->arena, cap * sizeof *rows);
		if (a->count)
			memcpy(rows, a->row, a->count * sizeof *rows);
		a->row = rows;
		a->cap = cap;
	}
	a->row[a->count++] = shown;
	a->bytes += shown.len + 4;
	if (a->last_key.len == key_len && key_len)
		memcpy((uint8_t *)a->last_key.data, key, key_len);
	else
		a->last_key = (struct mu_view){mu_arena_dup(a->arena, key, key_len), key_len};
}

int answer_add_message(struct answer *a, const ProtobufCMessage *m, const void *key, size_t key_len)
{
	size_t len = protobuf_c_message_get_packed_size(m);
	uint8_t *room = answer_room(a, len);

	if (!room)
		return ANSWER_FULL;
	protobuf_c_message_pack(m, room);
	answer_add(a, room, len, key, key_len);
	return 0;
}

int answer_plain(struct answer *a, struct mu_view key, struct mu_view row)
{
	uint8_t *room = answer_room(a, row.len);

	if (!room)
		return ANSWER_FULL;
	memcpy(room, row.data, row.len);
	answer_add(a, room, row.len, key.data, key.len);
	return 0;
}

bool answer_any_text(char *const *texts, size_t count, struct mu_view value)
{
	for (size_t i = 0; i < count; i++)
		if (pick_equals(value, texts[i]))
			return true;
	return count == 0;
}

bool answer_any_number(const uint32_t *numbers, size_t count, uint32_t value)
{
	for (size_t i = 0; i < count; i++)
		if (numbers[i] == value)
			return true;
	return count == 0;
}

bool answer_filters_jobs(const struct answer *a)
{
	const Mu__Query *q = a->query;

	return q->n_job || q->n_user || q->n_uid || q->n_partition || q->n_account || q->n_qos || q->n_name ||
	       q->n_node || a->hidden.count;
}

bool answer_may_see(const struct answer *a, uint32_t uid, const char *account)
{
	return query_sees_job(&a->rights, uid,
			      (struct mu_view){(const uint8_t *)account, account ? strlen(account) : 0});
}

static Mu__JobRow *public_row(struct answer *a, struct mu_view row)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf copy = {0};
	uint8_t *room = mu_buf_grow(&copy, row.len);

	copy.len = pick_job_public(row, true, room);
	return (Mu__JobRow *)mu_pb_unpack(&mu__job_row__descriptor, copy.data, copy.len, a->arena);
}

/* Out of State, else the newest record of history that was written by then. */
int answer_find_job_at(struct answer *a, uint32_t id, uint64_t pos, Mu__JobRow **ret)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf row = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf complete = {0};
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	uint8_t key[4], to[4];

	*ret = NULL;
	mu_put_be32(key, id);
	int code = source_get(&a->source, SCH_ROW_JOB, (struct mu_view){key, 4}, &row, a->err);
	struct mu_view found = {row.data, row.len};
	if (code == 0 && pick_number(found, PB_JobRow_id_pos) > pos)
		code = MU_ENOENT;
	if (code == 0)
		code = dependency_complete(&a->source, (struct mu_view){key, 4}, &found, &complete, a->err);
	if (code == 0)
		*ret = public_row(a, found);
	if (code != MU_ENOENT)
		return code;
	memcpy(to, key, 4);
	view__scan(a->source.v, a->source.snapshot, VIEW_HIST, (struct mu_view){key, 4},
		   (struct mu_view){to, view__after_prefix(to, 4)}, &scan);
	for (; view__scan_valid(&scan); view__scan_next(&scan)) {
		struct mu_view value = view__scan_value(&scan);
		if (value.len <= VIEW_HIST_HEAD || mu_get_be64(value.data) > a->source.pos ||
		    (mu_get_be32(view__scan_key(&scan).data + 4) & VIEW_RECORD_REPLACED))
			continue;
		if (*ret && !(*ret)->imported &&
		    (mu_get_be32(view__scan_key(&scan).data + 4) & VIEW_RECORD_IMPORTED))
			continue; /* The cluster's own job with this ID is the one meant. */
		struct mu_view job = view__record_job(value);
		uint64_t id_pos = pick_number(job, PB_JobRow_id_pos);
		if (job.len && id_pos <= pos && (!*ret || id_pos >= (*ret)->id_pos))
			*ret = public_row(a, job);
	}
	return view__scan_end(&scan, "reading history", a->err);
}

int answer_find_job(struct answer *a, uint32_t id, Mu__JobRow **ret)
{
	return answer_find_job_at(a, id, UINT64_MAX, ret);
}

bool answer_wants_address(const struct answer *a)
{
	return a->query->slim && a->nodes.count;
}

/* True when the folded LIST has a node that was asked for. */
bool answer_on_nodes(const struct answer *a, struct mu_view list)
{
	struct mu_arena scratch = {0};
	char **names;
	size_t count = 0;
	bool found = false;

	if (a->nodes.count == 0)
		return true;
	if (list.len == 0)
		return false;
	char *text = mu_arena_alloc(&scratch, list.len + 1);
	memcpy(text, list.data, list.len);
	if (mu_hostlist_expand(text, ANSWER_HOSTS_MAX, &scratch, &names, &count, NULL))
		count = 0;
	for (size_t i = 0; i < count && !found; i++)
		found = mu_map_get_str(&a->nodes, names[i]) != NULL;
	mu_arena_free(&scratch);
	return found;
}

/* A waiting job may start in any of the partitions that it named. */
static bool in_partition(const Mu__Query *q, const struct pick_job *job)
{
	struct mu_view rest = job->spec;
	struct pick f;

	if (answer_any_text(q->partition, q->n_partition, job->partition))
		return true;
	if (job->state != JOB_PENDING)
		return false;
	while (pick_next(&rest, &f))
		if (f.number == PB_JobSpec_partition && f.type == 2 &&
		    answer_any_text(q->partition, q->n_partition, f.bytes))
			return true;
	return false;
}

/* In a partition that is hidden from those who do not ask for all, even from the job's owner. */
static bool in_hidden(const struct answer *a, const struct pick_job *job)
{
	return a->hidden.count && mu_map_get(&a->hidden, job->partition.data, job->partition.len);
}

/* Accounting ignores the letter case of names. The queue does so only if the query asks for it, as squeue
 * does: scancel and scontrol act on every job that they are sent. */
static bool has_name(const Mu__Query *q, struct mu_view name)
{
	if (q->what != MU__WHAT__WHAT_ACCT && !q->name_any_case)
		return answer_any_text(q->name, q->n_name, name);
	for (size_t i = 0; i < q->n_name; i++)
		if (strlen(q->name[i]) == name.len &&
		    (!name.len || strncasecmp(q->name[i], (const char *)name.data, name.len) == 0))
			return true;
	return false;
}

bool answer_wants_job(const struct answer *a, const struct pick_job *job, bool with_state)
{
	const Mu__Query *q = a->query;

	if (!query_sees_job(&a->rights, job->uid, job->account) || in_hidden(a, job))
		return false;
	if (q->n_user || q->n_uid) {
		bool user = q->n_user && answer_any_text(q->user, q->n_user, job->user);
		if (!user && !(q->n_uid && answer_any_number(q->uid, q->n_uid, job->uid)))
			return false;
	}
	bool named = answer_any_number(q->job, q->n_job, job->id) ||
		     (job->array_job && answer_any_number(q->job, q->n_job, job->array_job)) ||
		     (job->het_job && answer_any_number(q->job, q->n_job, job->het_job));
	return named && in_partition(q, job) && answer_any_text(q->account, q->n_account, job->account) &&
	       answer_any_text(q->qos, q->n_qos, job->qos) &&
	       (!with_state || answer_any_number(q->state, q->n_state, job->state) ||
		(job->special_exit && job->state == JOB_PENDING &&
		 answer_any_number(q->state, q->n_state, JOB_SPECIAL_EXIT)) ||
		(job->expediting && answer_any_number(q->state, q->n_state, JOB_EXPEDITING)) ||
		(mu_job_configures(job->state, job->errands) &&
		 answer_any_number(q->state, q->n_state, JOB_CONFIGURING))) &&
	       (q->n_name == 0 || has_name(q, pick_bytes(job->spec, PB_JobSpec_name))) &&
	       answer_on_nodes(a, job->node_list);
}

struct mu_view answer_page_key(const struct answer *a)
{
	return a->query->has_after_key ? (struct mu_view){a->query->after_key.data, a->query->after_key.len}
				       : (struct mu_view){0};
}
