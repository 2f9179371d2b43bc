/* log/client/key_archive.c: see key_archive.h. */
#include "log/client/key_archive.h"

#include <dirent.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "log/client/conf_files.h"
#include "log/os/fds.h"
#include "log/os/file_user.h"
#include "log/os/files.h"
#include "log/os/safe_open.h"
#include "log/os/spawn.h"
#include "proto/base/map.h"

enum { BYTES_MAX = 64 << 20, LINKS_MAX = 40, DEPTH_MAX = 32 };

static const char *const unit_settings[] = {"/etc/default/slurmctld",	    "/etc/sysconfig/slurmctld",
					    "/etc/default/musterd",	    "/etc/default/muster-backup",
					    "/etc/sysconfig/muster-backup", "/etc/default/muster-jwks",
					    "/etc/sysconfig/muster-jwks"};

struct file_list {
	struct mu_arena arena;
	struct mu_map paths; /* sorted, so a directory precedes its files */
	const char *conf_dir;
	uint64_t bytes;
	struct mu_err err; /* the first failure */
};

static void file_list_done(struct file_list *list)
{
	mu_map_clear(&list->paths);
	mu_arena_free(&list->arena);
}

static void note_unreadable(struct file_list *list, const char *path, int error)
{
	if (!list->err.code)
		(void)mu_fail(&list->err, MU_EIO, "cannot read %s: %s%s", path, safe_open_error(error),
			      error == EACCES ? "; run this as root" : "");
}

/* Adds one name, which may be that of a link. Returns its mode, or 0 if it is missing. */
static mode_t add_entry(struct file_list *list, const char *path)
{
	struct stat st;

	if (lstat(path, &st) || (S_ISREG(st.st_mode) && access(path, R_OK))) {
		note_unreadable(list, path, errno);
		return 0;
	}
	if (!S_ISREG(st.st_mode) && !S_ISDIR(st.st_mode) && !S_ISLNK(st.st_mode))
		return 0;
	if (!mu_map_put_str(&list->paths, path, list) && S_ISREG(st.st_mode))
		list->bytes += (uint64_t)st.st_size;
	if (list->bytes > BYTES_MAX && !list->err.code)
		(void)mu_fail(&list->err, MU_ELIMIT,
			      "with %s, the keys and configuration exceed %d MiB; move large files elsewhere",
			      path, BYTES_MAX >> 20);
	return st.st_mode;
}

/* Adds PATH, if it exists, with every directory and link on the way to it. Returns its real path, or NULL. */
static const char *add_path(struct file_list *list, const char *path)
{
	MU_CLEANUP(fds_close) int fd = safe_open(path, O_PATH, 0);
	char target[PATH_MAX] = "";

	if (fd < 0) {
		if (errno != ENOENT)
			note_unreadable(list, path, errno);
		return NULL;
	}
	const char *start = *path != '/' && getcwd(target, sizeof target) ? target : "";
	char *rest = mu_arena_printf(&list->arena, "%s/%s", start, path);
	const char *done = "";

	for (unsigned links = 0; rest && links <= LINKS_MAX;) {
		const char *name = strsep(&rest, "/");

		if (strcmp(name, "..") == 0 && *done)
			done = mu_arena_printf(&list->arena, "%.*s", (int)(strrchr(done, '/') - done), done);
		if (!*name || strcmp(name, ".") == 0 || strcmp(name, "..") == 0)
			continue;
		const char *next = mu_arena_printf(&list->arena, "%s/%s", done, name);
		ssize_t len = S_ISLNK(add_entry(list, next)) ? readlink(next, target, sizeof target) : 0;

		if (len <= 0) {
			done = next;
			continue;
		}
		links++;
		rest = mu_arena_printf(&list->arena, "%.*s/%s", (int)len, target, rest ? rest : "");
		if (*target == '/')
			done = "";
	}
	return done;
}

/* Links below DIR are stored, but not followed. */
static void add_below(struct file_list *list, const char *dir, unsigned depth)
{
	struct dirent **entries;
	int count = scandir(dir, &entries, NULL, NULL);

	if (count < 0) {
		note_unreadable(list, dir, errno);
		return;
	}
	for (int i = 0; i < count; i++) {
		const char *name = entries[i]->d_name,
			   *path = mu_arena_printf(&list->arena, "%s/%s", dir, name);
		bool is_child = strcmp(name, ".") != 0 && strcmp(name, "..") != 0;

		if (is_child && strcmp(name, KEY_ARCHIVE_SKIP_MARK) != 0 && S_ISDIR(add_entry(list, path)) &&
		    depth < DEPTH_MAX)
			add_below(list, path, depth + 1);
		free(entries[i]);
	}
	free((void *)entries);
}

static void add_tree(struct file_list *list, const char *dir)
{
	const char *real = add_path(list, dir);

	if (real)
		add_below(list, real, 0);
}

static void add_conf_file(void *list, const char *name, const char *path)
{
	(void)add_path(list, path);
}

static void add_keys(struct file_list *list, const Mu__Config *config)
{
	struct mu_arena *arena = &list->arena;
	const char *key_dir = mu_conf_MusterKeyDir(config);
	const char *secret = mu_arena_printf(arena, "%s/cluster.secret", key_dir);
	const char *named[] = {mu_conf_word_text(config, MU_WORD_AuthAltParameters_jwt_key, arena),
			       mu_conf_word_text(config, MU_WORD_AuthAltParameters_jwks, arena)};

	if (!add_path(list, secret) && !list->err.code)
		(void)mu_fail(&list->err, MU_ENOENT, "%s does not exist; run this on a controller", secret);
	add_tree(list, key_dir);
	for (size_t i = 0; i < sizeof named / sizeof *named; i++)
		if (named[i] && *named[i])
			(void)add_path(list, named[i]);
	for (size_t i = 0; i < config->n_controller; i++) {
		const char *state_dir =
		    mu_conf_path(mu_conf_StateSaveLocation(config), config->controller[i]->name, arena);

		(void)add_path(list, mu_arena_printf(arena, "%s/" KEY_ARCHIVE_JWT_KEY, state_dir));
	}
	(void)add_path(list, "/etc/munge/munge.key");
}

static int collect(struct file_list *list, const char *conf_path, struct mu_err *err)
{
	const char *lasting = conf_files_lasting_path(conf_path, &list->arena);
	Mu__Config *config = NULL;

	if (!lasting)
		return mu_fail(err, MU_EIO, "cannot read %s: %s", conf_path, strerror(errno));
	list->conf_dir = dirname(mu_arena_strdup(&list->arena, lasting));
	if (conf_files_list(lasting, add_conf_file, list, &list->arena, &config, err))
		return err->code;
	(void)add_path(list, conf_path);
	/* Any other directory may hold much that is not Muster's. */
	if (strncmp(list->conf_dir, "/etc/", strlen("/etc/")) == 0)
		add_tree(list, list->conf_dir);
	for (size_t i = 0; i < sizeof unit_settings / sizeof *unit_settings; i++)
		(void)add_path(list, unit_settings[i]);
	add_keys(list, config);
	*err = list->err;
	return err->code;
}

/* INPUT is read from its start. With OUTPUT negative, the standard output goes to TEXT, as the errors always do. */
static int run_tar(char *const *argv, int input, int output, struct mu_buf *text, struct mu_err *err)
{
	/* Without the caller's environment, TAR_OPTIONS and GZIP have no effect. */
	char *const env[] = {"PATH=/usr/bin:/bin", "LC_ALL=C", NULL};
	struct spawn tar = {
	    .argv = argv,
	    .env = env,
	    .fd = {SPAWN_FD(input), output < 0 ? SPAWN_OUTPUT : SPAWN_FD(output), SPAWN_OUTPUT}};
	int status = 0, rc = lseek(input, 0, SEEK_SET) ? -errno : spawn_run(&tar, text, &status);

	if (rc)
		return mu_fail(err, MU_EIO, "cannot run tar: %s; install tar and gzip", strerror(-rc));
	if (!status)
		return 0;
	const char *message = (char *)text->data + strspn((char *)text->data, "\n");

	return mu_fail(err, MU_EIO, "%.*s", (int)strcspn(message, "\n"), message);
}

/* NAMES are paths relative to the root directory, each followed by a zero byte. */
static int write_archive(const struct mu_buf *names, int output, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf messages = {0};
	MU_CLEANUP(fds_close) int input = memfd_create("names", MFD_CLOEXEC);
	char *const argv[] = {"tar",	"-czf", "-", "-C", "/", "--acls", "--no-recursion",
			      "--null", "-T",	"-", NULL};

	if (input < 0 || output < 0 || files_write_fd(input, names->data, names->len))
		return mu_fail(err, MU_EIO, "cannot create a temporary file: %s", strerror(errno));
	return run_tar(argv, input, output, &messages, err);
}

int key_archive_pack(const char *conf_path, struct mu_buf *out, struct mu_err *err)
{
	MU_CLEANUP(file_list_done) struct file_list list = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf names = {0};
	MU_CLEANUP(fds_close) int output = memfd_create("archive", MFD_CLOEXEC);
	struct mu_view path = {0};

	if (collect(&list, conf_path, err))
		return err->code;
	while (mu_map_seek(&list.paths, path.data, path.len, 1, &path.data, &path.len)) {
		mu_buf_add(&names, path.data + 1, path.len - 1);
		mu_buf_add(&names, "", 1);
	}
	if (write_archive(&names, output, err))
		return err->code;
	int rc = lseek(output, 0, SEEK_SET) ? -errno : files_read_fd(output, 2 * (size_t)BYTES_MAX, out);

	return rc ? mu_fail(err, MU_EIO, "cannot read the output of tar: %s", strerror(-rc)) : 0;
}

static int store(const char *backup, struct mu_view archive, struct mu_err *err)
{
	static const char temporary[] = KEY_ARCHIVE_NAME ".tmp";
	MU_CLEANUP(fds_close) int dir = safe_open(backup, O_RDONLY | O_DIRECTORY, 0);

	if (dir < 0)
		return mu_fail(err, MU_EIO, "cannot open %s on this host: %s", backup,
			       safe_open_error(errno));
	int rc = files_write(dir, temporary, O_CREAT | O_EXCL | O_SYNC, 0600, archive.data, archive.len);

	if (!rc && (renameat(dir, temporary, dir, KEY_ARCHIVE_NAME) || (fsync(dir) && errno != EINVAL)))
		rc = -errno;
	if (!rc)
		return 0;
	(void)unlinkat(dir, temporary, 0);
	return mu_fail(err, MU_EIO, "cannot write %s/" KEY_ARCHIVE_NAME ": %s", backup, strerror(-rc));
}

int key_archive_store(const char *backup, uid_t slurm_uid, struct mu_view archive, struct mu_err *err)
{
	/* Not the directory's owner, who may be anybody that can write to its parent. */
	bool is_refused = geteuid() == 0 && access(backup, W_OK | X_OK) && errno == EACCES;
	uid_t writer = is_refused ? slurm_uid : 0;

	file_user_begin(writer);
	int code = store(backup, archive, err);

	file_user_end(writer);
	return code;
}

/* Copies beside the files would do harm: a Prolog with a wildcard runs them, and a StateSaveLocation must be empty. */
static int save_replaced(const struct mu_buf *existing, struct mu_buf *report, struct mu_err *err)
{
	char path[] = "/var/tmp/muster-replaced-XXXXXX.tar.gz";
	MU_CLEANUP(fds_close) int fd = mkostemps(path, sizeof ".tar.gz" - 1, O_CLOEXEC);

	if (write_archive(existing, fd, err)) {
		(void)unlink(path);
		return mu_wrap(err, "the present files cannot be saved in /var/tmp, so no file was replaced");
	}
	mu_buf_printf(report, "the files that were there before are saved in %s; keep it secret\n", path);
	return 0;
}

/* Appends the paths of the files in LISTING to REPORT, and those that exist to EXISTING, for write_archive().
 * EXCLUSIONS gets a line with an option of tar for each directory that exists. */
static void list_files(char *listing, struct mu_buf *report, struct mu_buf *existing,
		       struct mu_buf *exclusions)
{
	for (const char *name; (name = strsep(&listing, "\n"));) {
		char path[PATH_MAX];
		struct stat st;

		if (!*name)
			continue;
		(void)snprintf(path, sizeof path, "/%s", name);
		if (name[strlen(name) - 1] == '/') {
			if (stat(path, &st) == 0)
				mu_buf_printf(exclusions, "--exclude=%.*s\n", (int)strlen(name) - 1, name);
			continue;
		}
		mu_buf_printf(report, "restored %s\n", path);
		if (lstat(path, &st) == 0)
			mu_buf_add(existing, name, strlen(name) + 1);
	}
}

/* Even with --no-overwrite-dir, tar 1.34 sets a directory that exists to mode 700 for a moment. So it must not see them.
 * With --no-recursion, an exclusion leaves out only the directory itself. */
static int extract(int archive, struct mu_buf *exclusions, struct mu_err *err)
{
	static char *const command[] = {
	    "tar", "-xpzf", "-", "-C", "/", "--acls", "--no-recursion", "--anchored", "--no-wildcards"};
	MU_CLEANUP(mu_buf_free) struct mu_buf argv = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf messages = {0};
	char *rest = (char *)exclusions->data, *const end = NULL;

	mu_buf_add(&argv, (const void *)command, sizeof command);
	for (char *option; (option = strsep(&rest, "\n")) && *option;)
		mu_buf_add(&argv, (const void *)&option, sizeof option);
	mu_buf_add(&argv, (const void *)&end, sizeof end);
	return run_tar((char **)argv.data, archive, -1, &messages, err);
}

/* Copies the archive PATH of BACKUP to the file COPY, in which its owner cannot change it any more. */
static int copy_archive(const char *backup, const char *path, bool trust_owner, int copy, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	MU_CLEANUP(fds_close) int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	struct stat st;

	if (fd < 0 && errno == ENOENT)
		return mu_fail(
		    err, MU_ENOENT,
		    "%s has no keys, because it was made without --keys; use another backup, or see "
		    "\"Lost key\" in backup-and-recovery.md",
		    backup);
	if (fd < 0 || fstat(fd, &st))
		return mu_fail(err, MU_EIO, "cannot read %s: %s", path, strerror(errno));
	if (st.st_mode & (S_IWGRP | S_IWOTH))
		return mu_fail(
		    err, MU_EPERM,
		    "another account can write %s, and so choose the files that are replaced; check it "
		    "with tar -tvf, then give it mode 600",
		    path);
	if (st.st_uid && st.st_uid != geteuid() && !trust_owner)
		return mu_fail(
		    err, MU_EPERM,
		    "another account can write %s, and so choose the files that are replaced; check it "
		    "with tar -tvf as its owner (uid %u), then add --trust-owner",
		    path, st.st_uid);
	int rc = files_read_fd(fd, 2 * (size_t)BYTES_MAX, &bytes);

	if (!rc)
		rc = files_write_fd(copy, bytes.data, bytes.len);
	return rc ? mu_fail(err, MU_EIO, "cannot read %s: %s", path, strerror(-rc)) : 0;
}

int key_archive_unpack(const char *backup, bool trust_owner, struct mu_buf *report, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf existing = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf exclusions = {0};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	const char *path = mu_arena_printf(&arena, "%s/" KEY_ARCHIVE_NAME, backup);
	MU_CLEANUP(fds_close) int fd = memfd_create("archive", MFD_CLOEXEC);
	char *const list[] = {"tar", "-tzf", "-", "--quoting-style=literal", NULL};
	uid_t reader = file_user_for(backup);

	file_user_begin(reader);
	int code = copy_archive(backup, path, trust_owner, fd, err);

	file_user_end(reader);
	if (code)
		return code;
	MU_CLEANUP(fds_close) int null = open("/dev/null", O_WRONLY | O_CLOEXEC);

	if (run_tar(list, fd, null, &text, err))
		return mu_wrap(err, "%s cannot be verified, so no file was replaced", path);
	mu_buf_reset(&text);
	if (run_tar(list, fd, -1, &text, err))
		return err->code;
	list_files((char *)text.data, report, &existing, &exclusions);
	if (existing.len && save_replaced(&existing, report, err))
		return err->code;
	if (extract(fd, &exclusions, err))
		return mu_wrap(err, "not all files of %s were restored", path);
	return 0;
}
