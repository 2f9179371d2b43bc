/* log/tools/sim/teams.c: see teams.h. */
#include "log/tools/sim/teams.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "log/tools/common/limit_changes.h"
#include "sched/sim/recorded.h"

enum { CPUS_PER_GPU = 8, FIRST_UID = 1000 };
/* A trace that begins before this time counts from its own start, and is moved here. */
#define EARLIEST_SEC INT64_C(1000000000)

void sim_teams_done(struct sim_teams *teams)
{
	trace_done(&teams->trace);
	mu_buf_free(&teams->runs);
}

/* ---- the cluster ---- */

int sim_teams_machine(const struct sim_teams *teams, uint64_t nodes, uint64_t gpus_per_node,
		      const char *policy, Mu__Config **ret, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	if (!nodes)
		return mu_fail(err, MU_EINVAL, "--csv needs the cluster: give --nodes N, or --conf FILE");
	mu_buf_printf(&text,
		      "ClusterName=sim\nSlurmctldHost=sim\nSlurmdTimeout=0\nSelectTypeParameters=CR_Core\n"
		      "GresTypes=gpu\nAccountingStorageTRES=gres/gpu\nAccountingStorageEnforce=limits\n"
		      "MaxJobCount=4000000\nPriorityType=priority/basic\n%s",
		      policy);
	for (size_t i = 0; i < teams->set_count; i++)
		if (!limit_change_is(teams->set[i]))
			mu_buf_printf(&text, "%s\n", teams->set[i]);
	mu_buf_printf(&text,
		      "NodeName=n[1-%" PRIu64 "] CPUs=%" PRIu64 " Gres=gpu:%" PRIu64
		      "\nPartitionName=all Nodes=ALL Default=YES\n",
		      nodes, gpus_per_node * CPUS_PER_GPU, gpus_per_node);
	return mu_conf_parse_argument("--set", (char *)text.data, NULL, NULL, &teams->work->arena, ret, err);
}

int sim_teams_check_only_limits(const struct sim_teams *teams, struct mu_err *err)
{
	for (size_t i = 0; i < teams->set_count; i++)
		if (!limit_change_is(teams->set[i]))
			return mu_fail(err, MU_EINVAL, "--set %s: with --conf, put this key into that file",
				       teams->set[i]);
	return 0;
}

/* ---- the jobs ---- */

/* Of the nodes that have GPUs. */
struct capacity {
	uint64_t gpus, most_gpus;	    /* of all of them, and of one */
	uint64_t cpus_per_gpu, mib_per_gpu; /* the least */
};

static struct capacity capacity_of(const Mu__Config *conf)
{
	struct capacity all = {.cpus_per_gpu = UINT32_MAX, .mib_per_gpu = UINT64_MAX};

	for (size_t n = 0; n < conf->n_node; n++) {
		const Mu__NodeConf *node = conf->node[n];
		uint64_t gpus = 0, threads = MAX(node->threads_per_core, 1);
		uint64_t mib = node->real_memory_mib - MIN(node->mem_spec_limit_mib, node->real_memory_mib);

		for (size_t g = 0; g < node->n_gres; g++)
			if (strcmp(node->gres[g]->name, "gpu") == 0)
				gpus += node->gres[g]->count;
		if (!gpus)
			continue;
		uint64_t cores = sim_cpus_of_node(node) / threads;

		cores -= MIN(node->core_spec_count, cores);
		all.gpus += gpus;
		all.most_gpus = MAX(all.most_gpus, gpus);
		all.cpus_per_gpu = MIN(all.cpus_per_gpu, cores / gpus * threads);
		all.mib_per_gpu = MIN(all.mib_per_gpu, mib / gpus);
	}
	return all;
}

/* The job takes as few nodes as hold its GPUs, and those GPUs' share of the CPUs and memory. If the nodes cannot have
 * equally many, it has a task for each GPU. */
static Mu__JobSpec *spec_of(const struct trace_job *job, const struct capacity *capacity,
			    struct mu_arena *arena)
{
	Mu__JobSpec spec = MU__JOB_SPEC__INIT;
	Mu__GresAsk ask = MU__GRES_ASK__INIT;
	uint32_t nodes = (uint32_t)howmany(job->gpus, capacity->most_gpus);
	bool is_even = job->gpus % nodes == 0;

	ask.name = (char *)"gpu";
	SCH_SET(&ask, count, is_even ? job->gpus / nodes : 1);
	Mu__GresAsk *kept = mu_arena_dup(arena, &ask, sizeof ask);

	if (is_even) {
		spec.gres = mu_arena_dup(arena, &kept, sizeof(void *));
		spec.n_gres = 1;
		SCH_SET(&spec, cpus_per_gpu, (uint32_t)capacity->cpus_per_gpu);
	} else {
		spec.gres_task = mu_arena_dup(arena, &kept, sizeof(void *));
		spec.n_gres_task = 1;
		SCH_SET(&spec, ntasks, job->gpus);
		SCH_SET(&spec, cpus_per_task, (uint32_t)capacity->cpus_per_gpu);
	}
	spec.account = job->team;
	SCH_SET(&spec, batch, true);
	SCH_SET(&spec, nodes_min, nodes);
	SCH_SET(&spec, nodes_max, nodes);
	SCH_SET(&spec, mem_gpu_mib, capacity->mib_per_gpu);
	SCH_SET(&spec, time_limit_sec, MAX(job->limit_sec, 0));
	return mu_arena_dup(arena, &spec, sizeof spec);
}

static void warn_of(uint32_t count, const char *what)
{
	if (count)
		fprintf(stderr, "muster: sim: jobs that %s: %u\n", what, count);
}

int sim_teams_make_jobs(struct sim_teams *teams, const Mu__Config *conf, struct mu_err *err)
{
	const struct trace *trace = &teams->trace;
	const struct trace_job *first = (const struct trace_job *)trace->jobs.data;
	size_t count = trace->jobs.len / sizeof *first;
	struct capacity capacity = capacity_of(conf);
	struct sim_work *w = teams->work;
	uint32_t too_large = 0, over_limit = 0;

	if (!capacity.gpus)
		return mu_fail(err, MU_EINVAL,
			       "no node of the configuration has GPUs; add Gres=gpu:N to its line");
	teams->offset_sec = first->submit_sec < EARLIEST_SEC ? EARLIEST_SEC : 0;
	teams->source = mu_arena_alloc(&w->arena, count * sizeof(void *));
	teams->nodes = mu_arena_alloc(&w->arena, count * sizeof(void *));
	w->gpus = mu_arena_alloc(&w->arena, count * sizeof *w->gpus);
	w->begin_usec = (first->submit_sec + teams->offset_sec) * SCH_USEC;
	for (const struct trace_job *job = first; job < first + count; job++) {
		if (job->gpus > capacity.gpus) {
			too_large++;
			continue;
		}
		over_limit += job->limit_sec > 0 && job->run_sec > job->limit_sec;
		teams->source[w->count] = job;
		w->gpus[w->count] = job->gpus;
		*sim_work_add(w) = (struct sch_sim_job){
		    .spec = spec_of(job, &capacity, &w->arena),
		    .author = sim_work_user(w, job->user, FIRST_UID + (uint32_t)w->people.count),
		    .submit_usec = (job->submit_sec + teams->offset_sec) * SCH_USEC,
		    .idle_after_usec = job->idle_after_sec * SCH_USEC,
		    .idle_usec = job->idle_sec * SCH_USEC,
		    .run_usec = job->run_sec * SCH_USEC};
	}
	w->dropped = trace->without_gpus + trace->without_run_time + too_large;
	warn_of(trace->without_gpus, "have no GPUs, and are dropped");
	warn_of(trace->without_run_time, "have no run time, and are dropped");
	warn_of(too_large, "are larger than the cluster, and are dropped");
	warn_of(over_limit, "end at their time limit, which is read as seconds");
	return 0;
}

/* ---- the accounts ---- */

/* An account without jobs can still own a quota. */
static int set_limit(struct sim_teams *teams, struct sch_sim *sim, const char *word, struct mu_err *err)
{
	struct sch_whatif_limit limit;
	int code = limit_change_parse(word, &teams->work->arena, &limit, err);

	if (code)
		return code;
	const Mu__AccountsChange *change = limit.change.change[0];

	if (change->kind_case == MU__ACCOUNTS_CHANGE__KIND_ASSOC) {
		char *name = change->assoc->account;

		trace_fold_name(name);
		if (!mu_map_put_str(&teams->trace.teams, name, name))
			fprintf(stderr, "muster: sim: --set %s: the trace has no team %s, so it is idle\n",
				word, name);
		if (sch_sim_add_association(sim, name, NULL, err))
			return err->code;
	}
	sch_sim_set_limit(sim, &limit);
	return limit_changes_check(&(struct sch_whatif_change){.limit = &limit, .limit_count = 1}, err);
}

int sim_teams_prepare(struct sim_teams *teams, struct sch_sim *sim, struct mu_err *err)
{
	int code = 0;

	for (uint32_t i = 0; i < teams->work->count && !code; i++)
		code = sch_sim_add_association(sim, teams->source[i]->team, teams->source[i]->user, err);
	for (size_t i = 0; i < teams->set_count && !code; i++)
		if (limit_change_is(teams->set[i]))
			code = set_limit(teams, sim, teams->set[i], err);
	return code;
}

/* ---- the runs ---- */

void sim_teams_started(struct sim_teams *teams, uint32_t job, const Mu__Start *start)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf nodes = {0};

	for (size_t i = 0; i < start->n_alloc; i++)
		mu_buf_printf(&nodes, "%s%s", i ? "," : "", start->alloc[i]->node);
	teams->nodes[job] = mu_arena_strdup(&teams->work->arena, (char *)nodes.data);
}

static void add_job_fields(struct sim_teams *teams, uint32_t job)
{
	const struct trace_job *source = teams->source[job];

	mu_buf_printf(&teams->runs, "%zu,%s,%s,%u,%" PRId64 ",", source->line, source->team, source->user,
		      source->gpus, source->submit_sec);
}

void sim_teams_ended(struct sim_teams *teams, uint32_t job)
{
	const struct sch_sim_job *run = &teams->work->job[job];
	const char *state = mu_job_state_long(run->state == JOB_PENDING ? JOB_PREEMPTED : run->state);

	add_job_fields(teams, job);
	mu_buf_printf(&teams->runs, "%" PRId64 ",%" PRId64 ",%" PRId64 ",%s,\"%s\"\n",
		      run->start_usec / SCH_USEC - teams->offset_sec,
		      run->end_usec / SCH_USEC - teams->offset_sec, run->checkpoint_usec / SCH_USEC,
		      run->was_idle ? "IDLE" : state, teams->nodes[job]);
}

int sim_teams_write_runs(struct sim_teams *teams, const char *path, struct mu_err *err)
{
	FILE *out = fopen(path, "we");

	if (!out)
		return mu_fail(err, MU_EIO, "%s: %s", path, strerror(errno));
	for (uint32_t i = 0; i < teams->work->count; i++) {
		if (teams->work->job[i].start_usec)
			continue;
		add_job_fields(teams, i);
		mu_buf_printf(&teams->runs, ",,,%s,\n", teams->work->job[i].code ? "REFUSED" : "PENDING");
	}
	bool failed = fprintf(out, "line,team,user,gpus,submit,start,end,checkpoint,state,nodes\n%s",
			      teams->runs.len ? (char *)teams->runs.data : "") < 0;

	if (fclose(out) || failed)
		return mu_fail(err, MU_EIO, "%s: %s", path, strerror(errno));
	return 0;
}
