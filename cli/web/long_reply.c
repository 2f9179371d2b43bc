/* cli/web/long_reply.c: see long_reply.h. */
#include "cli/web/long_reply.h"

#include <pthread.h>
#include <semaphore.h>

enum { FIRST_PART_BYTES = 1 << 20 };

struct web_long_reply {
	void (*produce)(struct web_request *r);
	pthread_t thread;
	sem_t producer_turn, connection_turn;
	size_t parts;	    /* that the connection has taken */
	struct mu_buf part; /* that the connection is sending */
	bool is_producing;  /* only the connection's thread uses this */
	bool has_returned, is_abandoned, has_sent_end;
};

static void wait_for_turn(sem_t *turn)
{
	while (sem_wait(turn))
		continue;
}

/* On the producer's thread. */
static void offer_part(void *arg)
{
	struct web_request *r = arg;
	struct web_long_reply *l = r->long_reply;

	if (!l->is_abandoned && !l->parts && r->result.json.len < FIRST_PART_BYTES)
		return;
	if (!l->is_abandoned) {
		(void)sem_post(&l->connection_turn);
		wait_for_turn(&l->producer_turn);
	}
	mu_buf_reset(&r->result.json);
}

static void *run_producer(void *arg)
{
	struct web_request *r = arg;

	r->long_reply->produce(r);
	r->long_reply->has_returned = true;
	(void)sem_post(&r->long_reply->connection_turn);
	return NULL;
}

static void resume_producer(struct web_long_reply *l)
{
	l->is_producing = true;
	(void)sem_post(&l->producer_turn);
}

/* Afterwards the connection's thread may use the request. */
static void await_producer(struct web_long_reply *l)
{
	if (l->is_producing)
		wait_for_turn(&l->connection_turn);
	l->is_producing = false;
}

static int create_producer(struct web_request *r)
{
	pthread_attr_t attributes;

	(void)pthread_attr_init(&attributes);
	(void)pthread_attr_setstacksize(&attributes, WEB_THREAD_STACK);
	int error = pthread_create(&r->long_reply->thread, &attributes, run_producer, r);

	(void)pthread_attr_destroy(&attributes);
	return error;
}

bool web_long_reply_start(struct web_request *r, void (*produce)(struct web_request *r))
{
	struct web_long_reply *l = mu_arena_alloc(&r->arena, sizeof *l);

	l->produce = produce;
	(void)sem_init(&l->producer_turn, 0, 0);
	(void)sem_init(&l->connection_turn, 0, 0);
	r->long_reply = l;
	r->caller.offer_part = offer_part;
	if (create_producer(r)) { /* Without a thread, the reply is made whole. */
		r->long_reply = NULL;
		r->caller.offer_part = NULL;
		produce(r);
		return false;
	}
	wait_for_turn(&l->connection_turn);
	return !l->has_returned;
}

struct mu_view web_long_reply_next(struct web_request *r)
{
	struct web_long_reply *l = r->long_reply;

	await_producer(l);
	if (!l->has_returned) {
		struct mu_buf sent = l->part;

		l->part = r->result.json;
		r->result.json = sent;
		l->parts++;
		resume_producer(l);
		return (struct mu_view){l->part.data, l->part.len};
	}
	if (r->err.code || l->has_sent_end)
		return (struct mu_view){0};
	l->has_sent_end = true;
	return (struct mu_view){r->out.data, r->out.len};
}

void web_long_reply_stop(struct web_request *r)
{
	struct web_long_reply *l = r->long_reply;

	if (!l)
		return;
	await_producer(l);
	if (!l->has_returned) {
		/* A refused request fetches no further page. */
		mu_fail(&r->memory.refusal, MU_ELIMIT, "The client has left");
		l->is_abandoned = true;
		resume_producer(l);
	}
	(void)pthread_join(l->thread, NULL);
	(void)sem_destroy(&l->producer_turn);
	(void)sem_destroy(&l->connection_turn);
	mu_buf_free(&l->part);
	r->long_reply = NULL;
}
