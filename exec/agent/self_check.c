/* exec/agent/self_check.c: see self_check.h. */
#include "exec/agent/self_check.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "exec/agent/launch/agent_private.h"
#include "exec/agent/launch/plugin_host.h"
#include "exec/common/spool.h"
#include "log/os/diag.h"

enum { AT_START = 1, REPEAT_USEC = 3000000, LOADING_USEC = 50000, SPOOL_BYTES = 64 * 1024 };

static const char NAME[] = "self-check";

/* Returns 0, MU_EBUSY while there is no result yet, or another code with the cause in ERR. */
typedef int check_fn(const struct agent *a, struct mu_err *err);

/* A run needs a directory and some files. */
static int check_spool(const struct agent *a, struct mu_err *err)
{
	static const char zeros[SPOOL_BYTES];

	if (mkdirat(a->spool_dir, NAME, 0700) && errno != EEXIST)
		return mu_fail(err, MU_EIO, "%s: %s", a->spool, strerror(errno));
	(void)unlinkat(a->spool_dir, NAME, AT_REMOVEDIR);
	int code = exe_spool_write(a->spool_dir, NAME, zeros, sizeof zeros, 0600, false, err);

	(void)unlinkat(a->spool_dir, NAME, 0);
	return code;
}

static int check_cgroups(const struct agent *a, struct mu_err *err)
{
	char path[EXE_CGROUP_PATH];
	struct mu_err ignored = {0};

	(void)snprintf(path, sizeof path, "%.590s/%s", a->scope.node_path, NAME);
	int code = exe_cgroup_make(&a->host, path, &(struct exe_cgroup_limits){0}, err);

	(void)exe_cgroup_remove(&a->host, path, &ignored);
	return code;
}

static struct check {
	enum mu_failure failure; /* of a run, after which it is due */
	check_fn *run;
	const char *title;
	int64_t due_usec; /* 0: it has passed */
	char fault[MU_ERR_TEXT + 64];
} checks[] = {
    /* An earlier agent may have found a fault, and cannot have stored it in a spool that is full. So the checks that the
     * agent's start-up does not cover are due at once. */
    {.failure = MU_FAILURE_SPOOL,
     .run = check_spool,
     .title = "Cannot write to the spool directory",
     .due_usec = AT_START},
    {.failure = MU_FAILURE_CONFINEMENT, .run = check_cgroups, .title = "Cannot create cgroups"},
    {.failure = MU_FAILURE_CONFINEMENT,
     .run = agent_private_check,
     .title = "Cannot write to BasePath",
     .due_usec = AT_START},
    {.failure = MU_FAILURE_PLUGIN_LOAD,
     .run = plugin_host_check,
     .title = "Cannot load a required SPANK plugin"},
};

enum { CHECKS = sizeof checks / sizeof *checks };

void self_check_soon(enum mu_failure failure)
{
	for (struct check *c = checks; c < checks + CHECKS; c++)
		if (c->failure == failure && !c->due_usec)
			c->due_usec = exe_boot_usec();
}

static void note_failed_runs(struct agent *a)
{
	for (struct agent_attempt *t = a->attempt; t; t = t->next) {
		if (t->record->failure == t->checked_failure)
			continue;
		t->checked_failure = t->record->failure;
		self_check_soon(t->record->failure);
	}
}

/* True if it has begun or ceased to fail. */
static bool run_check(const struct agent *a, struct check *c)
{
	struct mu_err err = {0};
	bool had_failed = c->fault[0];
	int code = c->run(a, &err);

	if (code == MU_EBUSY) {
		c->due_usec = exe_boot_usec() + LOADING_USEC;
		return false;
	}
	c->due_usec = code ? exe_boot_usec() + REPEAT_USEC : 0;
	if (had_failed == (code != 0))
		return false;
	if (code) {
		(void)snprintf(c->fault, sizeof c->fault, "%s: %s", c->title, err.text);
		diag_error("%s; the node takes no jobs until this works", c->fault);
	} else {
		diag_info("this fault has gone: %s", c->fault);
		c->fault[0] = 0;
	}
	return true;
}

bool self_check_turn(struct agent *a)
{
	bool has_changed = false;

	note_failed_runs(a);
	int64_t now = exe_boot_usec();

	for (struct check *c = checks; c < checks + CHECKS; c++)
		if (c->due_usec && c->due_usec <= now && run_check(a, c))
			has_changed = true;
	return has_changed;
}

int64_t self_check_due(void)
{
	int64_t due = INT64_MAX;

	for (const struct check *c = checks; c < checks + CHECKS; c++)
		if (c->due_usec && c->due_usec < due)
			due = c->due_usec;
	return due;
}

const char *self_check_fault(void)
{
	for (const struct check *c = checks; c < checks + CHECKS; c++)
		if (c->fault[0])
			return c->fault;
	return NULL;
}
