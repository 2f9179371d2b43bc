/* log/shared/backup_files.c: see backup_files.h. */
#include "log/shared/backup_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "log/os/file_user.h"
#include "log/os/files.h"
#include "log/shared/state_dir.h"

enum { CHUNK = 1 << 20, HEX_BYTES = 2 * MU_HASH_BYTES, LINE_HEAD = sizeof "\nfile " + HEX_BYTES };
static const char *const PARTS[] = {STATE_VIEW, STATE_REPLICA, STATE_LOG};

/* With TO NULL it only hashes. READER is as for file_user_begin. */
static int copy_file(uid_t reader, const char *from, const char *to, struct mu_hash *ret, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf buffer = {0};
	uint8_t *chunk = mu_buf_grow(&buffer, CHUNK);
	struct mu_hasher hasher;

	file_user_begin(reader);
	int in = open(from, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);

	file_user_end(reader);
	if (in < 0)
		return mu_fail(err, MU_EIO, "cannot read %s: %s", from, strerror(errno));
	int out = to ? open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600) : -1, code = 0;
	bool written = !to || out >= 0;
	ssize_t n = 0;

	mu_hasher_init(&hasher);
	while (written && (n = read(in, chunk, CHUNK)) > 0) {
		mu_hasher_add(&hasher, chunk, (size_t)n);
		written = !to || files_write_fd(out, chunk, (size_t)n) == 0;
	}
	if (n < 0)
		code = mu_fail(err, MU_EIO, "cannot read %s: %s", from, strerror(errno));
	else if (to && (!written || fsync(out)))
		code = mu_fail(err, MU_EIO, "cannot write a copy of %s: %s", from, strerror(errno));
	mu_hasher_done(&hasher, ret);
	close(in);
	if (out >= 0)
		close(out);
	return code;
}

/* Copies NAME to the directory TO, or with TO NULL makes sure that it is no hard link. */
static int take_file(const char *backup, const char *to, const char *name, struct mu_buf *lines,
		     struct mu_err *err)
{
	const char *source = STATE_PATH(backup, name),
		   *target = to ? STATE_PATH(to, name) : STATE_PATH(backup, "copy.tmp");
	char hex[HEX_BYTES + 1];
	struct mu_hash hash;
	struct stat st;
	uid_t reader = file_user_for(backup);

	file_user_begin(reader);
	bool is_file = lstat(source, &st) == 0 && S_ISREG(st.st_mode);

	file_user_end(reader);
	if (!is_file)
		return mu_fail(err, MU_EIO, "unexpected file in the backup: %s", source);
	bool unshare = !to && st.st_nlink > 1;
	int code = copy_file(reader, source, to || unshare ? target : NULL, &hash, err);
	if (code)
		return code;
	if (unshare && rename(target, source))
		return mu_fail(err, MU_EIO, "cannot replace %s: %s", source, strerror(errno));
	mu_hash_print(&hash, hex);
	mu_buf_printf(lines, "file %s %s\n", hex, name);
	return 0;
}

static int is_file_name(const struct dirent *e)
{
	return e->d_name[0] != '.' && strcmp(e->d_name, "raft") != 0;
}

static int take_part(const char *backup, const char *to, const char *part, struct mu_buf *lines,
		     struct mu_err *err)
{
	const char *target = STATE_PATH(to ? to : backup, part);
	struct dirent **files;
	uid_t reader = file_user_for(backup);

	file_user_begin(reader);
	int count = scandir(STATE_PATH(backup, part), &files, is_file_name, alphasort), code = 0;

	file_user_end(reader);
	if (count < 0)
		return mu_fail(err, MU_EIO, "cannot read %s/%s: %s", backup, part, strerror(errno));
	if (to && mkdir(target, 0700))
		code = mu_fail(err, MU_EIO, "cannot create %s: %s", target, strerror(errno));
	for (int i = 0; i < count; i++) {
		if (!code)
			code = take_file(backup, to, STATE_PATH(part, files[i]->d_name), lines, err);
		free(files[i]);
	}
	free((void *)files);
	if (!code && files_sync_dir(target) && errno != EINVAL)
		code = mu_fail(err, MU_EIO, "cannot sync %s: %s", target, strerror(errno));
	return code;
}

static int take_all(const char *backup, const char *to, struct mu_buf *lines, struct mu_err *err)
{
	int code = 0;

	for (size_t i = 0; !code && i < sizeof PARTS / sizeof *PARTS; i++)
		code = take_part(backup, to, PARTS[i], lines, err);
	return code;
}

int backup_files_seal(const char *backup, struct mu_buf *manifest, struct mu_err *err)
{
	return take_all(backup, NULL, manifest, err);
}

int backup_files_restore(const char *backup, const char *to, const char *manifest, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf found = {0};

	mu_buf_printf(&found, "\n");
	int code = take_all(backup, to, &found, err);
	for (const char *line = manifest; !code && (line = strstr(line, "\nfile ")); line++) {
		size_t len = 1 + strcspn(line + 1, "\n");

		if (len <= LINE_HEAD)
			code = mu_fail(err, MU_ECORRUPT, "its file BACKUP is incomplete");
		else if (!memmem(found.data, found.len, line, len + 1))
			code = mu_fail(err, MU_ECORRUPT, "%.*s is missing or has a wrong checksum",
				       (int)(len - LINE_HEAD), line + LINE_HEAD);
	}
	return code;
}
