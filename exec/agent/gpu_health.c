/* exec/agent/gpu_health.c: see gpu_health.h. */
#include "exec/agent/gpu_health.h"

#include <stdio.h>
#include <string.h>

#include "exec/agent/gpu_errors.h"
#include "exec/agent/launch/agent_launch.h"
#include "exec/common/spool.h"
#include "exec/hardware/gres.h"
#include "log/os/diag.h"
#include "proto/base/min_max.h"
#include "proto/config/conf.h"
#include "proto/config/extra_keys.h"
#include "proto/layout/step_gres.h"
#include "proto/value/hang_limit.h"
#include "proto/value/states.h"

enum {
	FIRST_SAMPLE_USEC = 20000000,
	GRACE_TIMEOUTS = 3,	  /* of MusterGpuTimeout */
	REMOVAL_USEC = 60000000,  /* an NVLink error explains the removal of channels for so long */
	INCIDENT_USEC = 2000000,  /* the signals of one memory error arrive within this time */
	CONTAINED_USEC = 10000000 /* and the ECC count has caught up with its Xid after this time */
};

#define XID_EVENTS                                                             \
	(MU_CONDITION_BIT(MU_GPU_UNKNOWN_XID) | MU_CONDITION_BIT(MU_GPU_XID) | \
	 MU_CONDITION_BIT(MU_GPU_HARDWARE_XID))
#define ECC_EVENTS (MU_CONDITION_BIT(MU_GPU_ECC_ON_CARD) | MU_CONDITION_BIT(MU_GPU_ECC_ERROR))
/* A GPU has these in normal operation too. */
#define TRANSITIONS                                                                        \
	(MU_CONDITION_BIT(MU_GPU_FABRIC_REGISTERING) | MU_CONDITION_BIT(MU_GPU_STARTING) | \
	 MU_CONDITION_BIT(MU_GPU_MIG_CHANGED))

struct exe_unit *gpu_unit_of(struct agent *a, const Mu__GpuCard *card)
{
	for (size_t i = 0; i < a->inventory.unit_count; i++) {
		struct exe_unit *u = &a->inventory.unit[i];
		if (u->card && exe_gpu_same(u->card, card))
			return u;
	}
	return NULL;
}

bool gpu_job_holds(const struct agent_attempt *t, const struct exe_unit *u)
{
	const Mu__AllocNode *here = run_has_ended(t->record) || t->facts.has_rebooted ? NULL : t->order->here;
	return here && exe_unit_is_among(u, here->gres, here->n_gres);
}

bool gpu_in_use(const struct agent *a, const struct exe_unit *u)
{
	for (const struct agent_attempt *t = a->attempt; t; t = t->next)
		if ((run_is_running(t->record) || t->steps_live) && gpu_job_holds(t, u))
			return true;
	return false;
}

static bool is_measured(const Mu__GpuMeter *m)
{
	for (size_t i = 0; m && i < m->usage->n_gpu; i++)
		if (!m->usage->gpu[i]->measured_sec)
			return false;
	return m != NULL;
}

/* The first of the job's options that goes by the use of its GPUs, or NULL. */
static const char *option_needing_gpus(const Mu__AttemptOrder *order)
{
	if (mu_hang_limit(order->spec, MU_HANG_ALL_GPUS).sec)
		return mu_hang_option(MU_HANG_ALL_GPUS);
	if (mu_hang_limit(order->spec, MU_HANG_ANY_GPU).sec)
		return mu_hang_option(MU_HANG_ANY_GPU);
	if (!mu_hang_limit(order->spec, MU_HANG_START).sec)
		return NULL;
	for (size_t i = 0; order->here && i < order->here->n_gres; i++)
		if (strcmp(order->here->gres[i]->name, "gpu") == 0)
			return mu_hang_option(MU_HANG_START);
	return NULL;
}

void gpu_health_warn_unmeasured(struct agent *a)
{
	for (struct agent_attempt *t = a->attempt; t; t = t->next) {
		const char *option = option_needing_gpus(t->order);

		if (!option || !run_is_running(t->record) || !t->steps_live || t->order->suspended)
			continue;
		if (t->order->n_het && !t->order->here->n_gres) /* Another component may have GPUs. */
			continue;
		bool has_devices = t->order->here && t->order->here->n_gres;

		if (!t->gpu_check_boot_usec)
			t->gpu_check_boot_usec = exe_boot_usec() + (has_devices ? FIRST_SAMPLE_USEC : 0);
		if (exe_boot_usec() < t->gpu_check_boot_usec)
			continue;
		t->gpu_check_boot_usec = INT64_MAX;
		if (!is_measured(t->record->gpu_meter))
			agent_tell_job(t, mu_arena_printf(&t->arena,
							  "%s has no effect: it needs whole GPUs, found by "
							  "AutoDetect=nvml or rsmi",
							  option));
	}
}

/* ---- what follows from the conditions ---- */

static uint64_t report_only(const struct agent *a)
{
	return mu_conditions_parse(mu_conf_extra(a->live, MU_KEY_MusterGpuReportOnly));
}

static enum mu_condition xid_condition(const struct agent *a, uint32_t xid)
{
	return exe_xid_condition(xid, mu_conf_stored(a->live, MU_KEY_MusterXidDrain),
				 mu_conf_stored(a->live, MU_KEY_MusterXidIgnore));
}

static uint64_t states_of(const struct gpu_health *h)
{
	return (h->present | h->compared | MU_CONDITION_BIT(h->driver)) & ~MU_CONDITION_BIT(MU_GPU_NONE);
}

void gpu_health_text(const struct gpu_health *h, enum mu_condition condition, char text[GPU_TEXT_BYTES])
{
	if (MU_CONDITION_BIT(condition) & XID_EVENTS)
		snprintf(text, GPU_TEXT_BYTES, "%s %u", mu_condition_rule(condition)->text, h->xid);
	else
		snprintf(text, GPU_TEXT_BYTES, "%s", mu_condition_rule(condition)->text);
}

static void raise_fault(struct agent *a, struct gpu_health *h, struct exe_unit *u, enum mu_condition cause)
{
	char message[640];

	h->cause = cause;
	gpu_health_text(h, cause, h->fault);
	h->registered = false;
	u->row->fault = h->fault;
	a->gpu.changed = true;
	snprintf(message, sizeof message, "GPU %u (%s) of node %s: %s", u->index, u->card->uuid, a->node,
		 h->fault);
	diag_error("%s", message);
	for (struct agent_attempt *t = a->attempt; t; t = t->next)
		if (gpu_job_holds(t, u))
			agent_tell_job(t, message);
}

static void clear_fault(struct agent *a, struct gpu_health *h, struct exe_unit *u)
{
	diag_info("GPU %u (%s) no longer has the fault \"%s\"", u->index, u->card->uuid, h->fault);
	h->fault[0] = 0;
	h->cause = MU_GPU_NONE;
	u->row->fault = NULL;
	a->gpu.changed = true;
}

static void note_holder(const struct agent *a, struct gpu_health *h, const struct exe_unit *u)
{
	const struct agent_attempt *t = a->attempt;

	while (t && !gpu_job_holds(t, u))
		t = t->next;
	h->job = t ? t->order->job : 0;
	h->uid = t ? t->order->uid : 0;
}

/* Whether what U reports now belongs in the record of T. */
static bool concerns_run(const struct agent_attempt *t, const struct exe_unit *u)
{
	return t->record->phase >= RUN_PHASE(RUNNING) && t->record->phase <= RUN_PHASE(CLEANING) &&
	       gpu_job_holds(t, u);
}

static void note_hardware_error(const struct agent *a, const struct gpu_health *h, const struct exe_unit *u,
				uint64_t new_set)
{
	enum mu_condition error =
	    mu_conditions_gravest(new_set & ~mu_conditions_in(MU_DEVICE_UNOBSERVABLE) & ~TRANSITIONS);
	char text[GPU_TEXT_BYTES];

	gpu_health_text(h, error, text);
	for (struct agent_attempt *t = a->attempt; t && error; t = t->next)
		if (concerns_run(t, u))
			gpu_errors_add(t, u, text, exe_boot_usec());
}

static void log_report_only(const struct agent *a, struct gpu_health *h, const struct exe_unit *u,
			    uint64_t set)
{
	for (uint32_t i = 0; i < MU_CONDITION_COUNT; i++)
		if (set & ~h->logged & MU_CONDITION_BIT(i))
			diag_error("GPU %u (%s): %s; %s %s", u->index, u->card->uuid,
				   mu_condition_rule(i)->text,
				   report_only(a) & MU_CONDITION_BIT(i) ? "MusterGpuReportOnly covers"
									: "no action is taken for",
				   mu_condition_rule(i)->name);
	h->logged = set;
}

/* Derives the fault and the wait of a GPU from its conditions. */
static void judge(struct agent *a, struct gpu_health *h, struct exe_unit *u)
{
	uint64_t reported = report_only(a) | mu_conditions_in(MU_DEVICE_HEALTHY);
	uint64_t states = u->counted || !u->missing ? states_of(h) : 0;

	log_report_only(a, h, u, (states | h->events) & reported);
	h->events &= ~reported;
	/* While a GPU cannot be observed, nothing shows that a state has ended. */
	if (!(states & mu_conditions_in(MU_DEVICE_UNOBSERVABLE) & ~h->overruled))
		h->overruled &= states;
	uint64_t acting = (states & ~h->overruled & ~reported) | h->events;
	uint64_t faults = acting & mu_conditions_in(MU_DEVICE_BROKEN);

	if (acting & ~h->acting) {
		h->registered = false;
		note_holder(a, h, u);
		note_hardware_error(a, h, u, acting & ~h->acting);
	}
	h->acting = acting;
	h->wait = mu_conditions_gravest(acting & ~faults);
	bool is_disregarded = MU_CONDITION_BIT(h->cause) & (reported | h->overruled);
	bool may_be_over = h->registered && !u->missing;

	if (faults && !h->fault[0])
		raise_fault(a, h, u, mu_conditions_gravest(faults));
	else if (!faults && h->fault[0] && (is_disregarded || may_be_over))
		clear_fault(a, h, u);
}

/* ---- events ---- */

static void add_xid_event(const struct agent *a, struct gpu_health *h, uint32_t xid)
{
	enum mu_condition condition = xid_condition(a, xid);

	if (condition > mu_conditions_gravest(h->events & XID_EVENTS) &&
	    !(report_only(a) & MU_CONDITION_BIT(condition)))
		h->xid = xid;
	h->events |= MU_CONDITION_BIT(condition);
}

static void begin_memory_error(struct gpu_health *h)
{
	if (!h->memory_error_boot_usec)
		h->memory_error_boot_usec = exe_boot_usec();
}

/* The driver has ended the processes that a contained error affects, and the others may go on. The ECC count is that
 * of the whole card, so it is no evidence about the run on any one instance. */
static void judge_memory_error(const struct agent *a, struct gpu_health *h, const struct exe_unit *u)
{
	bool is_contained = h->contained_boot_usec;

	if (h->has_double_bit_xid && !is_contained)
		add_xid_event(a, h, EXE_XID_DOUBLE_BIT);
	else if (h->has_double_bit_xid || (!is_contained && u->card->mig))
		h->events |= MU_CONDITION_BIT(MU_GPU_ECC_ON_CARD);
	else if (!is_contained)
		h->events |= MU_CONDITION_BIT(MU_GPU_ECC_ERROR);
	h->memory_error_boot_usec = 0;
	h->has_double_bit_xid = false;
}

static void note_contained(const struct agent *a, struct gpu_health *health, const struct exe_unit *u)
{
	const char *pci = u->card->pci;

	for (size_t i = 0; pci && i < a->inventory.unit_count; i++) {
		const Mu__GpuCard *card = a->inventory.unit[i].card;

		if (card && card->pci && strcmp(card->pci, pci) == 0)
			health[i].contained_boot_usec = exe_boot_usec();
	}
}

/* Two hardware errors kill a program but may leave its GPU healthy: a contained one, and an NVLink error for which the
 * driver removes the program's channels. */
static void note_xid(const struct agent *a, struct gpu_health *h, const struct exe_unit *u,
		     const struct exe_xid_record *r)
{
	bool counts = !exe_xid_is_listed(mu_conf_stored(a->live, MU_KEY_MusterXidIgnore), r->xid);
	bool is_contained = counts && r->xid == EXE_XID_CONTAINED_ECC;
	bool follows_nvlink =
	    r->xid == EXE_XID_CHANNEL_REMOVED && r->boot_usec - h->nvlink_boot_usec < REMOVAL_USEC;

	if (counts && exe_xid_is_listed(EXE_XIDS_NVLINK, r->xid))
		h->nvlink_boot_usec = r->boot_usec;
	if (counts && r->is_fatal)
		h->events |= MU_CONDITION_BIT(MU_GPU_NVLINK_FATAL);
	for (struct agent_attempt *t = a->attempt; t; t = t->next) {
		if (!concerns_run(t, u))
			continue;
		gpu_errors_add_xid(a, t, u, r->xid);
		if (is_contained || (follows_nvlink && h->nvlink_boot_usec > t->record->begin_mono_usec))
			gpu_errors_add(t, u, NULL, r->boot_usec);
	}
}

static void take_xid(const struct agent *a, struct gpu_health *health, const struct exe_unit *u,
		     const struct exe_xid_record *record)
{
	uint32_t xid = record->xid;
	struct gpu_health *h = &health[u - a->inventory.unit];
	enum mu_condition condition = xid_condition(a, xid);
	bool is_disregarded = !condition || report_only(a) & MU_CONDITION_BIT(condition);

	if (xid != h->last_xid) /* A faulty program can cause thousands. */
		diag_info("GPU %u (%s): Xid %u%s", u->index, u->card->uuid, xid,
			  is_disregarded && !record->is_fatal ? ", which does not drain the node" : "");
	h->last_xid = xid;
	note_xid(a, h, u, record);
	if (xid == EXE_XID_CONTAINED_ECC || (xid == EXE_XID_DOUBLE_BIT && is_disregarded))
		note_contained(a, health, u);
	if (xid == EXE_XID_DOUBLE_BIT && !is_disregarded) {
		begin_memory_error(h);
		h->has_double_bit_xid = true;
	} else if (condition) {
		add_xid_event(a, h, xid);
	}
}

/* Errors from before the agent's first start in this boot do not count. A lower count means that the GPU was reset. */
static void take_ecc_count(struct gpu_health *h, uint64_t count)
{
	if (h->ecc_known && count > h->ecc_count && !h->contained_boot_usec)
		begin_memory_error(h);
	if (count < h->ecc_count)
		h->events &= ~ECC_EVENTS;
	if (!h->memory_error_boot_usec && exe_boot_usec() - h->contained_boot_usec > CONTAINED_USEC)
		h->contained_boot_usec = 0;
	h->ecc_count = count;
	h->ecc_known = true;
}

/* After a scan has found the GPU. NVML does not report resets, so an Xid of the hardware waits for a resume.
 * Any other Xid ends with the jobs on the GPU. */
static void end_events(const struct agent *a, struct gpu_health *h, const struct exe_unit *u)
{
	if (!h->registered || gpu_in_use(a, u))
		return;
	h->events &= ~XID_EVENTS | MU_CONDITION_BIT(MU_GPU_HARDWARE_XID);
}

/* ---- observations ---- */

/* Takes the Xids and ECC counts of REPORT. A scan's count may be older than that of the monitor. */
static void take_events(struct agent *a, struct gpu_health *health, const Mu__GpuReport *cards,
			const Mu__GpuReport *report)
{
	bool is_scan = cards == report;

	for (size_t i = 0; i < report->n_fault; i++) {
		const Mu__GpuFault *f = report->fault[i];
		const struct exe_unit *u =
		    f->card < cards->n_card ? gpu_unit_of(a, cards->card[f->card]) : NULL;

		if (!u)
			continue;
		struct gpu_health *h = &health[u - a->inventory.unit];

		if (f->has_xid)
			take_xid(a, health, u,
				 &(struct exe_xid_record){.xid = f->xid, .boot_usec = exe_boot_usec()});
		else if (f->has_uncorrected && !(is_scan && h->monitored))
			take_ecc_count(h, f->uncorrected);
	}
}

static uint64_t reported_states(const Mu__GpuReport *report, uint32_t card)
{
	uint64_t set = 0;

	for (size_t i = 0; i < report->n_fault; i++)
		if (report->fault[i]->card == card && report->fault[i]->condition < MU_CONDITION_COUNT)
			set |= MU_CONDITION_BIT(report->fault[i]->condition);
	return set & ~MU_CONDITION_BIT(MU_GPU_NONE);
}

void gpu_health_monitored(struct agent *a, struct gpu_health *health, const Mu__GpuReport *cards,
			  const Mu__GpuReport *report)
{
	take_events(a, health, cards, report);
	for (uint32_t i = 0; i < cards->n_card; i++) {
		struct exe_unit *u = gpu_unit_of(a, cards->card[i]);

		if (!u)
			continue;
		struct gpu_health *h = &health[u - a->inventory.unit];

		h->present = reported_states(report, i) | (u->missing ? h->present : 0);
		h->monitored = true;
		h->monitored_boot_usec = exe_boot_usec();
		judge(a, h, u);
	}
}

bool gpu_has_other_layout(const struct exe_unit *u, const Mu__GpuReport *found)
{
	for (size_t i = 0; u->card->pci && i < found->n_card; i++) {
		const Mu__GpuCard *c = found->card[i];
		if (c->pci && strcmp(c->pci, u->card->pci) == 0 &&
		    (u->card->mig || c->mig || c->no_instances))
			return true;
	}
	return false;
}

static uint64_t scanned_states(const struct exe_unit *u, const Mu__GpuReport *found)
{
	if (found->driver_condition)
		return 0;
	if (u->missing && gpu_has_other_layout(u, found))
		return MU_CONDITION_BIT(MU_GPU_MIG_CHANGED);
	if (u->missing)
		return MU_CONDITION_BIT(found->missing_condition ? found->missing_condition : MU_GPU_LOST);
	uint64_t set = reported_states(found, u->card_index);

	/* Without persistence mode, the scan itself has made the card register anew. */
	return u->card->not_persistent ? set & ~MU_CONDITION_BIT(MU_GPU_FABRIC_REGISTERING) : set;
}

/* Carries a unit's state over to the rebuilt inventory, unless another card has taken its index. */
static void follow_card(struct gpu_health *h, struct exe_unit *u)
{
	if (strncmp(h->uuid, u->card->uuid, sizeof h->uuid - 1) != 0) {
		if (h->uuid[0])
			diag_info("GPU %u is now %s instead of %s", u->index, u->card->uuid, h->uuid);
		*h = (struct gpu_health){0};
		snprintf(h->uuid, sizeof h->uuid, "%s", u->card->uuid);
	}
	u->row->fault = h->fault[0] ? h->fault : NULL;
}

void gpu_health_scanned(struct agent *a, struct gpu_health *health, const Mu__GpuReport *found)
{
	struct exe_inventory *inv = &a->inventory;

	for (size_t i = 0; i < inv->unit_count; i++) {
		if (!inv->unit[i].card)
			continue;
		follow_card(&health[i], &inv->unit[i]);
		if (!inv->unit[i].missing)
			end_events(a, &health[i], &inv->unit[i]);
	}
	take_events(a, health, found, found);
	for (size_t i = 0; i < inv->unit_count; i++) {
		struct exe_unit *u = &inv->unit[i];
		struct gpu_health *h = &health[i];

		if (!u->card)
			continue;
		h->driver = found->driver_condition;
		h->compared = scanned_states(u, found) & MU_CONDITION_BIT(MU_FABRIC_NVLINK_DEGRADED);
		if (!h->monitored || u->missing)
			h->present = scanned_states(u, found);
		judge(a, h, u);
	}
}

void gpu_health_driver_fails(struct agent *a, struct gpu_health *health, enum mu_condition condition)
{
	for (size_t i = 0; i < a->inventory.unit_count; i++) {
		health[i].driver = condition;
		if (a->inventory.unit[i].card)
			judge(a, &health[i], &a->inventory.unit[i]);
	}
}

bool gpu_health_logged(struct agent *a, struct gpu_health *health, const struct exe_xid_record *record)
{
	bool idle = false;

	for (size_t i = 0; i < a->inventory.unit_count; i++) {
		struct exe_unit *u = &a->inventory.unit[i];

		if (!u->card || !exe_xid_is_at(record, u->card->pci))
			continue;
		if (u->card->mig && record->gpu_instance >= 0 &&
		    (uint32_t)record->gpu_instance != u->card->gpu_instance)
			continue;
		take_xid(a, health, u, record);
		judge(a, &health[i], u);
		idle = idle || !gpu_in_use(a, u);
	}
	return idle;
}

void gpu_health_run_failed(struct agent *a, struct gpu_health *health, const struct agent_attempt *t)
{
	for (size_t i = 0; i < a->inventory.unit_count; i++) {
		struct exe_unit *u = &a->inventory.unit[i];

		if (!u->card || !health[i].memory_error_boot_usec || !gpu_job_holds(t, u))
			continue;
		judge_memory_error(a, &health[i], u);
		judge(a, &health[i], u);
	}
}

/* A condition that needs a resume ends no run, but it explains one that has failed. */
static char *gpu_trouble(const struct agent *a, const struct gpu_health *health, struct agent_attempt *t,
			 const struct exe_unit *unit)
{
	char text[GPU_TEXT_BYTES];

	if (unit->row && unit->row->fault)
		return mu_arena_strdup(&t->arena, unit->row->fault);
	if (!health || !(t->codes.exit_code || t->codes.exit_signal))
		return NULL;
	const struct gpu_health *h = &health[unit - a->inventory.unit];

	if (mu_condition_rule(h->wait)->drain != MU_DRAINS_AT_ONCE)
		return NULL;
	gpu_health_text(h, h->wait, text);
	return mu_arena_strdup(&t->arena, text);
}

Mu__RunFault *gpu_health_run_fault(struct agent *a, const struct gpu_health *health, struct agent_attempt *t)
{
	const Mu__AllocNode *here = t->order->here;
	uint32_t index[EXE_GRES_UNITS_MAX];
	uint32_t count =
	    here ? mu_step_gres_gpu_indexes(here->gres, here->n_gres, index, EXE_GRES_UNITS_MAX) : 0;

	for (uint32_t i = 0; i < count; i++) {
		const struct exe_unit *unit = exe_inventory_unit(&a->inventory, "gpu", index[i]);
		Mu__RunFault fault = MU__RUN_FAULT__INIT;

		fault.detail = unit ? gpu_trouble(a, health, t, unit) : NULL;
		if (!fault.detail)
			continue;
		fault.has_kind = fault.has_gpu = true;
		fault.kind = MU__FAULT_KIND__FAULT_GPU;
		fault.node = (char *)a->node;
		fault.gpu = index[i];
		return mu_arena_dup(&t->arena, &fault, sizeof fault);
	}
	return NULL;
}

void gpu_health_resumed(struct agent *a, struct gpu_health *health)
{
	for (size_t i = 0; i < a->inventory.unit_count; i++) {
		struct exe_unit *u = &a->inventory.unit[i];
		struct gpu_health *h = &health[i];

		if (!u->card || !h->registered || !(h->acting || h->fault[0]))
			continue;
		diag_info("GPU %u (%s): a resume has overruled its conditions", u->index, u->card->uuid);
		h->overruled |= states_of(h);
		h->events = 0;
		if (h->fault[0])
			clear_fault(a, h, u);
		judge(a, h, u);
	}
	a->gpu.changed = true; /* The controllers have forgotten what else there is. */
}

/* ---- time ---- */

int64_t gpu_health_grace_usec(const struct agent *a)
{
	return GRACE_TIMEOUTS * mu_conf_MusterGpuTimeout(a->live) * INT64_C(1000000);
}

bool gpu_health_is_overdue(const struct agent *a, const struct gpu_health *h)
{
	bool grace_is_over =
	    h->unready_boot_usec && exe_boot_usec() - h->unready_boot_usec >= gpu_health_grace_usec(a);

	return grace_is_over || mu_condition_rule(h->wait)->drain == MU_DRAINS_AT_ONCE;
}

int64_t gpu_health_due(const struct agent *a, const struct gpu_health *health)
{
	int64_t due_usec = INT64_MAX;

	for (size_t i = 0; i < a->inventory.unit_count; i++)
		if (a->inventory.unit[i].card && health[i].memory_error_boot_usec && !health[i].monitored)
			due_usec = MU_MIN(due_usec, health[i].memory_error_boot_usec + INCIDENT_USEC);
	return due_usec;
}

static void describe_wait(const struct exe_unit *u, const struct gpu_health *h, struct gpu_wait *ret)
{
	const struct mu_condition_rule *rule = mu_condition_rule(h->wait);
	char subject[32] = "gpus", text[GPU_TEXT_BYTES];

	if (h->wait != h->driver)
		snprintf(subject, sizeof subject, "gpu %u", u->index);
	gpu_health_text(h, h->wait, text);
	snprintf(ret->text, sizeof ret->text, "%s %s: %s; %s", subject, mu_device_state_text(rule->state),
		 text, rule->remedy);
}

void gpu_health_list(const struct agent *a, const struct gpu_health *health, struct condition_list *list)
{
	for (size_t i = 0; i < a->inventory.unit_count; i++) {
		const struct exe_unit *u = &a->inventory.unit[i];
		const struct gpu_health *h = &health[i];
		uint64_t reported = h->logged & states_of(h);
		char device[32], text[GPU_TEXT_BYTES];

		if (!u->card || !(h->fault[0] || h->wait || reported))
			continue;
		snprintf(device, sizeof device, "gpu %u", u->index);
		if (h->fault[0]) {
			condition_list_add(list, h->cause, device, h->fault, true, true);
			continue;
		}
		enum mu_condition condition = h->wait ? h->wait : mu_conditions_gravest(reported);
		bool holds = h->wait && u->counted;

		gpu_health_text(h, condition, text);
		condition_list_add(list, condition, device, text, holds,
				   holds && gpu_health_is_overdue(a, h));
	}
}

static void review_gpu(struct agent *a, struct gpu_health *h, struct exe_unit *u)
{
	/* A monitor that is late may still have the signal that explains the others. */
	int64_t known_until_usec = h->monitored ? h->monitored_boot_usec : exe_boot_usec();

	if (h->memory_error_boot_usec && known_until_usec - h->memory_error_boot_usec >= INCIDENT_USEC)
		judge_memory_error(a, h, u);
	if (h->events & XID_EVENTS &&
	    !xid_condition(a, h->xid)) /* The site has added it to MusterXidIgnore. */
		h->events &= ~XID_EVENTS;
	judge(a, h, u);
	if (mu_condition_rule(h->wait)->drain != MU_DRAINS_AFTER_GRACE)
		h->unready_boot_usec = 0;
	else if (!h->unready_boot_usec)
		h->unready_boot_usec = exe_boot_usec();
}

void gpu_health_review(struct agent *a, struct gpu_health *health, struct gpu_wait *wait)
{
	struct gpu_wait now = {0};

	for (size_t i = 0; i < a->inventory.unit_count; i++) {
		struct exe_unit *u = &a->inventory.unit[i];
		struct gpu_health *h = &health[i];

		if (!u->card)
			continue;
		review_gpu(a, h, u);
		if (!h->wait || !u->counted || now.drains)
			continue;
		/* The controllers find those of other kinds in the list of conditions. */
		now.drains = gpu_health_is_overdue(a, h) &&
			     mu_condition_rule(h->wait)->kind == MU__CONDITION_KIND__CONDITION_GPU;
		if (now.drains || !now.text[0])
			describe_wait(u, h, &now);
	}
	if (now.drains == wait->drains && strcmp(now.text, wait->text) == 0)
		return;
	*wait = now;
	a->gpu.changed = true;
	if (now.text[0])
		diag_error("%s; %s", now.text,
			   now.drains ? "the node will be drained" : "new jobs wait meanwhile");
	else
		diag_info("all GPUs are ready and can be observed");
}
