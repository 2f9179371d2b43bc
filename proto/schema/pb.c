/* proto/schema/pb.c: protobuf-c's messages on arenas, with the checks that the library leaves out. See pb.h.
 * The library decodes strings with NUL bytes and bad UTF-8, recurses as deep as the sender likes, and looks
 * at every field that a message could have, several times; messages of two hundred fields of which ten are
 * set are our daily bread. So they are decoded here, by the library's own descriptors, in one walk over the
 * bytes. The vocabulary has no required fields. */
#include "proto/schema/pb.h"
#include "proto/base/utf8.h"
#include "proto/base/varint.h"
#include "proto/schema/fields.h"

#include <string.h>

/* Two bytes can ask for a structure of several hundred. What honest senders fill comes to less than ten times
 * the bytes, so a message of 8 MiB cannot take more than some 256 MiB. */
enum { MAX_DEPTH = 16, STRUCT_OVERHEAD = 16, ROOM_FACTOR = 32, ROOM_BYTES = 1 << 20 };

struct appender {
	ProtobufCBuffer base;
	struct mu_buf *out;
};

static void append(ProtobufCBuffer *buffer, size_t len, const uint8_t *data)
{
	mu_buf_add(((struct appender *)buffer)->out, data, len);
}

size_t mu_pb_pack(const ProtobufCMessage *message, struct mu_buf *out)
{
	/* Measuring first visits every possible field twice, which costs most for rows of many fields. */
	enum { MANY_FIELDS = 40 };
	if (message->descriptor->n_fields >= MANY_FIELDS) {
		struct appender to = {{append}, out};
		mu_buf_add(out, NULL, 0);
		return protobuf_c_message_pack_to_buffer(message, &to.base);
	}
	size_t len = protobuf_c_message_get_packed_size(message);
	protobuf_c_message_pack(message, mu_buf_grow(out, len));
	return len;
}

static int is_text(const uint8_t *p, const uint8_t *end)
{
	while (p < end && *p - 1u < 0x7f)
		p++;
	while (p < end) {
		size_t n = mu_utf8_length(p, end);
		if (!n)
			return 0;
		p += n;
	}
	return 1;
}

int mu_pb_is_text(const char *text)
{
	return is_text((const uint8_t *)text, (const uint8_t *)text + strlen(text));
}

const char *mu_pb_invalid_text(const ProtobufCMessage *message)
{
	const char *found = NULL;
	MU_FIELD_EACH(f, message)
		for (size_t i = 0; i < mu_field_count(message, f) && !found; i++) {
			if (f->type == PROTOBUF_C_TYPE_MESSAGE)
				found = mu_pb_invalid_text(mu_field_pointer(message, f, i));
			else if (f->type == PROTOBUF_C_TYPE_STRING && !mu_pb_is_text(mu_field_pointer(message, f, i)))
				found = f->name;
		}
	return found;
}

/* The number and type of a field: 32 bits in no more than the five bytes that they need, as the library has
 * it. */
static const uint8_t *take_key(const uint8_t *p, const uint8_t *end, uint64_t *ret)
{
	const uint8_t *after = mu_varint_read(p, end, ret);
	return after && after - p <= 5 && *ret <= UINT32_MAX ? after : NULL;
}

struct decode {
	struct mu_arena *arena;
	size_t room;  /* what the structures made from the bytes may still take */
	bool unknown; /* a field that the vocabulary does not have was met */
};

/* A field's bytes: its number for types 0, 1 and 5, its content for type 2. */
struct value {
	unsigned type;
	uint64_t number;
	const uint8_t *p, *end;
};

static ProtobufCMessage *decode_new(const ProtobufCMessageDescriptor *type, const uint8_t *p,
				    const uint8_t *end, int depth, struct decode *d);
static bool decode_into(ProtobufCMessage *m, const uint8_t *p, const uint8_t *end, int depth,
			struct decode *d);

/* Fields come in the order of their numbers as a rule: the search begins at *AT, the place of the last one
 * found. Most numbers are consecutive, so the place that follows from that is tried first. */
static const ProtobufCFieldDescriptor *field_of(const ProtobufCMessageDescriptor *type, uint32_t tag,
						unsigned *at)
{
	enum { NEAR = 16 };
	uint32_t guess = type->n_fields ? *at + tag - type->fields[*at].id : 0;
	if (guess < type->n_fields && type->fields[guess].id == tag) {
		*at = guess;
		return &type->fields[guess];
	}
	for (unsigned i = *at; i < type->n_fields && i < *at + NEAR && type->fields[i].id <= tag; i++)
		if (type->fields[i].id == tag) {
			*at = i;
			return &type->fields[i];
		}
	const ProtobufCFieldDescriptor *field = protobuf_c_message_descriptor_get_field(type, tag);
	if (field)
		*at = (unsigned)(field - type->fields);
	return field;
}

static uint64_t little_endian(const uint8_t *p, size_t n)
{
	uint64_t v = 0;
	while (n--)
		v = v << 8 | p[n];
	return v;
}

/* Takes the value of a field of wire type V->type from the front of the bytes; NULL when it does not fit. */
static inline __attribute__((always_inline)) const uint8_t *take_value(const uint8_t *p, const uint8_t *end,
								       struct value *v)
{
	uint64_t n;
	switch (v->type) {
	case 0:
		return mu_varint_read(p, end, &v->number);
	case 1:
	case 5:
		n = v->type == 1 ? 8 : 4;
		if (n > (uint64_t)(end - p))
			return NULL;
		v->number = little_endian(p, (size_t)n);
		return p + n;
	case 2:
		p = mu_varint_read(p, end, &n);
		if (!p || n > (uint64_t)(end - p))
			return NULL;
		v->p = p;
		v->end = p + n;
		return p + n;
	default: /* Groups are not part of the vocabulary. */
		return NULL;
	}
}

bool mu_pb_next(struct mu_view *rest, struct mu_pb_field *ret)
{
	const uint8_t *p = rest->data, *end = p + rest->len;
	uint64_t key;
	if (rest->len == 0 || !(p = take_key(p, end, &key)))
		return false;
	struct value v = {.type = key & 7};
	if (!(p = take_value(p, end, &v)))
		return false;
	*ret = (struct mu_pb_field){(uint32_t)(key >> 3), {rest->data, (size_t)(p - rest->data)}, {v.p, (size_t)(v.end - v.p)}};
	*rest = (struct mu_view){p, (size_t)(end - p)};
	return true;
}

/* Of each type of field: bytes of an element, and the wire type that carries it. */
static const struct {
	uint8_t bytes, wire;
} type_row[] = {
    [PROTOBUF_C_TYPE_INT32] = {4, 0},
    [PROTOBUF_C_TYPE_SINT32] = {4, 0},
    [PROTOBUF_C_TYPE_SFIXED32] = {4, 5},
    [PROTOBUF_C_TYPE_INT64] = {8, 0},
    [PROTOBUF_C_TYPE_SINT64] = {8, 0},
    [PROTOBUF_C_TYPE_SFIXED64] = {8, 1},
    [PROTOBUF_C_TYPE_UINT32] = {4, 0},
    [PROTOBUF_C_TYPE_FIXED32] = {4, 5},
    [PROTOBUF_C_TYPE_UINT64] = {8, 0},
    [PROTOBUF_C_TYPE_FIXED64] = {8, 1},
    [PROTOBUF_C_TYPE_FLOAT] = {4, 5},
    [PROTOBUF_C_TYPE_DOUBLE] = {8, 1},
    [PROTOBUF_C_TYPE_BOOL] = {sizeof(protobuf_c_boolean), 0},
    [PROTOBUF_C_TYPE_ENUM] = {4, 0},
    [PROTOBUF_C_TYPE_STRING] = {sizeof(char *), 2},
    [PROTOBUF_C_TYPE_BYTES] = {sizeof(ProtobufCBinaryData), 2},
    [PROTOBUF_C_TYPE_MESSAGE] = {sizeof(ProtobufCMessage *), 2},
};

size_t mu_pb_value_size(const ProtobufCFieldDescriptor *f)
{
	return type_row[f->type].bytes;
}

static unsigned wire_type(ProtobufCType type)
{
	return type_row[type].wire;
}

static inline void put_number(ProtobufCType type, uint64_t n, void *at)
{
	uint32_t half = (uint32_t)n;
	switch (type) {
	case PROTOBUF_C_TYPE_SINT32:
		half = half >> 1 ^ -(half & 1);
		break;
	case PROTOBUF_C_TYPE_SINT64:
		n = n >> 1 ^ -(n & 1);
		break;
	case PROTOBUF_C_TYPE_BOOL:
		half = n != 0;
		break;
	default:
		break;
	}
	if (type_row[type].bytes == 4)
		memcpy(at, &half, 4);
	else
		memcpy(at, &n, 8);
}

/* One value into its place, which holds zeros, or a message that is added to. */
static bool put_value(const ProtobufCFieldDescriptor *field, const struct value *v, void *at, int depth,
		      struct decode *d)
{
	size_t len = v->type == 2 ? (size_t)(v->end - v->p) : 0;
	if (v->type != wire_type(field->type))
		return false;
	if (field->type == PROTOBUF_C_TYPE_STRING) {
		if (!is_text(v->p, v->end))
			return false;
		char *text = mu_arena_alloc(d->arena, len + 1);
		memcpy(text, v->p, len);
		*(char **)at = text;
	} else if (field->type == PROTOBUF_C_TYPE_BYTES) {
		*(ProtobufCBinaryData *)at =
		    (ProtobufCBinaryData){len, len ? mu_arena_dup(d->arena, v->p, len) : NULL};
	} else if (field->type == PROTOBUF_C_TYPE_MESSAGE) {
		ProtobufCMessage **m = at;
		if (*m)
			return decode_into(*m, v->p, v->end, depth + 1, d);
		*m = decode_new(field->descriptor, v->p, v->end, depth + 1, d);
		return *m != NULL;
	} else {
		put_number(field->type, v->number, at);
	}
	return true;
}

/* Room for MORE elements behind the *COUNT of an array that has room for the next power of two. */
static void *array_room(void **array, size_t count, size_t more, size_t size, struct mu_arena *arena)
{
	size_t cap = count ? 1 : 0, want = 1;
	while (cap && cap < count)
		cap *= 2;
	while (want < count + more)
		want *= 2;
	if (want > cap) {
		void *larger = mu_arena_alloc(arena, want * size);
		if (count)
			memcpy(larger, *array, count * size);
		*array = larger;
	}
	return (uint8_t *)*array + count * size;
}

/* Numbers one after another in the bytes of one field. */
static bool put_packed(const ProtobufCFieldDescriptor *field, const struct value *v, void **array,
		       size_t *count, struct decode *d)
{
	size_t size = mu_pb_value_size(field), more = 0;
	struct value one = {.type = wire_type(field->type)};
	for (const uint8_t *p = v->p; p < v->end; more++)
		if (!(p = take_value(p, v->end, &one)))
			return false;
	if (!more)
		return true;
	uint8_t *at = array_room(array, *count, more, size, d->arena);
	for (const uint8_t *p = v->p; p < v->end; at += size) {
		p = take_value(p, v->end, &one);
		put_number(field->type, one.number, at);
	}
	*count += more;
	return true;
}

static bool put_repeated(ProtobufCMessage *m, const ProtobufCFieldDescriptor *field, const struct value *v,
			 int depth, struct decode *d)
{
	void **array = (void **)((uint8_t *)m + field->offset);
	size_t *count = (size_t *)((uint8_t *)m + field->quantifier_offset);
	if (v->type == 2 && wire_type(field->type) != 2)
		return put_packed(field, v, array, count, d);
	void *at = array_room(array, *count, 1, mu_pb_value_size(field), d->arena);
	memset(at, 0, mu_pb_value_size(field));
	if (!put_value(field, v, at, depth, d))
		return false;
	++*count;
	return true;
}

static bool put_field(ProtobufCMessage *m, const ProtobufCFieldDescriptor *field, const struct value *v,
		      int depth, struct decode *d)
{
	void *at = (uint8_t *)m + field->offset, *says = (uint8_t *)m + field->quantifier_offset;
	if (field->label == PROTOBUF_C_LABEL_REPEATED)
		return put_repeated(m, field, v, depth, d);
	if (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) {
		memset(at, 0, mu_pb_value_size(field));
		*(uint32_t *)says = field->id;
	} else if (field->quantifier_offset) {
		*(protobuf_c_boolean *)says = 1;
	}
	if (v->type != 0 || wire_type(field->type) != 0)
		return put_value(field, v, at, depth, d);
	put_number(field->type, v->number, at); /* Most fields are varints, and a call costs more than storing one. */
	return true;
}

/* What is unknown stays with the message, so that packing it again loses nothing. */
static void keep_unknown(ProtobufCMessage *m, uint32_t number, unsigned type, const uint8_t *p,
			 const uint8_t *end, struct decode *d)
{
	ProtobufCMessageUnknownField *u =
	    array_room((void **)&m->unknown_fields, m->n_unknown_fields, 1, sizeof *u, d->arena);
	*u = (ProtobufCMessageUnknownField){.tag = number,
					    .wire_type = (ProtobufCWireType)type,
					    .len = (size_t)(end - p),
					    .data = mu_arena_dup(d->arena, p, (size_t)(end - p))};
	m->n_unknown_fields++;
	d->unknown = true;
}

static bool decode_into(ProtobufCMessage *m, const uint8_t *p, const uint8_t *end, int depth,
			struct decode *d)
{
	unsigned at = 0;
	if (depth > MAX_DEPTH)
		return false;
	while (p < end) {
		uint64_t key;
		p = take_key(p, end, &key);
		if (!p || key >> 3 == 0)
			return false;
		struct value v = {.type = key & 7};
		const uint8_t *begin = p;
		p = take_value(p, end, &v);
		if (!p)
			return false;
		const ProtobufCFieldDescriptor *field = field_of(m->descriptor, (uint32_t)(key >> 3), &at);
		if (!field)
			keep_unknown(m, (uint32_t)(key >> 3), v.type, begin, p, d);
		else if (!put_field(m, field, &v, depth, d))
			return false;
	}
	return true;
}

static ProtobufCMessage *decode_new(const ProtobufCMessageDescriptor *type, const uint8_t *p,
				    const uint8_t *end, int depth, struct decode *d)
{
	size_t need = type->sizeof_message + STRUCT_OVERHEAD;
	if (depth > MAX_DEPTH || need > d->room)
		return NULL;
	d->room -= need;
	ProtobufCMessage *m = mu_arena_reserve(d->arena, type->sizeof_message);
	type->message_init(m);
	return decode_into(m, p, end, depth, d) ? m : NULL;
}

ProtobufCMessage *mu_pb_unpack_known(const ProtobufCMessageDescriptor *type, const void *data, size_t len,
				     struct mu_arena *arena, bool *ret_unknown)
{
	static const uint8_t nothing[1];
	const uint8_t *p = data ? data : nothing;
	struct decode d = {.arena = arena,
			   .room = ROOM_BYTES +
				   (len < SIZE_MAX / ROOM_FACTOR - ROOM_BYTES ? len * ROOM_FACTOR : 0)};
	if (!data && len)
		return NULL;
	ProtobufCMessage *m = decode_new(type, p, p + len, 1, &d);
	*ret_unknown = d.unknown;
	return m;
}

ProtobufCMessage *mu_pb_unpack(const ProtobufCMessageDescriptor *type, const void *data, size_t len,
			       struct mu_arena *arena)
{
	bool unknown;
	return mu_pb_unpack_known(type, data, len, arena, &unknown);
}
