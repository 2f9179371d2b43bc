/* log/ctld/runtime/drain_health.c: see drain_health.h. */
#include "log/ctld/runtime/drain_health.h"

#include "log/ctld/runtime/health.h"
#include "log/os/clock.h"
#include "sched/drain_status.h"
#include "sched/fabric_status.h"
#include "sched/gpu_status.h"
#include "sched/idle_status.h"

enum { MANY_NODES_LEAST = 2, MANY_NODES_PERCENT = 10, CLEANUP_SEC = 30 };

static void check_gpus(const struct sch_state *state)
{
	struct sch_gpu_status status = sch_gpu_status(state);

	if (status.is_outage)
		ctl_health_raise(MU_HEALTH_GPU_OUTAGE,
				 "%u of %u GPU nodes take no jobs because of their GPUs, such as %s (%s)",
				 status.held, status.nodes, status.node, status.reason);
	else
		ctl_health_clear(MU_HEALTH_GPU_OUTAGE);
}

static void check_fabric(const struct sch_state *state)
{
	struct sch_fabric_status status = sch_fabric_status(state);

	if (!status.node)
		ctl_health_clear(MU_HEALTH_FABRIC_OUTAGE);
	else if (status.node->common_switch)
		ctl_health_raise(
		    MU_HEALTH_FABRIC_OUTAGE,
		    "%u nodes have lost links together, %u of them at switch %s, such as %s (%s on %s)",
		    status.nodes, status.nodes_of_switch, status.node->common_switch, status.node->name,
		    status.condition->name, status.condition->device);
	else
		ctl_health_raise(MU_HEALTH_FABRIC_OUTAGE,
				 "%u nodes have lost links together, such as %s (%s on %s); the topology "
				 "names no common switch",
				 status.nodes, status.node->name, status.condition->name,
				 status.condition->device);
}

static void check_idle_jobs(const struct sch_state *state)
{
	uint32_t jobs = sch_stalled_jobs(state);

	if (jobs)
		ctl_health_raise(MU_HEALTH_JOBS_STALLED,
				 "the GPUs of most jobs with an IdleGpuTime are idle (%u jobs), so none is "
				 "preempted for that",
				 jobs);
	else
		ctl_health_clear(MU_HEALTH_JOBS_STALLED);
}

/* A node that has just returned first gets the time to end its old runs. */
static void check_abandoned(const struct sch_state *state, const struct sch_drain_status *status, int64_t now)
{
	static int64_t since_usec;
	static uint32_t job;

	if (job != status->abandoned_job)
		since_usec = now;
	job = status->abandoned_job;
	if (job && (now - since_usec) / 1000000 >= sch_config(state)->kill_wait_sec + CLEANUP_SEC)
		ctl_health_raise(
		    MU_HEALTH_RESOURCES_HELD,
		    "node %s is in service, but holds resources for job %u, which no longer runs there",
		    status->abandoned_node, job);
	else
		ctl_health_clear(MU_HEALTH_RESOURCES_HELD);
}

void ctl_drain_health_check(const struct sch_state *state)
{
	static int64_t due_usec;
	int64_t now = clock_mono_usec();

	if (!state) {
		ctl_health_clear(MU_HEALTH_GPU_OUTAGE);
		ctl_health_clear(MU_HEALTH_FABRIC_OUTAGE);
		ctl_health_clear(MU_HEALTH_DRAIN_LIMIT);
		ctl_health_clear(MU_HEALTH_NODE_SUSPECT);
		ctl_health_clear(MU_HEALTH_TEMPORARY_DRAIN);
		ctl_health_clear(MU_HEALTH_PROGRAM_DRAINS);
		ctl_health_clear(MU_HEALTH_RESOURCES_HELD);
		ctl_health_clear(MU_HEALTH_JOBS_STALLED);
		return;
	}
	if (now < due_usec)
		return;
	due_usec = now + 1000000;
	check_gpus(state);
	check_fabric(state);
	check_idle_jobs(state);
	struct sch_drain_status status = sch_drain_status(state);

	check_abandoned(state, &status, now);
	if (status.by_programs >= MANY_NODES_LEAST &&
	    100 * status.by_programs >= MANY_NODES_PERCENT * status.nodes)
		ctl_health_raise(MU_HEALTH_PROGRAM_DRAINS,
				 "Prolog or Epilog has drained %u of %u nodes, such as %s",
				 status.by_programs, status.nodes, status.by_programs_node);
	else
		ctl_health_clear(MU_HEALTH_PROGRAM_DRAINS);
	if (status.withheld)
		ctl_health_raise(MU_HEALTH_DRAIN_LIMIT,
				 "automatic drains have reached their limit (drained: %u; failing but in "
				 "service: %u, such as %s with job %u)",
				 status.drained, status.withheld, status.node, status.job);
	else
		ctl_health_clear(MU_HEALTH_DRAIN_LIMIT);
	if (status.suspect)
		ctl_health_raise(MU_HEALTH_NODE_SUSPECT,
				 "nodes are chosen last because jobs failed there (%u, such as %s with job "
				 "%u); to drain it: "
				 "scontrol update nodename=%s state=drain reason=suspect",
				 status.suspect, status.suspect_node, status.suspect_job,
				 status.suspect_node);
	else
		ctl_health_clear(MU_HEALTH_NODE_SUSPECT);
	if (status.temporary)
		ctl_health_raise(MU_HEALTH_TEMPORARY_DRAIN, "nodes are drained temporarily (%u, such as %s)",
				 status.temporary, status.temporary_node);
	else
		ctl_health_clear(MU_HEALTH_TEMPORARY_DRAIN);
}
