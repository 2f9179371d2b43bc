/* proto/value/json.h: writes JSON, or the same as YAML, into a buffer, two blanks a level. Pure. Names are given
 * inside objects and NULL inside arrays. */
#ifndef PROTO_JSON_H
#define PROTO_JSON_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/buf.h"
#include "proto/value/json_omission.h"

enum { MU_JSON_OMISSION_DEPTH = 12, MU_JSON_DRAIN_BYTES = 128 << 10 };

struct mu_json {
	struct mu_buf *out;
	unsigned depth;
	bool some; /* the open object or array has a member already */
	bool yaml;
	bool compact; /* JSON without spaces or line breaks */
	bool bare_values; /* a triple is a number, "Infinity" or null, and empty text is null */
	bool dashed; /* YAML: the dash of the open list or map stands; its first member goes behind it */
	/* To leave members out, set VARIANT, and the element of OMISSIONS for the present depth. */
	uint32_t variant;
	const struct mu_json_omission *omissions[MU_JSON_OMISSION_DEPTH];
	unsigned omitted_depth; /* of the objects and arrays that are open, but left out */
	/* If set, it is called after an object once OUT has MU_JSON_DRAIN_BYTES, and may empty OUT. */
	void (*drain)(void *arg);
	void *drain_arg;
};

/* Opens a compact top-level object at the end of OUT. */
struct mu_json json_line(struct mu_buf *out);
/* Closes it and adds a newline. Returns the text of the whole buffer. */
const char *json_line_end(struct mu_json *j);

/* Whether the member NAME of the open object is left out. Writing it then has no effect. */
bool json_is_omitted(const struct mu_json *j, const char *name);

/* jansson exports four of these names. Their symbols are prefixed, so that a program can link both. */
void json_object(struct mu_json *j, const char *name) __asm__("mu_json_object");
void json_object_end(struct mu_json *j);
void json_array(struct mu_json *j, const char *name) __asm__("mu_json_array");
void json_array_end(struct mu_json *j);
void json_text(struct mu_json *j, const char *name,
	       const char *text); /* NULL: "" ; broken UTF-8 becomes U+FFFD */
void json_bytes(struct mu_json *j, const char *name, const void *data, size_t len);
void json_number(struct mu_json *j, const char *name, int64_t value);
void json_unsigned(struct mu_json *j, const char *name, uint64_t value);
void json_fixed(struct mu_json *j, const char *name, double value, int decimals); /* null if not finite */
void json_real(struct mu_json *j, const char *name, double value) __asm__("mu_json_real");
void json_bool(struct mu_json *j, const char *name, bool value);
void json_null(struct mu_json *j, const char *name) __asm__("mu_json_null");
/* The model's numbers that may be missing: {"set": , "infinite": , "number": }. */
void json_triple(struct mu_json *j, const char *name, bool set, bool infinite, int64_t value);

void json_triple_real(struct mu_json *j, const char *name, bool set, bool infinite, double value);

#endif
