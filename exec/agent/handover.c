/* exec/agent/handover.c: see handover.h. */
#include "exec/agent/handover.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "exec/agent/agent_recover.h"
#include "exec/agent/runtime/checked_file.h"
#include "exec/common/spool.h"
#include "exec/hardware/inventory.h"
#include "exec/run/machine.h"
#include "log/os/diag.h"
#include "log/os/fds.h"

static const char DRAIN_FILE[] = "drain";

void handover_save_drain(const struct agent *a, const Mu__OrderSet *set)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf saved = {0};
	struct mu_err err = {0};

	if (!set->lasting_drain)
		return;
	size_t len = strlen(set->lasting_drain);
	bool is_read = exe_spool_read(a->spool_dir, DRAIN_FILE, &saved, NULL) == 0;

	if (is_read && saved.len == len && (!len || memcmp(saved.data, set->lasting_drain, len) == 0))
		return;
	if (exe_spool_write(a->spool_dir, DRAIN_FILE, set->lasting_drain, len, 0600, true, &err)) {
		diag_error("cannot save the node's drain: %s", err.text);
		(void)unlinkat(a->spool_dir, DRAIN_FILE,
			       0); /* An old drain must not pass for the present one. */
	}
}

/* Whether a step has been ordered in the run's directory DIR, and has no result yet. The extern step lasts as long as the
 * allocation. Testing the steps' locks instead could make a launch fail. */
static bool has_step(int dir)
{
	DIR *entries = fdopendir(openat(dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
	bool found = entries == NULL;

	for (const struct dirent *entry; !found && (entry = readdir(entries));) {
		char step[16], result[40];
		int end = 0;

		(void)sscanf(entry->d_name, "step_%15[a-z0-9].order%n", step, &end);
		if (end == 0 || entry->d_name[end] || strcmp(step, "extern") == 0)
			continue;
		(void)snprintf(result, sizeof result, "step_%s.end", step);
		found = faccessat(dir, result, F_OK, 0) != 0;
	}
	if (entries)
		closedir(entries);
	return found;
}

static void list_run(int spool, const char *name, uint32_t job, const struct exe_inventory *host)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(fds_close) int dir = openat(spool, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);

	if (dir < 0 && errno == ENOENT)
		return;
	const Mu__AttemptRecord *record =
	    checked_file_read(dir, "attempt", &mu__attempt_record__descriptor, false, &arena);
	bool is_idle = false; /* Without a record, it is just being created. */

	if (record) {
		bool is_of_this_boot = record->boot_id.len == sizeof host->boot_id &&
				       memcmp(record->boot_id.data, host->boot_id, sizeof host->boot_id) == 0;
		bool runs_no_program =
		    record->phase == RUN_PHASE(RUNNING) || record->phase == RUN_PHASE(WAITING);

		if (run_has_ended(record) || !is_of_this_boot) {
			if (!record->acknowledged)
				printf("%u unreported\n", job);
			return;
		}
		is_idle = runs_no_program && !has_step(dir);
	}
	printf("%u %s\n", job, is_idle ? "idle" : "busy");
}

int handover_list_jobs(const char *spool)
{
	struct exe_inventory host = {0};
	struct mu_err err = {0};
	Mu__AttemptOrder named;

	if (exe_inventory_boot(&host, &err)) {
		(void)fprintf(stderr, "muster-agent: %s\n", err.text);
		return 1;
	}
	if (geteuid()) {
		(void)fprintf(stderr, "muster-agent: only root can list the jobs in %s\n", spool);
		return 1;
	}
	DIR *entries = opendir(spool);

	if (!entries) {
		(void)fprintf(stderr, "muster-agent: %s: %s; name the node's SlurmdSpoolDir\n", spool,
			      strerror(errno));
		return 1;
	}
	for (const struct dirent *entry; (entry = readdir(entries));)
		if (agent_parse_run_name(entry->d_name, &named))
			list_run(dirfd(entries), entry->d_name, named.job, &host);
	closedir(entries);
	return 0;
}
