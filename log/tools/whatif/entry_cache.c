/* log/tools/whatif/entry_cache.c: see entry_cache.h. */
#include "log/tools/whatif/entry_cache.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/alloc.h"

enum { BATCH_ENTRIES = 256, KEEP_BYTES = 64 << 20 };

/* The bytes of the events follow the array. */
struct cached_entry {
	int64_t time_usec;
	size_t size_bytes, count;
	unsigned readers;
	struct mu_view event[];
};

static int store(void *arg, uint64_t pos, int64_t time_usec, const struct mu_view *event, size_t count)
{
	struct entry_cache *cache = arg;
	size_t size = sizeof(struct cached_entry) + count * sizeof(event[0]);
	if (mu_map_get_u64(&cache->entries, pos))
		return 0;
	for (size_t i = 0; i < count; i++)
		size += event[i].len;
	struct cached_entry *entry = mu_malloc(size);
	*entry = (struct cached_entry){.time_usec = time_usec, .size_bytes = size, .count = count};
	uint8_t *bytes = (uint8_t *)(entry->event + count);
	for (size_t i = 0; i < count; bytes += event[i++].len) {
		entry->event[i] = (struct mu_view){bytes, event[i].len};
		if (event[i].len)
			memcpy(bytes, event[i].data, event[i].len);
	}
	mu_map_put_u64(&cache->entries, pos, entry);
	cache->size_bytes += size;
	return 0;
}

int entry_cache_read(struct entry_cache *cache, struct view *view, uint64_t pos, bool keep, hist_entry fn,
		     void *arg, struct mu_err *err)
{
	struct cached_entry *entry = mu_map_get_u64(&cache->entries, pos);
	if (!entry) {
		/* A damaged entry later in the batch is an error only once it is asked for. */
		struct mu_err why = {0};
		int code = hist_entries(view, pos, pos + BATCH_ENTRIES - 1, store, cache, &why);
		entry = mu_map_get_u64(&cache->entries, pos);
		if (!entry && !code)
			return mu_fail(err, MU_ENOENT, "entry %llu is not in the archive",
				       (unsigned long long)pos);
		if (!entry)
			return mu_fail(err, code, "%s", why.code ? why.text : mu_strerror(code));
	}
	entry->readers++;
	int code = fn(arg, pos, entry->time_usec, entry->event, entry->count);
	if (--entry->readers == 0 && (!keep || cache->size_bytes > KEEP_BYTES)) {
		cache->size_bytes -= entry->size_bytes;
		free(mu_map_del_u64(&cache->entries, pos));
	}
	return code;
}

void entry_cache_done(struct entry_cache *cache)
{
	uint64_t pos = 0;
	for (void *entry; (entry = mu_map_next_u64(&cache->entries, pos, &pos)); pos++)
		free(entry);
	mu_map_clear(&cache->entries);
	cache->size_bytes = 0;
}
