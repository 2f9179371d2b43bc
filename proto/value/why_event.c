/* proto/value/why_event.c: see why_event.h. */
#include "proto/value/why_event.h"

#include "proto/value/why.h"
#include "proto/value/why_phrases.h"

#define TYPE(kind, topic, ...) [MU_WAIT_EVENT(kind)] = {__VA_ARGS__, MU_TOPIC_##topic}

static const struct mu_wait_event_type types[] = {
    TYPE(UNKNOWN, NONE, "", "the cause", "was not found", false),
    TYPE(NODES_OUT, NODES, "", "a node", "was taken out of service", false),
    TYPE(RESERVATION_CREATED, RESERVATION, "reservation ", "a reservation", "was created", true),
    TYPE(RESERVATION_CHANGED, RESERVATION, "reservation ", "a reservation", "was changed", true),
    TYPE(RESERVATION_DELETED, RESERVATION, "reservation ", "a reservation", "was deleted", false),
    TYPE(PARTITION_CHANGED, PARTITION, "partition ", "a partition", "was changed", true),
    TYPE(QOS_CHANGED, ACCOUNTING, "QOS ", "a QOS", "was changed", true),
    TYPE(ACCOUNT_CHANGED, ACCOUNTING, "account ", "an accounting setting", "was changed", true),
    TYPE(JOB_HELD, JOB, "", "another job", "was held", false),
    TYPE(JOB_RELEASED, JOB, "", "another job", "was released", false),
    TYPE(JOB_SUSPENDED, JOB, "", "another job", "was suspended", false),
    TYPE(JOB_RESUMED, JOB, "", "another job", "was resumed", false),
    TYPE(JOB_TIME_LIMIT, JOB, "the time limit of ", "another job's time limit", "was changed", true),
    TYPE(JOB_PRIORITY, JOB, "the priority of ", "another job's priority", "was changed", true),
    TYPE(JOB_CHANGED, JOB, "", "another job", "was changed", true),
};

const struct mu_wait_event_type *mu_wait_event_type(Mu__WaitEventKind kind)
{
	bool is_known = (size_t)kind < sizeof types / sizeof *types && types[kind].predicate;

	return &types[is_known ? kind : MU_WAIT_EVENT(UNKNOWN)];
}

void mu_why_job(const Mu__WaitJob *job, struct mu_buf *out)
{
	mu_buf_str(out, "job ");
	why_print_id(job, out);
	if (job->user)
		mu_buf_printf(out, " (%s)", job->user);
}

void mu_why_event(const Mu__JobRow *job, const Mu__WaitEvent *event, struct mu_buf *out)
{
	const struct mu_wait_event_type *type = mu_wait_event_type(event->kind);

	mu_buf_str(out, event->job || event->name ? type->prefix : type->unnamed);
	if (event->job && mu_why_is_same_job(job, event->job->job))
		mu_buf_str(out, "this job");
	else if (event->job)
		mu_why_job(event->job, out);
	else if (event->name)
		mu_buf_str(out, event->name);
	mu_buf_printf(out, " %s", event->by && event->by->what ? event->by->what : type->predicate);
	if (event->by && event->by->user)
		mu_buf_printf(out, " by %s", event->by->user);
	if (event->node_reason)
		mu_buf_printf(out, " (\"%s\")", event->node_reason);
}
