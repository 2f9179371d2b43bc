/* cli/drmaa/lists.h: lists of strings, for the library itself and as the standard's three opaque types. */
#ifndef CLI_DRMAA_LISTS_H
#define CLI_DRMAA_LISTS_H

#include "cli/drmaa/drmaa.h"
#include "proto/base/arena.h"
#include "proto/base/buf.h"

/* Zero-initialise. */
struct dr_list {
	struct mu_buf text; /* the strings, each with its NUL byte */
	size_t count;
	size_t read_bytes; /* those that drmaa_get_next_* has returned */
};

struct drmaa_attr_names_s {
	struct dr_list list;
};
struct drmaa_attr_values_s {
	struct dr_list list;
};
struct drmaa_job_ids_s {
	struct dr_list list;
};

/* Zeroed memory. Aborts if there is none, as arenas and buffers do. */
void *dr_allocate(size_t size);

void dr_list_add(struct dr_list *list, const char *text);
void dr_list_printf(struct dr_list *list, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* A copy in ARENA, terminated by NULL. */
char **dr_list_copy(const struct dr_list *list, struct mu_arena *arena);
/* Leaves LIST empty. */
void dr_list_done(struct dr_list *list);

#endif
