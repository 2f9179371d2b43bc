/* exec/agent/watchdog/lease_file.c: see lease_file.h. */
#include "exec/agent/watchdog/lease_file.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <unistd.h>

#include "proto/schema/pb.h"

int lease_file_open(const char *path, struct lease_file *ret)
{
	int fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);

	if (fd < 0)
		return -errno;
	int error =
	    posix_fallocate(fd, 0, sizeof(struct lease)); /* A full disk must not cause SIGBUS later. */
	void *memory = MAP_FAILED;

	if (!error)
		memory = mmap(NULL, sizeof(struct lease), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (memory == MAP_FAILED) {
		error = error ? error : errno;
		close(fd);
		return -error;
	}
	*ret = (struct lease_file){fd, memory};
	return 0;
}

static struct flock byte_of(enum lease_lock lock, short type)
{
	return (struct flock){.l_type = type, .l_whence = SEEK_SET, .l_start = lock, .l_len = 1};
}

bool lease_file_lock(const struct lease_file *file, enum lease_lock lock)
{
	struct flock range = byte_of(lock, F_WRLCK);

	return fcntl(file->fd, F_SETLK, &range) == 0;
}

void lease_file_unlock(const struct lease_file *file, enum lease_lock lock)
{
	struct flock range = byte_of(lock, F_UNLCK);

	(void)fcntl(file->fd, F_SETLK, &range);
}

bool lease_file_is_locked(const struct lease_file *file, enum lease_lock lock, pid_t *ret_pid)
{
	struct flock range = byte_of(lock, F_WRLCK);

	if (fcntl(file->fd, F_GETLK, &range) || range.l_type == F_UNLCK)
		return false;
	if (ret_pid)
		*ret_pid = range.l_pid;
	return true;
}

void lease_renew(struct lease *lease, int64_t since_usec)
{
	int64_t held_usec = lease->since_usec;

	while (held_usec != LEASE_FROZEN && held_usec < since_usec)
		if (atomic_compare_exchange_weak(&lease->since_usec, &held_usec, since_usec))
			return;
}

void lease_write_witnesses(struct lease *lease, const Mu__Witnesses *list)
{
	bool fits = mu__witnesses__get_packed_size(list) <= sizeof lease->witnesses;

	lease->writes |= 1;
	lease->witness_bytes = fits ? (uint32_t)mu__witnesses__pack(list, lease->witnesses) : 0;
	lease->writes++;
}

Mu__Witnesses *lease_read_witnesses(struct lease *lease, struct mu_arena *arena)
{
	uint32_t writes = lease->writes;
	size_t size = MIN(lease->witness_bytes, sizeof lease->witnesses);
	const uint8_t *copy = mu_arena_dup(arena, lease->witnesses, size);

	atomic_thread_fence(memory_order_acquire);
	if (writes % 2 || writes != lease->writes)
		return NULL;
	return (Mu__Witnesses *)mu_pb_unpack(&mu__witnesses__descriptor, copy, size, arena);
}
