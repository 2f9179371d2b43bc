/* sched/apply/evolve_node.c: what nodes say of themselves, what operators say of nodes, silence and fencing.
 * A node that fails ends its jobs in the accounts, but what they hold of it stays held until the node's word
 * or its fencing. */
#include "proto/config/conf_fields.h"
#include "proto/config/line_keys.h"
#include "proto/value/handover.h"
#include "proto/value/repair.h"
#include "sched/apply/gpu_identity.h"
#include "sched/apply/gpu_update.h"
#include "sched/apply/node_labels.h"
#include "sched/fault/abandoned.h"
#include "sched/node/manager.h"
#include "sched/policy/enroll.h"
#include "proto/config/cpu_bind.h"
#include "proto/config/keys.h"
#include "proto/config/node_features.h"
#include "proto/schema/released_text.h"
#include "sched/job/errand.h"
#include "sched/job/gpu_faults.h"
#include "sched/job/hardware_fault.h"
#include "sched/node/reason.h"
#include "sched/record/handlers.h"
#include "sched/job/evolve_attempt.h"
#include "sched/job/evolve_job.h"
#include "sched/apply/boots.h"
#include "sched/apply/evolve_node.h"
#include "sched/fault/drain.h"
#include "sched/fault/node_verdict.h"
#include "sched/fault/released/node_record.h"
#include "sched/fault/released/v5_drain.h"
#include "sched/node/freeze.h"
#include "sched/node/power.h"
#include "sched/node/power_programs.h"
#include "sched/node/power_request.h"
#include "sched/node/power_settings.h"
#include "sched/node/timeouts.h"
#include "sched/policy/dynamic_nodes.h"
#include "sched/repair/record.h"
#include "sched/state/cluster.h"
#include "sched/state/digest.h"
#include "sched/state/fairshare.h"
#include "sched/state/gpu_hold.h"
#include "sched/state/idle_mark.h"
#include "sched/state/inventory.h"
#include "sched/state/room.h"
#include "sched/state/topology.h"
#include "sched/state/work.h"

#include <stdlib.h>

/* A reason that the controller itself gives. */
static void set_reason(struct sch_ev *ev, struct sch_node *n, Mu__ReasonKind kind, const char *reason)
{
	sch__reason_set(ev->st, n->row, kind, reason, "slurm");
	SCH_SET(n->row, reason_uid, 0);
}

/* Jobs that hold something of N, in ARENA; each once. Folding may change the node's own list. */
static struct sch_hold *holds_of(struct sch_ev *ev, const struct sch_node *n, uint32_t *ret_count)
{
	struct sch_hold *hold = mu_arena_alloc(ev->arena, (n->hold_count + 1) * sizeof(n->hold[0]));
	for (uint32_t i = 0; i < n->hold_count; i++)
		hold[i] = n->hold[i];
	hold[n->hold_count] = n->test;
	*ret_count = n->hold_count + (n->test.job != NULL);
	return hold;
}

static void fail_jobs(struct sch_ev *ev, struct sch_node *n)
{
	uint32_t count;
	struct sch_hold *hold = holds_of(ev, n, &count);
	for (uint32_t i = 0; i < count; i++)
		if (hold[i].attempt == hold[i].job->attempt)
			sch__job_node_failed(ev, hold[i].job, n);
}

static void set_down(struct sch_ev *ev, struct sch_node *n)
{
	n->row->base_state = NODE_DOWN;
	sch__node_changed(ev->st, n);
	fail_jobs(ev, n);
	sch__errands_move(ev, n->row->name);
}

void sch__node_give_up(struct sch_ev *ev, struct sch_node *n, const char *reason)
{
	/* The reason of a drain goes back to Slurm with the node, which may well be silent by then. */
	bool keeps_reason = sch__manager_keeps_reason(n->row);

	if (!keeps_reason)
		set_reason(ev, n, MU__REASON_KIND__NOT_RESPONDING, reason);
	set_down(ev, n);
}

/* Nothing of attempt HOLD is left on N. */
static void release(struct sch_ev *ev, struct sch_node *n, const struct sch_hold *hold)
{
	struct sch_job *j = hold->job;
	if (hold->attempt == j->attempt)
		sch__job_node_failed(ev, j, n);
	struct sch_alloc *a = sch__alloc_on(j, hold->attempt, n);
	if (a)
		sch__alloc_released(ev, j, a);
}

void sch__node_release_all(struct sch_ev *ev, struct sch_node *n)
{
	uint32_t count;
	struct sch_hold *hold = holds_of(ev, n, &count);
	for (uint32_t i = 0; i < count; i++)
		if (!sch__hold_is_booting(&hold[i])) /* It has yet to run there. */
			release(ev, n, &hold[i]);
}

/* ---- power saving and reboots ---- */

static void abandon_jobs(struct sch_ev *ev, struct sch_node *n)
{
	fail_jobs(ev, n);
	sch__abandoned_waive(ev->st, n);
}

const struct sch_node_effects *sch__node_effects(void)
{
	static const struct sch_node_effects effects = {abandon_jobs, sch__node_release_all, sch__errands_move};
	return &effects;
}

/* Jobs that waited for N go on, unless it has come up unfit for them. */
static void continue_booting_jobs(struct sch_ev *ev, struct sch_node *n)
{
	uint32_t count;
	struct sch_hold *hold = holds_of(ev, n, &count);
	bool unfit = n->row->base_state == NODE_DOWN || n->row->flags & NODE_FLAG_INVALID_REG;
	for (uint32_t i = 0; i < count && !(n->row->flags & MU_NODE_OFF); i++) {
		if (!sch__hold_is_booting(&hold[i]))
			continue;
		if (unfit)
			sch__job_node_failed(ev, hold[i].job, n);
		else
			sch__errand_booted(ev, hold[i].job);
	}
}

int sch__evolve_power_program_run(struct sch_ev *ev)
{
	sch__power_program_run(ev);
	return 0;
}

int sch__evolve_power_exclusions(struct sch_ev *ev)
{
	return sch__power_update_exclusions(ev);
}

/* ---- registration ---- */

static bool is_held(const Mu__NodeRegistered *r, const struct sch_hold *h)
{
	for (size_t i = 0; i < r->n_held; i++)
		if (r->held[i]->job == h->job->id && r->held[i]->attempt == h->attempt)
			return true;
	return false;
}

/* Attempts that were lost with the node and that it no longer has are over there. Others it may just not have
 * pulled yet. */
static void release_lost(struct sch_ev *ev, struct sch_node *n, const Mu__NodeRegistered *r)
{
	uint32_t count;
	struct sch_hold *hold = holds_of(ev, n, &count);
	for (uint32_t i = 0; i < count; i++) {
		struct sch_alloc *a = sch__alloc_on(hold[i].job, hold[i].attempt, n);
		if (a && a->lost && !is_held(r, &hold[i]))
			release(ev, n, &hold[i]);
	}
}

void sch__set_bytes(ProtobufCBinaryData *dst, protobuf_c_boolean *has, const ProtobufCBinaryData *src)
{
	free(dst->data);
	dst->data = NULL;
	dst->len = 0;
	*has = src->len > 0;
	if (!src->len)
		return;
	dst->data = malloc(src->len);
	if (!dst->data)
		abort();
	memcpy(dst->data, src->data, src->len);
	dst->len = src->len;
}

static void copy_words(struct sch_node *n, const Mu__NodeRow *said)
{
	sch__replace(&n->row->arch, said->arch);
	sch__replace(&n->row->os, said->os);
	sch__replace(&n->row->host_name, said->host_name);
	sch__replace(&n->row->version, said->version);
	sch__replace(&n->row->addr, said->addr);
	SCH_SET(n->row, port, said->port);
	SCH_SET(n->row, boot_usec, said->boot_usec);
	SCH_SET(n->row, agent_start_usec, said->agent_start_usec);
	SCH_SET(n->row, confirms_runs, said->confirms_runs);
	SCH_SET(n->row, emulated, said->emulated);
	sch__set_bytes(&n->row->boot_id, &n->row->has_boot_id, &said->boot_id);
}

/* ReturnToService: 0 never by itself, 1 only a node that was down for its silence, 2 always. A stateless node that
 * has a new key follows at least rule 1, and so does one that is being repaired. */
static bool comes_back(const struct sch_ev *ev, const struct sch_node *n)
{
	uint32_t rule = sch__conf(ev->st)->return_to_service;
	if (n->row->flags & NODE_FLAG_REBOOT_ISSUED || n->row->stays_down)
		return false;
	return rule >= 2 || ((rule == 1 || n->row->replaced || mu_repair_hold(n->row)) && sch__reason_is_silence(n->row));
}

/* Shown as the user behind a fault that the node reported itself. */
static const char FAULT_AUTHOR[] = "slurmd";

/* Whether N is drained for something other than a reason of invalid_reason. */
static bool keeps_drain(const struct sch_state *st, const struct sch_node *n)
{
	bool invalid = n->row->flags & NODE_FLAG_INVALID_REG && sch__reason_is_invalid(n->row);
	return sch__since(st, SCH_LEVEL_KEPT_DRAINS) && n->row->flags & NODE_FLAG_DRAIN && !invalid;
}

static bool leaves_future(const struct sch_state *st, const struct sch_node *n)
{
	return n->row->base_state == NODE_FUTURE && sch__since(st, SCH_LEVEL_DYNAMIC_NODES);
}

static void registered_state(struct sch_ev *ev, struct sch_node *n, bool rebooted, const char *too_little)
{
	if (too_little && n->row->resting && sch__since(ev->st, SCH_LEVEL_NODE_RULES))
		sch__rest_end(ev, n);
	bool drained = keeps_drain(ev->st, n);
	if (n->row->base_state == NODE_UNKNOWN || leaves_future(ev->st, n)) {
		n->row->base_state = NODE_IDLE;
	} else if (n->row->base_state == NODE_DOWN && comes_back(ev, n) && !too_little) {
		n->row->base_state = NODE_IDLE;
		if (!(n->row->flags & (NODE_FLAG_DRAIN | NODE_FLAG_FAIL)))
			sch__node_set_reason(ev, n, NULL);
	} else if (n->row->base_state == NODE_IDLE && rebooted && sch__conf(ev->st)->return_to_service < 2) {
		n->row->base_state = NODE_DOWN;
		set_reason(ev, n, MU__REASON_KIND__OTHER, "Node unexpectedly rebooted");
	}
	if (too_little) {
		n->row->flags |= NODE_FLAG_INVALID_REG | NODE_FLAG_DRAIN;
		/* The drain of an ASAP reboot ends with the reboot, and so does its reason. */
		if (!drained || (n->row->power_marks & MU_POWER_DRAINED && n->row->flags & NODE_FLAG_REBOOT_ISSUED))
			set_reason(ev, n, MU__REASON_KIND__INVALID, too_little);
	} else if (drained || (n->row->power_marks & MU_POWER_DRAINED && sch__since(ev->st, SCH_LEVEL_NODE_VERDICTS))) {
		n->row->flags &= ~(uint32_t)NODE_FLAG_INVALID_REG;
	} else if (n->row->flags & NODE_FLAG_INVALID_REG) {
		n->row->flags &= ~(uint32_t)(NODE_FLAG_INVALID_REG | NODE_FLAG_DRAIN);
		sch__node_set_reason(ev, n, NULL);
	}
	n->row->flags &= ~(uint32_t)NODE_FLAG_NO_RESPOND;
	n->row->heard_usec = ev->now;
	SCH_SET(n->row, stays_down, false);
	sch__refusal_clear(ev->st, n);
	sch__node_changed(ev->st, n);
}

/* Why the registration is invalid, or NULL. A node's own fault does not replace an operator's drain, since the
 * next valid registration would undo both. */
static const char *invalid_reason(struct sch_ev *ev, const struct sch_node *n, const Mu__NodeRegistered *r)
{
	bool drained = n->row->flags & NODE_FLAG_DRAIN && !(n->row->flags & NODE_FLAG_INVALID_REG);
	if (n->row->resting && sch__since(ev->st, SCH_LEVEL_NODE_RULES))
		drained = false; /* The rest would end, and the fault be forgotten. */
	if (r->slurm_job && sch__since(ev->st, SCH_LEVEL_MOVES))
		drained = false; /* Otherwise resuming the node would put jobs beside Slurm's. */
	if (r->check_failed) /* Otherwise a resumed node would find its fault with a job. */
		drained = false;
	if (r->fault && *r->fault && !drained && sch__since(ev->st, SCH_LEVEL_NETWORK))
		return mu_arena_printf(ev->arena, "%.200s", r->fault);
	const char *unknown = drained || n->row->topology_assigned ? NULL : sch__topology_unknown(ev->st, n, ev->arena);
	if (unknown)
		return unknown;
	return sch__inventory_short(ev->st, n, r->inventory, ev->arena);
}

/* Partitions of N count its CPUs anew; not all their nodes. */
static void part_cpus(struct sch_state *st, const struct sch_node *n, uint32_t before)
{
	for (uint32_t i = 0; i < st->part_count && n->row->cpus != before; i++) {
		struct sch_part *p = st->part[i];
		if (!mu_bits_test(&p->nodes, n->rank))
			continue;
		SCH_SET(p->row, total_cpus, p->row->total_cpus - before + n->row->cpus);
		sch__touch(st, &p->rec);
	}
}

/* Jobs that were given to N while its agent was away do not start there if the first health check has drained it. */
static void release_unstarted(struct sch_ev *ev, struct sch_node *n, const Mu__NodeRegistered *r)
{
	uint32_t count;
	if (!sch__since(ev->st, SCH_LEVEL_FIRST_HEALTH_CHECK) || !r->health_checked || !keeps_drain(ev->st, n))
		return;
	struct sch_hold *hold = holds_of(ev, n, &count);
	for (uint32_t i = 0; i < count; i++)
		if (!is_held(r, &hold[i]) && hold[i].job->state == JOB_RUNNING &&
		    (sch__job_requeues(ev->st, hold[i].job) || sch__errand_awaits_receipt(ev->st, hold[i].job)))
			release(ev, n, &hold[i]);
}

/* Before SCH_LEVEL_GPU_STATES. */
static void drain_for_gpus_at_once(struct sch_ev *ev, struct sch_node *n, const char *fault)
{
	/* The drain of an invalid node ends with its next valid registration, so the drain for a GPU replaces it. */
	if (sch__since(ev->st, SCH_LEVEL_BLAME) && !keeps_drain(ev->st, n))
		n->row->flags &= ~(uint32_t)NODE_FLAG_DRAIN;
	sch__node_drain(ev, n, fault);
	sch__gpu_faults_registered(ev, n, true);
}

int sch__evolve_node_registered(struct sch_ev *ev)
{
	const Mu__NodeRegistered *r = ev->event->node_registered;
	const Mu__NodeRow *said = r->inventory;
	struct sch_node *n = said ? sch__node(ev->st, said->name) : NULL;
	if (!n)
		return sch__refuse(&ev->err, MU_ENODENAME);
	if (!sch__same(ev->author->node, said->name))
		return sch__refuse(&ev->err, MU_EPERM);
	if (said->cpus > SCH_CPUS_PER_NODE || said->n_gres > SCH_GRES_PER_NODE || said->boot_id.len > 64 ||
	    !said->boot_id.len)
		return mu_fail(&ev->err, MU_EINVAL,
			       "Node %s sent an inventory without a boot id or beyond any bound", said->name);
	for (size_t i = 0; i < said->n_gres; i++)
		if (!said->gres[i]->name ||
		    (said->gres[i]->count > SCH_CPUS_PER_NODE &&
		     !(sch__since(ev->st, SCH_LEVEL_LARGE_COUNTS) && !said->gres[i]->n_file &&
		       strcmp(said->gres[i]->name, "gpu"))))
			return mu_fail(&ev->err, MU_EINVAL,
				       "Node %s sent a gres entry without a name or beyond any bound",
				       said->name);
	/* Delivered late, it would speak for a boot that is over and give away what runs now. */
	if (r->has_seen_pos && r->seen_pos < n->row->registered_pos)
		return mu_fail(
		    &ev->err, MU_ESTALE,
		    "Node %s registers by what it saw at position %llu, before its last registration",
		    said->name, (unsigned long long)r->seen_pos);
	int verdict;
	if (sch__boots_reject(ev, n, &verdict))
		return verdict;
	sch__boots_replace(ev, n);
	const ProtobufCBinaryData *boot = &n->row->boot_id;
	bool rebooted = boot->len && (boot->len != said->boot_id.len ||
				      memcmp(boot->data, said->boot_id.data, boot->len) != 0);
	if (n->row->replaced)
		rebooted = true;
	bool restarted = rebooted || !boot->len || said->agent_start_usec != n->row->agent_start_usec;
	bool expected = sch__power_expects_boot(n);
	if (rebooted && !(expected && ev->st->imagined)) /* There, jobs have not waited for the boot. */
		sch__node_release_all(ev, n);
	else
		release_lost(ev, n, r);
	if (restarted)
		sch__idle_gpus_forget_node(ev, n);
	copy_words(n, said);
	sch__freeze_registered(ev, n, said);
	for (uint32_t i = 0; !said->confirms_runs && i < n->hold_count; i++) /* An older agent sends no receipt. */
		sch__errand_received(ev, n->hold[i].job, n->hold[i].attempt, n->row->name);
	if (sch__since(ev->st, SCH_LEVEL_FIRST_HEALTH_CHECK))
		n->row->has_health_checking = n->row->health_checking = r->health_checking;
	sch__node_address_registered(ev, n);
	if (restarted && said->topology)
		SCH_SET(n->row, topology_assigned, false);
	if (!n->row->topology_assigned && sch__topology_set_node(ev->st, n, said->topology))
		sch__pass_restart(ev->st);
	n->row->has_registered_pos = 1;
	n->row->registered_pos = ev->at->pos;
	uint32_t cpus = n->row->cpus;
	sch__node_unclass(ev->st, n);
	bool was_faulty = sch__gpu_fault_lasts(n->row);
	const char *fault = sch__inventory_faults(ev, n, said);
	sch__policy_node(ev->st, n, -1);
	sch__inventory_set(ev->st, n, said);
	sch__policy_node(ev->st, n, 1);
	sch__node_class(ev->st, n);
	sch__gpu_drains_follow(ev, n);
	part_cpus(ev->st, n, cpus);
	bool is_surprise = rebooted && !expected && !n->row->replaced && !mu_node_is_of_slurm(n->row) &&
			   !mu_repair_hold(n->row);
	bool was_powered_up = n->row->flags & (NODE_FLAG_POWERING_UP | NODE_FLAG_POWERED_DOWN);
	registered_state(ev, n, is_surprise, invalid_reason(ev, n, r));
	SCH_SET(n->row, replaced, false);
	sch__power_registered(ev, n, restarted, rebooted || (restarted && r->booted));
	if (n->row->flags & NODE_FLAG_INVALID_REG && r->fault && *r->fault && sch__since(ev->st, SCH_LEVEL_NETWORK) &&
	    (sch__since(ev->st, SCH_LEVEL_REASON_KINDS) ? sch__reason_is_invalid(n->row)
							: mu_released_reason_is_fault(n->row, r->fault)))
		sch__reason_set_author(ev->st, n->row, FAULT_AUTHOR, false);
	if (sch__since(ev->st, SCH_LEVEL_GPU_STATES))
		sch__gpus_registered(ev, n, r, fault, was_faulty);
	else if (fault)
		drain_for_gpus_at_once(ev, n, fault);
	sch__repair_registered(ev, n, rebooted || (restarted && r->booted), was_powered_up);
	release_unstarted(ev, n, r);
	sch__boots_note_rival(ev, n);
	continue_booting_jobs(ev, n);
	sch__errands_move(ev, NULL);
	sch__wake(ev->st);
	return 0;
}

/* ---- heartbeats ---- */

/* Missing for a third of SlurmdTimeout: shown as not responding and given nothing new. */
static void missed(struct sch_ev *ev, struct sch_node *n, int64_t last_usec)
{
	const Mu__Config *c = sch__conf(ev->st);
	int64_t span = mu_config_slurmd_timeout_sec(c) * SCH_USEC;
	sch__idle_gpus_forget_node(ev, n);
	if (n->row->heard_usec == 0) {
		n->row->heard_usec = last_usec > 0 ? last_usec : ev->now;
		sch__node_changed(ev->st, n);
	}
	int64_t start = sch__silence_start(ev->st);
	int64_t from = n->row->heard_usec > start ? n->row->heard_usec : start;
	if (span && !(n->row->flags & NODE_FLAG_NO_RESPOND) && ev->now - from >= span / 3) {
		n->row->flags |= NODE_FLAG_NO_RESPOND;
		sch__node_changed(ev->st, n);
	}
}

int sch__evolve_nodes_heard(struct sch_ev *ev)
{
	const Mu__NodesHeard *h = ev->event->nodes_heard;
	struct sch_state *st = ev->st;
	int64_t last = st->cluster->heard_usec;
	if (h->has_config_pos && h->config_pos != st->config.row->since_pos)
		return mu_fail(&ev->err, MU_EVOID, "The summary was made under another configuration");
	for (uint32_t i = 0; i < st->node_count; i++) {
		struct sch_node *n = st->node[i];
		if (n->row->base_state == NODE_UNKNOWN || n->row->base_state == NODE_FUTURE ||
		    n->row->flags & MU_NODE_OFF)
			continue;
		if (!sch__summary_names(h, i))
			missed(ev, n, last);
		else if (n->row->refusal)
			continue; /* The heartbeat is older than the refusal; a working agent registers again. */
		else if (n->row->heard_usec || n->row->flags & NODE_FLAG_NO_RESPOND)
			sch__node_heard(st, n, 0);
	}
	sch__freeze_follow_summary(ev);
	st->cluster->heard_usec = ev->now;
	sch__freeze_review(ev);
	if (!sch__since(st, SCH_LEVEL_NODE_VERDICTS))
		sch__v5_suspects_review(ev);
	sch__drains_review(ev);
	for (size_t i = 0; i < h->n_beat; i++) {
		struct sch_node *n = sch__node(st, h->beat[i]->node);
		if (!n)
			continue;
		n->row->load_centi = h->beat[i]->load_centi;
		n->row->free_mem_mib = h->beat[i]->free_mem_mib;
		n->row->gathers_energy = h->beat[i]->gathers_energy;
		n->row->watts = h->beat[i]->watts;
		n->row->average_watts = h->beat[i]->average_watts;
		sch__touch(st, &n->rec);
	}
	return 0;
}

/* ---- operators ---- */

enum node_word {
	WORD_NONE,
	WORD_DOWN,
	WORD_DRAIN,
	WORD_FAIL,
	WORD_RESUME,
	WORD_UNDRAIN,
	WORD_IDLE,
	WORD_NO_RESP,
	WORD_FUTURE,
	WORD_UNKNOWN
};

static enum node_word node_word(const char *word)
{
	static const char *const words[] = {"",	      "DOWN",	 "DRAIN", "FAIL",
					    "RESUME", "UNDRAIN", "IDLE",  "NO_RESP", "FUTURE"};
	for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
		if (strcasecmp(word ? word : "", words[i]) == 0)
			return (enum node_word)i;
	return WORD_UNKNOWN;
}

static bool stays_invalid(const struct sch_state *st, const struct sch_node *n)
{
	return n->row->flags & NODE_FLAG_INVALID_REG && sch__since(st, SCH_LEVEL_INVALID_NODES);
}

static int check_update(const struct sch_ev *ev, const Mu__NodeUpdate *u, enum node_word word,
			struct mu_err *err)
{
	bool has_reason = u->reason && *u->reason;
	if (!ev->author->operator_)
		return sch__refuse(err, MU_EUSER);
	if (!u->n_node)
		return sch__refuse(err, MU_ENODENAME);
	if (word == WORD_UNKNOWN && sch__since(ev->st, SCH_LEVEL_POWER))
		return mu_fail(err, MU_EINVAL,
			       "Invalid node state specified: use DOWN, DRAIN, FAIL, FUTURE, IDLE, NO_RESP, RESUME, UNDRAIN, "
			       "CANCEL_REBOOT, POWER_UP, POWER_DOWN, POWER_DOWN_ASAP or POWER_DOWN_FORCE");
	if (word == WORD_UNKNOWN || (word == WORD_FUTURE && !sch__since(ev->st, SCH_LEVEL_DYNAMIC_NODES)))
		return mu_fail(err, MU_EINVAL,
			       "Invalid node state specified: this version knows DOWN, DRAIN, FAIL, IDLE, "
			       " NO_RESP, RESUME and UNDRAIN; nodes are neither powered nor rebooted");
	for (size_t i = 0; i < u->n_node; i++) {
		const struct sch_node *n = sch__node(ev->st, u->node[i]);
		if (!n)
			return sch__refuse(err, MU_ENODENAME);
		if ((word == WORD_DOWN || word == WORD_DRAIN || word == WORD_FAIL) && !has_reason &&
		    !n->row->reason)
			return sch__refuse(err, MU_EREASON);
		if ((word == WORD_RESUME || word == WORD_UNDRAIN || word == WORD_IDLE) && stays_invalid(ev->st, n))
			return mu_fail(err, MU_EINVAL,
				       "Node %s is invalid; sinfo -R says why. Repair it and restart slurmd; or correct its "
				       "NodeName line (see slurmd -C), or for a trial set SlurmdParameters=config_overrides, "
				       "and run scontrol reconfigure",
				       u->node[i]);
		if (word == WORD_FUTURE && (n->hold_count || n->test.job))
			return mu_fail(err, MU_EBUSY, "Requested nodes are busy: %s has jobs; drain it first", u->node[i]);
		if (u->fenced && word != WORD_DOWN && n->row->base_state != NODE_DOWN)
			return mu_fail(err, MU_EINVAL,
				       "Node %s is not down; only a node that is down can be declared fenced",
				       u->node[i]);
	}
	return 0;
}

static void resume(struct sch_ev *ev, struct sch_node *n, bool undrain)
{
	sch__abandoned_waive(ev->st, n);
	if (undrain)
		n->row->flags &= ~(uint32_t)(NODE_FLAG_DRAIN | NODE_FLAG_FAIL | NODE_FLAG_INVALID_REG);
	if (n->row->base_state == NODE_DOWN || leaves_future(ev->st, n)) {
		n->row->base_state = n->row->boot_id.len || n->row->flags & MU_NODE_OFF ? NODE_IDLE : NODE_UNKNOWN;
		n->row->heard_usec = ev->now;
		SCH_SET(n->row, stays_down, false);
	}
	if (!(n->row->flags & (NODE_FLAG_DRAIN | NODE_FLAG_FAIL)))
		sch__node_set_reason(ev, n, NULL);
}

/* Cloud tools drain a node that they cannot start. Its jobs need not wait for ResumeTimeout. */
static void requeue_booting_jobs(struct sch_ev *ev, struct sch_node *n)
{
	uint32_t count;
	if (!sch__since(ev->st, SCH_LEVEL_BLAME) || !(n->row->flags & NODE_FLAG_POWERING_UP))
		return;
	struct sch_hold *hold = holds_of(ev, n, &count);
	for (uint32_t i = 0; i < count; i++)
		if (sch__hold_is_booting(&hold[i]) && sch__job_requeues(ev->st, hold[i].job))
			sch__job_node_failed(ev, hold[i].job, n);
}

/* Whoever sets a node down becomes the author of its reason. */
static void take_over_reason(struct sch_ev *ev, struct sch_node *n, const char *given)
{
	if (!n->row->reason)
		sch__reason_set(ev->st, n->row, MU__REASON_KIND__OTHER, given, NULL);
	sch__reason_set_author(ev->st, n->row, n->row->reason ? ev->author->user : NULL, true);
	SCH_SET(n->row, reason_uid, n->row->reason ? ev->author->uid : 0);
	SCH_SET(n->row, reason_usec, n->row->reason ? ev->now : 0);
}

static void update_state(struct sch_ev *ev, struct sch_node *n, const Mu__NodeUpdate *u, enum node_word word)
{
	const char *reason = u->reason && *u->reason ? u->reason : NULL;
	uint32_t uid = u->has_reason_uid ? u->reason_uid : ev->author->uid;
	if (word == WORD_RESUME && u->by_hand)
		sch__repair_resumed(ev, n);
	if (reason || word != WORD_NONE) {
		if (sch__since(ev->st, SCH_LEVEL_NODE_VERDICTS))
			sch__suspicion_end(ev->st, n);
		else
			sch__record_clear(ev, n);
		sch__drain_take_over(ev, n);
	}
	if (reason) {
		sch__reason_set(ev->st, n->row, MU__REASON_KIND__OTHER, reason, u->has_reason_uid ? u->reason_user : ev->author->user);
		SCH_SET(n->row, reason_uid, uid);
		SCH_SET(n->row, manual_reason_usec, u->by_hand ? ev->now : 0);
	}
	sch__power_state_set(ev, n, u->state);
	switch (word) {
	case WORD_DOWN:
		take_over_reason(ev, n, reason);
		set_down(ev, n);
		break;
	case WORD_DRAIN:
		n->row->flags |= NODE_FLAG_DRAIN;
		requeue_booting_jobs(ev, n);
		break;
	case WORD_FAIL:
		n->row->flags |= NODE_FLAG_FAIL;
		requeue_booting_jobs(ev, n);
		break;
	case WORD_RESUME:
	case WORD_IDLE:
		resume(ev, n, word == WORD_RESUME);
		break;
	case WORD_UNDRAIN:
		n->row->flags &= ~(uint32_t)NODE_FLAG_DRAIN;
		break;
	case WORD_FUTURE:
		sch__future_release(ev->st, n);
		sch__errands_move(ev, n->row->name);
		break;
	case WORD_NO_RESP:
		n->row->flags |= NODE_FLAG_NO_RESPOND;
		break;
	default:
		break;
	}
	if (sch__gpus_are_overruled(ev->st, u))
		sch__gpus_overrule(ev, n);
	sch__gpu_fault_follow_update(ev, n, word == WORD_RESUME || word == WORD_UNDRAIN);
	if (u->fenced)
		sch__node_release_all(ev, n);
	if (u->has_resume_after_sec || word == WORD_RESUME || word == WORD_IDLE)
		SCH_SET(n->row, resume_usec,
			u->resume_after_sec ? ev->now + u->resume_after_sec * SCH_USEC : 0);
	sch__node_changed(ev->st, n);
}

void sch__node_initial_state(const struct sch_state *st, Mu__NodeRow *row, const Mu__NodeConf *c)
{
	const char *word = c->state ? c->state : "UNKNOWN";
	row->base_state = strcasecmp(word, "DOWN") == 0	    ? NODE_DOWN
			  : strcasecmp(word, "FUTURE") == 0 ? NODE_FUTURE
							    : NODE_UNKNOWN;
	if (strcasecmp(word, "DRAIN") == 0)
		row->flags |= NODE_FLAG_DRAIN;
	if (strcasecmp(word, "FAIL") == 0)
		row->flags |= NODE_FLAG_FAIL;
	if (c->reason && *c->reason)
		sch__reason_set(st, row, MU__REASON_KIND__OTHER, c->reason, "root");
}

void sch__nodes_follow_config(struct sch_ev *ev, const Mu__Config *config)
{
	if (!ev->st->node_count || !sch__since(ev->st, SCH_LEVEL_NODE_ACTIONS))
		return;
	for (size_t i = 0; i < config->n_node; i++) {
		const Mu__NodeConf *c = config->node[i];
		enum node_word word = c->state ? node_word(c->state) : WORD_NONE;
		if (word != WORD_DOWN && word != WORD_DRAIN && word != WORD_FAIL)
			continue;
		struct sch_node *n = sch__node_near(ev->st, c->name, (uint32_t)i);
		if (!n || n->row->base_state == NODE_FUTURE || node_word(n->row->conf->state) == word)
			continue;
		Mu__NodeUpdate u = MU__NODE_UPDATE__INIT;
		u.state = word == WORD_FAIL ? "FAIL" : "DRAIN";
		u.reason = c->reason && *c->reason ? c->reason : "Set in the configuration";
		update_state(ev, n, &u, node_word(u.state));
	}
}

/* Nodes that were to come back after a while. */
void sch__nodes_resume(struct sch_ev *ev)
{
	struct sch_state *st = ev->st;
	for (uint32_t i = 0; i < st->node_count; i++) { /* Each at most once. */
		struct sch_node *n = mu_map_seek(&st->resumes, NULL, 0, 0, NULL, NULL);
		if (!n || n->resume_key > ev->now || !sch__work_left(st))
			return;
		sch__work_spend(st, SCH_COST_CHANGE);
		if (n->resume_key != n->row->resume_usec) {
			if (sch__since(st, SCH_LEVEL_NODE_VERDICTS))
				sch__suspicion_end(st, n);
			else
				sch__record_review(ev, n);
			continue;
		}
		if (n->row->resting) {
			sch__rest_end(ev, n);
			continue;
		}
		SCH_SET(n->row, resume_usec, 0);
		resume(ev, n, !stays_invalid(st, n));
		if (stays_invalid(st, n) && keeps_drain(st, n)) /* Only the shortage is left as a reason. */
			set_reason(ev, n, MU__REASON_KIND__INVALID, "Low resources: less hardware than configured");
		sch__node_changed(ev->st, n);
		sch__wake(st);
	}
}

static void update_notes(struct sch_node *n, const Mu__NodeUpdate *u, size_t index)
{
	if (u->comment)
		sch__replace(&n->row->comment, u->comment);
	if (u->extra)
		sch__replace(&n->row->extra, u->extra);
	if (u->instance_id)
		sch__replace(&n->row->instance_id, u->instance_id);
	if (u->instance_type)
		sch__replace(&n->row->instance_type, u->instance_type);
	if (index < u->n_instance_ids)
		sch__replace(&n->row->instance_id, u->instance_ids[index]);
	if (index < u->n_instance_types)
		sch__replace(&n->row->instance_type, u->instance_types[index]);
}

static bool sets_active(const struct sch_ev *ev, const Mu__NodeUpdate *u)
{
	return u->set_active && sch__since(ev->st, SCH_LEVEL_COMMANDS);
}

static bool sets_gres(const struct sch_ev *ev, const Mu__NodeUpdate *u)
{
	return u->set_gres && sch__since(ev->st, SCH_LEVEL_COMMANDS);
}

static bool sets_cpu_bind(const struct sch_state *st, const Mu__NodeUpdate *u)
{
	return u->cpu_bind && sch__since(st, SCH_LEVEL_COMMANDS);
}

static bool sets_topology(const struct sch_ev *ev, const Mu__NodeUpdate *u)
{
	return u->topology && sch__since(ev->st, SCH_LEVEL_NODE_ASSIGNMENTS);
}

int sch__node_cpu_bind_check(const struct sch_state *st, const Mu__NodeUpdate *u, struct mu_err *err)
{
	if (!sets_cpu_bind(st, u))
		return 0;
	if (!mu_cpu_bind_parse(u->cpu_bind).word)
		return mu_fail(err, MU_EINVAL, "CpuBind must be " MU_CPU_BIND_VALUES);
	if (!mu_conf_is_current(sch__conf(st)))
		return mu_fail(err, MU_EINVAL, "CpuBind has no effect yet; run scontrol reconfigure first");
	return 0;
}

static int check_hardware(struct sch_ev *ev, const struct sch_node *n, const Mu__NodeUpdate *u)
{
	if (!n)
		return 0;
	char *const *available = u->set_feature ? u->feature : n->row->conf->feature;
	size_t count = u->set_feature ? u->n_feature : n->row->conf->n_feature;
	for (size_t i = 0; sets_active(ev, u) && i < u->n_active_feature; i++)
		if (!mu_features_have(available, count, u->active_feature[i], strlen(u->active_feature[i])))
			return mu_fail(&ev->err, MU_EFEATURE, "Active features not subset of available features");
	if (sch__node_cpu_bind_check(ev->st, u, &ev->err))
		return MU_EINVAL;
	if (sets_topology(ev, u) && sch__topology_check(ev->st, n, u->topology, &ev->err))
		return MU_EINVAL;
	return sets_gres(ev, u) ? sch__inventory_check_update(ev->st, n, u, &ev->err) : 0;
}

static void update_gres(struct sch_ev *ev, struct sch_node *n, const Mu__NodeUpdate *u)
{
	sch__node_unclass(ev->st, n);
	sch__policy_node(ev->st, n, -1);
	sch__inventory_update(n, u);
	sch__policy_node(ev->st, n, 1);
	sch__node_class(ev->st, n);
	sch__pass_restart(ev->st);
	sch__wake(ev->st);
}

static void replace_conf(struct sch_ev *ev, struct sch_node *n, const Mu__NodeConf *conf)
{
	Mu__NodeConf *copy = sch__copy_message(&conf->base);
	sch__node_unclass(ev->st, n);
	mu__node_conf__free_unpacked(n->row->conf, NULL);
	n->row->conf = copy;
	sch__node_class(ev->st, n);
	sch__wake(ev->st);
}

static void update_cpu_bind(struct sch_ev *ev, struct sch_node *n, char *value)
{
	Mu__NodeConf conf = *n->row->conf;
	mu_extra_replace(&conf.extra, &conf.n_extra, mu_node_extra_name(MU_NODE_EXTRA_CpuBind),
			 mu_cpu_bind_parse(value).name ? value : NULL, ev->arena);
	replace_conf(ev, n, &conf);
}

static void update_topology(struct sch_state *st, struct sch_node *n, const char *text)
{
	SCH_SET(n->row, topology_assigned, *text != 0);
	if (!sch__topology_set_node(st, n, text))
		return;
	sch__pass_restart(st);
	sch__wake(st);
}

static void update_features(struct sch_ev *ev, struct sch_node *n, const Mu__NodeUpdate *u)
{
	Mu__NodeConf conf = *n->row->conf;
	if (u->set_feature) {
		conf.n_feature = u->n_feature;
		conf.feature = u->feature;
	}
	conf.n_inactive_feature = 0;
	conf.inactive_feature = mu_arena_alloc(ev->arena, (conf.n_feature + 1) * sizeof(char *));
	for (size_t i = 0; sets_active(ev, u) && i < conf.n_feature; i++)
		if (!mu_features_have(u->active_feature, u->n_active_feature, conf.feature[i], strlen(conf.feature[i])))
			conf.inactive_feature[conf.n_inactive_feature++] = conf.feature[i];
	replace_conf(ev, n, &conf);
}

static bool is_power_request(const struct sch_ev *ev, const Mu__NodeUpdate *u)
{
	return sch__since(ev->st, SCH_LEVEL_POWER) && sch__is_power_request(u);
}

static uint64_t update_cost(const struct sch_node *n, const Mu__NodeUpdate *u)
{
	return node_word(u->state) == WORD_DOWN || u->fenced ? sch__node_down_cost(n) : SCH_COST_CHANGE;
}

static void update_node(struct sch_ev *ev, const Mu__NodeUpdate *u, size_t index)
{
	struct sch_node *n = sch__node(ev->st, u->node[index]);
	if (!n) /* A power request may name a node set. */
		return;
	sch__work_spend(ev->st, update_cost(n, u));
	sch__manager_update(ev, n, u);
	if (!is_power_request(ev, u))
		update_state(ev, n, u, node_word(u->state));
	if (sch__since(ev->st, SCH_LEVEL_POWER))
		sch__node_address_update(n, u, index);
	sch__touch(ev->st, &n->rec);
	update_notes(n, u, index);
	if (u->has_weight)
		SCH_SET(n->row->conf, weight, u->weight);
	if (u->has_weight && sch__since(ev->st, SCH_LEVEL_ZERO_VALUES))
		n->row->conf->has_weight = 1; /* A weight of 0 is not the default, which is 1. */
	if (u->set_feature || sets_active(ev, u))
		update_features(ev, n, u);
	if (sets_gres(ev, u))
		update_gres(ev, n, u);
	if (sets_cpu_bind(ev->st, u))
		update_cpu_bind(ev, n, u->cpu_bind);
	if (sets_topology(ev, u))
		update_topology(ev->st, n, u->topology);
}

/* Plans also depend on nodes that are not usable now. Unlike sch__wake, this changes no row. */
static void wake_for_plans(struct sch_state *st)
{
	st->wake_pos = st->cluster->entries + 1;
}

static void follow_weights(struct sch_state *st, const Mu__NodeUpdate *u)
{
	if (!u->has_weight)
		return;
	sch__rank_all(st);
	sch__pass_restart(st);
}

/* WorkRow.phase. A power request first reaches its nodes, and then goes through its names like any other update. */
enum { PHASE_NAMES, PHASE_POWER };

/* Each node is checked again, since it may have changed or gone. One that is refused does not stop the others. */
bool sch__node_update_slice(struct sch_ev *ev, Mu__WorkRow *row)
{
	if (ev->event->kind_case != MU__EVENT__KIND_NODE_UPDATE)
		return sch__labels_slice(ev, row);
	const Mu__NodeUpdate *u = ev->event->node_update;
	uint32_t first = row->after;
	wake_for_plans(ev->st);
	if (row->phase == PHASE_POWER && !sch__power_request_slice(ev, sch__node_effects(), row))
		return false;
	SCH_SET(row, phase, PHASE_NAMES);
	while (row->after < u->n_node && sch__work_left(ev->st)) {
		Mu__NodeUpdate one = *u;
		one.node = &u->node[row->after];
		one.n_node = 1;
		if ((!is_power_request(ev, u) && check_update(ev, &one, node_word(u->state), &ev->err)) ||
		    check_hardware(ev, sch__node(ev->st, one.node[0]), &one)) {
			mu_wrap(&ev->err, "Node %s was not updated", one.node[0]);
			sch__work_note_refusal(ev, &ev->err, row);
			sch__work_spend(ev->st, SCH_COST_VISIT);
		} else {
			update_node(ev, u, row->after);
		}
		SCH_SET(row, after, row->after + 1);
	}
	if (row->after != first)
		follow_weights(ev->st, u);
	SCH_SET(row, left, (uint32_t)u->n_node - row->after);
	return row->after >= u->n_node;
}

static void defer_update(struct sch_ev *ev, uint32_t done)
{
	Mu__WorkRow row = sch__work_of_cluster(MU__WORK_KIND__WORK_NODE_UPDATE);
	SCH_SET(&row, after, done);
	SCH_SET(&row, left, (uint32_t)ev->event->node_update->n_node - done);
	sch__work_keep_event(ev, ev->event, &row);
	sch__work_add(ev->st, &row);
}

/* The row keeps the verdict's text for the final answer. */
static void defer_power_request(struct sch_ev *ev)
{
	Mu__WorkRow row = sch__work_of_cluster(MU__WORK_KIND__WORK_NODE_UPDATE);
	SCH_SET(&row, phase, PHASE_POWER);
	SCH_SET(&row, left, ev->st->node_count);
	if (*ev->err.text && mu_pb_is_text(ev->err.text))
		row.text = ev->err.text;
	sch__work_keep_event(ev, ev->event, &row);
	sch__work_add(ev->st, &row);
}

int sch__evolve_node_update(struct sch_ev *ev)
{
	const Mu__NodeUpdate *u = ev->event->node_update;
	if (u->gpus)
		return sch__evolve_gpu_update(ev);
	bool power = is_power_request(ev, u), deferred = false;
	int rc = power ? 0 : check_update(ev, u, node_word(u->state), &ev->err);
	if (!rc && sch__since(ev->st, SCH_LEVEL_POWER))
		rc = sch__node_address_check(u, &ev->err);
	for (size_t i = 0; !rc && i < u->n_node; i++)
		rc = check_hardware(ev, sch__node(ev->st, u->node[i]), u);
	if (!rc && power)
		rc = sch__power_request(ev, sch__node_effects(), &deferred);
	if (rc)
		return rc;
	if (deferred) {
		defer_power_request(ev);
		return 0;
	}
	for (uint32_t i = 0; i < u->n_node; i++) {
		if (!power && !sch__work_left(ev->st)) {
			defer_update(ev, i);
			break;
		}
		update_node(ev, u, i);
	}
	follow_weights(ev->st, u);
	wake_for_plans(ev->st);
	return 0;
}

int sch__evolve_node_refused(struct sch_ev *ev)
{
	const Mu__NodeRefused *refusal = ev->event->node_refused;

	if (!sch_refusal_applies(ev->st, refusal, ev->now))
		return mu_fail(&ev->err, MU_EVOID,
			       "The node is unknown, in service, or marked with this reason already");
	struct sch_node *n = sch__node(ev->st, refusal->node);

	sch__replace(&n->row->refusal, refusal->reason);
	SCH_SET(n->row, refusal_usec, ev->now);
	n->row->flags |= NODE_FLAG_NO_RESPOND; /* It gets no new jobs, and must register again. */
	sch__node_changed(ev->st, n);
	return 0;
}

void sch__node_key_set(struct sch_ev *ev, char *node, ProtobufCBinaryData key)
{
	struct sch_state *st = ev->st;
	struct sch_key_rec *k = mu_map_get_str(&st->node_key, node);
	Mu__NodeKeyRow row = MU__NODE_KEY_ROW__INIT;
	row.node = node;
	row.has_public_key = true;
	row.public_key = key;
	SCH_SET(&row, since_pos, ev->at->pos);
	row.author = ev->author->user;
	if (k) {
		mu__node_key_row__free_unpacked(k->row, NULL);
	} else {
		k = sch__alloc(st, sizeof(*k));
		k->rec.kind = SCH_ROW_NODE_KEY;
		k->rec.change = UINT32_MAX;
		mu_map_put_str(&st->node_key, node, k);
	}
	k->row = sch__copy_message(&row.base);
	sch__touch(st, &k->rec);
}
