/* log/tools/sim/teams.h: `muster sim --csv`: the jobs of a trace as a workload, and its teams as accounts. */
#ifndef LOG_TOOLS_SIM_TEAMS_H
#define LOG_TOOLS_SIM_TEAMS_H

#include "log/tools/sim/sim.h"
#include "log/tools/sim/trace.h"

/* Zero-initialize, and fill in the first three members. */
struct sim_teams {
	struct sim_work *work;
	const char *const *set; /* the words of --set */
	size_t set_count;
	struct trace trace;
	const struct trace_job **source; /* for each job of WORK */
	int64_t offset_sec;		 /* from the trace's times to the simulation's */
	const char **nodes;		 /* for each job of WORK: those of its present run */
	struct mu_buf runs;		 /* the rows of --out */
};

/* The cluster that is simulated if there is no --conf: equal nodes, the lines of POLICY, and the keys of --set. */
int sim_teams_machine(const struct sim_teams *teams, uint64_t nodes, uint64_t gpus_per_node,
		      const char *policy, Mu__Config **ret, struct mu_err *err);
/* Fails if --set has a configuration key. */
int sim_teams_check_only_limits(const struct sim_teams *teams, struct mu_err *err);
/* Fills the work with the jobs of the trace, laid out for the nodes of CONF. It warns of those that it leaves out. */
int sim_teams_make_jobs(struct sim_teams *teams, const Mu__Config *conf, struct mu_err *err);
/* Creates the accounts and users, and applies the limits of --set. */
int sim_teams_prepare(struct sim_teams *teams, struct sch_sim *sim, struct mu_err *err);

/* These collect the runs, and write them as CSV. */
void sim_teams_started(struct sim_teams *teams, uint32_t job, const Mu__Start *start);
void sim_teams_ended(struct sim_teams *teams, uint32_t job);
int sim_teams_write_runs(struct sim_teams *teams, const char *path, struct mu_err *err);

void sim_teams_done(struct sim_teams *teams);

#endif
