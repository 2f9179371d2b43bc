/* query/store/store.c: small helpers over RocksDB's C interface. */
#include "query/store/store.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

const char *const view__family_names[VIEW_CFS] = {"default", "rows", "hist", "index",
						  "entry",   "part", "blob", "ckpt"};

int view__fail(struct mu_err *err, char *message, const char *doing)
{
	int code = MU_EIO;

	if (strstr(message, "No space left") || strstr(message, "File too large") ||
	    strstr(message, "Disk quota"))
		code = MU_EDISKFULL;
	else if (!strncmp(message, "Corruption", 10) || strstr(message, "No such file or directory") ||
		 (strstr(message, "While pread") && strstr(message, "Input/output error")))
		code = MU_ECORRUPT;
	mu_fail(err, code, "%s: query database error: %s", doing, message);
	rocksdb_free(message);
	return code;
}

void view_set_damaged(struct view *v, const char *text)
{
	pthread_mutex_lock(&v->lock);
	if (!v->damage.code)
		mu_fail(&v->damage, MU_ECORRUPT, "%s", text);
	pthread_mutex_unlock(&v->lock);
}

bool view_is_damaged(struct view *v, struct mu_err *ret)
{
	pthread_mutex_lock(&v->lock);
	bool damaged = v->damage.code != 0;
	if (damaged && ret)
		*ret = v->damage;
	pthread_mutex_unlock(&v->lock);
	return damaged;
}

int view__fail_in(struct view *v, struct mu_err *err, char *message, const char *doing)
{
	struct mu_err why = {0};

	if (view__fail(&why, message, doing) == MU_ECORRUPT && v)
		view_set_damaged(v, why.text);
	return mu_fail(err, why.code, "%s", why.text);
}

int view__get(struct view *v, const rocksdb_readoptions_t *read, enum view_cf cf, const void *key, size_t len,
	      struct mu_buf *out, struct mu_err *err)
{
	char *message = NULL;
	rocksdb_pinnableslice_t *slice =
	    rocksdb_get_pinned_cf(v->db, read ? read : v->read, v->cf[cf], key, len, &message);

	if (message)
		return view__fail_in(v, err, message, "reading a row");
	if (!slice)
		return MU_ENOENT;
	size_t n;
	const char *data = rocksdb_pinnableslice_value(slice, &n);
	mu_buf_add(out, data, n);
	rocksdb_pinnableslice_destroy(slice);
	return 0;
}

int view__has(struct view *v, enum view_cf cf, const void *key, size_t len, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf value = {0};
	int code = view__get(v, NULL, cf, key, len, &value, err);

	return code == 0 ? 1 : code == MU_ENOENT ? 0 : code;
}

void view__put(struct view *v, rocksdb_writebatch_t *wb, enum view_cf cf, const void *key, size_t len,
	       const void *value, size_t value_len)
{
	rocksdb_writebatch_put_cf(wb, v->cf[cf], key, len, value_len ? value : "", value_len);
}

void view__del(struct view *v, rocksdb_writebatch_t *wb, enum view_cf cf, const void *key, size_t len)
{
	rocksdb_writebatch_delete_cf(wb, v->cf[cf], key, len);
}

bool view__has_range_deletions(enum view_cf cf)
{
	return cf != VIEW_HIST && cf != VIEW_BLOB;
}

void view__del_range(struct view *v, rocksdb_writebatch_t *wb, enum view_cf cf, struct mu_view from,
		     struct mu_view to)
{
	assert(view__has_range_deletions(cf));
	rocksdb_writebatch_delete_range_cf(wb, v->cf[cf], (const char *)from.data, from.len,
					   (const char *)to.data, to.len);
}

size_t view__after_prefix(uint8_t *prefix, size_t len)
{
	while (len > 0 && prefix[len - 1] == 0xff)
		len--;
	if (len > 0)
		prefix[len - 1]++;
	return len;
}

void view__tip_pack(const struct view_tip *tip, uint8_t out[VIEW_TIP_BYTES])
{
	mu_put_be64(out, tip->pos);
	mu_put_be64(out + 8, (uint64_t)tip->time_usec);
	memcpy(out + 16, tip->chain.b, MU_HASH_BYTES);
	memcpy(out + 16 + MU_HASH_BYTES, tip->digest.b, MU_HASH_BYTES);
}

int view__tip_unpack(struct mu_view bytes, struct view_tip *ret)
{
	if (bytes.len != VIEW_TIP_BYTES)
		return MU_ECORRUPT;
	ret->pos = mu_get_be64(bytes.data);
	ret->time_usec = (int64_t)mu_get_be64(bytes.data + 8);
	memcpy(ret->chain.b, bytes.data + 16, MU_HASH_BYTES);
	memcpy(ret->digest.b, bytes.data + 16 + MU_HASH_BYTES, MU_HASH_BYTES);
	return 0;
}

int view__tip_read(struct view *v, const rocksdb_readoptions_t *read, const char *key, struct view_tip *ret,
		   struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf hold = {0};
	int code = view__get(v, read, VIEW_META, key, strlen(key), &hold, err);

	if (code)
		return code;
	if (view__tip_unpack((struct mu_view){hold.data, hold.len}, ret))
		return mu_fail(err, MU_ECORRUPT, "query database record \"%s\" has %zu bytes instead of %d",
			       key, hold.len, VIEW_TIP_BYTES);
	return 0;
}

void view__count(struct view *v, uint64_t *counter, uint64_t n)
{
	pthread_mutex_lock(&v->lock);
	*counter += n;
	pthread_mutex_unlock(&v->lock);
}

uint64_t view_pos(const struct view *v)
{
	struct view *w = (struct view *)v;

	pthread_mutex_lock(&w->lock);
	uint64_t pos = w->seen.pos;
	pthread_mutex_unlock(&w->lock);
	return pos;
}
