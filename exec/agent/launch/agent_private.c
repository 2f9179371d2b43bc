/* exec/agent/launch/agent_private.c: folders of a job's own in place of shared ones
 * (JobContainerType=job_container/tmpfs): made when its attempt begins, mounted by its shepherds, removed
 * when nothing of the attempt is left. Owns: job_container.conf, and what lies below its BasePath. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "exec/agent/runtime/agent.h"
#include "exec/agent/launch/agent_private.h"
#include "exec/agent/launch/agent_prog.h"
#include "log/os/diag.h"
#include "log/os/files.h"
#include "log/os/offload.h"
#include "proto/base/text_file.h"
#include "proto/config/conf.h"

enum { CONF_MAX = 1 << 20 };

/* %n is the node's name and %h the host's. */
static void expand_base_path(struct job_container *c, const char *node)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	char host[256] = "";
	const char *path = mu_arena_strdup(&arena, c->base), *at = strstr(path, "%h");
	if (at && gethostname(host, sizeof host - 1) == 0)
		path = mu_arena_printf(&arena, "%.*s%.*s%s", (int)(at - path), path, (int)strcspn(host, "."),
				       host, at + 2);
	snprintf(c->base, sizeof c->base, "%s", mu_conf_path(path, node, &arena));
}

int agent_private_read(const struct agent *a, const Mu__Config *config, struct job_container *ret, struct mu_err *err)
{
	char path[sizeof a->conf_path + 32];
	MU_CLEANUP(mu_buf_free) struct mu_buf content = {0};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	char *text;
	const char *slash = strrchr(a->conf_path, '/');
	*ret = (struct job_container){0};
	if (!job_container_is_used(config))
		return 0;
	snprintf(path, sizeof path, "%.*s/" JOB_CONTAINER_FILE, (int)(slash - a->conf_path), a->conf_path);
	(void)files_read(AT_FDCWD, path, 0, CONF_MAX, &content);
	if (mu_text_clean_bytes(path, (char *)content.data, content.len, &arena, &text, err))
		return err->code;
	if (job_container_parse(text, a->node, ret, err))
		return mu_wrap(err, "%s", path);
	if (!ret->base[0])
		return 0;
	expand_base_path(ret, a->node);
	if (!ret->creates_base || mkdir(ret->base, 0711) == 0 || errno == EEXIST)
		return 0;
	int rc = errno == ENOENT ? files_make_dirs(ret->base, 0711) : -errno;
	if (rc)
		return mu_fail(err, MU_EIO, "BasePath=%s: %s", ret->base, strerror(-rc));
	return 0;
}

/* A run keeps its directories when the configuration changes. */
static const char *base_of(const struct agent *a, const struct agent_attempt *t)
{
	return t->record->private_base ? t->record->private_base : a->private.base;
}

static const char *dirs_of(const struct agent *a, const struct agent_attempt *t)
{
	return t->record->private_dirs ? t->record->private_dirs : a->private.dirs;
}

void agent_private_record(const struct agent *a, struct agent_attempt *t)
{
	if (t->record->private_base)
		return;
	t->record->private_base = mu_arena_strdup(&t->arena, a->private.base);
	t->record->private_dirs = mu_arena_strdup(&t->arena, a->private.dirs);
}

/* Mounts reach a job only from shared mounts. systemd makes them all shared at boot; other init systems do not. */
int agent_private_share(const struct job_container *c, struct mu_err *err)
{
	if (!c->base[0] || c->shared != CONTAINER_SHARED_YES ||
	    access("/run/systemd/system", F_OK) == 0 || mount(NULL, "/", NULL, MS_REC | MS_SHARED, NULL) == 0)
		return 0;
	return mu_fail(err, MU_EIO, "Shared=true in job_container.conf: cannot make / a shared mount: %s",
		       strerror(errno));
}

/* "/dev/shm" lies in "dev_shm" of the job's folder. */
static void folder_of(const char *job_dir, const char *dir, size_t len, char out[4096])
{
	int used = snprintf(out, 4096, "%s/", job_dir);
	for (size_t i = 1; i < len && used < 4094; i++)
		out[used++] = dir[i] == '/' ? '_' : dir[i];
	out[used] = 0;
}

/* With Size= the job's folder is a file system of its own, so that filling it harms nobody else. */
static int bound(const struct job_container *c, const char *path)
{
	char words[64];
	snprintf(words, sizeof words, "mode=700,size=%llum", (unsigned long long)c->size_mib);
	return c->size_mib ? mount("muster", path, "tmpfs", MS_NOSUID | MS_NODEV, words) : 0;
}

/* BasePath may be a scratch file system in which users create directories of the same name. */
static bool is_agent_dir(const char *path)
{
	struct stat st;
	return lstat(path, &st) == 0 && S_ISDIR(st.st_mode) && st.st_uid == geteuid() && !(st.st_mode & 077);
}

/* Offloaded. */
static int make_job_dir(const char *job_dir, const void *settings, struct mu_buf *out, struct mu_err *err)
{
	const struct job_container *c = settings;
	char path[4096];
	snprintf(path, sizeof path, "%s", job_dir);
	struct stat st;
	if (lstat(path, &st) == 0 && !is_agent_dir(path))
		return mu_fail(err, MU_EEXIST, "%s was not created by Muster: move it, or change BasePath",
			       path);
	if (mkdir(path, 0700) ? !is_agent_dir(path) : bound(c, path))
		return mu_fail(err, MU_EIO, "private directory %s: %s", path, strerror(errno));
	for (const char *p = c->dirs; *p; p += strspn(p, ",")) {
		size_t len = strcspn(p, ",");
		folder_of(job_dir, p, len, path);
		if ((mkdir(path, 0700) && errno != EEXIST) || chmod(path, 01777))
			return mu_fail(err, MU_EIO, "private directory %s: %s", path, strerror(errno));
		p += len;
	}
	return 0;
}

int agent_private_make(struct agent *a, struct agent_attempt *t, struct mu_err *err)
{
	char path[4096];
	agent_private_record(a, t);
	if (!base_of(a, t)[0] || t->private_dirs >= PRIVATE_MADE)
		return 0;
	snprintf(path, sizeof path, "%s/%s", base_of(a, t), t->name);
	struct job_container settings = a->private;
	snprintf(settings.dirs, sizeof settings.dirs, "%s", dirs_of(a, t));
	struct offload call = {.work = make_job_dir, .name = path, .data = &settings, .data_bytes = sizeof settings};
	int code = offload_call(&call, NULL, err);
	t->private_dirs = code ? PRIVATE_UNMADE : PRIVATE_MADE;
	if (code == MU_EBUSY)
		t->private_dirs = PRIVATE_MAKING;
	return code;
}

/* Offloaded. Users may be able to create any fixed name. */
static int try_base_path(const char *base, const void *data, struct mu_buf *out, struct mu_err *err)
{
	char path[4096];

	(void)snprintf(path, sizeof path, "%s/self-check.XXXXXX", base);
	if (!mkdtemp(path))
		return mu_fail(err, MU_EIO, "%s: %s", base, strerror(errno));
	(void)rmdir(path);
	return 0;
}

int agent_private_check(const struct agent *a, struct mu_err *err)
{
	if (!a->private.base[0])
		return 0;
	return offload_call(&(struct offload){.work = try_base_path, .name = a->private.base}, NULL, err);
}

void agent_private_order(const struct agent *a, const struct agent_attempt *t, Mu__StepOrder *o,
			 struct mu_arena *arena)
{
	size_t most = strlen(dirs_of(a, t)) + 1;
	char path[4096];
	if (!base_of(a, t)[0])
		return;
	o->has_private_mounts = o->private_mounts = a->private.shared == CONTAINER_SHARED_NO;
	o->private_from = mu_arena_alloc(arena, most * sizeof *o->private_from);
	o->private_to = mu_arena_alloc(arena, most * sizeof *o->private_to);
	for (const char *p = dirs_of(a, t); *p; p += strspn(p, ",")) {
		size_t len = strcspn(p, ",");
		folder_of(mu_arena_printf(arena, "%s/%s", base_of(a, t), t->name), p, len, path);
		o->private_from[o->n_private_from++] = mu_arena_strdup(arena, path);
		o->private_to[o->n_private_to++] = mu_arena_printf(arena, "%.*s", (int)len, p);
		p += len;
	}
}

const char *agent_private_source(const struct agent *a, const struct agent_attempt *t, const char *dir,
				 struct mu_arena *arena)
{
	Mu__StepOrder o = MU__STEP_ORDER__INIT;
	agent_private_order(a, t, &o, arena);
	for (size_t i = 0; i < o.n_private_to; i++) {
		const char *to = o.private_to[i];
		if (strcmp(to, dir) == 0 || strcmp(to, mu_arena_printf(arena, "%s/", dir)) == 0)
			return o.private_from[i];
	}
	return NULL;
}

/* Offloaded. */
static int unmount_job_dir(const char *path, const void *data, struct mu_buf *out, struct mu_err *err)
{
	if (!is_agent_dir(path))
		return MU_ENOENT;
	umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW); /* It may have been made under another Size=. */
	return 0;
}

bool agent_private_remove(struct agent *a, struct agent_attempt *t)
{
	char path[4096];
	struct mu_err err = {0};
	snprintf(path, sizeof path, "%s/%s", base_of(a, t), t->name);
	if (!base_of(a, t)[0] || t->private_dirs == PRIVATE_REMOVED)
		return false;
	if (t->private_dirs == PRIVATE_MAKING && agent_private_make(a, t, NULL) == MU_EBUSY)
		return true;
	int code = offload_call(&(struct offload){.work = unmount_job_dir, .name = path}, NULL, NULL);
	t->private_dirs = code == MU_EBUSY ? PRIVATE_MADE : PRIVATE_REMOVED;
	if (code)
		return code == MU_EBUSY;
	if (agent_prog_remove(a, t, path, &err)) {
		diag_error("%s: %s", t->name, err.text);
		return false;
	}
	t->cleaners++;
	return true;
}
