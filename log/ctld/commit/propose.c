/* log/ctld/commit/propose.c: group commit: requests that arrive together share one entry and one sync.
 * Owns: the batch being gathered, what is in flight, the verdicts that answer proposers. */
#include "log/ctld/runtime/ctld.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "log/ctld/commit/own_event.h"
#include "log/ctld/commit/propose.h"
#include "log/ctld/commit/split.h"
#include "log/ctld/commit/unfinished.h"
#include "log/ctld/runtime/clock.h"
#include "log/ctld/runtime/req.h"
#include "log/os/diag.h"
#include "proto/base/alloc.h"
#include "proto/schema/pb.h"
#include "proto/schema/reply.h"

enum { SHARE = 64 }; /* events after which an entry does not wait for the one in flight */

static struct ctl_batch *batch_of(struct ctl *c)
{
	if (!c->batch) {
		c->batch = mu_calloc(1, sizeof *c->batch);
		c->batch->ctl = c;
	}
	return c->batch;
}

static void add_part(struct ctl_batch *b, uint8_t kind, size_t offset, struct ctl_req *req)
{
	struct ctl_part *p = &b->part[b->count++];

	p->kind = kind;
	p->offset = offset;
	p->len = b->bytes.len - offset;
	p->req = req;
}

static bool room_for(const struct ctl_batch *b, size_t bytes)
{
	size_t header = (b->count + 1) * LOG_PART_HEADER;

	return b->count + 1 < CTL_BATCH_EVENTS && b->bytes.len + header + bytes <= CTL_BATCH_BYTES;
}

/* These events may visit every node, reservation or association, and cannot be sliced. An entry takes one of them,
 * because the core thread applies an entry without a pause. */
static bool walks_cluster(const Mu__Event *event)
{
	switch (event->kind_case) {
	case MU__EVENT__KIND_CONFIG_SET:
	case MU__EVENT__KIND_PARTITION_UPDATE:
	case MU__EVENT__KIND_NODES_CHANGED:
	case MU__EVENT__KIND_RESERVATION_CHANGED:
	case MU__EVENT__KIND_ACCOUNTS_CHANGED:
		return true;
	case MU__EVENT__KIND_NODE_UPDATE:
		return event->node_update->has_weight;
	default:
		return false;
	}
}

void ctl_propose_event(struct ctl *c, const Mu__Event *event, struct ctl_req *req)
{
	size_t bytes = mu__event__get_packed_size(event);
	struct ctl_batch *b = batch_of(c);
	size_t offset;

	if (b->count && (!room_for(b, bytes) || (b->walks_cluster && walks_cluster(event)))) {
		ctl_propose_flush(c, true);
		b = batch_of(c);
	}
	if (walks_cluster(event))
		b->walks_cluster = true;
	offset = b->bytes.len;
	mu_pb_pack(&event->base, &b->bytes);
	if (event->kind_case == MU__EVENT__KIND_DECIDED)
		b->has_decided = true;
	if (req)
		ctl_pacing_add_event(req, bytes);
	add_part(b, LOG_PART_EVENT, offset, req);
	if (event->kind_case == MU__EVENT__KIND_DECIDED)
		b->part[b->count - 1].ends_cycle = !event->decided->cursor_out;
}

int ctl_propose_blob(struct ctl *c, struct mu_view blob, struct ctl_req *req)
{
	struct ctl_batch *b = batch_of(c);
	size_t offset;

	if (b->count && !room_for(b, blob.len)) {
		ctl_propose_flush(c, true);
		b = batch_of(c);
	}
	offset = b->bytes.len;
	mu_buf_add(&b->bytes, blob.data, blob.len);
	if (req)
		ctl_pacing_add_bytes(req, blob.len);
	add_part(b, LOG_PART_BLOB, offset, NULL);
	return 0;
}

struct ctl_verdicts *ctl_verdicts_at(struct ctl *c, uint64_t pos, bool make)
{
	struct ctl_verdicts *v = &c->ring[pos % CTL_VERDICT_RING];

	if (make) {
		v->pos = pos;
		v->count = 0;
	}
	return v->pos == pos ? v : NULL;
}

static void answer_committed(struct ctl *c, struct ctl_req *req)
{
	Mu__Reply reply = MU__REPLY__INIT;

	mu_reply_set_error(&reply, req->verdict.code, req->verdict.cause, req->verdict.text);
	reply.has_job = req->verdict.job != 0;
	reply.job = req->verdict.job;
	reply.has_pos = 1;
	reply.pos = req->pos;
	reply.has_log_usec = reply.code && sch_request_is_mistimed(c->st, req->request->id);
	reply.log_usec = sch_now_usec(c->st);
	reply.has_token_checked = reply.token_checked =
	    req->request->ask_case == MU__REQUEST__ASK_SUBMIT && req->request->submit->token;
	ctl_req_answer(c, req, &reply);
}

/* One part of REQ was settled: CODE 0 with its verdict, or the proposal failed. */
static void part_settled(struct ctl *c, struct ctl_req *req, int code, const struct sch_verdict *verdict, uint64_t pos)
{
	if (code)
		req->code = code;
	else if (verdict->cause == MU_CAUSE_OUTDATED_BASIS) /* It starts again, and gets a new outcome. */
		req->code = MU_EUNKNOWN;
	else if (!req->verdict.code)
		req->verdict = *verdict;
	if (pos)
		req->pos = pos;
	if (--req->parts_left)
		return;
	const Mu__Event *next = ctl_split_next(c, req);
	if (next) {
		memset(&req->verdict, 0, sizeof req->verdict);
		req->maybe_in_log = true;
		req->parts_left++;
		ctl_propose_event(c, next, req);
		return;
	}
	c->on.req_landed(c, req);
	if (!req->code && req->verdict.unfinished) {
		ctl_unfinished_hold(c, req);
		return;
	}
	if (!req->code && req->split && ctl_unfinished_take(c, req))
		return;
	if (!req->code) {
		answer_committed(c, req);
		return;
	}
	req->maybe_in_log = req->maybe_in_log || req->code == MU_EUNKNOWN;
	req->code = 0;
	memset(&req->verdict, 0, sizeof req->verdict);
	/* Admission filled the message in: it starts again from the bytes. */
	req->request = (Mu__Request *)mu_pb_unpack(&mu__request__descriptor, req->raw.data, req->raw.len, &req->arena);
	req->next = NULL;
	*c->waiting_tail = req;
	c->waiting_tail = &req->next;
}

static void settle(struct ctl *c, struct ctl_batch *b, int code, uint64_t pos)
{
	struct ctl_verdicts *v = code ? NULL : ctl_verdicts_at(c, pos, false);
	struct sch_verdict too_large = {.code = MU_ELIMIT,
					.text = "The request exceeds the maximum size of a log entry."};
	size_t n = 0;

	if (!code && !v)
		code = MU_EUNKNOWN;
	for (size_t i = 0; i < b->count; i++) {
		if (b->part[i].kind != LOG_PART_EVENT)
			continue;
		if (b->part[i].ends_cycle && v && n < v->count && v->v[n].code == 0)
			c->cycles_ended++;
		if (b->part[i].req && v && n < v->count)
			ctl_pacing_add_time(b->part[i].req, v->took_usec[n]);
		if (b->part[i].req && code == MU_ELIMIT)
			part_settled(c, b->part[i].req, 0, &too_large, 0);
		else if (b->part[i].req)
			part_settled(c, b->part[i].req, v && n < v->count ? 0 : code ? code : MU_EUNKNOWN, v && n < v->count ? &v->v[n] : NULL, pos);
		n++;
	}
}

static void on_proposed(void *arg, int code, uint64_t pos)
{
	struct ctl_batch *b = arg;
	struct ctl *c = b->ctl;

	c->in_flight--;
	if (b->has_decided)
		c->decided_in_flight = false;
	c->tick_in_flight = false;
	settle(c, b, code, pos);
	if (!code && b->term && b->term == c->term)
		c->on.elected(c, pos);
	mu_buf_free(&b->bytes);
	free(b);
	if (!c->closing)
		c->on.retry_waiting(c);
}

static void send_batch(struct ctl *c)
{
	struct log_part parts[CTL_BATCH_EVENTS * 2];
	struct ctl_batch *b = c->batch;
	int code;

	c->batch = NULL;
	for (size_t i = 0; i < b->count; i++) {
		parts[i].kind = b->part[i].kind;
		parts[i].bytes = (struct mu_view){b->bytes.data + b->part[i].offset, b->part[i].len};
	}
	c->in_flight++;
	if (b->has_decided)
		c->decided_in_flight = true;
	code = log_replica_propose(c->replica, ctl_stamp(c), parts, b->count, on_proposed, b);
	if (code) {
		diag_debug("Cannot append a log entry of %zu parts: %s", b->count, mu_strerror(code));
		on_proposed(b, code == MU_ELIMIT ? code : MU_ENOTLEADER, 0);
	}
}

void ctl_propose_flush(struct ctl *c, bool force)
{
	if (!c->batch || !c->batch->count)
		return;
	if (force || c->in_flight == 0 || (c->batch->count >= SHARE && c->in_flight < CTL_IN_FLIGHT))
		send_batch(c);
}

void ctl_propose_elected(struct ctl *c)
{
	Mu__Event event = MU__EVENT__INIT;
	Mu__LeaderElected elected = MU__LEADER_ELECTED__INIT;

	event.kind_case = MU__EVENT__KIND_LEADER_ELECTED;
	event.leader_elected = &elected;
	elected.has_replica = elected.has_term = 1;
	elected.replica = c->replica_id;
	elected.term = c->term;
	ctl_propose_own(c, &event);
	c->batch->term = c->term;
	ctl_propose_flush(c, true);
}
