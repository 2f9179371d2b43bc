/* tests/bench/agents.c: many simulated nodes in one process, each with a key and a TCP connection of its own,
 * that speak the wire as the agent does: they register, poll for orders, end at once whatever they are told
 * to run, and report it. So one machine shows thousands of nodes against real controllers. Prints what it saw
 * once a second, and a summary.
 *
 *     agents FILE [--nodes N] [--seconds N] [--enroll] [--start-rate N] [--end-rate N] [--speed N] [--heartbeats FILE]
 *
 * Nodes and controllers are those of the configuration FILE. --enroll first enrols the nodes' keys (as root,
 * over the first controller's Unix socket). The process ends after --seconds; with --seconds 0 when all nodes
 * have registered. --heartbeats keeps the number of polls that have ended without news in FILE, as a uint64_t.
 *
 * A job with the comment "stay" runs until it is ordered to end. With "steps=N" it does so too, and its first node
 * reports N steps on all of its nodes, one after another.
 *
 * Nodes have the GRES of the configuration. While a job stays on GPUs, its node has a changing load and reports their use,
 * --speed times as often as a real one. From SIGUSR1 on, --end-rate such jobs end by themselves in each second. The line
 * "freed USEC" is printed when a node reports such an end, and "refilled USEC DELAY" when it gets the next job for one of
 * those GPUs. USEC is the time of the report, by CLOCK_MONOTONIC. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "exec/fakenode/chorus.h"
#include "log/client/client.h"
#include "log/os/clock.h"
#include "log/net/wire.h"
#include "proto/config/conf.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"
#include "tests/bench/gpu_node.h"

enum { DONE = 64, ENROLLERS = 16, REPORT_MAX = 64, SWEEPS = 20, REPORTERS = 64 };
enum kind { REGISTERING, POLLING, REPORTING, STEPPING, KINDS };

struct agent {
	struct chorus_voice voice;
	const Mu__NodeConf *conf;
	enum kind doing;
	bool registered, register_wanted;
	uint8_t digest[MU_HASH_BYTES];
	bool has_digest;
	uint64_t pos, register_pos;
	uint64_t done[DONE];
	unsigned dones;
	Mu__AttemptEnded report[REPORT_MAX];
	unsigned reports;
	/* The job whose steps this node reports. */
	uint32_t step_job, step_attempt, step_nodes;
	uint32_t next_step, step_count;
	char *step_node_list;
	struct mu_arena report_arena;
	struct gpu_node gpus;
	int64_t freed_usec[GPU_NODE_GPUS]; /* by index, while the GPU waits for the next job */
};

/* A node's own connection is taken by its long poll, so what it reports unasked goes through one of these.
 * That costs a handshake for each report, which a real agent saves. */
struct reporter {
	struct chorus_voice voice;
	struct agent *agent; /* NULL: it is free */
	Mu__Request request;
	Mu__RequestId id;
	uint8_t nonce[16];
	Mu__ReportAsk report;
	Mu__AttemptEnded ended, *ended_list;
	Mu__StepsReported usage, *usage_list;
	struct mu_arena arena;
};

static volatile sig_atomic_t is_ending;

static struct bench {
	struct chorus chorus;
	struct agent *agent;
	size_t agents;
	const Mu__Config *conf;
	struct mu_arena arena;
	int64_t start_usec;
	struct reporter reporter[REPORTERS];
	size_t reporters, sampled;
	struct mu_seed seed;
	double end_rate, speed;
	int64_t next_end_usec;
	/* counters */
	uint64_t answers[KINDS], ended, refused;
	uint64_t *heartbeats; /* NULL without --heartbeats */
	int64_t worst_usec[KINDS], registered_usec;
	size_t registered;
	char last_error[256];
} b;

static void die(const char *what, const char *why)
{
	fprintf(stderr, "agents: %s: %s\n", what, why);
	exit(1);
}

static uint64_t *map_counter(const char *path)
{
	int fd = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);

	if (fd < 0 || ftruncate(fd, sizeof(uint64_t)))
		die(path, strerror(errno));
	uint64_t *counter = mmap(NULL, sizeof *counter, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);

	if (counter == MAP_FAILED)
		die(path, strerror(errno));
	close(fd);
	return counter;
}

static int64_t simulated_sec(void)
{
	return (int64_t)((double)clock_mono_usec() / 1e6 * b.speed);
}

/* ---- the configuration ---- */
static char *slurp(const char *path)
{
	FILE *f = fopen(path, "re");
	struct mu_buf text = {0};
	char page[65536];
	size_t n;

	if (!f)
		die(path, strerror(errno));
	while ((n = fread(page, 1, sizeof page, f)) > 0)
		mu_buf_add(&text, page, n);
	fclose(f);
	mu_buf_add(&text, "", 1);
	return (char *)text.data;
}

static int companion(void *arg, const char *name, struct mu_arena *arena, const char **ret_text,
		     struct mu_err *err)
{
	const char *slash = strrchr(arg, '/');
	char *path = mu_arena_printf(arena, "%.*s/%s", slash ? (int)(slash - (const char *)arg) : 1,
				     slash ? (const char *)arg : ".", name);

	if (access(path, R_OK))
		return MU_ENOENT;
	*ret_text = slurp(path);
	return 0;
}

static void load(const char *path, size_t limit)
{
	struct mu_err err = {0};
	Mu__Config *conf;
	char key[4096];

	if (mu_conf_parse(path, slurp(path), companion, NULL, (void *)path, &b.arena, &conf, &err))
		die(path, err.text);
	b.conf = conf;
	(void)snprintf(key, sizeof key, "%s/cluster.pub",
		       mu_conf_MusterKeyDir(conf));
	if (auth_load_public(key, b.chorus.keys.cluster_public, &err) || chorus_open(&b.chorus, conf, &err))
		die(key, err.text);
	b.chorus.keys.has_public = b.chorus.keys.has_node = true;
	b.agents = conf->n_node < limit ? conf->n_node : limit;
	b.agent = calloc(b.agents, sizeof *b.agent);
	if (!b.agent)
		die(path, "no memory");
	for (size_t i = 0; i < b.agents; i++) {
		struct agent *a = &b.agent[i];

		a->conf = conf->node[i];
		a->voice.name = a->conf->name;
		a->voice.at = (unsigned)(i % b.chorus.controllers);
		a->register_wanted = true;
		chorus_key(&a->voice, NULL, 0);
		if (a->conf->n_gres)
			b.reporters = REPORTERS;
	}
	for (size_t i = 0; i < b.reporters; i++) {
		b.reporter[i].voice = (struct chorus_voice){.name = "reporter", .at = (unsigned)(i % b.chorus.controllers)};
		chorus_key(&b.reporter[i].voice, NULL, 0);
	}
}

/* ---- enrolment ---- */
static void enroll_one(struct wire_client *client, const struct agent *a)
{
	Mu__Request r = MU__REQUEST__INIT;
	Mu__RequestId id = MU__REQUEST_ID__INIT;
	Mu__EventAsk ask = MU__EVENT_ASK__INIT;
	Mu__Event event = MU__EVENT__INIT;
	Mu__NodeEnrolled enrolled = MU__NODE_ENROLLED__INIT;
	MU_CLEANUP(mu_buf_free) struct mu_buf body = {0};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct mu_err err = {0};
	uint8_t nonce[16];
	Mu__Reply *reply;

	chorus_id(&r, &id, nonce);
	enrolled.node = a->conf->name;
	enrolled.has_public_key = 1;
	enrolled.public_key = (ProtobufCBinaryData){32, (uint8_t *)a->voice.public_key};
	event.kind_case = MU__EVENT__KIND_NODE_ENROLLED;
	event.node_enrolled = &enrolled;
	ask.event = &event;
	r.ask_case = MU__REQUEST__ASK_EVENT;
	r.event = &ask;
	mu_pb_pack(&r.base, &body);
	if (client_exchange(&(struct client_route){.wire = client, .timeout_msec = CHORUS_ANSWER_MSEC},
			    (struct mu_view){body.data, body.len}, &arena, &reply, &err))
		die("enrolling", err.text);
	if (!reply || (reply->code && reply->code != MU_EEXIST))
		die("enrolling", reply && reply->text ? reply->text : "refused");
}

static void enroll(void)
{
	const char *run = mu_conf_MusterRunDir(b.conf);
	char *address =
	    mu_arena_printf(&b.arena, "ipc://%s/musterd.%s.sock", run, b.conf->controller[0]->name);
	int64_t began = clock_mono_usec();
	int status, bad = 0;

	for (unsigned k = 0; k < ENROLLERS; k++)
		if (fork() == 0) {
			struct wire_client *client = wire_client_new((const char *const *)&address, 1);

			for (size_t i = k; i < b.agents; i += ENROLLERS)
				enroll_one(client, &b.agent[i]);
			_exit(0);
		}
	while (wait(&status) > 0)
		bad += status != 0;
	if (bad)
		die("enrolling", "not all nodes are enrolled");
	printf("enrolled %zu nodes in %.1f s\n", b.agents, (double)(clock_mono_usec() - began) / 1e6);
}

/* ---- asking ---- */
static void ask(struct agent *a, Mu__Request *r, enum kind kind)
{
	a->doing = kind;
	chorus_ask(&b.chorus, &a->voice, r);
}

static ProtobufCBinaryData boot_id(const struct agent *a)
{
	return (ProtobufCBinaryData){16, (uint8_t *)a->voice.public_key};
}

static void add_gres(const Mu__NodeConf *conf, struct mu_arena *arena, Mu__NodeRow *row)
{
	row->gres = mu_arena_alloc(arena, (conf->n_gres + 1) * sizeof *row->gres);
	for (size_t i = 0; i < conf->n_gres; i++) {
		Mu__GresHave have = MU__GRES_HAVE__INIT;

		have.name = conf->gres[i]->name;
		have.type = conf->gres[i]->type;
		have.has_count = 1;
		have.count = conf->gres[i]->count;
		have.file = conf->gres[i]->file;
		have.n_file = conf->gres[i]->n_file;
		row->gres[row->n_gres++] = mu_arena_dup(arena, &have, sizeof have);
	}
}

static void ask_register(struct agent *a)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__Request r = MU__REQUEST__INIT;
	Mu__RequestId id = MU__REQUEST_ID__INIT;
	Mu__RegisterAsk reg = MU__REGISTER_ASK__INIT;
	Mu__NodeRegistered node = MU__NODE_REGISTERED__INIT;
	Mu__NodeRow row = MU__NODE_ROW__INIT;
	uint8_t nonce[16];

	chorus_id(&r, &id, nonce);
	row.name = a->conf->name;
	row.has_cpus = row.has_sockets = row.has_cores_per_socket = row.has_threads_per_core =
	    row.has_real_memory_mib = 1;
	row.cpus = a->conf->cpus ? a->conf->cpus : 8;
	row.sockets = row.threads_per_core = 1;
	row.cores_per_socket = row.cpus;
	row.real_memory_mib = a->conf->real_memory_mib ? a->conf->real_memory_mib : 16384;
	row.arch = (char *)"x86_64";
	row.os = (char *)"Linux";
	row.version = (char *)"24.05.0";
	row.has_boot_id = row.has_boot_usec = row.has_agent_start_usec = row.has_port = 1;
	row.boot_id = boot_id(a);
	row.boot_usec = row.agent_start_usec = b.start_usec;
	row.addr = a->conf->addr;
	row.port = a->conf->port;
	add_gres(a->conf, &arena, &row);
	node.inventory = &row;
	reg.node = &node;
	r.ask_case = MU__REQUEST__ASK_REGISTER;
	r.register_ = &reg;
	ask(a, &r, REGISTERING);
}

static void ask_poll(struct agent *a)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__Request r = MU__REQUEST__INIT;
	Mu__PollAsk p = MU__POLL_ASK__INIT;
	Mu__NodeBeat beat = MU__NODE_BEAT__INIT;

	p.node = beat.node = a->conf->name;
	beat.has_load_centi = beat.has_free_mem_mib = 1;
	beat.load_centi = (uint32_t)(clock_mono_usec() / 1000000 % 40);
	beat.free_mem_mib = 12000;
	gpu_node_describe(&a->gpus, a->conf->real_memory_mib, &b.seed, &arena, &beat);
	p.beat = &beat;
	p.has_boot_id = p.has_wait_msec = p.has_agent_start_usec = p.has_base_pos = 1;
	p.has_folded_orders = p.folded_orders = 1;
	p.boot_id = boot_id(a);
	p.base_pos = a->pos;
	p.has_base_digest = a->has_digest;
	p.base_digest = (ProtobufCBinaryData){sizeof a->digest, a->digest};
	p.agent_start_usec = b.start_usec;
	p.wait_msec = (uint32_t)(CHORUS_POLL_MSEC / b.speed);
	r.ask_case = MU__REQUEST__ASK_POLL;
	r.poll = &p;
	ask(a, &r, POLLING);
}

static void ask_report(struct agent *a)
{
	Mu__Request r = MU__REQUEST__INIT;
	Mu__RequestId id = MU__REQUEST_ID__INIT;
	Mu__ReportAsk report = MU__REPORT_ASK__INIT;
	Mu__AttemptEnded *list[REPORT_MAX];
	uint8_t nonce[16];

	chorus_id(&r, &id, nonce);
	for (unsigned i = 0; i < a->reports; i++)
		list[i] = &a->report[i];
	report.ended = list;
	report.n_ended = a->reports;
	r.ask_case = MU__REQUEST__ASK_REPORT;
	r.report = &report;
	ask(a, &r, REPORTING);
}

static void ask_step(struct agent *a)
{
	Mu__Request r = MU__REQUEST__INIT;
	Mu__RequestId id = MU__REQUEST_ID__INIT;
	Mu__ReportAsk report = MU__REPORT_ASK__INIT;
	Mu__StepsReported steps = MU__STEPS_REPORTED__INIT, *step_lists[] = {&steps};
	Mu__StepRow row = MU__STEP_ROW__INIT, *rows[] = {&row};
	uint8_t nonce[16];

	chorus_id(&r, &id, nonce);
	row.has_step = row.has_state = row.has_start_usec = row.has_end_usec = row.has_node_count = row.has_tasks = 1;
	row.name = (char *)"true";
	row.step = a->next_step;
	row.state = JOB_COMPLETED;
	row.start_usec = row.end_usec = clock_wall_usec();
	row.node_list = a->step_node_list;
	row.node_count = row.tasks = a->step_nodes;
	steps.has_job = steps.has_attempt = 1;
	steps.job = a->step_job;
	steps.attempt = a->step_attempt;
	steps.step = rows;
	steps.n_step = 1;
	report.steps = step_lists;
	report.n_steps = 1;
	r.ask_case = MU__REQUEST__ASK_REPORT;
	r.report = &report;
	ask(a, &r, STEPPING);
}

static void init_end(const struct agent *a, uint32_t job, uint32_t attempt, bool batch, Mu__AttemptEnded *e)
{
	mu__attempt_ended__init(e);
	e->has_job = e->has_attempt = e->has_batch = e->has_exit_code = e->has_cause = e->has_released = 1;
	e->job = job;
	e->attempt = attempt;
	e->node = a->conf->name;
	e->batch = batch;
	e->cause = END_NONE;
	e->released = 1;
}

/* ---- reporters ---- */
static struct reporter *as_reporter(struct chorus_voice *voice)
{
	uintptr_t offset = (uintptr_t)voice - (uintptr_t)b.reporter;

	return offset < sizeof b.reporter ? (struct reporter *)voice : NULL;
}

static void begin_report(struct reporter *r, struct agent *a)
{
	r->agent = a;
	r->voice.name = a->voice.name;
	memcpy(r->voice.secret, a->voice.secret, sizeof r->voice.secret);
	memcpy(r->voice.public_key, a->voice.public_key, sizeof r->voice.public_key);
	mu__request__init(&r->request);
	mu__request_id__init(&r->id);
	mu__report_ask__init(&r->report);
	chorus_id(&r->request, &r->id, r->nonce);
	r->request.ask_case = MU__REQUEST__ASK_REPORT;
	r->request.report = &r->report;
}

/* Ends a random job, if it is time for that. */
static void report_end(struct reporter *r)
{
	int64_t now_usec = clock_mono_usec();

	if (!is_ending || b.end_rate <= 0 || now_usec < b.next_end_usec)
		return;
	struct agent *a = &b.agent[mu_seed_below(&b.seed, (uint32_t)b.agents)];
	struct gpu_run *run = &a->gpus.run[mu_seed_below(&b.seed, a->gpus.runs)];

	if (!a->gpus.runs || !run->is_batch_host)
		return;
	b.next_end_usec = (b.next_end_usec ? b.next_end_usec : now_usec) + (int64_t)(1e6 / b.end_rate);
	begin_report(r, a);
	init_end(a, run->job, run->attempt, true, &r->ended);
	a->done[a->dones++ % DONE] = (uint64_t)run->job << 32 | run->attempt;
	for (size_t i = 0; i < run->meter->usage->n_gpu; i++)
		a->freed_usec[run->meter->usage->gpu[i]->index % GPU_NODE_GPUS] = now_usec;
	printf("freed %lld\n", (long long)now_usec);
	r->ended.gpu_usage = gpu_node_end(&a->gpus, run, &r->arena);
	r->ended_list = &r->ended;
	r->report.ended = &r->ended_list;
	r->report.n_ended = 1;
}

/* Samples the GPUs of the next few nodes, up to the first that has something to report. */
static void report_usage(struct reporter *r)
{
	for (size_t left = b.agents / REPORTERS / SWEEPS + 1; left && !r->agent; left--) {
		struct agent *a = &b.agent[b.sampled++ % b.agents];
		struct gpu_run *run = gpu_node_sample(&a->gpus, simulated_sec(), &b.seed);

		if (!run)
			continue;
		begin_report(r, a);
		mu__steps_reported__init(&r->usage);
		r->usage.has_job = r->usage.has_attempt = 1;
		r->usage.job = run->job;
		r->usage.attempt = run->attempt;
		r->usage.gpu_usage = gpu_meter_report(run->meter, &a->gpus.budget, simulated_sec(), &r->arena);
		r->usage_list = &r->usage;
		r->report.steps = &r->usage_list;
		r->report.n_steps = 1;
	}
}

/* Repeats a report that has failed. With nothing to report, the voice gets its next turn in the next sweep. */
static void ask_reporter(struct reporter *r)
{
	if (!r->agent)
		report_end(r);
	if (!r->agent)
		report_usage(r);
	if (r->agent)
		chorus_ask(&b.chorus, &r->voice, &r->request);
}

static void finish_report(struct reporter *r)
{
	b.ended += r->report.n_ended;
	r->agent = NULL;
	mu_arena_reset(&r->arena);
}

static void go_on(void *arg, struct chorus_voice *voice)
{
	struct agent *a = (struct agent *)voice; /* its first member */

	if (as_reporter(voice))
		ask_reporter(as_reporter(voice));
	else if (a->reports)
		ask_report(a);
	else if (a->register_wanted)
		ask_register(a);
	else if (a->next_step < a->step_count)
		ask_step(a);
	else
		ask_poll(a);
}

/* ---- answers ---- */
static bool is_done(const struct agent *a, uint64_t which)
{
	for (unsigned i = 0; i < DONE; i++)
		if (a->done[i] == which)
			return true;
	return false;
}

static void start_on_gpus(struct agent *a, const Mu__AttemptOrder *o)
{
	if (gpu_node_find(&a->gpus, o->job, o->attempt))
		return;
	const struct gpu_run *run = gpu_node_start(&a->gpus, o, simulated_sec(), &b.seed);

	for (size_t i = 0; run && i < run->meter->usage->n_gpu; i++) {
		int64_t freed_usec = a->freed_usec[run->meter->usage->gpu[i]->index % GPU_NODE_GPUS];

		if (!freed_usec)
			continue;
		printf("refilled %lld %lld\n", (long long)freed_usec, (long long)(clock_mono_usec() - freed_usec));
		for (size_t k = 0; k < GPU_NODE_GPUS; k++)
			if (a->freed_usec[k] == freed_usec)
				a->freed_usec[k] = 0;
	}
}

/* Whether the job of O runs on. Takes up the steps that it asks for. */
static bool keep_running(struct agent *a, const Mu__AttemptOrder *o)
{
	static const char steps[] = "steps=";
	const char *comment = o->spec ? o->spec->comment : NULL;

	if (o->phase != MU__PHASE__PHASE_RUN || !comment)
		return false;
	if (strncmp(comment, steps, strlen(steps)) != 0)
		return strcmp(comment, "stay") == 0;
	if (o->batch_host && a->step_job != o->job) {
		a->step_job = o->job;
		a->step_attempt = o->attempt;
		a->step_nodes = (uint32_t)o->n_alloc;
		a->step_node_list = mu_arena_strdup(&b.arena, o->node_list);
		a->next_step = 0;
		a->step_count = (uint32_t)strtoul(comment + strlen(steps), NULL, 10);
	}
	return true;
}

static void obey(struct agent *a, const Mu__OrderSet *set)
{
	for (size_t i = 0; i < set->n_attempt && a->reports < REPORT_MAX; i++) {
		const Mu__AttemptOrder *o = set->attempt[i];
		Mu__AttemptEnded *e = &a->report[a->reports];

		if (is_done(a, (uint64_t)o->job << 32 | o->attempt))
			continue;
		if (keep_running(a, o)) {
			start_on_gpus(a, o);
			continue;
		}
		struct gpu_run *run = gpu_node_find(&a->gpus, o->job, o->attempt);

		init_end(a, o->job, o->attempt, o->batch_host, e);
		e->cause = o->phase == MU__PHASE__PHASE_END ? o->end_cause : END_NONE;
		e->gpu_usage = run ? gpu_node_end(&a->gpus, run, &a->report_arena) : NULL;
		a->reports++;
	}
}

static void take_orders(struct agent *a, const Mu__OrderSet *set)
{
	if (set->register_ && (!set->has_pos || set->pos >= a->register_pos))
		a->register_wanted = true;
	if (set->unchanged || !set->has_pos)
		return;
	a->pos = set->pos;
	a->has_digest = set->digest.len == sizeof a->digest;
	if (a->has_digest)
		memcpy(a->digest, set->digest.data, sizeof a->digest);
	obey(a, set);
}

static void broke(void *arg, struct chorus_voice *voice, const char *why)
{
	(void)snprintf(b.last_error, sizeof b.last_error, "%s: %s", voice->name, why);
}

static bool take(void *arg, struct chorus_voice *voice, const Mu__Reply *reply, int64_t usec)
{
	struct agent *a = (struct agent *)voice;
	enum kind doing = as_reporter(voice) ? REPORTING : a->doing;

	b.answers[doing]++;
	if (b.heartbeats && doing == POLLING && (double)usec > 0.9 * 1000 * CHORUS_POLL_MSEC / b.speed)
		++*b.heartbeats;
	if (doing != POLLING && usec > b.worst_usec[doing])
		b.worst_usec[doing] = usec;
	if (reply->code) {
		b.refused++;
		broke(NULL, voice, reply->text && *reply->text ? reply->text : mu_strerror(reply->code));
		return false;
	}
	if (as_reporter(voice)) {
		finish_report(as_reporter(voice));
	} else if (a->doing == REGISTERING) {
		b.registered += !a->registered;
		b.registered_usec = clock_mono_usec();
		a->registered = true;
		a->register_wanted = false;
		a->register_pos = reply->pos;
	} else if (a->doing == STEPPING) {
		a->next_step++;
	} else if (a->doing == REPORTING) {
		for (unsigned i = 0; i < a->reports; i++)
			a->done[a->dones++ % DONE] = (uint64_t)a->report[i].job << 32 | a->report[i].attempt;
		b.ended += a->reports;
		a->reports = 0;
		mu_arena_free(&a->report_arena);
	} else if (reply->answer_case == MU__REPLY__ANSWER_ORDERS) {
		take_orders(a, reply->orders);
	}
	return true;
}

static struct chorus_voice *voice_at(void *arg, size_t i)
{
	return i < b.agents ? &b.agent[i].voice : &b.reporter[i - b.agents].voice;
}

/* ---- time ---- */
static void print(double seconds)
{
	static uint64_t polls, ended;

	printf("%6.1f s: %zu registered, %llu polls, %llu ended (%llu in all), %llu refused, %llu broken, "
	       "%llu timed out; worst ms: register %.0f, report %.0f%s%s\n",
	       seconds, b.registered, (unsigned long long)(b.answers[POLLING] - polls),
	       (unsigned long long)(b.ended - ended), (unsigned long long)b.ended,
	       (unsigned long long)b.refused, (unsigned long long)b.chorus.broken,
	       (unsigned long long)b.chorus.late, (double)b.worst_usec[REGISTERING] / 1e3,
	       (double)b.worst_usec[REPORTING] / 1e3, b.last_error[0] ? "; " : "", b.last_error);
	fflush(stdout);
	polls = b.answers[POLLING];
	ended = b.ended;
	b.worst_usec[REPORTING] = 0;
	b.last_error[0] = 0;
}

static void loop(double seconds, size_t rate)
{
	int64_t began = clock_mono_usec(), printed = began;

	while (seconds > 0 ? clock_mono_usec() - began < (int64_t)(seconds * 1e6) : b.registered < b.agents) {
		chorus_turn(&b.chorus, voice_at, b.agents + b.reporters, rate / SWEEPS + 1, SWEEPS);
		if (clock_mono_usec() - printed > 1000000) {
			printed = clock_mono_usec();
			print((double)(printed - began) / 1e6);
		}
	}
	print((double)(clock_mono_usec() - began) / 1e6);
	if (b.registered == b.agents)
		printf("all %zu nodes registered within %.1f s\n", b.agents,
		       (double)(b.registered_usec - began) / 1e6);
}

static void start_ending(int number)
{
	is_ending = 1;
}

int main(int argc, char **argv)
{
	struct rlimit files;
	size_t nodes = SIZE_MAX, rate = 1000000;
	double seconds = 0;
	bool enrolling = false;

	if (argc < 2 || argv[1][0] == '-')
		die("usage", "agents FILE [--nodes N] [--seconds N] [--enroll] [--start-rate N] [--end-rate N] "
			     "[--speed N] [--heartbeats FILE]");
	b.speed = 1;
	for (int i = 2; i < argc; i++) {
		if (strcmp(argv[i], "--enroll") == 0)
			enrolling = true;
		else if (strcmp(argv[i], "--nodes") == 0 && i + 1 < argc)
			nodes = strtoul(argv[++i], NULL, 10);
		else if (strcmp(argv[i], "--seconds") == 0 && i + 1 < argc)
			seconds = strtod(argv[++i], NULL);
		else if (strcmp(argv[i], "--start-rate") == 0 && i + 1 < argc)
			rate = strtoul(argv[++i], NULL, 10);
		else if (strcmp(argv[i], "--end-rate") == 0 && i + 1 < argc)
			b.end_rate = strtod(argv[++i], NULL);
		else if (strcmp(argv[i], "--speed") == 0 && i + 1 < argc)
			b.speed = strtod(argv[++i], NULL);
		else if (strcmp(argv[i], "--heartbeats") == 0 && i + 1 < argc)
			b.heartbeats = map_counter(argv[++i]);
		else
			die("unknown word", argv[i]);
	}
	sigaction(SIGPIPE, &(struct sigaction){.sa_handler = SIG_IGN}, NULL);
	sigaction(SIGUSR1, &(struct sigaction){.sa_handler = start_ending, .sa_flags = SA_RESTART}, NULL);
	mu_seed_init(&b.seed, 1);
	getrlimit(RLIMIT_NOFILE, &files);
	files.rlim_cur = files.rlim_max;
	setrlimit(RLIMIT_NOFILE, &files);
	load(argv[1], nodes);
	b.start_usec = clock_wall_usec();
	b.chorus.next = go_on;
	b.chorus.answer = take;
	b.chorus.broke = broke;
	if (enrolling)
		enroll();
	loop(seconds, rate);
	return b.registered == b.agents ? 0 : 1;
}
