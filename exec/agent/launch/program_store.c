/* exec/agent/launch/program_store.c: see program_store.h. */
#include "exec/agent/launch/program_store.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "exec/common/spool.h"
#include "log/os/diag.h"

#define NODE_DIR "programs"

enum { SWEEP_EVERY_SEC = 3600, STALE_SEC = 24 * 3600 };

static const char *const turn_file[PROGRAM_TURN_COUNT] = {
    [PROGRAM_TURN_SERIAL] = "serial.lock", [PROGRAM_TURN_HEALTH] = "health.lock"};
static int run_dir = -1;

static void open_run_dir(const struct agent *a, bool create)
{
	char path[sizeof a->run_dir + sizeof a->node + sizeof NODE_DIR + 1];

	(void)snprintf(path, sizeof path, "%s/" NODE_DIR ".%s", a->run_dir, a->node);
	if (run_dir < 0 && (create || access(path, F_OK) == 0))
		run_dir = program_open_dir(path);
}

static int open_turn(const struct agent *a, enum program_turn turn)
{
	return turn ? openat(a->spool_dir, turn_file[turn], O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600)
		    : -1;
}

void program_store_init(const struct agent *a)
{
	char path[sizeof a->shepherd + sizeof PROGRAM_SUPERVISOR + 1];

	(void)snprintf(path, sizeof path, "%.*s/" PROGRAM_SUPERVISOR,
		       (int)(strrchr(a->shepherd, '/') - a->shepherd), a->shepherd);
	int rc = program_init(path, a->inventory.boot_id);

	if (rc)
		diag_error("%s: %s; no site program can run until it is installed and the agent is restarted",
			   path, strerror(-rc));
	open_run_dir(a, false);
}

struct program_place program_store_place(const struct agent_attempt *t, const char *name)
{
	struct program_place place;

	if (t) {
		(void)snprintf(place.in_spool, sizeof place.in_spool, "%s/program_%s", t->name, name);
		/* It outlasts the run, and a job ID may be used again. */
		(void)snprintf(place.in_run_dir, sizeof place.in_run_dir, "%s_%lld_%s", t->name,
			       (long long)t->order->submit_usec, name);
	} else {
		(void)snprintf(place.in_spool, sizeof place.in_spool, NODE_DIR "/%s", name);
		(void)snprintf(place.in_run_dir, sizeof place.in_run_dir, "%s", name);
	}
	return place;
}

static int find_in(int dir, const char *name, struct program *ret)
{
	struct program found;

	if (dir < 0 || faccessat(dir, name, F_OK, 0))
		return -ENOENT;
	int rc = program_open(dir, name, &found);

	if (rc)
		return rc;
	if (found.state == PROGRAM_UNSTARTED) {
		program_close(&found);
		(void)unlinkat(dir, name, 0); /* It may be shared, so it must not be overwritten. */
		return -ENOENT;
	}
	*ret = found;
	return 0;
}

int program_store_find(const struct agent *a, const struct program_place *place, struct program *ret)
{
	int rc = find_in(a->spool_dir, place->in_spool, ret);

	return rc == -ENOENT ? find_in(run_dir, place->in_run_dir, ret) : rc;
}

static int create(const struct agent *a, const struct program_place *place, const Mu__ProgramOrder *order,
		  struct program *ret)
{
	int rc = program_create(a->spool_dir, place->in_spool, order, ret);

	if (rc == -ENOENT && mkdirat(a->spool_dir, NODE_DIR, 0700) == 0)
		rc = program_create(a->spool_dir, place->in_spool, order, ret);
	if (rc == 0)
		return 0;
	open_run_dir(a, true);
	if (run_dir >= 0 && program_create(run_dir, place->in_run_dir, order, ret) == 0)
		return 0;
	diag_error("cannot write %s/%s: %s; a restart of the agent may repeat this %s", a->spool,
		   place->in_spool, strerror(-rc), order->name);
	return program_create(-1, NULL, order, ret);
}

int program_store_start(const struct agent *a, const struct program_place *place,
			const Mu__ProgramOrder *order, enum program_turn turn, int hook_fd,
			struct program *ret)
{
	char label[sizeof a->spool + sizeof place->in_spool];
	Mu__ProgramOrder stored = *order;
	struct program started = {.fd = -1};
	int turn_fd = open_turn(a, turn);

	stored.has_takes_turn = stored.takes_turn = turn_fd >= 0;
	(void)snprintf(label, sizeof label, "%s/%s", a->spool, place->in_spool);
	int rc = create(a, place, &stored, &started);

	if (rc == 0)
		rc = program_launch(&started, label, turn_fd, hook_fd);
	if (turn_fd >= 0)
		close(turn_fd);
	if (rc)
		program_close(&started);
	else
		*ret = started;
	return rc;
}

int program_store_share(const struct agent *a, const struct program_place *from,
			const struct program_place *to, struct program *ret)
{
	if (linkat(a->spool_dir, from->in_spool, a->spool_dir, to->in_spool, 0))
		return -errno;
	int rc = find_in(a->spool_dir, to->in_spool, ret);

	if (rc)
		(void)unlinkat(a->spool_dir, to->in_spool, 0);
	return rc;
}

void program_store_remove(const struct agent *a, const struct program_place *place)
{
	(void)unlinkat(a->spool_dir, place->in_spool, 0);
	if (run_dir >= 0)
		(void)unlinkat(run_dir, place->in_run_dir, 0);
}

void program_store_remove_of_node(const struct agent *a, const char *name)
{
	struct program_place place = program_store_place(NULL, name);

	program_store_remove(a, &place);
}

static bool is_stale(int dir, const char *name)
{
	struct program p;
	struct stat st;

	if (fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) ||
	    exe_wall_usec() / 1000000 - st.st_mtime < STALE_SEC || program_open(dir, name, &p))
		return false;
	program_close(&p);
	return p.state != PROGRAM_ACTIVE;
}

static void sweep(int parent, const char *name)
{
	int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	DIR *dir = fd < 0 ? NULL : fdopendir(fd);

	if (!dir) {
		if (fd >= 0)
			close(fd);
		return;
	}
	for (const struct dirent *entry; (entry = readdir(dir));)
		if (is_stale(fd, entry->d_name))
			(void)unlinkat(fd, entry->d_name, 0);
	closedir(dir);
}

void program_store_sweep(const struct agent *a)
{
	static int64_t due_boot_usec;

	/* Until orders have been carried out, any record may still be asked for. */
	if (!a->base_pos || exe_boot_usec() < due_boot_usec)
		return;
	due_boot_usec = exe_boot_usec() + SWEEP_EVERY_SEC * INT64_C(1000000);
	sweep(a->spool_dir, NODE_DIR);
	if (run_dir >= 0)
		sweep(run_dir, ".");
}
