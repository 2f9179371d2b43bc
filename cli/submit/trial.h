/* cli/submit/trial.h: asks the controllers whether they would accept a job with other options. Nothing is submitted
 * or printed. All trials of one job together are limited in number and in time. */
#ifndef CLI_SUBMIT_TRIAL_H
#define CLI_SUBMIT_TRIAL_H

#include "cli/submit/het.h"
#include "cli/submit/request_part.h"

enum trial_result {
	TRIAL_ACCEPTED,
	TRIAL_REFUSED,
	TRIAL_INVALID, /* the options contradict each other; no controller was asked */
};

struct trials {
	struct cli *cli;
	const struct cli_part *job;
	const Mu__SubmitAsk *submission; /* with the script and the environment; NULL without them */
	struct request original;
	Mu__JobSpec from_options; /* what the original options alone make */
	bool must_start; /* as with --test-only, a job whose nodes are all out of service is refused */
	int64_t deadline_msec;
	unsigned left, accepted;
	bool exhausted; /* every further trial counts as refused */
	int code;	/* of the last refusal */
};

void trials_init(struct trials *t, struct cli *c, const struct cli_part *job,
		 const Mu__SubmitAsk *submission);
enum trial_result trials_ask(struct trials *t, const struct request *r);

#endif
