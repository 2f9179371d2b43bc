/* exec/fakenode/stand_in.c: muster-stand-in DIR PORT: answers for every node of a fork (muster fork), whose controller
 * listens on loopback.
 *
 * It starts no process, sends no mail, runs no prolog and no fence: a job "runs" by the clock. What the fork
 * left in DIR says how:
 *
 *   nodes              be32 length, NodeRow: what each node says of itself; who is not in it stays silent
 *   keys/nodes.secret  out of which every node's key follows
 *   runs               a line for each run that history knows: JOB.ATTEMPT (of an array ARRAY_TASK.ATTEMPT),
 * how long it took in microseconds, exit code, signal
 *
 * A run that is not in it goes on to its time limit and ends well there; without a limit it goes on until
 * somebody ends it.
 *
 * With --demo as a third argument, DIR is from muster sim --demo, and the nodes report generated GPU utilization. */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "exec/fakenode/chorus.h"
#include "log/os/clock.h"
#include "proto/base/map.h"
#include "proto/schema/pb.h"
#include "proto/schema/version.h"
#include "proto/value/demo_gpus.h"
#include "proto/value/states.h"

enum {
	SEED = 32,
	REPORT_MAX = 64,
	ERRANDS_MAX = 32, /* of one set of orders; what is more is ordered again */
	TURN_MSEC = 50,
	START = 1000,
	ROW_MAX = 1 << 20,
	USEC = 1000000,
	USAGE_REPORT_SEC = 300,
	LINE = 128
};
enum doing { REGISTERING, POLLING, REPORTING };

struct run {
	long long usec;
	int exit_code, exit_signal;
};

/* An attempt on one node. */
struct part {
	uint32_t job, attempt, cause;
	struct run run;
	int64_t due_usec;	       /* when its end is to be told; INT64_MAX: not by itself */
	bool batch, asked, told, seen; /* asked: its end is in the open report; told: that was answered */
	bool ready;		       /* the job was told so, where it waits for that */
	struct mu_demo_run gpus;       /* has none without --demo */
};

/* A program for a job that would run here: it ends well at once. */
struct errand {
	uint32_t job, attempt, errand;
};

struct node {
	struct chorus_voice voice;
	Mu__NodeRow *row;
	enum doing doing;
	struct part *part;
	size_t parts, cap;
	struct errand errand[ERRANDS_MAX]; /* done, and to be told */
	size_t errands;
	bool register_wanted, has_digest;
	uint8_t digest[MU_HASH_BYTES];
	uint64_t pos, registered_pos;
	int64_t usage_due_usec;
};

static struct stage {
	struct chorus chorus;
	struct node *node;
	size_t nodes;
	struct mu_arena arena;
	struct mu_map runs; /* "12.1" -> struct run */
	bool is_demo;
} stage;

static void die(const char *what, const char *why)
{
	fprintf(stderr, "muster-stand-in: fatal: %s: %s\n", what, why);
	exit(1);
}

/* ---- what the fork left ---- */
static FILE *open_in(const char *dir, const char *name)
{
	char path[4096];
	FILE *f;

	(void)snprintf(path, sizeof path, "%s/%s", dir, name);
	f = fopen(path, "re");
	if (!f)
		die(path, "cannot be read");
	return f;
}

static void read_nodes(const char *dir)
{
	uint8_t seed[SEED], length[4], *bytes = malloc(ROW_MAX);
	FILE *f = open_in(dir, "keys/nodes.secret");
	size_t cap = 0;

	if (!bytes || fread(seed, 1, sizeof seed, f) != sizeof seed)
		die(dir, "keys/nodes.secret is not a valid key file");
	fclose(f);
	f = open_in(dir, "nodes");
	while (fread(length, 1, sizeof length, f) == sizeof length) {
		uint32_t len = mu_get_be32(length);
		struct node *n;

		if (stage.nodes == cap) {
			cap = cap ? 2 * cap : 64;
			stage.node = realloc(stage.node, cap * sizeof *stage.node);
			if (!stage.node)
				abort();
		}
		n = memset(&stage.node[stage.nodes++], 0, sizeof *n);
		if (len > ROW_MAX || fread(bytes, 1, len, f) != len ||
		    !(n->row =
			  (Mu__NodeRow *)mu_pb_unpack(&mu__node_row__descriptor, bytes, len, &stage.arena)) ||
		    !n->row->name)
			die(dir, "the nodes file is corrupt");
		n->voice.name = n->row->name;
		chorus_key(&n->voice, seed, sizeof seed);
	}
	fclose(f);
	free(bytes);
	explicit_bzero(seed, sizeof seed);
}

static void read_runs(const char *dir)
{
	FILE *f = open_in(dir, "runs");
	char line[LINE], name[LINE];
	struct run r;

	while (fgets(line, sizeof line, f))
		if (sscanf(line, "%64s %lld %d %d", name, &r.usec, &r.exit_code, &r.exit_signal) == 4)
			mu_map_put_str(&stage.runs, name, mu_arena_dup(&stage.arena, &r, sizeof r));
	fclose(f);
}

/* ---- jobs by the clock ---- */
static const struct run *known(const Mu__AttemptOrder *o)
{
	char name[LINE];

	if (o->array_job)
		(void)snprintf(name, sizeof name, "%u_%u.%u", o->array_job, o->array_task, o->attempt);
	else
		(void)snprintf(name, sizeof name, "%u.%u", o->job, o->attempt);
	return mu_map_get_str(&stage.runs, name);
}

static void plan(struct part *p, const Mu__AttemptOrder *o)
{
	const struct run *r = known(o);
	int64_t limit =
	    o->has_time_limit_sec && o->time_limit_sec >= 0 ? o->time_limit_sec * USEC : INT64_MAX;

	p->batch = o->batch_host;
	p->cause = END_NONE;
	p->run = (struct run){.usec = limit};
	p->due_usec = INT64_MAX;
	if (o->phase == MU__PHASE__PHASE_END) {
		p->cause = o->end_cause;
		p->run.exit_signal = o->end_cause == END_JOB_OVER ? 0 : SIGTERM;
		p->due_usec = 0;
		return;
	}
	if (!p->batch || o->suspended)
		return;
	if (r && r->usec <= limit) {
		p->run = *r;
	} else if (r) { /* It ran longer than it may now. */
		p->cause = END_TIME_LIMIT;
		p->run.exit_signal = SIGTERM;
	}
	if (p->run.usec < INT64_MAX)
		p->due_usec = o->start_usec + o->suspended_usec + p->run.usec;
}

static struct part *part_of(struct node *n, uint32_t job, uint32_t attempt)
{
	for (size_t i = 0; i < n->parts; i++)
		if (n->part[i].job == job && n->part[i].attempt == attempt)
			return &n->part[i];
	if (n->parts == n->cap) {
		n->cap = n->cap ? 2 * n->cap : 8;
		n->part = realloc(n->part, n->cap * sizeof *n->part);
		if (!n->part)
			abort();
	}
	n->part[n->parts] = (struct part){.job = job, .attempt = attempt};
	return &n->part[n->parts++];
}

static void do_errand(struct node *n, const Mu__AttemptOrder *o, uint32_t errand)
{
	if (n->errands < ERRANDS_MAX)
		n->errand[n->errands++] = (struct errand){o->job, o->attempt, errand};
}

static void obey(struct node *n, const Mu__OrderSet *set)
{
	size_t kept = 0;

	n->errands = 0;
	for (size_t i = 0; i < set->n_errand; i++)
		do_errand(n, set->errand[i]->job, set->errand[i]->errand);

	for (size_t i = 0; i < n->parts; i++)
		n->part[i].seen = false;
	for (size_t i = 0; i < set->n_attempt; i++) {
		struct part *p = part_of(n, set->attempt[i]->job, set->attempt[i]->attempt);

		const Mu__AttemptOrder *o = set->attempt[i];

		if (!p->ready && o->spec && o->spec->wait_all_nodes && !o->batch_host)
			do_errand(n, o, MU__ERRAND__ERRAND_READY);
		if (!p->ready && stage.is_demo && o->spec && o->here) {
			p->gpus = mu_demo_run(o->job, o->spec->batch, o->start_usec, o->here);
			n->usage_due_usec = 0;
		}
		p->seen = p->ready = true;
		if (!p->told)
			plan(p, set->attempt[i]);
	}
	for (size_t i = 0; i < n->parts; i++)
		if (n->part[i].seen)
			n->part[kept++] = n->part[i];
	n->parts = kept;
}

/* ---- asking ---- */
static int64_t next_due(const struct node *n)
{
	int64_t due = INT64_MAX;

	for (size_t i = 0; i < n->parts; i++)
		if (!n->part[i].told && n->part[i].due_usec < due)
			due = n->part[i].due_usec;
	return due;
}

static void ask_register(struct node *n)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__Request r = MU__REQUEST__INIT;
	Mu__RequestId id = MU__REQUEST_ID__INIT;
	Mu__RegisterAsk ask = MU__REGISTER_ASK__INIT;
	Mu__NodeRegistered node = MU__NODE_REGISTERED__INIT;
	uint8_t nonce[16];

	chorus_id(&r, &id, nonce);
	node.inventory = n->row;
	node.has_seen_pos = 1;
	node.seen_pos = n->pos;
	node.held = mu_arena_alloc(&arena, (n->parts + 1) * sizeof *node.held);
	for (size_t i = 0; i < n->parts; i++) {
		Mu__HeldAttempt *h = node.held[node.n_held++] = mu_arena_alloc(&arena, sizeof *h);

		mu__held_attempt__init(h);
		h->has_job = h->has_attempt = 1;
		h->job = n->part[i].job;
		h->attempt = n->part[i].attempt;
	}
	ask.node = &node;
	r.ask_case = MU__REQUEST__ASK_REGISTER;
	r.register_ = &ask;
	n->doing = REGISTERING;
	chorus_ask(&stage.chorus, &n->voice, &r);
}

static bool usage_is_due(const struct node *n, int64_t now)
{
	for (size_t i = 0; i < n->parts; i++)
		if (n->part[i].gpus.gpu_count && !n->part[i].told)
			return n->usage_due_usec <= now;
	return false;
}

static void add_gpu_usage(struct node *n, int64_t now, struct mu_arena *arena, Mu__ReportAsk *report)
{
	report->steps = mu_arena_alloc(arena, n->parts * sizeof *report->steps);
	for (const struct part *p = n->part; p < n->part + n->parts; p++) {
		Mu__StepsReported usage = MU__STEPS_REPORTED__INIT;

		usage.has_job = usage.has_attempt = true;
		usage.job = p->job;
		usage.attempt = p->attempt;
		usage.gpu_usage = mu_demo_gpu_usage(&p->gpus, now, arena);
		if (usage.gpu_usage && !p->asked && !p->told)
			report->steps[report->n_steps++] = mu_arena_dup(arena, &usage, sizeof usage);
	}
	n->usage_due_usec = now + (int64_t)USAGE_REPORT_SEC * USEC;
}

static void add_gpu_samples(const struct node *n, struct mu_arena *arena, Mu__NodeBeat *beat)
{
	beat->gpu = mu_arena_alloc(arena, (n->parts * MU_DEMO_GPUS_MAX + 1) * sizeof *beat->gpu);
	for (size_t i = 0; i < n->parts; i++) {
		const Mu__NodeGpuUsage *usage = mu_demo_gpu_usage(&n->part[i].gpus, clock_wall_usec(), arena);

		for (size_t k = 0; usage && k < usage->n_gpu; k++) {
			Mu__GpuUse use = MU__GPU_USE__INIT;

			use.has_index = use.has_percent = use.has_mem_mib = use.has_job = use.has_idle_sec = true;
			use.index = usage->gpu[k]->index;
			use.percent = usage->gpu[k]->percent;
			use.mem_mib = usage->gpu[k]->mem_mib;
			use.idle_sec = usage->gpu[k]->idle_sec;
			use.job = n->part[i].job;
			beat->gpu[beat->n_gpu++] = mu_arena_dup(arena, &use, sizeof use);
		}
	}
}

static void ask_report(struct node *n, int64_t now)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__Request r = MU__REQUEST__INIT;
	Mu__RequestId id = MU__REQUEST_ID__INIT;
	Mu__ReportAsk report = MU__REPORT_ASK__INIT;
	Mu__AttemptEnded ended[REPORT_MAX], *list[REPORT_MAX];
	Mu__ErrandDone done[ERRANDS_MAX], *dones[ERRANDS_MAX];
	uint8_t nonce[16];

	chorus_id(&r, &id, nonce);
	for (size_t i = 0; i < n->parts; i++)
		n->part[i].asked = false;
	for (size_t i = 0; i < n->parts && report.n_ended < REPORT_MAX; i++) {
		struct part *p = &n->part[i];
		Mu__AttemptEnded *e = &ended[report.n_ended];

		p->asked = !p->told && p->due_usec <= now;
		if (!p->asked)
			continue;
		mu__attempt_ended__init(e);
		e->has_job = e->has_attempt = e->has_batch = e->has_exit_code = e->has_exit_signal =
		    e->has_cause = e->has_released = 1;
		e->job = p->job;
		e->attempt = p->attempt;
		e->node = n->row->name;
		e->batch = p->batch;
		e->exit_code = p->run.exit_code;
		e->exit_signal = p->run.exit_signal;
		e->cause = p->cause;
		e->released = 1;
		e->gpu_usage = mu_demo_gpu_usage(&p->gpus, now, &arena);
		list[report.n_ended++] = e;
	}
	for (size_t i = 0; i < n->errands; i++) {
		Mu__ErrandDone *d = dones[i] = &done[i];

		mu__errand_done__init(d);
		d->has_job = d->has_attempt = d->has_errand = 1;
		d->job = n->errand[i].job;
		d->attempt = n->errand[i].attempt;
		d->errand = n->errand[i].errand;
		d->node = n->row->name;
	}
	if (usage_is_due(n, now))
		add_gpu_usage(n, now, &arena, &report);
	report.errand = dones;
	report.n_errand = n->errands;
	report.ended = list;
	r.ask_case = MU__REQUEST__ASK_REPORT;
	r.report = &report;
	n->doing = REPORTING;
	chorus_ask(&stage.chorus, &n->voice, &r);
}

static void ask_poll(struct node *n, int64_t left_usec)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__Request r = MU__REQUEST__INIT;
	Mu__PollAsk p = MU__POLL_ASK__INIT;
	Mu__NodeBeat beat = MU__NODE_BEAT__INIT;

	p.node = beat.node = n->row->name;
	beat.has_load_centi = beat.has_free_mem_mib = 1;
	beat.free_mem_mib = n->row->real_memory_mib;
	Mu__AgentRelease release = MU__AGENT_RELEASE__INIT;
	release.has_supported_level = 1;
	release.supported_level = MU_LEVEL;
	beat.release = &release;
	if (stage.is_demo)
		add_gpu_samples(n, &arena, &beat);
	p.beat = &beat;
	p.has_boot_id = p.has_wait_msec = p.has_agent_start_usec = p.has_base_pos = 1;
	p.boot_id = n->row->boot_id;
	p.agent_start_usec = n->row->agent_start_usec;
	p.base_pos = n->pos;
	p.has_base_digest = n->has_digest;
	p.base_digest = (ProtobufCBinaryData){sizeof n->digest, n->digest};
	p.wait_msec =
	    left_usec / 1000 < CHORUS_POLL_MSEC ? (uint32_t)(left_usec / 1000 + 1) : CHORUS_POLL_MSEC;
	r.ask_case = MU__REQUEST__ASK_POLL;
	r.poll = &p;
	n->doing = POLLING;
	chorus_ask(&stage.chorus, &n->voice, &r);
}

static void next(void *arg, struct chorus_voice *voice)
{
	struct node *n = (struct node *)voice; /* its first member */
	int64_t now = clock_wall_usec(), due = next_due(n);

	if (n->register_wanted)
		ask_register(n);
	else if (due <= now || n->errands || usage_is_due(n, now))
		ask_report(n, now);
	else
		ask_poll(n, due - now);
}

/* ---- answers ---- */
static void take_orders(struct node *n, const Mu__OrderSet *set)
{
	if (set->register_ && (!set->has_pos || set->pos >= n->registered_pos))
		n->register_wanted = true;
	if (set->unchanged || !set->has_pos)
		return;
	n->pos = set->pos;
	n->has_digest = set->digest.len == sizeof n->digest;
	if (n->has_digest)
		memcpy(n->digest, set->digest.data, sizeof n->digest);
	obey(n, set);
}

static bool answer(void *arg, struct chorus_voice *voice, const Mu__Reply *reply, int64_t usec)
{
	struct node *n = (struct node *)voice;

	if (n->doing == REPORTING)
		n->errands = 0; /* Refused or not: what is still ordered comes again. */
	if (reply->code)
		return false;
	if (n->doing == REGISTERING) {
		n->register_wanted = false;
		n->registered_pos = reply->pos;
	} else if (n->doing == REPORTING) {
		for (size_t i = 0; i < n->parts; i++)
			n->part[i].told |= n->part[i].asked;
	} else if (reply->answer_case == MU__REPLY__ANSWER_ORDERS) {
		take_orders(n, reply->orders);
	}
	return true;
}

static struct chorus_voice *voice_at(void *arg, size_t i)
{
	return &stage.node[i].voice;
}

int main(int argc, char **argv)
{
	Mu__ControllerConf controller = MU__CONTROLLER_CONF__INIT, *controllers[1] = {&controller};
	Mu__Config conf = MU__CONFIG__INIT;
	struct mu_err err = {0};
	struct rlimit files;
	char key[4096];

	stage.is_demo = argc == 4 && strcmp(argv[3], "--demo") == 0;
	if (argc != 3 && !stage.is_demo) {
		fprintf(stderr, "usage: muster-stand-in DIR PORT [--demo] (started by muster fork or local-cluster)\n");
		return 1;
	}
	sigaction(SIGPIPE, &(struct sigaction){.sa_handler = SIG_IGN}, NULL);
	getrlimit(RLIMIT_NOFILE, &files);
	files.rlim_cur = files.rlim_max;
	setrlimit(RLIMIT_NOFILE, &files);
	controller.addr = (char *)"127.0.0.1";
	controller.port = (uint32_t)strtoul(argv[2], NULL, 10);
	conf.controller = controllers;
	conf.n_controller = 1;
	(void)snprintf(key, sizeof key, "%s/keys/cluster.pub", argv[1]);
	if (auth_load_public(key, stage.chorus.keys.cluster_public, &err) ||
	    chorus_open(&stage.chorus, &conf, &err))
		die(argv[1], err.text);
	stage.chorus.keys.has_public = stage.chorus.keys.has_node = true;
	stage.chorus.next = next;
	stage.chorus.answer = answer;
	read_nodes(argv[1]);
	read_runs(argv[1]);
	for (;;)
		chorus_turn(&stage.chorus, voice_at, stage.nodes, START, TURN_MSEC);
}
