/* log/program/program.c: see program.h. */
#include "log/program/program.h"

#include <assert.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "log/os/files.h"
#include "log/os/safe_open.h"
#include "log/os/spawn.h"
#include "log/program/process_tree.h"

enum { ORDER_BYTES_MAX = 64 << 20, FD_PATH_BYTES = 32 };

static int supervisor_fd = -1;
static uint8_t this_boot[PROGRAM_BOOT_ID_BYTES];

/* The restart of a container is a reboot too, but keeps the host's boot ID. */
static void set_boot(const uint8_t *boot_id)
{
	int64_t init_usec = process_tree_start_usec(1);

	memcpy(this_boot, boot_id, sizeof this_boot);
	for (size_t i = 0; i < sizeof init_usec; i++)
		this_boot[i] ^= (uint8_t)(init_usec >> (8 * i));
}

int program_init(const char *other_path, const uint8_t *boot_id)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *path =
	    spawn_find(PROGRAM_SUPERVISOR, ":../libexec/muster/:../log/program/:../../log/program/", &arena);

	set_boot(boot_id);
	if (!path && !other_path)
		return -ENOENT;
	supervisor_fd = open(path ? path : other_path, O_PATH | O_CLOEXEC);
	return supervisor_fd < 0 ? -errno : 0;
}

int program_open_dir(const char *path)
{
	int rc = files_make_dirs(path, 0711);
	struct stat st;

	if (rc)
		return rc;
	int fd = safe_open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW, 0);

	if (fd < 0)
		return -errno;
	if (fstat(fd, &st) == 0 && st.st_uid == geteuid() && !(st.st_mode & (S_IWGRP | S_IWOTH)))
		return fd;
	close(fd);
	return -EPERM;
}

int program_open(int dir, const char *name, struct program *ret)
{
	int fd = openat(dir, name, O_RDWR | O_NOFOLLOW | O_CLOEXEC);

	if (fd < 0)
		return -errno;
	*ret = (struct program){.fd = fd};
	program_check(ret);
	return 0;
}

int program_create(int dir, const char *name, const Mu__ProgramOrder *order, struct program *ret)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	size_t order_bytes = mu__program_order__get_packed_size(order);
	struct program_record record = {
	    .header = {.magic = PROGRAM_MAGIC, .order_bytes = (uint32_t)order_bytes}};
	int fd = name ? openat(dir, name, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600)
		      : memfd_create("program", MFD_CLOEXEC);

	if (fd < 0)
		return -errno;
	memcpy(record.header.boot_id, this_boot, sizeof this_boot);
	(void)snprintf(record.status.file, sizeof record.status.file, "%s",
		       order->n_path ? order->path[0] : "");
	mu_buf_add(&bytes, &record, sizeof record);
	mu__program_order__pack(order, mu_buf_grow(&bytes, order_bytes));
	int rc = files_write_fd(fd, bytes.data, bytes.len);

	if (rc) {
		close(fd);
		if (name)
			(void)unlinkat(dir, name, 0);
		return rc;
	}
	*ret = (struct program){.fd = fd, .status = record.status};
	return 0;
}

static int fd_or_null(int fd)
{
	return fd < 0 ? SPAWN_NULL : SPAWN_FD(fd);
}

int program_launch(struct program *p, const char *label, int turn_fd, int hook_fd)
{
	char path[FD_PATH_BYTES];

	assert(p->state == PROGRAM_UNSTARTED);
	if (supervisor_fd < 0)
		return -ENOENT;
	/* A lock belongs to an open file, so the supervisor needs one that this process does not keep. */
	(void)snprintf(path, sizeof path, "/proc/self/fd/%d", p->fd);
	int lock = open(path, O_RDWR | O_CLOEXEC);

	if (lock < 0)
		return -errno;
	(void)snprintf(path, sizeof path, "/proc/self/fd/%d", PROGRAM_FD_SELF);
	struct spawn s = {.program = path,
			  .argv = (char *[]){PROGRAM_SUPERVISOR, (char *)label, NULL},
			  .dir = "/",
			  .isolation = SPAWN_SESSION,
			  .fd = {SPAWN_NULL, SPAWN_NULL, SPAWN_NULL}};

	s.fd[PROGRAM_FD_RECORD] = SPAWN_FD(lock);
	s.fd[PROGRAM_FD_TURN] = fd_or_null(turn_fd);
	s.fd[PROGRAM_FD_HOOK] = fd_or_null(hook_fd);
	s.fd[PROGRAM_FD_SELF] = SPAWN_FD(supervisor_fd);
	int rc = flock(lock, LOCK_EX | LOCK_NB) ? -errno : spawn_start(&s, &p->pid);

	close(lock);
	if (!rc)
		p->state = PROGRAM_ACTIVE;
	return rc;
}

static bool read_record(int fd, struct program_record *record)
{
	struct program_status *s = &record->status;

	if (pread(fd, record, sizeof *record, 0) != sizeof *record || record->header.magic != PROGRAM_MAGIC)
		return false;
	s->file[sizeof s->file - 1] = 0;
	s->fault_text[sizeof s->fault_text - 1] = 0;
	return s->output_bytes < sizeof s->output;
}

static enum program_state state_without_supervisor(const struct program_record *record)
{
	const struct program_status *s = &record->status;
	bool rebooted = memcmp(record->header.boot_id, this_boot, sizeof this_boot) != 0;
	bool was_terminated =
	    s->wait_status && !s->timed_out_in && (s->got_sigterm || WIFSIGNALED(s->wait_status));

	if (s->stage == PROGRAM_STAGE_NEW)
		return PROGRAM_UNSTARTED;
	if (s->stage != PROGRAM_STAGE_ENDED)
		return rebooted ? PROGRAM_REBOOTED : PROGRAM_LOST;
	return rebooted && was_terminated ? PROGRAM_REBOOTED : PROGRAM_ENDED;
}

void program_check(struct program *p)
{
	struct program_record record;
	bool was_active = p->state == PROGRAM_ACTIVE;

	if (!was_active && p->state != PROGRAM_UNSTARTED)
		return;
	bool locked = flock(p->fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
	bool valid = read_record(p->fd, &record);

	if (valid)
		p->status = record.status;
	if (locked) {
		p->state = PROGRAM_ACTIVE;
		return;
	}
	(void)flock(p->fd, LOCK_UN);
	p->state = valid ? state_without_supervisor(&record) : PROGRAM_UNSTARTED;
	if (p->state == PROGRAM_UNSTARTED && was_active)
		p->state = PROGRAM_LOST;
	if (p->state == PROGRAM_LOST)
		process_tree_kill(p->status.pid, p->status.fork_boot_usec);
	if (p->state == PROGRAM_LOST || p->state == PROGRAM_REBOOTED)
		p->status.wait_status = W_EXITCODE(0, SIGKILL);
}

bool program_succeeded(const struct program *p)
{
	return p->state == PROGRAM_ENDED && p->status.wait_status == 0;
}

void program_interrupt_hook(const struct program *p)
{
	uint64_t yes = 1;

	(void)!pwrite(p->fd, &yes, sizeof yes, offsetof(struct program_record, header.interrupt_hook));
}

Mu__ProgramOrder *program_read_order(int fd)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	struct program_record record;

	if (!read_record(fd, &record) || record.header.order_bytes > ORDER_BYTES_MAX)
		return NULL;
	size_t len = record.header.order_bytes;

	if (pread(fd, mu_buf_grow(&bytes, len), len, sizeof record) != (ssize_t)len)
		return NULL;
	return mu__program_order__unpack(NULL, len, bytes.data);
}

void program_close(struct program *p)
{
	if (p->fd >= 0)
		close(p->fd);
	p->fd = -1;
}
