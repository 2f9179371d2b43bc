/* exec/agent/watchdog/keeper.c: see keeper.h. */
#include "exec/agent/watchdog/keeper.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "exec/agent/runtime/client.h"
#include "exec/agent/watchdog/lease_file.h"
#include "exec/agent/watchdog/watchdog.h"
#include "exec/common/spool.h"
#include "log/os/diag.h"
#include "log/os/spawn.h"
#include "proto/config/conf_fields.h"
#include "proto/value/freeze_rule.h"

#define USEC INT64_C(1000000)

static struct {
	struct lease_file file;
	char path[sizeof((struct agent *)0)->run_dir + sizeof((struct agent *)0)->node + 32];
	uint64_t witnesses_hash;
	int64_t asked_usec;	 /* the last request on the poll link */
	int64_t owed_usec;	 /* a registration that is sent after this is owed; 0: none */
	int64_t next_check_usec; /* of the watchdog's process */
	int64_t registered_usec;
	int start_error;
	bool has_seen_freeze;
} keeper;

bool keeper_is_open(void)
{
	return keeper.file.lease != NULL;
}

void keeper_open(const struct agent *a)
{
	(void)snprintf(keeper.path, sizeof keeper.path, "%s/agent.%s.lease", a->run_dir, a->node);
	int code = lease_file_open(keeper.path, &keeper.file);

	if (code) {
		diag_error("%s: %s; if this node is lost, its jobs wait until it is fenced", keeper.path,
			   strerror(-code));
		return;
	}
	struct lease *lease = keeper.file.lease;

	(void)lease_file_lock(&keeper.file, LEASE_LOCK_AGENT);
	if (MAX(lease->since_usec, lease->contact_usec) > exe_boot_usec()) /* It is of an earlier boot. */
		lease->since_usec = lease->contact_usec = 0;
}

void keeper_close(const struct agent *a)
{
	pid_t pid = 0;

	if (!keeper_is_open() || a->attempt)
		return;
	if (lease_file_is_locked(&keeper.file, LEASE_LOCK_WATCHDOG, &pid) && pid > 0)
		(void)kill(pid, SIGKILL);
	(void)unlink(keeper.path);
}

bool keeper_is_frozen(const struct agent_attempt *t)
{
	const struct lease *lease = keeper.file.lease;

	return lease && (lease->since_usec == LEASE_FROZEN || lease->needs_thaw) &&
	       watchdog_guards(t->record);
}

/* ---- the lease ---- */

void keeper_ask_poll(Mu__PollAsk *poll)
{
	keeper.asked_usec = exe_boot_usec();
	if (!keeper_is_open())
		return;
	int64_t round_msec = mu_freeze_round_usec(keeper.file.lease->timeout_sec * USEC) / 1000;

	poll->has_witnesses_hash = true;
	poll->witnesses_hash = keeper.witnesses_hash;
	if (round_msec)
		poll->wait_msec = (uint32_t)MIN(poll->wait_msec, round_msec);
}

void keeper_ask_register(void)
{
	keeper.asked_usec = exe_boot_usec();
}

void keeper_registered(void)
{
	keeper.registered_usec = keeper.asked_usec;
	if (keeper.asked_usec > keeper.owed_usec)
		keeper.owed_usec = 0;
}

/* Only orders that follow a new registration show that a run has no successor. */
static void note_freeze(void)
{
	if (keeper.file.lease->since_usec != LEASE_FROZEN || keeper.has_seen_freeze)
		return;
	keeper.has_seen_freeze = true;
	keeper.owed_usec = exe_boot_usec();
	diag_error("this node has lost contact with the controllers; jobs that can be requeued are frozen");
}

/* Whether or not a watchdog has asked: the witnesses of a large cluster are too few to show the controllers an outage. */
static void note_lost_contact(void)
{
	const struct lease *lease = keeper.file.lease;
	int64_t age_usec = exe_boot_usec() - MAX(lease->contact_usec, keeper.registered_usec);

	if (lease->timeout_sec && mu_freeze_has_lost_contact(lease->timeout_sec * USEC, age_usec))
		keeper.owed_usec = exe_boot_usec();
}

/* After a move of the controllers, either the cluster's list of them or the node's can be out of date. */
static void store_witnesses(const struct agent *a, Mu__Witnesses list)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	list.controllers =
	    mu_arena_printf(&arena, "%s,%s", list.controllers ? list.controllers : "", a->controllers);
	lease_write_witnesses(keeper.file.lease, &list);
	keeper.witnesses_hash = list.hash;
}

static void follow_order(const struct agent *a, const Mu__WatchdogOrder *order)
{
	struct lease *lease = keeper.file.lease;
	int64_t timeout_usec = order->timeout_sec * USEC, age_usec = exe_boot_usec() - keeper.asked_usec;
	bool is_fresh = !timeout_usec || mu_freeze_lease(timeout_usec, age_usec) != MU_LEASE_EXPIRED;

	if (order->witnesses)
		store_witnesses(a, *order->witnesses);
	if (order->renews_lease) {
		note_lost_contact();
		lease->contact_usec = keeper.asked_usec;
		lease_renew(lease, keeper.asked_usec);
	}
	lease->timeout_sec = order->timeout_sec;
	if (order->renews_lease && is_fresh && keeper.has_seen_freeze && !keeper.owed_usec) {
		lease->since_usec = keeper.asked_usec;
		keeper.has_seen_freeze = false;
	}
}

void keeper_polled(struct agent *a, const Mu__Reply *reply)
{
	if (!keeper_is_open())
		return;
	const Mu__OrderSet *set = reply->answer_case == MU__REPLY__ANSWER_ORDERS ? reply->orders : NULL;
	bool is_current = set && a->registered && !set->register_ && set->pos >= a->register_pos;
	const Mu__WatchdogOrder none = {.renews_lease =
					    true}; /* These controllers do not rely on a freeze. */

	note_freeze();
	if (is_current)
		follow_order(a, reply->watchdog ? reply->watchdog : &none);
	if (keeper.owed_usec)
		a->register_wanted = a->register_ordered = true;
}

void keeper_answer_contact(const struct agent *a, struct agent_client *c, struct mu_view node)
{
	bool is_meant = node.len == strlen(a->node) && memcmp(node.data, a->node, node.len) == 0;
	const struct lease *lease = keeper.file.lease;
	uint32_t told_sec = lease ? lease->timeout_sec : 0;
	int64_t timeout_usec = (told_sec ? told_sec : mu_config_slurmd_timeout_sec(a->live)) * USEC;

	if (!is_meant || !lease || !timeout_usec ||
	    !mu_freeze_has_lost_contact(timeout_usec, exe_boot_usec() - lease->contact_usec)) {
		agent_refuse(c, MU_EINVAL, false, "That node has not lost the controllers");
		return;
	}
	keeper.owed_usec = exe_boot_usec();
	stream_put(&c->out, STREAM_GRANTED, 0, NULL, 0);
	agent_client_flush(c);
}

/* ---- the turn ---- */

static void thaw_run(struct agent *a, struct agent_attempt *t)
{
	char marker[sizeof t->name + sizeof EXE_SPOOL_FROZEN];
	struct mu_err err = {0};

	if (t->record->ending || t->discarded || t->order->phase == MU__PHASE__PHASE_END) {
		(void)exe_cgroup_kill_once(&a->host, t->cgroup);
		return;
	}
	(void)snprintf(marker, sizeof marker, "%s/" EXE_SPOOL_FROZEN, t->name);
	(void)unlinkat(a->spool_dir, marker, 0);
	if (t->record->suspended)
		return;
	if (exe_cgroup_freeze(&a->host, t->cgroup, false, &err))
		diag_error("job %u: %s", t->order->job, err.text);
	else
		diag_info("job %u run %u: thawed", t->order->job, t->order->attempt);
}

static void thaw_runs(struct agent *a)
{
	struct lease *lease = keeper.file.lease;

	if (!lease->needs_thaw || lease->since_usec == LEASE_FROZEN ||
	    lease_file_is_locked(&keeper.file, LEASE_LOCK_FREEZING, NULL))
		return;
	for (struct agent_attempt *t = a->attempt; t; t = t->next)
		if (watchdog_guards(t->record))
			thaw_run(a, t);
	lease->needs_thaw = false;
}

static void start_watchdog(struct agent *a)
{
	char *argv[2 + WATCHDOG_WORDS + 1] = {"muster-watchdog", "--" WATCHDOG_OPTION}, **words = argv + 2;
	pid_t pid;

	words[WATCHDOG_LEASE_FILE] = keeper.path;
	words[WATCHDOG_SPOOL] = a->spool;
	words[WATCHDOG_NODE] = a->node;
	struct spawn s = {.argv = argv,
			  .program = "/proc/self/exe",
			  .fd = {SPAWN_NULL, SPAWN_NULL, SPAWN_NULL},
			  .isolation = SPAWN_SESSION};
	int code = spawn_start(&s, &pid);

	if (code && code != keeper.start_error)
		diag_error("cannot start muster-watchdog: %s; trying again", strerror(-code));
	keeper.start_error = code;
}

static bool has_guarded_run(const struct agent *a)
{
	for (const struct agent_attempt *t = a->attempt; t; t = t->next)
		if (watchdog_guards(t->record))
			return true;
	return false;
}

void keeper_turn(struct agent *a)
{
	if (!keeper_is_open())
		return;
	note_freeze();
	thaw_runs(a);
	if (exe_boot_usec() < keeper.next_check_usec || !keeper.file.lease->timeout_sec ||
	    !has_guarded_run(a))
		return;
	keeper.next_check_usec = exe_boot_usec() + USEC;
	if (!lease_file_is_locked(&keeper.file, LEASE_LOCK_WATCHDOG, NULL))
		start_watchdog(a);
}
