/* sched/policy/input_check.c: see input_check.h. */
#include "sched/policy/input_check.h"

#include <inttypes.h>
#include <string.h>

#include "proto/schema/fields.h"
#include "proto/value/array.h"
#include "proto/value/mail.h"

/* A field's name ends with its unit. Each bound leaves room to convert to the finest unit and add a few. */
#define SECONDS_MAX (INT64_C(1) << 38)
static const struct {
	const char *suffix;
	int64_t max;
} units[] = {{"_sec", SECONDS_MAX}, {"_usec", SECONDS_MAX * 1000000}};

static int check_number(const char *name, int64_t value, struct mu_err *err)
{
	const char *suffix = value > INT32_MAX || value < INT32_MIN ? strrchr(name, '_') : NULL;

	for (size_t i = 0; suffix && i < sizeof units / sizeof units[0]; i++)
		if (strcmp(suffix, units[i].suffix) == 0 && (value > units[i].max || value < -units[i].max))
			return mu_fail(err, MU_EINVAL,
				       "The value %" PRId64 " of %s is out of range: the maximum is %" PRId64,
				       value, name, units[i].max);
	return 0;
}

static int check_mail_user(const char *recipients, struct mu_err *err)
{
	char shown[128] = "";

	if (!recipients || mu_mail_recipients_safe(recipients))
		return 0;
	memcpy(shown, recipients, strnlen(recipients, sizeof shown - 1));
	return mu_fail(
	    err, MU_EINVAL,
	    "Invalid mail recipient \"%s\": give user names or addresses, without control characters, "
	    "'|' or '/', and not starting with '-', '+', '.' or '~'",
	    mu_mask_string(shown));
}

static bool is_wide(ProtobufCType type)
{
	return type == PROTOBUF_C_TYPE_INT64 || type == PROTOBUF_C_TYPE_SINT64 ||
	       type == PROTOBUF_C_TYPE_UINT64;
}

static const char *task_list_of(const ProtobufCMessage *message)
{
	if (message->descriptor == &mu__job_spec__descriptor)
		return ((const Mu__JobSpec *)message)->array;
	if (message->descriptor == &mu__array_tasks__descriptor)
		return ((const Mu__ArrayTasks *)message)->tasks;
	if (message->descriptor == &mu__job_update__descriptor)
		return ((const Mu__JobUpdate *)message)->tasks;
	return NULL;
}

/* Ranges that overlap are spelt out one by one, on every controller. */
static int check_task_list(const char *list, int64_t tasks_max, struct mu_err *err)
{
	uint64_t listed = list ? mu_array_listed(list) : 0;

	if (!tasks_max || listed <= (uint64_t)tasks_max)
		return 0;
	return mu_fail(err, MU_EINVAL,
		       "The ranges of \"%.40s\" add up to %" PRIu64
		       " tasks, more than SlurmctldParameters=max_listed_tasks=%" PRId64
		       "; name each task once",
		       list, listed, tasks_max);
}

static int check_message(const ProtobufCMessage *message, int64_t tasks_max, struct mu_err *err)
{
	const ProtobufCMessageDescriptor *type = message->descriptor;
	int code = type == &mu__job_spec__descriptor
		       ? check_mail_user(((const Mu__JobSpec *)message)->mail_user, err)
		       : 0;

	if (!code)
		code = check_task_list(task_list_of(message), tasks_max, err);
	MU_FIELD_EACH (f, message)
		for (size_t i = 0; i < mu_field_count(message, f) && !code; i++) {
			if (is_wide(f->type))
				code = check_number(f->name, *(int64_t *)mu_field_at(message, f, i), err);
			else if (f->type == PROTOBUF_C_TYPE_MESSAGE)
				code = check_message(mu_field_pointer(message, f, i), tasks_max, err);
		}
	return code;
}

bool sch__filter_changed(const Mu__Submitted *s, uint32_t component, const char *field)
{
	for (size_t i = 0; s->filtered && i < s->filtered->n_change; i++) {
		const Mu__FilterChange *change = s->filtered->change[i];

		if (change->component == component && change->field && strcmp(change->field, field) == 0)
			return true;
	}
	return false;
}

int sch__input_check(const Mu__Event *event, int64_t tasks_max, struct mu_err *err)
{
	/* A node repeats a report until it is taken, so refusing one would keep its jobs running forever. */
	return event->author->node ? 0 : check_message(&event->base, tasks_max, err);
}
