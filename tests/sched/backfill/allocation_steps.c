/* A job without GPUs has no devices to choose. So the work of starting it, which a decision counts in steps, does not
 * depend on the kinds of devices that its node has. */
#include <criterion/criterion.h>

#include "proto/config/conf.h"
#include "proto/schema/level.h"
#include "tests/sched/harness.h"
#include "tests/sched/make.h"

enum { WIDE_JOBS = 16 };

struct site {
	struct harness h;
	struct mu_arena arena;
};

static void apply(struct site *s, Mu__Event event)
{
	Mu__Author author = MU__AUTHOR__INIT;

	SET(&author, operator_, true);
	SET(&author, uid, 0);
	author.user = "root";
	author.node = event.kind_case == MU__EVENT__KIND_NODE_REGISTERED ? "n1" : NULL;
	event.base = (ProtobufCMessage){.descriptor = &mu__event__descriptor};
	event.author = &author;
	cr_assert_eq(h_apply(&s->h, &event), 0, "%s", s->h.verdict.text);
}

static void open_site(struct site *s, const char *gres)
{
	const char *text = mu_arena_printf(&s->arena,
					   "ClusterName=c\nSlurmctldHost=c1\nGresTypes=gpu,shard,nic\n"
					   "SelectTypeParameters=CR_CPU\nNodeName=n1 CPUs=8 Gres=%s\n"
					   "PartitionName=p Nodes=ALL Default=YES\n",
					   gres);
	Mu__Founded founded = MU__FOUNDED__INIT;
	Mu__NodeRegistered registered = MU__NODE_REGISTERED__INIT;
	struct mu_err err = {0};

	h_open(&s->h, true);
	cr_assert_eq(mu_conf_parse("muster.conf", text, NULL, NULL, NULL, &s->arena, &founded.config, &err),
		     0, "%s", err.text);
	SET(&founded, cluster_id, ((ProtobufCBinaryData){16, (uint8_t *)"0123456789abcdef"}));
	SET(&founded, level, MU_LEVEL);
	apply(s, (Mu__Event){.kind_case = MU__EVENT__KIND_FOUNDED, .founded = &founded});
	registered.inventory = make_inventory(&s->arena, sch_node(s->h.st, "n1"));
	apply(s, (Mu__Event){.kind_case = MU__EVENT__KIND_NODE_REGISTERED, .node_registered = &registered});
}

static uint32_t submit(struct site *s, uint32_t cpus, int64_t hours)
{
	Mu__Submitted submitted = MU__SUBMITTED__INIT;
	Mu__JobSpec spec = MU__JOB_SPEC__INIT;

	SET(&spec, cpus_per_task, cpus);
	SET(&spec, time_limit_sec, hours * 3600);
	SET(&spec, batch, true);
	submitted.spec = &spec;
	apply(s, (Mu__Event){.kind_case = MU__EVENT__KIND_SUBMITTED, .submitted = &submitted});
	return s->h.verdict.job;
}

/* The steps of the decision that starts a small job, which lasts through all the plans of the wide ones. */
static uint32_t steps_to_backfill(const char *gres)
{
	struct site s = {0};
	Mu__Event *event = NULL;

	open_site(&s, gres);
	for (int i = 0; i < WIDE_JOBS; i++)
		submit(&s, 6, 1);
	uint32_t small = submit(&s, 1, WIDE_JOBS);

	sch_decide(s.h.st, s.h.budget, &s.arena, &event);
	cr_assert_not_null(event);
	const Mu__Decided *decided = event->decided;
	uint32_t steps = decided->steps;

	cr_assert_gt(decided->n_plan, 0, "no job has a plan with %s", gres);
	cr_assert_eq(decided->n_start, 2, "%zu jobs start with %s", decided->n_start, gres);
	cr_assert_eq(decided->start[1]->job, small);
	h_close(&s.h);
	mu_arena_free(&s.arena);
	return steps;
}

Test(allocation_steps, job_without_gpus)
{
	static const char *const mixed[] = {"gpu:a:1,gpu:b:1", "gpu:2,shard:8", "gpu:2,nic:1"};
	uint32_t plain = steps_to_backfill("gpu:2");

	cr_assert_gt(plain, 0);
	for (size_t i = 0; i < sizeof mixed / sizeof *mixed; i++) {
		uint32_t steps = steps_to_backfill(mixed[i]);

		cr_expect_eq(steps, plain, "%u steps with %s, but %u with one type of GPU", steps, mixed[i],
			     plain);
	}
}
