/* tests/bench/cycle.c: the CPU time of whole scheduling cycles on a busy GPU cluster, with no I/O.
 *
 *     bench_cycle submit NODES PENDING [TRAIT...]   one more submission beside full nodes
 *     bench_cycle stranger NODES PENDING [TRAIT...] a submission starts under a limit, behind a user's flood in another account
 *     bench_cycle teammate NODES PENDING [TRAIT...] the same in the account of the flood; both need the trait "limits"
 *     bench_cycle end NODES PENDING [TRAIT...]      a job ends before its limit
 *     bench_cycle cancel NODES PENDING [TRAIT...]   a pending job that has a plan is cancelled
 *     bench_cycle drain NODES PENDING [TRAIT...]    a node is drained
 *     bench_cycle reserve NODES PENDING [TRAIT...]  a node is reserved for one of the next hours
 *     bench_cycle all NODES PENDING [TRAIT...]      end, submit, cancel, drain and reserve, each just filled and steady
 *     bench_cycle period NODES PENDING [TRAIT...]   five minutes pass, and all priorities are computed again
 *     bench_cycle reclaim NODES PENDING [TRAIT...]  an account that has lent its whole quota asks for all of it; needs "quotas"
 *     bench_cycle quota NODES PENDING [TRAIT...]    the longest entry after each kind of change to quotas, without a cycle
 *     bench_cycle trace NODES PENDING [TRAIT...]    loading the state and tracing a decision, after ten jobs have ended
 *     bench_cycle queue NODES PENDING               prints the jobs that "end" begins with, for Slurm
 *     bench_cycle month NODES JOBS [TRAIT...]       a simulation at 95 % load
 *
 * A sample lasts from the event until the scheduler has nothing left to say, and includes applying every decision.
 * Requests range from one GPU to eight nodes, with fair share, account limits and QOS preemption. The traits of
 * enum trait vary the site and its jobs. The word "brief" among them takes fewer samples. Samples begin when the queue has
 * just been filled; with the word "steady", after six more minutes of ends and submissions. Prints lines of a name and a number.
 *
 * The benchmarks also compile this file against the previous release, so it must use nothing that is newer. */
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <time.h>

#include "proto/base/seed.h"
#include "proto/config/conf.h"
#include "sched/sim/sim.h"
#include "sched/trace.h"
#include "tests/sched/harness.h"

enum {
	BUDGET = 30000,
	FILLING_BUDGET = 10 * BUDGET,
	GPUS = 8,
	ACCOUNTS = 8,
	USERS = 40,
	SAMPLES_MAX = 101,
	SAMPLES = 21,
	BRIEF_SAMPLES = 11,
	TRACE_SAMPLES = 21,
	BLOCK_NODES = 16,
	RESERVATIONS_MAX = 950, /* with those of the samples, a cluster can have them all */
	ARRAY_TASKS = 50,
	PERIOD_SEC = 300,
	HOUR_SEC = 3600,
	STEADY_SEC = 360,
	STEADY_STEP_SEC = 10,
	NODES_PER_STEADY_END = 100, /* in one step */
	LOAD_PERCENT = 95
};
static const char USAGE[] = "usage: bench_cycle EVENT|all|quota|trace|queue|month NODES JOBS [TRAIT...]; "
			    "see tests/bench/cycle.c";
static const int64_t BEGIN_USEC = INT64_C(1790000000) * SCH_USEC;

enum trait {
	ALIKE,	    /* all jobs are one user's, and ask for one GPU */
	DIVERSE,    /* hardly two jobs have the same memory or time limit */
	ARRAYS,	    /* a tenth of the submissions are arrays */
	PARTITIONS, /* each account also has a partition of a higher tier, on its own part of the nodes */
	RESERVED,   /* there is a future reservation for every ten nodes */
	BLOCKS,	    /* topology/block */
	TYPED,	    /* each node has one of two GPU types, and most jobs name one */
	LIMITS,	    /* tight limits on the GPUs of accounts and users, and on users' running jobs */
	PREEMPTING, /* half of the jobs can be preempted, and a fifth can preempt */
	LICENSES,   /* a tenth of the jobs need a scarce license */
	RESPONSIVE, /* MusterSchedulerPolicy=responsive */
	QUOTAS,	    /* each account has an equal part of the GPUs as its quota */
	TRAITS
};
static const char *const trait_name[TRAITS] = {
    [ALIKE] = "alike",		 [DIVERSE] = "diverse",	      [ARRAYS] = "arrays",
    [PARTITIONS] = "partitions", [RESERVED] = "reserved",     [BLOCKS] = "blocks",
    [TYPED] = "typed",		 [LIMITS] = "limits",	      [PREEMPTING] = "preempting",
    [LICENSES] = "licenses",	 [RESPONSIVE] = "responsive", [QUOTAS] = "quotas",
};
static const char *const gpu_type[] = {"a100", "h100"};

enum event { END, SUBMISSION, CANCEL, DRAIN, RESERVE, STRANGER, TEAMMATE, PERIOD, RECLAIM, EVENTS };
/* Most events change the site for good, and in more periods jobs would reach their limits. */
static const struct {
	const char *name;
	size_t samples;
} events[EVENTS] = {
    [END] = {"end", SAMPLES_MAX},	[SUBMISSION] = {"submit", SAMPLES},
    [CANCEL] = {"cancel", SAMPLES},	[DRAIN] = {"drain", SAMPLES},
    [RESERVE] = {"reserve", SAMPLES},	[STRANGER] = {"stranger", SAMPLES},
    [TEAMMATE] = {"teammate", SAMPLES}, [PERIOD] = {"period", 5},
    [RECLAIM] = {"reclaim", 1},
};

struct bench {
	struct mu_arena arena, slice; /* The first is reset between batches of events. */
	struct mu_seed seed;
	uint32_t nodes;
	bool has[TRAITS];
	bool is_flood; /* all drawn jobs are those of user0 */
	bool is_steady;
	size_t samples_max;
	bool is_filling; /* that is not measured, and so needs no short slices */
	bool has_lender; /* the last account has no drawn jobs */
	struct sch_sim *sim;
	struct sch_state *st;
	struct sch_changes changes;
	int64_t now_usec;
	uint64_t entries, plans_written, longest_slice_nsec;
	uint64_t trace_nsec[TRACE_SAMPLES];
	size_t traces_left;
};

/* NOLINTNEXTLINE(bugprone-macro-parentheses): an initializer cannot stand in parentheses. */
#define NEW(b, type, init) ((type *)mu_arena_dup(&(b)->arena, &(type)init, sizeof(type)))

static uint64_t cpu_nsec(void)
{
	struct timespec t;

	clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
	return (uint64_t)t.tv_sec * 1000000000 + (uint64_t)t.tv_nsec;
}

static void require(bool ok, const char *what)
{
	if (ok)
		return;
	fprintf(stderr, "bench_cycle: %s\n", what);
	exit(1);
}

static void *list_of(struct bench *b, void *item)
{
	return mu_arena_dup(&b->arena, &item, sizeof item);
}

static Mu__Author *author(struct bench *b, uint32_t user)
{
	Mu__Author *a = NEW(b, Mu__Author, MU__AUTHOR__INIT);

	a->user = mu_arena_printf(&b->arena, "user%u", user);
	a->verifier = (char *)"controller";
	SCH_SET(a, uid, 2000 + user);
	return a;
}

static Mu__Event *new_event(struct bench *b, Mu__Event__KindCase kind)
{
	Mu__Event *e = NEW(b, Mu__Event, MU__EVENT__INIT);

	e->kind_case = kind;
	e->author = author(b, 0);
	SCH_SET(e->author, operator_, true);
	return e;
}

/* ---- the site ---- */

static Mu__Event *accounts_event(struct bench *b, Mu__AccountsChange__KindCase kind, void *what)
{
	Mu__Event *e = new_event(b, MU__EVENT__KIND_ACCOUNTS_CHANGED);
	Mu__AccountsChange *change = NEW(b, Mu__AccountsChange, MU__ACCOUNTS_CHANGE__INIT);

	change->kind_case = kind;
	change->account = what; /* Any member of the union. */
	e->accounts_changed = NEW(b, Mu__AccountsChanged, MU__ACCOUNTS_CHANGED__INIT);
	e->accounts_changed->change = list_of(b, change);
	e->accounts_changed->n_change = 1;
	return e;
}

static void put(struct bench *b, Mu__AccountsChange__KindCase kind, void *what)
{
	struct mu_err err = {0};

	require(sch_sim_event(b->sim, accounts_event(b, kind, what), &err) == 0, err.text);
}

/* PERCENT of all GPUs. */
static Mu__Limits *gpu_limit(struct bench *b, int64_t percent)
{
	Mu__TresCount *gpus = NEW(b, Mu__TresCount, MU__TRES_COUNT__INIT);
	Mu__Limits *limits = NEW(b, Mu__Limits, MU__LIMITS__INIT);

	gpus->name = (char *)"gres/gpu";
	SCH_SET(gpus, count, (int64_t)b->nodes * GPUS * percent / 100);
	limits->grp_tres = list_of(b, gpus);
	limits->n_grp_tres = 1;
	return limits;
}

static void add_quota(struct bench *b, Mu__Limits *limits, int64_t count)
{
	Mu__TresCount *gpus = NEW(b, Mu__TresCount, MU__TRES_COUNT__INIT);

	gpus->name = (char *)"gres/gpu";
	SCH_SET(gpus, count, count);
	limits->quota_tres = list_of(b, gpus);
	limits->n_quota_tres = 1;
}

static void add_accounts(struct bench *b)
{
	char *names[] = {(char *)"low", (char *)"high", (char *)"normal"};
	Mu__Limits *of_account = gpu_limit(b, b->has[LIMITS] ? 15 : 50), *of_user = gpu_limit(b, 7);

	for (uint32_t i = 0; i < 2; i++) {
		Mu__QosPut qos = MU__QOS_PUT__INIT;

		qos.name = names[i];
		qos.preempt = names;
		qos.n_preempt = i;
		SCH_SET(&qos, create, true);
		SCH_SET(&qos, set_preempt, true);
		SCH_SET(&qos, priority, 100 * i);
		put(b, MU__ACCOUNTS_CHANGE__KIND_QOS, &qos);
	}
	SCH_SET(of_user, max_jobs, b->nodes / 8 + 1);
	if (b->has[QUOTAS])
		add_quota(b, of_account, (int64_t)b->nodes * GPUS / ACCOUNTS);
	for (uint32_t i = 0; i < ACCOUNTS + USERS; i++) {
		Mu__AccountPut account = MU__ACCOUNT_PUT__INIT;
		Mu__UserPut user = MU__USER_PUT__INIT;
		Mu__AssocPut assoc = MU__ASSOC_PUT__INIT;

		assoc.account = mu_arena_printf(&b->arena, "team%u", i % ACCOUNTS);
		assoc.qos = names;
		assoc.n_qos = 3;
		SCH_SET(&assoc, create, true);
		SCH_SET(&assoc, set_qos, true);
		if (i < ACCOUNTS) {
			account.name = assoc.account;
			assoc.limits = b->has[ALIKE] ? NULL : of_account;
			SCH_SET(&account, create, true);
			put(b, MU__ACCOUNTS_CHANGE__KIND_ACCOUNT, &account);
		} else {
			assoc.user = mu_arena_printf(&b->arena, "user%u", i - ACCOUNTS);
			assoc.limits = b->has[LIMITS] ? of_user : NULL;
			user.name = assoc.user;
			user.default_account = assoc.account;
			SCH_SET(&user, create, true);
			put(b, MU__ACCOUNTS_CHANGE__KIND_USER, &user);
		}
		put(b, MU__ACCOUNTS_CHANGE__KIND_ASSOC, &assoc);
	}
}

static Mu__Event *reservation_event(struct bench *b, char *name, char *nodes, int64_t start_usec)
{
	Mu__Event *e = new_event(b, MU__EVENT__KIND_RESERVATION_CHANGED);
	Mu__ReservationChanged *change = NEW(b, Mu__ReservationChanged, MU__RESERVATION_CHANGED__INIT);

	change->row = NEW(b, Mu__ReservationRow, MU__RESERVATION_ROW__INIT);
	change->row->name = name;
	change->row->nodes = nodes;
	change->row->user = list_of(b, e->author->user);
	change->row->n_user = 1;
	SCH_SET(change->row, start_usec, start_usec);
	SCH_SET(change, duration_sec, HOUR_SEC);
	SCH_SET(change, set_users, true);
	SCH_SET(change, create, true);
	e->reservation_changed = change;
	return e;
}

/* Four nodes for an hour, every two hours. */
static void add_reservations(struct bench *b)
{
	for (uint32_t i = 0; i < MIN(b->nodes / 10, RESERVATIONS_MAX); i++) {
		Mu__Event *e =
		    reservation_event(b, mu_arena_printf(&b->arena, "r%u", i),
				      mu_arena_printf(&b->arena, "n[%u-%u]", 10 * i + 1, 10 * i + 4),
				      BEGIN_USEC + (int64_t)(i + 1) * 2 * HOUR_SEC * SCH_USEC);
		struct mu_err err = {0};

		require(sch_sim_event(b->sim, e, &err) == 0, err.text);
	}
}

static void write_nodes(const struct bench *b, struct mu_buf *conf)
{
	uint32_t half = b->nodes / 2, each = b->nodes / ACCOUNTS;

	if (b->has[TYPED])
		for (uint32_t i = 0; i < 2; i++)
			mu_buf_printf(conf, "NodeName=n[%u-%u] CPUs=96 RealMemory=768000 Gres=gpu:%s:%d\n",
				      i * half + 1, (i + 1) * half, gpu_type[i], GPUS);
	else
		mu_buf_printf(conf, "NodeName=n[1-%u] CPUs=96 RealMemory=768000 Gres=gpu:%d\n", b->nodes,
			      GPUS);
	mu_buf_str(conf, "PartitionName=gpu Nodes=ALL Default=YES\n");
	for (uint32_t i = 0; b->has[PARTITIONS] && i < ACCOUNTS; i++)
		mu_buf_printf(conf, "PartitionName=team%u Nodes=n[%u-%u] PriorityTier=2\n", i, i * each + 1,
			      (i + 1) * each);
	if (!b->has[BLOCKS])
		return;
	mu_buf_str(conf, "TopologyPlugin=topology/block\n");
	for (uint32_t i = 0; i < b->nodes / BLOCK_NODES; i++)
		mu_buf_printf(conf, "BlockName=b%u Nodes=n[%u-%u]\n", i, i * BLOCK_NODES + 1,
			      (i + 1) * BLOCK_NODES);
}

static void found(struct bench *b)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf conf = {0};

	mu_buf_str(&conf,
		   "ClusterName=bench\nSlurmctldHost=c\nSlurmdTimeout=0\nGresTypes=gpu\nMaxJobCount=2000000\n"
		   "SelectTypeParameters=CR_Core_Memory\nPriorityType=priority/multifactor\n"
		   "PriorityWeightFairshare=10000\nPriorityWeightAge=1000\nPriorityWeightQOS=5000\n"
		   "AccountingStorageEnforce=limits,qos\nAccountingStorageTRES=gres/gpu\n"
		   "PreemptType=preempt/qos\nPreemptMode=REQUEUE\n");
	if (b->has[LICENSES])
		mu_buf_printf(&conf, "Licenses=solver:%u\n", b->nodes / 8 + 1);
	if (b->has[RESPONSIVE])
		mu_buf_str(&conf, "MusterSchedulerPolicy=responsive\n");
	write_nodes(b, &conf);
	const char *text = mu_arena_strdup(&b->arena, (const char *)conf.data);
	struct mu_err err = {0};
	Mu__Config *config = NULL;

	require(mu_conf_parse("bench", text, NULL, NULL, NULL, &b->arena, &config, &err) == 0, err.text);
	require(sch_sim_new(config, BEGIN_USEC, &b->sim, &err) == 0, err.text);
	add_accounts(b);
	if (b->has[RESERVED])
		add_reservations(b);
}

static bool chance(struct bench *b, uint32_t percent)
{
	return mu_seed_below(&b->seed, 100) < percent;
}

/* Without traits it draws no random number. */
static void add_traits(struct bench *b, Mu__JobSpec *spec, uint32_t user)
{
	if (b->has[DIVERSE]) {
		spec->mem_node_mib -= mu_seed_below(&b->seed, 32000);
		spec->time_limit_sec -= 60 * (int64_t)mu_seed_below(&b->seed, 50);
	}
	if (b->has[ARRAYS] && spec->nodes_min == 1 && chance(b, 10))
		spec->array = mu_arena_printf(&b->arena, "1-%d", ARRAY_TASKS);
	if (b->has[PARTITIONS] && spec->nodes_min <= b->nodes / ACCOUNTS && chance(b, 70)) {
		char *names[] = {mu_arena_printf(&b->arena, "team%u", user % ACCOUNTS), (char *)"gpu"};

		spec->partition = mu_arena_dup(&b->arena, names, sizeof names);
		spec->n_partition = chance(b, 50) ? 2 : 1;
	}
	if (b->has[TYPED] && chance(b, 70)) {
		uint64_t type = mu_seed_below(&b->seed, 2);

		if (spec->n_partition) /* The account's own partition has one type. */
			type = user % ACCOUNTS / (ACCOUNTS / 2);
		spec->gres[0]->type = (char *)gpu_type[type];
	}
	if (b->has[LICENSES] && chance(b, 10))
		spec->licenses = (char *)"solver:1";
}

static struct sch_sim_job draw_job(struct bench *b)
{
	static const struct {
		uint32_t percent, nodes, gpus;
	} sizes[] = {{50, 1, 1}, {15, 1, 2}, {12, 1, 4}, {13, 1, 8}, {5, 2, 8}, {3, 4, 8}, {2, 8, 8}};
	static const int hours[] = {1, 2, 4, 6, 12, 24};
	Mu__JobSpec *spec = NEW(b, Mu__JobSpec, MU__JOB_SPEC__INIT);
	Mu__GresAsk *gpus = NEW(b, Mu__GresAsk, MU__GRES_ASK__INIT);
	uint64_t draw = b->has[ALIKE] ? 0 : mu_seed_below(&b->seed, 100),
		 qos = b->has[ALIKE] ? 50 : mu_seed_below(&b->seed, 100);
	size_t size = 0;

	for (; draw >= sizes[size].percent; size++)
		draw -= sizes[size].percent;
	gpus->name = (char *)"gpu";
	SCH_SET(gpus, count, sizes[size].gpus);
	spec->gres = list_of(b, gpus);
	spec->n_gres = 1;
	spec->qos = (char *)(qos < (b->has[PREEMPTING] ? 50 : 20) ? "low" : "normal");
	if (qos >= (b->has[PREEMPTING] ? 80 : 97))
		spec->qos = (char *)"high";
	SCH_SET(spec, batch, true);
	SCH_SET(spec, nodes_min, sizes[size].nodes);
	SCH_SET(spec, nodes_max, sizes[size].nodes);
	SCH_SET(spec, cpus_per_task,
		sizes[size].gpus * (b->has[ALIKE] ? 4 : 4 + 4 * (uint32_t)mu_seed_below(&b->seed, 3)));
	SCH_SET(spec, mem_node_mib, (uint64_t)sizes[size].gpus * 64000);
	SCH_SET(spec, time_limit_sec,
		(int64_t)HOUR_SEC * (b->has[ALIKE] ? 1 : hours[mu_seed_below(&b->seed, 6)]));
	int64_t percent_used = 10 + (int64_t)mu_seed_below(&b->seed, 91);
	uint32_t user = b->has[ALIKE] || b->is_flood ? 0 : (uint32_t)mu_seed_below(&b->seed, USERS);

	if (b->has_lender && user % ACCOUNTS == ACCOUNTS - 1)
		user = user / ACCOUNTS;
	add_traits(b, spec, user);
	return (struct sch_sim_job){.spec = spec,
				    .author = author(b, user),
				    .run_usec = spec->time_limit_sec * SCH_USEC / 100 * percent_used};
}

/* ---- single events ---- */

static void apply(struct bench *b, const Mu__Event *e)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	struct sch_at at = {.pos = sch_pos(b->st) + 1, .time_usec = b->now_usec};
	struct sch_verdict verdict;
	struct mu_err err = {0};

	mu_pb_pack(&e->base, &bytes);
	sch_changes_reset(&b->changes);
	require(sch_evolve(b->st, &at, bytes.data, bytes.len, &verdict, &b->changes, &err) == 0, err.text);
	require(verdict.code == 0, verdict.text);
	sch_entry_done(b->st, at.pos, at.time_usec, &b->changes);
	b->entries++;
}

static void submit(struct bench *b, struct sch_sim_job job)
{
	Mu__Event *e = new_event(b, MU__EVENT__KIND_SUBMITTED);

	e->author = job.author;
	e->submitted = NEW(b, Mu__Submitted, MU__SUBMITTED__INIT);
	e->submitted->spec = job.spec;
	apply(b, e);
}

/* A job of USER for one GPU, behind all pending jobs. */
static struct sch_sim_job last_job(struct bench *b, uint32_t user)
{
	struct sch_sim_job job = draw_job(b);

	job.author = author(b, user);
	job.spec->qos = (char *)"low";
	job.spec->nodes_min = 1;
	job.spec->nodes_max = 1;
	job.spec->gres[0]->count = 1;
	SCH_SET(job.spec, nice, 100000);
	return job;
}

/* The lender's whole quota, as whole nodes. */
static struct sch_sim_job wide_job(struct bench *b)
{
	struct sch_sim_job job = draw_job(b);

	job.author = author(b, ACCOUNTS - 1);
	job.spec->qos = (char *)"normal";
	job.spec->nodes_min = b->nodes / ACCOUNTS;
	job.spec->nodes_max = b->nodes / ACCOUNTS;
	job.spec->gres[0]->count = GPUS;
	return job;
}

static void end(struct bench *b, const struct sch_job *job)
{
	uint32_t id = job->id, attempt = job->attempt, count = job->run->alloc_count;

	for (uint32_t i = 0; i < count; i++) {
		Mu__Event *e = new_event(b, MU__EVENT__KIND_ATTEMPT_ENDED);

		e->attempt_ended = NEW(b, Mu__AttemptEnded, MU__ATTEMPT_ENDED__INIT);
		e->author->node = mu_arena_strdup(&b->arena, job->run->alloc[i].name->text);
		e->attempt_ended->node = e->author->node;
		SCH_SET(e->attempt_ended, job, id);
		SCH_SET(e->attempt_ended, attempt, attempt);
		SCH_SET(e->attempt_ended, batch, i == 0);
		SCH_SET(e->attempt_ended, released, true);
		apply(b, e);
	}
}

static void cancel(struct bench *b, uint32_t id)
{
	Mu__Event *e = new_event(b, MU__EVENT__KIND_JOB_SIGNAL);

	e->job_signal = NEW(b, Mu__JobSignal, MU__JOB_SIGNAL__INIT);
	e->job_signal->job = &id;
	e->job_signal->n_job = 1;
	apply(b, e);
	require(sch__job(b->st, id)->state == JOB_CANCELLED, "a job was not cancelled");
}

/* Samples drain different nodes, spread over the cluster. */
static void drain(struct bench *b, uint32_t sample)
{
	Mu__Event *e = new_event(b, MU__EVENT__KIND_NODE_UPDATE);
	char *name = mu_arena_printf(&b->arena, "n%u", 1 + sample * b->nodes / SAMPLES);

	e->node_update = NEW(b, Mu__NodeUpdate, MU__NODE_UPDATE__INIT);
	e->node_update->node = list_of(b, name);
	e->node_update->n_node = 1;
	e->node_update->state = (char *)"DRAIN";
	e->node_update->reason = (char *)"benchmark";
	apply(b, e);
	require(!sch__node(b->st, name)->usable, "a node was not drained");
}

/* The node is none of those that the trait RESERVED takes. Its jobs may run into the reservation. */
static void reserve(struct bench *b, uint32_t sample)
{
	uint32_t node = 10 * (sample * (b->nodes / 10) / SAMPLES) + 7;
	Mu__Event *e = reservation_event(b, mu_arena_printf(&b->arena, "new%u", sample),
					 mu_arena_printf(&b->arena, "n%u", node),
					 b->now_usec + (int64_t)(sample + 1) * HOUR_SEC * SCH_USEC);

	SCH_SET(e->reservation_changed->row, flags, RESV_FLAG_IGNORE_JOBS);
	apply(b, e);
}

static Mu__Event *tick_event(struct bench *b)
{
	Mu__Event *e = new_event(b, MU__EVENT__KIND_TICK);

	e->tick = NEW(b, Mu__Tick, MU__TICK__INIT);
	return e;
}

static void tick(struct bench *b)
{
	do {
		apply(b, tick_event(b));
	} while (sch_work_count(b->st));
}

/* As a reader does it, on a state of its own. */
static void time_trace(struct bench *b, const Mu__Decided *logged)
{
	Mu__DecisionTrace trace = MU__DECISION_TRACE__INIT;
	struct mu_err err = {0};
	uint64_t from = cpu_nsec();
	struct sch_state *basis = h_copy(b->st, &err);

	require(basis, err.text);
	sch_trace(basis, &(struct sch_trace_request){.logged = logged}, &b->slice, &trace);
	require(trace.n_action > 0, "a decision has no trace");
	b->trace_nsec[--b->traces_left] = cpu_nsec() - from;
	sch_state_free(basis);
}

/* Under the responsive policy, a slice can stop starting jobs. One without a budget would still try the whole queue. */
static uint32_t budget_of(const struct bench *b)
{
	if (!b->is_filling)
		return BUDGET;
	return b->has[RESPONSIVE] ? FILLING_BUDGET : UINT32_MAX;
}

/* Decides until nothing is left. Preempted jobs leave at once. */
static void settle(struct bench *b)
{
	while (sch_wants_decide(b->st)) {
		uint64_t from = cpu_nsec();
		Mu__Event *e = NULL;

		mu_arena_reset(&b->slice);
		sch_decide(b->st, budget_of(b), &b->slice, &e);
		uint64_t nsec = cpu_nsec() - from;

		b->longest_slice_nsec = MAX(b->longest_slice_nsec, nsec);
		if (!e)
			return;
		if (b->traces_left && (e->decided->n_start || e->decided->n_preempt))
			time_trace(b, e->decided);
		e->author = new_event(b, MU__EVENT__KIND_DECIDED)->author;
		apply(b, e);
		b->plans_written += e->decided->n_plan;
		for (size_t i = 0; i < e->decided->n_preempt; i++)
			end(b, sch__job(b->st, e->decided->preempt[i]->job));
	}
}

/* Fills the nodes at different times, and then the queue. */
static void fill(struct bench *b, uint32_t pending)
{
	struct mu_err err = {0};

	b->st = h_copy(sch_sim_state(b->sim), &err);
	require(b->st, err.text);
	b->now_usec = sch_now_usec(b->st);
	b->is_filling = true;
	while (b->st->pending < pending) {
		uint32_t batch = b->st->pending < 20 ? 1 + b->nodes / 64 : 1 + (pending - b->st->pending) / 2;

		b->now_usec += 7 * SCH_USEC;
		for (uint32_t i = 0; i < batch; i++) {
			submit(b, draw_job(b));
			mu_arena_reset(&b->arena);
		}
		settle(b);
	}
	b->is_filling = false;
}

static const struct sch_job *any_job_in(struct bench *b, uint32_t state)
{
	for (;;) {
		const struct sch_job *job =
		    sch__job(b->st, mu_seed_below(&b->seed, b->st->cluster->next_job_id));

		if (job && job->state == state)
			return job;
	}
}

/* Under tight limits no job has a plan, and any pending one will do. */
static uint32_t any_planned_job(struct bench *b)
{
	uint64_t id = 0;

	require(b->st->pending > 0, "no job is left to cancel");
	if (b->st->plans.count == 0)
		return any_job_in(b, JOB_PENDING)->id;
	for (uint64_t left = 1 + mu_seed_below(&b->seed, b->st->plans.count); left > 0; left--)
		(void)mu_map_next_u64(&b->st->plans, id + 1, &id);
	return (uint32_t)id;
}

/* On 1,000 nodes, one job ends and one arrives for each second; on a larger site, as many more. */
static void make_steady(struct bench *b)
{
	b->is_filling = true;
	for (int sec = 0; sec < STEADY_SEC; sec += STEADY_STEP_SEC) {
		b->now_usec += STEADY_STEP_SEC * SCH_USEC;
		tick(b);
		for (uint32_t i = 0; i < MAX(b->nodes / NODES_PER_STEADY_END, 1); i++) {
			end(b, any_job_in(b, JOB_RUNNING));
			submit(b, draw_job(b));
		}
		settle(b);
		mu_arena_reset(&b->arena);
	}
	b->is_filling = false;
}

static int by_value(const void *a, const void *b)
{
	uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

	return (int)(x > y) - (int)(x < y);
}

static void print_samples(const char *prefix, const char *name, uint64_t *v, size_t count, double unit)
{
	uint64_t sum = 0;

	qsort(v, count, sizeof(*v), by_value);
	for (size_t i = 0; i < count; i++)
		sum += v[i];
	uint64_t median = v[count / 2];

	printf("%s%s_median %.3f\n", prefix, name, (double)median / unit);
	printf("%s%s_mean %.3f\n", prefix, name, (double)sum / (double)count / unit);
	printf("%s%s_max %.3f\n", prefix, name, (double)v[count - 1] / unit);
}

/* The job that EVENT ends or cancels, or 0. Choosing it is not part of the sample. */
static uint32_t choose_job(struct bench *b, enum event event)
{
	if (event == END)
		return any_job_in(b, JOB_RUNNING)->id;
	if (event == CANCEL)
		return any_planned_job(b);
	return 0;
}

static void cause(struct bench *b, enum event event, uint32_t sample, uint32_t job)
{
	switch (event) {
	case END:
		end(b, sch__job(b->st, job));
		break;
	case SUBMISSION:
		submit(b, draw_job(b));
		break;
	case CANCEL:
		cancel(b, job);
		break;
	case DRAIN:
		drain(b, sample);
		break;
	case RESERVE:
		reserve(b, sample);
		break;
	case PERIOD:
		tick(b);
		break;
	case RECLAIM:
		submit(b, wide_job(b));
		break;
	default:
		submit(b, last_job(b, event == TEAMMATE ? ACCOUNTS : 1));
	}
}

/* The names of the figures begin with PREFIX. */
static void measure(struct bench *b, enum event event, const char *prefix)
{
	uint64_t nsec[SAMPLES_MAX], entries[SAMPLES_MAX], plans[SAMPLES_MAX];
	size_t count = MIN(events[event].samples, b->samples_max);
	uint32_t next_id = b->st->cluster->next_job_id;
	uint32_t pending = b->st->pending;

	b->longest_slice_nsec = 0;
	for (uint32_t i = 0; i < count; i++) {
		uint32_t job = choose_job(b, event);
		uint64_t from = cpu_nsec();

		b->now_usec += (event == PERIOD ? PERIOD_SEC : 1) * SCH_USEC;
		b->entries = 0;
		b->plans_written = 0;
		cause(b, event, i, job);
		settle(b);
		require(!b->is_flood || b->st->pending == pending, "the submitted job has not started");
		nsec[i] = cpu_nsec() - from;
		entries[i] = b->entries;
		plans[i] = b->plans_written;
	}
	require(b->st->cluster->starts_void == 0, "a start was rejected");
	require(event != RECLAIM || sch__job(b->st, next_id)->state == JOB_RUNNING,
		"the owner's job has not started");
	print_samples(prefix, "ms", nsec, count, 1e6);
	print_samples(prefix, "entries", entries, count, 1);
	print_samples(prefix, "plans", plans, count, 1);
	printf("%slongest_slice_ms %.3f\n", prefix, (double)b->longest_slice_nsec / 1e6);
	printf("%spending %u\n%splanned %zu\n", prefix, b->st->pending, prefix, b->st->plans.count);
}

/* A large site takes long to fill, so the events share that. Each has a copy of the state, whose first cycle is not measured. */
static void measure_on_copies(struct bench *b, const char *state_name)
{
	struct sch_state *original = b->st;
	struct mu_seed seed = b->seed;
	int64_t now_usec = b->now_usec;

	for (enum event event = END; event <= RESERVE; event++) {
		struct mu_err err = {0};

		b->st = h_copy(original, &err);
		require(b->st, err.text);
		settle(b);
		measure(b, event, mu_arena_printf(&b->arena, "%s_%s_", state_name, events[event].name));
		sch_changes_reset(&b->changes);
		sch_state_free(b->st);
		b->seed = seed;
		b->now_usec = now_usec;
	}
	b->st = original;
}

static void print_memory(void)
{
	struct rusage usage;

	require(getrusage(RUSAGE_SELF, &usage) == 0, "getrusage failed");
	printf("peak_mib %ld\n", usage.ru_maxrss / 1024);
}

static void measure_all(struct bench *b, uint32_t pending)
{
	b->samples_max = MIN(b->samples_max, SAMPLES);
	fill(b, pending);
	measure_on_copies(b, "filled");
	make_steady(b);
	measure_on_copies(b, "steady");
}

static void measure_one(struct bench *b, enum event event, uint32_t pending)
{
	uint64_t from = cpu_nsec();

	b->is_flood = event == STRANGER || event == TEAMMATE;
	require(!b->is_flood || b->has[LIMITS], "stranger and teammate need the trait limits");
	b->has_lender = event == RECLAIM;
	require(!b->has_lender || b->has[QUOTAS], "reclaim needs the trait quotas");
	fill(b, pending);
	printf("fill_seconds %.2f\nrunning %zu\n", (double)(cpu_nsec() - from) / 1e9, b->st->running.count);
	if (b->is_steady)
		make_steady(b);
	measure(b, event, "");
	print_memory();
}

static void measure_traces(struct bench *b)
{
	for (b->traces_left = TRACE_SAMPLES; b->traces_left; settle(b)) {
		b->now_usec += SCH_USEC;
		for (int i = 0; i < 10; i++) {
			end(b, any_job_in(b, JOB_RUNNING));
			submit(b, draw_job(b));
		}
	}
	print_samples("", "ms", b->trace_nsec, TRACE_SAMPLES, 1e6);
}

static void measure_quota_changes(struct bench *b)
{
	static const struct {
		const char *name, *account, *parent;
		int64_t gpus;
	} changes[] = {{"first", "team0", NULL, 8},
		       {"amount", "team0", NULL, 16},
		       {"second", "team1", NULL, 16},
		       {"move", "team0", "team1", 16},
		       {"remove", "team0", NULL, -1}};

	for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
		Mu__AssocPut assoc = MU__ASSOC_PUT__INIT;

		assoc.account = (char *)changes[i].account;
		assoc.parent = (char *)changes[i].parent;
		assoc.limits = NEW(b, Mu__Limits, MU__LIMITS__INIT);
		add_quota(b, assoc.limits, changes[i].gpus);
		Mu__Event *e = accounts_event(b, MU__ACCOUNTS_CHANGE__KIND_ASSOC, &assoc);
		uint64_t longest_nsec = 0;

		for (b->entries = 0; !b->entries || sch_work_count(b->st); e = tick_event(b)) {
			uint64_t from = cpu_nsec();

			apply(b, e);
			uint64_t nsec = cpu_nsec() - from;

			longest_nsec = MAX(longest_nsec, nsec);
		}
		printf("%s_ms %.3f\n%s_entries %llu\n", changes[i].name, (double)longest_nsec / 1e6,
		       changes[i].name, (unsigned long long)b->entries);
	}
	printf("running %zu\n", b->st->running.count);
}

/* A line for each job: user, account, QOS, nodes, GPUs, CPUs, MiB, minutes left, and its nodes or "-". */
static void print_queue(struct bench *b)
{
	for (uint32_t id = 1; id < b->st->cluster->next_job_id; id++) {
		const Mu__JobRow *job = sch_job(b->st, id);

		if (!job || (job->state != JOB_RUNNING && job->state != JOB_PENDING))
			continue;
		bool runs = job->state == JOB_RUNNING;
		int64_t used_sec = runs ? (b->now_usec - job->start_usec) / SCH_USEC : 0;

		printf("%s %s %s %u %llu %u %llu %lld %s\n", job->user, job->account, job->qos,
		       job->nodes_min, (unsigned long long)job->spec->gres[0]->count, job->cpus_per_task,
		       (unsigned long long)job->mem_node_mib,
		       (long long)((job->time_limit_sec - used_sec) / 60), runs ? job->node_list : "-");
	}
}

/* ---- a simulation ---- */

static void simulate(struct bench *b, uint32_t count)
{
	struct sch_sim_job *jobs = mu_arena_alloc(&b->arena, count * sizeof(*jobs));
	struct sch_sim_figures figures;
	struct mu_err err = {0};
	int64_t gpu_usec = 0, at = BEGIN_USEC;
	double wait_sec = 0;

	require(!b->has[ARRAYS], "a simulation cannot have arrays");
	for (uint32_t i = 0; i < count; i++) {
		jobs[i] = draw_job(b);
		gpu_usec +=
		    jobs[i].run_usec * jobs[i].spec->nodes_min * (int64_t)jobs[i].spec->gres[0]->count;
	}
	int64_t gap_usec = gpu_usec / MAX(count, 1) * 100 / LOAD_PERCENT / GPUS / b->nodes;

	for (uint32_t i = 0; i < count; i++) {
		at += (int64_t)mu_seed_below(&b->seed, 2 * (uint64_t)gap_usec);
		jobs[i].submit_usec = at;
	}
	uint64_t from = cpu_nsec();

	sch_sim_digest_on_demand(b->sim);
	require(sch_sim_run(b->sim, jobs, count, 0, NULL, &figures, &err) == 0, err.text);
	require(figures.started == count, "not all jobs have started");
	for (uint32_t i = 0; i < count; i++)
		wait_sec += (double)(jobs[i].start_usec - jobs[i].submit_usec) / 1e6;
	printf("seconds %.3f\ndays %.1f\npending_max %u\nmean_wait_sec %.3f\n",
	       (double)(cpu_nsec() - from) / 1e9, (double)(at - BEGIN_USEC) / 86400e6, figures.waiting_max,
	       wait_sec / count);
}

static void set_trait(struct bench *b, const char *name)
{
	enum trait trait = 0;

	while (trait < TRAITS && strcmp(trait_name[trait], name) != 0)
		trait++;
	require(trait < TRAITS,
		mu_arena_printf(&b->arena, "%s is not a trait: see tests/bench/cycle.c", name));
	b->has[trait] = true;
}

static enum event event_named(const char *name)
{
	enum event event = 0;

	while (event < EVENTS && strcmp(events[event].name, name) != 0)
		event++;
	require(event < EVENTS, USAGE);
	return event;
}

int main(int argc, char **argv)
{
	struct bench b = {.samples_max = SAMPLES_MAX};

	require(argc > 3, USAGE);
	for (int i = 4; i < argc; i++) {
		if (strcmp(argv[i], "brief") == 0)
			b.samples_max = BRIEF_SAMPLES;
		else if (strcmp(argv[i], "steady") == 0)
			b.is_steady = true;
		else
			set_trait(&b, argv[i]);
	}
	/* As in musterd: freed memory is kept, so that a slice does not begin with page faults. */
	(void)mallopt(M_MMAP_THRESHOLD, 32 << 20);
	(void)mallopt(M_TRIM_THRESHOLD, 64 << 20);
	uint32_t jobs = (uint32_t)strtoul(argv[3], NULL, 10);

	b.nodes = (uint32_t)strtoul(argv[2], NULL, 10);
	b.changes.keep_rows = true;
	mu_seed_init(&b.seed, 1);
	found(&b);
	MU_CLEANUP(mu_arena_free) struct mu_arena site = b.arena; /* The simulator may refer to it. */

	b.arena = (struct mu_arena){0};
	if (strcmp(argv[1], "month") == 0) {
		simulate(&b, jobs);
	} else if (strcmp(argv[1], "queue") == 0) {
		fill(&b, jobs);
		print_queue(&b);
	} else if (strcmp(argv[1], "trace") == 0) {
		fill(&b, jobs);
		measure_traces(&b);
	} else if (strcmp(argv[1], "quota") == 0) {
		fill(&b, jobs);
		measure_quota_changes(&b);
	} else if (strcmp(argv[1], "all") == 0) {
		measure_all(&b, jobs);
	} else {
		measure_one(&b, event_named(argv[1]), jobs);
	}
	sch_state_free(b.st);
	sch_sim_free(b.sim);
	sch_changes_free(&b.changes);
	mu_arena_free(&b.slice);
	mu_arena_free(&b.arena);
	return 0;
}
