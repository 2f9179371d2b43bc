/* proto/base/alloc.h: heap memory for callers that cannot go on without it. These functions abort if there is none.
 * No size may be zero. The caller releases the result with free. */
#ifndef PROTO_BASE_ALLOC_H
#define PROTO_BASE_ALLOC_H

#include <stdlib.h>

static inline void *mu_allocated(void *memory)
{
	if (!memory)
		abort();
	return memory;
}

static inline void *mu_malloc(size_t size)
{
	return mu_allocated(malloc(size));
}

static inline void *mu_calloc(size_t count, size_t size)
{
	return mu_allocated(calloc(count, size));
}

/* Returns ARRAY, which holds COUNT of *CAP items of SIZE bytes, with room for one more. It may have moved. */
static inline void *mu_array_room(void *array, size_t count, size_t *cap, size_t size)
{
	if (count < *cap)
		return array;
	*cap = *cap ? 2 * *cap : 16;
	return mu_allocated(realloc(array, *cap * size));
}

#endif
