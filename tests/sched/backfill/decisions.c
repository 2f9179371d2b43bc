/* tests/sched/backfill/decisions.c: everything that the scheduler decides over recorded streams and over workloads out
 * of seeds, as one line of a hash for each. Two builds of the scheduler that print the same decide the same:
 * four_ways.py builds it with two compilers, with and without optimisation.
 *
 * Usage: decisions SEEDS LOG... */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/map.h"
#include "proto/config/conf.h"
#include "proto/schema/pb.h"
#include "proto/schema/version.h"
#include "sched/explain/copy.h"
#include "sched/sim/sim.h"

static void print(const char *name, struct mu_hasher *h)
{
	struct mu_hash hash;
	char text[2 * MU_HASH_BYTES + 1];
	mu_hasher_done(h, &hash);
	mu_hash_print(&hash, text);
	printf("%s %s\n", name, text);
}

static void add_decision(const struct sch_state *st, uint32_t budget, struct mu_hasher *h)
{
	struct mu_arena arena = {0};
	struct mu_buf buf = {0};
	Mu__Event *e = NULL;
	sch_decide(st, budget, &arena, &e);
	if (e)
		mu_pb_pack(&e->base, &buf);
	mu_hasher_add(h, &buf.len, sizeof(buf.len));
	if (buf.len)
		mu_hasher_add(h, buf.data, buf.len);
	mu_buf_free(&buf);
	mu_arena_free(&arena);
}

/* The cycle knows no old feature version, so it gets a raised copy of such a state, as in a simulation. A copy
 * costs more than a decision, so only some positions get one. */
static void add_decisions(const struct sch_state *st, struct mu_hasher *h)
{
	enum { POSITIONS_PER_COPY = 8 };
	bool is_old = sch_level(st) < MU_PREVIOUS_LEVEL;

	if (is_old && sch_pos(st) % POSITIONS_PER_COPY)
		return;
	struct sch_state *raised = is_old ? sch__copy(st) : NULL;

	add_decision(raised ? raised : st, 40, h);
	add_decision(raised ? raised : st, 1000000, h);
	sch_state_free(raised);
}

/* Whatever had been decided there: what would this build decide after each event? */
static bool recorded(const char *path)
{
	static uint8_t bytes[1 << 20], head[12];
	struct sch_state *st = sch_state_new();
	struct sch_changes changes = {0};
	struct mu_hasher h;
	struct mu_hash digest;
	FILE *f = fopen(path, "rb");
	bool ok = f && fread(head, 1, 4, f) == 4 && memcmp(head, "MUL1", 4) == 0;
	const char *name = strrchr(path, '/');
	mu_hasher_init(&h);
	while (ok && fread(head, 1, sizeof(head), f) == sizeof(head) && mu_get_be64(head)) {
		uint32_t len = mu_get_be32(head + 8);
		struct sch_at at = {.pos = sch_pos(st) + 1, .time_usec = (int64_t)mu_get_be64(head)};
		struct sch_verdict v;
		struct mu_err err = {0};
		ok = len <= sizeof(bytes) && fread(bytes, 1, len, f) == len &&
		     sch_evolve(st, &at, bytes, len, &v, &changes, &err) == 0;
		sch_entry_done(st, at.pos, at.time_usec, &changes);
		sch_changes_reset(&changes);
		add_decisions(st, &h);
	}
	sch_digest(st, &digest);
	mu_hasher_add(&h, digest.b, sizeof(digest.b));
	if (f)
		fclose(f);
	sch_changes_free(&changes);
	sch_state_free(st);
	print(name ? name + 1 : path, &h);
	return ok;
}

static int add_event(void *arg, enum sch_sim_what what, uint32_t job, const Mu__Start *start,
		     const uint8_t *event, size_t len)
{
	struct mu_arena arena = {0};
	const Mu__Event *e =
	    what == SCH_SIM_EVENT ? (Mu__Event *)mu_pb_unpack(&mu__event__descriptor, event, len, &arena) : NULL;
	/* Other events change with new configuration keys, which is no change of the planner. */
	if (e && e->kind_case == MU__EVENT__KIND_DECIDED)
		mu_hasher_add(arg, event, len);
	mu_arena_free(&arena);
	return 0;
}

static const char *const CONFIGS[] = {
    "SchedulerType=sched/builtin\nSelectTypeParameters=CR_CPU\nNodeName=n[1-2] CPUs=32\n",
    "SchedulerParameters=bf_max_job_test=1\nSelectTypeParameters=CR_CORE\n"
    "NodeName=n[1-16] CPUs=8 ThreadsPerCore=2 Weight=2\nNodeName=m[1-4] CPUs=16\n",
    "SchedulerParameters=bf_max_job_test=20,bf_resolution=1\nPriorityType=priority/"
    "multifactor\nPriorityWeightAge=1000\n"
    "PriorityWeightJobSize=500\nPriorityWeightFairshare=2000\nNodeName=n[1-40] CPUs=4\n",
    "PriorityType=priority/multifactor\nPriorityWeightFairshare=1000\n"
    "PreemptType=preempt/partition_prio\nPreemptMode=REQUEUE\nNodeName=n[1-4] CPUs=32\n",
    "PreemptType=preempt/partition_prio\nPreemptMode=SUSPEND,GANG\nNodeName=n[1-4] CPUs=32\n",
};
/* From FIRST_SITE on, workloads also have accounts, arrays, reservations, failures and an urgent partition. */
enum { FIRST_SITE = 3, KINDS = sizeof CONFIGS / sizeof *CONFIGS };

static bool workload(uint64_t seed)
{
	struct mu_arena arena = {0};
	struct mu_err err = {0};
	struct sch_sim_job jobs[200];
	struct sch_sim_figures f;
	struct sch_sim *sim = NULL;
	struct mu_hasher h;
	Mu__Config *c = NULL;
	struct sch_sim_watch watch = {.arg = &h, .tell = add_event};
	struct sch_sim_model m = {.seed = seed,
				  .jobs = 200,
				  .users = 6,
				  .cpus_max = 48,
				  .load_percent = 110,
				  .cpus = 128,
				  .begin_usec = INT64_C(1790000000) * 1000000};
	char name[32];
	bool site = seed % KINDS >= FIRST_SITE;
	const char *text = mu_arena_printf(&arena,
					   "PriorityType=priority/basic\n"
					   "ClusterName=seeds\nSlurmctldHost=c\nSlurmdTimeout=0\n%s"
					   "PartitionName=p Nodes=ALL Default=YES\n%s",
					   CONFIGS[seed % KINDS],
					   site ? "PartitionName=urgent Nodes=n[1-2] PriorityTier=10\n" : "");
	mu_hasher_init(&h);
	int rc = mu_conf_parse("seeds", text, NULL, NULL, NULL, &arena, &c, &err);
	if (!rc)
		rc = sch_sim_new(c, m.begin_usec, &sim, &err);
	sch_sim_generate(&m, &arena, jobs);
	if (!rc && site) {
		struct sch_sim_act *acts;
		uint32_t count;
		sch_sim_year(&m, c, &arena, jobs, &acts, &count);
		sch_sim_plan(sim, acts, count);
	}
	if (!rc)
		rc = sch_sim_run(sim, jobs, m.jobs, seed % 2 ? 0 : 300, &watch, &f, &err);
	if (rc)
		fprintf(stderr, "seed %llu: %s\n", (unsigned long long)seed, err.text);
	snprintf(name, sizeof(name), "seed %llu", (unsigned long long)seed);
	print(name, &h);
	sch_sim_free(sim);
	mu_arena_free(&arena);
	return rc == 0;
}

int main(int argc, char **argv)
{
	bool ok = argc > 1;
	for (uint64_t seed = 1; ok && seed <= strtoull(argv[1], NULL, 10); seed++)
		ok = workload(seed);
	for (int i = 2; i < argc; i++)
		ok = recorded(argv[i]) && ok;
	return ok ? 0 : 1;
}
