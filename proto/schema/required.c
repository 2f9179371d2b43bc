/* proto/schema/required.c: see required.h. */
#include "proto/schema/required.h"

#include <stdbool.h>

#include "proto/schema/wire.pb-c.h"

/* Strings and messages that are not repeated. */
static const struct {
	const ProtobufCMessageDescriptor *type;
	const char *field;
} required[] = {
    {&mu__conf_file__descriptor, "name"},
    {&mu__controller_conf__descriptor, "name"},
    {&mu__controller_conf__descriptor, "addr"},
    {&mu__filter_change__descriptor, "field"},
    {&mu__gres_conf__descriptor, "name"},
    {&mu__gres_have__descriptor, "name"},
    {&mu__hint__descriptor, "name"},
    {&mu__hint__descriptor, "value"},
    {&mu__key_value__descriptor, "key"},
    {&mu__key_value__descriptor, "value"},
    {&mu__tres_count__descriptor, "name"},
};

static int check_parts(const char *base, const ProtobufCFieldDescriptor *f, struct mu_err *err)
{
	if (f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF &&
	    *(const uint32_t *)(base + f->quantifier_offset) != f->id)
		return 0;
	bool repeated = f->label == PROTOBUF_C_LABEL_REPEATED;
	size_t count = repeated ? *(const size_t *)(base + f->quantifier_offset) : 1;
	void *const *parts =
	    repeated ? *(void **const *)(base + f->offset) : (void *const *)(base + f->offset);

	for (size_t i = 0; i < count; i++)
		if (parts[i] && mu_required_check(parts[i], err))
			return MU_EPROTO;
	return 0;
}

int mu_required_check(const ProtobufCMessage *message, struct mu_err *err)
{
	const ProtobufCMessageDescriptor *type = message->descriptor;
	const char *base = (const char *)message;

	for (size_t i = 0; i < sizeof required / sizeof *required; i++) {
		if (required[i].type != type)
			continue;
		unsigned offset =
		    protobuf_c_message_descriptor_get_field_by_name(type, required[i].field)->offset;

		if (!*(void *const *)(base + offset))
			return mu_fail(err, MU_EPROTO, "The request is malformed: it lacks the field %s.%s",
				       type->short_name, required[i].field);
	}
	for (unsigned i = 0; i < type->n_fields; i++)
		if (type->fields[i].type == PROTOBUF_C_TYPE_MESSAGE &&
		    check_parts(base, &type->fields[i], err))
			return MU_EPROTO;
	return 0;
}
