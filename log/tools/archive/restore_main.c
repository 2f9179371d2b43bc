/* log/tools/archive/restore_main.c: see restore.h. The copy is checked against what BACKUP says before it becomes a cluster of one. */
#include "log/tools/archive/restore.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "log/client/key_archive.h"
#include "log/client/progress.h"
#include "log/os/file_user.h"
#include "log/os/files.h"
#include "log/os/rmtree.h"
#include "log/raft/replica.h"
#include "log/shared/address.h"
#include "log/shared/backup_files.h"
#include "log/shared/setup.h"
#include "log/shared/state_dir.h"
#include "log/tools/archive/salvage.h"
#include "proto/value/restore_hold.h"
#include "query/check/check.h"

static const char USAGE[] =
    "Usage: muster restore BACKUP DIR --name NAME [-f FILE]\n"
    "       muster restore BACKUP --keys [--trust-owner]\n"
    "Create DIR, a controller's StateSaveLocation, from the output of `muster backup`.\n"
    "Start musterd to get a single-controller cluster, then add the others with\n"
    "`muster controller join`.\n"
    "  --keys       put back the keys and configuration of `muster backup --keys`;\n"
    "               on a new host, do this first\n"
    "  --trust-owner\n"
    "               accept keys in a file that does not belong to root, as on NFS\n"
    "  --name NAME  controller name in the configuration\n"
    "  -f FILE      configuration file\n"
    "  --discard-damaged-history\n"
    "               restore what can be read of a damaged or incomplete backup\n";

#define STAGING "restore.tmp"

static int die(const struct mu_err *err)
{
	progress_pause();
	fprintf(stderr, "muster: error: restore: %s\n", err->text);
	return 1;
}

/* DIR may be a mount point, or hold the empty directories of a musterd that could not start, or a key that --keys put there. */
static int check_empty(const char *dir, struct mu_err *err)
{
	DIR *d = opendir(dir);
	int code = d ? 0 : mu_fail(err, MU_EIO, "cannot read %s: %s", dir, strerror(errno));

	for (const struct dirent *e; d && !code && (e = readdir(d));) {
		const char *name = e->d_name;
		bool ours = !strcmp(name, STATE_VIEW) || !strcmp(name, STATE_REPLICA);

		if (!strcmp(name, ".") || !strcmp(name, "..") || !strcmp(name, "lost+found") || !strcmp(name, STAGING) ||
		    !strcmp(name, KEY_ARCHIVE_JWT_KEY) ||
		    (ours && !unlinkat(dirfd(d), name, AT_REMOVEDIR)))
			continue;
		code = mu_fail(err, MU_EEXIST, "%s is not empty (it contains %s); move its contents elsewhere first", dir, name);
	}
	if (d)
		closedir(d);
	return code;
}

/* The value of WORD in the text of a file BACKUP; "" where it is not there. */
static const char *value_of(const char *text, const char *word, struct mu_arena *arena)
{
	size_t len = strlen(word);

	for (const char *l = text; l && *l; l = strchr(l, '\n') ? strchr(l, '\n') + 1 : NULL)
		if (!strncmp(l, word, len) && l[len] == ' ')
			return mu_arena_printf(arena, "%.*s", (int)strcspn(l + len + 1, "\n"), l + len + 1);
	return "";
}

/* All of the copy in the working directory can be read, and gives the state whose digest was noted. */
static int check(const char *text, struct mu_arena *arena, struct mu_err *err)
{
	char digest[2 * MU_HASH_BYTES + 1], chain[2 * MU_HASH_BYTES + 1];
	struct log_scan log;
	struct mu_hash d, h;
	struct view *v = NULL;
	int64_t usec;
	int code = view_open_checked(STATE_VIEW, &v, err);

	if (!code)
		code = state_check_log(".", v, view_pos(v), &log, err);
	if (!code && log.damage.code)
		code = mu_fail(err, MU_ECORRUPT, "Raft log: %s", log.damage.text);
	if (!code) {
		view_tip(v, &h, &d, &usec);
		mu_hash_print(&d, digest);
		mu_hash_print(&h, chain);
		if (strcmp(digest, value_of(text, "digest", arena)) || strcmp(chain, value_of(text, "chain", arena)) ||
		    view_pos(v) != strtoull(value_of(text, "position", arena), NULL, 10))
			code = mu_fail(err, MU_ECORRUPT, "the data does not match the BACKUP manifest");
	}
	view_close(v);
	return code;
}

/* In DIR/STAGING. */
static int build(const char *backup, const char *text, struct salvage *s, struct mu_arena *arena, struct mu_err *err)
{
	struct mu_err why = {0};
	int code = backup_files_restore(backup, ".", s->discard ? "" : text, &why);

	if (!code)
		code = s->discard ? salvage_run(s, &why) : check(text, arena, &why);
	if (!s->discard && (code == MU_ECORRUPT || code == MU_ENOTREADY || code == MU_ENOENT))
		return mu_fail(err, code,
			       "the backup is damaged or incomplete (%.300s); use another one, or add --discard-damaged-history to "
			       "restore what can be read",
			       why.text);
	if (code)
		return mu_fail(err, code, "%s", why.text);
	code = state_note_ids_lost(".", err);
	if (!code)
		code = log_replica_recover(STATE_REPLICA, s->name, s->address, err);
	(void)mkdir(STATE_VIEW, 0700);
	if (!code && (rename(STATE_VIEW, "../" STATE_VIEW) || rename(STATE_REPLICA, "../" STATE_REPLICA)))
		code = mu_fail(err, MU_EIO, "cannot move the restored files into place: %s", strerror(errno));
	return code;
}

/* realpath(3) of NAME in BACKUP. False if there is no such file. */
static bool find_in_backup(const char *backup, const char *name, char ret[PATH_MAX])
{
	uid_t reader = file_user_for(backup);

	file_user_begin(reader);
	bool found = realpath(STATE_PATH(backup, name), ret);

	file_user_end(reader);
	return found;
}

/* Nothing appears in DIR before it is verified. The work is done from inside a private directory, because the owner of
 * DIR could redirect paths through it. */
static int restore_into(const char *backup, const char *dir, const char *text, struct salvage *s, struct mu_arena *arena,
			struct mu_err *err)
{
	char from[PATH_MAX], to[PATH_MAX];
	bool created = mkdir(dir, 0700) == 0;
	struct stat st;

	if ((!created && errno != EEXIST) || !realpath(dir, to) || !find_in_backup(backup, ".", from))
		return mu_fail(err, MU_EIO, "%s cannot be copied to %s: %s", backup, dir, strerror(errno));
	const char *staging = STATE_PATH(to, STAGING);
	int code = check_empty(to, err);
	if (code)
		return code;
	(void)rmtree(staging);
	int fd = mkdir(staging, 0700) ? -1 : open(staging, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0 || fstat(fd, &st) || st.st_uid != geteuid() || fchdir(fd))
		code = mu_fail(err, MU_EIO, "cannot create %s: %s", staging, strerror(errno));
	if (!code)
		code = build(from, text, s, arena, err);
	if (!code && syncfs(fd))
		code = mu_fail(err, MU_EIO, "cannot complete %s: %s", dir, strerror(errno));
	if (fd >= 0)
		close(fd);
	(void)rmtree(staging);
	if (code && created)
		(void)rmdir(to);
	return code;
}

/* Reads the file BACKUP, which marks a complete backup. */
static int read_backup_note(const char *backup, struct mu_arena *arena, const char **ret_text, struct mu_err *err)
{
	uid_t reader = file_user_for(backup);
	char path[PATH_MAX];

	if (!find_in_backup(backup, ".", path))
		return mu_fail(err, MU_EIO, "cannot read %s: %s", backup, strerror(errno));
	file_user_begin(reader);
	int code = ctl_read_file(mu_arena_printf(arena, "%s/BACKUP", backup), arena, ret_text, err);

	file_user_end(reader);
	if (code == MU_ENOENT)
		return mu_fail(err, code, "%s is not a complete backup: the BACKUP file is missing; name the directory of one backup, "
			       "which has that file", backup);
	if (!code && strncmp(*ret_text, "muster-backup 1\n", 16))
		return mu_fail(err, MU_EVERSION, "%s has an unsupported backup format version", backup);
	return code;
}

static int restore_keys(const char *backup, bool trust_owner, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf report = {0};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *text = NULL;

	if (read_backup_note(backup, &arena, &text, err) || key_archive_unpack(backup, trust_owner, &report, err))
		return err->code;
	printf("%srestart munge if its key was restored\n", report.len ? (char *)report.data : "");
	return 0;
}

/* --keys puts the default key for tokens into the directory of controller SOURCE, which need not be DIR. */
static int copy_token_key(const Mu__Config *conf, const char *source, const char *dir, struct mu_arena *arena,
			  struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf key = {0};
	const char *from = STATE_PATH(mu_conf_path(mu_conf_StateSaveLocation(conf), source, arena), KEY_ARCHIVE_JWT_KEY);

	if (files_read(AT_FDCWD, from, O_NOFOLLOW | O_NONBLOCK, 1 << 16, &key))
		return 0;
	int rc = files_create(STATE_PATH(dir, KEY_ARCHIVE_JWT_KEY), 0600, (struct mu_view){key.data, key.len});

	if (rc && rc != -EEXIST)
		return mu_fail(err, MU_EIO, "the state is restored, but %s cannot be copied to %s: %s", from, dir, strerror(-rc));
	return 0;
}

static int restore(const char *backup, const char *dir, const char *name, const char *file, bool discard, struct mu_arena *arena,
		   struct mu_err *err)
{
	const Mu__ControllerConf *self = NULL;
	char address[64], archive[PATH_MAX];
	Mu__Config *conf = NULL;
	const char *text = NULL;
	int code = read_backup_note(backup, arena, &text, err);

	if (code)
		return code;
	bool has_keys = find_in_backup(backup, KEY_ARCHIVE_NAME, archive);

	code = ctl_load_conf(ctl_conf_path(file), arena, &conf, err);
	if (code == MU_ENOENT && has_keys)
		return mu_wrap(err, "first run muster restore %s --keys", backup);
	if (code)
		return code;
	for (size_t i = 0; i < conf->n_controller; i++)
		if (!strcmp(conf->controller[i]->name, name))
			self = conf->controller[i];
	if (!self)
		return mu_fail(err, MU_ENOENT,
			       "%s is not listed in SlurmctldHost; specify the controller with --name", name);
	code = ctl_peer_address(conf, self, address, err);
	struct salvage salvage = {.dir = ".", .name = name, .address = address};
	if (!code && discard)
		code = salvage_allow_discard(&salvage, conf, err);
	if (!code)
		code = restore_into(backup, dir, text, &salvage, arena, err);
	progress_pause();
	if (!code && has_keys)
		code = copy_token_key(conf, value_of(text, "controller", arena), dir, arena, err);
	if (!code)
		printf("%s contains cluster %s at position %s with digest %s, and the later log entries\n"
		       "start musterd %s on it; add other controllers with `muster controller join`\n" MU_RESTORE_HOLD_ADVICE,
		       dir, value_of(text, "cluster", arena), value_of(text, "position", arena),
		       value_of(text, "digest", arena), name);
	return code;
}

int restore_main(int argc, char **argv)
{
	static const struct option longs[] = {
	    {"name", 1, NULL, 'n'}, {"discard-damaged-history", 0, NULL, 'd'}, {"keys", 0, NULL, 'k'},
	    {"trust-owner", 0, NULL, 't'}, {"help", 0, NULL, 'h'}, {NULL, 0, NULL, 0}};
	const char *name = NULL, *file = NULL;
	struct mu_arena arena = {0};
	struct mu_err err = {0};
	bool discard = false, keys = false, trust_owner = false;
	int o;

	while ((o = getopt_long(argc, argv, "f:h", longs, NULL)) != -1) {
		if (o == 'h') {
			fputs(USAGE, stdout);
			return 0;
		}
		if (o == '?') {
			fputs("Try \"muster restore --help\" for more information\n", stderr);
			return 1;
		}
		if (o == 'n')
			name = optarg;
		else if (o == 'd')
			discard = true;
		else if (o == 'k')
			keys = true;
		else if (o == 't')
			trust_owner = true;
		else
			file = optarg;
	}
	if (keys && argc - optind == 1 && !name && !file && !discard)
		return restore_keys(argv[optind], trust_owner, &err) ? die(&err) : 0;
	if (argc - optind != 2 || !name || keys || trust_owner) {
		fputs(USAGE, stderr);
		return 1;
	}
	int code = restore(argv[optind], argv[optind + 1], name, file, discard, &arena, &err);
	mu_arena_free(&arena);
	return code ? die(&err) : 0;
}
