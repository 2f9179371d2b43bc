/* exec/agent/watchdog/watchdog.c: see watchdog.h. */
#include "exec/agent/watchdog/watchdog.h"

#include <dirent.h>
#include <fcntl.h>
#include <pthread.h>
#include <string.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/stat.h>

#include "exec/agent/runtime/checked_file.h"
#include "exec/agent/watchdog/lease_file.h"
#include "exec/agent/watchdog/probe.h"
#include "exec/cgroup/cgroup.h"
#include "exec/common/spool.h"
#include "exec/run/machine.h"
#include "log/os/clock.h"
#include "log/os/diag.h"
#include "log/os/fds.h"
#include "proto/base/compare.h"
#include "proto/value/freeze_rule.h"

#define USEC INT64_C(1000000)

enum {
	TICK_MAX_MSEC = 1000,
	ROUND_MAX_USEC = 5 * USEC,
	GRACE_USEC =
	    5 * USEC /* for a step daemon to start its tasks, and for an agent to take up the lease */
};

struct watchdog {
	struct lease_file file;
	char **words;
};

bool watchdog_guards(const Mu__AttemptRecord *record)
{
	const Mu__AttemptOrder *order = record->order;

	return order && order->spec && (order->spec->batch || order->het_offset) && !order->never_frozen &&
	       record->phase <= RUN_PHASE(STOPPING);
}

static void sleep_one_tick(const struct watchdog *w)
{
	int64_t msec = mu_freeze_round_usec(w->file.lease->timeout_sec * USEC) / 4000;

	clock_sleep_msec(msec ? (unsigned)MIN(msec, TICK_MAX_MSEC) : TICK_MAX_MSEC);
}

static enum mu_lease judge(const struct watchdog *w, int64_t since_usec)
{
	int64_t timeout_usec = w->file.lease->timeout_sec * USEC;

	if (since_usec == LEASE_FROZEN)
		return MU_LEASE_EXPIRED;
	return timeout_usec ? mu_freeze_lease(timeout_usec, exe_boot_usec() - since_usec) : MU_LEASE_FRESH;
}

/* ---- evidence ---- */

static void ask_once(const struct watchdog *w, const struct probe_targets *targets)
{
	int64_t asked_usec = exe_boot_usec();
	int64_t wait_usec = MIN(mu_freeze_round_usec(w->file.lease->timeout_sec * USEC), ROUND_MAX_USEC);

	if (probe_finds_outage(targets, clock_mono_usec() + wait_usec) &&
	    judge(w, w->file.lease->since_usec) != MU_LEASE_EXPIRED)
		lease_renew(w->file.lease, asked_usec);
}

/* A thread of its own, because the name service must not delay a freeze. */
static void *gather_evidence(void *arg)
{
	const struct watchdog *w = arg;
	int64_t next_look_up_usec = 0, next_retry_usec = 0;
	uint32_t known_writes = 0;
	bool knows_all = true;

	for (;; sleep_one_tick(w)) {
		MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
		uint32_t writes = w->file.lease->writes;
		int64_t timeout_usec = w->file.lease->timeout_sec * USEC;
		struct probe_targets targets = {w->words[WATCHDOG_NODE],
						lease_read_witnesses(w->file.lease, &arena)};
		bool needs_evidence = judge(w, w->file.lease->since_usec) == MU_LEASE_NEEDS_EVIDENCE;

		if (!targets.witnesses)
			continue;
		/* The sample of a large cluster changes with every node that comes or goes. */
		bool may_wait =
		    targets.witnesses->is_sample && !needs_evidence && exe_boot_usec() < next_look_up_usec;

		if (writes != known_writes && !may_wait) {
			knows_all = probe_look_up(&targets, PROBE_ALL_NAMES);
			known_writes = writes;
			next_look_up_usec = exe_boot_usec() + timeout_usec;
		} else if (!knows_all && exe_boot_usec() >= next_retry_usec) {
			knows_all = probe_look_up(&targets, PROBE_MISSING_NAMES);
			next_retry_usec = exe_boot_usec() + mu_freeze_round_usec(timeout_usec);
		}
		if (needs_evidence)
			ask_once(w, &targets);
	}
	return NULL;
}

/* ---- runs ---- */

typedef unsigned (*run_visit)(int dir, const struct exe_cgroup_host *host, const Mu__AttemptRecord *record);

/* Returns the sum of VISIT over the guarded runs. */
static unsigned visit_runs(const struct watchdog *w, run_visit visit)
{
	DIR *spool = opendir(w->words[WATCHDOG_SPOOL]);
	unsigned sum = 0;

	for (struct dirent *e; spool && (e = readdir(spool));) {
		if (!mu_starts_with(e->d_name, "job_"))
			continue;
		MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
		MU_CLEANUP(fds_close)
		int dir = openat(dirfd(spool), e->d_name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
		const Mu__AttemptRecord *record =
		    checked_file_read(dir, "attempt", &mu__attempt_record__descriptor, false, &arena);
		struct exe_cgroup_host host;

		if (record && record->cgroup && watchdog_guards(record) &&
		    exe_cgroup_probe_for(record->cgroup, &host, NULL) == 0)
			sum += visit(dir, &host, record);
	}
	if (spool)
		closedir(spool);
	return sum;
}

static unsigned count_processes(int dir, const struct exe_cgroup_host *host, const Mu__AttemptRecord *record)
{
	(void)dir;
	return exe_cgroup_each(host, record->cgroup, NULL, NULL);
}

/* A run that is being ended will never go on, and under cgroup v1 it could not die while it is frozen. */
static unsigned stop_run(int dir, const struct exe_cgroup_host *host, const Mu__AttemptRecord *record)
{
	if (record->ending)
		(void)exe_cgroup_kill_once(host, record->cgroup);
	else
		(void)exe_cgroup_freeze(host, record->cgroup, true, NULL);
	(void)mknodat(dir, EXE_SPOOL_FROZEN, S_IFREG | 0644, 0);
	return 0;
}

/* It is repeated at every tick, because any SIGCONT undoes it on a node without cgroups. The agent thaws only after it
 * has replaced LEASE_FROZEN and then found the lock free. */
static void freeze_runs(const struct watchdog *w)
{
	(void)lease_file_lock(&w->file, LEASE_LOCK_FREEZING);
	if (w->file.lease->since_usec == LEASE_FROZEN) {
		w->file.lease->needs_thaw = true;
		(void)visit_runs(w, stop_run);
	}
	lease_file_unlock(&w->file, LEASE_LOCK_FREEZING);
}

/* ---- the loop ---- */

static bool spool_has_agent(const struct watchdog *w)
{
	MU_CLEANUP(fds_close) int spool = open(w->words[WATCHDOG_SPOOL], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	MU_CLEANUP(fds_close) int lock = openat(spool, EXE_SPOOL_AGENT_LOCK, O_RDONLY | O_CLOEXEC);

	return lock >= 0 && flock(lock, LOCK_SH | LOCK_NB);
}

/* When an agent last had the lease file, and when the spool was last without another agent. */
struct sightings {
	int64_t agent_usec, no_other_usec;
};

/* An agent that does not use this lease file, as one of an earlier release, would never thaw the runs. */
static bool is_needed(const struct watchdog *w, struct sightings *last)
{
	int64_t now_usec = exe_boot_usec();

	if (lease_file_is_locked(&w->file, LEASE_LOCK_AGENT, NULL)) {
		*last = (struct sightings){now_usec, now_usec};
		return true;
	}
	if (!spool_has_agent(w))
		last->no_other_usec = now_usec;
	if (now_usec - last->no_other_usec >= GRACE_USEC)
		return false;
	return now_usec - last->agent_usec < GRACE_USEC || visit_runs(w, count_processes);
}

int watchdog_run(char **words, int count)
{
	static struct watchdog w;
	struct sightings last = {exe_boot_usec(), exe_boot_usec()};
	pthread_t thread;

	if (count != WATCHDOG_WORDS)
		diag_fatal("--" WATCHDOG_OPTION " is only for muster-agent");
	(void)prctl(PR_SET_NAME, "muster-watchdog");
	w.words = words;
	if (lease_file_open(words[WATCHDOG_LEASE_FILE], &w.file) ||
	    !lease_file_lock(&w.file, LEASE_LOCK_WATCHDOG))
		return 1;
	for (bool has_thread = false; is_needed(&w, &last); sleep_one_tick(&w)) {
		int64_t since_usec = w.file.lease->since_usec;

		has_thread = has_thread || pthread_create(&thread, NULL, gather_evidence, &w) == 0;
		if (judge(&w, since_usec) == MU_LEASE_EXPIRED &&
		    atomic_compare_exchange_strong(&w.file.lease->since_usec, &since_usec, LEASE_FROZEN))
			freeze_runs(&w);
	}
	_exit(0); /* The other thread may be in the name service. */
}
