/* query/check/compact.c: see compact.h. */
#include "query/check/compact.h"

#include <stdatomic.h>
#include <time.h>

#include "query/store/store.h"

enum { POLL_NSEC = 5 * 1000 * 1000 };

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

bool view_compact(struct view *v, bool (*keep_going)(void *arg), void *arg)
{
	/* Those that usually shrink most come first, and make room for the others. */
	static const enum view_cf order[VIEW_CFS] = {VIEW_BLOB, VIEW_PART,  VIEW_CKPT, VIEW_ENTRY,
						     VIEW_HIST, VIEW_INDEX, VIEW_ROWS, VIEW_META};
	bool all = true;

	for (unsigned i = 0; i < VIEW_CFS; i++)
		all = supervise(&(struct job){.v = v, .family = order[i]}, keep_going, arg) && all;
	return all;
}
