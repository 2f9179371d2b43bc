/* cli/history/why_phases.c: see why_phases.h. */
#include "cli/history/why_phases.h"

#include "cli/client/ask.h"
#include "cli/format/dump.h"
#include "cli/format/job_value.h"
#include "cli/history/life.h"

static const struct phase_text {
	const char *name, *meaning;
} PHASES[] = {
    {"unknown", "this command is older than the node's agent"},
    [MU__RUN_PHASE__RUN_ACCEPTED] = {"accepted", "the node has received the job"},
    [MU__RUN_PHASE__RUN_PROLOG] = {"prolog", "the Prolog has not ended"},
    [MU__RUN_PHASE__RUN_WAITING] =
	{"waiting", "its other nodes, PrologSlurmctld, script, user, GPUs or files are not ready"},
    [MU__RUN_PHASE__RUN_RUNNING] = {"running", "its processes can run there"},
    [MU__RUN_PHASE__RUN_STOPPING] = {"stopping", "its processes have not all exited"},
    [MU__RUN_PHASE__RUN_CLEANING] = {"cleaning", "its cgroup and GPUs are being freed"},
    [MU__RUN_PHASE__RUN_EPILOG] = {"epilog", "the Epilog has not ended"},
    [MU__RUN_PHASE__RUN_CHECKING] = {"checking", "the HealthCheckProgram has not ended"},
    [MU__RUN_PHASE__RUN_REMOVING] = {"removing", "its private directories and images are being removed"},
};

static const struct phase_text *text_of(uint32_t phase)
{
	return &PHASES[phase < sizeof PHASES / sizeof *PHASES ? phase : 0];
}

void why_print_phases(const struct cli *c, const Mu__WhyRow *why)
{
	for (size_t i = 0; i < why->n_run_phase; i++) {
		const Mu__PhaseNodes *group = why->run_phase[i];
		const struct phase_text *text = text_of(group->phase);
		char since[32];

		if (!group->node_list || !group->longest_node)
			continue;
		mu_date_print(group->since_usec, &cli_zone, since);
		fprintf(c->out, "Phase on %s: %s since %s", group->node_list, text->name, since);
		if (group->node_count > 1)
			fprintf(c->out, " (first on %s)", group->longest_node);
		fprintf(c->out, "; %s.\n", text->meaning);
	}
}

static void print_idle_gpus(const struct cli *c, const Mu__JobRow *job)
{
	const Mu__IdleGpus *idle = job->idle_gpus;
	char when[32], span[32];

	if (!job_idle_gpu_mark(job) || idle->preempted)
		return;
	mu_date_print(idle->mark_usec, &cli_zone, when);
	mu_span_print(idle->idle_sec, 0, span);
	fprintf(c->out, "Its GPUs are idle, and reached IdleGpuTime=%s by %s. ", span, when);
	if (idle->report_only)
		fprintf(c->out, "That is only reported (MusterIdleGpuMode=report).\n");
	else
		fprintf(c->out, "%s waiting job can preempt it, unless it uses a GPU again.\n",
			idle->warning_over ? "Any" : "After its warning time any");
}

void why_print_progress(const struct cli *c, const Mu__JobRow *job)
{
	int64_t progress_usec = job_progress_usec(job), pause_end_usec = job_pause_end_usec(job, c->now_usec);
	char when[32];

	print_idle_gpus(c, job);
	if (progress_usec) {
		mu_date_print(progress_usec, &cli_zone, when);
		fprintf(c->out, "Its last known progress was at %s.\n", when);
	}
	if (pause_end_usec) {
		mu_date_print(pause_end_usec, &cli_zone, when);
		fprintf(c->out, "It has announced a pause, so no hang limit applies until %s.\n", when);
	}
}

void why_put_progress(struct mu_json *json, const Mu__JobRow *job, int64_t now_usec)
{
	int64_t progress_usec = job_progress_usec(job), pause_end_usec = job_pause_end_usec(job, now_usec);

	if (progress_usec)
		json_number(json, "last_progress_usec", progress_usec);
	if (pause_end_usec)
		json_number(json, "paused_until_usec", pause_end_usec);
	if (job_idle_gpu_mark(job))
		json_text(json, "idle_gpus", job_idle_gpu_mark(job));
}

void why_put_phases(struct mu_json *json, const Mu__WhyRow *why)
{
	json_array(json, "phases");
	for (size_t i = 0; i < why->n_run_phase; i++) {
		const Mu__PhaseNodes *group = why->run_phase[i];

		json_object(json, NULL);
		json_text(json, "phase", text_of(group->phase)->name);
		json_text(json, "nodes", group->node_list);
		json_number(json, "node_count", group->node_count);
		json_number(json, "since_usec", group->since_usec);
		json_text(json, "first_node", group->longest_node);
		json_object_end(json);
	}
	json_array_end(json);
}
