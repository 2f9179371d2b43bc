/* exec/agent/agent_caller.c: see agent_caller.h. */
#include "exec/agent/agent_caller.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "exec/agent/runtime/client.h"

/* The search blocks the agent, so it looks at a bounded number of descriptors. */
enum { REQUEST_BYTES = 12, DESCRIPTORS_MAX = 100000, INODE_COLUMN = 9 };

struct search {
	char target[48]; /* the socket, as a link in /proc/PID/fd names it */
	unsigned descriptors;
	bool found;
};

static unsigned long port_of(const char *address)
{
	const char *colon = strrchr(address, ':');

	return colon ? strtoul(colon + 1, NULL, 16) : 0;
}

/* proc(5): a line of TABLE has the local and the remote address in columns 1 and 2. Closed sockets have inode 0. */
static bool find_socket(const char *table, uint32_t local_port, uint32_t remote_port, struct search *s)
{
	FILE *f = fopen(table, "re");
	char line[512];
	bool found = false;

	while (f && !found && fgets(line, sizeof line, f)) {
		char *column[INODE_COLUMN + 1], *rest = NULL;
		size_t count = 0;

		while (count <= INODE_COLUMN && (column[count] = strtok_r(count ? NULL : line, " ", &rest)))
			count++;
		found = count > INODE_COLUMN && port_of(column[1]) == local_port &&
			port_of(column[2]) == remote_port && strcmp(column[INODE_COLUMN], "0") != 0;
		if (found)
			(void)snprintf(s->target, sizeof s->target, "socket:[%s]", column[INODE_COLUMN]);
	}
	if (f)
		(void)fclose(f);
	return found;
}

static void search_process(void *arg, pid_t pid)
{
	struct search *s = arg;
	char path[32], target[sizeof s->target];

	if (s->found || s->descriptors >= DESCRIPTORS_MAX)
		return;
	(void)snprintf(path, sizeof path, "/proc/%d/fd", pid);
	DIR *d = opendir(path);

	for (struct dirent *e; d && !s->found && s->descriptors++ < DESCRIPTORS_MAX && (e = readdir(d));) {
		ssize_t len = readlinkat(dirfd(d), e->d_name, target, sizeof target);

		s->found = len == (ssize_t)strlen(s->target) && memcmp(target, s->target, (size_t)len) == 0;
	}
	if (d)
		closedir(d);
}

void agent_caller_take(struct agent *a, struct agent_client *c)
{
	Mu__StepGranted granted = MU__STEP_GRANTED__INIT;
	struct search s = {0};

	if (c->ask.len != REQUEST_BYTES) {
		agent_refuse(c, MU_EPROTO, false, "malformed request for the source of a connection");
		return;
	}
	const struct agent_attempt *t = agent_step_admit(a, c, mu_get_be32(c->ask.data), false);
	uint32_t client_port = mu_get_be32(c->ask.data + 4), server_port = mu_get_be32(c->ask.data + 8);

	if (!t)
		return;
	if (find_socket("/proc/net/tcp", client_port, server_port, &s) ||
	    find_socket("/proc/net/tcp6", client_port, server_port, &s))
		exe_cgroup_each(&a->host, t->cgroup, search_process, &s);
	if (s.found)
		agent_send(c, STREAM_GRANTED, &granted.base);
	else
		agent_refuse(c, MU_ENOENT, false, "no process of the job has that connection");
}
