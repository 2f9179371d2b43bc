/* See whatif_imported.h. */
#include "log/tools/whatif/whatif_imported.h"

#include "log/tools/whatif/imported_cluster.h"
#include "proto/config/sandbox.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"
#include "query/read/rows.h"

static int has_imports(struct whatif_run *r, bool *ret, struct mu_err *err)
{
	struct view *v = r->view;
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__Query query = MU__QUERY__INIT;
	Mu__Rows rows = MU__ROWS__INIT;
	const Mu__ClusterRow *cluster = NULL;
	struct sch_state *present = NULL;

	SCH_SET(&query, what, MU__WHAT__WHAT_CLUSTER);
	int code = view_pos(v) ? query_rows(v, &query, &(struct query_caller){.operator= true}, &arena, &rows, err) : 0;
	if (!code && rows.n_row)
		cluster = (Mu__ClusterRow *)mu_pb_unpack(&mu__cluster_row__descriptor, rows.row[0].data,
							 rows.row[0].len, &arena);
	if (cluster && cluster->took_slurm_jobs && cluster->n_voter <= 1)
		code = view_load_state(v, &present, err);
	if (present && mu_conf_is_sandbox(sch_config(present)))
		r->slurm_queue_usec = sch_now_usec(present);
	sch_state_free(present);
	*ret = cluster && cluster->imported_max_id;
	return code;
}

/* The part of a run that lies in the period. END_USEC is 0 if the run has not ended. */
static uint64_t within_period(const struct whatif_run *r, int64_t start_usec, int64_t end_usec)
{
	int64_t from = start_usec > r->from_usec ? start_usec : r->from_usec;
	int64_t to = end_usec && end_usec < r->to_usec ? end_usec : r->to_usec;

	return start_usec && to > from ? (uint64_t)(to - from) : 0;
}

/* Adds a run of JOB to LIFE. The job has STATE after it. END_USEC is 0 if the run has not ended. */
static void add_phases(struct whatif_run *r, const struct sch_whatif_job *job, struct sch_whatif_life *life,
		       int64_t start_usec, int64_t end_usec, uint32_t state)
{
	const struct sch_whatif_phase phases[] = {
	    {.from_usec = start_usec, .state = JOB_RUNNING, .cpus = job->cpus, .gpus = job->gpus},
	    {.from_usec = end_usec, .state = state}};

	for (size_t i = 0; i < sizeof phases / sizeof *phases && phases[i].from_usec; i++)
		sch_whatif_phase_add(&life->phases, job->submit_usec, phases[i], &r->arena);
}

/* Counts the simulated runs in the what-if lives of WORKLOAD. */
struct counter {
	struct whatif_run *run;
	struct imported_workload *workload;
	uint64_t ended;
};

static int count_run(void *arg, enum sch_sim_what what, uint32_t job, const Mu__Start *start,
		     const uint8_t *event, size_t len)
{
	struct counter *c = arg;

	if (what != SCH_SIM_ENDED)
		return 0;
	const struct sch_sim_job *simulated = &c->workload->job[job];
	struct sch_whatif_life *life = &c->workload->recorded[job].other;
	uint64_t usec = within_period(c->run, simulated->start_usec, simulated->end_usec);

	if (life->preemptions)
		mu_resume_times_add(&life->resumed, mu_resume_time(life->end_usec, simulated->start_usec));
	else
		life->start_usec = simulated->start_usec;
	life->end_usec = simulated->end_usec;
	life->ran_usec += usec;
	add_phases(c->run, &c->workload->recorded[job], life, simulated->start_usec, simulated->end_usec,
		   simulated->state);
	/* In this simulation, nothing but a preemption requeues a job. */
	if (simulated->interruptions > life->preemptions) {
		life->lost_usec += within_period(c->run, simulated->start_usec + simulated->checkpoint_usec,
						 simulated->end_usec);
		life->preemptions++;
	}
	if (simulated->state != JOB_PENDING)
		whatif_progress(c->run, ++c->ended, c->workload->count);
	return 0;
}

/* A period usually ends now, which may be long after the export. Utilization is of the time that has jobs. */
static void narrow_period(struct whatif_run *r, const struct imported_workload *w)
{
	int64_t last_usec = 0;

	for (uint32_t i = 0; i < w->count; i++)
		last_usec =
		    w->recorded[i].real.end_usec > last_usec ? w->recorded[i].real.end_usec : last_usec;
	if (w->job[0].submit_usec < r->to_usec)
		r->from_usec = w->job[0].submit_usec;
	if (last_usec > r->from_usec && last_usec < r->to_usec)
		r->to_usec = last_usec;
}

static void report(struct whatif_run *r, struct imported_workload *w, int64_t first_submit_usec,
		   uint64_t real_cpus, uint64_t other_cpus)
{
	struct sch_whatif_figures f = {0};
	uint32_t count = 0;

	f.real.cpu_usec = real_cpus * (uint64_t)(r->to_usec - r->from_usec);
	f.other.cpu_usec = other_cpus * (uint64_t)(r->to_usec - r->from_usec);
	for (uint32_t i = 0; i < w->count; i++) {
		const struct sch_sim_job *simulated = &w->job[i];
		struct sch_whatif_job j = w->recorded[i];

		j.refused = simulated->code != 0;
		if (!j.other.start_usec)
			j.other.start_usec = simulated->start_usec;
		j.other.last_usec = simulated->start_usec;
		j.other.end_usec = simulated->end_usec;
		j.other.ready_usec = j.real.ready_usec;
		j.other.starts = simulated->start_usec != 0;
		j.other.state = simulated->state;
		j.real.ran_usec = within_period(r, j.real.last_usec, j.real.end_usec);
		if (j.real.state == JOB_PREEMPTED) {
			j.real.lost_usec = j.real.ran_usec;
			j.real.preemptions = 1;
		}
		add_phases(r, &j, &j.real, j.real.last_usec, j.real.end_usec, j.real.state);
		if (!j.refused && !j.other.starts)
			sch_whatif_phase_add(&j.other.phases, j.submit_usec,
					     (struct sch_whatif_phase){.state = JOB_PENDING}, &r->arena);
		j.real.exists = true;
		j.other.exists = !j.refused;
		f.horizon_usec = j.real.end_usec > f.horizon_usec ? j.real.end_usec : f.horizon_usec;
		f.horizon_usec = j.other.end_usec > f.horizon_usec ? j.other.end_usec : f.horizon_usec;
		f.real.busy_cpu_usec += j.real.ran_usec * j.cpus;
		f.other.busy_cpu_usec += within_period(r, j.other.last_usec, j.other.end_usec) * j.cpus;
		if (j.submit_usec < first_submit_usec)
			continue;
		f.real.starts++;
		f.other.starts += j.other.starts;
		f.refused += j.refused;
		w->recorded[count++] = j;
	}
	sch_whatif_adopt(r->w, w->recorded, count, &f);
}

static int simulate(struct whatif_run *r, const struct sch_state *present, struct imported_workload *w,
		    struct mu_err *err)
{
	struct counter counter = {.run = r, .workload = w};
	struct sch_sim_watch watch = {.arg = &counter, .tell = count_run};
	struct sch_sim_figures figures = {0};
	struct sch_sim *sim = NULL;
	struct sch_counts counts;
	int64_t first_submit_usec = r->from_usec;

	narrow_period(r, w);
	for (uint32_t i = 0; i < w->count; i++)
		w->job[i].run_usec = sch_whatif_perturb(r->rules.seed, &w->recorded[i], w->job[i].run_usec);
	int code = imported_cluster_new(r->view, present, &r->change, w->job[0].submit_usec, w, &sim,
					&r->imported.adapted, err);

	code = code ? code : sch_sim_run(sim, w->job, w->count, 0, &watch, &figures, err);
	sch_sim_free(sim);
	if (code)
		return code;
	r->why = *err; /* the first refusal, if any */
	*err = (struct mu_err){0};
	sch_counts(present, &counts);
	report(r, w, first_submit_usec, counts.cpus_total, figures.cpus);
	return 0;
}

/* The simulation differs from Slurm by itself, so the effect of a change shows only beside a run without it. */
static int compare_with_baseline(struct whatif_run *r, const struct sch_state *present, int64_t from_usec,
				 int64_t to_usec, struct mu_err *err)
{
	MU_CLEANUP(imported_workload_done) struct imported_workload w = {0};
	struct whatif_run base = {.view = r->view, .from_usec = from_usec, .to_usec = to_usec};
	const struct sch_whatif_job *with, *without;
	double sum_sec = 0;
	uint32_t count = 0;
	int code = imported_workload_read(r->view, from_usec, to_usec, &w, err);

	base.w = sch_whatif_new(&base.change, from_usec, to_usec);
	code = code ? code : simulate(&base, present, &w, err);
	for (size_t i = 0; !code && (with = sch_whatif_job(r->w, i)) && (without = sch_whatif_job(base.w, i));
	     i++) {
		if (!whatif_compares(with) || !whatif_compares(without))
			continue;
		double before = whatif_wait_sec(&base, &without->other),
		       after = whatif_wait_sec(r, &with->other);

		r->imported.sooner += after < before;
		r->imported.later += after > before;
		sum_sec += before;
		count++;
	}
	r->imported.has_baseline = count > 0;
	r->imported.baseline_wait_sec = count ? sum_sec / count : 0;
	sch_whatif_free(base.w);
	mu_arena_free(&base.arena);
	return code;
}

int whatif_imported(struct whatif_run *r, struct mu_err *err)
{
	MU_CLEANUP(imported_workload_done) struct imported_workload w = {0};
	struct sch_state *present = NULL;
	int64_t from_usec = r->from_usec, to_usec = r->to_usec;
	bool any = false;
	int code = has_imports(r, &any, err);

	if (!code && any)
		code = imported_workload_read(r->view, r->from_usec, r->to_usec, &w, err);
	if (code || !w.imported || !w.count)
		return code;
	if (r->rules.drop_count)
		return mu_fail(
		    err, MU_EINVAL,
		    "--drop-reservation: the period has imported jobs, and reservations are not imported");
	r->imported.is_set = true;
	r->imported.never_started = w.never_started;
	code = view_load_state(r->view, &present, err);
	code = code ? code : simulate(r, present, &w, err);
	if (!code && !r->rules.seed && (r->change.alter || r->change.limit_count || r->change.checkpoint_sec))
		code = compare_with_baseline(r, present, from_usec, to_usec, err);
	sch_state_free(present);
	return code;
}
