/* exec/agent/agent_reload.c: see agent_reload.h. */
#include "exec/agent/agent_reload.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <unistd.h>

#include "exec/agent/agent_config.h"
#include "exec/agent/config_changes.h"
#include "exec/agent/launch/agent_launch.h"
#include "exec/agent/launch/agent_private.h"
#include "exec/agent/runtime/attempt_record.h"
#include "log/os/clock.h"
#include "log/os/diag.h"
#include "log/os/files.h"
#include "log/os/offload.h"
#include "proto/base/hash.h"
#include "proto/value/units.h"

enum { FILE_BYTES_MAX = 1 << 20, READ_WAIT_MSEC = 100, HOLD_USEC = 10000000 };

static const char RELOADED_VARIABLE[] = "MUSTER_AGENT_RELOADED";
static const char BY_SIGNAL[] = "1", BY_CLUSTER[] = "cluster"; /* its values */

static int digest_at_start;
static char work_dir[PATH_MAX];
static const char *restart_cause; /* NULL: the agent is not to start again */

/* Positions of reconfigurations: the latest, the one whose files are being read, and the last that was dealt with. */
static uint64_t latest_pos, reading_pos, done_pos;
static int64_t hold_until_usec;

/* Of the files that an agent reads only when it starts. The parser's hash covers all but one. */
static int digest_of_files(const struct agent *a)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	int dir_len = (int)(strrchr(a->conf_path, '/') - a->conf_path);
	struct mu_hash hash;

	(void)files_read(AT_FDCWD, mu_arena_printf(&arena, "%.*s/job_container.conf", dir_len, a->conf_path),
			 0, FILE_BYTES_MAX, &bytes);
	mu_buf_add(&bytes, a->config->source_hash.data, a->config->source_hash.len);
	mu_hash_bytes(bytes.data, bytes.len, &hash);
	return (int)(mu_get_be32(hash.b) & INT_MAX);
}

int agent_reload_request(struct agent *a, const char *pid_text)
{
	struct mu_err err = {0};
	int64_t pid = 0;

	if (mu_number_parse("--reload", pid_text, 1, INT_MAX, &pid, &err))
		diag_fatal("--reload needs the process ID of the running agent, not \"%.40s\"", pid_text);
	if (agent_config_check(a, &err) || agent_private_read(a, a->config, &a->private, &err)) {
		(void)kill((pid_t)pid, SIGHUP); /* The log file is reopened in any case. */
		diag_error("the configuration is not applied: %s", err.text);
		return 1;
	}
	if (sigqueue((pid_t)pid, SIGHUP, (union sigval){.sival_int = digest_of_files(a)}))
		diag_fatal("cannot signal process %d: %s", (int)pid, strerror(errno));
	return 0;
}

void agent_reload_prepare(struct agent *a)
{
	const char *cause = getenv(RELOADED_VARIABLE);

	if (cause) {
		a->clean = a->reports_boot = false;
		a->config_wanted =
		    strcmp(cause, BY_CLUSTER) == 0; /* The node's slurm.conf may be out of date. */
	}
	(void)unsetenv(RELOADED_VARIABLE);
	digest_at_start = digest_of_files(a);
	if (!getcwd(work_dir, sizeof work_dir))
		(void)snprintf(work_dir, sizeof work_dir, "/");
}

static void stop_for_restart(struct agent *a, const char *cause)
{
	/* A run keeps the settings with which it began. */
	for (struct agent_attempt *t = a->attempt; t; t = t->next)
		if (!t->discarded && run_is_running(t->record)) {
			agent_private_record(a, t);
			agent_attempt_save(t, false);
		}
	restart_cause = cause;
	a->stop = true;
}

void agent_reload_follow(struct agent *a, uint64_t config_pos)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf changed = {0};
	struct offload call = {
	    .work = config_changes_find, .name = a->conf_path, .data = a, .wait_msec = READ_WAIT_MSEC};
	struct mu_err err = {0};

	if (config_pos)
		latest_pos = config_pos;
	/* A configless node first has to fetch the files. */
	if (latest_pos == done_pos || a->config_wanted || a->stop)
		return;
	if (reading_pos == done_pos) {
		reading_pos = latest_pos;
		hold_until_usec = clock_mono_usec() + HOLD_USEC;
	}
	int rc = offload_call(&call, &changed, &err);

	if (rc == MU_EBUSY)
		return;
	done_pos = reading_pos;
	if (done_pos == latest_pos)
		hold_until_usec = 0;
	if (rc) {
		diag_error("the agent keeps its settings: %s", err.text);
	} else if (changed.len) {
		diag_info("starting again to apply the new%s", (char *)changed.data);
		stop_for_restart(a, BY_CLUSTER);
	}
}

bool agent_reload_holds_starts(void)
{
	return restart_cause || clock_mono_usec() < hold_until_usec;
}

void agent_reload_take_signal(struct agent *a, const struct signalfd_siginfo *info)
{
	if (info->ssi_code != SI_QUEUE || info->ssi_int == digest_at_start || a->stop)
		return;
	diag_info("the configuration files have changed; starting again");
	stop_for_restart(a, BY_SIGNAL);
}

void agent_reload_cancel(void)
{
	restart_cause = NULL;
}

void agent_reload_finish(char **argv)
{
	/* NOLINTNEXTLINE(performance-no-int-to-ptr) */
	const char *program = (const char *)getauxval(AT_EXECFN);
	sigset_t stop_signals;

	if (!restart_cause)
		return;
	diag_flush();
	/* The others stay blocked until the new program takes them, since SIGHUP would end it. */
	(void)sigemptyset(&stop_signals);
	(void)sigaddset(&stop_signals, SIGTERM);
	(void)sigaddset(&stop_signals, SIGINT);
	(void)sigprocmask(SIG_UNBLOCK, &stop_signals, NULL);
	if (chdir(work_dir) == 0 && setenv(RELOADED_VARIABLE, restart_cause, 1) == 0)
		execv(program, argv);
	diag_fatal("cannot start %s again in %s: %s", program, work_dir, strerror(errno));
}
