/* proto/value/why_event.h: the events in the story of a wait, in words. Pure. */
#ifndef PROTO_VALUE_WHY_EVENT_H
#define PROTO_VALUE_WHY_EVENT_H

#include <stdbool.h>

#include "proto/base/buf.h"
#include "proto/schema/why.pb-c.h"

enum mu_wait_topic {
	MU_TOPIC_NONE,
	MU_TOPIC_JOB,
	MU_TOPIC_NODES,
	MU_TOPIC_RESERVATION,
	MU_TOPIC_PARTITION,
	MU_TOPIC_ACCOUNTING,
	MU_TOPIC_COUNT
};

struct mu_wait_event_type {
	const char *prefix;    /* of the name or the job */
	const char *unnamed;   /* the subject if there is neither */
	const char *predicate; /* "was created" */
	bool has_settings;     /* the logged request says more */
	enum mu_wait_topic topic;
};

/* Never NULL. */
const struct mu_wait_event_type *mu_wait_event_type(Mu__WaitEventKind kind);

/* These two append to OUT: "job 3 (ann)", and "reservation r was created by ann". JOB is the one that waits. */
void mu_why_job(const Mu__WaitJob *job, struct mu_buf *out);
void mu_why_event(const Mu__JobRow *job, const Mu__WaitEvent *event, struct mu_buf *out);

#endif
