/* exec/agent/agent_gpu.c: keeps the inventory's GPUs current while the agent runs.
 *
 * Two watcher processes (exec/hardware/gpu.h) do what may block. A scan looks at all cards from time to time,
 * but not while a prolog, an epilog or the health check runs, since those may reset a GPU. The monitor holds
 * only the cards that jobs use, and is replaced when that set changes. Xids of the other cards come from the
 * kernel log.
 *
 * A driver that hangs returns no error, so a watcher's silence for MusterGpuTimeout stands for one. Watchers are often
 * stopped sooner than that. If one was slow by then, the driver is suspect, and the next scan is not interrupted. */
#include "exec/agent/agent_gpu.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/wait.h>
#include <unistd.h>

#include "exec/agent/gpu_errors.h"
#include "exec/agent/gpu_health.h"
#include "exec/agent/gpu_process.h"
#include "exec/agent/gpu_store.h"
#include "exec/agent/launch/agent_launch.h"
#include "exec/agent/launch/agent_prog.h"
#include "exec/agent/launch/run_energy.h"
#include "exec/agent/launch/run_gpus.h"
#include "exec/agent/run_table.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/common/shepherd.h"
#include "exec/common/spool.h"
#include "exec/hardware/gpu_energy.h"
#include "exec/hardware/gres.h"
#include "exec/hardware/kernel_xids.h"
#include "log/os/diag.h"
#include "proto/base/min_max.h"
#include "proto/config/energy.h"
#include "proto/config/conf.h"
#include "proto/config/conf_gres.h"
#include "proto/schema/pb.h"

enum {
	RESET_LIMIT_USEC = 300000000, /* a site program holds off scans for no longer */
	SCAN_EVERY_USEC = 30000000,
	SCAN_FAULTY_USEC = 15000000, /* seldom enough not to get in the way of a reset */
	SCAN_SOON_USEC = 1000000,    /* while devices are missing or not ready; doubles up to SCAN_FAULTY_USEC */
	MONITOR_AGAIN_USEC = 5000000,
	KILL_AFTER_USEC = 5000000, /* a watcher that was asked to stop */
	GIVE_UP_USEC = 10000000	   /* an epilog waits no longer for it */
};

#define MAP_FILE "gpus"

struct agent_gpu_state {
	const char *how; /* the source of scans; NULL: there are none */
	int log_fd;	 /* the kernel log, or -1 */
	bool settled;	 /* the first scan was judged, which needs the recovered jobs */
	struct gpu_process scan, monitor;
	int64_t scan_due_usec, scan_start_usec, missing_pause_usec, monitor_again_usec;
	bool scan_forced,
	    scan_is_forced; /* the next and the running one: SIGHUP, which site programs do not delay */
	bool scan_is_probe; /* of a suspect driver; site programs do not stop it either */
	bool scan_disturbed; /* a site program ran meanwhile */
	const Mu__GpuReport *found; /* the last scan */
	struct mu_arena found_arena;
	const Mu__GpuReport *watched; /* the monitor's cards */
	struct mu_arena watched_arena;
	bool is_watched[EXE_GRES_UNITS_MAX];
	struct gpu_reading use[EXE_GRES_UNITS_MAX]; /* of watched units, in the last sample */
	bool sampled;		   /* by the present monitor */
	struct gpu_health health[EXE_GRES_UNITS_MAX];
	struct gpu_wait wait;
	struct gpu_store store;
	bool is_restart; /* an agent has run before in this boot */
	struct gpu_power power;
	struct mu_buf saved_map, last_trouble;
};

static int64_t limit_usec(const struct agent *a)
{
	return mu_conf_MusterGpuTimeout(a->live) * INT64_C(1000000);
}

/* ---- energy ---- */

static bool reads_energy(const struct agent *a)
{
	return a->conf->gpu_detect && mu_conf_gathers_energy(a->live);
}

/* Scans count too: they give the power of idle cards, and the end of a run that ended while no agent was running. */
static void take_energy(struct agent *a, const Mu__GpuReport *cards, const Mu__GpuReport *report)
{
	struct unit_energy readings[EXE_GPUS_MAX];
	size_t count = 0;
	for (size_t i = 0; i < report->n_energy && i < EXE_GPUS_MAX; i++) {
		const Mu__GpuEnergy *reading = report->energy[i];
		const Mu__GpuCard *card = reading->card < cards->n_card ? cards->card[reading->card] : NULL;
		const struct exe_unit *u = card ? gpu_unit_of(a, card) : NULL;
		if (card && card->pci)
			gpu_power_add(&a->gpu.state->power, card->pci, reading);
		if (u)
			readings[count++] = (struct unit_energy){u, reading};
	}
	if (count)
		run_energy_charge(a, readings, count);
}

static void add_power(const struct agent *a, Mu__NodeBeat *beat)
{
	if (!mu_conf_gathers_energy(a->live))
		return;
	struct gpu_watts watts = {0};
	if (a->gpu.state)
		watts = gpu_power_sum(&a->gpu.state->power, exe_boot_usec());
	beat->has_gathers_energy = beat->gathers_energy = beat->has_watts = beat->has_average_watts = true;
	beat->watts = watts.current;
	beat->average_watts = watts.average;
}

/* ---- the inventory ---- */

static void pack_gres(const struct exe_inventory *inv, struct mu_buf *out)
{
	Mu__NodeRow row = MU__NODE_ROW__INIT;
	row.gres = inv->gres;
	row.n_gres = inv->gres_count;
	mu_pb_pack(&row.base, out);
}

static bool same_bytes(const struct mu_buf *x, const struct mu_buf *y)
{
	return x->len == y->len && (!x->len || memcmp(x->data, y->data, x->len) == 0);
}

static bool is_held(const struct agent *a, const struct exe_unit *u)
{
	for (const struct agent_attempt *t = a->attempt; t; t = t->next)
		if (gpu_job_holds(t, u))
			return true;
	return false;
}

/* Whether FOUND comes from a driver that is there, but shows no cards. */
static bool driver_hides_cards(const Mu__GpuReport *found)
{
	return found && found->driver_condition && found->driver_condition != MU_GPU_NO_DRIVER &&
	       found->driver_condition != MU_GPU_NO_LIBRARY;
}

/* A card that vanishes is a fault. One that is missing when the agent starts on an idle node only lowers the
 * count, so that the node returns to service by itself when a late driver brings it. */
static Mu__GpuMap *current_map(struct agent *a, struct mu_arena *arena)
{
	const struct agent_gpu_state *g = a->gpu.state;
	Mu__GpuMap *map = exe_gres_map(&a->inventory, a->conf, arena);
	for (size_t i = 0; i < map->n_slot; i++) {
		const struct exe_unit *u = exe_inventory_unit(&a->inventory, "gpu", map->slot[i]->index);
		const struct gpu_health *h = &g->health[u - a->inventory.unit];
		/* An instance has its card's type in its name, but must not pass for the whole card. */
		bool is_divided = g->settled && g->found && u->card && !u->card->mig && gpu_has_other_layout(u, g->found);
		map->slot[i]->pinned = is_held(a, u) || (h->fault[0] && !h->registered) || is_divided;
		map->slot[i]->expected =
		    u->counted && (g->settled || run_table_has_running(a) || driver_hides_cards(g->found));
	}
	return map;
}

static void save_map(struct agent *a)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf packed = {0};
	struct agent_gpu_state *g = a->gpu.state;
	struct mu_err err = {0};
	mu_pb_pack(&exe_gres_map(&a->inventory, a->conf, &arena)->base, &packed);
	if (same_bytes(&packed, &g->saved_map))
		return;
	if (exe_spool_write(a->spool_dir, MAP_FILE, packed.data, packed.len, 0644, true, &err)) {
		diag_error("cannot save the GPU indices: %s", err.text);
		return;
	}
	mu_buf_reset(&g->saved_map);
	mu_buf_add(&g->saved_map, packed.data, packed.len);
}

static Mu__GpuMap *load_map(const struct agent *a, struct mu_arena *arena)
{
	ProtobufCMessage *m = NULL;
	struct mu_err err = {0};
	const char *path = mu_arena_printf(arena, "%s/" MAP_FILE, a->spool);
	int code = exe_spool_read_pb(AT_FDCWD, path, &mu__gpu_map__descriptor, arena, &m, &err);
	if (code && code != MU_ENOENT)
		diag_error("%s; GPUs are numbered in the driver's order", err.text);
	return code ? NULL : (Mu__GpuMap *)m;
}

/* Logs why devices are missing and what the host lacks, when that changes. */
static void log_trouble(struct agent *a)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	struct agent_gpu_state *g = a->gpu.state;
	if (a->conf->gpu_detect && g->found->trouble)
		mu_buf_printf(&text, "AutoDetect=%s: %s; ", a->conf->gpu_detect, g->found->trouble);
	for (size_t i = 0; g->found && i < g->found->n_card; i++)
		if (g->found->card[i]->no_instances)
			mu_buf_printf(
			    &text,
			    "%s is in MIG mode but has no instances: create them with nvidia-smi mig "
			    "-cgi PROFILE -C, or turn MIG mode off; ",
			    g->found->card[i]->file[0]);
	for (size_t i = 0; g->found && i < g->found->n_warning; i++)
		mu_buf_printf(&text, "%s: %s; ", mu_condition_rule(g->found->warning[i])->text,
			      mu_condition_rule(g->found->warning[i])->remedy);
	if (a->inventory.gres_trouble)
		mu_buf_printf(&text, "%s; ", a->inventory.gres_trouble);
	if (same_bytes(&text, &g->last_trouble))
		return;
	if (text.len)
		diag_error("%.*s", (int)text.len - 2, (char *)text.data);
	else
		diag_info("all configured GRES devices are present");
	mu_buf_reset(&g->last_trouble);
	mu_buf_add(&g->last_trouble, text.data, text.len);
}

static void plan_scan(struct agent *a)
{
	struct agent_gpu_state *g = a->gpu.state;
	int64_t pause = SCAN_EVERY_USEC;
	for (size_t i = 0; i < a->inventory.unit_count; i++)
		pause = g->health[i].fault[0] ? SCAN_FAULTY_USEC : pause;
	if (a->conf->gpu_detect)
		gpu_health_review(a, g->health, &g->wait);
	if (!a->inventory.gres_trouble && !g->wait.text[0]) {
		g->missing_pause_usec = 0;
	} else if (pause == SCAN_EVERY_USEC) {
		pause = g->missing_pause_usec ? 2 * g->missing_pause_usec : SCAN_SOON_USEC;
		pause = g->missing_pause_usec = pause < SCAN_FAULTY_USEC ? pause : SCAN_FAULTY_USEC;
	}
	g->scan_due_usec = g->how || a->inventory.gres_trouble ? exe_boot_usec() + pause : INT64_MAX;
}

/* The first read gets what was logged before the agent started. That counts only from where an earlier agent stopped.
 * True if there was an Xid of an idle GPU. */
static bool read_kernel_log(struct agent *a)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf xids = {0};
	struct agent_gpu_state *g = a->gpu.state;
	bool idle = false;
	if (g->log_fd >= 0)
		exe_kernel_xids_read(g->log_fd, &xids);
	struct exe_xid_record *record = (struct exe_xid_record *)xids.data;
	for (size_t i = 0; i < xids.len / sizeof *record; i++) {
		if (g->settled) /* The log's clock drifts, and this line is new. */
			record[i].boot_usec = exe_boot_usec();
		if (g->settled || (g->is_restart && record[i].sequence >= g->store.log_next))
			idle = gpu_health_logged(a, g->health, &record[i]) || idle;
		g->store.log_next = MU_MAX(g->store.log_next, record[i].sequence + 1);
	}
	return idle;
}

/* Rebuilds the inventory's GRES from the last scan. */
static void refresh(struct agent *a)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf before = {0}, after = {0};
	struct agent_gpu_state *g = a->gpu.state;
	pack_gres(&a->inventory, &before);
	/* An error leaves the device uncounted, and is logged as the reason. */
	exe_gres_take(&a->inventory, a->conf, g->found, current_map(a, &arena), NULL);
	log_trouble(a);
	if (a->conf->gpu_detect) {
		gpu_health_scanned(a, g->health, g->found);
		read_kernel_log(a);
		save_map(a);
		take_energy(a, g->found, g->found);
	}
	pack_gres(&a->inventory, &after);
	a->gpu.changed = a->gpu.changed || !same_bytes(&before, &after);
	g->settled = true;
	plan_scan(a);
}

/* ---- use ---- */

static bool uses_wanted(const struct agent *a)
{
	const char *tres = mu_conf_AccountingStorageTRES(a->live);
	return strcasestr(tres, "gres/gpuutil") || strcasestr(tres, "gres/gpumem");
}

static bool holds_watched(const struct agent *a, const struct agent_attempt *t)
{
	for (size_t i = 0; i < a->inventory.unit_count; i++)
		if (a->gpu.state->is_watched[i] && gpu_job_holds(t, &a->inventory.unit[i]))
			return true;
	return false;
}

/* Every shepherd of T looks which of the processes are its own. It tells cards apart by their GPU index. */
static void send_uses(struct agent *a, struct agent_attempt *t, const Mu__GpuReport *report)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf body = {0};
	const Mu__GpuReport *cards = a->gpu.state->watched;
	Mu__GpuSample sample = MU__GPU_SAMPLE__INIT;
	sample.process = mu_arena_alloc(&arena, (report->n_process + 1) * sizeof *sample.process);
	for (size_t i = 0; i < report->n_process; i++) {
		const Mu__GpuProcess *p = report->process[i];
		const struct exe_unit *u =
		    p->card < cards->n_card ? gpu_unit_of(a, cards->card[p->card]) : NULL;
		if (!u || !gpu_job_holds(t, u))
			continue;
		sample.process[sample.n_process] = mu_arena_dup(&arena, p, sizeof *p);
		sample.process[sample.n_process++]->card = u->index;
	}
	sample.has_no_utilization = sample.no_utilization = true;
	for (size_t i = 0; i < a->inventory.unit_count; i++)
		if (a->gpu.state->use[i].has_percent && gpu_job_holds(t, &a->inventory.unit[i]))
			sample.no_utilization = false;
	mu_pb_pack(&sample.base, &body);
	for (struct agent_step *s = t->step; s; s = s->next)
		if (!step_has_ended(&s->record) && s->control >= 0) {
			stream_put(&s->out, EXE_SHEPHERD_GPUS, 0, body.data, body.len);
			agent_step_flush(s);
		}
}

static void keep_use(struct agent *a, const Mu__GpuReport *report)
{
	struct agent_gpu_state *g = a->gpu.state;
	memset(g->use, 0, sizeof g->use);
	g->sampled = true;
	for (size_t i = 0; i < report->n_total; i++) {
		const Mu__GpuProcess *p = report->total[i];
		const struct exe_unit *u = p->card < g->watched->n_card ? gpu_unit_of(a, g->watched->card[p->card]) : NULL;
		if (!u)
			continue;
		g->use[u - a->inventory.unit] = (struct gpu_reading){.has_percent = p->has_util_percent,
			.has_memory = p->has_mem_bytes, .percent = p->util_percent < 100 ? p->util_percent : 100,
			.mem_mib = (uint32_t)(p->mem_bytes >> 20)};
	}
	run_gpus_sample(a, g->use);
}

void agent_gpu_beat(const struct agent *a, struct mu_arena *arena, Mu__NodeBeat *beat)
{
	const struct agent_gpu_state *g = a->gpu.state;
	add_power(a, beat);
	if (!g || !g->sampled || g->monitor.pid <= 0)
		return;
	beat->gpu = mu_arena_alloc(arena, a->inventory.unit_count * sizeof *beat->gpu);
	for (size_t i = 0; i < a->inventory.unit_count; i++) {
		if (!g->is_watched[i])
			continue;
		Mu__GpuUse *use = beat->gpu[beat->n_gpu++] = mu_arena_alloc(arena, sizeof *use);
		mu__gpu_use__init(use);
		use->has_index = 1;
		use->has_percent = g->use[i].has_percent;
		use->has_mem_mib = g->use[i].has_memory;
		use->index = a->inventory.unit[i].index;
		use->percent = g->use[i].percent;
		use->mem_mib = g->use[i].mem_mib;
	}
}

/* ---- reports ---- */

static void scan_soon(struct agent_gpu_state *g)
{
	int64_t soon = exe_boot_usec() + SCAN_SOON_USEC;
	g->scan_due_usec = soon < g->scan_due_usec ? soon : g->scan_due_usec;
}

static void read_monitor(struct agent *a)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct agent_gpu_state *g = a->gpu.state;
	for (const Mu__GpuReport *report; (report = gpu_process_read(&g->monitor, &arena));) {
		gpu_health_monitored(a, g->health, g->watched, report);
		take_energy(a, g->watched, report);
		if (report->sampled)
			keep_use(a, report);
		for (struct agent_attempt *t = a->attempt; t && uses_wanted(a); t = t->next)
			if (report->n_total && holds_watched(a, t))
				send_uses(a, t, report);
	}
}

/* The result of a scan that was stopped is dropped: it may have met a GPU in the middle of a reset. */
static void read_scan(struct agent *a)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct agent_gpu_state *g = a->gpu.state;
	const Mu__GpuReport *report = gpu_process_read(&g->scan, &arena);
	if (report)
		a->gpu.suspect = false;
	if (!report || g->scan.stop_boot_usec || g->scan_disturbed)
		return;
	/* The GPUs stay as they were last seen, and a monitor goes on with the library that it has loaded. */
	if (report->driver_condition && a->conf->gpu_detect && g->settled && g->found->n_card) {
		if (report->trouble && g->health[0].driver != report->driver_condition)
			diag_error("AutoDetect=%s: %s", a->conf->gpu_detect, report->trouble);
		gpu_health_driver_fails(a, g->health, report->driver_condition);
		plan_scan(a);
		return;
	}
	struct mu_arena old = g->found_arena;
	g->found = report;
	g->found_arena = arena;
	arena = old; /* The inventory borrows from it until it is rebuilt. */
	if (g->settled)
		refresh(a);
}

void agent_gpu_serve(struct agent *a)
{
	struct agent_gpu_state *g = a->gpu.state;
	struct epoll_event event[3];
	epoll_wait(a->gpu.fd, event, 3, 0); /* Only resets the edges: all three are read. */
	if (g->settled && read_kernel_log(a))
		scan_soon(g);
	read_monitor(a);
	read_scan(a);
}

/* ---- the processes ---- */

static void start_scan(struct agent *a)
{
	struct agent_gpu_state *g = a->gpu.state;
	Mu__GpuReport all = MU__GPU_REPORT__INIT;
	struct mu_err err = {0};
	all.has_reads_energy = all.reads_energy = reads_energy(a);
	g->scan_start_usec = exe_boot_usec();
	g->scan_due_usec = g->scan_start_usec + SCAN_FAULTY_USEC; /* if it brings no result */
	if (gpu_process_start(&g->scan, g->how, &all, a->gpu.fd, &err))
		diag_error("%s", err.text);
}

static bool can_watch(const struct agent *a, const struct exe_unit *u)
{
	return a->conf->gpu_detect && u->card && !u->missing;
}

static bool wants_watching(const struct agent *a, const struct exe_unit *u)
{
	bool wanted = gpu_in_use(a, u);
	for (const struct agent_attempt *t = a->attempt; t && !wanted; t = t->next) {
		bool before_start = run_is_starting(t->record) && t->gpu_start_boot_usec;
		bool after_end = t->waits_for_gpus && !t->gpus_checked;
		wanted = (before_start || after_end) && gpu_job_holds(t, u);
	}
	return wanted && can_watch(a, u);
}

/* After an upgrade of the driver's packages no other monitor can start, so this one stays while it has work. */
static bool monitor_is_irreplaceable(const struct agent *a)
{
	const struct agent_gpu_state *g = a->gpu.state;
	for (size_t i = 0; g->monitor.pid && !g->monitor.stop_boot_usec && i < a->inventory.unit_count; i++)
		if (g->is_watched[i] && g->health[i].driver == MU_GPU_VERSION_MISMATCH && gpu_in_use(a, &a->inventory.unit[i]))
			return true;
	return false;
}

static bool monitor_is_current(const struct agent *a)
{
	if (monitor_is_irreplaceable(a))
		return true;
	if (a->gpu.state->monitor.pid && (bool)a->gpu.state->watched->reads_energy != reads_energy(a))
		return false;
	for (size_t i = 0; i < a->inventory.unit_count; i++)
		if (a->gpu.state->is_watched[i] != wants_watching(a, &a->inventory.unit[i]))
			return false;
	return true;
}

static void start_monitor(struct agent *a)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf packed = {0};
	struct agent_gpu_state *g = a->gpu.state;
	Mu__GpuReport cards = MU__GPU_REPORT__INIT;
	struct mu_err err = {0};
	g->sampled = false;
	mu_arena_free(&g->watched_arena);
	cards.card = mu_arena_alloc(&g->watched_arena, EXE_GRES_UNITS_MAX * sizeof *cards.card);
	for (size_t i = 0; i < a->inventory.unit_count; i++) {
		const struct exe_unit *u = &a->inventory.unit[i];
		g->is_watched[i] = wants_watching(a, u);
		if (g->is_watched[i])
			cards.card[cards.n_card++] =
			    mu_arena_dup(&g->watched_arena, u->card, sizeof *u->card);
	}
	cards.has_reads_energy = cards.reads_energy = reads_energy(a);
	mu_pb_pack(&cards.base, &packed); /* A copy that outlives the next scan. */
	g->watched = (Mu__GpuReport *)mu_pb_unpack(&mu__gpu_report__descriptor, packed.data, packed.len,
						   &g->watched_arena);
	if (gpu_process_start(&g->monitor, g->how, g->watched, a->gpu.fd, &err) == 0)
		return;
	diag_error("%s", err.text);
	memset(g->is_watched, 0, sizeof g->is_watched);
	g->monitor_again_usec = exe_boot_usec() + MONITOR_AGAIN_USEC;
}

bool agent_gpu_reaped(struct agent *a, pid_t pid)
{
	struct agent_gpu_state *g = a->gpu.state;
	if (!g || (pid != g->scan.pid && pid != g->monitor.pid))
		return false;
	agent_gpu_serve(a);
	if (pid == g->monitor.pid) {
		if (!g->monitor.stop_boot_usec)
			g->monitor_again_usec = exe_boot_usec() + MONITOR_AGAIN_USEC;
		if (!g->monitor.stop_boot_usec && !g->wait.text[0]) {
			diag_error("the GPU monitor process exited; it will be restarted");
			scan_soon(g); /* The driver may have been upgraded. */
		}
		for (size_t i = 0; i < a->inventory.unit_count; i++) {
			if (g->is_watched[i] && (g->health[i].fault[0] || g->health[i].present))
				scan_soon(g);
			g->health[i].monitored = false;
		}
		memset(g->is_watched, 0, sizeof g->is_watched);
	}
	gpu_process_close(pid == g->scan.pid ? &g->scan : &g->monitor);
	for (struct agent_attempt *t = a->attempt; t; t = t->next)
		if (t->waits_for_gpus)
			agent_attempt_continue(t, RUN_PHASE(CLEANING));
	return true;
}

static void interrupt_scan(struct agent *a)
{
	struct agent_gpu_state *g = a->gpu.state;
	if (!g->scan.pid || g->scan.stop_boot_usec || g->scan_is_probe)
		return;
	a->gpu.suspect = a->gpu.suspect || exe_boot_usec() - g->scan_start_usec > limit_usec(a) / 4;
	gpu_process_stop(&g->scan, true);
}

static bool is_stopping(const struct gpu_process *p)
{
	return p->pid && p->stop_boot_usec && exe_boot_usec() < p->stop_boot_usec + GIVE_UP_USEC;
}

static bool has_failure(const struct agent_attempt *t)
{
	return t->codes.exit_code || t->codes.exit_signal || t->codes.derived;
}

/* If the end of T overtook the news that its GPU is not ready, the next run would be placed here and wait for that GPU. */
static bool awaits_registration(const struct agent *a, const struct agent_attempt *t)
{
	const struct gpu_health *h = a->gpu.state->health;
	for (size_t i = 0; t->record->gpu_error && i < a->inventory.unit_count; i++)
		if (h[i].wait && !h[i].registered)
			return exe_boot_usec() < t->record->phase_since_boot_usec + GIVE_UP_USEC;
	return false;
}

/* A run can fail before a monitor has its GPUs, or between two monitors. One of them may still be the cause. */
static bool needs_check(const struct agent *a, const struct agent_attempt *t)
{
	if (t->gpus_checked || !has_failure(t))
		return false;
	for (size_t i = 0; i < a->inventory.unit_count; i++)
		if (can_watch(a, &a->inventory.unit[i]) && gpu_job_holds(t, &a->inventory.unit[i]))
			return true;
	return false;
}

bool agent_gpu_release(struct agent *a, struct agent_attempt *t)
{
	struct agent_gpu_state *g = a->gpu.state;
	if (!g)
		return true;
	/* The first scan may show why a run ended while no agent was running. */
	for (size_t i = 0; !g->settled && i < a->inventory.unit_count; i++)
		if (gpu_job_holds(t, &a->inventory.unit[i]))
			return false;
	bool check = needs_check(a, t);
	if (check && !g->monitor.pid) {
		t->waits_for_gpus = true;
		start_monitor(a);
	}
	bool watched = holds_watched(a, t);
	if ((watched || check) && !monitor_is_irreplaceable(a))
		gpu_process_stop(&g->monitor, false);
	bool epilog = mu_conf_stored(a->live, MU_KEY_Epilog) != NULL;
	if (epilog)
		interrupt_scan(a);
	t->waits_for_gpus = (epilog && is_stopping(&g->scan)) || ((watched || check) && is_stopping(&g->monitor));
	t->gpus_checked = t->gpus_checked || watched || !t->waits_for_gpus;
	if (t->waits_for_gpus)
		return false;
	if (has_failure(t))
		gpu_health_run_failed(a, g->health, t);
	gpu_errors_judge(t);
	return !awaits_registration(a, t);
}

void agent_gpu_describe(const struct agent *a, Mu__NodeRegistered *registration)
{
	const struct gpu_health *h = agent_gpu_health(a);
	for (size_t i = 0; h && i < a->inventory.unit_count; i++) {
		if (!h[i].job || !(h[i].fault[0] || gpu_health_is_overdue(a, &h[i])))
			continue;
		registration->has_gpu_fault_job = registration->has_gpu_fault_uid = true;
		registration->gpu_fault_job = h[i].job;
		registration->gpu_fault_uid = h[i].uid;
	}
	if (!h || !a->gpu.state->wait.text[0])
		return;
	registration->gpu_wait = a->gpu.state->wait.text;
	registration->has_gpu_wait_drains = registration->gpu_wait_drains = a->gpu.state->wait.drains;
}

const struct gpu_health *agent_gpu_health(const struct agent *a)
{
	return a->gpu.state && a->conf->gpu_detect ? a->gpu.state->health : NULL;
}

void agent_gpu_follow_resume(struct agent *a, uint64_t resume_pos)
{
	struct agent_gpu_state *g = a->gpu.state;
	if (!agent_gpu_health(a) || !resume_pos || resume_pos == g->store.resume_pos)
		return;
	if (!g->settled)
		refresh(a);
	g->store.resume_pos = resume_pos;
	gpu_health_resumed(a, g->health);
	gpu_health_review(a, g->health, &g->wait);
	gpu_store_save(a, &g->store, g->health);
}

void agent_gpu_rescan(struct agent *a)
{
	if (!a->gpu.state)
		return;
	gpu_process_stop(&a->gpu.state->scan, true); /* It may have looked before the repair. */
	a->gpu.state->scan_forced = true;
}

/* ---- time ---- */

static bool may_reset_gpus(const struct agent *a)
{
	for (const struct agent_prog *p = a->prog; p; p = p->next)
		if ((p->kind == AGENT_PROLOG || p->kind == AGENT_EPILOG || p->kind == AGENT_HEALTH) && !p->finished &&
		    exe_boot_usec() - p->start_boot_usec < RESET_LIMIT_USEC)
			return true;
	return false;
}

static int64_t scan_due(const struct agent *a)
{
	const struct agent_gpu_state *g = a->gpu.state;
	if (!g->scan.pid)
		return g->scan_forced || a->gpu.suspect ? 0 : may_reset_gpus(a) ? INT64_MAX : g->scan_due_usec;
	if (g->scan.stop_boot_usec)
		return INT64_MAX;
	return may_reset_gpus(a) && !g->scan_is_forced && !g->scan_disturbed ? 0 : INT64_MAX;
}

static int64_t monitor_due(const struct agent *a)
{
	const struct agent_gpu_state *g = a->gpu.state;
	if (g->monitor.stop_boot_usec)
		return g->monitor.killed ? INT64_MAX : g->monitor.stop_boot_usec + KILL_AFTER_USEC;
	return monitor_is_current(a) ? INT64_MAX : g->monitor.pid ? 0 : g->monitor_again_usec;
}

int64_t agent_gpu_due(const struct agent *a)
{
	if (!a->gpu.state)
		return INT64_MAX;
	int64_t scan = scan_due(a), monitor = monitor_due(a), review = gpu_health_due(a, a->gpu.state->health);
	return a->gpu.state->settled ? MU_MIN(MU_MIN(scan, monitor), review) : 0;
}

static void scan_timer(struct agent *a)
{
	struct agent_gpu_state *g = a->gpu.state;
	if (g->scan.pid) {
		g->scan_disturbed = true;
		interrupt_scan(a);
		return;
	}
	g->scan_is_forced = g->scan_forced;
	g->scan_is_probe = a->gpu.suspect;
	g->scan_forced = g->scan_disturbed = a->gpu.suspect = false;
	if (g->how)
		start_scan(a);
	else
		refresh(a);
}

/* A watcher that survives SIGKILL is not replaced, so at most two processes hang in the driver. */
static void check_silence(struct agent *a, struct gpu_process *p)
{
	struct agent_gpu_state *g = a->gpu.state;
	if (!p->pid || p->hung || exe_boot_usec() < p->heard_boot_usec + limit_usec(a))
		return;
	diag_error("the GPU driver did not respond within %d s (MusterGpuTimeout)", (int)(limit_usec(a) / 1000000));
	p->hung = true;
	g->sampled = false;
	gpu_process_stop(p, true);
	if (a->conf->gpu_detect)
		gpu_health_driver_fails(a, g->health, MU_GPU_NO_ANSWER);
	scan_soon(g);
}

void agent_gpu_skip_pause(struct agent *a, int64_t pause_usec)
{
	if (!a->gpu.state)
		return;
	a->gpu.state->scan.heard_boot_usec += pause_usec;
	a->gpu.state->monitor.heard_boot_usec += pause_usec;
}

static void review_health(struct agent *a)
{
	struct agent_gpu_state *g = a->gpu.state;
	gpu_health_review(a, g->health, &g->wait);
	if (a->registered && !a->register_wanted && !a->gpu.changed && !a->gpu.registering)
		for (size_t i = 0; i < a->inventory.unit_count; i++)
			g->health[i].registered = true;
	gpu_store_save(a, &g->store, g->health);
}

void agent_gpu_timer(struct agent *a)
{
	struct agent_gpu_state *g = a->gpu.state;
	gpu_health_warn_unmeasured(a);
	if (!g)
		return;
	if (!g->settled)
		refresh(a);
	/* A run whose GPUs have all vanished has no monitor, and --gpu-idle must still count. */
	if (a->conf->gpu_detect && !g->monitor.pid && monitor_is_current(a)) {
		memset(g->use, 0, sizeof g->use);
		run_gpus_sample(a, g->use);
	}
	check_silence(a, &g->scan);
	check_silence(a, &g->monitor);
	if (a->conf->gpu_detect)
		review_health(a);
	if (exe_boot_usec() >= scan_due(a))
		scan_timer(a);
	if (exe_boot_usec() < monitor_due(a))
		return;
	a->gpu.suspect = a->gpu.suspect || g->monitor.stop_boot_usec; /* It did not stop when asked. */
	if (g->monitor.pid)
		gpu_process_stop(&g->monitor, g->monitor.stop_boot_usec != 0);
	else
		start_monitor(a);
}

/* ---- start and stop ---- */

/* Without AutoDetect, the driver's files still tell which card each device file is. */
static const char *source_for(const Mu__NodeConf *conf)
{
	for (size_t i = 0; !conf->gpu_detect && i < conf->n_gres; i++) {
		const Mu__GresConf *g = conf->gres[i];
		if (!g->n_file || strcmp(g->name, "gpu") != 0)
			continue;
		if (strncmp(g->file[0], "/dev/nvidia", strlen("/dev/nvidia")) == 0)
			return exe_gpu_proc.word;
		if (strncmp(g->file[0], "/dev/dri/", strlen("/dev/dri/")) == 0)
			return exe_gpu_kfd.word;
	}
	return conf->gpu_detect;
}

static void open_kernel_log(struct agent *a)
{
	struct agent_gpu_state *g = a->gpu.state;
	struct epoll_event event = {.events = EPOLLIN | EPOLLET};
	g->log_fd = exe_kernel_xids_open();
	if (g->log_fd < 0 || epoll_ctl(a->gpu.fd, EPOLL_CTL_ADD, g->log_fd, &event))
		diag_info("%s/dev/kmsg: %s; Xid errors are noticed only on GPUs that jobs use", exe_gpu_root(), strerror(errno));
}

/* The child is waited for here, because the agent may fork into the background next. */
static void first_scan(struct agent *a)
{
	static Mu__GpuReport none = MU__GPU_REPORT__INIT;
	static char silent[] = "the driver did not respond";
	struct agent_gpu_state *g = a->gpu.state;
	/* No heartbeats are sent meanwhile, and jobs may be running. */
	int64_t half_timeout_usec = a->config->slurmd_timeout_sec * INT64_C(500000);
	int64_t wait_usec = half_timeout_usec && half_timeout_usec < limit_usec(a) ? half_timeout_usec : limit_usec(a);
	none.trouble = silent;
	none.driver_condition = MU_GPU_NO_ANSWER;
	g->found = &none;
	start_scan(a);
	for (bool over = !g->scan.pid; !over && exe_boot_usec() < g->scan_start_usec + wait_usec;) {
		struct pollfd p = {a->gpu.fd, POLLIN, 0};
		poll(&p, 1, 10);
		over = waitpid(g->scan.pid, NULL, WNOHANG) != 0;
		agent_gpu_serve(a);
		if (over)
			gpu_process_close(&g->scan);
	}
	gpu_process_stop(&g->scan, true);
	gpu_process_close(&g->scan);
}

void agent_gpu_start(struct agent *a)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct mu_err err = {0};
	const char *how = source_for(a->conf);
	if (!how && !a->inventory.unit_count)
		return;
	struct agent_gpu_state *g = a->gpu.state = calloc(1, sizeof *g);
	a->gpu.fd = epoll_create1(EPOLL_CLOEXEC);
	if (!g || a->gpu.fd < 0)
		diag_fatal("cannot watch the GRES devices: %s", strerror(errno));
	g->how = how;
	g->log_fd = -1;
	if (how)
		first_scan(a);
	/* Until the jobs are recovered, any GPU may be held by one. */
	Mu__GpuMap *map = a->conf->gpu_detect ? load_map(a, &arena) : NULL;
	for (size_t i = 0; map && i < map->n_slot; i++)
		map->slot[i]->pinned = map->slot[i]->expected = !a->print_gres;
	if (exe_gres_take(&a->inventory, a->conf, g->found, map, &err))
		diag_fatal("%s", err.text);
	if (a->conf->gpu_detect && !a->print_gres)
		g->is_restart = gpu_store_load(a, &g->store, g->health);
	if (a->print_gres)
		log_trouble(a);
	else if (exe_gpu_source_find(how) == &exe_gpu_nvml || (how && strcmp(how, EXE_GPU_ANY) == 0))
		open_kernel_log(a);
}

void agent_gpu_stop(struct agent *a)
{
	if (!a->gpu.state)
		return;
	if (a->conf->gpu_detect && a->gpu.state->settled)
		gpu_store_save(a, &a->gpu.state->store, a->gpu.state->health);
	gpu_process_stop(&a->gpu.state->scan, true);
	gpu_process_stop(&a->gpu.state->monitor, true);
}

/* ---- what people ask on the spot ---- */

static void print_env(uint32_t env)
{
	static const struct {
		uint32_t bit;
		const char *word;
	} row[] = {{MU_GPU_ENV_NVIDIA, "ENV_NVML"},
		   {MU_GPU_ENV_AMD, "ENV_RSMI"},
		   {MU_GPU_ENV_INTEL, "ENV_ONEAPI"},
		   {MU_GPU_ENV_OPENCL, "ENV_OPENCL"},
		   {MU_GPU_ENV_UUID, "ENV_UUID"}};
	for (size_t i = 0; i < sizeof row / sizeof *row; i++)
		if (env & row[i].bit)
			printf(",%s", row[i].word);
}

static void print_condition(uint32_t condition)
{
	if (condition)
		printf("GpuCondition=%s\n", mu_condition_rule(condition)->name);
}

/* For muster doctor. */
static void print_conditions(const Mu__GpuReport *found)
{
	print_condition(found->driver_condition);
	print_condition(found->missing_condition);
	for (size_t i = 0; i < found->n_fault; i++)
		print_condition(found->fault[i]->condition);
	for (size_t i = 0; i < found->n_warning; i++)
		print_condition(found->warning[i]);
}

bool agent_gpu_print(const struct agent *a)
{
	bool complete = true;
	const struct exe_inventory *inv = &a->inventory;
	for (size_t i = 0; i < inv->unit_count; i++) {
		const struct exe_unit *u = &inv->unit[i];
		complete = complete && (u->counted || a->conf->gpu_detect);
		if (!u->counted)
			continue;
		printf("Gres Name=%s Type=%s Count=1 Index=%u File=%s", u->name,
		       u->type[0] ? u->type
		       : u->card  ? exe_gpu_type(u->card->product, &((struct agent *)a)->conf_arena)
				  : "(null)",
		       u->index, u->file);
		for (size_t k = 0; u->row && k < u->row->n_file; k++)
			printf(",%s", u->row->file[k]);
		if (u->row && u->row->cores)
			printf(" Cores=%s CoreCnt=%u", u->row->cores, inv->cpus / inv->threads_per_core);
		for (size_t k = 0; u->row && k < u->row->n_link; k++)
			printf("%s%d", k ? "," : " Links=", u->row->link[k]);
		printf(" Flags=HAS_FILE%s", u->type[0] || u->card ? ",HAS_TYPE" : "");
		print_env(u->env);
		if (u->card)
			printf(" UUID=%s PCI=%s Memory=%lluM", u->card->uuid ? u->card->uuid : "(null)",
			       u->card->pci ? u->card->pci : "(null)", (unsigned long long)u->card->mem_mib);
		printf("\n");
	}
	if (inv->gpus && a->conf->gpu_detect)
		print_conditions(inv->gpus);
	return complete;
}

/* "gpu:nvidia_a100:8,gpu:nvidia_t4:2" of all cards that were found. */
void agent_gpu_counts(const Mu__GpuReport *cards, struct mu_buf *out)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	for (size_t i = 0; i < cards->n_card; i++) {
		const char *type = exe_gpu_type(cards->card[i]->product, &arena);
		size_t before = 0, same = 0;
		for (size_t k = 0; k < cards->n_card; k++)
			if (!cards->card[k]->no_instances &&
			    strcmp(exe_gpu_type(cards->card[k]->product, &arena), type) == 0) {
				before += k < i;
				same++;
			}
		if (!before && !cards->card[i]->no_instances)
			mu_buf_printf(out, "%sgpu:%s:%zu", out->len ? "," : "", type, same);
	}
}
