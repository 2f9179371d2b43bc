/* cli/client/account_request.c: see account_request.h. */
#include "cli/client/account_request.h"

#include <string.h>

#include "cli/client/ask.h"
#include "cli/client/event_request.h"

int account_request_send(struct cli *c, Mu__AccountsChanged *changed, struct mu_err *err)
{
	Mu__Event event = MU__EVENT__INIT;

	event.kind_case = MU__EVENT__KIND_ACCOUNTS_CHANGED;
	event.accounts_changed = changed;
	return cli_ask_done(c, cli_event_request(c, &event), NULL, err);
}

/* The controller refuses the dry run's own change as unknown, but only after it has checked those before it. */
int account_request_check(struct cli *c, const Mu__AccountsChanged *changed, struct mu_err *err)
{
	Mu__AccountsChange dry_run = MU__ACCOUNTS_CHANGE__INIT;
	Mu__AccountsChanged trial = *changed;

	dry_run.kind_case = MU__ACCOUNTS_CHANGE__KIND_DRY_RUN;
	trial.change =
	    (Mu__AccountsChange **)mu_arena_alloc(&c->arena, (changed->n_change + 1) * sizeof(void *));
	memcpy((void *)trial.change, (const void *)changed->change, changed->n_change * sizeof(void *));
	trial.change[trial.n_change++] = &dry_run;
	int rc = account_request_send(c, &trial, err);

	return rc && err->cause == MU_CAUSE_UNKNOWN_CHANGE ? 0 : rc;
}
