/* exec/agent/gpu_health.c: see gpu_health.h. */
#include "exec/agent/gpu_health.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "exec/agent/launch/agent_launch.h"
#include "exec/agent/runtime/feature_version.h"
#include "exec/common/shepherd.h"
#include "exec/common/spool.h"
#include "exec/hardware/gres.h"
#include "exec/hardware/xid.h"
#include "log/os/diag.h"
#include "proto/config/conf.h"
#include "proto/value/hang_limit.h"
#include "proto/value/states.h"

enum {
	FIRST_SAMPLE_USEC = 20000000,
	GRACE_TIMEOUTS = 3, /* of MusterGpuTimeout */
	LOG_RECORD_MAX = 8192,
	LOG_READS_MAX = 65536 /* more records than the kernel's buffer usually holds */
};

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

/* ---- not ready, and cannot be observed ---- */

int64_t gpu_health_grace_usec(const struct agent *a)
{
	return GRACE_TIMEOUTS * mu_conf_MusterGpuTimeout(a->live) * INT64_C(1000000);
}

enum mu_gpu_condition gpu_health_wait_condition(const struct gpu_health *h)
{
	if (h->driver)
		return h->driver;
	return mu_gpu_rule(h->seen)->state == MU_GPU_BROKEN ? MU_GPU_NONE : h->seen;
}

bool gpu_health_is_overdue(const struct agent *a, const struct gpu_health *h)
{
	if (h->unready_boot_usec)
		return exe_boot_usec() - h->unready_boot_usec >= gpu_health_grace_usec(a);
	return mu_gpu_rule(gpu_health_wait_condition(h))->drain == MU_GPU_DRAINS_AT_ONCE;
}

static void describe_wait(const struct exe_unit *u, const struct gpu_health *h, struct gpu_wait *ret)
{
	const struct mu_gpu_rule *rule = mu_gpu_rule(gpu_health_wait_condition(h));
	char subject[32] = "gpus";

	if (!h->driver)
		snprintf(subject, sizeof subject, "gpu %u", u->index);
	snprintf(ret->text, sizeof ret->text, "%s %s: %s; %s", subject, mu_gpu_state_text(rule->state),
		 rule->text, rule->remedy);
}

void gpu_health_review(struct agent *a, struct gpu_health *health, struct gpu_wait *wait)
{
	struct gpu_wait now = {0};

	for (size_t i = 0; i < a->inventory.unit_count && !agent_predates(a, SCH_LEVEL_GPU_STATES); i++) {
		const struct exe_unit *u = &a->inventory.unit[i];
		struct gpu_health *h = &health[i];
		enum mu_gpu_condition condition =
		    u->card && u->counted ? gpu_health_wait_condition(h) : MU_GPU_NONE;

		if (mu_gpu_rule(condition)->drain != MU_GPU_DRAINS_AFTER_GRACE)
			h->unready_boot_usec = 0;
		else if (!h->unready_boot_usec)
			h->unready_boot_usec = exe_boot_usec();
		if (!condition || now.drains)
			continue;
		now.drains = gpu_health_is_overdue(a, h);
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

/* ---- broken ---- */

/* Before SCH_LEVEL_GPU_STATES, every condition is a fault, except errors of NVML on a card that it still lists. */
static bool is_fault(const struct agent *a, enum mu_gpu_condition condition)
{
	if (agent_predates(a, SCH_LEVEL_GPU_STATES))
		return condition && condition != MU_GPU_STARTING && condition != MU_GPU_DRIVER_ERROR;
	return mu_gpu_rule(condition)->state == MU_GPU_BROKEN;
}

static bool xid_is_fault(const struct agent *a, uint32_t xid)
{
	return exe_xid_drains(xid, mu_conf_stored(a->live, MU_KEY_MusterXidDrain),
			      mu_conf_stored(a->live, MU_KEY_MusterXidIgnore));
}

static void raise_fault(struct agent *a, struct gpu_health *h, struct exe_unit *u, const char *fault)
{
	char text[640];
	if (h->fault[0] && !h->hang)
		return;
	h->hang = false;
	h->xid = 0;
	snprintf(h->fault, sizeof h->fault, "%s", fault);
	h->registered = false;
	u->row->fault = h->fault;
	a->gpu.changed = true;
	snprintf(text, sizeof text, "GPU %u (%s) of node %s: %s", u->index, u->card->uuid, a->node, h->fault);
	diag_error("%s", text);
	for (struct agent_attempt *t = a->attempt; t; t = t->next)
		if (gpu_job_holds(t, u))
			agent_tell_job(t, text);
}

void gpu_health_driver_fails(struct agent *a, struct gpu_health *health, enum mu_gpu_condition condition)
{
	for (size_t i = 0; i < a->inventory.unit_count; i++) {
		struct exe_unit *u = &a->inventory.unit[i];
		health[i].driver = condition;
		if (!is_fault(a, condition) || !u->card || !u->counted || health[i].fault[0])
			continue;
		raise_fault(a, &health[i], u, mu_gpu_rule(condition)->text);
		health[i].hang = true;
	}
}

static void take_xid(struct agent *a, struct gpu_health *h, struct exe_unit *u, uint32_t xid)
{
	char text[32];
	snprintf(text, sizeof text, "%s %u", mu_gpu_rule(MU_GPU_XID)->text, xid);
	if (xid_is_fault(a, xid)) {
		raise_fault(a, h, u, text);
		if (!h->xid)
			h->xid = xid;
		return;
	}
	h->ecc_excused = h->ecc_excused || xid == EXE_XID_CONTAINED_ECC || xid == EXE_XID_DOUBLE_BIT;
	if (xid != h->last_xid) /* A faulty program can cause thousands. */
		diag_info("GPU %u (%s): %s, which does not drain the node", u->index, u->card->uuid, text);
	h->last_xid = xid;
}

/* Errors from before the agent started do not count. A lower count means that the GPU was reset. */
static void take_ecc_count(struct agent *a, struct gpu_health *h, struct exe_unit *u, uint64_t count)
{
	if (h->ecc_known && count > h->ecc_count) {
		if (!h->ecc_excused) {
			h->ecc_fault = true;
			raise_fault(a, h, u, mu_gpu_rule(MU_GPU_ECC_ERROR)->text);
		}
		h->ecc_excused = false;
	}
	if (count < h->ecc_count)
		h->ecc_fault = h->ecc_excused = false;
	h->ecc_count = count;
	h->ecc_known = true;
}

static struct exe_unit *subject_of(struct agent *a, const Mu__GpuReport *cards, const Mu__GpuFault *f)
{
	return f->card < cards->n_card ? gpu_unit_of(a, cards->card[f->card]) : NULL;
}

/* Xids first: they name the cause of a state, and explain ECC counts. */
static void take_faults(struct agent *a, struct gpu_health *health, const Mu__GpuReport *cards,
			const Mu__GpuReport *report)
{
	const size_t count = report->n_fault;

	for (size_t i = 0; i < 2 * count; i++) {
		bool is_first_pass = i < count;
		const Mu__GpuFault *f = report->fault[is_first_pass ? i : i - count];
		struct exe_unit *u = subject_of(a, cards, f);
		if (!u || is_first_pass != (bool)f->has_xid)
			continue;
		struct gpu_health *h = &health[u - a->inventory.unit];
		if (f->has_xid)
			take_xid(a, h, u, f->xid);
		else if (!f->has_condition)
			take_ecc_count(a, h, u, f->uncorrected);
		else if (is_fault(a, f->condition))
			raise_fault(a, h, u, mu_gpu_rule(f->condition)->text);
	}
}

static enum mu_gpu_condition reported_condition(const Mu__GpuReport *report, uint32_t card)
{
	for (size_t i = 0; i < report->n_fault; i++)
		if (report->fault[i]->card == card && report->fault[i]->has_condition)
			return report->fault[i]->condition;
	return MU_GPU_NONE;
}

/* Whether the fault in H can be over although a job still uses the GPU. An Xid is an event, so nothing shows its end. */
static bool clears_in_use(const struct agent *a, const struct gpu_health *h)
{
	if (agent_predates(a, SCH_LEVEL_GPU_STATES))
		return h->hang;
	return !is_fault(a, h->seen) && !(h->xid && xid_is_fault(a, h->xid));
}

static bool may_clear(const struct gpu_health *h)
{
	return h->fault[0] && h->registered && !h->ecc_fault;
}

static void clear_fault(struct gpu_health *h, struct exe_unit *u)
{
	diag_info("GPU %u (%s) responds normally after \"%s\"; the node can be resumed", u->index,
		  u->card->uuid, h->fault);
	h->fault[0] = 0;
	h->xid = 0;
	u->row->fault = NULL;
}

void gpu_health_monitored(struct agent *a, struct gpu_health *health, const Mu__GpuReport *cards,
			  const Mu__GpuReport *report)
{
	take_faults(a, health, cards, report);
	for (uint32_t i = 0; i < cards->n_card; i++) {
		struct exe_unit *u = gpu_unit_of(a, cards->card[i]);
		if (!u)
			continue;
		struct gpu_health *h = &health[u - a->inventory.unit];
		h->seen = reported_condition(report, i);
		h->monitored = true;
		/* At once, because the controllers would end a run for a fault that is over. */
		if (may_clear(h) && !u->missing && !agent_predates(a, SCH_LEVEL_GPU_STATES) &&
		    clears_in_use(a, h)) {
			clear_fault(h, u);
			a->gpu.changed = true;
		}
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

static enum mu_gpu_condition scanned_condition(const struct exe_unit *u, const Mu__GpuReport *found)
{
	if (found->driver_condition)
		return found->driver_condition;
	if (u->missing && gpu_has_other_layout(u, found))
		return MU_GPU_MIG_CHANGED;
	if (u->missing)
		return found->missing_condition ? found->missing_condition : MU_GPU_LOST;
	enum mu_gpu_condition condition = reported_condition(found, u->card_index);
	/* Without persistence mode, the scan itself has made the card register anew. */
	return condition == MU_GPU_FABRIC_REGISTERING && u->card->not_persistent ? MU_GPU_NONE : condition;
}

static bool found_healthy(struct agent *a, const struct exe_unit *u, const Mu__GpuReport *found)
{
	if (u->missing)
		return false;
	for (size_t i = 0; i < found->n_fault; i++) {
		const Mu__GpuFault *f = found->fault[i];
		if (subject_of(a, found, f) == u &&
		    (is_fault(a, f->condition) || (f->has_xid && xid_is_fault(a, f->xid))))
			return false;
	}
	return true;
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
	for (size_t i = 0; i < inv->unit_count; i++)
		if (inv->unit[i].card)
			follow_card(&health[i], &inv->unit[i]);
	take_faults(a, health, found, found);
	for (size_t i = 0; i < inv->unit_count; i++) {
		struct exe_unit *u = &inv->unit[i];
		struct gpu_health *h = &health[i];
		if (!u->card)
			continue;
		h->driver = found->driver_condition;
		if (!h->monitored || u->missing)
			h->seen = scanned_condition(u, found);
		if (u->missing && u->counted && agent_predates(a, SCH_LEVEL_GPU_STATES))
			raise_fault(a, h, u,
				    found->trouble ? found->trouble : mu_gpu_rule(MU_GPU_LOST)->text);
		else if (u->missing && u->counted && is_fault(a, h->seen))
			raise_fault(a, h, u, mu_gpu_rule(h->seen)->text);
		if (!may_clear(h) || (gpu_in_use(a, u) && !clears_in_use(a, h)) ||
		    !found_healthy(a, u, found))
			continue;
		clear_fault(h, u);
	}
}

static bool take_log_record(struct agent *a, struct gpu_health *health, const char *line)
{
	struct exe_xid_record r;
	bool idle = false;
	if (!exe_xid_parse(line, &r))
		return false;
	for (size_t i = 0; i < a->inventory.unit_count; i++) {
		struct exe_unit *u = &a->inventory.unit[i];
		if (!u->card || !exe_xid_is_at(&r, u->card->pci) ||
		    (u->card->mig && r.gpu_instance >= 0 &&
		     (uint32_t)r.gpu_instance != u->card->gpu_instance))
			continue;
		take_xid(a, &health[i], u, r.xid);
		idle = idle || !gpu_in_use(a, u);
	}
	return idle;
}

bool gpu_health_read_log(struct agent *a, struct gpu_health *health, int fd)
{
	char text[LOG_RECORD_MAX];
	bool idle = false;
	for (int i = 0; i < LOG_READS_MAX; i++) {
		ssize_t n = read(fd, text, sizeof text - 1);
		if (n < 0 && errno == EPIPE)
			continue; /* Records were overwritten; the next read gives the oldest that is left. */
		if (n <= 0)
			break;
		text[n] = 0;
		for (char *rest = text; rest;)
			idle = take_log_record(a, health, strsep(&rest, "\n")) || idle;
	}
	return idle;
}
