/* exec/agent/launch/agent_reboot.c: see agent_reboot.h. */
#include "exec/agent/launch/agent_reboot.h"

#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "exec/agent/runtime/ledger.h"
#include "log/os/diag.h"
#include "log/os/files.h"

static pid_t program_pid;

/* Writes the reboot's position into the spool. False if it was there already, or cannot be written. */
static bool claim_reboot(const struct agent *a, uint64_t pos, struct mu_arena *arena)
{
	const char *path = mu_arena_printf(arena, "%s/last_reboot", a->spool);
	uint64_t generation = ledger_position()->generation;
	const char *text = generation > 1
			       ? mu_arena_printf(arena, "%" PRIu64 " %" PRIu64 "\n", pos, generation)
			       : mu_arena_printf(arena, "%" PRIu64 "\n", pos);
	char last[64] = "";
	int fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd >= 0) {
		bool same = read(fd, last, sizeof last - 1) > 0 && strcmp(last, text) == 0;

		close(fd);
		if (same)
			return false;
	}
	int rc = files_replace(path, 0600, (struct mu_view){(const uint8_t *)text, strlen(text)});
	if (rc)
		diag_error("RebootProgram is not run, because %s cannot be written: %s", path, strerror(-rc));
	return rc == 0;
}

/* Through the shell, because sites write arguments: RebootProgram="/sbin/shutdown -r now". */
static int spawn_program(const struct agent *a, char *command, struct mu_arena *arena)
{
	char *argv[] = {"/bin/sh", "-c", command, NULL};
	char *env[] = {"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
		       mu_arena_printf(arena, "SLURM_CONF=%s", a->conf_path),
		       mu_arena_printf(arena, "SLURMD_NODENAME=%s", a->node), NULL};
	posix_spawn_file_actions_t actions;
	posix_spawnattr_t attributes;
	sigset_t none, all;

	sigemptyset(&none);
	sigfillset(&all);
	posix_spawnattr_init(&attributes);
	posix_spawnattr_setsigmask(&attributes, &none);
	posix_spawnattr_setsigdefault(&attributes, &all);
	posix_spawnattr_setflags(&attributes,
				 POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSID);
	posix_spawn_file_actions_init(&actions);
	for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
		posix_spawn_file_actions_addopen(&actions, fd, "/dev/null", O_RDWR, 0);
	posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
	posix_spawn_file_actions_addchdir_np(&actions, "/");
	int error = posix_spawn(&program_pid, argv[0], &actions, &attributes, argv, env);
	posix_spawn_file_actions_destroy(&actions);
	posix_spawnattr_destroy(&attributes);
	return error;
}

void agent_reboot_apply(struct agent *a, const Mu__OrderSet *set)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const ProtobufCBinaryData *boot = &set->reboot_boot_id;

	if (!set->reboot_pos || !set->reboot_program || boot->len != sizeof a->inventory.boot_id ||
	    memcmp(boot->data, a->inventory.boot_id, boot->len) != 0 ||
	    !claim_reboot(a, set->reboot_pos, &arena))
		return;
	diag_info("running RebootProgram: %s", set->reboot_program);
	int error = spawn_program(a, set->reboot_program, &arena);
	if (error)
		diag_error("RebootProgram cannot be started: %s", strerror(error));
}

bool agent_reboot_reaped(pid_t pid, int status)
{
	if (pid != program_pid)
		return false;
	program_pid = 0;
	if (WIFEXITED(status) && WEXITSTATUS(status))
		diag_error("RebootProgram failed with exit code %d", WEXITSTATUS(status));
	return true;
}
