/* cli/tunnel/job_ports.c: see job_ports.h. */
#include "cli/tunnel/job_ports.h"

#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/tunnel/tcp_table.h"
#include "log/os/files.h"

enum {
	PROC_PATH_BYTES = 64,
	ENVIRONMENT_MAX = 16 << 20,
	ANCESTORS_MAX = 64,
	NEARBY_PORTS = 100,
	FIRST_RANDOM_PORT = 32768,
	PRINTED_MAX = 10
};

static long parent_of(long pid)
{
	char path[PROC_PATH_BYTES], status[512];

	(void)snprintf(path, sizeof path, "/proc/%ld/status", pid);
	(void)files_read_start(path, status, sizeof status);
	const char *line = strstr(status, "\nPPid:");

	return line ? strtol(line + strlen("\nPPid:"), NULL, 10) : 0;
}

static bool is_in_job(long pid, const char *job)
{
	static const char name[] = "SLURM_JOB_ID=";

	for (int i = 0; pid > 1 && i < ANCESTORS_MAX; i++, pid = parent_of(pid)) {
		MU_CLEANUP(mu_buf_free) struct mu_buf variables = {0};
		char path[PROC_PATH_BYTES];

		(void)snprintf(path, sizeof path, "/proc/%ld/environ", pid);
		if (files_read(AT_FDCWD, path, 0, ENVIRONMENT_MAX, &variables))
			return false;
		const char *text = (const char *)variables.data;

		for (size_t at = 0; at < variables.len; at += strlen(text + at) + 1)
			if (strncmp(text + at, name, strlen(name)) == 0)
				return strcmp(text + at + strlen(name), job) == 0;
	}
	return false;
}

/* False also for a process that the caller may not inspect. */
static bool is_user_program(long pid)
{
	char path[PROC_PATH_BYTES], program[PATH_MAX] = "";

	(void)snprintf(path, sizeof path, "/proc/%ld/exe", pid);
	return readlink(path, program, sizeof program - 1) > 0 &&
	       strncmp(basename(program), "muster", strlen("muster")) != 0;
}

/* Sets the element of IS_OPEN for the port of each of LISTENERS that PID has open. */
static void mark_ports(long pid, const struct mu_map *listeners, bool *is_open)
{
	static const char prefix[] = "socket:[";
	char path[PROC_PATH_BYTES];

	(void)snprintf(path, sizeof path, "/proc/%ld/fd", pid);
	DIR *files = opendir(path);

	if (!files)
		return;
	for (const struct dirent *file; (file = readdir(files));) {
		char target[PROC_PATH_BYTES] = "";

		if (readlinkat(dirfd(files), file->d_name, target, sizeof target - 1) < 0 ||
		    strncmp(target, prefix, strlen(prefix)) != 0)
			continue;
		const uint16_t *port = mu_map_get_u64(listeners, strtoull(target + strlen(prefix), NULL, 10));

		if (port)
			is_open[*port] = true;
	}
	closedir(files);
}

struct job_ports job_ports_find(void)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	bool *is_open = mu_arena_alloc(&arena, (UINT16_MAX + 1) * sizeof *is_open);
	const char *job = getenv("SLURM_JOB_ID");
	DIR *processes = job ? opendir("/proc") : NULL;
	struct mu_map listeners = {0};
	struct job_ports ports = {0};

	if (!processes)
		return ports;
	tcp_own_listeners(&arena, &listeners);
	for (const struct dirent *entry; (entry = readdir(processes));) {
		long pid = strtol(entry->d_name, NULL, 10);

		if (pid > 0 && is_user_program(pid) && is_in_job(pid, job))
			mark_ports(pid, &listeners, is_open);
	}
	closedir(processes);
	mu_map_clear(&listeners);
	for (uint32_t port = 1; port <= UINT16_MAX && ports.count < JOB_PORTS_MAX; port++)
		if (is_open[port])
			ports.port[ports.count++] = (uint16_t)port;
	return ports;
}

/* Servers count upwards from their usual port until one is free. A distant port is another program's,
 * such as that of a rank, which a stray connection could disturb. */
uint16_t job_ports_choose(const struct job_ports *ports, uint16_t previous)
{
	uint16_t nearest = 0;

	for (size_t i = 0; i < ports->count; i++)
		if (!nearest || abs(ports->port[i] - previous) < abs(nearest - previous))
			nearest = ports->port[i];
	bool is_random = previous >= FIRST_RANDOM_PORT && nearest >= FIRST_RANDOM_PORT && ports->count == 1;

	if (previous && !is_random && abs(nearest - previous) > NEARBY_PORTS)
		return 0;
	return nearest;
}

void job_ports_print(const struct job_ports *ports, struct mu_buf *out)
{
	for (size_t i = 0; i < ports->count && i < PRINTED_MAX; i++)
		mu_buf_printf(out, "%s%u", i ? ", " : "", ports->port[i]);
	if (ports->count > PRINTED_MAX)
		mu_buf_str(out, ", ...");
}
