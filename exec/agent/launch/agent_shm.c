/* exec/agent/launch/agent_shm.c: shared memory that jobs leave behind: System V segments and files in /dev/shm. The kernel
 * knows their user and not their job, so what a user made while a job of theirs ran is removed when nothing
 * of that user is left that could want it. Namespaces would tell jobs apart, but also cut them off from the
 * node's services and their user's logins; job_container/tmpfs is for sites that want that. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/shm.h>
#include <sys/stat.h>
#include <unistd.h>

#include "exec/agent/runtime/agent.h"
#include "exec/agent/launch/agent_shm.h"
#include "exec/common/spool.h"
#include "log/os/diag.h"
#include "proto/config/conf.h"

enum { AGAIN_USEC = 3000000, DEPTH_MAX = 32 };

/* The time in which a user's jobs left something. A user's entries are adjacent, the latest first. */
struct agent_shm {
	struct agent_shm *next;
	uint32_t uid;
	int64_t from_usec, until_usec;
};

/* A segment's time has whole seconds only. */
static bool segment_is_left(const struct agent_shm *w, const struct shmid_ds *s)
{
	return s->shm_perm.cuid == w->uid && s->shm_ctime >= w->from_usec / 1000000 &&
	       s->shm_ctime <= w->until_usec / 1000000;
}

/* Without a birth time, a new file cannot be told from an old one that the job changed. */
static bool file_is_left(const struct agent_shm *w, const struct statx *st)
{
	int64_t born_usec = st->stx_btime.tv_sec * 1000000 + st->stx_btime.tv_nsec / 1000;
	return st->stx_uid == w->uid && (st->stx_mask & STATX_BTIME) && born_usec >= w->from_usec &&
	       born_usec <= w->until_usec;
}

/* This and the next count what is left, and take it away where REMOVE. */
static size_t segments(const struct agent_shm *w, bool remove)
{
	union {
		struct shm_info info;
		struct shmid_ds one;
	} u;
	size_t count = 0;
	for (int i = shmctl(0, SHM_INFO, &u.one); i >= 0; i--) {
		int id = shmctl(i, SHM_STAT, &u.one);
		if (id >= 0 && segment_is_left(w, &u.one))
			count += !remove || shmctl(id, IPC_RMID, NULL) == 0;
	}
	return count;
}

/* Neither links nor mounts are followed. */
static size_t files(const struct agent_shm *w, int above, const char *name, int depth, bool remove)
{
	int fd = openat(above, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	DIR *d = fd < 0 ? NULL : fdopendir(fd);
	size_t count = 0;
	for (struct dirent *e; d && (e = readdir(d));) {
		struct statx st;
		if (strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0 ||
		    statx(fd, e->d_name, AT_SYMLINK_NOFOLLOW | AT_STATX_DONT_SYNC,
			  STATX_BASIC_STATS | STATX_BTIME, &st) ||
		    (st.stx_attributes & STATX_ATTR_MOUNT_ROOT) || !file_is_left(w, &st))
			continue;
		/* Before Linux 5.8 statx does not report mount points, but rmdir fails on them with EBUSY. */
		if (remove && S_ISDIR(st.stx_mode) && !(st.stx_attributes_mask & STATX_ATTR_MOUNT_ROOT) &&
		    unlinkat(fd, e->d_name, AT_REMOVEDIR) && errno == EBUSY)
			continue;
		if (remove && S_ISDIR(st.stx_mode) && depth < DEPTH_MAX)
			count += files(w, fd, e->d_name, depth + 1, true);
		count += !remove || unlinkat(fd, e->d_name, S_ISDIR(st.stx_mode) ? AT_REMOVEDIR : 0) == 0;
	}
	if (d)
		closedir(d);
	else if (fd >= 0)
		close(fd);
	return count;
}

static size_t sweep(const struct agent_shm *w, bool remove)
{
	return segments(w, remove) + files(w, AT_FDCWD, "/dev/shm", 0, remove);
}

static bool is_here(const struct agent *a, uint32_t uid)
{
	for (const struct agent_attempt *t = a->attempt; t; t = t->next)
		if (t->order->uid == uid && !run_has_ended(t->record))
			return true;
	DIR *d = opendir("/proc");
	bool found = !d;
	for (struct dirent *e; !found && (e = readdir(d));) {
		struct stat st;
		found = fstatat(dirfd(d), e->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0 && st.st_uid == uid;
	}
	if (d)
		closedir(d);
	return found;
}

void agent_shm_timer(struct agent *a)
{
	if (exe_boot_usec() < agent_shm_due(a))
		return;
	a->shm_boot_usec = exe_boot_usec() + AGAIN_USEC;
	for (struct agent_shm **at = &a->shm, *w; (w = *at);) {
		if (is_here(a, w->uid)) {
			while (*at && (*at)->uid == w->uid)
				at = &(*at)->next;
			continue;
		}
		size_t count = sweep(w, true);
		diag_info("cleaned up shared memory left by jobs of uid %u: %zu objects removed", w->uid,
			  count);
		*at = w->next;
		free(w);
	}
}

int64_t agent_shm_due(const struct agent *a)
{
	return a->shm ? a->shm_boot_usec : INT64_MAX;
}

void agent_shm_after(struct agent *a, const struct agent_attempt *t)
{
	/* The kernel's stamps lag behind the clock by a tick. */
	struct agent_shm job = {NULL, t->order->uid, t->record->begin_usec - 20000, exe_wall_usec()};
	struct agent_shm **at = &a->shm;
	if (job.uid == 0 || t->facts.has_rebooted ||
	    !mu_conf_MusterRemoveIPC(a->live))
		return;
	while (*at && (*at)->uid != job.uid)
		at = &(*at)->next;
	struct agent_shm *w = job.next = *at;
	bool some = sweep(&job, false) > 0;
	/* Only overlapping jobs are merged: what the user created between two jobs stays. */
	if (some && w && job.from_usec <= w->until_usec) {
		w->from_usec = job.from_usec < w->from_usec ? job.from_usec : w->from_usec;
		w->until_usec = job.until_usec;
	} else if (some) {
		w = *at = malloc(sizeof *w);
		if (!w)
			abort();
		*w = job;
	}
	if (w)
		a->shm_boot_usec = 0;
	agent_shm_timer(a);
}
