/* cli/step/srun_pmi.c: srun as the hub of a step's PMI and PMIx traffic. */
#include "cli/step/srun_pmi.h"

#include <stdlib.h>
#include <string.h>

#include "log/net/pmi_stream.h"
#include "proto/base/bits.h"
#include "proto/base/map.h"
#include "proto/schema/pb.h"
#include "proto/schema/wire.pb-c.h"

enum {
	BATCH_BYTES = 4 * (STREAM_HEADER + STREAM_MAX), /* all frames of a message but the last are full */
	RANKS_MAX = 65536,
	WAITING_MAX = 1 << 20, /* requests without a reply */
	NAMES_MAX = 65536,
	NAME_BYTES_MAX = 4096 /* a name and its value */
};

/* The frames of one message, shared by its recipients. */
struct frames {
	struct mu_buf bytes;
	size_t users;
};

struct node {
	const char *name;
	struct mu_buf in[PMI_CHANNELS];
	struct mu_map out; /* sequence number -> struct frames */
	size_t out_sent;   /* of the first */
	bool known;	   /* it has said HELLO, or never will */
	bool ended;
	bool at_fence; /* in[PMI_CHANNEL_FENCE] is complete */
};

/* A GET that was passed on, or a request that waits until all nodes are known. */
struct request {
	size_t from, to;
	uint32_t id;
	struct mu_buf packed;
};

/* A fence of some of the tasks. */
struct subset {
	struct subset *next;
	uint32_t *rank;
	size_t ranks;
	struct mu_bits members, arrived; /* nodes */
	struct mu_buf data;
};

struct srun_pmi {
	struct node *node;
	size_t nodes, nodes_known, nodes_at_fence;
	struct mu_map node_of_rank;
	struct mu_map early, gets; /* sequence number -> struct request */
	struct mu_map names;	   /* name -> struct mu_buf */
	struct subset *subset;	   /* oldest first */
	size_t subsets;
	uint64_t sequence;
	bool failed;
};

static void *allocate(size_t count, size_t size)
{
	void *p = calloc(count + 1, size);
	if (!p)
		abort();
	return p;
}

/* Removes the first value of MAP, whose keys are numbers; NULL if it is empty. */
static void *pop(struct mu_map *map)
{
	uint64_t key;
	return mu_map_next_u64(map, 0, &key) ? mu_map_del_u64(map, key) : NULL;
}

/* ---- sending ---- */

static struct frames *frames_new(enum pmi_channel channel, const struct mu_buf *payload)
{
	struct frames *f = allocate(0, sizeof *f);
	stream_put(&f->bytes, STREAM_PMI, channel, payload->len ? (void *)payload->data : "", payload->len);
	f->users = 1;
	return f;
}

static struct frames *frames_of_message(const Mu__PmiMessage *m)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf packed = {0};
	mu_pb_pack(&m->base, &packed);
	return frames_new(PMI_CHANNEL_MESSAGE, &packed);
}

static void frames_release(struct frames *f)
{
	if (--f->users)
		return;
	mu_buf_free(&f->bytes);
	free(f);
}

static void enqueue(struct srun_pmi *hub, size_t node, struct frames *f)
{
	if (hub->node[node].ended)
		return;
	f->users++;
	mu_map_put_u64(&hub->node[node].out, hub->sequence++, f);
}

static void send_message(struct srun_pmi *hub, size_t node, const Mu__PmiMessage *m)
{
	struct frames *f = frames_of_message(m);
	enqueue(hub, node, f);
	frames_release(f);
}

static Mu__PmiMessage reply_of(Mu__PmiMessage__Kind kind, uint32_t id, bool failed, const struct mu_buf *data)
{
	Mu__PmiMessage m = MU__PMI_MESSAGE__INIT;
	m.kind = kind;
	m.has_reply = m.reply = m.has_id = m.has_failed = 1;
	m.id = id;
	m.failed = failed;
	m.has_data = data && data->len;
	if (m.has_data)
		m.data = (ProtobufCBinaryData){data->len, data->data};
	return m;
}

void srun_pmi_next(struct srun_pmi *hub, size_t node, struct mu_buf *out)
{
	struct node *n = &hub->node[node];
	uint64_t key;
	for (struct frames *f; out->len < BATCH_BYTES && (f = mu_map_next_u64(&n->out, 0, &key));) {
		size_t left = f->bytes.len - n->out_sent, len = left < BATCH_BYTES ? left : BATCH_BYTES;
		mu_buf_add(out, f->bytes.data + n->out_sent, len);
		n->out_sent = len < left ? n->out_sent + len : 0;
		if (len == left)
			frames_release(pop(&n->out));
	}
}

/* ---- fences of all tasks ---- */

static int check_fence(const struct srun_pmi *hub, size_t node, struct mu_err *err)
{
	const struct node *n = &hub->node[node];
	if (!hub->nodes_at_fence || !n->ended || n->at_fence)
		return 0;
	return mu_fail(err, MU_ECONNECT, "tasks wait in a PMI fence, but those on %s have already ended",
		       n->name);
}

static int check_fence_size(const struct srun_pmi *hub, struct mu_err *err)
{
	size_t bytes = 0;
	for (size_t i = 0; i < hub->nodes; i++)
		bytes += hub->node[i].in[PMI_CHANNEL_FENCE].len;
	if (bytes > PMI_DATA_MAX)
		return mu_fail(
		    err, MU_ELIMIT,
		    "a PMI fence of %zu bytes exceeds the limit of %d MiB; use a fence that does not "
		    "collect data",
		    bytes, PMI_DATA_MAX_MIB);
	return 0;
}

static int take_fence(struct srun_pmi *hub, size_t node, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf all = {0};
	int code = 0;
	hub->node[node].at_fence = true;
	hub->nodes_at_fence++;
	for (size_t i = 0; hub->nodes_at_fence == 1 && i < hub->nodes && !code; i++)
		code = check_fence(hub, i, err);
	if (code || hub->nodes_at_fence < hub->nodes)
		return code;
	code = check_fence_size(hub, err);
	if (code)
		return code;
	for (size_t i = 0; i < hub->nodes; i++) {
		struct mu_buf *part = &hub->node[i].in[PMI_CHANNEL_FENCE];
		mu_buf_add(&all, part->data, part->len);
		mu_buf_free(part);
		hub->node[i].at_fence = false;
	}
	hub->nodes_at_fence = 0;
	struct frames *f = frames_new(PMI_CHANNEL_FENCE, &all);
	for (size_t i = 0; i < hub->nodes; i++)
		enqueue(hub, i, f);
	frames_release(f);
	return 0;
}

/* ---- fences of some tasks ---- */

static void subset_free(struct subset *s)
{
	mu_bits_free(&s->members);
	mu_bits_free(&s->arrived);
	mu_buf_free(&s->data);
	free(s->rank);
	free(s);
}

/* Answers the nodes that have arrived, and removes the fence *AT. */
static void finish_subset(struct srun_pmi *hub, struct subset **at, bool failed)
{
	struct subset *s = *at;
	Mu__PmiMessage m = reply_of(MU__PMI_MESSAGE__KIND__FENCE, 0, failed, failed ? NULL : &s->data);
	m.rank = s->rank;
	m.n_rank = s->ranks;
	struct frames *f = frames_of_message(&m);
	for (uint32_t i = mu_bits_next(&s->arrived, 0); i != UINT32_MAX; i = mu_bits_next(&s->arrived, i + 1))
		enqueue(hub, i, f);
	frames_release(f);
	*at = s->next;
	hub->subsets--;
	subset_free(s);
}

/* The oldest fence of M's tasks that NODE has not entered, or a new one. False if one of them is out of reach. */
static bool find_subset(struct srun_pmi *hub, size_t node, const Mu__PmiMessage *m, struct subset ***ret)
{
	size_t bytes = m->n_rank * sizeof *m->rank;
	struct subset **at = &hub->subset;
	bool reachable = true;
	while (*at && ((*at)->ranks != m->n_rank || memcmp((*at)->rank, m->rank, bytes) != 0 ||
		       mu_bits_test(&(*at)->arrived, (uint32_t)node)))
		at = &(*at)->next;
	*ret = at;
	if (*at)
		return true;
	struct subset *s = *at = allocate(0, sizeof *s);
	hub->subsets++;
	s->rank = memcpy(allocate(m->n_rank, sizeof *m->rank), m->rank, bytes);
	s->ranks = m->n_rank;
	for (size_t i = 0; i < m->n_rank; i++) {
		const struct node *n = mu_map_get_u64(&hub->node_of_rank, m->rank[i]);
		reachable = reachable && n && !n->ended;
		if (n)
			mu_bits_set(&s->members, (uint32_t)(n - hub->node));
	}
	return reachable;
}

static int take_subset_fence(struct srun_pmi *hub, size_t node, const Mu__PmiMessage *m, struct mu_err *err)
{
	struct subset **at;
	bool reachable = find_subset(hub, node, m, &at);
	struct subset *s = *at;
	mu_bits_set(&s->arrived, (uint32_t)node);
	mu_bits_set(&s->members, (uint32_t)node);
	mu_buf_add(&s->data, m->data.data, m->data.len);
	/* The reply carries the ranks too. */
	if (s->data.len + 8 * (s->ranks + 8) > PMI_DATA_MAX)
		return mu_fail(
		    err, MU_ELIMIT,
		    "a PMIx fence exceeds the limit of %d MiB; use a fence that does not collect data",
		    PMI_DATA_MAX_MIB);
	if (!reachable || mu_bits_count(&s->arrived) == mu_bits_count(&s->members))
		finish_subset(hub, at, !reachable);
	return 0;
}

/* ---- values on demand ---- */

static void take_get(struct srun_pmi *hub, size_t node, Mu__PmiMessage *m)
{
	const struct node *owner = mu_map_get_u64(&hub->node_of_rank, m->rank[0]);
	if (!owner || owner->ended) {
		Mu__PmiMessage reply = reply_of(m->kind, m->id, true, NULL);
		send_message(hub, node, &reply);
		return;
	}
	struct request *r = allocate(0, sizeof *r);
	*r = (struct request){.from = node, .to = (size_t)(owner - hub->node), .id = m->id};
	m->has_id = 1;
	do
		m->id = (uint32_t)hub->sequence++;
	while (mu_map_get_u64(&hub->gets, m->id));
	mu_map_put_u64(&hub->gets, m->id, r);
	send_message(hub, r->to, m);
}

static void take_get_reply(struct srun_pmi *hub, Mu__PmiMessage *m)
{
	struct request *r = mu_map_del_u64(&hub->gets, m->id);
	if (!r)
		return;
	m->id = r->id;
	send_message(hub, r->from, m);
	free(r);
}

/* ---- name service ---- */

static void value_free(struct mu_buf *value)
{
	if (value)
		mu_buf_free(value);
	free(value);
}

static void take_name(struct srun_pmi *hub, size_t node, const Mu__PmiMessage *m)
{
	struct mu_buf *value = mu_map_get(&hub->names, m->key.data, m->key.len);
	Mu__PmiMessage reply =
	    reply_of(m->kind, m->id, !value, m->kind == MU__PMI_MESSAGE__KIND__LOOKUP ? value : NULL);
	if (m->kind == MU__PMI_MESSAGE__KIND__UNPUBLISH && value)
		value_free(mu_map_del(&hub->names, m->key.data, m->key.len));
	if (m->kind == MU__PMI_MESSAGE__KIND__PUBLISH) {
		reply.failed =
		    value || hub->names.count == NAMES_MAX || m->key.len + m->data.len > NAME_BYTES_MAX;
		if (!reply.failed) {
			value = allocate(0, sizeof *value);
			mu_buf_add(value, m->data.data, m->data.len);
			mu_map_put(&hub->names, m->key.data, m->key.len, value);
		}
	}
	send_message(hub, node, &reply);
}

/* ---- receiving ---- */

static int malformed(const struct srun_pmi *hub, size_t node, struct mu_err *err)
{
	return mu_fail(err, MU_EPROTO, "malformed PMI message from %s", hub->node[node].name);
}

static void take_hello(struct srun_pmi *hub, size_t node, const Mu__PmiMessage *m)
{
	for (size_t i = 0; i < m->n_rank; i++)
		if (m->rank[i] < RANKS_MAX)
			mu_map_put_u64(&hub->node_of_rank, m->rank[i], &hub->node[node]);
}

/* Keeps a request that names tasks until it is known where all tasks are. */
static void postpone(struct srun_pmi *hub, size_t node, const struct mu_buf *packed)
{
	struct request *r = allocate(0, sizeof *r);
	r->from = node;
	mu_buf_add(&r->packed, packed->data, packed->len);
	mu_map_put_u64(&hub->early, hub->sequence++, r);
}

static int take_message(struct srun_pmi *hub, size_t node, const struct mu_buf *packed, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__PmiMessage *m =
	    (Mu__PmiMessage *)mu_pb_unpack(&mu__pmi_message__descriptor, packed->data, packed->len, &arena);
	if (!m)
		return malformed(hub, node, err);
	if (hub->early.count + hub->gets.count + hub->subsets > WAITING_MAX)
		return mu_fail(err, MU_ELIMIT, "more than %d PMIx requests are waiting", WAITING_MAX);
	bool is_fence = m->kind == MU__PMI_MESSAGE__KIND__FENCE;
	if (m->kind == MU__PMI_MESSAGE__KIND__HELLO)
		take_hello(hub, node, m);
	else if (m->kind == MU__PMI_MESSAGE__KIND__GET && m->reply)
		take_get_reply(hub, m);
	else if (m->kind >= MU__PMI_MESSAGE__KIND__PUBLISH && m->kind <= MU__PMI_MESSAGE__KIND__UNPUBLISH &&
		 m->key.len)
		take_name(hub, node, m);
	else if (!m->n_rank || (!is_fence && m->kind != MU__PMI_MESSAGE__KIND__GET))
		return malformed(hub, node, err);
	else if (hub->nodes_known < hub->nodes)
		postpone(hub, node, packed);
	else if (is_fence)
		return take_subset_fence(hub, node, m, err);
	else
		take_get(hub, node, m);
	return 0;
}

static int mark_known(struct srun_pmi *hub, size_t node, struct mu_err *err)
{
	int code = 0;
	hub->nodes_known += !hub->node[node].known;
	hub->node[node].known = true;
	for (struct request *r; !code && hub->nodes_known == hub->nodes && (r = pop(&hub->early));) {
		code = take_message(hub, r->from, &r->packed, err);
		mu_buf_free(&r->packed);
		free(r);
	}
	return code;
}

static int take_frame(struct srun_pmi *hub, size_t node, const struct stream_frame *frame, struct mu_err *err)
{
	struct node *n = &hub->node[node];
	if (frame->kind == STREAM_STARTED)
		return mark_known(hub, node, err);
	if (frame->channel == PMI_CHANNEL_FENCE && n->at_fence)
		return malformed(hub, node, err);
	int code = pmi_stream_join(n->in, frame);
	if (code == MU_ELIMIT)
		return mu_fail(err, code, "the PMI data of %s exceeds the limit of %d MiB", n->name,
			       PMI_DATA_MAX_MIB);
	if (code != 1)
		return code ? malformed(hub, node, err) : 0;
	if (frame->channel == PMI_CHANNEL_FENCE)
		return take_fence(hub, node, err);
	code = take_message(hub, node, &n->in[PMI_CHANNEL_MESSAGE], err);
	mu_buf_free(&n->in[PMI_CHANNEL_MESSAGE]);
	return code;
}

int srun_pmi_take(struct srun_pmi *hub, size_t node, const struct stream_frame *frame, struct mu_err *err)
{
	int code = hub->failed ? 0 : take_frame(hub, node, frame, err);
	hub->failed = hub->failed || code;
	return code;
}

static void fail_requests_to(struct srun_pmi *hub, size_t node)
{
	uint64_t id = 0;
	for (struct request *r; (r = mu_map_next_u64(&hub->gets, id, &id)); id++) {
		Mu__PmiMessage reply = reply_of(MU__PMI_MESSAGE__KIND__GET, (uint32_t)id, true, NULL);
		if (r->to == node)
			take_get_reply(hub, &reply);
	}
	for (struct subset **at = &hub->subset; *at;)
		if (mu_bits_test(&(*at)->members, (uint32_t)node) &&
		    !mu_bits_test(&(*at)->arrived, (uint32_t)node))
			finish_subset(hub, at, true);
		else
			at = &(*at)->next;
}

int srun_pmi_node_ended(struct srun_pmi *hub, size_t node, struct mu_err *err)
{
	hub->node[node].ended = true;
	for (struct frames *f; (f = pop(&hub->node[node].out));)
		frames_release(f);
	if (hub->failed)
		return 0;
	fail_requests_to(hub, node);
	int code = mark_known(hub, node, err);
	code = code ? code : check_fence(hub, node, err);
	hub->failed = code != 0;
	return code;
}

struct srun_pmi *srun_pmi_new(const char *const *names, size_t count)
{
	struct srun_pmi *hub = allocate(0, sizeof *hub);
	hub->node = allocate(count, sizeof *hub->node);
	hub->nodes = count;
	for (size_t i = 0; i < count; i++)
		hub->node[i].name = names[i];
	return hub;
}

void srun_pmi_free(struct srun_pmi *hub)
{
	const uint8_t *name;
	size_t len;
	if (!hub)
		return;
	hub->failed = true;
	for (size_t i = 0; i < hub->nodes; i++) {
		srun_pmi_node_ended(hub, i, NULL);
		for (int channel = 0; channel < PMI_CHANNELS; channel++)
			mu_buf_free(&hub->node[i].in[channel]);
	}
	for (struct request *r; (r = pop(&hub->early)) || (r = pop(&hub->gets)); free(r))
		mu_buf_free(&r->packed);
	while (hub->subset)
		finish_subset(hub, &hub->subset, true);
	for (struct mu_buf *value = mu_map_seek(&hub->names, NULL, 0, 0, &name, &len); value;
	     value = mu_map_seek(&hub->names, name, len, 1, &name, &len))
		value_free(value);
	mu_map_clear(&hub->names);
	mu_map_clear(&hub->node_of_rank);
	free(hub->node);
	free(hub);
}
