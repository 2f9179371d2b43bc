/* See imported_cluster.h. */
#include "log/tools/whatif/imported_cluster.h"

#include "proto/config/conf_fold.h"
#include "sched/sim/recorded.h"

/* Usage that is this many half-lives old has less than 0.1 % of its weight. */
enum { HALF_LIVES = 10, NODES_MAX = 100000, USAGE_RUNS = 256 };

/* Records do not list a user's groups, so AllowGroups cannot be checked. Nodes whose line has no size get the one that
 * they registered. */
static int make_config(const struct sch_state *present, const struct sch_whatif_change *change,
		       struct mu_arena *arena, Mu__Config **ret, struct mu_err *err)
{
	Mu__Config *altered = NULL;
	int code = change->alter ? change->alter(change->arg, sch_config(present), arena, &altered, err) : 0;

	code =
	    code ? code : mu_conf_expand(altered ? altered : sch_config(present), NODES_MAX, arena, ret, err);
	if (code)
		return code;
	Mu__Config *c = *ret = mu_arena_dup(arena, *ret, sizeof **ret);
	c->has_slurmd_timeout_sec = 1;
	c->slurmd_timeout_sec = 0; /* Simulated nodes send no heartbeats. */
	SCH_SET(c, first_job_id, 1);
	SCH_SET(c, is_current, c->is_current || change->sets_policy);
	c->partition = mu_arena_dup(arena, c->partition, c->n_partition * sizeof *c->partition);
	c->node = mu_arena_dup(arena, c->node, c->n_node * sizeof *c->node);
	for (size_t i = 0; i < c->n_partition; i++) {
		c->partition[i] = mu_arena_dup(arena, c->partition[i], sizeof *c->partition[i]);
		c->partition[i]->n_allow_groups = 0;
	}
	for (size_t i = 0; i < c->n_node; i++) {
		Mu__NodeConf *n = c->node[i] = mu_arena_dup(arena, c->node[i], sizeof *n);
		const Mu__NodeRow *row = sch_node(present, n->name);

		if (row && !n->cpus) {
			SCH_SET(n, cpus, row->cpus);
			SCH_SET(n, sockets, row->sockets);
			SCH_SET(n, cores_per_socket, row->cores_per_socket);
			SCH_SET(n, threads_per_core, row->threads_per_core);
		}
		if (row && !n->real_memory_mib)
			SCH_SET(n, real_memory_mib, row->real_memory_mib);
	}
	return 0;
}

/* ---- earlier usage ---- */

struct charger {
	struct sch_sim *sim;
	int64_t until_usec;
	struct mu_arena arena;
	Mu__ImportedRun *run[USAGE_RUNS];
	size_t count;
};

static int charge_runs(struct charger *c, struct mu_err *err)
{
	Mu__JobsImported import = MU__JOBS_IMPORTED__INIT;
	Mu__Event event = MU__EVENT__INIT;

	SCH_SET(&import, serial, sch_cluster(sch_sim_state(c->sim))->imports + 1);
	import.run = c->run;
	import.n_run = c->count;
	event.kind_case = MU__EVENT__KIND_JOBS_IMPORTED;
	event.jobs_imported = &import;
	int code = sch_sim_root_event(c->sim, &event, err);
	mu_arena_reset(&c->arena);
	c->count = 0;
	return code;
}

/* A job that was still running counts up to the start of the period; the event sees to that. */
static int charge_record(void *arg, const Mu__JobRow *j, struct mu_err *err)
{
	struct charger *c = arg;
	Mu__JobRow *copy = mu_arena_dup(&c->arena, &(Mu__JobRow)MU__JOB_ROW__INIT, sizeof *copy);
	Mu__ImportedRun run = MU__IMPORTED_RUN__INIT;
	Mu__ImportedJob held = MU__IMPORTED_JOB__INIT;

	if (!j->start_usec || j->start_usec >= c->until_usec)
		return 0;
	held.alloc_tres = j->imported ? mu_arena_strdup(&c->arena, j->imported->alloc_tres)
				      : mu_arena_printf(&c->arena, "cpu=%u", j->cpus_total);
	copy->imported = mu_arena_dup(&c->arena, &held, sizeof held);
	copy->spec = mu_arena_dup(&c->arena, &(Mu__JobSpec)MU__JOB_SPEC__INIT, sizeof *copy->spec);
	copy->user = mu_arena_strdup(&c->arena, j->user);
	copy->account = mu_arena_strdup(&c->arena, j->account);
	copy->qos = mu_arena_strdup(&c->arena, j->qos);
	copy->partition = mu_arena_strdup(&c->arena, j->partition);
	SCH_SET(copy, id, j->id);
	SCH_SET(copy, state, j->state);
	SCH_SET(copy, billing, j->billing);
	SCH_SET(copy, submit_usec, j->submit_usec);
	SCH_SET(copy, start_usec, j->start_usec);
	SCH_SET(copy, end_usec, j->end_usec - j->suspended_usec);
	run.job = copy;
	c->run[c->count++] = mu_arena_dup(&c->arena, &run, sizeof run);
	return c->count == USAGE_RUNS ? charge_runs(c, err) : 0;
}

static int charge_earlier_jobs(struct view *v, struct sch_sim *sim, int64_t until_usec, struct mu_err *err)
{
	struct charger c = {.sim = sim, .until_usec = until_usec};
	int64_t half_usec = sch_sim_state(sim)->accounts.policy.half_life_usec;
	int64_t since_usec =
	    half_usec && half_usec < until_usec / HALF_LIVES ? until_usec - HALF_LIVES * half_usec : 1;
	int code = imported_each_record(v, since_usec, until_usec, charge_record, &c, err);

	code = code ? code : charge_runs(&c, err);
	mu_arena_free(&c.arena);
	return code;
}

int imported_cluster_new(struct view *v, const struct sch_state *present,
			 const struct sch_whatif_change *change, int64_t from_usec,
			 struct imported_workload *w, struct sch_sim **ret, uint32_t *ret_adapted,
			 struct mu_err *err)
{
	Mu__Config *config = NULL;
	int code = make_config(present, change, &w->arena, &config, err);

	code = code ? code : sch_sim_new(config, from_usec, ret, err);
	code = code ? code : sch_sim_copy_accounts(*ret, present, err);
	if (code)
		return code;
	sch_sim_digest_on_demand(*ret);
	sch_sim_assume_checkpoints(*ret, change->checkpoint_sec);
	*ret_adapted = 0;
	for (uint32_t i = 0; i < w->count; i++)
		*ret_adapted += sch_sim_adapt_job(*ret, present, &w->job[i]);
	for (size_t i = 0; i < change->limit_count; i++)
		sch_sim_set_limit(*ret, &change->limit[i]);
	return charge_earlier_jobs(v, *ret, from_usec, err);
}
