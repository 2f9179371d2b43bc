/* log/ctld/runtime/reply.c: replies on their way out. One that crosses a network is encrypted and passes through TCP:
 * threads of their own do that, so that ten thousand nodes cost the core nothing but a copy. One to a local socket is sent at
 * once. Owns: the queue of replies to be sealed; each is the answer to a call, so it is as bounded as the calls are. */
#include "log/ctld/runtime/ctld.h"

#include <stdlib.h>
#include <string.h>

#include "log/ctld/runtime/generation.h"
#include "log/ctld/runtime/reply.h"
#include "log/previous/sealed.h"
#include "proto/base/alloc.h"
#include "proto/schema/pb.h"

enum { SEALERS = 2 };

struct outgoing {
	struct outgoing *next;
	struct wire_call *call;
	struct auth_who who;
	size_t len;
	uint8_t body[];
};

struct ctl_sealers {
	struct ctl *ctl;
	pthread_t thread[SEALERS];
	unsigned threads;
	pthread_mutex_t lock;
	pthread_cond_t cond;
	struct outgoing *first, **tail;
	bool stop;
};

/* Encoded messages merge when they are joined. */
static struct mu_view add_node_fields(const struct ctl *c, struct mu_view body, struct mu_buf *joined)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__Reply grant = MU__REPLY__INIT;

	grant.origin = ctl_generation_origin(&arena);
	grant.has_feature_version = true;
	grant.feature_version = atomic_load(&c->feature_version);
	mu_buf_add(joined, body.data, body.len);
	mu_pb_pack(&grant.base, joined);
	return (struct mu_view){joined->data, joined->len};
}

void ctl_reply_now(struct ctl *c, struct wire_call *call, const struct auth_who *who, struct mu_view body)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0}, joined = {0};
	/* As in edge.c, clients learn a new key only when a majority has it. */
	bool premature = who->previous.other_key && !c->follow && !ctl_generation_has_had_leader();

	if (who->is_node)
		body = add_node_fields(c, body, &joined);
	if (who->previous.sign_reply && !premature)
		previous_seal_reply(&c->keys, &who->previous, body, &out);
	else
		auth_reply_pack(body, &out);
	wire_reply(call, (struct mu_view){out.data, out.len});
}

static void *run(void *arg)
{
	struct ctl_sealers *s = arg;

	for (;;) {
		struct outgoing *o;

		pthread_mutex_lock(&s->lock);
		while (!s->first && !s->stop)
			pthread_cond_wait(&s->cond, &s->lock);
		o = s->first;
		if (o && !(s->first = o->next))
			s->tail = &s->first;
		pthread_mutex_unlock(&s->lock);
		if (!o)
			return NULL;
		ctl_reply_now(s->ctl, o->call, &o->who, (struct mu_view){o->body, o->len});
		free(o);
	}
}

void ctl_reply(struct ctl *c, struct wire_call *call, const struct auth_who *who, struct mu_view body)
{
	struct ctl_sealers *s = c->sealers;
	struct outgoing *o;

	if (!s || !who->is_encrypted) {
		ctl_reply_now(c, call, who, body);
		return;
	}
	o = mu_malloc(sizeof *o + body.len);
	o->next = NULL;
	o->call = call;
	o->who = *who;
	o->len = body.len;
	if (body.len)
		memcpy(o->body, body.data, body.len);
	pthread_mutex_lock(&s->lock);
	*s->tail = o;
	s->tail = &o->next;
	pthread_cond_signal(&s->cond);
	pthread_mutex_unlock(&s->lock);
}

int ctl_reply_start(struct ctl *c, struct mu_err *err)
{
	struct ctl_sealers *s = calloc(1, sizeof *s);

	if (!s)
		return mu_fail(err, MU_ENOMEM, "Out of memory starting the reply threads.");
	s->ctl = c;
	s->tail = &s->first;
	pthread_mutex_init(&s->lock, NULL);
	pthread_cond_init(&s->cond, NULL);
	c->sealers = s;
	for (; s->threads < SEALERS; s->threads++) {
		if (pthread_create(&s->thread[s->threads], NULL, run, s))
			return mu_fail(err, MU_EINTERNAL, "Cannot start a reply thread.");
		(void)pthread_setname_np(s->thread[s->threads], "seal");
	}
	return 0;
}

void ctl_reply_stop(struct ctl *c)
{
	struct ctl_sealers *s = c->sealers;

	if (!s)
		return;
	pthread_mutex_lock(&s->lock);
	s->stop = true;
	pthread_cond_broadcast(&s->cond);
	pthread_mutex_unlock(&s->lock);
	for (unsigned i = 0; i < s->threads; i++)
		pthread_join(s->thread[i], NULL);
	c->sealers = NULL;
	pthread_mutex_destroy(&s->lock);
	pthread_cond_destroy(&s->cond);
	free(s);
}
