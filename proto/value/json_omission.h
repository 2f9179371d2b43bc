/* proto/value/json_omission.h: the members that some variants of a JSON document leave out. It is apart from json.h,
 * whose names collide with jansson's. Pure. */
#ifndef PROTO_VALUE_JSON_OMISSION_H
#define PROTO_VALUE_JSON_OMISSION_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

/* A list of these describes one object, or each object of an array. It ends with a zeroed row. */
struct mu_json_omission {
	const char *name;
	uint32_t name_len;
	uint32_t variants;		       /* a bit for each variant that lacks the member */
	const struct mu_json_omission *within; /* the list for the member's value, or NULL */
};

/* The row of the member whose name is the LEN bytes at NAME, or NULL. LIST may be NULL. */
static inline const struct mu_json_omission *mu_json_omission_find(const struct mu_json_omission *list,
								   const char *name, size_t len)
{
	for (; list && list->name; list++)
		if (list->name_len == len && list->name[0] == name[0] && memcmp(list->name, name, len) == 0)
			return list;
	return NULL;
}

#endif
