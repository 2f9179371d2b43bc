/* proto/value/why_stall.c: see why_stall.h. */
#include "proto/value/why_stall.h"

#include "proto/value/why_phrases.h"

#define PHASE(name, ...) [MU__RUN_PHASE__RUN_##name] = {__VA_ARGS__}
#define STALL(name, ...) [MU__STALL_KIND__STALL_##name] = {__VA_ARGS__}

static const struct mu_stall_text phases[] = {
    {"unknown", "this command is older than the node's agent", "the end"},
    PHASE(ACCEPTED, "accepted", "the node has received the job", "the end"),
    PHASE(PROLOG, "prolog", "the Prolog has not ended", "the Prolog"),
    PHASE(WAITING, "waiting", "its other nodes, PrologSlurmctld, script, user, GPUs or files are not ready",
	  "the end"),
    PHASE(RUNNING, "running", "its processes can run there", "the end"),
    PHASE(STOPPING, "stopping", "its processes have not all exited", "the last processes"),
    PHASE(CLEANING, "cleaning", "its cgroup and GPUs are being freed", "the cleanup"),
    PHASE(EPILOG, "epilog", "the Epilog has not ended", "the Epilog"),
    PHASE(CHECKING, "checking", "the HealthCheckProgram has not ended", "the health check after the end"),
    PHASE(REMOVING, "removing", "its private directories and images are being removed",
	  "the removal of the files"),
};

static const struct mu_stall_text stalls[] = {
    STALL(PROLOG_SLURMCTLD, "prolog_slurmctld", "the PrologSlurmctld has not ended", "the PrologSlurmctld"),
    STALL(EPILOG_SLURMCTLD, "epilog_slurmctld", "the EpilogSlurmctld has not ended", "the EpilogSlurmctld"),
    STALL(BOOT, "booting", "the node has not come up, or is in its first health check", "a boot"),
    STALL(POWER_DOWN, "powering_down", "the node must power down before it can boot", "a power-down"),
    STALL(SILENT, "silent", "the node does not respond", "an agent that does not respond"),
    STALL(FIRST_HEALTH_CHECK, "first_health_check", "the node's first health check has not ended",
	  "the first health check"),
};

const struct mu_stall_text *mu_why_stall_text(const Mu__PhaseNodes *stall)
{
	if (stall->stall && (size_t)stall->stall < sizeof stalls / sizeof *stalls)
		return &stalls[stall->stall];
	return &phases[stall->phase < sizeof phases / sizeof *phases ? stall->phase : 0];
}

void mu_why_stall_limit(const Mu__PhaseNodes *stall, const struct mu_zone *zone, struct mu_buf *out)
{
	if (stall->until_usec) {
		mu_buf_str(out, " That times out at ");
		why_print_date(stall->until_usec, zone, out);
		if (stall->timeout_key)
			mu_buf_printf(out, " (%s)", stall->timeout_key);
		mu_buf_str(out, ".");
	} else if (stall->timeout_key) {
		mu_buf_printf(out, " %s sets no limit for that.", stall->timeout_key);
	}
}

void mu_why_stall(const Mu__PhaseNodes *stall, const struct mu_zone *zone, struct mu_buf *out)
{
	mu_buf_str(out, "It waits for ");
	mu_buf_str(out, mu_why_stall_text(stall)->subject);
	if (stall->job) {
		mu_buf_str(out, " of job ");
		why_print_id(stall->job, out);
	} else if (stall->of_other_job) {
		mu_buf_str(out, " of another job");
	}
	mu_buf_printf(out, " on %s", stall->node_list ? stall->node_list : "a node");
	if (stall->since_usec) {
		mu_buf_str(out, ", since ");
		why_print_date(stall->since_usec, zone, out);
	}
	mu_buf_str(out, ".");
	mu_why_stall_limit(stall, zone, out);
}
