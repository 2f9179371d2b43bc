/* proto/schema/event_type.c: see event_type.h. */
#include "proto/schema/event_type.h"

#include "proto/schema/fields.h"

/* Makes an event without a row an error. */
#pragma GCC diagnostic error "-Wswitch"

struct mu_event_type mu_event_type(uint32_t kind)
{
	switch ((Mu__Event__KindCase)kind) {
#define MU_EVENTS_OF_ALL_LEVELS
#define MU_EVENT(NAME, field, admit, visible, whatif, level, author, role, sender, denial, audit, bisect, \
		 subject)                                                                                 \
	case MU__EVENT__KIND_##NAME:                                                                      \
		return (struct mu_event_type){#field,                                                     \
					      level,                                                      \
					      MU_AUTHOR_##author,                                         \
					      MU_ROLE_##role,                                             \
					      MU_SENDER_##sender,                                         \
					      MU_DENIAL_##denial,                                         \
					      MU_AUDIT_##audit,                                           \
					      MU_BISECT_##bisect,                                         \
					      MU_SUBJECT_##subject};
#include "proto/schema/events.def"
#undef MU_EVENT
	case MU__EVENT__KIND__NOT_SET:
	case INT_MAX: /* protobuf-c adds it to every enum */
		break;
	}
	return (struct mu_event_type){.name = "event"};
}

ProtobufCMessage *mu_event_body(const Mu__Event *event)
{
	return mu_field_pointer(
	    &event->base, protobuf_c_message_descriptor_get_field(&mu__event__descriptor, event->kind_case),
	    0);
}

struct mu_event_jobs mu_event_jobs(const Mu__Event *event)
{
	const ProtobufCMessage *body = mu_event_body(event);
	const ProtobufCFieldDescriptor *job = mu_field_named(body, "job"),
				       *some = mu_field_named(body, "some");

	return (struct mu_event_jobs){mu_field_at(body, job, 0), some ? mu_field_at(body, some, 0) : NULL,
				      mu_field_count(body, job), some ? mu_field_count(body, some) : 0};
}

void mu_event_set_jobs(Mu__Event *event, const struct mu_event_jobs *jobs)
{
	ProtobufCMessage *body = mu_event_body(event);
	const ProtobufCFieldDescriptor *some = mu_field_named(body, "some");

	mu_field_set(body, mu_field_named(body, "job"), jobs->job, jobs->n_job);
	if (some)
		mu_field_set(body, some, jobs->some, jobs->n_some);
}
