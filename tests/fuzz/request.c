/* tests/fuzz/request.c: a request from its bytes to the cluster state. It is decoded, admitted and applied to a
 * small cluster with a running and a pending job, which then schedules. A crash here would stop every
 * controller, and stop it again at each replay. */
#include <assert.h>
#include <string.h>

#include "exec/agent/runtime/env.h"
#include "proto/config/conf.h"
#include "proto/schema/pb.h"
#include "sched/sched.h"
#include "tests/fuzz/fuzz.h"
#include "tests/sched/make.h"

enum { DECIDE_STEPS = 2000, DECIDE_ROUNDS = 2 };

static const char CONFIG[] =
    "ClusterName=c\nSlurmctldHost=h\nGresTypes=gpu\nLicenses=l:2\n"
    "PriorityType=priority/multifactor\nPriorityWeightAge=10\n"
    "NodeName=n[1-2] Sockets=2 CoresPerSocket=2 RealMemory=64 Gres=gpu:2 Features=f\n"
    "PartitionName=p Nodes=ALL Default=YES\nPartitionName=q Nodes=n2 MaxTime=5\n";

struct cluster {
	struct sch_state *state;
	struct sch_changes changes;
	struct mu_arena arena;
	int64_t now_usec;
};

static int apply(struct cluster *c, const Mu__Event *event)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	struct sch_at at = {.pos = sch_pos(c->state) + 1, .time_usec = c->now_usec};
	struct sch_verdict verdict;
	struct mu_err err = {0};

	mu_pb_pack(&event->base, &bytes);
	assert(sch_evolve(c->state, &at, bytes.data, bytes.len, &verdict, &c->changes, &err) == 0);
	sch_entry_done(c->state, at.pos, at.time_usec, &c->changes);
	sch_changes_reset(&c->changes);
	return verdict.code;
}

static void schedule(struct cluster *c)
{
	for (int round = 0; round < DECIDE_ROUNDS && sch_wants_decide(c->state); round++) {
		Mu__Event *decision = NULL;

		sch_decide(c->state, DECIDE_STEPS, &c->arena, &decision);
		if (decision)
			apply(c, decision);
	}
}

static Mu__Event *new_event(struct cluster *c, Mu__Event__KindCase kind, uint32_t uid)
{
	Mu__Event *event = NEW(c, Mu__Event, mu__event__init);

	event->kind_case = kind;
	event->author = NEW(c, Mu__Author, mu__author__init);
	event->author->user = event->author->group = uid ? "u" : "root";
	event->author->verifier = "socket";
	SET(event->author, uid, uid);
	SET(event->author, gid, uid);
	SET(event->author, operator_, uid == 0);
	return event;
}

static void start_cluster(struct cluster *c)
{
	static struct mu_arena config_arena;
	static Mu__Config *config;
	Mu__Event *event = new_event(c, MU__EVENT__KIND_FOUNDED, 0);

	if (!config)
		assert(mu_conf_parse("c", CONFIG, NULL, NULL, NULL, &config_arena, &config, NULL) == 0);
	event->author->verifier = "controller";
	event->founded = NEW(c, Mu__Founded, mu__founded__init);
	event->founded->config = config;
	SET(event->founded, cluster_id, ((ProtobufCBinaryData){4, (uint8_t *)"abcd"}));
	SET(event->founded, level, MU_LEVEL);
	assert(apply(c, event) == 0);
	for (size_t i = 0; i < config->n_node; i++) {
		event = new_event(c, MU__EVENT__KIND_NODE_REGISTERED, 0);
		event->author->node = config->node[i]->name;
		event->node_registered = NEW(c, Mu__NodeRegistered, mu__node_registered__init);
		event->node_registered->inventory =
		    make_inventory(&c->arena, sch_node(c->state, event->author->node));
		assert(apply(c, event) == 0);
	}
	for (uint32_t nodes = 1; nodes <= 2; nodes++) {
		event = new_event(c, MU__EVENT__KIND_SUBMITTED, 1000);
		event->submitted = NEW(c, Mu__Submitted, mu__submitted__init);
		event->submitted->spec = NEW(c, Mu__JobSpec, mu__job_spec__init);
		SET(event->submitted->spec, batch, 1);
		SET(event->submitted->spec, nodes_min, nodes);
		assert(apply(c, event) == 0);
	}
	schedule(c);
}

/* The event that a controller makes of REQUEST; NULL if it makes none. */
static Mu__Event *event_of(struct cluster *c, const Mu__Request *request, uint32_t uid)
{
	Mu__Event *event = new_event(c, MU__EVENT__KIND__NOT_SET, uid);

	if (request->ask_case == MU__REQUEST__ASK_SUBMIT) {
		event->kind_case = MU__EVENT__KIND_SUBMITTED;
		event->submitted = NEW(c, Mu__Submitted, mu__submitted__init);
		event->submitted->spec = request->submit->spec;
		event->submitted->component = request->submit->component;
		event->submitted->n_component = request->submit->n_component;
	} else if (request->ask_case == MU__REQUEST__ASK_KILL && request->kill->signal) {
		event->kind_case = MU__EVENT__KIND_JOB_SIGNAL;
		event->job_signal = request->kill->signal;
	} else if (request->ask_case == MU__REQUEST__ASK_EVENT && request->event->event) {
		request->event->event->author = event->author;
		event = request->event->event;
	} else {
		return NULL;
	}
	event->request = request->id;
	return event;
}

/* What the agent of NODE makes of its jobs. With HOME and SHELL it looks up no user. */
static void build_environments(struct cluster *c, const char *node)
{
	static const uint8_t base[] = "HOME=/\0SHELL=/bin/sh";
	struct exe_env_words words = {.cluster = "c", .node = node, .conf_path = "/c"};
	Mu__OrderSet *orders;
	ProtobufCBinaryData *variables;
	size_t count;

	if (sch_orders(c->state, node, &c->arena, &orders))
		return;
	for (size_t i = 0; i < orders->n_attempt; i++)
		if (orders->attempt[i]->spec)
			exe_env_build(orders->attempt[i], &words, NULL, (struct mu_view){base, sizeof base},
				      &c->arena, &variables, &count);
}

static void run_event(struct cluster *c, const Mu__Request *request, Mu__Event *event)
{
	struct mu_err err = {0};
	struct mu_hash kept, walked;

	if (sch_admit(c->state, event, &err))
		return;
	if (request->ask_case == MU__REQUEST__ASK_SUBMIT && request->submit->test_only &&
	    !request->submit->n_component) {
		(void)sch_test_only(c->state, event, &c->arena, &err);
		return;
	}
	apply(c, event);
	schedule(c);
	build_environments(c, "n1");
	build_environments(c, "n2");
	sch_digest(c->state, &kept);
	sch_digest_walk(c->state, &walked);
	assert(memcmp(&kept, &walked, sizeof kept) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct cluster c = {.now_usec = INT64_C(1790000000) * 1000000};
	Mu__Request *request = (Mu__Request *)mu_pb_unpack(&mu__request__descriptor, data, size, &c.arena);
	/* The client's name has no meaning to a controller; here it selects an ordinary user instead of root. */
	Mu__Event *event = request ? event_of(&c, request, request->client ? 1000 : 0) : NULL;

	if (event) {
		c.state = sch_state_new();
		start_cluster(&c);
		run_event(&c, request, event);
	}
	sch_state_free(c.state);
	sch_changes_free(&c.changes);
	mu_arena_free(&c.arena);
	return 0;
}

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size, unsigned seed)
{
	return fuzz_mutate_message(&mu__request__descriptor, data, size, max_size, seed);
}
