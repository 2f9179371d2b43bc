/* proto/schema/event_type.h: the properties of each event type, from events.def. Pure. */
#ifndef PROTO_SCHEMA_EVENT_TYPE_H
#define PROTO_SCHEMA_EVENT_TYPE_H

#include <stdbool.h>

#include "proto/base/err.h"
#include "proto/schema/event.pb-c.h"
#include "proto/schema/version.h"

struct mu_event_type {
	const char *name; /* "job_hold" */
	uint32_t level;	  /* the first feature version that has it; 1: any, once the cluster is founded */
	/* Who may ask for it. For a user or a node, its own functions check whose jobs or node it names. */
	enum { MU_AUTHOR_CONTROLLER, MU_AUTHOR_USER, MU_AUTHOR_OPERATOR, MU_AUTHOR_NODE } author;
	/* The AdminLevel that gives its author an operator's rights, unless it reads the AdminLevel itself. */
	enum { MU_ROLE_OPERATOR, MU_ROLE_ADMIN, MU_ROLE_OWN_RULES } role;
	/* Whether only the leader builds it, or a client may send it as it is. */
	enum { MU_SENDER_LEADER, MU_SENDER_CLIENT } sender;
	/* A request that is denied with this error is logged for the audit trail. It is then applied, so
	 * sch__evolve_<field> must check the author's rights too. */
	enum { MU_DENIAL_UNLOGGED, MU_DENIAL_EPERM = MU_EPERM, MU_DENIAL_EUSER = MU_EUSER } denial;
	/* For which people the audit trail lists it. */
	enum { MU_AUDIT_NEVER, MU_AUDIT_OPERATORS, MU_AUDIT_ALWAYS } audit;
	/* Whether `muster bisect` tries the history without it. */
	enum { MU_BISECT_NO, MU_BISECT_YES } bisect;
	/* A request about existing jobs; or bookkeeping, which the web page skips. */
	enum { MU_SUBJECT_OTHER, MU_SUBJECT_JOBS, MU_SUBJECT_ROUTINE } subject;
};

/* An unknown KIND has the name "event", and the first value of every other column. */
struct mu_event_type mu_event_type(uint32_t kind);

/* The message that EVENT carries. It must have a kind. */
ProtobufCMessage *mu_event_body(const Mu__Event *event);

/* The jobs and array tasks that an event names. The lists are the event's own. */
struct mu_event_jobs {
	uint32_t *job;
	Mu__ArrayTasks **some;
	size_t n_job, n_some;
};
/* The body of EVENT must have a field "job", and may have "some". */
struct mu_event_jobs mu_event_jobs(const Mu__Event *event);
void mu_event_set_jobs(Mu__Event *event, const struct mu_event_jobs *jobs);

#endif
