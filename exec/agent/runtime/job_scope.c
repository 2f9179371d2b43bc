/* exec/agent/runtime/job_scope.c: the systemd scope of a node's jobs. It uses systemd's own commands, which
 * work without a D-Bus daemon and add no library to hosts that do not run systemd. */
#include "exec/agent/runtime/job_scope.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "exec/cgroup/cgroup_scope.h"
#include "log/os/clock.h"
#include "log/os/diag.h"
#include "log/os/files.h"
#include "log/os/spawn.h"
#include "proto/config/conf.h"

enum { UNIT_NAME = 160, OUTPUT_BYTES = 256, RETRY_MSEC = 100, START_TRIES = 20 };
/* A try blocks the agent, so the pause after a failed one is at least PAUSE_FACTOR times as long as it took. */
enum { PAUSE_USEC = 60000000, PAUSE_FACTOR = 10 };
#define STARTED "scope started"
#define AGENT_UNIT "muster-agent.service"

/* Runs ARGV until it closes its output, and returns the last line of that. The agent's loop reaps it. */
static int run(char *const argv[], int64_t deadline_usec, char ret_line[OUTPUT_BYTES], struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf output = {0};
	struct spawn s = {.argv = argv,
			  .dir = "/",
			  .fd = {SPAWN_NULL, SPAWN_OUTPUT, SPAWN_OUTPUT},
			  .isolation = SPAWN_SESSION,
			  .limit_msec = (unsigned)clock_left_msec(deadline_usec) + 1};
	int error = -spawn_run(&s, &output, NULL);
	char *text = (char *)output.data;

	if (error)
		return mu_fail(err, MU_EIO, "%s: %s", argv[0],
			       error == ETIMEDOUT ? "no answer within SystemdTimeout" : strerror(error));
	text[output.len - (output.len && text[output.len - 1] == '\n')] = 0;
	const char *last = strrchr(text, '\n');
	snprintf(ret_line, OUTPUT_BYTES, "%.*s", OUTPUT_BYTES - 1, last ? last + 1 : text);
	return 0;
}

/* The value is empty if this systemd has no such property. */
static int show(char *unit, char *property, int64_t deadline_usec, char ret[OUTPUT_BYTES], struct mu_err *err)
{
	char *argv[] = {"systemctl", "show", "--property", property, "--value", unit, NULL};
	return run(argv, deadline_usec, ret, err);
}

/* systemd-run moves itself into the new scope and then executes the command, which stays there. */
static int try_start(char *unit, char *description, bool has_oom_policy, int64_t deadline_usec,
		     struct mu_err *err)
{
	static char keep_alive[] = "echo " STARTED "; exec sleep infinity >/dev/null 2>&1";
	static char before_agent[] = "--property=Before=" AGENT_UNIT;
	/* The order matters at shutdown. The agent stops first, so that jobs are requeued as after a node
	 * failure and not recorded as killed by SIGTERM. File systems are unmounted last. */
	char *argv[] = {"systemd-run",
			"--scope",
			"--quiet",
			"--collect",
			"--unit",
			unit,
			"--description",
			description,
			"--property=Delegate=yes",
			"--property=TasksMax=infinity",
			before_agent,
			"--property=After=remote-fs.target",
			has_oom_policy ? "--property=OOMPolicy=continue" : "--",
			"/bin/sh",
			"-c",
			keep_alive,
			NULL};
	char line[OUTPUT_BYTES];
	int code = run(argv, deadline_usec, line, err);
	if (code == 0 && strcmp(line, STARTED) != 0)
		code = mu_fail(err, MU_EEXIST, "systemd-run: %s", line);
	return code;
}

/* The name stays taken for a moment after a scope has lost its last process, and for good if the scope has failed. */
static int start_scope(char *unit, char *description, int64_t deadline_usec, struct mu_err *err)
{
	char *reset[] = {"systemctl", "reset-failed", unit, NULL};
	char policy[OUTPUT_BYTES], ignored[OUTPUT_BYTES];
	/* Older versions, such as 249, refuse OOMPolicy for a scope, and never stop one after an OOM kill. */
	if (show("init.scope", "OOMPolicy", deadline_usec, policy, err))
		return MU_EIO;
	for (int tries = 1;; tries++) {
		int code = try_start(unit, description, policy[0] != 0, deadline_usec, err);
		if (code != MU_EEXIST || tries == START_TRIES || clock_left_msec(deadline_usec) <= RETRY_MSEC)
			return code;
		(void)run(reset, deadline_usec, ignored, NULL);
		clock_sleep_msec(RETRY_MSEC);
	}
}

static bool stops_at_oom(const char *policy)
{
	return strcmp(policy, "stop") == 0 || strcmp(policy, "kill") == 0;
}

/* systemctl set-property cannot change these settings of a running scope. systemd removes the file with the scope. */
static void repair_scope(const char *unit, bool has_oom_policy, int64_t deadline_usec)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	char *reload[] = {"systemctl", "daemon-reload", NULL};
	char path[EXE_CGROUP_FILE], line[OUTPUT_BYTES];
	struct mu_err err = {0};
	snprintf(path, sizeof path, "/run/systemd/transient/%.200s.d/90-muster.conf", unit);
	mu_buf_str(&text, "[Unit]\nBefore=" AGENT_UNIT "\n");
	if (has_oom_policy)
		mu_buf_str(&text, "[Scope]\nOOMPolicy=continue\n");
	(void)files_make_parents(path);
	int error = -files_replace(path, 0644, (struct mu_view){text.data, text.len});
	if (error)
		diag_error("cannot write %s: %s", path, strerror(error));
	else if (run(reload, deadline_usec, line, &err))
		diag_error("cannot reload systemd for %s: %s", path, err.text);
	else
		diag_info("wrote %s and reloaded systemd, to correct the settings of that scope", path);
}

/* Slurm or an earlier release may have started UNIT with other settings. Fails if an OOM kill would stop it. */
static int check_scope(char *unit, bool may_repair, int64_t deadline_usec, struct mu_err *err)
{
	char policy[OUTPUT_BYTES], before[OUTPUT_BYTES];
	if (show(unit, "OOMPolicy", deadline_usec, policy, err) ||
	    show(unit, "Before", deadline_usec, before, err))
		return MU_EIO;
	if (may_repair && (stops_at_oom(policy) || !strstr(before, AGENT_UNIT))) {
		repair_scope(unit, policy[0] != 0, deadline_usec);
		if (show(unit, "OOMPolicy", deadline_usec, policy, err))
			return MU_EIO;
	}
	if (!stops_at_oom(policy))
		return 0;
	return mu_fail(
	    err, MU_EIO,
	    "the scope has OOMPolicy=%s, so one job that exceeds its memory would end all jobs in it; "
	    "remove that setting (see systemctl cat %s), or stop the scope when it has no jobs",
	    policy, unit);
}

/* Sets SCOPE's paths if UNIT is running. 0, MU_ENOENT if it is not, or MU_EIO. */
static int adopt_scope(struct job_scope *scope, char *unit, int64_t deadline_usec, struct mu_err *err)
{
	char line[OUTPUT_BYTES], leaf[EXE_CGROUP_PATH];
	int code = show(unit, "ControlGroup", deadline_usec, line, err);
	if (code)
		return code;
	if (line[0] && line[0] != '/')
		return mu_fail(err, MU_EIO, "systemctl: %s", line);
	if (!line[0])
		return mu_fail(err, MU_ENOENT, "the scope is not running");
	const char *path = line + 1;
	snprintf(leaf, sizeof leaf, "%s/%.300s.stepd", path, scope->root_path);
	if (!exe_scope_has_process(path) && !exe_scope_has_process(leaf))
		return mu_fail(err, MU_ENOENT, "cgroup %s has no process", line);
	code = check_scope(unit, true, deadline_usec, err);
	if (!code)
		code = exe_scope_make_leaf(path, leaf, err);
	if (code)
		return code;
	snprintf(scope->daemon_path, sizeof scope->daemon_path, "%s", leaf);
	snprintf(scope->node_path, sizeof scope->node_path, "%s/%.300s", path, scope->root_path);
	return 0;
}

static int find_or_start(struct job_scope *scope, char *unit, int64_t deadline_usec, struct mu_err *err)
{
	int code = adopt_scope(scope, unit, deadline_usec, err);
	if (code != MU_ENOENT)
		return code;
	code = start_scope(unit, "Muster jobs and step daemons", deadline_usec, err);
	return code ? code : adopt_scope(scope, unit, deadline_usec, err);
}

static void escape_for_unit(char *name)
{
	for (char *p = name; *p; p++)
		if (!isalnum((unsigned char)*p) && !strchr("-_.", *p))
			*p = ':';
}

int job_scope_open(struct job_scope *scope, const Mu__Config *config, const char *cluster, const char *node,
		   struct mu_err *err)
{
	char unit[UNIT_NAME];
	struct mu_err cause = {0};
	snprintf(scope->root_path, sizeof scope->root_path, "muster_%s/%s", cluster, node);
	memcpy(scope->node_path, scope->root_path, sizeof scope->node_path);
	scope->daemon_path[0] = 0;
	/* sd_booted(3) documents this test. */
	if (access("/run/systemd/system", F_OK) || mu_conf_IgnoreSystemd(config))
		return 0;
	snprintf(unit, sizeof unit, "muster-jobs-%.40s-%.64s.scope", cluster, node);
	escape_for_unit(unit);
	int64_t timeout_msec = mu_conf_SystemdTimeout(config);
	if (find_or_start(scope, unit, clock_mono_usec() + timeout_msec * 1000, &cause) == 0) {
		diag_info("jobs run in the systemd scope %s", unit);
		return 0;
	}
	if (!mu_conf_IgnoreSystemdOnFailure(config))
		return mu_fail(err, MU_EIO,
			       "cannot start %s: %s; to run without it, set IgnoreSystemdOnFailure=yes in "
			       "cgroup.conf",
			       unit, cause.text);
	diag_error("cannot start %s: %s; job cgroups are created without systemd instead", unit, cause.text);
	return 0;
}

void job_scope_open_marked(struct job_scope *scope, const char *cluster, const char *node)
{
	snprintf(scope->root_path, sizeof scope->root_path, "muster_%s/%s", cluster, node);
	snprintf(scope->node_path, sizeof scope->node_path, "/muster_%s/%s", cluster, node);
	scope->daemon_path[0] = 0;
}

bool job_scope_is_stopped(const struct job_scope *scope)
{
	return scope->daemon_path[0] && !exe_scope_has_process(scope->daemon_path);
}

void job_scope_name_slurm(struct job_scope *scope, const struct exe_cgroup_host *host, const char *cluster,
			  const char *node, bool emulated)
{
	char name[UNIT_NAME] = "";
	const char *separator = emulated ? "_" : "";
	if (emulated)
		snprintf(name, sizeof name, "%.64s.%.40s", node, cluster);
	escape_for_unit(name);
	if (host->kind == EXE_CGROUP_V1)
		snprintf(scope->slurm_path, sizeof scope->slurm_path, "slurm%s%s", separator, name);
	else
		snprintf(scope->slurm_path, sizeof scope->slurm_path, "system.slice/%s%sslurmstepd.scope",
			 name, separator);
}

/* systemd removes a scope that has no process. */
static bool slurm_scope_is_usable(const struct job_scope *scope, const struct exe_cgroup_host *host)
{
	char events[OUTPUT_BYTES];
	if (exe__cgroup_read(host->mount[EXE_FREEZER], scope->slurm_path, "cgroup.events", events,
			     sizeof events))
		return false;
	return !scope->daemon_path[0] || strstr(events, "populated 1");
}

/* The process that keeps the scope alive goes where Slurm has its own, because exporters skip that cgroup. */
static int start_slurm_scope(struct job_scope *scope, const struct exe_cgroup_host *host,
			     const Mu__Config *config, struct mu_err *err)
{
	char leaf[EXE_CGROUP_FILE], *unit = strrchr(scope->slurm_path, '/') + 1;
	int64_t deadline_usec = clock_mono_usec() + mu_conf_SystemdTimeout(config) * 1000;
	int code = 0;
	if (!slurm_scope_is_usable(scope, host)) {
		exe_cgroup_prune(host, scope->slurm_path); /* It may have been made without systemd. */
		code = start_scope(unit, "Muster jobs", deadline_usec, err);
	}
	if (!code) /* A repair that did not help is not repeated, because it reloads systemd. */
		code = check_scope(unit, !scope->slurm_retry_usec, deadline_usec, err);
	snprintf(leaf, sizeof leaf, "%s/system", scope->slurm_path);
	return code ? code : exe_scope_make_leaf(scope->slurm_path, leaf, err);
}

static int make_slurm_path(struct job_scope *scope, const struct exe_cgroup_host *host,
			   const Mu__Config *config, struct mu_err *err)
{
	if (host->kind == EXE_CGROUP_V1)
		return exe_cgroup_make(host, scope->slurm_path, &(struct exe_cgroup_limits){0}, err);
	int code = scope->daemon_path[0] ? start_slurm_scope(scope, host, config, err) : 0;
	return code ? code : exe_cgroup_make_delegated(host, scope->slurm_path, err);
}

bool job_scope_slurm_has_failed(const struct job_scope *scope)
{
	return clock_mono_usec() < scope->slurm_retry_usec;
}

bool job_scope_open_slurm(struct job_scope *scope, const struct exe_cgroup_host *host,
			  const Mu__Config *config)
{
	struct mu_err err = {0};
	if (job_scope_slurm_has_failed(scope))
		return false;
	if (scope->slurm_is_open && (host->kind == EXE_CGROUP_V1 || slurm_scope_is_usable(scope, host)))
		return true;
	int64_t began_usec = clock_mono_usec();
	scope->slurm_is_open = make_slurm_path(scope, host, config, &err) == 0;
	scope->slurm_retry_usec = 0;
	if (scope->slurm_is_open)
		return true;
	int64_t now_usec = clock_mono_usec();
	scope->slurm_retry_usec = now_usec + MAX(PAUSE_USEC, (now_usec - began_usec) * PAUSE_FACTOR);
	diag_error(
	    "cannot set up cgroup %s: %s; meanwhile new jobs run below %s, where exporters do not find them",
	    scope->slurm_path, err.text, scope->node_path);
	return false;
}

/* Removes the node's cgroup PATH and that of its cluster, if they are empty. */
static void prune_node(const struct exe_cgroup_host *host, const char *path)
{
	char parent[EXE_CGROUP_PATH];
	exe_cgroup_prune(host, path);
	snprintf(parent, sizeof parent, "%.*s", (int)(strrchr(path, '/') - path), path);
	exe_cgroup_prune(host, parent);
}

void job_scope_close(const struct job_scope *scope, const struct exe_cgroup_host *host)
{
	prune_node(host, scope->root_path);
	if (!scope->daemon_path[0])
		return;
	prune_node(host, scope->node_path);
	exe_scope_terminate(scope->daemon_path);
}
