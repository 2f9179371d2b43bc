/* sched/apply/removed.c: see removed.h. */
#include "sched/apply/removed.h"

#include <assert.h>

#include "proto/schema/pb.h"
#include "proto/value/power.h"
#include "sched/node/reason.h"
#include "sched/state/cluster.h"
#include "sched/state/gpu_drain.h"

enum { KEEP_SEC = 14 * 86400 };

static bool has_expired(const struct sch_ev *ev, const Mu__Removed *removed)
{
	return ev->now - removed->removed_usec > KEEP_SEC * SCH_USEC;
}

/* Copies the reason with all that depends on it. */
static void copy_reason(Mu__NodeRow *into, const Mu__NodeRow *from)
{
	into->has_reason_kind = from->has_reason_kind;
	into->reason_kind = from->reason_kind;
	SCH_SET(into, reason_own_bytes, from->reason_own_bytes);
	SCH_SET(into, reason_uid, from->reason_uid);
	SCH_SET(into, reason_usec, from->reason_usec);
	SCH_SET(into, resume_usec, from->resume_usec);
	SCH_SET(into, auto_drain_usec, from->auto_drain_usec);
	SCH_SET(into, auto_drain_uid, from->auto_drain_uid);
	SCH_SET(into, auto_drain_cause, from->auto_drain_cause);
	SCH_SET(into, resting, from->resting);
	SCH_SET(into, rests, from->rests);
}

static void copy_manager(Mu__NodeRow *into, const Mu__NodeRow *from)
{
	SCH_SET(into, manager, from->manager);
	SCH_SET(into, manager_usec, from->manager_usec);
	SCH_SET(into, given_back, from->given_back);
}

/* What is worth keeping of ROW, or NULL. It borrows the texts. */
static Mu__NodeRow *kept_part(const Mu__NodeRow *row, struct mu_arena *arena)
{
	Mu__NodeRow kept = MU__NODE_ROW__INIT;
	/* The next registration shows whether the hardware is still short. */
	bool only_invalid = row->flags & NODE_FLAG_INVALID_REG && sch__reason_is_invalid(row);
	bool powered_off = row->flags & (NODE_FLAG_POWERED_DOWN | NODE_FLAG_POWERING_DOWN);
	uint32_t flags = only_invalid ? 0 : row->flags & (NODE_FLAG_DRAIN | NODE_FLAG_FAIL);
	bool down = row->base_state == NODE_DOWN;

	if (flags || down) {
		kept.reason = row->reason;
		kept.reason_user = row->reason_user;
		copy_reason(&kept, row);
	}
	SCH_SET(&kept, flags, powered_off ? flags | NODE_FLAG_POWERED_DOWN : flags);
	SCH_SET(&kept, base_state, down ? NODE_DOWN : NODE_UNKNOWN);
	SCH_SET(&kept, stays_down, down && !sch__reason_is_silence(row));
	copy_manager(&kept, row);
	kept.comment = row->comment;
	kept.extra = row->extra;
	kept.instance_id = row->instance_id;
	kept.instance_type = row->instance_type;
	kept.set_addr = row->set_addr;
	kept.set_hostname = row->set_hostname;
	kept.gpu_drain = row->gpu_drain;
	kept.n_gpu_drain = row->n_gpu_drain;
	kept.absent_gpu_drain = row->absent_gpu_drain;
	kept.n_absent_gpu_drain = row->n_absent_gpu_drain;
	bool has_notes = kept.comment || kept.extra || kept.instance_id || kept.instance_type ||
			 kept.set_addr || kept.set_hostname;

	if (!kept.flags && !down && !has_notes && !kept.n_gpu_drain && !kept.n_absent_gpu_drain &&
	    !kept.manager)
		return NULL;
	return mu_arena_dup(arena, &kept, sizeof kept);
}

static Mu__Removed *add_removed(struct sch_ev *ev, Mu__ConfigRow *row, char *name)
{
	Mu__Removed removed = MU__REMOVED__INIT;

	removed.name = name;
	SCH_SET(&removed, removed_usec, ev->now);
	row->removed[row->n_removed] = mu_arena_dup(ev->arena, &removed, sizeof removed);
	return row->removed[row->n_removed++];
}

/* Whether CONFIG has the same node at ORDER as the state. That is so for most, which then need no look-up. */
static bool keeps_place(const struct sch_state *st, const Mu__Config *config, size_t order)
{
	return order < st->node_count && order < config->n_node &&
	       sch__same(st->node[order]->row->name, config->node[order]->name);
}

/* NODES has those of CONFIG that do not keep their place. */
static void add_leaving(struct sch_ev *ev, const Mu__Config *config, const struct mu_map *nodes,
			const struct mu_map *partitions, Mu__ConfigRow *row)
{
	const struct sch_state *st = ev->st;

	for (uint32_t i = 0; i < st->node_count; i++) {
		const Mu__NodeRow *node = st->node[i]->row;
		bool stays = keeps_place(st, config, i) || mu_map_get_str(nodes, node->name);
		Mu__NodeRow *kept = stays ? NULL : kept_part(node, ev->arena);

		if (kept)
			add_removed(ev, row, node->name)->node = kept;
	}
	for (uint32_t i = 0; i < st->part_count; i++) {
		const Mu__PartitionConf *conf = st->part[i]->row->conf;

		if (st->part[i]->state != SCH_PART_UP && !mu_map_get_str(partitions, conf->name))
			add_removed(ev, row, conf->name)->partition_state = conf->state;
	}
}

/* A copy that outlives the old row of the configuration. */
static Mu__NodeRow *copy_returning(const Mu__Removed *removed, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	Mu__NodeRow named = *removed->node;

	named.name = removed->name;
	mu_pb_pack(&named.base, &bytes);
	Mu__NodeRow *copy = (Mu__NodeRow *)mu_pb_unpack(
	    &mu__node_row__descriptor, mu_arena_dup(arena, bytes.data, bytes.len), bytes.len, arena);

	assert(copy);
	return copy;
}

struct sch_returning sch__removed_update(struct sch_ev *ev, const Mu__Config *config, Mu__ConfigRow *row)
{
	MU_CLEANUP(mu_map_clear) struct mu_map nodes = {0};
	MU_CLEANUP(mu_map_clear) struct mu_map partitions = {0};
	const struct sch_state *st = ev->st;
	const Mu__ConfigRow *old = st->config.row;
	struct sch_returning returning = {0};

	if (!sch__since(st, SCH_LEVEL_REMOVED_NODES))
		return returning;
	for (size_t i = 0; i < config->n_node; i++)
		if (!keeps_place(st, config, i))
			mu_map_put_str(&nodes, config->node[i]->name, ev);
	for (size_t i = 0; i < config->n_partition; i++)
		mu_map_put_str(&partitions, config->partition[i]->name, ev);
	size_t most = old->n_removed + st->node_count + st->part_count;

	row->removed = (Mu__Removed **)mu_arena_alloc(ev->arena, (most + 1) * sizeof(Mu__Removed *));
	returning.node =
	    (Mu__NodeRow **)mu_arena_alloc(ev->arena, (old->n_removed + 1) * sizeof(Mu__NodeRow *));
	for (size_t i = 0; i < old->n_removed; i++) {
		Mu__Removed *removed = old->removed[i];

		if (!removed->name || has_expired(ev, removed))
			continue;
		/* scontrol create may have given the name to a new node or partition. */
		if (removed->node ? sch__node(st, removed->name) != NULL
				  : sch__part(st, removed->name) != NULL)
			continue;
		if (!mu_map_get_str(removed->node ? &nodes : &partitions, removed->name))
			row->removed[row->n_removed++] = removed;
		else if (removed->node)
			returning.node[returning.count++] = copy_returning(removed, ev->arena);
	}
	add_leaving(ev, config, &nodes, &partitions, row);
	return returning;
}

static void restore_node(struct sch_ev *ev, Mu__NodeRow *row, const Mu__NodeRow *kept)
{
	bool down = kept->base_state == NODE_DOWN;

	if (down || kept->flags & (NODE_FLAG_DRAIN | NODE_FLAG_FAIL)) {
		sch__replace(&row->reason, kept->reason);
		sch__replace(&row->reason_user, kept->reason_user);
		copy_reason(row, kept);
		sch__reason_drop_notes(ev->st,
				       row); /* They are about a reboot, which is not awaited any more. */
	}
	copy_manager(row, kept);
	row->flags |= kept->flags;
	if (down)
		row->base_state = NODE_DOWN;
	SCH_SET(row, stays_down, kept->stays_down);
	if (kept->flags & NODE_FLAG_POWERED_DOWN) {
		SCH_SET(row, power_usec, ev->now);
		if (row->base_state == NODE_UNKNOWN)
			row->base_state = NODE_IDLE;
	}
	sch__replace(&row->comment, kept->comment);
	sch__replace(&row->extra, kept->extra);
	sch__replace(&row->instance_id, kept->instance_id);
	sch__replace(&row->instance_type, kept->instance_type);
	sch__replace(&row->set_addr, kept->set_addr);
	sch__replace(&row->set_hostname, kept->set_hostname);
}

void sch__removed_restore(struct sch_ev *ev, struct sch_returning returning)
{
	for (size_t i = 0; i < returning.count; i++) {
		struct sch_node *n = sch__node(ev->st, returning.node[i]->name);

		assert(n);
		if (n->row->base_state == NODE_FUTURE) /* It stands for a host that is yet to come. */
			continue;
		restore_node(ev, n->row, returning.node[i]);
		sch__gpu_drains_replace(n, returning.node[i]->gpu_drain, returning.node[i]->n_gpu_drain,
					returning.node[i]->absent_gpu_drain,
					returning.node[i]->n_absent_gpu_drain);
		sch__node_moments_index(ev->st, n);
	}
}

const char *sch__removed_partition_state(const struct sch_ev *ev, const char *name)
{
	const Mu__ConfigRow *row = ev->st->config.row;

	/* The list is short unless nodes were removed too, and only partitions that are new are looked up. */
	for (size_t i = 0; i < row->n_removed; i++) {
		const Mu__Removed *removed = row->removed[i];

		if (!removed->node && sch__same(removed->name, name) && !has_expired(ev, removed))
			return removed->partition_state;
	}
	return NULL;
}
