/* cli/history/why_phases.h: what muster why says of the phases and the progress of a job's run on its nodes. */
#ifndef CLI_HISTORY_WHY_PHASES_H
#define CLI_HISTORY_WHY_PHASES_H

#include "cli/history/why_json.h"
#include "cli/history/runs.h"

/* Prints one line for each phase. */
void why_print_phases(const struct cli *c, const Mu__WhyRow *why);
/* Names the steps of RUN that leave no GPU or CPU for another. The controllers do not know whether one waits. */
void why_print_busy_steps(const struct cli *c, const Mu__JobRow *job, const struct job_run *run);
/* Prints what kept RUN, the job's latest, from beginning once it had its nodes, if that took some seconds. */
void why_print_slow_launch(const struct cli *c, const Mu__WhyRow *why, const struct job_run *run);
/* Adds the members "phases" and "stalls". */
void why_put_phases(struct mu_json *json, const Mu__WhyRow *why);
void why_print_progress(const struct cli *c, const Mu__JobRow *job);
/* Adds the members "last_progress_usec", "paused_until_usec" and "idle_gpus", each only if the job has it. */
void why_put_progress(struct mu_json *json, const Mu__JobRow *job, int64_t now_usec);

#endif
