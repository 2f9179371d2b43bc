/* log/ctld/storage/reclaim.c: see reclaim.h. */
#include "log/ctld/storage/reclaim.h"

#include <sys/statvfs.h>
#include <unistd.h>

#include "log/ctld/runtime/post.h"
#include "log/os/diag.h"
#include "log/os/rmtree.h"
#include "log/shared/state_dir.h"
#include "query/check/compact.h"

enum {
	ROUND_MSEC = 1000,
	FLOOR_BYTES = 12 << 20, /* left for the Raft log */
	/* The pause after a compaction, as a multiple of the time that it took. */
	URGENT_FACTOR = 4,
	ROUTINE_FACTOR = 500,
	ROUTINE_MSEC = 60000
};

static struct {
	pthread_t thread;
	bool running, was_low, due, drop_aside, finished;
	atomic_bool ended, stop;
	uint64_t purged; /* ctl.purges when last seen */
	int64_t round_msec, began_msec, ended_msec;
} self;

static bool has_room(void *arg)
{
	const struct ctl *c = arg;
	struct statvfs fs;

	return !atomic_load(&self.stop) && !statvfs(c->view_dir, &fs) &&
	       (uint64_t)fs.f_bavail * fs.f_frsize >= FLOOR_BYTES;
}

static void *run(void *arg)
{
	struct ctl *c = arg;
	const char *aside = STATE_PATH(c->state_dir, STATE_ASIDE);
	struct view_stats before, after;

	if (self.drop_aside && access(aside, F_OK) == 0 && rmtree(aside) == 0)
		diag_info("Deleted %s to free space; another controller has a complete copy.", aside);
	view_stats(c->view, &before);
	self.finished = view_compact(c->view, has_room, c);
	view_stats(c->view, &after);
	if (after.disk_bytes >> 20 < before.disk_bytes >> 20)
		diag_info("Compacted the query database from %llu to %llu MiB.",
			  (unsigned long long)(before.disk_bytes >> 20),
			  (unsigned long long)(after.disk_bytes >> 20));
	self.ended_msec = ctl_mono_msec();
	atomic_store(&self.ended, true);
	return NULL;
}

void ctl_reclaim_housekeeping(struct ctl *c)
{
	int64_t now = ctl_mono_msec();

	if (now - self.round_msec < ROUND_MSEC || (self.running && !atomic_load(&self.ended)))
		return;
	self.round_msec = now;
	if (self.running) {
		pthread_join(self.thread, NULL);
		self.running = false;
		self.due = !self.finished;
	}
	bool drop_aside = c->disk_low && atomic_load(&c->has_whole_peer);
	/* A disk that runs low may hold what was purged before this process started. */
	self.due = self.due || c->purges != self.purged || (c->disk_low && !self.was_low) ||
		   (drop_aside && !self.drop_aside);
	self.purged = c->purges;
	self.was_low = c->disk_low;
	self.drop_aside = drop_aside;
	int64_t took = self.ended_msec - self.began_msec;
	int64_t pause = c->disk_low ? took * URGENT_FACTOR : ROUTINE_MSEC + took * ROUTINE_FACTOR;
	/* A compaction that meets a bad block makes RocksDB refuse all writes. */
	if (!self.due || now - self.ended_msec < pause || view_is_damaged(c->view, NULL))
		return;
	self.began_msec = now;
	atomic_store(&self.ended, false);
	self.running = pthread_create(&self.thread, NULL, run, c) == 0;
}

void ctl_reclaim_stop(void)
{
	atomic_store(&self.stop, true);
	if (self.running)
		pthread_join(self.thread, NULL);
}
