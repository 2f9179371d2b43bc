/* query/store/moment_index.c: writes the index of state changes, admin actions and rejected events. */

#include "proto/base/credential.h"
#include "proto/value/states.h"
#include "proto/schema/event_type.h"
#include "query/store/batch.h"
#include "query/store/moment_index.h"
#include "query/store/pick.h"
#include "sched/interim_rows.h"

static bool among(uint32_t number, const uint32_t *list, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (list[i] == number)
			return true;
	return false;
}

static void face_of(struct mu_view row, const uint32_t *list, size_t count, struct mu_buf *out)
{
	struct pick f;

	while (pick_next(&row, &f))
		if (among(f.number, list, count))
			mu_buf_add(out, f.begin, (size_t)(f.end - f.begin));
}

static bool is_in_job_face(uint32_t number)
{
	switch (number) {
	case PB_JobRow_uid:
	case PB_JobRow_state:
	case PB_JobRow_reason:
	case PB_JobRow_reason_detail:
	case PB_JobRow_attempt:
	case PB_JobRow_restarts:
	case PB_JobRow_partition:
	case PB_JobRow_time_limit_sec:
	case PB_JobRow_plan_start_usec:
	case PB_JobRow_node_list:
	case PB_JobRow_exit_code:
	case PB_JobRow_exit_signal:
	case PB_JobRow_cancelled_by:
	case PB_JobRow_has_canceller:
	case PB_JobRow_end_state:
	case PB_JobRow_end_detail:
	case PB_JobRow_pending_signal:
	case PB_JobRow_signal_seq:
	case PB_JobRow_signal_flags:
	case PB_JobRow_signal_step:
	case PB_JobRow_signal_has_step:
	case PB_JobRow_signal_uid:
	case PB_JobRow_depend_state:
	case PB_JobRow_system_comment:
	case PB_JobRow_preempt_end_usec:
		return true;
	default:
		return false;
	}
}

/* The entries in which a job came. */
struct job_origin {
	uint64_t submit_pos, id_pos;
};

static struct job_origin job_face(struct mu_view row, struct mu_buf *out)
{
	struct job_origin origin = {0};
	struct pick f;

	while (pick_next(&row, &f)) {
		if (is_in_job_face(f.number))
			mu_buf_add(out, f.begin, (size_t)(f.end - f.begin));
		else if (f.number == PB_JobRow_submit_pos)
			origin.submit_pos = f.value;
		else if (f.number == PB_JobRow_id_pos)
			origin.id_pos = f.value;
	}
	return origin;
}

/* For reports of its time: CPUs, memory, and name, type and count of devices. */
static void node_size(struct mu_view row, struct mu_buf *out)
{
	static const uint32_t plain[] = {PB_NodeRow_cpus, PB_NodeRow_real_memory_mib},
			      device[] = {PB_GresHave_name, PB_GresHave_type, PB_GresHave_count};
	MU_CLEANUP(mu_buf_free) struct mu_buf gres = {0};
	struct pick f;

	face_of(row, plain, sizeof plain / sizeof *plain, out);
	while (pick_next(&row, &f)) {
		if (f.number != PB_NodeRow_gres || f.type != 2)
			continue;
		mu_buf_reset(&gres);
		face_of(f.bytes, device, sizeof device / sizeof *device, &gres);
		pick_put_bytes(out, PB_NodeRow_gres, (struct mu_view){gres.data, gres.len});
	}
}

/* What jobs do to a node is no change of its own. */
static void node_face(struct mu_view row, struct mu_buf *out)
{
	static const uint32_t list[] = {
	    PB_NodeRow_base_state,  PB_NodeRow_reason,	       PB_NodeRow_reason_uid, PB_NodeRow_reason_user,
	    PB_NodeRow_reason_usec, PB_NodeRow_registered_pos, PB_NodeRow_gpu_drain};
	uint32_t flags = (uint32_t)pick_number(row, PB_NodeRow_flags);

	face_of(row, list, sizeof list / sizeof *list, out);
	node_size(row, out);
	pick_put_number(out, PB_NodeRow_flags, flags & ~(uint32_t)(NODE_FLAG_COMPLETING | NODE_FLAG_PLANNED));
}

static bool same(const struct mu_buf *a, const struct mu_buf *b)
{
	return a->len == b->len && (a->len == 0 || memcmp(a->data, b->data, a->len) == 0);
}

static void put(struct view_batch *b, const uint8_t *key, size_t len, const struct view_entry *entry,
		const struct mu_buf *face)
{
	uint8_t *value = mu_arena_reserve(&b->pending.arena, 8 + face->len);

	mu_put_be64(value, (uint64_t)entry->time_usec);
	if (face->len)
		memcpy(value + 8, face->data, face->len);
	view__batch_index(b, (struct mu_view){key, len}, &(struct mu_view){value, 8 + face->len});
}

void view__moment_reuse_key(uint8_t out[REUSE_KEY_BYTES], uint64_t pos, uint32_t row)
{
	out[0] = VIEW_OUTCOME_INDEX;
	mu_put_be64(out + 1, pos);
	out[9] = 'j';
	mu_put_be32(out + 10, row);
}

/* Reused for all jobs of an entry. */
struct job_buffers {
	struct mu_buf hold, was, is;
};

static void job_buffers_done(struct job_buffers *buffers)
{
	mu_buf_free(&buffers->hold);
	mu_buf_free(&buffers->was);
	mu_buf_free(&buffers->is);
}

static int job_moment(struct view_batch *b, const struct view_entry *entry, const struct view_row *row,
		      struct job_buffers *buffers, struct mu_err *err)
{
	struct mu_view before = {0};
	uint8_t key[JOB_KEY_BYTES] = {VIEW_JOB_MOMENT_INDEX};

	mu_buf_reset(&buffers->was);
	mu_buf_reset(&buffers->is);
	struct job_origin origin = job_face(row->row, &buffers->is);
	bool reuses_id = origin.id_pos == entry->pos;
	/* A job that came with this entry has no row before; most rows of a busy cluster are such. */
	int found =
	    reuses_id || origin.submit_pos == entry->pos
		? 0
		: view__row(b, SCH_ROW_JOB, row->key.bytes, row->key.len, &buffers->hold, &before, err);

	if (found < 0 || row->key.len != 4)
		return found < 0 ? found : 0;
	if (reuses_id) {
		uint8_t reuse[REUSE_KEY_BYTES];
		view__moment_reuse_key(reuse, entry->pos, (uint32_t)(row - entry->rows));
		view__batch_index(b, (struct mu_view){reuse, sizeof reuse},
				  &(struct mu_view){row->key.bytes, 4});
	}
	if (found)
		(void)job_face(before, &buffers->was);
	if (found && same(&buffers->was, &buffers->is))
		return 0;
	memcpy(key + 1, row->key.bytes, 4);
	mu_put_be64(key + 5, entry->pos);
	put(b, key, sizeof key, entry, &buffers->is);
	return 0;
}

void view__moments_of_purged(struct view_batch *b, const struct view_entry *entry)
{
	MU_CLEANUP(mu_map_clear) struct mu_map purged = {0};
	MU_CLEANUP(job_buffers_done) struct job_buffers buffers = {0};
	uint8_t key[JOB_KEY_BYTES] = {VIEW_JOB_MOMENT_INDEX};
	struct mu_view row, before;
	struct sch_key job;

	for (size_t i = 0; entry->interim.len && i < entry->row_count; i++)
		if (entry->rows[i].key.kind == SCH_ROW_JOB && entry->rows[i].gone)
			mu_map_put(&purged, entry->rows[i].key.bytes, 4, b);
	for (struct mu_view rest = entry->interim; sch_interim_next(&rest, &job, &row);) {
		if (job.kind != SCH_ROW_JOB || !mu_map_get(&purged, job.bytes, 4))
			continue;
		mu_buf_reset(&buffers.was);
		mu_buf_reset(&buffers.is);
		if (view__row(b, SCH_ROW_JOB, job.bytes, 4, &buffers.hold, &before, &b->read_error) > 0)
			(void)job_face(before, &buffers.was);
		(void)job_face(row, &buffers.is);
		memcpy(key + 1, job.bytes, 4);
		mu_put_be64(key + 5, entry->pos);
		if (!same(&buffers.was, &buffers.is))
			put(b, key, sizeof key, entry, &buffers.is);
	}
}

size_t view__moment_name_key(uint8_t *out, uint8_t kind, const void *name, size_t len, uint64_t pos)
{
	out[0] = kind;
	memcpy(out + 1, name, len);
	out[1 + len] = 0;
	mu_put_be64(out + 2 + len, pos);
	return 2 + len + 8;
}

/* The faces of nodes are kept in memory: their rows change with every start and end of a job. */
static int node_moment(struct view_batch *b, const struct view_entry *entry, const struct view_row *row,
		       struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf hold = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf was = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf is = {0};
	uint8_t key[VIEW_KEY_MAX + 16];
	struct mu_map *faces = &b->line->node_faces;
	struct mu_hash hash;

	node_face(row->row, &is);
	mu_hash_bytes(is.data, is.len, &hash);
	void *mark = (void *)(uintptr_t)(mu_get_be64(hash.b) | 1),
	     *old = mu_map_get(faces, row->key.bytes, row->key.len);
	if (old == mark)
		return 0;
	mu_map_put(faces, row->key.bytes, row->key.len, mark);
	if (!entry->header.data)
		return 0;
	if (!old) {
		struct mu_view before = {0};
		int found = view__row(b, SCH_ROW_NODE, row->key.bytes, row->key.len, &hold, &before, err);
		if (found < 0)
			return found;
		if (found)
			node_face(before, &was);
		if (found && same(&was, &is))
			return 0;
	}
	put(b, key,
	    view__moment_name_key(key, VIEW_NODE_MOMENT_INDEX, row->key.bytes, row->key.len, entry->pos),
	    entry, &is);
	return 0;
}

/* No row tells any more what the node had, and reports of its time need it: CPUs, memory, devices. */
static int node_went(struct view_batch *b, const struct view_entry *entry, const struct view_row *row,
		     struct mu_err *err)
{
	static const char why[] = "removed from the configuration";
	MU_CLEANUP(mu_buf_free) struct mu_buf hold = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf is = {0};
	struct mu_view before = {0};
	uint8_t key[VIEW_KEY_MAX + 16];
	int found = view__row(b, SCH_ROW_NODE, row->key.bytes, row->key.len, &hold, &before, err);

	mu_map_del(&b->line->node_faces, row->key.bytes, row->key.len);
	if (found <= 0 || !entry->header.data)
		return found < 0 ? found : 0;
	node_size(before, &is);
	pick_put_number(&is, PB_NodeRow_base_state, NODE_FUTURE);
	pick_put_bytes(&is, PB_NodeRow_reason, (struct mu_view){(const uint8_t *)why, sizeof why - 1});
	put(b, key,
	    view__moment_name_key(key, VIEW_NODE_MOMENT_INDEX, row->key.bytes, row->key.len, entry->pos),
	    entry, &is);
	return 0;
}

/* Since when it is idle is no change of its own; whoever integrates wants the rest whole. */
static void resv_face(struct mu_view row, struct mu_buf *out)
{
	struct pick f;

	while (pick_next(&row, &f))
		if (f.number != PB_ReservationRow_idle_usec)
			mu_buf_add(out, f.begin, (size_t)(f.end - f.begin));
}

static int resv_moment(struct view_batch *b, const struct view_entry *entry, const struct view_row *row,
		       struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf hold = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf was = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf is = {0};
	struct mu_view before = {0};
	uint8_t key[VIEW_KEY_MAX + 16];
	int found = view__row(b, SCH_ROW_RESERVATION, row->key.bytes, row->key.len, &hold, &before, err);

	if (found < 0)
		return found;
	if (found)
		resv_face(before, &was);
	if (!row->gone)
		resv_face(row->row, &is);
	if (found && same(&was, &is))
		return 0;
	put(b, key,
	    view__moment_name_key(key, VIEW_RESERVATION_MOMENT_INDEX, row->key.bytes, row->key.len,
				  entry->pos),
	    entry, &is);
	return 0;
}

void view__moment_event_face(struct mu_view event, struct face *ret)
{
	struct pick f;

	*ret = (struct face){0};
	while (pick_next(&event, &f)) {
		if (f.type != 2)
			continue;
		if (f.number == PB_Event_author)
			ret->author = f.bytes;
		else if (f.number == PB_Event_request)
			ret->request = f.bytes;
		else {
			ret->kind = f.number;
			ret->body = f.bytes;
		}
	}
}

/* By the controller's word, or by the user's row. */
static bool is_operator(struct view_batch *b, struct mu_view author)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf hold = {0};
	struct mu_view name = pick_bytes(author, PB_Author_user), row = {0};

	if (pick_number(author, PB_Author_operator))
		return true;
	return name.len && name.len <= SCH_KEY_MAX &&
	       view__row(b, SCH_ROW_USER, name.data, name.len, &hold, &row, &b->read_error) > 0 &&
	       pick_number(row, PB_UserRow_admin);
}

/* What people do to the cluster: configuration, nodes, partitions, accounts; and to jobs as operators. */
static bool is_act(struct view_batch *b, const struct face *e)
{
	bool by_node = pick_bytes(e->author, PB_Author_node).len > 0;

	if (by_node || pick_equals(pick_bytes(e->author, PB_Author_verifier),
				   mu_credential_name(MU_CREDENTIAL_CONTROLLER)))
		return false;
	struct mu_event_type type = mu_event_type(e->kind);
	return type.audit == MU_AUDIT_ALWAYS ||
	       (type.audit == MU_AUDIT_OPERATORS && is_operator(b, e->author));
}

/* The answer that the entry's rows keep for a request. */
static struct mu_view answer_to(const struct view_entry *entry, struct mu_view nonce)
{
	for (size_t i = 0; nonce.len && i < entry->row_count; i++) {
		const struct view_row *row = &entry->rows[i];
		struct mu_view n = {0};
		if (row->key.kind == SCH_ROW_ANSWER && !row->gone)
			n = pick_bytes(row->row, PB_AnswerRow_nonce);
		if (n.len == nonce.len && memcmp(n.data, nonce.data, n.len) == 0)
			return row->row;
	}
	return (struct mu_view){0};
}

static void put_refusal(struct mu_buf *out, struct mu_view answer, int32_t code)
{
	pick_put_number(out, PB_Moment_code, ((uint32_t)code << 1) ^ (uint32_t)(code >> 31)); /* sint32 */
	pick_put_bytes(out, PB_Moment_text, pick_bytes(answer, PB_AnswerRow_text));
}

static void act(struct view_batch *b, const struct view_entry *entry, uint32_t part)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf value = {0};
	uint8_t key[ACT_KEY_BYTES] = {VIEW_ACT_INDEX};
	struct face e;

	view__moment_event_face(entry->parts[part].bytes, &e);
	if (!is_act(b, &e))
		return;
	struct mu_view answer = answer_to(entry, pick_bytes(e.request, PB_RequestId_nonce));
	uint64_t code = pick_number(answer, PB_AnswerRow_code);
	int32_t number = (int32_t)code;
	pick_put_number(&value, PB_Moment_event, e.kind);
	pick_put_bytes(&value, PB_Moment_user, pick_bytes(e.author, PB_Author_user));
	pick_put_number(&value, PB_Moment_uid, pick_number(e.author, PB_Author_uid));
	if (number)
		put_refusal(&value, answer, number);
	mu_put_be64(key + 1, (uint64_t)entry->time_usec);
	mu_put_be64(key + 9, entry->pos);
	mu_put_be32(key + 17, part);
	view__put(b->v, b->wb, VIEW_INDEX, key, sizeof key, value.data, value.len);
}

/* Notes the event whose request got ANSWER, which refuses it. */
static void refusal(struct view_batch *b, const struct view_entry *entry, struct mu_view answer)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf value = {0};
	struct mu_view nonce = pick_bytes(answer, PB_AnswerRow_nonce);
	uint8_t key[REFUSAL_KEY_BYTES] = {VIEW_OUTCOME_INDEX};

	put_refusal(&value, answer, (int32_t)pick_number(answer, PB_AnswerRow_code));
	mu_put_be64(key + 1, entry->pos);
	for (size_t i = 0; nonce.len && i < entry->part_count; i++) {
		struct face e = {0};

		if (entry->parts[i].kind == VIEW_PART_EVENT)
			view__moment_event_face(entry->parts[i].bytes, &e);
		struct mu_view own = pick_bytes(e.request, PB_RequestId_nonce);
		if (own.len != nonce.len || memcmp(own.data, nonce.data, own.len) != 0)
			continue;
		mu_put_be32(key + 9, (uint32_t)i);
		view__put(b->v, b->wb, VIEW_INDEX, key, sizeof key, value.data, value.len);
	}
}

int view_refusals(struct view *v, uint64_t from, uint64_t to, view_refusal_fn fn, void *arg,
		  struct mu_err *err)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	uint8_t low[9] = {VIEW_OUTCOME_INDEX}, high[9] = {VIEW_OUTCOME_INDEX};

	mu_put_be64(low + 1, from);
	mu_put_be64(high + 1, to + 1);
	view__scan(v, NULL, VIEW_INDEX, (struct mu_view){low, sizeof low},
		   (struct mu_view){high, sizeof high}, &scan);
	for (; view__scan_valid(&scan); view__scan_next(&scan)) {
		struct mu_view key = view__scan_key(&scan), value = view__scan_value(&scan);

		if (key.len != REFUSAL_KEY_BYTES)
			continue;
		uint32_t code = (uint32_t)pick_number(value, PB_Moment_code);

		fn(arg, mu_get_be64(key.data + 1), mu_get_be32(key.data + 9),
		   (int32_t)(code >> 1) ^ -(int32_t)(code & 1), pick_bytes(value, PB_Moment_text));
	}
	return view__scan_end(&scan, "reading rejected events", err);
}

int view__moments(struct view_batch *b, const struct view_entry *entry, struct mu_err *err)
{
	MU_CLEANUP(job_buffers_done) struct job_buffers buffers = {0};
	int code = 0;

	view__moments_of_purged(b, entry);
	for (size_t i = 0; i < entry->row_count && code == 0; i++) {
		const struct view_row *row = &entry->rows[i];
		if (row->key.kind == SCH_ROW_RESERVATION && entry->header.data)
			code = resv_moment(b, entry, row, err);
		else if (row->key.kind == SCH_ROW_NODE && row->gone)
			code = node_went(b, entry, row, err);
		if (row->gone)
			continue;
		/* Where a whole State came, filling in tells how its jobs came to be what they are. */
		if (row->key.kind == SCH_ROW_JOB && entry->header.data)
			code = job_moment(b, entry, row, &buffers, err);
		else if (row->key.kind == SCH_ROW_NODE)
			code = node_moment(b, entry, row, err);
		else if (row->key.kind == SCH_ROW_ANSWER && pick_number(row->row, PB_AnswerRow_code))
			refusal(b, entry, row->row);
	}
	for (size_t i = 0; i < entry->part_count && code == 0; i++)
		if (entry->parts[i].kind == VIEW_PART_EVENT)
			act(b, entry, (uint32_t)i);
	return code;
}

static char *text_of(struct mu_arena *arena, struct mu_view bytes)
{
	char *text = mu_arena_alloc(arena, bytes.len + 1);

	if (!bytes.len)
		return NULL;
	memcpy(text, bytes.data, bytes.len);
	return text;
}

void view__moment_author(Mu__Moment *m, const struct face *e, uint32_t part, struct mu_arena *arena)
{
	m->has_event = m->has_part = m->has_uid = 1;
	m->event = e->kind;
	m->part = part;
	m->uid = (uint32_t)pick_number(e->author, PB_Author_uid);
	m->user = text_of(arena, pick_bytes(e->author, PB_Author_user));
	m->host =
	    text_of(arena, pick_bytes(e->author, PB_Author_node).len ? pick_bytes(e->author, PB_Author_node)
								     : pick_bytes(e->author, PB_Author_host));
	m->verifier = text_of(arena, pick_bytes(e->author, PB_Author_verifier));
	if (e->kind == MU__EVENT__KIND_DECIDED) {
		m->has_pass = 1;
		m->pass = pick_number(e->body, PB_Decided_pass);
	}
}
