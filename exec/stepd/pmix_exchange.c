/* exec/stepd/pmix_exchange.c: fences and direct modex. Requests come on libpmix's thread, replies on the main
 * thread. */
#include "exec/stepd/pmix_exchange.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include <pmix.h>

#include "exec/common/shepherd.h"
#include "log/net/pmi_stream.h"
#include "proto/base/bits.h"
#include "proto/base/map.h"
#include "proto/schema/pb.h"
#include "proto/schema/wire.pb-c.h"

enum { WAIT_MSEC = 3600000 };

/* A call of libpmix that waits for srun's reply. */
struct waiter {
	struct waiter *next;
	pmix_modex_cbfunc_t callback;
	void *callback_arg;
	size_t ranks; /* of a fence; 0: all tasks */
	uint32_t rank[];
};

static struct {
	const char *nspace;
	uint32_t size;
	pthread_mutex_t send_lock;
	pthread_mutex_t lock;  /* for the members below */
	struct waiter *fences; /* oldest first */
	struct mu_map gets;    /* request ID -> struct waiter */
	uint32_t next_id;
} g = {.send_lock = PTHREAD_MUTEX_INITIALIZER, .lock = PTHREAD_MUTEX_INITIALIZER};

void exe_pmix_send(uint8_t kind, uint16_t channel, const void *data, size_t len)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};
	stream_put(&out, kind, channel, len ? data : "", len);
	pthread_mutex_lock(&g.send_lock);
	stream_write_all(EXE_FD_PMIX, out.data, out.len, NULL);
	pthread_mutex_unlock(&g.send_lock);
}

static void send_message(Mu__PmiMessage *m, char *data, size_t len)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf packed = {0};
	m->has_data = len > 0;
	m->data = (ProtobufCBinaryData){len, (uint8_t *)data};
	mu_pb_pack(&m->base, &packed);
	exe_pmix_send(EXE_PMIX_FENCE, PMI_CHANNEL_MESSAGE, packed.data, packed.len);
}

static struct waiter *waiter_new(size_t ranks, pmix_modex_cbfunc_t callback, void *callback_arg)
{
	struct waiter *w = calloc(1, sizeof *w + ranks * sizeof *w->rank);
	if (!w)
		abort();
	w->callback = callback;
	w->callback_arg = callback_arg;
	return w;
}

/* Completes and frees W, which may be NULL. */
static void waiter_finish(struct waiter *w, pmix_status_t status, const uint8_t *data, size_t len)
{
	char *copy = w && len ? malloc(len) : NULL;
	if (!w)
		return;
	if (copy)
		memcpy(copy, data, len);
	else if (len)
		status = PMIX_ERR_NOMEM;
	w->callback(status, copy, copy ? len : 0, w->callback_arg, free, copy);
	free(w);
}

/* ---- fences ---- */

/* The tasks that PROCS name, in RET. It stays empty if they are all of the step's. */
static pmix_status_t participants(const pmix_proc_t procs[], size_t count, struct mu_bits *ret)
{
	bool all = false;
	for (size_t i = 0; i < count; i++) {
		all = all || procs[i].rank == PMIX_RANK_WILDCARD;
		if (strcmp(procs[i].nspace, g.nspace) != 0)
			return PMIX_ERR_NOT_SUPPORTED;
		if (procs[i].rank < g.size)
			mu_bits_set(ret, procs[i].rank);
		else if (procs[i].rank != PMIX_RANK_WILDCARD)
			return PMIX_ERR_BAD_PARAM;
	}
	if (all || mu_bits_count(ret) == g.size)
		mu_bits_free(ret);
	return PMIX_SUCCESS;
}

/* Appends W. False if W is a second fence of all tasks: srun collects one at a time. */
static bool add_fence(struct waiter *w)
{
	struct waiter **at = &g.fences;
	pthread_mutex_lock(&g.lock);
	while (*at && (w->ranks || (*at)->ranks))
		at = &(*at)->next;
	bool added = !*at;
	if (added)
		*at = w;
	pthread_mutex_unlock(&g.lock);
	return added;
}

/* Removes the oldest fence of these tasks; NULL if there is none. */
static struct waiter *remove_fence(const uint32_t *rank, size_t ranks)
{
	struct waiter **at = &g.fences;
	pthread_mutex_lock(&g.lock);
	while (*at &&
	       ((*at)->ranks != ranks || (ranks && memcmp((*at)->rank, rank, ranks * sizeof *rank) != 0)))
		at = &(*at)->next;
	struct waiter *w = *at;
	if (w)
		*at = w->next;
	pthread_mutex_unlock(&g.lock);
	return w;
}

static pmix_status_t start_fence(const struct mu_bits *ranks, char *data, size_t len,
				 pmix_modex_cbfunc_t callback, void *callback_arg)
{
	struct waiter *w = waiter_new(mu_bits_count(ranks), callback, callback_arg);
	Mu__PmiMessage m = MU__PMI_MESSAGE__INIT;
	for (uint32_t r = mu_bits_next(ranks, 0); r != UINT32_MAX; r = mu_bits_next(ranks, r + 1))
		w->rank[w->ranks++] = r;
	m.kind = MU__PMI_MESSAGE__KIND__FENCE;
	m.rank = w->rank;
	m.n_rank = w->ranks;
	if (!add_fence(w)) {
		free(w);
		return PMIX_ERR_NOT_SUPPORTED;
	}
	/* W is freed by the reply, which cannot come before the request is packed. */
	if (m.n_rank)
		send_message(&m, data, len);
	else
		exe_pmix_send(EXE_PMIX_FENCE, PMI_CHANNEL_FENCE, data, len);
	return PMIX_SUCCESS;
}

static pmix_status_t fence(const pmix_proc_t procs[], size_t nprocs, const pmix_info_t info[], size_t ninfo,
			   char *data, size_t ndata, pmix_modex_cbfunc_t callback, void *callback_arg)
{
	struct mu_bits ranks = {0};
	(void)info;
	(void)ninfo;
	pmix_status_t status = participants(procs, nprocs, &ranks);
	if (status == PMIX_SUCCESS)
		status = start_fence(&ranks, data, ndata, callback, callback_arg);
	mu_bits_free(&ranks);
	free(data);
	return status;
}

/* ---- direct modex ---- */

static pmix_status_t request_values(const pmix_proc_t *proc, const pmix_info_t info[], size_t ninfo,
				    pmix_modex_cbfunc_t callback, void *callback_arg)
{
	Mu__PmiMessage m = MU__PMI_MESSAGE__INIT;
	uint32_t rank = proc->rank;
	(void)info;
	(void)ninfo;
	if (strcmp(proc->nspace, g.nspace) != 0 || rank >= g.size)
		return PMIX_ERR_NOT_FOUND;
	m.kind = MU__PMI_MESSAGE__KIND__GET;
	m.rank = &rank;
	m.n_rank = 1;
	m.has_id = 1;
	pthread_mutex_lock(&g.lock);
	m.id = g.next_id++;
	mu_map_put_u64(&g.gets, m.id, waiter_new(0, callback, callback_arg));
	pthread_mutex_unlock(&g.lock);
	send_message(&m, NULL, 0);
	return PMIX_SUCCESS;
}

/* ARG is the request's ID, on the heap. */
static void send_values(pmix_status_t status, char *data, size_t len, void *arg)
{
	Mu__PmiMessage m = MU__PMI_MESSAGE__INIT;
	m.kind = MU__PMI_MESSAGE__KIND__GET;
	m.has_reply = m.reply = m.has_id = m.has_failed = 1;
	m.id = *(uint32_t *)arg;
	m.failed = status != PMIX_SUCCESS;
	send_message(&m, data, m.failed ? 0 : len);
	free(arg);
}

/* libpmix answers once the task has committed its values. */
static void serve_values(const Mu__PmiMessage *m)
{
	pmix_proc_t proc;
	uint32_t *id = malloc(sizeof *id);
	if (!id)
		abort();
	*id = m->id;
	PMIX_LOAD_PROCID(&proc, g.nspace, m->rank[0]);
	pmix_status_t status = PMIx_server_dmodex_request(&proc, send_values, id);
	if (status != PMIX_SUCCESS)
		send_values(status, NULL, 0, id);
}

/* ---- from srun ---- */

static void take_message(const struct mu_buf *packed)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__PmiMessage *m =
	    (Mu__PmiMessage *)mu_pb_unpack(&mu__pmi_message__descriptor, packed->data, packed->len, &arena);
	if (!m)
		return;
	if (m->kind == MU__PMI_MESSAGE__KIND__FENCE) {
		waiter_finish(remove_fence(m->rank, m->n_rank), m->failed ? PMIX_ERR_UNREACH : PMIX_SUCCESS,
			      m->data.data, m->data.len);
	} else if (m->kind == MU__PMI_MESSAGE__KIND__GET && m->reply) {
		pthread_mutex_lock(&g.lock);
		struct waiter *w = mu_map_del_u64(&g.gets, m->id);
		pthread_mutex_unlock(&g.lock);
		waiter_finish(w, m->failed ? PMIX_ERR_NOT_FOUND : PMIX_SUCCESS, m->data.data, m->data.len);
	} else if (m->kind == MU__PMI_MESSAGE__KIND__GET && m->n_rank) {
		serve_values(m);
	}
}

void exe_pmix_exchange_serve(void)
{
	struct stream_reader reader = {0};
	struct mu_buf whole[PMI_CHANNELS] = {0};
	struct stream_frame f;
	for (int code; (code = stream_read_frame(EXE_FD_PMIX, &reader, WAIT_MSEC, &f, NULL)) == 0 ||
		       code == MU_ETIMEOUT;) {
		code = code == 0 && f.kind == EXE_PMIX_FENCE ? pmi_stream_join(whole, &f) : 0;
		if (code == 0)
			continue;
		if (code != 1)
			break;
		if (f.channel == PMI_CHANNEL_FENCE)
			waiter_finish(remove_fence(NULL, 0), PMIX_SUCCESS, whole[f.channel].data,
				      whole[f.channel].len);
		else
			take_message(&whole[f.channel]);
		mu_buf_free(&whole[f.channel]);
	}
	stream_reader_free(&reader);
	for (int channel = 0; channel < PMI_CHANNELS; channel++)
		mu_buf_free(&whole[channel]);
}

void exe_pmix_exchange_init(pmix_server_module_t *module, const char *nspace, uint32_t size)
{
	g.nspace = nspace;
	g.size = size;
	module->fence_nb = fence;
	module->direct_modex = request_values;
}
