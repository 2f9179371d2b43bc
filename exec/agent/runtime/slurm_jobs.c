/* See slurm_jobs.h.
 *
 * A slurmstepd listens on SPOOL/NODE_JOB.STEP, which tells apart several nodes of one host. Any user can make such
 * a socket, so a process of root must also have the title "slurmstepd: [JOB.STEP]". */
#include "exec/agent/runtime/slurm_jobs.h"

#include <ctype.h>
#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "log/os/files.h"
#include "proto/base/map.h"

enum { INTERVAL_SEC = 2 };

static void find_sockets(const char *node, struct mu_map *jobs)
{
	FILE *sockets = fopen("/proc/net/unix", "re");
	size_t len = strlen(node);
	char line[512];

	if (!sockets)
		return;
	while (fgets(line, sizeof line, sockets)) {
		const char *name = strrchr(line, '/');

		if (name && strncmp(name + 1, node, len) == 0 && name[len + 1] == '_' &&
		    isdigit((unsigned char)name[len + 2]))
			mu_map_put_u64(jobs, strtoull(name + len + 2, NULL, 10), jobs);
	}
	(void)fclose(sockets);
}

/* Reading a command line can block, so only that of root's slurmstepd is read. */
static bool is_step_daemon(const char *pid, const struct mu_map *jobs)
{
	static const char name[] = "Name:\tslurmstepd\n", title[] = "slurmstepd: [";
	char path[PATH_MAX], text[512];

	(void)snprintf(path, sizeof path, "/proc/%s/status", pid);
	if (files_read_start(path, text, sizeof text) <= 0 || strncmp(text, name, strlen(name)) != 0 ||
	    !strstr(text, "\nUid:\t0\t"))
		return false;
	(void)snprintf(path, sizeof path, "/proc/%s/cmdline", pid);
	return files_read_start(path, text, sizeof text) > 0 && strncmp(text, title, strlen(title)) == 0 &&
	       mu_map_get_u64(jobs, strtoull(text + strlen(title), NULL, 10));
}

static bool find_step_daemon(const char *node)
{
	struct mu_map jobs = {0};
	bool found = false;

	find_sockets(node, &jobs);
	DIR *proc = jobs.root ? opendir("/proc") : NULL;
	for (const struct dirent *entry; proc && !found && (entry = readdir(proc));)
		found = isdigit((unsigned char)entry->d_name[0]) && is_step_daemon(entry->d_name, &jobs);
	if (proc)
		closedir(proc);
	mu_map_clear(&jobs);
	return found;
}

bool slurm_jobs_present(const char *node)
{
	static time_t due_sec;
	static bool present;
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	if (now.tv_sec >= due_sec) {
		present = find_step_daemon(node);
		due_sec = now.tv_sec + INTERVAL_SEC;
	}
	return present;
}
