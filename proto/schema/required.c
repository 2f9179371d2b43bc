/* proto/schema/required.c: see required.h. */
#include "proto/schema/required.h"

#include "proto/schema/fields.h"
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

int mu_required_check(const ProtobufCMessage *message, struct mu_err *err)
{
	for (size_t i = 0; i < sizeof required / sizeof *required; i++)
		if (required[i].type == message->descriptor &&
		    !mu_field_count(message, mu_field_named(message, required[i].field)))
			return mu_fail(err, MU_EPROTO, "The request is malformed: it lacks the field %s.%s",
				       message->descriptor->short_name, required[i].field);
	MU_FIELD_EACH (f, message)
		for (size_t i = 0; f->type == PROTOBUF_C_TYPE_MESSAGE && i < mu_field_count(message, f); i++)
			if (mu_required_check(mu_field_pointer(message, f, i), err))
				return MU_EPROTO;
	return 0;
}
