/* log/ctld/commit/own_event.h: events that the leader logs on its own authority. Core thread. */
#ifndef LOG_CTLD_COMMIT_OWN_EVENT_H
#define LOG_CTLD_COMMIT_OWN_EVENT_H

#include "log/ctld/commit/propose.h"
#include "proto/base/credential.h"

static inline Mu__Author ctl_own_author(void)
{
	Mu__Author author = MU__AUTHOR__INIT;

	author.verifier = mu_credential_name(MU_CREDENTIAL_CONTROLLER);
	author.has_operator_ = author.operator_ = 1;
	return author;
}

/* Adds EVENT, with the controller as its author, to the entry being gathered. */
static inline void ctl_propose_own(struct ctl *c, const Mu__Event *event)
{
	Mu__Author author = ctl_own_author();
	Mu__Event own = *event;

	own.author = &author;
	ctl_propose_event(c, &own, NULL);
}

/* The same without an operator's rights, for what the leader has only observed. */
static inline void ctl_propose_observed(struct ctl *c, const Mu__Event *event)
{
	Mu__Author author = MU__AUTHOR__INIT;
	Mu__Event own = *event;

	author.verifier = mu_credential_name(MU_CREDENTIAL_CONTROLLER);
	own.author = &author;
	ctl_propose_event(c, &own, NULL);
}

#endif
