/* query/store/floor.c: see floor.h. */
#include "query/store/floor.h"

#include <stdio.h>
#include <unistd.h>

/* A position, and a byte that is higher than any that follows a position in a real key. */
enum { KEY_BYTES = 8 + 1 };

static void key_after(uint64_t pos, uint8_t ret_key[KEY_BYTES])
{
	mu_put_be64(ret_key, pos);
	ret_key[8] = UINT8_MAX;
}

static bool has_floor(const rocksdb_livefiles_t *tables, enum view_cf cf)
{
	uint8_t last[KEY_BYTES];

	key_after(UINT64_MAX, last);
	for (int i = 0; i < rocksdb_livefiles_count(tables); i++) {
		size_t len;
		const char *key = rocksdb_livefiles_largestkey(tables, i, &len);

		if (len == KEY_BYTES && memcmp(key, last, len) == 0 &&
		    strcmp(rocksdb_livefiles_column_family_name(tables, i), view__family_names[cf]) == 0)
			return true;
	}
	return false;
}

static void write_floor(struct view *v, enum view_cf cf, const char *path, char **ret_message)
{
	rocksdb_envoptions_t *env = rocksdb_envoptions_create();
	rocksdb_sstfilewriter_t *table = rocksdb_sstfilewriter_create(env, v->options[cf]);
	const uint64_t ends[] = {v->now.tip.pos, UINT64_MAX};

	rocksdb_sstfilewriter_open(table, path, ret_message);
	for (size_t i = 0; i < sizeof ends / sizeof *ends && !*ret_message; i++) {
		uint8_t key[KEY_BYTES];

		key_after(ends[i], key);
		rocksdb_sstfilewriter_delete(table, (const char *)key, sizeof key, ret_message);
	}
	if (!*ret_message)
		rocksdb_sstfilewriter_finish(table, ret_message);
	rocksdb_sstfilewriter_destroy(table);
	rocksdb_envoptions_destroy(env);
}

/* RocksDB puts a table that overlaps no data into the last level. There it gets sequence number 0, so that it is not
 * rewritten itself, unless it must be hidden from snapshots. */
static void ingest(struct view *v, enum view_cf cf, const char *path, char **ret_message)
{
	rocksdb_ingestexternalfileoptions_t *options = rocksdb_ingestexternalfileoptions_create();

	rocksdb_ingestexternalfileoptions_set_snapshot_consistency(options, 0);
	rocksdb_ingestexternalfileoptions_set_allow_blocking_flush(options, 0);
	rocksdb_ingest_external_file_cf(v->db, v->cf[cf], &path, 1, options, ret_message);
	rocksdb_ingestexternalfileoptions_destroy(options);
}

void view__floors_add(struct view *v)
{
	static const enum view_cf families[] = {VIEW_ENTRY, VIEW_PART, VIEW_CKPT};
	char path[sizeof v->dir + sizeof "/floor.tmp"], *message = NULL;

	if (atomic_exchange(&v->has_floors, true))
		return;
	(void)snprintf(path, sizeof path, "%s/floor.tmp", v->dir);
	const rocksdb_livefiles_t *tables = rocksdb_livefiles(v->db);
	for (size_t i = 0; i < sizeof families / sizeof *families && !message; i++) {
		if (has_floor(tables, families[i]))
			continue;
		write_floor(v, families[i], path, &message);
		if (!message)
			ingest(v, families[i], path, &message);
	}
	rocksdb_livefiles_destroy(tables);
	rocksdb_free(message);
	(void)unlink(path);
}
