/* See event_words.h. */
#include "tests/sched/runner/event_words.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "proto/schema/event_type.h"
#include "tests/sched/runner/labels.h"
#include "tests/site/checks/check.h"

static void *member(ProtobufCMessage *message, unsigned offset)
{
	return (char *)message + offset;
}

/* The place of FIELD's value, which is then present. Of a list it is element INDEX, or a new one at the end. */
static void *value_slot(struct story *s, ProtobufCMessage *message, const ProtobufCFieldDescriptor *field,
			size_t index)
{
	void *quantifier = member(message, field->quantifier_offset);

	if (field->label == PROTOBUF_C_LABEL_REPEATED) {
		char **list = member(message, field->offset);
		size_t *count = quantifier, size = mu_pb_value_size(field);

		if (index < *count)
			return *list + index * size;
		if ((*count & (*count - 1)) == 0) { /* The list is full at each power of two. */
			char *longer = mu_arena_alloc(&s->arena, (2 * *count + 1) * size);

			if (*count)
				memcpy(longer, *list, *count * size);
			*list = longer;
		}
		return *list + (*count)++ * size;
	}
	if (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) {
		if (*(uint32_t *)quantifier != field->id)
			memset(member(message, field->offset), 0, mu_pb_value_size(field));
		*(uint32_t *)quantifier = field->id;
	} else if (field->quantifier_offset) {
		*(protobuf_c_boolean *)quantifier = 1;
	}
	return member(message, field->offset);
}

static ProtobufCMessage *submessage(struct story *s, ProtobufCMessage *message,
				    const ProtobufCFieldDescriptor *field, size_t index)
{
	const ProtobufCMessageDescriptor *type = field->descriptor;
	ProtobufCMessage **slot = value_slot(s, message, field, index);

	if (!*slot) {
		*slot = mu_arena_alloc(&s->arena, type->sizeof_message);
		protobuf_c_message_init(type, *slot);
	}
	return *slot;
}

static void store_value(struct story *s, const ProtobufCFieldDescriptor *field, char *text, void *slot)
{
	uint64_t number = strtoull(text, NULL, 10);

	if (text[0] == '+')
		number = (uint64_t)s->h.now_usec + number * 1000000;
	if (field->type == PROTOBUF_C_TYPE_STRING)
		*(char **)slot = text;
	else if (field->type == PROTOBUF_C_TYPE_BYTES)
		*(ProtobufCBinaryData *)slot = (ProtobufCBinaryData){strlen(text), (uint8_t *)text};
	else if (mu_pb_value_size(field) == sizeof(uint64_t))
		*(uint64_t *)slot = number;
	else
		*(uint32_t *)slot = (uint32_t)number;
}

/* ASSIGNMENT is "field.field=VALUE", with an optional index after a list of messages. */
static bool assign(struct story *s, ProtobufCMessage *message, const char *assignment)
{
	char *value = mu_arena_strdup(&s->arena, assignment), *path = strsep(&value, "=");

	while (path && value) {
		const char *name = strsep(&path, ".");
		const ProtobufCFieldDescriptor *field =
		    protobuf_c_message_descriptor_get_field_by_name(message->descriptor, name);

		if (!field)
			return wrong(s, "%s has no field %s", message->descriptor->short_name, name);
		if (field->type == PROTOBUF_C_TYPE_MESSAGE) {
			bool indexed = path && isdigit((unsigned char)path[0]);
			size_t index = indexed ? strtoul(strsep(&path, "."), NULL, 10) : 0;

			message = submessage(s, message, field, index);
			continue;
		}
		const char *separator = field->label == PROTOBUF_C_LABEL_REPEATED ? "," : "";

		while (value)
			store_value(s, field, strsep(&value, separator),
				    value_slot(s, message, field, SIZE_MAX));
		return true;
	}
	return wrong(s, ".%s does not assign a value to a field", assignment);
}

static void count_fields(struct story *s, const char *outcome, char **word)
{
	for (char **w = word + 1; *w; w++) {
		int len = (int)strcspn(*w, "=");

		if (**w == '.')
			check_count(s, mu_arena_printf(&s->arena, "%s %s%.*s", outcome, word[0], len, *w), 1);
	}
}

bool act_event(struct story *s, char **word)
{
	const ProtobufCFieldDescriptor *kind =
	    word[0] ? protobuf_c_message_descriptor_get_field_by_name(&mu__event__descriptor, word[0]) : NULL;

	if (!kind || !(kind->flags & PROTOBUF_C_FIELD_FLAG_ONEOF))
		return wrong(s, "event needs the name of an event type, such as node_update");
	Mu__Event *event = story_event(s, (Mu__Event__KindCase)kind->id);
	ProtobufCMessage *body = submessage(s, &event->base, kind, 0);

	for (char **w = word + 1; *w; w++)
		if (**w == '.' && !assign(s, body, *w + 1))
			return false;
	event->author = story_author(s, word);
	count_fields(s, "field-sent", word);
	bool ok = story_ask(s, event);

	if (s->accepted)
		count_fields(s, "field-accepted", word);
	if (s->accepted && event->kind_case == MU__EVENT__KIND_SUBMITTED)
		labels_note_job(s, s->h.verdict.job, word);
	return ok;
}

static const char *type_name(ProtobufCType type)
{
	switch (type) {
	case PROTOBUF_C_TYPE_STRING:
	case PROTOBUF_C_TYPE_BYTES:
		return "text";
	case PROTOBUF_C_TYPE_BOOL:
		return "bool";
	case PROTOBUF_C_TYPE_INT32:
	case PROTOBUF_C_TYPE_SINT32:
	case PROTOBUF_C_TYPE_INT64:
	case PROTOBUF_C_TYPE_SINT64:
		return "signed";
	default:
		return "unsigned";
	}
}

/* No message of an event contains itself, so the recursion ends. */
static void describe_message(struct mu_arena *arena, const char *prefix,
			     const ProtobufCMessageDescriptor *type)
{
	for (unsigned i = 0; i < type->n_fields; i++) {
		const ProtobufCFieldDescriptor *field = &type->fields[i];
		const char *path = mu_arena_printf(arena, "%s.%s", prefix, field->name);

		if (field->type == PROTOBUF_C_TYPE_MESSAGE)
			describe_message(arena, path, field->descriptor);
		else
			printf("field %s %s\n", path, type_name(field->type));
	}
}

void describe_events(void)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	printf("level %u\n", MU_LEVEL);
	for (unsigned i = 0; i < mu__event__descriptor.n_fields; i++) {
		const ProtobufCFieldDescriptor *kind = &mu__event__descriptor.fields[i];
		struct mu_event_type type = mu_event_type(kind->id);

		/* The leader builds some events of users, such as submissions, from the fields of a request. */
		if (type.sender == MU_SENDER_CLIENT || type.author == MU_AUTHOR_USER)
			describe_message(&arena, mu_arena_printf(&arena, "%s ", kind->name),
					 kind->descriptor);
	}
}
