/* query/check/compact.c: see compact.h. */
#include "query/check/compact.h"

#include <stdatomic.h>
#include <time.h>

#include "query/store/store.h"

enum {
	POLL_NSEC = 5 * 1000 * 1000,
	READER_POLLS = 400,
	REWRITE_LAST_LEVEL = 3 /* BottommostLevelCompaction::kForceOptimized */
};

struct job {
	struct view *v;
	enum view_cf family;
	atomic_bool done;
};

static void *compact_family(void *arg)
{
	struct job *job = arg;
	rocksdb_compactoptions_t *options = rocksdb_compactoptions_create();

	rocksdb_compactoptions_set_exclusive_manual_compaction(options, 0);
	/* A purged script is overwritten, not deleted. If both versions reach the last level while a reader needs
	 * the old one, RocksDB sees no reason to rewrite that table. */
	if (job->family == VIEW_BLOB)
		rocksdb_compactoptions_set_bottommost_level_compaction(options, REWRITE_LAST_LEVEL);
	rocksdb_compact_range_cf_opt(job->v->db, job->v->cf[job->family], options, NULL, 0, NULL, 0);
	rocksdb_compactoptions_destroy(options);
	atomic_store(&job->done, true);
	return NULL;
}

/* RocksDB's call blocks, and only another thread can cancel it. */
static bool supervise(struct job *job, bool (*keep_going)(void *arg), void *arg)
{
	pthread_t thread;

	if (!keep_going(arg) || pthread_create(&thread, NULL, compact_family, job))
		return false;
	while (!atomic_load(&job->done) && keep_going(arg))
		(void)nanosleep(&(struct timespec){.tv_nsec = POLL_NSEC}, NULL);
	bool done = atomic_load(&job->done);
	if (!done)
		rocksdb_disable_manual_compaction(job->v->db);
	pthread_join(thread, NULL);
	if (!done)
		rocksdb_enable_manual_compaction(job->v->db);
	return done;
}

/* A compaction keeps all that an open snapshot can see. Waits a moment for the snapshots from before this call,
 * and returns whether they are gone. */
static bool await_earlier_readers(struct view *v)
{
	uint64_t now = rocksdb_get_latest_sequence_number(v->db);

	for (unsigned i = 0; i < READER_POLLS; i++) {
		uint64_t oldest = 0;

		(void)rocksdb_property_int(v->db, "rocksdb.oldest-snapshot-sequence", &oldest);
		if (!oldest || oldest >= now)
			return true;
		(void)nanosleep(&(struct timespec){.tv_nsec = POLL_NSEC}, NULL);
	}
	return false;
}

int view_drop_purged_blobs(const char *dir, struct mu_err *err)
{
	struct view *v = NULL;
	uint64_t errors = 0;
	int code = view_open(dir, false, &v, err);

	if (code)
		return code;
	(void)compact_family(&(struct job){.v = v, .family = VIEW_BLOB});
	(void)rocksdb_property_int(v->db, "rocksdb.background-errors", &errors);
	view_close(v);
	return errors ? mu_fail(err, MU_EIO, "cannot rewrite the scripts and environments in %s", dir) : 0;
}

bool view_compact(struct view *v, bool (*keep_going)(void *arg), void *arg)
{
	/* Those that usually shrink most come first, and make room for the others. */
	static const enum view_cf order[VIEW_CFS] = {VIEW_BLOB, VIEW_PART,  VIEW_CKPT, VIEW_ENTRY,
						     VIEW_HIST, VIEW_INDEX, VIEW_ROWS, VIEW_META};
	bool all = await_earlier_readers(v);
	for (unsigned i = 0; i < VIEW_CFS; i++)
		all = supervise(&(struct job){.v = v, .family = order[i]}, keep_going, arg) && all;
	return all;
}
