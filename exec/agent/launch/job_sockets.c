/* exec/agent/launch/job_sockets.c: see job_sockets.h. */
#include "exec/agent/launch/job_sockets.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/map.h"

#define ANY_REMOTE_PORT UINT32_MAX
#define STATE_LISTEN "0A"

enum { DESCRIPTORS_MAX = 100000, STATE_COLUMN = 3, INODE_COLUMN = 9, TARGET_BYTES = 48 };

struct search {
	struct mu_map unseen; /* by inode: the sockets that no process was found to have yet */
	size_t sockets, seen;
	unsigned descriptors;
};

static unsigned long port_of(const char *address)
{
	const char *colon = strrchr(address, ':');

	return colon ? strtoul(colon + 1, NULL, 16) : 0;
}

/* proc(5): a line of TABLE has the local and the remote address in columns 1 and 2. Closed sockets have inode 0. */
static void add_sockets(const char *table, uint32_t local_port, uint32_t remote_port, struct search *s)
{
	FILE *f = fopen(table, "re");
	char line[512];

	while (f && fgets(line, sizeof line, f)) {
		char *column[INODE_COLUMN + 1], *rest = NULL;
		size_t count = 0;

		while (count <= INODE_COLUMN && (column[count] = strtok_r(count ? NULL : line, " ", &rest)))
			count++;
		if (count <= INODE_COLUMN || !strchr(column[1], ':'))
			continue;
		/* The kernel lists all listeners first, so the number of connections adds no cost. */
		if (!remote_port && strcmp(column[STATE_COLUMN], STATE_LISTEN) != 0)
			break;
		if (port_of(column[1]) != local_port)
			continue;
		if (remote_port == ANY_REMOTE_PORT ? !port_of(column[2]) : port_of(column[2]) != remote_port)
			continue;
		uint64_t inode = strtoull(column[INODE_COLUMN], NULL, 10);

		if (inode && !mu_map_get_u64(&s->unseen, inode)) {
			mu_map_put_u64(&s->unseen, inode, s);
			s->sockets++;
		}
	}
	if (f)
		(void)fclose(f);
}

static bool is_over(const struct search *s)
{
	return s->seen == s->sockets || s->descriptors >= DESCRIPTORS_MAX;
}

static void search_process(void *arg, pid_t pid)
{
	static const char prefix[] = "socket:[";
	struct search *s = arg;
	char path[32];

	if (is_over(s))
		return;
	(void)snprintf(path, sizeof path, "/proc/%d/fd", pid);
	DIR *d = opendir(path);

	for (struct dirent *e; d && !is_over(s) && (e = readdir(d)); s->descriptors++) {
		char target[TARGET_BYTES] = "";

		if (readlinkat(dirfd(d), e->d_name, target, sizeof target - 1) < 0 ||
		    strncmp(target, prefix, strlen(prefix)) != 0)
			continue;
		uint64_t inode = strtoull(target + strlen(prefix), NULL, 10);

		if (mu_map_get_u64(&s->unseen, inode)) {
			mu_map_del_u64(&s->unseen, inode);
			s->seen++;
		}
	}
	if (d)
		closedir(d);
}

/* Counts the sockets with these ports, and those of them that T has. A listener has the remote port 0. */
static struct search count_sockets(const struct agent *a, const struct agent_attempt *t, uint32_t local_port,
				   uint32_t remote_port)
{
	struct search s = {0};

	add_sockets("/proc/net/tcp", local_port, remote_port, &s);
	add_sockets("/proc/net/tcp6", local_port, remote_port, &s);
	if (s.sockets)
		exe_cgroup_each(&a->host, t->cgroup, search_process, &s);
	mu_map_clear(&s.unseen);
	return s;
}

bool job_has_connection(const struct agent *a, const struct agent_attempt *t, uint32_t local_port,
			uint32_t remote_port)
{
	return count_sockets(a, t, local_port, remote_port).seen > 0;
}

enum port_holder job_port_holder(const struct agent *a, const struct agent_attempt *t, uint32_t port)
{
	struct search s = count_sockets(a, t, port, 0);

	if (!s.sockets)
		return PORT_FREE;
	return s.seen == s.sockets ? PORT_OF_JOB : PORT_OF_OTHERS;
}

bool port_has_connections(uint32_t port)
{
	struct search s = {0};

	add_sockets("/proc/net/tcp", port, ANY_REMOTE_PORT, &s);
	add_sockets("/proc/net/tcp6", port, ANY_REMOTE_PORT, &s);
	mu_map_clear(&s.unseen);
	return s.sockets > 0;
}
