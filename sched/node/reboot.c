/* sched/node/reboot.c: see reboot.h. The texts of reasons are those of scontrol(1). */
#include "sched/node/reboot.h"

#include <assert.h>

#include "proto/config/conf.h"
#include "sched/node/reason.h"

static void append_reason(struct sch_ev *ev, struct sch_node *n, const char *note, bool temporary)
{
	if (n->row->reason)
		sch__reason_add_note(ev, n->row, note, temporary);
	else
		sch__node_set_reason(ev, n, note);
}

static void forget_reboot(struct sch_node *n)
{
	n->row->flags &= ~(uint32_t)NODE_FLAG_REBOOT;
	sch__replace(&n->row->next_state, NULL);
	sch__power_mark(
	    n, 0, MU_POWER_RUN_REBOOT | MU_POWER_REBOOTING | MU_POWER_AGENT_REBOOTS | MU_POWER_STAYS_DOWN);
}

bool sch__reboot_applies(const struct sch_node *n)
{
	return n->row->base_state != NODE_FUTURE &&
	       !(n->row->flags & (MU_NODE_OFF | NODE_FLAG_POWER_DOWN | NODE_FLAG_REBOOT));
}

void sch__reboot_request(struct sch_ev *ev, struct sch_node *n, const Mu__NodeUpdate *u)
{
	n->row->flags |= NODE_FLAG_REBOOT;
	if (u->reason && *u->reason)
		sch__node_set_reason(ev, n, u->reason);
	else if (!n->row->reason)
		sch__node_set_reason(ev, n, u->asap ? "Reboot ASAP" : "reboot requested");
	if (u->asap)
		sch__power_drain(ev->st, n);
	sch__replace(&n->row->next_state, u->next_state);
}

void sch__reboot_cancel(struct sch_ev *ev, struct sch_node *n)
{
	if (n->row->flags & NODE_FLAG_REBOOT_ISSUED)
		sch__power_enter(ev, n, 0);
	if (n->row->flags & NODE_FLAG_POWERING_UP) { /* A job's reboot goes on. */
		n->row->flags &= ~(uint32_t)NODE_FLAG_REBOOT;
		sch__replace(&n->row->next_state, NULL);
	} else {
		forget_reboot(n);
	}
	sch__power_undrain(n);
	sch__node_settle_reason(ev, n);
}

static void run_reboot_program(struct sch_ev *ev, struct sch_node *n)
{
	assert(n->row->flags & MU_NODE_OFF && !(n->row->power_marks & MU_POWER_REBOOTING));
	sch__power_mark(n, MU_POWER_REBOOTING, MU_POWER_JOB_REBOOT);
	SCH_SET(n->row, power_pos, ev->at->pos);
	if (mu_conf_SlurmctldParameters_reboot_from_controller(sch__conf(ev->st)))
		sch__power_run(ev, n, MU_POWER_RUN_REBOOT);
	else
		sch__power_mark(n, MU_POWER_AGENT_REBOOTS, 0);
}

bool sch__reboot_issue(struct sch_ev *ev, struct sch_node *n)
{
	bool for_job = n->row->power_marks & MU_POWER_JOB_REBOOT;

	if (for_job && !sch__node_booting_jobs(n)) {
		sch__power_mark(n, 0, MU_POWER_JOB_REBOOT);
		return true;
	}
	if (for_job ? sch__node_booting_jobs(n) < n->hold_count
		    : !(n->row->flags & NODE_FLAG_REBOOT) || sch__node_is_busy(n))
		return false;
	if (sch__node_has_errands(ev->st, n->row->name))
		return false;
	sch__power_enter(ev, n, for_job ? NODE_FLAG_POWERING_UP : NODE_FLAG_REBOOT_ISSUED);
	run_reboot_program(ev, n);
	if (for_job)
		return true;
	if (n->row->base_state == NODE_DOWN && sch__conf(ev->st)->return_to_service < 2 &&
	    !(sch__conf(ev->st)->return_to_service == 1 && sch__reason_is_silence(n->row)))
		sch__power_mark(n, MU_POWER_STAYS_DOWN, 0);
	n->row->base_state = NODE_DOWN;
	n->row->flags &= ~(uint32_t)NODE_FLAG_REBOOT;
	append_reason(ev, n, "reboot issued", true);
	return true;
}

void sch__reboot_complete(struct sch_ev *ev, struct sch_node *n)
{
	bool requested = n->row->flags & (NODE_FLAG_REBOOT | NODE_FLAG_REBOOT_ISSUED);
	bool resume = sch__same(n->row->next_state, "RESUME");

	if (n->row->flags & NODE_FLAG_REBOOT_ISSUED ? resume || !(n->row->power_marks & MU_POWER_STAYS_DOWN)
						    : resume)
		n->row->base_state = NODE_IDLE;
	if (resume && !(n->row->flags & NODE_FLAG_INVALID_REG))
		n->row->flags &= ~(uint32_t)(NODE_FLAG_DRAIN | NODE_FLAG_FAIL);
	if (sch__same(n->row->next_state, "DOWN")) {
		n->row->base_state = NODE_DOWN;
		append_reason(ev, n, "reboot complete", false);
	} else if (requested) {
		sch__reason_drop_notes(ev->st, n->row); /* for a node that stays drained or down */
	}
	forget_reboot(n);
	sch__power_enter(ev, n, 0);
	if (!requested)
		return;
	sch__power_undrain(n);
	sch__node_settle_reason(ev, n);
}

void sch__reboot_time_out(struct sch_ev *ev, struct sch_node *n, const struct sch_node_effects *effects)
{
	assert(n->row->power_marks & MU_POWER_REBOOTING);
	forget_reboot(n);
	sch__power_undrain(n);
	sch__power_enter(ev, n, 0);
	n->row->base_state = NODE_DOWN;
	append_reason(ev, n, "reboot timed out", false);
	sch__node_changed(ev->st, n);
	effects->fail_jobs(ev, n);
}
