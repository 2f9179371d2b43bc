/* exec/agent/link_watch.c: see link_watch.h. */
#include "exec/agent/link_watch.h"

#include <ctype.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "exec/agent/launch/agent_launch.h"
#include "exec/agent/link_store.h"
#include "exec/agent/link_watcher.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/common/spool.h"
#include "exec/hardware/gpu.h"
#include "log/os/diag.h"
#include "proto/base/min_max.h"
#include "proto/config/conf.h"
#include "proto/config/extra_keys.h"

enum {
	FIRST_SCAN_MSEC = 2000,
	DISCOVER_USEC = 10000000,
	RESTART_USEC = 2000000,
	RELEASE_USEC = 3000000,	 /* the longest that the end of a run waits */
	RECENT_USEC = 900000000, /* the other ranks may wait ten minutes for a dead one before they fail */
	SAVE_USEC = 60000000,
	GPUS_BYTES = 4096,
	HANG_FRACTION = 4 /* of MusterGpuTimeout */
};

static struct {
	struct exe_links links;
	struct link_store store;
	struct link_watcher watcher;
	char gpus[GPUS_BYTES]; /* the watcher's argument */
	bool is_wanted, is_killed, is_deaf, is_scanned;
	int64_t discover_usec, start_usec, heard_usec;
	uint64_t requested, answered;
	char hung[EXE_LINK_PATH_BYTES]; /* the file; "": scans arrive */
	bool ignores_hang;
	struct exe_link_verdict verdict[EXE_LINKS_MAX + 1]; /* one may be about the watcher */
	size_t verdict_count;
} watch;

static struct exe_link_policy policy_of(const struct agent *a)
{
	return (struct exe_link_policy){
	    .unit_usec = mu_conf_MusterGpuTimeout(a->live) * INT64_C(1000000),
	    .report_only = mu_conditions_parse(mu_conf_extra(a->live, MU_KEY_MusterGpuReportOnly))};
}

/* ---- verdicts ---- */

static bool is_listed(const struct exe_link_verdict *v, const struct exe_link_verdict *list, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (list[i].condition == v->condition && strcmp(list[i].device, v->device) == 0)
			return true;
	return false;
}

static void log_changes(const struct exe_link_verdict *now, size_t count)
{
	for (const struct exe_link_verdict *v = watch.verdict; v < watch.verdict + watch.verdict_count; v++)
		if (!is_listed(v, now, count))
			diag_info("%s no longer has the condition %s", v->device,
				  mu_condition_rule(v->condition)->name);
	for (const struct exe_link_verdict *v = now; v < now + count; v++)
		if (!is_listed(v, watch.verdict, watch.verdict_count))
			diag_error("%s: %s; %s", v->device, v->detail,
				   v->holds ? "new jobs wait meanwhile" : "this is only reported");
}

static void note_error(struct agent *a, const char *device, const char *detail, int64_t now_usec)
{
	for (struct agent_attempt *t = a->attempt; t; t = t->next) {
		Mu__AttemptRecord *record = t->record;

		if (record->phase < RUN_PHASE(RUNNING) || record->phase > RUN_PHASE(CLEANING))
			continue;
		if (record->link_error && now_usec - record->link_error_boot_usec < SAVE_USEC)
			continue;
		if (!record->link_error || now_usec - record->link_error_boot_usec > RECENT_USEC) {
			record->link_error = mu_arena_printf(&t->arena, "%s: %s", device, detail);
			agent_tell_job(
			    t, mu_arena_printf(&t->arena, "node %s: %s", a->node, record->link_error));
		}
		record->has_link_error_boot_usec = true;
		record->link_error_boot_usec = now_usec;
		agent_attempt_save(t, false);
	}
}

/* A port that was down between two scans has no condition, but it may have broken a run's connections. */
static void note_errors(struct agent *a, const struct exe_link_policy *policy, int64_t now_usec)
{
	char device[sizeof watch.verdict->device];

	for (const struct exe_link_verdict *v = watch.verdict; v < watch.verdict + watch.verdict_count; v++)
		if (v->holds && mu_condition_rule(v->condition)->state == MU_DEVICE_NOT_READY)
			note_error(a, v->device, v->detail, now_usec);
	for (const struct exe_link_health *h = watch.links.link; h < watch.links.link + watch.links.count;
	     h++) {
		if (h->down_usec[0] != now_usec ||
		    policy->report_only & MU_CONDITION_BIT(MU_FABRIC_PORT_DOWN))
			continue;
		(void)snprintf(device, sizeof device, "%s/%u", h->name.device, h->name.port);
		note_error(a, device, "the port was down", now_usec);
	}
}

static void judge(const struct exe_link_policy *policy, int64_t now_usec)
{
	static struct exe_link_verdict now[EXE_LINKS_MAX + 1];
	size_t count = 0;

	for (uint32_t i = 0; i < watch.links.count; i++)
		if (exe_link_judge(&watch.links.link[i], policy, now_usec, &now[count]))
			count++;
	if (watch.hung[0] && !watch.ignores_hang) {
		struct exe_link_verdict *v = &now[count++];

		*v = (struct exe_link_verdict){
		    .condition = MU_HOST_SYSFS_HANGS,
		    .holds = !(policy->report_only & MU_CONDITION_BIT(MU_HOST_SYSFS_HANGS)),
		    .device = "links"};
		(void)snprintf(v->detail, sizeof v->detail, "%s (%s)", mu_condition_rule(v->condition)->text,
			       watch.hung);
	}
	log_changes(now, count);
	memcpy(watch.verdict, now, count * sizeof *now);
	watch.verdict_count = count;
}

void link_watch_list(struct condition_list *list)
{
	for (const struct exe_link_verdict *v = watch.verdict; v < watch.verdict + watch.verdict_count; v++)
		condition_list_add(list, v->condition, v->device, v->detail, v->holds, v->drains);
}

static const struct exe_link_verdict *gravest_hold(void)
{
	const struct exe_link_verdict *gravest = NULL;

	for (const struct exe_link_verdict *v = watch.verdict; v < watch.verdict + watch.verdict_count; v++)
		if (v->holds && (!gravest || v->condition > gravest->condition))
			gravest = v;
	return gravest;
}

char *link_watch_reason(struct mu_arena *arena)
{
	const struct exe_link_verdict *v = gravest_hold();

	if (!v)
		return NULL;
	return mu_arena_printf(arena, "%s: %s; %s", v->device, v->detail,
			       mu_condition_rule(v->condition)->remedy);
}

/* ---- the watcher ---- */

/* A lookup in sysfs does not call a driver. */
static bool exists(const char *below_root)
{
	char path[PATH_MAX];

	(void)snprintf(path, sizeof path, "%.3000s/%s", exe_link_root(), below_root);
	return access(path, F_OK) == 0;
}

/* NVML writes addresses in upper case, and with eight digits of the domain. */
static void list_gpus(const struct agent *a, char out[GPUS_BYTES])
{
	char address[EXE_LINK_NAME_BYTES], path[EXE_LINK_PATH_BYTES];

	out[0] = 0;
	for (size_t i = 0; i < a->inventory.unit_count; i++) {
		const Mu__GpuCard *card = a->inventory.unit[i].card;
		char *rest = NULL;

		if (!card || !card->pci)
			continue;
		unsigned long domain = strtoul(card->pci, &rest, 16);

		(void)snprintf(address, sizeof address, "%04lx%.20s", domain, rest);
		for (char *p = address; *p; p++)
			*p = (char)tolower((unsigned char)*p);
		(void)snprintf(path, sizeof path, "bus/pci/devices/%s/current_link_width", address);
		size_t length = strlen(out);

		if (!strstr(out, address) && exists(path))
			(void)snprintf(out + length, GPUS_BYTES - length, "%s,", address);
	}
}

static void kill_watcher(void)
{
	link_watcher_kill(&watch.watcher);
	watch.is_killed = true;
}

static void discover(const struct agent *a, int64_t now_usec)
{
	char gpus[GPUS_BYTES];

	watch.discover_usec = now_usec + DISCOVER_USEC;
	list_gpus(a, gpus);
	if (watch.watcher.pid && strcmp(gpus, watch.gpus) != 0)
		kill_watcher();
	memcpy(watch.gpus, gpus, strlen(gpus) + 1);
	if (watch.is_wanted || !(gpus[0] || watch.links.count || exists("class/infiniband")))
		return;
	watch.is_wanted = true;
	watch.heard_usec = now_usec;
}

static void start_watcher(int64_t now_usec)
{
	struct mu_err err = {0};

	watch.start_usec = now_usec;
	watch.is_killed = watch.is_deaf = false;
	if (link_watcher_start(&watch.watcher, watch.gpus, &err) && !watch.hung[0])
		diag_error("%s", err.text);
	if (watch.requested > watch.answered)
		link_watcher_request(&watch.watcher, watch.requested);
}

static void take_scans(struct agent *a)
{
	static struct exe_link_scan scan;
	struct exe_link_policy policy = policy_of(a);
	bool has_scan = false;

	while (link_watcher_read(&watch.watcher, &scan)) {
		has_scan = watch.is_scanned = true;
		watch.heard_usec = exe_boot_usec();
		watch.answered = MU_MAX(watch.answered, scan.request);
		watch.hung[0] = 0;
		watch.ignores_hang = false;
		exe_links_update(&watch.links, &scan, &policy, watch.heard_usec);
		judge(&policy, watch.heard_usec);
		note_errors(a, &policy, watch.heard_usec);
	}
	if (!has_scan) { /* It has closed its socket, and is yet to be reaped. */
		watch.is_deaf = true;
		return;
	}
	link_store_save(a, &watch.store, &watch.links);
	for (struct agent_attempt *t = a->attempt; t; t = t->next)
		if (t->link_request && t->record->phase == RUN_PHASE(CLEANING) &&
		    t->facts.work.state == RUN_WORK_BUSY)
			t->facts.work.retry_usec = watch.heard_usec;
}

static void note_hang(const struct agent *a)
{
	struct exe_link_policy policy = policy_of(a);
	const char *file =
	    watch.watcher.pid && watch.watcher.reading[0] ? watch.watcher.reading : "the link watcher";

	(void)snprintf(watch.hung, sizeof watch.hung, "%.*s", EXE_LINK_PATH_BYTES - 1, file);
	judge(&policy, exe_boot_usec());
}

static int64_t silence_usec(const struct agent *a)
{
	return LINK_SCAN_USEC + MU_MAX(mu_conf_MusterGpuTimeout(a->live) * INT64_C(1000000) / HANG_FRACTION,
				       (int64_t)LINK_SCAN_USEC);
}

static int64_t hang_due(const struct agent *a)
{
	return watch.hung[0] ? INT64_MAX : watch.heard_usec + silence_usec(a);
}

/* One that survives SIGKILL is not replaced, so only one process hangs in the driver. */
static int64_t watcher_due(const struct agent *a)
{
	if (!watch.watcher.pid)
		return watch.start_usec + RESTART_USEC;
	return watch.is_killed ? INT64_MAX : MU_MAX(watch.start_usec, watch.heard_usec) + silence_usec(a);
}

int64_t link_watch_due(const struct agent *a)
{
	return watch.is_wanted ? MU_MIN(hang_due(a), watcher_due(a)) : INT64_MAX;
}

int link_watch_fd(void)
{
	return watch.watcher.pid && !watch.is_deaf ? watch.watcher.fd : -1;
}

void link_watch_turn(struct agent *a, bool is_readable)
{
	if (is_readable && watch.watcher.pid)
		take_scans(a);
	int64_t now_usec = exe_boot_usec();

	if (now_usec >= watch.discover_usec)
		discover(a, now_usec);
	if (!watch.is_wanted)
		return;
	if (now_usec >= hang_due(a))
		note_hang(a);
	if (now_usec < watcher_due(a))
		return;
	if (watch.watcher.pid)
		kill_watcher();
	else
		start_watcher(now_usec);
}

void link_watch_start(struct agent *a)
{
	link_store_load(a, &watch.store, &watch.links);
	discover(a, exe_boot_usec());
	if (!watch.is_wanted)
		return;
	start_watcher(exe_boot_usec());
	struct pollfd first = {.fd = link_watch_fd(), .events = POLLIN};

	if (first.fd >= 0 && poll(&first, 1, FIRST_SCAN_MSEC) > 0)
		take_scans(a);
	else
		note_hang(a);
}

void link_watch_stop(void)
{
	link_watcher_kill(&watch.watcher);
	link_watcher_close(&watch.watcher);
}

bool link_watch_reaped(pid_t pid)
{
	if (pid != watch.watcher.pid)
		return false;
	link_watcher_close(&watch.watcher);
	return true;
}

void link_watch_skip_pause(int64_t pause_usec)
{
	watch.heard_usec += pause_usec;
}

/* ---- orders and runs ---- */

void link_watch_follow_resume(struct agent *a, uint64_t resume_pos)
{
	if (!watch.is_wanted || !resume_pos || resume_pos == watch.store.resume_pos)
		return;
	struct exe_link_policy policy = policy_of(a);

	watch.store.resume_pos = resume_pos;
	if (gravest_hold()) {
		diag_info("a resume has overruled the conditions of the links");
		if (watch.is_scanned)
			exe_links_overrule(&watch.links);
		watch.ignores_hang = watch.hung[0];
		judge(&policy, exe_boot_usec());
	}
	link_store_save(a, &watch.store, &watch.links);
	a->gpu.changed = true; /* The controllers have forgotten what else there is. */
}

/* The other nodes of a job may know of its failure, and this one not. */
static bool may_have_failed(const struct agent_attempt *t)
{
	return t->codes.exit_code || t->codes.exit_signal || t->codes.derived || !t->order->batch_host;
}

/* If the end of T overtook the news of the condition, the next run would be placed here. */
bool link_watch_release(struct agent *a, struct agent_attempt *t)
{
	Mu__AttemptRecord *record = t->record;
	int64_t now_usec = exe_boot_usec();

	if (!watch.is_wanted)
		return true;
	if (!t->link_request && may_have_failed(t) && !watch.hung[0]) {
		t->link_request = ++watch.requested;
		t->link_wait_boot_usec = now_usec + RELEASE_USEC;
		link_watcher_request(&watch.watcher, watch.requested);
	}
	bool is_untold = record->link_error && (a->gpu.changed || a->gpu.registering);

	if (now_usec < t->link_wait_boot_usec && (watch.answered < t->link_request || is_untold))
		return false;
	if (now_usec - record->link_error_boot_usec > RECENT_USEC)
		record->link_error = NULL;
	return true;
}
