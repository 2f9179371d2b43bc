/* exec/agent/launch/spool_pool.c: see spool_pool.h. */
#include "exec/agent/launch/spool_pool.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "exec/agent/launch/burst.h"
#include "exec/agent/launch/progress_file.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/common/spool.h"
#include "log/os/files.h"

#define IDLE_PREFIX "idle_job_"
#define SCRIPT "slurm_script"

enum { NAME_BYTES = 32, SCRIPT_MODE = 0500, NSEC_PER_SECOND = 1000000000 };

struct idle {
	uint32_t uid;
	uint8_t script_hash[MU_HASH_BYTES];
	int64_t script_ctime_nsec; /* 0: the script must be written again */
	int64_t until_boot_usec;
	char name[NAME_BYTES];
};

static struct idle pool[BURST_KEPT_MAX]; /* the oldest first */
static size_t pool_count;
static unsigned long long serial;

static bool has_script(const Mu__AttemptOrder *order)
{
	return order->batch_host && order->spec->batch && order->spec->script_hash.len == MU_HASH_BYTES;
}

static bool fits(const struct idle *idle, const Mu__AttemptOrder *order)
{
	return idle->uid == order->uid &&
	       memcmp(idle->script_hash, order->spec->script_hash.data, MU_HASH_BYTES) == 0;
}

static void forget(size_t index)
{
	pool_count--;
	memmove(pool + index, pool + index + 1, (pool_count - index) * sizeof *pool);
}

bool spool_pool_take(const struct agent *a, struct agent_attempt *t)
{
	if (!has_script(t->order) || t->record->ending)
		return false;
	for (size_t i = pool_count; i-- > 0;) {
		if (!fits(&pool[i], t->order))
			continue;
		/* The record comes first, because a run whose directory has another's record counts as lost. */
		t->reuses_dir = agent_attempt_save_new_in(t, a->spool_dir, pool[i].name) &&
				renameat(a->spool_dir, pool[i].name, a->spool_dir, t->name) == 0;
		if (t->reuses_dir)
			t->script_ctime_nsec = pool[i].script_ctime_nsec;
		else
			exe_spool_remove(a->spool_dir, pool[i].name, NULL);
		forget(i);
		break;
	}
	return t->reuses_dir;
}

static int64_t to_nsec(struct timespec time)
{
	return (int64_t)time.tv_sec * NSEC_PER_SECOND + time.tv_nsec;
}

/* The file belongs to the user, so the last job may have changed it. The ctime shows any change, also one of the times or
 * the extended attributes. The other checks are for a file server, whose clock may differ from this node's. */
static bool is_script_of(int fd, const struct agent_attempt *t)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	struct stat st;

	if (fstat(fd, &st) || to_nsec(st.st_ctim) != t->script_ctime_nsec)
		return false;
	if (st.st_mode != (S_IFREG | SCRIPT_MODE) || st.st_nlink != 1 || st.st_uid != t->order->uid ||
	    st.st_gid != t->order->gid)
		return false;
	return files_read_fd(fd, t->script.len, &text) == 0 && text.len == t->script.len &&
	       memcmp(text.data, t->script.data, text.len) == 0;
}

bool spool_pool_has_script(const struct agent *a, const struct agent_attempt *t)
{
	char path[sizeof t->name + sizeof SCRIPT];

	if (!t->reuses_dir)
		return false;
	(void)snprintf(path, sizeof path, "%s/" SCRIPT, t->name);
	int fd = openat(a->spool_dir, path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	bool same = fd >= 0 && is_script_of(fd, t);

	if (fd >= 0)
		close(fd);
	if (!same)
		(void)unlinkat(a->spool_dir, path, 0);
	return same;
}

void spool_pool_note_script(const struct agent *a, struct agent_attempt *t)
{
	char path[sizeof t->name + sizeof SCRIPT];
	struct stat st;

	(void)snprintf(path, sizeof path, "%s/" SCRIPT, t->name);
	t->script_ctime_nsec = 0;
	if (t->reuses && fstatat(a->spool_dir, path, &st, AT_SYMLINK_NOFOLLOW) == 0)
		t->script_ctime_nsec = to_nsec(st.st_ctim);
}

void spool_pool_before_launch(struct agent_attempt *t)
{
	struct timespec now;

	/* No later time stamp is below this clock, except that some file systems keep only whole seconds. */
	clock_gettime(CLOCK_REALTIME_COARSE, &now);
	if (t->script_ctime_nsec % NSEC_PER_SECOND == 0)
		now.tv_nsec = 0;
	if (to_nsec(now) <= t->script_ctime_nsec)
		t->script_ctime_nsec = 0;
}

static bool is_kept(int dir, const char *name)
{
	static const char *const kept[] = {".", "..", "attempt", SCRIPT};

	for (size_t i = 0; i < sizeof kept / sizeof *kept; i++)
		if (strcmp(name, kept[i]) == 0)
			return true;
	return progress_file_is_unused(dir, name);
}

/* Removes all but the files that are kept. */
static bool clear(int spool, const char *name)
{
	int fd = openat(spool, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	DIR *d = fd < 0 ? NULL : fdopendir(fd);

	if (!d) {
		if (fd >= 0)
			close(fd);
		return false;
	}
	bool cleared = true;

	for (struct dirent *e; cleared && (e = readdir(d));)
		cleared = is_kept(fd, e->d_name) || unlinkat(fd, e->d_name, 0) == 0;
	closedir(d);
	return cleared;
}

bool spool_pool_keep(const struct agent *a, const struct agent_attempt *t)
{
	struct idle idle = {.uid = t->order->uid, .until_boot_usec = exe_boot_usec() + BURST_PAUSE_USEC};

	if (pool_count == BURST_KEPT_MAX || !has_script(t->order) || !burst_was_plain_run(t))
		return false;
	(void)snprintf(idle.name, sizeof idle.name, IDLE_PREFIX "%llu", ++serial);
	if (!clear(a->spool_dir, t->name) || renameat(a->spool_dir, t->name, a->spool_dir, idle.name))
		return false;
	memcpy(idle.script_hash, t->order->spec->script_hash.data, MU_HASH_BYTES);
	idle.script_ctime_nsec = t->script_ctime_nsec;
	pool[pool_count++] = idle;
	return true;
}

void spool_pool_remove_stray(const struct agent *a, const char *name)
{
	int end = 0;

	(void)sscanf(name, IDLE_PREFIX "%*[0-9]%n", &end);
	if (end && !name[end])
		exe_spool_remove(a->spool_dir, name, NULL);
}

void spool_pool_timer(const struct agent *a, int64_t now_boot_usec)
{
	while (pool_count && pool[0].until_boot_usec <= now_boot_usec) {
		exe_spool_remove(a->spool_dir, pool[0].name, NULL);
		forget(0);
	}
}

int64_t spool_pool_due(void)
{
	return pool_count ? pool[0].until_boot_usec : INT64_MAX;
}
