/* log/ctld/view/backup_room.c: see backup_room.h. */
#include "log/ctld/view/backup_room.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "log/ctld/runtime/disk.h"
#include "log/shared/state_dir.h"

enum { SAME_POOL_BYTES = 16 << 20 };

static uint64_t file_bytes(const char *path)
{
	DIR *dir = opendir(path);
	uint64_t bytes = 0;
	struct stat st;

	if (!dir)
		return 0;
	for (const struct dirent *entry; (entry = readdir(dir));)
		if (!fstatat(dirfd(dir), entry->d_name, &st, AT_SYMLINK_NOFOLLOW) && S_ISREG(st.st_mode))
			bytes += (uint64_t)st.st_size;
	closedir(dir);
	return bytes;
}

static uint64_t free_bytes(const struct statvfs *fs)
{
	return (uint64_t)fs->f_bavail * fs->f_frsize;
}

/* Btrfs subvolumes and ZFS datasets have device numbers of their own, but report the free space of their pool. */
static bool shares_space(const char *state_dir, const struct statvfs *state_fs, const char *dir)
{
	struct stat state, target;
	struct statvfs fs;

	if (stat(state_dir, &state) || stat(dir, &target) || statvfs(dir, &fs))
		return false;
	uint64_t own = free_bytes(state_fs), other = free_bytes(&fs);

	return state.st_dev == target.st_dev || MAX(own, other) - MIN(own, other) < SAME_POOL_BYTES;
}

int ctl_backup_check_room(const char *state_dir, const char *dir, struct mu_err *err)
{
	struct statvfs fs;

	if (statvfs(state_dir, &fs) || !shares_space(state_dir, &fs, dir))
		return 0;
	uint64_t size =
	    file_bytes(STATE_PATH(state_dir, STATE_VIEW)) + file_bytes(STATE_PATH(state_dir, STATE_LOG));
	uint64_t kept = size + ctl_disk_low_mark(&fs);

	if (free_bytes(&fs) >= size + kept)
		return 0;
	return mu_fail(
	    err, MU_EIO,
	    "%s is on the disk of StateSaveLocation, which has %llu MiB free. The backup needs up to "
	    "%llu MiB, and %llu MiB must stay free for the controller. Remove old backups, or use "
	    "another disk (for the timer: MUSTER_BACKUP_DIR).",
	    dir, (unsigned long long)(free_bytes(&fs) >> 20), (unsigned long long)(size >> 20),
	    (unsigned long long)(kept >> 20));
}
