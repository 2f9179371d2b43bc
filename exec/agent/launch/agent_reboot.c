/* exec/agent/launch/agent_reboot.c: see agent_reboot.h. */
#include "exec/agent/launch/agent_reboot.h"

#include <inttypes.h>
#include <string.h>

#include "exec/agent/launch/agent_prog.h"
#include "exec/agent/runtime/ledger.h"
#include "log/os/diag.h"
#include "log/os/files.h"

/* The file last_reboot names the last reboot whose program was started. Releases up to 0.5.0 have no other record. */
void agent_reboot_apply(struct agent *a, const Mu__OrderSet *set)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const ProtobufCBinaryData *boot = &set->reboot_boot_id;
	struct mu_err err = {0};
	char last[64];

	if (!set->reboot_pos || !set->reboot_program || boot->len != sizeof a->inventory.boot_id ||
	    memcmp(boot->data, a->inventory.boot_id, boot->len) != 0)
		return;
	uint64_t pos = set->reboot_pos, generation = ledger_position()->generation;
	const char *name = mu_arena_printf(&arena, "reboot_%" PRIu64 "_%" PRIu64, generation, pos);
	const char *path = mu_arena_printf(&arena, "%s/last_reboot", a->spool);
	const char *text = generation > 1
			       ? mu_arena_printf(&arena, "%" PRIu64 " %" PRIu64 "\n", pos, generation)
			       : mu_arena_printf(&arena, "%" PRIu64 "\n", pos);
	static char started[sizeof last]; /* in case nothing can be written */

	(void)files_read_start(path, last, sizeof last);
	if (strcmp(last, text) == 0 || strcmp(started, text) == 0)
		return;
	memcpy(started, text, strlen(text) + 1);
	diag_info("running RebootProgram: %s", set->reboot_program);
	/* Through the shell, because sites write arguments: RebootProgram="/sbin/shutdown -r now". */
	if (agent_prog_reboot(a, name, set->reboot_program, &err))
		diag_error("%s", err.text);
	else
		(void)files_replace(path, 0600, (struct mu_view){(const uint8_t *)text, strlen(text)});
}
