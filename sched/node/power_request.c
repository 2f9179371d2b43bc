/* sched/node/power_request.c: see power_request.h. */
#include "sched/node/power_request.h"

#include <strings.h>

#include "proto/config/conf.h"
#include "proto/value/hostlist.h"
#include "sched/node/node_set.h"
#include "sched/node/power.h"
#include "sched/node/reboot.h"
#include "sched/state/work.h"

enum request { UP, DOWN, DOWN_ASAP, DOWN_FORCE, REBOOT, CANCEL_REBOOT, REQUESTS };
enum { ADDRESS_BYTES_MAX = 255 };

static enum request request_of(const Mu__NodeUpdate *u)
{
	static const char *const words[] = {"POWER_UP",		"POWER_DOWN", "POWER_DOWN_ASAP",
					    "POWER_DOWN_FORCE", "REBOOT",     "CANCEL_REBOOT"};
	enum request r = 0;

	while (r < REQUESTS && strcasecmp(u->state ? u->state : "", words[r]) != 0)
		r++;
	return r;
}

bool sch__is_power_request(const Mu__NodeUpdate *u)
{
	return request_of(u) != REQUESTS;
}

/* ---- checks ---- */

static int check_power_up(struct sch_ev *ev, const struct mu_bits *nodes)
{
	const struct sch_state *st = ev->st;
	uint32_t asleep = 0;

	for (uint32_t r = mu_bits_next(nodes, 0); r != UINT32_MAX; r = mu_bits_next(nodes, r + 1))
		asleep += mu_bits_test(&st->asleep, r) && st->by_rank[r]->row->base_state != NODE_FUTURE;
	if (asleep <= sch__power_headroom(st))
		return 0;
	return mu_fail(&ev->err, MU_ELIMIT, "max_powered_nodes=%u lets only %u more nodes power up",
		       st->config.max_powered_nodes, sch__power_headroom(st));
}

static int check_request(struct sch_ev *ev, const Mu__NodeUpdate *u, struct mu_bits *nodes)
{
	const struct sch_state *st = ev->st;
	enum request request = request_of(u);

	if (!ev->author->operator_)
		return sch__refuse(&ev->err, MU_EUSER);
	if (!u->n_node)
		return sch__refuse(&ev->err, MU_ENODENAME);
	for (size_t i = 0; i < u->n_node; i++)
		if (!sch__node_set_add(st, u->node[i], ev->arena, nodes))
			return sch__refuse(&ev->err, MU_ENODENAME);
	if (request <= DOWN_FORCE && !sch__power_saves(st))
		return mu_fail(&ev->err, MU_EDISABLED,
			       "Power saving is not enabled; set SuspendProgram and ResumeProgram");
	if (request == REBOOT && !*mu_conf_RebootProgram(sch__conf(st)))
		return mu_fail(&ev->err, MU_EDISABLED, "RebootProgram isn't defined");
	if (u->next_state && !sch__same(u->next_state, "RESUME") && !sch__same(u->next_state, "DOWN"))
		return mu_fail(&ev->err, MU_EINVAL, "Invalid state: %.40s; use DOWN or RESUME",
			       u->next_state);
	for (size_t i = 0; request == CANCEL_REBOOT && i < u->n_node; i++) {
		const struct sch_node *n = sch__node(st, u->node[i]);

		if (n && u->n_node == 1 && !(n->row->flags & NODE_FLAG_REBOOT))
			return mu_fail(&ev->err, MU_EINVAL, "Invalid node state specified");
	}
	return request == UP ? check_power_up(ev, nodes) : 0;
}

/* ---- requests ---- */

static void request_power_down(struct sch_ev *ev, struct sch_node *n, enum request request,
			       const struct sch_node_effects *effects)
{
	n->row->flags &= ~(uint32_t)NODE_FLAG_POWER_UP;
	if (n->row->flags & NODE_FLAG_POWERING_DOWN && request != DOWN_FORCE)
		return;
	bool replaces = sch__since(ev->st, SCH_LEVEL_SITE_PROGRAMS);

	if (replaces && n->row->flags & NODE_FLAG_POWERING_DOWN) /* It starts again at once. */
		sch__power_enter(ev, n, NODE_FLAG_POWERED_DOWN);
	/* Cloud tools replace a drained node by powering it down, which ends the drain. */
	if (replaces && n->row->flags & NODE_FLAG_DRAIN)
		sch__power_mark(n, MU_POWER_DRAINED, 0);
	n->row->flags |= NODE_FLAG_POWER_DOWN;
	sch__power_mark(n, 0, MU_POWER_DOWN_ON_IDLE);
	if (request != DOWN) {
		sch__power_drain(ev->st, n);
		if (!n->row->reason && !(replaces && request == DOWN_FORCE))
			sch__node_set_reason(ev, n,
					     request == DOWN_ASAP ? "POWER_DOWN_ASAP" : "POWER_DOWN_FORCE");
	}
	if (request == DOWN_FORCE) {
		sch__power_mark(n, MU_POWER_FORCED, 0);
		sch__node_changed(ev->st, n);
		effects->fail_jobs(ev, n);
	}
	if (!sch__node_is_busy(n)) /* scontrol(1): this is the way out of a ResumeProgram that hangs. */
		sch__power_mark(n, 0, MU_POWER_RUN_RESUME);
}

static void apply_request(struct sch_ev *ev, struct sch_node *n, const Mu__NodeUpdate *u,
			  const struct sch_node_effects *effects)
{
	enum request request = request_of(u);

	if (request <= DOWN_FORCE && u->reason && *u->reason)
		sch__node_set_reason(ev, n, u->reason);
	if (request == REBOOT)
		sch__reboot_request(ev, n, u);
	else if (request == CANCEL_REBOOT && n->row->flags & NODE_FLAG_REBOOT)
		sch__reboot_cancel(ev, n);
	else if (request == UP && n->row->flags & (NODE_FLAG_POWERED_DOWN | NODE_FLAG_POWERING_DOWN))
		n->row->flags |= NODE_FLAG_POWER_UP;
	else if (request >= DOWN && request <= DOWN_FORCE)
		request_power_down(ev, n, request, effects);
	sch__node_changed(ev->st, n);
}

static bool is_skipped(const struct sch_node *n, enum request request)
{
	return request == REBOOT && !sch__reboot_applies(n);
}

uint64_t sch__node_down_cost(const struct sch_node *n)
{
	uint64_t cost = SCH_COST_CHANGE;

	for (uint32_t i = 0; i < n->hold_count; i++)
		cost += SCH_COST_CHANGE + (sch__lives(n->hold[i].job) ? sch__job_cost(n->hold[i].job) : 0);
	return cost;
}

static uint64_t request_cost(const struct sch_node *n, enum request request)
{
	return request == DOWN_FORCE ? sch__node_down_cost(n) : SCH_COST_CHANGE;
}

static void visit_node(struct sch_ev *ev, struct sch_node *n, const struct sch_node_effects *effects)
{
	const Mu__NodeUpdate *u = ev->event->node_update;
	enum request request = request_of(u);

	sch__work_spend(ev->st, request_cost(n, request));
	if (!is_skipped(n, request) && n->row->base_state != NODE_FUTURE)
		apply_request(ev, n, u, effects);
}

static bool needs_slices(const struct sch_state *st, const struct mu_bits *nodes, enum request request)
{
	/* Between two slices, another request could take the room that check_power_up has found. */
	bool must_be_atomic = request == UP && st->config.max_powered_nodes;
	uint64_t cost = 0;

	if (!sch__since(st, SCH_LEVEL_SLICES) || must_be_atomic)
		return false;
	for (uint32_t r = mu_bits_next(nodes, 0); r != UINT32_MAX; r = mu_bits_next(nodes, r + 1))
		cost += request_cost(st->by_rank[r], request);
	return cost > sch__work_left(st);
}

/* Names them in the verdict's text. */
static void report_skipped(struct sch_ev *ev, const struct mu_bits *nodes, enum request request)
{
	const struct sch_state *st = ev->st;
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	const char **skipped = mu_arena_alloc(ev->arena, (st->node_count + 1) * sizeof *skipped);
	size_t count = 0;

	for (uint32_t i = 0; i < st->node_count; i++)
		if (mu_bits_test(nodes, st->node[i]->rank) && is_skipped(st->node[i], request))
			skipped[count++] = st->node[i]->row->name;
	if (!count)
		return;
	mu_hostlist_fold(skipped, count, &list);
	(void)mu_fail(&ev->err, 0, "%.200s", (const char *)list.data);
}

int sch__power_request(struct sch_ev *ev, const struct sch_node_effects *effects, bool *ret_deferred)
{
	const Mu__NodeUpdate *u = ev->event->node_update;
	const struct sch_state *st = ev->st;
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	int rc = check_request(ev, u, &nodes);

	if (rc || st->imagined)
		return rc;
	report_skipped(ev, &nodes, request_of(u));
	*ret_deferred = needs_slices(st, &nodes, request_of(u));
	if (*ret_deferred)
		return 0;
	for (uint32_t i = 0; i < st->node_count; i++)
		if (mu_bits_test(&nodes, st->node[i]->rank))
			visit_node(ev, st->node[i], effects);
	return 0;
}

/* It goes by name, because nodes may come, go or change their order between two slices. */
bool sch__power_request_slice(struct sch_ev *ev, const struct sch_node_effects *effects, Mu__WorkRow *row)
{
	const Mu__NodeUpdate *u = ev->event->node_update;
	struct sch_state *st = ev->st;
	MU_CLEANUP(mu_bits_free) struct mu_bits nodes = {0};
	const uint8_t *key = row->after_key.data;
	size_t len = row->after_key.len;

	for (size_t i = 0; i < u->n_node; i++)
		(void)sch__node_set_add(st, u->node[i], ev->arena, &nodes);
	while (sch__work_left(st)) {
		struct sch_node *n = mu_map_seek(&st->node_by_name, key, len, 1, &key, &len);

		if (!n)
			return true;
		SCH_SET(row, left, row->left ? row->left - 1 : 0);
		if (mu_bits_test(&nodes, n->rank))
			visit_node(ev, n, effects);
	}
	row->has_after_key = len > 0;
	row->after_key = (ProtobufCBinaryData){len, len ? mu_arena_dup(ev->arena, key, len) : NULL};
	return false;
}

/* DRAIN and FAIL replace each other, and IDLE and UNDRAIN end both. As in Slurm, a node with jobs stays failing. */
static void clear_replaced_flags(struct sch_ev *ev, struct sch_node *n, const char *state)
{
	if (mu_list_has("FAIL,IDLE,UNDRAIN", state) && !(n->row->flags & NODE_FLAG_INVALID_REG)) {
		n->row->flags &= ~(uint32_t)NODE_FLAG_DRAIN;
		sch__power_mark(n, 0, MU_POWER_DRAINED);
	}
	bool keeps_fail = sch__node_runs_jobs(n) && sch__since(ev->st, SCH_LEVEL_NODE_ACTIONS);

	if (mu_list_has(keeps_fail ? "DRAIN,IDLE" : "DRAIN,IDLE,UNDRAIN", state))
		n->row->flags &= ~(uint32_t)NODE_FLAG_FAIL;
	if (mu_list_has("UNDRAIN", state))
		sch__node_settle_reason(ev, n);
}

void sch__power_state_set(struct sch_ev *ev, struct sch_node *n, const char *state)
{
	if (!sch__since(ev->st, SCH_LEVEL_POWER) || !state || !*state)
		return;
	bool current = sch__since(ev->st, SCH_LEVEL_SITE_PROGRAMS);

	if (current)
		clear_replaced_flags(ev, n, state);
	if (mu_list_has("DRAIN,UNDRAIN,RESUME", state))
		sch__power_mark(n, 0, MU_POWER_DRAINED);
	if (mu_list_has("DOWN", state) && n->row->flags & NODE_FLAG_REBOOT_ISSUED)
		sch__power_mark(n, MU_POWER_STAYS_DOWN, 0);
	if (mu_list_has("FUTURE", state) && (n->row->flags & (MU_NODE_OFF | MU_NODE_POWER_REQUESTS))) {
		sch__reboot_cancel(ev, n);
		sch__power_enter(ev, n, 0);
		sch__power_mark(n, 0, UINT32_MAX);
		n->row->flags &= ~(uint32_t)MU_NODE_POWER_REQUESTS;
	}
	if (!mu_list_has("RESUME,IDLE", state))
		return;
	if (n->row->flags & (NODE_FLAG_REBOOT | NODE_FLAG_REBOOT_ISSUED))
		sch__reboot_cancel(ev, n);
	if (n->row->flags & NODE_FLAG_POWERING_DOWN && (!current || mu_list_has("RESUME", state)))
		sch__power_finish_suspend(ev, n);
	else if (n->row->power_usec && !(n->row->flags & MU_NODE_OFF))
		SCH_SET(n->row, power_usec, ev->now);
	if (n->row->flags & MU_NODE_OFF && n->row->base_state == NODE_DOWN)
		n->row->base_state = NODE_IDLE;
}

/* ---- addresses ---- */

static int check_addresses(const char *key, char *const *list, size_t count, size_t nodes, struct mu_err *err)
{
	static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.:-_%";

	if (count && count != nodes)
		return sch__refuse(err, MU_ENODENAME);
	for (size_t i = 0; i < count; i++)
		if (!*list[i] || list[i][strspn(list[i], allowed)] || strlen(list[i]) > ADDRESS_BYTES_MAX)
			return mu_fail(err, MU_EINVAL, "%s=%.80s is no host name or address", key, list[i]);
	return 0;
}

int sch__node_address_check(const Mu__NodeUpdate *u, struct mu_err *err)
{
	int rc = check_addresses("NodeAddr", u->addr, u->n_addr, u->n_node, err);

	return rc ? rc : check_addresses("NodeHostname", u->hostname, u->n_hostname, u->n_node, err);
}

void sch__node_address_update(struct sch_node *n, const Mu__NodeUpdate *u, size_t index)
{
	if (u->n_addr) {
		sch__replace(&n->row->set_addr, u->addr[index]);
		sch__replace(&n->row->addr, u->addr[index]);
	}
	if (u->n_hostname)
		sch__replace(&n->row->set_hostname, u->hostname[index]);
}

/* slurmd --extra, --instance-id and --instance-type. */
static void take_instance(struct sch_node *n, const Mu__NodeRow *reported)
{
	if (reported->extra)
		sch__replace(&n->row->extra, reported->extra);
	if (reported->instance_id)
		sch__replace(&n->row->instance_id, reported->instance_id);
	if (reported->instance_type)
		sch__replace(&n->row->instance_type, reported->instance_type);
}

void sch__node_address_registered(struct sch_ev *ev, struct sch_node *n)
{
	const char *from = ev->author->host;

	if (sch__since(ev->st, SCH_LEVEL_SITE_PROGRAMS))
		take_instance(n, ev->event->node_registered->inventory);
	if (n->row->flags & NODE_FLAG_CLOUD && from && *from && !sch__same(from, "localhost") &&
	    mu_conf_SlurmctldParameters_cloud_reg_addrs(sch__conf(ev->st)))
		sch__replace(&n->row->set_addr, from);
	if (n->row->set_addr)
		sch__replace(&n->row->addr, n->row->set_addr);
}
