/* query/read/moment.c: the index of lives: when a job's, a node's or a reservation's state changed, and what
 * people did to the cluster. Written with each entry's rows, read by why, --history and audit.
 *
 *   'J' be32 job, be64 pos -> i64 usec, JobRow of a few fields
 *   'N' node NUL, be64 pos -> i64 usec, NodeRow of a few fields; FUTURE, with what it had: it went
 *   'V' reservation NUL, be64 pos -> i64 usec, ReservationRow; nothing more: it went
 *   'X' be64 usec, be64 pos, be32 part -> Moment of a few fields
 *   'Z' be64 pos, be32 part -> Moment of a code and its sentence: a request that changed nothing
 *   'Z' be64 pos, 'j', be32 row -> be32 job: a job that the entry created after IDs had wrapped
 *
 * A record is the new face of the row where it differs from the face before, so folding an entry again writes
 * the same. What brought it about stands in the entry itself and is looked up when somebody asks. */
#include "query/read/answer.h"

#include <stdlib.h>

#include "proto/schema/pb.h"
#include "proto/value/states.h"
#include "query/read/moment.h"
#include "query/read/private.h"
#include "query/store/archive.h"
#include "query/store/moment_index.h"

/* ---- faces ---- */

/* ---- writing ---- */

/* ---- what brought it about ---- */

static bool names_number(struct mu_view body, uint32_t field, uint32_t value)
{
	struct pick f;

	while (pick_next(&body, &f))
		if (f.number == field && f.type == 0 && f.value == value)
			return true;
	return false;
}

static bool names_text(struct mu_view body, uint32_t field, const char *value)
{
	struct pick f;

	while (pick_next(&body, &f))
		if (f.number == field && f.type == 2 && pick_equals(f.bytes, value))
			return true;
	return false;
}

/* Requests and the items of a decision begin with the job or node that they are about. */
enum { SUBJECT_FIELD = 1 };

/* Has a Decided an item for the job, or gave it the node up? */
static bool decided_names(struct mu_view body, uint32_t job, const char *node)
{
	struct pick f;

	while (pick_next(&body, &f)) {
		bool of_job = f.number == PB_Decided_start || f.number == PB_Decided_reason || f.number == PB_Decided_plan ||
			      f.number == PB_Decided_stop || f.number == PB_Decided_preempt ||
			      f.number == PB_Decided_service || f.number == PB_Decided_idle_gpus;
		if (f.number == PB_Decided_lost ? node && names_text(f.bytes, SUBJECT_FIELD, node)
						: of_job && job && names_number(f.bytes, SUBJECT_FIELD, job))
			return true;
	}
	return false;
}

/* 2: the event names it; 1: it may well have been this; 0: only if nothing else fits; -1: no. */
static int fits(const struct face *e, uint32_t job, const char *node, uint32_t uid, bool first)
{
	switch (e->kind) {
	case MU__EVENT__KIND_SUBMITTED:
		return job && first && pick_number(e->author, PB_Author_uid) == uid ? 2 : -1;
	case MU__EVENT__KIND_CRON_TABLE_SET:
		return job && first ? 2 : 1;
	case MU__EVENT__KIND_JOB_SIGNAL:
	case MU__EVENT__KIND_JOB_HOLD:
	case MU__EVENT__KIND_JOB_REQUEUE:
	case MU__EVENT__KIND_JOB_UPDATE:
	case MU__EVENT__KIND_STEPS_REPORTED:
	case MU__EVENT__KIND_TIME_LIMIT_REACHED:
	case MU__EVENT__KIND_SERVICE_REQUEST:
	case MU__EVENT__KIND_RESULT_REPORTED:
		/* A request for a task or a component names its array or the first component. */
		return !job ? -1 : names_number(e->body, SUBJECT_FIELD, job) ? 2 : 0;
	case MU__EVENT__KIND_NODE_REGISTERED:
		return node && names_text(pick_bytes(e->body, PB_NodeRegistered_inventory), PB_NodeRow_name, node) ? 2 : 1;
	case MU__EVENT__KIND_NODE_UPDATE:
	case MU__EVENT__KIND_NODE_FENCED:
		return node && names_text(e->body, SUBJECT_FIELD, node) ? 2 : 1;
	case MU__EVENT__KIND_ATTEMPT_ENDED:
		return (job && names_number(e->body, SUBJECT_FIELD, job)) ||
		       (node && names_text(e->body, PB_AttemptEnded_node, node)) ? 2 : 1;
	case MU__EVENT__KIND_DECIDED:
		/* A task of an array gets its row as it starts: the decision names the row in which it
		 * waited. Components give way and go on with the first; jobs end with a node that is given
		 * up. */
		return decided_names(e->body, job, node)
			   ? 2
			   : job && (first || pick_bytes(e->body, PB_Decided_lost).len || pick_bytes(e->body, PB_Decided_preempt).len ||
				     pick_bytes(e->body, PB_Decided_resume).len) ? 1 : 0;
	default:
		return 1;
	}
}

int answer_cause(struct answer *a, Mu__Moment *m, uint32_t job, const char *node, bool first)
{
	MU_CLEANUP(view__archived_done) struct view_archived entry = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf part = {0};
	int best = -1, code = view__archived(a->source.v, m->pos, &entry, a->err);

	if (code)
		return code == MU_ENOENT ? 0 : code;
	for (uint32_t n = 0; n < entry.parts && best < 2; n++) {
		struct face e;
		uint8_t kind;
		if (entry.leaf[(size_t)n * VIEW_LEAF_BYTES] != VIEW_PART_EVENT)
			continue;
		mu_buf_reset(&part);
		code = view__archived_part(a->source.v, &entry, n, &kind, &part, a->err);
		if (code == MU_ENOENT)
			continue;
		if (code)
			return code;
		view__moment_event_face((struct mu_view){part.data, part.len}, &e);
		int fit = fits(&e, job, node, m->job ? m->job->uid : 0, first);
		if (fit > best) {
			best = fit;
			view__moment_author(m, &e, n, a->arena);
		}
	}
	/* An event that does not name the job may be another user's request about another job. */
	if (job && best < 2 && m->uid != a->caller->uid && answer_hides(a, VIEW_PRIVATE_JOBS | VIEW_PRIVATE_USERS)) {
		m->user = m->host = NULL;
		m->has_uid = 0;
	}
	return 0;
}

/* ---- reading ---- */

static Mu__Moment *moment_new(struct answer *a, uint64_t pos, int64_t usec)
{
	Mu__Moment *m = mu_arena_alloc(a->arena, sizeof *m);

	mu__moment__init(m);
	m->has_pos = m->has_time_usec = 1;
	m->pos = pos;
	m->time_usec = usec;
	return m;
}

int answer_life(struct answer *a, uint32_t job, const char *node, uint64_t after, size_t max,
		Mu__Moment ***ret, size_t *ret_count)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	uint8_t from[VIEW_KEY_MAX + 16] = {VIEW_JOB_MOMENT_INDEX}, to[VIEW_KEY_MAX + 16];
	size_t len = JOB_KEY_BYTES, n = 0, cap = 16;
	Mu__Moment **v = mu_arena_alloc(a->arena, cap * sizeof *v);

	if (node && strlen(node) > SCH_KEY_MAX - 1)
		return MU_ENOENT;
	if (node) {
		len = view__moment_name_key(from, VIEW_NODE_MOMENT_INDEX, node, strlen(node), after + 1);
	} else {
		Mu__JobRow *row;
		int code = answer_find_job(a, job, &row);
		if (code)
			return code;
		mu_put_be32(from + 1, job);
		mu_put_be64(from + 5, row && row->id_pos > after ? row->id_pos : after + 1);
	}
	memcpy(to, from, len - 8);
	view__scan(a->source.v, a->source.snapshot, VIEW_INDEX, (struct mu_view){from, len},
		   (struct mu_view){to, view__after_prefix(to, len - 8)}, &scan);
	for (; view__scan_valid(&scan) && n < max; view__scan_next(&scan)) {
		struct mu_view key = view__scan_key(&scan), value = view__scan_value(&scan);
		uint64_t pos = key.len == len ? mu_get_be64(key.data + len - 8) : 0;
		if (pos > a->source.pos)
			break;
		if (!pos || value.len < 8)
			continue;
		Mu__Moment *m = moment_new(a, pos, (int64_t)mu_get_be64(value.data));
		const ProtobufCMessageDescriptor *type =
		    node ? &mu__node_row__descriptor : &mu__job_row__descriptor;
		void *face = mu_pb_unpack(type, value.data + 8, value.len - 8, a->arena);
		if (node)
			m->node = face;
		else
			m->job = face;
		if (n == cap) {
			Mu__Moment **more = mu_arena_alloc(a->arena, 2 * cap * sizeof *more);
			memcpy(more, v, n * sizeof *v);
			v = more;
			cap *= 2;
		}
		v[n++] = m;
	}
	*ret = v;
	*ret_count = n;
	return view__scan_end(&scan, "reading state history", a->err);
}

enum { LIFE_PAGE = 2000 };

/* One life behind position AFTER; page keys are be32 index of what was asked for, be64 pos. */
static int add_life(struct answer *a, uint32_t index, uint32_t job, const char *node, uint64_t after)
{
	Mu__Moment **v;
	size_t count;
	uint8_t key[12];
	Mu__JobRow *row = NULL; /* The index has no account. */
	int code = job && a->rights.coordinated.count ? answer_find_job(a, job, &row) : 0;

	if (code)
		return code;
	do {
		code = answer_life(a, job, node, after, LIFE_PAGE, &v, &count);
		for (size_t i = 0; i < count && code == 0; i++) {
			if (v[i]->job && !answer_may_see(a, v[i]->job->uid, row ? row->account : NULL))
				return 0;
			/* A slim listing is for many nodes at once: it names them, and reads no log entries. */
			if (a->query->slim && v[i]->node)
				v[i]->node->name = (char *)node;
			else
				code = answer_cause(a, v[i], job, node, after == 0 && i == 0);
			mu_put_be32(key, index);
			mu_put_be64(key + 4, v[i]->pos);
			if (code == 0)
				code = answer_add_message(a, &v[i]->base, key, sizeof key);
			after = v[i]->pos;
		}
	} while (code == 0 && count == LIFE_PAGE);
	return code;
}

int answer_resv_lives(struct answer *a, size_t max, answer_resv_sink sink, void *arg)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	uint8_t from[1] = {VIEW_RESERVATION_MOMENT_INDEX}, to[1] = {VIEW_RESERVATION_MOMENT_INDEX + 1};
	int code = 0;

	view__scan(a->source.v, a->source.snapshot, VIEW_INDEX, (struct mu_view){from, 1}, (struct mu_view){to, 1}, &scan);
	for (; view__scan_valid(&scan) && code == 0; view__scan_next(&scan)) {
		struct mu_view key = view__scan_key(&scan), value = view__scan_value(&scan);
		if (key.len < 1 + 1 + 8 || value.len < 8 || mu_get_be64(key.data + key.len - 8) > a->source.pos)
			continue;
		if (max-- == 0)
			return mu_fail(a->err, MU_ELIMIT, "too many reservation changes in the archive");
		code = sink(arg, (const char *)key.data + 1, mu_get_be64(key.data + key.len - 8),
			    (int64_t)mu_get_be64(value.data), (struct mu_view){value.data + 8, value.len - 8});
	}
	return code ? code : view__scan_end(&scan, "reading reservation history", a->err);
}

int answer_node_names(struct answer *a, source_sink sink, void *arg)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	uint8_t from[1] = {VIEW_NODE_MOMENT_INDEX}, to[1] = {VIEW_NODE_MOMENT_INDEX + 1};
	int code = 0;

	view__scan(a->source.v, a->source.snapshot, VIEW_INDEX, (struct mu_view){from, 1},
		   (struct mu_view){to, 1}, &scan);
	for (; view__scan_valid(&scan) && code == 0; view__scan_next(&scan)) {
		struct mu_view key = view__scan_key(&scan);
		if (key.len > 1 + 1 + 8 && mu_get_be64(key.data + key.len - 8) <= a->source.pos)
			code = sink(arg, (struct mu_view){key.data + 1, key.len - (1 + 1 + 8)},
				    (struct mu_view){0}, a->err);
	}
	return code ? code : view__scan_end(&scan, "reading node history", a->err);
}

static int select_node(void *arg, struct mu_view name, struct mu_view row, struct mu_err *err)
{
	struct answer *a = arg;

	mu_map_put(&a->nodes, name.data, name.len, a);
	return 0;
}

int answer_moments(struct answer *a)
{
	const Mu__Query *q = a->query;
	uint32_t index = 0, from = 0;
	uint64_t after = 0;
	const uint8_t *key = NULL;
	size_t len = 0;
	int code = 0;

	if (q->after_key.len == 12) {
		from = mu_get_be32(q->after_key.data);
		after = mu_get_be64(q->after_key.data + 4);
	}
	for (size_t i = 0; i < q->n_job && code == 0; i++, index++)
		if (index >= from)
			code = add_life(a, index, q->job[i], NULL, index == from ? after : 0);
	if (answer_hides(a, VIEW_PRIVATE_NODES | VIEW_PRIVATE_EVENTS))
		return code;
	if (code == 0 && q->all_nodes)
		code = answer_node_names(a, select_node, a);
	while (code == 0 && mu_map_seek(&a->nodes, key, len, key != NULL, &key, &len)) {
		char *name = mu_arena_alloc(a->arena, len + 1);
		memcpy(name, key, len);
		if (index >= from)
			code = add_life(a, index, 0, name, index == from ? after : 0);
		index++;
	}
	return code;
}

/* ---- acts ---- */

/* The event itself, whole, for those who want to know what was done. */
static int act_event(struct answer *a, Mu__Moment *m)
{
	MU_CLEANUP(view__archived_done) struct view_archived entry = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf part = {0};
	struct face e;
	uint8_t kind;
	int code = view__archived(a->source.v, m->pos, &entry, a->err);

	if (code == 0 && m->part < entry.parts)
		code = view__archived_part(a->source.v, &entry, m->part, &kind, &part, a->err);
	if (code)
		return code == MU_ENOENT ? 0 : code;
	view__moment_event_face((struct mu_view){part.data, part.len}, &e);
	view__moment_author(m, &e, m->part, a->arena);
	m->has_body = 1;
	m->body = (ProtobufCBinaryData){part.len, mu_arena_dup(a->arena, part.data, part.len)};
	return 0;
}

static bool wants_act(const struct answer *a, const Mu__Moment *m)
{
	const Mu__Query *q = a->query;
	bool yes = q->n_uid == 0 && q->n_user == 0;

	for (size_t i = 0; i < q->n_uid && !yes; i++)
		yes = q->uid[i] == m->uid;
	for (size_t i = 0; i < q->n_user && !yes; i++)
		yes = m->user && strcmp(q->user[i], m->user) == 0;
	return yes;
}

/* A coordinator gets the own actions, and the changes to the own accounts. */
static bool coordinator_sees_act(const struct answer *a, const Mu__Moment *m)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	if (m->has_uid && m->uid == a->caller->uid)
		return true;
	if (m->event != PB_Event_accounts_changed || m->code || !m->has_body)
		return false;
	const Mu__Event *e = (Mu__Event *)mu_pb_unpack(&mu__event__descriptor, m->body.data, m->body.len, &arena);

	return e && e->kind_case == MU__EVENT__KIND_ACCOUNTS_CHANGED &&
	       query_coordinates_changes(&a->rights, e->accounts_changed);
}

static bool is_listed_act(const struct answer *a, const Mu__Moment *m)
{
	if (a->query->accounting_only)
		return m->event == PB_Event_accounts_changed && !m->code;
	return a->caller->operator|| coordinator_sees_act(a, m);
}

int answer_acts(struct answer *a)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	const Mu__Query *q = a->query;
	uint8_t from[ACT_KEY_BYTES] = {VIEW_ACT_INDEX}, to[9] = {VIEW_ACT_INDEX};
	int code = 0;

	if (!a->caller->operator && !q->accounting_only && !a->rights.has_coordinator_history)
		return mu_fail(a->err, MU_EPERM, "only operators and coordinators can list administrative actions");
	if (q->accounting_only &&
	    answer_hides(a, VIEW_PRIVATE_ACCOUNTS | VIEW_PRIVATE_USERS | VIEW_PRIVATE_JOBS | VIEW_PRIVATE_USAGE))
		return mu_fail(a->err, MU_EPERM, "with PrivateData, only operators can list transactions");
	mu_put_be64(from + 1, q->from_usec > 0 ? (uint64_t)q->from_usec : 0);
	mu_put_be64(to + 1, q->to_usec > 0 ? (uint64_t)q->to_usec + 1 : UINT64_MAX);
	struct mu_view first = {from, sizeof from};
	if (q->after_key.len == sizeof from)
		first = (struct mu_view){q->after_key.data, q->after_key.len};
	view__scan(a->source.v, a->source.snapshot, VIEW_INDEX, first, (struct mu_view){to, sizeof to},
		   &scan);
	for (; code == 0 && view__scan_valid(&scan); view__scan_next(&scan)) {
		struct mu_view key = view__scan_key(&scan), value = view__scan_value(&scan);
		if (key.len != ACT_KEY_BYTES || mu_get_be64(key.data + 9) > a->source.pos ||
		    (q->after_key.len == key.len && memcmp(q->after_key.data, key.data, key.len) == 0))
			continue;
		Mu__Moment *m =
		    (Mu__Moment *)mu_pb_unpack(&mu__moment__descriptor, value.data, value.len, a->arena);
		if (!m || !wants_act(a, m))
			continue;
		m->has_pos = m->has_time_usec = m->has_part = 1;
		m->time_usec = (int64_t)mu_get_be64(key.data + 1);
		m->pos = mu_get_be64(key.data + 9);
		m->part = mu_get_be32(key.data + 17);
		code = act_event(a, m);
		if (code == 0 && is_listed_act(a, m))
			code = answer_add_message(a, &m->base, key.data, key.len);
	}
	return code ? code : view__scan_end(&scan, "reading administrative actions", a->err);
}
