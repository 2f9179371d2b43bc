/* Settings that version 0.3.0 ignored do not begin to act with a later reconfiguration. */
#include <criterion/criterion.h>

#include "proto/config/conf.h"
#include "sched/config_source.h"
#include "sched/ignored_settings.h"
#include "sched/sim/sim.h"

#define STOP "SchedulerParameters=assoc_limit_stop\n"

static Mu__Config *parse(const char *lines, struct mu_arena *arena)
{
	const char *text = mu_arena_printf(
	    arena, "ClusterName=c\nSlurmctldHost=c\nNodeName=n1\nPartitionName=p Nodes=ALL\n%s", lines);
	struct mu_err err = {0};
	Mu__Config *config = NULL;

	cr_assert_eq(mu_conf_parse("test", text, NULL, NULL, NULL, arena, &config, &err), 0, "%s", err.text);
	return config;
}

/* Whether the options act once NEXT replaces ACTIVE, which version 0.3.0 has written. */
static bool acts_after_upgrade(const char *active, const char *next)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__Config *before = parse(active, &arena), *after = parse(next, &arena);
	struct sch_sim *sim = NULL;
	struct mu_err err = {0};

	before->has_plan_options = false;
	before->plan_options = false;
	cr_assert_eq(sch_sim_new(before, INT64_C(1790000000000000), &sim, &err), 0, "%s", err.text);
	bool warns = sch_keep_ignored_settings(sch_sim_state(sim), 5, after, NULL, &arena) != NULL;

	cr_assert_neq(warns, (bool)after->plan_options);
	sch_sim_free(sim);
	return after->plan_options;
}

Test(ignored_settings, an_option_that_was_there_stays_ignored)
{
	cr_assert_not(acts_after_upgrade(STOP, STOP));
}

Test(ignored_settings, an_option_that_is_added_acts)
{
	cr_assert(acts_after_upgrade("", STOP));
}

Test(ignored_settings, the_administrator_can_enable_it)
{
	cr_assert(acts_after_upgrade(STOP, STOP "SlurmctldParameters=enable_ignored_settings\n"));
}

Test(ignored_settings, rank_order_acts_only_when_asked)
{
#define RANKS "TopologyParam=BlockAsNodeRank\n"
	static const struct {
		const char *active, *next;
		bool acts;
	} rows[] = {
	    {RANKS, RANKS, false},
	    {"TopologyParam=TopoOptional\n", RANKS, true},
	    {RANKS, RANKS "SlurmctldParameters=enable_ignored_settings\n", true},
	};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
		Mu__Config *before = parse(rows[i].active, &arena), *after = parse(rows[i].next, &arena);
		struct sch_sim *sim = NULL;
		struct mu_err err = {0};

		before->has_ranks_by_topology = false; /* as 0.3.0 has stored it */
		before->ranks_by_topology = false;
		cr_assert_eq(sch_sim_new(before, INT64_C(1790000000000000), &sim, &err), 0, "%s", err.text);
		bool warns = sch_keep_ignored_settings(sch_sim_state(sim), 5, after, NULL, &arena) != NULL;

		cr_expect_eq((bool)after->ranks_by_topology, rows[i].acts, "row %zu", i);
		cr_expect_neq(warns, rows[i].acts, "row %zu", i);
		sch_sim_free(sim);
	}
}

Test(ignored_settings, disable_root_jobs_acts_only_when_asked)
{
	static const struct {
		const char *active, *next;
		bool acts;
	} rows[] = {
	    {"DisableRootJobs=yes\n", "DisableRootJobs=yes\n", false},
	    {"DisableRootJobs=no\n", "DisableRootJobs=yes\n", true},
	    {"DisableRootJobs=yes\n", "DisableRootJobs=yes\nSlurmctldParameters=enable_ignored_settings\n",
	     true},
	};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
		Mu__Config *before = parse(rows[i].active, &arena), *after = parse(rows[i].next, &arena);
		struct sch_sim *sim = NULL;
		struct mu_err err = {0};

		before->has_disable_root_jobs = before->disable_root_jobs =
		    false; /* as 0.3.0 has stored it */
		cr_assert_eq(sch_sim_new(before, INT64_C(1790000000000000), &sim, &err), 0, "%s", err.text);
		bool warns = sch_keep_ignored_settings(sch_sim_state(sim), 5, after, NULL, &arena) != NULL;

		cr_expect_eq((bool)after->disable_root_jobs, rows[i].acts, "row %zu", i);
		cr_expect_neq(warns, rows[i].acts, "row %zu", i);
		sch_sim_free(sim);
	}
}

Test(ignored_settings, a_restart_applies_the_file_only_when_asked)
{
#define RESTART "SlurmctldParameters=reconfig_on_restart"
	static const struct {
		const char *active, *next;
		bool is_of_0_3, acts;
	} rows[] = {
	    {RESTART "\n", RESTART "\nKillWait=9\n", true, false},
	    {RESTART "\n", RESTART ",enable_ignored_settings\n", true, true},
	    {"", RESTART "\n", true, true},
	    {RESTART "\n", RESTART "\nKillWait=9\n", false, true},
	};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
		Mu__Config *before = parse(rows[i].active, &arena), *after = parse(rows[i].next, &arena);
		Mu__ReconfigureAsk ask = {.occasion = MU__CONFIG_OCCASION__OCCASION_RESTART,
					  .changed_usec = INT64_MAX};
		Mu__ConfigSet set = {.config = after};
		struct sch_sim *sim = NULL;
		struct mu_err err = {0};

		if (rows[i].is_of_0_3)
			before->has_reconfig_on_restart = before->reconfig_on_restart = false;
		cr_assert_eq(sch_sim_new(before, INT64_C(1790000000000000), &sim, &err), 0, "%s", err.text);
		cr_expect_eq(sch_config_judge(sch_sim_state(sim), &ask, &set),
			     rows[i].acts ? SCH_CONFIG_APPLY : SCH_CONFIG_NOT_ENABLED, "row %zu", i);
		bool warns = sch_keep_ignored_settings(sch_sim_state(sim), 5, after, NULL, &arena) != NULL;

		cr_expect_eq((bool)after->reconfig_on_restart, rows[i].acts, "row %zu", i);
		cr_expect_neq(warns, rows[i].acts, "row %zu", i);
		sch_sim_free(sim);
	}
}

Test(ignored_settings, the_feature_version_decides)
{
	static const struct {
		uint32_t level;
		bool stop_acts;
		uint32_t cpu_limit;
	} rows[] = {{4, false, 1}, {5, false, 0}, {6, true, 0}};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
		Mu__Config *before = parse(STOP, &arena);
		Mu__Config *after = parse(STOP "PartitionName=zero Nodes=ALL MaxCPUsPerNode=0\n", &arena);
		struct sch_sim *sim = NULL;
		struct mu_err err = {0};

		before->plan_options = false;
		cr_assert_eq(sch_sim_new(before, INT64_C(1790000000000000), &sim, &err), 0, "%s", err.text);
		(void)sch_keep_ignored_settings(sch_sim_state(sim), rows[i].level, after, NULL, &arena);
		cr_expect_eq((bool)after->plan_options, rows[i].stop_acts, "at level %u", rows[i].level);
		cr_expect_eq(after->partition[1]->max_cpus_node, rows[i].cpu_limit, "at level %u",
			     rows[i].level);
		sch_sim_free(sim);
	}
}
