/* exec/agent/launch/agent_reboot.c: see agent_reboot.h. */
#include "exec/agent/launch/agent_reboot.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "exec/agent/runtime/ledger.h"
#include "log/os/diag.h"
#include "log/os/files.h"
#include "log/os/spawn.h"

static pid_t program_pid;

/* Writes the reboot's position into the spool. False if it was there already, or cannot be written. */
static bool claim_reboot(const struct agent *a, uint64_t pos, struct mu_arena *arena)
{
	const char *path = mu_arena_printf(arena, "%s/last_reboot", a->spool);
	uint64_t generation = ledger_position()->generation;
	const char *text = generation > 1
			       ? mu_arena_printf(arena, "%" PRIu64 " %" PRIu64 "\n", pos, generation)
			       : mu_arena_printf(arena, "%" PRIu64 "\n", pos);
	char last[64];

	if (files_read_start(path, last, sizeof last) > 0 && strcmp(last, text) == 0)
		return false;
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
	struct spawn s = {.argv = argv,
			  .env = env,
			  .dir = "/",
			  .fd = {SPAWN_NULL, SPAWN_NULL, SPAWN_NULL},
			  .isolation = SPAWN_SESSION};

	return -spawn_start(&s, &program_pid);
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
