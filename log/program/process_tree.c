/* log/program/process_tree.c: see process_tree.h. */
#include "log/program/process_tree.h"

#include <dirent.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "log/os/files.h"

enum { FIELD_NAME = 2, FIELD_PARENT = 4, FIELD_START_TIME = 22 }; /* proc_pid_stat(5) */
enum { DEPTH_MAX = 256, FORK_USEC_MAX = 5000000 };

/* 0 if the process is gone. */
static int64_t stat_field(pid_t pid, int field)
{
	char path[32], text[1024];

	(void)snprintf(path, sizeof path, "/proc/%d/stat", pid);
	(void)files_read_start(path, text, sizeof text);
	const char *at = strrchr(text, ')');

	for (int i = FIELD_NAME; at && i < field; i++)
		at = strchr(at + 1, ' ');
	return at ? strtoll(at, NULL, 10) : 0;
}

int64_t process_tree_start_usec(pid_t pid)
{
	return stat_field(pid, FIELD_START_TIME) * (1000000 / sysconf(_SC_CLK_TCK));
}

static bool is_below(pid_t pid, pid_t root)
{
	for (int depth = 0; pid > 1 && depth < DEPTH_MAX; depth++) {
		pid = (pid_t)stat_field(pid, FIELD_PARENT);
		if (pid == root)
			return true;
	}
	return false;
}

void process_tree_kill_below(pid_t root)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf found = {0};
	DIR *proc = opendir("/proc");
	pid_t pid;

	if (!proc)
		return;
	/* All are stopped first. Otherwise children would lose their parents during the search, and a script would go on to its
	 * next command when the present one is killed. */
	for (const struct dirent *entry; (entry = readdir(proc));) {
		pid = (pid_t)strtol(entry->d_name, NULL, 10);
		if (is_below(pid, root) && kill(pid, SIGSTOP) == 0)
			mu_buf_add(&found, &pid, sizeof pid);
	}
	closedir(proc);
	for (size_t at = 0; at < found.len; at += sizeof pid) {
		memcpy(&pid, found.data + at, sizeof pid);
		kill(pid, SIGKILL);
	}
}

void process_tree_kill(pid_t root, int64_t fork_boot_usec)
{
	if (root <= 1 || getsid(root) != root)
		return;
	int64_t start_usec = process_tree_start_usec(root);

	if (start_usec > fork_boot_usec || start_usec + FORK_USEC_MAX < fork_boot_usec)
		return;
	kill(-root, SIGSTOP);
	process_tree_kill_below(root);
	kill(-root, SIGKILL);
}
